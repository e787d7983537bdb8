/**
 * The differences in Envoy's configuration. test/interop/mesh/xds-comparison/differences.ts has the
 * patterns with which a test accepts each.
 */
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
    subject:
      "Five valid combinations of settings: a TCP listener for a service that has a router or resolver; an extension on a custom listener; limits on an ingress gateway together with failover; a JWT at a terminating gateway; and weights in an API gateway together with a splitter",
    consul: "Consul fails to translate the settings and sends the proxy no configuration at all",
    rollcall: "The proxy is configured with these settings",
    reason: "The settings are valid",
    noDetector:
      "Only Consul can tell whether it fails. An affected proxy carries no traffic before the move",
  },
  "envoy-resources": {
    subject: "How Envoy receives intentions, certificates and routes",
    consul:
      "They are part of the listeners and clusters. The intention filters are named `envoy.filters.network.rbac` and `envoy.filters.http.rbac`",
    rollcall:
      "They are separate resources, so they appear elsewhere in `/config_dump`. The filters are named `authorization-tcp` and `authorization-http`. A terminating gateway's routes are part of its listener",
    reason:
      "Envoy closes connections when their listener changes. With separate resources, a change closes connections only when necessary",
    detectedBy: "envoy",
  },
  "terminating-gateways": {
    subject: "The server names (SNI) that a terminating gateway accepts",
    consul:
      "The gateway passes a connection with an unexpected name to its clusters, without checking TLS or intentions. Traffic from peers, with `ExternalSNI`, or for a subset with a filter does not reach the gateway",
    rollcall:
      "The gateway closes a connection with an unexpected name. Traffic from peers, with `ExternalSNI`, or for [subsets](../mesh/envoy.md#terminating-gateways) reaches the gateway",
    reason: "Intentions must apply to every connection",
    difference: [
      "Traffic from peers, with ExternalSNI, or for subsets will start reaching these gateways where intentions allow.",
      reachableThroughTerminatingGateways,
    ],
  },
  "missing-cluster": {
    subject: "A route points to a cluster that Envoy does not have",
    consul: "Envoy rejects all of that upstream's routes",
    rollcall:
      "Only the requests for that route fail, unless the `mesh` config entry sets `ValidateClusters`",
    reason: "Later versions of Consul do the same",
    noDetector: "It depends on the state of the running proxies",
  },
  paths: {
    subject: "Inbound request paths",
    consul: "Envoy matches and forwards a path as the client sent it",
    rollcall: "Envoy first [normalizes the path](../reference/envoy-settings.md#paths-and-headers)",
    reason: "A request for `/a/../admin` must not match an intention that allows only `/a`",
    difference: [
      "Envoy normalizes request paths before these entries match them, and the service receives the normalized path.",
      all(
        withSource(({ Permissions }) => Permissions?.length),
        entries("service-router", ({ Routes }) => Routes?.length),
      ),
    ],
  },
  "caller-identity": {
    subject: "The caller's identity, which extensions read from Envoy's `consul` metadata",
    consul:
      "The identity comes from a header. It is missing for gRPC, on custom listeners, and with `SanitizeXForwardedClientCert`",
    rollcall: "The `caller-identity` filter takes the identity from the caller's certificate",
    reason: "A caller can forge the header",
    difference: [
      "The Envoy extensions in these records will get the caller's identity from its certificate instead of a header.",
      withSetting(({ EnvoyExtensions }) => EnvoyExtensions?.length),
    ],
  },
  "peer-intentions": {
    subject:
      "Intentions whose source is in a peered cluster, if `SanitizeXForwardedClientCert` removes the `x-forwarded-client-cert` header, or if the request does not pass through a mesh gateway",
    consul: "These intentions do not apply, so the default policy decides",
    rollcall: "These intentions apply. Envoy removes the header only after checking them",
    reason: "An intention that denies a source must always apply",
    allows: [
      "With SanitizeXForwardedClientCert, Consul ignores these intentions for peers. Rollcall applies them, so the requests they allow will start getting through. To prevent this, delete these sources from the intentions.",
      peersWithoutHeader,
    ],
    difference: [
      "These intentions apply to all requests from peers, including those that don't go through a mesh gateway.",
      withSource(({ Peer }) => Peer),
    ],
  },
  "unexpected-peers": {
    subject:
      "Requests from a peer to which the service is not exported, or with an unexpected certificate",
    consul: "Envoy lets the requests through if the default policy allows connections",
    rollcall:
      "Envoy denies the requests. For each connection, a mesh gateway trusts only the CA of the peer that the client specifies",
    reason: "A caller must not gain access through the gateway's identity",
    noDetector: BY_REQUESTS,
  },
  wildcards: {
    subject:
      "Two intentions match a connection: one from `*` to the destination, and one from the source to `*`",
    consul:
      "Envoy follows the intention from the source to `*`, if its action differs from the default policy",
    rollcall: "Envoy follows the intention from `*` to the destination",
    reason:
      "That intention has higher precedence, and Consul's own `intention check` follows it too",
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
    subject: "`jwt-provider` config entries",
    consul:
      "Consul ignores `ClockSkewSeconds` and `CacheConfig`, and misreads durations. Each sidecar gets an Envoy cluster per provider, of type `STATIC` by default. Custom listeners and terminating gateways don't verify JWTs",
    rollcall:
      "All fields apply, and custom listeners and terminating gateways verify JWTs too. The default cluster type is `STRICT_DNS`",
    reason: "Consul's documentation describes this behavior",
    allows: [
      "Envoy accepts more JWTs for these entries than under Consul, because it applies a ClockSkewSeconds above 60 and verifies JWTs at terminating gateways and custom listeners.",
      all(
        entries("jwt-provider", ({ ClockSkewSeconds }) => ClockSkewSeconds > 60),
        unverifiedJwts,
      ),
    ],
  },
  extensions: {
    subject: "Envoy extensions",
    consul:
      "Consul drops the extensions in a proxy's registration. A patch limited by `Services` skips upstreams in peers, and clusters whose name starts with a hash. If `protocol` is uppercase or doesn't match all inbound filter chains, `ext-authz` checks whole connections instead of individual requests, or is left out",
    rollcall:
      "Extensions in a registration apply, and a patch reaches all clusters for its `Services`. `ext-authz` checks each request on HTTP filter chains, and each connection on the other chains",
    reason: "Otherwise, the proxy could run without an extension that it requires",
    allows: [
      "For these records, the ext-authz extension checks each HTTP request, whereas under Consul it checks each connection. Make sure your authorization service's rules work per request.",
      authorizedConnections,
    ],
    difference: [
      "The ext-authz extension in these records applies to all inbound traffic, even where Consul omits it.",
      authorizers,
    ],
  },
  "exposed-paths": {
    subject: "Paths that a proxy exposes outside the mesh with `Expose`",
    consul:
      "Outbound extensions also apply to these paths. A path to the service's port uses the service's protocol. Exposed checks accept requests only from loopback addresses and from the agent's advertised address",
    rollcall:
      "No extensions apply to these paths, and each path uses its own protocol. Exposed checks also accept requests from the proxy's address",
    reason: "The agent's checks can come from the proxy's address",
    allows: [
      "These proxies' exposed checks also accept requests from the proxy's own address.",
      checksFromProxies,
    ],
    difference: [
      "The exposed paths in these records bypass extensions and use their own protocol.",
      withSetting(({ Expose }) => Expose.Checks || Expose.Paths?.length),
    ],
  },
  "gateway-health": {
    subject: "The health of mesh gateways, and of the instances that a prepared query returns",
    consul:
      "Unhealthy gateways and instances can receive traffic. Envoy sees the health of the service behind a gateway, not of the gateway itself",
    rollcall:
      "Unhealthy gateways and instances receive no traffic. A service without healthy instances has no endpoints. If all of a peer's gateways return errors, Envoy can eject them all, triggering a failover",
    reason: "Requests must not go to a gateway that has failed",
    noDetector: BY_OUTAGES,
  },
  "proxy-host-names": {
    subject: "Instances and gateways whose address is a hostname",
    consul:
      "Envoy resolves a name only to IPv4 addresses, and uses only the first of several gateways with hostnames. A terminating gateway ignores `DefaultSubset` for such instances",
    rollcall:
      "Envoy prefers IPv4 addresses, but can use IPv6. With `STRICT_DNS`, it uses all healthy gateways. `DefaultSubset` applies",
    reason: "One failed gateway must not stop all traffic",
    difference: [
      "Envoy also resolves the hostnames of these proxies and gateways to IPv6 addresses, and uses all healthy gateways.",
      (facts) => proxies((Service, Node) => hasHostName({ Node, Service }, facts))(facts),
    ],
  },
  "server-names": {
    subject: "The name that Envoy expects in an upstream's certificate",
    consul:
      "For a prepared query without instances, Envoy doesn't check the name. For a prepared query through a terminating gateway, it expects the wrong name. A terminating gateway's `SNI` can match a name of any type in the certificate",
    rollcall: "Envoy always checks the name. The `SNI` must match a DNS name in the certificate",
    reason: "A proxy must verify that it has reached the requested service",
    difference: [
      "Services behind these gateways must have the SNI as a DNS name in their certificates.",
      entries("terminating-gateway", ({ Services }) => Services?.some(({ SNI }) => SNI)),
    ],
  },
  "transparent-proxies": {
    subject: "The addresses that a transparent proxy sends into the mesh",
    consul:
      "The proxy leaves out its own service, and upstreams that have their own listener. Peers, terminating gateways and resolvers can add more addresses to a service",
    rollcall:
      "The proxy handles the virtual IP of every service that intentions permit. Only a service's own instances can add addresses to it",
    reason:
      "A peer or another service must not be able to capture traffic to addresses it doesn't own",
    difference: [
      "These transparent proxies reach the virtual IP of each service that intentions permit, but no longer the addresses that peers, terminating gateways or resolvers add.",
      transparentProxies,
    ],
  },
  "destination-ports": {
    subject: "Transparent proxy traffic to a port used by a `Destination` in `service-defaults`",
    consul:
      "On that port, the proxy can no longer reach mesh services. For HTTP, the `Host` header must be a destination address without a port. The protocol in `proxy-defaults` does not apply to the destination",
    rollcall:
      "On that port, the proxy still reaches mesh services and other hosts. For HTTP, either the IP address or the `Host` header selects the destination",
    reason: "A destination must not break other traffic on the same port",
    detectedBy: "transparent-proxies",
  },
  "ignored-settings": {
    subject:
      "These settings: `RequestTimeout` on a resolver behind a router, or behind a splitter whose targets all have a timeout; hash policies, if only an upstream's `Protocol` selects HTTP; empty header values; tracing of requests to peers; the `local` gateway mode in a peered target's `service-defaults`; HTTP/2 and keepalive toward destinations; some gateway TLS versions; a port in `Hosts` together with SDS; the default `MaxEjectionPercent` in ingress gateways; and fields in an `UpstreamConfig` block, if the registration has the same block",
    consul: "Consul accepts these settings but does not pass them to Envoy",
    rollcall: "Rollcall passes them to Envoy",
    reason: "An operator who writes a setting expects it to apply",
    allows: [
      "These gateways will start accepting TLS 1.0 or 1.1, which Consul ignores in their entries. Raise the minimum version.",
      oldTlsVersions,
    ],
    difference: [
      "Timeouts or hosts that Consul ignores in these entries will take effect.",
      ignoredSettings,
    ],
  },
  "api-gateways": {
    subject: "An API gateway rule that routes to several services",
    consul:
      "The rule becomes one route with weighted clusters. Each service's `URLRewrite` is lost, and a service with a resolver is unreachable",
    rollcall:
      "Each service gets its own route, with a `runtime_fraction` for its weight. `URLRewrite` and resolvers apply. If the rule and a service both add or both set a header, only the service's value is sent",
    reason: "Each service in a rule can have its own filters, which require a separate route",
    difference: [
      "These routes reach services with resolvers, and rewrite paths for each service.",
      entries("http-route", () => true),
    ],
  },
  "shared-clusters": {
    subject: "Several upstreams share one Envoy cluster, or a cluster has a custom name",
    consul:
      "A shared cluster uses a random upstream's settings. Listeners refer to the standard name, even if the cluster has a custom one",
    rollcall:
      "A shared cluster uses the last upstream's settings. Listeners refer to the custom name",
    reason:
      "The same settings must always produce the same configuration, and a listener must refer to a cluster that exists",
    difference: [
      "Several upstreams of these proxies share an Envoy cluster, or an upstream has a custom cluster. Make sure that upstreams sharing a cluster have the same settings.",
      sharedClusters,
    ],
  },
  "exported-services": {
    subject: "Services, gateways and listeners that have no instances or no routes",
    consul: "In most cases, Envoy gets no resources for them",
    rollcall:
      "Envoy gets empty resources for them. Mesh gateways also reach and export services that have only their sidecars registered",
    reason: "Listeners stay the same as instances come and go",
    difference: [
      "Mesh gateways will start reaching and exporting these services where intentions allow.",
      servicesWithoutInstances,
    ],
  },
  "telemetry-collector": {
    subject: "`envoy_telemetry_collector_bind_socket_dir`",
    consul:
      "The setting adds an upstream for the telemetry collector and makes Envoy send its metrics there",
    rollcall: "The setting has no effect",
    reason:
      "The collector sends the metrics to HashiCorp Cloud Platform, which Rollcall does not use",
    difference: [
      "These proxies stop sending metrics to the telemetry collector.",
      withConfig((config) => config["envoy_telemetry_collector_bind_socket_dir"]),
    ],
  },
  "bootstrap-file": {
    subject: "Envoy's bootstrap file",
    consul: "`AccessLogs` in `proxy-defaults` also configures Envoy's admin access log",
    rollcall:
      "Only `-admin-access-log-path` configures that log. The file also makes Envoy ping the agent",
    reason: "Pings let Envoy detect a lost connection to its agent",
    difference: [
      "AccessLogs in this entry no longer applies to the admin interface. Use -admin-access-log-path.",
      entries("proxy-defaults", ({ AccessLogs }) => AccessLogs?.Enabled),
    ],
  },
} satisfies Rows;
