# Provides the program for the tests with the tag consul-1_16.
name: download-consul
description: Downloads Consul 1.16.4, the last release under the MPL, and sets CONSUL_1_16 to its path.
runs:
  using: composite
  steps:
    - working-directory: /tmp
      run: |
        release=https://releases.hashicorp.com/consul/1.16.4
        curl --fail --silent --show-error --remote-name-all \
          "$release/consul_1.16.4_linux_amd64.zip" "$release/consul_1.16.4_SHA256SUMS"
        sha256sum --check --ignore-missing consul_1.16.4_SHA256SUMS
        unzip consul_1.16.4_linux_amd64.zip consul -d /opt/consul-1.16
        echo CONSUL_1_16=/opt/consul-1.16/consul >>"$GITHUB_ENV"
      shell: bash
