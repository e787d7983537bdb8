/**
 * Checks that the servers of a cluster have the same state: the records of their snapshots, and
 * their HTTP responses.
 */
import { createHash } from "node:crypto";
import { expect } from "vitest";
import { readArchive } from "../../../src/server/snapshot/index.ts";
import { decodeSnapshot, type SnapshotContent } from "../../../src/server/state/index.ts";
import { http } from "./http.ts";
import { eventually } from "./programs.ts";

/**
 * The rows of each table by key, and the chunks of incomplete commands. The index in the snapshot's
 * header is omitted, since nothing uses it: Consul computes it from some rows of the index table,
 * Rollcall writes the index of the last command.
 */
export type Records = Readonly<Record<string, unknown>>;

/** Downloads a snapshot of the leader's state or, with `stale`, of the server's own. */
export async function downloadSnapshot(
  address: string,
  consistency: "default" | "stale",
): Promise<SnapshotContent> {
  const query = consistency === "stale" ? "?stale" : "";
  const response = await fetch(`http://${address}:8500/v1/snapshot${query}`);
  const bytes = new Uint8Array(await response.arrayBuffer());
  if (response.status !== 200) throw new Error(Buffer.from(bytes).toString());
  const parts: Uint8Array[] = [];
  const write = async (part: Uint8Array): Promise<void> => void parts.push(Uint8Array.from(part));
  await readArchive([bytes], { write });
  return decodeSnapshot(parts);
}

function recordsOf({ tables, chunks }: SnapshotContent): Records {
  const { indexes, imported: _, ...others } = tables;
  const rows = Object.entries(others).map(([name, table]) => [
    name,
    Object.fromEntries(
      [...table.rows.entries()].map(([key, record]) => [
        key,
        toComparable(name === "configEntries" ? withoutZeroFields(record) : record),
      ]),
    ),
  ]);
  return {
    indexes: Object.fromEntries(indexes.entries()),
    chunks: toComparable(Object.fromEntries(chunks)),
    ...Object.fromEntries(rows),
  };
}

/**
 * Returns a config entry without the fields that have Go's zero value. Consul writes every field of
 * an entry to its snapshots, while Rollcall keeps the fields of the log entry.
 */
function withoutZeroFields(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withoutZeroFields);
  if (typeof value !== "object" || value === null || value instanceof Uint8Array) return value;
  const fields = Object.entries(value)
    // A key with an empty value differs from no key in these maps.
    .map(([name, part]) => [name, /^(Meta|Config)$/.test(name) ? part : withoutZeroFields(part)])
    .filter(([, part]) => (typeof part === "object" ? Object.keys(part ?? {}).length > 0 : part));
  return Object.fromEntries(fields);
}

/** Returns bytes as text, long ones as a hash: comparing these byte by byte would take minutes. */
function toComparable(value: unknown): unknown {
  if (value instanceof Uint8Array) {
    const isLong = value.length > 256;
    return isLong
      ? createHash("sha256").update(value).digest("hex")
      : Buffer.from(value).toString();
  }
  if (Array.isArray(value)) return value.map(toComparable);
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([key, part]) => [key, toComparable(part)]));
}

/**
 * Resolves with the records once they are the same on all servers. Replication may cause
 * differences for a short time.
 *
 * @param tables default: all
 */
export async function expectSameRecords(
  addresses: readonly string[],
  tables?: readonly string[],
): Promise<Records> {
  return waitUntilSame(addresses, async (address) => {
    const records = Object.entries(recordsOf(await downloadSnapshot(address, "stale")));
    return Object.fromEntries(records.filter(([name]) => tables?.includes(name) ?? true));
  });
}

async function waitUntilSame<T>(
  addresses: readonly string[],
  read: (address: string) => Promise<T>,
): Promise<T> {
  let states: readonly T[] = [];
  const areSame = async (): Promise<boolean> => {
    states = await Promise.all(addresses.map(read));
    return new Set(states.map((state) => stringify(state))).size === 1;
  };
  const failure = await eventually("the same state on all servers", areSame, Boolean).then(
    () => undefined,
    (error: unknown) => error as Error,
  );
  const [first, ...others] = states as readonly Parts[];
  const differences = others.map((other, i) => [addresses[i + 1], findDifferences(first, other)]);
  expect(differences, `compared with ${addresses[0]}`).toEqual(
    others.map((_, i) => [addresses[i + 1], []]),
  );
  // There are no differences if a server could not be read.
  if (failure !== undefined) throw failure;
  return first as T;
}

