/** The plan that reverts one request of the history. */
import type { HistoryPage, StateChange } from "../endpoints.ts";
import { UndoError } from "../errors.ts";
import { readHistoryPages } from "../resources/history-pages.ts";
import type { Transport } from "../transport.ts";
import { countOf, isPending, type LeftOut, type PlanOptions, type UndoPlan } from "./plan.ts";
import { ALL_ROWS, describeGap, laterChangesReader, textOf } from "./read-history.ts";
import { readKeys, requireWritable } from "./read-keys.ts";
import { describeLinks, requireAclUndo, restoreAcl } from "./undo-acl.ts";
import { CHANGED, undoAcl, undoEntry, undoKey, undoQuery, type UndoWrite } from "./undo-records.ts";
import { describeExpired, hasExpired, hasInvalidBytes, planOf } from "./write-keys.ts";

/** The options that select which records of a request an undo reverts. */
export interface UndoOptions extends PlanOptions {
  /** Reverts only the records whose names start with this. */
  readonly prefix?: string;
  /** Leaves out records that are locked or have changed since the request, instead of refusing. */
  readonly skipChanged?: boolean;
  /**
   * Restores deleted records although the history has a later gap, in which others may have created
   * and deleted them again.
   */
  readonly ignoreGaps?: boolean;
}

const OTHER_KINDS = {
  "config-entry": undoEntry,
  intention: undoEntry,
  acl: undoAcl,
  query: undoQuery,
} as const;
const KINDS: readonly string[] = ["key", ...Object.keys(OTHER_KINDS)];
/** They share their index with an unrelated request. */
const EVENTS = new Set(["leader", "snapshot"]);

/** A request, compared with the current records. */
export interface ComparedRequest {
  readonly index: number;
  /** The steps of the records that do not have their previous content. */
  readonly pending: readonly UndoWrite[];
  readonly leftOut: readonly LeftOut[];
  readonly warnings: readonly string[];
  /** Whether a key that the request has deleted is not back with its previous content. */
  readonly lacksKeys: boolean;
}

export async function planUndo(
  transport: Transport,
  index: number,
  options: UndoOptions,
): Promise<UndoPlan> {
  return await planRequests(transport, [await compareRequest(transport, index, options)], options);
}

/** @throws {UndoError} if the history lacks the request, or no undo supports it */
export async function compareRequest(
  transport: Transport,
  index: number,
  { prefix = "", skipChanged: _skip, ignoreGaps: _ignore, ...call }: UndoOptions,
): Promise<ComparedRequest> {
  const { rows, omitted, countsOmitted } = await readRequest(transport, index, { ...call, prefix });
  const known = rows.filter((row) => !isWithheld(row));
  const keyRows = known.filter(({ Kind }) => Kind === "key");
  const keys = keyRows.map(({ Name }) => Name);
  const entries = await readKeys(transport, keys, call);

  const keySteps = keyRows.map((row) => undoKey(transport, row, entries.get(row.Name)));
  const otherSteps = await Promise.all(
    known
      .filter(({ Kind }) => Kind !== "key")
      .map((row) => OTHER_KINDS[row.Kind as keyof typeof OTHER_KINDS](transport, row, call)),
  );
  const withheld = rows.filter(isWithheld);
  const leftOut = [
    ...omitted.map(describeOmitted),
    ...withheld.map(describeWithheld),
    ...otherSteps.flatMap(({ loss }) => loss ?? []),
  ];

  const expired = keyRows.filter(({ Previous }) => hasExpired(transport, expiryOf(Previous)));
  const warnings = [...describeExpired(expired.length)];
  if (!countsOmitted && keys.length > 0) {
    warnings.push(
      "The leader or the agent is too old to report keys that the history has left out. Any such keys stay as they are.",
    );
  }
  const isDeletion = ({ Action }: Readonly<{ Action: string }>): boolean => Action === "deleted";
  const lacksKeys =
    [...omitted, ...withheld].some(isDeletion) ||
    keySteps.some((step, at) => keyRows[at]?.Action === "deleted" && isPending(step));
  const pending = [...keySteps, ...otherSteps]
    .filter(isPending)
    .map((step) => ({ ...step, request: index }));
  return { index, pending, leftOut, warnings, lacksKeys };
}

const expiryOf = (previous: StateChange["Previous"]) => ({ ExpiresAt: previous?.ExpiresAt });

/**
 * @param compared with the latest first
 * @throws {UndoError} for a later change, or a gap that may hide one
 */
