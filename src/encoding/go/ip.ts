/** IP addresses and networks as bytes, parsed and formatted like in Go. */

/**
 * An IP address in 4 or 16 bytes. An IPv4-mapped IPv6 address (`::ffff:10.0.0.1`) is IPv4, like in
 * Go.
 */
export type IpBytes = Uint8Array;

const MAPPED_PREFIX = [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff];
/**
 * The length limit of an address as text. An address has up to 45 characters, or more with leading
 * zeros.
 */
const IP_MAX_CHARS = 64;

/**
 * Parses an IPv4 or IPv6 address.
 *
 * @returns undefined if `text` is not an address; an address with a zone (`fe80::1%eth0`) is not
 */
export function parseIp(text: string): IpBytes | undefined {
  if (text.length > IP_MAX_CHARS) return undefined;
  if (!text.includes(":")) return parseIpv4(text);
  const bytes = parseIpv6(text);
  return bytes && unmapIpv4(bytes);
}

/** Converts an IPv4-mapped IPv6 address to IPv4. */
export const unmapIpv4 = (bytes: Uint8Array): IpBytes =>
  bytes.length === 16 && isMapped(bytes) ? bytes.subarray(12) : bytes;

/**
 * Parses an IP address, and drops the zone that the address of a socket can have, as in
 * `fe80::1%eth0`.
 */
export function parseZonedIp(text: string): IpBytes | undefined {
  return parseIp(text.split("%", 1)[0] ?? "");
}

const isMapped = (bytes: Uint8Array): boolean =>
  MAPPED_PREFIX.every((byte, i) => bytes[i] === byte);

/**
 * Formats an address (RFC 5952): `::` replaces the first of the longest runs of at least two zero
 * groups.
 */
export function ipText(ip: IpBytes): string {
  if (ip.length === 4) return ip.join(".");
  if (isMapped(ip)) return ipText(ip.subarray(12));
  const groups = Array.from(
    { length: 8 },
    (_, i) => ((ip[2 * i] ?? 0) << 8) | (ip[2 * i + 1] ?? 0),
  );
  let run = { start: 0, length: 1 };
  for (let start = 0; start < groups.length; start++) {
    let end = start;
    while (groups[end] === 0) end += 1;
    if (end - start > run.length) run = { start, length: end - start };
  }
  const text = (from: number, to: number): string =>
    groups
      .slice(from, to)
      .map((group) => group.toString(16))
      .join(":");
  if (run.length < 2) return text(0, groups.length);
  return `${text(0, run.start)}::${text(run.start + run.length, groups.length)}`;
}

/** Returns 4 or 6, or 0 if `text` is not an address. */
export function ipVersion(text: string): 0 | 4 | 6 {
  const length = parseIp(text)?.length;
  if (length === 4) return 4;
  return length === 16 ? 6 : 0;
}

function parseIpv4(text: string): IpBytes | undefined {
  const parts = /^(\d{1,3})\.(\d{1,3})\.(\d{1,3})\.(\d{1,3})$/.exec(text);
  if (parts === null) return undefined;
  const ip = new Uint8Array(4);
  for (let at = 0; at < ip.length; at++) {
    const byte = Number(parts[at + 1]);
    if (byte > 255) return undefined;
    ip[at] = byte;
  }
  return ip;
}

function parseIpv6(text: string): Uint8Array | undefined {
  const halves = text.split("::");
  if (halves.length > 2) return undefined;
  // An IPv4 address can only be the end of the whole address.
  if (halves.length === 2 && halves[0]?.includes(".")) return undefined;
  const [head, tail] = halves.map(groupsOf);
  if (head === undefined) return undefined;
  if (halves.length === 1) return head.length === 16 ? Uint8Array.from(head) : undefined;
  if (tail === undefined || head.length + tail.length > 14) return undefined;
  const zeros = Array.from<number>({ length: 16 - head.length - tail.length }).fill(0);
  return Uint8Array.from([...head, ...zeros, ...tail]);
}

/** Returns the bytes of colon-separated groups. The last one may be an IPv4 address. */
function groupsOf(text: string): number[] | undefined {
  if (text === "") return [];
  const bytes: number[] = [];
  const groups = text.split(":");
  for (const [i, group] of groups.entries()) {
    if (/^[0-9a-fA-F]{1,4}$/.test(group)) {
      const value = Number.parseInt(group, 16);
      bytes.push(value >> 8, value & 0xff);
    } else {
      const dotted = i === groups.length - 1 ? parseIpv4(group) : undefined;
      if (dotted === undefined) return undefined;
      bytes.push(...dotted);
    }
  }
  return bytes;
}

export interface Cidr {
  readonly network: IpBytes;
  readonly prefixBits: number;
}

/** The length of the prefix of IPv4-mapped IPv6 addresses. */
const MAPPED_PREFIX_BITS = 96;

/**
 * Parses a network such as `10.0.0.0/8`.
 *
 * @returns undefined if `text` is not `address/bits`
 */
export function parseCidr(text: string): Cidr | undefined {
  const slash = text.indexOf("/");
  const network = slash === -1 ? undefined : parseIp(text.slice(0, slash));
  const digits = text.slice(slash + 1);
  if (network === undefined || !/^\d{1,3}$/.test(digits)) return undefined;
  const isMapped = network.length === 4 && text.includes(":");
  const prefixBits = Number(digits) - (isMapped ? MAPPED_PREFIX_BITS : 0);
  return prefixBits < 0 || prefixBits > network.length * 8 ? undefined : { network, prefixBits };
}

/**
 * Reports whether an address lies in a network.
 *
 * @returns false if one is IPv4 and the other IPv6
 */
export function networkContains({ network, prefixBits }: Cidr, ip: IpBytes): boolean {
  if (ip.length !== network.length) return false;
  return network.every((byte, i) => {
    const bits = Math.min(8, Math.max(0, prefixBits - i * 8));
    return (byte ^ (ip[i] ?? 0)) >> (8 - bits) === 0;
  });
}
