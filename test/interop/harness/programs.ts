/** Runs other programs from tests, and waits for conditions. */
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { appendFileSync, mkdirSync } from "node:fs";
import { basename, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { checkoutNode } from "../../../scripts/run-program.mjs";

/** Path of the program under test. Set `ROLLCALL=dist/rollcall` to test the single executable. */
export const ROLLCALL =
  process.env["ROLLCALL"] ?? fileURLToPath(new URL("../../../bin/rollcall", import.meta.url));

/** The Node program on which bin/rollcall runs. */
export const AGENT_NODE = checkoutNode();

export interface CommandResult {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/**
 * Returns the path of Node for this machine, and downloads it if necessary.
 *
 * @param version default: that of the executable
 */
export async function downloadNode(version?: string): Promise<string> {
  const script = `
    import { HOST, nodeProgram } from "${new URL("../../../scripts/build/node-programs.ts", import.meta.url).href}";
    process.stdout.write(nodeProgram(HOST, ${JSON.stringify(version)}));`;
  const { code, stdout, stderr } = await run([AGENT_NODE, "--input-type=module", "-e", script]);
  if (code !== 0) throw new Error(stderr);
  return stdout;
}

/** Runs a program and resolves when it has exited. */
export async function run(argv: readonly string[], stdin = ""): Promise<CommandResult> {
  const [command = "", ...args] = argv;
  const child = spawn(command, args, { stdio: ["pipe", "pipe", "pipe"] });
  const output = { stdout: "", stderr: "" };
  child.stdout.on("data", (chunk: Buffer) => (output.stdout += chunk.toString()));
  child.stderr.on("data", (chunk: Buffer) => (output.stderr += chunk.toString()));
  // Ignore EPIPE: the program may exit without reading its input.
  child.stdin.on("error", () => {});
  child.stdin.end(stdin);
  const [code] = (await once(child, "close")) as [number | null];
  return { code, ...output };
}

/** Directory for the output of all programs, to debug a failing test. */
const LOGS = process.env["PROGRAM_LOGS"];
if (LOGS !== undefined) mkdirSync(LOGS, { recursive: true });

/** A program that runs until the test kills it, or until the test file ends. */
export class Program implements AsyncDisposable {
  /** The programs that this test file has started, oldest first. */
  static readonly all: Program[] = [];
  readonly argv: readonly string[];
  readonly child: ChildProcess;
  output = "";

  constructor(argv: readonly string[], env: Record<string, string> = {}) {
    const [command = "", ...args] = argv;
    Program.all.push(this);
    this.argv = argv;
    this.child = spawn(command, args, {
      stdio: ["ignore", "pipe", "pipe"],
      env: { ...process.env, ...env },
    });
    const node = argv.find((argument) => argument.startsWith("-node=")) ?? "";
    const log = LOGS && join(LOGS, `${basename(command)}${node}-${this.child.pid}.log`);
    const record = (chunk: Buffer): void => {
      this.output += chunk.toString();
      if (log !== undefined) appendFileSync(log, chunk);
    };
    this.child.stdout?.on("data", record);
    this.child.stderr?.on("data", record);
  }

  get isRunning(): boolean {
    return this.child.exitCode === null && this.child.signalCode === null;
  }

  /** Sends a signal, and resolves with the exit code once the program has exited. */
  async kill(signal: NodeJS.Signals): Promise<number | null> {
    if (!this.isRunning) return this.child.exitCode;
    const closed = once(this.child, "close");
    this.child.kill(signal);
    await closed;
    return this.child.exitCode;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill("SIGKILL");
  }
}

/** Says that an agent has failed by itself. No wait for that agent can succeed anymore. */
export class AgentExitedError extends Error {}

/** Returns an error if the newest agent at this address has failed, without a test's signal. */
export function findAgentExit(address: string): AgentExitedError | undefined {
  const agent = Program.all.findLast(({ argv }) => argv.includes(`-client=${address}`));
  if (!agent?.child.exitCode || agent.child.killed) return undefined;
  const lastLines = agent.output.trimEnd().split("\n").slice(-3).join(" | ");
  return new AgentExitedError(
    `the agent at ${address} has exited with code ${agent.child.exitCode}: ${lastLines}`,
  );
}

/**
 * Far above what a step needs on a busy machine: a deadline only ends a test that has already
 * failed.
 */
export const DEADLINE_MS = 120_000;

/**
 * Polls `read` until `isExpected` accepts the result. The error at the deadline contains the last
 * result or error. Fails at once if `read` sends a request to an agent that has failed.
 */
export async function eventually<T>(
  description: string,
  read: () => Promise<T>,
  isExpected: (result: T) => boolean,
  deadlineMs = DEADLINE_MS,
): Promise<T> {
  const began = performance.now();
  let last: unknown;
  for (let waitedMs = 0; waitedMs < deadlineMs; waitedMs = performance.now() - began) {
    try {
      const result = await read();
      if (isExpected(result)) return result;
      last = result;
    } catch (error) {
      if (error instanceof AgentExitedError) throw error;
      last = error;
    }
    // A long wait polls less often, and leaves the processor to the programs.
    await sleep(Math.min(25 + waitedMs / 10, 250));
  }
  throw new Error(
    `timed out waiting for: ${description}; last result: ${last instanceof Error ? last.message : JSON.stringify(last)}`,
  );
}
