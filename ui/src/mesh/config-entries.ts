/** Config entries: their kinds, their text without private keys, and their likely mistakes. */
import type { ConfigEntryInput, ConfigKind } from "@rollcall/client";
import type { Version } from "../editor/edit.ts";

interface KindInfo {
  readonly purpose: string;
  /** The fields of a new entry. */
  readonly example: Readonly<Record<string, unknown>>;
}

const PARENTS = [{ Name: "edge" }];
const WEB = [{ Name: "web" }];

export const CONFIG_KINDS: Readonly<Record<ConfigKind, KindInfo>> = {
  "proxy-defaults": {
    purpose: "Defaults for all proxies",
    example: { Name: "global", Config: { protocol: "http" } },
  },
  mesh: {
    purpose: "Mesh-wide settings",
    example: { TLS: { Incoming: { TLSMinVersion: "TLSv1_3" } } },
  },
  "service-defaults": {
    purpose: "A service's protocol and limits",
    example: { Name: "web", Protocol: "http" },
  },
  "service-intentions": {
    purpose: "Sources allowed to connect to a service",
    example: { Name: "db", Sources: [{ Name: "web", Action: "allow" }] },
  },
  "service-router": {
    purpose: "Routes by path, header or method",
    example: {
      Name: "web",
      Routes: [{ Match: { HTTP: { PathPrefix: "/admin" } }, Destination: { Service: "admin" } }],
    },
  },
  "service-splitter": {
    purpose: "Traffic splitting for a service",
    example: { Name: "web", Splits: [{ Weight: 90 }, { Weight: 10, Service: "web-next" }] },
  },
  "service-resolver": {
    purpose: "Subsets, redirects and failover",
    example: { Name: "web", Subsets: { v1: { Filter: "Service.Meta.version == v1" } } },
  },
  "exported-services": {
    purpose: "Services shared with peers",
    example: { Name: "default", Services: [{ Name: "web", Consumers: [{ Peer: "west" }] }] },
  },
  "ingress-gateway": {
    purpose: "Listeners for traffic into the mesh",
    example: { Name: "ingress", Listeners: [{ Port: 8080, Protocol: "http", Services: WEB }] },
  },
  "terminating-gateway": {
    purpose: "Services outside the mesh",
    example: { Name: "egress", Services: [{ Name: "billing" }] },
  },
  "api-gateway": {
    purpose: "Listeners for routes",
    example: { Name: "edge", Listeners: [{ Name: "http", Port: 8080, Protocol: "http" }] },
  },
  "http-route": {
    purpose: "HTTP route for an API gateway",
    example: { Name: "web", Parents: PARENTS, Rules: [{ Services: WEB }] },
  },
  "tcp-route": {
    purpose: "TCP route for an API gateway",
    example: { Name: "db", Parents: PARENTS, Services: [{ Name: "db" }] },
  },
  "inline-certificate": {
    purpose: "Certificate and key for an API gateway",
    example: { Name: "site", Certificate: "", PrivateKey: "" },
  },
  "file-system-certificate": {
    purpose: "File-based certificate for an API gateway",
    example: {
      Name: "site",
      Certificate: "/etc/tls/site.pem",
      PrivateKey: "/etc/tls/site-key.pem",
    },
  },
  "jwt-provider": {
    purpose: "JSON Web Token issuer",
    example: {
      Name: "login",
      Issuer: "https://login.example",
      JSONWebKeySet: { Remote: { URI: "https://login.example/jwks.json" } },
    },
  },
};

export const isConfigKind = (kind: string): kind is ConfigKind => Object.hasOwn(CONFIG_KINDS, kind);

const format = (fields: object): string => JSON.stringify(fields, undefined, 2);
export const exampleOf = (Kind: ConfigKind): string =>
  format({ Kind, ...CONFIG_KINDS[Kind].example });

/** A key without its last line ends with its JSON string, so that it hides no other field. */
const PRIVATE_KEY =
  /-----BEGIN [A-Z ]*PRIVATE KEY-----(?:[^"\\]|\\[^])*?(?:-----END [A-Z ]*PRIVATE KEY-----|(?=")|\\?$)/g;
const HIDDEN_KEY = /\(hidden private key (\d+)\)/g;

export const hideNewKeys = (text: string): string => text.replace(PRIVATE_KEY, "(new private key)");

interface Condition {
  readonly Status: string;
  readonly Message: string;
  readonly Type: string;
}
/** The fields that the servers set, and the name, which the kind `mesh` lacks. */
interface StoredFields {
  readonly Name?: string;
  readonly ModifyIndex?: number;
  readonly CreateIndex?: number;
  readonly Hash?: unknown;
  readonly Status?: { readonly Conditions?: readonly Condition[] | null };
}

const PROTOCOL = /^(tcp|http|http2|grpc|)$/i;

/** Returns the values of all `Protocol` fields, except in the parts whose keys are the user's. */
function protocolsIn(value: unknown): readonly string[] {
  if (typeof value !== "object" || value === null) return [];
  return Object.entries(value).flatMap(([field, inner]: [string, unknown]) => {
    if (/^(meta|envoy_?extensions)$/i.test(field)) return [];
    return /^protocol$/i.test(field) && typeof inner === "string" ? [inner] : protocolsIn(inner);
  });
}

