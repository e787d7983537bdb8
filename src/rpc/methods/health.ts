/**
 * Health: checks, and the healthy instances of services.
 *
 * Health.ServiceNodes extends Consul's method by `Status` and `Excluded`. Consul's servers return
 * all instances, and the caller filters them by status. Consul does not have Health.Feed.
 */
import {
  bool,
  extension,
  CheckServiceNode,
  HealthCheck,
  int,
  list,
  msgpackCodec,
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
import {
  answer,
  convertedQueryArgs,
  NO_REPLY,
  query,
  serverMethod,
  type ArgsCodec,
} from "./method.ts";
import type { NodeQuery, Values, WireQuery } from "./query.ts";
import type { FeedArgs } from "./server-hooks.ts";
import { CATALOG_READ } from "./traits.ts";

export interface HealthServiceQuery extends ServiceQuery {
  /**
   * Which instances are returned: "any" returns all, "not-critical" is the rule of DNS, and
   * "passing" is that of `?passing`.
   */
  readonly Status: "any" | "not-critical" | "passing";
  /**
   * Whether `Excluded` also lists the instances that the tags, the node metadata or the filter do
   * not select. Without them, a small selection from a large service has a small result.
   */
  readonly IsExplained?: true;
}
/** A reason why an instance is not in the result. An instance may have several. */
export type Reason =
  | Readonly<{ Kind: "check"; CheckID: string; Status: string; Output: string }>
  | Readonly<{ Kind: "maintenance"; CheckID: string; Notes: string }>
  | Readonly<{ Kind: "filter"; Filter: string }>
  | Readonly<{ Kind: "tag"; Tag: string }>
  | Readonly<{ Kind: "node-meta"; Key: string; Value: string }>
  | Readonly<{ Kind: "truncation"; Limit: string }>
  | Readonly<{ Kind: "registration" | "dns-token"; Error: string }>;
export interface ExcludedInstance {
  readonly Node: string;
  readonly ServiceID: string;
  /**
   * Name of a proxy or gateway, for the access rules. Only the server that evaluates the query
   * knows it.
   */
  readonly Service?: string;
  readonly Reasons: readonly Reason[];
}
export interface Instances {
  readonly Nodes: readonly CheckServiceNode[];
  /** The instances that are not in `Nodes`, with the reasons. See `IsExplained`. */
  readonly Excluded: readonly ExcludedInstance[];
  /**
   * Whether `Nodes` has failing instances, because none is healthy. Only agents set it
   * (../feeds/fail-open.ts).
   */
  readonly FailOpen?: boolean;
}
export interface Checks {
  readonly HealthChecks: readonly HealthCheck[];
}

const INSTANCE_QUERY = {
  ...SERVICE_QUERY,
  Status: extension(text<HealthServiceQuery["Status"] | "">()),
  /** The opposite of `IsExplained`. Agents of 3.0.0 omit this field, and expect all instances. */
  IsBrief: extension(bool()),
};
type WireInstanceQuery = WireQuery & Values<typeof INSTANCE_QUERY>;

const instanceArgs = (kind: "service" | "connect" | "ingress") =>
  convertedQueryArgs<typeof INSTANCE_QUERY, HealthServiceQuery>(INSTANCE_QUERY, {
    toWire: (args, datacenter) => ({
      ...fromServiceQuery(args, datacenter),
      Connect: kind === "connect",
      Ingress: kind === "ingress",
      Status: args.Status,
      IsBrief: args.IsExplained !== true,
    }),
    fromWire: (wire) => ({
      ...toServiceQuery(wire),
      Status: wire.Status === "" ? "any" : wire.Status,
      ...(wire.Status !== "" && !wire.IsBrief && { IsExplained: true }),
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
    /**
     * The value is 1 if the server has filtered by `Status`. Consul's servers do not, so the caller
     * must then filter itself.
     */
    StatusKept: extension(int()),
    Excluded: extension(
      list(struct("ExcludedInstance", { Node: text(), ServiceID: text(), Reasons: list(REASON) })),
    ),
  },
  {
    toWire: ({ Nodes, Excluded }: Instances) => {
      return {
        Nodes,
        StatusKept: 1,
        Excluded: Excluded.map((instance) => ({
          ...instance,
          Reasons: instance.Reasons.map((reason) => ({ ...reasonCodec.zero, ...reason })),
        })),
      };
    },
    fromWire: (wire, { Status, PeerName }: HealthServiceQuery): Instances => {
      const Nodes = wire.Nodes ?? [];
      if (PeerName && wire.StatusKept !== 1) {
        // Servers without peering ignore the peer's name, and return local instances. Drop those.
        const imported = Nodes.filter(({ Service }) => Service.PeerName !== "");
        return filterByStatus(imported, Status);
      }
      if (wire.StatusKept !== 1) return filterByStatus(Nodes, Status);
      const Excluded = (wire.Excluded ?? []).map(({ Node, ServiceID, Reasons }) => ({
        Node,
        ServiceID,
        Reasons: (Reasons ?? []) as unknown as readonly Reason[],
      }));
      return { Nodes, Excluded };
    },
  },
);

/**
 * Returns our method for a request to Consul's `Health.ServiceNodes`. Consul ignores `Ingress` if
 * `Connect` or `TagFilter` is set.
 */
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

const FEED_ARGS: ArgsCodec<FeedArgs, Required<FeedArgs>> = {
  codec: msgpackCodec(
    struct("FeedRequest", {
      Datacenter: text(),
      ServiceName: text(),
      Connect: bool(),
      Token: text(),
      Index: int(),
      Deflate: bool(),
      IsDns: bool(),
      IsRefresh: bool(),
    }),
  ),
  toWire: (args) => ({ Datacenter: "", Deflate: false, IsDns: false, IsRefresh: false, ...args }),
  fromWire: (wire) => wire,
};

/**
 * Reports whether the instances of a feed in the datacenter of a call determine its result, and are
 * recent enough for it.
 */
export const hasFeed = (
  method: string,
  args: HealthServiceQuery,
): method is "Health.ServiceNodes" | "Health.ConnectNodes" =>
  (method === "Health.ServiceNodes" || method === "Health.ConnectNodes") &&
  args.Consistency !== "consistent" &&
  !(args.PeerName || args.Near || args.MergeCentralConfig);

const CHECKS = recordsAnswer("HealthChecks", HealthCheck);
const INSTANCES_READ = { ...CATALOG_READ, isCachedForDns: true } as const;

export const HEALTH = {
  "Health.ServiceNodes": query<HealthServiceQuery, Instances>({
    ...INSTANCES_READ,
    returnsServices: "named",
    args: instanceArgs("service"),
    reply: INSTANCES,
    targetFor: methodOf,
    // Only Rollcall sends `Status`. Most fields of an instance have zero values.
    omitsZerosFor: ({ Status }: WireInstanceQuery) => Status !== "",
  }),
  /** The instances through which the service is reached over the mesh. */
  "Health.ConnectNodes": query<HealthServiceQuery, Instances>({
    ...INSTANCES_READ,
    returnsServices: "named",
    wireName: "Health.ServiceNodes",
    args: instanceArgs("connect"),
    reply: INSTANCES,
  }),
  /** The ingress gateways that lead to the service. */
  "Health.IngressNodes": query<HealthServiceQuery, Instances>({
    ...INSTANCES_READ,
    returnsServices: "named",
    wireName: "Health.ServiceNodes",
    args: instanceArgs("ingress"),
    reply: INSTANCES,
  }),
  /**
   * Pushes an event for each change of the instances (../feeds/feed-events.ts). It replies when the
   * feed ends, or at once if there is none.
   */
  "Health.Feed": serverMethod<FeedArgs, void>({
    returnsServices: "named",
    rate: "read",
    args: FEED_ARGS,
    reply: NO_REPLY,
    handle: (hooks, args, signal, stream) => hooks.feed(args, stream, signal),
  }),
  "Health.NodeChecks": query<NodeQuery, Checks>({
    ...CATALOG_READ,
    returnsServices: "of-node",
    args: peerQueryArgs({ Node: text() }),
    reply: CHECKS,
  }),
  "Health.ServiceChecks": query<ServiceQuery, Checks>({
    ...CATALOG_READ,
    returnsServices: "named",
    args: SERVICE_ARGS,
    reply: CHECKS,
  }),
  "Health.ChecksInState": query<NodeMetaQuery & { readonly State: string }, Checks>({
    ...CATALOG_READ,
    returnsServices: "all",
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
