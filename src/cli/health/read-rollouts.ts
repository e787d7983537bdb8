/** The rollouts that `rollcall health SERVICE` shows: one for each prefix that instances read. */
import type { CheckServiceNode } from "@rollcall/client";
import { RollcallError } from "../../errors/index.ts";
import { rolloutKeysOf, rolloutOf, settingsPrefixesOf, type Rollout } from "../../status/index.ts";
import { isSettingsPrefix, type RolloutReader } from "../kv/rollout-reader.ts";

export interface RolloutRow {
  readonly Prefix: string;
  /** The version of the settings under the prefix; "" if they can't be read. */
  readonly Version: string;
  readonly State: Rollout["state"];
  readonly Text: string;
}

/** Reads a service's rollouts. A failed read gives an unknown rollout, so health is still shown. */
export async function readRollouts(
  reader: RolloutReader,
  service: string,
  records: readonly CheckServiceNode[],
): Promise<readonly RolloutRow[]> {
  const rows: RolloutRow[] = [];
  for (const Prefix of settingsPrefixesOf(records).filter(isSettingsPrefix).toSorted()) {
    try {
      const entries = await reader.readEntries(Prefix);
      const keys = entries && rolloutKeysOf({ prefix: Prefix, service }, entries);
      const { state, text } = rolloutOf(Prefix, records, keys);
      rows.push({ Prefix, Version: keys?.version ?? "", State: state, Text: text });
    } catch (error) {
      if (!(error instanceof RollcallError) || error.code === "request/aborted") throw error;
      rows.push({ Prefix, Version: "", State: "unknown", Text: `unknown: ${error.message}` });
    }
  }
  return rows;
}
