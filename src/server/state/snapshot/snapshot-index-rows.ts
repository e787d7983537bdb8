/**
 * The names of index rows in snapshots. Consul 1.16 has the rows of the catalog once for each peer,
 * as `peer.NAME:ROW`, where `~` is the local cluster. The state store has one index table for each
 * catalog, whose names have no such prefix. Old snapshots have none either.
 */
import { foldCase } from "../keys.ts";
import { indexRow, tablesOfPeer, type Tables } from "../tables.ts";

const OF_PEER = /^peer\.([^:]*):(.*)$/s;
const OF_CATALOG = /^(nodes$|services$|checks$|service\.|service_kind\.|service_last_extinction$)/;
/**
 * Matches the index rows that the store does not update. It must not write them back into a
 * snapshot, so that a Consul server derives them from the records.
 */
const DERIVED =
  /^(node\.|node_last_extinction$|kind_service_names|mesh-topology$|service-virtual-ips\.)/;

export function* indexRowsOf(tables: Tables): Generator<readonly [name: string, value: number]> {
  for (const [row, value] of tables.indexes.entries()) {
    // Consul's snapshots omit this row: a restore derives it from the Autopilot configuration.
    if (row === indexRow.autopilot) continue;
    yield [OF_CATALOG.test(row) ? `peer.~:${row}` : row, value];
  }
  for (const [peer, { indexes }] of tables.imported) {
    for (const [row, value] of indexes.entries()) yield [`peer.${peer}:${row}`, value];
  }
}

/**
 * Sets a row to a value from a snapshot, which overrides the one that was derived from the records.
 */
export function restoreIndexRow(tables: Tables, name: string, value: number): void {
  const [, peer, row = name] = OF_PEER.exec(name) ?? [];
  if (DERIVED.test(row)) return;
  if (peer === undefined) tables.indexes.set(row, value);
  else {
    const { indexes } = tablesOfPeer(tables, peer === "~" ? "" : peer);
    indexes.set(foldCase(row), value);
  }
}
