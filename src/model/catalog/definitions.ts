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
      description: `${CHECK_MEANINGS.CheckID} Default: the name of the check; within a service, \`service:ID\`, followed by \`:1\`, \`:2\` and so on if the service has several checks.`,
    }),
    "ID",
    "id",
    "check_id",
  ),
  Name: text({
    description: `${CHECK_MEANINGS.Name} A check outside a service definition needs one. Within a service, the default is \`Service 'NAME' check\`.`,
  }),
  Notes: text({ description: CHECK_MEANINGS.Notes }),
  ServiceID: alias(
    text({
      description:
        "The ID of the instance on this agent that the check tests. If it is empty, the check tests the node, and counts for all its instances. A check within a service definition always tests that service.",
    }),
    "service_id",
  ),
  Token: text({
    description:
      "The ACL token with which the agent writes the check to the catalog. A check within a service uses the token of the service by default. In a registration over HTTP, a token that the request sends takes precedence.",
  }),
  Status: text({
    description:
      "The status of the check until its first result: `passing`, `warning` or `critical` (the default).",
  }),
  ScriptArgs: alias(
    list(text(), {
      description:
        "Makes this a script check, which runs this program with these arguments, without a shell. Exit code 0 is passing, 1 is a warning, and any other is critical. The agent needs `enable_script_checks`, or `enable_local_script_checks` for checks in its configuration files.",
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
      description: "If true, a TCP check also needs a successful TLS handshake. Default: false.",
    }),
    "tcp_use_tls",
  ),
  UDP: text({
    description:
      "Makes this a UDP check, which sends an empty datagram to this `host:port`. The check is critical if the host is unknown or the port is reported as closed. It passes with any response, and also without one.",
  }),
  Interval: duration({
    description:
      "The time from the end of one run to the start of the next, such as `10s`. Required for all checks except TTL and alias checks. The minimum is 1 second.",
  }),
  AliasNode: alias(
    text({
      description:
        "Makes this an alias check, which copies the worst status of the checks of this node in the catalog. With `AliasService`, the checks of that instance count too.",
    }),
    "alias_node",
  ),
  AliasService: alias(
    text({
      description:
        "Makes this an alias check, which copies the worst status of the checks of the instance with this ID, and of its node. The instance is on this agent, unless `AliasNode` is set.",
    }),
    "alias_service",
  ),
  DockerContainerID: alias(
    text({
      description:
        "Makes this a Docker check, which runs the program of `ScriptArgs` inside the container with this ID or name. The agent reaches Docker at `DOCKER_HOST`, or at its default socket.",
    }),
    "docker_container_id",
  ),
  Shell: text({
    description:
      "Has no effect, because a Docker check runs `ScriptArgs` without a shell. It is accepted so that existing definitions work.",
  }),
  GRPC: text({ description: CHECK_MEANINGS.GRPC }),
  GRPCUseTLS: alias(bool({ description: CHECK_MEANINGS.GRPCUseTLS }), "grpc_use_tls"),
  H2PING: text({
    description:
      "Makes this an HTTP/2 ping check, which connects to this `host:port`, and passes if the server acknowledges a PING frame.",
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
        "Makes this a check of the systemd unit or Windows service with this name. A running service is passing, one that starts or stops is a warning, and any other is critical.",
    }),
    "os_service",
  ),
  TLSServerName: alias(
    text({
      description:
        "The name that a check with TLS requests, and expects in the certificate of its target. Default: the host of the target.",
    }),
    "tls_server_name",
  ),
  TLSSkipVerify: alias(bool({ description: CHECK_MEANINGS.TLSSkipVerify }), "tls_skip_verify"),
  Timeout: duration({
    description:
      "The time after which a run is stopped and counts as failed. Default: 10 seconds; 30 seconds for script and OS service checks, and 5 minutes for Docker checks.",
  }),
  TTL: duration({
    description:
      "Makes this a TTL check, such as `30s`. The application itself reports its status, for example with `PUT /v1/agent/check/pass/ID`. The check becomes critical if no report arrives for this long. It cannot be combined with `Interval`.",
  }),
  SuccessBeforePassing: alias(
    int({
      description:
        "The number of successful runs in a row after which the check takes their status. A warning counts as a success. Default: 0, so the first success counts. It has no effect on TTL and alias checks.",
    }),
    "success_before_passing",
  ),
  FailuresBeforeWarning: alias(
    int({
      description:
        "The number of failed runs in a row after which the check becomes a warning, until it becomes critical. It cannot exceed `FailuresBeforeCritical`. Default: the same number, so there is no warning.",
    }),
    "failures_before_warning",
  ),
  FailuresBeforeCritical: alias(
    int({
      description:
        "The number of failed runs in a row after which the check becomes critical. Default: 0, so the first failure counts. It has no effect on TTL and alias checks.",
    }),
    "failures_before_critical",
  ),
  StartPeriod: alias(
    duration({
      description:
        "The time after the start of the check in which failures are ignored, so that a slow service can start. The first success ends the period. A TTL check does not expire for the first time before its end. Default: none.",
    }),
    "start_period",
  ),
  InitialDelay: alias(
    duration({
      description:
        "The time before the first run of a check with an `Interval`. Default: a time within the first interval, chosen so that checks do not all run at once.",
    }),
    "initial_delay",
  ),
  DeregisterCriticalServiceAfter: alias(
    duration({
      description:
        "If the check stays critical for this long, the agent deregisters its service instance with all its checks. The minimum is 1 minute, and the agent looks for such checks every 30 seconds. Default: never.",
    }),
    "deregister_critical_service_after",
  ),
  OutputMaxSize: alias(
    int({
      description:
        "The number of bytes of the check's output that are kept. It can only lower the agent's `check_output_max_size`, which is also the default (4096).",
    }),
    "output_max_size",
  ),
});
export type CheckDefinition = Static<typeof CheckDefinition>;

/** The JSON of a proxy outside the catalog. Consul 1.8 refuses a `Mode`, even an empty one. */
export const ProxyDefinition = struct("ConnectProxyConfig", {
  ...ConnectProxyConfig.properties,
  Mode: omitEmpty(ConnectProxyConfig.properties.Mode),
});

const serviceFields = {
  Kind: text({ description: SERVICE_MEANINGS.Kind }),
  ID: text({ description: SERVICE_MEANINGS.ID }),
  Name: text({
    description: `${SERVICE_MEANINGS.Service} Required. Use only letters, digits and \`-\`, so that DNS can find it.`,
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
    "One health check of the instance, which the agent runs.",
    pointer(CheckDefinition),
  ),
  Checks: list(CheckDefinition, {
    description:
      "Several health checks of the instance, in addition to `Check`. The worst status among them is the health of the instance.",
  }),
  Weights: described(SERVICE_MEANINGS.Weights, pointer(Weights)),
  Token: text({
    description:
      "The ACL token with which the agent writes the instance to the catalog. It needs `service:write` for the name of the service. In a registration over HTTP, a token that the request sends takes precedence.",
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
          description: "Must be false, because a proxy cannot be a native service of the mesh.",
        }),
        SidecarService: alias(
          any({
            description: "Must be absent, because a sidecar cannot have a sidecar of its own.",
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
          "Registers a sidecar proxy together with the service. An empty block is enough: the proxy gets the name `NAME-sidecar-proxy`, a port from `ports.sidecar_min_port` on, the address, tags and metadata of the service, and two checks. The block has the fields of a service, except `ID`.",
          alias(pointer(SidecarService), "sidecar_service"),
        ),
      }),
    ),
  ),
});
export type ServiceDefinition = Static<typeof ServiceDefinition>;
