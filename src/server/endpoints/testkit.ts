/** The handlers of a server with its own store, whose commands are applied at once. */
import { testConfig } from "../../config/testkit.ts";
import { RollcallError } from "../../errors/index.ts";
import type { MemoryBudget } from "../../limits/index.ts";
import { testMemory } from "../../limits/testkit.ts";
import {
  DEFAULT_SERVICE,
  NO_BACKUPS,
  PurgeStatus,
  ServerPurge,
  Top,
  UsageReport,
  zeroValue,
  struct,
  HISTORY_FILTER,
  ZERO_CHECK,
  ZERO_KV_ENTRY,
  ZERO_SESSION,
  type Command,
  type DirEntry,
  type HealthCheck,
  type KvsOp,
  type NodeService,
  type RegisterRequest,
  type Session,
} from "../../model/index.ts";
import {
  DisposableScope,
  noLogger,
  noMeter,
  OrderedFailover,
  pause,
} from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { DEFAULT_QUERY, type Delegate, type QueryOptions } from "../../rpc/index.ts";
import { History } from "../history/index.ts";
import { LockFences } from "./lock-fences.ts";
import { SERVER_RULES } from "../server-rules.ts";
import { createPeeringContext } from "../start/peering-context.ts";
import { Store, type ApplyResult, type ReadView } from "../state/index.ts";
import { CachedResult } from "../state/result-cache.ts";
import { AgentTasks } from "./agent-tasks.ts";
import type { AclContext, AutoConfigContext, CaContext, EndpointContext } from "./handler.ts";
import { localDelegate } from "./local-delegate.ts";
import { MissedRestores } from "./missed-restores.ts";
import { LockQueues } from "./lock-queues.ts";
import { ServiceFeeds } from "./service-feeds.ts";

export const ALL_CHANGES = { ...zeroValue(struct("HistoryFilter", HISTORY_FILTER)), Limit: 1000 };

export interface EndpointsUnderTest {
  readonly store: Store;
  readonly history: History;
  readonly delegate: Delegate;
  readonly endpointContext: EndpointContext;
  readonly platform: ReturnType<typeof simPlatform>;
  apply(command: Command): ApplyResult;
  readonly gates: EndpointContext["gates"];
  createFeeds(memory?: MemoryBudget): ServiceFeeds;
  /** The other servers of the cluster, and the time until they have stored a command. */
  readonly others: {
    /** The name of a server that keeps all gates closed. */
    consulServer: string | undefined;
    commitMs: number;
    /** Runs prepared queries in a second datacenter. */
    executeInDc2?: () => Promise<never>;
  };
}

type Parts = Pick<EndpointsUnderTest, "platform" | "store">;

/**
 * @param createAcl enables access control
 * @param createCa enables the service mesh
 * @param autoConfig enables the configuration of client agents
 */
