/**
 * Generates a part of docs/migrate/differences.md: the features of Consul (consul-features.ts) that
 * Rollcall's routes, commands, keys and records don't have.
 */
import { unsupportedFeatureOf } from "../../src/mesh/config-entries/index.ts";
import { AUTH_METHOD_TYPES } from "../../src/cli/migrate/differences/unsupported.ts";
import { UNSUPPORTED_COMMANDS, COMMANDS as OWN_COMMANDS } from "../../src/cli/registry.ts";
import { KEYS as OWN_KEYS } from "../../src/config/keys/table.ts";
import { openApiDocument } from "../../src/http/openapi.ts";
import { ROUTES } from "../../src/http/routes/routes.ts";
import { UNSUPPORTED_SUMMARY } from "../../src/http/routes/unsupported.ts";
import {
  CheckDefinition,
  CONFIG_ENTRIES as OWN_ENTRIES,
  isBuiltExtension,
  isConfigEntryKind,
  ServiceDefinition,
  valuesOf,
  type FieldSchema,
} from "../../src/model/index.ts";
import {
  AUTH_METHODS,
  COMMANDS,
  CONFIG_ENTRIES,
  ENDPOINTS,
  ENVOY_EXTENSIONS,
  FIELDS,
  FLAGS,
  KEYS,
  type Versions,
} from "./consul-features.ts";
import { markdownTable } from "./markdown-table.ts";
import { apiDifferences } from "./reference-differences.ts";

/**
 * Why endpoints, flags and fields are missing, by the beginning of their name. The first match
 * counts.
 */
const REASONS: readonly (readonly [start: string, reason: string])[] = [
  ["/v1/operator/utilization", "Consul Enterprise"],
  ["login -aws-", "there is no auth method for AWS identities"],
  ["", "not implemented"],
];

export async function compatibilityReference(): Promise<string> {
  return [
    `### Differences from Consul 1.16.4\n\n${apiDifferences()}`,
    ...section("Endpoints", "endpoint", ENDPOINTS, endpointFault),
    ...section("Fields", "field", FIELDS, fieldFault),
    ...section("Config entries", "kind or field", CONFIG_ENTRIES, configEntryFault, ENTRIES_NOTE),
    ...section("Envoy extensions", "extension", ENVOY_EXTENSIONS, extensionFault, EXTENSIONS_NOTE),
    ...section("Auth methods", "type", AUTH_METHODS, authMethodFault, AUTH_METHODS_NOTE),
    ...section("Commands", "command", COMMANDS, commandFault),
    ...section("Flags", "flag", FLAGS, await flagFaults()),
    ...section("Configuration keys", "key", KEYS, keyFault),
  ].join("\n\n");
}

const ENTRIES_NOTE =
  "The servers reject writes with an unsupported kind or field. Entries already written by Consul are kept and remain readable. " +
  "See [Envoy settings](../reference/envoy-settings.md#not-supported) for how proxies handle them.";

const EXTENSIONS_NOTE =
  "The servers reject config entries with an unsupported extension. See [Envoy settings](../reference/envoy-settings.md#extensions) for how proxies handle entries already written by Consul. " +
  "Without `builtin/otel-access-logging`, Envoy can't send access logs to an OpenTelemetry collector. Instead, use `AccessLogs` in `proxy-defaults` to write them to a file or standard output for the collector to read.";

const AUTH_METHODS_NOTE =
  "**Tasks on Amazon ECS cannot log in**, because Consul's ECS integration uses `aws-iam`. If you run ECS tasks with ACLs, distribute their tokens another way before you migrate.";

/** Returns why Rollcall does not have a feature, or undefined if it does. */
type FaultOf = (name: string) => string | undefined;

/** Returns the paragraphs about the missing features, or none if Rollcall has all of them. */
function section(
  title: string,
  noun: string,
  versions: Versions,
  faultOf: FaultOf,
  note?: string,
): readonly string[] {
  const rows = Object.entries(versions).flatMap(([version, names]) =>
    names.flatMap((name) => {
      const fault = faultOf(name);
      return fault === undefined ? [] : [[`\`${name}\``, version, fault]];
    }),
  );
  if (rows.length === 0) return [];

  const table = markdownTable([`Unsupported ${noun}`, "In Consul since", "Reason"], rows);
  return [`### ${title}`, ...(note === undefined ? [] : [note]), table];
}

function reasonFor(name: string): string {
  return REASONS.find(([start]) => name.startsWith(start))?.[1] ?? "";
}

/**
 * Maps a route's path to its operations. A parameter at its end is omitted, as in Consul's list.
 */
const routes = new Map(
  ROUTES.map(({ path, operations }) => [path.replace(/:.*/, ""), [...operations.values()]]),
);

function endpointFault(path: string): string | undefined {
  const operations = routes.get(path) ?? [];
  const isSupported = operations.some(({ summary }) => summary !== UNSUPPORTED_SUMMARY);
  return isSupported ? undefined : reasonFor(path);
}

interface Document {
  readonly components: {
    readonly schemas: Readonly<Record<string, { readonly properties?: object }>>;
  };
}
const records = {
  ...(openApiDocument(ROUTES) as unknown as Document).components.schemas,
  CheckDefinition,
  ServiceDefinition,
};

function fieldFault(name: string): string | undefined {
  const [record = "", field = ""] = name.split(".");
  const { properties = {} } = new Map(Object.entries(records)).get(record) ?? {};
  return Object.hasOwn(properties, field) ? undefined : reasonFor(name);
}

/** @param path `kind`, or `kind.Field.Field` */
function configEntryFault(path: string): string | undefined {
  const [kind = "", ...names] = path.split(".");
  const parts = [kind, ...names];
  if (parts.some((name, at) => unsupportedFeatureOf(name, parts[at - 1]) !== undefined)) {
    return "the servers reject writes that use it, but keep entries written by Consul";
  }
  let schema = isConfigEntryKind(kind) ? (OWN_ENTRIES[kind] as FieldSchema) : undefined;
  for (const name of names) {
    const items = schema?.items ?? (schema && valuesOf(schema));
    schema = (schema?.properties ?? items?.properties)?.[name];
  }
  return schema === undefined ? "the servers reject writes that use it" : undefined;
}

function extensionFault(name: string): string | undefined {
  return isBuiltExtension(name) ? undefined : reasonFor(name);
}

function authMethodFault(type: string): string | undefined {
  return AUTH_METHOD_TYPES.has(type) ? undefined : reasonFor(type);
}

function commandFault(name: string): string | undefined {
  if (Object.hasOwn(OWN_COMMANDS, name)) return undefined;
  const unsupported = Object.entries(UNSUPPORTED_COMMANDS).find(([start]) =>
    `${name} `.startsWith(`${start} `),
  );
  return unsupported?.[1] ?? "not implemented";
}

/** Loads the commands first, because their flags are known only then. */
async function flagFaults(): Promise<FaultOf> {
  const flags = new Set<string>();
  for (const [command, row] of Object.entries(OWN_COMMANDS)) {
    for (const { name } of (await row.load()).flags) flags.add(`${command} -${name}`);
  }
  return (name) => (flags.has(name) ? undefined : reasonFor(name));
}

/** Reports only unknown keys. docs/reference/configuration.md lists those without effect. */
function keyFault(name: string): string | undefined {
  const isKnown = OWN_KEYS.some(({ key }) => key === name || key.startsWith(`${name}.`));
  return isKnown ? undefined : "the agent doesn't recognize this key and won't start with it";
}
