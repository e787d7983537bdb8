/**
 * `rollcall exec`: runs a command on other nodes, and prints their output. `model/remote-exec.ts`
 * describes the protocol.
 */
import { refused, RollcallError } from "../errors/index.ts";
import { encodeKeyText, MILLISECOND } from "../encoding/go/index.ts";
import {
  jsonEncoder,
  REMOTE_EXEC_EVENT,
  RemoteExecEvent,
  RemoteExecJob,
  remoteExecKey,
} from "../model/index.ts";
import { deadlineSignal, pause, type Clock } from "../platform/index.ts";
import {
  createApiClient,
  readAgentSelf,
  readSelfIfAllowed,
  type AgentSelf,
  type ApiClient,
} from "./api/api-client.ts";
import { shellFlag } from "./base/child-program.ts";
import { clientFlags, serverFlags } from "./base/client-flags.ts";
import {
  abortOnSignal,
  Failure,
  prefixErrors,
  type Command,
  type CommandContext,
  readStdinBytes,
} from "./base/command.ts";
import { failWithUsage } from "./base/command-usage.ts";
import { eventFilterFlags, fireEvent, readEventFilters } from "./event.ts";
import { flag } from "./base/flags.ts";
import { deleteKeys, putKey, readKey, readKeyNames } from "./api/kv-api.ts";
import { prefixMessage } from "./lock/distributed-lock.ts";
import { openSession, type SessionFields } from "./lock/session.ts";

const PREFIX = "_rexec";
const WAIT_MS = 2000;
const REPLICATION_WAIT_MS = 200;
const COMMAND_FAILED = 2;

const encodeEvent = jsonEncoder(RemoteExecEvent);
const encodeJob = jsonEncoder(RemoteExecJob);

export const exec: Command = {
  name: "exec",
  usage: `
Usage: rollcall exec [options] [-|command...]

  Runs a command on every node in the datacenter, or on those that match the
  filters, and prints the output. Use "-" to run a script from standard input.
  Only nodes with disable_remote_exec set to false run the command or appear in
  the output.

  Exits with code 2 if the command fails or doesn't finish on some node.
  Pressing Ctrl-C doesn't stop commands that are already running.

      $ rollcall exec uptime
      $ rollcall exec -service=web 'systemctl reload nginx'
      $ rollcall exec -node='^db-' - < upgrade.sh`,
  flags: [
    ...clientFlags,
    ...serverFlags,
    ...eventFilterFlags,
    shellFlag,
    flag("text", "prefix", "Key prefix used to store the command and its output.", {
      value: PREFIX,
    }),
    flag("bool", "verbose", "Print each step."),
    flag(
      "duration",
      "wait",
      "How long to wait for more output or responses before exiting. Doubled while a node is still running the command. Default: 2s.",
    ),
    flag(
      "duration",
      "wait-repl",
      "How long to let the command replicate before notifying nodes. Default: 200ms.",
    ),
  ],
  async run(context) {
    const { flags, platform, stdout } = context;
    const waitMs = flags.has("wait") ? flags.durationMs("wait") : WAIT_MS;
    const job = await readJob(context, waitMs);
    if (job === undefined) return failWithUsage(context, exec, "Must specify a command to execute");
    const query = readEventFilters(flags);
    const log = (line: string): void => {
      if (flags.bool("verbose")) stdout(`${line}\n`);
    };
    using api = await createApiClient(context);
    const datacenter = flags.text("datacenter");
    const self = datacenter === "" ? undefined : await readAgentSelf(api);
    if (self === undefined) await readSelfIfAllowed(api);
    using interrupted = abortOnSignal(context);

    const session = await prefixErrors(
      "Failed to create session",
      describeSession(api, self, datacenter, log).then((definition) =>
        openSession(api, platform.clock, { ...definition, Behavior: "delete" }),
      ),
    );
    const location = {
      Prefix: flags.has("prefix") ? flags.text("prefix") : PREFIX,
      Session: session.id,
    };
    try {
      log(`Created remote execution session: ${session.id}`);
      await prefixErrors("Failed to create job file", storeJob(api, location, job));
      log("Uploaded remote execution spec");
      const replicationMs = flags.has("wait-repl")
        ? flags.durationMs("wait-repl")
        : REPLICATION_WAIT_MS;
      await pause(platform.clock, replicationMs, interrupted.signal);
      if (interrupted.signal.aborted) return 1;
      const request = fireEvent(api, REMOTE_EXEC_EVENT, { query, body: encodeEvent(location) });
      log(`Fired remote execution event: ${await prefixErrors("Failed to fire event", request)}`);
      return await followJob(context, api, { location, waitMs, signal: interrupted.signal, log });
    } finally {
      // The session ends first, so that nodes cannot write new keys.
      await session[Symbol.asyncDispose]();
      await deleteKeys(api, remoteExecKey(location), { recurse: true }).catch(ignoreFailure);
    }
  },
};

