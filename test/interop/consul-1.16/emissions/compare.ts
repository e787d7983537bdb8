/** Compares what two clusters have emitted to one metrics sink, or in one log format. */
import {
  MOVED_EVENTS,
  OCCASIONAL_EVENTS,
  OCCASIONAL_METRICS,
  OMITTED_EVENTS,
  OMITTED_FIELDS,
  OMITTED_METRICS,
} from "./known-differences.ts";
import type { Shapes } from "./log-events.ts";

function mayBeMissing(key: string, isLog: boolean): boolean {
  const name = isLog ? key : key.replaceAll(/[.:-]/g, "_").replace(/^consul_(HOST_)?/, "");
  const patterns = isLog
    ? [...Object.values(OMITTED_EVENTS), OCCASIONAL_EVENTS]
    : [...Object.values(OMITTED_METRICS), OCCASIONAL_METRICS];
  return patterns.some((pattern) => pattern.test(name));
}

const labelNames = (shape: string): string =>
  [...new Set(shape.replaceAll(/:\S*/g, "").split(" "))].join();

/**
 * Returns a line for each unexplained difference. `actual` may have more metrics, events, log
 * fields and tag values than Consul, but no further label, which would split a series.
 */
export function findDifferences(consul: Shapes, actual: Shapes, isLog: boolean): string[] {
  return Object.entries(consul).flatMap(([key, expected]) => {
    const moved = MOVED_EVENTS.reduce((text, [from, to]) => text.replace(from, to), key);
    const found = actual[key] ?? actual[moved];
    if (found === undefined) return mayBeMissing(key, isLog) ? [] : `${key}: missing`;

    // Timing decides in which gossip pool an occasional metric appears.
    const hasAll =
      (!isLog && mayBeMissing(key, isLog)) ||
      expected
        .split(" ")
        .every(
          (name) => name === "" || found.split(" ").includes(name) || OMITTED_FIELDS.test(name),
        );
    const isEqual = hasAll && (isLog || labelNames(found) === labelNames(expected));
    return isEqual ? [] : `${key}: has [${found}] instead of [${expected}]`;
  });
}
