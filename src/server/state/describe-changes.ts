/**
 * Describes the changes of a command for the history: only those that matter to an operator, and
 * each record once.
 */
import { filterInSteps, forEachInSteps, getOrCreate, type Steps } from "../../collections/index.ts";
import {
  encodeIntentionsRecord,
  LEFTOVER_KEY,
  REDACTED_SECRET,
  sameBytes,
  sameRecord,
  SHOWN_OUTPUT_MAX_CHARS,
  type ChangeKind,
  type DirEntry,
  type HealthCheck,
  type Node,
  type OpaqueRecord,
  msgpackCodec,
  PreparedQuery,
  type ServiceIntentions,
  type Session,
  type SourceIntention,
} from "../../model/index.ts";
import { foldCase, joinKey } from "./keys.ts";
import { getIndex, getText, OPAQUE_RECORD } from "./opaque-record.ts";
import { decodeStoredEntry } from "./record-decoder.ts";
import type { ServiceRecord, Tables } from "./tables.ts";
import type { RecordChange } from "./write-tx.ts";

export const NO_DETAILS = {
  Node: "",
  Service: "",
  ServiceID: "",
  CheckID: "",
  Before: "",
  Status: "",
  Output: "",
};
type Details = Readonly<typeof NO_DETAILS>;

/**
 * One change of a record, as the history stores it. `StateChange` describes the capitalized fields.
 */
export interface RecordedChange {
  readonly Kind: ChangeKind;
  readonly Action: string;
  readonly Name: string;
  readonly IsRecursive: boolean;
  /** The value of a config entry or an ACL object is its record in msgpack. */
  readonly previous: Pick<DirEntry, "ModifyIndex" | "LockIndex" | "Flags" | "Value"> | undefined;
  /**
   * Further facts about the change. For a policy, role, binding rule or prepared query, `ServiceID`
   * has its ID. For a key, `Before` has the expiry time of the previous value; see `expiryOf`.
   */
  readonly details: Details;
  /**
   * The number of changes that this one stands for, if it is a summary or an omission. `Name` is
   * then their common prefix.
   */
  readonly count?: number;
}

/** Returns when the previous value of a key expires, in milliseconds since 1970; 0 if never. */
export const expiryOf = ({ Kind, details }: RecordedChange): number =>
  Kind === "key" ? Number(details.Before) : 0;

/**
 * Returns whether a change counts the keys under an excluded prefix. Its `details.Status` is then
 * their action.
 */
export const isOmission = ({ Action }: RecordedChange): boolean => Action === OMITTED;
const OMITTED = "omitted";

interface Selection {
  /** The time of the command. */
  readonly wallMs: number;
  readonly keepsValues: boolean;
  readonly excludePrefixes: readonly string[];
}

/** A record before and after the command. At least one exists. */
type Versions<R> = Readonly<Record<"before" | "after", R | undefined>>;

/**
 * The length to which names are cut in the history, except those of keys, config entries and
 * intentions. Consul limits none.
 */
export const NAME_MAX_CHARS = 500;

/**
 * The TTL up to which the changes of a key are routine. Millions of short-lived keys would only
 * displace the others.
 */
const SHORT_TTL_MS = 3_600_000;

/**
 * The tables of ACL objects, each with the two parts of an object's name in the history: a fixed
 * word, and the field that follows it. The table's key is not used, because the key of a token is
 * its secret.
 */
const ACL_TABLES = [
  ["aclTokens", "token", "AccessorID"],
  ["aclPolicies", "policy", "Name"],
  ["aclRoles", "role", "Name"],
  ["aclAuthMethods", "auth-method", "Name"],
  ["aclBindingRules", "binding-rule", "ID"],
] as const;

/**
 * Describes the records that one command has changed, for the history.
 *
 * @param index of the command
 */
