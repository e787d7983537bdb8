/**
 * Nodes, services and checks, in the format of Consul's HTTP API ("Catalog", "Health") and of its
 * Raft log.
 */
import { MESH_MEANINGS } from "./mesh-meanings.ts";
import { CHECK_MEANINGS } from "./check-meanings.ts";
import { NODE_MEANINGS, SERVICE_MEANINGS } from "./catalog-meanings.ts";
import { COMMON_MEANINGS, RAFT_INDEXES } from "../schema/common-meanings.ts";
import { foldCase } from "./fold-case.ts";
import { AccessLogsConfig, EnvoyExtension, TransparentProxyConfig } from "./proxy-settings.ts";
import {
  alias,
  any,
  bool,
  described,
  duration,
  extension,
  int,
  list,
  map,
  omitEmpty,
  omitZero,
  orWhenNil,
  pointer,
  stored,
  struct,
  text,
  type Static,
} from "../schema/schema.ts";
import { zeroValue } from "../schema/zero-value.ts";

/**
 * The region and the zone in which a node or a service runs. Consul has had it since version 1.17.
 * Rollcall stores and returns it without change.
 */
export const Locality = struct("Locality", {
  Region: omitEmpty(text({ description: COMMON_MEANINGS.Region })),
  Zone: omitEmpty(text({ description: COMMON_MEANINGS.Zone })),
});

/**
 * Role of a service among AI workloads, with its settings. In Consul since version 2.0. Stored and
 * returned without change.
 */
export const ServiceAi = map(any(), {
  description: "The service's AI workload role and settings. Informational only.",
});

/** Marks a record that was imported from another cluster. */
const imported = {
  PeerName: extension(omitEmpty(text({ description: COMMON_MEANINGS.PeerName }))),
};

export const Node = stored(
  struct(
    "Node",
    {
      ID: text({ description: NODE_MEANINGS.ID }),
      Node: text({ description: NODE_MEANINGS.Node }),
      Address: text({ description: NODE_MEANINGS.Address }),
      Datacenter: text({ description: NODE_MEANINGS.Datacenter }),
      TaggedAddresses: map(text(), { description: NODE_MEANINGS.TaggedAddresses }),
      Meta: map(text(), { description: NODE_MEANINGS.Meta }),
      Locality: described(NODE_MEANINGS.Locality, extension(omitEmpty(pointer(Locality)))),
      ...RAFT_INDEXES,
    },
    imported,
  ),
);
export type Node = Static<typeof Node>;

export const ServiceAddress = struct("ServiceAddress", {
  Address: text({
    description: "The instance's IP address or hostname on the network identified by the tag.",
  }),
  Port: int({ description: "The instance's port at this tagged address." }),
});
export type ServiceAddress = Static<typeof ServiceAddress>;

/** A named port of a service. In Consul since version 1.22. */
export const ServicePort = struct("ServicePort", {
  Name: text({
    description:
      "The name of the port, such as `http` or `metrics`. It must be unique within the instance.",
  }),
  Port: int({ description: "The port number, which must be greater than 0." }),
  Default: bool({
    description:
      "If true, this port is used when a client doesn't request one by name. Exactly one port must be the default.",
  }),
});
export type ServicePort = Static<typeof ServicePort>;

export const Weights = struct("Weights", {
  Passing: int({ description: SERVICE_MEANINGS.Passing }),
  Warning: int({ description: SERVICE_MEANINGS.Warning }),
});
export type Weights = Static<typeof Weights>;

/** A text field that messages and JSON omit while it is empty. */
const newText = (snakeCase: string) => alias(extension(omitEmpty(text())), snakeCase);

/** How traffic to other datacenters passes mesh gateways: "none", "local" or "remote". */
export const MeshGatewayConfig = struct("MeshGatewayConfig", {
  Mode: omitEmpty(
    text({
      description:
        "With `local`, connections go through a mesh gateway in the caller's datacenter first. With `remote`, they go straight to a mesh gateway in the destination's datacenter. With `none`, they go straight to the instance. If empty, the mode is inherited from a broader setting, falling back to `none`.",
    }),
  ),
});

