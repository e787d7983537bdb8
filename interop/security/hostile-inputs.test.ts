/**
 * Runs `scripts/hostile-inputs.mjs`: a cluster of three servers receives mutated inputs on all ports, while a client reads and writes.
 * `FUZZ_RUNS` sets the number of inputs of each kind, `SEED` selects them.
 */
import { expect, test } from "vitest";
import { run } from "../harness/testkit.ts";

const RUNS = Number(process.env["FUZZ_RUNS"] ?? 3000);
const SEED = process.env["SEED"] ?? "1";
/** Maximum duration for each kind of input. Slow machines send fewer inputs. */
const DURATION_S = Math.ceil(RUNS / 1500);
/** Ports and transports. */
const KINDS = 8;

const { code: canIsolate } = await run(["unshare", "--map-root-user", "--net", "true"]).catch(
  () => ({ code: null }),
);
if (canIsolate !== 0) console.log("SKIPPED: hostile inputs need `unshare` and network namespaces");

test.skipIf(canIsolate !== 0)(
  `mutated inputs on all ports stop no server, leader or client, seed ${SEED}`,
  async () => {
    const options = [`--count=${RUNS}`, `--duration=${DURATION_S}`, `--seed=${SEED}`];
    const { code, stdout, stderr } = await run(["node", "scripts/hostile-inputs.mjs", ...options]);
    expect(stderr).toBe("");
    expect(stdout.match(/\| passed \|/g)).toHaveLength(KINDS);
    expect(code).toBe(0);
  },
  // A minute to start and to stop.
  60_000 + KINDS * DURATION_S * 1000,
);