export function* describeChanges(
  tables: Tables,
  index: number,
  changes: readonly RecordChange[],
  selection: Selection,
): Steps<readonly RecordedChange[]> {
  const found: RecordedChange[] = [];
  const keys = new KeyChanges(selection);
  const described = yield* filterInSteps(changes, ({ table }) => isDescribed(tables, table));
  yield* forEachInSteps(yield* merged(described), (change) => {
    const { table, previous: before, next: after } = change;
    // A transaction can create a record and delete it again.
    if (before === undefined && after === undefined) return;
    if (table !== tables.kv) found.push(...describeRecord(tables, index, change, selection));
    else keys.add(change);
  });
  return found.length === 0 ? keys.list() : found.concat(keys.list());
}

/**
 * Whether the history may describe the changes of a table. This excludes early the tables that
 * change most often and are never described.
 */
const isDescribed = (tables: Tables, table: unknown): boolean =>
  table !== tables.indexes && table !== tables.tombstones && table !== tables.coordinates;

/** Returns one change for each record. */
function* merged(changes: readonly RecordChange[]): Steps<readonly RecordChange[]> {
  // Skip the merge if all changes are deletions: a recursive delete can remove millions of keys,
  // but none twice.
  if (changes.length === 1 || changes.every(({ next }) => next === undefined)) return changes;
  const byTable = new Map<unknown, Map<string, RecordChange>>();
  yield* forEachInSteps(changes, (change) => {
    const byKey = byTable.get(change.table) ?? new Map<string, RecordChange>();
    const earlier = byKey.get(change.key);
    byKey.set(change.key, earlier ? { ...change, previous: earlier.previous } : change);
    byTable.set(change.table, byKey);
  });

  const all: RecordChange[] = [];
  for (const byKey of byTable.values()) {
    yield* forEachInSteps(byKey.values(), (one) => all.push(one));
  }
  return all;
}

/**
 * Collects the changes of keys that one command makes. The history has either all of them, so that
 * an undo is complete or knows what it lacks, or none, if all are routine. Routine changes are
 * those of short-lived keys, renewals of a TTL, and the writes and single deletions of excluded
 * keys, of which Vault makes thousands per second.
 */
class KeyChanges {
  readonly #selection: Selection;
  readonly #rows: RecordedChange[] = [];
  /** The numbers of changed and of deleted keys, by their excluded prefix. */
  #excluded: Map<string, { count: number; deletedCount: number }> | undefined;
  #isRoutine = true;

  constructor(selection: Selection) {
    this.#selection = selection;
  }

  add(change: RecordChange): void {
    const { key, isRecursive = false } = change;
    const { keepsValues, excludePrefixes, wallMs } = this.#selection;
    const before = change.previous as DirEntry | undefined;
    const after = change.next as DirEntry | undefined;
    // A million keys can expire at once, and an undo has no use for them.
    if (after === undefined && (before?.ExpiresAt ?? Infinity) <= wallMs) return;
    const isSame = before !== undefined && after !== undefined && hasSameValue(before, after);
    // After an upgrade, a server can replay leftover keys from its log, even if they were deleted.
    if ((isSame && before.ExpiresAt === after.ExpiresAt) || LEFTOVER_KEY.test(key)) return;
    if (isRecursive) this.#isRoutine = false;

    const prefix = excludePrefixes.find((one) => key.startsWith(one));
    if (prefix !== undefined) return this.#exclude(prefix, after === undefined);

    const [wasLasting, isLasting] = [this.#isLasting(before), this.#isLasting(after)];
    const isRenewal = isSame && before.ExpiresAt !== undefined && after.ExpiresAt !== undefined;
    if (isRenewal ? wasLasting !== isLasting : wasLasting || isLasting) this.#isRoutine = false;
    const expiry = keepsValues ? before?.ExpiresAt : undefined;
    this.#rows.push({
      Kind: "key",
      Action: actionOf({ before, after }),
      Name: key,
      IsRecursive: isRecursive,
      previous: keepsValues ? before : undefined,
      details: expiry === undefined ? NO_DETAILS : { ...NO_DETAILS, Before: String(expiry) },
    });
  }

  list(): readonly RecordedChange[] {
    if (this.#isRoutine) return [];
    for (const [prefix, { count, deletedCount }] of this.#excluded ?? []) {
      const Status = deletedCount > 0 ? "deleted" : "changed";
      this.#rows.push({ ...eventOf("key", OMITTED, "", { Status }), Name: prefix, count });
    }
    return this.#rows;
  }

  #exclude(prefix: string, isDeleted: boolean): void {
    this.#excluded ??= new Map();
    const counts = getOrCreate(this.#excluded, prefix, () => ({ count: 0, deletedCount: 0 }));
    counts.count += 1;
    if (isDeleted && ++counts.deletedCount > 1) this.#isRoutine = false;
  }

  #isLasting(entry: DirEntry | undefined): boolean {
    const { wallMs } = this.#selection;
    return entry !== undefined && (entry.ExpiresAt ?? Infinity) - wallMs > SHORT_TTL_MS;
  }
}

