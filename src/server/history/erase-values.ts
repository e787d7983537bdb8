/** Removes the previous values that purges cover from a journal, and keeps everything else. */
import { forEachInSteps, runInPortions, type Steps } from "../../collections/index.ts";
import type { RecordedChange } from "../state/index.ts";
import type { JournalFiles } from "./journal-files.ts";
import { decodeEntries, isIntact, type QueuedEntry } from "./journal-format.ts";
import {
  encodeSegment,
  type EncodedSegment,
  type Journal,
  type Pause,
  type Segment,
} from "./journal.ts";
import { isErasedBy, type PurgeRecord } from "./purge-record.ts";
import { withoutValue } from "./reduce-entries.ts";

interface EraseOptions {
  readonly files: JournalFiles | undefined;
  readonly pause: Pause;
}

/**
 * Rewrites each segment that has a purged value, and replaces its file.
 *
 * @throws {RollcallError} `disk/failed` if a file may still have such a value
 */
export async function eraseValues(
  journal: Journal,
  purges: readonly PurgeRecord[],
  { files, pause }: EraseOptions,
): Promise<void> {
  const throughIndex = purges.reduce((highest, { index }) => Math.max(highest, index), 0);
  while (journal.encodeNext()) await pause();

  const clean = new WeakSet<Segment>();
  const findNext = () =>
    journal.segments.find((one) => one.afterIndex < throughIndex && !clean.has(one));

  for (let segment; (segment = findNext()) !== undefined; await pause()) {
    const { sizeBytes } = segment;
    const file = segment.bytes ?? (await files?.readOrThrow(journal.name, segment));
    const erased = file && (await runInPortions(withoutPurged(file, purges), pause));
    // The journal can have extended, reduced or deleted the segment in the meantime.
    if (!journal.segments.includes(segment) || segment.sizeBytes !== sizeBytes) continue;
    clean.add(segment);
    if (erased === undefined) continue;

    if (segment !== journal.segments.at(-1)) erased.usage.close();
    const unwritten = { sizeBytes: erased.bytes.length, writtenBytes: 0, isRewritten: true };
    const rewritten = { ...segment, ...erased, ...unwritten };
    journal.segments = journal.segments.with(journal.segments.indexOf(segment), rewritten);
    clean.add(rewritten);
    // A disk that fails must not keep the other values readable, so only the last sync throws.
    await files?.sync();
    journal.trim();
  }
  await files?.syncOrThrow();
}

/** Returns the content of a segment without the purged values; undefined if it has none. */
function* withoutPurged(
  file: Uint8Array,
  purges: readonly PurgeRecord[],
): Steps<EncodedSegment | undefined> {
  // The unreadable rest of a damaged file can have any value, so it is dropped too.
  let hasChanged = !isIntact(file);
  const entries: QueuedEntry[] = [];
  for (const entry of decodeEntries(file)) {
    const changes: RecordedChange[] = [];
    yield* forEachInSteps(entry.changes, (change) => {
      const isErased =
        change.previous !== undefined &&
        purges.some((purge) => isErasedBy(purge, change.Name, entry.index));
      hasChanged ||= isErased;
      changes.push(isErased ? withoutValue(change) : change);
    });
    entries.push({ ...entry, changes });
  }
  return hasChanged ? yield* encodeSegment(entries) : undefined;
}
