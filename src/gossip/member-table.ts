/**
 * All known members, in the order in which they are probed.
 *
 * Probes go round the list. It is shuffled after each round, and a new member is inserted at a
 * random position. So every member is probed once per round, and a failure is detected within two
 * rounds (SWIM §4.3).
 */
import type { Instant, Random } from "../platform/index.ts";
import { MEMBERS_MAX, type MemberMessage } from "./wire/index.ts";
import { isPresent, type Entry, type GossipMember } from "./member.ts";

/**
 * How long a leave is remembered, so that the member can refute it when it rejoins. Until then,
 * agents of Rollcall 3 would ignore the member: they keep a leave for up to this time.
 */
const DEPARTED_KEPT_MS = 24 * 3_600_000;

/** Members and encoded messages that the nodes of a large simulation share to save memory. */
export interface SharedMembers {
  /** Members that every node knows from the start. */
  readonly entries: ReadonlyMap<string, Readonly<Entry>>;
  /** Returns an equal member, if possible one that was returned before. */
  deduplicate(member: GossipMember): GossipMember;
  /** Returns the result of `encode`, if possible one that was returned before. */
  encode(
    memberName: string,
    message: MemberMessage,
    encode: (message: MemberMessage) => Uint8Array,
  ): Uint8Array;
}

export class MemberTable {
  readonly #self: string;
  readonly #random: Random;
  readonly #shared: SharedMembers | undefined;
  /**
   * The entries that differ from the shared ones, by name. The value undefined marks a shared
   * member that this node has removed.
   */
  readonly #byName = new Map<string, Entry | undefined>();
  readonly #order: string[] = [];
  /** The removed members that had left, by name, in the order of their removal. */
  readonly #departed = new Map<string, Readonly<Entry>>();
  #nextProbe = 0;
  #aliveCount = 0;

  constructor(self: string, random: Random, shared?: SharedMembers) {
    this.#self = self;
    this.#random = random;
    this.#shared = shared;
    for (const entry of shared?.entries.values() ?? []) this.#add(entry);
  }

  /** Number of members in any state. */
  get size(): number {
    return this.#order.length;
  }

  get aliveCount(): number {
    return this.#aliveCount;
  }

  get(name: string): Readonly<Entry> | undefined {
    const own = this.#byName.get(name);
    if (own !== undefined || this.#shared === undefined || this.#byName.has(name)) return own;
    return this.#shared.entries.get(name);
  }

  /** Returns a member that has left and was then removed, unless it is back. */
  departed(name: string): GossipMember | undefined {
    return this.#departed.get(name)?.member;
  }

  /** Returns all members, in no particular order. */
  members(): GossipMember[] {
    return this.#order.map((name) => this.#at(name).member);
  }

  /**
   * Adds a member, or replaces its state.
   *
   * @returns false if the table is full
   */
  put(received: GossipMember, now: Instant): boolean {
    const member = this.#shared?.deduplicate(received) ?? received;
    const entry = this.#ownEntry(member.name);
    if (entry !== undefined) {
      this.#aliveCount += aliveCountOf(member) - aliveCountOf(entry.member);
      if (entry.member.state !== member.state) entry.changedAt = now;
      entry.member = member;
      return true;
    }
    if (this.#order.length >= MEMBERS_MAX) return false;
    const added = { member, changedAt: now };
    this.#departed.delete(member.name);
    this.#byName.set(member.name, added);
    this.#add(added);
    return true;
  }

  /** Returns the next member to probe, if any. Ends a round by removing members that expired. */
  nextToProbe(now: Instant, gossipToTheDeadMs: number): GossipMember | undefined {
    for (let roundsEnded = 0; ;) {
      if (this.#nextProbe >= this.#order.length) {
        // No member could be probed in a full round.
        if (roundsEnded > 0) return undefined;
        this.#endRound(now, gossipToTheDeadMs);
        roundsEnded += 1;
      }
      const name = this.#order[this.#nextProbe];
      this.#nextProbe += 1;
      if (name === undefined || name === this.#self) continue;
      const { member } = this.#at(name);
      if (isPresent(member)) return member;
    }
  }

  /** Returns up to `count` different random members, and at least one if any is suitable. */
  pickRandom(count: number, isSuitable: (entry: Readonly<Entry>) => boolean): GossipMember[] {
    const picked = new Set<Readonly<Entry>>();
    const { length } = this.#order;
    for (let tries = 3 * length; tries > 0 && picked.size < count; tries -= 1) {
      const entry = this.#at(this.#order[this.#randomBelow(length)] as string);
      if (isSuitable(entry)) picked.add(entry);
    }
    if (picked.size === 0 && count > 0) {
      const start = this.#randomBelow(length);
      for (let i = 0; i < length && picked.size === 0; i += 1) {
        const entry = this.#at(this.#order[(start + i) % length] as string);
        if (isSuitable(entry)) picked.add(entry);
      }
    }
    return Array.from(picked, ({ member }) => member);
  }

  /** Returns the entry for a name from `#order`, which always has one. */
  #at(name: string): Readonly<Entry> {
    return this.get(name) as Readonly<Entry>;
  }

  /** Returns the entry to modify. A shared entry is copied first. */
  #ownEntry(name: string): Entry | undefined {
    const own = this.#byName.get(name);
    if (own !== undefined) return own;
    const entry = this.get(name);
    if (entry === undefined) return undefined;
    const copy = { ...entry };
    this.#byName.set(entry.member.name, copy);
    return copy;
  }

  #add(entry: Readonly<Entry>): void {
    this.#order.push(entry.member.name);
    this.#swap(this.#order.length - 1, this.#randomBelow(this.#order.length));
    this.#aliveCount += aliveCountOf(entry.member);
  }

  #endRound(now: Instant, gossipToTheDeadMs: number): void {
    let keptCount = 0;
    for (const name of this.#order) {
      const { member, changedAt } = this.#at(name);
      const isExpired =
        !isPresent(member) && now - changedAt > gossipToTheDeadMs && name !== this.#self;
      if (isExpired) this.#remove(name);
      else {
        this.#order[keptCount] = name;
        keptCount += 1;
      }
    }
    this.#order.length = keptCount;
    for (const [name, { changedAt }] of this.#departed) {
      if (now - changedAt <= DEPARTED_KEPT_MS && this.#departed.size <= MEMBERS_MAX) break;
      this.#departed.delete(name);
    }
    for (let i = keptCount - 1; i > 0; i -= 1) this.#swap(i, this.#randomBelow(i + 1));
    this.#nextProbe = 0;
  }

  #remove(name: string): void {
    const entry = this.#at(name);
    if (entry.member.state === "left") this.#departed.set(name, entry);
    if (this.#shared?.entries.has(name)) this.#byName.set(name, undefined);
    else this.#byName.delete(name);
  }

  #swap(i: number, j: number): void {
    const name = this.#order[i] as string;
    this.#order[i] = this.#order[j] as string;
    this.#order[j] = name;
  }

  #randomBelow(below: number): number {
    return Math.floor(this.#random.float() * below);
  }
}

function aliveCountOf(member: GossipMember): number {
  return isPresent(member) ? 1 : 0;
}
