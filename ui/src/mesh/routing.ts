/**
 * A discovery chain as the cards of a graph: routes, splits, targets, and the targets of failover.
 */
import type {
  CheckServiceNode,
  CompiledDiscoveryChain,
  DiscoveryRoute,
  DiscoveryTarget,
} from "@rollcall/client";
import { STATUSES, statusOfChecks, type Status } from "../../../src/status/index.ts";

export interface RouteCard {
  readonly id: string;
  /** The conditions; all must match. */
  readonly matches: readonly string[];
  readonly settings: readonly string[];
  /** The service or subset to which it leads. */
  readonly to: string;
  readonly splits: readonly string[];
}
interface SplitCard {
  readonly id: string;
  /** Names the splitter; "" for a route that leads directly to a resolver. */
  readonly of: string;
  readonly percent: number;
  readonly resolver: ResolverCard;
}
export interface ResolverCard {
  readonly id: string;
  readonly target: DiscoveryTarget;
  readonly failover: readonly DiscoveryTarget[];
}
interface Routing {
  readonly routes: readonly RouteCard[];
  /** The cards of the splits. Each route has at least one. */
  readonly splits: readonly SplitCard[];
  readonly resolvers: readonly ResolverCard[];
}

export function routingOf(chain: CompiledDiscoveryChain): Routing {
  const { StartNode = "", Nodes, Targets, Protocol, Datacenter } = chain;
  const splits = new Map<string, SplitCard>();
  const splitsOf = (name: string): readonly SplitCard[] => {
    const node = Nodes?.[name];
    // The servers have merged splitters that follow each other.
    return (node?.Splits ?? [{ Weight: 100, NextNode: name }]).flatMap(
      ({ Weight = 0, NextNode: id = "" }, at) => {
        const { Target = "", Failover } = Nodes?.[id]?.Resolver ?? {};
        const target = Targets?.[Target];
        if (target === undefined) return [];
        const failover = (Failover?.Targets ?? []).flatMap((one) => Targets?.[one] ?? []);
        const of = node?.Splits ? node.Name.replace(/(\.default){1,2}$/, "") : "";
        return {
          id: `split ${at} ${name}`,
          of,
          percent: Math.round(Weight * 100) / 100,
          resolver: { id, target, failover },
        };
      },
    );
  };

  const listed: readonly DiscoveryRoute[] = Nodes?.[StartNode]?.Routes ?? [{ NextNode: StartNode }];
  const routes = listed.map((route, at): RouteCard => {
    const own = splitsOf(route.NextNode ?? "");
    for (const split of own) splits.set(split.id, split);
    const [first] = own;
    const all = `All ${at > 0 ? "other " : ""}${Protocol === "tcp" ? "connections" : "requests"}`;
    const matches = matchesOf(route);
    return {
      id: `route ${at}`,
      matches: matches.length === 0 ? [all] : matches,
      settings: settingsOf(route),
      to:
        first === undefined
          ? ""
          : first.of === ""
            ? targetName(first.resolver.target, Datacenter)
            : `the split for ${first.of}`,
      splits: own.map(({ id }) => id),
    };
  });

  const resolvers = new Map([...splits.values()].map(({ resolver }) => [resolver.id, resolver]));
  return { routes, splits: [...splits.values()], resolvers: [...resolvers.values()] };
}

export function targetName(
  { Service = "", ServiceSubset, Datacenter, Peer }: DiscoveryTarget,
  dc: string,
): string {
  const name = ServiceSubset ? `${Service}, subset ${ServiceSubset}` : Service;
  if (Peer) return `${name} at peer ${Peer}`;
  return Datacenter && Datacenter !== dc ? `${name} in ${Datacenter}` : name;
}

type Condition = Partial<Record<"Exact" | "Prefix" | "Suffix" | "Regex", string | undefined>> & {
  readonly Invert?: boolean;
};
const VERBS = [
  ["Exact", "is", "is not"],
  ["Prefix", "starts with", "does not start with"],
  ["Suffix", "ends with", "does not end with"],
  ["Regex", "matches", "does not match"],
] as const;

function conditionText(subject: string, condition: Condition): string {
  const [field, verb, inverse] = VERBS.find(([name]) => condition[name]) ?? [];
  if (field === undefined) return `${subject} is ${condition.Invert ? "absent" : "present"}`;
  return `${subject} ${condition.Invert ? inverse : verb} ${condition[field]}`;
}

function matchesOf({ Definition }: DiscoveryRoute): readonly string[] {
  const { PathExact, PathPrefix, PathRegex, CaseInsensitive, Header, QueryParam, Methods } =
    Definition?.Match?.HTTP ?? {};
  const path = { Exact: PathExact, Prefix: PathPrefix === "/" ? "" : PathPrefix, Regex: PathRegex };
  return [
    ...(Object.values(path).some(Boolean)
      ? [conditionText(CaseInsensitive ? "Case-insensitive path" : "Path", path)]
      : []),
    ...(Methods?.length ? [`Method is ${Methods.join(" or ")}`] : []),
    ...(Header ?? []).map((one) => conditionText(`Header ${one.Name}`, one)),
    ...(QueryParam ?? []).map((one) => conditionText(`Parameter ${one.Name}`, one)),
  ];
}

function settingsOf({ Definition }: DiscoveryRoute): readonly string[] {
  const { PrefixRewrite, RequestTimeout, NumRetries, RequestHeaders, ResponseHeaders } =
    Definition?.Destination ?? {};
  return [
    PrefixRewrite ? `Rewrites the prefix to ${PrefixRewrite}` : "",
    RequestTimeout ? `Timeout ${RequestTimeout}` : "",
    NumRetries ? `${NumRetries} ${NumRetries === 1 ? "retry" : "retries"}` : "",
    RequestHeaders || ResponseHeaders ? "Changes headers" : "",
  ].filter((text) => text !== "");
}

export interface TargetHealth {
  readonly status: Status;
  readonly text: string;
  readonly counts: Readonly<Record<Status, number>>;
}

/**
 * Counts the instances that proxies use: those with a warning too, unless the subset or their
 * weight excludes them.
 */
export function targetHealth(
  { Subset }: DiscoveryTarget,
  instances: readonly CheckServiceNode[],
  none: string,
): TargetHealth {
  const counts = Object.fromEntries(STATUSES.map((status) => [status, 0])) as Record<
    Status,
    number
  >;
  let healthy = 0;
  for (const { Checks, Service } of instances) {
    const status = statusOfChecks(Checks ?? []);
    counts[status] += 1;
    const usesWarning = !Subset.OnlyPassing && Service.Weights?.Warning !== 0;
    if (status === "passing" || status === "none" || (status === "warning" && usesWarning)) {
      healthy += 1;
    }
  }
  return {
    status:
      healthy === 0
        ? "critical"
        : healthy < instances.length || counts.warning > 0
          ? "warning"
          : "passing",
    text: instances.length === 0 ? none : `${healthy} of ${instances.length} healthy`,
    counts,
  };
}
