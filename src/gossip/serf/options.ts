/** Options of a Serf node, with Serf's defaults (serf: config.go). */
import type { GossipOptions } from "../index.ts";
import type { Meter, Platform } from "../../platform/index.ts";
import type { Tags } from "./wire/index.ts";
import type { CoalesceTiming } from "./coalescer.ts";
import type { SerfListener } from "./events.ts";
import type { Candidate } from "./member.ts";
import type { CompilePattern } from "./queries.ts";
import { USER_EVENT_BYTES_MAX } from "./user-events.ts";

type GossipSettings = Pick<
  GossipOptions,
  | "logger"
  | "name"
  | "bind"
  | "advertise"
  | "profile"
  | "keyring"
  | "keyAdvice"
  | "verification"
  | "label"
>;

export interface SerfOptions extends GossipSettings, Partial<SerfSettings> {
  readonly platform: GossipOptions["platform"] & Pick<Platform, "disk">;
  /** Receives the `memberlist:` log records. Default: `logger`. */
  readonly gossipLogger?: GossipOptions["logger"];
  /** Receives the `serf.*` and `memberlist.*` metrics. Gauges are in `Serf.stats`. */
  readonly metrics?: Meter;
  /** Serf's protocol version: 4 in Consul, 5 in the Serf command. */
  readonly protocol: 4 | 5;
  /** The tags of this node, which may have at most 512 bytes when they are encoded. */
  readonly tags: Tags;
  /** Compiles the expressions in query filters, which are untrusted. */
  readonly compilePattern: CompilePattern;
  /** Path of the file to which each keyring change is written. */
  readonly keyringFile?: string | undefined;
  /** Path of the snapshot. Without one, a restarted node does not rejoin. */
  readonly snapshotPath?: string | undefined;
  /**
   * Called with one or more nodes that want to join.
   *
   * @throws to reject them
   */
  readonly checkMerge?: ((members: readonly Candidate[]) => void) | undefined;
  /**
   * Called with each node that claims the name of a member, or of this node, at another address.
   */
  readonly onConflict?: ((other: Candidate) => void) | undefined;
  readonly coalesce?: CoalesceTiming | undefined;
  /**
   * A listener that is subscribed before the node starts. `Serf.subscribe` would be too late for
   * the node's own join event.
   */
  readonly listener?: SerfListener | undefined;
}

export interface SerfSettings {
  /** Whether a restarted node rejoins even if it had left. */
  readonly rejoinAfterLeave: boolean;
  /** Time after which a failed member is reaped. Until then this node tries to reconnect. */
  readonly reconnectTimeoutMs: number;
  /** Overrides `reconnectTimeoutMs` by the tags of a member. */
  readonly reconnectTimeoutMsOf: (tags: Tags) => number | undefined;
  /** Time after which a member that left is reaped. */
  readonly tombstoneTimeoutMs: number;
  /** Time that a leave waits for its broadcast to spread. */
  readonly leavePropagateDelayMs: number;
  /** Maximum length of each queue if `queueDepthMin` is 0. */
  readonly queueDepthMax: number;
  /**
   * The least value of a queue limit that grows with the pool. If it is above 0, each queue holds
   * this many messages or twice the number of members, whichever is higher.
   */
  readonly queueDepthMin: number;
  /** The length of a broadcast queue at which a warning is logged. */
  readonly queueDepthWarning: number;
  readonly eventSizeLimit: number;
  /** Whether this node stops if it loses a vote about its name. */
  readonly resolveNameConflicts: boolean;
  readonly disableCoordinates: boolean;
}

const DAY_MS = 86_400_000;

export const SERF_DEFAULTS: SerfSettings = {
  rejoinAfterLeave: false,
  reconnectTimeoutMs: DAY_MS,
  reconnectTimeoutMsOf: () => undefined,
  tombstoneTimeoutMs: DAY_MS,
  leavePropagateDelayMs: 1000,
  queueDepthMax: 4096,
  queueDepthMin: 0,
  queueDepthWarning: 128,
  eventSizeLimit: USER_EVENT_BYTES_MAX,
  resolveNameConflicts: true,
  disableCoordinates: false,
};
