#!/usr/bin/env bash
# Installs the packages of the site if they are not up to date, and runs VitePress with the given arguments.
set -euo pipefail
cd "$(dirname "$0")"
if [ ! -f node_modules/.package-lock.json ] || [ package-lock.json -nt node_modules/.package-lock.json ]; then
  echo "Installing the npm packages of the site …" >&2
  npm ci --ignore-scripts --no-audit --no-fund --loglevel=error >&2
fi
exec node node_modules/vitepress/bin/vitepress.js "$@"
