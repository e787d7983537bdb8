/** The Undo of a write to a config entry, an intention or a query. It is `rollcall undo`. */
import type { Client } from "@rollcall/client";
import { resultOfPlan, type Undo } from "./result.ts";

/**
 * Returns the Undo of the write, or undefined if the history does not show which request that was.
 *
 * @param name the record's ID if it has one, or else its name in the history
 */
type FindUndo = (
  kind: "config-entry" | "intention" | "query",
  name: string,
) => Promise<Undo | undefined>;

/**
 * Notes where the history ends before a write, because the response to a write has no index. It
 * never throws.
 *
 * @param dc the datacenter that applies the write
 * @returns undefined if the servers have no history
 */
export async function prepareUndo(api: Client, dc: string): Promise<FindUndo | undefined> {
  const latest = await api
    .call("GET /v1/history", { dc, since: "1s", limit: 1 })
    .catch(() => undefined);
  if (!latest?.value.Server) return undefined;

  return async (kind, name) => {
    const request = { dc, kind, after: Number(latest.index), limit: 1000 };
    const page = await api.history.list(request).catch(() => undefined);
    const [own, other] = (page?.Changes ?? []).filter(
      ({ ID, Name }) => (ID || Name).toLowerCase() === name.toLowerCase(),
    );
    if (own === undefined || other !== undefined || page?.Next !== "") return undefined;
    return async ({ planner }) =>
      resultOfPlan(await planner.apply(await planner.planUndo(own.Index, { dc })), "");
  };
}
