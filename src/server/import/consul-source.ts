/**
 * The Raft state in the directory of a Consul server: the newest snapshot, the entries after it,
 * term and vote. Changes nothing.
 */
import { join } from "node:path";
import { invalidConfig } from "../../errors/index.ts";
import { noLogger, overlayDisk, type Logger, type Platform } from "../../platform/index.ts";
import { openSnapshotStore, type Entry, type Position } from "../../raft/index.ts";
import type { HardState } from "../../raft/wal/index.ts";
import { BOLT_NAME, isConsulWalFile, listNames } from "./consul-data-dir.ts";
import { openBoltLog } from "./bolt-log.ts";
import { damaged, type ConsulLog } from "./consul-log.ts";
import { openWalLog } from "./wal-log.ts";

type Machine = Pick<Platform, "clock" | "disk">;

interface ConsulSnapshot extends Position {
  readonly path: string;
  readonly sizeBytes: number;
  /** Yields the data of the snapshot, and verifies the checksum at the end. */
  read(): AsyncIterable<Uint8Array>;
}

/** The opened Raft state of a Consul server. All reads throw `wire/malformed` for damaged files. */
export interface ConsulSource extends AsyncDisposable {
  /** The path of the log store that Consul used. */
  readonly path: string;
  readonly hardState: HardState;
  readonly transactionId: bigint;
  readonly snapshot: ConsulSnapshot | undefined;
  /**
   * Yields the entries after the snapshot, without gaps. Earlier ones are left out: after Consul
   * has received a snapshot, BoltDB keeps old entries that may never have been committed.
   *
   * @param from a later index, at which the caller knows that an entry or the end of the log is
   */
  entries(from?: number): AsyncGenerator<Entry, void>;
}

/**
 * Opens the newest snapshot and the log in Consul's Raft directory.
 *
 * @param logger gets a warning for each part of the files that is left out
 * @throws {RollcallError} `wire/malformed`, `config/invalid`, `disk/failed`
 */
export async function openConsulSource(
  machine: Machine,
  raftDir: string,
  logger: Logger = noLogger,
): Promise<ConsulSource> {
  const snapshot = await findNewestSnapshot(machine, raftDir);
  const { log, path } = await openLog(machine, raftDir, logger);
  const { hardState, transactionId } = log;
  const start = snapshot ?? { index: 0, term: 0 };
  async function* entries(from = start.index + 1): AsyncGenerator<Entry, void> {
    let last: Position = { index: from - 1, term: start.term };
    let hasObsolete = false;
    for await (const entry of log.entries(from)) {
      const { index, term } = entry;
      // A snapshot from a later leader has replaced this branch of the log, and Consul has not
      // deleted it.
      if (last.index === start.index && term < start.term) {
        if (!hasObsolete) logger.warn("ignoring entries that the snapshot has replaced", { index });
        hasObsolete = true;
        continue;
      }
      if (index !== last.index + 1) {
        const range = `${last.index + 1} to ${index - 1}`;
        throw damaged(raftDir, `entries ${range} are neither in a snapshot nor in the log`);
      }
      if (hasObsolete || term < Math.max(1, last.term)) {
        throw damaged(path, `entry ${index} has term ${term}, which is out of order`);
      }
      last = entry;
      yield entry;
    }
    if (last.term > hardState.term) {
      throw damaged(path, `its term is ${hardState.term}, but the log ends in term ${last.term}`);
    }
  }
  const close = (): PromiseLike<void> => log[Symbol.asyncDispose]();
  return { path, hardState, transactionId, snapshot, entries, [Symbol.asyncDispose]: close };
}

/**
 * Selects the store as Consul does: an existing `raft.db` has precedence over
 * `raft_logstore.backend`.
 */
async function openLog(
  { disk }: Machine,
  raftDir: string,
  logger: Logger,
): Promise<{ readonly log: ConsulLog; readonly path: string }> {
  const boltPath = join(raftDir, BOLT_NAME);
  const walPath = join(raftDir, "wal");
  if (!(await listNames(disk, raftDir)).includes(BOLT_NAME)) {
    return { log: await openWalLog(disk, walPath, logger), path: walPath };
  }
  if ((await listNames(disk, walPath)).some(isConsulWalFile)) {
    await using wal = await openWalLog(disk, walPath, logger);
    await using bolt = await openBoltLog(disk, boltPath);
    if (wal.hardState.term > bolt.hardState.term) {
      throw invalidConfig(
        `it has two logs. Consul would use ${boltPath}, but ${walPath} has a later term. Move the obsolete one away`,
      );
    }
    logger.warn("ignoring the write-ahead log, as Consul does if raft.db exists", {
      path: walPath,
    });
  }
  return { log: await openBoltLog(disk, boltPath), path: boltPath };
}

/**
 * Whether a name is that of a complete snapshot: `<term>-<index>-<milliseconds>`. An incomplete one
 * has the suffix `.tmp`.
 */
export const isSnapshotName = (name: string): boolean => /^\d+-\d+-\d+$/.test(name);

/**
 * Opens Consul's newest snapshot, if there is one. Consul would use an older snapshot in place of a
 * damaged one. We do not, because the log may no longer have the entries between the two.
 */
async function findNewestSnapshot(
  { clock, disk }: Machine,
  directory: string,
): Promise<ConsulSnapshot | undefined> {
  const [name] = (await listNames(disk, join(directory, "snapshots")))
    .filter(isSnapshotName)
    .sort((a, b) => b.localeCompare(a, "en", { numeric: true }));
  if (name === undefined) return undefined;
  const path = join(directory, "snapshots", name);
  // The store would move damaged snapshots away, so it gets an overlay that leaves Consul's files
  // alone.
  const options = { clock, disk: overlayDisk(disk), logger: noLogger, directory };
  const store = await openSnapshotStore(options);
  const stored = store.all.find(({ id }) => id === name);
  if (stored === undefined) throw damaged(path, "its meta.json is missing or invalid");
  return { ...stored, path, read: () => store.read(stored) };
}
