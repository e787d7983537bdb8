/**
 * `rollcall agent`: runs an agent until a signal or a request to `/v1/agent/leave` stops it. The
 * effect of each signal and the exit codes are those of Consul (docs: "Agent", "Stopping an
 * Agent").
 */
import { startAgent, type Agent } from "../../agent/index.ts";
import {
  agentFlags,
  keyRow,
  loadConfig,
  type LoadedConfig,
  type ReceivedSettings,
  type RuntimeConfig,
} from "../../config/index.ts";
import { messageOf } from "../../errors/index.ts";
import { CONSUL_VERSION, VERSION } from "../../model/index.ts";
import {
  hostPort,
  lineLogger,
  openLogFile,
  parseLogLevel,
  withDiskDeadlines,
  type LineLogger,
  type LogFile,
  type Platform,
} from "../../platform/index.ts";
import type { CliHost, Command, CommandContext } from "../base/command.ts";
import { PidFile } from "./pid-file.ts";
import { openReloadSocket } from "./reload-socket.ts";
import { openSyslog, type Syslog } from "./syslog.ts";

/** Maximum time to stop the agent before the process exits. */
const STOP_LIMIT_MS = 15_000;
/** The permissions of the log file, as in Consul. Log shippers read the file through its group. */
const LOG_FILE_MODE = 0o640;
const WILDCARDS = new Set(["0.0.0.0", "::"]);

/** Adds the configuration key that a flag sets, and the default of that key. */
function helpOf({ help = "", key = "" }: (typeof agentFlags)[number]): string {
  const row = keyRow(key);
  if (row?.meaning === undefined) return help;
  const { default: initial = "" } = row;
  // For these keys, an empty value or 0 means that they are not set, and the help says what applies
  // then.
  const isShown = typeof initial !== "object" && Boolean(initial) && !help.includes("Default");
  return `${help}${isShown ? ` Default: ${String(initial)}.` : ""} Configuration key: ${key}.`;
}

export const agent: Command = {
  name: "agent",
  usage: `Usage: rollcall agent [options]

  Runs an agent until it is stopped by a signal. Development mode requires no
  configuration:

      $ rollcall agent -dev`,
  flags: agentFlags.map((flag) => ({ ...flag, help: helpOf(flag) })),
  run,
};

async function run(given: CommandContext): Promise<number> {
  // The disk gets deadlines with queues that are separate from the agent's, so that a hung data
  // directory does not stop the writes to the log file.
  const context = { ...given, platform: withDiskDeadlines(given.platform) };
  const { platform, argv } = context;
  // The agent continues if the program that reads its log exits.
  context.ignoreReader();
  let isReloadPending = false;
  using _hangup = context.onSignal("SIGHUP", () => void (isReloadPending = true));

  const readConfig = (received?: ReceivedSettings): Promise<LoadedConfig> =>
    loadConfig({ argv, platform, received });
  let loaded: LoadedConfig;
  try {
    loaded = await readConfig();
  } catch (error) {
    context.stderr(`==> ${messageOf(error)}\n`);
    return 1;
  }

  const { config } = loaded;
  let file: LogFile | undefined;
  try {
    if (config.logFile.path !== "") {
      file = await openLogFile({ ...config.logFile, mode: LOG_FILE_MODE }, platform);
    }
  } catch (error) {
    context.stderr(`==> Failed to setup logging: ${messageOf(error)}\n`);
    return 1;
  }

  let syslog: Syslog | undefined;
  try {
    if (config.syslog.isEnabled) syslog = await openSyslog(config.syslog.facility, context);
  } catch (error) {
    context.stderr(`==> Syslog setup failed: ${messageOf(error)}\n`);
    await file?.[Symbol.asyncDispose]();
    return 1;
  }

  const sinks = [file, syslog].filter((sink) => sink !== undefined);
  const { code, isStopped } = await runLogged(context, {
    loaded,
    readConfig,
    sinks,
    isReloadPending,
  });

  syslog?.[Symbol.dispose]();
  await file?.[Symbol.asyncDispose]();
  if (!isStopped) context.exit(code);
  return code;
}

interface Start {
  readonly loaded: LoadedConfig;
  readonly readConfig: (received?: ReceivedSettings) => Promise<LoadedConfig>;
  /** The destinations that receive the log in addition to standard output. */
  readonly sinks: readonly Pick<LogFile, "write">[];
  /** Whether a SIGHUP came during the start: the files can have changed after they were read. */
  readonly isReloadPending: boolean;
}

