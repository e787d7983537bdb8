/**
 * Exclusive use of a directory. Node has no file locks, so each process first announces itself in
 * `<directory>/agent.lock/`, then looks for others. Of two processes, at least one sees the other,
 * so never both hold the lock.
 *
 *     <id>         the process, as JSON
 *     <id>.sock    a Unix socket on which it listens; on Windows a named pipe
 *
 * The kernel closes the socket when the process ends, and connects containers that share the
 * directory. A process on another machine cannot be reached this way: it must reset the
 * modification time of its file when a newcomer changes it.
 */
import { promises as fs } from "node:fs";
import type { Server } from "node:net";
import { hostname } from "node:os";
import { join } from "node:path";
import { messageOf, RollcallError } from "../../errors/index.ts";
import { diskError, errnoOf } from "../go-errors.ts";

const LOCK_DIRECTORY = "agent.lock";
const SOCKET_SUFFIX = ".sock";
const ID_BYTES = 8;
/**
 * The maximum length of a socket's path. The shortest limit of the supported systems is 104 bytes,
 * including the final zero.
 */
const SOCKET_PATH_BYTES_MAX = 103;
const BOOT_ID = "/proc/sys/kernel/random/boot_id";

/** The timing of the test for a live process that cannot be reached through its socket. */
const TIMING = {
  /** Interval at which a holder looks at its file, which takes three calls on other threads. */
  answerIntervalMs: 2000,
  /** The time after which a holder that has not answered counts as ended. */
  answerTimeoutMs: 6000,
};
const POLL_MS = 100;
/**
 * The modification time with which a newcomer asks whether the holder of the lock is alive. It sets
 * this time on the holder's file. It is 2000-01-01, which every file system can store.
 */
const CHALLENGE_S = 946_684_800;
/**
 * The longest random delay before another attempt. Two processes that start together both withdraw
 * and try again.
 */
const RETRY_MAX_MS = 500;
const RETRY_TOTAL_MS = 10_000;

interface Process {
  readonly pid: number;
  readonly hostname: string;
  /** An ID that differs between machines, and on Linux also between boots of one machine. */
  readonly machine: string;
  readonly startedAt: string;
  /** Whether the process holds the lock. It is false while the process looks for other holders. */
  readonly isHolder: boolean;
}

/** Locks a directory for this process, until the result is disposed. Implements `Disk.lock`. */
export async function lockDirectory(
  directory: string,
  onLost: (message: string) => void,
  { answerIntervalMs, answerTimeoutMs } = TIMING,
): Promise<AsyncDisposable> {
  let own = await acquire(directory, answerTimeoutMs);
  let isReleased = false;
  let answering: Promise<void> | undefined;
  const answer = async (): Promise<void> => {
    if (await own.answer()) return;
    // The file is missing. Another process has taken the directory, or somebody has deleted old
    // files.
    await own.remove();
    try {
      own = await acquire(directory, answerTimeoutMs);
    } catch (error) {
      if (errnoOf((error as Error).cause) === "ENOENT") return;
      clearInterval(timer);
      if (!isReleased) onLost(messageOf(error));
    }
  };
  const timer = setInterval(() => {
    answering ??= answer().finally(() => (answering = undefined));
  }, answerIntervalMs).unref();
  return {
    [Symbol.asyncDispose]: async () => {
      isReleased = true;
      clearInterval(timer);
      await answering;
      await own.remove();
    },
  };
}

/**
 * Takes the lock of a directory, unless another running process holds it.
 *
 * @throws {RollcallError} `disk/failed`
 */
async function acquire(directory: string, answerTimeoutMs: number): Promise<Announcement> {
  const locks = join(directory, LOCK_DIRECTORY);
  const endsAt = performance.now() + RETRY_TOTAL_MS;
  for (;;) {
    const own = await Announcement.create(locks);
    let other: Partial<Process> | undefined;
    try {
      other = await findOther(locks, own, answerTimeoutMs);
      if (other === undefined) {
        await own.write(true);
        return own;
      }
    } catch (error) {
      await own.remove();
      throw diskError("lock", directory, error);
    }
    await own.remove();
    if (other.isHolder === true || performance.now() > endsAt) throw inUseError(directory, other);
    await sleep(Math.random() * RETRY_MAX_MS);
  }
}

function inUseError(directory: string, { pid, hostname: host, startedAt }: Partial<Process>) {
  const holder = pid === undefined ? "another process" : `process ${pid} on host ${host}`;
  const since = startedAt === undefined ? "" : `, started at ${startedAt}`;
  const detail = `the data directory ${directory} is in use by ${holder}${since}. Stop it, or set another data_dir`;
  return new RollcallError("disk/failed", detail);
}

/** The files of this process. */
class Announcement {
  // Loaded on first use: most commands lock nothing.
  readonly id = process.getBuiltinModule("node:crypto").randomBytes(ID_BYTES).toString("hex");
  readonly machine: string;
  readonly #path: string;
  readonly #server: Server;

  private constructor(locks: string, machine: string) {
    this.machine = machine;
    this.#path = join(locks, this.id);
    const { createServer } = process.getBuiltinModule("node:net");
    this.#server = createServer((socket) => socket.destroy()).unref();
  }

  /**
   * Creates the file with which this process announces that it wants the lock.
   *
   * @throws {RollcallError} `disk/failed`
   */
  static async create(locks: string): Promise<Announcement> {
    const own = new Announcement(locks, await machineId());
    try {
      await fs.mkdir(locks).catch((error: unknown) => {
        if (errnoOf(error) !== "EEXIST") throw error;
      });
      // Listen before the file is written, so that a file without a reachable socket always belongs
      // to a process that has ended.
      await own.#listen(socketPath(locks, own.id));
      await own.write(false);
      return own;
    } catch (error) {
      await own.remove();
      throw diskError("lock", locks, error);
    }
  }

