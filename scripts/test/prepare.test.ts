/**
 * The suites build and download before their tests, and fail if one of these steps fails.
 *
 * @module-tag ci
 */
import { expect, test } from "vitest";
import { createCheckout } from "../testkit.ts";

const GATE = "scripts/test/run.ts --suite=ci";

test("the quick suite only runs Vitest, with the given words", () => {
  const { status, calls } = createCheckout().run("scripts/test/run.ts src/dns -t cache");
  expect([status, ...calls]).toEqual([
    0,
    "FULL_SIZE=undefined vitest run --mode=quick src/dns -t cache",
  ]);
});

test("the gate builds, checks, counts and downloads, and fails if Vitest fails", () => {
  const { status, calls } = createCheckout().run(GATE, { FAILING: "vitest" });
  expect([status, ...calls.toSorted()]).toEqual([
    3,
    "FULL_SIZE=undefined vitest run --mode=ci",
    "npm run --silent build",
    "npm run --silent check",
    "npm run --silent counts",
    "peers.sh --gate",
    "tools.sh --gate",
  ]);
});

test.for(["build", "check", "counts", "peers.sh"])("the gate fails if %s fails", (FAILING) => {
  const { status, stdout } = createCheckout().run(GATE, { FAILING });
  expect(status).toBe(1);
  expect(stdout).toMatch(new RegExp(`FAILED .*${FAILING}.*\n0 passed, 1 failed, 0 skipped\n$`));
});

test("the extended suite does not start without Consul", () => {
  const { run } = createCheckout();
  expect(run("scripts/test/run.ts --suite=extended")).toMatchObject({ status: 2, calls: [""] });
  const { calls } = run("scripts/test/run.ts --suite=extended", { CONSUL_1_16: "consul" });
  expect(calls.at(-1)).toBe("FULL_SIZE=undefined vitest run --mode=extended");
});

test("--since selects the nightly parts whose folders or tests have changed", () => {
  const { run } = createCheckout();
  const select = (CHANGED: string) =>
    run("scripts/test/nightly.ts history ui xds --since=v1 --list", { CHANGED }).stdout;
  expect(select("src/mesh/xds/clusters.ts")).toBe("xds\n");
  expect(select("test/sim/features/history-run.ts")).toBe("history\n");
  expect(select("docs/README.md")).toBe("");
  expect(select("scripts/build/node-hashes.txt")).toBe("history\nxds\nui\n");
});

test("the nightly suite runs the given parts at full size, and fails if Vitest fails", () => {
  const command = "scripts/test/nightly.ts history ui -t login";
  const { status, calls } = createCheckout().run(command, { FAILING: "vitest" });
  expect([status, ...calls.toSorted()]).toEqual([
    3,
    "FULL_SIZE=1 vitest run --mode=nightly --project=history:unit --project=ui:interop -t login",
    "npm run --silent build",
    "peers.sh ",
    "tools.sh ",
  ]);
});

test("the nightly suite refuses an unknown part", () => {
  expect(createCheckout().run("scripts/test/nightly.ts nothing").status).toBe(2);
});