interface Outcome {
  /** The exit code of the process. */
  readonly code: number;
  /** Whether the agent has stopped in time. */
  readonly isStopped: boolean;
}

/** Starts the agent with its log and its signal handlers, and returns after it has stopped. */
async function runLogged(
  context: CommandContext,
  { loaded, readConfig, sinks, isReloadPending }: Start,
): Promise<Outcome> {
  const { platform } = context;
  const { config } = loaded;
  const output = new AgentOutput(context, config, sinks);
  const { logger } = output;
  const log = logger.named("agent");
  const stopRequest = new StopRequest();
  const pidFile = new PidFile(platform, config.pidFile, log);

  let running: Agent | undefined;
  using _hangup = context.onSignal("SIGHUP", () => {
    log.info("Caught", { signal: GO_SIGNAL_NAMES.SIGHUP });
    if (running === undefined) isReloadPending = true;
    else void reload(running, log);
  });
  using _dump = context.onSignal("SIGUSR1", () => context.stderr(running?.dumpMetrics() ?? ""));

  let isStarting = true;
  const onStop = async (name: StopSignal): Promise<void> => {
    log.info("Caught", { signal: GO_SIGNAL_NAMES[name] });
    if (running !== undefined && !isStarting) {
      stopRequest.send(leavesOn(name, running.config) ? "graceful" : "immediate");
      return;
    }
    // The start can wait for servers without a limit.
    output.startLog();
    await pidFile.remove();
    context.exit(1);
  };
  using _stops = onStopSignal(context, (name) => void onStop(name));

  output.print("==> Starting Rollcall agent...");
  log.info("Memory limit", { bytes: platform.host.memoryLimitBytes });
  context.adaptV8ToAgent?.({ isServer: config.server, budgetBytes: config.limits.memoryMaxBytes });
  try {
    const onLeave = (): void => stopRequest.send("leave request");
    const onFailure = (message: string): void => {
      log.error(message);
      stopRequest.send("failure");
    };
    running = await startAgent({
      platform,
      logger,
      loaded,
      readConfig,
      onLeave,
      onFailure,
      onWaiting: () => output.startLog(),
      readWebUi: context.readWebUi,
    });
    await pidFile.write();
    await joinConfigured(running, output);
  } catch (error) {
    output.startLog();
    log.error("Error starting agent", { error: messageOf(error) });
    await running?.[Symbol.asyncDispose]();
    await pidFile.remove();
    return { code: 1, isStopped: true };
  }

  const started = running;
  const actions = { reload: () => reload(started, log), ping: () => started.pingServers() };
  await using _reloads = await openReloadSocket(context, log, loaded, actions);
  output.print(banner(running));
  output.startLog();
  // Testcontainers and start scripts wait for Consul's message.
  log.info("Consul agent running!", { implementation: "Rollcall" });
  output.print("==> Rollcall agent running!");
  isStarting = false;
  void reportReady(context, log);
  if (isReloadPending) void reload(running, log);

  return await stopOnRequest(context, { running, stopRequest, pidFile, log });
}

interface RunningAgent {
  readonly running: Agent;
  readonly stopRequest: StopRequest;
  readonly pidFile: PidFile;
  readonly log: LineLogger;
}

/** Waits for a request to stop, and then stops the agent within `STOP_LIMIT_MS`. */
async function stopOnRequest(
  context: CommandContext,
  { running, stopRequest, pidFile, log }: RunningAgent,
): Promise<Outcome> {
  const reason = await stopRequest.first;
  if (reason === "graceful") log.info("Gracefully shutting down agent...");
  if (reason === "immediate") log.info("Graceful shutdown disabled. Exiting");

  const stopped = stop(running, reason, log).then(() => true as const);
  const isStopped = await withinStopLimit(context, [stopped, stopRequest.second]);
  await pidFile.remove();

  log.info("shutdown complete");
  const code = isStopped && isSuccess(reason, context.platform) ? 0 : 1;
  log.info("Exit code", { code });
  return { code, isStopped };
}

type StopReason = "graceful" | "leave request" | "immediate" | "failure";

/** The reasons to stop for which the agent first leaves its cluster. */
const LEAVES: ReadonlySet<StopReason> = new Set(["graceful", "leave request"]);

