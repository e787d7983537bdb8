/**
 * Counts the keys of one request that a page of the history does not list, so that an undo can say
 * what it leaves out.
 */
import type { ResolvedToken } from "../../acl/index.ts";
import type { HistoryFilter, OmittedKeys } from "../../model/index.ts";
import { canSeeChange } from "../access/index.ts";
import { eventOf, isOmission, type RecordedChange } from "../state/index.ts";
import type { HandlerContext } from "./handler.ts";

interface Reader {
  readonly context: Pick<HandlerContext, "acl" | "history">;
  readonly caller: ResolvedToken | undefined;
  readonly filter: HistoryFilter;
}

export class Omissions {
  readonly #reader: Reader;
  /** The counts by excluded prefix. The hidden keys have no prefix. */
  readonly #counts = new Map<string | undefined, Pick<OmittedKeys, "Count" | "Action">>();

  constructor(reader: Reader) {
    this.#reader = reader;
  }

  /** Takes a change that the page does not list, and counts it unless the filter is the reason. */
  add(change: RecordedChange): void {
    const { context, filter } = this.#reader;
    const { Kind, Name } = change;
    if (Kind !== "key" || filter.Kinds?.includes(Kind) === false || filter.Service !== "") return;
    const isPrefix = isOmission(change);
    const isInsideName = isPrefix && filter.Prefix.startsWith(Name);
    if (!this.#canSee(isInsideName ? { ...change, Name: filter.Prefix } : change)) {
      // The count ignores the filter, because a caller could otherwise find a hidden name by trying
      // one prefix after another.
      return this.#count(undefined, change);
    }
    if (!isInsideName && !Name.startsWith(filter.Prefix)) return;
    // A key can have been recorded before its prefix was excluded.
    const { excludePrefixes } = context.history.options;
    const prefix = isPrefix ? Name : excludePrefixes.find((one) => Name.startsWith(one));
    if (prefix !== undefined) this.#count(prefix, change);
  }

  /**
   * Returns the counts. A caller learns the number of hidden keys only for a request that it names,
   * and of which it sees another part.
   */
  list(Index: number, hasRows: boolean): OmittedKeys[] {
    const { filter } = this.#reader;
    const showsHidden =
      filter.Request > 0 &&
      (hasRows || this.#counts.size > 1) &&
      !this.#canSee({ ...eventOf("key", "changed", ""), Name: filter.Prefix, count: 1 });
    if (!showsHidden) this.#counts.delete(undefined);
    return [...this.#counts].map(([prefix, counts]) => {
      const Reason = prefix === undefined ? "permission" : "excluded";
      return { Index, Reason, Prefix: prefix ?? "", ...counts };
    });
  }

  #canSee(change: RecordedChange): boolean {
    const { context, caller } = this.#reader;
    return !caller || canSeeChange(caller, change, context.acl?.requiresKeyList === true);
  }

  #count(prefix: string | undefined, change: RecordedChange): void {
    const { Count = 0, Action } = this.#counts.get(prefix) ?? {};
    const own = isOmission(change) ? change.details.Status : change.Action;
    this.#counts.set(prefix, {
      Count: Count + (change.count ?? 1),
      Action: own === "deleted" ? own : (Action ?? "changed"),
    });
  }
}
