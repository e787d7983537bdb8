# Prepares a container of Debian for the gate, the extended suite or a part of the nightly suite.
name: prepare
description: Installs the tools that scripts/test/ uses, but does not install itself.
runs:
  using: composite
  steps:
    - run: git config --global --add safe.directory "$PWD"
      shell: bash
    - run: scripts/test/delegate-cgroups.sh
      shell: bash
    - uses: actions/setup-go@40f1582b2485089dde7abd97c1529aa768e1baff # v5.6.0
      with:
        go-version: stable
        cache: false
    - uses: mamba-org/setup-micromamba@add3a49764cedee8ee24e82dfde87f5bc2914462 # v2.0.7
      with:
        micromamba-binary-path: /usr/local/bin/micromamba
        init-shell: none
    - run: apt-get update && apt-get install -y --no-install-recommends default-jdk-headless maven python3-venv systemd unzip
      shell: bash
