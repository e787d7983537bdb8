/** Numbers of a datacenter's nodes, services and instances (Consul HTTP API, "Operator: Usage"). */
import { int, map, struct, type Static } from "../schema/schema.ts";

export const ServiceUsage = struct("ServiceUsage", {
  Nodes: int({ description: "The number of nodes in the datacenter's catalog." }),
  Services: int({ description: "The number of distinct service names in the catalog." }),
  ServiceInstances: int({
    description: "The total number of service instances, including proxies and gateways.",
  }),
  ConnectServiceInstances: map(int(), {
    description:
      "The number of instances in the service mesh, by kind. `connect-native` counts services that don't need a proxy.",
  }),
  BillableServiceInstances: int({
    description:
      "The number of instances, excluding proxies, gateways and the servers' `consul` service. The name comes from Consul; Rollcall has no billing.",
  }),
});
export type ServiceUsage = Static<typeof ServiceUsage>;

/** Replaces the kind of instances that are part of the service mesh without a proxy. */
export const CONNECT_NATIVE = "connect-native";
const MESH_KINDS = [
  "api-gateway",
  CONNECT_NATIVE,
  "connect-proxy",
  "ingress-gateway",
  "mesh-gateway",
  "terminating-gateway",
];
const SERVERS = "consul";

/** Instances with the same name and kind. */
export interface InstanceGroup {
  readonly name: string;
  /** The kind of the service, or "" for an ordinary service. */
  readonly kind: string;
  readonly count: number;
}

export function usageOf(nodeCount: number, groups: readonly InstanceGroup[]): ServiceUsage {
  const names = new Set<string>();
  const mesh = new Map(MESH_KINDS.map((kind) => [kind, 0]));
  let billable = 0;
  let all = 0;
  for (const { name, kind, count } of groups) {
    names.add(name);
    all += count;
    if ((kind === "" || kind === CONNECT_NATIVE) && name !== SERVERS) billable += count;
    if (kind !== "") mesh.set(kind, (mesh.get(kind) ?? 0) + count);
  }
  return {
    Nodes: nodeCount,
    Services: names.size,
    ServiceInstances: all,
    ConnectServiceInstances: Object.fromEntries(mesh),
    BillableServiceInstances: billable,
  };
}
