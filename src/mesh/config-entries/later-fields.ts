/**
 * Finds the parts of a config entry that this version cannot apply, or that servers of Consul would
 * not know.
 */
import {
  CONFIG_ENTRIES,
  fieldKind,
  isBuiltExtension,
  isScopeField,
  isZeroValue,
  requireLocalScope,
  unknownFieldsOf,
  valuesOf,
  type ConfigEntry,
  type ConfigEntryKind,
  type EnvoyExtension,
  type FieldSchema,
} from "../../model/index.ts";

const GATEWAY_JWT = "JWTs at API gateways, a feature of Consul Enterprise";

/**
 * The features that Rollcall does not have, by kind of entry, and by name of field. Servers keep
 * what Consul has written.
 */
const UNSUPPORTED: ReadonlyMap<string, string> = new Map([
  ["Listeners.Override", GATEWAY_JWT],
  ["Listeners.Default", GATEWAY_JWT],
  ["Filters.JWT", GATEWAY_JWT],
  ["ExtAuthz", "external authorization at API gateways"],
  ["ExtProc", "external processing"],
]);

/** Returns the feature that a kind, or a field, belongs to; undefined if Rollcall has it. */
export const unsupportedFeatureOf = (name: string, parent = ""): string | undefined =>
  UNSUPPORTED.get(name) ?? UNSUPPORTED.get(`${parent}.${name}`);

export const extensionsOfEntry = (entry: ConfigEntry): readonly EnvoyExtension[] =>
  ("EnvoyExtensions" in entry && entry.EnvoyExtensions) || [];

/**
 * Returns the first part of an entry that Rollcall keeps but does not apply, with its feature in
 * parentheses.
 */
export function unsupportedPartOf(entry: ConfigEntry): string | undefined {
  const describe = (name: string, feature: string | undefined): string | undefined =>
    feature && `${name} (${feature})`;
  const [unknown] = unknownFieldsOf(entry);
  const extension = extensionsOfEntry(entry).find(({ Name }) => !isBuiltExtension(Name));
  return (
    describe(entry.Kind, unsupportedFeatureOf(entry.Kind)) ??
    (unknown && describe(unknown, "a field from a later version of Consul")) ??
    (extension && describe("EnvoyExtensions", `the extension "${extension.Name}"`)) ??
    findInFields(entry, ({ name, parent }) => describe(name, unsupportedFeatureOf(name, parent)))
  );
}

/**
 * Returns an error for a number that the state machine of Consul would panic at.
 *
 * @throws {RollcallError} `request/bad` for another namespace or partition
 */
export const validateScopesAndRanges = (entry: ConfigEntry): string | undefined =>
  findInFields(entry, ({ name, parent, schema, value }) => {
    // `Consumers` may name another partition. Such a consumer is accepted, but gets no services.
    if (isScopeField(name) && name !== "Peer" && parent !== "Consumers") {
      requireLocalScope({ [name]: value });
    }
    const isUint32 = schema["x-bits"] === 32 && fieldKind(schema) === "int";
    return isUint32 && (value as number) >>> 0 !== value
      ? `${name} ${value as number} is out of range`
      : undefined;
  });

/** Returns the name of a field that is set, or a value, that Consul 1.16 does not know. */
export const newestFieldOf = (entry: ConfigEntry): string | undefined =>
  findInFields(entry, ({ name, schema, value }) => {
    if (schema["x-newest"] === true) return name;
    if (name === "Kind" && value === "file-system-certificate") return value;
    const isOfListener = entry.Kind === "api-gateway" && name === "Protocol";
    return isOfListener && (value === "http2" || value === "grpc") ? `${name} ${value}` : undefined;
  });

/** A field that is set, or an element of it. */
interface Field {
  readonly name: string;
  /** The name of the field that contains it, or the kind of the entry. */
  readonly parent: string;
  readonly schema: FieldSchema;
  readonly value: unknown;
}
type Describe = (field: Field) => string | undefined;

/** Returns the first text that `describe` returns. */
function findInFields(entry: ConfigEntry, describe: Describe): string | undefined {
  const schema = CONFIG_ENTRIES[entry.Kind as ConfigEntryKind] as FieldSchema;
  return findBelow({ name: entry.Kind, parent: "", schema, value: entry }, describe);
}

function findBelow(outer: Field, describe: Describe): string | undefined {
  for (const field of partsOf(outer)) {
    if (isZeroValue(field.schema, field.value)) continue;
    const found = describe(field) ?? findBelow(field, describe);
    if (found !== undefined) return found;
  }
  return undefined;
}

function partsOf(outer: Field): readonly Field[] {
  const kind = fieldKind(outer.schema);
  const values = outer.value as Readonly<Record<string, unknown>>;
  if (kind === "struct") {
    return Object.entries(outer.schema.properties ?? {}).map(([name, schema]) => ({
      name,
      parent: outer.name,
      schema,
      value: values[name],
    }));
  }
  if (kind !== "list" && kind !== "map") return [];
  const schema = outer.schema.items ?? valuesOf(outer.schema);
  return Object.values(values).map((value) => ({ ...outer, schema, value }));
}
