/** Reads an agent's log, and reduces its records to what a log pipeline matches on. */
import { once } from "node:events";
import { readdirSync, readFileSync } from "node:fs";
import { get } from "node:http";
import { join } from "node:path";

export const LOG_FORMATS = ["text", "json"] as const;
export type LogFormat = (typeof LOG_FORMATS)[number];

/** Field or label names, separated by spaces, for each log event or metric. */
export type Shapes = Record<string, string>;

/** Adds names to those that `shapes` has for a key. */
export function addShape(shapes: Shapes, key: string, names: readonly string[]): void {
  const all = new Set([...(shapes[key]?.split(" ") ?? []), ...names]);
  shapes[key] = [...all].filter(Boolean).toSorted().join(" ");
}

interface LogRecord {
  readonly level: string;
  readonly module: string;
  readonly message: string;
  readonly fields: readonly string[];
}

const TEXT_RECORD =
  /^\d{4}-\d\d-\d\dT[\d:]{8}\.\d{3}(?:Z|[+-]\d{4}) \[(\w+)\] +([\w.-]+): (.*?)(?::( [\w.-]+=.*)?)?$/;

function parseText(line: string): LogRecord | undefined {
  const [, level, module = "", message = "", pairs = ""] = TEXT_RECORD.exec(line) ?? [];
  const fields = pairs.replaceAll(/"(?:\\.|[^"\\])*"/g, "").match(/(?<= )[\w.-]+(?==)/g) ?? [];
  return level === undefined ? undefined : { level: level.toLowerCase(), module, message, fields };
}

/** @throws {SyntaxError} if the line is not JSON, which would also break a log shipper */
function parseJson(line: string): LogRecord {
  const record = JSON.parse(line) as Record<string, string>;
  const { "@level": level = "", "@module": module = "", "@message": message = "" } = record;
  const fields = Object.keys(record).filter((key) => !key.startsWith("@"));
  return { level, module, message, fields };
}

/** Replaces the parts of a message that differ between agents or runs. */
const generalize = (message: string): string =>
  message
    .replace(/^\[core\].*/s, "[core]")
    .replaceAll(/ +/g, " ")
    .replaceAll(/127[.\d]+(:\d+)?/g, "ADDRESS")
    .replaceAll(/\b[sc]\d(\.dc1)?\b/g, "NODE")
    .replaceAll(/\b\d[\d.]*/g, "N");

/** Returns the fields of each event in a log. A key looks like `info agent: Synced service`. */
export function parseEvents(log: string, format: LogFormat): Shapes {
  const events: Shapes = {};
  for (const line of log.split("\n").slice(0, -1)) {
    const record = format === "json" ? parseJson(line) : parseText(line);
    if (record === undefined) continue;
    const { level, module, message, fields } = record;
    addShape(events, `${level} ${module}: ${generalize(message)}`, fields);
  }
  return events;
}

/** Returns the contents of all log files in a directory. */
export const readLogFiles = (directory: string): string =>
  readdirSync(directory)
    .map((name) => readFileSync(join(directory, name), "utf8"))
    .join("");

/** Subscribes to an agent's log until the agent stops. The result returns the log so far. */
export async function openMonitor(address: string, query: string): Promise<() => string> {
  let log = "";
  const request = get(`http://${address}:8500/v1/agent/monitor?${query}`, (response) => {
    response.setEncoding("utf8").on("data", (text: string) => (log += text));
  });
  await once(request, "response");
  // A killed agent resets the connection.
  request.on("error", () => {});
  return () => log;
}
