/**
 * PreparedQuery: stores and runs service queries. The result is in random order, or nearest first
 * (Consul HTTP API, "Execute Prepared Query").
 */
import { readerOfImports, requireAccessToStored, type ResolvedToken } from "../../acl/index.ts";
import { filterInSteps, type Steps } from "../../collections/index.ts";
import { refused, RollcallError } from "../../errors/index.ts";
import { durationError, parseDuration } from "../../encoding/go/index.ts";
import { LimitError, memoryUpTo } from "../../limits/index.ts";
import {
  entriesOf,
  foldCase,
  requireLocalScope,
  validateMetadata,
  validateUuidPrefix,
  type CheckServiceNode,
  type HealthCheck,
  type PreparedQuery,
} from "../../model/index.ts";
import { LONG_STAGGER_MS, type Random } from "../../platform/index.ts";
import {
  missingMeta,
  type Answer,
  type Methods,
  type PreparedQueryExecution,
  type PreparedQueryRemoteExecution,
  type PreparedQueryResult,
} from "../../rpc/index.ts";
import { hasName, readableInstances } from "../access/index.ts";
import {
  compileQuery,
  indexRow,
  isTemplate,
  requireQuerySession,
  type IndexView,
  type ReadView,
  type ServiceRecord,
} from "../state/index.ts";
import { newId } from "./acl-id.ts";
import { afterOtherWrites } from "./after-other-writes.ts";
import { requireIndex } from "./check-and-set.ts";
import { connectInstances } from "./gateway-services.ts";
import { APPLY_FAILED, metaOf, valueOf, type EndpointContext, type Handlers } from "./handler.ts";
import { joinInstances } from "./instance-join.ts";
import { sortByDistance } from "./list-options.ts";
import { cacheKeyOf, queryHandler } from "./blocking-query.ts";
import { isRestore, requireOwnId, requireRestorable } from "./query-restore.ts";
import { longReadsOf } from "./long-reads.ts";

type ServiceQuery = PreparedQuery["Service"];

/**
 * The time without any response after which a query no longer waits for a datacenter alone. It is
 * long enough for a large result on a slow link.
 */
const FAILOVER_SILENCE_MS = 5000;

/** Replaces tokens in lists for readers without permission to see them. */
const REDACTED = "<hidden>";
/** Number of instances among which one on the `near` node itself is moved to the front. */
const NEAR_SEARCH_DEPTH = 10;

const PREPARED_QUERY_RESULT = {
  index: (indexes: IndexView): number => indexes.index(indexRow.preparedQueries),
};

export const preparedQueryHandlers: Handlers<"PreparedQuery"> = {
  "PreparedQuery.Apply": (context, args, _, caller) => {
    if (args.Op === "create") return write(context, args);
    const { ID } = args.Query;
    const authorized = context.store.view().preparedQuery(ID);
    // The state machine would apply an update after a deletion, and so restore the query.
    return afterOtherWrites(context, `query ${foldCase(ID)}`, async () => {
      const known = context.store.view().preparedQuery(ID);
      if (caller !== undefined && known !== undefined && known !== authorized && hasName(known)) {
        requireAccessToStored(caller, "query", known.Name, "write");
      }
      if (args.isConditional) requireIndex("query", known, args.Query);
      if (caller !== undefined && isRestore(args)) await requireOwnId(context, caller, ID);
      return await write(context, args);
    });
  },
  "PreparedQuery.Get": queryHandler(({ QueryID }) => {
    const fault = validateUuidPrefix(QueryID);
    if (fault !== undefined) throw refused(`failed prepared query lookup: ${fault}`);
    return {
      cacheKey: cacheKeyOf("PreparedQuery.Get", QueryID),
      evaluate: (view) => {
        const query = view.preparedQuery(QueryID);
        return { Queries: query === undefined ? [] : [query] };
      },
      ...PREPARED_QUERY_RESULT,
    };
  }),
  "PreparedQuery.List": queryHandler(() => ({
    cacheKey: cacheKeyOf("PreparedQuery.List"),
    evaluate: (view) => ({ Queries: view.preparedQueries() }),
    ...PREPARED_QUERY_RESULT,
  })),
  "PreparedQuery.Explain": (context, { QueryIDOrName }) => ({
    value: { Query: resolve(context, QueryIDOrName) },
    meta: metaOf(context, 1),
  }),
  "PreparedQuery.Execute": async (context, args, signal) => {
    const query = resolve(context, args.QueryIDOrName);
    const view = context.store.view();
    // The nodes of a peer have no coordinates, and can have the names of local ones.
    const near = query.Service.Peer === "" ? nearNode(view, query.Service, args) : "";
    // Other datacenters use this token, too.
    const Token = query.Token === "" ? args.Token : query.Token;
    const local = await execute(context, query, { ...args, Token }, signal, near);
    return local.value.Nodes.length > 0
      ? local
      : failOver(context, query, { ...args, Token }, local, signal);
  },
  /** The nodes of the datacenter that sent the query have no distance to those of this one. */
  "PreparedQuery.ExecuteRemote": (context, args, signal) =>
    execute(context, args.Query, args, signal),
};

