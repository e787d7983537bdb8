/** Connects to a host of which only some addresses may be called. */
import type { Duplex } from "node:stream";
import type { ConnectOptions, IpAddress, Network } from "../platform/index.ts";

/**
 * Resolves a host to the addresses that may be called.
 *
 * @throws {Error} if there is none
 */
export type PermittedAddresses = (host: string) => Promise<readonly [string, ...string[]]>;

/**
 * Connects to one of the permitted addresses. The name is not resolved again, because it could have
 * another address by then.
 *
 * @param permitted undefined permits all addresses
 * @throws the error of the first address if all fail
 */
export async function connectPermitted(
  network: Network,
  remote: IpAddress,
  options: ConnectOptions,
  permitted: PermittedAddresses | undefined,
): Promise<Duplex> {
  if (permitted === undefined) return network.connect(remote, options);
  return network.connect(remote, { ...options, addresses: await permitted(remote.host) });
}
