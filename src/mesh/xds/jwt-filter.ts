/**
 * Verifies the JSON Web Tokens of requests (Envoy docs: "JWT Authentication"). The filter denies
 * nothing: it stores the claims of each valid token, and the rules of the intentions require them.
 * So a provider that is missing or unusable admits no request.
 */
import { encodeBase64, ipVersion, MILLISECOND } from "../../encoding/go/index.ts";
import { isJsonObject, parseJson } from "../../encoding/json/index.ts";
import {
  oncePer,
  type JwtProvider,
  type JwtRequirement,
  type RemoteKeySet,
} from "../../model/index.ts";
import { HEADER_NAME } from "../config-entries/index.ts";
import { localAddressCluster, socketAddress } from "./clusters.ts";
import { typed, type Message, type TypedMessage } from "./messages.ts";
import { milliseconds, toUint32 } from "./proxy-settings.ts";
import type { ProxySnapshot } from "./proxy-snapshot.ts";
import { tlsSocket } from "./tls-sockets.ts";

type Providers = Pick<ProxySnapshot, "jwtProviders">;

const FILTER = "envoy.filters.http.jwt_authn";
const DEFAULT_TIMEOUT_MS = 5000;
const DEFAULT_BACKOFF_MS = 1000;
/** The limit of nesting for the JSON parser. A key set (RFC 7517) has five levels at most. */
const KEY_SET_DEPTH_MAX = 16;

/**
 * Returns the metadata key under which Envoy stores the claims of a provider's token. It is
 * Consul's, because Lua scripts read the claims under that key.
 */
const payloadKey = (provider: string): string => `jwt_payload_${provider}`;
const clusterName = (provider: string): string => `jwks_cluster_${provider}`;

/**
 * Returns the rules of RBAC that match a request with a token of one of the providers; none if no
 * token is required.
 */
export function jwtRules(jwt: JwtRequirement | undefined): readonly Message[] {
  if (!jwt?.Providers?.length) return [];
  const rules = jwt.Providers.map(({ Name, VerifyClaims }) => {
    const claim = (path: readonly string[], value: Message): Message => ({
      metadata: {
        filter: FILTER,
        path: [payloadKey(Name), ...path].map((key) => ({ key })),
        value,
      },
    });
    // Envoy would refuse all rules because of an empty key.
    const claims = (VerifyClaims ?? []).map(({ Path, Value }) =>
      Path?.includes("") === true
        ? { not_rule: { any: true } }
        : claim(Path ?? [], { string_match: { exact: Value } }),
    );
    return { and_rules: { rules: [claim([], { present_match: true }), ...claims] } };
  });
  return [{ or_rules: { rules } }];
}

/**
 * Returns why Envoy cannot use a provider that Consul accepts. It would refuse the whole listener,
 * or trust any server.
 */
export const faultOfProvider = oncePer((provider: JwtProvider): string | undefined => {
  const { JSONWebKeySet, Locations, Forwarding } = provider;
  const headers = [Forwarding?.HeaderName, ...(Locations ?? []).map((one) => one?.Header?.Name)];
  if (headers.some((name) => name !== undefined && !HEADER_NAME.test(name))) {
    return "a header name is invalid";
  }
  const { Local, Remote } = JSONWebKeySet ?? {};
  if (!Remote) {
    return Local?.Filename || hasKeys(Local?.JWKS ?? "") ? undefined : "JWKS has no keys";
  }
  const { DiscoveryType = "", TLSCertificates } = Remote.JWKSCluster ?? {};
  if (!/^https?:\/\/[^/]/.test(Remote.URI) || !URL.canParse(Remote.URI)) {
    return "URI must start with http:// or https://";
  }
  if (TLSCertificates?.CaCertificateProviderInstance) {
    return "Envoy has no CaCertificateProviderInstance: use TrustedCA";
  }
  const isStatic = DiscoveryType === "STATIC" && ipVersion(serverOf(Remote).host) !== 0;
  return isStatic || ["", "STRICT_DNS", "LOGICAL_DNS"].includes(DiscoveryType)
    ? undefined
    : `DiscoveryType ${DiscoveryType} cannot reach the host of URI`;
});

function hasKeys(base64: string): boolean {
  try {
    const json = parseJson(Buffer.from(base64, "base64").toString(), KEY_SET_DEPTH_MAX);
    return isJsonObject(json) && Array.isArray(json["keys"]) && json["keys"].length > 0;
  } catch {
    // The caller reports invalid keys.
    return false;
  }
}

const usableProviders = ({ jwtProviders = [] }: Providers): readonly JwtProvider[] =>
  jwtProviders.filter((one) => faultOfProvider(one) === undefined);

/** Returns the filter that precedes the authorization of requests; none without providers. */
export function jwtFilters(proxy: Providers): readonly Message[] {
  const providers = usableProviders(proxy);
  if (providers.length === 0) return [];
  const requirements = providers.map(({ Name }) => ({
    requires_any: { requirements: [{ provider_name: Name }, { allow_missing_or_failed: {} }] },
  }));
  const requires = requirements.length === 1 ? requirements[0] : { requires_all: { requirements } };
  const typed_config = typed("envoy.extensions.filters.http.jwt_authn.v3.JwtAuthentication", {
    providers: Object.fromEntries(providers.map((one) => [one.Name, providerOf(one)])),
    rules: [{ match: { prefix: "/" }, requires }],
  });
  return [{ name: FILTER, typed_config }];
}

