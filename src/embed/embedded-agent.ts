/** Runs an agent inside a Node program, with a client of its API. */
import { fileURLToPath } from "node:url";
import { Client } from "@rollcall/client";
import { startAgent, type Agent } from "../agent/index.ts";
import {
  loadConfig,
  type LoadedConfig,
  type ReceivedSettings,
  type RuntimeConfig,
} from "../config/index.ts";
import { RollcallError } from "../errors/index.ts";
import {
  hostPort,
  lineLogger,
  parseLogLevel,
  withDiskDeadlines,
  DisposableScope,
  type Platform,
  type Network,
} from "../platform/index.ts";
import type { Settings } from "./settings.ts";

/** The settings of an embedded agent. */
export interface AgentOptions {
  /**
   * `dev` (default): a datacenter of its own, in memory, on free ports, reachable only from this
   * machine. `server` and `client`: as `rollcall agent` with and without `-server`. Both require
   * `data_dir`.
   */
  readonly mode?: "dev" | "server" | "client";
  /**
   * The ports that `settings` does not define. `free`: any free ports (default in mode `dev`).
   * `standard`: Consul's ports, such as 8500, 8600 and 8301 (default in the other modes).
   */
  readonly ports?: "free" | "standard";
  /** The keys of the configuration files, with the same names. */
  readonly settings?: Settings;
  /** Receives each line of the log. `log_level` sets the level. */
  readonly log?: (line: string) => void;
  /**
   * Called when the agent has stopped by itself: after a leave over HTTP, or because of a failure.
   */
  readonly onEnd?: (reason: EndReason) => void;
}
/** The reason why an agent has stopped by itself: it has left its cluster, or it has failed. */
export type EndReason =
  | Readonly<{
      /** The agent has left its cluster, because a request asked for that. */
      kind: "left";
    }>
  | Readonly<{
      /** The agent cannot continue. */
      kind: "failed";
      /** The text that describes the failure. */
      message: string;
    }>;

/** An agent that runs inside this process. */
export interface EmbeddedAgent extends AsyncDisposable {
  /** A client of this agent's API. */
  readonly client: Client;
  /** The URL of the agent's API, such as `http://127.0.0.1:8500`. */
  readonly httpAddress: string;
  /** The name of the agent's node in its cluster. */
  readonly nodeName: string;
  /** The UUID of the agent's node. */
  readonly nodeId: string;
  /** The ports on which the agent listens. A disabled port is -1. */
  readonly ports: RuntimeConfig["ports"];
  /** The agent's gossip address as `host:port`, which other agents can name in `retry_join`. */
  readonly joinAddress: string;
  /** Stops the agent as SIGTERM does: a client leaves its pool, a server stays a member. */
  close(): Promise<void>;
}

/** From dist/embed/. */
const WEB_UI = fileURLToPath(new URL("../bin/web-ui.json", import.meta.url));

/** Another process may take a free port before the agent binds to it. */
const ATTEMPTS_MAX = 5;

type StartOptions = AgentOptions & {
  /** Whether the free ports include `grpc_tls`, which a server needs for peerings. */
  readonly hasPeeringPort?: boolean;
  /** Returns the built web UI. By default, it is read from the files of the npm package. */
  readonly readWebUi?: () => Promise<Uint8Array | undefined>;
};

/**
 * @throws {RollcallError} `config/invalid` with Consul's text for invalid settings, `net/bind` for
 *   a port in use
 */
export async function startEmbedded(
  platform: Platform,
  options: StartOptions = {},
): Promise<EmbeddedAgent> {
  const { mode = "dev", ports = mode === "dev" ? "free" : "standard" } = options;
  for (let attempt = 1; ; attempt += 1) {
    const found = ports === "free" ? await choosePorts(platform, options) : {};
    try {
      return await start(withDiskDeadlines(platform), options, mode, found);
    } catch (error) {
      const isPortInUse = error instanceof RollcallError && error.code === "net/bind";
      if (ports === "standard" || !isPortInUse || attempt === ATTEMPTS_MAX) throw error;
    }
  }
}

const PORTS = ["http", "dns", "serf_lan", "serf_wan", "server"] as const;

async function choosePorts(
  { network }: Platform,
  { settings, hasPeeringPort = false }: StartOptions,
): Promise<NonNullable<Settings["ports"]>> {
  const names = [...PORTS, ...(hasPeeringPort ? (["grpc_tls"] as const) : [])];
  const wanted = names.filter((name) => settings?.ports?.[name] === undefined);
  // The firewalls of macOS and Windows ask the user about a program that listens on all addresses.
  const isLocal = settings?.bind_addr === LOOPBACK && settings.client_addr === LOOPBACK;
  const free = await freePorts(network, isLocal ? LOOPBACK : ANY_ADDRESS, wanted.length);
  // Other agents may use the standard gRPC ports.
  const { grpc = -1, grpc_tls = -1 } = settings?.ports ?? {};
  return { grpc, grpc_tls, ...Object.fromEntries(wanted.map((name, at) => [name, free[at]])) };
}

