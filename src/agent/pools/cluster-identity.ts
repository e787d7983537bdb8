/**
 * Keeps apart the servers of two clusters with the same datacenter name. A server of another
 * cluster is refused by the LAN pool. If it is a member already, it gets the status `foreign`.
 * Raft, the leader and client agents neither add, follow nor call such a server.
 *
 * The first leader creates the cluster ID when it is elected, before it replicates its first entry.
 * Servers announce the ID in a gossip tag, and store it (cluster-file.ts). It is not in the
 * replicated state, so a restore or a recovery does not change it.
 *
 * These rules prevent the split of an honest cluster:
 *
 * 1. A server without an ID is admitted: it is new, or runs Consul.
 * 2. A Raft peer is admitted with any ID, and servers take the ID of their leader. So two different
 *    IDs in one cluster become one.
 * 3. An agent without an ID stays with the cluster that has most live servers. After their loss, it
 *    accepts a rebuilt cluster, but never one that its restored cluster has replaced
 *    (model/cluster-epoch.ts).
 *
 * A development server is a cluster of its own without an ID. dev-servers.ts has its rules.
 */
import type { RuntimeConfig } from "../../config/index.ts";
import { messageOf, RollcallError } from "../../errors/index.ts";
import { ipText } from "../../encoding/go/index.ts";
import type { Candidate, MemberEventKind, Serf, SerfMember } from "../../gossip/serf/index.ts";
import type { Tags } from "../../gossip/serf/wire/index.ts";
import { createEpoch, EPOCH_TAG, epochOf, latestEpoch, replacesEpoch } from "../../model/index.ts";
import { every, KeyedQueue, type Logger, type Platform } from "../../platform/index.ts";
import type { Server } from "../../server/index.ts";
import {
  NO_CLUSTER,
  readClusterFile,
  setRaftAside,
  toStoredMember,
  writeClusterFile,
  type StoredMember,
} from "./cluster-file.ts";
import { DevServers } from "./dev-servers.ts";
import { OtherClusters } from "./other-clusters.ts";
import { readRestoredCluster, writeRestoredCluster } from "./restored-cluster-file.ts";

const CLUSTER_TAG = "cluster";
/** The length of an ID. It is short, because all tags of a member share 512 bytes. */
const ID_BYTES = 6;
const ID_FORMAT = /^[\da-f]{12}$/;
/** The interval at which the Raft configuration is read, because its changes cause no event. */
const POLL_MS = 5000;

/** Another server of the LAN pool that is alive or has failed. */
interface PoolServer {
  readonly member: SerfMember;
  readonly nodeId: string;
  /** The ID of the server's cluster. It is "" if the server has none, or is not alive. */
  readonly clusterId: string;
  /** The time at which this agent received the entry. */
  readonly seenAt: number;
}
interface ClusterIdentityOptions {
  readonly platform: Platform;
  readonly logger: Logger;
  readonly config: RuntimeConfig;
}
type RaftView = Server["consensus"];

export class ClusterIdentity {
  readonly others: OtherClusters;
  /** Whether this start has set the Raft data aside. */
  hasSetDataAside = false;
  readonly #options: ClusterIdentityOptions;
  readonly #devServers: DevServers;
  /** The other servers, by name. */
  readonly #servers = new Map<string, PoolServer>();
  /** The number of those servers for each cluster ID. */
  readonly #serverCounts = new Map<string, number>();
  /** The latest epoch that those servers have announced for each cluster ID. */
  readonly #epochs = new Map<string, string>();
  /** The last restored cluster that this agent has belonged to. */
  #restored = { id: "", epoch: "" };
  /** The number of Raft's restores that this server's epoch includes. */
  #restoreCount = 0;
  /** The stored Raft peers that gossip has not reported since the start. */
  #unseenPeers: readonly StoredMember[] = [];
  readonly #writes = new KeyedQueue();
  #own = NO_CLUSTER;
  /**
   * The ID of the cluster that this agent belongs to: its own ID, or else that of most live servers
   * (rule 3 at the top of this file).
   */
  #currentId = "";
  /**
   * The cluster ID of most servers in the member list that a join is merging. It stands in for
   * `#currentId` while that is empty.
   */
  #joiningId = "";
  /** Called when `isForeign` may have changed for servers that have not changed themselves. */
  onClusterChange = (): void => {};
  /** Called with a refused member list of a cluster that was restored after this one began. */
  onLaterCluster = (_members: readonly Candidate[]): void => {};
  #onServerChange = (): void => {};

