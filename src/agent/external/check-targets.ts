/**
 * The addresses that servers call for external nodes (`external_check_targets`). Any token that may
 * write such a node or one of its services chooses the address, and reads the response. It must not
 * get what only the server's place in the network permits.
 */
import {
  ipText,
  networkContains,
  parseCidr,
  parseIp,
  parseZonedIp,
  type IpBytes,
} from "../../encoding/go/index.ts";
import type { Network } from "../../platform/index.ts";

/**
 * The networks that reach the server's own machine or its cloud: loopback, unspecified and
 * link-local addresses, and the metadata services of AWS (IPv6), Google (IPv6), Alibaba and Azure,
 * which lie outside of those.
 */
const LOCAL_NETWORKS = `127.0.0.0/8 0.0.0.0/8 ::/127 169.254.0.0/16 fe80::/10
  fd00:ec2::254/128 fd20:ce::254/128 100.100.100.200/32 168.63.129.16/32`
  .split(/\s+/)
  .flatMap((text) => parseCidr(text) ?? []);

/** The end of the output of a check that the server has refused to run. */
export const NOT_PERMITTED =
  "not permitted by external_check_targets in the configuration of the servers";

/**
 * Returns the addresses of a host that the targets permit, in canonical form, so that no other
 * parser reads another address from them.
 *
 * @param targets networks, addresses, names, and `*.` with a domain
 * @throws {Error} if there is none, or the name is unknown
 */
export async function permittedAddresses(
  network: Network,
  targets: readonly string[],
  host: string,
): Promise<readonly [string, ...string[]]> {
  const networks = targets.flatMap((target) => {
    const ip = parseIp(target);
    return (
      parseCidr(target) ?? (ip === undefined ? [] : { network: ip, prefixBits: 8 * ip.length })
    );
  });
  const isNamed = parseZonedIp(host) === undefined && targets.some((one) => matchesName(one, host));
  const isPermitted = (ip: IpBytes): boolean => {
    const local = LOCAL_NETWORKS.find((one) => networkContains(one, ip));
    if (local === undefined && isNamed) return true;
    // A local address needs a target within its own network: `0.0.0.0/0` does not permit it, and
    // neither does a name.
    return networks.some(
      (one) => networkContains(one, ip) && one.prefixBits >= (local?.prefixBits ?? 0),
    );
  };
  const addresses = isNamed || networks.length > 0 ? await network.resolve(host) : [];
  const [first, ...others] = addresses.flatMap((address) => {
    const ip = parseZonedIp(address);
    if (ip === undefined || !isPermitted(ip)) return [];
    // With a zone, an IPv4 address would be read as a name.
    return ipText(ip) + (ip.length === 4 ? "" : address.replace(/^[^%]*/, ""));
  });
  if (first !== undefined) return [first, ...others];
  throw new Error(`dial ${host}: ${NOT_PERMITTED}`);
}

function matchesName(target: string, host: string): boolean {
  const [pattern = "", name = ""] = [target, host].map((text) =>
    text.toLowerCase().replace(/\.$/, ""),
  );
  return pattern.startsWith("*.") ? name.endsWith(pattern.slice(1)) : name === pattern;
}
