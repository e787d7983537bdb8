/** The filter that speaks HTTP in listeners: routing, authorization of requests, and what gRPC needs. */
import { REQUEST_HEADERS_MAX_KB } from "../config-entries/index.ts";
import { authorizationFilter } from "./authorization.ts";
import { jwtFilters } from "./jwt-filter.ts";
import { typed, type Message } from "./messages.ts";
import { CLIENT_CERTIFICATE_HEADER } from "./principals.ts";
import { numberIn } from "./proxy-settings.ts";
import type { ProxySnapshot } from "./proxy-snapshot.ts";
import { ADS } from "./tls-sockets.ts";

const FILTER = "envoy.extensions.filters";
const HTTP = `${FILTER}.http`;

export interface HttpConnections {
  readonly statPrefix: string;
  readonly protocol: string;
  /** The routes, or the name of the resource that contains them. */
  readonly routes: Message | string;
  /** Whether the clients are proxies of the mesh, whose requests are authorized. */
  readonly isFromMesh?: boolean;
  /** Whether paths are normalized before they are matched. Default: `isFromMesh`. */
  readonly isNormalized?: boolean;
  /** Whether the clients are proxies of a peer. Their identity replaces the one that they claim in the header. */
  readonly isFromPeer?: boolean;
  /** Whether intentions decide by path. */
  readonly hasPermissions?: boolean;
  /** Whether the service must not see the certificate of its client. */
  readonly hidesClientCertificate?: boolean;
  /** That of the `ProxySnapshot`. */
  readonly identity?: string;
  /** Its settings apply: the size of headers, and for clients of the mesh JWT providers and the normalization of requests. */
  readonly proxy?: ProxySnapshot;
  readonly tracing?: Message | undefined;
  /** Of `accessLog`. */
  readonly log?: Message;
}

export const httpConnections = (options: HttpConnections): Message => {
  const { routes, isFromMesh = false, isFromPeer = false, protocol, proxy } = options;
  const showsCertificate = isFromMesh && options.hidesClientCertificate !== true;
  // Intentions for peers need the header, so the routes remove it after the authorization.
  const hidesLater = isFromMesh && !showsCertificate && Boolean(proxy?.trustBundles?.length);
  const removal = hidesLater ? { request_headers_to_remove: [CLIENT_CERTIFICATE_HEADER] } : {};
  const filter = (name: string, type: string, config: Message = {}): Message => ({
    name: `envoy.filters.http.${name}`,
    typed_config: typed(`${HTTP}.${name}.v3.${type}`, config),
  });
  return {
    name: "envoy.filters.network.http_connection_manager",
    typed_config: typed(`${FILTER}.network.http_connection_manager.v3.HttpConnectionManager`, {
      stat_prefix: options.statPrefix,
      ...(typeof routes === "string"
        ? { rds: { route_config_name: routes, config_source: ADS } }
        : { route_config: { ...routes, ...removal } }),
      http_filters: [
        ...(isFromMesh && proxy ? jwtFilters(proxy) : []),
        ...(isFromMesh ? [authorizationFilter("http", options.identity)] : []),
        ...(protocol === "grpc"
          ? [
              filter("grpc_http1_bridge", "Config"),
              filter("grpc_stats", "FilterConfig", { stats_for_all_methods: true }),
            ]
          : []),
        filter("router", "Router"),
      ],
      upgrade_configs: [{ upgrade_type: "websocket" }],
      // Traces only requests that are traced already, as long as no setting says otherwise.
      tracing: options.tracing ?? { random_sampling: {} },
      ...((options.isNormalized ?? isFromMesh) ? normalizationOf(proxy) : {}),
      ...(proxy && headersLimitOf(proxy)),
      // Otherwise, `//admin` would pass a refusal of `/admin`. Some services need such paths, so that this is not the default.
      ...(options.hasPermissions === true ? { merge_slashes: true } : {}),
      ...options.log,
      ...(hidesLater ? { forward_client_cert_details: "FORWARD_ONLY" } : {}),
      ...(showsCertificate || isFromPeer
        ? {
            forward_client_cert_details: isFromPeer ? "SANITIZE_SET" : "APPEND_FORWARD",
            set_current_client_cert_details: {
              subject: true,
              cert: true,
              chain: true,
              dns: true,
              uri: true,
            },
          }
        : {}),
    }),
  };
};

function normalizationOf(proxy: ProxySnapshot | undefined): Message {
  const given = proxy?.mesh?.HTTP?.Incoming?.RequestNormalization;
  const { PathWithEscapedSlashesAction: slashes, HeadersWithUnderscoresAction: underscores } =
    given ?? {};
  return {
    // Otherwise, `/a/../admin` would pass a permission for `/a`.
    normalize_path: given?.InsecureDisablePathNormalization !== true,
    ...(given?.MergeSlashes ? { merge_slashes: true } : {}),
    ...(slashes ? { path_with_escaped_slashes_action: slashes } : {}),
    ...(underscores
      ? { common_http_protocol_options: { headers_with_underscores_action: underscores } }
      : {}),
  };
}

function headersLimitOf({ maxRequestHeadersKb, service }: ProxySnapshot): Message {
  const kb = maxRequestHeadersKb ?? numberIn(service.Proxy.Config, "max_request_headers_kb") ?? 0;
  return kb < 1 ? {} : { max_request_headers_kb: Math.min(Math.floor(kb), REQUEST_HEADERS_MAX_KB) };
}
