/**
 * What an instance remembers from its reads of the catalog while it waits for a turn: when to read
 * again, how long it has been alone, and how long the same obstacle has been in its way.
 */
import type { Timings } from "../run-options.ts";
import type { Problem } from "./messages.ts";
import { ALONE_MS, type CatalogView, type Obstacle } from "./rules.ts";

/** The longest interval between reads, per instance. A whole service thus sends two a second. */
const READ_SPREAD_MS = 1000;
/** How long an instance waits for its claim to appear in the catalog. */
export const CLAIM_MS = 10_000;

/** Returns the longest time that a turn can take while the agent responds. */
export const turnMsOf = ({ drainMs, stopTimeoutMs, timeoutMs, settleMs }: Timings): number =>
  CLAIM_MS + drainMs + stopTimeoutMs + timeoutMs + settleMs;

export class TurnQueue {
  /** When the next read is due. */
  readAt = 0;
  /** The obstacle that has lasted long enough to be reported. */
  problem: Problem | undefined;
  readonly #timings: Timings;
  readonly #random: () => number;
  #instanceCount = 1;
  /** It is -Infinity until the instance has seen a peer, and Infinity while it sees one. */
  #aloneSince = -Infinity;
  /** The instances in reads that couldn't tell which one is this instance. */
  readonly #unidentified = new Set<string>();
  #obstacle: Readonly<{ identity: string; since: number }> | undefined;

  constructor(timings: Timings, random: () => number) {
    this.#timings = timings;
    this.#random = random;
  }

  get seesPeers(): boolean {
    return this.#aloneSince === Infinity;
  }

  isAlone(now: number): boolean {
    return now - this.#aloneSince >= ALONE_MS;
  }

  /** @param view undefined if the read has failed */
  noteRead(view: CatalogView | undefined, now: number): void {
    if (view !== undefined) {
      this.#instanceCount = view.peers.length + 1;
      this.#notePeers(view, now);
    }
    this.spreadNextRead(now);
  }

  /** An instance that doesn't know its node yet finds its own record among the peers. */
  #notePeers({ own, peers: all }: CatalogView, now: number): void {
    const peers = all.filter(({ isNewcomer }) => !isNewcomer);
    if (own === undefined) {
      for (const { name } of peers) this.#unidentified.add(name);
      return;
    }

    this.#unidentified.delete(own.name);
    if (this.#unidentified.size > 0) this.#aloneSince = Infinity;
    this.#unidentified.clear();
    this.#aloneSince = peers.length > 0 ? Infinity : Math.min(this.#aloneSince, now);
  }

  /** Delays the next read at random, so that instances rarely claim a turn together. */
  spreadNextRead(now: number): void {
    this.readAt = now + this.#random() * READ_SPREAD_MS * this.#instanceCount;
  }

  /** @param obstacle undefined if the instance has none, or no longer waits */
  noteObstacle(obstacle: Obstacle | undefined, now: number): void {
    const reported = this.problem;
    this.problem = undefined;
    if (obstacle === undefined) {
      this.#obstacle = undefined;
      return;
    }

    const { kind, peer, reason, patience } = obstacle;
    // This leaves out the claim's nonce, because an instance that keeps dying keeps renewing it.
    const identity = JSON.stringify([peer?.name, reason]);
    if (identity !== this.#obstacle?.identity) this.#obstacle = { identity, since: now };

    const timings = this.#timings;
    const limits = {
      none: 0,
      start: timings.timeoutMs,
      turn: turnMsOf(timings),
      forever: Infinity,
    };
    // A broken peer is by turns failing and trying, which must not interrupt the report.
    const isKnownCulprit = reported?.kind === "blocked" && reported.culprit === peer?.name;
    const limitMs = isKnownCulprit && patience !== "forever" ? 0 : limits[patience];
    if (now - this.#obstacle.since >= limitMs) {
      this.problem = { kind, culprit: peer?.name, reason };
    }
  }
}
