/** The gossip pools, as a server uses them. */
import type { Duplex } from "node:stream";
import type { CheckServiceNode, NetworkCoordinate } from "../../model/index.ts";
import type { IpAddress } from "../../platform/index.ts";
import type { KeyringRequest, KeyringResponse, KnownServer, PoolMember } from "../../rpc/index.ts";

/** The operations on the LAN pool that a server needs. */
export interface ServerPool {
  /** Members in any status, including this server. */
  members(): readonly PoolMember[];
  /**
   * Returns the gossip addresses of the live servers, with which other agents can join the pool.
   */
  joinAddresses(): readonly string[];
  /**
   * Returns the live servers of this datacenter that the agents of `retry_join` and `start_join`
   * know, without joining them. Addresses that do not answer in time are omitted.
   */
  askJoinAddresses(signal: AbortSignal): Promise<readonly KnownServer[]>;
  /** Returns the live servers that the agent on a host knows, without joining it. */
  askAgent(host: string, signal: AbortSignal): Promise<readonly KnownServer[]>;
  /** Joins the agent on a host, in the background. */
  joinAgent(host: string): void;
  /** Makes the next start set the Raft data aside, and join the agent on a host. */
  setDataAsideAtStart(host: string): Promise<void>;
  /** Returns whether this start has done so, which proves that a cluster exists. */
  hasSetDataAside(): boolean;
  /** Returns the servers of other clusters that this agent has met lately outside its pool. */
  otherClusters(): readonly KnownServer[];
  /** Removes the tag `bootstrap`, because a leader does not add a second server with that tag. */
  withdrawBootstrap(): void;
  /** Returns the error text if the pool has refused a live server because of its version. */
  refusalAsOldOf(nodeId: string): string | undefined;
  /** Returns the Consul version of a Raft peer, as this server's data directory has it. */
  storedVersionOf(nodeId: string): string | undefined;
  /** Returns the key that encrypts gossip, in base64; undefined: gossip is not encrypted. */
  primaryKey(): string | undefined;
  /** Announces this server as the new leader to all members. */
  announceLeader(): void;
  forceLeave(name: string): Promise<void>;
  /** Fires a user event; `name` is the one used by Consul agents. */
  fireConsulEvent(name: string, payload: Uint8Array): void;
  /** Makes the agent of a node fetch its tasks from the leader. */
  notifyAgentTask(node: string): void;
  /**
   * Applies a keyring request to this datacenter's pools; to the LAN pool only if it is `LocalOnly`
   * or was forwarded.
   */
  keyring(request: KeyringRequest): Promise<readonly KeyringResponse[]>;
  readonly wan: WanPool;
}
/** The WAN pool: the servers of all datacenters. */
export interface WanPool {
  /** This server's name in the WAN pool. */
  readonly ownName: string;
  /** Members in any status; empty if this server does not use the WAN pool. */
  members(): readonly PoolMember[];
  /** Calls the listener after each change of the members. */
  subscribe(listener: () => void): Disposable;
  coordinates(): ReadonlyMap<string, NetworkCoordinate>;
}

/** The mesh gateways of this datacenter and of the primary one. */
export type KnownGateways = Readonly<Record<"local" | "primary", readonly CheckServiceNode[]>>;

/** The way to the servers of other datacenters in a federation through mesh gateways. */
export interface GatewayRoutes {
  useCatalog(read: () => KnownGateways): void;
  /**
   * Connects to a server of another datacenter through a mesh gateway.
   *
   * @param member the server's name in the WAN pool
   * @param protocol for ALPN
   * @throws {RollcallError} `net/dial`, or the signal's reason
   */
  connect(member: string, protocol: string, signal: AbortSignal): Promise<Duplex>;
  /** Takes a connection to the RPC port that has negotiated one of `GOSSIP_PROTOCOLS`. */
  acceptGossip(protocol: string, stream: Duplex, gateway: IpAddress): void;
}
