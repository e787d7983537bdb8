/**
 * The interface of a command, and functions that several commands share. A command is a value of
 * type `Command`; `registry.ts` lists all of them, and `run-cli.ts` parses the command line for
 * them.
 */
import type { Planner } from "@rollcall/client";
import {
  decodeUserText,
  inputTooLarge,
  readUserText,
  TOOL_LIMITS,
  readUserBytes,
} from "../../limits/index.ts";
import type { CommandFlag, CommandFlags } from "./flags.ts";
import { messageOf, RollcallError } from "../../errors/index.ts";
import type {
  Child,
  ChildEnd,
  ChildRequest,
  Clock,
  Platform,
  SignalName,
} from "../../platform/index.ts";

/** The process that runs the command line. */
export interface CliHost {
  readonly platform: Platform;
  /** Path of the program, as a shell can run it. */
  readonly program: string;
  /** The command line that starts the program without a shell. The default is `program` alone. */
  readonly launcher?: readonly string[];
  /**
   * Whether the program's file or link has the name `consul`. Scripts then get exactly Consul's
   * formats.
   */
  readonly isCalledAsConsul?: boolean;
  /** Returns the licenses of Rollcall and of everything that is bundled with it. */
  readonly readLicenses: () => Promise<string>;
  /** Returns the built web UI (scripts/build/build-ui.ts); undefined if it was not built. */
  readonly readWebUi: () => Promise<Uint8Array | undefined>;
  /** Loads `client.planner` of `@rollcall/client`, which this module may not import. */
  readonly connectPlanner: (
    send: (url: string, init: RequestInit) => Promise<Response>,
    clock: Clock,
  ) => Promise<Planner>;
  readonly stdout: (output: string | Uint8Array) => void;
  readonly stderr: (text: string) => void;
  /** The ways past the filter that `runCli` puts before `stdout` and `stderr`. */
  readonly unfiltered?: Readonly<{
    stdout: CliHost["stdout"];
    /** Returns a text that the filter replaces with this escape sequence. */
    mark: (sequence: string) => string;
  }>;
  /** Returns the size of the terminal that shows an output, or undefined for a pipe or a file. */
  readonly terminalSize?: (output: OutputName) => TerminalSize | undefined;
  /** Returns whether both standard input and standard output are a terminal. */
  readonly isInteractive?: () => boolean;
  /**
   * Returns all of standard input, or undefined if it has more than `maxBytes`. Commands call
   * `readStdinBytes` or `readInputText`.
   */
  readonly readStdin: (maxBytes: number) => Promise<Uint8Array | undefined>;
  /** Returns standard input in the parts in which it arrives. */
  readonly streamStdin?: () => AsyncIterable<Uint8Array>;
  /**
   * Returns the next line of standard input without its line break, or "" at the end of the input.
   */
  readonly readLine: () => Promise<string>;
  /**
   * Calls `press` with each typed key until disposed. Ctrl-C is then a key too, and sends no
   * signal.
   *
   * @returns undefined unless both standard input and standard output are a terminal
   */
  readonly onKey?: (press: (key: string) => void) => Disposable | undefined;
  /**
   * Calls `fire` for each such signal until disposed. The signal's default action is disabled
   * meanwhile.
   */
  readonly onSignal: (name: SignalName, fire: () => void) => Disposable;
  /**
   * Stops output from waiting for the program that reads it. Output is also discarded once that
   * program has closed the pipe. By default, the process waits, and exits if the pipe is closed.
   */
  readonly ignoreReader: () => void;
  /** Passes the agent's role and `limits.memory_max_bytes` to the V8 settings of this process. */
  readonly adaptV8ToAgent?: (agent: Readonly<{ isServer: boolean; budgetBytes: number }>) => void;
  /** Exits immediately, without waiting for pending work. */
  readonly exit: (code: number) => void;
  /**
   * Starts a child process.
   *
   * @throws {NodeJS.ErrnoException} if the program cannot be started
   */
  readonly startChild: (request: ChildRequest) => Promise<Child>;
  /**
   * Tells systemd at this socket that the service is ready.
   *
   * @returns whether the message came from this process, and not from `systemd-notify`
   */
  readonly notifySystemd?: (address: string) => Promise<boolean>;
}
export type OutputName = "stdout" | "stderr";
export type TerminalSize = Readonly<{ columns: number; rows: number }>;
export type { Child, ChildEnd, ChildRequest, SignalName };

export interface CommandContext extends CliHost {
  readonly flags: CommandFlags;
  /** The arguments after the flags. */
  readonly args: readonly string[];
  /** Flags and arguments as given, without the command's name. */
  readonly argv: readonly string[];
  /** Whether the command's reads only inspect; see `Command.readsForApp`. */
  readonly isVisit?: boolean;
  /** Sets or clears the text that follows the error if the command fails. */
  readonly setAdvice?: (advice: string | undefined) => void;
}

