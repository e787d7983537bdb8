/**
 * Config entries: cluster-wide settings of the service mesh (Consul docs: "Configuration Entries").
 */
import { MESH_MEANINGS } from "../catalog/mesh-meanings.ts";
import { SERVICE_MEANINGS } from "../catalog/catalog-meanings.ts";
import { COMMON_MEANINGS } from "../schema/common-meanings.ts";
import {
  ApiGateway,
  BoundApiGateway,
  FileSystemCertificate,
  HttpRoute,
  InlineCertificate,
  TcpRoute,
} from "./api-gateway-entries.ts";
import { ExposeConfig, MeshGatewayConfig } from "../catalog/catalog.ts";
import {
  FailoverPolicy,
  PrioritizeByLocality,
  ServiceResolver,
  ServiceRouter,
  ServiceSplitter,
} from "./chain-entries.ts";
import { ENTRY_HEAD, ENTRY_TAIL, later, newest, PassiveHealthCheck } from "./entry-fields.ts";
import { IngressGateway, TerminatingGateway } from "./gateway-entries.ts";
import { ServiceIntentions } from "./intention.ts";
import { JwtProvider } from "./jwt-provider.ts";
import {
  AccessLogsConfig,
  EnvoyExtension,
  TransparentProxyConfig,
} from "../catalog/proxy-settings.ts";
import {
  alias,
  any,
  bool,
  described,
  extension,
  int,
  list,
  map,
  nullableInt,
  omitEmpty,
  pointer,
  struct,
  text,
  uint32,
  type Static,
} from "../schema/schema.ts";

/** How the proxies of a service reach one of its upstreams, or all of them. */
const UpstreamConfig = struct("UpstreamConfig", {
  Name: omitEmpty(
    text({
      description:
        "The name of the upstream service to which these settings apply. Required in `Overrides`, and not allowed in `Defaults`.",
    }),
  ),
  Peer: text({
    description:
      "The name of the peer that exports the upstream service. Empty for services in this cluster.",
  }),
  Protocol: omitEmpty(
    text({
      description:
        "The protocol used to connect to the upstream: `tcp`, `http`, `http2` or `grpc`. Default: the upstream service's protocol.",
    }),
  ),
  ConnectTimeoutMs: omitEmpty(
    int({
      description:
        "The timeout for connecting to an upstream instance, in milliseconds. Default: `ConnectTimeout` from its `service-resolver`, or 5000.",
    }),
  ),
  MeshGateway: described(MESH_MEANINGS.MeshGateway, MeshGatewayConfig),
  Limits: described(
    "Limits on the connections and requests that each proxy sends to the upstream.",
    omitEmpty(
      pointer(
        struct("UpstreamLimits", {
          MaxConnections: omitEmpty(nullableInt({ description: MESH_MEANINGS.MaxConnections })),
          MaxPendingRequests: omitEmpty(
            nullableInt({ description: MESH_MEANINGS.MaxPendingRequests }),
          ),
          MaxConcurrentRequests: omitEmpty(
            nullableInt({ description: MESH_MEANINGS.MaxConcurrentRequests }),
          ),
        }),
      ),
    ),
  ),
  PassiveHealthCheck: described(
    MESH_MEANINGS.PassiveHealthCheck,
    omitEmpty(pointer(PassiveHealthCheck)),
  ),
  BalanceOutboundConnections: omitEmpty(
    text({
      description:
        "Set to `exact_balance` to make Envoy spread the connections to this upstream evenly across its threads. By default, the operating system distributes them.",
    }),
  ),
  EnvoyListenerJSON: omitEmpty(
    text({
      description:
        "A complete Envoy listener, as a JSON string, that replaces the generated listener for this upstream. Setting it requires `mesh:write`.",
    }),
  ),
  EnvoyClusterJSON: omitEmpty(
    text({
      description:
        "A complete Envoy cluster, as a JSON string, that replaces the generated cluster for this upstream. Setting it requires `mesh:write`.",
    }),
  ),
});
export type UpstreamConfig = Static<typeof UpstreamConfig>;

