/**
 * The HTTP proxy through which a command reaches its agent, if the environment variables name one.
 */
import type { Duplex } from "node:stream";
import type { Platform } from "../../platform/index.ts";
import type { ApiConfig } from "./api-config.ts";

export interface ApiProxy {
  /** Precedes the path of each request, so that the proxy knows the agent. */
  readonly targetPrefix: string;
  readonly headers: Readonly<Record<string, string>>;
  /**
   * Opens a connection for requests through the proxy.
   *
   * @throws {Error} with the message of Go's client
   */
  connect(signal: AbortSignal): Promise<Duplex>;
}

/**
 * Selects the proxy for the agent's address from the environment variables.
 *
 * @returns undefined for a direct connection
 */
export async function findApiProxy(
  { origin, remote, tls }: ApiConfig,
  { host, network }: Platform,
): Promise<ApiProxy | undefined> {
  const variable = tls === undefined ? "HTTP_PROXY" : "HTTPS_PROXY";
  if ("path" in remote || !(host.env(variable) || host.env(variable.toLowerCase()))) {
    return undefined;
  }
  // Loaded only now, because Node's HTTP client would make each short command a tenth slower.
  const { connectThroughProxy, proxyHeaders, selectProxy, usesTunnel } =
    await import("../../http-client/index.ts");
  const scheme = tls === undefined ? "http" : "https";
  const proxy = selectProxy({ scheme }, remote, (name) => host.env(name));
  if (proxy === undefined) return undefined;
  const connect: ApiProxy["connect"] = (signal) =>
    connectThroughProxy(proxy, network, { endpoint: remote, signal, ...(tls && { tls }) });
  return usesTunnel(proxy, tls !== undefined)
    ? { targetPrefix: "", headers: {}, connect }
    : { targetPrefix: origin, headers: proxyHeaders(proxy), connect };
}
