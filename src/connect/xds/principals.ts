/**
 * The clients that an intention names, as principals of Envoy's RBAC filters. A connection from a peer has the certificate of the
 * peer's service. An HTTP request from a peer has that of a local mesh gateway, which names the service in a header.
 */
import { spiffeUri } from "../csr/index.ts";
import { escapeRegex, regexMatcher } from "./matchers.ts";
import type { Message } from "./messages.ts";
import type { PeerBundle, ProxySnapshot } from "./proxy-snapshot.ts";

export const WILDCARD = "*";
export const CLIENT_CERTIFICATE_HEADER = "x-forwarded-client-cert";

type Trust = Pick<ProxySnapshot, "trustDomain" | "trustBundles">;

/** Returns the start of the SPIFFE IDs of a peer's services. Peers in one federation of datacenters have the same one. */
export const originOf = ({ TrustDomain, ExportedPartition }: PeerBundle): string =>
  ["", "default"].includes(ExportedPartition)
    ? TrustDomain
    : `${TrustDomain}/ap/${ExportedPartition}`;

interface Source {
  /** The local trust domain, or the result of `originOf`. */
  readonly origin: string;
  /** The name of a service in any datacenter, or `*`. */
  readonly name: string;
  /** The services to which `*` does not apply. */
  readonly except: readonly string[];
}

export function principalOf(source: Source, layer: "tcp" | "http", trust: Trust): Message {
  const { trustDomain } = trust;
  const direct = onlyIn(source.origin, trust, matchSource(source, inCertificate));
  if (source.origin === trustDomain || layer === "tcp") return direct;
  const gateway = inCertificate(`spiffe://${escapeRegex(trustDomain)}/gateway/mesh/dc/[^/]+`);
  const forwarded = allOf([onlyIn(trustDomain, trust, gateway), matchSource(source, inHeader)]);
  return { or_ids: { ids: [direct, forwarded] } };
}

function matchSource({ origin, name, except }: Source, match: (id: string) => Message): Message {
  const others = except.map((other) => ({ not_id: match(idPattern(origin, other)) }));
  return allOf([match(idPattern(origin, name)), ...others]);
}

const allOf = (ids: readonly Message[]): Message =>
  ids.length === 1 ? (ids[0] as Message) : { and_ids: { ids } };

/** Names of services are equal if they differ only in case. */
function idPattern(origin: string, service: string): string {
  const id = spiffeUri({ kind: "service", trustDomain: "", datacenter: "", service });
  const name = service === WILDCARD ? "[^/]+" : escapeRegex(id.split("/svc/")[1] ?? "");
  return `spiffe://${escapeRegex(origin)}/ns/default/dc/[^/]+/svc/(?i:${name})`;
}

const inCertificate = (pattern: string): Message => ({
  authenticated: { principal_name: { safe_regex: regexMatcher(pattern) } },
});

/** Matches the first element of the header, which the gateway has set, if it has exactly one URI. */
function inHeader(pattern: string): Message {
  const id = pattern.replaceAll("[^/]", '[^/,;"]');
  const before = 'By=[^,;"]*;Hash=\\w*(?:;(?:Cert|Chain|Subject)="[^"]*")*';
  const safe_regex = regexMatcher(`${before};URI=${id}(?:;DNS=[^,;"]*)*(?:,.*)?`);
  return { header: { name: CLIENT_CERTIFICATE_HEADER, string_match: { safe_regex } } };
}

/**
 * Envoy selects the authority by the first URI of a certificate, but matches any of them. A peer could add the URI of another cluster.
 * Uses prefixes, because no regular expression matches a URI that is not valid UTF-8.
 */
function onlyIn(origin: string, trust: Trust, principal: Message): Message {
  if (!trust.trustBundles?.length) return principal;
  const domains = new Set([trust.trustDomain, ...trust.trustBundles.map((one) => one.TrustDomain)]);
  domains.delete(origin.split("/")[0] ?? "");
  const foreign = [...domains].map((domain) => ({
    not_id: { authenticated: { principal_name: { prefix: `spiffe://${domain}/` } } },
  }));
  return allOf([principal, ...foreign]);
}
