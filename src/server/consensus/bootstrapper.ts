/**
 * Starts a new cluster on a server without a log, unless a cluster exists already. With
 * `bootstrap_expect`, all expected servers write the same first log entry. With `bootstrap`, one
 * server writes it alone.
 *
 * An empty data directory does not prove that the cluster is new, because a container without a
 * volume has one at each start. So the server first asks its join addresses for their servers, and
 * those servers for their Raft peers. Addresses that do not answer do not prevent the bootstrap.
 */
import { messageOf } from "../../errors/index.ts";
import { backoffMs, type Clock, type Logger } from "../../platform/index.ts";
import type { Peer } from "../../raft/index.ts";
import type { KnownServer } from "../../rpc/index.ts";
import type { RaftConsensus } from "./raft-consensus.ts";

interface BootstrapOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly self: Peer & { readonly name: string };
  /** The number of voters of a new cluster: 1 with `bootstrap`. */
  readonly expect: number;
  readonly consensus: RaftConsensus;
  /** Returns the servers of the LAN pool, including this one. */
  readonly servers: () => readonly KnownServer[];
  /** Returns the live servers that the agents at the join addresses know. */
  readonly askJoinAddresses: (signal: AbortSignal) => Promise<readonly KnownServer[]>;
  /** Returns the addresses of a server's Raft peers. */
  readonly peersOf: (server: KnownServer) => Promise<readonly string[]>;
  /** Called if a cluster exists, so that this server does not bootstrap. */
  readonly onExistingCluster: () => void;
}

/** What follows a check: nothing, a check after a pause, or a check when the pool changes. */
type Outcome = "done" | "retry" | "wait";

export class Bootstrapper implements Disposable {
  readonly #options: BootstrapOptions;
  readonly #done = new AbortController();
  #isChecking = false;
  #isCheckNeeded = false;
  #retryTimer: Disposable | undefined;
  /** The number of pauses that have ended. */
  #retryCount = 0;

  constructor(options: BootstrapOptions) {
    this.#options = options;
  }

  /**
   * Bootstraps the cluster if that is possible now, and never rejects. Call it after each change of
   * a server in the LAN pool. A call during a check causes one more check after it.
   */
  async check(): Promise<void> {
    this.#isCheckNeeded = true;
    if (this.#isChecking) return;

    this.#isChecking = true;
    while (this.#isCheckNeeded && !this.#isDone) {
      this.#isCheckNeeded = false;
      const outcome = await this.#tryBootstrap().catch((error: unknown): Outcome => {
        this.#options.logger.error("failed to bootstrap", { error: messageOf(error) });
        return "retry";
      });
      if (outcome === "done") this[Symbol.dispose]();
      if (outcome === "retry") this.#retryLater();
    }
    this.#isChecking = false;
  }

  [Symbol.dispose](): void {
    this.#done.abort();
    this.#retryTimer?.[Symbol.dispose]();
  }

  get #isDone(): boolean {
    return this.#done.signal.aborted;
  }

  #retryLater(): void {
    if (this.#isDone) return;
    this.#retryTimer ??= this.#options.clock.after(backoffMs(this.#retryCount + 1), () => {
      this.#retryTimer = undefined;
      this.#retryCount += 1;
      void this.check();
    });
  }

  async #tryBootstrap(): Promise<Outcome> {
    const { consensus, expect, logger, onExistingCluster } = this.#options;
    if (!consensus.isNew) return "done";
    if (this.#initialVoters() === undefined) return "wait";

    const others = await this.#findOtherServers();
    const peerLists = await Promise.all(others.map((server) => this.#peersOf(server)));
    if (this.#isDone) return "done";
    const member = others.find((_, at) => peerLists[at]?.length);
    if (member !== undefined) {
      logger.info(
        "Existing Raft peers reported, disabling bootstrap mode. To start a new cluster instead, stop all servers of the old one, and restart this server",
        {
          server: member.name,
        },
      );
      onExistingCluster();
      return "done";
    }
    if (peerLists.includes(undefined) || (expect === 1 && !this.#isFirst(others))) return "retry";

    // A server that has joined meanwhile was not asked. Its event causes the next check.
    const wasAsked = ({ id }: KnownServer): boolean => others.some((other) => other.id === id);
    const voters = this.#initialVoters();
    if (voters === undefined || !this.#otherLiveServers().every(wasAsked)) return "wait";
    if (expect > 1) {
      const peers = voters.map(({ address }) => address).join(",");
      logger.info("Found expected number of peers, attempting bootstrap", { peers });
    }
    await consensus.bootstrap(voters);
    return "done";
  }

  /** Returns the voters of the first entry; undefined if some are missing, or settings conflict. */
  #initialVoters(): readonly Peer[] | undefined {
    const { servers, expect, logger, self } = this.#options;
    if (expect === 1) return [self];

    const alive = servers().filter(({ status }) => status === "alive");
    for (const { name: member, tags } of alive) {
      if (tags.Expect !== 0 && tags.Expect !== expect) {
        const text =
          "Member has a conflicting expect value. All nodes should expect the same number.";
        logger.error(text, { member });
        return undefined;
      }
      if (tags.Bootstrap) {
        logger.error("Member has bootstrap mode. Expect disabled.", { member });
        return undefined;
      }
    }

    // Read replicas are left out, and the leader adds them later. All voters must write the same
    // first log entry, even if they know different read replicas.
    const voters = alive.filter(({ tags }) => !tags.NonVoter);
    return voters.length < expect ? undefined : voters;
  }

  async #findOtherServers(): Promise<readonly KnownServer[]> {
    const reported = await this.#options.askJoinAddresses(this.#done.signal);
    const all = [...this.#otherLiveServers(reported), ...this.#otherLiveServers()];
    return [...new Map(all.map((server) => [server.name, server])).values()];
  }

  /** Omits this server, and its earlier entries that other agents may still have. */
  #otherLiveServers(servers = this.#options.servers()): readonly KnownServer[] {
    const { self } = this.#options;
    return servers.filter(
      ({ name, address, status }) =>
        status === "alive" && name !== self.name && address !== self.address,
    );
  }

  /**
   * Returns whether this server bootstraps, if other new servers have `bootstrap` too. The server
   * with the lowest name does, but only after a pause, because another server may have decided to
   * bootstrap before it knew this one.
   */
  #isFirst(others: readonly KnownServer[]): boolean {
    return others
      .filter(({ tags }) => tags.Bootstrap)
      .every(({ name }) => this.#retryCount > 0 && this.#options.self.name < name);
  }

  /** Returns the server's Raft peers; undefined if it does not respond. */
  async #peersOf(server: KnownServer): Promise<readonly string[] | undefined> {
    const { logger, peersOf } = this.#options;
    try {
      return await peersOf(server);
    } catch (error) {
      logger.error("Failed to confirm peer status for server. Retrying.", {
        server: server.name,
        error: messageOf(error),
      });
      return undefined;
    }
  }
}