/**
 * Whether a completed stop has the exit code 0. As in Consul, it has only if the agent left its
 * cluster. A server stays a member, so systemd would mark its unit as failed after each stop. The
 * packaged unit therefore sets the variable.
 */
const isSuccess = (reason: StopReason, { host }: Platform): boolean =>
  LEAVES.has(reason) || (reason === "immediate" && host.env("ROLLCALL_STOP_IS_SUCCESS") === "1");

async function joinConfigured(running: Agent, output: AgentOutput): Promise<void> {
  for (const pool of ["lan", "wan"] as const) {
    if (running.config.gossip[pool].startJoin.length === 0) continue;
    output.print(pool === "lan" ? "==> Joining cluster..." : "==> Joining -wan cluster...");
    try {
      const joined = await running.joinConfigured(pool);
      if (joined !== undefined) {
        output.print(`    Join completed. Synced with ${joined} initial agents`);
      }
    } catch (error) {
      output.print(`    Join failed and will be retried: ${messageOf(error)}`);
    }
  }
}

/**
 * Tells systemd that the agent is ready. Unlike Consul, the agent does not first wait for a join,
 * which a single server never has.
 */
async function reportReady({ platform, notifySystemd }: CliHost, log: LineLogger): Promise<void> {
  const address = platform.host.env("NOTIFY_SOCKET") ?? "";
  if (address === "" || notifySystemd === undefined) return;
  try {
    if (await notifySystemd(address)) return;
    log.warn("Notified systemd with systemd-notify; the unit needs NotifyAccess=all");
  } catch (error) {
    log.error("Failed to notify systemd; set Type=exec in the unit", { error: messageOf(error) });
  }
}

async function stop(running: Agent, reason: StopReason, log: LineLogger): Promise<void> {
  if (LEAVES.has(reason)) await running.leave();
  // A leader hands over its leadership before it stops. Without that, the other servers would
  // notice its loss only after seconds, and calls of clients would fail meanwhile.
  if (reason === "immediate") await running.handOver();
  if (reason === "graceful") log.info("Graceful exit completed");
  log.info("Requesting shutdown");
  await running[Symbol.asyncDispose]();
}

