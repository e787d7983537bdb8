/**
 * What an instance remembers from its reads of the catalog while it waits for a turn: when to read
 * again, how long it has been alone, and how long the same obstacle has been in its way.
 */
import { ALONE_MS, type CatalogView, type Obstacle } from "./rules.ts";

/** The longest interval between reads, per instance. A whole service thus sends two a second. */
const READ_SPREAD_MS = 1000;

export class TurnQueue {
  /** When the next read is due. */
  readAt = 0;
  /** The obstacle that has lasted long enough to be reported. */
  problem: Obstacle | undefined;
  readonly #random: () => number;
  #instanceCount = 1;
  /** It is -Infinity until the instance has seen a peer, and Infinity while it sees one. */
  #aloneSince = -Infinity;
  /** The instances in reads that couldn't tell which one is this instance. */
  readonly #unidentified = new Set<string>();
  #obstacle: Obstacle | undefined;
  #obstacleSince = 0;

  constructor(random: () => number) {
    this.#random = random;
  }

  get seesPeers(): boolean {
    return this.#aloneSince === Infinity;
  }

  isAlone(now: number): boolean {
    return now - this.#aloneSince >= ALONE_MS;
  }

  /** An instance that doesn't know its node yet finds its own record among the peers. */
  notePeers({ own, peers: all }: CatalogView, now: number): void {
    this.#instanceCount = all.length + 1;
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
    const [last, reported] = [this.#obstacle, this.problem];
    this.#obstacle = obstacle;
    this.problem = undefined;
    if (obstacle === undefined) return;

    // This ignores the claim's nonce, because an instance that keeps dying keeps renewing it.
    const { peer, reason, patienceMs } = obstacle;
    if (peer?.name !== last?.peer?.name || reason !== last?.reason) this.#obstacleSince = now;

    // A broken peer is by turns failing and trying, which must not interrupt the report.
    const isKnownCulprit = reported?.kind === "blocked" && reported.peer?.name === peer?.name;
    const limitMs = isKnownCulprit && patienceMs < Infinity ? 0 : patienceMs;
    if (now - this.#obstacleSince >= limitMs) this.problem = obstacle;
  }
}
