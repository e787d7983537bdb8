/** The machine. Systems and architectures have Go's names. */
import {
  arch,
  availableParallelism,
  cpus,
  freemem,
  hostname,
  machine,
  platform,
  release,
  totalmem,
  uptime,
} from "node:os";
import type { IntervalHistogram } from "node:perf_hooks";
import type { Host, HostUsage } from "../platform.ts";
import { readMemoryLimit } from "./control-group.ts";
import { onCollection } from "./event-loop.ts";
import { readProcessResources } from "./process-resources.ts";
import { readRootFileSystem } from "./root-file-system.ts";

const GO_OS: Readonly<Record<string, string>> = { win32: "windows", sunos: "solaris" };
const GO_ARCH: Readonly<Record<string, string>> = { x64: "amd64", ia32: "386", ppc64: "ppc64le" };

/**
 * How often the delay of the event loop is sampled. Each sample wakes the process, and a delay can
 * appear shorter by one interval.
 */
const RESOLUTION_MS = 200;
const WINDOW_MS = 10_000;
const NANOSECONDS_PER_MS = 1e6;

/** Measures the delay of the event loop. */
class LoopDelay {
  #histogram: IntervalHistogram | undefined;
  #windowSince = 0;
  #lastWindowMs = 0;

  /**
   * Returns the longest delay in the last 10 to 20 seconds, in milliseconds; 0 on the first call,
   * which starts measuring.
   */
  read(): number {
    if (this.#histogram === undefined) {
      const { monitorEventLoopDelay } = process.getBuiltinModule("node:perf_hooks");
      this.#histogram = monitorEventLoopDelay({ resolution: RESOLUTION_MS });
      this.#histogram.enable();
      this.#windowSince = performance.now();
      return 0;
    }
    const { max, count } = this.#histogram;
    // Node measures the time between samples, which includes the interval itself.
    const nowMs = count === 0 ? 0 : Math.max(0, max / NANOSECONDS_PER_MS - RESOLUTION_MS);
    const worstMs = Math.max(nowMs, this.#lastWindowMs);
    if (performance.now() - this.#windowSince >= WINDOW_MS) {
      this.#lastWindowMs = nowMs;
      this.#windowSince = performance.now();
      this.#histogram.reset();
    }
    return worstMs;
  }
}

const loopDelay = new LoopDelay();

function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

function usage(): HostUsage {
  const { heapUsed, rss } = process.memoryUsage();
  return {
    kernelVersion: release(),
    kernelArch: machine(),
    // These read several files of the kernel, and each report of the metrics calls this function.
    get memoryTotalBytes() {
      return totalmem();
    },
    get memoryFreeBytes() {
      return freemem();
    },
    get cpus() {
      return cpus().map(({ model, speed }) => ({ model, mhz: speed }));
    },
    heapUsedBytes: heapUsed,
    residentBytes: rss,
    processorS: cpuMs() / 1000,
    startedAtWallMs: performance.timeOrigin,
    loopDelayMs: loopDelay.read(),
  };
}

/** Returns the memory of the machine, or the limit of the container or unit if that is less. */
export function availableMemoryBytes(): number {
  // Node reads only the group of this process. Without a limit, it returns 0 or a huge number.
  return Math.min(process.constrainedMemory() || Infinity, readMemoryLimit(), totalmem());
}

/** The part of the memory that the command gives to the old generation of V8 (bin/rollcall). */
const OLD_GENERATION_RATIO = 0.75;
/** The size of V8's young generation in the command. */
const COMMAND_YOUNG_GENERATION_BYTES = 24 * 1024 * 1024;

let knownLimitBytes: number | undefined;

/**
 * Returns the memory that this process may use (`Host.memoryLimitBytes`). It is computed at the
 * first call, because most commands do not need `node:v8`.
 */
export function memoryLimitBytes(): number {
  return (knownLimitBytes ??= Math.min(
    process.getBuiltinModule("node:v8").getHeapStatistics().heap_size_limit,
    // V8 would have this limit if Node knew the limits of the parent groups.
    Math.floor(OLD_GENERATION_RATIO * availableMemoryBytes()) + COMMAND_YOUNG_GENERATION_BYTES,
  ));
}

/**
 * The size of V8's young generation, which its heap limit includes but old objects cannot use. It
 * is 24 MB in the command, and 48 MB by default in Node 20.
 */
const YOUNG_GENERATION_BYTES = 48 * 1024 * 1024;

function heapBytes(): number {
  const statistics = process.getBuiltinModule("node:v8").getHeapStatistics();
  return statistics.used_heap_size + statistics.external_memory + YOUNG_GENERATION_BYTES;
}

type Collect = (options?: { readonly type: "minor" }) => void;
let gc: Collect | undefined;

function collectGarbage(): void {
  if (gc === undefined) {
    process.getBuiltinModule("node:v8").setFlagsFromString("--expose-gc");
    gc = process.getBuiltinModule("node:vm").runInNewContext("gc") as Collect;
  }
  gc();
  // Another thread frees the dead buffers, and `heapBytes` counts them until it has finished. The
  // next collection waits for that.
  gc({ type: "minor" });
}

export function nodeHost(): Host {
  return {
    hostname: hostname(),
    pid: process.pid,
    os: GO_OS[platform()] ?? platform(),
    arch: GO_ARCH[arch()] ?? arch(),
    cpuCount: availableParallelism(),
    get memoryLimitBytes() {
      return memoryLimitBytes();
    },
    usage,
    uptimeS: () => Math.floor(uptime()),
    rootFileSystem: readRootFileSystem,
    processResources: readProcessResources,
    heapBytes,
    collectGarbage,
    onCollection,
    cpuMs,
    loopBusyMs: () =>
      process.getBuiltinModule("node:perf_hooks").performance.eventLoopUtilization().active,
    env: (name) => process.env[name],
    workingDirectory: () => process.cwd(),
    zoneOffsetMinutes: (wallMs) => -new Date(wallMs).getTimezoneOffset(),
  };
}