/** How a service reaches its upstreams, and whether it accepts connections without mutual TLS. */
export const PROXY_MODE = {
  Mode: later(text({ description: MESH_MEANINGS.Mode })),
  TransparentProxy: described(MESH_MEANINGS.TransparentProxy, later(TransparentProxyConfig)),
  MutualTLSMode: later(text({ description: MESH_MEANINGS.MutualTLSMode })),
};

/**
 * Addresses outside of the catalog, which transparent proxies reach through a terminating gateway.
 */
export const DestinationConfig = struct("DestinationConfig", {
  Addresses: omitEmpty(
    list(text(), {
      description:
        "The hostnames and IP addresses of the destination, without wildcards. At least one is required.",
    }),
  ),
  Port: omitEmpty(int({ description: "The destination port, from 1 to 65535. Required." })),
});
export type DestinationConfig = Static<typeof DestinationConfig>;
/** The addresses of a destination that are no IP addresses. */
export const DESTINATION_HOST = /^[\w-]{1,63}(\.[\w-]{1,63})*\.?$/;

/** The entry `service-defaults`, which has the settings of one service. */
export const ServiceDefaults = struct("ServiceConfigEntry", {
  ...ENTRY_HEAD,
  Protocol: text({
    description:
      "The protocol that the service speaks: `tcp`, `http`, `http2` or `grpc`. Routes, splits and per-request intentions require one of the last three. Default: `protocol` in the `Config` of `proxy-defaults`, or `tcp`.",
  }),
  ...PROXY_MODE,
  MeshGateway: described(MESH_MEANINGS.MeshGateway, MeshGatewayConfig),
  Expose: described(SERVICE_MEANINGS.Expose, ExposeConfig),
  ExternalSNI: omitEmpty(
    text({
      description:
        "The TLS server name that proxies send when connecting to this service, instead of its mesh name. Set it for a service whose TLS is managed outside the mesh.",
    }),
  ),
  UpstreamConfig: described(
    "How this service's proxies connect to its upstreams.",
    later(
      pointer(
        struct("UpstreamConfiguration", {
          Overrides: omitEmpty(
            list(UpstreamConfig, {
              description:
                "Settings for individual upstreams, matched by `Name`. They take precedence over `Defaults`.",
            }),
          ),
          Defaults: described(
            "Default settings for all of the service's upstreams.",
            omitEmpty(pointer(UpstreamConfig)),
          ),
        }),
      ),
    ),
  ),
  Destination: described(
    "Maps this service name to addresses outside the catalog. Transparent proxies reach them through a terminating gateway. Can't be combined with `UpstreamConfig`.",
    later(pointer(DestinationConfig)),
  ),
  MaxInboundConnections: later(
    int({
      description:
        "The maximum number of concurrent connections that each of the service's proxies accepts. Additional connections are closed. Default: no limit.",
    }),
  ),
  LocalConnectTimeoutMs: later(
    int({
      description:
        "The timeout for a proxy to connect to its local service instance, in milliseconds. Default: 5000 with Envoy.",
    }),
  ),
  LocalRequestTimeoutMs: later(
    int({
      description:
        "The timeout for HTTP requests from a proxy to its local service instance, in milliseconds. Default: 15000 (set by Envoy).",
    }),
  ),
  BalanceInboundConnections: later(
    text({
      description:
        "Set to `exact_balance` to make Envoy spread incoming connections evenly across its threads. By default, the operating system distributes them.",
    }),
  ),
  EnvoyExtensions: later(list(EnvoyExtension, { description: MESH_MEANINGS.EnvoyExtensions })),
  MaxRequestHeadersKB: newest(
    uint32(
      nullableInt({
        description:
          "The maximum request header size that the service's proxies accept, in KiB, up to 8192. Default: 60 (set by Envoy).",
      }),
    ),
  ),
  ...ENTRY_TAIL,
});
export type ServiceDefaults = Static<typeof ServiceDefaults>;

