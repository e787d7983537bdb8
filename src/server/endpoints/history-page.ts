/**
 * Reads one page of the history: merges the journals from the newest index, and selects what the
 * caller asks for and may see.
 */
import type { Authorizer, ResolvedToken } from "../../acl/index.ts";
import { RollcallError } from "../../errors/index.ts";
import { timeAt } from "../../encoding/go/index.ts";
import {
  AclBindingRule,
  AclPolicy,
  AclRole,
  AclTokenLinks,
  ENTRY_JSON,
  foldCase,
  HISTORY_PAGE_ROWS_MAX,
  jsonEncoder,
  oncePer,
  PreparedQuery,
  type ConfigEntryKind,
  type HistoryFilter,
  type HistoryGap,
  type HistoryPage,
  type OmittedKeys,
  type StateChange,
  type TSchema,
} from "../../model/index.ts";
import {
  canSeeAnyChange,
  canSeeChange,
  canWriteEntry,
  pastAccessOf,
  type PastAccess,
} from "../access/index.ts";
import {
  SUMMARIZED,
  type ChangeAuthor,
  type History,
  type Journal,
  type JournalEntry,
} from "../history/index.ts";
import {
  commonLengthOf,
  decodeEntryBytes,
  decodeRecordBytes,
  expiryOf,
  isOmission,
  type RecordedChange,
} from "../state/index.ts";
import type { HandlerContext } from "./handler.ts";
import { Omissions } from "./history-omissions.ts";

/**
 * The number of journal bytes after which a page ends, even if it is not full. The constants below
 * limit its names and values, and its gaps.
 */
const SCAN_BYTES_MAX = 16 * 1024 * 1024;
const PAGE_BYTES_MAX = 4 * 1024 * 1024;
const GAPS_MAX = 1000;
const OMITTED_MAX = 1000;
/**
 * The largest number of keys that are listed for one request. More keys are shown by their common
 * prefix.
 */
const KEYS_MAX = 64;
export const CHANGES_PER_STEP = 1000;
/**
 * How far a read continues before the requested start time. The times of changes come from the
 * clocks of several leaders, so a later change can have an earlier time.
 */
const CLOCK_SKEW_MS = 60_000;
const START = "before the start of the history: the server is new, or has deleted older changes";

export type Pause = () => Promise<void> | undefined;

interface PageRequest {
  readonly context: HandlerContext;
  /**
   * The token whose permissions decide which changes are visible. Undefined if ACLs are disabled.
   */
  readonly caller: ResolvedToken | undefined;
  readonly filter: HistoryFilter;
  readonly throughIndex: number;
  readonly pause: Pause;
}

/** A journal that is being read. */
interface Source {
  readonly journal: Journal;
  readonly batches: ReturnType<Journal["read"]>;
  /** The entries that were read but not merged yet. They are taken from the end of the list. */
  entries: JournalEntry[];
  isDone: boolean;
  lastMs: number;
  /** The last entry, if it is a gap. */
  gap: { -readonly [K in keyof HistoryGap]: HistoryGap[K] } | undefined;
}

/**
 * Reads the page of the history that a request selects.
 *
 * @throws {RollcallError} `request/bad` for an invalid cursor
 */
export async function readPage(request: PageRequest): Promise<HistoryPage> {
  const { filter } = request;
  const Limit = Math.min(Math.max(1, filter.Limit), HISTORY_PAGE_ROWS_MAX);
  return await new PageReader({ ...request, filter: { ...filter, Limit } }).read();
}

const timeOrNull = (wallMs: number): StateChange["Time"] => (wallMs === 0 ? null : timeAt(wallMs));
const encoderOf = oncePer((schema: TSchema) => jsonEncoder(schema));
/** The schemas of the previous values of ACL objects, by the start of their names. */
const ACL_SCHEMAS: Readonly<Record<string, TSchema>> = {
  policy: AclPolicy,
  role: AclRole,
  "binding-rule": AclBindingRule,
  token: AclTokenLinks,
};