  constructor(options: ClusterIdentityOptions) {
    this.#options = options;
    this.others = new OtherClusters(options.platform.clock);
    this.#devServers = new DevServers(options.config);
  }

  get tags(): Tags {
    const { id, epoch } = this.#own;
    return id === "" ? {} : { [CLUSTER_TAG]: id, ...(epoch && { [EPOCH_TAG]: epoch }) };
  }

  /** Whether this agent has an ID, or knows another live server. */
  get hasCluster(): boolean {
    const servers = [...this.#servers.values()];
    return this.#own.id !== "" || servers.some(({ member }) => member.status === "alive");
  }

  /** Returns the tags that a Raft peer had when this server last stored them. */
  storedTagsOf(nodeId: string): Tags | undefined {
    return this.#own.members.find(({ tags }) => tags["id"] === nodeId)?.tags;
  }

  /**
   * Reads the file of a server or of a client agent.
   *
   * @returns the host to join, if the server has set its data aside
   * @throws {RollcallError} `disk/failed`
   */
  async load(): Promise<string | undefined> {
    const { platform, logger, config } = this.#options;
    this.#restored = (await readRestoredCluster(platform, config)) ?? this.#restored;
    if (!config.server || config.devMode) return undefined;
    const stored = await readClusterFile(platform, config.dataDir);
    if (stored.rejoin !== undefined) {
      logger.warn(
        "Set aside the data of the cluster that this server started by mistake. Writes that it accepted are only in that directory",
        { directory: await setRaftAside(platform, config.dataDir, stored) },
      );
      this.hasSetDataAside = true;
      return stored.rejoin;
    }
    this.#own = stored;
    this.#unseenPeers = stored.members;
    this.#currentId = stored.id;
    return undefined;
  }

  /** Makes the next start set the Raft data aside, and join the agent on a host. */
  setDataAsideAtStart(host: string): Promise<void> {
    this.#own = { ...this.#own, rejoin: host };
    return this.#save();
  }

  #save(): Promise<void> {
    const { platform, config } = this.#options;
    return this.#writes.run("file", () => writeClusterFile(platform, config.dataDir, this.#own));
  }

  /** Updates the known servers after a change of another member. */
  memberChanged(member: SerfMember, event: MemberEventKind): void {
    const { name, tags, status } = member;
    const nodeId = tags["id"] ?? "";
    this.#unseenPeers = this.#unseenPeers.filter(
      (peer) => peer.name !== name && peer.tags["id"] !== nodeId,
    );

