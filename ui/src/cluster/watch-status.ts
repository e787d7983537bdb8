/**
 * Reads the facts of `rollcall status` again and again while the tab is active, and judges them
 * with the rules of that command. Each datacenter is asked in a loop of its own, so a datacenter
 * that does not respond delays no other fact.
 */
import { computed, effect, signal, untracked } from "@preact/signals";
import { judgeCluster, worstLevel, type Fact, type Facts } from "../../../src/status/index.ts";
import { agentSettings } from "../agent-settings.ts";
import { isTabActive, pause, wallMs } from "../browser.ts";
import { catalog } from "../api/catalog.ts";
import {
  clusterStatus,
  datacenterFacts,
  ownFacts,
  type ClusterStatus,
} from "../api/cluster-status.ts";
import { client, connection, datacenter } from "../api/connection.ts";
import { describeError } from "../api/errors.ts";
import { createFactReader, READING_MAX_MS } from "./fact-reader.ts";
import { token } from "../api/token.ts";

const PAUSE_MS = 10_000;
/** The time for which a reading waits for the catalog of the frame, before it requests its own. */
const CATALOG_WAIT_MS = 2000;
const NOT_YET = { error: "The other datacenters have not responded yet" };
/** Keeps a `FactReader` from asking all datacenters itself. */
export const NO_DATACENTERS: Facts["datacenters"] = { value: [], isPartial: false };

/** The names of all datacenters, sorted. Undefined before the first response. */
export const datacenterNames = signal<Fact<readonly string[]> | undefined>(undefined);

/**
 * Runs `work` while the tab is active and the agent responds. Starts it again after a change of the
 * token or of the connection. Returns a function that stops it.
 */
export function whileActive(work: (stopped: AbortSignal) => Promise<void>): () => void {
  return effect(() => {
    void token.value;
    if (!isTabActive.value || connection.value === "no-agent") return undefined;
    const stopped = new AbortController();
    untracked(() => void work(stopped.signal));
    return () => stopped.abort();
  });
}

/** Passes each result of `read` to `show`, with pauses, until the signal aborts. */
export async function repeat<T>(
  stopped: AbortSignal,
  read: () => Promise<T>,
  show: (result: T) => void,
): Promise<void> {
  while (!stopped.aborted) {
    const result = await read();
    if (stopped.aborted) return;
    show(result);
    await pause(PAUSE_MS, stopped);
  }
}

export function watchStatus(): void {
  effect(() => {
    const dc = datacenter.value;
    return whileActive((stopped) => watchOwnFacts(dc, stopped));
  });
  whileActive(watchDatacenters);
  effect(() => {
    const facts = ownFacts.value;
    clusterStatus.value = facts && statusOf(facts, allDatacenters.value);
  });
}

function watchOwnFacts(dc: string, stopped: AbortSignal): Promise<void> {
  // A verdict from before a pause, or of another token, could be green although the cluster is not.
  stopped.addEventListener("abort", () => (ownFacts.value = undefined));
  const reader = createFactReader({ datacenter: dc, isUrgent: true, signal: stopped });
  const read = async (): Promise<Facts> => {
    const options = { timeoutMs: READING_MAX_MS, datacenters: NO_DATACENTERS };
    return await reader.read({ ...options, ...(await catalogOfFrame()) }).complete;
  };
  return repeat(stopped, read, (facts) => (ownFacts.value = facts));
}

/** Returns the summary that the frame watches, unless it is missing or may be outdated. */
async function catalogOfFrame(): Promise<Partial<Pick<Facts, "catalog">>> {
  // After a change of the token or of the datacenter, the frame first discards its former summary.
  await Promise.resolve();
  const loaded = new AbortController();
  const unsubscribe = catalog.subscribe(({ value, error }) => {
    if (value !== undefined || error !== undefined) loaded.abort();
  });
  await pause(CATALOG_WAIT_MS, loaded.signal);
  unsubscribe();

  const { value, error, isPartial } = catalog.peek();
  return value === undefined || error !== undefined ? {} : { catalog: { value, isPartial } };
}

async function watchDatacenters(stopped: AbortSignal): Promise<void> {
  stopped.addEventListener("abort", () => (datacenterFacts.value = new Map()));
  const loops = new Map<string, AbortController>();
  await repeat(stopped, readNames, (names) => {
    datacenterNames.value = names;
    if (names.error !== undefined) return;
    for (const [name, loop] of loops) {
      if (names.value.includes(name)) continue;
      loop.abort();
      loops.delete(name);
    }
    for (const name of names.value.filter((one) => !loops.has(one))) {
      const loop = new AbortController();
      loops.set(name, loop);
      stopped.addEventListener("abort", () => loop.abort(), { signal: loop.signal });
      void watchDatacenter(name, loop.signal);
    }
  });
}

async function readNames(): Promise<Fact<readonly string[]>> {
  try {
    return { value: (await client.peek().catalog.datacenters()).toSorted(), isPartial: false };
  } catch (error) {
    return { error: describeError(error) };
  }
}

function watchDatacenter(name: string, stopped: AbortSignal): Promise<void> {
  const reader = createFactReader({ datacenter: name, isUrgent: true, signal: stopped });
  const options = { timeoutMs: READING_MAX_MS, hasAcls: agentSettings.hasAcls };
  return repeat(
    stopped,
    () => reader.readLink(options),
    (facts) => (datacenterFacts.value = new Map(datacenterFacts.peek()).set(name, facts)),
  );
}

const allDatacenters = computed((): Facts["datacenters"] => {
  const names = datacenterNames.value ?? NOT_YET;
  if (names.error !== undefined) return names;
  const all = names.value.flatMap((name) => datacenterFacts.value.get(name) ?? []);
  return all.length === names.value.length ? { value: all, isPartial: false } : NOT_YET;
});

function statusOf(facts: Facts, datacenters: Facts["datacenters"]): ClusterStatus {
  const { topics } = judgeCluster({ ...facts, datacenters, nowWallMs: wallMs() });
  // As in `rollcall status -datacenter`: the members of another datacenter are always unknown.
  const ignored = facts.remoteDatacenter === undefined ? [] : ["Members"];
  const level = worstLevel(topics.filter(({ Name }) => !ignored.includes(Name)));
  return { level, topics, ignored, isPending: datacenters === NOT_YET };
}
