/** The methods that servers call on each other, and that do not use the state store. */
import type {
  NodeCoordinate,
  RecordHash,
  ReplicaRequest,
  SignedResponse,
  TableHashes,
} from "../../model/index.ts";
import type { QueryOptions } from "./query.ts";

/** State of the responding server's Raft log. */
export interface RaftStats {
  /**
   * The time since the server's last contact with a leader, as a Go duration. It is "0" on the
   * leader, and "never" without any contact.
   */
  readonly LastContact: string;
  readonly LastTerm: number;
  readonly LastIndex: number;
  /**
   * The server's condition: `behind`, `stalled` or `damaged`. It is empty for a current server, and
   * for Consul.
   */
  readonly Condition: string;
  readonly Reason: string;
  /** The wall clock of the server, in milliseconds since 1970. 0 for Consul. */
  readonly WallMs: number;
  /** The node ID of a server that has no log and is creating none. Otherwise "", as for Consul. */
  readonly ID: string;
}

/** The request of a server for the index that it must apply before it answers reads. */
export interface ReadIndexArgs {
  readonly ID: string;
  readonly Term: number;
  /** Whether one of the reads is consistent: the leader must not rely on its lease. */
  readonly Consistent: boolean;
}

export interface EventFire extends QueryOptions {
  readonly Name: string;
  /** The encoded event, see `encodeConsulUserEvent`. */
  readonly Payload: Uint8Array | null;
}

export interface KeyringRequest extends QueryOptions {
  readonly Operation: "list" | "install" | "use" | "remove";
  /** The key to install, use or remove, in base64. Empty for the operation that lists keys. */
  readonly Key: string;
  /**
   * Whether a server of another datacenter has sent the request, which must then not be forwarded
   * again.
   */
  readonly Forwarded: boolean;
  /** Whether to leave out other datacenters. */
  readonly LocalOnly: boolean;
  readonly RelayFactor: number;
}
/** The combined result of the members of one gossip pool. */
export interface KeyringResponse {
  readonly WAN: boolean;
  readonly Datacenter: string;
  readonly Segment: string;
  /** The message that each node sent with its response, by node name. */
  readonly Messages: Readonly<Record<string, string>> | null;
  /** The number of nodes that have each key. */
  readonly Keys: Readonly<Record<string, number>> | null;
  /** The number of nodes that have each key as their primary one. */
  readonly PrimaryKeys: Readonly<Record<string, number>> | null;
  readonly NumNodes: number;
  readonly Error: string;
}

/** The coordinates of a datacenter's servers in the WAN pool. */
export interface DatacenterMap {
  readonly Datacenter: string;
  readonly AreaID: string;
  readonly Coordinates: readonly NodeCoordinate[] | null;
}

export interface SignArgs {
  /** A certificate signing request in PEM format. */
  readonly CSR: string;
  readonly Datacenter: string;
  /** Secret of the caller's token. */
  readonly Token?: string;
}

/** The steps of a verification of replicas, in their order (server/verify/). */
export interface ReplicaHooks {
  /** Starts to record changes. Returns the lowest index that `hashes` accepts. */
  readonly open: (request: ReplicaRequest) => Promise<number>;
  /** Returns whether this server coordinates the verification. */
  readonly confirm: (request: ReplicaRequest) => boolean;
  readonly hashes: (request: ReplicaRequest) => Promise<readonly TableHashes[]>;
  readonly records: (request: ReplicaRequest) => Promise<readonly RecordHash[]>;
  readonly close: (request: ReplicaRequest) => void;
  /**
   * Marks this server as damaged. Returns false instead if it has already repaired itself for that
   * record.
   */
  readonly repair: (request: ReplicaRequest) => Promise<boolean>;
}

/** The subscription of an agent to the instances of a service. */
export interface FeedArgs {
  /**
   * The datacenter that the subscriber expects at this address. A server of another one refuses,
   * because it does not forward subscriptions. Empty or absent: any datacenter.
   */
  readonly Datacenter?: string;
  readonly ServiceName: string;
  /** Selects the instances of `Health.ConnectNodes`. */
  readonly Connect: boolean;
  readonly Token: string;
  /** The index of the instances that the subscriber has; 0 if it has none. */
  readonly Index: number;
  /** Asks for compressed events. */
  readonly Deflate?: boolean;
  /**
   * Whether the subscriber answers DNS lookups from the feed. A server accepts only a limited
   * number of such subscriptions.
   */
  readonly IsDns?: boolean;
  /** Whether the subscription serves only queries with `QueryOptions.IsRefresh`. */
  readonly IsRefresh?: boolean;
}

/** The stream of a call that sends messages before its reply. */
export interface PushStream {
  /**
   * Returns whether a message may be pushed now. If not, it calls `retry` once that may have
   * changed.
   */
  hasRoom(retry: () => void): boolean;
  /**
   * Sends a message to the caller while its call is still running.
   *
   * @param message begins with `PUSH_HEADER`. Many streams can share it.
   */
  push(message: Uint8Array): void;
}

export interface ServerHooks {
  feed(request: FeedArgs, stream: PushStream | undefined, signal: AbortSignal): Promise<void>;
  /**
   * Signs the certificate of a client agent, for `auto_encrypt`.
   *
   * @throws {RollcallError} `request/refused` if `auto_encrypt.allow_tls` is not set
   */
  signClientAgent(request: SignArgs, signal: AbortSignal): Promise<SignedResponse>;
  raftStats(): RaftStats;
  readIndex(request: ReadIndexArgs): Promise<number>;
  replica(): ReplicaHooks;
  /** Broadcasts the event in this datacenter. */
  fireEvent(request: EventFire, signal: AbortSignal): Promise<void>;
  keyring(request: KeyringRequest, signal: AbortSignal): Promise<readonly KeyringResponse[]>;
  datacenterMaps(): readonly DatacenterMap[];
}
