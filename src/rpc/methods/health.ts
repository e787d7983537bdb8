/**
 * Health: checks, and the healthy instances of services.
 *
 * Health.ServiceNodes extends Consul's method by `Status` and `Excluded`. Consul's servers return all instances, and the
 * caller filters them by status. With `Base`, the reply can be a difference from an earlier one (../sent-instances.ts).
 */
import {
  extension,
  CheckServiceNode,
  HealthCheck,
  int,
  list,
  msgpackCodec,
  pointer,
  struct,
  text,
} from "../../model/index.ts";
import {
  fromNodeQuery,
  fromServiceQuery,
  NODE_META_QUERY,
  peerQueryArgs,
  recordsAnswer,
  SERVICE_ARGS,
  SERVICE_QUERY,
  toNodeQuery,
  toServiceQuery,
  type NodeMetaQuery,
  type ServiceQuery,
} from "./catalog.ts";
import { applyRuns, type Runs } from "./list-difference.ts";
import { answer, convertedQueryArgs, query } from "./method.ts";
import { type NodeQuery, type Values, type WireQuery } from "./query.ts";
import { CATALOG_READ } from "./traits.ts";

export interface HealthServiceQuery extends ServiceQuery {
  /** "any" returns all instances; "not-critical" is the rule of DNS; "passing" is `?passing`. */
  readonly Status: "any" | "not-critical" | "passing";
  /** Allows a difference on the wire. Only ../received-instances.ts sets it. */
  readonly Base?: Base;
}
/** An earlier result, and the name that its server gave it. */
export interface Base {
  readonly version: string;
  readonly value: Instances;
}
/** A reason why an instance is not in the result. An instance may have several. */
export type Reason =
  | Readonly<{ Kind: "check"; CheckID: string; Status: string; Output: string }>
  | Readonly<{ Kind: "maintenance"; CheckID: string; Notes: string }>
  | Readonly<{ Kind: "filter"; Filter: string }>
  | Readonly<{ Kind: "tag"; Tag: string }>
  | Readonly<{ Kind: "node-meta"; Key: string; Value: string }>
  | Readonly<{ Kind: "truncation"; Limit: string }>
  | Readonly<{ Kind: "registration"; Error: string }>;
export interface ExcludedInstance {
  readonly Node: string;
  readonly ServiceID: string;
  /** Name of a proxy or gateway, for the access rules. Only the server that evaluates the query knows it. */
  readonly Service?: string;
  readonly Reasons: readonly Reason[];
}
export interface Instances {
  readonly Nodes: readonly CheckServiceNode[];
  /** The service's other instances, with the reasons why they are not in `Nodes`. */
  readonly Excluded: readonly ExcludedInstance[];
  /** Whether `Nodes` has failing instances, because none is healthy. Only agents set it (../fail-open.ts). */
  readonly FailOpen?: boolean;
}
/** The reply to a query with `Base`. */
export interface WireInstances extends Instances {
  /** The name of the whole result; absent if the server keeps no version of it. */
  readonly Version?: string;
  /** If present, the two lists have only the added items. Decoding applies the runs. */
  readonly Runs?: { readonly Nodes: Runs; readonly Excluded: Runs };
}
export interface Checks {
  readonly HealthChecks: readonly HealthCheck[];
}

const INSTANCE_QUERY = {
  ...SERVICE_QUERY,
  Status: extension(text<HealthServiceQuery["Status"] | "">()),
  Base: extension(text()),
};
type WireInstanceQuery = WireQuery & Values<typeof INSTANCE_QUERY>;

const instanceArgs = (kind: "service" | "connect" | "ingress") =>
  convertedQueryArgs<typeof INSTANCE_QUERY, HealthServiceQuery>(INSTANCE_QUERY, {
    toWire: (args, datacenter) => ({
      ...fromServiceQuery(args, datacenter),
      Connect: kind === "connect",
      Ingress: kind === "ingress",
      Status: args.Status === "any" ? "" : args.Status,
      Base: args.Base?.version ?? "",
    }),
    fromWire: (wire) => ({
      ...toServiceQuery(wire),
      Status: wire.Status === "" ? "any" : wire.Status,
    }),
  });

const REASON = struct("Reason", {
  Kind: text(),
  CheckID: text(),
  Status: text(),
  Output: text(),
  Notes: text(),
  Filter: text(),
  Tag: text(),
  Key: text(),
  Value: text(),
  Limit: text(),
});
const reasonCodec = msgpackCodec(REASON);

