/**
 * Sockets. Streams are Node's own, without a wrapper, and datagrams need no resolver, callback or extra object per packet.
 *
 * Node's socket modules are loaded on first use, since commands such as `version` do not need them. Rollcall's own modules
 * are loaded at startup: an update can replace their files while the agent runs.
 */
import type { Socket as UdpSocket } from "node:dgram";
import type { LookupFunction, Server, Socket } from "node:net";
import type { Duplex } from "node:stream";
import { RollcallError } from "../../errors/index.ts";
import { bindError, dialError, errnoOf, lookupError, refusedDatagramError } from "../go-errors.ts";
import type {
  Accept,
  ConnectOptions,
  DatagramOptions,
  DatagramSocket,
  IpAddress,
  Network,
  Receive,
  SocketPath,
  StreamListener,
} from "../platform.ts";
import { ConnectionLimit } from "./connection-limit.ts";
import { resolveHost, type Addresses } from "./host-resolver.ts";
import { findDefaultInterface, listInterfaces } from "./interfaces.ts";
import { setSocketAccess } from "./socket-file.ts";
import { secure, secureAccepted } from "./tls.ts";

/** Buffers bursts while this thread is busy. The kernel may reduce it. */
const DATAGRAM_BUFFER_BYTES = 2 * 1024 * 1024;
/** Limit of pending connections. The kernel reduces it to its own limit. */
const BACKLOG = 4096;
/** Delay before a connection attempt to the next address of a name. */
const NEXT_ADDRESS_AFTER_MS = 1000;

/**
 * TCP keepalive detects peers that disappeared without closing the connection, for example after a power loss. The delay is
 * Go's.
 */
const KEEPALIVE = { keepAlive: true, keepAliveInitialDelay: 15_000 } as const;

const LAST_PORT = 65_535;
/** A DNS name with its final dot. Node normalizes a name before its lookup, in quadratic time for combining marks. */
const HOST_MAX_CHARS = 254;

export const nodeNetwork: Network = {
  bindDatagram,
  listen,
  onConnectionLimit: (report) => connectionLimit.onClose(report),
  connect,
  secure: (stream, { signal, tls }) => secure(stream, tls.serverName, tls, signal),
  secureAccepted: (stream, { signal, tls }) => secureAccepted(stream, tls, signal),
  exchangeDatagram,
  resolve: (host) => lookUp(host),
  interfaces: listInterfaces,
  defaultInterface: findDefaultInterface,
};

async function bindDatagram(
  local: IpAddress,
  receive: Receive,
  { isShared = false }: DatagramOptions = {},
): Promise<DatagramSocket> {
  // Node would bind to the port modulo 65536.
  if (local.port > LAST_PORT) throw bindError("udp", local, new RangeError("invalid port"));
  // `isIP` would compile a large regular expression, which takes 5 % of an agent's startup.
  const v6 = local.host.includes(":");
  const type = v6 ? "udp6" : "udp4";
  const { createSocket } = process.getBuiltinModule("node:dgram");
  const socket = createSocket({ type, lookup: literalAddress, reuseAddr: isShared });
  try {
    await new Promise<void>((resolve, reject) => {
      socket.once("error", reject);
      socket.bind(local.port, local.host, resolve);
    });
  } catch (error) {
    socket.close();
    throw bindError("udp", local, error);
  }
  socket.removeAllListeners("error");
  // After binding, errors are about lost datagrams, which is allowed.
  socket.on("error", ignore);
  enlargeBuffers(socket);

  const from = { host: "", port: 0 };
  socket.on("message", (bytes, sender) => {
    from.host = v6 ? unmapped(sender.address) : sender.address;
    from.port = sender.port;
    receive(bytes, from);
  });
  const { address, port } = socket.address();
  return {
    address: { host: address, port },
    send(bytes, to) {
      try {
        socket.send(bytes, to.port, v6 && !to.host.includes(":") ? `::ffff:${to.host}` : to.host);
      } catch {
        // The socket is closed, or the port is 0. Datagrams may be lost.
      }
    },
    [Symbol.asyncDispose]: once(() => new Promise((resolve) => socket.close(resolve))),
  };
}

