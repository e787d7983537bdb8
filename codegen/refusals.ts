/**
 * All input that Consul 1.16.4 accepts and Rollcall refuses. docs/migrate/refusals.md shows it. A refusal needs a harm: ignoring the input would
 * grant access, lose data, or select other records. Input without such a harm must work, or cause a warning.
 */
import { markdownTable } from "./markdown-table.ts";

export interface Refusal {
  readonly input: string;
  readonly harm: "access" | "data" | "records";
  /** What would happen without the refusal. */
  readonly reason: string;
  /** Matches the lines of interop/consul-1.16/api-comparison/ in which only Consul succeeds. Each such line needs a row. */
  readonly http?: RegExp;
  /** The keys of Consul that the table of keys refuses. Each needs a row, unless Consul refuses it too. */
  readonly keys?: readonly string[];
}

const refusal = (
  harm: Refusal["harm"],
  input: string,
  reason: string,
  found: Pick<Refusal, "http" | "keys"> = {},
): Refusal => ({ harm, input, reason, ...found });

const STALE_ENVOY = "Envoy would refuse the update, and keep its old routes and rules";

// prettier-ignore
export const REFUSALS: Readonly<Record<string, readonly Refusal[]>> = {
  Configuration: [
    refusal("access", "`acl.msp_disable_bootstrap`",
      "Anyone could create the first management token", { keys: ["acl.msp_disable_bootstrap"] }),
    refusal("access", "`cloud.resource_id` on a server",
      "The server would run without the tokens, keys and certificates of HashiCorp Cloud Platform"),
    refusal("access", "The CA provider `aws-pca`; invalid values in `connect.ca_config`, with which Consul's CA fails",
      "Another authority would issue the certificates, or with other limits"),
    refusal("access", "Logins of the CA to Vault through AliCloud",
      "The leader would log in with another identity"),
    refusal("access", "`connect.enable_mesh_gateway_wan_federation` without a certificate and its authority",
      "Servers of other datacenters would not be verified"),
    refusal("access", "A SOCKS5 proxy in `HTTP_PROXY` or `HTTPS_PROXY`",
      "Requests would avoid the proxy"),
    refusal("data", "`audit.enabled` without a sink, or with an invalid path or rotation",
      "The audit records would be lost"),
    refusal("records", "`partition`",
      "The agent would read and write the records of the default partition", { keys: ["partition"] }),
    refusal("records", "An upstream with another `destination_namespace` or `destination_partition`",
      "The proxy would reach the local service of that name"),
    refusal("records", "An invalid header in `ui_config.metrics_proxy.add_headers`",
      "The backend could return the metrics of another tenant"),
  ],
  Commands: [
    refusal("access", "`login -aws-…`, and auth methods of type `aws-iam`",
      "No identity would be verified"),
    refusal("access", "IPv6 addresses in the flags of `connect redirect-traffic`",
      "That traffic would avoid the proxy"),
    refusal("access", "Actions other than `{{ .Name }}` in `envoy_bootstrap_json_tpl`",
      "Envoy would start without the settings that they produce, such as TLS"),
  ],
  "HTTP API": [
    refusal("access", "A leaf certificate for a token without `service:write`",
      "The caller could pose as the service", { http: /^acl GET \S+\/ca\/leaf\/.* → 403 / }),
    refusal("access", "`get` of a service or check in a transaction, without `node:read`",
      "The caller would read what the catalog hides", { http: /txn with the body (Service|Check) get as weak/ }),
    refusal("access", "The JWT of an intention that is written by its ID",
      "The source would need no token"),
    refusal("access", "Requests of web pages from [other origins or hosts](../migrate/differences.md#requests-from-web-pages)",
      "Each page that a user opens could write"),
    refusal("access", "Envoy extensions, `envoy_…_json` and some names in certificates, [without `mesh:write`](../reference/mesh-permissions.md)",
      "A service could run programs on other machines, or pose as a server"),
    refusal("data", "Invalid upstreams or exposed paths of a service in a transaction",
      "They would be dropped, as Consul drops all of `Proxy`", { http: /with TxnOp\S+\.Proxy\..* → 409 / }),
    refusal("data", "An invalid or outdated `fence`, or an invalid `ttl`, in a write of a key",
      "A client without the lock would overwrite the key, or the key would not expire", { http: /\/v1\/kv\/x with (fence|ttl)=/ }),
    refusal("records", "A namespace other than `default` and `*` for transactions, prepared queries and `/v1/internal/acl`",
      "The request would concern the default namespace"),
    refusal("records", "Another partition for those, for events and for the overview of the catalog",
      "The request would concern the default partition"),
    refusal("records", "`sameness-group`, and `peer` where no records of peers exist. Requests about an agent or its cluster ignore both",
      "The request would concern local records"),
    refusal("records", "Another `Namespace`, `Partition` or `PeerName` in a transaction, an intention or a prepared query",
      "The request would concern local records", { http: /with (TxnOp|Intention)\S+(NS|Namespace|Partition|PeerName)="x"/ }),
    refusal("records", "An unknown datacenter in each request that names one; another datacenter for a leaf certificate",
      "The request would concern the local datacenter", { http: /with (dc|datacenter)=none/ }),
    refusal("records", "The internal endpoints for topologies and gateways of Consul's web UI",
      "An empty result would be false", { http: /GET \/v1\/internal\/ui\/(gateway-|service-topology)/ }),
  ],
  "Config entries": [
    refusal("access", "Envoy extensions for Wasm and Lambda",
      "Requests would pass without the filter, or reach another destination"),
    refusal("access", "Arguments of `builtin/ext-authz` that Consul cannot decode",
      "Proxies on Consul agents would skip the authorization"),
    refusal("access", "Regular expressions that Envoy refuses", STALE_ENVOY),
    refusal("access", "Changes of headers that Envoy refuses, and unknown variables in them or in access logs", STALE_ENVOY),
    refusal("access", "Sizes of rings, limits, ports and TLS versions that Envoy refuses; RSA keys below 2,048 bits; control characters in hosts and paths",
      STALE_ENVOY, { http: /MaximumRingSize=7 / }),
    refusal("access", "`%ENVIRONMENT(…)%` in a header",
      "The proxies of all callers would send their tokens"),
    refusal("access", "Sources of intentions with a `/`, or that differ only in case",
      "An intention that denies would not apply"),
    refusal("access", "An entry that breaks a discovery chain through other entries, or in another spelling",
      "The proxies of that chain would keep their old routes, and later changes would be refused"),
    refusal("access", "Another namespace in `exported-services`",
      "The local service of that name would be exported"),
    refusal("data", "A terminating gateway whose name changes only in case",
      "The servers could assign different virtual IPs"),
    refusal("records", "Another namespace or partition in a route or split",
      "Requests would reach the local service of that name", { http: /with service-(router|splitter)\S+(Namespace|Partition)="x"/ }),
  ],
};

const HARMS = { access: "grant access", data: "lose data", records: "select other records" };

export const refusalsReference = (): string =>
  Object.entries(REFUSALS)
    .map(([title, rows]) => {
      const cells = rows.map(({ input, harm, reason }) => [input, HARMS[harm], reason]);
      return `## ${title}\n\n${markdownTable(["Input", "Ignoring it would", "Reason"], cells)}`;
    })
    .join("\n\n");
