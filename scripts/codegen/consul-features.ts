/**
 * The endpoints, commands, flags, configuration keys and fields of Consul 1.22, community edition,
 * and some of 2.1, by the version that added them. `reference-compatibility.ts` compares them with
 * Rollcall's own tables.
 *
 * Sources: Consul's documentation, changelog and command line. Versions are those of the first
 * release with the feature.
 */

/** Names by version. */
export type Versions = Readonly<Record<string, readonly string[]>>;

/** The version of all features that the oldest supported Consul has. */
const OLDEST = "1.16 or earlier";

const words = (text: string): readonly string[] => text.trim().split(/\s+/);
const names = (text: string): readonly string[] =>
  text
    .trim()
    .split(/\s*,\s*/)
    .map((name) => name.replaceAll(/\s+/g, " "));

/** A final slash stands for a parameter. */
export const ENDPOINTS: Versions = {
  [OLDEST]: words(`
    /v1/acl/auth-method /v1/acl/auth-method/ /v1/acl/auth-methods /v1/acl/binding-rule /v1/acl/binding-rule/
    /v1/acl/binding-rules /v1/acl/bootstrap /v1/acl/login /v1/acl/logout /v1/acl/policies /v1/acl/policy
    /v1/acl/policy/ /v1/acl/policy/name/ /v1/acl/replication /v1/acl/role /v1/acl/role/ /v1/acl/role/name/
    /v1/acl/roles /v1/acl/token /v1/acl/token/ /v1/acl/token/self /v1/acl/tokens /v1/agent/check/deregister/
    /v1/agent/check/fail/ /v1/agent/check/pass/ /v1/agent/check/register /v1/agent/check/update/
    /v1/agent/check/warn/ /v1/agent/checks /v1/agent/connect/authorize /v1/agent/connect/ca/leaf/
    /v1/agent/connect/ca/roots /v1/agent/force-leave/ /v1/agent/health/service/id/
    /v1/agent/health/service/name/ /v1/agent/host /v1/agent/join/ /v1/agent/leave /v1/agent/maintenance
    /v1/agent/members /v1/agent/metrics /v1/agent/metrics/stream /v1/agent/monitor /v1/agent/reload
    /v1/agent/self /v1/agent/service/ /v1/agent/service/deregister/ /v1/agent/service/maintenance/
    /v1/agent/service/register /v1/agent/services /v1/agent/token/ /v1/agent/version /v1/catalog/connect/
    /v1/catalog/datacenters /v1/catalog/deregister /v1/catalog/gateway-services/ /v1/catalog/node-services/
    /v1/catalog/node/ /v1/catalog/nodes /v1/catalog/register /v1/catalog/service/ /v1/catalog/services
    /v1/config /v1/config/ /v1/connect/ca/configuration /v1/connect/ca/roots /v1/connect/intentions
    /v1/connect/intentions/ /v1/connect/intentions/check /v1/connect/intentions/exact
    /v1/connect/intentions/match /v1/coordinate/datacenters /v1/coordinate/node/ /v1/coordinate/nodes
    /v1/coordinate/update /v1/discovery-chain/ /v1/event/fire/ /v1/event/list /v1/health/checks/
    /v1/health/connect/ /v1/health/ingress/ /v1/health/node/ /v1/health/service/ /v1/health/state/
    /v1/internal/acl/authorize /v1/internal/federation-state/ /v1/internal/federation-states
    /v1/internal/federation-states/mesh-gateways /v1/internal/service-virtual-ip
    /v1/internal/ui/catalog-overview /v1/internal/ui/exported-services /v1/internal/ui/gateway-intentions/
    /v1/internal/ui/gateway-services-nodes/ /v1/internal/ui/metrics-proxy/ /v1/internal/ui/node/
    /v1/internal/ui/nodes /v1/internal/ui/service-topology/ /v1/internal/ui/services /v1/kv/
    /v1/operator/autopilot/configuration /v1/operator/autopilot/health /v1/operator/autopilot/state
    /v1/operator/keyring /v1/operator/raft/configuration /v1/operator/raft/peer
    /v1/operator/raft/transfer-leader /v1/operator/usage /v1/peering/ /v1/peering/establish /v1/peering/token
    /v1/peerings /v1/query /v1/query/ /v1/session/create /v1/session/destroy/ /v1/session/info/
    /v1/session/list /v1/session/node/ /v1/session/renew/ /v1/snapshot /v1/status/leader /v1/status/peers
    /v1/txn
  `),
  "1.17": words(`
    /v1/acl/templated-policies /v1/acl/templated-policy/name/ /v1/acl/templated-policy/preview/
  `),
  "1.18": words(`
    /v1/exported-services
  `),
  "1.22": words(`
    /v1/operator/utilization
  `),
  "2.1": words(`
    /v1/operator/feature/ /v1/operator/features
  `),
};

