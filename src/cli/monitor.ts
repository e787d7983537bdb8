/** `rollcall monitor`: streams the logs of the agent. */
import { requestOf } from "../api/index.ts";
import { createApiClient } from "./api/api-client.ts";
import { clientFlags } from "./base/client-flags.ts";
import { abortOnSignal, prefixErrors, type Command } from "./base/command.ts";
import { flag } from "./base/flags.ts";

const DISCONNECTED =
  "\nRemote side ended the monitor! This usually means that the\nremote side has exited or crashed.\n";

export const monitor: Command = {
  name: "monitor",
  usage: `
Usage: rollcall monitor [options]

  Streams the agent's logs until interrupted. The log level applies only to this
  command.

      $ rollcall monitor -log-level=debug`,
  flags: [
    ...clientFlags,
    flag("bool", "log-json", "Print logs as JSON."),
    flag("text", "log-level", "Minimum log level: trace, debug, info, warn or err. Default: info."),
  ],
  async run(context) {
    const { flags, stdout } = context;
    using api = await createApiClient(context);
    using interrupted = abortOnSignal(context);
    const { signal } = interrupted;
    const loglevel = flags.has("log-level") ? flags.text("log-level") : "INFO";
    const query = { loglevel, logjson: flags.bool("log-json") && "true" } as const;
    const opened = api.stream(requestOf("GET /v1/agent/monitor", { query, signal }));
    const errorPrefix = `Error starting ${flags.bool("log-json") ? "JSON " : ""}monitor`;
    try {
      for await (const piece of await prefixErrors(errorPrefix, opened)) stdout(piece);
    } catch (error) {
      if (signal.aborted) return 0;
      if (!isConnectionError(error)) throw error;
    }
    stdout(DISCONNECTED);
    return 1;
  },
};

/** Returns whether the agent closed the connection during the response. */
function isConnectionError(error: unknown): boolean {
  return error instanceof Error && "code" in error && error.code === "ECONNRESET";
}
