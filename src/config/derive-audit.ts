/**
 * Derives the settings of the audit log from `audit.*`, whose keys are those of Consul Enterprise.
 */
import { goQuote } from "../encoding/go/index.ts";
import { isPlainMap, type Plain, type PlainMap } from "../encoding/hcl/index.ts";
import type { Diagnostics } from "./definitions.ts";
import { parseDurationSetting, toMs } from "./durations.ts";
import { AUDIT_SINK_FIELDS } from "./keys/block-fields.ts";
import type { RuntimeConfig } from "./runtime-config.ts";
import type { Settings } from "./settings.ts";

type Sink = RuntimeConfig["audit"]["sinks"][number];

/** The keys of an audit sink that have one possible value, which is also the default. */
const FIXED = { type: "file", format: "json", delivery_guarantee: "best-effort", mode: "0600" };
const KEYS = Object.keys(AUDIT_SINK_FIELDS);

/**
 * Derives the settings of the audit log. A sink that cannot be written is an error, because its
 * records would be lost.
 */
export function deriveAudit(settings: Settings, findings: Diagnostics): RuntimeConfig["audit"] {
  const enabled = settings.flag("audit.enabled");
  const configured = settings.get("audit.sink");
  const blocks = Object.entries(isPlainMap(configured) ? configured : {});
  if (!enabled) return { enabled, sinks: [] };
  if (blocks.length === 0) findings.errors.push("audit.enabled requires an audit.sink");
  return { enabled, sinks: blocks.map(([name, value]) => deriveSink(name, value, findings)) };
}

function deriveSink(name: string, value: Plain, { errors, warnings }: Diagnostics): Sink {
  const sink = blockOf(value);
  const fail = (text: string): void => void errors.push(`audit.sink ${goQuote(name)}: ${text}`);
  const warn = (text: string): void => void warnings.push(`audit.sink ${goQuote(name)}: ${text}`);
  for (const key of Object.keys(sink)) if (!KEYS.includes(key)) warn(`${key} has no effect`);
  for (const [key, only] of Object.entries(FIXED)) {
    if ((sink[key] ?? only) !== only) warn(`${key} is always ${goQuote(only)}`);
  }
  const number = (key: string): number => {
    const given = sink[key] ?? 0;
    if (typeof given === "number") return Math.trunc(given);
    fail(`${key} must be a number`);
    return 0;
  };
  const { path = "", rotate_duration: duration = "" } = sink;
  if (typeof path !== "string" || path === "") fail("path cannot be empty");
  if (typeof duration !== "string") fail('rotate_duration must be a duration, such as "24h"');
  const label = `audit.sink ${goQuote(name)}: rotate_duration`;
  return {
    path: typeof path === "string" ? path : "",
    rotateBytes: number("rotate_bytes"),
    rotateDurationMs:
      typeof duration === "string" ? toMs(parseDurationSetting(duration, label, errors)) : 0,
    rotateMaxFiles: number("rotate_max_files"),
  };
}

/** Returns the map of a block, which HCL parses as a list with one map. */
function blockOf(value: Plain): PlainMap {
  const [only] = Array.isArray(value) ? (value as readonly Plain[]) : [value];
  return isPlainMap(only) ? only : {};
}
