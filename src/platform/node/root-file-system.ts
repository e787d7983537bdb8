/** The size and use of the machine's root file system. */
import type { FileSystemUsage } from "../platform.ts";

/** The usual file systems by their numbers in statfs(2) of Linux. ext4 has the number of ext2. */
const TYPE_NAMES: ReadonlyMap<number, string> = new Map([
  [0xef53, "ext2/ext3"],
  [0x58465342, "xfs"],
  [0x9123683e, "btrfs"],
  [0x2fc12fc1, "zfs"],
  [0x01021994, "tmpfs"],
  [0x6969, "nfs"],
]);

/** Returns the type, the size and the use of the root file system. */
export async function readRootFileSystem(): Promise<FileSystemUsage> {
  const { statfs } = process.getBuiltinModule("node:fs/promises");
  const { type, bsize, blocks, bfree, bavail, files, ffree } = await statfs("/");
  return {
    type: TYPE_NAMES.get(type) ?? "",
    totalBytes: blocks * bsize,
    usedBytes: (blocks - bfree) * bsize,
    freeBytes: bavail * bsize,
    inodeCount: files,
    freeInodeCount: ffree,
  };
}
