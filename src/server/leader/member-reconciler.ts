/**
 * Reconciles the catalog with the members of the LAN pool (Consul: agent/consul/leader.go). Each
 * change of a member is written as it happens. All members are compared periodically, because
 * events can be missed and a former leader may not have handled them.
 *
 * Writes are sequential, so that the catalog ends with a member's latest status.
 */
import { messageOf } from "../../errors/index.ts";
import {
  ZERO_CHECK,
  DEFAULT_SERVICE,
  CONSUL_SERVICE,
  isAtLeast,
  SERF_HEALTH,
  type Command,
  type HealthCheck,
  type Node,
  type NodeService,
  type RegisterRequest,
} from "../../model/index.ts";
import {
  SerialQueue,
  timed,
  type Clock,
  type Logger,
  type Meter,
  type Scheduler,
} from "../../platform/index.ts";
import { type PoolMember, knownServer, type KnownServer } from "../../rpc/index.ts";
import { foldCase, type Store } from "../state/index.ts";
import { serverOf, versionOf } from "../../rpc/wire/index.ts";

export interface MemberReconcilerOptions {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
  readonly meter: Meter;
  readonly store: Store;
  readonly datacenter: string;
  /** This server's node name. The reconciler never deregisters that node. */
  readonly ownName: string;
  readonly apply: (command: Command) => Promise<void>;
  /** Returns all members, in any status. */
  readonly members: () => readonly PoolMember[];
  /** Adds or removes the server as a Raft peer. */
  readonly reconcilePeer: (server: KnownServer) => Promise<void>;
  /** Removes the Raft peer with the node ID of a client agent, if there is one. */
  readonly removeFormerPeer: (client: Pick<KnownServer, "id" | "name">) => void;
}

const RECONCILE_INTERVAL_MS = 60_000;
/**
 * The number of periodic reconciles during which a server that is alone in its pool deregisters no
 * nodes.
 */
const ALONE_RECONCILES_MAX = 10;
/**
 * The largest number of member changes that wait to be written, because members can change faster
 * than Raft commits. Further changes are left to the periodic reconcile, as in Consul.
 */
const WAITING_MAX = 8192;
/** How long the node of a member that was forced out is failed. Local ports poll more often. */
const FORCED_OUT_MS = 5000;

export class MemberReconciler implements Disposable {
  readonly #options: MemberReconcilerOptions;
  readonly #queue = new SerialQueue();
  #timer: Disposable | undefined;
  /** The timers of the nodes that are failed until their removal, by name. */
  readonly #removals = new Map<string, Disposable>();
  /** Nodes of the catalog that were missing in the pool at the last reconcile. */
  #missing: ReadonlySet<string> = new Set();
  #reconcileCount = 0;
  #waitingCount = 0;
  #isClosed = false;

  constructor(options: MemberReconcilerOptions) {
    this.#options = options;
  }

  /** Reconciles all members now, then every `RECONCILE_INTERVAL_MS`. */
  async start(): Promise<void> {
    await this.#reconcileAll();
    this.#schedule();
  }

  /** Writes a changed member to the catalog. Resolves also after a failure, which is logged. */
  async memberChanged(member: PoolMember): Promise<void> {
    if (this.#waitingCount === WAITING_MAX) return;
    this.#waitingCount += 1;
    await this.#enqueue(() => this.#reconcile(member));
    this.#waitingCount -= 1;
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#timer?.[Symbol.dispose]();
    for (const timer of this.#removals.values()) timer[Symbol.dispose]();
  }

  #schedule(): void {
    if (this.#isClosed) return;
    this.#timer = this.#options.clock.after(RECONCILE_INTERVAL_MS, () => {
      void this.#reconcileAll().then(() => this.#schedule());
    });
  }

