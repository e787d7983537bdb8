/**
 * Definitions of services and checks (Consul docs: "Services", "Checks"): the bodies of
 * `/v1/agent/service/register` and `/v1/agent/check/register`, and the `service` and `check` blocks
 * of configuration files, which have snake_case keys.
 */
import { CHECK_MEANINGS } from "./check-meanings.ts";
import { SERVICE_MEANINGS } from "./catalog-meanings.ts";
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
  described,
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
} from "../schema/schema.ts";

export const CheckDefinition = struct("CheckDefinition", {
  CheckID: alias(
    text({
      description: `${CHECK_MEANINGS.CheckID} Defaults to the check's name. Within a service, it defaults to \`service:ID\`, followed by \`:1\`, \`:2\` and so on if the service has several checks.`,
    }),
    "ID",
    "id",
    "check_id",
  ),
  Name: text({
    description: `${CHECK_MEANINGS.Name} Required for standalone checks. Within a service, the default is \`Service 'NAME' check\`.`,
  }),
  Notes: text({ description: CHECK_MEANINGS.Notes }),
  ServiceID: alias(
    text({
      description:
        "The ID of the local instance being checked. If empty, this is a node check, which affects every instance on the node. A check inside a service definition always belongs to that service.",
    }),
    "service_id",
  ),
  Token: text({
    description:
      "The ACL token used to sync the check to the catalog. A check inside a service defaults to the service's token. When you register over HTTP, the request's token takes precedence.",
  }),
  Status: text({
    description: "The check's initial status: `passing`, `warning` or `critical` (the default).",
  }),
  ScriptArgs: alias(
    list(text(), {
      description:
        "Makes this a script check, which runs this command and its arguments without a shell. Exit code 0 is passing, 1 is a warning, and anything else is critical. The agent needs `enable_script_checks`, or `enable_local_script_checks` for checks in its configuration files.",
    }),
    "Args",
    "args",
    "script_args",
  ),
  HTTP: text({ description: CHECK_MEANINGS.HTTP }),
  Header: map(list(text()), { description: CHECK_MEANINGS.Header }),
  Method: text({ description: CHECK_MEANINGS.Method }),
  Body: text({ description: CHECK_MEANINGS.Body }),
  DisableRedirects: alias(
    bool({
      description:
        "If true, an HTTP check does not follow redirects, so a redirect is critical. Default: false.",
    }),
    "disable_redirects",
  ),
  TCP: text({ description: CHECK_MEANINGS.TCP }),
  TCPUseTLS: alias(
    bool({
      description: "If true, a TCP check also requires a successful TLS handshake. Default: false.",
    }),
    "tcp_use_tls",
  ),
  UDP: text({
    description:
      "Makes this a UDP check, which sends an empty datagram to this `host:port`. The check is critical if the host is unknown or the port is reported as closed. Otherwise it passes, whether or not there's a response.",
  }),
  Interval: duration({
    description:
      "The time from the end of one run to the start of the next, such as `10s`. Required for all checks except TTL and alias checks. The minimum is 1 second.",
  }),
  AliasNode: alias(
    text({
      description:
        "Makes this an alias check, which mirrors the worst status among this node's checks in the catalog. With `AliasService`, that instance's checks are included too.",
    }),
    "alias_node",
  ),
  AliasService: alias(
    text({
      description:
        "Makes this an alias check, which mirrors the worst check status of the instance with this ID and its node. The instance is on this agent unless `AliasNode` is set.",
    }),
    "alias_service",
  ),
  DockerContainerID: alias(
    text({
      description:
        "Makes this a Docker check, which runs `ScriptArgs` inside the container with this ID or name. The agent reaches Docker at `DOCKER_HOST` or its default socket.",
    }),
    "docker_container_id",
  ),
  Shell: text({
    description:
      "Has no effect, because a Docker check runs `ScriptArgs` without a shell. Accepted for compatibility with existing definitions.",
  }),
  GRPC: text({ description: CHECK_MEANINGS.GRPC }),
  GRPCUseTLS: alias(bool({ description: CHECK_MEANINGS.GRPCUseTLS }), "grpc_use_tls"),
  H2PING: text({
    description:
      "Makes this an HTTP/2 ping check, which connects to this `host:port` and passes if the server acknowledges a PING frame.",
  }),
  H2PingUseTLS: alias(
    nullableBool({
      description: "If false, an HTTP/2 ping check connects without TLS. Default: true.",
    }),
    "h2ping_use_tls",
  ),
  OSService: alias(
    text({
      description:
        "Checks the systemd unit or Windows service with this name. A running service is passing, one that's starting or stopping is a warning, and anything else is critical.",
    }),
    "os_service",
  ),
  TLSServerName: alias(
    text({
      description:
        "The server name that a TLS check sends and expects in the target's certificate. Default: the target's host.",
    }),
    "tls_server_name",
  ),
  TLSSkipVerify: alias(bool({ description: CHECK_MEANINGS.TLSSkipVerify }), "tls_skip_verify"),
  Timeout: duration({
    description:
      "How long a run can take before it's stopped and treated as a failure. Default: 10 seconds; 30 seconds for script and OS service checks, and 5 minutes for Docker checks.",
  }),
  TTL: duration({
    description:
      "Makes this a TTL check with the given duration, such as `30s`. The app reports its own status, for example with `PUT /v1/agent/check/pass/ID`. The check becomes critical if no report arrives in time. Can't be combined with `Interval`.",
  }),
  SuccessBeforePassing: alias(
    int({
      description:
        "The number of consecutive successful runs required before the status changes. Warnings are treated as successes. Default: 0, so the first success takes effect. Doesn't apply to TTL or alias checks.",
    }),
    "success_before_passing",
  ),
  FailuresBeforeWarning: alias(
    int({
      description:
        "The number of consecutive failures before the check enters the warning state. Can't exceed `FailuresBeforeCritical`, and defaults to that value, which skips the warning state.",
    }),
    "failures_before_warning",
  ),
  FailuresBeforeCritical: alias(
    int({
      description:
        "The number of consecutive failures before the check becomes critical. Default: 0, so the first failure takes effect. Doesn't apply to TTL or alias checks.",
    }),
    "failures_before_critical",
  ),
  StartPeriod: alias(
    duration({
      description:
        "A startup grace period during which failures are ignored, giving a slow service time to start. The first success ends the period. A TTL check's first expiry is deferred until the period is over. Default: none.",
    }),
    "start_period",
  ),
  InitialDelay: alias(
    duration({
      description:
        "The delay before the first run of a check with an `Interval`. Default: a time within the first interval, chosen so that checks don't all run at once.",
    }),
    "initial_delay",
  ),
  DeregisterCriticalServiceAfter: alias(
    duration({
      description:
        "If the check stays critical for this long, the agent deregisters its service instance and all its checks. The minimum is 1 minute, and the agent looks for these checks every 30 seconds. Default: never.",
    }),
    "deregister_critical_service_after",
  ),
  OutputMaxSize: alias(
    int({
      description:
        "The maximum check output to keep, in bytes. It can only lower the agent's `check_output_max_size`, which is also the default (4096).",
    }),
    "output_max_size",
  ),
});
export type CheckDefinition = Static<typeof CheckDefinition>;

