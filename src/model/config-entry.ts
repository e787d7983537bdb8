/** Config entries: cluster-wide settings of the service mesh (Consul docs: "Configuration Entries"). */
import { ExposeConfig, MeshGatewayConfig } from "./catalog.ts";
import { stringifyFreeForm } from "./expanded-size.ts";
import { HeaderMatch, IntentionPermission } from "./intention.ts";
import {
  any,
  bool,
  duration,
  extension,
  float32,
  int,
  list,
  map,
  nullableInt,
  omitEmpty,
  pointer,
  struct,
  text,
  type Static,
  type TSchema,
} from "./schema.ts";

const HEAD = { Kind: text(), Name: text() };
const META = { Meta: omitEmpty(map(text())) };
const INDEXES = { CreateIndex: int(), ModifyIndex: int() };
const goDuration = omitEmpty(duration({ output: "string" }));

/** Fields that Consul 1.8 does not have. */
const later = <T extends TSchema>(field: T): T => extension(omitEmpty(field));

const BALANCE = "exact_balance: all threads of Envoy get the same number of connections";

/** When proxies exclude instances that fail. */
const PassiveHealthCheck = struct("PassiveHealthCheck", {
  Interval: omitEmpty(duration()),
  MaxFailures: omitEmpty(int()),
  EnforcingConsecutive5xx: omitEmpty(nullableInt()),
  MaxEjectionPercent: omitEmpty(nullableInt()),
  BaseEjectionTime: omitEmpty(duration()),
});

/** Values can contain Envoy's variables, such as `%DOWNSTREAM_REMOTE_ADDRESS%`. */
const HeaderModifiers = struct("HTTPHeaderModifiers", {
  Add: omitEmpty(map(text(), { description: "Appended to the values that a header has" })),
  Set: omitEmpty(map(text(), { description: "Replace the values that a header has" })),
  Remove: omitEmpty(list(text())),
});
export type HeaderModifiers = Static<typeof HeaderModifiers>;

const HEADER_CHANGES = {
  RequestHeaders: later(pointer(HeaderModifiers)),
  ResponseHeaders: later(pointer(HeaderModifiers)),
};
/** The fields of routes, splits and services of ingress gateways that change headers. */
export type HeaderChanges = Readonly<Record<keyof typeof HEADER_CHANGES, HeaderModifiers | null>>;

