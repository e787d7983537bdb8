/**
 * Reverts one request. The web UI and the command line use this code too.
 *
 * A record whose `ModifyIndex` is that of the request has not changed since, and check-and-set
 * keeps it so. A deleted record has no index: only the history shows that it was created and
 * deleted again, so that is read before each write.
 */
import { classifyError } from "./classify-error.ts";
import type { HistoryPage, StateChange } from "./endpoints.ts";
import { ApiError, UndoError, unlessMissing } from "./errors.ts";
import type { CallOptions, Options } from "./request.ts";
import { Kv, type KvEntry } from "./resources/kv.ts";
import { runTxn } from "./resources/txn.ts";
import { parseStoredValue } from "./stored-value.ts";
import type { Transport } from "./transport.ts";
import { describeLostLinks, readAclVersions, requireAclUndo, restoreAcl } from "./undo-acl.ts";

/** The options that select which records of a request an undo reverts. */
export interface UndoOptions extends Omit<CallOptions, "consistency"> {
  /** The datacenter of the request. Default: that of the client. */
  readonly dc?: string;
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
/** The change that an undo makes to one record. */
export interface UndoStep {
  /** The kind of the record. */
  readonly kind: "key" | "config-entry" | "intention" | "acl";
  /**
   * The key, `KIND/NAME` of a config entry or an ACL object, or the destination of the intentions.
   */
  readonly name: string;
  /** The ID of an ACL object, or "" for other records. */
  readonly id: string;
  /**
   * The content that the record has now, or undefined if it does not exist. Records other than keys
   * are given as text for display.
   */
  readonly current: Uint8Array | undefined;
  /** The content that the record will have, or undefined if the undo deletes it. */
  readonly restored: Uint8Array | undefined;
  /** The flags that a key has now. */
  readonly currentFlags: bigint;
  /** The flags that a key will have. */
  readonly restoredFlags: bigint;
}
/**
 * The changes that revert one request. {@link History.planUndo} makes a plan, and
 * {@link History.undo} executes it.
 */
export interface UndoPlan {
  /** The Raft index of the request to revert. */
  readonly index: number;
  /** One step for each record to change. It is empty if all records have their previous values. */
  readonly steps: readonly UndoStep[];
  /** Whether one write makes all steps. */
  readonly isAtomic: boolean;
  /** Sentences that a person should read before the undo. */
  readonly warnings: readonly string[];
  /** Names of the records that `skipChanged` has left out. */
  readonly skipped: readonly string[];
  /** The steps, grouped into the writes that make them. Only `undo` needs this field. */
  readonly writes: readonly (readonly Write[])[];
  /** The options with which `undo` makes its calls. */
  readonly call: Omit<UndoOptions, "prefix" | "skipChanged" | "ignoreGaps">;
  /** Whether the plan was made although the history may lack changes. */
  readonly ignoreGaps: boolean;
}
interface Write extends UndoStep {
  /** Of a role: the names of its policies that do not exist. */
  readonly deletedPolicies?: readonly string[];
  /** Of the current record; 0 if there is none. */
  readonly modifyIndex: number;
  /** The reason why the record must not be written. */
  readonly obstacle: string | undefined;
  /** The JSON of an entry or an ACL object to write. */
  readonly body?: string | undefined;
}

interface Api {
  readonly transport: Transport;
  readonly history: { pages(options: Options<"GET /v1/history">): AsyncIterable<HistoryPage> };
}
type Call = UndoPlan["call"];

const CHANGED = "was changed later";
const KINDS: readonly string[] = ["key", "config-entry", "intention", "acl"];
/** They share their index with an unrelated request. */
const EVENTS = new Set(["leader", "snapshot"]);
const TXN_OPS_MAX = 128;
/** The default of `txn_max_req_len`. */
const TXN_MAX_BYTES = 512 * 1024;
/** The JSON of an operation without its key and value. */
const OP_MAX_BYTES = 120;
const READ = { consistency: "consistent" } as const;
const ALL_ROWS = { ...READ, values: true, limit: 1000 } as const;

export async function planUndo(api: Api, index: number, options: UndoOptions): Promise<UndoPlan> {
  const { prefix = "", skipChanged = false, ignoreGaps = false, ...call } = options;
  const rows = await readRequest(api, index, { ...call, prefix });
  const keys = rows.filter(({ Kind }) => Kind === "key").map(({ Name }) => Name);

  const entries = await readKeys(api, keys, call);

  const all = await Promise.all(
    rows.map(async (row) => {
      if (row.Kind === "key") return keyStep(row, entries.get(row.Name));
      return row.Kind === "acl" ? aclStep(api, row, call) : entryStep(api, row, call);
    }),
  );
  const pending = all.filter(
    (one) => one.currentFlags !== one.restoredFlags || !isSame(one.current, one.restored),
  );

  const unproven = pending.filter((one) => !one.obstacle && one.modifyIndex !== index);
  const { ids, gap, aclRows } = await readLaterChanges(api, index, unproven, { call, ignoreGaps });
  const isOpen = (one: Write): boolean => !one.obstacle && !ids.has(idOf(one));
  const [steps, skipped] = [pending.filter(isOpen), pending.filter((one) => !isOpen(one))];
  if (skipped[0] !== undefined && !skipChanged) {
    const { kind, name, obstacle = CHANGED } = skipped[0];
    const more = skipped.length > 1 ? `, and ${skipped.length - 1} more are changed or locked` : "";
    throw new UndoError("changed", `${kind} ${name} ${obstacle}${more}`);
  }

  const aclSteps = steps.filter(({ kind }) => kind === "acl");
  // The leader knows the other obstacles: a missing permission, a name that is taken, a secondary
  // datacenter.
  for (const step of aclSteps) await restoreAcl(api.transport, step, { ...call, DryRun: true });

  const writes = [
    ...inTransactions(steps.filter(isKey), (one) => sizeOf(one.name, one.restored)),
    ...steps.filter((one) => !isKey(one)).map((one) => [one]),
  ];

  const warnings = [
    gap !== undefined &&
      `The undo may restore records that were deleted again on purpose, because ${gap}.`,
    writes.length > 1 &&
      `The undo is not atomic: it needs ${writes.length} writes. If it is interrupted, repeat it.`,
    rows.some((row) => row.Kind === "intention" && textOf(row).includes('"LegacyID"')) &&
      "The intentions of this destination lose their IDs and metadata. Afterward, write them by name or as a config entry.",
    keys.length > 0 &&
      "Keys that the token cannot read, or that the history does not record, are left unchanged.",
    ...aclSteps.flatMap((step) => [
      ...(step.current === undefined ? describeLostLinks(step, aclRows, textOf) : []),
      ...(step.deletedPolicies ?? []).map(
        (policy) =>
          `The policy ${policy} of ${step.name} is deleted. It applies again if you also undo its deletion.`,
      ),
    ]),
  ].filter((text) => text !== false);

  const names = skipped.map(({ name }) => name);
  const isAtomic = writes.length <= 1;
  return { index, steps, isAtomic, warnings, skipped: names, writes, call, ignoreGaps };
}

export async function applyUndo(api: Api, plan: UndoPlan): Promise<void> {
  const { index, writes, call } = plan;
  let unproven = writes.flat().filter(({ modifyIndex }) => modifyIndex !== index);
  let [after, doneCount] = [index, 0];
  for (const steps of writes) {
    const { ids, lastIndex } = await readLaterChanges(api, after, unproven, plan);
    const changed = unproven.find((one) => ids.has(idOf(one))) ?? (await write(api, steps, call));
    if (changed !== undefined) {
      const progress = `${doneCount} of ${writes.flat().length} records were reverted`;
      const { kind, name } = changed;
      throw new UndoError("changed", `${kind} ${name} has just changed; ${progress}`);
    }
    unproven = unproven.filter((one) => !steps.includes(one));
    [after, doneCount] = [lastIndex, doneCount + steps.length];
  }
}

/**
 * Returns the rows of a request.
 *
 * @throws {UndoError} unless each can be reverted
 */
async function readRequest(
  { history }: Api,
  index: number,
  options: Call & { readonly prefix: string },
): Promise<readonly StateChange[]> {
  const pages: HistoryPage[] = [];
  for await (const page of history.pages({ ...options, ...ALL_ROWS, request: index })) {
    pages.push(page);
  }
  const rows = pages.flatMap((page) => page.Changes ?? []).filter((row) => !EVENTS.has(row.Kind));
  const kinds = rows.length === 0 ? KINDS : rows.map(({ Kind }) => Kind);
  for (const page of pages) {
    const gap = describeGap(page, kinds, { from: index, to: index });
    if (gap !== undefined) throw new UndoError("gap", gap);
  }
  if (rows.length === 0) {
    throw new UndoError("unknown", `index ${index} has no change that the token can read`);
  }
  for (const row of rows) {
    const { Kind, Name, Action, Previous, Withheld } = row;
    if (Kind === "acl") requireAclUndo(row);
    if (!KINDS.includes(Kind)) {
      const text = `the request changed ${Kind} ${Name}; undo only supports keys, config entries, intentions, policies, roles and binding rules`;
      throw new UndoError("unsupported", text);
    }
    // JSON replaces such bytes, so the name would be that of another key.
    if (Name.includes("\ufffd")) throw new UndoError("unsupported", `${Name} is not valid UTF-8`);
    if (Withheld || (Action !== "created" && !Previous)) {
      const reason = Withheld === "permission" ? "needs permission to write it" : "was not kept";
      throw new UndoError("withheld", `the previous value of ${Kind} ${Name} ${reason}`);
    }
  }
  return rows;
}

/** Returns undefined if the page has all changes of these kinds and indexes. */
function describeGap(
  { Server, Gaps }: HistoryPage,
  kinds: readonly string[],
  { from, to }: Readonly<{ from: number; to: number }>,
): string | undefined {
  if (Server === "") return "the leader runs Consul, which has no history";
  for (const { FromIndex, ToIndex, Kinds, Reason } of Gaps ?? []) {
    if (ToIndex < from || FromIndex > to) continue;
    if (Kinds?.length && !Kinds.some((kind) => kinds.includes(kind))) continue;
    return `the history of ${Server} has a gap from index ${FromIndex} to ${ToIndex} (${Reason})`;
  }
  return undefined;
}

/**
 * Returns the IDs of records with a change after an index, at least those of `steps`, the index of
 * the last one, an ignored gap, and the changes of ACL objects.
 */
async function readLaterChanges(
  { history }: Api,
  after: number,
  steps: readonly UndoStep[],
  { call, ignoreGaps }: Pick<UndoPlan, "call" | "ignoreGaps">,
) {
  const found = {
    ids: new Set<string>(),
    lastIndex: after,
    gap: undefined as string | undefined,
    aclRows: [] as StateChange[],
  };
  if (steps[0] === undefined) return found;
  const kinds = [...new Set(steps.map(({ kind }) => kind))];
  let prefix = steps[0].name;
  for (const step of steps) {
    if (!isKey(step)) prefix = "";
    while (!step.name.startsWith(prefix)) prefix = prefix.replace(/[^/]*\/?$/, "");
  }
  const query = { ...call, ...ALL_ROWS, after, prefix, kind: kinds.join() };
  for await (const page of history.pages(query)) {
    found.gap ??= describeGap(page, kinds, { from: after + 1, to: Infinity });
    // Only the history shows whether a gateway or a route, which exists, has a later value.
    const isHarmless = ignoreGaps && steps.every(({ current }) => current === undefined);
    if (found.gap !== undefined && !isHarmless) throw new UndoError("gap", found.gap);
    for (const row of page.Changes ?? []) {
      const { Kind, Name, ID = "", Index } = row;
      if (Kind === "acl") found.aclRows.push(row);
      found.ids.add(idOf({ kind: Kind, name: Name, id: ID }));
      found.lastIndex = Math.max(found.lastIndex, Index);
    }
  }
  return found;
}

/** Returns the keys that exist. Unlike a URL, a transaction can have any key. */
async function readKeys({ transport }: Api, keys: readonly string[], call: Call) {
  const entries = new Map<string, KvEntry>();
  for (const part of inTransactions(keys, sizeOf)) {
    const reads = part.map((Key) => ({ KV: { Verb: "get-or-empty", Key } }));
    const outcome = await runTxn(transport, reads, { ...call, ...READ });
    if (outcome.kind === "refused") throw refusal(outcome.errors[0]?.What);
    for (const { KV } of outcome.results) if (KV?.ModifyIndex) entries.set(KV.Key, KV);
  }
  return entries;
}

function keyStep(row: StateChange, entry: KvEntry | undefined): Write {
  // transport.ts adds `ExactFlags`.
  const { Flags = 0, ExactFlags }: { Flags?: number; ExactFlags?: string } = row.Previous ?? {};
  const { Value: current, ModifyIndex: modifyIndex = 0, exactFlags = 0n, Session } = entry ?? {};
  const flags = { currentFlags: exactFlags, restoredFlags: BigInt(ExactFlags ?? Flags) };
  const isUnchanged = modifyIndex === (row.Action === "deleted" ? 0 : row.Index);
  const obstacle = Session ? "is locked" : isUnchanged ? undefined : CHANGED;
  const restored = previousOf(row);
  return {
    kind: "key",
    name: row.Name,
    id: "",
    current,
    restored,
    ...flags,
    modifyIndex,
    obstacle,
  };
}

/** Servers set these fields. The times and the ID belong to intentions of the legacy API. */
const GENERATED =
  /^(CreateIndex|ModifyIndex|Hash|Status|Precedence|Legacy(ID|CreateTime|UpdateTime))$/;
type Entry = Readonly<{ ModifyIndex: number; Status?: object; Sources?: readonly object[] }>;

async function entryStep({ transport }: Api, row: StateChange, call: Call): Promise<Write> {
  const step = { kind: row.Kind as UndoStep["kind"], name: row.Name, id: "" };
  const request = { ...call, ...READ, path: pathOf(step) };
  const answer = await unlessMissing(transport.call("GET /v1/config/:kindAndName", request));
  const entry = answer?.value as Entry | undefined;
  let body = row.Previous ? textOf(row) : undefined;
  if (body !== undefined && step.kind === "intention") {
    // The only write of intentions with check-and-set refuses their metadata.
    const { Sources, ...rest } = JSON.parse(body) as Entry;
    const sources = Sources?.map((one) => ({ ...one, LegacyMeta: undefined }));
    body = JSON.stringify({ ...rest, Sources: sources });
  }
  const values = { current: formatEntry(answer?.text), restored: formatEntry(body) };
  const modifyIndex = entry?.ModifyIndex ?? 0;
  // The leader writes the status of gateways and routes after each change, so their index proves
  // nothing.
  const hasIndex = modifyIndex === row.Index || entry?.Status !== undefined;
  const obstacle = (row.Action === "deleted" ? entry === undefined : hasIndex)
    ? undefined
    : CHANGED;
  return { ...step, ...values, currentFlags: 0n, restoredFlags: 0n, modifyIndex, obstacle, body };
}

async function aclStep({ transport }: Api, row: StateChange, call: Call): Promise<Write> {
  const body = row.Previous ? textOf(row) : undefined;
  const versions = await readAclVersions(transport, row, body, call);
  const isUnchanged = versions.modifyIndex === (row.Action === "deleted" ? 0 : row.Index);
  const step = { kind: "acl", name: row.Name, id: row.ID ?? "", body } as const;
  const obstacle = isUnchanged ? undefined : CHANGED;
  return { ...step, ...versions, currentFlags: 0n, restoredFlags: 0n, obstacle };
}

/**
 * Indents an entry, without the fields that servers set. The keys of `Meta` and `Config` are the
 * user's.
 */
function formatEntry(json: string | undefined): Uint8Array | undefined {
  if (json === undefined) return undefined;
  const withoutGenerated = (record: object): object =>
    Object.fromEntries(Object.entries(record).filter(([field]) => !GENERATED.test(field)));
  const entry = parseStoredValue(new TextEncoder().encode(json))?.value as Entry;
  const shown = { ...withoutGenerated(entry), Sources: entry.Sources?.map(withoutGenerated) };
  return new TextEncoder().encode(JSON.stringify(shown, undefined, 2));
}

/**
 * Makes steps at once.
 *
 * @returns one whose record has changed: then none was made
 */
async function write(
  { transport }: Api,
  steps: readonly Write[],
  call: Call,
): Promise<Write | undefined> {
  const [first] = steps as [Write];
  const { name, body, restored, modifyIndex: cas } = first;
  if (first.kind === "acl") {
    return (await restoreAcl(transport, first, { ...call, DryRun: false })) ? undefined : first;
  }
  if (!isKey(first)) {
    const { value } = await (body === undefined
      ? transport.call("DELETE /v1/config/:kindAndName", { ...call, cas, path: pathOf(first) })
      : transport.call("PUT /v1/config", { ...call, cas, body: body as never }));
    return value === false ? first : undefined;
  }
  // The largest values do not fit into a transaction, which has them in base64.
  if (restored !== undefined && sizeOf(name, restored) > TXN_MAX_BYTES) {
    const [seen, options] = [{ ModifyIndex: cas }, { ...call, flags: first.restoredFlags }];
    return (await new Kv(transport).cas(name, restored, seen, options)) ? undefined : first;
  }
  const operations = steps.map((one) => {
    const KV = { Key: one.name, Index: one.modifyIndex, Flags: one.restoredFlags };
    const Value = one.restored;
    return { KV: Value ? { ...KV, Verb: "cas", Value } : { ...KV, Verb: "delete-cas" } };
  });
  const outcome = await runTxn(transport, operations, call);
  if (outcome.kind === "done") return undefined;
  const { OpIndex = 0, What } = outcome.errors[0] ?? {};
  if (classifyError(What ?? "").reason !== "index-stale") throw refusal(What);
  return steps[OpIndex];
}

/** Divides items so that each part fits into a transaction. An item that is too large is alone. */
function inTransactions<T>(items: readonly T[], measure: (item: T) => number): T[][] {
  const parts: T[][] = [];
  let sizeBytes = Infinity;
  for (const item of items) {
    sizeBytes += measure(item);
    if (sizeBytes > TXN_MAX_BYTES || parts.at(-1)?.length === TXN_OPS_MAX) {
      parts.push([]);
      sizeBytes = measure(item);
    }
    parts.at(-1)?.push(item);
  }
  return parts;
}

/** JSON needs up to six bytes for a character, and four for three bytes of a value. */
const sizeOf = (key: string, value?: Uint8Array): number =>
  OP_MAX_BYTES + 6 * key.length + (4 * (value?.length ?? 0)) / 3;
const refusal = (text = ""): ApiError => new ApiError(409, text, "PUT /v1/txn");
const isKey = ({ kind }: UndoStep): boolean => kind === "key";
/** Only the names of keys are case-sensitive. */
const idOf = ({ kind, name, id }: Readonly<Record<"kind" | "name" | "id", string>>): string =>
  `${kind} ${kind === "key" ? name : (id || name).toLowerCase()}`;
const pathOf = ({ kind, name }: Pick<UndoStep, "kind" | "name">): string =>
  kind === "intention" ? `service-intentions/${name}` : name;
const previousOf = ({ Previous }: StateChange): Uint8Array | undefined =>
  Previous ? Uint8Array.from(atob(Previous.Value ?? ""), (unit) => unit.charCodeAt(0)) : undefined;
const textOf = (row: StateChange): string => new TextDecoder().decode(previousOf(row));
const isSame = (a: Uint8Array | undefined, b: Uint8Array | undefined): boolean =>
  a?.length === b?.length && (a?.every((byte, at) => byte === b?.[at]) ?? true);
