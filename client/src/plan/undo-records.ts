/** The step that reverts one row of the history, for each kind of record. */
import type { StateChange } from "../endpoints.ts";
import { ApiError, UndoError, unlessMissing } from "../errors.ts";
import type { KvEntry } from "../resources/kv.ts";
import { parseStoredValue } from "../stored-value.ts";
import type { Transport } from "../transport.ts";
import { leaveOut, READ, type LeftOut, type PlanOptions, type Write } from "./plan.ts";
import { previousOf, textOf } from "./read-history.ts";
import { readAclVersions, restoreAcl } from "./undo-acl.ts";
import { hasExpired, keyStep } from "./write-keys.ts";

export interface UndoWrite extends Write {
  /** The reason why the record must not be written. */
  readonly obstacle: string | undefined;
  /** The part of the previous record that the step cannot restore. */
  readonly loss?: LeftOut | undefined;
  /** Of a role: the names of its policies that do not exist. */
  readonly deletedPolicies?: readonly string[];
  /** The JSON of an ACL object to write. */
  readonly body?: string | undefined;
}

export const CHANGED = "was changed later";
const NO_FLAGS = { currentFlags: 0n, restoredFlags: 0n } as const;

const obstacleOf = (row: StateChange, modifyIndex: number): string | undefined =>
  modifyIndex === (row.Action === "deleted" ? 0 : row.Index) ? undefined : CHANGED;

export function undoKey(
  transport: Transport,
  row: StateChange,
  entry: KvEntry | undefined,
): UndoWrite {
  // transport.ts adds `ExactFlags`.
  const previous: { Flags?: number; ExactFlags?: string; ExpiresAt?: number } = row.Previous ?? {};
  const { Flags = 0, ExactFlags, ExpiresAt } = previous;
  const Value = hasExpired(transport, previous) ? undefined : previousOf(row);
  const wanted = Value && { Value, exactFlags: BigInt(ExactFlags ?? Flags), ExpiresAt };
  const step = keyStep(row.Name, entry, wanted);
  return { ...step, obstacle: entry?.Session ? "is locked" : obstacleOf(row, step.modifyIndex) };
}

export async function undoAcl(
  transport: Transport,
  row: StateChange,
  call: PlanOptions,
): Promise<UndoWrite> {
  const body = row.Previous ? textOf(row) : undefined;
  const versions = await readAclVersions(transport, row, body, call);
  const step = { kind: "acl", name: row.Name, id: row.ID ?? "", body, ...versions } as const;
  const send: Write["send"] = (own, options) =>
    restoreAcl(own, step, { ...options, DryRun: false });
  return { ...step, ...NO_FLAGS, obstacle: obstacleOf(row, step.modifyIndex), send };
}

type Source = Readonly<{ Name: string; Peer?: string; LegacyID?: string }>;
type Entry = Readonly<{ ModifyIndex: number; Status?: object; Sources?: readonly Source[] }>;

/**
 * A secondary datacenter forwards writes to its primary one, where its own indexes mean nothing.
 *
 * @throws {UndoError} in a secondary datacenter
 */
async function requirePrimary(transport: Transport, call: PlanOptions): Promise<void> {
  let primary: string | undefined;
  try {
    primary = (await transport.call("GET /v1/acl/replication", call)).value.SourceDatacenter;
  } catch (error) {
    if (!(error instanceof ApiError) || error.reason !== "acls-disabled") throw error;
    // With ACLs, this endpoint would need `operator:read`.
    const { value } = await transport.call("GET /v1/operator/replication", call);
    primary = value?.find(({ Type }) => Type === "config entries")?.From;
  }
  if (!primary) return;
  const text = `config entries and intentions belong to the primary datacenter. Run history and undo there, with -datacenter=${primary}`;
  throw new UndoError("secondary", text);
}

