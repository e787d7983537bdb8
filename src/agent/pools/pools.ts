/** The gossip pools of this agent, and the operations of the API that span both. */
import { messageOf, refused } from "../../errors/index.ts";
import type {
  Candidate,
  KeyOutcome,
  MemberEventKind,
  OldEvents,
  Serf,
  SerfMember,
} from "../../gossip/serf/index.ts";
import type { WireCoordinate } from "../../gossip/serf/wire/index.ts";
import type { KeyringRequest, Member } from "../../http/index.ts";
import { decodeBase64, ipText } from "../../encoding/go/index.ts";
import { DisposableScope, every, hostPort, waitAtMost } from "../../platform/index.ts";
import {
  knownServer,
  type KeyringResponse,
  type KnownServer,
  type PoolMember,
} from "../../rpc/index.ts";
import { ClusterIdentity, selectForeignLists } from "./cluster-identity.ts";
import { discoverAddresses } from "./discover-addresses.ts";
import {
  poolsOf,
  startPool,
  type LanIdentity,
  type PoolOptions,
  type PoolName,
} from "./gossip-pool.ts";
import { discardUnconfirmedKey } from "./keyring-file.ts";
import { toApiMember, toPoolMember } from "./members.ts";
import { NameConflict } from "./name-conflict.ts";
import { OldServerFilter } from "./old-server-filter.ts";
import { REPORTED_MS } from "./other-clusters.ts";

/**
 * The limits of the survey before a bootstrap; a survey asks other agents for their members without
 * joining them. It asks all addresses, and waits long enough for a lost packet.
 */
const BOOTSTRAP_SURVEY = { timeoutMs: 3000, addressCount: { min: 1, max: Infinity } };
/**
 * The limits of the survey before a first join. It asks few addresses, because each answer can have
 * thousands of members.
 */
const JOIN_SURVEY = { timeoutMs: 1000, addressCount: { min: 2, max: 5 } };
/** The limits of a second survey, if no other agent has answered the first one in time. */
const SLOW_JOIN_SURVEY = { ...JOIN_SURVEY, timeoutMs: 3000 };

export class Pools implements AsyncDisposable {
  readonly lan: Serf;
  /** The WAN pool. Undefined on client agents, and if its port is disabled. */
  readonly wan: Serf | undefined;
  readonly identity: LanIdentity;
  readonly #options: PoolOptions;
  readonly #datacenter: string;
  readonly #scope: DisposableScope;
  #reporting: Disposable | undefined;

  /**
   * Starts the LAN pool, and on a server also the WAN pool.
   *
   * @throws {RollcallError} `net/bind`, `config/invalid`; no pool is left running then
   */
  static async start(options: PoolOptions): Promise<Pools> {
    const { platform, logger, config } = options;
    const scope = new DisposableScope();
    try {
      const confirmKey = await discardUnconfirmedKey(platform.disk, logger, config);
      const nameConflict = new NameConflict(platform.clock, logger, config.nodeName);
      const cluster = new ClusterIdentity(options);
      const identity = { nameConflict, cluster, oldServers: new OldServerFilter() };
      const rejoin = await cluster.load();
      const wan = poolsOf(config).includes("wan")
        ? scope.use(await startPool(options, "wan", confirmKey, cluster.tags))
        : undefined;
      const lan = scope.use(await startPool(options, "lan", confirmKey, cluster.tags, identity));
      nameConflict.start(lan);
      const pools = new Pools(lan, wan, identity, options, scope);
      if (config.server) cluster.onLaterCluster = (members) => pools.#reportToSuccessor(members);
      if (rejoin !== undefined) {
        await waitAtMost(platform.clock, BOOTSTRAP_SURVEY.timeoutMs, pools.joinAgent(rejoin));
      }
      return pools;
    } catch (error) {
      await scope[Symbol.asyncDispose]();
      throw error;
    }
  }

  private constructor(
    lan: Serf,
    wan: Serf | undefined,
    identity: LanIdentity,
    options: PoolOptions,
    scope: DisposableScope,
  ) {
    this.lan = lan;
    this.wan = wan;
    this.identity = identity;
    this.#options = options;
    this.#datacenter = options.config.datacenter;
    this.#scope = scope;
  }

  members(pool: PoolName): readonly Member[] {
    const serf = pool === "lan" ? this.lan : this.wan;
    return serf?.members().map(toApiMember) ?? [];
  }

  /** Converts a member of the LAN pool, and marks a live server of another cluster as `foreign`. */
  toLanMember(member: SerfMember, event?: MemberEventKind): PoolMember {
    const converted = toPoolMember(member, event);
    const isOther = member.name !== this.#options.config.nodeName && converted.status === "alive";
    const isForeign = isOther && this.identity.cluster.isForeign(member.tags);
    return isForeign ? { ...converted, status: "foreign" } : converted;
  }