export const Upstream = struct(
  "Upstream",
  {
    DestinationType: alias(
      text({ description: SERVICE_MEANINGS.DestinationType }),
      "destination_type",
    ),
    DestinationNamespace: alias(
      omitEmpty(text({ description: COMMON_MEANINGS.Namespace })),
      "destination_namespace",
    ),
    DestinationName: alias(
      text({
        description:
          "The name of the service or prepared query to forward connections to. Required.",
      }),
      "destination_name",
    ),
    Datacenter: text({ description: SERVICE_MEANINGS.UpstreamDatacenter }),
    LocalBindAddress: alias(
      omitEmpty(
        text({
          description:
            "The IP address on which the proxy listens for connections to this upstream. Default: `127.0.0.1`.",
        }),
      ),
      "local_bind_address",
    ),
    LocalBindPort: alias(
      omitEmpty(
        int({
          description:
            "The local port that the service uses to reach this upstream. Either this field or `LocalBindSocketPath` is required.",
        }),
      ),
      "local_bind_port",
    ),
    Config: omitEmpty(
      map(any(), {
        description:
          "Additional proxy settings for this upstream, such as `protocol`, `connect_timeout_ms`, `limits` and `passive_health_check`. The [proxy settings reference](../reference/proxy-config.md#upstreams) explains each key.",
      }),
    ),
    MeshGateway: described(MESH_MEANINGS.MeshGateway, alias(MeshGatewayConfig, "mesh_gateway")),
    DestinationPeer: described(
      "The name of the peer cluster that exports the destination. Can't be combined with `Datacenter`.",
      newText("destination_peer"),
    ),
    DestinationPort: described(
      "Named ports aren't supported in the mesh. The field is stored, but a proxy that sets it receives no configuration.",
      newText("destination_port"),
    ),
    DestinationPartition: described(COMMON_MEANINGS.Partition, newText("destination_partition")),
    LocalBindSocketPath: described(
      "The path of a Unix socket on which the proxy listens for this upstream, instead of `LocalBindPort`.",
      newText("local_bind_socket_path"),
    ),
    LocalBindSocketMode: described(
      "The file mode for `LocalBindSocketPath`, in octal, such as `0600`.",
      newText("local_bind_socket_mode"),
    ),
    CentrallyConfigured: extension(
      omitEmpty(
        bool({
          description:
            "True if the upstream comes from a config entry rather than the proxy's registration. Don't set it yourself.",
        }),
      ),
    ),
  },
  { IngressHosts: list(text()) },
);
export type Upstream = Static<typeof Upstream>;

export const ExposePath = struct("ExposePath", {
  ListenerPort: alias(
    omitEmpty(
      int({
        description:
          "The port on which the proxy serves this path. Each exposed path needs its own port. Required.",
      }),
    ),
    "listener_port",
  ),
  Path: omitEmpty(
    text({ description: "The exact HTTP path to expose, such as `/metrics`. Required." }),
  ),
  LocalPathPort: alias(
    omitEmpty(int({ description: "The port on which the service itself serves this path." })),
    "local_path_port",
  ),
  Protocol: omitEmpty(
    text({ description: "The protocol of the exposed path: `http` (the default) or `http2`." }),
  ),
  ParsedFromCheck: alias(
    omitEmpty(bool({ description: SERVICE_MEANINGS.ParsedFromCheck })),
    "parsed_from_check",
  ),
});

/** Paths of a service that a proxy serves without TLS, for checks and metrics. */
export const ExposeConfig = struct("ExposeConfig", {
  Checks: omitEmpty(
    bool({
      description:
        "If true, the agent runs the service's HTTP and gRPC checks through the proxy, on ports starting at `ports.expose_min_port`. TLS checks still run directly. Default: false.",
    }),
  ),
  Paths: omitEmpty(list(ExposePath, { description: SERVICE_MEANINGS.ExposePaths })),
});

