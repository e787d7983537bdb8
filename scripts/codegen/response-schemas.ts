/**
 * Generates the schema of each endpoint's response for `src/api/`, from the route declarations. The
 * commands cannot import the routes, because that would load the code of an agent.
 */
import type { Operation } from "../../src/http/route.ts";
import { ROUTES } from "../../src/http/routes/routes.ts";
import * as model from "../../src/model/index.ts";
import { fieldKind, valuesOf, type FieldSchema } from "../../src/model/index.ts";
import { propertyName, RecordTypes } from "./record-types.ts";

const HEAD = `/**
 * The schema of each endpoint's JSON response. Each is a function, so that a command builds only
 * the schemas that it uses.
 *
 * Generated from the agent's HTTP routes. To update it: \`npm run generate\`.
 */
import type * as client from "@rollcall/client";
import * as m from "../model/index.ts";
`;

/**
 * The requests that select another response than the first of their route: what they add to the
 * endpoint, and the position of that response among the route's alternatives.
 */
const VARIANTS: Readonly<Record<string, Readonly<Record<string, number>>>> = {
  "GET /v1/health/service/:service": { "?explain=dns": 2 },
  "GET /v1/kv/:key": { "?keys": 1, "?versions": 2 },
  "GET /v1/query/:query": { "/execute": 1, "/explain": 2 },
  "GET /v1/acl/token/:accessor": { "?expanded=true": 1 },
  "PUT /v1/acl/token/:accessor": { "/clone": 0 },
};

/** The kinds of config entries that a command changes. */
const EDITED_KINDS = ["exported-services", "ingress-gateway", "service-defaults"] as const;

interface Row {
  readonly endpoint: string;
  /** An expression for the schema. */
  readonly code: string;
  /** The schema of the JSON, if that is not the whole `answer` of a route in the client's types. */
  readonly json?: FieldSchema;
}

export function responseSchemas(): string {
  const rows = ROUTES.flatMap(({ path, operations }) =>
    [...operations].flatMap(([method, one]) => rowsOf(`${method} ${path}`, schemasOf(one))),
  );
  const schemas = rows.map(({ endpoint, code }) => `  "${endpoint}": () => ${code},\n`);
  const types = rows.flatMap(({ endpoint, json }) =>
    json === undefined ? [] : [`  "${endpoint}": ${clientTypeOf(json)};\n`],
  );
  return `${HEAD}
export const RESPONSES = {
${schemas.join("")}};

/** The JSON of the endpoints whose route has several responses. */
export interface SelectedJson {
${types.join("")}}
`;
}

function rowsOf(endpoint: string, schemas: readonly FieldSchema[]): readonly Row[] {
  if (endpoint === "GET /v1/config/:kindAndName") return configEntryRows(endpoint);
  // Whether the response is an object or a boolean depends on `cas`.
  if (endpoint === "DELETE /v1/config/:kindAndName") return [{ endpoint, code: "m.any()" }];
  if (schemas.length === 0) return [];
  return Object.entries({ "": 0, ...VARIANTS[endpoint] }).map(([suffix, at]) => {
    const schema = schemas[at];
    if (schema === undefined) throw new Error(`${endpoint} has no response for ${suffix}`);
    const row = { endpoint: endpoint + suffix, code: codeOf(schema) };
    return schemas.length === 1 ? row : { ...row, json: schema };
  });
}

/** Without a known kind, only the common fields are decoded: later versions have more kinds. */
function configEntryRows(endpoint: string): readonly Row[] {
  const { Kind, Name, ModifyIndex } = model.CONFIG_ENTRIES["service-defaults"].properties;
  const common = model.struct("ConfigEntry", { Kind, Name, ModifyIndex }) as FieldSchema;
  return [
    { endpoint, code: codeOf(common), json: model.map(model.any()) as FieldSchema },
    { endpoint: "GET /v1/config/:kind", code: codeOf(model.list(common) as FieldSchema) },
    ...EDITED_KINDS.map((kind) => ({
      endpoint: `GET /v1/config/${kind}/:name`,
      code: `m.CONFIG_ENTRIES["${kind}"]`,
      json: model.ENTRY_JSON[kind] as FieldSchema,
    })),
  ];
}

const clientTypeOf = (schema: FieldSchema): string =>
  new RecordTypes().typeOf(schema, "response").replace(/\b(?!Readonly<|Record<)[A-Z]/, "client.$&");

function schemasOf({ responses }: Operation): readonly FieldSchema[] {
  const { schema, alternatives, contentType = "application/json" } = responses[200] ?? {};
  if (contentType !== "application/json") return [];
  return alternatives ?? (schema === undefined ? [] : [schema]);
}

/** The names of the model's records, by their fields: a described copy has the same object. */
const RECORD_NAMES = new Map(
  Object.entries(model).flatMap(([name, value]) => {
    const { properties, "x-nullable": isPointer } = value as FieldSchema;
    return properties === undefined || isPointer === true ? [] : [[properties, name] as const];
  }),
);

/** Returns an expression for a schema, with only the keywords that a decoder reads. */
function codeOf(schema: FieldSchema): string {
  const kind = fieldKind(schema);
  const isNullable = schema["x-nullable"] === true;
  if (kind === "list") return `m.list(${codeOf(schema.items ?? {})})`;
  if (kind === "map") return `m.map(${codeOf(valuesOf(schema))})`;
  if (kind === "struct") return isNullable ? `m.pointer(${structOf(schema)})` : structOf(schema);
  return isNullable ? `m.nullable${kind.charAt(0).toUpperCase()}${kind.slice(1)}()` : `m.${kind}()`;
}

function structOf(struct: FieldSchema): string {
  const { properties = {}, "x-struct": name } = struct;
  const known = RECORD_NAMES.get(properties);
  if (known !== undefined) return `m.${known}`;
  const fields = Object.entries(model.outputFieldsOf(struct)).map(
    ([key, field]) => `${propertyName(key)}: ${codeOf(field)}`,
  );
  return `m.struct(${JSON.stringify(name)}, { ${fields.join(", ")} })`;
}
