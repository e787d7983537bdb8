/**
 * Timestamps of log lines in local time. The caller gives the time zone, so that they do not depend
 * on the machine.
 */
/* oxlint-disable no-restricted-globals -- `Date` only converts given times in UTC here, and reads no clock */

/** Formats a time in UTC with whole seconds, such as `2026-11-23T13:22:48Z`. */
export function secondsTimestamp(wallMs: number): string {
  return `${localTime(wallMs, 0).slice(0, -".000".length)}Z`;
}

/**
 * Formats the time of a log line: `2026-11-23T13:22:48.123+0100`, or `…Z` where local time is UTC.
 */
export function textTimestamp(wallMs: number, zoneOffsetMinutes: number): string {
  return `${localTime(wallMs, zoneOffsetMinutes)}${zone(zoneOffsetMinutes, "")}`;
}

/**
 * Formats the time of a JSON log record, with the microseconds of Consul's format:
 * `2026-11-23T13:22:48.123000+01:00`.
 */
export function jsonTimestamp(wallMs: number, zoneOffsetMinutes: number): string {
  return `${localTime(wallMs, zoneOffsetMinutes)}000${zone(zoneOffsetMinutes, ":")}`;
}

/**
 * Formats a time without its zone: `2026-11-23T13:22:48.123`. A time from a peer can be outside of
 * the range of `Date`, and must not throw.
 */
function localTime(wallMs: number, zoneOffsetMinutes: number): string {
  const date = new Date(Math.floor(wallMs) + zoneOffsetMinutes * 60_000);
  return Number.isNaN(date.getTime()) ? "0000-00-00T00:00:00.000" : date.toISOString().slice(0, -1);
}

function zone(offsetMinutes: number, separator: string): string {
  if (offsetMinutes === 0) return "Z";
  const minutes = Math.abs(offsetMinutes);
  const sign = offsetMinutes < 0 ? "-" : "+";
  return `${sign}${twoDigits(Math.floor(minutes / 60))}${separator}${twoDigits(minutes % 60)}`;
}

const twoDigits = (value: number): string => String(value).padStart(2, "0");
