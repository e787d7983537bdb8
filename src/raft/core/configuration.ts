/**
 * The servers of a cluster. A configuration changes by one server at a time (thesis §4.1), so that
 * any majority before a change overlaps with any majority after it.
 *
 * A configuration takes effect when it is appended, not when it is committed. raft-log.ts keeps the
 * earlier ones that a truncation can restore.
 */
import { unreachable } from "../../errors/index.ts";
import type { Entry } from "./entry.ts";
import * as wire from "../wire/index.ts";

/** The node ID, which does not change with the address. */
export type ServerId = string;
/** Nonvoters receive the log. They do not vote, campaign or count towards a quorum. */
export type Suffrage = "voter" | "nonvoter";
export interface Server {
  readonly id: ServerId;
  /** The address of the server's RPC port, as "ip:port". */
  readonly address: string;
  readonly suffrage: Suffrage;
}
export interface Configuration {
  readonly servers: readonly Server[];
}

export type Change =
  | Readonly<{ kind: "addVoter" | "addNonvoter"; id: ServerId; address: string }>
  | Readonly<{ kind: "demote" | "remove"; id: ServerId }>;

export const NO_SERVERS: Configuration = { servers: [] };

export function serverOf({ servers }: Configuration, id: ServerId): Server | undefined {
  return servers.find((server) => server.id === id);
}

export function isVoter(configuration: Configuration, id: ServerId): boolean {
  return serverOf(configuration, id)?.suffrage === "voter";
}

export function votersOf({ servers }: Configuration): readonly Server[] {
  return servers.filter(({ suffrage }) => suffrage === "voter");
}

/**
 * Returns the configuration after `change`, or the same object if nothing changes. As in
 * hashicorp/raft.
 */
export function nextConfiguration(configuration: Configuration, change: Change): Configuration {
  const { servers } = configuration;
  const known = serverOf(configuration, change.id);
  const instead = (server: Server): Configuration => ({
    servers: servers.map((other) => (other.id === server.id ? server : other)),
  });
  switch (change.kind) {
    case "addVoter":
    case "addNonvoter": {
      const { id, address } = change;
      const wanted = change.kind === "addVoter" ? "voter" : "nonvoter";
      if (known === undefined) return { servers: [...servers, { id, address, suffrage: wanted }] };
      // Adding a voter as nonvoter does not remove its vote; demoting does.
      const suffrage = known.suffrage === "voter" ? "voter" : wanted;
      if (known.address === address && known.suffrage === suffrage) return configuration;
      return instead({ id, address, suffrage });
    }
    case "demote":
      if (known?.suffrage !== "voter") return configuration;
      return instead({ ...known, suffrage: "nonvoter" });
    case "remove":
      if (known === undefined) return configuration;
      return { servers: servers.filter(({ id }) => id !== change.id) };
    default:
      return unreachable(change);
  }
}

/** Returns the reason why a configuration is invalid, or undefined. */
export function checkConfiguration(configuration: Configuration): string | undefined {
  const ids = new Set<string>();
  const addresses = new Set<string>();
  for (const { id, address } of configuration.servers) {
    if (id === "") return "empty ID in configuration";
    if (address === "") return "empty address in configuration";
    if (ids.has(id)) return `found duplicate ID in configuration: ${id}`;
    if (addresses.has(address)) return `found duplicate address in configuration: ${address}`;
    ids.add(id);
    addresses.add(address);
  }
  return votersOf(configuration).length === 0
    ? "need at least one voter in configuration"
    : undefined;
}

/**
 * Returns the highest value that a majority of the voters has reached; -Infinity without voters.
 */
export function quorumValue(values: readonly number[], majority: number): number {
  let highest = Number.NEGATIVE_INFINITY;
  // A leader needs this several times for each write, and counting a few values beats sorting them.
  for (const value of values) {
    let count = 0;
    for (const other of values) if (other >= value) count += 1;
    if (count >= majority && value > highest) highest = value;
  }
  return highest;
}

export function toWireConfiguration({ servers }: Configuration): wire.Configuration {
  return {
    Servers: servers.map(({ id, address, suffrage }) => ({
      Suffrage: wire.SUFFRAGES.indexOf(suffrage),
      ID: id,
      Address: address,
    })),
  };
}

export function fromWireConfiguration({ Servers }: wire.Configuration): Configuration {
  const servers = Servers.map(({ Suffrage, ID, Address }): Server => {
    return { id: ID, address: Address, suffrage: Suffrage === 0 ? "voter" : "nonvoter" };
  });
  return { servers };
}

export function encodeConfiguration(configuration: Configuration): Uint8Array {
  return wire.encodeConfiguration(toWireConfiguration(configuration));
}

/**
 * Decodes the list of servers in a configuration entry or a snapshot.
 *
 * @throws {RollcallError} `wire/malformed`
 */
export function decodeConfiguration(data: Uint8Array, maxElements?: number): Configuration {
  return fromWireConfiguration(wire.decodeConfiguration(data, maxElements));
}

/**
 * Decodes the configuration that a log entry contains. Returns undefined for other entry types.
 *
 * @throws {RollcallError} `wire/malformed`
 */
export function configurationOf({ type, data }: Entry): Configuration | undefined {
  if (type === "configuration") return decodeConfiguration(data);
  if (type !== "addPeer" && type !== "removePeer") return undefined;
  // These legacy entries contain only addresses, so each server gets its address as its ID.
  const servers = wire.decodePeers(data).map((address): Server => {
    return { id: address, address, suffrage: "voter" };
  });
  return { servers };
}
