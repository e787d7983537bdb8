/**
 * The table of all limits that a user can notice and that Consul does not have.
 * docs/reference/limits.md is generated from it. The limits of protocols and of Consul are beside
 * their codecs. Model: TigerBeetle's `src/constants.zig`.
 */
import type { ErrorCode } from "../errors/index.ts";
import { HASHED_MAX_CHARS, INTEGER_KEYS_MAX } from "../encoding/msgpack/index.ts";

export interface Limit {
  /**
   * The value of the limit. A text describes a value that follows from the machine or the
   * configuration.
   */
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
    reason:
      "The size of an HTTP request body, or of a write that an agent sends to a server on port 8300.",
  },
  command_size: {
    value: COMMAND_BYTES,
    unit: "bytes",
    code: "request/too-large",
    reason:
      "The size of a single write in the Raft log. KV writes are exempt because they're split into chunks. A service's name and tags are counted again for each check in the same write.",
  },
  query_size: {
    value: MIB,
    unit: "bytes",
    code: "request/too-large",
    reason:
      "The size of the arguments in a read that an agent sends to a server, since servers copy them into their caches. Requests to resolve a token's permissions are limited to a quarter of this size.",
  },
  request_values: {
    value: 262_144,
    unit: "values",
    code: "request/too-large",
    reason:
      "The total number of values (strings, numbers, lists and objects) in a request. A single list is limited to an eighth of this number.",
  },
  map_keys: {
    value: INTEGER_KEYS_MAX,
    unit: "keys",
    code: "request/too-large",
    reason:
      "The number of keys in any one map in a request, and the number of integer keys in the whole request. Larger maps would block the agent for too long.",
  },
  name_length: {
    value: HASHED_MAX_CHARS,
    unit: "characters",
    code: "request/too-large",
    reason:
      "The length of each name, ID, tag, address and map key in a request, and of new key names in the KV store. Longer strings would slow down lookups.",
  },
  txn_trees: {
    value: 4,
    unit: "operations",
    code: "request/too-large",
    reason: "The number of `get-tree` operations in one transaction that read the same key.",
  },
  waiting_requests: {
    value: 128,
    unit: "requests",
    code: "request/overloaded",
    reason:
      "The number of logins waiting on one identity provider, and the number of requests waiting for a catalog summary. These are limited because they don't require any permissions.",
  },
  top_recordings: {
    value: 2,
    unit: "recordings",
    code: "request/rate-limited",
    reason:
      "The number of concurrent `rollcall top` recordings per agent, since each one slows down all calls.",
  },
  reply_size: {
    value: 256 * MIB,
    unit: "bytes",
    code: "request/too-large",
    reason:
      "The size of a server's reply to another agent. A JSON response can be twice as large, and a `/v1/watch` event half as large. To stay under the limit, request less data, for example by using a filter.",
  },

  // Work that cannot yield.
  filter_work: {
    value: 10_000_000,
    unit: "steps",
    code: "request/too-large",
    reason:
      "The cost of evaluating a filter expression across all records, measured in comparisons and regular expression steps. The limit corresponds to about 200 ms. Servers read long lists in batches of a few thousand records and apply the limit to each batch. The expression itself can be up to 65,536 characters long.",
  },
  acl_rules_size: {
    value: 2 * MIB,
    unit: "characters",
    code: "request/too-large",
    reason:
      "The total length of the rules in all of a token's policies, which the agent parses when the token is first used. Each service or node identity counts as 100 characters.",
  },
  query_template_size: {
    value: 16_384,
    unit: "characters",
    code: "request/too-large",
    reason:
      "The total length of the strings containing `${…}` in a prepared query template, since every lookup evaluates them. The rendered strings can be 64 times as long.",
  },

  // Storage.
  storage: {
    value: "a quarter of the memory limit",
    unit: "bytes",
    code: "storage/full",
    key: "limits.storage_max_bytes",
    reason:
      "The estimated in-memory size of all server data. Plain keys and imports stop at 90%; [the rest is reserved](../runbooks/full-cluster.md#the-reserve) for locks, the catalog and ACLs.",
  },

  // Memory and connections. The budget is a quarter of the memory limit by default; caches get the
  // rest of it.
  memory_requests: {
    value: "30% of the memory budget",
    unit: "bytes",
    code: "request/overloaded",
    key: "limits.memory_max_bytes",
    reason:
      "Agent memory for connections, streams, TLS handshakes and in-flight requests. When it runs out, the agent drops the largest request or connection from the client address using the most memory.",
  },
  memory_replies: {
    value: "22% of the memory budget",
    unit: "bytes",
    code: "request/overloaded",
    key: "limits.memory_max_bytes",
    reason:
      "Agent memory for large responses waiting to be encoded or read, `/v1/watch` results, and changes that servers push to client agents. If pushed changes don't fit, the client agent falls back to blocking queries. A single HTTP or RPC reply is sent regardless of size, but a gRPC message must fit within this limit.",
  },
  memory_mesh: {
    value: "20% of the memory budget",
    unit: "bytes",
    code: "request/overloaded",
    key: "limits.memory_max_bytes",
    reason: "Agent memory for proxy settings and the configuration sent to Envoy.",
  },
  memory_local: {
    value: "8% of the memory budget",
    unit: "bytes",
    code: "storage/full",
    key: "limits.memory_max_bytes",
    reason:
      "Agent memory for locally registered services and checks. Those loaded from configuration files or the data directory are never rejected.",
  },
  memory_raft: {
    value: "2% of the memory budget, but at least 160 MiB",
    unit: "bytes",
    code: "request/overloaded",
    key: "limits.memory_max_bytes",
    reason:
      "Server memory for partially received Raft messages. Other clients can't use this memory, so they can't stall replication.",
  },
  http_connections: {
    value: "200 by default",
    unit: "connections",
    code: "request/rate-limited",
    key: "limits.http_max_conns_per_client",
    reason:
      "The number of HTTP connections from one IP address. Consul has the same limit. On the HTTPS port or during a connection flood, excess connections are closed without a response.",
  },
  open_files: {
    value: "90% of the open file limit",
    unit: "connections",
    code: "request/overloaded",
    reason:
      "The number of open connections per agent on Linux, capped so the agent can still open files. At the limit, each new connection evicts the oldest one from the address with the most connections.",
  },
  heap: {
    value: "90% of the memory limit",
    unit: "bytes",
    code: "request/overloaded",
    reason:
      "The size of the JavaScript heap after a full garbage collection. Above this size, an agent clears its caches and accepts only deletes, session renewals, check updates, and status and metrics requests.",
  },

  metric_labels: {
    value: 8192,
    unit: "labels",
    code: "request/too-large",
    reason:
      "The number of labels across all of a metric's series, such as one for each service that clients have looked up. Measurements with additional labels are dropped, but the requests still succeed.",
  },

  // Service mesh.
  transparent_proxy_services: {
    value: 10_000,
    unit: "services",
    code: "request/too-large",
    key: "limits.transparent_proxy_max_services",
    reason:
      "The number of services a transparent proxy can reach through intentions or peer imports, since each requires two blocking queries. Beyond this number, the proxy keeps its previous destinations and routes.",
  },
  xds_request_size: {
    value: 8 * MIB,
    unit: "bytes",
    code: "request/too-large",
    reason:
      "The size of a request from Envoy to its agent. These requests list all of the proxy's destinations, and the limit allows about 20,000. A proxy that exceeds it keeps its previous destinations and routes.",
  },
  peering_message_size: {
    value: 8 * MIB,
    unit: "bytes",
    code: "request/too-large",
    reason:
      "The combined size of a service's instances when exported to a peer, enough for about 20,000 instances. Consul has the same limit.",
  },
  envoy_json_values: {
    value: 200_000,
    unit: "values",
    code: "request/too-large",
    reason:
      "The number of JSON values in all `envoy_…_json` settings of a proxy and its upstreams, because parsing them blocks the agent. Settings beyond this limit are treated as invalid.",
  },
  intention_rules_size: {
    value: 64 * MIB,
    unit: "bytes",
    code: "request/too-large",
    reason:
      "The size of the Envoy rules generated from a service's intentions, enough for about 60,000 sources or 400 permissions on one source. The proxy denies any sources beyond the limit.",
  },
  pending_certificates: {
    value: 8192,
    unit: "requests",
    code: "request/rate-limited",
    reason:
      "The number of pending service certificate requests per agent. A single token can use up to a quarter of this limit. It also caps the number of certificates that the agent caches.",
  },
  certificate_request_size: {
    value: 131_072,
    unit: "characters",
    code: "request/too-large",
    reason:
      "The size of a certificate request, enough for about 3,000 gateway hostnames. OpenSSL clients would reject a larger certificate.",
  },
  repeated_mesh_records: {
    value: 100_000,
    unit: "records",
    code: "request/too-large",
    reason:
      "The number of records that a `*` expands to in one result, whether a gateway's services or intentions that match multiple names. It also limits the addresses that a transparent proxy repeats for each destination port.",
  },
  merged_settings_size: {
    value: 128 * MIB,
    unit: "bytes",
    code: "request/too-large",
    reason: "The total size of all proxy settings in a `?merge-central-config` response.",
  },
  discovery_chain_size: {
    value: 64 * MIB,
    unit: "bytes",
    code: "request/too-large",
    reason:
      "The size of a service's discovery chain (its routers, splitters and resolvers combined), since compiling it blocks the server. The limit allows about 20,000 routes, 8,000 subsets or 1,000 splitters.",
  },
} as const satisfies Readonly<Record<string, Limit>>;

