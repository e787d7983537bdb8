/** `rollcall demo`: runs a cluster with a small shop, and causes failures at the press of a key. */
import { readDemoState, startDemo, type Demo, type Incident } from "../../demo/index.ts";
import { messageOf } from "../../errors/index.ts";
import { DisposableScope, pause, SerialQueue } from "../../platform/index.ts";
import {
  abortOnSignal,
  checkArgumentCount,
  Failure,
  type Command,
  type CommandContext,
} from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { DemoScreen, typedName } from "./demo-screen.ts";
import { innerCommandsOf } from "./inner-commands.ts";

const DEFAULT_PORTS = { http: 8500, dns: 8600, shop: 8700 };
const PORT_MAX = 65_535;
const PANEL_INTERVAL_MS = 500;
/** The number of lines from the logs that are printed after a failure. */
const LOG_LINES_MAX = 10;
/** The keys that end the demo: q, Ctrl-C and Ctrl-D. */
const QUIT_KEYS = new Set(["q", "\u0003", "\u0004"]);

export const demo: Command = {
  name: "demo",
  usage: `
Usage: rollcall demo [options]

  Runs six agents in two datacenters, plus a small shop that uses them for
  service discovery. In a terminal, you can trigger and repair failures with a
  single keypress. Ctrl-C stops the demo and deletes all of its data.

      $ rollcall demo

  To run through every failure and repair automatically:

      $ rollcall demo -tour`,
  flags: [
    flag(
      "text",
      "client",
      "IP address for the API, DNS and the shop, such as 0.0.0.0 in a container. Anyone who can reach it has full access. Default: 127.0.0.1.",
    ),
    flag("int", "dns-port", "DNS port, or 0 for any free port. Default: 8600."),
    flag(
      "int",
      "http-port",
      "Port for the HTTP API and the web UI, or 0 for any free port. Default: 8500.",
    ),
    flag("int", "shop-port", "Port for the shop, or 0 for any free port. Default: 8700."),
    flag("bool", "tour", "Trigger and repair each failure, check the results, and exit."),
  ],
  run,
};

/** A demo that has started. */
interface Session {
  readonly context: CommandContext;
  readonly running: Demo;
  readonly screen: DemoScreen;
  /** A signal that is aborted when the demo must end. */
  readonly signal: AbortSignal;
}

async function run(context: CommandContext): Promise<number> {
  const { args, flags, platform, readWebUi } = context;
  checkArgumentCount(args, 0);
  const host = flags.text("client") || "127.0.0.1";
  const ports = await readPorts(context, host);

  // The files must also be deleted if the terminal or the reader of the output has gone.
  context.ignoreReader();
  using interruption = abortOnSignal(context, "SIGHUP");
  const [quit, failed] = [new AbortController(), new AbortController()];
  const signal = AbortSignal.any([interruption.signal, quit.signal, failed.signal]);
  const onFailure = (error: Error): void => failed.abort(error);
  let logLines: readonly string[] = [];
  const log = (line: string): void => void (logLines = [...logLines, line].slice(-LOG_LINES_MAX));

  const screen = new DemoScreen(context);
  const scope = new DisposableScope();
  let exitCode = 0;
  try {
    screen.printTitle();
    const running = await startDemo({
      ...innerCommandsOf(context),
      platform,
      scope,
      signal,
      host,
      ports,
      readWebUi,
      log,
      onFailure,
    });
    screen.printAddresses(running);

    const session = { context, running, screen, signal };
    if (flags.bool("tour")) await playTour(session);
    else await serve(session, () => quit.abort());
    failed.signal.throwIfAborted();
  } catch (error) {
    if (!interruption.signal.aborted) {
      const heading = logLines.length > 0 ? ["Recent warnings:"] : [];
      throw new Failure(
        [...heading, ...logLines, `The demo stopped unexpectedly. ${messageOf(error)}`].join("\n"),
      );
    }
    if (flags.bool("tour")) exitCode = 1;
  } finally {
    quit.abort();
    await scope[Symbol.asyncDispose]();
  }

  screen.print("", "The demo has stopped and deleted its files.");
  return exitCode;
}

