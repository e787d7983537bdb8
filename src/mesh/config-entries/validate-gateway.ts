/** Validates the entries of ingress and terminating gateways. */
import type {
  GatewayTlsConfig,
  IngressGateway,
  IngressLimits,
  TerminatingGateway,
} from "../../model/index.ts";
import { isHttpLike } from "../discovery-chain/index.ts";
import { isDomainName, limitErrors } from "./validate-defaults.ts";
import { changesNoHeader, validateHeaderChanges } from "./validate-headers.ts";
import { validateTls } from "./validate-mesh.ts";

type Listener = NonNullable<IngressGateway["Listeners"]>[number];

/** Returns the TLS settings of a listener: its own ones, and otherwise those of its gateway. */
export const listenerTls = (
  gateway: GatewayTlsConfig,
  own: GatewayTlsConfig | null,
): GatewayTlsConfig => ({
  Enabled: gateway.Enabled || own?.Enabled === true,
  SDS: mergeSds(gateway.SDS, own?.SDS),
  TLSMinVersion: own?.TLSMinVersion || gateway.TLSMinVersion,
  TLSMaxVersion: own?.TLSMaxVersion || gateway.TLSMaxVersion,
  CipherSuites: own?.CipherSuites?.length ? own.CipherSuites : gateway.CipherSuites,
});

type Sds = GatewayTlsConfig["SDS"];
type Service = NonNullable<Listener["Services"]>[number];

function mergeSds(outer: Sds, own: Sds | undefined): Sds {
  const ClusterName = own?.ClusterName || (outer?.ClusterName ?? "");
  const CertResource = own?.CertResource || (outer?.CertResource ?? "");
  return `${ClusterName}${CertResource}` === "" ? null : { ClusterName, CertResource };
}

/**
 * Returns the TLS settings of a service that has a certificate of its own; undefined for others.
 */
export const serviceTls = (
  listener: GatewayTlsConfig,
  { TLS }: Service,
): GatewayTlsConfig | undefined =>
  TLS?.SDS?.CertResource ? { ...listener, SDS: mergeSds(listener.SDS, TLS.SDS) } : undefined;

/**
 * Checks the SDS settings of a listener and its services. Each certificate needs a cluster, which
 * its own level or an outer one names.
 */
function validateSds(gateway: Sds, { Port, TLS, Services }: Listener): string | undefined {
  const needsCluster = "TLS.SDS.ClusterName is required if CertResource is set";
  const needsResource = "TLS.SDS.CertResource is required if ClusterName is set";
  const at = `listener on port ${Port}`;
  const sds = mergeSds(gateway, TLS?.SDS);
  if (gateway?.CertResource && gateway.ClusterName === "") return needsCluster;
  if (gateway?.ClusterName && !sds?.CertResource) return `${needsResource} for gateway (${at})`;
  if (TLS?.SDS?.ClusterName && !TLS.SDS.CertResource) {
    return `${needsResource} for listener (${at})`;
  }
  if (sds?.ClusterName === "") return `${needsCluster} (${at})`;
  for (const { Name, Hosts, TLS: own } of Services ?? []) {
    if (!own?.SDS?.CertResource) continue;
    const of = `(service "${Name}" on ${at})`;
    if (!Hosts?.length) {
      return `A service specifying TLS.SDS.CertResource must have at least one item in Hosts ${of}`;
    }
    if (!mergeSds(sds, own.SDS)?.ClusterName) return `${needsCluster} ${of}`;
    // No TLS handshake could select the service.
    if (Hosts.includes("*")) return validateHost("*", true);
  }
  return undefined;
}

export function validateIngress({ Listeners, TLS, Defaults }: IngressGateway): string | undefined {
  const ofGateway =
    validateGatewayTls(TLS) ?? (Defaults === null ? undefined : validateLimits(Defaults));
  if (ofGateway !== undefined) return ofGateway;
  const ports = new Set<number>();
  for (const listener of Listeners ?? []) {
    const { Port, Protocol } = listener;
    if (ports.has(Port)) return `port ${Port} declared on two listeners`;
    ports.add(Port);
    if (Protocol !== "tcp" && !isHttpLike(Protocol)) {
      return `protocol must be 'tcp', 'http', 'http2', or 'grpc'. '${Protocol}' is an unsupported protocol`;
    }
    const tls = listenerTls(TLS, listener.TLS);
    const error =
      validateListener(listener, TLS.Enabled) ??
      validateSds(TLS.SDS, listener) ??
      validateSettings(listener, tls);
    if (error !== undefined) return error;
  }
  return undefined;
}

