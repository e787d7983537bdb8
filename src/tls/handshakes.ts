/**
 * Shares memory and processor time between the clients whose TLS handshakes are in progress, on all ports together. Many slow or
 * new connections of one client therefore do not delay others.
 */
import type { Job, Scheduler } from "../platform/index.ts";

/** Each uses up to 50 KB. Beyond the limit, the client with the most handshakes loses its oldest. */
const HANDSHAKES_MAX = 2048;

export interface Handshake extends Disposable {
  /** Resolves when the handshake may use processor time, or was disposed. */
  turn(): Promise<void>;
}

interface Entry {
  /** The address of the client. */
  readonly host: string;
  readonly abort: () => void;
  /** Ends the wait for its turn. */
  start?: Job;
}

export class Handshakes {
  readonly #scheduler: Scheduler;
  /** By the address of the client. The oldest handshake of each is the first. */
  readonly #clients = new Map<string, Set<Entry>>();
  #count = 0;

  constructor(scheduler: Scheduler) {
    this.#scheduler = scheduler;
  }

  /**
   * Dispose the handshake when it is complete or has failed.
   * @param abort called if other handshakes need the memory
   */
  add(host: string, abort: () => void): Handshake {
    const entry: Entry = { host, abort };
    const ofClient = this.#clients.get(host) ?? new Set();
    this.#clients.set(host, ofClient.add(entry));
    this.#count += 1;
    if (this.#count > HANDSHAKES_MAX) this.#abortOne();
    return {
      turn: () => this.#turn(entry),
      [Symbol.dispose]: () => this.#remove(entry),
    };
  }

  #remove(entry: Entry): void {
    const ofClient = this.#clients.get(entry.host);
    if (ofClient?.delete(entry) !== true) return;
    this.#count -= 1;
    if (ofClient.size === 0) this.#clients.delete(entry.host);
    if (entry.start === undefined) return;
    this.#scheduler.delete(entry.start);
    entry.start.run();
  }

  #abortOne(): void {
    let largest: ReadonlySet<Entry> = new Set();
    for (const entries of this.#clients.values()) {
      if (entries.size > largest.size) largest = entries;
    }
    const [oldest] = largest;
    if (oldest === undefined) return;
    this.#remove(oldest);
    oldest.abort();
  }

  /** A handshake takes 0.5 to 10 ms, depending on the client's key exchange. */
  #turn(entry: Entry): Promise<void> {
    return new Promise((run) => {
      entry.start = { kind: "handshakes", client: entry.host, run };
      this.#scheduler.add(entry.start);
    });
  }
}
