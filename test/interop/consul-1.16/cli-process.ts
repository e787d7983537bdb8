/**
 * Runs one command of a transcript in a directory: as a program of Consul, or with Rollcall's
 * command line in this process.
 */
import { spawn, type ChildProcess } from "node:child_process";
import { X509Certificate } from "node:crypto";
import { EventEmitter, once } from "node:events";
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { runCli, type Child, type ChildEnd, type ChildRequest } from "../../../src/cli/index.ts";
import {
  withoutUsageTexts,
  type Invocation,
  type Outcome,
} from "../../../src/cli/transcript.testkit.ts";
import { nodePlatform } from "../../../src/platform/node/index.ts";
import { DEADLINE_MS } from "../harness/index.ts";

const PLATFORM = nodePlatform();
const ETH0 = { name: "eth0", address: "10.0.0.5", internal: false };
const DAY_MS = 86_400_000;

/** The output of a running command. Emits SIGINT when the command should be interrupted. */
class Output extends EventEmitter {
  readonly chunks = { stdout: [] as Uint8Array[], stderr: [] as Uint8Array[] };
  #until: RegExp | undefined;

  constructor(until: RegExp | undefined) {
    super();
    this.#until = until;
  }
  text(stream: "stdout" | "stderr"): string {
    return Buffer.concat(this.chunks[stream]).toString("utf8");
  }
  add(stream: "stdout" | "stderr", chunk: string | Uint8Array): void {
    this.chunks[stream].push(Buffer.from(chunk));
    if (this.#until?.test(this.text(stream)) !== true) return;
    this.#until = undefined;
    // Consul prints some lines before it handles signals.
    setTimeout(() => this.emit("SIGINT"), 300);
  }
  collect({ stdout, stderr }: ChildProcess): void {
    stdout?.on("data", (chunk: Buffer) => this.add("stdout", chunk));
    stderr?.on("data", (chunk: Buffer) => this.add("stderr", chunk));
  }
}

/** @param program "rollcall", or a program of Consul */
export async function runInvocation(
  program: string,
  invocation: Invocation,
  directory: string,
): Promise<Outcome> {
  for (const [path, content] of Object.entries(invocation.files)) {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), Buffer.from(content, "latin1"), { mode: 0o755 });
  }
  const before = listFiles(directory);
  const output = new Output(invocation.until);
  const timer = setTimeout(() => output.emit("SIGINT"), DEADLINE_MS);
  const env = { PATH: process.env["PATH"] ?? "", ...invocation.env };
  const previous = process.cwd();
  process.chdir(directory);
  try {
    const exitCode = await (program === "rollcall"
      ? runRollcall({ ...invocation, env }, output)
      : runProgram(program, { ...invocation, env }, output));
    const written = [...listFiles(directory)].filter(([path, time]) => before.get(path) !== time);
    return {
      exitCode,
      stdout: withoutUsageTexts(output.text("stdout")),
      stderr: withoutUsageTexts(output.text("stderr")),
      files: written.map(([path]) => `${describeFile(path)}\n`).join(""),
    };
  } finally {
    clearTimeout(timer);
    process.chdir(previous);
  }
}

/** Returns the time of the last change by path. */
function listFiles(directory: string): ReadonlyMap<string, number> {
  const paths = readdirSync(directory, { recursive: true, encoding: "utf8" }).toSorted();
  return new Map(
    paths.flatMap((path) => {
      const status = statSync(join(directory, path));
      return status.isFile() ? [[path, status.mtimeMs] as const] : [];
    }),
  );
}

/**
 * Returns the path, whether all users may read the file, and the fields of a certificate or the
 * text of `calls.log`.
 */
function describeFile(path: string): string {
  const head = `${path} ${(statSync(path).mode & 0o4) === 0 ? "private" : "public"}`;
  if (path === "calls.log") return `${head}\n${readFileSync(path, "utf8").trimEnd()}`;
  if (!/(?<!-key)\.pem$/.test(path)) return head;
  const certificate = new X509Certificate(readFileSync(path));
  const { subject, subjectAltName = "", keyUsage, validFrom, validTo } = certificate;
  const days = Math.round((Date.parse(validTo) - Date.parse(validFrom)) / DAY_MS);
  const name = /^CN=.*/m.exec(subject)?.[0] ?? "";
  return `${head} ${name}; ${subjectAltName}; ${[keyUsage].flat().join(" ")}; ${days} days`;
}

async function runProgram(program: string, run: Invocation, output: Output): Promise<number> {
  const child = spawn(program, run.args, { env: run.env });
  output.collect(child);
  output.on("SIGINT", () => child.kill("SIGINT"));
  child.stdin.on("error", () => {});
  child.stdin.end(Buffer.from(run.stdin, "latin1"));
  const [code] = (await once(child, "close")) as [number | null];
  return code ?? -1;
}

function runRollcall(run: Invocation, output: Output): Promise<number> {
  const input = Buffer.from(run.stdin, "latin1");
  const startChild = async ({ argv, env, stdin }: ChildRequest): Promise<Child> => {
    const child = spawn(argv[0], argv.slice(1), { env: { ...run.env, ...env } });
    output.collect(child);
    await once(child, "spawn");
    child.stdin.on("error", () => {});
    child.stdin.end(stdin === "inherit" ? input : typeof stdin === "string" ? "" : stdin);
    const ended = once(child, "close").then(([code, signal]): ChildEnd => {
      return signal === null ? { kind: "exit", code: Number(code) } : { kind: "signal", signal };
    });
    const kill: Child["kill"] = (signal) => void child.kill(signal);
    return { pid: child.pid ?? 0, kill, ended, write() {}, endInput() {}, unref() {} };
  };
  return runCli(run.args, {
    platform: {
      ...PLATFORM,
      // The output must not depend on the addresses of this machine.
      network: { ...PLATFORM.network, interfaces: () => [ETH0] },
      host: { ...PLATFORM.host, env: (name) => run.env[name] },
    },
    stdout: (text) => output.add("stdout", text),
    stderr: (text) => output.add("stderr", text),
    program: "rollcall",
    isCalledAsConsul: true,
    readLicenses: () => Promise.resolve(""),
    readWebUi: () => Promise.resolve(undefined),
    connectPlanner: () => Promise.reject(new Error("Consul has no undo")),
    readStdin: () => Promise.resolve(input),
    readLine: () => Promise.resolve(""),
    onSignal: (name, fire) => {
      output.on(name, fire);
      return { [Symbol.dispose]: () => void output.off(name, fire) };
    },
    ignoreReader: () => {},
    exit: () => {},
    startChild,
  });
}
