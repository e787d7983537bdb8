/** Log command 31 SystemMetadata (Consul: agent/consul/state/system_metadata.go). */
import { refused } from "../../errors/index.ts";
import type { Command, SystemMetadataRequest } from "../../model/index.ts";
import { foldCase } from "./keys.ts";
import { indexRow } from "./tables.ts";
import { dependency } from "./watch-registry.ts";
import type { WriteTx } from "./write-tx.ts";

/** Returns the command that sets a key. */
export const systemMetadataCommand = (Key: string, Value: string): Command => ({
  type: "SystemMetadata",
  body: { Datacenter: "", Op: "upsert", Entry: { Key, Value, CreateIndex: 0, ModifyIndex: 0 } },
});

export const deleteSystemMetadataCommand = (Key: string): Command => ({
  type: "SystemMetadata",
  body: { Datacenter: "", Op: "delete", Entry: { Key, Value: "", CreateIndex: 0, ModifyIndex: 0 } },
});

/**
 * Applies log command 31, which sets or deletes a key of the system metadata.
 *
 * @returns true for an upsert, null for a delete
 */
export function applySystemMetadata(tx: WriteTx, request: SystemMetadataRequest): true | null {
  const { Key = "", Value = "" } = request.Entry ?? {};
  const op: string = request.Op;
  if (op === "upsert") {
    putSystemMetadata(tx, Key, Value);
    return true;
  }
  if (op !== "delete") throw refused(`invalid system metadata operation type: ${op}`);
  const removed = tx.remove(tx.tables.systemMetadata, foldCase(Key));
  if (removed !== undefined) noteChange(tx, Key, { hadEntries: true });
  return null;
}

export function putSystemMetadata(tx: WriteTx, Key: string, Value: string): void {
  if (Key === "") throw refused("missing key on system metadata");
  const table = tx.tables.systemMetadata;
  const CreateIndex = table.get(foldCase(Key))?.CreateIndex ?? tx.index;
  const hadEntries = table.size > 0;
  tx.put(table, { Key, Value, CreateIndex, ModifyIndex: tx.index });
  noteChange(tx, Key, { hadEntries });
}

function noteChange(
  tx: WriteTx,
  key: string,
  { hadEntries }: { readonly hadEntries: boolean },
): void {
  tx.bump(indexRow.systemMetadata);
  tx.invalidate(dependency.systemMetadata(foldCase(key)));
  const hasEntries = tx.tables.systemMetadata.size > 0;
  if (hasEntries === hadEntries) return;

  // Rollcall 3.0.0 raises this index here, because its wildcards of gateways depend on whether
  // there is system metadata. All servers must get the same indexes from the same log.
  if (tx.tables.indexes.get(indexRow.gatewayServices)) tx.bump(indexRow.gatewayServices);
}
