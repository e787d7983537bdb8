/** Repeats a reading of several requests at its own pace, without holding a connection open. */
import type { CallOptions, Client } from "@rollcall/client";
import { useLayoutEffect, useMemo, useRef } from "preact/hooks";
import { client } from "./connection.ts";
import { LiveQuery, type Live } from "./live-query.ts";

interface PollOptions {
  readonly everyMs: number;
  /** A change of this value repeats the reading at once. The last result stays meanwhile. */
  readonly reloadKey?: unknown;
}

/** Runs the latest `read` while the component is shown and the tab is active. */
export function usePolled<T>(
  read: (api: Client, options: CallOptions) => Promise<T>,
  { everyMs, reloadKey }: PollOptions,
): Live<T> {
  const latest = useRef(read);
  latest.current = read;
  const query = useMemo(
    () =>
      new LiveQuery(async (options) => {
        const value = await latest.current(client.peek(), options);
        return { value, index: "", text: "", isPartial: false };
      }, everyMs),
    [everyMs],
  );
  useLayoutEffect(() => query.start(), [query, reloadKey]);
  return query.state.value;
}
