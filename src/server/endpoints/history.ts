/**
 * The views of the history: pages of changes, and the versions of a key. Both read the journals,
 * and are never cached.
 */
import type { ResolvedToken } from "../../acl/index.ts";
import { RollcallError } from "../../errors/index.ts";
import { oncePer, type DirEntry, type HistoryPage, type KeyVersion } from "../../model/index.ts";
import { timeAt } from "../../encoding/go/index.ts";
import { SerialQueues } from "../../platform/index.ts";
import type { Methods } from "../../rpc/index.ts";
import { pastAccessOf } from "../access/index.ts";
import { SUMMARIZED, type History } from "../history/index.ts";
import { expiryOf, indexRow, isOmission, type RecordedChange } from "../state/index.ts";
import { cacheKeyOf, queryHandler } from "./blocking-query.ts";
import type { EndpointContext, Handler } from "./handler.ts";
import { CHANGES_PER_STEP, readPage, type Pause } from "./history-page.ts";

const waitForChange = oncePer((history: History) =>
  queryHandler(() => ({
    cacheKey: cacheKeyOf("Internal.RecentChanges"),
    evaluate: (view) => {
      view.dependOnRecordedChanges();
      return {};
    },
    index: () => history.lastIndex,
  })),
);

export const listChanges: Handler<"Internal.RecentChanges"> = async (
  context,
  args,
  signal,
  caller,
) => {
  const { meta } = await waitForChange(context.history)(context, args, signal);
  const value: HistoryPage = await inTurn(context, caller, signal, (pause) =>
    readPage({ context, caller, filter: args, throughIndex: meta.Index, pause }),
  );
  return { value, meta };
};

const waitForKey = queryHandler(({ Key }: Methods["KVS.Versions"]["args"]) => ({
  cacheKey: cacheKeyOf("KVS.Versions", Key),
  evaluate: (view) => ({ entry: view.key(Key) }),
  index: (indexes, { entry }) =>
    entry?.ModifyIndex ?? indexes.index(indexRow.kv, indexRow.tombstones),
}));

export const listVersions: Handler<"KVS.Versions"> = async (context, args, signal, caller) => {
  const { history, store } = context;
  if (!history.keepsValues) {
    const text = "The servers do not keep key versions: limits.kv_versions is 0";
    throw new RollcallError("request/not-found", text);
  }
  const { meta } = await waitForKey(context, args, signal);
  const hadAccess = pastAccessOf(caller, store.view().acl);
  const canRead = (index: number): boolean =>
    hadAccess(index, ({ authorizer }) => authorizer.allows("key", args.Key, "write"));
  const Versions = await inTurn(context, caller, signal, (pause) =>
    readVersions(history, args.Key, store.view().key(args.Key), store.lastIndex, {
      pause,
      canRead,
    }),
  );
  return { value: { Versions }, meta };
};

/**
 * Reads the versions of a key from the history. A change records the time of a write, but the value
 * that was written is in the next change or in the current entry. The list ends before a value that
 * `canRead` refuses, given the index of its replacement.
 */
async function readVersions(
  history: History,
  name: string,
  current: DirEntry | undefined,
  throughIndex: number,
  { pause, canRead }: Readonly<{ pause: Pause; canRead: (index: number) => boolean }>,
): Promise<readonly KeyVersion[]> {
  const { maxVersions } = history.options;
  const versions = new Map<number, KeyVersion>();
  const add = (Index: number, wallMs: number, of: typeof value): void => {
    const Time = wallMs === 0 ? null : timeAt(wallMs);
    const Value = of?.Value ? Uint8Array.from(of.Value) : null;
    const { Flags = 0n, ExpiresAt = 0 } = of ?? {};
    const rest = { Flags, Value, ExpiresAt, HasWithheldEarlier: false };
    versions.set(Index, { Index, Time, IsDeleted: !of, ...rest });
  };
  let value: (RecordedChange["previous"] & Pick<DirEntry, "ExpiresAt">) | undefined = current;
  const journal = history.journals.find(({ kinds }) => kinds.includes("key"));
  const range = { afterIndex: 0, throughIndex: history.isExcluded(name) ? 0 : throughIndex, name };
  let changeCount = 0;
  for await (const { entries } of journal?.read(range) ?? []) {
    for (const { index, wallMs, gap, changes } of entries) {
      if (gap === SUMMARIZED) continue;
      for (const change of changes) {
        const { Kind, Action, Name, previous } = change;
        if (++changeCount % CHANGES_PER_STEP === 0) await pause();
        if (Kind !== "key" || Name !== name || versions.size >= maxVersions) continue;
        if (isOmission(change)) continue;
        // A lock raises the index of a value. So does a write in a gap, whose time is unknown.
        const isOwn =
          Action !== "deleted" &&
          value !== undefined &&
          (value.ModifyIndex === index || (value.ModifyIndex > index && value.LockIndex > 0));
        if (value !== undefined) add(isOwn ? index : value.ModifyIndex, isOwn ? wallMs : 0, value);
        if (Action === "deleted") add(index, wallMs, undefined);
        if (previous !== undefined && !canRead(index)) {
          const shown = [...versions.values()].slice(0, maxVersions);
          return shown.map((one) => ({ ...one, HasWithheldEarlier: one === shown.at(-1) }));
        }
        value = previous && { ...previous, ExpiresAt: expiryOf(change) };
      }
    }
    if (versions.size >= maxVersions) break;
    await pause();
  }
  if (value !== undefined && !versions.has(value.ModifyIndex)) add(value.ModifyIndex, 0, value);
  return [...versions.values()].slice(0, maxVersions);
}

/** Returns the newest change of the prepared query with this ID. */
export function findLastQueryChange(
  context: EndpointContext,
  caller: ResolvedToken,
  id: string,
): Promise<RecordedChange | undefined> {
  const journal = context.history.journals.find(({ kinds }) => kinds.includes("query"));
  const range = { afterIndex: 0, throughIndex: context.store.lastIndex };
  const isWanted = ({ Kind, details }: RecordedChange) =>
    Kind === "query" && details.ServiceID === id;
  return inTurn(context, caller, undefined, async (pause) => {
    for await (const { entries } of journal?.read(range) ?? []) {
      for (const { changes } of entries) {
        const found = [...changes].find(isWanted);
        if (found !== undefined) return found;
      }
      await pause();
    }
    return undefined;
  });
}

/** The scans of each token. */
const scansOf = oncePer(() => new SerialQueues());

/**
 * Runs a scan of the history after the earlier scans of the same token, which bounds the memory,
 * and gives all tokens equal time. Repeats the scan if the history was deleted meanwhile.
 */
function inTurn<T>(
  { history, platform }: EndpointContext,
  caller: ResolvedToken | undefined,
  signal: AbortSignal | undefined,
  scan: (pause: Pause) => Promise<T>,
): Promise<T> {
  const client = caller?.accessor ?? "";
  const run = async (): Promise<T> => {
    signal?.throwIfAborted();
    const { clearCount } = history;
    const result = await scan(() => platform.scheduler.yield("bulk", client, signal));
    return history.clearCount === clearCount ? result : run();
  };
  return scansOf(history).run(client, run);
}
