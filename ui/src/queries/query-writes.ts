/** Writes of prepared queries, which never overwrite another change. */
import type { Client, PreparedQuery } from "@rollcall/client";
import { writeIfUnchanged } from "../api/write-if-unchanged.ts";

/**
 * Sends a write with check-and-set.
 *
 * @param seen the version that the user has seen
 * @throws {Error} with the text `conflict`, if the query has another version
 */
export async function writeQuery(
  api: Client,
  seen: PreparedQuery,
  conflict: string,
  send: (options: { readonly cas?: number }) => Promise<void>,
): Promise<void> {
  if ((await api.query.get(seen.ID))?.ModifyIndex !== seen.ModifyIndex) throw new Error(conflict);
  await writeIfUnchanged(seen.ModifyIndex, conflict, send);
}
