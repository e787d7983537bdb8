/** The config entries of API gateways, their routes and their certificates. Servers keep those that Consul has written. */
import { ENTRY_HEAD, ENTRY_TAIL, newest } from "./entry-fields.ts";
import {
  bool,
  duration,
  int,
  list,
  map,
  nullableInt,
  nullableTime,
  pointer,
  struct,
  text,
  uint32,
} from "./schema.ts";

const Reference = struct("ResourceReference", { Kind: text(), Name: text(), SectionName: text() });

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
        MaxVersion: text(),
        MinVersion: text(),
        CipherSuites: list(text()),
      }),
      MaxRequestHeadersKB: newest(uint32(nullableInt())),
    }),
  ),
  Status,
  ...ENTRY_TAIL,
});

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
  }),
  ResponseFilters: newest(pointer(struct("HTTPResponseFilters", { Headers: HeaderFilters }))),
};

const NAMED_MATCH = { Match: text(), Name: text(), Value: text() };

export const HttpRoute = struct("HTTPRouteConfigEntry", {
  ...ENTRY_HEAD,
  Parents: list(Reference),
  Rules: list(
    struct("HTTPRouteRule", {
      ...FILTERS,
      Matches: list(
        struct("HTTPMatch", {
          Headers: list(struct("HTTPHeaderMatch", NAMED_MATCH)),
          Method: text(),
          Path: struct("HTTPPathMatch", { Match: text(), Value: text() }),
          Query: list(struct("HTTPQueryMatch", NAMED_MATCH)),
        }),
      ),
      Services: list(struct("HTTPService", { Name: text(), Weight: int(), ...FILTERS })),
    }),
  ),
  Hostnames: list(text()),
  Status,
  ...ENTRY_TAIL,
});

export const TcpRoute = struct("TCPRouteConfigEntry", {
  ...ENTRY_HEAD,
  Parents: list(Reference),
  Services: list(struct("TCPService", { Name: text() })),
  Status,
  ...ENTRY_TAIL,
});

const CERTIFICATE = { ...ENTRY_HEAD, Certificate: text(), PrivateKey: text(), ...ENTRY_TAIL };
export const InlineCertificate = struct("InlineCertificateConfigEntry", CERTIFICATE);
/** Has the paths of the files. In Consul since version 1.19. */
export const FileSystemCertificate = struct("FileSystemCertificateConfigEntry", CERTIFICATE);
