/**
 * Detects the exclusive lock of another program on a file (flock(2)). Node has no call for it.
 *
 * The program `flock` of util-linux or BusyBox asks the kernel, and so finds the locks of all
 * containers. Without it, /proc/locks lists the locks of the processes in this PID namespace: it
 * can prove a lock, but not its absence.
 */
import { promises as fs } from "node:fs";
import { diskError } from "../go-errors.ts";

const CONFLICT_EXIT_CODE = 1;
const TIMEOUT_MS = 10_000;

/**
 * Resolves to whether another program has locked a file, or to undefined if that cannot be found
 * out. Implements `Disk.isLocked`.
 */
export async function isLocked(path: string): Promise<boolean | undefined> {
  try {
    await using file = await fs.open(path, "r");
    return (await askFlock(file.fd)) ?? ((await isInProcLocks(file)) || undefined);
  } catch (error) {
    throw diskError("open", path, error);
  }
}

/** Takes a shared lock, which ends when the caller closes the descriptor. */
function askFlock(descriptor: number): Promise<boolean | undefined> {
  // Windows has no `flock`, and would run a file with that name from the working directory.
  if (process.platform === "win32") return Promise.resolve(undefined);

  return new Promise((resolve) => {
    const child = process.getBuiltinModule("node:child_process").spawn("flock", ["-sn", "0"], {
      stdio: [descriptor, "ignore", "pipe"],
      timeout: TIMEOUT_MS,
    });
    // BusyBox has one exit code for conflicts and errors, and prints only errors.
    let hasError = false;
    child.stderr?.on("data", () => (hasError = true));
    child.on("error", () => resolve(undefined));
    child.on("close", (code) => {
      if (code === 0) resolve(false);
      else resolve(code === CONFLICT_EXIT_CODE && !hasError ? true : undefined);
    });
  });
}

/**
 * Whether `/proc/locks` lists a lock on the file. A line there is
 * `1: FLOCK ADVISORY WRITE 4711 fd:01:1234 0 EOF`, with the device in hexadecimal, followed by the
 * inode.
 */
async function isInProcLocks(file: fs.FileHandle): Promise<boolean> {
  const { dev, ino } = await file.stat({ bigint: true });
  const major = (dev >> 8n) & 0xfffn;
  const minor = (dev & 0xffn) | ((dev >> 12n) & 0xfff00n);
  const device = [major, minor].map((part) => part.toString(16).padStart(2, "0")).join(":");
  const locks = await fs.readFile("/proc/locks", "utf8").catch(() => "");
  return new RegExp(`FLOCK +ADVISORY +WRITE +\\S+ ${device}:${ino} `).test(locks);
}