/** The changes of one request that a reader gets, and the counts of the other keys. */
interface Selection {
  readonly visible: (readonly [JournalEntry, RecordedChange])[];
  readonly omitted: readonly OmittedKeys[];
}

/**
 * The selection of the last request that was read by its index and did not fit on a page. Without
 * it, each page would decode all changes again, and the cost of an undo would grow with the square
 * of its keys.
 */
const unfinished = new WeakMap<
  History,
  Readonly<{ key: string; authorizer: Authorizer | undefined; selection: Selection }>
>();

class PageReader {
  /** Is equal for the pages of one filter, unless values were purged between them. */
  readonly #key: string;
  readonly #request: PageRequest;
  readonly #changes: StateChange[] = [];
  readonly #gaps: HistoryGap[] = [];
  readonly #omitted: OmittedKeys[] = [];
  readonly #hadAccess: PastAccess;
  #scannedBytes = 0;
  #pageBytes = 0;
  #stepCount = 0;

  constructor(request: PageRequest) {
    this.#request = request;
    const { Kinds, Prefix, Service, Request } = request.filter;
    const { clearCount } = request.context.history;
    this.#key = JSON.stringify([clearCount, Kinds, Prefix, Service, Request]);
    this.#hadAccess = pastAccessOf(request.caller, request.context.store.view().acl);
  }

  async read(): Promise<HistoryPage> {
    const { context, caller, filter } = this.#request;
    const { history, platform, store } = context;
    const cursor = parseCursor(filter.Before);
    const range = {
      afterIndex: Math.max(filter.After, filter.Request - 1),
      throughIndex: Math.min(this.#request.throughIndex, filter.Request || Infinity, cursor.index),
    };
    const journals = history.journals.filter(({ kinds }) =>
      kinds.some(
        (kind) =>
          (filter.Kinds?.includes(kind) ?? true) && (!caller || canSeeAnyChange(caller, kind)),
      ),
    );

    const nowMs = platform.clock.wallMs();
    const starts = journals.map(({ start, kinds: Kinds }) => {
      const { afterIndex: ToIndex = store.lastIndex, startMs = nowMs } = start ?? {};
      this.#gaps.push({
        FromIndex: 0,
        ToIndex,
        From: null,
        To: timeAt(startMs),
        Kinds,
        Reason: START,
      });
      return startMs;
    });

