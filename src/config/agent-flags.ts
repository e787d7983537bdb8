/** Flags of the `agent` command. Most of them set a configuration key. */
import type { FlagSpec } from "./flags.ts";

export interface AgentFlag extends FlagSpec {
  /** The configuration key that the flag sets. -dev, -hcl and the -config flags have none. */
  readonly key?: string;
}

/**
 * The list in `Flags` with the values of -config-file and -config-dir, in the order of the command
 * line.
 */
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
  text(
    "alt-domain",
    "alt_domain",
    "Second DNS domain under which the agent answers the same queries.",
  ),
  bool("auto-reload-config", "auto_reload_config", "Reload changed configuration files."),
  text("bind", "bind_addr", "Address to bind to for communication between agents."),
  bool("bootstrap", "bootstrap", "Let the only server elect itself leader."),
  int(
    "bootstrap-expect",
    "bootstrap_expect",
    "Number of servers that must have joined before a new cluster elects its first leader.",
  ),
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
  text(
    "datacenter",
    "datacenter",
    "Name of the datacenter (the group of agents in one network) that the agent belongs to.",
  ),
  text(
    "default-query-time",
    "default_query_time",
    "Time that a blocking query waits for a change if the request gives none.",
  ),
  {
    name: "dev",
    kind: "bool",
    wording: "strconv",
    help: "Run a server in memory, for development.",
  },
  bool(
    "disable-host-node-id",
    "disable_host_node_id",
    "Give a new node a random ID. With false, the ID is derived from that of the machine.",
  ),
  bool(
    "disable-keyring-file",
    "disable_keyring_file",
    "Keep gossip keys in memory instead of a file.",
  ),
  int("dns-port", "ports.dns", "Port on which the agent answers DNS queries; -1 disables DNS."),
  text("domain", "domain", "DNS domain for which the agent answers from the catalog."),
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
  text(
    "encrypt",
    "encrypt",
    'Key that encrypts the gossip between agents, from "rollcall keygen".',
  ),
  int(
    "grpc-port",
    "ports.grpc",
    "Port from which Envoy proxies get their configuration without TLS; -1 disables it.",
  ),
  int(
    "grpc-tls-port",
    "ports.grpc_tls",
    "Port from which Envoy proxies get their configuration with TLS; -1 disables it.",
  ),
  { name: "hcl", kind: "list", help: "Configuration in HCL. May be given more than once." },
  int(
    "http-port",
    "ports.http",
    "Port of the HTTP API and the web UI without TLS; -1 disables it.",
  ),
  int("https-port", "ports.https", "Port of the HTTP API and the web UI with TLS; -1 disables it."),
  list("join", "start_join", "Agent to join at startup."),
  list("join-wan", "start_join_wan", "Server of another datacenter to join at startup."),
  text(
    "log-file",
    "log_file",
    "File to which the agent also writes its log. A path that ends with / is a directory.",
  ),
  bool("log-json", "log_json", "Write each line of the log as a JSON object."),
  text(
    "log-level",
    "log_level",
    "Lowest level of the messages to log: trace, debug, info, warn or err.",
  ),
  int(
    "log-rotate-bytes",
    "log_rotate_bytes",
    "Size, in bytes, at which the agent starts a new log file. Default: no limit.",
  ),
  text("log-rotate-duration", "log_rotate_duration", "Age at which the log file is rotated."),
  int(
    "log-rotate-max-files",
    "log_rotate_max_files",
    "Number of older log files to keep; -1 keeps none. Default: all.",
  ),
  text(
    "max-query-time",
    "max_query_time",
    "Longest time that a blocking query waits for a change.",
  ),
  text("node", "node_name", "Name of this node, unique in its datacenter. Default: the hostname."),
  text(
    "node-id",
    "node_id",
    "UUID of this node. Default: one that is created at the first start, and kept in the data directory.",
  ),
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
  int(
    "protocol",
    "protocol",
    "Version of Consul's gossip protocol. It is accepted so that existing command lines work.",
  ),
  int(
    "raft-protocol",
    "raft_protocol",
    "Version of the Raft protocol. It is accepted so that existing command lines work; Rollcall uses version 3.",
  ),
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
  int(
    "retry-max",
    "retry_max",
    "Number of failed attempts to join after which the agent exits. Default: no limit.",
  ),
  int(
    "retry-max-wan",
    "retry_max_wan",
    "Number of failed attempts to join other datacenters after which the agent exits. Default: no limit.",
  ),
  text(
    "segment",
    "segment",
    "Network segment of the agent. Only Consul Enterprise has segments, so leave it out.",
  ),
  list("serf-lan-allowed-cidrs", "serf_lan_allowed_cidrs", "Network that LAN members must be in."),
  text("serf-lan-bind", "serf_lan", "Address to bind LAN gossip to."),
  int(
    "serf-lan-port",
    "ports.serf_lan",
    "Port, TCP and UDP, for the gossip between the agents of a datacenter.",
  ),
  list("serf-wan-allowed-cidrs", "serf_wan_allowed_cidrs", "Network that WAN members must be in."),
  text("serf-wan-bind", "serf_wan", "Address to bind WAN gossip to."),
  int(
    "serf-wan-port",
    "ports.serf_wan",
    "Port, TCP and UDP, for the gossip between the servers of all datacenters.",
  ),
  bool(
    "server",
    "server",
    "Run the agent as a server, which stores the data of the cluster and takes part in elections.",
  ),
  int(
    "server-port",
    "ports.server",
    "Port on which a server receives the requests of other agents.",
  ),
  bool("syslog", "enable_syslog", "Also log to syslog."),
  bool("ui", "ui_config.enabled", "Serve the web UI on the HTTP port."),
  text(
    "ui-content-path",
    "ui_config.content_path",
    "Path in the URL under which the web UI is served. Default: /ui/.",
  ),
  text("ui-dir", "ui_config.dir", "Directory with files to serve in place of the built-in web UI."),
];
