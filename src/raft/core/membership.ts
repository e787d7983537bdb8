/** Configuration changes, one server at a time (thesis §4). */
import { checkConfiguration, encodeConfiguration, nextConfiguration } from "./configuration.ts";
import type { CoreState, Leadership, PendingChange } from "./core-state.ts";
import { replicateToAll, syncProgress } from "./replication.ts";

export function onChange(core: CoreState, pending: PendingChange): void {
  const { leadership } = core;
  const { call } = pending;
  if (leadership === undefined) core.emit({ kind: "refused", call, reason: "notLeader" });
  else if (leadership.transfer !== undefined) {
    core.emit({ kind: "refused", call, reason: "transferring" });
  } else {
    leadership.changes.push(pending);
  }
}

/**
 * Starts the next change if the previous one is committed.
 *
 * @returns whether it did
 */
export function startChange(core: CoreState): boolean {
  const { leadership, options, log } = core;
  const next = leadership?.changes[0];
  if (leadership === undefined || next === undefined) return false;
  if (leadership.restoring !== undefined) return false;
  const { mayChangeConfiguration } = options.rules;
  // A restore raises the commit index without a majority. Only the entry after the backup shows
  // that a majority has an entry of this term.
  const firstOfTerm = Math.max(leadership.firstIndex, leadership.restoreIndex);
  if (!mayChangeConfiguration(log.configurationIndex, core.commitIndex, firstOfTerm)) return false;
  leadership.changes.shift();
  start(core, leadership, next);
  return true;
}

function start(
  core: CoreState,
  leadership: Leadership,
  { call, change, latestIndex }: PendingChange,
): void {
  const { log } = core;
  if (latestIndex !== 0 && latestIndex !== log.configurationIndex) {
    core.emit({ kind: "refused", call, reason: "configurationChanged" });
    return;
  }
  const configuration = nextConfiguration(log.configuration, change);
  if (checkConfiguration(configuration) !== undefined) {
    core.emit({ kind: "refused", call, reason: "invalidConfiguration" });
    return;
  }
  const at = { index: log.lastIndex + 1, term: core.term };
  const data = encodeConfiguration(configuration);
  core.append([{ ...at, type: "configuration", data }]);
  core.emit({ kind: "accepted", call, at });
  syncProgress(core, leadership);
  replicateToAll(core);
}