/** Ignores a failure to delete the job's keys, because the end of the session deletes them too. */
function ignoreFailure(error: unknown): void {
  if (!(error instanceof RollcallError)) throw error;
}

/**
 * Builds the job to execute from the arguments, the flags or standard input.
 *
 * @returns undefined if there is no command
 */
async function readJob(
  context: CommandContext,
  waitMs: number,
): Promise<RemoteExecJob | undefined> {
  const { args, flags } = context;
  const usesShell = !flags.has("shell") || flags.bool("shell");
  const job = { Command: "", Args: null, Script: null, Wait: waitMs * MILLISECOND };
  const command = args.join(" ");
  if (command === "-") {
    if (!usesShell) throw new Failure("Cannot configure -shell=false when reading from stdin");
    const Script = await readStdinBytes(context);
    return Script.length === 0 ? undefined : { ...job, Script };
  }
  if (command === "") return undefined;
  return usesShell ? { ...job, Command: command } : { ...job, Args: [...args] };
}

/**
 * Returns the fields of the job's session. A session in another datacenter belongs to a server
 * there.
 */
async function describeSession(
  api: ApiClient,
  self: AgentSelf["Config"] | undefined,
  datacenter: string,
  log: (line: string) => void,
): Promise<SessionFields> {
  if (self === undefined || datacenter === self.Datacenter) return { Name: "Remote Exec" };
  log("Remote exec in foreign datacenter, using Session TTL");
  const failure = "Failed to find Consul server in remote datacenter";
  const request = api.call("GET /v1/health/service/:service", {
    path: "consul",
    query: { passing: "1" },
  });
  const [server] = (await prefixMessage(failure, request)) ?? [];
  if (server === undefined) throw refused(failure);
  const node = server.Node.Node;
  log(`Binding session to remote node ${node}@${datacenter}`);
  return { Name: `Remote Exec via ${self.NodeName}@${self.Datacenter}`, Node: node, Checks: [] };
}

async function storeJob(
  api: ApiClient,
  location: RemoteExecEvent,
  job: RemoteExecJob,
): Promise<void> {
  const key = remoteExecKey(location, "job");
  if (await putKey(api, key, encodeKeyText(encodeJob(job)), { acquire: location.Session })) return;
  throw refused(`failed to acquire key ${key}`);
}

type Result =
  | Readonly<{ kind: "acknowledged" | "heartbeat"; node: string }>
  | Readonly<{ kind: "output"; node: string; output: Buffer }>
  | Readonly<{ kind: "exit"; node: string; code: number }>
  | Readonly<{ kind: "invalid"; message: string }>;

/** The key of a result below the directory of its job. */
const RESULT = /^(.+)\/(?:(ack|exit)$|out\/)/;

async function readResult(api: ApiClient, directory: string, key: string): Promise<Result> {
  const name = key.slice(directory.length);
  const [match, node = "", kind] = RESULT.exec(name) ?? [];
  if (match === undefined) return { kind: "invalid", message: `Unknown key '${name}', ignoring.` };
  if (kind === "ack") return { kind: "acknowledged", node };
  const { entry } = await readKey(api, key);
  if (entry === undefined) {
    return { kind: "invalid", message: `Failed to read key '${key}': it was deleted` };
  }
  const value = Buffer.from(entry.Value ?? "");
  if (kind !== "exit") {
    return value.length === 0
      ? { kind: "heartbeat", node }
      : { kind: "output", node, output: value };
  }
  const code = value.toString();
  if (/^-?\d{1,10}$/.test(code)) return { kind: "exit", node, code: Number(code) };
  return { kind: "invalid", message: `Failed to parse exit code '${code}'` };
}