/** Returns whether two versions of a key have the same value and flags. */
const hasSameValue = (before: DirEntry, after: DirEntry): boolean =>
  before.Flags === after.Flags && sameBytes(before.Value ?? NO_BYTES, after.Value ?? NO_BYTES);
const NO_BYTES = new Uint8Array();

function describeRecord(
  tables: Tables,
  index: number,
  { table, previous, next }: RecordChange,
  selection: Selection,
): readonly RecordedChange[] {
  const versions = <R>() => ({ before: previous, after: next }) as Versions<R>;
  const Action = actionOf(versions());
  const record = next ?? previous;
  switch (table) {
    case tables.checks:
      return describeCheck(tables, index, versions());
    case tables.services:
      return describeService(versions());
    case tables.nodes:
      return [eventOf("node", Action, (record as Node).Node, { Node: (record as Node).Node })];
    case tables.sessions: {
      const { Name, ID, Node: node } = record as Session;
      return [eventOf("session", Action, Name || ID, { Node: node })];
    }
    case tables.configEntries:
      return describeEntry(versions(), selection);
    case tables.preparedQueries:
      return describeQuery(versions(), selection);
    case tables.intentions:
      return describeLegacyIntention(versions());
    default:
      return ACL_TABLES.filter(([name]) => tables[name] === table).map((row) =>
        describeAclObject(row, versions(), selection),
      );
  }
}

/**
 * Describes the change of an ACL record. Tokens and auth methods have secrets, so their values are
 * not kept. An exception is the links of an updated token, so that an undo can name the tokens that
 * have lost one.
 */
function describeAclObject(
  [, type, field]: (typeof ACL_TABLES)[number],
  { before, after }: Versions<OpaqueRecord>,
  { keepsValues }: Selection,
): RecordedChange {
  const record = (after ?? before) as OpaqueRecord;
  const hasSecret = type === "token" || type === "auth-method";
  const name = `${type}/${getText(record, field)}`;
  const details = hasSecret ? {} : { ServiceID: getText(record, "ID") };
  const change = eventOf("acl", actionOf({ before, after }), name, details);
  if (!keepsValues || before === undefined) return change;
  if (!hasSecret) return { ...change, previous: versionOf(before) };
  if (type !== "token" || after === undefined) return change;
  const { Policies = null, Roles = null, ModifyIndex = 0n } = before;
  return { ...change, previous: versionOf({ ModifyIndex, Policies, Roles }) };
}

const versionOf = (
  record: OpaqueRecord,
  Value = OPAQUE_RECORD.encode(record),
): RecordedChange["previous"] => ({
  ModifyIndex: getIndex(record, "ModifyIndex"),
  LockIndex: 0,
  Flags: 0n,
  Value,
});

/** Returns a change without a previous value. */
export function eventOf(
  Kind: ChangeKind,
  Action: string,
  name: string,
  given: Partial<Details> = {},
): RecordedChange {
  const details = { ...NO_DETAILS };
  for (const [field, text] of Object.entries(given)) {
    details[field as keyof Details] = shortened(text);
  }
  return { Kind, Action, Name: shortened(name), IsRecursive: false, previous: undefined, details };
}

/**
 * Truncates a text to `NAME_MAX_CHARS`. The part is copied, because a slice would keep the whole
 * text in memory.
 */
const shortened = (text: string): string =>
  text.length <= NAME_MAX_CHARS ? text : copyOf(text.slice(0, NAME_MAX_CHARS));
