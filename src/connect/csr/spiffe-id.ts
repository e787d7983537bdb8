/**
 * The names in mesh certificates: SPIFFE IDs (URIs), and the common names that Consul derives from them (Consul:
 * agent/connect/uri.go).
 */
import { refused } from "../../errors/index.ts";

export type SpiffeId = ServiceId | AgentId;

export interface ServiceId {
  readonly kind: "service";
  /** The ID of the primary datacenter's cluster, and `.consul`. */
  readonly trustDomain: string;
  readonly datacenter: string;
  readonly service: string;
}
/** A client agent. */
export interface AgentId {
  readonly kind: "agent";
  readonly trustDomain: string;
  readonly datacenter: string;
  readonly node: string;
}

export const trustDomainOf = (clusterId: string): string => `${clusterId}.consul`;

/** The name of authorities: only the trust domain. */
export const authorityUri = (trustDomain: string): string => `spiffe://${trustDomain}`;

export function spiffeUri(id: SpiffeId): string {
  const datacenter = encodePart(id.datacenter);
  const path =
    id.kind === "service"
      ? `ns/default/dc/${datacenter}/svc/${encodePart(id.service)}`
      : `agent/client/dc/${datacenter}/id/${encodePart(id.node)}`;
  return `${authorityUri(id.trustDomain)}/${path}`;
}

/** Encodes a part of a path. Leaves the same characters as Go's `URL.String`, so that both create equal names. */
const encodePart = (part: string): string =>
  encodeURIComponent(part.toWellFormed())
    .replace(/%(?:24|26|2B|2C|3A|3B|3D|40)/g, decodeURIComponent)
    .replace(/[!'()*]/g, (char) => `%${char.charCodeAt(0).toString(16).toUpperCase()}`);

const URI = /^spiffe:\/\/([^/?#@]+)(\/[^?#]*)$/i;
const SERVICE = /^\/ns\/([^/]+)\/dc\/([^/]+)\/svc\/([^/]+)$/;
const AGENT = /^\/agent\/client\/dc\/([^/]+)\/id\/([^/]+)$/;

/** @throws {RollcallError} `request/refused` with Consul's text */
export function parseSpiffeId(uri: string): SpiffeId {
  if (!/^spiffe:/i.test(uri)) throw refused("SPIFFE ID must have 'spiffe' scheme");
  const [, trustDomain = "", path = ""] = URI.exec(uri) ?? [];
  const service = SERVICE.exec(path)?.slice(1).map(decodePart);
  const agent = AGENT.exec(path)?.slice(1).map(decodePart);
  if (service !== undefined && service[0] === "default" && !service.includes("")) {
    const [, datacenter = "", name = ""] = service;
    return { kind: "service", trustDomain, datacenter, service: name };
  }
  if (agent !== undefined && !agent.includes("")) {
    const [datacenter = "", node = ""] = agent;
    return { kind: "agent", trustDomain, datacenter, node };
  }
  throw refused(`SPIFFE ID is not in the expected format: ${uri}`);
}

/** @returns "" if the part is not correctly encoded */
function decodePart(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return "";
  }
}

/** Maximum length of a common name (RFC 5280, `ub-common-name`). */
const COMMON_NAME_MAX = 64;
const LABELS = {
  service: ".svc.default.",
  agent: ".agnt.",
} as const;

/** Returns the common name of a certificate: the name without special characters, shortened to the allowed length. */
export function commonNameOf(id: SpiffeId): string {
  const end = `${LABELS[id.kind]}${shortTrustDomain(id.trustDomain)}.consul`;
  const name = (id.kind === "service" ? id.service : id.node)
    .toLowerCase()
    .replace(/[^a-z0-9]/g, "");
  return name.slice(0, COMMON_NAME_MAX - end.length) + end;
}

/** Returns the part of a trust domain that common names contain. */
export const shortTrustDomain = (trustDomain: string): string => trustDomain.slice(0, 8);