export type LimitName = keyof typeof LIMITS;

/**
 * The limits of the subscriptions from which client agents answer repeated DNS lookups. Beyond
 * them, each lookup goes to a server. No request fails, so they have no status, and do not count in
 * `limits.exceeded`, which raises an alert.
 */
export const DNS_FEED_LIMITS = {
  services: {
    value: 256,
    unit: "services",
    reason:
      "The number of services that a client agent resolves locally. A service counts toward the limit for two minutes after its last lookup.",
  },
  subscriptions: {
    value: 8192,
    unit: "subscriptions",
    reason: "The number of DNS subscriptions per server. Each client agent uses one per service.",
  },
  poolPercent: {
    value: 25,
    unit: "%",
    reason:
      "The `memory_requests` or `memory_replies` usage at which a server stops accepting DNS subscriptions, so they don't crowd out connections and watches.",
  },
} as const satisfies Readonly<Record<string, Omit<Limit, "code">>>;

/**
 * The limits of notifications and commands. No agent refuses a request for them, so they have no
 * status, and `limits.exceeded` does not count them.
 */
export const TOOL_LIMITS = {
  file_size: {
    value: 32 * MIB,
    unit: "bytes",
    reason:
      "The size of an agent's configuration, certificate and token files, and of a command's input unless it has its own limit below.",
  },
  import_size: {
    value: 500 * MIB,
    unit: "bytes",
    reason:
      "The size of the input to `rollcall kv import`. It's also limited to a quarter of the memory that the command can use, and to about one key for each KiB of that memory. Export and import a larger tree one prefix at a time.",
  },
  archive_size: {
    value: 50,
    unit: "%",
    reason:
      "The share of a command's memory that one large file can take: the snapshot for `rollcall migrate check`, a log file for `rollcall debug`, or an executable for `rollcall secure push`.",
  },
  notify_problems: {
    value: 20,
    unit: "problems",
    reason:
      "The number of problems listed in a notification, worst first. The rest appear only as a count.",
  },
  notify_line_length: {
    value: 300,
    unit: "characters",
    reason:
      "The length of each problem description in a notification. Longer descriptions are truncated.",
  },
  notify_word_length: {
    value: 80,
    unit: "characters",
    reason:
      "The length of a single word in a notification, such as a service name. Longer words are truncated.",
  },
  notify_text_size: {
    value: 4000,
    unit: "bytes",
    reason:
      "The size of a Slack, DingTalk or Feishu message, since Slack splits longer ones. Messages list fewer problems if needed to fit.",
  },
  notify_wecom_text_size: {
    value: 2048,
    unit: "bytes",
    reason: "The size of a WeCom message. WeCom rejects anything longer.",
  },
  notify_gap: {
    value: 10,
    unit: "seconds",
    reason:
      "The minimum time between messages to a receiver, since DingTalk and WeCom accept only 20 per minute.",
  },
  notify_unsent: {
    value: 1000,
    unit: "problems",
    reason:
      "The problems that a server remembers for a receiver whose deliveries fail. Further ones are sent only if they're still open when a delivery succeeds.",
  },
  notify_timeout: {
    value: 10,
    unit: "seconds",
    reason: "How long a receiver or `heartbeat_url` has to respond before the delivery fails.",
  },
  sync_changes: {
    value: 128,
    unit: "changes",
    reason:
      "The number of changes in a `rollcall kv sync` transaction. Larger plans require `-batches`.",
  },
  sync_size: {
    value: 512 * 1024,
    unit: "bytes",
    reason:
      "The size of a `rollcall kv sync` transaction after Base64-encoding its values. Larger plans require `-batches`, even if you've raised `limits.txn_max_req_len`.",
  },
  sync_timeout: {
    value: 300,
    unit: "seconds",
    reason:
      "How long `rollcall kv sync` waits for a transaction's response before reporting the result as unknown.",
  },
  push_silence: {
    value: 120,
    unit: "seconds",
    reason:
      "How long a machine stays locked for a `rollcall secure push` that it no longer hears from.",
  },
  push_output_size: {
    value: 16 * MIB,
    unit: "bytes",
    reason:
      "The size of everything that one machine sends to `rollcall secure push`. The push fails on a machine that sends more.",
  },
  export_name_size: {
    value: 255,
    unit: "bytes",
    reason:
      "The size of each file or directory name that `rollcall kv export -dir` creates, since common file systems reject longer names.",
  },
} as const satisfies Readonly<Record<string, Omit<Limit, "code">>>;
