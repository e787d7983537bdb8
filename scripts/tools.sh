#!/usr/bin/env bash
# Installs the missing system packages that the full test suite uses. Needs root and apt-get; without them it installs
# nothing, and the tests that need a missing program are skipped.
set -euo pipefail
missing=()
# PROGRAM, or PROGRAM:PACKAGE
for row in chromium curl debootstrap dig:bind9-dnsutils ip:iproute2 iptables jq openssl perl pip:python3-pip ps:procps \
  rpmbuild:rpm runc umoci unshare:util-linux wine; do
  command -v "${row%:*}" >/dev/null || missing+=("${row#*:}")
done
if [ ${#missing[@]} -eq 0 ]; then exit 0; fi
if [ "$(id -u)" != 0 ] || ! command -v apt-get >/dev/null; then
  echo "not installed: ${missing[*]}; the tests that need them are skipped" >&2
  exit 0
fi
apt-get update -qq
DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${missing[@]}" >/dev/null
