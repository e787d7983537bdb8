/** Converts Serf members for the API and for the leader. */
import { sortedEntries } from "../../collections/index.ts";
import { ipText } from "../../encoding/go/index.ts";
import { wireMemberOf, type MemberEventKind, type SerfMember } from "../../gossip/serf/index.ts";
import type { Member } from "../../http/index.ts";
import { hostPort } from "../../platform/index.ts";
import { knownServer, type PoolMember } from "../../rpc/index.ts";
import { serverOf } from "../../rpc/wire/index.ts";

export function toApiMember(member: SerfMember): Member {
  return {
    ...wireMemberOf(member),
    Addr: ipText(member.addr),
    Tags: Object.fromEntries(sortedEntries(member.tags)),
  };
}

/**
 * Converts a Serf member into the form that the server uses.
 *
 * @param event the event about the member, if any
 */
export function toPoolMember(member: SerfMember, event?: MemberEventKind): PoolMember {
  const { name, addr, tags, status } = member;
  return {
    name,
    address: ipText(addr),
    tags,
    status: event === "reap" ? "reaped" : status === "none" ? "failed" : status,
    ...(member.isForcedOut && { isForcedOut: true }),
    protocol: {
      current: member.protocolCur,
      min: member.protocolMin,
      max: member.protocolMax,
    },
  };
}

/**
 * Returns the names of the servers that monitor external nodes: this one, and those with the
 * feature `en`. Consul's servers do not have it.
 */
export function externalNodeServers(
  members: readonly SerfMember[],
  { datacenter, ownName }: { readonly datacenter: string; readonly ownName: string },
): readonly string[] {
  return members.flatMap(({ name, tags, status }) => {
    const server = status === "alive" ? serverOf(tags) : undefined;
    const isMonitoring = name === ownName || server?.Features["en"] === 1;
    return server?.Datacenter === datacenter && isMonitoring ? [name] : [];
  });
}

/** Returns the gossip addresses of the live servers. */
export const serverGossipAddresses = (members: readonly SerfMember[]): readonly string[] =>
  members
    .filter(({ status, tags }) => status === "alive" && serverOf(tags) !== undefined)
    .map(({ addr, port }) => hostPort({ host: ipText(addr), port }));

/** Returns the RPC addresses of the live servers. */
export function serverAddresses(members: readonly SerfMember[]): readonly string[] {
  return members
    .map((member) => knownServer(toPoolMember(member)))
    .filter((server) => server?.status === "alive")
    .flatMap((server) => server?.address ?? []);
}
