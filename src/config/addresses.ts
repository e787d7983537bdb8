/** Derives the addresses that the agent binds to and advertises. Expands templates, and selects defaults. */
import { RollcallError, messageOf } from "../errors/index.ts";
import type { NetworkInterface } from "../platform/index.ts";
import { isAnyAddress, isIpv4, isIpv6, isPrivateIpv4, isPublicIpv6, isIp } from "./ip.ts";
import { expandTemplate } from "./address-template.ts";
import type { PoolConfig, RuntimeConfig } from "./runtime-config.ts";
import type { Settings } from "./settings.ts";

export type AddressFields = Pick<
  RuntimeConfig,
  | "bindAddr"
  | "advertiseAddr"
  | "advertiseAddrWan"
  | "taggedAddresses"
  | "clientAddrs"
  | "httpAddrs"
  | "httpsAddrs"
  | "grpcAddrs"
  | "grpcTlsAddrs"
  | "dnsAddrs"
> & { readonly pools: PoolAddresses };
type PoolAddresses = {
  readonly [K in "lan" | "wan"]: Pick<PoolConfig, "bindAddr" | "startJoin" | "retryJoin">;
};

/**
 * @param errors collects errors that do not prevent finding others
 * @throws {RollcallError} `config/invalid` without a bind address or an address to advertise
 */
export function deriveAddresses(
  settings: Settings,
  interfaces: readonly NetworkInterface[],
  errors: string[],
): AddressFields {
  const expand = new TemplateExpander(settings, interfaces, errors);
  const bindAddr = bindAddress(settings, interfaces);
  const clientAddrs = expand.addresses("client_addr", "ip");
  const httpAddrs = settings.has("addresses.http")
    ? expand.addresses("addresses.http", "ip or socket")
    : clientAddrs;
  const httpsAddrs = settings.has("addresses.https")
    ? expand.addresses("addresses.https", "ip or socket")
    : clientAddrs;
  const grpcAddrs = settings.has("addresses.grpc")
    ? expand.addresses("addresses.grpc", "ip or socket")
    : clientAddrs;
  const grpcTlsAddrs = settings.has("addresses.grpc_tls")
    ? expand.addresses("addresses.grpc_tls", "ip or socket")
    : clientAddrs;
  const dnsAddrs = settings.has("addresses.dns")
    ? expand.addresses("addresses.dns", "ip or socket")
    : clientAddrs;
  const pools: PoolAddresses = {
    lan: {
      bindAddr: expand.single("serf_lan") ?? bindAddr,
      startJoin: expand.list("start_join"),
      retryJoin: expand.list("retry_join"),
    },
    wan: {
      bindAddr: expand.single("serf_wan") ?? bindAddr,
      startJoin: expand.list("start_join_wan"),
      retryJoin: expand.list("retry_join_wan"),
    },
  };
  const configured = expand.single("advertise_addr");
  const advertiseAddr = configured ?? defaultAdvertiseAddress(bindAddr, interfaces);
  const advertiseAddrWan = expand.single("advertise_addr_wan") ?? advertiseAddr;
  const addressOfFamily = (
    key: string,
    family: "ipv4" | "ipv6",
    fallback: string,
  ): string | undefined => {
    const isOfFamily = family === "ipv4" ? isIpv4 : isIpv6;
    const given = expand.single(key);
    if (given === undefined) return isOfFamily(fallback) ? fallback : undefined;
    if (!isOfFamily(given)) {
      throw new RollcallError("config/invalid", `${key} must be an ${family} address`);
    }
    return given;
  };
  const tagged = Object.entries({
    lan: advertiseAddr,
    lan_ipv4: addressOfFamily("advertise_addr_ipv4", "ipv4", advertiseAddr),
    lan_ipv6: addressOfFamily("advertise_addr_ipv6", "ipv6", advertiseAddr),
    wan: advertiseAddrWan,
    wan_ipv4: addressOfFamily("advertise_addr_wan_ipv4", "ipv4", advertiseAddrWan),
    wan_ipv6: addressOfFamily("advertise_addr_wan_ipv6", "ipv6", advertiseAddrWan),
  }).filter((entry): entry is [string, string] => entry[1] !== undefined);
  return {
    bindAddr,
    advertiseAddr,
    advertiseAddrWan,
    // Advertised addresses override tagged ones, like in Consul.
    taggedAddresses: { ...settings.textMap("tagged_addresses"), ...Object.fromEntries(tagged) },
    clientAddrs,
    httpAddrs,
    httpsAddrs,
    grpcAddrs,
    grpcTlsAddrs,
    dnsAddrs,
    pools,
  };
}

