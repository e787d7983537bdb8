/** `rollcall run`: runs any app as a service. The `run` module does the work. */
import type { Host, Platform } from "../../platform/index.ts";
import { RunError, runService, runUnregistered } from "../../run/index.ts";
import { createApiClient, type ApiClient } from "../api/api-client.ts";
import { clientFlags } from "../base/client-flags.ts";
import { abortOnSignal, Failure, type Command, type CommandContext } from "../base/command.ts";
import { flag, parseCommandFlags, type CommandFlags } from "../base/flags.ts";
import { instanceFlags } from "../services/instance-flags.ts";
import { stateDirectoryFlag, stateDirectoryFrom } from "../base/state-directory.ts";
import { ChildApp } from "./child-app.ts";
import { SettingsEnvironment } from "./environment.ts";
import { instanceDefinitionFrom, isOwnAddress } from "./instance-definition.ts";
import { SettingsDirectory } from "./settings-directory.ts";
import { parseStopSignal } from "./signals.ts";
import { tokenVariables } from "./token-variables.ts";
import { openAppUpstreams } from "./upstreams.ts";
import { reserveWorkerId } from "./worker-id.ts";
import { inline } from "../output/lines.ts";

export const run: Command = {
  name: "run",
  readsForApp: true,
  usage: `
Usage: rollcall run -name=NAME [-port=PORT] [options] -- COMMAND [ARG...]

  Runs an app as a service: registers it with the local agent, which checks its
  health every second, and drains it on SIGTERM or Ctrl-C. If the app exits, so
  does this command, with the same exit code, unless it has new settings to roll
  back. For a worker, leave out -port.

      $ rollcall run -name=web -port=8000 -- python3 -m http.server 8000

  With -config, the keys under a prefix become environment variables. When they
  change, the instances restart one at a time. The first instance that fails
  rolls back to its previous settings and stops the rollout.

      $ rollcall run -name=orders -port=8080 -check=/health \\
          -config=config/orders/ -- ./orders

  On your own machine, add -no-register: the app gets its settings and upstreams,
  but no traffic, and takes no part in rollouts.

  "rollcall secure add-service" creates a token with the right permissions.`,
  flags: [
    ...clientFlags,
    ...instanceFlags({
      id: "NAME-PORT, or NAME-ADDRESS-PORT with -address, or NAME-HOSTNAME without -port",
      check: "that the app listens on its port, unless -service has checks",
      checkHost: "the node's address",
    }),
    flag(
      "text",
      "check-command",
      "Shell command that must exit with 0 while the app is healthy, such as pg_isready. It gets the app's environment.",
      { value: "command" },
    ),
    flag(
      "text",
      "service",
      "Service definition (HCL or JSON) with other checks, metadata or a sidecar. Flags override it.",
      { value: "file" },
    ),
    flag(
      "list",
      "config",
      "Key prefix for the app's settings. For example, the db/url key becomes DB_URL. May be repeated; later prefixes win.",
      { value: "prefix" },
    ),
    flag(
      "list",
      "env",
      "Variable that keys may set, such as JAVA_OPTS or DB_*. May be repeated. Default: all except those known to load code.",
      { value: "pattern" },
    ),
    flag(
      "list",
      "upstream",
      "Local port for a service that the app calls, as in rollcall forward: orders:9191. May be repeated.",
      { value: "name:port" },
    ),
    flag(
      "bool",
      "no-register",
      "Give the app its settings and upstreams without registering or checking it, as on a developer's machine.",
    ),
    stateDirectoryFlag("the app's settings and its upstreams' instances"),
    flag(
      "text",
      "config-dir",
      "Write the settings as files in this directory instead of setting environment variables.",
      {
        value: "directory",
      },
    ),
    flag(
      "duration",
      "drain",
      "How long to wait between leaving service discovery and stopping the app. Default: 5s.",
    ),
    flag(
      "duration",
      "settle",
      "How long the app must stay healthy with new settings. Default: 10s.",
    ),
    flag("duration", "timeout", "How long the app may take to become healthy. Default: 30s."),
    flag(
      "text",
      "stop-signal",
      "Signal that stops the app gracefully, such as SIGQUIT for nginx. Default: SIGTERM.",
      { value: "signal" },
    ),
    flag(
      "duration",
      "stop-timeout",
      "How long the app may take to stop before it is killed. Default: 30s.",
    ),
  ],
  passesArguments: true,
  run: runApp,
};