/**
 * Reads the demo's ports from the flags, and checks that they are free.
 *
 * @throws {Failure} that names each address that cannot be used, and the flag that changes it
 */
async function readPorts(context: CommandContext, host: string): Promise<typeof DEFAULT_PORTS> {
  const { flags } = context;
  const { network } = context.platform;
  await using sockets = new DisposableScope();
  const listen = async (port: number) =>
    sockets.use(await network.listen({ host, port }, (stream) => stream.destroy()));
  await listen(0).catch((error: unknown) => {
    throw new Failure(`-client must be an IP address of this machine: ${messageOf(error)}`);
  });

  const ports = { ...DEFAULT_PORTS };
  const problems = new Map<string, string>();
  for (const name of ["http", "dns", "shop"] as const) {
    if (flags.has(`${name}-port`)) ports[name] = flags.int(`${name}-port`);
    const port = ports[name];
    if (port < 0 || port > PORT_MAX) {
      throw new Failure(`-${name}-port must be between 0 and ${PORT_MAX}`);
    }
    try {
      await listen(port);
      if (name === "dns") sockets.use(await network.bindDatagram({ host, port }, () => {}));
    } catch (error) {
      problems.set(`-${name}-port=0`, `The demo cannot use port ${port}: ${messageOf(error)}`);
    }
  }
  if (problems.size === 0) return ports;

  const advice = "If another agent or demo is running, stop it, or run this demo on free ports:";
  const command = `    ${typedName(context)} demo ${[...problems.keys()].join(" ")}`;
  throw new Failure([...problems.values(), "", advice, command].join("\n"));
}

/** Causes or repairs a failure, and prints each result with the time since the step began. */
async function playStep({ context, screen }: Session, incident: Incident): Promise<void> {
  const { clock } = context.platform;
  let startedAt: number | undefined;
  for await (const sentence of incident.nextStep().run()) {
    if (startedAt === undefined) screen.printAction(sentence);
    else screen.printResult(sentence, clock.now() - startedAt);
    startedAt ??= clock.now();
  }
}

async function playTour(session: Session): Promise<void> {
  const { incidents, shop } = session.running;
  for (const incident of incidents) {
    await playStep(session, incident);
    await playStep(session, incident);
  }

  const { servedCount, failedCount } = shop.orders;
  session.screen.print(
    "",
    `The tour passed. The shop served ${servedCount} orders, and ${failedCount} failed.`,
  );
}

/** Resolves when the demo must end. Keys that are pressed during a step wait for their turn. */
async function serve(session: Session, quit: () => void): Promise<void> {
  const { context, running, screen, signal } = session;
  const { clock } = context.platform;
  screen.printCommands(running);

  const steps = new SerialQueue();
  const waiting = new Set<Incident>();
  const play = async (incident: Incident): Promise<void> => {
    waiting.delete(incident);
    if (signal.aborted) return;
    await playStep(session, incident).catch((error: unknown) => {
      if (!signal.aborted) screen.printError(messageOf(error));
    });
    screen.showMenu(running);
  };
  using keys = context.onKey?.((key) => {
    if (QUIT_KEYS.has(key)) quit();
    const incident = running.incidents[Number(key) - 1];
    // A key that is held down must not queue hundreds of steps.
    if (incident === undefined || waiting.has(incident)) return;
    waiting.add(incident);
    void steps.run(() => play(incident));
  });
  if (keys === undefined) {
    screen.print(
      "",
      "The demo is running. Run it in a terminal to trigger failures from the keyboard.",
    );
    return await pause(clock, Infinity, signal);
  }

  screen.showMenu(running);
  while (!signal.aborted) {
    screen.showPanel(running, await readDemoState(running.cluster).catch(() => undefined));
    await pause(clock, PANEL_INTERVAL_MS, signal);
  }
  await steps.idle;
  screen.hidePanel();
}
