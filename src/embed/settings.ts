/**
 * The keys of Consul's configuration files that have an effect in Rollcall.
 *
 * Generated from the table in config/keys/. To update it: `npm run generate`.
 */
export interface Settings {
  readonly acl?: {
    /** Whether to `allow` or `deny` a request that matches none of its token's rules. Only `deny` protects a cluster. Default: "allow". */
    readonly default_policy?: string;
    /** Policy to apply when a token can't be resolved because the servers or the primary datacenter are unreachable: `extend-cache` (cached tokens keep their permissions, and all others are denied), `deny` or `allow`. `async-cache` works like `extend-cache` but always refreshes cached tokens in the background. Default: "extend-cache". */
    readonly down_policy?: string;
    /** Requires `list` access to read the keys under a prefix. Default: false. */
    readonly enable_key_list_policy?: boolean;
    /** Persists tokens set through `/v1/agent/token` to `<data_dir>/acl-tokens.json`. They take precedence over the configuration. Default: false. */
    readonly enable_token_persistence?: boolean;
    /** Replicates global tokens from the primary datacenter and allows local tokens in this one. If disabled, servers resolve tokens by querying the primary datacenter. Default: false. */
    readonly enable_token_replication?: boolean;
    /** Enables access control, which limits each request to what its ACL token allows. Set this on every agent in the datacenter. Default: false. */
    readonly enabled?: boolean;
    /** How long an agent caches a token's policies. The shortest of `token_ttl`, `policy_ttl` and `role_ttl` applies. Default: "30s". */
    readonly policy_ttl?: string;
    /** How long an agent caches a token's roles. The shortest of `token_ttl`, `policy_ttl` and `role_ttl` applies. Default: "30s". */
    readonly role_ttl?: string;
    /** How long an agent caches a token's permissions before refreshing them from a server or the primary datacenter. Token changes can take this long to apply. The shortest of `token_ttl`, `policy_ttl` and `role_ttl` applies. Default: "30s". */
    readonly token_ttl?: string;
    readonly tokens?: {
      /** Token for the agent's own requests, such as updating its node in the catalog. Default: `acl.tokens.default`. */
      readonly agent?: string;
      /** Older name for `acl.tokens.agent_recovery`. */
      readonly agent_master?: string;
      /** Secret that only this agent accepts, even when the servers are unreachable. Grants write access to this agent and read access to nodes. */
      readonly agent_recovery?: string;
      /** Token used to register container services, as well as any services and checks in configuration files that don't set `token`. Default: `acl.tokens.default`. */
      readonly config_file_service_registration?: string;
      /** Token to use for requests, services and checks that don't provide their own. */
      readonly default?: string;
      /** Token used to answer DNS queries. DNS returns only the services and nodes that this token can read. Default: `acl.tokens.default`. */
      readonly dns?: string;
      /** Secret for a token with full permissions, which the leader creates if it doesn't exist. If you delete the token, it isn't recreated unless you set a new secret. */
      readonly initial_management?: string;
      /** Older name for `acl.tokens.initial_management`. */
      readonly master?: string;
      /** Token used to replicate data from other datacenters: keys (`replicate`) and, in a secondary datacenter, policies and roles (`acl = "read"`) and tokens (`acl = "write"`). Default: `acl.tokens.agent`. */
      readonly replication?: string;
    };
  };
  /** Deprecated alias for `acl.tokens.agent_recovery`. */
  readonly acl_agent_master_token?: string;
  /** Deprecated alias for `acl.tokens.agent`. */
  readonly acl_agent_token?: string;
  /** Deprecated alias for `primary_datacenter`. Enables access control unless `acl.enabled = false`. */
  readonly acl_datacenter?: string;
  /** Deprecated alias for `acl.default_policy`. Default: "allow". */
  readonly acl_default_policy?: string;
  /** Deprecated alias for `acl.down_policy`. Default: "extend-cache". */
  readonly acl_down_policy?: string;
  /** Deprecated alias for `acl.enable_key_list_policy`. Default: false. */
  readonly acl_enable_key_list_policy?: boolean;
  readonly acl_enforce_version_8?: boolean;
  /** Deprecated alias for `acl.tokens.initial_management`. */
  readonly acl_master_token?: string;
  /** Deprecated alias for `acl.tokens.replication`. Also enables `acl.enable_token_replication`. */
  readonly acl_replication_token?: string;
  /** Deprecated alias for `acl.tokens.default`. */
  readonly acl_token?: string;
  /** Deprecated alias for `acl.token_ttl`. */
  readonly acl_ttl?: string;
  readonly addresses?: {
    /** Space-separated IP addresses to bind the DNS server to. Default: `client_addr`. */
    readonly dns?: string;
    /** Space-separated IP addresses to bind `ports.grpc` to. Use `unix:///path` for a Unix socket. Default: `client_addr`. */
    readonly grpc?: string;
    /** Space-separated IP addresses to bind `ports.grpc_tls` to. Default: `client_addr`. */
    readonly grpc_tls?: string;
    /** Space-separated IP addresses to bind the HTTP API to. Use `unix:///path` for a Unix socket. Default: `client_addr`. */
    readonly http?: string;
    /** Space-separated IP addresses to bind the HTTPS API to. Default: `client_addr`. */
    readonly https?: string;
  };
  /** Address that other agents use to reach this one. Default: `bind_addr`, or one of the machine's private addresses. */
  readonly advertise_addr?: string;
  /** IPv4 address to advertise on a dual-stack machine. The catalog lists it as `lan_ipv4`. */
  readonly advertise_addr_ipv4?: string;
  /** IPv6 address to advertise on a dual-stack machine. The catalog lists it as `lan_ipv6`. */
  readonly advertise_addr_ipv6?: string;
  /** Address that agents in other datacenters use to reach this one. */
  readonly advertise_addr_wan?: string;
  /** IPv4 address that other datacenters use to reach this node. The catalog lists it as `wan_ipv4`. */
  readonly advertise_addr_wan_ipv4?: string;
  /** IPv6 address that other datacenters use to reach this node. The catalog lists it as `wan_ipv6`. */
  readonly advertise_addr_wan_ipv6?: string;
  /** How long other agents keep this client agent in their member lists after it fails. If `0s`, they use their own `reconnect_timeout`. Default: "0s". */
  readonly advertise_reconnect_timeout?: string;
  /** A second DNS domain that serves the same records as `domain`. */
  readonly alt_domain?: string;
  readonly audit?: {
    /** Logs every write and denied request as a line of JSON to the `audit.sink` files. Default: false. */
    readonly enabled?: boolean;
    /** Files to write the audit log to. Each is a block with a name of your choice. */
    readonly sink?: Readonly<Record<string, unknown>>;
  };
  readonly auto_config?: {
    readonly authorization?: {
      /** Makes the server send settings to client agents that use `auto_config` and have a valid intro token. The server needs a certificate. Set it on all servers. Default: false. */
      readonly enabled?: boolean;
      readonly static?: {
        /** An intro token's `aud` claim must contain one of these values. An empty list accepts only tokens without an audience, or any audience if `oidc_discovery_url` is set. */
        readonly bound_audiences?: readonly string[];
        /** Required value of an intro token's `iss` claim. Ignored with `oidc_discovery_url`, where `iss` must equal that URL. Default: any issuer. */
        readonly bound_issuer?: string;
        /** Filter expressions that must all match the intro token's claims. `${node}` expands to the requesting node's name, as in `value.node == "${node}"`. */
        readonly claim_assertions?: readonly string[];
        /** Maps intro token claims (the keys) to names (the values) that `claim_assertions` can reference as `value.<name>`. */
        readonly claim_mappings?: Readonly<Record<string, string>>;
        /** Clock skew to tolerate when validating an intro token's timestamps. With `oidc_discovery_url`, this doesn't apply to the expiration time. `0s` means 60 seconds. Default: "0s". */
        readonly clock_skew_leeway?: string;
        /** How long an intro token without an expiration time is valid. With `oidc_discovery_url`, these tokens are rejected. `0s` means 150 seconds. Default: "0s". */
        readonly expiration_leeway?: string;
        /** PEM-encoded CA certificate used to verify the `jwks_url` host. */
        readonly jwks_ca_cert?: string;
        /** URL of the JSON Web Key Set used to verify intro tokens. */
        readonly jwks_url?: string;
        /** Allowed signing algorithms for intro tokens. Default: all algorithms, or only `RS256` with `oidc_discovery_url`. */
        readonly jwt_supported_algs?: readonly string[];
        /** PEM-encoded public keys used to verify intro token signatures. */
        readonly jwt_validation_pub_keys?: readonly string[];
        /** Maps list-valued intro token claims (the keys) to names (the values) that `claim_assertions` can reference as `list.<name>`. */
        readonly list_claim_mappings?: Readonly<Record<string, string>>;
        /** How long before its expiration an intro token becomes valid if it has no not-before or issued-at time. `0s` means 150 seconds. Default: "0s". */
        readonly not_before_leeway?: string;
        /** PEM-encoded CA certificate used to verify the `oidc_discovery_url` host. */
        readonly oidc_discovery_ca_cert?: string;
        /** URL of the OpenID Connect issuer whose public keys are used to verify intro tokens. */
        readonly oidc_discovery_url?: string;
      };
    };
    /** DNS names to include in the `auto_config` certificate, in addition to `localhost`. */
    readonly dns_sans?: readonly string[];
    /** Makes a client agent fetch its certificate, token, gossip key and other settings from the servers. Requires `verify_outgoing`. Default: false. */
    readonly enabled?: boolean;
    /** JSON Web Token that the agent uses to prove its node's identity to the servers. The `CONSUL_INTRO_TOKEN` environment variable overrides it. */
    readonly intro_token?: string;
    /** Path to a file containing the intro token, as an alternative to `auto_config.intro_token`. */
    readonly intro_token_file?: string;
    /** IP addresses to include in the `auto_config` certificate, in addition to `127.0.0.1` and `::1`. */
    readonly ip_sans?: readonly string[];
    /** Servers to request `auto_config` settings from, each as `host` or `host:port`. */
    readonly server_addresses?: readonly string[];
  };
  readonly auto_encrypt?: {
    /** Makes the server issue certificates to client agents with `auto_encrypt.tls` and accept those certificates on port 8300. Set it on all servers. Default: false. */
    readonly allow_tls?: boolean;
    /** DNS names to include in the `auto_encrypt.tls` certificate, in addition to `localhost`. */
    readonly dns_san?: readonly string[];
    /** IP addresses to include in the `auto_encrypt.tls` certificate, in addition to `127.0.0.1` and `::1`. */
    readonly ip_san?: readonly string[];
    /** Makes a client agent obtain and renew its certificate from the servers. A manually configured certificate is used only on the HTTPS and gRPC ports. Default: false. */
    readonly tls?: boolean;
  };
  /** Reloads the configuration within 10 seconds of a change to any configuration file. Default: false. */
  readonly auto_reload_config?: boolean;
  readonly autopilot?: {
    /** Removes a failed server if at least three voters would remain. Default: true. */
    readonly cleanup_dead_servers?: boolean;
    /** How late the leader's heartbeat can be before a server is considered unhealthy. Default: "200ms". */
    readonly last_contact_threshold?: string;
    /** Number of log entries a server can lag behind the leader before it's considered unhealthy. Default: 250. */
    readonly max_trailing_logs?: number;
    /** Minimum number of voters to keep when removing failed ones. If 0, the minimum is 3, unless the removal is needed for another server to leave. Default: 0. */
    readonly min_quorum?: number;
    /** How long a new server must be healthy before it becomes a voter. Default: "10s". */
    readonly server_stabilization_time?: string;
  };
  readonly backup?: {
    /** Set this to `false` to store backups unencrypted. Otherwise, a server without a key doesn't upload to `backup.s3`. Default: true. */
    readonly encrypt?: boolean;
    /** How often the servers take a backup. Default: "1h". */
    readonly interval?: string;
    /** Directory for backups. It must be accessible only to the agent's user and group. */
    readonly path?: string;
    /** The `age` public keys (`age1…`) whose secret keys can also open the backups. */
    readonly public_keys?: readonly string[];
    /** Number of backups to keep from each server; `0` keeps all. Each backup is kept for at least this many intervals. Default: 24. */
    readonly retain?: number;
    /** Bucket for backups instead of a directory: `s3://bucket/folder?region=…&endpoint=…`. */
    readonly s3?: string;
    /** An `age` secret key (`AGE-SECRET-KEY-1…`) that encrypts the backups. Use the same key on all servers. */
    readonly secret_key?: string;
  };
  /** Address to bind to for communication between agents. Default: "0.0.0.0". */
  readonly bind_addr?: string;
  /** Lets the server elect itself leader. Use this only in a single-server datacenter. Default: false. */
  readonly bootstrap?: boolean;
  /** Number of servers to wait for before a new cluster elects a leader. Use the same value on all servers. Default: 0. */
  readonly bootstrap_expect?: number;
  /** Path to a PEM file of CA certificates used to verify other agents and clients. */
  readonly ca_file?: string;
  /** Path to a directory of trusted PEM-encoded CA certificates. Used if `ca_file` isn't set. */
  readonly ca_path?: string;
  readonly cache?: {
    /** Number of times a cached result can be refreshed in a burst before `cache.entry_fetch_rate` applies. Default: 2. */
    readonly entry_fetch_max_burst?: number;
    /** Maximum refreshes per second for each result in the agent cache. Default: no limit. Default: -1. */
    readonly entry_fetch_rate?: number;
    /** Makes a client agent save its cache and use it for this long if no servers are reachable at startup. The maximum is `72h`. Set to 0 to disable persistence. Default: "0s". */
    readonly persist?: string;
  };
  /** Path to a PEM file containing the agent's own certificate, followed by any intermediate certificates. */
  readonly cert_file?: string;
  /** Registers a health check for this node or, with `service_id`, for one of its service instances. */
  readonly check?: CheckSettings;
  /** Maximum size of a check's output, in bytes. Default: 4096. */
  readonly check_output_max_size?: number;
  /** How often to sync a check's output to the catalog while the check keeps passing, or its output changes with every run. Default: "5m". */
  readonly check_update_interval?: string;
  /** Registers several health checks, as a list of `check` blocks. */
  readonly checks?: readonly CheckSettings[];
  /** Addresses to bind the HTTP and DNS servers to, separated by spaces. Default: "127.0.0.1". */
  readonly client_addr?: string;
  readonly config_entries?: {
    /** Config entries that the primary datacenter's leader creates after an election or reload if they don't already exist. */
    readonly bootstrap?: readonly Readonly<Record<string, unknown>>[];
  };
  readonly connect?: {
    /** CA settings for a new cluster, such as `leaf_cert_ttl`. Use the API to change them later. */
    readonly ca_config?: Readonly<Record<string, unknown>>;
    /** Certificate authority (CA) for a new cluster: the built-in `consul`, or `vault` for Vault and OpenBao. Default: "consul". */
    readonly ca_provider?: string;
    /** Routes all traffic to servers in other datacenters through mesh gateways. Default: false. */
    readonly enable_mesh_gateway_wan_federation?: boolean;
    /** Enables the service mesh, so the servers issue certificates to services. Set this on all servers. By default, the mesh is enabled in the primary datacenter. Default: false. */
    readonly enabled?: boolean;
  };
  readonly containers?: {
    /** Registers containers from the local Docker or Podman engine based on their labels (see Containers). Default: false. */
    readonly enabled?: boolean;
    /** Address of the Docker or Podman engine whose containers the agent registers: `unix:///path` or `tcp://host:port`. Default: the `DOCKER_HOST` environment variable, or Docker's socket. */
    readonly host?: string;
  };
  /** Directory for data that survives a restart. Required, except with `-dev`. */
  readonly data_dir?: string;
  /** Name of the agent's datacenter. A datacenter is a group of agents on one network, with its own servers. Default: "dc1". */
  readonly datacenter?: string;
  /** Whether to `allow` or `deny` connections that match no intention. Defaults to `acl.default_policy`, which only Envoy follows when ACLs are disabled. Set this on all agents. */
  readonly default_intention_policy?: string;
  /** How long a blocking query waits for a change if the request doesn't specify `wait`. Default: "300s". */
  readonly default_query_time?: string;
  /** Disables network coordinates, so `?near=` has no effect. Default: false. */
  readonly disable_coordinates?: boolean;
  /** Prevents this server from running checks and probes for external nodes. Default: false. */
  readonly disable_external_checks?: boolean;
  /** If false, the node ID is derived from the machine ID on first start (Linux only). Default: true. */
  readonly disable_host_node_id?: boolean;
  /** Accepts request paths with unprintable characters. Default: false. */
  readonly disable_http_unprintable_char_filter?: boolean;
  /** Keeps gossip keys in memory instead of a file. Default: false. */
  readonly disable_keyring_file?: boolean;
  /** Ignores commands sent by `rollcall exec` and `consul exec`. If false, any API client can run commands. Default: true. */
  readonly disable_remote_exec?: boolean;
  /** Discards health check output and keeps only the status, so output changes don't cause catalog writes. Default: false. */
  readonly discard_check_output?: boolean;
  /** If greater than 0, any server can serve `/v1/catalog` and `/v1/health` reads from its own data, as long as it lags the leader by no more than this. Default: "0s". */
  readonly discovery_max_stale?: string;
  readonly dns_config?: {
    /** Maximum number of A and AAAA records in a response, or 0 for no limit. Default: 0. */
    readonly a_record_limit?: number;
    /** Lets any server answer DNS queries, not just the leader. Default: true. */
    readonly allow_stale?: boolean;
    /** With `dns_config.use_cache`, the age at which the agent refreshes a cached result before answering. Set to 0 for no limit. Default: "0s". */
    readonly cache_max_age?: string;
    /** Disables name compression in responses. Default: false. */
    readonly disable_compression?: boolean;
    /** Adds node metadata to DNS responses as TXT records in the additional section. Default: true. */
    readonly enable_additional_node_meta_txt?: boolean;
    /** Sets the truncated flag on shortened UDP responses, so that clients retry over TCP. Default: false. */
    readonly enable_truncate?: boolean;
    /** With `dns_config.allow_stale`, how far a server can lag behind before the agent queries the leader instead. Default: "87600h". */
    readonly max_stale?: string;
    /** TTL for node lookups, which controls how long resolvers can cache them. Default: "0s". */
    readonly node_ttl?: string;
    /** Excludes instances in the warning state from DNS responses. Critical instances are always excluded. Default: false. */
    readonly only_passing?: boolean;
    /** Order in which upstream DNS servers are queried: `sequential` or `random`. Default: "sequential". */
    readonly recursor_strategy?: string;
    /** Timeout for each query to an upstream DNS server. Default: "2s". */
    readonly recursor_timeout?: string;
    /** TTL for service lookups, keyed by service name. `*` matches all services, and `web*` matches those that start with `web`. Default: 0 seconds. */
    readonly service_ttl?: Readonly<Record<string, string>>;
    readonly soa?: {
      /** The SOA record's `expire` value: how long secondary DNS servers keep answering without a refresh, in seconds. Default: 86400. */
      readonly expire?: number;
      /** Minimum TTL in the SOA record, in seconds. Resolvers cache negative responses for this long. Default: 0. */
      readonly min_ttl?: number;
      /** The SOA record's `refresh` value: how often secondary DNS servers check for changes, in seconds. Default: 3600. */
      readonly refresh?: number;
      /** The SOA record's `retry` value: how long secondary DNS servers wait after a failed refresh, in seconds. Default: 600. */
      readonly retry?: number;
    };
    /** Maximum number of records in a UDP response. Default: 3. */
    readonly udp_answer_limit?: number;
    /** Answers queries from the agent cache, even when the servers are unreachable. Default: false. */
    readonly use_cache?: boolean;
  };
  /** DNS domain that the agent serves from the catalog, as in `web.service.consul`. Default: "consul.". */
  readonly domain?: string;
  /** Deprecated alias for `acl.enable_token_replication`. Default: false. */
  readonly enable_acl_replication?: boolean;
  /** Makes TLS health checks trust the CAs in `ca_file`, present the agent's certificate and expect the name in `server_name`. Default: false. */
  readonly enable_agent_tls_for_checks?: boolean;
  /** Merges config entry settings into this agent's proxy registrations. Default: true. */
  readonly enable_central_service_config?: boolean;
  /** Serves profiles at `/debug/pprof` even when ACLs are disabled. With ACLs enabled, profiles require `operator:read`. Default: false. */
  readonly enable_debug?: boolean;
  /** Enables script checks defined in configuration files. */
  readonly enable_local_script_checks?: boolean;
  /** Enables all script checks, including those registered through the HTTP API. This lets any API client run commands. Default: false. */
  readonly enable_script_checks?: boolean;
  /** Also sends logs to syslog, using the `logger` command. Default: false. */
  readonly enable_syslog?: boolean;
  /** Gossip encryption key: 16, 24 or 32 bytes in Base64, from `rollcall keygen`. */
  readonly encrypt?: string;
  /** Rejects unencrypted gossip. Set to false only while you roll out encryption. Default: true. */
  readonly encrypt_verify_incoming?: boolean;
  /** Encrypts outgoing gossip. Set to false only while you roll out encryption. Default: true. */
  readonly encrypt_verify_outgoing?: boolean;
  /** Networks, addresses and hostnames (including wildcards like `*.example.com`) that this server can contact to check external nodes. Loopback and link-local addresses must be listed explicitly. */
  readonly external_check_targets?: readonly string[];
  readonly gossip_lan?: {
    /** Time between gossip rounds. A shorter interval spreads membership updates faster but uses more bandwidth. Default: "200ms". */
    readonly gossip_interval?: string;
    /** Number of members that each gossip message is sent to. Default: 3. */
    readonly gossip_nodes?: number;
    /** Time between probes, each of which checks that one other member is alive. A shorter interval detects failures sooner. Default: "1s". */
    readonly probe_interval?: string;
    /** How long to wait for a probe response before asking other members to probe as well. Default: "500ms". */
    readonly probe_timeout?: string;
    /** Multiplier for how many times a message is retransmitted. The count scales with log10 of the pool size. Default: 4. */
    readonly retransmit_mult?: number;
    /** Multiplier for how long a member stays suspect before it's marked as failed. The timeout scales with log10 of the pool size. Default: 4. */
    readonly suspicion_mult?: number;
  };
  readonly gossip_wan?: {
    /** Time between gossip rounds. A shorter interval spreads membership updates faster but uses more bandwidth. Default: "500ms". */
    readonly gossip_interval?: string;
    /** Number of members that each gossip message is sent to. Default: 3. */
    readonly gossip_nodes?: number;
    /** Time between probes, each of which checks that one other member is alive. A shorter interval detects failures sooner. Default: "5s". */
    readonly probe_interval?: string;
    /** How long to wait for a probe response before asking other members to probe as well. Default: "3s". */
    readonly probe_timeout?: string;
    /** Multiplier for how many times a message is retransmitted. The count scales with log10 of the pool size. Default: 4. */
    readonly retransmit_mult?: number;
    /** Multiplier for how long a member stays suspect before it's marked as failed. The timeout scales with log10 of the pool size. Default: 6. */
    readonly suspicion_mult?: number;
  };
  readonly history?: {
    /** Key prefixes to exclude from the history. Their changes are neither recorded nor shown. */
    readonly exclude_prefixes?: readonly string[];
    /** How long a server keeps the history in its data directory. `0s` deletes the files and keeps recent changes in memory. Default: "168h". */
    readonly retention?: string;
  };
  readonly http_config?: {
    /** Networks allowed to send HTTP write requests. If empty, all networks are allowed. */
    readonly allow_write_http_from?: readonly string[];
    /** Hostnames under which browsers can use the API without a secret token, in addition to IP addresses, `localhost`, the node name and names in the cluster's DNS domain. Other clients can use any hostname. */
    readonly allowed_hosts?: readonly string[];
    /** Path prefixes to block, such as `/v1/kv`. Matching HTTP requests return 403. */
    readonly block_endpoints?: readonly string[];
    /** Maximum size of a request's headers, in bytes. Default: 1048576. */
    readonly max_header_bytes?: number;
    /** Headers to add to all HTTP responses. */
    readonly response_headers?: Readonly<Record<string, string>>;
    /** Serves HTTP requests with the `cached` parameter from the agent's cache. If false, the agent ignores that parameter. Default: true. */
    readonly use_cache?: boolean;
  };
  /** Path to the PEM-encoded private key for `cert_file`. The key must not be encrypted. */
  readonly key_file?: string;
  /** Leaves the cluster on SIGTERM. Default: true for clients, false for servers. */
  readonly leave_on_terminate?: boolean;
  readonly limits?: {
    /** Maximum number of HTTP connections per IP address. Default: 200. */
    readonly http_max_conns_per_client?: number;
    /** TLS handshake timeout for connections to the HTTPS port. Default: "5s". */
    readonly https_handshake_timeout?: string;
    /** Maximum size of a KV value, in bytes. Default: 524288. */
    readonly kv_max_value_size?: number;
    /** Number of key versions that `?versions` returns from the history. If 0, servers neither record nor show earlier values of any kind. Default: 20. */
    readonly kv_versions?: number;
    /** Memory budget for requests, replies, caches, proxies and local registrations, in bytes. If 0, the budget is a quarter of the process's memory limit. Default: 0. */
    readonly memory_max_bytes?: number;
    readonly request_limits?: {
      /** How a server handles traffic above `read_rate` and `write_rate`: `enforcing` rejects requests from the heaviest callers, `permissive` only counts those requests, and `disabled` turns rate limiting off. Each affected request is logged at the `debug` level. Default: "disabled". */
      readonly mode?: string;
      /** Number of reads this server accepts per second, including those it forwards. Bursts can use up to ten seconds' allowance. Set to -1 for no limit. Default: -1. */
      readonly read_rate?: number;
      /** Number of writes this server accepts per second, including those it forwards. Bursts can use up to ten seconds' allowance. Set to -1 for no limit. Default: -1. */
      readonly write_rate?: number;
    };
    /** How long this agent waits for a server to respond, excluding blocking queries. If `0s`, it waits as long as the connection stays up. Default: "0s". */
    readonly rpc_client_timeout?: string;
    /** How long a server waits for a new connection on port 8300 to identify its protocol before closing it. Default: "5s". */
    readonly rpc_handshake_timeout?: string;
    /** Number of calls that this agent can make to the servers in a burst before `limits.rpc_rate` applies. Default: 1000. */
    readonly rpc_max_burst?: number;
    /** Maximum number of connections to port 8300 per IP address. Default: 100. */
    readonly rpc_max_conns_per_client?: number;
    /** Rate limit for this agent's calls to the servers, per second. Requests over the limit return 429. Set to -1 for no limit. Default: -1. */
    readonly rpc_rate?: number;
    /** Storage quota, in bytes. The leader rejects new data while the estimated in-memory size of all data exceeds it. If 0, the quota is a quarter of the process's memory limit. Default: 0. */
    readonly storage_max_bytes?: number;
    /** Maximum number of services that intentions can allow a transparent proxy to reach. Default: 10000. */
    readonly transparent_proxy_max_services?: number;
    /** Maximum size of a transaction, in bytes. Default: 524288. */
    readonly txn_max_req_len?: number;
  };
  readonly locality?: {
    /** The node's region, as shown in the catalog. */
    readonly region?: string;
    /** The node's zone within its region, as shown in the catalog. */
    readonly zone?: string;
  };
  /** File to log to. A path that ends with `/` is treated as a directory. */
  readonly log_file?: string;
  /** Writes each log line as a JSON object. Default: false. */
  readonly log_json?: boolean;
  /** Minimum log level: `TRACE`, `DEBUG`, `INFO`, `WARN` or `ERR`. Default: "INFO". */
  readonly log_level?: string;
  /** Size at which the log file is rotated, in bytes, or 0 for no limit. Default: 0. */
  readonly log_rotate_bytes?: number;
  /** Age at which the log file is rotated. Default: "24h". */
  readonly log_rotate_duration?: string;
  /** Number of rotated log files to keep. Use 0 to keep all of them, or -1 to keep none. Default: 0. */
  readonly log_rotate_max_files?: number;
  /** Maximum time a blocking query waits for a change, regardless of its `wait` parameter. Default: "600s". */
  readonly max_query_time?: string;
  /** UUID of the node. Default: the ID in `<data_dir>/node-id`, generated on first start. */
  readonly node_id?: string;
  /** Node metadata, as key/value pairs. You can filter nodes by metadata with `?node-meta=`. */
  readonly node_meta?: Readonly<Record<string, string>>;
  /** Name of the node, unique in its datacenter. Default: the hostname. */
  readonly node_name?: string;
  /** Older name for `read_replica`. Default: false. */
  readonly non_voting_server?: boolean;
  readonly notify?: {
    /** Minimum number of healthy instances per service, such as `{ shop = 2 }`. Falling below the minimum is reported as critical. */
    readonly expect?: Readonly<Record<string, number>>;
    /** URL that receives a GET request every minute as long as all receivers are accepting messages, so an external monitor can alert you when the requests stop. */
    readonly heartbeat_url?: string;
    /** Webhooks that the servers use to send a message when something fails. Each is a block with a name of your choice. Applies only to servers. */
    readonly receiver?: readonly Readonly<Record<string, {
      /** The webhook URL to post messages to. Logs and reports show only its host. Required. */
      readonly url?: string;
      /** The message format: `json` (the default), `slack`, `dingtalk`, `wecom` or `feishu`. */
      readonly format?: string;
      /** Additional HTTP headers, each with a list of values, such as `{ Authorization = ["Bearer …"] }`. */
      readonly header?: Readonly<Record<string, readonly string[]>>;
      /** The minimum severity to send. `critical` (the default) sends critical problems, halted rollouts and topics whose status is unknown; `warning` adds all other warnings. */
      readonly level?: string;
      /** The `rollcall status` topics to mute for this receiver, such as `backups`. */
      readonly ignore?: readonly string[];
      /** Limits service notifications to services whose names start with one of these prefixes. Other topics aren't affected. Default: all services. */
      readonly services?: readonly string[];
      /** How long a problem must last before it is reported. Default: `15s`. */
      readonly after?: string;
      /** Includes the failing check's output in the message. Check output can contain passwords. Default: false. */
      readonly include_output?: boolean;
    }>>[];
    /** ACL token that servers use to check for problems. It needs the `rollcall status` policy. Default: the agent's default token. */
    readonly token?: string;
    /** URL that your team uses to open the web UI, such as `https://rollcall.example/ui/`. If set, messages link to the service and its runbook. */
    readonly ui_url?: string;
  };
  readonly peering?: {
    /** Allows peerings with other clusters. If false, the servers keep their stored peerings but don't connect to the peers. Default: true. */
    readonly enabled?: boolean;
  };
  readonly performance?: {
    /** How long a server keeps serving requests after leaving the cluster, giving agents time to switch to another server. Default: "5s". */
    readonly leave_drain_time?: string;
    /** Scales Raft's timeouts. Use 1 to detect leader failure fastest, or 5 for small machines. The maximum is 10. Default: 5. */
    readonly raft_multiplier?: number;
    /** How long to retry a request while there's no leader before returning an error. Default: "7s". */
    readonly rpc_hold_timeout?: string;
  };
  /** File to write the process ID to. */
  readonly pid_file?: string;
  readonly ports?: {
    /** TCP and UDP port for DNS queries. Set to -1 to disable DNS. Default: 8600. */
    readonly dns?: number;
    /** Highest port to assign to health checks exposed through a proxy with `expose { checks = true }`. Default: 21755. */
    readonly expose_max_port?: number;
    /** Lowest port to assign to health checks exposed through a proxy with `expose { checks = true }`. Default: 21500. */
    readonly expose_min_port?: number;
    /** Plaintext port that Envoy proxies fetch their configuration from, usually 8502. Set to -1 to disable it. An agent with a certificate can use this port only if `ports.grpc_tls` is also set. With `-dev`, it defaults to 8502 where allowed. Default: -1. */
    readonly grpc?: number;
    /** TLS port that Envoy proxies fetch their configuration from. Servers in peered clusters also connect to it. Set to -1 to disable it. Defaults to 8503 on servers that have a certificate or accept peers. Default: -1. */
    readonly grpc_tls?: number;
    /** Port for the HTTP API and web UI, without TLS. Set to -1 to disable it. Default: 8500. */
    readonly http?: number;
    /** Port for the HTTP API and web UI over TLS, usually 8501. Set to -1 to disable it. Default: -1. */
    readonly https?: number;
    /** TCP and UDP port for LAN gossip, which agents in a datacenter use to discover each other and detect failures. Default: 8301. */
    readonly serf_lan?: number;
    /** TCP and UDP port for WAN gossip between servers in different datacenters. Set to -1 to disable it. Default: 8302. */
    readonly serf_wan?: number;
    /** TCP port that servers use for requests from other agents and for Raft replication. Default: 8300. */
    readonly server?: number;
    /** Highest port to assign to sidecar proxies that don't specify one. Default: 21255. */
    readonly sidecar_max_port?: number;
    /** Lowest port to assign to sidecar proxies that don't specify one. If 0, every sidecar must specify its port. Default: 21000. */
    readonly sidecar_min_port?: number;
  };
  /** Datacenter that manages policies, roles and global tokens for all datacenters. Set it in every datacenter. Default: `datacenter`. */
  readonly primary_datacenter?: string;
  /** Mesh gateways that a secondary datacenter's servers use to make first contact with the primary datacenter. Each is a `host:port` or a cloud auto-join expression starting with `provider=`. */
  readonly primary_gateways?: readonly string[];
  /** Time between attempts to discover `primary_gateways` addresses from a cloud provider. Default: "30s". */
  readonly primary_gateways_interval?: string;
  /** How often a server checks whether its Raft log has enough new entries for a snapshot (`raft_snapshot_threshold`). Default: "30s". */
  readonly raft_snapshot_interval?: string;
  /** Number of new Raft log entries that triggers a snapshot, which lets the server delete older entries. Unless you set this key, a server with less than 4 MB of data takes snapshots sooner, after as few as 256 entries, so that it restarts faster. Default: 16384. */
  readonly raft_snapshot_threshold?: number;
  /** Number of log entries to keep after a snapshot, so that followers can catch up without it. Default: 10240. */
  readonly raft_trailing_logs?: number;
  /** Makes the server a read replica, which serves reads but never votes. Default: false. */
  readonly read_replica?: boolean;
  /** How long a failed member stays in the member list. Default: "72h". */
  readonly reconnect_timeout?: string;
  /** How long a failed server from another datacenter stays in the member list. Default: "72h". */
  readonly reconnect_timeout_wan?: string;
  /** Upstream DNS servers for queries outside the agent's `domain`. */
  readonly recursors?: readonly string[];
  /** Rejoins the cluster on restart, even if the agent previously left it. Default: false. */
  readonly rejoin_after_leave?: boolean;
  /** Replicates keys from other datacenters. Add one block per prefix. */
  readonly replicate?: readonly {
    /** The key prefix to replicate, such as `global/`. Must not overlap with another block's prefix. Required. */
    readonly prefix?: string;
    /** The datacenter to replicate keys from. Required. */
    readonly from?: string;
    /** Allows clients to write to replicated keys. Their writes are overwritten by the next change at the source or the next full sync. Default: false. */
    readonly writable?: boolean;
  }[];
  /** Time between `retry_join` attempts. Default: "30s". */
  readonly retry_interval?: string;
  /** Time between attempts to join other datacenters. Default: "30s". */
  readonly retry_interval_wan?: string;
  /** Agents to join, retrying until one responds. Accepts addresses, hostnames and cloud auto-join expressions. Clients also use this list to rejoin if they lose all servers. */
  readonly retry_join?: readonly string[];
  /** Servers in other datacenters to join, retrying until one responds. The server rejoins if it loses all of them. */
  readonly retry_join_wan?: readonly string[];
  /** Number of failed `retry_join` attempts before the agent exits. Set to 0 to retry forever. Default: 0. */
  readonly retry_max?: number;
  /** Number of failed `retry_join_wan` attempts before the agent exits. Set to 0 to retry forever. Default: 0. */
  readonly retry_max_wan?: number;
  /** Public keys whose certificates the agent refuses, on every port with `verify_incoming` and when it connects to others. A reload also closes their open connections. Each entry is the SHA-256 hash of a key in DER form, as 64 lowercase hexadecimal digits. Listing a CA's key doesn't revoke the certificates that it has signed. `rollcall secure remove` maintains this list. */
  readonly revoked_keys?: readonly string[];
  readonly rpc?: {
    /** Lets Consul agents subscribe to service changes on this server. Consul 1.10 and later require this unless they set `use_streaming_backend = false`. Default: true. */
    readonly enable_streaming?: boolean;
  };
  readonly segment?: string;
  readonly segments?: readonly Readonly<Record<string, unknown>>[];
  /** Address to bind LAN gossip to. Default: `bind_addr`. */
  readonly serf_lan?: string;
  /** Networks that LAN members must be in. If empty, all networks are allowed. */
  readonly serf_lan_allowed_cidrs?: readonly string[];
  /** Address to bind WAN gossip to. Default: `bind_addr`. */
  readonly serf_wan?: string;
  /** Networks that WAN members must be in. If empty, all networks are allowed. */
  readonly serf_wan_allowed_cidrs?: readonly string[];
  /** Runs the agent as a server, which stores the catalog and the KV store. Default: false. */
  readonly server?: boolean;
  /** With `enable_agent_tls_for_checks`, the name that health checks expect in their targets' certificates. Default: `node_name`. */
  readonly server_name?: string;
  /** A server that has been offline for longer than this refuses to start, since its cluster may have been replaced. A cluster's only server still starts if it has no join addresses other than its own. The minimum is `6h`. Default: "168h". */
  readonly server_rejoin_age_max?: string;
  /** Registers a service instance that runs on this node. You can repeat this block. */
  readonly service?: ServiceSettings;
  /** Registers several service instances that run on this node, as a list of `service` blocks. */
  readonly services?: readonly ServiceSettings[];
  /** Minimum TTL for new sessions. Shorter TTLs make clients renew their sessions more often. Default: "10s". */
  readonly session_ttl_min?: string;
  /** Stops on SIGINT (Ctrl-C) without leaving the cluster. Default: true for servers, false for clients. */
  readonly skip_leave_on_interrupt?: boolean;
  /** Record and log command types, from 44 to 63, to drop instead of rejecting. Later Consul versions write these types, and `migrate check` lists them. Set this on all servers and leave it in place. */
  readonly skip_record_types?: readonly number[];
  /** Agents to join at startup. If none responds, the agent keeps retrying, as with `retry_join`. */
  readonly start_join?: readonly string[];
  /** Servers in other datacenters to join at startup. If none responds, the agent keeps retrying, as with `retry_join_wan`. */
  readonly start_join_wan?: readonly string[];
  /** Syslog facility to use with `enable_syslog`: `LOCAL0` to `LOCAL7`, `DAEMON` and so on. Default: "LOCAL0". */
  readonly syslog_facility?: string;
  /** Additional node addresses to list in the catalog, keyed by tag. */
  readonly tagged_addresses?: Readonly<Record<string, string>>;
  readonly telemetry?: {
    /** Omits the hostname from gauge names. Names sent to DogStatsD never include it. Default: false. */
    readonly disable_hostname?: boolean;
    /** Sends the agent's metrics, with their labels as tags, to the DogStatsD server at this `host:port`. */
    readonly dogstatsd_addr?: string;
    /** Tags to add to all metrics for DogStatsD. */
    readonly dogstatsd_tags?: readonly string[];
    /** Includes metrics that match no `prefix_filter`. Default: true. */
    readonly filter_default?: boolean;
    /** Prefix for all metric names. Default: "consul". */
    readonly metrics_prefix?: string;
    /** Metrics to include (`+prefix`) and to exclude (`-prefix`). The longest matching prefix wins. */
    readonly prefix_filter?: readonly string[];
    /** A value above 0 enables `/v1/agent/metrics?format=prometheus`. For metrics with many label sets, any set that's idle for this long is dropped. Default: "0s". */
    readonly prometheus_retention_time?: string;
    /** Makes the leader export the `health.instances` metric, which counts each service's healthy and failing instances. This exposes all service names to any token with `agent:read`. Default: false. */
    readonly service_health?: boolean;
    /** Sends the agent's metrics over UDP to the StatsD server at this `host:port`. */
    readonly statsd_address?: string;
    /** Sends the agent's metrics over TCP to the statsite server at this `host:port`. */
    readonly statsite_address?: string;
  };
  readonly tls?: {
    readonly defaults?: {
      /** Path to a PEM file of CA certificates used to verify other agents and clients. This key applies to all connection types unless a more specific block overrides it. */
      readonly ca_file?: string;
      /** Path to a directory of trusted PEM-encoded CA certificates. Used if `ca_file` isn't set. This key applies to all connection types unless a more specific block overrides it. */
      readonly ca_path?: string;
      /** Path to a PEM file containing the agent's own certificate, followed by any intermediate certificates. This key applies to all connection types unless a more specific block overrides it. */
      readonly cert_file?: string;
      /** Path to the PEM-encoded private key for `cert_file`. The key must not be encrypted. This key applies to all connection types unless a more specific block overrides it. */
      readonly key_file?: string;
      /** Comma-separated cipher suites for TLS 1.2 and earlier. Use Go's names, such as `TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256`. This key applies to all connection types unless a more specific block overrides it. */
      readonly tls_cipher_suites?: string;
      /** Allowed TLS key exchanges, in order of preference: `X25519MLKEM768`, `X25519`, `P-256`, `P-384`, `P-521`. Default: the last four. This key applies to all connection types unless a more specific block overrides it. */
      readonly tls_ecdh_curves?: unknown;
      /** Minimum TLS version: `tls10`, `tls11`, `tls12` (the default) or `tls13`. This key applies to all connection types unless a more specific block overrides it. */
      readonly tls_min_version?: string;
      /** Requires a client certificate from a trusted CA (mTLS) on incoming connections. This key applies to all connection types unless a more specific block overrides it. Default: false. */
      readonly verify_incoming?: boolean;
      /** Connects to servers over TLS and verifies that their certificates are signed by a trusted CA. Default: false. */
      readonly verify_outgoing?: boolean;
      /** Verifies that server certificates are valid for `server.<datacenter>.<domain>`, so a client agent can't impersonate a server. Implies `verify_outgoing`. Default: false. */
      readonly verify_server_hostname?: boolean;
    };
    readonly grpc?: {
      /** Path to a PEM file of CA certificates used to verify other agents and clients. This key applies only to `ports.grpc_tls`. */
      readonly ca_file?: string;
      /** Path to a directory of trusted PEM-encoded CA certificates. Used if `ca_file` isn't set. This key applies only to `ports.grpc_tls`. */
      readonly ca_path?: string;
      /** Path to a PEM file containing the agent's own certificate, followed by any intermediate certificates. This key applies only to `ports.grpc_tls`. */
      readonly cert_file?: string;
      /** Path to the PEM-encoded private key for `cert_file`. The key must not be encrypted. This key applies only to `ports.grpc_tls`. */
      readonly key_file?: string;
      /** Comma-separated cipher suites for TLS 1.2 and earlier. Use Go's names, such as `TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256`. This key applies only to `ports.grpc_tls`. */
      readonly tls_cipher_suites?: string;
      /** Allowed TLS key exchanges, in order of preference: `X25519MLKEM768`, `X25519`, `P-256`, `P-384`, `P-521`. Default: the last four. This key applies only to `ports.grpc_tls`. */
      readonly tls_ecdh_curves?: unknown;
      /** Minimum TLS version: `tls10`, `tls11`, `tls12` (the default) or `tls13`. This key applies only to `ports.grpc_tls`. */
      readonly tls_min_version?: string;
      /** Requires TLS for gRPC, using the `auto_encrypt` or `auto_config` certificate. The agent won't start if `ports.grpc` is set without `ports.grpc_tls`. Default: false. */
      readonly use_auto_cert?: boolean;
      /** Requires a client certificate from a trusted CA (mTLS) on incoming connections. This key applies only to `ports.grpc_tls`. Default: false. */
      readonly verify_incoming?: boolean;
    };
    readonly https?: {
      /** Path to a PEM file of CA certificates used to verify other agents and clients. This key applies only to the HTTPS port. */
      readonly ca_file?: string;
      /** Path to a directory of trusted PEM-encoded CA certificates. Used if `ca_file` isn't set. This key applies only to the HTTPS port. */
      readonly ca_path?: string;
      /** Path to a PEM file containing the agent's own certificate, followed by any intermediate certificates. This key applies only to the HTTPS port. */
      readonly cert_file?: string;
      /** Path to the PEM-encoded private key for `cert_file`. The key must not be encrypted. This key applies only to the HTTPS port. */
      readonly key_file?: string;
      /** Comma-separated cipher suites for TLS 1.2 and earlier. Use Go's names, such as `TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256`. This key applies only to the HTTPS port. */
      readonly tls_cipher_suites?: string;
      /** Allowed TLS key exchanges, in order of preference: `X25519MLKEM768`, `X25519`, `P-256`, `P-384`, `P-521`. Default: the last four. This key applies only to the HTTPS port. */
      readonly tls_ecdh_curves?: unknown;
      /** Minimum TLS version: `tls10`, `tls11`, `tls12` (the default) or `tls13`. This key applies only to the HTTPS port. */
      readonly tls_min_version?: string;
      /** Requires a client certificate from a trusted CA (mTLS) on incoming connections. This key applies only to the HTTPS port. Default: false. */
      readonly verify_incoming?: boolean;
    };
    readonly internal_rpc?: {
      /** Path to a PEM file of CA certificates used to verify other agents and clients. This key applies only to port 8300. */
      readonly ca_file?: string;
      /** Path to a directory of trusted PEM-encoded CA certificates. Used if `ca_file` isn't set. This key applies only to port 8300. */
      readonly ca_path?: string;
      /** Path to a PEM file containing the agent's own certificate, followed by any intermediate certificates. This key applies only to port 8300. */
      readonly cert_file?: string;
      /** Path to the PEM-encoded private key for `cert_file`. The key must not be encrypted. This key applies only to port 8300. */
      readonly key_file?: string;
      /** Comma-separated cipher suites for TLS 1.2 and earlier. Use Go's names, such as `TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256`. This key applies only to port 8300. */
      readonly tls_cipher_suites?: string;
      /** Allowed TLS key exchanges, in order of preference: `X25519MLKEM768`, `X25519`, `P-256`, `P-384`, `P-521`. Default: the last four. This key applies only to port 8300. */
      readonly tls_ecdh_curves?: unknown;
      /** Minimum TLS version: `tls10`, `tls11`, `tls12` (the default) or `tls13`. This key applies only to port 8300. */
      readonly tls_min_version?: string;
      /** Requires a client certificate from a trusted CA (mTLS) on incoming connections. This key applies only to port 8300. Default: false. */
      readonly verify_incoming?: boolean;
      /** Connects to servers over TLS and verifies that their certificates are signed by a trusted CA. Default: false. */
      readonly verify_outgoing?: boolean;
      /** Verifies that server certificates are valid for `server.<datacenter>.<domain>`, so a client agent can't impersonate a server. Implies `verify_outgoing`. Default: false. */
      readonly verify_server_hostname?: boolean;
    };
  };
  /** Comma-separated cipher suites for TLS 1.2 and earlier. Use Go's names, such as `TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256`. */
  readonly tls_cipher_suites?: string;
  /** Minimum TLS version: `tls10`, `tls11`, `tls12` (the default) or `tls13`. */
  readonly tls_min_version?: string;
  /** Prefers the agent's cipher suite order over the client's. Default: false. */
  readonly tls_prefer_server_cipher_suites?: boolean;
  /** Makes DNS and the HTTP API return the `wan` address of nodes and services in other datacenters. Use this when their local addresses aren't routable. Default: false. */
  readonly translate_wan_addrs?: boolean;
  /** Serves the web UI on the HTTP port, under `ui_content_path`. Also enabled by `-dev`. Default: false. */
  readonly ui?: boolean;
  readonly ui_config?: {
    /** URL path to serve the web UI under. This is the newer name for `ui_content_path`. */
    readonly content_path?: string;
    /** Links from the web UI to your dashboards. Each service page links to the URL in the `service` key, with `{{Service.Name}}` and `{{Datacenter}}` filled in. */
    readonly dashboard_url_templates?: Readonly<Record<string, string>>;
    /** Serves the files in this directory instead of the built-in web UI. This is the newer name for `ui_dir`. */
    readonly dir?: string;
    /** Serves the web UI on the HTTP port. This is the newer name for `ui`. */
    readonly enabled?: boolean;
    /** Set to `prometheus` to show request rates and errors in the web UI's service topology. Requires `ui_config.metrics_proxy.base_url`. */
    readonly metrics_provider?: string;
    readonly metrics_proxy?: {
      /** Headers, such as credentials, to add to forwarded metrics queries. They're never exposed to browsers. */
      readonly add_headers?: readonly Readonly<Record<string, unknown>>[];
      /** URL that the agent forwards the web UI's metrics queries to. */
      readonly base_url?: string;
      /** Backend paths that the agent is allowed to request. Each must include the path from `base_url`. Default: `/api/v1/query` and `/api/v1/query_range` for `prometheus`, otherwise all paths. */
      readonly path_allowlist?: readonly string[];
    };
  };
  /** URL path to serve the web UI under. Default: "/ui/". */
  readonly ui_content_path?: string;
  /** Serves the files in this directory instead of the built-in web UI. Can't be combined with `ui`. */
  readonly ui_dir?: string;
  readonly unix_sockets?: {
    /** Numeric ID of the group that owns the agent's Unix sockets. Default: the agent's group. */
    readonly group?: string;
    /** File mode for the agent's Unix sockets, in octal, such as `0660`. */
    readonly mode?: string;
    /** Name or ID of the user that owns the agent's Unix sockets. Default: the agent's user. */
    readonly user?: string;
  };
  readonly usage?: {
    /** Whether a server records who uses services, keys and tokens. Setting this to `false` also deletes its existing usage data. Default: true. */
    readonly enabled?: boolean;
  };
  /** Requires TLS and a client certificate from a trusted CA (mTLS) on port 8300 and the HTTPS port. For the gRPC port, use the `tls` block. Default: false. */
  readonly verify_incoming?: boolean;
  /** Requires a client certificate from a trusted CA on the HTTPS port. Default: false. */
  readonly verify_incoming_https?: boolean;
  /** Requires TLS and a client certificate from a trusted CA on port 8300. Default: false. */
  readonly verify_incoming_rpc?: boolean;
  /** Connects to servers over TLS and verifies that their certificates are signed by a trusted CA. Default: false. */
  readonly verify_outgoing?: boolean;
  /** Verifies that server certificates are valid for `server.<datacenter>.<domain>`, so a client agent can't impersonate a server. Implies `verify_outgoing`. Default: false. */
  readonly verify_server_hostname?: boolean;
  /** Commands to run or URLs to call when watched data changes. */
  readonly watches?: readonly Readonly<Record<string, unknown>>[];
}

