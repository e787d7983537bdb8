/**
 * Translates the HTTP API to that of Consul 1.8, for agents with `api_compatibility = "1.8"`.
 *
 * To add a difference, add a row. Its fields and headers are removed from the responses of such an
 * agent, and its errors are rewritten. Any other difference is a condition in a handler:
 * `request.follows("name of the row")`. The reference in docs/ is generated from this table.
 */
import { CONFIG_ENTRIES, type FieldSchema, type TSchema } from "../model/index.ts";
import { legacyServerError } from "../rpc/index.ts";

/** The version of Consul whose API an agent follows: 1.8, or the latest. */
export type ApiGeneration = "1.8" | "current";

interface ApiChange {
  /** The version of Consul that introduced it. */
  readonly since: string;
  readonly meaning: string;
  /** The fields of responses that Consul 1.8 does not have, by the name of their struct. */
  readonly fields?: Readonly<Record<string, readonly string[]>>;
  /** Fields that Consul 1.8 omits while they are zero, or does not have. */
  readonly zeroFields?: Readonly<Record<string, readonly string[]>>;
  /** Fields that Consul 1.8 also sends while they are zero. */
  readonly keptFields?: Readonly<Record<string, readonly string[]>>;
  readonly headers?: readonly string[];
  readonly errors?: readonly ErrorChange[];
}

interface ErrorChange {
  /** Matches the text of the error that a handler throws. */
  readonly text: RegExp;
  /** The replacement for the part that `text` matches. By default, the text stays the same. */
  readonly legacyText?: string;
  /** The paths to which the change applies. By default, it applies to all. */
  readonly path?: RegExp;
  /** The status that Consul 1.8 returns for this error. By default, the status stays the same. */
  readonly legacyStatus?: number;
}

/** The starts of the texts to which Consul 1.8 adds `Bad request: `. */
const BAD_REQUESTS = [
  "Invalid (query parameter|header): ",
  "Missing (auth method|binding rule|policy|role|token|chain|serviceID|service Name)",
  "(Token|Policy|Role|AuthMethod|BindingRule|Request) decoding failed: ",
  "[\\w ]{1,30} in URL and payload do not match|Cannot specify the ID ",
  "Failed to parse rules|Refusing to process more|Invalid (ACL resource|access level)",
  "Unknown log level|Invalid OverrideMeshGateway|Provider State is read-only",
  "failed intention lookup: index error|ClientCertURI not|Target service must",
  "Invalid (use of local-only|relay-factor)|Must specify (either|only one of) \\?id",
  "Error parsing (relay factor|local-only|autopilot config|cas value)",
];
const badRequest = (start: string): ErrorChange => ({
  text: new RegExp(`^(?:${start})`),
  legacyText: "Bad request: $&",
});

