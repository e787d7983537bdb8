/**
 * Reconstructs the state of a server at an index that is chosen later.
 *
 * Servers apply the log at different moments. So each server first starts to record its changes,
 * and the servers then agree on an index that all recordings contain. This needs no log command,
 * and so also works under a Consul leader.
 */
import { refused } from "../../errors/index.ts";
import { paced, pause, type Clock, type Scheduler } from "../../platform/index.ts";
import type { Condition } from "../../raft/index.ts";
import { tablesOfPeer, type RecordChange, type Store, type Tables } from "../state/index.ts";

export interface RecordingOptions {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly store: Store;
  readonly appliedIndex: () => number;
  readonly condition: () => Condition;
}

const APPLY_TIMEOUT_MS = 10_000;
const APPLY_POLL_MS = 20;
const CHANGES_PER_STEP = 256;

type AnyTable = RecordChange["table"];
function listTables(tables: Tables): readonly AnyTable[] {
  const { imported: _, ...others } = tables;
  return Object.values(others);
}

/** Yields each table of the live state together with the corresponding table of its copy. */
function* pairTables(live: Tables, copy: Tables): Generator<[AnyTable, AnyTable | undefined]> {
  const copies = listTables(copy);
  for (const [at, table] of listTables(live).entries()) yield [table, copies[at]];
  for (const [peer, catalog] of live.imported) yield* pairTables(catalog, tablesOfPeer(copy, peer));
}

function requireState({ condition }: RecordingOptions): void {
  const { kind, reason, hasState } = condition();
  if (!hasState) throw refused(`it is ${kind}: ${reason}`);
}

export class StateRecording implements Disposable {
  /**
   * The Raft index of the state when the recording started. `stateAt` can reconstruct the state at
   * this index or any later index.
   */
  readonly firstIndex: number;
  readonly #options: RecordingOptions;
  readonly #copy: Tables;
  readonly #observation: Disposable;
  readonly #ended = new AbortController();
  readonly #commands: Readonly<{ index: number; changes: readonly RecordChange[] }>[] = [];
  #liveTables: Tables | undefined;

  /**
   * Starts a recording with a copy of the current state.
   *
   * @throws {RollcallError} `request/refused` if this server's state cannot be used, for example
   *   because it is damaged or has not caught up since its start
   */
  constructor(options: RecordingOptions) {
    const { store } = options;
    requireState(options);
    this.#options = options;
    this.firstIndex = store.lastIndex;
    this.#copy = store.snapshot();
    this.#observation = store.observe({
      applied: (tables, index, changes) => {
        this.#liveTables ??= { ...tables };
        this.#commands.push({ index, changes });
        return false;
      },
      restored: () => this[Symbol.dispose](),
    });
  }

  /**
   * Waits until the server has applied the index, ends the recording, and returns the state as it
   * was at that index.
   *
   * @throws {RollcallError} `request/refused` if it does not reach the index in time, or the
   *   recording has ended
   */
  async stateAt(index: number): Promise<Tables> {
    const { clock, scheduler, appliedIndex } = this.#options;
    const { signal } = this.#ended;
    const deadline = clock.now() + APPLY_TIMEOUT_MS;
    while (appliedIndex() < index && clock.now() < deadline && !signal.aborted) {
      await pause(clock, APPLY_POLL_MS, signal);
    }
    if (signal.aborted) throw refused("the verification was interrupted by a restore or a timeout");
    this[Symbol.dispose]();
    requireState(this.#options);
    if (appliedIndex() < index) throw refused(`it has applied only index ${appliedIndex()}`);
    for await (const _ of paced(this.#replay(index), scheduler, "verification"));
    return this.#copy;
  }

  [Symbol.dispose](): void {
    this.#ended.abort();
    this.#observation[Symbol.dispose]();
  }

  *#replay(lastIndex: number): Generator<void> {
    const copyOf = new Map(pairTables(this.#liveTables ?? this.#copy, this.#copy));
    let count = 0;
    for (const { index, changes } of this.#commands.splice(0)) {
      if (index > lastIndex) return;
      for (const { table, key, next } of changes) {
        copyOf.get(table)?.restore(key, next);
        if (++count % CHANGES_PER_STEP === 0) yield;
      }
    }
  }
}