/** Settings of all proxies. Its name is always `global`. */
export const ProxyDefaults = struct(
  "ProxyConfigEntry",
  {
    ...ENTRY_HEAD,
    Config: map(any(), {
      description:
        "Default `Config` settings for all proxies, such as `protocol`. A proxy's registration can override any of them. The [proxy settings reference](../reference/proxy-config.md) explains each key.",
    }),
    ...PROXY_MODE,
    MeshGateway: described(MESH_MEANINGS.MeshGateway, MeshGatewayConfig),
    Expose: described(SERVICE_MEANINGS.Expose, ExposeConfig),
    AccessLogs: described(MESH_MEANINGS.AccessLogs, later(AccessLogsConfig)),
    EnvoyExtensions: later(list(EnvoyExtension, { description: MESH_MEANINGS.EnvoyExtensions })),
    FailoverPolicy: described(
      "Stored but unused. Proxies always try failover targets in the order in which they are listed.",
      later(pointer(FailoverPolicy)),
    ),
    PrioritizeByLocality: described(
      MESH_MEANINGS.PrioritizeByLocality,
      later(pointer(PrioritizeByLocality)),
    ),
    ...ENTRY_TAIL,
  },
  // The state store copies the protocol from `Config`.
  { Protocol: extension(text()) },
);
export type ProxyDefaults = Static<typeof ProxyDefaults>;

const MeshTlsConfig = struct("MeshDirectionalTLSConfig", {
  TLSMinVersion: omitEmpty(text({ description: MESH_MEANINGS.TLSMinVersion })),
  TLSMaxVersion: omitEmpty(text({ description: MESH_MEANINGS.TLSMaxVersion })),
  CipherSuites: omitEmpty(list(text(), { description: MESH_MEANINGS.CipherSuites })),
  ECDHCurves: newest(
    list(text(), {
      description:
        "The allowed key exchanges, in order of preference: `X25519MLKEM768`, `X25519`, `P-256`, `P-384` or `P-521`.",
    }),
  ),
});

const MeshHttpConfig = struct("MeshDirectionalHTTPConfig", {
  RequestNormalization: described(
    "How proxies normalize request paths and headers before applying intentions, so that an unusual encoding can't bypass a rule.",
    omitEmpty(
      pointer(
        struct("RequestNormalizationMeshConfig", {
          InsecureDisablePathNormalization: omitEmpty(
            bool({
              description:
                "If true, proxies do not resolve `.` and `..` in paths. A caller can then bypass intentions that match paths. Default: false.",
            }),
          ),
          MergeSlashes: omitEmpty(
            bool({
              description:
                "If true, proxies merge consecutive slashes into one. Otherwise, they do so only for services whose intentions have `Permissions`.",
            }),
          ),
          PathWithEscapedSlashesAction: omitEmpty(
            text({
              description:
                "What Envoy does with a path that contains `%2F` or `%5C`: `KEEP_UNCHANGED`, `REJECT_REQUEST`, `UNESCAPE_AND_REDIRECT`, `UNESCAPE_AND_FORWARD`, or `IMPLEMENTATION_SPECIFIC_DEFAULT`.",
            }),
          ),
          HeadersWithUnderscoresAction: omitEmpty(
            text({
              description:
                "What Envoy does with a header whose name contains `_`: `ALLOW` (the default), `REJECT_REQUEST` or `DROP_HEADER`.",
            }),
          ),
        }),
      ),
    ),
  ),
});

