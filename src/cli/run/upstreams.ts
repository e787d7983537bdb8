/** The local ports of `rollcall run -upstream`. */
import { TrafficTable } from "../../forward/index.ts";
import { noLogger, type LogFields, type Logger } from "../../platform/index.ts";
import type { ApiClient } from "../api/api-client.ts";
import type { CommandContext } from "../base/command.ts";
import { openUpstreams, parseUpstreams } from "../forward/open-upstreams.ts";

/**
 * How long connections may stay open after the app has ended. That is enough for the app's last
 * bytes, and a supervisor cannot restart a crashed app before the wrapper has exited.
 */
const DRAIN_MS = 1000;

interface AppUpstreams extends AsyncDisposable {
  /** Returns why their instances can't be saved at present. */
  readonly saveProblem: () => string | undefined;
}

/**
 * Opens the ports of the `-upstream` flags, without waiting for the agent.
 *
 * @throws {Failure} if a flag is invalid, or a port is in use
 */
export async function openAppUpstreams(
  context: CommandContext,
  api: ApiClient,
  log: (line: string) => void,
): Promise<AppUpstreams | undefined> {
  if (!context.flags.has("upstream")) return undefined;
  let saveProblem: string | undefined;
  const ports = await openUpstreams(context, {
    api,
    logger: loggerFor(log),
    traffic: new TrafficTable(),
    upstreams: parseUpstreams(context.flags.list("upstream")),
    drainMs: DRAIN_MS,
    onSaveProblem: (problem) => (saveProblem = problem),
  });

  const closed = new AbortController();
  void ports.describe(closed.signal).then((lines) => {
    if (!closed.signal.aborted) for (const line of lines) log(line);
  });
  return {
    saveProblem: () => saveProblem,
    [Symbol.asyncDispose]: () => {
      closed.abort();
      return ports[Symbol.asyncDispose]();
    },
  };
}

/** Returns a logger that writes lines like the wrapper's own. */
function loggerFor(log: (line: string) => void): Logger {
  const writer =
    (prefix: string) =>
    (message: string, fields: LogFields = {}): void => {
      const details = Object.entries(fields).map(([name, value]) => `${name}: ${String(value)}`);
      log(`${prefix}${message} (${details.join(", ")})`);
    };
  return { ...noLogger, info: writer(""), warn: writer("Warning: "), error: writer("Warning: ") };
}
