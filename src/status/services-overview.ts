/**
 * The health of all services, from the summary of the catalog. A sidecar proxy is part of its
 * service. A service whose only problem is a failing node appears as part of that node.
 */
import type { CatalogSummary, FailingCheck, NodeState, ServiceState } from "@rollcall/client";
import { deniedTexts, NO_FAULTS, type MemberFaults } from "./member-faults.ts";
import { byExplanation, isPlainCrash, isPlannedCheck, isProcessCheck } from "./process-checks.ts";
import {
  compareStatus,
  isMaintenanceCheck,
  isUnreachable,
  outputLine,
  reasonOf,
  STATUSES,
  worstOf,
  type Status,
} from "./status.ts";

export interface ServiceHealth {
  readonly name: string;
  readonly status: Status;
  /** Number of instances with each status. */
  readonly counts: Readonly<Record<Status, number>>;
  readonly total: number;
  readonly passing: number;
  readonly tags: readonly string[];
  readonly sources: readonly string[];
  /** The description of the worst check, or "" if all are passing. */
  readonly reason: string;
  /** The same description without the output of the check, which can contain secrets. */
  readonly reasonWithoutOutput: string;
  /** Time since which that check fails; 0 if it is unknown. */
  readonly sinceMs: number;
  /** Whether an app keeps crashing, although its instance may be serving at the moment. */
  readonly isCrashing: boolean;
  /**
   * Set if an instance is serving, and all others are starting, restarting or stopping. It is the
   * time at which the first of them left discovery, or 0 if that is unknown.
   */
  readonly plannedSinceMs: number | undefined;
  /** Why a rollout of settings has stopped, such as "rejected by …", or "". */
  readonly rolloutProblem: string;
}

export interface NodeProblem {
  readonly node: string;
  readonly status: Status;
  readonly title: string;
  /** The description of the worst check, or "" for an unreachable node. */
  readonly reason: string;
  readonly services: readonly string[];
  /** The subset of `services` for which clients get no instance at all. */
  readonly down: readonly string[];
  readonly sinceMs: number;
}

export interface Overview {
  /** Failing nodes that have services, and nodes that cannot update the catalog. */
  readonly nodes: readonly NodeProblem[];
  /** The health of each service, by its name. */
  readonly all: ReadonlyMap<string, ServiceHealth>;
  /** Services whose only problem is in `nodes`. */
  readonly onFailingNodes: readonly ServiceHealth[];
  readonly attention: readonly ServiceHealth[];
  readonly maintenance: readonly ServiceHealth[];
  readonly healthy: readonly ServiceHealth[];
  /** The number of services with a problem, including those that are listed as part of a node. */
  readonly affectedCount: number;
  readonly total: number;
}

export function overviewOf(
  { Services, Nodes, FailingChecks }: CatalogSummary,
  faults = NO_FAULTS,
): Overview {
  const causes = causesOf(Nodes ?? [], FailingChecks ?? []);
  const proxies = proxiesByService(Services ?? []);
  const merged = new Set([...proxies.values()].flat());
  const services = (Services ?? []).filter((service) => !merged.has(service));
  const partsOf = (service: ServiceState) => [service, ...(proxies.get(service.Name) ?? [])];

  const denied = deniedTexts(faults);
  const doubts = new Map([...doubtsOf(faults), ...denied]);
  const healths = services.map((service) => {
    const health = healthOf(service, partsOf(service), causes);
    const reason = doubts.get(service.Name);
    if (reason === undefined) return health;
    // A restart must not hide the doubt.
    return isProblem(health.status)
      ? { ...health, plannedSinceMs: undefined }
      : { ...health, status: "warning" as const, reason, reasonWithoutOutput: reason };
  });
  const all = new Map(healths.map((health) => [health.name, health]));

  const withOwnProblem = new Set(
    services
      .filter((service) => denied.has(service.Name) || partsOf(service).some(hasOwnProblem))
      .map(({ Name }) => Name),
  );
  const affected = healths.filter(({ status }) => isProblem(status));

  const targets = new Map([...merged].map(({ Name, ProxyFor }) => [Name, ProxyFor ?? []]));
  const ofNodes = (FailingChecks ?? []).filter(({ ServiceID }) => ServiceID === undefined);
  // The first check of a node is its worst one.
  const checks = new Map(ofNodes.toReversed().map((check) => [check.Node, check]));

  return {
    nodes: (Nodes ?? [])
      .flatMap((node) => {
        const own = faults.services.get(node.Node) ?? node.Services ?? [];
        const names = [...new Set(own.flatMap((name) => targets.get(name) ?? name))];
        return [
          ...problemOf(node, checks.get(node.Node), names, all),
          ...unsyncedProblemOf(node, faults, names),
        ];
      })
      .toSorted(
        (a, b) => compareStatus(a.status, b.status) || b.services.length - a.services.length,
      ),
    all,
    onFailingNodes: affected.filter(({ name }) => !withOwnProblem.has(name)),
    attention: affected.filter(({ name }) => withOwnProblem.has(name)).toSorted(worstFirst),
    maintenance: healths.filter(({ status }) => status === "maintenance"),
    healthy: healths.filter(({ status }) => !isProblem(status) && status !== "maintenance"),
    affectedCount: affected.length,
    total: healths.length,
  };
}

