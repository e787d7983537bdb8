/**
 * Runs the command line in-process, against an agent with scripted responses, on a simulated
 * platform.
 */
import { createServer, type Server } from "node:http";
import { startTestServer, type Handlers } from "../http/testkit.ts";
import { connectPlanner } from "../embed/connect-planner.ts";
import { RollcallError } from "../errors/index.ts";
import { pause } from "../platform/index.ts";
import { simPlatform, type SimPlatform } from "../platform/sim/index.ts";
import type { Delegate, MethodName } from "../rpc/index.ts";
import { testConfig } from "../config/testkit.ts";
import { singleServerPool, startBareServer } from "../server/testkit.ts";
import type { Child, ChildEnd, ChildRequest, CliHost, SignalName } from "./base/command.ts";
import { runCli } from "./run-cli.ts";

/** Address of the scripted agent, and of the proxy with which the transcripts were recorded. */
export const AGENT_ADDRESS = "127.0.0.66:8599";

/** Creates a host that collects output, without input, signals and child processes. */
export function createTestHost(
  platform: SimPlatform,
  overrides: Partial<CliHost> = {},
): { readonly host: CliHost; readonly output: { stdout: string; stderr: string } } {
  const output = { stdout: "", stderr: "" };
  const host: CliHost = {
    platform,
    stdout: (text) => void (output.stdout += Buffer.from(text).toString("utf8")),
    stderr: (text) => void (output.stderr += text),
    program: "rollcall",
    readLicenses: () => Promise.resolve("MPL-2.0\n"),
    readWebUi: () => Promise.resolve(undefined),
    connectPlanner: (send, clock) => Promise.resolve(connectPlanner(send, clock)),
    readStdin: () => Promise.resolve(new Uint8Array()),
    readLine: () => Promise.resolve(""),
    onSignal: () => ({ [Symbol.dispose]: () => {} }),
    ignoreReader: () => {},
    exit: () => {},
    startChild: () => Promise.reject(new Error("no program was scripted")),
    ...overrides,
  };
  return { host, output };
}

export interface ScriptedRun {
  readonly args: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** The files on the simulated disk, by path, with their contents as latin1 text. */
  readonly files?: Readonly<Record<string, string>>;
  readonly stdin?: string;
  readonly isCalledAsConsul?: boolean;
  /** Whether stdout is a terminal. */
  readonly hasTerminal?: boolean;
  /** Called with each text on stderr. */
  readonly onStderr?: (text: string, platform: SimPlatform) => void;
  /** The operating system, by Go's name. */
  readonly os?: string | undefined;
  /** The agent's responses, one for each request. Further requests get the status 500. */
  readonly responses?: readonly ScriptedResponse[];
}
interface ScriptedResponse {
  readonly status: number;
  /** latin1 text, like the bodies of requests. */
  readonly body: string;
  readonly location?: string;
  readonly headers?: Readonly<Record<string, string>>;
}
export interface ScriptedResult {
  readonly exitCode: number;
  readonly stdout: string;
  readonly stdoutBytes: Buffer;
  readonly stderr: string;
  readonly requests: readonly { readonly request: string; readonly body: string }[];
  readonly headers: readonly NodeJS.Dict<string | string[]>[];
  readonly connectionCount: number;
  /** The simulated disk, with the files that the command wrote. */
  readonly disk: SimPlatform["disk"];
}

export async function runScripted(run: ScriptedRun): Promise<ScriptedResult> {
  const platform = simPlatform({ seed: 1 });
  platform.host.os = run.os ?? "linux";
  for (const [name, value] of Object.entries({ CONSUL_HTTP_ADDR: AGENT_ADDRESS, ...run.env })) {
    platform.host.setEnv(name, value);
  }
  platform.network.addInterface({ name: "eth0", address: "10.0.0.5", internal: false });
  await writeFiles(platform, run.files ?? {});
  const requests: { request: string; body: string }[] = [];
  const headers: NodeJS.Dict<string | string[]>[] = [];
  const responses = [...(run.responses ?? [])];
  const server = createServer((request, response) => {
    const chunks: Buffer[] = [];
    request.on("data", (chunk: Buffer) => chunks.push(chunk));
    request.on("end", () => {
      const body = Buffer.concat(chunks).toString("latin1");
      requests.push({ request: `${request.method} ${request.url}`, body });
      headers.push(request.headers);
      const scripted = responses.shift() ?? { status: 500, body: "no response was scripted" };
      const { location } = scripted;
      response.writeHead(scripted.status, { ...scripted.headers, ...(location && { location }) });
      response.end(Buffer.from(scripted.body, "latin1"));
    });
  });
  let connectionCount = 0;
  await using _listener = await serve(platform, server, () => (connectionCount += 1));
  const chunks: Uint8Array[] = [];
  const { host, output } = createTestHost(platform, {
    isCalledAsConsul: run.isCalledAsConsul ?? false,
    stdout: (text) => void chunks.push(Buffer.from(text)),
    stderr: (text) => {
      output.stderr += text;
      run.onStderr?.(text, platform);
    },
    readStdin: () => Promise.resolve(Buffer.from(run.stdin ?? "", "latin1")),
    readLine: () => Promise.resolve(run.stdin ?? ""),
    terminalSize: (name) =>
      run.hasTerminal && name === "stdout" ? { columns: 80, rows: 24 } : undefined,
  });
  const exitCode = await runCli(run.args, host);
  const stdoutBytes = Buffer.concat(chunks);
  return {
    exitCode,
    stdout: stdoutBytes.toString("utf8"),
    stdoutBytes,
    stderr: output.stderr,
    requests,
    headers,
    connectionCount,
    disk: platform.disk,
  };
}

