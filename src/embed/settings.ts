/**
 * The keys of Consul's configuration files that have an effect in Rollcall.
 *
 * Generated from the table in config/keys/. To update it: `npm run generate`.
 */
export interface Settings {
  readonly acl?: {
    /** Decides about a request to which no rule of its token applies: `allow` or `deny`. Only `deny` protects a cluster. Default: "allow". */
    readonly default_policy?: string;
    /** Permissions while a token cannot be resolved, because no server or primary datacenter responds: `extend-cache` (known tokens keep theirs, others have none), `deny` or `allow`. `async-cache` is like `extend-cache`, and always refreshes known tokens in the background. Default: "extend-cache". */
    readonly down_policy?: string;
    /** Requires the access level `list` to read the keys under a prefix. Default: false. */
    readonly enable_key_list_policy?: boolean;
    /** Stores tokens that `/v1/agent/token` sets in `<data_dir>/acl-tokens.json`. They take precedence over the configuration. Default: false. */
    readonly enable_token_persistence?: boolean;
    /** Copies the global tokens of the primary datacenter to this one, and allows local tokens here. Otherwise servers ask the primary datacenter. Default: false. */
    readonly enable_token_replication?: boolean;
    /** Enables access control: each request may then do only what its ACL token permits. Set it on all agents of a datacenter. Default: false. */
    readonly enabled?: boolean;
    /** How long an agent uses the policies of a token before it asks a server again. The shortest of `token_ttl`, `policy_ttl` and `role_ttl` applies. Default: "30s". */
    readonly policy_ttl?: string;
    /** How long an agent uses the roles of a token before it asks a server again. The shortest of `token_ttl`, `policy_ttl` and `role_ttl` applies. Default: "30s". */
    readonly role_ttl?: string;
    /** How long an agent uses the permissions of a token before it asks a server, or the primary datacenter, again. A change of the token can take this long to apply. The shortest of `token_ttl`, `policy_ttl` and `role_ttl` applies. Default: "30s". */
    readonly token_ttl?: string;
    readonly tokens?: {
      /** Token for the agent's own requests, such as updating its node in the catalog. Default: `acl.tokens.default`. */
      readonly agent?: string;
      /** Older name of `acl.tokens.agent_recovery`. */
      readonly agent_master?: string;
      /** Secret that only this agent accepts, also while no server responds. Allows changes of this agent, and reading nodes. */
      readonly agent_recovery?: string;
      /** Token with which the agent registers the services of containers, and those services and checks in its configuration files that have no `token`. Default: `acl.tokens.default`. */
      readonly config_file_service_registration?: string;
      /** Token for requests without one, and for services and checks that were registered without one. */
      readonly default?: string;
      /** Token with which the agent answers DNS queries. DNS returns only the services and nodes that this token may read. Default: `acl.tokens.default`. */
      readonly dns?: string;
      /** Secret of a token with all permissions, which the leader creates if it is missing. After this token was deleted, only a new secret gets a token. */
      readonly initial_management?: string;
      /** Older name of `acl.tokens.initial_management`. */
      readonly master?: string;
      /** Token for reads from other datacenters: keys (`replicate`) and, in a secondary datacenter, policies and roles (`acl = "read"`) and tokens (`acl = "write"`). Default: `acl.tokens.agent`. */
      readonly replication?: string;
    };
  };
  /** Deprecated name of `acl.tokens.agent_recovery`. */
  readonly acl_agent_master_token?: string;
  /** Deprecated name of `acl.tokens.agent`. */
  readonly acl_agent_token?: string;
  /** Deprecated name of `primary_datacenter`. Enables access control, unless `acl.enabled = false`. */
  readonly acl_datacenter?: string;
  /** Deprecated name of `acl.default_policy`. Default: "allow". */
  readonly acl_default_policy?: string;
  /** Deprecated name of `acl.down_policy`. Default: "extend-cache". */
  readonly acl_down_policy?: string;
  /** Deprecated name of `acl.enable_key_list_policy`. Default: false. */
  readonly acl_enable_key_list_policy?: boolean;
  readonly acl_enforce_version_8?: boolean;
  /** Deprecated name of `acl.tokens.initial_management`. */
  readonly acl_master_token?: string;
  /** Deprecated name of `acl.tokens.replication`. Also enables `acl.enable_token_replication`. */
  readonly acl_replication_token?: string;
  /** Deprecated name of `acl.tokens.default`. */
  readonly acl_token?: string;
  /** Deprecated name of `acl.token_ttl`. */
  readonly acl_ttl?: string;
  readonly addresses?: {
    /** IP addresses on which the agent answers DNS queries, separated by spaces. Default: `client_addr`. */
    readonly dns?: string;
    /** IP addresses on which the agent listens at `ports.grpc`, separated by spaces. `unix:///path` is a Unix socket. Default: `client_addr`. */
    readonly grpc?: string;
    /** IP addresses on which the agent listens at `ports.grpc_tls`, separated by spaces. Default: `client_addr`. */
    readonly grpc_tls?: string;
    /** IP addresses on which the agent serves the HTTP API, separated by spaces. `unix:///path` is a Unix socket. Default: `client_addr`. */
    readonly http?: string;
    /** IP addresses on which the agent serves the HTTP API with TLS, separated by spaces. Default: `client_addr`. */
    readonly https?: string;
  };
  /** Address that other agents use to reach this one. Default: `bind_addr`, or a private address of the machine. */
  readonly advertise_addr?: string;
  /** IPv4 address that the catalog lists for this node as `lan_ipv4`, if the machine has both an IPv4 and an IPv6 address. */
  readonly advertise_addr_ipv4?: string;
  /** IPv6 address that the catalog lists for this node as `lan_ipv6`, if the machine has both an IPv4 and an IPv6 address. */
  readonly advertise_addr_ipv6?: string;
  /** Address that agents of other datacenters use to reach this one. */
  readonly advertise_addr_wan?: string;
  /** IPv4 address at which other datacenters reach this node. The catalog lists it as `wan_ipv4`. */
  readonly advertise_addr_wan_ipv4?: string;
  /** IPv6 address at which other datacenters reach this node. The catalog lists it as `wan_ipv6`. */
  readonly advertise_addr_wan_ipv6?: string;
  /** Time after a failure of this client agent until the other agents remove it from their member lists. With `0s`, they use their own `reconnect_timeout`. Default: "0s". */
  readonly advertise_reconnect_timeout?: string;
  /** A second DNS domain under which the agent answers the same queries as under `domain`. */
  readonly alt_domain?: string;
  readonly audit?: {
    /** Writes a JSON line for each write and each denied request to the files of `audit.sink`. Default: false. */
    readonly enabled?: boolean;
    /** The files to which the agent writes the audit log. Each is a block with a name of your choice. */
    readonly sink?: Readonly<Record<string, unknown>>;
  };
  readonly auto_config?: {
    readonly authorization?: {
      /** Makes the server send settings to client agents that use `auto_config` and have a valid intro token. The server needs a certificate. Set it on all servers. Default: false. */
      readonly enabled?: boolean;
      readonly static?: {
        /** The claim `aud` of an intro token must contain one of these values. If the list is empty, the server accepts only intro tokens that name no audience, but with `oidc_discovery_url` it accepts any audience. */
        readonly bound_audiences?: readonly string[];
        /** The value that the claim `iss` of an intro token must have. It has no effect with `oidc_discovery_url`, because `iss` must then equal that URL. Default: any issuer. */
        readonly bound_issuer?: string;
        /** Filter expressions that the claims of an intro token must all match. `${node}` stands for the name of the requesting node, as in `value.node == "${node}"`. */
        readonly claim_assertions?: readonly string[];
        /** Gives names to the claims of an intro token, so that `claim_assertions` can use each as `value.<name>`. The key is the claim, and the value is the name. */
        readonly claim_mappings?: Readonly<Record<string, string>>;
        /** The difference between clocks that the server tolerates when it checks the times in an intro token. With `oidc_discovery_url`, it does not apply to the expiration time. `0s` stands for 60 seconds. Default: "0s". */
        readonly clock_skew_leeway?: string;
        /** How long an intro token without an expiration time is valid. With `oidc_discovery_url`, the server refuses such a token. `0s` stands for 150 seconds. Default: "0s". */
        readonly expiration_leeway?: string;
        /** The certificate authority, as PEM text, with which the server verifies the host of `jwks_url`. */
        readonly jwks_ca_cert?: string;
        /** URL of a JSON Web Key Set with the public keys that verify intro tokens. */
        readonly jwks_url?: string;
        /** The algorithms with which an intro token may be signed. Default: all, and with `oidc_discovery_url` only `RS256`. */
        readonly jwt_supported_algs?: readonly string[];
        /** The public keys, as PEM texts, with which the server verifies the signature of an intro token. */
        readonly jwt_validation_pub_keys?: readonly string[];
        /** Gives names to those claims of an intro token that are lists, so that `claim_assertions` can use each as `list.<name>`. The key is the claim, and the value is the name. */
        readonly list_claim_mappings?: Readonly<Record<string, string>>;
        /** How long before its expiration an intro token without a start time and without a time of issue becomes valid. `0s` stands for 150 seconds. Default: "0s". */
        readonly not_before_leeway?: string;
        /** The certificate authority, as PEM text, with which the server verifies the host of `oidc_discovery_url`. */
        readonly oidc_discovery_ca_cert?: string;
        /** URL of an OpenID Connect issuer that publishes the public keys that verify intro tokens. */
        readonly oidc_discovery_url?: string;
      };
    };
    /** DNS names to include, besides `localhost`, in the certificate that the agent gets with `auto_config`. */
    readonly dns_sans?: readonly string[];
    /** The client agent gets its certificate, its token, the gossip key and further settings from the servers. Requires `verify_outgoing`. Default: false. */
    readonly enabled?: boolean;
    /** The intro token: a JSON Web Token with which the agent proves the identity of its node to the servers. The environment variable `CONSUL_INTRO_TOKEN` overrides it. */
    readonly intro_token?: string;
    /** Path of a file that contains the intro token, in place of `auto_config.intro_token`. */
    readonly intro_token_file?: string;
    /** IP addresses to include, besides `127.0.0.1` and `::1`, in the certificate that the agent gets with `auto_config`. */
    readonly ip_sans?: readonly string[];
    /** The servers that the agent asks for its settings with `auto_config`, each as `host` or `host:port`. */
    readonly server_addresses?: readonly string[];
  };
  readonly auto_encrypt?: {
    /** Makes the server issue certificates to client agents with `auto_encrypt.tls`, and accept those certificates on port 8300. Set it on all servers. Default: false. */
    readonly allow_tls?: boolean;
    /** DNS names to include, besides `localhost`, in the certificate that the agent gets with `auto_encrypt.tls`. */
    readonly dns_san?: readonly string[];
    /** IP addresses to include, besides `127.0.0.1` and `::1`, in the certificate that the agent gets with `auto_encrypt.tls`. */
    readonly ip_san?: readonly string[];
    /** The client agent gets its certificate from the servers, and renews it. It uses the configured certificate only on the HTTPS and gRPC ports. Default: false. */
    readonly tls?: boolean;
  };
  /** Reloads the configuration within 10 seconds after one of its files has changed. Default: false. */
  readonly auto_reload_config?: boolean;
  readonly autopilot?: {
    /** Removes failed servers when a new server joins. Default: true. */
    readonly cleanup_dead_servers?: boolean;
    /** Maximum time by which the next heartbeat of the leader may be late at a healthy server. Default: "200ms". */
    readonly last_contact_threshold?: string;
    /** Maximum number of log entries that a healthy server is behind the leader. Default: 250. */
    readonly max_trailing_logs?: number;
    /** Failed voters are removed only while this many voters remain. 0 means 3, unless a server that leaves needs the removal. Default: 0. */
    readonly min_quorum?: number;
    /** Time that a new server must be healthy before it becomes a voter. Default: "10s". */
    readonly server_stabilization_time?: string;
  };
  readonly backup?: {
    /** Time between two backups by the leader (Backups). Default: "1h". */
    readonly interval?: string;
    /** Directory for backups. Only the agent's user and group may have access to it. */
    readonly path?: string;
    /** Number of backups to keep from each server; `0` keeps all. Each backup stays for at least this many intervals. Default: 24. */
    readonly retain?: number;
    /** Bucket for backups instead of a directory: `s3://bucket/folder?region=…&endpoint=…`. */
    readonly s3?: string;
  };
  /** Address to bind to for communication between agents. Default: "0.0.0.0". */
  readonly bind_addr?: string;
  /** Lets the server elect itself leader. Only for a datacenter with a single server. Default: false. */
  readonly bootstrap?: boolean;
  /** Number of servers to wait for before a new cluster elects a leader. Use the same value on all servers. Default: 0. */
  readonly bootstrap_expect?: number;
  /** Path of a PEM file with the certificate authorities that the agent trusts to sign the certificates of other agents and of clients. */
  readonly ca_file?: string;
  /** Path of a directory of PEM files with the certificate authorities that the agent trusts. It applies if `ca_file` is not set. */
  readonly ca_path?: string;
  readonly cache?: {
    /** Number of times that the agent may refresh a cached result in quick succession, before `cache.entry_fetch_rate` slows it down. Default: 2. */
    readonly entry_fetch_max_burst?: number;
    /** Maximum refreshes per second of each result in the agent cache. Default: no limit. Default: -1. */
    readonly entry_fetch_rate?: number;
    /** A client agent saves the results of its cache, and uses them for this long if it starts without servers. At most `72h`. 0 saves nothing. Default: "0s". */
    readonly persist?: string;
  };
  /** Path of a PEM file with the agent's own certificate, followed by any intermediate certificates. */
  readonly cert_file?: string;
  /** Registers a health check of this node, or with `service_id` a check of one of its service instances. */
  readonly check?: {
    /** The ID of the check, which is unique on its node. Default: the name of the check; within a service, `service:ID`, followed by `:1`, `:2` and so on if the service has several checks. */
    readonly id?: string;
    /** The name of the check, for people to read. A check outside a service definition needs one. Within a service, the default is `Service 'NAME' check`. */
    readonly name?: string;
    /** A free text for people, such as what the check tests. It is only stored and shown. */
    readonly notes?: string;
    /** The ID of the instance on this agent that the check tests. If it is empty, the check tests the node, and counts for all its instances. A check within a service definition always tests that service. */
    readonly service_id?: string;
    /** The ACL token with which the agent writes the check to the catalog. A check within a service uses the token of the service by default. In a registration over HTTP, a token that the request sends takes precedence. */
    readonly token?: string;
    /** The status of the check until its first result: `passing`, `warning` or `critical` (the default). */
    readonly status?: string;
    /** Makes this a script check, which runs this program with these arguments, without a shell. Exit code 0 is passing, 1 is a warning, and any other is critical. The agent needs `enable_script_checks`, or `enable_local_script_checks` for checks in its configuration files. */
    readonly args?: readonly string[];
    /** Makes this an HTTP check, which requests this URL. A status from 200 to 299 is passing, 429 is a warning, and any other result is critical. */
    readonly http?: string;
    /** The headers that an HTTP check sends. Each name has a list of values. */
    readonly header?: Readonly<Record<string, readonly string[]>>;
    /** The method of the requests of an HTTP check. Default: `GET`. */
    readonly method?: string;
    /** The body that an HTTP check sends with each request. Default: none. */
    readonly body?: string;
    /** The number of bytes of the check's output that are kept. It can only lower the agent's `check_output_max_size`, which is also the default (4096). */
    readonly output_max_size?: number;
    /** If true, an HTTP check does not follow redirects, so a redirect is critical. Default: false. */
    readonly disable_redirects?: boolean;
    /** Makes this a TCP check, which connects to this `host:port`. The check passes if the connection is accepted, and is critical otherwise. */
    readonly tcp?: string;
    /** If true, a TCP check also needs a successful TLS handshake. Default: false. */
    readonly tcp_use_tls?: boolean;
    /** Makes this a UDP check, which sends an empty datagram to this `host:port`. The check is critical if the host is unknown or the port is reported as closed. It passes with any response, and also without one. */
    readonly udp?: string;
    /** The time from the end of one run to the start of the next, such as `10s`. Required for all checks except TTL and alias checks. The minimum is 1 second. */
    readonly interval?: string;
    /** Makes this a Docker check, which runs the program of `args` inside the container with this ID or name. The agent reaches Docker at `DOCKER_HOST`, or at its default socket. */
    readonly docker_container_id?: string;
    /** Has no effect, because a Docker check runs `args` without a shell. It is accepted so that existing definitions work. */
    readonly shell?: string;
    /** Makes this a gRPC check, which calls the standard gRPC health service at `host:port`, or at `host:port/service` for one service. Only the answer `SERVING` is passing. */
    readonly grpc?: string;
    /** If true, a gRPC check connects with TLS. Default: false. */
    readonly grpc_use_tls?: boolean;
    /** Makes this an HTTP/2 ping check, which connects to this `host:port`, and passes if the server acknowledges a PING frame. */
    readonly h2ping?: string;
    /** If false, an HTTP/2 ping check connects without TLS. Default: true. */
    readonly h2ping_use_tls?: boolean;
    /** Makes this a check of the systemd unit or Windows service with this name. A running service is passing, one that starts or stops is a warning, and any other is critical. */
    readonly os_service?: string;
    /** The name that a check with TLS requests, and expects in the certificate of its target. Default: the host of the target. */
    readonly tls_server_name?: string;
    /** If true, a check that uses TLS accepts any certificate of its target. Default: false. */
    readonly tls_skip_verify?: boolean;
    /** Makes this an alias check, which copies the worst status of the checks of this node in the catalog. With `alias_service`, the checks of that instance count too. */
    readonly alias_node?: string;
    /** Makes this an alias check, which copies the worst status of the checks of the instance with this ID, and of its node. The instance is on this agent, unless `alias_node` is set. */
    readonly alias_service?: string;
    /** The time after which a run is stopped and counts as failed. Default: 10 seconds; 30 seconds for script and OS service checks, and 5 minutes for Docker checks. */
    readonly timeout?: string;
    /** Makes this a TTL check, such as `30s`. The application itself reports its status, for example with `PUT /v1/agent/check/pass/ID`. The check becomes critical if no report arrives for this long. It cannot be combined with `interval`. */
    readonly ttl?: string;
    /** The number of successful runs in a row after which the check takes their status. A warning counts as a success. Default: 0, so the first success counts. It has no effect on TTL and alias checks. */
    readonly success_before_passing?: number;
    /** The number of failed runs in a row after which the check becomes a warning, until it becomes critical. It cannot exceed `failures_before_critical`. Default: the same number, so there is no warning. */
    readonly failures_before_warning?: number;
    /** The number of failed runs in a row after which the check becomes critical. Default: 0, so the first failure counts. It has no effect on TTL and alias checks. */
    readonly failures_before_critical?: number;
    /** The time after the start of the check in which failures are ignored, so that a slow service can start. The first success ends the period. A TTL check does not expire for the first time before its end. Default: none. */
    readonly start_period?: string;
    /** The time before the first run of a check with an `interval`. Default: a time within the first interval, chosen so that checks do not all run at once. */
    readonly initial_delay?: string;
    /** If the check stays critical for this long, the agent deregisters its service instance with all its checks. The minimum is 1 minute, and the agent looks for such checks every 30 seconds. Default: never. */
    readonly deregister_critical_service_after?: string;
  };
  /** Maximum size of a check's output, in bytes. Default: 4096. */
  readonly check_output_max_size?: number;
  /** Interval for updating a check's output in the catalog while its status does not change. Default: "5m". */
  readonly check_update_interval?: string;
  /** Registers several health checks, as a list of `check` blocks. */
  readonly checks?: readonly {
    /** The ID of the check, which is unique on its node. Default: the name of the check; within a service, `service:ID`, followed by `:1`, `:2` and so on if the service has several checks. */
    readonly id?: string;
    /** The name of the check, for people to read. A check outside a service definition needs one. Within a service, the default is `Service 'NAME' check`. */
    readonly name?: string;
    /** A free text for people, such as what the check tests. It is only stored and shown. */
    readonly notes?: string;
    /** The ID of the instance on this agent that the check tests. If it is empty, the check tests the node, and counts for all its instances. A check within a service definition always tests that service. */
    readonly service_id?: string;
    /** The ACL token with which the agent writes the check to the catalog. A check within a service uses the token of the service by default. In a registration over HTTP, a token that the request sends takes precedence. */
    readonly token?: string;
    /** The status of the check until its first result: `passing`, `warning` or `critical` (the default). */
    readonly status?: string;
    /** Makes this a script check, which runs this program with these arguments, without a shell. Exit code 0 is passing, 1 is a warning, and any other is critical. The agent needs `enable_script_checks`, or `enable_local_script_checks` for checks in its configuration files. */
    readonly args?: readonly string[];
    /** Makes this an HTTP check, which requests this URL. A status from 200 to 299 is passing, 429 is a warning, and any other result is critical. */
    readonly http?: string;
    /** The headers that an HTTP check sends. Each name has a list of values. */
    readonly header?: Readonly<Record<string, readonly string[]>>;
    /** The method of the requests of an HTTP check. Default: `GET`. */
    readonly method?: string;
    /** The body that an HTTP check sends with each request. Default: none. */
    readonly body?: string;
    /** The number of bytes of the check's output that are kept. It can only lower the agent's `check_output_max_size`, which is also the default (4096). */
    readonly output_max_size?: number;
    /** If true, an HTTP check does not follow redirects, so a redirect is critical. Default: false. */
    readonly disable_redirects?: boolean;
    /** Makes this a TCP check, which connects to this `host:port`. The check passes if the connection is accepted, and is critical otherwise. */
    readonly tcp?: string;
    /** If true, a TCP check also needs a successful TLS handshake. Default: false. */
    readonly tcp_use_tls?: boolean;
    /** Makes this a UDP check, which sends an empty datagram to this `host:port`. The check is critical if the host is unknown or the port is reported as closed. It passes with any response, and also without one. */
    readonly udp?: string;
    /** The time from the end of one run to the start of the next, such as `10s`. Required for all checks except TTL and alias checks. The minimum is 1 second. */
    readonly interval?: string;
    /** Makes this a Docker check, which runs the program of `args` inside the container with this ID or name. The agent reaches Docker at `DOCKER_HOST`, or at its default socket. */
    readonly docker_container_id?: string;
    /** Has no effect, because a Docker check runs `args` without a shell. It is accepted so that existing definitions work. */
    readonly shell?: string;
    /** Makes this a gRPC check, which calls the standard gRPC health service at `host:port`, or at `host:port/service` for one service. Only the answer `SERVING` is passing. */
    readonly grpc?: string;
    /** If true, a gRPC check connects with TLS. Default: false. */
    readonly grpc_use_tls?: boolean;
    /** Makes this an HTTP/2 ping check, which connects to this `host:port`, and passes if the server acknowledges a PING frame. */
    readonly h2ping?: string;
    /** If false, an HTTP/2 ping check connects without TLS. Default: true. */
    readonly h2ping_use_tls?: boolean;
    /** Makes this a check of the systemd unit or Windows service with this name. A running service is passing, one that starts or stops is a warning, and any other is critical. */
    readonly os_service?: string;
    /** The name that a check with TLS requests, and expects in the certificate of its target. Default: the host of the target. */
    readonly tls_server_name?: string;
    /** If true, a check that uses TLS accepts any certificate of its target. Default: false. */
    readonly tls_skip_verify?: boolean;
    /** Makes this an alias check, which copies the worst status of the checks of this node in the catalog. With `alias_service`, the checks of that instance count too. */
    readonly alias_node?: string;
    /** Makes this an alias check, which copies the worst status of the checks of the instance with this ID, and of its node. The instance is on this agent, unless `alias_node` is set. */
    readonly alias_service?: string;
    /** The time after which a run is stopped and counts as failed. Default: 10 seconds; 30 seconds for script and OS service checks, and 5 minutes for Docker checks. */
    readonly timeout?: string;
    /** Makes this a TTL check, such as `30s`. The application itself reports its status, for example with `PUT /v1/agent/check/pass/ID`. The check becomes critical if no report arrives for this long. It cannot be combined with `interval`. */
    readonly ttl?: string;
    /** The number of successful runs in a row after which the check takes their status. A warning counts as a success. Default: 0, so the first success counts. It has no effect on TTL and alias checks. */
    readonly success_before_passing?: number;
    /** The number of failed runs in a row after which the check becomes a warning, until it becomes critical. It cannot exceed `failures_before_critical`. Default: the same number, so there is no warning. */
    readonly failures_before_warning?: number;
    /** The number of failed runs in a row after which the check becomes critical. Default: 0, so the first failure counts. It has no effect on TTL and alias checks. */
    readonly failures_before_critical?: number;
    /** The time after the start of the check in which failures are ignored, so that a slow service can start. The first success ends the period. A TTL check does not expire for the first time before its end. Default: none. */
    readonly start_period?: string;
    /** The time before the first run of a check with an `interval`. Default: a time within the first interval, chosen so that checks do not all run at once. */
    readonly initial_delay?: string;
    /** If the check stays critical for this long, the agent deregisters its service instance with all its checks. The minimum is 1 minute, and the agent looks for such checks every 30 seconds. Default: never. */
    readonly deregister_critical_service_after?: string;
  }[];
  /** Addresses to bind the HTTP and DNS servers to, separated by spaces. Default: "127.0.0.1". */
  readonly client_addr?: string;
  readonly config_entries?: {
    /** Config entries that the leader of the primary datacenter creates if they do not exist, after its election and after a reload. */
    readonly bootstrap?: readonly Readonly<Record<string, unknown>>[];
  };
  readonly connect?: {
    /** Settings of the certificate authority of a new cluster, such as `leaf_cert_ttl`. Later changes need the API. */
    readonly ca_config?: Readonly<Record<string, unknown>>;
    /** The certificate authority of a new cluster: the built-in `consul`, or `vault` for Vault and OpenBao. Default: "consul". */
    readonly ca_provider?: string;
    /** Reaches the servers of other datacenters only through mesh gateways. Default: false. */
    readonly enable_mesh_gateway_wan_federation?: boolean;
    /** Enables the service mesh, for which the servers issue certificates to services. Set it on all servers. If the key is not set, the mesh is enabled in the primary datacenter. Default: false. */
    readonly enabled?: boolean;
  };
  readonly containers?: {
    /** Registers the containers of the local Docker or Podman engine by their labels (Containers). Default: false. */
    readonly enabled?: boolean;
    /** Address of the Docker or Podman engine whose containers the agent registers: `unix:///path` or `tcp://host:port`. Default: the environment variable `DOCKER_HOST`, or Docker's socket. */
    readonly host?: string;
  };
  /** Directory for data that survives a restart. Required, except with `-dev`. */
  readonly data_dir?: string;
  /** Name of the datacenter that the agent belongs to: a group of agents in one network, with servers of its own. Default: "dc1". */
  readonly datacenter?: string;
  /** Decision about connections to which no intention applies: `allow` or `deny`. Default: `acl.default_policy`, which only Envoy follows without ACLs. Set it on all agents. */
  readonly default_intention_policy?: string;
  /** How long a blocking query waits for a change if the request has no parameter `wait`. Default: "300s". */
  readonly default_query_time?: string;
  /** Disables network coordinates. `?near=` then has no effect. Default: false. */
  readonly disable_coordinates?: boolean;
  /** Keeps this server from running the checks and probes of external nodes. Default: false. */
  readonly disable_external_checks?: boolean;
  /** If false, the first start derives the node ID from the ID of the machine (Linux only). Default: true. */
  readonly disable_host_node_id?: boolean;
  /** Accepts request paths with unprintable characters. Default: false. */
  readonly disable_http_unprintable_char_filter?: boolean;
  /** Keeps gossip keys in memory instead of a file. Default: false. */
  readonly disable_keyring_file?: boolean;
  /** Ignores the commands of `rollcall exec` and `consul exec`. If false, every client of the API can run programs. Default: true. */
  readonly disable_remote_exec?: boolean;
  /** Keeps only the status of health checks, and not their output, so that a changing output causes no writes to the catalog. Default: false. */
  readonly discard_check_output?: boolean;
  /** If it is above 0, any server may answer reads of `/v1/catalog` and `/v1/health` from its own data, unless that server is further behind the leader than this. Default: "0s". */
  readonly discovery_max_stale?: string;
  readonly dns_config?: {
    /** Maximum number of A and AAAA records in a response. 0: no limit. Default: 0. */
    readonly a_record_limit?: number;
    /** Lets any server answer DNS queries, not only the leader. Default: true. */
    readonly allow_stale?: boolean;
    /** With `dns_config.use_cache`, the age at which the agent refreshes a cached result before it answers. With 0, there is no limit. Default: "0s". */
    readonly cache_max_age?: string;
    /** Disables compression of names in responses. Default: false. */
    readonly disable_compression?: boolean;
    /** Adds the metadata of nodes to DNS responses, as TXT records in the additional section. Default: true. */
    readonly enable_additional_node_meta_txt?: boolean;
    /** Sets the truncated flag on shortened UDP responses, so that clients retry over TCP. Default: false. */
    readonly enable_truncate?: boolean;
    /** With `dns_config.allow_stale`, how far the answering server may be behind the leader. If it is further behind, the agent asks the leader. Default: "87600h". */
    readonly max_stale?: string;
    /** How long resolvers may cache the answer for the name of a node (the TTL of its records). Default: "0s". */
    readonly node_ttl?: string;
    /** Leaves instances with a warning out of DNS answers. Instances with a critical check are always left out. Default: false. */
    readonly only_passing?: boolean;
    /** Order in which upstream DNS servers are queried: `sequential` or `random`. Default: "sequential". */
    readonly recursor_strategy?: string;
    /** Timeout of a query to one upstream DNS server. Default: "2s". */
    readonly recursor_timeout?: string;
    /** How long resolvers may cache the answer for a service (the TTL of its records), by the name of the service. `*` matches all services, and `web*` all that start with `web`. Default: 0 seconds. */
    readonly service_ttl?: Readonly<Record<string, string>>;
    readonly soa?: {
      /** The value `expire` in the SOA record of the domain: how long secondary DNS servers answer without a refresh, in seconds. Default: 86400. */
      readonly expire?: number;
      /** Minimum TTL in the SOA record, in seconds. Resolvers cache negative responses for this time. Default: 0. */
      readonly min_ttl?: number;
      /** The value `refresh` in the SOA record of the domain: how often secondary DNS servers check for changes, in seconds. Default: 3600. */
      readonly refresh?: number;
      /** The value `retry` in the SOA record of the domain: how long secondary DNS servers wait after a failed refresh, in seconds. Default: 600. */
      readonly retry?: number;
    };
    /** Maximum number of records in a UDP response. Default: 3. */
    readonly udp_answer_limit?: number;
    /** Answers from the agent cache, also while no server responds. Default: false. */
    readonly use_cache?: boolean;
  };
  /** DNS domain for which the agent answers from the catalog, as in `web.service.consul`. Default: "consul.". */
  readonly domain?: string;
  /** Deprecated name of `acl.enable_token_replication`. Default: false. */
  readonly enable_acl_replication?: boolean;
  /** Makes health checks with TLS trust the authorities of `ca_file`, show the agent's certificate, and expect the name in `server_name`. Default: false. */
  readonly enable_agent_tls_for_checks?: boolean;
  /** Adds the settings of config entries to the registrations of this agent's proxies. Default: true. */
  readonly enable_central_service_config?: boolean;
  /** Serves profiles at `/debug/pprof` also without ACLs. With ACLs, they need `operator:read`. Default: false. */
  readonly enable_debug?: boolean;
  /** Enables script checks that are defined in configuration files. */
  readonly enable_local_script_checks?: boolean;
  /** Enables all script checks, also from the HTTP API. Every client of the API can then run programs. Default: false. */
  readonly enable_script_checks?: boolean;
  /** Also sends the log to syslog, with the program `logger`. Default: false. */
  readonly enable_syslog?: boolean;
  /** Gossip encryption key: 16, 24 or 32 bytes in Base64, from `rollcall keygen`. */
  readonly encrypt?: string;
  /** Rejects unencrypted gossip. Set to false only while you roll out encryption. Default: true. */
  readonly encrypt_verify_incoming?: boolean;
  /** Encrypts outgoing gossip. Set to false only while you roll out encryption. Default: true. */
  readonly encrypt_verify_outgoing?: boolean;
  /** Networks, addresses and names (also `*.example.com`) that this server calls for external nodes. Loopback and link-local addresses need an entry of their own. */
  readonly external_check_targets?: readonly string[];
  readonly gossip_lan?: {
    /** Time between two rounds in which the agent sends news about members to other members. A shorter time spreads news faster, and uses more bandwidth. Default: "200ms". */
    readonly gossip_interval?: string;
    /** Number of members that each gossip message is sent to. Default: 3. */
    readonly gossip_nodes?: number;
    /** Time between two probes, each of which tests whether one other member is alive. A shorter time detects failures sooner. Default: "1s". */
    readonly probe_interval?: string;
    /** Time to wait for a response to a probe before other members probe too. Default: "500ms". */
    readonly probe_timeout?: string;
    /** Multiplier for the number of retransmissions of a message, which grows with log10 of the pool's size. Default: 4. */
    readonly retransmit_mult?: number;
    /** Multiplier for the time until a suspect member is marked as failed, which grows with log10 of the pool's size. Default: 4. */
    readonly suspicion_mult?: number;
  };
  readonly gossip_wan?: {
    /** Time between two rounds in which the agent sends news about members to other members. A shorter time spreads news faster, and uses more bandwidth. Default: "500ms". */
    readonly gossip_interval?: string;
    /** Number of members that each gossip message is sent to. Default: 3. */
    readonly gossip_nodes?: number;
    /** Time between two probes, each of which tests whether one other member is alive. A shorter time detects failures sooner. Default: "5s". */
    readonly probe_interval?: string;
    /** Time to wait for a response to a probe before other members probe too. Default: "3s". */
    readonly probe_timeout?: string;
    /** Multiplier for the number of retransmissions of a message, which grows with log10 of the pool's size. Default: 4. */
    readonly retransmit_mult?: number;
    /** Multiplier for the time until a suspect member is marked as failed, which grows with log10 of the pool's size. Default: 6. */
    readonly suspicion_mult?: number;
  };
  readonly history?: {
    /** Prefixes of keys whose changes a server neither records nor shows. */
    readonly exclude_prefixes?: readonly string[];
    /** Time for which a server keeps the history in its data directory. `0s` deletes the files, and keeps recent changes in memory. Default: "168h". */
    readonly retention?: string;
  };
  readonly http_config?: {
    /** Networks that may send HTTP requests that write. Empty: all networks. */
    readonly allow_write_http_from?: readonly string[];
    /** Host names that are accepted in addition to `localhost` and the node's name: in writes from web pages without a secret token, and in requests to a loopback address. */
    readonly allowed_hosts?: readonly string[];
    /** Prefixes of paths, such as `/v1/kv`, for which the agent refuses all HTTP requests with status 403. */
    readonly block_endpoints?: readonly string[];
    /** Maximum size of a request's headers, in bytes. Default: 1048576. */
    readonly max_header_bytes?: number;
    /** Headers to add to all HTTP responses. */
    readonly response_headers?: Readonly<Record<string, string>>;
    /** Lets HTTP requests with the parameter `cached` be answered from the agent's cache. If false, the agent ignores that parameter. Default: true. */
    readonly use_cache?: boolean;
  };
  /** Path of a PEM file with the private key of `cert_file`. The key must not be encrypted. */
  readonly key_file?: string;
  /** Leaves the cluster on SIGTERM. Default: true for clients, false for servers. */
  readonly leave_on_terminate?: boolean;
  readonly limits?: {
    /** Maximum number of HTTP connections per IP address. Default: 200. */
    readonly http_max_conns_per_client?: number;
    /** Time for the TLS handshake of a connection to the HTTPS port. Default: "5s". */
    readonly https_handshake_timeout?: string;
    /** Maximum size of a KV value, in bytes. Default: 524288. */
    readonly kv_max_value_size?: number;
    /** Versions of a key that `?versions` returns from the history. With 0, servers neither record nor show earlier values of any kind. Default: 20. */
    readonly kv_versions?: number;
    /** Memory for requests, replies, caches, proxies and local registrations, in bytes. 0: a quarter of the memory limit of the process. Default: 0. */
    readonly memory_max_bytes?: number;
    readonly request_limits?: {
      /** What a server does above `read_rate` and `write_rate`: `enforcing` refuses the requests of the heaviest callers, `permissive` only counts those requests, and `disabled` ignores the rates. The log level `debug` shows each such request. Default: "disabled". */
      readonly mode?: string;
      /** Number of reads that this server accepts in a second, including those that it forwards. A burst can use the allowance of ten seconds. With -1, there is no limit. Default: -1. */
      readonly read_rate?: number;
      /** Number of writes that this server accepts in a second, including those that it forwards. A burst can use the allowance of ten seconds. With -1, there is no limit. Default: -1. */
      readonly write_rate?: number;
    };
    /** Time for a server to respond to this agent, except for blocking queries. 0s: no limit while the connection works. Default: "0s". */
    readonly rpc_client_timeout?: string;
    /** How long a server waits for a new connection to port 8300 to say which protocol it speaks, before it closes the connection. Default: "5s". */
    readonly rpc_handshake_timeout?: string;
    /** Number of calls that this agent may make to the servers in a burst, before `limits.rpc_rate` applies. Default: 1000. */
    readonly rpc_max_burst?: number;
    /** Maximum number of connections to port 8300 per IP address. Default: 100. */
    readonly rpc_max_conns_per_client?: number;
    /** The largest number of calls that this agent makes to the servers in a second. Further requests fail with status 429. With -1, there is no limit. Default: -1. */
    readonly rpc_rate?: number;
    /** The storage quota, in bytes: the leader refuses to add data while the estimated memory of all data is above it. With 0, it is a quarter of the memory limit of the process. Default: 0. */
    readonly storage_max_bytes?: number;
    /** Maximum number of services that intentions may permit a transparent proxy to reach. Default: 10000. */
    readonly transparent_proxy_max_services?: number;
    /** Maximum size of a transaction, in bytes. Default: 524288. */
    readonly txn_max_req_len?: number;
  };
  readonly locality?: {
    /** Region of the node, which its record in the catalog shows. */
    readonly region?: string;
    /** Zone of the node within its region, which its record in the catalog shows. */
    readonly zone?: string;
  };
  /** File to log to. A path that ends with `/` is a directory. */
  readonly log_file?: string;
  /** Writes each log line as a JSON object. Default: false. */
  readonly log_json?: boolean;
  /** The lowest level of the messages that the agent logs: `TRACE`, `DEBUG`, `INFO`, `WARN` or `ERR`. Default: "INFO". */
  readonly log_level?: string;
  /** Size, in bytes, at which the agent starts a new log file. With 0, there is no limit. Default: 0. */
  readonly log_rotate_bytes?: number;
  /** Age at which the log file is rotated. Default: "24h". */
  readonly log_rotate_duration?: string;
  /** Number of older log files to keep. With 0, all are kept, and with -1, none. Default: 0. */
  readonly log_rotate_max_files?: number;
  /** The longest time that a blocking query waits for a change, whatever its parameter `wait` asks for. Default: "600s". */
  readonly max_query_time?: string;
  /** UUID of the node. Default: the one in `<data_dir>/node-id`, created at the first start. */
  readonly node_id?: string;
  /** Metadata of the node, as key/value pairs. Select nodes by it with `?node-meta=`. */
  readonly node_meta?: Readonly<Record<string, string>>;
  /** Name of the node, unique in its datacenter. Default: the hostname. */
  readonly node_name?: string;
  /** Earlier name of `read_replica`. Default: false. */
  readonly non_voting_server?: boolean;
  readonly notify?: {
    /** The least number of healthy instances, by the name of the service, such as `{ shop = 2 }`. Fewer instances are a critical problem. */
    readonly expect?: Readonly<Record<string, number>>;
    /** A URL that gets a GET request each minute while all receivers accept their messages, so that an outside monitor can notice when the requests stop. */
    readonly heartbeat_url?: string;
    /** The webhooks to which the servers send a message when something fails. Each is a block with a name of your choice. Only for servers. */
    readonly receiver?: readonly Readonly<Record<string, {
      /** The URL to which the server posts each message. Logs and reports show only its host. Required. */
      readonly url?: string;
      /** The form of the messages: `json` (the default), `slack`, `dingtalk`, `wecom` or `feishu`. */
      readonly format?: string;
      /** Further HTTP headers, each with a list of values, such as `{ Authorization = ["Bearer …"] }`. */
      readonly header?: Readonly<Record<string, readonly string[]>>;
      /** With `critical` (the default), the receiver gets critical problems and unknown topics. With `warning`, it also gets warnings. */
      readonly level?: string;
      /** Topics of `rollcall status` about which the receiver gets no messages, such as `backups`. */
      readonly ignore?: readonly string[];
      /** Prefixes of the names of the services about which the receiver gets messages. They do not limit the other topics. Default: all services. */
      readonly services?: readonly string[];
      /** How long a problem must last before it is reported. Default: `15s`. */
      readonly after?: string;
      /** Adds the output of a failing check to the message. An output can contain a password. Default: false. */
      readonly include_output?: boolean;
    }>>[];
    /** The ACL token with which a server looks for problems. It needs the policy of `rollcall status`. Default: the agent's default token. */
    readonly token?: string;
    /** The address at which your team opens the web UI, such as `https://rollcall.example/ui/`. Messages then link to the service and its runbook. */
    readonly ui_url?: string;
  };
  readonly peering?: {
    /** Allows peerings with other clusters. If false, the servers keep their stored peerings, but do not connect to the peers. Default: true. */
    readonly enabled?: boolean;
  };
  readonly performance?: {
    /** How long a server continues to answer requests after it has left the cluster, so that other agents can switch to another server. Default: "5s". */
    readonly leave_drain_time?: string;
    /** Multiplies Raft's timeouts. 1 detects a failed leader fastest, 5 suits small machines, 10 is the maximum. Default: 5. */
    readonly raft_multiplier?: number;
    /** How long a request waits and is retried while the servers have no leader, before it fails. Default: "7s". */
    readonly rpc_hold_timeout?: string;
  };
  /** File to write the process ID to. */
  readonly pid_file?: string;
  readonly ports?: {
    /** Port on which the agent answers DNS queries, over TCP and UDP. -1 disables DNS. Default: 8600. */
    readonly dns?: number;
    /** Highest port that the agent assigns to a health check that it runs through a proxy with `expose { checks = true }`. Default: 21755. */
    readonly expose_max_port?: number;
    /** Lowest port that the agent assigns to a health check that it runs through a proxy with `expose { checks = true }`. Default: 21500. */
    readonly expose_min_port?: number;
    /** Port from which Envoy proxies get their configuration without TLS, usually 8502. -1 disables the port. An agent that has a certificate can use it only if `ports.grpc_tls` is set too. With `-dev`, the default is 8502 where that is allowed. Default: -1. */
    readonly grpc?: number;
    /** Port from which Envoy proxies get their configuration with TLS. The servers of peers connect to it too. -1 disables the port. If the key is not set, a server that has a certificate or accepts peers uses 8503. Default: -1. */
    readonly grpc_tls?: number;
    /** Port on which the agent serves the HTTP API and the web UI without TLS. -1 disables the port. Default: 8500. */
    readonly http?: number;
    /** Port on which the agent serves the HTTP API and the web UI with TLS, usually 8501. -1 disables the port. Default: -1. */
    readonly https?: number;
    /** Port, TCP and UDP, on which the agents of a datacenter exchange gossip: the messages by which they find each other and detect failures. Default: 8301. */
    readonly serf_lan?: number;
    /** Port, TCP and UDP, on which a server exchanges gossip with the servers of other datacenters. -1 disables it. Default: 8302. */
    readonly serf_wan?: number;
    /** TCP port on which a server receives the requests of other agents, and replicates data with the other servers. Default: 8300. */
    readonly server?: number;
    /** Highest port that the agent assigns to a sidecar proxy whose definition has no port. Default: 21255. */
    readonly sidecar_max_port?: number;
    /** Lowest port that the agent assigns to a sidecar proxy whose definition has no port. With 0, each sidecar must define its port. Default: 21000. */
    readonly sidecar_min_port?: number;
  };
  /** Datacenter that manages the policies, roles and global tokens of all datacenters. Set it in every datacenter. Default: `datacenter`. */
  readonly primary_datacenter?: string;
  /** Mesh gateways of the primary datacenter, through which the servers of a secondary datacenter first reach it. Each is `host:port`, or a search in a cloud that starts with `provider=`. */
  readonly primary_gateways?: readonly string[];
  /** Time between two attempts to find the addresses of `primary_gateways` at a cloud provider. Default: "30s". */
  readonly primary_gateways_interval?: string;
  /** How often a server checks whether its Raft log has enough new entries for a snapshot (`raft_snapshot_threshold`). Default: "30s". */
  readonly raft_snapshot_interval?: string;
  /** Number of new entries in the Raft log after which a server writes a snapshot of its data, so that it can delete older entries. Default: 16384. */
  readonly raft_snapshot_threshold?: number;
  /** Number of log entries to keep after a snapshot, so that followers can catch up without it. Default: 10240. */
  readonly raft_trailing_logs?: number;
  /** Makes the server a read replica: it answers reads, and never votes. Default: false. */
  readonly read_replica?: boolean;
  /** Time until a failed member is removed from the member list. Default: "72h". */
  readonly reconnect_timeout?: string;
  /** Time until a failed server of another datacenter is removed. Default: "72h". */
  readonly reconnect_timeout_wan?: string;
  /** DNS servers to which the agent forwards the queries for names outside its own `domain`. */
  readonly recursors?: readonly string[];
  /** Rejoins the cluster at a restart even if the agent left it before. Default: false. */
  readonly rejoin_after_leave?: boolean;
  /** Makes the leader copy keys from other datacenters, with one block for each prefix. */
  readonly replicate?: readonly {
    /** The prefix of the keys to copy, such as `global/`. Required, and it must not overlap with the prefix of another block. */
    readonly prefix?: string;
    /** The name of the datacenter from which the keys are copied. Required. */
    readonly from?: string;
    /** Allows clients to write to the copied keys. The next change in the source, or the next full comparison, overwrites what they wrote. Default: false. */
    readonly writable?: boolean;
  }[];
  /** Time between two attempts to join the agents of `retry_join`. Default: "30s". */
  readonly retry_interval?: string;
  /** Time between attempts to join other datacenters. Default: "30s". */
  readonly retry_interval_wan?: string;
  /** Agents to join, retried until one responds: addresses, names, or machines of a cloud. Clients join them again after all servers were lost. */
  readonly retry_join?: readonly string[];
  /** Servers of other datacenters to join, retried until one responds, and again after all of them are lost. */
  readonly retry_join_wan?: readonly string[];
  /** Number of failed attempts to join the agents of `retry_join` after which the agent exits. With 0, it tries forever. Default: 0. */
  readonly retry_max?: number;
  /** Number of failed attempts to join the servers of `retry_join_wan` after which the agent exits. With 0, it tries forever. Default: 0. */
  readonly retry_max_wan?: number;
  readonly rpc?: {
    /** Lets agents of Consul subscribe to the changes of services at this server. Since version 1.10 they need that, unless they have `use_streaming_backend = false`. Default: true. */
    readonly enable_streaming?: boolean;
  };
  readonly segment?: string;
  readonly segments?: readonly Readonly<Record<string, unknown>>[];
  /** Address to bind LAN gossip to. Default: `bind_addr`. */
  readonly serf_lan?: string;
  /** Networks that LAN members must be in. Empty: all networks. */
  readonly serf_lan_allowed_cidrs?: readonly string[];
  /** Address to bind WAN gossip to. Default: `bind_addr`. */
  readonly serf_wan?: string;
  /** Networks that WAN members must be in. Empty: all networks. */
  readonly serf_wan_allowed_cidrs?: readonly string[];
  /** Runs the agent as a server, which stores the catalog and the KV store. Default: false. */
  readonly server?: boolean;
  /** With `enable_agent_tls_for_checks`, the name that health checks expect in the certificates of their targets. Default: `node_name`. */
  readonly server_name?: string;
  /** A server that was stopped for longer does not start, since its cluster may have been replaced. The only server of a cluster starts anyway if it has no addresses to join other than its own. At least `6h`. Default: "168h". */
  readonly server_rejoin_age_max?: string;
  /** Registers a service instance that runs on this node. The block may occur more than once. */
  readonly service?: {
    /** The role of the instance: empty for an ordinary service, `connect-proxy` for a proxy of the service mesh, or `mesh-gateway`, `ingress-gateway`, `terminating-gateway` or `api-gateway`. */
    readonly kind?: string;
    /** The ID of the service instance, which is unique on its node. Default: the name of the service. */
    readonly id?: string;
    /** The name of the service, which all its instances share and by which clients look it up. Required. Use only letters, digits and `-`, so that DNS can find it. */
    readonly name?: string;
    /** Labels of the instance, such as `primary` or `v2`. Clients select instances by them, with the parameter `tag` or the DNS name `TAG.NAME.service.consul`. */
    readonly tags?: readonly string[];
    /** The IP address or host name at which clients reach the instance. If it is empty, clients use the address of the node. */
    readonly address?: string;
    /** Further addresses of the instance, by a tag such as `wan` or `lan_ipv6`. With `translate_wan_addrs`, clients in other datacenters get the `wan` address. */
    readonly tagged_addresses?: Readonly<Record<string, {
      /** The IP address or host name at which the instance is reached from the network that the tag names. */
      readonly address?: string;
      /** The port on which the instance is reached at this tagged address. */
      readonly port?: number;
    }>>;
    /** Pairs of keys and values that describe the instance, such as its version. There can be 64 pairs. A key has up to 128 letters, digits, `-` and `_`, and a value up to 512 bytes. */
    readonly meta?: Readonly<Record<string, string>>;
    /** The port on which the instance listens. If the instance has `ports`, this is the number of its default port. */
    readonly port?: number;
    /** The named ports of an instance that listens on several. Exactly one of them is the default port. */
    readonly ports?: readonly {
      /** The name of the port, such as `http` or `metrics`. It must be unique within the instance. */
      readonly name?: string;
      /** The number of the port, which must be greater than 0. */
      readonly port?: number;
      /** If true, clients that ask for no named port get this one. Exactly one port must have it. */
      readonly default?: boolean;
    }[];
    /** The path of the Unix socket on which the instance listens, in place of an address and a port. */
    readonly socket_path?: string;
    /** One health check of the instance, which the agent runs. */
    readonly check?: {
      /** The ID of the check, which is unique on its node. Default: the name of the check; within a service, `service:ID`, followed by `:1`, `:2` and so on if the service has several checks. */
      readonly id?: string;
      /** The name of the check, for people to read. A check outside a service definition needs one. Within a service, the default is `Service 'NAME' check`. */
      readonly name?: string;
      /** A free text for people, such as what the check tests. It is only stored and shown. */
      readonly notes?: string;
      /** The ID of the instance on this agent that the check tests. If it is empty, the check tests the node, and counts for all its instances. A check within a service definition always tests that service. */
      readonly service_id?: string;
      /** The ACL token with which the agent writes the check to the catalog. A check within a service uses the token of the service by default. In a registration over HTTP, a token that the request sends takes precedence. */
      readonly token?: string;
      /** The status of the check until its first result: `passing`, `warning` or `critical` (the default). */
      readonly status?: string;
      /** Makes this a script check, which runs this program with these arguments, without a shell. Exit code 0 is passing, 1 is a warning, and any other is critical. The agent needs `enable_script_checks`, or `enable_local_script_checks` for checks in its configuration files. */
      readonly args?: readonly string[];
      /** Makes this an HTTP check, which requests this URL. A status from 200 to 299 is passing, 429 is a warning, and any other result is critical. */
      readonly http?: string;
      /** The headers that an HTTP check sends. Each name has a list of values. */
      readonly header?: Readonly<Record<string, readonly string[]>>;
      /** The method of the requests of an HTTP check. Default: `GET`. */
      readonly method?: string;
      /** The body that an HTTP check sends with each request. Default: none. */
      readonly body?: string;
      /** The number of bytes of the check's output that are kept. It can only lower the agent's `check_output_max_size`, which is also the default (4096). */
      readonly output_max_size?: number;
      /** If true, an HTTP check does not follow redirects, so a redirect is critical. Default: false. */
      readonly disable_redirects?: boolean;
      /** Makes this a TCP check, which connects to this `host:port`. The check passes if the connection is accepted, and is critical otherwise. */
      readonly tcp?: string;
      /** If true, a TCP check also needs a successful TLS handshake. Default: false. */
      readonly tcp_use_tls?: boolean;
      /** Makes this a UDP check, which sends an empty datagram to this `host:port`. The check is critical if the host is unknown or the port is reported as closed. It passes with any response, and also without one. */
      readonly udp?: string;
      /** The time from the end of one run to the start of the next, such as `10s`. Required for all checks except TTL and alias checks. The minimum is 1 second. */
      readonly interval?: string;
      /** Makes this a Docker check, which runs the program of `args` inside the container with this ID or name. The agent reaches Docker at `DOCKER_HOST`, or at its default socket. */
      readonly docker_container_id?: string;
      /** Has no effect, because a Docker check runs `args` without a shell. It is accepted so that existing definitions work. */
      readonly shell?: string;
      /** Makes this a gRPC check, which calls the standard gRPC health service at `host:port`, or at `host:port/service` for one service. Only the answer `SERVING` is passing. */
      readonly grpc?: string;
      /** If true, a gRPC check connects with TLS. Default: false. */
      readonly grpc_use_tls?: boolean;
      /** Makes this an HTTP/2 ping check, which connects to this `host:port`, and passes if the server acknowledges a PING frame. */
      readonly h2ping?: string;
      /** If false, an HTTP/2 ping check connects without TLS. Default: true. */
      readonly h2ping_use_tls?: boolean;
      /** Makes this a check of the systemd unit or Windows service with this name. A running service is passing, one that starts or stops is a warning, and any other is critical. */
      readonly os_service?: string;
      /** The name that a check with TLS requests, and expects in the certificate of its target. Default: the host of the target. */
      readonly tls_server_name?: string;
      /** If true, a check that uses TLS accepts any certificate of its target. Default: false. */
      readonly tls_skip_verify?: boolean;
      /** Makes this an alias check, which copies the worst status of the checks of this node in the catalog. With `alias_service`, the checks of that instance count too. */
      readonly alias_node?: string;
      /** Makes this an alias check, which copies the worst status of the checks of the instance with this ID, and of its node. The instance is on this agent, unless `alias_node` is set. */
      readonly alias_service?: string;
      /** The time after which a run is stopped and counts as failed. Default: 10 seconds; 30 seconds for script and OS service checks, and 5 minutes for Docker checks. */
      readonly timeout?: string;
      /** Makes this a TTL check, such as `30s`. The application itself reports its status, for example with `PUT /v1/agent/check/pass/ID`. The check becomes critical if no report arrives for this long. It cannot be combined with `interval`. */
      readonly ttl?: string;
      /** The number of successful runs in a row after which the check takes their status. A warning counts as a success. Default: 0, so the first success counts. It has no effect on TTL and alias checks. */
      readonly success_before_passing?: number;
      /** The number of failed runs in a row after which the check becomes a warning, until it becomes critical. It cannot exceed `failures_before_critical`. Default: the same number, so there is no warning. */
      readonly failures_before_warning?: number;
      /** The number of failed runs in a row after which the check becomes critical. Default: 0, so the first failure counts. It has no effect on TTL and alias checks. */
      readonly failures_before_critical?: number;
      /** The time after the start of the check in which failures are ignored, so that a slow service can start. The first success ends the period. A TTL check does not expire for the first time before its end. Default: none. */
      readonly start_period?: string;
      /** The time before the first run of a check with an `interval`. Default: a time within the first interval, chosen so that checks do not all run at once. */
      readonly initial_delay?: string;
      /** If the check stays critical for this long, the agent deregisters its service instance with all its checks. The minimum is 1 minute, and the agent looks for such checks every 30 seconds. Default: never. */
      readonly deregister_critical_service_after?: string;
    };
    /** Several health checks of the instance, in addition to `check`. The worst status among them is the health of the instance. */
    readonly checks?: readonly {
      /** The ID of the check, which is unique on its node. Default: the name of the check; within a service, `service:ID`, followed by `:1`, `:2` and so on if the service has several checks. */
      readonly id?: string;
      /** The name of the check, for people to read. A check outside a service definition needs one. Within a service, the default is `Service 'NAME' check`. */
      readonly name?: string;
      /** A free text for people, such as what the check tests. It is only stored and shown. */
      readonly notes?: string;
      /** The ID of the instance on this agent that the check tests. If it is empty, the check tests the node, and counts for all its instances. A check within a service definition always tests that service. */
      readonly service_id?: string;
      /** The ACL token with which the agent writes the check to the catalog. A check within a service uses the token of the service by default. In a registration over HTTP, a token that the request sends takes precedence. */
      readonly token?: string;
      /** The status of the check until its first result: `passing`, `warning` or `critical` (the default). */
      readonly status?: string;
      /** Makes this a script check, which runs this program with these arguments, without a shell. Exit code 0 is passing, 1 is a warning, and any other is critical. The agent needs `enable_script_checks`, or `enable_local_script_checks` for checks in its configuration files. */
      readonly args?: readonly string[];
      /** Makes this an HTTP check, which requests this URL. A status from 200 to 299 is passing, 429 is a warning, and any other result is critical. */
      readonly http?: string;
      /** The headers that an HTTP check sends. Each name has a list of values. */
      readonly header?: Readonly<Record<string, readonly string[]>>;
      /** The method of the requests of an HTTP check. Default: `GET`. */
      readonly method?: string;
      /** The body that an HTTP check sends with each request. Default: none. */
      readonly body?: string;
      /** The number of bytes of the check's output that are kept. It can only lower the agent's `check_output_max_size`, which is also the default (4096). */
      readonly output_max_size?: number;
      /** If true, an HTTP check does not follow redirects, so a redirect is critical. Default: false. */
      readonly disable_redirects?: boolean;
      /** Makes this a TCP check, which connects to this `host:port`. The check passes if the connection is accepted, and is critical otherwise. */
      readonly tcp?: string;
      /** If true, a TCP check also needs a successful TLS handshake. Default: false. */
      readonly tcp_use_tls?: boolean;
      /** Makes this a UDP check, which sends an empty datagram to this `host:port`. The check is critical if the host is unknown or the port is reported as closed. It passes with any response, and also without one. */
      readonly udp?: string;
      /** The time from the end of one run to the start of the next, such as `10s`. Required for all checks except TTL and alias checks. The minimum is 1 second. */
      readonly interval?: string;
      /** Makes this a Docker check, which runs the program of `args` inside the container with this ID or name. The agent reaches Docker at `DOCKER_HOST`, or at its default socket. */
      readonly docker_container_id?: string;
      /** Has no effect, because a Docker check runs `args` without a shell. It is accepted so that existing definitions work. */
      readonly shell?: string;
      /** Makes this a gRPC check, which calls the standard gRPC health service at `host:port`, or at `host:port/service` for one service. Only the answer `SERVING` is passing. */
      readonly grpc?: string;
      /** If true, a gRPC check connects with TLS. Default: false. */
      readonly grpc_use_tls?: boolean;
      /** Makes this an HTTP/2 ping check, which connects to this `host:port`, and passes if the server acknowledges a PING frame. */
      readonly h2ping?: string;
      /** If false, an HTTP/2 ping check connects without TLS. Default: true. */
      readonly h2ping_use_tls?: boolean;
      /** Makes this a check of the systemd unit or Windows service with this name. A running service is passing, one that starts or stops is a warning, and any other is critical. */
      readonly os_service?: string;
      /** The name that a check with TLS requests, and expects in the certificate of its target. Default: the host of the target. */
      readonly tls_server_name?: string;
      /** If true, a check that uses TLS accepts any certificate of its target. Default: false. */
      readonly tls_skip_verify?: boolean;
      /** Makes this an alias check, which copies the worst status of the checks of this node in the catalog. With `alias_service`, the checks of that instance count too. */
      readonly alias_node?: string;
      /** Makes this an alias check, which copies the worst status of the checks of the instance with this ID, and of its node. The instance is on this agent, unless `alias_node` is set. */
      readonly alias_service?: string;
      /** The time after which a run is stopped and counts as failed. Default: 10 seconds; 30 seconds for script and OS service checks, and 5 minutes for Docker checks. */
      readonly timeout?: string;
      /** Makes this a TTL check, such as `30s`. The application itself reports its status, for example with `PUT /v1/agent/check/pass/ID`. The check becomes critical if no report arrives for this long. It cannot be combined with `interval`. */
      readonly ttl?: string;
      /** The number of successful runs in a row after which the check takes their status. A warning counts as a success. Default: 0, so the first success counts. It has no effect on TTL and alias checks. */
      readonly success_before_passing?: number;
      /** The number of failed runs in a row after which the check becomes a warning, until it becomes critical. It cannot exceed `failures_before_critical`. Default: the same number, so there is no warning. */
      readonly failures_before_warning?: number;
      /** The number of failed runs in a row after which the check becomes critical. Default: 0, so the first failure counts. It has no effect on TTL and alias checks. */
      readonly failures_before_critical?: number;
      /** The time after the start of the check in which failures are ignored, so that a slow service can start. The first success ends the period. A TTL check does not expire for the first time before its end. Default: none. */
      readonly start_period?: string;
      /** The time before the first run of a check with an `interval`. Default: a time within the first interval, chosen so that checks do not all run at once. */
      readonly initial_delay?: string;
      /** If the check stays critical for this long, the agent deregisters its service instance with all its checks. The minimum is 1 minute, and the agent looks for such checks every 30 seconds. Default: never. */
      readonly deregister_critical_service_after?: string;
    }[];
    /** The ACL token with which the agent writes the instance to the catalog. It needs `service:write` for the name of the service. In a registration over HTTP, a token that the request sends takes precedence. */
    readonly token?: string;
    /** The weights that DNS SRV records give the instance, so that clients can send it a larger or smaller share of the requests. Default: 1 for both. */
    readonly weights?: {
      /** The weight of the instance while all its checks pass, from 1 to 65535. */
      readonly passing?: number;
      /** The weight of the instance while one of its checks, or one of its node, has a warning, from 0 to 65535. */
      readonly warning?: number;
    };
    /** If true, other programs may change the tags of the instance in the catalog, and its agent adopts them. If false (the default), the agent restores its own tags. */
    readonly enable_tag_override?: boolean;
    /** The settings of a proxy or gateway of the service mesh. Ordinary services do not need them. */
    readonly proxy?: {
      /** The name of the service that this proxy represents in the mesh. Required for a `connect-proxy`; a sidecar gets the name of its service by default. */
      readonly destination_service_name?: string;
      /** The ID of the instance, on the same node, that this proxy represents. A sidecar gets the ID of its service by default. */
      readonly destination_service_id?: string;
      /** The address to which the proxy forwards incoming connections. Default: `127.0.0.1`. */
      readonly local_service_address?: string;
      /** The port to which the proxy forwards incoming connections. A sidecar gets the port of its service by default. */
      readonly local_service_port?: number;
      /** The path of the Unix socket to which the proxy forwards incoming connections, in place of an address and a port. */
      readonly local_service_socket_path?: string;
      /** How the service reaches other services. With `direct` (the default), it connects to the local ports of its upstreams. With `transparent`, firewall rules redirect all its connections to the proxy. */
      readonly mode?: string;
      /** The settings that apply if the proxy has the mode `transparent`. */
      readonly transparent_proxy?: {
        /** The port on which the proxy receives the redirected outgoing connections of its service. Default: 15001. */
        readonly outbound_listener_port?: number;
        /** If true, transparent proxies can reach a single instance of this service at its own IP address, and not only at the virtual IP of the service. Default: false. */
        readonly dialed_directly?: boolean;
      };
      /** With `strict` (the default), the proxy accepts only clients with a certificate of the mesh. With `permissive`, a transparent proxy also passes on connections without TLS and without intentions, if the `mesh` entry allows that. */
      readonly mutual_tls_mode?: string;
      /** Makes Envoy log each connection or request. */
      readonly access_logs?: {
        /** If true, the proxy writes a line for each request or connection. Default: false. */
        readonly enabled?: boolean;
        /** If true, the proxy does not log the connections that it rejects because they match none of its destinations. Default: false. */
        readonly disable_listener_logs?: boolean;
        /** Where the proxy writes the log: `stdout` (the default), `stderr` or `file`. */
        readonly type?: string;
        /** The path of the log file on the proxy's machine. Required with the `type` `file`, and not allowed otherwise. */
        readonly path?: string;
        /** A JSON object, as text, that defines the fields of each line with Envoy's variables, such as `%START_TIME%`. Default: a JSON line with 24 common fields. */
        readonly json_format?: string;
        /** The format of each line as plain text with Envoy's variables. It cannot be combined with `json_format`. */
        readonly text_format?: string;
      };
      /** Extensions that change the configuration of Envoy sidecars, in the order of this list. Setting them needs the permission `mesh:write`. */
      readonly envoy_extensions?: readonly Readonly<Record<string, unknown>>[];
      /** Further settings that the proxy reads, such as `protocol`, `bind_address` and `local_connect_timeout_ms`. They override those of config entries. The reference of proxy settings explains each key. */
      readonly config?: Readonly<Record<string, unknown>>;
      /** The services that this service calls. For each one, the proxy listens on a local port, and forwards the connections to a healthy instance. */
      readonly upstreams?: readonly {
        /** What `destination_name` refers to: `service` (the default) or `prepared_query`. */
        readonly destination_type?: string;
        /** Rollcall has no namespaces, so this field must be empty or `default`. */
        readonly destination_namespace?: string;
        /** The name of the service, or of the prepared query, to which the proxy forwards the connections. Required. */
        readonly destination_name?: string;
        /** The datacenter in which the proxy looks for instances of the destination. Default: the proxy's own datacenter. */
        readonly datacenter?: string;
        /** The IP address on which the proxy listens for connections to this upstream. Default: `127.0.0.1`. */
        readonly local_bind_address?: string;
        /** The local port to which the service connects to reach this upstream. Either this field or `local_bind_socket_path` is required. */
        readonly local_bind_port?: number;
        /** Further settings of the proxy for this upstream, such as `protocol`, `connect_timeout_ms`, `limits` and `passive_health_check`. The reference of proxy settings explains each key. */
        readonly config?: Readonly<Record<string, unknown>>;
        /** Says whether connections to other datacenters and peers pass through mesh gateways. */
        readonly mesh_gateway?: {
          /** With `local`, connections pass a mesh gateway of the caller's datacenter first. With `remote`, they go straight to a mesh gateway of the destination's datacenter. With `none`, they go straight to the instance. If it is empty, a more general setting applies, and finally `none`. */
          readonly mode?: string;
        };
        /** The name of the peer (another cluster) that exports the destination. It cannot be combined with `datacenter`. */
        readonly destination_peer?: string;
        /** Rollcall has no admin partitions, so this field must be empty or `default`. */
        readonly destination_partition?: string;
        /** The path of a Unix socket on which the proxy listens for this upstream, in place of `local_bind_port`. */
        readonly local_bind_socket_path?: string;
        /** The file mode of `local_bind_socket_path` as an octal number, such as `0600`. */
        readonly local_bind_socket_mode?: string;
        /** Named ports are not supported in the mesh. The field is stored, but a proxy that has it gets no configuration. */
        readonly destination_port?: string;
      }[];
      /** Says whether connections to other datacenters and peers pass through mesh gateways. */
      readonly mesh_gateway?: {
        /** With `local`, connections pass a mesh gateway of the caller's datacenter first. With `remote`, they go straight to a mesh gateway of the destination's datacenter. With `none`, they go straight to the instance. If it is empty, a more general setting applies, and finally `none`. */
        readonly mode?: string;
      };
      /** Makes single HTTP paths of the service, such as those of health checks and metrics, reachable for clients outside the service mesh. */
      readonly expose?: {
        /** If true, the agent runs the HTTP and gRPC checks of the service through the proxy, on ports from `ports.expose_min_port` on. Checks with TLS still run directly. Default: false. */
        readonly checks?: boolean;
        /** Has no effect, as in Consul. Each exposed path has a `listener_port` of its own. */
        readonly port?: number;
        /** The HTTP paths of the service that the proxy serves without TLS and without intentions, each on a port of its own. */
        readonly paths?: readonly {
          /** The exact HTTP path to expose, such as `/metrics`. Required. */
          readonly path?: string;
          /** The port on which the service itself serves this path. */
          readonly local_path_port?: number;
          /** The port on which the proxy serves this path. Required, and each exposed path needs another port. */
          readonly listener_port?: number;
          /** The protocol of the exposed path: `http` (the default) or `http2`. */
          readonly protocol?: string;
        }[];
      };
    };
    /** The region and zone in which the instance runs. They are only stored and returned. */
    readonly locality?: {
      /** The name of the region, such as `eu-west-1`. It is only stored, and does not influence routing. */
      readonly region?: string;
      /** The name of the zone within the region, such as `eu-west-1a`. It is only stored, and does not influence routing. */
      readonly zone?: string;
    };
    /** Says how the service takes part in the service mesh, which encrypts and authorizes the connections between services. */
    readonly connect?: {
      /** If true, the service itself uses the certificates of the service mesh, and needs no proxy. Default: false. */
      readonly native?: boolean;
      /** Registers a sidecar proxy together with the service. An empty block is enough: the proxy gets the name `NAME-sidecar-proxy`, a port from `ports.sidecar_min_port` on, the address, tags and metadata of the service, and two checks. The block has the fields of a service, except `id`. */
      readonly sidecar_service?: {
        /** The role of the instance: empty for an ordinary service, `connect-proxy` for a proxy of the service mesh, or `mesh-gateway`, `ingress-gateway`, `terminating-gateway` or `api-gateway`. */
        readonly kind?: string;
        /** The ID of the service instance, which is unique on its node. Default: the name of the service. */
        readonly id?: string;
        /** The name of the service, which all its instances share and by which clients look it up. Required. Use only letters, digits and `-`, so that DNS can find it. */
        readonly name?: string;
        /** Labels of the instance, such as `primary` or `v2`. Clients select instances by them, with the parameter `tag` or the DNS name `TAG.NAME.service.consul`. */
        readonly tags?: readonly string[];
        /** The IP address or host name at which clients reach the instance. If it is empty, clients use the address of the node. */
        readonly address?: string;
        /** Further addresses of the instance, by a tag such as `wan` or `lan_ipv6`. With `translate_wan_addrs`, clients in other datacenters get the `wan` address. */
        readonly tagged_addresses?: Readonly<Record<string, {
          /** The IP address or host name at which the instance is reached from the network that the tag names. */
          readonly address?: string;
          /** The port on which the instance is reached at this tagged address. */
          readonly port?: number;
        }>>;
        /** Pairs of keys and values that describe the instance, such as its version. There can be 64 pairs. A key has up to 128 letters, digits, `-` and `_`, and a value up to 512 bytes. */
        readonly meta?: Readonly<Record<string, string>>;
        /** The port on which the instance listens. If the instance has `ports`, this is the number of its default port. */
        readonly port?: number;
        /** The named ports of an instance that listens on several. Exactly one of them is the default port. */
        readonly ports?: readonly {
          /** The name of the port, such as `http` or `metrics`. It must be unique within the instance. */
          readonly name?: string;
          /** The number of the port, which must be greater than 0. */
          readonly port?: number;
          /** If true, clients that ask for no named port get this one. Exactly one port must have it. */
          readonly default?: boolean;
        }[];
        /** The path of the Unix socket on which the instance listens, in place of an address and a port. */
        readonly socket_path?: string;
        /** One health check of the instance, which the agent runs. */
        readonly check?: {
          /** The ID of the check, which is unique on its node. Default: the name of the check; within a service, `service:ID`, followed by `:1`, `:2` and so on if the service has several checks. */
          readonly id?: string;
          /** The name of the check, for people to read. A check outside a service definition needs one. Within a service, the default is `Service 'NAME' check`. */
          readonly name?: string;
          /** A free text for people, such as what the check tests. It is only stored and shown. */
          readonly notes?: string;
          /** The ID of the instance on this agent that the check tests. If it is empty, the check tests the node, and counts for all its instances. A check within a service definition always tests that service. */
          readonly service_id?: string;
          /** The ACL token with which the agent writes the check to the catalog. A check within a service uses the token of the service by default. In a registration over HTTP, a token that the request sends takes precedence. */
          readonly token?: string;
          /** The status of the check until its first result: `passing`, `warning` or `critical` (the default). */
          readonly status?: string;
          /** Makes this a script check, which runs this program with these arguments, without a shell. Exit code 0 is passing, 1 is a warning, and any other is critical. The agent needs `enable_script_checks`, or `enable_local_script_checks` for checks in its configuration files. */
          readonly args?: readonly string[];
          /** Makes this an HTTP check, which requests this URL. A status from 200 to 299 is passing, 429 is a warning, and any other result is critical. */
          readonly http?: string;
          /** The headers that an HTTP check sends. Each name has a list of values. */
          readonly header?: Readonly<Record<string, readonly string[]>>;
          /** The method of the requests of an HTTP check. Default: `GET`. */
          readonly method?: string;
          /** The body that an HTTP check sends with each request. Default: none. */
          readonly body?: string;
          /** The number of bytes of the check's output that are kept. It can only lower the agent's `check_output_max_size`, which is also the default (4096). */
          readonly output_max_size?: number;
          /** If true, an HTTP check does not follow redirects, so a redirect is critical. Default: false. */
          readonly disable_redirects?: boolean;
          /** Makes this a TCP check, which connects to this `host:port`. The check passes if the connection is accepted, and is critical otherwise. */
          readonly tcp?: string;
          /** If true, a TCP check also needs a successful TLS handshake. Default: false. */
          readonly tcp_use_tls?: boolean;
          /** Makes this a UDP check, which sends an empty datagram to this `host:port`. The check is critical if the host is unknown or the port is reported as closed. It passes with any response, and also without one. */
          readonly udp?: string;
          /** The time from the end of one run to the start of the next, such as `10s`. Required for all checks except TTL and alias checks. The minimum is 1 second. */
          readonly interval?: string;
          /** Makes this a Docker check, which runs the program of `args` inside the container with this ID or name. The agent reaches Docker at `DOCKER_HOST`, or at its default socket. */
          readonly docker_container_id?: string;
          /** Has no effect, because a Docker check runs `args` without a shell. It is accepted so that existing definitions work. */
          readonly shell?: string;
          /** Makes this a gRPC check, which calls the standard gRPC health service at `host:port`, or at `host:port/service` for one service. Only the answer `SERVING` is passing. */
          readonly grpc?: string;
          /** If true, a gRPC check connects with TLS. Default: false. */
          readonly grpc_use_tls?: boolean;
          /** Makes this an HTTP/2 ping check, which connects to this `host:port`, and passes if the server acknowledges a PING frame. */
          readonly h2ping?: string;
          /** If false, an HTTP/2 ping check connects without TLS. Default: true. */
          readonly h2ping_use_tls?: boolean;
          /** Makes this a check of the systemd unit or Windows service with this name. A running service is passing, one that starts or stops is a warning, and any other is critical. */
          readonly os_service?: string;
          /** The name that a check with TLS requests, and expects in the certificate of its target. Default: the host of the target. */
          readonly tls_server_name?: string;
          /** If true, a check that uses TLS accepts any certificate of its target. Default: false. */
          readonly tls_skip_verify?: boolean;
          /** Makes this an alias check, which copies the worst status of the checks of this node in the catalog. With `alias_service`, the checks of that instance count too. */
          readonly alias_node?: string;
          /** Makes this an alias check, which copies the worst status of the checks of the instance with this ID, and of its node. The instance is on this agent, unless `alias_node` is set. */
          readonly alias_service?: string;
          /** The time after which a run is stopped and counts as failed. Default: 10 seconds; 30 seconds for script and OS service checks, and 5 minutes for Docker checks. */
          readonly timeout?: string;
          /** Makes this a TTL check, such as `30s`. The application itself reports its status, for example with `PUT /v1/agent/check/pass/ID`. The check becomes critical if no report arrives for this long. It cannot be combined with `interval`. */
          readonly ttl?: string;
          /** The number of successful runs in a row after which the check takes their status. A warning counts as a success. Default: 0, so the first success counts. It has no effect on TTL and alias checks. */
          readonly success_before_passing?: number;
          /** The number of failed runs in a row after which the check becomes a warning, until it becomes critical. It cannot exceed `failures_before_critical`. Default: the same number, so there is no warning. */
          readonly failures_before_warning?: number;
          /** The number of failed runs in a row after which the check becomes critical. Default: 0, so the first failure counts. It has no effect on TTL and alias checks. */
          readonly failures_before_critical?: number;
          /** The time after the start of the check in which failures are ignored, so that a slow service can start. The first success ends the period. A TTL check does not expire for the first time before its end. Default: none. */
          readonly start_period?: string;
          /** The time before the first run of a check with an `interval`. Default: a time within the first interval, chosen so that checks do not all run at once. */
          readonly initial_delay?: string;
          /** If the check stays critical for this long, the agent deregisters its service instance with all its checks. The minimum is 1 minute, and the agent looks for such checks every 30 seconds. Default: never. */
          readonly deregister_critical_service_after?: string;
        };
        /** Several health checks of the instance, in addition to `check`. The worst status among them is the health of the instance. */
        readonly checks?: readonly {
          /** The ID of the check, which is unique on its node. Default: the name of the check; within a service, `service:ID`, followed by `:1`, `:2` and so on if the service has several checks. */
          readonly id?: string;
          /** The name of the check, for people to read. A check outside a service definition needs one. Within a service, the default is `Service 'NAME' check`. */
          readonly name?: string;
          /** A free text for people, such as what the check tests. It is only stored and shown. */
          readonly notes?: string;
          /** The ID of the instance on this agent that the check tests. If it is empty, the check tests the node, and counts for all its instances. A check within a service definition always tests that service. */
          readonly service_id?: string;
          /** The ACL token with which the agent writes the check to the catalog. A check within a service uses the token of the service by default. In a registration over HTTP, a token that the request sends takes precedence. */
          readonly token?: string;
          /** The status of the check until its first result: `passing`, `warning` or `critical` (the default). */
          readonly status?: string;
          /** Makes this a script check, which runs this program with these arguments, without a shell. Exit code 0 is passing, 1 is a warning, and any other is critical. The agent needs `enable_script_checks`, or `enable_local_script_checks` for checks in its configuration files. */
          readonly args?: readonly string[];
          /** Makes this an HTTP check, which requests this URL. A status from 200 to 299 is passing, 429 is a warning, and any other result is critical. */
          readonly http?: string;
          /** The headers that an HTTP check sends. Each name has a list of values. */
          readonly header?: Readonly<Record<string, readonly string[]>>;
          /** The method of the requests of an HTTP check. Default: `GET`. */
          readonly method?: string;
          /** The body that an HTTP check sends with each request. Default: none. */
          readonly body?: string;
          /** The number of bytes of the check's output that are kept. It can only lower the agent's `check_output_max_size`, which is also the default (4096). */
          readonly output_max_size?: number;
          /** If true, an HTTP check does not follow redirects, so a redirect is critical. Default: false. */
          readonly disable_redirects?: boolean;
          /** Makes this a TCP check, which connects to this `host:port`. The check passes if the connection is accepted, and is critical otherwise. */
          readonly tcp?: string;
          /** If true, a TCP check also needs a successful TLS handshake. Default: false. */
          readonly tcp_use_tls?: boolean;
          /** Makes this a UDP check, which sends an empty datagram to this `host:port`. The check is critical if the host is unknown or the port is reported as closed. It passes with any response, and also without one. */
          readonly udp?: string;
          /** The time from the end of one run to the start of the next, such as `10s`. Required for all checks except TTL and alias checks. The minimum is 1 second. */
          readonly interval?: string;
          /** Makes this a Docker check, which runs the program of `args` inside the container with this ID or name. The agent reaches Docker at `DOCKER_HOST`, or at its default socket. */
          readonly docker_container_id?: string;
          /** Has no effect, because a Docker check runs `args` without a shell. It is accepted so that existing definitions work. */
          readonly shell?: string;
          /** Makes this a gRPC check, which calls the standard gRPC health service at `host:port`, or at `host:port/service` for one service. Only the answer `SERVING` is passing. */
          readonly grpc?: string;
          /** If true, a gRPC check connects with TLS. Default: false. */
          readonly grpc_use_tls?: boolean;
          /** Makes this an HTTP/2 ping check, which connects to this `host:port`, and passes if the server acknowledges a PING frame. */
          readonly h2ping?: string;
          /** If false, an HTTP/2 ping check connects without TLS. Default: true. */
          readonly h2ping_use_tls?: boolean;
          /** Makes this a check of the systemd unit or Windows service with this name. A running service is passing, one that starts or stops is a warning, and any other is critical. */
          readonly os_service?: string;
          /** The name that a check with TLS requests, and expects in the certificate of its target. Default: the host of the target. */
          readonly tls_server_name?: string;
          /** If true, a check that uses TLS accepts any certificate of its target. Default: false. */
          readonly tls_skip_verify?: boolean;
          /** Makes this an alias check, which copies the worst status of the checks of this node in the catalog. With `alias_service`, the checks of that instance count too. */
          readonly alias_node?: string;
          /** Makes this an alias check, which copies the worst status of the checks of the instance with this ID, and of its node. The instance is on this agent, unless `alias_node` is set. */
          readonly alias_service?: string;
          /** The time after which a run is stopped and counts as failed. Default: 10 seconds; 30 seconds for script and OS service checks, and 5 minutes for Docker checks. */
          readonly timeout?: string;
          /** Makes this a TTL check, such as `30s`. The application itself reports its status, for example with `PUT /v1/agent/check/pass/ID`. The check becomes critical if no report arrives for this long. It cannot be combined with `interval`. */
          readonly ttl?: string;
          /** The number of successful runs in a row after which the check takes their status. A warning counts as a success. Default: 0, so the first success counts. It has no effect on TTL and alias checks. */
          readonly success_before_passing?: number;
          /** The number of failed runs in a row after which the check becomes a warning, until it becomes critical. It cannot exceed `failures_before_critical`. Default: the same number, so there is no warning. */
          readonly failures_before_warning?: number;
          /** The number of failed runs in a row after which the check becomes critical. Default: 0, so the first failure counts. It has no effect on TTL and alias checks. */
          readonly failures_before_critical?: number;
          /** The time after the start of the check in which failures are ignored, so that a slow service can start. The first success ends the period. A TTL check does not expire for the first time before its end. Default: none. */
          readonly start_period?: string;
          /** The time before the first run of a check with an `interval`. Default: a time within the first interval, chosen so that checks do not all run at once. */
          readonly initial_delay?: string;
          /** If the check stays critical for this long, the agent deregisters its service instance with all its checks. The minimum is 1 minute, and the agent looks for such checks every 30 seconds. Default: never. */
          readonly deregister_critical_service_after?: string;
        }[];
        /** The ACL token with which the agent writes the instance to the catalog. It needs `service:write` for the name of the service. In a registration over HTTP, a token that the request sends takes precedence. */
        readonly token?: string;
        /** The weights that DNS SRV records give the instance, so that clients can send it a larger or smaller share of the requests. Default: 1 for both. */
        readonly weights?: {
          /** The weight of the instance while all its checks pass, from 1 to 65535. */
          readonly passing?: number;
          /** The weight of the instance while one of its checks, or one of its node, has a warning, from 0 to 65535. */
          readonly warning?: number;
        };
        /** If true, other programs may change the tags of the instance in the catalog, and its agent adopts them. If false (the default), the agent restores its own tags. */
        readonly enable_tag_override?: boolean;
        /** The settings of a proxy or gateway of the service mesh. Ordinary services do not need them. */
        readonly proxy?: {
          /** The name of the service that this proxy represents in the mesh. Required for a `connect-proxy`; a sidecar gets the name of its service by default. */
          readonly destination_service_name?: string;
          /** The ID of the instance, on the same node, that this proxy represents. A sidecar gets the ID of its service by default. */
          readonly destination_service_id?: string;
          /** The address to which the proxy forwards incoming connections. Default: `127.0.0.1`. */
          readonly local_service_address?: string;
          /** The port to which the proxy forwards incoming connections. A sidecar gets the port of its service by default. */
          readonly local_service_port?: number;
          /** The path of the Unix socket to which the proxy forwards incoming connections, in place of an address and a port. */
          readonly local_service_socket_path?: string;
          /** How the service reaches other services. With `direct` (the default), it connects to the local ports of its upstreams. With `transparent`, firewall rules redirect all its connections to the proxy. */
          readonly mode?: string;
          /** The settings that apply if the proxy has the mode `transparent`. */
          readonly transparent_proxy?: {
            /** The port on which the proxy receives the redirected outgoing connections of its service. Default: 15001. */
            readonly outbound_listener_port?: number;
            /** If true, transparent proxies can reach a single instance of this service at its own IP address, and not only at the virtual IP of the service. Default: false. */
            readonly dialed_directly?: boolean;
          };
          /** With `strict` (the default), the proxy accepts only clients with a certificate of the mesh. With `permissive`, a transparent proxy also passes on connections without TLS and without intentions, if the `mesh` entry allows that. */
          readonly mutual_tls_mode?: string;
          /** Makes Envoy log each connection or request. */
          readonly access_logs?: {
            /** If true, the proxy writes a line for each request or connection. Default: false. */
            readonly enabled?: boolean;
            /** If true, the proxy does not log the connections that it rejects because they match none of its destinations. Default: false. */
            readonly disable_listener_logs?: boolean;
            /** Where the proxy writes the log: `stdout` (the default), `stderr` or `file`. */
            readonly type?: string;
            /** The path of the log file on the proxy's machine. Required with the `type` `file`, and not allowed otherwise. */
            readonly path?: string;
            /** A JSON object, as text, that defines the fields of each line with Envoy's variables, such as `%START_TIME%`. Default: a JSON line with 24 common fields. */
            readonly json_format?: string;
            /** The format of each line as plain text with Envoy's variables. It cannot be combined with `json_format`. */
            readonly text_format?: string;
          };
          /** Extensions that change the configuration of Envoy sidecars, in the order of this list. Setting them needs the permission `mesh:write`. */
          readonly envoy_extensions?: readonly Readonly<Record<string, unknown>>[];
          /** Further settings that the proxy reads, such as `protocol`, `bind_address` and `local_connect_timeout_ms`. They override those of config entries. The reference of proxy settings explains each key. */
          readonly config?: Readonly<Record<string, unknown>>;
          /** The services that this service calls. For each one, the proxy listens on a local port, and forwards the connections to a healthy instance. */
          readonly upstreams?: readonly {
            /** What `destination_name` refers to: `service` (the default) or `prepared_query`. */
            readonly destination_type?: string;
            /** Rollcall has no namespaces, so this field must be empty or `default`. */
            readonly destination_namespace?: string;
            /** The name of the service, or of the prepared query, to which the proxy forwards the connections. Required. */
            readonly destination_name?: string;
            /** The datacenter in which the proxy looks for instances of the destination. Default: the proxy's own datacenter. */
            readonly datacenter?: string;
            /** The IP address on which the proxy listens for connections to this upstream. Default: `127.0.0.1`. */
            readonly local_bind_address?: string;
            /** The local port to which the service connects to reach this upstream. Either this field or `local_bind_socket_path` is required. */
            readonly local_bind_port?: number;
            /** Further settings of the proxy for this upstream, such as `protocol`, `connect_timeout_ms`, `limits` and `passive_health_check`. The reference of proxy settings explains each key. */
            readonly config?: Readonly<Record<string, unknown>>;
            /** Says whether connections to other datacenters and peers pass through mesh gateways. */
            readonly mesh_gateway?: {
              /** With `local`, connections pass a mesh gateway of the caller's datacenter first. With `remote`, they go straight to a mesh gateway of the destination's datacenter. With `none`, they go straight to the instance. If it is empty, a more general setting applies, and finally `none`. */
              readonly mode?: string;
            };
            /** The name of the peer (another cluster) that exports the destination. It cannot be combined with `datacenter`. */
            readonly destination_peer?: string;
            /** Rollcall has no admin partitions, so this field must be empty or `default`. */
            readonly destination_partition?: string;
            /** The path of a Unix socket on which the proxy listens for this upstream, in place of `local_bind_port`. */
            readonly local_bind_socket_path?: string;
            /** The file mode of `local_bind_socket_path` as an octal number, such as `0600`. */
            readonly local_bind_socket_mode?: string;
            /** Named ports are not supported in the mesh. The field is stored, but a proxy that has it gets no configuration. */
            readonly destination_port?: string;
          }[];
          /** Says whether connections to other datacenters and peers pass through mesh gateways. */
          readonly mesh_gateway?: {
            /** With `local`, connections pass a mesh gateway of the caller's datacenter first. With `remote`, they go straight to a mesh gateway of the destination's datacenter. With `none`, they go straight to the instance. If it is empty, a more general setting applies, and finally `none`. */
            readonly mode?: string;
          };
          /** Makes single HTTP paths of the service, such as those of health checks and metrics, reachable for clients outside the service mesh. */
          readonly expose?: {
            /** If true, the agent runs the HTTP and gRPC checks of the service through the proxy, on ports from `ports.expose_min_port` on. Checks with TLS still run directly. Default: false. */
            readonly checks?: boolean;
            /** Has no effect, as in Consul. Each exposed path has a `listener_port` of its own. */
            readonly port?: number;
            /** The HTTP paths of the service that the proxy serves without TLS and without intentions, each on a port of its own. */
            readonly paths?: readonly {
              /** The exact HTTP path to expose, such as `/metrics`. Required. */
              readonly path?: string;
              /** The port on which the service itself serves this path. */
              readonly local_path_port?: number;
              /** The port on which the proxy serves this path. Required, and each exposed path needs another port. */
              readonly listener_port?: number;
              /** The protocol of the exposed path: `http` (the default) or `http2`. */
              readonly protocol?: string;
            }[];
          };
        };
        /** The region and zone in which the instance runs. They are only stored and returned. */
        readonly locality?: {
          /** The name of the region, such as `eu-west-1`. It is only stored, and does not influence routing. */
          readonly region?: string;
          /** The name of the zone within the region, such as `eu-west-1a`. It is only stored, and does not influence routing. */
          readonly zone?: string;
        };
        /** A sidecar is a proxy, so it can neither be native nor have a sidecar. Leave this block out. */
        readonly connect?: {
          /** Must be false, because a proxy cannot be a native service of the mesh. */
          readonly native?: boolean;
          /** Must be absent, because a sidecar cannot have a sidecar of its own. */
          readonly sidecar_service?: Readonly<Record<string, unknown>>;
        };
      };
    };
  };
  /** Registers several service instances that run on this node, as a list of `service` blocks. */
  readonly services?: readonly {
    /** The role of the instance: empty for an ordinary service, `connect-proxy` for a proxy of the service mesh, or `mesh-gateway`, `ingress-gateway`, `terminating-gateway` or `api-gateway`. */
    readonly kind?: string;
    /** The ID of the service instance, which is unique on its node. Default: the name of the service. */
    readonly id?: string;
    /** The name of the service, which all its instances share and by which clients look it up. Required. Use only letters, digits and `-`, so that DNS can find it. */
    readonly name?: string;
    /** Labels of the instance, such as `primary` or `v2`. Clients select instances by them, with the parameter `tag` or the DNS name `TAG.NAME.service.consul`. */
    readonly tags?: readonly string[];
    /** The IP address or host name at which clients reach the instance. If it is empty, clients use the address of the node. */
    readonly address?: string;
    /** Further addresses of the instance, by a tag such as `wan` or `lan_ipv6`. With `translate_wan_addrs`, clients in other datacenters get the `wan` address. */
    readonly tagged_addresses?: Readonly<Record<string, {
      /** The IP address or host name at which the instance is reached from the network that the tag names. */
      readonly address?: string;
      /** The port on which the instance is reached at this tagged address. */
      readonly port?: number;
    }>>;
    /** Pairs of keys and values that describe the instance, such as its version. There can be 64 pairs. A key has up to 128 letters, digits, `-` and `_`, and a value up to 512 bytes. */
    readonly meta?: Readonly<Record<string, string>>;
    /** The port on which the instance listens. If the instance has `ports`, this is the number of its default port. */
    readonly port?: number;
    /** The named ports of an instance that listens on several. Exactly one of them is the default port. */
    readonly ports?: readonly {
      /** The name of the port, such as `http` or `metrics`. It must be unique within the instance. */
      readonly name?: string;
      /** The number of the port, which must be greater than 0. */
      readonly port?: number;
      /** If true, clients that ask for no named port get this one. Exactly one port must have it. */
      readonly default?: boolean;
    }[];
    /** The path of the Unix socket on which the instance listens, in place of an address and a port. */
    readonly socket_path?: string;
    /** One health check of the instance, which the agent runs. */
    readonly check?: {
      /** The ID of the check, which is unique on its node. Default: the name of the check; within a service, `service:ID`, followed by `:1`, `:2` and so on if the service has several checks. */
      readonly id?: string;
      /** The name of the check, for people to read. A check outside a service definition needs one. Within a service, the default is `Service 'NAME' check`. */
      readonly name?: string;
      /** A free text for people, such as what the check tests. It is only stored and shown. */
      readonly notes?: string;
      /** The ID of the instance on this agent that the check tests. If it is empty, the check tests the node, and counts for all its instances. A check within a service definition always tests that service. */
      readonly service_id?: string;
      /** The ACL token with which the agent writes the check to the catalog. A check within a service uses the token of the service by default. In a registration over HTTP, a token that the request sends takes precedence. */
      readonly token?: string;
      /** The status of the check until its first result: `passing`, `warning` or `critical` (the default). */
      readonly status?: string;
      /** Makes this a script check, which runs this program with these arguments, without a shell. Exit code 0 is passing, 1 is a warning, and any other is critical. The agent needs `enable_script_checks`, or `enable_local_script_checks` for checks in its configuration files. */
      readonly args?: readonly string[];
      /** Makes this an HTTP check, which requests this URL. A status from 200 to 299 is passing, 429 is a warning, and any other result is critical. */
      readonly http?: string;
      /** The headers that an HTTP check sends. Each name has a list of values. */
      readonly header?: Readonly<Record<string, readonly string[]>>;
      /** The method of the requests of an HTTP check. Default: `GET`. */
      readonly method?: string;
      /** The body that an HTTP check sends with each request. Default: none. */
      readonly body?: string;
      /** The number of bytes of the check's output that are kept. It can only lower the agent's `check_output_max_size`, which is also the default (4096). */
      readonly output_max_size?: number;
      /** If true, an HTTP check does not follow redirects, so a redirect is critical. Default: false. */
      readonly disable_redirects?: boolean;
      /** Makes this a TCP check, which connects to this `host:port`. The check passes if the connection is accepted, and is critical otherwise. */
      readonly tcp?: string;
      /** If true, a TCP check also needs a successful TLS handshake. Default: false. */
      readonly tcp_use_tls?: boolean;
      /** Makes this a UDP check, which sends an empty datagram to this `host:port`. The check is critical if the host is unknown or the port is reported as closed. It passes with any response, and also without one. */
      readonly udp?: string;
      /** The time from the end of one run to the start of the next, such as `10s`. Required for all checks except TTL and alias checks. The minimum is 1 second. */
      readonly interval?: string;
      /** Makes this a Docker check, which runs the program of `args` inside the container with this ID or name. The agent reaches Docker at `DOCKER_HOST`, or at its default socket. */
      readonly docker_container_id?: string;
      /** Has no effect, because a Docker check runs `args` without a shell. It is accepted so that existing definitions work. */
      readonly shell?: string;
      /** Makes this a gRPC check, which calls the standard gRPC health service at `host:port`, or at `host:port/service` for one service. Only the answer `SERVING` is passing. */
      readonly grpc?: string;
      /** If true, a gRPC check connects with TLS. Default: false. */
      readonly grpc_use_tls?: boolean;
      /** Makes this an HTTP/2 ping check, which connects to this `host:port`, and passes if the server acknowledges a PING frame. */
      readonly h2ping?: string;
      /** If false, an HTTP/2 ping check connects without TLS. Default: true. */
      readonly h2ping_use_tls?: boolean;
      /** Makes this a check of the systemd unit or Windows service with this name. A running service is passing, one that starts or stops is a warning, and any other is critical. */
      readonly os_service?: string;
      /** The name that a check with TLS requests, and expects in the certificate of its target. Default: the host of the target. */
      readonly tls_server_name?: string;
      /** If true, a check that uses TLS accepts any certificate of its target. Default: false. */
      readonly tls_skip_verify?: boolean;
      /** Makes this an alias check, which copies the worst status of the checks of this node in the catalog. With `alias_service`, the checks of that instance count too. */
      readonly alias_node?: string;
      /** Makes this an alias check, which copies the worst status of the checks of the instance with this ID, and of its node. The instance is on this agent, unless `alias_node` is set. */
      readonly alias_service?: string;
      /** The time after which a run is stopped and counts as failed. Default: 10 seconds; 30 seconds for script and OS service checks, and 5 minutes for Docker checks. */
      readonly timeout?: string;
      /** Makes this a TTL check, such as `30s`. The application itself reports its status, for example with `PUT /v1/agent/check/pass/ID`. The check becomes critical if no report arrives for this long. It cannot be combined with `interval`. */
      readonly ttl?: string;
      /** The number of successful runs in a row after which the check takes their status. A warning counts as a success. Default: 0, so the first success counts. It has no effect on TTL and alias checks. */
      readonly success_before_passing?: number;
      /** The number of failed runs in a row after which the check becomes a warning, until it becomes critical. It cannot exceed `failures_before_critical`. Default: the same number, so there is no warning. */
      readonly failures_before_warning?: number;
      /** The number of failed runs in a row after which the check becomes critical. Default: 0, so the first failure counts. It has no effect on TTL and alias checks. */
      readonly failures_before_critical?: number;
      /** The time after the start of the check in which failures are ignored, so that a slow service can start. The first success ends the period. A TTL check does not expire for the first time before its end. Default: none. */
      readonly start_period?: string;
      /** The time before the first run of a check with an `interval`. Default: a time within the first interval, chosen so that checks do not all run at once. */
      readonly initial_delay?: string;
      /** If the check stays critical for this long, the agent deregisters its service instance with all its checks. The minimum is 1 minute, and the agent looks for such checks every 30 seconds. Default: never. */
      readonly deregister_critical_service_after?: string;
    };
    /** Several health checks of the instance, in addition to `check`. The worst status among them is the health of the instance. */
    readonly checks?: readonly {
      /** The ID of the check, which is unique on its node. Default: the name of the check; within a service, `service:ID`, followed by `:1`, `:2` and so on if the service has several checks. */
      readonly id?: string;
      /** The name of the check, for people to read. A check outside a service definition needs one. Within a service, the default is `Service 'NAME' check`. */
      readonly name?: string;
      /** A free text for people, such as what the check tests. It is only stored and shown. */
      readonly notes?: string;
      /** The ID of the instance on this agent that the check tests. If it is empty, the check tests the node, and counts for all its instances. A check within a service definition always tests that service. */
      readonly service_id?: string;
      /** The ACL token with which the agent writes the check to the catalog. A check within a service uses the token of the service by default. In a registration over HTTP, a token that the request sends takes precedence. */
      readonly token?: string;
      /** The status of the check until its first result: `passing`, `warning` or `critical` (the default). */
      readonly status?: string;
      /** Makes this a script check, which runs this program with these arguments, without a shell. Exit code 0 is passing, 1 is a warning, and any other is critical. The agent needs `enable_script_checks`, or `enable_local_script_checks` for checks in its configuration files. */
      readonly args?: readonly string[];
      /** Makes this an HTTP check, which requests this URL. A status from 200 to 299 is passing, 429 is a warning, and any other result is critical. */
      readonly http?: string;
      /** The headers that an HTTP check sends. Each name has a list of values. */
      readonly header?: Readonly<Record<string, readonly string[]>>;
      /** The method of the requests of an HTTP check. Default: `GET`. */
      readonly method?: string;
      /** The body that an HTTP check sends with each request. Default: none. */
      readonly body?: string;
      /** The number of bytes of the check's output that are kept. It can only lower the agent's `check_output_max_size`, which is also the default (4096). */
      readonly output_max_size?: number;
      /** If true, an HTTP check does not follow redirects, so a redirect is critical. Default: false. */
      readonly disable_redirects?: boolean;
      /** Makes this a TCP check, which connects to this `host:port`. The check passes if the connection is accepted, and is critical otherwise. */
      readonly tcp?: string;
      /** If true, a TCP check also needs a successful TLS handshake. Default: false. */
      readonly tcp_use_tls?: boolean;
      /** Makes this a UDP check, which sends an empty datagram to this `host:port`. The check is critical if the host is unknown or the port is reported as closed. It passes with any response, and also without one. */
      readonly udp?: string;
      /** The time from the end of one run to the start of the next, such as `10s`. Required for all checks except TTL and alias checks. The minimum is 1 second. */
      readonly interval?: string;
      /** Makes this a Docker check, which runs the program of `args` inside the container with this ID or name. The agent reaches Docker at `DOCKER_HOST`, or at its default socket. */
      readonly docker_container_id?: string;
      /** Has no effect, because a Docker check runs `args` without a shell. It is accepted so that existing definitions work. */
      readonly shell?: string;
      /** Makes this a gRPC check, which calls the standard gRPC health service at `host:port`, or at `host:port/service` for one service. Only the answer `SERVING` is passing. */
      readonly grpc?: string;
      /** If true, a gRPC check connects with TLS. Default: false. */
      readonly grpc_use_tls?: boolean;
      /** Makes this an HTTP/2 ping check, which connects to this `host:port`, and passes if the server acknowledges a PING frame. */
      readonly h2ping?: string;
      /** If false, an HTTP/2 ping check connects without TLS. Default: true. */
      readonly h2ping_use_tls?: boolean;
      /** Makes this a check of the systemd unit or Windows service with this name. A running service is passing, one that starts or stops is a warning, and any other is critical. */
      readonly os_service?: string;
      /** The name that a check with TLS requests, and expects in the certificate of its target. Default: the host of the target. */
      readonly tls_server_name?: string;
      /** If true, a check that uses TLS accepts any certificate of its target. Default: false. */
      readonly tls_skip_verify?: boolean;
      /** Makes this an alias check, which copies the worst status of the checks of this node in the catalog. With `alias_service`, the checks of that instance count too. */
      readonly alias_node?: string;
      /** Makes this an alias check, which copies the worst status of the checks of the instance with this ID, and of its node. The instance is on this agent, unless `alias_node` is set. */
      readonly alias_service?: string;
      /** The time after which a run is stopped and counts as failed. Default: 10 seconds; 30 seconds for script and OS service checks, and 5 minutes for Docker checks. */
      readonly timeout?: string;
      /** Makes this a TTL check, such as `30s`. The application itself reports its status, for example with `PUT /v1/agent/check/pass/ID`. The check becomes critical if no report arrives for this long. It cannot be combined with `interval`. */
      readonly ttl?: string;
      /** The number of successful runs in a row after which the check takes their status. A warning counts as a success. Default: 0, so the first success counts. It has no effect on TTL and alias checks. */
      readonly success_before_passing?: number;
      /** The number of failed runs in a row after which the check becomes a warning, until it becomes critical. It cannot exceed `failures_before_critical`. Default: the same number, so there is no warning. */
      readonly failures_before_warning?: number;
      /** The number of failed runs in a row after which the check becomes critical. Default: 0, so the first failure counts. It has no effect on TTL and alias checks. */
      readonly failures_before_critical?: number;
      /** The time after the start of the check in which failures are ignored, so that a slow service can start. The first success ends the period. A TTL check does not expire for the first time before its end. Default: none. */
      readonly start_period?: string;
      /** The time before the first run of a check with an `interval`. Default: a time within the first interval, chosen so that checks do not all run at once. */
      readonly initial_delay?: string;
      /** If the check stays critical for this long, the agent deregisters its service instance with all its checks. The minimum is 1 minute, and the agent looks for such checks every 30 seconds. Default: never. */
      readonly deregister_critical_service_after?: string;
    }[];
    /** The ACL token with which the agent writes the instance to the catalog. It needs `service:write` for the name of the service. In a registration over HTTP, a token that the request sends takes precedence. */
    readonly token?: string;
    /** The weights that DNS SRV records give the instance, so that clients can send it a larger or smaller share of the requests. Default: 1 for both. */
    readonly weights?: {
      /** The weight of the instance while all its checks pass, from 1 to 65535. */
      readonly passing?: number;
      /** The weight of the instance while one of its checks, or one of its node, has a warning, from 0 to 65535. */
      readonly warning?: number;
    };
    /** If true, other programs may change the tags of the instance in the catalog, and its agent adopts them. If false (the default), the agent restores its own tags. */
    readonly enable_tag_override?: boolean;
    /** The settings of a proxy or gateway of the service mesh. Ordinary services do not need them. */
    readonly proxy?: {
      /** The name of the service that this proxy represents in the mesh. Required for a `connect-proxy`; a sidecar gets the name of its service by default. */
      readonly destination_service_name?: string;
      /** The ID of the instance, on the same node, that this proxy represents. A sidecar gets the ID of its service by default. */
      readonly destination_service_id?: string;
      /** The address to which the proxy forwards incoming connections. Default: `127.0.0.1`. */
      readonly local_service_address?: string;
      /** The port to which the proxy forwards incoming connections. A sidecar gets the port of its service by default. */
      readonly local_service_port?: number;
      /** The path of the Unix socket to which the proxy forwards incoming connections, in place of an address and a port. */
      readonly local_service_socket_path?: string;
      /** How the service reaches other services. With `direct` (the default), it connects to the local ports of its upstreams. With `transparent`, firewall rules redirect all its connections to the proxy. */
      readonly mode?: string;
      /** The settings that apply if the proxy has the mode `transparent`. */
      readonly transparent_proxy?: {
        /** The port on which the proxy receives the redirected outgoing connections of its service. Default: 15001. */
        readonly outbound_listener_port?: number;
        /** If true, transparent proxies can reach a single instance of this service at its own IP address, and not only at the virtual IP of the service. Default: false. */
        readonly dialed_directly?: boolean;
      };
      /** With `strict` (the default), the proxy accepts only clients with a certificate of the mesh. With `permissive`, a transparent proxy also passes on connections without TLS and without intentions, if the `mesh` entry allows that. */
      readonly mutual_tls_mode?: string;
      /** Makes Envoy log each connection or request. */
      readonly access_logs?: {
        /** If true, the proxy writes a line for each request or connection. Default: false. */
        readonly enabled?: boolean;
        /** If true, the proxy does not log the connections that it rejects because they match none of its destinations. Default: false. */
        readonly disable_listener_logs?: boolean;
        /** Where the proxy writes the log: `stdout` (the default), `stderr` or `file`. */
        readonly type?: string;
        /** The path of the log file on the proxy's machine. Required with the `type` `file`, and not allowed otherwise. */
        readonly path?: string;
        /** A JSON object, as text, that defines the fields of each line with Envoy's variables, such as `%START_TIME%`. Default: a JSON line with 24 common fields. */
        readonly json_format?: string;
        /** The format of each line as plain text with Envoy's variables. It cannot be combined with `json_format`. */
        readonly text_format?: string;
      };
      /** Extensions that change the configuration of Envoy sidecars, in the order of this list. Setting them needs the permission `mesh:write`. */
      readonly envoy_extensions?: readonly Readonly<Record<string, unknown>>[];
      /** Further settings that the proxy reads, such as `protocol`, `bind_address` and `local_connect_timeout_ms`. They override those of config entries. The reference of proxy settings explains each key. */
      readonly config?: Readonly<Record<string, unknown>>;
      /** The services that this service calls. For each one, the proxy listens on a local port, and forwards the connections to a healthy instance. */
      readonly upstreams?: readonly {
        /** What `destination_name` refers to: `service` (the default) or `prepared_query`. */
        readonly destination_type?: string;
        /** Rollcall has no namespaces, so this field must be empty or `default`. */
        readonly destination_namespace?: string;
        /** The name of the service, or of the prepared query, to which the proxy forwards the connections. Required. */
        readonly destination_name?: string;
        /** The datacenter in which the proxy looks for instances of the destination. Default: the proxy's own datacenter. */
        readonly datacenter?: string;
        /** The IP address on which the proxy listens for connections to this upstream. Default: `127.0.0.1`. */
        readonly local_bind_address?: string;
        /** The local port to which the service connects to reach this upstream. Either this field or `local_bind_socket_path` is required. */
        readonly local_bind_port?: number;
        /** Further settings of the proxy for this upstream, such as `protocol`, `connect_timeout_ms`, `limits` and `passive_health_check`. The reference of proxy settings explains each key. */
        readonly config?: Readonly<Record<string, unknown>>;
        /** Says whether connections to other datacenters and peers pass through mesh gateways. */
        readonly mesh_gateway?: {
          /** With `local`, connections pass a mesh gateway of the caller's datacenter first. With `remote`, they go straight to a mesh gateway of the destination's datacenter. With `none`, they go straight to the instance. If it is empty, a more general setting applies, and finally `none`. */
          readonly mode?: string;
        };
        /** The name of the peer (another cluster) that exports the destination. It cannot be combined with `datacenter`. */
        readonly destination_peer?: string;
        /** Rollcall has no admin partitions, so this field must be empty or `default`. */
        readonly destination_partition?: string;
        /** The path of a Unix socket on which the proxy listens for this upstream, in place of `local_bind_port`. */
        readonly local_bind_socket_path?: string;
        /** The file mode of `local_bind_socket_path` as an octal number, such as `0600`. */
        readonly local_bind_socket_mode?: string;
        /** Named ports are not supported in the mesh. The field is stored, but a proxy that has it gets no configuration. */
        readonly destination_port?: string;
      }[];
      /** Says whether connections to other datacenters and peers pass through mesh gateways. */
      readonly mesh_gateway?: {
        /** With `local`, connections pass a mesh gateway of the caller's datacenter first. With `remote`, they go straight to a mesh gateway of the destination's datacenter. With `none`, they go straight to the instance. If it is empty, a more general setting applies, and finally `none`. */
        readonly mode?: string;
      };
      /** Makes single HTTP paths of the service, such as those of health checks and metrics, reachable for clients outside the service mesh. */
      readonly expose?: {
        /** If true, the agent runs the HTTP and gRPC checks of the service through the proxy, on ports from `ports.expose_min_port` on. Checks with TLS still run directly. Default: false. */
        readonly checks?: boolean;
        /** Has no effect, as in Consul. Each exposed path has a `listener_port` of its own. */
        readonly port?: number;
        /** The HTTP paths of the service that the proxy serves without TLS and without intentions, each on a port of its own. */
        readonly paths?: readonly {
          /** The exact HTTP path to expose, such as `/metrics`. Required. */
          readonly path?: string;
          /** The port on which the service itself serves this path. */
          readonly local_path_port?: number;
          /** The port on which the proxy serves this path. Required, and each exposed path needs another port. */
          readonly listener_port?: number;
          /** The protocol of the exposed path: `http` (the default) or `http2`. */
          readonly protocol?: string;
        }[];
      };
    };
    /** The region and zone in which the instance runs. They are only stored and returned. */
    readonly locality?: {
      /** The name of the region, such as `eu-west-1`. It is only stored, and does not influence routing. */
      readonly region?: string;
      /** The name of the zone within the region, such as `eu-west-1a`. It is only stored, and does not influence routing. */
      readonly zone?: string;
    };
    /** Says how the service takes part in the service mesh, which encrypts and authorizes the connections between services. */
    readonly connect?: {
      /** If true, the service itself uses the certificates of the service mesh, and needs no proxy. Default: false. */
      readonly native?: boolean;
      /** Registers a sidecar proxy together with the service. An empty block is enough: the proxy gets the name `NAME-sidecar-proxy`, a port from `ports.sidecar_min_port` on, the address, tags and metadata of the service, and two checks. The block has the fields of a service, except `id`. */
      readonly sidecar_service?: {
        /** The role of the instance: empty for an ordinary service, `connect-proxy` for a proxy of the service mesh, or `mesh-gateway`, `ingress-gateway`, `terminating-gateway` or `api-gateway`. */
        readonly kind?: string;
        /** The ID of the service instance, which is unique on its node. Default: the name of the service. */
        readonly id?: string;
        /** The name of the service, which all its instances share and by which clients look it up. Required. Use only letters, digits and `-`, so that DNS can find it. */
        readonly name?: string;
        /** Labels of the instance, such as `primary` or `v2`. Clients select instances by them, with the parameter `tag` or the DNS name `TAG.NAME.service.consul`. */
        readonly tags?: readonly string[];
        /** The IP address or host name at which clients reach the instance. If it is empty, clients use the address of the node. */
        readonly address?: string;
        /** Further addresses of the instance, by a tag such as `wan` or `lan_ipv6`. With `translate_wan_addrs`, clients in other datacenters get the `wan` address. */
        readonly tagged_addresses?: Readonly<Record<string, {
          /** The IP address or host name at which the instance is reached from the network that the tag names. */
          readonly address?: string;
          /** The port on which the instance is reached at this tagged address. */
          readonly port?: number;
        }>>;
        /** Pairs of keys and values that describe the instance, such as its version. There can be 64 pairs. A key has up to 128 letters, digits, `-` and `_`, and a value up to 512 bytes. */
        readonly meta?: Readonly<Record<string, string>>;
        /** The port on which the instance listens. If the instance has `ports`, this is the number of its default port. */
        readonly port?: number;
        /** The named ports of an instance that listens on several. Exactly one of them is the default port. */
        readonly ports?: readonly {
          /** The name of the port, such as `http` or `metrics`. It must be unique within the instance. */
          readonly name?: string;
          /** The number of the port, which must be greater than 0. */
          readonly port?: number;
          /** If true, clients that ask for no named port get this one. Exactly one port must have it. */
          readonly default?: boolean;
        }[];
        /** The path of the Unix socket on which the instance listens, in place of an address and a port. */
        readonly socket_path?: string;
        /** One health check of the instance, which the agent runs. */
        readonly check?: {
          /** The ID of the check, which is unique on its node. Default: the name of the check; within a service, `service:ID`, followed by `:1`, `:2` and so on if the service has several checks. */
          readonly id?: string;
          /** The name of the check, for people to read. A check outside a service definition needs one. Within a service, the default is `Service 'NAME' check`. */
          readonly name?: string;
          /** A free text for people, such as what the check tests. It is only stored and shown. */
          readonly notes?: string;
          /** The ID of the instance on this agent that the check tests. If it is empty, the check tests the node, and counts for all its instances. A check within a service definition always tests that service. */
          readonly service_id?: string;
          /** The ACL token with which the agent writes the check to the catalog. A check within a service uses the token of the service by default. In a registration over HTTP, a token that the request sends takes precedence. */
          readonly token?: string;
          /** The status of the check until its first result: `passing`, `warning` or `critical` (the default). */
          readonly status?: string;
          /** Makes this a script check, which runs this program with these arguments, without a shell. Exit code 0 is passing, 1 is a warning, and any other is critical. The agent needs `enable_script_checks`, or `enable_local_script_checks` for checks in its configuration files. */
          readonly args?: readonly string[];
          /** Makes this an HTTP check, which requests this URL. A status from 200 to 299 is passing, 429 is a warning, and any other result is critical. */
          readonly http?: string;
          /** The headers that an HTTP check sends. Each name has a list of values. */
          readonly header?: Readonly<Record<string, readonly string[]>>;
          /** The method of the requests of an HTTP check. Default: `GET`. */
          readonly method?: string;
          /** The body that an HTTP check sends with each request. Default: none. */
          readonly body?: string;
          /** The number of bytes of the check's output that are kept. It can only lower the agent's `check_output_max_size`, which is also the default (4096). */
          readonly output_max_size?: number;
          /** If true, an HTTP check does not follow redirects, so a redirect is critical. Default: false. */
          readonly disable_redirects?: boolean;
          /** Makes this a TCP check, which connects to this `host:port`. The check passes if the connection is accepted, and is critical otherwise. */
          readonly tcp?: string;
          /** If true, a TCP check also needs a successful TLS handshake. Default: false. */
          readonly tcp_use_tls?: boolean;
          /** Makes this a UDP check, which sends an empty datagram to this `host:port`. The check is critical if the host is unknown or the port is reported as closed. It passes with any response, and also without one. */
          readonly udp?: string;
          /** The time from the end of one run to the start of the next, such as `10s`. Required for all checks except TTL and alias checks. The minimum is 1 second. */
          readonly interval?: string;
          /** Makes this a Docker check, which runs the program of `args` inside the container with this ID or name. The agent reaches Docker at `DOCKER_HOST`, or at its default socket. */
          readonly docker_container_id?: string;
          /** Has no effect, because a Docker check runs `args` without a shell. It is accepted so that existing definitions work. */
          readonly shell?: string;
          /** Makes this a gRPC check, which calls the standard gRPC health service at `host:port`, or at `host:port/service` for one service. Only the answer `SERVING` is passing. */
          readonly grpc?: string;
          /** If true, a gRPC check connects with TLS. Default: false. */
          readonly grpc_use_tls?: boolean;
          /** Makes this an HTTP/2 ping check, which connects to this `host:port`, and passes if the server acknowledges a PING frame. */
          readonly h2ping?: string;
          /** If false, an HTTP/2 ping check connects without TLS. Default: true. */
          readonly h2ping_use_tls?: boolean;
          /** Makes this a check of the systemd unit or Windows service with this name. A running service is passing, one that starts or stops is a warning, and any other is critical. */
          readonly os_service?: string;
          /** The name that a check with TLS requests, and expects in the certificate of its target. Default: the host of the target. */
          readonly tls_server_name?: string;
          /** If true, a check that uses TLS accepts any certificate of its target. Default: false. */
          readonly tls_skip_verify?: boolean;
          /** Makes this an alias check, which copies the worst status of the checks of this node in the catalog. With `alias_service`, the checks of that instance count too. */
          readonly alias_node?: string;
          /** Makes this an alias check, which copies the worst status of the checks of the instance with this ID, and of its node. The instance is on this agent, unless `alias_node` is set. */
          readonly alias_service?: string;
          /** The time after which a run is stopped and counts as failed. Default: 10 seconds; 30 seconds for script and OS service checks, and 5 minutes for Docker checks. */
          readonly timeout?: string;
          /** Makes this a TTL check, such as `30s`. The application itself reports its status, for example with `PUT /v1/agent/check/pass/ID`. The check becomes critical if no report arrives for this long. It cannot be combined with `interval`. */
          readonly ttl?: string;
          /** The number of successful runs in a row after which the check takes their status. A warning counts as a success. Default: 0, so the first success counts. It has no effect on TTL and alias checks. */
          readonly success_before_passing?: number;
          /** The number of failed runs in a row after which the check becomes a warning, until it becomes critical. It cannot exceed `failures_before_critical`. Default: the same number, so there is no warning. */
          readonly failures_before_warning?: number;
          /** The number of failed runs in a row after which the check becomes critical. Default: 0, so the first failure counts. It has no effect on TTL and alias checks. */
          readonly failures_before_critical?: number;
          /** The time after the start of the check in which failures are ignored, so that a slow service can start. The first success ends the period. A TTL check does not expire for the first time before its end. Default: none. */
          readonly start_period?: string;
          /** The time before the first run of a check with an `interval`. Default: a time within the first interval, chosen so that checks do not all run at once. */
          readonly initial_delay?: string;
          /** If the check stays critical for this long, the agent deregisters its service instance with all its checks. The minimum is 1 minute, and the agent looks for such checks every 30 seconds. Default: never. */
          readonly deregister_critical_service_after?: string;
        };
        /** Several health checks of the instance, in addition to `check`. The worst status among them is the health of the instance. */
        readonly checks?: readonly {
          /** The ID of the check, which is unique on its node. Default: the name of the check; within a service, `service:ID`, followed by `:1`, `:2` and so on if the service has several checks. */
          readonly id?: string;
          /** The name of the check, for people to read. A check outside a service definition needs one. Within a service, the default is `Service 'NAME' check`. */
          readonly name?: string;
          /** A free text for people, such as what the check tests. It is only stored and shown. */
          readonly notes?: string;
          /** The ID of the instance on this agent that the check tests. If it is empty, the check tests the node, and counts for all its instances. A check within a service definition always tests that service. */
          readonly service_id?: string;
          /** The ACL token with which the agent writes the check to the catalog. A check within a service uses the token of the service by default. In a registration over HTTP, a token that the request sends takes precedence. */
          readonly token?: string;
          /** The status of the check until its first result: `passing`, `warning` or `critical` (the default). */
          readonly status?: string;
          /** Makes this a script check, which runs this program with these arguments, without a shell. Exit code 0 is passing, 1 is a warning, and any other is critical. The agent needs `enable_script_checks`, or `enable_local_script_checks` for checks in its configuration files. */
          readonly args?: readonly string[];
          /** Makes this an HTTP check, which requests this URL. A status from 200 to 299 is passing, 429 is a warning, and any other result is critical. */
          readonly http?: string;
          /** The headers that an HTTP check sends. Each name has a list of values. */
          readonly header?: Readonly<Record<string, readonly string[]>>;
          /** The method of the requests of an HTTP check. Default: `GET`. */
          readonly method?: string;
          /** The body that an HTTP check sends with each request. Default: none. */
          readonly body?: string;
          /** The number of bytes of the check's output that are kept. It can only lower the agent's `check_output_max_size`, which is also the default (4096). */
          readonly output_max_size?: number;
          /** If true, an HTTP check does not follow redirects, so a redirect is critical. Default: false. */
          readonly disable_redirects?: boolean;
          /** Makes this a TCP check, which connects to this `host:port`. The check passes if the connection is accepted, and is critical otherwise. */
          readonly tcp?: string;
          /** If true, a TCP check also needs a successful TLS handshake. Default: false. */
          readonly tcp_use_tls?: boolean;
          /** Makes this a UDP check, which sends an empty datagram to this `host:port`. The check is critical if the host is unknown or the port is reported as closed. It passes with any response, and also without one. */
          readonly udp?: string;
          /** The time from the end of one run to the start of the next, such as `10s`. Required for all checks except TTL and alias checks. The minimum is 1 second. */
          readonly interval?: string;
          /** Makes this a Docker check, which runs the program of `args` inside the container with this ID or name. The agent reaches Docker at `DOCKER_HOST`, or at its default socket. */
          readonly docker_container_id?: string;
          /** Has no effect, because a Docker check runs `args` without a shell. It is accepted so that existing definitions work. */
          readonly shell?: string;
          /** Makes this a gRPC check, which calls the standard gRPC health service at `host:port`, or at `host:port/service` for one service. Only the answer `SERVING` is passing. */
          readonly grpc?: string;
          /** If true, a gRPC check connects with TLS. Default: false. */
          readonly grpc_use_tls?: boolean;
          /** Makes this an HTTP/2 ping check, which connects to this `host:port`, and passes if the server acknowledges a PING frame. */
          readonly h2ping?: string;
          /** If false, an HTTP/2 ping check connects without TLS. Default: true. */
          readonly h2ping_use_tls?: boolean;
          /** Makes this a check of the systemd unit or Windows service with this name. A running service is passing, one that starts or stops is a warning, and any other is critical. */
          readonly os_service?: string;
          /** The name that a check with TLS requests, and expects in the certificate of its target. Default: the host of the target. */
          readonly tls_server_name?: string;
          /** If true, a check that uses TLS accepts any certificate of its target. Default: false. */
          readonly tls_skip_verify?: boolean;
          /** Makes this an alias check, which copies the worst status of the checks of this node in the catalog. With `alias_service`, the checks of that instance count too. */
          readonly alias_node?: string;
          /** Makes this an alias check, which copies the worst status of the checks of the instance with this ID, and of its node. The instance is on this agent, unless `alias_node` is set. */
          readonly alias_service?: string;
          /** The time after which a run is stopped and counts as failed. Default: 10 seconds; 30 seconds for script and OS service checks, and 5 minutes for Docker checks. */
          readonly timeout?: string;
          /** Makes this a TTL check, such as `30s`. The application itself reports its status, for example with `PUT /v1/agent/check/pass/ID`. The check becomes critical if no report arrives for this long. It cannot be combined with `interval`. */
          readonly ttl?: string;
          /** The number of successful runs in a row after which the check takes their status. A warning counts as a success. Default: 0, so the first success counts. It has no effect on TTL and alias checks. */
          readonly success_before_passing?: number;
          /** The number of failed runs in a row after which the check becomes a warning, until it becomes critical. It cannot exceed `failures_before_critical`. Default: the same number, so there is no warning. */
          readonly failures_before_warning?: number;
          /** The number of failed runs in a row after which the check becomes critical. Default: 0, so the first failure counts. It has no effect on TTL and alias checks. */
          readonly failures_before_critical?: number;
          /** The time after the start of the check in which failures are ignored, so that a slow service can start. The first success ends the period. A TTL check does not expire for the first time before its end. Default: none. */
          readonly start_period?: string;
          /** The time before the first run of a check with an `interval`. Default: a time within the first interval, chosen so that checks do not all run at once. */
          readonly initial_delay?: string;
          /** If the check stays critical for this long, the agent deregisters its service instance with all its checks. The minimum is 1 minute, and the agent looks for such checks every 30 seconds. Default: never. */
          readonly deregister_critical_service_after?: string;
        }[];
        /** The ACL token with which the agent writes the instance to the catalog. It needs `service:write` for the name of the service. In a registration over HTTP, a token that the request sends takes precedence. */
        readonly token?: string;
        /** The weights that DNS SRV records give the instance, so that clients can send it a larger or smaller share of the requests. Default: 1 for both. */
        readonly weights?: {
          /** The weight of the instance while all its checks pass, from 1 to 65535. */
          readonly passing?: number;
          /** The weight of the instance while one of its checks, or one of its node, has a warning, from 0 to 65535. */
          readonly warning?: number;
        };
        /** If true, other programs may change the tags of the instance in the catalog, and its agent adopts them. If false (the default), the agent restores its own tags. */
        readonly enable_tag_override?: boolean;
        /** The settings of a proxy or gateway of the service mesh. Ordinary services do not need them. */
        readonly proxy?: {
          /** The name of the service that this proxy represents in the mesh. Required for a `connect-proxy`; a sidecar gets the name of its service by default. */
          readonly destination_service_name?: string;
          /** The ID of the instance, on the same node, that this proxy represents. A sidecar gets the ID of its service by default. */
          readonly destination_service_id?: string;
          /** The address to which the proxy forwards incoming connections. Default: `127.0.0.1`. */
          readonly local_service_address?: string;
          /** The port to which the proxy forwards incoming connections. A sidecar gets the port of its service by default. */
          readonly local_service_port?: number;
          /** The path of the Unix socket to which the proxy forwards incoming connections, in place of an address and a port. */
          readonly local_service_socket_path?: string;
          /** How the service reaches other services. With `direct` (the default), it connects to the local ports of its upstreams. With `transparent`, firewall rules redirect all its connections to the proxy. */
          readonly mode?: string;
          /** The settings that apply if the proxy has the mode `transparent`. */
          readonly transparent_proxy?: {
            /** The port on which the proxy receives the redirected outgoing connections of its service. Default: 15001. */
            readonly outbound_listener_port?: number;
            /** If true, transparent proxies can reach a single instance of this service at its own IP address, and not only at the virtual IP of the service. Default: false. */
            readonly dialed_directly?: boolean;
          };
          /** With `strict` (the default), the proxy accepts only clients with a certificate of the mesh. With `permissive`, a transparent proxy also passes on connections without TLS and without intentions, if the `mesh` entry allows that. */
          readonly mutual_tls_mode?: string;
          /** Makes Envoy log each connection or request. */
          readonly access_logs?: {
            /** If true, the proxy writes a line for each request or connection. Default: false. */
            readonly enabled?: boolean;
            /** If true, the proxy does not log the connections that it rejects because they match none of its destinations. Default: false. */
            readonly disable_listener_logs?: boolean;
            /** Where the proxy writes the log: `stdout` (the default), `stderr` or `file`. */
            readonly type?: string;
            /** The path of the log file on the proxy's machine. Required with the `type` `file`, and not allowed otherwise. */
            readonly path?: string;
            /** A JSON object, as text, that defines the fields of each line with Envoy's variables, such as `%START_TIME%`. Default: a JSON line with 24 common fields. */
            readonly json_format?: string;
            /** The format of each line as plain text with Envoy's variables. It cannot be combined with `json_format`. */
            readonly text_format?: string;
          };
          /** Extensions that change the configuration of Envoy sidecars, in the order of this list. Setting them needs the permission `mesh:write`. */
          readonly envoy_extensions?: readonly Readonly<Record<string, unknown>>[];
          /** Further settings that the proxy reads, such as `protocol`, `bind_address` and `local_connect_timeout_ms`. They override those of config entries. The reference of proxy settings explains each key. */
          readonly config?: Readonly<Record<string, unknown>>;
          /** The services that this service calls. For each one, the proxy listens on a local port, and forwards the connections to a healthy instance. */
          readonly upstreams?: readonly {
            /** What `destination_name` refers to: `service` (the default) or `prepared_query`. */
            readonly destination_type?: string;
            /** Rollcall has no namespaces, so this field must be empty or `default`. */
            readonly destination_namespace?: string;
            /** The name of the service, or of the prepared query, to which the proxy forwards the connections. Required. */
            readonly destination_name?: string;
            /** The datacenter in which the proxy looks for instances of the destination. Default: the proxy's own datacenter. */
            readonly datacenter?: string;
            /** The IP address on which the proxy listens for connections to this upstream. Default: `127.0.0.1`. */
            readonly local_bind_address?: string;
            /** The local port to which the service connects to reach this upstream. Either this field or `local_bind_socket_path` is required. */
            readonly local_bind_port?: number;
            /** Further settings of the proxy for this upstream, such as `protocol`, `connect_timeout_ms`, `limits` and `passive_health_check`. The reference of proxy settings explains each key. */
            readonly config?: Readonly<Record<string, unknown>>;
            /** Says whether connections to other datacenters and peers pass through mesh gateways. */
            readonly mesh_gateway?: {
              /** With `local`, connections pass a mesh gateway of the caller's datacenter first. With `remote`, they go straight to a mesh gateway of the destination's datacenter. With `none`, they go straight to the instance. If it is empty, a more general setting applies, and finally `none`. */
              readonly mode?: string;
            };
            /** The name of the peer (another cluster) that exports the destination. It cannot be combined with `datacenter`. */
            readonly destination_peer?: string;
            /** Rollcall has no admin partitions, so this field must be empty or `default`. */
            readonly destination_partition?: string;
            /** The path of a Unix socket on which the proxy listens for this upstream, in place of `local_bind_port`. */
            readonly local_bind_socket_path?: string;
            /** The file mode of `local_bind_socket_path` as an octal number, such as `0600`. */
            readonly local_bind_socket_mode?: string;
            /** Named ports are not supported in the mesh. The field is stored, but a proxy that has it gets no configuration. */
            readonly destination_port?: string;
          }[];
          /** Says whether connections to other datacenters and peers pass through mesh gateways. */
          readonly mesh_gateway?: {
            /** With `local`, connections pass a mesh gateway of the caller's datacenter first. With `remote`, they go straight to a mesh gateway of the destination's datacenter. With `none`, they go straight to the instance. If it is empty, a more general setting applies, and finally `none`. */
            readonly mode?: string;
          };
          /** Makes single HTTP paths of the service, such as those of health checks and metrics, reachable for clients outside the service mesh. */
          readonly expose?: {
            /** If true, the agent runs the HTTP and gRPC checks of the service through the proxy, on ports from `ports.expose_min_port` on. Checks with TLS still run directly. Default: false. */
            readonly checks?: boolean;
            /** Has no effect, as in Consul. Each exposed path has a `listener_port` of its own. */
            readonly port?: number;
            /** The HTTP paths of the service that the proxy serves without TLS and without intentions, each on a port of its own. */
            readonly paths?: readonly {
              /** The exact HTTP path to expose, such as `/metrics`. Required. */
              readonly path?: string;
              /** The port on which the service itself serves this path. */
              readonly local_path_port?: number;
              /** The port on which the proxy serves this path. Required, and each exposed path needs another port. */
              readonly listener_port?: number;
              /** The protocol of the exposed path: `http` (the default) or `http2`. */
              readonly protocol?: string;
            }[];
          };
        };
        /** The region and zone in which the instance runs. They are only stored and returned. */
        readonly locality?: {
          /** The name of the region, such as `eu-west-1`. It is only stored, and does not influence routing. */
          readonly region?: string;
          /** The name of the zone within the region, such as `eu-west-1a`. It is only stored, and does not influence routing. */
          readonly zone?: string;
        };
        /** A sidecar is a proxy, so it can neither be native nor have a sidecar. Leave this block out. */
        readonly connect?: {
          /** Must be false, because a proxy cannot be a native service of the mesh. */
          readonly native?: boolean;
          /** Must be absent, because a sidecar cannot have a sidecar of its own. */
          readonly sidecar_service?: Readonly<Record<string, unknown>>;
        };
      };
    };
  }[];
  /** The shortest TTL that the servers accept for a new session. Shorter TTLs make clients renew their sessions more often. Default: "10s". */
  readonly session_ttl_min?: string;
  /** Stops on SIGINT (Ctrl-C) without leaving the cluster. Default: true for servers, false for clients. */
  readonly skip_leave_on_interrupt?: boolean;
  /** Types of records and log commands from 44 to 63 that the server drops, instead of refusing them. Later versions of Consul write them, and `migrate check` names them. Set it on all servers, and keep it. */
  readonly skip_record_types?: readonly number[];
  /** Agents to join at startup. If none responds, they are retried like `retry_join`. */
  readonly start_join?: readonly string[];
  /** Servers of other datacenters to join at startup. If none responds, they are retried like those of `retry_join_wan`. */
  readonly start_join_wan?: readonly string[];
  /** The facility under which `enable_syslog` sends the log to syslog: `LOCAL0` to `LOCAL7`, `DAEMON` and so on. Default: "LOCAL0". */
  readonly syslog_facility?: string;
  /** Additional addresses of the node by tag, listed in the catalog. */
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
    /** Prefix of all metric names. Default: "consul". */
    readonly metrics_prefix?: string;
    /** Metrics to include (`+prefix`) and to exclude (`-prefix`). The longest matching prefix wins. */
    readonly prefix_filter?: readonly string[];
    /** A value above 0 enables `/v1/agent/metrics?format=prometheus`. A metric with many label sets loses those that are idle for this long. Default: "0s". */
    readonly prometheus_retention_time?: string;
    /** Makes the leader export the metric `health.instances`, with the number of healthy and failing instances of each service. A token with `agent:read` then sees the names of all services. Default: false. */
    readonly service_health?: boolean;
    /** Sends the agent's metrics over UDP to the StatsD server at this `host:port`. */
    readonly statsd_address?: string;
    /** Sends the agent's metrics over TCP to the statsite server at this `host:port`. */
    readonly statsite_address?: string;
  };
  readonly tls?: {
    readonly defaults?: {
      /** Path of a PEM file with the certificate authorities that the agent trusts to sign the certificates of other agents and of clients. This key applies to all kinds of connections, unless their own block sets it. */
      readonly ca_file?: string;
      /** Path of a directory of PEM files with the certificate authorities that the agent trusts. It applies if `ca_file` is not set. This key applies to all kinds of connections, unless their own block sets it. */
      readonly ca_path?: string;
      /** Path of a PEM file with the agent's own certificate, followed by any intermediate certificates. This key applies to all kinds of connections, unless their own block sets it. */
      readonly cert_file?: string;
      /** Path of a PEM file with the private key of `cert_file`. The key must not be encrypted. This key applies to all kinds of connections, unless their own block sets it. */
      readonly key_file?: string;
      /** Cipher suites of TLS 1.2 and earlier, separated by commas, with the names of Go: `TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256`. This key applies to all kinds of connections, unless their own block sets it. */
      readonly tls_cipher_suites?: string;
      /** The permitted key exchanges of TLS, the preferred one first: `X25519MLKEM768`, `X25519`, `P-256`, `P-384`, `P-521`. Default: the last four. This key applies to all kinds of connections, unless their own block sets it. */
      readonly tls_ecdh_curves?: unknown;
      /** The oldest version of TLS that the agent accepts: `tls10`, `tls11`, `tls12` (the default) or `tls13`. This key applies to all kinds of connections, unless their own block sets it. */
      readonly tls_min_version?: string;
      /** Accepts connections only with a client certificate from a trusted authority. This key applies to all kinds of connections, unless their own block sets it. Default: false. */
      readonly verify_incoming?: boolean;
      /** Makes the agent connect to servers with TLS, and verify that a trusted authority has signed their certificates. Default: false. */
      readonly verify_outgoing?: boolean;
      /** Makes the agent verify that the certificate of a server has the name `server.<datacenter>.<domain>`, so that a client agent cannot pose as a server. It enables `verify_outgoing`. Default: false. */
      readonly verify_server_hostname?: boolean;
    };
    readonly grpc?: {
      /** Path of a PEM file with the certificate authorities that the agent trusts to sign the certificates of other agents and of clients. This key applies only to `ports.grpc_tls`. */
      readonly ca_file?: string;
      /** Path of a directory of PEM files with the certificate authorities that the agent trusts. It applies if `ca_file` is not set. This key applies only to `ports.grpc_tls`. */
      readonly ca_path?: string;
      /** Path of a PEM file with the agent's own certificate, followed by any intermediate certificates. This key applies only to `ports.grpc_tls`. */
      readonly cert_file?: string;
      /** Path of a PEM file with the private key of `cert_file`. The key must not be encrypted. This key applies only to `ports.grpc_tls`. */
      readonly key_file?: string;
      /** Cipher suites of TLS 1.2 and earlier, separated by commas, with the names of Go: `TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256`. This key applies only to `ports.grpc_tls`. */
      readonly tls_cipher_suites?: string;
      /** The permitted key exchanges of TLS, the preferred one first: `X25519MLKEM768`, `X25519`, `P-256`, `P-384`, `P-521`. Default: the last four. This key applies only to `ports.grpc_tls`. */
      readonly tls_ecdh_curves?: unknown;
      /** The oldest version of TLS that the agent accepts: `tls10`, `tls11`, `tls12` (the default) or `tls13`. This key applies only to `ports.grpc_tls`. */
      readonly tls_min_version?: string;
      /** Demands TLS for gRPC with the certificate of `auto_encrypt` or `auto_config`: the agent does not start with `ports.grpc` unless `ports.grpc_tls` is set. Default: false. */
      readonly use_auto_cert?: boolean;
      /** Accepts connections only with a client certificate from a trusted authority. This key applies only to `ports.grpc_tls`. Default: false. */
      readonly verify_incoming?: boolean;
    };
    readonly https?: {
      /** Path of a PEM file with the certificate authorities that the agent trusts to sign the certificates of other agents and of clients. This key applies only to the HTTPS port. */
      readonly ca_file?: string;
      /** Path of a directory of PEM files with the certificate authorities that the agent trusts. It applies if `ca_file` is not set. This key applies only to the HTTPS port. */
      readonly ca_path?: string;
      /** Path of a PEM file with the agent's own certificate, followed by any intermediate certificates. This key applies only to the HTTPS port. */
      readonly cert_file?: string;
      /** Path of a PEM file with the private key of `cert_file`. The key must not be encrypted. This key applies only to the HTTPS port. */
      readonly key_file?: string;
      /** Cipher suites of TLS 1.2 and earlier, separated by commas, with the names of Go: `TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256`. This key applies only to the HTTPS port. */
      readonly tls_cipher_suites?: string;
      /** The permitted key exchanges of TLS, the preferred one first: `X25519MLKEM768`, `X25519`, `P-256`, `P-384`, `P-521`. Default: the last four. This key applies only to the HTTPS port. */
      readonly tls_ecdh_curves?: unknown;
      /** The oldest version of TLS that the agent accepts: `tls10`, `tls11`, `tls12` (the default) or `tls13`. This key applies only to the HTTPS port. */
      readonly tls_min_version?: string;
      /** Accepts connections only with a client certificate from a trusted authority. This key applies only to the HTTPS port. Default: false. */
      readonly verify_incoming?: boolean;
    };
    readonly internal_rpc?: {
      /** Path of a PEM file with the certificate authorities that the agent trusts to sign the certificates of other agents and of clients. This key applies only to port 8300. */
      readonly ca_file?: string;
      /** Path of a directory of PEM files with the certificate authorities that the agent trusts. It applies if `ca_file` is not set. This key applies only to port 8300. */
      readonly ca_path?: string;
      /** Path of a PEM file with the agent's own certificate, followed by any intermediate certificates. This key applies only to port 8300. */
      readonly cert_file?: string;
      /** Path of a PEM file with the private key of `cert_file`. The key must not be encrypted. This key applies only to port 8300. */
      readonly key_file?: string;
      /** Cipher suites of TLS 1.2 and earlier, separated by commas, with the names of Go: `TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256`. This key applies only to port 8300. */
      readonly tls_cipher_suites?: string;
      /** The permitted key exchanges of TLS, the preferred one first: `X25519MLKEM768`, `X25519`, `P-256`, `P-384`, `P-521`. Default: the last four. This key applies only to port 8300. */
      readonly tls_ecdh_curves?: unknown;
      /** The oldest version of TLS that the agent accepts: `tls10`, `tls11`, `tls12` (the default) or `tls13`. This key applies only to port 8300. */
      readonly tls_min_version?: string;
      /** Accepts connections only with a client certificate from a trusted authority. This key applies only to port 8300. Default: false. */
      readonly verify_incoming?: boolean;
      /** Makes the agent connect to servers with TLS, and verify that a trusted authority has signed their certificates. Default: false. */
      readonly verify_outgoing?: boolean;
      /** Makes the agent verify that the certificate of a server has the name `server.<datacenter>.<domain>`, so that a client agent cannot pose as a server. It enables `verify_outgoing`. Default: false. */
      readonly verify_server_hostname?: boolean;
    };
  };
  /** Cipher suites of TLS 1.2 and earlier, separated by commas, with the names of Go: `TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256`. */
  readonly tls_cipher_suites?: string;
  /** The oldest version of TLS that the agent accepts: `tls10`, `tls11`, `tls12` (the default) or `tls13`. */
  readonly tls_min_version?: string;
  /** Selects the cipher suite in the agent's order, not in that of the client. Default: false. */
  readonly tls_prefer_server_cipher_suites?: boolean;
  /** Makes DNS and the HTTP API return the `wan` address of nodes and services that are in another datacenter, for networks in which their local addresses cannot be reached. Default: false. */
  readonly translate_wan_addrs?: boolean;
  /** Serves the web UI on the HTTP port, below `ui_content_path`. `-dev` enables it too. Default: false. */
  readonly ui?: boolean;
  readonly ui_config?: {
    /** The path in the URL under which the agent serves the web UI. It is the newer name of `ui_content_path`. */
    readonly content_path?: string;
    /** Links from the web UI to your dashboards. The page of each service links to the URL under the key `service`, in which `{{Service.Name}}` and `{{Datacenter}}` are replaced. */
    readonly dashboard_url_templates?: Readonly<Record<string, string>>;
    /** Serves the files in this directory in place of the built-in web UI. It is the newer name of `ui_dir`. */
    readonly dir?: string;
    /** Serves the web UI on the HTTP port. It is the newer name of `ui`. */
    readonly enabled?: boolean;
    /** With the value `prometheus`, the web UI shows request rates and errors in the topology of a service. It also needs `ui_config.metrics_proxy.base_url`. */
    readonly metrics_provider?: string;
    readonly metrics_proxy?: {
      /** Headers, such as credentials, that the agent adds to the metrics queries that it forwards for the web UI. Browsers do not see them. */
      readonly add_headers?: readonly Readonly<Record<string, unknown>>[];
      /** The agent forwards the metrics queries of the web UI to this URL. */
      readonly base_url?: string;
      /** The only paths of the backend that the agent requests, each with the path of `base_url`. Default: `/api/v1/query` and `/api/v1/query_range` for `prometheus`, otherwise all. */
      readonly path_allowlist?: readonly string[];
    };
  };
  /** The path in the URL under which the agent serves the web UI. Default: "/ui/". */
  readonly ui_content_path?: string;
  /** Serves the files in this directory in place of the built-in web UI. It cannot be combined with `ui`. */
  readonly ui_dir?: string;
  readonly unix_sockets?: {
    /** Numeric ID of the group that owns the Unix sockets that the agent listens on. Default: the group of the agent. */
    readonly group?: string;
    /** Permissions of the Unix sockets that the agent listens on, as an octal number such as `0660`. */
    readonly mode?: string;
    /** Name or ID of the user who owns the Unix sockets that the agent listens on. Default: the user of the agent. */
    readonly user?: string;
  };
  readonly usage?: {
    /** Whether a server records who uses services, keys and tokens. `false` also deletes its record. Default: true. */
    readonly enabled?: boolean;
  };
  /** Accepts connections to port 8300 and to the HTTPS port only with TLS and a client certificate from a trusted authority. For the gRPC port, use the `tls` block. Default: false. */
  readonly verify_incoming?: boolean;
  /** Accepts connections to the HTTPS port only with a client certificate from a trusted authority. Default: false. */
  readonly verify_incoming_https?: boolean;
  /** Accepts connections to port 8300 only with TLS and a client certificate from a trusted authority. Default: false. */
  readonly verify_incoming_rpc?: boolean;
  /** Makes the agent connect to servers with TLS, and verify that a trusted authority has signed their certificates. Default: false. */
  readonly verify_outgoing?: boolean;
  /** Makes the agent verify that the certificate of a server has the name `server.<datacenter>.<domain>`, so that a client agent cannot pose as a server. It enables `verify_outgoing`. Default: false. */
  readonly verify_server_hostname?: boolean;
  /** Programs to run, or URLs to call, when the watched data changes. */
  readonly watches?: readonly Readonly<Record<string, unknown>>[];
}
