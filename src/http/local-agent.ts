/** The interface between the HTTP API and its agent. */
import type { Duplex } from "node:stream";
import type { PermissionSource } from "../acl/index.ts";
import type { RuntimeConfig, TokenSlots } from "../config/index.ts";
import type { MemoryBudget } from "../limits/index.ts";
import type {
  CaRoots,
  CheckDefinition,
  CheckServiceNode,
  ClusterCreation,
  DrainNotice,
  HealthCheck,
  IssuedCertificate,
  NodeService,
  ServiceDefinition,
  UserEvent,
  UserEventRequest,
} from "../model/index.ts";
import type {
  AcceptedTls,
  IpAddress,
  LineLogger,
  Logger,
  MetricsInterval,
  Meter,
  Platform,
} from "../platform/index.ts";
import type {
  AgentCache,
  Answer,
  DatacenterMap,
  Delegate,
  ExcludedInstance,
  KeyringResponse,
  ReportFailOpen,
  Snapshots,
} from "../rpc/index.ts";
import type { CallRecorder } from "../rpc/top/index.ts";

/** A service registered with this agent. */
export interface LocalService {
  readonly service: NodeService;
  /** Hash of the definition, 16 hex digits. */
  readonly contentHash: string;
}

export interface Member {
  readonly Name: string;
  readonly Addr: string;
  readonly Port: number;
  readonly Tags: Readonly<Record<string, string>>;
  /** The member's Serf status: 0 is none, 1 alive, 2 leaving, 3 left, and 4 failed. */
  readonly Status: number;
  readonly ProtocolMin: number;
  readonly ProtocolMax: number;
  readonly ProtocolCur: number;
  readonly DelegateMin: number;
  readonly DelegateMax: number;
  readonly DelegateCur: number;
}

export interface KeyringRequest {
  readonly operation: "list" | "install" | "use" | "remove";
  readonly key: string;
  /** Number of other members that relay each response. */
  readonly relayFactor: number;
  /** Whether the WAN pool is left out. */
  readonly localOnly: boolean;
  readonly token: string;
}

export interface BlockingOptions {
  /** Waits for a greater index. 0: does not wait. */
  readonly minIndex: number;
  readonly waitMs: number;
}

/** The `Status` of a live member. */
export const ALIVE = 1;

interface Requested {
  /**
   * The token of the request. The history names it as the author, if the agent can write the change
   * with it.
   */
  readonly callerToken?: string;
}

export interface MaintenanceOptions extends Requested {
  readonly enable: boolean;
  readonly reason: string;
  /**
   * The token with which the maintenance check is written to the catalog; "" for the agent's
   * default token.
   */
  readonly token: string;
}

/**
 * The local agent, as the HTTP handlers use it. Changes of services and checks resolve after they
 * were written to the catalog.
 */
