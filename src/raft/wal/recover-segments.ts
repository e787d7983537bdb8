/**
 * Opens the segments of a log after a restart.
 *
 * They are processed in the order of their creation. A segment replaces everything in earlier ones
 * from its first index on. Entries that are missing or corrupt are reported.
 *
 * The last batch may not have been synced when the process ended, although it is readable. It is
 * therefore written and synced again. A torn or corrupt segment stays as it is: a new one follows
 * it.
 */
import { messageOf, RollcallError } from "../../errors/index.ts";
import { isUnreadable, type Disk, type DiskFile, type Logger } from "../../platform/index.ts";
import { TermIndex } from "./log-index.ts";
import type { Extent } from "./manifest.ts";
import type { FoundSegments } from "./segment-chain.ts";
import {
  HEADER_BYTES,
  parseSegmentName,
  readSegmentHeader,
  type SegmentHeader,
} from "./segment-format.ts";
import { scanSegment, type Scan } from "./segment-scan.ts";
import { Segment } from "./segment.ts";

/**
 * A bound that is above the number of entries in any segment. It limits the memory that an invalid
 * file name can make recovery allocate.
 */
const SEGMENT_ENTRIES_MAX = 10_000_000;

export interface Recovered extends FoundSegments {
  readonly terms: TermIndex;
  /** Indexes of corrupt entries, ascending. */
  readonly damaged: readonly number[];
}

interface Found {
  readonly name: string;
  readonly path: string;
  readonly file: DiskFile;
  readonly header: SegmentHeader;
}

export interface RecoverOptions {
  readonly disk: Disk;
  readonly directory: string;
  readonly logger: Logger;
  readonly extent: Extent;
}

/** Opens the segments in a directory, which must exist. Closes all files again if that fails. */
export async function recoverSegments(options: RecoverOptions): Promise<Recovered> {
  const found: Found[] = [];
  try {
    await findSegments(options, found);
    return await recover(found, options);
  } catch (error) {
    for (const { file } of found) await file[Symbol.asyncDispose]();
    throw error;
  }
}

async function recover(
  found: readonly Found[],
  { logger, extent }: RecoverOptions,
): Promise<Recovered> {
  const { current, obsolete } = separateObsolete(found, extent);
  const [first] = current;
  const terms = new TermIndex(first?.header.previousIndex ?? 0, first?.header.previousTerm ?? 0);
  const damaged: number[] = [];
  const segments: Segment[] = [];
  let isAppendable = true;
  // The segments share one buffer, or a long log would leave hundreds of megabytes of garbage.
  let spare: ArrayBufferLike | undefined;

  for (const [at, { name, path, file, header }] of current.entries()) {
    const segment = new Segment({ path, file, header });
    const { previousIndex: lastIndex, previousTerm: lastTerm = 0 } = current[at + 1]?.header ?? {};
    checkGap((lastIndex ?? 0) - segment.firstIndex, path);
    const bytes = await readSegment(file, file.sizeBytes, spare);
    spare = bytes.buffer;
    const scan = scanSegment(bytes, {
      sequence: header.sequence,
      firstIndex: segment.firstIndex,
      lastIndex,
      filledBytes:
        lastIndex === undefined && name === extent.segments.at(-1) ? extent.filledBytes : 0,
    });

    scan.offsets.forEach((offset, i) => {
      if (offset === 0) damaged.push(segment.firstIndex + i);
      segment.push(offset);
      // If the term of a segment's last entry is unreadable, take it from the header of the next
      // segment. Without a term, the end of the log would count as unknown.
      const headerTerm = segment.firstIndex + i === lastIndex ? lastTerm : 0;
      const term = scan.terms[i] ?? 0;
      terms.push(term === 0 ? headerTerm : term);
    });
    segment.end = scan.end;
    segments.push(segment);
    if (lastIndex === undefined) isAppendable = await syncLastBatch(segment, bytes, scan, logger);
  }

  return {
    segments,
    isAppendable,
    obsolete: obsolete.map((one) => new Segment(one)),
    nextSequence: (found.at(-1)?.header.sequence ?? 0) + 1,
    lastTerm: terms.term(terms.lastIndex) ?? 0,
    terms,
    damaged,
  };
}

