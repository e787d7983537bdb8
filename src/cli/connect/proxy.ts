/** `rollcall connect proxy`: runs the built-in proxy of the service mesh. */
import { ApiResponse, requestOf } from "../../api/index.ts";
import { watchChanges } from "../../agent/watches/index.ts";
import {
  DEFAULT_TIMEOUTS,
  runProxy,
  settingsOf,
  type AgentApi,
  type ProxySettings,
} from "../../mesh/proxy/index.ts";
import { messageOf } from "../../errors/index.ts";
import { parseAddress, parseUpstream, TrafficTable } from "../../forward/index.ts";
import { foldCase } from "../../model/index.ts";
import { hostPort, pause, type Logger, type Platform } from "../../platform/index.ts";
import { createApiClient, type ApiClient } from "../api/api-client.ts";
import { clientFlags, serverFlags } from "../base/client-flags.ts";
import {
  abortOnSignal,
  Failure,
  prefixErrors,
  type Command,
  type CommandContext,
} from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { createLogger, logLevelFlag } from "../forward/proxy-logger.ts";
import { metricsFlag, serveMetrics } from "../forward/serve-metrics.ts";
import { readProxySelection } from "./proxy-selection.ts";

/**
 * Durations of the check of `-register`: if the proxy is killed, the check fails, and then the
 * agent deregisters the proxy.
 */
const TTL = { check: "30s", deregister: "1m0s", refreshMs: 10_000 } as const;

export const connectProxy: Command = {
  name: "connect proxy",
  readsForApp: true,
  usage: `
Usage: rollcall connect proxy [options]

  Runs the built-in proxy, which encrypts and authorizes connections between
  services with mTLS. It can accept inbound connections for a service, connect
  the service to its upstreams, or both, and runs until interrupted. Requires
  service:write on the service.

  Run the sidecar for a service defined with connect { sidecar_service {} }:

      $ rollcall connect proxy -sidecar-for=web

  Run an unregistered proxy, so apps that connect to port 9191 reach "db" as
  "web":

      $ rollcall connect proxy -service=web -upstream=db:9191`,
  flags: [
    ...clientFlags,
    ...serverFlags,
    flag(
      "text",
      "listen",
      "Address to listen on for inbound connections. Requires -service and -service-addr.",
    ),
    flag("bool", "log-json", "Write each log line as a JSON object."),
    logLevelFlag,
    metricsFlag,
    flag(
      "text",
      "proxy-id",
      "ID of a proxy registered with the agent. Environment: CONNECT_PROXY_ID.",
    ),
    flag("text", "pprof-addr", "Has no effect: the proxy has no profiler."),
    flag("bool", "register", "Register the proxy with the agent while it runs. Requires -listen."),
    flag(
      "text",
      "register-id",
      "ID suffix to use with -register when a service has several proxies.",
    ),
    flag("text", "service", "Name of the service that an unregistered proxy represents."),
    flag("text", "service-addr", "Address of the service behind the proxy. Used with -listen."),
    flag(
      "text",
      "sidecar-for",
      "ID of the service to run the sidecar for. Environment: CONNECT_SIDECAR_FOR.",
    ),
    flag(
      "list",
      "upstream",
      "Upstream service and its local port, as name:port or name:address:port. For a prepared query, use NAME.query or NAME.query.consul as the name. May be repeated.",
    ),
  ],
  failurePrefix: "==> ",
  async run(context) {
    const { platform, flags, stdout } = context;
    if (context.args.length > 0) throw new Failure("Should have no non-flag arguments.");
    using interrupted = abortOnSignal(context);
    const { signal } = interrupted;
    const logger = createLogger(context, { name: "proxy", isJson: flags.bool("log-json") });
    using client = await createApiClient(context);
    const api = agentApi(client, platform, logger);
    stdout("==> Consul Connect proxy starting...\n");
    if (flags.has("pprof-addr")) {
      context.stderr("==> -pprof-addr has no effect: use -metrics-addr for metrics\n");
    }
    const configuration = await configure(context, api, signal).catch((error: unknown) => {
      throw new Failure(`Error preparing configuration: ${messageOf(error)}`);
    });
    for (const [label, value] of configuration.summary) {
      stdout(`${label.padStart(22)}: ${value}\n`);
    }
    stdout("\n==> Log data will now stream in as it occurs:\n\n");
    const traffic = new TrafficTable();
    await using _exporter = await serveMetrics(context, traffic);
    await using _registration = configuration.needsRegistration
      ? await register(client, platform, configuration.first, flags.text("register-id"), logger)
      : undefined;
    const { settings } = configuration;
    try {
      await runProxy({ platform, logger, traffic, api, settings }, signal);
    } catch (error) {
      if (!signal.aborted) throw new Failure(`Failed running proxy: ${messageOf(error)}`);
    }
    stdout("==> Consul Connect proxy shutdown\n");
    return 0;
  },
};

