/** The meanings of fields that several records of the service mesh have. */

/** The description of each shared field, by its name. */
export const MESH_MEANINGS = {
  MeshGateway:
    "Says whether connections to other datacenters and peers pass through mesh gateways.",
  Mode: "How the service reaches other services. With `direct` (the default), it connects to the local ports of its upstreams. With `transparent`, firewall rules redirect all its connections to the proxy.",
  TransparentProxy: "The settings that apply if the proxy has the mode `transparent`.",
  MutualTLSMode:
    "With `strict` (the default), the proxy accepts only clients with a certificate of the mesh. With `permissive`, a transparent proxy also passes on connections without TLS and without intentions, if the `mesh` entry allows that.",
  AccessLogs: "Makes Envoy log each connection or request.",
  EnvoyExtensions:
    "Extensions that change the configuration of Envoy sidecars, in the order of this list. Setting them needs the permission `mesh:write`.",
  MaxConnections:
    "The largest number of connections that one proxy opens to the instances of the destination. Default: Envoy's limit, 1024.",
  MaxPendingRequests:
    "The largest number of HTTP requests that wait in one proxy for a connection to the destination. Further requests fail. Default: Envoy's limit, 1024.",
  MaxConcurrentRequests:
    "The largest number of HTTP requests that one proxy has in progress at the destination. Further requests fail. Default: Envoy's limit, 1024.",
  PassiveHealthCheck:
    "Says when a proxy stops using an instance for a while, because requests to that instance have failed.",
  TLSMinVersion:
    "The oldest accepted version of TLS: `TLSv1_0`, `TLSv1_1`, `TLSv1_2`, `TLSv1_3`, or `TLS_AUTO` (the default), which leaves the choice to Envoy.",
  TLSMaxVersion:
    "The newest accepted version of TLS: `TLSv1_0`, `TLSv1_1`, `TLSv1_2`, `TLSv1_3`, or `TLS_AUTO` (the default), which leaves the choice to Envoy.",
  CipherSuites:
    "The permitted cipher suites for TLS 1.2 and older, such as `TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256`. Default: those of Envoy.",
  SDS: "Makes the gateway fetch its certificate from a server of Envoy's secret discovery service (SDS).",
  PathExact:
    "Matches a request whose path equals this text. Set at most one of `PathExact`, `PathPrefix` and `PathRegex`.",
  PathPrefix: "Matches a request whose path starts with this text, such as `/admin`.",
  PathRegex: "Matches a request whose whole path matches this regular expression (RE2).",
  Header: "Conditions for the headers of a request. A request must meet all of them.",
  Methods: "Matches a request with one of these HTTP methods, such as `GET`. Default: all methods.",
  HeaderName: "The name of the header that this condition tests.",
  Present: "If true, the condition is met by any value, as long as the request has one.",
  Exact: "The condition is met if the value equals this text.",
  Prefix: "The condition is met if the value starts with this text.",
  Suffix: "The condition is met if the value ends with this text.",
  Regex: "The condition is met if the whole value matches this regular expression (RE2).",
  Invert: "If true, the result of the condition is reversed. Default: false.",
  NumRetries:
    "How often the proxy repeats a request that failed for one of the reasons in the other retry fields. Default: 1 if such a reason is set.",
  RetryOn:
    "The failures after which a request is repeated: `5xx`, `gateway-error`, `reset`, `connect-failure`, `envoy-ratelimited`, `retriable-4xx`, `refused-stream`, and for gRPC `cancelled`, `deadline-exceeded`, `internal`, `resource-exhausted` and `unavailable`.",
  RetryOnStatusCodes: "The HTTP status codes after which a request is repeated, such as 503.",
  RetryOnConnectFailure:
    "If true, a request is repeated if the proxy could not connect to the instance. Default: false.",
  RequestTimeout:
    "The longest time for a request and its whole response, including retries. A negative duration disables the limit. Default: `RequestTimeout` of the `service-resolver`, or Envoy's 15 seconds.",
  IdleTimeout:
    "The longest time for which a request may transfer no data. A negative duration disables the limit. Default: Envoy's 5 minutes.",
  Add: "Headers to add, as names and values. A header that exists keeps its values, and gets this one too.",
  Set: "Headers to set, as names and values. The value replaces all values that the header had.",
  Remove: "The names of the headers to remove.",
  CAFile:
    "The path of a PEM file on the terminating gateway's machine, with the authorities that sign the certificate of the service. If it is set, the gateway connects to the service with TLS.",
  CertFile:
    "The path of a PEM file on the terminating gateway's machine, with the client certificate that the gateway shows to the service. It needs `KeyFile` and `CAFile`.",
  KeyFile:
    "The path of a PEM file on the terminating gateway's machine, with the private key of `CertFile`.",
  SNI: "The server name that the terminating gateway requests in its TLS handshake with the service.",
  PrioritizeByLocality:
    "Preferring nearby instances is not supported, so the `Mode` in this block must be empty.",
  LocalityMode:
    "Must be empty, because Rollcall does not prefer instances by their region or zone.",
  LoadBalancer:
    "Says how proxies distribute connections and requests over the instances of the service.",
};
