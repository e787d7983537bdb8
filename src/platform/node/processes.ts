/**
 * Child processes. Each has its own process group, so that an abort kills its children too. Windows has no process groups;
 * there only the child itself is killed.
 */
import type { ChildProcess } from "node:child_process";
import { startErrorText } from "../go-errors.ts";
import { OutputTail } from "../output-tail.ts";
import type { Processes, ProcessRequest, ProcessResult } from "../platform.ts";
import { signalGroup } from "./process-group.ts";

const HAS_GROUPS = process.platform !== "win32";

export const nodeProcesses: Processes = { run };

async function run(request: ProcessRequest): Promise<ProcessResult> {
  const tail = new OutputTail(request.outputMaxBytes);
  if (request.signal.aborted) return { kind: "killed", ...outputOf(tail) };
  try {
    return await resultOf(start(request), request, tail);
  } catch (error) {
    return { kind: "unstartable", message: startErrorText(request.argv[0], error) };
  }
}

function start({ argv: [program, ...args], env, stdin }: ProcessRequest): ChildProcess {
  // Loaded on first use: most commands start no processes.
  return process.getBuiltinModule("node:child_process").spawn(program, args, {
    detached: HAS_GROUPS,
    env: { ...originalEnv(), ...env },
    stdio: [stdin === undefined ? "ignore" : "pipe", "pipe", "pipe"],
    windowsHide: true,
  });
}

/** Returns the environment with which the command was started. bin/rollcall and bin/launch.cjs rename the variables of Node. */
export function originalEnv(): NodeJS.ProcessEnv {
  return Object.fromEntries(
    Object.entries(process.env).map(([name, value]) => [
      name.replace(/^ROLLCALL_CHILD_/, ""),
      value,
    ]),
  );
}

/** Resolves after the process has exited and its output is closed. Rejects if it could not be started. */
function resultOf(
  child: ChildProcess,
  { signal, stdin, onOutput }: ProcessRequest,
  tail: OutputTail,
): Promise<ProcessResult> {
  return new Promise((resolve, reject) => {
    let isKilled = false;
    // A child that left the process group can keep the output open forever.
    const closeOutput = (): void => {
      child.stdout?.destroy();
      child.stderr?.destroy();
    };
    const onAbort = (): void => {
      isKilled = true;
      killGroup(child);
      if (child.exitCode !== null || child.signalCode !== null) closeOutput();
    };
    signal.addEventListener("abort", onAbort);

    let delivered = Promise.resolve();
    for (const stream of [child.stdout, child.stderr]) {
      stream?.on("data", (chunk: Uint8Array) => {
        tail.push(chunk);
        if (onOutput === undefined) return;
        stream.pause();
        delivered = delivered.then(() => onOutput(chunk));
        void delivered.then(() => stream.resume());
      });
    }
    // The program may exit without reading its stdin.
    child.stdin?.on("error", () => {});
    child.stdin?.end(stdin);

    child.on("error", (error) => {
      if (child.pid !== undefined) return;
      signal.removeEventListener("abort", onAbort);
      reject(error);
    });
    child.on("exit", () => {
      if (isKilled) setImmediate(closeOutput);
    });
    child.on("close", (code) => {
      signal.removeEventListener("abort", onAbort);
      const output = outputOf(tail);
      void delivered.then(() =>
        resolve(
          isKilled ? { kind: "killed", ...output } : { kind: "exit", code: code ?? -1, ...output },
        ),
      );
    });
  });
}

function killGroup(child: ChildProcess): void {
  if (HAS_GROUPS && child.pid !== undefined) signalGroup(child.pid, "SIGKILL");
  else child.kill("SIGKILL");
}

function outputOf(tail: OutputTail): { output: Uint8Array; outputTotalBytes: number } {
  return { output: tail.bytes(), outputTotalBytes: tail.totalBytes };
}