export interface LocalAgent {
  /**
   * Returns why this server is not ready: its condition, or the lack of its vote. Otherwise
   * undefined.
   */
  serverFault(): string | undefined;
  services(): ReadonlyMap<string, LocalService>;
  /** Returns the services that the servers refused to register, each with the text of the error. */
  refusedServices(): readonly { readonly service: NodeService; readonly error: string }[];
  /** Returns a copy of all checks of this agent, by ID. */
  checks(): ReadonlyMap<string, HealthCheck>;
  /**
   * Returns the checks of a service.
   *
   * @param id "": returns the checks of the node
   */
  checksOfService(id: string): readonly HealthCheck[];
  /** Returns the services whose IDs differ from this one at most in case. */
  servicesWithSameId(id: string): readonly LocalService[];
  /** Returns the checks whose IDs differ from this one at most in case. */
  checksWithSameId(id: string): readonly HealthCheck[];
  /** Whether this is the process check of `rollcall run`, and the token has registered it. */
  isWrapperToken(checkId: string, token: string): boolean;
  /**
   * Registers a service with its checks on this agent.
   *
   * @throws {RollcallError} with Consul's text and status for an invalid definition
   */
  registerService(
    definition: ServiceDefinition,
    options: Requested & {
      readonly replaceExistingChecks: boolean;
      readonly source: "local" | "remote";
    },
  ): Promise<void>;
  deregisterService(serviceId: string, callerToken: string): Promise<void>;
  registerCheck(
    definition: CheckDefinition,
    options: Requested & { readonly source: "local" | "remote" },
  ): Promise<void>;
  deregisterCheck(checkId: string, callerToken: string): Promise<void>;
  /**
   * Sets the status of a TTL check, and restarts its TTL.
   *
   * @throws {RollcallError} `CheckID "x" does not have associated TTL`
   */
  updateTtl(
    checkId: string,
    status: "passing" | "warning" | "critical",
    output: string,
    callerToken: string,
  ): Promise<void>;
  setNodeMaintenance(options: MaintenanceOptions): Promise<void>;
  /**
   * Starts or ends the maintenance mode of a service.
   *
   * @throws {RollcallError} 404 `No service registered with ID "x"`
   */
  setServiceMaintenance(serviceId: string, options: MaintenanceOptions): Promise<void>;
  /**
   * Resolves when the definition's hash differs from `hash`, or after `waitMs`. When `signal`
   * aborts, it resolves or rejects with the reason.
   */
  waitForServiceChange(
    serviceId: string,
    hash: string,
    waitMs: number,
    signal: AbortSignal,
  ): Promise<void>;

  /**
   * Sends a user event to the members of a datacenter.
   *
   * @throws {RollcallError} for an invalid filter, or an event too large for a packet
   */
  fireEvent(
    event: UserEventRequest,
    target: { readonly datacenter: string; readonly token: string },
  ): Promise<UserEvent>;
  /** Returns the latest events for this agent, oldest first; a new array after each event. */
  events(): readonly UserEvent[];
  /**
   * Resolves when `events()` is no longer `seen`, or after `waitMs`. When `signal` aborts, it
   * resolves or rejects with the reason.
   */
  waitForEventChange(
    seen: readonly UserEvent[],
    waitMs: number,
    signal: AbortSignal,
  ): Promise<void>;

  /** The notices of instances that are about to stop (agent/pools/drain-notices.ts). */
  readonly drainNotices: {
    readonly index: number;
    list(): readonly DrainNotice[];
    send(service: NodeService): void;
    waitForNotice(waitMs: number, signal: AbortSignal): Promise<void>;
  };

  /** Returns the roots of the service mesh from the agent's cache. */
  caRoots(
    options: BlockingOptions,
    signal: AbortSignal,
  ): Promise<Answer<CaRoots> & { readonly ageMs: number }>;
  /** Returns a service's certificate. `ageMs` is undefined if it was issued for this request. */
  leafCertificate(
    request: BlockingOptions & { readonly service: string; readonly token: string },
    signal: AbortSignal,
  ): Promise<{ readonly certificate: IssuedCertificate; readonly ageMs: number | undefined }>;

  /** Returns the metrics of the last interval. */
  metrics(): MetricsInterval;
  /** Returns the metrics since the agent started. */
  totalMetrics(): MetricsInterval;
  /**
   * Joins a gossip pool through the member at an address.
   *
   * @throws {RollcallError} if no member could be joined; the signal's reason
   */
  join(address: string, pool: "lan" | "wan", signal: AbortSignal): Promise<void>;
  /**
   * Forces a failed member into the status `left`, or with `prune` removes it from the list of
   * members.
   *
   * @param options.pools `wan`: only in the WAN pool
   * @throws {RollcallError} `agent: No node found with name 'x'`
   */
  forceLeave(
    node: string,
    options: { readonly prune: boolean; readonly pools: "all" | "wan" },
  ): Promise<void>;
  members(pool: "lan" | "wan"): readonly Member[];
  /** Returns the coordinates of the known servers in all datacenters. */
  datacenterMaps(): Promise<readonly DatacenterMap[]>;
  /** Returns a response for each gossip pool, the WAN first. `key` is base64, and empty to list. */
  keyring(request: KeyringRequest): Promise<readonly KeyringResponse[]>;
  /** Returns the body of `/v1/agent/self` as plain JSON values. */
  self(): Record<string, unknown>;
  /**
   * Reads the configuration again, and applies the settings that can change while the agent runs.
   *
   * @throws if the new configuration is invalid; the old one stays in use
   */
  reload(): Promise<void>;
  /** Replaces one of the agent's own tokens. `""` removes it. */
  setToken(slot: keyof TokenSlots, token: string): Promise<void>;
  leave(): Promise<void>;
}

