/**
 * The fields inside the blocks of the configuration, such as `check` and `watches`, with their
 * meanings.
 */
import {
  HTTP_HANDLER_FIELDS,
  WATCH_FIELDS,
  WATCH_PARAMETERS,
} from "../../src/agent/watches/watch-fields.ts";
import type { Shape, StructShape } from "../../src/config/decode.ts";
import {
  checkShape,
  receiverShape,
  replicationShape,
  serviceShape,
} from "../../src/config/definitions.ts";
import {
  AUDIT_SINK_FIELDS,
  BUILT_IN_CA_FIELDS,
  CA_FIELDS,
  PROXY_HEADER_FIELDS,
  RECEIVER_FIELDS,
  REPLICATION_FIELDS,
  VAULT_CA_FIELDS,
  type BlockFields,
} from "../../src/config/keys/block-fields.ts";
import type { KeyType } from "../../src/config/keys/key-row.ts";
import {
  CheckDefinition,
  fieldKind,
  ServiceDefinition,
  type FieldKind,
  type FieldSchema,
} from "../../src/model/index.ts";
import { elementOf } from "./api-records.ts";

export interface BlockField {
  /** Dotted, for a field of an inner block. */
  readonly name: string;
  readonly type: KeyType;
  readonly meaning: string;
}

const snakeCase = (name: string): string =>
  name.replaceAll(/(?<=[a-z])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z])/g, "_").toLowerCase();

function structIn(shape: Shape): StructShape | undefined {
  if (typeof shape === "string") return undefined;
  if (shape.kind === "struct") return shape;
  return "of" in shape ? structIn(shape.of) : undefined;
}

/** The field of the HTTP API that each field of a `service` or `check` block becomes. */
const API_FIELDS = new Map<StructShape, Map<string, FieldSchema>>();
/** The names in files by those in the API, for the names that the meanings mention. */
const FILE_NAMES = new Map<string, string>();

function pair(shape: StructShape | undefined, { properties = {} }: FieldSchema): void {
  if (shape === undefined || API_FIELDS.has(shape)) return;
  const fields = new Map<string, FieldSchema>();
  API_FIELDS.set(shape, fields);
  for (const [key, inner] of Object.entries(shape.fields)) {
    const found = Object.entries(properties).find(
      ([name, field]) =>
        name.toLowerCase() === key.replaceAll("_", "") || field["x-alias"]?.includes(key),
    );
    if (found === undefined) continue;
    const [name, field] = found;
    fields.set(key, field);
    FILE_NAMES.set(name, key);
    pair(structIn(inner), elementOf(field));
  }
}
pair(serviceShape, ServiceDefinition as FieldSchema);
pair(checkShape, CheckDefinition as FieldSchema);

/** Returns the meaning of a field of a block with a fixed shape; "" if it has none. */
export function meaningInBlock(shape: StructShape, key: string): string {
  if (shape === receiverShape) return (RECEIVER_FIELDS as BlockFields)[key]?.[1] ?? "";
  if (shape === replicationShape) return (REPLICATION_FIELDS as BlockFields)[key]?.[1] ?? "";
  const fields = API_FIELDS.get(shape);
  // The block `expose` has a port that the API lacks.
  if (key === "port" && fields?.has("paths") === true) {
    return "Has no effect, as in Consul. Each exposed path has its own `listener_port`.";
  }
  return (fields?.get(key)?.description ?? "").replaceAll(/`(\w+)`/g, (code, name: string) =>
    FILE_NAMES.has(name) ? `\`${FILE_NAMES.get(name)}\`` : code,
  );
}

const SCALAR_TYPES: Partial<Record<FieldKind, KeyType>> = {
  bool: "flag",
  duration: "duration",
  int: "int",
  text: "text",
};

function typeOf(field: FieldSchema): KeyType {
  const [kind, inner] = [fieldKind(field), fieldKind(elementOf(field))];
  if (kind === "list") return inner === "text" ? "texts" : "blocks";
  if (kind === "map" && fieldKind(field.additionalProperties as FieldSchema) === "text") {
    return "map";
  }
  return SCALAR_TYPES[kind] ?? "block";
}

function fieldsOfShape(shape: StructShape, prefix = ""): readonly BlockField[] {
  return Object.entries(shape.fields).flatMap(([key, part]) => {
    const field = API_FIELDS.get(shape)?.get(key);
    const name = prefix + key;
    const own = {
      name,
      type: field ? typeOf(field) : "int",
      meaning: meaningInBlock(shape, key),
    } as const;
    const inner = structIn(part);
    // Checks have a table of their own, and a sidecar has the fields of a service.
    if (inner === undefined || inner === checkShape || key === "sidecar_service") return [own];
    const isByName = typeof part !== "string" && part.kind === "map";
    return [own, ...fieldsOfShape(inner, `${name}.${isByName ? "TAG." : ""}`)];
  });
}

const fieldsOfTable = (table: BlockFields, prefix = ""): readonly BlockField[] =>
  Object.entries(table).map(([name, [type, meaning]]) => ({
    name: prefix + snakeCase(name),
    type,
    meaning,
  }));

export interface ConfigBlock {
  readonly title: string;
  /** The keys whose values have these fields. */
  readonly keys: readonly string[];
  readonly fields: readonly BlockField[];
}

export const CONFIG_BLOCKS: readonly ConfigBlock[] = [
  {
    title: "Service fields",
    keys: ["service", "services"],
    fields: fieldsOfShape(serviceShape),
  },
  { title: "Check fields", keys: ["check", "checks"], fields: fieldsOfShape(checkShape) },
  {
    title: "Watch fields",
    keys: ["watches"],
    fields: [
      ...fieldsOfTable({ ...WATCH_FIELDS, ...WATCH_PARAMETERS }),
      ...fieldsOfTable(HTTP_HANDLER_FIELDS, "http_handler_config."),
    ],
  },
  {
    title: "Replication fields",
    keys: ["replicate"],
    fields: fieldsOfTable(REPLICATION_FIELDS),
  },
  {
    title: "Notification receiver fields",
    keys: ["notify.receiver"],
    fields: fieldsOfTable(RECEIVER_FIELDS),
  },
  {
    title: "Audit sink fields",
    keys: ["audit.sink"],
    fields: fieldsOfTable(AUDIT_SINK_FIELDS),
  },
  {
    title: "Metrics proxy header fields",
    keys: ["ui_config.metrics_proxy.add_headers"],
    fields: fieldsOfTable(PROXY_HEADER_FIELDS),
  },
  {
    title: "Common CA settings",
    keys: ["connect.ca_config"],
    fields: fieldsOfTable(CA_FIELDS),
  },
  {
    title: "Built-in CA settings",
    keys: ["connect.ca_config"],
    fields: fieldsOfTable(BUILT_IN_CA_FIELDS),
  },
  {
    title: "Vault CA settings",
    keys: ["connect.ca_config"],
    fields: fieldsOfTable(VAULT_CA_FIELDS),
  },
];