export const API_CHANGES = {
  "fields of intentions": {
    since: "1.9",
    meaning:
      "Intentions omit empty fields. The reason of `/v1/agent/connect/authorize` starts with `Matched L4 intention` or `Matched L7 intention`.",
  },
  "default ACL policy": {
    since: "1.10",
    meaning: "All responses have the header `X-Consul-Default-Acl-Policy`: `allow` or `deny`.",
  },
  "query backend": {
    since: "1.10",
    meaning:
      "Responses with `X-Consul-Index` also have `X-Consul-Query-Backend`, always with `blocking-query`.",
    headers: ["X-Consul-Query-Backend"],
  },
  "filtered results": {
    since: "1.11",
    meaning:
      "A list from which entries are missing, because the token may not read them, has the header `X-Consul-Results-Filtered-By-Acls: true`. Not without a token.",
    headers: ["X-Consul-Results-Filtered-By-Acls"],
  },
  "interval of a check": {
    since: "1.10",
    meaning:
      "Checks have the fields `Interval`, `Timeout` and `ExposedPort`, and their definitions those of the newer types.",
    fields: {
      HealthCheck: ["Interval", "Timeout", "ExposedPort"],
      FullCheck: ["ExposedPort"],
      FullCheckDefinition: ["TLSServerName", "TCPUseTLS", "UDP", "GRPC", "GRPCUseTLS", "OSService"],
    },
  },
  "socket of a service": {
    since: "1.10",
    meaning: "Service instances of the catalog have the field `ServiceSocketPath`.",
    fields: { ServiceNode: ["ServiceSocketPath"] },
  },
  "empty fields of services": {
    since: "1.10",
    meaning:
      "Services in the catalog have `PeerName`, `ServiceLocality` and `Proxy.Mode` also when these are empty, and omit a `Port` of 0.",
    zeroFields: {
      NodeService: ["PeerName"],
      ServiceNode: ["ServiceLocality"],
      ConnectProxyConfig: ["Mode"],
    },
    fields: { ExposePath: ["ParsedFromCheck"] },
    keptFields: { NodeService: ["Port"] },
  },
  "failover to peers": {
    since: "1.14",
    meaning: "Prepared queries have the fields `Peer`, `SamenessGroup` and `Failover.Targets`.",
    zeroFields: { ServiceQuery: ["Peer", "SamenessGroup"], QueryDatacenterOptions: ["Targets"] },
    fields: { PreparedQueryExecuteResponse: ["PeerName"] },
  },
  "datacenter of a service": {
    since: "1.10",
    meaning: "The services of `/v1/agent` have the field `Datacenter`.",
    fields: { AgentService: ["Datacenter"] },
  },
  "description of the agent": {
    since: "1.10",
    meaning:
      "`Config` in `/v1/agent/self` has the fields `PrimaryDatacenter`, `BuildDate`, `BindAddr`, and Rollcall's own `RollcallVersion`.",
  },
  "log of a server": {
    since: "1.16",
    meaning: "The servers in `/v1/operator/raft/configuration` have the field `LastIndex`.",
    fields: { RaftServer: ["LastIndex"] },
  },
  "version of a node": {
    since: "1.16",
    meaning: "The metadata of nodes contains `consul-version`.",
  },
  "mesh of a service": {
    since: "1.10",
    meaning:
      "The summaries in `/v1/internal/ui/services` have the fields `Datacenter`, `TransparentProxy`, `ConnectNative`, `ConnectedWithProxy` and `ConnectedWithGateway` instead of `ProxyFor`. They include the checks of proxies.",
    fields: {
      ServiceSummary: [
        "Datacenter",
        "TransparentProxy",
        "ConnectNative",
        "ConnectedWithProxy",
        "ConnectedWithGateway",
      ],
    },
  },
  "hash of a config entry": {
    since: "1.16",
    meaning: "Config entries have the field `Hash`.",
    fields: Object.fromEntries(
      Object.values<TSchema>(CONFIG_ENTRIES).map((entry: FieldSchema) => [
        entry["x-struct"] ?? "",
        ["Hash"],
      ]),
    ),
  },
  "empty fields of config entries": {
    since: "1.10",
    meaning:
      "Config entries have some fields also when they are empty, such as `TransparentProxy`.",
    zeroFields: {
      ServiceConfigEntry: ["Protocol", "TransparentProxy"],
      ProxyConfigEntry: ["Config", "TransparentProxy", "AccessLogs"],
      TerminatingGatewayConfigEntry: ["Services"],
    },
  },
  "kind of a gateway's service": {
    since: "1.13",
    meaning: "The services of a gateway have the field `ServiceKind`.",
    fields: { GatewayService: ["ServiceKind"] },
  },
  "discovery chains": {
    since: "1.11",
    meaning:
      "The IDs in discovery chains contain the partition: `web.default.default.dc1`. Chains and their targets have more fields.",
    fields: {
      CompiledDiscoveryChain: [
        "Partition",
        "Default",
        "ServiceMeta",
        "AutoVirtualIPs",
        "ManualVirtualIPs",
      ],
      DiscoveryTarget: ["TransparentProxy", "ConnectTimeout"],
    },
  },
  "missing path": {
    since: "1.11",
    meaning: "A path without an endpoint returns an error text. Before, the response was empty.",
  },
  "unknown service": {
    since: "1.11",
    meaning:
      "Changes of a service that is not registered with the agent return status 404. Before, they succeeded, or returned 500 with access control.",
  },
  "unknown check": {
    since: "1.11",
    meaning: "Changes of a check that is not registered with the agent return status 404.",
  },
  "unknown service of a check": {
    since: "1.12",
    meaning: "A check of a service that does not exist is refused with status 404. Before: 500.",
    errors: [{ text: /^ServiceID ".*" does not exist$/s, legacyStatus: 500 }],
  },
  "unknown ACL record": {
    since: "1.15",
    meaning:
      "Reads and deletions of unknown ACL records return status 404 with a text, and reads of unknown tokens 403. A logout without a token returns 401.",
  },
  "fields of ACL lists": {
    since: "1.11",
    meaning:
      "Lists of tokens have `SecretID`, lists of auth methods `MaxTokenTTL` and `TokenLocality`, and the state of the replication `LastErrorMessage`.",
    fields: {
      ACLTokenListStub: ["SecretID"],
      ACLAuthMethodListStub: ["MaxTokenTTL", "TokenLocality"],
      ACLReplicationStatus: ["LastErrorMessage"],
    },
  },
  "error prefix": {
    since: "1.12",
    meaning: "Error texts do not start with `Bad request: `.",
    errors: [
      badRequest(BAD_REQUESTS.join("|")),
      { ...badRequest("Request decode failed: "), path: /^\/v1\/operator\/keyring/ },
      { ...badRequest("Failed to decode request body: "), path: /^\/v1\/internal\/acl\// },
    ],
  },
  "certificate authority": {
    since: "1.14",
    meaning:
      "Servers have a certificate authority for services, without `connect.enabled`. Its roots are at `/v1/agent/connect/ca/roots`.",
  },
  "error texts": {
    since: "1.12",
    meaning:
      "Some error texts have a prefix, such as `raft apply failed: ` and `Validation failed: `, or more details.",
    errors: [
      { text: /^(?:Validation failed|Failed Validation): /, legacyText: "" },
      { text: /(?<=Failed to join )\[?([^\s\]]+)\]?:\d+(?=: )/g, legacyText: "$1" },
      { text: /(?<=^Bad request: Missing token )AccessorID$/, legacyText: "ID" },
      { text: /(?<=Script, HTTP, )H2PING, TCP, UDP or OSService/, legacyText: "or TCP" },
      { text: /(?<=^URI must be either service), agent.*/, legacyText: " or agent" },
      { text: /(?<=docs\/agent\/)config\/config-files/, legacyText: "options.html" },
    ],
  },
  "session IDs": {
    since: "1.11",
    meaning:
      "A session whose ID is not a UUID is unknown. Before, the request failed with status 500.",
  },
  "denied keyring": {
    since: "1.12",
    meaning: "`/v1/operator/keyring` denies access with status 403. Before: 500.",
  },
  "disabled Prometheus metrics": {
    since: "1.12",
    meaning:
      "`/v1/agent/metrics?format=prometheus` without `telemetry.prometheus_retention_time` has status 200, no body, and the reason in `X-Consul-Reason`. Before: 415.",
  },
  "denied proxies": {
    since: "1.16",
    meaning:
      "`/v1/health/connect` and `/v1/health/ingress` return status 403 without `service:read`. Before: an empty list.",
  },
  "services of a gateway": {
    since: "1.11",
    meaning:
      "`/v1/catalog/gateway-services` returns `[]` for a gateway without services. Before: `null`.",
  },
  "defaults of autopilot": {
    since: "1.10",
    meaning: "Fields that a new configuration of autopilot omits get their defaults. Before: zero.",
  },
  "metadata in bodies": {
    since: "1.11",
    meaning:
      "Results of prepared queries and of transactions without writes have `Index`, `NotModified`, `Backend` and `ResultsFilteredByACLs`.",
    fields: Object.fromEntries(
      ["PreparedQueryExecuteResponse", "PreparedQueryExplainResponse", "TxnReadResponse"].map(
        (struct) => [struct, ["NotModified", "Backend", "ResultsFilteredByACLs"]],
      ),
    ),
  },
  "transaction size": {
    since: "1.14",
    meaning: "A transaction can have 128 operations. Before: 64.",
  },
} as const satisfies Readonly<Record<string, ApiChange>>;