/** The servers check the protocols of gateways, but accept any protocol in the defaults. */
const protocolWarnings = (kind: ConfigKind, fields: unknown): readonly string[] =>
  [...new Set(kind.endsWith("-defaults") ? protocolsIn(fields) : [])]
    .filter((name) => !PROTOCOL.test(name))
    .map(
      (name) =>
        `"${name}" is not a protocol, so proxies treat it as tcp. Use tcp, http, http2 or grpc.`,
    );

export class StoredEntry implements Version {
  readonly kind: ConfigKind;
  readonly name: string;
  readonly ModifyIndex: number;
  /** Its likely mistakes, and the reasons why the servers do not use a gateway or a route. */
  readonly problems: readonly string[];
  /** The fields that users write, as JSON, with private keys. */
  readonly fullText: string;

  constructor(kind: ConfigKind, entry: object) {
    const { ModifyIndex = 0, CreateIndex: _, Hash: __, Status, ...fields } = entry as StoredFields;
    this.kind = kind;
    this.name = fields.Name ?? kind;
    this.ModifyIndex = ModifyIndex;
    const refusals = (Status?.Conditions ?? [])
      .filter(({ Type, Status: status }) => status === (Type === "Conflicted" ? "True" : "False"))
      .map(({ Message }) => Message);
    this.problems = [...refusals, ...protocolWarnings(kind, fields)];
    this.fullText = format({ Kind: kind, ...fields });
  }

  /** Returns the text with a placeholder for each private key. */
  text(): string {
    let count = 0;
    return this.fullText.replace(PRIVATE_KEY, () => `(hidden private key ${++count})`);
  }
}

export interface ParsedEntry {
  readonly kind: ConfigKind;
  readonly name: string;
  readonly fields: ConfigEntryInput<ConfigKind>;
  /** Whether these are intentions that were created by ID, and can keep their IDs and metadata. */
  readonly keepsIds: boolean;
  /** Sentences that the user should read before the entry is saved. */
  readonly warnings: readonly string[];
}

/**
 * Parses an edited text, whose placeholders stand for the private keys of `base`.
 *
 * @throws {Error} if it is no entry, or another one than `base`
 */
export function parseEntry(text: string, base?: StoredEntry): ParsedEntry {
  const keys = base?.fullText.match(PRIVATE_KEY) ?? [];
  const fullText = text.replace(HIDDEN_KEY, (placeholder, number: string) => {
    const key = keys[Number(number) - 1];
    if (key === undefined) throw new Error(`Replace ${placeholder} with the actual key.`);
    return key;
  });
  let fields: { Kind?: unknown; Name?: unknown } | null;
  try {
    fields = JSON.parse(fullText) as typeof fields;
  } catch {
    // The browser's error can lack the line, and can quote a private key.
    throw new Error("This is not valid JSON. Fix the line marked above.");
  }
  const kind = String(fields?.Kind);
  if (!isConfigKind(kind)) {
    throw new Error(`"Kind" must be one of ${Object.keys(CONFIG_KINDS).join(", ")}.`);
  }
  const name = kind === "mesh" ? kind : kind === "proxy-defaults" ? "global" : fields?.Name;
  if (typeof name !== "string" || name === "") throw new Error('The entry needs a "Name".');
  if (base !== undefined && (kind !== base.kind || name !== base.name)) {
    throw new Error('"Kind" and "Name" cannot be changed. Create another entry instead.');
  }
  const entry = { kind, name, fields: fields as ParsedEntry["fields"], keepsIds: false };
  if (kind === "service-intentions") return { ...entry, ...parseIds(entry.fields, base) };
  return { ...entry, warnings: protocolWarnings(kind, fields) };
}

type Source = Readonly<{ LegacyID?: string; Peer?: string; Permissions?: readonly unknown[] }>;

const isLegacy = (field: string): boolean => field.startsWith("Legacy");

/** Returns a source without the ID, metadata and times of an intention that was created by ID. */
export const withoutIds = (source: object | null): object =>
  Object.fromEntries(Object.entries(source ?? {}).filter(([field]) => !isLegacy(field)));

/** Only an entry in which all intentions have an ID, and need nothing newer, can keep the IDs. */
function parseIds(fields: ParsedEntry["fields"], base: StoredEntry | undefined) {
  const { Sources, Meta } = fields as Readonly<{ Sources?: unknown; Meta?: object }>;
  const sources = (Array.isArray(Sources) ? Sources : []) as readonly (Source | null)[];
  const keepsIds =
    base !== undefined &&
    sources.length > 0 &&
    Object.keys(Meta ?? {}).length === 0 &&
    sources.every((one) => one?.LegacyID && !one.Peer && !one.Permissions?.length);
  if (keepsIds || !sources.some((one) => Object.keys(one ?? {}).some(isLegacy))) {
    return { keepsIds, warnings: [] };
  }

  const kept = sources.map(withoutIds);
  const warning = "Saving removes the IDs and metadata of these intentions (the Legacy fields).";
  return { fields: { ...fields, Sources: kept } as ParsedEntry["fields"], warnings: [warning] };
}
