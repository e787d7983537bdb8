/**
 * Selects an instance of a service at random by weight, as DNS clients do with SRV records (RFC
 * 2782).
 */
import type { CheckServiceNode, HealthCheck } from "./endpoints.ts";
import { isQueryName, runQuery } from "./query-lookup.ts";
import type { Config } from "./resources/config.ts";
import type { Health, InstanceOptions } from "./resources/health.ts";
import type { Transport } from "./transport.ts";

/** An instance of a service, with the address at which to call it. */
export interface Instance {
  /** The address of the instance, or that of its node if the instance has none. */
  readonly host: string;
  /** The port on which the instance listens. */
  readonly port: number;
  /** The node, service and checks of the instance. */
  readonly entry: CheckServiceNode;
}

export interface ResolveDependencies {
  readonly health: Health;
  readonly config: Config;
}

/** Allows stale reads by default, as DNS does. */
export async function resolveService(
  transport: Transport,
  { health, config }: ResolveDependencies,
  name: string,
  options: InstanceOptions,
): Promise<Instance | undefined> {
  const { runtime } = transport;
  if (isQueryName(name)) {
    const { value } = await runQuery(transport, name, options);
    return selectByWeight(value.map(instanceOf), runtime.random());
  }

  const entries = await health.service(name, { consistency: "stale", ...options });
  const failing = failingInstances(entries);
  const isFailOpen = await failsOpen(config, failing, options);
  return selectByWeight(isFailOpen ? failing : usableInstances(entries), runtime.random());
}

const isCritical = ({ Status }: HealthCheck): boolean => Status === "critical";
const isNodeFailure = (check: HealthCheck): boolean =>
  check.CheckID === "serfHealth" && isCritical(check);
const isMaintenance = ({ CheckID }: HealthCheck): boolean =>
  CheckID === "_node_maintenance" || CheckID.startsWith("_service_maintenance:");

const instancesWithout = (
  entries: readonly CheckServiceNode[],
  excludes: (check: HealthCheck) => boolean,
): readonly Instance[] => entries.filter(({ Checks }) => !Checks?.some(excludes)).map(instanceOf);

export function instanceOf(entry: CheckServiceNode): Instance {
  const { Service, Node } = entry;
  return { host: Service?.Address || Node?.Address || "", port: Service?.Port ?? 0, entry };
}

/** Returns those that are not critical. */
export const usableInstances = (entries: readonly CheckServiceNode[]): readonly Instance[] =>
  instancesWithout(entries, isCritical);

/**
 * Returns the instances to use if the service fails open, by the rule of DNS: those on live nodes,
 * or else those whose only failing check is `serfHealth`. Returns none while an instance is usable,
 * and none in maintenance mode.
 */
export function failingInstances(entries: readonly CheckServiceNode[]): readonly Instance[] {
  if (entries.some(({ Checks }) => !Checks?.some(isCritical))) return [];
  const candidates = entries.filter(({ Checks }) => !Checks?.some(isMaintenance));
  const onLiveNodes = instancesWithout(candidates, isNodeFailure);
  if (onLiveNodes.length > 0) return onLiveNodes;
  return instancesWithout(candidates, (check) => isCritical(check) && !isNodeFailure(check));
}

/**
 * Returns whether the service of these instances has opted in. Reads nothing without instances, or
 * for those of a peer.
 */
export async function failsOpen(
  config: Config,
  failing: readonly Instance[],
  options: InstanceOptions,
): Promise<boolean> {
  const name = failing[0]?.entry.Service.Service;
  if (name === undefined || options.peer) return false;
  const shared = Object.entries(options).filter(([key]) => SHARED_OPTIONS.has(key));
  const request = { consistency: "stale", ...Object.fromEntries(shared) } as const;
  return (await config.get("service-defaults", name, request))?.Meta?.["fail-open"] === "true";
}
const SHARED_OPTIONS = new Set(["dc", "token", "consistency", "signal", "timeoutMs"]);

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

export function weightOf({ entry: { Service, Checks } }: Instance): number {
  const weights = Service?.Weights;
  if (weights === undefined) return 1;
  return Checks?.some(({ Status }) => Status === "warning") ? weights.Warning : weights.Passing;
}
