/** The gauges of an agent: its process, its memberships, and on a server those of server/gauges.ts. */
import { PRIORITIES, type Gauge, type Platform } from "../platform/index.ts";
import type { Pools } from "./pools/pools.ts";
import type { Role } from "./role.ts";

/** They are read when metrics are reported. @param version of Consul, as the agent reports it */
export function readGauges(
  { host, scheduler }: Platform,
  { lan }: Pools,
  role: Role,
  version: string,
): readonly Gauge[] {
  const usage = host.usage();
  return [
    { name: "runtime.alloc_bytes", value: usage.heapUsedBytes },
    { name: "runtime.sys_bytes", value: usage.residentBytes },
    { name: "runtime.loop_delay_ms", value: usage.loopDelayMs },
    ...PRIORITIES.map((priority): Gauge => ({
      name: "scheduler.queued",
      value: scheduler.countWaiting(priority),
      labels: [["priority", priority]],
    })),
    { name: "memberlist.health.score", value: lan.stats().health_score },
    {
      name: "version",
      value: 1,
      labels: [
        ["pre_release", ""],
        ["version", version],
      ],
    },
    ...(role.kind === "server" ? role.gauges : []),
  ];
}
