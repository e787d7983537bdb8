/**
 * Rules for the members of a pool (Consul: agent/consul/merge.go). They are checked for the member
 * list of each push/pull exchange, and for each single member that is reported as alive.
 */
import { RollcallError } from "../../errors/index.ts";
import { ipText, networkContains, parseCidr, unmapIpv4 } from "../../encoding/go/index.ts";
import type { SerfMember } from "../../gossip/serf/index.ts";
import type { Tags } from "../../gossip/serf/wire/index.ts";
import { isAtLeast, PREVIOUS_VERSION } from "../../model/index.ts";
import { serverOf } from "../../rpc/wire/index.ts";

export interface JoiningMember {
  readonly name: string;
  readonly tags: Tags;
  readonly state: "alive" | "suspect" | "dead" | "left";
}
export interface OwnNode {
  readonly nodeName: string;
  readonly nodeId: string;
  readonly datacenter: string;
  readonly segment: string;
  /** Returns the name of the alive member with this node ID. */
  readonly nodeWithId: (id: string) => string | undefined;
  /** Whether the member with this name is alive and has this node ID already. */
  readonly hasId: (name: string, id: string) => boolean;
}

/**
 * The members of a pool that have neither failed nor left, by their node IDs. A search for each new
 * member would take seconds in a large pool.
 */
export class NodeIds {
  readonly #nameOfId = new Map<string, string>();
  readonly #idOfName = new Map<string, string>();

  nameOf(id: string): string | undefined {
    return this.#nameOfId.get(id);
  }

  update({ name, tags, status }: Pick<SerfMember, "name" | "tags" | "status">): void {
    const previous = this.#idOfName.get(name) ?? "";
    if (this.#nameOfId.get(previous) === name) this.#nameOfId.delete(previous);
    this.#idOfName.delete(name);
    const { id } = tags;
    if ((status !== "alive" && status !== "leaving") || id === undefined) return;
    this.#nameOfId.set(id, name);
    this.#idOfName.set(name, id);
  }
}

/** The version of Consul from which node IDs are unique. */
const UNIQUE_IDS_SINCE = [0, 8, 5] as const;

/**
 * Checks addresses against `serf_lan_allowed_cidrs` or `serf_wan_allowed_cidrs`. A node always
 * accepts itself.
 *
 * @throws {RollcallError} `gossip/refused`
 */
export function admitAddresses(
  members: readonly { readonly name: string; readonly addr: Uint8Array }[],
  { ownName, allowed }: { readonly ownName: string; readonly allowed: readonly string[] },
): void {
  if (allowed.length === 0) return;
  const networks = allowed.map(parseCidr).filter((network) => network !== undefined);
  for (const { name, addr } of members) {
    const ip = unmapIpv4(addr);
    if (name === ownName || networks.some((network) => networkContains(network, ip))) continue;
    throw refuse(`Member '${name}': ${ipText(addr)} is not allowed`);
  }
}

/**
 * Checks that joining servers run a release that can work with this one.
 *
 * @throws {RollcallError} `gossip/refused` for a running server of a release before the previous
 *   one
 */
export function admitVersions(members: readonly JoiningMember[]): void {
  for (const { name, tags, state } of members) {
    const version = serverOf(tags)?.RollcallVersion ?? PREVIOUS_VERSION;
    if (state === "dead" || state === "left" || isAtLeast(version, PREVIOUS_VERSION)) continue;
    throw refuse(
      `Member '${name}' runs Rollcall ${version}, which is too old for this version: upgrade all agents to Rollcall ${PREVIOUS_VERSION} first`,
    );
  }
}

/**
 * Checks that members may be in the LAN pool, for example that they belong to this datacenter.
 *
 * @throws {RollcallError} `gossip/refused`, with Consul's text, for the first member that must not
 *   be in the LAN pool
 */
export function admitToLan(members: readonly JoiningMember[], own: OwnNode): void {
  const nameOfId = new Map<string, string>();
  for (const { name, tags, state } of members) {
    const { id = "", role, dc = "", segment = "" } = tags;
    if (id !== "" && state === "left") continue;
    // Consul also compares dead members: a machine that crashed and was renamed could not rejoin
    // for three days.
    if (id !== "" && state !== "dead") {
      const conflict = `Member '${name}' has conflicting node ID '${id}' with`;
      if (id === own.nodeId && name !== own.nodeName) {
        throw refuse(`${conflict} this agent's ID${conflictHelp(own.nodeName, name)}`);
      }
      // Consul compares only the members of one exchange: a copied disk could join and take over
      // the original's node.
      const otherName = nameOfId.get(id) ?? (own.hasId(name, id) ? undefined : own.nodeWithId(id));
      if (otherName !== undefined && otherName !== name) {
        throw refuse(`${conflict} member '${otherName}'${conflictHelp(otherName, name)}`);
      }
      if (hasUniqueId(tags)) nameOfId.set(id, name);
    }
    const isConsul = role === "node" || serverOf(tags) !== undefined;
    if (isConsul && dc !== own.datacenter) {
      throw refuse(`Member '${name}' part of wrong datacenter '${dc}'`);
    }
    if (segment !== own.segment) {
      const expected = `(expected '${own.segment}')`;
      throw refuse(`Member '${name}' part of wrong segment '${segment}' ${expected}`);
    }
  }
}

/**
 * Checks that members may be in the WAN pool.
 *
 * @throws {RollcallError} `gossip/refused` for a member that is not a server
 */
export function admitToWan(members: readonly JoiningMember[]): void {
  for (const { name, tags } of members) {
    if (serverOf(tags) === undefined) throw refuse(`Member '${name}' is not a server`);
  }
}

function conflictHelp(first: string, second: string): string {
  return (
    ': if one machine is a copy of the other, delete "node-id" (and "raft" on a ' +
    "server) from the copy's data directory and restart its agent; if one of them is " +
    `gone, run "rollcall force-leave ${first}" or "rollcall force-leave ${second}" to remove it`
  );
}

function refuse(text: string): RollcallError {
  return new RollcallError("gossip/refused", text);
}

function hasUniqueId({ build = "" }: Tags): boolean {
  const version = /(?<!\d)\d+\.\d+\.\d+/.exec(build)?.[0].split(".").map(Number);
  if (version === undefined) return false;
  for (const [i, wanted] of UNIQUE_IDS_SINCE.entries()) {
    const part = version[i] ?? 0;
    if (part !== wanted) return part > wanted;
  }
  return true;
}
