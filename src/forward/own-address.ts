/** Finds the instances that are the local port itself, which would forward to itself forever. */
import type { IpAddress, Network } from "../platform/index.ts";
import type { Target } from "./balancer.ts";

const isWildcard = (host: string): boolean => host === "0.0.0.0" || host === "::";

/** Returns the address that a connection to `host` reaches. A wildcard reaches loopback. */
function destinationOf(host: string): string {
  const plain = host.toLowerCase().replace(/^::ffff:(?=.*\.)/, "");
  if (!isWildcard(plain)) return plain;
  return plain === "::" ? "::1" : "127.0.0.1";
}

/** Returns the targets whose connections do not arrive at `listen`. */
export async function withoutListener<T extends Target>(
  network: Network,
  listen: IpAddress,
  targets: readonly T[],
): Promise<readonly T[]> {
  if (!targets.some(({ address }) => address.port === listen.port)) return targets;
  // A name that cannot be resolved reaches nothing.
  const resolve = async (host: string): Promise<string[]> =>
    (await network.resolve(host).catch(() => [])).map(destinationOf);

  const listensOnAll = isWildcard(listen.host);
  const own = new Set(
    listensOnAll ? network.interfaces().map(({ address }) => address) : await resolve(listen.host),
  );
  const isOwn = (ip: string): boolean => own.has(ip) || (listensOnAll && ip.startsWith("127."));
  const isListener = await Promise.all(
    targets.map(
      async ({ address: { host, port } }) =>
        port === listen.port && (await resolve(host)).some(isOwn),
    ),
  );
  return targets.filter((_, at) => isListener[at] !== true);
}
