/**
 * Reports the keys of a configuration that have no effect: a warning for most, and an error for those that ask for a
 * protection (`refused` in keys.ts).
 */
import { isDeepStrictEqual } from "node:util";
import { formatErrorList } from "../errors/index.ts";
import type { KeyRow } from "./key-row.ts";
import { KEYS } from "./keys.ts";
import type { Settings } from "./settings.ts";

/** Returns an error text that names all refused keys in use, in the table's order, or undefined. */
export function findRefusedKeys(settings: Settings): string | undefined {
  const errors = KEYS.flatMap((row) => {
    const { key, refusedBecause } = row;
    if (refusedBecause === undefined || !isInUse(row, settings)) return [];
    return [`${key} is not supported: ${refusedBecause}`];
  });
  return errors.length === 0 ? undefined : formatErrorList(errors);
}

/** Returns a warning for each key in use that has no effect, in the table's order. */
export function unusedKeyWarnings(settings: Settings): string[] {
  return KEYS.filter((row) => isInUse(row, settings)).flatMap(warningOf);
}

/** Whether the key is set to a value that differs from its default. */
function isInUse(row: KeyRow, settings: Settings): boolean {
  if (!settings.has(row.key)) return false;
  if (row.type === "port" && row.default === -1) return settings.number(row.key) > 0;
  return !isDeepStrictEqual(settings.get(row.key), row.default ?? zero(row));
}

function warningOf({ key, effect }: KeyRow): string[] {
  const quoted = JSON.stringify(key);
  const unused = `config key ${quoted} is known but has no effect in this version`;
  switch (effect.kind) {
    case "unsupported":
      return [effect.consequence === undefined ? unused : `${unused}: ${effect.consequence}`];
    case "enterprise":
      return [`${quoted} is a Consul Enterprise configuration and will have no effect`];
    case "copied":
    case "derived":
    case "ignored":
      return [];
  }
}

function zero({ type }: KeyRow): unknown {
  if (type === "flag") return false;
  return type === "text" || type === "duration" ? "" : undefined;
}