/**
 * Creates, updates or deletes a prepared query.
 *
 * @returns the ID of the query
 */
async function write(
  context: EndpointContext,
  args: Methods["PreparedQuery.Apply"]["args"],
): Promise<string> {
  const { Op, Query: given } = args;
  if (Op === "create" && given.ID !== "") {
    throw refused("ID must be empty when creating a new prepared query");
  }
  if (isRestore(args)) requireRestorable(context, given);
  else if (Op !== "create") requireExisting(context, given.ID);
  if (Op !== "delete") {
    const fault = faultOf(given);
    if (fault !== undefined) throw refused(`Invalid prepared query: ${fault}`);
    const { Service } = given;
    for (const target of [Service, ...(Service.Failover.Targets ?? [])]) {
      requireLocalScope({ ...target, Peer: "" });
    }
  }
  const isUsed = (id: string): boolean => context.store.view().preparedQuery(id) !== undefined;
  const ID = Op === "create" ? newId(context, isUsed) : given.ID;
  const query = { ...given, ID };
  if (Op !== "delete") {
    checkLikeStore(context, query);
  }
  const body = { Datacenter: context.datacenter, Op, Query: query };
  valueOf(await context.apply({ type: "PreparedQuery", body }), APPLY_FAILED);
  return ID;
}

/**
 * Refuses a query that the state store would refuse, before it is proposed. A query without a name
 * needs no permission, so anybody could otherwise fill the log with invalid ones.
 */
function checkLikeStore({ store }: EndpointContext, query: PreparedQuery): void {
  try {
    requireQuerySession(query, (id) => store.view().session(id) !== undefined);
    if (isTemplate(query)) compileQuery(query);
  } catch (error) {
    if (!(error instanceof RollcallError) || error instanceof LimitError) throw error;
    throw refused(APPLY_FAILED + error.message);
  }
}

function requireExisting({ store }: EndpointContext, id: string): void {
  const fault = validateUuidPrefix(id);
  if (fault !== undefined) {
    throw refused(`Prepared Query lookup failed: failed prepared query lookup: ${fault}`);
  }
  if (store.view().preparedQuery(id) === undefined) {
    throw refused(`Cannot modify non-existent prepared query: '${id}'`);
  }
}

/**
 * Returns why a prepared query is invalid, or undefined. Its datacenters are not checked, because
 * they may become known later.
 */
function faultOf({
  Name,
  Session,
  Template,
  Token,
  Service,
  DNS,
}: PreparedQuery): string | undefined {
  if (Name === "" && Template.Type === "" && Session === "") return "Must be bound to a session";
  if (Token === REDACTED) {
    return `Bad Token '${Token}', it looks like a query definition with a redacted token was submitted`;
  }
  if (Service.Service === "") return "Must provide a Service name to query";
  const { NearestN, Datacenters, Targets } = Service.Failover;
  if (Targets?.length && (NearestN !== 0 || Datacenters?.length)) {
    return "Targets cannot be populated with NearestN or Datacenters";
  }
  if (NearestN < 0) return `Bad NearestN '${NearestN}', must be >= 0`;
  return validateMetadata(Service.NodeMeta, { allowConsulPrefix: true }) ?? ttlFault(DNS.TTL);
}

function ttlFault(ttl: string): string | undefined {
  if (ttl === "") return undefined;
  const ttlNs = parseDuration(ttl);
  if (ttlNs === undefined) return `Bad DNS TTL '${ttl}': ${durationError(ttl)}`;
  return ttlNs < 0 ? `DNS TTL '${ttlNs}', must be >=0` : undefined;
}

/**
 * Returns the prepared query for an ID or a name. A name can also match a template, which is then
 * rendered.
 *
 * @throws {RollcallError} `request/not-found`, or `request/refused` for the ID of a template
 */
function resolve({ store }: EndpointContext, idOrName: string): PreparedQuery {
  const query = store.view().resolveQuery(idOrName);
  if (query !== undefined) return query;
  throw new RollcallError("request/not-found", "Query not found");
}

/**
 * Returns the result of the first other datacenter or peer that has an instance, in the order that
 * the query defines.
 */
