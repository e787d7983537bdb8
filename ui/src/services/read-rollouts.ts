/** Reads how far the settings of a service under `rollcall run` have been rolled out. */
import type { CheckServiceNode } from "@rollcall/client";
import {
  formatPrefixes,
  revisionOf,
  rolloutOf,
  settingsPrefixesOf,
} from "../../../src/status/index.ts";
import { usePolled } from "../api/use-polled.ts";
import { readFolders } from "../api/read-entries.ts";
import { describeError } from "../api/errors.ts";
import type { ServiceRollout } from "./service-view.ts";

const POLL_MS = 5000;
/** Each instance names its own prefixes, and each prefix costs a request. */
const ROLLOUTS_MAX = 4;

/** Returns a rollout for each list of prefixes, once its keys have been read. */
export function useRollouts(records: readonly CheckServiceNode[]): readonly ServiceRollout[] {
  const lists = settingsPrefixesOf(records).slice(0, ROLLOUTS_MAX);
  const { value, error } = usePolled(
    async (_, options) => {
      const revisions = new Map<string, string | undefined>();
      for (const prefixes of lists) {
        const folders = await readFolders(prefixes, options);
        revisions.set(formatPrefixes(prefixes), folders && revisionOf(folders));
      }
      return revisions;
    },
    { everyMs: POLL_MS, reloadKey: records.map(({ Service }) => Service.ModifyIndex).join() },
  );

  return lists.flatMap((prefixes): ServiceRollout[] => {
    if (error !== undefined) {
      const text = `unknown: ${describeError(error)}`;
      return [{ ...rolloutOf(prefixes, records, undefined), prefixes, state: "unknown", text }];
    }
    if (value?.has(formatPrefixes(prefixes)) !== true) return [];
    const revision = value.get(formatPrefixes(prefixes));
    return [{ ...rolloutOf(prefixes, records, revision), prefixes, revision }];
  });
}
