/**
 * The options of lists: a filter expression, node metadata, tags, and sorting by distance (Consul
 * HTTP API, `?near=`).
 */
import type { ResolvedToken } from "../../acl/index.ts";
import { canReadCatalog, canReadNode, canReadService } from "../access/index.ts";
import { filterInSteps, forEachInSteps, getOrCreate, type Steps } from "../../collections/index.ts";
import { compileFilter } from "../../model/filter/index.ts";
import {
  foldCase,
  entriesOf,
  distanceNs,
  type HealthCheck,
  type NodeCoordinate,
  type NodeService,
  type TSchema,
} from "../../model/index.ts";
import { missingMeta, missingTag, type QueryOptions } from "../../rpc/index.ts";
import type { ReadView, ServiceRecord } from "../state/index.ts";
import { permissionKeyOf } from "./blocking-query.ts";

type Predicate = (record: object) => boolean;

/**
 * The largest number of compiled filter expressions that are cached. Clients repeat the same
 * expressions, but a compiled one needs much more memory than its text.
 */
const COMPILED_MAX = 256;
const COMPILED_MAX_CHARS = 256 * 1024;

/** A cache of compiled filter expressions for one kind of record. */
export class FilterCache {
  readonly #compiled = new Map<string, Predicate>();
  #compiledChars = 0;
  /** The schema of the records, whose fields are the selectors. */
  readonly schema: TSchema;
  /** Returns the caller, unless it is known that it may read all of these records. */
  readonly readerOf: typeof partialReader;

  constructor(schema: TSchema, readerOf = partialReader) {
    this.readerOf = readerOf;
    this.schema = schema;
  }
  /**
   * Returns the predicate for a filter expression. The predicate does not keep the compiled
   * expression in memory, because thousands of blocking queries can each have their own. Callers
   * with different permissions do not share a compiled expression, because its remaining budget
   * would tell one caller what the records of the other contain.
   *
   * @throws {RollcallError} with Consul's text for an invalid expression
   */
  get(expression: string, caller: ResolvedToken | undefined): Predicate {
    if (expression === "") return matchAll;
    const reader = this.readerOf(caller);
    const key = `${reader === undefined ? "" : permissionKeyOf(reader)} ${expression}`;
    this.#compile(key, expression);
    return (record) => this.#compile(key, expression)(record);
  }

  #compile(key: string, expression: string): Predicate {
    const known = this.#compiled.get(key);
    if (known !== undefined) return known;
    const compiled = compileFilter(expression, this.schema);
    this.#compiledChars += expression.length;
    if (this.#compiled.size >= COMPILED_MAX || this.#compiledChars > COMPILED_MAX_CHARS) {
      this.#compiled.clear();
      this.#compiledChars = expression.length;
    }
    this.#compiled.set(key, compiled);
    return compiled;
  }
}
const matchAll: Predicate = () => true;

/** Returns the caller if it may read only a part of the catalog. */
export const partialReader = (caller: ResolvedToken | undefined): ResolvedToken | undefined =>
  caller === undefined || canReadCatalog(caller.authorizer) ? undefined : caller;

/**
 * Returns a filter that tests only the records that the caller may read. Others never match, and
 * take no time: anyone can send long expressions.
 *
 * @param partOf returns the part of a record that the expression refers to; default: the whole
 *   record
 * @returns also the part of the cache key that identifies the filter
 */
export function readableFilter<R extends object>(
  filters: FilterCache,
  expression: string,
  caller: ResolvedToken | undefined,
  canRead: (reader: ResolvedToken, record: R) => boolean,
  partOf?: (record: R) => object,
): { readonly matches: (record: R) => boolean; readonly filterKey: string } {
  const filter = filters.get(expression, caller);
  const matches = partOf === undefined ? filter : (record: R) => filter(partOf(record));
  const reader = expression === "" ? undefined : filters.readerOf(caller);
  if (reader === undefined) return { matches, filterKey: expression };
  return {
    matches: (record) => canRead(reader, record) && matches(record),
    filterKey: `${expression} ${permissionKeyOf(reader)}`,
  };
}

type Metadata = Readonly<Record<string, string>>;

export interface NodeSet {
  readonly has: (node: string) => boolean;
  /** The part of a cache key that identifies the set. */
  readonly cacheKey: string;
}
const ALL_NODES: NodeSet = { has: () => true, cacheKey: "" };

/** The compiled options with which a caller selects the records of a list. */
export interface ListSelection<R> {
  readonly caller: ResolvedToken | undefined;
  readonly nodes: NodeSet;
  readonly matches: (record: R) => boolean;
}

