/**
 * Runs a command line: finds the command, prints help, parses the flags, runs the command.
 *
 * Exit codes and streams are those of Consul: requested help goes to stdout with code 0; help after
 * an error goes to stderr with code 1, or 127 for an unknown command.
 */
import { messageOf, RollcallError } from "../errors/index.ts";
import { Failure, type CliHost, type Command } from "./base/command.ts";
import { formatCommandUsage } from "./base/command-usage.ts";
import { parseCommandFlags, type FlagLine } from "./base/flags.ts";
import { formatGroupHelp, formatMainHelp } from "./help/main-help.ts";
import { COMMANDS, GROUPS, UNSUPPORTED_COMMANDS } from "./registry.ts";
import { filterOutput } from "./output/filter-output.ts";
import { painterFor } from "./output/terminal.ts";

const HELP = new Set(["-h", "-help", "--help"]);
const VERSION = new Set(["-v", "-version", "--version"]);
const NO_SUCH_COMMAND = 127;

/**
 * Runs the command that a command line selects.
 *
 * @param argv without the name of the program.
 * @returns the exit code
 */
export async function runCli(argv: readonly string[], given: CliHost): Promise<number> {
  const line = parseLine(argv);
  const host = filterOutput(given, line.name);
  try {
    return (await runAutocomplete(argv, host)) ?? (await dispatch(line, host));
  } catch (error) {
    return reportError(error, host);
  }
}

/** Prints an error, and returns its exit code. */
function reportError(error: unknown, host: CliHost, failurePrefix = ""): number {
  if (error instanceof Failure) {
    host.stderr(`${failurePrefix}${error.message}\n`);
    return error.exitCode;
  }
  if (error instanceof RollcallError) {
    host.stderr(`${error.message}\n`);
    return 1;
  }
  const trace = error instanceof Error ? (error.stack ?? error.message) : messageOf(error);
  host.stderr(`Internal error, please report it: ${trace}\n`);
  return 1;
}

const INSTALL = "-autocomplete-install";
const UNINSTALL = "-autocomplete-uninstall";

/**
 * Handles shell completion and its flags.
 *
 * @returns undefined for other command lines
 */
async function runAutocomplete(
  argv: readonly string[],
  host: CliHost,
): Promise<number | undefined> {
  const { host: machine } = host.platform;
  const line = machine.env("COMP_LINE");
  const requested = [INSTALL, UNINSTALL].filter((flag) => flagsIn(argv).includes(flag));
  if (line === undefined && requested.length === 0) return undefined;
  const autocomplete = await import("./help/autocomplete.ts");
  if (line !== undefined) {
    const point = Number(machine.env("COMP_POINT") ?? line.length);
    const found = await autocomplete.findCompletions(line, point);
    host.stdout(found.map((candidate) => `${candidate}\n`).join(""));
  } else if (requested.length === 2) {
    throw new Failure(
      "Error executing CLI: Either the autocomplete install or uninstall flag may be specified, but not both.",
    );
  } else if (requested.includes(INSTALL)) await autocomplete.installCompletion(host);
  else await autocomplete.uninstallCompletion(host);
  return 0;
}

/** Returns the words before `--`, with `--flag` as `-flag`. */
function flagsIn(argv: readonly string[]): readonly string[] {
  const end = argv.indexOf("--");
  return argv.slice(0, end < 0 ? argv.length : end).map((word) => word.replace(/^--/, "-"));
}

interface Line {
  readonly wantsHelp: boolean;
  readonly wantsVersion: boolean;
  readonly hasLeadingHelp: boolean;
  /** Whether there are invalid flags before the command. */
  readonly hasLeadingFlags: boolean;
  /** The longest name of a command or group that the arguments begin with. */
  readonly name: string | undefined;
  readonly rest: readonly string[];
}

function parseLine(argv: readonly string[]): Line {
  const end = argv.indexOf("--");
  const words = end < 0 ? argv : argv.slice(0, end);
  const start = words.findIndex((word) => !word.startsWith("-"));
  const before = start < 0 ? words : words.slice(0, start);
  const called = start < 0 ? [] : argv.slice(start);
  const length = [3, 2, 1].find((count) => isKnown(called.slice(0, count)));
  return {
    wantsHelp: words.some((word) => HELP.has(word)),
    wantsVersion: before.some((word) => VERSION.has(word)),
    hasLeadingHelp: before.some((word) => HELP.has(word)),
    hasLeadingFlags: before.some((word) => !HELP.has(word)),
    name: length === undefined ? undefined : called.slice(0, length).join(" "),
    rest: called.slice(length ?? 0),
  };
}

