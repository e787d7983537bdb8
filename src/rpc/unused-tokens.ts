/**
 * What an agent has cached for an unused token stays for the next outage, unless the token was
 * deleted. The sweeps of such caches ask the servers about that, at growing intervals.
 */
import { RollcallError } from "../errors/index.ts";
import { DEFAULT_QUERY } from "./methods/query.ts";
import type { Delegate } from "./methods/table.ts";

/** The largest number of sweeps between two questions about an unused token: about a day. */
const CHECK_SWEEPS_MAX = 720;

/** Whether to ask about a token: in the 2nd, 4th, 8th sweep and so on after its last use. */
export function isTokenCheckDue(idleSweeps: number): boolean {
  if (idleSweeps >= CHECK_SWEEPS_MAX) return idleSweeps % CHECK_SWEEPS_MAX === 0;
  return idleSweeps > 1 && Number.isInteger(Math.log2(idleSweeps));
}

/**
 * Asks the leader. `IsRefresh` keeps the question from counting as a use of the token.
 *
 * @throws {RollcallError} the error of the servers, which proves nothing
 */
export async function isTokenDeleted(
  delegate: Delegate,
  Datacenter: string,
  secret: string,
): Promise<boolean> {
  const query = { ...DEFAULT_QUERY, Datacenter, Token: secret, IsRefresh: true };
  try {
    const args = { ...query, TokenID: secret, TokenIDType: "secret" } as const;
    return (await delegate.call("ACL.TokenRead", args)).value.Token === null;
  } catch (error) {
    if (error instanceof RollcallError && error.code === "request/forbidden") return true;
    throw error;
  }
}
