/**
 * Generates the tables of docs/migrate/compatibility.md: the features of Consul
 * (consul-features.ts), and whether Rollcall's routes, commands, keys and records have them.
 * Reasons for commands and keys come from their own tables.
 */
import { unsupportedFeatureOf } from "../../src/mesh/config-entries/index.ts";
import { AUTH_METHOD_TYPES } from "../../src/cli/migrate/differences/unsupported.ts";
import { UNSUPPORTED_COMMANDS, COMMANDS as OWN_COMMANDS } from "../../src/cli/registry.ts";
import type { KeyRow } from "../../src/config/keys/key-row.ts";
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
  OLDEST,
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
    differences(),
    section("HTTP API", "Endpoint", ENDPOINTS, endpointFault),
    section("Fields", "Field", FIELDS, fieldFault),
    section("Config entries", "Kind or field", CONFIG_ENTRIES, configEntryFault, ENTRIES_NOTE),
    section("Envoy extensions", "Extension", ENVOY_EXTENSIONS, extensionFault, EXTENSIONS_NOTE),
    section("Auth methods", "Type", AUTH_METHODS, authMethodFault, AUTH_METHODS_NOTE),
    section("Commands", "Command", COMMANDS, commandFault),
    section("Flags", "Flag", FLAGS, await flagFaults()),
    section("Configuration keys", "Key", keyVersions(), keyFault, KEYS_NOTE),
  ].join("\n\n");
}

function differences(): string {
  const intro =
    "These are the only differences found by comparing every endpoint and parameter, and every field in Consul's newest Go client. The last column gives the [finding](differences.md#findings) ID that `rollcall migrate check` reports.";
  return `## Differences from Consul 1.16.4\n\n${intro}\n\n${apiDifferences()}`;
}

const KEYS_NOTE =
  "This table lists the keys that Consul added after 1.16, and the older keys that Rollcall does not support. All other Consul 1.16 keys are supported and described in [Configuration keys](../reference/configuration.md).";

const ENTRIES_NOTE =
  "The servers reject writes with an unsupported kind or field. Entries already written by Consul are kept and remain readable. " +
  "See [Envoy settings](../reference/envoy-settings.md#not-supported) for how proxies handle them.";

const EXTENSIONS_NOTE =
  "The servers reject config entries with an unsupported extension. See [Envoy settings](../reference/envoy-settings.md#extensions) for how proxies handle entries already written by Consul. " +
  "Without `builtin/otel-access-logging`, Envoy can't send access logs to an OpenTelemetry collector. Instead, use `AccessLogs` in `proxy-defaults` to write them to a file or standard output for the collector to read.";

const AUTH_METHODS_NOTE =
  "With an [auth method](../security/auth-methods.md), an app exchanges an existing identity for a token. " +
  "**Tasks on Amazon ECS cannot log in**, because Consul's ECS integration uses `aws-iam`. If you run ECS tasks with ACLs, distribute their tokens another way before you migrate. " +
  "[Discovering servers on ECS](../deploy/cloud-auto-join.md) doesn't require a login.";

/** Returns why Rollcall does not have a feature, or undefined if it does. */
type FaultOf = (name: string) => string | undefined;

/** @param note replaces the number of supported features */
function section(
  title: string,
  noun: string,
  versions: Versions,
  faultOf: FaultOf,
  note?: string,
): string {
  const rows = Object.entries(versions).flatMap(([version, names]) =>
    names.map((name) => {
      const fault = faultOf(name);
      return [`\`${name}\``, version, fault === undefined ? "yes" : "no", fault ?? ""];
    }),
  );
  const supported = rows.filter(([, , state]) => state === "yes").length;
  const summary =
    note ?? `Rollcall supports ${supported} of the ${rows.length} items in this table.`;
  const table = markdownTable([noun, "In Consul since", "In Rollcall", "Reason"], rows);
  return `## ${title}\n\n${summary}\n\n${table}`;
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

/**
 * Returns the later keys of the community edition, and those of Consul 1.16 that have no effect in
 * Rollcall.
 */
function keyVersions(): Versions {
  const listed = Object.values(KEYS).flat();
  const older = OWN_KEYS.filter(({ effect }) => effect.kind !== "enterprise")
    .filter((row) => faultOfRow(row) !== undefined)
    .map(({ key }) => key)
    .filter((key) => !listed.some((name) => key === name || key.startsWith(`${name}.`)));
  const faulty = (KEYS[OLDEST] ?? []).filter((name) => keyFault(name) !== undefined);
  return { ...KEYS, [OLDEST]: [...older, ...faulty] };
}

function keyFault(name: string): string | undefined {
  const rows = OWN_KEYS.filter(({ key }) => key === name || key.startsWith(`${name}.`));
  const [first] = rows;
  if (first === undefined) return "the agent doesn't recognize this key and won't start with it";
  return faultOfRow(rows.find((row) => faultOfRow(row) === undefined) ?? first);
}

function faultOfRow({ effect }: KeyRow): string | undefined {
  switch (effect.kind) {
    case "copied":
    case "derived":
    // These change nothing in Rollcall, for example because it never looks for updates.
    case "ignored":
      return undefined;
    case "refused":
    case "unsupported":
      return effect.reason;
    case "enterprise":
      return "Consul Enterprise";
  }
}