/** The JSON of a proxy outside the catalog. Like Consul's client, it omits an empty `Mode`. */
export const ProxyDefinition = struct("ConnectProxyConfig", {
  ...ConnectProxyConfig.properties,
  Mode: omitEmpty(ConnectProxyConfig.properties.Mode),
});

const serviceFields = {
  Kind: text({ description: SERVICE_MEANINGS.Kind }),
  ID: text({ description: SERVICE_MEANINGS.ID }),
  Name: text({
    description: `${SERVICE_MEANINGS.Service} Required. Use only letters, digits and \`-\` so the name is valid in DNS.`,
  }),
  Tags: list(text(), { description: SERVICE_MEANINGS.Tags }),
  Address: text({ description: SERVICE_MEANINGS.Address }),
  TaggedAddresses: alias(
    map(ServiceAddress, { description: SERVICE_MEANINGS.TaggedAddresses }),
    "tagged_addresses",
  ),
  Meta: map(text(), { description: SERVICE_MEANINGS.Meta }),
  Port: int({ description: SERVICE_MEANINGS.Port }),
  Ports: list(ServicePort, { description: SERVICE_MEANINGS.Ports }),
  SocketPath: alias(text({ description: SERVICE_MEANINGS.SocketPath }), "socket_path"),
  Check: described(
    "A health check for the agent to run on the instance.",
    pointer(CheckDefinition),
  ),
  Checks: list(CheckDefinition, {
    description:
      "A list of health checks to run in addition to `Check`. The worst status determines the instance's health.",
  }),
  Weights: described(SERVICE_MEANINGS.Weights, pointer(Weights)),
  Token: text({
    description:
      "The ACL token used to sync the instance to the catalog. It needs `service:write` on the service. When you register over HTTP, the request's token takes precedence.",
  }),
  EnableTagOverride: alias(
    bool({ description: SERVICE_MEANINGS.EnableTagOverride }),
    "enable_tag_override",
  ),
  Proxy: described(SERVICE_MEANINGS.Proxy, pointer(ProxyDefinition)),
  Locality: described(SERVICE_MEANINGS.Locality, pointer(Locality)),
  AI: ServiceAi,
};

/** The sidecar in the definition of a service. It cannot have a sidecar of its own. */
const SidecarService = struct("SidecarService", {
  ...serviceFields,
  Connect: described(
    "A sidecar is a proxy, so it can neither be native nor have a sidecar. Leave this block out.",
    pointer(
      struct("SidecarConnect", {
        Native: bool({
          description: "Must be false, because a proxy can't be a mesh-native service.",
        }),
        SidecarService: alias(
          any({
            description: "Must be omitted, because a sidecar can't have its own sidecar.",
          }),
          "sidecar_service",
        ),
      }),
    ),
  ),
});

export const ServiceDefinition = struct("ServiceDefinition", {
  ...serviceFields,
  Connect: described(
    SERVICE_MEANINGS.Connect,
    pointer(
      struct("ServiceConnect", {
        Native: bool({ description: SERVICE_MEANINGS.Native }),
        SidecarService: described(
          "Registers a sidecar proxy along with the service. An empty block is enough: the proxy is named `NAME-sidecar-proxy`, inherits the service's address, tags and metadata, and gets two checks and a port starting at `ports.sidecar_min_port`. The block accepts all service fields except `ID`.",
          alias(pointer(SidecarService), "sidecar_service"),
        ),
      }),
    ),
  ),
});
export type ServiceDefinition = Static<typeof ServiceDefinition>;
