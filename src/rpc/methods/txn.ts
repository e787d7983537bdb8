/** Txn: several operations that succeed or fail together. */
import {
  list,
  msgpackCodec,
  repeated,
  requireLocalRecords,
  struct,
  TxnError,
  TxnOp,
  TxnRequest,
  TxnResponse,
  TxnResult,
} from "../../model/index.ts";
import {
  answer,
  convertedQueryArgs,
  method,
  query,
  requestArgs,
  unconvertedReply,
} from "./method.ts";
import { toQuery, type QueryOptions } from "./query.ts";
import { READ, WRITE } from "./traits.ts";

export interface Transaction {
  readonly Datacenter: string;
  readonly Token?: string;
  readonly Ops: readonly TxnOp[];
  /** Whether a key has `ExpiresAt`, which Consul would drop without an error. */
  readonly hasExpiry?: boolean;
}

/**
 * Returns the operations of a transaction, which must all concern records of this cluster.
 *
 * @throws {RollcallError} `request/bad` for a record of a peer
 */
function localOps(ops: TxnRequest["Ops"]): readonly TxnOp[] {
  for (const { Node, Service, Check } of ops ?? []) {
    requireLocalRecords([Node?.Node, Service?.Service, Check?.Check]);
  }
  return ops ?? [];
}

export const TXN = {
  /** The response lists an error for each operation that failed; then nothing was written. */
  "Txn.Apply": method<Transaction, TxnResponse>({
    ...WRITE,
    returnsServices: "of-transaction",
    timer: "txn.apply",
    variant: { name: "Txn.ApplyExpiring", flag: "hasExpiry" },
    args: {
      ...requestArgs(TxnRequest),
      fromWire: (wire: TxnRequest) => ({ ...wire, Ops: localOps(wire.Ops) }),
    },
    reply: unconvertedReply(
      msgpackCodec(
        struct("TxnResponse", { ...TxnResponse.properties, Results: repeated(list(TxnResult)) }),
      ),
    ),
  }),
  /** Runs a transaction whose operations only read. It is not a blocking query. */
  "Txn.Read": query<QueryOptions & { readonly Ops: readonly TxnOp[] }, TxnResponse>({
    ...READ,
    returnsServices: "of-transaction",
    hasLargeArgs: true,
    timer: "txn.read",
    args: convertedQueryArgs(
      { Ops: list(TxnOp) },
      {
        toWire: ({ Ops }) => ({ Ops }),
        // A transaction never blocks.
        fromWire: (wire) => ({ ...toQuery(wire), MinQueryIndex: 0, Ops: localOps(wire.Ops) }),
      },
    ),
    reply: answer(
      { Results: list(TxnResult), Errors: list(TxnError) },
      {
        keepsZeroIndex: true,
        toWire: ({ Results, Errors }) => ({ Results, Errors }),
        fromWire: ({ Results, Errors }) => ({ Results, Errors }),
      },
    ),
  }),
};