export const ConnectProxyConfig = struct("ConnectProxyConfig", {
  DestinationServiceName: alias(
    omitEmpty(
      text({
        description:
          "The name of the service that this proxy represents in the mesh. Required for a `connect-proxy`. For a sidecar, defaults to its service's name.",
      }),
    ),
    "destination_service_name",
  ),
  DestinationServiceID: alias(
    omitEmpty(
      text({
        description:
          "The ID of the local instance that this proxy represents. For a sidecar, defaults to its service's ID.",
      }),
    ),
    "destination_service_id",
  ),
  LocalServiceAddress: alias(
    omitEmpty(
      text({
        description: "The address to forward incoming connections to. Default: `127.0.0.1`.",
      }),
    ),
    "local_service_address",
  ),
  LocalServicePort: alias(
    omitEmpty(
      int({
        description:
          "The port to forward incoming connections to. For a sidecar, defaults to its service's port.",
      }),
    ),
    "local_service_port",
  ),
  Config: omitEmpty(
    map(any(), {
      description:
        "Additional proxy settings, such as `protocol`, `bind_address` and `local_connect_timeout_ms`. They override config entries. The [proxy settings reference](../reference/proxy-config.md) explains each key.",
    }),
  ),
  Upstreams: omitEmpty(list(Upstream, { description: SERVICE_MEANINGS.Upstreams })),
  MeshGateway: described(MESH_MEANINGS.MeshGateway, alias(MeshGatewayConfig, "mesh_gateway")),
  Expose: described(SERVICE_MEANINGS.Expose, ExposeConfig),
  LocalServiceSocketPath: described(
    "The path of a Unix socket to forward incoming connections to, instead of an address and port.",
    newText("local_service_socket_path"),
  ),
  Mode: extension(text({ description: MESH_MEANINGS.Mode })),
  TransparentProxy: described(
    MESH_MEANINGS.TransparentProxy,
    alias(extension(omitZero(TransparentProxyConfig)), "transparent_proxy"),
  ),
  MutualTLSMode: described(MESH_MEANINGS.MutualTLSMode, newText("mutual_tls_mode")),
  AccessLogs: described(
    MESH_MEANINGS.AccessLogs,
    alias(extension(omitZero(AccessLogsConfig)), "access_logs"),
  ),
  EnvoyExtensions: alias(
    extension(omitEmpty(list(EnvoyExtension, { description: MESH_MEANINGS.EnvoyExtensions }))),
    "envoy_extensions",
  ),
});
export type ConnectProxyConfig = Static<typeof ConnectProxyConfig>;
export const ZERO_PROXY = zeroValue(ConnectProxyConfig);

const PeeringServiceMeta = struct("PeeringServiceMeta", {
  SNI: list(text()),
  SpiffeID: list(text()),
  Protocol: text(),
});

/**
 * The mesh settings of a service. `SidecarService` is only passed on: agents register sidecars as
 * separate services.
 */
export const ServiceConnect = struct(
  "ServiceConnect",
  { Native: omitEmpty(bool({ description: SERVICE_MEANINGS.Native })) },
  { SidecarService: any(), PeerMeta: extension(pointer(PeeringServiceMeta)) },
);
export type ServiceConnect = Static<typeof ServiceConnect>;

export const NodeService = stored(
  struct(
    "NodeService",
    {
      Kind: omitEmpty(text({ description: SERVICE_MEANINGS.Kind })),
      ID: text({ description: SERVICE_MEANINGS.ID }),
      Service: text({ description: SERVICE_MEANINGS.Service }),
      Tags: list(text(), { description: SERVICE_MEANINGS.Tags }),
      Address: text({ description: SERVICE_MEANINGS.Address }),
      TaggedAddresses: omitEmpty(
        map(ServiceAddress, { description: SERVICE_MEANINGS.TaggedAddresses }),
      ),
      Meta: map(text(), { description: SERVICE_MEANINGS.Meta }),
      Port: omitEmpty(int({ description: SERVICE_MEANINGS.Port })),
      Ports: extension(omitEmpty(list(ServicePort, { description: SERVICE_MEANINGS.Ports }))),
      SocketPath: extension(omitEmpty(text({ description: SERVICE_MEANINGS.SocketPath }))),
      Weights: described(SERVICE_MEANINGS.Weights, orWhenNil(Weights, { Passing: 1, Warning: 1 })),
      EnableTagOverride: bool({ description: SERVICE_MEANINGS.EnableTagOverride }),
      Locality: described(SERVICE_MEANINGS.Locality, extension(omitEmpty(pointer(Locality)))),
      AI: extension(omitEmpty(ServiceAi)),
      Proxy: described(SERVICE_MEANINGS.Proxy, ConnectProxyConfig),
      Connect: described(SERVICE_MEANINGS.Connect, ServiceConnect),
      PeerName: extension(text({ description: COMMON_MEANINGS.PeerName })),
      ...RAFT_INDEXES,
    },
    { LocallyRegisteredAsSidecar: bool() },
  ),
);
export type NodeService = Static<typeof NodeService>;
export const DEFAULT_SERVICE: NodeService = {
  ...zeroValue(NodeService),
  Weights: { Passing: 1, Warning: 1 },
};