interface FollowOptions {
  readonly location: RemoteExecEvent;
  readonly waitMs: number;
  readonly signal: AbortSignal;
  /** Prints a line with `-verbose`. */
  readonly log: (line: string) => void;
}

/**
 * Prints the results until there are no new ones.
 *
 * @returns the exit code
 */
async function followJob(
  { platform, stdout, stderr }: CommandContext,
  api: ApiClient,
  { location, waitMs, signal, log }: FollowOptions,
): Promise<number> {
  const { clock } = platform;
  const startedAt = clock.now();
  const exitCodes: number[] = [];
  let acknowledgedCount = 0;
  const print = (result: Result): void => {
    switch (result.kind) {
      case "acknowledged":
        acknowledgedCount += 1;
        return log(`==> ${result.node}: acknowledged`);
      case "heartbeat":
        return log(`==> ${result.node}: heartbeat received`);
      case "output":
        return stdout(formatOutput(result.node, result.output));
      case "exit":
        exitCodes.push(result.code);
        return stdout(`==> ${result.node}: finished with exit code ${result.code}\n`);
      case "invalid":
        return stderr(`${result.message}\n`);
    }
  };

  const directory = `${remoteExecKey(location)}/`;
  const seen = new Set([`${directory}job`]);
  let lastIndex = 0n;
  let lastNewsAt: number = startedAt;
  for (;;) {
    const isRunning = exitCodes.length < acknowledgedCount;
    const leftMs = lastNewsAt + waitMs * (isRunning ? 2 : 1) - clock.now();
    const read = await readUntil(clock, Math.max(0, leftMs), signal, (until) =>
      readKeyNames(api, directory, { lastIndex, waitMs, signal: until }),
    );
    if (signal.aborted) return 1;
    if (read === undefined) break;
    lastIndex = read.index;
    const news = read.keys.filter((key) => !seen.has(key));
    for (const key of news.toSorted(exitCodesLast)) {
      seen.add(key);
      print(await prefixErrors("Failed to read results", readResult(api, directory, key)));
    }
    if (news.length > 0) lastNewsAt = clock.now();
  }
  stdout(`${exitCodes.length} / ${acknowledgedCount} node(s) completed / acknowledged\n`);
  log(`Completed in ${((clock.now() - startedAt) / 1000).toFixed(2)} seconds`);
  const isSuccess = exitCodes.length >= acknowledgedCount && exitCodes.every((code) => code === 0);
  return isSuccess ? 0 : COMMAND_FAILED;
}

/** Runs a read with a time limit. Returns undefined after `limitMs`, or when `signal` aborts. */
async function readUntil<T>(
  clock: Clock,
  limitMs: number,
  signal: AbortSignal,
  read: (until: AbortSignal) => Promise<T>,
): Promise<T | undefined> {
  using deadline = deadlineSignal(clock, limitMs, { signal, countsPauses: true });
  try {
    return await prefixErrors("Failed to read results", read(deadline.signal));
  } catch (error) {
    if (deadline.signal.aborted) return undefined;
    throw error;
  }
}

/** Sorts the keys of exit codes behind the others, whose order does not change. */
const exitCodesLast = (a: string, b: string): number =>
  Number(a.endsWith("/exit")) - Number(b.endsWith("/exit"));

/**
 * Puts the node's name before each line. The bytes of the output are not changed: a chunk can end
 * within a character.
 */
function formatOutput(node: string, output: Buffer): Uint8Array {
  const label = `    ${Buffer.from(node).toString("latin1")}: `;
  const lines = output.toString("latin1").split("\n");
  const labeled = lines.map((line) => `${label}${line}`).join("\n");
  return Buffer.from(`${labeled.replace(/[\t\n\v\f\r ]+$/, "")}\n`, "latin1");
}
