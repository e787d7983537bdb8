/** Draws all services of a small datacenter, their calls, and their failover targets. */
import { useMemo } from "preact/hooks";
import { datacenter } from "../api/connection.ts";
import { useLoaded } from "../api/live-query.ts";
import { queryValue } from "../navigation/location.ts";
import { countOf } from "../components/count-of.ts";
import { CallArrow, FailoverArrow, type Point } from "./arrows.tsx";
import { OTHER_CALLERS, type Call } from "./calls.ts";
import { shownTarget, type Failover } from "./failover.ts";
import type { Layout, LayoutInput, Place } from "./layout.ts";
import {
  cardHeight,
  healthOf,
  MapCard,
  ROWS_MAX,
  serviceSubject,
  targetSubject,
  type Box,
} from "./map-card.tsx";
import { useInstances } from "./read-instances.ts";

/** With more services, cards have one line. */
const DETAILED_MAX = 8;
const MARGIN = 28;
const CARD_WIDTH = 196;
const CARD_WIDTH_MIN = 188;
const CARD_WIDTH_MAX = 320;
const COLUMN_GAP = 78;
const COLUMN_GAP_MIN = 36;
/** The further space before the failover targets, for the labels of their arrows. */
const LABEL_SPACE = 78;
/** A wider drawing shrinks to this scale before it scrolls. */
const SCALE_MIN = 0.8;
/** Moves a call that points left off the line of the opposite call. */
const RETURN_OFFSET = 10;
const NO_LAYOUT: Layout = { places: new Map(), routes: [], columnCount: 0, height: 0 };

const targetId = (service: string): string => `\0${service}`;

interface FullMapProps {
  /** The registered services, and the other ends of their calls. */
  readonly services: readonly string[];
  readonly calls: readonly Call[];
  readonly failovers: readonly Failover[];
  readonly width: number;
}

export function FullMap({ services, calls, failovers, width }: FullMapProps) {
  const registered = services.flatMap((service) => healthOf(service) ?? []);
  const isDetailed = registered.length <= DETAILED_MAX;
  const instances = useInstances(isDetailed ? registered.map(({ name }) => name) : []);
  const rowsOf = (service: string): number =>
    isDetailed ? Math.min(ROWS_MAX, healthOf(service)?.total ?? 0) : 0;

  const links = [
    ...calls.map(({ from, to }) => ({ from, to })),
    ...failovers.map(({ service }) => ({ from: service, to: targetId(service) })),
  ];
  const cardOf = (id: string) => ({ id, height: cardHeight(rowsOf(id)), isRemote: false });
  const cards = [
    ...services.map(cardOf),
    ...failovers.map(({ service }) => ({
      ...cardOf(service),
      id: targetId(service),
      isRemote: true,
    })),
  ];
  const linked = cards.filter(({ id }) => links.some(({ from, to }) => id === from || id === to));
  const { layout, error } = useLayout({ cards: linked, links, gap: isDetailed ? 36 : 16 });
  if (error) return <p class="pad">Can't load the map. Reload the page or select List.</p>;
  if (layout === undefined) return <div class="map-pending" aria-busy="true" />;

  const { size, split, boxOf, lineOf } = measure(layout, cards, width);
  const scale = Math.max(SCALE_MIN, width / size.width);
  const targets = [...new Set(failovers.map((one) => shownTarget(one).name))];
  const instanceCount = registered.reduce((sum, { total }) => sum + total, 0);
  const counts = `${countOf(registered.length, "service")} · ${countOf(instanceCount, "instance")}`;
  return (
    <svg
      class="map-drawing"
      viewBox={`0 0 ${size.width} ${size.height}`}
      width={Math.floor(size.width * scale)}
      height={Math.floor(size.height * scale)}
    >
      {links.length > 0 && <Caption x={0} name={datacenter.value} text={counts} />}
      {targets.length > 0 && (
        <>
          <rect class="map-remote" x={split} width={size.width - split} height={size.height} />
          <path class="map-split" d={`M${split + 0.5} 0v${size.height}`} />
          <Caption
            x={split}
            name={targets.join(", ")}
            text={`Failover target${targets.length > 1 ? "s" : ""}`}
          />
        </>
      )}
      {services
        .toSorted((a, b) => boxOf(a).x - boxOf(b).x || boxOf(a).y - boxOf(b).y)
        .map((service) => (
          <MapCard
            key={service}
            box={boxOf(service)}
            subject={serviceSubject(service)}
            instances={instances?.get(service)}
            rowCount={rowsOf(service)}
            isSelected={service !== OTHER_CALLERS && service === queryValue("focus")}
          />
        ))}
      {calls.map(({ isWatching }, at) => (
        <CallArrow key={at} points={lineOf(at)} isWatching={isWatching} />
      ))}
      {failovers.map((failover, at) => {
        const { service, state } = failover;
        const target = shownTarget(failover);
        // The layout has reserved the height of the local card.
        const rowCount = Math.min(rowsOf(service), target.instances?.length ?? 0);
        return (
          <g key={service} role="group" aria-label={`Failover target in ${target.name}`}>
            <MapCard
              box={{ ...boxOf(targetId(service)), height: cardHeight(rowCount) }}
              subject={{
                ...targetSubject(failover),
                name: targets.length > 1 ? target.name : service,
              }}
              instances={target.instances}
              rowCount={rowCount}
              isAnswering={state === "failed-over"}
            />
            <FailoverArrow points={lineOf(calls.length + at)} failover={failover} />
          </g>
        );
      })}
    </svg>
  );
}

