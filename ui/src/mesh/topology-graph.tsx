/** A service's downstreams and upstreams, with their health and whether they may connect. */
import { type CheckServiceNode } from "@rollcall/client";
import { describeError, isForbidden, reasonOf } from "../api/errors.ts";
import { agentSettings } from "../agent-settings.ts";
import { catalog, overview } from "../api/catalog.ts";
import { client } from "../api/connection.ts";
import { useDecide } from "./intention-writes.ts";
import { ANY, arrow, conditionsOf, type Connection } from "./intentions.ts";
import { polled, useLive, type ReadOptions } from "../api/live-query.ts";
import { hrefOf } from "../navigation/location.ts";
import { matchesFilter, needsFilter, TextFilter } from "../components/filters.tsx";
import { manualHref } from "../components/first-step.tsx";
import { Graph, type GraphEdge } from "../components/graph.tsx";
import { PartialNote, RequestButton, withCode } from "../components/states.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import { ActionButton } from "../components/action-button.tsx";
import { readAnswers, readTopology, type Topology as Mesh } from "./read-topology.ts";
import { instanceOf, type Status } from "../../../src/status/index.ts";
import {
  decisionText,
  faultOf,
  isBlocked,
  topologyFindings,
  type Edge,
  type Fault,
} from "./topology.ts";
import { readTraffic, trafficText, type Traffic } from "./traffic.ts";
import {
  healthOfInstances,
  STATE_ICONS,
  stateOf,
  type Health as Counts,
} from "../map/service-state.ts";
import "./topology-graph.css";

interface Subject {
  readonly service: string;
  readonly dc: string;
}
type Side = "downstreams" | "upstreams";
interface Health {
  readonly status: Status;
  readonly text: string;
}

const SELF = "self";
const KINDS: Readonly<Record<string, string>> = {
  "api-gateway": "API gateway",
  "ingress-gateway": "ingress gateway",
  "mesh-gateway": "mesh gateway",
  "terminating-gateway": "terminating gateway",
};

/**
 * Reads data about a service at intervals, as a hook.
 *
 * @param input reading starts again when it changes
 */
const usePolled = <T,>(
  { service, dc }: Subject,
  read: (options: ReadOptions) => Promise<T>,
  input = "",
) =>
  useLive(
    `${dc} ${service} ${input}`,
    polled(async (options) => ({
      value: await read(options),
      index: "",
      text: "",
      isPartial: false,
    })),
  );

export function TopologyGraph(subject: Subject) {
  const { service, dc } = subject;
  const { value: mesh, error } = usePolled(subject, (options) =>
    readTopology(client.peek(), options, subject),
  );
  const traffic = usePolled(subject, async (options) =>
    agentSettings.hasMetrics ? readTraffic(client.peek(), options, subject) : undefined,
  );
  const edges = [...(mesh?.downstreams ?? []), ...(mesh?.upstreams ?? [])];
  const { value: answers } = usePolled(
    subject,
    async (options) => mesh && readAnswers(client.peek(), options, subject, mesh),
    edges.map(({ key, verdict, isRegistered }) => `${key}${verdict}${isRegistered}`).join(),
  );
  const faultAt = (side: Side, edge: Edge) => faultOf(edge, answers?.get(side + edge.key));

  if (mesh === undefined) {
    if (error === undefined) {
      return (
        <p class="empty detail" aria-busy="true">
          Loading
        </p>
      );
    }
    if (!isForbidden(error)) {
      return <p class="finding">Can't load the topology: {describeError(error)}</p>;
    }
    const needs = `\`intentions:read\` on \`${service}\``;
    return (
      <div class="empty">
        <p>{withCode(`To see the topology, your token needs ${needs}.`)}</p>
        <RequestButton needs={needs} />
      </div>
    );
  }
  if (mesh.downstreams.length + mesh.upstreams.length === 0) {
    return (
      <p class="detail">
        {withCode(emptyText(service, mesh.kind))}{" "}
        <a class="guide" href={manualHref("docs/mesh/service-mesh.md")} target="_blank">
          Read the guide
        </a>
      </p>
    );
  }

  const findings = topologyFindings(service, mesh);
  const rates = traffic.error === undefined ? traffic.value : undefined;
  const column = (side: Side, title: string) => ({
    title,
    nodes:
      mesh[side].length === 0
        ? [
            {
              id: side,
              class: "nothing",
              content: "None are registered or listed in an intention.",
            },
          ]
        : mesh[side]
            .filter(({ name }) => matchesFilter(name))
            .map((edge) => ({
              id: side + edge.key,
              class: isBlocked(edge) || faultAt(side, edge)?.status === "critical" ? "blocked" : "",
              content: (
                <Card
                  service={service}
                  edge={edge}
                  fault={faultAt(side, edge)}
                  side={side}
                  mesh={mesh}
                  dc={dc}
                  traffic={rates}
                />
              ),
            })),
  });
  const self = { id: SELF, class: "self", content: <OwnCard service={service} mesh={mesh} /> };

  return (
    <>
      {needsFilter(edges.length) && (
        <div class="filters" role="search">
          <TextFilter label="Filter by name" />
        </div>
      )}
      {findings.length > 0 && <p class="finding">{findings.join(" ")}</p>}
      <PartialNote isPartial={mesh.isPartial} />
      {traffic.error !== undefined && <p class="detail">{withCode(metricsFault(traffic.error))}</p>}
      {rates !== undefined && rates.downstreams.size + rates.upstreams.size === 0 && (
        <p class="detail">Prometheus has no metrics for these connections.</p>
      )}
      <Graph
        label={`Topology of ${service}`}
        columns={[
          column("downstreams", "Downstreams"),
          { title: "Service", nodes: [self] },
          column("upstreams", "Upstreams"),
        ]}
        edges={[
          ...mesh.downstreams.map((edge) => ({
            from: `downstreams${edge.key}`,
            to: SELF,
            kind: lineOf(edge),
          })),
          ...mesh.upstreams.map((edge) => ({
            from: SELF,
            to: `upstreams${edge.key}`,
            kind: lineOf(edge),
          })),
        ]}
      />
    </>
  );
}

