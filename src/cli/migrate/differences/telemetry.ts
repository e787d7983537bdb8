/** Differences in metrics and logs. test/interop/consul-1.16/emissions/ finds them. */
import type { Rows } from "./row.ts";

const BY_DASHBOARDS = "The check can't see your dashboards and alerts";

export const TELEMETRY = {
  metrics: {
    subject: "Metrics",
    consul:
      "Consul has additional metrics for Go, BoltDB, its caches, its connections, gossip queues, read timers, and internal steps of Raft and of replication. It counts user events by name and Enterprise config entries by kind, sends `datadog.dogstatsd.client.*`, and has old names that begin with `consul.consul`",
    rollcall:
      "Rollcall has [the metrics in this list](../reference/metrics.md). Unless you set `connect.enabled`, the CA's metrics appear only after its first use. A new CA reports `fsm.ca` with `set-roots` instead of `set-roots-config`",
    reason: "The additional metrics describe internals that Rollcall does not have",
    noDetector: BY_DASHBOARDS,
  },
  "dogstatsd-gauges": {
    subject: "Gauges at `/v1/agent/metrics`, with `dogstatsd_addr` and without `disable_hostname`",
    consul:
      "Their names lose the hostname and repeat their last part, as in `consul.autopilot.healthy.healthy`",
    rollcall: "Their names are the same as without DogStatsD",
    reason: "One metrics sink must not change the names in another",
    noDetector: BY_DASHBOARDS,
  },
  "log-events": {
    subject: "Log messages",
    consul:
      "The agent also logs the internal steps of startup, shutdown and Raft replication. It has more debug and trace messages, such as `rpc_server_call`",
    rollcall:
      "Requests, checks, membership and leadership use Consul's messages. Search for `entering leader state` instead of `election won`, `failed to heartbeat to` instead of `failed to contact`, `EventMember` instead of `Handled event for server in area`, `No known Consul servers` instead of `No servers available`, and `Join cluster failed` instead of `couldn't join`. `rollcall top` shows RPC calls",
    reason: "The other messages describe Consul's internals, or repeat another line",
    noDetector: BY_DASHBOARDS,
  },
  "log-levels": {
    subject: "Errors and warnings in the log",
    consul:
      "Each failed Raft request and each failed RPC call is logged as an error. A service tag that DNS can't serve produces a debug message",
    rollcall:
      "These errors repeat at most once a minute, and `RPC failed to server` appears only if the server is at fault. The tag produces a warning",
    reason: "Repeated errors must not hide other problems",
    noDetector: BY_DASHBOARDS,
  },
  "log-fields": {
    subject: "Log modules and fields",
    consul:
      "Configuration warnings come from `agent.auto_config`, CA messages from `connect.ca`, and server health warnings from `agent`. Some lines have `partition`, `backoff time` or a DNS `question`",
    rollcall:
      "The modules are `agent`, `agent.server.connect` and `agent.server.autopilot`, and those fields are missing. Every DNS query has `name`, `type` and `class` as text, and a `client` without a port. Some lines have extra fields. URLs and DNS names have `<hidden>` in place of a session or prepared query ID",
    reason:
      "Each line identifies the component that wrote it, and all DNS queries share one format. Those IDs are secrets",
    noDetector: BY_DASHBOARDS,
  },
} satisfies Rows;
