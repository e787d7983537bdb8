/**
 * Limits the subsets and other targets that one proxy follows. Each needs a query, and each rebuild reads all of them without a pause.
 * Services with few targets have their own limit, so that large ones cannot displace them.
 */

const FEW_TARGETS = 16;
const TARGETS_MAX = { few: 20_000, many: 10_000 };
const CHARS_PER_TARGET = 512;

/** Counts a target again for each `CHARS_PER_TARGET` characters of its name and filter. */
export const countTarget = (chars: number): number => 1 + Math.floor(chars / CHARS_PER_TARGET);

export class TargetBudget {
  /** The names of the services that did not fit. */
  readonly omitted: string[] = [];
  readonly #left = { ...TARGETS_MAX };

  /** Returns whether the targets of a service fit. A single target always does. */
  take(service: string, count: number): boolean {
    if (count <= 1) return true;
    const group = count <= FEW_TARGETS ? "few" : "many";
    const fits = count <= this.#left[group];
    if (fits) this.#left[group] -= count;
    else this.omitted.push(service);
    return fits;
  }
}
