/**
 * HTTP check: a 2xx status is passing, 429 is warning, any other is critical.
 *
 * Follows up to ten redirects, as Go's client does, unless `disable_redirects` is set. Redirects to
 * an agent's API are refused, because a service could use them to send requests from this machine.
 *
 * Each request opens a new connection, to test that the service accepts one. Uses a proxy if the
 * environment variables name one.
 *
 * Every reader of the service sees the output, so it quotes URLs only through `hideCredentials`.
 */
import { messageOf } from "../errors/index.ts";
import {
  clientError,
  endpointOf,
  hideCredentials,
  isLoopbackHost,
  isRedirect,
  isToken,
  parseUrl,
  refererOf,
  resolveUrl,
  sendRequest,
  showUrl,
  type HeaderLists,
  type HttpResponse,
  type HttpUrl,
  type OutgoingRequest,
} from "../http-client/index.ts";
import type { CheckStatus } from "../model/index.ts";
import { hostPort } from "../platform/index.ts";
import { startActiveCheck, timeoutMsOf, tlsOptionsOf } from "./active-check.ts";
import type { CheckContext, CheckResult, RunningCheck } from "./check-context.ts";
import { textOf } from "./output.ts";

const REDIRECTS_MAX = 10;
/** The length limit of a `Location` header, and of the URL that results from it. */
const REDIRECT_MAX_CHARS = 16_384;
const LONG_REDIRECT = `the redirect URL has more than ${REDIRECT_MAX_CHARS} characters`;
const TIMEOUT = "context deadline exceeded (Client.Timeout exceeded while awaiting headers)";

const DEFAULT_HEADERS: HeaderLists = {
  "user-agent": ["Consul Health Check"],
  accept: ["text/plain, text/*, */*"],
};
/** The headers that the HTTP client sets itself. They are ignored in the definition of a check. */
const RESERVED_HEADERS = new Set([
  "host",
  "connection",
  "content-length",
  "transfer-encoding",
  "trailer",
]);
/**
 * Matches the headers that are not sent to another site after a redirect. Go's client removes only
 * `Authorization` and `Cookie`, but tokens such as `X-Consul-Token` are credentials too. `Referer`
 * can contain a `?token=`.
 */
const SENSITIVE_HEADER = /auth|cookie|credential|key|passw|secret|session|token|^referer$/;

export function startHttp(context: CheckContext): RunningCheck {
  const { logger, checkId, definition } = context;
  const { HTTP: url, Method } = definition;
  const method = Method === "" ? "GET" : Method;
  const shownUrl = hideCredentials(url);

  async function run(signal: AbortSignal): Promise<CheckResult> {
    const first = buildRequest(context, method);
    if (typeof first === "string") return { status: "critical", output: first };
    const { request, response } = await sendWithRedirects(context, first, signal);
    const removal = describeRemovedHeaders(first, request);
    if (typeof response === "string") return { status: "critical", output: response + removal };

    const { statusCode, statusText, body, bodyProblem } = response;
    if (bodyProblem !== undefined) {
      logger.warn("Check error while reading body", { check: checkId, error: bodyProblem });
    }
    const status = checkStatusOf(statusCode);
    const summary = `${statusCode} ${statusText}${status === "passing" ? "" : removal}`;
    return { status, output: `HTTP ${method} ${shownUrl}: ${summary} Output: ${textOf(body)}` };
  }

  return startActiveCheck(context, {
    run,
    timeoutMs: timeoutMsOf(definition),
    timeoutOutput: describeFailure(method, url, TIMEOUT),
  });
}

const describeFailure = (method: string, url: string, problem: string): string =>
  clientError(method, hideCredentials(url), problem);

/** @param problem from `parseUrl`, which quotes the URL and its invalid part */
function describeInvalidUrl(url: string, problem: string): string {
  const shown = hideCredentials(url);
  return shown === url ? problem : `parse ${JSON.stringify(shown)}: invalid URL`;
}

function checkStatusOf(statusCode: number): CheckStatus {
  if (statusCode >= 200 && statusCode < 300) return "passing";
  return statusCode === 429 ? "warning" : "critical";
}

/**
 * Builds the request of an HTTP check from its definition.
 *
 * @returns an error message if the method or the URL is invalid
 */
function buildRequest(
  { definition, exposedAt }: CheckContext,
  method: string,
): OutgoingRequest | string {
  if (!isToken(method)) return `net/http: invalid method ${JSON.stringify(method)}`;
  const parsed = parseUrl(definition.HTTP);
  if (parsed.kind === "invalid") return describeInvalidUrl(definition.HTTP, parsed.problem);
  const headers: Record<string, readonly string[]> = Object.create(null);
  let host: string | undefined;
  for (const [name, values] of Object.entries(definition.Header ?? {})) {
    const lowerName = name.toLowerCase();
    if (values === null || values.length === 0) continue;
    if (lowerName === "host") host = values[0] || undefined;
    if (RESERVED_HEADERS.has(lowerName)) continue;
    headers[lowerName] = [...(headers[lowerName] ?? []), ...values];
  }
  const proxy = exposedAt?.();
  return {
    url: proxy === undefined ? parsed.url : { ...parsed.url, authority: hostPort(proxy) },
    method,
    headers: { ...DEFAULT_HEADERS, ...headers },
    writtenNames: Object.keys(definition.Header ?? {}),
    host,
    body: definition.Body,
  };
}

