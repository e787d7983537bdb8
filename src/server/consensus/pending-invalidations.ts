/**
 * Commands in flight that may invalidate sessions: proposed, but not applied yet. An invalidation
 * starts a lock delay when it is applied. An `acquire` whose command followed it in the log would
 * get the lock during that delay. So the leader waits for the invalidation before it checks the
 * delay and proposes the acquire.
 *
 * Consul checks the delay only when a request arrives. The log commands are the same as Consul's,
 * so mixed clusters apply them equally.
 */
import { RollcallError } from "../../errors/index.ts";
import { foldCase, isTxnWrite, type Command, type Session, type TxnOp } from "../../model/index.ts";
import type { Scheduler } from "../../platform/index.ts";
import type { Consensus } from "./consensus.ts";
import type { ReadView, Store } from "../state/index.ts";

/**
 * Identifies the sessions that a command may invalidate: one session, or all sessions of a node.
 */
const sessionTarget = (id: string): string => `session ${foldCase(id)}`;
const nodeTarget = (name: string): string => `node ${foldCase(name)}`;
const nodeIdTarget = (id: string): string => `node ID ${foldCase(id)}`;

/**
 * Acquires in flight that one call of `wait` examines. If its keys have more, it waits for one of
 * them to be applied.
 */
const LOCKERS_MAX = 1024;

interface Locker {
  readonly session: string;
  readonly result: Promise<unknown>;
}

export class PendingInvalidations {
  readonly #store: Pick<Store, "view">;
  /**
   * The newest command in flight for each target. Older commands need no entry, because they are
   * applied before it.
   */
  readonly #invalidations = new Map<string, Promise<unknown>>();
  /** The sessions that may get a lock from a command in flight, by the key of the lock. */
  readonly #lockers = new Map<string, Set<Locker>>();
  /**
   * Spreads the waiting requests over the event loop, because one command can end the wait of
   * thousands.
   */
  readonly #scheduler: Scheduler;

  constructor(store: Pick<Store, "view">, scheduler: Scheduler) {
    this.#scheduler = scheduler;
    this.#store = store;
  }

  /** Returns `apply`, extended to record the commands in flight. */
  track(apply: Consensus["apply"]): Consensus["apply"] {
    return (command, stamp) => {
      const result = apply(command, stamp);
      const { targets, locks } = effectsOf(command);
      for (const target of targets) this.#addInvalidation(target, result);
      for (const { key, session } of locks) this.#addLocker(key, session, result);
      return result;
    };
  }

  /**
   * Waits until no command in flight may release one of these keys by an invalidation. Returns
   * undefined if there is no such command: the caller must then propose its own command without an
   * `await` in between.
   *
   * @param ops the operations of the caller's transaction. They may invalidate a session that gets
   *   a lock from a command in flight
   * @throws {RollcallError} `raft/no-leader` if such a command fails: it may be applied later
   */
  wait(keys: readonly string[], ops: readonly TxnOp[]): Promise<void> | undefined {
    const targets = new Set(ops.flatMap(targetsOfOperation));
    if (this.#invalidations.size === 0 && targets.size === 0) return undefined;
    const view = this.#store.view();
    let lockerCount = 0;
    for (const key of keys) {
      const lockers = this.#lockers.get(key);
      lockerCount += lockers?.size ?? 0;
      const pending =
        lockerCount > LOCKERS_MAX
          ? lockers?.values().next().value?.result
          : (this.#invalidationOf(view, key) ?? this.#acquireOf(view, key, targets));
      if (pending !== undefined) return this.#resumeAfter(pending);
    }
    return undefined;
  }

  async #resumeAfter(pending: Promise<unknown>): Promise<void> {
    await pending.catch(rejectAsNotProposed);
    return this.#scheduler.wait("normal", "locks");
  }

  #invalidationOf(view: ReadView, key: string): Promise<unknown> | undefined {
    const lockers = [...(this.#lockers.get(key) ?? [])].map(({ session }) => session);
    for (const id of [view.key(key)?.Session ?? "", ...lockers]) {
      const session = id === "" ? undefined : view.session(id);
      if (session === undefined) continue;
      for (const target of targetsOf(view, session)) {
        const pending = this.#invalidations.get(target);
        if (pending !== undefined) return pending;
      }
    }
    return undefined;
  }

  /** Returns an acquire in flight whose session has one of the targets. */
  #acquireOf(
    view: ReadView,
    key: string,
    targets: ReadonlySet<string>,
  ): Locker["result"] | undefined {
    if (targets.size === 0) return undefined;
    for (const { session: id, result } of this.#lockers.get(key) ?? []) {
      const session = view.session(id);
      if (session !== undefined && targetsOf(view, session).some((target) => targets.has(target))) {
        return result;
      }
    }
    return undefined;
  }

  #addInvalidation(target: string, result: Promise<unknown>): void {
    this.#invalidations.set(target, result);
    const settled = (): void => {
      if (this.#invalidations.get(target) === result) this.#invalidations.delete(target);
    };
    result.then(settled, settled);
  }

  #addLocker(key: string, session: string, result: Promise<unknown>): void {
    const lockers = this.#lockers.get(key) ?? new Set();
    this.#lockers.set(key, lockers);
    const locker = { session, result };
    lockers.add(locker);
    const settled = (): void => {
      lockers.delete(locker);
      if (lockers.size === 0 && this.#lockers.get(key) === lockers) this.#lockers.delete(key);
    };
    result.then(settled, settled);
  }
}

function rejectAsNotProposed(cause: unknown): never {
  throw new RollcallError("raft/no-leader", undefined, { cause });
}

function targetsOf(view: ReadView, { ID, Node }: Session): readonly string[] {
  const nodeId = view.node(Node)?.ID ?? "";
  return [sessionTarget(ID), nodeTarget(Node), ...(nodeId === "" ? [] : [nodeIdTarget(nodeId)])];
}

interface CommandEffects {
  readonly targets: readonly string[];
  readonly locks: readonly { readonly key: string; readonly session: string }[];
}
const NONE: CommandEffects = { targets: [], locks: [] };

/** Returns more targets than the command has effects: it may also leave all sessions valid. */
function effectsOf({ type, body }: Command): CommandEffects {
  if (type === "KVS") {
    if (body.Op !== "lock") return NONE;
    return { targets: [], locks: [{ key: body.DirEnt.Key, session: body.DirEnt.Session }] };
  }
  if (type === "Session" && body.Op === "destroy") {
    return { targets: [sessionTarget(body.Session.ID)], locks: [] };
  }
  if (type === "Deregister") return { targets: [nodeTarget(body.Node)], locks: [] };
  // A node ID with a new name replaces the node that had it.
  if (type === "Register") {
    return { targets: [nodeTarget(body.Node), nodeIdTarget(body.ID)], locks: [] };
  }
  if (type !== "Txn") return NONE;
  const ops = body.Ops ?? [];
  return {
    targets: ops.flatMap(targetsOfOperation),
    locks: ops.flatMap(({ KV }) =>
      KV?.Verb === "lock" ? [{ key: KV.DirEnt.Key, session: KV.DirEnt.Session }] : [],
    ),
  };
}

function targetsOfOperation(op: TxnOp): readonly string[] {
  if (!isTxnWrite(op)) return [];
  const { Node, Service, Check } = op;
  if (Node !== null) return [nodeTarget(Node.Node.Node), nodeIdTarget(Node.Node.ID)];
  if (Service !== null) return [nodeTarget(Service.Node)];
  if (Check !== null) return [nodeTarget(Check.Check.Node)];
  return [];
}
