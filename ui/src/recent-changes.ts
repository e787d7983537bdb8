/** The recent changes: recorded by the servers, or, if these are Consul's, observed by this tab. */
import type { CatalogSummary, StateChange } from "@rollcall/client";
import { effect, signal, untracked } from "@preact/signals";
import { formatTimeMs, parseTimeMs, wallMs } from "./browser.ts";
import { catalog } from "./catalog.ts";
import { observedChanges, type RecordedChanges } from "./changes.ts";
import { client } from "./connection.ts";
import { useLive, type Live } from "./live-query.ts";

const OBSERVED_MAX = 1000;
/** As many as a server keeps. */
const RECORDED_MAX = 10_000;
/** The greatest index that the agent accepts. */
const NONE_AFTER = 10 ** 15 - 1;

const observed = signal<RecordedChanges>({ server: "", sinceMs: 0, changes: [] });

/** Compares the states of the catalog while the tab is open, if the servers do not record changes. */
export function observeChanges(): void {
  effect(() => {
    const api = client.value;
    let last: CatalogSummary | undefined;
    observed.value = { server: "", sinceMs: wallMs(), changes: [] };
    const probe = api.call("GET /v1/history", { after: NONE_AFTER });
    let areRecorded = true;
    void probe.then(
      ({ value }) => (areRecorded = value.Server !== ""),
      () => (areRecorded = false),
    );
    return effect(() => {
      const { value, loadedMs } = catalog.value;
      if (last !== undefined && value !== undefined && !areRecorded) {
        const at = { Index: loadedMs, Time: formatTimeMs(loadedMs) };
        const found = observedChanges(last, value, at);
        untracked(() => addObserved(found));
      }
      last = value;
    });
  });
}

function addObserved(found: readonly StateChange[]): void {
  if (found.length === 0) return;
  const { changes, ...rest } = observed.value;
  observed.value = { ...rest, changes: [...changes, ...found].slice(-OBSERVED_MAX) };
}

export function useRecentChanges(dc: string): Live<RecordedChanges> {
  const live = useLive(`changes ${dc}`, readChanges());
  const { value } = live;
  return value?.server === "" ? { ...live, value: observed.value } : live;
}

/** Each request returns only the changes after the last one. */
function readChanges(): Parameters<typeof useLive<RecordedChanges>>[1] {
  let known: readonly StateChange[] = [];
  return async (options) => {
    const { index = "0" } = options;
    if (index === "0") known = [];
    const request = { ...options, after: Number(index), limit: 1000 };
    const answer = await client.peek().call("GET /v1/history", request);
    const { Server: server, Since, Changes } = answer.value;
    known = [...known, ...(Changes ?? []).toReversed()].slice(-RECORDED_MAX);
    const value = { server, sinceMs: parseTimeMs(Since), changes: known };
    // Consul's servers return at once.
    return { ...answer, value, index: server === "" ? "" : answer.index };
  };
}
