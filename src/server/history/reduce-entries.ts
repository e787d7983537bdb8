/** Makes entries smaller in two ways: by dropping their previous values, or by summarizing their names as prefixes with counts. */
import { commonLengthOf, eventOf, type RecordedChange } from "../state/index.ts";
import { writerOf, type QueuedEntry } from "./journal-format.ts";

/**
 * The text in the field `gap` of a summary, which is an entry that has only prefixes of the changed names. A summary counts as a
 * gap, but only for the names that start with one of its prefixes.
 */
export const SUMMARIZED = "a heavy writer's changes are known only by prefixes";
/**
 * The most prefixes in a summary, for each kind of record. With a single prefix, a writer of `a/` and `z/` would get the empty
 * prefix, and so would seem to have changed everybody's keys.
 */
const PREFIXES_MAX = 8;
const PREFIX_MAX_CHARS = 128;

export const withoutValue = (change: RecordedChange): RecordedChange =>
  change.previous === undefined ? change : { ...change, previous: undefined };

/** Summarizes changes as a few prefixes, each with a `count`. Every name in `changes` starts with one of the prefixes. */
export function summarize(changes: readonly RecordedChange[]): RecordedChange[] {
  return [...new Set(changes.map(({ Kind }) => Kind))].flatMap((kind) => {
    const sorted = changes
      .filter(({ Kind }) => Kind === kind)
      .sort((a, b) => (a.Name < b.Name ? -1 : Number(a.Name > b.Name)));
    // The sorted names are split into at most `PREFIXES_MAX` groups, at the places where two neighboring names have the shortest
    // common prefix. Each group is then replaced by the prefix that its names share.
    const lengths = sorted.map(({ Name }, at) =>
      Math.min(commonLengthOf(Name, sorted[at - 1]?.Name ?? ""), PREFIX_MAX_CHARS),
    );
    const minLength = Uint8Array.from(lengths).sort()[PREFIXES_MAX] ?? PREFIX_MAX_CHARS;
    const groups: { name: string; count: number; IsRecursive: boolean }[] = [];
    for (const [at, { Name, count = 1, IsRecursive }] of sorted.entries()) {
      const [last, length = 0] = [groups.at(-1), lengths[at]];
      if (last === undefined || (length < minLength && Name !== sorted[at - 1]?.Name))
        groups.push({ name: Name.slice(0, PREFIX_MAX_CHARS), count, IsRecursive });
      else {
        last.name = last.name.slice(0, length);
        last.count += count;
        last.IsRecursive ||= IsRecursive;
      }
    }
    // A prefix can end in the middle of a surrogate pair. Half a pair cannot be stored as UTF-8, so it is removed.
    return groups.map(({ name, ...rest }) => ({
      ...eventOf(kind, "changed", name.replace(/[\ud800-\udbff]$/, "")),
      ...rest,
    }));
  });
}

export const dropValues = (entries: readonly QueuedEntry[], writers: ReadonlySet<string>) =>
  entries.map((entry) =>
    writers.has(writerOf(entry.author))
      ? { ...entry, changes: entry.changes.map(withoutValue) }
      : entry,
  );

/**
 * Replaces each run of successive entries of these writers, including earlier summaries in the run, by one summary with the time
 * of its last entry.
 */
export function mergeEntries(entries: readonly QueuedEntry[], writers: ReadonlySet<string>) {
  const isMerged = ({ gap, author, changes }: QueuedEntry): boolean =>
    gap === "" ? changes.length === 0 || writers.has(writerOf(author)) : gap === SUMMARIZED;
  const runs: QueuedEntry[][] = [];
  for (const entry of entries) {
    const last = runs.at(-1)?.at(-1);
    // Entries that do not follow each other must stay apart, so that readers detect the loss between them.
    if (last?.index === entry.afterIndex && isMerged(last) && isMerged(entry))
      runs.at(-1)?.push(entry);
    else runs.push([entry]);
  }
  return runs.flatMap((run): readonly QueuedEntry[] => {
    const written = run.filter(({ changes }) => changes.length > 0);
    const [first, last] = [run[0] as QueuedEntry, run.at(-1) as QueuedEntry];
    if (!isMerged(first) || written.length === 0) return run;
    const hasOneWriter = new Set(written.map(({ author }) => writerOf(author))).size === 1;
    const leastKnown = written.findLast(({ author }) => author?.isCallerUnknown) ?? written.at(-1);
    const author = hasOneWriter ? leastKnown?.author : undefined;
    const changes = summarize(written.flatMap((entry) => entry.changes));
    return [{ ...last, afterIndex: first.afterIndex, gap: SUMMARIZED, author, changes }];
  });
}
