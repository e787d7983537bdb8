/** The first phases of a server's start, which all later ones use: the state store, and the connections to other servers. */
import type { RuntimeConfig } from "../config/index.ts";
import { requireAccess } from "../acl/index.ts";
import { messageOf } from "../errors/index.ts";
import {
  type DisposableScope,
  hostPort,
  type Logger,
  type Meter,
  type Platform,
} from "../platform/index.ts";
import type { Peer } from "../raft/index.ts";
import {
  plaintextRpc,
  RpcPool,
  type Delegate,
  type EventFire,
  type KeyringRequest,
  type KeyringResponse,
  type RemoteServer,
  type RpcTls,
  type Snapshots,
} from "../rpc/index.ts";
import { createAclContext } from "./acl-context.ts";
import type { BackupSchedule } from "./backup/index.ts";
import { ChangeLog } from "./change-log.ts";
import { KeyVersions } from "./key-versions.ts";
import type { Consensus } from "./consensus.ts";
import {
  DatacenterRouter,
  forwardKeyringRequest,
  forwardToDatacenter,
} from "./routing/datacenter-router.ts";
import { FeatureGates } from "./feature-gates.ts";
import { LockFences } from "./endpoints/index.ts";
import type { LeaderLoop } from "./leader/leader-loop.ts";
import type { LeaderRoutines } from "./leader/leader-routines.ts";
import { LockDelays } from "./leader/session-timers.ts";
import { PendingInvalidations } from "./pending-invalidations.ts";
import { ServerLookup } from "./routing/server-lookup.ts";
import { ServerMetrics } from "./server-metrics.ts";
import type { ServerPool } from "./server-pool.ts";
import { SERVER_RULES, type ServerRules } from "./server-rules.ts";
import { TokenCatchUp } from "./token-catch-up.ts";
import type { Verifier } from "./verify/index.ts";

export interface ServerOptions {
  readonly platform: Platform;
  readonly logger: Logger;
  readonly meter: Meter;
  readonly config: RuntimeConfig;
  /** Returns the configuration since the last reload; default: `config`. */
  readonly currentConfig?: () => RuntimeConfig;
  readonly nodeId: string;
  readonly pool: ServerPool;
  /** Default: no TLS. */
  readonly tls?: RpcTls;
  /** Called when the server cannot continue. */
  readonly onFailure: (message: string) => void;
  /** Replaces rules of `SERVER_RULES`, in tests only. */
  readonly rules?: Partial<ServerRules> | undefined;
}
/** Parts that later phases create. Callbacks of earlier phases read them, at the earliest when Raft runs. */
interface LaterParts {
  wan: Wan;
  consensus: Consensus;
  delegate: Delegate;
  snapshots: Snapshots;
  /** Undefined if no backups are configured. */
  backups: BackupSchedule | undefined;
  leaderLoop: LeaderLoop;
  routines: LeaderRoutines;
  verifier: Verifier;
}

export type Base = ReturnType<typeof openStore>;

/** Opens the state store and collects what every other phase uses. */
export function openStore(serverOptions: ServerOptions, scope: DisposableScope) {
  const { platform, config, nodeId, pool, meter, currentConfig = () => config } = serverOptions;
  const { clock } = platform;
  const self: Peer = {
    id: nodeId,
    address: hostPort({ host: config.advertiseAddr, port: config.ports.server }),
  };
  const lookup = new ServerLookup(clock, config.datacenter, pool.members());
  const metrics = new ServerMetrics({ clock, meter });
  const rules = { ...SERVER_RULES, ...serverOptions.rules };
  const store = rules.newStore();
  const changes = new ChangeLog({ clock, server: config.nodeName });
  const keyVersions = new KeyVersions({
    maxPerKey: config.limits.kvVersions,
    timeOf: (index) => changes.timeOf(index),
  });
  const logFailure = (error: unknown): void =>
    logger.error("failed to record the history of a change", { error: messageOf(error) });
  store.observe(changes, logFailure);
  store.observe(keyVersions, logFailure);
  const lockFences = new LockFences(rules.acceptsFence);
  store.observe(lockFences);
  const logger = serverOptions.logger.named("server");
  const later = {} as LaterParts;
  /** Handles calls for all datacenters. */
  const delegate: Delegate = {
    call: (method, args, options) => later.delegate.call(method, args, options),
  };
  const callServer: RpcPool["call"] = (server, method, args, options) =>
    later.wan.rpc.call(server, method, args, options);
  const { datacenter, primaryDatacenter } = config;
  const tokenCatchUp = new TokenCatchUp({
    clock,
    store,
    consensus: () => later.consensus,
    isReady: () => later.leaderLoop.isReady,
    leadersIndex: async (timeoutMs) => {
      const leader = remoteLeader({ later, self, lookup });
      if (leader === undefined) return later.consensus.isLeader ? later.consensus.lastIndex : 0;
      return (await callServer(leader, "Status.RaftStats", {}, { timeoutMs })).LastIndex;
    },
    primary:
      datacenter === primaryDatacenter ? undefined : { datacenter: primaryDatacenter, delegate },
  });
  return {
    ...serverOptions,
    currentConfig,
    tls: serverOptions.tls ?? plaintextRpc(platform.network),
    logger,
    scope,
    clock,
    timing: { clock, meter },
    datacenter,
    self,
    lookup,
    gates: new FeatureGates({
      store,
      ownId: nodeId,
      servers: () => lookup.all,
      peerIds: () => later.consensus.members.map(({ id }) => id),
    }),
    metrics,
    rules,
    store,
    changes,
    keyVersions,
    lockFences,
    acl: createAclContext({
      platform,
      logger: logger.named("acl"),
      store,
      config,
      currentConfig,
      delegate,
      replicationStatus: () => later.routines.aclReplicationStatus,
      servers: () => lookup.all,
      callServer,
      catchUp: (secret) => tokenCatchUp.waitFor(secret),
    }),
    tokenCatchUp,
    lockDelays: scope.use(new LockDelays(clock)),
    invalidations: new PendingInvalidations(store, clock),
    status: { isOpen: false, isLeaving: false },
    delegate,
    later,
  };
}

