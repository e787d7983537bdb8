/**
 * Selects instances by status, tags, node metadata and a filter. Servers do so for a query, and
 * client agents for the result of a feed.
 */
import { forEachInSteps, runSteps, type Steps } from "../../collections/index.ts";
import {
  entriesOf,
  foldCase,
  isMaintenance,
  oncePer,
  type CheckServiceNode,
  type HealthCheck,
} from "../../model/index.ts";
import type { ExcludedInstance, HealthServiceQuery, Instances, Reason } from "../methods/health.ts";

type Metadata = Readonly<Record<string, string>>;

/**
 * Returns the instances that a query selects.
 *
 * @param matches the compiled `Filter` of the query
 */
export function* selectInstancesInSteps(
  instances: readonly CheckServiceNode[],
  args: HealthServiceQuery,
  matches: (instance: CheckServiceNode) => boolean,
): Steps<Instances> {
  if (!args.IsExplained && !selectsByContent(args)) return { Nodes: instances, Excluded: [] };
  const Nodes: CheckServiceNode[] = [];
  const Excluded: ExcludedInstance[] = [];
  yield* forEachInSteps(instances, (instance) => {
    const Reasons = reasonsAgainst(instance, args, matches);
    if (Reasons === undefined) return;
    if (Reasons.length === 0) Nodes.push(instance);
    else {
      const { ID: ServiceID, Service } = instance.Service;
      const otherName = Service === args.ServiceName ? {} : { Service };
      Excluded.push({ Node: instance.Node.Node, ServiceID, Reasons, ...otherName });
    }
  });
  return { Nodes, Excluded };
}

/** Runs `selectInstancesInSteps` without a pause. */
export const selectInstances = (...args: Parameters<typeof selectInstancesInSteps>): Instances =>
  runSteps(selectInstancesInSteps(...args));

/** Whether the arguments select records by what they contain. */
export function selectsByContent(args: object): boolean {
  const {
    Filter = "",
    NodeMetaFilters = {},
    ServiceTags = [],
    Status = "any",
    ServiceAddress = "",
    Search = "",
    State = "any",
  }: Partial<HealthServiceQuery & Record<"Search" | "State", string>> = args;
  const hasList = ServiceTags.length > 0 || Object.keys(NodeMetaFilters).length > 0;
  const hasStatus = Status !== "any" || State !== "any";
  return hasList || hasStatus || `${Filter}${ServiceAddress}${Search}` !== "";
}

/**
 * Lists the reasons to exclude an instance; none if it is in the result.
 *
 * @returns undefined for an instance that the result does not mention at all
 */
function reasonsAgainst(
  instance: CheckServiceNode,
  args: HealthServiceQuery,
  matches: (instance: CheckServiceNode) => boolean,
): Reason[] | undefined {
  const Tag = missingTag(instance.Service.Tags, args.ServiceTags);
  const meta = missingMeta(instance.Node.Meta, args.NodeMetaFilters);
  if (!args.IsExplained && (Tag !== undefined || meta !== undefined)) return undefined;
  const isMatch = matches(instance);
  if (!args.IsExplained && !isMatch) return undefined;

  const reasons: Reason[] = [];
  if (Tag !== undefined) reasons.push({ Kind: "tag", Tag: shorten(Tag) });
  if (meta !== undefined) {
    reasons.push({ Kind: "node-meta", Key: shorten(meta[0]), Value: shorten(meta[1]) });
  }
  if (!isMatch) reasons.push({ Kind: "filter", Filter: shorten(args.Filter) });
  for (const check of instance.Checks ?? []) {
    if (isExcludedBy(args.Status, check.Status)) reasons.push(reasonOf(check));
  }
  return reasons;
}

/** The reasons of each excluded instance repeat arguments of the request. */
const REPEATED_MAX_CHARS = 512;
const shorten = (text: string): string =>
  text.length > REPEATED_MAX_CHARS ? `${text.slice(0, REPEATED_MAX_CHARS)}…` : text;

function isExcludedBy(wanted: HealthServiceQuery["Status"], status: string): boolean {
  switch (wanted) {
    case "any":
      return false;
    case "not-critical":
      return status === "critical";
    case "passing":
      return status !== "passing";
  }
}

function reasonOf(check: HealthCheck): Reason {
  const { CheckID, Status, Output, Notes } = check;
  return isMaintenance(check)
    ? { Kind: "maintenance", CheckID, Notes }
    : { Kind: "check", CheckID, Status, Output };
}

/**
 * Returns the pairs of a metadata filter, and caches them. Clients send long lists, which must not
 * be read again for each record.
 */
const pairsOf = oncePer((wanted: Metadata) => entriesOf(wanted));
/** Maps each tag in lower case to the tag. */
const tagsOf = oncePer(
  (wanted: readonly string[]) => new Map(wanted.map((tag) => [foldCase(tag), tag])),
);
const firstTagOf = oncePer(([tag = ""]: readonly string[]) => foldCase(tag));

type Pair = readonly [key: string, value: string];

/**
 * Returns an empty object that identifies a filter, so that a cache can refer to the filter without
 * keeping its texts in memory.
 */
const identityOf = oncePer((_wanted: Metadata) => ({}));
/**
 * Thousands of checks and instances can belong to the same node. Only the last comparison of each
 * node is cached, because thousands of blocking queries can each have a filter.
 */
const lastComparisons = new WeakMap<Metadata, Readonly<{ filter: object; missingAt: number }>>();
/** The number of pairs up to which a comparison is faster than its cache. */
const UNCACHED_PAIRS_MAX = 4;

const lacks = (meta: Metadata, [key, value]: Pair): boolean =>
  meta[key] !== value || !Object.hasOwn(meta, key);

/** Returns the first wanted pair that the metadata does not contain. */
export function missingMeta(meta: Metadata | null, wanted: Metadata): Pair | undefined {
  const pairs = pairsOf(wanted);
  if (meta === null || pairs.length === 0) return pairs[0];
  if (pairs.length <= UNCACHED_PAIRS_MAX) return pairs.find((pair) => lacks(meta, pair));
  const filter = identityOf(wanted);
  let last = lastComparisons.get(meta);
  if (last?.filter !== filter) {
    const missingAt = pairs.findIndex((pair) => lacks(meta, pair));
    lastComparisons.set(meta, (last = { filter, missingAt }));
  }
  return last.missingAt === -1 ? undefined : pairs[last.missingAt];
}

/** Returns the first wanted tag that the service does not have, ignoring case. */
export function missingTag(
  tags: readonly string[] | null,
  wanted: readonly string[],
): string | undefined {
  if (wanted.length === 0) return undefined;
  // Most queries have one tag, and a set for each instance would take most of their time.
  if (wanted.length === 1) {
    const tag = firstTagOf(wanted);
    return tags?.some((one) => foldCase(one) === tag) ? undefined : wanted[0];
  }
  const present = new Set((tags ?? []).map(foldCase));
  for (const [tag, given] of tagsOf(wanted)) if (!present.has(tag)) return given;
  return undefined;
}
