/**
 * Selects the address of a service instance or node for a reply: its own or a tagged one, depending
 * on the question type and on `translate_wan_addrs`.
 */
import type { RuntimeConfig } from "../config/index.ts";
import { parseIp, type IpBytes } from "../encoding/go/index.ts";
import {
  portNamed,
  taggedNodeAddress,
  taggedServiceAddress,
  wanPort,
  type AddressPreference,
  type CheckServiceNode,
  type Node,
} from "../model/index.ts";
import type { Name } from "./names.ts";
import { QUERY_TYPES, RECORD_TYPES, type RecordOf } from "./records.ts";

export interface AddressContext {
  readonly config: RuntimeConfig;
  /** The datacenter of the records; empty for the agent's own. */
  readonly datacenter: string;
}

type Located = { readonly PeerName?: string };

function preferenceOf(record: Located, context: AddressContext, type: number): AddressPreference {
  return {
    network: isTranslated(record, context) ? "wan" : "lan",
    ipv4: type !== RECORD_TYPES.AAAA.code,
    ipv6: type !== RECORD_TYPES.A.code,
  };
}

const isTranslated = ({ PeerName }: Located, { config, datacenter }: AddressContext): boolean =>
  config.translateWanAddrs &&
  (Boolean(PeerName) || (datacenter !== "" && datacenter !== config.datacenter));

export function nodeAddress(node: Node, context: AddressContext, type: number): string {
  return taggedNodeAddress(node, preferenceOf(node, context, type));
}

/** Returns an empty string if the instance has no address of its own. */
export function serviceAddress(
  { Service }: CheckServiceNode,
  context: AddressContext,
  type: number,
): string {
  return taggedServiceAddress(Service, preferenceOf(Service, context, type));
}

/**
 * Returns the port of an instance for an SRV record.
 *
 * @param name of a port; undefined for the default port. Only that has a number for other networks
 */
export function servicePort(
  { Service }: CheckServiceNode,
  context: AddressContext,
  name: string | undefined,
): number {
  const port = name === undefined ? Service.Port : (portNamed(Service, name) ?? 0);
  return isTranslated(Service, context) && port === Service.Port ? wanPort(Service) : port;
}

export function addressRecord(name: Name, ip: IpBytes, ttlS: number): RecordOf<"A" | "AAAA"> {
  return { name, type: ip.length === 4 ? "A" : "AAAA", ttlS, data: ip };
}

/**
 * Returns whether the address answers a question of this type. Like Consul, includes addresses for
 * TXT.
 */
export function matchesType(ip: IpBytes, type: number): boolean {
  const own = ip.length === 4 ? RECORD_TYPES.A.code : RECORD_TYPES.AAAA.code;
  return type === own || type === QUERY_TYPES.ANY || type === RECORD_TYPES.TXT.code;
}

/** An IP address, or a name registered in its place. */
export type Host = Readonly<{ kind: "ip"; ip: IpBytes }> | Readonly<{ kind: "name"; text: string }>;

export function parseHost(address: string): Host {
  const ip = parseIp(address);
  return ip === undefined ? { kind: "name", text: address } : { kind: "ip", ip };
}

const HEX_BYTES = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, "0"));

/**
 * Returns lower-case hexadecimal digits: the label of `.addr` names, and a key to compare addresses
 * by.
 */
export function hexOf(bytes: Uint8Array): string {
  let hex = "";
  for (const byte of bytes) hex += HEX_BYTES[byte];
  return hex;
}

/**
 * Parses hexadecimal digits into bytes.
 *
 * @returns undefined if `hex` is not an even number of hexadecimal digits
 */
export function parseHex(hex: string): Uint8Array | undefined {
  if (hex.length % 2 !== 0 || !/^[0-9a-fA-F]*$/.test(hex)) return undefined;
  return Uint8Array.from({ length: hex.length / 2 }, (_, i) =>
    Number.parseInt(hex.slice(2 * i, 2 * i + 2), 16),
  );
}
