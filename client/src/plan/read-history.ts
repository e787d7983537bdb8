/**
 * Reads the history for an undo.
 *
 * A record whose `ModifyIndex` is that of the request has not changed since, and check-and-set
 * keeps it so. A deleted record has no index: only the history shows that it was created and
 * deleted again, so that is read before each write. It is read again after the last one, because
 * the record can also come and go between a read and its write.
 */
import type { HistoryPage, StateChange } from "../endpoints.ts";
import { UndoError } from "../errors.ts";
import { readHistoryPages } from "../resources/history-pages.ts";
import type { Transport } from "../transport.ts";
import { READ, type PlanStep, type UndoPlan, type Write } from "./plan.ts";

export const ALL_ROWS = { ...READ, values: true, limit: 1000 } as const;
export const NO_HISTORY = "the leader runs Consul, which has no history";

/** Returns undefined if the page has all changes of these kinds and indexes. */
export function describeGap(
  { Server, Gaps }: HistoryPage,
  kinds: readonly string[],
  { from, to }: Readonly<{ from: number; to: number }>,
): string | undefined {
  if (Server === "") return NO_HISTORY;
  for (const { FromIndex, ToIndex, Kinds, Reason } of Gaps ?? []) {
    if (ToIndex < from || FromIndex > to) continue;
    if (Kinds?.length && !Kinds.some((kind) => kinds.includes(kind))) continue;
    return `the history of ${Server} has a gap from index ${FromIndex} to ${ToIndex} (${Reason})`;
  }
  return undefined;
}

/**
 * Returns a function that reads the changes since its last call, at first since the request. Each
 * call returns those of `steps` whose records have changed, those whose records were deleted, an
 * ignored gap, and the changes of ACL objects.
 */
export function laterChangesReader(
  transport: Transport,
  steps: readonly Write[],
  { requests, call, ignoreGaps }: Pick<UndoPlan, "requests" | "call" | "ignoreGaps">,
) {
  const unproven = steps.filter(({ modifyIndex, request }) => modifyIndex !== request);
  const byId = new Map(unproven.map((step) => [idOf(step), step]));
  const kinds = [...new Set(unproven.map(({ kind }) => kind))];
  let prefix = unproven[0]?.name ?? "";
  for (const step of unproven) {
    if (step.kind !== "key") prefix = "";
    while (!step.name.startsWith(prefix)) prefix = prefix.replace(/[^/]*\/?$/, "");
  }
  // Only the history shows whether a gateway or a route, which exists, has a later value.
  const isGapHarmless = ignoreGaps && unproven.every(({ current }) => current === undefined);
  let [after = 0] = requests;

  return async () => {
    const [changed, deleted, aclRows] = [new Set<Write>(), new Set<Write>(), [] as StateChange[]];
    let gap: string | undefined;
    let last = after;
    const query = { ...call, ...ALL_ROWS, after, prefix, kind: kinds.join() };
    for await (const page of kinds.length > 0 ? readHistoryPages(transport, query) : []) {
      gap ??= describeGap(page, kinds, { from: query.after + 1, to: Infinity });
      if (gap !== undefined && !isGapHarmless) throw new UndoError("gap", gap);
      for (const row of page.Changes ?? []) {
        const step = byId.get(idOf({ kind: row.Kind, name: row.Name, id: row.ID ?? "" }));
        if (step !== undefined && row.Index > (step.request ?? 0)) {
          changed.add(step);
          if (row.Action === "deleted") deleted.add(step);
        }
        if (row.Kind === "acl") aclRows.push(row);
        last = Math.max(last, row.Index);
      }
    }
    // After a failure, the next call reads the same rows again.
    after = last;
    return { changed, deleted, gap, aclRows };
  };
}

/** Follows the changes of other clients while an undo is applied. */
export function followLaterChanges(transport: Transport, plan: UndoPlan) {
  const read = laterChangesReader(transport, plan.writes.flat(), plan);
  const [changed, deleted] = [new Set<Write>(), new Set<Write>()];
  const update = async (): Promise<void> => {
    const later = await read();
    for (const step of later.changed) changed.add(step);
    for (const step of later.deleted) deleted.add(step);
  };
  return {
    /** Returns the steps of the next write whose records have changed. */
    async findChanged(steps: readonly Write[]): Promise<Write[]> {
      await update();
      return steps.filter((step) => changed.has(step));
    },
    /** Returns those of the steps that have created records which were deleted in the meantime. */
    async findDeleted(created: readonly Write[]): Promise<Write[]> {
      await update();
      return created.filter((step) => deleted.has(step));
    },
  };
}

/** Only the names of keys are case-sensitive. */
const idOf = ({ kind, name, id }: Pick<PlanStep, "name" | "id"> & { kind: string }): string =>
  `${kind} ${kind === "key" ? name : (id || name).toLowerCase()}`;

export const previousOf = ({ Previous }: StateChange): Uint8Array | undefined =>
  Previous ? Uint8Array.from(atob(Previous.Value ?? ""), (unit) => unit.charCodeAt(0)) : undefined;
export const textOf = (row: StateChange): string => new TextDecoder().decode(previousOf(row));
