/** Validates the entries of ingress and terminating gateways. */
import type { IngressGateway, TerminatingGateway } from "../../model/index.ts";
import { isHttpLike } from "../discovery-chain/index.ts";

type Listener = NonNullable<IngressGateway["Listeners"]>[number];

export function validateIngress({ Listeners, TLS }: IngressGateway): string | undefined {
  const ports = new Set<number>();
  for (const listener of Listeners ?? []) {
    const { Port, Protocol } = listener;
    if (ports.has(Port)) return `port ${Port} declared on two listeners`;
    ports.add(Port);
    if (Protocol !== "tcp" && !isHttpLike(Protocol)) {
      return `protocol must be 'tcp', 'http', 'http2', or 'grpc'. '${Protocol}' is an unsupported protocol`;
    }
    const error = validateListener(listener, TLS.Enabled);
    if (error !== undefined) return error;
  }
  return undefined;
}

function validateListener(
  { Port, Protocol, Services }: Listener,
  isTlsEnabled: boolean,
): string | undefined {
  const services = Services ?? [];
  const at = `(listener on port ${Port})`;
  if (services.length === 0) return `No service declared for listener with port ${Port}`;
  if (services.length > 1 && Protocol === "tcp") {
    return `Multiple services per listener are only supported for protocol = 'http' ${at}`;
  }
  const hosts = new Set<string>();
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
    for (const host of Hosts ?? []) {
      if (hosts.has(host)) return `Hosts must be unique within a specific listener ${at}`;
      hosts.add(host);
      const error = validateHost(host, isTlsEnabled);
      if (error !== undefined) return error;
    }
  }
  return undefined;
}

const HOST = /^(\*\.)?[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$/i;

/** `*` matches every host, `*.a.b` every subdomain. */
function validateHost(host: string, isTlsEnabled: boolean): string | undefined {
  if (host === "*") {
    if (!isTlsEnabled) return undefined;
    return "Host '*' is not allowed when TLS is enabled, all hosts must be valid DNS records to add as a DNSSAN";
  }
  if (host.lastIndexOf("*") > 0 || (host.startsWith("*") && !host.startsWith("*."))) {
    return `Host "${host}" is not valid, a wildcard specifier is only allowed as the leftmost label`;
  }
  return HOST.test(host) ? undefined : `Host "${host}" must be a valid DNS hostname`;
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
