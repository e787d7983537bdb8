/**
 * Log command 3 Session, and the invalidation of sessions when their node is deregistered or one of
 * their checks is deregistered or critical (Consul: agent/consul/state/session.go).
 */
import type { Steps } from "../../../collections/index.ts";
import { refused } from "../../../errors/index.ts";
import type { DirEntry, HealthCheck, SessionRequest } from "../../../model/index.ts";
import { foldCase, joinKey, shortNodeKeyOf } from "../keys.ts";
import { deleteKey } from "../kv/kv-write.ts";
import { deleteQueriesOfSession } from "./prepared-query-write.ts";
import { checksOfSession, indexRow } from "../tables.ts";
import { dependency } from "../watch-registry.ts";
import type { WriteTx } from "../write-tx.ts";

/** Upper limit of a session's LockDelay. */
const LOCK_DELAY_MAX_NS = 60e9;

/**
 * Creates or destroys a session.
 *
 * @returns the session's ID; null for a destroy
 */
export function* applySession(tx: WriteTx, request: SessionRequest): Steps<string | null> {
  switch (request.Op) {
    case "create":
      return createSession(tx, request);
    case "destroy":
      yield* destroySession(tx, request.Session.ID);
      return null;
    default:
      // A newer server can have logged an operation that the type does not have.
      throw refused(`Invalid Session operation '${request.Op as string}'`);
  }
}

/**
 * Returns whether sessions decide the status of a check. Consul 1.16 stores a check of the type
 * `session` without its `SessionName`, and treats it like any other. So such a check follows
 * sessions only in the commands of a Rollcall leader, which have a stamp.
 */
export const followsSession = (tx: WriteTx, { Type, Definition }: HealthCheck): boolean =>
  Type === "session" && (tx.isStamped || Definition.SessionName !== "");

function createSession(tx: WriteTx, { Session: session }: SessionRequest): string {
  const { tables } = tx;
  if (session.ID === "") throw refused("Missing session ID");
  const behavior = session.Behavior === "" ? "release" : session.Behavior;
  if (behavior !== "release" && behavior !== "delete") {
    throw refused(`Invalid Session Behavior setting '${behavior}'`);
  }
  const node = tables.nodes.get(foldCase(session.Node));
  if (node === undefined) throw refused("Missing node registration");
  for (const id of checksOfSession(session)) {
    const check = tables.checks.get(joinKey(foldCase(session.Node), foldCase(id)));
    if (check === undefined) throw refused(`Missing check '${id}' registration`);
    // A check of the type `session` may be critical, because the new session itself makes it pass.
    if (check.Status === "critical" && !followsSession(tx, check)) {
      throw refused(`Check '${id}' is in critical state`);
    }
  }
  // A leader chooses an unused ID, but the state machine replaces a session that has it.
  const replaced = tables.sessions.get(foldCase(session.ID));
  if (replaced !== undefined) tx.invalidate(dependency.nodeSessions(foldCase(replaced.Node)));
  tx.put(tables.sessions, {
    ...session,
    Behavior: behavior,
    CreateIndex: tx.index,
    ModifyIndex: tx.index,
  });
  tx.bump(indexRow.sessions);
  tx.invalidate(
    dependency.session(foldCase(session.ID)),
    dependency.nodeSessions(foldCase(session.Node)),
  );
  tx.createdSessions.push(session.ID);
  return session.ID;
}

function* destroySession(tx: WriteTx, given: string): Steps {
  const id = foldCase(given);
  const session = tx.tables.sessions.get(id);
  if (session === undefined) return;
  deleteSession(tx, id);
  yield* deleteQueriesOfSession(tx, id);
  yield;

  const lockedKeys = yield* tx.tables.kv.index("bySession").valuesInSteps(joinKey(id, ""));
  const delayNs = Math.min(session.LockDelay, LOCK_DELAY_MAX_NS);
  for (const entry of lockedKeys) {
    if (delayNs > 0) tx.lockDelays.set(entry.Key, delayNs);
    if (session.Behavior === "delete") deleteKey(tx, entry.Key);
    else releaseLock(tx, entry);
    yield;
  }
}

/** Deletes a session without releasing its locks. Transactions delete sessions in this way. */
export function deleteSession(tx: WriteTx, id: string): void {
  const session = tx.remove(tx.tables.sessions, foldCase(id));
  if (session === undefined) throw refused("failed deleting session: not found");
  tx.bump(indexRow.sessions);
  tx.invalidate(dependency.session(foldCase(id)), dependency.nodeSessions(foldCase(session.Node)));
  tx.destroyedSessions.push(session.ID);
}

function releaseLock(tx: WriteTx, entry: DirEntry): void {
  tx.put(tx.tables.kv, { ...entry, Session: "", ModifyIndex: tx.index });
  tx.bump(indexRow.kv);
  tx.invalidateKey(entry.Key);
}

export function* destroySessionsOfCheck(tx: WriteTx, node: string, check: string): Steps {
  const linked = tx.tables.sessions
    .index("byCheck")
    .values(joinKey(shortNodeKeyOf(node), foldCase(check), ""));
  for (const session of linked) yield* destroySession(tx, session.ID);
}

export function* destroySessionsOfNode(tx: WriteTx, node: string): Steps {
  const bound = tx.tables.sessions.index("byNode").values(joinKey(foldCase(node), ""));
  for (const session of bound) yield* destroySession(tx, session.ID);
}
