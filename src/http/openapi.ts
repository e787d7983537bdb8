/**
 * `/v1/openapi.json`: an OpenAPI 3.1 description of the API, generated from the routes. Consul has
 * no such endpoint.
 */
import {
  CONSUL_VERSION,
  fieldKind,
  outputFieldsOf,
  valuesOf,
  VERSION,
  type FieldSchema,
  type TSchema,
} from "../model/index.ts";
import { pathParameterMeaning } from "./path-parameters.ts";
import { plainJsonBody, respond } from "./response.ts";
import {
  defineRoute,
  type Operation,
  type Parameter,
  type ResponseDoc,
  type Route,
} from "./route.ts";

type JsonSchema = Readonly<Record<string, unknown>>;

/**
 * Adds the schema of a record to the document's components. Returns the schema to use in its place,
 * normally a reference.
 */
type AddComponent = (name: string, schema: JsonSchema) => JsonSchema;

const PARAMETER_SCHEMAS: Readonly<Record<Parameter["type"], JsonSchema>> = {
  // Set if present, even with an empty value.
  flag: { type: ["boolean", "string", "null"] },
  boolean: { type: "boolean" },
  text: { type: "string" },
  integer: { type: "integer", minimum: 0 },
  duration: { type: "string", pattern: "^[-+]?[0-9.]+(ns|us|µs|ms|s|m|h)|^0$" },
};

const INDEX_HEADERS = {
  "X-Consul-Index": {
    description: "Index of the result. Pass it as index to wait for a change",
    schema: { type: "integer", minimum: 1 },
  },
  "X-Consul-Knownleader": {
    description: "Whether the responding server knows a leader",
    schema: { type: "boolean" },
  },
  "X-Consul-Lastcontact": {
    description: "Milliseconds since the last contact of the responding server with the leader",
    schema: { type: "integer", minimum: 0 },
  },
};
const RESPONSE_HEADERS: Readonly<Record<NonNullable<Operation["responseHeaders"]>, JsonSchema>> = {
  index: INDEX_HEADERS,
  "index and consistency": {
    ...INDEX_HEADERS,
    "X-Consul-Effective-Consistency": {
      description: "Consistency mode of the result",
      schema: { type: "string", enum: ["leader", "stale", "consistent"] },
    },
  },
};

const TEXT = { "text/plain": { schema: { type: "string" } } };

export function openApiDocument(routes: readonly Route[]): Readonly<Record<string, unknown>> {
  const components: Record<string, JsonSchema> = {};
  const addComponent = componentAdder(components);
  const paths: Record<string, JsonSchema> = {};
  for (const route of routes) {
    const { parameter } = route;
    const path = parameter === undefined ? route.path : `${route.prefix}{${parameter}}`;
    const item: Record<string, unknown> = {};
    for (const [method, operation] of route.operations) {
      item[method.toLowerCase()] = operationDoc(route, method, operation, addComponent);
    }
    paths[path] = item;
  }
  return {
    openapi: "3.1.0",
    info: {
      title: "Rollcall HTTP API",
      version: VERSION,
      description: `Compatible with Consul ${CONSUL_VERSION}. Errors are plain text.`,
      license: { name: "MPL-2.0", identifier: "MPL-2.0" },
    },
    servers: [{ url: "http://127.0.0.1:8500" }],
    paths,
    components: { schemas: components },
  };
}

/**
 * Returns an `AddComponent` that inlines unnamed records, and a different schema with the same
 * name.
 */
function componentAdder(components: Record<string, JsonSchema>): AddComponent {
  const texts = new Map<string, string>();
  return (name, schema) => {
    if (name === "") return schema;
    const text = JSON.stringify(schema);
    const known = texts.get(name);
    if (known !== undefined && known !== text) return schema;
    texts.set(name, text);
    components[name] = schema;
    return { $ref: `#/components/schemas/${name}` };
  };
}

function operationDoc(
  route: Route,
  method: string,
  operation: Operation,
  addComponent: AddComponent,
): JsonSchema {
  const { summary, description, query, requestBody } = operation;
  const inPath =
    route.parameter === undefined
      ? []
      : [
          {
            name: route.parameter,
            in: "path",
            description: pathParameterMeaning(route),
            required: true,
            schema: { type: "string" },
          },
        ];

  return {
    tags: [route.tag],
    operationId: operationId(route, method),
    summary,
    ...(description === undefined ? {} : { description }),
    parameters: [...inPath, ...Object.entries(query).map(queryParameter)],
    ...(requestBody === undefined
      ? {}
      : {
          requestBody: {
            description: requestBody.description,
            content: {
              [requestBody.contentType ?? "application/json"]: {
                // Inlined, because fields that responses always have are optional here.
                schema: requestBody.schema ? inputSchema(plainSchema(requestBody.schema)) : {},
              },
            },
          },
        }),
    responses: responsesDoc(operation, addComponent),
  };
}

function operationId({ path }: Route, method: string): string {
  const words = path.replace("/v1/", "").split(/[^A-Za-z]+/);
  return words
    .filter((word) => word !== "")
    .reduce((id, word) => id + word.charAt(0).toUpperCase() + word.slice(1), method.toLowerCase());
}

function queryParameter([name, parameter]: readonly [string, Parameter]): JsonSchema {
  const schema = PARAMETER_SCHEMAS[parameter.type];
  return {
    name,
    in: "query",
    description: parameter.description,
    ...(parameter.type === "flag" ? { allowEmptyValue: true } : {}),
    schema: parameter.repeatable === true ? { type: "array", items: schema } : schema,
  };
}

