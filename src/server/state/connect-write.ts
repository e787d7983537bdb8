/**
 * Log commands of the service mesh: 12 Intention, 13 ConnectCA, 21 ConnectCALeaf, 22 ConfigEntry and
 * 30 FederationState (Consul: agent/consul/state).
 */
import { validateConfigEntryChange } from "../../connect/config-entries/index.ts";
import { LimitError, refused } from "../../errors/index.ts";
import { intentionText, isConfigEntryKind, type OpaqueRecord } from "../../model/index.ts";
import { foldCase } from "./keys.ts";
import { getIndex, getRecord, getRecords, getText } from "./opaque-record.ts";
import { CA_CONFIG_KEY } from "./opaque-tables.ts";
import { ReadView } from "./read-view.ts";
import { decodeIntention, decodeStoredEntry } from "./record-decoder.ts";
import { indexRow } from "./tables.ts";
import type { WriteTx } from "./write-tx.ts";

export function applyIntention(tx: WriteTx, request: OpaqueRecord): null {
  const intention = getRecord(request, "Intention");
  const op = getText(request, "Op");
  if (op === "create" || op === "update") putIntention(tx, intention);
  else if (op === "delete") tx.deleteOpaque("intentions", foldCase(getText(intention, "ID")));
  else throw refused(`Invalid Intention operation '${op}'`);
  return null;
}

function putIntention(tx: WriteTx, intention: OpaqueRecord): void {
  if (getText(intention, "ID") === "") throw refused("Missing Intention ID");
  const table = tx.tables.opaque.intentions;
  const key = table.keyOf(intention);
  const known = table.get(key);
  const [sourceAndDestination = ""] = table.indexKeysOf("secondary", intention);
  const duplicate = table.index("secondary").get(sourceAndDestination);
  if (duplicate !== undefined && table.keyOf(duplicate) !== key) {
    throw refused(`duplicate intention found: ${intentionText(decodeIntention(duplicate))}`);
  }
  tx.putOpaque("intentions", {
    ...intention,
    ...(known === undefined ? {} : { CreatedAt: known["CreatedAt"] ?? null }),
    Meta: intention["Meta"] ?? {},
    Precedence: BigInt(precedence(intention)),
  });
}

/** Exact names take precedence over wildcards, in the destination first, then in the source. */
function precedence(intention: OpaqueRecord): number {
  const destination = exactParts(intention, "DestinationNS", "DestinationName");
  const source = exactParts(intention, "SourceNS", "SourceName");
  return 3 + 3 * destination - (2 - source);
}

/** Returns 0 for a wildcard namespace, 1 for a wildcard name, 2 for an exact name. */
function exactParts(intention: OpaqueRecord, namespace: string, name: string): number {
  if (getText(intention, namespace) === "*") return 0;
  return getText(intention, name) === "*" ? 1 : 2;
}

const ROOTS = "connect-ca-roots";
const PROVIDER = "connect-ca-builtin";
const LEAVES = "connect-ca-leaf-certs";

/** @returns for conditional operations whether they were applied; for `increment-provider-serial` the serial number */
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
      return (
        setCaRoots(tx, request) &&
        compareAndSetCaConfig(tx, getRecord(request, "Config"), tx.index + 1)
      );
    case "increment-provider-serial":
      return nextSerial(tx);
    default:
      throw refused(`Invalid CA operation '${op}'`);
  }
}

/** @returns the index after which agents request new leaf certificates */
export function applyConnectCaLeaf(tx: WriteTx, request: OpaqueRecord): number {
  const op = getText(request, "Op");
  if (op !== "increment-index") throw refused(`Invalid CA Leaf operation '${op}'`);
  tx.bump(LEAVES);
  return tx.index;
}

function setCaConfig(tx: WriteTx, config: OpaqueRecord): boolean | null {
  if (getIndex(config, "ModifyIndex") > 0) return compareAndSetCaConfig(tx, config, tx.index);
  putCaConfig(tx, config, tx.index);
  return null;
}