type ServiceSettings = {
  /** The instance's role: empty for an ordinary service, `connect-proxy` for a mesh proxy, or `mesh-gateway`, `ingress-gateway`, `terminating-gateway` or `api-gateway`. */
  readonly kind?: string;
  /** The ID of the service instance, which is unique on its node. Default: the service name. */
  readonly id?: string;
  /** The service name, shared by all of its instances and used for lookups. Required. Use only letters, digits and `-` so the name is valid in DNS. */
  readonly name?: string;
  /** Labels for the instance, such as `primary` or `v2`. Clients can filter by tag with the `tag` parameter or by looking up `TAG.NAME.service.consul`. */
  readonly tags?: readonly string[];
  /** The instance's IP address or hostname. If empty, clients use the node's address. */
  readonly address?: string;
  /** Additional addresses for the instance, keyed by a tag such as `wan` or `lan_ipv6`. With `translate_wan_addrs`, clients in other datacenters get the `wan` address. */
  readonly tagged_addresses?: Readonly<Record<string, {
    /** The instance's IP address or hostname on the network identified by the tag. */
    readonly address?: string;
    /** The instance's port at this tagged address. */
    readonly port?: number;
  }>>;
  /** Up to 64 key/value pairs describing the instance, such as its version. Keys can contain up to 128 letters, digits, hyphens and underscores, and values can be up to 512 bytes. */
  readonly meta?: Readonly<Record<string, string>>;
  /** The port that the instance listens on. If `ports` is set, this is the default port. */
  readonly port?: number;
  /** Named ports for an instance that listens on more than one. Exactly one must be the default. */
  readonly ports?: readonly {
    /** The name of the port, such as `http` or `metrics`. It must be unique within the instance. */
    readonly name?: string;
    /** The port number, which must be greater than 0. */
    readonly port?: number;
    /** If true, this port is used when a client doesn't request one by name. Exactly one port must be the default. */
    readonly default?: boolean;
  }[];
  /** The path of the Unix socket that the instance listens on, instead of an address and port. */
  readonly socket_path?: string;
  /** A health check for the agent to run on the instance. */
  readonly check?: CheckSettings;
  /** A list of health checks to run in addition to `check`. The worst status determines the instance's health. */
  readonly checks?: readonly CheckSettings[];
  /** The ACL token used to sync the instance to the catalog. It needs `service:write` on the service. When you register over HTTP, the request's token takes precedence. */
  readonly token?: string;
  /** The instance's weights in DNS SRV records, which clients can use for weighted load balancing. Default: 1 for both. */
  readonly weights?: {
    /** The instance's weight while all its checks pass, from 1 to 65535. */
    readonly passing?: number;
    /** The instance's weight while any of its service or node checks is in the warning state, from 0 to 65535. */
    readonly warning?: number;
  };
  /** If true, external tools can change the instance's tags in the catalog, and its agent adopts them. If false (the default), the agent restores its own tags. */
  readonly enable_tag_override?: boolean;
  /** Settings for a mesh proxy or gateway. Ordinary services don't need them. */
  readonly proxy?: ProxySettings;
  /** The region and zone where the instance runs. Informational only. */
  readonly locality?: {
    /** The name of the region, such as `eu-west-1`. Informational only; it doesn't affect routing. */
    readonly region?: string;
    /** The name of the zone within the region, such as `eu-west-1a`. Informational only; it doesn't affect routing. */
    readonly zone?: string;
  };
  /** How the service participates in the service mesh, which encrypts and authorizes connections between services. */
  readonly connect?: {
    /** If true, the service handles mesh certificates itself and doesn't need a proxy. Default: false. */
    readonly native?: boolean;
    /** Registers a sidecar proxy along with the service. An empty block is enough: the proxy is named `NAME-sidecar-proxy`, inherits the service's address, tags and metadata, and gets two checks and a port starting at `ports.sidecar_min_port`. The block accepts all service fields except `id`. */
    readonly sidecar_service?: {
      /** The instance's role: empty for an ordinary service, `connect-proxy` for a mesh proxy, or `mesh-gateway`, `ingress-gateway`, `terminating-gateway` or `api-gateway`. */
      readonly kind?: string;
      /** The ID of the service instance, which is unique on its node. Default: the service name. */
      readonly id?: string;
      /** The service name, shared by all of its instances and used for lookups. Required. Use only letters, digits and `-` so the name is valid in DNS. */
      readonly name?: string;
      /** Labels for the instance, such as `primary` or `v2`. Clients can filter by tag with the `tag` parameter or by looking up `TAG.NAME.service.consul`. */
      readonly tags?: readonly string[];
      /** The instance's IP address or hostname. If empty, clients use the node's address. */
      readonly address?: string;
      /** Additional addresses for the instance, keyed by a tag such as `wan` or `lan_ipv6`. With `translate_wan_addrs`, clients in other datacenters get the `wan` address. */
      readonly tagged_addresses?: Readonly<Record<string, {
        /** The instance's IP address or hostname on the network identified by the tag. */
        readonly address?: string;
        /** The instance's port at this tagged address. */
        readonly port?: number;
      }>>;
      /** Up to 64 key/value pairs describing the instance, such as its version. Keys can contain up to 128 letters, digits, hyphens and underscores, and values can be up to 512 bytes. */
      readonly meta?: Readonly<Record<string, string>>;
      /** The port that the instance listens on. If `ports` is set, this is the default port. */
      readonly port?: number;
      /** Named ports for an instance that listens on more than one. Exactly one must be the default. */
      readonly ports?: readonly {
        /** The name of the port, such as `http` or `metrics`. It must be unique within the instance. */
        readonly name?: string;
        /** The port number, which must be greater than 0. */
        readonly port?: number;
        /** If true, this port is used when a client doesn't request one by name. Exactly one port must be the default. */
        readonly default?: boolean;
      }[];
      /** The path of the Unix socket that the instance listens on, instead of an address and port. */
      readonly socket_path?: string;
      /** A health check for the agent to run on the instance. */
      readonly check?: CheckSettings;
      /** A list of health checks to run in addition to `check`. The worst status determines the instance's health. */
      readonly checks?: readonly CheckSettings[];
      /** The ACL token used to sync the instance to the catalog. It needs `service:write` on the service. When you register over HTTP, the request's token takes precedence. */
      readonly token?: string;
      /** The instance's weights in DNS SRV records, which clients can use for weighted load balancing. Default: 1 for both. */
      readonly weights?: {
        /** The instance's weight while all its checks pass, from 1 to 65535. */
        readonly passing?: number;
        /** The instance's weight while any of its service or node checks is in the warning state, from 0 to 65535. */
        readonly warning?: number;
      };
      /** If true, external tools can change the instance's tags in the catalog, and its agent adopts them. If false (the default), the agent restores its own tags. */
      readonly enable_tag_override?: boolean;
      /** Settings for a mesh proxy or gateway. Ordinary services don't need them. */
      readonly proxy?: ProxySettings;
      /** The region and zone where the instance runs. Informational only. */
      readonly locality?: {
        /** The name of the region, such as `eu-west-1`. Informational only; it doesn't affect routing. */
        readonly region?: string;
        /** The name of the zone within the region, such as `eu-west-1a`. Informational only; it doesn't affect routing. */
        readonly zone?: string;
      };
      /** A sidecar is a proxy, so it can neither be native nor have a sidecar. Leave this block out. */
      readonly connect?: {
        /** Must be false, because a proxy can't be a mesh-native service. */
        readonly native?: boolean;
        /** Must be omitted, because a sidecar can't have its own sidecar. */
        readonly sidecar_service?: Readonly<Record<string, unknown>>;
      };
    };
  };
};

