/**
 * Polls the HTTP API of an agent with blocking queries, and yields each changed result. Retries
 * after failures.
 *
 * This loop is not `followQuery`, because a watch does not always follow a Raft index. The index of
 * events is a hash of 64 bits, which no number can hold and which falls without a restore. Other
 * watches block on a content hash, or have nothing to block on and pause between their polls.
 */
import { messageOf, refused, RollcallError } from "../../errors/index.ts";
import { formatDuration, MILLISECOND } from "../../encoding/go/index.ts";
import { pause, type Clock, type Logger } from "../../platform/index.ts";
import type { WatchPlan } from "./watch-plan.ts";

/**
 * The delay after a failure. It is multiplied by the square of the number of consecutive failures.
 */
const RETRY_MS = 5000;
const RETRY_MAX_MS = 180_000;

export interface WatchResponse {
  readonly status: number;
  readonly body: string;
  /**
   * The value of the header `X-Consul-Index`, or 0 without it. It is a bigint because the indexes
   * of events need all 64 bits.
   */
  readonly index: bigint;
  /** The value of the header `X-Consul-Contenthash`, if the response has it. */
  readonly hash?: string;
}
export interface WatchChange {
  /** The new result, as compact JSON. */
  readonly json: string;
  /** The index of the response, or 0 if it has none. */
  readonly index: bigint;
}
export interface WatchChangesOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly type: string;
  readonly plan: WatchPlan;
  /**
   * Sends a GET request.
   *
   * @throws {RollcallError} without a response
   */
  readonly get: (
    path: string,
    query: WatchPlan["query"],
    signal: AbortSignal,
  ) => Promise<WatchResponse>;
  /** Ends the watch when it aborts. */
  readonly signal: AbortSignal;
}

/**
 * Yields the first result at once, then each changed one.
 *
 * @throws {RollcallError} `request/aborted`, if `signal` aborts during a request
 */
export async function* watchChanges(options: WatchChangesOptions): AsyncGenerator<WatchChange> {
  const { clock, logger, type, signal } = options;
  let lastIndex = 0n;
  let hash = "";
  let last: string | undefined;
  let failureCount = 0;
  while (!signal.aborted) {
    let change: PollResult;
    try {
      change = await poll(options, lastIndex, hash);
    } catch (error) {
      if (!(error instanceof RollcallError) || signal.aborted) throw error;
      failureCount += 1;
      lastIndex = 0n;
      hash = "";
      const waitMs = Math.min(RETRY_MS * failureCount ** 2, RETRY_MAX_MS);
      const retry = formatDuration(waitMs * MILLISECOND);
      logger.error("Watch errored", { type, error: messageOf(error), retry });
      await pause(clock, waitMs, signal);
      continue;
    }
    failureCount = 0;
    const isNew = change.json !== last && (change.index !== lastIndex || change.index === 0n);
    // The index decreases after a snapshot was restored: poll again from the start.
    lastIndex = change.index < lastIndex && type !== "event" ? 0n : change.index;
    hash = change.hash;
    if (isNew) {
      last = change.json;
      yield change;
    }
    // Without an index or a hash the next request would not block.
    if (change.index === 0n && hash === "") await pause(clock, RETRY_MS, signal);
  }
}

/**
 * The result of one poll. `hash` is empty unless the watch blocks on a hash instead of an index.
 */
type PollResult = WatchChange & { readonly hash: string };

async function poll(
  { plan, get, signal }: WatchChangesOptions,
  lastIndex: bigint,
  lastHash: string,
): Promise<PollResult> {
  const query = [...plan.query];
  if (lastIndex !== 0n) query.push(["index", String(lastIndex)]);
  if (lastHash !== "") query.push(["hash", lastHash]);
  const { status, body, index, hash = "" } = await get(plan.path, query, signal);
  if (status !== 200 && (status !== 404 || !plan.path.startsWith("/v1/kv/"))) {
    throw refused(`Unexpected response code: ${status} (${body})`);
  }
  const json = plan.convert(status === 404 ? undefined : body, lastIndex);
  if (plan.isPolled === true) return { json, index: 0n, hash: "" };
  return { json, index, hash: plan.usesHash === true ? hash : "" };
}
