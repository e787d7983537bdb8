/**
 * Measures work and memory in tests of complexity, which must have the same result on fast, slow
 * and busy machines.
 */
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

// oxlint-disable-next-line no-restricted-globals -- a simulated clock cannot measure CPU time
const cpuUsage = (since?: NodeJS.CpuUsage): NodeJS.CpuUsage => process.cpuUsage(since);

const CALIBRATION_BYTES = new Uint8Array(1 << 16).map((_, at) => at * 31);
const CALIBRATION_ROUNDS = 300;
/**
 * Duration of the calibration on the reference machine, which is twice as fast as an idle Xeon at 2
 * GHz.
 */
const REFERENCE_SECONDS = 0.03;
/** Shorter work is far below the limit of any test, so it needs no calibration. */
const UNCALIBRATED_MAX_SECONDS = 0.1;

function cpuSecondsSince(start: NodeJS.CpuUsage): number {
  const { user, system } = cpuUsage(start);
  return (user + system) / 1e6;
}

function countCommas(bytes: Uint8Array): number {
  let count = 0;
  for (let at = 0; at < bytes.length; at++) if (bytes[at] === 0x2c) count++;
  return count;
}

/** Returns how many times slower than the reference machine this one is now; at least 1. */
function measureSlowdown(): number {
  // The first rounds compile the loop.
  for (let round = 0; round < 20; round++) countCommas(CALIBRATION_BYTES);
  const start = cpuUsage();
  for (let round = 0; round < CALIBRATION_ROUNDS; round++) countCommas(CALIBRATION_BYTES);
  return Math.max(1, cpuSecondsSince(start) / REFERENCE_SECONDS);
}

/**
 * Returns a function that reports the CPU time since this call, in seconds of the reference
 * machine. CPU time alone depends on the processor, and doubles when its other threads are busy. A
 * test that uses it needs the `ci` tag.
 */
export function startCpuTimer(): () => number {
  const start = cpuUsage();
  return () => {
    const seconds = cpuSecondsSince(start);
    return seconds < UNCALIBRATED_MAX_SECONDS ? seconds : seconds / measureSlowdown();
  };
}

let gc: (() => void) | undefined;

/** Runs a full garbage collection. */
export function collectGarbage(): void {
  if (gc === undefined) {
    setFlagsFromString("--expose-gc");
    gc = runInNewContext("gc") as () => void;
  }
  gc();
}

/** Collects garbage, and returns the bytes that remain on the heap. Buffers are not part of it. */
export function measureHeap(): number {
  collectGarbage();
  // oxlint-disable-next-line no-restricted-globals -- a simulated host cannot measure the heap
  return process.memoryUsage().heapUsed;
}
