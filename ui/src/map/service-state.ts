/** The state of a whole service. Only its checks are passing, warning or critical. */
import type { Instance, ServiceHealth, Status } from "../../../src/status/index.ts";

/** The states, worst first. */
const STATES = ["down", "degraded", "maintenance", "restarting", "unknown", "healthy"] as const;
export type ServiceState = (typeof STATES)[number];

export const STATE_ICONS: Readonly<Record<ServiceState, Status>> = {
  down: "critical",
  degraded: "warning",
  maintenance: "maintenance",
  restarting: "restarting",
  unknown: "none",
  healthy: "passing",
};

export type Health = Pick<ServiceHealth, "status" | "counts" | "passing" | "total"> &
  Partial<Pick<ServiceHealth, "rolloutProblem">>;

/** Returns the state. Lookups still return instances with a warning, so those are not down. */
export function stateOf(health: Health | undefined): ServiceState {
  if (health === undefined) return "unknown";
  const { status, counts, passing, total } = health;
  // A service without instances is critical if callers still look it up.
  if (total === 0) return status === "critical" ? "down" : "unknown";
  // The sidecar of an instance in maintenance may be stopped, which makes the status critical.
  if (status === "maintenance" || counts.maintenance === total) return "maintenance";
  if (passing + counts.warning === 0) return "down";
  if (status === "restarting") return status;
  return status === "critical" || status === "warning" ? "degraded" : "healthy";
}

/** Whether a service is healthy, or lacks instances only because of a planned restart. */
export const isWorking = (health: Health | undefined): boolean =>
  ["healthy", "restarting"].includes(stateOf(health));

export const compareHealth = (a: Health | undefined, b: Health | undefined): number =>
  STATES.indexOf(stateOf(a)) - STATES.indexOf(stateOf(b));

/** Counts instances that the catalog summary lacks, such as those of another datacenter. */
export function healthOfInstances(instances: readonly Pick<Instance, "status">[]): Health {
  const counts = { critical: 0, warning: 0, maintenance: 0, restarting: 0, passing: 0, none: 0 };
  for (const { status } of instances) counts[status] += 1;
  const worst = (["critical", "warning", "maintenance", "restarting"] as const).find(
    (one) => counts[one] > 0,
  );
  const passing = counts.passing + counts.none;
  return { status: worst ?? "passing", counts, passing, total: instances.length };
}
