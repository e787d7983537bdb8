/**
 * The durable mark of a damaged server. It is written before a repair removes the evidence, and
 * deleted when the repair is complete.
 *
 * It is stored in two files. Without the mark, a truncated log looks complete, and the server could
 * elect a leader that lacks acknowledged entries. So the loss of one file must not remove it.
 */
import { readReplaceable, type Disk } from "../../platform/index.ts";
import { BEFORE_FIRST, UNKNOWN_INDEX, type Position, type Term } from "../core/entry.ts";
import { decodeCheckedJson, encodeCheckedJson } from "../wal/index.ts";

export interface DamageMark {
  readonly reason: string;
  /** The last entry that this server may have acknowledged and then lost. See `CoreStart.lost`. */
  readonly lost: Position;
  /** The snapshots may contain a wrong state, and must be replaced by the leader's. */
  readonly isStateWrong: boolean;
  /** How often the server has discarded its state during this repair. */
  readonly discards: number;
}

export interface Location {
  readonly disk: Disk;
  readonly directory: string;
}

/** The files in the order of writing. `damage.json` counts, unless it is missing or unreadable. */
const FILES = ["damage-copy.json", "damage.json"];

export const NO_DAMAGE: DamageMark = {
  reason: "entries of its log were lost",
  lost: BEFORE_FIRST,
  isStateWrong: false,
  discards: 0,
};

/**
 * Reads the mark that says that this server is damaged, if there is one.
 *
 * @param term the server's current term, which bounds the loss if the mark is unreadable
 */
export async function readDamageMark(
  { disk, directory }: Location,
  term: Term,
): Promise<DamageMark | undefined> {
  let hasFile = false;
  for (const name of FILES.toReversed()) {
    const bytes = await readReplaceable(disk, `${directory}/${name}`);
    hasFile ||= bytes !== undefined;
    const stored = decodeCheckedJson(bytes) as Position | undefined;
    if (stored === undefined) continue;
    const { index, term: lostTerm, ...rest } = stored;
    return { ...NO_DAMAGE, ...rest, lost: { index, term: lostTerm } };
  }
  if (!hasFile) return undefined;

  const reason = "the record of an earlier damage is unreadable";
  return { reason, lost: { index: UNKNOWN_INDEX, term }, isStateWrong: true, discards: 0 };
}

export async function saveDamageMark(
  { disk, directory }: Location,
  { lost: { index, term }, ...rest }: DamageMark,
): Promise<void> {
  const bytes = encodeCheckedJson({ index, term, ...rest });
  for (const name of FILES) await disk.replace(`${directory}/${name}`, bytes);
}

export async function clearDamageMark({ disk, directory }: Location): Promise<void> {
  for (const name of FILES) await disk.remove(`${directory}/${name}`);
}
