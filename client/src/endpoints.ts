/**
 * The parameters, request body and response of every endpoint, and the types of their records.
 *
 * Generated from the schemas of the agent's HTTP routes. To update it: `npm run generate`.
 */

export interface ReadQuery {
  /** The datacenter that handles the request. Default: the agent's datacenter. */
  readonly dc?: string;
  /** Makes this a blocking query: the response waits until the result's `X-Consul-Index` exceeds this value. */
  readonly index?: number | string;
  /** The maximum time a request with `index` waits for a change, such as `30s`. Default: `default_query_time` (5 minutes); at most `max_query_time` (10 minutes). Up to a sixteenth of the wait time is added as random jitter. */
  readonly wait?: string;
}

export interface DcQuery {
  /** The datacenter that handles the request. Default: the agent's datacenter. */
  readonly dc?: string;
}

export interface Endpoints {
  /** Get this agent's configuration, member record and statistics. */
  "GET /v1/agent/self": {
    readonly query: {};
    readonly body: undefined;
    readonly answer: AgentSelf;
  };
  /** Get this agent's version. */
  "GET /v1/agent/version": {
    readonly query: {};
    readonly body: undefined;
    readonly answer: VersionInfo;
  };
  /** Check whether this agent is ready for requests. */
  "GET /v1/agent/ready": {
    readonly query: {};
    readonly body: undefined;
    readonly answer: unknown;
  };
  /** List cluster members as seen by this agent. */
  "GET /v1/agent/members": {
    readonly query: {
      /** Returns only records that match this filter expression, such as `Meta.version == v2`. */
      readonly filter?: string;
      /** Set to any value, such as `1`, to list servers in all datacenters (the WAN pool) instead of agents in this one. */
      readonly wan?: string;
      /** Rollcall has no network segments, so the only accepted value is `_all`, which lists all members. */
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
  /** Enable or disable maintenance mode for this agent's node. */
  "PUT /v1/agent/maintenance": {
    readonly query: {
      /** Set to `true` to enable maintenance mode, which adds a critical check, or `false` to disable it. Required. */
      readonly enable?: string;
      /** The reason for the maintenance, stored in the maintenance check's notes. */
      readonly reason?: string;
    };
    readonly body: undefined;
    readonly answer: unknown;
  };
  /** Join a cluster through the agent at the given address. */
  "PUT /v1/agent/join/:address": {
    readonly query: {
      /** Set to any value, such as `1`, to join servers in another datacenter (the WAN pool). The agent must be a server. */
      readonly wan?: string;
    };
    readonly body: undefined;
    readonly answer: unknown;
  };
  /** Force a failed member into the left state. */
  "PUT /v1/agent/force-leave/:node": {
    readonly query: {
      /** Removes the node from the member list immediately. By default, it stays listed as `left` for a while. */
      readonly prune?: boolean;
      /** Removes the node only from the WAN pool, which connects servers across datacenters. The agent must be a server. */
      readonly wan?: boolean;
    };
    readonly body: undefined;
    readonly answer: unknown;
  };
  /** Stream this agent's logs. */
  "GET /v1/agent/monitor": {
    readonly query: {
      /** The minimum log level: `trace`, `debug`, `info` (the default), `warn` or `error`. */
      readonly loglevel?: string;
      /** Sends each log line as a JSON object. */
      readonly logjson?: boolean;
    };
    readonly body: undefined;
    readonly answer: unknown;
  };
  /** List this agent's services. */
  "GET /v1/agent/services": {
    readonly query: {
      /** Returns only records that match this filter expression, such as `Meta.version == v2`. */
      readonly filter?: string;
    };
    readonly body: undefined;
    readonly answer: Readonly<Record<string, AgentService>> | null;
  };
  /** Register or update a service on this agent. */
  "PUT /v1/agent/service/register": {
    readonly query: {
      /** Removes any of the instance's existing checks that aren't in this definition. By default, they're kept. */
      readonly "replace-existing-checks"?: boolean;
    };
    readonly body: ServiceDefinition;
    readonly answer: unknown;
  };
  /** Deregister a service and its checks from this agent. */
  "PUT /v1/agent/service/deregister/:service": {
    readonly query: {};
    readonly body: undefined;
    readonly answer: unknown;
  };
  /** Enable or disable maintenance mode for a service. */
  "PUT /v1/agent/service/maintenance/:service": {
    readonly query: {
      /** Set to `true` to enable maintenance mode, which adds a critical check, or `false` to disable it. Required. */
      readonly enable?: string;
      /** The reason for the maintenance, stored in the maintenance check's notes. */
      readonly reason?: string;
    };
    readonly body: undefined;
    readonly answer: unknown;
  };
  /** Get a service registered with this agent. */
  "GET /v1/agent/service/:service": {
    readonly query: {
      /** Makes this a blocking query: the response waits until the instance's `ContentHash` differs from this value. */
      readonly hash?: string;
      /** The maximum time a request with `hash` waits for a change. Default: 5 minutes; at most 10 minutes. */
      readonly wait?: string;
    };
    readonly body: undefined;
    readonly answer: AgentService;
  };
  /** Announce that an instance is about to stop. */
  "PUT /v1/agent/drain/:service": {
    readonly query: {};
    readonly body: undefined;
    readonly answer: unknown;
  };
  /** List the instances that are about to stop. */
  "GET /v1/agent/drains": {
    readonly query: {
      /** Makes this a blocking query: if this is the current `X-Consul-Index`, the response waits for the next announcement. */
      readonly index?: number | string;
      /** The maximum time a request with `index` waits. Default: 5 minutes; at most 10 minutes. */
      readonly wait?: string;
    };
    readonly body: undefined;
    readonly answer: readonly DrainNotice[] | null;
  };
  /** Check whether the datacenter has a cluster. */
  "GET /v1/agent/cluster": {
    readonly query: {};
    readonly body: undefined;
    readonly answer: ClusterState;
  };
  /** Create the datacenter's cluster. */
  "PUT /v1/agent/cluster": {
    readonly query: {
      /** The node name of a server. List all servers, including this one. */
      readonly server?: string | readonly string[];
      /** The name of the backup in the body, if any. */
      readonly backup?: string;
    };
    readonly body: Uint8Array | string;
    readonly answer: unknown;
  };
  /** List this agent's checks. */
  "GET /v1/agent/checks": {
    readonly query: {
      /** Returns only records that match this filter expression, such as `Meta.version == v2`. */
      readonly filter?: string;
    };
    readonly body: undefined;
    readonly answer: Readonly<Record<string, HealthCheck>> | null;
  };
  /** Register or update a check on this agent. */
  "PUT /v1/agent/check/register": {
    readonly query: {};
    readonly body: CheckDefinition;
    readonly answer: unknown;
  };
  /** Deregister a check from this agent. */
  "PUT /v1/agent/check/deregister/:check": {
    readonly query: {};
    readonly body: undefined;
    readonly answer: unknown;
  };
  /** Set a TTL check to passing and reset its TTL. */
  "PUT /v1/agent/check/pass/:check": {
    readonly query: {
      /** A human-readable explanation of the status, stored as the check's output. */
      readonly note?: string;
    };
    readonly body: undefined;
    readonly answer: unknown;
  };
  /** Set a TTL check to warning and reset its TTL. */
  "PUT /v1/agent/check/warn/:check": {
    readonly query: {
      /** A human-readable explanation of the status, stored as the check's output. */
      readonly note?: string;
    };
    readonly body: undefined;
    readonly answer: unknown;
  };
  /** Set a TTL check to critical and reset its TTL. */
  "PUT /v1/agent/check/fail/:check": {
    readonly query: {
      /** A human-readable explanation of the status, stored as the check's output. */
      readonly note?: string;
    };
    readonly body: undefined;
    readonly answer: unknown;
  };
  /** Set a TTL check's status and output, and reset its TTL. */
  "PUT /v1/agent/check/update/:check": {
    readonly query: {};
    readonly body: CheckUpdate;
    readonly answer: unknown;
  };
  /** Get the health of a service instance on this agent. */
  "GET /v1/agent/health/service/id/:service": {
    readonly query: {
      /** Set to `text` to return only the status as plain text, like the `Accept: text/plain` header. Default: JSON. */
      readonly format?: string;
    };
    readonly body: undefined;
    readonly answer: AgentServiceChecksInfo;
  };
  /** Get the health of all instances of a service on this agent. */
  "GET /v1/agent/health/service/name/:service": {
    readonly query: {
      /** Set to `text` to return only the status as plain text, like the `Accept: text/plain` header. Default: JSON. */
      readonly format?: string;
    };
    readonly body: undefined;
    readonly answer: readonly AgentServiceChecksInfo[] | null;
  };
  /** Get metrics for the last 10-second interval. */
  "GET /v1/agent/metrics": {
    readonly query: {
      /** Set to `prometheus` for the Prometheus text format, which requires `telemetry.prometheus_retention_time`. Default: JSON. */
      readonly format?: string;
    };
    readonly body: undefined;
    readonly answer: MetricsSummary;
  };
  /** Stream metrics every 10 seconds. */
  "GET /v1/agent/metrics/stream": {
    readonly query: {};
    readonly body: undefined;
    readonly answer: unknown;
  };
  /** Get information about this agent's host. */
  "GET /v1/agent/host": {
    readonly query: {};
    readonly body: undefined;
    readonly answer: Readonly<Record<string, unknown>> | null;
  };
  /** Replace one of the agent's own tokens. */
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
      /** Lets the agent respond from its cache without querying a server. Use the `Cache-Control` header to limit the result's age. */
      readonly cached?: boolean;
    };
    readonly body: undefined;
    readonly answer: readonly string[] | null;
  };
  /** List all nodes. */
  "GET /v1/catalog/nodes": {
    readonly query: ReadQuery & {
      /** Returns only records that match this filter expression, such as `Meta.version == v2`. */
      readonly filter?: string;
      /** Reads records imported from this peer cluster instead of local records. */
      readonly peer?: string;
      /** Filters by node metadata, specified as `key:value`. Repeat the parameter to require multiple pairs. */
      readonly "node-meta"?: string | readonly string[];
      /** Sorts results by estimated round-trip time from this node. Use `_agent` for the agent's own node. */
      readonly near?: string;
    };
    readonly body: undefined;
    readonly answer: readonly Node[] | null;
  };
  /** List all services and their tags. */
  "GET /v1/catalog/services": {
    readonly query: ReadQuery & {
      /** Returns only records that match this filter expression, such as `Meta.version == v2`. */
      readonly filter?: string;
      /** Filters by node metadata, specified as `key:value`. Repeat the parameter to require multiple pairs. */
      readonly "node-meta"?: string | readonly string[];
      /** Lets the agent respond from its cache without querying a server. Use the `Cache-Control` header to limit the result's age. */
      readonly cached?: boolean;
    };
    readonly body: undefined;
    readonly answer: Readonly<Record<string, readonly string[] | null>> | null;
  };
  /** List a service's instances, including unhealthy ones. */
  "GET /v1/catalog/service/:service": {
    readonly query: ReadQuery & {
      /** Returns only records that match this filter expression, such as `Meta.version == v2`. */
      readonly filter?: string;
      /** Reads records imported from this peer cluster instead of local records. */
      readonly peer?: string;
      /** Merges settings from `proxy-defaults` and `service-defaults` into each proxy's registration in the response. */
      readonly "merge-central-config"?: boolean;
      /** Returns only instances with this tag. Repeat the parameter to require multiple tags. */
      readonly tag?: string | readonly string[];
      /** Filters by node metadata, specified as `key:value`. Repeat the parameter to require multiple pairs. */
      readonly "node-meta"?: string | readonly string[];
      /** Sorts results by estimated round-trip time from this node. Use `_agent` for the agent's own node. */
      readonly near?: string;
      /** Lets the agent respond from its cache without querying a server. Use the `Cache-Control` header to limit the result's age. */
      readonly cached?: boolean;
    };
    readonly body: undefined;
    readonly answer: readonly ServiceNode[] | null;
  };
  /** List a service's mesh-capable instances. */
  "GET /v1/catalog/connect/:service": {
    readonly query: ReadQuery & {
      /** Returns only records that match this filter expression, such as `Meta.version == v2`. */
      readonly filter?: string;
      /** Reads records imported from this peer cluster instead of local records. */
      readonly peer?: string;
      /** Merges settings from `proxy-defaults` and `service-defaults` into each proxy's registration in the response. */
      readonly "merge-central-config"?: boolean;
      /** Returns only instances with this tag. Repeat the parameter to require multiple tags. */
      readonly tag?: string | readonly string[];
      /** Filters by node metadata, specified as `key:value`. Repeat the parameter to require multiple pairs. */
      readonly "node-meta"?: string | readonly string[];
      /** Sorts results by estimated round-trip time from this node. Use `_agent` for the agent's own node. */
      readonly near?: string;
      /** Lets the agent respond from its cache without querying a server. Use the `Cache-Control` header to limit the result's age. */
      readonly cached?: boolean;
    };
    readonly body: undefined;
    readonly answer: readonly ServiceNode[] | null;
  };
  /** Get a node and its services, by node name or ID. */
  "GET /v1/catalog/node/:node": {
    readonly query: ReadQuery & {
      /** Returns only records that match this filter expression, such as `Meta.version == v2`. */
      readonly filter?: string;
      /** Reads records imported from this peer cluster instead of local records. */
      readonly peer?: string;
    };
    readonly body: undefined;
    readonly answer: NodeServices | null;
  };
  /** Get a node and a list of its services, by node name or ID. */
  "GET /v1/catalog/node-services/:node": {
    readonly query: ReadQuery & {
      /** Returns only records that match this filter expression, such as `Meta.version == v2`. */
      readonly filter?: string;
      /** Reads records imported from this peer cluster instead of local records. */
      readonly peer?: string;
      /** Merges settings from `proxy-defaults` and `service-defaults` into each proxy's registration in the response. */
      readonly "merge-central-config"?: boolean;
    };
    readonly body: undefined;
    readonly answer: NodeServiceList;
  };
  /** List the services behind an ingress or terminating gateway. */
  "GET /v1/catalog/gateway-services/:gateway": {
    readonly query: ReadQuery;
    readonly body: undefined;
    readonly answer: readonly GatewayService[] | null;
  };
  /** List checks for a node and its services. */
  "GET /v1/health/node/:node": {
    readonly query: ReadQuery & {
      /** Returns only records that match this filter expression, such as `Meta.version == v2`. */
      readonly filter?: string;
      /** Reads records imported from this peer cluster instead of local records. */
      readonly peer?: string;
    };
    readonly body: undefined;
    readonly answer: readonly HealthCheck[] | null;
  };
  /** List checks for a service's instances. */
  "GET /v1/health/checks/:service": {
    readonly query: ReadQuery & {
      /** Returns only records that match this filter expression, such as `Meta.version == v2`. */
      readonly filter?: string;
      /** Reads records imported from this peer cluster instead of local records. */
      readonly peer?: string;
      /** Filters by node metadata, specified as `key:value`. Repeat the parameter to require multiple pairs. */
      readonly "node-meta"?: string | readonly string[];
      /** Sorts results by estimated round-trip time from this node. Use `_agent` for the agent's own node. */
      readonly near?: string;
    };
    readonly body: undefined;
    readonly answer: readonly HealthCheck[] | null;
  };
  /** List a service's instances with their nodes and checks. */
  "GET /v1/health/service/:service": {
    readonly query: ReadQuery & {
      /** Returns only records that match this filter expression, such as `Meta.version == v2`. */
      readonly filter?: string;
      /** Reads records imported from this peer cluster instead of local records. */
      readonly peer?: string;
      /** Merges settings from `proxy-defaults` and `service-defaults` into each proxy's registration in the response. */
      readonly "merge-central-config"?: boolean;
      /** Returns only instances with this tag. Repeat the parameter to require multiple tags. */
      readonly tag?: string | readonly string[];
      /** Filters by node metadata, specified as `key:value`. Repeat the parameter to require multiple pairs. */
      readonly "node-meta"?: string | readonly string[];
      /** Sorts results by estimated round-trip time from this node. Use `_agent` for the agent's own node. */
      readonly near?: string;
      /** Lets the agent respond from its cache without querying a server. Use the `Cache-Control` header to limit the result's age. */
      readonly cached?: boolean;
      /** Returns only instances whose service and node checks are all passing. `?passing` without a value means true. Default: all instances. */
      readonly passing?: boolean;
      /** Also returns excluded instances and why they were excluded. Set to `dns` to explain this agent's DNS response for the service, using its DNS token's permissions. */
      readonly explain?: string;
      /** With `passing`, returns failing instances if none are healthy. Applies only if the service's `service-defaults` entry sets `fail-open` to `true` in its `Meta`. */
      readonly "fail-open"?: boolean;
    };
    readonly body: undefined;
    readonly answer: readonly CheckServiceNode[] | ExplainedInstances | InstancesInDns | null;
  };
  /** List a service's mesh-capable instances with their nodes and checks. */
  "GET /v1/health/connect/:service": {
    readonly query: ReadQuery & {
      /** Returns only records that match this filter expression, such as `Meta.version == v2`. */
      readonly filter?: string;
      /** Reads records imported from this peer cluster instead of local records. */
      readonly peer?: string;
      /** Merges settings from `proxy-defaults` and `service-defaults` into each proxy's registration in the response. */
      readonly "merge-central-config"?: boolean;
      /** Returns only instances with this tag. Repeat the parameter to require multiple tags. */
      readonly tag?: string | readonly string[];
      /** Filters by node metadata, specified as `key:value`. Repeat the parameter to require multiple pairs. */
      readonly "node-meta"?: string | readonly string[];
      /** Sorts results by estimated round-trip time from this node. Use `_agent` for the agent's own node. */
      readonly near?: string;
      /** Lets the agent respond from its cache without querying a server. Use the `Cache-Control` header to limit the result's age. */
      readonly cached?: boolean;
      /** Returns only instances whose service and node checks are all passing. `?passing` without a value means true. Default: all instances. */
      readonly passing?: boolean;
      /** Also returns excluded instances and why they were excluded. Set to `dns` to explain this agent's DNS response for the service, using its DNS token's permissions. */
      readonly explain?: string;
    };
    readonly body: undefined;
    readonly answer: readonly CheckServiceNode[] | ExplainedInstances | InstancesInDns | null;
  };
  /** List a service's ingress gateways with their nodes and checks. */
  "GET /v1/health/ingress/:service": {
    readonly query: ReadQuery & {
      /** Returns only records that match this filter expression, such as `Meta.version == v2`. */
      readonly filter?: string;
      /** Reads records imported from this peer cluster instead of local records. */
      readonly peer?: string;
      /** Merges settings from `proxy-defaults` and `service-defaults` into each proxy's registration in the response. */
      readonly "merge-central-config"?: boolean;
      /** Returns only instances with this tag. Repeat the parameter to require multiple tags. */
      readonly tag?: string | readonly string[];
      /** Filters by node metadata, specified as `key:value`. Repeat the parameter to require multiple pairs. */
      readonly "node-meta"?: string | readonly string[];
      /** Sorts results by estimated round-trip time from this node. Use `_agent` for the agent's own node. */
      readonly near?: string;
      /** Lets the agent respond from its cache without querying a server. Use the `Cache-Control` header to limit the result's age. */
      readonly cached?: boolean;
      /** Returns only instances whose service and node checks are all passing. `?passing` without a value means true. Default: all instances. */
      readonly passing?: boolean;
      /** Also returns excluded instances and why they were excluded. Set to `dns` to explain this agent's DNS response for the service, using its DNS token's permissions. */
      readonly explain?: string;
    };
    readonly body: undefined;
    readonly answer: readonly CheckServiceNode[] | ExplainedInstances | InstancesInDns | null;
  };
  /** List checks by state: any, passing, warning or critical. */
  "GET /v1/health/state/:state": {
    readonly query: ReadQuery & {
      /** Returns only records that match this filter expression, such as `Meta.version == v2`. */
      readonly filter?: string;
      /** Reads records imported from this peer cluster instead of local records. */
      readonly peer?: string;
      /** Filters by node metadata, specified as `key:value`. Repeat the parameter to require multiple pairs. */
      readonly "node-meta"?: string | readonly string[];
      /** Sorts results by estimated round-trip time from this node. Use `_agent` for the agent's own node. */
      readonly near?: string;
    };
    readonly body: undefined;
    readonly answer: readonly HealthCheck[] | null;
  };
  /** Fire a user event. */
  "PUT /v1/event/fire/:name": {
    readonly query: DcQuery & {
      /** A regular expression. Only agents whose node name matches accept the event. */
      readonly node?: string;
      /** A regular expression. Only agents with a service whose name or ID matches accept the event. */
      readonly service?: string;
      /** A regular expression. The service matched by `service` must also have a matching tag. */
      readonly tag?: string;
    };
    readonly body: Uint8Array | string;
    readonly answer: UserEvent;
  };
  /** List the latest user events that this agent received. */
  "GET /v1/event/list": {
    readonly query: {
      /** Returns only events with this name. Default: all recent events. */
      readonly name?: string;
      /** Makes this a blocking query: the response waits until its `X-Consul-Index` differs from this value. The event index isn't monotonic. */
      readonly index?: number | string;
      /** The maximum time a request with `hash` waits for a change. Default: 5 minutes; at most 10 minutes. */
      readonly wait?: string;
    };
    readonly body: undefined;
    readonly answer: readonly UserEvent[] | null;
  };
  /** Get a key, or all keys with a prefix. */
  "GET /v1/kv/:key": {
    readonly query: ReadQuery & {
      /** Returns the value's raw bytes, with no JSON or Base64 encoding. */
      readonly raw?: boolean;
      /** Treats the key in the path as a prefix and applies to all keys that start with it. */
      readonly recurse?: boolean;
      /** Lists the names of all keys under the prefix, without their values. */
      readonly keys?: boolean;
      /** Returns up to `limits.kv_versions` recent versions of the key from the history, newest first. */
      readonly versions?: boolean;
      /** With `keys`, returns only names that contain this string (case-insensitive). */
      readonly search?: string;
      /** With `recurse` or `keys`, the maximum number of items to return. Default: all. */
      readonly limit?: number;
      /** With `recurse` or `keys`, returns only the keys that sort after this one. Pass the last key of a page to get the next page. */
      readonly after?: string;
      /** Returns only the number of keys under the prefix. */
      readonly count?: boolean;
      /** With `keys`, truncates each name after the first separator following the prefix. Use `/` to list a single level, like a directory. */
      readonly separator?: string;
    };
    readonly body: undefined;
    readonly answer: readonly DirEntry[] | readonly string[] | readonly KeyVersion[] | number | null;
  };
  /** Write a key. */
  "PUT /v1/kv/:key": {
    readonly query: DcQuery & {
      /** An unsigned 64-bit integer stored with the key for the client's own use. Default: 0. */
      readonly flags?: number;
      /** Check-and-set: changes the key only if its `ModifyIndex` equals this number, and otherwise returns `false`. A write with 0 succeeds only if the key does not exist. */
      readonly cas?: number;
      /** Changes the key only while a lock is still held. Pass the number returned in the `X-Rollcall-Fence` header when you acquired the lock. */
      readonly fence?: number;
      /** With `fence`, the name of the key whose lock must be held. Default: the key in the path. */
      readonly lock?: string;
      /** Deletes the key after this duration unless it's written again first. By default, keys don't expire. */
      readonly ttl?: string;
      /** Deletes the key at this time, in milliseconds since 1970. Agents that run Consul or Rollcall 3 ignore it. */
      readonly "expires-at"?: number;
      /** Locks the key for this session ID and writes the value, or returns `false` if another session holds the lock. */
      readonly acquire?: string;
      /** With `acquire`, waits up to this long for the lock to become free. Waiting requests acquire the lock in the order they arrived. By default, the request doesn't wait. */
      readonly wait?: string;
      /** The ID of the session that holds the lock. The request unlocks the key and writes the value. */
      readonly release?: string;
    };
    readonly body: Uint8Array | string;
    readonly answer: boolean;
  };
  /** Delete a key, or all keys with a prefix. */
  "DELETE /v1/kv/:key": {
    readonly query: DcQuery & {
      /** Check-and-set: changes the key only if its `ModifyIndex` equals this number, and otherwise returns `false`. A write with 0 succeeds only if the key does not exist. */
      readonly cas?: number;
      /** Changes the key only while a lock is still held. Pass the number returned in the `X-Rollcall-Fence` header when you acquired the lock. */
      readonly fence?: number;
      /** With `fence`, the name of the key whose lock must be held. Default: the key in the path. */
      readonly lock?: string;
      /** Treats the key in the path as a prefix and applies to all keys that start with it. */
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
  /** Get a prepared query, or append `/execute` to run it or `/explain` to render it. */
  "GET /v1/query/:query": {
    readonly query: ReadQuery & {
      /** Sorts results by estimated round-trip time from this node. Use `_agent` for the agent's own node. */
      readonly near?: string;
      /** Lets the agent respond from its cache without querying a server. Use the `Cache-Control` header to limit the result's age. */
      readonly cached?: boolean;
      /** With `/execute`, the maximum number of instances to return. Default: all. */
      readonly limit?: number;
      /** With `/execute`, returns the service's mesh-capable instances: its proxies and native instances. */
      readonly connect?: boolean;
    };
    readonly body: undefined;
    readonly answer: readonly PreparedQuery[] | PreparedQueryExecuteResponse | PreparedQueryExplainResponse | null;
  };
  /** Update a prepared query. */
  "PUT /v1/query/:query": {
    readonly query: DcQuery & {
      /** Check-and-set: makes the change only if the record's `ModifyIndex` equals this number. For a replicated record, read and write in the primary datacenter. An agent that runs Consul or Rollcall 3 ignores this parameter, and such a leader causes an error. */
      readonly cas?: number;
    };
    readonly body: PreparedQueryInput;
    readonly answer: unknown;
  };
  /** Delete a prepared query. */
  "DELETE /v1/query/:query": {
    readonly query: DcQuery & {
      /** Check-and-set: makes the change only if the record's `ModifyIndex` equals this number. For a replicated record, read and write in the primary datacenter. An agent that runs Consul or Rollcall 3 ignores this parameter, and such a leader causes an error. */
      readonly cas?: number;
    };
    readonly body: undefined;
    readonly answer: unknown;
  };
  /** Create a session. */
  "PUT /v1/session/create": {
    readonly query: DcQuery;
    readonly body: SessionInput;
    readonly answer: SessionCreateResponse;
  };
  /** Destroy a session and release its locks or delete its keys. */
  "PUT /v1/session/destroy/:session": {
    readonly query: DcQuery;
    readonly body: undefined;
    readonly answer: boolean;
  };
  /** Renew a session's TTL. */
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
  /** List a node's sessions. */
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
  /** Get the Raft leader's address. */
  "GET /v1/status/leader": {
    readonly query: ReadQuery;
    readonly body: undefined;
    readonly answer: string;
  };
  /** List Raft peer addresses. */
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
  /** List WAN coordinates for servers in all datacenters. */
  "GET /v1/coordinate/datacenters": {
    readonly query: DcQuery;
    readonly body: undefined;
    readonly answer: readonly DatacenterMap[] | null;
  };
  /** List the coordinates of all nodes. */
  "GET /v1/coordinate/nodes": {
    readonly query: ReadQuery & {
      /** Filters by network segment. Rollcall has no segments, so omit this parameter. */
      readonly segment?: string;
    };
    readonly body: undefined;
    readonly answer: readonly NodeCoordinate[] | null;
  };
  /** List a node's coordinates, one per network segment. */
  "GET /v1/coordinate/node/:node": {
    readonly query: ReadQuery & {
      /** Filters by network segment. Rollcall has no segments, so omit this parameter. */
      readonly segment?: string;
    };
    readonly body: undefined;
    readonly answer: readonly NodeCoordinate[] | null;
  };
  /** Update a node's coordinate. */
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
  /** Transfer leadership to another server. */
  "PUT /v1/operator/raft/transfer-leader": {
    readonly query: DcQuery & {
      /** The Raft ID of the server that should become the leader. Default: the server with the most recent log. */
      readonly id?: string;
    };
    readonly body: undefined;
    readonly answer: RaftTransferLeaderReply;
  };
  /** Transfer leadership to another server. */
  "POST /v1/operator/raft/transfer-leader": {
    readonly query: DcQuery & {
      /** The Raft ID of the server that should become the leader. Default: the server with the most recent log. */
      readonly id?: string;
    };
    readonly body: undefined;
    readonly answer: RaftTransferLeaderReply;
  };
  /** Remove a server from the Raft configuration. */
  "DELETE /v1/operator/raft/peer": {
    readonly query: DcQuery & {
      /** The Raft ID of the server to remove. Specify either this parameter or `address`. */
      readonly id?: string;
      /** The address of the server to remove, as `host:port`. An alternative to `id`. */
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
  /** Replace the Autopilot configuration; omitted fields are set to zero. */
  "PUT /v1/operator/autopilot/configuration": {
    readonly query: DcQuery & {
      /** Check-and-set: writes the configuration only if its `ModifyIndex` equals this number. */
      readonly cas?: number;
    };
    readonly body: AutopilotConfigurationInput;
    readonly answer: boolean;
  };
  /** Get the replication status for keys, config entries and intentions. */
  "GET /v1/operator/replication": {
    readonly query: DcQuery;
    readonly body: undefined;
    readonly answer: readonly KvReplicationState[] | null;
  };
  /** Resume replication from a datacenter that was rebuilt without its data. */
  "PUT /v1/operator/replication/accept": {
    readonly query: DcQuery & {
      /** The name of the source datacenter. */
      readonly from?: string;
    };
    readonly body: undefined;
    readonly answer: unknown;
  };
  /** Compare all servers' data and repair any that differ from the majority. */
  "PUT /v1/operator/verify": {
    readonly query: DcQuery;
    readonly body: undefined;
    readonly answer: Verification;
  };
  /** Get the age of the leader's latest backup and its last error. */
  "GET /v1/operator/backup": {
    readonly query: DcQuery;
    readonly body: undefined;
    readonly answer: BackupStatus;
  };
  /** Get the data size and storage quota. */
  "GET /v1/operator/storage": {
    readonly query: DcQuery;
    readonly body: undefined;
    readonly answer: StorageUsage;
  };
  /** Get each server's condition, free disk space and certificates. */
  "GET /v1/operator/reports": {
    readonly query: DcQuery;
    readonly body: undefined;
    readonly answer: ServerReports;
  };
  /** Send a test message to each notification receiver. */
  "PUT /v1/operator/notify/test": {
    readonly query: DcQuery;
    readonly body: undefined;
    readonly answer: NotifyTest;
  };
  /** List feature gates. */
  "GET /v1/operator/features": {
    readonly query: ReadQuery;
    readonly body: undefined;
    readonly answer: readonly FeatureGate[] | null;
  };
  /** Get Autopilot's view of the servers. */
  "GET /v1/operator/autopilot/state": {
    readonly query: ReadQuery;
    readonly body: undefined;
    readonly answer: AutopilotState;
  };
  /** Get server health. */
  "GET /v1/operator/autopilot/health": {
    readonly query: ReadQuery;
    readonly body: undefined;
    readonly answer: OperatorHealthReply;
  };
  /** Count the nodes, services and instances. */
  "GET /v1/operator/usage": {
    readonly query: ReadQuery & {
      /** Includes counts for all datacenters instead of just one. */
      readonly global?: boolean;
    };
    readonly body: undefined;
    readonly answer: Usage;
  };
  /** Record which callers put the most load on the servers, even without a leader. */
  "GET /v1/operator/top": {
    readonly query: DcQuery & {
      /** How calls are grouped into rows: by `source` address (the default), by `token` (requires `acl:read`), by `method`, or by `subject`, such as the service or key. */
      readonly by?: string;
      /** Records only the calls from this IP address. Default: all calls. */
      readonly source?: string;
      /** How long to record calls before responding. Default: `5s`; at most `60s`. */
      readonly duration?: string;
    };
    readonly body: undefined;
    readonly answer: Top;
  };
  /** Record which callers put the most HTTP and DNS load on this agent. */
  "GET /v1/agent/top": {
    readonly query: {
      /** How calls are grouped into rows: by `source` address (the default), by `token` (requires `acl:read`), by `method`, or by `subject`, such as the service or key. */
      readonly by?: string;
      /** Records only the calls from this IP address. Default: all calls. */
      readonly source?: string;
      /** How long to record calls before responding. Default: `5s`; at most `60s`. */
      readonly duration?: string;
    };
    readonly body: undefined;
    readonly answer: Top;
  };
  /** List gossip encryption keys. */
  "GET /v1/operator/keyring": {
    readonly query: {
      /** The number of other members, from 0 (the default) to 5, that relay each member's response to guard against packet loss. */
      readonly "relay-factor"?: number;
      /** Lists only the keys in this datacenter's LAN pool. Valid only when listing keys. */
      readonly "local-only"?: boolean;
    };
    readonly body: undefined;
    readonly answer: readonly KeyringResponse[] | null;
  };
  /** Install a key on all members. */
  "POST /v1/operator/keyring": {
    readonly query: {
      /** The number of other members, from 0 (the default) to 5, that relay each member's response to guard against packet loss. */
      readonly "relay-factor"?: number;
      /** Lists only the keys in this datacenter's LAN pool. Valid only when listing keys. */
      readonly "local-only"?: boolean;
    };
    readonly body: KeyringArgs;
    readonly answer: unknown;
  };
  /** Change the primary encryption key. */
  "PUT /v1/operator/keyring": {
    readonly query: {
      /** The number of other members, from 0 (the default) to 5, that relay each member's response to guard against packet loss. */
      readonly "relay-factor"?: number;
      /** Lists only the keys in this datacenter's LAN pool. Valid only when listing keys. */
      readonly "local-only"?: boolean;
    };
    readonly body: KeyringArgs;
    readonly answer: unknown;
  };
  /** Remove a key from all members. */
  "DELETE /v1/operator/keyring": {
    readonly query: {
      /** The number of other members, from 0 (the default) to 5, that relay each member's response to guard against packet loss. */
      readonly "relay-factor"?: number;
      /** Lists only the keys in this datacenter's LAN pool. Valid only when listing keys. */
      readonly "local-only"?: boolean;
    };
    readonly body: KeyringArgs;
    readonly answer: unknown;
  };
  /** List changes to keys, the catalog, config entries, intentions and ACL objects. */
  "GET /v1/history": {
    readonly query: ReadQuery & {
      /** A comma-separated list of change kinds to return: node, service, check, key, session, leader, snapshot, config-entry, intention, acl, query. Default: all kinds. */
      readonly kind?: string;
      /** Returns only changes to records whose names start with this prefix. */
      readonly prefix?: string;
      /** Returns only changes to this service, plus changes to nodes and node checks. */
      readonly service?: string;
      /** Returns only changes made by the token with this accessor ID. Requires `acl:read`. */
      readonly author?: string;
      /** Returns only changes since this time. Accepts a relative duration, such as `2h`, or an RFC 3339 timestamp. */
      readonly since?: string;
      /** Returns only changes up to this time. Accepts a relative duration, such as `2h`, or an RFC 3339 timestamp. */
      readonly until?: string;
      /** Returns only changes after this Raft index. */
      readonly after?: number;
      /** Returns only changes made by the request at this Raft index. */
      readonly request?: number;
      /** The pagination cursor. Pass the `Next` value from the previous response. */
      readonly before?: string;
      /** Includes each record's previous value if you have write access to the record. For ACL records, `acl:read` is enough. */
      readonly values?: boolean;
      /** The maximum number of changes to return. Default: 100; at most 1,000. */
      readonly limit?: number;
    };
    readonly body: undefined;
    readonly answer: HistoryPage;
  };
  /** Delete the history on all servers in the datacenter. */
  "DELETE /v1/history": {
    readonly query: DcQuery;
    readonly body: undefined;
    readonly answer: HistoryPurge;
  };
  /** Erase the past values of a key or prefix on all servers in the datacenter. */
  "PUT /v1/history/purge": {
    readonly query: DcQuery & {
      /** The key whose past values are erased. Required. */
      readonly key?: string;
      /** Treats `key` as a prefix, which can be empty. */
      readonly recurse?: boolean;
    };
    readonly body: undefined;
    readonly answer: PurgeStatus;
  };
  /** Read the progress of the latest purge of a key or prefix. */
  "GET /v1/history/purge": {
    readonly query: DcQuery & {
      /** The key whose past values are erased. Required. */
      readonly key?: string;
      /** Treats `key` as a prefix, which can be empty. */
      readonly recurse?: boolean;
    };
    readonly body: undefined;
    readonly answer: PurgeStatus;
  };
  /** List who has looked up a service. */
  "GET /v1/usage/service/:name": {
    readonly query: DcQuery & {
      /** How far back the report looks, such as `12h` or `7d`. Default: `30d`; at most `90d`. */
      readonly since?: string;
    };
    readonly body: undefined;
    readonly answer: UsageReport;
  };
  /** List who has read or written keys under a prefix. */
  "GET /v1/usage/key/:name": {
    readonly query: DcQuery & {
      /** How far back the report looks, such as `12h` or `7d`. Default: `30d`; at most `90d`. */
      readonly since?: string;
    };
    readonly body: undefined;
    readonly answer: UsageReport;
  };
  /** List a token's usage by accessor ID. */
  "GET /v1/usage/token/:id": {
    readonly query: DcQuery & {
      /** How far back the report looks, such as `12h` or `7d`. Default: `30d`; at most `90d`. */
      readonly since?: string;
    };
    readonly body: undefined;
    readonly answer: UsageReport;
  };
  /** List usage for tokens linked to a policy, directly or through a role. */
  "GET /v1/usage/policy/:id": {
    readonly query: DcQuery & {
      /** How far back the report looks, such as `12h` or `7d`. Default: `30d`; at most `90d`. */
      readonly since?: string;
    };
    readonly body: undefined;
    readonly answer: UsageReport;
  };
  /** List tokens, services and keys with their last use, and flag unused ones. */
  "GET /v1/usage/list": {
    readonly query: DcQuery & {
      /** How far back the report looks, such as `12h` or `7d`. Default: `30d`; at most `90d`. */
      readonly since?: string;
      /** The kinds of records to list, separated by commas: `token`, `service` and `key`. Default: all three. */
      readonly kind?: string;
      /** Lists only keys under this prefix. Only the first two path segments are used, and tokens and services aren't affected. Default: all keys. */
      readonly prefix?: string;
    };
    readonly body: undefined;
    readonly answer: UsageReport;
  };
  /** List which services and nodes look up which services. */
  "GET /v1/usage/graph": {
    readonly query: DcQuery & {
      /** How far back the report looks, such as `12h` or `7d`. Default: `30d`; at most `90d`. */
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
  /** Start or end maintenance, or deregister a service, on any node's agent. */
  "PUT /v1/internal/ui/agent/:node": {
    readonly query: DcQuery;
    readonly body: AgentChange;
    readonly answer: unknown;
  };
  /** List all nodes with their services and checks. */
  "GET /v1/internal/ui/nodes": {
    readonly query: ReadQuery & {
      /** Returns only records that match this filter expression, such as `Meta.version == v2`. */
      readonly filter?: string;
    };
    readonly body: undefined;
    readonly answer: readonly NodeInfo[] | null;
  };
  /** Get a node with its services and checks. */
  "GET /v1/internal/ui/node/:node": {
    readonly query: ReadQuery & {
      /** Reads records imported from this peer cluster instead of local records. */
      readonly peer?: string;
    };
    readonly body: undefined;
    readonly answer: NodeInfo;
  };
  /** List all services with instance and check counts. */
  "GET /v1/internal/ui/services": {
    readonly query: ReadQuery & {
      /** Returns only records that match this filter expression, such as `Meta.version == v2`. */
      readonly filter?: string;
      /** Reads records imported from this peer cluster instead of local records. */
      readonly peer?: string;
    };
    readonly body: undefined;
    readonly answer: readonly ServiceSummary[] | null;
  };
  /** List the names of the services exported to a peer. */
  "GET /v1/internal/ui/exported-services": {
    readonly query: ReadQuery & {
      /** The peer cluster to list exported services for. */
      readonly peer?: string;
    };
    readonly body: undefined;
    readonly answer: readonly ServiceSummary[] | null;
  };
  /** Forward a request to the metrics backend configured in `ui_config.metrics_proxy`. */
  "GET /v1/internal/ui/metrics-proxy/:path": {
    readonly query: {
      /** Forwarded to the metrics backend, like all other parameters. For Prometheus, this is a PromQL expression. */
      readonly query?: string;
    };
    readonly body: undefined;
    readonly answer: unknown;
  };
  /** Set additional addresses that transparent proxies can use to reach a service. */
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
  /** Check whether a service that the token can't see reads a folder with `rollcall run`. */
  "GET /v1/internal/hidden-readers": {
    readonly query: ReadQuery & {
      /** The folder, with a trailing slash. Readers of its parents count too. */
      readonly prefix?: string;
      /** Also counts the readers of subfolders. */
      readonly below?: boolean;
    };
    readonly body: undefined;
    readonly answer: HiddenReaders;
  };
  /** List each datacenter's state for WAN federation through mesh gateways. */
  "GET /v1/internal/federation-states": {
    readonly query: ReadQuery;
    readonly body: undefined;
    readonly answer: readonly FederationState[] | null;
  };
  /** List each datacenter's reported mesh gateways. */
  "GET /v1/internal/federation-states/mesh-gateways": {
    readonly query: ReadQuery;
    readonly body: undefined;
    readonly answer: Readonly<Record<string, readonly CheckServiceNode[] | null>> | null;
  };
  /** Get a datacenter's federation state. */
  "GET /v1/internal/federation-state/:datacenter": {
    readonly query: ReadQuery;
    readonly body: undefined;
    readonly answer: FederationStateResponse;
  };
  /** Save a snapshot of the cluster state. */
  "GET /v1/snapshot": {
    readonly query: DcQuery;
    readonly body: undefined;
    readonly answer: unknown;
  };
  /** Restore a snapshot, replacing the cluster state. */
  "PUT /v1/snapshot": {
    readonly query: DcQuery;
    readonly body: Uint8Array | string;
    readonly answer: unknown;
  };
  /** Create the initial management token. */
  "PUT /v1/acl/bootstrap": {
    readonly query: DcQuery;
    readonly body: ACLInitialTokenBootstrapRequest;
    readonly answer: AclBootstrapResponse;
  };
  /** Get the status of ACL replication from the primary datacenter. */
  "GET /v1/acl/replication": {
    readonly query: DcQuery;
    readonly body: undefined;
    readonly answer: ACLReplicationStatus;
  };
  /** List templated policies. */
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
  /** Preview a rendered templated policy. */
  "POST /v1/acl/templated-policy/preview/:name": {
    readonly query: DcQuery;
    readonly body: ACLTemplatedPolicyVariablesInput;
    readonly answer: ACLPolicy;
  };
  /** Check which requests the token is authorized to make. */
  "POST /v1/internal/acl/authorize": {
    readonly query: DcQuery;
    readonly body: readonly ACLAuthorizationRequest[];
    readonly answer: readonly ACLAuthorizationResponse[] | null;
  };
  /** Explain which rule allows or denies access. */
  "GET /v1/acl/explain": {
    readonly query: DcQuery & {
      /** The resource type as written in ACL rules, such as `key`, `service` or `operator`. */
      readonly resource?: string;
      /** The name of the key, service or other resource. The `acl`, `keyring`, `operator` and `mesh` resources don't have names. */
      readonly name?: string;
      /** The access level to explain: `read`, `list` or `write`. */
      readonly access?: string;
      /** The accessor ID of the token to explain, or `anonymous`. Default: the request's token. */
      readonly accessor?: string;
    };
    readonly body: undefined;
    readonly answer: ACLExplanation;
  };
  /** List the tokens and rules that grant access to a resource. */
  "GET /v1/acl/explain/tokens": {
    readonly query: DcQuery & {
      /** The resource type as written in ACL rules, such as `key`, `service` or `operator`. */
      readonly resource?: string;
      /** The name of the key, service or other resource. The `acl`, `keyring`, `operator` and `mesh` resources don't have names. */
      readonly name?: string;
      /** The access level to explain: `read`, `list` or `write`. */
      readonly access?: string;
    };
    readonly body: undefined;
    readonly answer: readonly ACLExplanation[] | null;
  };
  /** Record a token's activity and generate a least-privilege policy. */
  "PUT /v1/acl/record/:accessor": {
    readonly query: DcQuery & {
      /** How long the recording continues unless another request extends it. Default: `1m`; at most `10m`. */
      readonly for?: string;
    };
    readonly body: undefined;
    readonly answer: ACLRecording;
  };
  /** Restore a policy, role or binding rule with its original ID. */
  "PUT /v1/acl/restore": {
    readonly query: DcQuery;
    readonly body: ACLRestore;
    readonly answer: boolean;
  };
  /** List tokens. */
  "GET /v1/acl/tokens": {
    readonly query: ReadQuery & {
      /** Returns only tokens linked to this policy ID. */
      readonly policy?: string;
      /** Returns only tokens linked to this role ID. */
      readonly role?: string;
      /** Returns only tokens created by logging in with this auth method. */
      readonly authmethod?: string;
      /** Returns only tokens with a service identity for this service. */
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
  /** Get the current token. */
  "GET /v1/acl/token/self": {
    readonly query: ReadQuery;
    readonly body: undefined;
    readonly answer: ACLToken;
  };
  /** Get a token by accessor ID. */
  "GET /v1/acl/token/:accessor": {
    readonly query: ReadQuery & {
      /** Includes the token's full policies and roles in the response. */
      readonly expanded?: boolean;
    };
    readonly body: undefined;
    readonly answer: ACLToken | ACLTokenExpanded;
  };
  /** Update a token, or append `/clone` to create one with the same permissions. */
  "PUT /v1/acl/token/:accessor": {
    readonly query: DcQuery & {
      /** Check-and-set: makes the change only if the record's `ModifyIndex` equals this number. For a replicated record, read and write in the primary datacenter. An agent that runs Consul or Rollcall 3 ignores this parameter, and such a leader causes an error. */
      readonly cas?: number;
    };
    readonly body: ACLTokenInput;
    readonly answer: ACLToken;
  };
  /** Delete a token. */
  "DELETE /v1/acl/token/:accessor": {
    readonly query: DcQuery;
    readonly body: undefined;
    readonly answer: boolean;
  };
  /** List policies, without their rules. */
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
  /** Get a policy by ID. */
  "GET /v1/acl/policy/:policy": {
    readonly query: ReadQuery;
    readonly body: undefined;
    readonly answer: ACLPolicy;
  };
  /** Update a policy. */
  "PUT /v1/acl/policy/:policy": {
    readonly query: DcQuery & {
      /** Check-and-set: makes the change only if the record's `ModifyIndex` equals this number. For a replicated record, read and write in the primary datacenter. An agent that runs Consul or Rollcall 3 ignores this parameter, and such a leader causes an error. */
      readonly cas?: number;
    };
    readonly body: ACLPolicyInput;
    readonly answer: ACLPolicy;
  };
  /** Delete a policy. */
  "DELETE /v1/acl/policy/:policy": {
    readonly query: DcQuery;
    readonly body: undefined;
    readonly answer: boolean;
  };
  /** Get a policy by name. */
  "GET /v1/acl/policy/name/:name": {
    readonly query: ReadQuery;
    readonly body: undefined;
    readonly answer: ACLPolicy;
  };
  /** List roles. */
  "GET /v1/acl/roles": {
    readonly query: ReadQuery & {
      /** Returns only roles linked to this policy ID. */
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
  /** Get a role by ID. */
  "GET /v1/acl/role/:role": {
    readonly query: ReadQuery;
    readonly body: undefined;
    readonly answer: ACLRole;
  };
  /** Update a role. */
  "PUT /v1/acl/role/:role": {
    readonly query: DcQuery & {
      /** Check-and-set: makes the change only if the record's `ModifyIndex` equals this number. For a replicated record, read and write in the primary datacenter. An agent that runs Consul or Rollcall 3 ignores this parameter, and such a leader causes an error. */
      readonly cas?: number;
    };
    readonly body: ACLRoleInput;
    readonly answer: ACLRole;
  };
  /** Delete a role. */
  "DELETE /v1/acl/role/:role": {
    readonly query: DcQuery;
    readonly body: undefined;
    readonly answer: boolean;
  };
  /** Get a role by name. */
  "GET /v1/acl/role/name/:name": {
    readonly query: ReadQuery;
    readonly body: undefined;
    readonly answer: ACLRole;
  };
  /** List auth methods, without their settings. */
  "GET /v1/acl/auth-methods": {
    readonly query: ReadQuery;
    readonly body: undefined;
    readonly answer: readonly ACLAuthMethodListStub[] | null;
  };
  /** Create an auth method. */
  "PUT /v1/acl/auth-method": {
    readonly query: DcQuery & {
      /** Check-and-set: makes the change only if the record's `ModifyIndex` equals this number. For a replicated record, read and write in the primary datacenter. An agent that runs Consul or Rollcall 3 ignores this parameter, and such a leader causes an error. */
      readonly cas?: number;
    };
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
    readonly query: DcQuery & {
      /** Check-and-set: makes the change only if the record's `ModifyIndex` equals this number. For a replicated record, read and write in the primary datacenter. An agent that runs Consul or Rollcall 3 ignores this parameter, and such a leader causes an error. */
      readonly cas?: number;
    };
    readonly body: ACLAuthMethodInput;
    readonly answer: ACLAuthMethod;
  };
  /** Delete an auth method. */
  "DELETE /v1/acl/auth-method/:method": {
    readonly query: DcQuery;
    readonly body: undefined;
    readonly answer: boolean;
  };
  /** List binding rules. */
  "GET /v1/acl/binding-rules": {
    readonly query: ReadQuery & {
      /** Returns only binding rules for this auth method. */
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
    readonly query: DcQuery & {
      /** Check-and-set: makes the change only if the record's `ModifyIndex` equals this number. For a replicated record, read and write in the primary datacenter. An agent that runs Consul or Rollcall 3 ignores this parameter, and such a leader causes an error. */
      readonly cas?: number;
    };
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
  /** List the auth methods available for web UI login. */
  "GET /v1/acl/oidc/methods": {
    readonly query: DcQuery & {
      /** The web UI's URL, followed by `oidc/callback`. Only auth methods that include it in `AllowedRedirectURIs` are listed. */
      readonly "redirect-uri"?: string;
    };
    readonly body: undefined;
    readonly answer: readonly ACLOIDCMethod[] | null;
  };
  /** Start a browser login with an OpenID Connect provider. */
  "POST /v1/acl/oidc/auth-url": {
    readonly query: DcQuery;
    readonly body: ACLOIDCAuthURLParams;
    readonly answer: ACLOIDCAuthURL;
  };
  /** Complete a browser login. */
  "POST /v1/acl/oidc/callback": {
    readonly query: DcQuery;
    readonly body: ACLOIDCCallbackParams;
    readonly answer: ACLToken;
  };
  /** Log out by deleting the request's login token. */
  "POST /v1/acl/logout": {
    readonly query: DcQuery;
    readonly body: undefined;
    readonly answer: boolean;
  };
  /** Write a config entry. */
  "PUT /v1/config": {
    readonly query: DcQuery & {
      /** Check-and-set: changes the entry only if its `ModifyIndex` equals this number. A write with 0 succeeds only if the entry does not exist. */
      readonly cas?: number;
    };
    readonly body: Readonly<Record<string, unknown>>;
    readonly answer: boolean;
  };
  /** Restore a destination's intentions with their IDs and metadata. */
  "PUT /v1/connect/intentions/restore": {
    readonly query: DcQuery & {
      /** Check-and-set: changes the entry only if its `ModifyIndex` equals this number. A write with 0 succeeds only if the entry does not exist. */
      readonly cas?: number;
    };
    readonly body: Readonly<Record<string, unknown>>;
    readonly answer: boolean;
  };
  /** Get a config entry, or list all entries of a kind. */
  "GET /v1/config/:kindAndName": {
    readonly query: ReadQuery & {
      /** Returns only records that match this filter expression, such as `Meta.version == v2`. */
      readonly filter?: string;
    };
    readonly body: undefined;
    readonly answer: ServiceConfigEntry | readonly ServiceConfigEntry[] | ProxyConfigEntry | readonly ProxyConfigEntry[] | ServiceRouterConfigEntry | readonly ServiceRouterConfigEntry[] | ServiceSplitterConfigEntry | readonly ServiceSplitterConfigEntry[] | ServiceResolverConfigEntry | readonly ServiceResolverConfigEntry[] | IngressGatewayConfigEntry | readonly IngressGatewayConfigEntry[] | TerminatingGatewayConfigEntry | readonly TerminatingGatewayConfigEntry[] | ServiceIntentionsConfigEntry | readonly ServiceIntentionsConfigEntry[] | MeshConfigEntry | readonly MeshConfigEntry[] | ExportedServicesConfigEntry | readonly ExportedServicesConfigEntry[] | APIGatewayConfigEntry | readonly APIGatewayConfigEntry[] | BoundAPIGatewayConfigEntry | readonly BoundAPIGatewayConfigEntry[] | HTTPRouteConfigEntry | readonly HTTPRouteConfigEntry[] | TCPRouteConfigEntry | readonly TCPRouteConfigEntry[] | InlineCertificateConfigEntry | readonly InlineCertificateConfigEntry[] | FileSystemCertificateConfigEntry | readonly FileSystemCertificateConfigEntry[] | JWTProviderConfigEntry | readonly JWTProviderConfigEntry[] | null;
  };
  /** Delete a config entry. */
  "DELETE /v1/config/:kindAndName": {
    readonly query: DcQuery & {
      /** Check-and-set: changes the entry only if its `ModifyIndex` equals this number. A write with 0 succeeds only if the entry does not exist. */
      readonly cas?: number;
    };
    readonly body: undefined;
    readonly answer: Readonly<Record<string, unknown>> | boolean | null;
  };
  /** Get a service's discovery chain, which describes how proxies reach it. */
  "GET /v1/discovery-chain/:service": {
    readonly query: ReadQuery & {
      /** Lets the agent respond from its cache without querying a server. Use the `Cache-Control` header to limit the result's age. */
      readonly cached?: boolean;
      /** Computes the chain for callers in this datacenter. Default: the datacenter that handles the request. */
      readonly "compile-dc"?: string;
    };
    readonly body: undefined;
    readonly answer: DiscoveryChainReadResponse;
  };
  /** Get a service's discovery chain, which describes how proxies reach it. */
  "POST /v1/discovery-chain/:service": {
    readonly query: ReadQuery & {
      /** Lets the agent respond from its cache without querying a server. Use the `Cache-Control` header to limit the result's age. */
      readonly cached?: boolean;
      /** Computes the chain for callers in this datacenter. Default: the datacenter that handles the request. */
      readonly "compile-dc"?: string;
    };
    readonly body: DiscoveryChainReadRequest;
    readonly answer: DiscoveryChainReadResponse;
  };
  /** List intentions. */
  "GET /v1/connect/intentions": {
    readonly query: ReadQuery & {
      /** Returns only records that match this filter expression, such as `Meta.version == v2`. */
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
      /** Lets the agent respond from its cache without querying a server. Use the `Cache-Control` header to limit the result's age. */
      readonly cached?: boolean;
      /** Whether to match `name` against each intention's `source` or `destination`. Required. */
      readonly by?: string;
      /** The service to find intentions for, including wildcard (`*`) intentions. Can be repeated. Required. */
      readonly name?: string | readonly string[];
    };
    readonly body: undefined;
    readonly answer: Readonly<Record<string, readonly Intention[] | null>> | null;
  };
  /** Check whether one service is allowed to connect to another. */
  "GET /v1/connect/intentions/check": {
    readonly query: ReadQuery & {
      /** The source type. The only value is `consul`, which is also the default. */
      readonly "source-type"?: string;
      /** The name of the service that opens the connection. Required. */
      readonly source?: string;
      /** The name of the service that receives the connection. Required. */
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
  /** Update an intention. */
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
  /** Authorize a connection to a service on this agent. */
  "POST /v1/agent/connect/authorize": {
    readonly query: {};
    readonly body: ConnectAuthorizeRequest;
    readonly answer: ConnectAuthorizeResp;
  };
  /** Get an intention by source and destination. */
  "GET /v1/connect/intentions/exact": {
    readonly query: ReadQuery & {
      /** The name of the calling service, or `*` for all services. Reads also accept `peer:PEER/NAME` for a service in a peer cluster. Required. */
      readonly source?: string;
      /** The name of the service that receives the connections, or `*` for all services. Required. */
      readonly destination?: string;
    };
    readonly body: undefined;
    readonly answer: Intention;
  };
  /** Write an intention by source and destination. */
  "PUT /v1/connect/intentions/exact": {
    readonly query: DcQuery & {
      /** The name of the calling service, or `*` for all services. Reads also accept `peer:PEER/NAME` for a service in a peer cluster. Required. */
      readonly source?: string;
      /** The name of the service that receives the connections, or `*` for all services. Required. */
      readonly destination?: string;
    };
    readonly body: IntentionInput;
    readonly answer: boolean;
  };
  /** Delete an intention by source and destination. */
  "DELETE /v1/connect/intentions/exact": {
    readonly query: DcQuery & {
      /** The name of the calling service, or `*` for all services. Reads also accept `peer:PEER/NAME` for a service in a peer cluster. Required. */
      readonly source?: string;
      /** The name of the service that receives the connections, or `*` for all services. Required. */
      readonly destination?: string;
    };
    readonly body: undefined;
    readonly answer: boolean;
  };
  /** Find the first step at which requests from one service to another fail. */
  "GET /v1/connect/troubleshoot": {
    readonly query: DcQuery & {
      /** The name of the service, ingress gateway or API gateway that sends the requests. Required. */
      readonly source?: string;
      /** The name of the service that the source tries to reach, or `NAME.query.consul` for a prepared query. Required. */
      readonly destination?: string;
      /** The name of the peer that exports the destination. Default: the peer specified in the source's upstream. */
      readonly peer?: string;
    };
    readonly body: undefined;
    readonly answer: Troubleshooting;
  };
  /** List the root certificates that services trust. */
  "GET /v1/connect/ca/roots": {
    readonly query: ReadQuery & {
      /** Returns only the certificates, in PEM format instead of JSON. */
      readonly pem?: boolean;
    };
    readonly body: undefined;
    readonly answer: IndexedCARoots;
  };
  /** Get the certificate authority (CA) configuration. */
  "GET /v1/connect/ca/configuration": {
    readonly query: ReadQuery;
    readonly body: undefined;
    readonly answer: CAConfiguration;
  };
  /** Update the CA configuration. */
  "PUT /v1/connect/ca/configuration": {
    readonly query: DcQuery;
    readonly body: CAConfigurationInput;
    readonly answer: unknown;
  };
  /** List the root certificates from the agent's cache. */
  "GET /v1/agent/connect/ca/roots": {
    readonly query: {
      /** Makes this a blocking query: the response waits until the result's `X-Consul-Index` exceeds this value. */
      readonly index?: number | string;
      /** The maximum time a request with `index` waits for a change, such as `30s`. Default: `default_query_time` (5 minutes); at most `max_query_time` (10 minutes). Up to a sixteenth of the wait time is added as random jitter. */
      readonly wait?: string;
    };
    readonly body: undefined;
    readonly answer: IndexedCARoots;
  };
  /** Get a service's certificate and private key. */
  "GET /v1/agent/connect/ca/leaf/:service": {
    readonly query: {
      /** Makes this a blocking query: the response waits until the result's `X-Consul-Index` exceeds this value. */
      readonly index?: number | string;
      /** The maximum time a request with `index` waits for a change, such as `30s`. Default: `default_query_time` (5 minutes); at most `max_query_time` (10 minutes). Up to a sixteenth of the wait time is added as random jitter. */
      readonly wait?: string;
    };
    readonly body: undefined;
    readonly answer: IssuedCert;
  };
  /** List peerings. */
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
  /** Generate a peering token for another cluster. */
  "POST /v1/peering/token": {
    readonly query: DcQuery;
    readonly body: PeeringGenerateTokenRequest;
    readonly answer: PeeringGenerateTokenResponse;
  };
  /** Establish a peering using another cluster's token. */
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
  /** List services with instances imported from peers. */
  "GET /v1/imported-services": {
    readonly query: ReadQuery;
    readonly body: undefined;
    readonly answer: readonly ImportedService[] | null;
  };
  /** Get a profile of this agent for `go tool pprof`. */
  "GET /debug/pprof/:profile": {
    readonly query: {
      /** How long the agent records, in seconds. Default: 30 for `profile`, and 1 for `trace`. */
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

export interface ACLAuthMethod {
  /** The lifetime of tokens created by logging in, such as `1h`. By default, they don't expire. */
  readonly MaxTokenTTL?: string;
  /** The auth method's unique name, specified at login. Can contain up to 128 letters, digits, hyphens and underscores. */
  readonly Name: string;
  /** How the auth method verifies a login: `jwt` checks a JSON Web Token, `kubernetes` checks a service account token, and `oidc` redirects the user to an OpenID Connect provider. */
  readonly Type: string;
  /** The name to show for the auth method in user interfaces. */
  readonly DisplayName?: string;
  /** A human-readable description of the record's purpose. */
  readonly Description?: string;
  /** With `local` (the default), login tokens are valid only in this datacenter. With `global`, they are valid in all datacenters. */
  readonly TokenLocality?: string;
  /** The auth method's settings, which depend on its `Type`: for example `JWKSURL`, `BoundAudiences` and `ClaimMappings` for `jwt`, or `Host`, `CACert` and `ServiceAccountJWT` for `kubernetes`. The auth method reference explains each key. */
  readonly Config: Readonly<Record<string, unknown>> | null;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex: number;
}

export interface ACLAuthMethodInput {
  /** The lifetime of tokens created by logging in, such as `1h`. By default, they don't expire. */
  readonly MaxTokenTTL?: number | string;
  /** The auth method's unique name, specified at login. Can contain up to 128 letters, digits, hyphens and underscores. */
  readonly Name?: string;
  /** How the auth method verifies a login: `jwt` checks a JSON Web Token, `kubernetes` checks a service account token, and `oidc` redirects the user to an OpenID Connect provider. */
  readonly Type?: string;
  /** The name to show for the auth method in user interfaces. */
  readonly DisplayName?: string;
  /** A human-readable description of the record's purpose. */
  readonly Description?: string;
  /** With `local` (the default), login tokens are valid only in this datacenter. With `global`, they are valid in all datacenters. */
  readonly TokenLocality?: string;
  /** The auth method's settings, which depend on its `Type`: for example `JWKSURL`, `BoundAudiences` and `ClaimMappings` for `jwt`, or `Host`, `CACert` and `ServiceAccountJWT` for `kubernetes`. The auth method reference explains each key. */
  readonly Config?: Readonly<Record<string, unknown>>;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex?: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex?: number;
}

export interface ACLAuthMethodListStub {
  /** The lifetime of tokens created by logging in, such as `1h`. By default, they don't expire. */
  readonly MaxTokenTTL?: string;
  /** The auth method's unique name, specified at login. Can contain up to 128 letters, digits, hyphens and underscores. */
  readonly Name: string;
  /** How the auth method verifies a login: `jwt` checks a JSON Web Token, `kubernetes` checks a service account token, and `oidc` redirects the user to an OpenID Connect provider. */
  readonly Type: string;
  /** The name to show for the auth method in user interfaces. */
  readonly DisplayName?: string;
  /** A human-readable description of the record's purpose. */
  readonly Description?: string;
  /** With `local` (the default), login tokens are valid only in this datacenter. With `global`, they are valid in all datacenters. */
  readonly TokenLocality?: string;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex: number;
}

export interface ACLAuthorizationRequest {
  /** The resource type to test, as written in ACL rules, such as `key`, `service` or `operator`. */
  readonly Resource?: string;
  /** The name of the key, service or other resource. The `acl`, `keyring`, `operator` and `mesh` resources don't have names. */
  readonly Segment?: string;
  /** The access level to test: `read`, `list`, `write` or, for keys, `write-prefix`. */
  readonly Access?: string;
}

export interface ACLAuthorizationResponse {
  /** The resource type to test, as written in ACL rules, such as `key`, `service` or `operator`. */
  readonly Resource: string;
  /** The name of the key, service or other resource. The `acl`, `keyring`, `operator` and `mesh` resources don't have names. */
  readonly Segment?: string;
  /** The access level to test: `read`, `list`, `write` or, for keys, `write-prefix`. */
  readonly Access: string;
  /** True if the request's token has this access. */
  readonly Allow: boolean;
}

export interface ACLBindingRule {
  /** The UUID of the binding rule, generated by the servers. */
  readonly ID: string;
  /** A human-readable description of the record's purpose. */
  readonly Description: string;
  /** The auth method that this rule applies to. Required. */
  readonly AuthMethod: string;
  /** A filter expression that the login's verified identity must match, such as `value.team == "web"`. If empty, the rule applies to every login. */
  readonly Selector: string;
  /** What to attach to the new token: a `service` identity, a `node` identity, a `role`, a `policy` or a `templated-policy`. */
  readonly BindType: string;
  /** The name of the service, node, role, policy or template to attach. Can interpolate identity attributes, such as `${value.name}`. */
  readonly BindName: string;
  /** Values for the template's variables when `BindType` is `templated-policy`. Like `BindName`, they can interpolate identity attributes. */
  readonly BindVars?: ACLTemplatedPolicyVariables | null;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex: number;
}

export interface ACLBindingRuleInput {
  /** The UUID of the binding rule, generated by the servers. */
  readonly ID?: string;
  /** A human-readable description of the record's purpose. */
  readonly Description?: string;
  /** The auth method that this rule applies to. Required. */
  readonly AuthMethod?: string;
  /** A filter expression that the login's verified identity must match, such as `value.team == "web"`. If empty, the rule applies to every login. */
  readonly Selector?: string;
  /** What to attach to the new token: a `service` identity, a `node` identity, a `role`, a `policy` or a `templated-policy`. */
  readonly BindType?: string;
  /** The name of the service, node, role, policy or template to attach. Can interpolate identity attributes, such as `${value.name}`. */
  readonly BindName?: string;
  /** Values for the template's variables when `BindType` is `templated-policy`. Like `BindName`, they can interpolate identity attributes. */
  readonly BindVars?: ACLTemplatedPolicyVariablesInput;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex?: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex?: number;
}

export interface ACLExplanation {
  /** The public ID of the token being explained. */
  readonly AccessorID: string;
  /** The description of the token being explained. */
  readonly Description: string;
  /** True if the token has the requested access. */
  readonly Allowed: boolean;
  /** The policy containing the rule that applied. Empty if no rule matched and `acl.default_policy` applied. */
  readonly Policy: string;
  /** The text of the rule that applied. Empty if no rule matched and `acl.default_policy` applied. */
  readonly Rule: string;
}

export interface ACLInitialTokenBootstrapRequest {
  /** The UUID to use as the initial management token's secret. Default: a random UUID. */
  readonly BootstrapSecret?: string;
}

export interface ACLLoginParams {
  /** The name of the auth method that verifies `BearerToken`. Required. */
  readonly AuthMethod?: string;
  /** The credential to exchange for an ACL token: a JSON Web Token or a Kubernetes service account token. */
  readonly BearerToken?: string;
  /** Key/value pairs to add to the new token's description. */
  readonly Meta?: Readonly<Record<string, string>>;
}

export interface ACLNodeIdentity {
  /** The name of the node. The identity grants write access to this node and read access to all services, which is what its agent needs. */
  readonly NodeName: string;
  /** The datacenter where the identity applies. Required. */
  readonly Datacenter: string;
}

export interface ACLNodeIdentityInput {
  /** The name of the node. The identity grants write access to this node and read access to all services, which is what its agent needs. */
  readonly NodeName?: string;
  /** The datacenter where the identity applies. Required. */
  readonly Datacenter?: string;
}

export interface ACLOIDCAuthURL {
  /** The provider's login page, which the client opens in a browser. */
  readonly AuthURL: string;
}

export interface ACLOIDCAuthURLParams {
  /** The name of an `oidc` auth method. */
  readonly AuthMethod?: string;
  /** The URL that the provider redirects the browser to after login. Must be one of the auth method's `AllowedRedirectURIs`. */
  readonly RedirectURI?: string;
  /** A client-generated secret that must be sent again to complete the login. */
  readonly ClientNonce?: string;
  /** Key/value pairs to add to the new token's description. */
  readonly Meta?: Readonly<Record<string, string>>;
}

export interface ACLOIDCCallbackParams {
  /** The name of an `oidc` auth method. */
  readonly AuthMethod?: string;
  /** The `state` parameter from the provider's redirect. */
  readonly State?: string;
  /** The `code` parameter from the provider's redirect. */
  readonly Code?: string;
  /** The secret that the client sent when it started the login. */
  readonly ClientNonce?: string;
  /** Key/value pairs to add to the new token's description. */
  readonly Meta?: Readonly<Record<string, string>>;
}

export interface ACLOIDCMethod {
  /** The name of an `oidc` auth method. */
  readonly Name: string;
  /** The name to show for the auth method in user interfaces. */
  readonly DisplayName: string;
}

export interface ACLPolicy {
  /** The UUID of the policy, generated by the servers. */
  readonly ID: string;
  /** The policy's unique name, which tokens and roles can use to reference it. */
  readonly Name: string;
  /** A human-readable description of the record's purpose. */
  readonly Description: string;
  /** The policy's rules as an HCL or JSON string, such as `key_prefix "app/" { policy = "read" }`. */
  readonly Rules: string;
  /** The datacenters in which these permissions apply. Default: all datacenters. */
  readonly Datacenters?: readonly string[] | null;
  /** A hash of the record's content, which other datacenters use to detect changes. Computed by the servers. */
  readonly Hash: string | null;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex: number;
}

export interface ACLPolicyInput {
  /** The UUID of the policy, generated by the servers. */
  readonly ID?: string;
  /** The policy's unique name, which tokens and roles can use to reference it. */
  readonly Name?: string;
  /** A human-readable description of the record's purpose. */
  readonly Description?: string;
  /** The policy's rules as an HCL or JSON string, such as `key_prefix "app/" { policy = "read" }`. */
  readonly Rules?: string;
  /** The datacenters in which these permissions apply. Default: all datacenters. */
  readonly Datacenters?: readonly string[];
  /** A hash of the record's content, which other datacenters use to detect changes. Computed by the servers. */
  readonly Hash?: string;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex?: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex?: number;
}

export interface ACLPolicyListStub {
  /** The UUID of the policy, generated by the servers. */
  readonly ID: string;
  /** The policy's unique name, which tokens and roles can use to reference it. */
  readonly Name: string;
  /** A human-readable description of the record's purpose. */
  readonly Description: string;
  /** The datacenters in which these permissions apply. Default: all datacenters. */
  readonly Datacenters: readonly string[] | null;
  /** A hash of the record's content, which other datacenters use to detect changes. Computed by the servers. */
  readonly Hash: string | null;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex: number;
}

export interface ACLRecording {
  /** The public ID of the token whose requests are recorded. */
  readonly AccessorID: string;
  /** The rules for a least-privilege policy that allows everything the token did during the recording. */
  readonly Rules: string;
  /** Resource types where the token used too many names to list. Their rules use common prefixes, so they grant more access than was used. */
  readonly Folded: readonly string[] | null;
  /** The names of the agents recording the token's requests. */
  readonly Agents: readonly string[] | null;
  /** The servers that aren't recording and why, keyed by name. */
  readonly Missing: Readonly<Record<string, string>> | null;
}

export interface ACLReplicationStatus {
  /** True if this datacenter is configured to replicate ACL records from the primary datacenter. */
  readonly Enabled: boolean;
  /** True while this datacenter's leader is running replication. */
  readonly Running: boolean;
  /** The primary datacenter that records are replicated from. */
  readonly SourceDatacenter: string;
  /** `policies` if only policies and roles are replicated, or `tokens` if global tokens are too. */
  readonly ReplicationType: string;
  /** The primary datacenter's Raft index up to which policies have been replicated. */
  readonly ReplicatedIndex: number;
  /** The primary datacenter's Raft index up to which roles have been replicated. */
  readonly ReplicatedRoleIndex: number;
  /** The primary datacenter's Raft index up to which global tokens have been replicated. */
  readonly ReplicatedTokenIndex: number;
  /** When replication last completed a round with no record type failing. A timestamp in year 1 means never. */
  readonly LastSuccess: string;
  /** When a replication round last failed. A timestamp in year 1 means never. A single failure between two successful rounds is ignored. */
  readonly LastError: string;
  /** The error from the last failed replication round. */
  readonly LastErrorMessage: string;
}

export interface ACLRestore {
  /** The policy to write, with its ID. */
  readonly Policy?: ACLPolicyInput;
  /** The role to write, with its ID. */
  readonly Role?: ACLRoleInput;
  /** The binding rule to write, with its ID. */
  readonly BindingRule?: ACLBindingRuleInput;
  /** The `ModifyIndex` that the stored record must have. Default: 0, which means that the record must not exist. */
  readonly Index?: number;
  /** If true, deletes the record. Only its ID is required. Default: false. */
  readonly Delete?: boolean;
  /** If true, the leader validates the request without writing anything. Default: false. */
  readonly DryRun?: boolean;
}

export interface ACLRole {
  /** The UUID of the role, generated by the servers. */
  readonly ID: string;
  /** The role's unique name, which tokens and binding rules can use to reference it. */
  readonly Name: string;
  /** A human-readable description of the record's purpose. */
  readonly Description: string;
  /** The policies whose rules apply. Specify each policy by `ID` or `Name`. */
  readonly Policies?: readonly ACLRolePolicyLink[] | null;
  /** Predefined permissions for services, so you don't have to write a policy for each one. */
  readonly ServiceIdentities?: readonly ACLServiceIdentity[] | null;
  /** Predefined permissions for agents, so you don't have to write a policy for each node. */
  readonly NodeIdentities?: readonly ACLNodeIdentity[] | null;
  /** Permissions from built-in templates, each with its variable values. */
  readonly TemplatedPolicies?: readonly ACLTemplatedPolicy[] | null;
  /** A hash of the record's content, which other datacenters use to detect changes. Computed by the servers. */
  readonly Hash: string | null;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex: number;
}

export interface ACLRoleInput {
  /** The UUID of the role, generated by the servers. */
  readonly ID?: string;
  /** The role's unique name, which tokens and binding rules can use to reference it. */
  readonly Name?: string;
  /** A human-readable description of the record's purpose. */
  readonly Description?: string;
  /** The policies whose rules apply. Specify each policy by `ID` or `Name`. */
  readonly Policies?: readonly ACLRolePolicyLinkInput[];
  /** Predefined permissions for services, so you don't have to write a policy for each one. */
  readonly ServiceIdentities?: readonly ACLServiceIdentityInput[];
  /** Predefined permissions for agents, so you don't have to write a policy for each node. */
  readonly NodeIdentities?: readonly ACLNodeIdentityInput[];
  /** Permissions from built-in templates, each with its variable values. */
  readonly TemplatedPolicies?: readonly ACLTemplatedPolicyInput[];
  /** A hash of the record's content, which other datacenters use to detect changes. Computed by the servers. */
  readonly Hash?: string;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex?: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex?: number;
}

export interface ACLRolePolicyLink {
  /** The UUID of the policy or role. You can specify `Name` instead. */
  readonly ID: string;
  /** The name of the policy or role. The servers use it to find the record if `ID` is empty. */
  readonly Name: string;
}

export interface ACLRolePolicyLinkInput {
  /** The UUID of the policy or role. You can specify `Name` instead. */
  readonly ID?: string;
  /** The name of the policy or role. The servers use it to find the record if `ID` is empty. */
  readonly Name?: string;
}

export interface ACLServiceIdentity {
  /** The name of the service. The identity allows registering this service and its sidecar proxy, and reading all services and nodes. */
  readonly ServiceName: string;
  /** The datacenters in which these permissions apply. Default: all datacenters. */
  readonly Datacenters?: readonly string[] | null;
}

export interface ACLServiceIdentityInput {
  /** The name of the service. The identity allows registering this service and its sidecar proxy, and reading all services and nodes. */
  readonly ServiceName?: string;
  /** The datacenters in which these permissions apply. Default: all datacenters. */
  readonly Datacenters?: readonly string[];
}

export interface ACLTemplatedPolicy {
  /** The name of a built-in policy template, such as `builtin/service`. `GET /v1/acl/templated-policies` lists them. */
  readonly TemplateName: string;
  /** Values for the template's variables, if it has any. */
  readonly TemplateVariables: ACLTemplatedPolicyVariables;
  /** The datacenters in which these permissions apply. Default: all datacenters. */
  readonly Datacenters?: readonly string[] | null;
}

export interface ACLTemplatedPolicyInput {
  /** The name of a built-in policy template, such as `builtin/service`. `GET /v1/acl/templated-policies` lists them. */
  readonly TemplateName?: string;
  /** Values for the template's variables, if it has any. */
  readonly TemplateVariables?: ACLTemplatedPolicyVariablesInput;
  /** The datacenters in which these permissions apply. Default: all datacenters. */
  readonly Datacenters?: readonly string[];
}

export interface ACLTemplatedPolicyResponse {
  /** The name that tokens and roles use to reference the template, such as `builtin/service`. */
  readonly TemplateName: string;
  /** A JSON Schema string describing the template's variables. Empty if it has none. */
  readonly Schema: string;
  /** The template's rules, with placeholders for its variables. */
  readonly Template: string;
}

export interface ACLTemplatedPolicyVariables {
  /** The value for the template's `name` variable, such as a service or node name. */
  readonly Name?: string;
}

export interface ACLTemplatedPolicyVariablesInput {
  /** The value for the template's `name` variable, such as a service or node name. */
  readonly Name?: string;
}

export interface ACLToken {
  /** The token's public ID, which identifies it in the API and logs but grants no access. Default: a random UUID. */
  readonly AccessorID: string;
  /** The secret that requests send to use the token. Callers without `acl:write` see `<hidden>`. Default: a random UUID. */
  readonly SecretID: string;
  /** A human-readable description of the record's purpose. */
  readonly Description: string;
  /** The policies whose rules apply. Specify each policy by `ID` or `Name`. */
  readonly Policies?: readonly ACLTokenPolicyLink[] | null;
  /** The roles whose policies and identities apply to the token. Specify each role by `ID` or `Name`. */
  readonly Roles?: readonly ACLTokenRoleLink[] | null;
  /** Predefined permissions for services, so you don't have to write a policy for each one. */
  readonly ServiceIdentities?: readonly ACLServiceIdentity[] | null;
  /** Predefined permissions for agents, so you don't have to write a policy for each node. */
  readonly NodeIdentities?: readonly ACLNodeIdentity[] | null;
  /** Permissions from built-in templates, each with its variable values. */
  readonly TemplatedPolicies?: readonly ACLTemplatedPolicy[] | null;
  /** The rules of a legacy (pre-Consul 1.4) token. Omitted for other tokens, which get their rules from policies. */
  readonly Rules?: string;
  /** If true, the token is valid only in the datacenter that created it. By default, tokens are global and valid in all datacenters. */
  readonly Local: boolean;
  /** The auth method that issued the token. Omitted if the token wasn't created by a login. */
  readonly AuthMethod?: string;
  /** When the token expires and is deleted. Must be at least a minute in the future and can't be changed later. By default, tokens don't expire. */
  readonly ExpirationTime?: string | null;
  /** The token's lifetime, such as `24h`, used to compute `ExpirationTime`. Valid only when creating a token. The minimum is 1 minute. */
  readonly ExpirationTTL?: number;
  /** When the token was created. Set by the servers. */
  readonly CreateTime: string;
  /** A hash of the record's content, which other datacenters use to detect changes. Computed by the servers. */
  readonly Hash: string | null;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex: number;
}

export interface ACLTokenExpanded {
  /** The full definitions of the policies that apply to the token, directly or through its roles. */
  readonly ExpandedPolicies: readonly ACLPolicy[] | null;
  /** The full definitions of the token's roles. */
  readonly ExpandedRoles: readonly ACLRole[] | null;
  /** Always null, because Rollcall has no namespaces. */
  readonly NamespaceDefaultPolicyIDs: readonly string[] | null;
  /** Always null, because Rollcall has no namespaces. */
  readonly NamespaceDefaultRoleIDs: readonly string[] | null;
  /** The responding agent's `acl.default_policy`, which applies when no rule matches. */
  readonly AgentACLDefaultPolicy: string;
  /** The responding agent's `acl.down_policy`, which applies when tokens can't be resolved. */
  readonly AgentACLDownPolicy: string;
  /** The responding agent's node name. */
  readonly ResolvedByAgent: string;
  /** The token's public ID, which identifies it in the API and logs but grants no access. Default: a random UUID. */
  readonly AccessorID: string;
  /** The secret that requests send to use the token. Callers without `acl:write` see `<hidden>`. Default: a random UUID. */
  readonly SecretID: string;
  /** A human-readable description of the record's purpose. */
  readonly Description: string;
  /** The policies whose rules apply. Specify each policy by `ID` or `Name`. */
  readonly Policies?: readonly ACLTokenPolicyLink[] | null;
  /** The roles whose policies and identities apply to the token. Specify each role by `ID` or `Name`. */
  readonly Roles?: readonly ACLTokenRoleLink[] | null;
  /** Predefined permissions for services, so you don't have to write a policy for each one. */
  readonly ServiceIdentities?: readonly ACLServiceIdentity[] | null;
  /** Predefined permissions for agents, so you don't have to write a policy for each node. */
  readonly NodeIdentities?: readonly ACLNodeIdentity[] | null;
  /** Permissions from built-in templates, each with its variable values. */
  readonly TemplatedPolicies?: readonly ACLTemplatedPolicy[] | null;
  /** The rules of a legacy (pre-Consul 1.4) token. Omitted for other tokens, which get their rules from policies. */
  readonly Rules?: string;
  /** If true, the token is valid only in the datacenter that created it. By default, tokens are global and valid in all datacenters. */
  readonly Local: boolean;
  /** The auth method that issued the token. Omitted if the token wasn't created by a login. */
  readonly AuthMethod?: string;
  /** When the token expires and is deleted. Must be at least a minute in the future and can't be changed later. By default, tokens don't expire. */
  readonly ExpirationTime?: string | null;
  /** The token's lifetime, such as `24h`, used to compute `ExpirationTime`. Valid only when creating a token. The minimum is 1 minute. */
  readonly ExpirationTTL?: number;
  /** When the token was created. Set by the servers. */
  readonly CreateTime: string;
  /** A hash of the record's content, which other datacenters use to detect changes. Computed by the servers. */
  readonly Hash: string | null;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex: number;
}

export interface ACLTokenInput {
  /** The token's public ID, which identifies it in the API and logs but grants no access. Default: a random UUID. */
  readonly AccessorID?: string;
  /** The secret that requests send to use the token. Callers without `acl:write` see `<hidden>`. Default: a random UUID. */
  readonly SecretID?: string;
  /** A human-readable description of the record's purpose. */
  readonly Description?: string;
  /** The policies whose rules apply. Specify each policy by `ID` or `Name`. */
  readonly Policies?: readonly ACLTokenPolicyLinkInput[];
  /** The roles whose policies and identities apply to the token. Specify each role by `ID` or `Name`. */
  readonly Roles?: readonly ACLTokenRoleLinkInput[];
  /** Predefined permissions for services, so you don't have to write a policy for each one. */
  readonly ServiceIdentities?: readonly ACLServiceIdentityInput[];
  /** Predefined permissions for agents, so you don't have to write a policy for each node. */
  readonly NodeIdentities?: readonly ACLNodeIdentityInput[];
  /** Permissions from built-in templates, each with its variable values. */
  readonly TemplatedPolicies?: readonly ACLTemplatedPolicyInput[];
  /** The rules of a legacy (pre-Consul 1.4) token. Omitted for other tokens, which get their rules from policies. */
  readonly Rules?: string;
  /** If true, the token is valid only in the datacenter that created it. By default, tokens are global and valid in all datacenters. */
  readonly Local?: boolean;
  /** The auth method that issued the token. Omitted if the token wasn't created by a login. */
  readonly AuthMethod?: string;
  /** When the token expires and is deleted. Must be at least a minute in the future and can't be changed later. By default, tokens don't expire. */
  readonly ExpirationTime?: string;
  /** The token's lifetime, such as `24h`, used to compute `ExpirationTime`. Valid only when creating a token. The minimum is 1 minute. */
  readonly ExpirationTTL?: number | string;
  /** When the token was created. Set by the servers. */
  readonly CreateTime?: string;
  /** A hash of the record's content, which other datacenters use to detect changes. Computed by the servers. */
  readonly Hash?: string;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex?: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex?: number;
}

export interface ACLTokenListStub {
  /** The token's public ID, which identifies it in the API and logs but grants no access. Default: a random UUID. */
  readonly AccessorID: string;
  /** The secret that requests send to use the token. Callers without `acl:write` see `<hidden>`. Default: a random UUID. */
  readonly SecretID: string;
  /** A human-readable description of the record's purpose. */
  readonly Description: string;
  /** The policies whose rules apply. Specify each policy by `ID` or `Name`. */
  readonly Policies?: readonly ACLTokenPolicyLink[] | null;
  /** The roles whose policies and identities apply to the token. Specify each role by `ID` or `Name`. */
  readonly Roles?: readonly ACLTokenRoleLink[] | null;
  /** Predefined permissions for services, so you don't have to write a policy for each one. */
  readonly ServiceIdentities?: readonly ACLServiceIdentity[] | null;
  /** Predefined permissions for agents, so you don't have to write a policy for each node. */
  readonly NodeIdentities?: readonly ACLNodeIdentity[] | null;
  /** Permissions from built-in templates, each with its variable values. */
  readonly TemplatedPolicies?: readonly ACLTemplatedPolicy[] | null;
  /** If true, the token is valid only in the datacenter that created it. By default, tokens are global and valid in all datacenters. */
  readonly Local: boolean;
  /** The auth method that issued the token. Omitted if the token wasn't created by a login. */
  readonly AuthMethod?: string;
  /** When the token expires and is deleted. Must be at least a minute in the future and can't be changed later. By default, tokens don't expire. */
  readonly ExpirationTime?: string | null;
  /** When the token was created. Set by the servers. */
  readonly CreateTime: string;
  /** A hash of the record's content, which other datacenters use to detect changes. Computed by the servers. */
  readonly Hash: string | null;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex: number;
  /** True for a pre-Consul 1.4 token, which has its own rules instead of policies. */
  readonly Legacy?: boolean;
}

export interface ACLTokenPolicyLink {
  /** The UUID of the policy or role. You can specify `Name` instead. */
  readonly ID: string;
  /** The name of the policy or role. The servers use it to find the record if `ID` is empty. */
  readonly Name: string;
}

export interface ACLTokenPolicyLinkInput {
  /** The UUID of the policy or role. You can specify `Name` instead. */
  readonly ID?: string;
  /** The name of the policy or role. The servers use it to find the record if `ID` is empty. */
  readonly Name?: string;
}

export interface ACLTokenRoleLink {
  /** The UUID of the policy or role. You can specify `Name` instead. */
  readonly ID: string;
  /** The name of the policy or role. The servers use it to find the record if `ID` is empty. */
  readonly Name: string;
}

export interface ACLTokenRoleLinkInput {
  /** The UUID of the policy or role. You can specify `Name` instead. */
  readonly ID?: string;
  /** The name of the policy or role. The servers use it to find the record if `ID` is empty. */
  readonly Name?: string;
}

export interface APIGatewayConfigEntry {
  /** The kind of config entry, such as `service-defaults`. It determines which other fields the entry has. Required. */
  readonly Kind: string;
  /** The name of the entry, which is unique within its kind. An entry that configures a service or gateway is named after that service or gateway. `proxy-defaults` is always named `global`, and `exported-services` is named `default`. */
  readonly Name: string;
  /** The ports on which the gateway accepts traffic from outside the mesh. At least one is required. Routes attach to them. */
  readonly Listeners: readonly APIGatewayListener[] | null;
  /** Default TLS settings for listeners that don't specify their own. */
  readonly TLS?: GatewayTLSConfig | null;
  /** Default limits for all services behind the gateway. A service's `Limits` in a route override them. */
  readonly Defaults?: APIGatewayLimits | null;
  /** Not supported: API gateways can't use external authorization. An entry that sets this block is rejected. */
  readonly ExtAuthz?: Readonly<Record<string, unknown>> | null;
  /** Whether the entry is accepted and in use and, if not, why. Set by the leader and ignored in writes. */
  readonly Status: Status;
  /** Up to 64 arbitrary key/value pairs. In `service-defaults`, setting `fail-open` to `true` makes lookups return failing instances when none are healthy. */
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** A hash of the entry's content. The servers compute it on every write and ignore any value you provide. */
  readonly Hash?: number;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex: number;
}

export interface APIGatewayLimits {
  /** The maximum number of connections that each proxy opens to the destination's instances. Default: 1024 (set by Envoy). */
  readonly MaxConnections?: number | null;
  /** The maximum number of HTTP requests that each proxy queues while waiting for a connection to the destination. Additional requests fail. Default: 1024 (set by Envoy). */
  readonly MaxPendingRequests?: number | null;
  /** The maximum number of in-flight HTTP requests from each proxy to the destination. Additional requests fail. Default: 1024 (set by Envoy). */
  readonly MaxConcurrentRequests?: number | null;
  /** Controls when a proxy temporarily ejects an instance after failed requests (outlier detection). */
  readonly PassiveHealthCheck?: PassiveHealthCheck | null;
}

export interface APIGatewayListener {
  /** The listener's name, which routes reference in `SectionName`. Must be unique within the gateway and contain only lowercase letters, digits, hyphens and dots. */
  readonly Name: string;
  /** The hostname that the listener serves, which can start with `*.`. Default: all names. Not allowed for `tcp`. */
  readonly Hostname: string;
  /** The port on which the gateway listens, from 1 to 65535. Required. */
  readonly Port: number;
  /** The listener's protocol: `tcp` for a `tcp-route`, or `http`, `http2` or `grpc` for an `http-route`. Required. */
  readonly Protocol: string;
  /** The listener's TLS settings. Setting any of them makes the listener serve TLS. */
  readonly TLS: APIGatewayTLSConfiguration;
  /** Not supported: API gateways can't verify JSON Web Tokens. An entry that sets this block is rejected. */
  readonly Override?: Readonly<Record<string, unknown>> | null;
  /** Not supported: API gateways can't verify JSON Web Tokens. An entry that sets this block is rejected. */
  readonly Default?: Readonly<Record<string, unknown>> | null;
  /** The maximum request header size, in KiB, from 1 to 8192. Not allowed for `tcp`. Default: 60 (set by Envoy). */
  readonly MaxRequestHeadersKB?: number | null;
}

export interface APIGatewayTLSConfiguration {
  /** The `inline-certificate` or `file-system-certificate` entries whose certificates the listener presents to clients. */
  readonly Certificates: readonly ResourceReference[] | null;
  /** The maximum TLS version: `TLSv1_0`, `TLSv1_1`, `TLSv1_2`, `TLSv1_3`, or `TLS_AUTO` (the default), which leaves the choice to Envoy. */
  readonly MaxVersion: string;
  /** The minimum TLS version: `TLSv1_0`, `TLSv1_1`, `TLSv1_2`, `TLSv1_3`, or `TLS_AUTO` (the default), which leaves the choice to Envoy. */
  readonly MinVersion: string;
  /** The allowed cipher suites for TLS 1.2 and older, such as `TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256`. If unset, Envoy's defaults apply. */
  readonly CipherSuites: readonly string[] | null;
  /** Makes the gateway fetch its certificate from an Envoy secret discovery service (SDS) server. */
  readonly SDS?: GatewayTLSSDSConfig | null;
}

export interface AccessLogsConfig {
  /** If true, the proxy writes a line for each request or connection. Default: false. */
  readonly Enabled?: boolean;
  /** If true, the proxy doesn't log connections it rejects because they match none of its destinations. Default: false. */
  readonly DisableListenerLogs?: boolean;
  /** Where the proxy writes the log: `stdout` (the default), `stderr` or `file`. */
  readonly Type?: string;
  /** The path of the log file on the proxy's machine. Required when `Type` is `file`, and not allowed otherwise. */
  readonly Path?: string;
  /** A JSON object, as a string, that defines each line's fields using Envoy variables, such as `%START_TIME%`. Default: a JSON line with 24 common fields. */
  readonly JSONFormat?: string;
  /** A plain text format for each line, using Envoy variables. Can't be combined with `JSONFormat`. */
  readonly TextFormat?: string;
}

export interface AccessLogsConfigInput {
  /** If true, the proxy writes a line for each request or connection. Default: false. */
  readonly Enabled?: boolean;
  /** If true, the proxy doesn't log connections it rejects because they match none of its destinations. Default: false. */
  readonly DisableListenerLogs?: boolean;
  /** Where the proxy writes the log: `stdout` (the default), `stderr` or `file`. */
  readonly Type?: string;
  /** The path of the log file on the proxy's machine. Required when `Type` is `file`, and not allowed otherwise. */
  readonly Path?: string;
  /** A JSON object, as a string, that defines each line's fields using Envoy variables, such as `%START_TIME%`. Default: a JSON line with 24 common fields. */
  readonly JSONFormat?: string;
  /** A plain text format for each line, using Envoy variables. Can't be combined with `JSONFormat`. */
  readonly TextFormat?: string;
}

export interface AclBootstrapResponse {
  /** A copy of `SecretID`, for clients that predate Consul 1.4. */
  readonly ID: string;
  /** The token's public ID, which identifies it in the API and logs but grants no access. Default: a random UUID. */
  readonly AccessorID: string;
  /** The secret that requests send to use the token. Callers without `acl:write` see `<hidden>`. Default: a random UUID. */
  readonly SecretID: string;
  /** A human-readable description of the record's purpose. */
  readonly Description: string;
  /** The policies whose rules apply. Specify each policy by `ID` or `Name`. */
  readonly Policies?: readonly ACLTokenPolicyLink[] | null;
  /** The roles whose policies and identities apply to the token. Specify each role by `ID` or `Name`. */
  readonly Roles?: readonly ACLTokenRoleLink[] | null;
  /** Predefined permissions for services, so you don't have to write a policy for each one. */
  readonly ServiceIdentities?: readonly ACLServiceIdentity[] | null;
  /** Predefined permissions for agents, so you don't have to write a policy for each node. */
  readonly NodeIdentities?: readonly ACLNodeIdentity[] | null;
  /** Permissions from built-in templates, each with its variable values. */
  readonly TemplatedPolicies?: readonly ACLTemplatedPolicy[] | null;
  /** The rules of a legacy (pre-Consul 1.4) token. Omitted for other tokens, which get their rules from policies. */
  readonly Rules?: string;
  /** If true, the token is valid only in the datacenter that created it. By default, tokens are global and valid in all datacenters. */
  readonly Local: boolean;
  /** The auth method that issued the token. Omitted if the token wasn't created by a login. */
  readonly AuthMethod?: string;
  /** When the token expires and is deleted. Must be at least a minute in the future and can't be changed later. By default, tokens don't expire. */
  readonly ExpirationTime?: string | null;
  /** The token's lifetime, such as `24h`, used to compute `ExpirationTime`. Valid only when creating a token. The minimum is 1 minute. */
  readonly ExpirationTTL?: number;
  /** When the token was created. Set by the servers. */
  readonly CreateTime: string;
  /** A hash of the record's content, which other datacenters use to detect changes. Computed by the servers. */
  readonly Hash: string | null;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex: number;
}

export interface AgentACLSettings {
  /** What applies if no rule matches: `allow` or `deny`. */
  readonly ACLDefaultPolicy: string;
}

export interface AgentChange {
  /** The action for the node's agent to take: `start-maintenance`, `end-maintenance` or `deregister`. */
  readonly Action?: string;
  /** The ID of the instance to change. If empty, the maintenance action applies to the whole node. */
  readonly ServiceID?: string;
  /** The reason for the maintenance, stored in the maintenance check's notes. */
  readonly Reason?: string;
}

export interface AgentDebugConfig {
  /** The `acl.enabled` setting. */
  readonly ACLsEnabled: boolean;
  /** The settings for resolving tokens. */
  readonly ACLResolverSettings: AgentACLSettings;
  /** The `ports.dns` setting. */
  readonly DNSPort: number;
  /** The `domain` setting. */
  readonly DNSDomain: string;
  /** The addresses of the gRPC port without TLS. */
  readonly GRPCAddrs: readonly string[] | null;
  /** The addresses of the gRPC port with TLS. */
  readonly GRPCTLSAddrs: readonly string[] | null;
  /** The log settings. */
  readonly Logging: AgentLogSettings;
  /** The TLS settings of each protocol. */
  readonly TLS: AgentTLSSettings;
}

export interface AgentExposePath {
  /** The port on which the proxy serves this path. Each exposed path needs its own port. Required. */
  readonly ListenerPort?: number;
  /** The exact HTTP path to expose, such as `/metrics`. Required. */
  readonly Path?: string;
  /** The port on which the service itself serves this path. */
  readonly LocalPathPort?: number;
  /** The protocol of the exposed path: `http` (the default) or `http2`. */
  readonly Protocol?: string;
  /** True if the agent added this path for an HTTP or gRPC check because `Checks` is set. Don't set it yourself. */
  readonly ParsedFromCheck: boolean;
}

export interface AgentLocality {
  /** The name of the region, such as `eu-west-1`. Informational only; it doesn't affect routing. */
  readonly Region: string;
  /** The name of the zone within the region, such as `eu-west-1a`. Informational only; it doesn't affect routing. */
  readonly Zone: string;
}

export interface AgentLogSettings {
  /** The `log_file` setting, or empty if the agent writes no file. */
  readonly LogFilePath: string;
}

export interface AgentRPCTLSSettings {
  /** Whether callers need a certificate. */
  readonly VerifyIncoming: boolean;
  /** Whether the agent connects with TLS. */
  readonly VerifyOutgoing: boolean;
}

export interface AgentSelf {
  /** The agent's identity. */
  readonly Config: AgentSelfConfig;
  /** All settings in effect, without secrets. Its fields can change in any release. */
  readonly DebugConfig: AgentDebugConfig;
  /** The network coordinate, or null if coordinates are disabled. */
  readonly Coord: Coordinate | null;
  /** The agent's record in the LAN gossip pool. */
  readonly Member: Member;
  /** The statistics that `rollcall info` prints. */
  readonly Stats: Readonly<Record<string, Readonly<Record<string, string>> | null>> | null;
  /** The node's metadata. */
  readonly Meta: Readonly<Record<string, string>> | null;
  /** The gRPC ports and the supported Envoy versions, if enabled. */
  readonly xDS?: Readonly<Record<string, unknown>> | null;
}

export interface AgentSelfConfig {
  /** The agent's datacenter. */
  readonly Datacenter: string;
  /** The name of the agent's node. */
  readonly NodeName: string;
  /** The ID of the agent's node. */
  readonly NodeID: string;
  /** Always empty. In Consul, this is the commit that the binary was built from. */
  readonly Revision: string;
  /** True for a server, and false for a client agent. */
  readonly Server: boolean;
  /** The Consul release whose API the agent implements. This isn't the Rollcall version. */
  readonly Version: string;
  /** The datacenter that owns ACLs and config entries. */
  readonly PrimaryDatacenter: string;
  /** The build date that the agent reports to clients, in RFC 3339 format. */
  readonly BuildDate: string;
  /** The `bind_addr` setting. */
  readonly BindAddr: string;
  /** The Rollcall version. A Consul agent omits it. */
  readonly RollcallVersion: string;
}

export interface AgentService {
  /** The instance's role: empty for an ordinary service, `connect-proxy` for a mesh proxy, or `mesh-gateway`, `ingress-gateway`, `terminating-gateway` or `api-gateway`. */
  readonly Kind?: string;
  /** The ID of the service instance, which is unique on its node. Default: the service name. */
  readonly ID: string;
  /** The service name, shared by all of its instances and used for lookups. */
  readonly Service: string;
  /** Labels for the instance, such as `primary` or `v2`. Clients can filter by tag with the `tag` parameter or by looking up `TAG.NAME.service.consul`. */
  readonly Tags: readonly string[] | null;
  /** Up to 64 key/value pairs describing the instance, such as its version. Keys can contain up to 128 letters, digits, hyphens and underscores, and values can be up to 512 bytes. */
  readonly Meta: Readonly<Record<string, string>> | null;
  /** The port that the instance listens on. If `Ports` is set, this is the default port. */
  readonly Port: number;
  /** Named ports for an instance that listens on more than one. Exactly one must be the default. */
  readonly Ports?: readonly ServicePort[] | null;
  /** The instance's IP address or hostname. If empty, clients use the node's address. */
  readonly Address: string;
  /** The path of the Unix socket that the instance listens on, instead of an address and port. */
  readonly SocketPath?: string;
  /** Additional addresses for the instance, keyed by a tag such as `wan` or `lan_ipv6`. With `translate_wan_addrs`, clients in other datacenters get the `wan` address. */
  readonly TaggedAddresses?: Readonly<Record<string, ServiceAddress>> | null;
  /** The instance's weights in DNS SRV records, which clients can use for weighted load balancing. Default: 1 for both. */
  readonly Weights: Weights;
  /** If true, external tools can change the instance's tags in the catalog, and its agent adopts them. If false (the default), the agent restores its own tags. */
  readonly EnableTagOverride: boolean;
  /** A hash of the instance's definition. Pass it as the `hash` parameter to wait until the definition changes. */
  readonly ContentHash?: string;
  /** Settings for a mesh proxy or gateway. Ordinary services don't need them. */
  readonly Proxy?: AgentServiceConnectProxyConfig | null;
  /** How the service participates in the service mesh, which encrypts and authorizes connections between services. */
  readonly Connect?: ServiceConnect | null;
  /** The name of this agent's datacenter. */
  readonly Datacenter: string;
  /** The region and zone where the instance runs. Informational only. */
  readonly Locality?: AgentLocality | null;
  /** The service's AI workload role and settings. Informational only. */
  readonly AI?: Readonly<Record<string, unknown>> | null;
}

export interface AgentServiceChecksInfo {
  /** The worst status among the checks: `passing`, `warning`, `critical`, or `maintenance` in maintenance mode. */
  readonly AggregatedStatus: string;
  /** The service instance as registered with this agent. */
  readonly Service: AgentService | null;
  /** The checks used to compute `AggregatedStatus`. */
  readonly Checks: readonly FullCheck[] | null;
}

export interface AgentServiceConnectProxyConfig {
  /** The name of the service that this proxy represents in the mesh. Required for a `connect-proxy`. For a sidecar, defaults to its service's name. */
  readonly DestinationServiceName?: string;
  /** The ID of the local instance that this proxy represents. For a sidecar, defaults to its service's ID. */
  readonly DestinationServiceID?: string;
  /** The address to forward incoming connections to. Default: `127.0.0.1`. */
  readonly LocalServiceAddress?: string;
  /** The port to forward incoming connections to. For a sidecar, defaults to its service's port. */
  readonly LocalServicePort?: number;
  /** Additional proxy settings, such as `protocol`, `bind_address` and `local_connect_timeout_ms`. They override config entries. The proxy settings reference explains each key. */
  readonly Config?: Readonly<Record<string, unknown>> | null;
  /** The services that this service calls. For each one, the proxy listens on a local port and forwards connections to a healthy instance. */
  readonly Upstreams?: readonly AgentUpstream[] | null;
  /** Whether connections to other datacenters and peers pass through mesh gateways. */
  readonly MeshGateway: MeshGatewayConfig;
  /** Exposes individual HTTP paths, such as health check and metrics endpoints, to clients outside the mesh. */
  readonly Expose: ExposeConfig;
  /** The path of a Unix socket to forward incoming connections to, instead of an address and port. */
  readonly LocalServiceSocketPath?: string;
  /** How the service reaches other services. With `direct` (the default), it connects to the local ports of its upstreams. With `transparent`, firewall rules redirect all its connections to the proxy. */
  readonly Mode?: string;
  /** Settings that apply when the proxy is in `transparent` mode. */
  readonly TransparentProxy: TransparentProxyConfig;
  /** With `strict` (the default), the proxy accepts only clients with a mesh certificate. With `permissive`, a transparent proxy also forwards plaintext connections without enforcing intentions, if the `mesh` entry allows it. */
  readonly MutualTLSMode?: string;
  /** Makes Envoy log each connection or request. */
  readonly AccessLogs: AccessLogsConfig;
  /** Extensions that modify the Envoy sidecar configuration, applied in order. Setting them requires `mesh:write`. */
  readonly EnvoyExtensions?: readonly EnvoyExtension[] | null;
}

export interface AgentServiceInput {
  /** The ID of the service instance, which is unique on its node. Default: the service name. */
  readonly ID?: string;
  /** The service name, shared by all of its instances and used for lookups. */
  readonly Service?: string;
  /** Labels for the instance, such as `primary` or `v2`. Clients can filter by tag with the `tag` parameter or by looking up `TAG.NAME.service.consul`. */
  readonly Tags?: readonly string[];
  /** Up to 64 key/value pairs describing the instance, such as its version. Keys can contain up to 128 letters, digits, hyphens and underscores, and values can be up to 512 bytes. */
  readonly Meta?: Readonly<Record<string, string>>;
  /** The port that the instance listens on. If `Ports` is set, this is the default port. */
  readonly Port?: number;
  /** Named ports for an instance that listens on more than one. Exactly one must be the default. */
  readonly Ports?: readonly ServicePortInput[];
  /** The instance's IP address or hostname. If empty, clients use the node's address. */
  readonly Address?: string;
  /** If true, external tools can change the instance's tags in the catalog, and its agent adopts them. If false (the default), the agent restores its own tags. */
  readonly EnableTagOverride?: boolean;
  /** The instance's weights in DNS SRV records, which clients can use for weighted load balancing. Default: 1 for both. */
  readonly Weights?: AgentWeights;
  /** Ignored. Accepted so that clients can write back a record they've read. */
  readonly CreateIndex?: number;
  /** The index that the stored instance must have for `cas` and `delete-cas`. With `cas`, 0 means that the instance must not exist. */
  readonly ModifyIndex?: number;
  /** The instance's role: empty for an ordinary service, `connect-proxy` for a mesh proxy, or `mesh-gateway`, `ingress-gateway`, `terminating-gateway` or `api-gateway`. */
  readonly Kind?: string;
  /** Additional addresses for the instance, keyed by a tag such as `wan` or `lan_ipv6`. With `translate_wan_addrs`, clients in other datacenters get the `wan` address. */
  readonly TaggedAddresses?: Readonly<Record<string, ServiceAddressInput>>;
  /** Ignored. Accepted so that clients can write back a record they've read. */
  readonly ContentHash?: string;
  /** Settings for a mesh proxy or gateway. Ordinary services don't need them. */
  readonly Proxy?: ConnectProxyConfigInput;
  /** How the service participates in the service mesh, which encrypts and authorizes connections between services. */
  readonly Connect?: {
    /** If true, the service handles mesh certificates itself and doesn't need a proxy. Default: false. */
    readonly Native?: boolean;
  };
  /** The path of the Unix socket that the instance listens on, instead of an address and port. */
  readonly SocketPath?: string;
  /** Must be empty, because records imported from another cluster are read-only. */
  readonly PeerName?: string;
  /** Ignored. Accepted so that clients can write back a record they've read. */
  readonly Datacenter?: string;
  /** The region and zone where the instance runs. Informational only. */
  readonly Locality?: LocalityInput;
  /** The service's AI workload role and settings. Informational only. */
  readonly AI?: Readonly<Record<string, unknown>>;
  /** Rollcall has no namespaces, so this field must be empty or `default`. */
  readonly Namespace?: string;
  /** Rollcall has no admin partitions, so this field must be empty or `default`. */
  readonly Partition?: string;
}

export interface AgentTLSSettings {
  /** The settings for port 8300. */
  readonly InternalRPC: AgentRPCTLSSettings;
}

export interface AgentToken {
  /** The secret ID of the agent's new token. An empty string clears the token. */
  readonly Token?: string;
}

export interface AgentUpstream {
  /** What `DestinationName` refers to: `service` (the default) or `prepared_query`. */
  readonly DestinationType?: string;
  /** Rollcall has no namespaces, so this field must be empty or `default`. */
  readonly DestinationNamespace?: string;
  /** The name of the service or prepared query to forward connections to. Required. */
  readonly DestinationName: string;
  /** The datacenter to look up the destination in. Default: the proxy's own datacenter. */
  readonly Datacenter?: string;
  /** The IP address on which the proxy listens for connections to this upstream. Default: `127.0.0.1`. */
  readonly LocalBindAddress?: string;
  /** The local port that the service uses to reach this upstream. Either this field or `LocalBindSocketPath` is required. */
  readonly LocalBindPort?: number;
  /** Additional proxy settings for this upstream, such as `protocol`, `connect_timeout_ms`, `limits` and `passive_health_check`. The proxy settings reference explains each key. */
  readonly Config?: Readonly<Record<string, unknown>> | null;
  /** Whether connections to other datacenters and peers pass through mesh gateways. */
  readonly MeshGateway: MeshGatewayConfig;
  /** The name of the peer cluster that exports the destination. Can't be combined with `Datacenter`. */
  readonly DestinationPeer?: string;
  /** Named ports aren't supported in the mesh. The field is stored, but a proxy that sets it receives no configuration. */
  readonly DestinationPort?: string;
  /** Rollcall has no admin partitions, so this field must be empty or `default`. */
  readonly DestinationPartition?: string;
  /** The path of a Unix socket on which the proxy listens for this upstream, instead of `LocalBindPort`. */
  readonly LocalBindSocketPath?: string;
  /** The file mode for `LocalBindSocketPath`, in octal, such as `0600`. */
  readonly LocalBindSocketMode?: string;
}

export interface AgentWeights {
  /** The instance's weight while all its checks pass, from 1 to 65535. */
  readonly Passing?: number;
  /** The instance's weight while any of its service or node checks is in the warning state, from 0 to 65535. */
  readonly Warning?: number;
}

export interface ApiTxnOp {
  /** An operation on a key. Each operation sets exactly one of `KV`, `Node`, `Service` and `Check`. */
  readonly KV?: KVTxnOp;
  /** An operation on a node in the catalog. */
  readonly Node?: NodeTxnOp;
  /** An operation on a service instance in the catalog. */
  readonly Service?: ServiceTxnOp;
  /** An operation on a health check in the catalog. */
  readonly Check?: CheckTxnOp;
}

export interface AssignServiceManualVIPsRequest {
  /** The datacenter that handles the request. Default: the agent's datacenter. */
  readonly Datacenter?: string;
  /** The name of the service to assign the addresses to. */
  readonly Service?: string;
  /** Up to 8 IPv4 addresses that transparent proxies can use to reach the service, in addition to its automatic virtual IP. They replace the previous list. */
  readonly ManualVIPs?: readonly string[];
}

export interface AssignServiceManualVIPsResponse {
  /** True if the service has a virtual IP, meaning the addresses were assigned. */
  readonly Found: boolean;
  /** The services that previously held any of these addresses. */
  readonly UnassignedFrom: readonly PeeredServiceName[] | null;
}

export interface AutopilotConfiguration {
  /** If true (the default), the leader removes failed servers from the Raft configuration, as long as enough voters remain. */
  readonly CleanupDeadServers: boolean;
  /** How late the leader's heartbeat can be before a server is considered unhealthy. Default: `200ms`. */
  readonly LastContactThreshold: string;
  /** The number of log entries a server can lag behind the leader before it's considered unhealthy. Default: 250. */
  readonly MaxTrailingLogs: number;
  /** The minimum number of voters to keep when removing failed ones. If 0 (the default), the minimum is 3, unless the removal is needed for another server to leave. */
  readonly MinQuorum: number;
  /** How long a new server must be healthy before it becomes a voter. Default: `10s`. */
  readonly ServerStabilizationTime: string;
  /** Stored but unused, because Rollcall has no redundancy zones. */
  readonly RedundancyZoneTag: string;
  /** Stored but unused, because Rollcall doesn't replace servers automatically during upgrades. */
  readonly DisableUpgradeMigration: boolean;
  /** Stored but unused, because Rollcall doesn't replace servers automatically during upgrades. */
  readonly UpgradeVersionTag: string;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex: number;
}

export interface AutopilotConfigurationInput {
  /** If true (the default), the leader removes failed servers from the Raft configuration, as long as enough voters remain. */
  readonly CleanupDeadServers?: boolean;
  /** How late the leader's heartbeat can be before a server is considered unhealthy. Default: `200ms`. */
  readonly LastContactThreshold?: number | string;
  /** The number of log entries a server can lag behind the leader before it's considered unhealthy. Default: 250. */
  readonly MaxTrailingLogs?: number;
  /** The minimum number of voters to keep when removing failed ones. If 0 (the default), the minimum is 3, unless the removal is needed for another server to leave. */
  readonly MinQuorum?: number;
  /** How long a new server must be healthy before it becomes a voter. Default: `10s`. */
  readonly ServerStabilizationTime?: number | string;
  /** Stored but unused, because Rollcall has no redundancy zones. */
  readonly RedundancyZoneTag?: string;
  /** Stored but unused, because Rollcall doesn't replace servers automatically during upgrades. */
  readonly DisableUpgradeMigration?: boolean;
  /** Stored but unused, because Rollcall doesn't replace servers automatically during upgrades. */
  readonly UpgradeVersionTag?: string;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex?: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex?: number;
}

export interface AutopilotServer {
  /** The server's Raft ID, which is the same as its node ID. */
  readonly ID: string;
  /** The server's node name. */
  readonly Name: string;
  /** The address that other servers use to reach this one, as `host:port`. */
  readonly Address: string;
  /** The server's state in the gossip pool: `alive`, `failed` or `left`. */
  readonly NodeStatus: string;
  /** The Consul version that the server advertises. */
  readonly Version: string;
  /** The time since the server's last contact with the leader. Always `0s` for the leader. */
  readonly LastContact: string;
  /** The Raft term (election number) of the last entry in the server's log. */
  readonly LastTerm: number;
  /** The index of the last entry in the server's Raft log. */
  readonly LastIndex: number;
  /** True if the server is alive, has had recent contact with the leader, and is not too far behind the leader's log. */
  readonly Healthy: boolean;
  /** When `Healthy` last changed, in RFC 3339 format. */
  readonly StableSince: string;
  /** True if the server is configured to serve reads without voting. */
  readonly ReadReplica: boolean;
  /** The server's current Raft role: `leader`, `voter` or `non-voter`. */
  readonly Status: string;
  /** Key/value metadata for the node. You can match on it with filters or the `node-meta` parameter. */
  readonly Meta: Readonly<Record<string, string>> | null;
  /** The role that the server is configured for: `voter` or `read-replica`. */
  readonly NodeType: string;
  /** The server's problem: `behind` (lagging the leader), `stalled` (blocked on its disk), `full`, `damaged` or `different` (its data has diverged and it can't repair itself). Omitted if nothing is wrong. */
  readonly Condition?: string;
  /** An explanation of what caused the `Condition`. */
  readonly Reason?: string;
}

export interface AutopilotState {
  /** True if all servers in the datacenter are healthy. */
  readonly Healthy: boolean;
  /** How many more voters can fail before the cluster loses quorum and stops accepting writes. */
  readonly FailureTolerance: number;
  /** Always equal to `FailureTolerance`, because Rollcall has no redundancy zones. */
  readonly OptimisticFailureTolerance: number;
  /** The state of each server in the Raft configuration, keyed by ID. */
  readonly Servers: Readonly<Record<string, AutopilotServer>> | null;
  /** The current leader's ID. */
  readonly Leader: string;
  /** The IDs of the servers that vote in elections. */
  readonly Voters: readonly string[] | null;
  /** The IDs of the servers that are configured to serve reads without voting. */
  readonly ReadReplicas?: readonly string[] | null;
}

export interface BackupStatus {
  /** The directory or URL that the server writes backups to. Empty if backups aren't configured. */
  readonly Location: string;
  /** True if the last attempt succeeded and the newest backup is neither overdue nor older than the last restore. */
  readonly Healthy: boolean;
  /** True if `Location` is a bucket, or a directory in another file system than the server's data directory. */
  readonly IsSeparate: boolean;
  /** True if the server has a bucket but no encryption key, and therefore keeps its backups in its data directory. */
  readonly IsBucketUnused: boolean;
  /** The name of the newest verified backup. Empty if there is none. */
  readonly Newest: string;
  /** The Raft index up to which the newest backup contains all writes. */
  readonly Index: number;
  /** The Raft index of the last snapshot that replaced the server's data, during a restore or at startup, or 0 if there wasn't one. If `Index` is lower, the server takes a backup immediately. */
  readonly RestoredIndex: number;
  /** The time since the newest backup was made. */
  readonly Age: string;
  /** The error from the last attempt. Empty if it succeeded. */
  readonly LastError: string;
}

export interface BoundAPIGatewayConfigEntry {
  /** The kind of config entry, such as `service-defaults`. It determines which other fields the entry has. Required. */
  readonly Kind: string;
  /** The name of the entry, which is unique within its kind. An entry that configures a service or gateway is named after that service or gateway. `proxy-defaults` is always named `global`, and `exported-services` is named `default`. */
  readonly Name: string;
  /** The listeners of the API gateway of the same name, with their attached routes and certificates. Only the leader writes this entry. */
  readonly Listeners: readonly BoundAPIGatewayListener[] | null;
  /** For each service behind the gateway, the routes that lead to it. */
  readonly Services: Readonly<Record<string, readonly ResourceReference[] | null>> | null;
  /** Up to 64 arbitrary key/value pairs. In `service-defaults`, setting `fail-open` to `true` makes lookups return failing instances when none are healthy. */
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** A hash of the entry's content. The servers compute it on every write and ignore any value you provide. */
  readonly Hash?: number;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex: number;
}

export interface BoundAPIGatewayListener {
  /** The name of the listener in the `api-gateway` entry. */
  readonly Name: string;
  /** The routes attached to the listener. */
  readonly Routes: readonly ResourceReference[] | null;
  /** The certificate entries that the listener uses. */
  readonly Certificates: readonly ResourceReference[] | null;
}

export interface CAConfiguration {
  /** The CA that holds the keys and signs certificates: `consul` for the built-in CA, or `vault` for Vault and OpenBao. */
  readonly Provider: string;
  /** The provider's settings, such as `LeafCertTTL`. These match the `connect.ca_config` settings, with CamelCase names. */
  readonly Config: Readonly<Record<string, unknown>> | null;
  /** The provider's internal state. Read-only. */
  readonly State: Readonly<Record<string, string>> | null;
  /** If true, the root is replaced even if the old root can't cross-sign the new one. Connections can then fail until all services have new certificates. Default: false. */
  readonly ForceWithoutCrossSigning: boolean;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex: number;
}

export interface CAConfigurationInput {
  /** The CA that holds the keys and signs certificates: `consul` for the built-in CA, or `vault` for Vault and OpenBao. */
  readonly Provider?: string;
  /** The provider's settings, such as `LeafCertTTL`. These match the `connect.ca_config` settings, with CamelCase names. */
  readonly Config?: Readonly<Record<string, unknown>>;
  /** The provider's internal state. Read-only. */
  readonly State?: Readonly<Record<string, string>>;
  /** If true, the root is replaced even if the old root can't cross-sign the new one. Connections can then fail until all services have new certificates. Default: false. */
  readonly ForceWithoutCrossSigning?: boolean;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex?: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex?: number;
}

export interface CARoot {
  /** The SHA-1 fingerprint that identifies the root certificate. */
  readonly ID: string;
  /** A human-readable name for the root certificate. */
  readonly Name: string;
  /** The root certificate's serial number. */
  readonly SerialNumber: number;
  /** The hexadecimal ID of the key that this datacenter uses to sign service certificates. */
  readonly SigningKeyID: string;
  /** The cluster ID used to build the trust domain. */
  readonly ExternalTrustDomain: string;
  /** When the root certificate becomes valid. */
  readonly NotBefore: string;
  /** When the root certificate expires. */
  readonly NotAfter: string;
  /** The PEM-encoded root certificate. */
  readonly RootCert: string;
  /** The PEM-encoded certificates that chain service certificates to this root, or this root to the previous one. */
  readonly IntermediateCerts: readonly string[] | null;
  /** True for the root that new certificates are issued under. The others are still trusted during a rotation. */
  readonly Active: boolean;
  /** The type of the root's key: `ec` or `rsa`. */
  readonly PrivateKeyType: string;
  /** The length of the root's key, in bits. */
  readonly PrivateKeyBits: number;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex: number;
}

export interface CatalogOverview {
  /** A single item with node counts by health. */
  readonly Nodes: readonly HealthSummary[] | null;
  /** Instance counts by health, with one item per service name. */
  readonly Services: readonly HealthSummary[] | null;
  /** Check counts by status, with one item per check name. */
  readonly Checks: readonly HealthSummary[] | null;
}

export interface CatalogSummary {
  /** Each service with the number of its instances in each state, sorted by name. */
  readonly Services: readonly ServiceState[] | null;
  /** Each node with its state, sorted by name. */
  readonly Nodes: readonly NodeState[] | null;
  /** The first 1,000 critical or warning checks, with node checks listed first. */
  readonly FailingChecks: readonly FailingCheck[] | null;
}

export interface CertificateExpiry {
  /** The certificate type: `agent` (the server's own certificate), `agent-ca` (a CA it trusts), or `mesh-root` or `mesh-signing` (the mesh CA). */
  readonly Kind: string;
  /** The certificate's common name. Empty for mesh certificates. */
  readonly Subject: string;
  /** Seconds until expiry, according to the server's clock. Negative once expired. */
  readonly SecondsLeft: number;
  /** Seconds for which the certificate was issued. 0 for mesh certificates. */
  readonly LifetimeSeconds: number;
}

export interface ChangeAuthor {
  /** The accessor ID of the token that made the change. Empty if ACLs are disabled. */
  readonly AccessorID: string;
  /** The token's description at the time of the change. */
  readonly Description: string;
  /** The node name or address of the agent that sent the request, if known. */
  readonly Source: string;
  /** True if an agent wrote the change with this token, but another caller or the agent itself may have caused it. In that case, the token doesn't identify the author. */
  readonly IsCallerUnknown?: boolean;
}

export interface CheckDefinition {
  /** The ID of the check, which is unique on its node. Defaults to the check's name. Within a service, it defaults to `service:ID`, followed by `:1`, `:2` and so on if the service has several checks. */
  readonly CheckID?: string;
  /** A human-readable name for the check. Required for standalone checks. Within a service, the default is `Service 'NAME' check`. */
  readonly Name?: string;
  /** Free-form notes, such as what the check tests. Informational only. */
  readonly Notes?: string;
  /** The ID of the local instance being checked. If empty, this is a node check, which affects every instance on the node. A check inside a service definition always belongs to that service. */
  readonly ServiceID?: string;
  /** The ACL token used to sync the check to the catalog. A check inside a service defaults to the service's token. When you register over HTTP, the request's token takes precedence. */
  readonly Token?: string;
  /** The check's initial status: `passing`, `warning` or `critical` (the default). */
  readonly Status?: string;
  /** Makes this a script check, which runs this command and its arguments without a shell. Exit code 0 is passing, 1 is a warning, and anything else is critical. The agent needs `enable_script_checks`, or `enable_local_script_checks` for checks in its configuration files. */
  readonly ScriptArgs?: readonly string[];
  /** Makes this an HTTP check, which requests this URL. A status from 200 to 299 is passing, 429 is a warning, and any other result is critical. */
  readonly HTTP?: string;
  /** The headers that an HTTP check sends. Each name maps to a list of values. */
  readonly Header?: Readonly<Record<string, readonly string[]>>;
  /** The request method for an HTTP check. Default: `GET`. */
  readonly Method?: string;
  /** The body that an HTTP check sends with each request. Default: none. */
  readonly Body?: string;
  /** If true, an HTTP check does not follow redirects, so a redirect is critical. Default: false. */
  readonly DisableRedirects?: boolean;
  /** Makes this a TCP check, which connects to this `host:port`. The check passes if the connection is accepted, and is critical otherwise. */
  readonly TCP?: string;
  /** If true, a TCP check also requires a successful TLS handshake. Default: false. */
  readonly TCPUseTLS?: boolean;
  /** Makes this a UDP check, which sends an empty datagram to this `host:port`. The check is critical if the host is unknown or the port is reported as closed. Otherwise it passes, whether or not there's a response. */
  readonly UDP?: string;
  /** The time from the end of one run to the start of the next, such as `10s`. Required for all checks except TTL and alias checks. The minimum is 1 second. */
  readonly Interval?: number | string;
  /** Makes this an alias check, which mirrors the worst status among this node's checks in the catalog. With `AliasService`, that instance's checks are included too. */
  readonly AliasNode?: string;
  /** Makes this an alias check, which mirrors the worst check status of the instance with this ID and its node. The instance is on this agent unless `AliasNode` is set. */
  readonly AliasService?: string;
  /** Makes this a Docker check, which runs `ScriptArgs` inside the container with this ID or name. The agent reaches Docker at `DOCKER_HOST` or its default socket. */
  readonly DockerContainerID?: string;
  /** Has no effect, because a Docker check runs `ScriptArgs` without a shell. Accepted for compatibility with existing definitions. */
  readonly Shell?: string;
  /** Makes this a gRPC check, which calls the standard gRPC health service at `host:port`, or at `host:port/service` for one service. Only a `SERVING` response passes. */
  readonly GRPC?: string;
  /** If true, a gRPC check connects with TLS. Default: false. */
  readonly GRPCUseTLS?: boolean;
  /** Makes this an HTTP/2 ping check, which connects to this `host:port` and passes if the server acknowledges a PING frame. */
  readonly H2PING?: string;
  /** If false, an HTTP/2 ping check connects without TLS. Default: true. */
  readonly H2PingUseTLS?: boolean;
  /** Checks the systemd unit or Windows service with this name. A running service is passing, one that's starting or stopping is a warning, and anything else is critical. */
  readonly OSService?: string;
  /** The server name that a TLS check sends and expects in the target's certificate. Default: the target's host. */
  readonly TLSServerName?: string;
  /** If true, a TLS check skips verification of the target's certificate. Default: false. */
  readonly TLSSkipVerify?: boolean;
  /** How long a run can take before it's stopped and treated as a failure. Default: 10 seconds; 30 seconds for script and OS service checks, and 5 minutes for Docker checks. */
  readonly Timeout?: number | string;
  /** Makes this a TTL check with the given duration, such as `30s`. The app reports its own status, for example with `PUT /v1/agent/check/pass/ID`. The check becomes critical if no report arrives in time. Can't be combined with `Interval`. */
  readonly TTL?: number | string;
  /** The number of consecutive successful runs required before the status changes. Warnings are treated as successes. Default: 0, so the first success takes effect. Doesn't apply to TTL or alias checks. */
  readonly SuccessBeforePassing?: number;
  /** The number of consecutive failures before the check enters the warning state. Can't exceed `FailuresBeforeCritical`, and defaults to that value, which skips the warning state. */
  readonly FailuresBeforeWarning?: number;
  /** The number of consecutive failures before the check becomes critical. Default: 0, so the first failure takes effect. Doesn't apply to TTL or alias checks. */
  readonly FailuresBeforeCritical?: number;
  /** A startup grace period during which failures are ignored, giving a slow service time to start. The first success ends the period. A TTL check's first expiry is deferred until the period is over. Default: none. */
  readonly StartPeriod?: number | string;
  /** The delay before the first run of a check with an `Interval`. Default: a time within the first interval, chosen so that checks don't all run at once. */
  readonly InitialDelay?: number | string;
  /** If the check stays critical for this long, the agent deregisters its service instance and all its checks. The minimum is 1 minute, and the agent looks for these checks every 30 seconds. Default: never. */
  readonly DeregisterCriticalServiceAfter?: number | string;
  /** The maximum check output to keep, in bytes. It can only lower the agent's `check_output_max_size`, which is also the default (4096). */
  readonly OutputMaxSize?: number;
}

export interface CheckServiceNode {
  /** The node that the instance runs on. */
  readonly Node: Node;
  /** The service instance, with its address, port and tags. */
  readonly Service: NodeService;
  /** The instance's service and node checks. The worst status determines the instance's health. */
  readonly Checks: readonly HealthCheck[] | null;
}

export interface CheckTxnOp {
  /** The operation: `get` reads the record, `set` writes it, and `delete` removes it. `cas` and `delete-cas` write or remove it only if its `ModifyIndex` still matches. */
  readonly Verb?: string;
  /** The check to write. To read or delete a check, you need only its `Node` and `CheckID`. */
  readonly Check?: {
    /** The name of the node that the check belongs to. */
    readonly Node?: string;
    /** The ID of the check, which is unique on its node. */
    readonly CheckID?: string;
    /** A human-readable name for the check. */
    readonly Name?: string;
    /** The check's result: `passing`, `warning` or `critical`. DNS excludes instances with a critical check. */
    readonly Status?: string;
    /** Free-form notes, such as what the check tests. Informational only. */
    readonly Notes?: string;
    /** The output from the check's last run, such as the service's response or an error. While the check keeps passing, its output is synced to the catalog only once per `check_update_interval`. */
    readonly Output?: string;
    /** The ID of the service instance being checked. If empty, this is a node check, which affects every instance on the node. */
    readonly ServiceID?: string;
    /** The name of the service being checked, copied from the instance. Empty for node checks. */
    readonly ServiceName?: string;
    /** The tags copied from the instance being checked. */
    readonly ServiceTags?: readonly string[];
    /** The check type: `http`, `tcp`, `udp`, `grpc`, `h2ping`, `ttl`, `script`, `docker`, `os_service`, `alias`, `maintenance` or `session`. Empty for `serfHealth`, which reports whether the node's agent is alive. */
    readonly Type?: string;
    /** How often the check runs, such as `10s`. Informational only. Empty or `0s` if no agent runs the check periodically. */
    readonly Interval?: string;
    /** The timeout for each run, such as `5s`. Informational only. Empty or `0s` if the check definition doesn't set one. */
    readonly Timeout?: string;
    /** The proxy port that the agent runs this check through if `Expose.Checks` is set, otherwise 0. */
    readonly ExposedPort?: number;
    /** How the servers run the check if it belongs to an external node. */
    readonly Definition?: HealthCheckDefinitionInput;
    /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
    readonly CreateIndex?: number;
    /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
    readonly ModifyIndex?: number;
    /** Rollcall has no namespaces, so this field must be empty or `default`. */
    readonly Namespace?: string;
    /** Rollcall has no admin partitions, so this field must be empty or `default`. */
    readonly Partition?: string;
    /** Must be empty, because records imported from another cluster are read-only. */
    readonly PeerName?: string;
  };
}

export interface CheckUpdate {
  /** The new status of the TTL check: `passing`, `warning` or `critical`. Required. */
  readonly Status?: string;
  /** A human-readable explanation of the status, stored as the check's output. */
  readonly Output?: string;
}

export interface ClusterState {
  /** The node name of the answering server. */
  readonly Node: string;
  /** The datacenter of the answering server. */
  readonly Datacenter: string;
  /** Whether the answering server knows a leader. */
  readonly HasLeader: boolean;
  /** The name of the backup from which the cluster was created, or empty. */
  readonly Backup: string;
  /** The answering server, and the live servers that it or the agents at its join addresses know. */
  readonly Servers: readonly ClusterStateServer[] | null;
}

export interface ClusterStateServer {
  /** The server's node name. */
  readonly Name: string;
  /** `member` if the server has a cluster's data, `empty` if it waits for a cluster, `bootstrapping` if it is empty and has `bootstrap` or `bootstrap_expect`, `unavailable` if it is empty and is creating a cluster or runs an older version, and `unknown` if it did not answer. */
  readonly State: string;
  /** Whether the server is a read replica, which never votes. */
  readonly ReadReplica: boolean;
  /** Whether the server votes in the answering server's cluster. */
  readonly Voter: boolean;
}

export interface CompiledDiscoveryChain {
  /** The name of the service whose requests the chain describes. */
  readonly ServiceName: string;
  /** Always `default` if present, because Rollcall has no namespaces or admin partitions. */
  readonly Namespace: string;
  /** Always `default` if present, because Rollcall has no namespaces or admin partitions. */
  readonly Partition: string;
  /** The calling datacenter that the chain was compiled for. */
  readonly Datacenter: string;
  /** A hash of the request overrides that changed the chain. Omitted if none did. */
  readonly CustomizationHash?: string;
  /** True if no router, splitter or resolver entry affects routing to the service. */
  readonly Default?: boolean;
  /** The protocol that all services in the chain speak: `tcp`, `http`, `http2` or `grpc`. */
  readonly Protocol?: string;
  /** The `Meta` of the service's `service-defaults` entry. */
  readonly ServiceMeta?: Readonly<Record<string, string>> | null;
  /** The Envoy extensions that config entries define for the service. */
  readonly EnvoyExtensions?: readonly EnvoyExtension[] | null;
  /** The key in `Nodes` of the chain's first step. */
  readonly StartNode?: string;
  /** A map of the chain's steps (routers, splitters and resolvers). These are unrelated to catalog nodes. */
  readonly Nodes?: Readonly<Record<string, DiscoveryGraphNode>> | null;
  /** The groups of instances that requests can be routed to, keyed by ID. */
  readonly Targets?: Readonly<Record<string, DiscoveryTarget>> | null;
  /** The virtual IP addresses that the servers have assigned to the service, for transparent proxies. */
  readonly AutoVirtualIPs: readonly string[] | null;
  /** Additional virtual IP addresses manually assigned to the service. */
  readonly ManualVirtualIPs: readonly string[] | null;
}

export interface Condition {
  /** The aspect that was checked: `Accepted`, `Bound`, `Conflicted` or `ResolvedRefs`. */
  readonly Type: string;
  /** `True` if the condition in `Type` holds, otherwise `False`. */
  readonly Status: string;
  /** A machine-readable reason for the status, such as `GatewayNotFound`. */
  readonly Reason: string;
  /** A human-readable explanation of the status. */
  readonly Message: string;
  /** The gateway listener or route parent that the condition applies to. Its fields are empty if the condition applies to the whole entry. */
  readonly Resource: ResourceReference | null;
  /** When the condition last changed. */
  readonly LastTransitionTime: string | null;
}

export interface ConnectAuthorizeRequest {
  /** The name of the service that receives the connection. Required. */
  readonly Target?: string;
  /** The SPIFFE URI from the caller's certificate, which identifies the calling service. Required. */
  readonly ClientCertURI?: string;
  /** Ignored. Clients send the serial number of the caller's certificate here. */
  readonly ClientCertSerial?: string;
}

export interface ConnectAuthorizeResp {
  /** True if intentions allow the connection, meaning the service should accept it. */
  readonly Authorized: boolean;
  /** A human-readable description of the intention or default policy that applied. */
  readonly Reason: string;
}

export interface ConnectProxyConfig {
  /** The name of the service that this proxy represents in the mesh. Required for a `connect-proxy`. For a sidecar, defaults to its service's name. */
  readonly DestinationServiceName?: string;
  /** The ID of the local instance that this proxy represents. For a sidecar, defaults to its service's ID. */
  readonly DestinationServiceID?: string;
  /** The address to forward incoming connections to. Default: `127.0.0.1`. */
  readonly LocalServiceAddress?: string;
  /** The port to forward incoming connections to. For a sidecar, defaults to its service's port. */
  readonly LocalServicePort?: number;
  /** Additional proxy settings, such as `protocol`, `bind_address` and `local_connect_timeout_ms`. They override config entries. The proxy settings reference explains each key. */
  readonly Config?: Readonly<Record<string, unknown>> | null;
  /** The services that this service calls. For each one, the proxy listens on a local port and forwards connections to a healthy instance. */
  readonly Upstreams?: readonly Upstream[] | null;
  /** Whether connections to other datacenters and peers pass through mesh gateways. */
  readonly MeshGateway: MeshGatewayConfig;
  /** Exposes individual HTTP paths, such as health check and metrics endpoints, to clients outside the mesh. */
  readonly Expose: {
    /** If true, the agent runs the service's HTTP and gRPC checks through the proxy, on ports starting at `ports.expose_min_port`. TLS checks still run directly. Default: false. */
    readonly Checks?: boolean;
    /** The HTTP paths that the proxy serves without TLS or intentions, each on its own port. */
    readonly Paths?: readonly ExposePath[] | null;
  };
  /** The path of a Unix socket to forward incoming connections to, instead of an address and port. */
  readonly LocalServiceSocketPath?: string;
  /** How the service reaches other services. With `direct` (the default), it connects to the local ports of its upstreams. With `transparent`, firewall rules redirect all its connections to the proxy. */
  readonly Mode: string;
  /** Settings that apply when the proxy is in `transparent` mode. */
  readonly TransparentProxy: TransparentProxyConfig;
  /** With `strict` (the default), the proxy accepts only clients with a mesh certificate. With `permissive`, a transparent proxy also forwards plaintext connections without enforcing intentions, if the `mesh` entry allows it. */
  readonly MutualTLSMode?: string;
  /** Makes Envoy log each connection or request. */
  readonly AccessLogs: AccessLogsConfig;
  /** Extensions that modify the Envoy sidecar configuration, applied in order. Setting them requires `mesh:write`. */
  readonly EnvoyExtensions?: readonly EnvoyExtension[] | null;
}

export interface ConnectProxyConfigInput {
  /** The name of the service that this proxy represents in the mesh. Required for a `connect-proxy`. For a sidecar, defaults to its service's name. */
  readonly DestinationServiceName?: string;
  /** The ID of the local instance that this proxy represents. For a sidecar, defaults to its service's ID. */
  readonly DestinationServiceID?: string;
  /** The address to forward incoming connections to. Default: `127.0.0.1`. */
  readonly LocalServiceAddress?: string;
  /** The port to forward incoming connections to. For a sidecar, defaults to its service's port. */
  readonly LocalServicePort?: number;
  /** Additional proxy settings, such as `protocol`, `bind_address` and `local_connect_timeout_ms`. They override config entries. The proxy settings reference explains each key. */
  readonly Config?: Readonly<Record<string, unknown>>;
  /** The services that this service calls. For each one, the proxy listens on a local port and forwards connections to a healthy instance. */
  readonly Upstreams?: readonly UpstreamInput[];
  /** Whether connections to other datacenters and peers pass through mesh gateways. */
  readonly MeshGateway?: MeshGatewayConfigInput;
  /** Exposes individual HTTP paths, such as health check and metrics endpoints, to clients outside the mesh. */
  readonly Expose?: ExposeConfigInput;
  /** The path of a Unix socket to forward incoming connections to, instead of an address and port. */
  readonly LocalServiceSocketPath?: string;
  /** How the service reaches other services. With `direct` (the default), it connects to the local ports of its upstreams. With `transparent`, firewall rules redirect all its connections to the proxy. */
  readonly Mode?: string;
  /** Settings that apply when the proxy is in `transparent` mode. */
  readonly TransparentProxy?: TransparentProxyConfigInput;
  /** With `strict` (the default), the proxy accepts only clients with a mesh certificate. With `permissive`, a transparent proxy also forwards plaintext connections without enforcing intentions, if the `mesh` entry allows it. */
  readonly MutualTLSMode?: string;
  /** Makes Envoy log each connection or request. */
  readonly AccessLogs?: AccessLogsConfigInput;
  /** Extensions that modify the Envoy sidecar configuration, applied in order. Setting them requires `mesh:write`. */
  readonly EnvoyExtensions?: readonly EnvoyExtensionInput[];
}

export interface CookieConfig {
  /** If true, the proxy creates a cookie that lasts until the browser closes. Can't be combined with `TTL`. */
  readonly Session?: boolean;
  /** The lifetime of the cookie that the proxy creates. Without this field or `Session`, the proxy doesn't create one. */
  readonly TTL?: number;
  /** The `Path` attribute of the cookie that the proxy creates. */
  readonly Path?: string;
}

export interface Coordinate {
  /** The node's position in 8-dimensional space, in seconds. The distance between two positions estimates the round-trip time between the nodes. */
  readonly Vec: readonly number[] | null;
  /** How uncertain the position is. The value falls toward 0 as measurements confirm the position. */
  readonly Error: number;
  /** A correction from recent measurements, in seconds, that is added to each distance from this node. */
  readonly Adjustment: number;
  /** The latency of the node's own network link, in seconds, which is added to each distance from this node. */
  readonly Height: number;
}

export interface CoordinateInput {
  /** The node's position in 8-dimensional space, in seconds. The distance between two positions estimates the round-trip time between the nodes. */
  readonly Vec?: readonly number[];
  /** How uncertain the position is. The value falls toward 0 as measurements confirm the position. */
  readonly Error?: number;
  /** A correction from recent measurements, in seconds, that is added to each distance from this node. */
  readonly Adjustment?: number;
  /** The latency of the node's own network link, in seconds, which is added to each distance from this node. */
  readonly Height?: number;
}

export interface CoordinateUpdateRequest {
  /** The datacenter that handles the request. Default: the agent's datacenter. */
  readonly Datacenter?: string;
  /** The name of the node to update. */
  readonly Node?: string;
  /** Rollcall has no network segments, so agents leave this field empty. */
  readonly Segment?: string;
  /** The node's new coordinate, which must have 8 dimensions. */
  readonly Coord?: CoordinateInput;
}

export interface DatacenterMap {
  /** The name of the datacenter whose servers are listed. */
  readonly Datacenter: string;
  /** Always `wan`: the gossip pool in which the coordinates were measured. */
  readonly AreaID: string;
  /** The coordinates of the datacenter's servers. They're comparable only with other WAN coordinates. */
  readonly Coordinates: readonly NodeCoordinate[] | null;
}

export interface DeregisterRequest {
  /** The datacenter that handles the request. Default: the agent's datacenter. */
  readonly Datacenter?: string;
  /** The name of the node. Required. Without `ServiceID` and `CheckID`, the whole node is removed, with all its services and checks. */
  readonly Node?: string;
  /** The ID of the service instance to remove from the node, together with its checks. */
  readonly ServiceID?: string;
  /** The ID of the check to remove from the node. Ignored if `ServiceID` is set. */
  readonly CheckID?: string;
  /** Ignored. Accepted for compatibility with older clients. */
  readonly Address?: string;
}

export interface DestinationConfig {
  /** The hostnames and IP addresses of the destination, without wildcards. At least one is required. */
  readonly Addresses?: readonly string[] | null;
  /** The destination port, from 1 to 65535. Required. */
  readonly Port?: number;
}

export interface DirEntry {
  /** The number of times this key's lock has been acquired. */
  readonly LockIndex: number;
  /** The name of the key, such as `app/config/port`. Slashes are ordinary characters that clients use to group keys. */
  readonly Key: string;
  /** An unsigned 64-bit integer stored with the key for the client's own use. Default: 0. */
  readonly Flags: number;
  /** The key's value, as Base64-encoded bytes. Null if the value is empty. */
  readonly Value: string | null;
  /** The ID of the session holding the lock. Omitted if the key isn't locked. */
  readonly Session?: string;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex: number;
  /** When the key expires, in milliseconds since 1970. Omitted if the key doesn't expire. */
  readonly ExpiresAt?: number;
}

export interface DiscoveryChainReadRequest {
  /** Overrides the mesh gateway mode set by config entries. */
  readonly OverrideMeshGateway?: MeshGatewayConfigInput;
  /** Overrides the protocol set by config entries. With `tcp`, routers and splitters are omitted. */
  readonly OverrideProtocol?: string;
  /** Overrides the connection timeout that config entries set for every resolver. */
  readonly OverrideConnectTimeout?: number | string;
}

export interface DiscoveryChainReadResponse {
  /** The path that requests take to the service, compiled from its routers, splitters and resolvers. */
  readonly Chain: CompiledDiscoveryChain;
}

export interface DiscoveryFailover {
  /** The targets to try, in order, as keys in the chain's `Targets`. */
  readonly Targets?: readonly string[] | null;
  /** The failover policy from the config entries. Has no effect. */
  readonly Policy?: ServiceResolverFailoverPolicy | null;
}

export interface DiscoveryGraphNode {
  /** The step type: a `router` matches on request content, a `splitter` divides requests by weight, and a `resolver` selects instances. */
  readonly Type: string;
  /** The step's name, derived from its service or target. */
  readonly Name: string;
  /** For a router, its routes in evaluation order. The last one matches all requests. */
  readonly Routes?: readonly DiscoveryRoute[] | null;
  /** For a splitter, its weighted destinations. */
  readonly Splits?: readonly DiscoverySplit[] | null;
  /** For a resolver, the target that receives the requests, and the targets for failover. */
  readonly Resolver?: DiscoveryResolver | null;
  /** How proxies balance connections and requests across the service's instances. */
  readonly LoadBalancer?: LoadBalancer | null;
}

export interface DiscoveryPrioritizeByLocality {
  /** Must be empty, because Rollcall doesn't prioritize instances by region or zone. */
  readonly Mode?: string;
}

export interface DiscoveryResolver {
  /** True if no `service-resolver` entry sets anything for the service, so the defaults apply. */
  readonly Default?: boolean;
  /** The timeout for connecting to an instance of the target. */
  readonly ConnectTimeout: string;
  /** The timeout for HTTP requests to the target, in nanoseconds. Omitted if no entry sets one. */
  readonly RequestTimeout?: number;
  /** The key in `Targets` of the instances that receive the requests. */
  readonly Target?: string;
  /** Where requests go if the target has no healthy instances. */
  readonly Failover?: DiscoveryFailover | null;
}

export interface DiscoveryRoute {
  /** The route as defined in the `service-router` entry. */
  readonly Definition?: ServiceRoute | null;
  /** The key in `Nodes` of the step that handles these requests next. */
  readonly NextNode?: string;
}

export interface DiscoverySplit {
  /** The split as defined in the `service-splitter` entry. */
  readonly Definition?: ServiceSplit | null;
  /** The percentage of requests sent to this split, after flattening nested splitters. */
  readonly Weight?: number;
  /** The key in `Nodes` of the step that handles these requests next. */
  readonly NextNode?: string;
}

export interface DiscoveryTarget {
  /** This target's key in `Targets`, built from its subset, service and location. */
  readonly ID?: string;
  /** The name of the service whose instances form the target. */
  readonly Service?: string;
  /** The name of the subset that selects the instances. Omitted if all instances are included. */
  readonly ServiceSubset?: string;
  /** Always `default` if present, because Rollcall has no namespaces or admin partitions. */
  readonly Namespace?: string;
  /** Always `default` if present, because Rollcall has no namespaces or admin partitions. */
  readonly Partition?: string;
  /** The datacenter where the instances run. */
  readonly Datacenter?: string;
  /** The name of the peer that exports the instances. Omitted for instances in this cluster. */
  readonly Peer?: string;
  /** Whether connections to other datacenters and peers pass through mesh gateways. */
  readonly MeshGateway: MeshGatewayConfig;
  /** The definition of the subset specified by `ServiceSubset`. */
  readonly Subset: ServiceResolverSubset;
  /** Settings that apply when the proxy is in `transparent` mode. */
  readonly TransparentProxy?: TransparentProxyConfig;
  /** The timeout for connecting to one of the instances. */
  readonly ConnectTimeout?: string;
  /** True if the service's `service-defaults` entry sets `ExternalSNI`, meaning its TLS is managed outside the mesh. */
  readonly External?: boolean;
  /** The TLS server name that proxies send when connecting to this target. */
  readonly SNI?: string;
  /** The target's Envoy cluster name, as it appears in Envoy's metrics. */
  readonly Name?: string;
  /** Locality-aware routing isn't supported, so `Mode` must be empty. */
  readonly PrioritizeByLocality?: DiscoveryPrioritizeByLocality | null;
}

export interface DrainNotice {
  /** The name of the instance's node. */
  readonly Node: string;
  /** The ID of the instance. */
  readonly ServiceID: string;
  /** The name of the instance's service. */
  readonly ServiceName: string;
  /** The time for which the notice still applies, in milliseconds. */
  readonly RemainingMs: number;
}

export interface EnvoyExtension {
  /** Selects the extension: `builtin/ext-authz`, `builtin/lua` or `builtin/property-override`. */
  readonly Name: string;
  /** If true, the proxy denies all traffic while the extension cannot be applied, and `builtin/ext-authz` denies traffic while its service is down. Default: false. */
  readonly Required: boolean;
  /** The extension's settings, which depend on its `Name`. */
  readonly Arguments: Readonly<Record<string, unknown>> | null;
  /** A Consul version constraint, such as `>= 1.16.0`. Only its syntax is checked; it has no effect. */
  readonly ConsulVersion: string;
  /** An Envoy version constraint, such as `>= 1.26.0`. Only its syntax is checked; it has no effect. */
  readonly EnvoyVersion: string;
}

export interface EnvoyExtensionInput {
  /** Selects the extension: `builtin/ext-authz`, `builtin/lua` or `builtin/property-override`. */
  readonly Name?: string;
  /** If true, the proxy denies all traffic while the extension cannot be applied, and `builtin/ext-authz` denies traffic while its service is down. Default: false. */
  readonly Required?: boolean;
  /** The extension's settings, which depend on its `Name`. */
  readonly Arguments?: Readonly<Record<string, unknown>>;
  /** A Consul version constraint, such as `>= 1.16.0`. Only its syntax is checked; it has no effect. */
  readonly ConsulVersion?: string;
  /** An Envoy version constraint, such as `>= 1.26.0`. Only its syntax is checked; it has no effect. */
  readonly EnvoyVersion?: string;
}

export interface ExcludedInstance {
  /** The node that the excluded instance runs on. */
  readonly Node: string;
  /** The ID of the instance omitted from the result. */
  readonly ServiceID: string;
  /** Why the instance was excluded. Each reason is an object whose `Kind` is `check`, `maintenance`, `filter`, `tag`, `node-meta`, `truncation`, `registration` or `dns-token`. */
  readonly Reasons: readonly unknown[] | null;
}

export interface ExpiringToken {
  /** The Raft index at which the token was created. */
  readonly CreateIndex: number;
  /** The token's accessor ID. Empty unless you have `acl:read`. */
  readonly AccessorID: string;
  /** The token's description. Empty unless you have `acl:read`. */
  readonly Description: string;
  /** Seconds until the token expires. Negative once expired. */
  readonly SecondsLeft: number;
  /** The time from the token's creation to its expiry, in seconds. */
  readonly LifetimeSeconds: number;
}

export interface ExplainedInstances {
  /** The instances that the same request returns without `explain`. */
  readonly Instances: readonly CheckServiceNode[] | null;
  /** The service's other instances, each with the reasons it was excluded. */
  readonly Excluded: readonly ExcludedInstance[] | null;
  /** The nodes hosting these instances whose agents can't update the catalog, so their health may be stale. Reported only for the agent's own datacenter. */
  readonly Unsynced?: readonly UnsyncedNode[] | null;
  /** True if no instance is healthy, and failing instances are returned because the service is configured to fail open. */
  readonly FailOpen?: boolean;
}

export interface ExportedService {
  /** The name of the service to export, or `*` for all services. Required. */
  readonly Name: string;
  /** Rollcall has no namespaces, so this field must be empty or `default`. */
  readonly Namespace?: string;
  /** The peers to export the service to. At least one is required. */
  readonly Consumers?: readonly ServiceConsumer[] | null;
}

export interface ExportedServicesConfigEntry {
  /** The kind of config entry, such as `service-defaults`. It determines which other fields the entry has. Required. */
  readonly Kind: string;
  /** The name of the entry, which is unique within its kind. An entry that configures a service or gateway is named after that service or gateway. `proxy-defaults` is always named `global`, and `exported-services` is named `default`. */
  readonly Name: string;
  /** The services that peers can discover and call. */
  readonly Services?: readonly ExportedService[] | null;
  /** Up to 64 arbitrary key/value pairs. In `service-defaults`, setting `fail-open` to `true` makes lookups return failing instances when none are healthy. */
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** A hash of the entry's content. The servers compute it on every write and ignore any value you provide. */
  readonly Hash?: number;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex: number;
}

export interface ExposeConfig {
  /** If true, the agent runs the service's HTTP and gRPC checks through the proxy, on ports starting at `ports.expose_min_port`. TLS checks still run directly. Default: false. */
  readonly Checks?: boolean;
  /** The HTTP paths that the proxy serves without TLS or intentions, each on its own port. */
  readonly Paths?: readonly AgentExposePath[] | null;
}

export interface ExposeConfigInput {
  /** If true, the agent runs the service's HTTP and gRPC checks through the proxy, on ports starting at `ports.expose_min_port`. TLS checks still run directly. Default: false. */
  readonly Checks?: boolean;
  /** The HTTP paths that the proxy serves without TLS or intentions, each on its own port. */
  readonly Paths?: readonly ExposePathInput[];
}

export interface ExposePath {
  /** The port on which the proxy serves this path. Each exposed path needs its own port. Required. */
  readonly ListenerPort?: number;
  /** The exact HTTP path to expose, such as `/metrics`. Required. */
  readonly Path?: string;
  /** The port on which the service itself serves this path. */
  readonly LocalPathPort?: number;
  /** The protocol of the exposed path: `http` (the default) or `http2`. */
  readonly Protocol?: string;
  /** True if the agent added this path for an HTTP or gRPC check because `Checks` is set. Don't set it yourself. */
  readonly ParsedFromCheck?: boolean;
}

export interface ExposePathInput {
  /** The port on which the proxy serves this path. Each exposed path needs its own port. Required. */
  readonly ListenerPort?: number;
  /** The exact HTTP path to expose, such as `/metrics`. Required. */
  readonly Path?: string;
  /** The port on which the service itself serves this path. */
  readonly LocalPathPort?: number;
  /** The protocol of the exposed path: `http` (the default) or `http2`. */
  readonly Protocol?: string;
  /** True if the agent added this path for an HTTP or gRPC check because `Checks` is set. Don't set it yourself. */
  readonly ParsedFromCheck?: boolean;
}

export interface FailingCheck {
  /** The name of the node that the check belongs to. */
  readonly Node: string;
  /** The ID of the check, which is unique on its node. */
  readonly CheckID: string;
  /** A human-readable name for the check. */
  readonly Name: string;
  /** The result of the check: `warning` or `critical`. */
  readonly Status: string;
  /** The name of the service being checked. Omitted for node checks. */
  readonly ServiceName?: string;
  /** The ID of the instance being checked. Omitted for node checks. */
  readonly ServiceID?: string;
  /** The first 200 characters of the check's output, or of its notes if it has no output. */
  readonly Output?: string;
  /** When the check entered this status. Omitted if the history has no record of it. */
  readonly Since?: string | null;
}

export interface FeatureGate {
  /** The name of a feature that can be enabled or disabled. */
  readonly Name: string;
}

export interface FederationState {
  /** The name of the datacenter that this record describes. */
  readonly Datacenter: string;
  /** The mesh gateway instances that other datacenters use to reach this one. */
  readonly MeshGateways?: readonly CheckServiceNode[] | null;
  /** When the datacenter last reported its gateways. */
  readonly UpdatedAt: string;
  /** This record's `ModifyIndex` in the primary datacenter, which the others replicate it from. */
  readonly PrimaryModifyIndex: number;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex: number;
}

export interface FederationStateResponse {
  /** The requested datacenter's mesh gateways. */
  readonly State: FederationState;
}

export interface FileSystemCertificateConfigEntry {
  /** The kind of config entry, such as `service-defaults`. It determines which other fields the entry has. Required. */
  readonly Kind: string;
  /** The name of the entry, which is unique within its kind. An entry that configures a service or gateway is named after that service or gateway. `proxy-defaults` is always named `global`, and `exported-services` is named `default`. */
  readonly Name: string;
  /** In an `inline-certificate`, the PEM-encoded certificate. In a `file-system-certificate`, the file path on the gateway's machine. Required. */
  readonly Certificate: string;
  /** In an `inline-certificate`, the PEM-encoded private key (at least 2048 bits for RSA). In a `file-system-certificate`, the file path on the gateway's machine. Required. */
  readonly PrivateKey: string;
  /** Up to 64 arbitrary key/value pairs. In `service-defaults`, setting `fail-open` to `true` makes lookups return failing instances when none are healthy. */
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** A hash of the entry's content. The servers compute it on every write and ignore any value you provide. */
  readonly Hash?: number;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex: number;
}

export interface FullCheck {
  /** The name of the node that the check belongs to. */
  readonly Node: string;
  /** The ID of the check, which is unique on its node. */
  readonly CheckID: string;
  /** A human-readable name for the check. */
  readonly Name: string;
  /** The check's result: `passing`, `warning` or `critical`. DNS excludes instances with a critical check. */
  readonly Status: string;
  /** Free-form notes, such as what the check tests. Informational only. */
  readonly Notes: string;
  /** The output from the check's last run, such as the service's response or an error. While the check keeps passing, its output is synced to the catalog only once per `check_update_interval`. */
  readonly Output: string;
  /** The ID of the service instance being checked. If empty, this is a node check, which affects every instance on the node. */
  readonly ServiceID: string;
  /** The name of the service being checked, copied from the instance. Empty for node checks. */
  readonly ServiceName: string;
  /** The tags copied from the instance being checked. */
  readonly ServiceTags: readonly string[] | null;
  /** The check type: `http`, `tcp`, `udp`, `grpc`, `h2ping`, `ttl`, `script`, `docker`, `os_service`, `alias`, `maintenance` or `session`. Empty for `serfHealth`, which reports whether the node's agent is alive. */
  readonly Type: string;
  /** The proxy port that the agent runs this check through if `Expose.Checks` is set, otherwise 0. */
  readonly ExposedPort: number;
  /** Always empty in this response, because the agent doesn't expose its check definitions. Included for client compatibility. */
  readonly Definition: FullCheckDefinition;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex: number;
}

export interface FullCheckDefinition {
  /** Always empty in this response, because the agent doesn't expose its check definitions. Included for client compatibility. */
  readonly Interval: string;
  /** Always empty in this response, because the agent doesn't expose its check definitions. Included for client compatibility. */
  readonly Timeout: string;
  /** Always empty in this response, because the agent doesn't expose its check definitions. Included for client compatibility. */
  readonly DeregisterCriticalServiceAfter: string;
  /** Always empty in this response, because the agent doesn't expose its check definitions. Included for client compatibility. */
  readonly HTTP: string;
  /** Always empty in this response, because the agent doesn't expose its check definitions. Included for client compatibility. */
  readonly Header: Readonly<Record<string, readonly string[] | null>> | null;
  /** Always empty in this response, because the agent doesn't expose its check definitions. Included for client compatibility. */
  readonly Method: string;
  /** Always empty in this response, because the agent doesn't expose its check definitions. Included for client compatibility. */
  readonly Body: string;
  /** Always empty in this response, because the agent doesn't expose its check definitions. Included for client compatibility. */
  readonly TLSSkipVerify: boolean;
  /** Always empty in this response, because the agent doesn't expose its check definitions. Included for client compatibility. */
  readonly TCP: string;
  /** Always empty in this response, because the agent doesn't expose its check definitions. Included for client compatibility. */
  readonly TLSServerName: string;
  /** Always empty in this response, because the agent doesn't expose its check definitions. Included for client compatibility. */
  readonly TCPUseTLS: boolean;
  /** Always empty in this response, because the agent doesn't expose its check definitions. Included for client compatibility. */
  readonly UDP: string;
  /** Always empty in this response, because the agent doesn't expose its check definitions. Included for client compatibility. */
  readonly GRPC: string;
  /** Always empty in this response, because the agent doesn't expose its check definitions. Included for client compatibility. */
  readonly GRPCUseTLS: boolean;
  /** Always empty in this response, because the agent doesn't expose its check definitions. Included for client compatibility. */
  readonly OSService: string;
}

export interface GatewayConfig {
  /** The number of services behind this gateway. */
  readonly AssociatedServiceCount?: number;
}

export interface GatewayService {
  /** The gateway whose config entry lists the service. */
  readonly Gateway: ServiceName;
  /** The service to which the gateway forwards connections. */
  readonly Service: ServiceName;
  /** The kind of gateway, such as `ingress-gateway` or `terminating-gateway`. */
  readonly GatewayKind: string;
  /** The port on which an ingress gateway listens for this service. */
  readonly Port?: number;
  /** The protocol of the ingress gateway's listener: `tcp`, `http`, `http2` or `grpc`. */
  readonly Protocol?: string;
  /** The hostnames that an ingress gateway routes to this service. */
  readonly Hosts?: readonly string[] | null;
  /** The path to a PEM file on the terminating gateway's machine containing the CAs used to verify the service's certificate. If set, the gateway connects to the service over TLS. */
  readonly CAFile?: string;
  /** The path to a PEM file on the terminating gateway's machine containing the client certificate that the gateway presents to the service. Requires `KeyFile` and `CAFile`. */
  readonly CertFile?: string;
  /** The path to a PEM file on the terminating gateway's machine containing the private key for `CertFile`. */
  readonly KeyFile?: string;
  /** The server name that the terminating gateway sends in its TLS handshake with the service. */
  readonly SNI?: string;
  /** True if the gateway's config entry matches the service with `*` rather than by name. */
  readonly FromWildcard?: boolean;
  /** `service` for a service in the catalog, `destination` for addresses outside the catalog defined in `service-defaults`, or empty if neither exists yet. */
  readonly ServiceKind?: string;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex: number;
}

export interface GatewayServiceTLSConfig {
  /** Makes the gateway fetch its certificate from an Envoy secret discovery service (SDS) server. */
  readonly SDS?: GatewayTLSSDSConfig | null;
}

export interface GatewayTLSConfig {
  /** If true, the gateway serves TLS, using a certificate from the mesh CA unless another is configured. Default: false. */
  readonly Enabled: boolean;
  /** Makes the gateway fetch its certificate from an Envoy secret discovery service (SDS) server. */
  readonly SDS?: GatewayTLSSDSConfig | null;
  /** The minimum TLS version: `TLSv1_0`, `TLSv1_1`, `TLSv1_2`, `TLSv1_3`, or `TLS_AUTO` (the default), which leaves the choice to Envoy. */
  readonly TLSMinVersion?: string;
  /** The maximum TLS version: `TLSv1_0`, `TLSv1_1`, `TLSv1_2`, `TLSv1_3`, or `TLS_AUTO` (the default), which leaves the choice to Envoy. */
  readonly TLSMaxVersion?: string;
  /** The allowed cipher suites for TLS 1.2 and older, such as `TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256`. If unset, Envoy's defaults apply. */
  readonly CipherSuites?: readonly string[] | null;
}

export interface GatewayTLSSDSConfig {
  /** The name of the Envoy cluster for the SDS server. Define it in `envoy_extra_static_clusters_json` before Envoy starts. */
  readonly ClusterName?: string;
  /** The name of the certificate that the gateway requests from the SDS server. */
  readonly CertResource?: string;
}

export interface GaugeValue {
  /** The metric name, including the `telemetry.metrics_prefix` prefix. */
  readonly Name: string;
  /** The gauge's latest value, in the metric's unit. */
  readonly Value: number;
  /** The name/value labels that identify this series within the metric. */
  readonly Labels: Readonly<Record<string, string>> | null;
}

export interface HTTPFilters {
  /** Request header modifications. If several modify the same header, the last one wins. */
  readonly Headers: readonly HTTPHeaderFilter[] | null;
  /** Rewrites the request path before forwarding. */
  readonly URLRewrite: URLRewrite | null;
  /** Which failed requests the gateway retries, and how many times. */
  readonly RetryFilter?: RetryFilter | null;
  /** Limits how long a request can take. */
  readonly TimeoutFilter?: TimeoutFilter | null;
  /** Not supported: API gateways can't verify JSON Web Tokens. An entry that sets this block is rejected. */
  readonly JWT?: Readonly<Record<string, unknown>> | null;
  /** Not supported: API gateways can't use external authorization. An entry that sets this block is rejected. */
  readonly ExtAuthz?: Readonly<Record<string, unknown>> | null;
  /** Not supported: API gateways can't use external processing. An entry that sets this list is rejected. */
  readonly ExtProc?: readonly (Readonly<Record<string, unknown>> | null)[] | null;
}

export interface HTTPHeaderFilter {
  /** Headers to add, as name/value pairs. If a header already exists, the value is appended. */
  readonly Add: Readonly<Record<string, string>> | null;
  /** The names of the headers to remove. */
  readonly Remove: readonly string[] | null;
  /** Headers to set, as name/value pairs. Any existing values are replaced. */
  readonly Set: Readonly<Record<string, string>> | null;
}

export interface HTTPHeaderMatch {
  /** How the value is compared: `exact`, `regex`, or `present` for any value. Headers also support `prefix` and `suffix`. Required. */
  readonly Match: string;
  /** The name of the header or query parameter to test. Required. */
  readonly Name: string;
  /** The string or regular expression to compare against. */
  readonly Value: string;
  /** If true, negates the condition. Default: false. */
  readonly Invert?: boolean;
}

export interface HTTPHeaderModifiers {
  /** Headers to add, as name/value pairs. If a header already exists, the value is appended. */
  readonly Add?: Readonly<Record<string, string>> | null;
  /** Headers to set, as name/value pairs. Any existing values are replaced. */
  readonly Set?: Readonly<Record<string, string>> | null;
  /** The names of the headers to remove. */
  readonly Remove?: readonly string[] | null;
}

export interface HTTPMatch {
  /** Request header conditions, all of which must match. */
  readonly Headers: readonly HTTPHeaderMatch[] | null;
  /** The HTTP method to match, such as `GET`. Default: any method. */
  readonly Method: string;
  /** The condition that the request path must meet. Default: any path. */
  readonly Path: HTTPPathMatch;
  /** Query parameter conditions, all of which must match. */
  readonly Query: readonly HTTPQueryMatch[] | null;
}

export interface HTTPPathMatch {
  /** How the path is compared: `exact`, `prefix` or `regex`. If empty, every path matches. */
  readonly Match: string;
  /** The path or prefix, which starts with `/`, or the regular expression (RE2). */
  readonly Value: string;
}

export interface HTTPQueryMatch {
  /** How the value is compared: `exact`, `regex`, or `present` for any value. Headers also support `prefix` and `suffix`. Required. */
  readonly Match: string;
  /** The name of the header or query parameter to test. Required. */
  readonly Name: string;
  /** The string or regular expression to compare against. */
  readonly Value: string;
}

export interface HTTPResponseFilters {
  /** Response header modifications. If several modify the same header, the last one wins. */
  readonly Headers: readonly HTTPHeaderFilter[] | null;
}

export interface HTTPRouteConfigEntry {
  /** The kind of config entry, such as `service-defaults`. It determines which other fields the entry has. Required. */
  readonly Kind: string;
  /** The name of the entry, which is unique within its kind. An entry that configures a service or gateway is named after that service or gateway. `proxy-defaults` is always named `global`, and `exported-services` is named `default`. */
  readonly Name: string;
  /** The API gateways or individual listeners that the route attaches to. */
  readonly Parents: readonly ResourceReference[] | null;
  /** The rules that route requests to services. If several match, the longest path wins. Ties go to the rule with the most header conditions, then the most query parameter conditions. */
  readonly Rules: readonly HTTPRouteRule[] | null;
  /** The hostnames that the route applies to, without wildcards. Default: the listener's `Hostname`. */
  readonly Hostnames: readonly string[] | null;
  /** Whether the entry is accepted and in use and, if not, why. Set by the leader and ignored in writes. */
  readonly Status: Status;
  /** Up to 64 arbitrary key/value pairs. In `service-defaults`, setting `fail-open` to `true` makes lookups return failing instances when none are healthy. */
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** A hash of the entry's content. The servers compute it on every write and ignore any value you provide. */
  readonly Hash?: number;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex: number;
}

export interface HTTPRouteRule {
  /** Request modifications, retries and timeouts. A service's filters take precedence over its rule's filters. */
  readonly Filters: HTTPFilters;
  /** Modifications to apply to responses before returning them to the client. */
  readonly ResponseFilters?: HTTPResponseFilters | null;
  /** The rule applies to requests that meet any of these conditions. If empty, it applies to all requests. */
  readonly Matches: readonly HTTPMatch[] | null;
  /** The services to split matching requests across, by weight. If empty, the gateway responds with 503. */
  readonly Services: readonly HTTPService[] | null;
}

export interface HTTPService {
  /** The name of the mesh service that receives the traffic. */
  readonly Name: string;
  /** This service's share of the rule's requests, relative to the other services' weights. The default and minimum is 1. */
  readonly Weight: number;
  /** Request modifications, retries and timeouts. A service's filters take precedence over its rule's filters. */
  readonly Filters: HTTPFilters;
  /** Modifications to apply to responses before returning them to the client. */
  readonly ResponseFilters?: HTTPResponseFilters | null;
  /** The SDS certificate that the gateway presents to this service's clients. */
  readonly TLS?: GatewayServiceTLSConfig | null;
  /** Limits on the connections and requests that the gateway sends to this service. */
  readonly Limits?: APIGatewayLimits | null;
}

export interface HashPolicy {
  /** The kind of value to hash: `header`, `cookie` or `query_parameter`. Can't be combined with `SourceIP`. */
  readonly Field?: string;
  /** The name of the header, cookie or query parameter whose value is hashed. Required with `Field`. */
  readonly FieldValue?: string;
  /** Makes the proxy generate the cookie if it's missing from a request. Valid only when `Field` is `cookie`. */
  readonly CookieConfig?: CookieConfig | null;
  /** If true, hashes the caller's IP address. Default: false. */
  readonly SourceIP?: boolean;
  /** If true, skips the remaining hash policies once this one produces a hash. Default: false. */
  readonly Terminal?: boolean;
}

export interface HealthCheck {
  /** The name of the node that the check belongs to. */
  readonly Node: string;
  /** The ID of the check, which is unique on its node. */
  readonly CheckID: string;
  /** A human-readable name for the check. */
  readonly Name: string;
  /** The check's result: `passing`, `warning` or `critical`. DNS excludes instances with a critical check. */
  readonly Status: string;
  /** Free-form notes, such as what the check tests. Informational only. */
  readonly Notes: string;
  /** The output from the check's last run, such as the service's response or an error. While the check keeps passing, its output is synced to the catalog only once per `check_update_interval`. */
  readonly Output: string;
  /** The ID of the service instance being checked. If empty, this is a node check, which affects every instance on the node. */
  readonly ServiceID: string;
  /** The name of the service being checked, copied from the instance. Empty for node checks. */
  readonly ServiceName: string;
  /** The tags copied from the instance being checked. */
  readonly ServiceTags: readonly string[] | null;
  /** The check type: `http`, `tcp`, `udp`, `grpc`, `h2ping`, `ttl`, `script`, `docker`, `os_service`, `alias`, `maintenance` or `session`. Empty for `serfHealth`, which reports whether the node's agent is alive. */
  readonly Type: string;
  /** How often the check runs, such as `10s`. Informational only. Empty or `0s` if no agent runs the check periodically. */
  readonly Interval: string;
  /** The timeout for each run, such as `5s`. Informational only. Empty or `0s` if the check definition doesn't set one. */
  readonly Timeout: string;
  /** The proxy port that the agent runs this check through if `Expose.Checks` is set, otherwise 0. */
  readonly ExposedPort: number;
  /** How to run a check that was registered directly in the catalog. The servers run it only if the node's `external-node` metadata is `true`. Empty for agent checks. Unless the token can write the check, `***` replaces its header values, body and script arguments, and the credentials and query in its URL. */
  readonly Definition: HealthCheckDefinition;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex: number;
  /** The peer cluster that this record was imported from. Empty or omitted for local records. */
  readonly PeerName?: string;
}

export interface HealthCheckDefinition {
  /** How often to run an external node's check. Default: 30 seconds; the minimum is 1 second. */
  readonly Interval?: string;
  /** Stored but unused. The servers apply their own `check_output_max_size` to external node checks. */
  readonly OutputMaxSize?: number;
  /** How long the check can run before it's marked critical. Default: 10 seconds. */
  readonly Timeout?: string;
  /** If an external node's check stays critical for this long, the servers deregister its service instance. Default: never. */
  readonly DeregisterCriticalServiceAfter?: string;
  /** Makes this an HTTP check, which requests this URL. A status from 200 to 299 is passing, 429 is a warning, and any other result is critical. */
  readonly HTTP?: string;
  /** The headers that an HTTP check sends. Each name maps to a list of values. */
  readonly Header?: Readonly<Record<string, readonly string[] | null>> | null;
  /** The request method for an HTTP check. Default: `GET`. */
  readonly Method?: string;
  /** The body that an HTTP check sends with each request. Default: none. */
  readonly Body?: string;
  /** If true, a TLS check skips verification of the target's certificate. Default: false. */
  readonly TLSSkipVerify?: boolean;
  /** Makes this a TCP check, which connects to this `host:port`. The check passes if the connection is accepted, and is critical otherwise. */
  readonly TCP?: string;
  /** Stored but unused. The servers ignore this field when running HTTP, TCP and gRPC checks for external nodes. To use it, register the check with an agent. */
  readonly ScriptArgs?: readonly string[] | null;
  /** Stored but unused. The servers ignore this field when running HTTP, TCP and gRPC checks for external nodes. To use it, register the check with an agent. */
  readonly DockerContainerID?: string;
  /** Stored but unused. The servers ignore this field when running HTTP, TCP and gRPC checks for external nodes. To use it, register the check with an agent. */
  readonly Shell?: string;
  /** Makes this a gRPC check, which calls the standard gRPC health service at `host:port`, or at `host:port/service` for one service. Only a `SERVING` response passes. */
  readonly GRPC?: string;
  /** If true, a gRPC check connects with TLS. Default: false. */
  readonly GRPCUseTLS?: boolean;
  /** Stored but unused. The servers ignore this field when running HTTP, TCP and gRPC checks for external nodes. To use it, register the check with an agent. */
  readonly AliasNode?: string;
  /** Stored but unused. The servers ignore this field when running HTTP, TCP and gRPC checks for external nodes. To use it, register the check with an agent. */
  readonly AliasService?: string;
  /** Stored but unused. The servers ignore this field when running HTTP, TCP and gRPC checks for external nodes. To use it, register the check with an agent. */
  readonly TTL?: string;
  /** Stored but unused. The servers ignore this field when running HTTP, TCP and gRPC checks for external nodes. To use it, register the check with an agent. */
  readonly TLSServerName?: string;
  /** Stored but unused. The servers ignore this field when running HTTP, TCP and gRPC checks for external nodes. To use it, register the check with an agent. */
  readonly DisableRedirects?: boolean;
  /** Stored but unused. The servers ignore this field when running HTTP, TCP and gRPC checks for external nodes. To use it, register the check with an agent. */
  readonly TCPUseTLS?: boolean;
  /** Stored but unused. The servers ignore this field when running HTTP, TCP and gRPC checks for external nodes. To use it, register the check with an agent. */
  readonly UDP?: string;
  /** Stored but unused. The servers ignore this field when running HTTP, TCP and gRPC checks for external nodes. To use it, register the check with an agent. */
  readonly H2PING?: string;
  /** Stored but unused. The servers ignore this field when running HTTP, TCP and gRPC checks for external nodes. To use it, register the check with an agent. */
  readonly H2PingUseTLS?: boolean;
  /** Stored but unused. The servers ignore this field when running HTTP, TCP and gRPC checks for external nodes. To use it, register the check with an agent. */
  readonly OSService?: string;
  /** For a `session` check, the servers keep the check passing while its node has a session with this name, and critical otherwise. */
  readonly SessionName?: string;
}

export interface HealthCheckDefinitionInput {
  /** How often to run an external node's check. Default: 30 seconds; the minimum is 1 second. */
  readonly Interval?: number | string;
  /** Stored but unused. The servers apply their own `check_output_max_size` to external node checks. */
  readonly OutputMaxSize?: number;
  /** How long the check can run before it's marked critical. Default: 10 seconds. */
  readonly Timeout?: number | string;
  /** If an external node's check stays critical for this long, the servers deregister its service instance. Default: never. */
  readonly DeregisterCriticalServiceAfter?: number | string;
  /** Makes this an HTTP check, which requests this URL. A status from 200 to 299 is passing, 429 is a warning, and any other result is critical. */
  readonly HTTP?: string;
  /** The headers that an HTTP check sends. Each name maps to a list of values. */
  readonly Header?: Readonly<Record<string, readonly string[]>>;
  /** The request method for an HTTP check. Default: `GET`. */
  readonly Method?: string;
  /** The body that an HTTP check sends with each request. Default: none. */
  readonly Body?: string;
  /** If true, a TLS check skips verification of the target's certificate. Default: false. */
  readonly TLSSkipVerify?: boolean;
  /** Makes this a TCP check, which connects to this `host:port`. The check passes if the connection is accepted, and is critical otherwise. */
  readonly TCP?: string;
  /** Stored but unused. The servers ignore this field when running HTTP, TCP and gRPC checks for external nodes. To use it, register the check with an agent. */
  readonly ScriptArgs?: readonly string[];
  /** Stored but unused. The servers ignore this field when running HTTP, TCP and gRPC checks for external nodes. To use it, register the check with an agent. */
  readonly DockerContainerID?: string;
  /** Stored but unused. The servers ignore this field when running HTTP, TCP and gRPC checks for external nodes. To use it, register the check with an agent. */
  readonly Shell?: string;
  /** Makes this a gRPC check, which calls the standard gRPC health service at `host:port`, or at `host:port/service` for one service. Only a `SERVING` response passes. */
  readonly GRPC?: string;
  /** If true, a gRPC check connects with TLS. Default: false. */
  readonly GRPCUseTLS?: boolean;
  /** Stored but unused. The servers ignore this field when running HTTP, TCP and gRPC checks for external nodes. To use it, register the check with an agent. */
  readonly AliasNode?: string;
  /** Stored but unused. The servers ignore this field when running HTTP, TCP and gRPC checks for external nodes. To use it, register the check with an agent. */
  readonly AliasService?: string;
  /** Stored but unused. The servers ignore this field when running HTTP, TCP and gRPC checks for external nodes. To use it, register the check with an agent. */
  readonly TTL?: number | string;
  /** Stored but unused. The servers ignore this field when running HTTP, TCP and gRPC checks for external nodes. To use it, register the check with an agent. */
  readonly TLSServerName?: string;
  /** Stored but unused. The servers ignore this field when running HTTP, TCP and gRPC checks for external nodes. To use it, register the check with an agent. */
  readonly DisableRedirects?: boolean;
  /** Stored but unused. The servers ignore this field when running HTTP, TCP and gRPC checks for external nodes. To use it, register the check with an agent. */
  readonly TCPUseTLS?: boolean;
  /** Stored but unused. The servers ignore this field when running HTTP, TCP and gRPC checks for external nodes. To use it, register the check with an agent. */
  readonly UDP?: string;
  /** Stored but unused. The servers ignore this field when running HTTP, TCP and gRPC checks for external nodes. To use it, register the check with an agent. */
  readonly H2PING?: string;
  /** Stored but unused. The servers ignore this field when running HTTP, TCP and gRPC checks for external nodes. To use it, register the check with an agent. */
  readonly H2PingUseTLS?: boolean;
  /** Stored but unused. The servers ignore this field when running HTTP, TCP and gRPC checks for external nodes. To use it, register the check with an agent. */
  readonly OSService?: string;
  /** For a `session` check, the servers keep the check passing while its node has a session with this name, and critical otherwise. */
  readonly SessionName?: string;
}

export interface HealthCheckInput {
  /** The name of the node that the check belongs to. */
  readonly Node?: string;
  /** The ID of the check, which is unique on its node. */
  readonly CheckID?: string;
  /** A human-readable name for the check. */
  readonly Name?: string;
  /** The check's result: `passing`, `warning` or `critical`. DNS excludes instances with a critical check. */
  readonly Status?: string;
  /** Free-form notes, such as what the check tests. Informational only. */
  readonly Notes?: string;
  /** The output from the check's last run, such as the service's response or an error. While the check keeps passing, its output is synced to the catalog only once per `check_update_interval`. */
  readonly Output?: string;
  /** The ID of the service instance being checked. If empty, this is a node check, which affects every instance on the node. */
  readonly ServiceID?: string;
  /** The name of the service being checked, copied from the instance. Empty for node checks. */
  readonly ServiceName?: string;
  /** The tags copied from the instance being checked. */
  readonly ServiceTags?: readonly string[];
  /** The check type: `http`, `tcp`, `udp`, `grpc`, `h2ping`, `ttl`, `script`, `docker`, `os_service`, `alias`, `maintenance` or `session`. Empty for `serfHealth`, which reports whether the node's agent is alive. */
  readonly Type?: string;
  /** How often the check runs, such as `10s`. Informational only. Empty or `0s` if no agent runs the check periodically. */
  readonly Interval?: string;
  /** The timeout for each run, such as `5s`. Informational only. Empty or `0s` if the check definition doesn't set one. */
  readonly Timeout?: string;
  /** The proxy port that the agent runs this check through if `Expose.Checks` is set, otherwise 0. */
  readonly ExposedPort?: number;
  /** How to run a check that was registered directly in the catalog. The servers run it only if the node's `external-node` metadata is `true`. Empty for agent checks. Unless the token can write the check, `***` replaces its header values, body and script arguments, and the credentials and query in its URL. */
  readonly Definition?: HealthCheckDefinitionInput;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex?: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex?: number;
}

export interface HealthSummary {
  /** The name of the service or check being counted. Omitted for nodes. */
  readonly Name?: string;
  /** The number of nodes, instances or checks that this item counts. */
  readonly Total: number;
  /** How many are passing. Each node or instance is counted under the worst status of its own checks. */
  readonly Passing: number;
  /** How many are in the warning state. */
  readonly Warning: number;
  /** How many are in the critical state. */
  readonly Critical: number;
}

export interface HiddenReaders {
  /** `yes` or `no`, or `unknown` if the server doesn't support this request. */
  readonly Hidden: string;
}

export interface HistoryGap {
  /** The first Raft index whose changes may be missing. */
  readonly FromIndex: number;
  /** The last Raft index whose changes may be missing. */
  readonly ToIndex: number;
  /** When the gap starts, or null if unknown. */
  readonly From: string | null;
  /** When the gap ends, or null if unknown. */
  readonly To: string | null;
  /** The kinds of changes that may be missing, such as `key`. */
  readonly Kinds?: readonly string[] | null;
  /** Why the server has no record of these changes. */
  readonly Reason: string;
}

export interface HistoryPage {
  /** The name of the server that recorded these changes. Empty if that server keeps no history. */
  readonly Server: string;
  /** When this server's history begins. */
  readonly Since: string;
  /** The ranges in which changes may be missing: the time before the history starts, and the gaps within this page. */
  readonly Gaps: readonly HistoryGap[] | null;
  /** The matching changes, newest first. */
  readonly Changes: readonly StateChange[] | null;
  /** The keys that the requests on this page changed, but that `Changes` doesn't list. A request that changed only excluded keys appears only if it was a recursive delete or deleted several keys. Null if the server doesn't count them. */
  readonly Omitted: readonly OmittedKeys[] | null;
  /** Pass this value as the `before` parameter to get the next page. Empty on the last page. */
  readonly Next: string;
}

export interface HistoryPurge {
  /** The names of the servers that have deleted their history. */
  readonly Purged: readonly string[] | null;
  /** The names of the servers that didn't confirm and may still have their history. */
  readonly Missing: readonly string[] | null;
}

export interface ImportedService {
  /** The name of a service that this cluster imports. */
  readonly Service: string;
  /** The name of the peer that exports the service. */
  readonly SourcePeer: string;
}

export interface IndexedCARoots {
  /** The `ID` of the root that new certificates are issued under. */
  readonly ActiveRootID: string;
  /** The domain that identifies this cluster in the SPIFFE URI of each certificate, as `CLUSTER-ID.consul`. */
  readonly TrustDomain: string;
  /** All root certificates that services must trust. There are several during a rotation. */
  readonly Roots: readonly CARoot[] | null;
}

export interface IngressGatewayConfigEntry {
  /** The kind of config entry, such as `service-defaults`. It determines which other fields the entry has. Required. */
  readonly Kind: string;
  /** The name of the entry, which is unique within its kind. An entry that configures a service or gateway is named after that service or gateway. `proxy-defaults` is always named `global`, and `exported-services` is named `default`. */
  readonly Name: string;
  /** TLS settings for all of the gateway's listeners. */
  readonly TLS: GatewayTLSConfig;
  /** The ports on which the gateway accepts traffic from outside the mesh, each with its services. */
  readonly Listeners: readonly IngressListener[] | null;
  /** Default limits for all of the gateway's services. Each service can override them. */
  readonly Defaults?: IngressServiceConfig | null;
  /** Up to 64 arbitrary key/value pairs. In `service-defaults`, setting `fail-open` to `true` makes lookups return failing instances when none are healthy. */
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** A hash of the entry's content. The servers compute it on every write and ignore any value you provide. */
  readonly Hash?: number;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex: number;
}

export interface IngressListener {
  /** The port on which the gateway listens. Each listener needs its own port. */
  readonly Port: number;
  /** The listener's protocol: `tcp` (the default), `http`, `http2` or `grpc`. Its services must use the same protocol. */
  readonly Protocol: string;
  /** This listener's TLS settings, which override the gateway's. They can't disable TLS if the gateway enables it. */
  readonly TLS?: GatewayTLSConfig | null;
  /** The services that the listener forwards to. A `tcp` listener has exactly one; the others select a service by the `Host` header. */
  readonly Services: readonly IngressService[] | null;
}

export interface IngressService {
  /** The service name. On a non-`tcp` listener, `*` matches all services that use the listener's protocol. */
  readonly Name: string;
  /** The `Host` header values that route to this service. A name can start with `*.`. Default: `NAME.ingress.*`. Not allowed for `tcp`, or when the service name is `*`. */
  readonly Hosts: readonly string[] | null;
  /** Gives this service its own certificate. Requires `Hosts`. */
  readonly TLS?: GatewayServiceTLSConfig | null;
  /** Header modifications to apply before the proxy forwards a request. Values can contain Envoy's variables, such as `%DOWNSTREAM_REMOTE_ADDRESS%`. */
  readonly RequestHeaders?: HTTPHeaderModifiers | null;
  /** Header modifications to apply before the proxy returns a response to the caller. */
  readonly ResponseHeaders?: HTTPHeaderModifiers | null;
  /** The maximum number of connections that each proxy opens to the destination's instances. Default: 1024 (set by Envoy). */
  readonly MaxConnections?: number;
  /** The maximum number of HTTP requests that each proxy queues while waiting for a connection to the destination. Additional requests fail. Default: 1024 (set by Envoy). */
  readonly MaxPendingRequests?: number;
  /** The maximum number of in-flight HTTP requests from each proxy to the destination. Additional requests fail. Default: 1024 (set by Envoy). */
  readonly MaxConcurrentRequests?: number;
  /** Controls when a proxy temporarily ejects an instance after failed requests (outlier detection). */
  readonly PassiveHealthCheck?: PassiveHealthCheck | null;
  /** Arbitrary key/value pairs. Informational only. */
  readonly Meta?: Readonly<Record<string, string>> | null;
}

export interface IngressServiceConfig {
  /** The maximum number of connections that each proxy opens to the destination's instances. Default: 1024 (set by Envoy). */
  readonly MaxConnections: number;
  /** The maximum number of HTTP requests that each proxy queues while waiting for a connection to the destination. Additional requests fail. Default: 1024 (set by Envoy). */
  readonly MaxPendingRequests: number;
  /** The maximum number of in-flight HTTP requests from each proxy to the destination. Additional requests fail. Default: 1024 (set by Envoy). */
  readonly MaxConcurrentRequests: number;
  /** Controls when a proxy temporarily ejects an instance after failed requests (outlier detection). */
  readonly PassiveHealthCheck?: PassiveHealthCheck | null;
}

export interface InlineCertificateConfigEntry {
  /** The kind of config entry, such as `service-defaults`. It determines which other fields the entry has. Required. */
  readonly Kind: string;
  /** The name of the entry, which is unique within its kind. An entry that configures a service or gateway is named after that service or gateway. `proxy-defaults` is always named `global`, and `exported-services` is named `default`. */
  readonly Name: string;
  /** In an `inline-certificate`, the PEM-encoded certificate. In a `file-system-certificate`, the file path on the gateway's machine. Required. */
  readonly Certificate: string;
  /** In an `inline-certificate`, the PEM-encoded private key (at least 2048 bits for RSA). In a `file-system-certificate`, the file path on the gateway's machine. Required. */
  readonly PrivateKey: string;
  /** Up to 64 arbitrary key/value pairs. In `service-defaults`, setting `fail-open` to `true` makes lookups return failing instances when none are healthy. */
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** A hash of the entry's content. The servers compute it on every write and ignore any value you provide. */
  readonly Hash?: number;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex: number;
}

export interface InstancesInDns {
  /** The instances that the same request returns without `explain`. */
  readonly Instances: readonly CheckServiceNode[] | null;
  /** The service's other instances, each with the reasons it was excluded. */
  readonly Excluded: readonly ExcludedInstance[] | null;
  /** The nodes hosting these instances whose agents can't update the catalog, so their health may be stale. Reported only for the agent's own datacenter. */
  readonly Unsynced?: readonly UnsyncedNode[] | null;
  /** True if no instance is healthy, and failing instances are returned because the service is configured to fail open. */
  readonly FailOpen?: boolean;
  /** A description of the maximum number of addresses in a DNS response and the settings that determine it. */
  readonly Limit: string;
}

export interface Intention {
  /** When the intention was created. Meaningful only for intentions with an `ID`. */
  readonly CreatedAt?: string;
  /** When the intention was last changed. Meaningful only for intentions with an `ID`. */
  readonly UpdatedAt?: string;
  /** The intention's UUID. Only intentions created with `POST /v1/connect/intentions` have one. */
  readonly ID?: string;
  /** A human-readable explanation of why the intention exists. */
  readonly Description?: string;
  /** Rollcall has no namespaces, so this field must be empty or `default`. */
  readonly SourceNS: string;
  /** The name of the service that opens the connections, or `*` for all services. */
  readonly SourceName: string;
  /** Rollcall has no namespaces, so this field must be empty or `default`. */
  readonly DestinationNS: string;
  /** The name of the service that receives the connections, or `*` for all services. */
  readonly DestinationName: string;
  /** Rollcall has no admin partitions, so this field must be empty or `default`. */
  readonly SourcePartition?: string;
  /** Rollcall has no admin partitions, so this field must be empty or `default`. */
  readonly DestinationPartition?: string;
  /** The peer cluster where the calling service runs. Omitted for services in this cluster. */
  readonly SourcePeer?: string;
  /** Rollcall has no sameness groups, so this field must be empty. */
  readonly SourceSamenessGroup?: string;
  /** The source type. Always `consul`, meaning a service in the catalog. */
  readonly SourceType: string;
  /** Whether to `allow` or `deny` all connections from the source. Set either this field or `Permissions`. */
  readonly Action?: string;
  /** Per-request HTTP rules, used instead of `Action`. The first matching rule wins. If none match, the default intention policy applies. */
  readonly Permissions?: readonly IntentionPermission[] | null;
  /** Requires a valid JSON Web Token on every allowed request. Only Envoy verifies tokens, and only for HTTP services. */
  readonly JWT?: IntentionJWTRequirement | null;
  /** Has no effect. Stored for compatibility with early Consul clients. */
  readonly DefaultAddr?: string;
  /** Has no effect. Stored for compatibility with early Consul clients. */
  readonly DefaultPort?: number;
  /** Arbitrary key/value pairs. Informational only. */
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** The intention's precedence, computed by the servers. Exact names rank higher than `*`. If several intentions match a connection, the highest precedence wins. */
  readonly Precedence: number;
  /** A hash of the intention's content, which the servers compute. */
  readonly Hash?: string | null;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex: number;
}

export interface IntentionCreateResponse {
  /** The new intention's UUID, used to read, update or delete it. */
  readonly ID: string;
}

export interface IntentionHTTPHeaderPermission {
  /** The name of the header to test. */
  readonly Name: string;
  /** If true, matches any value, as long as one is present in the request. */
  readonly Present?: boolean;
  /** Matches if the value equals this string. */
  readonly Exact?: string;
  /** Matches if the value starts with this string. */
  readonly Prefix?: string;
  /** Matches if the value ends with this string. */
  readonly Suffix?: string;
  /** Matches if the value contains this string. */
  readonly Contains?: string;
  /** Matches the whole value against this regular expression (RE2). */
  readonly Regex?: string;
  /** If true, negates the condition. Default: false. */
  readonly Invert?: boolean;
  /** If true, the comparison is case-insensitive. Can't be combined with `Present` or `Regex`. */
  readonly IgnoreCase?: boolean;
}

export interface IntentionHTTPHeaderPermissionInput {
  /** The name of the header to test. */
  readonly Name?: string;
  /** If true, matches any value, as long as one is present in the request. */
  readonly Present?: boolean;
  /** Matches if the value equals this string. */
  readonly Exact?: string;
  /** Matches if the value starts with this string. */
  readonly Prefix?: string;
  /** Matches if the value ends with this string. */
  readonly Suffix?: string;
  /** Matches if the value contains this string. */
  readonly Contains?: string;
  /** Matches the whole value against this regular expression (RE2). */
  readonly Regex?: string;
  /** If true, negates the condition. Default: false. */
  readonly Invert?: boolean;
  /** If true, the comparison is case-insensitive. Can't be combined with `Present` or `Regex`. */
  readonly IgnoreCase?: boolean;
}

export interface IntentionHTTPPermission {
  /** Matches a request whose path equals this string. Set at most one of `PathExact`, `PathPrefix` and `PathRegex`. */
  readonly PathExact?: string;
  /** Matches a request whose path starts with this string, such as `/admin`. */
  readonly PathPrefix?: string;
  /** Matches a request whose whole path matches this regular expression (RE2). */
  readonly PathRegex?: string;
  /** Request header conditions, all of which must match. */
  readonly Header?: readonly IntentionHTTPHeaderPermission[] | null;
  /** Matches a request with one of these HTTP methods, such as `GET`. Default: all methods. */
  readonly Methods?: readonly string[] | null;
}

export interface IntentionHTTPPermissionInput {
  /** Matches a request whose path equals this string. Set at most one of `PathExact`, `PathPrefix` and `PathRegex`. */
  readonly PathExact?: string;
  /** Matches a request whose path starts with this string, such as `/admin`. */
  readonly PathPrefix?: string;
  /** Matches a request whose whole path matches this regular expression (RE2). */
  readonly PathRegex?: string;
  /** Request header conditions, all of which must match. */
  readonly Header?: readonly IntentionHTTPHeaderPermissionInput[];
  /** Matches a request with one of these HTTP methods, such as `GET`. Default: all methods. */
  readonly Methods?: readonly string[];
}

export interface IntentionInput {
  /** When the intention was created. Meaningful only for intentions with an `ID`. */
  readonly CreatedAt?: string;
  /** When the intention was last changed. Meaningful only for intentions with an `ID`. */
  readonly UpdatedAt?: string;
  /** The intention's UUID. Only intentions created with `POST /v1/connect/intentions` have one. */
  readonly ID?: string;
  /** A human-readable explanation of why the intention exists. */
  readonly Description?: string;
  /** Rollcall has no namespaces, so this field must be empty or `default`. */
  readonly SourceNS?: string;
  /** The name of the service that opens the connections, or `*` for all services. */
  readonly SourceName?: string;
  /** Rollcall has no namespaces, so this field must be empty or `default`. */
  readonly DestinationNS?: string;
  /** The name of the service that receives the connections, or `*` for all services. */
  readonly DestinationName?: string;
  /** Rollcall has no admin partitions, so this field must be empty or `default`. */
  readonly SourcePartition?: string;
  /** Rollcall has no admin partitions, so this field must be empty or `default`. */
  readonly DestinationPartition?: string;
  /** The peer cluster where the calling service runs. Omitted for services in this cluster. */
  readonly SourcePeer?: string;
  /** Rollcall has no sameness groups, so this field must be empty. */
  readonly SourceSamenessGroup?: string;
  /** The source type. Always `consul`, meaning a service in the catalog. */
  readonly SourceType?: string;
  /** Whether to `allow` or `deny` all connections from the source. Set either this field or `Permissions`. */
  readonly Action?: string;
  /** Per-request HTTP rules, used instead of `Action`. The first matching rule wins. If none match, the default intention policy applies. */
  readonly Permissions?: readonly IntentionPermissionInput[];
  /** Requires a valid JSON Web Token on every allowed request. Only Envoy verifies tokens, and only for HTTP services. */
  readonly JWT?: IntentionJWTRequirementInput;
  /** Has no effect. Stored for compatibility with early Consul clients. */
  readonly DefaultAddr?: string;
  /** Has no effect. Stored for compatibility with early Consul clients. */
  readonly DefaultPort?: number;
  /** Arbitrary key/value pairs. Informational only. */
  readonly Meta?: Readonly<Record<string, string>>;
  /** The intention's precedence, computed by the servers. Exact names rank higher than `*`. If several intentions match a connection, the highest precedence wins. */
  readonly Precedence?: number;
  /** A hash of the intention's content, which the servers compute. */
  readonly Hash?: string;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex?: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex?: number;
}

export interface IntentionJWTClaimVerification {
  /** The path to the claim in the token's payload, such as `["perms", "role"]` for a nested claim. */
  readonly Path?: readonly string[] | null;
  /** The string that the claim must equal. */
  readonly Value?: string;
}

export interface IntentionJWTClaimVerificationInput {
  /** The path to the claim in the token's payload, such as `["perms", "role"]` for a nested claim. */
  readonly Path?: readonly string[];
  /** The string that the claim must equal. */
  readonly Value?: string;
}

export interface IntentionJWTProvider {
  /** The name of the `jwt-provider` config entry that describes the issuer. */
  readonly Name?: string;
  /** The claims and values that the token must contain. */
  readonly VerifyClaims?: readonly IntentionJWTClaimVerification[] | null;
}

export interface IntentionJWTProviderInput {
  /** The name of the `jwt-provider` config entry that describes the issuer. */
  readonly Name?: string;
  /** The claims and values that the token must contain. */
  readonly VerifyClaims?: readonly IntentionJWTClaimVerificationInput[];
}

export interface IntentionJWTRequirement {
  /** The accepted token issuers. A request needs a valid token from one of them. */
  readonly Providers?: readonly IntentionJWTProvider[] | null;
}

export interface IntentionJWTRequirementInput {
  /** The accepted token issuers. A request needs a valid token from one of them. */
  readonly Providers?: readonly IntentionJWTProviderInput[];
}

export interface IntentionPermission {
  /** Whether to `allow` or `deny` matching requests. Required. */
  readonly Action: string;
  /** Path, header and method conditions, all of which must match. */
  readonly HTTP?: IntentionHTTPPermission | null;
  /** Requires a valid JSON Web Token on every allowed request. Only Envoy verifies tokens, and only for HTTP services. */
  readonly JWT?: IntentionJWTRequirement | null;
}

export interface IntentionPermissionInput {
  /** Whether to `allow` or `deny` matching requests. Required. */
  readonly Action?: string;
  /** Path, header and method conditions, all of which must match. */
  readonly HTTP?: IntentionHTTPPermissionInput;
  /** Requires a valid JSON Web Token on every allowed request. Only Envoy verifies tokens, and only for HTTP services. */
  readonly JWT?: IntentionJWTRequirementInput;
}

export interface IntentionQueryCheckResponse {
  /** True if the source is allowed to connect to the destination. False if the matching intention has `Permissions`, because those are evaluated per request. */
  readonly Allowed: boolean;
}

export interface IssuedCert {
  /** The serial number of the certificate, in hexadecimal. */
  readonly SerialNumber: string;
  /** The PEM-encoded certificate, followed by its intermediates. */
  readonly CertPEM: string;
  /** The certificate's PEM-encoded private key. The agent generates the key and never sends it to the servers. */
  readonly PrivateKeyPEM?: string;
  /** The name of the service that the certificate identifies. */
  readonly Service?: string;
  /** The SPIFFE URI that identifies the service. */
  readonly ServiceURI?: string;
  /** The node name, if the certificate identifies an agent. */
  readonly Agent?: string;
  /** The SPIFFE URI in the certificate, if it identifies an agent. */
  readonly AgentURI?: string;
  /** The SPIFFE URI in the certificate, if it identifies a server. */
  readonly ServerURI?: string;
  /** `mesh-gateway` if the certificate identifies a mesh gateway. */
  readonly Kind?: string;
  /** The SPIFFE URI in the certificate, if it identifies a mesh gateway. */
  readonly KindURI?: string;
  /** When the certificate becomes valid. */
  readonly ValidAfter: string;
  /** When the certificate expires. The agent renews it before then. */
  readonly ValidBefore: string;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex: number;
}

export interface JSONWebKeySet {
  /** A key set provided inline or in a file. Set either this block or `Remote`. */
  readonly Local?: LocalJWKS | null;
  /** A key set that each proxy fetches from a server. */
  readonly Remote?: RemoteJWKS | null;
}

export interface JWKSCluster {
  /** How Envoy resolves the key server's address: `STRICT_DNS` (the default), `LOGICAL_DNS`, or `STATIC` for an IP address. With `EDS` or `ORIGINAL_DST`, the provider rejects all tokens. */
  readonly DiscoveryType?: string;
  /** How Envoy verifies the key server's certificate. If omitted, Envoy accepts any certificate. */
  readonly TLSCertificates?: JWKSTLSCertificate | null;
  /** The timeout for connecting to the key server. Default: 5 seconds. */
  readonly ConnectTimeout?: number;
}

export interface JWKSRetryPolicy {
  /** How many times Envoy retries a failed key set fetch. Default: 0. */
  readonly NumRetries?: number;
  /** The delay between retries, which increases with each failure. */
  readonly RetryPolicyBackOff?: RetryPolicyBackOff | null;
}

export interface JWKSTLSCertProviderInstance {
  /** Stored but unused, because Envoy does not implement certificate provider instances. */
  readonly InstanceName?: string;
  /** Stored but unused, because Envoy does not implement certificate provider instances. */
  readonly CertificateName?: string;
}

export interface JWKSTLSCertTrustedCA {
  /** The path to a PEM file of CA certificates on each proxy's machine. */
  readonly Filename?: string;
  /** The name of a variable in Envoy's environment that contains PEM-encoded CA certificates. */
  readonly EnvironmentVariable?: string;
  /** The CA certificates in PEM format. */
  readonly InlineString?: string;
  /** The CA certificates in PEM format, encoded as Base64. */
  readonly InlineBytes?: string | null;
}

export interface JWKSTLSCertificate {
  /** Envoy doesn't implement this block, so a provider that sets it rejects all tokens. Use `TrustedCA` instead. */
  readonly CaCertificateProviderInstance?: JWKSTLSCertProviderInstance | null;
  /** The CAs used to verify the key server's certificate. Set exactly one of the fields in this block. */
  readonly TrustedCA?: JWKSTLSCertTrustedCA | null;
}

export interface JWTCacheConfig {
  /** The number of verified tokens to cache. Default: 0, which disables the cache. */
  readonly Size?: number;
}

export interface JWTForwardingConfig {
  /** The header that carries the Base64URL-encoded payload to the service. Required. */
  readonly HeaderName?: string;
  /** If true, the encoded payload includes Base64 padding (`=`). Default: false. */
  readonly PadForwardPayloadHeader: boolean;
}

export interface JWTLocation {
  /** Reads the token from a header. Each location sets exactly one of `Header`, `QueryParam` and `Cookie`. */
  readonly Header?: JWTLocationHeader | null;
  /** Reads the token from a query parameter. */
  readonly QueryParam?: JWTLocationQueryParam | null;
  /** Reads the token from a cookie. */
  readonly Cookie?: JWTLocationCookie | null;
}

export interface JWTLocationCookie {
  /** The name of the cookie that contains the token. Required. */
  readonly Name?: string;
}

export interface JWTLocationHeader {
  /** The name of the header that contains the token. Required. */
  readonly Name?: string;
  /** The text that precedes the token in the header, such as `Bearer` and a space. */
  readonly ValuePrefix?: string;
  /** If true, forwards the token's header to the service. By default, Envoy removes it. The setting on the last header location applies to all of them. */
  readonly Forward?: boolean;
}

export interface JWTLocationQueryParam {
  /** The name of the query parameter that contains the token. Required. */
  readonly Name?: string;
}

export interface JWTProviderConfigEntry {
  /** The kind of config entry, such as `service-defaults`. It determines which other fields the entry has. Required. */
  readonly Kind: string;
  /** The name that intentions use to reference this provider. Required. */
  readonly Name?: string;
  /** The public keys that proxies use to verify token signatures. Required. */
  readonly JSONWebKeySet?: JSONWebKeySet | null;
  /** The required value of the token's `iss` claim. Default: any issuer. */
  readonly Issuer?: string;
  /** The token's `aud` claim must contain one of these values. Default: any audience. */
  readonly Audiences?: readonly string[] | null;
  /** Where proxies look for the token in a request. Default: the `Authorization: Bearer` header and the `access_token` query parameter. */
  readonly Locations?: readonly (JWTLocation | null)[] | null;
  /** Forwards a verified token's payload to the service in a header. */
  readonly Forwarding?: JWTForwardingConfig | null;
  /** The clock skew to tolerate when validating a token's timestamps, in seconds. Default: 30. */
  readonly ClockSkewSeconds?: number;
  /** Makes Envoy cache verified tokens instead of verifying them on every request. */
  readonly CacheConfig?: JWTCacheConfig | null;
  /** Up to 64 arbitrary key/value pairs. In `service-defaults`, setting `fail-open` to `true` makes lookups return failing instances when none are healthy. */
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** A hash of the entry's content. The servers compute it on every write and ignore any value you provide. */
  readonly Hash?: number;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex: number;
}

export interface KVTxnOp {
  /** The operation to perform. `set`, `cas`, `lock` and `unlock` write the key. `get`, `get-or-empty` and `get-tree` read keys. `delete`, `delete-cas` and `delete-tree` remove them. `check-index`, `check-session` and `check-not-exists` fail the transaction unless their condition holds. So does `check-not-expiring`, which works only in read-only transactions. */
  readonly Verb?: string;
  /** The name of the key, such as `app/config/port`. Slashes are ordinary characters that clients use to group keys. For `get-tree` and `delete-tree`, it is a prefix. */
  readonly Key?: string;
  /** The key's value, as Base64-encoded bytes. Null if the value is empty. */
  readonly Value?: string;
  /** An unsigned 64-bit integer stored with the key for the client's own use. Default: 0. */
  readonly Flags?: number;
  /** The `ModifyIndex` that the key must have for `cas`, `delete-cas` and `check-index`. With `cas`, 0 means that the key must not exist. */
  readonly Index?: number;
  /** The ID of the session for `lock`, `unlock` and `check-session`. */
  readonly Session?: string;
  /** For `set` and `cas`, when the key expires, in milliseconds since 1970. By default, it doesn't expire. Not available in Consul. */
  readonly ExpiresAt?: number;
  /** Rollcall has no namespaces, so this field must be empty or `default`. */
  readonly Namespace?: string;
  /** Rollcall has no admin partitions, so this field must be empty or `default`. */
  readonly Partition?: string;
}

export interface KeyVersion {
  /** The Raft index of the write that created this version. */
  readonly Index: number;
  /** The time of the write, or null if unknown. */
  readonly Time: string | null;
  /** True if this write deleted the key. */
  readonly IsDeleted?: boolean;
  /** An unsigned 64-bit integer stored with the key for the client's own use. Default: 0. */
  readonly Flags: number;
  /** The key's value, as Base64-encoded bytes. Null if the value is empty. */
  readonly Value: string | null;
  /** When the key expires, in milliseconds since 1970. Omitted if the key doesn't expire. */
  readonly ExpiresAt?: number;
  /** True if the list ends here because the earlier values were replaced before your policy was created or last edited. A token with `acl:write` can read them. */
  readonly HasWithheldEarlier?: boolean;
}

export interface KeyringArgs {
  /** The gossip encryption key: 16, 24 or 32 bytes in Base64, as generated by `rollcall keygen`. */
  readonly Key?: string;
}

export interface KeyringResponse {
  /** True for the WAN pool, which connects servers across datacenters. False for a datacenter's LAN pool. */
  readonly WAN: boolean;
  /** The name of the datacenter that reports this gossip pool. */
  readonly Datacenter: string;
  /** Rollcall has no network segments, so agents leave this field empty. */
  readonly Segment: string;
  /** Errors and messages from individual members, keyed by node name. */
  readonly Messages?: Readonly<Record<string, string>> | null;
  /** For each key, the number of members that have it installed and can decrypt with it. */
  readonly Keys: Readonly<Record<string, number>> | null;
  /** For each key, the number of members that encrypt with it. */
  readonly PrimaryKeys: Readonly<Record<string, number>> | null;
  /** The number of members in the pool. A key is installed everywhere if its count equals this number. */
  readonly NumNodes: number;
}

export interface KvReplicationState {
  /** What is replicated from the other datacenter: `keys`, `config entries` or `intentions`. */
  readonly Type: string;
  /** The replicated key prefix. Empty for other types. */
  readonly Prefix: string;
  /** The datacenter that records are replicated from. */
  readonly From: string;
  /** True if clients can write to the replicated keys in this datacenter. Replication eventually overwrites those changes. */
  readonly Writable: boolean;
  /** The source datacenter's Raft index up to which all changes have been replicated. */
  readonly Index: number;
  /** The number of records that replication has set or deleted since this server became the leader. */
  readonly Written: number;
  /** The time since the replica was last known to be up to date, or `0s` if it's current. */
  readonly Lag: string;
  /** The error that stopped replication. Empty while replication is running. */
  readonly LastError: string;
}

export interface LeastRequestConfig {
  /** The number of random instances to compare when picking the one with the fewest active requests. The default and minimum is 2. */
  readonly ChoiceCount?: number;
}

export interface LinkedService {
  /** The name of the service in the catalog, or of a `Destination` in `service-defaults`. `*` matches all services. */
  readonly Name?: string;
  /** The path to a PEM file on the terminating gateway's machine containing the CAs used to verify the service's certificate. If set, the gateway connects to the service over TLS. */
  readonly CAFile?: string;
  /** The path to a PEM file on the terminating gateway's machine containing the client certificate that the gateway presents to the service. Requires `KeyFile` and `CAFile`. */
  readonly CertFile?: string;
  /** The path to a PEM file on the terminating gateway's machine containing the private key for `CertFile`. */
  readonly KeyFile?: string;
  /** The server name that the terminating gateway sends in its TLS handshake with the service. */
  readonly SNI?: string;
  /** If true, requests keep their `Host` header. By default, the gateway rewrites it if the instance's address is a hostname. */
  readonly DisableAutoHostRewrite?: boolean;
}

export interface LoadBalancer {
  /** The load balancing policy: `round_robin` (the default), `random`, `least_request`, or the hash-based `ring_hash` and `maglev`. */
  readonly Policy?: string;
  /** Settings for the `ring_hash` policy. Not allowed with other policies. */
  readonly RingHashConfig?: RingHashConfig | null;
  /** Settings for the `least_request` policy. Not allowed with other policies. */
  readonly LeastRequestConfig?: LeastRequestConfig | null;
  /** The request attributes that `ring_hash` and `maglev` hash on. Requests with the same hash go to the same instance. */
  readonly HashPolicies?: readonly HashPolicy[] | null;
}

export interface LocalJWKS {
  /** The JSON Web Key Set, encoded in Base64. Set either this field or `Filename`. */
  readonly JWKS?: string;
  /** The path to a JSON Web Key Set file on each proxy's machine. */
  readonly Filename?: string;
}

export interface Locality {
  /** The name of the region, such as `eu-west-1`. Informational only; it doesn't affect routing. */
  readonly Region?: string;
  /** The name of the zone within the region, such as `eu-west-1a`. Informational only; it doesn't affect routing. */
  readonly Zone?: string;
}

export interface LocalityInput {
  /** The name of the region, such as `eu-west-1`. Informational only; it doesn't affect routing. */
  readonly Region?: string;
  /** The name of the zone within the region, such as `eu-west-1a`. Informational only; it doesn't affect routing. */
  readonly Zone?: string;
}

export interface LostService {
  /** The name that the last instance was registered under. */
  readonly Name: string;
  /** Seconds since the service lost its last instance. */
  readonly SecondsAgo: number;
}

export interface Member {
  /** The member's node name. In the WAN pool, it's followed by a dot and the datacenter name. */
  readonly Name: string;
  /** The member's gossip IP address. */
  readonly Addr: string;
  /** The member's gossip port, usually 8301 (LAN) or 8302 (WAN). */
  readonly Port: number;
  /** Metadata that the member advertises, such as `role` (`consul` for a server, `node` for a client agent), `dc` and `build`. */
  readonly Tags: Readonly<Record<string, string>> | null;
  /** The member's state: 0 (none), 1 (alive), 2 (leaving), 3 (left) or 4 (failed). */
  readonly Status: number;
  /** The oldest gossip (memberlist) protocol version that the member supports. */
  readonly ProtocolMin: number;
  /** The newest gossip (memberlist) protocol version that the member supports. */
  readonly ProtocolMax: number;
  /** The gossip (memberlist) protocol version that the member uses. */
  readonly ProtocolCur: number;
  /** The oldest event and query (Serf) protocol version that the member supports. */
  readonly DelegateMin: number;
  /** The newest event and query (Serf) protocol version that the member supports. */
  readonly DelegateMax: number;
  /** The event and query (Serf) protocol version that the member uses. */
  readonly DelegateCur: number;
}

export interface MeshConfigEntry {
  /** The kind of config entry, such as `service-defaults`. It determines which other fields the entry has. Required. */
  readonly Kind: string;
  /** Settings for all proxies in `transparent` mode. */
  readonly TransparentProxy: TransparentProxyMeshConfig;
  /** If true, services can set `MutualTLSMode` to `permissive`, which admits clients without a certificate. Default: false. */
  readonly AllowEnablingPermissiveMutualTLS?: boolean;
  /** If true, Envoy rejects a route configuration that references an unknown destination. Default: false. */
  readonly ValidateClusters?: boolean;
  /** The TLS versions and cipher suites that proxies use with each other. */
  readonly TLS?: MeshTLSConfig | null;
  /** How all proxies handle HTTP requests. */
  readonly HTTP?: MeshHTTPConfig | null;
  /** How this cluster's servers connect to peer clusters. */
  readonly Peering?: PeeringMeshConfig | null;
  /** Up to 64 arbitrary key/value pairs. In `service-defaults`, setting `fail-open` to `true` makes lookups return failing instances when none are healthy. */
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** A hash of the entry's content. The servers compute it on every write and ignore any value you provide. */
  readonly Hash?: number;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex: number;
}

export interface MeshDirectionalHTTPConfig {
  /** How proxies normalize request paths and headers before applying intentions, so that an unusual encoding can't bypass a rule. */
  readonly RequestNormalization?: RequestNormalizationMeshConfig | null;
}

export interface MeshDirectionalTLSConfig {
  /** The minimum TLS version: `TLSv1_0`, `TLSv1_1`, `TLSv1_2`, `TLSv1_3`, or `TLS_AUTO` (the default), which leaves the choice to Envoy. */
  readonly TLSMinVersion?: string;
  /** The maximum TLS version: `TLSv1_0`, `TLSv1_1`, `TLSv1_2`, `TLSv1_3`, or `TLS_AUTO` (the default), which leaves the choice to Envoy. */
  readonly TLSMaxVersion?: string;
  /** The allowed cipher suites for TLS 1.2 and older, such as `TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256`. If unset, Envoy's defaults apply. */
  readonly CipherSuites?: readonly string[] | null;
  /** The allowed key exchanges, in order of preference: `X25519MLKEM768`, `X25519`, `P-256`, `P-384` or `P-521`. */
  readonly ECDHCurves?: readonly string[] | null;
}

export interface MeshGatewayConfig {
  /** With `local`, connections go through a mesh gateway in the caller's datacenter first. With `remote`, they go straight to a mesh gateway in the destination's datacenter. With `none`, they go straight to the instance. If empty, the mode is inherited from a broader setting, falling back to `none`. */
  readonly Mode?: string;
}

export interface MeshGatewayConfigInput {
  /** With `local`, connections go through a mesh gateway in the caller's datacenter first. With `remote`, they go straight to a mesh gateway in the destination's datacenter. With `none`, they go straight to the instance. If empty, the mode is inherited from a broader setting, falling back to `none`. */
  readonly Mode?: string;
}

export interface MeshHTTPConfig {
  /** If true, proxies don't send their services the `X-Forwarded-Client-Cert` header, which describes the caller's certificate. Default: false. */
  readonly SanitizeXForwardedClientCert: boolean;
  /** Settings for inbound requests. */
  readonly Incoming?: MeshDirectionalHTTPConfig | null;
}

export interface MeshTLSConfig {
  /** TLS settings for inbound connections from the mesh. */
  readonly Incoming?: MeshDirectionalTLSConfig | null;
  /** TLS settings for outbound connections to upstreams. */
  readonly Outgoing?: MeshDirectionalTLSConfig | null;
}

export interface MetricsSummary {
  /** The start of the 10-second interval that these metrics cover. */
  readonly Timestamp: string;
  /** Metrics that report a current value, such as memory usage. */
  readonly Gauges: readonly GaugeValue[] | null;
  /** Always empty. Included for client compatibility. */
  readonly Points: readonly unknown[] | null;
  /** Metrics that count events. `Sum` is the count within the interval. */
  readonly Counters: readonly SampledValue[] | null;
  /** Metrics that measure individual events, such as request duration. */
  readonly Samples: readonly SampledValue[] | null;
}

export interface Node {
  /** The node's UUID. Empty if the node was registered without one. */
  readonly ID: string;
  /** The name of the node (the machine), which is unique in its datacenter. */
  readonly Node: string;
  /** The node's IP address or hostname. Also used for services that don't specify their own address. */
  readonly Address: string;
  /** The name of the datacenter that the node belongs to. */
  readonly Datacenter: string;
  /** Additional addresses for the node, keyed by a tag such as `lan` or `wan`. With `translate_wan_addrs`, clients in other datacenters get the `wan` address. */
  readonly TaggedAddresses: Readonly<Record<string, string>> | null;
  /** Key/value metadata for the node. You can match on it with filters or the `node-meta` parameter. */
  readonly Meta: Readonly<Record<string, string>> | null;
  /** The region and zone where the node runs. Informational only. */
  readonly Locality?: Locality | null;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex: number;
  /** The peer cluster that this record was imported from. Empty or omitted for local records. */
  readonly PeerName?: string;
}

export interface NodeCoordinate {
  /** The name of the node (the machine), which is unique in its datacenter. */
  readonly Node: string;
  /** Rollcall has no network segments, so agents leave this field empty. */
  readonly Segment: string;
  /** The node's network coordinate, used to estimate round-trip times to other nodes. */
  readonly Coord: Coordinate | null;
}

export interface NodeInfo {
  /** The node's UUID. Empty if the node was registered without one. */
  readonly ID: string;
  /** The name of the node (the machine), which is unique in its datacenter. */
  readonly Node: string;
  /** The node's IP address or hostname. Also used for services that don't specify their own address. */
  readonly Address: string;
  /** Additional addresses for the node, keyed by a tag such as `lan` or `wan`. With `translate_wan_addrs`, clients in other datacenters get the `wan` address. */
  readonly TaggedAddresses: Readonly<Record<string, string>> | null;
  /** Key/value metadata for the node. You can match on it with filters or the `node-meta` parameter. */
  readonly Meta: Readonly<Record<string, string>> | null;
  /** The service instances registered on the node. */
  readonly Services: readonly NodeService[] | null;
  /** The checks for the node and all of its service instances. */
  readonly Checks: readonly HealthCheck[] | null;
  /** The peer cluster that this record was imported from. Empty or omitted for local records. */
  readonly PeerName?: string;
}

export interface NodeInput {
  /** The node's UUID. Empty if the node was registered without one. */
  readonly ID?: string;
  /** The name of the node (the machine), which is unique in its datacenter. */
  readonly Node?: string;
  /** The node's IP address or hostname. Also used for services that don't specify their own address. */
  readonly Address?: string;
  /** The name of the datacenter that the node belongs to. */
  readonly Datacenter?: string;
  /** Additional addresses for the node, keyed by a tag such as `lan` or `wan`. With `translate_wan_addrs`, clients in other datacenters get the `wan` address. */
  readonly TaggedAddresses?: Readonly<Record<string, string>>;
  /** Key/value metadata for the node. You can match on it with filters or the `node-meta` parameter. */
  readonly Meta?: Readonly<Record<string, string>>;
  /** The region and zone where the node runs. Informational only. */
  readonly Locality?: LocalityInput;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex?: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex?: number;
  /** Rollcall has no admin partitions, so this field must be empty or `default`. */
  readonly Partition?: string;
  /** Must be empty, because records imported from another cluster are read-only. */
  readonly PeerName?: string;
}

export interface NodeService {
  /** The instance's role: empty for an ordinary service, `connect-proxy` for a mesh proxy, or `mesh-gateway`, `ingress-gateway`, `terminating-gateway` or `api-gateway`. */
  readonly Kind?: string;
  /** The ID of the service instance, which is unique on its node. Default: the service name. */
  readonly ID: string;
  /** The service name, shared by all of its instances and used for lookups. */
  readonly Service: string;
  /** Labels for the instance, such as `primary` or `v2`. Clients can filter by tag with the `tag` parameter or by looking up `TAG.NAME.service.consul`. */
  readonly Tags: readonly string[] | null;
  /** The instance's IP address or hostname. If empty, clients use the node's address. */
  readonly Address: string;
  /** Additional addresses for the instance, keyed by a tag such as `wan` or `lan_ipv6`. With `translate_wan_addrs`, clients in other datacenters get the `wan` address. */
  readonly TaggedAddresses?: Readonly<Record<string, ServiceAddress>> | null;
  /** Up to 64 key/value pairs describing the instance, such as its version. Keys can contain up to 128 letters, digits, hyphens and underscores, and values can be up to 512 bytes. */
  readonly Meta: Readonly<Record<string, string>> | null;
  /** The port that the instance listens on. If `Ports` is set, this is the default port. */
  readonly Port?: number;
  /** Named ports for an instance that listens on more than one. Exactly one must be the default. */
  readonly Ports?: readonly ServicePort[] | null;
  /** The path of the Unix socket that the instance listens on, instead of an address and port. */
  readonly SocketPath?: string;
  /** The instance's weights in DNS SRV records, which clients can use for weighted load balancing. Default: 1 for both. */
  readonly Weights: Weights;
  /** If true, external tools can change the instance's tags in the catalog, and its agent adopts them. If false (the default), the agent restores its own tags. */
  readonly EnableTagOverride: boolean;
  /** The region and zone where the instance runs. Informational only. */
  readonly Locality?: Locality | null;
  /** The service's AI workload role and settings. Informational only. */
  readonly AI?: Readonly<Record<string, unknown>> | null;
  /** Settings for a mesh proxy or gateway. Ordinary services don't need them. */
  readonly Proxy: ConnectProxyConfig;
  /** How the service participates in the service mesh, which encrypts and authorizes connections between services. */
  readonly Connect: ServiceConnect;
  /** The peer cluster that this record was imported from. Empty or omitted for local records. */
  readonly PeerName: string;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex: number;
}

export interface NodeServiceInput {
  /** The instance's role: empty for an ordinary service, `connect-proxy` for a mesh proxy, or `mesh-gateway`, `ingress-gateway`, `terminating-gateway` or `api-gateway`. */
  readonly Kind?: string;
  /** The ID of the service instance, which is unique on its node. Default: the service name. */
  readonly ID?: string;
  /** The service name, shared by all of its instances and used for lookups. */
  readonly Service?: string;
  /** Labels for the instance, such as `primary` or `v2`. Clients can filter by tag with the `tag` parameter or by looking up `TAG.NAME.service.consul`. */
  readonly Tags?: readonly string[];
  /** The instance's IP address or hostname. If empty, clients use the node's address. */
  readonly Address?: string;
  /** Additional addresses for the instance, keyed by a tag such as `wan` or `lan_ipv6`. With `translate_wan_addrs`, clients in other datacenters get the `wan` address. */
  readonly TaggedAddresses?: Readonly<Record<string, ServiceAddressInput>>;
  /** Up to 64 key/value pairs describing the instance, such as its version. Keys can contain up to 128 letters, digits, hyphens and underscores, and values can be up to 512 bytes. */
  readonly Meta?: Readonly<Record<string, string>>;
  /** The port that the instance listens on. If `Ports` is set, this is the default port. */
  readonly Port?: number;
  /** Named ports for an instance that listens on more than one. Exactly one must be the default. */
  readonly Ports?: readonly ServicePortInput[];
  /** The path of the Unix socket that the instance listens on, instead of an address and port. */
  readonly SocketPath?: string;
  /** The instance's weights in DNS SRV records, which clients can use for weighted load balancing. Default: 1 for both. */
  readonly Weights?: WeightsInput;
  /** If true, external tools can change the instance's tags in the catalog, and its agent adopts them. If false (the default), the agent restores its own tags. */
  readonly EnableTagOverride?: boolean;
  /** The region and zone where the instance runs. Informational only. */
  readonly Locality?: LocalityInput;
  /** The service's AI workload role and settings. Informational only. */
  readonly AI?: Readonly<Record<string, unknown>>;
  /** Settings for a mesh proxy or gateway. Ordinary services don't need them. */
  readonly Proxy?: ConnectProxyConfigInput;
  /** How the service participates in the service mesh, which encrypts and authorizes connections between services. */
  readonly Connect?: {
    /** If true, the service handles mesh certificates itself and doesn't need a proxy. Default: false. */
    readonly Native?: boolean;
  };
  /** The peer cluster that this record was imported from. Empty or omitted for local records. */
  readonly PeerName?: string;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex?: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex?: number;
}

export interface NodeServiceList {
  /** The requested node, or null if it isn't in the catalog. */
  readonly Node: Node | null;
  /** The service instances registered on the node. */
  readonly Services: readonly NodeService[] | null;
}

export interface NodeServices {
  /** The requested node. */
  readonly Node: Node;
  /** The service instances on the node, keyed by ID. */
  readonly Services: Readonly<Record<string, NodeService>> | null;
}

export interface NodeState {
  /** The name of the node (the machine), which is unique in its datacenter. */
  readonly Node: string;
  /** The node's IP address or hostname. Also used for services that don't specify their own address. */
  readonly Address: string;
  /** The node's state, based on its own checks: `unreachable` (its agent has failed), `critical`, `warning`, `maintenance` or `passing`. */
  readonly Status: string;
  /** The number of service instances on the node. */
  readonly Instances?: number;
  /** True if the node is one of the cluster's servers. */
  readonly IsServer?: boolean;
  /** The names of the services on the node. Listed only if the node isn't passing. */
  readonly Services?: readonly string[] | null;
}

export interface NodeTxnOp {
  /** The operation: `get` reads the record, `set` writes it, and `delete` removes it. `cas` and `delete-cas` write or remove it only if its `ModifyIndex` still matches. */
  readonly Verb?: string;
  /** The node to write. To read or delete a node, you need only its name. */
  readonly Node?: NodeInput;
}

export interface NotifyTest {
  /** The node name of the server that sent the test messages. */
  readonly Server: string;
  /** The result for each receiver. Empty if none are configured on any server. */
  readonly Receivers: readonly TestDelivery[] | null;
}

export interface OmittedKeys {
  /** The Raft index of the request that changed these keys. */
  readonly Index: number;
  /** Why the keys aren't listed: `excluded` if they're under one of the `history.exclude_prefixes`, or `permission` if you can't read them. `permission` is reported only with the `request` parameter, and only if you can see another change of that request. */
  readonly Reason: string;
  /** The excluded prefix. Empty for `permission`. */
  readonly Prefix: string;
  /** The number of keys. It can include keys outside of the `prefix` parameter. */
  readonly Count: number;
  /** `deleted` if the request deleted any of them, or else `changed`. */
  readonly Action: string;
}

export interface OperatorHealthReply {
  /** True if all servers in the datacenter are healthy. */
  readonly Healthy: boolean;
  /** How many more voters can fail before the cluster loses quorum and stops accepting writes. */
  readonly FailureTolerance: number;
  /** The health of each server in the Raft configuration. */
  readonly Servers: readonly ServerHealth[] | null;
  /** The status of scheduled backups. Omitted if none are configured. */
  readonly Backup?: BackupStatus | null;
  /** The data size and storage quota. Included only when at least 80% of the quota is used. */
  readonly Storage?: StorageUsage | null;
}

export interface PassiveHealthCheck {
  /** How often the proxy reevaluates which instances to eject. Default: 10 seconds (set by Envoy). */
  readonly Interval?: number;
  /** The number of consecutive failures (5xx responses or failed connections) before the proxy ejects an instance. Default: 5 (set by Envoy). */
  readonly MaxFailures?: number;
  /** The percentage chance that an instance is ejected when it reaches `MaxFailures`. Default: 100 (set by Envoy). */
  readonly EnforcingConsecutive5xx?: number | null;
  /** The percentage chance that an instance is ejected when it reaches `ConsecutiveGatewayFailure`. Default: 0 (set by Envoy). */
  readonly EnforcingConsecutiveGatewayFailure?: number | null;
  /** The number of consecutive 5xx responses before the proxy ejects an instance. Overrides `MaxFailures`. */
  readonly Consecutive5xx?: number | null;
  /** The number of consecutive 502, 503 or 504 responses before the proxy can eject an instance. Default: 5 (set by Envoy). */
  readonly ConsecutiveGatewayFailure?: number | null;
  /** The maximum percentage of instances that can be ejected at a time. Default: 10 (set by Envoy). Always 100 for a peer's service. */
  readonly MaxEjectionPercent?: number | null;
  /** How long an instance stays ejected, multiplied by the number of times it's been ejected. Default: 30 seconds (set by Envoy). */
  readonly BaseEjectionTime?: number;
}

export interface PeeredServiceName {
  /** The name of the peer that exports the service. Empty for services in this cluster. */
  readonly Peer: string;
  /** An object that contains the name of the service. */
  readonly ServiceName: ServiceName;
}

export interface Peering {
  /** The UUID of the peering in this cluster, generated by the servers. */
  readonly ID: string;
  /** The local name for the peer cluster. */
  readonly Name: string;
  /** When the peering was marked for deletion. Omitted if it hasn't been. */
  readonly DeletedAt?: string | null;
  /** Arbitrary key/value pairs. Informational only. */
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** The connection state: `PENDING` or `ESTABLISHING` (no connection since the last leader election), `ACTIVE`, `FAILING`, `DELETING`, or `TERMINATED` (the peer has deleted the peering). */
  readonly State: string;
  /** The peering's ID in the other cluster. Set only in the dialing cluster. */
  readonly PeerID?: string;
  /** The PEM-encoded CA certificates used to verify the peer's servers when dialing. */
  readonly PeerCAPems?: readonly string[] | null;
  /** The name to expect in the peer's server certificates when dialing. */
  readonly PeerServerName?: string;
  /** The `host:port` addresses used to dial the peer. Empty in the cluster that generated the token. */
  readonly PeerServerAddresses?: readonly string[] | null;
  /** What the two clusters exchange, and when they last did so. */
  readonly StreamStatus: PeeringStreamStatus;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex: number;
  /** The peer's self-reported location. */
  readonly Remote: PeeringRemoteInfo;
}

export interface PeeringEstablishRequest {
  /** The local name for the peer cluster. Must be a valid DNS label. Required. */
  readonly PeerName?: string;
  /** Rollcall has no admin partitions, so this field must be empty or `default`. */
  readonly Partition?: string;
  /** Arbitrary key/value pairs stored with the peering. */
  readonly Meta?: Readonly<Record<string, string>>;
  /** The token that the other cluster generated with `POST /v1/peering/token`. Required. */
  readonly PeeringToken?: string;
}

export interface PeeringEstablishResponse {

}

export interface PeeringGenerateTokenRequest {
  /** The local name for the peer cluster. Must be a valid DNS label. Required. */
  readonly PeerName?: string;
  /** Rollcall has no admin partitions, so this field must be empty or `default`. */
  readonly Partition?: string;
  /** Arbitrary key/value pairs stored with the peering. */
  readonly Meta?: Readonly<Record<string, string>>;
  /** The `host:port` addresses that the peer should dial instead of the servers' own, such as a load balancer's address. */
  readonly ServerExternalAddresses?: readonly string[];
}

export interface PeeringGenerateTokenResponse {
  /** The token that the other cluster uses to establish the peering. It contains the server addresses and a single-use secret. */
  readonly PeeringToken: string;
}

export interface PeeringMeshConfig {
  /** If true, connections between this cluster's servers and its peers' servers go through mesh gateways. Default: false. */
  readonly PeerThroughMeshGateways: boolean;
}

export interface PeeringRemoteInfo {
  /** The peer's admin partition, which is `default` unless the peer runs Consul Enterprise. */
  readonly Partition: string;
  /** The peer's own datacenter name. */
  readonly Datacenter: string;
  /** The region and zone of the peer's servers, if set. */
  readonly Locality?: Locality | null;
}

export interface PeeringStreamStatus {
  /** The names of the services that this cluster receives from the peer. */
  readonly ImportedServices: readonly string[] | null;
  /** The names of the services that this cluster sends to the peer. */
  readonly ExportedServices: readonly string[] | null;
  /** When the peer's last heartbeat arrived, or null if none has. */
  readonly LastHeartbeat: string | null;
  /** When this cluster last received a record from the peer, or null if it never has. */
  readonly LastReceive: string | null;
  /** When this cluster last sent a message to the peer, or null if it never has. */
  readonly LastSend: string | null;
}

export interface PreparedQuery {
  /** The UUID of the query, generated by the servers. */
  readonly ID: string;
  /** A unique name that clients can use instead of the ID to run the query, including over DNS as `NAME.query.consul`. For a template, this is the name prefix to match. */
  readonly Name: string;
  /** The ID of a session to tie the query to. The query is deleted when the session ends. By default, it persists until you delete it. */
  readonly Session: string;
  /** The ACL token that the query runs with, regardless of who calls it. Default: the caller's token. Responses show `<hidden>` to callers without `acl:write`. */
  readonly Token: string;
  /** Makes the query a template, which can match many names. */
  readonly Template: QueryTemplateOptions;
  /** Which instances the query returns, and where it fails over to if there are none. */
  readonly Service: ServiceQuery;
  /** Settings for the query's DNS responses. */
  readonly DNS: QueryDNSOptions;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex: number;
}

export interface PreparedQueryCreateResponse {
  /** The new query's UUID, used to run, update or delete it. */
  readonly ID: string;
}

export interface PreparedQueryExecuteResponse {
  /** The name of the service that the query looked up. */
  readonly Service: string;
  /** The healthy instances that the query found, each with its node and checks. */
  readonly Nodes: readonly CheckServiceNode[] | null;
  /** Settings for the query's DNS responses. */
  readonly DNS: QueryDNSOptions;
  /** The datacenter where the instances were found. Empty if they come from a peer. */
  readonly Datacenter: string;
  /** The number of other datacenters and peers tried, or 0 if the query didn't fail over. */
  readonly Failovers: number;
  /** The peer where the instances were found. Empty for instances in this cluster. */
  readonly PeerName: string;
  /** The result's Raft index, as in the `X-Consul-Index` header. */
  readonly Index: number;
  /** The time since the responding server's last contact with the leader, in nanoseconds. Always 0 on the leader. */
  readonly LastContact: number;
  /** True if the responding server has a known leader. If false, the result may be stale. */
  readonly KnownLeader: boolean;
  /** The consistency mode of the read: `leader`, `stale` or `consistent`. Empty if the endpoint doesn't report one. */
  readonly ConsistencyLevel: string;
  /** Always false. Included for client compatibility. */
  readonly NotModified: boolean;
  /** Always 0. Included for client compatibility. */
  readonly Backend: number;
  /** True if records were omitted because the token isn't allowed to read them. */
  readonly ResultsFilteredByACLs: boolean;
}

export interface PreparedQueryExplainResponse {
  /** The query that the name resolves to, with any template variables filled in. */
  readonly Query: PreparedQuery;
  /** The result's Raft index, as in the `X-Consul-Index` header. */
  readonly Index: number;
  /** The time since the responding server's last contact with the leader, in nanoseconds. Always 0 on the leader. */
  readonly LastContact: number;
  /** True if the responding server has a known leader. If false, the result may be stale. */
  readonly KnownLeader: boolean;
  /** The consistency mode of the read: `leader`, `stale` or `consistent`. Empty if the endpoint doesn't report one. */
  readonly ConsistencyLevel: string;
  /** Always false. Included for client compatibility. */
  readonly NotModified: boolean;
  /** Always 0. Included for client compatibility. */
  readonly Backend: number;
  /** True if records were omitted because the token isn't allowed to read them. */
  readonly ResultsFilteredByACLs: boolean;
}

export interface PreparedQueryInput {
  /** The UUID of the query, generated by the servers. */
  readonly ID?: string;
  /** A unique name that clients can use instead of the ID to run the query, including over DNS as `NAME.query.consul`. For a template, this is the name prefix to match. */
  readonly Name?: string;
  /** The ID of a session to tie the query to. The query is deleted when the session ends. By default, it persists until you delete it. */
  readonly Session?: string;
  /** The ACL token that the query runs with, regardless of who calls it. Default: the caller's token. Responses show `<hidden>` to callers without `acl:write`. */
  readonly Token?: string;
  /** Makes the query a template, which can match many names. */
  readonly Template?: QueryTemplateOptionsInput;
  /** Which instances the query returns, and where it fails over to if there are none. */
  readonly Service?: ServiceQueryInput;
  /** Settings for the query's DNS responses. */
  readonly DNS?: QueryDNSOptionsInput;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex?: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex?: number;
}

export interface PreviousValue {
  /** The record's `ModifyIndex` before the change. */
  readonly Index: number;
  /** The key's flags before the change. */
  readonly Flags: number;
  /** The previous value, Base64-encoded. For config entries, intentions, prepared queries, policies, roles and binding rules, this is the whole entry as JSON. For tokens, it includes only the policies and roles. A query's token is always `<hidden>`. */
  readonly Value: string | null;
  /** When the key expires, in milliseconds since 1970. Omitted if the key doesn't expire. */
  readonly ExpiresAt?: number;
}

export interface ProxyConfigEntry {
  /** The kind of config entry, such as `service-defaults`. It determines which other fields the entry has. Required. */
  readonly Kind: string;
  /** The name of the entry, which is unique within its kind. An entry that configures a service or gateway is named after that service or gateway. `proxy-defaults` is always named `global`, and `exported-services` is named `default`. */
  readonly Name: string;
  /** Default `Config` settings for all proxies, such as `protocol`. A proxy's registration can override any of them. The proxy settings reference explains each key. */
  readonly Config: Readonly<Record<string, unknown>> | null;
  /** How the service reaches other services. With `direct` (the default), it connects to the local ports of its upstreams. With `transparent`, firewall rules redirect all its connections to the proxy. */
  readonly Mode?: string;
  /** Settings that apply when the proxy is in `transparent` mode. */
  readonly TransparentProxy?: TransparentProxyConfig;
  /** With `strict` (the default), the proxy accepts only clients with a mesh certificate. With `permissive`, a transparent proxy also forwards plaintext connections without enforcing intentions, if the `mesh` entry allows it. */
  readonly MutualTLSMode?: string;
  /** Whether connections to other datacenters and peers pass through mesh gateways. */
  readonly MeshGateway: MeshGatewayConfig;
  /** Exposes individual HTTP paths, such as health check and metrics endpoints, to clients outside the mesh. */
  readonly Expose: {
    /** If true, the agent runs the service's HTTP and gRPC checks through the proxy, on ports starting at `ports.expose_min_port`. TLS checks still run directly. Default: false. */
    readonly Checks?: boolean;
    /** The HTTP paths that the proxy serves without TLS or intentions, each on its own port. */
    readonly Paths?: readonly ExposePath[] | null;
  };
  /** Makes Envoy log each connection or request. */
  readonly AccessLogs?: AccessLogsConfig;
  /** Extensions that modify the Envoy sidecar configuration, applied in order. Setting them requires `mesh:write`. */
  readonly EnvoyExtensions?: readonly EnvoyExtension[] | null;
  /** Stored but unused. Proxies always try failover targets in the order in which they are listed. */
  readonly FailoverPolicy?: ServiceResolverFailoverPolicy | null;
  /** Locality-aware routing isn't supported, so `Mode` must be empty. */
  readonly PrioritizeByLocality?: ServiceResolverPrioritizeByLocality | null;
  /** Up to 64 arbitrary key/value pairs. In `service-defaults`, setting `fail-open` to `true` makes lookups return failing instances when none are healthy. */
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** A hash of the entry's content. The servers compute it on every write and ignore any value you provide. */
  readonly Hash?: number;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex: number;
}

export interface PurgeStatus {
  /** The Raft index of the purge. It erases the values that were replaced before it. */
  readonly Index: number;
  /** The servers. The purge is complete once all of them have the status `purged`. */
  readonly Servers: readonly ServerPurge[] | null;
  /** The number of matching keys that exist. A purge doesn't erase current values. */
  readonly CurrentKeyCount: number;
  /** The other known datacenters. Each one that has a replicated copy of the keys needs its own purge. */
  readonly OtherDatacenters: readonly string[] | null;
}

export interface QueryDNSOptions {
  /** How long resolvers can cache the query's DNS responses, such as `10s`. Default: the service's `dns_config.service_ttl`. */
  readonly TTL: string;
}

export interface QueryDNSOptionsInput {
  /** How long resolvers can cache the query's DNS responses, such as `10s`. Default: the service's `dns_config.service_ttl`. */
  readonly TTL?: string;
}

export interface QueryDatacenterOptions {
  /** The number of other datacenters to try, ordered by estimated round-trip time. Default: 0. */
  readonly NearestN: number;
  /** The datacenters to try, in order, after those selected by `NearestN`. Unknown datacenters are skipped. */
  readonly Datacenters: readonly string[] | null;
  /** The datacenters and peers to try, in order. Can't be combined with `NearestN` or `Datacenters`. */
  readonly Targets: readonly QueryFailoverTarget[] | null;
}

export interface QueryDatacenterOptionsInput {
  /** The number of other datacenters to try, ordered by estimated round-trip time. Default: 0. */
  readonly NearestN?: number;
  /** The datacenters to try, in order, after those selected by `NearestN`. Unknown datacenters are skipped. */
  readonly Datacenters?: readonly string[];
  /** The datacenters and peers to try, in order. Can't be combined with `NearestN` or `Datacenters`. */
  readonly Targets?: readonly QueryFailoverTargetInput[];
}

export interface QueryFailoverTarget {
  /** The peer cluster to fail over to. Set either this field or `Datacenter`. */
  readonly Peer: string;
  /** The datacenter to fail over to. */
  readonly Datacenter: string;
  /** Rollcall has no admin partitions, so this field must be empty or `default`. */
  readonly Partition?: string;
  /** Rollcall has no namespaces, so this field must be empty or `default`. */
  readonly Namespace?: string;
}

export interface QueryFailoverTargetInput {
  /** The peer cluster to fail over to. Set either this field or `Datacenter`. */
  readonly Peer?: string;
  /** The datacenter to fail over to. */
  readonly Datacenter?: string;
  /** Rollcall has no admin partitions, so this field must be empty or `default`. */
  readonly Partition?: string;
  /** Rollcall has no namespaces, so this field must be empty or `default`. */
  readonly Namespace?: string;
}

export interface QueryTemplateOptions {
  /** Set to `name_prefix_match` to make the query a template that matches any name starting with its `Name`. Empty for an ordinary query. */
  readonly Type: string;
  /** A regular expression (RE2) applied to the requested name. Fields in `Service` can reference its capture groups as `${match(1)}`, `${match(2)}` and so on. */
  readonly Regexp: string;
  /** If true, drops tags that are empty after interpolation, so they don't filter out every instance. Default: false. */
  readonly RemoveEmptyTags: boolean;
}

export interface QueryTemplateOptionsInput {
  /** Set to `name_prefix_match` to make the query a template that matches any name starting with its `Name`. Empty for an ordinary query. */
  readonly Type?: string;
  /** A regular expression (RE2) applied to the requested name. Fields in `Service` can reference its capture groups as `${match(1)}`, `${match(2)}` and so on. */
  readonly Regexp?: string;
  /** If true, drops tags that are empty after interpolation, so they don't filter out every instance. Default: false. */
  readonly RemoveEmptyTags?: boolean;
}

export interface RaftConfiguration {
  /** All Raft peers, both voters and non-voters. */
  readonly Servers: readonly RaftServer[] | null;
  /** The index of the log entry that contains this configuration. */
  readonly Index: number;
}

export interface RaftServer {
  /** The server's Raft ID, which is the same as its node ID. */
  readonly ID: string;
  /** The server's node name. */
  readonly Node: string;
  /** The address that other servers use to reach this one, as `host:port`. */
  readonly Address: string;
  /** True if this server is the current leader. */
  readonly Leader: boolean;
  /** The Raft protocol version that the server uses, normally `3`. */
  readonly ProtocolVersion: string;
  /** True if the server votes in elections and counts toward quorum. */
  readonly Voter: boolean;
  /** The index of the last entry in the server's Raft log. */
  readonly LastIndex: number;
}

export interface RaftTransferLeaderReply {
  /** True if leadership was transferred to another server. */
  readonly Success: boolean;
}

export interface ReceiverState {
  /** The name of the receiver in the configuration, or `(heartbeat)` for `notify.heartbeat_url`. */
  readonly Name: string;
  /** The host of the receiver's URL. The rest of the URL is secret. */
  readonly Host: string;
  /** The error from the last delivery. Empty if it succeeded. */
  readonly Error: string;
  /** The number of consecutive failed deliveries. */
  readonly FailureCount: number;
}

export interface RegisterRequest {
  /** The datacenter that handles the request. Default: the agent's datacenter. */
  readonly Datacenter?: string;
  /** The node's UUID. Optional, but it lets the catalog recognize a renamed node. */
  readonly ID?: string;
  /** The name of the node to create or update. Required. */
  readonly Node?: string;
  /** The node's IP address or hostname. Also used for services that don't specify their own address. Required unless `SkipNodeUpdate` is set. */
  readonly Address?: string;
  /** Additional addresses for the node, keyed by a tag such as `lan` or `wan`. With `translate_wan_addrs`, clients in other datacenters get the `wan` address. */
  readonly TaggedAddresses?: Readonly<Record<string, string>>;
  /** Key/value metadata for the node. You can match on it with filters or the `node-meta` parameter. */
  readonly NodeMeta?: Readonly<Record<string, string>>;
  /** A service instance to create or replace on the node. */
  readonly Service?: NodeServiceInput;
  /** A check to create or replace on the node. This only stores the check; no agent runs it. */
  readonly Check?: HealthCheckInput;
  /** A list of checks to create or replace on the node, in addition to `Check`. */
  readonly Checks?: readonly HealthCheckInput[];
  /** The region and zone where the node runs. Informational only. */
  readonly Locality?: LocalityInput;
  /** If true, an existing node keeps its address and metadata, and only the service and checks are written. Default: false. */
  readonly SkipNodeUpdate?: boolean;
}

export interface RemoteJWKS {
  /** The URL of the JSON Web Key Set, which starts with `https://` or `http://`. Required. */
  readonly URI?: string;
  /** The timeout for fetching the key set, in milliseconds. Default: 5000. */
  readonly RequestTimeoutMs?: number;
  /** How long Envoy caches a key set before fetching it again. If unset, Envoy's default applies. */
  readonly CacheDuration?: number;
  /** If true, Envoy starts its listeners without waiting for the initial key set fetch. Default: false. */
  readonly FetchAsynchronously?: boolean;
  /** If true, Envoy sends the host from `URI` as the server name in its TLS handshake, which many servers require. Default: false. */
  readonly UseSNI?: boolean;
  /** How Envoy retries a failed key set fetch. By default, it doesn't retry. */
  readonly RetryPolicy?: JWKSRetryPolicy | null;
  /** How Envoy connects to the key server. */
  readonly JWKSCluster?: JWKSCluster | null;
}

export interface ReplicaResult {
  /** The ID of the server in the Raft configuration. */
  readonly ID: string;
  /** The server's node name. */
  readonly Name: string;
  /** `equal` or `different` if this server's data was compared with another server's, or `unknown` if it couldn't be compared. */
  readonly Status: string;
  /** The Raft index at which this server's data was compared. */
  readonly Index: number;
  /** The name of the server that this one was compared against. */
  readonly ComparedWith: string;
  /** The table that contains the first mismatched record. */
  readonly Table: string;
  /** The key of the first mismatched record. */
  readonly Record: string;
  /** How the first mismatched record differs on this server: `missing`, `extra` or `changed`. */
  readonly Difference: string;
  /** Why this server couldn't be compared. */
  readonly Error: string;
  /** The outcome of a mismatch: `repairing` (the server is repairing itself), `replace` (start it with an empty data directory), `recurred` (a repair did not help), `unreachable` (it has not confirmed its repair), or `no-majority` (the correct data is unknown). */
  readonly Verdict: string;
}

export interface RequestNormalizationMeshConfig {
  /** If true, proxies do not resolve `.` and `..` in paths. A caller can then bypass intentions that match paths. Default: false. */
  readonly InsecureDisablePathNormalization?: boolean;
  /** If true, proxies merge consecutive slashes into one. Otherwise, they do so only for services whose intentions have `Permissions`. */
  readonly MergeSlashes?: boolean;
  /** What Envoy does with a path that contains `%2F` or `%5C`: `KEEP_UNCHANGED`, `REJECT_REQUEST`, `UNESCAPE_AND_REDIRECT`, `UNESCAPE_AND_FORWARD`, or `IMPLEMENTATION_SPECIFIC_DEFAULT`. */
  readonly PathWithEscapedSlashesAction?: string;
  /** What Envoy does with a header whose name contains `_`: `ALLOW` (the default), `REJECT_REQUEST` or `DROP_HEADER`. */
  readonly HeadersWithUnderscoresAction?: string;
}

export interface ResolvedConsumers {
  /** The names of the peers to which the service is exported. */
  readonly Peers?: readonly string[] | null;
}

export interface ResolvedExportedService {
  /** The name of a service that this cluster exports. */
  readonly Service: string;
  /** Who can discover and call the service. */
  readonly Consumers: ResolvedConsumers;
}

export interface ResourceReference {
  /** The kind of the referenced config entry. Default: `api-gateway` for a route's parent, and `inline-certificate` for a certificate. */
  readonly Kind: string;
  /** The name of the referenced config entry. */
  readonly Name: string;
  /** For a route's parent, the name of a gateway listener. If empty, the route attaches to all compatible listeners. */
  readonly SectionName: string;
}

export interface RetryFilter {
  /** How many times the proxy retries a request that meets one of the retry conditions. Default: 1 if any condition is set. */
  readonly NumRetries: number;
  /** The failures that trigger a retry: `5xx`, `gateway-error`, `reset`, `connect-failure`, `envoy-ratelimited`, `retriable-4xx`, `refused-stream`, and for gRPC `cancelled`, `deadline-exceeded`, `internal`, `resource-exhausted` and `unavailable`. */
  readonly RetryOn: readonly string[] | null;
  /** The HTTP status codes that trigger a retry, such as 503. */
  readonly RetryOnStatusCodes: readonly number[] | null;
  /** If true, retries a request when the proxy can't connect to the instance. Default: false. */
  readonly RetryOnConnectFailure: boolean;
}

export interface RetryPolicyBackOff {
  /** The initial delay between retries. Default: 1 second. */
  readonly BaseInterval?: number;
  /** The maximum delay between retries. Default: ten times `BaseInterval` (set by Envoy). */
  readonly MaxInterval?: number;
}

export interface RingHashConfig {
  /** The minimum number of entries in the hash ring. A larger ring distributes requests more evenly. Default: 1024. */
  readonly MinimumRingSize?: number;
  /** The maximum number of entries in the hash ring. Defaults to 8,388,608, the highest allowed value. */
  readonly MaximumRingSize?: number;
}

export interface SampledValue {
  /** The metric name, including the `telemetry.metrics_prefix` prefix. */
  readonly Name: string;
  /** The number of measurements in the interval. */
  readonly Count: number;
  /** The sum of the measurements divided by the interval length in seconds. */
  readonly Rate: number;
  /** The sum of the measurements in the interval, in the metric's unit. */
  readonly Sum: number;
  /** The smallest measurement in the interval. */
  readonly Min: number;
  /** The largest measurement in the interval. */
  readonly Max: number;
  /** The average of the measurements in the interval. */
  readonly Mean: number;
  /** The standard deviation of the measurements in the interval. */
  readonly Stddev: number;
  /** The name/value labels that identify this series within the metric. */
  readonly Labels: Readonly<Record<string, string>> | null;
}

export interface ServerHealth {
  /** The server's Raft ID, which is the same as its node ID. */
  readonly ID: string;
  /** The server's node name. */
  readonly Name: string;
  /** The address that other servers use to reach this one, as `host:port`. */
  readonly Address: string;
  /** The server's state in the gossip pool: `alive`, `failed` or `left`. */
  readonly SerfStatus: string;
  /** The Consul version that the server advertises. */
  readonly Version: string;
  /** True if this server is the current leader. */
  readonly Leader: boolean;
  /** The time since the server's last contact with the leader. Always `0s` for the leader. */
  readonly LastContact: string;
  /** The Raft term (election number) of the last entry in the server's log. */
  readonly LastTerm: number;
  /** The index of the last entry in the server's Raft log. */
  readonly LastIndex: number;
  /** True if the server is alive, has had recent contact with the leader, and is not too far behind the leader's log. */
  readonly Healthy: boolean;
  /** True if the server votes in elections and counts toward quorum. */
  readonly Voter: boolean;
  /** When `Healthy` last changed, in RFC 3339 format. */
  readonly StableSince: string;
  /** The server's problem: `behind` (lagging the leader), `stalled` (blocked on its disk), `full`, `damaged` or `different` (its data has diverged and it can't repair itself). Omitted if nothing is wrong. */
  readonly Condition?: string;
  /** An explanation of what caused the `Condition`. */
  readonly Reason?: string;
}

export interface ServerPurge {
  /** The server's node name, or its ID if the name is unknown. */
  readonly Name: string;
  /** `purged` if the server has erased the values, `purging` if it's still working, or `failed` if it's unreachable, has left the cluster, or has reported an error. A server that has failed purges once it can. */
  readonly Status: string;
  /** Why the server has failed. Empty otherwise. */
  readonly Error: string;
  /** The paths and URLs of this server's backups that may still have the values. Listed once the server has purged. */
  readonly Copies: readonly string[] | null;
}

export interface ServerReport {
  /** The server's node name. */
  readonly Name: string;
  /** The server's RPC address, as `host:port`. */
  readonly Address: string;
  /** Why the server didn't report. If set, `Condition` and the fields after it are empty. */
  readonly Error: string;
  /** The address of the server's leader if that leader belongs to another cluster, in which case the server doesn't report. Otherwise empty. */
  readonly OtherLeader: string;
  /** One of `current`, `behind`, `stalled` or `damaged`. */
  readonly Condition: string;
  /** The cause of the condition. Empty if the server is current. */
  readonly Reason: string;
  /** The estimated in-memory size of the server's data, in bytes. */
  readonly StateSizeBytes: number;
  /** Free space on the data directory's disk, in bytes, or -1 if unknown. */
  readonly DiskFreeBytes: number;
  /** The data directory. Empty if the server keeps its data in memory. */
  readonly DataDir: string;
  /** The directories with the data of a cluster that the server started by mistake. */
  readonly SetAside: readonly string[] | null;
  /** The server's own backups. `Location` is empty if it takes none, as when the leader uploads them to a bucket. */
  readonly Backup: BackupStatus;
  /** The certificates that the server uses. */
  readonly Expiries: readonly CertificateExpiry[] | null;
  /** Services that lost their last instance but are still being looked up on this server. Includes only services that your token can read. */
  readonly LostServices: readonly LostService[] | null;
  /** Expired or soon-to-expire tokens that were used on this server in the past hour. */
  readonly ExpiringTokens: readonly ExpiringToken[] | null;
  /** The names of the ACL policies whose rules are cut short by a syntax mistake, such as a missing comma. Each name is empty unless you have `acl:read`. */
  readonly CutPolicies: readonly string[] | null;
  /** The notification receivers configured on the server. */
  readonly Receivers: readonly ReceiverState[] | null;
  /** Whether this server is responsible for sending notifications. */
  readonly IsSender: boolean;
  /** Why this server can't read the cluster to check for problems. Empty if its last attempt succeeded or it hasn't tried yet. */
  readonly BlindReason: string;
  /** Whether this server has just started and isn't expected to send notifications yet. */
  readonly IsNotifierStarting: boolean;
}

export interface ServerReports {
  /** One report per server, sorted by name. */
  readonly Servers: readonly ServerReport[] | null;
  /** Whether the request's token can read every node. */
  readonly MayReadAllNodes: boolean;
  /** Whether the request's token can read every service. */
  readonly MayReadAllServices: boolean;
}

export interface ServiceAddress {
  /** The instance's IP address or hostname on the network identified by the tag. */
  readonly Address: string;
  /** The instance's port at this tagged address. */
  readonly Port: number;
}

export interface ServiceAddressInput {
  /** The instance's IP address or hostname on the network identified by the tag. */
  readonly Address?: string;
  /** The instance's port at this tagged address. */
  readonly Port?: number;
}

export interface ServiceCheck {
  /** The ID of a check on the session's node. */
  readonly ID: string;
  /** Stored but unused, because Rollcall has no namespaces. */
  readonly Namespace: string;
}

export interface ServiceCheckInput {
  /** The ID of a check on the session's node. */
  readonly ID?: string;
  /** Stored but unused, because Rollcall has no namespaces. */
  readonly Namespace?: string;
}

export interface ServiceConfigEntry {
  /** The kind of config entry, such as `service-defaults`. It determines which other fields the entry has. Required. */
  readonly Kind: string;
  /** The name of the entry, which is unique within its kind. An entry that configures a service or gateway is named after that service or gateway. `proxy-defaults` is always named `global`, and `exported-services` is named `default`. */
  readonly Name: string;
  /** The protocol that the service speaks: `tcp`, `http`, `http2` or `grpc`. Routes, splits and per-request intentions require one of the last three. Default: `protocol` in the `Config` of `proxy-defaults`, or `tcp`. */
  readonly Protocol: string;
  /** How the service reaches other services. With `direct` (the default), it connects to the local ports of its upstreams. With `transparent`, firewall rules redirect all its connections to the proxy. */
  readonly Mode?: string;
  /** Settings that apply when the proxy is in `transparent` mode. */
  readonly TransparentProxy?: TransparentProxyConfig;
  /** With `strict` (the default), the proxy accepts only clients with a mesh certificate. With `permissive`, a transparent proxy also forwards plaintext connections without enforcing intentions, if the `mesh` entry allows it. */
  readonly MutualTLSMode?: string;
  /** Whether connections to other datacenters and peers pass through mesh gateways. */
  readonly MeshGateway: MeshGatewayConfig;
  /** Exposes individual HTTP paths, such as health check and metrics endpoints, to clients outside the mesh. */
  readonly Expose: {
    /** If true, the agent runs the service's HTTP and gRPC checks through the proxy, on ports starting at `ports.expose_min_port`. TLS checks still run directly. Default: false. */
    readonly Checks?: boolean;
    /** The HTTP paths that the proxy serves without TLS or intentions, each on its own port. */
    readonly Paths?: readonly ExposePath[] | null;
  };
  /** The TLS server name that proxies send when connecting to this service, instead of its mesh name. Set it for a service whose TLS is managed outside the mesh. */
  readonly ExternalSNI?: string;
  /** How this service's proxies connect to its upstreams. */
  readonly UpstreamConfig?: UpstreamConfiguration | null;
  /** Maps this service name to addresses outside the catalog. Transparent proxies reach them through a terminating gateway. Can't be combined with `UpstreamConfig`. */
  readonly Destination?: DestinationConfig | null;
  /** The maximum number of concurrent connections that each of the service's proxies accepts. Additional connections are closed. Default: no limit. */
  readonly MaxInboundConnections?: number;
  /** The timeout for a proxy to connect to its local service instance, in milliseconds. Default: 5000 with Envoy. */
  readonly LocalConnectTimeoutMs?: number;
  /** The timeout for HTTP requests from a proxy to its local service instance, in milliseconds. Default: 15000 (set by Envoy). */
  readonly LocalRequestTimeoutMs?: number;
  /** Set to `exact_balance` to make Envoy spread incoming connections evenly across its threads. By default, the operating system distributes them. */
  readonly BalanceInboundConnections?: string;
  /** Extensions that modify the Envoy sidecar configuration, applied in order. Setting them requires `mesh:write`. */
  readonly EnvoyExtensions?: readonly EnvoyExtension[] | null;
  /** The maximum request header size that the service's proxies accept, in KiB, up to 8192. Default: 60 (set by Envoy). */
  readonly MaxRequestHeadersKB?: number | null;
  /** Up to 64 arbitrary key/value pairs. In `service-defaults`, setting `fail-open` to `true` makes lookups return failing instances when none are healthy. */
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** A hash of the entry's content. The servers compute it on every write and ignore any value you provide. */
  readonly Hash?: number;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex: number;
}

export interface ServiceConnect {
  /** If true, the service handles mesh certificates itself and doesn't need a proxy. Default: false. */
  readonly Native?: boolean;
}

export interface ServiceConnectInput {
  /** If true, the service handles mesh certificates itself and doesn't need a proxy. Default: false. */
  readonly Native?: boolean;
  /** Registers a sidecar proxy along with the service. An empty block is enough: the proxy is named `NAME-sidecar-proxy`, inherits the service's address, tags and metadata, and gets two checks and a port starting at `ports.sidecar_min_port`. The block accepts all service fields except `ID`. */
  readonly SidecarService?: SidecarService;
}

export interface ServiceConsumer {
  /** Stored but unused. Rollcall has no admin partitions, so nothing is exported to a consumer that sets this field. */
  readonly Partition?: string;
  /** The peer to export the service to. `*` is not allowed. */
  readonly Peer?: string;
  /** Rollcall has no sameness groups, so this field must be empty. */
  readonly SamenessGroup?: string;
}

export interface ServiceDefinition {
  /** The instance's role: empty for an ordinary service, `connect-proxy` for a mesh proxy, or `mesh-gateway`, `ingress-gateway`, `terminating-gateway` or `api-gateway`. */
  readonly Kind?: string;
  /** The ID of the service instance, which is unique on its node. Default: the service name. */
  readonly ID?: string;
  /** The service name, shared by all of its instances and used for lookups. Required. Use only letters, digits and `-` so the name is valid in DNS. */
  readonly Name?: string;
  /** Labels for the instance, such as `primary` or `v2`. Clients can filter by tag with the `tag` parameter or by looking up `TAG.NAME.service.consul`. */
  readonly Tags?: readonly string[];
  /** The instance's IP address or hostname. If empty, clients use the node's address. */
  readonly Address?: string;
  /** Additional addresses for the instance, keyed by a tag such as `wan` or `lan_ipv6`. With `translate_wan_addrs`, clients in other datacenters get the `wan` address. */
  readonly TaggedAddresses?: Readonly<Record<string, ServiceAddressInput>>;
  /** Up to 64 key/value pairs describing the instance, such as its version. Keys can contain up to 128 letters, digits, hyphens and underscores, and values can be up to 512 bytes. */
  readonly Meta?: Readonly<Record<string, string>>;
  /** The port that the instance listens on. If `Ports` is set, this is the default port. */
  readonly Port?: number;
  /** Named ports for an instance that listens on more than one. Exactly one must be the default. */
  readonly Ports?: readonly ServicePortInput[];
  /** The path of the Unix socket that the instance listens on, instead of an address and port. */
  readonly SocketPath?: string;
  /** A health check for the agent to run on the instance. */
  readonly Check?: CheckDefinition;
  /** A list of health checks to run in addition to `Check`. The worst status determines the instance's health. */
  readonly Checks?: readonly CheckDefinition[];
  /** The instance's weights in DNS SRV records, which clients can use for weighted load balancing. Default: 1 for both. */
  readonly Weights?: WeightsInput;
  /** The ACL token used to sync the instance to the catalog. It needs `service:write` on the service. When you register over HTTP, the request's token takes precedence. */
  readonly Token?: string;
  /** If true, external tools can change the instance's tags in the catalog, and its agent adopts them. If false (the default), the agent restores its own tags. */
  readonly EnableTagOverride?: boolean;
  /** Settings for a mesh proxy or gateway. Ordinary services don't need them. */
  readonly Proxy?: ConnectProxyConfigInput;
  /** The region and zone where the instance runs. Informational only. */
  readonly Locality?: LocalityInput;
  /** The service's AI workload role and settings. Informational only. */
  readonly AI?: Readonly<Record<string, unknown>>;
  /** How the service participates in the service mesh, which encrypts and authorizes connections between services. */
  readonly Connect?: ServiceConnectInput;
}

export interface ServiceIntentionsConfigEntry {
  /** The kind of config entry, such as `service-defaults`. It determines which other fields the entry has. Required. */
  readonly Kind: string;
  /** The name of the entry, which is unique within its kind. An entry that configures a service or gateway is named after that service or gateway. `proxy-defaults` is always named `global`, and `exported-services` is named `default`. */
  readonly Name: string;
  /** The services that are allowed or denied access to the service that this entry is named after. An entry named `*` applies to all services. */
  readonly Sources: readonly SourceIntention[] | null;
  /** Requires a valid JSON Web Token on every allowed request. Only Envoy verifies tokens, and only for HTTP services. */
  readonly JWT?: IntentionJWTRequirement | null;
  /** Up to 64 arbitrary key/value pairs. In `service-defaults`, setting `fail-open` to `true` makes lookups return failing instances when none are healthy. */
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** A hash of the entry's content. The servers compute it on every write and ignore any value you provide. */
  readonly Hash?: number;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex: number;
}

export interface ServiceName {
  /** The service's name in the catalog. */
  readonly Name: string;
}

export interface ServiceNode {
  /** The node's UUID. Empty if the node was registered without one. */
  readonly ID: string;
  /** The name of the node (the machine), which is unique in its datacenter. */
  readonly Node: string;
  /** The node's IP address or hostname. Also used for services that don't specify their own address. */
  readonly Address: string;
  /** The name of the datacenter that the node belongs to. */
  readonly Datacenter: string;
  /** Additional addresses for the node, keyed by a tag such as `lan` or `wan`. With `translate_wan_addrs`, clients in other datacenters get the `wan` address. */
  readonly TaggedAddresses: Readonly<Record<string, string>> | null;
  /** Key/value metadata for the node. You can match on it with filters or the `node-meta` parameter. */
  readonly NodeMeta: Readonly<Record<string, string>> | null;
  /** The instance's role: empty for an ordinary service, `connect-proxy` for a mesh proxy, or `mesh-gateway`, `ingress-gateway`, `terminating-gateway` or `api-gateway`. */
  readonly ServiceKind: string;
  /** The ID of the service instance, which is unique on its node. Default: the service name. */
  readonly ServiceID: string;
  /** The service name, shared by all of its instances and used for lookups. */
  readonly ServiceName: string;
  /** Labels for the instance, such as `primary` or `v2`. Clients can filter by tag with the `tag` parameter or by looking up `TAG.NAME.service.consul`. */
  readonly ServiceTags: readonly string[] | null;
  /** The instance's IP address or hostname. If empty, clients use the node's address. */
  readonly ServiceAddress: string;
  /** Additional addresses for the instance, keyed by a tag such as `wan` or `lan_ipv6`. With `translate_wan_addrs`, clients in other datacenters get the `wan` address. */
  readonly ServiceTaggedAddresses?: Readonly<Record<string, ServiceAddress>> | null;
  /** The instance's weights in DNS SRV records, which clients can use for weighted load balancing. Default: 1 for both. */
  readonly ServiceWeights: Weights;
  /** Up to 64 key/value pairs describing the instance, such as its version. Keys can contain up to 128 letters, digits, hyphens and underscores, and values can be up to 512 bytes. */
  readonly ServiceMeta: Readonly<Record<string, string>> | null;
  /** The port that the instance listens on. If `Ports` is set, this is the default port. */
  readonly ServicePort: number;
  /** Named ports for an instance that listens on more than one. Exactly one must be the default. */
  readonly ServicePorts?: readonly ServicePort[] | null;
  /** The path of the Unix socket that the instance listens on, instead of an address and port. */
  readonly ServiceSocketPath: string;
  /** If true, external tools can change the instance's tags in the catalog, and its agent adopts them. If false (the default), the agent restores its own tags. */
  readonly ServiceEnableTagOverride: boolean;
  /** Settings for a mesh proxy or gateway. Ordinary services don't need them. */
  readonly ServiceProxy: ConnectProxyConfig;
  /** How the service participates in the service mesh, which encrypts and authorizes connections between services. */
  readonly ServiceConnect: ServiceConnect;
  /** The region and zone where the instance runs. Informational only. */
  readonly ServiceLocality: Locality | null;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex: number;
  /** The peer cluster that this record was imported from. Empty or omitted for local records. */
  readonly PeerName?: string;
}

export interface ServicePort {
  /** The name of the port, such as `http` or `metrics`. It must be unique within the instance. */
  readonly Name: string;
  /** The port number, which must be greater than 0. */
  readonly Port: number;
  /** If true, this port is used when a client doesn't request one by name. Exactly one port must be the default. */
  readonly Default: boolean;
}

export interface ServicePortInput {
  /** The name of the port, such as `http` or `metrics`. It must be unique within the instance. */
  readonly Name?: string;
  /** The port number, which must be greater than 0. */
  readonly Port?: number;
  /** If true, this port is used when a client doesn't request one by name. Exactly one port must be the default. */
  readonly Default?: boolean;
}

export interface ServiceQuery {
  /** The name of the service to look up. Required. */
  readonly Service: string;
  /** Where to look if this datacenter has no healthy instances. The query returns results from the first location that has any. */
  readonly Failover: QueryDatacenterOptions;
  /** If true, also excludes instances in the warning state. By default, only critical instances are excluded. */
  readonly OnlyPassing: boolean;
  /** The IDs of checks to ignore when determining an instance's health. */
  readonly IgnoreCheckIDs: readonly string[] | null;
  /** Sorts instances by estimated round-trip time from this node. Use `_agent` for the agent that received the request, or `_ip` for the node with the client's address. Default: random order. */
  readonly Near: string;
  /** An instance must have all of these tags. Prefix a tag with `!` to exclude instances that have it. */
  readonly Tags: readonly string[] | null;
  /** Key/value pairs that must be present in the node's metadata. */
  readonly NodeMeta: Readonly<Record<string, string>> | null;
  /** Key/value pairs that must be present in the instance's metadata. */
  readonly ServiceMeta: Readonly<Record<string, string>> | null;
  /** If true, the query returns the service's mesh-capable instances: its proxies and native instances. Default: false. */
  readonly Connect: boolean;
  /** The peer cluster to return instances from. Default: this cluster. */
  readonly Peer: string;
  /** Rollcall has no sameness groups, so this field must be empty. */
  readonly SamenessGroup: string;
}

export interface ServiceQueryInput {
  /** The name of the service to look up. Required. */
  readonly Service?: string;
  /** Where to look if this datacenter has no healthy instances. The query returns results from the first location that has any. */
  readonly Failover?: QueryDatacenterOptionsInput;
  /** If true, also excludes instances in the warning state. By default, only critical instances are excluded. */
  readonly OnlyPassing?: boolean;
  /** The IDs of checks to ignore when determining an instance's health. */
  readonly IgnoreCheckIDs?: readonly string[];
  /** Sorts instances by estimated round-trip time from this node. Use `_agent` for the agent that received the request, or `_ip` for the node with the client's address. Default: random order. */
  readonly Near?: string;
  /** An instance must have all of these tags. Prefix a tag with `!` to exclude instances that have it. */
  readonly Tags?: readonly string[];
  /** Key/value pairs that must be present in the node's metadata. */
  readonly NodeMeta?: Readonly<Record<string, string>>;
  /** Key/value pairs that must be present in the instance's metadata. */
  readonly ServiceMeta?: Readonly<Record<string, string>>;
  /** If true, the query returns the service's mesh-capable instances: its proxies and native instances. Default: false. */
  readonly Connect?: boolean;
  /** The peer cluster to return instances from. Default: this cluster. */
  readonly Peer?: string;
  /** Rollcall has no sameness groups, so this field must be empty. */
  readonly SamenessGroup?: string;
}

export interface ServiceResolverConfigEntry {
  /** The kind of config entry, such as `service-defaults`. It determines which other fields the entry has. Required. */
  readonly Kind: string;
  /** The name of the entry, which is unique within its kind. An entry that configures a service or gateway is named after that service or gateway. `proxy-defaults` is always named `global`, and `exported-services` is named `default`. */
  readonly Name: string;
  /** The subset to use when a request doesn't specify one. Default: all instances of the service. */
  readonly DefaultSubset?: string;
  /** Named groups of the service's instances, such as `v1` and `v2`, to which routes and splits can send requests. Names can contain up to 63 lowercase letters, digits and hyphens. */
  readonly Subsets?: Readonly<Record<string, ServiceResolverSubset>> | null;
  /** Sends all requests for this service to another service, subset, datacenter or peer. Can't be combined with `Failover`. */
  readonly Redirect?: ServiceResolverRedirect | null;
  /** Where to send requests when no healthy instances remain. Keyed by subset name, with `*` matching all other subsets. */
  readonly Failover?: Readonly<Record<string, ServiceResolverFailover>> | null;
  /** Locality-aware routing isn't supported, so `Mode` must be empty. */
  readonly PrioritizeByLocality?: ServiceResolverPrioritizeByLocality | null;
  /** The timeout for connecting to an instance of the service. Default: 5 seconds. */
  readonly ConnectTimeout?: string;
  /** The timeout for an HTTP request to the service, including the full response. Routes can override it. Default: 15 seconds (set by Envoy). */
  readonly RequestTimeout?: string;
  /** How proxies balance connections and requests across the service's instances. */
  readonly LoadBalancer?: LoadBalancer | null;
  /** Up to 64 arbitrary key/value pairs. In `service-defaults`, setting `fail-open` to `true` makes lookups return failing instances when none are healthy. */
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** A hash of the entry's content. The servers compute it on every write and ignore any value you provide. */
  readonly Hash?: number;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex: number;
}

export interface ServiceResolverFailover {
  /** The name of the service that receives the requests. Default: the service that this entry is named after. */
  readonly Service?: string;
  /** The name of a subset defined in the destination's `service-resolver`. Default: its `DefaultSubset`, or all instances. */
  readonly ServiceSubset?: string;
  /** Rollcall has no namespaces, so this field must be empty or `default`. */
  readonly Namespace?: string;
  /** The datacenters to try, in order. Default: the caller's datacenter. */
  readonly Datacenters?: readonly string[] | null;
  /** The services, subsets, datacenters or peers to try, in order. Can't be combined with `Service`, `ServiceSubset` or `Datacenters`. */
  readonly Targets?: readonly ServiceResolverFailoverTarget[] | null;
  /** Reordering targets isn't supported, so `Mode` must be empty. */
  readonly Policy?: ServiceResolverFailoverPolicy | null;
  /** Rollcall has no sameness groups, so this field must be empty. */
  readonly SamenessGroup?: string;
}

export interface ServiceResolverFailoverPolicy {
  /** Has no effect: targets are always tried in their listed order. `proxy-defaults` accepts `sequential` and `order-by-locality`; in a `service-resolver`, it must be empty. */
  readonly Mode?: string;
  /** Stored but unused, because Rollcall does not order failover targets by region. */
  readonly Regions?: readonly string[] | null;
}

export interface ServiceResolverFailoverTarget {
  /** The name of the service that receives the requests. Default: the service that this entry is named after. */
  readonly Service?: string;
  /** The name of a subset defined in the destination's `service-resolver`. Default: its `DefaultSubset`, or all instances. */
  readonly ServiceSubset?: string;
  /** Rollcall has no admin partitions, so this field must be empty or `default`. */
  readonly Partition?: string;
  /** Rollcall has no namespaces, so this field must be empty or `default`. */
  readonly Namespace?: string;
  /** The datacenter to send requests to. Default: the caller's datacenter. */
  readonly Datacenter?: string;
  /** The peer to send requests to. Can't be combined with `Datacenter` or `ServiceSubset`. */
  readonly Peer?: string;
}

export interface ServiceResolverPrioritizeByLocality {
  /** Must be empty, because Rollcall doesn't prioritize instances by region or zone. */
  readonly Mode?: string;
}

export interface ServiceResolverRedirect {
  /** The name of the service that receives the requests. Default: the service that this entry is named after. */
  readonly Service?: string;
  /** The name of a subset defined in the destination's `service-resolver`. Default: its `DefaultSubset`, or all instances. */
  readonly ServiceSubset?: string;
  /** Rollcall has no namespaces, so this field must be empty or `default`. */
  readonly Namespace?: string;
  /** Rollcall has no admin partitions, so this field must be empty or `default`. */
  readonly Partition?: string;
  /** The datacenter to send requests to. Default: the caller's datacenter. */
  readonly Datacenter?: string;
  /** The peer to send requests to. Can't be combined with `Datacenter` or `ServiceSubset`. */
  readonly Peer?: string;
  /** Rollcall has no sameness groups, so this field must be empty. */
  readonly SamenessGroup?: string;
}

export interface ServiceResolverSubset {
  /** A filter expression that selects the subset's instances, such as `Service.Meta.version == v2`. If empty, all instances belong to the subset. */
  readonly Filter?: string;
  /** If true, also excludes instances in the warning state. By default, only critical instances are excluded. */
  readonly OnlyPassing?: boolean;
}

export interface ServiceRoute {
  /** Which requests take this route. If omitted, all requests do. */
  readonly Match?: ServiceRouteMatch | null;
  /** Where to send matching requests, and which timeouts and retries to use. Default: the service that this entry is named after. */
  readonly Destination?: ServiceRouteDestination | null;
}

export interface ServiceRouteDestination {
  /** The name of the service that receives the requests. Default: the service that this entry is named after. */
  readonly Service?: string;
  /** The name of a subset defined in the destination's `service-resolver`. Default: its `DefaultSubset`, or all instances. */
  readonly ServiceSubset?: string;
  /** Rollcall has no namespaces, so this field must be empty or `default`. */
  readonly Namespace?: string;
  /** Rollcall has no admin partitions, so this field must be empty or `default`. */
  readonly Partition?: string;
  /** Replaces the part of the path matched by `PathPrefix` or `PathExact` before forwarding the request. */
  readonly PrefixRewrite?: string;
  /** The timeout for a request and its full response, including retries. A negative duration disables it. Default: `RequestTimeout` from the `service-resolver`, or 15 seconds (set by Envoy). */
  readonly RequestTimeout?: string;
  /** How many times the proxy retries a request that meets one of the retry conditions. Default: 1 if any condition is set. */
  readonly NumRetries?: number;
  /** If true, retries a request when the proxy can't connect to the instance. Default: false. */
  readonly RetryOnConnectFailure?: boolean;
  /** The HTTP status codes that trigger a retry, such as 503. */
  readonly RetryOnStatusCodes?: readonly number[] | null;
  /** The failures that trigger a retry: `5xx`, `gateway-error`, `reset`, `connect-failure`, `envoy-ratelimited`, `retriable-4xx`, `refused-stream`, and for gRPC `cancelled`, `deadline-exceeded`, `internal`, `resource-exhausted` and `unavailable`. */
  readonly RetryOn?: readonly string[] | null;
  /** How long a request can go without transferring data. A negative duration disables the limit. Default: 5 minutes (set by Envoy). */
  readonly IdleTimeout?: string;
  /** Header modifications to apply before the proxy forwards a request. Values can contain Envoy's variables, such as `%DOWNSTREAM_REMOTE_ADDRESS%`. */
  readonly RequestHeaders?: HTTPHeaderModifiers | null;
  /** Header modifications to apply before the proxy returns a response to the caller. */
  readonly ResponseHeaders?: HTTPHeaderModifiers | null;
}

export interface ServiceRouteHTTPMatch {
  /** Matches a request whose path equals this string. Set at most one of `PathExact`, `PathPrefix` and `PathRegex`. */
  readonly PathExact?: string;
  /** Matches a request whose path starts with this string, such as `/admin`. */
  readonly PathPrefix?: string;
  /** Matches a request whose whole path matches this regular expression (RE2). */
  readonly PathRegex?: string;
  /** If true, `PathExact` and `PathPrefix` are case-insensitive. Default: false. */
  readonly CaseInsensitive?: boolean;
  /** Request header conditions, all of which must match. */
  readonly Header?: readonly ServiceRouteHTTPMatchHeader[] | null;
  /** Query parameter conditions, all of which must match. */
  readonly QueryParam?: readonly ServiceRouteHTTPMatchQueryParam[] | null;
  /** Matches a request with one of these HTTP methods, such as `GET`. Default: all methods. */
  readonly Methods?: readonly string[] | null;
}

export interface ServiceRouteHTTPMatchHeader {
  /** The name of the header to test. */
  readonly Name: string;
  /** If true, matches any value, as long as one is present in the request. */
  readonly Present?: boolean;
  /** Matches if the value equals this string. */
  readonly Exact?: string;
  /** Matches if the value starts with this string. */
  readonly Prefix?: string;
  /** Matches if the value ends with this string. */
  readonly Suffix?: string;
  /** Matches the whole value against this regular expression (RE2). */
  readonly Regex?: string;
  /** If true, negates the condition. Default: false. */
  readonly Invert?: boolean;
}

export interface ServiceRouteHTTPMatchQueryParam {
  /** The name of the query parameter to test. */
  readonly Name: string;
  /** If true, matches any value, as long as one is present in the request. */
  readonly Present?: boolean;
  /** Matches if the value equals this string. */
  readonly Exact?: string;
  /** Matches the whole value against this regular expression (RE2). */
  readonly Regex?: string;
}

export interface ServiceRouteMatch {
  /** Path, header, query and method conditions, all of which must match. */
  readonly HTTP?: ServiceRouteHTTPMatch | null;
}

export interface ServiceRouterConfigEntry {
  /** The kind of config entry, such as `service-defaults`. It determines which other fields the entry has. Required. */
  readonly Kind: string;
  /** The name of the entry, which is unique within its kind. An entry that configures a service or gateway is named after that service or gateway. `proxy-defaults` is always named `global`, and `exported-services` is named `default`. */
  readonly Name: string;
  /** The routes for requests to the service. The first matching route wins. Unmatched requests go to the service itself. */
  readonly Routes: readonly ServiceRoute[] | null;
  /** Up to 64 arbitrary key/value pairs. In `service-defaults`, setting `fail-open` to `true` makes lookups return failing instances when none are healthy. */
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** A hash of the entry's content. The servers compute it on every write and ignore any value you provide. */
  readonly Hash?: number;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex: number;
}

export interface ServiceSplit {
  /** The percentage of requests to send to this split, in increments of 0.01. The weights of all splits must add up to 100. */
  readonly Weight: number;
  /** The name of the service that receives the requests. Default: the service that this entry is named after. */
  readonly Service?: string;
  /** The name of a subset defined in the destination's `service-resolver`. Default: its `DefaultSubset`, or all instances. */
  readonly ServiceSubset?: string;
  /** Rollcall has no namespaces, so this field must be empty or `default`. */
  readonly Namespace?: string;
  /** Rollcall has no admin partitions, so this field must be empty or `default`. */
  readonly Partition?: string;
  /** Header modifications to apply before the proxy forwards a request. Values can contain Envoy's variables, such as `%DOWNSTREAM_REMOTE_ADDRESS%`. */
  readonly RequestHeaders?: HTTPHeaderModifiers | null;
  /** Header modifications to apply before the proxy returns a response to the caller. */
  readonly ResponseHeaders?: HTTPHeaderModifiers | null;
}

export interface ServiceSplitterConfigEntry {
  /** The kind of config entry, such as `service-defaults`. It determines which other fields the entry has. Required. */
  readonly Kind: string;
  /** The name of the entry, which is unique within its kind. An entry that configures a service or gateway is named after that service or gateway. `proxy-defaults` is always named `global`, and `exported-services` is named `default`. */
  readonly Name: string;
  /** The destinations to split the service's traffic across. At least one is required. */
  readonly Splits: readonly ServiceSplit[] | null;
  /** Up to 64 arbitrary key/value pairs. In `service-defaults`, setting `fail-open` to `true` makes lookups return failing instances when none are healthy. */
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** A hash of the entry's content. The servers compute it on every write and ignore any value you provide. */
  readonly Hash?: number;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex: number;
}

export interface ServiceState {
  /** The service name, shared by all of its instances and used for lookups. */
  readonly Name: string;
  /** The instance's role: empty for an ordinary service, `connect-proxy` for a mesh proxy, or `mesh-gateway`, `ingress-gateway`, `terminating-gateway` or `api-gateway`. */
  readonly Kind?: string;
  /** The combined tags of all the service's instances. */
  readonly Tags?: readonly string[] | null;
  /** For a proxy, the names of the services that its instances represent. */
  readonly ProxyFor?: readonly string[] | null;
  /** The instances' `external-source` metadata values, which identify the tools that registered them. */
  readonly ExternalSources?: readonly string[] | null;
  /** The number of instances with a critical check, including node and sidecar proxy checks. */
  readonly Critical?: number;
  /** The number of instances whose worst check status is warning, or whose app is healthy between repeated crashes. */
  readonly Warning?: number;
  /** How many of the critical and warning instances fail only because of a node check. */
  readonly ByNode?: number;
  /** The number of instances in service or node maintenance mode. */
  readonly Maintenance?: number;
  /** The number of instances whose checks all pass. */
  readonly Passing?: number;
  /** The number of instances with no service or node checks. */
  readonly Unchecked?: number;
  /** Why a settings rollout has failed, is rejected or is blocked, from the `run-problem` metadata of an instance whose wrapper and agent are running. */
  readonly RolloutProblem?: string;
  /** The index of a recent change to the settings of a failing instance, or `several`, from its `run-change` metadata. */
  readonly RecentChange?: string;
  /** Why an instance can't save its state file, from its `run-unsaved` metadata. */
  readonly Unsaved?: string;
  /** How an app that keeps crashing under `rollcall run` last ended, from an instance's `run-crashes` metadata. It is also set while the app is healthy between crashes. */
  readonly Crashes?: string;
}

export interface ServiceSummary {
  /** The instance's role: empty for an ordinary service, `connect-proxy` for a mesh proxy, or `mesh-gateway`, `ingress-gateway`, `terminating-gateway` or `api-gateway`. */
  readonly Kind?: string;
  /** The service name, shared by all of its instances and used for lookups. */
  readonly Name: string;
  /** The combined tags of all the service's instances. */
  readonly Tags: readonly string[] | null;
  /** The names of the nodes that the instances run on. */
  readonly Nodes: readonly string[] | null;
  /** The number of registered instances of the service. */
  readonly InstanceCount: number;
  /** The number of passing checks across the instances, their nodes and their proxies. */
  readonly ChecksPassing: number;
  /** The number of warning checks across the instances, their nodes and their proxies. */
  readonly ChecksWarning: number;
  /** The number of critical checks across the instances, their nodes and their proxies. */
  readonly ChecksCritical: number;
  /** The instances' `external-source` metadata values, which identify the tools that registered them. */
  readonly ExternalSources: readonly string[] | null;
  /** Details that apply only if the service is a gateway. */
  readonly GatewayConfig: GatewayConfig;
  /** The datacenter where the instances run. */
  readonly Datacenter: string;
  /** True if the service has proxies and they all use `transparent` mode. */
  readonly TransparentProxy: boolean;
  /** True if the service participates in the service mesh without a proxy. */
  readonly ConnectNative: boolean;
  /** True if the service has at least one mesh proxy. */
  readonly ConnectedWithProxy: boolean;
  /** True if the service has instances and a gateway forwards connections to it. */
  readonly ConnectedWithGateway: boolean;
  /** The peer cluster that this record was imported from. Empty or omitted for local records. */
  readonly PeerName?: string;
}

export interface ServiceTxnOp {
  /** The operation: `get` reads the record, `set` writes it, and `delete` removes it. `cas` and `delete-cas` write or remove it only if its `ModifyIndex` still matches. */
  readonly Verb?: string;
  /** The name of the node on which the instance is registered. */
  readonly Node?: string;
  /** The service instance to write. To read or delete an instance, you need only its `ID`. */
  readonly Service?: AgentServiceInput;
}

export interface ServiceUsage {
  /** The number of nodes in the datacenter's catalog. */
  readonly Nodes: number;
  /** The number of distinct service names in the catalog. */
  readonly Services: number;
  /** The total number of service instances, including proxies and gateways. */
  readonly ServiceInstances: number;
  /** The number of instances in the service mesh, by kind. `connect-native` counts services that don't need a proxy. */
  readonly ConnectServiceInstances: Readonly<Record<string, number>> | null;
  /** The number of instances, excluding proxies, gateways and the servers' `consul` service. The name comes from Consul; Rollcall has no billing. */
  readonly BillableServiceInstances: number;
}

export interface Session {
  /** The session's UUID, generated by the servers. Use it to acquire locks and renew the session. */
  readonly ID: string;
  /** A human-readable name for the session. It doesn't have to be unique. */
  readonly Name: string;
  /** The node that the session belongs to. The session ends when this node is deregistered. Default: the agent's node. */
  readonly Node: string;
  /** How long the session's locks stay unavailable after it ends, giving the previous holder time to notice. Defaults to 15 seconds and is capped at 60. Numbers below 1000 are interpreted as seconds. */
  readonly LockDelay: number;
  /** What happens to the locked keys when the session ends: `release` (the default) unlocks them, and `delete` deletes them. */
  readonly Behavior: string;
  /** The session ends unless it is renewed within this time, such as `30s`. The leader waits twice this long before invalidating the session. Must be between `session_ttl_min` (10 seconds) and 24 hours. Default: no TTL. */
  readonly TTL: string;
  /** The IDs of checks on the session's node. The session ends when one of them becomes critical or is removed. Default: `serfHealth`, which fails when the node's agent does. An empty list removes this default. */
  readonly NodeChecks: readonly string[] | null;
  /** Service checks on the session's node. The session ends when one of them becomes critical or is removed. */
  readonly ServiceChecks: readonly ServiceCheck[] | null;
  /** An older form of `NodeChecks`: the IDs of additional checks that the session depends on. An empty list also removes the default `serfHealth`. */
  readonly Checks?: readonly string[] | null;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex: number;
}

export interface SessionCreateResponse {
  /** The new session's UUID, used to acquire locks and renew the session. */
  readonly ID: string;
}

export interface SessionInput {
  /** The session's UUID, generated by the servers. Use it to acquire locks and renew the session. */
  readonly ID?: string;
  /** A human-readable name for the session. It doesn't have to be unique. */
  readonly Name?: string;
  /** The node that the session belongs to. The session ends when this node is deregistered. Default: the agent's node. */
  readonly Node?: string;
  /** How long the session's locks stay unavailable after it ends, giving the previous holder time to notice. Defaults to 15 seconds and is capped at 60. Numbers below 1000 are interpreted as seconds. */
  readonly LockDelay?: number | string;
  /** What happens to the locked keys when the session ends: `release` (the default) unlocks them, and `delete` deletes them. */
  readonly Behavior?: string;
  /** The session ends unless it is renewed within this time, such as `30s`. The leader waits twice this long before invalidating the session. Must be between `session_ttl_min` (10 seconds) and 24 hours. Default: no TTL. */
  readonly TTL?: string;
  /** The IDs of checks on the session's node. The session ends when one of them becomes critical or is removed. Default: `serfHealth`, which fails when the node's agent does. An empty list removes this default. */
  readonly NodeChecks?: readonly string[];
  /** Service checks on the session's node. The session ends when one of them becomes critical or is removed. */
  readonly ServiceChecks?: readonly ServiceCheckInput[];
  /** An older form of `NodeChecks`: the IDs of additional checks that the session depends on. An empty list also removes the default `serfHealth`. */
  readonly Checks?: readonly string[];
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex?: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex?: number;
}

export interface SidecarConnect {
  /** Must be false, because a proxy can't be a mesh-native service. */
  readonly Native?: boolean;
  /** Must be omitted, because a sidecar can't have its own sidecar. */
  readonly SidecarService?: unknown;
}

export interface SidecarService {
  /** The instance's role: empty for an ordinary service, `connect-proxy` for a mesh proxy, or `mesh-gateway`, `ingress-gateway`, `terminating-gateway` or `api-gateway`. */
  readonly Kind?: string;
  /** The ID of the service instance, which is unique on its node. Default: the service name. */
  readonly ID?: string;
  /** The service name, shared by all of its instances and used for lookups. Required. Use only letters, digits and `-` so the name is valid in DNS. */
  readonly Name?: string;
  /** Labels for the instance, such as `primary` or `v2`. Clients can filter by tag with the `tag` parameter or by looking up `TAG.NAME.service.consul`. */
  readonly Tags?: readonly string[];
  /** The instance's IP address or hostname. If empty, clients use the node's address. */
  readonly Address?: string;
  /** Additional addresses for the instance, keyed by a tag such as `wan` or `lan_ipv6`. With `translate_wan_addrs`, clients in other datacenters get the `wan` address. */
  readonly TaggedAddresses?: Readonly<Record<string, ServiceAddressInput>>;
  /** Up to 64 key/value pairs describing the instance, such as its version. Keys can contain up to 128 letters, digits, hyphens and underscores, and values can be up to 512 bytes. */
  readonly Meta?: Readonly<Record<string, string>>;
  /** The port that the instance listens on. If `Ports` is set, this is the default port. */
  readonly Port?: number;
  /** Named ports for an instance that listens on more than one. Exactly one must be the default. */
  readonly Ports?: readonly ServicePortInput[];
  /** The path of the Unix socket that the instance listens on, instead of an address and port. */
  readonly SocketPath?: string;
  /** A health check for the agent to run on the instance. */
  readonly Check?: CheckDefinition;
  /** A list of health checks to run in addition to `Check`. The worst status determines the instance's health. */
  readonly Checks?: readonly CheckDefinition[];
  /** The instance's weights in DNS SRV records, which clients can use for weighted load balancing. Default: 1 for both. */
  readonly Weights?: WeightsInput;
  /** The ACL token used to sync the instance to the catalog. It needs `service:write` on the service. When you register over HTTP, the request's token takes precedence. */
  readonly Token?: string;
  /** If true, external tools can change the instance's tags in the catalog, and its agent adopts them. If false (the default), the agent restores its own tags. */
  readonly EnableTagOverride?: boolean;
  /** Settings for a mesh proxy or gateway. Ordinary services don't need them. */
  readonly Proxy?: ConnectProxyConfigInput;
  /** The region and zone where the instance runs. Informational only. */
  readonly Locality?: LocalityInput;
  /** The service's AI workload role and settings. Informational only. */
  readonly AI?: Readonly<Record<string, unknown>>;
  /** A sidecar is a proxy, so it can neither be native nor have a sidecar. Leave this block out. */
  readonly Connect?: SidecarConnect;
}

export interface SourceIntention {
  /** The name of the service that opens the connections, or `*` for all services. */
  readonly Name: string;
  /** Whether to `allow` or `deny` all connections from the source. Set either this field or `Permissions`. */
  readonly Action?: string;
  /** Per-request HTTP rules, used instead of `Action`. The first matching rule wins. If none match, the default intention policy applies. */
  readonly Permissions?: readonly IntentionPermission[] | null;
  /** The intention's precedence, computed by the servers. Exact names rank higher than `*`. If several intentions match a connection, the highest precedence wins. */
  readonly Precedence: number;
  /** The UUID of an intention created through the legacy ID-based API. Writing the whole entry removes it. */
  readonly LegacyID?: string;
  /** The source type. Always `consul`, meaning a service in the catalog. */
  readonly Type: string;
  /** A human-readable explanation of why the intention exists. */
  readonly Description?: string;
  /** The metadata of an intention created through the legacy ID-based API. */
  readonly LegacyMeta?: Readonly<Record<string, string>> | null;
  /** When the intention was created through the legacy ID-based API. */
  readonly LegacyCreateTime?: string | null;
  /** When the intention was last changed through the legacy ID-based API. */
  readonly LegacyUpdateTime?: string | null;
  /** The peer cluster where the calling service runs. Omitted for services in this cluster. */
  readonly Peer?: string;
  /** Rollcall has no sameness groups, so this field must be empty. */
  readonly SamenessGroup?: string;
}

export interface StateChange {
  /** The Raft index of the request that made the change. All changes from a request share the same index. */
  readonly Index: number;
  /** The time of the request, or null if unknown. */
  readonly Time: string | null;
  /** What changed: `node`, `service`, `check`, `key`, `session`, `leader`, `snapshot`, `config-entry`, `intention`, `acl` or `query`. */
  readonly Kind: string;
  /** What happened: `created`, `changed` or `deleted`; `elected` for a leader, and `restored` for a snapshot. */
  readonly Action: string;
  /** The name of the changed record, as `KIND/NAME` for config entries and ACL records. If the row represents several changes, this is the common prefix of their names. */
  readonly Name: string;
  /** The ID of the changed policy, role, binding rule or prepared query. */
  readonly ID?: string;
  /** The name of the node that the changed record belongs to. */
  readonly Node?: string;
  /** The name of the service that the changed instance or check belongs to. */
  readonly Service?: string;
  /** The ID of the changed instance, or of the instance that the changed check tests. */
  readonly ServiceID?: string;
  /** The ID of the check that changed. */
  readonly CheckID?: string;
  /** A check's status before the change, or an instance's status when it was deleted. */
  readonly Before?: string;
  /** A check's status after the change, or an instance's status when it was created. */
  readonly Status?: string;
  /** The beginning of a check's output or notes. For intentions, lists the sources that changed. */
  readonly Output?: string;
  /** The number of changes that this row represents. Omitted for a single change. */
  readonly Count?: number;
  /** True if this row's keys were removed by a recursive delete. */
  readonly IsRecursive?: boolean;
  /** Who made the change. Omitted if the author is unknown or you don't have permission to see it. */
  readonly Author?: ChangeAuthor | null;
  /** The record's value before the change. Included only with the `values` parameter. */
  readonly Previous?: PreviousValue | null;
  /** Why `Previous` is omitted: `permission` if you don't have write access to the record, `newer-policy` if that access comes from a policy that was created or edited after the change, or `not-kept` if the value isn't in the history. */
  readonly Withheld?: string;
}

export interface Status {
  /** The leader's validation results for this entry, one per condition type. */
  readonly Conditions: readonly Condition[] | null;
}

export interface StorageUsage {
  /** The estimated in-memory size of the cluster's data on the leader, in bytes. */
  readonly SizeBytes: number;
  /** The size at which the leader starts rejecting new data, in bytes. Set by `limits.storage_max_bytes`. */
  readonly QuotaBytes: number;
}

export interface TCPRouteConfigEntry {
  /** The kind of config entry, such as `service-defaults`. It determines which other fields the entry has. Required. */
  readonly Kind: string;
  /** The name of the entry, which is unique within its kind. An entry that configures a service or gateway is named after that service or gateway. `proxy-defaults` is always named `global`, and `exported-services` is named `default`. */
  readonly Name: string;
  /** The API gateways or individual listeners that the route attaches to. */
  readonly Parents: readonly ResourceReference[] | null;
  /** The service that receives the connections. Only one is allowed. */
  readonly Services: readonly TCPService[] | null;
  /** Whether the entry is accepted and in use and, if not, why. Set by the leader and ignored in writes. */
  readonly Status: Status;
  /** Up to 64 arbitrary key/value pairs. In `service-defaults`, setting `fail-open` to `true` makes lookups return failing instances when none are healthy. */
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** A hash of the entry's content. The servers compute it on every write and ignore any value you provide. */
  readonly Hash?: number;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex: number;
}

export interface TCPService {
  /** The name of the mesh service that receives the traffic. */
  readonly Name: string;
  /** The SDS certificate that the gateway presents to this service's clients. */
  readonly TLS?: GatewayServiceTLSConfig | null;
  /** Limits on the connections and requests that the gateway sends to this service. */
  readonly Limits?: APIGatewayLimits | null;
}

export interface TableSummary {
  /** The name of the table, such as `nodes`. */
  readonly Name: string;
  /** The number of records in the table. */
  readonly Records: number;
  /** A hash of all records in the table. Servers with identical data have identical hashes. */
  readonly Hash: string;
}

export interface TerminatingGatewayConfigEntry {
  /** The kind of config entry, such as `service-defaults`. It determines which other fields the entry has. Required. */
  readonly Kind: string;
  /** The name of the entry, which is unique within its kind. An entry that configures a service or gateway is named after that service or gateway. `proxy-defaults` is always named `global`, and `exported-services` is named `default`. */
  readonly Name: string;
  /** The external services that mesh services can reach through this gateway. */
  readonly Services: readonly LinkedService[] | null;
  /** Up to 64 arbitrary key/value pairs. In `service-defaults`, setting `fail-open` to `true` makes lookups return failing instances when none are healthy. */
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** A hash of the entry's content. The servers compute it on every write and ignore any value you provide. */
  readonly Hash?: number;
  /** The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers. */
  readonly CreateIndex: number;
  /** The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes. */
  readonly ModifyIndex: number;
}

export interface TestDelivery {
  /** The name of the receiver in the configuration. */
  readonly Name: string;
  /** The HTTP status of the response, or 0 if there was none. */
  readonly StatusCode: number;
  /** Why the delivery failed. Empty on success. */
  readonly Error: string;
}

export interface TimeoutFilter {
  /** The timeout for a request and its full response, including retries. A negative duration disables it. Default: `RequestTimeout` from the `service-resolver`, or 15 seconds (set by Envoy). */
  readonly RequestTimeout: number;
  /** How long a request can go without transferring data. A negative duration disables the limit. Default: 5 minutes (set by Envoy). */
  readonly IdleTimeout: number;
}

export interface Top {
  /** The length of the recording, in milliseconds. All counts are totals over this period. */
  readonly DurationMs: number;
  /** The 50 groups of calls that caused the most load, heaviest first. Each call is weighted the same as 4,096 bytes of replies. */
  readonly Rows: readonly TopRow[] | null;
  /** Totals for all recorded calls, including those not shown in a row but excluding `BetweenServers`. */
  readonly Total: TopCounts;
  /** Totals for server-to-server calls, such as forwarded requests. These don't appear in any row. */
  readonly BetweenServers: TopCounts;
  /** The maximum number of calls that could be missing from a row, because the recording tracks a limited number of groups. The totals are exact. */
  readonly MaxMissedCalls: number;
  /** The names of the agents whose calls were recorded. */
  readonly Agents: readonly string[] | null;
  /** The servers that didn't record and why, keyed by name. */
  readonly Missing: Readonly<Record<string, string>> | null;
}

export interface TopCounts {
  /** The number of replies during the recording, including errors and stream events. */
  readonly Calls: number;
  /** How many of the `Calls` were blocking query replies or stream events. */
  readonly Blocking: number;
  /** The total size of the replies, in bytes. */
  readonly Bytes: number;
  /** The number of failed calls. Reading a nonexistent record isn't an error. */
  readonly Errors: number;
}

export interface TopRow {
  /** The source address, token, method or subject that this row groups calls by, depending on the `by` parameter. */
  readonly Name: string;
  /** The source address's node name or the token's description. Empty if unknown. */
  readonly Description: string;
  /** The number of replies during the recording, including errors and stream events. */
  readonly Calls: number;
  /** How many of the `Calls` were blocking query replies or stream events. */
  readonly Blocking: number;
  /** The total size of the replies, in bytes. */
  readonly Bytes: number;
  /** The number of failed calls. Reading a nonexistent record isn't an error. */
  readonly Errors: number;
}

export interface TransparentProxyConfig {
  /** The port on which the proxy receives its service's redirected outbound connections. Default: 15001. */
  readonly OutboundListenerPort?: number;
  /** If true, transparent proxies can dial individual instances by IP address, in addition to using the service's virtual IP. Default: false. */
  readonly DialedDirectly?: boolean;
}

export interface TransparentProxyConfigInput {
  /** The port on which the proxy receives its service's redirected outbound connections. Default: 15001. */
  readonly OutboundListenerPort?: number;
  /** If true, transparent proxies can dial individual instances by IP address, in addition to using the service's virtual IP. Default: false. */
  readonly DialedDirectly?: boolean;
}

export interface TransparentProxyMeshConfig {
  /** If true, transparent proxies close connections to addresses outside the mesh. By default, they pass these connections through unchanged. */
  readonly MeshDestinationsOnly: boolean;
}

export interface Troubleshooting {
  /** Whether the source can reach the destination: `passed`, `failed`, `partial` (only some requests pass) or `unknown` (cannot be checked). */
  readonly Status: string;
  /** The name of the first step with this status. Empty if all steps passed. */
  readonly Step: string;
  /** A one-sentence, human-readable conclusion. */
  readonly Summary: string;
  /** The steps checked, in the order a request passes through them. Outside the mesh, there are no `certificate`, `intention` or `route` steps. */
  readonly Steps: readonly TroubleshootingStep[] | null;
}

export interface TroubleshootingFinding {
  /** The result of this finding: `passed`, `failed`, `partial` (only some requests pass) or `unknown` (cannot be checked). */
  readonly Status: string;
  /** A human-readable description of the finding. */
  readonly Text: string;
  /** What to do about the finding. Commands and settings are wrapped in backticks. */
  readonly Advice: string;
}

export interface TroubleshootingStep {
  /** The part of the request path that this step examines: `registration`, `sidecar`, `certificate`, `intention`, `route` or `instances`. */
  readonly Name: string;
  /** The worst status among this step's findings, or `skipped` if an earlier step failed. */
  readonly Status: string;
  /** This step's findings, each with its own status. */
  readonly Findings: readonly TroubleshootingFinding[] | null;
}

export interface TxnError {
  /** The zero-based position of the failed operation in the request. */
  readonly OpIndex: number;
  /** Why the operation failed. */
  readonly What: string;
}

export interface TxnReadResponse {
  /** The records returned by the operations, in order. Deletes return nothing, and `get-tree` returns one result for each key. Null if the transaction failed. */
  readonly Results: readonly TxnResult[] | null;
  /** The operations that failed. If there are any, nothing was changed. Null on success. */
  readonly Errors: readonly TxnError[] | null;
  /** The result's Raft index, as in the `X-Consul-Index` header. */
  readonly Index: number;
  /** The time since the responding server's last contact with the leader, in nanoseconds. Always 0 on the leader. */
  readonly LastContact: number;
  /** True if the responding server has a known leader. If false, the result may be stale. */
  readonly KnownLeader: boolean;
  /** The consistency mode of the read: `leader`, `stale` or `consistent`. Empty if the endpoint doesn't report one. */
  readonly ConsistencyLevel: string;
  /** Always false. Included for client compatibility. */
  readonly NotModified: boolean;
  /** Always 0. Included for client compatibility. */
  readonly Backend: number;
  /** True if records were omitted because the token isn't allowed to read them. */
  readonly ResultsFilteredByACLs: boolean;
}

export interface TxnResponse {
  /** The records returned by the operations, in order. Deletes return nothing, and `get-tree` returns one result for each key. Null if the transaction failed. */
  readonly Results: readonly TxnResult[] | null;
  /** The operations that failed. If there are any, nothing was changed. Null on success. */
  readonly Errors: readonly TxnError[] | null;
}

export interface TxnResult {
  /** The key that a KV operation read or wrote. Write results don't include the value. */
  readonly KV?: DirEntry | null;
  /** The node that a node operation read or wrote. */
  readonly Node?: Node | null;
  /** The service instance that a service operation read or wrote. */
  readonly Service?: NodeService | null;
  /** The check that a check operation read or wrote. */
  readonly Check?: HealthCheck | null;
}

export interface URLRewrite {
  /** The replacement for the matched path prefix. */
  readonly Path: string;
}

export interface UnsyncedNode {
  /** The name of a node whose agent cannot update the catalog. */
  readonly Node: string;
  /** Why the agent cannot update the catalog. */
  readonly Reason: string;
}

export interface Upstream {
  /** What `DestinationName` refers to: `service` (the default) or `prepared_query`. */
  readonly DestinationType: string;
  /** Rollcall has no namespaces, so this field must be empty or `default`. */
  readonly DestinationNamespace?: string;
  /** The name of the service or prepared query to forward connections to. Required. */
  readonly DestinationName: string;
  /** The datacenter to look up the destination in. Default: the proxy's own datacenter. */
  readonly Datacenter: string;
  /** The IP address on which the proxy listens for connections to this upstream. Default: `127.0.0.1`. */
  readonly LocalBindAddress?: string;
  /** The local port that the service uses to reach this upstream. Either this field or `LocalBindSocketPath` is required. */
  readonly LocalBindPort?: number;
  /** Additional proxy settings for this upstream, such as `protocol`, `connect_timeout_ms`, `limits` and `passive_health_check`. The proxy settings reference explains each key. */
  readonly Config?: Readonly<Record<string, unknown>> | null;
  /** Whether connections to other datacenters and peers pass through mesh gateways. */
  readonly MeshGateway: MeshGatewayConfig;
  /** The name of the peer cluster that exports the destination. Can't be combined with `Datacenter`. */
  readonly DestinationPeer?: string;
  /** Named ports aren't supported in the mesh. The field is stored, but a proxy that sets it receives no configuration. */
  readonly DestinationPort?: string;
  /** Rollcall has no admin partitions, so this field must be empty or `default`. */
  readonly DestinationPartition?: string;
  /** The path of a Unix socket on which the proxy listens for this upstream, instead of `LocalBindPort`. */
  readonly LocalBindSocketPath?: string;
  /** The file mode for `LocalBindSocketPath`, in octal, such as `0600`. */
  readonly LocalBindSocketMode?: string;
  /** True if the upstream comes from a config entry rather than the proxy's registration. Don't set it yourself. */
  readonly CentrallyConfigured?: boolean;
}

export interface UpstreamConfig {
  /** The name of the upstream service to which these settings apply. Required in `Overrides`, and not allowed in `Defaults`. */
  readonly Name?: string;
  /** The name of the peer that exports the upstream service. Empty for services in this cluster. */
  readonly Peer: string;
  /** The protocol used to connect to the upstream: `tcp`, `http`, `http2` or `grpc`. Default: the upstream service's protocol. */
  readonly Protocol?: string;
  /** The timeout for connecting to an upstream instance, in milliseconds. Default: `ConnectTimeout` from its `service-resolver`, or 5000. */
  readonly ConnectTimeoutMs?: number;
  /** Whether connections to other datacenters and peers pass through mesh gateways. */
  readonly MeshGateway: MeshGatewayConfig;
  /** Limits on the connections and requests that each proxy sends to the upstream. */
  readonly Limits?: UpstreamLimits | null;
  /** Controls when a proxy temporarily ejects an instance after failed requests (outlier detection). */
  readonly PassiveHealthCheck?: PassiveHealthCheck | null;
  /** Set to `exact_balance` to make Envoy spread the connections to this upstream evenly across its threads. By default, the operating system distributes them. */
  readonly BalanceOutboundConnections?: string;
  /** A complete Envoy listener, as a JSON string, that replaces the generated listener for this upstream. Setting it requires `mesh:write`. */
  readonly EnvoyListenerJSON?: string;
  /** A complete Envoy cluster, as a JSON string, that replaces the generated cluster for this upstream. Setting it requires `mesh:write`. */
  readonly EnvoyClusterJSON?: string;
}

export interface UpstreamConfiguration {
  /** Settings for individual upstreams, matched by `Name`. They take precedence over `Defaults`. */
  readonly Overrides?: readonly UpstreamConfig[] | null;
  /** Default settings for all of the service's upstreams. */
  readonly Defaults?: UpstreamConfig | null;
}

export interface UpstreamInput {
  /** What `DestinationName` refers to: `service` (the default) or `prepared_query`. */
  readonly DestinationType?: string;
  /** Rollcall has no namespaces, so this field must be empty or `default`. */
  readonly DestinationNamespace?: string;
  /** The name of the service or prepared query to forward connections to. Required. */
  readonly DestinationName?: string;
  /** The datacenter to look up the destination in. Default: the proxy's own datacenter. */
  readonly Datacenter?: string;
  /** The IP address on which the proxy listens for connections to this upstream. Default: `127.0.0.1`. */
  readonly LocalBindAddress?: string;
  /** The local port that the service uses to reach this upstream. Either this field or `LocalBindSocketPath` is required. */
  readonly LocalBindPort?: number;
  /** Additional proxy settings for this upstream, such as `protocol`, `connect_timeout_ms`, `limits` and `passive_health_check`. The proxy settings reference explains each key. */
  readonly Config?: Readonly<Record<string, unknown>>;
  /** Whether connections to other datacenters and peers pass through mesh gateways. */
  readonly MeshGateway?: MeshGatewayConfigInput;
  /** The name of the peer cluster that exports the destination. Can't be combined with `Datacenter`. */
  readonly DestinationPeer?: string;
  /** Named ports aren't supported in the mesh. The field is stored, but a proxy that sets it receives no configuration. */
  readonly DestinationPort?: string;
  /** Rollcall has no admin partitions, so this field must be empty or `default`. */
  readonly DestinationPartition?: string;
  /** The path of a Unix socket on which the proxy listens for this upstream, instead of `LocalBindPort`. */
  readonly LocalBindSocketPath?: string;
  /** The file mode for `LocalBindSocketPath`, in octal, such as `0600`. */
  readonly LocalBindSocketMode?: string;
  /** True if the upstream comes from a config entry rather than the proxy's registration. Don't set it yourself. */
  readonly CentrallyConfigured?: boolean;
}

export interface UpstreamLimits {
  /** The maximum number of connections that each proxy opens to the destination's instances. Default: 1024 (set by Envoy). */
  readonly MaxConnections?: number | null;
  /** The maximum number of HTTP requests that each proxy queues while waiting for a connection to the destination. Additional requests fail. Default: 1024 (set by Envoy). */
  readonly MaxPendingRequests?: number | null;
  /** The maximum number of in-flight HTTP requests from each proxy to the destination. Additional requests fail. Default: 1024 (set by Envoy). */
  readonly MaxConcurrentRequests?: number | null;
}

export interface Usage {
  /** Node, service and instance counts, keyed by datacenter. */
  readonly Usage: Readonly<Record<string, ServiceUsage>> | null;
  /** The result's Raft index, as in the `X-Consul-Index` header. */
  readonly Index: number;
  /** The time since the responding server's last contact with the leader, in nanoseconds. Always 0 on the leader. */
  readonly LastContact: number;
  /** True if the responding server has a known leader. If false, the result may be stale. */
  readonly KnownLeader: boolean;
  /** The consistency mode of the read: `leader`, `stale` or `consistent`. Empty if the endpoint doesn't report one. */
  readonly ConsistencyLevel: string;
  /** Always false. Included for client compatibility. */
  readonly NotModified: boolean;
  /** Always 0. Included for client compatibility. */
  readonly Backend: number;
  /** True if records were omitted because the token isn't allowed to read them. */
  readonly ResultsFilteredByACLs: boolean;
}

export interface UsageEdge {
  /** `service` if the servers can tell which service made the lookups, because their token may register only that service by name, or their node runs no other candidate. `node` if the servers can't tell or your token can't read these records. */
  readonly FromKind: string;
  /** The name of the service or node that made the lookups. Nodes use the same format as `Node` in `Uses`, so this can also be an IP address or `(hidden)`. */
  readonly From: string;
  /** The name of the service that was looked up. */
  readonly To: string;
  /** `DNS` if the server recognized the last lookup as a DNS query, otherwise `API`. */
  readonly Via: string;
  /** The time of the last lookup, to the minute. */
  readonly LastUse: string;
  /** True if the caller is currently watching for changes with a blocking query or a subscription. */
  readonly IsWatching: boolean;
  /** The number of days (UTC) in the period with at least one lookup, up to `PeriodDays`. */
  readonly DaysUsed: number;
}

export interface UsageReport {
  /** Whether each record is in use. A report on one service, key, token or policy has one verdict, `/v1/usage/list` has a verdict for each record, and `/v1/usage/graph` has none. */
  readonly Verdicts: readonly UsageVerdict[] | null;
  /** The nodes and tokens that used the service, key, token or policy during the period, most recent first. Each item aggregates calls with the same node, token and name. For a service without lookups, the items are the listings that could have returned it. Empty for `/v1/usage/list` and `/v1/usage/graph`. */
  readonly Uses: readonly Use[] | null;
  /** For `/v1/usage/graph`, one item per caller and service it looked up during the period. Empty for other endpoints. */
  readonly Edges: readonly UsageEdge[] | null;
  /** When the report was generated, according to the server's clock. The `since` period ends at this time. */
  readonly Now: string;
  /** The length of the `since` period, in days, rounded up. */
  readonly PeriodDays: number;
  /** When the first server started recording usage. Earlier usage is unknown. */
  readonly RecordedSince: string;
  /** The names of the servers that contributed to this report. A name appears as `(hidden)` unless you have `node:read` for it. */
  readonly Servers: readonly string[] | null;
  /** The number of servers in the datacenter. If `Servers` lists fewer, the remaining servers' records are missing. */
  readonly ServerCount: number;
  /** Reasons that usage data may be incomplete for the period, such as an unresponsive server. A verdict can be `unused` only if this list is empty. */
  readonly Gaps: readonly string[] | null;
}

export interface UsageVerdict {
  /** The kind of record that the verdict applies to: `service`, `key`, `token` or `policy`. */
  readonly Kind: string;
  /** A service name, token accessor ID, policy ID or two-segment key prefix, such as `app/config/`. Keys that share their first two segments are tracked together. */
  readonly Name: string;
  /** The description of the token, or the name of the policy. Empty for services and keys. */
  readonly Description: string;
  /** `used` if the servers recorded any use during the period, `unused` if they recorded none and couldn't have missed any, and `unknown` otherwise. */
  readonly Verdict: string;
  /** An explanation of an `unknown` verdict. Empty for other verdicts. */
  readonly Reason: string;
  /** The time of the last recorded use, to the minute, which may predate the period. Null if no use was recorded. */
  readonly LastUse: string | null;
  /** The node that the last use came from, in the same format as `Node` in `Uses`. Empty if no use was recorded. */
  readonly LastNode: string;
}

export interface Use {
  /** What the calls accessed: a `service`, a `key`, a prepared `query` or a `listing` of services. Empty for all other calls, or if `Name` is hidden. */
  readonly Kind: string;
  /** The name of the service or prepared query, or the first two segments of the keys, such as `app/config/`. For a listing, the node whose services were listed, or empty for all nodes. Shows `(others)` if a server merged several names to save memory, `(deleted)` if it merged short-lived names that no longer exist, and `(hidden)` if your token can't read the record. */
  readonly Name: string;
  /** True if the calls covered all keys starting with `Name`, as in a `?recurse` read. */
  readonly IsPrefix: boolean;
  /** The node whose agent sent the calls, or the sender's IP address if no single agent has that address. Shows `(many)` if a server merged several nodes to save memory, `(unknown)` if no server recorded the node, and `(hidden)` if your token doesn't have `node:read` for it. */
  readonly Node: string;
  /** The service that made the calls, by the same rules as `FromKind` in `Edges`. Empty if the servers can't tell. */
  readonly Service: string;
  /** The accessor ID of the token that made the calls. Empty if ACLs are disabled, `(many)` if a server merged usage from several deleted tokens, and `(hidden)` if your token doesn't have `acl:read`. */
  readonly AccessorID: string;
  /** The description of the token in `AccessorID`, or `(deleted)` if that token no longer exists. Empty if `AccessorID` doesn't identify a single token. */
  readonly TokenDescription: string;
  /** `DNS` if the server recognized the last call as a DNS query, otherwise `API`. */
  readonly Via: string;
  /** The time of the last of these calls, to the minute. */
  readonly LastUse: string;
  /** True if the caller is currently watching for changes with a blocking query or a subscription. */
  readonly IsWatching: boolean;
  /** The number of days (UTC) in the period with at least one of these calls, up to `PeriodDays`. */
  readonly DaysUsed: number;
}

export interface UserEvent {
  /** The event's UUID, generated by the sending agent. */
  readonly ID: string;
  /** The event name, such as `deploy`. Watches can filter on it. */
  readonly Name: string;
  /** The data that the sender attached to the event, in Base64. Null if there is none. */
  readonly Payload: string | null;
  /** A regular expression. If set, only agents whose node name matches accept the event. */
  readonly NodeFilter: string;
  /** A regular expression. If set, only agents with a service whose name or ID matches accept the event. */
  readonly ServiceFilter: string;
  /** A regular expression. If set, the service matched by `ServiceFilter` must also have a matching tag. */
  readonly TagFilter: string;
  /** The version of the event's format, which is always 1. */
  readonly Version: number;
  /** The event's Lamport time, a counter that orders events across the cluster. Always 0 in the response to the sender. */
  readonly LTime: number;
}

export interface Verification {
  /** The Raft index at which the summaries in `Tables` were computed. */
  readonly Index: number;
  /** A summary of each table of the cluster's data. */
  readonly Tables: readonly TableSummary[] | null;
  /** The comparison result for each server. */
  readonly Servers: readonly ReplicaResult[] | null;
}

export interface VersionInfo {
  /** Always empty. In Consul, this is the commit that the binary was built from. */
  readonly SHA: string;
  /** The build date that the agent reports to clients, in RFC 3339 format. */
  readonly BuildDate: string;
  /** The Consul release whose API the agent implements. This isn't the Rollcall version. */
  readonly HumanVersion: string;
  /** Always empty, because Rollcall has no FIPS 140 build. */
  readonly FIPS: string;
}

export interface Weights {
  /** The instance's weight while all its checks pass, from 1 to 65535. */
  readonly Passing: number;
  /** The instance's weight while any of its service or node checks is in the warning state, from 0 to 65535. */
  readonly Warning: number;
}

export interface WeightsInput {
  /** The instance's weight while all its checks pass, from 1 to 65535. */
  readonly Passing?: number;
  /** The instance's weight while any of its service or node checks is in the warning state, from 0 to 65535. */
  readonly Warning?: number;
}
