/**
 * Sockets. Streams are Node's own, without a wrapper, and datagrams need no resolver, callback or
 * extra object per packet.
 *
 * Node's socket modules are loaded on first use, since commands such as `version` do not need them.
 * Rollcall's own modules are loaded at startup: an update can replace their files while the agent
 * runs.
 */
import type { Socket as UdpSocket } from "node:dgram";
import type { Server, Socket } from "node:net";
import type { Duplex } from "node:stream";
import { bindError, errnoOf, lookupError } from "../go-errors.ts";
import type {
  Accept,
  ConnectOptions,
  DatagramOptions,
  DatagramSocket,
  ExchangeOptions,
  IpAddress,
  Network,
  Receive,
  SocketPath,
  StreamListener,
} from "../platform.ts";
import { ConnectionLimit } from "./connection-limit.ts";
import { nodeScheduler } from "./event-loop.ts";
import { resolveHost, unmapped, type Addresses, type LookupOptions } from "./host-resolver.ts";
import { findDefaultInterface, listInterfaces } from "./interfaces.ts";
import { isListening } from "./listening-sockets.ts";
import { dial, dialAny, enableKeepalive, exchange, sourceAddressFor } from "./outgoing-sockets.ts";
import { setSocketAccess } from "./socket-file.ts";
import { secure, secureAccepted } from "./tls.ts";

/**
 * The size of a UDP socket's buffer, which holds bursts of packets while this thread is busy. The
 * kernel may reduce it.
 */
const DATAGRAM_BUFFER_BYTES = 2 * 1024 * 1024;
/** Limit of pending connections. The kernel reduces it to its own limit. */
const BACKLOG = 4096;
/**
 * The number of attempts to bind a port. With port 0, the system picks one that is free for IPv4,
 * which may be in use for IPv6.
 */
const PORT_TRIES_MAX = 10;

const LAST_PORT = 65_535;
/**
 * The length of the longest DNS name, with its final dot. Longer names are refused, because
 * `dns.lookup` normalizes a name in quadratic time for combining marks.
 */
const HOST_MAX_CHARS = 254;

export const nodeNetwork: Network = {
  bindDatagram,
  listen,
  onConnectionLimit: (report) => connectionLimit.onClose(report),
  connect,
  secure: (stream, { signal, tls }) => secure(stream, tls.serverName, tls, signal),
  secureAccepted: (stream, { signal, tls }) => secureAccepted(stream, tls, signal),
  exchangeDatagram,
  resolve: (host) => lookUp(host, { prefersIpv4: true }),
  interfaces: listInterfaces,
  isListening,
  defaultInterface: findDefaultInterface,
  sourceAddressFor,
};

const isWildcard = (host: string): boolean => host === "0.0.0.0" || host === "::";

/** Whether binding `::` has failed because the kernel lacks IPv6, or a sandbox forbids it. */
const lacksIpv6 = (error: unknown): boolean =>
  ["EAFNOSUPPORT", "EPROTONOSUPPORT", "EADDRNOTAVAIL", "EPERM", "EACCES"].includes(
    errnoOf(error) ?? "",
  );

async function bindDatagram(
  local: IpAddress,
  receive: Receive,
  options: DatagramOptions = {},
): Promise<DatagramSocket> {
  const bind = (address: IpAddress) => bindOneFamily(address, receive, options);
  for (let tries = 1; ; tries++) {
    try {
      return await (isWildcard(local.host) ? bindBothFamilies(local, bind) : bind(local));
    } catch (error) {
      if (local.port !== 0 || errnoOf(error) !== "EADDRINUSE" || tries === PORT_TRIES_MAX) {
        throw bindError("udp", local, error);
      }
    }
  }
}

/**
 * Binds a UDP port on all IPv4 and IPv6 addresses. It uses two sockets: Node cannot enable IPv4 on
 * a UDP socket for IPv6 if the system disables that (`net.ipv6.bindv6only`).
 */
async function bindBothFamilies(
  local: IpAddress,
  bind: (address: IpAddress) => Promise<DatagramSocket>,
): Promise<DatagramSocket> {
  const v4 = await bind({ host: "0.0.0.0", port: local.port });
  const { port } = v4.address;
  const v6 = await bind({ host: "::", port }).catch(async (error: unknown) => {
    if (local.host !== "::" && lacksIpv6(error)) return undefined;
    await v4[Symbol.asyncDispose]();
    throw error;
  });
  return {
    address: { host: local.host, port },
    send: (bytes, to) => (to.host.includes(":") ? v6 : v4)?.send(bytes, to),
    async [Symbol.asyncDispose]() {
      await Promise.all([v4[Symbol.asyncDispose](), v6?.[Symbol.asyncDispose]()]);
    },
  };
}

