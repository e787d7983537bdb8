/** The handlers of RPC methods, and the parts of a server that they use. */
import type { ResolvedToken } from "../../acl/index.ts";
import { refused, RollcallError } from "../../errors/index.ts";
import type { MemoryBudget } from "../../limits/index.ts";
import type {
  AclRecording,
  AclReplicationStatus,
  BackupStatus,
  NotifyTest,
  ReportsRequest,
  ServerReport,
  StorageUsage,
  Top,
  TopRequest,
  UsageExchange,
  UsageReport,
  UsageRequest,
  Verification,
  Command,
  HistoryPurge,
  PurgeStatus,
  ServerPurge,
  KvReplication,
  KvReplicationState,
  NodeCoordinate,
  Peering,
  ReceivedConfig,
  ServerState,
  SourceIdentity,
  TxnOp,
} from "../../model/index.ts";
import type { OrderedFailover, Platform } from "../../platform/index.ts";
import type {
  AclRecordQuery,
  Answer,
  MethodName,
  Methods,
  PreparedQueryRemoteExecution,
  PreparedQueryResult,
  QueryMeta,
} from "../../rpc/index.ts";
import type { FilteredValues, PendingOwners, TokenResolver } from "../access/index.ts";
import type { CertificateAuthority } from "../ca/index.ts";
import type { History, PurgeTarget } from "../history/index.ts";
import type { Logins } from "../login/index.ts";
import type { Gates } from "../gates/feature-gates.ts";
import type { ApplyResult, CommandStamp, Store } from "../state/index.ts";
import type { AgentTasks } from "./agent-tasks.ts";
import type { LockFences } from "./lock-fences.ts";
import type { LockQueues } from "./lock-queues.ts";
import type { MissedRestores } from "./missed-restores.ts";
import type { TimerBuckets } from "./timer-buckets.ts";

/**
 * The datacenter of the arguments is this server's.
 *
 * @param caller undefined if access control is disabled, or the method needs no token
 */
export type Handler<M extends MethodName> = (
  context: HandlerContext,
  args: Methods[M]["args"],
  signal: AbortSignal | undefined,
  caller?: ResolvedToken,
) => Promise<Methods[M]["reply"]> | Methods[M]["reply"];

/**
 * The handlers of all methods of a resource, such as "KVS", or of those with a common prefix, such
 * as "ACL.Token".
 */
export type Handlers<Prefix extends string> = {
  readonly [
    M in Extract<MethodName, `${Prefix}.${string}` | `${Prefix & `${string}.${string}`}${string}`>
  ]: Handler<M>;
};

/** The part of a stamp that names the caller. */
type Author = Partial<Pick<CommandStamp, "accessorId" | "source" | "isCallerUnknown">>;

/**
 * The facts about a write that the storage quota and the command's stamp need, and that the command
 * itself lacks.
 */
export interface CommandOrigin extends Author {
  /** The command deletes by rewriting other records, and is always accepted. */
  readonly isDelete?: boolean;
  /** The secret of the caller that writes keys or sessions. */
  readonly token?: string | undefined;
}

/** The parts of a server that the handlers of RPC methods use. */
export interface EndpointContext {
  readonly platform: Pick<Platform, "clock" | "random" | "scheduler">;
  readonly memory: MemoryBudget;
  readonly datacenter: string;
  readonly settings: EndpointSettings;

  readonly store: Store;
  readonly missedRestores: MissedRestores;
  /** The services that checks can get from commands in flight. */
  readonly pendingChecks: Pick<PendingOwners, "serviceIdsOfCheck">;
  /** Appends a command to the Raft log; resolves when it was applied to this server's store. */
  readonly apply: (command: Command, origin?: CommandOrigin) => Promise<ApplyResult>;
  readonly gates: Gates;
  readonly history: History;
  readonly purges: Purges;
  readonly locks: Locks;
  /** Collects coordinates, which are written in batches. */
  readonly coordinates: { update(coordinate: NodeCoordinate): void };
  readonly agentTasks: AgentTasks;

  readonly leadership: Leadership;
  readonly datacenters: Datacenters;
  readonly replication: Replication;
  readonly reports: Reports;

