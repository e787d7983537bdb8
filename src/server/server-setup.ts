/**
 * The options of a server, and the parts that depend on nothing else: its identity, its peers in
 * the LAN pool, and its state.
 */
import type { RuntimeConfig } from "../config/index.ts";
import type { SkipsType } from "../model/index.ts";
import type { MemoryBudget } from "../limits/index.ts";
import {
  hostPort,
  type DisposableScope,
  type Logger,
  type Meter,
  type Platform,
} from "../platform/index.ts";
import type { Peer } from "../raft/index.ts";
import { plaintextRpc, type RpcTls } from "../rpc/index.ts";
import type { TlsFiles } from "../tls/index.ts";
import { CallRecorder } from "../rpc/top/index.ts";
import { PendingOwners } from "./access/index.ts";
import { LockFences } from "./endpoints/index.ts";
import { skipTypes } from "./consensus/fsm.ts";
import { LockDelays } from "./leader/session-timers.ts";
import { PendingInvalidations } from "./consensus/pending-invalidations.ts";
import { ServerLookup } from "./routing/server-lookup.ts";
import { ServerMetrics } from "./monitoring/server-metrics.ts";
import type { GatewayRoutes, ServerPool } from "./routing/server-pool.ts";
import { SERVER_RULES, type ServerRules } from "./server-rules.ts";
import type { Store } from "./state/index.ts";
import { StorageQuota } from "./quota/storage-quota.ts";

export interface ServerOptions {
  readonly platform: Platform;
  readonly logger: Logger;
  readonly meter: Meter;
  readonly memory: MemoryBudget;
  readonly config: RuntimeConfig;
  /** Returns the configuration since the last reload; default: `config`. */
  readonly currentConfig?: () => RuntimeConfig;
  readonly nodeId: string;
  readonly pool: ServerPool;
  /**
   * The agent's recorder of callers, which also counts HTTP and DNS requests. By default, the
   * server creates its own recorder.
   */
  readonly recorder?: CallRecorder;
  /** The TLS of RPC connections. By default, they are not encrypted. */
  readonly tls?: RpcTls;
  /**
   * Returns the certificates of the port for RPC, for the report of their expiry. Default: none.
   */
  readonly tlsFiles?: () => Pick<TlsFiles, "hasCertificate" | "certificates">;
  /** The routes through mesh gateways. Undefined unless other datacenters are reached that way. */
  readonly gateways?: GatewayRoutes | undefined;
  /** The last index of a log that was imported from Consul; default: 0. */
  readonly importedIndex?: number;
  /** Called when the server cannot continue. */
  readonly onFailure: (message: string) => void;
  /** Replaces rules of `SERVER_RULES`, for tests and `migrate compare`. */
  readonly rules?: Partial<ServerRules> | undefined;
}

/** The options with their defaults, and what nearly all parts of a server use. */
export interface ServerSetup extends Required<Omit<ServerOptions, "gateways">> {
  readonly gateways: GatewayRoutes | undefined;
  readonly rules: ServerRules;
  /** Disposes of the parts when the server stops. */
  readonly scope: DisposableScope;
  readonly self: Peer;
  readonly lookup: ServerLookup;
  readonly metrics: ServerMetrics;
  readonly skipsType: SkipsType;
}

export function createSetup(options: ServerOptions, scope: DisposableScope): ServerSetup {
  const { platform, meter, config, pool } = options;
  const { clock } = platform;
  const address = hostPort({ host: config.advertiseAddr, port: config.ports.server });
  const logger = options.logger.named("server");
  return {
    ...options,
    logger,
    currentConfig: options.currentConfig ?? (() => config),
    tlsFiles: options.tlsFiles ?? (() => ({ hasCertificate: false, certificates: [] })),
    recorder: options.recorder ?? new CallRecorder(clock),
    tls: options.tls ?? plaintextRpc(platform.network),
    gateways: options.gateways,
    importedIndex: options.importedIndex ?? 0,
    rules: { ...SERVER_RULES, ...options.rules },
    scope,
    self: { id: options.nodeId, address },
    lookup: new ServerLookup(clock, config.datacenter, pool.members()),
    metrics: new ServerMetrics({ clock, meter }),
    skipsType: skipTypes(config.skipRecordTypes, logger),
  };
}

/** The state store, and what a server derives from the commands that it proposes and applies. */
export interface LocalState {
  readonly store: Store;
  readonly quota: StorageQuota;
  readonly lockFences: LockFences;
  readonly lockDelays: LockDelays;
  readonly invalidations: PendingInvalidations;
  readonly pendingOwners: PendingOwners;
}

export function createState(setup: ServerSetup): LocalState {
  const { platform, logger, memory, config, currentConfig, rules, scope } = setup;
  const { clock, scheduler } = platform;
  const store = rules.newStore();
  store.limitCache(memory.cache("results", () => store.clearCache()));
  memory.sweeps.add(() => store.sweepCache());
  const lockFences = new LockFences(rules.acceptsFence);
  store.observe(lockFences);
  return {
    store,
    quota: new StorageQuota({
      clock,
      logger,
      store,
      memoryLimitBytes: platform.host.memoryLimitBytes,
      hasAcls: config.acl.enabled,
      configuredBytes: () => currentConfig().limits.storageMaxBytes,
    }),
    lockFences,
    lockDelays: scope.use(new LockDelays(clock)),
    invalidations: new PendingInvalidations(store, scheduler),
    pendingOwners: new PendingOwners(store),
  };
}
