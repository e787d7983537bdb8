#!/usr/bin/env bash
# Copies the manual into a directory. Errors and notifications name its pages by their paths in the repository, such as
# docs/runbooks/tokens.md, so the copy keeps those paths. It includes the files outside of docs/ that an operator needs.
#
#   copy-manual.sh OUTPUT
set -euo pipefail
umask 022
files=(docs CHANGELOG.md SECURITY.md bench/RESULTS.md client/README.md packaging/{linux/00-defaults.hcl,monitoring,rollcall.service,rollcall-replica@.service})

mkdir -p "$1"
tar -c -C "$(dirname "$0")/.." "${files[@]}" | tar -x -C "$1" --no-same-owner
# A checkout may be readable only for its owner.
chmod -R u=rwX,go=rX "$1"