const copyOf = (part: string): string => Buffer.from(part, "utf16le").toString("utf16le");

const actionOf = ({ before, after }: Versions<unknown>): string =>
  after === undefined ? "deleted" : before === undefined ? "created" : "changed";

function describeService({ before, after }: Versions<ServiceRecord>): readonly RecordedChange[] {
  // The readers of the old name may not be those of the new one.
  if (
    before !== undefined &&
    after !== undefined &&
    before.Service.Service !== after.Service.Service
  ) {
    return [
      { before, after: undefined },
      { before: undefined, after },
    ].flatMap(describeService);
  }
  const { Node: node, Service: instance } = (after ?? before) as ServiceRecord;
  const details = { Node: node, Service: instance.Service, ServiceID: instance.ID };
  return [eventOf("service", actionOf({ before, after }), instance.ID, details)];
}

/**
 * Returns the start of a check's output, or else of its notes. The text is cut first, because an
 * output can be megabytes of spaces.
 */
const outputOf = ({ Output, Notes }: HealthCheck): string =>
  copyOf(
    (Output || Notes)
      .slice(0, 4 * SHOWN_OUTPUT_MAX_CHARS)
      .trim()
      .slice(0, SHOWN_OUTPUT_MAX_CHARS),
  );

/**
 * Describes the change of a check's status. It omits a new output with the same status, a passing
 * check that is added or removed, and the first result of a new service or node.
 */
function describeCheck(
  tables: Tables,
  index: number,
  { before, after }: Versions<HealthCheck>,
): readonly RecordedChange[] {
  // A check that has moved to another service counts as deleted and created. Otherwise a caller
  // that may read only the new service would learn the status that the check had for the old one.
  if (before !== undefined && after !== undefined && before.ServiceName !== after.ServiceName) {
    return [
      ...describeCheck(tables, index, { before, after: undefined }),
      ...describeCheck(tables, index, { before: undefined, after }),
    ];
  }
  if ((before?.Status ?? "passing") === (after?.Status ?? "passing")) return [];
  const { Node: node, Name, CheckID, ServiceID, ServiceName } = (after ?? before) as HealthCheck;
  const owner =
    ServiceID === ""
      ? tables.nodes.get(foldCase(node))
      : tables.services.get(joinKey(foldCase(node), foldCase(ServiceID)))?.Service;
  if (before === undefined && owner?.CreateIndex === index) return [];
  return [
    eventOf("check", actionOf({ before, after }), Name || CheckID, {
      Node: node,
      Service: ServiceName,
      ServiceID,
      CheckID,
      Before: before?.Status ?? "",
      Status: after?.Status ?? "",
      Output: after === undefined ? "" : outputOf(after),
    }),
  ];
}

function describeEntry(
  { before, after }: Versions<OpaqueRecord>,
  { keepsValues }: Selection,
): readonly RecordedChange[] {
  const record = (after ?? before) as OpaqueRecord;
  const [kind, name] = [getText(record, "Kind"), getText(record, "Name")];
  // The leader's controller writes statuses and bound gateways, so they are no changes by an
  // operator.
  const isStatus =
    "Status" in record && before && after && sameRecord(settingsOf(before), settingsOf(after));
  if (kind === "bound-api-gateway" || isStatus) return [];
  const Action = actionOf({ before, after });
  const Service = kind.startsWith("service-") || kind.endsWith("-gateway") ? name : "";
  // An inline certificate contains its private key, so its previous value is not kept.
  const isKept = keepsValues && before !== undefined && kind !== "inline-certificate";
  if (kind !== "service-intentions") {
    const previous = isKept ? versionOf(before) : undefined;
    return [
      { ...eventOf("config-entry", Action, "", { Service }), Name: `${kind}/${name}`, previous },
    ];
  }
  const previous = isKept ? versionOf(before, encodeIntentionsRecord(before)) : undefined;
  const Output = compareSources(actionsOf(before, after), actionsOf(after, before));
  return [{ ...eventOf("intention", Action, "", { Service, Output }), Name: name, previous }];
}

