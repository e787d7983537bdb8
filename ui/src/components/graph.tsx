/**
 * A directed graph: cards in columns from left to right, with lines between them. The browser lays
 * out the cards, so texts of any length fit. The lines only repeat what the cards say: screen
 * readers and phones do without them.
 */
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import "./graph.css";

export interface GraphNode {
  readonly id: string;
  readonly content: ComponentChildren;
  readonly class?: string;
}
export interface GraphColumn {
  readonly title: string;
  readonly nodes: readonly GraphNode[];
}
export interface GraphEdge {
  readonly from: string;
  readonly to: string;
  /** The style of the line. `closed` is like `denied`, but needs no work from the user. */
  readonly kind?: "plain" | "denied" | "closed" | "dashed";
  /** The weight of the edge, from 0 to 1. A higher one makes the line wider. */
  readonly weight?: number;
}
interface GraphProps {
  readonly label: string;
  readonly columns: readonly GraphColumn[];
  readonly edges: readonly GraphEdge[];
}

/** The sides of a card, and the height at which lines meet it. */
type Anchor = Readonly<Record<"left" | "right" | "y", number>>;
type Anchors = Readonly<Record<string, Anchor>>;

/** The distance between columns. graph.css has the same value. */
const GAP_PX = 64;
/** The middle of the first line of a card. */
const ANCHOR_PX = 19;
const RADIUS_PX = 10;

export function Graph({ label, columns, edges }: GraphProps) {
  const root = useRef<HTMLDivElement>(null);
  const [anchors, setAnchors] = useState<Anchors>({});
  const [pointed, setPointed] = useState("");

  useLayoutEffect(() => {
    const element = root.current;
    if (element === null) return undefined;
    const update = (): void => {
      const next = measure(element);
      setAnchors((last) => (JSON.stringify(last) === JSON.stringify(next) ? last : next));
    };
    update();
    const observer = new ResizeObserver(update);
    observer.observe(element);
    return () => observer.disconnect();
  });

  const isPointed = ({ from, to }: GraphEdge): boolean => from === pointed || to === pointed;
  // Lines share their vertical parts, where the last one is visible.
  const rank = (edge: GraphEdge): number =>
    isPointed(edge) ? 2 : Number((edge.kind ?? "plain") === "plain");
  const lines = linesOf(edges, anchors).toSorted((a, b) => rank(a.edge) - rank(b.edge));

  return (
    <div ref={root} class="graph" role="group" aria-label={label}>
      <svg class="lines" aria-hidden="true">
        {lines.map(({ edge, line, head }, at) => (
          <g
            key={at}
            class={`${edge.kind ?? "plain"}${isPointed(edge) ? " pointed" : ""}`}
            stroke-width={1.5 + 2.5 * (edge.weight ?? 0)}
          >
            <path d={line} />
            <path class="head" d={head} />
          </g>
        ))}
      </svg>
      {columns.map(({ title, nodes }) => (
        <div key={title} class="column">
          <h3>{title}</h3>
          <ul aria-label={title}>
            {nodes.map(({ id, content, class: name = "" }) => (
              <li
                key={id}
                data-id={id}
                class={`graph-node ${name}`}
                onPointerEnter={() => setPointed(id)}
                onPointerLeave={() => setPointed("")}
              >
                {content}
              </li>
            ))}
          </ul>
        </div>
      ))}
    </div>
  );
}

function measure(root: HTMLElement): Anchors {
  return Object.fromEntries(
    [...root.querySelectorAll<HTMLElement>(".graph-node")].map((card) => {
      const { offsetLeft: left, offsetTop, offsetWidth } = card;
      return [card.dataset["id"], { left, right: left + offsetWidth, y: offsetTop + ANCHOR_PX }];
    }),
  );
}

/**
 * Returns the lines of the edges. Each turns in the gap before its target. The lines of one card
 * share a vertical part, and those of other cards have their own.
 */
function linesOf(edges: readonly GraphEdge[], anchors: Anchors) {
  const degrees = new Map<string, number>();
  for (const key of edges.flatMap(({ from, to }) => [`from ${from}`, `to ${to}`])) {
    degrees.set(key, (degrees.get(key) ?? 0) + 1);
  }
  const placed = edges.flatMap((edge) => {
    const [start, end] = [anchors[edge.from], anchors[edge.to]];
    if (start === undefined || end === undefined) return [];
    const [from, to] = [`from ${edge.from}`, `to ${edge.to}`];
    const hub = (degrees.get(to) ?? 0) > (degrees.get(from) ?? 0) ? to : from;
    return [{ edge, start, end, hub }];
  });
  return placed.map(({ edge, start, end, hub }) => {
    const hubs = [
      ...new Set(placed.filter((one) => one.end.left === end.left).map((one) => one.hub)),
    ];
    const turn = end.left - 6 - ((GAP_PX - 6) * (hubs.indexOf(hub) + 1)) / (hubs.length + 1);
    const radius = Math.min(RADIUS_PX, Math.abs(end.y - start.y) / 2);
    const step = Math.sign(end.y - start.y) * radius;
    const line = `M${start.right} ${start.y}H${turn - radius}q${radius} 0 ${radius} ${step}V${end.y - step}q0 ${step} ${radius} ${step}H${end.left - 3}`;
    const { kind } = edge;
    // The lines to a shared target have one end, so the cross is at their start.
    const x = hub.startsWith("to ") ? start.right + 12 : end.left - 12;
    const y = hub.startsWith("to ") ? start.y : end.y;
    const head =
      kind === "denied" || kind === "closed"
        ? `M${x - 4.5} ${y - 4.5}l9 9m0 -9l-9 9`
        : `M${end.left - 7} ${end.y - 4}l6 4l-6 4z`;
    return { edge, line, head };
  });
}