/** A service instance with its node: an item of `/v1/catalog/service/:name`. */
export const ServiceNode = struct(
  "ServiceNode",
  {
    ID: text({ description: NODE_MEANINGS.ID }),
    Node: text({ description: NODE_MEANINGS.Node }),
    Address: text({ description: NODE_MEANINGS.Address }),
    Datacenter: text({ description: NODE_MEANINGS.Datacenter }),
    TaggedAddresses: map(text(), { description: NODE_MEANINGS.TaggedAddresses }),
    NodeMeta: map(text(), { description: NODE_MEANINGS.Meta }),
    ServiceKind: text({ description: SERVICE_MEANINGS.Kind }),
    ServiceID: text({ description: SERVICE_MEANINGS.ID }),
    ServiceName: text({ description: SERVICE_MEANINGS.Service }),
    ServiceTags: list(text(), { description: SERVICE_MEANINGS.Tags }),
    ServiceAddress: text({ description: SERVICE_MEANINGS.Address }),
    ServiceTaggedAddresses: omitEmpty(
      map(ServiceAddress, { description: SERVICE_MEANINGS.TaggedAddresses }),
    ),
    ServiceWeights: described(SERVICE_MEANINGS.Weights, Weights),
    ServiceMeta: map(text(), { description: SERVICE_MEANINGS.Meta }),
    ServicePort: int({ description: SERVICE_MEANINGS.Port }),
    ServicePorts: extension(omitEmpty(list(ServicePort, { description: SERVICE_MEANINGS.Ports }))),
    ServiceSocketPath: extension(text({ description: SERVICE_MEANINGS.SocketPath })),
    ServiceEnableTagOverride: bool({ description: SERVICE_MEANINGS.EnableTagOverride }),
    ServiceProxy: described(SERVICE_MEANINGS.Proxy, ConnectProxyConfig),
    ServiceConnect: described(SERVICE_MEANINGS.Connect, ServiceConnect),
    ServiceLocality: described(SERVICE_MEANINGS.Locality, extension(pointer(Locality))),
    ...RAFT_INDEXES,
  },
  imported,
);
export type ServiceNode = Static<typeof ServiceNode>;