  /**
   * Asks the agents at the configured join addresses which servers they know, without joining them.
   * The result also has the servers that this agent has rejoined from its snapshot.
   */
  async askJoinAddresses(signal: AbortSignal): Promise<readonly KnownServer[]> {
    const { startJoin, retryJoin } = this.#options.config.gossip.lan;
    const addresses = await discoverAddresses([...startJoin, ...retryJoin], this.#options, signal);
    const [reported] = await Promise.all([
      this.#survey(addresses, signal),
      this.lan.waitForRejoin(),
    ]);
    const members = this.lan.members().filter(({ status }) => status === "alive");
    return this.#toServers([...reported, ...members]);
  }

  /** Asks the agent on a host which servers it knows, at this agent's own gossip port. */
  async askAgent(host: string, signal: AbortSignal): Promise<readonly KnownServer[]> {
    const reported = await this.#survey([hostPort({ host, port: this.lan.local.port })], signal);
    const servers = reported.filter(({ tags }) => tags["role"] === "consul");
    this.identity.cluster.others.add(servers);
    return this.#toServers(servers);
  }

  /** Joins the agent on a host, at this agent's own gossip port. Logs a failure. */
  async joinAgent(host: string): Promise<void> {
    const address = hostPort({ host, port: this.lan.local.port });
    await this.lan.join([address], { oldEvents: "ignore" }).catch((error: unknown) => {
      this.#options.logger.warn("Failed to join this server's cluster", {
        error: messageOf(error),
      });
    });
  }

  /** Returns the servers of other clusters that this agent has met lately outside its pool. */
  otherClusters(): readonly KnownServer[] {
    const outside = this.identity.cluster.others.servers.filter(({ name, addr }) => {
      const member = this.lan.member(name);
      return member?.status !== "alive" || ipText(member.addr) !== ipText(addr);
    });
    return this.#toServers(outside);
  }

  /**
   * If a restored cluster has taken over this server's former members, keeps contacting it. Each
   * side refuses the other, and so its `rollcall status` reports the other for as long as it runs.
   */
  #reportToSuccessor(members: readonly Candidate[]): void {
    if (this.#reporting !== undefined) return;
    const { platform, config } = this.#options;
    const former = new Set(this.lan.formerMembers);
    if (!members.some(({ name }) => name !== config.nodeName && former.has(name))) return;

    const addresses = members
      .filter(({ tags }) => this.identity.cluster.isForeign(tags))
      .map(({ addr, port }) => hostPort({ host: ipText(addr), port }));
    const contact = async (): Promise<void> => {
      const limits = { ...BOOTSTRAP_SURVEY, signal: this.lan.stopped };
      // A join would succeed at an address whose server has been wiped.
      const foreign = (await this.lan.survey(addresses, limits))
        .filter((list) =>
          list.members.some(
            ({ tags, state }) => state === "alive" && this.identity.cluster.isForeign(tags),
          ),
        )
        .map(({ address }) => address);
      await this.lan.join(foreign);
    };
    const report = (): void => void contact().catch(() => {});
    this.#reporting = this.#scope.use(every(platform.clock, REPORTED_MS / 2, report));
    report();
  }

  async #survey(addresses: readonly string[], signal: AbortSignal): Promise<readonly Candidate[]> {
    const lists = await this.lan.survey(addresses, { ...BOOTSTRAP_SURVEY, signal });
    return lists
      .flatMap(({ members }) => members)
      .filter(({ state }) => state === "alive" || state === "suspect");
  }

  /** Returns the servers of this datacenter among some live members. */
  #toServers(
    members: readonly Pick<Candidate, "name" | "addr" | "tags">[],
  ): readonly KnownServer[] {
    return members
      .flatMap(
        ({ name, addr, tags }) =>
          knownServer({ name, address: ipText(addr), tags, status: "alive" }) ?? [],
      )
      .filter(({ datacenter }) => datacenter === this.#datacenter);
  }

  /**
   * Removes the tag `bootstrap` from this server's gossip tags. See `ServerPool.withdrawBootstrap`.
   */
  withdrawBootstrap(): void {
    const { bootstrap, ...others } = this.lan.local.tags;
    if (bootstrap === undefined) return;
    this.lan.setTags(others).catch((error: unknown) => {
      const fields = { tag: "bootstrap", error: messageOf(error) };
      this.#options.logger.warn("Failed to withdraw a gossip tag", fields);
    });
  }

  /**
   * Returns the coordinates of WAN members by name (`<node>.<datacenter>`). Empty if coordinates
   * are disabled.
   */
  wanCoordinates(): ReadonlyMap<string, WireCoordinate> {
    const { wan } = this;
    const coordinates = (wan?.members() ?? []).flatMap(({ name }) => {
      const coordinate = wan?.coordinateOf(name);
      return coordinate === undefined ? [] : [[name, coordinate] as const];
    });
    return new Map(coordinates);
  }

  /**
   * Joins a pool through the given addresses, and returns how many were joined.
   *
   * @param oldEvents whether to deliver events from before the join
   * @throws {RollcallError} `request/refused`, with the reason for each address
   */
  async join(
    addresses: readonly string[],
    pool: PoolName,
    signal: AbortSignal,
    oldEvents: OldEvents = "ignore",
  ): Promise<number> {
    const serf = pool === "lan" ? this.lan : this.wan;
    if (serf === undefined) throw refused("this agent is not in the WAN pool");

    const { logger } = this.#options;
    const prefix = `(${pool.toUpperCase()})`;
    logger.info(`${prefix} joining`, { [`${pool}_addresses`]: addresses });
    const except = pool === "lan" ? await this.#findForeignAddresses(addresses, signal) : [];
    const count = await serf.join(addresses, { signal, oldEvents, except });
    logger.info(`${prefix} joined`, { number_of_nodes: count });
    return count;
  }

  /**
   * Returns the addresses that belong to another cluster than most of them. An agent stays with the
   * first cluster that it joins, and the first address can be a server that has lost its data.
   */
  async #findForeignAddresses(
    addresses: readonly string[],
    signal: AbortSignal,
  ): Promise<readonly string[]> {
    const hasCluster = (): boolean => this.identity.cluster.hasCluster;
    if (hasCluster()) return [];

    const { platform, config } = this.#options;
    const timeoutAt = platform.clock.now() + JOIN_SURVEY.timeoutMs;
    let lists = await this.lan.survey(addresses, { ...JOIN_SURVEY, signal });
    // On a slow link the joins overlap, so each cluster would accept this agent before the agent
    // knows the other one. Only the survey prevents that, so it gets more time.
    const hasAnswer = lists.some(({ members }) =>
      members.some(({ name }) => name !== config.nodeName),
    );
    if (!hasAnswer && platform.clock.now() >= timeoutAt) {
      lists = await this.lan.survey(addresses, { ...SLOW_JOIN_SURVEY, signal });
    }

    const foreign = selectForeignLists(lists).map(({ address }) => address);
    if (foreign.length === 0 || hasCluster()) return [];
    this.#options.logger.warn(
      'The join addresses belong to different clusters. Joining the cluster with the most addresses; check the others with "rollcall status"',
      { skipped: foreign.join(",") },
    );
    return foreign;
  }

  /**
   * Forces a failed member into the `left` state, in both pools or only in the WAN pool.
   *
   * @throws {RollcallError} `agent: No node found with name 'x'`
   */
  async forceLeave(
    node: string,
    options: { readonly prune: boolean; readonly pools: "all" | "wan" },
  ): Promise<void> {
    if (options.pools === "wan" && this.wan === undefined) {
      throw refused("Must be a server to force-leave a node from the WAN cluster");
    }
    // With "wan", the name is that of the WAN pool, and can belong to any datacenter. Otherwise it
    // is a node of this datacenter.
    const isWanName = options.pools === "wan" || node.endsWith(`.${this.#datacenter}`);
    const wanName = isWanName ? node : `${node}.${this.#datacenter}`;
    const isInLan = options.pools === "all" && this.lan.member(node) !== undefined;
    const isInWan = this.wan?.member(wanName) !== undefined;
    if (!isInLan && !isInWan) throw refused(`agent: No node found with name '${node}'`);
    if (isInLan) await this.lan.forceLeave(node, options);
    if (isInWan) await this.wan?.forceLeave(wanName, options);
  }

  async keyring(request: KeyringRequest): Promise<readonly KeyringResponse[]> {
    const pools = [
      ...(this.wan === undefined || request.localOnly ? [] : [{ serf: this.wan, WAN: true }]),
      { serf: this.lan, WAN: false },
    ];
    const responses: KeyringResponse[] = [];
    for (const { serf, WAN } of pools) {
      const outcome = await runKeyOperation(serf, request);
      responses.push({
        WAN,
        Datacenter: this.#datacenter,
        Segment: "",
        ...toKeyringResponse(outcome),
      });
    }
    return responses;
  }

  /**
   * Leaves both pools, and resolves when the leave has been propagated. Does nothing while another
   * agent has this one's name.
   */
  async leave(): Promise<void> {
    if (!this.identity.nameConflict.allowsLeave()) return;
    await this.wan?.leave();
    await this.lan.leave();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#scope[Symbol.asyncDispose]();
  }
}

function runKeyOperation(
  { keys }: Serf,
  { operation, key, relayFactor }: KeyringRequest,
): Promise<KeyOutcome> {
  if (operation === "list") return keys.list({ relayFactor });
  return keys[operation](decodeBase64(key), { relayFactor });
}

function toKeyringResponse(
  outcome: KeyOutcome,
): Omit<KeyringResponse, "WAN" | "Datacenter" | "Segment"> {
  return {
    Messages: Object.fromEntries(outcome.messages),
    Keys: Object.fromEntries(outcome.keys),
    PrimaryKeys: Object.fromEntries(outcome.primaryKeys),
    NumNodes: outcome.nodeCount,
    Error: outcome.failure ?? "",
  };
}