const validateGatewayTls = (tls: GatewayTlsConfig): string | undefined =>
  validateTls({ ...tls, ECDHCurves: null });

const validateLimits = ({ PassiveHealthCheck, ...Limits }: IngressLimits): string | undefined =>
  limitErrors({ PassiveHealthCheck, Limits })[0];

/** Validates a listener's TLS settings, and the headers and limits of its services. */
function validateSettings(
  { Port, Protocol, Services }: Listener,
  tls: GatewayTlsConfig,
): string | undefined {
  const errors = (Services ?? []).map((service) => {
    const changesHeaders = ![service.RequestHeaders, service.ResponseHeaders].every(
      changesNoHeader,
    );
    if (changesHeaders && Protocol === "tcp") {
      return "Headers can be changed only for http, http2 and grpc protocols";
    }
    return validateHeaderChanges(service) ?? validateLimits(service);
  });
  const error = validateGatewayTls(tls) ?? errors.find((one) => one !== undefined);
  return error === undefined ? undefined : `${error} (listener on port ${Port})`;
}

function validateListener(
  { Port, Protocol, Services }: Listener,
  isTlsEnabled: boolean,
): string | undefined {
  const services = Services ?? [];
  const at = `(listener on port ${Port})`;
  if (services.length === 0) return `No service declared for listener with port ${Port}`;
  if (services.length > 1 && Protocol === "tcp") {
    return `Multiple services per listener are only supported for L7 protocols, 'http', 'grpc' and 'http2' ${at}`;
  }
  const hosts = new Set<string>();
  const names = new Set<string>();
  for (const { Name, Hosts } of services) {
    if (Name === "*" && Protocol === "tcp") {
      return `Wildcard service name is only valid for protocol = 'http' ${at}`;
    }
    if (Name === "*" && Hosts?.length) {
      return `Associating hosts to a wildcard service is not supported ${at}`;
    }
    if (Protocol === "tcp" && Hosts?.length) {
      return `Associating hosts to a service is not supported for the tcp protocol ${at}`;
    }
    if (Name === "") return `Service name cannot be blank ${at}`;
    if (names.has(Name)) return `Service ${Name} cannot be added multiple times ${at}`;
    names.add(Name);
    for (const host of Hosts ?? []) {
      if (hosts.has(host)) return `Hosts must be unique within a specific listener ${at}`;
      hosts.add(host);
      const error = validateHost(host, isTlsEnabled);
      if (error !== undefined) return error;
    }
  }
  return undefined;
}

/**
 * Returns the error text for an invalid host of a gateway, or undefined. `*` matches every host,
 * `*.a.b` every subdomain.
 */
function validateHost(host: string, isTlsEnabled: boolean): string | undefined {
  if (host === "*") {
    if (!isTlsEnabled) return undefined;
    return "Host '*' is not allowed when TLS is enabled, all hosts must be valid DNS records to add as a DNSSAN";
  }
  if (host.lastIndexOf("*") > 0 || (host.startsWith("*") && !host.startsWith("*."))) {
    return `Host "${host}" is not valid, a wildcard specifier is only allowed as the leftmost label`;
  }
  // Envoy would refuse all routes of the listener because of a control character.
  return isDomainName(host) && !/\p{Cc}/u.test(host)
    ? undefined
    : `Host "${host}" must be a valid DNS hostname`;
}

export function validateTerminating({ Services }: TerminatingGateway): string | undefined {
  const names = new Set<string>();
  for (const { Name, CAFile, CertFile, KeyFile } of Services ?? []) {
    if (Name === "") return "Service name cannot be blank.";
    if (names.has(Name)) return `Service "${Name}" was specified more than once within a namespace`;
    names.add(Name);
    const isComplete = CAFile !== "" && CertFile !== "" && KeyFile !== "";
    if (`${CertFile}${KeyFile}` !== "" && !isComplete) {
      return `Service "${Name}" must have a CertFile, CAFile, and KeyFile specified for TLS origination`;
    }
  }
  return undefined;
}
