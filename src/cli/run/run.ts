/** `rollcall run`: runs any app as a service. The `run` module does the work. */
import { RunError, runService } from "../../run/index.ts";
import { createApiClient } from "../api/api-client.ts";
import { clientFlags } from "../client-flags.ts";
import { abortOnSignal, Failure, type Command, type CommandContext } from "../command.ts";
import { flag, type CommandFlags } from "../flags.ts";
import { printable } from "../output/table.ts";
import { checkTargetFrom, instanceFlags, weightsFrom } from "../services/instance-flags.ts";
import { ChildApp } from "./child-app.ts";
import { SettingsDirectory } from "./settings-directory.ts";

/** Names and IDs become parts of keys and URLs. */
const NAME = /^\w[\w.:@-]*$/;

export const run: Command = {
  name: "run",
  usage: `
Usage: rollcall run -name=NAME -port=PORT [options] -- COMMAND [ARG...]

  Runs an app as a service: registers it with the local agent, checks its health
  every second, and drains it on SIGTERM or Ctrl-C. If the app exits, so does
  this command, with the same exit code.

      $ rollcall run -name=web -port=8000 -- python3 -m http.server 8000

  With -config, the keys under a prefix become environment variables. When they
  change, the instances restart one at a time. The first instance that fails
  rolls back to its previous settings and stops the rollout.

      $ rollcall run -name=orders -port=8080 -check=/health \\
          -config=config/orders/ -- ./orders

  "rollcall secure add-service" creates a token with the right permissions.`,
  flags: [
    ...clientFlags,
    ...instanceFlags({ id: "NAME-PORT", check: "tcp" }),
    flag(
      "text",
      "config",
      "Key prefix for the app's settings. For example, the db/url key becomes DB_URL.",
      {
        value: "prefix",
      },
    ),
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
    flag(
      "duration",
      "timeout",
      "How long to wait for the agent to respond, for the app to become healthy, and for it to stop before it is killed. Default: 30s.",
    ),
  ],
  run: runApp,
};

async function runApp(context: CommandContext): Promise<number> {
  const { args, flags, platform, stderr } = context;
  const [program, ...rest] = args;
  if (!program || flags.text("name") === "" || !flags.has("port")) {
    throw new Failure(
      "Error: pass -name, -port and the app's command, as in: rollcall run -name=web -port=8080 -- ./web",
    );
  }
  const check = checkTargetFrom(flags);
  const service = serviceFrom(flags);
  const given = { platform, service, check, prefix: prefixFrom(flags), ...timingsFrom(flags) };

  const log = (line: string): void => stderr(`rollcall: ${printable(line)}\n`);
  if (platform.host.pid === 1) {
    log("Warning: as PID 1, rollcall cannot reap orphans. Use an init, such as docker run --init");
  }
  const path = flags.text("config-dir");
  const directory =
    path === "" ? undefined : new SettingsDirectory(platform, { path, instanceId: service.ID });

  using api = await createApiClient(context);
  using app = new ChildApp(context, { argv: [program, ...rest], directory, log });
  using interruption = abortOnSignal(context);
  // A log collector that restarts must not end the app.
  context.ignoreReader();

  const end = await runService({
    ...given,
    app,
    log,
    send: (request) => api.send(request),
    readToken: () => api.readToken(),
    signal: interruption.signal,
  }).catch((error: unknown) => {
    throw error instanceof RunError ? new Failure(`Error: ${printable(error.message)}`) : error;
  });

  if (end !== undefined && !interruption.signal.aborted) log(`The app exited: ${end.text}`);
  return end?.code ?? 0;
}

function serviceFrom(flags: CommandFlags) {
  const [Name, Port] = [flags.text("name"), flags.int("port")];
  const ID = flags.text("id") || `${Name}-${Port}`;
  if (!NAME.test(Name) || !NAME.test(ID)) {
    throw new Failure(
      "Error: -name and -id must start with a letter or digit, and may also contain _ - . : @",
    );
  }
  const [Address, Tags] = [flags.text("address"), flags.list("tag")];
  return { ID, Name, Port, Address, Tags, Weights: weightsFrom(flags) };
}

/** Adds a final slash, so that `config/shop` does not include `config/shopping/`. */
function prefixFrom(flags: CommandFlags): string | undefined {
  if (!flags.has("config")) {
    if (flags.has("config-dir")) throw new Failure("Error: -config-dir requires -config");
    return undefined;
  }

  const folder = flags.text("config").replaceAll(/^\/|\/$/g, "");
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
  };
  if (timings.drainMs < 0 || timings.settleMs < 0 || timings.timeoutMs <= 0) {
    throw new Failure("Error: -timeout must be positive, and -drain and -settle can't be negative");
  }
  return timings;
}