function agentApi(client: ApiClient, { clock }: Platform, logger: Logger): AgentApi {
  return {
    client,
    async *follow(signal, endpoint, ...options) {
      const { path, query = [] } = requestOf(endpoint, ...options);
      // A registration has no index, so its requests block on the hash of the last response.
      const usesHash = endpoint === "GET /v1/agent/service/:service";
      const changes = watchChanges({
        clock,
        logger,
        type: path,
        plan: { path, query, usesHash, convert: (body) => body ?? "null" },
        get: (target, parameters, until) =>
          client.send({ method: "GET", path: target, query: parameters, signal: until }),
        signal,
      });
      try {
        for await (const { json: body } of changes) {
          const response = { status: 200, body, headers: new Map() };
          if (body !== "null") yield new ApiResponse(response, endpoint).value();
        }
      } catch (error) {
        if (!signal.aborted) throw error;
      }
    },
  };
}

interface Configuration {
  readonly first: ProxySettings;
  readonly settings: AsyncIterable<ProxySettings>;
  readonly needsRegistration: boolean;
  /** The labels and values that the proxy prints at its start. */
  readonly summary: readonly (readonly [label: string, value: string])[];
}

/**
 * Determines the proxy's configuration, from its registration or from the flags.
 *
 * @throws {Error} with Consul's text
 */
async function configure(
  context: CommandContext,
  api: AgentApi,
  signal: AbortSignal,
): Promise<Configuration> {
  const { flags } = context;
  const { proxyId, sidecarFor } = readProxySelection(context);
  const id = sidecarFor === "" ? proxyId : await findSidecar(api, sidecarFor, signal);
  if (id !== "") {
    const endpoint = "GET /v1/agent/service/:service";
    const first = settingsOf(await api.client.call(endpoint, { path: id, signal }));
    const settings = (async function* () {
      // After the proxy was deregistered, it continues with its last settings.
      for await (const one of api.follow(signal, endpoint, { path: id })) yield settingsOf(one);
    })();
    const summary = [
      ["Configuration mode", "Agent API"],
      ["Sidecar for ID", sidecarFor],
      ["Proxy ID", id],
    ] as const;
    return { first, settings, needsRegistration: false, summary: withListeners(summary, first) };
  }

  const first = settingsFromFlags(context);
  const settings = (async function* () {
    yield first;
    await new Promise<void>((resolve) => {
      if (signal.aborted) resolve();
      else signal.addEventListener("abort", () => resolve(), { once: true });
    });
  })();
  const summary = [
    ["Configuration mode", "Flags"],
    ["Service", first.service],
  ] as const;
  const needsRegistration = flags.bool("register");
  if (needsRegistration && first.inbound === undefined) {
    throw new Error("-register requires -listen");
  }
  return { first, settings, needsRegistration, summary: withListeners(summary, first) };
}

function withListeners(
  summary: Configuration["summary"],
  { inbound, upstreams }: ProxySettings,
): Configuration["summary"] {
  return [
    ...summary.filter(([, value]) => value !== ""),
    ...upstreams.map(({ name, listen }) => ["Upstream", `${name} => ${hostPort(listen)}`] as const),
    ...(inbound === undefined
      ? []
      : [
          ["Public listener", `${hostPort(inbound.listen)} => ${hostPort(inbound.local)}`] as const,
        ]),
  ];
}

/**
 * Returns the ID of the sidecar proxy that is registered for a service.
 *
 * @throws {Error} with Consul's text unless there is exactly one
 */
