/**
 * Operations on keys that have no path (`isRedirectedKey`). The body of a transaction (Consul HTTP
 * API, "Transactions") can contain any key.
 */
import {
  ApiTxnOps,
  isRedirectedKey,
  jsonDecoder,
  jsonEncoder,
  TxnResponse,
  type DirEntry,
} from "../../model/index.ts";
import { unexpectedStatus, type ApiClient } from "../api/api-client.ts";
import { Failure } from "../command.ts";

const encodeOps = jsonEncoder(ApiTxnOps);
const decodeResponse = jsonDecoder(TxnResponse, { unknown: "ignore" });

/**
 * Checks that a key can be watched with a blocking query.
 *
 * @throws {Failure} if the key has no path: transactions cannot wait for changes
 */
export function checkCanWaitFor(key: string): void {
  if (!isRedirectedKey(key)) return;
  throw new Failure(
    `Cannot wait for changes of ${key}: the HTTP API does not support this for keys with "//", "." or "..". Use another key.`,
  );
}

type KeyOp = NonNullable<NonNullable<NonNullable<ApiTxnOps>[number]>["KV"]>;

/** Matches the errors of operations whose condition is not met, and of `get` for an unknown key. */
const CONDITION_FAILED =
  /^(?:failed to (?:set|delete|lock|unlock) key |failed (?:to check index, |index check for )|key ".*" doesn't exist$)/s;

/**
 * Runs a transaction that consists of one KV operation.
 *
 * @returns the entries in the result, or undefined if the condition of the operation is not met
 */
export async function runKeyOperation(
  api: ApiClient,
  op: Pick<KeyOp, "Verb" | "Key"> & Partial<KeyOp>,
): Promise<readonly DirEntry[] | undefined> {
  const { entries, failed } = await runKeyOperations(api, [op]);
  return failed.length > 0 ? undefined : entries;
}

/**
 * Runs operations in one transaction.
 *
 * @returns the entries in the results, and the positions of the operations whose conditions are not
 *   met: then none had an effect
 */
export async function runKeyOperations(
  api: ApiClient,
  ops: readonly (Pick<KeyOp, "Verb" | "Key"> & Partial<KeyOp>)[],
): Promise<{ readonly entries: readonly DirEntry[]; readonly failed: readonly number[] }> {
  const request = encodeOps(
    ops.map((op) => {
      const KV = {
        Value: null,
        Flags: 0n,
        Index: 0n,
        Session: "",
        Namespace: "",
        Partition: "",
        ...op,
      };
      return { KV, Node: null, Service: null, Check: null };
    }),
  );
  const { status, body } = await api.send({ method: "PUT", path: "/v1/txn", body: request });
  if (status === 200) {
    const results = decodeResponse(body).Results ?? [];
    return { entries: results.flatMap((result) => result.KV ?? []), failed: [] };
  }
  const errors = status === 409 ? (decodeResponse(body).Errors ?? []) : [];
  const unexpected = errors.find(({ What }) => !CONDITION_FAILED.test(What));
  if (errors.length > 0 && unexpected === undefined) {
    return { entries: [], failed: errors.map(({ OpIndex }) => OpIndex) };
  }
  throw unexpectedStatus(status, unexpected?.What ?? body);
}
