/**
 * Serf's members and their status. Combines what memberlist observes (a node joined or left) with
 * the intents that members send (serf: serf.go).
 *
 *             leave intent              left                    leave intent
 *     alive ────────────────► leaving ───────► left    failed ───────────────► left
 *       ▲ ▲    join intent       │               │       │ ▲
 *       │ └──────────────────────┘               │       │ │ left
 *       └───────────────────── joined ───────────┴───────┘ └────── alive
 *
 * Pure: takes the current time, and returns changes for the caller to report. An intent counts only
 * if its Lamport time is higher than that of the last one that counted.
 */
import { hostPort, type Instant } from "../../platform/index.ts";
import { addressOf, NAME_MAX_CHARS, type GossipMember } from "../index.ts";
import type { JoinIntent, LeaveIntent } from "./wire/index.ts";
import { memberOf, type SerfMember } from "./member.ts";
import type { MemberChange } from "./events.ts";

interface JoinDecision {
  readonly outcome: "rebroadcast" | "drop";
  readonly change?: MemberChange;
}
interface LeaveDecision {
  /**
   * What to do with the intent. `refute` means that it is about this node, which is not leaving.
   */
  readonly outcome: "rebroadcast" | "drop" | "refute";
  readonly change?: MemberChange;
  /** When to erase the member; "soon" if it is still leaving. */
  readonly prune?: "now" | "soon";
}

interface Entry {
  member: SerfMember;
  /**
   * The Lamport time of the last accepted intent, which is a member's announcement that it joins or
   * leaves. It is 0 before the first.
   */
  statusLTime: number;
  /** The Lamport time of the member's last accepted announcement that it leaves. */
  leaveLTime: number;
  /** Time at which memberlist reported that the node had left. */
  leaveTime: Instant | undefined;
  /** Time at which `reap` first found the member leaving. */
  leavingSince?: Instant | undefined;
  /** Other addresses at which the member was present, the latest first. */
  formerAddresses: readonly string[];
}

/** The largest number of former addresses that are kept for each member. */
const FORMER_ADDRESSES_MAX = 3;
/**
 * The time after which a member that is still present no longer counts as leaving. A leave takes
 * seconds. Such a member has not sent the intent, and does not know of it: a forced leave can have
 * the same Lamport time as the member's own join intent. In Serf, it stays leaving.
 */
const LEAVING_MAX_MS = 60_000;

export class SerfMemberTable {
  readonly #self: string;
  readonly #entries = new Map<string, Entry>();
  readonly #intents = new RecentIntents();

  constructor(self: string) {
    this.#self = self;
  }

  get size(): number {
    return this.#entries.size;
  }

  get(name: string): SerfMember | undefined {
    return this.#entries.get(name)?.member;
  }

  /**
   * Returns the address of a member, then its former ones. A forged message can announce a failed
   * member at a wrong address, and then nobody would find it again.
   */
  addressesOf(name: string): readonly string[] {
    const entry = this.#entries.get(name);
    return entry === undefined ? [] : [textOf(entry.member), ...entry.formerAddresses];
  }

