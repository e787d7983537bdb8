/** Reads the expiry times of keys from a response. */
import type { DirEntry } from "../../model/index.ts";

/**
 * Returns the entries with their `ExpiresAt`. The schema has that field only for output, so the
 * decoder of the response has dropped it.
 */
export function withExpiry(entries: readonly DirEntry[], body: string): readonly DirEntry[] {
  if (!body.includes('"ExpiresAt"')) return entries;

  const times = new Map<string | undefined, number>();
  JSON.parse(body, (_, value: Partial<DirEntry> | null) => {
    if (value?.ExpiresAt !== undefined) times.set(value.Key, value.ExpiresAt);
    return value;
  });
  return entries.map((entry) => {
    const ExpiresAt = times.get(entry.Key);
    return ExpiresAt === undefined ? entry : { ...entry, ExpiresAt };
  });
}
