/**
 * Runs `scripts/hostile/hostile-inputs.ts`: a cluster of three servers receives mutated inputs on
 * all ports, while a client reads and writes. `FUZZ_RUNS` sets the number of inputs of each kind,
 * `SEED` selects them.
 *
 * @module-tag user-namespaces
 * @module-tag ip
 * @module-tag extended
 */
import { expect, test } from "vitest";
import { AGENT_NODE, DEADLINE_MS, IS_FULL_SIZE, run, TEST_TIMEOUT_MS } from "../harness/index.ts";

const RUNS = Number(process.env["FUZZ_RUNS"] ?? (IS_FULL_SIZE ? 3000 : 1000));
const SEED = process.env["SEED"] ?? "1";
/** Ports and transports. */
const KINDS = 8;

test(
  `mutated inputs on all ports stop no server, leader or client, seed ${SEED}`,
  { timeout: TEST_TIMEOUT_MS + RUNS * 100 },
  async () => {
    const options = [`--count=${RUNS}`, `--deadline=${DEADLINE_MS / 1000}`, `--seed=${SEED}`];
    const { code, stdout, stderr } = await run([
      AGENT_NODE,
      "scripts/hostile/hostile-inputs.ts",
      ...options,
    ]);
    expect(stderr).toBe("");
    expect(stdout.match(/\| passed \|/g)).toHaveLength(KINDS);
    expect(code).toBe(0);
  },
);
