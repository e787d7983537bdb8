/**
 * Checks of type `session` (Consul since version 1.21): passing while their node has a session with the name in
 * `Definition.SessionName`. Servers set their status in the command that creates or deletes the session.
 */
import type { HealthCheck, Session } from "../../model/index.ts";
import { putCheck } from "./catalog-write.ts";
import { foldCase, joinKey } from "./keys.ts";
import type { WriteTx } from "./write-tx.ts";

const SHOWN_ID_CHARS = 8;

/** Runs after a command. A check that becomes critical can delete other sessions, whose checks follow. */
export function updateSessionChecks(tx: WriteTx): void {
  const { sessions, checks } = tx.tables;
  // A command can end thousands of sessions of one node, which has thousands of checks: they are searched and updated once.
  const checksByNode = new Map<string, Map<string, HealthCheck[]>>();
  const takeChecksOf = ({ Node, Name }: Session): readonly HealthCheck[] => {
    const prefix = joinKey(foldCase(Node), "");
    const byName = checksByNode.get(prefix) ?? groupBySessionName(checks.rows.values(prefix));
    checksByNode.set(prefix, byName);
    const found = byName.get(Name) ?? [];
    byName.delete(Name);
    return found;
  };
  for (const { table, key, previous } of tx.changes) {
    if (table !== sessions) continue;
    const current = sessions.get(key);
    const session = current ?? (previous as Session | undefined);
    if (session === undefined) continue;
    const [Status, state] =
      current === undefined ? ["critical", "is invalid"] : ["passing", "in force"];
    // The whole ID is a secret, and reading a check needs no permission for sessions.
    const Output = `Session '${session.ID.slice(0, SHOWN_ID_CHARS)}...' ${state}`;
    for (const check of takeChecksOf(session)) {
      putCheck(tx, { ...check, Status, Output });
    }
  }
}

function groupBySessionName(checks: readonly HealthCheck[]): Map<string, HealthCheck[]> {
  const byName = new Map<string, HealthCheck[]>();
  for (const check of checks) {
    if (check.Type !== "session") continue;
    const group = byName.get(check.Definition.SessionName) ?? [];
    group.push(check);
    byName.set(check.Definition.SessionName, group);
  }
  return byName;
}