async function failOver(
  context: EndpointContext,
  query: PreparedQuery,
  args: PreparedQueryExecution,
  local: Answer<PreparedQueryResult>,
  signal: AbortSignal | undefined,
): Promise<Answer<PreparedQueryResult>> {
  const { datacenters, memory } = context;
  const targets = failoverTargets(context, query.Service);
  if (targets.length === 0) return local;

  // Each call contains the whole query, and can wait for long, so it needs a memory account.
  // A full pool logs the account's name, so the name has only the start of the secret ID.
  using account = memory.open("requests", `prepared query ${query.ID.slice(0, 8)}`);
  if (!account.grow(memoryUpTo(query, Infinity))) throw account.exceeded();

  let lastAnswer = local;
  const ask = async (target: FailoverTarget, lost: AbortSignal | undefined) => {
    const { Datacenter, Peer } = target;
    const Query = { ...query, Service: { ...query.Service, Peer } };
    try {
      lastAnswer = await (Peer === ""
        ? datacenters.execute({ ...args, Datacenter, Query }, lost)
        : execute(context, Query, args, lost ?? signal));
      return { answer: lastAnswer, Failovers: targets.indexOf(target) + 1 };
    } catch {
      // `execute` has logged the error.
      return undefined;
    }
  };
  const found = await datacenters.failover.ask({
    targets,
    keyOf: keyOfTarget,
    ask,
    isFinal: ({ answer }) => answer.value.Nodes.length > 0,
    silenceMs: FAILOVER_SILENCE_MS,
    staggerMs: LONG_STAGGER_MS,
    signal,
  });

  const { answer, Failovers } = found ?? { answer: lastAnswer, Failovers: targets.length };
  return { ...answer, value: { ...answer.value, Failovers } };
}

type FailoverTarget = Readonly<{ Datacenter: string; Peer: string }>;

const keyOfTarget = ({ Datacenter, Peer }: FailoverTarget): string =>
  Peer ? `peer ${Peer}` : Datacenter;

/** Returns each known datacenter and each peer once, in order. */
function failoverTargets(
  { datacenters, datacenter }: EndpointContext,
  { Failover: { NearestN, Datacenters, Targets } }: ServiceQuery,
): readonly FailoverTarget[] {
  const others = datacenters.names().filter((name) => name !== datacenter);
  const names = [...others.slice(0, Math.max(0, NearestN)), ...(Datacenters ?? [])];
  const all = [...names.map((Datacenter) => ({ Datacenter, Peer: "" })), ...(Targets ?? [])];
  const known = all
    .map((one) => ({ ...one, Datacenter: one.Datacenter.toLowerCase() }))
    .filter(({ Datacenter, Peer }) => Peer !== "" || others.includes(Datacenter));
  return [...new Map(known.map((one) => [keyOfTarget(one), one])).values()];
}

/** Runs a query in this datacenter, and sorts by the distance from the node `near`, if any. */
async function execute(
  context: EndpointContext,
  { Service, DNS }: PreparedQuery,
  { Connect, Limit, Token }: Pick<PreparedQueryRemoteExecution, "Connect" | "Limit" | "Token">,
  signal: AbortSignal | undefined,
  near = "",
): Promise<Answer<PreparedQueryResult>> {
  const { Peer } = Service;
  const token = await context.acl?.tokens.resolve(Token);
  const caller = token && Peer !== "" ? readerOfImports(token) : token;
  const evaluate = (view: ReadView) =>
    findInstances(view, Service, {
      isMesh: Service.Connect || Connect,
      caller,
      near,
      random: context.platform.random,
    });
  const { sorted, isPartial } = await longReadsOf(context).readUncached(evaluate, Token, signal);
  const value = {
    Service: Service.Service,
    Nodes: Limit > 0 ? sorted.slice(0, Limit) : sorted,
    DNS,
    ...(Peer === "" ? { Datacenter: context.datacenter } : { Datacenter: "", PeerName: Peer }),
    Failovers: 0,
  };
  const meta = metaOf(context, 1);
  const isFiltered = Token !== "" && isPartial;
  return { value, meta: isFiltered ? { ...meta, IsFilteredByAcls: true } : meta };
}

interface Search {
  readonly isMesh: boolean;
  readonly caller: ResolvedToken | undefined;
  readonly near: string;
  readonly random: Random;
}