/** Returns a remark that names the headers of the definition that a redirect has removed, or "". */
function describeRemovedHeaders(first: OutgoingRequest, { headers, url }: OutgoingRequest): string {
  const names = (first.writtenNames ?? []).filter(
    (name) => name.toLowerCase() in first.headers && !(name.toLowerCase() in headers),
  );
  if (names.length === 0) return "";
  const site = `${url.scheme}://${url.authority}`;
  return ` (the agent did not send these headers after the redirect to ${site}: ${names.join(", ")})`;
}

/** Returns the last request, with its response or an error message. */
async function sendWithRedirects(
  context: CheckContext,
  first: OutgoingRequest,
  signal: AbortSignal,
): Promise<{ readonly request: OutgoingRequest; readonly response: HttpResponse | string }> {
  let request = first;
  const endWith = (response: HttpResponse | string) => ({ request, response });
  for (let redirects = 0; ; redirects++) {
    const { method, url } = request;
    let response: HttpResponse;
    try {
      response = await sendRequest(context.platform, request, {
        signal,
        tls: tlsOptionsOf(context),
        scheduler: context.platform.scheduler,
        permitted: context.permitted,
        bodyMaxBytes: context.outputMaxBytes,
        followsRedirects: !context.definition.DisableRedirects,
      });
    } catch (error) {
      return endWith(
        describeFailure(method, showUrl(url), signal.aborted ? TIMEOUT : messageOf(error)),
      );
    }
    if (!isRedirect(response) || context.definition.DisableRedirects) return endWith(response);

    const next = followRedirect(request, response);
    if (typeof next === "string") return endWith(describeFailure(method, showUrl(url), next));
    if (redirects === REDIRECTS_MAX - 1) {
      const problem = `stopped after ${REDIRECTS_MAX} redirects`;
      return endWith(describeFailure(next.method, response.location ?? "", problem));
    }
    const restricted = await restrictRedirect(context, first, next);
    if (typeof restricted === "string") return endWith(restricted);
    request = restricted;
  }
}

const READ_METHODS = new Set(["GET", "HEAD"]);

/**
 * Returns the request after a redirect with the restrictions that apply to it, or an error message.
 * They depend on the host of the first request, which the operator has chosen.
 */
async function restrictRedirect(
  { platform: { network }, apiPorts = [] }: CheckContext,
  first: OutgoingRequest,
  next: OutgoingRequest,
): Promise<OutgoingRequest | string> {
  const [from, to] = [endpointOf(first.url), endpointOf(next.url)];
  // An invalid URL is left to the code that sends the request, which reports the problem.
  if (typeof from === "string" || typeof to === "string") return next;
  const refuse = (problem: string): string =>
    describeFailure(next.method, showUrl(next.url), `a redirect ${problem} is not followed`);
  if (apiPorts.includes(to.port) && to.port !== from.port) {
    return refuse("to the agent's API port");
  }
  if (to.host.toLowerCase() === from.host.toLowerCase()) return next;
  if (!READ_METHODS.has(next.method)) return refuse(`of ${next.method} to another host`);
  const startsOnLoopback = await isLoopbackHost(network, from.host).catch(() => false);
  return startsOnLoopback ? next : { ...next, refusesLoopback: true };
}

/**
 * Builds the request that follows a redirect.
 *
 * @returns the next request, or an error message if the `Location` header is missing or invalid
 */
function followRedirect(
  request: OutgoingRequest,
  { statusCode, location }: HttpResponse,
): OutgoingRequest | string {
  if (location === undefined || location === "") {
    return `${statusCode} response missing Location header`;
  }
  if (location.length > REDIRECT_MAX_CHARS) return LONG_REDIRECT;
  const resolved = resolveUrl(request.url, location);
  if (resolved.kind === "invalid") {
    const problem = describeInvalidUrl(location, resolved.problem);
    return `failed to parse Location header ${JSON.stringify(hideCredentials(location))}: ${problem}`;
  }
  const { url } = resolved;
  if (showUrl(url).length > REDIRECT_MAX_CHARS) return LONG_REDIRECT;
  const staysOnSite = isSameSite(url, request.url);
  const keepsBody = statusCode === 307 || statusCode === 308;
  const keepsMethod = keepsBody || request.method === "HEAD";
  const headers = Object.entries(request.headers).filter(
    ([name]) => staysOnSite || !SENSITIVE_HEADER.test(name),
  );
  return {
    url,
    method: keepsMethod ? request.method : "GET",
    headers: {
      ...Object.fromEntries(headers),
      ...(staysOnSite ? { referer: [refererOf(request.url)] } : {}),
    },
    writtenNames: request.writtenNames ?? [],
    host: url.authority === request.url.authority ? request.host : undefined,
    body: keepsBody ? request.body : "",
  };
}

/**
 * Returns whether `url` may get the credentials of `previous`: it has the same host or a subdomain
 * of that host, with any port, and does not give up TLS.
 */
function isSameSite(url: HttpUrl, previous: HttpUrl): boolean {
  const [next, last] = [endpointOf(url), endpointOf(previous)];
  if (typeof next === "string" || typeof last === "string") return false;
  const [host, lastHost] = [next.host.toLowerCase(), last.host.toLowerCase()];
  // The zone of an IPv6 address can end like a subdomain.
  const isSubdomain = !host.includes(":") && host.endsWith(`.${lastHost}`);
  const losesTls = previous.scheme === "https" && url.scheme !== "https";
  return !losesTls && (host === lastHost || isSubdomain);
}
