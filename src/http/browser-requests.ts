/**
 * Rejects requests that a web page makes through the browser of a user who can reach the agent.
 *
 * - Cross-site request forgery: a page of another origin sends a write. Browsers mark it with `Sec-Fetch-Site` and `Origin`, which
 *   other clients do not send.
 * - DNS rebinding: a page resolves its own name to 127.0.0.1, so that the browser takes the agent for the page's server. The `Host`
 *   header contains this name. Writes of browsers are therefore accepted only for known names, on all listeners. On a loopback address,
 *   reads are checked too, but only with the agent's port: a reverse proxy that forwards the `Host` of its clients forwards its own port.
 */
import type { IncomingHttpHeaders } from "node:http";
import type { RuntimeConfig } from "../config/index.ts";
import { RollcallError } from "../errors/index.ts";
import { goQuote, parseIp } from "../go/index.ts";

/** Names of the host's loopback interface in containers of Docker and Podman. */
const CONTAINER_HOST_NAMES = ["host.docker.internal", "host.containers.internal"];
const ACCEPTED_HOSTS_MAX = 4;
const WILDCARDS = new Set(["0.0.0.0", "::"]);
const HOST = /^(\[[^\]]*\]|[^:]*)(?::(\d*))?$/;

export class BrowserRequests {
  readonly #port: string;
  /** Whether connections from a loopback address arrive at a listener on a loopback address. */
  readonly #checksLoopback: boolean;
  /** `http_config.allowed_hosts`. */
  readonly #configuredNames: ReadonlySet<string>;
  readonly #ownNames: ReadonlySet<string>;
  readonly #cors: { readonly origin: string; readonly methods: ReadonlySet<string> };
  /** The last accepted values of Host: clients send the same one with each request. */
  readonly #acceptedHosts = new Set<string>();

  constructor({ http, httpAddrs, nodeName, ports }: RuntimeConfig) {
    this.#port = String(ports.http);
    this.#checksLoopback = !httpAddrs.some((address) => WILDCARDS.has(address));
    this.#configuredNames = new Set(http.allowedHosts.map(normalizeName));
    this.#ownNames = new Set(["localhost", normalizeName(nodeName), ...CONTAINER_HOST_NAMES]);
    const headers = new Map(
      Object.entries(http.responseHeaders).map(([name, value]) => [name.toLowerCase(), value]),
    );
    const methods = headers.get("access-control-allow-methods") ?? "";
    this.#cors = {
      origin: headers.get("access-control-allow-origin") ?? "",
      methods: new Set(methods.split(",").map((method) => method.trim().toUpperCase())),
    };
  }

  /** @throws {RollcallError} `request/forbidden` for an unknown name of a loopback address */
  checkHost(host: string | undefined, peerHost: string): void {
    if (host === undefined || this.#acceptedHosts.has(host)) return;
    if (!this.#checksLoopback || !isLoopback(peerHost)) return;
    if (!this.#isAllowedHost(host)) {
      throw new RollcallError(
        "request/forbidden",
        `Unknown name in the Host header: ${goQuote(host)}. Use an IP address or localhost, or add the name to http_config.allowed_hosts`,
      );
    }
    if (this.#acceptedHosts.size === ACCEPTED_HOSTS_MAX) this.#acceptedHosts.clear();
    this.#acceptedHosts.add(host);
  }

  /** @throws {RollcallError} `request/forbidden` for a write from a web page of another origin, or with an unknown name */
  checkWrite(method: string, headers: IncomingHttpHeaders): void {
    const { host, origin } = headers;
    const site = headers["sec-fetch-site"];
    // Only browsers send these headers.
    if (origin === undefined && site === undefined) return;
    // As for any request with a preflight, the configuration must allow both the origin and the method.
    const { origin: allowedOrigin, methods } = this.#cors;
    const isAllowed = allowedOrigin === "*" || (origin !== undefined && allowedOrigin === origin);
    if (isAllowed && (methods.has(method) || methods.has("*"))) return;
    if (host !== undefined && !this.#isAllowedName(HOST.exec(host)?.[1])) {
      throw new RollcallError(
        "request/forbidden",
        `Rejected a write from a web page with an unknown name in the Host header: ${goQuote(host)}. To allow it, add the name to http_config.allowed_hosts`,
      );
    }
    if (site === undefined ? this.#isOwnOrigin(origin, headers) : OWN_SITES.has(site)) return;
    throw new RollcallError(
      "request/forbidden",
      `Rejected a write from a web page of another origin: ${goQuote(origin ?? "")}. To allow it, set Access-Control-Allow-Origin and Access-Control-Allow-Methods in http_config.response_headers`,
    );
  }

  #isAllowedHost(host: string): boolean {
    const parts = HOST.exec(host);
    if (parts === null) return false;
    const [, name = "", port = "80"] = parts;
    return port !== this.#port || this.#isAllowedName(name);
  }

  #isAllowedName(name: string | undefined): boolean {
    if (name === undefined) return false;
    const normalized = normalizeName(name);
    return (
      isIp(name) ||
      this.#ownNames.has(normalized) ||
      this.#configuredNames.has(normalized) ||
      normalized.endsWith(".localhost")
    );
  }

  /** For browsers that do not send `Sec-Fetch-Site`: old ones, and all on plain HTTP except to this machine. */
  #isOwnOrigin(origin: string | undefined, headers: IncomingHttpHeaders): boolean {
    if (origin === undefined) return true;
    const address = /^https?:\/\/(.+)$/.exec(origin)?.[1];
    if (address === undefined) return false;
    const name = HOST.exec(address)?.[1] ?? "";
    // Pages cannot send X-Forwarded-Host to another origin without a preflight. Some proxies remove the port.
    const hosts = [headers.host, headers["x-forwarded-host"]];
    return (
      hosts.some((host) => host === address || host === name) || this.#configuredNames.has(name)
    );
  }
}

/** Values of `Sec-Fetch-Site` for requests of the agent's own pages, and of the user. */
const OWN_SITES = new Set(["same-origin", "none"]);

const normalizeName = (name: string): string => name.toLowerCase().replace(/\.$/, "");

const isIp = (name: string): boolean => name.startsWith("[") || parseIp(name) !== undefined;

const isLoopback = (ip: string): boolean => ip.startsWith("127.") || ip === "::1";
