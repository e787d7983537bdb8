/**
 * The differences that the comparisons of the HTTP API and of the commands accept.
 * scripts/codegen/consul-differences.ts has their patterns.
 */
import { BY_REQUESTS, EVERYWHERE, type Detection, type Rows } from "./row.ts";

export const API = {
  "later-fields": {
    text: "Rollcall accepts fields that Consul added after 1.16, such as `Ports` and `TemplatedPolicies`, and the agent token `dns`",
    reason: "The newest version of Consul's Go client sends them",
    detectedBy: "later-records",
  },
  "own-features": {
    text: "Rollcall has additional endpoints, parameters and gossip tags, and the header `X-Rollcall-Fence`. The page [HTTP API](../reference/http-api.md) describes them",
    reason: "They belong to features that Consul does not have",
    noDetector: BY_REQUESTS,
  },
  "lenient-requests": {
    text: "Rollcall accepts a native service of the mesh without a port, and the `CheckID` field in a check registration. It also accepts an empty or default namespace or partition in more places than Consul",
    reason: "Agents and clients that were written for Consul 1.8 must keep working",
    noDetector: BY_REQUESTS,
  },
  "refused-fields": {
    text: "Rollcall refuses the [fields of config entries](#config-entries) that it does not pass to proxies",
    reason:
      "These fields are not implemented, and you should not rely on a setting that has no effect",
    detectedBy: "mesh-settings",
  },
  "federation-states": {
    text: "A leader publishes the federation state of its datacenter only if the servers federate through mesh gateways",
    reason: "Nothing else uses federation states",
    noDetector: BY_REQUESTS,
  },
  "internal-endpoints": {
    text: "Rollcall refuses requests to the endpoints below `/v1/internal/ui` for the topology of services and for gateways",
    reason: "Only Consul's own web UI uses them",
    noDetector: BY_REQUESTS,
  },
  "ignored-parameters": {
    text: "Consul ignores some input that Rollcall either applies or refuses: several fields of services and checks in transactions, namespaces, and the parameters `dc`, `tag` and `peer` of some endpoints. [What Rollcall refuses](../migrate/refusals.md) lists each refusal",
    reason: "A request must not do something other than what it says",
    noDetector: BY_REQUESTS,
  },
  "hidden-names": {
    text: "A response does not reveal whether a record exists that the token may not read. Names in ACL rules match regardless of upper and lower case",
    reason: "See the [security model](../../SECURITY.md)",
    detectedBy: "acl-case",
  },
  "foreign-identities": {
    text: "`/v1/agent/connect/authorize` denies a client whose certificate belongs to another trust domain",
    reason:
      "Consul compares only the name of the service, so a service of another cluster can pass as a local one",
    noDetector: BY_REQUESTS,
  },
  undocumented: {
    text: "The virtual IP of a service appears only in the catalog, and not in `/v1/agent/service`. The services of an ingress gateway have no field `ServiceKind`. An empty `Failover.Targets` is `null` instead of `[]`. A token that does not expire has no field `ExpirationTime`",
    reason: "Consul does not document these details",
    noDetector: BY_REQUESTS,
  },
  "query-headers": {
    text: "The `X-Consul-Query-Backend` header is always `blocking-query`, and `use_streaming_backend` has no effect. Some responses have the headers of blocking queries, such as `X-Consul-Index`, although they lack them in Consul",
    reason:
      "Rollcall's agents do not use Consul's streaming. They get changes through Rollcall's own [feeds](../deploy/sizing.md#large-services), also from other datacenters. If the servers that own a service run Consul, or a token may not read all nodes, they use blocking queries. Each change then sends the whole list of instances, except between two datacenters that run this version",
    noDetector: BY_REQUESTS,
  },
  "agent-self": {
    text: "The parts `DebugConfig`, `Stats` and `xDS` of `/v1/agent/self` have other contents",
    reason: "These parts describe the internals of the program",
    noDetector: BY_REQUESTS,
  },
  "error-texts": {
    text: "An invalid request can fail with another error text, or with another error status",
    reason: "Clients do not depend on these texts",
    noDetector: BY_REQUESTS,
  },
  faults: {
    text: "Rollcall does not reproduce the bugs of Consul 1.16.4. For example, Consul can give a certificate to a caller without `service:write`, and shows the secret of the default token to a caller without a token. Its `merge-central-config` can return nodes without addresses",
    reason: "Consul does not intend this behavior",
    noDetector: BY_REQUESTS,
  },
  "token-update": {
    text: "`acl token update` keeps a token's service and node identities, unless a flag replaces or removes them. Consul's command removes the identities that you don't repeat",
    reason: "A new description must not cost an agent or a service its permissions",
    noDetector: "The check does not know your scripts",
  },
  "refused-flags": {
    text: "`login` refuses the flags that start with `-aws-`. The flag `-pprof-addr` of `connect proxy` has no effect",
    reason: "AWS logins and Go's profiler are not implemented",
    noDetector: "The check does not know your scripts",
  },
  "command-output": {
    text: "The help, the advice and the debug output of commands have other wording. The output of `config read`, and the configuration that `connect envoy` prints, have their fields in another order, and differ in empty or deprecated fields. `debug` writes files that only their owner can read, and does not start `hcdiag`",
    reason: "A program that parses the output still gets the same values",
    noDetector: "The check does not know your scripts",
  },
  "snapshot-sizes": {
    text: "`snapshot inspect` shows other sizes. While no service uses the mesh, it also shows fewer records",
    reason: "The sizes depend on how each program writes a snapshot",
    noDetector: EVERYWHERE,
  },
} satisfies Rows<Detection & Readonly<Record<"text" | "reason", string>>>;
