/**
 * Rejects requests that a web page makes through the browser of a user who can reach the agent.
 *
 * - Cross-site request forgery: a page of another origin sends a write. Browsers mark it with
 *   `Sec-Fetch-Site` and `Origin`, which other clients do not send.
 * - DNS rebinding: a page resolves its own name to the agent's address, so the browser mistakes the
 *   agent for the page's server. The `Host` header contains this name. A browser therefore needs a
 *   known name or a secret token, for all requests and on all listeners. Other clients need
 *   neither.
 */
import type { IncomingHttpHeaders } from "node:http";
import type { RuntimeConfig } from "../config/index.ts";
import { RollcallError } from "../errors/index.ts";
import { goQuote, parseIp } from "../encoding/go/index.ts";
import { ANONYMOUS_SECRET } from "../model/index.ts";
import { headerTokenOf } from "./query-options.ts";
import type { HttpRequest } from "./request.ts";

/** Names of the host's loopback interface in containers of Docker and Podman. */
const CONTAINER_HOST_NAMES = ["host.docker.internal", "host.containers.internal"];
const HOST = /^(\[[^\]]*\]|[^:]*)(?::\d*)?$/;

export class BrowserRequests {
  /** The host names from `http_config.allowed_hosts`, normalized. */
  readonly #configuredNames: ReadonlySet<string>;
  readonly #ownNames: ReadonlySet<string>;
  /** `.localhost` and the cluster's DNS domains, in which outsiders cannot create names. */
  readonly #ownSuffixes: readonly string[];
  readonly #cors: { readonly origin: string; readonly methods: ReadonlySet<string> };

  constructor({ http, nodeName, dnsDomain, dnsAltDomain }: RuntimeConfig) {
    this.#configuredNames = new Set(http.allowedHosts.map(normalizeName));
    this.#ownNames = new Set(["localhost", normalizeName(nodeName), ...CONTAINER_HOST_NAMES]);
    this.#ownSuffixes = ["localhost", dnsDomain, dnsAltDomain]
      .map(normalizeName)
      .filter((domain) => domain !== "")
      .map((domain) => `.${domain}`);
    const headers = new Map(
      Object.entries(http.responseHeaders).map(([name, value]) => [name.toLowerCase(), value]),
    );
    const methods = headers.get("access-control-allow-methods") ?? "";
    this.#cors = {
      origin: headers.get("access-control-allow-origin") ?? "",
      methods: new Set(methods.split(",").map((method) => method.trim().toUpperCase())),
    };
  }

  /**
   * Examines the headers of a read.
   *
   * @returns the error for a page with an unknown name, which applies unless `hasSecretToken`;
   *   undefined if the read is accepted
   */
  checkRead(headers: IncomingHttpHeaders): RollcallError | undefined {
    if (!isBrowser(headers) || this.#allowsOrigin(headers.origin)) return undefined;
    return this.#checkHost(headers.host);
  }

  /**
   * Examines the headers of a write.
   *
   * @returns the error for a page with an unknown name, which applies unless `hasSecretToken`;
   *   undefined if the write is accepted
   * @throws {RollcallError} `request/forbidden` for a write from a web page of another origin
   */
  checkWrite(method: string, headers: IncomingHttpHeaders): RollcallError | undefined {
    if (!isBrowser(headers)) return undefined;
    const { host, origin } = headers;
    const site = headers["sec-fetch-site"];
    // As for any request with a preflight, the configuration must allow both the origin and the
    // method.
    const { methods } = this.#cors;
    if (this.#allowsOrigin(origin) && (methods.has(method) || methods.has("*"))) return undefined;

    if (site === undefined ? this.#isOwnOrigin(origin, headers) : OWN_SITES.has(site)) {
      return this.#checkHost(host);
    }

    // Without Sec-Fetch-Site, the agent's own page looks foreign behind a proxy that replaces Host.
    const mayBeProxied = site === undefined;
    const advice = mayBeProxied
      ? "If a proxy serves this agent under that name, add the name to http_config.allowed_hosts. To allow another page"
      : "To allow it";
    const error = new RollcallError(
      "request/forbidden",
      `Rejected a write from a web page on another origin: ${goQuote(origin ?? "")}. ${advice}, set Access-Control-Allow-Origin and Access-Control-Allow-Methods in http_config.response_headers`,
    );
    // Any page can send a POST without a preflight, and a proxy may add a token to it.
    if (!mayBeProxied || method === "POST") throw error;
    return error;
  }

  #allowsOrigin(origin: string | undefined): boolean {
    const allowed = this.#cors.origin;
    return allowed === "*" || (origin !== undefined && allowed === origin);
  }

  #checkHost(host: string | undefined): RollcallError | undefined {
    if (host === undefined || this.#isAllowedName(HOST.exec(host)?.[1])) return undefined;
    return new RollcallError(
      "request/forbidden",
      `Rejected a request from a web page with an unknown name in the Host header: ${goQuote(host)}. To allow it, add the name to http_config.allowed_hosts`,
    );
  }

  #isAllowedName(name: string | undefined): boolean {
    if (name === undefined) return false;
    const normalized = normalizeName(name);
    return (
      isIp(name) ||
      this.#ownNames.has(normalized) ||
      this.#configuredNames.has(normalized) ||
      this.#ownSuffixes.some((suffix) => normalized.endsWith(suffix))
    );
  }

  /**
   * Whether the header `Origin` is absent or names this agent. This test is for browsers that do
   * not send `Sec-Fetch-Site`: old ones, and all on plain HTTP except to this machine.
   */
  #isOwnOrigin(origin: string | undefined, headers: IncomingHttpHeaders): boolean {
    if (origin === undefined) return true;
    const address = /^https?:\/\/(.+)$/.exec(origin)?.[1];
    if (address === undefined) return false;
    const name = HOST.exec(address)?.[1] ?? "";
    // Pages cannot send X-Forwarded-Host to another origin without a preflight. Some proxies remove
    // the port.
    const hosts = [headers.host, headers["x-forwarded-host"]];
    return (
      hosts.some((host) => host === address || host === name) || this.#configuredNames.has(name)
    );
  }
}

