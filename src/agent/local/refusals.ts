/** The errors with which servers refuse the write of one record. */
import { reasonOf, RollcallError } from "../../errors/index.ts";
import { isOutage } from "../../rpc/index.ts";

/**
 * Returns the error of a call that concerns only its record, or undefined.
 *
 * @throws an outage, which concerns all records
 */
export async function refusalOf(call: Promise<void>): Promise<unknown> {
  try {
    await call;
    return undefined;
  } catch (error) {
    if (isOutage(error)) throw error;
    return error;
  }
}

export function setRefusal(refusals: Map<string, unknown>, id: string, refusal: unknown): void {
  if (refusal === undefined) refusals.delete(id);
  else refusals.set(id, refusal);
}

/** Whether the catalog does not have the record that a call deregisters. */
export function isUnknownRecord(refusal: unknown, kind: "service" | "check"): boolean {
  return reasonOf(refusal) === `${kind}-missing`;
}

export function isForbidden(refusal: unknown): boolean {
  return refusal instanceof RollcallError && refusal.code === "request/forbidden";
}

export function isStorageFull(refusal: unknown): boolean {
  return refusal instanceof RollcallError && refusal.code === "storage/full";
}

/** Whether the servers will refuse the record until an operator acts. */
export const isLasting = (refusal: unknown): boolean =>
  isForbidden(refusal) || isStorageFull(refusal);