/** The first request stops the agent; a second one exits without waiting for it. */
class StopRequest {
  #resolveFirst: (reason: StopReason) => void = () => {};
  #resolveSecond: (isStopped: false) => void = () => {};
  #isSent = false;
  readonly first = new Promise<StopReason>((resolve) => (this.#resolveFirst = resolve));
  readonly second = new Promise<false>((resolve) => (this.#resolveSecond = resolve));

  send(reason: StopReason): void {
    if (this.#isSent) this.#resolveSecond(false);
    this.#isSent = true;
    this.#resolveFirst(reason);
  }
}

/**
 * Prints the banner, then the log. Log lines from before the banner are buffered until it is
 * complete. With `log_json` there is no banner, so that every line is JSON.
 */
class AgentOutput {
  readonly logger: LineLogger;
  readonly #host: CliHost;
  readonly #json: boolean;
  /** Log lines from before the banner; undefined after it. */
  #buffered: string[] | undefined = [];

  constructor(host: CliHost, config: RuntimeConfig, sinks: Start["sinks"]) {
    this.#host = host;
    this.#json = config.logJson;
    if (this.#json) this.#buffered = undefined;
    this.logger = lineLogger({
      clock: host.platform.clock,
      level: parseLogLevel(config.logLevel) ?? "info",
      json: config.logJson,
      write: (record) => {
        for (const sink of sinks) sink.write(record);
        this.#write(record);
      },
      zoneOffsetMinutes: (wallMs) => host.platform.host.zoneOffsetMinutes(wallMs),
    });
  }

  print(text: string): void {
    if (!this.#json) this.#host.stdout(`${text}\n`);
  }

  /** Prints the buffered lines. Later lines are printed immediately. */
  startLog(): void {
    const buffered = this.#buffered;
    this.#buffered = undefined;
    if (buffered === undefined) return;
    this.print("\n==> Log data will now stream in as it occurs:\n");
    for (const record of buffered) this.#write(record);
  }

  #write(record: string): void {
    if (this.#buffered !== undefined) this.#buffered.push(record);
    else this.#host.stdout(`${record}\n`);
  }
}

/** Lists only addresses and ports that the agent listens on. -1: no listener. */
function banner({ config, nodeId, isGossipEncrypted }: Agent): string {
  const { ports, httpAddrs, httpsAddrs, dnsAddrs, tls } = config;
  const isAutoEncrypt = tls.autoCertificate.isEnabled && !config.autoConfig.isEnabled;
  const clientAddrs = new Set([
    ...(ports.http > 0 ? httpAddrs : []),
    ...(ports.https > 0 ? httpsAddrs : []),
    ...(ports.dns > 0 ? dnsAddrs : []),
  ]);
  const rows = [
    ["Rollcall", `'${VERSION}'`],
    // Scripts that were written for Consul read this line.
    ["Version", `'${CONSUL_VERSION}'`],
    ["Node ID", `'${nodeId}'`],
    ["Node name", `'${config.nodeName}'`],
    ["Datacenter", `'${config.datacenter}' (Segment: '<all>')`],
    ["Server", `${config.server} (Bootstrap: ${config.bootstrap || config.bootstrapExpect === 1})`],
    [
      "Client Addr",
      `[${[...clientAddrs].join(" ")}] (HTTP: ${ports.http}, HTTPS: ${ports.https}, ` +
        `gRPC: ${ports.grpc}, DNS: ${ports.dns})`,
    ],
    [
      "Cluster Addr",
      `${config.advertiseAddr} (LAN: ${ports.serfLan}, WAN: ${config.server ? ports.serfWan : -1})`,
    ],
    [
      "Encrypt",
      `Gossip: ${isGossipEncrypted}, TLS-Outgoing: ${tls.rpc.verifyOutgoing}, ` +
        `TLS-Incoming: ${tls.rpc.verifyIncoming}, ` +
        `Auto-Encrypt-TLS: ${isAutoEncrypt || config.connect.signsClientAgents}`,
    ],
    ["Web UI", uiAddress(config)],
  ] as const;
  return rows
    .filter(([, value]) => value !== "")
    .map(([name, value]) => `${name.padStart(18)}: ${value}`)
    .join("\n");
}

/** Returns an address that a browser on this machine can open; "" if there is none. */
function uiAddress({ httpAddrs, httpsAddrs, ports, ui }: RuntimeConfig): string {
  const scheme = ports.http > 0 ? "http" : "https";
  const address = (ports.http > 0 ? httpAddrs : httpsAddrs).find((one) => !one.startsWith("unix:"));
  if (!ui.isEnabled || ports[scheme] <= 0 || address === undefined) return "";
  const host = WILDCARDS.has(address) ? "127.0.0.1" : address;
  return `${scheme}://${hostPort({ host, port: ports[scheme] })}${ui.contentPath}`;
}

const GO_SIGNAL_NAMES = {
  SIGINT: "interrupt",
  SIGTERM: "terminated",
  SIGHUP: "hangup",
  SIGUSR2: "user defined signal 2",
} as const;

/** The unit sends SIGUSR2 for a restart, which must not end the node's sessions. */
const STOP_SIGNALS = ["SIGINT", "SIGTERM", "SIGUSR2"] as const;
type StopSignal = (typeof STOP_SIGNALS)[number];

function onStopSignal({ onSignal }: CliHost, fire: (name: StopSignal) => void): Disposable {
  const handlers = STOP_SIGNALS.map((name) => onSignal(name, () => fire(name)));
  return { [Symbol.dispose]: () => handlers.forEach((handler) => handler[Symbol.dispose]()) };
}

const leavesOn = (name: StopSignal, config: RuntimeConfig): boolean =>
  name === "SIGINT" ? !config.skipLeaveOnInterrupt : name === "SIGTERM" && config.leaveOnTerminate;

/** Returns the text of the error, or undefined if the agent has applied its configuration. */
async function reload(running: Agent, log: LineLogger): Promise<string | undefined> {
  log.info("Reloading configuration...");
  try {
    await running.reload();
    return undefined;
  } catch (error) {
    log.error("Failed to reload config", { error: messageOf(error) });
    return messageOf(error);
  }
}

/** Returns the first outcome, or false after the limit. */
async function withinStopLimit(
  { platform }: CommandContext,
  outcomes: readonly PromiseLike<boolean>[],
): Promise<boolean> {
  let expire: () => void = () => {};
  const limit = new Promise<boolean>((resolve) => (expire = () => resolve(false)));
  using _timer = platform.clock.after(STOP_LIMIT_MS, expire);
  return await Promise.race([...outcomes, limit]);
}
