/** Reads which services an ingress gateway makes reachable: its config entry has the gateway's name. */
import { listenerTls } from "../../connect/config-entries/index.ts";
import { ingressSettings } from "../../connect/proxy-config/index.ts";
import type { IngressListener } from "../../connect/xds/index.ts";
import type { IngressGateway, NodeService } from "../../model/index.ts";
import { DEFAULT_QUERY } from "../../rpc/index.ts";
import { readQuery, readServiceNames } from "./proxy-sources.ts";
import { readUpstream, upstreamNamed, type Read, type SnapshotContext } from "./read-upstream.ts";

export interface Ingress {
  readonly listeners: readonly IngressListener[];
  /** For the certificate, if clients connect with TLS. */
  readonly dnsNames: readonly string[];
}

const ALL = "*";

/** Returns undefined until everything is known. */
export function readIngress(
  context: SnapshotContext,
  { Service: Name }: NodeService,
  Token: string,
  read: Read,
): Ingress | undefined {
  const query = { ...DEFAULT_QUERY, Token, Kind: "ingress-gateway", Name };
  const answer = readQuery(context, "ConfigEntry.Get", query, read);
  if (answer === undefined) return undefined;
  const entry = answer.Entry as IngressGateway | null;
  if (entry === null) return { listeners: [], dnsNames: [] };
  const listeners: IngressListener[] = [];
  for (const { Port: port, Protocol, TLS, Services } of entry.Listeners ?? []) {
    const protocol = Protocol || "tcp";
    const services = (Services ?? []).flatMap((service) => {
      const reach = (name: string): IngressService | undefined => {
        const Config = ingressSettings(service, entry.Defaults);
        const upstream = readUpstream(context, { ...upstreamNamed(name), Config }, Token, read);
        return upstream && { hosts: service.Hosts ?? [], headers: service, upstream };
      };
      if (service.Name !== ALL) return [reach(service.Name)];
      // A service with settings of its own must not appear twice: Envoy refuses repeated hosts.
      const isOther = (name: string): boolean =>
        Services?.every((one) => one.Name !== name) ?? true;
      const names = readServiceNames(context, Token, read)?.filter(isOther);
      return names === undefined ? [undefined] : withProtocol(names.map(reach), protocol);
    });
    if (services.includes(undefined)) return undefined;
    const known = services as IngressListener["services"];
    listeners.push({ port, protocol, tls: listenerTls(entry.TLS, TLS), services: known });
  }
  const secure = listeners.filter(({ tls }) => tls.Enabled);
  const hasTls = entry.TLS.Enabled || secure.length > 0;
  return { listeners, dnsNames: hasTls ? dnsNamesOf(context, secure) : [] };
}

type IngressService = IngressListener["services"][number];

/** Returns the services of the mesh with this protocol, and those that are not known yet. */
function withProtocol(
  services: readonly (IngressService | undefined)[],
  protocol: string,
): readonly (IngressService | undefined)[] {
  return services.filter((service) => {
    if (service === undefined) return true;
    const { chain, instances } = service.upstream;
    return chain.Protocol === protocol && [...instances.values()].some(({ length }) => length > 0);
  });
}

function dnsNamesOf(
  { config }: SnapshotContext,
  listeners: readonly IngressListener[],
): readonly string[] {
  const { datacenter, dnsDomain } = config();
  const domain = dnsDomain.replace(/\.$/, "");
  const hosts = listeners
    .flatMap(({ services }) => services.flatMap((service) => service.hosts))
    .map((host) => host.replace(/\.?(:\d+)?$/, ""));
  return [...new Set([`*.ingress.${domain}`, `*.ingress.${datacenter}.${domain}`, ...hosts])];
}
