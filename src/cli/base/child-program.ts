/** Runs programs for `lock` and `watch`, with the error messages of Go. */
import { messageOf } from "../../errors/index.ts";
import { isSearchedInPath, shellCommand, type CommandLine } from "../../platform/index.ts";
import { Failure, type Child, type ChildEnd, type ChildRequest, type CliHost } from "./command.ts";
import { flag, type CommandFlag, type CommandFlags } from "./flags.ts";

export const shellFlag: CommandFlag = flag(
  "bool",
  "shell",
  "Run the command in $SHELL, falling back to sh (cmd on Windows). Default: true.",
);

/**
 * Returns the command line of a child program, which runs in a shell unless the flags say
 * otherwise.
 *
 * @param words the program and its arguments; at least one
 */
export function toChildCommand(
  words: readonly string[],
  flags: CommandFlags,
  { platform }: CliHost,
): CommandLine {
  const [program = "", ...args] = words;
  if (flags.has("shell") && !flags.bool("shell")) return { argv: [program, ...args] };
  return shellCommand(platform.host, words.join(" "));
}

/**
 * Starts a child program.
 *
 * @throws {Failure} `Error starting handler: …`
 */
export async function startProgram(host: CliHost, request: ChildRequest): Promise<Child> {
  try {
    return await host.startChild(request);
  } catch (error) {
    throw new Failure(`Error starting handler: ${describeStartError(request.argv[0], error)}`);
  }
}

/** Go's messages for a program that cannot be started, by errno code. */
const START_ERRORS: Readonly<Record<string, string>> = {
  E2BIG: "argument list too long",
  EACCES: "permission denied",
  ENOENT: "no such file or directory",
  ENOEXEC: "exec format error",
};

/** Describes why `startChild` has failed, with Go's text. */
export function describeStartError(program: string, error: unknown): string {
  const code = error instanceof Error && "code" in error ? String(error.code) : "";
  if (code === "ENOENT" && isSearchedInPath(program)) {
    return `exec: "${program}": executable file not found in $PATH`;
  }
  return `fork/exec ${program}: ${START_ERRORS[code] ?? messageOf(error)}`;
}

const SIGNAL_TEXTS: Readonly<Record<string, string>> = {
  SIGABRT: "aborted",
  SIGBUS: "bus error",
  SIGFPE: "floating point exception",
  SIGHUP: "hangup",
  SIGILL: "illegal instruction",
  SIGINT: "interrupt",
  SIGKILL: "killed",
  SIGPIPE: "broken pipe",
  SIGQUIT: "quit",
  SIGSEGV: "segmentation fault",
  SIGTERM: "terminated",
};

/**
 * Describes how a child program has failed, with Go's text.
 *
 * @returns undefined for exit code 0
 */
export function describeExitError(end: ChildEnd): string | undefined {
  if (end.kind === "signal") return `signal: ${SIGNAL_TEXTS[end.signal] ?? end.signal}`;
  return end.code === 0 ? undefined : `exit status ${end.code}`;
}
