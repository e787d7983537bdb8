/** Log commands 22 ConfigEntry and 30 FederationState (Consul: agent/consul/state/config_entry.go, federation_state.go). */
import { validateConfigEntryChange } from "../../connect/config-entries/index.ts";
import { LimitError, refused } from "../../errors/index.ts";
import { isConfigEntryKind, type OpaqueRecord } from "../../model/index.ts";
import { foldCase } from "./keys.ts";
import { getIndex, getRecord, getText } from "./opaque-record.ts";
import { ReadView } from "./read-view.ts";
import { decodeStoredEntry } from "./record-decoder.ts";
import { indexRow } from "./tables.ts";
import type { WriteTx } from "./write-tx.ts";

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
    deleteConfigEntry(tx, known);
  } else {
    const knownIndex = getIndex(known ?? {}, "ModifyIndex");
    if (op === "upsert-cas" && knownIndex !== getIndex(entry, "ModifyIndex")) return false;
    requireValidChange(tx, request);
    putConfigEntry(tx, entry);
  }
  return op === "delete" ? null : true;
}

/** Stores an entry, and updates what follows from it. Does not validate it. */
export function putConfigEntry(tx: WriteTx, entry: OpaqueRecord): void {
  if (GATEWAY_KINDS.has(getText(entry, "Kind"))) tx.bump(indexRow.gatewayServices);
  tx.putOpaque("configEntries", entry);
}

/** Deletes a stored entry, and updates what follows from it. */
export function deleteConfigEntry(tx: WriteTx, entry: OpaqueRecord): void {
  if (GATEWAY_KINDS.has(getText(entry, "Kind"))) tx.bump(indexRow.gatewayServices);
  tx.deleteOpaque("configEntries", tx.tables.opaque.configEntries.keyOf(entry));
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