const INSTANCES = answer(
  {
    Nodes: list(CheckServiceNode),
    /** 1 if the server supports `Status`. */
    StatusKept: extension(int()),
    Excluded: extension(
      list(struct("ExcludedInstance", { Node: text(), ServiceID: text(), Reasons: list(REASON) })),
    ),
    Version: extension(text()),
    Runs: extension(pointer(struct("Runs", { Nodes: list(int()), Excluded: list(int()) }))),
  },
  {
    toWire: ({ Nodes, Excluded, Version = "", Runs }: WireInstances) => {
      return {
        Nodes,
        Version,
        Runs: Runs ?? null,
        StatusKept: 1,
        Excluded: Excluded.map((instance) => ({
          ...instance,
          Reasons: instance.Reasons.map((reason) => ({ ...reasonCodec.zero, ...reason })),
        })),
      };
    },
    fromWire: (wire, { Status, PeerName, Base }: HealthServiceQuery): WireInstances => {
      const Nodes = wire.Nodes ?? [];
      if (PeerName && wire.StatusKept !== 1) {
        // Servers without peering ignore the name, and return local instances.
        const imported = Nodes.filter(({ Service }) => Service.PeerName !== "");
        return filterByStatus(imported, Status);
      }
      if (wire.StatusKept !== 1) return filterByStatus(Nodes, Status);
      const Excluded = (wire.Excluded ?? []).map(({ Node, ServiceID, Reasons }) => ({
        Node,
        ServiceID,
        Reasons: (Reasons ?? []) as unknown as readonly Reason[],
      }));
      const { Version, Runs } = wire;
      if (Runs === null) return Version === "" ? { Nodes, Excluded } : { Nodes, Excluded, Version };
      return {
        Nodes: applyRuns(Base?.value.Nodes ?? [], Runs.Nodes ?? [], Nodes),
        Excluded: applyRuns(Base?.value.Excluded ?? [], Runs.Excluded ?? [], Excluded),
        Version,
      };
    },
  },
);

/** Consul ignores `Ingress` if one of the other two is set. */
function methodOf({ Ingress, Connect, TagFilter }: WireInstanceQuery) {
  if (Connect) return "Health.ConnectNodes";
  return Ingress && !TagFilter ? "Health.IngressNodes" : "Health.ServiceNodes";
}

export function filterByStatus(
  nodes: readonly CheckServiceNode[],
  status: HealthServiceQuery["Status"],
): Instances {
  if (status === "any") return { Nodes: nodes, Excluded: [] };
  const Nodes: CheckServiceNode[] = [];
  const Excluded: ExcludedInstance[] = [];
  for (const instance of nodes) {
    const failing = (instance.Checks ?? []).filter(({ Status }) =>
      status === "passing" ? Status !== "passing" : Status === "critical",
    );
    if (failing.length === 0) {
      Nodes.push(instance);
      continue;
    }
    Excluded.push({
      Node: instance.Node.Node,
      ServiceID: instance.Service.ID,
      Reasons: failing.map(({ CheckID, Status, Output }) => ({
        Kind: "check",
        CheckID,
        Status,
        Output,
      })),
    });
  }
  return { Nodes, Excluded };
}

const CHECKS = recordsAnswer("HealthChecks", HealthCheck);
const INSTANCES_READ = { ...CATALOG_READ, isCachedForDns: true, hasDifferences: true } as const;

export const HEALTH = {
  "Health.ServiceNodes": query<HealthServiceQuery, Instances>({
    ...INSTANCES_READ,
    args: instanceArgs("service"),
    reply: INSTANCES,
    targetFor: methodOf,
    // Only Rollcall sends `Status` or `Base`. Most fields of an instance have zero values.
    omitsZerosFor: ({ Status, Base }: WireInstanceQuery) => Status !== "" || Base !== "",
  }),
  /** The instances through which the service is reached over the mesh. */
  "Health.ConnectNodes": query<HealthServiceQuery, Instances>({
    ...INSTANCES_READ,
    wireName: "Health.ServiceNodes",
    args: instanceArgs("connect"),
    reply: INSTANCES,
  }),
  /** The ingress gateways that lead to the service. */
  "Health.IngressNodes": query<HealthServiceQuery, Instances>({
    ...INSTANCES_READ,
    wireName: "Health.ServiceNodes",
    args: instanceArgs("ingress"),
    reply: INSTANCES,
  }),
  "Health.NodeChecks": query<NodeQuery, Checks>({
    ...CATALOG_READ,
    args: peerQueryArgs({ Node: text() }),
    reply: CHECKS,
  }),
  "Health.ServiceChecks": query<ServiceQuery, Checks>({
    ...CATALOG_READ,
    args: SERVICE_ARGS,
    reply: CHECKS,
  }),
  "Health.ChecksInState": query<NodeMetaQuery & { readonly State: string }, Checks>({
    ...CATALOG_READ,
    args: convertedQueryArgs(
      { ...NODE_META_QUERY, State: text() },
      {
        toWire: (args, own) => ({ ...fromNodeQuery(args, own), State: args.State }),
        fromWire: (wire) => ({ ...toNodeQuery(wire), State: wire.State }),
      },
    ),
    reply: CHECKS,
  }),
};
