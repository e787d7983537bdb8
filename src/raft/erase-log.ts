/**
 * Removes a prefix of the log from the disk, with every other file that was made from it.
 *
 *     close the segment ─► snapshot ─► verify it ─► delete segments ─► older snapshots ─► damaged/
 *
 * Nothing is deleted before a verified snapshot covers it, so a crash at any step loses no entry.
 * Each step skips what is already done, so the caller repeats the call after an error or a restart.
 */
import { RollcallError } from "../errors/index.ts";
import type { RaftOptions } from "./api.ts";
import type { Applier } from "./applier.ts";
import type { Index } from "./core/entry.ts";
import type { RaftLog } from "./core/raft-log.ts";
import { damagedDirectoryOf } from "./snapshots/snapshot-store.ts";
import type { Snapshotter } from "./snapshots/snapshotter.ts";

const APPLY_WAIT_MS = 100;

export interface EraseParts {
  readonly log: Pick<RaftLog, "snapshot">;
  readonly snapshotter: Pick<Snapshotter, "take" | "idle">;
  readonly applier: Pick<Applier<unknown>, "applied">;
  /** Throws if the server has stopped, or is damaged and may still need its files. */
  readonly requireIntact: () => void;
  /** Makes the core send a snapshot in place of the entries up to an index. */
  readonly forgetThrough: (index: Index) => void;
}

/**
 * Deletes the entries up to `index`, the snapshots before it, and the files that repairs have set
 * aside.
 *
 * @param index an applied index
 */
export async function eraseLog(
  { wal, snapshots, clock, disk, directory }: RaftOptions<unknown>,
  { log, applier, snapshotter, requireIntact, forgetThrough }: EraseParts,
  index: Index,
): Promise<void> {
  // Only whole segments can be deleted, so the snapshot must also cover the rest of the segment.
  // That end is read again after each pause, because a new leader can truncate the segment.
  let through: Index;
  for (;;) {
    requireIntact();
    through = await wal.closeSegment(index);
    if (applier.applied.index >= through) break;
    await new Promise<void>((resolve) => clock.after(APPLY_WAIT_MS, resolve));
  }
  await snapshotter.idle();

  // The newest snapshot can be the backup of a restore that is about to fail, so this looks for the
  // one that the log continues.
  const findCovering = () =>
    snapshots.all.find((stored) => stored.index >= through && stored.index === log.snapshot.index);
  requireIntact();
  const snapshot = findCovering() ?? (await snapshotter.take());
  if (snapshot.index < through || !(await snapshots.verify(snapshot))) {
    throw new RollcallError("disk/failed", `cannot verify snapshot ${snapshot.id}`);
  }

  requireIntact();
  forgetThrough(through);
  await wal.dropThrough(through);
  await snapshots.removeBefore(index);

  const aside = damagedDirectoryOf(directory);
  for (const { name } of (await disk.list(aside)) ?? []) {
    requireIntact();
    await disk.remove(`${aside}/${name}`);
  }
}
