# For each tag `v…`: runs the gate, the extended suite and the affected nightly parts, builds the release with the same script as on any other machine, attests its files, and publishes them.
# scripts/release/publish.sh names the secrets and variables for the npm packages, the image and the chart.
name: release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
jobs:
  test:
    uses: ./.github/workflows/test.yml
    with:
      is-release: true
  release:
    needs: test
    runs-on: ubuntu-24.04
    # The image gets its packages from this system, as in the Dockerfile.
    container: node:24-bookworm
    permissions:
      contents: write
      # For the attestation, and the provenance of the npm packages.
      id-token: write
      attestations: write
    steps:
      - uses: actions/checkout@11d5960a326750d5838078e36cf38b85af677262 # v4.4.0
      - name: Compare the tag with the version
        run: |
          version=$(node -p 'require("./package.json").version')
          if [ "$GITHUB_REF_NAME" != "v$version" ]; then
            echo "the tag is $GITHUB_REF_NAME, but package.json has the version $version" >&2
            exit 1
          fi
      - run: apt-get update && apt-get install -y --no-install-recommends gh rpm skopeo
      - uses: azure/setup-helm@1a275c3b69536ee54be43f2070a358922e12c8d4 # v4.3.1
      - name: Name the repository in the packages, as provenance requires
        run: |
          npm pkg set --workspace=client --include-workspace-root \
            repository.type=git "repository.url=git+$GITHUB_SERVER_URL/$GITHUB_REPOSITORY.git"
      - run: npm run release
      - name: Attest the files, which users verify as docs/deploy/installing.md describes
        uses: actions/attest-build-provenance@96278af6caaf10aea03fd8d33a09a777ca52d62f # v3.2.0
        with:
          subject-path: release/*
      - run: scripts/release/publish.sh
        env:
          NPM_TOKEN: ${{ secrets.NPM_TOKEN }}
          NPM_CONFIG_PROVENANCE: "true"
          REGISTRY: ${{ vars.REGISTRY }}
          REGISTRY_USER: ${{ vars.REGISTRY_USER }}
          REGISTRY_PASSWORD: ${{ secrets.REGISTRY_PASSWORD }}
      - run: gh release create "$GITHUB_REF_NAME" release/* --notes "See the [changelog]($NOTES)."
        env:
          NOTES: ${{ github.server_url }}/${{ github.repository }}/blob/${{ github.ref_name }}/CHANGELOG.md
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