  async write(isHolder: boolean): Promise<void> {
    const { machine } = this;
    const startedAt = new Date(performance.timeOrigin).toISOString();
    const record: Process = {
      pid: process.pid,
      hostname: hostname(),
      machine,
      startedAt,
      isHolder,
    };
    try {
      await fs.writeFile(this.#path, `${JSON.stringify(record)}\n`);
    } catch (error) {
      // An agent must be able to start on a full disk. An empty file is an announcement too.
      if (errnoOf(error) !== "ENOSPC") throw error;
    }
  }

  /** Shows a newcomer that this process runs. Returns false if the file is missing. */
  async answer(): Promise<boolean> {
    try {
      if ((await modifiedMs(this.#path)) === CHALLENGE_S * 1000) {
        const now = new Date();
        await fs.utimes(this.#path, now, now);
      }
      return true;
    } catch (error) {
      return errnoOf(error) !== "ENOENT";
    }
  }

  async remove(): Promise<void> {
    await fs.rm(this.#path, { force: true }).catch(ignore);
    // Closing the server also deletes the socket's file.
    await new Promise<void>((resolve) => this.#server.close(() => resolve()));
  }

  /**
   * Listens on the socket that shows that this process lives. If that fails, the modification time
   * decides instead: some file systems have no sockets, and a socket's path cannot be long.
   */
  #listen(path: string): Promise<void> {
    if (Buffer.byteLength(path) > SOCKET_PATH_BYTES_MAX) return Promise.resolve();
    return new Promise((resolve) => {
      this.#server.on("error", () => resolve());
      // Another user must be able to find out whether this process runs.
      this.#server.listen({ path, readableAll: true, writableAll: true }, () => resolve());
    });
  }
}

/**
 * Returns another process that uses the directory, and deletes the files of those that have ended.
 */
async function findOther(
  locks: string,
  own: Announcement,
  answerTimeoutMs: number,
): Promise<Partial<Process> | undefined> {
  for (const id of await fs.readdir(locks)) {
    if (id === own.id || id.endsWith(SOCKET_SUFFIX)) continue;
    const path = join(locks, id);
    const other = await readProcess(path);
    if (other === undefined) continue;
    const state = await socketState(socketPath(locks, id));
    const hasEnded = state === "closed" && other.machine === own.machine;
    if (state === "open" || (!hasEnded && (await answers(path, answerTimeoutMs)))) {
      // Read the file again, because the other process may have become the holder meanwhile.
      return (await readProcess(path)) ?? other;
    }
    await fs.rm(join(locks, `${id}${SOCKET_SUFFIX}`), { force: true });
    await fs.rm(path, { force: true });
  }
  return undefined;
}

/**
 * Reads which process has written a lock file. Returns undefined if the file is missing, and
 * nothing about the process if it is incomplete.
 */
async function readProcess(path: string): Promise<Partial<Process> | undefined> {
  try {
    return JSON.parse(await fs.readFile(path, "utf8")) as Partial<Process>;
  } catch (error) {
    if (errnoOf(error) === "ENOENT") return undefined;
    if (error instanceof SyntaxError) return {};
    throw error;
  }
}

function socketState(path: string): Promise<"open" | "closed" | "unknown"> {
  if (Buffer.byteLength(path) > SOCKET_PATH_BYTES_MAX) return Promise.resolve("unknown");
  return new Promise((resolve) => {
    const socket = process.getBuiltinModule("node:net").connect(path);
    socket.on("connect", () => {
      socket.destroy();
      resolve("open");
    });
    socket.on("error", (error) => {
      const isClosed = errnoOf(error) === "ECONNREFUSED";
      // Windows deletes a named pipe when its process ends.
      const isDeleted = errnoOf(error) === "ENOENT" && process.platform === "win32";
      resolve(isClosed || isDeleted ? "closed" : "unknown");
    });
  });
}

/** Whether the process resets the modification time of its file. */
async function answers(path: string, timeoutMs: number): Promise<boolean> {
  try {
    await fs.utimes(path, CHALLENGE_S, CHALLENGE_S);
    for (let waitedMs = 0; waitedMs < timeoutMs; waitedMs += POLL_MS) {
      await sleep(POLL_MS);
      if ((await modifiedMs(path)) !== CHALLENGE_S * 1000) return true;
    }
    return false;
  } catch (error) {
    if (errnoOf(error) === "ENOENT") return false;
    throw error;
  }
}

/**
 * Returns the modification time of a file. It opens the file, because network file systems return
 * old attributes otherwise.
 */
async function modifiedMs(path: string): Promise<number> {
  const file = await fs.open(path, "r");
  try {
    return (await file.stat()).mtimeMs;
  } finally {
    await file.close();
  }
}

function socketPath(locks: string, id: string): string {
  if (process.platform === "win32") return `\\\\.\\pipe\\rollcall-${id}`;
  return join(locks, `${id}${SOCKET_SUFFIX}`);
}

async function machineId(): Promise<string> {
  const bootId = await fs.readFile(BOOT_ID, "utf8").catch(() => "");
  return bootId.trim() || hostname();
}

function sleep(delayMs: number): Promise<void> {
  return new Promise((resolve) => {
    setTimeout(resolve, delayMs);
  });
}

function ignore(): void {}
