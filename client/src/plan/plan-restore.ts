/** The plans that find what to restore in the history: a version of a key, or a deletion. */
import { PlanError, UndoError } from "../errors.ts";
import { readHistoryPages } from "../resources/history-pages.ts";
import { Kv, type KvEntry, type KvVersion } from "../resources/kv.ts";
import type { Transport } from "../transport.ts";
import { compareRequest, NEWER_POLICY, planRequest, type UndoOptions } from "./plan-undo.ts";
import { isPending, isSame, READ, type Plan, type PlanOptions, type UndoPlan } from "./plan.ts";
import { NO_HISTORY } from "./read-history.ts";
import { readKeys } from "./read-keys.ts";
import { hasExpired, keyStep, planOf } from "./write-keys.ts";

/** The options of the restore of one key. */
export interface RestoreKeyOptions extends PlanOptions {
  /** The index of the version to restore. Default: the version before the current one. */
  readonly version?: number | undefined;
}
/** The change that restores a version of a key. */
export interface RestoreKeyPlan extends Plan {
  /** The index of the version. */
  readonly version: number;
}

export async function planKeyRestore(
  transport: Transport,
  key: string,
  { version: index, ...call }: RestoreKeyOptions,
): Promise<RestoreKeyPlan> {
  // The key is read first, so that a write between the two reads fails the check-and-set.
  const current = (await readKeys(transport, [key], call)).get(key);
  const all = await new Kv(transport).versions(key, call);
  const values = all.filter(({ entry }) => entry !== undefined);
  // The history lacks some writes, such as those of short-lived keys. So the first version is
  // skipped only if it has the content of the current entry.
  const earlier = values.filter((one) => !(one === all[0] && hasValueOf(one, current)));
  const version = index === undefined ? earlier[0] : values.find((one) => one.index === index);

  if (version?.entry === undefined) {
    throw all.at(-1)?.hasWithheldEarlier
      ? new PlanError("permission", `an earlier version of ${key} ${NEWER_POLICY}`)
      : new PlanError("missing", `the history has no such version of ${key}`);
  }
  if (hasExpired(transport, version.entry)) {
    throw new PlanError("missing", `version ${version.index} of ${key} has expired`);
  }
  // A restore is an ordinary write. Reverting it would bring back the value that it has replaced.
  const original = earlier.find((one) => hasValueOf(one, current));
  if (index === undefined && original !== undefined && hasValueOf(all[0], current)) {
    const text = `the last write has already returned ${key} to the value of version ${original.index}`;
    throw new PlanError("restored", text);
  }

  const steps = [keyStep(key, current, version.entry)].filter(isPending);
  return { ...planOf(steps, call), version: version.index };
}

const hasValueOf = (version: KvVersion | undefined, current: KvEntry | undefined): boolean =>
  current !== undefined &&
  version?.entry?.exactFlags === current.exactFlags &&
  isSame(version.entry.Value, current.Value);

export async function planTreeRestore(
  transport: Transport,
  prefix: string,
  options: Omit<UndoOptions, "prefix">,
): Promise<UndoPlan> {
  const { skipChanged: _skip, ignoreGaps, ...call } = options;
  const query = { ...call, ...READ, kind: "key", prefix, limit: 1000 };
  const compared = new Set<number>();
  for await (const page of readHistoryPages(transport, query)) {
    if (page.Server === "") throw new UndoError("gap", NO_HISTORY);

    // A row that stands for many keys is a deletion only if all of them were deleted.
    const rows = (page.Changes ?? []).filter(({ Action, Count }) => Action === "deleted" || Count);
    const omitted = (page.Omitted ?? []).filter(({ Action }) => Action === "deleted");
    for (const { Index } of [...rows, ...omitted].toSorted((a, b) => b.Index - a.Index)) {
      if (compared.has(Index)) continue;
      compared.add(Index);
      const comparing = compareRequest(transport, Index, { ...options, prefix });
      const request = await comparing.catch((error: unknown) => {
        if (ignoreGaps && error instanceof UndoError && error.reason === "gap") return undefined;
        throw error;
      });
      if (request?.lacksKeys) return await planRequest(transport, request, options);
    }
  }
  const text = `the history has no deletion under ${prefix || '""'} that the token can read and that has not been reverted`;
  throw new UndoError("unknown", text);
}
