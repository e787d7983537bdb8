/**
 * Checks of type `session` (Consul since version 1.21): passing while their node has a session with
 * the name in `Definition.SessionName`. Servers set their status in the command that creates or
 * deletes the session.
 */
import type { Steps } from "../../../collections/index.ts";
import type { HealthCheck, Session } from "../../../model/index.ts";
import { putCheck } from "./catalog-write.ts";
import { followsSession } from "./session-write.ts";
import { foldCase, joinKey } from "../keys.ts";
import { OrderedMap } from "../ordered-map.ts";
import type { WriteTx } from "../write-tx.ts";

const SHOWN_ID_CHARS = 8;

/**
 * Runs after a command. A check that becomes critical can delete other sessions, whose checks
 * follow.
 */
export function* updateSessionChecks(tx: WriteTx): Steps {
  const { sessions, checks } = tx.tables;
  if (checks.index("bySession").size === 0) return;
  // A command can end thousands of sessions with one name, which has thousands of checks: they are
  // updated once. A Set would be slow for long names, which V8 does not hash.
  const taken = new OrderedMap<true>();
  const takeChecksOf = ({ Node, Name }: Session): readonly HealthCheck[] => {
    const prefix = joinKey(foldCase(Node), Name, "");
    return taken.add(prefix, true) ? checks.index("bySession").values(prefix) : [];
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
      if (followsSession(tx, check)) yield* putCheck(tx, { ...check, Status, Output });
      yield;
    }
    yield;
  }
}
