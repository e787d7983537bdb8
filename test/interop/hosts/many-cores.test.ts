/**
 * An agent on a host with an imitated number of cores.
 *
 * @module-tag linux
 * @module-tag cc
 * @module-tag executable-node
 * @module-tag nightly
 */
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { AGENT_NODE, createDirectory, run, startDevAgent } from "../harness/index.ts";

/** Replaces the function of the C library with one that reports 128 cores. */
const LIBRARY = `
  #include <string.h>
  int sched_getaffinity(int pid, size_t size, void *mask) {
    memset(mask, 0, size);
    memset(mask, 0xff, 128 / 8);
    return 0;
  }`;

test("an agent on 128 cores has no more than the 35 threads of the sizing guide", async () => {
  const library = join(createDirectory(), "cores.so");
  const compiled = await run(["cc", "-shared", "-fPIC", "-o", library, "-x", "c", "-"], LIBRARY);
  expect(compiled.code, compiled.stderr).toBe(0);
  const countCores = [AGENT_NODE, "-p", "String(os.availableParallelism())"];
  expect((await run(["env", `LD_PRELOAD=${library}`, ...countCores])).stdout).toBe("128\n");

  await using agent = await startDevAgent({ env: { LD_PRELOAD: library } });
  expect(readdirSync(`/proc/${agent.program.child.pid}/task`).length).toBeLessThanOrEqual(35);
});
