/**
 * Reads Consul's `raft.db` (hashicorp/raft-boltdb). Bucket `logs` has the entries in msgpack by
 * their indexes, and bucket `conf` has term and vote. Indexes and terms have 8 bytes, big endian.
 */
import { messageOf } from "../../errors/index.ts";
import type { Disk } from "../../platform/index.ts";
import type { Entry, Index } from "../../raft/index.ts";
import { decodeLogEntry, type LogEntry } from "../../raft/wire/index.ts";
import { BoltFile } from "./bolt-file.ts";
import { damaged, decodeHardState, toEntry, type ConsulLog } from "./consul-log.ts";

/**
 * Opens the log in Consul's BoltDB file.
 *
 * @throws {RollcallError} `wire/malformed`, `disk/failed`
 */
export function openBoltLog(disk: Disk, path: string): Promise<ConsulLog> {
  return BoltFile.open(disk, path, async (bolt) => ({
    hardState: decodeHardState(path, await bolt.values("conf"), (bytes) => bytes.readBigUInt64BE()),
    transactionId: bolt.transactionId,
    entries: (from) => readEntries(bolt, path, from),
    [Symbol.asyncDispose]: () => bolt[Symbol.asyncDispose](),
  }));
}

async function* readEntries(
  bolt: BoltFile,
  path: string,
  from: Index,
): AsyncGenerator<Entry, void> {
  const fromKey = Buffer.alloc(8);
  fromKey.writeBigUInt64BE(BigInt(from));
  for await (const { key, value } of bolt.pairs("logs", fromKey)) {
    if (key.length !== 8) throw damaged(path, "the key of an entry is invalid");
    const index = Number(key.readBigUInt64BE());
    let entry: LogEntry;
    try {
      entry = decodeLogEntry(value);
    } catch (error) {
      throw damaged(path, `entry ${index} is invalid: ${messageOf(error)}`);
    }
    if (entry.Index !== index) throw damaged(path, `entry ${index} has the index ${entry.Index}`);
    yield toEntry(path, entry);
  }
}
