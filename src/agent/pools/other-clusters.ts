/** The servers of other clusters that this agent has met lately, for `rollcall status`. */
import { ipText } from "../../encoding/go/index.ts";
import type { Candidate } from "../../gossip/serf/index.ts";
import type { Clock } from "../../platform/index.ts";

/** The time for which a server is reported after the last contact, such as a mistaken join. */
export const REPORTED_MS = 600_000;
const COUNT_MAX = 16;

export class OtherClusters {
  readonly #clock: Clock;
  /** The servers by gossip address, with the latest contact last. */
  readonly #servers = new Map<string, { readonly server: Candidate; readonly seenAt: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get servers(): readonly Candidate[] {
    const since = this.#clock.now() - REPORTED_MS;
    return [...this.#servers.values()].flatMap(({ server, seenAt }) =>
      seenAt > since ? [server] : [],
    );
  }

  add(servers: readonly Candidate[]): void {
    for (const server of servers.slice(0, COUNT_MAX)) {
      const key = `${ipText(server.addr)} ${server.port}`;
      this.#servers.delete(key);
      this.#servers.set(key, { server, seenAt: this.#clock.now() });
    }
    for (const key of [...this.#servers.keys()].slice(0, -COUNT_MAX)) this.#servers.delete(key);
  }
}