export type Wan = ReturnType<typeof connectDatacenters>;

/** Creates the connection pool to other servers, and the calls to other datacenters. */
export function connectDatacenters(base: Base) {
  const { scope, platform, clock, logger, meter, datacenter, tls, pool, acl, later } = base;
  const rpc = scope.use(
    new RpcPool({
      clock,
      logger: logger.named("rpc"),
      datacenter,
      dial: tls.connect,
      onRefused: tls.refused,
      timeoutMs: () => base.currentConfig().limits.rpcClientTimeoutMs,
    }),
  );
  scope.use(tls.onChange("dialer", () => rpc.replaceConnections()));
  const datacenters = scope.use(
    new DatacenterRouter({
      own: datacenter,
      ownName: pool.wan.ownName,
      random: platform.random.fork("datacenters"),
      members: () => pool.wan.members(),
      subscribe: (listener) => pool.wan.subscribe(listener),
      coordinates: () => pool.wan.coordinates(),
    }),
  );
  const router = { logger, meter, datacenter, datacenters };
  const tokenForOtherDatacenter = (token: string): string =>
    acl?.tokens.tokenForOtherDatacenter(token) ?? token;
  /** Calls a server of another datacenter. */
  const callOtherDatacenter: RpcPool["call"] = (server, method, args, options) => {
    const { Token = "" } = args as { readonly Token?: string };
    if (Token === "") return rpc.call(server, method, args, options);
    const forwarded = { ...(args as object), Token: tokenForOtherDatacenter(Token) } as typeof args;
    return rpc.call(server, method, forwarded, options);
  };
  const wan = {
    rpc,
    tokenForOtherDatacenter,
    callOtherDatacenter,
    datacenters,
    router,
    keyring: async (request: KeyringRequest): Promise<readonly KeyringResponse[]> => {
      await requireKeyringAccess(acl, request);
      return forwardKeyringRequest(
        {
          ...router,
          callLocal: (own) => pool.keyring(own),
          callRemote: (server, args) =>
            callOtherDatacenter(server, "Internal.KeyringOperation", args),
        },
        request,
      );
    },
    fireEvent: async (event: EventFire): Promise<void> => {
      const { Datacenter, Name, Payload, Token } = event;
      if (Datacenter === "" || Datacenter === datacenter) {
        if (acl !== undefined) {
          requireAccess(await acl.tokens.resolve(Token), "event", Name, "write");
        }
        pool.fireConsulEvent(Name, Payload ?? NO_BYTES);
        return;
      }
      await forwardToDatacenter(router, Datacenter, (server) =>
        callOtherDatacenter(server, "Internal.EventFire", event),
      );
    },
  };
  later.wan = wan;
  return wan;
}
const NO_BYTES = new Uint8Array(0);

/** @throws {RollcallError} `request/forbidden` */
async function requireKeyringAccess(
  acl: Base["acl"],
  { Operation, Token }: KeyringRequest,
): Promise<void> {
  if (acl === undefined) return;
  const access = Operation === "list" ? "read" : "write";
  requireAccess(await acl.tokens.resolve(Token), "keyring", "", access);
}

/** Returns the leader's RPC address; undefined if this server is the leader or knows none. */
export function remoteLeader({
  later,
  self,
  lookup,
}: Pick<Base, "later" | "self" | "lookup">): RemoteServer | undefined {
  const { leader } = later.consensus;
  if (leader === undefined || leader.id === self.id) return undefined;
  const name = lookup.byId(leader.id)?.name ?? leader.id;
  return { name, address: leader.address };
}