async function findSidecar(api: AgentApi, serviceId: string, signal: AbortSignal): Promise<string> {
  const reading = api.client.call("GET /v1/agent/services", { signal });
  const errorPrefix = `Failed looking up sidecar proxy info for ${serviceId}`;
  const services = (await prefixErrors(errorPrefix, reading)) ?? {};
  const ids = Object.values(services)
    .filter(({ Proxy }) => foldCase(Proxy?.DestinationServiceID ?? "") === foldCase(serviceId))
    .map(({ ID }) => ID);
  const [id, ...others] = ids;
  if (id === undefined) throw new Error(`No sidecar proxy registered for ${serviceId}`);
  if (others.length === 0) return id;
  throw new Error(
    `More than one sidecar proxy registered for ${serviceId}.\n` +
      `    Start proxy with -proxy-id and one of the following IDs: ${ids.join(", ")}`,
  );
}

/**
 * Builds the settings of a proxy that only its flags define.
 *
 * @throws {Error}
 */
function settingsFromFlags({ flags }: CommandContext): ProxySettings {
  const service = flags.text("service");
  if (service === "") {
    throw new Error("-service or -proxy-id must be specified so that proxy can configure itself.");
  }
  const listen = flags.text("listen");
  const local = flags.text("service-addr");
  if (listen !== "" && local === "") {
    throw new Error(
      "-service-addr must be specified with -listen so the proxy knows the backend service address.",
    );
  }
  return {
    service,
    inbound:
      listen === ""
        ? undefined
        : {
            listen: parseAddress(listen, "0.0.0.0"),
            local: parseAddress(local, "127.0.0.1"),
            connectTimeoutMs: DEFAULT_TIMEOUTS.localConnectMs,
            handshakeTimeoutMs: DEFAULT_TIMEOUTS.handshakeMs,
          },
    upstreams: flags.list("upstream").map(parseUpstream),
  };
}

/** Registers the proxy with the agent until disposal. */
async function register(
  client: ApiClient,
  { clock }: Platform,
  { service, inbound }: ProxySettings,
  suffix: string,
  logger: Logger,
): Promise<AsyncDisposable> {
  const id = `${service}-proxy${suffix === "" ? "" : `-${suffix}`}`;
  const body = JSON.stringify({
    Kind: "connect-proxy",
    ID: id,
    Name: `${service}-proxy`,
    Port: inbound?.listen.port,
    Proxy: {
      DestinationServiceName: service,
      LocalServiceAddress: inbound?.local.host,
      LocalServicePort: inbound?.local.port,
    },
    Check: {
      CheckID: `${id}-ttl`,
      Name: "proxy heartbeat",
      TTL: TTL.check,
      Status: "passing",
      Notes: "Built-in proxy is heartbeating this check.",
      DeregisterCriticalServiceAfter: TTL.deregister,
    },
  });
  let registeredToken = await client.tokenFile?.read();
  await client.call("PUT /v1/agent/service/register", { body });

  const stopped = new AbortController();
  const heartbeat = async (): Promise<void> => {
    while (!stopped.signal.aborted) {
      await pause(clock, TTL.refreshMs, stopped.signal);
      if (stopped.signal.aborted) return;
      try {
        await client.call("PUT /v1/agent/check/pass/:check", { path: `${id}-ttl` });

        // The agent updates the catalog with the token of the last registration.
        const token = await client.tokenFile?.read();
        if (token === registeredToken) continue;
        await client.call("PUT /v1/agent/service/register", { body, signal: stopped.signal });
        registeredToken = token;
      } catch (error) {
        logger.warn("Cannot refresh the proxy's check; the agent may deregister the proxy", {
          error: messageOf(error),
        });
      }
    }
  };
  void heartbeat();

  return {
    [Symbol.asyncDispose]: async () => {
      stopped.abort();
      await client
        .call("PUT /v1/agent/service/deregister/:service", { path: id })
        .catch((error: unknown) => {
          logger.warn(
            "Cannot deregister the proxy; the agent will remove it after its check fails",
            {
              id,
              error: messageOf(error),
            },
          );
        });
    },
  };
}
