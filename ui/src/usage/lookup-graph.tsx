/**
 * The dependencies of a service as its lookups show them, which needs no service mesh. The graph
 * has only the direct neighbors of one service, because a drawing of hundreds of services is
 * unreadable. Each neighbor says how the graph continues, and links there.
 */
import type { UsageEdge, UsageReport } from "@rollcall/client";
import { useState } from "preact/hooks";
import { localHealth } from "../api/catalog.ts";
import { hrefOf, queryValue } from "../app/location.ts";
import { useUsage } from "./read-usage.ts";
import { agoText, periodText } from "./usage.ts";
import { matchesFilter } from "../components/filters.tsx";
import { Graph, type GraphNode } from "../components/graph.tsx";
import { withCode } from "../components/states.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import { Coverage, NodeName, PeriodSelect, selectedPeriod } from "./used-by.tsx";

/** The number of cards that fit on a screen. A column shows more after a click. */
const CARDS_MAX = 6;
const SELF = "self";

type Side = "callers" | "targets";
interface Subject {
  readonly service: string;
  readonly dc: string;
}

const isSame = (a: string, b: string): boolean => a.toLowerCase() === b.toLowerCase();
const isFrom = (edge: UsageEdge, service: string): boolean =>
  edge.FromKind === "service" && isSame(edge.From, service);
const nameAt = (side: Side, edge: UsageEdge): string => (side === "callers" ? edge.From : edge.To);
const isNodeAt = (side: Side, edge: UsageEdge): boolean =>
  side === "callers" && edge.FromKind !== "service";
const idAt = (side: Side, edge: UsageEdge): string =>
  `${side} ${edge.FromKind} ${nameAt(side, edge)}`;

/** Returns the edges on one side of a service, without its lookups of itself. */
const edgesAt = (side: Side, service: string, { Edges }: UsageReport): readonly UsageEdge[] =>
  (Edges ?? []).filter((edge) =>
    side === "callers"
      ? isSame(edge.To, service) && !isFrom(edge, service)
      : isFrom(edge, service) && !isSame(edge.To, service),
  );

/**
 * Sorts the edges of one side of the graph. Failing services come first, so that the limit of cards
 * never hides them. Nodes come last.
 */
function sorted(side: Side, edges: readonly UsageEdge[]): readonly UsageEdge[] {
  const rank = (edge: UsageEdge): number => {
    if (isNodeAt(side, edge)) return 3;
    const { status } = localHealth(nameAt(side, edge));
    return status === "critical" ? 0 : status === "warning" ? 1 : 2;
  };
  return edges.toSorted(
    (a, b) =>
      rank(a) - rank(b) ||
      b.DaysUsed - a.DaysUsed ||
      nameAt(side, a).localeCompare(nameAt(side, b)),
  );
}

export function LookupGraph(subject: Subject) {
  const period = selectedPeriod();
  const usage = useUsage({ question: "graph", period });
  return (
    <section class="lookups" aria-label="Lookups">
      <div class="heading">
        <h2>Lookups through DNS and the API</h2>
        <PeriodSelect />
      </div>
      {usage === undefined ? (
        <p class="detail" aria-busy="true">
          Asking the servers
        </p>
      ) : usage.report === undefined ? (
        <p class="finding">The lookups are unknown. {withCode(usage.failure ?? "")}</p>
      ) : (
        <>
          <Neighbors {...subject} report={usage.report} period={period} />
          <Coverage report={usage.report} />
        </>
      )}
    </section>
  );
}

type NeighborsProps = Subject & Readonly<{ report: UsageReport; period: string }>;

function Neighbors({ service, dc, report, period }: NeighborsProps) {
  const [expanded, setExpanded] = useState<readonly Side[]>([]);
  const columnAt = (side: Side, title: string, nothing: string) => {
    const all = edgesAt(side, service, report);
    const matching = sorted(
      side,
      all.filter((edge) => matchesFilter(nameAt(side, edge))),
    );
    const edges = expanded.includes(side) ? matching : matching.slice(0, CARDS_MAX);
    const nodes: GraphNode[] = edges.map((edge) => ({
      id: idAt(side, edge),
      content: <Card {...{ side, edge, report, dc }} />,
    }));
    if (matching.length === 0) {
      const content =
        all.length === 0 ? nothing : `None of ${all.length} matches "${queryValue("filter")}".`;
      nodes.push({ id: side, class: "nothing", content });
    }
    if (edges.length < matching.length) {
      const content = (
        <button type="button" class="plain" onClick={() => setExpanded([...expanded, side])}>
          Show {matching.length - edges.length} more
        </button>
      );
      nodes.push({ id: side, class: "rest", content });
    }
    return { title, count: all.length, nodes, edges };
  };

  const gap = report.Gaps?.[0];
  const callers = columnAt(
    "callers",
    "Looked up by",
    gap === undefined
      ? `No lookup was recorded in the last ${periodText(period)}.`
      : `It is unknown whether the service was looked up in the last ${periodText(period)}. ${gap}`,
  );
  const targets = columnAt(
    "targets",
    "Looks up",
    "No lookup is known to come from this service. A lookup counts for a service if its token has the identity of the service, or if its node runs no other service. The drawing has only what your token may read.",
  );

  const { status, text } = localHealth(service);
  const content = (
    <>
      <StatusIcon status={status} />
      <strong>{service}</strong>
      <p class="detail">{text}</p>
    </>
  );

  return (
    <Graph
      label={`Lookups of ${service}`}
      columns={[
        callers,
        { title: "Selected", nodes: [{ id: SELF, class: "self", content }] },
        targets,
      ]}
      edges={[
        ...callers.edges.map((edge) => ({
          from: idAt("callers", edge),
          to: SELF,
          kind: isNodeAt("callers", edge) ? ("dashed" as const) : ("plain" as const),
        })),
        ...targets.edges.map((edge) => ({ from: SELF, to: idAt("targets", edge) })),
      ]}
    />
  );
}

/** A line may break between two facts, but not within one. */
const unbroken = (fact: string): string => fact.replaceAll(" ", "\u00a0");

type CardProps = Readonly<{ side: Side; edge: UsageEdge; report: UsageReport; dc: string }>;

function Card({ side, edge, report, dc }: CardProps) {
  const name = nameAt(side, edge);
  const when = edge.IsWatching ? "watches now" : `lookup ${agoText(edge.LastUse, report)}`;
  if (isNodeAt(side, edge)) {
    return (
      <>
        <svg class="icon none" viewBox="0 0 16 16" aria-hidden="true">
          <path class="line" d="M2 3h12v10H2zM2 8h12M5 5.5h0M5 10.5h0" />
        </svg>
        <strong>
          <NodeName node={name} />
        </strong>
        <p class="detail">a program on this node · {when}</p>
      </>
    );
  }
  const { status, text } = localHealth(name);
  const count = edgesAt(side, name, report).length;
  const further =
    count === 0 ? [] : [`${side === "callers" ? "looked up by" : "looks up"} ${count}`];
  const period = queryValue("period");
  const page = { name: "service", dc, service: name, tab: "topology" } as const;
  return (
    <>
      <StatusIcon status={status} {...(status === "none" ? { label: "" } : {})} />
      <strong>
        <a href={hrefOf(page, period === "" ? {} : { period })}>{name}</a>
      </strong>
      <p class="detail">{[text, when, ...further].map(unbroken).join(" · ")}</p>
    </>
  );
}
