/**
 * Tells a first installation from the loss of a cluster. Servers that have lost their disks look
 * new, and so does a copy of the directory from before the creation. So a datacenter counts as new
 * only for a day, and only in the directory in which it was added. That directory has an empty
 * marker file until the creation, and its record has that file's identity on the disk.
 */
import type { Disk, Platform } from "../../../platform/index.ts";
import { changeDirectory, writeFile, writeRecord } from "./change-directory.ts";
import type { ClusterDirectory } from "./cluster-directory.ts";
import { readOptionalFile } from "./read-files.ts";

type DiskAndClock = Pick<Platform, "disk" | "clock">;

const NEW_FILES_MS = 24 * 3_600_000;

const markerOf = (root: string, datacenter: string): string => `${root}/.new-${datacenter}`;

/** Records that a datacenter has no cluster yet. Call it within `changeDirectory`. */
export async function recordNew(
  { disk, clock }: DiskAndClock,
  root: string,
  datacenter: string,
): Promise<void> {
  await writeFile(disk, markerOf(root, datacenter), "");
  const identity = (await disk.identityOf(markerOf(root, datacenter))) ?? "";
  await writeRecord(disk, root, ({ addedAtMs, markers, created }) => ({
    addedAtMs: { ...addedAtMs, [datacenter]: Math.floor(clock.wallMs()) },
    markers: { ...markers, [datacenter]: identity },
    created: created.filter((one) => one !== datacenter),
  }));
}

/** Records that a datacenter has a cluster. */
export const recordCreated = (
  platform: DiskAndClock,
  root: string,
  datacenter: string,
): Promise<void> =>
  changeDirectory(platform, root, async () => {
    await writeRecord(platform.disk, root, ({ created }) => ({
      created: [...new Set([...created, datacenter])],
    }));
    await removeMarker(platform.disk, root, datacenter);
  });

/** Ends the time in which a datacenter counts as new. */
export async function removeMarker(disk: Disk, root: string, datacenter: string): Promise<void> {
  // A copy that was made with hard links shares the file, and gets this content too.
  await disk.append(markerOf(root, datacenter), Buffer.from("used\n"));
  await disk.remove(markerOf(root, datacenter));
}

/** Returns why the operator must ask for an empty cluster. */
export async function validateNew(
  { disk, clock }: DiskAndClock,
  { root, record }: ClusterDirectory,
  datacenter: string,
): Promise<string | undefined> {
  const identity = await disk.identityOf(markerOf(root, datacenter));
  const isEmpty = (await readOptionalFile(disk, markerOf(root, datacenter))) === "";
  const isOriginal = isEmpty && identity !== undefined && identity === record.markers[datacenter];
  const ageMs = Math.abs(clock.wallMs() - (record.addedAtMs[datacenter] ?? Infinity));
  if (isOriginal && ageMs < NEW_FILES_MS) return undefined;

  const reason = isOriginal ? "are more than a day old" : "are a copy";
  return `The files of ${datacenter} in ${root} ${reason}, so they can't show that it never had a cluster. If you've lost that cluster, restore a backup (docs/runbooks/restore.md#after-losing-all-servers). To create an empty cluster, pass -new-cluster to rollcall secure push or rollcall secure create-tokens.`;
}