const hasOwnProblem = ({ Critical = 0, Warning = 0, ByNode = 0 }: ServiceState): boolean =>
  Critical + Warning > ByNode;

const NODE_PROBLEMS: Readonly<Record<string, readonly [Status, words: string]>> = {
  unreachable: ["critical", "is unreachable"],
  critical: ["critical", "is critical"],
  warning: ["warning", "has a warning"],
};

function problemOf(
  { Node: node, Status: state }: NodeState,
  check: FailingCheck | undefined,
  services: readonly string[],
  all: Overview["all"],
): readonly NodeProblem[] {
  const problem = NODE_PROBLEMS[state];
  if (problem === undefined || services.length === 0) return [];
  const [status, words] = problem;
  const reason = check === undefined || state === "unreachable" ? "" : reasonOf(check);
  const down = services.filter((name) => {
    const health = all.get(name);
    return status === "critical" && health?.passing === 0 && health.counts.warning === 0;
  });
  const title = `Node ${node} ${words}`;
  return [{ node, status, title, reason, services, down, sinceMs: sinceMsOf(check) }];
}

/**
 * Returns, for each service on a node that cannot update the catalog, why its status may be
 * outdated.
 */
function doubtsOf({ unsynced, services }: MemberFaults): ReadonlyMap<string, string> {
  return new Map(
    [...unsynced].flatMap(([node, reason]) =>
      (services.get(node) ?? []).map(
        (name) => [name, `Node ${node} cannot update the catalog: ${reason}`] as const,
      ),
    ),
  );
}

function unsyncedProblemOf(
  { Node: node }: NodeState,
  { unsynced }: MemberFaults,
  services: readonly string[],
): readonly NodeProblem[] {
  const reason = unsynced.get(node)?.replace(/^./, (first) => first.toUpperCase());
  if (reason === undefined) return [];
  const title = `Node ${node} cannot update the catalog`;
  return [{ node, status: "warning", title, reason, services, down: [], sinceMs: 0 }];
}

const NAMES_MAX = 3;

/** Returns the reason of a node's problem, and its effect on services. */
export function effectText({ reason, services, down }: NodeProblem): string {
  const named = (names: readonly string[]): string =>
    names.length <= NAMES_MAX ? names.join(", ") : `${names.length} services`;
  const lost = `No instances left for ${named(down)}`;
  return [
    reason.replace(/\.$/, ""),
    down.length === 0 ? "" : lost,
    down.length === services.length ? "" : `Affects ${named(services)}`,
  ]
    .filter((part) => part !== "")
    .join(". ");
}

/**
 * Orders services by their health, worst first. Services without a passing instance come before all
 * others.
 */
export function worstFirst(a: ServiceHealth, b: ServiceHealth): number {
  const isDown = ({ passing, status }: ServiceHealth): number =>
    Number(passing === 0 && status === "critical");
  return (
    isDown(b) - isDown(a) ||
    compareStatus(a.status, b.status) ||
    a.passing / a.total - b.passing / b.total ||
    (a.name < b.name ? -1 : 1)
  );
}

export const isProblem = (status: Status): boolean => status === "critical" || status === "warning";
export const sinceMsOf = (check: FailingCheck | undefined): number =>
  // oxlint-disable-next-line no-restricted-globals -- Parsing reads no clock.
  typeof check?.Since === "string" ? Date.parse(check.Since) : 0;

/** Returns the failing checks of each service and of its nodes, the most telling one first. */
function causesOf(
  nodes: NonNullable<CatalogSummary["Nodes"]>,
  checks: readonly FailingCheck[],
): ReadonlyMap<string, readonly FailingCheck[]> {
  const causes = new Map<string, FailingCheck[]>();
  const add = (service: string, check: FailingCheck): void => {
    const known = causes.get(service);
    if (known === undefined) causes.set(service, [check]);
    else known.push(check);
  };
  for (const check of checks) if (check.ServiceName !== undefined) add(check.ServiceName, check);
  const servicesOf = new Map(nodes.map(({ Node, Services }) => [Node, Services ?? []]));
  for (const check of checks) {
    if (check.ServiceID !== undefined) continue;
    for (const service of servicesOf.get(check.Node) ?? []) add(service, check);
  }
  return new Map([...causes].map(([service, all]) => [service, byExplanation(all)]));
}

/**
 * Returns the sidecar proxies of each service. A proxy without a registered service is a service of
 * its own.
 */
