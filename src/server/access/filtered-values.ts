/**
 * Caches the readable parts of results, by result and permissions. Equal requests get the same
 * object, and so share its encoding.
 */
import type { Authorizer } from "../../acl/index.ts";
import type { MemoryBudget } from "../../limits/index.ts";
import { sameRecord } from "../../model/index.ts";

export interface FilteredValue {
  readonly value: object;
  /** Whether the filter left out anything. */
  readonly isPartial: boolean;
}
type ByAuthorizer = WeakMap<Authorizer, FilteredValue | Promise<FilteredValue>>;

/** The estimated memory of an item of a list, which a filter may have copied. */
const ITEM_BYTES = 400;

export class FilteredValues {
  readonly #maxBytes: number;
  #values = new WeakMap<object, ByAuthorizer>();
  /**
   * The estimated size of the cached parts. It still counts the parts that were freed together with
   * their results.
   */
  #sizeBytes = 0;

  constructor(memory: MemoryBudget) {
    this.#maxBytes = memory.cache("filtered", () => this.#clear());
  }

  get<V extends object>(
    value: V,
    authorizer: Authorizer,
    filter: (value: V) => V | Promise<V>,
  ): FilteredValue | Promise<FilteredValue> {
    const known = this.#values.get(value)?.get(authorizer);
    if (known !== undefined) return known;
    if (this.#sizeBytes > this.#maxBytes) this.#clear();
    const part = filter(value);
    const filtered =
      part instanceof Promise
        ? part.then((awaited) => this.#compare(value, awaited))
        : this.#compare(value, part);
    const byAuthorizer: ByAuthorizer = this.#values.get(value) ?? new WeakMap();
    this.#values.set(value, byAuthorizer.set(authorizer, filtered));
    return filtered;
  }

  #compare(value: object, part: object): FilteredValue {
    if (hasSameItems(value, part)) return { value, isPartial: false };
    for (const field of Object.values(part) as readonly unknown[]) {
      if (typeof field !== "object" || field === null) continue;
      this.#sizeBytes += ITEM_BYTES * (Array.isArray(field) ? field : Object.keys(field)).length;
    }
    return { value: part, isPartial: !sameRecord(value, part) };
  }

  #clear(): void {
    this.#values = new WeakMap();
    this.#sizeBytes = 0;
  }
}

/**
 * Reports whether a filter has only copied the lists of a value. Callers can then share its memory
 * and its encoding.
 */
function hasSameItems(value: object, part: object): boolean {
  return Object.keys({ ...value, ...part }).every((key) => {
    const [all, kept]: readonly unknown[] = [Reflect.get(value, key), Reflect.get(part, key)];
    if (!Array.isArray(all) || !Array.isArray(kept)) return all === kept;
    return all.length === kept.length && all.every((item, at) => item === kept[at]);
  });
}
