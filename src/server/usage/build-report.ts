/**
 * Answers a question from the merged rows of all servers. A record is "unused" only if no use of it
 * can be missing.
 */
import type { Authorizer } from "../../acl/index.ts";
import { getOrCreate } from "../../collections/index.ts";
import { refused } from "../../errors/index.ts";
import { formatTime, timeAt } from "../../encoding/go/index.ts";
import {
  CONNECT_NATIVE,
  CONSUL_SERVICE,
  DAY_MS,
  foldCase,
  keyGroupOf,
  SERF_HEALTH,
} from "../../model/index.ts";
import type {
  AclToken,
  Use,
  UsageEdge,
  UsageKind,
  UsageReport,
  UsageRequest,
  UsageVerdict,
} from "../../model/index.ts";
import { LISTING, listingOfNode } from "../../rpc/top/index.ts";
import type { DeletedToken } from "./deleted-tokens.ts";
import { HIDDEN, RowViewer } from "./row-viewer.ts";
import type { Run } from "./server-runs.ts";
import { ServiceReferences, type RemoteQueries } from "./service-references.ts";
import { NOT_FOUND, UnseenUses, type UnseenUseSources } from "./unseen-uses.ts";
import {
  dayOf,
  daysBefore,
  kindAndName,
  mergeIndexOf,
  mergeUses,
  RESOLUTION_MS,
} from "./usage-table.ts";
import type { LastUse, Row, UsageTable } from "./usage-table.ts";

/**
 * Bounds the memory of one report, because a list of keys has a verdict for each group. A longer
 * list is refused, never cut.
 */
const LISTED_KEYS_MAX = 100_000;

const MERGED = "A server has merged rows to save memory, so a use of this name may be missing.";
const GAP_TEXTS: Readonly<Record<Run["state"], string>> = {
  silent: "has recorded nothing",
  open: "has lost records",
  unannounced: "has lost records",
  saved: "may have restarted and lost records",
};
const PROXY = "It is a proxy or a gateway, which callers reach without looking up its name.";
const FAILED_AGENT = "One of its agents has failed, and may not have reported its last lookups.";
const SILENT_AGENT =
  "That is also how an agent of Consul or Rollcall 3.0 syncs, and such an agent does not report local lookups.";

interface ReportSources extends UnseenUseSources {
  readonly table: UsageTable;
  /** All servers of the datacenter. The problem is "" if the server has sent its rows. */
  readonly servers: readonly Readonly<{ name: string; problem: string }>[];
  readonly gaps: readonly (Run & { readonly endMs: number })[];
  readonly recordedSinceMs: number;
  /** The time until which a server may have received listings without recording them. */
  readonly listingsSinceMs: number;
  readonly remoteQueries?: readonly RemoteQueries[];
  readonly nowMs: number;
  readonly requiresKeyList: boolean;
  readonly findDeletedToken?: (accessor: string) => DeletedToken | undefined;
}

/** Returns the subject of a row if it is a listing. Merged listings stand for all services. */
function listingOf({ subject }: Row): string | undefined {
  if (subject === `other ${LISTING}`) return LISTING;
  return kindAndName(subject)[0] === LISTING ? foldCase(subject) : undefined;
}

/** Returns whether a row matters for a question. A merged row matters for each name of its kind. */
export function concerns(
  { Question, Name }: Readonly<{ Question: string; Name: string }>,
  row: Row,
): boolean {
  if (Question === "token") return foldCase(row.accessor) === foldCase(Name);
  if (Question !== "service" && Question !== "key" && Question !== "graph") return true;
  if (mergeIndexOf(row.subject) !== undefined) return Question !== "graph";
  if (listingOf(row) !== undefined) return Question === "service";
  const [kind, name] = kindAndName(row.subject);
  if (kind === "other") return name === (Question === "key" ? "key" : "service");
  if (Question !== "key") {
    return kind === "service" && (Question === "graph" || foldCase(name) === foldCase(Name));
  }
  const group = keyGroupOf(Name);
  if (kind === "prefix" && group.startsWith(name)) return true;
  return (kind === "key" || kind === "prefix") && name.startsWith(group);
}