  #reconcileAll(): Promise<void> {
    return this.#enqueue(() =>
      timed(this.#options, "leader.reconcile", () => this.#reconcileMembers()),
    );
  }

  #enqueue(work: () => Promise<void>): Promise<void> {
    return this.#queue.run(async () => {
      await this.#runLogged(work);
    });
  }

  async #reconcileMembers(): Promise<void> {
    const members = this.#options.members();
    for (const member of members) {
      await this.#runLogged(() => this.#reconcile(member));
      // A member that has not changed needs no write, and so does not yield by itself.
      await this.#options.scheduler.yield("liveness", "members");
    }
    const known = new Set(members.map(({ name }) => name));
    const view = this.#options.store.view();
    const missing = new Set<string>();
    for (const { Node: name } of view.nodes()) {
      if (known.has(name) || name === this.#options.ownName) continue;
      if (view.check(name, SERF_HEALTH)?.CheckID === SERF_HEALTH) missing.add(name);
    }
    // A server that just started knows no other members yet. Deregistering a node destroys its
    // sessions and locks, so wait.
    this.#reconcileCount += 1;
    const isAlone = members.length <= 1 && this.#reconcileCount <= ALONE_RECONCILES_MAX;
    for (const name of isAlone ? [] : missing) {
      if (this.#missing.has(name)) await this.#runLogged(() => this.#deregister(name, "reaped"));
    }
    this.#missing = missing;
  }

  /** Logs errors, so that one member's failure does not stop the others. */
  async #runLogged(work: () => Promise<void>): Promise<void> {
    if (this.#isClosed) return;
    try {
      await work();
    } catch (error) {
      this.#options.logger.error("failed to reconcile member", { error: messageOf(error) });
    }
  }

  async #reconcile(member: PoolMember): Promise<void> {
    if (!this.#isLocalAgent(member)) return;
    await timed(this.#options, "leader.reconcileMember", () => this.#applyStatus(member));
  }

  async #applyStatus(member: PoolMember): Promise<void> {
    const server = knownServer(member);
    if (server !== undefined) await this.#options.reconcilePeer(server);
    else this.#options.removeFormerPeer({ id: member.tags["id"] ?? "", name: member.name });

    const other = this.#otherOwnerOf(member);
    if (other !== undefined) {
      const names = { member: member.name, node: other.Node };
      this.#options.logger.warn("ignoring member because its node belongs to another one", names);
      return;
    }
    switch (member.status) {
      case "alive":
        if (server === undefined) await this.#deregisterFormerServer(member.name);
        return this.#registerAlive(member);
      case "failed":
      case "foreign":
        return this.#registerFailed(member);
      case "left":
      case "reaped":
        if (member.isForcedOut) await this.#failBeforeRemoval(member);
        if (this.#removals.has(member.name)) return;
        return this.#deregister(member.name, member.status);
      case "leaving":
        return;
    }
  }

  /**
   * A healthy node that vanishes looks like that of an agent that restarts, so local ports would
   * keep connecting to its instances.
   */
  async #failBeforeRemoval(member: PoolMember): Promise<void> {
    const { store, clock, members } = this.#options;
    const { name } = member;
    if (store.view().check(name, SERF_HEALTH)?.Status !== "passing") return;
    await this.#registerFailed(member);
    if (this.#isClosed || this.#removals.has(name)) return;
    const timer = clock.after(FORCED_OUT_MS, () => {
      this.#removals.delete(name);
      void this.#enqueue(() =>
        this.#reconcile(members().find((one) => one.name === name) ?? member),
      );
    });
    this.#removals.set(name, timer);
  }

  /**
   * Returns the node of another member that a change of this one would replace or delete. Members
   * with the same name in upper and lower case, or with the same node ID, have one node in the
   * catalog. It belongs to the member with its exact name, until that is no longer alive and
   * another one is.
   */
  #otherOwnerOf({ name, status, tags }: PoolMember): Node | undefined {
    const { store, members } = this.#options;
    const view = store.view();
    const id = tags["id"] ?? "";
    const nodes = [view.node(name), id === "" ? undefined : view.nodeById(id)];
    return nodes.find((node) => {
      if (node === undefined || node.Node === name) return false;
      if (status !== "alive") return foldCase(node.Node) === foldCase(name);
      return members().some((other) => other.name === node.Node && other.status === "alive");
    });
  }

  /**
   * Whether the member is an agent of this datacenter's default segment; other programs can be in
   * the pool.
   */
  #isLocalAgent({ tags }: PoolMember): boolean {
    const isAgent = tags["role"] === "node" || serverOf(tags) !== undefined;
    return isAgent && tags["dc"] === this.#options.datacenter && (tags["segment"] ?? "") === "";
  }

  async #registerAlive(member: PoolMember): Promise<void> {
    const { store, logger } = this.#options;
    const { name, address } = member;
    const view = store.view();
    const node = view.node(name);
    const service = serviceOf(member);
    const hasNewId = node !== undefined && node.ID !== "" && !hasId(node, member);
    // Names are unique in the pool, so the agent with the old ID no longer runs. The catalog
    // accepts a new ID for a name only while the registered node is critical.
    if (hasNewId) await this.#registerFailed(member);
    const isRegistered =
      !hasNewId &&
      node?.Address === address &&
      (service === undefined || hasService(view.servicesOfNode(name), service)) &&
      view.checksOfNode(name).some((check) => {
        return check.CheckID === SERF_HEALTH && check.Status === "passing";
      });
    if (isRegistered) return;
    logger.info("member joined, marking health alive", { member: name });
    await this.#register(member, {
      // Preserved, because only the node's own agent sets these fields.
      TaggedAddresses: node === undefined ? null : taggedAddressesAt(node, address),
      NodeMeta: node === undefined ? initialMetaOf(member) : node.Meta,
      Locality: node?.Locality ?? null,
      Service: service ?? null,
      Check: serfHealth(name, "passing"),
      // The node's agent may register itself meanwhile, with more fields.
      SkipNodeUpdate: node === undefined,
    });
  }

  async #registerFailed(member: PoolMember): Promise<void> {
    const { store, logger } = this.#options;
    const { name } = member;
    const view = store.view();
    const node = view.node(name);
    if (node === undefined) {
      logger.info("ignoring failed event for member because it does not exist in the catalog", {
        member: name,
      });
      return;
    }
    const isCritical = view.checksOfNode(name).some((check) => {
      return check.CheckID === SERF_HEALTH && check.Status === "critical";
    });
    if (isCritical) return;
    logger.info("member failed, marking health critical", { member: name });
    await this.#register(member, {
      TaggedAddresses: null,
      NodeMeta: null,
      Locality: null,
      Service: null,
      Check: serfHealth(name, "critical"),
      SkipNodeUpdate: true,
    });
  }

  async #register(
    { name, address, tags }: PoolMember,
    fields: Omit<RegisterRequest, "Datacenter" | "ID" | "Node" | "Address" | "Checks">,
  ): Promise<void> {
    const { datacenter: Datacenter, apply } = this.#options;
    const node = { Datacenter, ID: tags["id"] ?? "", Node: name, Address: address };
    await apply({ type: "Register", body: { ...node, ...fields, Checks: null } });
  }

  /** Removes the service `consul` that a leader registered while this client agent was a server. */
  async #deregisterFormerServer(name: string): Promise<void> {
    const { store, logger, datacenter: Datacenter, apply } = this.#options;
    // A user can register a service with that ID too, which lacks the metadata of a server.
    const wasServer = store
      .view()
      .servicesOfNode(name)
      .some(({ Service }) => Service.ID === CONSUL_SERVICE && Service.Meta?.["raft_version"]);
    if (!wasServer) return;

    logger.info("member is no longer a server, deregistering its service", { member: name });
    await apply({
      type: "Deregister",
      body: { Datacenter, Node: name, ServiceID: CONSUL_SERVICE, CheckID: "" },
    });
  }

  async #deregister(name: string, why: "left" | "reaped"): Promise<void> {
    const { store, logger, datacenter: Datacenter, ownName, apply } = this.#options;
    if (name === ownName) {
      logger.warn("deregistering self should be done by follower", { name });
      return;
    }
    if (store.view().node(name) === undefined) return;
    logger.info("deregistering member", { member: name, reason: why });
    await apply({
      type: "Deregister",
      body: { Datacenter, Node: name, ServiceID: "", CheckID: "" },
    });
  }
}

