/** Selects an instance of a service at random by weight, as DNS clients do with SRV records (RFC 2782). */
import type { CheckServiceNode } from "./endpoints.ts";
import type { Health, InstanceOptions } from "./resources/health.ts";

export interface Instance {
  readonly host: string;
  readonly port: number;
  /** The node, service and checks of the instance. */
  readonly entry: CheckServiceNode;
}

/** Allows stale reads by default, as DNS does. */
export async function resolveService(
  health: Health,
  random: () => number,
  name: string,
  options: InstanceOptions,
): Promise<Instance | undefined> {
  const entries = await health.service(name, { consistency: "stale", ...options });
  return selectByWeight(usableInstances(entries), random());
}

/** Returns those that are not critical. */
export const usableInstances = (entries: readonly CheckServiceNode[]): readonly Instance[] =>
  entries
    .filter((entry) => statusOf(entry) !== "critical")
    .map((entry) => {
      const { Service, Node } = entry;
      return { host: Service?.Address || Node?.Address || "", port: Service?.Port ?? 0, entry };
    });

/** @param random in [0, 1) */
export function selectByWeight(
  instances: readonly Instance[],
  random: number,
): Instance | undefined {
  const weights = instances.map(weightOf);
  const total = weights.reduce((sum, weight) => sum + weight, 0);
  // Instances with weight 0 are used only if all weights are 0.
  if (total === 0) return instances[Math.floor(random * instances.length)];
  let remaining = random * total;
  return instances.find((_, at) => (remaining -= weights[at] ?? 0) < 0);
}

export function weightOf({ entry }: Instance): number {
  const weights = entry.Service?.Weights;
  if (weights === undefined) return 1;
  return statusOf(entry) === "passing" ? weights.Passing : weights.Warning;
}

/** Returns the worst status of the checks. */
function statusOf({ Checks }: CheckServiceNode): "passing" | "warning" | "critical" {
  const statuses = new Set((Checks ?? []).map(({ Status }) => Status));
  if (statuses.has("critical")) return "critical";
  return statuses.has("warning") ? "warning" : "passing";
}
