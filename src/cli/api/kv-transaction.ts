/**
 * Transactions on keys (Consul HTTP API, "Transactions"). Commands also use them for single keys
 * that have no path (`isRedirectedKey`), because the body of a transaction can contain any key.
 */
import { unexpectedStatus, type ApiResponse } from "../../api/index.ts";
import { classifyError } from "../../errors/index.ts";
import { ApiTxnOps, jsonEncoder, type DirEntry } from "../../model/index.ts";
import type { ApiClient } from "./api-client.ts";
import { withExpiry } from "./with-expiry.ts";

const encodeOps = jsonEncoder(ApiTxnOps);

type KeyOp = NonNullable<NonNullable<NonNullable<ApiTxnOps>[number]>["KV"]>;
export type KeyOperation = Pick<KeyOp, "Verb" | "Key"> & Partial<KeyOp>;

/** The outcome of a transaction. */
interface KeyResults {
  readonly entries: readonly DirEntry[];
  /** The positions of the operations whose conditions are not met. Then none had an effect. */
  readonly failed: readonly number[];
}

/** Whether an operation has failed because its condition is not met, or its key is unknown. */
function isConditionFailed(error: string): boolean {
  const { reason } = classifyError(error);
  return reason === "index-stale" || reason === "key-condition-failed";
}

/**
 * Runs a transaction that consists of one KV operation.
 *
 * @returns the entries in the result, or undefined if the condition of the operation is not met
 */
export async function runKeyOperation(
  api: ApiClient,
  op: KeyOperation,
): Promise<readonly DirEntry[] | undefined> {
  const { entries, failed } = await runKeyOperations(api, [op]);
  return failed.length > 0 ? undefined : entries;
}

/** Runs operations in one transaction. */
export async function runKeyOperations(
  api: ApiClient,
  ops: readonly KeyOperation[],
): Promise<KeyResults> {
  const body = encodeKeyOperations(ops);
  return decodeKeyResults(await api.request("PUT /v1/txn", { body }));
}

/** Returns the body of a transaction. */
export function encodeKeyOperations(ops: readonly KeyOperation[]): string {
  const defaults = {
    Value: null,
    Flags: 0n,
    Index: 0n,
    Session: "",
    ExpiresAt: 0,
    Namespace: "",
    Partition: "",
  };
  return encodeOps(
    ops.map((op) => ({ KV: { ...defaults, ...op }, Node: null, Service: null, Check: null })),
  );
}

/**
 * Decodes the response to a transaction.
 *
 * @throws {RollcallError} for any failure other than a condition that is not met
 */
export function decodeKeyResults(response: ApiResponse<"PUT /v1/txn">): KeyResults {
  const { status, body } = response;
  if (status === 200) {
    const results = response.value().Results ?? [];
    return {
      entries: withExpiry(
        results.flatMap((result) => result.KV ?? []),
        body,
      ),
      failed: [],
    };
  }
  const errors = response.value(409).Errors ?? [];
  const unexpected = errors.find(({ What }) => !isConditionFailed(What));
  if (errors.length > 0 && unexpected === undefined) {
    return { entries: [], failed: errors.map(({ OpIndex }) => OpIndex) };
  }
  throw unexpectedStatus(status, unexpected?.What ?? body);
}
