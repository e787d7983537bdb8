/** The index of config entries by the services that they name. */
import { namedServicesOf } from "../../mesh/config-entries/index.ts";
import type { OpaqueRecord } from "../../model/index.ts";
import { foldCase, joinKey, shortNodeKeyOf } from "./keys.ts";
import { getRecords, getText } from "./opaque-record.ts";
import { decodeStoredEntry } from "./record-decoder.ts";

/** Returns the start of the keys of the entries of a kind that name a service, in any spelling. */
export const referencePrefixOf = (kind: string, service: string): string =>
  joinKey(kind, shortNodeKeyOf(service), "");

/** Returns the services of a terminating gateway. */
export const linkedNamesOf = (gateway: OpaqueRecord): readonly string[] =>
  getRecords(gateway, "Services").map((service) => getText(service, "Name"));

/** Returns the keys of an entry in the index. */
export function referenceKeysOf(record: OpaqueRecord): readonly string[] {
  const kind = foldCase(getText(record, "Kind"));
  const name = shortNodeKeyOf(getText(record, "Name"));
  const services = kind === "terminating-gateway" ? linkedNamesOf(record) : servicesIn(record);
  return [...new Set(services.map((service) => referencePrefixOf(kind, service) + name))];
}

function servicesIn(record: OpaqueRecord): readonly string[] {
  try {
    const entry = decodeStoredEntry(record);
    return entry === undefined ? [] : namedServicesOf(entry);
  } catch {
    // All servers must store an entry that they cannot read.
    return [];
  }
}
