/**
 * Writes the changes of `kv sync`. Each operation is a check-and-set on the index that the plan has
 * read, so the sync never overwrites a value that the plan did not show. If a transaction is
 * not full, its remaining operations test the unchanged keys.
 */
import { ApiError, type QueryOf } from "../../../api/index.ts";
import { RollcallError } from "../../../errors/index.ts";
import { TOOL_LIMITS } from "../../../limits/index.ts";
import type { DirEntry } from "../../../model/index.ts";
import { deadlineSignal, type Clock } from "../../../platform/index.ts";
import type { ApiClient } from "../../api/api-client.ts";
import { Failure } from "../../base/command.ts";
import { readHistory } from "../../history/history.ts";
import {
  decodeKeyResults,
  encodeKeyOperations,
  type KeyOperation,
} from "../../api/kv-transaction.ts";
import { formatCount, hasReplacedBytes } from "./key-folder.ts";
import { describeChangedKeys } from "./other-writers.ts";
import type { Change } from "./sync-plan.ts";
import { inline } from "../../output/lines.ts";

/** The limits of a transaction, if the agent has the default of `limits.txn_max_req_len`. */
const OPERATIONS_MAX = TOOL_LIMITS.sync_changes.value;
const TRANSACTION_MAX_BYTES = TOOL_LIMITS.sync_size.value;
export const TRANSACTION_LIMITS = `${OPERATIONS_MAX} changes and ${TRANSACTION_MAX_BYTES / 1024} KiB`;

/** Ends a build job whose connection is silent. A full transaction needs less at 16 kbit/s. */
const REPLY_TIMEOUT_MS = TOOL_LIMITS.sync_timeout.value * 1000;

/** Changes that one request applies, either all or none. */
export type Batch = readonly Change[];

/** Divides changes into batches, in their order. A change that fits into no batch is alone. */
export function splitIntoBatches(changes: readonly Change[]): readonly Batch[] {
  const batches: Change[][] = [];
  let batchBytes = Infinity;
  for (const change of changes) {
    const sizeBytes = sizeOf(change);
    if (
      batchBytes + sizeBytes > TRANSACTION_MAX_BYTES ||
      batches.at(-1)?.length === OPERATIONS_MAX
    ) {
      batches.push([]);
      batchBytes = 0;
    }
    batches.at(-1)?.push(change);
    batchBytes += sizeBytes;
  }
  return batches;
}

const sizeOf = (change: Change): number => sizeOfOperation(operationOf(change));
const sizeOfOperation = (operation: KeyOperation): number =>
  Buffer.byteLength(encodeKeyOperations([operation]));

/** Returns operations that fail if these entries have changed, as many as fit beside a batch. */
function guardsOf(batch: Batch, unchanged: readonly DirEntry[]): readonly KeyOperation[] {
  let sizeBytes = batch.reduce((sum, change) => sum + sizeOf(change), 0);
  return unchanged
    .filter(({ Key }) => !hasReplacedBytes(Key))
    .slice(0, OPERATIONS_MAX - batch.length)
    .map(({ Key, ModifyIndex }) => ({ Verb: "check-index", Key, Index: BigInt(ModifyIndex) }))
    .filter((guard) => (sizeBytes += sizeOfOperation(guard)) <= TRANSACTION_MAX_BYTES);
}

function operationOf({ key: Key, entry, value: Value }: Change): KeyOperation {
  const Index = BigInt(entry?.ModifyIndex ?? 0);
  if (Value === undefined) return { Verb: "delete-cas", Key, Index };
  return { Verb: "cas", Key, Index, Value, Flags: entry?.Flags ?? 0n };
}

/**
 * Applies batches one after the other.
 *
 * @param maySplit halves a batch that is too large for this agent, whose limits can be lower than
 *   the defaults
 * @param unchanged the entries that the plan does not change
 * @returns the number of transactions
 * @throws {Failure} that says how much was written, or that this is unknown
 */
export async function applyBatches(
  api: ApiClient,
  batches: readonly Batch[],
  {
    clock,
    maySplit,
    unchanged,
  }: Readonly<{ clock: Clock; maySplit: boolean; unchanged: readonly DirEntry[] }>,
): Promise<number> {
  const pending = [...batches];
  const applied: Batch[] = [];
  let guarded = unchanged;

  for (let batch; (batch = pending.shift()) !== undefined;) {
    const guards = guardsOf(batch, guarded);
    const fault = await applyBatch(api, batch, guards, clock);
    if (fault === undefined) {
      applied.push(batch);
    } else if (fault.kind === "too large" && guards.length > 0) {
      // The limits of this agent are lower than the defaults, but the changes alone may fit.
      guarded = [];
      pending.unshift(batch);
    } else if (fault.kind === "too large" && maySplit) {
      const middle = Math.ceil(batch.length / 2);
      pending.unshift(batch.slice(0, middle), batch.slice(middle));
    } else {
      throw describeFault(fault, applied.flat().length, batches.flat().length);
    }
  }
  return applied.length;
}

