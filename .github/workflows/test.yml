# Runs all tests with the oldest supported version of Node, and with the one that the executable contains. A test whose
# program is missing fails. The scheduled run adds the long variants.
name: test
on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_call:
permissions:
  contents: read
jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ github.event_name == 'schedule' && 300 || 60 }}
    strategy:
      fail-fast: false
      matrix:
        node: ["20.19", "24"]
    container:
      # Debian has the packages of Consul 1.8.7 and of other programs. The tests create namespaces and containers.
      image: node:${{ matrix.node }}-bookworm
      options: --privileged --init
    env:
      REQUIRE_PROGRAMS: "1"
      FULL_SIZE: ${{ github.event_name == 'schedule' && '1' || '' }}
      CONSUL_1_16: /opt/consul-1.16/consul
    steps:
      - uses: actions/checkout@v4
        with:
          # The test of upgrades builds the previous release.
          fetch-depth: 0
      - run: git config --global --add safe.directory "$PWD"
      - uses: actions/setup-go@v5
        with:
          go-version: stable
          cache: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: apt-get update && apt-get install -y --no-install-recommends default-jdk-headless maven systemd unzip
      - name: Download Consul 1.16.4, the last release under the MPL
        working-directory: /tmp
        run: |
          release=https://releases.hashicorp.com/consul/1.16.4
          curl --fail --silent --show-error --remote-name-all \
            "$release/consul_1.16.4_linux_amd64.zip" "$release/consul_1.16.4_SHA256SUMS"
          sha256sum --check --ignore-missing consul_1.16.4_SHA256SUMS
          unzip consul_1.16.4_linux_amd64.zip consul -d /opt/consul-1.16
      - run: .ci/run