function isKnown(words: readonly string[]): boolean {
  const name = words.join(" ");
  const isOneName = words.length > 0 && words.every((word) => !word.includes(" "));
  return isOneName && (Object.hasOwn(COMMANDS, name) || Object.hasOwn(GROUPS, name));
}

/** Returns the name of the unsupported command or group that the words begin with. */
function unsupportedCommand(words: readonly string[]): string | undefined {
  const names = [words.slice(0, 1).join(" "), words.slice(0, 2).join(" ")];
  return names.find((name) => Object.hasOwn(UNSUPPORTED_COMMANDS, name));
}

async function dispatch(line: Line, host: CliHost): Promise<number> {
  if (line.wantsVersion) return dispatch(parseLine(["version"]), host);
  const unsupported = unsupportedCommand([...(line.name?.split(" ") ?? []), ...line.rest]);
  if (unsupported !== undefined) {
    throw new Failure(
      `The "${unsupported}" command is not supported: ${UNSUPPORTED_COMMANDS[unsupported]}.`,
    );
  }

  if (line.name === undefined) {
    await rejectUnknownCommand(line, host, NO_SUCH_COMMAND);
    if (!line.wantsHelp || line.rest.length > 0) {
      host.stderr(formatMainHelp(painterFor(host, "stderr")));
      return NO_SUCH_COMMAND;
    }
    host.stdout(formatMainHelp(painterFor(host, "stdout")));
    return 0;
  }

  const group = GROUPS[line.name];
  const row = COMMANDS[line.name];
  const command = await row?.load();
  if (command !== undefined && !line.hasLeadingFlags && !wantsHelpFor(command, line)) {
    return runCommand(command, line.rest, host);
  }

  const usage = group === undefined ? "" : formatGroupHelp(line.name, group);
  const help = command === undefined ? usage : formatCommandUsage(command);
  if (line.hasLeadingFlags) {
    host.stderr(
      "Invalid flags before the subcommand. If these flags are for\n" +
        `the subcommand, please put them after the subcommand.\n\n${help}`,
    );
    return 1;
  }
  if (line.wantsHelp) {
    host.stdout(help);
    return 0;
  }
  await rejectUnknownCommand(line, host, 1);
  host.stderr(help);
  return 1;
}

function wantsHelpFor(command: Command, { wantsHelp, hasLeadingHelp, rest }: Line): boolean {
  if (!wantsHelp || hasLeadingHelp || command.passesArguments !== true) return wantsHelp;
  try {
    const { args } = parseCommandFlags(command.flags, rest);
    return rest.slice(0, rest.length - args.length).some((word) => HELP.has(word));
  } catch {
    // No command defines `-h`, so it is an error among the flags. So is a mistyped flag.
    return true;
  }
}

/**
 * Checks that the word after a group of commands is not a mistyped command.
 *
 * @throws {Failure} if an unknown word is in the place of a command. Consul prints only its help
 *   then.
 */
async function rejectUnknownCommand(
  { name = "", rest: [word] }: Line,
  host: CliHost,
  exitCode: number,
): Promise<void> {
  if (host.isCalledAsConsul === true) return;
  if (word === undefined || word === "help" || word.startsWith("-")) return;
  const { explainUnknownCommand } = await import("./help/usage-errors.ts");
  throw new Failure(explainUnknownCommand(name, word), exitCode);
}

function parseFlagsOf(command: Command, argv: readonly string[]): FlagLine {
  const line = parseCommandFlags(command.flags, argv);
  const [first] = line.args;
  if (command.acceptsLateFlags !== true || first === undefined) return line;

  const { flags, args } = parseCommandFlags(command.flags, argv.toSpliced(-line.args.length, 1));
  return { flags, args: [first, ...args] };
}

async function runCommand(
  command: Command,
  argv: readonly string[],
  host: CliHost,
): Promise<number> {
  let line: FlagLine;
  try {
    line = parseFlagsOf(command, argv);
  } catch (error) {
    if (!(error instanceof RollcallError)) throw error;
    const { explainFlagError } = await import("./help/usage-errors.ts");
    throw new Failure(explainFlagError(command, error.message, host));
  }

  let advice: string | undefined;
  const setAdvice = (text: string | undefined): void => void (advice = text);
  let exitCode: number;
  try {
    const isVisit = command.readsForApp !== true;
    exitCode = await command.run({ ...host, ...line, argv, setAdvice, isVisit });
  } catch (error) {
    exitCode = reportError(error, host, command.failurePrefix);
  }
  if (exitCode !== 0 && advice !== undefined && host.isCalledAsConsul !== true) {
    host.stderr(`\n${advice}\n`);
  }
  return exitCode;
}