async function bindOneFamily(
  local: IpAddress,
  receive: Receive,
  { isShared = false }: DatagramOptions,
): Promise<DatagramSocket> {
  // Node would bind to the port modulo 65536.
  if (local.port > LAST_PORT) throw new RangeError("invalid port");
  // `isIP` would compile a large regular expression, which takes 5 % of an agent's startup.
  const v6 = local.host.includes(":");
  const type = v6 ? "udp6" : "udp4";
  const { createSocket } = process.getBuiltinModule("node:dgram");
  const socket = createSocket({
    type,
    lookup: literalAddress,
    reuseAddr: isShared,
    ipv6Only: local.host === "::",
  });
  try {
    await new Promise<void>((resolve, reject) => {
      socket.once("error", reject);
      socket.bind(local.port, local.host, resolve);
    });
  } catch (error) {
    socket.close();
    throw error;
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

/**
 * Replaces Node's lookup, which would call the system resolver for each packet: hosts are addresses
 * already.
 */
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

/**
 * The one limit for the connections of all listeners, which share the file descriptors of the
 * process.
 */
const connectionLimit = new ConnectionLimit();

async function listen(local: IpAddress | SocketPath, accept: Accept): Promise<StreamListener> {
  const { createServer } = process.getBuiltinModule("node:net");
  const streams = new Set<Socket>();
  const server = createServer({ noDelay: true }, (stream) => {
    nodeScheduler.noteAccepted();
    // After a reset, the peer's address is gone, and it would pass for the peer of a Unix socket.
    if (!("path" in local) && stream.remoteAddress === undefined) return void stream.destroy();
    enableKeepalive(stream);
    streams.add(stream);
    stream.on("close", () => streams.delete(stream));
    stream.on("error", ignore);
    const host = unmapped(stream.remoteAddress ?? "");
    connectionLimit.add(streams, host, stream);
    accept(stream, { host, port: stream.remotePort ?? 0 });
  });

  const bind = (at: IpAddress | SocketPath): Promise<void> =>
    new Promise((resolve, reject) => {
      server.once("error", reject);
      server.listen({ ...at, backlog: BACKLOG }, resolve);
    });
  try {
    if ("path" in local || local.host !== "0.0.0.0") await bind(local);
    else {
      await bind({ ...local, host: "::" }).catch((error: unknown) => {
        if (!lacksIpv6(error)) throw error;
        return bind(local);
      });
    }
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
  const close = once(() => new Promise<void>((resolve) => server.close(() => resolve())));
  return {
    address: boundAddress(server, local),
    stopAccepting: () => void close(),
    [Symbol.asyncDispose]: once(() => {
      const closed = close();
      for (const stream of streams) stream.destroy();
      return closed;
    }),
  };
}

function boundAddress(server: Server, local: IpAddress | SocketPath): IpAddress | SocketPath {
  const bound = server.address();
  if (bound === null || typeof bound === "string" || "path" in local) return local;
  return { host: local.host, port: bound.port };
}

async function connect(remote: IpAddress | SocketPath, options: ConnectOptions): Promise<Duplex> {
  const { signal, tls } = options;
  signal.throwIfAborted();
  const stream = await ("path" in remote ? dial(remote, options) : dialHost(remote, options));
  if (tls === undefined) return stream;
  return secure(stream, "path" in remote ? "" : remote.host, tls, signal);
}

async function dialHost({ host, port }: IpAddress, options: ConnectOptions): Promise<Socket> {
  const [first, ...others] = options.addresses ?? (await lookUp(host, options, "tcp"));
  if (others.length === 0) return dial({ host: first, port }, options);
  // The second attempt uses the other family: all addresses of the first one can be unreachable.
  const fallback = others.find((other) => other.includes(":") !== first.includes(":")) ?? first;
  const remotes = [...new Set([first, fallback, ...others])].map((one) => ({ host: one, port }));
  return dialAny(remotes, options);
}

async function exchangeDatagram(
  { host: name, port }: IpAddress,
  bytes: Uint8Array,
  options: ExchangeOptions,
): Promise<Uint8Array> {
  options.signal.throwIfAborted();
  const [host] = await lookUp(name, options, "udp");
  return exchange({ host, port }, bytes, options.signal);
}

/**
 * Returns all addresses of a host. An address resolves to itself.
 *
 * @param dialing adds `dial tcp: ` or `dial udp: ` to the error text
 * @throws {RollcallError} `net/dial` if the name is unknown, or the signal's reason
 */
async function lookUp(
  host: string,
  options: LookupOptions,
  dialing?: "tcp" | "udp",
): Promise<Addresses> {
  const isInvalid = host === "" || host.length > HOST_MAX_CHARS;
  if (isInvalid) throw lookupError(host, { code: "ENOTFOUND" }, dialing);
  if (process.getBuiltinModule("node:net").isIP(host) !== 0) return [host];
  try {
    return await resolveHost(host, options);
  } catch (error) {
    options.signal?.throwIfAborted();
    throw lookupError(host, error, dialing);
  }
}

function once(close: () => Promise<void>): () => Promise<void> {
  let closed: Promise<void> | undefined;
  return () => (closed ??= close());
}

function ignore(): void {}
