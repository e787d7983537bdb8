/** One service between its callers and its dependencies. */
import { CornerDownRight, Info } from "lucide-static";
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { Icon } from "../components/icon.tsx";
import { Pill } from "../components/pill.tsx";
import { CallArrow, FailoverArrow, type Point } from "./arrows.tsx";
import { OTHER_CALLERS, type Call } from "./calls.ts";
import { Canvas } from "./canvas.tsx";
import type { Failover } from "./failover.ts";
import {
  healthOf,
  LINE_HEIGHT,
  MapCard,
  serviceSubject,
  shownStateOf,
  Slot,
  targetSubject,
  type Box,
} from "./map-card.tsx";
import { useCalls, type Calls } from "./read-calls.ts";
import { useFailovers } from "./read-failover.ts";
import { compareHealth } from "./service-state.ts";

const CARDS_MAX = 4;
const PITCH = 48;
const MARGIN = 24;
/** The distance between the centers of a service and of its failover target. */
const TARGET_DROP = 136;

type Neighbor = Call & { readonly service: string };

/** The body of a service's "Callers and dependencies" card. */
export function ServiceNeighbors({ service }: { readonly service: string }) {
  const calls = useCalls();
  // Without this note, a service with no recorded callers would look safe to remove.
  const doubt = calls.doubt || (calls.graph.callersOf(service).length === 0 ? calls.gap : "");
  const unserved = calls.graph
    .dependenciesOf(service)
    .map(({ to }) => to)
    .filter((name) => !healthOf(name)?.passing);
  const failovers = [...useFailovers(unserved.slice(0, CARDS_MAX)).byService.values()];

  return (
    <>
      <Neighbors service={service} calls={calls} />
      {failovers
        .filter(({ state }) => state === "failed-over")
        .map((one) => (
          <MapNote
            key={one.service}
            text={`The ${one.name} query now returns ${one.service} instances from ${one.answering}.`}
          >
            <Pill tone="accent" icon={CornerDownRight}>
              Failed over
            </Pill>
          </MapNote>
        ))}
      {doubt !== "" && <MapNote text={doubt} />}
    </>
  );
}

export function MapNote({ text, children }: { text: string; children?: ComponentChildren }) {
  return (
    <div class="map-note">
      <Icon of={Info} />
      <span class="grow">{text}</span>
      {children}
    </div>
  );
}

interface NeighborsProps {
  readonly service: string;
  readonly calls: Calls;
  readonly failover?: Failover | undefined;
  readonly isList?: boolean;
  readonly minHeight?: number;
  /** Returns the link of a neighbor. Default: its page. */
  readonly linkTo?: (service: string) => string;
}

export function Neighbors({
  service,
  calls,
  failover,
  isList = false,
  minHeight = 0,
  linkTo,
}: NeighborsProps) {
  const [expanded, setExpanded] = useState<string>();
  const shownMax = expanded === service ? Infinity : CARDS_MAX;
  const callers = worstFirst(calls.graph.callersOf(service), "from");
  const dependencies = worstFirst(calls.graph.dependenciesOf(service), "to");

  const groupOf = (all: readonly Neighbor[], title: string, relation: string) =>
    all.map((one, at) => ({ ...one, depth: 0, relation, heading: at === 0 ? title : "" }));
  const entries = [
    { service, depth: 0, relation: "", failover },
    ...groupOf(callers, "Called by", `calls ${service}`),
    ...groupOf(dependencies, "Depends on", `called by ${service}`),
  ];

  const rowCount = Math.min(shownMax + 1, Math.max(1, callers.length, dependencies.length));
  const height = Math.max(minHeight, rowCount * PITCH + 86);
  const nothing = calls.isLoading ? "Loading" : calls.doubt ? "Unknown" : "No lookups recorded";
  const draw = (total: number) => {
    const width = Math.min(178 + Math.max(0, total - 840) / 4, (total - 2 * MARGIN - 72) / 3);
    const y = height / 2 - (minHeight > 0 ? 12 : 0);
    const center = { x: Math.round((total - width) / 2), y, width, height: LINE_HEIGHT };
    const column = { center, shownMax, nothing, linkTo, onExpand: () => setExpanded(service) };
    const below = (offset: number): Point => [total / 2, y + offset];
    return (
      <svg class="map-drawing" width={total} height={height}>
        <MapCard box={center} subject={serviceSubject(service)} />
        <Column {...column} title="Called by" x={MARGIN} all={callers} />
        <Column {...column} title="Depends on" x={total - MARGIN - width} all={dependencies} />
        {failover && (
          <>
            <MapCard
              box={{ ...center, y: y + TARGET_DROP }}
              subject={targetSubject(failover)}
              isAnswering={failover.state === "failed-over"}
            />
            <FailoverArrow
              failover={failover}
              points={[below(LINE_HEIGHT / 2), below(TARGET_DROP - LINE_HEIGHT / 2)]}
            />
          </>
        )}
      </svg>
    );
  };
  return <Canvas entries={entries} isList={isList} draw={draw} />;
}

