/**
 * `rollcall connect redirect-traffic`: redirects the connections of a network namespace through a
 * transparent proxy, with iptables.
 */
import { goQuote } from "../../encoding/go/index.ts";
import {
  ConnectProxyConfig,
  DEFAULT_OUTBOUND_PORT,
  portOfSetting,
  zeroValue,
} from "../../model/index.ts";
import { createApiClient, type ApiClient } from "../api/api-client.ts";
import { describeExitError, startProgram } from "../base/child-program.ts";
import { clientFlags, scopeFlags } from "../base/client-flags.ts";
import {
  checkArgumentCount,
  Failure,
  prefixErrors,
  type Command,
  type CommandContext,
} from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { redirectRules, type Redirection } from "./redirect-rules.ts";

export const connectRedirectTraffic: Command = {
  name: "connect redirect-traffic",
  usage: `
Usage: rollcall connect redirect-traffic [options]

  Redirects all IPv4 TCP connections in the current network namespace through a
  transparent proxy. Requires iptables and permission to change its rules. Run
  it in the service's own namespace, not the host's.

  Use the ports of a registered proxy, with Envoy running as user 1234:

      $ rollcall connect redirect-traffic -proxy-uid=1234 \\
          -proxy-id=web-sidecar-proxy`,
  flags: [
    ...clientFlags,
    ...scopeFlags,
    flag("text", "consul-dns-ip", "IP address of the agent to redirect all DNS queries to."),
    flag(
      "int",
      "consul-dns-port",
      "The agent's DNS port. If set, only queries to port 53 on the agent's address are " +
        "redirected.",
    ),
    flag("list", "exclude-inbound-port", "Inbound port that bypasses the proxy. May be repeated."),
    flag(
      "list",
      "exclude-outbound-cidr",
      "Destination network that bypasses the proxy. May be repeated.",
    ),
    flag(
      "list",
      "exclude-outbound-port",
      "Outbound port that bypasses the proxy. May be repeated.",
    ),
    flag("list", "exclude-uid", "User whose connections bypass the proxy. May be repeated."),
    flag("text", "netns", "Path to another network namespace. Requires nsenter."),
    flag(
      "text",
      "node-name",
      "Catalog node where the proxy is registered. Default: look up the proxy on the agent.",
    ),
    flag("text", "proxy-id", "ID of the registered proxy to read the ports from."),
    flag(
      "int",
      "proxy-inbound-port",
      "The proxy's public listener port. An alternative to -proxy-id.",
    ),
    flag("int", "proxy-outbound-port", "The proxy's outbound listener port. Default: 15001."),
    flag("text", "proxy-uid", "ID of the user that Envoy runs as. Required."),
  ],
  failurePrefix: "==> ",
  async run(context) {
    const { flags, args, stdout } = context;
    checkArgumentCount(args, 0);
    const proxyUid = flags.text("proxy-uid");
    if (proxyUid === "") throw new Failure("-proxy-uid is required");
    requireIpv4(context);
    const ports = await portsOf(context);
    const dns = { host: flags.text("consul-dns-ip"), port: flags.int("consul-dns-port") };
    const rules = redirectRules({
      ...ports,
      proxyUid,
      excludedInboundPorts: [...ports.excludedInboundPorts, ...flags.list("exclude-inbound-port")],
      excludedOutboundPorts: flags.list("exclude-outbound-port"),
      excludedOutboundCidrs: flags.list("exclude-outbound-cidr"),
      excludedUids: flags.list("exclude-uid"),
      dns:
        dns.host === "" && dns.port === 0 ? undefined : { ...dns, host: dns.host || "127.0.0.1" },
    });
    for (const rule of rules) await runIptables(context, rule);
    stdout("    Successfully applied traffic redirection rules\n");
    return 0;
  },
};

/**
 * Warns if IPv6 connections would bypass the proxy.
 *
 * @throws {Failure} for IPv6 in a flag, before iptables applies a part of the rules
 */
function requireIpv4({ flags, platform, stderr }: CommandContext): void {
  const given = [flags.text("consul-dns-ip"), ...flags.list("exclude-outbound-cidr")];
  const refused = given.find((address) => address.includes(":"));
  if (refused !== undefined) {
    throw new Failure(`Transparent proxies do not support IPv6: ${refused}`);
  }
  // The interfaces of another namespace are unknown.
  if (flags.text("netns") !== "") return;
  const routed = platform.network
    .interfaces()
    .find(
      ({ address, internal }) => !internal && address.includes(":") && !LINK_LOCAL.test(address),
    );
  if (routed === undefined) return;
  stderr(
    `Warning: IPv6 connections bypass the proxy and its intentions. Remove ${routed.address} from ${routed.name}.\n`,
  );
}

