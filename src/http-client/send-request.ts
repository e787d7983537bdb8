/**
 * Sends an HTTP request on its own connection, through a proxy if the environment variables name
 * one.
 */
import { readFairly, type Platform, type Scheduler, type TlsOptions } from "../platform/index.ts";
import { connectPermitted, type PermittedAddresses } from "./connect-permitted.ts";
import { connectThroughProxy, proxyHeaders, selectProxy, usesTunnel } from "./http-proxy.ts";
import {
  roundTrip,
  type HttpRequest,
  type HttpResponse,
  type RoundTripOptions,
} from "./http-round-trip.ts";
import { basicAuthorization, endpointOf, type HttpUrl } from "./http-url.ts";
import { expandIpv4, withoutLoopback } from "./loopback.ts";

/** Values by lower-case header name. */
export type HeaderLists = Readonly<Record<string, readonly string[]>>;

export interface OutgoingRequest {
  readonly url: HttpUrl;
  readonly method: string;
  readonly headers: HeaderLists;
  /**
   * Header names that are sent exactly like this. All others are sent in Go's canonical form, such
   * as `User-Agent`.
   */
  readonly writtenNames?: readonly string[];
  /** The `Host` header, if it differs from the URL's. */
  readonly host: string | undefined;
  readonly body: string | Uint8Array;
  /** Whether it is an error if the URL's host has a loopback address. */
  readonly refusesLoopback?: boolean;
  /** Whether to connect directly, although environment variables name a proxy. */
  readonly ignoresProxy?: boolean;
}

interface SendOptions extends RoundTripOptions {
  readonly tls: TlsOptions;
  /** Shares the time for reading. For checks, which send many requests to untrusted servers. */
  readonly scheduler?: Scheduler;
  /** The addresses to which the request may connect. By default, all are permitted. */
  readonly permitted?: PermittedAddresses | undefined;
}

const TOKEN = /^[\w!#$%&'*+.^`|~-]+$/;
const INVALID_IN_VALUE = /[\u0000-\u0008\u000a-\u001f\u007f]/;

/** Returns whether `text` is valid as a method or header name (RFC 9110 §5.6.2). */
export const isToken = (text: string): boolean => TOKEN.test(text);

/**
 * Connects to the server of a request, sends the request and reads the response.
 *
 * @throws {Error} with the message of Go's client, if there is no response
 */
export async function sendRequest(
  { network, host: machine }: Pick<Platform, "network" | "host">,
  request: OutgoingRequest,
  { tls: tlsOptions, scheduler, permitted, ...options }: SendOptions,
): Promise<HttpResponse> {
  requireSendable(request);
  const { url, method, headers, host, body, ignoresProxy = false } = request;
  const { signal } = options;
  const endpoint = endpointOf(url);
  if (typeof endpoint === "string") throw new Error(endpoint);
  const isTls = url.scheme === "https";
  const tls = isTls ? { tls: tlsOptions } : {};

  const proxy = ignoresProxy ? undefined : selectProxy(url, endpoint, (name) => machine.env(name));
  if (proxy !== undefined && permitted !== undefined) {
    await permitted(endpoint.host);
    // Without TLS, the proxy calls the host of the `Host` header.
    const named = isTls ? endpoint : endpointOf({ ...url, authority: host ?? url.authority });
    if (typeof named === "string" || /[^\w.:[\]-]/.test(host ?? "")) {
      throw new Error("invalid Host header");
    }
    await permitted(named.host);
  }
  if (proxy !== undefined && request.refusesLoopback) {
    // The proxy may run on this machine. It may also know names that this machine cannot resolve.
    const resolve = (name: string) => network.resolve(name).catch(() => [name] as const);
    await withoutLoopback(resolve)(expandIpv4(endpoint.host));
  }

  const direct = request.refusesLoopback
    ? withoutLoopback(permitted ?? ((name) => network.resolve(name)))
    : permitted;
  const stream = await (proxy === undefined
    ? connectPermitted(network, endpoint, { signal, ...tls }, direct)
    : connectThroughProxy(proxy, network, { endpoint, signal, ...tls }));

  const hostHeader = host ?? url.authority;
  const isReadByProxy = proxy !== undefined && !usesTunnel(proxy, isTls);
  const hasContentLength = body.length > 0 || ["POST", "PUT", "PATCH"].includes(method);
  const allHeaders = {
    ...(url.userInfo === undefined ? {} : { authorization: basicAuthorization(url.userInfo) }),
    ...headers,
    ...(isReadByProxy ? proxyHeaders(proxy) : {}),
    ...(hasContentLength ? { "content-length": String(Buffer.byteLength(body)) } : {}),
  };
  const httpRequest = {
    method,
    target: (isReadByProxy ? `http://${hostHeader}` : "") + (url.path || "/") + url.query,
    headers: headersToSend(hostHeader, allHeaders, request.writtenNames),
    body,
  };

  if (scheduler !== undefined) readFairly(stream, scheduler, "checks");
  return roundTrip(stream, httpRequest, options);
}

const canonicalName = (name: string): string =>
  name.replace(/(^|-)[a-z]/g, (start) => start.toUpperCase());

/**
 * Puts `Host` first, and spells the names as Go's client does, because some servers compare them
 * exactly.
 */
function headersToSend(
  host: string,
  headers: HttpRequest["headers"],
  writtenNames: readonly string[] = [],
): HttpRequest["headers"] {
  const written = new Map(writtenNames.map((name) => [name.toLowerCase(), name]));
  const others = Object.entries(headers)
    .filter(([name]) => name !== "host")
    .map(([name, value]) => [written.get(name) ?? canonicalName(name), value] as const);
  return { Host: host, ...Object.fromEntries(others) };
}

/**
 * Checks the scheme and the headers of a request.
 *
 * @throws {Error} if Go's client would refuse to send the request
 */
function requireSendable({ url, headers }: OutgoingRequest): void {
  if (url.scheme !== "http" && url.scheme !== "https") {
    throw new Error(`unsupported protocol scheme ${JSON.stringify(url.scheme)}`);
  }
  for (const [name, values] of Object.entries(headers)) {
    if (!isToken(name)) {
      throw new Error(`net/http: invalid header field name ${JSON.stringify(name)}`);
    }
    // The error omits the value, which is often a token with a trailing newline.
    if (values.some((value) => INVALID_IN_VALUE.test(value))) {
      throw new Error(`net/http: invalid header field value for key ${canonicalName(name)}`);
    }
  }
  if (url.authority === "") throw new Error("http: no Host in request URL");
}

/** Formats an error as Go's client does: `Get "http://…": problem`. */
export function clientError(method: string, url: string, problem: string): string {
  const verb = method.slice(0, 1) + method.slice(1).toLowerCase();
  return `${verb} ${JSON.stringify(url)}: ${problem}`;
}
