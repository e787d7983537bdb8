/** The `cas` parameter of the writes for which Consul has none. */
import { parseUint } from "../encoding/go/index.ts";
import type { Conditional } from "../rpc/index.ts";
import { toIndex } from "./query-options.ts";
import { badRequest, type HttpRequest } from "./request.ts";
import type { Parameters } from "./route.ts";

export const CAS_PARAMETERS: Parameters = {
  cas: {
    description:
      "Check-and-set: makes the change only if the record's `ModifyIndex` equals this number. For a replicated record, read and write in the primary datacenter. An agent that runs Consul or Rollcall 3 ignores this parameter, and such a leader causes an error.",
    type: "integer",
  },
};

export const CAS_RESPONSES = {
  409: { description: "The record's `ModifyIndex` doesn't match `cas`; nothing was changed" },
};

/**
 * Returns a record with the index that `?cas` expects, and the argument that makes the leader
 * compare it.
 *
 * @throws {RollcallError} `request/bad`
 */
export function withCas<T extends { readonly ModifyIndex: number }>(
  { query }: HttpRequest,
  record: T,
): readonly [T, Conditional] {
  if (!query.has("cas")) return [record, {}];
  const { value } = parseUint(query.get("cas"));
  if (value === undefined) throw badRequest("Invalid cas");
  return [{ ...record, ModifyIndex: toIndex(value) }, { isConditional: true }];
}
