#!/usr/bin/env bash
# Takes the pictures of the web UI, from the cluster of its tests, and of the demo. Requires chromium and tmux.
set -euo pipefail
cd "$(dirname "$0")/../.."
pictures=$(mktemp -d)
trap 'rm -rf "$pictures"' EXIT
npm run --silent build
SCREENSHOTS=$pictures npx vitest run test/interop/ui/web-ui-questions.test.ts
cp "$pictures/demo-incident.png" docs/drawings/web-ui.png
SCREENSHOTS=$pictures npx vitest run test/interop/ui/web-ui-datacenters.test.ts -t "three datacenters"
cp "$pictures/datacenters-3-desktop-light.png" docs/drawings/web-ui-datacenters.png
node_modules/.bin/node scripts/release/demo-picture.ts
