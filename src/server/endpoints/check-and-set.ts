/**
 * Check-and-set for records whose log commands have none. The leader compares the index, so each
 * caller must be in the record's queue of `afterOtherWrites`. Otherwise a write that is proposed
 * but not yet applied could come between the comparison and the caller's own write.
 */
import { RollcallError } from "../../errors/index.ts";

type Indexed = Readonly<{ ModifyIndex: number }>;

/**
 * Checks that the stored record has the index of the given one. A missing record has the index 0.
 *
 * @throws {RollcallError} `request/conflict`
 */
export function requireIndex(noun: string, stored: Indexed | undefined, given: Indexed): void {
  if ((stored?.ModifyIndex ?? 0) === given.ModifyIndex) return;
  throw new RollcallError("request/conflict", `failed to set the ${noun}, index is stale`);
}
