/**
 * The names that one query resolves: services and nodes can have names in place of addresses, and these can lead to other
 * such names. Without limits, the work would be the product of the instances at each level.
 *
 * Each name is resolved once per level. Only SRV queries resolve several names, at the first level. Each of them leads to
 * at most one name at each further level, because a name has only one CNAME.
 */
import { textOf, type Name } from "./names.ts";
import type { ResourceRecord } from "./records.ts";

/** Services can refer to each other's names, so the number of levels is limited. The last one is for other domains. */
export const LEVELS_MAX = 4;
/** More additional records rarely fit into a reply. Clients look up the other names themselves. */
export const NAMES_PER_LEVEL_MAX = 32;

type Records = Promise<readonly ResourceRecord[]>;

export class ResolvedNames {
  /** Maximum number of answers in the reply: others need no additional records. */
  readonly answerMax: number;
  readonly #levels = Array.from({ length: LEVELS_MAX }, () => new Map<string, Records>());
  readonly #waitForStart: () => Promise<void> | undefined;

  /** @param waitForStart called before each name. Reading many large services at once would block the event loop. */
  constructor(answerMax: number, waitForStart: () => Promise<void> | undefined) {
    this.#waitForStart = waitForStart;
    this.answerMax = answerMax;
  }

  /**
   * @param level 0 for the names in the reply, 1 for the names that these lead to …
   * @returns no records if there are too many names or levels
   */
  async get(name: Name, level: number, resolve: () => Records): Records {
    const names = this.#levels[level];
    if (names === undefined) return [];
    const key = textOf(name);
    const known = names.get(key);
    if (known !== undefined) return known;
    if (names.size >= NAMES_PER_LEVEL_MAX) return [];
    const records = this.#waitForStart()?.then(resolve) ?? resolve();
    names.set(key, records);
    return records;
  }
}

export const WAITING_MAX_BYTES = 64 * 1024 * 1024;
/** Memory of a value without its content. */
const VALUE_BYTES = 16;

/**
 * The catalog results of all queries that wait for other names. On a client agent each query has a copy of its own, which can have
 * megabytes. Beyond `WAITING_MAX_BYTES`, further queries resolve no names.
 */
export class WaitingResults {
  readonly #results = new Map<object, { readonly sizeBytes: number; queryCount: number }>();
  /** Servers return the same result for many queries. */
  readonly #sizes = new WeakMap<object, number>();
  #totalBytes = 0;

  /** @returns a handle that removes the result; undefined if it does not fit */
  add(result: object): Disposable | undefined {
    let entry = this.#results.get(result);
    if (entry === undefined) {
      if (this.#totalBytes >= WAITING_MAX_BYTES) return undefined;
      const sizeBytes = this.#sizes.get(result) ?? estimateBytes(result, WAITING_MAX_BYTES);
      this.#sizes.set(result, sizeBytes);
      this.#results.set(result, (entry = { sizeBytes, queryCount: 0 }));
      this.#totalBytes += sizeBytes;
    }
    const added = entry;
    added.queryCount += 1;
    return {
      [Symbol.dispose]: () => {
        if (--added.queryCount > 0) return;
        this.#results.delete(result);
        this.#totalBytes -= added.sizeBytes;
      },
    };
  }
}

/** Stops counting at `maxBytes`. */
function estimateBytes(value: unknown, maxBytes: number): number {
  if (typeof value === "string" || value instanceof Uint8Array) return VALUE_BYTES + value.length;
  let sizeBytes = VALUE_BYTES;
  if (typeof value !== "object" || value === null) return sizeBytes;
  for (const inner of Array.isArray(value) ? value : Object.entries(value)) {
    if (sizeBytes >= maxBytes) break;
    sizeBytes += estimateBytes(inner, maxBytes - sizeBytes);
  }
  return sizeBytes;
}