/**
 * Returns whether a browser has sent the request, judging by headers that a page can neither
 * remove nor add.
 */
function isBrowser(headers: IncomingHttpHeaders): boolean {
  if (headers.origin !== undefined || headers["sec-fetch-site"] !== undefined) return true;
  // Node's `fetch` sends this header and `Accept-Language`. Browsers send it only together with
  // `Sec-Fetch-Site`.
  if (headers["sec-fetch-mode"] !== undefined) return false;
  // A read without TLS has none of the headers above. Every browser has "Gecko" in its user agent,
  // whereas "Mozilla/" is also in those of PowerShell and of uptime monitors. In Firefox, a page
  // can replace the user agent and empty `Accept-Language`, but the empty header is still sent.
  return headers["accept-language"] !== undefined || /Gecko/.test(headers["user-agent"] ?? "");
}

/**
 * Returns whether a header of the request has a valid token that a hostile page cannot know.
 *
 * Through DNS rebinding, a page can read with the default token and with the anonymous token. Each
 * of them can read its own secret, and with `acl:write` the secrets of all tokens.
 */
export async function hasSecretToken(request: HttpRequest): Promise<boolean> {
  const { permissions } = request.context;
  const secret = headerTokenOf(request);
  if (permissions === undefined || secret === "") return false;

  const findToken = async (one: string) => {
    try {
      return await permissions.resolve(one);
    } catch (error) {
      if (error instanceof RollcallError && error.code === "request/forbidden") return undefined;
      throw error;
    }
  };
  const secrets = [secret, request.config.tokens.default, ANONYMOUS_SECRET];
  const [caller, ...publicTokens] = await Promise.all(secrets.map(findToken));
  // While no server responds, any secret resolves, but without an accessor.
  if (caller === undefined || caller.accessor === "") return false;
  return !publicTokens.some(
    (token) => token?.accessor === caller.accessor || token?.authorizer.allows("acl", "", "write"),
  );
}

/** Values of `Sec-Fetch-Site` for requests of the agent's own pages, and of the user. */
const OWN_SITES = new Set(["same-origin", "none"]);

const normalizeName = (name: string): string => name.toLowerCase().replace(/\.$/, "");

const isIp = (name: string): boolean => name.startsWith("[") || parseIp(name) !== undefined;
