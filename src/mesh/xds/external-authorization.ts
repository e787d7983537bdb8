/**
 * The extension `builtin/ext-authz`: Envoy asks another service about each request, or each
 * connection (Envoy docs: "External Authorization").
 */
import { isDeepStrictEqual } from "node:util";
import { refused } from "../../errors/index.ts";
import { goQuote, MILLISECOND, parseDuration, PORT_MAX, SECOND } from "../../encoding/go/index.ts";
import { validateEnvoyRegex } from "../../model/filter/index.ts";
import {
  bool,
  int,
  list,
  nullableInt,
  pointer,
  struct,
  text,
  type EnvoyExtension,
  type Static,
  type TSchema,
} from "../../model/index.ts";
import { validateHeaderChanges } from "../config-entries/index.ts";
import { isHttpLike } from "../discovery-chain/index.ts";
import { clusterName, localAddressCluster, protocolOptions, socketAddress } from "./clusters.ts";
import {
  decodeArguments,
  DIRECTIONS,
  INSERT_LOCATIONS,
  insertFilter,
  InsertOptions,
  nameOfService,
  requireExactForm,
  requireOneOf,
  ServiceArgument,
  type Extension,
} from "./extension.ts";
import { regexMatcher } from "./matchers.ts";
import { encodeMessage, typed, type Message, type TypedMessage } from "./messages.ts";
import { milliseconds, protocolIn } from "./proxy-settings.ts";
import { allUpstreams, type ProxySnapshot, type UpstreamSnapshot } from "./proxy-snapshot.ts";

const Target = struct("Target", { Service: ServiceArgument, URI: text(), Timeout: text() });
const Headers = list(struct("HeaderValue", { Key: text(), Value: text() }));
const Matchers = list(
  struct("StringMatcher", {
    Contains: text(),
    Exact: text(),
    Prefix: text(),
    Suffix: text(),
    SafeRegex: text(),
    IgnoreCase: bool(),
  }),
);
const HttpService = struct("HttpService", {
  Target,
  PathPrefix: text(),
  AuthorizationRequest: struct("Request", { AllowedHeaders: Matchers, HeadersToAdd: Headers }),
  AuthorizationResponse: struct("Response", {
    AllowedUpstreamHeaders: Matchers,
    AllowedUpstreamHeadersToAppend: Matchers,
    AllowedClientHeaders: Matchers,
    AllowedClientHeadersOnSuccess: Matchers,
    DynamicMetadataFromHeaders: Matchers,
  }),
});
const Config = struct("Config", {
  GrpcService: pointer(
    struct("GrpcService", { Target, Authority: text(), InitialMetadata: Headers }),
  ),
  HttpService: pointer(HttpService),
  BootstrapMetadataLabelsKey: text(),
  ClearRouteCache: bool(),
  IncludePeerCertificate: bool(),
  MetadataContextNamespaces: list(text()),
  StatusOnError: nullableInt(),
  StatPrefix: text(),
  WithRequestBody: struct("BufferSettings", {
    MaxRequestBytes: int(),
    AllowPartialMessage: bool(),
    PackAsBytes: bool(),
  }),
});
const Arguments = struct("Arguments", {
  ProxyType: text(),
  ListenerType: text(),
  InsertOptions,
  Config,
});

const HTTP_FILTER = "envoy.extensions.filters.http.ext_authz.v3.ExtAuthz";
const NETWORK_FILTER = "envoy.extensions.filters.network.ext_authz.v3.ExtAuthz";
const LOCAL = "local_ext_authz";
/** A name that no cluster has. With it, each authorization fails, as if its service were down. */
const UNREACHABLE = "unreachable_ext_authz";
/** The codes that Envoy can respond with. */
const STATUS_CODES = /^(100|20[0-8]|226|30[0-578]|40\d|41[0-7]|42[1-4689]|431|50[0-8]|51[01])$/;

/**
 * Creates the extension from its arguments. It denies traffic while its service is down only if it
 * is `Required`.
 *
 * @throws {RollcallError} for invalid arguments
 */
