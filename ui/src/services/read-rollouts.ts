/** Reads how far the settings of a service under `rollcall run` have been rolled out. */
import { ApiError, type CallOptions, type CheckServiceNode } from "@rollcall/client";
import {
  rolloutKeysOf,
  rolloutOf,
  settingsPrefixesOf,
  type RolloutKeys,
  type RolloutTarget,
} from "../../../src/status/index.ts";
import { isAllowed } from "../api/permission.ts";
import { usePolled } from "../api/use-polled.ts";
import { readTree } from "../kv/read-entries.ts";
import type { VersionedRollout } from "./service-view.ts";

const POLL_MS = 5000;
/** Each instance names its own prefix, and each prefix costs a request. */
const PREFIXES_MAX = 4;

/** Returns the rollouts by key prefix, once their keys have been read. */
export function useRollouts(
  service: string,
  records: readonly CheckServiceNode[],
): ReadonlyMap<string, VersionedRollout> {
  const prefixes = settingsPrefixesOf(records).slice(0, PREFIXES_MAX);
  const { value, error } = usePolled(
    async (_, options) => {
      const keys = new Map<string, RolloutKeys | undefined>();
      for (const prefix of prefixes) {
        keys.set(prefix, await readKeys({ prefix, service }, options));
      }
      return keys;
    },
    { everyMs: POLL_MS, reloadKey: records.map(({ Service }) => Service.ModifyIndex).join() },
  );

  const rollouts = new Map<string, VersionedRollout>();
  for (const prefix of prefixes) {
    if (error !== undefined) {
      const text = `unknown: ${error.message}`;
      rollouts.set(prefix, { ...rolloutOf(prefix, records, undefined), state: "unknown", text });
    } else if (value?.has(prefix)) {
      const keys = value.get(prefix);
      rollouts.set(prefix, { ...rolloutOf(prefix, records, keys), version: keys?.version });
    }
  }
  return rollouts;
}

/** Returns undefined if the token cannot read every key, because the version covers them all. */
async function readKeys(
  target: RolloutTarget,
  options: CallOptions,
): Promise<RolloutKeys | undefined> {
  // An agent does not tell an anonymous caller that a list is filtered.
  if (!(await isAllowed({ Resource: "key", Segment: target.prefix, Access: "read" }))) {
    return undefined;
  }

  try {
    const { entries, isPartial } = await readTree(target.prefix, options);
    return isPartial ? undefined : rolloutKeysOf(target, entries);
  } catch (error) {
    if (error instanceof ApiError && error.status === 403) return undefined;
    throw error;
  }
}
