/** Times and durations as text. */
import { wallMs } from "../browser.ts";

/** Returns `14:02`, in the time zone of the browser. Logs have 24 hours too. */
export const timeOfDay = (atMs: number): string => secondOfDay(atMs).slice(0, 5);

/** Returns the time of day with seconds, such as `14:02:11`. */
export const secondOfDay = (atMs: number): string => CLOCK.format(atMs);
const CLOCK = new Intl.DateTimeFormat("en", { timeStyle: "medium", hourCycle: "h23" });

/** Returns the month and the day, such as `Dec 22`. */
export const dayOf = (atMs: number): string => CALENDAR.format(atMs);
const CALENDAR = new Intl.DateTimeFormat(undefined, { month: "short", day: "numeric" });

/** Returns `14:02:11` for today, else `Dec 22 14:02`. Some recorded changes have no time: NaN. */
export function momentOf(atMs: number): string {
  if (Number.isNaN(atMs)) return "no time";
  return dayOf(atMs) === dayOf(wallMs()) ? secondOfDay(atMs) : `${dayOf(atMs)} ${timeOfDay(atMs)}`;
}

const UNITS = [
  [86_400_000, "day"],
  [3_600_000, "h"],
  [60_000, "min"],
  [1000, "s"],
] as const;

/** Returns `12 days`, `2 h`, `4 min` or `6 s`. */
export function duration(ms: number): string {
  const [unitMs, unit] = UNITS.find(([limitMs]) => ms >= limitMs) ?? [1000, "s"];
  const count = Math.floor(ms / unitMs);
  return `${count} ${unit === "day" && count !== 1 ? "days" : unit}`;
}
