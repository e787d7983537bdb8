/** The config entries of API gateways, their routes and their certificates. */
import { ENTRY_HEAD, ENTRY_TAIL, newest, PassiveHealthCheck } from "./entry-fields.ts";
import { GatewayTlsConfig, SdsConfig, ServiceTlsConfig } from "./gateway-entries.ts";
import {
  alias,
  any,
  bool,
  duration,
  int,
  list,
  map,
  nullableInt,
  nullableTime,
  omitEmpty,
  pointer,
  struct,
  text,
  uint32,
  type Static,
} from "./schema.ts";

const Reference = struct("ResourceReference", { Kind: text(), Name: text(), SectionName: text() });
export type ResourceReference = Static<typeof Reference>;

/** Set by the controller of API gateways. Other writes keep it. */
const Status = struct("Status", {
  Conditions: list(
    struct("Condition", {
      Type: text(),
      Status: text(),
      Reason: text(),
      Message: text(),
      Resource: pointer(Reference),
      LastTransitionTime: nullableTime(),
    }),
  ),
});

/** How a gateway reaches a service. */
const Limits = newest(
  pointer(
    struct("APIGatewayLimits", {
      MaxConnections: omitEmpty(uint32(nullableInt())),
      MaxPendingRequests: omitEmpty(uint32(nullableInt())),
      MaxConcurrentRequests: omitEmpty(uint32(nullableInt())),
      PassiveHealthCheck: omitEmpty(pointer(PassiveHealthCheck)),
    }),
  ),
);

/** A block that clients send without a value. It is refused if it has one. */
const Refused = newest(map(any()));

export const ApiGateway = struct("APIGatewayConfigEntry", {
  ...ENTRY_HEAD,
  Listeners: list(
    struct("APIGatewayListener", {
      Name: text(),
      Hostname: text(),
      Port: int(),
      Protocol: text(),
      TLS: struct("APIGatewayTLSConfiguration", {
        Certificates: list(Reference),
        MaxVersion: alias(text(), "tls_max_version"),
        MinVersion: alias(text(), "tls_min_version"),
        CipherSuites: list(text()),
        SDS: newest(pointer(SdsConfig)),
      }),
      Override: Refused,
      Default: Refused,
      MaxRequestHeadersKB: newest(uint32(nullableInt())),
    }),
  ),
  TLS: newest(pointer(GatewayTlsConfig)),
  Defaults: Limits,
  ExtAuthz: Refused,
  Status,
  ...ENTRY_TAIL,
});
export type ApiGateway = Static<typeof ApiGateway>;

/** The routes and certificates that the controller has bound to an API gateway. */
export const BoundApiGateway = struct("BoundAPIGatewayConfigEntry", {
  ...ENTRY_HEAD,
  Listeners: list(
    struct("BoundAPIGatewayListener", {
      Name: text(),
      Routes: list(Reference),
      Certificates: list(Reference),
    }),
  ),
  Services: map(list(Reference), { description: "The routes to each service" }),
  ...ENTRY_TAIL,
});
export type BoundApiGateway = Static<typeof BoundApiGateway>;

const HeaderFilters = list(
  struct("HTTPHeaderFilter", { Add: map(text()), Remove: list(text()), Set: map(text()) }),
);

const FILTERS = {
  Filters: struct("HTTPFilters", {
    Headers: HeaderFilters,
    URLRewrite: pointer(struct("URLRewrite", { Path: text() })),
    RetryFilter: newest(
      pointer(
        struct("RetryFilter", {
          NumRetries: uint32(int()),
          RetryOn: list(text()),
          RetryOnStatusCodes: list(uint32(int())),
          RetryOnConnectFailure: bool(),
        }),
      ),
    ),
    TimeoutFilter: newest(
      pointer(struct("TimeoutFilter", { RequestTimeout: duration(), IdleTimeout: duration() })),
    ),
    JWT: Refused,
    ExtAuthz: Refused,
    ExtProc: newest(list(map(any()))),
  }),
  ResponseFilters: newest(pointer(struct("HTTPResponseFilters", { Headers: HeaderFilters }))),
};

const NAMED_MATCH = { Match: text(), Name: text(), Value: text() };
const SERVICE_SETTINGS = { TLS: newest(pointer(ServiceTlsConfig)), Limits };

export const HttpRoute = struct("HTTPRouteConfigEntry", {
  ...ENTRY_HEAD,
  Parents: list(Reference),
  Rules: list(
    struct("HTTPRouteRule", {
      ...FILTERS,
      Matches: list(
        struct("HTTPMatch", {
          Headers: list(struct("HTTPHeaderMatch", { ...NAMED_MATCH, Invert: newest(bool()) })),
          Method: text(),
          Path: struct("HTTPPathMatch", { Match: text(), Value: text() }),
          Query: list(struct("HTTPQueryMatch", NAMED_MATCH)),
        }),
      ),
      Services: list(
        struct("HTTPService", { Name: text(), Weight: int(), ...FILTERS, ...SERVICE_SETTINGS }),
      ),
    }),
  ),
  Hostnames: list(text()),
  Status,
  ...ENTRY_TAIL,
});
export type HttpRoute = Static<typeof HttpRoute>;
export type HttpRouteRule = NonNullable<HttpRoute["Rules"]>[number];

export const TcpRoute = struct("TCPRouteConfigEntry", {
  ...ENTRY_HEAD,
  Parents: list(Reference),
  Services: list(struct("TCPService", { Name: text(), ...SERVICE_SETTINGS })),
  Status,
  ...ENTRY_TAIL,
});
export type TcpRoute = Static<typeof TcpRoute>;

const CERTIFICATE = { ...ENTRY_HEAD, Certificate: text(), PrivateKey: text(), ...ENTRY_TAIL };
export const InlineCertificate = struct("InlineCertificateConfigEntry", CERTIFICATE);
export type CertificateEntry = Static<typeof InlineCertificate>;
/** Has the paths of the files. In Consul since version 1.19. */
export const FileSystemCertificate = struct("FileSystemCertificateConfigEntry", CERTIFICATE);