/** Returns the upstream DNS servers. The DNS server rejects invalid addresses when it starts. */
export function deriveRecursors(
  settings: Settings,
  interfaces: readonly NetworkInterface[],
  errors: string[],
): string[] {
  return new TemplateExpander(settings, interfaces, errors).list("recursors").filter(Boolean);
}

/** An invalid address counts as empty, like in Consul. */
function bindAddress(settings: Settings, interfaces: readonly NetworkInterface[]): string {
  const fail = (text: string): RollcallError => new RollcallError("config/invalid", text);
  let addresses: string[];
  try {
    addresses = words(expandTemplate(settings.text("bind_addr"), interfaces));
  } catch (error) {
    if (!(error instanceof RollcallError)) throw error;
    addresses = [];
  }
  const [address, ...more] = addresses;
  if (address === undefined) throw fail("bind_addr cannot be empty");
  if (more.length > 0) {
    throw fail(
      "bind_addr cannot contain multiple addresses. Use 'addresses.{dns,http,https}' instead.",
    );
  }
  if (isSocket(address)) throw fail("bind_addr cannot be a unix socket");
  if (address === "[::]") return "::";
  if (!isIp(address)) throw fail("bind_addr cannot be empty");
  return address;
}

/** Returns the address to advertise if none is configured. Considers loopback addresses only if there are no others. */
function defaultAdvertiseAddress(
  bindAddr: string,
  interfaces: readonly NetworkInterface[],
): string {
  if (!isAnyAddress(bindAddr)) return bindAddr;
  const [kind, isCandidate] = isIpv4(bindAddr)
    ? (["private IPv4", isPrivateIpv4] as const)
    : (["public IPv6", isPublicIpv6] as const);
  const external = interfaces.filter(({ internal }) => !internal);
  const [address, ...more] = (external.length > 0 ? external : interfaces)
    .map((one) => one.address)
    .filter(isCandidate);
  if (address === undefined) {
    throw new RollcallError("config/invalid", `No ${kind} address found`);
  }
  if (more.length > 0) {
    throw new RollcallError(
      "config/invalid",
      `Multiple ${kind} addresses found. Please configure one with 'bind' and/or 'advertise'.`,
    );
  }
  return address;
}

class TemplateExpander {
  readonly #settings: Settings;
  readonly #interfaces: readonly NetworkInterface[];
  readonly #errors: string[];

  constructor(settings: Settings, interfaces: readonly NetworkInterface[], errors: string[]) {
    this.#settings = settings;
    this.#interfaces = interfaces;
    this.#errors = errors;
  }

  addresses(key: string, allowed: "ip" | "ip or socket"): string[] {
    let addresses: string[];
    try {
      addresses = words(expandTemplate(this.#settings.text(key), this.#interfaces));
    } catch (error) {
      this.#errors.push(`${key}: ${messageOf(error)}`);
      return [];
    }
    return addresses.filter((address) => {
      if (isSocket(address)) {
        if (allowed === "ip or socket") return true;
        this.#errors.push(`${key} cannot be a unix socket`);
      } else if (!isIp(address)) {
        this.#errors.push(`${key}: invalid ip address: ${address}`);
      } else return true;
      return false;
    });
  }

  /** Expands the templates in a list of addresses, and removes duplicates. A template can result in several addresses. */
  list(key: string): string[] {
    const expanded = this.#settings.texts(key).flatMap((text) => {
      try {
        const result = expandTemplate(text, this.#interfaces);
        return result === text ? [text] : words(result);
      } catch (error) {
        this.#errors.push(`${key}: ${messageOf(error)}`);
        return [];
      }
    });
    return [...new Set(expanded)];
  }

  single(key: string): string | undefined {
    const addresses = this.addresses(key, "ip");
    if (addresses.length > 1) {
      this.#errors.push(`${key}: multiple addresses found: ${addresses.join(" ")}`);
    }
    return addresses[0];
  }
}

const words = (text: string): string[] => text.split(/\s+/).filter((word) => word !== "");
export const isSocket = (address: string): boolean => address.startsWith("unix://");