function responsesDoc(
  { responses, responseHeaders }: Operation,
  addComponent: AddComponent,
): JsonSchema {
  const docs: Record<string, unknown> = {
    400: { description: "Invalid request", content: TEXT },
    403: { description: "Rejected by the configuration", content: TEXT },
    500: { description: "Error text", content: TEXT },
  };
  const headers = responseHeaders === undefined ? {} : RESPONSE_HEADERS[responseHeaders];
  for (const [status, response] of Object.entries(responses)) {
    const isSuccess = status === "200";
    const content = contentDoc(response, addComponent) ?? (isSuccess ? undefined : TEXT);
    docs[status] = {
      description: response.description,
      ...(isSuccess || status === "404" ? { headers } : {}),
      ...(content === undefined ? {} : { content }),
    };
  }
  return docs;
}

function contentDoc(response: ResponseDoc, addComponent: AddComponent): JsonSchema | undefined {
  const { schema, alternatives, orText } = response;
  const contentType = response.contentType ?? "application/json";
  const plain = (one: TSchema): JsonSchema => plainSchema(one, addComponent);
  const asText = orText === undefined ? {} : { [orText]: { schema: { type: "string" } } };
  if (alternatives !== undefined) {
    const anyOf = alternatives.map(plain);
    if (response.hasMixedLists) {
      anyOf.push({ type: "array", items: { anyOf: anyOf.flatMap(({ items }) => items ?? []) } });
    }
    return { [contentType]: { schema: { anyOf } }, ...asText };
  }
  // A content type without a schema, for example an archive.
  if (schema === undefined && response.contentType !== undefined) return { [contentType]: {} };
  return schema === undefined ? undefined : { [contentType]: { schema: plain(schema) }, ...asText };
}

export function openApiRoute(routes: readonly Route[]): Route {
  let document: Readonly<Record<string, unknown>> | undefined;
  return defineRoute("/v1/openapi.json", "Agent", {
    GET: {
      summary: "Get the OpenAPI description of this API",
      permission: "none",
      query: {
        pretty: {
          description: "Indents the JSON response for readability.",
          type: "flag",
        },
      },
      responses: { 200: { description: "An OpenAPI 3.1 document" } },
      handle: () => respond(plainJsonBody((document ??= openApiDocument(routes)))),
    },
  });
}

const inline: AddComponent = (_, schema) => schema;

/**
 * Replaces each Markdown link of a meaning with its text, because the link is relative to a page in
 * docs/.
 */
export const withoutLinks = (meaning: string): string =>
  meaning.replaceAll(/\[([^\]]*)\]\([^)]*\)/g, "$1");

/**
 * Returns a model schema as JSON Schema (2020-12), without the keywords that control Go's encoding.
 */
function plainSchema(schema: TSchema, addComponent: AddComponent = inline): JsonSchema {
  const field = schema as FieldSchema;
  const { description } = field;
  const note = description === undefined ? {} : { description: withoutLinks(description) };
  switch (fieldKind(field)) {
    case "struct":
      return structSchema(field, note, addComponent);
    case "list":
      return {
        type: ["array", "null"],
        items: plainSchema(field.items ?? {}, addComponent),
        ...note,
      };
    case "map":
      return {
        type: ["object", "null"],
        additionalProperties: plainSchema(valuesOf(field), addComponent),
        ...note,
      };
    case "uint64":
      return { type: "integer", minimum: 0, ...note };
    case "bytes":
      return { type: ["string", "null"], contentEncoding: "base64", ...note };
    case "time":
      return { type: field.type, format: "date-time", ...note };
    case "any":
      return note;
    case "int":
    case "float":
    case "duration":
    case "text":
    case "bool":
      return { type: field.type, ...note };
  }
}

function structSchema(
  field: FieldSchema,
  note: JsonSchema,
  addComponent: AddComponent,
): JsonSchema {
  const properties: Record<string, JsonSchema> = {};
  for (const [key, property] of Object.entries(outputFieldsOf(field))) {
    properties[key] = plainSchema(property, addComponent);
  }
  const { required } = field as { readonly required?: readonly string[] };
  const record: JsonSchema = {
    type: "object",
    properties,
    ...(required === undefined || required.length === 0 ? {} : { required }),
    additionalProperties: field.additionalProperties === true,
  };
  // The description belongs to the field, so it stays outside of the component that many fields
  // share.
  const named = addComponent(field["x-struct"] ?? "", record);
  return {
    ...(field["x-nullable"] === true ? { anyOf: [named, { type: "null" }] } : named),
    ...note,
  };
}

/** Returns the schema of a request body: all fields are optional. */
function inputSchema(schema: JsonSchema): JsonSchema {
  const { required: _, properties, items, additionalProperties, anyOf, ...rest } = schema;
  return {
    ...rest,
    ...(isSchema(properties) ? { properties: mapValues(properties, inputSchema) } : {}),
    ...(isSchema(items) ? { items: inputSchema(items) } : {}),
    ...(additionalProperties === undefined
      ? {}
      : {
          additionalProperties: isSchema(additionalProperties)
            ? inputSchema(additionalProperties)
            : additionalProperties,
        }),
    ...(Array.isArray(anyOf) ? { anyOf: anyOf.filter(isSchema).map(inputSchema) } : {}),
  };
}

function isSchema(value: unknown): value is JsonSchema {
  return typeof value === "object" && value !== null;
}

function mapValues(record: JsonSchema, each: (value: JsonSchema) => JsonSchema): JsonSchema {
  const mapped: Record<string, JsonSchema> = {};
  for (const [key, value] of Object.entries(record)) if (isSchema(value)) mapped[key] = each(value);
  return mapped;
}
