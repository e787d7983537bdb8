/** The help of a command, and the short list of flags that is printed after an invalid flag. */
import type { Command, CommandContext } from "./command.ts";
import type { CommandFlag } from "./flags.ts";

const HELP_COLUMNS = 65;

export function formatCommandUsage({ usage, flags }: Command): string {
  const sections: readonly [title: string, flags: readonly CommandFlag[]][] = [
    ["HTTP API Options", flags.filter(({ section }) => section === "http")],
    ["Command Options", flags.filter(({ section }) => section === undefined)],
  ];
  const lists = sections
    .filter(([, own]) => own.length > 0)
    .map(([title, own]) => `${title}\n\n${sortByName(own).map(formatFlag).join("\n")}`);
  return [`${usage.trim()}\n`, ...lists].join("\n");
}

/**
 * Prints an error and the help.
 *
 * @returns the exit code
 */
export function failWithUsage(
  { stderr }: CommandContext,
  command: Command,
  message: string,
): number {
  stderr(`${message}\n\n${formatCommandUsage(command)}`);
  return 1;
}

function formatFlag(flag: CommandFlag): string {
  const value = valueName(flag);
  const title = `  -${flag.name}${value === undefined ? "" : `=<${value}>`}`;
  return [title, ...wrap(flag.help).map((line) => `     ${line}`), ""].join("\n");
}

/** Formats the flags like Go's flag package. */
export function formatFlagList(flags: readonly CommandFlag[]): string {
  const rows = sortByName(flags).map((flag) => {
    const value = valueName(flag);
    return `  -${flag.name}${value === undefined ? "" : ` ${value}`}\n    \t${flag.help}\n`;
  });
  return `Usage:\n${rows.join("")}`;
}

const VALUE_NAMES: Readonly<Record<CommandFlag["kind"], string | undefined>> = {
  bool: undefined,
  duration: "duration",
  int: "int",
  list: "value",
  pairs: "key=value",
  text: "string",
  uint: "uint",
};
export const valueName = ({ kind, value, separator }: CommandFlag): string | undefined =>
  value ?? (separator === ":" ? "key:value" : VALUE_NAMES[kind]);

export function sortByName(flags: readonly CommandFlag[]): CommandFlag[] {
  return flags.toSorted((a, b) => (a.name < b.name ? -1 : 1));
}

function wrap(text: string): string[] {
  const lines: string[] = [];
  let line = "";
  for (const word of text.split(" ")) {
    if (line !== "" && line.length + 1 + word.length > HELP_COLUMNS) {
      lines.push(line);
      line = "";
    }
    line += line === "" ? word : ` ${word}`;
  }
  return [...lines, line];
}
