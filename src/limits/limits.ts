/**
 * The table of all limits that a user can notice and that Consul does not have. docs/reference/limits.md is generated from it.
 * The limits of protocols and of Consul are beside their codecs. Model: TigerBeetle's `src/constants.zig`.
 */
import type { ErrorCode } from "../errors/index.ts";
import { HASHED_MAX_CHARS, INTEGER_KEYS_MAX } from "../msgpack/index.ts";

export interface Limit {
  /** A text describes a value that follows from the machine or the configuration. */
  readonly value: number | string;
  readonly unit: string;
  /** Decides the status: too large is 413, too busy is 429 or 503, full is 507. */
  readonly code: Extract<
    ErrorCode,
    "request/too-large" | "request/rate-limited" | "request/overloaded" | "storage/full"
  >;
  /** The configuration key that sets the value. */
  readonly key?: string;
  /** The subject of the limit, and why it exists. */
  readonly reason: string;
}

const MIB = 1024 * 1024;
/** Followers refuse messages of more than 65 MiB, and a long entry delays all others. */
const COMMAND_BYTES = 8 * MIB;

/** The names are the values of the label `limit` of the counter `limits.exceeded`. */
export const LIMITS = {
  // Requests and replies.
  request_size: {
    value: 2 * COMMAND_BYTES,
    unit: "bytes",
    code: "request/too-large",
    reason: "The body of an HTTP request, and the arguments of a write on port 8300.",
  },
  command_size: {
    value: COMMAND_BYTES,
    unit: "bytes",
    code: "request/too-large",
    reason:
      "One write in the Raft log, except that of a key. The names and tags of a service count once more for each check in the same write.",
  },
  query_size: {
    value: MIB,
    unit: "bytes",
    code: "request/too-large",
    reason:
      "The arguments of a read on port 8300. Servers copy them into the keys of their caches. A request to authorize can have a quarter.",
  },
  request_values: {
    value: 262_144,
    unit: "values",
    code: "request/too-large",
    reason: "All values in one request. One list can have an eighth of them.",
  },
  map_keys: {
    value: INTEGER_KEYS_MAX,
    unit: "keys",
    code: "request/too-large",
    reason:
      "One map in a request, and all keys of a request that are integers. Large maps are slow in V8.",
  },
  name_length: {
    value: HASHED_MAX_CHARS,
    unit: "characters",
    code: "request/too-large",
    reason:
      "Each name, ID, tag and address in a request, the keys of its maps, and new keys of the KV store. Longer texts collide in hash tables.",
  },
  txn_trees: {
    value: 4,
    unit: "operations",
    code: "request/too-large",
    reason: "The `get-tree` operations of one transaction that read the same key.",
  },
  waiting_requests: {
    value: 128,
    unit: "requests",
    code: "request/overloaded",
    reason:
      "Logins that wait for one identity provider, and summaries of the catalog that wait for their turn. Both need no permission.",
  },
  top_recordings: {
    value: 2,
    unit: "recordings",
    code: "request/rate-limited",
    reason:
      "Requests of `rollcall top` that run on one agent at a time. Each slows down all calls.",
  },
  reply_size: {
    value: 256 * MIB,
    unit: "bytes",
    code: "request/too-large",
    reason:
      "One reply of a server to another agent. A JSON response can have twice as much, and an event of a watch half. Read less at once, for example with a filter.",
  },

  // Work that cannot yield.
  filter_work: {
    value: 10_000_000,
    unit: "steps",
    code: "request/too-large",
    reason:
      "Operators and steps of regular expressions that a filter applies to all records: about 200 ms. An expression can have 65,536 characters.",
  },
  acl_rules_size: {
    value: 2 * MIB,
    unit: "characters",
    code: "request/too-large",
    reason:
      "The rules of all policies of a token, which are parsed at its first use. An identity counts as 100.",
  },
  query_template_size: {
    value: 16_384,
    unit: "characters",
    code: "request/too-large",
    reason:
      "Texts with expressions in a prepared query template, which each lookup evaluates. Their results can have 64 times as many.",
  },

  // Storage.
  storage: {
    value: "a quarter of the memory limit",
    unit: "bytes",
    code: "storage/full",
    key: "limits.storage_max_bytes",
    reason:
      "Estimated memory of all data of the servers. Plain keys and imports stop at 90 %; [the rest is a reserve](../reference/storage-quota.md#the-reserve) for locks, the catalog and ACLs.",
  },

  // Memory and connections. The budget is a quarter of the memory limit by default; caches get the rest of it.
  memory_requests: {
    value: "30 % of the memory budget",
    unit: "bytes",
    code: "request/overloaded",
    key: "limits.memory_max_bytes",
    reason:
      "Connections, streams, TLS handshakes and requests in progress. In a full pool, the address with the most bytes loses its largest request or connection.",
  },
  memory_replies: {
    value: "22 % of the memory budget",
    unit: "bytes",
    code: "request/overloaded",
    key: "limits.memory_max_bytes",
    reason:
      "Large results and responses that wait to be encoded or read, the results of `/v1/watch`, and feeds. Blocking queries replace a feed that does not fit. One HTTP or RPC reply of any size fits; one gRPC message must fit into the pool.",
  },
  memory_mesh: {
    value: "20 % of the memory budget",
    unit: "bytes",
    code: "request/overloaded",
    key: "limits.memory_max_bytes",
    reason: "The settings and configurations of the proxies of an agent.",
  },
  memory_local: {
    value: "8 % of the memory budget",
    unit: "bytes",
    code: "storage/full",
    key: "limits.memory_max_bytes",
    reason:
      "The services and checks that are registered with an agent. Those of its configuration and data directory are never refused.",
  },
  memory_raft: {
    value: "2 % of the memory budget, and 160 MiB at least",
    unit: "bytes",
    code: "request/overloaded",
    key: "limits.memory_max_bytes",
    reason:
      "Incomplete Raft messages from the addresses of servers. Other clients cannot use this pool.",
  },
  http_connections: {
    value: "200 by default",
    unit: "connections",
    code: "request/rate-limited",
    key: "limits.http_max_conns_per_client",
    reason:
      "HTTP connections from one address. Consul has the same limit. On the HTTPS port, and in a flood, a further connection is closed without a response.",
  },
  open_files: {
    value: "90 % of the limit of open files",
    unit: "connections",
    code: "request/overloaded",
    reason:
      "Accepted connections on Linux, so that files can still be opened. A new one closes the oldest one of the address with the most.",
  },
  heap: {
    value: "90 % of the memory limit",
    unit: "bytes",
    code: "request/overloaded",
    reason:
      "The heap after a full garbage collection. Above it, an agent clears its caches, and accepts only deletes, renewals of sessions, updates of checks, and requests for its status and metrics.",
  },

  metric_labels: {
    value: 8192,
    unit: "labels",
    code: "request/too-large",
    reason:
      "All label sets of one metric, such as the services that clients have looked up. Further measurements are dropped; the request succeeds.",
  },

  // Service mesh.
  transparent_proxy_services: {
    value: 10_000,
    unit: "services",
    code: "request/too-large",
    key: "limits.transparent_proxy_max_services",
    reason:
      "Services that intentions permit a transparent proxy to reach, and those of peers. Each needs two blocking queries. Beyond it, the proxy keeps its clusters and routes.",
  },
  xds_request_size: {
    value: 8 * MIB,
    unit: "bytes",
    code: "request/too-large",
    reason:
      "One request of an Envoy, which lists all its clusters: about 20,000. A proxy that would need more keeps its clusters and routes.",
  },
  peering_message_size: {
    value: 8 * MIB,
    unit: "bytes",
    code: "request/too-large",
    reason:
      "All instances of one service that a cluster exports to a peer, about 20,000. Consul has the same limit.",
  },
  envoy_json_values: {
    value: 200_000,
    unit: "values",
    code: "request/too-large",
    reason:
      "All `envoy_…_json` settings of a proxy and its upstreams, which are parsed without a pause. Those beyond it count as invalid.",
  },
  intention_rules_size: {
    value: 64 * MIB,
    unit: "bytes",
    code: "request/too-large",
    reason:
      "The intentions for one service as rules of Envoy: about 60,000 sources, or 400 permissions of one source. The proxy denies all further sources.",
  },
  pending_certificates: {
    value: 8192,
    unit: "requests",
    code: "request/rate-limited",
    reason:
      "Certificates for services that an agent waits for. One token can have a quarter. The agent caches the same number.",
  },
  certificate_request_size: {
    value: 131_072,
    unit: "characters",
    code: "request/too-large",
    reason:
      "One request for a certificate: about 3,000 hosts of a gateway. Clients with OpenSSL refuse a larger certificate.",
  },
  repeated_mesh_records: {
    value: 100_000,
    unit: "records",
    code: "request/too-large",
    reason:
      "Records that wildcards repeat in one result: the services of a gateway, or the intentions that match several names. Also the addresses that a transparent proxy repeats for each port of its destinations.",
  },
  merged_settings_size: {
    value: 128 * MIB,
    unit: "bytes",
    code: "request/too-large",
    reason: "The settings of all proxies in one result with `?merge-central-config`.",
  },
  discovery_chain_size: {
    value: 64 * MIB,
    unit: "bytes",
    code: "request/too-large",
    reason:
      "One discovery chain, which is compiled without a pause: about 20,000 routes, 8,000 subsets or 1,000 splitters.",
  },
} as const satisfies Readonly<Record<string, Limit>>;

export type LimitName = keyof typeof LIMITS;