export async function undoEntry(
  transport: Transport,
  row: StateChange,
  call: PlanOptions,
): Promise<UndoWrite> {
  await requirePrimary(transport, call);
  const record = { kind: row.Kind as Write["kind"], name: row.Name, id: "" };
  const path = row.Kind === "intention" ? `service-intentions/${row.Name}` : row.Name;
  const reading = transport.call("GET /v1/config/:kindAndName", { ...call, ...READ, path });
  const answer = await unlessMissing(reading);
  const entry = answer?.value as Entry | undefined;
  const cas = entry?.ModifyIndex ?? 0;

  let body = row.Previous ? textOf(row) : undefined;
  const previous = (row.Kind === "intention" && body ? JSON.parse(body) : {}) as Partial<Entry>;
  const hasIds = previous.Sources?.some(({ LegacyID }) => LegacyID) === true;
  // The state machine refuses to give an existing intention another ID.
  const losesIds = hasIds && previous.Sources?.some((one) => hasOtherId(one, entry));
  if (losesIds) {
    const Sources = previous.Sources?.map((one) => ({ ...one, LegacyMeta: undefined }));
    body = JSON.stringify({ ...previous, Sources });
  }
  const loss = losesIds
    ? leaveOut(record, "unsupported", "can't get its IDs and metadata back while it exists")
    : undefined;

  const endpoint = hasIds && !losesIds ? "PUT /v1/connect/intentions/restore" : "PUT /v1/config";
  const send: Write["send"] = async (own, options) => {
    const { value } = await (body === undefined
      ? own.call("DELETE /v1/config/:kindAndName", { ...options, cas, path })
      : own.call(endpoint, { ...options, cas, body: body as never }));
    return value !== false;
  };
  // The leader writes the status of gateways and routes after each change, so their index proves
  // nothing.
  const hasStatus = row.Action !== "deleted" && entry?.Status !== undefined;
  const obstacle = hasStatus ? undefined : obstacleOf(row, cas);
  const values = { current: formatEntry(answer?.text), restored: formatEntry(body) };
  return { ...record, ...values, ...NO_FLAGS, modifyIndex: cas, obstacle, loss, send };
}

const hasOtherId = ({ Name, Peer, LegacyID }: Source, entry: Entry | undefined): boolean =>
  entry?.Sources?.some(
    (one) => one.Name === Name && one.Peer === Peer && one.LegacyID !== LegacyID,
  ) === true;

/** Stands for the token of a prepared query, in the history and for readers without `acl:write`. */
const HIDDEN = "<hidden>";
type Query = Readonly<{ ModifyIndex: number; Token: string }>;

export async function undoQuery(
  transport: Transport,
  row: StateChange,
  call: PlanOptions,
): Promise<UndoWrite> {
  const record = { kind: "query", name: row.Name, id: row.ID ?? "" } as const;
  const path = record.id;
  const answer = await transport.call("GET /v1/query/:query", { ...call, ...READ, path });
  const [current] = (answer.status === 404 ? [] : answer.value) as readonly Query[];
  const previous = row.Previous ? (JSON.parse(textOf(row)) as Query) : undefined;
  const cas = current?.ModifyIndex ?? 0;

  // The history does not record the token. The query keeps the one that it has.
  const hadToken = previous?.Token === HIDDEN;
  const body = previous && { ...previous, Token: hadToken ? (current?.Token ?? "") : "" };
  const loss = hadToken
    ? leaveOut(record, "unsupported", "had a token, which the history does not record")
    : undefined;
  const send: Write["send"] = async (own, options) => {
    try {
      await (body === undefined
        ? own.call("DELETE /v1/query/:query", { ...options, cas, path })
        : own.call("PUT /v1/query/:query", { ...options, cas, path, body }));
      return true;
    } catch (error) {
      if (error instanceof ApiError && error.status === 409) return false;
      throw error;
    }
  };

  const format = (query: Query | undefined) =>
    formatEntry(query && JSON.stringify({ ...query, Token: query.Token && HIDDEN }));
  const values = { current: format(current), restored: format(body) };
  const obstacle = obstacleOf(row, cas);
  return { ...record, ...values, ...NO_FLAGS, modifyIndex: cas, obstacle, loss, send };
}

/** Servers set these fields. The times and the ID belong to intentions of the legacy API. */
const GENERATED =
  /^(CreateIndex|ModifyIndex|Hash|Status|Precedence|Legacy(ID|CreateTime|UpdateTime))$/;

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
