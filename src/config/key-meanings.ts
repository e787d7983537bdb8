/**
 * The meaning of each configuration key that has an effect, in one sentence, by subject. The reference in docs/ is
 * generated from it. keys.test.ts fails if one is missing.
 */
/** The parts of the `tls` block, and which connections they are for. */
const TLS_BLOCKS = [
  ["defaults", "for all kinds of connections"],
  ["internal_rpc", "for port 8300 only"],
  ["https", "for the HTTPS port only"],
  ["grpc", "for `ports.grpc_tls` only"],
] as const;
const TLS_BLOCK_KEYS = [
  "ca_file",
  "ca_path",
  "cert_file",
  "key_file",
  "tls_min_version",
  "tls_cipher_suites",
  "verify_incoming",
] as const;

/** The keys of `auto_config.authorization.static`. */
const INTRO_TOKEN_KEYS = {
  claim_assertions:
    'Filters that must select the claims of the token. `${node}` is the name of the node: `value.node == "${node}"`.',
  claim_mappings: "Claims that the filters can use, with their names: `value.<name>`.",
  list_claim_mappings: "The same for claims that are lists: `list.<name>`.",
  jwt_validation_pub_keys: "Public keys that verify the token: PEM.",
  jwks_url: "URL of a JSON Web Key Set with these keys.",
  jwks_ca_cert: "Authority of that URL's certificate: PEM.",
  oidc_discovery_url: "URL of an OpenID Connect issuer with these keys.",
  oidc_discovery_ca_cert: "Authority of that issuer's certificate: PEM.",
  bound_issuer: "Required issuer of the token.",
  bound_audiences: "The token must be for one of these audiences.",
  jwt_supported_algs:
    "Accepted signature algorithms. Default: all, and for OpenID Connect `RS256`.",
  clock_skew_leeway: "Tolerated difference between clocks. Default: 60 s.",
  expiration_leeway: "Lifetime of a token without an expiration time. Default: 150 s.",
  not_before_leeway:
    "Time before its expiration from which a token without a start time is valid. Default: 150 s.",
};

