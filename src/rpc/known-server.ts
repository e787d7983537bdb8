/** The servers among the members of a gossip pool. */
import { type Tags } from "../gossip/serf/wire/index.ts";
import { hostPort, type IpAddress } from "../platform/index.ts";
import { serverOf, type ConsulServer } from "./wire/index.ts";

export interface PoolMember {
  readonly name: string;
  /** An IP address as text. */
  readonly address: string;
  readonly tags: Tags;
  /** The status in gossip, or `foreign` for a live server that belongs to another cluster. */
  readonly status: "alive" | "leaving" | "left" | "failed" | "reaped" | "foreign";
  /** Whether it was forced to leave before its failure was detected, and so was never `failed`. */
  readonly isForcedOut?: true;
  readonly protocol: { readonly current: number; readonly min: number; readonly max: number };
}

/** A server that can be called. Connections are shared by name and address. */
export interface RemoteServer {
  readonly name: string;
  /** The address of the server's RPC port, as `host:port`. */
  readonly address: string;
  /** The datacenter of the server. The default is the caller's. */
  readonly datacenter?: string;
  /** The server's gossip tags. Absent if the caller does not know them. */
  readonly tags?: Partial<ConsulServer>;
}
export interface KnownServer extends RemoteServer {
  readonly id: string;
  readonly status: PoolMember["status"];
  readonly tags: ConsulServer;
}

/** Returns whether the tags of a server show that it runs Consul; false if they are unknown. */
export const isConsul = ({ tags }: RemoteServer): boolean =>
  tags?.Features !== undefined && tags.Features["pv"] === undefined;

/**
 * Returns the version of a server that is known to run Consul, and otherwise undefined. Unlike
 * `isConsul`, it excludes a development agent, which announces only the features of Consul.
 */
export const consulReleaseOf = (server: RemoteServer): string | undefined =>
  isConsul(server) && server.tags?.RollcallVersion === undefined ? server.tags?.Version : undefined;

/**
 * Returns the server that the tags of a member describe.
 *
 * @returns undefined for a member that is not a server
 */
export function knownServer({
  name,
  address,
  status,
  tags,
}: Omit<PoolMember, "protocol">): KnownServer | undefined {
  const server = serverOf(tags);
  if (server === undefined) return undefined;
  const at = hostPort({ host: address, port: server.Port });
  const datacenter = server.Datacenter;
  return { name, id: server.NodeID, address: at, datacenter, status, tags: server };
}

/**
 * Splits an address into its host and its port.
 *
 * @param text `host:port`, with brackets around an IPv6 address
 */
export function ipAddress(text: string): IpAddress {
  const colon = text.lastIndexOf(":");
  const host = text.slice(0, colon).replace(/^\[(.*)\]$/, "$1");
  return { host, port: Number(text.slice(colon + 1)) };
}

/** Returns a server as Consul logs it: `s1 (Addr: tcp/10.0.0.1:8300) (DC: dc1)`. */
export const serverLogName = ({ name, address, tags }: KnownServer): string =>
  `${name} (Addr: tcp/${address}) (DC: ${tags.Datacenter})`;
