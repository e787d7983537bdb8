/** Undo, restore, copy and move. The command line and the web UI use this code too. */
import type { CopyOptions, KeyChange, WriteKeysOptions } from "../plan/plan-keys.ts";
import type { RestoreKeyOptions, RestoreKeyPlan } from "../plan/plan-restore.ts";
import type { UndoOptions } from "../plan/plan-undo.ts";
import type {
  KeyContent,
  Plan,
  PlanOptions,
  PlanResult,
  PlanStep,
  UndoPlan,
} from "../plan/plan.ts";
import type { Transport } from "../transport.ts";

/** Loads at the first use, so that web pages start without it. */
const load = () => import("../plan/index.ts");

/**
 * Jobs that change many records: undo, restore, copy and move. Each `plan…` method reads the whole
 * source and writes nothing. {@link apply} then writes with check-and-set. A key keeps its value,
 * its flags and its expiry time, but not its lock.
 *
 * @example
 *   const plan = await client.planner.planMove("old/", "new/", { recurse: true });
 *   const { outcome, leftOut } = await client.planner.apply(plan);
 *   if (outcome !== "done") console.error(leftOut.map(({ message }) => message));
 */
export class Planner {
  readonly #transport: Transport;

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  /**
   * Returns the writes that revert the request with this Raft index, without those that were made
   * already. Changes whose previous values the history does not give are in `leftOut`.
   *
   * @throws {UndoError} for a gap in the history, a locked key, a later change, a kind without
   *   undo, or if all previous values are withheld
   * @throws {ApiError} if the leader would refuse to restore an ACL object, for example because
   *   another one has its name
   */
  async planUndo(index: number, options: UndoOptions = {}): Promise<UndoPlan> {
    return (await load()).planUndo(this.#transport, index, options);
  }

  /**
   * Returns the undo, within a prefix, of the latest request that has deleted keys under the prefix
   * and has not been reverted. If that request ends a series of large transactions, the plan
   * reverts the whole series.
   *
   * @throws {UndoError} if there is none, and as {@link planUndo} does
   */
  async planTreeRestore(
    prefix: string,
    options: Omit<UndoOptions, "prefix"> = {},
  ): Promise<UndoPlan> {
    return (await load()).planTreeRestore(this.#transport, prefix, options);
  }

  /**
   * Returns the write that restores an earlier version of a key.
   *
   * @throws {PlanError} if the version is missing or has expired, or without `version` if the last
   *   write has already returned the key to an earlier value
   */
  async planKeyRestore(key: string, options: RestoreKeyOptions = {}): Promise<RestoreKeyPlan> {
    return (await load()).planKeyRestore(this.#transport, key, options);
  }

  /**
   * Returns the writes that copy a key, or with `recurse` all keys under a prefix.
   *
   * @throws {PlanError} if the token may not read the whole source, if the agent is too old to keep
   *   its expiry times, or without `force` if a target exists with other content
   */
  async planCopy(source: string, target: string, options: CopyOptions = {}): Promise<Plan> {
    return (await load()).planTransfer(this.#transport, { source, target, isMove: false }, options);
  }

  /**
   * Returns the writes of {@link planCopy}, each followed by the deletion of its original.
   *
   * @throws {PlanError} also if an original is locked
   */
  async planMove(source: string, target: string, options: CopyOptions = {}): Promise<Plan> {
    return (await load()).planTransfer(this.#transport, { source, target, isMove: true }, options);
  }

  /**
   * Returns the writes that restore keys from another source, such as a backup. Without `force`,
   * keys that exist with other content are in `leftOut`.
   */
  async planWrite(keys: readonly KeyContent[], options: WriteKeysOptions = {}): Promise<Plan> {
    return (await load()).planWrite(this.#transport, keys, options);
  }

  /**
   * Returns the writes that revert your own changes of keys, such as the `done` steps of a result.
   * It needs no history. Keys that have other content by now are in `leftOut`.
   */
  async planRevert(
    changes: readonly (PlanStep | KeyChange)[],
    options: PlanOptions = {},
  ): Promise<Plan> {
    return (await load()).planRevert(this.#transport, changes, options);
  }

  /**
   * Makes the writes of a plan. It never replaces a record that has changed since the plan was
   * made. **A failure is part of the result**, so check its `outcome`. A new plan has the rest of
   * the job.
   */
  async apply(plan: Plan): Promise<PlanResult> {
    return (await load()).applyPlan(this.#transport, plan);
  }
}
