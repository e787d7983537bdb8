/**
 * The edges of a service in the mesh: its downstreams and upstreams, each with the intention that
 * decides.
 */
import type { Intention, Troubleshooting, Upstream } from "@rollcall/client";
import {
  ANY,
  arrow,
  connectionOf,
  decidingIntention,
  verdictOf,
  type Connection,
  type Verdict,
} from "./intentions.ts";

/** The other end of an edge. */
export interface Neighbor {
  /** `*` stands for all downstreams without an edge of their own. */
  readonly name: string;
  /** The datacenter of the neighbor. Undefined if it is that of the service. */
  readonly datacenter?: string | undefined;
  readonly peer?: string | undefined;
  readonly isPreparedQuery?: boolean;
  /**
   * Whether a registration or the config entry of a gateway names the edge. Otherwise only an
   * intention does.
   */
  readonly isRegistered?: boolean;
  readonly hasMeshGateway?: boolean;
}

export interface Edge extends Neighbor {
  readonly key: string;
  /**
   * The source and the destination that intentions judge. Undefined if no intention of this cluster
   * applies.
   */
  readonly connection: Connection | undefined;
  /** The intention that decides. Undefined if the default policy does. */
  readonly intention: Intention | undefined;
  /**
   * Whether the connection is allowed. Undefined without a `connection`, and if the token may not
   * ask for the default policy.
   */
  readonly verdict: Verdict | undefined;
}

/** The records about a service's place in the mesh, as the API returns them. */
export interface MeshRecords {
  readonly service: string;
  /**
   * The kind of the service's registration, such as `ingress-gateway`, or "" for a typical service.
   */
  readonly kind: string;
  readonly downstreams: readonly Neighbor[];
  readonly upstreams: readonly Neighbor[];
  /** The intentions that can apply to its connections, in the order of the servers. */
  readonly inbound: readonly Intention[];
  readonly outbound: readonly Intention[];
  readonly isAllowedByDefault?: boolean | undefined;
}
export type Edges = Readonly<Record<"downstreams" | "upstreams", readonly Edge[]>>;

export function edgesOf(records: MeshRecords): Edges {
  const { service, kind, inbound, outbound, isAllowedByDefault } = records;
  const edgeOf = (
    neighbor: Neighbor,
    connection: Connection | undefined,
    all: readonly Intention[],
  ): Edge => {
    const intention = connection && decidingIntention(all, connection);
    const byDefault =
      isAllowedByDefault === undefined ? undefined : isAllowedByDefault ? "allowed" : "denied";
    const verdict = intention === undefined ? connection && byDefault : verdictOf(intention, all);
    return { ...neighbor, key: keyOf(neighbor), connection, intention, verdict };
  };
  const sources = inbound
    .filter(({ DestinationName }) => DestinationName !== ANY)
    .map(({ SourceName, SourcePeer }) => ({ name: SourceName, peer: SourcePeer }));
  const destinations = outbound
    .filter(({ SourceName, DestinationName }) => SourceName !== ANY && DestinationName !== ANY)
    .map(({ DestinationName }) => ({ name: DestinationName }));
  // A terminating gateway applies the intentions of its callers.
  const hasIntentions = ({ peer, isPreparedQuery }: Neighbor): boolean =>
    !peer && !isPreparedQuery && kind !== "terminating-gateway";
  return {
    downstreams: distinct([...sources, ...records.downstreams]).map((one) =>
      edgeOf(one, { source: one.name, destination: service, peer: one.peer }, inbound),
    ),
    upstreams: distinct([...destinations, ...records.upstreams]).map((one) =>
      edgeOf(
        one,
        hasIntentions(one) ? { source: service, destination: one.name } : undefined,
        outbound,
      ),
    ),
  };
}

export function neighborOf(upstream: Upstream, dc: string): Neighbor {
  const {
    DestinationName,
    DestinationType,
    DestinationPeer: peer,
    Datacenter,
    MeshGateway,
  } = upstream;
  const datacenter = Datacenter === dc || Datacenter === "" ? undefined : Datacenter;
  return {
    name: DestinationName,
    datacenter,
    peer,
    isPreparedQuery: DestinationType === "prepared_query",
    isRegistered: true,
    hasMeshGateway:
      Boolean(peer) ||
      (datacenter !== undefined && /^(local|remote)$/.test(MeshGateway.Mode ?? "")),
  };
}

export const keyOf = ({ name, datacenter, peer, isPreparedQuery = false }: Neighbor): string =>
  JSON.stringify([peer ?? "", datacenter ?? "", name.toLowerCase(), isPreparedQuery]);

/**
 * Sorts by cluster and name, so that no edge moves if its verdict changes. Of several for one
 * service, the last one counts.
 */
function distinct(neighbors: readonly Neighbor[]): readonly Neighbor[] {
  const order = (one: Neighbor): string => `${Number(one.name === ANY)}${keyOf(one)}`;
  return [...new Map(neighbors.map((one) => [keyOf(one), one])).values()].toSorted((a, b) =>
    order(a).localeCompare(order(b), "en", { numeric: true }),
  );
}

const VERDICT_WORDS = {
  allowed: "Allowed",
  denied: "Denied",
  "per request": "Decided per request",
};

export function decisionText({
  connection,
  intention,
  verdict,
  peer,
  isPreparedQuery,
}: Edge): string {
  if (connection === undefined) {
    if (peer) return "The peer's intentions apply";
    return `Depends on the intentions for ${isPreparedQuery ? "the service it resolves to" : "its callers"}`;
  }
  if (verdict === undefined) return "The default policy applies";
  const rule = intention ? `the ${arrow(connectionOf(intention))} intention` : "the default policy";
  return `${VERDICT_WORDS[verdict]} by ${rule}`;
}

/** A denied edge needs work only if a proxy is set up to use it. */
export const isBlocked = ({ verdict, isRegistered }: Edge): boolean =>
  verdict === "denied" && isRegistered === true;

/** Why requests along an edge fail. */
export interface Fault {
  readonly status: "critical" | "warning";
  readonly text: string;
}

/**
 * Returns the fault in the answer of `troubleshoot`, unless the verdict of the edge names it
 * already.
 */
export function faultOf({ verdict }: Edge, answer: Troubleshooting | undefined): Fault | undefined {
  if (answer?.Status !== "failed" && answer?.Status !== "partial") return undefined;
  const { Status, Step, Steps } = answer;
  if (Step === "intention" && verdict === (Status === "failed" ? "denied" : "per request")) {
    return undefined;
  }
  const text = Steps?.find(({ Name }) => Name === Step)?.Findings?.[0]?.Text ?? answer.Summary;
  return { status: Status === "failed" ? "critical" : "warning", text };
}

const NAMES_MAX = 5;

/** Returns a sentence for each side with blocked edges. */
export function topologyFindings(
  service: string,
  { downstreams, upstreams }: Edges,
): readonly string[] {
  const [from, to] = [downstreams, upstreams].map((edges) => {
    const names = [...new Set(edges.filter(isBlocked).map(({ name }) => name))];
    const rest = names.length > NAMES_MAX ? [`${names.length - NAMES_MAX} more`] : [];
    return new Intl.ListFormat("en").format([...names.slice(0, NAMES_MAX), ...rest]);
  });
  return [
    ...(from ? [`${from} is not allowed to connect to ${service}.`] : []),
    ...(to ? [`${service} is not allowed to connect to ${to}.`] : []),
  ];
}
