/** The steps that change keys, and the transactions that make them with check-and-set. */
import { classifyError } from "../classify-error.ts";
import { ApiError } from "../errors.ts";
import { Kv, type KvEntry } from "../resources/kv.ts";
import { runTxn, type Operation } from "../resources/txn.ts";
import { wallMsOf } from "../runtime.ts";
import type { Transport } from "../transport.ts";
import { countOf, type KeyContent, type Plan, type PlanOptions, type Write } from "./plan.ts";

const TXN_OPS_MAX = 128;
/** The default of `txn_max_req_len`. */
const TXN_MAX_BYTES = 512 * 1024;
/** The JSON of an operation without its key and value. */
const OP_MAX_BYTES = 150;

/** Returns the step that gives a key this content, or without content deletes it. */
export function keyStep(
  name: string,
  current: KvEntry | undefined,
  wanted: Omit<KeyContent, "Key"> | undefined,
): Write {
  return {
    kind: "key",
    name,
    id: "",
    current: current?.Value,
    restored: wanted?.Value,
    currentFlags: current?.exactFlags ?? 0n,
    restoredFlags: wanted?.exactFlags ?? 0n,
    currentExpiresAt: current?.ExpiresAt,
    restoredExpiresAt: wanted?.ExpiresAt,
    modifyIndex: current?.ModifyIndex ?? 0,
  };
}

/** Returns the two steps that move a key. */
export const moveSteps = (write: Write, original: KvEntry): readonly Write[] =>
  [write, keyStep(original.Key, original, undefined)].map((step) => ({
    ...step,
    movedKey: original.Key,
  }));

/** Groups steps into writes. Keys come first, and the two steps of a move stay together. */
export function planOf(steps: readonly Write[], call: PlanOptions): Plan {
  const units: Write[][] = [];
  for (const step of steps.filter(({ kind }) => kind === "key")) {
    const last = units.at(-1);
    const isPartner = step.movedKey !== undefined && last?.[0]?.movedKey === step.movedKey;
    if (isPartner && measure([...last, step])[1] <= TXN_MAX_BYTES) last.push(step);
    else units.push([step]);
  }
  const writes = [
    ...inTransactions(units, measure).map((part) => part.flat()),
    ...steps.filter(({ kind }) => kind !== "key").map((step) => [step]),
  ];

  const isAtomic = writes.length <= 1;
  const warning = `This is not atomic: it needs ${writes.length} writes. If it is interrupted, repeat it.`;
  const warnings = isAtomic ? [] : [warning];
  return { steps, leftOut: [], skipped: [], isAtomic, warnings, writes, call, continues: false };
}

/**
 * Makes the steps of keys at once.
 *
 * @returns the steps whose keys have changed: then none was made
 */
export async function writeKeys(
  transport: Transport,
  steps: readonly Write[],
  call: PlanOptions,
): Promise<readonly Write[]> {
  const [{ name, restored, restoredFlags, restoredExpiresAt, modifyIndex }] = steps as [Write];
  // The largest values do not fit into a transaction, which has them in base64.
  if (restored !== undefined && sizeOf(name, restored) > TXN_MAX_BYTES) {
    const options = { ...call, flags: restoredFlags, expiresAt: restoredExpiresAt };
    const seen = { ModifyIndex: modifyIndex };
    return (await new Kv(transport).cas(name, restored, seen, options)) ? [] : steps;
  }

  const operations = steps.map(operationsOf);
  const outcome = await runTxn(transport, operations.flat(), call);
  if (outcome.kind === "done") return [];

  const other = outcome.errors.find(({ What }) => !isConditionFailed(What));
  if (other !== undefined || outcome.errors.length === 0) throw txnError(other?.What);
  const owners = steps.flatMap((step, at) => (operations[at] ?? []).map(() => step));
  return [...new Set(outcome.errors.flatMap(({ OpIndex }) => owners[OpIndex] ?? []))];
}

function operationsOf(step: Write): readonly Operation[] {
  const { name: Key, modifyIndex: Index, restored: Value, restoredExpiresAt: ExpiresAt } = step;
  if (Value !== undefined) {
    const expiry = ExpiresAt === undefined ? {} : { ExpiresAt };
    return [{ KV: { Verb: "cas", Key, Index, Value, Flags: step.restoredFlags, ...expiry } }];
  }
  if (step.movedKey === undefined) return [{ KV: { Verb: "delete-cas", Key, Index } }];
  // `delete-cas` accepts a missing key, so a move would bring a deleted key back under a new name.
  return [{ KV: { Verb: "check-index", Key, Index } }, { KV: { Verb: "delete", Key } }];
}

function isConditionFailed(text: string): boolean {
  const { reason } = classifyError(text);
  return reason === "index-stale" || reason === "key-condition-failed";
}

type Size = readonly [operationCount: number, sizeBytes: number];

function measure(steps: readonly Write[]): Size {
  let [total, sizeBytes] = [0, 0];
  for (const step of steps) {
    const count = operationsOf(step).length;
    total += count;
    sizeBytes += count * sizeOf(step.name, step.restored);
  }
  return [total, sizeBytes];
}

/** Divides items so that each part fits into a transaction. An item that is too large is alone. */
export function inTransactions<T>(items: readonly T[], sizeOfItem: (item: T) => Size): T[][] {
  const parts: T[][] = [];
  let [count, sizeBytes] = [Infinity, Infinity];
  for (const item of items) {
    const [ownCount, ownBytes] = sizeOfItem(item);
    [count, sizeBytes] = [count + ownCount, sizeBytes + ownBytes];
    if (count > TXN_OPS_MAX || sizeBytes > TXN_MAX_BYTES) {
      parts.push([]);
      [count, sizeBytes] = [ownCount, ownBytes];
    }
    parts.at(-1)?.push(item);
  }
  return parts;
}

/** JSON needs up to six bytes for a character, and four for three bytes of a value. */
export const sizeOf = (key: string, value?: Uint8Array): number =>
  OP_MAX_BYTES + 6 * key.length + (4 * (value?.length ?? 0)) / 3;
export const txnError = (text = ""): ApiError => new ApiError(409, text, "PUT /v1/txn");

/** JSON replaces bytes that are not UTF-8, so the name would be that of another key. */
export const hasInvalidBytes = (name: string): boolean => /[\ufffd\p{Surrogate}]/u.test(name);

export const hasExpired = (transport: Transport, { ExpiresAt }: Partial<KeyContent>): boolean =>
  ExpiresAt !== undefined && ExpiresAt <= wallMsOf(transport.runtime);
export const describeExpired = (count: number): readonly string[] =>
  count === 0 ? [] : [`${countOf(count, "key")} would have expired by now, and won't be restored.`];
