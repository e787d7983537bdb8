/** The differences that the comparisons of the HTTP API and of the commands accept. codegen/consul-differences.ts has their patterns. */
import { BY_REQUESTS, EVERYWHERE, type Detection, type Rows } from "./row.ts";

export const API = {
  "later-fields": {
    text: "Rollcall accepts the fields of later versions, such as `Ports` and `TemplatedPolicies`, and the agent token `dns`",
    reason: "The newest Go client sends them",
    detectedBy: "later-records",
  },
  "own-features": {
    text: "Rollcall has more endpoints and parameters, the header `X-Rollcall-Fence`, and more gossip tags. [HTTP API](../reference/http-api.md) describes them",
    reason: "Its own features",
    noDetector: BY_REQUESTS,
  },
  "legacy-api": {
    text: "Rollcall has the endpoints of legacy tokens. It accepts native services without a port, `CheckID` in a check, and empty or default namespaces and partitions in more places",
    reason: "Agents and clients of Consul 1.8 keep working",
    noDetector: BY_REQUESTS,
  },
  "refused-fields": {
    text: "Rollcall refuses the [fields of config entries](#config-entries) that its proxies do not apply",
    reason: "Not implemented",
    detectedBy: "mesh-settings",
  },
  "federation-states": {
    text: "Leaders report federation states only if servers federate through mesh gateways",
    reason: "Nothing else uses them",
    noDetector: BY_REQUESTS,
  },
  "internal-endpoints": {
    text: "The internal endpoints for topologies and gateways are refused",
    reason: "Only Consul's own web UI uses them",
    noDetector: BY_REQUESTS,
  },
  "ignored-parameters": {
    text: "Rollcall honors or refuses what Consul ignores: fields of services and checks in transactions, namespaces, and `dc`, `tag` and `peer` for some endpoints. [One page](../migrate/refusals.md) has all refusals",
    reason: "A request never has another effect than it names",
    noDetector: BY_REQUESTS,
  },
  "hidden-names": {
    text: "Responses do not tell a token whether a record exists that it may not read. Names in ACL rules ignore case",
    reason: "See the [security model](../../SECURITY.md)",
    detectedBy: "acl-case",
  },
  "foreign-identities": {
    text: "`/v1/agent/connect/authorize` denies identities of other trust domains",
    reason: "Consul compares only the name of the service",
    noDetector: BY_REQUESTS,
  },
  undocumented: {
    text: "Virtual IPs are only in the catalog, and not in `/v1/agent/service`. Services of an ingress gateway have no `ServiceKind`. Empty `Failover.Targets` are `null`, and a zero `ExpirationTime` is omitted",
    reason: "Consul does not document these",
    noDetector: BY_REQUESTS,
  },
  "query-headers": {
    text: "`X-Consul-Query-Backend` is always `blocking-query`. More responses have the headers of blocking queries",
    reason:
      "Rollcall's agents have feeds in place of Consul's streaming, and use blocking queries beside Consul servers",
    noDetector: BY_REQUESTS,
  },
  "agent-self": {
    text: "`/v1/agent/self` has other `DebugConfig`, `Stats` and `xDS`",
    reason: "They describe the program",
    noDetector: BY_REQUESTS,
  },
  "error-texts": {
    text: "An invalid request can get another error text or error status",
    reason: "Clients do not depend on these texts",
    noDetector: BY_REQUESTS,
  },
  faults: {
    text: "Rollcall does not repeat faults of Consul 1.16.4, such as certificates for callers without `service:write`, the secret of the default token for callers without a token, identities that `acl token update -append-…` removes, and nodes without addresses after `merge-central-config`",
    reason: "They are not intended",
    noDetector: BY_REQUESTS,
  },
  "refused-flags": {
    text: "The flags `-aws-*` of `login` are refused, and `-pprof-addr` of `connect proxy` has no effect",
    reason: "AWS logins and Go's profiler are not implemented",
    noDetector: "The check does not know your scripts",
  },
  "command-output": {
    text: "Commands have their own help, advice and debug output. `config read` and Envoy's configuration have another order, and other empty or deprecated fields. `debug` writes private files, and starts no `hcdiag`",
    reason: "Programs that read the output get the same values",
    noDetector: "The check does not know your scripts",
  },
  "snapshot-sizes": {
    text: "Snapshots have other sizes, and fewer records while no service uses the mesh",
    reason: "They describe the program",
    noDetector: EVERYWHERE,
  },
} satisfies Rows<Detection & Readonly<Record<"text" | "reason", string>>>;
