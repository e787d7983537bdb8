/** The differences in Envoy's configuration. interop/mesh/xds-comparison/differences.ts has the patterns with which a test accepts each. */
import type { ServiceIntentions } from "../../../model/index.ts";
import { all, entries, proxies } from "../facts.ts";
import {
  authorizedConnections,
  authorizers,
  checksFromProxies,
  ignoredSettings,
  oldTlsVersions,
  overriddenByWildcards,
  peersWithoutHeader,
  reachableThroughTerminatingGateways,
  servicesWithoutInstances,
  sharedClusters,
  transparentProxies,
  unverifiedJwts,
  withConfig,
  withSetting,
} from "../mesh-settings.ts";
import { hasHostName } from "./behavior.ts";
import { SERVICE_MESH } from "./mesh.ts";
import { BY_OUTAGES, BY_REQUESTS, type Rows } from "./row.ts";

const withSource = (
  matches: (source: NonNullable<ServiceIntentions["Sources"]>[number]) => unknown,
) => entries("service-intentions", ({ Sources }) => Sources?.some(matches));

export const ENVOY = {
  "consul-fails": {
    subject: "Settings at which Consul fails",
    consul:
      "sends the proxy nothing: for a TCP listener to a service with a router or resolver, an extension for a custom listener, limits of an ingress gateway with failover, JWT at a terminating gateway, and weights of an API gateway with a splitter",
    rollcall: "applies them",
    reason: "They are valid",
    noDetector:
      "Only Consul's own translation shows it. Such a proxy has no traffic before the move",
  },
  "envoy-resources": {
    subject: "Delivery of intentions, certificates and routes",
    consul:
      "in listeners and clusters; the filters are `envoy.filters.network.rbac` and `envoy.filters.http.rbac`",
    rollcall:
      "as resources of their own, at other places in `/config_dump`; the filters are `authorization-tcp` and `authorization-http`. Terminating gateways have their routes in the listener",
    reason: "A change closes only the connections that it must close",
    detectedBy: "envoy",
  },
  "terminating-gateways": {
    subject: "Names that a terminating gateway accepts",
    consul:
      "passes other names to its clusters without TLS and intentions. Peers, `ExternalSNI` and filters of subsets do not reach it",
    rollcall:
      "closes such connections. Peers, `ExternalSNI` and [subsets](../mesh/envoy.md#terminating-gateways) reach it",
    reason: "Intentions must apply to each connection",
    difference: [
      "Peers, ExternalSNI and subsets start to reach these gateways, as far as intentions allow.",
      reachableThroughTerminatingGateways,
    ],
  },
  "missing-cluster": {
    subject: "A route to a missing cluster",
    consul: "Envoy refuses all routes of the upstream",
    rollcall: "only its requests fail, unless `mesh` has `ValidateClusters`",
    reason: "As in later versions of Consul",
    noDetector: "It depends on the state of the running proxies",
  },
  paths: {
    subject: "Paths of inbound requests",
    consul: "stay as they are",
    rollcall: "[are normalized](../reference/envoy-settings.md#paths-and-headers)",
    reason: "`/a/../admin` must not pass as `/a`",
    difference: [
      "Envoy normalizes the paths of requests before these entries match them, and the service receives the normalized path.",
      all(
        withSource(({ Permissions }) => Permissions?.length),
        entries("service-router", ({ Routes }) => Routes?.length),
      ),
    ],
  },
  "caller-identity": {
    subject: "The caller in the metadata `consul`",
    consul:
      "comes from a header, and is missing for gRPC, custom listeners, and with `SanitizeXForwardedClientCert`",
    rollcall: "comes from the certificate, through the filter `caller-identity`",
    reason: "A caller can forge the header",
    difference: [
      "The extensions of these records get the caller from its certificate.",
      withSetting(({ EnvoyExtensions }) => EnvoyExtensions?.length),
    ],
  },
  "peer-intentions": {
    subject:
      "Intentions for a peer, if the service must not see `x-forwarded-client-cert`, or a request passes no mesh gateway",
    consul: "do not apply: the default policy decides",
    rollcall: "apply, and Envoy removes the header afterward",
    reason: "An intention that denies must apply",
    allows: [
      "With SanitizeXForwardedClientCert, Consul ignores these intentions for peers. Rollcall allows what they allow. Delete their sources.",
      peersWithoutHeader,
    ],
    difference: [
      "These intentions apply to all requests from peers, also to those that pass no mesh gateway.",
      withSource(({ Peer }) => Peer),
    ],
  },
  "unexpected-peers": {
    subject:
      "Requests from a peer to which the service is not exported, or with an unexpected certificate",
    consul: "pass if the default policy allows connections",
    rollcall: "are denied. A mesh gateway trusts only the peer whose name a client requests",
    reason: "Nobody may borrow the identity of a gateway",
    noDetector: BY_REQUESTS,
  },
  wildcards: {
    subject: "An intention from `*` to a service, and one from a source to `*`",
    consul: "Envoy follows the second if it differs from the default policy",
    rollcall: "the first decides",
    reason: "It has the higher precedence, also for Consul's `intention check`",
    allows: [
      "An intention from * takes precedence over one to *, so Envoy can allow these connections. Add an intention for each.",
      overriddenByWildcards("allow"),
    ],
    difference: [
      "An intention from * takes precedence over one to *, so Envoy can deny these connections. Add an intention for each.",
      overriddenByWildcards("deny"),
    ],
  },
  "intention-case": SERVICE_MESH["intention-case"],
  jwt: SERVICE_MESH["jwt"],
  "jwt-providers": {
    subject: "JWT providers",
    consul:
      "ignores `ClockSkewSeconds` and `CacheConfig`, misreads durations, and gives each sidecar a cluster for each provider, which is `STATIC` by default. Custom listeners and terminating gateways verify no tokens",
    rollcall:
      "applies all fields, also at terminating gateways and custom listeners. The default is `STRICT_DNS`",
    reason: "As documented for Consul",
    allows: [
      "Envoy accepts more tokens for these entries: it applies a ClockSkewSeconds above 60, and verifies tokens at terminating gateways and custom listeners.",
      all(
        entries("jwt-provider", ({ ClockSkewSeconds }) => ClockSkewSeconds > 60),
        unverifiedJwts,
      ),
    ],
  },
  extensions: {
    subject: "Extensions",
    consul:
      "drops those of a registration. `Services` of a patch omits peers, and clusters whose name starts with a hash. If `protocol` is in upper case or does not fit each inbound chain, `ext-authz` checks connections in place of requests, or is omitted",
    rollcall:
      "applies them. `ext-authz` checks the requests of each HTTP chain, and the connections of the others",
    reason: "Otherwise a required extension would be missing",
    allows: [
      "With the protocol or the custom listener of these records, ext-authz decides about requests where it decided about connections. Check its rules.",
      authorizedConnections,
    ],
    difference: [
      "The extension ext-authz of these records applies to all inbound traffic, also where Consul omits it.",
      authorizers,
    ],
  },
  "exposed-paths": {
    subject: "Exposed paths",
    consul:
      "get outbound extensions, and use the protocol of the service on its port. Checks must come from loopback or the advertised address",
    rollcall:
      "get no extensions, and use their own protocol. Checks may also come from the address of the proxy",
    reason: "The agent's checks come from there",
    allows: [
      "The exposed checks of these proxies also accept requests from the address of the proxy itself.",
      checksFromProxies,
    ],
    difference: [
      "The exposed paths of these records get no extensions, and use their own protocol.",
      withSetting(({ Expose }) => Expose.Checks || Expose.Paths?.length),
    ],
  },
  "gateway-health": {
    subject: "Health of mesh gateways, and of the instances of prepared queries",
    consul: "unhealthy ones can get traffic. Gateways have the health of the service behind them",
    rollcall:
      "unhealthy ones get none. A service without healthy instances has no endpoints. Errors can exclude all gateways of a peer, which starts a failover",
    reason: "A failed gateway must not lose requests",
    noDetector: BY_OUTAGES,
  },
  "proxy-host-names": {
    subject: "Host names as addresses",
    consul:
      "resolves only IPv4, and for gateways only the first name. Terminating gateways ignore `DefaultSubset` for them",
    rollcall:
      "prefers IPv4, and uses all healthy gateways with `STRICT_DNS`. `DefaultSubset` applies",
    reason: "One failed gateway must not stop all traffic",
    difference: [
      "Envoy also resolves the host names of these proxies and gateways to IPv6 addresses, and uses all healthy gateways.",
      (facts) => proxies((Service, Node) => hasHostName({ Node, Service }, facts))(facts),
    ],
  },
  "server-names": {
    subject: "The name in the certificate of a server",
    consul:
      "is not checked for a prepared query without instances, and is wrong for one through a terminating gateway. The `SNI` of a terminating gateway matches any type of name",
    rollcall: "is always checked. The `SNI` matches DNS names",
    reason: "It must be the requested service",
    difference: [
      "The certificates of the services behind these gateways must have the SNI as a DNS name.",
      entries("terminating-gateway", ({ Services }) => Services?.some(({ SNI }) => SNI)),
    ],
  },
  "transparent-proxies": {
    subject: "Addresses that a transparent proxy reaches",
    consul:
      "omits its own service, and upstreams with a listener. Peers, terminating gateways and resolvers can add addresses",
    rollcall:
      "reaches the virtual IP of each permitted service. Only its own instances add addresses",
    reason: "Nobody may take the traffic to other addresses",
    difference: [
      "These transparent proxies reach the virtual IP of each service that intentions permit, and no added addresses.",
      transparentProxies,
    ],
  },
  "destination-ports": {
    subject: "The port of a `Destination`",
    consul:
      "cannot reach the mesh. For HTTP, `Host` must be an address without a port. The protocol of `proxy-defaults` does not apply",
    rollcall:
      "reaches the mesh and other hosts too. For HTTP, the IP address or `Host` selects the destination",
    reason: "A destination must not break other traffic",
    detectedBy: "transparent-proxies",
  },
  "ignored-settings": {
    subject: "Settings that Consul ignores",
    consul:
      "`RequestTimeout` of a resolver behind a router, or behind a splitter whose targets all have one, hash policies if only `Protocol` of an upstream selects HTTP, empty header values, tracing to peers, the gateway mode `local` in the `service-defaults` of a target in a peer, HTTP/2 and keepalive to destinations, some TLS versions of gateways, a port in `Hosts` with SDS, the default of `MaxEjectionPercent` in ingress gateways, and fields of `UpstreamConfig` in blocks that a registration has too",
    rollcall: "applies them",
    reason: "The configuration asks for them",
    allows: [
      "These gateways start to accept TLS 1.0 or 1.1, which Consul ignores in their entries. Raise the minimum version.",
      oldTlsVersions,
    ],
    difference: [
      "The timeouts or hosts of these entries start to apply where Consul ignores them.",
      ignoredSettings,
    ],
  },
  "api-gateways": {
    subject: "Rules of API gateways",
    consul:
      "use weighted clusters without the `URLRewrite` of their services, and lose services with resolvers",
    rollcall: "use a route with a `runtime_fraction` for each service, and follow resolvers",
    reason: "Each service has its own filters",
    difference: [
      "These routes reach services with resolvers, and rewrite paths for each service.",
      entries("http-route", () => true),
    ],
  },
  "shared-clusters": {
    subject: "A cluster that several upstreams share, or that has a custom name",
    consul: "has the settings of a random upstream. Listeners keep the standard name",
    rollcall: "has the settings of the last upstream. Listeners use the custom name",
    reason: "The result must be stable, and work",
    difference: [
      "Upstreams of these proxies share a cluster, or have a custom one. Compare their settings.",
      sharedClusters,
    ],
  },
  "exported-services": {
    subject: "Services, gateways and listeners without instances or routes",
    consul: "mostly have no resources",
    rollcall:
      "have empty ones. Mesh gateways always reach and export a service that has only sidecars",
    reason: "Listeners stay the same when instances come and go",
    difference: [
      "Mesh gateways start to reach and export these services, as far as intentions allow.",
      servicesWithoutInstances,
    ],
  },
  "telemetry-collector": {
    subject: "`envoy_telemetry_collector_bind_socket_dir`",
    consul: "adds an upstream and a sink for metrics",
    rollcall: "has no effect",
    reason: "The collector serves HashiCorp's cloud",
    difference: [
      "These proxies stop sending metrics to the telemetry collector.",
      withConfig((config) => config["envoy_telemetry_collector_bind_socket_dir"]),
    ],
  },
  "bootstrap-file": {
    subject: "Bootstrap file",
    consul: "the admin interface follows `AccessLogs`",
    rollcall: "it follows `-admin-access-log-path`. Envoy sends pings to the agent",
    reason: "Envoy must notice a lost agent",
    difference: [
      "AccessLogs of this entry no longer applies to the admin interface. Use -admin-access-log-path.",
      entries("proxy-defaults", ({ AccessLogs }) => AccessLogs?.Enabled),
    ],
  },
} satisfies Rows;