function proxiesByService(
  services: readonly ServiceState[],
): ReadonlyMap<string, readonly ServiceState[]> {
  const names = new Set(
    services.filter(({ ProxyFor }) => !ProxyFor?.length).map(({ Name }) => Name),
  );
  const found = new Map<string, readonly ServiceState[]>();
  for (const proxy of services) {
    if (proxy.ProxyFor?.every((name) => names.has(name)) !== true) continue;
    for (const name of proxy.ProxyFor) found.set(name, [...(found.get(name) ?? []), proxy]);
  }
  return found;
}

/**
 * Combines the health of a service with the health of its sidecar proxies.
 *
 * @param parts the service and its proxies. Its own numbers lack only the proxies on other nodes.
 */
function healthOf(
  service: ServiceState,
  parts: readonly ServiceState[],
  causes: ReadonlyMap<string, readonly FailingCheck[]>,
): ServiceHealth {
  const { Critical = 0, Warning = 0, Maintenance = 0, Passing = 0, Unchecked = 0 } = service;
  const counts = {
    critical: Critical,
    warning: Warning,
    maintenance: Maintenance,
    restarting: 0,
    passing: Passing,
    none: Unchecked,
  };
  // Maintenance of one instance is not a problem of the service, but worth a look.
  const own = STATUSES.find((each) => counts[each] > 0) ?? "none";
  const status = worstOf([
    own,
    ...parts.map((part) => (part.Critical ? "critical" : part.Warning ? "warning" : "none")),
  ]);
  const cause = parts
    .flatMap(({ Name }) => causes.get(Name) ?? [])
    .find((check) =>
      status === "maintenance"
        ? isMaintenanceCheck(check)
        : check.Status === status && !isMaintenanceCheck(check),
    );
  const planned = (causes.get(service.Name) ?? []).filter(isPlannedCheck);
  const isPlanned = Passing > 0 && Warning === 0 && Critical > 0 && planned.length === Critical;
  return {
    name: service.Name,
    status,
    counts,
    total: Critical + Warning + Maintenance + Passing + Unchecked,
    passing: Passing + Unchecked,
    tags: service.Tags ?? [],
    sources: service.ExternalSources ?? [],
    ...reasonsOf(service, cause),
    sinceMs: sinceMsOf(cause),
    isCrashing: Boolean(service.Crashes),
    plannedSinceMs: isPlanned ? Math.min(...planned.map(sinceMsOf)) : undefined,
    rolloutProblem: service.RolloutProblem?.replaceAll(/\s+/g, " ") ?? "",
  };
}

function reasonsOf({ Name, Crashes }: ServiceState, cause: FailingCheck | undefined) {
  // An app in a crash loop also fails its probe for a moment before each crash is reported.
  const isWrapperFault = cause !== undefined && isProcessCheck(cause) && !isPlannedCheck(cause);
  if (Crashes && !isWrapperFault && !(cause && isUnreachable(cause))) {
    const reason = outputLine(Crashes);
    return { reason, reasonWithoutOutput: isPlainCrash(Crashes) ? reason : "Check: Process" };
  }
  if (cause === undefined) return { reason: "", reasonWithoutOutput: "" };

  const reason = causeText(cause, Name);
  const isPlain =
    isPlannedCheck(cause) || (isProcessCheck(cause) && isPlainCrash(cause.Output ?? ""));
  const withoutOutput = { ...cause, Name: `Check: ${cause.Name}`, Output: "" };
  return { reason, reasonWithoutOutput: isPlain ? reason : causeText(withoutOutput, Name) };
}

function causeText(check: FailingCheck, service: string): string {
  const { Node, ServiceName } = check;
  if (ServiceName === undefined && isMaintenanceCheck(check)) {
    return [`Node ${Node} is in maintenance`, reasonOf(check)].filter(Boolean).join(": ");
  }
  if (ServiceName === service || isUnreachable(check) || isMaintenanceCheck(check)) {
    return reasonOf(check);
  }
  return `${ServiceName === undefined ? `Node ${Node}` : "Sidecar"}: ${reasonOf(check)}`;
}

const count = (n: number, one: string, many = `${one}s`): string =>
  `${n.toLocaleString("en")} ${n === 1 ? one : many}`;

/** Returns the heading of the page, which answers the question "What is broken?". */
export function overviewTitle({ affectedCount, maintenance, nodes, total }: Overview): string {
  if (total === 0) return "No services are registered";
  if (affectedCount > 0) {
    return `${count(affectedCount, "service needs", "services need")} attention`;
  }
  if (nodes.length > 0) return `${count(nodes.length, "node needs", "nodes need")} attention`;
  if (maintenance.length > 0) return "No service needs attention";
  return total === 1 ? "The only service is healthy" : `All ${count(total, "service")} are healthy`;
}

export function overviewDetail(
  { affectedCount, maintenance, total }: Overview,
  dc: string,
): string {
  const healthy = total - affectedCount - maintenance.length;
  const first = `${healthy.toLocaleString("en")} of ${count(total, "service")} ${healthy === 1 ? "is" : "are"} healthy in ${dc}.`;
  if (maintenance.length === 0) return first;
  return `${first} ${maintenance.length} ${maintenance.length === 1 ? "is" : "are"} in maintenance mode.`;
}
