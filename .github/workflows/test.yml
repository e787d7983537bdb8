# Each change runs the gate on Node 24, the npm packages and the embedded agent on Node 20.19, and a smoke test of the executables
# for Windows and macOS. Each night also runs every part of the nightly suite, and each release the parts whose folders have changed.
# Both add a comparison of the pinned Node programs with the signed lists of the Node project. Each night, Stryker also mutates one module,
# and the quick suite runs on the newest LTS release of Node.
# The extended suite, with Consul 1.16.4 and other programs, runs for each change in a job of its own.
name: test
on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_call:
    inputs:
      is-release:
        type: boolean
        default: false
permissions:
  contents: read
jobs:
  gate:
    runs-on: ubuntu-24.04
    timeout-minutes: 40
    container:
      # Debian has the packages of Serf and of other programs. The tests create namespaces and containers.
      image: node:24-bookworm
      # The overlays of test/interop/platforms/ store their changes in /tmp, which therefore cannot be on the container's own overlay.
      options: --privileged --init --volume /tmp
    steps:
      - uses: actions/checkout@11d5960a326750d5838078e36cf38b85af677262 # v4.4.0
        with:
          # The test of upgrades builds the previous release.
          fetch-depth: 0
      - uses: ./.github/actions/prepare
      - run: .ci/run

  extended:
    runs-on: ubuntu-24.04
    timeout-minutes: 75
    container:
      image: node:24-bookworm
      options: --privileged --init --volume /tmp
    steps:
      - uses: actions/checkout@11d5960a326750d5838078e36cf38b85af677262 # v4.4.0
        with:
          fetch-depth: 0
      - uses: ./.github/actions/prepare
      - uses: ./.github/actions/download-consul
      - run: npm run test:extended

  # Agents and unit tests always run on the Node 24 that npm installs. Only programs that import the packages use the installed Node.
  node-20:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    container:
      image: node:20.19-bookworm
      options: --init
    steps:
      - uses: actions/checkout@11d5960a326750d5838078e36cf38b85af677262 # v4.4.0
      - run: apt-get update && apt-get install -y --no-install-recommends chromium
      - run: npm run build
      # Neither `npm run` nor `npx`, because they would select Node 24.
      - run: node node_modules/vitest/vitest.mjs run test/interop/packaging/packages.test.ts test/interop/agent/embedding.test.ts

  # src/platform/node/v8-settings.test.ts names the flags of V8 that are gone. A new Node can appear on any day, so a release does not wait for this job.
  newest-node:
    if: github.event_name == 'schedule'
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@11d5960a326750d5838078e36cf38b85af677262 # v4.4.0
      - uses: actions/setup-node@49933ea5288caeca8642d1e84afbd3f7d6820020 # v4.4.0
        with:
          node-version: lts/*
          check-latest: true
      - run: node scripts/install.mjs
      # The npm scripts and bin/rollcall run the Node behind this link.
      - run: ln -sf "$(command -v node)" node_modules/.bin/node && node_modules/.bin/node --version
      - run: npm test

  # As in a release, Linux builds the executables of all systems.
  executables:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@11d5960a326750d5838078e36cf38b85af677262 # v4.4.0
      - uses: actions/setup-node@49933ea5288caeca8642d1e84afbd3f7d6820020 # v4.4.0
        with:
          node-version: 24
      - run: npm run build
      - run: |
          mkdir executables
          npx node scripts/build/build-exe.ts windows-x64 executables/rollcall.exe
          npx node scripts/build/build-exe.ts macos-arm64 executables/rollcall
      - uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
        with:
          name: executables
          path: executables
          retention-days: 1

  smoke:
    needs: executables
    strategy:
      fail-fast: false
      matrix:
        include:
          - { system: windows-2025, executable: rollcall.exe }
          - { system: macos-15, executable: rollcall }
    runs-on: ${{ matrix.system }}
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@11d5960a326750d5838078e36cf38b85af677262 # v4.4.0
        with:
          sparse-checkout: scripts/release
      - uses: actions/setup-node@49933ea5288caeca8642d1e84afbd3f7d6820020 # v4.4.0
        with:
          node-version: 24
      - uses: actions/download-artifact@d3f86a106a0bac45b974a628896c90dbdf5c8093 # v4.3.0
        with:
          name: executables
      - name: Sign the executable, as docs/deploy/installing.md describes
        if: runner.os == 'macOS'
        run: chmod +x rollcall && codesign --sign - rollcall
      - run: node scripts/release/smoke-test.ts ${{ matrix.executable }}

  node-hashes:
    if: github.event_name == 'schedule' || inputs.is-release
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@11d5960a326750d5838078e36cf38b85af677262 # v4.4.0
      # The Node project adds and revokes keys, so this is its present list. None of its files is run.
      - uses: actions/checkout@11d5960a326750d5838078e36cf38b85af677262 # v4.4.0
        with:
          repository: nodejs/release-keys
          path: release-keys
      - run: scripts/release/compare-node-hashes.sh "$PWD/release-keys/gpg/pubring.kbx" <scripts/build/node-hashes.txt

  list-parts:
    if: github.event_name == 'schedule' || inputs.is-release
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@11d5960a326750d5838078e36cf38b85af677262 # v4.4.0
        with:
          fetch-depth: 0
      - uses: actions/setup-node@49933ea5288caeca8642d1e84afbd3f7d6820020 # v4.4.0
        with:
          node-version: 24
      # The first release has no earlier tag, and runs all parts.
      - if: inputs.is-release
        run: if tag=$(git describe --tags --abbrev=0 --match='v*' HEAD^); then echo "SINCE=--since=$tag" >>"$GITHUB_ENV"; fi
      - id: list
        run: echo "names=$(npm run --silent test:nightly -- --list $SINCE | jq --raw-input --null-input --compact-output '[inputs]')" >>"$GITHUB_OUTPUT"
        shell: bash

  part:
    needs: list-parts
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.list-parts.outputs.names) }}
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ matrix.part == 'import-crashes' && 120 || 40 }}
    container:
      image: node:24-bookworm
      options: --privileged --init --volume /tmp
    steps:
      - uses: actions/checkout@11d5960a326750d5838078e36cf38b85af677262 # v4.4.0
        with:
          fetch-depth: 0
      - uses: ./.github/actions/prepare
      - uses: ./.github/actions/download-consul
      - run: npm run test:nightly ${{ matrix.part }}

  # scripts/test/coverage.ts has the minimum of each folder.
  coverage:
    if: github.event_name == 'schedule' || inputs.is-release
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@11d5960a326750d5838078e36cf38b85af677262 # v4.4.0
      - uses: actions/setup-node@49933ea5288caeca8642d1e84afbd3f7d6820020 # v4.4.0
        with:
          node-version: 24
      - run: npm run coverage

  # The date selects the module, so a release does not wait for this job.
  mutation:
    if: github.event_name == 'schedule'
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@11d5960a326750d5838078e36cf38b85af677262 # v4.4.0
      - uses: actions/setup-node@49933ea5288caeca8642d1e84afbd3f7d6820020 # v4.4.0
        with:
          node-version: 24
      - run: npm run mutate -- --nightly
      - uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
        if: ${{ !cancelled() }}
        with:
          name: mutation-report
          path: .stryker/report.html
          include-hidden-files: true
