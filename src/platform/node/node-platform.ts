/** Assembles the real platform. */
import type { Platform, Random } from "../platform.ts";
import { nodeClock } from "./clock.ts";
import { nodeDisk } from "./disk.ts";
import { nodeScheduler } from "./event-loop.ts";
import { nodeHost } from "./host.ts";
import { nodeNetwork } from "./network.ts";
import { nodeProcesses } from "./processes.ts";
import { nodeProfiles } from "./profiles.ts";

const nodeRandom: Random = {
  float: () => Math.random(),
  // Loaded on first use: most commands need no random bytes.
  bytes: (count) => process.getBuiltinModule("node:crypto").randomBytes(count),
  fork: () => nodeRandom,
};

/** Returns the real platform. Only `main.ts` and some tests call this. */
export function nodePlatform(): Platform {
  return {
    clock: nodeClock,
    scheduler: nodeScheduler,
    random: nodeRandom,
    network: nodeNetwork,
    disk: nodeDisk,
    processes: nodeProcesses,
    host: nodeHost(),
    profiles: nodeProfiles,
  };
}
