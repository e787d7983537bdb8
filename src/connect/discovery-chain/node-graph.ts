/** The nodes of a discovery chain as a graph: cycles, splitters behind splitters, and nodes that no request reaches. */
import { refused } from "../../errors/index.ts";
import { expandedSize, LimitError } from "../../limits/index.ts";
import {
  type DiscoveryChain,
  type DiscoveryNode,
  type HeaderModifiers,
  type LoadBalancer,
} from "../../model/index.ts";

export type NodesByKey = ReadonlyMap<string, DiscoveryNode>;

const nextKeys = ({ Routes, Splits }: DiscoveryNode): readonly string[] =>
  [...(Routes ?? []), ...(Splits ?? [])].map(({ NextNode }) => NextNode);

/** @throws {RollcallError} `request/refused` if a request could pass a node twice */
export function requireNoCycle(nodes: NodesByKey, start: string): void {
  const path: string[] = [];
  const finished = new Set<string>();
  const visit = (key: string): void => {
    if (finished.has(key)) return;
    const isRepeated = path.includes(key);
    path.push(key);
    if (isRepeated) throw refused(`detected circular reference: [${path.join(" -> ")}]`);
    const node = nodes.get(key);
    // Of several cycles, Consul reports the one behind the last route or split.
    if (node !== undefined) for (const next of nextKeys(node).toReversed()) visit(next);
    path.pop();
    finished.add(key);
  };
  visit(start);
}

/** Rounds to steps of 0.01, like the 32-bit floats of Consul. */
export const roundWeight = (weight: number): number =>
  Math.round(Math.fround(Math.fround(weight) * 100)) / 100;

const HASH_POLICIES: ReadonlySet<string> = new Set(["ring_hash", "maglev"]);

/** Whether requests with the same header, cookie, parameter or source address go to the same instance. */
export const isHashBased = (balancer: LoadBalancer | null): boolean =>
  HASH_POLICIES.has(balancer?.Policy ?? "");

/** Limit of the splits of all splitters together: nested ones multiply, and each route can lead to another one. */
const SPLITS_MAX = 10_000;

/**
 * Returns the load balancer whose hash policies apply to the requests of a splitter. A route has only one list of them, so that it is
 * that of the first resolver with such policies that follows the splitter directly.
 */
function loadBalancerOf(nodes: NodesByKey, splits: DiscoveryNode["Splits"]): LoadBalancer | null {
  const balancers = (splits ?? []).map(({ NextNode }) => nodes.get(NextNode)?.LoadBalancer ?? null);
  return balancers.find(isHashBased) ?? null;
}

type Split = NonNullable<DiscoveryNode["Splits"]>[number];

/** Each nested split repeats the headers of the splits before it. */
const NESTED_HEADERS_MAX_CHARS = 1024 * 1024;
/** Envoy's limit for one route or split. */
export const HEADERS_MAX = 1000;

/** Returns the header changes of two splits that a request passes. As in Consul, the inner one takes precedence for requests, the outer one for responses. */
function mergeDefinitions(
  outer: Split["Definition"],
  inner: Split["Definition"],
): Split["Definition"] {
  if (outer === null || inner === null) return inner ?? outer;
  return {
    ...inner,
    RequestHeaders: mergeModifiers(outer.RequestHeaders, inner.RequestHeaders),
    ResponseHeaders: mergeModifiers(inner.ResponseHeaders, outer.ResponseHeaders),
  };
}

function mergeModifiers(
  base: HeaderModifiers | null,
  override: HeaderModifiers | null,
): HeaderModifiers | null {
  if (base === null || override === null) return override ?? base;
  const merged = {
    Add: { ...base.Add, ...override.Add },
    Set: { ...base.Set, ...override.Set },
    Remove: [...new Set([...(base.Remove ?? []), ...(override.Remove ?? [])])],
  };
  if (Object.keys(merged.Add).length + Object.keys(merged.Set).length <= HEADERS_MAX) return merged;
  throw new LimitError(
    "discovery_chain_size",
    `nested splitters change more than ${HEADERS_MAX} headers`,
  );
}