/** Settings of the whole mesh. In Consul since version 1.10. Its name is always `mesh`. */
export const Mesh = struct("MeshConfigEntry", {
  ...ENTRY_HEAD,
  TransparentProxy: described(
    "Settings for all proxies in `transparent` mode.",
    struct("TransparentProxyMeshConfig", {
      MeshDestinationsOnly: bool({
        description:
          "If true, transparent proxies close connections to addresses outside the mesh. By default, they pass these connections through unchanged.",
      }),
    }),
  ),
  AllowEnablingPermissiveMutualTLS: omitEmpty(
    bool({
      description:
        "If true, services can set `MutualTLSMode` to `permissive`, which admits clients without a certificate. Default: false.",
    }),
  ),
  ValidateClusters: newest(
    bool({
      description:
        "If true, Envoy rejects a route configuration that references an unknown destination. Default: false.",
    }),
  ),
  TLS: described(
    "The TLS versions and cipher suites that proxies use with each other.",
    omitEmpty(
      pointer(
        struct("MeshTLSConfig", {
          Incoming: described(
            "TLS settings for inbound connections from the mesh.",
            omitEmpty(pointer(MeshTlsConfig)),
          ),
          Outgoing: described(
            "TLS settings for outbound connections to upstreams.",
            omitEmpty(pointer(MeshTlsConfig)),
          ),
        }),
      ),
    ),
  ),
  HTTP: described(
    "How all proxies handle HTTP requests.",
    omitEmpty(
      pointer(
        struct("MeshHTTPConfig", {
          SanitizeXForwardedClientCert: bool({
            description:
              "If true, proxies don't send their services the `X-Forwarded-Client-Cert` header, which describes the caller's certificate. Default: false.",
          }),
          Incoming: described("Settings for inbound requests.", newest(pointer(MeshHttpConfig))),
        }),
      ),
    ),
  ),
  Peering: described(
    "How this cluster's servers connect to peer clusters.",
    omitEmpty(
      pointer(
        struct("PeeringMeshConfig", {
          PeerThroughMeshGateways: bool({
            description:
              "If true, connections between this cluster's servers and its peers' servers go through mesh gateways. Default: false.",
          }),
        }),
      ),
    ),
  ),
  ...ENTRY_TAIL,
});
export type Mesh = Static<typeof Mesh>;

/** The services that peers may reach. Its name is always `default`. */
const ExportedServices = struct("ExportedServicesConfigEntry", {
  ...ENTRY_HEAD,
  Services: omitEmpty(
    list(
      struct("ExportedService", {
        Name: text({
          description: "The name of the service to export, or `*` for all services. Required.",
        }),
        Namespace: omitEmpty(text({ description: COMMON_MEANINGS.Namespace })),
        Consumers: omitEmpty(
          list(
            struct("ServiceConsumer", {
              Partition: omitEmpty(
                text({
                  description:
                    "Stored but unused. Rollcall has no admin partitions, so nothing is exported to a consumer that sets this field.",
                }),
              ),
              Peer: alias(
                omitEmpty(
                  text({
                    description: "The peer to export the service to. `*` is not allowed.",
                  }),
                ),
                "peer_name",
              ),
              SamenessGroup: omitEmpty(text({ description: COMMON_MEANINGS.SamenessGroup })),
            }),
            { description: "The peers to export the service to. At least one is required." },
          ),
        ),
      }),
      { description: "The services that peers can discover and call." },
    ),
  ),
  ...ENTRY_TAIL,
});

/** The record of each kind of config entry. */
export const CONFIG_ENTRIES = {
  "service-defaults": ServiceDefaults,
  "proxy-defaults": ProxyDefaults,
  "service-router": ServiceRouter,
  "service-splitter": ServiceSplitter,
  "service-resolver": ServiceResolver,
  "ingress-gateway": IngressGateway,
  "terminating-gateway": TerminatingGateway,
  "service-intentions": ServiceIntentions,
  mesh: Mesh,
  "exported-services": ExportedServices,
  "api-gateway": ApiGateway,
  "bound-api-gateway": BoundApiGateway,
  "http-route": HttpRoute,
  "tcp-route": TcpRoute,
  "inline-certificate": InlineCertificate,
  "file-system-certificate": FileSystemCertificate,
  "jwt-provider": JwtProvider,
} as const;
export type ConfigEntryKind = keyof typeof CONFIG_ENTRIES;
export type ConfigEntryOf<K extends ConfigEntryKind> = Static<(typeof CONFIG_ENTRIES)[K]>;
export type ConfigEntry = { [K in ConfigEntryKind]: ConfigEntryOf<K> }[ConfigEntryKind];

const { Name: _name, ...MESH_JSON } = Mesh.properties;
/** The JSON of each kind. The only entry of the kind `mesh` has no name there. */
export const ENTRY_JSON = { ...CONFIG_ENTRIES, mesh: struct("MeshConfigEntry", MESH_JSON) };

export const isConfigEntryKind = (kind: string): kind is ConfigEntryKind =>
  Object.hasOwn(CONFIG_ENTRIES, kind);

/** The key exchanges that the `mesh` entry and the configuration of an agent can name. */
export const ECDH_CURVES = ["X25519MLKEM768", "X25519", "P-256", "P-384", "P-521"];
