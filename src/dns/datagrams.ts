/**
 * DNS over UDP.
 *
 * Resolvers drop replies from another address than the one that they queried. On a wildcard
 * address, the kernel chooses the source address, and Node does not expose the one that was
 * queried. Therefore each address of the host also gets its own socket, which the kernel prefers.
 * The wildcard socket receives the queries to all other addresses.
 */
import { messageOf } from "../errors/index.ts";
import {
  DisposableScope,
  pause,
  type Clock,
  type DatagramOptions,
  type DatagramSocket,
  type IpAddress,
  type Logger,
  type Network,
  type Scheduler,
} from "../platform/index.ts";
import type { Handle } from "./handler.ts";

/**
 * The largest number of UDP queries that wait for their reply, on all addresses together. Further
 * datagrams are dropped.
 */
export const DATAGRAMS_OUTSTANDING_MAX = 4096;
/**
 * The size of the largest datagram that may wait for its turn. Larger ones are dropped, and real
 * queries are much smaller.
 */
const WAITING_MAX_BYTES = 4096;
/** The largest number of addresses that get a socket each. A load balancer can have thousands. */
const ADDRESS_SOCKETS_MAX = 64;
/**
 * The interval at which the addresses of the host are read again, because Node does not report
 * their changes.
 */
const ADDRESS_INTERVAL_MS = 2000;

interface DatagramServerOptions {
  readonly network: Network;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly handle: Handle;
  /**
   * Spreads queries over the event loop, because a server evaluates its own queries at once, and
   * hundreds of expensive ones can arrive together.
   */
  readonly scheduler: Scheduler;
  /**
   * The number of queries that are not answered yet. All listening addresses share this counter.
   */
  readonly datagrams: { outstanding: number };
}

/**
 * Answers DNS queries over UDP on an address, or on each address of the host for a wildcard.
 *
 * @throws {RollcallError} `net/bind`; with a wildcard, only logs if a single address cannot be
 *   bound
 */
export async function serveDatagrams(
  local: IpAddress,
  options: DatagramServerOptions,
): Promise<AsyncDisposable> {
  const { network, clock } = options;
  if (local.host !== "0.0.0.0" && local.host !== "::") return serveAddress(local, options);
  // Bind an exclusive socket, and close it again, only to find out whether another program uses the
  // port. Binding the shared sockets below would succeed in that case.
  const exclusive = await network.bindDatagram(local, () => {});
  await exclusive[Symbol.asyncDispose]();
  const { port } = exclusive.address;
  const scope = new DisposableScope();
  scope.use(await serveAddress({ host: local.host, port }, options, { isShared: true }));
  const sockets = scope.use(new AddressSockets(port, options));
  await sockets.update();
  const stopped = new AbortController();
  const updating = (async () => {
    while (!stopped.signal.aborted) {
      await pause(clock, ADDRESS_INTERVAL_MS, stopped.signal);
      if (!stopped.signal.aborted) await sockets.update();
    }
  })();
  scope.defer(() => {
    stopped.abort();
    return updating;
  });
  return scope;
}

/** Keeps one UDP socket open for each address of the host. */
class AddressSockets implements AsyncDisposable {
  readonly #port: number;
  readonly #options: DatagramServerOptions;
  readonly #sockets = new Map<string, DatagramSocket>();
  /** The last error that was logged, so that it is not logged again. */
  #fault = "";

  constructor(port: number, options: DatagramServerOptions) {
    this.#port = port;
    this.#options = options;
  }

  /**
   * Opens and closes sockets for the addresses that the host has now. Logs faults; the next call
   * tries again.
   */
  async update(): Promise<void> {
    const faults: string[] = [];
    try {
      const hosts = new Set(this.#options.network.interfaces().map(({ address }) => address));
      await this.#closeExcept(hosts);
      for (const host of hosts) {
        await this.#open(host).catch((error: unknown) => faults.push(messageOf(error)));
      }
    } catch (error) {
      faults.push(messageOf(error));
    }
    const [error = ""] = faults;
    if (error !== "" && error !== this.#fault) {
      const text = "Cannot bind address, DNS replies may use a different source address";
      this.#options.logger.warn(text, { error });
    }
    this.#fault = error;
  }

  async #open(host: string): Promise<void> {
    // An interface has one link-local address, which the kernel always uses as source.
    if (this.#sockets.has(host) || host.startsWith("fe80:")) return;
    if (this.#sockets.size >= ADDRESS_SOCKETS_MAX) {
      throw new Error(`the host has over ${ADDRESS_SOCKETS_MAX} addresses; set addresses.dns`);
    }
    const local = { host, port: this.#port };
    this.#sockets.set(host, await serveAddress(local, this.#options, { isShared: true }));
  }

  async #closeExcept(hosts: ReadonlySet<string>): Promise<void> {
    for (const [host, socket] of this.#sockets) {
      if (hosts.has(host)) continue;
      this.#sockets.delete(host);
      await socket[Symbol.asyncDispose]();
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#closeExcept(new Set());
  }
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
