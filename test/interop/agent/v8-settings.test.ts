/**
 * The flags that `tuneV8` sets, in the version of Node that the executable contains.
 *
 * @module-tag executable-node
 * @module-tag ci
 */
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { readNodeFlags } from "../../../scripts/build/node-programs.ts";
import { COMMAND_LINE_FLAGS } from "../../../src/platform/node/v8-settings.ts";
import { AGENT_NODE, run } from "../harness/index.ts";

const MODULE = fileURLToPath(new URL("../../../src/platform/node/v8-settings.ts", import.meta.url));

/** Prints the second in which an idle process first sets each flag, in virtual time. */
const PROGRAM = `
  const [, file, cores, ...args] = process.argv;
  const { adaptV8ToAgent, tuneV8 } = require(file);
  const { timers } = require("node:test").mock;
  timers.enable({ apis: ["setTimeout"] });
  process.cpuUsage = () => ({ user: 0, system: 0 });

  const v8 = require("node:v8");
  const { setFlagsFromString } = v8;
  const seconds = {};
  let second = 0;
  v8.setFlagsFromString = (flag) => {
    seconds[flag.split("=")[0]] ??= second;
    setFlagsFromString(flag);
  };

  tuneV8(args, () => Number(cores));
  if (args.includes("-server")) adaptV8ToAgent({ isServer: true, budgetBytes: 0 });
  while (second++ < 100) timers.tick(1000);
  console.log(JSON.stringify(seconds));
`;

async function listFlags(cores: number, ...args: readonly string[]): Promise<unknown> {
  const { stdout, stderr } = await run([AGENT_NODE, "-e", PROGRAM, MODULE, `${cores}`, ...args]);
  // V8 reports an unknown flag there.
  expect(stderr).toBe("");
  return JSON.parse(stdout);
}

test("bin/rollcall passes the documented flags", () => {
  expect(readNodeFlags()).toEqual(COMMAND_LINE_FLAGS);
});

test("an idle agent with half a core only frees finished compiler jobs", async () => {
  expect(await listFlags(0.5, "agent")).toEqual({
    "--no-maglev-destroy-on-background": 3,
  });
});

test.for(["-server", "-dev"])(
  "below half a core, agent %s avoids long jobs and collects rarely",
  async (flag) => {
    expect(await listFlags(0.49, "agent", flag)).toMatchObject({
      "--no-turbofan": 0,
      "--no-maglev-destroy-on-background": 0,
      "--heap-growing-percent": 0,
    });
  },
);

test("rollcall run keeps its heap small from the start", async () => {
  expect(await listFlags(Infinity, "run")).toMatchObject({ "--optimize-for-size": 0 });
});

test("a process that forwards connections collects dead buffers early", async () => {
  const flags = { "--scavenger-max-new-space-capacity-mb": 0 };
  expect(await listFlags(Infinity, "forward", "db:1")).toMatchObject(flags);
  expect(await listFlags(Infinity, "run", "-upstream=db:1", "--", "app")).toMatchObject(flags);
  expect(await listFlags(Infinity, "run", "--", "app", "-upstream=db:1")).not.toMatchObject(flags);
});

test("a server optimizes early once it has started, unless its quota is small", async () => {
  const flag = "--invocation-count-for-maglev";
  expect(await listFlags(1, "agent", "-server")).toHaveProperty(flag, 2);
  expect(await listFlags(0.49, "agent", "-server")).not.toHaveProperty(flag);
});

test("a development agent and a short command change no flag for their start", async () => {
  expect(await listFlags(Infinity, "agent", "-dev")).toEqual({});
  expect(await listFlags(0.1, "kv", "get")).toEqual({});
});

/** Prints the best compiler that a hot function reaches after each list of intervals' CPU times. */
const COMPILERS = `
  const [, file, role, ...phases] = process.argv;
  const { adaptHeapToLoad, adaptV8ToAgent } = require(file);
  adaptV8ToAgent({ isServer: role === "server", budgetBytes: 0 });
  const quota = { hasSmallQuota: role === "limited client" };
  if (quota.hasSmallQuota) require("node:v8").setFlagsFromString("--no-turbofan");

  function hot(factor) {
    let sum = 0;
    for (let i = 0; i < 20; i += 1) sum += factor * i;
    return sum;
  }
  const numbers = Array.from({ length: 200_000 }, (_, i) => i);
  for (const phase of phases) {
    for (const cpuMs of phase.split(",")) {
      process.cpuUsage = () => ({ user: 1000 * cpuMs, system: 0 });
      adaptHeapToLoad(quota);
    }
    numbers.forEach(hot);
    console.log(%ActiveTierIsTurbofan(hot) ? "turbofan" : %ActiveTierIsMaglev(hot) ? "maglev" : "none");
  }
`;

async function listCompilers(role: string, phases: readonly string[]) {
  const flags = ["--allow-natives-syntax", "--no-concurrent-recompilation"];
  const { stdout, stderr } = await run([
    AGENT_NODE,
    ...flags,
    "-e",
    COMPILERS,
    MODULE,
    role,
    ...phases,
  ]);
  expect(stderr).toBe("");
  return stdout.trim().replaceAll("\n", " ");
}

test.for([
  ["client", "maglev maglev turbofan"],
  ["limited client", "maglev maglev maglev"],
  ["server", "turbofan turbofan turbofan"],
] as const)("a %s that is idle, briefly busy and then loaded uses %s", async ([role, expected]) => {
  expect(await listCompilers(role, ["0,0", "900,900,0,900,0", "900,900,900"])).toBe(expected);
});

const idleFor = (seconds: number) => Array<number>(seconds).fill(0).join();

test.for([
  ["client", "its next turn", idleFor(210), "none maglev"],
  ["client", "a load", "900,900,900", "none turbofan"],
  ["server", "its next turn", idleFor(210), "none turbofan"],
  ["server", "a load", "900", "none turbofan"],
] as const)("a calm %s optimizes nothing until %s", async ([role, , phase, expected]) => {
  expect(await listCompilers(role, [idleFor(1000), phase])).toBe(expected);
});
