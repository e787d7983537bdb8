/**
 * A table as text, in its file and between servers. Each line is JSON, so that a server can do
 * other work between two lines. All lines but the last have rows. The last line has the `Summary`,
 * so a text that was cut off is invalid.
 */
import type { KnownRuns, Run } from "./server-runs.ts";
import type { Row } from "./usage-table.ts";

const FORMAT = 1;
const ROWS_PER_LINE = 250;

/**
 * A service that has lost its last instance. `idleMs` is the time since its last lookup, or null
 * without one. It is an age, so that the time in which the servers are down does not count.
 */
export type SavedLoss = readonly [name: string, lostAtWallMs: number, idleMs: number | null];

/** A token that was deleted after its expiry. The times are wall times in milliseconds. */
export interface ExpiredToken {
  /** The SHA-256 of the secret, by which a server recognizes the calls with this token. */
  readonly hash: string;
  readonly AccessorID: string;
  readonly Description: string;
  readonly CreateIndex: number;
  readonly expirationMs: number;
  readonly lifetimeMs: number;
  /** The time of the last call that was refused for this token; 0 without one. */
  readonly refusedMs: number;
}

export interface Summary extends KnownRuns {
  /** The run that has written the text; "" if it records nothing. */
  readonly runId: string;
  readonly nowMs: number;
  /** A stored text can lack this field, which means that no loss is known. */
  readonly losses?: readonly SavedLoss[];
  readonly expired?: readonly ExpiredToken[];
}

type Tuple = readonly [string, string, string, number, string, boolean, number];
const TUPLE_TYPES = "string,string,string,number,string,boolean,number";
const RUN_TYPES = "string,string,string,number,number,string";

const typesOf = (values: readonly unknown[]): string => values.map((value) => typeof value).join();

export function* encodeRows(rows: readonly Row[]): Generator<string, void> {
  for (let at = 0; at < rows.length; at += ROWS_PER_LINE) {
    const tuples = rows.slice(at, at + ROWS_PER_LINE).map((row): Tuple => {
      const { accessor, agent, subject, lastMs, days, isDns, watchRound } = row;
      return [accessor, agent, subject, lastMs, days.toString(16), isDns, watchRound];
    });
    yield JSON.stringify(tuples);
  }
}

export const encodeSummary = ({ runs, floorMs, runId, nowMs, losses, expired }: Summary): string =>
  JSON.stringify({ format: FORMAT, runs, floorMs, runId, nowMs, losses, expired });

/**
 * Parses the summary of a table. Its rows are parsed line by line, while the caller iterates over
 * `lines`.
 *
 * @throws {Error} if the text is invalid; `lines` throws too
 */
export function decodeTable(text: string): { summary: Summary; lines: Iterable<readonly Row[]> } {
  const lines = text.trimEnd().split("\n");
  const summary = JSON.parse(lines.pop() ?? "") as Summary & { readonly format?: number };
  const isRun = ({ id, serverId, name, startMs, seenMs, state }: Run): boolean =>
    typesOf([id, serverId, name, startMs, seenMs, state]) === RUN_TYPES;
  const isLoss = ([name, lostAtWallMs, idleMs]: SavedLoss): boolean =>
    typesOf([name, lostAtWallMs, idleMs ?? 0]) === "string,number,number";
  const isExpired = (token: ExpiredToken): boolean =>
    typesOf([token.hash, token.AccessorID, token.Description]) === "string,string,string" &&
    [token.CreateIndex, token.expirationMs, token.lifetimeMs, token.refusedMs].every(
      Number.isFinite,
    );
  if (
    summary.expired?.every(isExpired) === false ||
    summary.format !== FORMAT ||
    typeof summary.floorMs !== "number" ||
    !summary.runs.every(isRun) ||
    summary.losses?.every(isLoss) === false
  ) {
    throw new Error("the usage table is incomplete or has a different format");
  }
  return { summary, lines: decodeRows(lines) };
}

function* decodeRows(lines: readonly string[]): Generator<readonly Row[], void> {
  for (const line of lines) {
    yield (JSON.parse(line) as readonly Tuple[]).map((tuple) => {
      if (typesOf(tuple) !== TUPLE_TYPES) throw new Error("the usage table has an invalid row");
      const [accessor, agent, subject, lastMs, days, isDns, watchRound] = tuple;
      return { accessor, agent, subject, lastMs, days: BigInt(`0x${days}`), isDns, watchRound };
    });
  }
}
