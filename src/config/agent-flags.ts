/** Flags of the `agent` command. Most of them set a configuration key. */
import type { FlagSpec } from "./flags.ts";

export interface AgentFlag extends FlagSpec {
  /** The configuration key that the flag sets. -dev, -hcl and the -config flags have none. */
  readonly key?: string;
}

/** The list in `Flags` with the values of -config-file and -config-dir, in the order of the command line. */
export const CONFIG_PATHS = "config-paths";

const flag = (name: string, key: string, kind: FlagSpec["kind"], help: string): AgentFlag => ({
  name,
  key,
  kind,
  help,
  wording: "strconv",
});
const text = (name: string, key: string, help: string) => flag(name, key, "text", help);
const bool = (name: string, key: string, help: string) => flag(name, key, "bool", help);
const int = (name: string, key: string, help: string) => flag(name, key, "int", help);
const list = (name: string, key: string, help: string) =>
  flag(name, key, "list", `${help} May be given more than once.`);

export const agentFlags: readonly AgentFlag[] = [
  text("advertise", "advertise_addr", "Address that other agents use to reach this one."),
  text(
    "advertise-wan",
    "advertise_addr_wan",
    "Address that agents of other datacenters use to reach this one.",
  ),
  list(
    "allow-write-http-from",
    "http_config.allow_write_http_from",
    "Network (CIDR) that may send HTTP requests that write.",
  ),
  text("alt-domain", "alt_domain", "Alternative DNS domain."),
  bool("auto-reload-config", "auto_reload_config", "Reload changed configuration files."),
  text("bind", "bind_addr", "Address to bind to for communication between agents."),
  bool("bootstrap", "bootstrap", "Let the only server elect itself leader."),
  int("bootstrap-expect", "bootstrap_expect", "Number of servers to wait for."),
  int(
    "check_output_max_size",
    "check_output_max_size",
    "Maximum size of a check's output, in bytes.",
  ),
  text("client", "client_addr", "Addresses to bind the HTTP and DNS servers to."),
  {
    name: "config-dir",
    kind: "list",
    joins: CONFIG_PATHS,
    help: "Directory of .hcl and .json files to read, in order of their names. May be given more than once.",
  },
  {
    name: "config-file",
    kind: "list",
    joins: CONFIG_PATHS,
    help: "File to read, .hcl or .json. May be given more than once.",
  },
  { name: "config-format", kind: "text", help: "Format of all configuration files: hcl or json." },
  text("data-dir", "data_dir", "Directory for the agent's state."),
  text("datacenter", "datacenter", "Datacenter of the agent."),
  text("default-query-time", "default_query_time", "Default wait time of a blocking query."),
  {
    name: "dev",
    kind: "bool",
    wording: "strconv",
    help: "Run a server in memory, for development.",
  },
  bool("disable-host-node-id", "disable_host_node_id", "Use a random node ID."),
  bool(
    "disable-keyring-file",
    "disable_keyring_file",
    "Keep gossip keys in memory instead of a file.",
  ),
  int("dns-port", "ports.dns", "DNS port."),
  text("domain", "domain", "DNS domain."),
  bool(
    "enable-local-script-checks",
    "enable_local_script_checks",
    "Enable script checks in configuration files.",
  ),
  bool(
    "enable-script-checks",
    "enable_script_checks",
    "Enable all script checks, also from the HTTP API.",
  ),
  text("encrypt", "encrypt", "Gossip encryption key."),
  int("grpc-port", "ports.grpc", "gRPC port."),
  int("grpc-tls-port", "ports.grpc_tls", "gRPC port with TLS."),
  { name: "hcl", kind: "list", help: "Configuration in HCL. May be given more than once." },
  int("http-port", "ports.http", "HTTP port."),
  int("https-port", "ports.https", "HTTPS port."),
  list("join", "start_join", "Agent to join at startup."),
  list("join-wan", "start_join_wan", "Server of another datacenter to join at startup."),
  text("log-file", "log_file", "File to log to."),
  bool("log-json", "log_json", "Log as JSON."),
  text("log-level", "log_level", "trace, debug, info, warn or err."),
  int("log-rotate-bytes", "log_rotate_bytes", "Size at which the log file is rotated."),
  text("log-rotate-duration", "log_rotate_duration", "Age at which the log file is rotated."),
  int("log-rotate-max-files", "log_rotate_max_files", "Number of rotated log files to keep."),
  text("max-query-time", "max_query_time", "Maximum wait time of a blocking query."),
  text("node", "node_name", "Name of this node, unique in the cluster."),
  text("node-id", "node_id", "UUID of this node."),
  {
    ...flag(
      "node-meta",
      "node_meta",
      "pairs",
      "Metadata of this node, as key:value. May be given more than once.",
    ),
    separator: ":",
  },
  bool("non-voting-server", "non_voting_server", "Earlier name of -read-replica."),
  text("pid-file", "pid_file", "File to write the process ID to."),
  list("primary-gateway", "primary_gateways", "Mesh gateway of the primary datacenter."),
  int("protocol", "protocol", "Protocol version."),
  int("raft-protocol", "raft_protocol", "Raft protocol version."),
  bool("read-replica", "read_replica", "Run a server that answers reads and never votes."),
  list("recursor", "recursors", "Upstream DNS server for other domains."),
  bool("rejoin", "rejoin_after_leave", "Rejoin the cluster even if the agent left it before."),
  text("retry-interval", "retry_interval", "Time between attempts to join."),
  text(
    "retry-interval-wan",
    "retry_interval_wan",
    "Time between attempts to join other datacenters.",
  ),
  list("retry-join", "retry_join", "Agent to join, retried until it succeeds."),
  list(
    "retry-join-wan",
    "retry_join_wan",
    "Server of another datacenter to join, retried until it succeeds.",
  ),
  int("retry-max", "retry_max", "Maximum number of attempts to join; 0: no limit."),
  int(
    "retry-max-wan",
    "retry_max_wan",
    "Maximum number of attempts to join other datacenters; 0: no limit.",
  ),
  text("segment", "segment", "Consul Enterprise only."),
  list("serf-lan-allowed-cidrs", "serf_lan_allowed_cidrs", "Network that LAN members must be in."),
  text("serf-lan-bind", "serf_lan", "Address to bind LAN gossip to."),
  int("serf-lan-port", "ports.serf_lan", "LAN gossip port."),
  list("serf-wan-allowed-cidrs", "serf_wan_allowed_cidrs", "Network that WAN members must be in."),
  text("serf-wan-bind", "serf_wan", "Address to bind WAN gossip to."),
  int("serf-wan-port", "ports.serf_wan", "WAN gossip port."),
  bool("server", "server", "Run the agent as a server."),
  int("server-port", "ports.server", "RPC port of servers."),
  bool("syslog", "enable_syslog", "Also log to syslog."),
  bool("ui", "ui_config.enabled", "Enable the web UI."),
  text("ui-content-path", "ui_config.content_path", "Path of the web UI."),
  text("ui-dir", "ui_config.dir", "Directory of a custom web UI."),
];