async function serve(
  platform: SimPlatform,
  server: Server,
  onConnection: () => void,
): Promise<AsyncDisposable> {
  const [host = "", port = ""] = AGENT_ADDRESS.split(":");
  return platform.network.listen({ host, port: Number(port) }, (stream) => {
    onConnection();
    server.emit("connection", stream);
  });
}

async function writeFiles(
  { disk }: SimPlatform,
  files: Readonly<Record<string, string>>,
): Promise<void> {
  for (const [path, content] of Object.entries(files)) {
    const folder = path.slice(0, Math.max(0, path.lastIndexOf("/")));
    if (folder !== "") await disk.makeDirectory(folder);
    await disk.replace(path, Buffer.from(content, "latin1"));
  }
}

/** A program that a command has started, controlled by the test. */
export interface FakeProgram {
  readonly argv: readonly string[];
  readonly env: ChildRequest["env"];
  readonly stdin: string;
  readonly startedAtMs: number;
  /** The signals that the program has received. */
  readonly signals: { readonly name: string; readonly atMs: number }[];
  end(end: ChildEnd): void;
}

export interface RunningCommand {
  readonly stdout: () => string;
  readonly stderr: () => string;
  readonly programs: readonly FakeProgram[];
  signal(name: SignalName): void;
  readonly exitCode: Promise<number>;
}

/**
 * A server with its HTTP API in virtual time, and commands that use it. The test controls their
 * programs.
 */
export interface CommandFixture extends AsyncDisposable {
  readonly platform: SimPlatform;
  readonly delegate: Delegate;
  /** Virtual milliseconds since the start. */
  nowMs(): number;
  /**
   * A function that is called for each RPC, if it is set. An error that it returns makes the RPC
   * fail.
   */
  fault: ((method: MethodName) => Error | "no response" | undefined) | undefined;
  /** The RPCs that the server has received. */
  readonly calls: { readonly method: MethodName; readonly atMs: number }[];
  run(...args: readonly string[]): RunningCommand;
  /** Settles pending work until the condition is true. Virtual time does not pass. */
  waitFor(condition: () => boolean): Promise<void>;
}

/**
 * Starts an agent and a server for tests of commands. Only with `hasMesh` does the server store
 * intentions as config entries.
 */
export async function startCommandFixture({ hasMesh = false } = {}): Promise<CommandFixture> {
  const platform = simPlatform({ seed: "scene" });
  const { clock } = platform;
  const startedAt = clock.now();
  const nowMs = (): number => clock.now() - startedAt;
  const members = singleServerPool
    .members()
    .map((one) => ({ ...one, tags: { ...one.tags, ft_si: "1" } }));
  const server = await startBareServer({
    platform,
    config: { ...testConfig, connect: { ...testConfig.connect, isEnabled: hasMesh } },
    pool: hasMesh ? { ...singleServerPool, members: () => members } : singleServerPool,
  });
  const calls: { method: MethodName; atMs: number }[] = [];
  const disposed = new AbortController();
  const delegate: Delegate = {
    async call(method, args, options) {
      calls.push({ method, atMs: nowMs() });
      const fault = fixture.fault?.(method);
      if (fault === "no response") {
        await pause(clock, Number.POSITIVE_INFINITY, disposed.signal);
        throw new RollcallError("request/aborted");
      }
      if (fault !== undefined) throw fault;
      return server.delegate.call(method, args, options);
    },
  };
  const http = await startTestServer({
    platform,
    handlers: new Proxy<Handlers>(
      {},
      {
        get: (_, method) => (args: never, signal?: AbortSignal) =>
          delegate.call(method as MethodName, args, signal === undefined ? {} : { signal }),
      },
    ),
    config: { ...testConfig, httpAddrs: ["127.0.0.1"], dnsAddrs: [], enableDebug: true },
  });
  const fixture: CommandFixture = {
    platform,
    delegate: server.delegate,
    nowMs,
    fault: undefined,
    calls,
    run: (...args) => startCommand(platform, args, nowMs),
    async waitFor(condition) {
      for (let turns = 0; !condition(); turns++) {
        if (turns > 2000) throw new Error("the condition stays false");
        await clock.settle();
      }
    },
    async [Symbol.asyncDispose]() {
      disposed.abort();
      // Deferred queries of clients that have gone wait for a timer.
      await clock.until(Promise.resolve(http[Symbol.asyncDispose]()));
      await server[Symbol.asyncDispose]();
    },
  };
  await clock.settle();
  return fixture;
}

function startCommand(
  platform: SimPlatform,
  args: readonly string[],
  nowMs: () => number,
): RunningCommand {
  const programs: FakeProgram[] = [];
  const handlers = new Map<SignalName, () => void>();
  const startChild = async ({ argv, env, stdin }: ChildRequest): Promise<Child> => {
    let end: (end: ChildEnd) => void = () => {};
    const ended = new Promise<ChildEnd>((resolve) => (end = resolve));
    const signals: { name: string; atMs: number }[] = [];
    const input = typeof stdin === "string" ? "" : Buffer.from(stdin).toString("utf8");
    programs.push({ argv, env, stdin: input, startedAtMs: nowMs(), signals, end });
    const kill = (name: string): void => void signals.push({ name, atMs: nowMs() });
    return {
      pid: 4000 + programs.length,
      kill,
      ended,
      unref: () => {},
      write: () => {},
      endInput: () => {},
    };
  };
  const { host, output } = createTestHost(platform, {
    onSignal: (name, fire) => {
      handlers.set(name, fire);
      return { [Symbol.dispose]: () => handlers.delete(name) };
    },
    startChild,
  });
  const exitCode = runCli(args, host);
  return {
    stdout: () => output.stdout,
    stderr: () => output.stderr,
    programs,
    signal: (name) => handlers.get(name)?.(),
    exitCode,
  };
}
