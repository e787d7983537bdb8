/**
 * The `rollcall` program: creates the Node platform and runs the command line. Node modules that
 * few commands need are loaded on demand, to keep the start fast.
 */
import { writeFileSync, writeSync } from "node:fs";
import { getAsset, isSea } from "node:sea";
import { fileURLToPath } from "node:url";
import { runCli, type CliHost } from "./cli/index.ts";
import { collectBytes } from "./platform/index.ts";
import {
  adaptV8ToAgent,
  exitIfDiskHangs,
  exitProcess,
  nodePlatform,
  notifySystemd,
  startChild,
  startThreadPool,
  tuneV8,
} from "./platform/node/index.ts";

/**
 * Signals without an effect on a Go program. Without a listener, SIGUSR1 starts Node's debugger,
 * and the others end the process.
 */
const IGNORED_SIGNALS = [
  "SIGUSR1",
  "SIGUSR2",
  "SIGALRM",
  "SIGVTALRM",
  "SIGPROF",
  "SIGXCPU",
  "SIGIO",
  "SIGPWR",
];
for (const name of IGNORED_SIGNALS) process.on(name, () => {});
const isAgent = process.argv[2] === "agent";
// A request to reload can follow the start immediately, and loading the agent takes long. It reads
// its configuration afterwards.
if (isAgent) process.on("SIGHUP", () => {});
if (isAgent) startThreadPool();

/**
 * The name under which the user called the program. bin/rollcall passes on its name, which child
 * processes must not inherit.
 */
const calledAs = isSea() ? process.argv0 : (process.env["ROLLCALL_CALLED_AS"] ?? "");
delete process.env["ROLLCALL_CALLED_AS"];

const host: CliHost = {
  isCalledAsConsul: /(^|[/\\])consul(\.exe)?$/i.test(calledAs),
  platform: nodePlatform(),
  // This bundle is dist/bin/rollcall.cjs, started by bin/rollcall.
  program: isSea()
    ? process.execPath
    : fileURLToPath(new URL("../../bin/rollcall", import.meta.url)),
  launcher: isSea()
    ? [process.execPath]
    : [process.execPath, fileURLToPath(new URL("../../bin/launch.cjs", import.meta.url))],
  readLicenses: async () => Buffer.from(await readBundled("licenses.txt")).toString("utf8"),
  readWebUi: () => readBundled("web-ui.json").catch(() => undefined),
  connectPlanner: async (send, clock) =>
    (await import("./embed/index.ts")).connectPlanner(send, clock),
  stdout: (output) => print("stdout", output),
  stderr: (text) => print("stderr", text),
  terminalSize: (output) => {
    if (!process.getBuiltinModule("node:tty").isatty(output === "stdout" ? 1 : 2)) return undefined;
    // A serial line, or the terminal of a container, can report the size 0.
    return { columns: process[output].columns || 80, rows: process[output].rows || 24 };
  },
  readStdin: (maxBytes) => collectBytes(process.stdin, maxBytes),
  streamStdin: () => process.stdin,
  readLine: async () => {
    const { createInterface } = process.getBuiltinModule("node:readline");
    for await (const line of createInterface({ input: process.stdin })) return line;
    return "";
  },
  isInteractive,
  onKey,
  adaptV8ToAgent,
  onSignal: (name, fire) => {
    process.on(name, fire);
    return { [Symbol.dispose]: () => void process.off(name, fire) };
  },
  ignoreReader: () => {
    openStreams();
    for (const stream of [process.stdout, process.stderr]) {
      stream.removeAllListeners("error").on("error", () => {});
    }
  },
  exit: exitProcess,
  startChild,
  notifySystemd,
};

/**
 * Whether output goes through Node's streams. They take 4 ms to load, an eighth of the time of a
 * short command.
 */
let hasStreams = false;

function openStreams(): void {
  hasStreams = true;
  process.stdout.on("error", failOutput);
}

function print(name: "stdout" | "stderr", output: string | Uint8Array): void {
  let rest = typeof output === "string" ? Buffer.from(output) : output;
  while (!hasStreams && rest.byteLength > 0) {
    try {
      rest = rest.subarray(writeSync(name === "stdout" ? 1 : 2, rest));
    } catch (error) {
      // The reader is slow, and has made the pipe non-blocking.
      if ((error as NodeJS.ErrnoException).code === "EAGAIN") openStreams();
      else failOutput(error as Error);
    }
  }
  if (hasStreams) process[name].write(rest);
}

/**
 * Handles an error of standard output. If its reader has exited first, as in
 * `rollcall kv get -recurse | head`, the process exits successfully.
 */
function failOutput(error: NodeJS.ErrnoException): never {
  if (error.code === "EPIPE") process.exit(0);
  throw error;
}

function isInteractive(): boolean {
  const { isatty } = process.getBuiltinModule("node:tty");
  return isatty(0) && isatty(1);
}

function onKey(press: (key: string) => void): Disposable | undefined {
  if (!isInteractive() || process.env["TERM"] === "dumb") return undefined;

  const { stdin } = process;
  const listener = (_: unknown, { sequence }: { sequence: string }): void => press(sequence);
  process.getBuiltinModule("node:readline").emitKeypressEvents(stdin);
  // A closed terminal causes errors here, and also sends SIGHUP, which the command handles.
  stdin.on("error", () => {});
  stdin.setRawMode(true).on("keypress", listener);
  return { [Symbol.dispose]: () => void stdin.off("keypress", listener).setRawMode(false).pause() };
}

/** Reads a file that the build puts beside the bundle, or inside the single executable. */
async function readBundled(name: string): Promise<Uint8Array> {
  if (isSea()) return new Uint8Array(getAsset(name));
  const { readFile } = process.getBuiltinModule("node:fs/promises");
  return readFile(new URL(name, import.meta.url));
}

/**
 * Sets the name of the process on Linux. Node calls it "MainThread", which `pkill -HUP consul` does
 * not find. `process.title` would replace the arguments too.
 */
function nameProcess(): void {
  try {
    writeFileSync("/proc/self/comm", host.isCalledAsConsul === true ? "consul" : "rollcall");
  } catch {
    // The machine has no /proc.
  }
}

if (process.platform === "linux") nameProcess();
tuneV8(process.argv.slice(2));
// A small buffer keeps its whole chunk of the pool in memory, which `MemoryBudget` does not count.
// Node 24 has chunks of 64 KiB.
Buffer.poolSize = 8192;

// Streams convert text for the Windows console.
if (process.platform === "win32") openStreams();

// Not awaited: the CommonJS bundle does not support top-level await.
void runCli(process.argv.slice(2), host).then((code) => {
  process.exitCode = code;
  if (isAgent) exitIfDiskHangs(code);
});