    const previous = this.#servers.get(name);
    const isServer = tags["role"] === "consul" && status !== "left" && event !== "reap";
    if (previous === undefined && !isServer) return;
    this.#count(previous?.clusterId ?? "", -1);
    this.#servers.delete(name);
    if (isServer) {
      const clusterId = status === "alive" ? clusterIdOf(tags) : "";
      const seenAt = this.#options.platform.clock.now();
      this.#servers.set(name, { member, nodeId, clusterId, seenAt });
      this.#count(clusterId, 1);
      const epoch = latestEpoch([this.#epochs.get(clusterId) ?? "", epochOf(tags)]);
      if (clusterId !== "") this.#epochs.set(clusterId, epoch);
    }

    this.#updateCurrentId();
    const current = isServer ? member : { name, tags, status: "left" as const };
    if (this.#devServers.memberChanged(current)) this.onClusterChange();
    this.#onServerChange();
  }

  /** Returns whether these are the tags of a server of another cluster. */
  isForeign(tags: Tags): boolean {
    if (this.#devServers.isForeign(tags)) return true;

    const theirs = clusterIdOf(tags);
    const ours = this.#currentId || this.#joiningId;
    if (this.#isReplaced(theirs, epochOf(tags))) return true;
    if (theirs === "" || ours === "" || theirs === ours) return false;
    return !this.#own.peers.includes(tags["id"] ?? "");
  }

  /**
   * Checks one member, or the member list of a join. A list that also has a server of this cluster
   * is accepted, and each of its members is then checked alone.
   *
   * @throws {RollcallError} `gossip/refused` for a running server of another cluster
   */
  admit(members: readonly Candidate[]): void {
    this.#devServers.admit(members);

    const { nodeName } = this.#options.config;
    const servers = identifiedServers(members).filter(({ name }) => name !== nodeName);
    if (this.#currentId === "" && members.length > 1) this.#joiningId = clusterOf(servers);

    const [first] = servers;
    const isAdmitted = (server: Candidate): boolean =>
      !this.isForeign(server.tags) || this.#isLiveMember(server) || this.#isReturning(server);
    if (first === undefined || servers.some(isAdmitted)) return;
    this.others.add(servers);
    if (replacesEpoch(epochOfCluster(servers), this.#own.epoch ?? "")) this.onLaterCluster(members);
    const theirs = clusterIdOf(first.tags);
    const problem = `Member '${first.name}' at ${ipText(first.addr)} is a server of another cluster: its cluster ID is ${theirs}`;
    if (this.#isReplaced(theirs, epochOf(first.tags))) {
      throw new RollcallError(
        "gossip/refused",
        `${problem}, and this agent belongs to ${this.#restored.id}, which was restored from a backup later. ` +
          `To go back to the older cluster, stop this agent, delete "serf/restored-cluster" in its data directory, and start it again`,
      );
    }
    throw new RollcallError(
      "gossip/refused",
      `${problem}, and this agent belongs to ${this.#currentId || this.#joiningId}. ` +
        `Check the addresses in retry_join. If one cluster replaces the other, stop the remaining servers of the old one. ` +
        `To move an agent to another cluster, run "rollcall leave" on it, delete "serf" and "raft" in its data directory, and start it again`,
    );
  }

  /** Keeps the ID and the file of this server up to date, until disposed. */
  follow(
    { lan, wan }: { readonly lan: Serf; readonly wan: Serf | undefined },
    raft: RaftView,
  ): Disposable {
    const { clock } = this.#options.platform;
    let pending: Disposable | undefined;
    const update = (): void => {
      pending = undefined;
      if (lan.state !== "alive") return;
      this.#restoreFailedPeers(lan, raft);
      this.#updateOwn(wan === undefined ? [lan] : [lan, wan], raft);
    };
    // Raft and gossip report a change in the middle of a step, and thousands can come together.
    const updateSoon = (): void => void (pending ??= clock.after(0, update));

    update();
    this.#onServerChange = updateSoon;
    const poll = every(clock, POLL_MS, updateSoon);
    const subscriptions = [raft.subscribe(updateSoon), raft.onCondition(updateSoon)];
    return {
      [Symbol.dispose]: () => {
        this.#onServerChange = () => {};
        for (const part of [poll, ...subscriptions, pending]) part?.[Symbol.dispose]();
      },
    };
  }

  /**
   * Whether a candidate is a server that is already alive at the same address. A server that was
   * rebuilt at its address answers the pings for its old entry, which would never fail. So its new
   * tags are accepted, and show that it belongs to another cluster.
   */
  #isLiveMember({ name, addr }: Candidate): boolean {
    const member = this.#servers.get(name)?.member;
    return member?.status === "alive" && ipText(member.addr) === ipText(addr);
  }

  /**
   * Whether a candidate is a known server that returns to an agent without a cluster ID. While all
   * its servers have failed, such an agent can change to another cluster. It still admits those
   * servers when they return, so that rule 3 can take it back.
   */
  #isReturning({ name, tags }: Candidate): boolean {
    const known = this.#servers.get(name)?.member.tags ?? {};
    const id = clusterIdOf(tags);
    return this.#own.id === "" && clusterIdOf(known) === id && !this.#isReplaced(id, epochOf(tags));
  }

  /** Whether this agent has no ID, and has belonged to a cluster that replaces the given one. */
  #isReplaced(id: string, epoch = ""): boolean {
    if (this.#own.id !== "" || id === "" || id === this.#restored.id) return false;
    return replacesEpoch(this.#restored.epoch, latestEpoch([epoch, this.#epochs.get(id) ?? ""]));
  }

  #count(clusterId: string, change: number): void {
    if (clusterId === "") return;
    const count = (this.#serverCounts.get(clusterId) ?? 0) + change;
    if (count > 0) this.#serverCounts.set(clusterId, count);
    else for (const map of [this.#serverCounts, this.#epochs]) map.delete(clusterId);
  }

  #updateCurrentId(): void {
    const previous = this.#currentId;
    this.#currentId =
      this.#own.id || mostCommon(this.#serverCounts, previous, (id) => this.#isReplaced(id));
    const epoch = this.#epochs.get(this.#currentId) ?? "";
    if (replacesEpoch(epoch, this.#restored.epoch)) this.#setRestored(this.#currentId, epoch);
    if (this.#currentId !== "") this.#joiningId = "";
    if (this.#currentId !== previous && previous !== "") this.onClusterChange();
  }

  #setRestored(id: string, epoch: string): void {
    const { platform, logger, config } = this.#options;
    this.#restored = { id, epoch };
    this.#writes
      .run("file", () => writeRestoredCluster(platform, config, this.#restored))
      .catch((error: unknown) =>
        logger.warn("Failed to store the cluster ID", { error: messageOf(error) }),
      );
  }

  /**
   * Gossip does not pass on failed members, so a restarted server would know neither the name nor
   * the features of a failed Raft peer. This adds such peers to the pool as failed, once the Raft
   * configuration is known to be current.
   */
  #restoreFailedPeers(lan: Serf, { condition, leader, members }: RaftView): void {
    if (leader === undefined || condition.kind !== "current") return;
    for (const peer of this.#unseenPeers) {
      if (!members.some(({ id }) => id === peer.tags["id"])) continue;
      lan.restoreFailed({ ...peer, addr: Uint8Array.from(peer.addr) });
    }
    this.#unseenPeers = [];
  }

  #updateOwn(pools: readonly Serf[], raft: RaftView): void {
    const { logger } = this.#options;
    const warn = (error: unknown): void =>
      logger.warn("Failed to store or announce the cluster ID", { error: messageOf(error) });

    const peers = new Set(raft.members.map(({ id }) => id));
    const servers = [...this.#servers.values()];
    const members = servers
      .filter(({ nodeId }) => peers.has(nodeId))
      .map(({ member }) => toStoredMember(member))
      .concat(this.#unseenPeers)
      .toSorted((a, b) => (a.name < b.name ? -1 : 1));
    const previous = this.#own;
    const id = this.#chooseId(raft, servers, peers);
    const epoch = this.#chooseEpoch(raft, id) || undefined;
    const next = { id, peers: [...peers], members, epoch, rejoin: previous.rejoin };
    if (JSON.stringify(next) === JSON.stringify(previous)) return;

    this.#own = next;
    this.#save().catch(warn);
    this.#updateCurrentId();
    // A server with another cluster ID is foreign only while it is not a Raft peer. So a change of
    // the peers can change which servers are foreign.
    if ([...this.#serverCounts.keys()].some((other) => other !== id)) this.onClusterChange();
    if (id === previous.id && epoch === previous.epoch) return;

    if (id !== previous.id) logger.info("This server's cluster ID has changed", { id });
    for (const pool of pools) {
      const { [CLUSTER_TAG]: _id, [EPOCH_TAG]: _epoch, ...others } = pool.local.tags;
      pool.setTags({ ...others, ...this.tags }).catch(warn);
    }
  }

  /** The leader that creates or restores a cluster sets its epoch, and the others copy it. */
  #chooseEpoch({ restoreCount = 0, snapshot }: RaftView, id: string): string {
    if (id === "") return "";
    const isSame = id === this.#own.id;
    const epochs = [this.#epochs.get(id) ?? "", (isSame && this.#own.epoch) || ""];
    const isCreated = !isSame && !this.#serverCounts.has(id);
    const isRestored = restoreCount > this.#restoreCount || (isCreated && snapshot.index > 0);
    this.#restoreCount = restoreCount;
    const wallMs = this.#options.platform.clock.wallMs();
    if (isCreated || isRestored) epochs.push(createEpoch(wallMs, isRestored));
    return latestEpoch(epochs);
  }

  #chooseId(raft: RaftView, servers: readonly PoolServer[], peers: ReadonlySet<string>): string {
    const { clock, random } = this.#options.platform;
    const { id } = this.#own;
    if (raft.isLeader && id !== "") return id;

    // A leader that was wiped and restarted with its node ID announces the ID of a new cluster
    // before its followers miss it. So another ID counts only if the leader has made contact since.
    // A leader that is not a peer may lead another cluster. With its ID, this server would discard
    // a snapshot that the leader contradicts. So the ID counts only once the leader is a peer.
    const identified = servers.filter(({ clusterId }) => clusterId !== "");
    const trusted = identified.filter(({ nodeId }) => peers.size === 0 || peers.has(nodeId));
    const leader = trusted.find(({ nodeId }) => nodeId === raft.leader?.id);
    const contactAt = clock.now() - (raft.lastContactMs ?? Infinity);
    if (leader !== undefined) return id === "" || contactAt > leader.seenAt ? leader.clusterId : id;

    // A server whose log was deleted may join any cluster.
    if (peers.size === 0) return "";

    // A removed server has no leader, and needs the ID of its former peers to be added again.
    const counts = countIds(trusted.map(({ clusterId }) => clusterId));
    const common = mostCommon(counts);
    if (id !== "") return (counts.get(common) ?? 0) > peers.size / 2 ? common : id;
    if (common !== "" || !raft.isLeader) return common;
    return Buffer.from(random.fork("cluster ID").bytes(ID_BYTES)).toString("hex");
  }
}

/**
 * Selects the cluster to which most of the member lists belong. A tie goes to the cluster with more
 * live servers. A cluster that another one has replaced is never selected.
 *
 * @returns the lists that belong to other clusters
 */
export function selectForeignLists<List extends { readonly members: readonly Candidate[] }>(
  lists: readonly List[],
): readonly List[] {
  const identified = lists
    .map((list) => ({ list, servers: identifiedServers(list.members) }))
    .filter(({ servers }) => servers.length > 0)
    .toSorted((a, b) => b.servers.length - a.servers.length);
  const epochs = identified.map(({ servers }) => epochOfCluster(servers));
  const current = identified.filter(
    (_, at) => !epochs.some((epoch) => replacesEpoch(epoch, epochs[at] ?? "")),
  );
  const selected = mostCommon(countIds(current.map(({ servers }) => clusterOf(servers))));
  return identified
    .filter(({ servers }) => clusterOf(servers) !== selected)
    .map(({ list }) => list);
}

/** Returns the cluster ID in the tags of a server; "" for a member without a valid ID. */
function clusterIdOf({ role, [CLUSTER_TAG]: id = "" }: Tags): string {
  return role === "consul" && ID_FORMAT.test(id) ? id : "";
}

/** Returns the live servers that have a cluster ID. */
function identifiedServers(members: readonly Candidate[]): readonly Candidate[] {
  return members.filter(({ tags, state }) => state === "alive" && clusterIdOf(tags) !== "");
}

/** Returns the cluster ID that most of the servers have. */
function clusterOf(servers: readonly Candidate[]): string {
  return mostCommon(countIds(servers.map(({ tags }) => clusterIdOf(tags))));
}

function epochOfCluster(servers: readonly Candidate[]): string {
  const id = clusterOf(servers);
  return latestEpoch(
    servers.flatMap(({ tags }) => (clusterIdOf(tags) === id ? epochOf(tags) : [])),
  );
}

function countIds(ids: readonly string[]): ReadonlyMap<string, number> {
  const counts = new Map<string, number>();
  for (const id of ids) counts.set(id, (counts.get(id) ?? 0) + 1);
  return counts;
}

/**
 * Returns the ID with the highest count, or "". A tie goes to `preferred`, then to the first ID.
 */
function mostCommon(
  counts: ReadonlyMap<string, number>,
  preferred = "",
  isExcluded = (_id: string): boolean => false,
): string {
  let best = counts.has(preferred) ? preferred : "";
  for (const [id, count] of counts) {
    if (count > (counts.get(best) ?? 0) && !isExcluded(id)) best = id;
  }
  return best;
}
