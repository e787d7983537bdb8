#!/usr/bin/env bash
# Installs the missing system packages that the full test suite uses. Needs root and apt-get; without them it installs
# nothing, and the tests that need a missing program cannot run. With --gate, it installs only the packages that .ci/run uses,
# and with FULL_SIZE=1 also the large ones of the nightly suite.
set -euo pipefail
missing=()
# PROGRAM, or PROGRAM:PACKAGE
rows=(age chromium curl dig:bind9-dnsutils ip:iproute2 iptables jq openssl perl pip:python3-pip ps:procps unshare:util-linux zsh)
[ "${1:-}" = --gate ] || rows+=(busybox firefox-esr strace systemd-notify:systemd)
[ "${FULL_SIZE:-}" != 1 ] || rows+=(debootstrap gpg:gnupg gpgv qemu-system-x86_64:qemu-system-x86 rpmbuild:rpm wine)
for row in "${rows[@]}"; do
  command -v "${row%:*}" >/dev/null || missing+=("${row#*:}")
done
if [ "$(id -u)" != 0 ] || ! command -v apt-get >/dev/null; then
  [ ${#missing[@]} -eq 0 ] || echo "not installed: ${missing[*]}; the tests that need them cannot run" >&2
  exit 0
fi
# The tests of the image also need current lists.
apt-get update -qq
[ ${#missing[@]} -eq 0 ] || DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${missing[@]}" >/dev/null
