"use strict";
/**
 * Loaded into an agent with `node --require`. Counts its work, and replaces its clock with one that
 * moves only on command, so that its timers do not fire during an operation.
 *
 * It listens on the socket that `PROBE_SOCKET` names, and answers each command with a line of JSON.
 */
const { Session } = require("node:inspector");
const { createServer } = require("node:net");
const { PerformanceObserver } = require("node:perf_hooks");
const v8 = require("node:v8");

const TICK_MS = 50;
const startedAtMs = Number(process.env.PROBE_START_MS);
let nowMs = 0;
let seed = 1;
/** @type {Set<{ dueMs: number; fire: () => void }>} */
const timers = new Set();

/** @type {(run: (...args: unknown[]) => void, delayMs?: number, ...args: unknown[]) => object} */
const startTimer = (run, delayMs = 1, ...args) => {
  const timer = { dueMs: nowMs + delayMs, fire: () => run(...args), unref: () => timer };
  timers.add(timer);
  return timer;
};

Object.assign(globalThis, { setTimeout: startTimer, clearTimeout: timers.delete.bind(timers) });
// The only interval renews the lock of the data directory, which belongs to no operation.
Object.assign(globalThis, { setInterval: () => ({ unref() {} }) });
// The fraction makes V8 allocate each time as it does with the real clock.
Object.assign(process, {
  hrtime: () => [1000 + Math.floor(nowMs / 1000), (nowMs % 1000) * 1e6 + 5e5],
});
Date.now = () => startedAtMs + nowMs;
Math.random = () => (seed = (seed * 48_271) % 0x7fff_ffff) / 0x7fff_ffff;
// An agent would adapt V8 to its CPU time and to the machine's limits.
v8.setFlagsFromString = () => {};
// It would also handle reports of the collections that the counting causes.
PerformanceObserver.prototype.observe = () => {};

const session = new Session();
session.connect();
session.post("Profiler.enable");
session.post("Profiler.startPreciseCoverage", { callCount: true });

/** Returns the number of function calls since it last ran. */
function takeCalls() {
  let calls = 0;
  session.post("Profiler.takePreciseCoverage", (error, coverage) => {
    if (error) throw error;
    for (const { url, functions } of coverage.result) {
      if (url.endsWith("/probe.cjs")) continue;
      for (const { ranges } of functions) calls += ranges[0]?.count ?? 0;
    }
  });
  return calls;
}

let promises = 0;
v8.promiseHooks.onInit(() => void promises++);

const usedBytes = () => v8.getHeapStatistics().used_heap_size;
let bytesBefore = 0;

/** @type {Record<string, () => object | void>} */
const commands = {
  tick() {
    nowMs += TICK_MS;
    const due = [...timers].filter(({ dueMs }) => dueMs <= nowMs);
    for (const timer of due.sort((a, b) => a.dueMs - b.dueMs)) {
      if (timers.delete(timer)) timer.fire();
    }
  },
  begin() {
    takeCalls();
    // With an empty young generation, no collection frees what the operation allocates.
    globalThis.gc?.({ type: "minor" });
    promises = 0;
    bytesBefore = usedBytes();
  },
  end: () => ({ bytes: usedBytes() - bytesBefore, promises, calls: takeCalls() }),
};

createServer((socket) => {
  socket.on("data", (name) =>
    socket.write(`${JSON.stringify(commands[String(name)]?.() ?? {})}\n`),
  );
  socket.on("close", () => process.exit());
}).listen(process.env.PROBE_SOCKET);
