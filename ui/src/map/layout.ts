/**
 * Arranges the cards of the full map, with callers to the left of what they call. It knows nothing
 * about health, so a failure cannot move a card. This file loads dagre, and is loaded on demand.
 */
import { Graph, layout, type EdgeLabel, type GraphLabel, type NodeLabel } from "@dagrejs/dagre";

export interface LayoutInput {
  /** A remote card is a failover target. Those share a column after all others. */
  readonly cards: readonly Readonly<{ id: string; height: number; isRemote: boolean }>[];
  readonly links: readonly Link[];
  /** The space between two cards of a column, in pixels. */
  readonly gap: number;
}
type Link = Readonly<{ from: string; to: string }>;

/** A column, and the vertical center of a card or a line in it, in pixels. */
export type Place = Readonly<{ column: number; y: number }>;

export interface Layout {
  readonly places: ReadonlyMap<string, Place>;
  /** For each link of the input, its place in each column from its source to its target. */
  readonly routes: readonly (readonly Place[])[];
  readonly columnCount: number;
  readonly height: number;
}

export function arrange({ cards, links, gap }: LayoutInput): Layout {
  const columns = assignColumns(cards, links);
  const columnOf = (id: string): number => columns.get(id) ?? 0;
  // Dagre keeps nodes in plain objects, where a service named `constructor` would be a hazard.
  const keyOf = (id: string): string => `card${cards.findIndex((card) => card.id === id)}`;
  const edges = links.map(({ from, to }) => {
    const span = columnOf(to) - columnOf(from);
    const [left, right] = span > 0 ? [from, to] : [to, from];
    return { left, right, span, v: keyOf(left), w: keyOf(right) };
  });

  const graph = new Graph<GraphLabel, NodeLabel, EdgeLabel>();
  graph.setGraph({ rankdir: "LR", nodesep: gap, edgesep: 10 });
  for (const { id, height } of cards) graph.setNode(keyOf(id), { width: 100, height });
  for (const { v, w, span } of edges) graph.setEdge(v, w, { minlen: Math.abs(span) });
  layout(graph);

  // Dagre has a point in each column that a line crosses, and one between any two columns.
  const crossings = edges.map(({ v, w }) =>
    (graph.edge(v, w).points ?? []).slice(2, -2).flatMap(({ y }, at) => (at % 2 === 0 ? y : [])),
  );
  const centerOf = (id: string): number => graph.node(keyOf(id)).y ?? 0;
  const extents = [
    ...cards.flatMap(({ id, height }) => [centerOf(id) - height / 2, centerOf(id) + height / 2]),
    ...crossings.flat(),
  ];
  const top = Math.min(...extents);
  const placeAt = (column: number, y: number): Place => ({ column, y: Math.round(y - top) });

  return {
    places: new Map(cards.map(({ id }) => [id, placeAt(columnOf(id), centerOf(id))])),
    routes: edges.map(({ left, right, span }, edge) => {
      const heights = [centerOf(left), ...(crossings[edge] ?? []), centerOf(right)];
      const route = heights.map((y, at) => placeAt(columnOf(left) + at, y));
      return span > 0 ? route : route.toReversed();
    }),
    columnCount: Math.max(...columns.values()) + 1,
    height: Math.ceil(Math.max(...extents) - top),
  };
}

/** Puts each card one column after its last caller. The call that closes a cycle does not count. */
function assignColumns(cards: LayoutInput["cards"], links: readonly Link[]): Map<string, number> {
  const local = cards.filter(({ isRemote }) => !isRemote).map(({ id }) => id);
  const callersOf = (id: string) => links.filter(({ to }) => to === id).map(({ from }) => from);

  const seen = new Set<string>();
  const order: string[] = [];
  const visit = (id: string): void => {
    if (seen.has(id) || !local.includes(id)) return;
    seen.add(id);
    for (const { from, to } of links) if (from === id) visit(to);
    order.unshift(id);
  };
  for (const id of [...local.filter((one) => callersOf(one).length === 0), ...local]) visit(id);

  const columns = new Map<string, number>();
  for (const id of order) {
    columns.set(id, Math.max(-1, ...callersOf(id).map((one) => columns.get(one) ?? -1)) + 1);
  }
  const last = Math.max(...columns.values());
  for (const { id, isRemote } of cards) if (isRemote) columns.set(id, last + 1);
  return columns;
}
