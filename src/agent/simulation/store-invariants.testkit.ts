/**
 * The invariants of the state store, which every simulated server checks:
 *
 * 1. Indexes never decrease, except when a snapshot replaces the state. This invariant includes the
 *    applied index, each row of the index table, and each record's `ModifyIndex`. A deletion hands
 *    its index to something that remains: a service's row to `service_last_extinction`, and a key
 *    to a tombstone. As in Consul, a prefix's index can still decrease when its tombstones are
 *    reaped, or after a recursive delete of all keys.
 * 2. Secondary indexes agree with their tables (`table-checks.testkit.ts`).
 * 3. Each lock has a session. The one exception is a session that a transaction has deleted, whose
 *    locks Consul keeps too. Rollcall's servers refuse to propose such a transaction.
 *
 * After each command, only the changed records are checked. The whole state is checked after a
 * restore, at the end of a process, and so rarely in between that the cost for each command does
 * not grow with the state.
 *
 * Real servers never run these checks, because a wrong one would mark healthy servers as damaged.
 */
import type { Command, DirEntry } from "../../model/index.ts";
import type { Clock } from "../../platform/index.ts";
import {
  foldCase,
  indexRow,
  type RecordChange,
  type Store,
  type Tables,
} from "../../server/state/index.ts";
import { joinKey } from "../../server/state/keys.ts";
import { Violation } from "./violation.testkit.ts";
import {
  namedTablesOf,
  validateIndexEntries,
  validateTable,
  type NamedTable,
} from "./table-checks.testkit.ts";

/** The number of commands between two checks of the whole state, plus one for each record. */
const FULL_CHECK_COMMANDS = 100;

/**
 * The first violation of each simulation, by its clock. All servers usually have the same bug, and
 * a second error during the cleanup would hide the report of the first.
 */
const firstViolations = new WeakMap<object, { readonly error: Violation; isThrown: boolean }>();

export class StoreInvariants {
  readonly #store: Store;
  readonly #server: string;
  readonly #clock: Pick<Clock, "after">;
  /** The tables by their objects, as `RecordChange.table` refers to them. */
  #tables = new Map<unknown, NamedTable>();
  /** The IDs of the sessions that a transaction has deleted, in lower case. */
  readonly #exemptSessions = new Set<string>();
  #commandsUntilFullCheck = FULL_CHECK_COMMANDS;

  /**
   * Checks a store from now on.
   *
   * @param clock the simulation's own clock. A timer on it throws the first violation, which ends
   *   the simulation. The server would catch an error in `apply`, and repair its state.
   */
  constructor(store: Store, server: string, clock: Pick<Clock, "after">) {
    this.#store = store;
    this.#server = server;
    this.#clock = clock;

    const apply = store.applyInSteps.bind(store);
    store.applyInSteps = (index, command, stamp) => {
      this.#beforeCommand(index, command);
      return apply(index, command, stamp);
    };
    store.observe({
      applied: (_tables, index, changes) => {
        this.#report(index, this.#validateChanges(index, changes));
        return false;
      },
      restored: (index) => this.#report(index, this.#validateState()),
    });
  }

  /**
   * Checks the whole state. Call it when the server's process ends, because the clock may never
   * advance again.
   *
   * @throws {Violation} unless the simulation has already thrown one
   */
  finish(): void {
    this.#report(this.#store.lastIndex, this.#validateState());
    this.#throwOnce();
  }

