/**
 * Merges the settings of all sources to a flat map from dotted key to value. Later sources override
 * scalars, append to lists, and merge maps by key. `service` and `check` are added to `services`
 * and `checks` of the same source.
 */
import { strict as assert } from "node:assert";
import { mapValues } from "../collections/index.ts";
import { formatDuration, parseDuration } from "../encoding/go/index.ts";
import type { KeyRow } from "./keys/key-row.ts";
import { KEYS, keyRow } from "./keys/table.ts";
import { isPlainMap, plainMap, type Plain, type PlainMap } from "../encoding/hcl/index.ts";

/** The settings of one source: a file, the flags or an `-hcl` fragment. */
export interface Fragment {
  readonly values: ReadonlyMap<string, Plain>;
  readonly warnings?: readonly string[];
}

const SINGULARS = [
  ["service", "services"],
  ["check", "checks"],
] as const;

/** The names of one setting, the newest first. In one source, the newest name counts. */
const RENAMED = [
  "primary_datacenter acl_datacenter",
  "acl.default_policy acl_default_policy",
  "acl.down_policy acl_down_policy",
  "acl.token_ttl acl_ttl",
  "acl.enable_key_list_policy acl_enable_key_list_policy",
  "acl.enable_token_replication enable_acl_replication",
  "acl.tokens.default acl_token",
  "acl.tokens.agent acl_agent_token",
  "acl.tokens.replication acl_replication_token",
  "acl.tokens.initial_management acl.tokens.master acl_master_token",
  "acl.tokens.agent_recovery acl.tokens.agent_master acl_agent_master_token",
  "tls.https.verify_incoming verify_incoming_https",
  "tls.internal_rpc.verify_incoming verify_incoming_rpc",
  "tls.internal_rpc.verify_server_hostname verify_server_hostname",
  ..."ca_file ca_path cert_file key_file tls_min_version tls_cipher_suites verify_incoming verify_outgoing"
    .split(" ")
    .map((key) => `tls.defaults.${key} ${key}`),
].map((names) => names.split(" "));

const isPlainList = (value: Plain | undefined): value is readonly Plain[] => Array.isArray(value);

/** Converts a nested document to dotted keys. */
export function fragmentOf(document: PlainMap): Fragment {
  const values = new Map<string, Plain>();
  for (const { key } of KEYS) {
    let value: Plain | undefined = document;
    for (const part of key.split(".")) value = isPlainMap(value) ? value[part] : undefined;
    if (value !== undefined && value !== null) values.set(key, value);
  }
  for (const [singular, plural] of SINGULARS) {
    const single = values.get(singular);
    if (single === undefined) continue;
    const list = values.get(plural);
    values.set(plural, [...(isPlainList(list) ? list : []), single]);
    values.delete(singular);
  }
  return { values };
}

export function mergeFragments(fragments: readonly Fragment[]): Settings {
  const merged = new Map<string, Plain>();
  for (const { values } of fragments) {
    removeOverridden(merged, values);
    for (const [key, value] of values) {
      const old = merged.get(key);
      if (isPlainList(old) && isPlainList(value)) merged.set(key, [...old, ...value]);
      else if (isPlainMap(old) && isPlainMap(value)) {
        merged.set(key, plainMap([...Object.entries(old), ...Object.entries(value)]));
      } else merged.set(key, value);
    }
  }
  return new Settings(merged);
}

/** Removes the keys to which a later source gives another value under an older name. */
function removeOverridden(merged: Map<string, Plain>, later: Fragment["values"]): void {
  for (const names of RENAMED) {
    const given = names.find((name) => later.has(name));
    if (given === undefined) continue;
    for (const newer of names.slice(0, names.indexOf(given))) {
      if (merged.get(newer) !== later.get(given)) merged.delete(newer);
    }
  }
}

/** Merged settings. Getters return the default of an unset key, and throw for an unknown one. */
export class Settings {
  /** The values of the keys that are set. */
  readonly given: ReadonlyMap<string, Plain>;

  constructor(values: ReadonlyMap<string, Plain>) {
    this.given = values;
  }

  has(key: string): boolean {
    return this.given.has(key);
  }
  get(key: string): Plain | undefined {
    const row = keyRow(key);
    // `assert(…)` would load the module at each start.
    if (row === undefined) assert.fail(`no such configuration key: ${key}`);
    return this.given.get(key) ?? row.default;
  }
  text(key: string): string {
    const value = this.get(key);
    return typeof value === "string" ? value : "";
  }
  flag(key: string, fallback = false): boolean {
    const value = this.get(key);
    return typeof value === "boolean" ? value : fallback;
  }
  number(key: string): number {
    const value = this.get(key);
    return typeof value === "number" ? value : 0;
  }
  list(key: string): readonly Plain[] {
    const value = this.get(key);
    return isPlainList(value) ? value : [];
  }
  texts(key: string): readonly string[] {
    return this.list(key).map(String);
  }
  textMap(key: string): Readonly<Record<string, string>> {
    const value = this.get(key);
    const map = isPlainMap(value) ? value : {};
    return mapValues(map, (text) => (typeof text === "string" ? text : ""));
  }
}

/**
 * Returns the value of every key in the format of "DebugConfig" in `/v1/agent/self`. Invalid
 * durations are unchanged.
 */
export function formatSettings(settings: Settings): Readonly<Record<string, unknown>> {
  return Object.fromEntries(KEYS.map((row) => [row.key, formatSetting(row, settings)]));
}

function formatSetting({ key, type }: KeyRow, settings: Settings): unknown {
  const value = settings.get(key);
  switch (type) {
    case "duration": {
      const text = settings.text(key);
      const nanoseconds = text === "" ? 0 : parseDuration(text);
      return nanoseconds === undefined ? text : formatDuration(nanoseconds);
    }
    case "text":
      return value ?? "";
    case "flag":
      return value ?? false;
    case "int":
    case "uint":
    case "uint32":
    case "uint64":
    case "float":
      return value ?? 0;
    case "port":
      return typeof value === "number" && value > 0 ? value : -1;
    case "texts":
    case "names":
    case "ints":
    case "blocks":
    case "replications":
    case "receivers":
      return value ?? [];
    case "map":
    case "durations":
    case "counts":
    case "block":
      return value ?? {};
    case "check":
    case "checks":
    case "service":
    case "services":
      return value ?? null;
  }
}
