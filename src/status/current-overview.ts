/**
 * Adds to the overview of services what their checks alone don't show: which failing instances are
 * only restarting, whose rollout has stopped, and which services have lost all instances.
 */
import type { Facts } from "./facts.ts";
import { PLANNED_MAX_MS } from "./process-checks.ts";
import { isProblem, worstFirst, type Overview, type ServiceHealth } from "./services-overview.ts";

/** The reason why each service that has lost its last instance is still a problem, by its name. */
export type Losses = ReadonlyMap<string, string>;

/** Merges the losses that the servers report. Each knows only the lookups that it has received. */
export function lossesOf(reports: Facts["reports"]): Losses {
  const lost = (reports.value?.Servers ?? []).flatMap((report) => report.LostServices ?? []);
  return new Map(
    lost.map(({ Name, SecondsAgo }) => [
      Name,
      `lost its last instance ${describeAge(SecondsAgo)} ago but is still being looked up`,
    ]),
  );
}

function describeAge(seconds: number): string {
  if (seconds < 60) return "less than a minute";
  return seconds < 7200 ? `${Math.floor(seconds / 60)} min` : `${Math.floor(seconds / 3600)} h`;
}

/** Returns the overview at a moment. It is the same object if there is nothing to add. */
export function currentOverview(
  overview: Overview,
  { nowWallMs, losses }: Readonly<{ nowWallMs: number; losses?: Losses }>,
): Overview {
  const changed = new Map<string, ServiceHealth>();
  for (const health of overview.all.values()) {
    const current = withRollout(withRestarts(health, nowWallMs));
    if (current !== health) changed.set(health.name, current);
  }
  for (const [name, reason] of losses ?? []) {
    if (!overview.all.has(name)) changed.set(name, lostHealth(name, reason));
  }
  if (changed.size === 0) return overview;

  const regroup = (group: "attention" | "maintenance" | "healthy" | "onFailingNodes") => [
    ...overview[group].filter(({ name }) => !changed.has(name)),
    ...[...changed.values()].filter((health) => groupOf(health) === group),
  ];
  const all = new Map([...overview.all, ...changed]);
  const [attention, onFailingNodes] = [regroup("attention"), regroup("onFailingNodes")];
  return {
    nodes: overview.nodes,
    all,
    onFailingNodes,
    attention: attention.toSorted(worstFirst),
    maintenance: regroup("maintenance"),
    healthy: regroup("healthy"),
    affectedCount: attention.length + onFailingNodes.length,
    total: all.size,
  };
}

function groupOf({ status, rolloutProblem }: ServiceHealth): string {
  if (isProblem(status) || rolloutProblem !== "") return "attention";
  return status === "maintenance" ? status : "healthy";
}

/** Counts the instances that have just begun to start, restart or stop as `restarting`. */
function withRestarts(health: ServiceHealth, nowWallMs: number): ServiceHealth {
  const { plannedSinceMs = 0, counts } = health;
  if (plannedSinceMs === 0 || Math.abs(nowWallMs - plannedSinceMs) >= PLANNED_MAX_MS) return health;
  return {
    ...health,
    status: counts.maintenance > 0 ? "maintenance" : "restarting",
    counts: { ...counts, critical: 0, restarting: counts.critical },
  };
}

/** Makes a stopped rollout the reason of a service that is otherwise serving well. */
function withRollout(health: ServiceHealth): ServiceHealth {
  const { rolloutProblem, status, passing } = health;
  if (rolloutProblem === "" || isProblem(status) || passing === 0) return health;
  return { ...health, reason: `Rollout ${rolloutProblem}`, reasonWithoutOutput: "", sinceMs: 0 };
}

const lostHealth = (name: string, reason: string): ServiceHealth => ({
  name,
  status: "critical",
  counts: { critical: 0, warning: 0, maintenance: 0, restarting: 0, passing: 0, none: 0 },
  total: 0,
  passing: 0,
  tags: [],
  sources: [],
  reason: reason.replace(/^./, (first) => first.toUpperCase()),
  reasonWithoutOutput: "",
  sinceMs: 0,
  isCrashing: false,
  plannedSinceMs: undefined,
  rolloutProblem: "",
});