function providerOf(provider: JwtProvider): Message {
  const { Name, JSONWebKeySet, Forwarding, CacheConfig } = provider;
  const { Local, Remote } = JSONWebKeySet ?? {};
  const locations = provider.Locations ?? [];
  const headers = locations.flatMap((one) => one?.Header ?? []);
  const cacheSize = toUint32(CacheConfig?.Size ?? 0);
  const local_jwks = Local?.Filename
    ? { filename: Local.Filename }
    : { inline_string: Buffer.from(Local?.JWKS ?? "", "base64").toString() };
  return {
    issuer: provider.Issuer,
    audiences: provider.Audiences ?? [],
    ...(Remote ? { remote_jwks: remoteKeySet(Name, Remote) } : { local_jwks }),
    from_headers: headers.map((one) => ({ name: one.Name, value_prefix: one.ValuePrefix })),
    from_params: locations.flatMap((one) => one?.QueryParam?.Name ?? []),
    from_cookies: locations.flatMap((one) => one?.Cookie?.Name ?? []),
    // Envoy has one setting for all headers.
    forward: headers.at(-1)?.Forward ?? false,
    forward_payload_header: Forwarding?.HeaderName ?? "",
    pad_forward_payload_header: Forwarding?.PadForwardPayloadHeader ?? false,
    payload_in_metadata: payloadKey(Name),
    // For Envoy, 0 means a minute.
    clock_skew_seconds: Math.max(1, toUint32(provider.ClockSkewSeconds)),
    ...(cacheSize === 0 ? {} : { jwt_cache_config: { jwt_cache_size: cacheSize } }),
  };
}

/**
 * Formats a duration for Envoy. It is at least a millisecond, because Envoy refuses shorter ones.
 */
const durationOf = (nanoseconds: number, defaultMs = 1): string =>
  milliseconds(nanoseconds > 0 ? Math.max(1, nanoseconds / MILLISECOND) : defaultMs);

function remoteKeySet(provider: string, remote: RemoteKeySet): Message {
  const { URI, RequestTimeoutMs, CacheDuration, RetryPolicy } = remote;
  const { BaseInterval = 0, MaxInterval = 0 } = RetryPolicy?.RetryPolicyBackOff ?? {};
  const baseNs = BaseInterval > 0 ? BaseInterval : DEFAULT_BACKOFF_MS * MILLISECOND;
  const retry_policy = {
    num_retries: toUint32(RetryPolicy?.NumRetries ?? 0),
    retry_back_off: {
      base_interval: durationOf(MaxInterval > 0 ? Math.min(baseNs, MaxInterval) : baseNs),
      ...(MaxInterval > 0 ? { max_interval: durationOf(MaxInterval) } : {}),
    },
  };
  const timeout = milliseconds(toUint32(RequestTimeoutMs) || DEFAULT_TIMEOUT_MS);
  return {
    http_uri: { uri: new URL(URI).href, cluster: clusterName(provider), timeout },
    async_fetch: { fast_listener: remote.FetchAsynchronously },
    ...(CacheDuration > 0 ? { cache_duration: durationOf(CacheDuration) } : {}),
    ...(RetryPolicy === null ? {} : { retry_policy }),
  };
}

function serverOf({ URI }: RemoteKeySet) {
  const { protocol, hostname, port } = new URL(URI);
  const isSecure = protocol === "https:";
  const host = hostname.replace(/^\[|\]$/g, "");
  return { isSecure, host, port: Number(port) || (isSecure ? 443 : 80) };
}

/** Returns a cluster for each server from which Envoy fetches keys. */
export const keySetClusters = (proxy: Providers): readonly TypedMessage[] =>
  usableProviders(proxy).flatMap(({ Name, JSONWebKeySet }) => {
    const remote = JSONWebKeySet?.Remote;
    if (!remote) return [];
    const { isSecure, host, port } = serverOf(remote);
    return localAddressCluster(clusterName(Name), socketAddress(host, port), {
      type: remote.JWKSCluster?.DiscoveryType || "STRICT_DNS",
      dns_lookup_family: "V4_PREFERRED",
      connect_timeout: durationOf(remote.JWKSCluster?.ConnectTimeout ?? 0, DEFAULT_TIMEOUT_MS),
      ...(isSecure ? { transport_socket: keyServerTls(remote, host) } : {}),
    });
  });

/**
 * Returns the TLS settings for the server of a key set. As in Consul, Envoy accepts any certificate
 * unless `TrustedCA` is set.
 */
function keyServerTls({ JWKSCluster, UseSNI }: RemoteKeySet, host: string): Message {
  const ca = JWKSCluster?.TLSCertificates?.TrustedCA;
  const source = Object.entries({
    filename: ca?.Filename,
    environment_variable: ca?.EnvironmentVariable,
    inline_string: ca?.InlineString,
    inline_bytes: encodeBase64(ca?.InlineBytes ?? new Uint8Array()),
  }).find(([, value]) => Boolean(value));
  const validation_context = source ? { trusted_ca: Object.fromEntries([source]) } : {};
  return tlsSocket(
    typed("envoy.extensions.transport_sockets.tls.v3.UpstreamTlsContext", {
      common_tls_context: { validation_context },
      sni: UseSNI ? host : "",
    }),
  );
}
