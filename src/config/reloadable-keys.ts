/** Applies the keys that a reload changes. All others keep their values until a restart. */
import { isDeepStrictEqual } from "node:util";
import { hasEffect } from "./keys/key-row.ts";
import { KEYS } from "./keys/table.ts";
import { tokensInUse, type LoadedConfig, type RuntimeConfig } from "./runtime-config.ts";

/** Returns the running configuration with the new values of the keys that a reload changes. */
export function withReloadableKeys(running: RuntimeConfig, next: RuntimeConfig): RuntimeConfig {
  const paths = new Set(KEYS.flatMap(({ reloads = [] }) => reloads));
  let config = running;
  for (const path of paths) config = withValueOf(config, next, path.split("."));
  return { ...config, tokens: tokensInUse(config.acl.tokens) };
}

/** Returns a copy of `target` that has the value of `source` at this path. */
function withValueOf<T>(target: T, source: T, [name, ...rest]: readonly string[]): T {
  if (name === undefined) return source;
  const field = name as keyof T;
  return { ...target, [field]: withValueOf(target[field], source[field], rest) };
}

/** Returns the keys that have changed since the start, and that a reload does not apply. */
export function keysNeedingRestart(started: LoadedConfig, next: LoadedConfig): readonly string[] {
  // The settings can differ without an effect, for example if a new key has its default value.
  if (isDeepStrictEqual(withReloadableKeys(started.config, next.config), next.config)) return [];
  return KEYS.filter((row) => hasEffect(row) && row.reloads === undefined)
    .map(({ key }) => key)
    .filter((key) => !isDeepStrictEqual(started.given.get(key), next.given.get(key)));
}