/** Returns the instances that a query selects, and whether the caller may not read some. */
function* findInstances(
  view: ReadView,
  wanted: ServiceQuery,
  { isMesh, caller, near, random }: Search,
): Steps<{ readonly sorted: readonly CheckServiceNode[]; readonly isPartial: boolean }> {
  // A query that a Consul server has stored must not return local instances in place of those of a
  // sameness group.
  requireLocalScope({ SamenessGroup: wanted.SamenessGroup });
  const { Service: name } = wanted;
  const catalog = view.ofPeer(wanted.Peer);
  const all = isMesh ? connectInstances(catalog, name) : catalog.instances(name);
  const readable = caller === undefined ? all : yield* readableInstances(caller, name, all);
  const selected = yield* filterInSteps(readable, instanceRule(catalog, wanted));
  const found = yield* filterInSteps(yield* joinInstances(catalog, selected), healthRule(wanted));

  const shuffled = shuffle(found.map(withNullForNoChecks), random);
  const sorted = yield* sortByDistance(view, near, shuffled, ({ Node }) => Node.Node);
  return { sorted: nearFirst(sorted, near), isPartial: readable.length < all.length };
}

const withNullForNoChecks = (instance: CheckServiceNode): CheckServiceNode =>
  instance.Checks?.length === 0 ? { ...instance, Checks: null } : instance;

/**
 * Returns the test for the tags and the metadata of an instance. The time does not depend on the
 * length of the query, which other datacenters send.
 */
function instanceRule(view: ReadView, wanted: ServiceQuery): (record: ServiceRecord) => boolean {
  const nodeMeta = wanted.NodeMeta ?? {};
  const serviceMeta = wanted.ServiceMeta ?? {};
  const hasNodeMeta = entriesOf(nodeMeta).length > 0;
  const matchesTags = tagRule(wanted.Tags ?? []);
  return (record) =>
    matchesTags(record.Service.Tags ?? []) &&
    missingMeta(record.Service.Meta, serviceMeta) === undefined &&
    !(hasNodeMeta && missingMeta(view.nodeOf(record)?.Meta ?? null, nodeMeta));
}

function healthRule({ OnlyPassing, IgnoreCheckIDs }: ServiceQuery) {
  const ignoredChecks = new Set(IgnoreCheckIDs);
  const isHealthy = ({ CheckID, Status }: HealthCheck): boolean =>
    ignoredChecks.has(CheckID) || (OnlyPassing ? Status === "passing" : Status !== "critical");
  return ({ Checks }: CheckServiceNode): boolean => (Checks ?? []).every(isHealthy);
}

/**
 * Returns the test for the tags that a query requires. A service must not have those that start
 * with `!`. Case is ignored.
 */
function tagRule(tags: readonly string[]): (of: readonly string[]) => boolean {
  if (tags.length === 0) return () => true;
  const wanted = new Set<string>();
  const unwanted = new Set<string>();
  for (const tag of tags.map(foldCase)) {
    if (tag.startsWith("!")) unwanted.add(tag.slice(1));
    else wanted.add(tag);
  }
  return (of) => {
    const found = new Set<string>();
    for (const tag of of) {
      const folded = foldCase(tag);
      if (unwanted.has(folded)) return false;
      if (wanted.has(folded)) found.add(folded);
    }
    return found.size === wanted.size;
  };
}

/**
 * Returns the items in random order (Fisher and Yates), to distribute clients over the instances.
 */
function shuffle(items: readonly CheckServiceNode[], random: Random): CheckServiceNode[] {
  const shuffled = [...items];
  for (let left = shuffled.length; left > 1; left--) {
    swap(shuffled, left - 1, Math.floor(random.float() * left));
  }
  return shuffled;
}

function swap(items: CheckServiceNode[], i: number, j: number): void {
  const [a, b] = [items[i], items[j]];
  if (a === undefined || b === undefined) return;
  items[i] = b;
  items[j] = a;
}

/**
 * Returns the node to sort by distance from, of the request or else of the query; empty if there is
 * none.
 */
function nearNode(
  view: ReadView,
  { Near }: ServiceQuery,
  { Source, Agent }: PreparedQueryExecution,
): string {
  const near = Source.Node === "" ? Near : Source.Node;
  if (near === "_agent") return Agent.Node;
  if (near !== "_ip") return near;
  return view.nodes().find(({ Address }) => Address === Source.Ip)?.Node ?? "";
}

/** Moves an instance on the node `near` to the front, even if no coordinates are known. */
function nearFirst(sorted: readonly CheckServiceNode[], near: string): readonly CheckServiceNode[] {
  if (near === "") return sorted;
  const at = sorted
    .slice(0, NEAR_SEARCH_DEPTH)
    .findIndex(({ Node }) => foldCase(Node.Node) === foldCase(near));
  if (at <= 0) return sorted;
  const swapped = [...sorted];
  swap(swapped, 0, at);
  return swapped;
}
