/**
 * Finds instances of a service in the local network with multicast DNS (RFC 6762, "one-shot
 * queries", §5.1). Queries are sent over IPv4; responses can contain addresses of both versions.
 */
import { encodeName, isWithin, readName, textOf } from "../dns/index.ts";
import { RollcallError } from "../errors/index.ts";
import { ipText, parseDuration, MILLISECOND } from "../go/index.ts";
import { DisposableScope, hostPort, pause } from "../platform/index.ts";
import { flagOf, type FindAddresses } from "./cloud.ts";

const GROUP = { host: "224.0.0.251", port: 5353 };
const DEFAULT_TIMEOUT = "5s";
/** The largest number of responses that are read. Later ones are ignored. */
const RESPONSES_MAX = 1000;

const TYPES = { A: 1, PTR: 12, AAAA: 28, SRV: 33 } as const;
const CLASS_IN = 1;
const HEADER_BYTES = 12;

export const findMdnsAddresses: FindAddresses = async ({ platform, signal }, args) => {
  const { network, clock } = platform;
  const service = `${args.get("service") ?? ""}.${args.get("domain") ?? "local"}`;
  const name = encodeName(service.replace(/\.{2,}/g, "."));
  if (name === undefined) throw new Error(`invalid service name ${service}`);
  const timeout = parseDuration(args.get("timeout") ?? DEFAULT_TIMEOUT);
  if (timeout === undefined) throw new Error("timeout must be a duration, such as 5s");
  const versions = { v4: flagOf(args, "v4", true), v6: flagOf(args, "v6", true) };

  const responses: Uint8Array[] = [];
  await using scope = new DisposableScope();
  for (const { address, internal } of network.interfaces()) {
    if (internal || address.includes(":")) continue;
    // Datagrams to the group leave through the interface of the socket's address.
    const socket = await network.bindDatagram({ host: address, port: 0 }, (bytes) => {
      if (responses.length < RESPONSES_MAX) responses.push(bytes);
    });
    scope.use(socket);
    socket.send(encodeQuestion(name), GROUP);
  }
  await pause(clock, timeout / MILLISECOND, signal);
  return locate(responses, name, versions);
};

function encodeQuestion(name: Uint8Array): Uint8Array {
  const header = new Uint8Array(HEADER_BYTES);
  header[5] = 1; // One question.
  return Buffer.concat([header, name, Uint8Array.of(0, TYPES.PTR, 0, CLASS_IN)]);
}

/** The records of all responses, by name. */
interface Records {
  readonly services: Map<string, { readonly target: string; readonly port: number }>;
  readonly v4: Map<string, string>;
  readonly v6: Map<string, string>;
}

/**
 * Returns one address with port for each instance, IPv6 if possible. Ignores malformed responses.
 */
export function locate(
  responses: readonly Uint8Array[],
  service: Uint8Array,
  versions: { readonly v4: boolean; readonly v6: boolean },
): readonly string[] {
  const records: Records = { services: new Map(), v4: new Map(), v6: new Map() };
  for (const response of responses) {
    try {
      readRecords(response, service, records);
    } catch (error) {
      if (!(error instanceof RollcallError)) throw error;
    }
  }
  const addresses = [...records.services.values()].flatMap(({ target, port }) => {
    const v6 = versions.v6 ? records.v6.get(target) : undefined;
    const host = v6 ?? (versions.v4 ? records.v4.get(target) : undefined);
    return host === undefined ? [] : [hostPort({ host, port })];
  });
  return [...new Set(addresses)];
}

/**
 * Adds the records of an mDNS response to `into`.
 *
 * @throws {RollcallError} `wire/malformed`; earlier records are kept
 */
function readRecords(message: Uint8Array, service: Uint8Array, into: Records): void {
  const view = new DataView(message.buffer, message.byteOffset, message.byteLength);
  if (message.length < HEADER_BYTES) return;
  let at = HEADER_BYTES;
  for (let i = 0; i < view.getUint16(4); i += 1) at = readName(message, at).next + 4;
  const count = view.getUint16(6) + view.getUint16(8) + view.getUint16(10);
  for (let i = 0; i < count; i += 1) {
    const { name: owner, next } = readName(message, at);
    const dataAt = next + 10;
    if (dataAt > message.length) return;
    const type = view.getUint16(next);
    at = dataAt + view.getUint16(next + 8);
    const data = message.subarray(dataAt, at);
    if (at > message.length) return;
    if (type === TYPES.A && data.length === 4) into.v4.set(textOf(owner), ipText(data));
    // Link-local addresses need the name of an interface.
    const isLinkLocal = data[0] === 0xfe && ((data[1] ?? 0) & 0xc0) === 0x80;
    if (type === TYPES.AAAA && data.length === 16 && !isLinkLocal) {
      into.v6.set(textOf(owner), ipText(data));
    }
    if (type === TYPES.SRV && data.length > 6 && isWithin(owner, service)) {
      const target = textOf(readName(message, dataAt + 6).name);
      into.services.set(textOf(owner), { target, port: view.getUint16(dataAt + 4) });
    }
  }
}
