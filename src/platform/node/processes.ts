/**
 * Child processes. Each has its own process group, so that an abort kills its children too. Windows
 * has no process groups; there `killTree` finds the children.
 */
import type { ChildProcess } from "node:child_process";
import type { EventEmitter } from "node:events";
import { pipeline } from "node:stream";
import { startErrorText } from "../go-errors.ts";
import { OutputTail } from "../output-tail.ts";
import type { Processes, ProcessRequest, ProcessResult } from "../platform.ts";
import { spawnPiped, type PipedChild } from "./child-pipes.ts";
import { signalProcess } from "./process-group.ts";
import { killTree } from "./windows-processes.ts";

const HAS_GROUPS = process.platform !== "win32";

export const nodeProcesses: Processes = { run };

async function run(request: ProcessRequest): Promise<ProcessResult> {
  const { argv, env, stdin, signal } = request;
  const tail = new OutputTail(request.outputMaxBytes);
  try {
    const started = await spawnPiped(request, {
      detached: HAS_GROUPS,
      env: { ...originalEnv(), ...env },
      input: stdin === undefined ? "ignore" : "pipe",
      output: "pipe",
      signal,
      windowsHide: true,
    });
    return await resultOf(started, request, tail);
  } catch (error) {
    if (signal.aborted) return { kind: "killed", ...outputOf(tail) };
    return { kind: "unstartable", message: startErrorText(argv[0], error) };
  }
}

/**
 * Returns the environment with which the command was started. bin/rollcall and bin/launch.cjs
 * rename the variables of Node.
 */
export function originalEnv(): NodeJS.ProcessEnv {
  return Object.fromEntries(
    Object.entries(process.env).map(([name, value]) => [
      name.replace(/^ROLLCALL_CHILD_/, ""),
      value,
    ]),
  );
}

/** Resolves after the process has exited and its output is closed. */
async function resultOf(
  { child, input, outputs }: PipedChild,
  { signal, stdin, onOutput }: ProcessRequest,
  tail: OutputTail,
): Promise<ProcessResult> {
  let isKilled = false;
  // A child that left the process group can keep the output open forever.
  const closeOutput = (): void => {
    for (const stream of outputs) stream.destroy();
  };
  const onAbort = (): void => {
    isKilled = true;
    killGroup(child);
    if (child.exitCode !== null || child.signalCode !== null) closeOutput();
  };
  signal.addEventListener("abort", onAbort);
  if (signal.aborted) onAbort();

  let delivered = Promise.resolve();
  for (const stream of outputs) {
    stream.on("data", (chunk: Uint8Array) => {
      tail.push(chunk);
      if (onOutput === undefined) return;
      stream.pause();
      delivered = delivered.then(() => onOutput(chunk));
      void delivered.then(() => stream.resume());
    });
  }
  if (stdin === undefined || stdin instanceof Uint8Array) input?.end(stdin);
  else if (input !== undefined) pipeline(stdin, input, () => {});

  // A failed `kill` is reported as an error.
  child.on("error", () => {});
  child.on("exit", () => {
    if (isKilled) setImmediate(closeOutput);
  });
  await Promise.all(
    [child, ...outputs].map((one: EventEmitter) => new Promise((done) => one.once("close", done))),
  );
  signal.removeEventListener("abort", onAbort);
  await delivered;
  const output = outputOf(tail);
  return isKilled
    ? { kind: "killed", ...output }
    : { kind: "exit", code: child.exitCode ?? -1, ...output };
}

function killGroup(child: ChildProcess): void {
  if (!HAS_GROUPS) killTree(child);
  else if (child.pid !== undefined) signalProcess(-child.pid, "SIGKILL");
}

function outputOf(tail: OutputTail): { output: Uint8Array; outputTotalBytes: number } {
  return { output: tail.bytes(), outputTotalBytes: tail.totalBytes };
}
