/**
 * The instances of a service: their addresses and status, and what the failing ones have in common.
 */
import type { CheckServiceNode, HealthCheck } from "@rollcall/client";
import { NO_FAULTS } from "./member-faults.ts";
import { CRASHES_META, isPlannedCheck } from "./process-checks.ts";
import type { ServiceHealth } from "./services-overview.ts";
import { compareStatus, isUnreachable, statusOfChecks, type Status } from "./status.ts";

export interface Instance {
  /** A key that is unique among the instances of a service. */
  readonly key: string;
  readonly id: string;
  readonly node: string;
  /** The address of the instance, as `host:port`. */
  readonly address: string;
  readonly status: Status;
  readonly record: CheckServiceNode;
  /** The sidecar proxies of the instance. The instance's status includes theirs. */
  readonly sidecars?: readonly Instance[];
}

export const instanceKey = (node: string, id: string): string => `${node}/${id}`;

/** An app that keeps crashing has a warning even while its checks pass. */
function statusOf({ Service }: CheckServiceNode, checks: readonly HealthCheck[]): Status {
  const status = statusOfChecks(checks);
  const isCrashing = Boolean(Service.Meta?.[CRASHES_META]);
  return isCrashing && status === "passing" ? "warning" : status;
}

export function instanceOf(record: CheckServiceNode): Instance {
  const { Node, Service, Checks } = record;
  return {
    key: instanceKey(Node.Node, Service.ID),
    id: Service.ID,
    node: Node.Node,
    address: hostPort(Service.Address || Node.Address, Service.Port ?? 0),
    status: statusOf(record, Checks ?? []),
    record,
  };
}

/**
 * Returns the texts in which the filter of a list of instances searches. Metadata has the form
 * `key=value`.
 */
export const instanceTexts = ({ id, node, address, record }: Instance): readonly string[] => [
  id,
  node,
  address,
  ...(record.Service.Tags ?? []),
  ...Object.entries(record.Service.Meta ?? {}).map((entry) => entry.join("=")),
];

/** Returns the checks of a proxy without those of its node. */
export const ownChecks = ({ record }: Instance) =>
  (record.Checks ?? []).filter(({ ServiceID }) => ServiceID !== "");

/**
 * Adds the sidecars to their instances. A sidecar that names no ID belongs to all instances on its
 * node.
 */
export function withSidecars(
  instances: readonly Instance[],
  proxies: readonly Instance[],
): readonly Instance[] {
  const byKey = new Map<string, readonly Instance[]>();
  for (const proxy of proxies) {
    const key = instanceKey(proxy.node, proxy.record.Service.Proxy.DestinationServiceID ?? "");
    byKey.set(key, [...(byKey.get(key) ?? []), proxy]);
  }
  return instances.map((one) => {
    const sidecars = [one.key, instanceKey(one.node, "")].flatMap((key) => byKey.get(key) ?? []);
    const checks = [...(one.record.Checks ?? []), ...sidecars.flatMap(ownChecks)];
    return { ...one, sidecars, status: statusOf(one.record, checks) };
  });
}

/**
 * Gives the status `restarting` to the instances that are out of discovery on purpose.
 *
 * @param service its current health, which alone tells a planned restart from one that is stuck
 */
export function markRestarts(
  instances: readonly Instance[],
  service: Pick<ServiceHealth, "counts"> | undefined,
): readonly Instance[] {
  if (!service?.counts.restarting) return instances;
  return instances.map((one) =>
    one.status === "critical" && one.record.Checks?.some(isPlannedCheck)
      ? { ...one, status: "restarting" }
      : one,
  );
}

/**
 * Describes how many sidecar proxies of a service are critical. Returns "" if no sidecar is
 * critical.
 */
export function sidecarText(service: string, proxies: readonly Instance[]): string {
  const total = proxies.length;
  const count = proxies.filter(({ status }) => status === "critical").length;
  if (count === 0) return "";
  if (count < total) return `${count} of ${total} sidecars ${count === 1 ? "is" : "are"} critical.`;
  const subject = total === 1 ? "The only sidecar is" : `All ${total} sidecars are`;
  return `${subject} critical, so ${service} cannot be reached through the service mesh.`;
}

/**
 * Returns a note about instances that count as healthy without a check of the service itself, or ""
 * if there are none.
 */
