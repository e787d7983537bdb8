/** Live queries of the history, in pages. */
import type { HistoryGap } from "@rollcall/client";
import { formatTimeMs, parseTimeMs } from "../browser.ts";
import type { RecordedChanges } from "./changes.ts";
import { client } from "../api/connection.ts";
import { polled, useLive, withoutIndex, type Live, type Read } from "../api/live-query.ts";
import { observed } from "./recent-changes.ts";

/**
 * The number of changes that live updates may add. Beyond it, the changes are loaded again from the
 * latest page.
 */
const ADDED_MAX = 5000;

interface HistoryFilter {
  readonly kind: string;
  readonly service?: string;
  readonly prefix?: string;
  readonly sinceMs?: number;
  readonly untilMs?: number | undefined;
  readonly limit?: number;
}
type LoadedChanges = RecordedChanges & { readonly pageCount: number };
/** Decides whether the next older page is loaded. It must bound their number. */
type WantsMore = (loaded: LoadedChanges) => boolean;

export function useRecentChanges(kind: string, wantsMore: WantsMore): Live<LoadedChanges> {
  const live = useLive(kind, readHistory({ kind }, wantsMore));
  return live.value?.server === "" ? { ...live, value: { ...observed.value, pageCount: 1 } } : live;
}

/** Returns the history by polling, for pages that have another blocking query already. */
export const useHistory = (
  key: string,
  filter: HistoryFilter,
  wantsMore: WantsMore = () => false,
) => useLive(key, polled(readHistory(filter, wantsMore)));

/**
 * Returns a function that reads the history. Its later calls request only new changes, and
 * `changes` stays the same array while there are none.
 */
export function readHistory(filter: HistoryFilter, wantsMore: WantsMore): Read<LoadedChanges> {
  const { sinceMs = 0, untilMs, kind, ...rest } = filter;
  const query = {
    limit: 1000,
    ...rest,
    ...(kind !== "" && { kind }),
    ...(sinceMs > 0 && { since: formatTimeMs(sinceMs) }),
    ...(untilMs !== undefined && { until: formatTimeMs(untilMs) }),
  };

  let last: { api: unknown; index: string; addedCount: number; value: LoadedChanges } | undefined;
  return async (options) => {
    const api = client.peek();
    const list = async (more: object) => {
      const answer = await api.call("GET /v1/history", {
        ...withoutIndex(options),
        ...query,
        ...more,
      });
      const { Server: server, Since, Changes, Gaps, Next: next } = answer.value;
      const changes = Changes ?? [];
      const page = { server, changes, gaps: Gaps ?? [], next, pageCount: 1 };
      return {
        index: answer.index,
        value: { ...page, sinceMs: Math.max(sinceMs, parseTimeMs(Since)) },
      };
    };
    const hasMore = (loaded: LoadedChanges): boolean => loaded.next !== "" && wantsMore(loaded);

    // After the first read, a blocking query loads only the newer changes.
    let known = last?.api === api && last.value.server !== "" ? last : undefined;
    if (known !== undefined && !hasMore(known.value)) {
      const { index, value } = await list({ ...options, after: Number(known.index) });
      const addedCount = known.addedCount + value.changes.length;
      const changes =
        value.changes.length === 0
          ? known.value.changes
          : [...value.changes, ...known.value.changes];
      // Each server has its own history, and a purge or a restore adds a gap.
      const isSame =
        value.server === known.value.server &&
        newGaps(known.value, value).length === 0 &&
        value.next === "" &&
        addedCount < ADDED_MAX;
      known = isSame ? { api, index, addedCount, value: { ...known.value, changes } } : undefined;
    }

    // Older changes are loaded page by page, as long as the caller wants more.
    known ??= { api, addedCount: 0, ...(await list({})) };
    while (hasMore(known.value)) {
      const newer: LoadedChanges = known.value;
      const { value } = await list({ before: newer.next });
      const changes = [...newer.changes, ...value.changes];
      const gaps = [...newer.gaps, ...newGaps(newer, value)];
      known = { ...known, value: { ...value, changes, gaps, pageCount: newer.pageCount + 1 } };
    }

    last = known;
    // Consul's servers return at once.
    return {
      value: known.value,
      index: known.value.server === "" ? "" : known.index,
      text: "",
      isPartial: false,
    };
  };
}

/** The last index of a gap grows until it has an end. */
const idOf = (gap: HistoryGap): string => JSON.stringify({ ...gap, ToIndex: 0 });
const newGaps = (known: RecordedChanges, { gaps }: RecordedChanges) =>
  gaps.filter((gap) => !known.gaps.map(idOf).includes(idOf(gap)));
