/** Opens a connection through a SOCKS5 proxy (RFC 1928), with an optional password (RFC 1929). */
import type { Duplex } from "node:stream";
import { parseIp } from "../encoding/go/index.ts";
import type { IpAddress } from "../platform/index.ts";
import { decodePercent } from "./http-url.ts";

const VERSION = 5;
const PASSWORD_VERSION = 1;
const CONNECT = 1;
const METHOD = { none: 0, password: 2 };
const ADDRESS = { ipv4: 1, name: 3, ipv6: 4 };
/** The meanings of the codes in a reply (RFC 1928 §6). */
const FAILURES: Readonly<Record<number, string>> = {
  2: "the proxy's rules forbid the connection",
  3: "network unreachable",
  4: "host unreachable",
  5: "connection refused",
};

/**
 * Asks the proxy at the other end of `stream` to connect that stream to a server. The proxy
 * resolves a host name.
 *
 * @param userInfo the part of the proxy's URL before "@"
 * @throws {Error} or the signal's reason; the stream is destroyed then
 */
export async function openSocksTunnel(
  stream: Duplex,
  server: IpAddress,
  userInfo: string | undefined,
  signal: AbortSignal,
): Promise<void> {
  const onAbort = (): void => void stream.destroy();
  signal.addEventListener("abort", onAbort);
  try {
    signal.throwIfAborted();
    await authenticate(stream, userInfo);
    await connect(stream, server);
  } catch (error) {
    stream.destroy();
    signal.throwIfAborted();
    throw error;
  } finally {
    signal.removeEventListener("abort", onAbort);
  }
}

const failed = (problem: string): Error => new Error(`socks connect: ${problem}`);

async function authenticate(stream: Duplex, userInfo: string | undefined): Promise<void> {
  const offered = userInfo === undefined ? [METHOD.none] : [METHOD.none, METHOD.password];
  stream.write(Buffer.of(VERSION, offered.length, ...offered));
  const [version, method] = await readBytes(stream, 2);
  if (version !== VERSION) throw failed("the proxy does not speak SOCKS5");
  if (method === METHOD.none) return;
  if (method !== METHOD.password || userInfo === undefined) {
    throw failed("the proxy accepts none of the offered authentication methods");
  }

  const [user = "", password = ""] = userInfo.split(/:(.*)/s).map(decodePercent);
  stream.write(Buffer.of(PASSWORD_VERSION, ...withLength(user), ...withLength(password)));
  const [, status] = await readBytes(stream, 2);
  if (status !== 0) throw failed("the proxy rejected the username or password");
}

async function connect(stream: Duplex, { host, port }: IpAddress): Promise<void> {
  stream.write(Buffer.of(VERSION, CONNECT, 0, ...encodeHost(host), port >> 8, port & 0xff));
  const [, code = 0, , type, nameLength = 0] = await readBytes(stream, 5);
  if (code !== 0) throw failed(FAILURES[code] ?? `the proxy failed with code ${code}`);

  // The reply ends with an address, whose first byte was read above, and with a port.
  const restBytes = type === ADDRESS.name ? nameLength : type === ADDRESS.ipv6 ? 15 : 3;
  await readBytes(stream, restBytes + 2);
}

function encodeHost(host: string): readonly number[] {
  const ip = parseIp(host);
  if (ip === undefined) return [ADDRESS.name, ...withLength(host)];
  const isIpv6 = ip.length === 16 && host.includes(":");
  return isIpv6 ? [ADDRESS.ipv6, ...ip] : [ADDRESS.ipv4, ...ip.slice(-4)];
}

function withLength(text: string): readonly number[] {
  const bytes = Buffer.from(text);
  if (bytes.length > 255) throw failed("a name or the password has more than 255 bytes");
  return [bytes.length, ...bytes];
}

function readBytes(stream: Duplex, count: number): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const read = (): void => {
      const bytes = stream.read(count) as Buffer | null;
      if (bytes === null && !stream.destroyed) return;
      stream.off("readable", read).off("close", read);
      if (bytes?.length === count) resolve(bytes);
      else reject(failed("unexpected EOF"));
    };
    stream.on("readable", read).on("close", read);
    read();
  });
}
