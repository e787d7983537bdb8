# Builds a release for each tag `v…`, with the same script as on any other machine, and publishes it.
name: release
on:
  push:
    tags: ["v*"]
permissions:
  contents: write
jobs:
  release:
    runs-on: ubuntu-24.04
    # The image gets its packages from this system, as in the Dockerfile.
    container: node:24-bookworm
    steps:
      - uses: actions/checkout@v4
      - run: apt-get update && apt-get install -y gh rpm
      - run: npm run release
      - run: gh release create "$GITHUB_REF_NAME" release/* --notes "See the [release notes]($NOTES)."
        env:
          NOTES: ${{ github.server_url }}/${{ github.repository }}/blob/${{ github.ref_name }}/docs/release-notes.md
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