export interface Command {
  /** The words that select the command: `kv put`. */
  readonly name: string;
  /** Help text without the flags. Its first line is `Usage: rollcall <name> …`. */
  readonly usage: string;
  readonly flags: readonly CommandFlag[];
  /** Whether flags may also follow the first argument. Consul's commands do not allow that. */
  readonly acceptsLateFlags?: boolean;
  /**
   * Whether the arguments are another program's command line, so that a `-h` among them is no
   * request for help. Consul's commands need `--` for that.
   */
  readonly passesArguments?: boolean;
  /**
   * Whether the command reads services or keys for an app or a script that depends on them. The
   * reads of all other commands are visits, which `rollcall usage` doesn't count as uses.
   */
  readonly readsForApp?: boolean;
  /** A text that is printed before the message of a `Failure`, such as `==> `. */
  readonly failurePrefix?: string;
  /**
   * Runs the command with its parsed flags and arguments.
   *
   * @returns the exit code
   * @throws {Failure} to print an error and exit with its code
   */
  run(context: CommandContext): Promise<number>;
}

/** Ends the command: prints `message` as a line to stderr. */
export class Failure extends Error {
  readonly exitCode: number;
  constructor(message: string, exitCode = 1) {
    super(message);
    this.name = "Failure";
    this.exitCode = exitCode;
  }
}

/**
 * Awaits `work`, and converts a RollcallError into a Failure with a prefix.
 *
 *     prefixErrors("Error listing nodes", api.call(…))  →  Error listing nodes: Unexpected response code: 500 (…)
 */
export async function prefixErrors<T>(prefix: string, work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (error) {
    if (error instanceof RollcallError) throw new Failure(`${prefix}: ${messageOf(error)}`);
    throw error;
  }
}

/**
 * Puts a prefix before the errors of a stream, so that its reader cannot mistake them for errors in
 * the content.
 */
export async function* prefixStreamErrors<T>(
  prefix: string,
  stream: AsyncIterable<T>,
): AsyncGenerator<T, void> {
  try {
    yield* stream;
  } catch (error) {
    throw new Failure(`${prefix}: ${messageOf(error)}`);
  }
}

/**
 * Checks that a command has at most `max` arguments. The command itself reports missing ones.
 *
 * @throws {Failure} with Consul's message if there are more than `max` arguments
 */
export function checkArgumentCount(args: readonly string[], max: number): void {
  if (args.length > max) {
    throw new Failure(`Too many arguments (expected ${max}, got ${args.length})`);
  }
}

/**
 * Flags end at the first argument, so a later flag would only count as an argument too many.
 * Commands that Consul has keep Consul's message.
 *
 * @throws {Failure} if a flag follows an argument
 */
export function checkFlagOrder(args: readonly string[]): void {
  const late = args.slice(1).find((arg) => arg.startsWith("-"));
  if (late !== undefined) {
    throw new Failure(`Flags must come first: move ${late} before the argument`);
  }
}

/**
 * Reads a text file, or standard input for `-`.
 *
 * @throws {RollcallError} if the input is missing, too large or not valid text
 */
export async function readInputText(
  path: string,
  context: CliHost,
  maxBytes: number = TOOL_LIMITS.file_size.value,
): Promise<string> {
  if (path !== "-") return readUserText(context.platform.disk, path, { maxBytes });
  return decodeUserText(await readStdinBytes(context, maxBytes), STDIN_NAME);
}

export const STDIN_NAME = "standard input";

/**
 * Reads standard input byte for byte.
 *
 * @throws {RollcallError} if it is too large
 */
export async function readStdinBytes(
  { readStdin }: CliHost,
  maxBytes: number = TOOL_LIMITS.file_size.value,
): Promise<Uint8Array> {
  const bytes = await readStdin(maxBytes);
  if (bytes === undefined) throw inputTooLarge(STDIN_NAME, maxBytes);
  return bytes;
}

/**
 * Returns the data that an argument denotes: `-` is standard input, `@file` a file, other text is
 * the data itself.
 *
 * @throws {Failure} if the file cannot be read
 */
export async function readData(argument: string, context: CliHost): Promise<Uint8Array> {
  if (argument === "-") return readStdinBytes(context);
  if (!argument.startsWith("@")) return Buffer.from(argument, "utf8");
  const file = readUserBytes(context.platform.disk, argument.slice(1));
  return prefixErrors("Error! Failed to read file", file);
}

/** Returns the data that an argument denotes, like `readData`, as text. */
export async function readText(
  argument: string,
  context: CliHost,
  errorPrefix = "Error!",
  maxBytes: number = TOOL_LIMITS.file_size.value,
): Promise<string> {
  if (argument === "-") return readInputText(argument, context, maxBytes);
  if (!argument.startsWith("@")) return argument;
  const file = readUserText(context.platform.disk, argument.slice(1), { maxBytes });
  return prefixErrors(`${errorPrefix} Failed to read file`, file);
}

export interface Interruption extends Disposable {
  /** A signal that is aborted when the process receives its first interrupt. */
  readonly signal: AbortSignal;
  /** Returns the name of the first signal received. */
  caught(): SignalName | undefined;
}

/**
 * Handles SIGINT, SIGTERM and `further` signals until disposed, so that a long-running command can
 * clean up.
 */
export function abortOnSignal(
  { onSignal }: CliHost,
  ...further: readonly SignalName[]
): Interruption {
  const abort = new AbortController();
  let first: SignalName | undefined;
  const handlers = (["SIGINT", "SIGTERM", ...further] as const).map((name) =>
    onSignal(name, () => {
      first ??= name;
      abort.abort();
    }),
  );
  return {
    signal: abort.signal,
    caught: () => first,
    [Symbol.dispose]: () => {
      for (const handler of handlers) handler[Symbol.dispose]();
    },
  };
}
