/**
 * Writes the first state of a cluster on one of its servers. The other voters start with empty
 * logs, elect this server, and get the state from it.
 *
 * One atomic write creates the cluster: that of the first entry, or of the snapshot's `meta.json`.
 * After a crash before it, the server has at most a term, and the creation can be repeated.
 */
import type { SnapshotStore } from "../api.ts";
import {
  checkConfiguration,
  encodeConfiguration,
  type Configuration,
} from "../core/configuration.ts";
import { toWalEntry, type Index } from "../core/entry.ts";
import type { Wal } from "../wal/index.ts";

const FIRST_TERM = 1;

/** The state with which a cluster starts, and the index that its log continues. */
export interface FirstSnapshot {
  readonly index: Index;
  readonly slices: AsyncIterable<Uint8Array>;
}

/**
 * Does the slow part of the creation, which has no effect yet. Raft may run meanwhile.
 *
 * @returns `commit`, which needs an empty log on which no Raft runs. Disposing the result without
 *   calling it deletes the snapshot.
 * @throws {Error} if the configuration is invalid
 */
export async function prepareFirstState(
  { wal, snapshots }: Readonly<{ wal: Wal; snapshots: SnapshotStore }>,
  configuration: Configuration,
  snapshot: FirstSnapshot | undefined,
): Promise<AsyncDisposable & { commit(): Promise<void> }> {
  const fault = checkConfiguration(configuration);
  if (fault !== undefined) throw new Error(fault);

  const at = { index: snapshot?.index ?? 1, term: FIRST_TERM };
  const sink =
    snapshot && (await snapshots.create({ ...at, configuration, configurationIndex: 1 }));
  let isCommitted = false;
  const abort = async (): Promise<void> => {
    if (!isCommitted) await sink?.abort();
  };
  try {
    for await (const slice of snapshot?.slices ?? []) await sink?.write(slice);
    await sink?.flush();
  } catch (error) {
    await abort().catch(() => undefined);
    throw error;
  }

  return {
    async commit() {
      // A snapshot without a term would look like the remains of a lost log.
      if (wal.hardState.term === 0) await wal.saveHardState({ term: FIRST_TERM, vote: "" });
      const data = encodeConfiguration(configuration);
      // The next start of Raft moves the empty log behind the snapshot.
      await (sink?.commit() ?? wal.append([toWalEntry({ ...at, type: "configuration", data })]));
      isCommitted = true;
    },
    [Symbol.asyncDispose]: abort,
  };
}