/**
 * Builds the report in steps. The generator yields between them, so that the caller can pause.
 *
 * @param authorizer undefined if access control is disabled
 */
export const buildReport = (
  query: UsageRequest,
  sources: ReportSources,
  authorizer: Authorizer | undefined,
): Generator<void, UsageReport> => new ReportBuilder(query, sources, authorizer).build();

const minuteOf = (wallMs: number): string =>
  `${formatTime(timeAt(wallMs)).slice(0, 16).replace("T", " ")} UTC`;

const lookupOf = ({ agent, subject }: Row): string => `${agent}\0${subject}`;

const later = (a: Row | undefined, b: Row | undefined): Row | undefined =>
  a === undefined || (b !== undefined && b.lastMs > a.lastMs) ? b : a;

/**
 * Removes the rows that count a call twice. The leader also records the calls that other servers
 * forward, but without their agent. Such a row is dropped if the forwarding server has recorded the
 * call too.
 */
function withoutRepeats(rows: readonly Row[]): readonly Row[] {
  const namedMs = new Map<string, number>();
  for (const { agent, subject, lastMs } of rows) {
    if (agent !== "") namedMs.set(subject, Math.max(lastMs, namedMs.get(subject) ?? 0));
  }
  return rows.filter(
    ({ agent, subject, lastMs }) =>
      agent !== "" || lastMs > (namedMs.get(subject) ?? 0) + RESOLUTION_MS,
  );
}

class ReportBuilder {
  readonly #query: UsageRequest;
  readonly #sources: ReportSources;
  readonly #viewer: RowViewer;
  readonly #unseen: UnseenUses;
  readonly #references = new ServiceReferences();
  /** The listings in the period by their subject, as `listingOf` returns it. */
  readonly #listings = new Map<string, Row[]>();
  readonly #gaps: string[];
  /**
   * The latest rows, by their subject and by `token ACCESSOR`. Services and accessors are in
   * lowercase.
   */
  readonly #latest = new Map<string, Row>();
  /** The lengths of all key prefixes that have a row, that is, a subject such as `prefix app/`. */
  readonly #prefixLengths = new Set<number>();
  /**
   * The items of the report, each with its last use. A key is the JSON of a `Use`, or for the
   * question "graph" of a `UsageEdge` (an edge of the dependency graph). Rows that differ only in
   * what the caller may not see become one item.
   */
  readonly #shown = new Map<string, LastUse>();
  /** The lookups that an edge from a service stands for, as `lookupOf` returns them. */
  readonly #explained = new Set<string>();
  /** The rows of deleted tokens, which become edges only after all others. */
  readonly #orphans: Row[] = [];
  /** The lowest Raft index at which uses of deleted names in the period were merged. */
  #mergeIndex = Infinity;

