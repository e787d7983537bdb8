/**
 * `bootstrap_expect` (Consul: agent/consul/server_serf.go, `maybeBootstrap`): once the expected number of servers is
 * known and none of them belongs to a cluster, all of them write the same first log entry.
 */
import { messageOf } from "../errors/index.ts";
import { backoffMs, pause, type Clock, type Logger } from "../platform/index.ts";
import type { KnownServer, RemoteServer } from "../rpc/index.ts";
import type { RaftConsensus } from "./raft-consensus.ts";

const ATTEMPTS = 6;

interface BootstrapOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly expect: number;
  readonly consensus: RaftConsensus;
  /** All servers of this datacenter, including this one. */
  readonly servers: () => readonly KnownServer[];
  /** Returns a server's Raft peers. */
  readonly peersOf: (server: RemoteServer) => Promise<readonly string[]>;
}

export class BootstrapExpect implements Disposable {
  readonly #options: BootstrapOptions;
  readonly #done = new AbortController();
  #checking: Promise<void> | undefined;
  #isCheckNeeded = false;

  constructor(options: BootstrapOptions) {
    this.#options = options;
  }

  /**
   * Checks whether the cluster can be bootstrapped. Call it after each change of the LAN pool. A call during a check
   * causes one more check after it.
   */
  check(): void {
    if (this.#isDone) return;
    if (this.#checking !== undefined) {
      this.#isCheckNeeded = true;
      return;
    }
    this.#checking = this.#check()
      .catch((error: unknown) => {
        this.#options.logger.error("failed to bootstrap", { error: messageOf(error) });
      })
      .finally(() => {
        this.#checking = undefined;
        if (!this.#isCheckNeeded) return;
        this.#isCheckNeeded = false;
        this.check();
      });
  }

  [Symbol.dispose](): void {
    this.#done.abort();
  }

  get #isDone(): boolean {
    return this.#done.signal.aborted;
  }

  async #check(): Promise<void> {
    const { consensus, expect, logger } = this.#options;
    if (!consensus.isNew) {
      this.#done.abort();
      return;
    }
    const servers = this.#candidates();
    if (servers === undefined) return;
    // The leader adds read replicas later: voters that know different ones must write the same entry.
    const voters = servers.filter(({ tags }) => !tags.NonVoter);
    if (voters.length < expect) return;
    for (const server of servers) {
      const peers = await this.#peersOf(server);
      if (this.#isDone) return;
      if (peers === undefined) return;
      if (peers.length > 0) {
        logger.info("Existing Raft peers reported, disabling bootstrap mode", {
          server: server.name,
        });
        this.#done.abort();
        return;
      }
    }
    logger.info("Found expected number of peers, attempting bootstrap", {
      peers: voters.map(({ address }) => address).join(","),
    });
    this.#done.abort();
    await consensus.bootstrap(voters.map(({ id, address }) => ({ id, address })));
  }

  /** Returns the servers that are alive; undefined if one has a conflicting configuration. */
  #candidates(): readonly KnownServer[] | undefined {
    const { servers, expect, logger } = this.#options;
    const alive = servers().filter(({ status }) => status === "alive");
    for (const { name, tags } of alive) {
      if (tags.Expect !== 0 && tags.Expect !== expect) {
        logger.error(
          "Member has a conflicting expect value. All nodes should expect the same number.",
          {
            member: name,
          },
        );
        return undefined;
      }
      if (tags.Bootstrap) {
        logger.error("Member has bootstrap mode. Expect disabled.", { member: name });
        return undefined;
      }
    }
    return alive;
  }

  /** Returns the server's Raft peers; undefined if it does not respond. */
  async #peersOf(server: KnownServer): Promise<readonly string[] | undefined> {
    const { clock, logger, peersOf } = this.#options;
    for (let attempt = 0; attempt < ATTEMPTS; attempt += 1) {
      if (this.#isDone) return undefined;
      try {
        return await peersOf({ name: server.name, address: server.address });
      } catch (error) {
        const nextMs = backoffMs(attempt + 1);
        logger.error("Failed to confirm peer status for server. Retrying.", {
          server: server.name,
          retry_in_ms: nextMs,
          error: messageOf(error),
        });
        await pause(clock, nextMs, this.#done.signal);
      }
    }
    return undefined;
  }
}
