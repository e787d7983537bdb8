/** Runs the `-check-command`, which must exit with 0 while the app is healthy. */
import { deadlineSignal, systemShellCommand, type Platform } from "../../platform/index.ts";
import type { ChildRequest } from "../base/command.ts";

const TIMEOUT_MS = 10_000;
const OUTPUT_MAX_BYTES = 500;
/** Keeps an output that changes in each run, as with a timestamp, from flooding the log. */
const CHANGED_OUTPUT_GAP_MS = 5000;

interface CheckCommandOptions {
  readonly line: string;
  /** The app's changes to the wrapper's environment. */
  readonly env: ChildRequest["env"];
  readonly log: (line: string) => void;
}

/**
 * Returns an `AppProcess.check`. The command's output can contain settings, so it goes only to the
 * log, once for each new failure, and again if it changes.
 */
export function checkCommand(
  { clock, host, processes }: Platform,
  { line, env, log }: CheckCommandOptions,
): (signal: AbortSignal) => Promise<string | undefined> {
  const command = systemShellCommand(host, line);
  let lastFailure: string | undefined;
  let logged = { output: "", at: clock.now() };

  return async (given) => {
    using deadline = deadlineSignal(clock, TIMEOUT_MS, { signal: given });
    const { signal } = deadline;
    const end = await processes.run({ ...command, env, signal, outputMaxBytes: OUTPUT_MAX_BYTES });
    if (end.kind === "unstartable") return `The check command cannot start: ${end.message}`;

    const failure = end.kind === "exit" ? describeExit(end.code) : TIMED_OUT;
    const output = Buffer.from(end.output).toString("utf8").trim();
    const hasChanged = output !== logged.output && clock.now() - logged.at >= CHANGED_OUTPUT_GAP_MS;
    const isNews = failure !== lastFailure || hasChanged;
    if (failure !== undefined && isNews && output !== "" && !given.aborted) {
      log(`The check command printed: ${output}`);
      logged = { output, at: clock.now() };
    }
    lastFailure = failure;
    return failure;
  };
}

const TIMED_OUT = `The check command did not finish in ${TIMEOUT_MS / 1000}s`;

function describeExit(code: number): string | undefined {
  if (code === 0) return undefined;
  return `The check command ${code < 0 ? "was killed" : `exited with status ${code}`}`;
}
