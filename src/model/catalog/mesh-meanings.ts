/** The meanings of fields that several records of the service mesh have. */

/** The description of each shared field, by its name. */
export const MESH_MEANINGS = {
  MeshGateway: "Whether connections to other datacenters and peers pass through mesh gateways.",
  Mode: "How the service reaches other services. With `direct` (the default), it connects to the local ports of its upstreams. With `transparent`, firewall rules redirect all its connections to the proxy.",
  TransparentProxy: "Settings that apply when the proxy is in `transparent` mode.",
  MutualTLSMode:
    "With `strict` (the default), the proxy accepts only clients with a mesh certificate. With `permissive`, a transparent proxy also forwards plaintext connections without enforcing intentions, if the `mesh` entry allows it.",
  AccessLogs: "Makes Envoy log each connection or request.",
  EnvoyExtensions:
    "Extensions that modify the Envoy sidecar configuration, applied in order. Setting them requires `mesh:write`.",
  MaxConnections:
    "The maximum number of connections that each proxy opens to the destination's instances. Default: 1024 (set by Envoy).",
  MaxPendingRequests:
    "The maximum number of HTTP requests that each proxy queues while waiting for a connection to the destination. Additional requests fail. Default: 1024 (set by Envoy).",
  MaxConcurrentRequests:
    "The maximum number of in-flight HTTP requests from each proxy to the destination. Additional requests fail. Default: 1024 (set by Envoy).",
  PassiveHealthCheck:
    "Controls when a proxy temporarily ejects an instance after failed requests (outlier detection).",
  TLSMinVersion:
    "The minimum TLS version: `TLSv1_0`, `TLSv1_1`, `TLSv1_2`, `TLSv1_3`, or `TLS_AUTO` (the default), which leaves the choice to Envoy.",
  TLSMaxVersion:
    "The maximum TLS version: `TLSv1_0`, `TLSv1_1`, `TLSv1_2`, `TLSv1_3`, or `TLS_AUTO` (the default), which leaves the choice to Envoy.",
  CipherSuites:
    "The allowed cipher suites for TLS 1.2 and older, such as `TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256`. If unset, Envoy's defaults apply.",
  SDS: "Makes the gateway fetch its certificate from an Envoy secret discovery service (SDS) server.",
  PathExact:
    "Matches a request whose path equals this string. Set at most one of `PathExact`, `PathPrefix` and `PathRegex`.",
  PathPrefix: "Matches a request whose path starts with this string, such as `/admin`.",
  PathRegex: "Matches a request whose whole path matches this regular expression (RE2).",
  Header: "Request header conditions, all of which must match.",
  Methods: "Matches a request with one of these HTTP methods, such as `GET`. Default: all methods.",
  HeaderName: "The name of the header to test.",
  Present: "If true, matches any value, as long as one is present in the request.",
  Exact: "Matches if the value equals this string.",
  Prefix: "Matches if the value starts with this string.",
  Suffix: "Matches if the value ends with this string.",
  Regex: "Matches the whole value against this regular expression (RE2).",
  Invert: "If true, negates the condition. Default: false.",
  NumRetries:
    "How many times the proxy retries a request that meets one of the retry conditions. Default: 1 if any condition is set.",
  RetryOn:
    "The failures that trigger a retry: `5xx`, `gateway-error`, `reset`, `connect-failure`, `envoy-ratelimited`, `retriable-4xx`, `refused-stream`, and for gRPC `cancelled`, `deadline-exceeded`, `internal`, `resource-exhausted` and `unavailable`.",
  RetryOnStatusCodes: "The HTTP status codes that trigger a retry, such as 503.",
  RetryOnConnectFailure:
    "If true, retries a request when the proxy can't connect to the instance. Default: false.",
  RequestTimeout:
    "The timeout for a request and its full response, including retries. A negative duration disables it. Default: `RequestTimeout` from the `service-resolver`, or 15 seconds (set by Envoy).",
  IdleTimeout:
    "How long a request can go without transferring data. A negative duration disables the limit. Default: 5 minutes (set by Envoy).",
  Add: "Headers to add, as name/value pairs. If a header already exists, the value is appended.",
  Set: "Headers to set, as name/value pairs. Any existing values are replaced.",
  Remove: "The names of the headers to remove.",
  CAFile:
    "The path to a PEM file on the terminating gateway's machine containing the CAs used to verify the service's certificate. If set, the gateway connects to the service over TLS.",
  CertFile:
    "The path to a PEM file on the terminating gateway's machine containing the client certificate that the gateway presents to the service. Requires `KeyFile` and `CAFile`.",
  KeyFile:
    "The path to a PEM file on the terminating gateway's machine containing the private key for `CertFile`.",
  SNI: "The server name that the terminating gateway sends in its TLS handshake with the service.",
  PrioritizeByLocality: "Locality-aware routing isn't supported, so `Mode` must be empty.",
  LocalityMode: "Must be empty, because Rollcall doesn't prioritize instances by region or zone.",
  LoadBalancer: "How proxies balance connections and requests across the service's instances.",
};
