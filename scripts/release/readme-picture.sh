#!/usr/bin/env bash
# Takes the screenshot of the web UI for README.md, from the cluster of its tests. Requires chromium (tools.sh).
set -euo pipefail
cd "$(dirname "$0")/../.."
pictures=$(mktemp -d)
trap 'rm -rf "$pictures"' EXIT
npm run --silent build
SCREENSHOTS=$pictures npx vitest run interop/ui/web-ui.test.ts -t "all pages"
cp "$pictures/services-desktop-light.png" docs/drawings/web-ui.png
