/**
 * Connections and datagrams to addresses. Names are resolved before, by code that uses these
 * sockets too.
 */
import type { Socket } from "node:net";
import { dialError, refusedDatagramError } from "../go-errors.ts";
import type { ConnectOptions, IpAddress, SocketPath } from "../platform.ts";
import { firstSuccess } from "../staggered-attempts.ts";
import { nodeClock } from "./clock.ts";

/**
 * Detects peers that disappeared without closing the connection, for example after a power loss.
 * The delay, interval and count of the probes are Go's: with Node's, an outage of 10 s closes idle
 * connections. Older versions of Node ignore the last two.
 */
export function enableKeepalive(stream: {
  setKeepAlive(enable: true, delayMs: number, intervalMs: number, count: number): unknown;
}): void {
  stream.setKeepAlive(true, 15_000, 15_000, 9);
}

/**
 * Opens a connection to an IP address or a Unix socket.
 *
 * @throws {RollcallError} `net/dial`, or the signal's reason
 */
export function dial(
  remote: IpAddress | SocketPath,
  { signal, fromHost }: Omit<ConnectOptions, "tls">,
): Promise<Socket> {
  return new Promise((resolve, reject) => {
    signal.throwIfAborted();
    const stream = process.getBuiltinModule("node:net").connect({
      ...remote,
      ...(fromHost === undefined ? {} : { localAddress: fromHost }),
      noDelay: true,
    });
    const onAbort = (): void => {
      stream.destroy();
      reject(signal.reason);
    };
    const onError = (error: Error): void => {
      signal.removeEventListener("abort", onAbort);
      reject(dialError(remote, error));
    };
    stream.on("error", () => {});
    stream.once("error", onError);
    stream.once("connect", () => {
      signal.removeEventListener("abort", onAbort);
      stream.off("error", onError);
      enableKeepalive(stream);
      resolve(stream);
    });
    signal.addEventListener("abort", onAbort);
  });
}

/**
 * Returns the first connection to one of several addresses (RFC 8305 §5). An attempt starts when
 * the previous one has failed or is slow. Node's `autoSelectFamily` would cancel a slow attempt,
 * although it can be the only one that succeeds.
 *
 * @throws the error of the first address if all fail, as in Go; the signal's reason
 */
export async function dialAny(
  remotes: readonly IpAddress[],
  options: Omit<ConnectOptions, "tls">,
): Promise<Socket> {
  try {
    return await firstSuccess(remotes, (remote, signal) => dial(remote, { ...options, signal }), {
      clock: nodeClock,
      signal: options.signal,
      discard: (stream) => stream.destroy(),
    });
  } catch (error) {
    options.signal.throwIfAborted();
    throw (error as AggregateError).errors[0];
  }
}

/**
 * Sends a datagram and returns the first response that `accepts`. Uses a connected socket: only
 * then does the kernel report a closed port, and filter datagrams of other senders.
 *
 * @throws {RollcallError} `net/dial`, or the signal's reason
 */
export async function exchange(
  peer: IpAddress,
  bytes: Uint8Array,
  signal: AbortSignal,
  accepts: (response: Uint8Array) => boolean = () => true,
): Promise<Uint8Array> {
  signal.throwIfAborted();
  const socket = createUdpSocket(peer.host);
  let onAbort = (): void => {};
  try {
    return await new Promise<Uint8Array>((resolve, reject) => {
      onAbort = () => reject(signal.reason);
      signal.addEventListener("abort", onAbort);
      let describe = (error: Error): Error => dialError(peer, error, "udp");
      const failed = (error: Error): void => reject(describe(error));
      socket.on("error", failed);
      socket.on("message", (response) => {
        if (accepts(response)) resolve(response);
      });
      // Listen for the event instead of passing a callback to `connect`. With a callback, Node
      // would pass a failure to the callback, and would not emit "error".
      socket.once("connect", () => {
        describe = (error) => refusedDatagramError(peer, error);
        socket.send(bytes, (error) => {
          if (error) failed(error);
        });
      });
      socket.connect(peer.port, peer.host);
    });
  } finally {
    signal.removeEventListener("abort", onAbort);
    socket.close();
  }
}

/**
 * Returns the address from which the system would send to `host`; undefined if there is no route.
 * Sends nothing.
 */
export function sourceAddressFor(host: string): Promise<string | undefined> {
  const socket = createUdpSocket(host);
  return new Promise<string | undefined>((resolve) => {
    socket.on("error", () => resolve(undefined));
    socket.on("connect", () => resolve(socket.address().address));
    socket.connect(53, host);
  }).finally(() => socket.close());
}

// `isIP` would compile a large regular expression, which takes 5 % of an agent's startup.
const createUdpSocket = (host: string) =>
  process.getBuiltinModule("node:dgram").createSocket(host.includes(":") ? "udp6" : "udp4");
