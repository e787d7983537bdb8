/**
 * DNS over UDP.
 *
 * Resolvers drop replies from another address than the one that they queried. On a wildcard address, the kernel chooses
 * the source address, and Node does not expose the one that was queried. Therefore each address of the host also gets its
 * own socket, which the kernel prefers. The wildcard socket remains for addresses that are added later.
 */
import { messageOf } from "../errors/index.ts";
import {
  DisposableScope,
  type DatagramOptions,
  type DatagramSocket,
  type IpAddress,
  type Logger,
  type Network,
  type Scheduler,
} from "../platform/index.ts";
import type { Handle } from "./handler.ts";

/** Queries without a reply yet, on all addresses. Further datagrams are dropped. */
export const DATAGRAMS_OUTSTANDING_MAX = 4096;
/** Larger datagrams are dropped if they would have to wait. Queries are much smaller. */
const WAITING_MAX_BYTES = 4096;
/** Load balancers can have thousands of addresses. */
const ADDRESS_SOCKETS_MAX = 64;

interface DatagramServerOptions {
  readonly network: Network;
  readonly logger: Logger;
  readonly handle: Handle;
  /** A server evaluates its own queries at once, and hundreds of expensive ones can arrive together. */
  readonly scheduler: Scheduler;
  /** Shared by all addresses. */
  readonly datagrams: { outstanding: number };
}

/** @throws {RollcallError} `net/bind`; with a wildcard, only logs if a single address cannot be bound */
export async function serveDatagrams(
  local: IpAddress,
  options: DatagramServerOptions,
): Promise<AsyncDisposable> {
  const { network, logger } = options;
  if (local.host !== "0.0.0.0" && local.host !== "::") return serveAddress(local, options);
  // Fails if another program uses the port, which binding a shared socket would not.
  const exclusive = await network.bindDatagram(local, () => {});
  await exclusive[Symbol.asyncDispose]();
  const { port } = exclusive.address;
  const scope = new DisposableScope();
  scope.use(await serveAddress({ host: local.host, port }, options, { isShared: true }));
  for (const host of hostAddresses(network, local.host)) {
    try {
      scope.use(await serveAddress({ host, port }, options, { isShared: true }));
    } catch (error) {
      logger.warn("Cannot bind address, DNS replies may have another source address", {
        address: host,
        error: messageOf(error),
      });
    }
  }
  return scope;
}

function hostAddresses(network: Network, wildcard: string): readonly string[] {
  return (
    network
      .interfaces()
      .map(({ address }) => address)
      .filter((address) => wildcard === "::" || !address.includes(":"))
      // An interface has one link-local address, which the kernel always uses as source.
      .filter((address) => !address.startsWith("fe80:"))
      .slice(0, ADDRESS_SOCKETS_MAX)
  );
}

async function serveAddress(
  local: IpAddress,
  { network, handle, scheduler, datagrams }: DatagramServerOptions,
  options: DatagramOptions = {},
): Promise<DatagramSocket> {
  const release = (): void => {
    datagrams.outstanding -= 1;
  };
  const answer = (bytes: Uint8Array, from: IpAddress): void => {
    const reply = handle(bytes, "udp", from.host);
    if (reply === undefined) return;
    if (!(reply instanceof Promise)) {
      socket.send(reply, from);
      return;
    }
    datagrams.outstanding += 1;
    const to = { host: from.host, port: from.port };
    reply.then((message) => {
      release();
      socket.send(message, to);
    }, release);
  };
  const answerLater = (bytes: Uint8Array, from: IpAddress): void => {
    datagrams.outstanding += 1;
    const run = (): void => {
      release();
      answer(bytes, from);
    };
    scheduler.add({ kind: "dns datagrams", client: from.host, run });
  };
  const socket: DatagramSocket = await network.bindDatagram(
    local,
    (bytes, from) => {
      if (datagrams.outstanding >= DATAGRAMS_OUTSTANDING_MAX) return;
      if (scheduler.mayStart("normal")) answer(bytes, from);
      else if (bytes.length <= WAITING_MAX_BYTES) answerLater(new Uint8Array(bytes), { ...from });
    },
    options,
  );
  return socket;
}
