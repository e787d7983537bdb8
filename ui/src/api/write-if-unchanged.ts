import { ApiError } from "@rollcall/client";
import { classifyError } from "../../../src/errors/index.ts";

/**
 * Sends a write with check-and-set. An old leader cannot check the index, so the write is then
 * sent without it. Callers must therefore compare the index just before.
 *
 * @throws {Error} with the text `conflict`, if another client has changed the record
 */
export async function writeIfUnchanged<T>(
  index: number,
  conflict: string,
  send: (options: { readonly cas?: number }) => Promise<T>,
): Promise<T> {
  try {
    return await send({ cas: index });
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    const { reason, primaryDatacenter } = classifyError(error.message);
    if (reason === "method-unknown") return await send({});
    const isStale = reason === "index-stale" && primaryDatacenter === undefined;
    throw isStale ? new Error(conflict, { cause: error }) : error;
  }
}
