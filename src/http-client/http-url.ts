/**
 * Parses URLs as Go's net/url does, with its error messages. Node's WHATWG parser accepts and
 * rewrites more, so its results and errors would differ from Consul's.
 */
import { parsePort } from "./dial-address.ts";

export interface HttpUrl {
  readonly scheme: string;
  /** The part before "@", still escaped. */
  readonly userInfo: string | undefined;
  /** The URL's `host:port`, with brackets around IPv6 addresses and without an empty port. */
  readonly authority: string;
  /** The path, percent-encoded. It can be empty. */
  readonly path: string;
  /** The query with its leading "?", or "". */
  readonly query: string;
  /** The fragment with its leading "#", or "". */
  readonly fragment: string;
}

export type ParsedUrl =
  | Readonly<{ kind: "url"; url: HttpUrl }>
  | Readonly<{ kind: "invalid"; problem: string }>;

const CONTROL = /[\u0000-\u001f\u007f]/;
const SCHEME = /^([a-zA-Z][a-zA-Z0-9+.-]*):/;
const INVALID_ESCAPE = /%(?![0-9a-fA-F]{2}).{0,2}/;
/** Matches a character that a host may not contain. Percent escapes are checked separately. */
const INVALID_HOST_CHARACTER = /[^\w.~!$&'()*+,;=:[\]<>"%\u0080-\uffff-]/;
const QUERY = /([?#]).+/s;
const UNSAFE_IN_PATH = /[^\w.~!$&'()*+,;=:@/%[\]-]/gu;
const UNSAFE_IN_QUERY = /[^\u0021-\u007e]/gu;

/**
 * Parses a URL as Go's package net/url does. For an invalid URL, `problem` is Go's whole message,
 * such as `parse "…": missing ']' in host`.
 */
export function parseUrl(input: string): ParsedUrl {
  const text = Buffer.from(input).toString(); // Replaces lone surrogates, which cannot be escaped.
  const invalid = (problem: string): ParsedUrl => ({
    kind: "invalid",
    problem: `parse ${JSON.stringify(text)}: ${problem}`,
  });
  if (CONTROL.test(text)) return invalid("net/url: invalid control character in URL");
  const [beforeFragment, fragment] = splitBefore(text, "#");
  if (beforeFragment.startsWith(":")) return invalid("missing protocol scheme");
  const scheme = SCHEME.exec(beforeFragment)?.[1] ?? "";
  const afterScheme = scheme === "" ? beforeFragment : beforeFragment.slice(scheme.length + 1);
  const [beforeQuery, query] = splitBefore(afterScheme, "?");
  if (scheme === "" && /^[^/]*:/.test(beforeQuery)) {
    return invalid("first path segment in URL cannot contain colon");
  }
  const hasAuthority = beforeQuery.startsWith("//");
  const slash = hasAuthority ? beforeQuery.indexOf("/", 2) : 0;
  const authorityText = hasAuthority ? beforeQuery.slice(2, slash < 0 ? undefined : slash) : "";
  const rawPath = slash < 0 ? "" : beforeQuery.slice(slash);
  const at = authorityText.lastIndexOf("@");
  const authority = authorityText.slice(at + 1);
  const problem = findHostProblem(authority) ?? findEscapeProblem(rawPath);
  if (problem !== undefined) return invalid(problem);
  return {
    kind: "url",
    url: {
      scheme: scheme.toLowerCase(),
      userInfo: at < 0 ? undefined : authorityText.slice(0, at),
      authority: authority.replace(/:$/, ""),
      path: rawPath.toWellFormed().replace(UNSAFE_IN_PATH, encodeURIComponent),
      query: query.toWellFormed().replace(UNSAFE_IN_QUERY, encodeURIComponent),
      fragment,
    },
  };
}

/**
 * Splits a text before the first separator. `rest` starts with the separator, or is empty if there
 * is none.
 */
function splitBefore(text: string, separator: string): readonly [before: string, rest: string] {
  const at = text.indexOf(separator);
  return at < 0 ? [text, ""] : [text.slice(0, at), text.slice(at)];
}

function findHostProblem(authority: string): string | undefined {
  let port = /:[^:]*$/.exec(authority)?.[0] ?? "";
  if (authority.startsWith("[")) {
    const end = authority.indexOf("]");
    if (end < 0) return "missing ']' in host";
    port = authority.slice(end + 1);
  }
  if (!/^(:\d*)?$/.test(port)) return `invalid port ${JSON.stringify(port)} after host`;
  const character = INVALID_HOST_CHARACTER.exec(authority)?.[0];
  if (character !== undefined) return `invalid character ${JSON.stringify(character)} in host name`;
  return findEscapeProblem(authority);
}

function findEscapeProblem(text: string): string | undefined {
  const escape = INVALID_ESCAPE.exec(text)?.[0];
  return escape === undefined ? undefined : `invalid URL escape ${JSON.stringify(escape)}`;
}

/** Formats a URL for logs and errors, with the password masked. */
export function showUrl(url: HttpUrl): string {
  const [user = "", password] = url.userInfo?.split(/:(.*)/s) ?? [];
  const mask = password === undefined ? "" : ":***";
  const userInfo = url.userInfo === undefined ? "" : `${user}${mask}@`;
  return `${originOf(url, userInfo)}${url.path}${url.query}${url.fragment}`;
}

/**
 * Replaces the user, the password, the query and the fragment of a URL with `***`, for readers who
 * may not know the URL. Each of these parts can be a credential, whatever its name.
 */
export function hideCredentials(text: string): string {
  const parsed = parseUrl(text);
  if (parsed.kind === "url" && parsed.url.authority !== "") {
    return text.replace(/^([^/]*\/\/)[^/?#]*@/, "$1***@").replace(QUERY, "$1***");
  }
  // An unescaped "/", "?" or "#" in a password makes the URL invalid. The password can then reach
  // to the last "@", which can also be part of a query.
  const [, scheme = "", rest = ""] = /^(\w+:\/\/)?(.*)$/s.exec(text) ?? [];
  if (/^[^?#]*[?#].*@/s.test(rest)) return `${scheme}***`;
  return scheme + rest.replace(/^.*@/s, "***@").replace(QUERY, "$1***");
}

/** Returns the `Referer` header after a redirect from `url`: without credentials and fragment. */
export function refererOf(url: HttpUrl): string {
  return `${originOf(url, "")}${url.path}${url.query}`;
}

function originOf({ scheme, authority, path }: HttpUrl, userInfo: string): string {
  const hasSlashes = authority !== "" || userInfo !== "" || (scheme !== "" && path.startsWith("/"));
  return `${scheme === "" ? "" : `${scheme}:`}${hasSlashes ? `//${userInfo}${authority}` : ""}`;
}

/** Returns the `Authorization` header for the credentials of a URL. */
export function basicAuthorization(userInfo: string): string {
  const [user = "", password = ""] = userInfo.split(/:(.*)/s);
  const plain = `${decodePercent(user)}:${decodePercent(password)}`;
  return `Basic ${Buffer.from(plain).toString("base64")}`;
}

/** Decodes percent-encoded UTF-8; invalid escapes stay as they are. */
export function decodePercent(text: string): string {
  return text.replace(/(?:%[0-9a-fA-F]{2})+/g, (escapes) =>
    Buffer.from(escapes.replaceAll("%", ""), "hex").toString(),
  );
}

/**
 * Extracts the host and the port from a URL.
 *
 * @returns the address to connect to, or an error message
 */
export function endpointOf(
  url: HttpUrl,
): { readonly host: string; readonly port: number } | string {
  const [, inBrackets, plain = "", port = ""] =
    /^(?:\[([^\]]*)\]|([^:]*))(?::(.*))?$/.exec(url.authority) ?? [];
  const host = inBrackets ?? plain;
  const defaultPort = url.scheme === "https" ? "443" : url.scheme === "socks5" ? "1080" : "80";
  const parsedPort = parsePort(port || defaultPort);
  return typeof parsedPort === "string"
    ? `dial tcp: ${parsedPort}`
    : { host: host || "127.0.0.1", port: parsedPort };
}

/** Resolves the `Location` of a redirect against `base` (RFC 3986 §5.2). */
export function resolveUrl(base: HttpUrl, location: string): ParsedUrl {
  const parsed = parseUrl(location);
  if (parsed.kind === "invalid") return parsed;
  const { url } = parsed;
  if (url.scheme !== "") return parsed;
  if (url.authority !== "") return { kind: "url", url: { ...url, scheme: base.scheme } };
  const { scheme, userInfo, authority } = base;
  const fragment = url.fragment === "" ? base.fragment : url.fragment;
  const path = url.path === "" ? base.path : url.path;
  const query = url.path === "" && url.query === "" ? base.query : url.query;
  const directory = base.path.slice(0, base.path.lastIndexOf("/") + 1) || "/";
  const absolute = path.startsWith("/") ? path : directory + path;
  const resolved = {
    scheme,
    userInfo,
    authority,
    path: removeDotSegments(absolute),
    query,
    fragment,
  };
  return { kind: "url", url: resolved };
}

/** Resolves the segments `.` and `..` of a path (RFC 3986 §5.2.4). */
function removeDotSegments(path: string): string {
  const result: string[] = [];
  const segments = path.split("/").slice(1);
  for (const [at, segment] of segments.entries()) {
    const last = at === segments.length - 1;
    if (segment === "..") result.pop();
    else if (segment !== ".") result.push(segment);
    if (last && (segment === ".." || segment === ".")) result.push("");
  }
  return `/${result.join("/")}`;
}
