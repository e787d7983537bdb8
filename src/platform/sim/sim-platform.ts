/** Assembles a deterministic platform for simulations and unit tests. */
import type {
  FileSystemUsage,
  Host,
  HostUsage,
  ProcessResources,
  Platform,
  Profiles,
} from "../platform.ts";
import { pause } from "../timers.ts";
import { SimClock } from "./clock.ts";
import { SimDisk } from "./disk.ts";
import { SimLinks } from "./links.ts";
import { SimNetwork } from "./network.ts";
import { SimProcesses } from "./processes.ts";
import { SimRandom } from "./random.ts";
import { SimScheduler } from "./scheduler.ts";

export interface SimPlatform extends Platform {
  readonly clock: SimClock;
  readonly scheduler: SimScheduler;
  readonly random: SimRandom;
  readonly network: SimNetwork;
  readonly disk: SimDisk;
  readonly processes: SimProcesses;
  readonly host: SimHost;
}

export interface SimOptions {
  readonly seed: number | string;
  readonly hostname?: string;
  /** Another simulated machine, whose clock and network this one shares. */
  readonly beside?: SimPlatform;
}

/** Returns a deterministic platform: the same seed and the same calls give the same run. */
export function simPlatform({ seed, hostname = "sim", beside }: SimOptions): SimPlatform {
  const random = new SimRandom(seed);
  const clock = beside?.clock ?? new SimClock();
  return {
    clock,
    scheduler: new SimScheduler(clock, random.fork("scheduler")),
    random: random.fork("platform"),
    network: beside?.network ?? new SimNetwork(new SimLinks(clock, random.fork("network"))),
    disk: new SimDisk(random.fork("disk")),
    processes: new SimProcesses(clock),
    host: new SimHost(hostname),
    profiles: simProfiles(clock),
  };
}

/** Profiles of a process that runs nothing. */
function simProfiles(clock: SimClock): Profiles {
  const callFrame = {
    functionName: "(root)",
    scriptId: "0",
    url: "",
    lineNumber: -1,
    columnNumber: -1,
  };
  return {
    cpu: async (durationMs, signal) => {
      await pause(clock, durationMs, signal);
      signal.throwIfAborted();
      return { nodes: [{ id: 1, callFrame }], startTime: 0, endTime: durationMs * 1000 };
    },
    heap: () =>
      Promise.resolve({ head: { callFrame, selfSize: 0, id: 1, children: [] }, samples: [] }),
    resources: () => [],
    commandLine: ["rollcall", "agent"],
  };
}

export class SimHost implements Host {
  readonly hostname: string;
  readonly pid = 1;
  /** A test can set it to "windows" or "darwin". The simulated disk keeps Unix paths. */
  os = "linux";
  readonly arch = "amd64";
  readonly cpuCount = 1;
  /** The simulated memory limit. A test can change it before it starts an agent. */
  memoryLimitBytes = 2 ** 32;
  /** The result of `heapBytes`. A test can change it at any time. */
  usedBytes = 2 ** 24;
  readonly #env = new Map<string, string>();

  constructor(hostname: string) {
    this.hostname = hostname;
  }

  heapBytes(): number {
    return this.usedBytes;
  }

  collectGarbage(): void {}

  onCollection(): Disposable {
    return { [Symbol.dispose]: () => {} };
  }

  loopBusyMs(): number {
    return 0;
  }

  cpuMs(): number {
    return 0;
  }

  workingDirectory(): string {
    return "/";
  }

  uptimeS(): number {
    return 3600;
  }

  async rootFileSystem(): Promise<FileSystemUsage> {
    const space = { totalBytes: 11e9, usedBytes: 4e9, freeBytes: 6e9 };
    return { type: "xfs", ...space, inodeCount: 1000, freeInodeCount: 750 };
  }

  usage(): HostUsage {
    return {
      kernelVersion: "6.1.0",
      kernelArch: "x86_64",
      memoryTotalBytes: 2 ** 30,
      memoryFreeBytes: 2 ** 29,
      cpus: [{ model: "Simulated", mhz: 1000 }],
      heapUsedBytes: 2 ** 24,
      residentBytes: 2 ** 25,
      processorS: 0,
      startedAtWallMs: 0,
      loopDelayMs: 0,
    };
  }

  processResources(): ProcessResources | undefined {
    return { openFiles: 32, openFilesMax: 2 ** 20, virtualBytes: 2 ** 30 };
  }

  env(name: string): string | undefined {
    return this.#env.get(name);
  }

  setEnv(name: string, value: string): void {
    this.#env.set(name, value);
  }

  zoneOffsetMinutes(): number {
    return 0;
  }
}
