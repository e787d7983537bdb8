"use strict";
/**
 * Loaded into an agent with `node --require`, for stall-meter.ts. Appends a line for each garbage
 * collection to `.cache/collections/PID`: its start and its end, in milliseconds of the machine's
 * monotonic clock. The first line has the start of V8, from which the times in V8's traces count.
 */
const { mkdirSync, openSync, writeSync } = require("node:fs");

const directory = `${__dirname}/../../../.cache/collections`;
mkdirSync(directory, { recursive: true });
const file = openSync(`${directory}/${process.pid}`, "w");

const { v8Start } = performance.nodeTiming;
const readOriginMs = () => Number(process.hrtime.bigint()) / 1e6 - performance.now();
writeSync(file, `${readOriginMs() + v8Start}\n`);

new PerformanceObserver((list) => {
  const originMs = readOriginMs();
  for (const { startTime, duration } of list.getEntries()) {
    writeSync(file, `${originMs + startTime} ${originMs + startTime + duration}\n`);
  }
}).observe({ type: "gc" });