  list(): readonly SerfMember[] {
    return Array.from(this.#entries.values(), ({ member }) => member);
  }

  withStatus(status: SerfMember["status"]): readonly SerfMember[] {
    return this.list().filter((member) => member.status === status);
  }

  /** Whether another member is alive. */
  hasAlivePeers(): boolean {
    for (const { member } of this.#entries.values()) {
      if (member.status === "alive" && member.name !== this.#self) return true;
    }
    return false;
  }

  /** Returns the status times for a push/pull. */
  statusTimes(): Readonly<Record<string, number>> {
    const times: Record<string, number> = Object.create(null) as Record<string, number>;
    for (const [name, { member, statusLTime, leaveLTime }] of this.#entries) {
      // A member that left may have sent a join intent since, before memberlist found it again.
      // Send the time of its leave, because with the time of that intent, the leave would look as
      // new as the return.
      times[name] = member.status === "left" ? leaveLTime : statusLTime;
    }
    return times;
  }

  /** Handles memberlist's report that a node has joined or returned. */
  nodeJoined(node: GossipMember): MemberChange {
    const intent = this.#entries.has(node.name) ? undefined : this.#intents.get(node.name);
    const entry = this.#entries.get(node.name);
    const member = memberOf(node, intent?.kind === "leave" ? "leaving" : "alive");
    const statusLTime = entry?.statusLTime ?? intent?.LTime ?? 0;
    const leaveLTime = entry?.leaveLTime ?? (intent?.kind === "leave" ? intent.LTime : 0);
    const formerAddresses = this.addressesOf(node.name)
      .filter((address) => address !== textOf(member))
      .slice(0, FORMER_ADDRESSES_MAX);
    const times = { statusLTime, leaveLTime, leaveTime: undefined };
    this.#entries.set(node.name, { member, ...times, formerAddresses });
    return { kind: "join", member };
  }

  /**
   * Handles memberlist's report that a node is gone. It has left if it announced that with an
   * intent, and has failed otherwise.
   *
   * @param state memberlist's view, which is `left` only if the node itself has said so
   */
  nodeLeft(name: string, now: Instant, state?: GossipMember["state"]): MemberChange | undefined {
    const entry = this.#entries.get(name);
    if (entry === undefined) return undefined;
    const { status } = entry.member;
    if (status !== "leaving" && status !== "alive") return undefined;
    entry.member = { ...entry.member, status: status === "leaving" ? "left" : "failed" };
    if (status === "leaving" && state === "dead") {
      entry.member = { ...entry.member, isForcedOut: true };
    }
    entry.leaveTime = now;
    return { kind: status === "leaving" ? "leave" : "failed", member: entry.member };
  }

  /** Adds a member that memberlist does not know as failed, unless its name is in the table. */
  restoreFailed(known: Omit<SerfMember, "status">, now: Instant): MemberChange | undefined {
    if (this.#entries.has(known.name)) return undefined;
    const member: SerfMember = { ...known, status: "failed" };
    const times = { statusLTime: 0, leaveLTime: 0, leaveTime: now };
    this.#entries.set(member.name, { member, ...times, formerAddresses: [] });
    return { kind: "failed", member };
  }

  nodeUpdated(node: GossipMember): MemberChange | undefined {
    const entry = this.#entries.get(node.name);
    if (entry === undefined) return undefined;
    entry.member = memberOf(node, entry.member.status);
    return { kind: "update", member: entry.member };
  }

  joinIntent({ Node, LTime }: JoinIntent, now: Instant): JoinDecision {
    const entry = this.#entries.get(Node);
    if (entry === undefined) {
      const isNew = this.#intents.record(Node, { kind: "join", LTime }, now);
      return { outcome: isNew ? "rebroadcast" : "drop" };
    }
    if (LTime <= entry.statusLTime) return { outcome: "drop" };
    entry.statusLTime = LTime;
    if (entry.member.status !== "leaving") return { outcome: "rebroadcast" };
    return { outcome: "rebroadcast", change: cancelLeave(entry) };
  }

  /**
   * Applies a member's announcement that it is leaving.
   *
   * @param intention "leaving" if this node is leaving
   * @param ties whether an intent counts if its time equals that of the last one that counted
   */
  leaveIntent(
    { Node, LTime, Prune }: LeaveIntent,
    intention: "staying" | "leaving",
    now: Instant,
    ties: "drop" | "count" = "drop",
  ): LeaveDecision {
    const entry = this.#entries.get(Node);
    if (entry === undefined) {
      const isNew = this.#intents.record(Node, { kind: "leave", LTime }, now);
      return { outcome: isNew ? "rebroadcast" : "drop" };
    }
    const isFalse = Node === this.#self && intention === "staying";
    // A member that was forced to leave just when it returned sends a join intent with the same
    // time, which others may receive second.
    const tieCounts = ties === "count" || isFalse;
    const isOld = tieCounts ? LTime < entry.statusLTime : LTime <= entry.statusLTime;
    if (isOld) return { outcome: "drop" };
    if (isFalse) return { outcome: "refute" };
    entry.statusLTime = LTime;
    entry.leaveLTime = LTime;
    entry.leavingSince = undefined;
    const before = entry.member.status;
    if (before === "alive") entry.member = { ...entry.member, status: "leaving" };
    if (before === "failed") entry.member = { ...entry.member, status: "left" };
    return {
      outcome: "rebroadcast",
      ...(before === "failed" ? { change: { kind: "leave", member: entry.member } } : {}),
      ...(Prune ? { prune: entry.member.status === "leaving" ? "soon" : "now" } : {}),
    };
  }

  /**
   * Removes a member that left or failed. Never removes this node, or one that is still present:
   * memberlist would not report it again. Serf does remove a leaving member.
   */
  erase(name: string): MemberChange | undefined {
    const entry = this.#entries.get(name);
    const status = entry?.member.status;
    if (entry === undefined || (status !== "left" && status !== "failed") || name === this.#self) {
      return undefined;
    }
    this.#entries.delete(name);
    return { kind: "reap", member: entry.member };
  }

  /**
   * Removes members that left or failed longer ago than the limit for their status. Members that do
   * not complete a leave become alive.
   */
  reap(
    now: Instant,
    limits: { readonly failedMs: (member: SerfMember) => number; readonly leftMs: number },
  ): readonly MemberChange[] {
    this.#intents.removeOld(now);
    const changes: MemberChange[] = [];
    for (const entry of this.#entries.values()) {
      const isOther = entry.member.name !== this.#self;
      if (isOther && leavingForMs(entry, now) >= LEAVING_MAX_MS) changes.push(cancelLeave(entry));
      const { member, leaveTime } = entry;
      if (leaveTime === undefined) continue;
      const limitMs = member.status === "failed" ? limits.failedMs(member) : limits.leftMs;
      if (now - leaveTime <= limitMs) continue;
      const change = this.erase(member.name);
      if (change !== undefined) changes.push(change);
    }
    return changes;
  }

  /** Returns the time since the member left or failed; undefined if it is present. */
  downForMs(name: string, now: Instant): number | undefined {
    const leaveTime = this.#entries.get(name)?.leaveTime;
    return leaveTime === undefined ? undefined : now - leaveTime;
  }
}

/** Returns the time since the first call that found the member leaving; 0 if it is not leaving. */
function leavingForMs(entry: Entry, now: Instant): number {
  entry.leavingSince = entry.member.status === "leaving" ? (entry.leavingSince ?? now) : undefined;
  return now - (entry.leavingSince ?? now);
}

/**
 * Makes a leaving member alive. Serf reports no event, but a server that was leaving in its join
 * event would then never be used.
 */
function cancelLeave(entry: Entry): MemberChange {
  entry.member = { ...entry.member, status: "alive" };
  return { kind: "update", member: entry.member };
}

function textOf(member: SerfMember): string {
  return hostPort(addressOf(member));
}

const INTENT_TTL_MS = 5 * 60_000;
/** The largest number of unknown members whose intents are kept. The oldest is removed first. */
const NAMES_MAX = 4096;

export interface Intent {
  readonly kind: "join" | "leave";
  readonly LTime: number;
}

/**
 * Keeps the latest join or leave announcement (intent) of each unknown member. An intent can arrive
 * before memberlist reports the member.
 */
export class RecentIntents {
  readonly #byName = new Map<string, Intent & { readonly receivedAt: Instant }>();

  get size(): number {
    return this.#byName.size;
  }

  get(name: string): Intent | undefined {
    return this.#byName.get(name);
  }

  /**
   * Stores an intent, unless a newer one is known for that name.
   *
   * @returns whether the intent is newer than the recorded one
   */
  record(name: string, { kind, LTime }: Intent, now: Instant): boolean {
    const known = this.#byName.get(name);
    if (name.length > NAME_MAX_CHARS || (known !== undefined && LTime <= known.LTime)) return false;
    if (known === undefined && this.#byName.size >= NAMES_MAX) this.#dropFirst();
    this.#byName.set(name, { kind, LTime, receivedAt: now });
    return true;
  }

  removeOld(now: Instant): void {
    for (const [name, { receivedAt }] of this.#byName) {
      if (now - receivedAt > INTENT_TTL_MS) this.#byName.delete(name);
    }
  }

  #dropFirst(): void {
    for (const name of this.#byName.keys()) {
      this.#byName.delete(name);
      return;
    }
  }
}
