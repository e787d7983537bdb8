/**
 * The parameters, request body and response of every endpoint, and the types of their records.
 *
 * Generated from the schemas of the agent's HTTP routes. To update it: `npx vitest run codegen -u`.
 */

export interface ReadQuery {
  /** Datacenter to query; default: the agent's own */
  readonly dc?: string;
  /** Blocking query: wait for a greater X-Consul-Index */
  readonly index?: number | string;
  /** Maximum duration of a blocking query, such as 5m */
  readonly wait?: string;
}

export interface DcQuery {
  /** Datacenter to query; default: the agent's own */
  readonly dc?: string;
}

export interface Endpoints {
  /** Get the configuration, member record and statistics of this agent. */
  "GET /v1/agent/self": {
    readonly query: {};
    readonly body: undefined;
    readonly answer: Readonly<Record<string, unknown>> | null;
  };
  /** Get the version of this agent. */
  "GET /v1/agent/version": {
    readonly query: {};
    readonly body: undefined;
    readonly answer: VersionInfo;
  };
  /** Check whether this agent should get requests. */
  "GET /v1/agent/ready": {
    readonly query: {};
    readonly body: undefined;
    readonly answer: unknown;
  };
  /** List the members of the cluster, as seen by this agent. */
  "GET /v1/agent/members": {
    readonly query: {
      /** Filter expression that the returned objects must match */
      readonly filter?: string;
      /** If not empty, list the servers of all datacenters */
      readonly wan?: string;
      /** Only _all: network segments are not supported */
      readonly segment?: string;
    };
    readonly body: undefined;
    readonly answer: readonly Member[] | null;
  };
  /** Reload the configuration. */
  "PUT /v1/agent/reload": {
    readonly query: {};
    readonly body: undefined;
    readonly answer: unknown;
  };
  /** Leave the cluster and stop the agent. */
  "PUT /v1/agent/leave": {
    readonly query: {};
    readonly body: undefined;
    readonly answer: unknown;
  };
  /** Enable or disable maintenance mode of this agent's node. */
  "PUT /v1/agent/maintenance": {
    readonly query: {
      /** Required: whether to enable maintenance mode */
      readonly enable?: string;
      /** Notes of the maintenance check */
      readonly reason?: string;
    };
    readonly body: undefined;
    readonly answer: unknown;
  };
  /** Join the cluster of the agent at an address. */
  "PUT /v1/agent/join/:address": {
    readonly query: {
      /** If not empty, join the WAN pool */
      readonly wan?: string;
    };
    readonly body: undefined;
    readonly answer: unknown;
  };
  /** Force a failed member into the left state. */
  "PUT /v1/agent/force-leave/:node": {
    readonly query: {
      /** Also remove it from the list of members */
      readonly prune?: boolean;
      /** Only in the WAN pool; requires a server */
      readonly wan?: boolean;
    };
    readonly body: undefined;
    readonly answer: unknown;
  };
  /** Stream the log of this agent. */
  "GET /v1/agent/monitor": {
    readonly query: {
      /** trace, debug, info, warn or error; default: info */
      readonly loglevel?: string;
      /** Format each line as JSON */
      readonly logjson?: boolean;
    };
    readonly body: undefined;
    readonly answer: unknown;
  };
  /** List the services of this agent. */
  "GET /v1/agent/services": {
    readonly query: {
      /** Filter expression that the returned objects must match */
      readonly filter?: string;
    };
    readonly body: undefined;
    readonly answer: Readonly<Record<string, AgentService>> | null;
  };
  /** Register a service with this agent, or update it. */
  "PUT /v1/agent/service/register": {
    readonly query: {
      /** Remove existing checks that are not in the definition */
      readonly "replace-existing-checks"?: boolean;
    };
    readonly body: ServiceDefinition;
    readonly answer: unknown;
  };
  /** Deregister a service of this agent and its checks. */
  "PUT /v1/agent/service/deregister/:service": {
    readonly query: {};
    readonly body: undefined;
    readonly answer: unknown;
  };
  /** Enable or disable maintenance mode of a service. */
  "PUT /v1/agent/service/maintenance/:service": {
    readonly query: {
      /** Required: whether to enable maintenance mode */
      readonly enable?: string;
      /** Notes of the maintenance check */
      readonly reason?: string;
    };
    readonly body: undefined;
    readonly answer: unknown;
  };
  /** Get a service of this agent. */
  "GET /v1/agent/service/:service": {
    readonly query: {
      /** Blocking query: wait for another ContentHash */
      readonly hash?: string;
      /** Maximum duration of a blocking query */
      readonly wait?: string;
    };
    readonly body: undefined;
    readonly answer: AgentService;
  };
  /** List the checks of this agent. */
  "GET /v1/agent/checks": {
    readonly query: {
      /** Filter expression that the returned objects must match */
      readonly filter?: string;
    };
    readonly body: undefined;
    readonly answer: Readonly<Record<string, HealthCheck>> | null;
  };
  /** Register a check with this agent, or update it. */
  "PUT /v1/agent/check/register": {
    readonly query: {};
    readonly body: CheckDefinition;
    readonly answer: unknown;
  };
  /** Deregister a check of this agent. */
  "PUT /v1/agent/check/deregister/:check": {
    readonly query: {};
    readonly body: undefined;
    readonly answer: unknown;
  };
  /** Set a TTL check to passing and restart its TTL. */
  "PUT /v1/agent/check/pass/:check": {
    readonly query: {
      /** Output of the check */
      readonly note?: string;
    };
    readonly body: undefined;
    readonly answer: unknown;
  };
  /** Set a TTL check to warning and restart its TTL. */
  "PUT /v1/agent/check/warn/:check": {
    readonly query: {
      /** Output of the check */
      readonly note?: string;
    };
    readonly body: undefined;
    readonly answer: unknown;
  };
  /** Set a TTL check to critical and restart its TTL. */
  "PUT /v1/agent/check/fail/:check": {
    readonly query: {
      /** Output of the check */
      readonly note?: string;
    };
    readonly body: undefined;
    readonly answer: unknown;
  };
  /** Set the status and output of a TTL check and restart its TTL. */
  "PUT /v1/agent/check/update/:check": {
    readonly query: {};
    readonly body: CheckUpdate;
    readonly answer: unknown;
  };
  /** Get the health of a service instance of this agent. */
  "GET /v1/agent/health/service/id/:service": {
    readonly query: {
      /** text returns only the status, as Accept: text/plain does */
      readonly format?: string;
    };
    readonly body: undefined;
    readonly answer: AgentServiceChecksInfo;
  };
  /** Get the health of all instances of a service on this agent. */
  "GET /v1/agent/health/service/name/:service": {
    readonly query: {
      /** text returns only the status, as Accept: text/plain does */
      readonly format?: string;
    };
    readonly body: undefined;
    readonly answer: readonly AgentServiceChecksInfo[] | null;
  };
  /** Get the metrics of the last interval of ten seconds. */
  "GET /v1/agent/metrics": {
    readonly query: {
      /** prometheus for the metrics since the start, in the Prometheus format */
      readonly format?: string;
    };
    readonly body: undefined;
    readonly answer: MetricsSummary;
  };
  /** Stream the metrics of each interval of ten seconds. */
  "GET /v1/agent/metrics/stream": {
    readonly query: {};
    readonly body: undefined;
    readonly answer: unknown;
  };
  /** Get information about the machine of this agent. */
  "GET /v1/agent/host": {
    readonly query: {};
    readonly body: undefined;
    readonly answer: Readonly<Record<string, unknown>> | null;
  };
  /** Replace a token that the agent itself uses. */
  "PUT /v1/agent/token/:slot": {
    readonly query: {};
    readonly body: AgentToken;
    readonly answer: unknown;
  };
  /** Register a node, and optionally a service and checks. */
  "PUT /v1/catalog/register": {
    readonly query: {};
    readonly body: RegisterRequest;
    readonly answer: boolean;
  };
  /** Deregister a service, a check, or a node with its services and checks. */
  "PUT /v1/catalog/deregister": {
    readonly query: {};
    readonly body: DeregisterRequest;
    readonly answer: boolean;
  };
  /** List the known datacenters. */
  "GET /v1/catalog/datacenters": {
    readonly query: {
      /** Allow a result from the agent's cache */
      readonly cached?: boolean;
    };
    readonly body: undefined;
    readonly answer: readonly string[] | null;
  };
  /** List all nodes. */
  "GET /v1/catalog/nodes": {
    readonly query: ReadQuery & {
      /** Filter expression that the returned objects must match */
      readonly filter?: string;
      /** Read the records that were imported from this peer */
      readonly peer?: string;
      /** Node metadata that must match, as key:value; can be repeated */
      readonly "node-meta"?: string | readonly string[];
      /** Sort by estimated round-trip time from this node; _agent for the agent's own node */
      readonly near?: string;
    };
    readonly body: undefined;
    readonly answer: readonly Node[] | null;
  };
  /** List all services, with the tags of their instances. */
  "GET /v1/catalog/services": {
    readonly query: ReadQuery & {
      /** Filter expression that the returned objects must match */
      readonly filter?: string;
      /** Node metadata that must match, as key:value; can be repeated */
      readonly "node-meta"?: string | readonly string[];
      /** Allow a result from the agent's cache */
      readonly cached?: boolean;
    };
    readonly body: undefined;
    readonly answer: Readonly<Record<string, readonly string[] | null>> | null;
  };
  /** List the instances of a service, including unhealthy ones. */
  "GET /v1/catalog/service/:service": {
    readonly query: ReadQuery & {
      /** Filter expression that the returned objects must match */
      readonly filter?: string;
      /** Read the records that were imported from this peer */
      readonly peer?: string;
      /** Include the settings of config entries in proxies */
      readonly "merge-central-config"?: boolean;
      /** Tag of the instances; can be repeated */
      readonly tag?: string | readonly string[];
      /** Node metadata that must match, as key:value; can be repeated */
      readonly "node-meta"?: string | readonly string[];
      /** Sort by estimated round-trip time from this node; _agent for the agent's own node */
      readonly near?: string;
      /** Allow a result from the agent's cache */
      readonly cached?: boolean;
    };
    readonly body: undefined;
    readonly answer: readonly ServiceNode[] | null;
  };
  /** List the mesh-capable instances of a service. */
  "GET /v1/catalog/connect/:service": {
    readonly query: ReadQuery & {
      /** Filter expression that the returned objects must match */
      readonly filter?: string;
      /** Read the records that were imported from this peer */
      readonly peer?: string;
      /** Include the settings of config entries in proxies */
      readonly "merge-central-config"?: boolean;
      /** Tag of the instances; can be repeated */
      readonly tag?: string | readonly string[];
      /** Node metadata that must match, as key:value; can be repeated */
      readonly "node-meta"?: string | readonly string[];
      /** Sort by estimated round-trip time from this node; _agent for the agent's own node */
      readonly near?: string;
      /** Allow a result from the agent's cache */
      readonly cached?: boolean;
    };
    readonly body: undefined;
    readonly answer: readonly ServiceNode[] | null;
  };
  /** Get a node, by name or ID, and its services. */
  "GET /v1/catalog/node/:node": {
    readonly query: ReadQuery & {
      /** Filter expression that the returned objects must match */
      readonly filter?: string;
      /** Read the records that were imported from this peer */
      readonly peer?: string;
    };
    readonly body: undefined;
    readonly answer: NodeServices | null;
  };
  /** Get a node, by name or ID, and the list of its services. */
  "GET /v1/catalog/node-services/:node": {
    readonly query: ReadQuery & {
      /** Filter expression that the returned objects must match */
      readonly filter?: string;
      /** Read the records that were imported from this peer */
      readonly peer?: string;
      /** Include the settings of config entries in proxies */
      readonly "merge-central-config"?: boolean;
    };
    readonly body: undefined;
    readonly answer: NodeServiceList;
  };
  /** List the services of an ingress or terminating gateway. */
  "GET /v1/catalog/gateway-services/:gateway": {
    readonly query: ReadQuery;
    readonly body: undefined;
    readonly answer: readonly GatewayService[] | null;
  };
  /** List the checks of a node and its services. */
  "GET /v1/health/node/:node": {
    readonly query: ReadQuery & {
      /** Filter expression that the returned objects must match */
      readonly filter?: string;
      /** Read the records that were imported from this peer */
      readonly peer?: string;
    };
    readonly body: undefined;
    readonly answer: readonly HealthCheck[] | null;
  };
  /** List the checks of a service's instances. */
  "GET /v1/health/checks/:service": {
    readonly query: ReadQuery & {
      /** Filter expression that the returned objects must match */
      readonly filter?: string;
      /** Read the records that were imported from this peer */
      readonly peer?: string;
      /** Node metadata that must match, as key:value; can be repeated */
      readonly "node-meta"?: string | readonly string[];
      /** Sort by estimated round-trip time from this node; _agent for the agent's own node */
      readonly near?: string;
    };
    readonly body: undefined;
    readonly answer: readonly HealthCheck[] | null;
  };
  /** List the instances of a service, with their nodes and checks. */
  "GET /v1/health/service/:service": {
    readonly query: ReadQuery & {
      /** Filter expression that the returned objects must match */
      readonly filter?: string;
      /** Read the records that were imported from this peer */
      readonly peer?: string;
      /** Include the settings of config entries in proxies */
      readonly "merge-central-config"?: boolean;
      /** Tag of the instances; can be repeated */
      readonly tag?: string | readonly string[];
      /** Node metadata that must match, as key:value; can be repeated */
      readonly "node-meta"?: string | readonly string[];
      /** Sort by estimated round-trip time from this node; _agent for the agent's own node */
      readonly near?: string;
      /** Allow a result from the agent's cache */
      readonly cached?: boolean;
      /** Only healthy instances; true if empty */
      readonly passing?: boolean;
      /** Also list the excluded instances and the reasons; with dns, for a DNS response */
      readonly explain?: string;
      /** With passing: failing instances if none passes, and the service has opted in */
      readonly "fail-open"?: boolean;
    };
    readonly body: undefined;
    readonly answer: readonly CheckServiceNode[] | ExplainedInstances | InstancesInDns | null;
  };
  /** List the mesh-capable instances of a service, with their nodes and checks. */
  "GET /v1/health/connect/:service": {
    readonly query: ReadQuery & {
      /** Filter expression that the returned objects must match */
      readonly filter?: string;
      /** Read the records that were imported from this peer */
      readonly peer?: string;
      /** Include the settings of config entries in proxies */
      readonly "merge-central-config"?: boolean;
      /** Tag of the instances; can be repeated */
      readonly tag?: string | readonly string[];
      /** Node metadata that must match, as key:value; can be repeated */
      readonly "node-meta"?: string | readonly string[];
      /** Sort by estimated round-trip time from this node; _agent for the agent's own node */
      readonly near?: string;
      /** Allow a result from the agent's cache */
      readonly cached?: boolean;
      /** Only healthy instances; true if empty */
      readonly passing?: boolean;
      /** Also list the excluded instances and the reasons; with dns, for a DNS response */
      readonly explain?: string;
    };
    readonly body: undefined;
    readonly answer: readonly CheckServiceNode[] | ExplainedInstances | InstancesInDns | null;
  };
  /** List the ingress gateways of a service, with their nodes and checks. */
  "GET /v1/health/ingress/:service": {
    readonly query: ReadQuery & {
      /** Filter expression that the returned objects must match */
      readonly filter?: string;
      /** Read the records that were imported from this peer */
      readonly peer?: string;
      /** Include the settings of config entries in proxies */
      readonly "merge-central-config"?: boolean;
      /** Tag of the instances; can be repeated */
      readonly tag?: string | readonly string[];
      /** Node metadata that must match, as key:value; can be repeated */
      readonly "node-meta"?: string | readonly string[];
      /** Sort by estimated round-trip time from this node; _agent for the agent's own node */
      readonly near?: string;
      /** Allow a result from the agent's cache */
      readonly cached?: boolean;
      /** Only healthy instances; true if empty */
      readonly passing?: boolean;
      /** Also list the excluded instances and the reasons; with dns, for a DNS response */
      readonly explain?: string;
    };
    readonly body: undefined;
    readonly answer: readonly CheckServiceNode[] | ExplainedInstances | InstancesInDns | null;
  };
  /** List the checks in a state: any, passing, warning or critical. */
  "GET /v1/health/state/:state": {
    readonly query: ReadQuery & {
      /** Filter expression that the returned objects must match */
      readonly filter?: string;
      /** Read the records that were imported from this peer */
      readonly peer?: string;
      /** Node metadata that must match, as key:value; can be repeated */
      readonly "node-meta"?: string | readonly string[];
      /** Sort by estimated round-trip time from this node; _agent for the agent's own node */
      readonly near?: string;
    };
    readonly body: undefined;
    readonly answer: readonly HealthCheck[] | null;
  };
  /** Fire a user event. */
  "PUT /v1/event/fire/:name": {
    readonly query: DcQuery & {
      /** Regular expression for node names */
      readonly node?: string;
      /** Regular expression for names of services on the nodes */
      readonly service?: string;
      /** Regular expression for tags of the services */
      readonly tag?: string;
    };
    readonly body: Uint8Array | string;
    readonly answer: UserEvent;
  };
  /** List the latest user events that this agent received. */
  "GET /v1/event/list": {
    readonly query: {
      /** Only events with this name */
      readonly name?: string;
      /** Blocking query: wait for another X-Consul-Index */
      readonly index?: number | string;
      /** Maximum duration of a blocking query */
      readonly wait?: string;
    };
    readonly body: undefined;
    readonly answer: readonly UserEvent[] | null;
  };
  /** Get a key, or all keys with a prefix. */
  "GET /v1/kv/:key": {
    readonly query: ReadQuery & {
      /** Return only the raw value */
      readonly raw?: boolean;
      /** All keys with the given prefix */
      readonly recurse?: boolean;
      /** Only the names of the keys with the given prefix */
      readonly keys?: boolean;
      /** The last versions of the key, latest first. Consul keeps none */
      readonly versions?: boolean;
      /** With keys: only names that contain this text, in upper or lower case */
      readonly search?: string;
      /** With recurse or keys: maximum length of the list */
      readonly limit?: number;
      /** With recurse or keys: list only what comes after this key */
      readonly after?: string;
      /** Only the number of keys with the given prefix */
      readonly count?: boolean;
      /** With keys: list names up to this separator */
      readonly separator?: string;
    };
    readonly body: undefined;
    readonly answer: readonly DirEntry[] | readonly string[] | readonly KeyVersion[] | number | null;
  };
  /** Write a key. */
  "PUT /v1/kv/:key": {
    readonly query: DcQuery & {
      /** Unsigned 64-bit number to store with the key */
      readonly flags?: number;
      /** Check-and-set: required ModifyIndex; 0 for a new key */
      readonly cas?: number;
      /** Write only while the lock is held that was acquired with this number, see X-Rollcall-Fence */
      readonly fence?: number;
      /** With fence: key of the lock; default: the written key */
      readonly lock?: string;
      /** Delete the key after this time, unless it is written */
      readonly ttl?: string;
      /** Acquire the lock of the key with this session */
      readonly acquire?: string;
      /** With acquire: wait for the lock for this time, in the order of the requests */
      readonly wait?: string;
      /** Release the lock that this session holds */
      readonly release?: string;
    };
    readonly body: Uint8Array | string;
    readonly answer: boolean;
  };
  /** Delete a key, or all keys with a prefix. */
  "DELETE /v1/kv/:key": {
    readonly query: DcQuery & {
      /** Check-and-set: required ModifyIndex; 0 for a new key */
      readonly cas?: number;
      /** Write only while the lock is held that was acquired with this number, see X-Rollcall-Fence */
      readonly fence?: number;
      /** With fence: key of the lock; default: the written key */
      readonly lock?: string;
      /** All keys with the given prefix */
      readonly recurse?: boolean;
    };
    readonly body: undefined;
    readonly answer: boolean;
  };
  /** List all prepared queries. */
  "GET /v1/query": {
    readonly query: ReadQuery;
    readonly body: undefined;
    readonly answer: readonly PreparedQuery[] | null;
  };
  /** Create a prepared query. */
  "POST /v1/query": {
    readonly query: DcQuery;
    readonly body: PreparedQueryInput;
    readonly answer: PreparedQueryCreateResponse;
  };
  /** Get a prepared query; with the suffix /execute or /explain, run or render it. */
  "GET /v1/query/:query": {
    readonly query: ReadQuery & {
      /** Sort by estimated round-trip time from this node; _agent for the agent's own node */
      readonly near?: string;
      /** Allow a result from the agent's cache */
      readonly cached?: boolean;
      /** With /execute: maximum number of instances */
      readonly limit?: number;
      /** With /execute: only mesh-capable instances */
      readonly connect?: boolean;
    };
    readonly body: undefined;
    readonly answer: readonly PreparedQuery[] | PreparedQueryExecuteResponse | PreparedQueryExplainResponse | null;
  };
  /** Update a prepared query. */
  "PUT /v1/query/:query": {
    readonly query: DcQuery;
    readonly body: PreparedQueryInput;
    readonly answer: unknown;
  };
  /** Delete a prepared query. */
  "DELETE /v1/query/:query": {
    readonly query: DcQuery;
    readonly body: undefined;
    readonly answer: unknown;
  };
  /** Create a session. */
  "PUT /v1/session/create": {
    readonly query: DcQuery;
    readonly body: SessionInput;
    readonly answer: SessionCreateResponse;
  };
  /** Destroy a session, and release its locks or delete its keys. */
  "PUT /v1/session/destroy/:session": {
    readonly query: DcQuery;
    readonly body: undefined;
    readonly answer: boolean;
  };
  /** Renew the TTL of a session. */
  "PUT /v1/session/renew/:session": {
    readonly query: ReadQuery;
    readonly body: undefined;
    readonly answer: readonly Session[] | null;
  };
  /** Get a session. */
  "GET /v1/session/info/:session": {
    readonly query: ReadQuery;
    readonly body: undefined;
    readonly answer: readonly Session[] | null;
  };
  /** List the sessions of a node. */
  "GET /v1/session/node/:node": {
    readonly query: ReadQuery;
    readonly body: undefined;
    readonly answer: readonly Session[] | null;
  };
  /** List all sessions, sorted by ID. */
  "GET /v1/session/list": {
    readonly query: ReadQuery;
    readonly body: undefined;
    readonly answer: readonly Session[] | null;
  };
  /** Get the address of the Raft leader. */
  "GET /v1/status/leader": {
    readonly query: ReadQuery;
    readonly body: undefined;
    readonly answer: string;
  };
  /** List the addresses of the Raft peers. */
  "GET /v1/status/peers": {
    readonly query: ReadQuery;
    readonly body: undefined;
    readonly answer: readonly string[] | null;
  };
  /** Read and write keys, nodes, services and checks in one transaction. */
  "PUT /v1/txn": {
    readonly query: ReadQuery;
    readonly body: readonly ApiTxnOp[];
    readonly answer: TxnResponse | TxnReadResponse;
  };
  /** List the WAN coordinates of the servers in all datacenters. */
  "GET /v1/coordinate/datacenters": {
    readonly query: DcQuery;
    readonly body: undefined;
    readonly answer: readonly DatacenterMap[] | null;
  };
  /** List the coordinates of all nodes. */
  "GET /v1/coordinate/nodes": {
    readonly query: ReadQuery & {
      /** Only coordinates in this network segment */
      readonly segment?: string;
    };
    readonly body: undefined;
    readonly answer: readonly NodeCoordinate[] | null;
  };
  /** List the coordinates of a node, one for each network segment. */
  "GET /v1/coordinate/node/:node": {
    readonly query: ReadQuery & {
      /** Only coordinates in this network segment */
      readonly segment?: string;
    };
    readonly body: undefined;
    readonly answer: readonly NodeCoordinate[] | null;
  };
  /** Update the coordinate of a node. */
  "PUT /v1/coordinate/update": {
    readonly query: DcQuery;
    readonly body: CoordinateUpdateRequest;
    readonly answer: unknown;
  };
  /** List the servers in the Raft configuration. */
  "GET /v1/operator/raft/configuration": {
    readonly query: ReadQuery;
    readonly body: undefined;
    readonly answer: RaftConfiguration;
  };
  /** Transfer the leadership to another server. */
  "PUT /v1/operator/raft/transfer-leader": {
    readonly query: DcQuery & {
      /** ID of the new leader; default: the most up-to-date server */
      readonly id?: string;
    };
    readonly body: undefined;
    readonly answer: RaftTransferLeaderReply;
  };
  /** Transfer the leadership to another server. */
  "POST /v1/operator/raft/transfer-leader": {
    readonly query: DcQuery & {
      /** ID of the new leader; default: the most up-to-date server */
      readonly id?: string;
    };
    readonly body: undefined;
    readonly answer: RaftTransferLeaderReply;
  };
  /** Remove a server from the Raft configuration. */
  "DELETE /v1/operator/raft/peer": {
    readonly query: DcQuery & {
      /** ID of the server */
      readonly id?: string;
      /** Address of the server, instead of its ID */
      readonly address?: string;
    };
    readonly body: undefined;
    readonly answer: unknown;
  };
  /** Get the Autopilot configuration. */
  "GET /v1/operator/autopilot/configuration": {
    readonly query: ReadQuery;
    readonly body: undefined;
    readonly answer: AutopilotConfiguration;
  };
  /** Replace the Autopilot configuration; omitted fields become zero. */
  "PUT /v1/operator/autopilot/configuration": {
    readonly query: DcQuery & {
      /** Check-and-set: only if the ModifyIndex is this */
      readonly cas?: number;
    };
    readonly body: AutopilotConfigurationInput;
    readonly answer: boolean;
  };
  /** Get the status of the replication of keys, config entries and intentions. */
  "GET /v1/operator/replication": {
    readonly query: DcQuery;
    readonly body: undefined;
    readonly answer: readonly KvReplicationState[] | null;
  };
  /** Compare the state of all servers, and repair those that differ from a majority. */
  "PUT /v1/operator/verify": {
    readonly query: DcQuery;
    readonly body: undefined;
    readonly answer: Verification;
  };
  /** Get the age of the newest backup, and the last error. */
  "GET /v1/operator/backup": {
    readonly query: DcQuery;
    readonly body: undefined;
    readonly answer: BackupStatus;
  };
  /** Get the size of the state, and the storage quota. */
  "GET /v1/operator/storage": {
    readonly query: DcQuery;
    readonly body: undefined;
    readonly answer: StorageUsage;
  };
  /** Get the condition, the free disk space and the certificates of each server. */
  "GET /v1/operator/reports": {
    readonly query: DcQuery;
    readonly body: undefined;
    readonly answer: ServerReports;
  };
  /** List the feature gates. */
  "GET /v1/operator/features": {
    readonly query: ReadQuery;
    readonly body: undefined;
    readonly answer: readonly FeatureGate[] | null;
  };
  /** Get the state of the servers as Autopilot knows it. */
  "GET /v1/operator/autopilot/state": {
    readonly query: ReadQuery;
    readonly body: undefined;
    readonly answer: AutopilotState;
  };
  /** Get the health of the servers. */
  "GET /v1/operator/autopilot/health": {
    readonly query: ReadQuery;
    readonly body: undefined;
    readonly answer: OperatorHealthReply;
  };
  /** Count the nodes, services and instances. */
  "GET /v1/operator/usage": {
    readonly query: ReadQuery & {
      /** Also count those of all other datacenters */
      readonly global?: boolean;
    };
    readonly body: undefined;
    readonly answer: Usage;
  };
  /** Record which callers cause the most load on the servers, also without a leader. */
  "GET /v1/operator/top": {
    readonly query: DcQuery & {
      /** source (default), token (needs acl:read), method or subject */
      readonly by?: string;
      /** Record only the calls from this IP address */
      readonly source?: string;
      /** Time to record; default: 5s, maximum: 60s */
      readonly duration?: string;
    };
    readonly body: undefined;
    readonly answer: Top;
  };
  /** Record which callers cause the most HTTP and DNS load on this agent. */
  "GET /v1/agent/top": {
    readonly query: {
      /** source (default), token (needs acl:read), method or subject */
      readonly by?: string;
      /** Record only the calls from this IP address */
      readonly source?: string;
      /** Time to record; default: 5s, maximum: 60s */
      readonly duration?: string;
    };
    readonly body: undefined;
    readonly answer: Top;
  };
  /** List the gossip encryption keys. */
  "GET /v1/operator/keyring": {
    readonly query: {
      /** Number of members that relay responses, 0 to 5 */
      readonly "relay-factor"?: number;
      /** List only the keys of this datacenter */
      readonly "local-only"?: boolean;
    };
    readonly body: undefined;
    readonly answer: readonly KeyringResponse[] | null;
  };
  /** Install a key on all members. */
  "POST /v1/operator/keyring": {
    readonly query: {
      /** Number of members that relay responses, 0 to 5 */
      readonly "relay-factor"?: number;
      /** List only the keys of this datacenter */
      readonly "local-only"?: boolean;
    };
    readonly body: KeyringArgs;
    readonly answer: unknown;
  };
  /** Change the key that members encrypt with. */
  "PUT /v1/operator/keyring": {
    readonly query: {
      /** Number of members that relay responses, 0 to 5 */
      readonly "relay-factor"?: number;
      /** List only the keys of this datacenter */
      readonly "local-only"?: boolean;
    };
    readonly body: KeyringArgs;
    readonly answer: unknown;
  };
  /** Remove a key from all members. */
  "DELETE /v1/operator/keyring": {
    readonly query: {
      /** Number of members that relay responses, 0 to 5 */
      readonly "relay-factor"?: number;
      /** List only the keys of this datacenter */
      readonly "local-only"?: boolean;
    };
    readonly body: KeyringArgs;
    readonly answer: unknown;
  };
  /** List the changes of keys, the catalog, config entries, intentions and ACL objects. */
  "GET /v1/history": {
    readonly query: ReadQuery & {
      /** Comma-separated: node, service, check, key, session, leader, snapshot, config-entry, intention, acl */
      readonly kind?: string;
      /** Prefix of the names */
      readonly prefix?: string;
      /** Only changes of this service, and those of nodes and their own checks */
      readonly service?: string;
      /** Accessor ID of a token; needs `acl:read` */
      readonly author?: string;
      /** Earliest time: a duration ago such as 2h, or RFC 3339 */
      readonly since?: string;
      /** Latest time, like since */
      readonly until?: string;
      /** Only changes with a greater index */
      readonly after?: number;
      /** Only the changes with this index */
      readonly request?: number;
      /** `Next` of the previous page */
      readonly before?: string;
      /** Include previous values; each needs write permission for its record */
      readonly values?: boolean;
      /** Changes in a page: 100 by default, at most 1,000 */
      readonly limit?: number;
    };
    readonly body: undefined;
    readonly answer: HistoryPage;
  };
  /** Delete the history on all servers of the datacenter. */
  "DELETE /v1/history": {
    readonly query: DcQuery;
    readonly body: undefined;
    readonly answer: HistoryPurge;
  };
  /** List who has looked up a service. */
  "GET /v1/usage/service/:name": {
    readonly query: DcQuery & {
      /** Length of the period, such as 12h or 7d; default: 30d, maximum: 90d */
      readonly since?: string;
    };
    readonly body: undefined;
    readonly answer: UsageReport;
  };
  /** List who has read or written the keys with a prefix. */
  "GET /v1/usage/key/:name": {
    readonly query: DcQuery & {
      /** Length of the period, such as 12h or 7d; default: 30d, maximum: 90d */
      readonly since?: string;
    };
    readonly body: undefined;
    readonly answer: UsageReport;
  };
  /** List the uses of the token with an accessor ID. */
  "GET /v1/usage/token/:id": {
    readonly query: DcQuery & {
      /** Length of the period, such as 12h or 7d; default: 30d, maximum: 90d */
      readonly since?: string;
    };
    readonly body: undefined;
    readonly answer: UsageReport;
  };
  /** List the uses of the tokens that have a policy, directly or through a role. */
  "GET /v1/usage/policy/:id": {
    readonly query: DcQuery & {
      /** Length of the period, such as 12h or 7d; default: 30d, maximum: 90d */
      readonly since?: string;
    };
    readonly body: undefined;
    readonly answer: UsageReport;
  };
  /** List tokens, services and keys with their last use, and say which are unused. */
  "GET /v1/usage/list": {
    readonly query: DcQuery & {
      /** Length of the period, such as 12h or 7d; default: 30d, maximum: 90d */
      readonly since?: string;
      /** Comma-separated: token, service, key; default: all */
      readonly kind?: string;
      /** Lists only the keys with this prefix */
      readonly prefix?: string;
    };
    readonly body: undefined;
    readonly answer: UsageReport;
  };
  /** List which services and nodes look up which services. */
  "GET /v1/usage/graph": {
    readonly query: DcQuery & {
      /** Length of the period, such as 12h or 7d; default: 30d, maximum: 90d */
      readonly since?: string;
    };
    readonly body: undefined;
    readonly answer: UsageReport;
  };
  /** Get the state of all services and nodes, and the failing checks. */
  "GET /v1/internal/ui/summary": {
    readonly query: ReadQuery;
    readonly body: undefined;
    readonly answer: CatalogSummary;
  };
  /** Start or end maintenance, or deregister a service, at the agent of any node. */
  "PUT /v1/internal/ui/agent/:node": {
    readonly query: DcQuery;
    readonly body: AgentChange;
    readonly answer: unknown;
  };
  /** List all nodes with their services and checks. */
  "GET /v1/internal/ui/nodes": {
    readonly query: ReadQuery & {
      /** Filter expression that the returned objects must match */
      readonly filter?: string;
    };
    readonly body: undefined;
    readonly answer: readonly NodeInfo[] | null;
  };
  /** Get a node with its services and checks. */
  "GET /v1/internal/ui/node/:node": {
    readonly query: ReadQuery & {
      /** Read the records that were imported from this peer */
      readonly peer?: string;
    };
    readonly body: undefined;
    readonly answer: NodeInfo;
  };
  /** List all services with the numbers of their instances and checks. */
  "GET /v1/internal/ui/services": {
    readonly query: ReadQuery & {
      /** Filter expression that the returned objects must match */
      readonly filter?: string;
      /** Read the records that were imported from this peer */
      readonly peer?: string;
    };
    readonly body: undefined;
    readonly answer: readonly ServiceSummary[] | null;
  };
  /** List the names of the services that are exported to a peer. */
  "GET /v1/internal/ui/exported-services": {
    readonly query: ReadQuery & {
      /** Name of the peer */
      readonly peer?: string;
    };
    readonly body: undefined;
    readonly answer: readonly ServiceSummary[] | null;
  };
  /** Forward a request to the metrics backend of `ui_config.metrics_proxy`. */
  "GET /v1/internal/ui/metrics-proxy/:path": {
    readonly query: {
      /** For example, an expression of PromQL */
      readonly query?: string;
    };
    readonly body: undefined;
    readonly answer: unknown;
  };
  /** Set further addresses at which transparent proxies reach a service. */
  "PUT /v1/internal/service-virtual-ip": {
    readonly query: {};
    readonly body: AssignServiceManualVIPsRequest;
    readonly answer: AssignServiceManualVIPsResponse;
  };
  /** Count the healthy and unhealthy nodes, service instances and checks. */
  "GET /v1/internal/ui/catalog-overview": {
    readonly query: ReadQuery;
    readonly body: undefined;
    readonly answer: CatalogOverview;
  };
  /** List what each datacenter has reported for WAN federation through mesh gateways. */
  "GET /v1/internal/federation-states": {
    readonly query: ReadQuery;
    readonly body: undefined;
    readonly answer: readonly FederationState[] | null;
  };
  /** List the mesh gateways that the datacenters have reported. */
  "GET /v1/internal/federation-states/mesh-gateways": {
    readonly query: ReadQuery;
    readonly body: undefined;
    readonly answer: Readonly<Record<string, readonly CheckServiceNode[] | null>> | null;
  };
  /** Get what a datacenter has reported. */
  "GET /v1/internal/federation-state/:datacenter": {
    readonly query: ReadQuery;
    readonly body: undefined;
    readonly answer: FederationStateResponse;
  };
  /** Save a snapshot of the state of the servers. */
  "GET /v1/snapshot": {
    readonly query: DcQuery;
    readonly body: undefined;
    readonly answer: unknown;
  };
  /** Restore a snapshot, which replaces the state of the servers. */
  "PUT /v1/snapshot": {
    readonly query: DcQuery;
    readonly body: Uint8Array | string;
    readonly answer: unknown;
  };
  /** Create the first token with all permissions. */
  "PUT /v1/acl/bootstrap": {
    readonly query: DcQuery;
    readonly body: ACLInitialTokenBootstrapRequest;
    readonly answer: AclBootstrapResponse;
  };
  /** Get the state of ACL replication from the primary datacenter. */
  "GET /v1/acl/replication": {
    readonly query: DcQuery;
    readonly body: undefined;
    readonly answer: ACLReplicationStatus;
  };
  /** Translate rules of legacy tokens to the current syntax. */
  "POST /v1/acl/rules/translate": {
    readonly query: DcQuery;
    readonly body: Uint8Array | string;
    readonly answer: unknown;
  };
  /** Translate the rules of a legacy token to the current syntax. */
  "GET /v1/acl/rules/translate/:accessor": {
    readonly query: DcQuery;
    readonly body: undefined;
    readonly answer: unknown;
  };
  /** List the templated policies. */
  "GET /v1/acl/templated-policies": {
    readonly query: DcQuery;
    readonly body: undefined;
    readonly answer: Readonly<Record<string, ACLTemplatedPolicyResponse>> | null;
  };
  /** Get a templated policy. */
  "GET /v1/acl/templated-policy/name/:name": {
    readonly query: DcQuery;
    readonly body: undefined;
    readonly answer: ACLTemplatedPolicyResponse;
  };
  /** Get the policy that a templated policy renders. */
  "POST /v1/acl/templated-policy/preview/:name": {
    readonly query: DcQuery;
    readonly body: ACLTemplatedPolicyVariablesInput;
    readonly answer: ACLPolicy;
  };
  /** Get a legacy token by its secret. */
  "GET /v1/acl/info/:secret": {
    readonly query: ReadQuery;
    readonly body: undefined;
    readonly answer: readonly ACL[] | null;
  };
  /** List the legacy tokens and the management tokens, with their secrets. */
  "GET /v1/acl/list": {
    readonly query: ReadQuery;
    readonly body: undefined;
    readonly answer: readonly ACL[] | null;
  };
  /** Get which of these requests the token allows. */
  "POST /v1/internal/acl/authorize": {
    readonly query: DcQuery;
    readonly body: readonly ACLAuthorizationRequest[];
    readonly answer: readonly ACLAuthorizationResponse[] | null;
  };
  /** Get which rule allows or denies an access. */
  "GET /v1/acl/explain": {
    readonly query: DcQuery & {
      /** Such as key, service or operator */
      readonly resource?: string;
      /** Name of the key, service, …; not for acl, keyring, operator and mesh */
      readonly name?: string;
      /** read, list or write */
      readonly access?: string;
      /** Accessor of a token, or anonymous; default: the token of the request */
      readonly accessor?: string;
    };
    readonly body: undefined;
    readonly answer: ACLExplanation;
  };
  /** List the tokens that allow an access, with the rules. */
  "GET /v1/acl/explain/tokens": {
    readonly query: DcQuery & {
      /** Such as key, service or operator */
      readonly resource?: string;
      /** Name of the key, service, …; not for acl, keyring, operator and mesh */
      readonly name?: string;
      /** read, list or write */
      readonly access?: string;
    };
    readonly body: undefined;
    readonly answer: readonly ACLExplanation[] | null;
  };
  /** Record what a token uses, and get the smallest policy for it. */
  "PUT /v1/acl/record/:accessor": {
    readonly query: DcQuery & {
      /** When the recording ends without another request; default: 1m, maximum: 10m */
      readonly for?: string;
    };
    readonly body: undefined;
    readonly answer: ACLRecording;
  };
  /** List the tokens. */
  "GET /v1/acl/tokens": {
    readonly query: ReadQuery & {
      /** ID of a policy that the tokens must have */
      readonly policy?: string;
      /** ID of a role that the tokens must have */
      readonly role?: string;
      /** Auth method whose logins created the tokens */
      readonly authmethod?: string;
      /** Service identity that the tokens must have */
      readonly servicename?: string;
    };
    readonly body: undefined;
    readonly answer: readonly ACLTokenListStub[] | null;
  };
  /** Create a token. */
  "PUT /v1/acl/token": {
    readonly query: DcQuery;
    readonly body: ACLTokenInput;
    readonly answer: ACLToken;
  };
  /** Get the token of the request. */
  "GET /v1/acl/token/self": {
    readonly query: ReadQuery;
    readonly body: undefined;
    readonly answer: ACLToken;
  };
  /** Get a token by its accessor. */
  "GET /v1/acl/token/:accessor": {
    readonly query: ReadQuery & {
      /** Add the policies and roles that the token links to */
      readonly expanded?: boolean;
    };
    readonly body: undefined;
    readonly answer: ACLToken | ACLTokenExpanded;
  };
  /** Update a token; with the suffix /clone, create one with the same permissions. */
  "PUT /v1/acl/token/:accessor": {
    readonly query: DcQuery;
    readonly body: ACLTokenInput;
    readonly answer: ACLToken;
  };
  /** Delete a token. */
  "DELETE /v1/acl/token/:accessor": {
    readonly query: DcQuery;
    readonly body: undefined;
    readonly answer: boolean;
  };
  /** List the policies, without their rules. */
  "GET /v1/acl/policies": {
    readonly query: ReadQuery;
    readonly body: undefined;
    readonly answer: readonly ACLPolicyListStub[] | null;
  };
  /** Create a policy. */
  "PUT /v1/acl/policy": {
    readonly query: DcQuery;
    readonly body: ACLPolicyInput;
    readonly answer: ACLPolicy;
  };
  /** Get a policy by its ID. */
  "GET /v1/acl/policy/:policy": {
    readonly query: ReadQuery;
    readonly body: undefined;
    readonly answer: ACLPolicy;
  };
  /** Update a policy. */
  "PUT /v1/acl/policy/:policy": {
    readonly query: DcQuery;
    readonly body: ACLPolicyInput;
    readonly answer: ACLPolicy;
  };
  /** Delete a policy. */
  "DELETE /v1/acl/policy/:policy": {
    readonly query: DcQuery;
    readonly body: undefined;
    readonly answer: boolean;
  };
  /** Get a policy by its name. */
  "GET /v1/acl/policy/name/:name": {
    readonly query: ReadQuery;
    readonly body: undefined;
    readonly answer: ACLPolicy;
  };
  /** List the roles. */
  "GET /v1/acl/roles": {
    readonly query: ReadQuery & {
      /** ID of a policy that the roles must have */
      readonly policy?: string;
    };
    readonly body: undefined;
    readonly answer: readonly ACLRole[] | null;
  };
  /** Create a role. */
  "PUT /v1/acl/role": {
    readonly query: DcQuery;
    readonly body: ACLRoleInput;
    readonly answer: ACLRole;
  };
  /** Get a role by its ID. */
  "GET /v1/acl/role/:role": {
    readonly query: ReadQuery;
    readonly body: undefined;
    readonly answer: ACLRole;
  };
  /** Update a role. */
  "PUT /v1/acl/role/:role": {
    readonly query: DcQuery;
    readonly body: ACLRoleInput;
    readonly answer: ACLRole;
  };
  /** Delete a role. */
  "DELETE /v1/acl/role/:role": {
    readonly query: DcQuery;
    readonly body: undefined;
    readonly answer: boolean;
  };
  /** Get a role by its name. */
  "GET /v1/acl/role/name/:name": {
    readonly query: ReadQuery;
    readonly body: undefined;
    readonly answer: ACLRole;
  };
  /** List the auth methods, without their settings. */
  "GET /v1/acl/auth-methods": {
    readonly query: ReadQuery;
    readonly body: undefined;
    readonly answer: readonly ACLAuthMethodListStub[] | null;
  };
  /** Create an auth method. */
  "PUT /v1/acl/auth-method": {
    readonly query: DcQuery;
    readonly body: ACLAuthMethodInput;
    readonly answer: ACLAuthMethod;
  };
  /** Get an auth method. */
  "GET /v1/acl/auth-method/:method": {
    readonly query: ReadQuery;
    readonly body: undefined;
    readonly answer: ACLAuthMethod;
  };
  /** Update an auth method. */
  "PUT /v1/acl/auth-method/:method": {
    readonly query: DcQuery;
    readonly body: ACLAuthMethodInput;
    readonly answer: ACLAuthMethod;
  };
  /** Delete an auth method. */
  "DELETE /v1/acl/auth-method/:method": {
    readonly query: DcQuery;
    readonly body: undefined;
    readonly answer: boolean;
  };
  /** List the binding rules. */
  "GET /v1/acl/binding-rules": {
    readonly query: ReadQuery & {
      /** Only rules of this auth method */
      readonly authmethod?: string;
    };
    readonly body: undefined;
    readonly answer: readonly ACLBindingRule[] | null;
  };
  /** Create a binding rule. */
  "PUT /v1/acl/binding-rule": {
    readonly query: DcQuery;
    readonly body: ACLBindingRuleInput;
    readonly answer: ACLBindingRule;
  };
  /** Get a binding rule. */
  "GET /v1/acl/binding-rule/:rule": {
    readonly query: ReadQuery;
    readonly body: undefined;
    readonly answer: ACLBindingRule;
  };
  /** Update a binding rule. */
  "PUT /v1/acl/binding-rule/:rule": {
    readonly query: DcQuery;
    readonly body: ACLBindingRuleInput;
    readonly answer: ACLBindingRule;
  };
  /** Delete a binding rule. */
  "DELETE /v1/acl/binding-rule/:rule": {
    readonly query: DcQuery;
    readonly body: undefined;
    readonly answer: boolean;
  };
  /** Exchange an identity for a token. */
  "POST /v1/acl/login": {
    readonly query: DcQuery;
    readonly body: ACLLoginParams;
    readonly answer: ACLToken;
  };
  /** Start a login with the browser, at an OpenID Connect provider. */
  "POST /v1/acl/oidc/auth-url": {
    readonly query: DcQuery;
    readonly body: ACLOIDCAuthURLParams;
    readonly answer: ACLOIDCAuthURL;
  };
  /** Complete a login with the browser. */
  "POST /v1/acl/oidc/callback": {
    readonly query: DcQuery;
    readonly body: ACLOIDCCallbackParams;
    readonly answer: ACLToken;
  };
  /** Delete the token of the request, which a login created. */
  "POST /v1/acl/logout": {
    readonly query: DcQuery;
    readonly body: undefined;
    readonly answer: boolean;
  };
  /** Write a config entry. */
  "PUT /v1/config": {
    readonly query: DcQuery & {
      /** Write only if the entry has this `ModifyIndex`; 0: only if there is none */
      readonly cas?: number;
    };
    readonly body: Readonly<Record<string, unknown>>;
    readonly answer: boolean;
  };
  /** Get a config entry, or list those of a kind. */
  "GET /v1/config/:kindAndName": {
    readonly query: ReadQuery & {
      /** Filter expression that the returned objects must match */
      readonly filter?: string;
    };
    readonly body: undefined;
    readonly answer: ServiceConfigEntry | readonly ServiceConfigEntry[] | ProxyConfigEntry | readonly ProxyConfigEntry[] | ServiceRouterConfigEntry | readonly ServiceRouterConfigEntry[] | ServiceSplitterConfigEntry | readonly ServiceSplitterConfigEntry[] | ServiceResolverConfigEntry | readonly ServiceResolverConfigEntry[] | IngressGatewayConfigEntry | readonly IngressGatewayConfigEntry[] | TerminatingGatewayConfigEntry | readonly TerminatingGatewayConfigEntry[] | ServiceIntentionsConfigEntry | readonly ServiceIntentionsConfigEntry[] | MeshConfigEntry | readonly MeshConfigEntry[] | ExportedServicesConfigEntry | readonly ExportedServicesConfigEntry[] | APIGatewayConfigEntry | readonly APIGatewayConfigEntry[] | BoundAPIGatewayConfigEntry | readonly BoundAPIGatewayConfigEntry[] | HTTPRouteConfigEntry | readonly HTTPRouteConfigEntry[] | TCPRouteConfigEntry | readonly TCPRouteConfigEntry[] | InlineCertificateConfigEntry | readonly InlineCertificateConfigEntry[] | FileSystemCertificateConfigEntry | readonly FileSystemCertificateConfigEntry[] | JWTProviderConfigEntry | readonly JWTProviderConfigEntry[] | null;
  };
  /** Delete a config entry. */
  "DELETE /v1/config/:kindAndName": {
    readonly query: DcQuery & {
      /** Write only if the entry has this `ModifyIndex`; 0: only if there is none */
      readonly cas?: number;
    };
    readonly body: undefined;
    readonly answer: Readonly<Record<string, unknown>> | boolean | null;
  };
  /** Get the discovery chain of a service: how proxies reach it. */
  "GET /v1/discovery-chain/:service": {
    readonly query: ReadQuery & {
      /** Allow a result from the agent's cache */
      readonly cached?: boolean;
      /** Datacenter whose proxies use the chain */
      readonly "compile-dc"?: string;
    };
    readonly body: undefined;
    readonly answer: DiscoveryChainReadResponse;
  };
  /** Get the discovery chain of a service: how proxies reach it. */
  "POST /v1/discovery-chain/:service": {
    readonly query: ReadQuery & {
      /** Allow a result from the agent's cache */
      readonly cached?: boolean;
      /** Datacenter whose proxies use the chain */
      readonly "compile-dc"?: string;
    };
    readonly body: DiscoveryChainReadRequest;
    readonly answer: DiscoveryChainReadResponse;
  };
  /** List intentions. */
  "GET /v1/connect/intentions": {
    readonly query: ReadQuery & {
      /** Filter expression that the returned objects must match */
      readonly filter?: string;
    };
    readonly body: undefined;
    readonly answer: readonly Intention[] | null;
  };
  /** Create an intention. */
  "POST /v1/connect/intentions": {
    readonly query: DcQuery;
    readonly body: IntentionInput;
    readonly answer: IntentionCreateResponse;
  };
  /** List the intentions that can apply to a service. */
  "GET /v1/connect/intentions/match": {
    readonly query: ReadQuery & {
      /** Allow a result from the agent's cache */
      readonly cached?: boolean;
      /** `source` or `destination` */
      readonly by?: string;
      /** Name of a service */
      readonly name?: string | readonly string[];
    };
    readonly body: undefined;
    readonly answer: Readonly<Record<string, readonly Intention[] | null>> | null;
  };
  /** Check whether a service may connect to another one. */
  "GET /v1/connect/intentions/check": {
    readonly query: ReadQuery & {
      /** Only `consul` */
      readonly "source-type"?: string;
      /** Name of the service that connects */
      readonly source?: string;
      /** Name of the service that receives the connection */
      readonly destination?: string;
    };
    readonly body: undefined;
    readonly answer: IntentionQueryCheckResponse;
  };
  /** Get an intention. */
  "GET /v1/connect/intentions/:intention": {
    readonly query: ReadQuery;
    readonly body: undefined;
    readonly answer: Intention;
  };
  /** Change an intention. */
  "PUT /v1/connect/intentions/:intention": {
    readonly query: DcQuery;
    readonly body: IntentionInput;
    readonly answer: IntentionCreateResponse;
  };
  /** Delete an intention. */
  "DELETE /v1/connect/intentions/:intention": {
    readonly query: DcQuery;
    readonly body: undefined;
    readonly answer: boolean;
  };
  /** Decide about a connection to a service of this agent. */
  "POST /v1/agent/connect/authorize": {
    readonly query: {};
    readonly body: ConnectAuthorizeRequest;
    readonly answer: ConnectAuthorizeResp;
  };
  /** Get the intention for a source and a destination. */
  "GET /v1/connect/intentions/exact": {
    readonly query: ReadQuery & {
      /** Name of the service that connects; * for all. Reads also accept `peer:PEER/NAME` */
      readonly source?: string;
      /** Name of the service that receives connections */
      readonly destination?: string;
    };
    readonly body: undefined;
    readonly answer: Intention;
  };
  /** Write the intention for a source and a destination. */
  "PUT /v1/connect/intentions/exact": {
    readonly query: DcQuery & {
      /** Name of the service that connects; * for all. Reads also accept `peer:PEER/NAME` */
      readonly source?: string;
      /** Name of the service that receives connections */
      readonly destination?: string;
    };
    readonly body: IntentionInput;
    readonly answer: boolean;
  };
  /** Delete the intention for a source and a destination. */
  "DELETE /v1/connect/intentions/exact": {
    readonly query: DcQuery & {
      /** Name of the service that connects; * for all. Reads also accept `peer:PEER/NAME` */
      readonly source?: string;
      /** Name of the service that receives connections */
      readonly destination?: string;
    };
    readonly body: undefined;
    readonly answer: boolean;
  };
  /** Find the first step at which requests from one service to another fail. */
  "GET /v1/connect/troubleshoot": {
    readonly query: DcQuery & {
      /** The service, ingress gateway or API gateway that sends */
      readonly source?: string;
      /** The service that the source calls */
      readonly destination?: string;
      /** Peer of the destination; default: that of the source's upstream */
      readonly peer?: string;
    };
    readonly body: undefined;
    readonly answer: Troubleshooting;
  };
  /** List the root certificates that services trust. */
  "GET /v1/connect/ca/roots": {
    readonly query: ReadQuery & {
      /** Return the certificates as PEM text */
      readonly pem?: boolean;
    };
    readonly body: undefined;
    readonly answer: IndexedCARoots;
  };
  /** Get the configuration of the certificate authority. */
  "GET /v1/connect/ca/configuration": {
    readonly query: ReadQuery;
    readonly body: undefined;
    readonly answer: CAConfiguration;
  };
  /** Change the configuration of the certificate authority. */
  "PUT /v1/connect/ca/configuration": {
    readonly query: DcQuery;
    readonly body: CAConfigurationInput;
    readonly answer: unknown;
  };
  /** List the root certificates, from the agent's cache. */
  "GET /v1/agent/connect/ca/roots": {
    readonly query: {
      /** Blocking query: wait for a greater X-Consul-Index */
      readonly index?: number | string;
      /** Maximum duration of a blocking query, such as 5m */
      readonly wait?: string;
    };
    readonly body: undefined;
    readonly answer: IndexedCARoots;
  };
  /** Get the certificate and the private key of a service. */
  "GET /v1/agent/connect/ca/leaf/:service": {
    readonly query: {
      /** Blocking query: wait for a greater X-Consul-Index */
      readonly index?: number | string;
      /** Maximum duration of a blocking query, such as 5m */
      readonly wait?: string;
    };
    readonly body: undefined;
    readonly answer: IssuedCert;
  };
  /** List the peerings. */
  "GET /v1/peerings": {
    readonly query: ReadQuery;
    readonly body: undefined;
    readonly answer: readonly Peering[] | null;
  };
  /** Get a peering. */
  "GET /v1/peering/:name": {
    readonly query: ReadQuery;
    readonly body: undefined;
    readonly answer: Peering;
  };
  /** Delete a peering. */
  "DELETE /v1/peering/:name": {
    readonly query: DcQuery;
    readonly body: undefined;
    readonly answer: unknown;
  };
  /** Create the token with which another cluster establishes a peering. */
  "POST /v1/peering/token": {
    readonly query: DcQuery;
    readonly body: PeeringGenerateTokenRequest;
    readonly answer: PeeringGenerateTokenResponse;
  };
  /** Establish a peering with the token of another cluster. */
  "POST /v1/peering/establish": {
    readonly query: DcQuery;
    readonly body: PeeringEstablishRequest;
    readonly answer: PeeringEstablishResponse;
  };
  /** List the exported services and their peers, with wildcards resolved. */
  "GET /v1/exported-services": {
    readonly query: ReadQuery;
    readonly body: undefined;
    readonly answer: readonly ResolvedExportedService[] | null;
  };
  /** List the services of which peers have sent instances. */
  "GET /v1/imported-services": {
    readonly query: ReadQuery;
    readonly body: undefined;
    readonly answer: readonly ImportedService[] | null;
  };
  /** Get a profile of this agent for `go tool pprof`. */
  "GET /debug/pprof/:profile": {
    readonly query: {
      /** Duration of profile (default 30) and trace (default 1) */
      readonly seconds?: number;
    };
    readonly body: undefined;
    readonly answer: unknown;
  };
  /** Get the OpenAPI description of this API. */
  "GET /v1/openapi.json": {
    readonly query: {};
    readonly body: undefined;
    readonly answer: unknown;
  };
}