/**
 * Replaces each split whose next node is a splitter by that node's splits. The graph has no cycle.
 * @throws {RollcallError} `request/refused` if there are too many
 */
export function flattenSplitters(nodes: NodesByKey): NodesByKey {
  const flat = new Map<string, DiscoveryNode["Splits"]>();
  let count = 0;
  let headerChars = 0;
  const requireFewHeaders = (definition: Split["Definition"]): void => {
    const { RequestHeaders = null, ResponseHeaders = null } = definition ?? {};
    if (RequestHeaders === null && ResponseHeaders === null) return;
    headerChars += JSON.stringify([RequestHeaders, ResponseHeaders]).length;
    if (headerChars <= NESTED_HEADERS_MAX_CHARS) return;
    throw new LimitError(
      "discovery_chain_size",
      `the headers of nested splitters have more than ${NESTED_HEADERS_MAX_CHARS} characters`,
    );
  };
  const splitsOf = (key: string, { Splits }: DiscoveryNode): DiscoveryNode["Splits"] => {
    const known = flat.get(key);
    if (known !== undefined) return known;
    const splits: Split[] = [];
    for (const split of Splits ?? []) {
      const next = nodes.get(split.NextNode);
      const nested = next?.Type === "splitter" ? splitsOf(split.NextNode, next) : null;
      count += nested?.length ?? 1;
      if (count > SPLITS_MAX) {
        throw new LimitError(
          "discovery_chain_size",
          `${key} splits requests into more than ${SPLITS_MAX} parts`,
        );
      }
      if (nested === null) splits.push(split);
      for (const inner of nested ?? []) {
        const Definition = mergeDefinitions(split.Definition, inner.Definition);
        requireFewHeaders(Definition);
        const Weight = roundWeight((split.Weight * inner.Weight) / 100);
        splits.push({ Definition, Weight, NextNode: inner.NextNode });
      }
    }
    flat.set(key, splits);
    return splits;
  };
  return new Map(
    [...nodes].map(([key, node]) => {
      if (node.Type !== "splitter") return [key, node];
      const Splits = splitsOf(key, node);
      return [key, { ...node, Splits, LoadBalancer: loadBalancerOf(nodes, node.Splits) }];
    }),
  );
}

/** Returns the nodes that requests can reach, and the IDs of their targets. */
export function reachableFrom(
  nodes: NodesByKey,
  start: string,
): { readonly nodes: NodesByKey; readonly targetIds: ReadonlySet<string> } {
  const reached = new Map<string, DiscoveryNode>();
  const targetIds = new Set<string>();
  const visit = (key: string): void => {
    const node = nodes.get(key);
    if (node === undefined || reached.has(key)) return;
    reached.set(key, node);
    const { Target = "", Failover } = node.Resolver ?? {};
    for (const id of [Target, ...(Failover?.Targets ?? [])]) targetIds.add(id);
    for (const next of nextKeys(node)) visit(next);
  };
  visit(start);
  return { nodes: reached, targetIds };
}

/** Limits the time and the memory in which an agent translates a chain for Envoy. */
export const CHAIN_SIZE_MAX = 16 * 1024 * 1024;

/**
 * Returns the `expandedSize` of a chain in the configuration of a proxy. Hundreds of nodes and targets can share the settings of
 * one entry, and each of thousands of routes repeats its next node.
 */
export function chainSize({ Nodes, Targets }: DiscoveryChain): number {
  const known = new WeakMap<object, number>();
  let size = expandedSize(Nodes, known) + expandedSize(Targets, known);
  for (const { Routes } of Object.values(Nodes ?? {})) {
    for (const { NextNode } of Routes ?? []) size += expandedSize(Nodes?.[NextNode], known);
  }
  return size;
}