/**
 * The instances that a DNS response would contain, and the excluded ones with the reasons
 * (`?explain=dns`).
 */
export interface DnsSelection {
  readonly included: readonly CheckServiceNode[];
  readonly excluded: readonly ExcludedInstance[];
  /** Maximum size of the DNS response, as text. */
  readonly limit: string;
}

/** A live stream of the agent's log. */
export type LogSource = Pick<LineLogger, "subscribe">;

/** The parts of the agent that the HTTP server and its route handlers use. */
export interface HttpContext {
  readonly platform: Platform;
  readonly logger: Logger;
  readonly logs: LogSource;
  readonly meter: Meter;
  readonly memory: MemoryBudget;
  readonly config: () => RuntimeConfig;
  readonly delegate: Delegate;
  /** Like `delegate`, but fails within a few seconds if no server responds at all. */
  readonly statusDelegate?: Delegate;
  readonly cache: AgentCache;
  readonly recorder: CallRecorder;
  readonly snapshots: Snapshots;
  /** Undefined unless the agent is a server with a data directory. */
  readonly clusterCreation?: ClusterCreation | undefined;
  /**
   * Performs the TLS handshake of a connection to the HTTPS port. Resolves with undefined if it
   * failed.
   */
  readonly acceptTls: (
    stream: Duplex,
    peer: IpAddress,
  ) => Promise<Pick<AcceptedTls, "stream" | "protocol"> | undefined>;
  readonly agent: LocalAgent;
  /** Returns the built web UI (scripts/build/build-ui.ts); undefined if it was not built. */
  readonly readWebUi: () => Promise<Uint8Array | undefined>;
  /**
   * Resolves the tokens of requests that the agent answers itself; undefined if access control is
   * disabled.
   */
  readonly permissions: PermissionSource | undefined;
  /** The audit log. Undefined if requests are not audited. */
  readonly audit: AuditLog | undefined;
  readonly reportFailOpen: ReportFailOpen;
  /**
   * Selects the instances of a DNS response from `nodes`; `excluded` are those that the catalog
   * read excluded.
   */
  readonly dnsSelection: (instances: {
    readonly nodes: readonly CheckServiceNode[];
    readonly excluded: readonly ExcludedInstance[];
  }) => DnsSelection;
}

/**
 * A handled request, without the values that can be secret: of its query and its body it has only
 * the names of objects.
 */
export interface AuditedRequest {
  /**
   * The accessor ID of the request's token. It is "" for an unknown token, and without access
   * control.
   */
  readonly accessor: string;
  readonly method: string;
  readonly path: string;
  /** Address of the client, with the port. */
  readonly from: string;
  readonly userAgent: string;
  readonly host: string;
  /** Status of the response; 499 if the client closed the connection before it. */
  readonly status: number;
  readonly isDenied: boolean;
  /** The missing permission of a denied request, if it is known. */
  readonly missing: string;
  /** The objects that the request changes. Empty for a read, whose path names its object. */
  readonly objects: readonly AuditedObject[];
  /** The datacenter that the request names, or "". */
  readonly datacenter: string;
}

export interface AuditedObject extends Readonly<
  Partial<Record<"name" | "id" | "node" | "verb", string | undefined>>
> {
  readonly kind: string;
}

export interface AuditLog {
  write(request: AuditedRequest): void;
}
