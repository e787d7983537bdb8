/**
 * Reports the keys of a configuration that have no effect: an error for refused keys, and a warning
 * for most others.
 */
import { isDeepStrictEqual } from "node:util";
import { formatErrorList } from "../errors/index.ts";
import type { KeyRow } from "./keys/key-row.ts";
import { KEYS } from "./keys/table.ts";
import type { Settings } from "./settings.ts";

/** Returns an error text that names all refused keys in use, in the table's order, or undefined. */
export function findRefusedKeys(settings: Settings): string | undefined {
  const errors = KEYS.filter((row) => isInUse(row, settings)).flatMap(({ key, effect }) =>
    effect.kind === "refused" ? [`${key} is not supported: ${effect.reason}`] : [],
  );
  return errors.length === 0 ? undefined : formatErrorList(errors);
}

/** Returns a warning for each key in use that has no effect, in the table's order. */
export function unusedKeyWarnings(settings: Settings): string[] {
  return KEYS.filter((row) => isInUse(row, settings)).flatMap(warningOf);
}

/** Whether the key is set to a value that is neither empty nor its default. */
function isInUse(row: KeyRow, settings: Settings): boolean {
  if (!settings.has(row.key)) return false;
  const value = settings.get(row.key);
  if (value === "" || (typeof value === "object" && Object.keys(value ?? {}).length === 0)) {
    return false;
  }
  return !isDeepStrictEqual(value, row.default ?? false);
}

function warningOf({ key, effect }: KeyRow): string[] {
  const quoted = JSON.stringify(key);
  switch (effect.kind) {
    case "unsupported":
      return [`config key ${quoted} is known but has no effect in this version: ${effect.reason}`];
    case "enterprise":
      return [`${quoted} is a Consul Enterprise configuration and will have no effect`];
    case "copied":
    case "derived":
    case "ignored":
    case "refused":
      return [];
  }
}