export const COMMANDS: Versions = {
  [OLDEST]: names(`
    acl auth-method create, acl auth-method delete, acl auth-method list, acl auth-method read,
    acl auth-method update, acl binding-rule create, acl binding-rule delete, acl binding-rule list,
    acl binding-rule read, acl binding-rule update, acl bootstrap, acl policy create, acl policy delete,
    acl policy list, acl policy read, acl policy update, acl role create, acl role delete, acl role list,
    acl role read, acl role update, acl set-agent-token, acl token clone, acl token create, acl token delete,
    acl token list, acl token read, acl token update, agent, catalog datacenters, catalog nodes,
    catalog services, config delete, config list, config read, config write, connect ca get-config,
    connect ca set-config, connect envoy, connect envoy pipe-bootstrap, connect expose, connect proxy,
    connect redirect-traffic, debug, event, exec, force-leave, info, intention check, intention create,
    intention delete, intention get, intention list, intention match, join, keygen, keyring, kv delete,
    kv export, kv get, kv import, kv put, leave, lock, login, logout, maint, members, monitor,
    operator autopilot get-config, operator autopilot set-config, operator autopilot state,
    operator raft list-peers, operator raft remove-peer, operator raft transfer-leader,
    operator usage instances, peering delete, peering establish, peering generate-token, peering list,
    peering read, reload, rtt, services deregister, services export, services register, snapshot inspect,
    snapshot restore, snapshot save, tls ca create, tls cert create, troubleshoot proxy,
    troubleshoot upstreams, validate, version, watch
  `),
  "1.17": names(`
    acl templated-policy list, acl templated-policy preview, acl templated-policy read,
    peering exported-services, services exported-services, troubleshoot ports, resource apply,
    resource apply-grpc, resource delete, resource delete-grpc, resource list, resource list-grpc,
    resource read, resource read-grpc
  `),
  "1.19": names(`
    snapshot decode
  `),
  "1.22": names(`
    operator utilization
  `),
  "2.1": names(`
    operator feature get, operator feature list, operator feature set
  `),
};

/** Flags of commands that are older. Newer commands have all of their flags. */
export const FLAGS: Versions = {
  [OLDEST]: names(`
    acl token read -expanded, acl token update -append-policy-id, acl token update -append-policy-name,
    acl token update -append-role-id, acl token update -append-role-name, debug -since, force-leave -wan,
    kv import -prefix, login -aws-auto-bearer-token, members -filter, services register -socket,
    snapshot inspect -format, snapshot inspect -kvdepth, snapshot inspect -kvdetails,
    snapshot inspect -kvfilter, snapshot save -append-filename, tls ca create -cluster-id,
    tls ca create -common-name
  `),
  "1.17": names(`
    acl role create -templated-policy, acl token create -templated-policy,
    acl role update -append-templated-policy, acl token update -append-templated-policy,
    acl token update -replace-templated-policy
  `),
  "1.18": names(`
    acl binding-rule create -bind-vars, watch -filter
  `),
};

/** The newer keys. Those of `OLDEST` are a selection. */
export const KEYS: Versions = {
  [OLDEST]: words(`
    acl.tokens.agent_recovery acl.tokens.config_file_service_registration acl.tokens.initial_management
    addresses.grpc_tls advertise_reconnect_timeout auto_reload_config cloud dns_config.recursor_strategy
    experiments http_config.max_header_bytes license_path limits.request_limits.mode
    limits.request_limits.read_rate limits.request_limits.write_rate limits.rpc_client_timeout partition
    peering.enabled ports.grpc_tls raft_logstore read_replica reporting rpc.enable_streaming
    server_rejoin_age_max telemetry.retry_failed_connection tls.defaults.ca_file tls.defaults.ca_path
    tls.defaults.cert_file tls.defaults.key_file tls.defaults.tls_cipher_suites tls.defaults.tls_min_version
    tls.defaults.use_auto_cert tls.defaults.verify_incoming tls.defaults.verify_outgoing
    tls.defaults.verify_server_hostname tls.grpc.ca_file tls.grpc.ca_path tls.grpc.cert_file tls.grpc.key_file
    tls.grpc.tls_cipher_suites tls.grpc.tls_min_version tls.grpc.use_auto_cert tls.grpc.verify_incoming
    tls.grpc.verify_outgoing tls.grpc.verify_server_hostname tls.https.ca_file tls.https.ca_path
    tls.https.cert_file tls.https.key_file tls.https.tls_cipher_suites tls.https.tls_min_version
    tls.https.use_auto_cert tls.https.verify_incoming tls.https.verify_outgoing
    tls.https.verify_server_hostname tls.internal_rpc.ca_file tls.internal_rpc.ca_path
    tls.internal_rpc.cert_file tls.internal_rpc.key_file tls.internal_rpc.tls_cipher_suites
    tls.internal_rpc.tls_min_version tls.internal_rpc.use_auto_cert tls.internal_rpc.verify_incoming
    tls.internal_rpc.verify_outgoing tls.internal_rpc.verify_server_hostname ui_config.content_path
    ui_config.dashboard_url_templates ui_config.dir ui_config.enabled ui_config.metrics_provider
    ui_config.metrics_provider_files ui_config.metrics_provider_options_json ui_config.metrics_proxy
    use_streaming_backend xds.update_max_per_second
  `),
  "1.17": words(`
    acl.tokens.dns locality
  `),
  "1.18": words(`
    default_intention_policy
  `),
  "1.19": words(`
    telemetry.disable_per_tenancy_usage_metrics
  `),
  "2.1": words(`
    feature_gates tls.defaults.tls_ecdh_curves
  `),
};

