/**
 * The differences that the comparisons of the HTTP API and of the commands accept.
 * scripts/codegen/consul-differences.ts has their patterns.
 */
import { BY_REQUESTS, EVERYWHERE, type Detection, type Rows } from "./row.ts";

export const API = {
  "later-fields": {
    text: "Rollcall accepts fields that Consul added after 1.16, such as `Ports` and `TemplatedPolicies`, and the `dns` agent token",
    reason: "The newest version of Consul's Go client sends them",
    detectedBy: "later-records",
  },
  "own-features": {
    text: "Rollcall has additional endpoints, parameters and gossip tags, plus the `X-Rollcall-Fence` header. See [HTTP API](../reference/http-api.md)",
    reason: "They belong to features that Consul does not have",
    noDetector: BY_REQUESTS,
  },
  "first-output": {
    text: "The first update of a TTL check writes its output to the catalog, even if the status stays the same",
    reason: "Operators must see the current reason for a failure",
    noDetector: EVERYWHERE,
  },
  "lenient-requests": {
    text: "Rollcall accepts a mesh-native service without a port, and the `CheckID` field in a check registration. It also accepts an empty or default namespace or partition in more places than Consul",
    reason: "Agents and clients written for older versions of Consul must keep working",
    noDetector: BY_REQUESTS,
  },
  "refused-fields": {
    text: "Rollcall rejects [config entry fields](#config-entries) that it does not pass to proxies",
    reason:
      "These fields are not implemented, and you should not rely on a setting that has no effect",
    detectedBy: "mesh-settings",
  },
  "federation-states": {
    text: "A leader publishes its datacenter's federation state only if the servers federate through mesh gateways",
    reason: "Nothing else uses federation states",
    noDetector: BY_REQUESTS,
  },
  "internal-endpoints": {
    text: "Rollcall rejects requests to the service topology and gateway endpoints under `/v1/internal/ui`",
    reason: "Only Consul's own web UI uses them",
    noDetector: BY_REQUESTS,
  },
  "ignored-parameters": {
    text: "Consul ignores some input that Rollcall either applies or rejects: several service and check fields in transactions, namespaces, and the `dc`, `tag` and `peer` parameters on some endpoints. See the [full list of rejected input](../migrate/differences.md#input-that-consul-accepts-but-rollcall-rejects)",
    reason: "A request must do what it says",
    noDetector: BY_REQUESTS,
  },
  "hidden-names": {
    text: "Responses don't reveal the existence of records that the token can't read. Names in ACL rules are case-insensitive",
    reason: "See the [security model](../../SECURITY.md)",
    detectedBy: "acl-case",
  },
  "foreign-identities": {
    text: "`/v1/agent/connect/authorize` denies a client whose certificate belongs to another trust domain",
    reason:
      "Consul compares only the service name, so a service from another cluster can pass as a local one",
    noDetector: BY_REQUESTS,
  },
  undocumented: {
    text: "A service's virtual IP appears in the catalog but not in `/v1/agent/service`. Ingress gateway services have no `ServiceKind` field. An empty `Failover.Targets` is `null` instead of `[]`. Non-expiring tokens have no `ExpirationTime` field",
    reason: "Consul does not document these details",
    noDetector: BY_REQUESTS,
  },
  "query-headers": {
    text: "The `X-Consul-Query-Backend` header is always `blocking-query`, and `use_streaming_backend` has no effect. Some responses include blocking query headers, such as `X-Consul-Index`, that Consul omits",
    reason:
      "Instead of Consul's streaming, agents receive changes through Rollcall's own [feeds](../deploy/sizing.md#large-services), even from other datacenters. If the servers that own a service run Consul, or a token can't read all nodes, agents fall back to blocking queries. Each change then sends the whole instance list, except between two datacenters that run this version",
    noDetector: BY_REQUESTS,
  },
  "agent-self": {
    text: "The `DebugConfig`, `Stats` and `xDS` sections of `/v1/agent/self` have different contents",
    reason: "These sections describe implementation details",
    noDetector: BY_REQUESTS,
  },
  "error-texts": {
    text: "An invalid request can fail with a different error message or status",
    reason: "Clients do not depend on these messages",
    noDetector: BY_REQUESTS,
  },
  faults: {
    text: "Rollcall does not reproduce Consul 1.16.4's bugs. For example, Consul can issue a certificate to a caller without `service:write`, and shows the default token's secret to a caller without a token. Its `merge-central-config` can return nodes without addresses",
    reason: "This behavior is unintended",
    noDetector: BY_REQUESTS,
  },
  "token-update": {
    text: "`acl token update` keeps a token's service and node identities, unless a flag replaces or removes them. Consul's command removes the identities that you don't repeat",
    reason: "Changing a description must not strip an agent or service of its permissions",
    noDetector: "The check can't see your scripts",
  },
  "unused-input": {
    text: "Commands reject or warn about [parts of a file](../migrate/differences.md#files-and-request-bodies) that Consul ignores",
    reason: "Success must mean that the whole file took effect",
    noDetector: "The check can't see your scripts",
  },
  "refused-flags": {
    text: "`login` rejects flags that start with `-aws-`, and `connect proxy` ignores `-pprof-addr`",
    reason: "AWS logins and Go's profiler are not implemented",
    noDetector: "The check can't see your scripts",
  },
  "command-output": {
    text: "Command help, hints and debug output are worded differently. `config read` and `connect envoy` print fields in a different order, and differ in empty or deprecated fields. `debug` writes files that only their owner can read, and doesn't run `hcdiag`",
    reason: "A tool that parses the output still gets the same values",
    noDetector: "The check can't see your scripts",
  },
  "snapshot-sizes": {
    text: "`snapshot inspect` shows different sizes. If no service uses the mesh, it also shows fewer records",
    reason: "The sizes depend on how each implementation writes a snapshot",
    noDetector: EVERYWHERE,
  },
} satisfies Rows<Detection & Readonly<Record<"text" | "reason", string>>>;
