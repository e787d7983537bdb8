/** The time axis of the health charts, which covers only the time that the history knows. */
import { dayOf, secondOfDay, timeOfDay } from "../../components/time.ts";

const [MINUTE_MS, HOUR_MS, DAY_MS] = [60_000, 3_600_000, 86_400_000];

export const SPANS = [
  { id: "30m", label: "30 min", spanMs: 30 * MINUTE_MS },
  { id: "6h", label: "6 h", spanMs: 6 * HOUR_MS },
  { id: "1d", label: "24 h", spanMs: DAY_MS },
  { id: "7d", label: "7 d", spanMs: 7 * DAY_MS },
] as const;

const TICKS_MAX = 6;
const TICK_STEPS_MS = [
  ...[1, 2, 5, 15, 30].flatMap((count) => [count * 1000, count * MINUTE_MS]),
  ...[1, 2, 4, 12, 24].map((count) => count * HOUR_MS),
].toSorted((a, b) => a - b);

export interface TimeAxis {
  readonly fromMs: number;
  readonly toMs: number;
  /** Returns the position of a time, as a percentage of the width. */
  readonly x: (atMs: number) => number;
  /** The labeled times, latest first. They leave room for "Now" at the right end. */
  readonly ticks: readonly Readonly<{ x: number; label: string }>[];
}

export function timeAxisOf({ fromMs, toMs }: Pick<TimeAxis, "fromMs" | "toMs">): TimeAxis {
  const spanMs = Math.max(1, toMs - fromMs);
  const x = (atMs: number): number => Math.min(100, Math.max(0, ((atMs - fromMs) / spanMs) * 100));

  const stepMs = TICK_STEPS_MS.find((ms) => spanMs / ms <= TICKS_MAX) ?? 2 * DAY_MS;
  const format = stepMs < MINUTE_MS ? secondOfDay : stepMs < DAY_MS ? timeOfDay : dayOf;
  // Counting from local midnight puts the ticks on round times in every time zone.
  const second = secondOfDay(toMs)
    .split(":")
    .reduce((sum, part) => sum * 60 + Number(part), 0);
  const lastMs = toMs - ((second * 1000 + (toMs % 1000)) % stepMs);

  const ticks = Array.from({ length: TICKS_MAX + 1 }, (_, at) => lastMs - at * stepMs)
    .map((atMs) => ({ x: x(atMs), label: format(atMs) }))
    .filter((tick) => tick.x > 4 && tick.x < 85);
  return { fromMs, toMs, x, ticks };
}
