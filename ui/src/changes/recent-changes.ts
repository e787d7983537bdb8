/** The changes that this tab observes, for servers without a history. */
import type { CatalogSummary, StateChange } from "@rollcall/client";
import { effect, signal, untracked } from "@preact/signals";
import { formatTimeMs, wallMs } from "../browser.ts";
import { catalog } from "../api/catalog.ts";
import type { RecordedChanges } from "./changes.ts";
import { client } from "../api/connection.ts";
import { observedChanges } from "./observed-changes.ts";

const OBSERVED_MAX = 1000;
const NONE: RecordedChanges = { server: "", sinceMs: 0, changes: [], gaps: [], next: "" };

export const observed = signal(NONE);

/**
 * Compares the states of the catalog while the tab is open, if the servers do not record changes.
 */
export function observeChanges(): void {
  effect(() => {
    const api = client.value;
    let last: CatalogSummary | undefined;
    observed.value = { ...NONE, sinceMs: wallMs() };
    const probe = api.call("GET /v1/history", { since: "1s", limit: 1 });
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
  observed.value = { ...rest, changes: [...found, ...changes].slice(0, OBSERVED_MAX) };
}