  /** The parts that the handlers of ACL methods use. Undefined if access control is disabled. */
  readonly acl?: AclContext | undefined;
  /** The mesh's certificate authority. Undefined if the service mesh is disabled. */
  readonly ca?: CaContext | undefined;
  /** The parts that the handlers of peerings use. Undefined if cluster peering is disabled. */
  readonly peering?: PeeringContext | undefined;
  /**
   * The parts that answer `auto_config` requests. Undefined if this server does not configure
   * client agents.
   */
  readonly autoConfig?: AutoConfigContext | undefined;
}
/** The settings of this server that handlers read. A reload does not change them. */
export interface EndpointSettings {
  /** The IP address of this server. */
  readonly address?: string;
  readonly defaultQueryTimeMs: number;
  readonly maxQueryTimeMs: number;
  readonly sessionTtlMinMs: number;
  /** The rule for connections without an intention. With "", the default policy of ACLs applies. */
  readonly defaultIntentionPolicy: "" | "allow" | "deny";
}
/** The state of locks that this server holds outside of its store. */
export interface Locks {
  readonly fences: Pick<LockFences, "isCurrent">;
  readonly queues: LockQueues;
  /** Returns the milliseconds until the key may be locked; 0 if it may be locked now. */
  readonly delayMs: (key: string) => number;
  /**
   * Waits for commands in flight that may start a lock delay of these keys; returns undefined if
   * there are none. A lock command must be proposed in the same turn of the event loop as that
   * answer.
   *
   * @param ops the operations, if the command is a transaction
   */
  readonly pendingDelay: (
    keys: readonly string[],
    ops?: readonly TxnOp[],
  ) => Promise<void> | undefined;
}
/** The replication of keys from other datacenters. */
export interface Replication {
  /** Key prefixes that are replicated from another datacenter: clients must not write them here. */
  readonly readOnlyPrefixes: readonly KvReplication[];
  /** Returns the state of each replicated prefix; empty unless this server leads. */
  readonly states: () => readonly KvReplicationState[];
  /** Returns the identity of this datacenter as a source. Only the leader can call it. */
  readonly identity: () => Promise<SourceIdentity>;
}
/** The reports that operators request about this server, or about all servers. */
export interface Reports {
  readonly backups: () => Promise<BackupStatus>;
  /** Returns the servers, with their health as the leader has checked it. */
  readonly serverHealth: () => Promise<readonly ServerState[]>;
  readonly storage: () => StorageUsage;
  /** Collects the report of each server. */
  readonly servers: (request: ReportsRequest) => Promise<readonly ServerReport[]>;
  /** Sends a test message to each receiver of notifications. */
  readonly testReceivers: (request: ReportsRequest) => Promise<NotifyTest>;
  /** Records the callers of all servers for a while, for `rollcall top`. */
  readonly top: (query: TopRequest, signal?: AbortSignal, caller?: ResolvedToken) => Promise<Top>;
  readonly usage: {
    report(query: UsageRequest, signal?: AbortSignal, caller?: ResolvedToken): Promise<UsageReport>;
    exchange(request: UsageExchange): Promise<string>;
    takeOver(request: UsageExchange): Promise<void>;
  };
  /** Compares the state of all servers. */
  readonly verifyReplicas: (token: string) => Promise<Verification>;
}
/** The mesh's certificate authority. */
export interface CaContext {
  /** Loads the code of the authority at the first call. Only the leader can use it. */
  readonly authority: () => Promise<CertificateAuthority>;
  /** Resolves once the leader has tried to create the authority; at once if it exists. */
  readonly created: () => Promise<void>;
  /** Whether client agents get their certificates from it, with `auto_encrypt` or `auto_config`. */
  readonly signsAgents: boolean;
}
export interface PeeringContext {
  /** Loads the code at the first call. Only the leader can use it. */
  readonly load: () => Promise<PeeringWrites>;
  /** Adds the state of the stream, if this server leads. */
  readonly withStatus: (peering: Peering) => Peering;
}
type Write<M extends MethodName> = (args: Methods[M]["args"]) => Promise<Methods[M]["reply"]>;
export interface PeeringWrites {
  readonly generateToken: Write<"Peering.GenerateToken">;
  readonly establish: Write<"Peering.Establish">;
  readonly exchangeSecret: Write<"Peering.ExchangeSecret">;
  readonly delete: Write<"Peering.Delete">;
}
/** Access control, and what the handlers of ACL methods need besides the state store. */
export interface AclContext {
  readonly tokens: TokenResolver;
  /** The owners that records can get from commands in flight. */
  readonly pending: PendingOwners;
  readonly filtered: FilteredValues;
  /** Returns the name and the settings of this server, for an expanded token. */
  readonly describeResolver: () => Readonly<
    Record<"ResolvedByAgent" | "AgentACLDefaultPolicy" | "AgentACLDownPolicy", string>
  >;
  /** The state of the replication from the primary datacenter, as the leader knows it. */
  readonly replicationStatus: () => AclReplicationStatus;
  /** Whether `list` permission is required to read the keys under a prefix. */
  readonly requiresKeyList: boolean;
  /** The file that allows another bootstrap. */
  readonly bootstrapReset: BootstrapReset;
  /**
   * Records what a token uses, on this server and unless `Forwarded` on all others of the
   * datacenter.
   */
  readonly record: (query: AclRecordQuery) => Promise<AclRecording>;
  /** Loads the code for auth methods at the first call. */
  readonly logins: () => Promise<Logins>;
}
/** The settings that a server sends to client agents with `auto_config`. */
export interface AutoConfigContext {
  /**
   * Checks the JWT with which a client agent requests its configuration.
   *
   * @throws {RollcallError} `request/forbidden` if the JWT does not prove that the caller is the
   *   node
   */
  authorize(node: string, jwt: string): Promise<void>;
  /** Returns the settings that all client agents get. */
  settings(): Pick<ReceivedConfig, "PrimaryDatacenter" | "Gossip" | "TLS"> & {
    readonly ACL: NonNullable<ReceivedConfig["ACL"]>;
  };
  /** Returns the authorities of the servers' own certificates: PEM. */
  authorities(): readonly string[];
}
export interface BootstrapReset {
  /** Returns the index in the file; undefined without a file or a number in it. */
  read(): Promise<number | undefined>;
  remove(): Promise<void>;
}
export interface HandlerContext extends EndpointContext {
  readonly timeouts: TimerBuckets;
}
export interface Leadership {
  /** RPC address of the leader, `host:port`; empty without a leader. */
  leader(): string;
  peers(): readonly string[];
  /** The age of this server's state, in milliseconds. See `Consensus.stateAgeMs`. */
  stateAgeMs(): number;
  /** The Raft configuration as this server knows it. */
  servers(): readonly ServerState[];
  /** Index of the log entry with that configuration. */
  serversIndex(): number;
  /**
   * Transfers leadership to a server, or to the one with the most complete log. Resolves after
   * stepping down.
   */
  transferTo(id: string | undefined): Promise<void>;
  /** Removes a server from the Raft configuration. */
  removePeer(id: string): Promise<void>;
  /** Restarts the TTL of a session, on the leader. Returns false if the TTL has run out. */
  renewSession(sessionId: string): boolean;
  /** Deletes the history on all servers. Call it only on the leader. */
  purgeHistory(token: string): Promise<HistoryPurge>;
}
export interface Purges {
  /** Commits the record of a purge. Call it only on the leader. */
  start(target: PurgeTarget): Promise<void>;
  /** Asks all servers for the progress of the latest purge of a key or prefix. */
  report(target: PurgeTarget, token: string): Promise<PurgeStatus>;
  /** Waits briefly for this server to complete a purge, and returns its progress. */
  reportOwn(purge: Readonly<{ ID: string; Index: number; WallMs: number }>): Promise<ServerPurge>;
}
export interface Datacenters {
  /**
   * Returns the names of all known datacenters: this one first, then the others from near to far.
   */
  names(): readonly string[];
  /**
   * Runs a prepared query in another datacenter.
   *
   * @throws {RollcallError} if no server of that datacenter responds, or the error of the one that
   *   does
   */
  execute(
    args: PreparedQueryRemoteExecution,
    signal: AbortSignal | undefined,
  ): Promise<Answer<PreparedQueryResult>>;
  /** Tracks which failover targets of prepared queries are silent. */
  readonly failover: OrderedFailover;
}

