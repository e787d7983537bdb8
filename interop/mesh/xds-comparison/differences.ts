/** All known differences between the resources of Consul 1.16.4 and of Rollcall. docs/envoy-differences.md shows this list. */
import type { MeshFinding } from "../../../src/cli/migrate/mesh-traffic.ts";
import * as inbound from "./remove-inbound.ts";
import * as outbound from "./remove-outbound.ts";
import type { Pair } from "./resource-pair.ts";

export interface Difference {
  readonly subject: string;
  readonly consul: string;
  readonly rollcall: string;
  readonly reason: string;
  /** How `migrate check` names the settings with which Rollcall passes traffic that Consul refuses. */
  readonly finding?: MeshFinding;
  /** Match the lines of compare.ts. */
  readonly lines?: readonly RegExp[];
  /** Makes both sides equal in this respect, if single lines cannot describe it. */
  readonly remove?: (pair: Pair) => void;
}

export const DIFFERENCES: readonly Difference[] = [
  {
    subject: "Settings at which Consul fails",
    consul:
      "sends the proxy nothing: for a TCP listener to a service with a router or resolver, an extension for a custom listener, limits of an ingress gateway with failover, JWT at a terminating gateway, and weights of an API gateway with a splitter",
    rollcall: "applies them",
    reason: "They are valid",
    remove: inbound.failures,
  },
  {
    subject: "Delivery of intentions, certificates and routes",
    consul:
      "in listeners and clusters; the filters are `envoy.filters.network.rbac` and `envoy.filters.http.rbac`",
    rollcall:
      "as resources of their own, at other places in `/config_dump`; the filters are `authorization-tcp` and `authorization-http`. Terminating gateways have their routes in the listener",
    reason: "A change closes only the connections that it must close",
    lines: [
      /\/(config_discovery|combined_validation_context|validation_context_sds_secret_config|tls_certificate_sds_secret_configs): missing → .*"ads"/,
      /\/rbac\/name: "envoy.filters.\w+.rbac" → "authorization-/,
      /\/metadata: missing → {"filter_metadata":{"rollcall"/,
      /\/rds: (missing → .*|.* → missing)$/,
      /^terminating.*\/destination[^/]*\/(type: "STATIC" → "EDS"|eds_cluster_config: missing)/,
    ],
  },
  {
    subject: "Names that a terminating gateway accepts",
    consul:
      "passes other names to its clusters without TLS and intentions. Peers, `ExternalSNI` and filters of subsets do not reach it",
    rollcall:
      "closes such connections. Peers, `ExternalSNI` and [subsets](envoy.md#terminating-gateways) reach it",
    reason: "Intentions must apply to each connection",
    finding: "terminating gateways",
    remove: inbound.terminatingNames,
  },
  {
    subject: "A route to a missing cluster",
    consul: "Envoy refuses all routes of the upstream",
    rollcall: "only its requests fail, unless `mesh` has `ValidateClusters`",
    reason: "As in later versions of Consul",
    lines: [/\/validate_clusters: true → false/],
  },
  {
    subject: "Paths of inbound requests",
    consul: "stay as they are",
    rollcall: "[are normalized](envoy-settings.md#paths-and-headers)",
    reason: "`/a/../admin` must not pass as `/a`",
    finding: "paths",
    lines: [/\/(normalize_path|merge_slashes): missing → true/],
  },
  {
    subject: "The caller in the metadata `consul`",
    consul:
      "comes from a header, and is missing for gRPC, custom listeners, and with `SanitizeXForwardedClientCert`",
    rollcall: "comes from the certificate, through the filter `caller-identity`",
    reason: "A caller can forge the header",
    remove: inbound.callerIdentity,
  },
  {
    subject:
      "Intentions for a peer, if the service must not see `x-forwarded-client-cert`, or a request passes no mesh gateway",
    consul: "do not apply: the default policy decides",
    rollcall: "apply, and Envoy removes the header afterward",
    reason: "An intention that denies must apply",
    finding: "peers",
    remove: inbound.intentionsOfPeers,
  },
  {
    subject:
      "Requests from a peer to which the service is not exported, or with an unexpected certificate",
    consul: "pass if the default policy allows connections",
    rollcall: "are denied. A mesh gateway trusts only the peer whose name a client requests",
    reason: "Nobody may borrow the identity of a gateway",
    lines: [
      /\/decisions\/. of the peer.* denies more$/,
      /^mesh-gateway.*\/trust_domains\/domain-of-dc1.consul: .* → missing/,
    ],
  },
  {
    subject: "An intention from `*` to a service, and one from a source to `*`",
    consul: "Envoy follows the second if it differs from the default policy",
    rollcall: "the first decides",
    reason: "It has the higher precedence, also for Consul's `intention check`",
    finding: "wildcards",
    remove: inbound.precedenceOfWildcards,
  },
  {
    subject: "A source whose name differs only in case from that in an intention",
    consul: "is another service",
    rollcall: "is the same service",
    reason: "The catalog ignores the case too",
    finding: "case of names",
    remove: inbound.caseOfSources,
  },
  {
    subject: "A source that needs a JWT",
    consul: "needs none for TCP, or if the default policy allows connections",
    rollcall: "[always needs one](envoy-settings.md#require-a-jwt)",
    reason: "The intention requires it",
    remove: inbound.requiredTokens,
  },
  {
    subject: "JWT providers",
    consul:
      "ignores `ClockSkewSeconds` and `CacheConfig`, misreads durations, and gives each sidecar a cluster for each provider, which is `STATIC` by default. Custom listeners and terminating gateways verify no tokens",
    rollcall:
      "applies all fields, also at terminating gateways and custom listeners. The default is `STRICT_DNS`",
    reason: "As documented for Consul",
    finding: "JWT",
    remove: inbound.verifiedTokens,
    lines: [
      /\/providers\/\w+\/(clock_skew_seconds: missing|jwt_cache_config: missing)/,
      /\/remote_jwks\/(cache_duration: "300000000000s" → "300s"|http_uri\/timeout: "(0s" → "5s|2s" → "2.5s))/,
      /^terminating-gateway\/clusters\/jwks_cluster_\w+: missing/,
      /\/jwks_cluster_\w+(: .* → missing|\/type: "STATIC" → "STRICT_DNS")/,
    ],
  },
  {
    subject: "Extensions",
    consul:
      "drops those of a registration. `Services` of a patch omits peers, and clusters whose name starts with a hash. If `protocol` is in upper case or does not fit each inbound chain, `ext-authz` checks connections in place of requests, or is omitted",
    rollcall:
      "applies them. `ext-authz` checks the requests of each HTTP chain, and the connections of the others",
    reason: "Otherwise a required extension would be missing",
    finding: "extensions",
    remove: inbound.extensions,
    lines: [/\/most_specific_header_mutations_wins: missing → true/],
  },
  {
    subject: "Exposed paths",
    consul:
      "get outbound extensions, and use the protocol of the service on its port. Checks must come from loopback or the advertised address",
    rollcall:
      "get no extensions, and use their own protocol. Checks may also come from the address of the proxy",
    reason: "The agent's checks come from there",
    finding: "exposed paths",
    remove: inbound.exposedPaths,
  },
  {
    subject: "Health of mesh gateways, and of the instances of prepared queries",
    consul: "unhealthy ones can get traffic. Gateways have the health of the service behind them",
    rollcall:
      "unhealthy ones get none. A service without healthy instances has no endpoints. Errors can exclude all gateways of a peer, which starts a failover",
    reason: "A failed gateway must not lose requests",
    remove: outbound.healthOfGateways,
    lines: [/failover-target.*\/max_ejection_percent: missing → 100/],
  },
  {
    subject: "Host names as addresses",
    consul:
      "resolves only IPv4, and for gateways only the first name. Terminating gateways ignore `DefaultSubset` for them",
    rollcall:
      "prefers IPv4, and uses all healthy gateways with `STRICT_DNS`. `DefaultSubset` applies",
    reason: "One failed gateway must not stop all traffic",
    remove: outbound.hostNames,
    lines: [/\/dns_lookup_family: ("V4_ONLY"|missing) → "V4_PREFERRED"/],
  },
  {
    subject: "The name in the certificate of a server",
    consul:
      "is not checked for a prepared query without instances, and is wrong for one through a terminating gateway. The `SNI` of a terminating gateway matches any type of name",
    rollcall: "is always checked. The `SNI` matches DNS names",
    reason: "It must be the requested service",
    lines: [
      /query-.*\/match_typed_subject_alt_names: missing/,
      /query-.*\/match_typed_subject_alt_names\/\d(\/matcher\/exact: "\S*\/svc\/" →|: .*\/svc\/e?"}} → missing)/,
      /\/match_typed_subject_alt_names: missing → .*\/dc\/\//,
      /\/san_type: "any" → "DNS"/,
    ],
  },
  {
    subject: "Addresses that a transparent proxy reaches",
    consul:
      "omits its own service, and upstreams with a listener. Peers, terminating gateways and resolvers can add addresses",
    rollcall:
      "reaches the virtual IP of each permitted service. Only its own instances add addresses",
    reason: "Nobody may take the traffic to other addresses",
    finding: "transparent proxies",
    remove: outbound.dialedAddresses,
  },
  {
    subject: "The port of a `Destination`",
    consul:
      "cannot reach the mesh. For HTTP, `Host` must be an address without a port. The protocol of `proxy-defaults` does not apply",
    rollcall:
      "reaches the mesh and other hosts too. For HTTP, the IP address or `Host` selects the destination",
    reason: "A destination must not break other traffic",
    finding: "transparent proxies",
    remove: outbound.destinationPorts,
  },
  {
    subject: "Settings that Consul ignores",
    consul:
      "`RequestTimeout` of a resolver behind a router or splitter, hash policies if only `Protocol` of an upstream selects HTTP, empty header values, tracing to peers, the gateway mode `local` in the `service-defaults` of a target in a peer, HTTP/2 and keepalive to destinations, some TLS versions of gateways, a port in `Hosts` with SDS, the default of `MaxEjectionPercent` in ingress gateways, and fields of `UpstreamConfig` in blocks that a registration has too",
    rollcall: "applies them",
    reason: "The configuration asks for them",
    finding: "TLS of gateways",
    remove: outbound.ignoredSettings,
    lines: [
      /\/route\/timeout: missing → "[23]0s"/,
      /^mesh-gateway.*\.external\..*\/initial_fetch_timeout: missing/,
      /\/destination\.[^/]*\/type: "LOGICAL_DNS" → "STRICT_DNS"/,
      /^ingress-gateway.*\/max_ejection_percent: 0 → (missing|40)$/,
      /\/keep_empty_value: missing → true/,
      /\?peer=.*\/tracing\/(custom_tags|random_sampling\/value): missing/,
      /\/destination\.[^/]*\/(typed_extension_protocol_options|upstream_connection_options): missing/,
      /^(api|ingress)-gateway.*\/listeners\/.*\/tls_params: missing/,
    ],
  },
  {
    subject: "Rules of API gateways",
    consul:
      "use weighted clusters without the `URLRewrite` of their services, and lose services with resolvers",
    rollcall: "use a route with a `runtime_fraction` for each service, and follow resolvers",
    reason: "Each service has its own filters",
    finding: "API gateways",
    remove: outbound.apiRules,
  },
  {
    subject: "A cluster that several upstreams share, or that has a custom name",
    consul: "has the settings of a random upstream. Listeners keep the standard name",
    rollcall: "has the settings of the last upstream. Listeners use the custom name",
    reason: "The result must be stable, and work",
    remove: outbound.sharedClusters,
    lines: [/\/cluster: ".*" → "(custom|central)-/],
  },
  {
    subject: "Services, gateways and listeners without instances or routes",
    consul: "mostly have no resources",
    rollcall:
      "have empty ones. Mesh gateways always reach and export a service that has only sidecars",
    reason: "Listeners stay the same when instances come and go",
    finding: "exported services",
    remove: outbound.emptyParts,
  },
  {
    subject: "`envoy_telemetry_collector_bind_socket_dir`",
    consul: "adds an upstream and a sink for metrics",
    rollcall: "has no effect",
    reason: "The collector serves HashiCorp's cloud",
    lines: [
      /telemetry.collector[^ ]*: .* → missing$/,
      /^bootstrap\/stats_(sinks(\/\d)?: .*metrics_service.*|flush_interval: "60s") → missing$/,
    ],
  },
  {
    subject: "Bootstrap file",
    consul: "the admin interface follows `AccessLogs`",
    rollcall: "it follows `-admin-access-log-path`. Envoy sends pings to the agent",
    reason: "Envoy must notice a lost agent",
    lines: [
      /^bootstrap\/admin\/access_log\/0\/typed_config\/(@type|log_format|path): /,
      /^bootstrap.*\/local_agent\/(http2_protocol_options: {} → missing|typed_extension_protocol_options: missing)/,
    ],
  },
];
