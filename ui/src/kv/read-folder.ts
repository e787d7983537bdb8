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
  parseRunKey,
  rolloutKeysOf,
  rolloutOf,
  type Rollout,
  type RolloutTarget,
} from "../../../src/status/index.ts";
import { client, consistency } from "../api/connection.ts";
import { useLive, useLoaded, withoutIndex } from "../api/live-query.ts";
import { after, wallMs } from "../browser.ts";
import { readHistory } from "../changes/read-history.ts";
import { foldersOf, readEntries, readNames, readTree, sizeOf } from "./read-entries.ts";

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

export interface FolderRollout extends RolloutTarget, Rollout {
  /** All keys under the prefix. */
  readonly entries: readonly KvEntry[];
}

/**
 * Returns the rollouts of the services that take their settings from a folder or a parent.
 * `isUnknown` means that the token can't read the folder's own `.run/`, which may not even exist.
 */
export function useRollouts(folder: string, index: string) {
  const found = useLive(folder, async (options) => {
    const reads = foldersOf(folder).map((prefix) => readTargets(prefix, withoutIndex(options)));
    return { value: await Promise.all(reads), index: "", text: "", isPartial: false };
  });
  const lists = found.value ?? [];

  const { value, error } = useRefreshed(`${index} ${found.loadedMs}`, async (options) => {
    const targets = lists.flatMap((list) => list.targets);
    const rollouts = await Promise.all(targets.map((target) => readRollout(target, options)));
    return { rollouts, sizeBytes: sizeOf(rollouts.flatMap(({ entries }) => entries)) };
  });
  const isUnknown = lists.some(({ prefix, isPartial }) => prefix === folder && isPartial);
  return { rollouts: value?.rollouts ?? [], isUnknown, error };
}

async function readTargets(prefix: string, options: CallOptions) {
  const state = `${prefix}.run/`;
  // A token may be allowed to list a folder but not its parents.
  const answer = await readNames(state, options).catch(() => undefined);
  const targets = (answer?.value.names ?? [])
    .filter((name) => name.endsWith("/"))
    .map((name): RolloutTarget => ({ prefix, service: name.slice(state.length, -1) }));
  return { prefix, targets, isPartial: answer?.isPartial === true };
}

async function readRollout(target: RolloutTarget, options: CallOptions): Promise<FolderRollout> {
  const [{ entries, isPartial }, health] = await Promise.all([
    readTree(target.prefix, options),
    client.peek().call("GET /v1/health/service/:service", { ...options, path: target.service }),
  ]);
  const keys = isPartial ? undefined : rolloutKeysOf(target, entries);
  const rollout = {
    ...target,
    entries,
    ...rolloutOf(target.prefix, (health.value ?? []) as readonly CheckServiceNode[], keys),
  };
  if (rollout.state === "rejected" || (rollout.instances.length > 0 && !health.isPartial)) {
    return rollout;
  }

  const text = health.isPartial
    ? "unknown: your token needs service:read and node:read"
    : "no instances are visible";
  return { ...rollout, state: "unknown", text };
}

/** Returns the replication that owns a key. Without `operator:read`, it is never known. */
export function useReplication(name: string): KvReplicationState | undefined {
  const { value } = useLoaded(() => client.peek().operator.replication(), name);
  // Each datacenter has its own rollouts, so their keys are never replicated.
  if (parseRunKey(name) !== undefined) return undefined;
  return value?.find(
    ({ Type, Prefix, Writable }) => Type === "keys" && !Writable && name.startsWith(Prefix),
  );
}
