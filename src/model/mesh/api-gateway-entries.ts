/** The config entries of API gateways, their routes and their certificates. */
import { MESH_MEANINGS } from "../catalog/mesh-meanings.ts";
import { ENTRY_HEAD, ENTRY_TAIL, newest, PassiveHealthCheck } from "./entry-fields.ts";
import { GatewayTlsConfig, SdsConfig, ServiceTlsConfig } from "./gateway-entries.ts";
import {
  alias,
  any,
  bool,
  described,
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
} from "../schema/schema.ts";

/** The fields that gateways and several kinds of routes have. */
const MEANINGS = {
  Status:
    "Whether the entry is accepted and in use and, if not, why. Set by the leader and ignored in writes.",
  Parents: "The API gateways or individual listeners that the route attaches to.",
  ServiceName: "The name of the mesh service that receives the traffic.",
  NoJwt:
    "Not supported: API gateways can't verify JSON Web Tokens. An entry that sets this block is rejected.",
  NoExtAuthz:
    "Not supported: API gateways can't use external authorization. An entry that sets this block is rejected.",
};

const Reference = struct("ResourceReference", {
  Kind: text({
    description:
      "The kind of the referenced config entry. Default: `api-gateway` for a route's parent, and `inline-certificate` for a certificate.",
  }),
  Name: text({ description: "The name of the referenced config entry." }),
  SectionName: text({
    description:
      "For a route's parent, the name of a gateway listener. If empty, the route attaches to all compatible listeners.",
  }),
});
export type ResourceReference = Static<typeof Reference>;

/**
 * The status of a gateway or route. The controller of API gateways sets it, and other writes keep
 * it.
 */
const Status = struct("Status", {
  Conditions: list(
    struct("Condition", {
      Type: text({
        description:
          "The aspect that was checked: `Accepted`, `Bound`, `Conflicted` or `ResolvedRefs`.",
      }),
      Status: text({
        description: "`True` if the condition in `Type` holds, otherwise `False`.",
      }),
      Reason: text({
        description: "A machine-readable reason for the status, such as `GatewayNotFound`.",
      }),
      Message: text({ description: "A human-readable explanation of the status." }),
      Resource: described(
        "The gateway listener or route parent that the condition applies to. Its fields are empty if the condition applies to the whole entry.",
        pointer(Reference),
      ),
      LastTransitionTime: nullableTime({
        description: "When the condition last changed.",
      }),
    }),
    { description: "The leader's validation results for this entry, one per condition type." },
  ),
});

/** How a gateway reaches a service. */
const Limits = newest(
  pointer(
    struct("APIGatewayLimits", {
      MaxConnections: omitEmpty(uint32(nullableInt({ description: MESH_MEANINGS.MaxConnections }))),
      MaxPendingRequests: omitEmpty(
        uint32(nullableInt({ description: MESH_MEANINGS.MaxPendingRequests })),
      ),
      MaxConcurrentRequests: omitEmpty(
        uint32(nullableInt({ description: MESH_MEANINGS.MaxConcurrentRequests })),
      ),
      PassiveHealthCheck: described(
        MESH_MEANINGS.PassiveHealthCheck,
        omitEmpty(pointer(PassiveHealthCheck)),
      ),
    }),
  ),
);

/** A block that clients send without a value. It is refused if it has one. */
const Refused = newest(map(any()));

