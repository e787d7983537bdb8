/** The arrows of the map: calls, and the way to a failover target. */
import type { Call } from "./calls.ts";
import type { Failover } from "./failover.ts";

export type Point = readonly [x: number, y: number];
type Line = readonly [start: Point, ...rest: Point[]];

/** The space between an arrow's tip and its card. */
const TIP_GAP = 5;
/** The length of the straight piece before the tip. */
const NECK = 6;

/** Draws a line from the edge of one card to that of another, which may also be right below it. */
function Arrow({ points: [start, ...rest], look }: Readonly<{ points: Line; look: string }>) {
  const end = rest.at(-1) ?? start;
  const dx = Math.sign(end[0] - start[0]);
  const dy = dx === 0 ? 1 : 0;
  const before = (length: number): Point => [end[0] - dx * length, end[1] - dy * length];
  const tip = before(TIP_GAP).join(" ");

  const curves = [...rest.slice(0, -1), before(TIP_GAP + NECK)].map(([x, y], at) => {
    const [lastX, lastY] = rest[at - 1] ?? start;
    const middle = (lastX + x) / 2;
    return `C${middle} ${lastY} ${middle} ${y} ${x} ${y}`;
  });
  return (
    <g class={`map-arrow is-${look}`}>
      <path class="map-line" d={`M${start.join(" ")}${curves.join("")}L${tip}`} />
      <path d="m-5-4 5 4-5 4" transform={`translate(${tip}) rotate(${90 - 90 * dx})`} />
      <circle cx={start[0]} cy={start[1]} r="3" />
    </g>
  );
}

export function CallArrow({ points, isWatching }: { points: Line } & Pick<Call, "isWatching">) {
  return <Arrow points={points} look={isWatching ? "watching" : "recent"} />;
}

const LABELS = {
  standby: "Standby",
  "failed-over": "Failed over",
  exhausted: "No answer",
  unknown: "Unknown",
} as const;

export function FailoverArrow({
  points,
  failover,
}: Readonly<{ points: Line; failover: Failover }>) {
  const { state, name } = failover;
  const [from = points[0], to = from] = points.slice(-2);
  const width = state === "standby" ? 70 : 84;
  return (
    <>
      <Arrow points={points} look={state === "failed-over" ? state : "standby"} />
      <g
        class={`map-label is-${state}`}
        transform={`translate(${(from[0] + to[0]) / 2} ${(from[1] + to[1]) / 2})`}
      >
        <title>Prepared query {name}</title>
        <rect x={-width / 2} y="-12" width={width} height="24" rx="12" />
        <text y="4">{LABELS[state]}</text>
      </g>
    </>
  );
}
