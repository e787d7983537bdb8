/**
 * Generates the reference of the HTTP API from its routes: a part of the overview, and a page for
 * each group of endpoints.
 */
import { pathParameterMeaning } from "../../src/http/path-parameters.ts";
import type { Operation, Parameter, ResponseDoc, Route } from "../../src/http/route.ts";
import { ROUTES } from "../../src/http/routes/routes.ts";
import { fieldKind, valuesOf, type FieldKind, type FieldSchema } from "../../src/model/index.ts";
import { API_GROUPS, groupOf, type ApiGroup } from "./api-groups.ts";
import type { ApiRecord, ApiRecords } from "./api-records.ts";
import { anchorOf, markdownTable } from "./markdown-table.ts";

const OVERVIEW = "../reference/http-api.md";

/** Parameters of at least this number of endpoints are described only once. */
const COMMON_COUNT_MIN = 12;

const TYPE_NAMES: Readonly<Record<FieldKind | Parameter["type"], string>> = {
  any: "any JSON",
  bool: "boolean",
  boolean: "boolean",
  bytes: "Base64",
  duration: "duration",
  flag: "flag",
  float: "number",
  int: "integer",
  integer: "integer",
  list: "list",
  map: "map",
  struct: "object",
  text: "string",
  time: "time",
  uint64: "integer",
};

type NamedParameter = readonly [name: string, parameter: Parameter];

const ALL_PARAMETERS = ROUTES.flatMap(({ operations }) =>
  [...operations.values()].flatMap(({ query }) => Object.entries(query)),
);
const isSame = ([name, one]: NamedParameter, [otherName, other]: NamedParameter): boolean =>
  name === otherName && one.description === other.description;
const isCommon = (one: NamedParameter): boolean =>
  ALL_PARAMETERS.filter((other) => isSame(one, other)).length >= COMMON_COUNT_MIN;

const parameterRow = ([name, { type, description }]: NamedParameter): readonly string[] => [
  `\`${name}\``,
  TYPE_NAMES[type],
  description,
];
const parameterTable = (rows: readonly (readonly string[])[]): string =>
  rows.length === 0 ? "" : markdownTable(["Parameter", "Type", "Description"], rows);
const paragraphs = (...parts: readonly string[]): string =>
  parts.filter((part) => part !== "").join("\n\n");

export const apiGroupList = (): string =>
  API_GROUPS.map(({ page, title }) => `- [${title}](../api/${page}.md)`).join("\n");

export function commonParameters(): string {
  const distinct = ALL_PARAMETERS.filter(
    (one, at) => ALL_PARAMETERS.findIndex((other) => isSame(one, other)) === at,
  );
  return parameterTable(distinct.filter(isCommon).map(parameterRow));
}

/** Returns the type of a field, with a link if it contains a record. */
type TypeText = (schema: FieldSchema) => string;

export function apiPage(group: ApiGroup, records: ApiRecords): string {
  const typeOf: TypeText = (schema) => {
    const kind = fieldKind(schema);
    if (kind === "list") return `list of ${typeOf(schema.items ?? {})}`;
    if (kind === "map") return `map of ${typeOf(valuesOf(schema))}`;
    const record = records.find(schema);
    if (record === undefined) return TYPE_NAMES[kind];
    const file = record.page === group.page ? "" : `${record.page}.md`;
    return `[${record.title}](${file}#${anchorOf(record.title)})`;
  };
  const endpoints = ROUTES.filter((route) => groupOf(route) === group).flatMap((route) =>
    [...route.operations].map(([method, operation]) => ({
      title: `${method} ${route.path}`,
      summary: operation.summary,
      text: endpointText(route, operation, typeOf),
    })),
  );
  const own = records.ofPage(group.page);
  const contents = endpoints.map(({ title, summary }) => [
    `[\`${title}\`](#${anchorOf(title)})`,
    summary,
  ]);
  return `${paragraphs(
    `# HTTP API: ${group.title}`,
    `${group.intro} See the [API overview](${OVERVIEW}) for shared conventions.`,
    "<!-- generated: api-group -->",
    markdownTable(["Endpoint", "Purpose"], contents),
    "## Endpoints",
    ...endpoints.map(({ title, text }) => paragraphs(`### ${title}`, text)),
    own.length === 0 ? "" : "## Records",
    ...own.map((record) => recordText(record, typeOf)),
    "<!-- end -->",
  )}\n`;
}

function endpointText(route: Route, operation: Operation, typeOf: TypeText): string {
  const { summary, description = "", query, requestBody, responses } = operation;
  const parameters = Object.entries(query);
  const inPath =
    route.parameter === undefined
      ? []
      : [[`\`:${route.parameter}\``, "in the path", pathParameterMeaning(route)]];
  const common = parameters.filter(isCommon).map(([name]) => `\`${name}\``);
  const bodyText = ({ description: text, schema, alternatives }: ResponseDoc): string => {
    const types = new Set((alternatives ?? (schema === undefined ? [] : [schema])).map(typeOf));
    // Where each record can also come in a list, the description says so.
    const shown = [...types].filter(
      (type) => !types.has(type.replace(/^list of (?=\[)/, "")) || !type.startsWith("list of ["),
    );
    return `${text}${shown.length === 0 ? "" : ` (${shown.join(" or ")})`}.`;
  };
  return paragraphs(
    `${summary}. ${description}`.trim(),
    parameterTable([...inPath, ...parameters.filter((one) => !isCommon(one)).map(parameterRow)]),
    common.length === 0
      ? ""
      : `[Common parameters](${OVERVIEW}#common-parameters): ${common.join(", ")}.`,
    [
      ...(requestBody === undefined ? [] : [`- **Request body:** ${bodyText(requestBody)}`]),
      ...Object.entries(responses).map(
        ([status, one]) => `- **Status ${status}:** ${bodyText(one)}`,
      ),
    ].join("\n"),
  );
}

function recordText({ title, fields }: ApiRecord, typeOf: TypeText): string {
  const rows = Object.entries(fields).map(([name, field]) => {
    // The other aliases are the same names in snake_case.
    const other = field["x-alias"]?.find((alias) => /^[A-Z]/.test(alias));
    const note = other === undefined ? "" : ` Also accepted in requests as \`${other}\`.`;
    return [`\`${name}\``, typeOf(field), `${field.description ?? ""}${note}`];
  });
  return paragraphs(`### ${title}`, markdownTable(["Field", "Type", "Description"], rows));
}