/** Replaces Node's lookup, which would call the system resolver for each packet: hosts are addresses already. */
function literalAddress(
  host: string,
  _options: unknown,
  found: (error: null, address: string, family: number) => void,
): void {
  found(null, host, host.includes(":") ? 6 : 4);
}

function enlargeBuffers(socket: UdpSocket): void {
  try {
    socket.setRecvBufferSize(DATAGRAM_BUFFER_BYTES);
    socket.setSendBufferSize(DATAGRAM_BUFFER_BYTES);
  } catch {
    // Some systems reject sizes above their limit. Then the default applies.
  }
}

/** Of all listeners, because they share the descriptors of the process. */
const connectionLimit = new ConnectionLimit();

async function listen(local: IpAddress | SocketPath, accept: Accept): Promise<StreamListener> {
  const { createServer } = process.getBuiltinModule("node:net");
  const streams = new Set<Socket>();
  const server = createServer({ noDelay: true, ...KEEPALIVE }, (stream) => {
    streams.add(stream);
    stream.on("close", () => streams.delete(stream));
    stream.on("error", ignore);
    const host = unmapped(stream.remoteAddress ?? "");
    connectionLimit.add(streams, host, stream);
    accept(stream, { host, port: stream.remotePort ?? 0 });
  });
  try {
    await new Promise<void>((resolve, reject) => {
      server.once("error", reject);
      const at = "path" in local ? { path: local.path } : local;
      server.listen({ ...at, backlog: BACKLOG }, resolve);
    });
  } catch (error) {
    throw bindError("tcp", local, error);
  }
  if ("path" in local) {
    try {
      await setSocketAccess(local);
    } catch (error) {
      server.close();
      throw error;
    }
  }
  server.removeAllListeners("error");
  // After binding, errors are about single connections that could not be accepted.
  server.on("error", ignore);
  return {
    address: boundAddress(server, local),
    [Symbol.asyncDispose]: once(() => {
      const closed = new Promise<void>((resolve) => server.close(() => resolve()));
      for (const stream of streams) stream.destroy();
      return closed;
    }),
  };
}

function boundAddress(server: Server, local: IpAddress | SocketPath): IpAddress | SocketPath {
  const bound = server.address();
  if (bound === null || typeof bound === "string") return local;
  return { host: bound.address, port: bound.port };
}

async function connect(
  remote: IpAddress | SocketPath,
  { signal, tls, fromHost }: ConnectOptions,
): Promise<Duplex> {
  signal.throwIfAborted();
  const stream = await dial(remote, fromHost, signal);
  if (tls === undefined) return stream;
  return secure(stream, "path" in remote ? "" : remote.host, tls, signal);
}

function dial(
  remote: IpAddress | SocketPath,
  fromHost: string | undefined,
  signal: AbortSignal,
): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const stream = process.getBuiltinModule("node:net").connect({
      ...remote,
      ...(fromHost === undefined ? {} : { localAddress: fromHost }),
      noDelay: true,
      ...KEEPALIVE,
      lookup: lookupForDial(signal),
      autoSelectFamily: true,
      autoSelectFamilyAttemptTimeout: NEXT_ADDRESS_AFTER_MS,
    });
    stream.on("error", ignore);
    const settled = (): void => {
      signal.removeEventListener("abort", onAbort);
      stream.off("connect", onConnect);
      stream.off("error", onError);
    };
    const onConnect = (): void => {
      settled();
      resolve(stream);
    };
    const onError = (error: Error): void => {
      settled();
      reject(connectError(remote, error));
    };
    const onAbort = (): void => {
      settled();
      stream.destroy();
      reject(signal.reason);
    };
    stream.on("connect", onConnect);
    stream.on("error", onError);
    signal.addEventListener("abort", onAbort);
  });
}

