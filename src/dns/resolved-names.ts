/**
 * The names that one query resolves: services and nodes can have names in place of addresses, and
 * these can lead to other such names. Without limits, the work would be the product of the
 * instances at each level.
 *
 * Each name is resolved once per level. Only SRV queries resolve several names, at the first level.
 * Each of them leads to at most one name at each further level, because a name has only one CNAME.
 */
import { textOf, type Name } from "./names.ts";
import type { ResourceRecord } from "./records.ts";

/**
 * The largest number of levels through which names are followed, because services can refer to each
 * other's names. The last level is for other domains.
 */
export const LEVELS_MAX = 4;
/**
 * The largest number of names that are resolved at one level. More additional records rarely fit
 * into a reply, and clients look up the other names themselves.
 */
export const NAMES_PER_LEVEL_MAX = 32;

type Records = Promise<readonly ResourceRecord[]>;

export class ResolvedNames {
  /** Maximum number of answers in the reply: others need no additional records. */
  readonly answerMax: number;
  readonly #levels = Array.from({ length: LEVELS_MAX }, () => new Map<string, Records>());
  readonly #waitForStart: () => Promise<void> | undefined;

  /**
   * Starts with no resolved names.
   *
   * @param waitForStart called before each name. Reading many large services at once would block
   *   the event loop.
   */
  constructor(answerMax: number, waitForStart: () => Promise<void> | undefined) {
    this.#waitForStart = waitForStart;
    this.answerMax = answerMax;
  }

  /**
   * Returns the records of a name. `resolve` is called only once for each name and level.
   *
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
