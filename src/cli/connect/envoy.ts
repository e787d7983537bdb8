/**
 * `rollcall connect envoy`: runs Envoy as the proxy or gateway of the service mesh that is
 * registered with the agent.
 */
import type { ValueOf } from "../../api/index.ts";
import { goQuote } from "../../encoding/go/index.ts";
import { foldCase, type ConnectProxyConfig } from "../../model/index.ts";
import { hostPort, nullDevice, pause, temporaryPath, type Platform } from "../../platform/index.ts";
import { createApiClient, type ApiClient } from "../api/api-client.ts";
import { readApiConfig, type ApiConfig } from "../api/api-config.ts";
import { describeExitError, startProgram } from "../base/child-program.ts";
import { clientFlags, scopeFlags, serverFlags } from "../base/client-flags.ts";
import {
  abortOnSignal,
  type Child,
  Failure,
  prefixErrors,
  type CommandContext,
  type Command,
} from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { bootstrap, type BootstrapOptions, type MetricsTls } from "./envoy-bootstrap.ts";
import { GATEWAYS, parseGatewayAddress, registerGateway } from "./gateway-registration.ts";
import { findGrpcAddress, resolveAddress } from "./grpc-address.ts";
import { readProxySelection } from "./proxy-selection.ts";
import { startXdsRelay, type XdsRelay } from "./xds-relay.ts";

/**
 * How often the command checks whether Envoy has read its file, and the time after which the file
 * is removed anyway.
 */
const READ_CHECK = { everyMs: 100, forMs: 30_000 } as const;
/**
 * Envoy's flag for how a replaced listener ends its connections. With `immediate`, it closes each
 * HTTP connection after its next response. By default, a connection can serve many more requests
 * with the old filters.
 */
const DRAIN_STRATEGY = "--drain-strategy";