  constructor(query: UsageRequest, sources: ReportSources, authorizer: Authorizer | undefined) {
    this.#query = query;
    this.#sources = sources;
    this.#viewer = new RowViewer(sources, authorizer);
    this.#unseen = new UnseenUses(sources, authorizer);
    const { servers, gaps, recordedSinceMs, nowMs } = sources;
    const server = (name: string): string => `Server ${this.#viewer.node(name)}`;
    const startMs = nowMs - query.PeriodMs;
    this.#gaps = [
      ...servers.flatMap(({ name, problem }) => (problem ? `${server(name)} ${problem}.` : [])),
      ...gaps
        .filter(({ endMs }) => endMs >= startMs)
        .toSorted((a, b) => b.endMs - a.endMs)
        .map(({ name, state, endMs }) => {
          return `${server(name)} ${GAP_TEXTS[state]} up to ${minuteOf(Math.min(nowMs, endMs))}.`;
        }),
      ...(recordedSinceMs > startMs
        ? [`Records only go back to ${minuteOf(recordedSinceMs)}.`]
        : []),
    ];
  }

  *build(): Generator<void, UsageReport> {
    const { table, servers, nowMs, recordedSinceMs } = this.#sources;
    const { Question } = this.#query;
    const tokens = Question === "policy" ? this.#tokensOfPolicy() : undefined;

    let last: Row | undefined;
    for (const accessor of tokens?.map(({ AccessorID }) => AccessorID) ?? table.accessors()) {
      for (const row of withoutRepeats(table.rowsOf(accessor))) {
        this.#index(row);
        const isNamed = !row.subject.startsWith("other ") && listingOf(row) === undefined;
        const isCertain = isNamed || Question === "token" || Question === "policy";
        if (isCertain) last = later(last, row);
        if (isCertain && Question !== "list" && this.#isInPeriod(row)) this.#show(row);
        yield;
      }
    }
    // After a token rotation, the old token's rows would add an unknown caller beside the service.
    for (const row of this.#orphans) {
      if (!this.#explained.has(lookupOf(row))) this.#add(this.#viewer.edge(row), row);
      yield;
    }
    if (Question === "graph" && this.#isInPeriod(this.#latest.get("other service"))) {
      this.#gaps.push("A server has merged rows to save memory, so edges may be missing.");
    }

    if (Question === "service" && !this.#isInPeriod(last)) {
      yield* this.#readReferences();
      for (const subject of this.#listingSubjects(this.#query.Name)) {
        for (const row of this.#listings.get(subject) ?? []) yield this.#show(row);
      }
    }

    const shown = [...this.#shown].toSorted(([, a], [, b]) => b.lastMs - a.lastMs);
    return {
      Verdicts:
        Question === "list"
          ? yield* this.#list()
          : Question === "graph"
            ? []
            : [this.#verdictOfOne(Question, last, tokens)],
      Uses:
        Question === "graph"
          ? []
          : shown.map(([key, use]) => ({
              ...(JSON.parse(key) as Use),
              ...this.#lastCallOf(use),
            })),
      Edges:
        Question === "graph"
          ? shown.map(([key, use]) => ({
              ...(JSON.parse(key) as UsageEdge),
              ...this.#lastCallOf(use),
            }))
          : [],
      Now: timeAt(nowMs),
      PeriodDays: this.#periodDays,
      RecordedSince: timeAt(recordedSinceMs),
      Servers: servers
        .flatMap(({ name, problem }) => (problem ? [] : this.#viewer.node(name)))
        .toSorted(),
      ServerCount: servers.length,
      Gaps: [...new Set(this.#gaps)],
    };
  }

  get #periodDays(): number {
    return Math.ceil(this.#query.PeriodMs / DAY_MS);
  }

  /**
   * Whether a use may lie in the period of the report. The test allows three steps of
   * `RESOLUTION_MS`: a row can be one step older than its last call, a wrong clock can add another,
   * and so can `withoutRepeats`.
   */
  #isInPeriod(use: LastUse | undefined): boolean {
    const startMs = this.#sources.nowMs - this.#query.PeriodMs;
    return use !== undefined && use.lastMs + 3 * RESOLUTION_MS >= startMs;
  }

  #lastCallOf(use: LastUse): Pick<Use, "Via" | "LastUse" | "IsWatching" | "DaysUsed"> {
    const days = BigInt.asUintN(this.#periodDays, daysBefore(dayOf(this.#sources.nowMs), use));
    const DaysUsed = Math.max(1, days.toString(2).replaceAll("0", "").length);
    const Via = use.isDns ? "DNS" : "API";
    return { Via, LastUse: timeAt(use.lastMs), IsWatching: use.watchRound > 0, DaysUsed };
  }

  #index(row: Row): void {
    const [kind, name] = kindAndName(row.subject);
    if (kind === "prefix") this.#prefixLengths.add(name.length);
    if (this.#isInPeriod(row)) {
      this.#mergeIndex = Math.min(this.#mergeIndex, mergeIndexOf(row.subject) ?? Infinity);
    }
    const listing = listingOf(row);
    if (listing !== undefined && this.#isInPeriod(row)) {
      getOrCreate(this.#listings, listing, () => []).push(row);
    }
    const subject = listing ?? (kind === "service" ? foldCase(row.subject) : row.subject);
    for (const key of [subject, `token ${foldCase(row.accessor)}`]) {
      this.#latest.set(key, later(this.#latest.get(key), row) ?? row);
    }
  }

  #show(row: Row): void {
    if (this.#query.Question !== "graph") return this.#add(this.#viewer.use(row), row);
    if (this.#viewer.hasDeletedToken(row)) return void this.#orphans.push(row);

    const edge = this.#viewer.edge(row);
    if (edge?.FromKind !== "node") this.#explained.add(lookupOf(row));
    this.#add(edge, row);
  }

  #add(shown: object | undefined, row: Row): void {
    if (shown === undefined) return;
    const key = JSON.stringify(shown);
    this.#shown.set(key, mergeUses(this.#shown.get(key) ?? row, row));
  }

  /**
   * Judges whether one record was used in the period of the report.
   *
   * @param unseenUse returns why a record without a use may still be needed. It can be expensive.
   */
  #verdict(
    Kind: UsageKind,
    Name: string,
    Description: string,
    last: Row | undefined,
    unseenUse: () => string,
  ): UsageVerdict {
    const isUsed = this.#isInPeriod(last);
    const isMerged = this.#isInPeriod(this.#latest.get(`other ${Kind}`));
    const mergedUse = (): string =>
      isMerged ? MERGED : this.#unseen.ofEarlierRecord(Kind, Name, this.#mergeIndex);
    const Reason = isUsed ? "" : unseenUse() || (this.#gaps[0] ?? mergedUse());
    const Verdict = isUsed ? "used" : Reason === "" ? "unused" : "unknown";
    const LastNode = last === undefined ? "" : this.#viewer.agent(last.agent);
    return {
      Kind,
      Name,
      Description,
      Verdict,
      Reason,
      LastUse: last ? timeAt(last.lastMs) : null,
      LastNode,
    };
  }

  #readReferences(): Generator<void, void> {
    const { view, remoteQueries = [] } = this.#sources;
    return this.#references.read(view, this.#viewer, remoteQueries);
  }

  /** Returns the subjects of the listings that can have returned a service. */
  #listingSubjects(service: string): string[] {
    const nodes = this.#sources
      .view()
      .instances(service)
      .map(({ Node }) => Node);
    return [LISTING, ...new Set(nodes.map((node) => foldCase(listingOfNode(node))))];
  }

  /** Returns why a service that was not looked up may still be needed, or "". */
  #doubtAboutService(name: string): string {
    const { view, listingsSinceMs, nowMs, remoteQueries } = this.#sources;
    const instances = view().instances(name);
    if (instances.length === 0) return NOT_FOUND;
    if (instances.some(({ Service }) => Service.Kind !== "")) return PROXY;
    const record = this.#references.find(name);
    if (record !== undefined) return `${record} refers to it.`;

    const listing = this.#listingSubjects(name)
      .map((subject) => this.#latest.get(subject))
      .find((row) => this.#isInPeriod(row));
    if (listing !== undefined) return this.#describeListing(listing);
    if (instances.some(({ Node }) => view().check(Node, SERF_HEALTH)?.Status === "critical")) {
      return FAILED_AGENT;
    }
    const unread = remoteQueries?.find(({ problem }) => problem !== "");
    if (unread !== undefined) {
      return `Prepared queries in ${unread.datacenter} may fail over to it. ${unread.problem}`;
    }
    return listingsSinceMs > nowMs - this.#query.PeriodMs
      ? `Listings and local lookups were not recorded before ${minuteOf(Math.min(nowMs, listingsSinceMs))}.`
      : "";
  }

  #describeListing(row: Row): string {
    const { Node, Name, TokenDescription } = this.#viewer.use(row);
    const token = TokenDescription && ` with the token ${JSON.stringify(TokenDescription)}`;
    const services = listingOf(row) === LISTING ? "all services" : `the services on ${Name}`;
    const text = `A caller on ${Node}${token} has listed ${services}, and may use it without a lookup.`;
    return Name === Node && Name !== HIDDEN ? `${text} ${SILENT_AGENT}` : text;
  }

  #verdictOfOne(
    kind: UsageKind,
    last: Row | undefined,
    tokens: readonly AclToken[] = [],
  ): UsageVerdict {
    const { Name } = this.#query;
    const { acl } = this.#sources.view();
    const unseen = this.#unseen;
    if (kind === "service") {
      return this.#verdict(kind, Name, "", last, () => this.#doubtAboutService(Name));
    }
    if (kind === "key") {
      const group = keyGroupOf(Name);
      return this.#verdict(kind, group, "", last, () => unseen.ofPrefix(Name, group));
    }
    if (kind === "policy") {
      const ofPolicy = (): string => unseen.ofPolicy(Name, tokens, this.#isDeletedTokenUsed());
      return this.#verdict(kind, Name, acl.policy(Name)?.Name ?? "", last, ofPolicy);
    }
    const token = acl.token(Name);
    return this.#verdict(kind, Name, token?.Description ?? "", last, () => unseen.ofToken(token));
  }

  #isDeletedTokenUsed(): boolean {
    const { table, view } = this.#sources;
    const deleted = table.accessors().filter((accessor) => !view().acl.token(accessor));
    return deleted.some((accessor) => table.rowsOf(accessor).some((row) => this.#isInPeriod(row)));
  }

  #tokensOfPolicy(): readonly AclToken[] {
    const { acl } = this.#sources.view();
    const id = foldCase(this.#query.Name);
    return acl.tokens().filter(({ SecretID }) => acl.linksOfToken(SecretID).includes(id));
  }

  *#list(): Generator<void, UsageVerdict[]> {
    const { view } = this.#sources;
    const has = (kind: UsageKind): boolean => this.#query.Kinds?.includes(kind) ?? true;
    const verdicts: UsageVerdict[] = [];
    const tokens = has("token") && this.#viewer.mayRead("acl", "") ? view().acl.tokens() : [];
    // The store sorts tokens by their secrets, which the order must not reveal.
    for (const token of tokens.toSorted(
      (a, b) => a.CreateIndex - b.CreateIndex || a.AccessorID.localeCompare(b.AccessorID),
    )) {
      const { AccessorID, Description } = token;
      const last = this.#latest.get(`token ${foldCase(AccessorID)}`);
      const ofToken = (): string => this.#unseen.ofToken(token);
      yield void verdicts.push(this.#verdict("token", AccessorID, Description, last, ofToken));
    }
    if (has("service")) yield* this.#readReferences();
    // The list omits proxies, gateways and the servers, because no lookup names them.
    const services = new Set([...view().serviceNames(""), ...view().serviceNames(CONNECT_NATIVE)]);
    for (const name of has("service") ? [...services].toSorted() : []) {
      if (name === CONSUL_SERVICE || !this.#viewer.mayRead("service", name)) continue;
      const last = this.#latest.get(`service ${foldCase(name)}`);
      const ofService = (): string => this.#doubtAboutService(name);
      yield void verdicts.push(this.#verdict("service", name, "", last, ofService));
    }
    if (has("key")) yield* this.#listKeys(verdicts);
    return verdicts;
  }

  *#listKeys(verdicts: UsageVerdict[]): Generator<void, void> {
    const prefix = keyGroupOf(this.#query.Name);
    const readable = this.#viewer.readableKeysUnder(prefix);
    const countMax = verdicts.length + LISTED_KEYS_MAX;
    for (let after = "", previous = ""; ; yield) {
      const key = this.#sources.view().keysAfter(prefix, after, readable).next().value?.Key as
        | string
        | undefined;
      if (key === undefined) return;
      const group = keyGroupOf(key);
      // Skip the rest of a folder by continuing after its name plus the greatest character. Only
      // keys that begin with that text follow in the folder, and they are visited one by one.
      const isFolder = key !== group;
      after = isFolder && !key.startsWith(`${group}\u{10FFFF}`) ? `${group}\u{10FFFF}` : key;
      if (group === previous || this.#viewer.subject(`key ${group}`) === HIDDEN) continue;
      previous = group;
      let last = this.#latest.get(`key ${group}`);
      for (const length of this.#prefixLengths) {
        last = later(last, this.#latest.get(`prefix ${group.slice(0, length)}`));
      }
      const ofKeys = (): string =>
        group.endsWith("/") ? this.#unseen.ofPrefix(group) : this.#unseen.ofKey(group);
      if (verdicts.push(this.#verdict("key", group, "", last, ofKeys)) > countMax) {
        throw refused(`The list has more than ${LISTED_KEYS_MAX} groups of keys. Select a prefix`);
      }
    }
  }
}