const QUERY_CODEC = msgpackCodec(PreparedQuery);

/**
 * Describes the change of a prepared query, without its token. A query that has no name and is no
 * template is left out: it ends with its session, and its ID is a secret.
 */
function describeQuery(
  versions: Versions<PreparedQuery>,
  { keepsValues }: Selection,
): readonly RecordedChange[] {
  const [before, after] = [versions.before, versions.after].map((query) =>
    query?.Name === "" && query.Template.Type === "" ? undefined : query,
  );
  const query = after ?? before;
  if (query === undefined) return [];
  const change = eventOf("query", actionOf({ before, after }), query.Name, { ServiceID: query.ID });
  if (!keepsValues || before === undefined) return [change];
  const Value = QUERY_CODEC.encode({ ...before, Token: before.Token && REDACTED_SECRET });
  return [
    { ...change, previous: { ModifyIndex: before.ModifyIndex, LockIndex: 0, Flags: 0n, Value } },
  ];
}

const settingsOf = (record: OpaqueRecord): OpaqueRecord => ({
  ...record,
  Status: null,
  Hash: null,
});

const sourcesOf = (record: OpaqueRecord | undefined): readonly SourceIntention[] =>
  (record && (decodeStoredEntry(record) as ServiceIntentions).Sources) ?? [];

/**
 * Returns the action of each source in a `service-intentions` entry, by the name of the source. It
 * leaves out the sources that the entry shares with its other version.
 */
function actionsOf(
  record: OpaqueRecord | undefined,
  other: OpaqueRecord | undefined,
): ReadonlyMap<string, string> {
  const shared = new Set(sourcesOf(other));
  return new Map(
    sourcesOf(record)
      .filter((source) => !shared.has(source))
      .map(({ Name, Peer, Action }) => [
        Peer === "" ? Name : `${Name} of peer ${Peer}`,
        Action || "permissions",
      ]),
  );
}

function compareSources(...both: readonly ReadonlyMap<string, string>[]): string {
  const lines = [...new Set(both.flatMap((sources) => [...sources.keys()]))].flatMap((name) => {
    const [before, after] = both.map((sources) => sources.get(name) ?? "none");
    return before === after ? [] : `${name}: ${before} → ${after}`;
  });
  return lines.join(", ");
}

/**
 * Describes a change in the legacy table of intentions, which has a record for each source. It
 * counts as a change of the destination, without a value.
 */
function describeLegacyIntention({
  before,
  after,
}: Versions<OpaqueRecord>): readonly RecordedChange[] {
  const destinations = [before, after].flatMap((one) =>
    one ? getText(one, "DestinationName") : [],
  );
  return [...new Set(destinations)].map((Service) => {
    const sourceOf = (one: OpaqueRecord | undefined): ReadonlyMap<string, string> =>
      new Map(
        one && getText(one, "DestinationName") === Service
          ? [[getText(one, "SourceName"), getText(one, "Action")]]
          : [],
      );
    const Output = compareSources(sourceOf(before), sourceOf(after));
    return { ...eventOf("intention", "changed", "", { Service, Output }), Name: Service };
  });
}

/** Returns the name of the only node with an address; otherwise "". */
export function nodeAt(tables: Tables, address: string): string {
  if (address === "") return "";
  const [first, second] = tables.nodes.index("byAddress").entries(joinKey(address, ""));
  return first === undefined || second !== undefined ? "" : shortened(first[1].Node);
}

/**
 * Returns the shortened description of a token, or "". Also finds a token that has deleted itself
 * with these changes.
 */
export function tokenDescriptionOf(
  { aclTokens }: Tables,
  changes: readonly RecordChange[],
  accessorId: string,
): string {
  if (accessorId === "") return "";
  const token =
    aclTokens.index("secondary").get(accessorId) ??
    changes
      .filter(({ table, previous }) => table === aclTokens && previous)
      .map(({ previous }) => previous as OpaqueRecord)
      .find((one) => foldCase(getText(one, "AccessorID")) === accessorId);
  return token === undefined ? "" : shortened(getText(token, "Description"));
}