/** Returns a replacement for `dns.lookup` in `net.connect`, which calls it only for names. */
const lookupForDial =
  (signal: AbortSignal): LookupFunction =>
  (host, { all }, found) => {
    const familyOf = (address: string): number => (address.includes(":") ? 6 : 4);
    lookUp(host, "tcp", signal).then(
      (addresses) => {
        // Node tries only one address if the local address is set.
        if (all !== true) found(null, addresses[0], familyOf(addresses[0]));
        else
          found(
            null,
            addresses.map((address) => ({ address, family: familyOf(address) })),
          );
      },
      (error: Error) => found(error, []),
    );
  };

/** Returns Go's error. If all addresses of a name failed, it is about the first one. */
function connectError(remote: IpAddress | SocketPath, error: unknown): Error {
  const first: unknown = error instanceof AggregateError ? error.errors[0] : error;
  if ("path" in remote) return dialError(remote, first);
  if (first instanceof RollcallError) return first;
  const { address } = first as { readonly address?: string };
  const cause = errnoOf(first) === "ERR_SOCKET_CONNECTION_TIMEOUT" ? { code: "ETIMEDOUT" } : first;
  return dialError({ host: address ?? remote.host, port: remote.port }, cause);
}

/**
 * Uses a connected socket: only then does the kernel report a closed port, and filter datagrams of other senders.
 */
async function exchangeDatagram(
  remote: IpAddress,
  bytes: Uint8Array,
  { signal }: { readonly signal: AbortSignal },
): Promise<Uint8Array> {
  signal.throwIfAborted();
  const [host] = await lookUp(remote.host, "udp", signal);
  signal.throwIfAborted();
  const type = process.getBuiltinModule("node:net").isIPv6(host) ? "udp6" : "udp4";
  const socket = process.getBuiltinModule("node:dgram").createSocket(type);
  let onAbort = (): void => {};
  try {
    return await new Promise<Uint8Array>((resolve, reject) => {
      onAbort = () => reject(signal.reason);
      signal.addEventListener("abort", onAbort);
      const peer = { host, port: remote.port };
      let describe = (error: Error): Error => dialError(peer, error, "udp");
      const failed = (error: Error): void => reject(describe(error));
      socket.on("error", failed);
      socket.on("message", resolve);
      // A callback of `connect` would also receive its error, which then is not emitted.
      socket.once("connect", () => {
        describe = (error) => refusedDatagramError(peer, error);
        socket.send(bytes, (error) => {
          if (error) failed(error);
        });
      });
      socket.connect(remote.port, host);
    });
  } finally {
    signal.removeEventListener("abort", onAbort);
    socket.close();
  }
}

/**
 * Returns all addresses of a host. An address resolves to itself.
 *
 * @param dialing adds `dial tcp: ` or `dial udp: ` to the error text
 * @throws {RollcallError} `net/dial` if the name is unknown, or the signal's reason
 */
async function lookUp(
  host: string,
  dialing?: "tcp" | "udp",
  signal?: AbortSignal,
): Promise<Addresses> {
  const isInvalid = host === "" || host.length > HOST_MAX_CHARS;
  if (isInvalid) throw lookupError(host, { code: "ENOTFOUND" }, dialing);
  if (process.getBuiltinModule("node:net").isIP(host) !== 0) return [host];
  try {
    return await resolveHost(host, signal);
  } catch (error) {
    signal?.throwIfAborted();
    throw lookupError(host, error, dialing);
  }
}

/** Converts an IPv4-mapped IPv6 address (`::ffff:127.0.0.1`), which IPv4 peers of a socket on `::` have. */
function unmapped(address: string): string {
  return address.startsWith("::ffff:") && address.includes(".") ? address.slice(7) : address;
}

function once(close: () => Promise<void>): () => Promise<void> {
  let closed: Promise<void> | undefined;
  return () => (closed ??= close());
}

function ignore(): void {}
