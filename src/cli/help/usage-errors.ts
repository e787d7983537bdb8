/** The errors for a mistyped command or flag. Each names the mistake and the nearest valid word. */
import { similarNames } from "../../status/index.ts";
import { formatFlagList } from "../base/command-usage.ts";
import type { CliHost, Command } from "../base/command.ts";
import { COMMANDS, GROUPS, listSubcommands } from "../registry.ts";

const joinWords = (...words: readonly string[]): string => words.filter(Boolean).join(" ");

/**
 * Returns the error text for an unknown command, with the nearest valid one.
 *
 * @param group the words before the unknown word; "" at the top level
 */
export function explainUnknownCommand(group: string, word: string): string {
  const nearest = findNearestCommand(group, word);
  const suggestion = nearest === undefined ? "" : `Did you mean "rollcall ${nearest}"?`;
  return [
    joinWords(`Unknown command "${joinWords(group, word)}".`, suggestion),
    `Run "${joinWords("rollcall", group)} -help" for a list of commands.`,
  ].join("\n");
}

function findNearestCommand(group: string, word: string): string | undefined {
  // The user may have left out a group, as in `rollcall register`.
  const nested = [...Object.keys(GROUPS), ...Object.keys(COMMANDS)].filter(
    (name) => name.startsWith(group) && name.endsWith(` ${word}`),
  );
  if (nested.length === 1) return nested[0];

  const [similar] = similarNames(word, listSubcommands(group));
  return similar && joinWords(group, similar);
}

/** Why Rollcall refuses flags of Consul's commands, by the beginning of `command -flag`. */
const UNSUPPORTED_FLAGS: Readonly<Record<string, string>> = {
  "login -aws-": "there is no auth method for AWS identities",
};

/**
 * Adds advice to an error of the flag parser. That error stays a line of its own, because scripts
 * match it.
 */
export function explainFlagError({ name, flags }: Command, error: string, host: CliHost): string {
  const [, unknown] = /^flag provided but not defined: -(\S+)$/.exec(error) ?? [];
  for (const [start, reason] of Object.entries(UNSUPPORTED_FLAGS)) {
    if (`${name} -${unknown}`.startsWith(start)) {
      return `The -${unknown} flag is not supported: ${reason}.`;
    }
  }
  if (host.isCalledAsConsul === true) return `${error}\n${formatFlagList(flags).trimEnd()}`;

  const names = flags.map((flag) => flag.name);
  const [nearest] = unknown === undefined ? [] : similarNames(unknown, names);
  const suggestion = nearest === undefined ? "" : `Did you mean -${nearest}? `;
  return `${error}\n${suggestion}Run "rollcall ${name} -help" for a list of flags.`;
}
