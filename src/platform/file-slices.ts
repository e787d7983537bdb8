/** Reads and writes files that are too large to hold in memory, such as backups. */
import type { DiskFile, Platform } from "./platform.ts";

const SLICE_BYTES = 256 * 1024;
/**
 * The number of written bytes after which the file is synced. Unsynced bytes count against the
 * memory limit of a container, and one long sync would delay the syncs of the Raft log.
 */
const UNSYNCED_BYTES_MAX = 8 * 1024 * 1024;

/** Yields the content of a file from its start. */
export async function* slicesOfFile(file: DiskFile): AsyncGenerator<Uint8Array, void> {
  for (let at = 0; ;) {
    const slice = await file.read(at, SLICE_BYTES);
    if (slice.length === 0) return;
    at += slice.length;
    yield slice;
  }
}

/**
 * Replaces a file atomically with content that arrives in slices. An error of `slices` or `verify`
 * passes through, and leaves the old file.
 *
 * @param verify reads the new content from the disk, before it replaces the old one
 */
export async function replaceWithSlices(
  { disk, random }: Pick<Platform, "disk" | "random">,
  path: string,
  slices: AsyncIterable<Uint8Array>,
  verify?: (written: AsyncIterable<Uint8Array>) => Promise<void>,
): Promise<void> {
  const temporary = `${path}.${Buffer.from(random.bytes(6)).toString("hex")}.tmp`;
  try {
    {
      await using file = await disk.open(temporary);
      let syncedBytes = 0;
      for await (const slice of slices) {
        await file.write(file.sizeBytes, slice);
        if (file.sizeBytes - syncedBytes < UNSYNCED_BYTES_MAX) continue;
        await file.sync();
        syncedBytes = file.sizeBytes;
      }
      await file.sync();
      await verify?.(slicesOfFile(file));
    }
    await disk.rename(temporary, path, { isDurable: true });
  } catch (error) {
    await disk.remove(temporary).catch(() => undefined);
    throw error;
  }
}