/** How to run a check that is registered in the catalog. Servers run it only for external nodes. */
export const HealthCheckDefinition = struct("HealthCheckDefinition", {
  Interval: omitEmpty(
    duration({
      output: "string",
      description:
        "How often to run an external node's check. Default: 30 seconds; the minimum is 1 second.",
    }),
  ),
  OutputMaxSize: omitEmpty(
    int({
      description:
        "Stored but unused. The servers apply their own `check_output_max_size` to external node checks.",
    }),
  ),
  Timeout: omitEmpty(
    duration({
      output: "string",
      description: "How long the check can run before it's marked critical. Default: 10 seconds.",
    }),
  ),
  DeregisterCriticalServiceAfter: omitEmpty(
    duration({
      output: "string",
      description:
        "If an external node's check stays critical for this long, the servers deregister its service instance. Default: never.",
    }),
  ),
  HTTP: omitEmpty(text({ description: CHECK_MEANINGS.HTTP })),
  Header: omitEmpty(map(list(text()), { description: CHECK_MEANINGS.Header })),
  Method: omitEmpty(text({ description: CHECK_MEANINGS.Method })),
  Body: omitEmpty(text({ description: CHECK_MEANINGS.Body })),
  TLSSkipVerify: omitEmpty(bool({ description: CHECK_MEANINGS.TLSSkipVerify })),
  TCP: omitEmpty(text({ description: CHECK_MEANINGS.TCP })),
  ScriptArgs: omitEmpty(list(text(), { description: CHECK_MEANINGS.OnlyStored })),
  DockerContainerID: omitEmpty(text({ description: CHECK_MEANINGS.OnlyStored })),
  Shell: omitEmpty(text({ description: CHECK_MEANINGS.OnlyStored })),
  GRPC: omitEmpty(text({ description: CHECK_MEANINGS.GRPC })),
  GRPCUseTLS: omitEmpty(bool({ description: CHECK_MEANINGS.GRPCUseTLS })),
  AliasNode: omitEmpty(text({ description: CHECK_MEANINGS.OnlyStored })),
  AliasService: omitEmpty(text({ description: CHECK_MEANINGS.OnlyStored })),
  TTL: omitEmpty(duration({ output: "string", description: CHECK_MEANINGS.OnlyStored })),
  TLSServerName: extension(omitEmpty(text({ description: CHECK_MEANINGS.OnlyStored }))),
  DisableRedirects: extension(omitEmpty(bool({ description: CHECK_MEANINGS.OnlyStored }))),
  TCPUseTLS: extension(omitEmpty(bool({ description: CHECK_MEANINGS.OnlyStored }))),
  UDP: extension(omitEmpty(text({ description: CHECK_MEANINGS.OnlyStored }))),
  H2PING: extension(omitEmpty(text({ description: CHECK_MEANINGS.OnlyStored }))),
  H2PingUseTLS: extension(omitEmpty(bool({ description: CHECK_MEANINGS.OnlyStored }))),
  OSService: extension(omitEmpty(text({ description: CHECK_MEANINGS.OnlyStored }))),
  SessionName: extension(
    omitEmpty(
      text({
        description:
          "For a `session` check, the servers keep the check passing while its node has a session with this name, and critical otherwise.",
      }),
    ),
  ),
});
export type HealthCheckDefinition = Static<typeof HealthCheckDefinition>;
export const ZERO_CHECK_DEFINITION = zeroValue(HealthCheckDefinition);

/**
 * Returns the `Type` of a catalog check; empty if its definition has none. If it has several, the
 * first one below applies.
 */
export function catalogCheckType(of: HealthCheckDefinition): string {
  const isAlias = of.AliasNode !== "" || of.AliasService !== "";
  if (of.Interval <= 0) return of.TTL > 0 ? "ttl" : isAlias ? "alias" : "";
  if (of.GRPC !== "") return "grpc";
  if (of.HTTP !== "") return "http";
  if (of.TTL > 0) return "ttl";
  if (of.TCP !== "") return "tcp";
  if (of.UDP !== "") return "udp";
  if (of.H2PING !== "") return "h2ping";
  if (of.OSService !== "") return "os_service";
  if (isAlias) return "alias";
  if ((of.ScriptArgs?.length ?? 0) === 0) return "";
  return of.DockerContainerID === "" ? "script" : "docker";
}

export type CheckStatus = "passing" | "warning" | "critical";

