/** Finds the name that a user has probably meant: a service in the web UI, or a command or flag. */
import { countEdits } from "../collections/index.ts";

/**
 * Returns up to three names that have few other letters than `name`, or share a part with it,
 * nearest first.
 */
export function similarNames(name: string, names: readonly string[]): readonly string[] {
  const wanted = name.toLowerCase();
  const limit = Math.max(1, Math.floor(wanted.length / 3));
  return names
    .map((candidate) => {
      const other = candidate.toLowerCase();
      const edits = countEdits(wanted, other);
      return { candidate, edits, distance: isEitherPart(wanted, other) ? 1 : edits };
    })
    .filter(({ distance }) => distance <= limit)
    .toSorted((a, b) => a.distance - b.distance || a.edits - b.edits)
    .slice(0, 3)
    .map(({ candidate }) => candidate);
}

const isEitherPart = (a: string, b: string): boolean =>
  a.length > 2 && b.length > 2 && (a.includes(b) || b.includes(a));