function lineOf(edge: Edge): NonNullable<GraphEdge["kind"]> {
  if (edge.verdict === "denied") return isBlocked(edge) ? "denied" : "closed";
  return edge.verdict === "allowed" ? "plain" : "dashed";
}

function emptyText(service: string, kind: string): string {
  if (kind === "mesh-gateway") {
    return "A mesh gateway forwards connections between datacenters and peers. Those connections appear in each service's topology.";
  }
  if (kind in KINDS) {
    return `This gateway doesn't route to any services. Set it up in its \`${kind}\` config entry.`;
  }
  return `${service} is not in the service mesh. Its callers are on the Summary tab. To add it, register it with \`connect { sidecar_service {} }\`.`;
}

function metricsFault(error: Error): string {
  if (!isForbidden(error)) return `Can't load rates and errors: ${describeError(error)}`;
  return reasonOf(error) === "permission-denied"
    ? "To see rates and errors, your token needs `node:read` and `service:read` on all names."
    : "To see rates and errors, add the query path to `ui_config.metrics_proxy.path_allowlist`.";
}

function remoteHealth(records: readonly CheckServiceNode[] | undefined): Health {
  if (records === undefined) return { status: "none", text: "Health unknown" };
  if (records.length === 0) return { status: "none", text: "No instances" };
  return describeHealth(healthOfInstances(records.map(instanceOf)));
}

function localHealth(name: string): Health {
  const health = overview.value?.all.get(name);
  if (health !== undefined) return describeHealth(health);
  return {
    status: "none",
    text: catalog.value.isPartial ? "No visible instances" : "No instances",
  };
}

const describeHealth = (counts: Counts): Health => ({
  status: STATE_ICONS[stateOf(counts)],
  text: `${counts.passing} of ${counts.total} healthy`,
});

/**
 * Returns the health of the service at the end of an edge. Returns undefined if the edge does not
 * lead to one service of which this cluster has records.
 */
function healthOf(
  { name, peer, datacenter, isPreparedQuery, key }: Edge,
  side: Side,
  { remote }: Mesh,
): Health | undefined {
  if (name === ANY || isPreparedQuery || (peer && side === "downstreams")) return undefined;
  return peer || datacenter ? remoteHealth(remote.get(key)) : localHealth(name);
}

