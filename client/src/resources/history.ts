/**
 * The changes of a datacenter, with their times and authors (`/v1/history`). Consul has no history.
 */
import type { HistoryPage, HistoryPurge } from "../endpoints.ts";
import type { Options } from "../request.ts";
import type { Transport } from "../transport.ts";
import type { UndoOptions, UndoPlan } from "../undo.ts";

type ListOptions = Options<"GET /v1/history">;

/** Loads at the first use, so that web pages start without it. */
const loadUndo = () => import("../undo.ts");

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
  async *pages(options: ListOptions = {}): AsyncGenerator<HistoryPage, void> {
    let page = await this.list(options);
    for (yield page; page.Next; yield page) {
      page = await this.list({ ...options, before: page.Next });
    }
  }

  /**
   * Deletes the history on all servers. The servers that the result lists in `Missing` still have
   * theirs. Needs `acl:write`.
   */
  async purge(options: Options<"DELETE /v1/history"> = {}): Promise<HistoryPurge> {
    return (await this.#transport.call("DELETE /v1/history", options)).value;
  }

  /**
   * Returns the writes that revert the request with this Raft index, without those that were made
   * already. Writes nothing.
   *
   * @throws {UndoError} for a gap in the history, a withheld value, a locked key, a later change,
   *   or a kind without undo
   * @throws {ApiError} if the leader would refuse to restore an ACL object, for example because
   *   another one has its name
   */
  async planUndo(index: number, options: UndoOptions = {}): Promise<UndoPlan> {
    return (await loadUndo()).planUndo(
      { transport: this.#transport, history: this },
      index,
      options,
    );
  }

  /**
   * Makes the writes of a plan with check-and-set. After any error, a new plan has the remaining
   * ones.
   *
   * @throws {UndoError} if a record has changed since the plan was made
   */
  async undo(plan: UndoPlan): Promise<void> {
    return (await loadUndo()).applyUndo({ transport: this.#transport, history: this }, plan);
  }
}
