/**
 * Log commands 22 ConfigEntry and 30 FederationState (Consul: agent/consul/state/config_entry.go,
 * federation_state.go).
 */
import type { Steps } from "../../../collections/index.ts";
import { requireValidForConsul } from "../../../mesh/config-entries/index.ts";
import { globalProtocolOf } from "../../../mesh/discovery-chain/index.ts";
import { withCreateTimes } from "../../../mesh/intentions/index.ts";
import { refused, RollcallError } from "../../../errors/index.ts";
import {
  isConfigEntryKind,
  recordOfEntry,
  type OpaqueRecord,
  type ServiceIntentions,
} from "../../../model/index.ts";
import { setGatewayAddresses } from "../catalog/catalog-write.ts";
import { foldCase } from "../keys.ts";
import { getIndex, getRecord, getText } from "../opaque-record.ts";
import { ReadView } from "../read-view.ts";
import { decodeStoredEntry } from "../record-decoder.ts";
import { indexRow } from "../tables.ts";
import {
  assignVirtualIpsOfEntry,
  releaseVirtualIp,
  serviceOfEntry,
} from "../catalog/virtual-ip-write.ts";
import type { WriteTx } from "../write-tx.ts";

/** Kinds that configure which services a gateway exposes. */
const GATEWAY_KINDS: ReadonlySet<string> = new Set(["ingress-gateway", "terminating-gateway"]);

/** Kinds whose `Status` only the controller of API gateways changes. */
const CONTROLLED_KINDS: ReadonlySet<string> = new Set(["api-gateway", "http-route", "tcp-route"]);

const OPS = ["upsert", "upsert-cas", "upsert-with-status-cas", "delete", "delete-cas"];

/**
 * Applies log command 22, which writes or deletes a config entry.
 *
 * @returns whether it was applied; null for `delete`
 */
export function* applyConfigEntry(tx: WriteTx, request: OpaqueRecord): Steps<boolean | null> {
  const entry = getRecord(request, "Entry");
  const table = tx.tables.configEntries;
  const op = getText(request, "Op");
  if (!OPS.includes(op)) throw refused(`invalid config entry operation type: ${op}`);
  const known = table.get(table.keyOf(entry));
  if (
    op.endsWith("-cas") &&
    getIndex(known ?? {}, "ModifyIndex") !== getIndex(entry, "ModifyIndex")
  ) {
    return false;
  }
  if (op.startsWith("delete")) {
    if (known !== undefined) {
      yield* requireValidChange(tx, request);
      deleteConfigEntry(tx, known);
    }
    return op === "delete" ? null : known !== undefined;
  }
  const kind = getText(entry, "Kind");
  if (kind === "sameness-group") throw refused("sameness-groups are an enterprise-only feature");
  if (getText(entry, "Name") === "") {
    throw refused("failed inserting config entry: object missing primary index");
  }
  yield* requireValidChange(tx, request);
  const keepsStatus = CONTROLLED_KINDS.has(kind) && op !== "upsert-with-status-cas";
  yield* putConfigEntry(
    tx,
    keepsStatus ? { ...entry, Status: known?.["Status"] ?? { Conditions: null } } : entry,
  );
  return true;
}

/**
 * Copies the protocol of `proxy-defaults` from its `Config`. An entry without a hash is from a
 * cluster whose servers did not know that field either, so it is stored without it.
 */
function withProtocol(entry: OpaqueRecord): OpaqueRecord {
  if (getText(entry, "Kind") !== "proxy-defaults") return entry;
  const { Protocol: _given, ...others } = entry;
  if (!entry["Hash"]) return others;
  return { ...others, Protocol: globalProtocolOf({ Config: getRecord(entry, "Config") }) ?? "" };
}

/**
 * Returns an entry as Consul's validation sees it. Consul 1.16.4 validates `proxy-defaults` with
 * the field `Protocol` of the command, which it leaves empty, and copies the protocol from `Config`
 * only afterwards.
 */
function asValidated(entry: OpaqueRecord): OpaqueRecord {
  const { Kind, Protocol: protocol } = entry;
  if (Kind !== "proxy-defaults" || typeof protocol !== "string") return entry;
  const isText = globalProtocolOf({ Config: getRecord(entry, "Config") }) !== undefined;
  return isText ? { ...entry, Config: { protocol } } : entry;
}

/**
 * Returns an entry as it is written over the stored one.
 *
 * @throws {RollcallError} `request/refused` if the entry gives a source of intentions another ID
 */
function overStored(tx: WriteTx, entry: OpaqueRecord): OpaqueRecord {
  const table = tx.tables.configEntries;
  const known = table.get(table.keyOf(entry));
  // The secondary index has the IDs of intentions. An entry without such IDs is stored as it is.
  if (known === undefined || table.indexKeysOf("secondary", entry).length === 0) return entry;
  const [next, stored] = [entry, known].map(decodeStoredEntry) as [
    ServiceIntentions,
    ServiceIntentions,
  ];
  return recordOfEntry(withCreateTimes(next, stored));
}

/** Stores an entry, and updates what follows from it. Does not validate it. */
export function* putConfigEntry(tx: WriteTx, entry: OpaqueRecord): Steps {
  if (GATEWAY_KINDS.has(getText(entry, "Kind"))) tx.bump(indexRow.gatewayServices);
  const addresses = assignVirtualIpsOfEntry(tx, entry);
  if (addresses !== undefined) yield* setGatewayAddresses(tx, getText(entry, "Name"), addresses);
  tx.putOpaque("configEntries", withProtocol(overStored(tx, entry)));
}

/** Deletes a stored entry, and updates what follows from it. */
export function deleteConfigEntry(tx: WriteTx, entry: OpaqueRecord): void {
  if (GATEWAY_KINDS.has(getText(entry, "Kind"))) tx.bump(indexRow.gatewayServices);
  tx.deleteOpaque("configEntries", tx.tables.configEntries.keyOf(entry));
  const service = serviceOfEntry(entry);
  if (service !== undefined) releaseVirtualIp(tx, service);
}

/**
 * Refuses a change that contradicts the other entries, as Consul's state machine does: its leader
 * proposes such commands. A Rollcall leader validates before it proposes, with pauses, and shows
 * this by a request without a datacenter. The requests of Consul's controllers have none either.
 */
function* requireValidChange(tx: WriteTx, request: OpaqueRecord): Steps {
  const entry = getRecord(request, "Entry");
  const kind = getText(entry, "Kind");
  const isOfController = CONTROLLED_KINDS.has(kind) || kind === "bound-api-gateway";
  const isValidated = getText(request, "Datacenter") === "" && !isOfController;
  if (isValidated || !isConfigEntryKind(kind)) return;
  try {
    const next = getText(request, "Op").startsWith("delete")
      ? undefined
      : decodeStoredEntry(asValidated(entry));
    const change = { kind, name: getText(entry, "Name"), next };
    const entries = new ReadView(tx.tables).configEntries;
    yield* requireValidForConsul(entries, change);
  } catch (error) {
    // Consul can read entries that this version cannot, such as those with integers above 2^53.
    if (!(error instanceof RollcallError) || error.code !== "wire/malformed") throw error;
  }
}

/**
 * Applies log command 30, which writes or deletes the federation state of a datacenter.
 *
 * @returns true for an upsert, null for a delete
 */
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
