/** The plans that find what to restore in the history: a version of a key, or a deletion. */
import type { StateChange } from "../endpoints.ts";
import { PlanError, UndoError } from "../errors.ts";
import { readHistoryPages } from "../resources/history-pages.ts";
import { Kv, type KvEntry, type KvVersion } from "../resources/kv.ts";
import { parseTimeMs } from "../runtime.ts";
import type { Transport } from "../transport.ts";
import {
  compareRequest,
  NEWER_POLICY,
  planRequests,
  type ComparedRequest,
  type UndoOptions,
} from "./plan-undo.ts";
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
  const steps = [keyStep(key, current, version.entry)].filter(isPending);
  // The history cannot tell a restore from another write of an earlier value. Reverting a restore
  // would bring back the value that it has replaced.
  const original = earlier.find((one) => hasValueOf(one, current));
  if (index === undefined && steps.length > 0 && original && hasValueOf(all[0], current)) {
    const text = `the last write has already returned ${key} to an earlier value, so version ${version.index}, which it replaced, may be the bad one`;
    throw new PlanError("restored", text);
  }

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

    const rows = (page.Changes ?? []).filter(mayBeDeletion);
    const omitted = (page.Omitted ?? []).filter(({ Action }) => Action === "deleted");
    for (const { Index } of [...rows, ...omitted].toSorted((a, b) => b.Index - a.Index)) {
      if (compared.has(Index)) continue;
      compared.add(Index);
      const comparing = compareRequest(transport, Index, { ...options, prefix });
      const request = await comparing.catch((error: unknown) => {
        if (ignoreGaps && error instanceof UndoError && error.reason === "gap") return undefined;
        throw error;
      });
      if (!request?.lacksKeys) continue;

      const last = rows.find((row) => row.Index === Index);
      const earlier = last ? await compareSeries(transport, last, { ...options, prefix }) : [];
      return await planRequests(transport, [request, ...earlier], options);
    }
  }
  const text = `the history has no deletion under ${prefix || '""'} that the token can read and that has not been reverted`;
  throw new UndoError("unknown", text);
}

/** A row that stands for many keys has the action `deleted` only if all of them were deleted. */
const mayBeDeletion = ({ Action, Count }: StateChange): boolean =>
  Action === "deleted" || Boolean(Count);

/** A job starts another transaction only if this one is full. A move has the fewest keys: 84. */
const FULL_TRANSACTION_KEYS = 64;
/** The longest pause between two transactions of a job, which can include an election. */
const SERIES_PAUSE_MAX_MS = 10_000;

/**
 * Returns the earlier transactions of the job that has ended with `last`, such as a large prune, if
 * they have deleted keys that are still missing. The history does not link them: they are the full
 * transactions of the same author that follow each other closely.
 */
async function compareSeries(
  transport: Transport,
  last: StateChange,
  options: UndoOptions & { readonly prefix: string },
): Promise<readonly ComparedRequest[]> {
  if (last.IsRecursive) return [];

  const { prefix, skipChanged: _skip, ignoreGaps: _ignore, ...call } = options;
  const query = { ...call, ...READ, kind: "key" };
  const series: ComparedRequest[] = [];
  let [next, seenIndex] = [last, last.Index];
  for await (const page of readHistoryPages(transport, { ...query, prefix, limit: 1000 })) {
    for (const row of page.Changes ?? []) {
      if (row.Index >= last.Index) continue;
      const pauseMs = parseTimeMs(next.Time) - parseTimeMs(row.Time);
      if (!(pauseMs <= SERIES_PAUSE_MAX_MS)) return series;
      if (row.Index >= seenIndex || !mayBeDeletion(row)) continue;
      seenIndex = row.Index;
      if (row.IsRecursive || row.Author?.AccessorID !== last.Author?.AccessorID) continue;

      const whole = { ...query, request: row.Index, limit: FULL_TRANSACTION_KEYS };
      const { Changes } = (await transport.call("GET /v1/history", whole)).value;
      if ((Changes?.length ?? 0) < FULL_TRANSACTION_KEYS) return series;

      const request = await compareRequest(transport, row.Index, options);
      if (request.lacksKeys) series.push(request);
      next = row;
    }
  }
  return series;
}