interface Selection {
  readonly NodeMetaFilters: Metadata;
  readonly ServiceTags?: readonly string[];
  readonly ServiceName?: string;
}

/**
 * Returns the nodes on which a request may compare tags and metadata. Otherwise its duration would
 * confirm a guess about hidden ones.
 */
export function selectComparableNodes(
  { NodeMetaFilters, ServiceTags = [], ServiceName = "" }: Selection,
  caller: ResolvedToken | undefined,
): NodeSet {
  if (caller === undefined) return ALL_NODES;
  const hasTags = ServiceTags.length > 0;
  if (!hasTags && entriesOf(NodeMetaFilters).length === 0) return ALL_NODES;
  if (hasTags && !canReadService(caller, ServiceName)) {
    return { has: () => false, cacheKey: "none" };
  }
  return selectReadableNodes(caller);
}

/**
 * Returns the instances with the tags and the node metadata of a query. A read calls it before it
 * joins, merges or copies any instance, because these take many times as long.
 *
 * @param nodes the result of `selectComparableNodes`
 */
export function* selectRecords(
  view: ReadView,
  records: readonly ServiceRecord[],
  { NodeMetaFilters, ServiceTags = [] }: Selection,
  nodes: NodeSet,
): Steps<readonly ServiceRecord[]> {
  const hasMetaFilter = entriesOf(NodeMetaFilters).length > 0;
  if (nodes === ALL_NODES && ServiceTags.length === 0 && !hasMetaFilter) return records;
  return yield* filterInSteps(
    records,
    (record) =>
      nodes.has(record.Node) &&
      missingTag(record.Service.Tags, ServiceTags) === undefined &&
      !(hasMetaFilter && missingMeta(view.nodeOf(record)?.Meta ?? null, NodeMetaFilters)),
  );
}

/**
 * Returns the set of the nodes that a caller may read.
 *
 * @param requested see `Authorizer.allowsAll`
 */
export function selectReadableNodes(
  caller: ResolvedToken | undefined,
  requested?: string,
): NodeSet {
  if (caller === undefined || caller.authorizer.allowsAll("node", "read", requested)) {
    return ALL_NODES;
  }
  return { has: (node) => canReadNode(caller, node), cacheKey: permissionKeyOf(caller) };
}

export const metaCacheKey = (wanted: Metadata): string => JSON.stringify(entriesOf(wanted));

/** The catalog and health endpoints return an empty list of tags instead of null. */
const NO_TAGS: readonly string[] = [];
export const withNonNullTags = (service: NodeService): NodeService =>
  service.Tags === null ? { ...service, Tags: NO_TAGS } : service;
export const withNonNullServiceTags = (check: HealthCheck): HealthCheck =>
  check.ServiceTags === null ? { ...check, ServiceTags: NO_TAGS } : check;

/** Returns the node to sort by distance from; empty if there is none. Node names ignore case. */
export const nearNodeOf = ({ Near = "" }: QueryOptions): string => foldCase(Near);

/**
 * Returns the items sorted by the estimated round-trip time from the node `near`. The sort is
 * stable; items without a coordinate are last. If `near` has no coordinate, the order does not
 * change.
 */
export function* sortByDistance<T>(
  view: ReadView,
  near: string,
  items: readonly T[],
  nodeOf: (item: T) => string,
): Steps<readonly T[]> {
  if (near === "") return items;
  const origin = new Map(view.coordinatesOfNode(near).map((one) => [one.Segment, one]));
  if (origin.size === 0) return items;
  const distances = new Map<string, number>();
  const measure = (node: string): number => distanceBetween(origin, view.coordinatesOfNode(node));
  const byDistance = new Map<number, T[]>();
  yield* forEachInSteps(items, (item) => {
    getOrCreate(byDistance, getOrCreate(distances, nodeOf(item), measure), () => []).push(item);
  });

  // Plain numbers are sorted in a small part of the time that measuring them takes.
  const sorted: T[] = [];
  for (const distance of Float64Array.from(byDistance.keys()).toSorted()) {
    for (const item of byDistance.get(distance) ?? []) sorted.push(item);
  }
  return sorted;
}

/**
 * Coordinates are comparable within one segment only.
 *
 * @param from by segment: a node can have any number of them
 */
function distanceBetween(
  from: ReadonlyMap<string, NodeCoordinate>,
  to: readonly NodeCoordinate[],
): number {
  for (const { Segment, Coord } of to) {
    const origin = from.get(Segment);
    if (origin !== undefined) return distanceNs(origin.Coord, Coord);
  }
  return Infinity;
}