type Parts = Readonly<Record<string, unknown>>;

/** Returns up to `LINES_MAX` lines of each part that only one of the two states has. */
function findDifferences(one: Parts = {}, other: Parts = {}): unknown[] {
  return [...new Set([...Object.keys(one), ...Object.keys(other)])].flatMap((part) => {
    const [left, right] = [linesOf(one[part]), linesOf(other[part])];
    if (left.join() === right.join()) return [];
    const only = (lines: readonly string[], others: readonly string[]): readonly string[] => {
      const known = new Set(others);
      return lines.filter((line) => !known.has(line)).slice(0, LINES_MAX);
    };
    return [[part, { only: only(left, right), other: only(right, left) }]];
  });
}
const LINES_MAX = 5;

/** Returns a line for each item of a list or table, after a line with their number. */
function linesOf(value: unknown): readonly string[] {
  if (typeof value !== "object" || value === null) return [stringify(value)];
  const { body, ...rest } = value as { readonly body?: unknown };
  if (body !== undefined) return [stringify(rest), ...linesOf(body)];
  const entries = Array.isArray(value) ? value.map((item) => ["", item]) : Object.entries(value);
  const lines = entries.map(([name, item]) => `${name} ${stringify(item)}`);
  return [`${lines.length} items`, ...lines];
}

/** Returns JSON with sorted keys: Go writes maps in random order. */
function stringify(state: unknown): string {
  const json = JSON.stringify(state, (_, value: unknown) => {
    if (typeof value === "bigint") return `${value}n`;
    if (typeof value !== "object" || value === null || Array.isArray(value)) return value;
    return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)));
  }) as string | undefined;
  return json ?? "undefined";
}

/** Paths that together read every table. */
const PATHS = [
  "catalog/nodes",
  "catalog/services",
  "catalog/service/consul",
  "catalog/service/db",
  "catalog/service/db?tag=primary",
  "catalog/service/none",
  "coordinate/nodes",
  "health/service/consul",
  "health/service/db",
  "health/service/db?passing",
  "health/checks/db",
  "health/state/any",
  "health/state/critical",
  "internal/ui/nodes",
  "internal/ui/services",
  "kv/?keys",
  "kv/?keys&separator=/",
  "kv/?recurse",
  "kv/every/none",
  "kv/every/?recurse",
  "operator/autopilot/configuration",
  "query",
  "session/list",
] as const;

const withStale = (path: string): string => `${path}${path.includes("?") ? "&" : "?"}stale`;

interface ComparedResponse {
  readonly status: number;
  readonly index: unknown;
  readonly body: unknown;
}

async function readAll(address: string): Promise<Record<string, ComparedResponse>> {
  const responses: Record<string, ComparedResponse> = {};
  for (const path of PATHS.flatMap((path) => [path, withStale(path)])) {
    const { status, headers, body } = await http(address, `/v1/${path}`);
    responses[path] = {
      status,
      index: headers["x-consul-index"],
      body: path.startsWith("catalog/services") ? sortTags(body) : parseBody(body),
    };
  }
  return responses;
}

/** Sorts the tags of each service: Consul collects them in a Go map, whose order is random. */
function sortTags(body: string): unknown {
  const services = JSON.parse(body) as Readonly<Record<string, readonly string[]>>;
  return Object.fromEntries(
    Object.entries(services).map(([name, tags]) => [name, [...tags].sort()]),
  );
}

function parseBody(body: string): unknown {
  if (body === "") return "";
  try {
    return JSON.parse(body);
  } catch {
    return body;
  }
}

/**
 * Resolves once all servers return the same responses, both for stale reads and for reads from the
 * leader.
 */
export async function expectSameResponses(addresses: readonly string[]): Promise<void> {
  await waitUntilSame(addresses, readAll);
}
