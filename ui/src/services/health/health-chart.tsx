/**
 * Draws the instances of a service over time. Horizontal positions are percentages, so that it fits
 * every width.
 */
import type { Drop, HealthStep } from "./health-steps.ts";
import { dayOf, secondOfDay } from "../../components/time.ts";
import type { TimeAxis } from "./time-axis.ts";

interface HealthChartProps {
  readonly axis: TimeAxis;
  readonly steps: readonly HealthStep[];
  readonly drops: readonly Drop[];
  /** The changes to mark below the axis. */
  readonly marks: readonly Readonly<{ atMs: number; isEdit: boolean }>[];
  /** The time of the cursor. A chart without one has no slider. */
  readonly selectedMs?: number;
  readonly select: (atMs: number) => void;
}

/** The vertical positions in the chart, in pixels from the top. */
const [TOP, AXIS, MARKS, HEIGHT] = [24, 120, 133, 162];
/** A click this near to a drop selects it. */
const NEAR_PX = 12;
const KEYBOARD_STEPS = 60;

export function HealthChart({ axis, steps, drops, marks, selectedMs, select }: HealthChartProps) {
  const { fromMs, toMs, x, ticks } = axis;
  // `x` is a percentage of the width, so that the chart can grow. `y` is in pixels.
  const spanMs = toMs - fromMs;
  const highest = Math.max(1, ...steps.map(({ total }) => total));
  const y = (count: number): number => AXIS - (count / highest) * (AXIS - TOP);
  const knownX = x(steps[0]?.atMs ?? toMs);

  const line = (count: "healthy" | "total"): string =>
    `M${knownX} ${y(steps[0]?.[count] ?? 0)}${steps.map((step) => `H${x(step.atMs)}V${y(step[count])}`).join("")}H100`;
  const area = (count: "healthy" | "total"): string => `${line(count)}V${AXIS}H${knownX}z`;

  const places = (isEdit: boolean): number[] => [
    ...new Set(
      marks.filter((one) => one.isEdit === isEdit).map(({ atMs }) => Math.round(x(atMs) * 4) / 4),
    ),
  ];

  const click = (event: MouseEvent): void => {
    const { left, width } = (event.currentTarget as Element).getBoundingClientRect();
    const atMs = fromMs + ((event.clientX - left) / width) * spanMs;
    const distance = (ms: number): number => (Math.abs(ms - atMs) / spanMs) * width;
    const near = drops.map(({ first }) => first.atMs).filter((ms) => distance(ms) < NEAR_PX);
    select(near.toSorted((a, b) => distance(a) - distance(b))[0] ?? atMs);
  };

  const shape = (left: number, d: string, name: string) => (
    <svg x={`${left}%`}>
      <path class={name} d={d} />
    </svg>
  );
  return (
    <div class="health-chart">
      {selectedMs !== undefined && (
        <input
          type="range"
          aria-label="Selected time"
          aria-valuetext={`${dayOf(selectedMs)} ${secondOfDay(selectedMs)}`}
          max={KEYBOARD_STEPS}
          value={Math.round((x(selectedMs) / 100) * KEYBOARD_STEPS)}
          onInput={(event) =>
            select(fromMs + (event.currentTarget.valueAsNumber / KEYBOARD_STEPS) * spanMs)
          }
        />
      )}
      <svg width="100%" height={HEIGHT} aria-hidden="true" onClick={click}>
        <svg viewBox={`0 0 100 ${HEIGHT}`} preserveAspectRatio="none">
          <path class="total-area" d={area("total")} />
          <path class="healthy-area" d={area("healthy")} />
          <path class="grid" d={`M0 ${TOP}H100M0 ${AXIS}H100`} />
          <path class="total" d={line("total")} />
          <path class="healthy" d={line("healthy")} />
          <path
            class="mark"
            d={places(false)
              .map((left) => `M${left} ${MARKS - 5}v10`)
              .join("")}
          />
          {selectedMs !== undefined && (
            <path class="cursor" d={`M${x(selectedMs)} ${TOP - 8}V${MARKS + 10}`} />
          )}
        </svg>
        {[...new Set([0, Math.round(highest / 2), highest])].map((count) => (
          <text key={count} class="level" x="-8" y={y(count) + 4}>
            {count}
          </text>
        ))}
        {ticks.map((tick, at) => (
          <text
            key={tick.x}
            class={at % 2 === 0 ? "desktop-only" : ""}
            x={`${tick.x}%`}
            y={HEIGHT - 4}
          >
            {tick.label}
          </text>
        ))}
        <text class="level" x="100%" y={HEIGHT - 4}>
          Now
        </text>
        {places(true).map((left) => shape(left, `M0 ${MARKS - 6}l6 6-6 6-6-6z`, "edit"))}
        {drops.map(({ first }) => shape(x(first.atMs), `M-6 ${TOP - 18}h12l-6 10z`, "drop"))}
      </svg>
      <ul class="legend" aria-hidden="true">
        {LEGEND.map(([name, d, text]) => (
          <li key={name}>
            <svg class="icon" viewBox="0 0 16 16">
              <path class={name} d={d} />
            </svg>
            {text}
          </li>
        ))}
      </ul>
    </div>
  );
}

const LEGEND = [
  ["healthy", "M0 8h16", "Healthy"],
  ["total", "M0 8h16", "Registered"],
  ["edit", "M8 2l6 6-6 6-6-6z", "Key or configuration"],
  ["mark", "M8 3v10", "Other change"],
] as const;
