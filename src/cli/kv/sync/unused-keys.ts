/** Ends `rollcall kv sync -wait`: names the changed keys that don't reach their apps. */
import type { Rollout } from "../../../status/index.ts";
import type { CommandContext } from "../../base/command.ts";
import type { RolloutTarget } from "../rollout-reader.ts";
import { inline } from "../../output/lines.ts";

/** The exit code if a changed key reaches none of the services that read its folder. */
const NO_EFFECT = 2;

type Completed = RolloutTarget & Pick<Rollout, "notes">;

/**
 * Prints the result of complete rollouts, and returns the exit code. Services that share a prefix
 * often use only some of its keys, so a key that reaches one of them causes only a warning.
 */
export function reportUnusedKeys(
  { stdout }: CommandContext,
  writtenKeys: readonly string[],
  rollouts: readonly Completed[],
): number {
  const unused = writtenKeys.flatMap((key) => {
    const readers = rollouts.filter(({ prefixes }) => prefixes.some((one) => key.startsWith(one)));
    const named = readers.filter((one) => describeReasons(one, key).length > 0);
    const unsure = readers.filter((one) => !named.includes(one) && one.notes.some(isCutOff));
    const lines = [
      ...named.flatMap((one) => describeReasons(one, key)),
      ...unsure.map(
        ({ service }) => `${service}: ${key} may not reach the app; see an instance's log`,
      ),
    ];
    return lines.length === 0 ? [] : { lines, isLost: named.length === readers.length };
  });
  if (unused.length === 0) {
    stdout("Success! The rollout is complete.\n");
    return 0;
  }

  stdout("The rollout is complete, but not every change has reached the apps:\n");
  for (const line of new Set(unused.flatMap(({ lines }) => lines))) {
    stdout(`  ${inline(line)}\n`);
  }
  return unused.some(({ isLost }) => isLost) ? NO_EFFECT : 0;
}

/** A wrapper's note has one such clause for each key, separated by semicolons. */
const startOf = (key: string): string => `${key} doesn't reach the app`;

/** Metadata is short, so a wrapper cuts a long note off. */
const isCutOff = (note: string): boolean => note.endsWith("…");

function describeReasons({ service, notes }: Completed, key: string): string[] {
  return notes.flatMap((note) => {
    const at = `; ${note}`.indexOf(`; ${startOf(key)}`);
    if (at < 0) return [];
    const [reason] = note.slice(at + startOf(key).length).split("; ");
    return `${service}: ${startOf(key)}${reason}`;
  });
}
