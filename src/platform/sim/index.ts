export type { SimClock } from "./clock.ts";
export { DAMAGE_KINDS, drawDamage } from "./damage.ts";
export type { Damage, SimDisk } from "./disk.ts";
export {
  HostClock,
  LONG_JOB_RATE,
  ProcessClock,
  processDisk,
  ProcessLifetime,
  processPlatform,
} from "./process-platform.ts";
export type { Fault, Latency, LinkConditions, Packet, SimLinks } from "./links.ts";
export type { SimNetwork } from "./network.ts";
export type { SimProcess, SimProcesses, SimProgram } from "./processes.ts";
export { SimRandom } from "./random.ts";
export { SimScheduler } from "./scheduler.ts";
export { simPlatform } from "./sim-platform.ts";
export type { SimHost, SimOptions, SimPlatform } from "./sim-platform.ts";