/**
 * Returns a context whose commands name an author. Handlers get one for their caller, unless they
 * resolve the token themselves.
 */
export const withAuthor = <C extends EndpointContext>(context: C, author: Author): C => ({
  ...context,
  apply: (command, origin) => context.apply(command, { ...author, ...origin }),
});

/**
 * Returns the parts for the handlers of ACL methods, which exist only if access control is enabled.
 *
 * @throws {RollcallError} `feature/disabled`
 */
export function aclOf({ acl }: EndpointContext): AclContext {
  if (acl === undefined) throw new RollcallError("feature/disabled", "ACL support disabled");
  return acl;
}

/**
 * Returns the certificate authority, which exists only if the service mesh is enabled.
 *
 * @throws {RollcallError} `request/refused`
 */
export function caOf({ ca }: EndpointContext): CaContext {
  if (ca === undefined) throw refused("Connect must be enabled in order to use this endpoint");
  return ca;
}

/** The prefix that Consul gives the error of a refused command for keys or prepared queries. */
export const APPLY_FAILED = "raft apply failed: ";

/**
 * Returns the result of a command.
 *
 * @throws {RollcallError} with the prefix, if the store refused it
 */
export function valueOf(
  result: ApplyResult,
  prefix = "",
): Extract<ApplyResult, { readonly kind: "done" }>["value"] {
  if (result.kind !== "refused") return result.value;
  const { error } = result;
  throw prefix === "" ? error : new RollcallError(error.code, prefix + error.message);
}

export const metaOf = ({ leadership }: EndpointContext, Index: number): QueryMeta => ({
  Index,
  KnownLeader: leadership.leader() !== "",
  LastContactMs: leadership.stateAgeMs(),
});

/** Whether a connection without an intention is allowed. */
export const allowsByDefault = ({
  acl,
  settings: { defaultIntentionPolicy },
}: EndpointContext): boolean =>
  defaultIntentionPolicy === ""
    ? acl === undefined || acl.tokens.allowsByDefault
    : defaultIntentionPolicy === "allow";
