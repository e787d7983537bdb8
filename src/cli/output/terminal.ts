/** Colors for output that a person reads in a terminal. Pipes and files get plain text. */
import type { CliHost, OutputName, TerminalSize } from "../base/command.ts";

/**
 * Returns the size of the terminal if an output may contain escape sequences. It may not if it is
 * redirected, or if the user has set `NO_COLOR` (https://no-color.org) or `TERM=dumb`.
 */
export function styledTerminal(cli: CliHost, output: OutputName): TerminalSize | undefined {
  const { host } = cli.platform;
  if (host.env("NO_COLOR") || host.env("TERM") === "dumb") return undefined;
  return cli.terminalSize?.(output);
}

/** Returns an escape sequence of Rollcall's own, in the form that passes the output's filter. */
export const control = (cli: CliHost, sequence: string): string =>
  cli.unfiltered?.mark(sequence) ?? sequence;

/** The parameters of "Select Graphic Rendition" in ECMA-48. */
const STYLES = { plain: 0, bold: 1, red: 31, green: 32, yellow: 33, magenta: 35, cyan: 36 };
export type Style = keyof typeof STYLES;
export type Paint = (style: Style, text: string) => string;

/** Returns a function that styles text for an output, or that leaves it unchanged. */
export function painterFor(cli: CliHost, output: OutputName): Paint {
  if (styledTerminal(cli, output) === undefined) return (_style, text) => text;
  return (style, text) =>
    control(cli, `\u001b[${STYLES[style]}m`) + text + control(cli, "\u001b[0m");
}
