/**
 * The traffic of one listener, counted in plain numbers: a measurement for each chunk would cost
 * more than its transport.
 */
export interface Traffic {
  /** Accepted connections since the start, without denied ones. */
  connectionCount: number;
  openCount: number;
  deniedCount: number;
  /** The number of bytes that were received from the clients of the listener. */
  receivedBytes: number;
  sentBytes: number;
}

/** The traffic since the start, by the name of an upstream; "" is the public listener. */
export class TrafficTable {
  readonly #byName = new Map<string, Traffic>();

  of(name: string): Traffic {
    const known = this.#byName.get(name);
    if (known !== undefined) return known;
    const traffic = {
      connectionCount: 0,
      openCount: 0,
      deniedCount: 0,
      receivedBytes: 0,
      sentBytes: 0,
    };
    this.#byName.set(name, traffic);
    return traffic;
  }

  entries(): Iterable<readonly [name: string, traffic: Traffic]> {
    return this.#byName;
  }
}
