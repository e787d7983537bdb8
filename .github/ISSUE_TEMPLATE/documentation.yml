name: Documentation
description: A page is wrong or unclear, or you did not find an answer.
labels: [documentation]
body:
  - type: input
    id: page
    attributes:
      label: Page
      placeholder: docs/deploy/upgrading.md
  - type: textarea
    id: problem
    attributes:
      label: What did you try to do, and where did you get stuck?
    validations:
      required: true
