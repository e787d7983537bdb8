/** Validates the upstreams and exposed paths of a sidecar, with Consul's error texts. */
import type { ConnectProxyConfig, Upstream } from "./catalog.ts";
import { goQuote, PORT_MAX } from "../../encoding/go/index.ts";

/** Yields at most one error text for each upstream. */
export function* upstreamProblems(upstreams: readonly Upstream[]): Iterable<string> {
  const keys = new Set<string>();
  const addresses = new Set<string>();
  for (const upstream of upstreams) {
    const problem = problemOf(upstream);
    const key = keyOf(upstream);
    const address = addressOf(upstream);
    if (problem !== undefined) yield problem;
    else if (keys.has(key)) yield `upstreams cannot contain duplicates of ${key}`;
    else if (addresses.has(address) && !upstream.CentrallyConfigured) {
      yield `upstreams cannot contain duplicates by local bind address and port or unix path; ${goQuote(address)} is specified twice`;
    } else {
      keys.add(key);
      addresses.add(address);
    }
  }
}

function problemOf(upstream: Upstream): string | undefined {
  const { DestinationType, DestinationName, DestinationPeer, Datacenter } = upstream;
  const isOtherPartition = !["", "default"].includes(upstream.DestinationPartition);
  if (isOtherPartition && DestinationPeer !== "") {
    return "upstreams must target peers in the same partition as the service";
  }
  if (isOtherPartition && Datacenter !== "") {
    return "upstreams cannot target another datacenter in non default partition";
  }
  if (!["", "service", "prepared_query"].includes(DestinationType)) {
    return `unknown upstream destination type: ${goQuote(DestinationType)}`;
  }
  if (DestinationName === "") return "upstream destination name cannot be empty";
  if (DestinationName === "*" && !upstream.CentrallyConfigured) {
    return "upstream destination name cannot be a wildcard";
  }
  if (DestinationPeer !== "" && Datacenter !== "") {
    return "upstream cannot specify both destination peer and datacenter";
  }
  const hasPort = upstream.LocalBindPort !== 0;
  const hasSocket = upstream.LocalBindSocketPath !== "";
  if (upstream.CentrallyConfigured || hasPort !== hasSocket) return undefined;
  return hasPort
    ? "only one of upstream local bind port or local socket path can be defined and nonzero"
    : "upstream local bind port or local socket path must be defined and nonzero";
}

function keyOf(upstream: Upstream): string {
  const parts = Object.entries({
    type: upstream.DestinationType || "service",
    name: upstream.DestinationName,
    partition: upstream.DestinationPartition,
    namespace: upstream.DestinationNamespace,
    peer: upstream.DestinationPeer,
    datacenter: upstream.Datacenter,
    ...(upstream.DestinationPort === "" ? {} : { port: upstream.DestinationPort }),
  });
  return `[${parts.map(([name, value]) => `${name}=${goQuote(value)}`).join(", ")}]`;
}

function addressOf({ LocalBindAddress, LocalBindPort, LocalBindSocketPath }: Upstream): string {
  const host = LocalBindAddress || "127.0.0.1";
  return LocalBindSocketPath || `${host.includes(":") ? `[${host}]` : host}:${LocalBindPort}`;
}

export function* exposeProblems({ Paths }: ConnectProxyConfig["Expose"]): Iterable<string> {
  const ports = new Set<number>();
  for (const { Path, ListenerPort, Protocol } of Paths ?? []) {
    if (Path === "") yield "expose.paths: empty path exposed";
    if (ports.has(ListenerPort)) yield "expose.paths: duplicate listener ports exposed";
    ports.add(ListenerPort);
    if (ListenerPort <= 0 || ListenerPort > PORT_MAX) {
      yield `expose.paths: invalid listener port: ${ListenerPort}`;
    }
    const protocol = Protocol.toLowerCase();
    if (["", "http", "http2"].includes(protocol)) continue;
    yield `protocol '${protocol}' not supported for path: ${Path}, must be in: [http http2]`;
  }
}