    const sources = journals.map((journal): Source => {
      const batches = journal.read(range);
      return { journal, batches, entries: [], isDone: false, lastMs: 0, gap: undefined };
    });
    // No `await` comes before the start of the readers, so they see the journals in the same state
    // from which `starts` was computed.
    await Promise.all(sources.map((source) => this.#fill(source)));
    const Next = await this.#merge(sources, range.throughIndex, cursor);

    const Since = timeAt(Math.min(nowMs, ...starts));
    return {
      Server: history.options.server,
      Since,
      Gaps: this.#gaps,
      Changes: this.#changes,
      Omitted: this.#omitted,
      Next,
    };
  }

  /** Returns the cursor of the next page. */
  async #merge(sources: readonly Source[], throughIndex: number, cursor: Cursor): Promise<string> {
    const { filter } = this.#request;
    const indexOf = ({ entries }: Source): number =>
      Math.min(throughIndex, entries.at(-1)?.index ?? 0);
    for (let isFirst = true; ; isFirst = false) {
      for (const source of sources) {
        if (source.entries.length === 0 && !source.isDone) await this.#fill(source);
      }
      const index = Math.max(0, ...sources.map(indexOf));
      if (index === 0) return "";
      const isLong = this.#gaps.length >= GAPS_MAX || this.#omitted.length >= OMITTED_MAX;
      if (!isFirst && (isLong || this.#scannedBytes >= SCAN_BYTES_MAX)) return `${index}.0`;
      const entries = sources
        .flatMap((source) => (indexOf(source) === index ? [this.#take(source)] : []))
        .filter((entry) => entry.index === index && this.#isSelected(entry));
      const isResumed = cursor.skipCount > 0 && entries.length > 0;
      const selection =
        (isResumed ? this.#takeUnfinished() : undefined) ?? (await this.#select(index, entries));
      const { visible, omitted } = selection;
      const count = filter.HasValues || filter.Request > 0 ? 0 : groupKeys(visible);
      for (
        let at = index === cursor.index ? cursor.skipCount : 0, row;
        (row = visible[at]);
        at += 1
      ) {
        if (this.#changes.length >= filter.Limit || this.#pageBytes >= PAGE_BYTES_MAX) {
          if (filter.Request > 0) this.#keepUnfinished(selection);
          return `${index}.${at}`;
        }
        this.#add(...row, (row[1].Kind === "key" && count) || (row[1].count ?? 0));
      }
      this.#omitted.push(...omitted);
    }
  }

  async #select(index: number, entries: readonly JournalEntry[]): Promise<Selection> {
    const omissions = new Omissions(this.#request);
    const visible: Selection["visible"] = [];
    for (const entry of entries) {
      for (const change of entry.changes) {
        if (this.#isShown(change)) visible.push([entry, change]);
        else if (entry.gap === "") omissions.add(change);
        if (++this.#stepCount % CHANGES_PER_STEP === 0) await this.#request.pause();
      }
    }
    return { visible, omitted: omissions.list(index, visible.length > 0) };
  }

  #keepUnfinished(selection: Selection): void {
    const { context, caller } = this.#request;
    unfinished.set(context.history, { key: this.#key, authorizer: caller?.authorizer, selection });
  }

  #takeUnfinished(): Selection | undefined {
    const { context, caller } = this.#request;
    const kept = unfinished.get(context.history);
    if (kept?.key !== this.#key || kept.authorizer !== caller?.authorizer) return undefined;
    unfinished.delete(context.history);
    return kept.selection;
  }

  async #fill(source: Source): Promise<void> {
    while (source.entries.length === 0 && !source.isDone) {
      const { value } = await source.batches.next();
      source.entries = value?.entries.toReversed() ?? [];
      source.isDone = value === undefined;
      this.#scannedBytes += value?.sizeBytes ?? 0;
      await this.#request.pause();
    }
  }

  /** Removes the next entry of a journal, and notes its gap. */
  #take(source: Source): JournalEntry {
    const entry = source.entries.pop() as JournalEntry;
    const { afterIndex, index: ToIndex, wallMs, gap, changes } = entry;
    const isUnrelated = gap === SUMMARIZED && ![...changes].some((one) => this.#canHide(one));
    const Reason = isUnrelated ? "" : gap;
    if (source.gap?.Reason === Reason) source.gap.FromIndex = afterIndex + 1;
    else {
      if (source.gap !== undefined) source.gap.From = timeOrNull(wallMs);
      source.gap = undefined;
      const To = Reason === "" ? null : timeOrNull(wallMs || source.lastMs);
      const Kinds = source.journal.kinds;
      if (Reason !== "") {
        this.#gaps.push(
          (source.gap = { FromIndex: afterIndex + 1, ToIndex, From: null, To, Kinds, Reason }),
        );
      }
    }
    source.lastMs = wallMs;
    if (wallMs > 0 && wallMs < this.#request.filter.SinceMs - CLOCK_SKEW_MS) {
      source.entries = [];
      source.isDone = true;
    }
    return entry;
  }

  /**
   * Returns whether a summary (a name prefix with a count) can stand for changes that belong on
   * this page. The answer must tell nothing about keys that the caller may not read.
   */
  #canHide({ Kind, Name }: RecordedChange): boolean {
    const { context, caller, filter } = this.#request;
    if (filter.Kinds?.includes(Kind) === false) return false;
    if (Kind !== "key") return true;
    // A caller that may read keys but not list them could otherwise find a name by trying one
    // prefix after another.
    if (
      context.acl?.requiresKeyList &&
      caller?.authorizer.allowsPrefix("key", filter.Prefix, "list") === false
    ) {
      return true;
    }
    const [shorter, longer] =
      Name.length < filter.Prefix.length ? [Name, filter.Prefix] : [filter.Prefix, Name];
    return longer.startsWith(shorter) && caller?.authorizer.readableKeysUnder(longer).length !== 0;
  }

  /**
   * Whether an entry matches the period and the author of the filter. A change whose time is
   * unknown matches any period.
   */
  #isSelected({ wallMs, author }: JournalEntry): boolean {
    const { SinceMs, UntilMs, Author } = this.#request.filter;
    if (wallMs > 0 && (wallMs < SinceMs || wallMs > (UntilMs || Infinity))) return false;
    return Author === "" || author?.accessorId === Author.toLowerCase();
  }

  #isShown(change: RecordedChange): boolean {
    const { context, caller, filter } = this.#request;
    const { Kind, Name } = change;
    if (filter.Kinds?.includes(Kind) === false || !Name.startsWith(filter.Prefix)) return false;
    if (filter.Service !== "" && !concernsService(change, filter.Service)) return false;
    if (Kind === "key" && (isOmission(change) || context.history.isExcluded(Name))) return false;
    return !caller || canSeeChange(caller, change, context.acl?.requiresKeyList === true);
  }

  #add(
    { index: Index, wallMs, author }: JournalEntry,
    change: RecordedChange,
    Count: number,
  ): void {
    const { Kind, Action, Name, IsRecursive, details } = change;
    const ID = Kind === "acl" || Kind === "query" ? details.ServiceID : "";
    const hasLinks = Kind === "acl" && Action === "changed" && Name.startsWith("token/");
    const isVersioned =
      ID !== "" || Kind === "key" || Kind === "config-entry" || Kind === "intention";
    const hasValue = hasLinks || (isVersioned && Action !== "created");
    const value = hasValue && this.#request.filter.HasValues ? this.#valueOf(Index, change) : "";
    const [Previous, Withheld] =
      typeof value === "string" ? ([null, value] as const) : ([value, ""] as const);
    const [Time, Author] = [timeOrNull(wallMs), this.#authorOf(author)];
    this.#changes.push({
      Index,
      Time,
      Kind,
      Action,
      Name,
      ID,
      ...details,
      ServiceID: ID === "" ? details.ServiceID : "",
      Before: Kind === "key" ? "" : details.Before,
      Count,
      IsRecursive,
      Author,
      Previous,
      Withheld,
    });
    this.#pageBytes += Name.length + (Previous?.Value?.length ?? 0);
  }

  #valueOf(
    index: number,
    change: RecordedChange,
  ): NonNullable<StateChange["Previous"]> | StateChange["Withheld"] {
    const { context, caller } = this.#request;
    const { Kind, Name, previous } = change;
    if (Kind === "key" && caller?.authorizer.allows("key", Name, "write") === false) {
      return "permission";
    }
    if (previous === undefined || !context.history.keepsValues) return "not-kept";
    const version = decodeVersion(change, previous.Value);
    if (version === undefined) return "not-kept";
    if (caller !== undefined && !version.isReadableBy(caller)) return "permission";
    if (!this.#hadAccess(index, version.isReadableBy)) return "newer-policy";
    const { ModifyIndex: Index, Flags } = previous;
    return { Index, Flags, Value: version.encode(), ExpiresAt: expiryOf(change) };
  }

  #authorOf(author: ChangeAuthor | undefined): StateChange["Author"] {
    const { caller } = this.#request;
    if (author === undefined || caller?.authorizer.allows("acl", "", "read") === false) return null;
    const { accessorId: AccessorID, description: Description, address, node } = author;
    // The source needs read permission for all nodes. It is a node name only if exactly one node
    // has the address, so even an address would tell something about the other nodes.
    const isHidden = caller?.authorizer.allowsAll("node", "read") === false;
    const IsCallerUnknown = author.isCallerUnknown === true;
    return { AccessorID, Description, Source: isHidden ? "" : node || address, IsCallerUnknown };
  }
}

/** The previous value of a record. */
interface Version {
  readonly isReadableBy: (caller: ResolvedToken) => boolean;
  /** Returns the value as the API has it. */
  encode(): Uint8Array | null;
}

function decodeVersion(
  { Kind, Name }: RecordedChange,
  bytes: Uint8Array | null,
): Version | undefined {
  if (Kind === "key") {
    return {
      isReadableBy: ({ authorizer }) => authorizer.allows("key", Name, "write"),
      // Copy the value, because a view would keep its whole segment in memory.
      encode: () => bytes && Uint8Array.from(bytes),
    };
  }
  if (bytes === null) return undefined;
  if (Kind === "acl") {
    const schema = ACL_SCHEMAS[Name.slice(0, Name.indexOf("/"))] as TSchema;
    return {
      isReadableBy: ({ authorizer }) => authorizer.allows("acl", "", "read"),
      encode: () => Buffer.from(encoderOf(schema)(decodeRecordBytes(schema, bytes))),
    };
  }
  if (Kind === "query") {
    const query = decodeRecordBytes(PreparedQuery, bytes) as PreparedQuery;
    return {
      isReadableBy: ({ authorizer }) => authorizer.allows("query", query.Name, "write"),
      encode: () => Buffer.from(encoderOf(PreparedQuery)(query)),
    };
  }
  const entry = decodeEntryBytes(bytes);
  return (
    entry && {
      isReadableBy: (caller) => canWriteEntry(caller, entry),
      encode: () => Buffer.from(encoderOf(ENTRY_JSON[entry.Kind as ConfigEntryKind])(entry)),
    }
  );
}

/** A page starts at an index, after this many of its visible changes. */
type Cursor = Readonly<Record<"index" | "skipCount", number>>;

function parseCursor(text: string): Cursor {
  if (text === "") return { index: Infinity, skipCount: 0 };
  const [, index, skipCount] = /^(\d{1,15})\.(\d{1,9})$/.exec(text) ?? [];
  if (index !== undefined) return { index: Number(index), skipCount: Number(skipCount) };
  throw new RollcallError(
    "request/bad",
    "Invalid before: use the Next value from the previous page",
  );
}

function concernsService({ Kind, details: { Service } }: RecordedChange, name: string): boolean {
  if (Service === "") return Kind === "node" || Kind === "check";
  return foldCase(Service) === foldCase(name) || (Kind === "intention" && Service === "*");
}

/**
 * If a request has changed more than `KEYS_MAX` keys, replaces their rows by one change with their
 * common prefix. Returns the number of these keys, or 0 if nothing was replaced.
 */
function groupKeys(rows: (readonly [JournalEntry, RecordedChange])[]): number {
  if (rows.length <= KEYS_MAX) return 0;
  const keys = rows.filter(([, { Kind }]) => Kind === "key");
  const [first] = keys;
  if (first === undefined || keys.length <= KEYS_MAX) return 0;
  let { Name, Action, IsRecursive } = first[1];
  for (const [, key] of keys) {
    Name = Name.slice(0, commonLengthOf(Name, key.Name));
    if (key.Action !== Action) Action = "changed";
    // `kv restore -recurse` finds its request by this mark, also if the request has written other
    // keys.
    IsRecursive ||= key.IsRecursive;
  }
  const others = rows.filter(([, { Kind }]) => Kind !== "key");
  rows.length = 0;
  rows.push([first[0], { ...first[1], Name, Action, IsRecursive }]);
  for (const row of others) rows.push(row);
  return keys.length;
}
