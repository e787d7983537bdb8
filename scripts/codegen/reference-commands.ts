/** Generates the reference of the commands from their help. */
import { clientFlags, serverFlags } from "../../src/cli/client-flags.ts";
import type { Command } from "../../src/cli/command.ts";
import type { CommandFlag } from "../../src/cli/flags.ts";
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
  return [`    ${first.replace(/^Usage: /, "")}`, text.join("\n").trim(), flagTable(own)].join(
    "\n\n",
  );
}

function flagTable(flags: readonly CommandFlag[]): string {
  if (flags.length === 0) return "";
  const rows = flags.map(({ name, help }) => [`\`-${name}\``, help.replaceAll("<", "&lt;")]);
  return markdownTable(["Flag", "Description"], rows);
}
