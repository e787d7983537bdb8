/** The config entries of API gateways, their routes and their certificates. */
import { MESH_MEANINGS } from "./mesh-meanings.ts";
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
    "Says whether the entry was accepted and is in use, and why not. The leader sets it, and a write does not change it.",
  Parents: "The API gateways, or single listeners of them, to which the route attaches.",
  ServiceName: "The name of the service in the mesh that gets the traffic.",
  NoJwt:
    "Not supported: API gateways cannot verify JSON Web Tokens. An entry that sets this block is refused.",
  NoExtAuthz:
    "Not supported: API gateways cannot use external authorization. An entry that sets this block is refused.",
};

const Reference = struct("ResourceReference", {
  Kind: text({
    description:
      "The kind of the config entry that is referred to. Default: `api-gateway` for the parent of a route, and `inline-certificate` for a certificate.",
  }),
  Name: text({ description: "The name of the config entry that is referred to." }),
  SectionName: text({
    description:
      "For the parent of a route, the name of one listener of the gateway. If it is empty, the route attaches to all listeners that fit.",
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
        description: "Is `True` if the statement in `Type` holds, and `False` otherwise.",
      }),
      Reason: text({
        description: "The cause of the status as one word for programs, such as `GatewayNotFound`.",
      }),
      Message: text({ description: "The cause of the status as a text for people." }),
      Resource: described(
        "The listener of this gateway, or the parent of this route, that the condition is about. Its fields are empty if the condition is about the whole entry.",
        pointer(Reference),
      ),
      LastTransitionTime: nullableTime({
        description: "The time at which the condition last changed.",
      }),
    }),
    { description: "The results of the leader's checks of this entry, one for each aspect." },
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
          "The name of the listener, which is unique in the gateway, and which routes give as `SectionName`. It has lower-case letters, digits, `-` and dots.",
      }),
      Hostname: text({
        description:
          "The host name that the listener serves, which can start with `*.`. Default: all names. Not allowed for `tcp`.",
      }),
      Port: int({
        description: "The port on which the gateway listens, from 1 to 65535. Required.",
      }),
      Protocol: text({
        description:
          "The protocol of the listener: `tcp` for a `tcp-route`, or `http`, `http2` or `grpc` for an `http-route`. Required.",
      }),
      TLS: described(
        "The TLS settings of the listener. Setting any of them makes the listener serve TLS.",
        struct("APIGatewayTLSConfiguration", {
          Certificates: list(Reference, {
            description:
              "The `inline-certificate` or `file-system-certificate` entries whose certificates the listener shows to clients.",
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
              "The largest size of the headers of a request, in KiB, from 1 to 8192. Not allowed for `tcp`. Default: Envoy's 60.",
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
    "The TLS settings that apply to each listener that does not set its own.",
    newest(pointer(GatewayTlsConfig)),
  ),
  Defaults: described(
    "The limits for all services behind the gateway. The `Limits` of a service in a route override them.",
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
      Routes: list(Reference, { description: "The routes that are attached to the listener." }),
      Certificates: list(Reference, {
        description: "The certificate entries that the listener uses.",
      }),
    }),
    {
      description:
        "The listeners of the API gateway with the same name, each with what is attached to it. Only the leader writes this entry.",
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
    "Changes to the requests, and their retries and timeouts. The filters of a service take precedence over those of its rule.",
    struct("HTTPFilters", {
      Headers: described(
        "Changes to the headers of each request. If several change one header, the last one applies.",
        HeaderFilters,
      ),
      URLRewrite: described(
        "Changes the path of each request before the gateway forwards it.",
        pointer(
          struct("URLRewrite", {
            Path: text({ description: "The text that replaces the matched prefix of the path." }),
          }),
        ),
      ),
      RetryFilter: described(
        "Says which failed requests the gateway repeats, and how often.",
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
        "Limits how long a request may take.",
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
            "Not supported: API gateways cannot use external processing. An entry that sets this list is refused.",
        }),
      ),
    }),
  ),
  ResponseFilters: described(
    "Changes to the responses, before the gateway returns them to the client.",
    newest(
      pointer(
        struct("HTTPResponseFilters", {
          Headers: described(
            "Changes to the headers of each response. If several change one header, the last one applies.",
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
      "How the value is compared: `exact`, `regex`, or `present` for any value. For a header, also `prefix` or `suffix`. Required.",
  }),
  Name: text({
    description: "The name of the header or query parameter that this condition tests. Required.",
  }),
  Value: text({
    description: "The text or regular expression with which the value of the request is compared.",
  }),
};
const SERVICE_SETTINGS = {
  TLS: described(
    "Gives the gateway a certificate from an SDS server for the clients of this service.",
    newest(pointer(ServiceTlsConfig)),
  ),
  Limits: described(
    "Limits for the connections and requests that the gateway sends to this service.",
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
            description:
              "The HTTP method that a request must have, such as `GET`. Default: any method.",
          }),
          Path: described(
            "The condition for the path of a request. Default: any path.",
            struct("HTTPPathMatch", {
              Match: text({
                description:
                  "How the path is compared: `exact`, `prefix` or `regex`. If it is empty, every path matches.",
              }),
              Value: text({
                description:
                  "The path or prefix, which starts with `/`, or the regular expression (RE2).",
              }),
            }),
          ),
          Query: list(struct("HTTPQueryMatch", NAMED_MATCH), {
            description:
              "Conditions for the query parameters of a request. A request must meet all of them.",
          }),
        }),
        {
          description:
            "The rule applies to a request that meets one of these. Without any, it applies to all requests.",
        },
      ),
      Services: list(
        struct("HTTPService", {
          Name: text({ description: MEANINGS.ServiceName }),
          Weight: int({
            description:
              "The share of the rule's requests that this service gets, relative to the weights of the other services. The default is also the minimum: 1.",
          }),
          ...FILTERS,
          ...SERVICE_SETTINGS,
        }),
        {
          description:
            "The services among which the matching requests are divided by their weights. Without one, the gateway responds with 503.",
        },
      ),
    }),
    {
      description:
        "Say which requests go to which services. If several rules match, the one with the longest path wins, then the one with the most conditions for headers, and then for query parameters.",
    },
  ),
  Hostnames: list(text(), {
    description:
      "The host names to which the route applies, without wildcards. Default: the `Hostname` of the listener.",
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
    { description: "The service that gets the connections. The list can have only one." },
  ),
  Status: described(MEANINGS.Status, Status),
  ...ENTRY_TAIL,
});
export type TcpRoute = Static<typeof TcpRoute>;

const CERTIFICATE = {
  ...ENTRY_HEAD,
  Certificate: text({
    description:
      "In an `inline-certificate`, the certificate as PEM text. In a `file-system-certificate`, the path of its file on the gateway's machine. Required.",
  }),
  PrivateKey: text({
    description:
      "In an `inline-certificate`, the private key as PEM text; an RSA key needs at least 2048 bits. In a `file-system-certificate`, the path of its file on the gateway's machine. Required.",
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