/**
 * Returns the tagged addresses of a node that has this address now. DNS prefers them. The node's
 * agent sets them too, but its write can come just before this one, and its next one a minute
 * later.
 */
function taggedAddressesAt(
  { Address, TaggedAddresses }: Node,
  address: string,
): Node["TaggedAddresses"] {
  if (TaggedAddresses === null) return null;
  const tagged = Object.entries(TaggedAddresses);
  return Object.fromEntries(tagged.map(([tag, one]) => [tag, one === Address ? address : one]));
}

function hasId({ ID }: Node, { tags }: PoolMember): boolean {
  const id = tags["id"] ?? "";
  return id === "" || id.toLowerCase() === ID.toLowerCase();
}

/**
 * Returns the metadata of a new node: the version of its agent. An agent before Consul 1.16 gets
 * none, because it would remove the version again.
 */
function initialMetaOf({ tags }: PoolMember): Node["Meta"] {
  const version = versionOf(tags) ?? "0.0.0";
  return isAtLeast(version, "1.16.0") ? { "consul-version": version } : null;
}

/** Returns the service `consul` of a server; undefined for a client. */
function serviceOf({ tags, protocol }: PoolMember): NodeService | undefined {
  const server = serverOf(tags);
  if (server === undefined) return undefined;
  return {
    ...DEFAULT_SERVICE,
    ID: CONSUL_SERVICE,
    Service: CONSUL_SERVICE,

    Port: server.Port,
    Meta: {
      ...(server.GrpcPort !== undefined && { grpc_port: String(server.GrpcPort) }),
      ...(server.GrpcTlsPort !== undefined && { grpc_tls_port: String(server.GrpcTlsPort) }),
      non_voter: String(tags["nonvoter"] === "1"),
      raft_version: String(server.RaftVersion),
      read_replica: String(tags["read_replica"] === "1"),
      serf_protocol_current: String(protocol.current),
      serf_protocol_max: String(protocol.max),
      serf_protocol_min: String(protocol.min),
      version: server.Version,
    },
  };
}

function hasService(
  registered: readonly { readonly Service: NodeService }[],
  { Port, Meta }: NodeService,
): boolean {
  const known = registered.find(({ Service }) => Service.ID === CONSUL_SERVICE)?.Service;
  const names = Object.keys({ ...Meta, ...known?.Meta });
  return known?.Port === Port && names.every((name) => known.Meta?.[name] === Meta?.[name]);
}

const OUTPUTS = {
  passing: "Agent alive and reachable",
  critical: "Agent not live or unreachable",
} as const;

function serfHealth(node: string, Status: keyof typeof OUTPUTS): HealthCheck {
  return {
    ...ZERO_CHECK,
    Node: node,
    CheckID: SERF_HEALTH,
    Name: "Serf Health Status",
    Status,
    Output: OUTPUTS[Status],
  };
}