type CheckSettings = {
  /** The ID of the check, which is unique on its node. Defaults to the check's name. Within a service, it defaults to `service:ID`, followed by `:1`, `:2` and so on if the service has several checks. */
  readonly id?: string;
  /** A human-readable name for the check. Required for standalone checks. Within a service, the default is `Service 'NAME' check`. */
  readonly name?: string;
  /** Free-form notes, such as what the check tests. Informational only. */
  readonly notes?: string;
  /** The ID of the local instance being checked. If empty, this is a node check, which affects every instance on the node. A check inside a service definition always belongs to that service. */
  readonly service_id?: string;
  /** The ACL token used to sync the check to the catalog. A check inside a service defaults to the service's token. When you register over HTTP, the request's token takes precedence. */
  readonly token?: string;
  /** The check's initial status: `passing`, `warning` or `critical` (the default). */
  readonly status?: string;
  /** Makes this a script check, which runs this command and its arguments without a shell. Exit code 0 is passing, 1 is a warning, and anything else is critical. The agent needs `enable_script_checks`, or `enable_local_script_checks` for checks in its configuration files. */
  readonly args?: readonly string[];
  /** Makes this an HTTP check, which requests this URL. A status from 200 to 299 is passing, 429 is a warning, and any other result is critical. */
  readonly http?: string;
  /** The headers that an HTTP check sends. Each name maps to a list of values. */
  readonly header?: Readonly<Record<string, readonly string[]>>;
  /** The request method for an HTTP check. Default: `GET`. */
  readonly method?: string;
  /** The body that an HTTP check sends with each request. Default: none. */
  readonly body?: string;
  /** The maximum check output to keep, in bytes. It can only lower the agent's `check_output_max_size`, which is also the default (4096). */
  readonly output_max_size?: number;
  /** If true, an HTTP check does not follow redirects, so a redirect is critical. Default: false. */
  readonly disable_redirects?: boolean;
  /** Makes this a TCP check, which connects to this `host:port`. The check passes if the connection is accepted, and is critical otherwise. */
  readonly tcp?: string;
  /** If true, a TCP check also requires a successful TLS handshake. Default: false. */
  readonly tcp_use_tls?: boolean;
  /** Makes this a UDP check, which sends an empty datagram to this `host:port`. The check is critical if the host is unknown or the port is reported as closed. Otherwise it passes, whether or not there's a response. */
  readonly udp?: string;
  /** The time from the end of one run to the start of the next, such as `10s`. Required for all checks except TTL and alias checks. The minimum is 1 second. */
  readonly interval?: string;
  /** Makes this a Docker check, which runs `args` inside the container with this ID or name. The agent reaches Docker at `DOCKER_HOST` or its default socket. */
  readonly docker_container_id?: string;
  /** Has no effect, because a Docker check runs `args` without a shell. Accepted for compatibility with existing definitions. */
  readonly shell?: string;
  /** Makes this a gRPC check, which calls the standard gRPC health service at `host:port`, or at `host:port/service` for one service. Only a `SERVING` response passes. */
  readonly grpc?: string;
  /** If true, a gRPC check connects with TLS. Default: false. */
  readonly grpc_use_tls?: boolean;
  /** Makes this an HTTP/2 ping check, which connects to this `host:port` and passes if the server acknowledges a PING frame. */
  readonly h2ping?: string;
  /** If false, an HTTP/2 ping check connects without TLS. Default: true. */
  readonly h2ping_use_tls?: boolean;
  /** Checks the systemd unit or Windows service with this name. A running service is passing, one that's starting or stopping is a warning, and anything else is critical. */
  readonly os_service?: string;
  /** The server name that a TLS check sends and expects in the target's certificate. Default: the target's host. */
  readonly tls_server_name?: string;
  /** If true, a TLS check skips verification of the target's certificate. Default: false. */
  readonly tls_skip_verify?: boolean;
  /** Makes this an alias check, which mirrors the worst status among this node's checks in the catalog. With `alias_service`, that instance's checks are included too. */
  readonly alias_node?: string;
  /** Makes this an alias check, which mirrors the worst check status of the instance with this ID and its node. The instance is on this agent unless `alias_node` is set. */
  readonly alias_service?: string;
  /** How long a run can take before it's stopped and treated as a failure. Default: 10 seconds; 30 seconds for script and OS service checks, and 5 minutes for Docker checks. */
  readonly timeout?: string;
  /** Makes this a TTL check with the given duration, such as `30s`. The app reports its own status, for example with `PUT /v1/agent/check/pass/ID`. The check becomes critical if no report arrives in time. Can't be combined with `interval`. */
  readonly ttl?: string;
  /** The number of consecutive successful runs required before the status changes. Warnings are treated as successes. Default: 0, so the first success takes effect. Doesn't apply to TTL or alias checks. */
  readonly success_before_passing?: number;
  /** The number of consecutive failures before the check enters the warning state. Can't exceed `failures_before_critical`, and defaults to that value, which skips the warning state. */
  readonly failures_before_warning?: number;
  /** The number of consecutive failures before the check becomes critical. Default: 0, so the first failure takes effect. Doesn't apply to TTL or alias checks. */
  readonly failures_before_critical?: number;
  /** A startup grace period during which failures are ignored, giving a slow service time to start. The first success ends the period. A TTL check's first expiry is deferred until the period is over. Default: none. */
  readonly start_period?: string;
  /** The delay before the first run of a check with an `interval`. Default: a time within the first interval, chosen so that checks don't all run at once. */
  readonly initial_delay?: string;
  /** If the check stays critical for this long, the agent deregisters its service instance and all its checks. The minimum is 1 minute, and the agent looks for these checks every 30 seconds. Default: never. */
  readonly deregister_critical_service_after?: string;
};