function Caption({ x, name, text }: Readonly<{ x: number; name: string; text: string }>) {
  return (
    <text x={x + 16} y="30">
      <tspan class="map-place">{name}</tspan>
      <tspan dx="8">{text}</tspan>
    </text>
  );
}

/** Returns no layout while its code loads. A map without arrows does not need that code. */
function useLayout(input: LayoutInput) {
  const isNeeded = input.links.length > 0;
  const { value: code, error } = useLoaded(
    async () => (isNeeded ? await import("./layout.ts") : undefined),
    String(isNeeded),
  );
  const layout = useMemo(
    () => (isNeeded ? code?.arrange(input) : NO_LAYOUT),
    [code, JSON.stringify(input)],
  );
  return { layout, error };
}

const clamp = (value: number, min: number, max: number): number =>
  Math.floor(Math.max(min, Math.min(max, value)));

/** Fits the columns into a width, and puts the cards without arrows in rows below them. */
function measure(layout: Layout, cards: LayoutInput["cards"], available: number) {
  const { places, routes, columnCount } = layout;
  const hasRemote = cards.some(({ isRemote }) => isRemote);
  const room = available - 2 * MARGIN - (hasRemote ? LABEL_SPACE : 0);
  const gapCount = Math.max(1, columnCount - 1);
  const longest = Math.max(...cards.map(({ id }) => id.length));
  const wanted = clamp(92 + 7.5 * longest, CARD_WIDTH, CARD_WIDTH_MAX);
  const width = clamp((room - gapCount * 56) / columnCount, CARD_WIDTH_MIN, wanted);
  const gap = clamp((room - columnCount * width) / gapCount, COLUMN_GAP_MIN, 2 * COLUMN_GAP);
  const spare = room - columnCount * width - gapCount * gap;
  const total = available - Math.min(0, spare);

  const remoteX = total - MARGIN - width;
  const left = MARGIN + (places.size < cards.length || hasRemote ? 0 : Math.max(0, spare >> 1));
  const xOf = (column: number): number =>
    hasRemote && column === columnCount - 1 ? remoteX : left + column * (width + gap);
  const lastGap = Math.min(gap, COLUMN_GAP) + LABEL_SPACE;
  const split = hasRemote ? remoteX - (lastGap >> 1) : total;
  const top = columnCount > 0 ? 68 : 0;

  const boxes = new Map<string, Box>();
  let bottom = top + layout.height;
  let next = { x: MARGIN, y: bottom + 32 };
  for (const { id, height } of cards) {
    const place = places.get(id);
    if (place !== undefined) {
      boxes.set(id, { x: xOf(place.column), y: top + place.y, width, height });
      continue;
    }
    if (next.x + width > split - 16) next = { x: MARGIN, y: bottom + 16 };
    boxes.set(id, { x: next.x, y: next.y + height / 2, width, height });
    bottom = Math.max(bottom, next.y + height);
    next.x += width + 24;
  }

  function lineOf(link: number): [Point, ...Point[]] {
    const route = routes[link] ?? [];
    const isReturn = (route[0]?.column ?? 0) > (route[1]?.column ?? 0);
    const sidesOf = ({ column, y }: Place): Point[] =>
      (isReturn ? [width, 0] : [0, width]).map((offset) => [
        xOf(column) + offset,
        top + y + (isReturn ? RETURN_OFFSET : 0),
      ]);
    const [start = [0, 0], ...rest] = route.flatMap(sidesOf).slice(1, -1);
    return [start, ...rest];
  }

  const boxOf = (id: string): Box => boxes.get(id) ?? { x: 0, y: 0, width, height: 0 };
  return { size: { width: total, height: bottom + (top > 0 ? 52 : 32) }, split, boxOf, lineOf };
}