export async function planRequests(
  transport: Transport,
  compared: readonly [ComparedRequest, ...ComparedRequest[]],
  { prefix: _prefix, skipChanged = false, ignoreGaps = false, ...call }: UndoOptions,
): Promise<UndoPlan> {
  const requests = compared.map(({ index }) => index).toReversed();
  const pending = compared.flatMap((request) => request.pending);
  const unblocked = pending.filter(({ obstacle }) => !obstacle);
  const readLater = laterChangesReader(transport, unblocked, { requests, call, ignoreGaps });
  const { changed, gap, aclRows } = await readLater();
  const isOpen = (one: UndoWrite): boolean => !one.obstacle && !changed.has(one);
  const [steps, skipped] = [pending.filter(isOpen), pending.filter((one) => !isOpen(one))];
  if (skipped[0] !== undefined && !skipChanged) {
    const { kind, name, obstacle = CHANGED } = skipped[0];
    const more = skipped.length > 1 ? `, and ${skipped.length - 1} more are changed or locked` : "";
    throw new UndoError("changed", `${kind} ${name} ${obstacle}${more}`);
  }

  const aclSteps = steps.filter(({ kind }) => kind === "acl");
  // The leader knows the other obstacles: a missing permission, a name that is taken, a secondary
  // datacenter.
  for (const step of aclSteps) await restoreAcl(transport, step, { ...call, DryRun: true });
  const plan = planOf(steps, call);
  // The history gives a previous value only to a token that may write the key.
  const deletions = steps.filter(({ kind, restored }) => kind === "key" && !restored);
  await requireWritable(transport, plan.isAtomic ? [] : deletions.map(({ name }) => name), call);

  const warnings = [
    ...(gap === undefined
      ? []
      : [`The undo may restore records that were deleted again on purpose, because ${gap}.`]),
    ...plan.warnings,
    ...new Set(compared.flatMap((request) => request.warnings)),
    ...aclSteps.flatMap((step) => [
      ...(step.current === undefined ? describeLinks(step, aclRows, textOf) : []),
      ...(step.deletedPolicies ?? []).map(
        (policy) =>
          `The policy ${policy} of ${step.name} is deleted. It applies again if you also undo its deletion.`,
      ),
    ]),
  ];
  const names = skipped.map(({ name }) => name);
  const leftOut = compared.flatMap((request) => request.leftOut);
  return {
    ...plan,
    index: compared[0].index,
    requests,
    ignoreGaps,
    leftOut,
    warnings,
    skipped: names,
  };
}

type Omitted = NonNullable<HistoryPage["Omitted"]>[number];

/** Returns the rows of a request, and the counts of the changes that have no rows. */
async function readRequest(
  transport: Transport,
  index: number,
  options: PlanOptions & { readonly prefix: string },
) {
  const pages: HistoryPage[] = [];
  const query = { ...options, ...ALL_ROWS, request: index };
  for await (const page of readHistoryPages(transport, query)) pages.push(page);
  const rows = pages.flatMap((page) => page.Changes ?? []).filter((row) => !EVENTS.has(row.Kind));
  const omitted = pages.flatMap((page) => page.Omitted ?? []);

  const kinds = rows.length === 0 ? KINDS : [...new Set(rows.map(({ Kind }) => Kind))];
  for (const page of pages) {
    const gap = describeGap(page, kinds, { from: index, to: index });
    if (gap !== undefined) throw new UndoError("gap", gap);
  }
  if (rows.length === 0 && omitted.length === 0) {
    throw new UndoError("unknown", `index ${index} has no change that the token can read`);
  }
  for (const row of rows) {
    const { Kind, Name } = row;
    if (Kind === "acl") requireAclUndo(row);
    if (!KINDS.includes(Kind)) {
      const text = `the request changed ${Kind} ${Name}; undo only supports keys, config entries, intentions, prepared queries, policies, roles and binding rules`;
      throw new UndoError("unsupported", text);
    }
    if (hasInvalidBytes(Name)) throw new UndoError("unsupported", `${Name} is not valid UTF-8`);
  }

  const [first] = rows;
  if (first !== undefined && omitted.length === 0 && rows.every(isWithheld)) {
    throw new UndoError("withheld", describeWithheld(first).message);
  }
  return { rows, omitted, countsOmitted: pages.every((page) => page.Omitted) };
}

const isWithheld = ({ Withheld, Action, Previous }: StateChange): boolean =>
  Boolean(Withheld) || (Action !== "created" && !Previous);

export const NEWER_POLICY =
  "needs a token with acl:write, because this token's policy was created or edited after the change";
/** The reasons for which a token does not get a previous value that the history has. */
const PERMISSION_TEXTS: Readonly<Record<string, string>> = {
  permission: "needs permission to write it",
  "newer-policy": NEWER_POLICY,
};

function describeWithheld({ Kind, Name: name, Withheld = "" }: StateChange): LeftOut {
  const text = PERMISSION_TEXTS[Withheld];
  const message = `the previous value of ${Kind} ${name} ${text ?? "was not kept"}`;
  const reason = text === undefined ? "not-recorded" : "permission";
  return { kind: Kind as LeftOut["kind"], name, reason, message };
}

function describeOmitted({ Reason, Prefix: name, Count, Action }: Omitted): LeftOut {
  const start = `the request also ${Action} ${countOf(Count, "key")}`;
  return Reason === "permission"
    ? { kind: "key", name, reason: "permission", message: `${start} that the token can't read` }
    : {
        kind: "key",
        name,
        reason: "not-recorded",
        message: `${start} under ${name}, which the history does not record`,
      };
}
