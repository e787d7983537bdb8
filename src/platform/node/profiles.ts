/** Profiles of this process, through V8's inspector on the same thread. It opens no port. */
import type { Session } from "node:inspector/promises";
import { refused } from "../../errors/index.ts";
import type { Profiles } from "../platform.ts";
import { pause } from "../timers.ts";
import { nodeClock } from "./clock.ts";

/** The interval between two samples of a CPU profile: 100 a second, as in Go. */
const CPU_INTERVAL_US = 10_000;
/**
 * The maximum number of concurrent CPU profiles. `consul debug` records two at the same time:
 * `profile` and `trace`.
 */
const CPU_PROFILES_MAX = 2;
/** The number of allocated bytes for each sample of a heap profile, as in Go. */
const HEAP_INTERVAL_BYTES = 512 * 1024;
const FIRST_HEAP_PROFILE_MS = 1000;

function openSession(): Session {
  const { Session } = process.getBuiltinModule("node:inspector/promises");
  const session = new Session();
  session.connect();
  return session;
}

let cpuProfileCount = 0;
/**
 * The inspector session that samples allocations. It stays open, so that a later profile shows what
 * is still in use.
 */
let heapSession: Promise<Session> | undefined;

async function startHeapSession(): Promise<Session> {
  const session = openSession();
  await session.post("HeapProfiler.startSampling", { samplingInterval: HEAP_INTERVAL_BYTES });
  await pause(nodeClock, FIRST_HEAP_PROFILE_MS, new AbortController().signal);
  return session;
}

export const nodeProfiles: Profiles = {
  cpu: async (durationMs, signal) => {
    if (cpuProfileCount === CPU_PROFILES_MAX) {
      throw refused("Could not enable CPU profiling: cpu profiling already in use");
    }
    cpuProfileCount += 1;
    const session = openSession();
    try {
      await session.post("Profiler.enable");
      await session.post("Profiler.setSamplingInterval", { interval: CPU_INTERVAL_US });
      await session.post("Profiler.start");
      await pause(nodeClock, durationMs, signal);
      signal.throwIfAborted();
      return (await session.post("Profiler.stop")).profile;
    } finally {
      session.disconnect();
      cpuProfileCount -= 1;
    }
  },
  heap: async () => {
    const session = await (heapSession ??= startHeapSession());
    return (await session.post("HeapProfiler.getSamplingProfile")).profile;
  },
  resources: () => process.getActiveResourcesInfo(),
  commandLine: [process.argv0, ...process.argv.slice(2)],
};