export const connectEnvoy: Command = {
  name: "connect envoy",
  readsForApp: true,
  usage: `
Usage: rollcall connect envoy [options] [-- envoy options]

  Runs Envoy as a service proxy or a gateway. Envoy fetches its configuration
  from the agent, so the agent's gRPC port (ports.grpc) must be enabled.

  Run the sidecar for a service defined with connect { sidecar_service {} }:

      $ rollcall connect envoy -sidecar-for=web

  Print Envoy's bootstrap configuration, which contains the ACL token:

      $ rollcall connect envoy -sidecar-for=web -bootstrap`,
  flags: [
    ...clientFlags,
    ...scopeFlags,
    ...serverFlags,
    flag("text", "address", "The gateway's LAN address as host:port. Used with -register."),
    flag(
      "text",
      "admin-access-log-path",
      "Access log file for Envoy's admin interface. Default: /dev/null.",
    ),
    flag("text", "admin-bind", "Address of Envoy's admin interface. Default: localhost:19000."),
    flag(
      "list",
      "bind-address",
      "Additional address for the gateway to listen on, as name=host:port. May be repeated.",
    ),
    flag("bool", "bootstrap", "Print Envoy's configuration as JSON instead of running Envoy."),
    flag(
      "text",
      "deregister-after-critical",
      "How long a gateway can be unreachable before it is deregistered. Default: 6h.",
    ),
    flag("bool", "enable-config-gen-logging", "Has no effect: only errors are printed."),
    flag("text", "envoy-binary", "Path to the Envoy binary. Default: envoy in $PATH."),
    flag(
      "text",
      "envoy-ready-bind-address",
      "Address where Envoy serves /ready. Requires -envoy-ready-bind-port.",
    ),
    flag("int", "envoy-ready-bind-port", "Port where Envoy serves /ready."),
    flag(
      "text",
      "envoy-version",
      "Has no effect: the configuration works with all supported versions.",
    ),
    flag(
      "bool",
      "follow-token-file",
      "Use the new token when the token file changes, without restarting Envoy. Envoy then connects to the agent through a loopback port, so it must run in this command's network namespace.",
    ),
    flag("text", "gateway", "Kind of gateway to run: api, ingress, terminating or mesh."),
    flag(
      "text",
      "grpc-addr",
      "Address of the agent's gRPC port: host:port, https://host:port or unix:///path. Environment: CONSUL_GRPC_ADDR.",
    ),
    flag(
      "text",
      "grpc-ca-file",
      "CA certificate file (PEM) for gRPC with TLS. Default: -ca-file. Environment: CONSUL_GRPC_CACERT.",
    ),
    flag(
      "text",
      "grpc-ca-path",
      "Directory of CA certificate files (PEM) for gRPC with TLS. Environment: CONSUL_GRPC_CAPATH.",
    ),
    flag("bool", "ignore-envoy-compatibility", "Has no effect: the Envoy version isn't checked."),
    flag("bool", "mesh-gateway", "Deprecated: use -gateway=mesh."),
    flag("bool", "no-central-config", "Ignore the envoy_ settings in the proxy's registration."),
    flag(
      "text",
      "node-name",
      "Node name for a proxy registered only in the catalog. Requires -proxy-id and a server's gRPC port.",
    ),
    flag(
      "bool",
      "omit-deprecated-tags",
      "Tag metrics with consul.destination.* only, omitting the older consul.* tags.",
    ),
    flag(
      "int",
      "prometheus-backend-port",
      "Local port to forward envoy_prometheus_bind_addr requests to, instead of serving " +
        "Envoy's own metrics.",
    ),
    flag("text", "prometheus-ca-file", "CA certificate file (PEM) used to verify metrics clients."),
    flag(
      "text",
      "prometheus-ca-path",
      "CA directory for Envoy to watch. An alternative to -prometheus-ca-file.",
    ),
    flag(
      "text",
      "prometheus-cert-file",
      "Certificate file (PEM) for serving envoy_prometheus_bind_addr over TLS.",
    ),
    flag("text", "prometheus-key-file", "Private key file (PEM) for -prometheus-cert-file."),
    flag(
      "text",
      "prometheus-scrape-path",
      "URL path for metrics on envoy_prometheus_bind_addr. Default: /metrics.",
    ),
    flag(
      "text",
      "proxy-id",
      "ID of a proxy or gateway registered with the agent. Environment: CONNECT_PROXY_ID.",
    ),
    flag("bool", "register", "Register the gateway with the agent first."),
    flag(
      "bool",
      "expose-servers",
      "Also use the mesh gateway for server traffic between datacenters. Used with -register.",
    ),
    flag(
      "text",
      "service",
      "Service name for the gateway. Used with -register. Default: the gateway's kind.",
    ),
    flag(
      "text",
      "sidecar-for",
      "ID of the service to run the sidecar for. Environment: CONNECT_SIDECAR_FOR.",
    ),
    flag(
      "text",
      "wan-address",
      "The gateway's address as seen from other datacenters, as host:port. Used with -register.",
    ),
  ],
  async run(context) {
    const { flags, stdout } = context;
    const isBootstrap = flags.bool("bootstrap");
    const options = await fetchBootstrapOptions(context);
    await using relay = await followTokenFile(context, options);
    const json = await prefixErrors(
      "Error",
      Promise.resolve().then(() => bootstrap({ ...options, ...relay?.bootstrap })),
    );
    if (!isBootstrap) return await runEnvoy(context, options, json);
    stdout(`${json}\n`);
    return 0;
  },
};

type EnvoyOptions = BootstrapOptions & { readonly tokenFile: ApiConfig["tokenFile"] };

/**
 * Starts a relay for `-follow-token-file`, so that the token can rotate while Envoy runs. That is
 * not the default, because Envoy cannot reach the relay from another network namespace.
 *
 * @throws {Failure} if the flag cannot have its effect
 */
