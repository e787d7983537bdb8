/**
 * The names of all datacenters, to tell `dc2.consul` from a name that does not exist.
 *
 * Hosts with `consul` in their DNS search list send many queries for names such as
 * `printer.consul`. So the datacenters are read in the background, and a query waits for the
 * servers only if they have never been read.
 */
import type { Clock, Instant } from "../platform/index.ts";
import type { Delegate } from "../rpc/index.ts";

const REFRESH_INTERVAL_MS = 10_000;

export interface KnownDatacentersOptions {
  readonly delegate: Delegate;
  readonly clock: Clock;
  /** Receives the errors of reads. The previous list stays valid. */
  readonly report: (error: unknown) => void;
}

export class KnownDatacenters {
  readonly #options: KnownDatacentersOptions;
  #names: readonly string[] | undefined;
  #isReading = false;
  #read: Promise<void> = Promise.resolve();
  #readAt = -Infinity as Instant;

  constructor(options: KnownDatacentersOptions) {
    this.#options = options;
  }

  async has(datacenter: string): Promise<boolean> {
    const now = this.#options.clock.now();
    if (!this.#isReading && now >= this.#readAt + REFRESH_INTERVAL_MS) this.#read = this.#refresh();
    if (this.#names === undefined) await this.#read;
    return this.#names?.includes(datacenter) ?? false;
  }

  async #refresh(): Promise<void> {
    const { delegate, clock, report } = this.#options;
    this.#isReading = true;
    try {
      this.#names = await delegate.call("Catalog.ListDatacenters", {});
    } catch (error) {
      report(error);
    }
    this.#isReading = false;
    this.#readAt = clock.now();
  }
}
