/** Transactions (`/v1/txn`). */
import type { ApiTxnOp, KVTxnOp, TxnError, TxnResult } from "../endpoints.ts";
import type { Options } from "../request.ts";
import type { Transport } from "../transport.ts";
import { formatFlags, KvEntry, type Flags, type Value } from "./kv.ts";

/** One operation of a transaction: on a key, a node, a service or a check. */
export type Operation =
  | Omit<ApiTxnOp, "KV">
  | {
      /** An operation on a key. */
      readonly KV: Omit<KVTxnOp, "Value" | "Flags"> &
        Readonly<{
          /** The operation, such as `set`, `cas`, `get` or `delete`. */
          Verb: string;
          /** The value to write, without base64. */
          Value?: Value;
          /** The number to store with the key. */
          Flags?: Flags;
        }>;
    };
/** The record that an operation of a transaction has read or written. */
export type OperationResult = Omit<TxnResult, "KV"> & {
  /** The entry, if the operation concerns a key. */
  readonly KV?: KvEntry;
};

/**
 * The end of a transaction. If an operation fails, none is applied, and `errors` has the failed
 * ones.
 */
export type TxnOutcome =
  | Readonly<{
      /** All operations were applied. */
      kind: "done";
      /** The records that the operations have read or written, in their order. */
      results: readonly OperationResult[];
    }>
  | Readonly<{
      /** No operation was applied. */
      kind: "refused";
      /** The position and the error of each operation that has failed. */
      errors: readonly TxnError[];
    }>;

export async function runTxn(
  transport: Transport,
  operations: readonly Operation[],
  options: Options<"PUT /v1/txn"> = {},
): Promise<TxnOutcome> {
  const { status, value } = await transport.call("PUT /v1/txn", {
    ...options,
    // As text, because `JSON.stringify` cannot write a bigint.
    body: `[${operations.map(encodeOperation).join()}]` as never,
  });
  if (status === 409) return { kind: "refused", errors: value.Errors ?? [] };
  return { kind: "done", results: (value.Results ?? []).map(decodeResult) };
}

function encodeOperation(operation: Operation): string {
  if (!("KV" in operation)) return JSON.stringify(operation);
  const { Value, Flags = 0, ...rest } = operation.KV;
  const KV = Value === undefined ? rest : { ...rest, Value: encodeBase64(Value) };
  return `{"KV":{"Flags":${formatFlags(Flags)},${JSON.stringify(KV).slice(1)}}`;
}

function decodeResult({ KV, ...rest }: TxnResult): OperationResult {
  return KV ? { ...rest, KV: new KvEntry(KV) } : rest;
}

function encodeBase64(value: Value): string {
  const bytes = typeof value === "string" ? new TextEncoder().encode(value) : value;
  // Byte by byte, because the number of arguments of a call is limited.
  return btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""));
}