export function externalAuthorization(given: EnvoyExtension): Extension {
  const { Config: config, InsertOptions: options, ...rest } = decodeArguments(Arguments, given);
  const direction = rest.ListenerType || "inbound";
  requireOneOf("ListenerType", direction, DIRECTIONS);
  requireOneOf("InsertOptions.Location", options.Location || "Last", INSERT_LOCATIONS);

  const { GrpcService: grpc, HttpService: http } = config;
  const { target, service } = targetOf(config);

  const timeout = timeoutOf(target);
  const clusterFor = (name: string) =>
    localCluster(name, target.URI, grpc ? "grpc" : "http", timeout);
  const local = service === "" ? clusterFor(LOCAL) : undefined;
  const clusterIn = (proxy: ProxySnapshot): string | undefined =>
    proxy.authorizers?.get(service) ?? findAuthorizer(proxy, service)?.cluster;

  const shared = {
    stat_prefix: config.StatPrefix || "response",
    transport_api_version: "V3",
    failure_mode_allow: !given.Required,
    include_peer_certificate: config.IncludePeerCertificate,
    bootstrap_metadata_labels_key: config.BootstrapMetadataLabelsKey,
  };
  const grpcService = (cluster_name: string): Message => ({
    grpc_service: {
      envoy_grpc: { cluster_name, authority: grpc?.Authority ?? "" },
      timeout,
      initial_metadata: headersOf(grpc?.InitialMetadata ?? null),
    },
  });
  const forRequests = (cluster: string): Message => ({
    ...shared,
    ...requestSettings(config),
    ...(http === null ? grpcService(cluster) : httpService(http, cluster, timeout)),
  });

  // Encoding the filter once finds the remaining invalid arguments.
  encodeMessage(HTTP_FILTER, forRequests(UNREACHABLE));

  return {
    authorizer: service,
    apply: (messages, proxy) => {
      // Several extensions can have their own services.
      const isTaken = messages.cluster.some(
        (one) => one["name"] === LOCAL && !isDeepStrictEqual(one, local),
      );
      const name = isTaken ? `${LOCAL}_${grpc ? "grpc" : "http"}_${target.URI}` : LOCAL;
      const cluster = local ? name : (clusterIn(proxy) ?? UNREACHABLE);
      const forConnections = { ...shared, ...grpcService(grpc === null ? UNREACHABLE : cluster) };
      const listener = insertFilter(messages.listener, {
        direction,
        options,
        http: filterOf("http", typed(HTTP_FILTER, forRequests(cluster))),
        network: filterOf("network", typed(NETWORK_FILTER, forConnections)),
      });
      return {
        ...messages,
        cluster: [...messages.cluster, ...(local ? [clusterFor(name)] : [])],
        listener,
      };
    },
    faultOf: (proxy) => {
      if (!local && clusterIn(proxy) === undefined) {
        return `${service} is not one of the proxy's upstreams`;
      }
      const protocol = protocolIn(proxy.service.Proxy.Config);
      return grpc === null && direction === "inbound" && !isHttpLike(protocol)
        ? "only a GrpcService can authorize TCP connections"
        : undefined;
    },
  };
}

/**
 * Refuses valid extensions whose arguments Consul cannot decode: its proxies would skip the
 * authorization. Only for new entries, so that stored ones keep working.
 *
 * @throws {RollcallError} `request/refused`
 */
export function requireAuthorizationForConsul(extensions: readonly EnvoyExtension[]): void {
  for (const [index, { Name, Arguments: given }] of extensions.entries()) {
    if (Name === "builtin/ext-authz") {
      requireExactForm(Arguments as TSchema, given, `EnvoyExtensions[${index}].Arguments`);
    }
  }
}

const filterOf = (layer: string, typed_config: TypedMessage): Message => ({
  name: `envoy.filters.${layer}.ext_authz`,
  typed_config,
});

/** Returns the one target of the extension, and the name of its service; "" if it has a URI. */
function targetOf({ GrpcService: grpc, HttpService: http }: Static<typeof Arguments>["Config"]) {
  const target = (grpc ?? http)?.Target;
  if (target === undefined || (grpc !== null && http !== null)) {
    throw refused("exactly one of GrpcService or HttpService must be set");
  }

  const service = nameOfService(target.Service);
  if ((service === "") === (target.URI === "")) {
    throw refused("exactly one of Target.Service or Target.URI must be set");
  }
  return { target, service };
}

function timeoutOf({ Timeout }: Static<typeof Target>): string {
  const nanoseconds = parseDuration(Timeout || "0s");
  if (nanoseconds === undefined) {
    throw refused(`failed to parse Target.Timeout ${goQuote(Timeout)} as a duration`);
  }
  return milliseconds(Math.max(1, (nanoseconds > 0 ? nanoseconds : SECOND) / MILLISECOND));
}

/**
 * Returns the cluster for an authorization service that is given by its URI. The connection has no
 * TLS, so that service must run beside the proxy.
 */
function localCluster(
  name: string,
  uri: string,
  protocol: string,
  connect_timeout: string,
): TypedMessage {
  const [, given, port] = /^(?:\w+:\/\/)?(|localhost|127\.0\.0\.1|::1):(\d+)$/.exec(uri) ?? [];
  if (given === undefined || Number(port) > PORT_MAX) {
    throw refused(
      `invalid Target.URI ${goQuote(uri)}: use localhost, 127.0.0.1 or ::1, and a port`,
    );
  }
  const host = given || "localhost";
  return localAddressCluster(name, socketAddress(host, Number(port)), {
    connect_timeout,
    ...(host === "localhost" ? { type: "STRICT_DNS", dns_lookup_family: "V4_PREFERRED" } : {}),
    ...protocolOptions(protocol),
  });
}

