/** `rollcall forward`: opens local ports for services. The `forward` module does the work. */
import { TrafficTable } from "../../forward/index.ts";
import { createApiClient } from "../api/api-client.ts";
import { clientFlags, serverFlags } from "../base/client-flags.ts";
import { abortOnSignal, Failure, type Command, type CommandContext } from "../base/command.ts";
import { stateDirectoryFlag } from "../base/state-directory.ts";
import { openUpstreams, parseUpstreams } from "./open-upstreams.ts";
import { createLogger, logLevelFlag } from "./proxy-logger.ts";
import { metricsFlag, serveMetrics } from "./serve-metrics.ts";

/** How long open connections may take to finish after a signal. */
const DRAIN_S = 10;

export const forward: Command = {
  name: "forward",
  readsForApp: true,
  usage: `
Usage: rollcall forward [options] NAME:PORT...

  Opens a local port for each service, and forwards each connection to a healthy
  instance. Apps connect to localhost, and need no service discovery of their
  own. Traffic is not encrypted. Runs until interrupted.

      $ rollcall forward orders:9191
      $ curl localhost:9191

  Select the instances with a tag, or use a prepared query:

      $ rollcall forward primary.db.service:5432 search.query:9200

  Ports listen on 127.0.0.1. For another address, use NAME:ADDRESS:PORT.

  Requires service:read on the service, and node:read on its nodes.`,
  flags: [
    ...clientFlags,
    ...serverFlags,
    logLevelFlag,
    metricsFlag,
    stateDirectoryFlag("the instances of each service"),
  ],
  acceptsLateFlags: true,
  run: runForward,
};

async function runForward(context: CommandContext): Promise<number> {
  const { args, stdout } = context;
  if (args.length === 0) {
    throw new Failure(
      "Error: pass a service and a local port, as in: rollcall forward orders:9191",
    );
  }
  const upstreams = parseUpstreams(args);
  const logger = createLogger(context, { name: "forward", isJson: false });
  // A log collector that stalls or restarts must not stop the traffic.
  context.ignoreReader();

  using api = await createApiClient(context);
  const traffic = new TrafficTable();
  await using _metrics = await serveMetrics(context, traffic);
  await using ports = await openUpstreams(context, {
    api,
    logger,
    traffic,
    upstreams,
    drainMs: DRAIN_S * 1000,
  });

  // This handler is disposed first, so a second signal ends the wait for open connections.
  using interruption = abortOnSignal(context);
  const { signal } = interruption;
  for (const line of await ports.describe(signal)) stdout(`${line}\n`);
  if (!signal.aborted) await new Promise((resolve) => signal.addEventListener("abort", resolve));
  logger.info(`Closing the ports; open connections have ${DRAIN_S} seconds to finish`);
  return 0;
}
