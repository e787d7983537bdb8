/**
 * Finds the cluster of a server that has lost its data, and has no join address that leads to it.
 * That cluster's leader keeps sending Raft requests to the server's address.
 *
 *     unknown leader ─► ask its agent for the servers ─► does the leader list this server?
 *
 * If it does, a new server joins it. A server that has bootstrapped meanwhile stops, and sets its
 * data aside at its next start. That needs proof that the data is not the good copy: this process
 * has bootstrapped it, no other server has it, and nobody has restored a backup into it. Otherwise
 * both clusters keep their data, and `rollcall status` reports them.
 */
import { messageOf, RollcallError } from "../../errors/index.ts";
import type { Instant } from "../../platform/index.ts";
import { DEFAULT_QUERY, type KnownServer, type RpcPool } from "../../rpc/index.ts";
import type { ServerSetup } from "../server-setup.ts";
import type { RaftConsensus } from "./raft-consensus.ts";

const LIMITS = { timeoutMs: 2000 };
/** The pause after a check, because any host can send Raft requests. */
const PAUSE_MS = 1000;

export class FormerCluster implements Disposable {
  readonly #setup: ServerSetup;
  readonly #consensus: RaftConsensus;
  readonly #rpc: RpcPool;
  readonly #stopped = new AbortController();
  #checking: Promise<void> | undefined;
  #checkedAt: Instant | undefined;
  #found: readonly KnownServer[] = [];

  constructor(setup: ServerSetup, consensus: RaftConsensus, rpc: RpcPool) {
    this.#setup = setup;
    this.#consensus = consensus;
    this.#rpc = rpc;
  }

  /** Checks the cluster of a host that has sent a Raft request, and that Raft does not know. */
  check(host: string): void {
    const { platform, logger } = this.#setup;
    if (this.#checking || platform.clock.now() < (this.#checkedAt ?? -Infinity) + PAUSE_MS) return;
    this.#checking = this.#check(host)
      .catch((error: unknown) =>
        logger.debug("cannot ask an unknown Raft leader", { host, error: messageOf(error) }),
      )
      .finally(() => {
        this.#checking = undefined;
        this.#checkedAt = platform.clock.now();
      });
  }

  /** Returns the leader that has this new server as a peer, if any, after a running check. */
  async findLeader(): Promise<readonly KnownServer[]> {
    await this.#checking;
    return this.#found;
  }

  [Symbol.dispose](): void {
    this.#stopped.abort();
  }

  async #check(host: string): Promise<void> {
    const { pool, onFailure } = this.#setup;
    // Gossip is encrypted also where Raft is not, so only an agent with the key can answer.
    const servers = await pool.askAgent(host, this.#stopped.signal);
    if (!this.#consensus.isNew && !this.#consensus.isAloneSinceBootstrap) return;
    const claims = await Promise.all(servers.map((one) => this.#listsSelf(one).catch(() => false)));
    const leader = servers.find((_, at) => claims[at]);
    if (leader === undefined || this.#stopped.signal.aborted) return;

    if (this.#consensus.isNew) {
      this.#found = [leader];
      pool.joinAgent(host);
    } else if (this.#consensus.isAloneSinceBootstrap) {
      await pool.setDataAsideAtStart(host);
      this[Symbol.dispose]();
      onFailure(
        `This server started a new cluster with an empty data directory, but it is a peer of the cluster that ${leader.name} leads. It stops now. At its next start, it sets its data aside and joins that cluster`,
      );
    }
  }

  /** Returns whether a server leads a cluster that has this server in its Raft configuration. */
  async #listsSelf({ name, address }: KnownServer): Promise<boolean> {
    const { config, currentConfig, self } = this.#setup;
    const [server, args] = [{ name, address }, { Datacenter: config.datacenter }];
    if ((await this.#rpc.call(server, "Status.Leader", args, LIMITS)) !== address) return false;
    try {
      // Pods reuse addresses, so the peer must also have this server's name or ID.
      const query = { ...DEFAULT_QUERY, ...args, Token: currentConfig().tokens.agent };
      const raft = await this.#rpc.call(server, "Operator.RaftGetConfiguration", query, LIMITS);
      return raft.Servers.some(
        ({ ID, Name, Address }) =>
          Address === self.address && (Name === config.nodeName || ID === self.id),
      );
    } catch (error) {
      if (!(error instanceof RollcallError) || error.code !== "request/forbidden") throw error;
      return (await this.#rpc.call(server, "Status.Peers", args, LIMITS)).includes(self.address);
    }
  }
}
