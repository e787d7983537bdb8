/** Generates the reference of the commands from their help. */
import { clientFlags, serverFlags } from "../../src/cli/base/client-flags.ts";
import type { Command } from "../../src/cli/base/command.ts";
import type { CommandFlag } from "../../src/cli/base/flags.ts";
import { COMMANDS } from "../../src/cli/registry.ts";
import { markdownTable } from "./markdown-table.ts";

const SHARED = new Set([...clientFlags, ...serverFlags].map(({ name }) => name));

export async function commandReference(): Promise<string> {
  const commands = await Promise.all(
    Object.entries(COMMANDS).map(
      async ([name, row]) => `### ${name}\n\n${helpOf(await row.load())}`,
    ),
  );
  return [
    "### Common flags for commands that connect to an agent",
    flagTable([...clientFlags, ...serverFlags]),
    ...commands,
  ].join("\n\n");
}

function helpOf({ usage, flags }: Command): string {
  const [first = "", ...rest] = usage.trim().split("\n");
  // Examples are indented by four spaces after this, which makes them code in Markdown.
  const text = rest.map((line) => {
    const dedented = line.replace(/^ {2}/, "");
    return dedented.startsWith("    ") ? dedented : dedented.replaceAll(/[<*_]/g, String.raw`\$&`);
  });
  const own = flags.filter(({ name }) => !SHARED.has(name));
  const synopsis = `    ${first.replace(/^Usage: /, "")}`;
  return [synopsis, text.join("\n").trim(), commonFlagsOf(flags) + flagTable(own)].join("\n\n");
}

/** Returns a paragraph that says which common flags a command takes, or "" if it takes none. */
function commonFlagsOf(flags: readonly CommandFlag[]): string {
  const taken = flags.map(({ name }) => name).filter((name) => SHARED.has(name));
  const missing = [...SHARED].filter((name) => !taken.includes(name));
  const list = (names: readonly string[]) => names.map((name) => `\`-${name}\``).join(", ");

  if (taken.length === 0) return "";
  if (taken.length < missing.length) return `Common flags: only ${list(taken)}.\n\n`;
  return `Common flags: all${missing.length > 0 ? ` except ${list(missing)}` : ""}.\n\n`;
}

function flagTable(flags: readonly CommandFlag[]): string {
  if (flags.length === 0) return "";
  const rows = flags.map(({ name, help }) => [`\`-${name}\``, help.replaceAll("<", "&lt;")]);
  return markdownTable(["Flag", "Description"], rows);
}
