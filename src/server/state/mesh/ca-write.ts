/** Log commands 13 ConnectCA and 21 ConnectCALeaf (Consul: agent/consul/state/connect_ca.go). */
import { refused } from "../../../errors/index.ts";
import type { OpaqueRecord } from "../../../model/index.ts";
import { hasLegacyKey } from "../legacy/ca-key.ts";
import { getIndex, getRecord, getRecords, getText } from "../opaque-record.ts";
import { CA_CONFIG_KEY, indexRow } from "../tables.ts";
import type { WriteTx } from "../write-tx.ts";

const ROOTS = "connect-ca-roots";
const PROVIDER = "connect-ca-builtin";

/**
 * Applies log command 13, which changes the configuration, the roots or the provider state of the
 * CA.
 *
 * @returns for conditional operations whether they were applied; for `increment-provider-serial`
 *   the serial number
 */
export function applyConnectCa(tx: WriteTx, request: OpaqueRecord): boolean | number | null {
  const op = getText(request, "Op");
  switch (op) {
    case "set-config":
      return setCaConfig(tx, getRecord(request, "Config"));
    case "set-roots":
      return setCaRoots(tx, request);
    case "set-provider-state":
      tx.putOpaque("caProviderStates", getRecord(request, "ProviderState"));
      return true;
    case "delete-provider-state":
      tx.deleteOpaque("caProviderStates", getText(getRecord(request, "ProviderState"), "ID"));
      return true;
    case "set-roots-config":
      return setRootsAndConfig(tx, request);
    case "increment-provider-serial":
      return nextSerial(tx);
    default:
      throw refused(`Invalid CA operation '${op}'`);
  }
}

/**
 * Applies log command 21, which changes no table and only uses up a Raft index.
 *
 * @returns the index of a new certificate
 */
export function applyConnectCaLeaf(tx: WriteTx, request: OpaqueRecord): number {
  const op = getText(request, "Op");
  if (op !== "increment-index") throw refused(`Invalid CA operation '${op}'`);
  return tx.index;
}

function setCaConfig(tx: WriteTx, config: OpaqueRecord): boolean | null {
  if (getIndex(config, "ModifyIndex") === 0) {
    putCaConfig(tx, config, tx.index);
    return null;
  }
  if (compareAndSetCaConfig(tx, config, tx.index)) return true;
  throw refused("ModifyIndex did not match existing");
}

/**
 * Sets the roots and the configuration, each with a compare-and-set of its own. One part can
 * succeed although the other fails.
 */
function setRootsAndConfig(tx: WriteTx, request: OpaqueRecord): boolean {
  const config = getRecord(request, "Config");
  const areRootsSet = setCaRoots(tx, request);
  if (!hasLegacyKey(tx, config)) return compareAndSetCaConfig(tx, config, tx.index);
  // The leader that wrote this command stored the configuration with the command's index plus 1,
  // and its later commands expect that value in their compare-and-set.
  return areRootsSet && compareAndSetCaConfig(tx, config, tx.index + 1);
}

function compareAndSetCaConfig(tx: WriteTx, config: OpaqueRecord, index: number): boolean {
  const known = tx.tables.caConfig.get(CA_CONFIG_KEY) ?? {};
  if (getIndex(known, "ModifyIndex") !== getIndex(config, "ModifyIndex")) return false;
  putCaConfig(tx, config, index);
  return true;
}

/** Stores the CA configuration. One without a `ClusterID` leaves the cluster's ID unchanged. */
function putCaConfig(tx: WriteTx, config: OpaqueRecord, index: number): void {
  const known = tx.tables.caConfig.get(CA_CONFIG_KEY);
  const ClusterID = getText(config, "ClusterID") || (known?.["ClusterID"] ?? "");
  tx.putOpaque("caConfig", { ...config, ClusterID }, index);
}

function setCaRoots(tx: WriteTx, request: OpaqueRecord): boolean {
  const roots = getRecords(request, "Roots");
  if (roots.filter((root) => root["Active"] === true).length !== 1) {
    throw refused("there must be exactly one active CA");
  }
  if ((tx.tables.indexes.get(ROOTS) ?? 0) !== getIndex(request, "Index")) return false;
  if (roots.some((root) => getText(root, "ID") === "")) throw refused("Missing CA Root ID");
  const table = tx.tables.caRoots;
  const keys = new Set(roots.map((root) => table.keyOf(root)));
  for (const old of table.rows.values()) {
    if (!keys.has(table.keyOf(old))) tx.remove(table, table.keyOf(old));
  }
  for (const root of roots) tx.putOpaque("caRoots", root);
  return true;
}

function nextSerial(tx: WriteTx): number {
  const { indexes } = tx.tables;
  const serial = (indexes.get(indexRow.caSerial) ?? indexes.get(PROVIDER) ?? 0) + 1;
  tx.setRow(indexRow.caSerial, serial);
  return serial;
}