async function start(
  platform: Platform,
  { settings = {}, log, onEnd, readWebUi = () => platform.disk.read(WEB_UI) }: StartOptions,
  mode: NonNullable<AgentOptions["mode"]>,
  ports: NonNullable<Settings["ports"]>,
): Promise<EmbeddedAgent> {
  const readConfig = (received?: ReceivedSettings): Promise<LoadedConfig> =>
    loadConfig({
      platform,
      received,
      argv: mode === "dev" ? ["-dev"] : [],
      settings: { ...MODE_SETTINGS[mode], ...settings, ports: { ...settings.ports, ...ports } },
    });
  const loaded = await readConfig();
  const logger = lineLogger({
    clock: platform.clock,
    level: log === undefined ? "error" : (parseLogLevel(loaded.config.logLevel) ?? "info"),
    json: loaded.config.logJson,
    write: log ?? (() => {}),
    zoneOffsetMinutes: (wallMs) => platform.host.zoneOffsetMinutes(wallMs),
  });

  let closing: Promise<void> | undefined;
  const handleEnd = (reason: EndReason): void => {
    if (closing !== undefined) return;
    // The agent can fail before it has started. If `startAgent` rejects, `startEmbedded` throws the
    // reason.
    closing = starting.then(
      async (started) => {
        await started[Symbol.asyncDispose]();
        onEnd?.(reason);
      },
      () => {},
    );
  };

  const starting: Promise<Agent> = startAgent({
    platform,
    logger,
    loaded,
    readConfig,
    onLeave: () => handleEnd({ kind: "left" }),
    onFailure: (message) => handleEnd({ kind: "failed", message }),
    readWebUi,
  });
  const agent = await starting;
  try {
    for (const pool of ["lan", "wan"] as const) await agent.joinConfigured(pool);
  } catch (error) {
    await agent[Symbol.asyncDispose]();
    throw error;
  }

  const close = (): Promise<void> => {
    closing ??= stop(agent);
    return closing;
  };
  let client: Client | undefined;
  const { config, nodeId } = agent;
  return {
    get client() {
      return (client ??= new Client({ address: httpAddressOf(config) }));
    },
    get httpAddress() {
      return httpAddressOf(config);
    },
    nodeName: config.nodeName,
    nodeId,
    ports: config.ports,
    joinAddress: hostPort({ host: config.advertiseAddr, port: config.ports.serfLan }),
    close,
    [Symbol.asyncDispose]: close,
  };
}

const MODE_SETTINGS = { dev: {}, server: { server: true }, client: { server: false } } as const;

async function stop(agent: Agent): Promise<void> {
  try {
    if (agent.config.leaveOnTerminate) await agent.leave();
  } finally {
    await agent[Symbol.asyncDispose]();
  }
}

/** @throws {Error} if HTTP is disabled, or listens on Unix sockets only */
function httpAddressOf({ httpAddrs, ports }: RuntimeConfig): string {
  const host = httpAddrs.find((address) => !address.startsWith("unix://"));
  if (host === undefined || ports.http < 0) throw new Error("the agent has no HTTP port");
  const address = host === "0.0.0.0" ? "127.0.0.1" : host === "::" ? "::1" : host;
  return `http://${hostPort({ host: address, port: ports.http })}`;
}

const ANY_ADDRESS = "0.0.0.0";
const LOOPBACK = "127.0.0.1";
const PORT_SEARCH_MAX = 100;

/** Returns ports that are free for TCP and UDP. Another process can take one before it is used. */
async function freePorts(
  network: Network,
  host: string,
  count: number,
): Promise<readonly number[]> {
  // Each port stays open until all are found, so that they differ.
  await using listeners = new DisposableScope();
  const ports: number[] = [];
  for (let attempt = 0; ports.length < count && attempt < PORT_SEARCH_MAX; attempt += 1) {
    const listener = listeners.use(
      await network.listen({ host, port: 0 }, (stream) => stream.destroy()),
    );
    if (!("port" in listener.address)) continue;
    const { port } = listener.address;
    try {
      listeners.use(await network.bindDatagram({ host, port }, () => {}));
      ports.push(port);
    } catch {
      // The port is in use for UDP, so the loop tries another one.
    }
  }
  return ports;
}