export const ApiGateway = struct("APIGatewayConfigEntry", {
  ...ENTRY_HEAD,
  Listeners: list(
    struct("APIGatewayListener", {
      Name: text({
        description:
          "The listener's name, which routes reference in `SectionName`. Must be unique within the gateway and contain only lowercase letters, digits, hyphens and dots.",
      }),
      Hostname: text({
        description:
          "The hostname that the listener serves, which can start with `*.`. Default: all names. Not allowed for `tcp`.",
      }),
      Port: int({
        description: "The port on which the gateway listens, from 1 to 65535. Required.",
      }),
      Protocol: text({
        description:
          "The listener's protocol: `tcp` for a `tcp-route`, or `http`, `http2` or `grpc` for an `http-route`. Required.",
      }),
      TLS: described(
        "The listener's TLS settings. Setting any of them makes the listener serve TLS.",
        struct("APIGatewayTLSConfiguration", {
          Certificates: list(Reference, {
            description:
              "The `inline-certificate` or `file-system-certificate` entries whose certificates the listener presents to clients.",
          }),
          MaxVersion: alias(text({ description: MESH_MEANINGS.TLSMaxVersion }), "tls_max_version"),
          MinVersion: alias(text({ description: MESH_MEANINGS.TLSMinVersion }), "tls_min_version"),
          CipherSuites: list(text(), { description: MESH_MEANINGS.CipherSuites }),
          SDS: described(MESH_MEANINGS.SDS, newest(pointer(SdsConfig))),
        }),
      ),
      Override: described(MEANINGS.NoJwt, Refused),
      Default: described(MEANINGS.NoJwt, Refused),
      MaxRequestHeadersKB: newest(
        uint32(
          nullableInt({
            description:
              "The maximum request header size, in KiB, from 1 to 8192. Not allowed for `tcp`. Default: 60 (set by Envoy).",
          }),
        ),
      ),
    }),
    {
      description:
        "The ports on which the gateway accepts traffic from outside the mesh. At least one is required. Routes attach to them.",
    },
  ),
  TLS: described(
    "Default TLS settings for listeners that don't specify their own.",
    newest(pointer(GatewayTlsConfig)),
  ),
  Defaults: described(
    "Default limits for all services behind the gateway. A service's `Limits` in a route override them.",
    Limits,
  ),
  ExtAuthz: described(MEANINGS.NoExtAuthz, Refused),
  Status: described(MEANINGS.Status, Status),
  ...ENTRY_TAIL,
});
export type ApiGateway = Static<typeof ApiGateway>;

/** The routes and certificates that the controller has bound to an API gateway. */
export const BoundApiGateway = struct("BoundAPIGatewayConfigEntry", {
  ...ENTRY_HEAD,
  Listeners: list(
    struct("BoundAPIGatewayListener", {
      Name: text({ description: "The name of the listener in the `api-gateway` entry." }),
      Routes: list(Reference, { description: "The routes attached to the listener." }),
      Certificates: list(Reference, {
        description: "The certificate entries that the listener uses.",
      }),
    }),
    {
      description:
        "The listeners of the API gateway of the same name, with their attached routes and certificates. Only the leader writes this entry.",
    },
  ),
  Services: map(list(Reference), {
    description: "For each service behind the gateway, the routes that lead to it.",
  }),
  ...ENTRY_TAIL,
});
export type BoundApiGateway = Static<typeof BoundApiGateway>;

const HeaderFilters = list(
  struct("HTTPHeaderFilter", {
    Add: map(text(), { description: MESH_MEANINGS.Add }),
    Remove: list(text(), { description: MESH_MEANINGS.Remove }),
    Set: map(text(), { description: MESH_MEANINGS.Set }),
  }),
);

const FILTERS = {
  Filters: described(
    "Request modifications, retries and timeouts. A service's filters take precedence over its rule's filters.",
    struct("HTTPFilters", {
      Headers: described(
        "Request header modifications. If several modify the same header, the last one wins.",
        HeaderFilters,
      ),
      URLRewrite: described(
        "Rewrites the request path before forwarding.",
        pointer(
          struct("URLRewrite", {
            Path: text({ description: "The replacement for the matched path prefix." }),
          }),
        ),
      ),
      RetryFilter: described(
        "Which failed requests the gateway retries, and how many times.",
        newest(
          pointer(
            struct("RetryFilter", {
              NumRetries: uint32(int({ description: MESH_MEANINGS.NumRetries })),
              RetryOn: list(text(), { description: MESH_MEANINGS.RetryOn }),
              RetryOnStatusCodes: list(uint32(int()), {
                description: MESH_MEANINGS.RetryOnStatusCodes,
              }),
              RetryOnConnectFailure: bool({ description: MESH_MEANINGS.RetryOnConnectFailure }),
            }),
          ),
        ),
      ),
      TimeoutFilter: described(
        "Limits how long a request can take.",
        newest(
          pointer(
            struct("TimeoutFilter", {
              RequestTimeout: duration({ description: MESH_MEANINGS.RequestTimeout }),
              IdleTimeout: duration({ description: MESH_MEANINGS.IdleTimeout }),
            }),
          ),
        ),
      ),
      JWT: described(MEANINGS.NoJwt, Refused),
      ExtAuthz: described(MEANINGS.NoExtAuthz, Refused),
      ExtProc: newest(
        list(map(any()), {
          description:
            "Not supported: API gateways can't use external processing. An entry that sets this list is rejected.",
        }),
      ),
    }),
  ),
  ResponseFilters: described(
    "Modifications to apply to responses before returning them to the client.",
    newest(
      pointer(
        struct("HTTPResponseFilters", {
          Headers: described(
            "Response header modifications. If several modify the same header, the last one wins.",
            HeaderFilters,
          ),
        }),
      ),
    ),
  ),
};

