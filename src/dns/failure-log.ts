/**
 * Logs at most one failure per second, and the number of those omitted, because one cause can
 * affect every query.
 */
import { messageOf, RollcallError } from "../errors/index.ts";
import { RepeatLimit, type Clock, type LogFields } from "../platform/index.ts";

const INTERVAL_MS = 1000;

/**
 * Logs a failure. It adds the stack if the error is not a `RollcallError`, because such an error is
 * a bug.
 */
export type ReportFailure = (message: string, error: unknown, fields?: LogFields) => void;

export function createFailureReporter(
  clock: Clock,
  log: (message: string, fields: LogFields) => void,
): ReportFailure {
  const repeats = new RepeatLimit(clock, INTERVAL_MS);
  return (message, error, fields) => {
    const omitted = repeats.admit();
    if (omitted === undefined) return;
    const known = error instanceof RollcallError;
    const stack = !known && error instanceof Error ? { stack: error.stack } : {};
    log(message, { ...fields, error: messageOf(error), ...omitted, ...stack });
  };
}