/** The reason why a batch has failed. Only with the kind "unknown" can it have been applied. */
interface Fault {
  readonly kind: "changed" | "too large" | "refused" | "unknown";
  readonly text: string;
}

async function applyBatch(
  api: ApiClient,
  batch: Batch,
  guards: readonly KeyOperation[],
  clock: Clock,
): Promise<Fault | undefined> {
  using deadline = deadlineSignal(clock, REPLY_TIMEOUT_MS, {
    timeoutError: () => new RollcallError("request/aborted"),
  });
  const operations = [...batch.map(operationOf), ...guards];
  const { signal } = deadline;
  // The largest values fit into no transaction, which has them in Base64.
  const large = batch.find((change) => sizeOf(change) > TRANSACTION_MAX_BYTES);
  let isTooLarge = false;

  try {
    if (large?.value !== undefined) {
      const { ModifyIndex: cas = 0, Flags: flags = 0n } = large.entry ?? {};
      const write = { path: large.key, query: { cas, flags }, body: large.value, signal };
      const response = await api.request("PUT /v1/kv/:key", write);
      isTooLarge = response.status === 413;
      return changedFault(response.value() ? [] : operations);
    }
    const body = encodeKeyOperations(operations);
    const response = await api.request("PUT /v1/txn", { body, signal });
    isTooLarge = response.status === 413;
    const { failed } = decodeKeyResults(response);
    return changedFault(operations.filter((_, at) => failed.includes(at)));
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    const text = signal.aborted ? "the agent did not respond" : error.message;
    if (isTooLarge && operations.length > 1) return { kind: "too large", text };
    // Without a reply, and after a server's error, the servers may still have committed the batch.
    return { kind: error.outcome === "unknown" ? "unknown" : "refused", text };
  }
}

function changedFault(failed: readonly KeyOperation[]): Fault | undefined {
  return failed.length === 0 ? undefined : faultOfKeys(failed.map(({ Key }) => Key));
}

const faultOfKeys = (keys: readonly string[]): Fault => ({
  kind: "changed",
  text: `${describeChangedKeys(keys)} since the plan was made`,
});

/** Returns the error for keys that have changed before the first write. */
export const outdatedPlan = (keys: readonly string[]): Failure =>
  describeFault(faultOfKeys(keys), 0, 0);

const ADVICE: Readonly<Record<Fault["kind"], string>> = {
  changed: " Run the command again to see the new plan.",
  "too large": " Pass -batches to allow multiple transactions.",
  refused: "",
  unknown: " It is safe to run the command again: it only applies the remaining changes.",
};

function describeFault({ kind, text }: Fault, appliedCount: number, totalCount: number): Failure {
  const progress = `${appliedCount} of ${formatCount(totalCount, "change")}`;
  const [known, unknown] =
    appliedCount === 0
      ? ["Nothing was written", "The changes may or may not have been applied"]
      : [`Applied only ${progress}`, `Applied ${progress}, and possibly more`];
  const state = kind === "unknown" ? unknown : known;
  return new Failure(`Error! ${inline(text)}. ${state}.${ADVICE[kind]}`);
}

/**
 * Returns the index with which `rollcall undo` reverts a batch that was just applied. Returns
 * undefined unless the history has a request with exactly these keys and their previous values. For
 * example, Consul has no history.
 */
export async function findUndoIndex(api: ApiClient, batch: Batch): Promise<number | undefined> {
  const read = async (filter: QueryOf<"GET /v1/history">, limit: number) => {
    const query = { kind: "key", consistent: true, ...filter };
    return (await readHistory(api, query, { limit })).Changes ?? [];
  };

  try {
    // The reply to a transaction that only deletes has no index, so the history must provide it.
    const [latest] = await read({ prefix: batch[0]?.key ?? "" }, 1);
    if (latest === undefined) return undefined;

    const rows = await read({ request: latest.Index, values: true }, Infinity);
    const isRecorded = ({ key, entry }: Change): boolean =>
      rows.some(({ Name, Previous }) => Name === key && Previous?.Index === entry?.ModifyIndex);
    return rows.length === batch.length && batch.every(isRecorded) ? latest.Index : undefined;
  } catch (error) {
    // The sync has succeeded, so a failure to read the history only costs the hint.
    if (error instanceof Failure) return undefined;
    throw error;
  }
}