async function followTokenFile(
  context: CommandContext,
  { config, grpc, token, tokenFile }: EnvoyOptions,
): Promise<XdsRelay | undefined> {
  // A custom template can have the agent's address built in, where the relay's password would fail.
  const canRelay = !context.flags.bool("bootstrap") && !("envoy_bootstrap_json_tpl" in config);
  if (!context.flags.bool("follow-token-file")) {
    if (canRelay && tokenFile !== undefined && context.isCalledAsConsul !== true) {
      context.stderr(
        "Envoy keeps its token until it restarts. To rotate the token while Envoy runs, add -follow-token-file.\n",
      );
    }
    return undefined;
  }
  if (tokenFile === undefined) {
    throw new Failure("-follow-token-file requires -token-file or CONSUL_HTTP_TOKEN_FILE");
  }
  if (!canRelay) {
    throw new Failure(
      "-follow-token-file cannot be used with -bootstrap or a custom bootstrap template",
    );
  }

  // The agent keeps using the token of a gateway's last registration.
  const kind = context.flags.bool("register") ? GATEWAYS[readGatewayType(context)] : undefined;
  let registeredToken = token;
  const beforeCall = async (current: string): Promise<void> => {
    if (kind === undefined || current === registeredToken) return;
    using api = await createApiClient(context);
    await registerGateway(context, api, kind);
    registeredToken = current;
  };
  return await startXdsRelay({ platform: context.platform, agent: grpc, tokenFile, beforeCall });
}

type ServiceRecord = Pick<
  ValueOf<"GET /v1/agent/service/:service">,
  "ID" | "Kind" | "Service" | "Datacenter"
> & {
  readonly Proxy: Pick<
    ConnectProxyConfig,
    "DestinationServiceName" | "DestinationServiceID" | "Config"
  > | null;
};

/**
 * Reads the registration of the proxy or gateway that the flags select.
 *
 * @throws {Failure} with Consul's text
 */
async function findService(context: CommandContext, api: ApiClient): Promise<ServiceRecord> {
  const { flags } = context;
  const { proxyId, sidecarFor } = readProxySelection(context);
  const node = flags.text("node-name");
  if (node !== "" && proxyId === "") throw new Failure("'-node-name' requires '-proxy-id'");
  if (node !== "" && flags.bool("register")) {
    throw new Failure("'-register' cannot be used with '-node-name'");
  }
  const gateway = readGatewayType(context);

  let id = proxyId;
  if (gateway !== "") {
    const kind = GATEWAYS[gateway];
    if (kind === undefined) {
      throw new Failure("Gateway must be one of: api, terminating, mesh, or ingress");
    }
    if (flags.bool("register")) id = await registerGateway(context, api, kind);
    else if (id === "") {
      id = await findId(
        api,
        ({ Kind }) => Kind === kind,
        `No ${kind} services registered with this agent`,
        `Failed looking up ${kind} instances`,
      );
    }
  } else if (sidecarFor !== "") {
    const isSidecar = ({ Kind, Proxy }: ServiceRecord): boolean =>
      Kind === "connect-proxy" &&
      foldCase(Proxy?.DestinationServiceID ?? "") === foldCase(sidecarFor);
    id = await findId(
      api,
      isSidecar,
      `No sidecar proxy registered for ${sidecarFor}`,
      `Failed looking up sidecar proxy info for ${sidecarFor}`,
    );
  }
  if (id === "") {
    throw new Failure(
      "No proxy ID specified. One of -proxy-id, -sidecar-for, or -gateway is required",
    );
  }

  const service = await (node === "" ? readLocalService(api, id) : readInstance(api, node, id));
  const isProxy = service.Kind === "connect-proxy" || service.Kind.endsWith("-gateway");
  if (!isProxy) throw new Failure("service is not a Connect proxy or gateway");
  return service;
}

/** Returns the type of gateway that the flags select, or "" for a sidecar proxy. */
function readGatewayType({ flags }: CommandContext): string {
  if (flags.bool("mesh-gateway") && flags.has("gateway")) {
    throw new Failure(
      "The mesh-gateway flag is deprecated and cannot be used alongside the gateway flag",
    );
  }

  const gateway = flags.bool("mesh-gateway") ? "mesh" : flags.text("gateway");
  if (flags.bool("expose-servers")) {
    if (gateway !== "mesh") {
      throw new Failure("'-expose-servers' can only be used for mesh gateways");
    }
    if (!flags.bool("register")) throw new Failure("'-expose-servers' requires '-register'");
  }
  if (gateway === "" && flags.bool("register")) {
    throw new Failure("Auto-Registration can only be used for gateways");
  }
  return gateway;
}

