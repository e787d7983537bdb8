/**
 * The checks for the write with which an undo restores a `service-intentions` entry. An ordinary
 * write of the entry drops the IDs, metadata and times of intentions that were created by ID. The
 * command is one that Consul's replication also writes, so it needs no feature gate.
 */
import { goQuote } from "../../encoding/go/index.ts";
import { refused } from "../../errors/index.ts";
import { normalizeConfigEntry } from "../../mesh/config-entries/index.ts";
import { normalizeIntentions, validateEntry } from "../../mesh/intentions/index.ts";
import {
  foldCase,
  validateUuid,
  type ConfigEntry,
  type ServiceIntentions,
} from "../../model/index.ts";
import type { ReadView } from "../state/index.ts";

const idsOf = (entry: ConfigEntry): readonly string[] =>
  entry.Kind === "service-intentions"
    ? ((entry as ServiceIntentions).Sources ?? []).flatMap(({ LegacyID }) => LegacyID || [])
    : [];

/**
 * Servers generate IDs in lower case. Consul's index ignores case and ours does not, so another
 * spelling of a used ID would make the servers apply later writes by that ID differently.
 */
const faultOfId = (id: string): string | undefined =>
  validateUuid(id) ?? (id === foldCase(id) ? undefined : "an ID must be in lower case");

/**
 * Validates an earlier version of an entry, and returns it as servers store it.
 *
 * @throws {RollcallError} `request/refused`
 */
export function restorable(given: ConfigEntry): ConfigEntry {
  const ids = idsOf(given);
  if (ids.length === 0) return normalizeConfigEntry(given);
  const entry = normalizeIntentions(given as ServiceIntentions, "by ID");
  const Sources = entry.Sources?.map((source) => ({ ...source, LegacyMeta: null })) ?? null;
  normalizeConfigEntry({ ...entry, Sources });
  const fault =
    validateEntry(entry, "by ID") ??
    ids.map(faultOfId).find(Boolean) ??
    (new Set(ids).size < ids.length ? "two intentions have the same ID" : undefined);
  if (fault !== undefined) throw refused(`Invalid restore: ${fault}`);
  return entry;
}

/**
 * Checks that no intention of another destination has an ID that an entry uses.
 *
 * @throws {RollcallError} `request/refused`
 */
export function requireFreeIds(intentions: ReadView["intentions"], entry: ConfigEntry): void {
  for (const id of idsOf(entry)) {
    const { Name } = intentions.entryWithId(id) ?? entry;
    if (foldCase(Name) === foldCase(entry.Name)) continue;
    throw refused(`Invalid restore: an intention of another destination has the ID ${goQuote(id)}`);
  }
}