export const HealthCheck = stored(
  struct(
    "HealthCheck",
    {
      Node: text({ description: CHECK_MEANINGS.Node }),
      CheckID: text({ description: CHECK_MEANINGS.CheckID }),
      Name: text({ description: CHECK_MEANINGS.Name }),
      Status: text({
        description:
          "The check's result: `passing`, `warning` or `critical`. DNS excludes instances with a critical check.",
      }),
      Notes: text({ description: CHECK_MEANINGS.Notes }),
      Output: text({
        description:
          "The output from the check's last run, such as the service's response or an error. While the check keeps passing, its output is synced to the catalog only once per `check_update_interval`.",
      }),
      ServiceID: text({
        description:
          "The ID of the service instance being checked. If empty, this is a node check, which affects every instance on the node.",
      }),
      ServiceName: text({
        description:
          "The name of the service being checked, copied from the instance. Empty for node checks.",
      }),
      ServiceTags: list(text(), {
        description: "The tags copied from the instance being checked.",
      }),
      Type: text({
        description:
          "The check type: `http`, `tcp`, `udp`, `grpc`, `h2ping`, `ttl`, `script`, `docker`, `os_service`, `alias`, `maintenance` or `session`. Empty for `serfHealth`, which reports whether the node's agent is alive.",
      }),
      Interval: extension(
        text({
          description:
            "How often the check runs, such as `10s`. Informational only. Empty or `0s` if no agent runs the check periodically.",
        }),
      ),
      Timeout: extension(
        text({
          description:
            "The timeout for each run, such as `5s`. Informational only. Empty or `0s` if the check definition doesn't set one.",
        }),
      ),
      ExposedPort: extension(
        int({
          description:
            "The proxy port that the agent runs this check through if `Expose.Checks` is set, otherwise 0.",
        }),
      ),
      Definition: described(
        "How to run a check that was registered directly in the catalog. The servers run it only if the node's `external-node` metadata is `true`. Empty for agent checks. Unless the token can write the check, `***` replaces its header values, body and script arguments, and the credentials and query in its URL.",
        HealthCheckDefinition,
      ),
      ...RAFT_INDEXES,
    },
    imported,
  ),
);
export type HealthCheck = Static<typeof HealthCheck>;
export const ZERO_CHECK = zeroValue(HealthCheck);

/** A service instance with its node and checks: an item of `/v1/health/service/:name`. */
export const CheckServiceNode = struct("CheckServiceNode", {
  Node: described("The node that the instance runs on.", Node),
  Service: described("The service instance, with its address, port and tags.", NodeService),
  Checks: list(HealthCheck, {
    description:
      "The instance's service and node checks. The worst status determines the instance's health.",
  }),
});
export type CheckServiceNode = Static<typeof CheckServiceNode>;

export const NodeServices = struct("NodeServices", {
  Node: described("The requested node.", Node),
  Services: map(NodeService, { description: "The service instances on the node, keyed by ID." }),
});
export type NodeServices = Static<typeof NodeServices>;

export const NodeServiceList = struct("NodeServiceList", {
  Node: described("The requested node, or null if it isn't in the catalog.", pointer(Node)),
  Services: list(NodeService, {
    description: "The service instances registered on the node.",
  }),
});
export type NodeServiceList = Static<typeof NodeServiceList>;

/** A node with its services and checks, for the web UI. */
export const NodeInfo = struct(
  "NodeInfo",
  {
    ID: text({ description: NODE_MEANINGS.ID }),
    Node: text({ description: NODE_MEANINGS.Node }),
    Address: text({ description: NODE_MEANINGS.Address }),
    TaggedAddresses: map(text(), { description: NODE_MEANINGS.TaggedAddresses }),
    Meta: map(text(), { description: NODE_MEANINGS.Meta }),
    Services: list(NodeService, {
      description: "The service instances registered on the node.",
    }),
    Checks: list(HealthCheck, {
      description: "The checks for the node and all of its service instances.",
    }),
  },
  imported,
);
export type NodeInfo = Static<typeof NodeInfo>;

/**
 * The field that says that the token of a catalog write belongs to the client that requested the
 * change. Without it, the write can be the sync of an agent, which uses a stored token whoever
 * caused the change. Only the history uses the field, and no log command contains it.
 */
const FROM_CALLER = { IsFromCaller: extension(bool()) };