  #report(index: number, problem: string | undefined): void {
    if (problem === undefined || firstViolations.has(this.#clock)) return;
    const error = new Violation(`on ${this.#server} at index ${index}, ${problem}`);
    firstViolations.set(this.#clock, { error, isThrown: false });
    this.#clock.after(0, () => this.#throwOnce());
  }

  #throwOnce(): void {
    const violation = firstViolations.get(this.#clock);
    if (violation === undefined || violation.isThrown) return;
    violation.isThrown = true;
    throw violation.error;
  }

  #beforeCommand(index: number, command: Command): void {
    const { lastIndex } = this.#store;
    if (index < lastIndex) this.#report(index, `the last index decreases from ${lastIndex}`);

    this.#commandsUntilFullCheck -= 1;
    if (this.#commandsUntilFullCheck <= 0) this.#report(lastIndex, this.#validateState());

    if (command.type !== "Txn") return;
    for (const { Session } of command.body.Ops ?? []) {
      if (Session?.Verb === "delete") this.#exemptSessions.add(foldCase(Session.Session.ID));
    }
  }

  #validateState(): string | undefined {
    const { tables } = this.#store;
    const all = namedTablesOf(tables);
    const recordCount = all.reduce((sum, { table }) => sum + table.size, 0);
    this.#commandsUntilFullCheck = FULL_CHECK_COMMANDS + recordCount;

    return (
      findProblem(all, validateTable) ??
      findProblem(tables.kv.rows.values(), (entry) => this.#validateLock(entry))
    );
  }

  #validateChanges(index: number, changes: readonly RecordChange[]): string | undefined {
    return findProblem(firstChangesOf(changes), (change) => {
      const named = this.#findTable(change.table);
      if (named === undefined) return validateIndexRow(change, index);

      const { key } = change;
      const previous = change.previous as object | undefined;
      return (
        validateModifyIndex(named, key, previous) ??
        validateIndexEntries(named, key, previous) ??
        this.#validateKeyOrSession(change, index)
      );
    });
  }

  /** Returns undefined for an index table. */
  #findTable(table: RecordChange["table"]): NamedTable | undefined {
    if (!("rows" in table)) return undefined;
    // A restore and the first import from a peer both create tables.
    if (!this.#tables.has(table)) {
      this.#tables = new Map(namedTablesOf(this.#store.tables).map((one) => [one.table, one]));
    }
    return this.#tables.get(table);
  }

  #validateKeyOrSession({ table, key }: RecordChange, index: number): string | undefined {
    const { tables } = this.#store;
    if (table === tables.sessions) {
      const locks = tables.kv.index("bySession").values(joinKey(key, ""));
      return findProblem(locks, (entry) => this.#validateLock(entry));
    }
    if (table !== tables.kv) return undefined;

    const entry = tables.kv.get(key);
    return entry === undefined ? validateTombstone(tables, key, index) : this.#validateLock(entry);
  }

  #validateLock({ Key, Session }: DirEntry): string | undefined {
    const id = foldCase(Session);
    if (id === "" || this.#exemptSessions.has(id)) return undefined;
    if (this.#store.tables.sessions.get(id) !== undefined) return undefined;
    return `the lock on ${JSON.stringify(Key)} belongs to the missing session ${Session}`;
  }
}

function findProblem<T>(
  items: Iterable<T>,
  validate: (item: T) => string | undefined,
): string | undefined {
  for (const item of items) {
    const problem = validate(item);
    if (problem !== undefined) return problem;
  }
  return undefined;
}

/** Yields the first change of each record, whose `previous` is the record before the command. */
function* firstChangesOf(changes: readonly RecordChange[]): Iterable<RecordChange> {
  const seen = new Map<unknown, Set<string>>();
  for (const change of changes) {
    const keys = seen.get(change.table) ?? new Set();
    if (keys.has(change.key)) continue;
    seen.set(change.table, keys.add(change.key));
    yield change;
  }
}

function validateIndexRow(change: RecordChange, index: number): string | undefined {
  const { table, key: row } = change;
  const before = (change.previous ?? 0) as number;
  const after = (table.get(row) ?? 0) as number;
  if (after >= before) return undefined;

  const isExtinct = after === 0 && row.startsWith(indexRow.service(""));
  if (isExtinct && table.get(indexRow.extinction) === index) return undefined;
  return `the index row ${row} decreases from ${before} to ${after}`;
}

function validateModifyIndex(
  { name, table, schema }: NamedTable,
  key: string,
  previous: object | undefined,
): string | undefined {
  const record = table.get(key);
  if (record === undefined || previous === undefined) return undefined;

  const indexOf = schema.modifyIndexOf ?? modifyIndexOf;
  const [before, after] = [indexOf(previous), indexOf(record)];
  if (after >= before) return undefined;
  return `the ModifyIndex of ${JSON.stringify(key)} in ${name} decreases from ${before} to ${after}`;
}

/** Returns 0 for a record that has no index, such as a network coordinate. */
function modifyIndexOf(record: {
  ModifyIndex?: number;
  Service?: { ModifyIndex?: number };
}): number {
  return record.ModifyIndex ?? record.Service?.ModifyIndex ?? 0;
}

/**
 * Checks that a deleted key has left a tombstone, which keeps the index of its prefixes from
 * decreasing. The deletion of the tree "" leaves none, as in Consul.
 */
function validateTombstone(tables: Tables, key: string, index: number): string | undefined {
  for (const [, { Index }] of tables.tombstones.rows.prefixesOf(key)) {
    if (Index === index) return undefined;
  }
  if (tables.kv.size === 0 && tables.indexes.get(indexRow.kv) === index) return undefined;
  return `the deleted key ${JSON.stringify(key)} has no tombstone`;
}