/** Matches a link-local IPv6 address (fe80::/10). Nearly every interface has such an address. */
const LINK_LOCAL = /^fe[89ab]/i;

type Ports = Pick<Redirection, "inboundPort" | "outboundPort" | "excludedInboundPorts">;

async function portsOf(context: CommandContext): Promise<Ports> {
  const { flags } = context;
  const id = flags.text("proxy-id");
  const inboundPort = flags.int("proxy-inbound-port");
  const outboundPort = flags.int("proxy-outbound-port") || DEFAULT_OUTBOUND_PORT;
  if (id === "") {
    if (inboundPort === 0) {
      throw new Failure("either -proxy-id or -proxy-inbound-port are required");
    }
    return { inboundPort, outboundPort, excludedInboundPorts: [] };
  }
  if (inboundPort !== 0 || outboundPort !== DEFAULT_OUTBOUND_PORT) {
    throw new Failure(
      "-proxy-inbound-port or -proxy-outbound-port cannot be provided together with -proxy-id. Proxy's inbound and outbound ports are retrieved from the proxy's configuration instead.",
    );
  }
  return registeredPorts(context, id);
}

const FAILED = "Failed to create configuration to apply traffic redirection rules";

/** Reads the registration from the agent, or from the catalog if `node` is not empty. */
async function readProxy(api: ApiClient, id: string, node: string) {
  const errorPrefix = `${FAILED}: failed to fetch proxy service from Consul`;
  if (node === "") {
    const reading = api.call("GET /v1/agent/service/:service", { path: id });
    const service = await prefixErrors(`${errorPrefix} Agent`, reading);
    return { ...service, Proxy: service.Proxy ?? zeroValue(ConnectProxyConfig) };
  }
  const query = { filter: `ID == ${goQuote(id)}`, "merge-central-config": true };
  const reading = api.call("GET /v1/catalog/node-services/:node", { path: node, query });
  const [proxy] = (await prefixErrors(errorPrefix, reading)).Services ?? [];
  if (proxy !== undefined) return proxy;
  throw new Failure(`${FAILED}: proxy service with ID ${goQuote(id)} not found`);
}

/**
 * Reads the ports of a proxy from its registration. They include its listeners for metrics, exposed
 * paths and checks, which must stay reachable.
 */
async function registeredPorts(context: CommandContext, id: string): Promise<Ports> {
  using api = await createApiClient(context);
  const node = context.flags.text("node-name");
  const { Kind, Port, Proxy } = await readProxy(api, id, node);
  if (Kind !== "connect-proxy") {
    throw new Failure(`${FAILED}: service ${id} is not a proxy service`);
  }
  const checks =
    Proxy.Expose.Checks && node === ""
      ? Object.values((await prefixErrors(FAILED, api.call("GET /v1/agent/checks"))) ?? {})
      : [];
  const ofMetrics = ["envoy_prometheus_bind_addr", "envoy_stats_bind_addr"].map((key) => {
    const address = Proxy.Config?.[key];
    return typeof address === "string" ? Number(address.split(":").at(-1)) : 0;
  });
  const others = [
    ...ofMetrics,
    ...(Proxy.Expose.Paths ?? []).map(({ ListenerPort }) => ListenerPort),
    ...checks
      .filter(({ ServiceID }) => ServiceID === Proxy.DestinationServiceID)
      .map(({ ExposedPort }) => ExposedPort),
  ];
  return {
    inboundPort: portOfSetting(Proxy.Config?.["bind_port"]) || Port,
    outboundPort:
      portOfSetting(Proxy.TransparentProxy.OutboundListenerPort) || DEFAULT_OUTBOUND_PORT,
    excludedInboundPorts: others.filter((port) => port > 0).map(String),
  };
}

async function runIptables(context: CommandContext, rule: readonly string[]): Promise<void> {
  const namespace = context.flags.text("netns");
  const iptables = ["iptables", "--wait", "-t", "nat", ...rule] as const;
  const argv =
    namespace === "" ? iptables : (["nsenter", `--net=${namespace}`, "--", ...iptables] as const);
  const prefix = "Error setting up traffic redirection rules:";
  const child = await startProgram(context, { argv, env: {}, stdin: "none" }).catch(
    (error: unknown) => {
      throw new Failure((error as Error).message.replace("Error starting handler:", prefix));
    },
  );
  const reason = describeExitError(await child.ended);
  if (reason !== undefined) throw new Failure(`${prefix} ${argv.join(" ")}: ${reason}`);
}
