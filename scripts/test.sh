#!/usr/bin/env bash
# Runs a test suite; the last line is `N passed, N failed, N skipped`.
#
#   test.sh          quick suite: install, build, types, lint, unit tests, short simulations, one test against Consul
#   test.sh rest     all other tests: slow unit tests, long simulations, fuzzing, and tests against real programs
#   test.sh all      both
#   test.sh file …   the given test files or folders, without other checks; flags are passed to vitest
set -uo pipefail
cd "$(dirname "$0")/.."
suite=${1:-quick}
shift || true
results=$(mktemp -d)
trap 'rm -rf "$results"' EXIT
failed=()

# Tests of the sources run on the Node of the executable. Those in interop/ start programs, and run on the installed Node.
vitest() {
  if [[ $* == *interop* ]]; then npx vitest run "$@"; else PATH="$PWD/.cache/node:$PATH" node node_modules/vitest/vitest.mjs run "$@"; fi
}

# run_tests NAME ARGUMENT…: runs tests, and keeps their counts for the summary.
run_tests() {
  local name=$1
  shift
  vitest --reporter=default --reporter=json --outputFile.json="$results/$name.json" "$@" || failed+=("--failed=$name")
}

# in_background COMMAND…: runs a command beside the tests; its output appears when it ends.
background=()
in_background() {
  "$@" >"$results/log.${#background[@]}" 2>&1 &
  background+=($!)
}
wait_for_background() {
  for number in "${!background[@]}"; do
    wait "${background[$number]}" || failed+=("--failed=build or npm run check")
    cat "$results/log.$number"
  done
  background=()
}

quick() {
  scripts/tools.sh
  in_background bash -c 'scripts/peers.sh consul >/dev/null && npm run --silent build && npm run --silent check'
  FUZZ_RUNS=${FUZZ_RUNS:-2000} run_tests unit --project unit --tags-filter '!slow'
  SEED=${SEED:-1} SEEDS=${SEEDS:-10} run_tests simulations --project simulations sim/cluster-run.test.ts sim/core-run.test.ts
  wait_for_background
  PATH="$PWD/.cache/peers/bin:$PATH" run_tests smoke --project interop interop/consul-1.8/smoke.test.ts
}

rest() {
  npm run --silent build || exit 1
  scripts/tools.sh chromium debootstrap iptables rpm runc umoci wine
  PATH="$(scripts/peers.sh):$PATH" run_tests interop --project interop --exclude interop/consul-1.8/smoke.test.ts
  run_tests simulations --project simulations
  # The tests of each configuration key must fail without it.
  KEY_EFFECTS=1 run_tests key-effects --project unit $(grep -o 'src/[^"]*\.test\.ts' src/config/key-effects/testkit.ts)
  # Without FUZZ_RUNS each test has its own number of runs, up to 100,000.
  run_tests slow --project unit $(grep -rlE 'FUZZ_RUNS|tags: "slow"|@module-tag slow' src sim codegen --include '*.test.ts')
}

scripts/install.sh || exit 1
case $suite in
quick) quick ;;
rest) rest ;;
all)
  quick
  rest
  ;;
file)
  PATH="$PWD/.cache/peers/bin:$PATH" vitest "$@"
  exit
  ;;
*)
  sed -n '2,8s/^# \{0,1\}//p' "$0" >&2
  exit 2
  ;;
esac
node scripts/summary.mjs ${failed[@]+"${failed[@]}"} "$results"/*.json