async function readLocalService(api: ApiClient, id: string): Promise<ServiceRecord> {
  const reading = api.call("GET /v1/agent/service/:service", { path: id });
  return await prefixErrors("failed fetch proxy config from local agent", reading);
}

/** Reads an instance of the catalog, with the settings of config entries. */
async function readInstance(api: ApiClient, node: string, id: string): Promise<ServiceRecord> {
  const query = { filter: `ID == ${goQuote(id)}`, "merge-central-config": true };
  const reading = api.call("GET /v1/catalog/node-services/:node", { path: node, query });
  const errorPrefix = `failed to fetch proxy config from catalog for node ${goQuote(node)}`;
  const { Node, Services } = await prefixErrors(errorPrefix, reading);
  const [service] = Services ?? [];
  if (service === undefined) throw new Failure(`Proxy service with ID ${goQuote(id)} not found`);
  return { ...service, Datacenter: Node?.Datacenter ?? "" };
}

/**
 * Returns the ID of the only service that matches.
 *
 * @throws {Failure} with Consul's text
 */
async function findId(
  api: ApiClient,
  matches: (service: ServiceRecord) => boolean,
  missing: string,
  errorPrefix: string,
): Promise<string> {
  const services = await prefixErrors(errorPrefix, api.call("GET /v1/agent/services"));
  const [first, ...others] = Object.values(services ?? {}).filter(matches);
  if (first === undefined) throw new Failure(missing);
  if (others.length === 0) return first.ID;
  const ids = [first, ...others].map(({ ID }) => ID).join(", ");
  throw new Failure(
    `More than one proxy registered. Start Envoy with -proxy-id and one of: ${ids}`,
  );
}

/** Asks the agent for the proxy's settings, and closes the connection before Envoy starts. */
async function fetchBootstrapOptions(context: CommandContext): Promise<EnvoyOptions> {
  using api = await createApiClient(context);
  return await bootstrapOptions(context, api, await findService(context, api));
}

async function bootstrapOptions(
  context: CommandContext,
  api: ApiClient,
  { ID, Service: name, Datacenter, Proxy }: ServiceRecord,
): Promise<EnvoyOptions> {
  const { flags, platform } = context;
  const { headers, tokenFile } = await readApiConfig(context);
  const ready = await readyAddress(context);
  return {
    proxyId: ID,
    nodeName: flags.text("node-name"),
    service: Proxy?.DestinationServiceName || name,
    datacenter: Datacenter,
    token: headers["X-Consul-Token"] ?? "",
    tokenFile,
    grpc: await findGrpcAddress(context, api),
    admin: await resolveAddress(context, flags.text("admin-bind") || "localhost:19000"),
    adminAccessLog: flags.text("admin-access-log-path") || nullDevice(platform.host),
    ...(ready === "" ? {} : { ready: await resolveAddress(context, ready) }),
    prometheus: {
      path: flags.text("prometheus-scrape-path") || "/metrics",
      backendPort: flags.int("prometheus-backend-port"),
      tls: readMetricsTls(context),
    },
    omitsDeprecatedTags: flags.bool("omit-deprecated-tags"),
    config: flags.bool("no-central-config") ? {} : (Proxy?.Config ?? {}),
    env: (variable) => platform.host.env(variable),
  };
}

/**
 * Reads the TLS settings of the metrics listener from the flags.
 *
 * @throws {Failure} if only some of the flags are set
 */