/** Kinds of config entries, and their newer fields. */
export const CONFIG_ENTRIES: Versions = {
  [OLDEST]: words(`
    api-gateway bound-api-gateway exported-services http-route ingress-gateway ingress-gateway.Defaults
    ingress-gateway.Listeners.Services.MaxConnections ingress-gateway.Listeners.Services.RequestHeaders
    ingress-gateway.Listeners.Services.ResponseHeaders ingress-gateway.Listeners.TLS ingress-gateway.TLS.SDS
    ingress-gateway.TLS.TLSMinVersion inline-certificate jwt-provider mesh
    mesh.AllowEnablingPermissiveMutualTLS mesh.HTTP.SanitizeXForwardedClientCert mesh.Peering mesh.TLS
    proxy-defaults proxy-defaults.AccessLogs proxy-defaults.EnvoyExtensions proxy-defaults.Mode
    proxy-defaults.TransparentProxy service-defaults service-defaults.BalanceInboundConnections
    service-defaults.Destination service-defaults.EnvoyExtensions service-defaults.LocalConnectTimeoutMs
    service-defaults.LocalRequestTimeoutMs service-defaults.MaxInboundConnections service-defaults.Mode
    service-defaults.TransparentProxy service-defaults.UpstreamConfig service-intentions
    service-intentions.JWT service-intentions.Sources.Permissions service-resolver
    service-resolver.Failover.Targets service-resolver.LoadBalancer service-resolver.RequestTimeout
    service-router service-router.Routes.Destination.IdleTimeout
    service-router.Routes.Destination.RequestHeaders service-router.Routes.Destination.ResponseHeaders
    service-router.Routes.Destination.RetryOn service-splitter service-splitter.Splits.RequestHeaders
    service-splitter.Splits.ResponseHeaders tcp-route terminating-gateway
  `),
  "1.19": words(`
    file-system-certificate
  `),
  "after 1.16": words(`
    mesh.HTTP.Incoming mesh.TLS.Incoming.ECDHCurves inference-gateway
    service-router.Routes.Match.HTTP.CaseInsensitive terminating-gateway.Services.DisableAutoHostRewrite
  `),
};

/** The names that `EnvoyExtensions` accepts. */
export const ENVOY_EXTENSIONS: Versions = {
  [OLDEST]: words(`
    builtin/aws/lambda builtin/ext-authz builtin/lua builtin/property-override builtin/wasm
  `),
  "1.17": words("builtin/otel-access-logging"),
};

/** The types of auth methods. Consul has `oidc` only in its enterprise edition. */
export const AUTH_METHODS: Versions = {
  [OLDEST]: words(`
    aws-iam jwt kubernetes
  `),
};

/** The newer fields of records. */
export const FIELDS: Versions = {
  [OLDEST]: words(`
    ACLReplicationStatus.LastErrorMessage CheckDefinition.DisableRedirects
    CheckDefinition.FailuresBeforeWarning CheckDefinition.H2PING CheckDefinition.H2PingUseTLS
    CheckDefinition.OSService CheckDefinition.TCPUseTLS CheckDefinition.TLSServerName CheckDefinition.UDP
    ConnectProxyConfig.AccessLogs ConnectProxyConfig.EnvoyExtensions ConnectProxyConfig.Mode
    ConnectProxyConfig.TransparentProxy HealthCheck.ExposedPort HealthCheck.Interval HealthCheck.PeerName
    HealthCheck.Timeout HealthCheckDefinition.DisableRedirects HealthCheckDefinition.H2PING
    HealthCheckDefinition.H2PingUseTLS HealthCheckDefinition.OSService HealthCheckDefinition.TCPUseTLS
    HealthCheckDefinition.TLSServerName HealthCheckDefinition.UDP Intention.JWT Intention.Permissions
    Intention.SourcePeer Node.PeerName NodeService.PeerName NodeService.SocketPath
    QueryDatacenterOptions.Targets ServiceDefinition.SocketPath ServiceNode.PeerName
    ServiceNode.ServiceSocketPath ServiceQuery.Peer Upstream.DestinationPeer
  `),
  "1.17": words(`
    Node.Locality NodeService.Locality ServiceNode.ServiceLocality ServiceDefinition.Locality
    ACLToken.TemplatedPolicies ACLRole.TemplatedPolicies
  `),
  "1.18": words(`
    ACLBindingRule.BindVars
  `),
  "1.21": words(`
    HealthCheckDefinition.SessionName
  `),
  "1.22": words(`
    NodeService.Ports ServiceNode.ServicePorts ServiceDefinition.Ports
  `),
  "2.0": words(`
    NodeService.AI ServiceDefinition.AI
  `),
};