export interface Authorizer {
  readonly service: string;
  readonly cluster: string;
  /**
   * The upstream of the authorization service, with only this one cluster. It omits the settings of
   * the resolver, which can be invalid or exceed a limit.
   */
  readonly upstream: UpstreamSnapshot;
}

/** Selects the cluster of the last route, and of its largest split: the filter can use only one. */
export function findAuthorizer(proxy: ProxySnapshot, service: string): Authorizer | undefined {
  const found = allUpstreams(proxy).find(
    ({ upstream }) => upstream.DestinationName === service && upstream.DestinationPeer === "",
  );
  if (found === undefined) return undefined;
  const { Nodes, StartNode } = found.chain;
  const routed = Nodes?.[StartNode]?.Routes?.at(-1)?.NextNode ?? StartNode;
  const [split] = (Nodes?.[routed]?.Splits ?? []).toSorted((a, b) => b.Weight - a.Weight);
  const name = split?.NextNode ?? routed;
  const node = Nodes?.[name];
  if (!node?.Resolver) return undefined;
  const Resolver = { ...node.Resolver, ConnectTimeout: 0, Failover: null };
  const chain = { ...found.chain, Nodes: { [name]: { ...node, Resolver, LoadBalancer: null } } };
  return { service, cluster: clusterName(found, Resolver.Target), upstream: { ...found, chain } };
}

function requestSettings(config: Static<typeof Config>): Message {
  const { StatusOnError: code, WithRequestBody: body } = config;
  if (code !== null && !STATUS_CODES.test(String(code))) {
    throw refused(`Envoy does not support the StatusOnError ${code}`);
  }
  if (body.MaxRequestBytes === 0 && (body.AllowPartialMessage || body.PackAsBytes)) {
    throw refused("WithRequestBody needs MaxRequestBytes");
  }
  const with_request_body = {
    max_request_bytes: body.MaxRequestBytes,
    allow_partial_message: body.AllowPartialMessage,
    pack_as_bytes: body.PackAsBytes,
  };
  return {
    clear_route_cache: config.ClearRouteCache,
    metadata_context_namespaces: [...(config.MetadataContextNamespaces ?? []), "consul"],
    ...(code === null ? {} : { status_on_error: { code } }),
    ...(body.MaxRequestBytes === 0 ? {} : { with_request_body }),
  };
}

function httpService(http: Static<typeof HttpService>, cluster: string, timeout: string): Message {
  const { AllowedHeaders, HeadersToAdd } = http.AuthorizationRequest;
  return {
    ...matcherFields({ AllowedHeaders }),
    http_service: {
      server_uri: { uri: cluster, cluster, timeout },
      path_prefix: http.PathPrefix,
      authorization_request: { headers_to_add: headersOf(HeadersToAdd) },
      authorization_response: matcherFields(http.AuthorizationResponse),
    },
  };
}

const headersOf = (headers: Static<typeof Headers>): readonly Message[] =>
  (headers ?? []).map(({ Key: key, Value: value }) => {
    const RequestHeaders = { Set: { [key]: value }, Add: null, Remove: null };
    const error = validateHeaderChanges({ RequestHeaders, ResponseHeaders: null });
    if (error !== undefined) throw refused(error);
    return { key, value };
  });

/** Converts lists of matchers to the fields of Envoy, which have the same names in snake case. */
function matcherFields(lists: Readonly<Record<string, Static<typeof Matchers>>>): Message {
  const fields = Object.entries(lists).flatMap(([name, matchers]) => {
    const field = name.replace(/\B[A-Z]/g, "_$&").toLowerCase();
    return matchers?.length ? [[field, { patterns: matchers.map(matcherOf) }]] : [];
  });
  return Object.fromEntries(fields) as Message;
}

function matcherOf(matcher: NonNullable<Static<typeof Matchers>>[number]): Message {
  const { IgnoreCase: ignore_case, ...patterns } = matcher;
  const [first, ...others] = Object.entries(patterns).filter(([, value]) => value !== "");
  if (first === undefined || others.length > 0) {
    throw refused("exactly one of Contains, Exact, Prefix, SafeRegex or Suffix must be set");
  }
  const [kind, value] = first;
  const error = kind === "SafeRegex" ? validateEnvoyRegex(kind, value) : undefined;
  if (error !== undefined) throw refused(error);
  return kind === "SafeRegex"
    ? { safe_regex: regexMatcher(value) }
    : { [kind.toLowerCase()]: value, ignore_case };
}