type ProxySettings = {
  /** The name of the service that this proxy represents in the mesh. Required for a `connect-proxy`. For a sidecar, defaults to its service's name. */
  readonly destination_service_name?: string;
  /** The ID of the local instance that this proxy represents. For a sidecar, defaults to its service's ID. */
  readonly destination_service_id?: string;
  /** The address to forward incoming connections to. Default: `127.0.0.1`. */
  readonly local_service_address?: string;
  /** The port to forward incoming connections to. For a sidecar, defaults to its service's port. */
  readonly local_service_port?: number;
  /** The path of a Unix socket to forward incoming connections to, instead of an address and port. */
  readonly local_service_socket_path?: string;
  /** How the service reaches other services. With `direct` (the default), it connects to the local ports of its upstreams. With `transparent`, firewall rules redirect all its connections to the proxy. */
  readonly mode?: string;
  /** Settings that apply when the proxy is in `transparent` mode. */
  readonly transparent_proxy?: {
    /** The port on which the proxy receives its service's redirected outbound connections. Default: 15001. */
    readonly outbound_listener_port?: number;
    /** If true, transparent proxies can dial individual instances by IP address, in addition to using the service's virtual IP. Default: false. */
    readonly dialed_directly?: boolean;
  };
  /** With `strict` (the default), the proxy accepts only clients with a mesh certificate. With `permissive`, a transparent proxy also forwards plaintext connections without enforcing intentions, if the `mesh` entry allows it. */
  readonly mutual_tls_mode?: string;
  /** Makes Envoy log each connection or request. */
  readonly access_logs?: {
    /** If true, the proxy writes a line for each request or connection. Default: false. */
    readonly enabled?: boolean;
    /** If true, the proxy doesn't log connections it rejects because they match none of its destinations. Default: false. */
    readonly disable_listener_logs?: boolean;
    /** Where the proxy writes the log: `stdout` (the default), `stderr` or `file`. */
    readonly type?: string;
    /** The path of the log file on the proxy's machine. Required when `type` is `file`, and not allowed otherwise. */
    readonly path?: string;
    /** A JSON object, as a string, that defines each line's fields using Envoy variables, such as `%START_TIME%`. Default: a JSON line with 24 common fields. */
    readonly json_format?: string;
    /** A plain text format for each line, using Envoy variables. Can't be combined with `json_format`. */
    readonly text_format?: string;
  };
  /** Extensions that modify the Envoy sidecar configuration, applied in order. Setting them requires `mesh:write`. */
  readonly envoy_extensions?: readonly Readonly<Record<string, unknown>>[];
  /** Additional proxy settings, such as `protocol`, `bind_address` and `local_connect_timeout_ms`. They override config entries. The proxy settings reference explains each key. */
  readonly config?: Readonly<Record<string, unknown>>;
  /** The services that this service calls. For each one, the proxy listens on a local port and forwards connections to a healthy instance. */
  readonly upstreams?: readonly {
    /** What `destination_name` refers to: `service` (the default) or `prepared_query`. */
    readonly destination_type?: string;
    /** Rollcall has no namespaces, so this field must be empty or `default`. */
    readonly destination_namespace?: string;
    /** The name of the service or prepared query to forward connections to. Required. */
    readonly destination_name?: string;
    /** The datacenter to look up the destination in. Default: the proxy's own datacenter. */
    readonly datacenter?: string;
    /** The IP address on which the proxy listens for connections to this upstream. Default: `127.0.0.1`. */
    readonly local_bind_address?: string;
    /** The local port that the service uses to reach this upstream. Either this field or `local_bind_socket_path` is required. */
    readonly local_bind_port?: number;
    /** Additional proxy settings for this upstream, such as `protocol`, `connect_timeout_ms`, `limits` and `passive_health_check`. The proxy settings reference explains each key. */
    readonly config?: Readonly<Record<string, unknown>>;
    /** Whether connections to other datacenters and peers pass through mesh gateways. */
    readonly mesh_gateway?: {
      /** With `local`, connections go through a mesh gateway in the caller's datacenter first. With `remote`, they go straight to a mesh gateway in the destination's datacenter. With `none`, they go straight to the instance. If empty, the mode is inherited from a broader setting, falling back to `none`. */
      readonly mode?: string;
    };
    /** The name of the peer cluster that exports the destination. Can't be combined with `datacenter`. */
    readonly destination_peer?: string;
    /** Rollcall has no admin partitions, so this field must be empty or `default`. */
    readonly destination_partition?: string;
    /** The path of a Unix socket on which the proxy listens for this upstream, instead of `local_bind_port`. */
    readonly local_bind_socket_path?: string;
    /** The file mode for `local_bind_socket_path`, in octal, such as `0600`. */
    readonly local_bind_socket_mode?: string;
    /** Named ports aren't supported in the mesh. The field is stored, but a proxy that sets it receives no configuration. */
    readonly destination_port?: string;
  }[];
  /** Whether connections to other datacenters and peers pass through mesh gateways. */
  readonly mesh_gateway?: {
    /** With `local`, connections go through a mesh gateway in the caller's datacenter first. With `remote`, they go straight to a mesh gateway in the destination's datacenter. With `none`, they go straight to the instance. If empty, the mode is inherited from a broader setting, falling back to `none`. */
    readonly mode?: string;
  };
  /** Exposes individual HTTP paths, such as health check and metrics endpoints, to clients outside the mesh. */
  readonly expose?: {
    /** If true, the agent runs the service's HTTP and gRPC checks through the proxy, on ports starting at `ports.expose_min_port`. TLS checks still run directly. Default: false. */
    readonly checks?: boolean;
    /** Has no effect, as in Consul. Each exposed path has its own `listener_port`. */
    readonly port?: number;
    /** The HTTP paths that the proxy serves without TLS or intentions, each on its own port. */
    readonly paths?: readonly {
      /** The exact HTTP path to expose, such as `/metrics`. Required. */
      readonly path?: string;
      /** The port on which the service itself serves this path. */
      readonly local_path_port?: number;
      /** The port on which the proxy serves this path. Each exposed path needs its own port. Required. */
      readonly listener_port?: number;
      /** The protocol of the exposed path: `http` (the default) or `http2`. */
      readonly protocol?: string;
    }[];
  };
};
