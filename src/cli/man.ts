/** `rollcall man`: the manual page, generated from the help of the commands. Markup: man(7). */
import { CONSUL_VERSION, VERSION } from "../model/index.ts";
import type { Command } from "./base/command.ts";
import { sortByName, valueName } from "./base/command-usage.ts";
import type { CommandFlag } from "./base/flags.ts";

interface Row {
  readonly synopsis: string;
  load(): Promise<Command>;
}

export const createManCommand = (rows: Readonly<Record<string, Row>>): Command => ({
  name: "man",
  usage: `
Usage: rollcall man

  Prints a man page covering all commands. To install it:

      $ rollcall man > /usr/local/share/man/man1/rollcall.1`,
  flags: [],
  async run({ stdout }) {
    const commands = await Promise.all(Object.values(rows).map((row) => row.load()));
    const synopses = Object.entries(rows).map(([name, { synopsis }]) => item(name, synopsis));
    stdout(
      [
        `.TH ROLLCALL 1 "" "Rollcall ${VERSION}" "User Commands"`,
        `.SH NAME\nrollcall \\- service discovery, health checks and a key/value store`,
        ".SH SYNOPSIS\n.B rollcall\n.I command\n[options] [args]",
        `.SH DESCRIPTION\nRollcall is compatible with the APIs and command line of HashiCorp Consul ${CONSUL_VERSION}.`,
        `.SH COMMANDS\n${synopses.join("\n")}`,
        `.SH COMMAND OPTIONS\n${commands.map(section).join("\n")}`,
        `.SH FILES\n${item("/usr/share/doc/rollcall/docs", "The full manual, which errors and notifications refer to.")}`,
        ".SH SEE ALSO\n.BR systemctl (1),\n.BR dig (1)\n",
      ].join("\n"),
    );
    return 0;
  },
});

function section({ name, usage, flags }: Command): string {
  const prose = `.nf\n${text(usage.trim())}\n.fi`;
  return [`.SS ${name}`, prose, ...sortByName(flags).map(flagItem)].join("\n");
}

function flagItem(flag: CommandFlag): string {
  const value = valueName(flag);
  return item(`-${flag.name}${value === undefined ? "" : `=<${value}>`}`, flag.help);
}

const item = (title: string, body: string): string => `.TP\n.B ${text(title)}\n${text(body)}`;

/**
 * Escapes text for man(7), which would print hyphens as dashes, and execute lines that begin with a
 * dot or a quote as requests.
 */
function text(plain: string): string {
  return plain.replaceAll("\\", "\\e").replaceAll("-", "\\-").replace(/^[.']/gm, "\\&$&");
}