export const KEY_MEANINGS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  "The node": {
    datacenter: "Datacenter of the agent.",
    primary_datacenter:
      "Datacenter that manages the policies, roles and global tokens of all datacenters. Set it in every datacenter. Default: `datacenter`.",
    acl_datacenter:
      "Deprecated name of `primary_datacenter`. Enables access control, unless `acl.enabled = false`.",
    node_name: "Name of the node, unique in its datacenter. Default: the hostname.",
    node_id:
      "UUID of the node. Default: the one in `<data_dir>/node-id`, created at the first start.",
    disable_host_node_id:
      "If false, the first start derives the node ID from the ID of the machine (Linux only).",
    node_meta: "Metadata of the node, as key/value pairs. Select nodes by it with `?node-meta=`.",
    server: "Runs the agent as a server, which stores the catalog and the KV store.",
    bootstrap: "Lets the server elect itself leader. Only for a datacenter with a single server.",
    bootstrap_expect:
      "Number of servers to wait for before a new cluster elects a leader. Use the same value on all servers.",
    read_replica:
      "Makes the server a [read replica](servers.md#read-replicas): it answers reads, and never votes.",
    non_voting_server: "Earlier name of `read_replica`.",
    "locality.region": "Region of the node, which its record in the catalog shows.",
    "locality.zone": "Zone of the node, within its region.",
    auto_reload_config:
      "Reloads the configuration within 10 seconds after one of its files has changed.",
    data_dir: "Directory for data that survives a restart. Required, except with `-dev`.",
    rejoin_after_leave: "Rejoins the cluster at a restart even if the agent left it before.",
    leave_on_terminate:
      "Leaves the cluster on SIGTERM. Default: true for clients, false for servers.",
    skip_leave_on_interrupt:
      "Stops on SIGINT (Ctrl-C) without leaving the cluster. Default: true for servers, false for clients.",
    pid_file: "File to write the process ID to.",
  },
  "Access control": {
    "acl.enabled": "Requires tokens with permissions. Set it on all agents of a datacenter.",
    "acl.default_policy": "Decision if no rule matches: `allow` or `deny`.",
    "acl.down_policy":
      "Permissions while a token cannot be resolved, because no server or primary datacenter responds: `extend-cache` (known tokens keep theirs, others have none), `deny` or `allow`. `async-cache` is like `extend-cache`, and always refreshes known tokens in the background.",
    "acl.token_ttl":
      "How long an agent uses a token that a server, or the primary datacenter, has resolved. The shortest of `token_ttl`, `policy_ttl` and `role_ttl` applies.",
    "acl.policy_ttl": "Like `acl.token_ttl`, for policies.",
    "acl.role_ttl": "Like `acl.token_ttl`, for roles.",
    "acl.enable_key_list_policy":
      "Requires the access level `list` to read the keys under a prefix.",
    "acl.enable_token_replication":
      "Copies the global tokens of the primary datacenter to this one, and allows local tokens here. Otherwise servers ask the primary datacenter.",
    "acl.enable_token_persistence":
      "Stores tokens that `/v1/agent/token` sets in `<data_dir>/acl-tokens.json`. They take precedence over the configuration.",
    "acl.tokens.initial_management":
      "Secret of a token with all permissions, which the first leader of a new cluster creates.",
    "acl.tokens.master": "Older name of `acl.tokens.initial_management`.",
    "acl.tokens.default":
      "Token for requests without one, and for services and checks that were registered without one.",
    "acl.tokens.agent": "Token for the agent's own requests. Default: `acl.tokens.default`.",
    "acl.tokens.agent_recovery":
      "Secret that only this agent accepts, also while no server responds. Allows changes of this agent, and reading nodes.",
    "acl.tokens.agent_master": "Older name of `acl.tokens.agent_recovery`.",
    "acl.tokens.replication":
      'Token for reads from other datacenters: keys (`replicate`) and, in a secondary datacenter, policies and roles (`acl = "read"`) and tokens (`acl = "write"`). Default: `acl.tokens.agent`.',
    "acl.tokens.config_file_service_registration":
      "Token for services and checks of the configuration without one. Default: `acl.tokens.default`.",
    "acl.tokens.dns": "Token for DNS queries. Default: `acl.tokens.default`.",
    acl_token: "Deprecated name of `acl.tokens.default`.",
    acl_agent_token: "Deprecated name of `acl.tokens.agent`.",
    acl_agent_master_token: "Deprecated name of `acl.tokens.agent_recovery`.",
    acl_master_token: "Deprecated name of `acl.tokens.initial_management`.",
    acl_replication_token:
      "Deprecated name of `acl.tokens.replication`. Also enables `acl.enable_token_replication`.",
    acl_default_policy: "Deprecated name of `acl.default_policy`.",
    acl_down_policy: "Deprecated name of `acl.down_policy`.",
    acl_ttl: "Deprecated name of `acl.token_ttl`.",
    enable_acl_replication: "Deprecated name of `acl.enable_token_replication`.",
    acl_enable_key_list_policy: "Deprecated name of `acl.enable_key_list_policy`.",
  },
  "Encryption with TLS": {
    ca_file:
      "Certificates of the authorities that sign the certificates of agents and clients (PEM).",
    ca_path: "Directory with such files, if `ca_file` is not set.",
    cert_file: "The agent's certificate (PEM), followed by intermediate ones.",
    key_file: "Private key of the certificate (PEM), not encrypted.",
    verify_incoming:
      "Requires TLS with a certificate from clients of port 8300, and a certificate from those of the HTTPS port. Applies to the gRPC port only in the `tls` block.",
    verify_incoming_rpc: "Like `verify_incoming`, for port 8300 only.",
    verify_incoming_https: "Like `verify_incoming`, for the HTTPS port only.",
    verify_outgoing: "Calls servers with TLS, and verifies who signed their certificates.",
    verify_server_hostname:
      "Also verifies that the certificate is for `server.<datacenter>.<domain>`. Enables `verify_outgoing`.",
    tls_min_version: "Oldest accepted version: `tls10`, `tls11`, `tls12` (default) or `tls13`.",
    tls_cipher_suites:
      "Cipher suites of TLS 1.2 and earlier, separated by commas, with the names of Go: `TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256`.",
    tls_prefer_server_cipher_suites:
      "Selects the cipher suite in the agent's order, not in that of the client.",
    "auto_encrypt.tls":
      "The client agent gets its certificate from the servers, and renews it. It uses the configured certificate only on the HTTPS and gRPC ports.",
    "auto_encrypt.allow_tls":
      "The server issues such certificates, and accepts them on port 8300. Set it on all servers.",
    "auto_encrypt.dns_san": "DNS names of that certificate, besides `localhost`.",
    "auto_encrypt.ip_san": "IP addresses of that certificate, besides `127.0.0.1` and `::1`.",
    "auto_config.enabled":
      "The client agent gets its certificate, its token, the gossip key and further settings from the servers. Requires `verify_outgoing`.",
    "auto_config.intro_token":
      "JSON Web Token that proves the identity of the node. The environment variable `CONSUL_INTRO_TOKEN` overrides it.",
    "auto_config.intro_token_file": "File that contains this token.",
    "auto_config.server_addresses": "Addresses of servers: `host` or `host:port`.",
    "auto_config.dns_sans": "DNS names of the certificate, besides `localhost`.",
    "auto_config.ip_sans": "IP addresses of the certificate, besides `127.0.0.1` and `::1`.",
    "auto_config.authorization.enabled":
      "The server answers such requests. Requires a certificate. Set it on all servers.",
    ...Object.fromEntries(
      Object.entries(INTRO_TOKEN_KEYS).map(([key, meaning]) => [
        `auto_config.authorization.static.${key}`,
        meaning,
      ]),
    ),
    enable_agent_tls_for_checks:
      "Checks with TLS use `ca_file`, the agent's certificate and `server_name`.",
    server_name: "Name that such checks expect in certificates. Default: `node_name`.",
    ...Object.fromEntries(
      TLS_BLOCKS.flatMap(([block, of]) =>
        TLS_BLOCK_KEYS.map((key) => [`tls.${block}.${key}`, `Like \`${key}\`, ${of}.`]),
      ),
    ),
    "tls.grpc.use_auto_cert":
      "Demands TLS for gRPC with the certificate of `auto_encrypt` or `auto_config`: the agent does not start with `ports.grpc` unless `ports.grpc_tls` is set.",
    "tls.defaults.verify_outgoing": "Like `verify_outgoing`.",
    "tls.defaults.verify_server_hostname": "Like `verify_server_hostname`.",
    "tls.internal_rpc.verify_outgoing": "Like `verify_outgoing`.",
    "tls.internal_rpc.verify_server_hostname": "Like `verify_server_hostname`.",
    "ports.https": "HTTPS port, usually 8501. -1 disables HTTPS.",
    "addresses.https": "Addresses for HTTPS. Default: `client_addr`.",
    "limits.https_handshake_timeout":
      "Time for the TLS handshake of a connection to the HTTPS port.",
  },
  "Addresses and ports": {
    bind_addr: "Address to bind to for communication between agents.",
    client_addr: "Addresses to bind the HTTP and DNS servers to, separated by spaces.",
    "addresses.dns": "Addresses for DNS. Default: `client_addr`.",
    "addresses.http":
      "Addresses for HTTP. Default: `client_addr`. `unix:///path` is a Unix socket.",
    advertise_addr:
      "Address that other agents use to reach this one. Default: `bind_addr`, or a private address of the machine.",
    advertise_addr_ipv4: "IPv4 address to advertise, if the agent has addresses of both families.",
    advertise_addr_ipv6: "IPv6 address to advertise, if the agent has addresses of both families.",
    advertise_addr_wan: "Address that agents of other datacenters use to reach this one.",
    advertise_addr_wan_ipv4: "IPv4 address to advertise to other datacenters.",
    advertise_addr_wan_ipv6: "IPv6 address to advertise to other datacenters.",
    tagged_addresses: "Additional addresses of the node by tag, listed in the catalog.",
    translate_wan_addrs: "Returns WAN addresses for nodes and services in other datacenters.",
    "ports.dns": "DNS port, TCP and UDP. -1 disables DNS.",
    "ports.http": "HTTP port. -1 disables HTTP.",
    "ports.grpc":
      "Port from which Envoys get their configuration, without TLS, usually 8502. An agent with a certificate must also set `ports.grpc_tls`. Default: -1 (disabled), 8502 with `-dev` and no certificate.",
    "ports.grpc_tls":
      "The same with TLS. [Peers](peering.md) dial it too. Servers use 8503 unless it is set, if they have a certificate or accept peers.",
    "addresses.grpc":
      "Addresses for gRPC. Default: `client_addr`. `unix:///path` is a Unix socket.",
    "addresses.grpc_tls": "Addresses for gRPC with TLS. Default: `client_addr`.",
    "ports.serf_lan": "LAN gossip port, TCP and UDP.",
    "ports.serf_wan": "WAN gossip port, TCP and UDP. -1 disables WAN gossip.",
    "ports.server": "Port for RPC and Raft, TCP.",
    "ports.sidecar_min_port":
      "First port for sidecars whose definition has none. 0: their definitions must have one.",
    "ports.sidecar_max_port": "Last port for such sidecars.",
    "ports.expose_min_port":
      "First port on which proxies with `expose { checks = true }` serve checks.",
    "ports.expose_max_port": "Last port for such checks.",
    "unix_sockets.user": "Owner of Unix sockets: a name or a number.",
    "unix_sockets.group": "Group of Unix sockets: a number.",
    "unix_sockets.mode": "File mode of Unix sockets, octal.",
  },
  "Joining and gossip": {
    retry_join:
      "Agents to join, retried until one responds: addresses, names, or [machines of a cloud](cloud-auto-join.md). Clients join them again after all servers were lost.",
    retry_interval: "Time between attempts to join.",
    retry_max: "Maximum number of attempts to join; the agent then exits. 0: no limit.",
    start_join: "Agents to join once at startup. The agent exits if none responds.",
    retry_join_wan:
      "Servers of other datacenters to join, retried until one responds, and again after all of them are lost.",
    retry_interval_wan: "Time between attempts to join other datacenters.",
    retry_max_wan: "Maximum number of attempts to join other datacenters. 0: no limit.",
    primary_gateways:
      "Mesh gateways of the primary datacenter, as `host:port` or with `provider=`, through which a secondary one joins it.",
    primary_gateways_interval: "Time after which providers are asked again for `primary_gateways`.",
    "connect.enable_mesh_gateway_wan_federation":
      "Reaches the servers of other datacenters only through mesh gateways.",
    start_join_wan: "Servers of other datacenters to join once at startup.",
    encrypt: "Gossip encryption key: 16, 24 or 32 bytes in Base64, from `rollcall keygen`.",
    encrypt_verify_incoming:
      "Rejects unencrypted gossip. Set to false only while you roll out encryption.",
    encrypt_verify_outgoing:
      "Encrypts outgoing gossip. Set to false only while you roll out encryption.",
    disable_keyring_file: "Keeps gossip keys in memory instead of a file.",
    serf_lan: "Address to bind LAN gossip to. Default: `bind_addr`.",
    serf_wan: "Address to bind WAN gossip to. Default: `bind_addr`.",
    serf_lan_allowed_cidrs: "Networks that LAN members must be in. Empty: all networks.",
    serf_wan_allowed_cidrs: "Networks that WAN members must be in. Empty: all networks.",
    reconnect_timeout: "Time until a failed member is removed from the member list.",
    reconnect_timeout_wan: "Time until a failed server of another datacenter is removed.",
    advertise_reconnect_timeout:
      "Time until other agents remove this client after it failed. 0s: their `reconnect_timeout`.",
    disable_coordinates: "Disables network coordinates. `?near=` then has no effect.",
    ...gossipMeanings("gossip_lan"),
    ...gossipMeanings("gossip_wan"),
  },
  Servers: {
    "performance.raft_multiplier":
      "Multiplies Raft's timeouts. 1 detects a failed leader fastest, 5 suits small machines, 10 is the maximum.",
    "rpc.enable_streaming":
      "Whether a server accepts subscriptions to services. Consul agents since 1.10 need them, unless they have `use_streaming_backend = false`.",
    "performance.rpc_hold_timeout": "Time that an RPC waits for a leader before it fails.",
    "performance.leave_drain_time": "Time that a server continues to respond after it left.",
    server_rejoin_age_max:
      "A server that was stopped for longer does not start, since its cluster may have been replaced. At least `6h`.",
    "limits.rpc_rate":
      "Calls that this agent makes to the servers in a second. Further requests fail with status 429. -1: no limit.",
    "limits.rpc_max_burst": "Calls that `limits.rpc_rate` allows at once.",
    "limits.rpc_client_timeout":
      "Time for a server to respond to this agent, except for blocking queries. 0s: no limit while the connection works.",
    raft_snapshot_threshold: "Number of new log entries that trigger a snapshot.",
    raft_snapshot_interval: "Time between checks of `raft_snapshot_threshold`.",
    raft_trailing_logs:
      "Number of log entries to keep after a snapshot, so that followers can catch up without it.",
    "autopilot.cleanup_dead_servers": "Removes failed servers when a new server joins.",
    "autopilot.last_contact_threshold":
      "Maximum time without contact to the leader for a healthy server.",
    "autopilot.max_trailing_logs":
      "Maximum number of log entries that a healthy server is behind the leader.",
    "autopilot.min_quorum": "Failed servers are removed only while more servers than this remain.",
    "autopilot.server_stabilization_time":
      "Time that a new server must be healthy before it becomes a voter.",
    replicate:
      "KV prefixes to copy from other datacenters: blocks with `prefix`, `from`, `writable`.",
    "containers.enabled":
      "Registers the containers of the local Docker or Podman engine by their labels ([Containers](containers.md)).",
    "containers.host":
      "Address of the engine, `unix:///path` or `tcp://host:port`. Default: the environment variable `DOCKER_HOST`, or Docker's socket.",
    "backup.interval": "Time between two backups by the leader ([Backups](backups.md)).",
    "backup.retain": "Number of backups to keep from each server; `0` keeps all.",
    "backup.path": "Directory for backups. Only the agent's user and group may have access to it.",
    "backup.s3":
      "Bucket for backups instead of a directory: `s3://bucket/folder?region=…&endpoint=…`.",
    "limits.rpc_handshake_timeout": "Time for a new connection to send its protocol byte.",
    "limits.rpc_max_conns_per_client": "Maximum number of connections to port 8300 per IP address.",
    "limits.request_limits.mode":
      "`enforcing` refuses requests above the limits, `permissive` only counts them, `disabled` ignores the limits. The log level `debug` shows each.",
    "limits.request_limits.read_rate":
      "Reads that this server accepts in a second, including those that it forwards. A burst can have as many as ten seconds. -1: no limit.",
    "limits.request_limits.write_rate": "The same for writes.",
  },
  DNS: {
    domain: "Domain of DNS queries that the agent answers.",
    alt_domain: "Alternative domain.",
    recursors: "Upstream DNS servers for all other domains.",
    "dns_config.allow_stale": "Lets any server answer DNS queries, not only the leader.",
    "dns_config.max_stale": "Maximum age of a stale result. Older ones are read from the leader.",
    "dns_config.use_cache":
      "Answers from the [agent cache](agent-cache.md), also while no server responds.",
    "dns_config.cache_max_age": "Maximum age of a result from the agent cache. 0: no limit.",
    "dns_config.node_ttl": "TTL of node lookups.",
    "dns_config.service_ttl":
      "TTL of service lookups by service name. `*` matches all services, `web*` a prefix.",
    "dns_config.only_passing": "Excludes instances with warning checks, not only critical ones.",
    "dns_config.a_record_limit": "Maximum number of A and AAAA records in a response. 0: no limit.",
    "dns_config.udp_answer_limit": "Maximum number of records in a UDP response.",
    "dns_config.enable_truncate":
      "Sets the truncated flag on shortened UDP responses, so that clients retry over TCP.",
    "dns_config.disable_compression": "Disables compression of names in responses.",
    "dns_config.enable_additional_node_meta_txt": "Adds a node's metadata as TXT records.",
    "dns_config.recursor_timeout": "Timeout of a query to one upstream DNS server.",
    "dns_config.recursor_strategy":
      "Order in which upstream DNS servers are queried: `sequential` or `random`.",
    "dns_config.soa.refresh": "Refresh interval in the SOA record, in seconds.",
    "dns_config.soa.retry": "Retry interval in the SOA record, in seconds.",
    "dns_config.soa.expire": "Expiry in the SOA record, in seconds.",
    "dns_config.soa.min_ttl":
      "Minimum TTL in the SOA record, in seconds. Resolvers cache negative responses for this time.",
  },
  "HTTP, keys and queries": {
    "http_config.block_endpoints": "Path prefixes of HTTP endpoints to block.",
    "http_config.response_headers": "Headers to add to all HTTP responses.",
    "http_config.allow_write_http_from":
      "Networks that may send HTTP requests that write. Empty: all networks.",
    "http_config.allowed_hosts":
      "Host names that are accepted in addition to `localhost` and the node's name: in writes from web pages, and in requests to a loopback address.",
    api_compatibility:
      "The HTTP API that the agent follows: that of the latest Consul (`current`), or that of Consul 1.8 (`1.8`). [The differences](http-api.md#compatibility).",
    "http_config.use_cache": "Enables `?cached` in HTTP requests.",
    "cache.entry_fetch_rate":
      "Maximum refreshes per second of each result in the [agent cache](agent-cache.md). Default: no limit.",
    "cache.entry_fetch_max_burst": "Refreshes that can exceed `cache.entry_fetch_rate` at once.",
    "http_config.max_header_bytes": "Maximum size of a request's headers, in bytes.",
    disable_http_unprintable_char_filter: "Accepts request paths with unprintable characters.",
    default_query_time: "Default wait time of a blocking query.",
    max_query_time: "Maximum wait time of a blocking query.",
    discovery_max_stale:
      "Maximum age of service discovery results. Above 0, any server may answer.",
    session_ttl_min: "Minimum TTL of a session.",
    "limits.http_max_conns_per_client": "Maximum number of HTTP connections per IP address.",
    "limits.transparent_proxy_max_services":
      "Maximum number of services that intentions may permit a transparent proxy to reach.",
    "limits.kv_max_value_size": "Maximum size of a KV value, in bytes.",
    "limits.kv_versions":
      "Versions of each key that servers keep in memory (32 MB in all), for the history in the web UI. 0 keeps none.",
    "limits.storage_max_bytes":
      "Estimated memory of the data above which the leader refuses to add more, in bytes. 0: a quarter of the memory limit of the process.",
    "limits.memory_max_bytes":
      "Memory for requests, replies, caches, proxies and local registrations, in bytes. 0: a quarter of the memory limit of the process.",
    "limits.txn_max_req_len": "Maximum size of a transaction, in bytes.",
  },
  "Services and checks": {
    service: "A service of this node. May occur more than once.",
    services: "A list of services.",
    check: "A check of this node, or of one of its services (`service_id`).",
    checks: "A list of checks.",
    "config_entries.bootstrap":
      "Config entries that the leader of the primary datacenter creates if they do not exist, after its election and after a reload.",
    watches: "Programs to run, or URLs to call, when the watched data changes.",
    enable_local_script_checks: "Enables script checks that are defined in configuration files.",
    enable_script_checks:
      "Enables all script checks, also from the HTTP API. Every client of the API can then run programs.",
    default_intention_policy:
      "Decision about connections to which no intention applies: `allow` or `deny`. Default: `acl.default_policy`, which only Envoy follows without ACLs. Set it on all agents.",
    enable_central_service_config:
      "Adds the settings of config entries to the registrations of this agent's proxies.",
    check_update_interval:
      "Interval for updating a check's output in the catalog while its status does not change.",
    check_output_max_size: "Maximum size of a check's output, in bytes.",
    discard_check_output: "Discards the output of checks.",
    disable_external_checks:
      "Keeps this server from running the checks and probes of [external nodes](external-nodes.md).",
    disable_remote_exec:
      "Ignores the commands of `rollcall exec` and `consul exec`. If false, every client of the API can run programs.",
  },
  "Web UI": {
    ui: "Serves the web UI below `ui_content_path`. Default: only with `-dev`.",
    ui_dir: "Serves another UI from this directory instead. Cannot be combined with `ui`.",
    ui_content_path: "Path of the web UI.",
    "ui_config.enabled": "Newer name of `ui`.",
    "ui_config.dir": "Newer name of `ui_dir`.",
    "ui_config.content_path": "Newer name of `ui_content_path`.",
    "ui_config.dashboard_url_templates":
      "The URL `service` is linked on the page of each service. It can contain `{{Service.Name}}` and `{{Datacenter}}`.",
    "ui_config.metrics_provider":
      "With `prometheus` and a proxy, the topology of a service shows rates and errors.",
    "ui_config.metrics_proxy.base_url":
      "The agent forwards the metrics queries of the web UI to this URL.",
    "ui_config.metrics_proxy.add_headers":
      "The `name` and `value` of each header that the agent adds to these queries. Browsers do not see them.",
    "ui_config.metrics_proxy.path_allowlist":
      "The only paths of the backend that the agent requests, each with the path of `base_url`. Default: `/api/v1/query` and `/api/v1/query_range` for `prometheus`, otherwise all.",
  },
  "Logs and metrics": {
    log_level: "`TRACE`, `DEBUG`, `INFO`, `WARN` or `ERR`.",
    log_json: "Writes each log line as a JSON object.",
    log_file: "File to log to. A path that ends with `/` is a directory.",
    log_rotate_bytes: "Size at which the log file is rotated. 0: no limit.",
    log_rotate_duration: "Age at which the log file is rotated.",
    log_rotate_max_files: "Number of rotated log files to keep. 0: all, -1: none.",
    "audit.enabled":
      "Writes a JSON line for each write and each denied request to the files of `audit.sink`.",
    "audit.sink":
      "Files of the audit log, by name: `path`, `rotate_bytes`, `rotate_duration` (default: `24h`) and `rotate_max_files`, like those of `log_file`.",
    enable_debug:
      "Serves profiles at `/debug/pprof` also without ACLs. With ACLs, they need `operator:read`.",
    enable_syslog: "Also sends the log to syslog, with the program `logger`.",
    syslog_facility: "Syslog facility: `LOCAL0` to `LOCAL7`, `DAEMON` and so on.",
    "telemetry.prometheus_retention_time":
      "A value above 0 enables `/v1/agent/metrics?format=prometheus`. A metric with many label sets loses those that are idle for this long.",
    "telemetry.metrics_prefix": "Prefix of all metric names.",
    "telemetry.disable_hostname": "Omits the hostname from the names of gauges.",
    "telemetry.prefix_filter":
      "Metrics to include (`+prefix`) and to exclude (`-prefix`). The longest matching prefix wins.",
    "telemetry.filter_default": "Includes metrics that match no `prefix_filter`.",
    "telemetry.statsd_address": "`host:port` of a StatsD server.",
    "telemetry.statsite_address": "`host:port` of a statsite server.",
    "telemetry.dogstatsd_addr": "`host:port` of a DogStatsD server.",
    "telemetry.dogstatsd_tags": "Tags to add to all metrics for DogStatsD.",
  },
  "Service mesh": {
    "peering.enabled":
      "Allows [peerings](peering.md) with other clusters. Without it, servers keep stored peerings, but open no streams.",
    "connect.enabled":
      "Servers issue certificates for services. Set it on all servers. Default: true in the primary datacenter, unless `api_compatibility` is `1.8`.",
    "connect.ca_provider":
      "The certificate authority of a new cluster: the built-in `consul`, or `vault` for Vault and OpenBao.",
    "connect.ca_config":
      "Settings of the certificate authority of a new cluster, such as `leaf_cert_ttl`. Later changes need the API.",
  },
};

function gossipMeanings(pool: string): Readonly<Record<string, string>> {
  return {
    [`${pool}.gossip_interval`]: "Time between gossip messages.",
    [`${pool}.gossip_nodes`]: "Number of members that each gossip message is sent to.",
    [`${pool}.probe_interval`]: "Time between probes of other members.",
    [`${pool}.probe_timeout`]:
      "Time to wait for a response to a probe before other members probe too.",
    [`${pool}.retransmit_mult`]:
      "Multiplier for the number of retransmissions of a message, which grows with log10 of the pool's size.",
    [`${pool}.suspicion_mult`]:
      "Multiplier for the time until a suspect member is marked as failed, which grows with log10 of the pool's size.",
  };
}
