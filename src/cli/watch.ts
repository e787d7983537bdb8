/** `rollcall watch`: prints data of the cluster once, or runs a program after each change. */
import { encodeKeyText, parseBool } from "../encoding/go/index.ts";
import { prettyJson } from "../model/index.ts";
import { lineLogger, type Logger } from "../platform/index.ts";
import { watchChanges, planWatch, type WatchParameter } from "../agent/watches/index.ts";
import { createApiClient, readSelfIfAllowed } from "./api/api-client.ts";
import {
  toChildCommand,
  describeExitError,
  shellFlag,
  startProgram,
} from "./base/child-program.ts";
import { clientFlags, serverFlags } from "./base/client-flags.ts";
import {
  abortOnSignal,
  Failure,
  prefixErrors,
  type Child,
  type ChildEnd,
  type Command,
  type CommandContext,
  type Interruption,
} from "./base/command.ts";
import { failWithUsage } from "./base/command-usage.ts";
import { flag } from "./base/flags.ts";

/** Watch types that Consul supports only in agents and proxies. */
const AGENT_ONLY = new Set(["connect_roots", "connect_leaf", "agent_service"]);
const PARAMETERS = [
  "key",
  "prefix",
  "service",
  "tag",
  "passingonly",
  "state",
  "name",
  "filter",
] as const;

export const watch: Command = {
  name: "watch",
  readsForApp: true,
  usage: `
Usage: rollcall watch [options] [child...]

  Runs a command immediately and again after every change, passing the data as
  JSON on standard input and the index in the CONSUL_INDEX environment variable.
  The watch exits if the command fails. If you don't specify a command, it
  prints the current data as JSON and exits.

      $ rollcall watch -type=service -service=web
      $ rollcall watch -type=keyprefix -prefix=app/ ./reconfigure.sh`,
  flags: [
    ...clientFlags,
    ...serverFlags,
    shellFlag,
    flag(
      "text",
      "filter",
      "Filter expression that the data must match. For -type=services, nodes, service and checks.",
    ),
    flag("text", "key", "Key to watch. For -type=key."),
    flag("text", "name", "Include only events with this name. For -type=event."),
    flag(
      "text",
      "passingonly",
      "Include only instances with passing checks: true or false. For -type=service.",
    ),
    flag("text", "prefix", "Key prefix to watch. For -type=keyprefix."),
    flag(
      "text",
      "service",
      "Service to watch. For -type=service and, optionally, -type=checks. With -type=service, NAME.query.consul runs a prepared query every 5 seconds.",
    ),
    flag(
      "text",
      "state",
      "Include only checks in this state: passing, warning or critical. For -type=checks.",
    ),
    flag(
      "list",
      "tag",
      "Include only instances with this tag. For -type=service. May be repeated.",
    ),
    flag("text", "type", "Watch type: key, keyprefix, services, nodes, service, checks or event."),
  ],
  async run(context) {
    const { args, flags } = context;
    const type = flags.text("type");
    if (type === "") return failWithUsage(context, watch, "Watch type must be specified");
    if (AGENT_ONLY.has(type)) throw new Failure(`Type ${type} is not supported in the CLI tool`);
    const plan = planWatch(type, readParameters(context));
    using api = await createApiClient(context);
    await prefixErrors("Error querying Consul agent", api.call("GET /v1/status/leader"));
    await readSelfIfAllowed(api);
    using interrupted = abortOnSignal(context);
    const { signal } = interrupted;
    const changes = watchChanges({
      clock: context.platform.clock,
      logger: errorLogger(context),
      type,
      plan,
      get: (path, query, until) => api.send({ method: "GET", path, query, signal: until }),
      signal,
    });
    try {
      for await (const { json, index } of changes) {
        if (args.length === 0) {
          context.stdout(encodeKeyText(`${prettyJson(json)}\n`));
          return 0;
        }
        if (!(await runHandler(context, json, index, interrupted))) return 0;
      }
    } catch (error) {
      if (!signal.aborted) throw error;
    }
    return 0;
  },
};

function readParameters({ flags }: CommandContext): Map<WatchParameter, readonly string[]> {
  const given = new Map<WatchParameter, readonly string[]>();
  for (const name of PARAMETERS) {
    const values = name === "tag" ? flags.list(name) : [flags.text(name)];
    if (values.some((value) => value !== "")) given.set(name, values);
  }
  const passing = given.get("passingonly")?.[0];
  if (passing !== undefined) {
    const { value, error } = parseBool(passing);
    if (value === undefined) throw new Failure(`Failed to parse passingonly flag: ${error}`);
    given.set("passingonly", [String(value)]);
  }
  return given;
}

function errorLogger({ platform, stderr }: CommandContext): Logger {
  return lineLogger({
    clock: platform.clock,
    level: "error",
    json: false,
    write: (line) => stderr(`${line}\n`),
    zoneOffsetMinutes: (wallMs) => platform.host.zoneOffsetMinutes(wallMs),
  }).named("watch.watch");
}

/**
 * Forwards SIGHUP, SIGINT and SIGTERM to the program.
 *
 * @returns false after SIGINT or SIGTERM, without waiting for the program
 */
async function runHandler(
  context: CommandContext,
  json: string,
  index: bigint,
  interrupted: Interruption,
): Promise<boolean> {
  const child = await startProgram(context, {
    ...toChildCommand(context.args, context.flags, context),
    env: { CONSUL_INDEX: String(index) },
    stdin: encodeKeyText(`${json}\n`),
  });
  using _hangup = context.onSignal("SIGHUP", () => child.kill("SIGHUP"));
  const end = await waitForExit(child, interrupted.signal);
  if (end === undefined) {
    child.kill(interrupted.caught() ?? "SIGTERM");
    child.unref();
    return false;
  }
  const error = describeExitError(end);
  if (error !== undefined) throw new Failure(`Error executing handler: ${error}`);
  return true;
}

function waitForExit(child: Child, signal: AbortSignal): Promise<ChildEnd | undefined> {
  return new Promise((resolve) => {
    const onAbort = (): void => resolve(undefined);
    signal.addEventListener("abort", onAbort);
    if (signal.aborted) onAbort();
    void child.ended.then((end) => {
      signal.removeEventListener("abort", onAbort);
      resolve(end);
    });
  });
}
