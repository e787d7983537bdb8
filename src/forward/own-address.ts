/** Finds the instances that are the local port itself, which would forward to itself forever. */
import type { IpAddress, Platform } from "../platform/index.ts";
import type { Target } from "./balancer.ts";
import { mapInPortions } from "./in-portions.ts";

const isWildcard = (host: string): boolean => host === "0.0.0.0" || host === "::";

/** Returns the address that a connection to `host` reaches. A wildcard reaches loopback. */
function destinationOf(host: string): string {
  const plain = host.toLowerCase().replace(/^::ffff:(?=.*\.)/, "");
  if (!isWildcard(plain)) return plain;
  return plain === "::" ? "::1" : "127.0.0.1";
}

/** Returns the targets whose connections do not arrive at `listen`. */
export async function withoutListener<T extends Target>(
  { network, clock }: Pick<Platform, "network" | "clock">,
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
  const listeners = new Set<T>();
  const checks = await mapInPortions(clock, targets, async (target) => {
    const { host, port } = target.address;
    if (port === listen.port && (await resolve(host)).some(isOwn)) listeners.add(target);
  });
  await Promise.all(checks);
  return targets.filter((target) => !listeners.has(target));
}
