/**
 * Collects the tags of each service for a list of all services. Instances can have millions of different tags together, and each takes
 * microseconds in a large Set. So the list omits tags beyond its limits.
 */

/** Returns the limit for the tags of one service, when the list has `totalCount` tags. */
function tagsMaxAt(totalCount: number): number {
  if (totalCount < 500_000) return 16_384;
  return totalCount < 1_000_000 ? 128 : 16;
}

export class DistinctTags {
  readonly #byService = new Map<string, Set<string>>();
  #count = 0;

  add(service: string, tags: readonly string[] | null): void {
    if (tags === null || tags.length === 0) return;
    let known = this.#byService.get(service);
    if (known === undefined) this.#byService.set(service, (known = new Set()));
    const sizeBefore = known.size;
    const sizeMax = tagsMaxAt(this.#count);
    for (const tag of tags) {
      if (known.size >= sizeMax) break;
      known.add(tag);
    }
    this.#count += known.size - sizeBefore;
  }

  /** Returns the tags in the order in which they were added. */
  of(service: string): string[] {
    return [...(this.#byService.get(service) ?? [])];
  }
}
