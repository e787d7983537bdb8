/** Generates the reference of the HTTP API from its OpenAPI document (`/v1/openapi.json`). */
import { API_CHANGES } from "../src/http/legacy-api.ts";
import { openApiDocument } from "../src/http/openapi.ts";
import { ROUTES } from "../src/http/routes/routes.ts";
import { markdownTable } from "./markdown-table.ts";

interface Schema {
  readonly type?: string | readonly string[];
  readonly description?: string;
  readonly $ref?: string;
  readonly items?: Schema;
  readonly anyOf?: readonly Schema[];
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly additionalProperties?: Schema | boolean;
}
type Content = Readonly<Record<string, { readonly schema?: Schema }>>;
interface Operation {
  readonly tags: readonly string[];
  readonly summary: string;
  readonly description?: string;
  readonly parameters: ReadonlyArray<{
    readonly name: string;
    readonly in: "path" | "query";
    readonly description?: string;
  }>;
  readonly requestBody?: { readonly description: string; readonly content: Content };
  readonly responses: Readonly<
    Record<string, { readonly description: string; readonly content?: Content }>
  >;
}
interface Document {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  readonly components: { readonly schemas: Readonly<Record<string, Schema>> };
}
interface Endpoint {
  readonly title: string;
  readonly operation: Operation;
}

/** Parameters of at least this number of endpoints are described only once. */
const COMMON_COUNT_MIN = 12;

export function apiReference(): string {
  const { paths, components } = openApiDocument(ROUTES) as unknown as Document;
  const endpoints = Object.entries(paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, operation]): Endpoint => {
      return { title: `${method.toUpperCase()} ${path}`, operation };
    }),
  );
  const common = commonParameters(endpoints);
  const tags = groupBy(endpoints, ({ operation }) => operation.tags[0] ?? "");
  const groups = [...tags].map(([tag, ofTag]) => {
    return `## ${tag}\n\n${ofTag.map((one) => endpointText(one, common)).join("\n\n")}`;
  });
  const records = Object.entries(components.schemas).map(([name, schema]) => {
    return `### ${name}\n\n${fieldTable(schema)}`;
  });
  const parameters = markdownTable(
    ["Parameter", "Meaning"],
    [...common].map(([name, meaning]) => [`\`${name}\``, meaning]),
  );
  return `${compatibility()}\n\n## Common parameters\n\n${parameters}\n\n${groups.join("\n\n")}\n\n## Records\n\n${records.join("\n\n")}`;
}

function compatibility(): string {
  const changes = Object.values(API_CHANGES).map(({ since, meaning }) => [since, meaning]);
  const rows = changes.toSorted(([a = ""], [b = ""]) => Number(a.slice(2)) - Number(b.slice(2)));
  const intro =
    'Agents follow the API of the latest Consul. With `api_compatibility = "1.8"` an agent responds like Consul 1.8, without these changes:';
  return `## Compatibility\n\n${intro}\n\n${markdownTable(["Since Consul", "Change"], rows)}`;
}

/** Returns the descriptions of common parameters by name. */
function commonParameters(endpoints: readonly Endpoint[]): ReadonlyMap<string, string> {
  const all = endpoints
    .flatMap(({ operation }) => operation.parameters)
    .filter(({ description = "" }) => description !== "");
  const counts = groupBy(all, ({ name, description = "" }) => `${name}\n${description}`);
  return new Map(
    [...counts]
      .filter(([, uses]) => uses.length >= COMMON_COUNT_MIN)
      .map(([, [use]]) => [use?.name ?? "", use?.description ?? ""]),
  );
}

function endpointText({ title, operation }: Endpoint, common: ReadonlyMap<string, string>): string {
  const { summary, description, parameters, requestBody, responses } = operation;
  const query = parameters.filter((one) => one.in === "query");
  const isCommon = ({ name, description: meaning }: (typeof query)[number]): boolean =>
    common.get(name) === meaning;
  const own = query.filter((one) => !isCommon(one));
  const rest = query.filter(isCommon).map(({ name }) => `\`${name}\``);
  const body =
    requestBody === undefined
      ? ""
      : `Body: ${requestBody.description}.${fieldsOf(contentSchema(requestBody.content))}`;
  const response = responses["200"];
  const responseText =
    response === undefined ? "" : `Response: ${response.description}${typeOf(response.content)}.`;
  return [
    `### ${title}`,
    `${summary}.`,
    description ?? "",
    own.length === 0
      ? ""
      : markdownTable(
          ["Parameter", "Meaning"],
          own.map(({ name, description: meaning = "" }) => [`\`${name}\``, meaning]),
        ),
    rest.length === 0 ? "" : `[Common parameters](#common-parameters): ${rest.join(", ")}.`,
    body,
    responseText,
  ]
    .filter((part) => part !== "")
    .join("\n\n");
}

const contentSchema = (content: Content | undefined): Schema =>
  Object.values(content ?? {})[0]?.schema ?? {};

function typeOf(content: Content | undefined): string {
  const text = schemaText(contentSchema(content));
  return text === "" ? "" : ` (${text})`;
}

const fieldsOf = (schema: Schema): string =>
  schema.properties === undefined ? "" : `\n\n${fieldTable(schema)}`;

function fieldTable({ properties = {} }: Schema): string {
  const rows = Object.entries(properties).map(([name, schema]) => {
    return [`**${name}**`, schemaText(schema), schema.description ?? ""];
  });
  return markdownTable(["Field", "Type", "Meaning"], rows);
}

function schemaText({
  $ref,
  anyOf,
  items,
  additionalProperties,
  type,
  properties,
}: Schema): string {
  if ($ref !== undefined) {
    const name = $ref.split("/").at(-1) ?? "";
    return `[${name}](#${name.toLowerCase()})`;
  }
  if (anyOf !== undefined) return [...new Set(anyOf.map(schemaText))].join(" or ");
  if (items !== undefined) return `list of ${schemaText(items) || "anything"}`;
  if (typeof additionalProperties === "object") {
    return `map of ${schemaText(additionalProperties) || "anything"}`;
  }
  if (properties !== undefined) return Object.keys(properties).join(", ");
  return typeof type === "string"
    ? type
    : (type ?? []).filter((one) => one !== "null").join(" or ");
}

function groupBy<T>(items: readonly T[], keyOf: (item: T) => string): ReadonlyMap<string, T[]> {
  const groups = new Map<string, T[]>();
  for (const item of items) {
    const group = groups.get(keyOf(item));
    if (group === undefined) groups.set(keyOf(item), [item]);
    else group.push(item);
  }
  return groups;
}
