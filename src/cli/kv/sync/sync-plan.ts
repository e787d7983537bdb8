/** Compares files with keys, and describes the changes that make the keys equal to the files. */
import { compareKeys } from "../../../encoding/go/index.ts";
import { sameBytes, type DirEntry } from "../../../model/index.ts";
import { formatDifference, linesOf } from "../../output/difference.ts";
import { formatCount, hasReplacedBytes, isSyncedEntry } from "./key-folder.ts";
import type { Files } from "./read-files.ts";
import { inline } from "../../output/lines.ts";

const NO_BYTES = new Uint8Array();

/** The creation, change or deletion of one key. */
export interface Change {
  readonly key: string;
  /** The stored entry; undefined if the key is created. */
  readonly entry: DirEntry | undefined;
  /** The content of the file; undefined if the key is deleted. */
  readonly value: Uint8Array | undefined;
}

export interface SyncPlan {
  /** The writes and then the deletions, each sorted by key. */
  readonly changes: readonly Change[];
  /** The entries that are equal to their files. */
  readonly unchanged: readonly DirEntry[];
  /** The number of keys that have no file, and that the plan does not delete. */
  readonly extraCount: number;
}

/** Returns the changes after which each file has a key with the same bytes. */
export function planSync(
  files: Files,
  entries: readonly DirEntry[],
  { prefix, prunes }: Readonly<{ prefix: string; prunes: boolean }>,
): SyncPlan {
  const stored = new Map(entries.map((entry) => [entry.Key, entry]));
  const writes = [...files]
    .map(([name, value]) => ({ key: prefix + name, entry: stored.get(prefix + name), value }))
    .filter(({ entry, value }) => entry === undefined || !sameBytes(entry.Value ?? NO_BYTES, value))
    .toSorted((a, b) => compareKeys(a.key, b.key));

  const writtenKeys = new Set(writes.map(({ key }) => key));
  const hasFile = ({ Key }: DirEntry): boolean => files.has(Key.slice(prefix.length));
  const deletions = entries
    .filter((entry) => !hasFile(entry) && isSyncedEntry(entry, prefix))
    .map((entry) => ({ key: entry.Key, entry, value: undefined }));

  return {
    changes: prunes ? [...writes, ...deletions] : writes,
    unchanged: entries.filter((entry) => hasFile(entry) && !writtenKeys.has(entry.Key)),
    extraCount: prunes ? 0 : deletions.length,
  };
}

/**
 * Returns the reasons why a plan must not be applied.
 *
 * @param isForced permits the deletion of more than half of the keys
 */
export function validatePlan(
  plan: SyncPlan,
  { isForced }: { readonly isForced: boolean },
): readonly string[] {
  const problems = plan.changes.flatMap(({ key, entry }) => {
    if (entry === undefined) return [];
    if (entry.Session !== "") return [`${key} is locked by session ${entry.Session}`];
    return hasReplacedBytes(key) ? [`key name ${key} is not valid UTF-8`] : [];
  });

  const deletedCount = countOf(plan, "-");
  const keyCount = deletedCount + countOf(plan, "~") + plan.unchanged.length;
  if (deletedCount > keyCount / 2 && !isForced) {
    problems.push(
      `the plan deletes ${deletedCount} of ${formatCount(keyCount, "key")}. Check the directory and prefix, then add -force if they are correct`,
    );
  }
  return problems;
}

type Sign = "+" | "~" | "-";

function signOf({ entry, value }: Change): Sign {
  if (entry === undefined) return "+";
  return value === undefined ? "-" : "~";
}

const countOf = ({ changes }: SyncPlan, sign: Sign): number =>
  changes.filter((change) => signOf(change) === sign).length;

/**
 * Returns a line for each change, and a summary. Control characters are escaped.
 *
 * @param showsValues adds the differing lines below each changed key
 */
export function formatPlan(
  plan: SyncPlan,
  { showsValues }: { readonly showsValues: boolean },
): string {
  const lines = plan.changes.map((change) => {
    const line = `${signOf(change)} ${inline(change.key)}\n`;
    return showsValues ? line + formatValues(change) : line;
  });

  const { unchanged, extraCount } = plan;
  const counts = `${countOf(plan, "+")} to create, ${countOf(plan, "~")} to change, ${countOf(plan, "-")} to delete`;
  lines.push(`${counts}, ${unchanged.length} unchanged.\n`);
  if (extraCount > 0) {
    lines.push(
      `Keeping ${formatCount(extraCount, "key")} with no matching file. To delete, add -prune.\n`,
    );
  }
  return lines.join("");
}

function formatValues({ entry, value }: Change): string {
  if (entry === undefined || value === undefined) return "";

  const [before, after] = [linesOf(entry.Value ?? NO_BYTES), linesOf(value)];
  // Most files end with a line break, which would appear as an empty line.
  const end = before.at(-1) === "" && after.at(-1) === "" ? -1 : undefined;
  return formatDifference(before.slice(0, end), after.slice(0, end));
}
