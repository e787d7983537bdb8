/** Log command 9 Autopilot (Consul: agent/consul/state/autopilot.go). */
import type { AutopilotRequest } from "../../model/index.ts";
import { AUTOPILOT_KEY, indexRow } from "./tables.ts";
import type { WriteTx } from "./write-tx.ts";

/**
 * Stores the configuration of autopilot.
 *
 * @returns false if the compare of a compare-and-set failed
 */
export function applyAutopilot(tx: WriteTx, { Config, CAS }: AutopilotRequest): boolean {
  const known = tx.tables.autopilot.get(AUTOPILOT_KEY);
  if (CAS && known?.ModifyIndex !== Config.ModifyIndex) return false;
  tx.put(tx.tables.autopilot, {
    ...Config,
    CreateIndex: known?.CreateIndex ?? tx.index,
    ModifyIndex: tx.index,
  });
  tx.bump(indexRow.autopilot);
  return true;
}