export type ApiChangeName = keyof typeof API_CHANGES;

const CHANGES: readonly ApiChange[] = Object.values(API_CHANGES);

const ERRORS = CHANGES.flatMap(({ errors = [] }) => errors);

interface HttpError {
  readonly status: number;
  readonly text: string;
}

/** Returns the status and text that an error of a request for this path has in Consul 1.8. */
export function legacyError(error: HttpError, requestPath: string): HttpError {
  let { status } = error;
  let text = legacyServerError(error.text);
  for (const change of ERRORS) {
    if (change.path?.test(requestPath) === false || text.search(change.text) === -1) continue;
    status = change.legacyStatus ?? status;
    text = text.replace(change.text, change.legacyText ?? "$&");
  }
  return { status, text };
}

const HEADERS: ReadonlySet<string> = new Set(CHANGES.flatMap(({ headers = [] }) => headers));

/**
 * Removes the headers that Consul 1.8 does not send.
 *
 * @param headers name, value, name, value …
 */
export const withoutNewHeaders = (headers: readonly string[]): string[] =>
  headers.filter((_, at) => !HEADERS.has(headers[at - (at % 2)] as string));

const fieldsOf = (key: "fields" | "zeroFields" | "keptFields"): ReadonlySet<string> =>
  new Set(
    CHANGES.flatMap(({ [key]: fields = {} }) =>
      Object.entries(fields).flatMap(([struct, names]) => names.map((name) => `${struct}.${name}`)),
    ),
  );
const FIELDS = fieldsOf("fields");
const ZERO_FIELDS = fieldsOf("zeroFields");
const KEPT_FIELDS = fieldsOf("keptFields");

/** Returns the schema of a response without the fields that Consul 1.8 does not send. */
export function withoutNewFields<T extends TSchema>(schema: T): T {
  return older(schema) as T;
}

function older(schema: FieldSchema): FieldSchema {
  const { properties, items, additionalProperties: values, "x-struct": struct } = schema;
  return {
    ...schema,
    ...(items === undefined ? {} : { items: older(items) }),
    ...(typeof values === "object" ? { additionalProperties: older(values) } : {}),
    ...(properties === undefined ? {} : { properties: olderFields(struct, properties) }),
  };
}

const olderFields = (
  struct: string | undefined,
  fields: Readonly<Record<string, FieldSchema>>,
): Record<string, FieldSchema> =>
  Object.fromEntries(
    Object.entries(fields)
      .filter(([name]) => !FIELDS.has(`${struct}.${name}`))
      .map(([name, field]) => [
        name,
        {
          ...older(field),
          ...(ZERO_FIELDS.has(`${struct}.${name}`) && { "x-omitzero": true }),
          ...(KEPT_FIELDS.has(`${struct}.${name}`) && { "x-omitempty": false }),
        },
      ]),
  );