/** How the proxies of a service reach one of its upstreams, or all of them. */
const UpstreamConfig = struct("UpstreamConfig", {
  Name: omitEmpty(text({ description: "Only in Overrides" })),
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

/** How a service reaches its upstreams. */
export const PROXY_MODE = {
  Mode: later(text({ description: "transparent, or direct: through the ports of its upstreams" })),
  TransparentProxy: later(
    pointer(
      struct("TransparentProxyConfig", {
        OutboundListenerPort: omitEmpty(int({ description: "Default: 15001" })),
        DialedDirectly: omitEmpty(
          bool({ description: "Whether clients can connect to single instances" }),
        ),
      }),
    ),
  ),
};

/** Settings of one service. */
export const ServiceDefaults = struct("ServiceConfigEntry", {
  ...HEAD,
  Protocol: omitEmpty(text({ description: "tcp (default), http, http2 or grpc" })),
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
  MaxInboundConnections: later(int()),
  LocalConnectTimeoutMs: later(int()),
  LocalRequestTimeoutMs: later(int()),
  BalanceInboundConnections: later(text({ description: BALANCE })),
  ...META,
  ...INDEXES,
});
export type ServiceDefaults = Static<typeof ServiceDefaults>;

const ACCESS_LOGS_MAX_CHARS = 16_384;

/** Returns why the settings of access logs are too long. Each listener and filter of a proxy repeats them. */
export const faultOfAccessLogs = (settings: unknown): string | undefined =>
  stringifyFreeForm(settings ?? null).length > ACCESS_LOGS_MAX_CHARS
    ? `AccessLogs has more than ${ACCESS_LOGS_MAX_CHARS} characters`
    : undefined;

/** How proxies log connections and requests. */
export const AccessLogsConfig = struct("AccessLogsConfig", {
  Enabled: omitEmpty(bool()),
  DisableListenerLogs: omitEmpty(
    bool({ description: "Whether connections that no listener accepts are left out" }),
  ),
  Type: omitEmpty(text({ description: "stdout (default), stderr or file" })),
  Path: omitEmpty(text()),
  JSONFormat: omitEmpty(text()),
  TextFormat: omitEmpty(text()),
});

/** Settings of all proxies. Its name is always `global`. */
export const ProxyDefaults = struct("ProxyConfigEntry", {
  ...HEAD,
  Config: omitEmpty(map(any())),
  ...PROXY_MODE,
  AccessLogs: later(pointer(AccessLogsConfig)),
  MeshGateway: MeshGatewayConfig,
  Expose: ExposeConfig,
  ...META,
  ...INDEXES,
});
export type ProxyDefaults = Static<typeof ProxyDefaults>;

const RouteQueryParam = struct("ServiceRouteHTTPMatchQueryParam", {
  Name: text(),
  Present: omitEmpty(bool()),
  Exact: omitEmpty(text()),
  Regex: omitEmpty(text()),
});

/** A route for some requests: to which service they go, and how often they are retried. */
export const ServiceRoute = struct("ServiceRoute", {
  Match: omitEmpty(
    pointer(
      struct("ServiceRouteMatch", {
        HTTP: omitEmpty(
          pointer(
            struct("ServiceRouteHTTPMatch", {
              PathExact: omitEmpty(text()),
              PathPrefix: omitEmpty(text()),
              PathRegex: omitEmpty(text()),
              CaseInsensitive: later(bool({ description: "Applies to PathExact and PathPrefix" })),
              Header: omitEmpty(list(HeaderMatch)),
              QueryParam: omitEmpty(list(RouteQueryParam)),
              Methods: omitEmpty(list(text())),
            }),
          ),
        ),
      }),
    ),
  ),
  Destination: omitEmpty(
    pointer(
      struct("ServiceRouteDestination", {
        Service: omitEmpty(text()),
        ServiceSubset: omitEmpty(text()),
        Namespace: omitEmpty(text()),
        PrefixRewrite: omitEmpty(text()),
        RequestTimeout: goDuration,
        NumRetries: omitEmpty(int()),
        RetryOnConnectFailure: omitEmpty(bool()),
        RetryOnStatusCodes: omitEmpty(list(int())),
        RetryOn: later(list(text(), { description: "Conditions of Envoy, such as 5xx or reset" })),
        IdleTimeout: later(duration({ output: "string" })),
        ...HEADER_CHANGES,
      }),
    ),
  ),
});
export type ServiceRoute = Static<typeof ServiceRoute>;

export const ServiceRouter = struct("ServiceRouterConfigEntry", {
  ...HEAD,
  Routes: list(ServiceRoute),
  ...META,
  ...INDEXES,
});
export type ServiceRouter = Static<typeof ServiceRouter>;

export const ServiceSplit = struct("ServiceSplit", {
  Weight: float32({ description: "Percentage, in steps of 0.01" }),
  Service: omitEmpty(text()),
  ServiceSubset: omitEmpty(text()),
  Namespace: omitEmpty(text()),
  ...HEADER_CHANGES,
});
export const ServiceSplitter = struct("ServiceSplitterConfigEntry", {
  ...HEAD,
  Splits: list(ServiceSplit),
  ...META,
  ...INDEXES,
});
export type ServiceSplitter = Static<typeof ServiceSplitter>;

export const ServiceResolverSubset = struct("ServiceResolverSubset", {
  Filter: omitEmpty(text()),
  OnlyPassing: omitEmpty(bool()),
});

/** How proxies distribute connections and requests over the instances of a service. */
export const LoadBalancer = struct("LoadBalancer", {
  Policy: omitEmpty(
    text({ description: "random, round_robin, least_request, ring_hash or maglev" }),
  ),
  RingHashConfig: omitEmpty(
    pointer(
      struct("RingHashConfig", {
        MinimumRingSize: omitEmpty(int()),
        MaximumRingSize: omitEmpty(int()),
      }),
    ),
  ),
  LeastRequestConfig: omitEmpty(
    pointer(struct("LeastRequestConfig", { ChoiceCount: omitEmpty(int()) })),
  ),
  HashPolicies: omitEmpty(
    list(
      struct("HashPolicy", {
        Field: omitEmpty(text({ description: "header, cookie or query_parameter" })),
        FieldValue: omitEmpty(text({ description: "Name of the header, cookie or parameter" })),
        CookieConfig: omitEmpty(
          pointer(
            struct("CookieConfig", {
              Session: omitEmpty(bool()),
              TTL: omitEmpty(duration()),
              Path: omitEmpty(text()),
            }),
          ),
        ),
        SourceIP: omitEmpty(bool()),
        Terminal: omitEmpty(bool()),
      }),
    ),
  ),
});
export type LoadBalancer = Static<typeof LoadBalancer>;

export const ServiceResolver = struct("ServiceResolverConfigEntry", {
  ...HEAD,
  DefaultSubset: omitEmpty(text()),
  Subsets: omitEmpty(map(ServiceResolverSubset)),
  Redirect: omitEmpty(
    pointer(
      struct("ServiceResolverRedirect", {
        Service: omitEmpty(text()),
        ServiceSubset: omitEmpty(text()),
        Namespace: omitEmpty(text()),
        Datacenter: omitEmpty(text()),
      }),
    ),
  ),
  Failover: omitEmpty(
    map(
      struct("ServiceResolverFailover", {
        Service: omitEmpty(text()),
        ServiceSubset: omitEmpty(text()),
        Namespace: omitEmpty(text()),
        Datacenters: omitEmpty(list(text())),
        Targets: later(
          list(
            struct("ServiceResolverFailoverTarget", {
              Service: omitEmpty(text()),
              ServiceSubset: omitEmpty(text()),
              Datacenter: omitEmpty(text()),
            }),
          ),
        ),
      }),
      { description: "By subset; * applies to all others" },
    ),
  ),
  ConnectTimeout: goDuration,
  RequestTimeout: later(duration({ output: "string" })),
  LoadBalancer: later(pointer(LoadBalancer)),
  ...META,
  ...INDEXES,
});
export type ServiceResolver = Static<typeof ServiceResolver>;

const GatewayTlsConfig = struct("GatewayTLSConfig", {
  Enabled: bool(),
  TLSMinVersion: later(text({ description: "TLSv1_0 to TLSv1_3, or TLS_AUTO" })),
  TLSMaxVersion: later(text()),
  CipherSuites: later(list(text(), { description: "Up to TLS 1.2" })),
});
export type GatewayTlsConfig = Static<typeof GatewayTlsConfig>;

const INGRESS_LIMITS = {
  MaxConnections: later(int()),
  MaxPendingRequests: later(int()),
  MaxConcurrentRequests: later(int()),
  PassiveHealthCheck: later(pointer(PassiveHealthCheck)),
};
/** Limits of an ingress gateway for a service. 0: that of `Defaults`, or of Envoy. */
const IngressLimits = struct("IngressServiceConfig", INGRESS_LIMITS);
export type IngressLimits = Static<typeof IngressLimits>;

export const IngressGateway = struct("IngressGatewayConfigEntry", {
  ...HEAD,
  TLS: GatewayTlsConfig,
  Listeners: list(
    struct("IngressListener", {
      Port: int(),
      Protocol: text(),
      TLS: later(pointer(GatewayTlsConfig)),
      Services: list(
        struct("IngressService", {
          Name: text(),
          Hosts: list(text()),
          ...HEADER_CHANGES,
          ...INGRESS_LIMITS,
          Meta: omitEmpty(map(text())),
        }),
      ),
    }),
  ),
  Defaults: later(pointer(IngressLimits)),
  ...META,
  ...INDEXES,
});
export type IngressGateway = Static<typeof IngressGateway>;

export const TerminatingGateway = struct("TerminatingGatewayConfigEntry", {
  ...HEAD,
  Services: omitEmpty(
    list(
      struct("LinkedService", {
        Name: omitEmpty(text()),
        CAFile: omitEmpty(text()),
        CertFile: omitEmpty(text()),
        KeyFile: omitEmpty(text()),
        SNI: omitEmpty(text()),
        DisableAutoHostRewrite: later(
          bool({ description: "Whether requests to a host name keep their Host header" }),
        ),
      }),
    ),
  ),
  ...META,
  ...INDEXES,
});
export type TerminatingGateway = Static<typeof TerminatingGateway>;

/**
 * The intentions for one destination. In Consul since version 1.9. Servers store an intention for each source, so that servers
 * of Consul 1.8 in the same cluster know them too.
 */
export const ServiceIntentions = struct("ServiceIntentionsConfigEntry", {
  ...HEAD,
  Sources: list(
    struct("SourceIntention", {
      Name: text({ description: "Name of a service; * for all" }),
      Action: omitEmpty(text<"allow" | "deny" | "">()),
      Permissions: omitEmpty(list(IntentionPermission)),
      Precedence: int({ description: "Computed" }),
      Type: text({ description: 'Always "consul"' }),
      Description: omitEmpty(text()),
      LegacyID: omitEmpty(text({ description: "Ignored" })),
      LegacyMeta: omitEmpty(
        map(text(), { description: "Of intentions that were created one by one" }),
      ),
      LegacyCreateTime: omitEmpty(any({ description: "Ignored" })),
      LegacyUpdateTime: omitEmpty(any({ description: "Ignored" })),
    }),
  ),
  ...META,
  ...INDEXES,
});
export type ServiceIntentions = Static<typeof ServiceIntentions>;

const MeshTlsConfig = struct("MeshDirectionalTLSConfig", {
  TLSMinVersion: omitEmpty(text({ description: "TLSv1_0 to TLSv1_3, or TLS_AUTO" })),
  TLSMaxVersion: omitEmpty(text()),
  CipherSuites: omitEmpty(list(text(), { description: "Up to TLS 1.2" })),
  ECDHCurves: omitEmpty(list(text(), { description: "X25519MLKEM768, X25519, P-256, …" })),
});

/** Settings of the whole mesh. In Consul since version 1.10. Its name is always `mesh`. */
export const Mesh = struct("MeshConfigEntry", {
  ...HEAD,
  TransparentProxy: struct("TransparentProxyMeshConfig", {
    MeshDestinationsOnly: bool({
      description: "Whether transparent proxies close connections to addresses outside of the mesh",
    }),
  }),
  TLS: omitEmpty(
    pointer(
      struct("MeshTLSConfig", {
        Incoming: omitEmpty(pointer(MeshTlsConfig)),
        Outgoing: omitEmpty(pointer(MeshTlsConfig)),
      }),
    ),
  ),
  HTTP: omitEmpty(pointer(struct("MeshHTTPConfig", { SanitizeXForwardedClientCert: bool() }))),
  ...META,
  ...INDEXES,
});
export type Mesh = Static<typeof Mesh>;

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
} as const;
export type ConfigEntryKind = keyof typeof CONFIG_ENTRIES;
export type ConfigEntryOf<K extends ConfigEntryKind> = Static<(typeof CONFIG_ENTRIES)[K]>;
export type ConfigEntry = { [K in ConfigEntryKind]: ConfigEntryOf<K> }[ConfigEntryKind];

export const isConfigEntryKind = (kind: string): kind is ConfigEntryKind =>
  Object.hasOwn(CONFIG_ENTRIES, kind);
