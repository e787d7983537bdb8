/**
 * The limits of the heap that `adaptHeapToLoad` sets, in the version of Node that the executable
 * contains.
 *
 * @module-tag executable-node
 * @module-tag extended
 */
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { AGENT_NODE, run } from "../harness/index.ts";

const MODULE = fileURLToPath(new URL("../../../src/platform/node/v8-settings.ts", import.meta.url));

/**
 * Fills the heap while it is busy, becomes idle, and allocates a little more. The buffers are not
 * written, so they use no memory.
 */
const PROGRAM = `
  const { adaptHeapToLoad } = require(process.argv[1]);
  const endInterval = (cpuMs) => {
    process.cpuUsage = () => ({ user: cpuMs * 1000, system: 0 });
    adaptHeapToLoad();
  };
  const kept = [];
  async function allocate(portions, cpuMs) {
    for (let portion = 0; portion < portions; portion += 1) {
      endInterval(cpuMs);
      kept.push(Array.from({ length: 10_000 }, (_, i) => ({ i, text: "key-" + i })));
      await new Promise(setImmediate);
    }
  }
  async function main() {
    await allocate(200, 1000);
    kept.push(Buffer.alloc(600 << 20));
    gc();
    for (let i = 0; i < 400; i += 1) kept.push(Buffer.alloc(1 << 20));
    // Unlike console.log, this output is in order with that of --trace-gc.
    require("node:vm").runInThisContext("%DebugPrint('becomes idle')");
    await allocate(20, 0);
  }
  main();
`;

test("a large heap stays below its limit when the process becomes idle", async () => {
  const flags = [
    "--max-semi-space-size=8",
    "--expose-gc",
    "--trace-gc",
    "--allow-natives-syntax",
    "--no-memory-reducer",
  ];
  const { code, stdout, stderr } = await run([AGENT_NODE, ...flags, "-e", PROGRAM, MODULE]);
  expect(code, stderr).toBe(0);
  const idleTrace = stdout.slice(stdout.indexOf("becomes idle"));
  expect(idleTrace).not.toContain("Mark-Compact");
  expect(idleTrace).toContain("Scavenge");
});

/** Keeps 700 buffers of 1 MiB, replaces them several times, and prints the largest total in MiB. */
const REPLACE_BUFFERS = `
  const { adaptHeapToLoad } = require(process.argv[1]);
  process.cpuUsage = () => ({ user: 1_000_000, system: 0 });
  async function main() {
    const kept = [];
    let peakBytes = 0;
    for (let i = 0; i < 8000; i += 1) {
      adaptHeapToLoad();
      // V8 compares the memory with its limit only when the heap grows too.
      kept[i % 700] = [Buffer.alloc(1 << 20), Array(1000).fill(i)];
      if (i === 700) gc();
      peakBytes = Math.max(peakBytes, process.memoryUsage().arrayBuffers);
      await new Promise(setImmediate);
    }
    process.stdout.write(String(peakBytes / 2 ** 20));
  }
  main();
`;

test("the buffers of a busy process with a small heap do not triple between collections", async () => {
  // Without threads, the result does not depend on the load of the machine.
  const flags = ["--expose-gc", "--single-threaded-gc", "--max-semi-space-size=1"];
  const { code, stdout, stderr } = await run([AGENT_NODE, ...flags, "-e", REPLACE_BUFFERS, MODULE]);
  expect(code, stderr).toBe(0);
  expect(Number(stdout)).toBeGreaterThan(700);
  expect(Number(stdout)).toBeLessThan(2100);
});

/** Prints the growth of a client agent's heap in percent, at times around a full collection. */
const COLLECT_RARELY = `
  const { adaptHeapToLoad, adaptV8ToAgent } = require(process.argv[1]);
  adaptV8ToAgent({ isServer: false, budgetBytes: 0 });
  process.cpuUsage = () => ({ user: 10_000, system: 0 });
  let percent;
  require("node:v8").setFlagsFromString = (flag) => {
    percent = /growing-percent=(.*)/.exec(flag)?.[1] ?? percent;
  };
  function printAfter(seconds) {
    for (let second = 0; second < seconds; second += 1) adaptHeapToLoad();
    process.stdout.write(percent + " ");
  }

  const kept = Array.from({ length: 200 }, () => Array(6000).fill(0));
  function collect() {
    kept.length -= 100;
    gc();
  }
  gc();
  gc();
  printAfter(50);
  printAfter(20);
  collect();
  printAfter(10);
  printAfter(50);
  collect();
  printAfter(1);
`;

test("a heap may grow less after a calm minute, and a full collection costs half of one", async () => {
  const flags = ["--expose-gc", "--single-threaded-gc"];
  const { stdout, stderr } = await run([AGENT_NODE, ...flags, "-e", COLLECT_RARELY, MODULE]);
  expect({ stdout, stderr }).toEqual({ stdout: "60 10 60 10 10 ", stderr: "" });
});

/** Drops 300 buffers of 1 MiB in a container of 256 MiB, and prints the largest total in MiB. */
const DROP_BUFFERS = `
  process.constrainedMemory = () => 256 * 2 ** 20;
  require(process.argv[1]).limitDeadBuffers();
  let peakBytes = 0;
  for (let i = 0; i < 300; i += 1) {
    Buffer.alloc(1 << 20);
    peakBytes = Math.max(peakBytes, process.memoryUsage().arrayBuffers);
  }
  process.stdout.write(String(peakBytes / 2 ** 20));
`;

test("a process with little memory collects dead buffers early", async () => {
  const flags = ["--single-threaded-gc", "--max-semi-space-size=8"];
  const { code, stdout, stderr } = await run([AGENT_NODE, ...flags, "-e", DROP_BUFFERS, MODULE]);
  expect(code, stderr).toBe(0);
  expect(Number(stdout)).toBeLessThan(24);
});
