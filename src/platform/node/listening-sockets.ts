/** Finds listening TCP sockets in Linux's `/proc` (proc_net(5)), without connecting to them. */
import { open } from "node:fs/promises";
import { BlockList, isIPv6 } from "node:net";
import { endianness, networkInterfaces } from "node:os";
import type { IpAddress } from "../platform.ts";

const TABLES = ["/proc/self/net/tcp", "/proc/self/net/tcp6"];
const ROW = /^ *\d+: ([\dA-F]+):([\dA-F]+) \S+ (\w\w) /;
const LISTEN = "0A";
const WILDCARD = /^[0.:]+$/;
/** The kernel formats only as many rows as a read asks for. */
const CHUNK_BYTES = 4096;

/** The latest read. To end a table, the kernel scans all its slots, even the empty ones. */
let latest: { readonly at: number; readonly tables: Promise<IpAddress[][]> } | undefined;

/** Implements `Network.isListening`. */
export async function isListening({ host, port }: IpAddress, maxAgeMs = 0): Promise<boolean> {
  if (latest === undefined || performance.now() - latest.at >= maxAgeMs) {
    const tables = Promise.all(TABLES.map((path) => readListeners(path).catch(() => [])));
    latest = { at: performance.now(), tables };
  }
  const listeners = (await latest.tables).flat().filter((one) => one.port === port);
  // Interfaces list only one of the loopback addresses.
  if (host.startsWith("127.") && listeners.some((one) => WILDCARD.test(one.host))) return true;

  // The list compares addresses, which have several spellings.
  const served = new BlockList();
  for (const address of listeners.flatMap(addressesOf)) {
    served.addAddress(address, familyOf(address));
  }
  return served.check(host, familyOf(host));
}

const familyOf = (address: string) => (isIPv6(address) ? "ipv6" : "ipv4");

/** Returns the addresses at which a socket accepts connections. */
function addressesOf({ host }: IpAddress): readonly string[] {
  if (!WILDCARD.test(host)) return [host];
  try {
    const own = Object.values(networkInterfaces()).flatMap((list = []) => list);
    return own.map(({ address }) => address).filter((one) => isIPv6(host) || !isIPv6(one));
  } catch {
    // A sandbox can deny the list of interfaces.
    return [];
  }
}

/** Listeners come first in a table, so the connections of a busy machine are never read. */
async function readListeners(path: string): Promise<IpAddress[]> {
  await using file = await open(path);
  const listeners: IpAddress[] = [];
  for await (const line of file.readLines({ highWaterMark: CHUNK_BYTES, autoClose: false })) {
    const [, host = "", port = "", state] = ROW.exec(line) ?? [];
    if (state === LISTEN) {
      listeners.push({ host: decodeHost(host), port: Number.parseInt(port, 16) });
    } else if (state !== undefined) break;
  }
  return listeners;
}

/** The kernel prints an address as words of 32 bits, each in the machine's byte order. */
function decodeHost(hex: string): string {
  const bytes = Buffer.from(hex, "hex");
  if (endianness() === "LE") bytes.swap32();
  return bytes.length === 4 ? bytes.join(".") : bytes.toString("hex").replaceAll(/.{4}\B/g, "$&:");
}
