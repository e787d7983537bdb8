/**
 * The durable mark of a damaged server. It is written before a repair removes the evidence, and deleted when the repair is complete.
 * There are two copies: `damage.json`, and `lost.json`, whose `index` and `term` Rollcall 1.0.0 also obeys.
 */
import type { Disk } from "../platform/index.ts";
import { BEFORE_FIRST, UNKNOWN_INDEX, type Position, type Term } from "./entry.ts";
import { decodeCheckedJson, encodeCheckedJson } from "./wal/index.ts";

export interface DamageMark {
  readonly reason: string;
  /** See `CoreStart.lost`. */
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

const NAMES = ["damage.json", "lost.json"] as const;

export const NO_DAMAGE: DamageMark = {
  reason: "entries of its log were lost",
  lost: BEFORE_FIRST,
  isStateWrong: false,
  discards: 0,
};

/** @param term the server's current term, which bounds the loss if both copies are unreadable */
export async function readDamageMark(
  { disk, directory }: Location,
  term: Term,
): Promise<DamageMark | undefined> {
  let exists = false;
  for (const name of NAMES) {
    const bytes = await disk.read(`${directory}/${name}`);
    exists ||= bytes !== undefined;
    const stored = decodeCheckedJson(bytes, (old) => Object.keys(old).join() === "index,term");
    if (stored === undefined) continue;
    const { index, term: lostTerm, ...rest } = stored as Position;
    return { ...NO_DAMAGE, ...rest, lost: { index, term: lostTerm } };
  }
  if (!exists) return undefined;
  const reason = "the record of an earlier damage is unreadable";
  return { reason, lost: { index: UNKNOWN_INDEX, term }, isStateWrong: true, discards: 0 };
}

export async function saveDamageMark(
  { disk, directory }: Location,
  { lost: { index, term }, ...rest }: DamageMark,
): Promise<void> {
  const bytes = encodeCheckedJson({ index, term, ...rest });
  for (const name of NAMES) await disk.replace(`${directory}/${name}`, bytes);
}

export async function clearDamageMark({ disk, directory }: Location): Promise<void> {
  for (const name of NAMES.toReversed()) await disk.remove(`${directory}/${name}`);
}

/** Returns the directory of the files that a repair has set aside. */
export const damagedDirectoryOf = (directory: string): string => `${directory}/damaged`;
