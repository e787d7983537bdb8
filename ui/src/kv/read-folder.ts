/** What the Key/Value pages show besides names: values, authors, rollouts and replication. */
import type {
  CallOptions,
  CheckServiceNode,
  KvEntry,
  KvReplicationState,
  StateChange,
} from "@rollcall/client";
import { useEffect, useMemo, useState } from "preact/hooks";
import {
  readersFilter,
  revisionOf,
  rolloutOf,
  settingsPrefixesOf,
  type Folder,
  type Prefixes,
  type Rollout,
} from "../../../src/status/index.ts";
import { client, consistency } from "../api/connection.ts";
import { useLive, useLoaded, withoutIndex } from "../api/live-query.ts";
import { useAllowed } from "../api/permission.ts";
import { after, wallMs } from "../browser.ts";
import { readHistory } from "../changes/read-history.ts";
import { readEntries, readFolders, sizeOf } from "../api/read-entries.ts";

const PAUSE_MIN_MS = 300;
const RETRY_MS = 5000;
const BYTES_PER_MS = 200;

/**
 * Loads a result again whenever `version` changes, one request at a time. The pause grows with the
 * result, so that a busy writer cannot make the tab download large values without a break.
 */
function useRefreshed<T extends { readonly sizeBytes: number }>(
  version: string,
  load: (options: CallOptions) => Promise<T>,
) {
  const [state, setState] = useState<{
    version?: string;
    value?: T;
    error?: Error;
    nextMs: number;
  }>({ nextMs: 0 });

  useEffect(() => {
    if (state.version === version || state.nextMs === Infinity) return undefined;
    return after(Math.max(0, state.nextMs - wallMs()), () => {
      setState({ ...state, nextMs: Infinity });
      load({ consistency: consistency.peek() }).then(
        (value) =>
          setState({
            version,
            value,
            nextMs: wallMs() + Math.max(PAUSE_MIN_MS, value.sizeBytes / BYTES_PER_MS),
          }),
        (error: Error) => setState({ error, nextMs: wallMs() + RETRY_MS }),
      );
    });
  }, [version, state]);
  return state;
}

/** @param index of the folder's listing, which changes with each write */
export const useValues = (keys: readonly string[], index: string) =>
  useRefreshed(JSON.stringify([index, keys]), async (options) => {
    const entries = await readEntries(keys, options);
    return { entries, sizeBytes: sizeOf(entries.values()) };
  });

/** Returns the latest writes under a prefix, latest first; none if the servers keep no history. */
export function useWrites(prefix: string, index: string): readonly StateChange[] {
  const read = useMemo(() => readHistory({ kind: "key", prefix }, () => false), [prefix]);
  const { value } = useRefreshed(index, async (options) => ({
    ...(await read(options)).value,
    sizeBytes: 0,
  }));
  return value?.changes ?? [];
}

export interface FolderRollout extends Rollout {
  readonly service: string;
  readonly prefixes: Prefixes;
  /** All keys under the prefixes; empty if the token may not read them all. */
  readonly folders: readonly Folder<KvEntry>[];
}

/** Each service costs several requests, and all services may read a shared folder. */
const SERVICES_MAX = 10;

/**
 * Returns the rollouts of the visible services that take settings from a folder or a parent.
 * `hidden` says whether services that the token cannot see do so too.
 */
export function useRollouts(folder: string, index: string) {
  const found = useLive(folder, async (options) => {
    const filter = readersFilter(folder, { includesBelow: false });
    const request = { ...withoutIndex(options), filter };
    const answer = folder && (await client.peek().call("GET /v1/catalog/services", request));
    const value = Object.keys((answer && answer.value) || {}).toSorted();
    return { value, index: "", text: "", isPartial: false };
  });
  const services = found.value ?? [];

  const { value, error } = useRefreshed(`${index} ${found.loadedMs}`, async (options) => {
    const reads = services.slice(0, SERVICES_MAX).map((one) => readRollouts(one, folder, options));
    const rollouts = (await Promise.all(reads)).flat();
    const entries = rollouts.flatMap(({ folders }) => folders.flatMap((one) => one.entries));
    return { rollouts, sizeBytes: sizeOf(entries) };
  });
  const omittedCount = Math.max(0, services.length - SERVICES_MAX);
  const reported = useLive(`hidden ${folder}`, async (options) => {
    const request = { ...withoutIndex(options), prefix: folder };
    // Consul and earlier releases lack this endpoint.
    const answer = await (folder === ""
      ? undefined
      : client
          .peek()
          .call("GET /v1/internal/hidden-readers", request)
          .catch(() => undefined));
    return { value: answer?.value.Hidden ?? "unknown", index: "", text: "", isPartial: false };
  });
  const seesAll = [useAllowed("service", "", "read"), useAllowed("node", "", "read")].every(
    Boolean,
  );
  const hidden = seesAll || folder === "" ? "no" : (reported.value ?? "no");
  return { rollouts: value?.rollouts ?? [], omittedCount, hidden, error: error ?? found.error };
}

async function readRollouts(
  service: string,
  folder: string,
  options: CallOptions,
): Promise<FolderRollout[]> {
  const request = { ...options, path: service };
  const health = await client.peek().call("GET /v1/health/service/:service", request);
  const records = (health.value ?? []) as readonly CheckServiceNode[];
  const lists = settingsPrefixesOf(records).filter((prefixes) =>
    prefixes.some((prefix) => folder.startsWith(prefix)),
  );

  const rollouts: FolderRollout[] = [];
  for (const prefixes of lists) {
    const folders = await readFolders(prefixes, options);
    const found = rolloutOf(prefixes, records, folders && revisionOf(folders));
    const rollout = { ...found, service, prefixes, folders: folders ?? [] };
    const text = "unknown: your token needs service:read and node:read";
    const isUnknown = health.isPartial && rollout.state !== "rejected";
    rollouts.push(isUnknown ? { ...rollout, state: "unknown", text } : rollout);
  }
  return rollouts;
}

/** Returns the replication that owns a key. Without `operator:read`, it is never known. */
export function useReplication(name: string): KvReplicationState | undefined {
  const { value } = useLoaded(() => client.peek().operator.replication(), name);
  return value?.find(
    ({ Type, Prefix, Writable }) => Type === "keys" && !Writable && name.startsWith(Prefix),
  );
}
