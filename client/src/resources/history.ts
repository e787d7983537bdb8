/**
 * The changes of a datacenter, with their times and authors (`/v1/history`). Consul has no history.
 */
import type { HistoryPage, HistoryPurge, PurgeStatus } from "../endpoints.ts";
import { UndoError } from "../errors.ts";
import type { UndoOptions } from "../plan/plan-undo.ts";
import type { UndoPlan } from "../plan/plan.ts";
import type { Options } from "../request.ts";
import type { Transport } from "../transport.ts";
import { readHistoryPages } from "./history-pages.ts";
import { Planner } from "./planner.ts";

type ListOptions = Options<"GET /v1/history">;
type PurgeOptions = Omit<Options<"PUT /v1/history/purge">, "key">;

/**
 * The recent changes of a datacenter, with their times and authors. A token sees the changes of the
 * records that it may read. Consul has no history.
 *
 * @example
 *   const plan = await client.history.planUndo(1234);
 *   await client.history.undo(plan);
 */
export class History {
  readonly #transport: Transport;

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  /**
   * Returns one page of changes, with the newest first. A page can be empty although more follow,
   * so continue while it has a `Next`, and pass that as `before`.
   */
  async list(options: ListOptions = {}): Promise<HistoryPage> {
    return (await this.#transport.call("GET /v1/history", options)).value;
  }

  /** Yields all pages of {@link list}, with the newest first. */
  pages(options: ListOptions = {}): AsyncGenerator<HistoryPage, void> {
    return readHistoryPages(this.#transport, options);
  }

  /**
   * Deletes the history on all servers. The servers that the result lists in `Missing` still have
   * theirs. Needs `acl:write`.
   */
  async purge(options: Options<"DELETE /v1/history"> = {}): Promise<HistoryPurge> {
    return (await this.#transport.call("DELETE /v1/history", options)).value;
  }

  /**
   * Erases the past values of a key, or with `recurse` of a prefix, from the history, the log and
   * the snapshots of all servers. The purge is complete once each of the result's `Servers` has the
   * status `purged`. Needs `acl:write`.
   */
  async purgeKey(key: string, options: PurgeOptions = {}): Promise<PurgeStatus> {
    return (await this.#transport.call("PUT /v1/history/purge", { ...options, key })).value;
  }

  /** Returns the progress of the latest {@link purgeKey} with the same `key` and `recurse`. */
  async purgeStatus(key: string, options: PurgeOptions = {}): Promise<PurgeStatus> {
    return (await this.#transport.call("GET /v1/history/purge", { ...options, key })).value;
  }

  /** Returns the writes that revert a request, as {@link Planner.planUndo} does. */
  planUndo(index: number, options: UndoOptions = {}): Promise<UndoPlan> {
    return new Planner(this.#transport).planUndo(index, options);
  }

  /**
   * Applies a plan as {@link Planner.apply} does, but throws unless the whole request is reverted.
   * After any error, a new plan has the remaining steps. If it has none, check the history: another
   * client may have deleted a record just before the undo restored it.
   *
   * @throws {UndoError} if a record has changed since the plan was made, or the plan leaves one out
   */
  async undo(plan: UndoPlan): Promise<void> {
    const { done, leftOut, error } = await new Planner(this.#transport).apply(plan);
    if (error !== undefined) throw error;

    const changed = leftOut.find(({ reason }) => reason === "changed" || reason === "unconfirmed");
    const first = changed ?? leftOut[0];
    if (first === undefined) return;
    const progress = `${done.length} of ${plan.steps.length} records were reverted`;
    throw new UndoError(changed ? "changed" : "withheld", `${first.message}; ${progress}`);
  }
}