export function endpointsUnderTest(
  seed = 1,
  store: Store = new Store(undefined, 64 * 1024 * 1024),
  createAcl?: (parts: Parts) => AclContext,
  createCa?: (parts: Parts) => CaContext,
  autoConfig?: AutoConfigContext,
): EndpointsUnderTest {
  const platform = simPlatform({ seed });
  const others: EndpointsUnderTest["others"] = { consulServer: undefined, commitMs: 0 };
  const gates = {
    isOpen: () => others.consulServer === undefined,
    blockerOf: () => others.consulServer,
  };
  const history = new History({
    platform,
    logger: noLogger,
    meter: noMeter,
    log: {
      appliedIndex: () => store.lastIndex,
      snapshotIndex: () => store.lastIndex,
      isLive: () => true,
    },
    server: "s1",
    dataDir: undefined,
    retentionMs: 0,
    excludePrefixes: [],
    maxVersions: 20,
  });
  store.observe(history);
  const lockFences = new LockFences(SERVER_RULES.acceptsFence);
  store.observe(lockFences);
  const lockDelayMs = (): number => 0;
  // All agents succeed at once.
  const agentTasks: AgentTasks = new AgentTasks({
    ...platform,
    notify: (node) => agentTasks.report(node, agentTasks.next(node).ID, ""),
  });
  const apply = (command: Command): ApplyResult => store.apply(store.lastIndex + 1, command);
  const memory = testMemory(2 ** 29);
  const ca = createCa?.({ platform, store });
  const peering = createPeeringContext(
    {
      platform,
      logger: noLogger,
      meter: noMeter,
      memory,
      config: testConfig,
      scope: new DisposableScope(),
    },
    { store, ca, writes: { applyWithinQuota: async (command) => apply(command) } },
  );
  const missedRestores = new MissedRestores(platform.clock, store);
  store.observe(missedRestores);
  const context: EndpointContext = {
    platform,
    memory,
    store,
    missedRestores,
    datacenter: "dc1",
    settings: {
      defaultQueryTimeMs: 300_000,
      maxQueryTimeMs: 600_000,
      sessionTtlMinMs: 10_000,
      defaultIntentionPolicy: "",
    },
    apply: async (command, { accessorId = "", source = "" } = {}) => {
      if (others.commitMs > 0) {
        await pause(platform.clock, others.commitMs, new AbortController().signal);
      }
      const stamp = { wallMs: platform.clock.wallMs(), accessorId, source };
      return store.apply(store.lastIndex + 1, command, gates.isOpen() ? stamp : undefined);
    },
    leadership: {
      leader: () => "127.0.0.1:8300",
      peers: () => ["127.0.0.1:8300"],
      stateAgeMs: () => 0,
      servers: () => [],
      serversIndex: () => 1,
      transferTo: () => Promise.resolve(),
      removePeer: () => Promise.resolve(),
      renewSession: () => true,
      purgeHistory: async () => ({ Purged: (await history.purge(0)) ? ["s1"] : [], Missing: [] }),
    },
    datacenters: {
      names: () => (others.executeInDc2 === undefined ? ["dc1"] : ["dc1", "dc2"]),
      execute: () => others.executeInDc2?.() ?? Promise.reject(new RollcallError("dc/unknown")),
      failover: new OrderedFailover(platform.clock),
    },
    history,
    purges: {
      start: () => Promise.resolve(),
      report: async () => zeroValue(PurgeStatus),
      reportOwn: async () => zeroValue(ServerPurge),
    },
    replication: {
      readOnlyPrefixes: [],
      states: () => [],
      identity: () =>
        Promise.resolve({ ClusterID: "", FirstClusterID: "", Epoch: "", TrustDomain: "" }),
    },
    reports: {
      backups: async () => NO_BACKUPS,
      serverHealth: async () => [],
      storage: () => ({ SizeBytes: store.sizeBytes, QuotaBytes: 0 }),
      verifyReplicas: async () => ({ Index: 0, Tables: [], Servers: [] }),
      servers: async () => [],
      testReceivers: async () => ({ Server: "", Receivers: [] }),
      top: async () => zeroValue(Top),
      usage: {
        report: async () => zeroValue(UsageReport),
        exchange: async () => "",
        takeOver: async () => {},
      },
    },
    coordinates: {
      update: (coordinate) => void apply({ type: "CoordinateBatchUpdate", body: [coordinate] }),
    },
    gates,
    locks: {
      fences: lockFences,
      queues: new LockQueues({ clock: platform.clock, store, lockDelayMs }),
      delayMs: lockDelayMs,
      pendingDelay: () => undefined,
    },
    agentTasks,
    pendingChecks: { serviceIdsOfCheck: () => [] },
    acl: createAcl?.({ platform, store }),
    ca,
    peering,
    autoConfig,
  };
  const delegate = localDelegate(context);
  const createFeeds = (budget = memory) => new ServiceFeeds(context, budget, () => undefined);
  const parts = { store, history, platform, others, gates, endpointContext: context };
  return { ...parts, delegate, apply, createFeeds };
}

/** Evaluates every query again, even if two queries have the same cache key by mistake. */
export class UncachedStore extends Store {
  override addResult<T extends object>(_: string, value: T, view: ReadView): CachedResult<T> {
    return new CachedResult(value, view.dependencies);
  }
}

/** Returns a delegate with the same state and without a cache. */
export const uncachedDelegate = (store: Store, acl?: AclContext): Delegate =>
  endpointsUnderTest(1, new UncachedStore(store.snapshot()), acl && (() => acl)).delegate;

export const query = <T extends object>(args: T): T & QueryOptions => ({
  ...DEFAULT_QUERY,
  ...args,
});

export function registration(
  Node: string,
  {
    address = "10.0.0.1",
    meta = null,
    id = "",
    locality = null,
    service = null,
    checks = null,
  }: {
    address?: string;
    meta?: Record<string, string> | null;
    id?: string;
    locality?: RegisterRequest["Locality"];
    service?: Partial<NodeService> | null;
    checks?: readonly Partial<HealthCheck>[] | null;
  } = {},
): RegisterRequest {
  return {
    Datacenter: "dc1",
    ID: id,
    Node,
    Address: address,
    TaggedAddresses: null,
    NodeMeta: meta,
    Service: service === null ? null : { ...DEFAULT_SERVICE, ...service },
    Check: null,
    Checks: checks?.map((check) => ({ ...ZERO_CHECK, Node, ...check })) ?? null,
    Locality: locality,
    SkipNodeUpdate: false,
  };
}

/** Returns the command that applies a `registration`. */
export function register(...args: Parameters<typeof registration>): Command {
  return { type: "Register", body: registration(...args) };
}

export function kvs(
  Op: KvsOp,
  Key: string,
  entry: Partial<DirEntry> = {},
): Extract<Command, { type: "KVS" }> {
  const DirEnt = { ...ZERO_KV_ENTRY, Key, ...entry };
  return { type: "KVS", body: { Datacenter: "dc1", Op, DirEnt } };
}

export function session(Op: "create" | "destroy", of: Partial<Session>): Command {
  return { type: "Session", body: { Datacenter: "dc1", Op, Session: { ...ZERO_SESSION, ...of } } };
}
