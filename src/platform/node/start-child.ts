/** Starts a program that runs beside a command, and shares the command's output. */
import type { ChildProcess } from "node:child_process";
import type { Child, ChildEnd, ChildRequest } from "../child.ts";
import type { CommandLine } from "../platform.ts";
import { spawnPiped } from "./child-pipes.ts";
import { signalProcess, startWatchdog } from "./process-group.ts";
import { ProcessTree } from "./process-tree.ts";
import { originalEnv } from "./processes.ts";
import { killTree } from "./windows-processes.ts";

/** Maximum size of unread input of a child process. Further input is dropped. */
const INPUT_MAX_BYTES = 1024 * 1024;
/** The first descriptor of socket activation. */
const FIRST_SOCKET = 3;
const IS_WINDOWS = process.platform === "win32";

/** @throws {NodeJS.ErrnoException} if the program cannot be started */
export async function startChild(request: ChildRequest): Promise<Child> {
  const { env, stdin, supervision, socketCount = 0 } = request;
  const watchdog = supervision !== undefined && !IS_WINDOWS ? startWatchdog() : undefined;
  const hasGroup = watchdog !== undefined && (supervision === "tree" || !readsTerminal(request));
  const { child, input } = await spawnPiped(socketCount > 0 ? withListenPid(request) : request, {
    detached: hasGroup,
    env: { ...originalEnv(), ...env, ...watchdog?.env },
    input: stdin === "inherit" ? "inherit" : stdin === "none" ? "ignore" : "pipe",
    output: request.output === "none" ? "ignore" : "inherit",
    descriptors: Array.from({ length: socketCount }, (_, at) => FIRST_SOCKET + at),
  }).catch((error: unknown) => {
    watchdog?.release();
    throw error;
  });

  const { pid = 0 } = child;
  watchdog?.watch(hasGroup ? -pid : pid);
  // Ctrl-Z would suspend only this process, and not the group.
  if (hasGroup && process.listenerCount("SIGTSTP") === 0) process.on("SIGTSTP", () => {});
  const marker = supervision === "tree" ? watchdog?.id : undefined;
  const tree = hasGroup ? new ProcessTree(pid, marker) : undefined;

  let isTerminating = false;
  // Windows has no signals: a process that `killTree` has ended exits with 1.
  const exited = exitOf(child).then((end): ChildEnd =>
    isTerminating && IS_WINDOWS ? { kind: "signal", signal: "SIGTERM" } : end,
  );
  const ended = exited.then(async (end) => {
    if (supervision === "tree" || isTerminating) await tree?.wait();
    watchdog?.release();
    return end;
  });
  if (stdin instanceof Uint8Array) input?.end(stdin);

  return {
    pid,
    kill: (signal, target = "group") => {
      isTerminating ||= signal === "SIGTERM";
      if (target === "tree") tree?.stopOrphansWith(signal);

      if (IS_WINDOWS) killTree(child);
      else if (tree === undefined || target !== "group") child.kill(signal);
      else if (signal === "SIGKILL") tree.kill();
      else signalProcess(-pid, signal);
    },
    exited,
    ended,
    write: (text) => {
      if (input?.writable === true && input.writableLength < INPUT_MAX_BYTES) input.write(text);
    },
    endInput: () => void input?.end(),
    unref: () => {
      input?.destroy();
      child.unref();
    },
  };
}

const readsTerminal = ({ stdin }: ChildRequest): boolean =>
  stdin === "inherit" && process.getBuiltinModule("node:tty").isatty(0);

/**
 * A program accepts inherited sockets only if `LISTEN_PID` is its own process ID. Only the new
 * process knows that ID, so a shell sets the variable, and then becomes the program.
 */
function withListenPid({ argv }: CommandLine): CommandLine {
  return { argv: ["/bin/sh", "-c", 'export LISTEN_PID=$$; exec "$@"', "rollcall", ...argv] };
}

function exitOf(child: ChildProcess): Promise<ChildEnd> {
  // A signal that may not be sent is reported as an error.
  child.on("error", () => {});
  return new Promise((resolve) =>
    child.once("exit", (code, signal) => {
      resolve(signal === null ? { kind: "exit", code: code ?? -1 } : { kind: "signal", signal });
    }),
  );
}