async function runApp(context: CommandContext): Promise<number> {
  const { args, flags, platform, stderr } = context;
  const { host } = platform;
  const [program, ...rest] = args;
  if (!program) {
    throw new Failure(
      "Error: pass the app's command, as in: rollcall run -name=web -port=8080 -- ./web",
    );
  }
  requireUsableFlags(context);
  const stopSignal = parseStopSignal(flags.text("stop-signal") || "SIGTERM", host.os);
  const timings = timingsFrom(flags);
  const prefixes = flags.list("config").map(toPrefix);
  const { service, probe, localHost } = await instanceDefinitionFrom(context);
  const socketCount = activationSocketCount(host);

  const log = (line: string): void => stderr(`rollcall: ${inline(line)}\n`);
  if (host.pid === 1) {
    log("Warning: as PID 1, rollcall cannot reap orphans. Use an init, such as docker run --init");
  }

  const stateDirectory = stateDirectoryFrom(flags, host);
  if (stateDirectory === undefined) {
    log(
      "Warning: the user has no home directory, so the instance can't save its state. Set -state-dir",
    );
  }

  // The default ID can contain a container's address, which may change while its volume stays.
  const instanceId = flags.text("id") || `${service.Name}-${service.Port}`;

  const isRegistered = !flags.bool("no-register");
  const isWorker = isRegistered && service.Port === 0;
  const reservation = { id: service.ID, stopTimeoutMs: timings.stopTimeoutMs, log };
  await using _id = isWorker ? await reserveWorkerId(context, reservation) : undefined;
  using api = await createApiClient(context, { toleratesTokenFile: true });
  if (isRegistered && service.Address === "") void warnOfRemoteAgent(api, platform, log);
  await using upstreams = await openAppUpstreams(context, api, log);
  using app = new ChildApp(context, {
    argv: [program, ...rest],
    env: tokenVariables(context),
    delivery: flags.has("config-dir")
      ? new SettingsDirectory(platform, { path: flags.text("config-dir"), instanceId })
      : new SettingsEnvironment(flags.list("env"), host.os),
    checkCommand: (isRegistered && flags.text("check-command")) || undefined,
    socketCount,
    stopSignal,
    stopTimeoutMs: timings.stopTimeoutMs,
    log,
  });
  using interruption = abortOnSignal(context, stopSignal);
  // A log collector that restarts must not end the app.
  context.ignoreReader();

  const end = await (isRegistered ? runService : runUnregistered)({
    ...timings,
    platform,
    app,
    service,
    probe,
    localHost: socketCount > 0 ? undefined : localHost,
    prefixes,
    stateDirectory,
    saveProblem: upstreams?.saveProblem,
    log,
    send: (request) => api.send(request),
    readToken: () => api.readToken(),
    signal: interruption.signal,
  }).catch((error: unknown) => {
    throw error instanceof RunError ? new Failure(`Error: ${inline(error.message)}`) : error;
  });
  return end?.code ?? 0;
}

/** An instance without an address of its own is registered at that of its agent's machine. */
async function warnOfRemoteAgent(
  { origin }: ApiClient,
  platform: Platform,
  log: (line: string) => void,
): Promise<void> {
  const host = URL.parse(origin)?.hostname.replaceAll(/^\[|\]$/g, "");
  if (host === undefined || (await isOwnAddress(host, platform)) !== false) return;
  log(
    `Warning: the agent at ${host} is on another machine, so the instance is registered at that machine's address. On a developer's machine, add -no-register. In a container, set -address`,
  );
}

/** Refuses flags that would have no effect. Other commands use the last of repeated values. */
function requireUsableFlags({ argv, flags }: CommandContext): void {
  const asLists = run.flags.map((one) => ({ ...one, kind: "list" as const }));
  const given = parseCommandFlags(asLists, argv).flags;
  const repeated = run.flags.find(
    ({ kind, name }) => kind !== "list" && given.list(name).length > 1,
  );
  if (repeated !== undefined) throw new Failure(`Error: -${repeated.name} can only be given once`);

  for (const name of ["check-command", "config-dir", "service"]) {
    if (flags.has(name) && flags.text(name).trim() === "") {
      throw new Failure(`Error: -${name} can't be empty`);
    }
  }
  for (const name of ["config-dir", "env"]) {
    if (flags.has(name) && !flags.has("config")) {
      throw new Failure(`Error: -${name} requires -config`);
    }
  }
  if (flags.has("env") && flags.has("config-dir")) {
    throw new Failure("Error: -env has no effect with -config-dir, which sets no variables");
  }
}

/** Adds a final slash, so that `config/shop` does not include `config/shopping/`. */
function toPrefix(given: string): string {
  const folder = given.replaceAll(/^\/|\/$/g, "");
  if (folder.split("/").some((part) => ["", ".", ".."].includes(part))) {
    throw new Failure("Error: -config must be a key prefix, such as config/orders/");
  }
  return `${folder}/`;
}

function timingsFrom(flags: CommandFlags) {
  const read = (name: string, defaultMs: number): number =>
    flags.has(name) ? flags.durationMs(name) : defaultMs;
  const timings = {
    drainMs: read("drain", 5000),
    settleMs: read("settle", 10_000),
    timeoutMs: read("timeout", 30_000),
    stopTimeoutMs: read("stop-timeout", 30_000),
  };
  if (timings.timeoutMs <= 0 || timings.stopTimeoutMs <= 0) {
    throw new Failure("Error: -timeout and -stop-timeout must be positive");
  }
  if (timings.drainMs < 0 || timings.settleMs < 0) {
    throw new Failure("Error: -drain and -settle can't be negative");
  }
  return timings;
}

/**
 * Returns how many listening sockets the supervisor has passed to this process.
 *
 * @see sd_listen_fds(3)
 */
function activationSocketCount(host: Host): number {
  const isForThisProcess = [undefined, String(host.pid)].includes(host.env("LISTEN_PID"));
  const count = host.env("LISTEN_FDS") ?? "";
  return isForThisProcess && host.os !== "windows" && /^\d{1,4}$/.test(count) ? Number(count) : 0;
}
