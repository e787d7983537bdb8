/**
 * `<node>.node`: the address of a node, and its metadata as TXT records (RFC 1464, with Consul's
 * escapes).
 */
import type { Node } from "../model/index.ts";
import {
  addressRecord,
  matchesType,
  nodeAddress,
  parseHost,
  type AddressContext,
} from "./choose-address.ts";
import { encodeName, type Name } from "./names.ts";
import { QUERY_TYPES, RECORD_TYPES, type RecordOf, type ResourceRecord } from "./records.ts";
import { reply, toAnswer, type BuiltReply, type ResolveName } from "./reply.ts";

const ADDRESS_TYPES: ReadonlySet<number> = new Set([
  RECORD_TYPES.A.code,
  RECORD_TYPES.AAAA.code,
  QUERY_TYPES.ANY,
]);

export interface NodeQuestion extends AddressContext {
  /** The name in the question, which is the owner of the answers. */
  readonly name: Name;
  readonly type: number;
}

/**
 * Builds the reply to a question about a node.
 *
 * @param resolveName called if the node's address is a name
 */
export async function nodeReply(
  node: Node,
  question: NodeQuestion,
  resolveName: ResolveName,
): Promise<BuiltReply> {
  const { config, name, type } = question;
  const ttlS = config.dns.nodeTtlS;
  const isAddressType = ADDRESS_TYPES.has(type);
  const host = isAddressType ? parseHost(nodeAddress(node, question, type)) : undefined;
  const canonical = host?.kind === "name" ? encodeName(host.text) : undefined;
  const records: ResourceRecord[] = [];
  if (host?.kind === "ip" && matchesType(host.ip, type)) {
    records.push(addressRecord(name, host.ip, ttlS));
  } else if (canonical !== undefined) {
    records.push({ name, type: "CNAME", ttlS, data: canonical }, ...(await resolveName(canonical)));
  }
  const meta = metaRecords(node, name, ttlS);
  const isMetaAnswer = type === QUERY_TYPES.ANY || type === RECORD_TYPES.TXT.code;
  if (isMetaAnswer) records.push(...meta);
  const hasMeta = !isMetaAnswer && isAddressType && config.dns.enableAdditionalNodeMetaTxt;
  return {
    reply: reply({ answers: records.map(toAnswer), additional: hasMeta ? meta : [] }),
    reusable: canonical === undefined,
  };
}

/** The prefix of the metadata keys whose TXT record contains only the value, not `key=value`. */
const PLAIN_KEY_PREFIX = "rfc1035-";

/**
 * The length from which a pair of metadata is omitted, because a record is limited to 64 KiB.
 * Escapes can double the length.
 */
const TEXT_MAX_CHARS = 8192;

export function metaRecords(node: Node, name: Name, ttlS: number): RecordOf<"TXT">[] {
  return Object.entries(node.Meta ?? {})
    .filter(([key, value]) => key.length + value.length < TEXT_MAX_CHARS)
    .map(([key, value]) => ({ name, type: "TXT", ttlS, data: metaText(key, value) }));
}

/**
 * Formats a pair of node metadata as `key=value` for a TXT record. A backtick escapes "=" and outer
 * spaces in the key; backticks are doubled in both.
 */
export function metaText(key: string, value: string): string {
  if (key.toLowerCase().startsWith(PLAIN_KEY_PREFIX)) return value;
  const quoted = key
    .replaceAll("`", "``")
    .replaceAll("=", "`=")
    .replace(/^ +|(?<! ) +$/g, (spaces) => "` ".repeat(spaces.length));
  return `${quoted}=${value.replaceAll("`", "``")}`;
}