/** Body of `/v1/catalog/register` and of log command 0. */
export const RegisterRequest = stored(
  struct(
    "RegisterRequest",
    {
      Datacenter: text({ description: COMMON_MEANINGS.Datacenter }),
      ID: text({
        description: "The node's UUID. Optional, but it lets the catalog recognize a renamed node.",
      }),
      Node: text({ description: "The name of the node to create or update. Required." }),
      Address: text({
        description: `${NODE_MEANINGS.Address} Required unless \`SkipNodeUpdate\` is set.`,
      }),
      TaggedAddresses: map(text(), { description: NODE_MEANINGS.TaggedAddresses }),
      NodeMeta: map(text(), { description: NODE_MEANINGS.Meta }),
      Service: described(
        "A service instance to create or replace on the node.",
        pointer(NodeService),
      ),
      Check: described(
        "A check to create or replace on the node. This only stores the check; no agent runs it.",
        pointer(HealthCheck),
      ),
      Checks: list(HealthCheck, {
        description: "A list of checks to create or replace on the node, in addition to `Check`.",
      }),
      Locality: described(NODE_MEANINGS.Locality, extension(omitEmpty(pointer(Locality)))),
      SkipNodeUpdate: bool({
        description:
          "If true, an existing node keeps its address and metadata, and only the service and checks are written. Default: false.",
      }),
    },
    { Token: text(), ...RAFT_INDEXES, PeerName: extension(text()), ...FROM_CALLER },
  ),
);
export type RegisterRequest = Static<typeof RegisterRequest>;

/** Body of `/v1/catalog/deregister` and of log command 1. */
export const DeregisterRequest = struct(
  "DeregisterRequest",
  {
    Datacenter: text({ description: COMMON_MEANINGS.Datacenter }),
    Node: text({
      description:
        "The name of the node. Required. Without `ServiceID` and `CheckID`, the whole node is removed, with all its services and checks.",
    }),
    ServiceID: text({
      description:
        "The ID of the service instance to remove from the node, together with its checks.",
    }),
    CheckID: text({
      description: "The ID of the check to remove from the node. Ignored if `ServiceID` is set.",
    }),
  },
  { Token: text(), PeerName: extension(text()), ...FROM_CALLER },
);
export type DeregisterRequest = Static<typeof DeregisterRequest>;

/** The service of each server, and the check with the gossip state of each node. */
export const CONSUL_SERVICE = "consul";
export const SERF_HEALTH = "serfHealth";
/**
 * The key in the `Meta` of `service-defaults` whose value "true" makes a service fail open
 * (rpc/feeds/fail-open.ts).
 */
export const FAIL_OPEN = "fail-open";
/** The key in the `Meta` of a node whose value "true" makes the servers run that node's checks. */
export const EXTERNAL_NODE_META = "external-node";
export const EXTERNAL_NODE_HEALTH = "externalNodeHealth";
export const NODE_MAINTENANCE = "_node_maintenance";
export const SERVICE_MAINTENANCE_PREFIX = "_service_maintenance:";

const CHECKS_OF_NODES: ReadonlySet<string> = new Set(
  [SERF_HEALTH, NODE_MAINTENANCE, EXTERNAL_NODE_HEALTH].map(foldCase),
);

/** Whether a check with this ID always belongs to the node, even if it names a service. */
export const isCheckOfNode = (checkId: string): boolean => CHECKS_OF_NODES.has(foldCase(checkId));

/** Whether a check enables the maintenance mode of a node or a service. */
export const isMaintenance = ({ CheckID }: Pick<HealthCheck, "CheckID">): boolean =>
  CheckID === NODE_MAINTENANCE || CheckID.startsWith(SERVICE_MAINTENANCE_PREFIX);
/** Whether a check reports that its node has failed in the gossip pool. */
export const isNodeFailure = ({ CheckID, Status }: HealthCheck): boolean =>
  CheckID === SERF_HEALTH && Status === "critical";

/**
 * Returns the ID of the service whose maintenance mode a check with this ID enables; undefined for
 * other checks.
 */
export const serviceOfMaintenance = (checkId: string): string | undefined =>
  foldCase(checkId).startsWith(SERVICE_MAINTENANCE_PREFIX)
    ? checkId.slice(SERVICE_MAINTENANCE_PREFIX.length)
    : undefined;

/** Returns the address at which an instance is reached, from another datacenter if `isRemote`. */
export function instanceAddress(
  node: Node,
  service: NodeService,
  isRemote: boolean,
): ServiceAddress {
  const { Address, Port } = service;
  const wan = isRemote ? service.TaggedAddresses?.["wan"] : undefined;
  if (wan !== undefined && wan.Address !== "") return wan;
  const wanNode = isRemote ? node.TaggedAddresses?.["wan"] : undefined;
  return { Address: Address || wanNode || node.Address, Port };
}