function OwnCard({
  service,
  mesh: { kind, endpoints },
}: {
  readonly service: string;
  readonly mesh: Mesh;
}) {
  const { status, text } = localHealth(service);
  const ways = endpoints.map(({ Service: { Kind, Service, Proxy } }) => {
    if (Kind === "terminating-gateway") return `behind the ${Service} terminating gateway`;
    if (Kind !== "connect-proxy") return "native";
    return Proxy.Mode === "transparent" ? "transparent proxy" : "sidecar proxy";
  });
  const way = KINDS[kind] ?? ([...new Set(ways)].join(", ") || "no sidecar proxy");
  return (
    <>
      <StatusIcon status={status} />
      <strong>{service}</strong>
      <p class="detail">{`${text} · ${way}`}</p>
    </>
  );
}

interface CardProps {
  readonly service: string;
  readonly edge: Edge;
  readonly fault: Fault | undefined;
  readonly side: Side;
  readonly mesh: Mesh;
  readonly dc: string;
  readonly traffic: Traffic | undefined;
}

function Card({ service, edge, fault, side, mesh, dc, traffic }: CardProps) {
  const { name, peer, datacenter, isPreparedQuery, connection, intention } = edge;
  const health = healthOf(edge, side, mesh);
  const kind =
    peer || datacenter
      ? undefined
      : catalog.value.value?.Services?.find(({ Name }) => Name === name)?.Kind;
  const facts = [
    health?.text,
    KINDS[kind ?? ""],
    isPreparedQuery && "prepared query",
    datacenter && `in ${datacenter}`,
    peer && `peer ${peer}`,
    edge.hasMeshGateway && "through a mesh gateway",
    !edge.isRegistered && !mesh.isPartial && name !== ANY && !peer && "only in an intention",
  ].filter(Boolean);

  const [from, to] = side === "upstreams" ? [service, name] : [name, service];
  const status = fault?.status ?? health?.status ?? "none";
  const isFailing =
    fault !== undefined ||
    isBlocked(edge) ||
    (side === "upstreams" && (health?.status === "critical" || health?.status === "warning"));
  const rates = traffic?.[side].get(edge.key);
  const { rate, errors } = trafficText(rates ?? {});

  return (
    <>
      <StatusIcon status={status} {...(status === "none" ? { label: "" } : {})} />
      <strong>
        {name === ANY || peer || isPreparedQuery ? (
          name.replace(/^\*$/, "All other services")
        ) : (
          <a href={hrefOf({ name: "service", dc: datacenter ?? dc, service: name, tab: "mesh" })}>
            {name}
          </a>
        )}
      </strong>
      {connection !== undefined && (
        <Change
          edge={edge}
          connection={connection}
          intentions={side === "upstreams" ? mesh.outbound : mesh.inbound}
          dc={dc}
        />
      )}
      {facts.length > 0 && <p class="detail">{facts.join(" · ")}</p>}
      <p class={edge.verdict === "denied" || !fault ? "verdict" : "detail"}>{decisionText(edge)}</p>
      {fault !== undefined && <p class="verdict">{fault.text}</p>}
      {edge.verdict === "per request" && intention !== undefined && (
        <p class="detail">
          {conditionsOf(intention).map((text, at) => (
            <code key={at}>{text}</code>
          ))}
        </p>
      )}
      {rates !== undefined && (
        <p class="detail">
          {rate}
          {errors !== "" && <span class="critical"> · {errors}</span>}
        </p>
      )}
      {isFailing && datacenter === undefined && (
        <p>
          <a
            href={hrefOf(
              { name: "troubleshoot", dc, service: from },
              { to, ...(peer ? { peer } : {}) },
            )}
          >
            Diagnose {from} → {to}
          </a>
        </p>
      )}
    </>
  );
}

interface ChangeProps {
  readonly edge: Edge;
  readonly connection: Connection;
  readonly intentions: Mesh["inbound"];
  readonly dc: string;
}

/** Shows the button that reverses the verdict of one edge. */
function Change({ edge: { verdict }, connection, intentions, dc }: ChangeProps) {
  const { source, destination, peer } = connection;
  const decide = useDecide(intentions, connection);
  if (verdict === "per request") {
    const query = peer ? { filter: `peer:${peer}/` } : { source };
    return (
      <a
        class="button"
        aria-label={`Edit ${arrow(connection)}`}
        href={hrefOf({ name: "intentions", dc, service: destination }, query)}
      >
        Edit
      </a>
    );
  }
  const [label, action] =
    verdict === "allowed" ? (["Deny", "deny"] as const) : (["Allow", "allow"] as const);
  return (
    <ActionButton action={decide} args={[action]} aria-label={`${label} ${arrow(connection)}`}>
      {label}
    </ActionButton>
  );
}
