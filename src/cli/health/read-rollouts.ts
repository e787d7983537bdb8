/** The rollouts that `rollcall health SERVICE` shows: one for each list of prefixes in use. */
import type { CheckServiceNode } from "@rollcall/client";
import { RollcallError } from "../../errors/index.ts";
import { revisionOf, rolloutOf, type Prefixes, type Rollout } from "../../status/index.ts";
import { validPrefixesOf, type RolloutReader } from "../kv/rollout-reader.ts";

export interface RolloutRow {
  readonly Prefixes: Prefixes;
  readonly State: Rollout["state"];
  readonly Text: string;
  /** The instances' reports about keys that don't reach their apps. */
  readonly Notes: Rollout["notes"];
}

/** Reads a service's rollouts. A failed read gives an unknown rollout, so health is still shown. */
export async function readRollouts(
  reader: RolloutReader,
  records: readonly CheckServiceNode[],
): Promise<readonly RolloutRow[]> {
  const rows: RolloutRow[] = [];
  for (const Prefixes of validPrefixesOf(records)) {
    try {
      const folders = await reader.readFolders(Prefixes);
      const { state, text, notes } = rolloutOf(Prefixes, records, folders && revisionOf(folders));
      rows.push({ Prefixes, State: state, Text: text, Notes: notes });
    } catch (error) {
      if (!(error instanceof RollcallError) || error.code === "request/aborted") throw error;
      rows.push({ Prefixes, State: "unknown", Text: `unknown: ${error.message}`, Notes: [] });
    }
  }
  return rows;
}