function readMetricsTls({ flags }: CommandContext): MetricsTls | undefined {
  const [cert = "", key = "", caFile = "", caPath = ""] = [
    "cert-file",
    "key-file",
    "ca-file",
    "ca-path",
  ].map((name) => flags.text(`prometheus-${name}`));
  const given = [cert, key, caFile || caPath].filter((path) => path !== "");
  if (given.length === 0) return undefined;
  if (given.length === 3) return { cert, key, caFile, caPath };
  throw new Failure(
    "Must provide a CA (-prometheus-ca-file or -prometheus-ca-path) as well as -prometheus-cert-file and -prometheus-key-file to enable TLS for prometheus metrics",
  );
}

/**
 * Returns the address at which Envoy serves `/ready`, or "" for none. An ingress gateway always has
 * one: its health check needs a listener.
 */
async function readyAddress(context: CommandContext): Promise<string> {
  const { flags } = context;
  if (flags.text("gateway") === "ingress" && flags.text("address") !== "") {
    const { Address, Port } = await parseGatewayAddress(context, flags.text("address"));
    return hostPort({ host: Address || "127.0.0.1", port: Port });
  }
  const host = flags.text("envoy-ready-bind-address");
  const port = flags.int("envoy-ready-bind-port");
  if ((host === "") !== (port === 0)) {
    throw new Failure("-envoy-ready-bind-address and -envoy-ready-bind-port must be set together");
  }
  return host === "" ? "" : hostPort({ host, port });
}

/**
 * Resolves when Envoy's admin interface accepts connections: then it has read its configuration.
 */
async function waitUntilListening(
  { clock, network }: Platform,
  admin: BootstrapOptions["admin"],
  signal: AbortSignal,
): Promise<void> {
  const end = clock.now() + READ_CHECK.forMs;
  while (!signal.aborted && clock.now() < end) {
    await pause(clock, READ_CHECK.everyMs, signal);
    const stream = await network.connect(admin, { signal }).catch(() => undefined);
    if (stream === undefined) continue;
    stream.destroy();
    return;
  }
}

/** Runs Envoy until it ends, and passes signals on. */
async function runEnvoy(
  context: CommandContext,
  { admin, proxyId }: BootstrapOptions,
  json: string,
): Promise<number> {
  const { flags, platform, args } = context;
  const binary = flags.text("envoy-binary") || "envoy";
  // Pass the configuration in a file that only this user can read, because Envoy cannot read it
  // from a pipe, and other users could read it in Envoy's arguments.
  const unique = Buffer.from(platform.random.bytes(8)).toString("hex");
  const path = temporaryPath(platform.host, `envoy-${unique}-bootstrap.json`);
  await platform.disk.replace(path, Buffer.from(json), { mode: 0o600 });

  try {
    using interrupted = abortOnSignal(context);
    let running: Child | undefined;
    // Consul replaces its process with Envoy, which ignores SIGHUP, and reopens its access logs
    // after SIGUSR1.
    using _hangup = context.onSignal("SIGHUP", () => running?.kill("SIGHUP"));
    using _reopen = context.onSignal("SIGUSR1", () => running?.kill("SIGUSR1"));

    // Envoy refuses a flag that is given twice.
    const draining = args.includes(DRAIN_STRATEGY) ? [] : [DRAIN_STRATEGY, "immediate"];
    const given = ["--config-path", path, "--use-dynamic-base-id", ...draining, ...args];
    const child = await startProgram(context, {
      argv: [binary, ...given],
      env: {},
      stdin: "none",
      supervision: "group",
    }).catch((error: unknown) => {
      throw new Failure(
        (error as Error).message.replace("Error starting handler:", "Couldn't find envoy binary:"),
      );
    });
    running = child;
    interrupted.signal.addEventListener("abort", () => child.kill("SIGTERM"), { once: true });

    const ended = new AbortController();
    // The file is removed early, because it contains the token, and can contain a private key.
    void waitUntilListening(platform, admin, ended.signal).then(() => platform.disk.remove(path));
    const end = await child.ended;
    ended.abort();

    if (interrupted.signal.aborted) return 0;
    const reason = describeExitError(end);
    if (reason !== undefined) throw new Failure(`Envoy for ${proxyId} exited: ${reason}`);
    return 0;
  } finally {
    await platform.disk.remove(path);
  }
}
