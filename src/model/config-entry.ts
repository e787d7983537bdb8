/** Config entries: cluster-wide settings of the service mesh (Consul docs: "Configuration Entries"). */
import {
  ApiGateway,
  BoundApiGateway,
  FileSystemCertificate,
  HttpRoute,
  InlineCertificate,
  TcpRoute,
} from "./api-gateway-entries.ts";
import { ExposeConfig, MeshGatewayConfig } from "./catalog.ts";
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
import { AccessLogsConfig, EnvoyExtension, TransparentProxyConfig } from "./proxy-settings.ts";
import {
  alias,
  any,
  bool,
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
} from "./schema.ts";

const BALANCE = "exact_balance: all threads of Envoy get the same number of connections";

/** How the proxies of a service reach one of its upstreams, or all of them. */
const UpstreamConfig = struct("UpstreamConfig", {
  Name: omitEmpty(text({ description: "Only in Overrides" })),
  Peer: text(),
  Protocol: omitEmpty(text()),
  ConnectTimeoutMs: omitEmpty(int()),
  MeshGateway: MeshGatewayConfig,
  Limits: omitEmpty(
    pointer(
      struct("UpstreamLimits", {
        MaxConnections: omitEmpty(nullableInt()),
        MaxPendingRequests: omitEmpty(nullableInt()),
        MaxConcurrentRequests: omitEmpty(nullableInt()),
      }),
    ),
  ),
  PassiveHealthCheck: omitEmpty(pointer(PassiveHealthCheck)),
  BalanceOutboundConnections: omitEmpty(text({ description: BALANCE })),
  EnvoyListenerJSON: omitEmpty(text()),
  EnvoyClusterJSON: omitEmpty(text()),
});
export type UpstreamConfig = Static<typeof UpstreamConfig>;

/** How a service reaches its upstreams, and whether it accepts connections without mutual TLS. */
export const PROXY_MODE = {
  Mode: later(text({ description: "transparent, or direct: through the ports of its upstreams" })),
  TransparentProxy: later(TransparentProxyConfig),
  MutualTLSMode: later(text({ description: "strict (default), or permissive" })),
};

/** Addresses outside of the catalog, which transparent proxies reach through a terminating gateway. */
export const DestinationConfig = struct("DestinationConfig", {
  Addresses: omitEmpty(list(text())),
  Port: omitEmpty(int()),
});
export type DestinationConfig = Static<typeof DestinationConfig>;
/** The addresses of a destination that are no IP addresses. */
export const DESTINATION_HOST = /^[\w-]{1,63}(\.[\w-]{1,63})*\.?$/;

/** Settings of one service. */
export const ServiceDefaults = struct("ServiceConfigEntry", {
  ...ENTRY_HEAD,
  Protocol: text({ description: "tcp (default), http, http2 or grpc" }),
  ...PROXY_MODE,
  MeshGateway: MeshGatewayConfig,
  Expose: ExposeConfig,
  ExternalSNI: omitEmpty(text({ description: "Name of a service outside the mesh, for TLS" })),
  UpstreamConfig: later(
    pointer(
      struct("UpstreamConfiguration", {
        Overrides: omitEmpty(list(UpstreamConfig)),
        Defaults: omitEmpty(pointer(UpstreamConfig)),
      }),
    ),
  ),
  Destination: later(pointer(DestinationConfig)),
  MaxInboundConnections: later(int()),
  LocalConnectTimeoutMs: later(int()),
  LocalRequestTimeoutMs: later(int()),
  BalanceInboundConnections: later(text({ description: BALANCE })),
  EnvoyExtensions: later(list(EnvoyExtension)),
  MaxRequestHeadersKB: newest(uint32(nullableInt())),
  ...ENTRY_TAIL,
});
export type ServiceDefaults = Static<typeof ServiceDefaults>;

/** Settings of all proxies. Its name is always `global`. */
export const ProxyDefaults = struct(
  "ProxyConfigEntry",
  {
    ...ENTRY_HEAD,
    Config: map(any()),
    ...PROXY_MODE,
    MeshGateway: MeshGatewayConfig,
    Expose: ExposeConfig,
    AccessLogs: later(AccessLogsConfig),
    EnvoyExtensions: later(list(EnvoyExtension)),
    FailoverPolicy: later(pointer(FailoverPolicy)),
    PrioritizeByLocality: later(pointer(PrioritizeByLocality)),
    ...ENTRY_TAIL,
  },
  // The state store copies it from `Config`.
  { Protocol: extension(text()) },
);
export type ProxyDefaults = Static<typeof ProxyDefaults>;

const MeshTlsConfig = struct("MeshDirectionalTLSConfig", {
  TLSMinVersion: omitEmpty(text({ description: "TLSv1_0 to TLSv1_3, or TLS_AUTO" })),
  TLSMaxVersion: omitEmpty(text()),
  CipherSuites: omitEmpty(list(text(), { description: "Up to TLS 1.2" })),
  ECDHCurves: newest(list(text(), { description: "X25519MLKEM768, X25519, P-256, …" })),
});

const MeshHttpConfig = struct("MeshDirectionalHTTPConfig", {
  RequestNormalization: omitEmpty(
    pointer(
      struct("RequestNormalizationMeshConfig", {
        InsecureDisablePathNormalization: omitEmpty(bool()),
        MergeSlashes: omitEmpty(bool()),
        PathWithEscapedSlashesAction: omitEmpty(text()),
        HeadersWithUnderscoresAction: omitEmpty(text()),
      }),
    ),
  ),
});

/** Settings of the whole mesh. In Consul since version 1.10. Its name is always `mesh`. */
export const Mesh = struct("MeshConfigEntry", {
  ...ENTRY_HEAD,
  TransparentProxy: struct("TransparentProxyMeshConfig", {
    MeshDestinationsOnly: bool({
      description: "Whether transparent proxies close connections to addresses outside of the mesh",
    }),
  }),
  AllowEnablingPermissiveMutualTLS: omitEmpty(bool()),
  ValidateClusters: newest(bool()),
  TLS: omitEmpty(
    pointer(
      struct("MeshTLSConfig", {
        Incoming: omitEmpty(pointer(MeshTlsConfig)),
        Outgoing: omitEmpty(pointer(MeshTlsConfig)),
      }),
    ),
  ),
  HTTP: omitEmpty(
    pointer(
      struct("MeshHTTPConfig", {
        SanitizeXForwardedClientCert: bool(),
        Incoming: newest(pointer(MeshHttpConfig)),
      }),
    ),
  ),
  Peering: omitEmpty(pointer(struct("PeeringMeshConfig", { PeerThroughMeshGateways: bool() }))),
  ...ENTRY_TAIL,
});
export type Mesh = Static<typeof Mesh>;

/** The services that peers may reach. Its name is always `default`. */
const ExportedServices = struct("ExportedServicesConfigEntry", {
  ...ENTRY_HEAD,
  Services: omitEmpty(
    list(
      struct("ExportedService", {
        Name: text(),
        Namespace: omitEmpty(text()),
        Consumers: omitEmpty(
          list(
            struct("ServiceConsumer", {
              Partition: omitEmpty(text()),
              Peer: alias(omitEmpty(text()), "peer_name"),
              SamenessGroup: omitEmpty(text()),
            }),
          ),
        ),
      }),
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
