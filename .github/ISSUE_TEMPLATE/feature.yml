name: Feature
description: Rollcall lacks something that you need, or something blocks your move from Consul.
labels: [enhancement]
body:
  - type: textarea
    id: goal
    attributes:
      label: What do you want to do?
      description: Describe the task, and how you solve it today.
    validations:
      required: true
  - type: textarea
    id: consul
    attributes:
      label: Does Consul have it?
      description: Name the version, and the endpoint, key or command. For a move, add the output of `rollcall migrate check`.