export function uncheckedText(instances: readonly Instance[]): string {
  const count = instances.filter(
    ({ status, record: { Checks, Service } }) =>
      // The service `consul` needs no check of its own, because the leader checks the servers
      // through gossip.
      Service.Service !== "consul" &&
      (status === "passing" || status === "none") &&
      !Checks?.some(({ ServiceID }) => ServiceID === Service.ID),
  ).length;
  if (count === 0) return "";
  const subject = count === 1 ? "1 instance has" : `${count} instances have`;
  return `${subject} no service-level health check, so there is no way to tell whether the app is running.`;
}

/** Orders instances by their status, worst first, and then by node. */
export const compareInstances = (a: Instance, b: Instance): number =>
  compareStatus(a.status, b.status) || (a.key < b.key ? -1 : 1);

function hostPort(host: string, port: number): string {
  if (port === 0) return host;
  return `${host.includes(":") ? `[${host}]` : host}:${port}`;
}

const isFailing = ({ status }: Instance): boolean => status === "critical" || status === "warning";

/** Returns a sentence on the worst status, such as "2 of 6 instances are failing." */
export function describeInstances(
  instances: readonly Instance[],
  { unsynced } = NO_FAULTS,
): string {
  const total = instances.length;
  if (total === 0) return "No instances are registered.";
  const all =
    ["The only instance is", "Both instances are"][total - 1] ?? `All ${total} instances are`;

  const with_ = (status: Status): number => instances.filter((one) => one.status === status).length;
  for (const [status, words] of [
    ["critical", "failing"],
    ["warning", "reporting a warning"],
    ["maintenance", "in maintenance"],
    ["restarting", "restarting"],
  ] as const) {
    const count = with_(status);
    if (count === 0) continue;
    if (count === total) return `${all} ${words}.`;
    return `${count} of ${total} instances ${count === 1 ? "is" : "are"} ${words}.`;
  }

  const unknownCount = instances.filter(({ node }) => unsynced.has(node)).length;
  if (unknownCount > 0) {
    const subject = total === 1 ? "the only instance" : `${unknownCount} of ${total} instances`;
    return `The health of ${subject} is unknown.`;
  }
  return `${all} healthy.`;
}

/**
 * Returns what all failing instances have and no healthy one does, such as `zone=eu-1b` or a tag;
 * undefined if fewer than two fail, if none is healthy, or if they have nothing in common.
 */
export function commonTrait(instances: readonly Instance[]): string | undefined {
  const failing = instances.filter(isFailing);
  const healthy = instances.filter(({ status }) => status === "passing" || status === "none");
  const [first, ...others] = failing.map(traitsOf);
  if (first === undefined || others.length === 0 || healthy.length === 0) return undefined;
  const ofHealthy = new Set(healthy.flatMap((instance) => [...traitsOf(instance)]));
  return [...first].find(
    (trait) => !ofHealthy.has(trait) && others.every((traits) => traits.has(trait)),
  );
}

/**
 * Returns the properties that an instance can share with others, such as its node and its tags. The
 * most telling ones come first.
 */
function traitsOf({ record: { Node, Service }, node }: Instance): Set<string> {
  const pairs = (meta: Readonly<Record<string, string>> | null): string[] =>
    Object.entries(meta ?? {}).map(([name, value]) => `${name}=${value}`);
  return new Set([
    `node ${node}`,
    ...(Service.Tags ?? []).map((tag) => `the ${tag} tag`),
    ...pairs(Service.Meta),
    ...pairs(Node.Meta),
    `port ${Service.Port ?? 0}`,
  ]);
}

export function commonTraitText(instances: readonly Instance[]): string {
  const trait = commonTrait(instances);
  if (trait === undefined) return "";
  const failing = instances.filter(isFailing);
  const subject =
    failing.length === 2 ? "Both failing instances" : `All ${failing.length} failing instances`;
  const [verb, healthy] = trait.startsWith("node ") ? ["are on", "is"] : ["have", "does"];
  return `${subject} ${verb} ${trait}. No healthy instance ${healthy}.`;
}

const membershipOf = ({ record: { Checks } }: Instance) =>
  (Checks ?? []).find(({ CheckID }) => CheckID === "serfHealth");

/** Reports whether an agent runs on the instance's node. External nodes have none. */
export const hasAgent = (instance: Instance): boolean => membershipOf(instance) !== undefined;

/** Whether the agent of the instance's node runs. */
export function hasLiveAgent(instance: Instance): boolean {
  const membership = membershipOf(instance);
  return membership !== undefined && !isUnreachable(membership);
}