const NAMED_MATCH = {
  Match: text({
    description:
      "How the value is compared: `exact`, `regex`, or `present` for any value. Headers also support `prefix` and `suffix`. Required.",
  }),
  Name: text({
    description: "The name of the header or query parameter to test. Required.",
  }),
  Value: text({
    description: "The string or regular expression to compare against.",
  }),
};
const SERVICE_SETTINGS = {
  TLS: described(
    "The SDS certificate that the gateway presents to this service's clients.",
    newest(pointer(ServiceTlsConfig)),
  ),
  Limits: described(
    "Limits on the connections and requests that the gateway sends to this service.",
    Limits,
  ),
};

export const HttpRoute = struct("HTTPRouteConfigEntry", {
  ...ENTRY_HEAD,
  Parents: list(Reference, { description: MEANINGS.Parents }),
  Rules: list(
    struct("HTTPRouteRule", {
      ...FILTERS,
      Matches: list(
        struct("HTTPMatch", {
          Headers: list(
            struct("HTTPHeaderMatch", {
              ...NAMED_MATCH,
              Invert: newest(bool({ description: MESH_MEANINGS.Invert })),
            }),
            { description: MESH_MEANINGS.Header },
          ),
          Method: text({
            description: "The HTTP method to match, such as `GET`. Default: any method.",
          }),
          Path: described(
            "The condition that the request path must meet. Default: any path.",
            struct("HTTPPathMatch", {
              Match: text({
                description:
                  "How the path is compared: `exact`, `prefix` or `regex`. If empty, every path matches.",
              }),
              Value: text({
                description:
                  "The path or prefix, which starts with `/`, or the regular expression (RE2).",
              }),
            }),
          ),
          Query: list(struct("HTTPQueryMatch", NAMED_MATCH), {
            description: "Query parameter conditions, all of which must match.",
          }),
        }),
        {
          description:
            "The rule applies to requests that meet any of these conditions. If empty, it applies to all requests.",
        },
      ),
      Services: list(
        struct("HTTPService", {
          Name: text({ description: MEANINGS.ServiceName }),
          Weight: int({
            description:
              "This service's share of the rule's requests, relative to the other services' weights. The default and minimum is 1.",
          }),
          ...FILTERS,
          ...SERVICE_SETTINGS,
        }),
        {
          description:
            "The services to split matching requests across, by weight. If empty, the gateway responds with 503.",
        },
      ),
    }),
    {
      description:
        "The rules that route requests to services. If several match, the longest path wins. Ties go to the rule with the most header conditions, then the most query parameter conditions.",
    },
  ),
  Hostnames: list(text(), {
    description:
      "The hostnames that the route applies to, without wildcards. Default: the listener's `Hostname`.",
  }),
  Status: described(MEANINGS.Status, Status),
  ...ENTRY_TAIL,
});
export type HttpRoute = Static<typeof HttpRoute>;
export type HttpRouteRule = NonNullable<HttpRoute["Rules"]>[number];

export const TcpRoute = struct("TCPRouteConfigEntry", {
  ...ENTRY_HEAD,
  Parents: list(Reference, { description: MEANINGS.Parents }),
  Services: list(
    struct("TCPService", {
      Name: text({ description: MEANINGS.ServiceName }),
      ...SERVICE_SETTINGS,
    }),
    { description: "The service that receives the connections. Only one is allowed." },
  ),
  Status: described(MEANINGS.Status, Status),
  ...ENTRY_TAIL,
});
export type TcpRoute = Static<typeof TcpRoute>;

const CERTIFICATE = {
  ...ENTRY_HEAD,
  Certificate: text({
    description:
      "In an `inline-certificate`, the PEM-encoded certificate. In a `file-system-certificate`, the file path on the gateway's machine. Required.",
  }),
  PrivateKey: text({
    description:
      "In an `inline-certificate`, the PEM-encoded private key (at least 2048 bits for RSA). In a `file-system-certificate`, the file path on the gateway's machine. Required.",
  }),
  ...ENTRY_TAIL,
};
export const InlineCertificate = struct("InlineCertificateConfigEntry", CERTIFICATE);
export type CertificateEntry = Static<typeof InlineCertificate>;
/**
 * A certificate entry that has the paths of files instead of their content. Consul has had it since
 * version 1.19.
 */
export const FileSystemCertificate = struct("FileSystemCertificateConfigEntry", CERTIFICATE);