export interface ACL {
  /** The secret */
  readonly ID: string;
  readonly Name: string;
  /** client or management */
  readonly Type: string;
  readonly Rules: string;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

export interface ACLAuthMethod {
  /** Lifetime of tokens from logins; 0: unlimited */
  readonly MaxTokenTTL?: string;
  readonly Name: string;
  /** jwt, kubernetes or oidc */
  readonly Type: string;
  readonly DisplayName?: string;
  readonly Description?: string;
  /** local (default) or global */
  readonly TokenLocality?: string;
  /** Depends on the type */
  readonly Config: Readonly<Record<string, unknown>> | null;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

export interface ACLAuthMethodInput {
  /** Lifetime of tokens from logins; 0: unlimited */
  readonly MaxTokenTTL?: number | string;
  readonly Name?: string;
  /** jwt, kubernetes or oidc */
  readonly Type?: string;
  readonly DisplayName?: string;
  readonly Description?: string;
  /** local (default) or global */
  readonly TokenLocality?: string;
  /** Depends on the type */
  readonly Config?: Readonly<Record<string, unknown>>;
  readonly CreateIndex?: number;
  readonly ModifyIndex?: number;
}

export interface ACLAuthMethodListStub {
  readonly MaxTokenTTL?: string;
  readonly Name: string;
  readonly Type: string;
  readonly DisplayName?: string;
  readonly Description?: string;
  readonly TokenLocality?: string;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

export interface ACLAuthorizationRequest {
  /** Such as key, service or operator */
  readonly Resource?: string;
  /** Name of the key, service, ...; not for acl, keyring, operator and mesh */
  readonly Segment?: string;
  /** read, list or write */
  readonly Access?: string;
}

export interface ACLAuthorizationResponse {
  /** Such as key, service or operator */
  readonly Resource: string;
  /** Name of the key, service, ...; not for acl, keyring, operator and mesh */
  readonly Segment?: string;
  /** read, list or write */
  readonly Access: string;
  readonly Allow: boolean;
}

export interface ACLBindingRule {
  readonly ID: string;
  readonly Description: string;
  readonly AuthMethod: string;
  /** A filter on the identity of a login; empty: every login */
  readonly Selector: string;
  /** service, node, role, policy or templated-policy */
  readonly BindType: string;
  /** May contain variables, such as ${value.name} */
  readonly BindName: string;
  readonly BindVars?: ACLTemplatedPolicyVariables | null;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

export interface ACLBindingRuleInput {
  readonly ID?: string;
  readonly Description?: string;
  readonly AuthMethod?: string;
  /** A filter on the identity of a login; empty: every login */
  readonly Selector?: string;
  /** service, node, role, policy or templated-policy */
  readonly BindType?: string;
  /** May contain variables, such as ${value.name} */
  readonly BindName?: string;
  readonly BindVars?: ACLTemplatedPolicyVariablesInput;
  readonly CreateIndex?: number;
  readonly ModifyIndex?: number;
}

export interface ACLExplanation {
  /** Accessor of the token */
  readonly AccessorID: string;
  /** Description of the token */
  readonly Description: string;
  readonly Allowed: boolean;
  /** Policy with the rule that decided; empty: the default policy */
  readonly Policy: string;
  /** The rule that decided; empty: the default policy */
  readonly Rule: string;
}

export interface ACLInitialTokenBootstrapRequest {
  /** Secret of the token; empty: a random one */
  readonly BootstrapSecret?: string;
}

export interface ACLLoginParams {
  readonly AuthMethod?: string;
  readonly BearerToken?: string;
  readonly Meta?: Readonly<Record<string, string>>;
}

export interface ACLNodeIdentity {
  readonly NodeName: string;
  /** The datacenter where the identity applies */
  readonly Datacenter: string;
}

export interface ACLNodeIdentityInput {
  readonly NodeName?: string;
  /** The datacenter where the identity applies */
  readonly Datacenter?: string;
}

export interface ACLOIDCAuthURL {
  /** The page of the provider to open in the browser */
  readonly AuthURL: string;
}

export interface ACLOIDCAuthURLParams {
  readonly AuthMethod?: string;
  /** One of the AllowedRedirectURIs of the auth method */
  readonly RedirectURI?: string;
  /** A secret of the client, which the callback must repeat */
  readonly ClientNonce?: string;
  /** Becomes part of the token's description */
  readonly Meta?: Readonly<Record<string, string>>;
}

export interface ACLOIDCCallbackParams {
  readonly AuthMethod?: string;
  /** From the query of the redirect */
  readonly State?: string;
  /** From the query of the redirect */
  readonly Code?: string;
  readonly ClientNonce?: string;
  /** Becomes part of the token's description */
  readonly Meta?: Readonly<Record<string, string>>;
}

export interface ACLPolicy {
  readonly ID: string;
  readonly Name: string;
  readonly Description: string;
  /** HCL or JSON */
  readonly Rules: string;
  /** Where the policy applies; empty: everywhere */
  readonly Datacenters?: readonly string[] | null;
  /** Changes with the content of the policy */
  readonly Hash: string | null;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

export interface ACLPolicyInput {
  readonly ID?: string;
  readonly Name?: string;
  readonly Description?: string;
  /** HCL or JSON */
  readonly Rules?: string;
  /** Where the policy applies; empty: everywhere */
  readonly Datacenters?: readonly string[];
  /** Changes with the content of the policy */
  readonly Hash?: string;
  readonly CreateIndex?: number;
  readonly ModifyIndex?: number;
}

export interface ACLPolicyListStub {
  readonly ID: string;
  readonly Name: string;
  readonly Description: string;
  readonly Datacenters: readonly string[] | null;
  readonly Hash: string | null;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

export interface ACLRecording {
  /** Accessor of the token */
  readonly AccessorID: string;
  /** The rules of the smallest policy that allows what the token used */
  readonly Rules: string;
  /** Resources with too many names: their rules allow common prefixes instead */
  readonly Folded: readonly string[] | null;
  /** Names of the agents that record */
  readonly Agents: readonly string[] | null;
  /** Servers that do not record: the reason, by name */
  readonly Missing: Readonly<Record<string, string>> | null;
}

export interface ACLReplicationStatus {
  readonly Enabled: boolean;
  readonly Running: boolean;
  readonly SourceDatacenter: string;
  readonly ReplicationType: string;
  readonly ReplicatedIndex: number;
  readonly ReplicatedRoleIndex: number;
  readonly ReplicatedTokenIndex: number;
  readonly LastSuccess: string;
  readonly LastError: string;
  readonly LastErrorMessage: string;
}

export interface ACLRole {
  readonly ID: string;
  readonly Name: string;
  readonly Description: string;
  readonly Policies?: readonly ACLRolePolicyLink[] | null;
  readonly ServiceIdentities?: readonly ACLServiceIdentity[] | null;
  readonly NodeIdentities?: readonly ACLNodeIdentity[] | null;
  readonly TemplatedPolicies?: readonly ACLTemplatedPolicy[] | null;
  /** Changes with the content of the role */
  readonly Hash: string | null;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

export interface ACLRoleInput {
  readonly ID?: string;
  readonly Name?: string;
  readonly Description?: string;
  readonly Policies?: readonly ACLRolePolicyLinkInput[];
  readonly ServiceIdentities?: readonly ACLServiceIdentityInput[];
  readonly NodeIdentities?: readonly ACLNodeIdentityInput[];
  readonly TemplatedPolicies?: readonly ACLTemplatedPolicyInput[];
  /** Changes with the content of the role */
  readonly Hash?: string;
  readonly CreateIndex?: number;
  readonly ModifyIndex?: number;
}

export interface ACLRolePolicyLink {
  readonly ID: string;
  readonly Name: string;
}

export interface ACLRolePolicyLinkInput {
  readonly ID?: string;
  readonly Name?: string;
}

export interface ACLServiceIdentity {
  readonly ServiceName: string;
  /** Where the identity applies; empty: everywhere */
  readonly Datacenters?: readonly string[] | null;
}

export interface ACLServiceIdentityInput {
  readonly ServiceName?: string;
  /** Where the identity applies; empty: everywhere */
  readonly Datacenters?: readonly string[];
}

export interface ACLTemplatedPolicy {
  /** Such as builtin/service */
  readonly TemplateName: string;
  readonly TemplateVariables: ACLTemplatedPolicyVariables;
  /** Where the policy applies; empty: everywhere */
  readonly Datacenters?: readonly string[] | null;
}

export interface ACLTemplatedPolicyInput {
  /** Such as builtin/service */
  readonly TemplateName?: string;
  readonly TemplateVariables?: ACLTemplatedPolicyVariablesInput;
  /** Where the policy applies; empty: everywhere */
  readonly Datacenters?: readonly string[];
}

export interface ACLTemplatedPolicyResponse {
  readonly TemplateName: string;
  /** JSON schema of the variables; empty: there are none */
  readonly Schema: string;
  /** The rules */
  readonly Template: string;
}

export interface ACLTemplatedPolicyVariables {
  readonly Name?: string;
}

export interface ACLTemplatedPolicyVariablesInput {
  readonly Name?: string;
}

export interface ACLToken {
  /** Public ID. Empty for a legacy token that no leader has upgraded */
  readonly AccessorID: string;
  /** The secret that requests send */
  readonly SecretID: string;
  readonly Description: string;
  readonly Policies?: readonly ACLTokenPolicyLink[] | null;
  readonly Roles?: readonly ACLTokenRoleLink[] | null;
  readonly ServiceIdentities?: readonly ACLServiceIdentity[] | null;
  readonly NodeIdentities?: readonly ACLNodeIdentity[] | null;
  readonly TemplatedPolicies?: readonly ACLTemplatedPolicy[] | null;
  /** Only legacy tokens have their own rules */
  readonly Rules?: string;
  /** Whether the token exists only in its datacenter */
  readonly Local: boolean;
  /** The auth method of the login that created the token */
  readonly AuthMethod?: string;
  readonly ExpirationTime?: string | null;
  /** Only in requests: sets ExpirationTime */
  readonly ExpirationTTL?: number;
  readonly CreateTime: string;
  /** Changes with the content of the token */
  readonly Hash: string | null;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

export interface ACLTokenExpanded {
  readonly ExpandedPolicies: readonly ACLPolicy[] | null;
  readonly ExpandedRoles: readonly ACLRole[] | null;
  readonly NamespaceDefaultPolicyIDs: readonly string[] | null;
  readonly NamespaceDefaultRoleIDs: readonly string[] | null;
  /** default_policy of this agent */
  readonly AgentACLDefaultPolicy: string;
  /** down_policy of this agent */
  readonly AgentACLDownPolicy: string;
  /** Name of this agent */
  readonly ResolvedByAgent: string;
  /** Public ID. Empty for a legacy token that no leader has upgraded */
  readonly AccessorID: string;
  /** The secret that requests send */
  readonly SecretID: string;
  readonly Description: string;
  readonly Policies?: readonly ACLTokenPolicyLink[] | null;
  readonly Roles?: readonly ACLTokenRoleLink[] | null;
  readonly ServiceIdentities?: readonly ACLServiceIdentity[] | null;
  readonly NodeIdentities?: readonly ACLNodeIdentity[] | null;
  readonly TemplatedPolicies?: readonly ACLTemplatedPolicy[] | null;
  /** Only legacy tokens have their own rules */
  readonly Rules?: string;
  /** Whether the token exists only in its datacenter */
  readonly Local: boolean;
  /** The auth method of the login that created the token */
  readonly AuthMethod?: string;
  readonly ExpirationTime?: string | null;
  /** Only in requests: sets ExpirationTime */
  readonly ExpirationTTL?: number;
  readonly CreateTime: string;
  /** Changes with the content of the token */
  readonly Hash: string | null;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

export interface ACLTokenInput {
  /** Public ID. Empty for a legacy token that no leader has upgraded */
  readonly AccessorID?: string;
  /** The secret that requests send */
  readonly SecretID?: string;
  readonly Description?: string;
  readonly Policies?: readonly ACLTokenPolicyLinkInput[];
  readonly Roles?: readonly ACLTokenRoleLinkInput[];
  readonly ServiceIdentities?: readonly ACLServiceIdentityInput[];
  readonly NodeIdentities?: readonly ACLNodeIdentityInput[];
  readonly TemplatedPolicies?: readonly ACLTemplatedPolicyInput[];
  /** Only legacy tokens have their own rules */
  readonly Rules?: string;
  /** Whether the token exists only in its datacenter */
  readonly Local?: boolean;
  /** The auth method of the login that created the token */
  readonly AuthMethod?: string;
  readonly ExpirationTime?: string;
  /** Only in requests: sets ExpirationTime */
  readonly ExpirationTTL?: number | string;
  readonly CreateTime?: string;
  /** Changes with the content of the token */
  readonly Hash?: string;
  readonly CreateIndex?: number;
  readonly ModifyIndex?: number;
}

export interface ACLTokenListStub {
  readonly AccessorID: string;
  /** `<hidden>` for callers without acl:write */
  readonly SecretID: string;
  readonly Description: string;
  readonly Policies?: readonly ACLTokenPolicyLink[] | null;
  readonly Roles?: readonly ACLTokenRoleLink[] | null;
  readonly ServiceIdentities?: readonly ACLServiceIdentity[] | null;
  readonly NodeIdentities?: readonly ACLNodeIdentity[] | null;
  readonly TemplatedPolicies?: readonly ACLTemplatedPolicy[] | null;
  readonly Local: boolean;
  readonly AuthMethod?: string;
  readonly ExpirationTime?: string | null;
  readonly CreateTime: string;
  readonly Hash: string | null;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
  /** Whether the token has rules of its own */
  readonly Legacy?: boolean;
}

export interface ACLTokenPolicyLink {
  readonly ID: string;
  readonly Name: string;
}

export interface ACLTokenPolicyLinkInput {
  readonly ID?: string;
  readonly Name?: string;
}

export interface ACLTokenRoleLink {
  readonly ID: string;
  readonly Name: string;
}

export interface ACLTokenRoleLinkInput {
  readonly ID?: string;
  readonly Name?: string;
}

export interface APIGatewayConfigEntry {
  readonly Kind: string;
  readonly Name: string;
  readonly Listeners: readonly APIGatewayListener[] | null;
  readonly TLS?: GatewayTLSConfig | null;
  readonly Defaults?: APIGatewayLimits | null;
  readonly ExtAuthz?: Readonly<Record<string, unknown>> | null;
  readonly Status: Status;
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** Computed from the content */
  readonly Hash?: number;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

export interface APIGatewayLimits {
  readonly MaxConnections?: number | null;
  readonly MaxPendingRequests?: number | null;
  readonly MaxConcurrentRequests?: number | null;
  readonly PassiveHealthCheck?: PassiveHealthCheck | null;
}

export interface APIGatewayListener {
  readonly Name: string;
  readonly Hostname: string;
  readonly Port: number;
  readonly Protocol: string;
  readonly TLS: APIGatewayTLSConfiguration;
  readonly Override?: Readonly<Record<string, unknown>> | null;
  readonly Default?: Readonly<Record<string, unknown>> | null;
  readonly MaxRequestHeadersKB?: number | null;
}

export interface APIGatewayTLSConfiguration {
  readonly Certificates: readonly ResourceReference[] | null;
  readonly MaxVersion: string;
  readonly MinVersion: string;
  readonly CipherSuites: readonly string[] | null;
  readonly SDS?: GatewayTLSSDSConfig | null;
}

export interface AccessLogsConfig {
  readonly Enabled?: boolean;
  /** Whether connections that no listener accepts are left out */
  readonly DisableListenerLogs?: boolean;
  /** stdout (default), stderr or file */
  readonly Type?: string;
  readonly Path?: string;
  readonly JSONFormat?: string;
  readonly TextFormat?: string;
}

export interface AccessLogsConfigInput {
  readonly Enabled?: boolean;
  /** Whether connections that no listener accepts are left out */
  readonly DisableListenerLogs?: boolean;
  /** stdout (default), stderr or file */
  readonly Type?: string;
  readonly Path?: string;
  readonly JSONFormat?: string;
  readonly TextFormat?: string;
}

export interface AclBootstrapResponse {
  readonly ID: string;
  /** Public ID. Empty for a legacy token that no leader has upgraded */
  readonly AccessorID: string;
  /** The secret that requests send */
  readonly SecretID: string;
  readonly Description: string;
  readonly Policies?: readonly ACLTokenPolicyLink[] | null;
  readonly Roles?: readonly ACLTokenRoleLink[] | null;
  readonly ServiceIdentities?: readonly ACLServiceIdentity[] | null;
  readonly NodeIdentities?: readonly ACLNodeIdentity[] | null;
  readonly TemplatedPolicies?: readonly ACLTemplatedPolicy[] | null;
  /** Only legacy tokens have their own rules */
  readonly Rules?: string;
  /** Whether the token exists only in its datacenter */
  readonly Local: boolean;
  /** The auth method of the login that created the token */
  readonly AuthMethod?: string;
  readonly ExpirationTime?: string | null;
  /** Only in requests: sets ExpirationTime */
  readonly ExpirationTTL?: number;
  readonly CreateTime: string;
  /** Changes with the content of the token */
  readonly Hash: string | null;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

export interface AgentChange {
  /** start-maintenance, end-maintenance, deregister */
  readonly Action?: string;
  /** Empty: the node itself, for maintenance mode only */
  readonly ServiceID?: string;
  /** Of the maintenance */
  readonly Reason?: string;
}

export interface AgentExposePath {
  readonly ListenerPort?: number;
  readonly Path?: string;
  readonly LocalPathPort?: number;
  readonly Protocol?: string;
  /** Whether the path is that of an HTTP or gRPC check */
  readonly ParsedFromCheck: boolean;
}

export interface AgentLocality {
  readonly Region: string;
  readonly Zone: string;
}

export interface AgentService {
  readonly Kind?: string;
  readonly ID: string;
  readonly Service: string;
  readonly Tags: readonly string[] | null;
  readonly Meta: Readonly<Record<string, string>> | null;
  readonly Port: number;
  readonly Ports?: readonly ServicePort[] | null;
  readonly Address: string;
  readonly SocketPath?: string;
  readonly TaggedAddresses?: Readonly<Record<string, ServiceAddress>> | null;
  readonly Weights: Weights;
  readonly EnableTagOverride: boolean;
  /** Hash of the definition */
  readonly ContentHash?: string;
  readonly Proxy?: AgentServiceConnectProxyConfig | null;
  readonly Connect?: ServiceConnect | null;
  readonly Datacenter: string;
  readonly Locality?: AgentLocality | null;
  /** Role among AI workloads, and its settings */
  readonly AI?: Readonly<Record<string, unknown>> | null;
}

export interface AgentServiceChecksInfo {
  /** passing, warning, critical or maintenance */
  readonly AggregatedStatus: string;
  readonly Service: AgentService | null;
  readonly Checks: readonly FullCheck[] | null;
}

export interface AgentServiceConnectProxyConfig {
  readonly DestinationServiceName?: string;
  readonly DestinationServiceID?: string;
  readonly LocalServiceAddress?: string;
  readonly LocalServicePort?: number;
  readonly Config?: Readonly<Record<string, unknown>> | null;
  readonly Upstreams?: readonly AgentUpstream[] | null;
  readonly MeshGateway: MeshGatewayConfig;
  readonly Expose: ExposeConfig;
  readonly LocalServiceSocketPath?: string;
  readonly Mode?: string;
  readonly TransparentProxy: TransparentProxyConfig;
  readonly MutualTLSMode?: string;
  readonly AccessLogs: AccessLogsConfig;
  readonly EnvoyExtensions?: readonly EnvoyExtension[] | null;
}

export interface AgentServiceInput {
  readonly ID?: string;
  readonly Service?: string;
  readonly Tags?: readonly string[];
  readonly Meta?: Readonly<Record<string, string>>;
  readonly Port?: number;
  readonly Ports?: readonly ServicePortInput[];
  readonly Address?: string;
  readonly EnableTagOverride?: boolean;
  readonly Weights?: AgentWeights;
  readonly CreateIndex?: number;
  readonly ModifyIndex?: number;
  readonly Kind?: string;
  readonly TaggedAddresses?: Readonly<Record<string, ServiceAddressInput>>;
  readonly ContentHash?: string;
  readonly Proxy?: ConnectProxyConfigInput;
  readonly Connect?: {
    readonly Native?: boolean;
  };
  readonly SocketPath?: string;
  readonly PeerName?: string;
  /** Ignored */
  readonly Datacenter?: string;
  readonly Locality?: LocalityInput;
  /** Role among AI workloads, and its settings */
  readonly AI?: Readonly<Record<string, unknown>>;
  readonly Namespace?: string;
  readonly Partition?: string;
}

export interface AgentToken {
  /** The secret; empty: none */
  readonly Token?: string;
}

export interface AgentUpstream {
  readonly DestinationType?: string;
  readonly DestinationNamespace?: string;
  readonly DestinationName: string;
  readonly Datacenter?: string;
  readonly LocalBindAddress?: string;
  readonly LocalBindPort?: number;
  readonly Config?: Readonly<Record<string, unknown>> | null;
  readonly MeshGateway: MeshGatewayConfig;
  readonly DestinationPeer?: string;
  readonly DestinationPort?: string;
  readonly DestinationPartition?: string;
  readonly LocalBindSocketPath?: string;
  readonly LocalBindSocketMode?: string;
}

export interface AgentWeights {
  readonly Passing?: number;
  readonly Warning?: number;
}

export interface ApiTxnOp {
  readonly KV?: KVTxnOp;
  readonly Node?: NodeTxnOp;
  readonly Service?: ServiceTxnOp;
  readonly Check?: CheckTxnOp;
}

export interface AssignServiceManualVIPsRequest {
  readonly Datacenter?: string;
  readonly Service?: string;
  /** At most 8 IPv4 addresses */
  readonly ManualVIPs?: readonly string[];
}

export interface AssignServiceManualVIPsResponse {
  readonly Found: boolean;
  readonly UnassignedFrom: readonly PeeredServiceName[] | null;
}

export interface AutopilotConfiguration {
  readonly CleanupDeadServers: boolean;
  readonly LastContactThreshold: string;
  readonly MaxTrailingLogs: number;
  readonly MinQuorum: number;
  readonly ServerStabilizationTime: string;
  readonly RedundancyZoneTag: string;
  readonly DisableUpgradeMigration: boolean;
  readonly UpgradeVersionTag: string;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

export interface AutopilotConfigurationInput {
  readonly CleanupDeadServers?: boolean;
  readonly LastContactThreshold?: number | string;
  readonly MaxTrailingLogs?: number;
  readonly MinQuorum?: number;
  readonly ServerStabilizationTime?: number | string;
  readonly RedundancyZoneTag?: string;
  readonly DisableUpgradeMigration?: boolean;
  readonly UpgradeVersionTag?: string;
  readonly CreateIndex?: number;
  readonly ModifyIndex?: number;
}

export interface AutopilotServer {
  readonly ID: string;
  readonly Name: string;
  readonly Address: string;
  /** alive, failed or left */
  readonly NodeStatus: string;
  readonly Version: string;
  readonly LastContact: string;
  readonly LastTerm: number;
  readonly LastIndex: number;
  readonly Healthy: boolean;
  readonly StableSince: string;
  readonly ReadReplica: boolean;
  /** leader, voter or non-voter */
  readonly Status: string;
  /** Metadata of the node */
  readonly Meta: Readonly<Record<string, string>> | null;
  /** voter or read-replica */
  readonly NodeType: string;
  /** behind, stalled, damaged, full or different */
  readonly Condition?: string;
  /** Cause of the condition */
  readonly Reason?: string;
}

export interface AutopilotState {
  readonly Healthy: boolean;
  /** Servers that can fail without losing the quorum */
  readonly FailureTolerance: number;
  /** The same number */
  readonly OptimisticFailureTolerance: number;
  /** By ID */
  readonly Servers: Readonly<Record<string, AutopilotServer>> | null;
  /** ID of the leader */
  readonly Leader: string;
  /** IDs of the voters */
  readonly Voters: readonly string[] | null;
  /** IDs of the read replicas */
  readonly ReadReplicas?: readonly string[] | null;
}

export interface BackupStatus {
  /** Directory or URL of the backups; empty if the servers make none */
  readonly Location: string;
  /** Whether the last attempt succeeded, and the newest backup is not overdue */
  readonly Healthy: boolean;
  /** Name of the newest verified backup; empty without one */
  readonly Newest: string;
  /** Raft index of the newest backup */
  readonly Index: number;
  /** Age of the newest backup */
  readonly Age: string;
  /** Reason why the last attempt failed; empty if it succeeded */
  readonly LastError: string;
}

export interface BoundAPIGatewayConfigEntry {
  readonly Kind: string;
  readonly Name: string;
  readonly Listeners: readonly BoundAPIGatewayListener[] | null;
  /** The routes to each service */
  readonly Services: Readonly<Record<string, readonly ResourceReference[] | null>> | null;
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** Computed from the content */
  readonly Hash?: number;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

export interface BoundAPIGatewayListener {
  readonly Name: string;
  readonly Routes: readonly ResourceReference[] | null;
  readonly Certificates: readonly ResourceReference[] | null;
}

export interface CAConfiguration {
  /** "consul" or "vault" */
  readonly Provider: string;
  /** Settings, such as LeafCertTTL */
  readonly Config: Readonly<Record<string, unknown>> | null;
  readonly State: Readonly<Record<string, string>> | null;
  readonly ForceWithoutCrossSigning: boolean;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

export interface CAConfigurationInput {
  /** "consul" or "vault" */
  readonly Provider?: string;
  /** Settings, such as LeafCertTTL */
  readonly Config?: Readonly<Record<string, unknown>>;
  readonly State?: Readonly<Record<string, string>>;
  readonly ForceWithoutCrossSigning?: boolean;
  readonly CreateIndex?: number;
  readonly ModifyIndex?: number;
}

export interface CARoot {
  /** SHA-1 of the certificate */
  readonly ID: string;
  readonly Name: string;
  readonly SerialNumber: number;
  /** Key ID of the authority that signs in this datacenter */
  readonly SigningKeyID: string;
  /** The ID of the cluster */
  readonly ExternalTrustDomain: string;
  readonly NotBefore: string;
  readonly NotAfter: string;
  /** PEM */
  readonly RootCert: string;
  /** Certificates that follow those of services: PEM */
  readonly IntermediateCerts: readonly string[] | null;
  readonly Active: boolean;
  readonly PrivateKeyType: string;
  readonly PrivateKeyBits: number;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

export interface CatalogOverview {
  /** One item for all nodes */
  readonly Nodes: readonly HealthSummary[] | null;
  readonly Services: readonly HealthSummary[] | null;
  readonly Checks: readonly HealthSummary[] | null;
}

export interface CatalogSummary {
  /** Sorted by name */
  readonly Services: readonly ServiceState[] | null;
  /** Sorted by name */
  readonly Nodes: readonly NodeState[] | null;
  /** The first 1,000 critical and warning checks. Those of nodes are first */
  readonly FailingChecks: readonly FailingCheck[] | null;
}

export interface CertificateExpiry {
  /** agent: the server's own certificate; agent-ca: an authority that it trusts; mesh-root and mesh-signing: the CA of the service mesh */
  readonly Kind: string;
  /** Common name in the certificate; empty for the service mesh */
  readonly Subject: string;
  /** Time until the expiry by the server's clock, in seconds; negative afterward */
  readonly SecondsLeft: number;
}

export interface ChangeAuthor {
  /** Token of the request; empty without ACLs */
  readonly AccessorID: string;
  /** Description of the token at that time */
  readonly Description: string;
  /** Node or address of the agent that sent the request, if known */
  readonly Source: string;
}

export interface CheckDefinition {
  readonly CheckID?: string;
  readonly Name?: string;
  readonly Notes?: string;
  readonly ServiceID?: string;
  readonly Token?: string;
  /** Status until the first result; critical when empty */
  readonly Status?: string;
  readonly ScriptArgs?: readonly string[];
  readonly HTTP?: string;
  readonly Header?: Readonly<Record<string, readonly string[]>>;
  readonly Method?: string;
  readonly Body?: string;
  readonly DisableRedirects?: boolean;
  /** host:port */
  readonly TCP?: string;
  readonly TCPUseTLS?: boolean;
  /** host:port */
  readonly UDP?: string;
  readonly Interval?: number | string;
  readonly AliasNode?: string;
  readonly AliasService?: string;
  readonly DockerContainerID?: string;
  readonly Shell?: string;
  readonly GRPC?: string;
  readonly GRPCUseTLS?: boolean;
  /** host:port */
  readonly H2PING?: string;
  /** true when absent */
  readonly H2PingUseTLS?: boolean;
  /** Name of a system service */
  readonly OSService?: string;
  /** Expected name in the certificate */
  readonly TLSServerName?: string;
  readonly TLSSkipVerify?: boolean;
  readonly Timeout?: number | string;
  readonly TTL?: number | string;
  readonly SuccessBeforePassing?: number;
  readonly FailuresBeforeWarning?: number;
  readonly FailuresBeforeCritical?: number;
  /** Time in which failures are ignored, until the first success */
  readonly StartPeriod?: number | string;
  /** Time before the first run; 0: random, within the interval */
  readonly InitialDelay?: number | string;
  readonly DeregisterCriticalServiceAfter?: number | string;
  readonly OutputMaxSize?: number;
}

export interface CheckServiceNode {
  readonly Node: Node;
  readonly Service: NodeService;
  readonly Checks: readonly HealthCheck[] | null;
}

export interface CheckTxnOp {
  /** get, set, cas, delete or delete-cas */
  readonly Verb?: string;
  readonly Check?: {
    readonly Node?: string;
    readonly CheckID?: string;
    readonly Name?: string;
    /** passing, warning or critical */
    readonly Status?: string;
    readonly Notes?: string;
    readonly Output?: string;
    /** Empty: a check of the node, which applies to all its services */
    readonly ServiceID?: string;
    readonly ServiceName?: string;
    readonly ServiceTags?: readonly string[];
    readonly Type?: string;
    /** Duration; empty if an agent does not run the check */
    readonly Interval?: string;
    readonly Timeout?: string;
    /** Port of a proxy that exposes the check */
    readonly ExposedPort?: number;
    readonly Definition?: HealthCheckDefinitionInput;
    readonly CreateIndex?: number;
    readonly ModifyIndex?: number;
    readonly Namespace?: string;
    readonly Partition?: string;
    readonly PeerName?: string;
  };
}

export interface CheckUpdate {
  /** passing, warning or critical */
  readonly Status?: string;
  readonly Output?: string;
}

export interface CompiledDiscoveryChain {
  readonly ServiceName: string;
  readonly Namespace: string;
  readonly Partition: string;
  readonly Datacenter: string;
  /** Differs between chains of one service that overrides have changed */
  readonly CustomizationHash?: string;
  /** Whether no router, splitter or resolver changes it */
  readonly Default?: boolean;
  readonly Protocol?: string;
  /** `Meta` of the service's `service-defaults` */
  readonly ServiceMeta?: Readonly<Record<string, string>> | null;
  readonly EnvoyExtensions?: readonly EnvoyExtension[] | null;
  readonly StartNode?: string;
  readonly Nodes?: Readonly<Record<string, DiscoveryGraphNode>> | null;
  readonly Targets?: Readonly<Record<string, DiscoveryTarget>> | null;
  readonly AutoVirtualIPs: readonly string[] | null;
  readonly ManualVirtualIPs: readonly string[] | null;
}

export interface Condition {
  readonly Type: string;
  readonly Status: string;
  readonly Reason: string;
  readonly Message: string;
  readonly Resource: ResourceReference | null;
  readonly LastTransitionTime: string | null;
}

export interface ConnectAuthorizeRequest {
  /** The service that receives the connection */
  readonly Target?: string;
  /** The name in the certificate of the caller */
  readonly ClientCertURI?: string;
  readonly ClientCertSerial?: string;
}

export interface ConnectAuthorizeResp {
  readonly Authorized: boolean;
  readonly Reason: string;
}

export interface ConnectProxyConfig {
  readonly DestinationServiceName?: string;
  readonly DestinationServiceID?: string;
  readonly LocalServiceAddress?: string;
  readonly LocalServicePort?: number;
  readonly Config?: Readonly<Record<string, unknown>> | null;
  readonly Upstreams?: readonly Upstream[] | null;
  readonly MeshGateway: MeshGatewayConfig;
  readonly Expose: {
    readonly Checks?: boolean;
    readonly Paths?: readonly ExposePath[] | null;
  };
  readonly LocalServiceSocketPath?: string;
  readonly Mode: string;
  readonly TransparentProxy: TransparentProxyConfig;
  readonly MutualTLSMode?: string;
  readonly AccessLogs: AccessLogsConfig;
  readonly EnvoyExtensions?: readonly EnvoyExtension[] | null;
}

export interface ConnectProxyConfigInput {
  readonly DestinationServiceName?: string;
  readonly DestinationServiceID?: string;
  readonly LocalServiceAddress?: string;
  readonly LocalServicePort?: number;
  readonly Config?: Readonly<Record<string, unknown>>;
  readonly Upstreams?: readonly UpstreamInput[];
  readonly MeshGateway?: MeshGatewayConfigInput;
  readonly Expose?: ExposeConfigInput;
  readonly LocalServiceSocketPath?: string;
  readonly Mode?: string;
  readonly TransparentProxy?: TransparentProxyConfigInput;
  readonly MutualTLSMode?: string;
  readonly AccessLogs?: AccessLogsConfigInput;
  readonly EnvoyExtensions?: readonly EnvoyExtensionInput[];
}

export interface CookieConfig {
  readonly Session?: boolean;
  readonly TTL?: number;
  readonly Path?: string;
}

export interface Coordinate {
  /** Seconds, one for each of 8 dimensions */
  readonly Vec: readonly number[] | null;
  /** Estimated error of the coordinate; 0 is exact */
  readonly Error: number;
  /** Seconds to add to each distance, from past measurements */
  readonly Adjustment: number;
  /** Latency of the node's access link, in seconds */
  readonly Height: number;
}

export interface CoordinateInput {
  /** Seconds, one for each of 8 dimensions */
  readonly Vec?: readonly number[];
  /** Estimated error of the coordinate; 0 is exact */
  readonly Error?: number;
  /** Seconds to add to each distance, from past measurements */
  readonly Adjustment?: number;
  /** Latency of the node's access link, in seconds */
  readonly Height?: number;
}

export interface CoordinateUpdateRequest {
  readonly Datacenter?: string;
  readonly Node?: string;
  readonly Segment?: string;
  readonly Coord?: CoordinateInput;
}

export interface DatacenterMap {
  readonly Datacenter: string;
  readonly AreaID: string;
  readonly Coordinates: readonly NodeCoordinate[] | null;
}

export interface DeregisterRequest {
  readonly Datacenter?: string;
  readonly Node?: string;
  readonly ServiceID?: string;
  readonly CheckID?: string;
  /** Obsolete, ignored */
  readonly Address?: string;
}

export interface DestinationConfig {
  readonly Addresses?: readonly string[] | null;
  readonly Port?: number;
}

export interface DirEntry {
  /** Number of times the key was locked */
  readonly LockIndex: number;
  readonly Key: string;
  /** 64 bits for the client's own use */
  readonly Flags: number;
  readonly Value: string | null;
  /** The session that holds the lock */
  readonly Session?: string;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

export interface DiscoveryChainReadRequest {
  readonly OverrideMeshGateway?: MeshGatewayConfigInput;
  readonly OverrideProtocol?: string;
  readonly OverrideConnectTimeout?: number | string;
}

export interface DiscoveryChainReadResponse {
  readonly Chain: CompiledDiscoveryChain;
}

export interface DiscoveryFailover {
  readonly Targets?: readonly string[] | null;
  readonly Policy?: ServiceResolverFailoverPolicy | null;
}

export interface DiscoveryGraphNode {
  readonly Type: string;
  readonly Name: string;
  readonly Routes?: readonly DiscoveryRoute[] | null;
  readonly Splits?: readonly DiscoverySplit[] | null;
  readonly Resolver?: DiscoveryResolver | null;
  readonly LoadBalancer?: LoadBalancer | null;
}

export interface DiscoveryPrioritizeByLocality {
  readonly Mode?: string;
}

export interface DiscoveryResolver {
  /** No config entry sets anything */
  readonly Default?: boolean;
  readonly ConnectTimeout: string;
  readonly RequestTimeout?: number;
  readonly Target?: string;
  readonly Failover?: DiscoveryFailover | null;
}

export interface DiscoveryRoute {
  readonly Definition?: ServiceRoute | null;
  readonly NextNode?: string;
}

export interface DiscoverySplit {
  readonly Definition?: ServiceSplit | null;
  readonly Weight?: number;
  readonly NextNode?: string;
}

export interface DiscoveryTarget {
  readonly ID?: string;
  readonly Service?: string;
  readonly ServiceSubset?: string;
  readonly Namespace?: string;
  readonly Partition?: string;
  readonly Datacenter?: string;
  readonly Peer?: string;
  readonly MeshGateway: MeshGatewayConfig;
  readonly Subset: ServiceResolverSubset;
  readonly TransparentProxy?: TransparentProxyConfig;
  readonly ConnectTimeout?: string;
  readonly External?: boolean;
  /** Name that TLS connections request */
  readonly SNI?: string;
  /** Name of the cluster in Envoy */
  readonly Name?: string;
  readonly PrioritizeByLocality?: DiscoveryPrioritizeByLocality | null;
}

export interface EnvoyExtension {
  readonly Name: string;
  readonly Required: boolean;
  readonly Arguments: Readonly<Record<string, unknown>> | null;
  readonly ConsulVersion: string;
  readonly EnvoyVersion: string;
}

export interface EnvoyExtensionInput {
  readonly Name?: string;
  readonly Required?: boolean;
  readonly Arguments?: Readonly<Record<string, unknown>>;
  readonly ConsulVersion?: string;
  readonly EnvoyVersion?: string;
}

export interface ExcludedInstance {
  readonly Node: string;
  readonly ServiceID: string;
  readonly Reasons: readonly unknown[] | null;
}

export interface ExplainedInstances {
  readonly Instances: readonly CheckServiceNode[] | null;
  readonly Excluded: readonly ExcludedInstance[] | null;
  /** Nodes of these instances whose agents cannot update the catalog; only in the agent's datacenter */
  readonly Unsynced?: readonly UnsyncedNode[] | null;
  /** No instance is healthy, and the service fails open */
  readonly FailOpen?: boolean;
}

export interface ExportedService {
  readonly Name: string;
  readonly Namespace?: string;
  readonly Consumers?: readonly ServiceConsumer[] | null;
}

export interface ExportedServicesConfigEntry {
  readonly Kind: string;
  readonly Name: string;
  readonly Services?: readonly ExportedService[] | null;
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** Computed from the content */
  readonly Hash?: number;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

export interface ExposeConfig {
  readonly Checks?: boolean;
  readonly Paths?: readonly AgentExposePath[] | null;
}

export interface ExposeConfigInput {
  readonly Checks?: boolean;
  readonly Paths?: readonly ExposePathInput[];
}

export interface ExposePath {
  readonly ListenerPort?: number;
  readonly Path?: string;
  readonly LocalPathPort?: number;
  readonly Protocol?: string;
  /** Whether the path is that of an HTTP or gRPC check */
  readonly ParsedFromCheck?: boolean;
}

export interface ExposePathInput {
  readonly ListenerPort?: number;
  readonly Path?: string;
  readonly LocalPathPort?: number;
  readonly Protocol?: string;
  /** Whether the path is that of an HTTP or gRPC check */
  readonly ParsedFromCheck?: boolean;
}

export interface FailingCheck {
  readonly Node: string;
  readonly CheckID: string;
  readonly Name: string;
  readonly Status: string;
  readonly ServiceName?: string;
  readonly ServiceID?: string;
  /** Start of the check's output, or its notes */
  readonly Output?: string;
  /** Last change of the status, if it was recorded */
  readonly Since?: string | null;
}

export interface FeatureGate {
  readonly Name: string;
}

export interface FederationState {
  readonly Datacenter: string;
  readonly MeshGateways?: readonly CheckServiceNode[] | null;
  readonly UpdatedAt: string;
  /** Its `ModifyIndex` in the primary datacenter */
  readonly PrimaryModifyIndex: number;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

export interface FederationStateResponse {
  readonly State: FederationState;
}

export interface FileSystemCertificateConfigEntry {
  readonly Kind: string;
  readonly Name: string;
  readonly Certificate: string;
  readonly PrivateKey: string;
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** Computed from the content */
  readonly Hash?: number;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

export interface FullCheck {
  readonly Node: string;
  readonly CheckID: string;
  readonly Name: string;
  /** passing, warning or critical */
  readonly Status: string;
  readonly Notes: string;
  readonly Output: string;
  /** Empty: a check of the node, which applies to all its services */
  readonly ServiceID: string;
  readonly ServiceName: string;
  readonly ServiceTags: readonly string[] | null;
  readonly Type: string;
  /** Port of a proxy that exposes the check */
  readonly ExposedPort: number;
  readonly Definition: FullCheckDefinition;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

export interface FullCheckDefinition {
  readonly Interval: string;
  readonly Timeout: string;
  readonly DeregisterCriticalServiceAfter: string;
  readonly HTTP: string;
  readonly Header: Readonly<Record<string, readonly string[] | null>> | null;
  readonly Method: string;
  readonly Body: string;
  readonly TLSSkipVerify: boolean;
  readonly TCP: string;
  readonly TLSServerName: string;
  readonly TCPUseTLS: boolean;
  readonly UDP: string;
  readonly GRPC: string;
  readonly GRPCUseTLS: boolean;
  readonly OSService: string;
}

export interface GatewayConfig {
  readonly AssociatedServiceCount?: number;
}

export interface GatewayService {
  readonly Gateway: ServiceName;
  readonly Service: ServiceName;
  readonly GatewayKind: string;
  readonly Port?: number;
  readonly Protocol?: string;
  readonly Hosts?: readonly string[] | null;
  readonly CAFile?: string;
  readonly CertFile?: string;
  readonly KeyFile?: string;
  readonly SNI?: string;
  /** Whether the config entry names it with * */
  readonly FromWildcard?: boolean;
  /** service, destination, or empty if it is not known */
  readonly ServiceKind?: string;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

export interface GatewayServiceTLSConfig {
  readonly SDS?: GatewayTLSSDSConfig | null;
}

export interface GatewayTLSConfig {
  readonly Enabled: boolean;
  readonly SDS?: GatewayTLSSDSConfig | null;
  /** TLSv1_0 to TLSv1_3, or TLS_AUTO */
  readonly TLSMinVersion?: string;
  readonly TLSMaxVersion?: string;
  /** Up to TLS 1.2 */
  readonly CipherSuites?: readonly string[] | null;
}

export interface GatewayTLSSDSConfig {
  readonly ClusterName?: string;
  readonly CertResource?: string;
}

export interface GaugeValue {
  readonly Name: string;
  readonly Value: number;
  readonly Labels: Readonly<Record<string, string>> | null;
}

export interface HTTPFilters {
  readonly Headers: readonly HTTPHeaderFilter[] | null;
  readonly URLRewrite: URLRewrite | null;
  readonly RetryFilter?: RetryFilter | null;
  readonly TimeoutFilter?: TimeoutFilter | null;
  readonly JWT?: Readonly<Record<string, unknown>> | null;
  readonly ExtAuthz?: Readonly<Record<string, unknown>> | null;
  readonly ExtProc?: readonly (Readonly<Record<string, unknown>> | null)[] | null;
}

export interface HTTPHeaderFilter {
  readonly Add: Readonly<Record<string, string>> | null;
  readonly Remove: readonly string[] | null;
  readonly Set: Readonly<Record<string, string>> | null;
}

export interface HTTPHeaderMatch {
  readonly Match: string;
  readonly Name: string;
  readonly Value: string;
  readonly Invert?: boolean;
}

export interface HTTPHeaderModifiers {
  /** Appended to the values that a header has */
  readonly Add?: Readonly<Record<string, string>> | null;
  /** Replace the values that a header has */
  readonly Set?: Readonly<Record<string, string>> | null;
  readonly Remove?: readonly string[] | null;
}

export interface HTTPMatch {
  readonly Headers: readonly HTTPHeaderMatch[] | null;
  readonly Method: string;
  readonly Path: HTTPPathMatch;
  readonly Query: readonly HTTPQueryMatch[] | null;
}

export interface HTTPPathMatch {
  readonly Match: string;
  readonly Value: string;
}

export interface HTTPQueryMatch {
  readonly Match: string;
  readonly Name: string;
  readonly Value: string;
}

export interface HTTPResponseFilters {
  readonly Headers: readonly HTTPHeaderFilter[] | null;
}

export interface HTTPRouteConfigEntry {
  readonly Kind: string;
  readonly Name: string;
  readonly Parents: readonly ResourceReference[] | null;
  readonly Rules: readonly HTTPRouteRule[] | null;
  readonly Hostnames: readonly string[] | null;
  readonly Status: Status;
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** Computed from the content */
  readonly Hash?: number;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

export interface HTTPRouteRule {
  readonly Filters: HTTPFilters;
  readonly ResponseFilters?: HTTPResponseFilters | null;
  readonly Matches: readonly HTTPMatch[] | null;
  readonly Services: readonly HTTPService[] | null;
}

export interface HTTPService {
  readonly Name: string;
  readonly Weight: number;
  readonly Filters: HTTPFilters;
  readonly ResponseFilters?: HTTPResponseFilters | null;
  readonly TLS?: GatewayServiceTLSConfig | null;
  readonly Limits?: APIGatewayLimits | null;
}

export interface HashPolicy {
  /** header, cookie or query_parameter */
  readonly Field?: string;
  /** Name of the header, cookie or parameter */
  readonly FieldValue?: string;
  readonly CookieConfig?: CookieConfig | null;
  readonly SourceIP?: boolean;
  readonly Terminal?: boolean;
}

export interface HealthCheck {
  readonly Node: string;
  readonly CheckID: string;
  readonly Name: string;
  /** passing, warning or critical */
  readonly Status: string;
  readonly Notes: string;
  readonly Output: string;
  /** Empty: a check of the node, which applies to all its services */
  readonly ServiceID: string;
  readonly ServiceName: string;
  readonly ServiceTags: readonly string[] | null;
  readonly Type: string;
  /** Duration; empty if an agent does not run the check */
  readonly Interval: string;
  readonly Timeout: string;
  /** Port of a proxy that exposes the check */
  readonly ExposedPort: number;
  readonly Definition: HealthCheckDefinition;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

export interface HealthCheckDefinition {
  readonly Interval?: string;
  readonly OutputMaxSize?: number;
  readonly Timeout?: string;
  readonly DeregisterCriticalServiceAfter?: string;
  readonly HTTP?: string;
  readonly Header?: Readonly<Record<string, readonly string[] | null>> | null;
  readonly Method?: string;
  readonly Body?: string;
  readonly TLSSkipVerify?: boolean;
  readonly TCP?: string;
  readonly ScriptArgs?: readonly string[] | null;
  readonly DockerContainerID?: string;
  readonly Shell?: string;
  readonly GRPC?: string;
  readonly GRPCUseTLS?: boolean;
  readonly AliasNode?: string;
  readonly AliasService?: string;
  readonly TTL?: string;
  readonly TLSServerName?: string;
  readonly DisableRedirects?: boolean;
  readonly TCPUseTLS?: boolean;
  readonly UDP?: string;
  readonly H2PING?: string;
  readonly H2PingUseTLS?: boolean;
  readonly OSService?: string;
  /** With type session: passing while the node has this session */
  readonly SessionName?: string;
}

export interface HealthCheckDefinitionInput {
  readonly Interval?: number | string;
  readonly OutputMaxSize?: number;
  readonly Timeout?: number | string;
  readonly DeregisterCriticalServiceAfter?: number | string;
  readonly HTTP?: string;
  readonly Header?: Readonly<Record<string, readonly string[]>>;
  readonly Method?: string;
  readonly Body?: string;
  readonly TLSSkipVerify?: boolean;
  readonly TCP?: string;
  readonly ScriptArgs?: readonly string[];
  readonly DockerContainerID?: string;
  readonly Shell?: string;
  readonly GRPC?: string;
  readonly GRPCUseTLS?: boolean;
  readonly AliasNode?: string;
  readonly AliasService?: string;
  readonly TTL?: number | string;
  readonly TLSServerName?: string;
  readonly DisableRedirects?: boolean;
  readonly TCPUseTLS?: boolean;
  readonly UDP?: string;
  readonly H2PING?: string;
  readonly H2PingUseTLS?: boolean;
  readonly OSService?: string;
  /** With type session: passing while the node has this session */
  readonly SessionName?: string;
}

export interface HealthCheckInput {
  readonly Node?: string;
  readonly CheckID?: string;
  readonly Name?: string;
  /** passing, warning or critical */
  readonly Status?: string;
  readonly Notes?: string;
  readonly Output?: string;
  /** Empty: a check of the node, which applies to all its services */
  readonly ServiceID?: string;
  readonly ServiceName?: string;
  readonly ServiceTags?: readonly string[];
  readonly Type?: string;
  /** Duration; empty if an agent does not run the check */
  readonly Interval?: string;
  readonly Timeout?: string;
  /** Port of a proxy that exposes the check */
  readonly ExposedPort?: number;
  readonly Definition?: HealthCheckDefinitionInput;
  readonly CreateIndex?: number;
  readonly ModifyIndex?: number;
}

export interface HealthSummary {
  readonly Name?: string;
  readonly Total: number;
  readonly Passing: number;
  readonly Warning: number;
  readonly Critical: number;
}

export interface HistoryGap {
  /** First index whose changes can be missing */
  readonly FromIndex: number;
  /** Last such index */
  readonly ToIndex: number;
  readonly From: string | null;
  readonly To: string | null;
  /** The kinds that can be missing */
  readonly Kinds?: readonly string[] | null;
  readonly Reason: string;
}

export interface HistoryPage {
  /** Server that recorded the changes; empty if it records none */
  readonly Server: string;
  /** Start of the history */
  readonly Since: string;
  /** The start of the history, and the gaps in this page */
  readonly Gaps: readonly HistoryGap[] | null;
  /** Newest first */
  readonly Changes: readonly StateChange[] | null;
  /** The parameter `before` of the next page; empty after the last */
  readonly Next: string;
}

export interface HistoryPurge {
  /** Servers that have deleted their history */
  readonly Purged: readonly string[] | null;
  /** Servers that may still have theirs */
  readonly Missing: readonly string[] | null;
}

export interface ImportedService {
  readonly Service: string;
  readonly SourcePeer: string;
}

export interface IndexedCARoots {
  readonly ActiveRootID: string;
  /** Part of the URI in every certificate */
  readonly TrustDomain: string;
  readonly Roots: readonly CARoot[] | null;
}

export interface IngressGatewayConfigEntry {
  readonly Kind: string;
  readonly Name: string;
  readonly TLS: GatewayTLSConfig;
  readonly Listeners: readonly IngressListener[] | null;
  readonly Defaults?: IngressServiceConfig | null;
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** Computed from the content */
  readonly Hash?: number;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

export interface IngressListener {
  readonly Port: number;
  readonly Protocol: string;
  readonly TLS?: GatewayTLSConfig | null;
  readonly Services: readonly IngressService[] | null;
}

export interface IngressService {
  readonly Name: string;
  readonly Hosts: readonly string[] | null;
  readonly TLS?: GatewayServiceTLSConfig | null;
  readonly RequestHeaders?: HTTPHeaderModifiers | null;
  readonly ResponseHeaders?: HTTPHeaderModifiers | null;
  readonly MaxConnections?: number;
  readonly MaxPendingRequests?: number;
  readonly MaxConcurrentRequests?: number;
  readonly PassiveHealthCheck?: PassiveHealthCheck | null;
  readonly Meta?: Readonly<Record<string, string>> | null;
}

export interface IngressServiceConfig {
  readonly MaxConnections: number;
  readonly MaxPendingRequests: number;
  readonly MaxConcurrentRequests: number;
  readonly PassiveHealthCheck?: PassiveHealthCheck | null;
}

export interface InlineCertificateConfigEntry {
  readonly Kind: string;
  readonly Name: string;
  readonly Certificate: string;
  readonly PrivateKey: string;
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** Computed from the content */
  readonly Hash?: number;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

export interface InstancesInDns {
  readonly Instances: readonly CheckServiceNode[] | null;
  readonly Excluded: readonly ExcludedInstance[] | null;
  /** Nodes of these instances whose agents cannot update the catalog; only in the agent's datacenter */
  readonly Unsynced?: readonly UnsyncedNode[] | null;
  /** No instance is healthy, and the service fails open */
  readonly FailOpen?: boolean;
  /** Maximum number of addresses in a DNS response, and the limits that determine it */
  readonly Limit: string;
}

export interface Intention {
  readonly CreatedAt?: string;
  readonly UpdatedAt?: string;
  /** Only of intentions that were created with an ID */
  readonly ID?: string;
  readonly Description?: string;
  readonly SourceNS: string;
  /** Name of a service; * for all */
  readonly SourceName: string;
  readonly DestinationNS: string;
  /** Name of a service; * for all */
  readonly DestinationName: string;
  /** Only default */
  readonly SourcePartition?: string;
  /** Only default */
  readonly DestinationPartition?: string;
  /** The source is a service of this peer */
  readonly SourcePeer?: string;
  /** Not supported */
  readonly SourceSamenessGroup?: string;
  /** Always "consul" */
  readonly SourceType: string;
  /** Absent with Permissions */
  readonly Action?: string;
  /** For HTTP requests: the first that matches decides, else the default policy */
  readonly Permissions?: readonly IntentionPermission[] | null;
  readonly JWT?: IntentionJWTRequirement | null;
  readonly DefaultAddr?: string;
  readonly DefaultPort?: number;
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** Of several intentions that apply, the highest decides */
  readonly Precedence: number;
  readonly Hash?: string | null;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

export interface IntentionCreateResponse {
  readonly ID: string;
}

export interface IntentionHTTPHeaderPermission {
  readonly Name: string;
  readonly Present?: boolean;
  readonly Exact?: string;
  readonly Prefix?: string;
  readonly Suffix?: string;
  readonly Contains?: string;
  readonly Regex?: string;
  readonly Invert?: boolean;
  /** Not with Present or Regex */
  readonly IgnoreCase?: boolean;
}

export interface IntentionHTTPHeaderPermissionInput {
  readonly Name?: string;
  readonly Present?: boolean;
  readonly Exact?: string;
  readonly Prefix?: string;
  readonly Suffix?: string;
  readonly Contains?: string;
  readonly Regex?: string;
  readonly Invert?: boolean;
  /** Not with Present or Regex */
  readonly IgnoreCase?: boolean;
}

export interface IntentionHTTPPermission {
  readonly PathExact?: string;
  readonly PathPrefix?: string;
  readonly PathRegex?: string;
  readonly Header?: readonly IntentionHTTPHeaderPermission[] | null;
  readonly Methods?: readonly string[] | null;
}

export interface IntentionHTTPPermissionInput {
  readonly PathExact?: string;
  readonly PathPrefix?: string;
  readonly PathRegex?: string;
  readonly Header?: readonly IntentionHTTPHeaderPermissionInput[];
  readonly Methods?: readonly string[];
}

export interface IntentionInput {
  readonly CreatedAt?: string;
  readonly UpdatedAt?: string;
  /** Only of intentions that were created with an ID */
  readonly ID?: string;
  readonly Description?: string;
  readonly SourceNS?: string;
  /** Name of a service; * for all */
  readonly SourceName?: string;
  readonly DestinationNS?: string;
  /** Name of a service; * for all */
  readonly DestinationName?: string;
  /** Only default */
  readonly SourcePartition?: string;
  /** Only default */
  readonly DestinationPartition?: string;
  /** The source is a service of this peer */
  readonly SourcePeer?: string;
  /** Not supported */
  readonly SourceSamenessGroup?: string;
  /** Always "consul" */
  readonly SourceType?: string;
  /** Absent with Permissions */
  readonly Action?: string;
  /** For HTTP requests: the first that matches decides, else the default policy */
  readonly Permissions?: readonly IntentionPermissionInput[];
  readonly JWT?: IntentionJWTRequirementInput;
  readonly DefaultAddr?: string;
  readonly DefaultPort?: number;
  readonly Meta?: Readonly<Record<string, string>>;
  /** Of several intentions that apply, the highest decides */
  readonly Precedence?: number;
  readonly Hash?: string;
  readonly CreateIndex?: number;
  readonly ModifyIndex?: number;
}

export interface IntentionJWTClaimVerification {
  readonly Path?: readonly string[] | null;
  readonly Value?: string;
}

export interface IntentionJWTClaimVerificationInput {
  readonly Path?: readonly string[];
  readonly Value?: string;
}

export interface IntentionJWTProvider {
  readonly Name?: string;
  readonly VerifyClaims?: readonly IntentionJWTClaimVerification[] | null;
}

export interface IntentionJWTProviderInput {
  readonly Name?: string;
  readonly VerifyClaims?: readonly IntentionJWTClaimVerificationInput[];
}

export interface IntentionJWTRequirement {
  /** A request needs a valid token of one of them. Only Envoy verifies tokens */
  readonly Providers?: readonly IntentionJWTProvider[] | null;
}

export interface IntentionJWTRequirementInput {
  /** A request needs a valid token of one of them. Only Envoy verifies tokens */
  readonly Providers?: readonly IntentionJWTProviderInput[];
}

export interface IntentionPermission {
  readonly Action: string;
  readonly HTTP?: IntentionHTTPPermission | null;
  readonly JWT?: IntentionJWTRequirement | null;
}

export interface IntentionPermissionInput {
  readonly Action?: string;
  readonly HTTP?: IntentionHTTPPermissionInput;
  readonly JWT?: IntentionJWTRequirementInput;
}

export interface IntentionQueryCheckResponse {
  readonly Allowed: boolean;
}

export interface IssuedCert {
  /** Hexadecimal */
  readonly SerialNumber: string;
  /** The certificate and its intermediates */
  readonly CertPEM: string;
  readonly PrivateKeyPEM?: string;
  readonly Service?: string;
  readonly ServiceURI?: string;
  readonly Agent?: string;
  readonly AgentURI?: string;
  readonly ServerURI?: string;
  readonly Kind?: string;
  readonly KindURI?: string;
  readonly ValidAfter: string;
  readonly ValidBefore: string;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

export interface JSONWebKeySet {
  readonly Local?: LocalJWKS | null;
  readonly Remote?: RemoteJWKS | null;
}

export interface JWKSCluster {
  readonly DiscoveryType?: string;
  readonly TLSCertificates?: JWKSTLSCertificate | null;
  readonly ConnectTimeout?: number;
}

export interface JWKSRetryPolicy {
  readonly NumRetries?: number;
  readonly RetryPolicyBackOff?: RetryPolicyBackOff | null;
}

export interface JWKSTLSCertProviderInstance {
  readonly InstanceName?: string;
  readonly CertificateName?: string;
}

export interface JWKSTLSCertTrustedCA {
  readonly Filename?: string;
  readonly EnvironmentVariable?: string;
  readonly InlineString?: string;
  readonly InlineBytes?: string | null;
}

export interface JWKSTLSCertificate {
  readonly CaCertificateProviderInstance?: JWKSTLSCertProviderInstance | null;
  readonly TrustedCA?: JWKSTLSCertTrustedCA | null;
}

export interface JWTCacheConfig {
  readonly Size?: number;
}

export interface JWTForwardingConfig {
  readonly HeaderName?: string;
  readonly PadForwardPayloadHeader: boolean;
}

export interface JWTLocation {
  readonly Header?: JWTLocationHeader | null;
  readonly QueryParam?: JWTLocationQueryParam | null;
  readonly Cookie?: JWTLocationCookie | null;
}

export interface JWTLocationCookie {
  readonly Name?: string;
}

export interface JWTLocationHeader {
  readonly Name?: string;
  readonly ValuePrefix?: string;
  readonly Forward?: boolean;
}

export interface JWTLocationQueryParam {
  readonly Name?: string;
}

export interface JWTProviderConfigEntry {
  readonly Kind: string;
  readonly Name?: string;
  readonly JSONWebKeySet?: JSONWebKeySet | null;
  readonly Issuer?: string;
  readonly Audiences?: readonly string[] | null;
  readonly Locations?: readonly (JWTLocation | null)[] | null;
  readonly Forwarding?: JWTForwardingConfig | null;
  readonly ClockSkewSeconds?: number;
  readonly CacheConfig?: JWTCacheConfig | null;
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** Computed from the content */
  readonly Hash?: number;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

export interface KVTxnOp {
  /** set, cas, lock, unlock, get, get-or-empty, get-tree, check-index, check-session, check-not-exists, delete, delete-tree or delete-cas */
  readonly Verb?: string;
  readonly Key?: string;
  readonly Value?: string;
  readonly Flags?: number;
  /** ModifyIndex that cas, delete-cas and check-index compare with */
  readonly Index?: number;
  readonly Session?: string;
  readonly Namespace?: string;
  readonly Partition?: string;
}

export interface KeyVersion {
  /** Raft index of the write */
  readonly Index: number;
  /** Time of the write; null if the server does not know it */
  readonly Time: string | null;
  readonly IsDeleted?: boolean;
  readonly Flags: number;
  readonly Value: string | null;
}

export interface KeyringArgs {
  /** 16, 24 or 32 bytes */
  readonly Key?: string;
}

export interface KeyringResponse {
  readonly WAN: boolean;
  readonly Datacenter: string;
  readonly Segment: string;
  readonly Messages?: Readonly<Record<string, string>> | null;
  readonly Keys: Readonly<Record<string, number>> | null;
  readonly PrimaryKeys: Readonly<Record<string, number>> | null;
  readonly NumNodes: number;
}

export interface KvReplicationState {
  /** keys, config entries or intentions */
  readonly Type: string;
  /** Only for keys */
  readonly Prefix: string;
  /** Source datacenter */
  readonly From: string;
  readonly Writable: boolean;
  /** Raft index of the source datacenter up to which all changes are copied */
  readonly Index: number;
  /** Number of records set or deleted since this server became leader */
  readonly Written: number;
  /** Time since the copy was last known to be complete; 0s while it is */
  readonly Lag: string;
  /** Reason why replication is stopped; empty while it runs */
  readonly LastError: string;
}

export interface LeastRequestConfig {
  readonly ChoiceCount?: number;
}

export interface LinkedService {
  readonly Name?: string;
  readonly CAFile?: string;
  readonly CertFile?: string;
  readonly KeyFile?: string;
  readonly SNI?: string;
  /** Whether requests to a host name keep their Host header */
  readonly DisableAutoHostRewrite?: boolean;
}

export interface LoadBalancer {
  /** random, round_robin, least_request, ring_hash or maglev */
  readonly Policy?: string;
  readonly RingHashConfig?: RingHashConfig | null;
  readonly LeastRequestConfig?: LeastRequestConfig | null;
  readonly HashPolicies?: readonly HashPolicy[] | null;
}

export interface LocalJWKS {
  readonly JWKS?: string;
  readonly Filename?: string;
}

export interface Locality {
  readonly Region?: string;
  readonly Zone?: string;
}

export interface LocalityInput {
  readonly Region?: string;
  readonly Zone?: string;
}

export interface Member {
  readonly Name: string;
  readonly Addr: string;
  readonly Port: number;
  readonly Tags: Readonly<Record<string, string>> | null;
  /** 0 none, 1 alive, 2 leaving, 3 left, 4 failed */
  readonly Status: number;
  readonly ProtocolMin: number;
  readonly ProtocolMax: number;
  readonly ProtocolCur: number;
  readonly DelegateMin: number;
  readonly DelegateMax: number;
  readonly DelegateCur: number;
}

export interface MeshConfigEntry {
  readonly Kind: string;
  readonly Name: string;
  readonly TransparentProxy: TransparentProxyMeshConfig;
  readonly AllowEnablingPermissiveMutualTLS?: boolean;
  readonly ValidateClusters?: boolean;
  readonly TLS?: MeshTLSConfig | null;
  readonly HTTP?: MeshHTTPConfig | null;
  readonly Peering?: PeeringMeshConfig | null;
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** Computed from the content */
  readonly Hash?: number;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

export interface MeshDirectionalHTTPConfig {
  readonly RequestNormalization?: RequestNormalizationMeshConfig | null;
}

export interface MeshDirectionalTLSConfig {
  /** TLSv1_0 to TLSv1_3, or TLS_AUTO */
  readonly TLSMinVersion?: string;
  readonly TLSMaxVersion?: string;
  /** Up to TLS 1.2 */
  readonly CipherSuites?: readonly string[] | null;
  /** X25519MLKEM768, X25519, P-256, … */
  readonly ECDHCurves?: readonly string[] | null;
}

export interface MeshGatewayConfig {
  readonly Mode?: string;
}

export interface MeshGatewayConfigInput {
  readonly Mode?: string;
}

export interface MeshHTTPConfig {
  readonly SanitizeXForwardedClientCert: boolean;
  readonly Incoming?: MeshDirectionalHTTPConfig | null;
}

export interface MeshTLSConfig {
  readonly Incoming?: MeshDirectionalTLSConfig | null;
  readonly Outgoing?: MeshDirectionalTLSConfig | null;
}

export interface MetricsSummary {
  /** Start of the interval */
  readonly Timestamp: string;
  readonly Gauges: readonly GaugeValue[] | null;
  readonly Points: readonly unknown[] | null;
  readonly Counters: readonly SampledValue[] | null;
  readonly Samples: readonly SampledValue[] | null;
}

export interface Node {
  /** UUID of the node, or empty */
  readonly ID: string;
  readonly Node: string;
  readonly Address: string;
  readonly Datacenter: string;
  readonly TaggedAddresses: Readonly<Record<string, string>> | null;
  readonly Meta: Readonly<Record<string, string>> | null;
  readonly Locality?: Locality | null;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

export interface NodeCoordinate {
  readonly Node: string;
  readonly Segment: string;
  readonly Coord: Coordinate | null;
}

export interface NodeInfo {
  readonly ID: string;
  readonly Node: string;
  readonly Address: string;
  readonly TaggedAddresses: Readonly<Record<string, string>> | null;
  readonly Meta: Readonly<Record<string, string>> | null;
  readonly Services: readonly NodeService[] | null;
  readonly Checks: readonly HealthCheck[] | null;
}

export interface NodeInput {
  /** UUID of the node, or empty */
  readonly ID?: string;
  readonly Node?: string;
  readonly Address?: string;
  readonly Datacenter?: string;
  readonly TaggedAddresses?: Readonly<Record<string, string>>;
  readonly Meta?: Readonly<Record<string, string>>;
  readonly Locality?: LocalityInput;
  readonly CreateIndex?: number;
  readonly ModifyIndex?: number;
  readonly Partition?: string;
  readonly PeerName?: string;
}

export interface NodeService {
  readonly Kind?: string;
  readonly ID: string;
  readonly Service: string;
  readonly Tags: readonly string[] | null;
  readonly Address: string;
  readonly TaggedAddresses?: Readonly<Record<string, ServiceAddress>> | null;
  readonly Meta: Readonly<Record<string, string>> | null;
  readonly Port?: number;
  readonly Ports?: readonly ServicePort[] | null;
  /** Unix socket, instead of an address and port */
  readonly SocketPath?: string;
  readonly Weights: Weights;
  readonly EnableTagOverride: boolean;
  readonly Locality?: Locality | null;
  /** Role among AI workloads, and its settings */
  readonly AI?: Readonly<Record<string, unknown>> | null;
  readonly Proxy: ConnectProxyConfig;
  readonly Connect: ServiceConnect;
  /** Peer that the service comes from */
  readonly PeerName: string;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

export interface NodeServiceInput {
  readonly Kind?: string;
  readonly ID?: string;
  readonly Service?: string;
  readonly Tags?: readonly string[];
  readonly Address?: string;
  readonly TaggedAddresses?: Readonly<Record<string, ServiceAddressInput>>;
  readonly Meta?: Readonly<Record<string, string>>;
  readonly Port?: number;
  readonly Ports?: readonly ServicePortInput[];
  /** Unix socket, instead of an address and port */
  readonly SocketPath?: string;
  readonly Weights?: WeightsInput;
  readonly EnableTagOverride?: boolean;
  readonly Locality?: LocalityInput;
  /** Role among AI workloads, and its settings */
  readonly AI?: Readonly<Record<string, unknown>>;
  readonly Proxy?: ConnectProxyConfigInput;
  readonly Connect?: {
    readonly Native?: boolean;
  };
  /** Peer that the service comes from */
  readonly PeerName?: string;
  readonly CreateIndex?: number;
  readonly ModifyIndex?: number;
}

export interface NodeServiceList {
  readonly Node: Node | null;
  readonly Services: readonly NodeService[] | null;
}

export interface NodeServices {
  readonly Node: Node;
  readonly Services: Readonly<Record<string, NodeService>> | null;
}

export interface NodeState {
  readonly Node: string;
  readonly Address: string;
  /** unreachable, critical, warning, maintenance or passing: of the node's own checks */
  readonly Status: string;
  readonly Instances?: number;
  readonly IsServer?: boolean;
  /** Names; only if the status is not passing */
  readonly Services?: readonly string[] | null;
}

export interface NodeTxnOp {
  /** get, set, cas, delete or delete-cas */
  readonly Verb?: string;
  readonly Node?: NodeInput;
}

export interface OperatorHealthReply {
  readonly Healthy: boolean;
  /** Servers that can fail without losing the quorum */
  readonly FailureTolerance: number;
  readonly Servers: readonly ServerHealth[] | null;
  readonly Backup?: BackupStatus | null;
  readonly Storage?: StorageUsage | null;
}

export interface PassiveHealthCheck {
  readonly Interval?: number;
  readonly MaxFailures?: number;
  readonly EnforcingConsecutive5xx?: number | null;
  readonly EnforcingConsecutiveGatewayFailure?: number | null;
  /** Replaces MaxFailures */
  readonly Consecutive5xx?: number | null;
  readonly ConsecutiveGatewayFailure?: number | null;
  readonly MaxEjectionPercent?: number | null;
  readonly BaseEjectionTime?: number;
}

export interface PeeredServiceName {
  /** Empty for a local service */
  readonly Peer: string;
  readonly ServiceName: ServiceName;
}

export interface Peering {
  readonly ID: string;
  readonly Name: string;
  readonly DeletedAt?: string | null;
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** PENDING, ESTABLISHING, ACTIVE, FAILING, DELETING or TERMINATED */
  readonly State: string;
  /** ID of the peering in the cluster that is dialed */
  readonly PeerID?: string;
  readonly PeerCAPems?: readonly string[] | null;
  readonly PeerServerName?: string;
  readonly PeerServerAddresses?: readonly string[] | null;
  readonly StreamStatus: PeeringStreamStatus;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
  readonly Remote: PeeringRemoteInfo;
}

export interface PeeringEstablishRequest {
  /** Name of the other cluster in this one: a label of DNS */
  readonly PeerName?: string;
  /** Only in Consul Enterprise */
  readonly Partition?: string;
  readonly Meta?: Readonly<Record<string, string>>;
  readonly PeeringToken?: string;
}

export interface PeeringEstablishResponse {

}

export interface PeeringGenerateTokenRequest {
  /** Name of the other cluster in this one: a label of DNS */
  readonly PeerName?: string;
  /** Only in Consul Enterprise */
  readonly Partition?: string;
  readonly Meta?: Readonly<Record<string, string>>;
  /** Addresses that the peer dials instead of those of the servers, as host:port */
  readonly ServerExternalAddresses?: readonly string[];
}

export interface PeeringGenerateTokenResponse {
  /** Contains a secret that the peer can use once */
  readonly PeeringToken: string;
}

export interface PeeringMeshConfig {
  readonly PeerThroughMeshGateways: boolean;
}

export interface PeeringRemoteInfo {
  readonly Partition: string;
  readonly Datacenter: string;
  readonly Locality?: Locality | null;
}

export interface PeeringStreamStatus {
  readonly ImportedServices: readonly string[] | null;
  readonly ExportedServices: readonly string[] | null;
  readonly LastHeartbeat: string | null;
  readonly LastReceive: string | null;
  readonly LastSend: string | null;
}

export interface PreparedQuery {
  readonly ID: string;
  readonly Name: string;
  /** The query is deleted when this session ends */
  readonly Session: string;
  readonly Token: string;
  readonly Template: QueryTemplateOptions;
  readonly Service: ServiceQuery;
  readonly DNS: QueryDNSOptions;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

export interface PreparedQueryCreateResponse {
  readonly ID: string;
}

export interface PreparedQueryExecuteResponse {
  readonly Service: string;
  readonly Nodes: readonly CheckServiceNode[] | null;
  readonly DNS: QueryDNSOptions;
  /** Datacenter of the instances */
  readonly Datacenter: string;
  /** Number of other datacenters and peers that were queried */
  readonly Failovers: number;
  /** Peer of the instances; empty for local ones */
  readonly PeerName: string;
  readonly Index: number;
  /** Nanoseconds */
  readonly LastContact: number;
  readonly KnownLeader: boolean;
  readonly ConsistencyLevel: string;
  readonly NotModified: boolean;
  readonly Backend: number;
  readonly ResultsFilteredByACLs: boolean;
}

export interface PreparedQueryExplainResponse {
  readonly Query: PreparedQuery;
  readonly Index: number;
  /** Nanoseconds */
  readonly LastContact: number;
  readonly KnownLeader: boolean;
  readonly ConsistencyLevel: string;
  readonly NotModified: boolean;
  readonly Backend: number;
  readonly ResultsFilteredByACLs: boolean;
}

export interface PreparedQueryInput {
  readonly ID?: string;
  readonly Name?: string;
  /** The query is deleted when this session ends */
  readonly Session?: string;
  readonly Token?: string;
  readonly Template?: QueryTemplateOptionsInput;
  readonly Service?: ServiceQueryInput;
  readonly DNS?: QueryDNSOptionsInput;
  readonly CreateIndex?: number;
  readonly ModifyIndex?: number;
}

export interface PreviousValue {
  /** Its ModifyIndex */
  readonly Index: number;
  readonly Flags: number;
  /** For a config entry or intention: the JSON of the whole entry */
  readonly Value: string | null;
}

export interface ProxyConfigEntry {
  readonly Kind: string;
  readonly Name: string;
  readonly Config: Readonly<Record<string, unknown>> | null;
  /** transparent, or direct: through the ports of its upstreams */
  readonly Mode?: string;
  readonly TransparentProxy?: TransparentProxyConfig;
  /** strict (default), or permissive */
  readonly MutualTLSMode?: string;
  readonly MeshGateway: MeshGatewayConfig;
  readonly Expose: {
    readonly Checks?: boolean;
    readonly Paths?: readonly ExposePath[] | null;
  };
  readonly AccessLogs?: AccessLogsConfig;
  readonly EnvoyExtensions?: readonly EnvoyExtension[] | null;
  readonly FailoverPolicy?: ServiceResolverFailoverPolicy | null;
  readonly PrioritizeByLocality?: ServiceResolverPrioritizeByLocality | null;
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** Computed from the content */
  readonly Hash?: number;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

export interface QueryDNSOptions {
  /** Go duration; empty: the TTL of the service */
  readonly TTL: string;
}

export interface QueryDNSOptionsInput {
  /** Go duration; empty: the TTL of the service */
  readonly TTL?: string;
}

export interface QueryDatacenterOptions {
  /** Number of other datacenters to try, nearest first */
  readonly NearestN: number;
  /** Datacenters to try after the nearest ones */
  readonly Datacenters: readonly string[] | null;
  /** Datacenters and peers to try, instead of the other two fields */
  readonly Targets: readonly QueryFailoverTarget[] | null;
}

export interface QueryDatacenterOptionsInput {
  /** Number of other datacenters to try, nearest first */
  readonly NearestN?: number;
  /** Datacenters to try after the nearest ones */
  readonly Datacenters?: readonly string[];
  /** Datacenters and peers to try, instead of the other two fields */
  readonly Targets?: readonly QueryFailoverTargetInput[];
}

export interface QueryFailoverTarget {
  readonly Peer: string;
  readonly Datacenter: string;
  readonly Partition?: string;
  readonly Namespace?: string;
}

export interface QueryFailoverTargetInput {
  readonly Peer?: string;
  readonly Datacenter?: string;
  readonly Partition?: string;
  readonly Namespace?: string;
}

export interface QueryTemplateOptions {
  /** name_prefix_match; empty if the query is not a template */
  readonly Type: string;
  /** Matched against the whole name; match(n) returns a group */
  readonly Regexp: string;
  readonly RemoveEmptyTags: boolean;
}

export interface QueryTemplateOptionsInput {
  /** name_prefix_match; empty if the query is not a template */
  readonly Type?: string;
  /** Matched against the whole name; match(n) returns a group */
  readonly Regexp?: string;
  readonly RemoveEmptyTags?: boolean;
}

export interface RaftConfiguration {
  readonly Servers: readonly RaftServer[] | null;
  readonly Index: number;
}

export interface RaftServer {
  readonly ID: string;
  readonly Node: string;
  readonly Address: string;
  readonly Leader: boolean;
  readonly ProtocolVersion: string;
  readonly Voter: boolean;
  /** Index of the last entry in its log */
  readonly LastIndex: number;
}

export interface RaftTransferLeaderReply {
  readonly Success: boolean;
}

export interface RegisterRequest {
  readonly Datacenter?: string;
  readonly ID?: string;
  readonly Node?: string;
  readonly Address?: string;
  readonly TaggedAddresses?: Readonly<Record<string, string>>;
  readonly NodeMeta?: Readonly<Record<string, string>>;
  readonly Service?: NodeServiceInput;
  readonly Check?: HealthCheckInput;
  readonly Checks?: readonly HealthCheckInput[];
  readonly Locality?: LocalityInput;
  readonly SkipNodeUpdate?: boolean;
}

export interface RemoteJWKS {
  readonly URI?: string;
  readonly RequestTimeoutMs?: number;
  readonly CacheDuration?: number;
  readonly FetchAsynchronously?: boolean;
  readonly UseSNI?: boolean;
  readonly RetryPolicy?: JWKSRetryPolicy | null;
  readonly JWKSCluster?: JWKSCluster | null;
}

export interface ReplicaResult {
  readonly ID: string;
  readonly Name: string;
  /** `equal`, `different`, or `unknown` if it was not compared */
  readonly Status: string;
  /** Raft index at which it was compared */
  readonly Index: number;
  /** Name of the server with which it was compared */
  readonly ComparedWith: string;
  /** Table of the first record that differs */
  readonly Table: string;
  /** Key of that record */
  readonly Record: string;
  /** Whether that record is `missing`, `extra` or `changed` */
  readonly Difference: string;
  /** Reason why it was not compared */
  readonly Error: string;
  /** If it differs: `no-majority` if the correct state is unknown; otherwise `repairing`, `replace`, `recurred` or `unreachable` */
  readonly Verdict: string;
}

export interface RequestNormalizationMeshConfig {
  readonly InsecureDisablePathNormalization?: boolean;
  readonly MergeSlashes?: boolean;
  readonly PathWithEscapedSlashesAction?: string;
  readonly HeadersWithUnderscoresAction?: string;
}

export interface ResolvedConsumers {
  readonly Peers?: readonly string[] | null;
}

export interface ResolvedExportedService {
  readonly Service: string;
  readonly Consumers: ResolvedConsumers;
}

export interface ResourceReference {
  readonly Kind: string;
  readonly Name: string;
  readonly SectionName: string;
}

export interface RetryFilter {
  readonly NumRetries: number;
  readonly RetryOn: readonly string[] | null;
  readonly RetryOnStatusCodes: readonly number[] | null;
  readonly RetryOnConnectFailure: boolean;
}

export interface RetryPolicyBackOff {
  readonly BaseInterval?: number;
  readonly MaxInterval?: number;
}

export interface RingHashConfig {
  readonly MinimumRingSize?: number;
  readonly MaximumRingSize?: number;
}

export interface SampledValue {
  readonly Name: string;
  readonly Count: number;
  /** Sum per second */
  readonly Rate: number;
  readonly Sum: number;
  readonly Min: number;
  readonly Max: number;
  readonly Mean: number;
  readonly Stddev: number;
  readonly Labels: Readonly<Record<string, string>> | null;
}

export interface ServerHealth {
  readonly ID: string;
  readonly Name: string;
  readonly Address: string;
  readonly SerfStatus: string;
  readonly Version: string;
  readonly Leader: boolean;
  readonly LastContact: string;
  readonly LastTerm: number;
  readonly LastIndex: number;
  readonly Healthy: boolean;
  readonly Voter: boolean;
  readonly StableSince: string;
  /** behind, stalled, damaged, full or different */
  readonly Condition?: string;
  /** Cause of the condition */
  readonly Reason?: string;
}

export interface ServerReport {
  /** Node name of the server */
  readonly Name: string;
  /** Reason why the server gave no report; if set, the other fields are empty */
  readonly Error: string;
  /** current, behind, stalled or damaged */
  readonly Condition: string;
  /** Cause of the condition; empty for a current server */
  readonly Reason: string;
  /** Estimated memory of the server's data, in bytes */
  readonly StateSizeBytes: number;
  /** Free space on the disk of the data directory, in bytes; -1 if it is unknown */
  readonly DiskFreeBytes: number;
  /** Data directory; empty if the server keeps its data in memory */
  readonly DataDir: string;
  /** The certificates that the server uses */
  readonly Expiries: readonly CertificateExpiry[] | null;
}

export interface ServerReports {
  /** One report for each server, sorted by name */
  readonly Servers: readonly ServerReport[] | null;
  /** Whether the token of the request may read every node */
  readonly MayReadAllNodes: boolean;
  /** Whether the token of the request may read every service */
  readonly MayReadAllServices: boolean;
}

export interface ServiceAddress {
  readonly Address: string;
  readonly Port: number;
}

export interface ServiceAddressInput {
  readonly Address?: string;
  readonly Port?: number;
}

export interface ServiceCheck {
  readonly ID: string;
  readonly Namespace: string;
}

export interface ServiceCheckInput {
  readonly ID?: string;
  readonly Namespace?: string;
}

export interface ServiceConfigEntry {
  readonly Kind: string;
  readonly Name: string;
  /** tcp (default), http, http2 or grpc */
  readonly Protocol: string;
  /** transparent, or direct: through the ports of its upstreams */
  readonly Mode?: string;
  readonly TransparentProxy?: TransparentProxyConfig;
  /** strict (default), or permissive */
  readonly MutualTLSMode?: string;
  readonly MeshGateway: MeshGatewayConfig;
  readonly Expose: {
    readonly Checks?: boolean;
    readonly Paths?: readonly ExposePath[] | null;
  };
  /** Name of a service outside the mesh, for TLS */
  readonly ExternalSNI?: string;
  readonly UpstreamConfig?: UpstreamConfiguration | null;
  readonly Destination?: DestinationConfig | null;
  readonly MaxInboundConnections?: number;
  readonly LocalConnectTimeoutMs?: number;
  readonly LocalRequestTimeoutMs?: number;
  /** exact_balance: all threads of Envoy get the same number of connections */
  readonly BalanceInboundConnections?: string;
  readonly EnvoyExtensions?: readonly EnvoyExtension[] | null;
  readonly MaxRequestHeadersKB?: number | null;
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** Computed from the content */
  readonly Hash?: number;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

export interface ServiceConnect {
  readonly Native?: boolean;
}

export interface ServiceConnectInput {
  readonly Native?: boolean;
  readonly SidecarService?: SidecarService;
}

export interface ServiceConsumer {
  readonly Partition?: string;
  readonly Peer?: string;
  readonly SamenessGroup?: string;
}

export interface ServiceDefinition {
  readonly Kind?: string;
  readonly ID?: string;
  readonly Name?: string;
  readonly Tags?: readonly string[];
  readonly Address?: string;
  readonly TaggedAddresses?: Readonly<Record<string, ServiceAddressInput>>;
  readonly Meta?: Readonly<Record<string, string>>;
  /** With Ports: 0, or the default port */
  readonly Port?: number;
  /** Named ports, one of which is the default */
  readonly Ports?: readonly ServicePortInput[];
  readonly SocketPath?: string;
  readonly Check?: CheckDefinition;
  readonly Checks?: readonly CheckDefinition[];
  readonly Weights?: WeightsInput;
  readonly Token?: string;
  readonly EnableTagOverride?: boolean;
  readonly Proxy?: ConnectProxyConfigInput;
  readonly Locality?: LocalityInput;
  /** Role among AI workloads, and its settings */
  readonly AI?: Readonly<Record<string, unknown>>;
  readonly Connect?: ServiceConnectInput;
}

export interface ServiceIntentionsConfigEntry {
  readonly Kind: string;
  readonly Name: string;
  readonly Sources: readonly SourceIntention[] | null;
  readonly JWT?: IntentionJWTRequirement | null;
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** Computed from the content */
  readonly Hash?: number;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

export interface ServiceName {
  readonly Name: string;
}

export interface ServiceNode {
  readonly ID: string;
  readonly Node: string;
  readonly Address: string;
  readonly Datacenter: string;
  readonly TaggedAddresses: Readonly<Record<string, string>> | null;
  readonly NodeMeta: Readonly<Record<string, string>> | null;
  readonly ServiceKind: string;
  readonly ServiceID: string;
  readonly ServiceName: string;
  readonly ServiceTags: readonly string[] | null;
  readonly ServiceAddress: string;
  readonly ServiceTaggedAddresses?: Readonly<Record<string, ServiceAddress>> | null;
  readonly ServiceWeights: Weights;
  readonly ServiceMeta: Readonly<Record<string, string>> | null;
  readonly ServicePort: number;
  readonly ServicePorts?: readonly ServicePort[] | null;
  readonly ServiceSocketPath: string;
  readonly ServiceEnableTagOverride: boolean;
  readonly ServiceProxy: ConnectProxyConfig;
  readonly ServiceConnect: ServiceConnect;
  readonly ServiceLocality: Locality | null;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

export interface ServicePort {
  readonly Name: string;
  readonly Port: number;
  readonly Default: boolean;
}

export interface ServicePortInput {
  readonly Name?: string;
  readonly Port?: number;
  readonly Default?: boolean;
}

export interface ServiceQuery {
  readonly Service: string;
  readonly Failover: QueryDatacenterOptions;
  readonly OnlyPassing: boolean;
  readonly IgnoreCheckIDs: readonly string[] | null;
  /** Node to sort by distance from; _agent, _ip */
  readonly Near: string;
  /** Required tags; ! excludes a tag */
  readonly Tags: readonly string[] | null;
  readonly NodeMeta: Readonly<Record<string, string>> | null;
  readonly ServiceMeta: Readonly<Record<string, string>> | null;
  readonly Connect: boolean;
  /** Peer to find the instances in; empty for local ones */
  readonly Peer: string;
  /** Must be empty */
  readonly SamenessGroup: string;
}

export interface ServiceQueryInput {
  readonly Service?: string;
  readonly Failover?: QueryDatacenterOptionsInput;
  readonly OnlyPassing?: boolean;
  readonly IgnoreCheckIDs?: readonly string[];
  /** Node to sort by distance from; _agent, _ip */
  readonly Near?: string;
  /** Required tags; ! excludes a tag */
  readonly Tags?: readonly string[];
  readonly NodeMeta?: Readonly<Record<string, string>>;
  readonly ServiceMeta?: Readonly<Record<string, string>>;
  readonly Connect?: boolean;
  /** Peer to find the instances in; empty for local ones */
  readonly Peer?: string;
  /** Must be empty */
  readonly SamenessGroup?: string;
}

export interface ServiceResolverConfigEntry {
  readonly Kind: string;
  readonly Name: string;
  readonly DefaultSubset?: string;
  readonly Subsets?: Readonly<Record<string, ServiceResolverSubset>> | null;
  readonly Redirect?: ServiceResolverRedirect | null;
  /** By subset; * applies to all others */
  readonly Failover?: Readonly<Record<string, ServiceResolverFailover>> | null;
  readonly PrioritizeByLocality?: ServiceResolverPrioritizeByLocality | null;
  readonly ConnectTimeout?: string;
  readonly RequestTimeout?: string;
  readonly LoadBalancer?: LoadBalancer | null;
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** Computed from the content */
  readonly Hash?: number;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

export interface ServiceResolverFailover {
  readonly Service?: string;
  readonly ServiceSubset?: string;
  readonly Namespace?: string;
  readonly Datacenters?: readonly string[] | null;
  readonly Targets?: readonly ServiceResolverFailoverTarget[] | null;
  readonly Policy?: ServiceResolverFailoverPolicy | null;
  readonly SamenessGroup?: string;
}

export interface ServiceResolverFailoverPolicy {
  readonly Mode?: string;
  readonly Regions?: readonly string[] | null;
}

export interface ServiceResolverFailoverTarget {
  readonly Service?: string;
  readonly ServiceSubset?: string;
  readonly Partition?: string;
  readonly Namespace?: string;
  readonly Datacenter?: string;
  readonly Peer?: string;
}

export interface ServiceResolverPrioritizeByLocality {
  readonly Mode?: string;
}

export interface ServiceResolverRedirect {
  readonly Service?: string;
  readonly ServiceSubset?: string;
  readonly Namespace?: string;
  readonly Partition?: string;
  readonly Datacenter?: string;
  readonly Peer?: string;
  readonly SamenessGroup?: string;
}

export interface ServiceResolverSubset {
  readonly Filter?: string;
  readonly OnlyPassing?: boolean;
}

export interface ServiceRoute {
  readonly Match?: ServiceRouteMatch | null;
  readonly Destination?: ServiceRouteDestination | null;
}

export interface ServiceRouteDestination {
  readonly Service?: string;
  readonly ServiceSubset?: string;
  readonly Namespace?: string;
  readonly Partition?: string;
  readonly PrefixRewrite?: string;
  readonly RequestTimeout?: string;
  readonly NumRetries?: number;
  readonly RetryOnConnectFailure?: boolean;
  readonly RetryOnStatusCodes?: readonly number[] | null;
  /** Conditions of Envoy, such as 5xx or reset */
  readonly RetryOn?: readonly string[] | null;
  readonly IdleTimeout?: string;
  readonly RequestHeaders?: HTTPHeaderModifiers | null;
  readonly ResponseHeaders?: HTTPHeaderModifiers | null;
}

export interface ServiceRouteHTTPMatch {
  readonly PathExact?: string;
  readonly PathPrefix?: string;
  readonly PathRegex?: string;
  /** Applies to PathExact and PathPrefix */
  readonly CaseInsensitive?: boolean;
  readonly Header?: readonly ServiceRouteHTTPMatchHeader[] | null;
  readonly QueryParam?: readonly ServiceRouteHTTPMatchQueryParam[] | null;
  readonly Methods?: readonly string[] | null;
}

export interface ServiceRouteHTTPMatchHeader {
  readonly Name: string;
  readonly Present?: boolean;
  readonly Exact?: string;
  readonly Prefix?: string;
  readonly Suffix?: string;
  readonly Regex?: string;
  readonly Invert?: boolean;
}

export interface ServiceRouteHTTPMatchQueryParam {
  readonly Name: string;
  readonly Present?: boolean;
  readonly Exact?: string;
  readonly Regex?: string;
}

export interface ServiceRouteMatch {
  readonly HTTP?: ServiceRouteHTTPMatch | null;
}

export interface ServiceRouterConfigEntry {
  readonly Kind: string;
  readonly Name: string;
  readonly Routes: readonly ServiceRoute[] | null;
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** Computed from the content */
  readonly Hash?: number;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

export interface ServiceSplit {
  /** Percentage, in steps of 0.01 */
  readonly Weight: number;
  readonly Service?: string;
  readonly ServiceSubset?: string;
  readonly Namespace?: string;
  readonly Partition?: string;
  readonly RequestHeaders?: HTTPHeaderModifiers | null;
  readonly ResponseHeaders?: HTTPHeaderModifiers | null;
}

export interface ServiceSplitterConfigEntry {
  readonly Kind: string;
  readonly Name: string;
  readonly Splits: readonly ServiceSplit[] | null;
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** Computed from the content */
  readonly Hash?: number;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

export interface ServiceState {
  readonly Name: string;
  readonly Kind?: string;
  readonly Tags?: readonly string[] | null;
  readonly ProxyFor?: readonly string[] | null;
  readonly ExternalSources?: readonly string[] | null;
  /** Instances with a critical check, also of their node or their sidecar proxy */
  readonly Critical?: number;
  /** Instances with a warning */
  readonly Warning?: number;
  /** Critical and warning instances whose only failing checks are those of their node */
  readonly ByNode?: number;
  /** Instances in maintenance mode */
  readonly Maintenance?: number;
  /** Instances whose checks all pass */
  readonly Passing?: number;
  /** Instances without checks */
  readonly Unchecked?: number;
}

export interface ServiceSummary {
  readonly Kind?: string;
  readonly Name: string;
  readonly Tags: readonly string[] | null;
  /** The nodes of its instances */
  readonly Nodes: readonly string[] | null;
  readonly InstanceCount: number;
  /** Only like Consul 1.8 */
  readonly ProxyFor?: readonly string[] | null;
  /** Includes the checks of its nodes and proxies */
  readonly ChecksPassing: number;
  readonly ChecksWarning: number;
  readonly ChecksCritical: number;
  readonly ExternalSources: readonly string[] | null;
  readonly GatewayConfig: GatewayConfig;
  readonly Datacenter: string;
  /** Whether all its proxies are transparent */
  readonly TransparentProxy: boolean;
  readonly ConnectNative: boolean;
  /** Whether it has a proxy of the service mesh */
  readonly ConnectedWithProxy: boolean;
  readonly ConnectedWithGateway: boolean;
}

export interface ServiceTxnOp {
  /** get, set, cas, delete or delete-cas */
  readonly Verb?: string;
  readonly Node?: string;
  readonly Service?: AgentServiceInput;
}

export interface ServiceUsage {
  readonly Nodes: number;
  /** Services with different names */
  readonly Services: number;
  readonly ServiceInstances: number;
  /** Instances in the service mesh, by kind; connect-native for services without a proxy */
  readonly ConnectServiceInstances: Readonly<Record<string, number>> | null;
  /** Instances without proxies, gateways and the servers themselves */
  readonly BillableServiceInstances: number;
}

export interface Session {
  readonly ID: string;
  readonly Name: string;
  readonly Node: string;
  readonly LockDelay: number;
  /** release or delete: what happens to locked keys when the session ends */
  readonly Behavior: string;
  /** Go duration, or empty for none */
  readonly TTL: string;
  readonly NodeChecks: readonly string[] | null;
  readonly ServiceChecks: readonly ServiceCheck[] | null;
  readonly Checks?: readonly string[] | null;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

export interface SessionCreateResponse {
  readonly ID: string;
}

export interface SessionInput {
  readonly ID?: string;
  readonly Name?: string;
  readonly Node?: string;
  readonly LockDelay?: number | string;
  /** release or delete: what happens to locked keys when the session ends */
  readonly Behavior?: string;
  /** Go duration, or empty for none */
  readonly TTL?: string;
  readonly NodeChecks?: readonly string[];
  readonly ServiceChecks?: readonly ServiceCheckInput[];
  readonly Checks?: readonly string[];
  readonly CreateIndex?: number;
  readonly ModifyIndex?: number;
}

export interface SidecarConnect {
  readonly Native?: boolean;
  readonly SidecarService?: unknown;
}

export interface SidecarService {
  readonly Kind?: string;
  readonly ID?: string;
  readonly Name?: string;
  readonly Tags?: readonly string[];
  readonly Address?: string;
  readonly TaggedAddresses?: Readonly<Record<string, ServiceAddressInput>>;
  readonly Meta?: Readonly<Record<string, string>>;
  /** With Ports: 0, or the default port */
  readonly Port?: number;
  /** Named ports, one of which is the default */
  readonly Ports?: readonly ServicePortInput[];
  readonly SocketPath?: string;
  readonly Check?: CheckDefinition;
  readonly Checks?: readonly CheckDefinition[];
  readonly Weights?: WeightsInput;
  readonly Token?: string;
  readonly EnableTagOverride?: boolean;
  readonly Proxy?: ConnectProxyConfigInput;
  readonly Locality?: LocalityInput;
  /** Role among AI workloads, and its settings */
  readonly AI?: Readonly<Record<string, unknown>>;
  readonly Connect?: SidecarConnect;
}

export interface SourceIntention {
  /** Name of a service; * for all */
  readonly Name: string;
  /** Absent with Permissions */
  readonly Action?: string;
  /** For HTTP requests: the first that matches decides, else the default policy */
  readonly Permissions?: readonly IntentionPermission[] | null;
  /** Of several intentions that apply, the highest decides */
  readonly Precedence: number;
  readonly LegacyID?: string;
  /** Always "consul" */
  readonly Type: string;
  readonly Description?: string;
  readonly LegacyMeta?: Readonly<Record<string, string>> | null;
  readonly LegacyCreateTime?: string | null;
  readonly LegacyUpdateTime?: string | null;
  /** The source is a service of this peer */
  readonly Peer?: string;
  /** Not supported */
  readonly SamenessGroup?: string;
}

export interface StateChange {
  /** Raft index of the request */
  readonly Index: number;
  /** Time of the request; null if the server does not know it */
  readonly Time: string | null;
  /** node, service, check, key, session, leader, snapshot, config-entry, intention, acl */
  readonly Kind: string;
  /** created, changed or deleted; elected for leaders; restored for snapshots */
  readonly Action: string;
  /** Name of the object: KIND/NAME for config entries and ACL objects; for several changes, their common prefix */
  readonly Name: string;
  readonly Node?: string;
  readonly Service?: string;
  readonly ServiceID?: string;
  readonly CheckID?: string;
  /** Earlier status of a check, or of a deleted instance */
  readonly Before?: string;
  /** Status of a check, or of a created instance */
  readonly Status?: string;
  /** Start of a check's output or notes; the changed sources of intentions */
  readonly Output?: string;
  /** Number of changes that this row stands for, if many */
  readonly Count?: number;
  /** A recursive delete removed the key, or one of several keys */
  readonly IsRecursive?: boolean;
  readonly Author?: ChangeAuthor | null;
  readonly Previous?: PreviousValue | null;
  /** The reason why Previous is missing: permission or not-kept */
  readonly Withheld?: string;
}

export interface Status {
  readonly Conditions: readonly Condition[] | null;
}

export interface StorageUsage {
  /** Estimated memory of the leader's data */
  readonly SizeBytes: number;
  /** The leader refuses to add data beyond this size */
  readonly QuotaBytes: number;
}

export interface TCPRouteConfigEntry {
  readonly Kind: string;
  readonly Name: string;
  readonly Parents: readonly ResourceReference[] | null;
  readonly Services: readonly TCPService[] | null;
  readonly Status: Status;
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** Computed from the content */
  readonly Hash?: number;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

export interface TCPService {
  readonly Name: string;
  readonly TLS?: GatewayServiceTLSConfig | null;
  readonly Limits?: APIGatewayLimits | null;
}

export interface TableSummary {
  readonly Name: string;
  readonly Records: number;
  readonly Hash: string;
}

export interface TerminatingGatewayConfigEntry {
  readonly Kind: string;
  readonly Name: string;
  readonly Services: readonly LinkedService[] | null;
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** Computed from the content */
  readonly Hash?: number;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}

export interface TimeoutFilter {
  readonly RequestTimeout: number;
  readonly IdleTimeout: number;
}

export interface Top {
  /** All numbers are sums for this time */
  readonly DurationMs: number;
  /** The 50 heaviest. A call weighs as much as 4,096 bytes */
  readonly Rows: readonly TopRow[] | null;
  readonly Total: TopCounts;
  readonly BetweenServers: TopCounts;
  /** A row can lack this weight. The totals are exact */
  readonly MaxMissedCalls: number;
  /** Names of the agents that have recorded */
  readonly Agents: readonly string[] | null;
  /** Servers that have not recorded: the reason, by name */
  readonly Missing: Readonly<Record<string, string>> | null;
}

export interface TopCounts {
  /** Replies, including errors and the events of streams */
  readonly Calls: number;
  /** Of these, blocking queries and events */
  readonly Blocking: number;
  /** Size of the replies */
  readonly Bytes: number;
  /** Failed calls. A record that does not exist is no error */
  readonly Errors: number;
}

export interface TopRow {
  readonly Name: string;
  readonly Description: string;
  /** Replies, including errors and the events of streams */
  readonly Calls: number;
  /** Of these, blocking queries and events */
  readonly Blocking: number;
  /** Size of the replies */
  readonly Bytes: number;
  /** Failed calls. A record that does not exist is no error */
  readonly Errors: number;
}

export interface TransparentProxyConfig {
  /** Default: 15001 */
  readonly OutboundListenerPort?: number;
  /** Whether clients can connect to single instances */
  readonly DialedDirectly?: boolean;
}

export interface TransparentProxyConfigInput {
  /** Default: 15001 */
  readonly OutboundListenerPort?: number;
  /** Whether clients can connect to single instances */
  readonly DialedDirectly?: boolean;
}

export interface TransparentProxyMeshConfig {
  /** Whether transparent proxies close connections to addresses outside of the mesh */
  readonly MeshDestinationsOnly: boolean;
}

export interface Troubleshooting {
  /** `passed`, `failed`, `partial` (only some requests pass) or `unknown` (cannot be checked) */
  readonly Status: string;
  /** The first step with that status; empty if all have passed */
  readonly Step: string;
  /** The answer in one sentence */
  readonly Summary: string;
  readonly Steps: readonly TroubleshootingStep[] | null;
}

export interface TroubleshootingFinding {
  /** `passed`, `failed`, `partial` (only some requests pass) or `unknown` (cannot be checked) */
  readonly Status: string;
  readonly Text: string;
  /** What to do; commands and settings are between backticks */
  readonly Advice: string;
}

export interface TroubleshootingStep {
  /** registration, sidecar, certificate, intention, route, instances */
  readonly Name: string;
  /** The worst of its findings; `skipped` after a failed step */
  readonly Status: string;
  readonly Findings: readonly TroubleshootingFinding[] | null;
}

export interface TxnError {
  /** Index of the operation, from 0 */
  readonly OpIndex: number;
  readonly What: string;
}

export interface TxnReadResponse {
  readonly Results: readonly TxnResult[] | null;
  readonly Errors: readonly TxnError[] | null;
  readonly Index: number;
  /** Nanoseconds */
  readonly LastContact: number;
  readonly KnownLeader: boolean;
  readonly ConsistencyLevel: string;
  readonly NotModified: boolean;
  readonly Backend: number;
  readonly ResultsFilteredByACLs: boolean;
}

export interface TxnResponse {
  readonly Results: readonly TxnResult[] | null;
  readonly Errors: readonly TxnError[] | null;
}

export interface TxnResult {
  readonly KV?: DirEntry | null;
  readonly Node?: Node | null;
  readonly Service?: NodeService | null;
  readonly Check?: HealthCheck | null;
}

export interface URLRewrite {
  readonly Path: string;
}

export interface UnsyncedNode {
  readonly Node: string;
  readonly Reason: string;
}

export interface Upstream {
  readonly DestinationType: string;
  readonly DestinationNamespace?: string;
  readonly DestinationName: string;
  readonly Datacenter: string;
  readonly LocalBindAddress?: string;
  readonly LocalBindPort?: number;
  readonly Config?: Readonly<Record<string, unknown>> | null;
  readonly MeshGateway: MeshGatewayConfig;
  readonly DestinationPeer?: string;
  readonly DestinationPort?: string;
  readonly DestinationPartition?: string;
  readonly LocalBindSocketPath?: string;
  readonly LocalBindSocketMode?: string;
  /** Whether only a config entry names it */
  readonly CentrallyConfigured?: boolean;
}

export interface UpstreamConfig {
  /** Only in Overrides */
  readonly Name?: string;
  readonly Peer: string;
  readonly Protocol?: string;
  readonly ConnectTimeoutMs?: number;
  readonly MeshGateway: MeshGatewayConfig;
  readonly Limits?: UpstreamLimits | null;
  readonly PassiveHealthCheck?: PassiveHealthCheck | null;
  /** exact_balance: all threads of Envoy get the same number of connections */
  readonly BalanceOutboundConnections?: string;
  readonly EnvoyListenerJSON?: string;
  readonly EnvoyClusterJSON?: string;
}

export interface UpstreamConfiguration {
  readonly Overrides?: readonly UpstreamConfig[] | null;
  readonly Defaults?: UpstreamConfig | null;
}

export interface UpstreamInput {
  readonly DestinationType?: string;
  readonly DestinationNamespace?: string;
  readonly DestinationName?: string;
  readonly Datacenter?: string;
  readonly LocalBindAddress?: string;
  readonly LocalBindPort?: number;
  readonly Config?: Readonly<Record<string, unknown>>;
  readonly MeshGateway?: MeshGatewayConfigInput;
  readonly DestinationPeer?: string;
  readonly DestinationPort?: string;
  readonly DestinationPartition?: string;
  readonly LocalBindSocketPath?: string;
  readonly LocalBindSocketMode?: string;
  /** Whether only a config entry names it */
  readonly CentrallyConfigured?: boolean;
}

export interface UpstreamLimits {
  readonly MaxConnections?: number | null;
  readonly MaxPendingRequests?: number | null;
  readonly MaxConcurrentRequests?: number | null;
}

export interface Usage {
  /** By datacenter */
  readonly Usage: Readonly<Record<string, ServiceUsage>> | null;
  readonly Index: number;
  /** Nanoseconds */
  readonly LastContact: number;
  readonly KnownLeader: boolean;
  readonly ConsistencyLevel: string;
  readonly NotModified: boolean;
  readonly Backend: number;
  readonly ResultsFilteredByACLs: boolean;
}

export interface UsageEdge {
  /** `service` if the token has the identity of one service, or the node runs one service. Otherwise `node` */
  readonly FromKind: string;
  /** The service or node that has made the lookups, as `Node` of a use */
  readonly From: string;
  /** The service that was looked up */
  readonly To: string;
  /** The time of the last lookup, to the minute */
  readonly LastUse: string;
  /** Whether a blocking query or a subscription waits right now */
  readonly IsWatching: boolean;
  /** The number of days (UTC) with a lookup, at most `PeriodDays` */
  readonly DaysUsed: number;
}

export interface UsageReport {
  /** One for the record in the path, one for each record of a list, none for the graph */
  readonly Verdicts: readonly UsageVerdict[] | null;
  /** The uses of the record in the path during the period, latest first */
  readonly Uses: readonly Use[] | null;
  /** The edges of the graph during the period */
  readonly Edges: readonly UsageEdge[] | null;
  /** The end of the period, by the clock of the server */
  readonly Now: string;
  /** The length of the period in days, rounded up */
  readonly PeriodDays: number;
  /** The time at which the first server has begun to record */
  readonly RecordedSince: string;
  /** The servers whose records are in this report */
  readonly Servers: readonly string[] | null;
  /** The number of servers in the datacenter */
  readonly ServerCount: number;
  /** The reasons why uses in the period may be missing. With one, nothing is `unused` */
  readonly Gaps: readonly string[] | null;
}

export interface UsageVerdict {
  /** `service`, `key`, `token` or `policy` */
  readonly Kind: string;
  /** The name of a service, the accessor ID of a token, the ID of a policy, or the first two segments of keys, such as `app/config/` */
  readonly Name: string;
  /** The description of a token, or the name of a policy */
  readonly Description: string;
  /** `used` or `unused` in the period, or `unknown` if a use may be missing */
  readonly Verdict: string;
  /** Why the verdict is `unknown`; otherwise empty */
  readonly Reason: string;
  /** The last recorded use, to the minute. It can be before the period. Null if there is none */
  readonly LastUse: string | null;
  /** The `Node` of the last use */
  readonly LastNode: string;
}

export interface Use {
  /** `service`, `key` or `query`; empty for the calls that concern none of these */
  readonly Kind: string;
  /** The service, the prepared query, or the first two segments of the keys. `(others)` if rows were merged, `(hidden)` without read permission */
  readonly Name: string;
  /** Whether the call has read all keys that start with `Name` */
  readonly IsPrefix: boolean;
  /** The node that has made the call, or its IP address if no single agent has that address. `(many)` if rows were merged, `(hidden)` without `node:read` */
  readonly Node: string;
  /** The token of the call. Empty if ACLs are disabled, `(many)` if deleted tokens were merged, `(hidden)` without `acl:read` */
  readonly AccessorID: string;
  /** The description of that token, or `(deleted)` */
  readonly TokenDescription: string;
  /** `DNS` if the server has recognized the last call as a DNS query, otherwise `API` */
  readonly Via: string;
  /** The time of the last call, to the minute */
  readonly LastUse: string;
  /** Whether a blocking query or a subscription waits right now */
  readonly IsWatching: boolean;
  /** The number of days (UTC) with a call, at most `PeriodDays` */
  readonly DaysUsed: number;
}

export interface UserEvent {
  readonly ID: string;
  readonly Name: string;
  readonly Payload: string | null;
  /** Regular expression for the names of receiving nodes */
  readonly NodeFilter: string;
  /** Regular expression for a service of receiving nodes */
  readonly ServiceFilter: string;
  /** Regular expression for a tag of that service */
  readonly TagFilter: string;
  readonly Version: number;
  /** Lamport time of the event; 0 in the response to its sender */
  readonly LTime: number;
}

export interface Verification {
  /** Raft index of `Tables` */
  readonly Index: number;
  readonly Tables: readonly TableSummary[] | null;
  readonly Servers: readonly ReplicaResult[] | null;
}

export interface VersionInfo {
  readonly SHA: string;
  readonly BuildDate: string;
  /** The compatible Consul release */
  readonly HumanVersion: string;
  readonly FIPS: string;
}

export interface Weights {
  readonly Passing: number;
  readonly Warning: number;
}

export interface WeightsInput {
  readonly Passing?: number;
  readonly Warning?: number;
}
