/**
 * The clients that an intention names, as principals of Envoy's RBAC filters. A connection from a
 * peer has the certificate of the peer's service. An HTTP request from a peer has that of a local
 * mesh gateway, which names the service in a header.
 */
import { groupBy } from "../../collections/index.ts";
import { spiffeUri } from "../csr/index.ts";
import { escapeRegex, regexMatcher } from "./matchers.ts";
import type { Message } from "./messages.ts";
import type { PeerBundle, ProxySnapshot } from "./proxy-snapshot.ts";

export const WILDCARD = "*";
export const CLIENT_CERTIFICATE_HEADER = "x-forwarded-client-cert";

type Trust = Pick<ProxySnapshot, "trustDomain" | "trustBundles">;

/**
 * Returns the start of the SPIFFE IDs of a peer's services. Peers in one federation of datacenters
 * have the same one.
 */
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

/**
 * Returns the regular expression for the SPIFFE IDs of a service, or of all services for `*`. It
 * ignores the case of the service's name.
 */
function idPattern(origin: string, service: string): string {
  return withName(origin, service === WILDCARD ? "[^/]+" : escapeRegex(nameInUri(service)));
}

const withName = (origin: string, pattern: string): string =>
  `spiffe://${escapeRegex(origin)}/ns/default/dc/[^/]+/svc/(?i:${pattern})`;

const nameInUri = (service: string): string =>
  spiffeUri({ kind: "service", trustDomain: "", datacenter: "", service }).split("/svc/")[1] ?? "";

/**
 * The maximum length of all exceptions in a pattern, and below that of a single one. The time for
 * which Envoy compiles the pattern grows quadratically: 8,192 characters took 1,800 ms. SECURITY.md
 * names both limits.
 */
const EXCEPTIONS_MAX_CHARS = 4096;
const EXCEPTION_MAX_CHARS = 256;

/**
 * Returns one pattern for the URIs of a source. It also matches the exceptions that do not fit,
 * which only the RBAC filter denies.
 */
export function uriPatternOf({ origin, name, except }: Source): string {
  let chars = 0;
  const fitting = except
    .map((other) => nameInUri(other).toLowerCase())
    .filter(
      ({ length }) => length <= EXCEPTION_MAX_CHARS && (chars += length) <= EXCEPTIONS_MAX_CHARS,
    );
  return fitting.length === 0 ? idPattern(origin, name) : withName(origin, anyTextExcept(fitting));
}

/**
 * Builds a regular expression that matches every text except the given ones. RE2 has no negation: a
 * text is none of these if it ends early, or continues with a character that none of them has
 * there.
 */
function anyTextExcept(texts: readonly string[]): string {
  const longer = texts.filter((text) => text !== "");
  const byFirst = [...groupBy(longer, (text) => text.charAt(0))];
  const firsts = byFirst.map(([first]) => first.replace(/\W/, "\\$&")).join("");
  const branches = [
    firsts === "" ? ".+" : `[^${firsts}].*`,
    ...byFirst.map(
      ([first, group]) => escapeRegex(first) + anyTextExcept(group.map((text) => text.slice(1))),
    ),
  ];
  return `(?:${branches.join("|")})${longer.length === texts.length ? "?" : ""}`;
}

const inCertificate = (pattern: string): Message => ({
  authenticated: { principal_name: { safe_regex: regexMatcher(pattern) } },
});

/**
 * Matches the first element of the header, which the gateway has set, if it has exactly one URI.
 */
function inHeader(pattern: string): Message {
  const id = pattern.replaceAll("[^/]", '[^/,;"]');
  const before = 'By=[^,;"]*;Hash=\\w*(?:;(?:Cert|Chain|Subject)="[^"]*")*';
  const safe_regex = regexMatcher(`${before};URI=${id}(?:;DNS=[^,;"]*)*(?:,.*)?`);
  return { header: { name: CLIENT_CERTIFICATE_HEADER, string_match: { safe_regex } } };
}

/**
 * Restricts a principal to the certificates that have no URI of another trust domain. Envoy selects
 * the authority by the first URI of a certificate, but matches any of them, so a peer could add the
 * URI of another cluster. The test uses prefixes, because no regular expression matches a URI that
 * is not valid UTF-8.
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
