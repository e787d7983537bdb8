/**
 * All input that Consul 1.16.4 accepts and Rollcall refuses. docs/migrate/differences.md shows it.
 * A refusal needs a harm: ignoring the input would grant access, lose data, or select other
 * records. Input without such a harm must work, or cause a warning.
 */
import { markdownTable } from "./markdown-table.ts";

export interface Refusal {
  readonly input: string;
  readonly harm: "access" | "data" | "records";
  /** What would happen without the refusal. */
  readonly reason: string;
  /**
   * Matches the lines of test/interop/consul-1.16/api-comparison/ in which only Consul succeeds.
   * Each such line needs a row.
   */
  readonly http?: RegExp;
  /**
   * The keys of Consul that the table of keys refuses. Each needs a row, unless Consul refuses it
   * too.
   */
  readonly keys?: readonly string[];
}

const refusal = (
  harm: Refusal["harm"],
  input: string,
  reason: string,
  found: Pick<Refusal, "http" | "keys"> = {},
): Refusal => ({ harm, input, reason, ...found });

const STALE_ENVOY = "Envoy would reject the update and keep its old routes and rules";

// prettier-ignore
export const REFUSALS: Readonly<Record<string, readonly Refusal[]>> = {
  Configuration: [
    refusal("access", "The `acl.msp_disable_bootstrap` setting",
      "Anyone could create the first management token", { keys: ["acl.msp_disable_bootstrap"] }),
    refusal("access", "The `cloud.resource_id` setting on a server",
      "The server would run without the tokens, keys and certificates that it expects from HashiCorp Cloud Platform"),
    refusal("access", "The `aws-pca` CA provider, and invalid values in `connect.ca_config`. Consul starts with invalid values, but its CA fails",
      "Service certificates would have a different CA or different limits than you configured"),
    refusal("access", "A CA that logs in to Vault with the AliCloud auth method",
      "The leader would log in to Vault with a different identity than you configured"),
    refusal("access", "`connect.enable_mesh_gateway_wan_federation` on an agent that is missing its TLS certificate or CA certificate",
      "The agent could not verify the identity of servers in other datacenters"),
    refusal("data", "`audit.enabled` without a sink, or with a sink whose path or rotation settings are invalid",
      "The audit records would be lost"),
    refusal("records", "The `partition` setting",
      "The agent would read and write records in the default partition", { keys: ["partition"] }),
    refusal("records", "An upstream whose `destination_namespace` or `destination_partition` isn't the default",
      "The proxy would connect to the service of that name in the default namespace and partition"),
    refusal("records", "An invalid header in `ui_config.metrics_proxy.add_headers`",
      "Without the header, the metrics server could return another tenant's metrics"),
  ],
  Commands: [
    refusal("access", "`login` flags that start with `-aws-`, and `aws-iam` auth methods",
      "Nothing would verify the caller's AWS identity"),
    refusal("access", "IPv6 addresses in `connect redirect-traffic` flags",
      "IPv6 traffic would bypass the proxy"),
  ],
  "HTTP API": [
    refusal("access", "Requesting a service's certificate without `service:write` on that service",
      "The caller could impersonate the service", { http: /^acl GET \S+\/ca\/leaf\/.* → 403 / }),
    refusal("access", "A transaction's `get` on a service or check without `node:read`",
      "The caller could read records that the catalog hides from that token", { http: /txn with the body (Service|Check) get as weak/ }),
    refusal("access", "The `JWT` field in an intention written through the legacy ID-based endpoints",
      "The source could connect without a JWT"),
    refusal("access", "Browser requests from pages on [other origins or hosts](../migrate/differences.md#requests-from-web-pages)",
      "Any web page that a user opens could read or change the cluster's data"),
    refusal("access", "Envoy extensions, `envoy_…_json` and some names in certificates, if they come from a token [without `mesh:write`](../reference/envoy-settings.md#service-mesh-permissions)",
      "A service could run code on other machines or impersonate a server"),
    refusal("data", "A service with invalid upstreams or exposed paths in a transaction",
      "The service would be stored without them. Consul drops the whole `Proxy` field in a transaction", { http: /with TxnOp\S+\.Proxy\..* → 409 / }),
    refusal("data", "A check whose `Definition` has `***` in place of [hidden credentials](../../SECURITY.md#where-secrets-appear)",
      "The check would lose its credentials and fail"),
    refusal("data", "An invalid or outdated `fence`, or an invalid `ttl`, in a KV write",
      "A client that has lost its lock could overwrite the key, or the key would never expire", { http: /\/v1\/kv\/x with (fence|ttl)=/ }),
    refusal("records", "A namespace other than `default` or `*` in transactions, prepared queries and `/v1/internal/acl`",
      "The request would apply to the default namespace instead"),
    refusal("records", "A non-default partition in transactions, prepared queries, `/v1/internal/acl`, events and the catalog overview",
      "The request would apply to the default partition instead"),
    refusal("records", "The `sameness-group` parameter, and the `peer` parameter for record types that peers do not share. Requests about an agent or its cluster ignore both parameters",
      "The request would apply to this cluster's records instead"),
    refusal("records", "A `Namespace`, `Partition` or `PeerName` other than the default in a transaction, an intention or a prepared query",
      "The request would apply to this cluster's records instead", { http: /with (TxnOp|Intention)\S+(NS|Namespace|Partition|PeerName)="x"/ }),
    refusal("records", "An unknown datacenter in any request, or a remote datacenter in a service certificate request",
      "The request would apply to the local datacenter instead", { http: /with (dc|datacenter)=none/ }),
    refusal("records", "Requests to the internal topology and gateway endpoints used by Consul's web UI",
      "An empty result would wrongly suggest that there are no connections", { http: /GET \/v1\/internal\/ui\/(gateway-|service-topology)/ }),
  ],
  "Config entries": [
    refusal("access", "Wasm and Lambda Envoy extensions",
      "Requests would bypass the Wasm filter's checks or never reach the Lambda function"),
    refusal("access", "Arguments to `builtin/ext-authz` that Consul cannot decode",
      "In a mixed cluster, proxies on Consul agents would skip authorization"),
    refusal("access", "Regular expressions that Envoy rejects", STALE_ENVOY),
    refusal("access", "HTTP header changes that Envoy rejects, and unknown variables in header changes or access log formats", STALE_ENVOY),
    refusal("access", "Other values that Envoy rejects: invalid hash ring sizes, limits, ports and TLS versions, RSA keys below 2,048 bits, and control characters in hosts and paths",
      STALE_ENVOY, { http: /MaximumRingSize=7 / }),
    refusal("access", "`%ENVIRONMENT(…)%` in a header",
      "Each caller's proxy would put its environment variables, such as its token, into requests"),
    refusal("access", "An intention source whose name contains `/`, and two sources whose names differ only in case",
      "An intention that denies the source would not apply"),
    refusal("access", "An entry that invalidates another service's discovery chain, if the chain refers to it indirectly or with different capitalization",
      "Proxies using that chain would keep their old routes, and the servers would reject later changes to the chain"),
    refusal("access", "A non-default namespace in `exported-services`",
      "The service of that name in the default namespace would be exported"),
    refusal("data", "A terminating gateway whose name changes only in case",
      "The servers could later assign different virtual IPs to the same service"),
    refusal("records", "A non-default namespace or partition in a route or split",
      "Requests would reach the service of that name in the default namespace and partition", { http: /with service-(router|splitter)\S+(Namespace|Partition)="x"/ }),
  ],
};

const HARMS = { access: "grant access", data: "lose data", records: "affect other records" };

export const refusalsReference = (): string =>
  Object.entries(REFUSALS)
    .map(([title, rows]) => {
      const cells = rows.map(({ input, harm, reason }) => [input, HARMS[harm], reason]);
      return `### Rejected input: ${title}\n\n${markdownTable(["Rollcall rejects", "Ignoring it would", "What would happen"], cells)}`;
    })
    .join("\n\n");
