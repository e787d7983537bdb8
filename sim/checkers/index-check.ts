/** Compares each table of a state store with its indexes. */
import { isDeepStrictEqual } from "node:util";
import { Table } from "../../src/server/state/table.ts";
import type { Tables } from "../../src/server/state/tables.ts";
import { Violation } from "./invariants.ts";

/**
 * Checks each table of a server's state store against its indexes.
 *
 * @throws {Violation} if an index, a count, a queue or the size of a table does not follow from its
 *   records
 */
export function assertIndexesMatch(server: string, tables: Tables): void {
  for (const [name, table] of Object.entries(tables)) {
    const part = table instanceof Table ? table.findMismatch(isDeepStrictEqual) : undefined;
    if (part === undefined) continue;
    throw new Violation(`on ${server}, "${part}" of the table ${name} differs from its records`);
  }
  for (const [peer, catalog] of tables.imported) assertIndexesMatch(`${server}/${peer}`, catalog);
}