const isOther = ({ service }: Neighbor): boolean => service === OTHER_CALLERS;

const worstFirst = (calls: readonly Call[], end: "from" | "to"): readonly Neighbor[] =>
  calls
    .map((call) => ({ ...call, service: call[end] }))
    .toSorted(
      (a, b) =>
        Number(isOther(a)) - Number(isOther(b)) ||
        compareHealth(healthOf(a.service), healthOf(b.service)),
    );

interface ColumnProps {
  readonly title: string;
  readonly x: number;
  readonly all: readonly Neighbor[];
  readonly center: Box;
  readonly shownMax: number;
  /** The text of an empty column. */
  readonly nothing: string;
  readonly linkTo: NeighborsProps["linkTo"];
  readonly onExpand: () => void;
}

function Column({ title, x, all, center, shownMax, nothing, linkTo, onExpand }: ColumnProps) {
  const [shown, rest] = [all.slice(0, shownMax), all.slice(shownMax)];
  const rowCount = Math.max(1, Math.min(all.length, shownMax + 1));
  const boxAt = (row: number) => ({
    ...center,
    x,
    y: center.y + (row - (rowCount - 1) / 2) * PITCH,
  });
  const lineAt = (row: number): [Point, Point] => {
    const [from, to] = x < center.x ? [boxAt(row), center] : [center, boxAt(row)];
    return [
      [from.x + from.width, from.y],
      [to.x, to.y],
    ];
  };
  const isRestHealthy = rest.every(({ service }) =>
    ["healthy", "restarting"].includes(shownStateOf(healthOf(service))),
  );
  const only = all.length === 1 ? all[0] : undefined;

  return (
    <g role="group" aria-label={title}>
      <text x={x} y={boxAt(0).y - 30}>
        {all.length > 1 ? `${title} ${all.length}` : title}
      </text>
      {all.length === 0 && (
        <Slot box={boxAt(0)}>
          <span class="map-rest detail">{nothing}</span>
        </Slot>
      )}
      {shown.map(({ service, isWatching }, row) => {
        const subject = serviceSubject(service);
        const href = subject.href && (linkTo?.(service) ?? subject.href);
        return (
          <g key={service}>
            <MapCard box={boxAt(row)} subject={{ ...subject, href }} />
            <CallArrow points={lineAt(row)} isWatching={isWatching} />
          </g>
        );
      })}
      {rest.length > 0 && (
        <>
          <Slot box={boxAt(shownMax)}>
            <button type="button" class="map-rest" onClick={onExpand}>
              {rest.length} more{isRestHealthy && ", all healthy"}
            </button>
          </Slot>
          <CallArrow points={lineAt(shownMax)} isWatching={rest.some((one) => one.isWatching)} />
        </>
      )}
      {only && (
        <text x={x} y={center.y + 38}>
          {only.isWatching ? "Watching now" : `Last lookup ${only.lastUse}`}
        </text>
      )}
    </g>
  );
}