/**
 * Reads the first bytes of a segment. The log is not repaired around a bad sector, so the error
 * tells the operator what to do.
 */
async function readSegment(
  file: DiskFile,
  sizeBytes: number,
  spare?: ArrayBufferLike,
): Promise<Uint8Array> {
  try {
    return await file.read(0, sizeBytes, spare);
  } catch (error) {
    if (!isUnreadable(error)) throw error;
    throw new RollcallError(
      "disk/failed",
      `${messageOf(error)}. Check the disk. If the other servers have a leader, ` +
        "start this one with an empty data directory. Otherwise start the others first, or restore a backup",
    );
  }
}

/**
 * Refuses a gap that is larger than a segment, because recovery needs memory for each missing
 * entry.
 */
function checkGap(entries: number, path: string): void {
  if (entries <= SEGMENT_ENTRIES_MAX) return;
  const detail = `open ${path}: ${entries} entries are missing before the next segment`;
  throw new RollcallError("disk/failed", detail);
}

/**
 * Opens the segments and deletes temporary files. A lost segment is created empty, so that its
 * entries are corrupt.
 *
 * @param found receives the segments, in the order of their sequence
 */
async function findSegments(
  { disk, directory, logger, extent }: RecoverOptions,
  found: Found[],
): Promise<void> {
  const names = ((await disk.list(directory)) ?? []).map(({ name }) => name);
  // Compaction deletes the first segments, but never the last.
  const first = extent.segments.findIndex((name) => names.includes(name));
  for (const name of [...new Set([...names, ...extent.segments.slice(first)])].sort()) {
    const path = `${directory}/${name}`;
    if (name.endsWith(".tmp")) await disk.remove(path);
    const named = parseSegmentName(name);
    if (named === undefined) continue;
    const file = await disk.open(path, { syncsEachWrite: true });
    const read = readSegmentHeader(await readSegment(file, HEADER_BYTES));
    const isHeaderValid =
      read?.sequence === named.sequence && read.previousIndex === named.previousIndex;
    if (!names.includes(name)) logger.error("a log segment is missing", { path });
    else if (!isHeaderValid) {
      logger.error("corrupt segment header; using the file name instead", { path });
    }
    found.push({ name, path, file, header: isHeaderValid ? read : named });
  }
}

/** Separates the segments that later ones have replaced completely. */
function separateObsolete(
  found: readonly Found[],
  { segments }: Extent,
): {
  readonly current: Found[];
  readonly obsolete: Found[];
} {
  let current: Found[] = [];
  for (const next of found) {
    if (next.name < (segments.at(-1) ?? "") && !segments.includes(next.name)) continue;
    const { previousIndex, isReset } = next.header;
    const stays = isReset
      ? []
      : current.filter(({ header }) => header.previousIndex < previousIndex);
    current = [...stays, next];
  }
  return { current, obsolete: found.filter((one) => !current.includes(one)) };
}

/**
 * Makes the last batch of a segment durable, and removes a torn write after it.
 *
 * @returns whether the segment can be appended to
 */
async function syncLastBatch(
  { file, path, end, isDamaged }: Segment,
  bytes: Uint8Array,
  { lastBatch, tornBytes, offsets }: Scan,
  logger: Logger,
): Promise<boolean> {
  if (tornBytes > 0 && !isDamaged) {
    logger.warn("removed a torn write", { path, entries: offsets.length, bytes: tornBytes });
  }
  const written = bytes.subarray(lastBatch.start, Math.min(end, lastBatch.end));
  if (written.length > 0) await file.write(lastBatch.start, written);
  await file.sync();
  const hasHeader = readSegmentHeader(bytes) !== undefined;
  return hasHeader && !isDamaged && tornBytes === 0 && lastBatch.end === end;
}
