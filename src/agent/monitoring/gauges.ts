/**
 * The gauges of an agent: its process, its memberships, and on a server those of
 * server/monitoring/gauges.ts.
 */
import type { RuntimeConfig } from "../../config/index.ts";
import { MILLISECOND } from "../../encoding/go/index.ts";
import type { SerfMember } from "../../gossip/serf/index.ts";
import {
  CLOCK_TAG,
  CONSUL_VERSION,
  INDIRECT_TAG,
  parseSyncErrorTag,
  SYNC_ERROR_TAG,
  SYNC_ERRORS,
} from "../../model/index.ts";
import {
  everyAligned,
  PRIORITIES,
  type Gauge,
  type Meter,
  type Platform,
} from "../../platform/index.ts";
import { poolLabels } from "../pools/gossip-pool.ts";
import type { Pools } from "../pools/pools.ts";
import type { Role } from "../role/role.ts";

/**
 * Returns the current values of the agent's gauges. It is called whenever metrics are reported.
 */
export function readGauges(
  { host, scheduler }: Platform,
  { lan, wan }: Pools,
  role: Role,
  config: Pick<RuntimeConfig, "datacenter" | "http">,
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
    {
      name: "memberlist.health.score",
      value: lan.stats().health_score,
      labels: poolLabels("lan"),
    },
    {
      name: "version",
      value: 1,
      labels: [
        ["version", CONSUL_VERSION],
        ["pre_release", ""],
      ],
    },
    ...(role.kind === "server"
      ? [
          ...role.gauges,
          ...memberGauges(lan, config.datacenter),
          ...faultGauges(lan.members(), wan?.members()),
        ]
      : faultGauges([lan.local]).filter(({ value }) => value > 0)),
  ];
}

/**
 * Returns the gauges that count the members with each kind of fault. No label names a node, because
 * reading metrics does not need `node:read`.
 */
function faultGauges(
  lan: readonly SerfMember[],
  wan: readonly SerfMember[] = [],
): readonly Gauge[] {
  const valuesOf = (members: readonly SerfMember[], tag: string): readonly string[] =>
    members.flatMap(({ status, tags }) => (status === "alive" ? (tags[tag] ?? []) : []));
  const reasons = valuesOf(lan, SYNC_ERROR_TAG).map(
    (value) => SYNC_ERRORS.find((known) => known === parseSyncErrorTag(value).reason) ?? "other",
  );
  return [
    ...SYNC_ERRORS.map((reason): Gauge => ({
      name: "members.unsynced",
      value: reasons.filter((one) => one === reason).length,
      labels: [["reason", reason]],
    })),
    ...Object.entries({ lan, wan }).map(([pool, members]): Gauge => ({
      name: "members.indirect",
      value: valuesOf(members, INDIRECT_TAG).length,
      labels: [["pool", pool]],
    })),
    { name: "members.wrong_clock", value: valuesOf(lan, CLOCK_TAG).length },
  ];
}

function memberGauges(lan: Pools["lan"], datacenter: string): readonly Gauge[] {
  const alive = lan.members().filter(({ status }) => status === "alive");
  const serverCount = alive.filter(({ tags }) => tags["role"] === "consul").length;
  const labels = [["datacenter", datacenter]] as const;
  return [
    { name: "members.servers", value: serverCount, labels },
    { name: "members.clients", value: alive.length - serverCount, labels },
  ];
}

const DISK_EVERY_MS = 30_000;

/**
 * Measures the free space of a directory in the background, because a report of the gauges cannot
 * wait for the disk.
 */
export class DiskGauge implements Disposable {
  readonly #timer: Disposable;
  #freeBytes: number | undefined;

  constructor({ clock, disk }: Platform, directory: string) {
    let isMeasuring = false;
    const measure = async (): Promise<void> => {
      if (isMeasuring) return;
      isMeasuring = true;
      // A disk that fails has no value. The condition of the server reports the failure.
      this.#freeBytes = await disk.freeBytes(directory).catch(() => undefined);
      isMeasuring = false;
    };
    void measure();
    this.#timer = everyAligned(clock, DISK_EVERY_MS, () => void measure());
  }

  read(): readonly Gauge[] {
    const value = this.#freeBytes ?? Number.NaN;
    return Number.isFinite(value) ? [{ name: "disk.free_bytes", value }] : [];
  }

  [Symbol.dispose](): void {
    this.#timer[Symbol.dispose]();
  }
}

/**
 * Measures the pauses of the garbage collector from the first report on, so that only an agent with
 * monitoring pays for it.
 */
export class CollectorMetrics implements Disposable {
  readonly #subscribe: () => Disposable;
  #subscription: Disposable | undefined;
  #totalNs = 0;
  #count = 0;

  constructor({ host }: Platform, meter: Meter) {
    this.#subscribe = () =>
      host.onCollection((pauseMs) => {
        const pauseNs = Math.round(pauseMs * MILLISECOND);
        this.#totalNs += pauseNs;
        this.#count += 1;
        meter.sample("runtime.gc_pause_ns", pauseNs);
      });
  }

  readGauges(): readonly Gauge[] {
    this.#subscription ??= this.#subscribe();
    return [
      { name: "runtime.total_gc_pause_ns", value: this.#totalNs },
      { name: "runtime.total_gc_runs", value: this.#count },
    ];
  }

  [Symbol.dispose](): void {
    this.#subscription?.[Symbol.dispose]();
    // Leave a placeholder, so that a later report does not subscribe again.
    this.#subscription = { [Symbol.dispose]: () => {} };
  }
}
