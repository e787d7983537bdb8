/**
 * The parameters, request body and response of every endpoint, and the types of their records.
 *
 * Generated from the schemas of the agent's HTTP routes. To update it: `npm run generate`.
 */

export interface ReadQuery {
  /** The datacenter that handles the request. Default: the datacenter of the agent. */
  readonly dc?: string;
  /** Makes this a blocking query: the response waits until the `X-Consul-Index` of the result is higher than this value. */
  readonly index?: number | string;
  /** The longest time that a request with `index` waits for a change, such as `30s`. Default: `default_query_time` (5 minutes); at most `max_query_time` (10 minutes). Up to a sixteenth is added at random. */
  readonly wait?: string;
}

export interface DcQuery {
  /** The datacenter that handles the request. Default: the datacenter of the agent. */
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
      /** Returns only the records that match this expression on their fields, such as `Meta.version == v2`. */
      readonly filter?: string;
      /** With any value, such as `1`, lists the servers of all datacenters (the WAN pool) in place of the agents of this one. */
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
  /** Enable or disable maintenance mode of this agent's node. */
  "PUT /v1/agent/maintenance": {
    readonly query: {
      /** `true` starts the maintenance mode, which adds a critical check, and `false` ends it. Required. */
      readonly enable?: string;
      /** Why the maintenance starts. The text becomes the notes of the maintenance check. */
      readonly reason?: string;
    };
    readonly body: undefined;
    readonly answer: unknown;
  };
  /** Join the cluster of the agent at an address. */
  "PUT /v1/agent/join/:address": {
    readonly query: {
      /** With any value, such as `1`, joins the servers of another datacenter (the WAN pool). Only a server can do that. */
      readonly wan?: string;
    };
    readonly body: undefined;
    readonly answer: unknown;
  };
  /** Force a failed member into the left state. */
  "PUT /v1/agent/force-leave/:node": {
    readonly query: {
      /** Removes the node from the list of members at once. By default, it stays listed as `left` for a while. */
      readonly prune?: boolean;
      /** Removes the node only from the WAN pool, which connects the servers of all datacenters. The agent must be a server. */
      readonly wan?: boolean;
    };
    readonly body: undefined;
    readonly answer: unknown;
  };
  /** Stream the log of this agent. */
  "GET /v1/agent/monitor": {
    readonly query: {
      /** The lowest level of the lines to send: `trace`, `debug`, `info` (the default), `warn` or `error`. */
      readonly loglevel?: string;
      /** Sends each line of the log as a JSON object. */
      readonly logjson?: boolean;
    };
    readonly body: undefined;
    readonly answer: unknown;
  };
  /** List the services of this agent. */
  "GET /v1/agent/services": {
    readonly query: {
      /** Returns only the records that match this expression on their fields, such as `Meta.version == v2`. */
      readonly filter?: string;
    };
    readonly body: undefined;
    readonly answer: Readonly<Record<string, AgentService>> | null;
  };
  /** Register a service with this agent, or update it. */
  "PUT /v1/agent/service/register": {
    readonly query: {
      /** Removes the checks that the instance has, and that this definition does not contain. By default, they stay. */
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
      /** `true` starts the maintenance mode, which adds a critical check, and `false` ends it. Required. */
      readonly enable?: string;
      /** Why the maintenance starts. The text becomes the notes of the maintenance check. */
      readonly reason?: string;
    };
    readonly body: undefined;
    readonly answer: unknown;
  };
  /** Get a service of this agent. */
  "GET /v1/agent/service/:service": {
    readonly query: {
      /** Makes this a blocking query: the response waits until the `ContentHash` of the instance differs from this value. */
      readonly hash?: string;
      /** The longest time that a request with `hash` waits for a change. Default: 5 minutes; at most 10 minutes. */
      readonly wait?: string;
    };
    readonly body: undefined;
    readonly answer: AgentService;
  };
  /** List the checks of this agent. */
  "GET /v1/agent/checks": {
    readonly query: {
      /** Returns only the records that match this expression on their fields, such as `Meta.version == v2`. */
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
      /** A text for people that explains the status. It becomes the output of the check. */
      readonly note?: string;
    };
    readonly body: undefined;
    readonly answer: unknown;
  };
  /** Set a TTL check to warning and restart its TTL. */
  "PUT /v1/agent/check/warn/:check": {
    readonly query: {
      /** A text for people that explains the status. It becomes the output of the check. */
      readonly note?: string;
    };
    readonly body: undefined;
    readonly answer: unknown;
  };
  /** Set a TTL check to critical and restart its TTL. */
  "PUT /v1/agent/check/fail/:check": {
    readonly query: {
      /** A text for people that explains the status. It becomes the output of the check. */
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
      /** With `text`, the response is only the status as plain text, as with the header `Accept: text/plain`. Default: JSON. */
      readonly format?: string;
    };
    readonly body: undefined;
    readonly answer: AgentServiceChecksInfo;
  };
  /** Get the health of all instances of a service on this agent. */
  "GET /v1/agent/health/service/name/:service": {
    readonly query: {
      /** With `text`, the response is only the status as plain text, as with the header `Accept: text/plain`. Default: JSON. */
      readonly format?: string;
    };
    readonly body: undefined;
    readonly answer: readonly AgentServiceChecksInfo[] | null;
  };
  /** Get the metrics of the last interval of ten seconds. */
  "GET /v1/agent/metrics": {
    readonly query: {
      /** With `prometheus`, the response has the text format of Prometheus, which needs `telemetry.prometheus_retention_time`. Default: JSON. */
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
      /** Lets the agent answer from its cache, without asking a server. The header `Cache-Control` can limit the age of the result. */
      readonly cached?: boolean;
    };
    readonly body: undefined;
    readonly answer: readonly string[] | null;
  };
  /** List all nodes. */
  "GET /v1/catalog/nodes": {
    readonly query: ReadQuery & {
      /** Returns only the records that match this expression on their fields, such as `Meta.version == v2`. */
      readonly filter?: string;
      /** Reads the records that were imported from the peer (another cluster) with this name. Default: the records of this cluster. */
      readonly peer?: string;
      /** Returns only results whose node has this metadata, given as `key:value`. If it is repeated, the node must have all pairs. */
      readonly "node-meta"?: string | readonly string[];
      /** Sorts the results by their estimated round-trip time from the node with this name. `_agent` stands for the node of the agent. */
      readonly near?: string;
    };
    readonly body: undefined;
    readonly answer: readonly Node[] | null;
  };
  /** List all services, with the tags of their instances. */
  "GET /v1/catalog/services": {
    readonly query: ReadQuery & {
      /** Returns only the records that match this expression on their fields, such as `Meta.version == v2`. */
      readonly filter?: string;
      /** Returns only results whose node has this metadata, given as `key:value`. If it is repeated, the node must have all pairs. */
      readonly "node-meta"?: string | readonly string[];
      /** Lets the agent answer from its cache, without asking a server. The header `Cache-Control` can limit the age of the result. */
      readonly cached?: boolean;
    };
    readonly body: undefined;
    readonly answer: Readonly<Record<string, readonly string[] | null>> | null;
  };
  /** List the instances of a service, including unhealthy ones. */
  "GET /v1/catalog/service/:service": {
    readonly query: ReadQuery & {
      /** Returns only the records that match this expression on their fields, such as `Meta.version == v2`. */
      readonly filter?: string;
      /** Reads the records that were imported from the peer (another cluster) with this name. Default: the records of this cluster. */
      readonly peer?: string;
      /** Returns each proxy with the settings that it gets from `proxy-defaults` and `service-defaults`, and not only those of its registration. */
      readonly "merge-central-config"?: boolean;
      /** Returns only the instances that have this tag. If it is repeated, an instance must have all the tags. */
      readonly tag?: string | readonly string[];
      /** Returns only results whose node has this metadata, given as `key:value`. If it is repeated, the node must have all pairs. */
      readonly "node-meta"?: string | readonly string[];
      /** Sorts the results by their estimated round-trip time from the node with this name. `_agent` stands for the node of the agent. */
      readonly near?: string;
      /** Lets the agent answer from its cache, without asking a server. The header `Cache-Control` can limit the age of the result. */
      readonly cached?: boolean;
    };
    readonly body: undefined;
    readonly answer: readonly ServiceNode[] | null;
  };
  /** List the mesh-capable instances of a service. */
  "GET /v1/catalog/connect/:service": {
    readonly query: ReadQuery & {
      /** Returns only the records that match this expression on their fields, such as `Meta.version == v2`. */
      readonly filter?: string;
      /** Reads the records that were imported from the peer (another cluster) with this name. Default: the records of this cluster. */
      readonly peer?: string;
      /** Returns each proxy with the settings that it gets from `proxy-defaults` and `service-defaults`, and not only those of its registration. */
      readonly "merge-central-config"?: boolean;
      /** Returns only the instances that have this tag. If it is repeated, an instance must have all the tags. */
      readonly tag?: string | readonly string[];
      /** Returns only results whose node has this metadata, given as `key:value`. If it is repeated, the node must have all pairs. */
      readonly "node-meta"?: string | readonly string[];
      /** Sorts the results by their estimated round-trip time from the node with this name. `_agent` stands for the node of the agent. */
      readonly near?: string;
      /** Lets the agent answer from its cache, without asking a server. The header `Cache-Control` can limit the age of the result. */
      readonly cached?: boolean;
    };
    readonly body: undefined;
    readonly answer: readonly ServiceNode[] | null;
  };
  /** Get a node, by name or ID, and its services. */
  "GET /v1/catalog/node/:node": {
    readonly query: ReadQuery & {
      /** Returns only the records that match this expression on their fields, such as `Meta.version == v2`. */
      readonly filter?: string;
      /** Reads the records that were imported from the peer (another cluster) with this name. Default: the records of this cluster. */
      readonly peer?: string;
    };
    readonly body: undefined;
    readonly answer: NodeServices | null;
  };
  /** Get a node, by name or ID, and the list of its services. */
  "GET /v1/catalog/node-services/:node": {
    readonly query: ReadQuery & {
      /** Returns only the records that match this expression on their fields, such as `Meta.version == v2`. */
      readonly filter?: string;
      /** Reads the records that were imported from the peer (another cluster) with this name. Default: the records of this cluster. */
      readonly peer?: string;
      /** Returns each proxy with the settings that it gets from `proxy-defaults` and `service-defaults`, and not only those of its registration. */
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
      /** Returns only the records that match this expression on their fields, such as `Meta.version == v2`. */
      readonly filter?: string;
      /** Reads the records that were imported from the peer (another cluster) with this name. Default: the records of this cluster. */
      readonly peer?: string;
    };
    readonly body: undefined;
    readonly answer: readonly HealthCheck[] | null;
  };
  /** List the checks of a service's instances. */
  "GET /v1/health/checks/:service": {
    readonly query: ReadQuery & {
      /** Returns only the records that match this expression on their fields, such as `Meta.version == v2`. */
      readonly filter?: string;
      /** Reads the records that were imported from the peer (another cluster) with this name. Default: the records of this cluster. */
      readonly peer?: string;
      /** Returns only results whose node has this metadata, given as `key:value`. If it is repeated, the node must have all pairs. */
      readonly "node-meta"?: string | readonly string[];
      /** Sorts the results by their estimated round-trip time from the node with this name. `_agent` stands for the node of the agent. */
      readonly near?: string;
    };
    readonly body: undefined;
    readonly answer: readonly HealthCheck[] | null;
  };
  /** List the instances of a service, with their nodes and checks. */
  "GET /v1/health/service/:service": {
    readonly query: ReadQuery & {
      /** Returns only the records that match this expression on their fields, such as `Meta.version == v2`. */
      readonly filter?: string;
      /** Reads the records that were imported from the peer (another cluster) with this name. Default: the records of this cluster. */
      readonly peer?: string;
      /** Returns each proxy with the settings that it gets from `proxy-defaults` and `service-defaults`, and not only those of its registration. */
      readonly "merge-central-config"?: boolean;
      /** Returns only the instances that have this tag. If it is repeated, an instance must have all the tags. */
      readonly tag?: string | readonly string[];
      /** Returns only results whose node has this metadata, given as `key:value`. If it is repeated, the node must have all pairs. */
      readonly "node-meta"?: string | readonly string[];
      /** Sorts the results by their estimated round-trip time from the node with this name. `_agent` stands for the node of the agent. */
      readonly near?: string;
      /** Lets the agent answer from its cache, without asking a server. The header `Cache-Control` can limit the age of the result. */
      readonly cached?: boolean;
      /** Returns only the instances whose checks all pass, including those of their nodes. `?passing` without a value means true. Default: all instances. */
      readonly passing?: boolean;
      /** Also returns the instances that are left out, with the reasons. With the value `dns`, it explains the answer that DNS gives for the service on this agent, with the permissions of its DNS token. */
      readonly explain?: string;
      /** With `passing`, returns failing instances if none passes, provided that the `Meta` of the service's `service-defaults` has `fail-open` set to `true`. */
      readonly "fail-open"?: boolean;
    };
    readonly body: undefined;
    readonly answer: readonly CheckServiceNode[] | ExplainedInstances | InstancesInDns | null;
  };
  /** List the mesh-capable instances of a service, with their nodes and checks. */
  "GET /v1/health/connect/:service": {
    readonly query: ReadQuery & {
      /** Returns only the records that match this expression on their fields, such as `Meta.version == v2`. */
      readonly filter?: string;
      /** Reads the records that were imported from the peer (another cluster) with this name. Default: the records of this cluster. */
      readonly peer?: string;
      /** Returns each proxy with the settings that it gets from `proxy-defaults` and `service-defaults`, and not only those of its registration. */
      readonly "merge-central-config"?: boolean;
      /** Returns only the instances that have this tag. If it is repeated, an instance must have all the tags. */
      readonly tag?: string | readonly string[];
      /** Returns only results whose node has this metadata, given as `key:value`. If it is repeated, the node must have all pairs. */
      readonly "node-meta"?: string | readonly string[];
      /** Sorts the results by their estimated round-trip time from the node with this name. `_agent` stands for the node of the agent. */
      readonly near?: string;
      /** Lets the agent answer from its cache, without asking a server. The header `Cache-Control` can limit the age of the result. */
      readonly cached?: boolean;
      /** Returns only the instances whose checks all pass, including those of their nodes. `?passing` without a value means true. Default: all instances. */
      readonly passing?: boolean;
      /** Also returns the instances that are left out, with the reasons. With the value `dns`, it explains the answer that DNS gives for the service on this agent, with the permissions of its DNS token. */
      readonly explain?: string;
    };
    readonly body: undefined;
    readonly answer: readonly CheckServiceNode[] | ExplainedInstances | InstancesInDns | null;
  };
  /** List the ingress gateways of a service, with their nodes and checks. */
  "GET /v1/health/ingress/:service": {
    readonly query: ReadQuery & {
      /** Returns only the records that match this expression on their fields, such as `Meta.version == v2`. */
      readonly filter?: string;
      /** Reads the records that were imported from the peer (another cluster) with this name. Default: the records of this cluster. */
      readonly peer?: string;
      /** Returns each proxy with the settings that it gets from `proxy-defaults` and `service-defaults`, and not only those of its registration. */
      readonly "merge-central-config"?: boolean;
      /** Returns only the instances that have this tag. If it is repeated, an instance must have all the tags. */
      readonly tag?: string | readonly string[];
      /** Returns only results whose node has this metadata, given as `key:value`. If it is repeated, the node must have all pairs. */
      readonly "node-meta"?: string | readonly string[];
      /** Sorts the results by their estimated round-trip time from the node with this name. `_agent` stands for the node of the agent. */
      readonly near?: string;
      /** Lets the agent answer from its cache, without asking a server. The header `Cache-Control` can limit the age of the result. */
      readonly cached?: boolean;
      /** Returns only the instances whose checks all pass, including those of their nodes. `?passing` without a value means true. Default: all instances. */
      readonly passing?: boolean;
      /** Also returns the instances that are left out, with the reasons. With the value `dns`, it explains the answer that DNS gives for the service on this agent, with the permissions of its DNS token. */
      readonly explain?: string;
    };
    readonly body: undefined;
    readonly answer: readonly CheckServiceNode[] | ExplainedInstances | InstancesInDns | null;
  };
  /** List the checks in a state: any, passing, warning or critical. */
  "GET /v1/health/state/:state": {
    readonly query: ReadQuery & {
      /** Returns only the records that match this expression on their fields, such as `Meta.version == v2`. */
      readonly filter?: string;
      /** Reads the records that were imported from the peer (another cluster) with this name. Default: the records of this cluster. */
      readonly peer?: string;
      /** Returns only results whose node has this metadata, given as `key:value`. If it is repeated, the node must have all pairs. */
      readonly "node-meta"?: string | readonly string[];
      /** Sorts the results by their estimated round-trip time from the node with this name. `_agent` stands for the node of the agent. */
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
      /** A regular expression. The service that `service` selects must also have a tag that matches. */
      readonly tag?: string;
    };
    readonly body: Uint8Array | string;
    readonly answer: UserEvent;
  };
  /** List the latest user events that this agent received. */
  "GET /v1/event/list": {
    readonly query: {
      /** Returns only the events with this name. Default: all recent events. */
      readonly name?: string;
      /** Makes this a blocking query: the response waits until its `X-Consul-Index` differs from this value. The index of events does not grow steadily. */
      readonly index?: number | string;
      /** The longest time that a request with `hash` waits for a change. Default: 5 minutes; at most 10 minutes. */
      readonly wait?: string;
    };
    readonly body: undefined;
    readonly answer: readonly UserEvent[] | null;
  };
  /** Get a key, or all keys with a prefix. */
  "GET /v1/kv/:key": {
    readonly query: ReadQuery & {
      /** Returns only the bytes of the value, without JSON and without Base64. */
      readonly raw?: boolean;
      /** Treats the key in the path as a prefix, and applies to all keys that start with it. */
      readonly recurse?: boolean;
      /** Returns a list of the names of all keys that start with the prefix in the path, without their values. */
      readonly keys?: boolean;
      /** Returns the recent versions of the key from the history, the latest first. `limits.kv_versions` limits their number. */
      readonly versions?: boolean;
      /** With `keys`, returns only the names that contain this text, in upper or lower case. */
      readonly search?: string;
      /** With `recurse` or `keys`, the largest number of items to return. Default: all. */
      readonly limit?: number;
      /** With `recurse` or `keys`, returns only the keys that sort after this one. Pass the last key of a page to get the next page. */
      readonly after?: string;
      /** Returns only the number of keys that start with the prefix in the path. */
      readonly count?: boolean;
      /** With `keys`, cuts each name after the first such text behind the prefix. With `/`, the result lists one level, like a directory. */
      readonly separator?: string;
    };
    readonly body: undefined;
    readonly answer: readonly DirEntry[] | readonly string[] | readonly KeyVersion[] | number | null;
  };
  /** Write a key. */
  "PUT /v1/kv/:key": {
    readonly query: DcQuery & {
      /** An unsigned 64-bit number that is stored with the key for the client's own use. Default: 0. */
      readonly flags?: number;
      /** Check-and-set: changes the key only if its `ModifyIndex` equals this number, and otherwise returns `false`. A write with 0 succeeds only if the key does not exist. */
      readonly cas?: number;
      /** Changes the key only while a lock is still held. The value is the number from the header `X-Rollcall-Fence` of the response that acquired the lock. */
      readonly fence?: number;
      /** With `fence`, the name of the key whose lock must be held. Default: the key in the path. */
      readonly lock?: string;
      /** Deletes the key after this duration, unless it is written again before. Default: the key stays. */
      readonly ttl?: string;
      /** The ID of a session. The request locks the key for that session and writes the value, or returns `false` if another session holds the lock. */
      readonly acquire?: string;
      /** With `acquire`, waits up to this long for the lock to become free. Waiting requests get the lock in the order of their arrival. Default: the request does not wait. */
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
      /** Changes the key only while a lock is still held. The value is the number from the header `X-Rollcall-Fence` of the response that acquired the lock. */
      readonly fence?: number;
      /** With `fence`, the name of the key whose lock must be held. Default: the key in the path. */
      readonly lock?: string;
      /** Treats the key in the path as a prefix, and applies to all keys that start with it. */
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
      /** Sorts the results by their estimated round-trip time from the node with this name. `_agent` stands for the node of the agent. */
      readonly near?: string;
      /** Lets the agent answer from its cache, without asking a server. The header `Cache-Control` can limit the age of the result. */
      readonly cached?: boolean;
      /** With `/execute`, the largest number of instances to return. Default: all. */
      readonly limit?: number;
      /** With `/execute`, returns what accepts mesh connections for the service: its proxies and its native instances. */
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
      /** Returns only the coordinates in the network segment with this name. Rollcall has no segments, so leave it out. */
      readonly segment?: string;
    };
    readonly body: undefined;
    readonly answer: readonly NodeCoordinate[] | null;
  };
  /** List the coordinates of a node, one for each network segment. */
  "GET /v1/coordinate/node/:node": {
    readonly query: ReadQuery & {
      /** Returns only the coordinates in the network segment with this name. Rollcall has no segments, so leave it out. */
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
      /** The Raft ID of the server that should become the leader. Default: the server with the most recent log. */
      readonly id?: string;
    };
    readonly body: undefined;
    readonly answer: RaftTransferLeaderReply;
  };
  /** Transfer the leadership to another server. */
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
      /** The Raft ID of the server to remove. Give either this parameter or `address`. */
      readonly id?: string;
      /** The address of the server to remove, as `host:port`, in place of `id`. */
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
      /** Check-and-set: writes the configuration only if its `ModifyIndex` equals this number. */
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
  /** Send a test message to each receiver of notifications. */
  "PUT /v1/operator/notify/test": {
    readonly query: DcQuery;
    readonly body: undefined;
    readonly answer: NotifyTest;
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
      /** Also returns the numbers of all other datacenters. Default: only those of one datacenter. */
      readonly global?: boolean;
    };
    readonly body: undefined;
    readonly answer: Usage;
  };
  /** Record which callers cause the most load on the servers, also without a leader. */
  "GET /v1/operator/top": {
    readonly query: DcQuery & {
      /** How calls are grouped into rows: by `source` address (the default), by `token` (needs `acl:read`), by `method`, or by `subject`, such as the service or key. */
      readonly by?: string;
      /** Records only the calls from this IP address. Default: all calls. */
      readonly source?: string;
      /** How long calls are recorded before the response is sent. Default: `5s`; at most `60s`. */
      readonly duration?: string;
    };
    readonly body: undefined;
    readonly answer: Top;
  };
  /** Record which callers cause the most HTTP and DNS load on this agent. */
  "GET /v1/agent/top": {
    readonly query: {
      /** How calls are grouped into rows: by `source` address (the default), by `token` (needs `acl:read`), by `method`, or by `subject`, such as the service or key. */
      readonly by?: string;
      /** Records only the calls from this IP address. Default: all calls. */
      readonly source?: string;
      /** How long calls are recorded before the response is sent. Default: `5s`; at most `60s`. */
      readonly duration?: string;
    };
    readonly body: undefined;
    readonly answer: Top;
  };
  /** List the gossip encryption keys. */
  "GET /v1/operator/keyring": {
    readonly query: {
      /** The number of other members, from 0 (the default) to 5, through which each member also sends its response, in case packets are lost. */
      readonly "relay-factor"?: number;
      /** Lists only the keys of this datacenter's LAN pool. It is allowed only when keys are listed. */
      readonly "local-only"?: boolean;
    };
    readonly body: undefined;
    readonly answer: readonly KeyringResponse[] | null;
  };
  /** Install a key on all members. */
  "POST /v1/operator/keyring": {
    readonly query: {
      /** The number of other members, from 0 (the default) to 5, through which each member also sends its response, in case packets are lost. */
      readonly "relay-factor"?: number;
      /** Lists only the keys of this datacenter's LAN pool. It is allowed only when keys are listed. */
      readonly "local-only"?: boolean;
    };
    readonly body: KeyringArgs;
    readonly answer: unknown;
  };
  /** Change the key that members encrypt with. */
  "PUT /v1/operator/keyring": {
    readonly query: {
      /** The number of other members, from 0 (the default) to 5, through which each member also sends its response, in case packets are lost. */
      readonly "relay-factor"?: number;
      /** Lists only the keys of this datacenter's LAN pool. It is allowed only when keys are listed. */
      readonly "local-only"?: boolean;
    };
    readonly body: KeyringArgs;
    readonly answer: unknown;
  };
  /** Remove a key from all members. */
  "DELETE /v1/operator/keyring": {
    readonly query: {
      /** The number of other members, from 0 (the default) to 5, through which each member also sends its response, in case packets are lost. */
      readonly "relay-factor"?: number;
      /** Lists only the keys of this datacenter's LAN pool. It is allowed only when keys are listed. */
      readonly "local-only"?: boolean;
    };
    readonly body: KeyringArgs;
    readonly answer: unknown;
  };
  /** List the changes of keys, the catalog, config entries, intentions and ACL objects. */
  "GET /v1/history": {
    readonly query: ReadQuery & {
      /** Returns only the changes of these kinds, separated by commas: node, service, check, key, session, leader, snapshot, config-entry, intention, acl. Default: all kinds. */
      readonly kind?: string;
      /** Returns only the changes of records whose names start with this text. */
      readonly prefix?: string;
      /** Returns only the changes of the service with this name, and those of nodes and of their own checks. */
      readonly service?: string;
      /** Returns only the changes that the token with this accessor ID made. The caller needs `acl:read`. */
      readonly author?: string;
      /** Returns only the changes from this time on: a duration before now, such as `2h`, or a time in the format of RFC 3339. */
      readonly since?: string;
      /** Returns only the changes up to this time: a duration before now, such as `2h`, or a time in the format of RFC 3339. */
      readonly until?: string;
      /** Returns only the changes whose Raft index is higher than this number. */
      readonly after?: number;
      /** Returns only the changes of the one request with this Raft index. */
      readonly request?: number;
      /** Continues a list with its next page. Pass the field `Next` of the previous response. */
      readonly before?: string;
      /** Adds the value that each record had before its change, if the caller may write that record. For ACL records, `acl:read` is enough. */
      readonly values?: boolean;
      /** The largest number of changes in the response. Default: 100; at most 1,000. */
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
      /** How far back the report looks, such as `12h` or `7d`. Default: `30d`; at most `90d`. */
      readonly since?: string;
    };
    readonly body: undefined;
    readonly answer: UsageReport;
  };
  /** List who has read or written the keys with a prefix. */
  "GET /v1/usage/key/:name": {
    readonly query: DcQuery & {
      /** How far back the report looks, such as `12h` or `7d`. Default: `30d`; at most `90d`. */
      readonly since?: string;
    };
    readonly body: undefined;
    readonly answer: UsageReport;
  };
  /** List the uses of the token with an accessor ID. */
  "GET /v1/usage/token/:id": {
    readonly query: DcQuery & {
      /** How far back the report looks, such as `12h` or `7d`. Default: `30d`; at most `90d`. */
      readonly since?: string;
    };
    readonly body: undefined;
    readonly answer: UsageReport;
  };
  /** List the uses of the tokens that have a policy, directly or through a role. */
  "GET /v1/usage/policy/:id": {
    readonly query: DcQuery & {
      /** How far back the report looks, such as `12h` or `7d`. Default: `30d`; at most `90d`. */
      readonly since?: string;
    };
    readonly body: undefined;
    readonly answer: UsageReport;
  };
  /** List tokens, services and keys with their last use, and say which are unused. */
  "GET /v1/usage/list": {
    readonly query: DcQuery & {
      /** How far back the report looks, such as `12h` or `7d`. Default: `30d`; at most `90d`. */
      readonly since?: string;
      /** The kinds of records to list, separated by commas: `token`, `service` and `key`. Default: all three. */
      readonly kind?: string;
      /** Lists only the keys that start with this text, of which only the first two segments count. It does not affect tokens and services. Default: all keys. */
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
  /** Start or end maintenance, or deregister a service, at the agent of any node. */
  "PUT /v1/internal/ui/agent/:node": {
    readonly query: DcQuery;
    readonly body: AgentChange;
    readonly answer: unknown;
  };
  /** List all nodes with their services and checks. */
  "GET /v1/internal/ui/nodes": {
    readonly query: ReadQuery & {
      /** Returns only the records that match this expression on their fields, such as `Meta.version == v2`. */
      readonly filter?: string;
    };
    readonly body: undefined;
    readonly answer: readonly NodeInfo[] | null;
  };
  /** Get a node with its services and checks. */
  "GET /v1/internal/ui/node/:node": {
    readonly query: ReadQuery & {
      /** Reads the records that were imported from the peer (another cluster) with this name. Default: the records of this cluster. */
      readonly peer?: string;
    };
    readonly body: undefined;
    readonly answer: NodeInfo;
  };
  /** List all services with the numbers of their instances and checks. */
  "GET /v1/internal/ui/services": {
    readonly query: ReadQuery & {
      /** Returns only the records that match this expression on their fields, such as `Meta.version == v2`. */
      readonly filter?: string;
      /** Reads the records that were imported from the peer (another cluster) with this name. Default: the records of this cluster. */
      readonly peer?: string;
    };
    readonly body: undefined;
    readonly answer: readonly ServiceSummary[] | null;
  };
  /** List the names of the services that are exported to a peer. */
  "GET /v1/internal/ui/exported-services": {
    readonly query: ReadQuery & {
      /** The name of the peer (another cluster) whose exported services are listed. */
      readonly peer?: string;
    };
    readonly body: undefined;
    readonly answer: readonly ServiceSummary[] | null;
  };
  /** Forward a request to the metrics backend of `ui_config.metrics_proxy`. */
  "GET /v1/internal/ui/metrics-proxy/:path": {
    readonly query: {
      /** Passed on to the metrics backend, like all other parameters. For Prometheus, it is an expression in PromQL. */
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
  /** Get which of these requests the token allows. */
  "POST /v1/internal/acl/authorize": {
    readonly query: DcQuery;
    readonly body: readonly ACLAuthorizationRequest[];
    readonly answer: readonly ACLAuthorizationResponse[] | null;
  };
  /** Get which rule allows or denies an access. */
  "GET /v1/acl/explain": {
    readonly query: DcQuery & {
      /** The kind of resource, as rules name it, such as `key`, `service` or `operator`. */
      readonly resource?: string;
      /** The name of the key, service or other resource. The resources `acl`, `keyring`, `operator` and `mesh` have no names. */
      readonly name?: string;
      /** The kind of access to explain: `read`, `list` or `write`. */
      readonly access?: string;
      /** The accessor ID of the token whose access is explained, or `anonymous`. Default: the token of the request. */
      readonly accessor?: string;
    };
    readonly body: undefined;
    readonly answer: ACLExplanation;
  };
  /** List the tokens that allow an access, with the rules. */
  "GET /v1/acl/explain/tokens": {
    readonly query: DcQuery & {
      /** The kind of resource, as rules name it, such as `key`, `service` or `operator`. */
      readonly resource?: string;
      /** The name of the key, service or other resource. The resources `acl`, `keyring`, `operator` and `mesh` have no names. */
      readonly name?: string;
      /** The kind of access to explain: `read`, `list` or `write`. */
      readonly access?: string;
    };
    readonly body: undefined;
    readonly answer: readonly ACLExplanation[] | null;
  };
  /** Record what a token uses, and get the smallest policy for it. */
  "PUT /v1/acl/record/:accessor": {
    readonly query: DcQuery & {
      /** How long the recording continues unless another request extends it. Default: `1m`; at most `10m`. */
      readonly for?: string;
    };
    readonly body: undefined;
    readonly answer: ACLRecording;
  };
  /** Restore a policy, role or binding rule with its ID. */
  "PUT /v1/acl/restore": {
    readonly query: DcQuery;
    readonly body: ACLRestore;
    readonly answer: boolean;
  };
  /** List the tokens. */
  "GET /v1/acl/tokens": {
    readonly query: ReadQuery & {
      /** Returns only the tokens that have the policy with this ID. */
      readonly policy?: string;
      /** Returns only the tokens that have the role with this ID. */
      readonly role?: string;
      /** Returns only the tokens that logins with the auth method of this name have created. */
      readonly authmethod?: string;
      /** Returns only the tokens that have a service identity for the service with this name. */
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
      /** Adds the complete policies and roles of the token to the response. */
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
      /** Returns only the roles that have the policy with this ID. */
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
      /** Returns only the binding rules of the auth method with this name. */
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
  /** List the auth methods that the web UI offers for a login. */
  "GET /v1/acl/oidc/methods": {
    readonly query: DcQuery & {
      /** The address of the web UI, followed by `oidc/callback`. Only the auth methods that have it in their `AllowedRedirectURIs` are listed. */
      readonly "redirect-uri"?: string;
    };
    readonly body: undefined;
    readonly answer: readonly ACLOIDCMethod[] | null;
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
      /** Check-and-set: changes the entry only if its `ModifyIndex` equals this number. A write with 0 succeeds only if the entry does not exist. */
      readonly cas?: number;
    };
    readonly body: Readonly<Record<string, unknown>>;
    readonly answer: boolean;
  };
  /** Get a config entry, or list those of a kind. */
  "GET /v1/config/:kindAndName": {
    readonly query: ReadQuery & {
      /** Returns only the records that match this expression on their fields, such as `Meta.version == v2`. */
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
  /** Get the discovery chain of a service: how proxies reach it. */
  "GET /v1/discovery-chain/:service": {
    readonly query: ReadQuery & {
      /** Lets the agent answer from its cache, without asking a server. The header `Cache-Control` can limit the age of the result. */
      readonly cached?: boolean;
      /** Computes the chain for callers in this datacenter. Default: the datacenter that handles the request. */
      readonly "compile-dc"?: string;
    };
    readonly body: undefined;
    readonly answer: DiscoveryChainReadResponse;
  };
  /** Get the discovery chain of a service: how proxies reach it. */
  "POST /v1/discovery-chain/:service": {
    readonly query: ReadQuery & {
      /** Lets the agent answer from its cache, without asking a server. The header `Cache-Control` can limit the age of the result. */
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
      /** Returns only the records that match this expression on their fields, such as `Meta.version == v2`. */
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
      /** Lets the agent answer from its cache, without asking a server. The header `Cache-Control` can limit the age of the result. */
      readonly cached?: boolean;
      /** Says whether `name` is the `source` or the `destination` of the intentions to find. Required. */
      readonly by?: string;
      /** The name of the service whose intentions are returned, including those with `*`. Required, and it can be repeated. */
      readonly name?: string | readonly string[];
    };
    readonly body: undefined;
    readonly answer: Readonly<Record<string, readonly Intention[] | null>> | null;
  };
  /** Check whether a service may connect to another one. */
  "GET /v1/connect/intentions/check": {
    readonly query: ReadQuery & {
      /** The kind of the source. The only value is `consul`, which is also the default. */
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
      /** The name of the service that opens the connections, or `*` for all. A read also accepts `peer:PEER/NAME` for the service of a peer. Required. */
      readonly source?: string;
      /** The name of the service that receives the connections, or `*` for all. Required. */
      readonly destination?: string;
    };
    readonly body: undefined;
    readonly answer: Intention;
  };
  /** Write the intention for a source and a destination. */
  "PUT /v1/connect/intentions/exact": {
    readonly query: DcQuery & {
      /** The name of the service that opens the connections, or `*` for all. A read also accepts `peer:PEER/NAME` for the service of a peer. Required. */
      readonly source?: string;
      /** The name of the service that receives the connections, or `*` for all. Required. */
      readonly destination?: string;
    };
    readonly body: IntentionInput;
    readonly answer: boolean;
  };
  /** Delete the intention for a source and a destination. */
  "DELETE /v1/connect/intentions/exact": {
    readonly query: DcQuery & {
      /** The name of the service that opens the connections, or `*` for all. A read also accepts `peer:PEER/NAME` for the service of a peer. Required. */
      readonly source?: string;
      /** The name of the service that receives the connections, or `*` for all. Required. */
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
      /** The name of the peer that exports the destination. Default: the peer that the upstream of the source names. */
      readonly peer?: string;
    };
    readonly body: undefined;
    readonly answer: Troubleshooting;
  };
  /** List the root certificates that services trust. */
  "GET /v1/connect/ca/roots": {
    readonly query: ReadQuery & {
      /** Returns only the certificates, as PEM text in place of JSON. */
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
      /** Makes this a blocking query: the response waits until the `X-Consul-Index` of the result is higher than this value. */
      readonly index?: number | string;
      /** The longest time that a request with `index` waits for a change, such as `30s`. Default: `default_query_time` (5 minutes); at most `max_query_time` (10 minutes). Up to a sixteenth is added at random. */
      readonly wait?: string;
    };
    readonly body: undefined;
    readonly answer: IndexedCARoots;
  };
  /** Get the certificate and the private key of a service. */
  "GET /v1/agent/connect/ca/leaf/:service": {
    readonly query: {
      /** Makes this a blocking query: the response waits until the `X-Consul-Index` of the result is higher than this value. */
      readonly index?: number | string;
      /** The longest time that a request with `index` waits for a change, such as `30s`. Default: `default_query_time` (5 minutes); at most `max_query_time` (10 minutes). Up to a sixteenth is added at random. */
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
  /** How long the tokens that logins create stay valid, such as `1h`. Default: they do not expire. */
  readonly MaxTokenTTL?: string;
  /** The unique name of the auth method, which each login names. It has up to 128 letters, digits, `-` and `_`. */
  readonly Name: string;
  /** How the auth method verifies a login: `jwt` checks a JSON Web Token, `kubernetes` the token of a service account, and `oidc` sends a person to an OpenID Connect provider. */
  readonly Type: string;
  /** A name of the auth method for user interfaces to show. */
  readonly DisplayName?: string;
  /** A free text that tells people what the record is for. */
  readonly Description?: string;
  /** With `local` (the default), the tokens that logins create are valid only in this datacenter. With `global`, they are valid in all datacenters. */
  readonly TokenLocality?: string;
  /** The settings of the auth method, which depend on its `Type`: for example `JWKSURL`, `BoundAudiences` and `ClaimMappings` for `jwt`, or `Host`, `CACert` and `ServiceAccountJWT` for `kubernetes`. The reference of auth methods explains each key. */
  readonly Config: Readonly<Record<string, unknown>> | null;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex: number;
}

export interface ACLAuthMethodInput {
  /** How long the tokens that logins create stay valid, such as `1h`. Default: they do not expire. */
  readonly MaxTokenTTL?: number | string;
  /** The unique name of the auth method, which each login names. It has up to 128 letters, digits, `-` and `_`. */
  readonly Name?: string;
  /** How the auth method verifies a login: `jwt` checks a JSON Web Token, `kubernetes` the token of a service account, and `oidc` sends a person to an OpenID Connect provider. */
  readonly Type?: string;
  /** A name of the auth method for user interfaces to show. */
  readonly DisplayName?: string;
  /** A free text that tells people what the record is for. */
  readonly Description?: string;
  /** With `local` (the default), the tokens that logins create are valid only in this datacenter. With `global`, they are valid in all datacenters. */
  readonly TokenLocality?: string;
  /** The settings of the auth method, which depend on its `Type`: for example `JWKSURL`, `BoundAudiences` and `ClaimMappings` for `jwt`, or `Host`, `CACert` and `ServiceAccountJWT` for `kubernetes`. The reference of auth methods explains each key. */
  readonly Config?: Readonly<Record<string, unknown>>;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex?: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex?: number;
}

export interface ACLAuthMethodListStub {
  /** How long the tokens that logins create stay valid, such as `1h`. Default: they do not expire. */
  readonly MaxTokenTTL?: string;
  /** The unique name of the auth method, which each login names. It has up to 128 letters, digits, `-` and `_`. */
  readonly Name: string;
  /** How the auth method verifies a login: `jwt` checks a JSON Web Token, `kubernetes` the token of a service account, and `oidc` sends a person to an OpenID Connect provider. */
  readonly Type: string;
  /** A name of the auth method for user interfaces to show. */
  readonly DisplayName?: string;
  /** A free text that tells people what the record is for. */
  readonly Description?: string;
  /** With `local` (the default), the tokens that logins create are valid only in this datacenter. With `global`, they are valid in all datacenters. */
  readonly TokenLocality?: string;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex: number;
}

export interface ACLAuthorizationRequest {
  /** The kind of resource to test the access to, as rules name it, such as `key`, `service` or `operator`. */
  readonly Resource?: string;
  /** The name of the key, service or other resource. The resources `acl`, `keyring`, `operator` and `mesh` have no names. */
  readonly Segment?: string;
  /** The kind of access to test: `read`, `list` or `write`. */
  readonly Access?: string;
}

export interface ACLAuthorizationResponse {
  /** The kind of resource to test the access to, as rules name it, such as `key`, `service` or `operator`. */
  readonly Resource: string;
  /** The name of the key, service or other resource. The resources `acl`, `keyring`, `operator` and `mesh` have no names. */
  readonly Segment?: string;
  /** The kind of access to test: `read`, `list` or `write`. */
  readonly Access: string;
  /** True if the token of the request has this access. */
  readonly Allow: boolean;
}

export interface ACLBindingRule {
  /** The UUID of the binding rule, which the servers choose. */
  readonly ID: string;
  /** A free text that tells people what the record is for. */
  readonly Description: string;
  /** The name of the auth method to whose logins the rule applies. Required. */
  readonly AuthMethod: string;
  /** A filter expression that the verified identity of a login must match, such as `value.team == "web"`. If it is empty, the rule applies to every login. */
  readonly Selector: string;
  /** What the new token gets: a `service` identity, a `node` identity, a `role`, a `policy` or a `templated-policy`. */
  readonly BindType: string;
  /** The name of the service, node, role, policy or template that the token gets. It can contain values of the identity, such as `${value.name}`. */
  readonly BindName: string;
  /** The values for the variables of the template, if `BindType` is `templated-policy`. They can contain values of the identity, as `BindName` can. */
  readonly BindVars?: ACLTemplatedPolicyVariables | null;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex: number;
}

export interface ACLBindingRuleInput {
  /** The UUID of the binding rule, which the servers choose. */
  readonly ID?: string;
  /** A free text that tells people what the record is for. */
  readonly Description?: string;
  /** The name of the auth method to whose logins the rule applies. Required. */
  readonly AuthMethod?: string;
  /** A filter expression that the verified identity of a login must match, such as `value.team == "web"`. If it is empty, the rule applies to every login. */
  readonly Selector?: string;
  /** What the new token gets: a `service` identity, a `node` identity, a `role`, a `policy` or a `templated-policy`. */
  readonly BindType?: string;
  /** The name of the service, node, role, policy or template that the token gets. It can contain values of the identity, such as `${value.name}`. */
  readonly BindName?: string;
  /** The values for the variables of the template, if `BindType` is `templated-policy`. They can contain values of the identity, as `BindName` can. */
  readonly BindVars?: {
    /** The value of the template's variable `name`, such as the name of a service or a node. */
    readonly Name?: string;
  };
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex?: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex?: number;
}

export interface ACLExplanation {
  /** The public ID of the token whose access is explained. */
  readonly AccessorID: string;
  /** The description of the token whose access is explained. */
  readonly Description: string;
  /** True if the token has the access that the request asks about. */
  readonly Allowed: boolean;
  /** The policy that contains the deciding rule. It is empty if no rule matches, so that `acl.default_policy` decides. */
  readonly Policy: string;
  /** The text of the rule that decided. It is empty if no rule matches, so that `acl.default_policy` decides. */
  readonly Rule: string;
}

export interface ACLInitialTokenBootstrapRequest {
  /** The UUID to use as the secret of the first management token. Default: a random one. */
  readonly BootstrapSecret?: string;
}

export interface ACLLoginParams {
  /** The name of the auth method that verifies `BearerToken`. Required. */
  readonly AuthMethod?: string;
  /** The proof of identity that is exchanged for an ACL token: a JSON Web Token, or the token of a Kubernetes service account. */
  readonly BearerToken?: string;
  /** Pairs of keys and values that are added to the description of the new token. */
  readonly Meta?: Readonly<Record<string, string>>;
}

export interface ACLNodeIdentity {
  /** The name of the node. The identity allows writing this node and reading all services, which is what its agent needs. */
  readonly NodeName: string;
  /** The one datacenter in which the identity applies. Required. */
  readonly Datacenter: string;
}

export interface ACLNodeIdentityInput {
  /** The name of the node. The identity allows writing this node and reading all services, which is what its agent needs. */
  readonly NodeName?: string;
  /** The one datacenter in which the identity applies. Required. */
  readonly Datacenter?: string;
}

export interface ACLOIDCAuthURL {
  /** The login page of the provider, which the client opens in a browser. */
  readonly AuthURL: string;
}

export interface ACLOIDCAuthURLParams {
  /** The name of an auth method of the type `oidc`. */
  readonly AuthMethod?: string;
  /** The URL to which the provider sends the browser after the login. It must be one of the `AllowedRedirectURIs` of the auth method. */
  readonly RedirectURI?: string;
  /** A secret that the client chooses, and must send again when it completes the login. */
  readonly ClientNonce?: string;
  /** Pairs of keys and values that are added to the description of the new token. */
  readonly Meta?: Readonly<Record<string, string>>;
}

export interface ACLOIDCCallbackParams {
  /** The name of an auth method of the type `oidc`. */
  readonly AuthMethod?: string;
  /** The parameter `state` of the URL to which the provider has redirected the browser. */
  readonly State?: string;
  /** The parameter `code` of the URL to which the provider has redirected the browser. */
  readonly Code?: string;
  /** The secret that the client chose and sent when it started the login. */
  readonly ClientNonce?: string;
  /** Pairs of keys and values that are added to the description of the new token. */
  readonly Meta?: Readonly<Record<string, string>>;
}

export interface ACLOIDCMethod {
  /** The name of an auth method of the type `oidc`. */
  readonly Name: string;
  /** A name of the auth method for user interfaces to show. */
  readonly DisplayName: string;
}

export interface ACLPolicy {
  /** The UUID of the policy, which the servers choose. */
  readonly ID: string;
  /** The unique name of the policy, by which tokens and roles can refer to it. */
  readonly Name: string;
  /** A free text that tells people what the record is for. */
  readonly Description: string;
  /** The rules of the policy, as text in HCL or JSON, such as `key_prefix "app/" { policy = "read" }`. */
  readonly Rules: string;
  /** The datacenters in which these permissions apply. Default: all datacenters. */
  readonly Datacenters?: readonly string[] | null;
  /** A hash of the record's content, by which other datacenters detect changes. The servers compute it. */
  readonly Hash: string | null;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex: number;
}

export interface ACLPolicyInput {
  /** The UUID of the policy, which the servers choose. */
  readonly ID?: string;
  /** The unique name of the policy, by which tokens and roles can refer to it. */
  readonly Name?: string;
  /** A free text that tells people what the record is for. */
  readonly Description?: string;
  /** The rules of the policy, as text in HCL or JSON, such as `key_prefix "app/" { policy = "read" }`. */
  readonly Rules?: string;
  /** The datacenters in which these permissions apply. Default: all datacenters. */
  readonly Datacenters?: readonly string[];
  /** A hash of the record's content, by which other datacenters detect changes. The servers compute it. */
  readonly Hash?: string;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex?: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex?: number;
}

export interface ACLPolicyListStub {
  /** The UUID of the policy, which the servers choose. */
  readonly ID: string;
  /** The unique name of the policy, by which tokens and roles can refer to it. */
  readonly Name: string;
  /** A free text that tells people what the record is for. */
  readonly Description: string;
  /** The datacenters in which these permissions apply. Default: all datacenters. */
  readonly Datacenters: readonly string[] | null;
  /** A hash of the record's content, by which other datacenters detect changes. The servers compute it. */
  readonly Hash: string | null;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex: number;
}

export interface ACLRecording {
  /** The public ID of the token whose requests are recorded. */
  readonly AccessorID: string;
  /** The rules of the smallest policy that allows everything that the token has used during the recording. */
  readonly Rules: string;
  /** The kinds of resources of which the token used too many names to list. Their rules allow common prefixes, and so more than was used. */
  readonly Folded: readonly string[] | null;
  /** The names of the agents that record the requests of the token. */
  readonly Agents: readonly string[] | null;
  /** The servers that do not record, by name, each with the reason. */
  readonly Missing: Readonly<Record<string, string>> | null;
}

export interface ACLReplicationStatus {
  /** True if this datacenter is set up to copy ACL records from the primary datacenter. */
  readonly Enabled: boolean;
  /** True while the leader of this datacenter runs the replication. */
  readonly Running: boolean;
  /** The name of the primary datacenter, from which the records are copied. */
  readonly SourceDatacenter: string;
  /** Is `policies` if policies and roles are copied, or `tokens` if global tokens are copied too. */
  readonly ReplicationType: string;
  /** The Raft index of the primary datacenter up to which policies are copied. */
  readonly ReplicatedIndex: number;
  /** The Raft index of the primary datacenter up to which roles are copied. */
  readonly ReplicatedRoleIndex: number;
  /** The Raft index of the primary datacenter up to which global tokens are copied. */
  readonly ReplicatedTokenIndex: number;
  /** The time of the last successful round of the replication during which no type of record was failing. It is in the year 1 if there was none. */
  readonly LastSuccess: string;
  /** The time of the last failed round of the replication, or a time in the year 1 if there was none. A single failure between two successful rounds does not count. */
  readonly LastError: string;
  /** The reason why the last failed round of the replication failed. */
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
  /** If true, deletes the record, which then needs only its ID. Default: false. */
  readonly Delete?: boolean;
  /** If true, the leader only checks the request, and writes nothing. Default: false. */
  readonly DryRun?: boolean;
}

export interface ACLRole {
  /** The UUID of the role, which the servers choose. */
  readonly ID: string;
  /** The unique name of the role, by which tokens and binding rules can refer to it. */
  readonly Name: string;
  /** A free text that tells people what the record is for. */
  readonly Description: string;
  /** The policies whose rules apply. A request names each policy by its `ID` or its `Name`. */
  readonly Policies?: readonly ACLRolePolicyLink[] | null;
  /** Ready-made permissions for services, so that a service needs no policy of its own. */
  readonly ServiceIdentities?: readonly ACLServiceIdentity[] | null;
  /** Ready-made permissions for the agents of nodes, so that an agent needs no policy of its own. */
  readonly NodeIdentities?: readonly ACLNodeIdentity[] | null;
  /** Permissions from built-in templates, each with the values of its variables. */
  readonly TemplatedPolicies?: readonly ACLTemplatedPolicy[] | null;
  /** A hash of the record's content, by which other datacenters detect changes. The servers compute it. */
  readonly Hash: string | null;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex: number;
}

export interface ACLRoleInput {
  /** The UUID of the role, which the servers choose. */
  readonly ID?: string;
  /** The unique name of the role, by which tokens and binding rules can refer to it. */
  readonly Name?: string;
  /** A free text that tells people what the record is for. */
  readonly Description?: string;
  /** The policies whose rules apply. A request names each policy by its `ID` or its `Name`. */
  readonly Policies?: readonly ACLRolePolicyLinkInput[];
  /** Ready-made permissions for services, so that a service needs no policy of its own. */
  readonly ServiceIdentities?: readonly ACLServiceIdentityInput[];
  /** Ready-made permissions for the agents of nodes, so that an agent needs no policy of its own. */
  readonly NodeIdentities?: readonly ACLNodeIdentityInput[];
  /** Permissions from built-in templates, each with the values of its variables. */
  readonly TemplatedPolicies?: readonly ACLTemplatedPolicyInput[];
  /** A hash of the record's content, by which other datacenters detect changes. The servers compute it. */
  readonly Hash?: string;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex?: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex?: number;
}

export interface ACLRolePolicyLink {
  /** The UUID of the policy or role. A request may give `Name` in its place. */
  readonly ID: string;
  /** The name of the policy or role. The servers use it to find the record if `ID` is empty. */
  readonly Name: string;
}

export interface ACLRolePolicyLinkInput {
  /** The UUID of the policy or role. A request may give `Name` in its place. */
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
  /** The name of a built-in template of rules, such as `builtin/service`. `GET /v1/acl/templated-policies` lists them. */
  readonly TemplateName: string;
  /** The values that are filled into the template, if it has variables. */
  readonly TemplateVariables: ACLTemplatedPolicyVariables;
  /** The datacenters in which these permissions apply. Default: all datacenters. */
  readonly Datacenters?: readonly string[] | null;
}

export interface ACLTemplatedPolicyInput {
  /** The name of a built-in template of rules, such as `builtin/service`. `GET /v1/acl/templated-policies` lists them. */
  readonly TemplateName?: string;
  /** The values that are filled into the template, if it has variables. */
  readonly TemplateVariables?: {
    /** The value of the template's variable `name`, such as the name of a service or a node. */
    readonly Name?: string;
  };
  /** The datacenters in which these permissions apply. Default: all datacenters. */
  readonly Datacenters?: readonly string[];
}

export interface ACLTemplatedPolicyResponse {
  /** The name by which tokens and roles refer to the template, such as `builtin/service`. */
  readonly TemplateName: string;
  /** A JSON schema, as text, that describes the variables of the template. It is empty if the template has none. */
  readonly Schema: string;
  /** The rules of the template, with placeholders for its variables. */
  readonly Template: string;
}

export interface ACLTemplatedPolicyVariables {
  /** The value of the template's variable `name`, such as the name of a service or a node. */
  readonly Name?: string;
}

export interface ACLTemplatedPolicyVariablesInput {
  /** The value to fill in for the template's variable `name`, such as the name of a service or a node. */
  readonly Name?: string;
}

export interface ACLToken {
  /** The public ID of the token: a UUID that names it in the API and in logs, and grants nothing. Default: a random one. */
  readonly AccessorID: string;
  /** The secret that requests send to use the token. Callers without `acl:write` see `<hidden>`. Default: a random UUID. */
  readonly SecretID: string;
  /** A free text that tells people what the record is for. */
  readonly Description: string;
  /** The policies whose rules apply. A request names each policy by its `ID` or its `Name`. */
  readonly Policies?: readonly ACLTokenPolicyLink[] | null;
  /** The roles whose policies and identities apply to the token. A request names each role by its `ID` or its `Name`. */
  readonly Roles?: readonly ACLTokenRoleLink[] | null;
  /** Ready-made permissions for services, so that a service needs no policy of its own. */
  readonly ServiceIdentities?: readonly ACLServiceIdentity[] | null;
  /** Ready-made permissions for the agents of nodes, so that an agent needs no policy of its own. */
  readonly NodeIdentities?: readonly ACLNodeIdentity[] | null;
  /** Permissions from built-in templates, each with the values of its variables. */
  readonly TemplatedPolicies?: readonly ACLTemplatedPolicy[] | null;
  /** The rules of a legacy token, from before Consul 1.4. Other tokens get their rules from policies, and do not have this field. */
  readonly Rules?: string;
  /** If true, the token is valid only in the datacenter that created it. By default, a token is global, and valid in all datacenters. */
  readonly Local: boolean;
  /** The name of the auth method whose login created the token. It is absent for other tokens. */
  readonly AuthMethod?: string;
  /** The time at which the token stops working and is deleted. It must be at least a minute ahead, and cannot be changed later. Default: the token does not expire. */
  readonly ExpirationTime?: string | null;
  /** Only in a request that creates a token: its lifetime, such as `24h`, from which the servers compute `ExpirationTime`. The minimum is 1 minute. */
  readonly ExpirationTTL?: number;
  /** The time at which the token was created. The servers set it. */
  readonly CreateTime: string;
  /** A hash of the record's content, by which other datacenters detect changes. The servers compute it. */
  readonly Hash: string | null;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex: number;
}

export interface ACLTokenExpanded {
  /** The complete policies that apply to the token, directly or through its roles. */
  readonly ExpandedPolicies: readonly ACLPolicy[] | null;
  /** The complete roles that the token has. */
  readonly ExpandedRoles: readonly ACLRole[] | null;
  /** Always null, because Rollcall has no namespaces. */
  readonly NamespaceDefaultPolicyIDs: readonly string[] | null;
  /** Always null, because Rollcall has no namespaces. */
  readonly NamespaceDefaultRoleIDs: readonly string[] | null;
  /** The `acl.default_policy` of the answering agent, which decides if no rule matches. */
  readonly AgentACLDefaultPolicy: string;
  /** The `acl.down_policy` of the answering agent, which decides while tokens cannot be resolved. */
  readonly AgentACLDownPolicy: string;
  /** The node name of the agent that answered the request. */
  readonly ResolvedByAgent: string;
  /** The public ID of the token: a UUID that names it in the API and in logs, and grants nothing. Default: a random one. */
  readonly AccessorID: string;
  /** The secret that requests send to use the token. Callers without `acl:write` see `<hidden>`. Default: a random UUID. */
  readonly SecretID: string;
  /** A free text that tells people what the record is for. */
  readonly Description: string;
  /** The policies whose rules apply. A request names each policy by its `ID` or its `Name`. */
  readonly Policies?: readonly ACLTokenPolicyLink[] | null;
  /** The roles whose policies and identities apply to the token. A request names each role by its `ID` or its `Name`. */
  readonly Roles?: readonly ACLTokenRoleLink[] | null;
  /** Ready-made permissions for services, so that a service needs no policy of its own. */
  readonly ServiceIdentities?: readonly ACLServiceIdentity[] | null;
  /** Ready-made permissions for the agents of nodes, so that an agent needs no policy of its own. */
  readonly NodeIdentities?: readonly ACLNodeIdentity[] | null;
  /** Permissions from built-in templates, each with the values of its variables. */
  readonly TemplatedPolicies?: readonly ACLTemplatedPolicy[] | null;
  /** The rules of a legacy token, from before Consul 1.4. Other tokens get their rules from policies, and do not have this field. */
  readonly Rules?: string;
  /** If true, the token is valid only in the datacenter that created it. By default, a token is global, and valid in all datacenters. */
  readonly Local: boolean;
  /** The name of the auth method whose login created the token. It is absent for other tokens. */
  readonly AuthMethod?: string;
  /** The time at which the token stops working and is deleted. It must be at least a minute ahead, and cannot be changed later. Default: the token does not expire. */
  readonly ExpirationTime?: string | null;
  /** Only in a request that creates a token: its lifetime, such as `24h`, from which the servers compute `ExpirationTime`. The minimum is 1 minute. */
  readonly ExpirationTTL?: number;
  /** The time at which the token was created. The servers set it. */
  readonly CreateTime: string;
  /** A hash of the record's content, by which other datacenters detect changes. The servers compute it. */
  readonly Hash: string | null;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex: number;
}

export interface ACLTokenInput {
  /** The public ID of the token: a UUID that names it in the API and in logs, and grants nothing. Default: a random one. */
  readonly AccessorID?: string;
  /** The secret that requests send to use the token. Callers without `acl:write` see `<hidden>`. Default: a random UUID. */
  readonly SecretID?: string;
  /** A free text that tells people what the record is for. */
  readonly Description?: string;
  /** The policies whose rules apply. A request names each policy by its `ID` or its `Name`. */
  readonly Policies?: readonly ACLTokenPolicyLinkInput[];
  /** The roles whose policies and identities apply to the token. A request names each role by its `ID` or its `Name`. */
  readonly Roles?: readonly ACLTokenRoleLinkInput[];
  /** Ready-made permissions for services, so that a service needs no policy of its own. */
  readonly ServiceIdentities?: readonly ACLServiceIdentityInput[];
  /** Ready-made permissions for the agents of nodes, so that an agent needs no policy of its own. */
  readonly NodeIdentities?: readonly ACLNodeIdentityInput[];
  /** Permissions from built-in templates, each with the values of its variables. */
  readonly TemplatedPolicies?: readonly ACLTemplatedPolicyInput[];
  /** The rules of a legacy token, from before Consul 1.4. Other tokens get their rules from policies, and do not have this field. */
  readonly Rules?: string;
  /** If true, the token is valid only in the datacenter that created it. By default, a token is global, and valid in all datacenters. */
  readonly Local?: boolean;
  /** The name of the auth method whose login created the token. It is absent for other tokens. */
  readonly AuthMethod?: string;
  /** The time at which the token stops working and is deleted. It must be at least a minute ahead, and cannot be changed later. Default: the token does not expire. */
  readonly ExpirationTime?: string;
  /** Only in a request that creates a token: its lifetime, such as `24h`, from which the servers compute `ExpirationTime`. The minimum is 1 minute. */
  readonly ExpirationTTL?: number | string;
  /** The time at which the token was created. The servers set it. */
  readonly CreateTime?: string;
  /** A hash of the record's content, by which other datacenters detect changes. The servers compute it. */
  readonly Hash?: string;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex?: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex?: number;
}

export interface ACLTokenListStub {
  /** The public ID of the token: a UUID that names it in the API and in logs, and grants nothing. Default: a random one. */
  readonly AccessorID: string;
  /** The secret that requests send to use the token. Callers without `acl:write` see `<hidden>`. Default: a random UUID. */
  readonly SecretID: string;
  /** A free text that tells people what the record is for. */
  readonly Description: string;
  /** The policies whose rules apply. A request names each policy by its `ID` or its `Name`. */
  readonly Policies?: readonly ACLTokenPolicyLink[] | null;
  /** The roles whose policies and identities apply to the token. A request names each role by its `ID` or its `Name`. */
  readonly Roles?: readonly ACLTokenRoleLink[] | null;
  /** Ready-made permissions for services, so that a service needs no policy of its own. */
  readonly ServiceIdentities?: readonly ACLServiceIdentity[] | null;
  /** Ready-made permissions for the agents of nodes, so that an agent needs no policy of its own. */
  readonly NodeIdentities?: readonly ACLNodeIdentity[] | null;
  /** Permissions from built-in templates, each with the values of its variables. */
  readonly TemplatedPolicies?: readonly ACLTemplatedPolicy[] | null;
  /** If true, the token is valid only in the datacenter that created it. By default, a token is global, and valid in all datacenters. */
  readonly Local: boolean;
  /** The name of the auth method whose login created the token. It is absent for other tokens. */
  readonly AuthMethod?: string;
  /** The time at which the token stops working and is deleted. It must be at least a minute ahead, and cannot be changed later. Default: the token does not expire. */
  readonly ExpirationTime?: string | null;
  /** The time at which the token was created. The servers set it. */
  readonly CreateTime: string;
  /** A hash of the record's content, by which other datacenters detect changes. The servers compute it. */
  readonly Hash: string | null;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex: number;
  /** True for a token from before Consul 1.4, which has rules of its own in place of policies. */
  readonly Legacy?: boolean;
}

export interface ACLTokenPolicyLink {
  /** The UUID of the policy or role. A request may give `Name` in its place. */
  readonly ID: string;
  /** The name of the policy or role. The servers use it to find the record if `ID` is empty. */
  readonly Name: string;
}

export interface ACLTokenPolicyLinkInput {
  /** The UUID of the policy or role. A request may give `Name` in its place. */
  readonly ID?: string;
  /** The name of the policy or role. The servers use it to find the record if `ID` is empty. */
  readonly Name?: string;
}

export interface ACLTokenRoleLink {
  /** The UUID of the policy or role. A request may give `Name` in its place. */
  readonly ID: string;
  /** The name of the policy or role. The servers use it to find the record if `ID` is empty. */
  readonly Name: string;
}

export interface ACLTokenRoleLinkInput {
  /** The UUID of the policy or role. A request may give `Name` in its place. */
  readonly ID?: string;
  /** The name of the policy or role. The servers use it to find the record if `ID` is empty. */
  readonly Name?: string;
}

export interface APIGatewayConfigEntry {
  /** The kind of the config entry, such as `service-defaults`. It decides which other fields the entry has. Required. */
  readonly Kind: string;
  /** The name of the entry, which is unique within its kind. An entry that configures a service or a gateway has the name of that service or gateway. `proxy-defaults` is always named `global`, and `exported-services` is named `default`. */
  readonly Name: string;
  /** The ports on which the gateway accepts traffic from outside the mesh. At least one is required. Routes attach to them. */
  readonly Listeners: readonly APIGatewayListener[] | null;
  /** The TLS settings that apply to each listener that does not set its own. */
  readonly TLS?: GatewayTLSConfig | null;
  /** The limits for all services behind the gateway. The `Limits` of a service in a route override them. */
  readonly Defaults?: APIGatewayLimits | null;
  /** Not supported: API gateways cannot use external authorization. An entry that sets this block is refused. */
  readonly ExtAuthz?: Readonly<Record<string, unknown>> | null;
  /** Says whether the entry was accepted and is in use, and why not. The leader sets it, and a write does not change it. */
  readonly Status: Status;
  /** Up to 64 pairs of keys and values for your own use. In `service-defaults`, `fail-open` with the value `true` makes lookups return failing instances while the service has no healthy one. */
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** A hash of the entry's content. The servers compute it at each write, and ignore a given value. */
  readonly Hash?: number;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex: number;
}

export interface APIGatewayLimits {
  /** The largest number of connections that one proxy opens to the instances of the destination. Default: Envoy's limit, 1024. */
  readonly MaxConnections?: number | null;
  /** The largest number of HTTP requests that wait in one proxy for a connection to the destination. Further requests fail. Default: Envoy's limit, 1024. */
  readonly MaxPendingRequests?: number | null;
  /** The largest number of HTTP requests that one proxy has in progress at the destination. Further requests fail. Default: Envoy's limit, 1024. */
  readonly MaxConcurrentRequests?: number | null;
  /** Says when a proxy stops using an instance for a while, because requests to that instance have failed. */
  readonly PassiveHealthCheck?: PassiveHealthCheck | null;
}

export interface APIGatewayListener {
  /** The name of the listener, which is unique in the gateway, and which routes give as `SectionName`. It has lower-case letters, digits, `-` and dots. */
  readonly Name: string;
  /** The host name that the listener serves, which can start with `*.`. Default: all names. Not allowed for `tcp`. */
  readonly Hostname: string;
  /** The port on which the gateway listens, from 1 to 65535. Required. */
  readonly Port: number;
  /** The protocol of the listener: `tcp` for a `tcp-route`, or `http`, `http2` or `grpc` for an `http-route`. Required. */
  readonly Protocol: string;
  /** The TLS settings of the listener. Setting any of them makes the listener serve TLS. */
  readonly TLS: APIGatewayTLSConfiguration;
  /** Not supported: API gateways cannot verify JSON Web Tokens. An entry that sets this block is refused. */
  readonly Override?: Readonly<Record<string, unknown>> | null;
  /** Not supported: API gateways cannot verify JSON Web Tokens. An entry that sets this block is refused. */
  readonly Default?: Readonly<Record<string, unknown>> | null;
  /** The largest size of the headers of a request, in KiB, from 1 to 8192. Not allowed for `tcp`. Default: Envoy's 60. */
  readonly MaxRequestHeadersKB?: number | null;
}

export interface APIGatewayTLSConfiguration {
  /** The `inline-certificate` or `file-system-certificate` entries whose certificates the listener shows to clients. */
  readonly Certificates: readonly ResourceReference[] | null;
  /** The newest accepted version of TLS: `TLSv1_0`, `TLSv1_1`, `TLSv1_2`, `TLSv1_3`, or `TLS_AUTO` (the default), which leaves the choice to Envoy. */
  readonly MaxVersion: string;
  /** The oldest accepted version of TLS: `TLSv1_0`, `TLSv1_1`, `TLSv1_2`, `TLSv1_3`, or `TLS_AUTO` (the default), which leaves the choice to Envoy. */
  readonly MinVersion: string;
  /** The permitted cipher suites for TLS 1.2 and older, such as `TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256`. Default: those of Envoy. */
  readonly CipherSuites: readonly string[] | null;
  /** Makes the gateway fetch its certificate from a server of Envoy's secret discovery service (SDS). */
  readonly SDS?: GatewayTLSSDSConfig | null;
}

export interface AccessLogsConfig {
  /** If true, the proxy writes a line for each request or connection. Default: false. */
  readonly Enabled?: boolean;
  /** If true, the proxy does not log the connections that it rejects because they match none of its destinations. Default: false. */
  readonly DisableListenerLogs?: boolean;
  /** Where the proxy writes the log: `stdout` (the default), `stderr` or `file`. */
  readonly Type?: string;
  /** The path of the log file on the proxy's machine. Required with the `Type` `file`, and not allowed otherwise. */
  readonly Path?: string;
  /** A JSON object, as text, that defines the fields of each line with Envoy's variables, such as `%START_TIME%`. Default: a JSON line with 24 common fields. */
  readonly JSONFormat?: string;
  /** The format of each line as plain text with Envoy's variables. It cannot be combined with `JSONFormat`. */
  readonly TextFormat?: string;
}

export interface AccessLogsConfigInput {
  /** If true, the proxy writes a line for each request or connection. Default: false. */
  readonly Enabled?: boolean;
  /** If true, the proxy does not log the connections that it rejects because they match none of its destinations. Default: false. */
  readonly DisableListenerLogs?: boolean;
  /** Where the proxy writes the log: `stdout` (the default), `stderr` or `file`. */
  readonly Type?: string;
  /** The path of the log file on the proxy's machine. Required with the `Type` `file`, and not allowed otherwise. */
  readonly Path?: string;
  /** A JSON object, as text, that defines the fields of each line with Envoy's variables, such as `%START_TIME%`. Default: a JSON line with 24 common fields. */
  readonly JSONFormat?: string;
  /** The format of each line as plain text with Envoy's variables. It cannot be combined with `JSONFormat`. */
  readonly TextFormat?: string;
}

export interface AclBootstrapResponse {
  /** A copy of `SecretID`, for clients from before Consul 1.4. */
  readonly ID: string;
  /** The public ID of the token: a UUID that names it in the API and in logs, and grants nothing. Default: a random one. */
  readonly AccessorID: string;
  /** The secret that requests send to use the token. Callers without `acl:write` see `<hidden>`. Default: a random UUID. */
  readonly SecretID: string;
  /** A free text that tells people what the record is for. */
  readonly Description: string;
  /** The policies whose rules apply. A request names each policy by its `ID` or its `Name`. */
  readonly Policies?: readonly ACLTokenPolicyLink[] | null;
  /** The roles whose policies and identities apply to the token. A request names each role by its `ID` or its `Name`. */
  readonly Roles?: readonly ACLTokenRoleLink[] | null;
  /** Ready-made permissions for services, so that a service needs no policy of its own. */
  readonly ServiceIdentities?: readonly ACLServiceIdentity[] | null;
  /** Ready-made permissions for the agents of nodes, so that an agent needs no policy of its own. */
  readonly NodeIdentities?: readonly ACLNodeIdentity[] | null;
  /** Permissions from built-in templates, each with the values of its variables. */
  readonly TemplatedPolicies?: readonly ACLTemplatedPolicy[] | null;
  /** The rules of a legacy token, from before Consul 1.4. Other tokens get their rules from policies, and do not have this field. */
  readonly Rules?: string;
  /** If true, the token is valid only in the datacenter that created it. By default, a token is global, and valid in all datacenters. */
  readonly Local: boolean;
  /** The name of the auth method whose login created the token. It is absent for other tokens. */
  readonly AuthMethod?: string;
  /** The time at which the token stops working and is deleted. It must be at least a minute ahead, and cannot be changed later. Default: the token does not expire. */
  readonly ExpirationTime?: string | null;
  /** Only in a request that creates a token: its lifetime, such as `24h`, from which the servers compute `ExpirationTime`. The minimum is 1 minute. */
  readonly ExpirationTTL?: number;
  /** The time at which the token was created. The servers set it. */
  readonly CreateTime: string;
  /** A hash of the record's content, by which other datacenters detect changes. The servers compute it. */
  readonly Hash: string | null;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex: number;
}

export interface AgentChange {
  /** What the agent of the node does: `start-maintenance`, `end-maintenance` or `deregister`. */
  readonly Action?: string;
  /** The ID of the instance to change. If it is empty, the maintenance mode of the whole node changes. */
  readonly ServiceID?: string;
  /** Why the maintenance starts. The text becomes the notes of the maintenance check. */
  readonly Reason?: string;
}

export interface AgentExposePath {
  /** The port on which the proxy serves this path. Required, and each exposed path needs another port. */
  readonly ListenerPort?: number;
  /** The exact HTTP path to expose, such as `/metrics`. Required. */
  readonly Path?: string;
  /** The port on which the service itself serves this path. */
  readonly LocalPathPort?: number;
  /** The protocol of the exposed path: `http` (the default) or `http2`. */
  readonly Protocol?: string;
  /** True if the agent added this path for an HTTP or gRPC check, because `Checks` is set. Do not set it yourself. */
  readonly ParsedFromCheck: boolean;
}

export interface AgentLocality {
  /** The name of the region, such as `eu-west-1`. It is only stored, and does not influence routing. */
  readonly Region: string;
  /** The name of the zone within the region, such as `eu-west-1a`. It is only stored, and does not influence routing. */
  readonly Zone: string;
}

export interface AgentService {
  /** The role of the instance: empty for an ordinary service, `connect-proxy` for a proxy of the service mesh, or `mesh-gateway`, `ingress-gateway`, `terminating-gateway` or `api-gateway`. */
  readonly Kind?: string;
  /** The ID of the service instance, which is unique on its node. Default: the name of the service. */
  readonly ID: string;
  /** The name of the service, which all its instances share and by which clients look it up. */
  readonly Service: string;
  /** Labels of the instance, such as `primary` or `v2`. Clients select instances by them, with the parameter `tag` or the DNS name `TAG.NAME.service.consul`. */
  readonly Tags: readonly string[] | null;
  /** Pairs of keys and values that describe the instance, such as its version. There can be 64 pairs. A key has up to 128 letters, digits, `-` and `_`, and a value up to 512 bytes. */
  readonly Meta: Readonly<Record<string, string>> | null;
  /** The port on which the instance listens. If the instance has `Ports`, this is the number of its default port. */
  readonly Port: number;
  /** The named ports of an instance that listens on several. Exactly one of them is the default port. */
  readonly Ports?: readonly ServicePort[] | null;
  /** The IP address or host name at which clients reach the instance. If it is empty, clients use the address of the node. */
  readonly Address: string;
  /** The path of the Unix socket on which the instance listens, in place of an address and a port. */
  readonly SocketPath?: string;
  /** Further addresses of the instance, by a tag such as `wan` or `lan_ipv6`. With `translate_wan_addrs`, clients in other datacenters get the `wan` address. */
  readonly TaggedAddresses?: Readonly<Record<string, ServiceAddress>> | null;
  /** The weights that DNS SRV records give the instance, so that clients can send it a larger or smaller share of the requests. Default: 1 for both. */
  readonly Weights: Weights;
  /** If true, other programs may change the tags of the instance in the catalog, and its agent adopts them. If false (the default), the agent restores its own tags. */
  readonly EnableTagOverride: boolean;
  /** A hash of the instance's definition. Pass it as the parameter `hash` to wait until the definition changes. */
  readonly ContentHash?: string;
  /** The settings of a proxy or gateway of the service mesh. Ordinary services do not need them. */
  readonly Proxy?: AgentServiceConnectProxyConfig | null;
  /** Says how the service takes part in the service mesh, which encrypts and authorizes the connections between services. */
  readonly Connect?: ServiceConnect | null;
  /** The name of the datacenter of this agent. */
  readonly Datacenter: string;
  /** The region and zone in which the instance runs. They are only stored and returned. */
  readonly Locality?: AgentLocality | null;
  /** The role of the service among AI workloads, with its settings. It is only stored and returned. */
  readonly AI?: Readonly<Record<string, unknown>> | null;
}

export interface AgentServiceChecksInfo {
  /** The worst status among the checks: `passing`, `warning`, `critical`, or `maintenance` in maintenance mode. */
  readonly AggregatedStatus: string;
  /** The service instance as this agent has it. */
  readonly Service: AgentService | null;
  /** The checks from which `AggregatedStatus` is computed. */
  readonly Checks: readonly FullCheck[] | null;
}

export interface AgentServiceConnectProxyConfig {
  /** The name of the service that this proxy represents in the mesh. Required for a `connect-proxy`; a sidecar gets the name of its service by default. */
  readonly DestinationServiceName?: string;
  /** The ID of the instance, on the same node, that this proxy represents. A sidecar gets the ID of its service by default. */
  readonly DestinationServiceID?: string;
  /** The address to which the proxy forwards incoming connections. Default: `127.0.0.1`. */
  readonly LocalServiceAddress?: string;
  /** The port to which the proxy forwards incoming connections. A sidecar gets the port of its service by default. */
  readonly LocalServicePort?: number;
  /** Further settings that the proxy reads, such as `protocol`, `bind_address` and `local_connect_timeout_ms`. They override those of config entries. The reference of proxy settings explains each key. */
  readonly Config?: Readonly<Record<string, unknown>> | null;
  /** The services that this service calls. For each one, the proxy listens on a local port, and forwards the connections to a healthy instance. */
  readonly Upstreams?: readonly AgentUpstream[] | null;
  /** Says whether connections to other datacenters and peers pass through mesh gateways. */
  readonly MeshGateway: MeshGatewayConfig;
  /** Makes single HTTP paths of the service, such as those of health checks and metrics, reachable for clients outside the service mesh. */
  readonly Expose: ExposeConfig;
  /** The path of the Unix socket to which the proxy forwards incoming connections, in place of an address and a port. */
  readonly LocalServiceSocketPath?: string;
  /** How the service reaches other services. With `direct` (the default), it connects to the local ports of its upstreams. With `transparent`, firewall rules redirect all its connections to the proxy. */
  readonly Mode?: string;
  /** The settings that apply if the proxy has the mode `transparent`. */
  readonly TransparentProxy: TransparentProxyConfig;
  /** With `strict` (the default), the proxy accepts only clients with a certificate of the mesh. With `permissive`, a transparent proxy also passes on connections without TLS and without intentions, if the `mesh` entry allows that. */
  readonly MutualTLSMode?: string;
  /** Makes Envoy log each connection or request. */
  readonly AccessLogs: AccessLogsConfig;
  /** Extensions that change the configuration of Envoy sidecars, in the order of this list. Setting them needs the permission `mesh:write`. */
  readonly EnvoyExtensions?: readonly EnvoyExtension[] | null;
}

export interface AgentServiceInput {
  /** The ID of the service instance, which is unique on its node. Default: the name of the service. */
  readonly ID?: string;
  /** The name of the service, which all its instances share and by which clients look it up. */
  readonly Service?: string;
  /** Labels of the instance, such as `primary` or `v2`. Clients select instances by them, with the parameter `tag` or the DNS name `TAG.NAME.service.consul`. */
  readonly Tags?: readonly string[];
  /** Pairs of keys and values that describe the instance, such as its version. There can be 64 pairs. A key has up to 128 letters, digits, `-` and `_`, and a value up to 512 bytes. */
  readonly Meta?: Readonly<Record<string, string>>;
  /** The port on which the instance listens. If the instance has `Ports`, this is the number of its default port. */
  readonly Port?: number;
  /** The named ports of an instance that listens on several. Exactly one of them is the default port. */
  readonly Ports?: readonly ServicePortInput[];
  /** The IP address or host name at which clients reach the instance. If it is empty, clients use the address of the node. */
  readonly Address?: string;
  /** If true, other programs may change the tags of the instance in the catalog, and its agent adopts them. If false (the default), the agent restores its own tags. */
  readonly EnableTagOverride?: boolean;
  /** The weights that DNS SRV records give the instance, so that clients can send it a larger or smaller share of the requests. Default: 1 for both. */
  readonly Weights?: AgentWeights;
  /** Ignored. It is accepted so that a client can send back a record that it has read. */
  readonly CreateIndex?: number;
  /** The index that the stored instance must have for `cas` and `delete-cas`. With `cas`, 0 means that the instance must not exist. */
  readonly ModifyIndex?: number;
  /** The role of the instance: empty for an ordinary service, `connect-proxy` for a proxy of the service mesh, or `mesh-gateway`, `ingress-gateway`, `terminating-gateway` or `api-gateway`. */
  readonly Kind?: string;
  /** Further addresses of the instance, by a tag such as `wan` or `lan_ipv6`. With `translate_wan_addrs`, clients in other datacenters get the `wan` address. */
  readonly TaggedAddresses?: Readonly<Record<string, ServiceAddressInput>>;
  /** Ignored. It is accepted so that a client can send back a record that it has read. */
  readonly ContentHash?: string;
  /** The settings of a proxy or gateway of the service mesh. Ordinary services do not need them. */
  readonly Proxy?: ConnectProxyConfigInput;
  /** Says how the service takes part in the service mesh, which encrypts and authorizes the connections between services. */
  readonly Connect?: {
    /** If true, the service itself uses the certificates of the service mesh, and needs no proxy. Default: false. */
    readonly Native?: boolean;
  };
  /** The path of the Unix socket on which the instance listens, in place of an address and a port. */
  readonly SocketPath?: string;
  /** Must be empty, because a request cannot change the records that were imported from another cluster. */
  readonly PeerName?: string;
  /** Ignored. It is accepted so that a client can send back a record that it has read. */
  readonly Datacenter?: string;
  /** The region and zone in which the instance runs. They are only stored and returned. */
  readonly Locality?: LocalityInput;
  /** The role of the service among AI workloads, with its settings. It is only stored and returned. */
  readonly AI?: Readonly<Record<string, unknown>>;
  /** Rollcall has no namespaces, so this field must be empty or `default`. */
  readonly Namespace?: string;
  /** Rollcall has no admin partitions, so this field must be empty or `default`. */
  readonly Partition?: string;
}

export interface AgentToken {
  /** The secret ID of the token that the agent uses from now on. An empty text removes the token. */
  readonly Token?: string;
}

export interface AgentUpstream {
  /** What `DestinationName` refers to: `service` (the default) or `prepared_query`. */
  readonly DestinationType?: string;
  /** Rollcall has no namespaces, so this field must be empty or `default`. */
  readonly DestinationNamespace?: string;
  /** The name of the service, or of the prepared query, to which the proxy forwards the connections. Required. */
  readonly DestinationName: string;
  /** The datacenter in which the proxy looks for instances of the destination. Default: the proxy's own datacenter. */
  readonly Datacenter?: string;
  /** The IP address on which the proxy listens for connections to this upstream. Default: `127.0.0.1`. */
  readonly LocalBindAddress?: string;
  /** The local port to which the service connects to reach this upstream. Either this field or `LocalBindSocketPath` is required. */
  readonly LocalBindPort?: number;
  /** Further settings of the proxy for this upstream, such as `protocol`, `connect_timeout_ms`, `limits` and `passive_health_check`. The reference of proxy settings explains each key. */
  readonly Config?: Readonly<Record<string, unknown>> | null;
  /** Says whether connections to other datacenters and peers pass through mesh gateways. */
  readonly MeshGateway: MeshGatewayConfig;
  /** The name of the peer (another cluster) that exports the destination. It cannot be combined with `Datacenter`. */
  readonly DestinationPeer?: string;
  /** Named ports are not supported in the mesh. The field is stored, but a proxy that has it gets no configuration. */
  readonly DestinationPort?: string;
  /** Rollcall has no admin partitions, so this field must be empty or `default`. */
  readonly DestinationPartition?: string;
  /** The path of a Unix socket on which the proxy listens for this upstream, in place of `LocalBindPort`. */
  readonly LocalBindSocketPath?: string;
  /** The file mode of `LocalBindSocketPath` as an octal number, such as `0600`. */
  readonly LocalBindSocketMode?: string;
}

export interface AgentWeights {
  /** The weight of the instance while all its checks pass, from 1 to 65535. */
  readonly Passing?: number;
  /** The weight of the instance while one of its checks, or one of its node, has a warning, from 0 to 65535. */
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
  /** The datacenter that handles the request. Default: the datacenter of the agent. */
  readonly Datacenter?: string;
  /** The name of the service that gets the addresses. */
  readonly Service?: string;
  /** Up to 8 IPv4 addresses at which transparent proxies reach the service, besides its automatic virtual IP. They replace the earlier list. */
  readonly ManualVIPs?: readonly string[];
}

export interface AssignServiceManualVIPsResponse {
  /** True if the service has a virtual IP, so that the addresses were assigned. */
  readonly Found: boolean;
  /** The services that had one of these addresses before, and have lost it. */
  readonly UnassignedFrom: readonly PeeredServiceName[] | null;
}

export interface AutopilotConfiguration {
  /** If true (the default), the leader removes failed servers from the Raft configuration, as long as enough voters remain. */
  readonly CleanupDeadServers: boolean;
  /** How late the leader's next heartbeat may be at a server before that server counts as unhealthy. Default: `200ms`. */
  readonly LastContactThreshold: string;
  /** The number of log entries that a server may be behind the leader before it counts as unhealthy. Default: 250. */
  readonly MaxTrailingLogs: number;
  /** Failed voters are removed only while this many voters remain. With 0 (the default), the number is 3, unless a server that leaves needs the removal. */
  readonly MinQuorum: number;
  /** How long a new server must be healthy before it becomes a voter. Default: `10s`. */
  readonly ServerStabilizationTime: string;
  /** Only stored, because Rollcall has no redundancy zones. */
  readonly RedundancyZoneTag: string;
  /** Only stored, because Rollcall does not replace servers automatically in an upgrade. */
  readonly DisableUpgradeMigration: boolean;
  /** Only stored, because Rollcall does not replace servers automatically in an upgrade. */
  readonly UpgradeVersionTag: string;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex: number;
}

export interface AutopilotConfigurationInput {
  /** If true (the default), the leader removes failed servers from the Raft configuration, as long as enough voters remain. */
  readonly CleanupDeadServers?: boolean;
  /** How late the leader's next heartbeat may be at a server before that server counts as unhealthy. Default: `200ms`. */
  readonly LastContactThreshold?: number | string;
  /** The number of log entries that a server may be behind the leader before it counts as unhealthy. Default: 250. */
  readonly MaxTrailingLogs?: number;
  /** Failed voters are removed only while this many voters remain. With 0 (the default), the number is 3, unless a server that leaves needs the removal. */
  readonly MinQuorum?: number;
  /** How long a new server must be healthy before it becomes a voter. Default: `10s`. */
  readonly ServerStabilizationTime?: number | string;
  /** Only stored, because Rollcall has no redundancy zones. */
  readonly RedundancyZoneTag?: string;
  /** Only stored, because Rollcall does not replace servers automatically in an upgrade. */
  readonly DisableUpgradeMigration?: boolean;
  /** Only stored, because Rollcall does not replace servers automatically in an upgrade. */
  readonly UpgradeVersionTag?: string;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex?: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex?: number;
}

export interface AutopilotServer {
  /** The ID of the server in the Raft configuration, which is its node ID. */
  readonly ID: string;
  /** The node name of the server. */
  readonly Name: string;
  /** The address at which other servers reach this one, as `host:port`. */
  readonly Address: string;
  /** The state of the server in the gossip pool: `alive`, `failed` or `left`. */
  readonly NodeStatus: string;
  /** The version of Consul that the server announces. */
  readonly Version: string;
  /** The time since the server last had contact with the leader. It is `0s` for the leader. */
  readonly LastContact: string;
  /** The Raft term (the number of the election) of the last entry in the server's log. */
  readonly LastTerm: number;
  /** The index of the last entry in the server's Raft log. */
  readonly LastIndex: number;
  /** True if the server is alive, has recent contact with the leader, and is not too far behind the leader's log. */
  readonly Healthy: boolean;
  /** The time at which `Healthy` last changed, in the format of RFC 3339. */
  readonly StableSince: string;
  /** True if the server is configured to answer reads and never vote. */
  readonly ReadReplica: boolean;
  /** The current role of the server in Raft: `leader`, `voter` or `non-voter`. */
  readonly Status: string;
  /** Pairs of keys and values that describe the node. The parameter `node-meta` and filters select nodes by them. */
  readonly Meta: Readonly<Record<string, string>> | null;
  /** The role that the server is configured for: `voter` or `read-replica`. */
  readonly NodeType: string;
  /** What is wrong with the server: it is `behind` the leader, `stalled` by its disk, `full`, `damaged`, or has `different` data that it cannot repair. It is absent if nothing is wrong. */
  readonly Condition?: string;
  /** A text that explains the cause of the `Condition`. */
  readonly Reason?: string;
}

export interface AutopilotState {
  /** True if all servers of the datacenter are healthy. */
  readonly Healthy: boolean;
  /** The number of further voters that can fail before the cluster loses its quorum, and with it the ability to write. */
  readonly FailureTolerance: number;
  /** Always equal to `FailureTolerance`, because Rollcall has no redundancy zones. */
  readonly OptimisticFailureTolerance: number;
  /** The state of each server in the Raft configuration, by its ID. */
  readonly Servers: Readonly<Record<string, AutopilotServer>> | null;
  /** The ID of the server that is the current leader. */
  readonly Leader: string;
  /** The IDs of the servers that vote in elections. */
  readonly Voters: readonly string[] | null;
  /** The IDs of the servers that are configured to answer reads and never vote. */
  readonly ReadReplicas?: readonly string[] | null;
}

export interface BackupStatus {
  /** The directory or URL to which the leader writes backups. It is empty if the servers make none. */
  readonly Location: string;
  /** True if the last attempt succeeded, and the newest backup is neither overdue nor from before a restore. */
  readonly Healthy: boolean;
  /** The name of the newest verified backup. It is empty if there is none. */
  readonly Newest: string;
  /** The Raft index up to which the newest backup contains all writes. */
  readonly Index: number;
  /** The Raft index of the last snapshot that has replaced the leader's data, in a restore or at its start. It is 0 if there is none. The leader saves a backup at once if `Index` is lower. */
  readonly RestoredIndex: number;
  /** The time since the newest backup was made. */
  readonly Age: string;
  /** The reason why the last attempt failed. It is empty if that attempt succeeded. */
  readonly LastError: string;
}

export interface BoundAPIGatewayConfigEntry {
  /** The kind of the config entry, such as `service-defaults`. It decides which other fields the entry has. Required. */
  readonly Kind: string;
  /** The name of the entry, which is unique within its kind. An entry that configures a service or a gateway has the name of that service or gateway. `proxy-defaults` is always named `global`, and `exported-services` is named `default`. */
  readonly Name: string;
  /** The listeners of the API gateway with the same name, each with what is attached to it. Only the leader writes this entry. */
  readonly Listeners: readonly BoundAPIGatewayListener[] | null;
  /** For each service behind the gateway, the routes that lead to it. */
  readonly Services: Readonly<Record<string, readonly ResourceReference[] | null>> | null;
  /** Up to 64 pairs of keys and values for your own use. In `service-defaults`, `fail-open` with the value `true` makes lookups return failing instances while the service has no healthy one. */
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** A hash of the entry's content. The servers compute it at each write, and ignore a given value. */
  readonly Hash?: number;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex: number;
}

export interface BoundAPIGatewayListener {
  /** The name of the listener in the `api-gateway` entry. */
  readonly Name: string;
  /** The routes that are attached to the listener. */
  readonly Routes: readonly ResourceReference[] | null;
  /** The certificate entries that the listener uses. */
  readonly Certificates: readonly ResourceReference[] | null;
}

export interface CAConfiguration {
  /** The authority that keeps the keys and signs certificates: `consul` for the built-in authority, or `vault` for Vault and OpenBao. */
  readonly Provider: string;
  /** The settings of the provider, such as `LeafCertTTL`. They are those of the configuration key `connect.ca_config`, with names in CamelCase. */
  readonly Config: Readonly<Record<string, unknown>> | null;
  /** Data that the provider keeps for itself. A request cannot change it. */
  readonly State: Readonly<Record<string, string>> | null;
  /** If true, the root is replaced even if the old root cannot sign the new one. Connections can then fail until all services have new certificates. Default: false. */
  readonly ForceWithoutCrossSigning: boolean;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex: number;
}

export interface CAConfigurationInput {
  /** The authority that keeps the keys and signs certificates: `consul` for the built-in authority, or `vault` for Vault and OpenBao. */
  readonly Provider?: string;
  /** The settings of the provider, such as `LeafCertTTL`. They are those of the configuration key `connect.ca_config`, with names in CamelCase. */
  readonly Config?: Readonly<Record<string, unknown>>;
  /** Data that the provider keeps for itself. A request cannot change it. */
  readonly State?: Readonly<Record<string, string>>;
  /** If true, the root is replaced even if the old root cannot sign the new one. Connections can then fail until all services have new certificates. Default: false. */
  readonly ForceWithoutCrossSigning?: boolean;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex?: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex?: number;
}

export interface CARoot {
  /** The SHA-1 fingerprint of the root certificate, which identifies it. */
  readonly ID: string;
  /** A name of the root certificate for people to read. */
  readonly Name: string;
  /** The serial number in the root certificate. */
  readonly SerialNumber: number;
  /** The ID of the key with which this datacenter signs the certificates of services, in hexadecimal. */
  readonly SigningKeyID: string;
  /** The ID of the cluster, from which its trust domain is formed. */
  readonly ExternalTrustDomain: string;
  /** The time from which the root certificate is valid. */
  readonly NotBefore: string;
  /** The time at which the root certificate expires. */
  readonly NotAfter: string;
  /** The root certificate itself, as PEM text. */
  readonly RootCert: string;
  /** The certificates that link those of services to this root, or this root to the previous one, as PEM texts. */
  readonly IntermediateCerts: readonly string[] | null;
  /** True for the one root under which new certificates are signed. The others are still trusted during a rotation. */
  readonly Active: boolean;
  /** The type of the root's key: `ec` or `rsa`. */
  readonly PrivateKeyType: string;
  /** The length of the root's key, in bits. */
  readonly PrivateKeyBits: number;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex: number;
}

export interface CatalogOverview {
  /** One item that counts all nodes by their health. */
  readonly Nodes: readonly HealthSummary[] | null;
  /** One item for each service name, which counts its instances by their health. */
  readonly Services: readonly HealthSummary[] | null;
  /** One item for each check name, which counts the checks with that name by their status. */
  readonly Checks: readonly HealthSummary[] | null;
}

export interface CatalogSummary {
  /** Each service with the number of its instances in each state, sorted by name. */
  readonly Services: readonly ServiceState[] | null;
  /** Each node with its state, sorted by name. */
  readonly Nodes: readonly NodeState[] | null;
  /** The first 1,000 checks that are critical or have a warning. The checks of nodes come first. */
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
  /** The accessor ID of the token that made the change. It is empty if ACLs are disabled. */
  readonly AccessorID: string;
  /** The description that the token had at the time of the change. */
  readonly Description: string;
  /** The node name or address of the agent that sent the request, if it is known. */
  readonly Source: string;
  /** True if an agent wrote the change with this token, but another caller or the agent itself can have caused the change. The token is then not the author. */
  readonly IsCallerUnknown?: boolean;
}

export interface CheckDefinition {
  /** The ID of the check, which is unique on its node. Default: the name of the check; within a service, `service:ID`, followed by `:1`, `:2` and so on if the service has several checks. */
  readonly CheckID?: string;
  /** The name of the check, for people to read. A check outside a service definition needs one. Within a service, the default is `Service 'NAME' check`. */
  readonly Name?: string;
  /** A free text for people, such as what the check tests. It is only stored and shown. */
  readonly Notes?: string;
  /** The ID of the instance on this agent that the check tests. If it is empty, the check tests the node, and counts for all its instances. A check within a service definition always tests that service. */
  readonly ServiceID?: string;
  /** The ACL token with which the agent writes the check to the catalog. A check within a service uses the token of the service by default. In a registration over HTTP, a token that the request sends takes precedence. */
  readonly Token?: string;
  /** The status of the check until its first result: `passing`, `warning` or `critical` (the default). */
  readonly Status?: string;
  /** Makes this a script check, which runs this program with these arguments, without a shell. Exit code 0 is passing, 1 is a warning, and any other is critical. The agent needs `enable_script_checks`, or `enable_local_script_checks` for checks in its configuration files. */
  readonly ScriptArgs?: readonly string[];
  /** Makes this an HTTP check, which requests this URL. A status from 200 to 299 is passing, 429 is a warning, and any other result is critical. */
  readonly HTTP?: string;
  /** The headers that an HTTP check sends. Each name has a list of values. */
  readonly Header?: Readonly<Record<string, readonly string[]>>;
  /** The method of the requests of an HTTP check. Default: `GET`. */
  readonly Method?: string;
  /** The body that an HTTP check sends with each request. Default: none. */
  readonly Body?: string;
  /** If true, an HTTP check does not follow redirects, so a redirect is critical. Default: false. */
  readonly DisableRedirects?: boolean;
  /** Makes this a TCP check, which connects to this `host:port`. The check passes if the connection is accepted, and is critical otherwise. */
  readonly TCP?: string;
  /** If true, a TCP check also needs a successful TLS handshake. Default: false. */
  readonly TCPUseTLS?: boolean;
  /** Makes this a UDP check, which sends an empty datagram to this `host:port`. The check is critical if the host is unknown or the port is reported as closed. It passes with any response, and also without one. */
  readonly UDP?: string;
  /** The time from the end of one run to the start of the next, such as `10s`. Required for all checks except TTL and alias checks. The minimum is 1 second. */
  readonly Interval?: number | string;
  /** Makes this an alias check, which copies the worst status of the checks of this node in the catalog. With `AliasService`, the checks of that instance count too. */
  readonly AliasNode?: string;
  /** Makes this an alias check, which copies the worst status of the checks of the instance with this ID, and of its node. The instance is on this agent, unless `AliasNode` is set. */
  readonly AliasService?: string;
  /** Makes this a Docker check, which runs the program of `ScriptArgs` inside the container with this ID or name. The agent reaches Docker at `DOCKER_HOST`, or at its default socket. */
  readonly DockerContainerID?: string;
  /** Has no effect, because a Docker check runs `ScriptArgs` without a shell. It is accepted so that existing definitions work. */
  readonly Shell?: string;
  /** Makes this a gRPC check, which calls the standard gRPC health service at `host:port`, or at `host:port/service` for one service. Only the answer `SERVING` is passing. */
  readonly GRPC?: string;
  /** If true, a gRPC check connects with TLS. Default: false. */
  readonly GRPCUseTLS?: boolean;
  /** Makes this an HTTP/2 ping check, which connects to this `host:port`, and passes if the server acknowledges a PING frame. */
  readonly H2PING?: string;
  /** If false, an HTTP/2 ping check connects without TLS. Default: true. */
  readonly H2PingUseTLS?: boolean;
  /** Makes this a check of the systemd unit or Windows service with this name. A running service is passing, one that starts or stops is a warning, and any other is critical. */
  readonly OSService?: string;
  /** The name that a check with TLS requests, and expects in the certificate of its target. Default: the host of the target. */
  readonly TLSServerName?: string;
  /** If true, a check that uses TLS accepts any certificate of its target. Default: false. */
  readonly TLSSkipVerify?: boolean;
  /** The time after which a run is stopped and counts as failed. Default: 10 seconds; 30 seconds for script and OS service checks, and 5 minutes for Docker checks. */
  readonly Timeout?: number | string;
  /** Makes this a TTL check, such as `30s`. The application itself reports its status, for example with `PUT /v1/agent/check/pass/ID`. The check becomes critical if no report arrives for this long. It cannot be combined with `Interval`. */
  readonly TTL?: number | string;
  /** The number of successful runs in a row after which the check takes their status. A warning counts as a success. Default: 0, so the first success counts. It has no effect on TTL and alias checks. */
  readonly SuccessBeforePassing?: number;
  /** The number of failed runs in a row after which the check becomes a warning, until it becomes critical. It cannot exceed `FailuresBeforeCritical`. Default: the same number, so there is no warning. */
  readonly FailuresBeforeWarning?: number;
  /** The number of failed runs in a row after which the check becomes critical. Default: 0, so the first failure counts. It has no effect on TTL and alias checks. */
  readonly FailuresBeforeCritical?: number;
  /** The time after the start of the check in which failures are ignored, so that a slow service can start. The first success ends the period. A TTL check does not expire for the first time before its end. Default: none. */
  readonly StartPeriod?: number | string;
  /** The time before the first run of a check with an `Interval`. Default: a time within the first interval, chosen so that checks do not all run at once. */
  readonly InitialDelay?: number | string;
  /** If the check stays critical for this long, the agent deregisters its service instance with all its checks. The minimum is 1 minute, and the agent looks for such checks every 30 seconds. Default: never. */
  readonly DeregisterCriticalServiceAfter?: number | string;
  /** The number of bytes of the check's output that are kept. It can only lower the agent's `check_output_max_size`, which is also the default (4096). */
  readonly OutputMaxSize?: number;
}

export interface CheckServiceNode {
  /** The node on which the instance runs. */
  readonly Node: Node;
  /** The service instance, with its address, port and tags. */
  readonly Service: NodeService;
  /** The checks of the instance and those of its node. The worst status among them is the health of the instance. */
  readonly Checks: readonly HealthCheck[] | null;
}

export interface CheckTxnOp {
  /** What to do: `get` reads the record, `set` writes it, and `delete` removes it. `cas` and `delete-cas` write or remove it only if its `ModifyIndex` still equals the given one. */
  readonly Verb?: string;
  /** The check to write. To read or delete a check, its `Node` and `CheckID` are enough. */
  readonly Check?: {
    /** The name of the node that the check belongs to. */
    readonly Node?: string;
    /** The ID of the check, which is unique on its node. */
    readonly CheckID?: string;
    /** The name of the check, for people to read. */
    readonly Name?: string;
    /** The result of the check: `passing`, `warning` or `critical`. DNS leaves out instances with a critical check. */
    readonly Status?: string;
    /** A free text for people, such as what the check tests. It is only stored and shown. */
    readonly Notes?: string;
    /** The text that the last run of the check produced, such as the response of the service or an error. While the status stays the same, the catalog gets a new output only every `check_update_interval`. */
    readonly Output?: string;
    /** The ID of the service instance that the check tests. If it is empty, the check tests the node, and counts for all instances on that node. */
    readonly ServiceID?: string;
    /** The name of the service that the check tests. It is copied from the instance, and is empty for a check of the node. */
    readonly ServiceName?: string;
    /** The tags of the instance that the check tests. They are copied from the instance. */
    readonly ServiceTags?: readonly string[];
    /** How the check works: `http`, `tcp`, `udp`, `grpc`, `h2ping`, `ttl`, `script`, `docker`, `os_service`, `alias`, `maintenance` or `session`. It is empty for `serfHealth`, the check that says whether the node's agent is alive. */
    readonly Type?: string;
    /** The time between two runs of the check, such as `10s`, for information. It is empty or `0s` if no agent runs the check at intervals. */
    readonly Interval?: string;
    /** The time limit of one run of the check, such as `5s`, for information. It is empty or `0s` if the definition of the check sets none. */
    readonly Timeout?: string;
    /** The port of the proxy through which the agent runs this check, if the proxy has `Expose.Checks`. Otherwise it is 0. */
    readonly ExposedPort?: number;
    /** How the servers run the check, if its node is an external node. */
    readonly Definition?: HealthCheckDefinitionInput;
    /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
    readonly CreateIndex?: number;
    /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
    readonly ModifyIndex?: number;
    /** Rollcall has no namespaces, so this field must be empty or `default`. */
    readonly Namespace?: string;
    /** Rollcall has no admin partitions, so this field must be empty or `default`. */
    readonly Partition?: string;
    /** Must be empty, because a request cannot change the records that were imported from another cluster. */
    readonly PeerName?: string;
  };
}

export interface CheckUpdate {
  /** The new status of the TTL check: `passing`, `warning` or `critical`. Required. */
  readonly Status?: string;
  /** A text for people that explains the status. It becomes the output of the check. */
  readonly Output?: string;
}

export interface CompiledDiscoveryChain {
  /** The name of the service whose requests the chain describes. */
  readonly ServiceName: string;
  /** Always `default` if it is present, because Rollcall has no namespaces and no admin partitions. */
  readonly Namespace: string;
  /** Always `default` if it is present, because Rollcall has no namespaces and no admin partitions. */
  readonly Partition: string;
  /** The datacenter of the callers for which the chain was computed. */
  readonly Datacenter: string;
  /** A hash of the overrides in the request that have changed the chain. It is absent if none has. */
  readonly CustomizationHash?: string;
  /** True if no router, splitter or resolver entry changes the way to the service. */
  readonly Default?: boolean;
  /** The protocol that all services in the chain speak: `tcp`, `http`, `http2` or `grpc`. */
  readonly Protocol?: string;
  /** The `Meta` of the service's `service-defaults` entry. */
  readonly ServiceMeta?: Readonly<Record<string, string>> | null;
  /** The extensions of Envoy that the config entries define for the service. */
  readonly EnvoyExtensions?: readonly EnvoyExtension[] | null;
  /** The key in `Nodes` of the step at which each request starts. */
  readonly StartNode?: string;
  /** The steps of the chain (routers, splitters and resolvers), by their keys. They are not the nodes of the catalog. */
  readonly Nodes?: Readonly<Record<string, DiscoveryGraphNode>> | null;
  /** The groups of instances at which requests can end, by their IDs. */
  readonly Targets?: Readonly<Record<string, DiscoveryTarget>> | null;
  /** The virtual IP addresses that the servers have assigned to the service, for transparent proxies. */
  readonly AutoVirtualIPs: readonly string[] | null;
  /** The further virtual IP addresses that a client has assigned to the service. */
  readonly ManualVirtualIPs: readonly string[] | null;
}

export interface Condition {
  /** The aspect that was checked: `Accepted`, `Bound`, `Conflicted` or `ResolvedRefs`. */
  readonly Type: string;
  /** Is `True` if the statement in `Type` holds, and `False` otherwise. */
  readonly Status: string;
  /** The cause of the status as one word for programs, such as `GatewayNotFound`. */
  readonly Reason: string;
  /** The cause of the status as a text for people. */
  readonly Message: string;
  /** The listener of this gateway, or the parent of this route, that the condition is about. Its fields are empty if the condition is about the whole entry. */
  readonly Resource: ResourceReference | null;
  /** The time at which the condition last changed. */
  readonly LastTransitionTime: string | null;
}

export interface ConnectAuthorizeRequest {
  /** The name of the service that receives the connection. Required. */
  readonly Target?: string;
  /** The SPIFFE URI in the certificate of the caller, which names the calling service. Required. */
  readonly ClientCertURI?: string;
  /** Ignored. Clients send the serial number of the caller's certificate here. */
  readonly ClientCertSerial?: string;
}

export interface ConnectAuthorizeResp {
  /** True if intentions allow the connection, so that the service should accept it. */
  readonly Authorized: boolean;
  /** A text for people that names the intention, or the default, that has decided. */
  readonly Reason: string;
}

export interface ConnectProxyConfig {
  /** The name of the service that this proxy represents in the mesh. Required for a `connect-proxy`; a sidecar gets the name of its service by default. */
  readonly DestinationServiceName?: string;
  /** The ID of the instance, on the same node, that this proxy represents. A sidecar gets the ID of its service by default. */
  readonly DestinationServiceID?: string;
  /** The address to which the proxy forwards incoming connections. Default: `127.0.0.1`. */
  readonly LocalServiceAddress?: string;
  /** The port to which the proxy forwards incoming connections. A sidecar gets the port of its service by default. */
  readonly LocalServicePort?: number;
  /** Further settings that the proxy reads, such as `protocol`, `bind_address` and `local_connect_timeout_ms`. They override those of config entries. The reference of proxy settings explains each key. */
  readonly Config?: Readonly<Record<string, unknown>> | null;
  /** The services that this service calls. For each one, the proxy listens on a local port, and forwards the connections to a healthy instance. */
  readonly Upstreams?: readonly Upstream[] | null;
  /** Says whether connections to other datacenters and peers pass through mesh gateways. */
  readonly MeshGateway: MeshGatewayConfig;
  /** Makes single HTTP paths of the service, such as those of health checks and metrics, reachable for clients outside the service mesh. */
  readonly Expose: {
    /** If true, the agent runs the HTTP and gRPC checks of the service through the proxy, on ports from `ports.expose_min_port` on. Checks with TLS still run directly. Default: false. */
    readonly Checks?: boolean;
    /** The HTTP paths of the service that the proxy serves without TLS and without intentions, each on a port of its own. */
    readonly Paths?: readonly ExposePath[] | null;
  };
  /** The path of the Unix socket to which the proxy forwards incoming connections, in place of an address and a port. */
  readonly LocalServiceSocketPath?: string;
  /** How the service reaches other services. With `direct` (the default), it connects to the local ports of its upstreams. With `transparent`, firewall rules redirect all its connections to the proxy. */
  readonly Mode: string;
  /** The settings that apply if the proxy has the mode `transparent`. */
  readonly TransparentProxy: TransparentProxyConfig;
  /** With `strict` (the default), the proxy accepts only clients with a certificate of the mesh. With `permissive`, a transparent proxy also passes on connections without TLS and without intentions, if the `mesh` entry allows that. */
  readonly MutualTLSMode?: string;
  /** Makes Envoy log each connection or request. */
  readonly AccessLogs: AccessLogsConfig;
  /** Extensions that change the configuration of Envoy sidecars, in the order of this list. Setting them needs the permission `mesh:write`. */
  readonly EnvoyExtensions?: readonly EnvoyExtension[] | null;
}

export interface ConnectProxyConfigInput {
  /** The name of the service that this proxy represents in the mesh. Required for a `connect-proxy`; a sidecar gets the name of its service by default. */
  readonly DestinationServiceName?: string;
  /** The ID of the instance, on the same node, that this proxy represents. A sidecar gets the ID of its service by default. */
  readonly DestinationServiceID?: string;
  /** The address to which the proxy forwards incoming connections. Default: `127.0.0.1`. */
  readonly LocalServiceAddress?: string;
  /** The port to which the proxy forwards incoming connections. A sidecar gets the port of its service by default. */
  readonly LocalServicePort?: number;
  /** Further settings that the proxy reads, such as `protocol`, `bind_address` and `local_connect_timeout_ms`. They override those of config entries. The reference of proxy settings explains each key. */
  readonly Config?: Readonly<Record<string, unknown>>;
  /** The services that this service calls. For each one, the proxy listens on a local port, and forwards the connections to a healthy instance. */
  readonly Upstreams?: readonly UpstreamInput[];
  /** Says whether connections to other datacenters and peers pass through mesh gateways. */
  readonly MeshGateway?: MeshGatewayConfigInput;
  /** Makes single HTTP paths of the service, such as those of health checks and metrics, reachable for clients outside the service mesh. */
  readonly Expose?: ExposeConfigInput;
  /** The path of the Unix socket to which the proxy forwards incoming connections, in place of an address and a port. */
  readonly LocalServiceSocketPath?: string;
  /** How the service reaches other services. With `direct` (the default), it connects to the local ports of its upstreams. With `transparent`, firewall rules redirect all its connections to the proxy. */
  readonly Mode?: string;
  /** The settings that apply if the proxy has the mode `transparent`. */
  readonly TransparentProxy?: TransparentProxyConfigInput;
  /** With `strict` (the default), the proxy accepts only clients with a certificate of the mesh. With `permissive`, a transparent proxy also passes on connections without TLS and without intentions, if the `mesh` entry allows that. */
  readonly MutualTLSMode?: string;
  /** Makes Envoy log each connection or request. */
  readonly AccessLogs?: AccessLogsConfigInput;
  /** Extensions that change the configuration of Envoy sidecars, in the order of this list. Setting them needs the permission `mesh:write`. */
  readonly EnvoyExtensions?: readonly EnvoyExtensionInput[];
}

export interface CookieConfig {
  /** If true, the proxy creates a cookie that lasts until the browser closes. It cannot be combined with `TTL`. */
  readonly Session?: boolean;
  /** The lifetime of the cookie that the proxy creates. Without this field or `Session`, the proxy creates no cookie. */
  readonly TTL?: number;
  /** The `Path` attribute of the cookie that the proxy creates. */
  readonly Path?: string;
}

export interface Coordinate {
  /** The position of the node in a space of 8 dimensions, in seconds. The distance between two positions estimates the round-trip time between the nodes. */
  readonly Vec: readonly number[] | null;
  /** How uncertain the position is. The value falls toward 0 as measurements confirm the position. */
  readonly Error: number;
  /** A correction from recent measurements, in seconds, that is added to each distance from this node. */
  readonly Adjustment: number;
  /** The delay of the node's own link to the network, in seconds, which is added to each distance from this node. */
  readonly Height: number;
}

export interface CoordinateInput {
  /** The position of the node in a space of 8 dimensions, in seconds. The distance between two positions estimates the round-trip time between the nodes. */
  readonly Vec?: readonly number[];
  /** How uncertain the position is. The value falls toward 0 as measurements confirm the position. */
  readonly Error?: number;
  /** A correction from recent measurements, in seconds, that is added to each distance from this node. */
  readonly Adjustment?: number;
  /** The delay of the node's own link to the network, in seconds, which is added to each distance from this node. */
  readonly Height?: number;
}

export interface CoordinateUpdateRequest {
  /** The datacenter that handles the request. Default: the datacenter of the agent. */
  readonly Datacenter?: string;
  /** The name of the node whose coordinate is set. */
  readonly Node?: string;
  /** Rollcall has no network segments, so agents leave this field empty. */
  readonly Segment?: string;
  /** The new coordinate of the node. It must have 8 dimensions. */
  readonly Coord?: CoordinateInput;
}

export interface DatacenterMap {
  /** The name of the datacenter whose servers are listed. */
  readonly Datacenter: string;
  /** Always `wan`: the gossip pool in which the coordinates were measured. */
  readonly AreaID: string;
  /** The coordinates of the datacenter's servers. They can be compared only with others of the WAN pool. */
  readonly Coordinates: readonly NodeCoordinate[] | null;
}

export interface DeregisterRequest {
  /** The datacenter that handles the request. Default: the datacenter of the agent. */
  readonly Datacenter?: string;
  /** The name of the node. Required. Without `ServiceID` and `CheckID`, the whole node is removed, with all its services and checks. */
  readonly Node?: string;
  /** The ID of the service instance to remove from the node, together with its checks. */
  readonly ServiceID?: string;
  /** The ID of the check to remove from the node. It is ignored if `ServiceID` is set. */
  readonly CheckID?: string;
  /** Ignored. It is accepted because older clients send it. */
  readonly Address?: string;
}

export interface DestinationConfig {
  /** The host names and IP addresses of the destination, without wildcards. At least one is required. */
  readonly Addresses?: readonly string[] | null;
  /** The port of the destination, from 1 to 65535. Required. */
  readonly Port?: number;
}

export interface DirEntry {
  /** The number of times that a session has acquired the lock of this key. */
  readonly LockIndex: number;
  /** The name of the key, such as `app/config/port`. Slashes are ordinary characters, by which clients group keys. */
  readonly Key: string;
  /** An unsigned 64-bit number that is stored with the key for the client's own use. Default: 0. */
  readonly Flags: number;
  /** The value of the key: any bytes, encoded in Base64. It is null if the value is empty. */
  readonly Value: string | null;
  /** The ID of the session that holds the lock of this key. It is absent if the key is not locked. */
  readonly Session?: string;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex: number;
}

export interface DiscoveryChainReadRequest {
  /** The mode of mesh gateways to use in the chain, in place of that of the config entries. */
  readonly OverrideMeshGateway?: MeshGatewayConfigInput;
  /** The protocol to compute the chain for, in place of that of the config entries. With `tcp`, routers and splitters are left out. */
  readonly OverrideProtocol?: string;
  /** The timeout for connections to use in all resolvers, in place of that of the config entries. */
  readonly OverrideConnectTimeout?: number | string;
}

export interface DiscoveryChainReadResponse {
  /** The way of a request to the service, computed from its routers, splitters and resolvers. */
  readonly Chain: CompiledDiscoveryChain;
}

export interface DiscoveryFailover {
  /** The keys in the chain's `Targets` of the instances to try, in this order. */
  readonly Targets?: readonly string[] | null;
  /** The failover policy of the config entries, which has no effect. */
  readonly Policy?: ServiceResolverFailoverPolicy | null;
}

export interface DiscoveryGraphNode {
  /** The kind of this step: a `router` selects by the content of a request, a `splitter` divides requests by weight, and a `resolver` selects instances. */
  readonly Type: string;
  /** The name of the step, which is derived from its service or its target. */
  readonly Name: string;
  /** For a router, its routes in the order in which they are tried. The last one matches all requests. */
  readonly Routes?: readonly DiscoveryRoute[] | null;
  /** For a splitter, the shares into which it divides the requests. */
  readonly Splits?: readonly DiscoverySplit[] | null;
  /** For a resolver, the target that gets the requests, and the targets for failover. */
  readonly Resolver?: DiscoveryResolver | null;
  /** Says how proxies distribute connections and requests over the instances of the service. */
  readonly LoadBalancer?: LoadBalancer | null;
}

export interface DiscoveryPrioritizeByLocality {
  /** Must be empty, because Rollcall does not prefer instances by their region or zone. */
  readonly Mode?: string;
}

export interface DiscoveryResolver {
  /** True if no `service-resolver` entry sets anything for the service, so that the defaults apply. */
  readonly Default?: boolean;
  /** The longest time for a proxy to open a connection to an instance of the target. */
  readonly ConnectTimeout: string;
  /** The longest time for an HTTP request to the target, in nanoseconds. It is absent if no entry sets one. */
  readonly RequestTimeout?: number;
  /** The key in `Targets` of the instances that get the requests. */
  readonly Target?: string;
  /** Says where the requests go if the target has no healthy instance. */
  readonly Failover?: DiscoveryFailover | null;
}

export interface DiscoveryRoute {
  /** The route as the `service-router` entry defines it. */
  readonly Definition?: ServiceRoute | null;
  /** The key in `Nodes` of the step that handles these requests next. */
  readonly NextNode?: string;
}

export interface DiscoverySplit {
  /** The split as the `service-splitter` entry defines it. */
  readonly Definition?: ServiceSplit | null;
  /** The share of the requests that this split gets, in percent. Nested splitters are already multiplied out. */
  readonly Weight?: number;
  /** The key in `Nodes` of the step that handles these requests next. */
  readonly NextNode?: string;
}

export interface DiscoveryTarget {
  /** The key of this target in `Targets`, which is made of its subset, service and location. */
  readonly ID?: string;
  /** The name of the service whose instances form the target. */
  readonly Service?: string;
  /** The name of the subset that selects the instances. It is absent if all instances count. */
  readonly ServiceSubset?: string;
  /** Always `default` if it is present, because Rollcall has no namespaces and no admin partitions. */
  readonly Namespace?: string;
  /** Always `default` if it is present, because Rollcall has no namespaces and no admin partitions. */
  readonly Partition?: string;
  /** The datacenter in which the instances run. */
  readonly Datacenter?: string;
  /** The name of the peer that exports the instances. It is absent for instances of this cluster. */
  readonly Peer?: string;
  /** Says whether connections to other datacenters and peers pass through mesh gateways. */
  readonly MeshGateway: MeshGatewayConfig;
  /** The definition of the subset that `ServiceSubset` names. */
  readonly Subset: ServiceResolverSubset;
  /** The settings that apply if the proxy has the mode `transparent`. */
  readonly TransparentProxy?: TransparentProxyConfig;
  /** The longest time for a proxy to open a connection to one of the instances. */
  readonly ConnectTimeout?: string;
  /** True if the `service-defaults` of the service has an `ExternalSNI`, so that its TLS is managed outside the mesh. */
  readonly External?: boolean;
  /** The server name that proxies request in their TLS connections to this target. */
  readonly SNI?: string;
  /** The name of the cluster that represents this target in Envoy, as it appears in Envoy's metrics. */
  readonly Name?: string;
  /** Preferring nearby instances is not supported, so the `Mode` in this block must be empty. */
  readonly PrioritizeByLocality?: DiscoveryPrioritizeByLocality | null;
}

export interface EnvoyExtension {
  /** Selects the extension: `builtin/ext-authz`, `builtin/lua` or `builtin/property-override`. */
  readonly Name: string;
  /** If true, the proxy denies all traffic while the extension cannot be applied, and `builtin/ext-authz` denies traffic while its service is down. Default: false. */
  readonly Required: boolean;
  /** The settings of the extension, which depend on its `Name`. */
  readonly Arguments: Readonly<Record<string, unknown>> | null;
  /** A constraint on the version of Consul, such as `>= 1.16.0`. Only its syntax is checked; it has no effect. */
  readonly ConsulVersion: string;
  /** A constraint on the version of Envoy, such as `>= 1.26.0`. Only its syntax is checked; it has no effect. */
  readonly EnvoyVersion: string;
}

export interface EnvoyExtensionInput {
  /** Selects the extension: `builtin/ext-authz`, `builtin/lua` or `builtin/property-override`. */
  readonly Name?: string;
  /** If true, the proxy denies all traffic while the extension cannot be applied, and `builtin/ext-authz` denies traffic while its service is down. Default: false. */
  readonly Required?: boolean;
  /** The settings of the extension, which depend on its `Name`. */
  readonly Arguments?: Readonly<Record<string, unknown>>;
  /** A constraint on the version of Consul, such as `>= 1.16.0`. Only its syntax is checked; it has no effect. */
  readonly ConsulVersion?: string;
  /** A constraint on the version of Envoy, such as `>= 1.26.0`. Only its syntax is checked; it has no effect. */
  readonly EnvoyVersion?: string;
}

export interface ExcludedInstance {
  /** The name of the node on which the excluded instance runs. */
  readonly Node: string;
  /** The ID of the instance that the result leaves out. */
  readonly ServiceID: string;
  /** Why the instance is left out. Each reason is an object with details, whose `Kind` is `check`, `maintenance`, `filter`, `tag`, `node-meta`, `truncation`, `registration` or `dns-token`. */
  readonly Reasons: readonly unknown[] | null;
}

export interface ExpiringToken {
  /** Raft index at which the token was created */
  readonly CreateIndex: number;
  /** Accessor ID of the token; empty if your token lacks `acl:read` */
  readonly AccessorID: string;
  /** Description of the token; empty if your token lacks `acl:read` */
  readonly Description: string;
  /** Time until the token expires, in seconds; negative afterward */
  readonly SecondsLeft: number;
  /** Time from the creation of the token to its expiry, in seconds */
  readonly LifetimeSeconds: number;
}

export interface ExplainedInstances {
  /** The instances that the same request returns without `explain`. */
  readonly Instances: readonly CheckServiceNode[] | null;
  /** The other instances of the service, each with the reasons why it is left out. */
  readonly Excluded: readonly ExcludedInstance[] | null;
  /** The nodes of these instances whose agents cannot update the catalog, so that their health can be outdated. They are reported only for the agent's own datacenter. */
  readonly Unsynced?: readonly UnsyncedNode[] | null;
  /** True if no instance is healthy, and failing instances are returned because the service is configured to fail open. */
  readonly FailOpen?: boolean;
}

export interface ExportedService {
  /** The name of the service to export, or `*` for all services. Required. */
  readonly Name: string;
  /** Rollcall has no namespaces, so this field must be empty or `default`. */
  readonly Namespace?: string;
  /** The peers that get the service. At least one is required. */
  readonly Consumers?: readonly ServiceConsumer[] | null;
}

export interface ExportedServicesConfigEntry {
  /** The kind of the config entry, such as `service-defaults`. It decides which other fields the entry has. Required. */
  readonly Kind: string;
  /** The name of the entry, which is unique within its kind. An entry that configures a service or a gateway has the name of that service or gateway. `proxy-defaults` is always named `global`, and `exported-services` is named `default`. */
  readonly Name: string;
  /** The services that peers may discover and call. */
  readonly Services?: readonly ExportedService[] | null;
  /** Up to 64 pairs of keys and values for your own use. In `service-defaults`, `fail-open` with the value `true` makes lookups return failing instances while the service has no healthy one. */
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** A hash of the entry's content. The servers compute it at each write, and ignore a given value. */
  readonly Hash?: number;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex: number;
}

export interface ExposeConfig {
  /** If true, the agent runs the HTTP and gRPC checks of the service through the proxy, on ports from `ports.expose_min_port` on. Checks with TLS still run directly. Default: false. */
  readonly Checks?: boolean;
  /** The HTTP paths of the service that the proxy serves without TLS and without intentions, each on a port of its own. */
  readonly Paths?: readonly AgentExposePath[] | null;
}

export interface ExposeConfigInput {
  /** If true, the agent runs the HTTP and gRPC checks of the service through the proxy, on ports from `ports.expose_min_port` on. Checks with TLS still run directly. Default: false. */
  readonly Checks?: boolean;
  /** The HTTP paths of the service that the proxy serves without TLS and without intentions, each on a port of its own. */
  readonly Paths?: readonly ExposePathInput[];
}

export interface ExposePath {
  /** The port on which the proxy serves this path. Required, and each exposed path needs another port. */
  readonly ListenerPort?: number;
  /** The exact HTTP path to expose, such as `/metrics`. Required. */
  readonly Path?: string;
  /** The port on which the service itself serves this path. */
  readonly LocalPathPort?: number;
  /** The protocol of the exposed path: `http` (the default) or `http2`. */
  readonly Protocol?: string;
  /** True if the agent added this path for an HTTP or gRPC check, because `Checks` is set. Do not set it yourself. */
  readonly ParsedFromCheck?: boolean;
}

export interface ExposePathInput {
  /** The port on which the proxy serves this path. Required, and each exposed path needs another port. */
  readonly ListenerPort?: number;
  /** The exact HTTP path to expose, such as `/metrics`. Required. */
  readonly Path?: string;
  /** The port on which the service itself serves this path. */
  readonly LocalPathPort?: number;
  /** The protocol of the exposed path: `http` (the default) or `http2`. */
  readonly Protocol?: string;
  /** True if the agent added this path for an HTTP or gRPC check, because `Checks` is set. Do not set it yourself. */
  readonly ParsedFromCheck?: boolean;
}

export interface FailingCheck {
  /** The name of the node that the check belongs to. */
  readonly Node: string;
  /** The ID of the check, which is unique on its node. */
  readonly CheckID: string;
  /** The name of the check, for people to read. */
  readonly Name: string;
  /** The result of the check: `warning` or `critical`. */
  readonly Status: string;
  /** The name of the service that the check tests. It is absent for a check of the node. */
  readonly ServiceName?: string;
  /** The ID of the instance that the check tests. It is absent for a check of the node. */
  readonly ServiceID?: string;
  /** The first 200 characters of the check's output, or of its notes if it has no output. */
  readonly Output?: string;
  /** The time at which the check got this status. It is absent if the history has not recorded it. */
  readonly Since?: string | null;
}

export interface FeatureGate {
  /** The name of a feature that can be switched on or off. */
  readonly Name: string;
}

export interface FederationState {
  /** The name of the datacenter that this record describes. */
  readonly Datacenter: string;
  /** The instances of the mesh gateways through which other datacenters reach this one. */
  readonly MeshGateways?: readonly CheckServiceNode[] | null;
  /** The time at which the datacenter last reported its gateways. */
  readonly UpdatedAt: string;
  /** The `ModifyIndex` that this record has in the primary datacenter, from which the others copy it. */
  readonly PrimaryModifyIndex: number;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex: number;
}

export interface FederationStateResponse {
  /** The mesh gateways of the datacenter that the request names. */
  readonly State: FederationState;
}

export interface FileSystemCertificateConfigEntry {
  /** The kind of the config entry, such as `service-defaults`. It decides which other fields the entry has. Required. */
  readonly Kind: string;
  /** The name of the entry, which is unique within its kind. An entry that configures a service or a gateway has the name of that service or gateway. `proxy-defaults` is always named `global`, and `exported-services` is named `default`. */
  readonly Name: string;
  /** In an `inline-certificate`, the certificate as PEM text. In a `file-system-certificate`, the path of its file on the gateway's machine. Required. */
  readonly Certificate: string;
  /** In an `inline-certificate`, the private key as PEM text; an RSA key needs at least 2048 bits. In a `file-system-certificate`, the path of its file on the gateway's machine. Required. */
  readonly PrivateKey: string;
  /** Up to 64 pairs of keys and values for your own use. In `service-defaults`, `fail-open` with the value `true` makes lookups return failing instances while the service has no healthy one. */
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** A hash of the entry's content. The servers compute it at each write, and ignore a given value. */
  readonly Hash?: number;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex: number;
}

export interface FullCheck {
  /** The name of the node that the check belongs to. */
  readonly Node: string;
  /** The ID of the check, which is unique on its node. */
  readonly CheckID: string;
  /** The name of the check, for people to read. */
  readonly Name: string;
  /** The result of the check: `passing`, `warning` or `critical`. DNS leaves out instances with a critical check. */
  readonly Status: string;
  /** A free text for people, such as what the check tests. It is only stored and shown. */
  readonly Notes: string;
  /** The text that the last run of the check produced, such as the response of the service or an error. While the status stays the same, the catalog gets a new output only every `check_update_interval`. */
  readonly Output: string;
  /** The ID of the service instance that the check tests. If it is empty, the check tests the node, and counts for all instances on that node. */
  readonly ServiceID: string;
  /** The name of the service that the check tests. It is copied from the instance, and is empty for a check of the node. */
  readonly ServiceName: string;
  /** The tags of the instance that the check tests. They are copied from the instance. */
  readonly ServiceTags: readonly string[] | null;
  /** How the check works: `http`, `tcp`, `udp`, `grpc`, `h2ping`, `ttl`, `script`, `docker`, `os_service`, `alias`, `maintenance` or `session`. It is empty for `serfHealth`, the check that says whether the node's agent is alive. */
  readonly Type: string;
  /** The port of the proxy through which the agent runs this check, if the proxy has `Expose.Checks`. Otherwise it is 0. */
  readonly ExposedPort: number;
  /** Always empty in this response, because the agent does not show how it runs its checks. The field exists for clients that expect it. */
  readonly Definition: FullCheckDefinition;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex: number;
}

export interface FullCheckDefinition {
  /** Always empty in this response, because the agent does not show how it runs its checks. The field exists for clients that expect it. */
  readonly Interval: string;
  /** Always empty in this response, because the agent does not show how it runs its checks. The field exists for clients that expect it. */
  readonly Timeout: string;
  /** Always empty in this response, because the agent does not show how it runs its checks. The field exists for clients that expect it. */
  readonly DeregisterCriticalServiceAfter: string;
  /** Always empty in this response, because the agent does not show how it runs its checks. The field exists for clients that expect it. */
  readonly HTTP: string;
  /** Always empty in this response, because the agent does not show how it runs its checks. The field exists for clients that expect it. */
  readonly Header: Readonly<Record<string, readonly string[] | null>> | null;
  /** Always empty in this response, because the agent does not show how it runs its checks. The field exists for clients that expect it. */
  readonly Method: string;
  /** Always empty in this response, because the agent does not show how it runs its checks. The field exists for clients that expect it. */
  readonly Body: string;
  /** Always empty in this response, because the agent does not show how it runs its checks. The field exists for clients that expect it. */
  readonly TLSSkipVerify: boolean;
  /** Always empty in this response, because the agent does not show how it runs its checks. The field exists for clients that expect it. */
  readonly TCP: string;
  /** Always empty in this response, because the agent does not show how it runs its checks. The field exists for clients that expect it. */
  readonly TLSServerName: string;
  /** Always empty in this response, because the agent does not show how it runs its checks. The field exists for clients that expect it. */
  readonly TCPUseTLS: boolean;
  /** Always empty in this response, because the agent does not show how it runs its checks. The field exists for clients that expect it. */
  readonly UDP: string;
  /** Always empty in this response, because the agent does not show how it runs its checks. The field exists for clients that expect it. */
  readonly GRPC: string;
  /** Always empty in this response, because the agent does not show how it runs its checks. The field exists for clients that expect it. */
  readonly GRPCUseTLS: boolean;
  /** Always empty in this response, because the agent does not show how it runs its checks. The field exists for clients that expect it. */
  readonly OSService: string;
}

export interface GatewayConfig {
  /** The number of services to which this gateway forwards connections. */
  readonly AssociatedServiceCount?: number;
}

export interface GatewayService {
  /** The gateway whose config entry names the service. */
  readonly Gateway: ServiceName;
  /** The service to which the gateway forwards connections. */
  readonly Service: ServiceName;
  /** The kind of the gateway, such as `ingress-gateway` or `terminating-gateway`. */
  readonly GatewayKind: string;
  /** The port on which an ingress gateway listens for this service. */
  readonly Port?: number;
  /** The protocol of the ingress gateway's listener: `tcp`, `http`, `http2` or `grpc`. */
  readonly Protocol?: string;
  /** The host names by which an ingress gateway recognizes the HTTP requests for this service. */
  readonly Hosts?: readonly string[] | null;
  /** The path of a PEM file on the terminating gateway's machine, with the authorities that sign the certificate of the service. If it is set, the gateway connects to the service with TLS. */
  readonly CAFile?: string;
  /** The path of a PEM file on the terminating gateway's machine, with the client certificate that the gateway shows to the service. It needs `KeyFile` and `CAFile`. */
  readonly CertFile?: string;
  /** The path of a PEM file on the terminating gateway's machine, with the private key of `CertFile`. */
  readonly KeyFile?: string;
  /** The server name that the terminating gateway requests in its TLS handshake with the service. */
  readonly SNI?: string;
  /** True if the config entry of the gateway includes the service with `*`, and not by its name. */
  readonly FromWildcard?: boolean;
  /** Is `service` for a service in the catalog, `destination` for addresses outside the catalog that `service-defaults` defines, and empty if neither exists yet. */
  readonly ServiceKind?: string;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex: number;
}

export interface GatewayServiceTLSConfig {
  /** Makes the gateway fetch its certificate from a server of Envoy's secret discovery service (SDS). */
  readonly SDS?: GatewayTLSSDSConfig | null;
}

export interface GatewayTLSConfig {
  /** If true, the gateway serves TLS, with a certificate from the certificate authority of the mesh unless it has another one. Default: false. */
  readonly Enabled: boolean;
  /** Makes the gateway fetch its certificate from a server of Envoy's secret discovery service (SDS). */
  readonly SDS?: GatewayTLSSDSConfig | null;
  /** The oldest accepted version of TLS: `TLSv1_0`, `TLSv1_1`, `TLSv1_2`, `TLSv1_3`, or `TLS_AUTO` (the default), which leaves the choice to Envoy. */
  readonly TLSMinVersion?: string;
  /** The newest accepted version of TLS: `TLSv1_0`, `TLSv1_1`, `TLSv1_2`, `TLSv1_3`, or `TLS_AUTO` (the default), which leaves the choice to Envoy. */
  readonly TLSMaxVersion?: string;
  /** The permitted cipher suites for TLS 1.2 and older, such as `TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256`. Default: those of Envoy. */
  readonly CipherSuites?: readonly string[] | null;
}

export interface GatewayTLSSDSConfig {
  /** The name of the Envoy cluster that leads to the SDS server. Define it in `envoy_extra_static_clusters_json` before Envoy starts. */
  readonly ClusterName?: string;
  /** The name of the certificate that the gateway requests from the SDS server. */
  readonly CertResource?: string;
}

export interface GaugeValue {
  /** The name of the metric, including the prefix of `telemetry.metrics_prefix`. */
  readonly Name: string;
  /** The last value of the gauge, in the unit of the metric. */
  readonly Value: number;
  /** The labels that distinguish this series from others of the same metric, as names and values. */
  readonly Labels: Readonly<Record<string, string>> | null;
}

export interface HTTPFilters {
  /** Changes to the headers of each request. If several change one header, the last one applies. */
  readonly Headers: readonly HTTPHeaderFilter[] | null;
  /** Changes the path of each request before the gateway forwards it. */
  readonly URLRewrite: URLRewrite | null;
  /** Says which failed requests the gateway repeats, and how often. */
  readonly RetryFilter?: RetryFilter | null;
  /** Limits how long a request may take. */
  readonly TimeoutFilter?: TimeoutFilter | null;
  /** Not supported: API gateways cannot verify JSON Web Tokens. An entry that sets this block is refused. */
  readonly JWT?: Readonly<Record<string, unknown>> | null;
  /** Not supported: API gateways cannot use external authorization. An entry that sets this block is refused. */
  readonly ExtAuthz?: Readonly<Record<string, unknown>> | null;
  /** Not supported: API gateways cannot use external processing. An entry that sets this list is refused. */
  readonly ExtProc?: readonly (Readonly<Record<string, unknown>> | null)[] | null;
}

export interface HTTPHeaderFilter {
  /** Headers to add, as names and values. A header that exists keeps its values, and gets this one too. */
  readonly Add: Readonly<Record<string, string>> | null;
  /** The names of the headers to remove. */
  readonly Remove: readonly string[] | null;
  /** Headers to set, as names and values. The value replaces all values that the header had. */
  readonly Set: Readonly<Record<string, string>> | null;
}

export interface HTTPHeaderMatch {
  /** How the value is compared: `exact`, `regex`, or `present` for any value. For a header, also `prefix` or `suffix`. Required. */
  readonly Match: string;
  /** The name of the header or query parameter that this condition tests. Required. */
  readonly Name: string;
  /** The text or regular expression with which the value of the request is compared. */
  readonly Value: string;
  /** If true, the result of the condition is reversed. Default: false. */
  readonly Invert?: boolean;
}

export interface HTTPHeaderModifiers {
  /** Headers to add, as names and values. A header that exists keeps its values, and gets this one too. */
  readonly Add?: Readonly<Record<string, string>> | null;
  /** Headers to set, as names and values. The value replaces all values that the header had. */
  readonly Set?: Readonly<Record<string, string>> | null;
  /** The names of the headers to remove. */
  readonly Remove?: readonly string[] | null;
}

export interface HTTPMatch {
  /** Conditions for the headers of a request. A request must meet all of them. */
  readonly Headers: readonly HTTPHeaderMatch[] | null;
  /** The HTTP method that a request must have, such as `GET`. Default: any method. */
  readonly Method: string;
  /** The condition for the path of a request. Default: any path. */
  readonly Path: HTTPPathMatch;
  /** Conditions for the query parameters of a request. A request must meet all of them. */
  readonly Query: readonly HTTPQueryMatch[] | null;
}

export interface HTTPPathMatch {
  /** How the path is compared: `exact`, `prefix` or `regex`. If it is empty, every path matches. */
  readonly Match: string;
  /** The path or prefix, which starts with `/`, or the regular expression (RE2). */
  readonly Value: string;
}

export interface HTTPQueryMatch {
  /** How the value is compared: `exact`, `regex`, or `present` for any value. For a header, also `prefix` or `suffix`. Required. */
  readonly Match: string;
  /** The name of the header or query parameter that this condition tests. Required. */
  readonly Name: string;
  /** The text or regular expression with which the value of the request is compared. */
  readonly Value: string;
}

export interface HTTPResponseFilters {
  /** Changes to the headers of each response. If several change one header, the last one applies. */
  readonly Headers: readonly HTTPHeaderFilter[] | null;
}

export interface HTTPRouteConfigEntry {
  /** The kind of the config entry, such as `service-defaults`. It decides which other fields the entry has. Required. */
  readonly Kind: string;
  /** The name of the entry, which is unique within its kind. An entry that configures a service or a gateway has the name of that service or gateway. `proxy-defaults` is always named `global`, and `exported-services` is named `default`. */
  readonly Name: string;
  /** The API gateways, or single listeners of them, to which the route attaches. */
  readonly Parents: readonly ResourceReference[] | null;
  /** Say which requests go to which services. If several rules match, the one with the longest path wins, then the one with the most conditions for headers, and then for query parameters. */
  readonly Rules: readonly HTTPRouteRule[] | null;
  /** The host names to which the route applies, without wildcards. Default: the `Hostname` of the listener. */
  readonly Hostnames: readonly string[] | null;
  /** Says whether the entry was accepted and is in use, and why not. The leader sets it, and a write does not change it. */
  readonly Status: Status;
  /** Up to 64 pairs of keys and values for your own use. In `service-defaults`, `fail-open` with the value `true` makes lookups return failing instances while the service has no healthy one. */
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** A hash of the entry's content. The servers compute it at each write, and ignore a given value. */
  readonly Hash?: number;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex: number;
}

export interface HTTPRouteRule {
  /** Changes to the requests, and their retries and timeouts. The filters of a service take precedence over those of its rule. */
  readonly Filters: HTTPFilters;
  /** Changes to the responses, before the gateway returns them to the client. */
  readonly ResponseFilters?: HTTPResponseFilters | null;
  /** The rule applies to a request that meets one of these. Without any, it applies to all requests. */
  readonly Matches: readonly HTTPMatch[] | null;
  /** The services among which the matching requests are divided by their weights. Without one, the gateway responds with 503. */
  readonly Services: readonly HTTPService[] | null;
}

export interface HTTPService {
  /** The name of the service in the mesh that gets the traffic. */
  readonly Name: string;
  /** The share of the rule's requests that this service gets, relative to the weights of the other services. The default is also the minimum: 1. */
  readonly Weight: number;
  /** Changes to the requests, and their retries and timeouts. The filters of a service take precedence over those of its rule. */
  readonly Filters: HTTPFilters;
  /** Changes to the responses, before the gateway returns them to the client. */
  readonly ResponseFilters?: HTTPResponseFilters | null;
  /** Gives the gateway a certificate from an SDS server for the clients of this service. */
  readonly TLS?: GatewayServiceTLSConfig | null;
  /** Limits for the connections and requests that the gateway sends to this service. */
  readonly Limits?: APIGatewayLimits | null;
}

export interface HashPolicy {
  /** The kind of value that is hashed: `header`, `cookie` or `query_parameter`. It cannot be combined with `SourceIP`. */
  readonly Field?: string;
  /** The name of the header, cookie or query parameter whose value is hashed. Required with `Field`. */
  readonly FieldValue?: string;
  /** Makes the proxy create the cookie if a request lacks it. Only for the `Field` `cookie`. */
  readonly CookieConfig?: CookieConfig | null;
  /** If true, the IP address of the caller is hashed. Default: false. */
  readonly SourceIP?: boolean;
  /** If true, the later hash policies are skipped when this one has produced a hash. Default: false. */
  readonly Terminal?: boolean;
}

export interface HealthCheck {
  /** The name of the node that the check belongs to. */
  readonly Node: string;
  /** The ID of the check, which is unique on its node. */
  readonly CheckID: string;
  /** The name of the check, for people to read. */
  readonly Name: string;
  /** The result of the check: `passing`, `warning` or `critical`. DNS leaves out instances with a critical check. */
  readonly Status: string;
  /** A free text for people, such as what the check tests. It is only stored and shown. */
  readonly Notes: string;
  /** The text that the last run of the check produced, such as the response of the service or an error. While the status stays the same, the catalog gets a new output only every `check_update_interval`. */
  readonly Output: string;
  /** The ID of the service instance that the check tests. If it is empty, the check tests the node, and counts for all instances on that node. */
  readonly ServiceID: string;
  /** The name of the service that the check tests. It is copied from the instance, and is empty for a check of the node. */
  readonly ServiceName: string;
  /** The tags of the instance that the check tests. They are copied from the instance. */
  readonly ServiceTags: readonly string[] | null;
  /** How the check works: `http`, `tcp`, `udp`, `grpc`, `h2ping`, `ttl`, `script`, `docker`, `os_service`, `alias`, `maintenance` or `session`. It is empty for `serfHealth`, the check that says whether the node's agent is alive. */
  readonly Type: string;
  /** The time between two runs of the check, such as `10s`, for information. It is empty or `0s` if no agent runs the check at intervals. */
  readonly Interval: string;
  /** The time limit of one run of the check, such as `5s`, for information. It is empty or `0s` if the definition of the check sets none. */
  readonly Timeout: string;
  /** The port of the proxy through which the agent runs this check, if the proxy has `Expose.Checks`. Otherwise it is 0. */
  readonly ExposedPort: number;
  /** How to run a check that was registered directly in the catalog. The servers run it only if the node has the metadata `external-node` with the value `true`. It is empty for the checks of agents. */
  readonly Definition: HealthCheckDefinition;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex: number;
}

export interface HealthCheckDefinition {
  /** The time between two runs of the check of an external node. Default: 30 seconds; the minimum is 1 second. */
  readonly Interval?: string;
  /** Only stored. The servers limit the output of the checks of external nodes by their own `check_output_max_size`. */
  readonly OutputMaxSize?: number;
  /** The time after which a run of the check counts as critical. Default: 10 seconds. */
  readonly Timeout?: string;
  /** If the check of an external node stays critical for this long, the servers deregister its service instance. Default: never. */
  readonly DeregisterCriticalServiceAfter?: string;
  /** Makes this an HTTP check, which requests this URL. A status from 200 to 299 is passing, 429 is a warning, and any other result is critical. */
  readonly HTTP?: string;
  /** The headers that an HTTP check sends. Each name has a list of values. */
  readonly Header?: Readonly<Record<string, readonly string[] | null>> | null;
  /** The method of the requests of an HTTP check. Default: `GET`. */
  readonly Method?: string;
  /** The body that an HTTP check sends with each request. Default: none. */
  readonly Body?: string;
  /** If true, a check that uses TLS accepts any certificate of its target. Default: false. */
  readonly TLSSkipVerify?: boolean;
  /** Makes this a TCP check, which connects to this `host:port`. The check passes if the connection is accepted, and is critical otherwise. */
  readonly TCP?: string;
  /** Only stored. The servers run HTTP, TCP and gRPC checks of external nodes, and do not use this field. To use it, register the check with an agent. */
  readonly ScriptArgs?: readonly string[] | null;
  /** Only stored. The servers run HTTP, TCP and gRPC checks of external nodes, and do not use this field. To use it, register the check with an agent. */
  readonly DockerContainerID?: string;
  /** Only stored. The servers run HTTP, TCP and gRPC checks of external nodes, and do not use this field. To use it, register the check with an agent. */
  readonly Shell?: string;
  /** Makes this a gRPC check, which calls the standard gRPC health service at `host:port`, or at `host:port/service` for one service. Only the answer `SERVING` is passing. */
  readonly GRPC?: string;
  /** If true, a gRPC check connects with TLS. Default: false. */
  readonly GRPCUseTLS?: boolean;
  /** Only stored. The servers run HTTP, TCP and gRPC checks of external nodes, and do not use this field. To use it, register the check with an agent. */
  readonly AliasNode?: string;
  /** Only stored. The servers run HTTP, TCP and gRPC checks of external nodes, and do not use this field. To use it, register the check with an agent. */
  readonly AliasService?: string;
  /** Only stored. The servers run HTTP, TCP and gRPC checks of external nodes, and do not use this field. To use it, register the check with an agent. */
  readonly TTL?: string;
  /** Only stored. The servers run HTTP, TCP and gRPC checks of external nodes, and do not use this field. To use it, register the check with an agent. */
  readonly TLSServerName?: string;
  /** Only stored. The servers run HTTP, TCP and gRPC checks of external nodes, and do not use this field. To use it, register the check with an agent. */
  readonly DisableRedirects?: boolean;
  /** Only stored. The servers run HTTP, TCP and gRPC checks of external nodes, and do not use this field. To use it, register the check with an agent. */
  readonly TCPUseTLS?: boolean;
  /** Only stored. The servers run HTTP, TCP and gRPC checks of external nodes, and do not use this field. To use it, register the check with an agent. */
  readonly UDP?: string;
  /** Only stored. The servers run HTTP, TCP and gRPC checks of external nodes, and do not use this field. To use it, register the check with an agent. */
  readonly H2PING?: string;
  /** Only stored. The servers run HTTP, TCP and gRPC checks of external nodes, and do not use this field. To use it, register the check with an agent. */
  readonly H2PingUseTLS?: boolean;
  /** Only stored. The servers run HTTP, TCP and gRPC checks of external nodes, and do not use this field. To use it, register the check with an agent. */
  readonly OSService?: string;
  /** For a check with the `Type` `session`: the servers keep the check passing while its node has a session with this name, and critical otherwise. */
  readonly SessionName?: string;
}

export interface HealthCheckDefinitionInput {
  /** The time between two runs of the check of an external node. Default: 30 seconds; the minimum is 1 second. */
  readonly Interval?: number | string;
  /** Only stored. The servers limit the output of the checks of external nodes by their own `check_output_max_size`. */
  readonly OutputMaxSize?: number;
  /** The time after which a run of the check counts as critical. Default: 10 seconds. */
  readonly Timeout?: number | string;
  /** If the check of an external node stays critical for this long, the servers deregister its service instance. Default: never. */
  readonly DeregisterCriticalServiceAfter?: number | string;
  /** Makes this an HTTP check, which requests this URL. A status from 200 to 299 is passing, 429 is a warning, and any other result is critical. */
  readonly HTTP?: string;
  /** The headers that an HTTP check sends. Each name has a list of values. */
  readonly Header?: Readonly<Record<string, readonly string[]>>;
  /** The method of the requests of an HTTP check. Default: `GET`. */
  readonly Method?: string;
  /** The body that an HTTP check sends with each request. Default: none. */
  readonly Body?: string;
  /** If true, a check that uses TLS accepts any certificate of its target. Default: false. */
  readonly TLSSkipVerify?: boolean;
  /** Makes this a TCP check, which connects to this `host:port`. The check passes if the connection is accepted, and is critical otherwise. */
  readonly TCP?: string;
  /** Only stored. The servers run HTTP, TCP and gRPC checks of external nodes, and do not use this field. To use it, register the check with an agent. */
  readonly ScriptArgs?: readonly string[];
  /** Only stored. The servers run HTTP, TCP and gRPC checks of external nodes, and do not use this field. To use it, register the check with an agent. */
  readonly DockerContainerID?: string;
  /** Only stored. The servers run HTTP, TCP and gRPC checks of external nodes, and do not use this field. To use it, register the check with an agent. */
  readonly Shell?: string;
  /** Makes this a gRPC check, which calls the standard gRPC health service at `host:port`, or at `host:port/service` for one service. Only the answer `SERVING` is passing. */
  readonly GRPC?: string;
  /** If true, a gRPC check connects with TLS. Default: false. */
  readonly GRPCUseTLS?: boolean;
  /** Only stored. The servers run HTTP, TCP and gRPC checks of external nodes, and do not use this field. To use it, register the check with an agent. */
  readonly AliasNode?: string;
  /** Only stored. The servers run HTTP, TCP and gRPC checks of external nodes, and do not use this field. To use it, register the check with an agent. */
  readonly AliasService?: string;
  /** Only stored. The servers run HTTP, TCP and gRPC checks of external nodes, and do not use this field. To use it, register the check with an agent. */
  readonly TTL?: number | string;
  /** Only stored. The servers run HTTP, TCP and gRPC checks of external nodes, and do not use this field. To use it, register the check with an agent. */
  readonly TLSServerName?: string;
  /** Only stored. The servers run HTTP, TCP and gRPC checks of external nodes, and do not use this field. To use it, register the check with an agent. */
  readonly DisableRedirects?: boolean;
  /** Only stored. The servers run HTTP, TCP and gRPC checks of external nodes, and do not use this field. To use it, register the check with an agent. */
  readonly TCPUseTLS?: boolean;
  /** Only stored. The servers run HTTP, TCP and gRPC checks of external nodes, and do not use this field. To use it, register the check with an agent. */
  readonly UDP?: string;
  /** Only stored. The servers run HTTP, TCP and gRPC checks of external nodes, and do not use this field. To use it, register the check with an agent. */
  readonly H2PING?: string;
  /** Only stored. The servers run HTTP, TCP and gRPC checks of external nodes, and do not use this field. To use it, register the check with an agent. */
  readonly H2PingUseTLS?: boolean;
  /** Only stored. The servers run HTTP, TCP and gRPC checks of external nodes, and do not use this field. To use it, register the check with an agent. */
  readonly OSService?: string;
  /** For a check with the `Type` `session`: the servers keep the check passing while its node has a session with this name, and critical otherwise. */
  readonly SessionName?: string;
}

export interface HealthCheckInput {
  /** The name of the node that the check belongs to. */
  readonly Node?: string;
  /** The ID of the check, which is unique on its node. */
  readonly CheckID?: string;
  /** The name of the check, for people to read. */
  readonly Name?: string;
  /** The result of the check: `passing`, `warning` or `critical`. DNS leaves out instances with a critical check. */
  readonly Status?: string;
  /** A free text for people, such as what the check tests. It is only stored and shown. */
  readonly Notes?: string;
  /** The text that the last run of the check produced, such as the response of the service or an error. While the status stays the same, the catalog gets a new output only every `check_update_interval`. */
  readonly Output?: string;
  /** The ID of the service instance that the check tests. If it is empty, the check tests the node, and counts for all instances on that node. */
  readonly ServiceID?: string;
  /** The name of the service that the check tests. It is copied from the instance, and is empty for a check of the node. */
  readonly ServiceName?: string;
  /** The tags of the instance that the check tests. They are copied from the instance. */
  readonly ServiceTags?: readonly string[];
  /** How the check works: `http`, `tcp`, `udp`, `grpc`, `h2ping`, `ttl`, `script`, `docker`, `os_service`, `alias`, `maintenance` or `session`. It is empty for `serfHealth`, the check that says whether the node's agent is alive. */
  readonly Type?: string;
  /** The time between two runs of the check, such as `10s`, for information. It is empty or `0s` if no agent runs the check at intervals. */
  readonly Interval?: string;
  /** The time limit of one run of the check, such as `5s`, for information. It is empty or `0s` if the definition of the check sets none. */
  readonly Timeout?: string;
  /** The port of the proxy through which the agent runs this check, if the proxy has `Expose.Checks`. Otherwise it is 0. */
  readonly ExposedPort?: number;
  /** How to run a check that was registered directly in the catalog. The servers run it only if the node has the metadata `external-node` with the value `true`. It is empty for the checks of agents. */
  readonly Definition?: HealthCheckDefinitionInput;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex?: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex?: number;
}

export interface HealthSummary {
  /** The name of the service or check that is counted. It is absent in the item for nodes. */
  readonly Name?: string;
  /** The number of nodes, instances or checks that this item counts. */
  readonly Total: number;
  /** How many of them are passing. A node or an instance counts with the worst status of its own checks. */
  readonly Passing: number;
  /** How many of them have a warning as their worst status. */
  readonly Warning: number;
  /** How many of them have a critical status. */
  readonly Critical: number;
}

export interface HistoryGap {
  /** The first Raft index whose changes can be missing. */
  readonly FromIndex: number;
  /** The last Raft index whose changes can be missing. */
  readonly ToIndex: number;
  /** The time at which the gap starts, or null if it is not known. */
  readonly From: string | null;
  /** The time at which the gap ends, or null if it is not known. */
  readonly To: string | null;
  /** The kinds of changes that can be missing, such as `key`. */
  readonly Kinds?: readonly string[] | null;
  /** Why the server has no record of these changes. */
  readonly Reason: string;
}

export interface HistoryPage {
  /** The name of the server that recorded these changes. It is empty if that server keeps no history. */
  readonly Server: string;
  /** The time at which the history of this server starts. */
  readonly Since: string;
  /** The ranges in which changes can be missing: the time before the history starts, and the gaps within this page. */
  readonly Gaps: readonly HistoryGap[] | null;
  /** The changes that match the parameters, the newest first. */
  readonly Changes: readonly StateChange[] | null;
  /** Pass this text as the parameter `before` to get the next page. It is empty on the last page. */
  readonly Next: string;
}

export interface HistoryPurge {
  /** The names of the servers that have deleted their history. */
  readonly Purged: readonly string[] | null;
  /** The names of the servers that did not confirm, and may still have their history. */
  readonly Missing: readonly string[] | null;
}

export interface ImportedService {
  /** The name of a service that this cluster imports. */
  readonly Service: string;
  /** The name of the peer that exports the service. */
  readonly SourcePeer: string;
}

export interface IndexedCARoots {
  /** The `ID` of the root under which new certificates are signed. */
  readonly ActiveRootID: string;
  /** The domain that identifies this cluster in the SPIFFE URI of each certificate, as `CLUSTER-ID.consul`. */
  readonly TrustDomain: string;
  /** All root certificates that services must trust. There are several during a rotation. */
  readonly Roots: readonly CARoot[] | null;
}

export interface IngressGatewayConfigEntry {
  /** The kind of the config entry, such as `service-defaults`. It decides which other fields the entry has. Required. */
  readonly Kind: string;
  /** The name of the entry, which is unique within its kind. An entry that configures a service or a gateway has the name of that service or gateway. `proxy-defaults` is always named `global`, and `exported-services` is named `default`. */
  readonly Name: string;
  /** The TLS settings for all listeners of the gateway. */
  readonly TLS: GatewayTLSConfig;
  /** The ports on which the gateway accepts traffic from outside the mesh, each with its services. */
  readonly Listeners: readonly IngressListener[] | null;
  /** The limits for all services of the gateway. A service can override each of them. */
  readonly Defaults?: IngressServiceConfig | null;
  /** Up to 64 pairs of keys and values for your own use. In `service-defaults`, `fail-open` with the value `true` makes lookups return failing instances while the service has no healthy one. */
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** A hash of the entry's content. The servers compute it at each write, and ignore a given value. */
  readonly Hash?: number;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex: number;
}

export interface IngressListener {
  /** The port on which the gateway listens. Each listener needs another port. */
  readonly Port: number;
  /** The protocol of the listener: `tcp` (the default), `http`, `http2` or `grpc`. Its services must have the same protocol. */
  readonly Protocol: string;
  /** The TLS settings of this listener, which override those of the gateway. They cannot disable TLS if the gateway enables it. */
  readonly TLS?: GatewayTLSConfig | null;
  /** The services to which the listener forwards. A `tcp` listener has exactly one; the others select a service by the `Host` header. */
  readonly Services: readonly IngressService[] | null;
}

export interface IngressService {
  /** The name of the service. On a listener that is not `tcp`, `*` stands for all services with the protocol of the listener. */
  readonly Name: string;
  /** The values of the `Host` header that select this service. A name can start with `*.`. Default: `NAME.ingress.*`. Not allowed for `tcp`, or with the name `*`. */
  readonly Hosts: readonly string[] | null;
  /** Gives this service a certificate of its own. The service then needs `Hosts`. */
  readonly TLS?: GatewayServiceTLSConfig | null;
  /** Changes to the headers of each request, before the proxy forwards it. Values can contain Envoy's variables, such as `%DOWNSTREAM_REMOTE_ADDRESS%`. */
  readonly RequestHeaders?: HTTPHeaderModifiers | null;
  /** Changes to the headers of each response, before the proxy returns it to the caller. */
  readonly ResponseHeaders?: HTTPHeaderModifiers | null;
  /** The largest number of connections that one proxy opens to the instances of the destination. Default: Envoy's limit, 1024. */
  readonly MaxConnections?: number;
  /** The largest number of HTTP requests that wait in one proxy for a connection to the destination. Further requests fail. Default: Envoy's limit, 1024. */
  readonly MaxPendingRequests?: number;
  /** The largest number of HTTP requests that one proxy has in progress at the destination. Further requests fail. Default: Envoy's limit, 1024. */
  readonly MaxConcurrentRequests?: number;
  /** Says when a proxy stops using an instance for a while, because requests to that instance have failed. */
  readonly PassiveHealthCheck?: PassiveHealthCheck | null;
  /** Pairs of keys and values for your own use. They are only stored. */
  readonly Meta?: Readonly<Record<string, string>> | null;
}

export interface IngressServiceConfig {
  /** The largest number of connections that one proxy opens to the instances of the destination. Default: Envoy's limit, 1024. */
  readonly MaxConnections: number;
  /** The largest number of HTTP requests that wait in one proxy for a connection to the destination. Further requests fail. Default: Envoy's limit, 1024. */
  readonly MaxPendingRequests: number;
  /** The largest number of HTTP requests that one proxy has in progress at the destination. Further requests fail. Default: Envoy's limit, 1024. */
  readonly MaxConcurrentRequests: number;
  /** Says when a proxy stops using an instance for a while, because requests to that instance have failed. */
  readonly PassiveHealthCheck?: PassiveHealthCheck | null;
}

export interface InlineCertificateConfigEntry {
  /** The kind of the config entry, such as `service-defaults`. It decides which other fields the entry has. Required. */
  readonly Kind: string;
  /** The name of the entry, which is unique within its kind. An entry that configures a service or a gateway has the name of that service or gateway. `proxy-defaults` is always named `global`, and `exported-services` is named `default`. */
  readonly Name: string;
  /** In an `inline-certificate`, the certificate as PEM text. In a `file-system-certificate`, the path of its file on the gateway's machine. Required. */
  readonly Certificate: string;
  /** In an `inline-certificate`, the private key as PEM text; an RSA key needs at least 2048 bits. In a `file-system-certificate`, the path of its file on the gateway's machine. Required. */
  readonly PrivateKey: string;
  /** Up to 64 pairs of keys and values for your own use. In `service-defaults`, `fail-open` with the value `true` makes lookups return failing instances while the service has no healthy one. */
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** A hash of the entry's content. The servers compute it at each write, and ignore a given value. */
  readonly Hash?: number;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex: number;
}

export interface InstancesInDns {
  /** The instances that the same request returns without `explain`. */
  readonly Instances: readonly CheckServiceNode[] | null;
  /** The other instances of the service, each with the reasons why it is left out. */
  readonly Excluded: readonly ExcludedInstance[] | null;
  /** The nodes of these instances whose agents cannot update the catalog, so that their health can be outdated. They are reported only for the agent's own datacenter. */
  readonly Unsynced?: readonly UnsyncedNode[] | null;
  /** True if no instance is healthy, and failing instances are returned because the service is configured to fail open. */
  readonly FailOpen?: boolean;
  /** A text that gives the largest number of addresses in a DNS response, and the settings that determine it. */
  readonly Limit: string;
}

export interface Intention {
  /** The time at which the intention was created. Only intentions with an `ID` have a meaningful one. */
  readonly CreatedAt?: string;
  /** The time at which the intention was last changed. Only intentions with an `ID` have a meaningful one. */
  readonly UpdatedAt?: string;
  /** The UUID of the intention. Only intentions that were created with `POST /v1/connect/intentions` have one. */
  readonly ID?: string;
  /** A free text that tells people why the intention exists. */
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
  /** The name of the peer (another cluster) in which the calling service runs. It is absent for a service of this cluster. */
  readonly SourcePeer?: string;
  /** Rollcall has no sameness groups, so this field must be empty. */
  readonly SourceSamenessGroup?: string;
  /** The kind of the source. It is always `consul`, which stands for a service in the catalog. */
  readonly SourceType: string;
  /** Decides about all connections from the source: `allow` or `deny`. Set either this field or `Permissions`. */
  readonly Action?: string;
  /** Rules for single HTTP requests, in place of `Action`. The first rule that matches a request decides. If none matches, the default policy for intentions decides. */
  readonly Permissions?: readonly IntentionPermission[] | null;
  /** Requires a valid JSON Web Token in each request that is allowed. Only Envoy verifies tokens, and only for HTTP services. */
  readonly JWT?: IntentionJWTRequirement | null;
  /** Only stored, for clients of early versions of Consul. It has no effect. */
  readonly DefaultAddr?: string;
  /** Only stored, for clients of early versions of Consul. It has no effect. */
  readonly DefaultPort?: number;
  /** Pairs of keys and values for your own use. They are only stored. */
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** The rank of the intention, which the servers compute: exact names rank higher than `*`. If several intentions apply to a connection, the one with the highest number decides. */
  readonly Precedence: number;
  /** A hash of the intention's content, which the servers compute. */
  readonly Hash?: string | null;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex: number;
}

export interface IntentionCreateResponse {
  /** The UUID of the new intention, by which clients read, change or delete it. */
  readonly ID: string;
}

export interface IntentionHTTPHeaderPermission {
  /** The name of the header that this condition tests. */
  readonly Name: string;
  /** If true, the condition is met by any value, as long as the request has one. */
  readonly Present?: boolean;
  /** The condition is met if the value equals this text. */
  readonly Exact?: string;
  /** The condition is met if the value starts with this text. */
  readonly Prefix?: string;
  /** The condition is met if the value ends with this text. */
  readonly Suffix?: string;
  /** The condition is met if the value contains this text. */
  readonly Contains?: string;
  /** The condition is met if the whole value matches this regular expression (RE2). */
  readonly Regex?: string;
  /** If true, the result of the condition is reversed. Default: false. */
  readonly Invert?: boolean;
  /** If true, the comparison ignores the difference between upper and lower case. It cannot be combined with `Present` or `Regex`. */
  readonly IgnoreCase?: boolean;
}

export interface IntentionHTTPHeaderPermissionInput {
  /** The name of the header that this condition tests. */
  readonly Name?: string;
  /** If true, the condition is met by any value, as long as the request has one. */
  readonly Present?: boolean;
  /** The condition is met if the value equals this text. */
  readonly Exact?: string;
  /** The condition is met if the value starts with this text. */
  readonly Prefix?: string;
  /** The condition is met if the value ends with this text. */
  readonly Suffix?: string;
  /** The condition is met if the value contains this text. */
  readonly Contains?: string;
  /** The condition is met if the whole value matches this regular expression (RE2). */
  readonly Regex?: string;
  /** If true, the result of the condition is reversed. Default: false. */
  readonly Invert?: boolean;
  /** If true, the comparison ignores the difference between upper and lower case. It cannot be combined with `Present` or `Regex`. */
  readonly IgnoreCase?: boolean;
}

export interface IntentionHTTPPermission {
  /** Matches a request whose path equals this text. Set at most one of `PathExact`, `PathPrefix` and `PathRegex`. */
  readonly PathExact?: string;
  /** Matches a request whose path starts with this text, such as `/admin`. */
  readonly PathPrefix?: string;
  /** Matches a request whose whole path matches this regular expression (RE2). */
  readonly PathRegex?: string;
  /** Conditions for the headers of a request. A request must meet all of them. */
  readonly Header?: readonly IntentionHTTPHeaderPermission[] | null;
  /** Matches a request with one of these HTTP methods, such as `GET`. Default: all methods. */
  readonly Methods?: readonly string[] | null;
}

export interface IntentionHTTPPermissionInput {
  /** Matches a request whose path equals this text. Set at most one of `PathExact`, `PathPrefix` and `PathRegex`. */
  readonly PathExact?: string;
  /** Matches a request whose path starts with this text, such as `/admin`. */
  readonly PathPrefix?: string;
  /** Matches a request whose whole path matches this regular expression (RE2). */
  readonly PathRegex?: string;
  /** Conditions for the headers of a request. A request must meet all of them. */
  readonly Header?: readonly IntentionHTTPHeaderPermissionInput[];
  /** Matches a request with one of these HTTP methods, such as `GET`. Default: all methods. */
  readonly Methods?: readonly string[];
}

export interface IntentionInput {
  /** The time at which the intention was created. Only intentions with an `ID` have a meaningful one. */
  readonly CreatedAt?: string;
  /** The time at which the intention was last changed. Only intentions with an `ID` have a meaningful one. */
  readonly UpdatedAt?: string;
  /** The UUID of the intention. Only intentions that were created with `POST /v1/connect/intentions` have one. */
  readonly ID?: string;
  /** A free text that tells people why the intention exists. */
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
  /** The name of the peer (another cluster) in which the calling service runs. It is absent for a service of this cluster. */
  readonly SourcePeer?: string;
  /** Rollcall has no sameness groups, so this field must be empty. */
  readonly SourceSamenessGroup?: string;
  /** The kind of the source. It is always `consul`, which stands for a service in the catalog. */
  readonly SourceType?: string;
  /** Decides about all connections from the source: `allow` or `deny`. Set either this field or `Permissions`. */
  readonly Action?: string;
  /** Rules for single HTTP requests, in place of `Action`. The first rule that matches a request decides. If none matches, the default policy for intentions decides. */
  readonly Permissions?: readonly IntentionPermissionInput[];
  /** Requires a valid JSON Web Token in each request that is allowed. Only Envoy verifies tokens, and only for HTTP services. */
  readonly JWT?: IntentionJWTRequirementInput;
  /** Only stored, for clients of early versions of Consul. It has no effect. */
  readonly DefaultAddr?: string;
  /** Only stored, for clients of early versions of Consul. It has no effect. */
  readonly DefaultPort?: number;
  /** Pairs of keys and values for your own use. They are only stored. */
  readonly Meta?: Readonly<Record<string, string>>;
  /** The rank of the intention, which the servers compute: exact names rank higher than `*`. If several intentions apply to a connection, the one with the highest number decides. */
  readonly Precedence?: number;
  /** A hash of the intention's content, which the servers compute. */
  readonly Hash?: string;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex?: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex?: number;
}

export interface IntentionJWTClaimVerification {
  /** The keys that lead to the claim in the token's payload, such as `["perms", "role"]` for a nested claim. */
  readonly Path?: readonly string[] | null;
  /** The text that the claim must equal. */
  readonly Value?: string;
}

export interface IntentionJWTClaimVerificationInput {
  /** The keys that lead to the claim in the token's payload, such as `["perms", "role"]` for a nested claim. */
  readonly Path?: readonly string[];
  /** The text that the claim must equal. */
  readonly Value?: string;
}

export interface IntentionJWTProvider {
  /** The name of the `jwt-provider` config entry that describes the issuer. */
  readonly Name?: string;
  /** The claims that the token must all have, with their values. */
  readonly VerifyClaims?: readonly IntentionJWTClaimVerification[] | null;
}

export interface IntentionJWTProviderInput {
  /** The name of the `jwt-provider` config entry that describes the issuer. */
  readonly Name?: string;
  /** The claims that the token must all have, with their values. */
  readonly VerifyClaims?: readonly IntentionJWTClaimVerificationInput[];
}

export interface IntentionJWTRequirement {
  /** The accepted issuers of tokens. A request needs a valid token from one of them. */
  readonly Providers?: readonly IntentionJWTProvider[] | null;
}

export interface IntentionJWTRequirementInput {
  /** The accepted issuers of tokens. A request needs a valid token from one of them. */
  readonly Providers?: readonly IntentionJWTProviderInput[];
}

export interface IntentionPermission {
  /** Decides about the requests that match: `allow` or `deny`. Required. */
  readonly Action: string;
  /** The conditions for the path, headers and method. A request matches if it meets all of them. */
  readonly HTTP?: IntentionHTTPPermission | null;
  /** Requires a valid JSON Web Token in each request that is allowed. Only Envoy verifies tokens, and only for HTTP services. */
  readonly JWT?: IntentionJWTRequirement | null;
}

export interface IntentionPermissionInput {
  /** Decides about the requests that match: `allow` or `deny`. Required. */
  readonly Action?: string;
  /** The conditions for the path, headers and method. A request matches if it meets all of them. */
  readonly HTTP?: IntentionHTTPPermissionInput;
  /** Requires a valid JSON Web Token in each request that is allowed. Only Envoy verifies tokens, and only for HTTP services. */
  readonly JWT?: IntentionJWTRequirementInput;
}

export interface IntentionQueryCheckResponse {
  /** True if the source may connect to the destination. It is false if the deciding intention has `Permissions`, because those decide about single requests. */
  readonly Allowed: boolean;
}

export interface IssuedCert {
  /** The serial number of the certificate, in hexadecimal. */
  readonly SerialNumber: string;
  /** The certificate, followed by its intermediate certificates, as PEM text. */
  readonly CertPEM: string;
  /** The private key of the certificate, as PEM text. The agent creates the key, and never sends it to the servers. */
  readonly PrivateKeyPEM?: string;
  /** The name of the service that the certificate identifies. */
  readonly Service?: string;
  /** The SPIFFE URI by which the certificate identifies the service. */
  readonly ServiceURI?: string;
  /** The node name, if the certificate identifies an agent. */
  readonly Agent?: string;
  /** The SPIFFE URI in the certificate, if it identifies an agent. */
  readonly AgentURI?: string;
  /** The SPIFFE URI in the certificate, if it identifies a server. */
  readonly ServerURI?: string;
  /** Is `mesh-gateway` if the certificate identifies a mesh gateway. */
  readonly Kind?: string;
  /** The SPIFFE URI in the certificate, if it identifies a mesh gateway. */
  readonly KindURI?: string;
  /** The time from which the certificate is valid. */
  readonly ValidAfter: string;
  /** The time at which the certificate expires. The agent replaces the certificate before then. */
  readonly ValidBefore: string;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex: number;
}

export interface JSONWebKeySet {
  /** A key set that is given in the entry, or in a file. Set either this block or `Remote`. */
  readonly Local?: LocalJWKS | null;
  /** A key set that each proxy fetches from a server. */
  readonly Remote?: RemoteJWKS | null;
}

export interface JWKSCluster {
  /** How Envoy finds the address of the key server: `STRICT_DNS` (the default), `LOGICAL_DNS`, or `STATIC` for an IP address. With `EDS` or `ORIGINAL_DST`, the provider accepts no token. */
  readonly DiscoveryType?: string;
  /** Says how Envoy verifies the certificate of the key server. Without it, Envoy accepts any certificate. */
  readonly TLSCertificates?: JWKSTLSCertificate | null;
  /** The longest time for Envoy to connect to the key server. Default: 5 seconds. */
  readonly ConnectTimeout?: number;
}

export interface JWKSRetryPolicy {
  /** How often Envoy repeats a failed fetch of the key set. Default: 0. */
  readonly NumRetries?: number;
  /** The pauses between the attempts, which grow with each failure. */
  readonly RetryPolicyBackOff?: RetryPolicyBackOff | null;
}

export interface JWKSTLSCertProviderInstance {
  /** Only stored, because Envoy does not implement certificate provider instances. */
  readonly InstanceName?: string;
  /** Only stored, because Envoy does not implement certificate provider instances. */
  readonly CertificateName?: string;
}

export interface JWKSTLSCertTrustedCA {
  /** The path of a PEM file with the authorities, on the machine of each proxy. */
  readonly Filename?: string;
  /** The name of an environment variable of Envoy that contains the authorities as PEM text. */
  readonly EnvironmentVariable?: string;
  /** The certificates of the authorities, as PEM text. */
  readonly InlineString?: string;
  /** The certificates of the authorities, as PEM text that is encoded in Base64. */
  readonly InlineBytes?: string | null;
}

export interface JWKSTLSCertificate {
  /** Envoy does not implement this block, so a provider that has it accepts no token. Use `TrustedCA`. */
  readonly CaCertificateProviderInstance?: JWKSTLSCertProviderInstance | null;
  /** The authorities that sign the certificate of the key server. Set exactly one of the fields in this block. */
  readonly TrustedCA?: JWKSTLSCertTrustedCA | null;
}

export interface JWTCacheConfig {
  /** The number of verified tokens that Envoy remembers. Default: 0, which disables the cache. */
  readonly Size?: number;
}

export interface JWTForwardingConfig {
  /** The name of the header in which the service gets the payload, encoded in Base64 for URLs. Required. */
  readonly HeaderName?: string;
  /** If true, the encoded payload ends with the padding of Base64 (`=`). Default: false. */
  readonly PadForwardPayloadHeader: boolean;
}

export interface JWTLocation {
  /** Takes the token from a header. Each location sets exactly one of `Header`, `QueryParam` and `Cookie`. */
  readonly Header?: JWTLocationHeader | null;
  /** Takes the token from a query parameter of the request. */
  readonly QueryParam?: JWTLocationQueryParam | null;
  /** Takes the token from a cookie of the request. */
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
  /** If true, the service gets the header with the token too. By default, Envoy removes it. The value of the last header location applies to all. */
  readonly Forward?: boolean;
}

export interface JWTLocationQueryParam {
  /** The name of the query parameter that contains the token. Required. */
  readonly Name?: string;
}

export interface JWTProviderConfigEntry {
  /** The kind of the config entry, such as `service-defaults`. It decides which other fields the entry has. Required. */
  readonly Kind: string;
  /** The name by which intentions refer to this provider. Required. */
  readonly Name?: string;
  /** The public keys with which proxies verify the signatures of tokens. Required. */
  readonly JSONWebKeySet?: JSONWebKeySet | null;
  /** The value that the claim `iss` of a token must have. Default: any issuer. */
  readonly Issuer?: string;
  /** The claim `aud` of a token must contain one of these values. Default: any audience. */
  readonly Audiences?: readonly string[] | null;
  /** The places in a request where proxies look for the token. Default: the header `Authorization: Bearer`, and the query parameter `access_token`. */
  readonly Locations?: readonly (JWTLocation | null)[] | null;
  /** Passes the payload of a verified token to the service, in a header. */
  readonly Forwarding?: JWTForwardingConfig | null;
  /** The difference between clocks that is tolerated when the times in a token are checked, in seconds. Default: 30. */
  readonly ClockSkewSeconds?: number;
  /** Makes Envoy remember verified tokens, so that it does not verify them at each request. */
  readonly CacheConfig?: JWTCacheConfig | null;
  /** Up to 64 pairs of keys and values for your own use. In `service-defaults`, `fail-open` with the value `true` makes lookups return failing instances while the service has no healthy one. */
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** A hash of the entry's content. The servers compute it at each write, and ignore a given value. */
  readonly Hash?: number;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex: number;
}

export interface KVTxnOp {
  /** What to do. `set`, `cas`, `lock` and `unlock` write the key. `get`, `get-or-empty` and `get-tree` read. `delete`, `delete-cas` and `delete-tree` remove. `check-index`, `check-session` and `check-not-exists` fail the transaction unless their condition holds. */
  readonly Verb?: string;
  /** The name of the key, such as `app/config/port`. Slashes are ordinary characters, by which clients group keys. For `get-tree` and `delete-tree`, it is a prefix. */
  readonly Key?: string;
  /** The value of the key: any bytes, encoded in Base64. It is null if the value is empty. */
  readonly Value?: string;
  /** An unsigned 64-bit number that is stored with the key for the client's own use. Default: 0. */
  readonly Flags?: number;
  /** The `ModifyIndex` that the key must have for `cas`, `delete-cas` and `check-index`. With `cas`, 0 means that the key must not exist. */
  readonly Index?: number;
  /** The ID of the session for `lock`, `unlock` and `check-session`. */
  readonly Session?: string;
  /** Rollcall has no namespaces, so this field must be empty or `default`. */
  readonly Namespace?: string;
  /** Rollcall has no admin partitions, so this field must be empty or `default`. */
  readonly Partition?: string;
}

export interface KeyVersion {
  /** The Raft index of the write that created this version. */
  readonly Index: number;
  /** The time of the write, or null if the server does not know it. */
  readonly Time: string | null;
  /** True if this write deleted the key. */
  readonly IsDeleted?: boolean;
  /** An unsigned 64-bit number that is stored with the key for the client's own use. Default: 0. */
  readonly Flags: number;
  /** The value of the key: any bytes, encoded in Base64. It is null if the value is empty. */
  readonly Value: string | null;
}

export interface KeyringArgs {
  /** The gossip encryption key: 16, 24 or 32 bytes in Base64, as `rollcall keygen` prints it. */
  readonly Key?: string;
}

export interface KeyringResponse {
  /** True for the WAN pool, which connects the servers of all datacenters. False for the LAN pool of one datacenter. */
  readonly WAN: boolean;
  /** The name of the datacenter that reports this gossip pool. */
  readonly Datacenter: string;
  /** Rollcall has no network segments, so agents leave this field empty. */
  readonly Segment: string;
  /** The errors and notes of single members, by node name. */
  readonly Messages?: Readonly<Record<string, string>> | null;
  /** For each key, the number of members that have it installed and can decrypt with it. */
  readonly Keys: Readonly<Record<string, number>> | null;
  /** For each key, the number of members that encrypt with it. */
  readonly PrimaryKeys: Readonly<Record<string, number>> | null;
  /** The number of members in the pool. A key is installed everywhere if its count equals this number. */
  readonly NumNodes: number;
}

export interface KvReplicationState {
  /** What is copied from the other datacenter: `keys`, `config entries` or `intentions`. */
  readonly Type: string;
  /** The prefix of the keys that are copied. It is empty for the other types. */
  readonly Prefix: string;
  /** The name of the datacenter from which the records are copied. */
  readonly From: string;
  /** True if clients may write to the copied keys in this datacenter. The replication overwrites such changes later. */
  readonly Writable: boolean;
  /** The Raft index of the source datacenter up to which all changes are copied. */
  readonly Index: number;
  /** The number of records that the replication has set or deleted since this server became the leader. */
  readonly Written: number;
  /** The time since the copy was last known to be complete. It is `0s` while the copy is complete. */
  readonly Lag: string;
  /** The reason why the replication is stopped. It is empty while the replication runs. */
  readonly LastError: string;
}

export interface LeastRequestConfig {
  /** The number of random instances among which the proxy picks the one with the fewest active requests. The default is also the minimum: 2. */
  readonly ChoiceCount?: number;
}

export interface LinkedService {
  /** The name of the service in the catalog, or of a `Destination` in `service-defaults`. `*` stands for all services. */
  readonly Name?: string;
  /** The path of a PEM file on the terminating gateway's machine, with the authorities that sign the certificate of the service. If it is set, the gateway connects to the service with TLS. */
  readonly CAFile?: string;
  /** The path of a PEM file on the terminating gateway's machine, with the client certificate that the gateway shows to the service. It needs `KeyFile` and `CAFile`. */
  readonly CertFile?: string;
  /** The path of a PEM file on the terminating gateway's machine, with the private key of `CertFile`. */
  readonly KeyFile?: string;
  /** The server name that the terminating gateway requests in its TLS handshake with the service. */
  readonly SNI?: string;
  /** If true, requests keep their `Host` header. By default, the gateway replaces it if the address of the instance is a host name. */
  readonly DisableAutoHostRewrite?: boolean;
}

export interface LoadBalancer {
  /** How a proxy picks an instance: `round_robin` (the default), `random`, `least_request`, or by a hash of the request with `ring_hash` or `maglev`. */
  readonly Policy?: string;
  /** The settings of the policy `ring_hash`. Other policies must not have them. */
  readonly RingHashConfig?: RingHashConfig | null;
  /** The settings of the policy `least_request`. Other policies must not have them. */
  readonly LeastRequestConfig?: LeastRequestConfig | null;
  /** The parts of a request from which `ring_hash` and `maglev` compute the hash. Requests with the same hash go to the same instance. */
  readonly HashPolicies?: readonly HashPolicy[] | null;
}

export interface LocalJWKS {
  /** The JSON Web Key Set, encoded in Base64. Set either this field or `Filename`. */
  readonly JWKS?: string;
  /** The path of a file with the JSON Web Key Set, on the machine of each proxy. */
  readonly Filename?: string;
}

export interface Locality {
  /** The name of the region, such as `eu-west-1`. It is only stored, and does not influence routing. */
  readonly Region?: string;
  /** The name of the zone within the region, such as `eu-west-1a`. It is only stored, and does not influence routing. */
  readonly Zone?: string;
}

export interface LocalityInput {
  /** The name of the region, such as `eu-west-1`. It is only stored, and does not influence routing. */
  readonly Region?: string;
  /** The name of the zone within the region, such as `eu-west-1a`. It is only stored, and does not influence routing. */
  readonly Zone?: string;
}

export interface LostService {
  /** The name under which the last instance was registered */
  readonly Name: string;
  /** Time since the service lost its last instance, in seconds */
  readonly SecondsAgo: number;
}

export interface Member {
  /** The node name of the member. In the WAN pool, a dot and the name of its datacenter follow. */
  readonly Name: string;
  /** The IP address at which the member receives gossip. */
  readonly Addr: string;
  /** The port at which the member receives gossip, usually 8301, or 8302 in the WAN pool. */
  readonly Port: number;
  /** What the member announces about itself, such as `role` (`consul` for a server, `node` for a client agent), `dc` and `build`. */
  readonly Tags: Readonly<Record<string, string>> | null;
  /** The state of the member: 1 is alive, 2 is leaving, 3 has left, 4 has failed, and 0 is none of these. */
  readonly Status: number;
  /** The oldest version of the gossip protocol (memberlist) that the member understands. */
  readonly ProtocolMin: number;
  /** The newest version of the gossip protocol (memberlist) that the member understands. */
  readonly ProtocolMax: number;
  /** The version of the gossip protocol (memberlist) that the member uses. */
  readonly ProtocolCur: number;
  /** The oldest version of the protocol for events and queries (Serf) that the member understands. */
  readonly DelegateMin: number;
  /** The newest version of the protocol for events and queries (Serf) that the member understands. */
  readonly DelegateMax: number;
  /** The version of the protocol for events and queries (Serf) that the member uses. */
  readonly DelegateCur: number;
}

export interface MeshConfigEntry {
  /** The kind of the config entry, such as `service-defaults`. It decides which other fields the entry has. Required. */
  readonly Kind: string;
  /** The name of the entry, which is unique within its kind. An entry that configures a service or a gateway has the name of that service or gateway. `proxy-defaults` is always named `global`, and `exported-services` is named `default`. */
  readonly Name: string;
  /** The settings of all proxies with the mode `transparent`. */
  readonly TransparentProxy: TransparentProxyMeshConfig;
  /** If true, services may use the `MutualTLSMode` `permissive`, which admits clients without a certificate. Default: false. */
  readonly AllowEnablingPermissiveMutualTLS?: boolean;
  /** If true, Envoy refuses a set of routes in which one leads to a destination that it does not know. Default: false. */
  readonly ValidateClusters?: boolean;
  /** The versions and cipher suites of TLS that proxies use with each other. */
  readonly TLS?: MeshTLSConfig | null;
  /** Says how all proxies treat HTTP requests. */
  readonly HTTP?: MeshHTTPConfig | null;
  /** Says how the servers connect to those of peers. */
  readonly Peering?: PeeringMeshConfig | null;
  /** Up to 64 pairs of keys and values for your own use. In `service-defaults`, `fail-open` with the value `true` makes lookups return failing instances while the service has no healthy one. */
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** A hash of the entry's content. The servers compute it at each write, and ignore a given value. */
  readonly Hash?: number;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex: number;
}

export interface MeshDirectionalHTTPConfig {
  /** Says how proxies clean up the path and headers of a request before they apply intentions, so that an unusual spelling cannot bypass a rule. */
  readonly RequestNormalization?: RequestNormalizationMeshConfig | null;
}

export interface MeshDirectionalTLSConfig {
  /** The oldest accepted version of TLS: `TLSv1_0`, `TLSv1_1`, `TLSv1_2`, `TLSv1_3`, or `TLS_AUTO` (the default), which leaves the choice to Envoy. */
  readonly TLSMinVersion?: string;
  /** The newest accepted version of TLS: `TLSv1_0`, `TLSv1_1`, `TLSv1_2`, `TLSv1_3`, or `TLS_AUTO` (the default), which leaves the choice to Envoy. */
  readonly TLSMaxVersion?: string;
  /** The permitted cipher suites for TLS 1.2 and older, such as `TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256`. Default: those of Envoy. */
  readonly CipherSuites?: readonly string[] | null;
  /** The permitted key exchanges, the preferred one first: `X25519MLKEM768`, `X25519`, `P-256`, `P-384` or `P-521`. */
  readonly ECDHCurves?: readonly string[] | null;
}

export interface MeshGatewayConfig {
  /** With `local`, connections pass a mesh gateway of the caller's datacenter first. With `remote`, they go straight to a mesh gateway of the destination's datacenter. With `none`, they go straight to the instance. If it is empty, a more general setting applies, and finally `none`. */
  readonly Mode?: string;
}

export interface MeshGatewayConfigInput {
  /** With `local`, connections pass a mesh gateway of the caller's datacenter first. With `remote`, they go straight to a mesh gateway of the destination's datacenter. With `none`, they go straight to the instance. If it is empty, a more general setting applies, and finally `none`. */
  readonly Mode?: string;
}

export interface MeshHTTPConfig {
  /** If true, proxies do not pass the header `X-Forwarded-Client-Cert`, which describes the certificate of the caller, to their services. Default: false. */
  readonly SanitizeXForwardedClientCert: boolean;
  /** The settings for the requests that proxies receive. */
  readonly Incoming?: MeshDirectionalHTTPConfig | null;
}

export interface MeshTLSConfig {
  /** The TLS settings for the connections that proxies accept from the mesh. */
  readonly Incoming?: MeshDirectionalTLSConfig | null;
  /** The TLS settings for the connections that proxies open to their upstreams. */
  readonly Outgoing?: MeshDirectionalTLSConfig | null;
}

export interface MetricsSummary {
  /** The start of the interval of 10 seconds that these numbers describe. */
  readonly Timestamp: string;
  /** The metrics that have a current value, such as the used memory. */
  readonly Gauges: readonly GaugeValue[] | null;
  /** Always empty. The field exists for clients that expect it. */
  readonly Points: readonly unknown[] | null;
  /** The metrics that count events. `Sum` is the count within the interval. */
  readonly Counters: readonly SampledValue[] | null;
  /** The metrics that measure each event, such as the duration of requests. */
  readonly Samples: readonly SampledValue[] | null;
}

export interface Node {
  /** The UUID of the node. It is empty for a node that was registered without one. */
  readonly ID: string;
  /** The name of the node (the machine), which is unique in its datacenter. */
  readonly Node: string;
  /** The IP address or host name of the node. Services without an address of their own are reached at this address. */
  readonly Address: string;
  /** The name of the datacenter that the node belongs to. */
  readonly Datacenter: string;
  /** Further addresses of the node, by a tag such as `lan` or `wan`. With `translate_wan_addrs`, clients in other datacenters get the `wan` address. */
  readonly TaggedAddresses: Readonly<Record<string, string>> | null;
  /** Pairs of keys and values that describe the node. The parameter `node-meta` and filters select nodes by them. */
  readonly Meta: Readonly<Record<string, string>> | null;
  /** The region and zone in which the node runs. They are only stored and returned. */
  readonly Locality?: Locality | null;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex: number;
}

export interface NodeCoordinate {
  /** The name of the node (the machine), which is unique in its datacenter. */
  readonly Node: string;
  /** Rollcall has no network segments, so agents leave this field empty. */
  readonly Segment: string;
  /** The network coordinate of the node, from which round-trip times to other nodes are estimated. */
  readonly Coord: Coordinate | null;
}

export interface NodeInfo {
  /** The UUID of the node. It is empty for a node that was registered without one. */
  readonly ID: string;
  /** The name of the node (the machine), which is unique in its datacenter. */
  readonly Node: string;
  /** The IP address or host name of the node. Services without an address of their own are reached at this address. */
  readonly Address: string;
  /** Further addresses of the node, by a tag such as `lan` or `wan`. With `translate_wan_addrs`, clients in other datacenters get the `wan` address. */
  readonly TaggedAddresses: Readonly<Record<string, string>> | null;
  /** Pairs of keys and values that describe the node. The parameter `node-meta` and filters select nodes by them. */
  readonly Meta: Readonly<Record<string, string>> | null;
  /** The service instances that are registered on the node. */
  readonly Services: readonly NodeService[] | null;
  /** The checks of the node and of all its service instances. */
  readonly Checks: readonly HealthCheck[] | null;
}

export interface NodeInput {
  /** The UUID of the node. It is empty for a node that was registered without one. */
  readonly ID?: string;
  /** The name of the node (the machine), which is unique in its datacenter. */
  readonly Node?: string;
  /** The IP address or host name of the node. Services without an address of their own are reached at this address. */
  readonly Address?: string;
  /** The name of the datacenter that the node belongs to. */
  readonly Datacenter?: string;
  /** Further addresses of the node, by a tag such as `lan` or `wan`. With `translate_wan_addrs`, clients in other datacenters get the `wan` address. */
  readonly TaggedAddresses?: Readonly<Record<string, string>>;
  /** Pairs of keys and values that describe the node. The parameter `node-meta` and filters select nodes by them. */
  readonly Meta?: Readonly<Record<string, string>>;
  /** The region and zone in which the node runs. They are only stored and returned. */
  readonly Locality?: LocalityInput;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex?: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex?: number;
  /** Rollcall has no admin partitions, so this field must be empty or `default`. */
  readonly Partition?: string;
  /** Must be empty, because a request cannot change the records that were imported from another cluster. */
  readonly PeerName?: string;
}

export interface NodeService {
  /** The role of the instance: empty for an ordinary service, `connect-proxy` for a proxy of the service mesh, or `mesh-gateway`, `ingress-gateway`, `terminating-gateway` or `api-gateway`. */
  readonly Kind?: string;
  /** The ID of the service instance, which is unique on its node. Default: the name of the service. */
  readonly ID: string;
  /** The name of the service, which all its instances share and by which clients look it up. */
  readonly Service: string;
  /** Labels of the instance, such as `primary` or `v2`. Clients select instances by them, with the parameter `tag` or the DNS name `TAG.NAME.service.consul`. */
  readonly Tags: readonly string[] | null;
  /** The IP address or host name at which clients reach the instance. If it is empty, clients use the address of the node. */
  readonly Address: string;
  /** Further addresses of the instance, by a tag such as `wan` or `lan_ipv6`. With `translate_wan_addrs`, clients in other datacenters get the `wan` address. */
  readonly TaggedAddresses?: Readonly<Record<string, ServiceAddress>> | null;
  /** Pairs of keys and values that describe the instance, such as its version. There can be 64 pairs. A key has up to 128 letters, digits, `-` and `_`, and a value up to 512 bytes. */
  readonly Meta: Readonly<Record<string, string>> | null;
  /** The port on which the instance listens. If the instance has `Ports`, this is the number of its default port. */
  readonly Port?: number;
  /** The named ports of an instance that listens on several. Exactly one of them is the default port. */
  readonly Ports?: readonly ServicePort[] | null;
  /** The path of the Unix socket on which the instance listens, in place of an address and a port. */
  readonly SocketPath?: string;
  /** The weights that DNS SRV records give the instance, so that clients can send it a larger or smaller share of the requests. Default: 1 for both. */
  readonly Weights: Weights;
  /** If true, other programs may change the tags of the instance in the catalog, and its agent adopts them. If false (the default), the agent restores its own tags. */
  readonly EnableTagOverride: boolean;
  /** The region and zone in which the instance runs. They are only stored and returned. */
  readonly Locality?: Locality | null;
  /** The role of the service among AI workloads, with its settings. It is only stored and returned. */
  readonly AI?: Readonly<Record<string, unknown>> | null;
  /** The settings of a proxy or gateway of the service mesh. Ordinary services do not need them. */
  readonly Proxy: ConnectProxyConfig;
  /** Says how the service takes part in the service mesh, which encrypts and authorizes the connections between services. */
  readonly Connect: ServiceConnect;
  /** The name of the peer (another cluster) from which this record was imported. It is empty or absent for a record of this cluster. */
  readonly PeerName: string;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex: number;
}

export interface NodeServiceInput {
  /** The role of the instance: empty for an ordinary service, `connect-proxy` for a proxy of the service mesh, or `mesh-gateway`, `ingress-gateway`, `terminating-gateway` or `api-gateway`. */
  readonly Kind?: string;
  /** The ID of the service instance, which is unique on its node. Default: the name of the service. */
  readonly ID?: string;
  /** The name of the service, which all its instances share and by which clients look it up. */
  readonly Service?: string;
  /** Labels of the instance, such as `primary` or `v2`. Clients select instances by them, with the parameter `tag` or the DNS name `TAG.NAME.service.consul`. */
  readonly Tags?: readonly string[];
  /** The IP address or host name at which clients reach the instance. If it is empty, clients use the address of the node. */
  readonly Address?: string;
  /** Further addresses of the instance, by a tag such as `wan` or `lan_ipv6`. With `translate_wan_addrs`, clients in other datacenters get the `wan` address. */
  readonly TaggedAddresses?: Readonly<Record<string, ServiceAddressInput>>;
  /** Pairs of keys and values that describe the instance, such as its version. There can be 64 pairs. A key has up to 128 letters, digits, `-` and `_`, and a value up to 512 bytes. */
  readonly Meta?: Readonly<Record<string, string>>;
  /** The port on which the instance listens. If the instance has `Ports`, this is the number of its default port. */
  readonly Port?: number;
  /** The named ports of an instance that listens on several. Exactly one of them is the default port. */
  readonly Ports?: readonly ServicePortInput[];
  /** The path of the Unix socket on which the instance listens, in place of an address and a port. */
  readonly SocketPath?: string;
  /** The weights that DNS SRV records give the instance, so that clients can send it a larger or smaller share of the requests. Default: 1 for both. */
  readonly Weights?: WeightsInput;
  /** If true, other programs may change the tags of the instance in the catalog, and its agent adopts them. If false (the default), the agent restores its own tags. */
  readonly EnableTagOverride?: boolean;
  /** The region and zone in which the instance runs. They are only stored and returned. */
  readonly Locality?: LocalityInput;
  /** The role of the service among AI workloads, with its settings. It is only stored and returned. */
  readonly AI?: Readonly<Record<string, unknown>>;
  /** The settings of a proxy or gateway of the service mesh. Ordinary services do not need them. */
  readonly Proxy?: ConnectProxyConfigInput;
  /** Says how the service takes part in the service mesh, which encrypts and authorizes the connections between services. */
  readonly Connect?: {
    /** If true, the service itself uses the certificates of the service mesh, and needs no proxy. Default: false. */
    readonly Native?: boolean;
  };
  /** The name of the peer (another cluster) from which this record was imported. It is empty or absent for a record of this cluster. */
  readonly PeerName?: string;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex?: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex?: number;
}

export interface NodeServiceList {
  /** The node that the request names, or null if the catalog does not have it. */
  readonly Node: Node | null;
  /** The service instances that are registered on the node. */
  readonly Services: readonly NodeService[] | null;
}

export interface NodeServices {
  /** The node that the request names. */
  readonly Node: Node;
  /** The service instances on the node, by their IDs. */
  readonly Services: Readonly<Record<string, NodeService>> | null;
}

export interface NodeState {
  /** The name of the node (the machine), which is unique in its datacenter. */
  readonly Node: string;
  /** The IP address or host name of the node. Services without an address of their own are reached at this address. */
  readonly Address: string;
  /** The state of the node by its own checks: `unreachable` (its agent has failed), `critical`, `warning`, `maintenance` or `passing`. */
  readonly Status: string;
  /** The number of service instances on the node. */
  readonly Instances?: number;
  /** True if the node is one of the servers of the cluster. */
  readonly IsServer?: boolean;
  /** The names of the services on the node. They are listed only if the node is not passing. */
  readonly Services?: readonly string[] | null;
}

export interface NodeTxnOp {
  /** What to do: `get` reads the record, `set` writes it, and `delete` removes it. `cas` and `delete-cas` write or remove it only if its `ModifyIndex` still equals the given one. */
  readonly Verb?: string;
  /** The node to write. To read or delete a node, its name is enough. */
  readonly Node?: NodeInput;
}

export interface NotifyTest {
  /** The node name of the server that has sent the test messages. */
  readonly Server: string;
  /** The result for each receiver. It is empty if no server has a receiver. */
  readonly Receivers: readonly TestDelivery[] | null;
}

export interface OperatorHealthReply {
  /** True if all servers of the datacenter are healthy. */
  readonly Healthy: boolean;
  /** The number of further voters that can fail before the cluster loses its quorum, and with it the ability to write. */
  readonly FailureTolerance: number;
  /** The health of each server in the Raft configuration. */
  readonly Servers: readonly ServerHealth[] | null;
  /** The state of the scheduled backups. It is absent if the servers make none. */
  readonly Backup?: BackupStatus | null;
  /** The size of the data and its quota. It is present only when at least 80 % of the quota is used. */
  readonly Storage?: StorageUsage | null;
}

export interface PassiveHealthCheck {
  /** The time between two rounds in which the proxy reviews which instances are excluded. Default: Envoy's 10 seconds. */
  readonly Interval?: number;
  /** The number of failures in a row (5xx responses or failed connections) after which the proxy excludes an instance. Default: Envoy's 5. */
  readonly MaxFailures?: number;
  /** The probability, in percent, that an instance is really excluded when it reaches `MaxFailures`. Default: Envoy's 100. */
  readonly EnforcingConsecutive5xx?: number | null;
  /** The probability, in percent, that an instance is really excluded when it reaches `ConsecutiveGatewayFailure`. Default: Envoy's 0. */
  readonly EnforcingConsecutiveGatewayFailure?: number | null;
  /** The number of 5xx responses in a row after which the proxy excludes an instance. If it is set, it replaces `MaxFailures`. */
  readonly Consecutive5xx?: number | null;
  /** The number of responses with status 502, 503 or 504 in a row after which the proxy can exclude an instance. Default: Envoy's 5. */
  readonly ConsecutiveGatewayFailure?: number | null;
  /** The largest share of the instances, in percent, that can be excluded at one time. Default: Envoy's 10. For the service of a peer, it is always 100. */
  readonly MaxEjectionPercent?: number | null;
  /** How long an instance is excluded, multiplied by the number of times that it was excluded. Default: Envoy's 30 seconds. */
  readonly BaseEjectionTime?: number;
}

export interface PeeredServiceName {
  /** The name of the peer that exports the service. It is empty for a service of this cluster. */
  readonly Peer: string;
  /** An object that contains the name of the service. */
  readonly ServiceName: ServiceName;
}

export interface Peering {
  /** The UUID of the peering in this cluster, which the servers choose. */
  readonly ID: string;
  /** The name under which this cluster knows the other cluster, the peer. */
  readonly Name: string;
  /** The time at which the peering was marked for deletion. It is absent otherwise. */
  readonly DeletedAt?: string | null;
  /** Pairs of keys and values for your own use. They are only stored. */
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** The state of the connection: `PENDING` (the token was not used yet), `ESTABLISHING`, `ACTIVE`, `FAILING`, `DELETING`, or `TERMINATED` (the peer has deleted the peering). */
  readonly State: string;
  /** The ID of the peering in the other cluster. Only the cluster that dials has it. */
  readonly PeerID?: string;
  /** The certificates of the authorities, as PEM texts, with which this cluster verifies the servers that it dials. */
  readonly PeerCAPems?: readonly string[] | null;
  /** The name that this cluster expects in the certificates of the servers that it dials. */
  readonly PeerServerName?: string;
  /** The addresses at which this cluster dials the peer, as `host:port`. The cluster that created the token has none. */
  readonly PeerServerAddresses?: readonly string[] | null;
  /** What the two clusters exchange, and when they last did so. */
  readonly StreamStatus: PeeringStreamStatus;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex: number;
  /** Says where the peer is, as the peer itself has reported. */
  readonly Remote: PeeringRemoteInfo;
}

export interface PeeringEstablishRequest {
  /** The name under which this cluster will know the other cluster. It must be a valid DNS label. Required. */
  readonly PeerName?: string;
  /** Rollcall has no admin partitions, so this field must be empty or `default`. */
  readonly Partition?: string;
  /** Pairs of keys and values that are stored with the peering, for your own use. */
  readonly Meta?: Readonly<Record<string, string>>;
  /** The token that the other cluster has created with `POST /v1/peering/token`. Required. */
  readonly PeeringToken?: string;
}

export interface PeeringEstablishResponse {

}

export interface PeeringGenerateTokenRequest {
  /** The name under which this cluster will know the other cluster. It must be a valid DNS label. Required. */
  readonly PeerName?: string;
  /** Rollcall has no admin partitions, so this field must be empty or `default`. */
  readonly Partition?: string;
  /** Pairs of keys and values that are stored with the peering, for your own use. */
  readonly Meta?: Readonly<Record<string, string>>;
  /** The addresses, as `host:port`, that the peer dials in place of those of the servers, such as the address of a load balancer. */
  readonly ServerExternalAddresses?: readonly string[];
}

export interface PeeringGenerateTokenResponse {
  /** The text to give to the other cluster, which establishes the peering with it. It contains the addresses of the servers, and a secret that works once. */
  readonly PeeringToken: string;
}

export interface PeeringMeshConfig {
  /** If true, the connections between the servers of this cluster and those of its peers pass through mesh gateways. Default: false. */
  readonly PeerThroughMeshGateways: boolean;
}

export interface PeeringRemoteInfo {
  /** The admin partition of the peer, which is `default` unless the peer runs Consul Enterprise. */
  readonly Partition: string;
  /** The name that the peer has for its own datacenter. */
  readonly Datacenter: string;
  /** The region and zone of the peer's servers, if they have them. */
  readonly Locality?: Locality | null;
}

export interface PeeringStreamStatus {
  /** The names of the services that this cluster receives from the peer. */
  readonly ImportedServices: readonly string[] | null;
  /** The names of the services that this cluster sends to the peer. */
  readonly ExportedServices: readonly string[] | null;
  /** The time at which the last heartbeat of the peer arrived, or null if none has. */
  readonly LastHeartbeat: string | null;
  /** The time at which this cluster last received a record from the peer, or null if it has not. */
  readonly LastReceive: string | null;
  /** The time at which this cluster last sent a message to the peer, or null if it has not. */
  readonly LastSend: string | null;
}

export interface PreparedQuery {
  /** The UUID of the query, which the servers choose. */
  readonly ID: string;
  /** A unique name by which clients can run the query in place of its ID, also as `NAME.query.consul` in DNS. For a template, it is the prefix of the names that the template answers. */
  readonly Name: string;
  /** The ID of a session. The query is deleted when this session ends. Default: the query stays until it is deleted. */
  readonly Session: string;
  /** An ACL token with whose permissions the query runs, whoever calls it. Default: the token of the caller. Responses show `<hidden>` to callers without `acl:write`. */
  readonly Token: string;
  /** Makes the query a template, which answers for many names. */
  readonly Template: QueryTemplateOptions;
  /** Says which instances the query returns, and where it looks if there are none. */
  readonly Service: ServiceQuery;
  /** The settings for answers to this query over DNS. */
  readonly DNS: QueryDNSOptions;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex: number;
}

export interface PreparedQueryCreateResponse {
  /** The UUID of the new query, by which clients run, change or delete it. */
  readonly ID: string;
}

export interface PreparedQueryExecuteResponse {
  /** The name of the service that the query looked up. */
  readonly Service: string;
  /** The healthy instances that the query found, each with its node and checks. */
  readonly Nodes: readonly CheckServiceNode[] | null;
  /** The settings of the query for answers over DNS. */
  readonly DNS: QueryDNSOptions;
  /** The datacenter in which the instances were found. It is empty if they come from a peer. */
  readonly Datacenter: string;
  /** The number of other datacenters and peers that were tried. It is 0 if the query did not fail over. */
  readonly Failovers: number;
  /** The name of the peer in which the instances were found. It is empty for instances of this cluster. */
  readonly PeerName: string;
  /** The Raft index of the result, like the header `X-Consul-Index`. */
  readonly Index: number;
  /** The time since the answering server last had contact with the leader, in nanoseconds. It is 0 on the leader. */
  readonly LastContact: number;
  /** True if the answering server knows a leader. Otherwise the result can be outdated. */
  readonly KnownLeader: boolean;
  /** The consistency mode of the read: `leader`, `stale` or `consistent`. It is empty if the endpoint does not report one. */
  readonly ConsistencyLevel: string;
  /** Always false. The field exists for clients that expect it. */
  readonly NotModified: boolean;
  /** Always 0. The field exists for clients that expect it. */
  readonly Backend: number;
  /** True if records were left out because the token may not read them. */
  readonly ResultsFilteredByACLs: boolean;
}

export interface PreparedQueryExplainResponse {
  /** The query that the name selects. If it is a template, its variables are filled in. */
  readonly Query: PreparedQuery;
  /** The Raft index of the result, like the header `X-Consul-Index`. */
  readonly Index: number;
  /** The time since the answering server last had contact with the leader, in nanoseconds. It is 0 on the leader. */
  readonly LastContact: number;
  /** True if the answering server knows a leader. Otherwise the result can be outdated. */
  readonly KnownLeader: boolean;
  /** The consistency mode of the read: `leader`, `stale` or `consistent`. It is empty if the endpoint does not report one. */
  readonly ConsistencyLevel: string;
  /** Always false. The field exists for clients that expect it. */
  readonly NotModified: boolean;
  /** Always 0. The field exists for clients that expect it. */
  readonly Backend: number;
  /** True if records were left out because the token may not read them. */
  readonly ResultsFilteredByACLs: boolean;
}

export interface PreparedQueryInput {
  /** The UUID of the query, which the servers choose. */
  readonly ID?: string;
  /** A unique name by which clients can run the query in place of its ID, also as `NAME.query.consul` in DNS. For a template, it is the prefix of the names that the template answers. */
  readonly Name?: string;
  /** The ID of a session. The query is deleted when this session ends. Default: the query stays until it is deleted. */
  readonly Session?: string;
  /** An ACL token with whose permissions the query runs, whoever calls it. Default: the token of the caller. Responses show `<hidden>` to callers without `acl:write`. */
  readonly Token?: string;
  /** Makes the query a template, which answers for many names. */
  readonly Template?: QueryTemplateOptionsInput;
  /** Says which instances the query returns, and where it looks if there are none. */
  readonly Service?: ServiceQueryInput;
  /** The settings for answers to this query over DNS. */
  readonly DNS?: QueryDNSOptionsInput;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex?: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex?: number;
}

export interface PreviousValue {
  /** The `ModifyIndex` that the record had before the change. */
  readonly Index: number;
  /** The flags that the key had before the change. */
  readonly Flags: number;
  /** The value before the change, in Base64. For a config entry or an intention, it is the JSON of the whole entry, and likewise for a policy, a role or a binding rule. For a token, it has only the policies and roles. */
  readonly Value: string | null;
}

export interface ProxyConfigEntry {
  /** The kind of the config entry, such as `service-defaults`. It decides which other fields the entry has. Required. */
  readonly Kind: string;
  /** The name of the entry, which is unique within its kind. An entry that configures a service or a gateway has the name of that service or gateway. `proxy-defaults` is always named `global`, and `exported-services` is named `default`. */
  readonly Name: string;
  /** Settings that all proxies get in their `Config`, such as `protocol`. The registration of a proxy can override each of them. The reference of proxy settings explains each key. */
  readonly Config: Readonly<Record<string, unknown>> | null;
  /** How the service reaches other services. With `direct` (the default), it connects to the local ports of its upstreams. With `transparent`, firewall rules redirect all its connections to the proxy. */
  readonly Mode?: string;
  /** The settings that apply if the proxy has the mode `transparent`. */
  readonly TransparentProxy?: TransparentProxyConfig;
  /** With `strict` (the default), the proxy accepts only clients with a certificate of the mesh. With `permissive`, a transparent proxy also passes on connections without TLS and without intentions, if the `mesh` entry allows that. */
  readonly MutualTLSMode?: string;
  /** Says whether connections to other datacenters and peers pass through mesh gateways. */
  readonly MeshGateway: MeshGatewayConfig;
  /** Makes single HTTP paths of the service, such as those of health checks and metrics, reachable for clients outside the service mesh. */
  readonly Expose: {
    /** If true, the agent runs the HTTP and gRPC checks of the service through the proxy, on ports from `ports.expose_min_port` on. Checks with TLS still run directly. Default: false. */
    readonly Checks?: boolean;
    /** The HTTP paths of the service that the proxy serves without TLS and without intentions, each on a port of its own. */
    readonly Paths?: readonly ExposePath[] | null;
  };
  /** Makes Envoy log each connection or request. */
  readonly AccessLogs?: AccessLogsConfig;
  /** Extensions that change the configuration of Envoy sidecars, in the order of this list. Setting them needs the permission `mesh:write`. */
  readonly EnvoyExtensions?: readonly EnvoyExtension[] | null;
  /** Only stored. Proxies always try failover targets in the order in which they are listed. */
  readonly FailoverPolicy?: ServiceResolverFailoverPolicy | null;
  /** Preferring nearby instances is not supported, so the `Mode` in this block must be empty. */
  readonly PrioritizeByLocality?: ServiceResolverPrioritizeByLocality | null;
  /** Up to 64 pairs of keys and values for your own use. In `service-defaults`, `fail-open` with the value `true` makes lookups return failing instances while the service has no healthy one. */
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** A hash of the entry's content. The servers compute it at each write, and ignore a given value. */
  readonly Hash?: number;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex: number;
}

export interface QueryDNSOptions {
  /** How long resolvers may cache the DNS answers of the query, such as `10s`. Default: the `dns_config.service_ttl` of the service. */
  readonly TTL: string;
}

export interface QueryDNSOptionsInput {
  /** How long resolvers may cache the DNS answers of the query, such as `10s`. Default: the `dns_config.service_ttl` of the service. */
  readonly TTL?: string;
}

export interface QueryDatacenterOptions {
  /** The number of other datacenters to try, in the order of their estimated round-trip time. Default: 0. */
  readonly NearestN: number;
  /** The datacenters to try, in this order, after those of `NearestN`. Unknown datacenters are skipped. */
  readonly Datacenters: readonly string[] | null;
  /** The datacenters and peers to try, in this order. It cannot be combined with `NearestN` or `Datacenters`. */
  readonly Targets: readonly QueryFailoverTarget[] | null;
}

export interface QueryDatacenterOptionsInput {
  /** The number of other datacenters to try, in the order of their estimated round-trip time. Default: 0. */
  readonly NearestN?: number;
  /** The datacenters to try, in this order, after those of `NearestN`. Unknown datacenters are skipped. */
  readonly Datacenters?: readonly string[];
  /** The datacenters and peers to try, in this order. It cannot be combined with `NearestN` or `Datacenters`. */
  readonly Targets?: readonly QueryFailoverTargetInput[];
}

export interface QueryFailoverTarget {
  /** The name of a peer (another cluster) whose exported instances are tried. Set either this field or `Datacenter`. */
  readonly Peer: string;
  /** The name of a datacenter whose instances are tried. */
  readonly Datacenter: string;
  /** Rollcall has no admin partitions, so this field must be empty or `default`. */
  readonly Partition?: string;
  /** Rollcall has no namespaces, so this field must be empty or `default`. */
  readonly Namespace?: string;
}

export interface QueryFailoverTargetInput {
  /** The name of a peer (another cluster) whose exported instances are tried. Set either this field or `Datacenter`. */
  readonly Peer?: string;
  /** The name of a datacenter whose instances are tried. */
  readonly Datacenter?: string;
  /** Rollcall has no admin partitions, so this field must be empty or `default`. */
  readonly Partition?: string;
  /** Rollcall has no namespaces, so this field must be empty or `default`. */
  readonly Namespace?: string;
}

export interface QueryTemplateOptions {
  /** With `name_prefix_match`, the query is a template that answers for every name that starts with its `Name`. It is empty for an ordinary query. */
  readonly Type: string;
  /** A regular expression (RE2) that is applied to the requested name. The fields of `Service` can use its groups as `${match(1)}`, `${match(2)}` and so on. */
  readonly Regexp: string;
  /** If true, tags that are empty after the variables were filled in are dropped, so that they do not exclude all instances. Default: false. */
  readonly RemoveEmptyTags: boolean;
}

export interface QueryTemplateOptionsInput {
  /** With `name_prefix_match`, the query is a template that answers for every name that starts with its `Name`. It is empty for an ordinary query. */
  readonly Type?: string;
  /** A regular expression (RE2) that is applied to the requested name. The fields of `Service` can use its groups as `${match(1)}`, `${match(2)}` and so on. */
  readonly Regexp?: string;
  /** If true, tags that are empty after the variables were filled in are dropped, so that they do not exclude all instances. Default: false. */
  readonly RemoveEmptyTags?: boolean;
}

export interface RaftConfiguration {
  /** The servers that take part in Raft, with or without a vote. */
  readonly Servers: readonly RaftServer[] | null;
  /** The index of the log entry that contains this configuration. */
  readonly Index: number;
}

export interface RaftServer {
  /** The ID of the server in the Raft configuration, which is its node ID. */
  readonly ID: string;
  /** The node name of the server. */
  readonly Node: string;
  /** The address at which other servers reach this one, as `host:port`. */
  readonly Address: string;
  /** True if this server is the current leader. */
  readonly Leader: boolean;
  /** The version of the Raft protocol that the server uses, normally `3`. */
  readonly ProtocolVersion: string;
  /** True if the server votes in elections, and counts for the quorum. */
  readonly Voter: boolean;
  /** The index of the last entry in the server's Raft log. */
  readonly LastIndex: number;
}

export interface RaftTransferLeaderReply {
  /** True if the leader has handed over its leadership to another server. */
  readonly Success: boolean;
}

export interface ReceiverState {
  /** The name of the receiver in the configuration, or `(heartbeat)` for `notify.heartbeat_url`. */
  readonly Name: string;
  /** The host of the receiver's URL. The rest of the URL is secret. */
  readonly Host: string;
  /** The reason why the last delivery has failed. It is empty after a success. */
  readonly Error: string;
  /** The number of deliveries that have failed in a row. */
  readonly FailureCount: number;
}

export interface RegisterRequest {
  /** The datacenter that handles the request. Default: the datacenter of the agent. */
  readonly Datacenter?: string;
  /** The UUID of the node. It is optional, and lets the catalog recognize a node that has changed its name. */
  readonly ID?: string;
  /** The name of the node to create or update. Required. */
  readonly Node?: string;
  /** The IP address or host name of the node. Services without an address of their own are reached at this address. Required, unless `SkipNodeUpdate` is set. */
  readonly Address?: string;
  /** Further addresses of the node, by a tag such as `lan` or `wan`. With `translate_wan_addrs`, clients in other datacenters get the `wan` address. */
  readonly TaggedAddresses?: Readonly<Record<string, string>>;
  /** Pairs of keys and values that describe the node. The parameter `node-meta` and filters select nodes by them. */
  readonly NodeMeta?: Readonly<Record<string, string>>;
  /** A service instance to create or replace on the node. */
  readonly Service?: NodeServiceInput;
  /** One check to create or replace on the node. This only stores the check: no agent starts to run it. */
  readonly Check?: HealthCheckInput;
  /** Several checks to create or replace on the node, in addition to `Check`. */
  readonly Checks?: readonly HealthCheckInput[];
  /** The region and zone in which the node runs. They are only stored and returned. */
  readonly Locality?: LocalityInput;
  /** If true, a node that exists keeps its address and metadata, and only the service and the checks are written. Default: false. */
  readonly SkipNodeUpdate?: boolean;
}

export interface RemoteJWKS {
  /** The URL of the JSON Web Key Set, which starts with `https://` or `http://`. Required. */
  readonly URI?: string;
  /** The longest time for a request for the key set, in milliseconds. Default: 5000. */
  readonly RequestTimeoutMs?: number;
  /** How long Envoy uses a key set before it fetches the set again. Default: that of Envoy. */
  readonly CacheDuration?: number;
  /** If true, a listener of Envoy starts without waiting for the first fetch of the key set. Default: false. */
  readonly FetchAsynchronously?: boolean;
  /** If true, Envoy sends the host of `URI` as the server name in its TLS handshake, which many servers need. Default: false. */
  readonly UseSNI?: boolean;
  /** Says how Envoy repeats a fetch of the key set that failed. Default: it does not repeat it. */
  readonly RetryPolicy?: JWKSRetryPolicy | null;
  /** Says how Envoy connects to the server of the key set. */
  readonly JWKSCluster?: JWKSCluster | null;
}

export interface ReplicaResult {
  /** The ID of the server in the Raft configuration. */
  readonly ID: string;
  /** The node name of the server. */
  readonly Name: string;
  /** Is `equal` or `different` if the data of this server was compared with that of another server, and `unknown` if it could not be compared. */
  readonly Status: string;
  /** The Raft index at which the data of this server was compared. */
  readonly Index: number;
  /** The name of the server with whose data this server was compared. */
  readonly ComparedWith: string;
  /** The table that contains the first record that differs. */
  readonly Table: string;
  /** The key of the first record that differs. */
  readonly Record: string;
  /** How the first such record differs on this server: it is `missing`, `extra` or `changed`. */
  readonly Difference: string;
  /** The reason why this server could not be compared. */
  readonly Error: string;
  /** What follows from a difference: `repairing` (the server repairs itself), `replace` (start it with an empty data directory), `recurred` (a repair did not help), `unreachable` (it has not confirmed its repair), or `no-majority` (the correct data is unknown). */
  readonly Verdict: string;
}

export interface RequestNormalizationMeshConfig {
  /** If true, proxies do not resolve `.` and `..` in paths. A caller can then bypass intentions that match paths. Default: false. */
  readonly InsecureDisablePathNormalization?: boolean;
  /** If true, proxies replace several slashes in a row with one. Without it, they do so only for services whose intentions have `Permissions`. */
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
  /** Says who may discover and call the service. */
  readonly Consumers: ResolvedConsumers;
}

export interface ResourceReference {
  /** The kind of the config entry that is referred to. Default: `api-gateway` for the parent of a route, and `inline-certificate` for a certificate. */
  readonly Kind: string;
  /** The name of the config entry that is referred to. */
  readonly Name: string;
  /** For the parent of a route, the name of one listener of the gateway. If it is empty, the route attaches to all listeners that fit. */
  readonly SectionName: string;
}

export interface RetryFilter {
  /** How often the proxy repeats a request that failed for one of the reasons in the other retry fields. Default: 1 if such a reason is set. */
  readonly NumRetries: number;
  /** The failures after which a request is repeated: `5xx`, `gateway-error`, `reset`, `connect-failure`, `envoy-ratelimited`, `retriable-4xx`, `refused-stream`, and for gRPC `cancelled`, `deadline-exceeded`, `internal`, `resource-exhausted` and `unavailable`. */
  readonly RetryOn: readonly string[] | null;
  /** The HTTP status codes after which a request is repeated, such as 503. */
  readonly RetryOnStatusCodes: readonly number[] | null;
  /** If true, a request is repeated if the proxy could not connect to the instance. Default: false. */
  readonly RetryOnConnectFailure: boolean;
}

export interface RetryPolicyBackOff {
  /** The pause from which the growing pauses between attempts start. Default: 1 second. */
  readonly BaseInterval?: number;
  /** The longest pause between two attempts. Default: Envoy's, ten times `BaseInterval`. */
  readonly MaxInterval?: number;
}

export interface RingHashConfig {
  /** The smallest number of entries in the hash ring. A larger ring distributes requests more evenly. Default: 1024. */
  readonly MinimumRingSize?: number;
  /** The largest number of entries in the hash ring. The default is also the maximum: 8,388,608. */
  readonly MaximumRingSize?: number;
}

export interface SampledValue {
  /** The name of the metric, including the prefix of `telemetry.metrics_prefix`. */
  readonly Name: string;
  /** The number of measurements in the interval. */
  readonly Count: number;
  /** The sum of the measurements, divided by the seconds of the interval. */
  readonly Rate: number;
  /** The sum of the measurements in the interval, in the unit of the metric. */
  readonly Sum: number;
  /** The smallest measurement in the interval. */
  readonly Min: number;
  /** The largest measurement in the interval. */
  readonly Max: number;
  /** The average of the measurements in the interval. */
  readonly Mean: number;
  /** The standard deviation of the measurements in the interval. */
  readonly Stddev: number;
  /** The labels that distinguish this series from others of the same metric, as names and values. */
  readonly Labels: Readonly<Record<string, string>> | null;
}

export interface ServerHealth {
  /** The ID of the server in the Raft configuration, which is its node ID. */
  readonly ID: string;
  /** The node name of the server. */
  readonly Name: string;
  /** The address at which other servers reach this one, as `host:port`. */
  readonly Address: string;
  /** The state of the server in the gossip pool: `alive`, `failed` or `left`. */
  readonly SerfStatus: string;
  /** The version of Consul that the server announces. */
  readonly Version: string;
  /** True if this server is the current leader. */
  readonly Leader: boolean;
  /** The time since the server last had contact with the leader. It is `0s` for the leader. */
  readonly LastContact: string;
  /** The Raft term (the number of the election) of the last entry in the server's log. */
  readonly LastTerm: number;
  /** The index of the last entry in the server's Raft log. */
  readonly LastIndex: number;
  /** True if the server is alive, has recent contact with the leader, and is not too far behind the leader's log. */
  readonly Healthy: boolean;
  /** True if the server votes in elections, and counts for the quorum. */
  readonly Voter: boolean;
  /** The time at which `Healthy` last changed, in the format of RFC 3339. */
  readonly StableSince: string;
  /** What is wrong with the server: it is `behind` the leader, `stalled` by its disk, `full`, `damaged`, or has `different` data that it cannot repair. It is absent if nothing is wrong. */
  readonly Condition?: string;
  /** A text that explains the cause of the `Condition`. */
  readonly Reason?: string;
}

export interface ServerReport {
  /** Node name of the server */
  readonly Name: string;
  /** Address of the server's RPC port, as host:port */
  readonly Address: string;
  /** Reason why the server gave no report; if set, the fields from `Condition` on are empty */
  readonly Error: string;
  /** Address of the server's leader if that leader belongs to another cluster, and otherwise empty. Such a server gives no report */
  readonly OtherLeader: string;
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
  /** The services that have lost their last instance within an hour, and for which this server still receives lookups. It has only those that your token may read */
  readonly LostServices: readonly LostService[] | null;
  /** The tokens that expire soon or have expired, and with which this server has received a call within an hour */
  readonly ExpiringTokens: readonly ExpiringToken[] | null;
  /** The receivers of notifications in the server's configuration */
  readonly Receivers: readonly ReceiverState[] | null;
  /** Whether this server is the one that sends the notifications */
  readonly IsSender: boolean;
  /** Reason why this server cannot read the cluster to look for problems. It is empty if the server's last attempt has succeeded, or if it has made none */
  readonly BlindReason: string;
  /** Whether this server has only just started, and so need not send notifications yet */
  readonly IsNotifierStarting: boolean;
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
  /** The IP address or host name at which the instance is reached from the network that the tag names. */
  readonly Address: string;
  /** The port on which the instance is reached at this tagged address. */
  readonly Port: number;
}

export interface ServiceAddressInput {
  /** The IP address or host name at which the instance is reached from the network that the tag names. */
  readonly Address?: string;
  /** The port on which the instance is reached at this tagged address. */
  readonly Port?: number;
}

export interface ServiceCheck {
  /** The ID of a check on the session's node. */
  readonly ID: string;
  /** Only stored, because Rollcall has no namespaces. */
  readonly Namespace: string;
}

export interface ServiceCheckInput {
  /** The ID of a check on the session's node. */
  readonly ID?: string;
  /** Only stored, because Rollcall has no namespaces. */
  readonly Namespace?: string;
}

export interface ServiceConfigEntry {
  /** The kind of the config entry, such as `service-defaults`. It decides which other fields the entry has. Required. */
  readonly Kind: string;
  /** The name of the entry, which is unique within its kind. An entry that configures a service or a gateway has the name of that service or gateway. `proxy-defaults` is always named `global`, and `exported-services` is named `default`. */
  readonly Name: string;
  /** The protocol that the service speaks: `tcp`, `http`, `http2` or `grpc`. Routes, splits and intentions for single requests need one of the last three. Default: `protocol` in the `Config` of `proxy-defaults`, or `tcp`. */
  readonly Protocol: string;
  /** How the service reaches other services. With `direct` (the default), it connects to the local ports of its upstreams. With `transparent`, firewall rules redirect all its connections to the proxy. */
  readonly Mode?: string;
  /** The settings that apply if the proxy has the mode `transparent`. */
  readonly TransparentProxy?: TransparentProxyConfig;
  /** With `strict` (the default), the proxy accepts only clients with a certificate of the mesh. With `permissive`, a transparent proxy also passes on connections without TLS and without intentions, if the `mesh` entry allows that. */
  readonly MutualTLSMode?: string;
  /** Says whether connections to other datacenters and peers pass through mesh gateways. */
  readonly MeshGateway: MeshGatewayConfig;
  /** Makes single HTTP paths of the service, such as those of health checks and metrics, reachable for clients outside the service mesh. */
  readonly Expose: {
    /** If true, the agent runs the HTTP and gRPC checks of the service through the proxy, on ports from `ports.expose_min_port` on. Checks with TLS still run directly. Default: false. */
    readonly Checks?: boolean;
    /** The HTTP paths of the service that the proxy serves without TLS and without intentions, each on a port of its own. */
    readonly Paths?: readonly ExposePath[] | null;
  };
  /** The server name that proxies request in TLS connections to this service, in place of its name in the mesh. Set it for a service whose TLS is managed outside the mesh. */
  readonly ExternalSNI?: string;
  /** Says how the proxies of this service reach the services that it calls. */
  readonly UpstreamConfig?: UpstreamConfiguration | null;
  /** Gives this name to addresses outside the catalog. Transparent proxies reach them through a terminating gateway. It cannot be combined with `UpstreamConfig`. */
  readonly Destination?: DestinationConfig | null;
  /** The largest number of connections that each proxy of the service accepts at one time. It closes further connections. Default: no limit. */
  readonly MaxInboundConnections?: number;
  /** The longest time for a proxy to connect to its own service instance, in milliseconds. Default: 5000 with Envoy. */
  readonly LocalConnectTimeoutMs?: number;
  /** The longest time for the service instance to answer an HTTP request from its proxy, in milliseconds. Default: Envoy's 15000. */
  readonly LocalRequestTimeoutMs?: number;
  /** With `exact_balance`, Envoy spreads incoming connections evenly over its threads. Default: the operating system distributes them. */
  readonly BalanceInboundConnections?: string;
  /** Extensions that change the configuration of Envoy sidecars, in the order of this list. Setting them needs the permission `mesh:write`. */
  readonly EnvoyExtensions?: readonly EnvoyExtension[] | null;
  /** The largest size of the headers of a request that the proxies of the service accept, in KiB, up to 8192. Default: Envoy's 60. */
  readonly MaxRequestHeadersKB?: number | null;
  /** Up to 64 pairs of keys and values for your own use. In `service-defaults`, `fail-open` with the value `true` makes lookups return failing instances while the service has no healthy one. */
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** A hash of the entry's content. The servers compute it at each write, and ignore a given value. */
  readonly Hash?: number;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex: number;
}

export interface ServiceConnect {
  /** If true, the service itself uses the certificates of the service mesh, and needs no proxy. Default: false. */
  readonly Native?: boolean;
}

export interface ServiceConnectInput {
  /** If true, the service itself uses the certificates of the service mesh, and needs no proxy. Default: false. */
  readonly Native?: boolean;
  /** Registers a sidecar proxy together with the service. An empty block is enough: the proxy gets the name `NAME-sidecar-proxy`, a port from `ports.sidecar_min_port` on, the address, tags and metadata of the service, and two checks. The block has the fields of a service, except `ID`. */
  readonly SidecarService?: SidecarService;
}

export interface ServiceConsumer {
  /** Only stored. Rollcall has no admin partitions, so a consumer with this field gets nothing. */
  readonly Partition?: string;
  /** The name of the peering whose cluster gets the service. `*` is not allowed. */
  readonly Peer?: string;
  /** Rollcall has no sameness groups, so this field must be empty. */
  readonly SamenessGroup?: string;
}

export interface ServiceDefinition {
  /** The role of the instance: empty for an ordinary service, `connect-proxy` for a proxy of the service mesh, or `mesh-gateway`, `ingress-gateway`, `terminating-gateway` or `api-gateway`. */
  readonly Kind?: string;
  /** The ID of the service instance, which is unique on its node. Default: the name of the service. */
  readonly ID?: string;
  /** The name of the service, which all its instances share and by which clients look it up. Required. Use only letters, digits and `-`, so that DNS can find it. */
  readonly Name?: string;
  /** Labels of the instance, such as `primary` or `v2`. Clients select instances by them, with the parameter `tag` or the DNS name `TAG.NAME.service.consul`. */
  readonly Tags?: readonly string[];
  /** The IP address or host name at which clients reach the instance. If it is empty, clients use the address of the node. */
  readonly Address?: string;
  /** Further addresses of the instance, by a tag such as `wan` or `lan_ipv6`. With `translate_wan_addrs`, clients in other datacenters get the `wan` address. */
  readonly TaggedAddresses?: Readonly<Record<string, ServiceAddressInput>>;
  /** Pairs of keys and values that describe the instance, such as its version. There can be 64 pairs. A key has up to 128 letters, digits, `-` and `_`, and a value up to 512 bytes. */
  readonly Meta?: Readonly<Record<string, string>>;
  /** The port on which the instance listens. If the instance has `Ports`, this is the number of its default port. */
  readonly Port?: number;
  /** The named ports of an instance that listens on several. Exactly one of them is the default port. */
  readonly Ports?: readonly ServicePortInput[];
  /** The path of the Unix socket on which the instance listens, in place of an address and a port. */
  readonly SocketPath?: string;
  /** One health check of the instance, which the agent runs. */
  readonly Check?: CheckDefinition;
  /** Several health checks of the instance, in addition to `Check`. The worst status among them is the health of the instance. */
  readonly Checks?: readonly CheckDefinition[];
  /** The weights that DNS SRV records give the instance, so that clients can send it a larger or smaller share of the requests. Default: 1 for both. */
  readonly Weights?: WeightsInput;
  /** The ACL token with which the agent writes the instance to the catalog. It needs `service:write` for the name of the service. In a registration over HTTP, a token that the request sends takes precedence. */
  readonly Token?: string;
  /** If true, other programs may change the tags of the instance in the catalog, and its agent adopts them. If false (the default), the agent restores its own tags. */
  readonly EnableTagOverride?: boolean;
  /** The settings of a proxy or gateway of the service mesh. Ordinary services do not need them. */
  readonly Proxy?: ConnectProxyConfigInput;
  /** The region and zone in which the instance runs. They are only stored and returned. */
  readonly Locality?: LocalityInput;
  /** The role of the service among AI workloads, with its settings. It is only stored and returned. */
  readonly AI?: Readonly<Record<string, unknown>>;
  /** Says how the service takes part in the service mesh, which encrypts and authorizes the connections between services. */
  readonly Connect?: ServiceConnectInput;
}

export interface ServiceIntentionsConfigEntry {
  /** The kind of the config entry, such as `service-defaults`. It decides which other fields the entry has. Required. */
  readonly Kind: string;
  /** The name of the entry, which is unique within its kind. An entry that configures a service or a gateway has the name of that service or gateway. `proxy-defaults` is always named `global`, and `exported-services` is named `default`. */
  readonly Name: string;
  /** The services that may, or may not, call the service that this entry is named after. An entry named `*` applies to all services. */
  readonly Sources: readonly SourceIntention[] | null;
  /** Requires a valid JSON Web Token in each request that is allowed. Only Envoy verifies tokens, and only for HTTP services. */
  readonly JWT?: IntentionJWTRequirement | null;
  /** Up to 64 pairs of keys and values for your own use. In `service-defaults`, `fail-open` with the value `true` makes lookups return failing instances while the service has no healthy one. */
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** A hash of the entry's content. The servers compute it at each write, and ignore a given value. */
  readonly Hash?: number;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex: number;
}

export interface ServiceName {
  /** The name under which the service is registered in the catalog. */
  readonly Name: string;
}

export interface ServiceNode {
  /** The UUID of the node. It is empty for a node that was registered without one. */
  readonly ID: string;
  /** The name of the node (the machine), which is unique in its datacenter. */
  readonly Node: string;
  /** The IP address or host name of the node. Services without an address of their own are reached at this address. */
  readonly Address: string;
  /** The name of the datacenter that the node belongs to. */
  readonly Datacenter: string;
  /** Further addresses of the node, by a tag such as `lan` or `wan`. With `translate_wan_addrs`, clients in other datacenters get the `wan` address. */
  readonly TaggedAddresses: Readonly<Record<string, string>> | null;
  /** Pairs of keys and values that describe the node. The parameter `node-meta` and filters select nodes by them. */
  readonly NodeMeta: Readonly<Record<string, string>> | null;
  /** The role of the instance: empty for an ordinary service, `connect-proxy` for a proxy of the service mesh, or `mesh-gateway`, `ingress-gateway`, `terminating-gateway` or `api-gateway`. */
  readonly ServiceKind: string;
  /** The ID of the service instance, which is unique on its node. Default: the name of the service. */
  readonly ServiceID: string;
  /** The name of the service, which all its instances share and by which clients look it up. */
  readonly ServiceName: string;
  /** Labels of the instance, such as `primary` or `v2`. Clients select instances by them, with the parameter `tag` or the DNS name `TAG.NAME.service.consul`. */
  readonly ServiceTags: readonly string[] | null;
  /** The IP address or host name at which clients reach the instance. If it is empty, clients use the address of the node. */
  readonly ServiceAddress: string;
  /** Further addresses of the instance, by a tag such as `wan` or `lan_ipv6`. With `translate_wan_addrs`, clients in other datacenters get the `wan` address. */
  readonly ServiceTaggedAddresses?: Readonly<Record<string, ServiceAddress>> | null;
  /** The weights that DNS SRV records give the instance, so that clients can send it a larger or smaller share of the requests. Default: 1 for both. */
  readonly ServiceWeights: Weights;
  /** Pairs of keys and values that describe the instance, such as its version. There can be 64 pairs. A key has up to 128 letters, digits, `-` and `_`, and a value up to 512 bytes. */
  readonly ServiceMeta: Readonly<Record<string, string>> | null;
  /** The port on which the instance listens. If the instance has `Ports`, this is the number of its default port. */
  readonly ServicePort: number;
  /** The named ports of an instance that listens on several. Exactly one of them is the default port. */
  readonly ServicePorts?: readonly ServicePort[] | null;
  /** The path of the Unix socket on which the instance listens, in place of an address and a port. */
  readonly ServiceSocketPath: string;
  /** If true, other programs may change the tags of the instance in the catalog, and its agent adopts them. If false (the default), the agent restores its own tags. */
  readonly ServiceEnableTagOverride: boolean;
  /** The settings of a proxy or gateway of the service mesh. Ordinary services do not need them. */
  readonly ServiceProxy: ConnectProxyConfig;
  /** Says how the service takes part in the service mesh, which encrypts and authorizes the connections between services. */
  readonly ServiceConnect: ServiceConnect;
  /** The region and zone in which the instance runs. They are only stored and returned. */
  readonly ServiceLocality: Locality | null;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex: number;
}

export interface ServicePort {
  /** The name of the port, such as `http` or `metrics`. It must be unique within the instance. */
  readonly Name: string;
  /** The number of the port, which must be greater than 0. */
  readonly Port: number;
  /** If true, clients that ask for no named port get this one. Exactly one port must have it. */
  readonly Default: boolean;
}

export interface ServicePortInput {
  /** The name of the port, such as `http` or `metrics`. It must be unique within the instance. */
  readonly Name?: string;
  /** The number of the port, which must be greater than 0. */
  readonly Port?: number;
  /** If true, clients that ask for no named port get this one. Exactly one port must have it. */
  readonly Default?: boolean;
}

export interface ServiceQuery {
  /** The name of the service whose instances the query returns. Required. */
  readonly Service: string;
  /** Where the query looks if this datacenter has no healthy instance. The first place that has one provides the result. */
  readonly Failover: QueryDatacenterOptions;
  /** If true, instances with a warning are left out too. By default, only those with a critical check are left out. */
  readonly OnlyPassing: boolean;
  /** The IDs of checks whose status does not count when the query decides whether an instance is healthy. */
  readonly IgnoreCheckIDs: readonly string[] | null;
  /** Sorts the instances by their estimated round-trip time from the node with this name. `_agent` is the agent that got the request, and `_ip` is the node with the client's address. Default: a random order. */
  readonly Near: string;
  /** The tags that an instance must all have. A tag that starts with `!` is one that the instance must not have. */
  readonly Tags: readonly string[] | null;
  /** The pairs of keys and values that the metadata of an instance's node must contain. */
  readonly NodeMeta: Readonly<Record<string, string>> | null;
  /** The pairs of keys and values that the metadata of an instance must contain. */
  readonly ServiceMeta: Readonly<Record<string, string>> | null;
  /** If true, the query returns what accepts mesh connections for the service: its proxies and its native instances. Default: false. */
  readonly Connect: boolean;
  /** The name of the peer (another cluster) whose exported instances the query returns. Default: the instances of this cluster. */
  readonly Peer: string;
  /** Rollcall has no sameness groups, so this field must be empty. */
  readonly SamenessGroup: string;
}

export interface ServiceQueryInput {
  /** The name of the service whose instances the query returns. Required. */
  readonly Service?: string;
  /** Where the query looks if this datacenter has no healthy instance. The first place that has one provides the result. */
  readonly Failover?: QueryDatacenterOptionsInput;
  /** If true, instances with a warning are left out too. By default, only those with a critical check are left out. */
  readonly OnlyPassing?: boolean;
  /** The IDs of checks whose status does not count when the query decides whether an instance is healthy. */
  readonly IgnoreCheckIDs?: readonly string[];
  /** Sorts the instances by their estimated round-trip time from the node with this name. `_agent` is the agent that got the request, and `_ip` is the node with the client's address. Default: a random order. */
  readonly Near?: string;
  /** The tags that an instance must all have. A tag that starts with `!` is one that the instance must not have. */
  readonly Tags?: readonly string[];
  /** The pairs of keys and values that the metadata of an instance's node must contain. */
  readonly NodeMeta?: Readonly<Record<string, string>>;
  /** The pairs of keys and values that the metadata of an instance must contain. */
  readonly ServiceMeta?: Readonly<Record<string, string>>;
  /** If true, the query returns what accepts mesh connections for the service: its proxies and its native instances. Default: false. */
  readonly Connect?: boolean;
  /** The name of the peer (another cluster) whose exported instances the query returns. Default: the instances of this cluster. */
  readonly Peer?: string;
  /** Rollcall has no sameness groups, so this field must be empty. */
  readonly SamenessGroup?: string;
}

export interface ServiceResolverConfigEntry {
  /** The kind of the config entry, such as `service-defaults`. It decides which other fields the entry has. Required. */
  readonly Kind: string;
  /** The name of the entry, which is unique within its kind. An entry that configures a service or a gateway has the name of that service or gateway. `proxy-defaults` is always named `global`, and `exported-services` is named `default`. */
  readonly Name: string;
  /** The subset that gets the requests that name no subset. Default: all instances of the service. */
  readonly DefaultSubset?: string;
  /** Named groups of the service's instances, such as `v1` and `v2`, to which routes and splits can send requests. A name has up to 63 lower-case letters, digits and `-`. */
  readonly Subsets?: Readonly<Record<string, ServiceResolverSubset>> | null;
  /** Sends all requests for this service to another service, subset, datacenter or peer. It cannot be combined with `Failover`. */
  readonly Redirect?: ServiceResolverRedirect | null;
  /** Says where requests go when no healthy instance is left. The key is the name of a subset, or `*` for all others. */
  readonly Failover?: Readonly<Record<string, ServiceResolverFailover>> | null;
  /** Preferring nearby instances is not supported, so the `Mode` in this block must be empty. */
  readonly PrioritizeByLocality?: ServiceResolverPrioritizeByLocality | null;
  /** The longest time for a proxy to open a connection to an instance of the service. Default: 5 seconds. */
  readonly ConnectTimeout?: string;
  /** The longest time for an HTTP request to the service and its whole response. A route can set its own. Default: Envoy's 15 seconds. */
  readonly RequestTimeout?: string;
  /** Says how proxies distribute connections and requests over the instances of the service. */
  readonly LoadBalancer?: LoadBalancer | null;
  /** Up to 64 pairs of keys and values for your own use. In `service-defaults`, `fail-open` with the value `true` makes lookups return failing instances while the service has no healthy one. */
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** A hash of the entry's content. The servers compute it at each write, and ignore a given value. */
  readonly Hash?: number;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex: number;
}

export interface ServiceResolverFailover {
  /** The name of the service that gets the requests. Default: the service that this entry is named after. */
  readonly Service?: string;
  /** The name of a subset that the `service-resolver` of the receiving service defines. Default: its `DefaultSubset`, or all instances. */
  readonly ServiceSubset?: string;
  /** Rollcall has no namespaces, so this field must be empty or `default`. */
  readonly Namespace?: string;
  /** The datacenters to try, in this order. Default: the datacenter of the caller. */
  readonly Datacenters?: readonly string[] | null;
  /** The services, subsets, datacenters or peers to try, in this order. It cannot be combined with `Service`, `ServiceSubset` or `Datacenters`. */
  readonly Targets?: readonly ServiceResolverFailoverTarget[] | null;
  /** Choosing the order of the targets is not supported, so the `Mode` in this block must be empty. */
  readonly Policy?: ServiceResolverFailoverPolicy | null;
  /** Rollcall has no sameness groups, so this field must be empty. */
  readonly SamenessGroup?: string;
}

export interface ServiceResolverFailoverPolicy {
  /** Has no effect: targets are always tried in their listed order. `proxy-defaults` accepts `sequential` and `order-by-locality`; in a `service-resolver`, it must be empty. */
  readonly Mode?: string;
  /** Only stored, because Rollcall does not order failover targets by region. */
  readonly Regions?: readonly string[] | null;
}

export interface ServiceResolverFailoverTarget {
  /** The name of the service that gets the requests. Default: the service that this entry is named after. */
  readonly Service?: string;
  /** The name of a subset that the `service-resolver` of the receiving service defines. Default: its `DefaultSubset`, or all instances. */
  readonly ServiceSubset?: string;
  /** Rollcall has no admin partitions, so this field must be empty or `default`. */
  readonly Partition?: string;
  /** Rollcall has no namespaces, so this field must be empty or `default`. */
  readonly Namespace?: string;
  /** The datacenter whose instances get the requests. Default: the datacenter of the caller. */
  readonly Datacenter?: string;
  /** The name of the peer whose exported service gets the requests. It cannot be combined with `Datacenter` or `ServiceSubset`. */
  readonly Peer?: string;
}

export interface ServiceResolverPrioritizeByLocality {
  /** Must be empty, because Rollcall does not prefer instances by their region or zone. */
  readonly Mode?: string;
}

export interface ServiceResolverRedirect {
  /** The name of the service that gets the requests. Default: the service that this entry is named after. */
  readonly Service?: string;
  /** The name of a subset that the `service-resolver` of the receiving service defines. Default: its `DefaultSubset`, or all instances. */
  readonly ServiceSubset?: string;
  /** Rollcall has no namespaces, so this field must be empty or `default`. */
  readonly Namespace?: string;
  /** Rollcall has no admin partitions, so this field must be empty or `default`. */
  readonly Partition?: string;
  /** The datacenter whose instances get the requests. Default: the datacenter of the caller. */
  readonly Datacenter?: string;
  /** The name of the peer whose exported service gets the requests. It cannot be combined with `Datacenter` or `ServiceSubset`. */
  readonly Peer?: string;
  /** Rollcall has no sameness groups, so this field must be empty. */
  readonly SamenessGroup?: string;
}

export interface ServiceResolverSubset {
  /** A filter expression that selects the instances of the subset, such as `Service.Meta.version == v2`. If it is empty, all instances belong to the subset. */
  readonly Filter?: string;
  /** If true, instances with a warning get no requests. By default, only those with a critical check get none. */
  readonly OnlyPassing?: boolean;
}

export interface ServiceRoute {
  /** Says which requests take this route. Without it, all requests do. */
  readonly Match?: ServiceRouteMatch | null;
  /** Says where the matching requests go, with which timeouts and retries. Default: the service that this entry is named after. */
  readonly Destination?: ServiceRouteDestination | null;
}

export interface ServiceRouteDestination {
  /** The name of the service that gets the requests. Default: the service that this entry is named after. */
  readonly Service?: string;
  /** The name of a subset that the `service-resolver` of the receiving service defines. Default: its `DefaultSubset`, or all instances. */
  readonly ServiceSubset?: string;
  /** Rollcall has no namespaces, so this field must be empty or `default`. */
  readonly Namespace?: string;
  /** Rollcall has no admin partitions, so this field must be empty or `default`. */
  readonly Partition?: string;
  /** Replaces the part of the path that `PathPrefix` or `PathExact` has matched, before the request is forwarded. */
  readonly PrefixRewrite?: string;
  /** The longest time for a request and its whole response, including retries. A negative duration disables the limit. Default: `RequestTimeout` of the `service-resolver`, or Envoy's 15 seconds. */
  readonly RequestTimeout?: string;
  /** How often the proxy repeats a request that failed for one of the reasons in the other retry fields. Default: 1 if such a reason is set. */
  readonly NumRetries?: number;
  /** If true, a request is repeated if the proxy could not connect to the instance. Default: false. */
  readonly RetryOnConnectFailure?: boolean;
  /** The HTTP status codes after which a request is repeated, such as 503. */
  readonly RetryOnStatusCodes?: readonly number[] | null;
  /** The failures after which a request is repeated: `5xx`, `gateway-error`, `reset`, `connect-failure`, `envoy-ratelimited`, `retriable-4xx`, `refused-stream`, and for gRPC `cancelled`, `deadline-exceeded`, `internal`, `resource-exhausted` and `unavailable`. */
  readonly RetryOn?: readonly string[] | null;
  /** The longest time for which a request may transfer no data. A negative duration disables the limit. Default: Envoy's 5 minutes. */
  readonly IdleTimeout?: string;
  /** Changes to the headers of each request, before the proxy forwards it. Values can contain Envoy's variables, such as `%DOWNSTREAM_REMOTE_ADDRESS%`. */
  readonly RequestHeaders?: HTTPHeaderModifiers | null;
  /** Changes to the headers of each response, before the proxy returns it to the caller. */
  readonly ResponseHeaders?: HTTPHeaderModifiers | null;
}

export interface ServiceRouteHTTPMatch {
  /** Matches a request whose path equals this text. Set at most one of `PathExact`, `PathPrefix` and `PathRegex`. */
  readonly PathExact?: string;
  /** Matches a request whose path starts with this text, such as `/admin`. */
  readonly PathPrefix?: string;
  /** Matches a request whose whole path matches this regular expression (RE2). */
  readonly PathRegex?: string;
  /** If true, `PathExact` and `PathPrefix` ignore the difference between upper and lower case. Default: false. */
  readonly CaseInsensitive?: boolean;
  /** Conditions for the headers of a request. A request must meet all of them. */
  readonly Header?: readonly ServiceRouteHTTPMatchHeader[] | null;
  /** Conditions for the query parameters of a request. A request must meet all of them. */
  readonly QueryParam?: readonly ServiceRouteHTTPMatchQueryParam[] | null;
  /** Matches a request with one of these HTTP methods, such as `GET`. Default: all methods. */
  readonly Methods?: readonly string[] | null;
}

export interface ServiceRouteHTTPMatchHeader {
  /** The name of the header that this condition tests. */
  readonly Name: string;
  /** If true, the condition is met by any value, as long as the request has one. */
  readonly Present?: boolean;
  /** The condition is met if the value equals this text. */
  readonly Exact?: string;
  /** The condition is met if the value starts with this text. */
  readonly Prefix?: string;
  /** The condition is met if the value ends with this text. */
  readonly Suffix?: string;
  /** The condition is met if the whole value matches this regular expression (RE2). */
  readonly Regex?: string;
  /** If true, the result of the condition is reversed. Default: false. */
  readonly Invert?: boolean;
}

export interface ServiceRouteHTTPMatchQueryParam {
  /** The name of the query parameter that this condition tests. */
  readonly Name: string;
  /** If true, the condition is met by any value, as long as the request has one. */
  readonly Present?: boolean;
  /** The condition is met if the value equals this text. */
  readonly Exact?: string;
  /** The condition is met if the whole value matches this regular expression (RE2). */
  readonly Regex?: string;
}

export interface ServiceRouteMatch {
  /** The conditions for the path, headers, query and method. A request must meet all of them. */
  readonly HTTP?: ServiceRouteHTTPMatch | null;
}

export interface ServiceRouterConfigEntry {
  /** The kind of the config entry, such as `service-defaults`. It decides which other fields the entry has. Required. */
  readonly Kind: string;
  /** The name of the entry, which is unique within its kind. An entry that configures a service or a gateway has the name of that service or gateway. `proxy-defaults` is always named `global`, and `exported-services` is named `default`. */
  readonly Name: string;
  /** The routes for requests to the service. The first route that matches decides. A request that matches none goes to the service itself. */
  readonly Routes: readonly ServiceRoute[] | null;
  /** Up to 64 pairs of keys and values for your own use. In `service-defaults`, `fail-open` with the value `true` makes lookups return failing instances while the service has no healthy one. */
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** A hash of the entry's content. The servers compute it at each write, and ignore a given value. */
  readonly Hash?: number;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex: number;
}

export interface ServiceSplit {
  /** The share of the requests that this split gets, in percent, in steps of 0.01. The weights of all splits must add up to 100. */
  readonly Weight: number;
  /** The name of the service that gets the requests. Default: the service that this entry is named after. */
  readonly Service?: string;
  /** The name of a subset that the `service-resolver` of the receiving service defines. Default: its `DefaultSubset`, or all instances. */
  readonly ServiceSubset?: string;
  /** Rollcall has no namespaces, so this field must be empty or `default`. */
  readonly Namespace?: string;
  /** Rollcall has no admin partitions, so this field must be empty or `default`. */
  readonly Partition?: string;
  /** Changes to the headers of each request, before the proxy forwards it. Values can contain Envoy's variables, such as `%DOWNSTREAM_REMOTE_ADDRESS%`. */
  readonly RequestHeaders?: HTTPHeaderModifiers | null;
  /** Changes to the headers of each response, before the proxy returns it to the caller. */
  readonly ResponseHeaders?: HTTPHeaderModifiers | null;
}

export interface ServiceSplitterConfigEntry {
  /** The kind of the config entry, such as `service-defaults`. It decides which other fields the entry has. Required. */
  readonly Kind: string;
  /** The name of the entry, which is unique within its kind. An entry that configures a service or a gateway has the name of that service or gateway. `proxy-defaults` is always named `global`, and `exported-services` is named `default`. */
  readonly Name: string;
  /** The destinations among which the requests to the service are divided. At least one is required. */
  readonly Splits: readonly ServiceSplit[] | null;
  /** Up to 64 pairs of keys and values for your own use. In `service-defaults`, `fail-open` with the value `true` makes lookups return failing instances while the service has no healthy one. */
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** A hash of the entry's content. The servers compute it at each write, and ignore a given value. */
  readonly Hash?: number;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex: number;
}

export interface ServiceState {
  /** The name of the service, which all its instances share and by which clients look it up. */
  readonly Name: string;
  /** The role of the instance: empty for an ordinary service, `connect-proxy` for a proxy of the service mesh, or `mesh-gateway`, `ingress-gateway`, `terminating-gateway` or `api-gateway`. */
  readonly Kind?: string;
  /** All tags that at least one instance of the service has. */
  readonly Tags?: readonly string[] | null;
  /** For a proxy, the names of the services that its instances represent. */
  readonly ProxyFor?: readonly string[] | null;
  /** The values of the metadata `external-source` of the instances, which name the tools that registered them. */
  readonly ExternalSources?: readonly string[] | null;
  /** The number of instances with a critical check. The checks of their nodes and sidecar proxies count too. */
  readonly Critical?: number;
  /** The number of instances whose worst check has a warning. */
  readonly Warning?: number;
  /** How many of the critical and warning instances fail only because of a check of their node. */
  readonly ByNode?: number;
  /** The number of instances that are in maintenance mode, or whose node is. */
  readonly Maintenance?: number;
  /** The number of instances whose checks all pass. */
  readonly Passing?: number;
  /** The number of instances that have no check, and whose node has none. */
  readonly Unchecked?: number;
  /** Why the rollout of new settings is rejected or stuck, from the `run-problem` metadata of an instance whose wrapper and agent are running. */
  readonly RolloutProblem?: string;
}

export interface ServiceSummary {
  /** The role of the instance: empty for an ordinary service, `connect-proxy` for a proxy of the service mesh, or `mesh-gateway`, `ingress-gateway`, `terminating-gateway` or `api-gateway`. */
  readonly Kind?: string;
  /** The name of the service, which all its instances share and by which clients look it up. */
  readonly Name: string;
  /** All tags that at least one instance of the service has. */
  readonly Tags: readonly string[] | null;
  /** The names of the nodes on which the instances run. */
  readonly Nodes: readonly string[] | null;
  /** The number of registered instances of the service. */
  readonly InstanceCount: number;
  /** The number of passing checks of the instances, of their nodes and of their proxies. */
  readonly ChecksPassing: number;
  /** The number of checks with a warning among those of the instances, their nodes and their proxies. */
  readonly ChecksWarning: number;
  /** The number of critical checks of the instances, of their nodes and of their proxies. */
  readonly ChecksCritical: number;
  /** The values of the metadata `external-source` of the instances, which name the tools that registered them. */
  readonly ExternalSources: readonly string[] | null;
  /** Details that apply only if the service is a gateway. */
  readonly GatewayConfig: GatewayConfig;
  /** The name of the datacenter in which the instances run. */
  readonly Datacenter: string;
  /** True if the service has proxies, and all of them have the mode `transparent`. */
  readonly TransparentProxy: boolean;
  /** True if the service takes part in the service mesh without a proxy. */
  readonly ConnectNative: boolean;
  /** True if the service has at least one proxy of the service mesh. */
  readonly ConnectedWithProxy: boolean;
  /** True if the service has instances, and a gateway forwards connections to it. */
  readonly ConnectedWithGateway: boolean;
}

export interface ServiceTxnOp {
  /** What to do: `get` reads the record, `set` writes it, and `delete` removes it. `cas` and `delete-cas` write or remove it only if its `ModifyIndex` still equals the given one. */
  readonly Verb?: string;
  /** The name of the node on which the instance is registered. */
  readonly Node?: string;
  /** The service instance to write. To read or delete an instance, its `ID` is enough. */
  readonly Service?: AgentServiceInput;
}

export interface ServiceUsage {
  /** The number of nodes in the catalog of the datacenter. */
  readonly Nodes: number;
  /** The number of different service names in the catalog. */
  readonly Services: number;
  /** The number of all service instances, including proxies and gateways. */
  readonly ServiceInstances: number;
  /** The number of instances in the service mesh, by their kind. `connect-native` counts the services that need no proxy. */
  readonly ConnectServiceInstances: Readonly<Record<string, number>> | null;
  /** The number of instances without proxies, gateways and the service `consul` of the servers. Rollcall bills nothing; the name is Consul's. */
  readonly BillableServiceInstances: number;
}

export interface Session {
  /** The UUID of the session, which the servers choose. Requests name it to acquire locks and to renew the session. */
  readonly ID: string;
  /** A free text that tells people what the session is for. It need not be unique. */
  readonly Name: string;
  /** The node that the session belongs to. The session ends when this node is deregistered. Default: the node of the agent. */
  readonly Node: string;
  /** After the session has ended, no session can acquire its locks for this long, so that the former holder can notice the loss. Default: 15 seconds; at most 60 seconds apply. A number below 1000 counts as seconds. */
  readonly LockDelay: number;
  /** What happens to the locked keys when the session ends: `release` (the default) unlocks them, and `delete` deletes them. */
  readonly Behavior: string;
  /** The session ends unless it is renewed within this time, such as `30s`. The leader waits twice this time before it ends the session. It must be between `session_ttl_min` (10 seconds) and 24 hours. Default: no TTL. */
  readonly TTL: string;
  /** The IDs of checks on the session's node. The session ends when one of them becomes critical or is removed. Default: `serfHealth`, which fails when the node's agent does. An empty list removes this default. */
  readonly NodeChecks: readonly string[] | null;
  /** Checks of service instances on the session's node. The session ends when one of them becomes critical or is removed. */
  readonly ServiceChecks: readonly ServiceCheck[] | null;
  /** An older form of `NodeChecks`: the IDs of further checks that the session depends on. An empty list also removes the default `serfHealth`. */
  readonly Checks?: readonly string[] | null;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex: number;
}

export interface SessionCreateResponse {
  /** The UUID of the new session, with which the client acquires locks and renews the session. */
  readonly ID: string;
}

export interface SessionInput {
  /** The UUID of the session, which the servers choose. Requests name it to acquire locks and to renew the session. */
  readonly ID?: string;
  /** A free text that tells people what the session is for. It need not be unique. */
  readonly Name?: string;
  /** The node that the session belongs to. The session ends when this node is deregistered. Default: the node of the agent. */
  readonly Node?: string;
  /** After the session has ended, no session can acquire its locks for this long, so that the former holder can notice the loss. Default: 15 seconds; at most 60 seconds apply. A number below 1000 counts as seconds. */
  readonly LockDelay?: number | string;
  /** What happens to the locked keys when the session ends: `release` (the default) unlocks them, and `delete` deletes them. */
  readonly Behavior?: string;
  /** The session ends unless it is renewed within this time, such as `30s`. The leader waits twice this time before it ends the session. It must be between `session_ttl_min` (10 seconds) and 24 hours. Default: no TTL. */
  readonly TTL?: string;
  /** The IDs of checks on the session's node. The session ends when one of them becomes critical or is removed. Default: `serfHealth`, which fails when the node's agent does. An empty list removes this default. */
  readonly NodeChecks?: readonly string[];
  /** Checks of service instances on the session's node. The session ends when one of them becomes critical or is removed. */
  readonly ServiceChecks?: readonly ServiceCheckInput[];
  /** An older form of `NodeChecks`: the IDs of further checks that the session depends on. An empty list also removes the default `serfHealth`. */
  readonly Checks?: readonly string[];
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex?: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex?: number;
}

export interface SidecarConnect {
  /** Must be false, because a proxy cannot be a native service of the mesh. */
  readonly Native?: boolean;
  /** Must be absent, because a sidecar cannot have a sidecar of its own. */
  readonly SidecarService?: unknown;
}

export interface SidecarService {
  /** The role of the instance: empty for an ordinary service, `connect-proxy` for a proxy of the service mesh, or `mesh-gateway`, `ingress-gateway`, `terminating-gateway` or `api-gateway`. */
  readonly Kind?: string;
  /** The ID of the service instance, which is unique on its node. Default: the name of the service. */
  readonly ID?: string;
  /** The name of the service, which all its instances share and by which clients look it up. Required. Use only letters, digits and `-`, so that DNS can find it. */
  readonly Name?: string;
  /** Labels of the instance, such as `primary` or `v2`. Clients select instances by them, with the parameter `tag` or the DNS name `TAG.NAME.service.consul`. */
  readonly Tags?: readonly string[];
  /** The IP address or host name at which clients reach the instance. If it is empty, clients use the address of the node. */
  readonly Address?: string;
  /** Further addresses of the instance, by a tag such as `wan` or `lan_ipv6`. With `translate_wan_addrs`, clients in other datacenters get the `wan` address. */
  readonly TaggedAddresses?: Readonly<Record<string, ServiceAddressInput>>;
  /** Pairs of keys and values that describe the instance, such as its version. There can be 64 pairs. A key has up to 128 letters, digits, `-` and `_`, and a value up to 512 bytes. */
  readonly Meta?: Readonly<Record<string, string>>;
  /** The port on which the instance listens. If the instance has `Ports`, this is the number of its default port. */
  readonly Port?: number;
  /** The named ports of an instance that listens on several. Exactly one of them is the default port. */
  readonly Ports?: readonly ServicePortInput[];
  /** The path of the Unix socket on which the instance listens, in place of an address and a port. */
  readonly SocketPath?: string;
  /** One health check of the instance, which the agent runs. */
  readonly Check?: CheckDefinition;
  /** Several health checks of the instance, in addition to `Check`. The worst status among them is the health of the instance. */
  readonly Checks?: readonly CheckDefinition[];
  /** The weights that DNS SRV records give the instance, so that clients can send it a larger or smaller share of the requests. Default: 1 for both. */
  readonly Weights?: WeightsInput;
  /** The ACL token with which the agent writes the instance to the catalog. It needs `service:write` for the name of the service. In a registration over HTTP, a token that the request sends takes precedence. */
  readonly Token?: string;
  /** If true, other programs may change the tags of the instance in the catalog, and its agent adopts them. If false (the default), the agent restores its own tags. */
  readonly EnableTagOverride?: boolean;
  /** The settings of a proxy or gateway of the service mesh. Ordinary services do not need them. */
  readonly Proxy?: ConnectProxyConfigInput;
  /** The region and zone in which the instance runs. They are only stored and returned. */
  readonly Locality?: LocalityInput;
  /** The role of the service among AI workloads, with its settings. It is only stored and returned. */
  readonly AI?: Readonly<Record<string, unknown>>;
  /** A sidecar is a proxy, so it can neither be native nor have a sidecar. Leave this block out. */
  readonly Connect?: SidecarConnect;
}

export interface SourceIntention {
  /** The name of the service that opens the connections, or `*` for all services. */
  readonly Name: string;
  /** Decides about all connections from the source: `allow` or `deny`. Set either this field or `Permissions`. */
  readonly Action?: string;
  /** Rules for single HTTP requests, in place of `Action`. The first rule that matches a request decides. If none matches, the default policy for intentions decides. */
  readonly Permissions?: readonly IntentionPermission[] | null;
  /** The rank of the intention, which the servers compute: exact names rank higher than `*`. If several intentions apply to a connection, the one with the highest number decides. */
  readonly Precedence: number;
  /** The UUID of an intention that was created through the older API with IDs. A write of the whole entry removes it. */
  readonly LegacyID?: string;
  /** The kind of the source. It is always `consul`, which stands for a service in the catalog. */
  readonly Type: string;
  /** A free text that tells people why the intention exists. */
  readonly Description?: string;
  /** The metadata of an intention that was created through the older API with IDs. */
  readonly LegacyMeta?: Readonly<Record<string, string>> | null;
  /** The time at which the intention was created through the older API with IDs. */
  readonly LegacyCreateTime?: string | null;
  /** The time at which the intention was last changed through the older API with IDs. */
  readonly LegacyUpdateTime?: string | null;
  /** The name of the peer (another cluster) in which the calling service runs. It is absent for a service of this cluster. */
  readonly Peer?: string;
  /** Rollcall has no sameness groups, so this field must be empty. */
  readonly SamenessGroup?: string;
}

export interface StateChange {
  /** The Raft index of the request that made the change. All changes of one request have the same index. */
  readonly Index: number;
  /** The time of the request, or null if the server does not know it. */
  readonly Time: string | null;
  /** What has changed: `node`, `service`, `check`, `key`, `session`, `leader`, `snapshot`, `config-entry`, `intention` or `acl`. */
  readonly Kind: string;
  /** What happened: `created`, `changed` or `deleted`; `elected` for a leader, and `restored` for a snapshot. */
  readonly Action: string;
  /** The name of the changed record, as `KIND/NAME` for config entries and ACL records. If the row stands for several changes, it is the common prefix of their names. */
  readonly Name: string;
  /** The ID of the changed policy, role or binding rule. */
  readonly ID?: string;
  /** The name of the node that the changed record belongs to. */
  readonly Node?: string;
  /** The name of the service that the changed instance or check belongs to. */
  readonly Service?: string;
  /** The ID of the changed instance, or of the instance that the changed check tests. */
  readonly ServiceID?: string;
  /** The ID of the check that has changed. */
  readonly CheckID?: string;
  /** The status that a check had before the change, or that an instance had when it was deleted. */
  readonly Before?: string;
  /** The status of a check after the change, or of an instance when it was created. */
  readonly Status?: string;
  /** The start of the output or notes of a check. For intentions, it lists the sources that have changed. */
  readonly Output?: string;
  /** The number of changes that this row stands for. It is absent for a single change. */
  readonly Count?: number;
  /** True if a recursive delete removed the key, or the keys, of this row. */
  readonly IsRecursive?: boolean;
  /** The author of the change. The field is absent if the author is not known, or if the caller may not see the author. */
  readonly Author?: ChangeAuthor | null;
  /** The value of the record before the change. It is present only with the parameter `values`. */
  readonly Previous?: PreviousValue | null;
  /** Why `Previous` is absent: `permission` if the caller may not write the record, or `not-kept` if the history does not have the value. */
  readonly Withheld?: string;
}

export interface Status {
  /** The results of the leader's checks of this entry, one for each aspect. */
  readonly Conditions: readonly Condition[] | null;
}

export interface StorageUsage {
  /** The estimated memory that the data of the cluster takes on the leader, in bytes. */
  readonly SizeBytes: number;
  /** The size of the data, in bytes, beyond which the leader refuses to add more. `limits.storage_max_bytes` sets it. */
  readonly QuotaBytes: number;
}

export interface TCPRouteConfigEntry {
  /** The kind of the config entry, such as `service-defaults`. It decides which other fields the entry has. Required. */
  readonly Kind: string;
  /** The name of the entry, which is unique within its kind. An entry that configures a service or a gateway has the name of that service or gateway. `proxy-defaults` is always named `global`, and `exported-services` is named `default`. */
  readonly Name: string;
  /** The API gateways, or single listeners of them, to which the route attaches. */
  readonly Parents: readonly ResourceReference[] | null;
  /** The service that gets the connections. The list can have only one. */
  readonly Services: readonly TCPService[] | null;
  /** Says whether the entry was accepted and is in use, and why not. The leader sets it, and a write does not change it. */
  readonly Status: Status;
  /** Up to 64 pairs of keys and values for your own use. In `service-defaults`, `fail-open` with the value `true` makes lookups return failing instances while the service has no healthy one. */
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** A hash of the entry's content. The servers compute it at each write, and ignore a given value. */
  readonly Hash?: number;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex: number;
}

export interface TCPService {
  /** The name of the service in the mesh that gets the traffic. */
  readonly Name: string;
  /** Gives the gateway a certificate from an SDS server for the clients of this service. */
  readonly TLS?: GatewayServiceTLSConfig | null;
  /** Limits for the connections and requests that the gateway sends to this service. */
  readonly Limits?: APIGatewayLimits | null;
}

export interface TableSummary {
  /** The name of the table, such as `nodes`. */
  readonly Name: string;
  /** The number of records in the table. */
  readonly Records: number;
  /** A hash of all records of the table. Servers with equal data have equal hashes. */
  readonly Hash: string;
}

export interface TerminatingGatewayConfigEntry {
  /** The kind of the config entry, such as `service-defaults`. It decides which other fields the entry has. Required. */
  readonly Kind: string;
  /** The name of the entry, which is unique within its kind. An entry that configures a service or a gateway has the name of that service or gateway. `proxy-defaults` is always named `global`, and `exported-services` is named `default`. */
  readonly Name: string;
  /** The services outside the mesh that the services of the mesh reach through this gateway. */
  readonly Services: readonly LinkedService[] | null;
  /** Up to 64 pairs of keys and values for your own use. In `service-defaults`, `fail-open` with the value `true` makes lookups return failing instances while the service has no healthy one. */
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** A hash of the entry's content. The servers compute it at each write, and ignore a given value. */
  readonly Hash?: number;
  /** The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it. */
  readonly CreateIndex: number;
  /** The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record. */
  readonly ModifyIndex: number;
}

export interface TestDelivery {
  /** The name of the receiver in the configuration. */
  readonly Name: string;
  /** The HTTP status of the response, or 0 if there was none. */
  readonly StatusCode: number;
  /** The reason why the delivery has failed. It is empty after a success. */
  readonly Error: string;
}

export interface TimeoutFilter {
  /** The longest time for a request and its whole response, including retries. A negative duration disables the limit. Default: `RequestTimeout` of the `service-resolver`, or Envoy's 15 seconds. */
  readonly RequestTimeout: number;
  /** The longest time for which a request may transfer no data. A negative duration disables the limit. Default: Envoy's 5 minutes. */
  readonly IdleTimeout: number;
}

export interface Top {
  /** The length of the recording, in milliseconds. All counts are sums for this time. */
  readonly DurationMs: number;
  /** The 50 groups of calls that caused the most load, the heaviest first. One call weighs as much as 4,096 bytes of replies. */
  readonly Rows: readonly TopRow[] | null;
  /** The sums of all recorded calls, including those that have no row, but not those of `BetweenServers`. */
  readonly Total: TopCounts;
  /** The sums of the calls that servers made to each other, such as forwarded requests. They are in no row. */
  readonly BetweenServers: TopCounts;
  /** The largest number of calls that a row can lack, because the recording tracks a limited number of groups. The totals are exact. */
  readonly MaxMissedCalls: number;
  /** The names of the agents whose calls were recorded. */
  readonly Agents: readonly string[] | null;
  /** The servers that did not record, by name, each with the reason. */
  readonly Missing: Readonly<Record<string, string>> | null;
}

export interface TopCounts {
  /** The number of replies during the recording, including errors and the events of streams. */
  readonly Calls: number;
  /** How many of the `Calls` were replies to blocking queries, or events of streams. */
  readonly Blocking: number;
  /** The total size of the replies, in bytes. */
  readonly Bytes: number;
  /** The number of calls that failed. A read of a record that does not exist is not an error. */
  readonly Errors: number;
}

export interface TopRow {
  /** What the calls of this row have in common: their source address, token, method or subject, as the parameter `by` selects. */
  readonly Name: string;
  /** The node name of a source address, or the description of a token. It is empty if that is not known. */
  readonly Description: string;
  /** The number of replies during the recording, including errors and the events of streams. */
  readonly Calls: number;
  /** How many of the `Calls` were replies to blocking queries, or events of streams. */
  readonly Blocking: number;
  /** The total size of the replies, in bytes. */
  readonly Bytes: number;
  /** The number of calls that failed. A read of a record that does not exist is not an error. */
  readonly Errors: number;
}

export interface TransparentProxyConfig {
  /** The port on which the proxy receives the redirected outgoing connections of its service. Default: 15001. */
  readonly OutboundListenerPort?: number;
  /** If true, transparent proxies can reach a single instance of this service at its own IP address, and not only at the virtual IP of the service. Default: false. */
  readonly DialedDirectly?: boolean;
}

export interface TransparentProxyConfigInput {
  /** The port on which the proxy receives the redirected outgoing connections of its service. Default: 15001. */
  readonly OutboundListenerPort?: number;
  /** If true, transparent proxies can reach a single instance of this service at its own IP address, and not only at the virtual IP of the service. Default: false. */
  readonly DialedDirectly?: boolean;
}

export interface TransparentProxyMeshConfig {
  /** If true, transparent proxies close connections to addresses outside the mesh. By default, they pass such connections on unchanged. */
  readonly MeshDestinationsOnly: boolean;
}

export interface Troubleshooting {
  /** Says whether the source can reach the destination: `passed`, `failed`, `partial` (only some requests pass) or `unknown` (cannot be checked). */
  readonly Status: string;
  /** The name of the first step that has this status. It is empty if all steps have passed. */
  readonly Step: string;
  /** The answer for people, in one sentence. */
  readonly Summary: string;
  /** The examined steps, in the order in which a request passes them. Outside the mesh, there are no `certificate`, `intention` and `route` steps. */
  readonly Steps: readonly TroubleshootingStep[] | null;
}

export interface TroubleshootingFinding {
  /** The result of this finding: `passed`, `failed`, `partial` (only some requests pass) or `unknown` (cannot be checked). */
  readonly Status: string;
  /** A sentence for people that says what was found. */
  readonly Text: string;
  /** What to do about the finding. Commands and settings are between backticks. */
  readonly Advice: string;
}

export interface TroubleshootingStep {
  /** The part of a request's way that this step examines: `registration`, `sidecar`, `certificate`, `intention`, `route` or `instances`. */
  readonly Name: string;
  /** The worst status among the findings of this step, or `skipped` if an earlier step has failed. */
  readonly Status: string;
  /** The facts that this step has found, each with its own status. */
  readonly Findings: readonly TroubleshootingFinding[] | null;
}

export interface TxnError {
  /** The position of the failed operation in the request, counted from 0. */
  readonly OpIndex: number;
  /** The reason why the operation failed. */
  readonly What: string;
}

export interface TxnReadResponse {
  /** The records that the operations returned, in their order. Deletes return nothing, and `get-tree` returns one result for each key. It is null if the transaction failed. */
  readonly Results: readonly TxnResult[] | null;
  /** The operations that failed. If there is one, the transaction has changed nothing. It is null after a success. */
  readonly Errors: readonly TxnError[] | null;
  /** The Raft index of the result, like the header `X-Consul-Index`. */
  readonly Index: number;
  /** The time since the answering server last had contact with the leader, in nanoseconds. It is 0 on the leader. */
  readonly LastContact: number;
  /** True if the answering server knows a leader. Otherwise the result can be outdated. */
  readonly KnownLeader: boolean;
  /** The consistency mode of the read: `leader`, `stale` or `consistent`. It is empty if the endpoint does not report one. */
  readonly ConsistencyLevel: string;
  /** Always false. The field exists for clients that expect it. */
  readonly NotModified: boolean;
  /** Always 0. The field exists for clients that expect it. */
  readonly Backend: number;
  /** True if records were left out because the token may not read them. */
  readonly ResultsFilteredByACLs: boolean;
}

export interface TxnResponse {
  /** The records that the operations returned, in their order. Deletes return nothing, and `get-tree` returns one result for each key. It is null if the transaction failed. */
  readonly Results: readonly TxnResult[] | null;
  /** The operations that failed. If there is one, the transaction has changed nothing. It is null after a success. */
  readonly Errors: readonly TxnError[] | null;
}

export interface TxnResult {
  /** The key that a KV operation read or wrote. The result of a write has no value. */
  readonly KV?: DirEntry | null;
  /** The node that a node operation read or wrote. */
  readonly Node?: Node | null;
  /** The service instance that a service operation read or wrote. */
  readonly Service?: NodeService | null;
  /** The check that a check operation read or wrote. */
  readonly Check?: HealthCheck | null;
}

export interface URLRewrite {
  /** The text that replaces the matched prefix of the path. */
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
  /** The name of the service, or of the prepared query, to which the proxy forwards the connections. Required. */
  readonly DestinationName: string;
  /** The datacenter in which the proxy looks for instances of the destination. Default: the proxy's own datacenter. */
  readonly Datacenter: string;
  /** The IP address on which the proxy listens for connections to this upstream. Default: `127.0.0.1`. */
  readonly LocalBindAddress?: string;
  /** The local port to which the service connects to reach this upstream. Either this field or `LocalBindSocketPath` is required. */
  readonly LocalBindPort?: number;
  /** Further settings of the proxy for this upstream, such as `protocol`, `connect_timeout_ms`, `limits` and `passive_health_check`. The reference of proxy settings explains each key. */
  readonly Config?: Readonly<Record<string, unknown>> | null;
  /** Says whether connections to other datacenters and peers pass through mesh gateways. */
  readonly MeshGateway: MeshGatewayConfig;
  /** The name of the peer (another cluster) that exports the destination. It cannot be combined with `Datacenter`. */
  readonly DestinationPeer?: string;
  /** Named ports are not supported in the mesh. The field is stored, but a proxy that has it gets no configuration. */
  readonly DestinationPort?: string;
  /** Rollcall has no admin partitions, so this field must be empty or `default`. */
  readonly DestinationPartition?: string;
  /** The path of a Unix socket on which the proxy listens for this upstream, in place of `LocalBindPort`. */
  readonly LocalBindSocketPath?: string;
  /** The file mode of `LocalBindSocketPath` as an octal number, such as `0600`. */
  readonly LocalBindSocketMode?: string;
  /** True if the upstream comes from a config entry, and not from the registration of the proxy. Do not set it yourself. */
  readonly CentrallyConfigured?: boolean;
}

export interface UpstreamConfig {
  /** The name of the upstream service to which these settings apply. Required in `Overrides`, and not allowed in `Defaults`. */
  readonly Name?: string;
  /** The name of the peer that exports the upstream service. It is empty for a service of this cluster. */
  readonly Peer: string;
  /** The protocol with which the proxy speaks to the upstream: `tcp`, `http`, `http2` or `grpc`. Default: the protocol of the upstream service. */
  readonly Protocol?: string;
  /** The longest time to open a connection to an instance of the upstream, in milliseconds. Default: `ConnectTimeout` of its `service-resolver`, or 5000. */
  readonly ConnectTimeoutMs?: number;
  /** Says whether connections to other datacenters and peers pass through mesh gateways. */
  readonly MeshGateway: MeshGatewayConfig;
  /** Limits for the connections and requests that each proxy sends to the upstream. */
  readonly Limits?: UpstreamLimits | null;
  /** Says when a proxy stops using an instance for a while, because requests to that instance have failed. */
  readonly PassiveHealthCheck?: PassiveHealthCheck | null;
  /** With `exact_balance`, Envoy spreads the connections to this upstream evenly over its threads. Default: the operating system distributes them. */
  readonly BalanceOutboundConnections?: string;
  /** A complete listener of Envoy, as JSON text, that replaces the generated listener for this upstream. Setting it needs `mesh:write`. */
  readonly EnvoyListenerJSON?: string;
  /** A complete cluster of Envoy, as JSON text, that replaces the generated cluster for this upstream. Setting it needs `mesh:write`. */
  readonly EnvoyClusterJSON?: string;
}

export interface UpstreamConfiguration {
  /** Settings for single upstreams, each selected by its `Name`. They take precedence over `Defaults`. */
  readonly Overrides?: readonly UpstreamConfig[] | null;
  /** The settings for all upstreams of the service. */
  readonly Defaults?: UpstreamConfig | null;
}

export interface UpstreamInput {
  /** What `DestinationName` refers to: `service` (the default) or `prepared_query`. */
  readonly DestinationType?: string;
  /** Rollcall has no namespaces, so this field must be empty or `default`. */
  readonly DestinationNamespace?: string;
  /** The name of the service, or of the prepared query, to which the proxy forwards the connections. Required. */
  readonly DestinationName?: string;
  /** The datacenter in which the proxy looks for instances of the destination. Default: the proxy's own datacenter. */
  readonly Datacenter?: string;
  /** The IP address on which the proxy listens for connections to this upstream. Default: `127.0.0.1`. */
  readonly LocalBindAddress?: string;
  /** The local port to which the service connects to reach this upstream. Either this field or `LocalBindSocketPath` is required. */
  readonly LocalBindPort?: number;
  /** Further settings of the proxy for this upstream, such as `protocol`, `connect_timeout_ms`, `limits` and `passive_health_check`. The reference of proxy settings explains each key. */
  readonly Config?: Readonly<Record<string, unknown>>;
  /** Says whether connections to other datacenters and peers pass through mesh gateways. */
  readonly MeshGateway?: MeshGatewayConfigInput;
  /** The name of the peer (another cluster) that exports the destination. It cannot be combined with `Datacenter`. */
  readonly DestinationPeer?: string;
  /** Named ports are not supported in the mesh. The field is stored, but a proxy that has it gets no configuration. */
  readonly DestinationPort?: string;
  /** Rollcall has no admin partitions, so this field must be empty or `default`. */
  readonly DestinationPartition?: string;
  /** The path of a Unix socket on which the proxy listens for this upstream, in place of `LocalBindPort`. */
  readonly LocalBindSocketPath?: string;
  /** The file mode of `LocalBindSocketPath` as an octal number, such as `0600`. */
  readonly LocalBindSocketMode?: string;
  /** True if the upstream comes from a config entry, and not from the registration of the proxy. Do not set it yourself. */
  readonly CentrallyConfigured?: boolean;
}

export interface UpstreamLimits {
  /** The largest number of connections that one proxy opens to the instances of the destination. Default: Envoy's limit, 1024. */
  readonly MaxConnections?: number | null;
  /** The largest number of HTTP requests that wait in one proxy for a connection to the destination. Further requests fail. Default: Envoy's limit, 1024. */
  readonly MaxPendingRequests?: number | null;
  /** The largest number of HTTP requests that one proxy has in progress at the destination. Further requests fail. Default: Envoy's limit, 1024. */
  readonly MaxConcurrentRequests?: number | null;
}

export interface Usage {
  /** The numbers of nodes, services and instances, by the name of the datacenter. */
  readonly Usage: Readonly<Record<string, ServiceUsage>> | null;
  /** The Raft index of the result, like the header `X-Consul-Index`. */
  readonly Index: number;
  /** The time since the answering server last had contact with the leader, in nanoseconds. It is 0 on the leader. */
  readonly LastContact: number;
  /** True if the answering server knows a leader. Otherwise the result can be outdated. */
  readonly KnownLeader: boolean;
  /** The consistency mode of the read: `leader`, `stale` or `consistent`. It is empty if the endpoint does not report one. */
  readonly ConsistencyLevel: string;
  /** Always false. The field exists for clients that expect it. */
  readonly NotModified: boolean;
  /** Always 0. The field exists for clients that expect it. */
  readonly Backend: number;
  /** True if records were left out because the token may not read them. */
  readonly ResultsFilteredByACLs: boolean;
}

export interface UsageEdge {
  /** `service` if the servers can tell which service made the lookups, because their token has the identity of exactly one service, or their node runs exactly one service. It is `node` if the servers cannot tell, or if your token may not read these records. */
  readonly FromKind: string;
  /** The name of the service or node that made the lookups. A node has the form of the field `Node` of a use, so it can also be an IP address or `(hidden)`. */
  readonly From: string;
  /** The name of the service that was looked up. */
  readonly To: string;
  /** The time of the last lookup, to the minute. */
  readonly LastUse: string;
  /** True if the caller waits for changes right now, with a blocking query or a subscription. */
  readonly IsWatching: boolean;
  /** On how many days (UTC) of the period there was at least one lookup. It is at most `PeriodDays`. */
  readonly DaysUsed: number;
}

export interface UsageReport {
  /** Says whether records are in use. A report on one service, key, token or policy has one verdict, `/v1/usage/list` has a verdict for each record, and `/v1/usage/graph` has none. */
  readonly Verdicts: readonly UsageVerdict[] | null;
  /** The nodes and tokens that have used the service, key, token or policy during the period, with the latest use first. One item sums up the calls with the same node, token and name. It is empty for `/v1/usage/list` and `/v1/usage/graph`. */
  readonly Uses: readonly Use[] | null;
  /** For `/v1/usage/graph`, one item for each pair of a caller and a service that it has looked up during the period. It is empty for the other endpoints. */
  readonly Edges: readonly UsageEdge[] | null;
  /** The time of the report, by the clock of the server. The period that `since` selects ends at this time. */
  readonly Now: string;
  /** The length of the period that `since` selects, in days, rounded up. */
  readonly PeriodDays: number;
  /** The time at which the first server began to record uses. Earlier uses are not known. */
  readonly RecordedSince: string;
  /** The names of the servers that have contributed their records to this report. A name is `(hidden)` if your token lacks `node:read` for it. */
  readonly Servers: readonly string[] | null;
  /** The number of servers in the datacenter. If `Servers` has fewer names, the records of the other servers are missing. */
  readonly ServerCount: number;
  /** Sentences that say why uses during the period may be missing, for example because a server did not answer. Unless this list is empty, no verdict is `unused`. */
  readonly Gaps: readonly string[] | null;
}

export interface UsageVerdict {
  /** The kind of record that the verdict is about: `service`, `key`, `token` or `policy`. */
  readonly Kind: string;
  /** The name of a service, the accessor ID of a token, the ID of a policy, or the first two segments of keys, such as `app/config/`. The servers record the uses of all keys with the same first two segments together. */
  readonly Name: string;
  /** The description of the token, or the name of the policy. It is empty for services and keys. */
  readonly Description: string;
  /** `used` if the servers have recorded a use during the period. Without such a use, it is `unused` if the servers cannot have missed one, and otherwise `unknown`. */
  readonly Verdict: string;
  /** A sentence that says why the verdict is `unknown`. It is empty for the other verdicts. */
  readonly Reason: string;
  /** The time of the last recorded use, to the minute. It can be before the period. It is null if the servers have recorded no use. */
  readonly LastUse: string | null;
  /** The node from which the last use came, in the form of the field `Node` of a use. It is empty if the servers have recorded no use. */
  readonly LastNode: string;
}

export interface Use {
  /** What the calls were about: a `service`, a `key` or a prepared `query`. It is empty for all other calls, and if `Name` is hidden. */
  readonly Kind: string;
  /** The name of the service or prepared query, or the first two segments of the keys, such as `app/config/`. It is `(others)` if a server has merged several names to save memory, and `(hidden)` if your token may not read the record. */
  readonly Name: string;
  /** True if the calls were about all keys that start with `Name`, as a read with `?recurse` is. */
  readonly IsPrefix: boolean;
  /** The node whose agent sent the calls, or the IP address of the sender if no single agent has that address. It is `(many)` if a server has merged several nodes to save memory, `(unknown)` if no server has recorded the node, and `(hidden)` if your token lacks `node:read` for it. */
  readonly Node: string;
  /** The accessor ID of the token with which the calls were made. It is empty if ACLs are disabled, `(many)` if a server has merged the uses of several deleted tokens, and `(hidden)` if your token lacks `acl:read`. */
  readonly AccessorID: string;
  /** The description of the token in `AccessorID`, or `(deleted)` if that token no longer exists. It is empty if `AccessorID` names no single token. */
  readonly TokenDescription: string;
  /** `DNS` if the server has recognized the last call as a DNS query, and otherwise `API`. */
  readonly Via: string;
  /** The time of the last of these calls, to the minute. */
  readonly LastUse: string;
  /** True if the caller waits for changes right now, with a blocking query or a subscription. */
  readonly IsWatching: boolean;
  /** On how many days (UTC) of the period there was at least one such call. It is at most `PeriodDays`. */
  readonly DaysUsed: number;
}

export interface UserEvent {
  /** The UUID of the event, which the sending agent chooses. */
  readonly ID: string;
  /** The name that the sender gave the event, such as `deploy`. Watches select events by it. */
  readonly Name: string;
  /** The data that the sender attached to the event, in Base64. It is null if there is none. */
  readonly Payload: string | null;
  /** A regular expression. If it is set, only agents whose node name matches accept the event. */
  readonly NodeFilter: string;
  /** A regular expression. If it is set, only agents with a service whose name or ID matches accept the event. */
  readonly ServiceFilter: string;
  /** A regular expression. If it is set, the service of `ServiceFilter` must also have a tag that matches. */
  readonly TagFilter: string;
  /** The version of the event's format, which is always 1. */
  readonly Version: number;
  /** The Lamport time of the event: a counter that orders the events of the cluster. It is 0 in the response to the sender. */
  readonly LTime: number;
}

export interface Verification {
  /** The Raft index at which the summaries in `Tables` were computed. */
  readonly Index: number;
  /** A summary of each table of the cluster's data. */
  readonly Tables: readonly TableSummary[] | null;
  /** The result of the comparison for each server. */
  readonly Servers: readonly ReplicaResult[] | null;
}

export interface VersionInfo {
  /** Always empty. In Consul, it is the commit from which the program was built. */
  readonly SHA: string;
  /** The build date that the agent reports to clients, in the format of RFC 3339. */
  readonly BuildDate: string;
  /** The release of Consul whose API the agent follows. This is not the version of Rollcall. */
  readonly HumanVersion: string;
  /** Always empty, because Rollcall has no build for the FIPS 140 standard. */
  readonly FIPS: string;
}

export interface Weights {
  /** The weight of the instance while all its checks pass, from 1 to 65535. */
  readonly Passing: number;
  /** The weight of the instance while one of its checks, or one of its node, has a warning, from 0 to 65535. */
  readonly Warning: number;
}

export interface WeightsInput {
  /** The weight of the instance while all its checks pass, from 1 to 65535. */
  readonly Passing?: number;
  /** The weight of the instance while one of its checks, or one of its node, has a warning, from 0 to 65535. */
  readonly Warning?: number;
}