function compareAndSetCaConfig(tx: WriteTx, config: OpaqueRecord, index: number): boolean {
  const known = tx.tables.opaque.caConfig.get(CA_CONFIG_KEY) ?? {};
  if (getIndex(known, "ModifyIndex") !== getIndex(config, "ModifyIndex")) return false;
  putCaConfig(tx, config, index);
  return true;
}

/** A configuration without a ClusterID leaves the cluster's ID unchanged. */
function putCaConfig(tx: WriteTx, config: OpaqueRecord, index: number): void {
  const known = tx.tables.opaque.caConfig.get(CA_CONFIG_KEY);
  const ClusterID = getText(config, "ClusterID") || (known?.["ClusterID"] ?? "");
  tx.putOpaque("caConfig", { ...config, ClusterID }, index);
}

function setCaRoots(tx: WriteTx, request: OpaqueRecord): boolean {
  const roots = getRecords(request, "Roots");
  if (roots.filter((root) => root["Active"] === true).length !== 1) {
    throw refused("there must be exactly one active CA root");
  }
  if ((tx.tables.indexes.get(ROOTS) ?? 0) !== getIndex(request, "Index")) return false;
  const table = tx.tables.opaque.caRoots;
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

/** Kinds that configure which services a gateway exposes. */
const GATEWAY_KINDS: ReadonlySet<string> = new Set(["ingress-gateway", "terminating-gateway"]);

/** @returns whether an upsert was applied; null for a delete */
export function applyConfigEntry(tx: WriteTx, request: OpaqueRecord): boolean | null {
  const entry = getRecord(request, "Entry");
  const table = tx.tables.opaque.configEntries;
  const key = table.keyOf(entry);
  const op = getText(request, "Op");
  if (op !== "upsert" && op !== "upsert-cas" && op !== "delete") {
    throw refused(`invalid config entry operation type: ${op}`);
  }
  const known = table.get(key);
  if (op === "delete") {
    if (known === undefined) return null;
    requireValidChange(tx, request);
    tx.deleteOpaque("configEntries", key);
  } else {
    const knownIndex = getIndex(known ?? {}, "ModifyIndex");
    if (op === "upsert-cas" && knownIndex !== getIndex(entry, "ModifyIndex")) return false;
    requireValidChange(tx, request);
    tx.putOpaque("configEntries", entry);
  }
  if (GATEWAY_KINDS.has(getText(entry, "Kind"))) tx.bump(indexRow.gatewayServices);
  return op === "delete" ? null : true;
}

/**
 * Refuses a change that contradicts the other entries, as Consul's state machine does: its leader proposes such commands. A Rollcall
 * leader validates before it proposes, with pauses, and shows this by a request without a datacenter.
 */
function requireValidChange(tx: WriteTx, request: OpaqueRecord): void {
  const entry = getRecord(request, "Entry");
  const kind = getText(entry, "Kind");
  if (getText(request, "Datacenter") === "" || !isConfigEntryKind(kind)) return;
  const next = getText(request, "Op") === "delete" ? undefined : decodeStoredEntry(entry);
  const change = { kind, name: getText(entry, "Name"), next };
  try {
    Array.from(validateConfigEntryChange(new ReadView(tx.tables).configEntries, change));
  } catch (error) {
    if (!(error instanceof LimitError)) throw error;
  }
}

/** @returns true for an upsert, null for a delete */
export function applyFederationState(tx: WriteTx, request: OpaqueRecord): true | null {
  const state = getRecord(request, "State");
  const op = getText(request, "Op");
  if (op === "delete") {
    tx.deleteOpaque("federationStates", foldCase(getText(state, "Datacenter")));
    return null;
  }
  if (op !== "upsert") throw refused(`invalid federation state operation type: ${op}`);
  if (getText(state, "Datacenter") === "") throw refused("missing datacenter on federation state");
  // Only a replicated state has the primary datacenter's index already.
  const primary = state["PrimaryModifyIndex"];
  const PrimaryModifyIndex =
    typeof primary === "bigint" && primary > 0n ? primary : BigInt(tx.index);
  tx.putOpaque("federationStates", { ...state, PrimaryModifyIndex });
  return true;
}
