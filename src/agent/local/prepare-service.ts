/** Validates a service definition, and converts it into the catalog's record and its checks. */
import { refused, RollcallError } from "../../errors/index.ts";
import { goQuote, ipVersion } from "../../encoding/go/index.ts";
import {
  ZERO_PROXY,
  DEFAULT_SERVICE,
  checksOfService,
  validateCheckDefinition,
  validateServiceDefinition,
  withDefaultPort,
  type CheckDefinition,
  type ConnectProxyConfig,
  type NodeService,
  type ServiceAddress,
  type ServiceDefinition,
} from "../../model/index.ts";

const bad = (text: string): RollcallError => new RollcallError("request/bad", text);

const ANY_ADDRESSES = new Set(["0.0.0.0", "::", "[::]"]);
const STATUSES = new Set(["", "passing", "warning", "critical"]);
const DNS_NAME = /^[a-zA-Z0-9-]{1,63}$/;
/**
 * Matches a character that a DNS name may not contain. A pattern for the whole name would repeat
 * over the text, and could overflow the stack on several megabytes.
 */
const NOT_IN_DNS_NAMES = /[^a-zA-Z0-9-]/;

const ERROR_PREFIXES = {
  meta: "Invalid Service Meta: ",
  weights: "Invalid Weights: ",
  proxy: "Validation failed: ",
  ports: "Validation failed: ",
} as const;
const SIDECAR_PREFIXES = { ...ERROR_PREFIXES, proxy: "Failed Validation: " };

export interface PreparedService {
  readonly service: NodeService;
  readonly checks: readonly CheckDefinition[];
  /** Problems to log, which do not prevent the registration. */
  readonly warnings: readonly string[];
}

/**
 * Validates a service definition, and converts it into the catalog's record and its checks.
 *
 * @throws {RollcallError} with Consul's text and status
 */
export function prepareService(
  definition: ServiceDefinition,
  kind: "service" | "sidecar" = "service",
): PreparedService {
  const prefixes = kind === "service" ? ERROR_PREFIXES : SIDECAR_PREFIXES;
  const checkLabel = kind === "service" ? "check" : "check in sidecar_service";
  if (definition.Name === "") throw bad("Missing service name");
  if (ANY_ADDRESSES.has(definition.Address)) throw bad("Invalid service address");
  const problem = validateServiceDefinition(definition);
  if (problem !== undefined) throw bad(`${prefixes[problem.aspect]}${problem.text}`);
  const checks = checksOfService(definition);
  for (const check of checks) {
    const fault = validateCheckDefinition(check);
    if (fault !== undefined) throw bad(`Invalid ${checkLabel}: ${fault}`);
  }
  if (checks.some(({ Status }) => !STATUSES.has(Status))) {
    throw bad("Status for checks must 'passing', 'warning', 'critical'");
  }
  const service = toService(withDefaultPort(definition));
  return { service, checks, warnings: nameWarnings(definition) };
}

function toService(definition: ServiceDefinition): NodeService {
  const TaggedAddresses = withDefaultTaggedAddresses(definition);
  requireValidTaggedAddresses(TaggedAddresses);
  return {
    Kind: definition.Kind,
    ID: definition.ID === "" ? definition.Name : definition.ID,
    Service: definition.Name,
    Tags: definition.Tags,
    Address: definition.Address,
    TaggedAddresses,
    Meta: definition.Meta,
    Port: definition.Port,
    Ports: definition.Ports,
    SocketPath: definition.SocketPath,
    Weights: definition.Weights ?? DEFAULT_SERVICE.Weights,
    EnableTagOverride: definition.EnableTagOverride,
    Proxy: withNormalUpstreams(definition.Proxy ?? ZERO_PROXY),
    Connect: { Native: definition.Connect?.Native ?? false },
    Locality: definition.Locality,
    AI: definition.AI,
    PeerName: "",
    CreateIndex: 0,
    ModifyIndex: 0,
  };
}

function withNormalUpstreams(proxy: ConnectProxyConfig): ConnectProxyConfig {
  if (proxy.Upstreams === null) return proxy;
  const Upstreams = proxy.Upstreams.map((upstream) => ({
    ...upstream,
    DestinationType: upstream.DestinationType || "service",
    Datacenter: upstream.Datacenter.toLowerCase(),
  }));
  return { ...proxy, Upstreams };
}

/**
 * Adds the service's own IP address as its LAN and WAN address of that family, unless those are
 * defined.
 */
export function withDefaultTaggedAddresses({
  Address,
  Port,
  TaggedAddresses,
}: Pick<NodeService, "Address" | "Port" | "TaggedAddresses">): NodeService["TaggedAddresses"] {
  const version = Address === "" ? 0 : ipVersion(Address);
  if (version === 0) return TaggedAddresses;
  const own: ServiceAddress = { Address, Port };
  return { [`lan_ipv${version}`]: own, [`wan_ipv${version}`]: own, ...TaggedAddresses };
}

function requireValidTaggedAddresses(addresses: NodeService["TaggedAddresses"]): void {
  if (addresses === null) return;
  for (const [name, { Address }] of Object.entries(addresses)) {
    const version = /^(?:lan|wan)_ipv([46])$/.exec(name)?.[1];
    if (version === undefined || ipVersion(Address) === Number(version)) continue;
    throw refused(`Service tagged address "${name}" must be a valid ipv${version} address`);
  }
}

function nameWarnings({ Name, Ports, Tags }: ServiceDefinition): string[] {
  const warnings: string[] = [];
  if (!DNS_NAME.test(Name)) {
    warnings.push(
      "Service name will not be discoverable via DNS due to invalid characters. Valid characters include " +
        "all alpha-numerics and dashes.",
    );
  }
  for (const port of Ports ?? []) {
    if (DNS_NAME.test(port.Name)) continue;
    warnings.push(
      `Service port ${goQuote(port.Name)} will not be discoverable via DNS: its name must have 1 to 63 alpha-numerics ` +
        "and dashes.",
    );
  }
  if ((Tags ?? []).some((tag) => tag === "" || NOT_IN_DNS_NAMES.test(tag))) {
    warnings.push(
      "Service tag will not be discoverable via DNS due to invalid characters. Valid characters include " +
        "all alpha-numerics and dashes.",
    );
  }
  return warnings;
}
