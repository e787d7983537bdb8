/**
 * Definitions of services and checks (Consul docs: "Services", "Checks"): the bodies of `/v1/agent/service/register` and
 * `/v1/agent/check/register`, and the `service` and `check` blocks of configuration files, which have snake_case keys.
 */
import {
  ConnectProxyConfig,
  Locality,
  ServiceAddress,
  ServiceAi,
  ServicePort,
  Weights,
} from "./catalog.ts";
import {
  alias,
  any,
  bool,
  duration,
  int,
  list,
  map,
  nullableBool,
  omitEmpty,
  pointer,
  struct,
  text,
  type Static,
} from "./schema.ts";

export const CheckDefinition = struct("CheckDefinition", {
  CheckID: alias(text(), "ID", "id", "check_id"),
  Name: text(),
  Notes: text(),
  ServiceID: alias(text(), "service_id"),
  Token: text(),
  Status: text({ description: "Status until the first result; critical when empty" }),
  ScriptArgs: alias(list(text()), "Args", "args", "script_args"),
  HTTP: text(),
  Header: map(list(text())),
  Method: text(),
  Body: text(),
  DisableRedirects: alias(bool(), "disable_redirects"),
  TCP: text({ description: "host:port" }),
  TCPUseTLS: alias(bool(), "tcp_use_tls"),
  UDP: text({ description: "host:port" }),
  Interval: duration(),
  AliasNode: alias(text(), "alias_node"),
  AliasService: alias(text(), "alias_service"),
  DockerContainerID: alias(text(), "docker_container_id"),
  Shell: text(),
  GRPC: text(),
  GRPCUseTLS: alias(bool(), "grpc_use_tls"),
  H2PING: text({ description: "host:port" }),
  H2PingUseTLS: alias(nullableBool({ description: "true when absent" }), "h2ping_use_tls"),
  OSService: alias(text({ description: "Name of a system service" }), "os_service"),
  TLSServerName: alias(
    text({ description: "Expected name in the certificate" }),
    "tls_server_name",
  ),
  TLSSkipVerify: alias(bool(), "tls_skip_verify"),
  Timeout: duration(),
  TTL: duration(),
  SuccessBeforePassing: alias(int(), "success_before_passing"),
  FailuresBeforeWarning: alias(int(), "failures_before_warning"),
  FailuresBeforeCritical: alias(int(), "failures_before_critical"),
  StartPeriod: alias(
    duration({ description: "Time in which failures are ignored, until the first success" }),
    "start_period",
  ),
  InitialDelay: alias(
    duration({ description: "Time before the first run; 0: random, within the interval" }),
    "initial_delay",
  ),
  DeregisterCriticalServiceAfter: alias(duration(), "deregister_critical_service_after"),
  OutputMaxSize: alias(int(), "output_max_size"),
});
export type CheckDefinition = Static<typeof CheckDefinition>;

/** The JSON of a proxy outside the catalog. Consul 1.8 refuses a `Mode`, even an empty one. */
export const ProxyDefinition = struct("ConnectProxyConfig", {
  ...ConnectProxyConfig.properties,
  Mode: omitEmpty(ConnectProxyConfig.properties.Mode),
});

const serviceFields = {
  Kind: text(),
  ID: text(),
  Name: text(),
  Tags: list(text()),
  Address: text(),
  TaggedAddresses: alias(map(ServiceAddress), "tagged_addresses"),
  Meta: map(text()),
  Port: int({ description: "With Ports: 0, or the default port" }),
  Ports: list(ServicePort, { description: "Named ports, one of which is the default" }),
  SocketPath: alias(text(), "socket_path"),
  Check: pointer(CheckDefinition),
  Checks: list(CheckDefinition),
  Weights: pointer(Weights),
  Token: text(),
  EnableTagOverride: alias(bool(), "enable_tag_override"),
  Proxy: pointer(ProxyDefinition),
  Locality: pointer(Locality),
  AI: ServiceAi,
};

/** The sidecar in the definition of a service. It cannot have a sidecar of its own. */
const SidecarService = struct("SidecarService", {
  ...serviceFields,
  Connect: pointer(
    struct("SidecarConnect", { Native: bool(), SidecarService: alias(any(), "sidecar_service") }),
  ),
});

export const ServiceDefinition = struct("ServiceDefinition", {
  ...serviceFields,
  Connect: pointer(
    struct("ServiceConnect", {
      Native: bool(),
      SidecarService: alias(pointer(SidecarService), "sidecar_service"),
    }),
  ),
});
export type ServiceDefinition = Static<typeof ServiceDefinition>;
