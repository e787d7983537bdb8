/**
 * Starts a program with pipes as its input and output.
 *
 * Node gives a child sockets instead. On Linux, `/dev/stdin` and `/dev/stdout` are links into
 * `/proc`, through which a socket cannot be opened, so `echo ok > /dev/stdout` fails. Node has no
 * pipe(2) either. So a shell creates several pipes, and this process opens them through `/proc`.
 * Named pipes would need a writable directory, and opening `/dev/stdin` would block once the input
 * is complete.
 *
 * Without a shell or `/proc`, the program gets sockets. Other systems open `/dev/stdout` by
 * duplicating the descriptor, and need no pipes.
 */
import type { ChildProcess, SpawnOptions } from "node:child_process";
import { once } from "node:events";
import { closeSync, constants, existsSync, openSync } from "node:fs";
import type { Socket } from "node:net";
import type { Readable, Writable } from "node:stream";
import type { CommandLine } from "../platform.ts";
import { SerialQueue } from "../serial-queue.ts";
import { resolveCommand } from "./windows-processes.ts";

export interface PipedOptions extends Pick<SpawnOptions, "detached" | "env" | "windowsHide"> {
  readonly input: "pipe" | "ignore" | "inherit";
  /** Where both stdout and stderr of the child go. */
  readonly output: "pipe" | "ignore" | "inherit";
  /** Descriptors of this process, which the child gets as 3, 4 and so on. */
  readonly descriptors?: readonly number[];
  /** A signal that prevents the start. It has no effect on a running program. */
  readonly signal?: AbortSignal;
}
export interface PipedChild {
  readonly child: ChildProcess;
  /**
   * The standard input of the program. Its errors are ignored, because a program may exit without
   * reading its input.
   */
  readonly input: Writable | undefined;
  /** The streams with the child's output: one pipe for stdout and stderr, or a socket for each. */
  readonly outputs: readonly Readable[];
}

/**
 * Starts a program whose input and output are connected to this process.
 *
 * @throws {NodeJS.ErrnoException} if the program cannot be started; the reason of the signal
 */
export async function spawnPiped(
  command: CommandLine,
  { input, output, descriptors = [], signal, ...options }: PipedOptions,
): Promise<PipedChild> {
  const { argv, isVerbatim } = process.platform === "win32" ? resolveCommand(command) : command;
  const [program, ...args] = argv;

  const toChild = input === "pipe" ? await openPipe("input") : undefined;
  const fromChild = output === "pipe" ? await openPipe("output") : undefined;
  try {
    signal?.throwIfAborted();
    const outputFd = fromChild?.childFd ?? output;
    const child = spawn(program, args, {
      ...options,
      ...(isVerbatim === true && { windowsVerbatimArguments: true, argv0: `"${program}"` }),
      stdio: [toChild?.childFd ?? input, outputFd, outputFd, ...descriptors],
    });
    await once(child, "spawn");
    child.stdin?.on("error", () => {});
    child.once("exit", () => toChild?.stream.destroy());
    const outputs = [fromChild?.stream, child.stdout, child.stderr].flatMap((one) => one ?? []);
    return { child, input: toChild?.stream ?? child.stdin ?? undefined, outputs };
  } catch (error) {
    for (const pipe of [toChild, fromChild]) pipe?.stream.destroy();
    throw error;
  } finally {
    for (const pipe of [toChild, fromChild]) if (pipe !== undefined) closeSync(pipe.childFd);
  }
}

/**
 * Calls Node's `spawn`. It loads the module on first use, because most commands start no processes.
 */
const spawn = (program: string, args: readonly string[], options: SpawnOptions): ChildProcess =>
  process.getBuiltinModule("node:child_process").spawn(program, args, options);

/**
 * The file descriptors that the shell script can pass on. POSIX gives a script the descriptors up
 * to 9.
 */
const SHELL_FDS = [3, 4, 5, 6, 7, 8];
/**
 * Nests a pipeline for each descriptor. The innermost shell prints its directory in `/proc`, and
 * waits for the end of the input.
 */
const SHELL_SCRIPT = `exec 9<&0; ${SHELL_FDS.reduce(
  (inner, fd) => `: | { ${inner}; } ${fd}<&0`,
  "cd -P /proc/self && pwd -P && read nothing <&9",
)}`;

/**
 * The reading ends of unused pipes. No pipe is used twice, because a child of a program can keep it
 * open.
 */
const spareFds: number[] = [];
/** The queue in which callers take turns, so that only one shell runs at a time. */
const turns = new SerialQueue();

type Pipe = Readonly<{ childFd: number; stream: Socket }>;

/**
 * Creates an operating-system pipe for the input or output of a child. Returns undefined if no pipe
 * can be created now.
 */
async function openPipe(direction: "input" | "output"): Promise<Pipe | undefined> {
  if (process.platform !== "linux") return undefined;
  const opening = turns.run(async () => {
    if (spareFds.length === 0) await createPipes();
    const readFd = spareFds.pop();
    return readFd === undefined ? undefined : connectPipe(readFd, direction === "input");
  });
  return opening.catch(() => undefined);
}

function connectPipe(readFd: number, isInput: boolean): Pipe {
  let writeFd: number;
  try {
    writeFd = openSync(`/proc/self/fd/${readFd}`, constants.O_WRONLY);
  } catch (error) {
    closeSync(readFd);
    throw error;
  }
  const [fd, childFd] = isInput ? [writeFd, readFd] : [readFd, writeFd];
  const net = process.getBuiltinModule("node:net");
  const stream = new net.Socket({ fd, readable: !isInput, writable: isInput });
  return { childFd, stream: stream.on("error", () => {}) };
}

async function createPipes(): Promise<void> {
  if (!existsSync("/bin/sh") || !existsSync("/proc/self/fd")) return;
  const shell = spawn("/bin/sh", ["-c", SHELL_SCRIPT], {
    // A signal for the process group of this process must not end the shell.
    detached: true,
    env: {},
    stdio: ["pipe", "pipe", "ignore"],
  });
  try {
    const directory = await new Promise<string>((resolve, reject) => {
      shell.on("error", reject).on("close", () => reject(new Error("the shell has no pipes")));
      shell.stdout?.once("data", (line: Buffer) => resolve(line.toString().trim()));
    });
    for (const fd of SHELL_FDS) spareFds.push(openSync(`${directory}/fd/${fd}`, "r"));
  } finally {
    shell.stdin?.destroy();
  }
}
