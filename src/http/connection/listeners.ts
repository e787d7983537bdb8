/** The listeners of the HTTP API: TCP addresses and Unix sockets, with and without TLS. */
import { basename, dirname } from "node:path";
import { messageOf, RollcallError } from "../../errors/index.ts";
import type { Accept, IpAddress, SocketPath, StreamListener } from "../../platform/index.ts";
import type { HttpContext } from "../local-agent.ts";

type ListenerContext = Pick<HttpContext, "platform" | "logger" | "config">;

const UNIX_PREFIX = "unix://";

/**
 * Listens on all configured addresses of HTTP and HTTPS.
 *
 * @throws {RollcallError} `net/bind` if one of the addresses is unavailable; the other listeners
 *   are closed again
 */
export async function openListeners(
  context: ListenerContext,
  accept: { readonly http: Accept; readonly https: Accept },
): Promise<StreamListener[]> {
  const listeners: StreamListener[] = [];
  try {
    for (const { local, isSecure } of localAddresses(context)) {
      if ("path" in local) await removeStaleSocket(context, local);
      const accepting = isSecure ? accept.https : accept.http;
      listeners.push(await context.platform.network.listen(local, accepting));
      const protocol = isSecure ? "https" : "http";
      context.logger.info("Starting server", { ...logFields(local), protocol });
    }
  } catch (error) {
    await closeListeners(listeners);
    throw error;
  }
  return listeners;
}

export async function closeListeners(listeners: readonly StreamListener[]): Promise<void> {
  await Promise.all(listeners.map((listener) => listener[Symbol.asyncDispose]()));
}

interface LocalAddress {
  readonly local: IpAddress | SocketPath;
  readonly isSecure: boolean;
}

/** Returns the addresses on which to listen. As in Consul, Unix sockets never use TLS. */
function localAddresses({ config }: ListenerContext): readonly LocalAddress[] {
  const { httpAddrs, httpsAddrs, ports, unixSockets } = config();
  const on = (addresses: readonly string[], port: number, isSecure: boolean): LocalAddress[] =>
    port < 0
      ? []
      : addresses.map((address) =>
          address.startsWith(UNIX_PREFIX)
            ? {
                local: { path: address.slice(UNIX_PREFIX.length), access: unixSockets },
                isSecure: false,
              }
            : { local: { host: address, port }, isSecure },
        );
  return [...on(httpAddrs, ports.http, false), ...on(httpsAddrs, ports.https, true)];
}

/** Removes the socket file of an agent that was killed. */
export async function removeStaleSocket(
  { platform, logger }: Pick<ListenerContext, "platform" | "logger">,
  { path }: SocketPath,
): Promise<void> {
  const files = (await platform.disk.list(dirname(path))) ?? [];
  if (!files.some(({ name }) => name === basename(path))) return;
  logger.warn("Replacing socket", { path });
  try {
    await platform.disk.remove(path);
  } catch (error) {
    const detail = `error removing socket file: ${messageOf(error)}`;
    throw new RollcallError("net/bind", detail, { cause: error });
  }
}

function logFields(local: IpAddress | SocketPath): { address: string; network: string } {
  if ("path" in local) return { address: local.path, network: "unix" };
  const { host, port } = local;
  return { address: `${host.includes(":") ? `[${host}]` : host}:${port}`, network: "tcp" };
}
