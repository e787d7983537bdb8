/** The config entry `jwt-provider`: an issuer of JSON Web Tokens, which intentions can require. */
import { ENTRY_HEAD, ENTRY_TAIL, newest } from "./entry-fields.ts";
import {
  bool,
  bytes,
  described,
  duration,
  int,
  list,
  omitEmpty,
  pointer,
  struct,
  text,
  type Static,
  type TSchema,
} from "../schema/schema.ts";

const optionalText = omitEmpty(text());
const optional = <F extends Record<string, TSchema>>(name: string, fields: F) =>
  omitEmpty(pointer(struct(name, fields)));

const Cluster = optional("JWKSCluster", {
  DiscoveryType: described(
    "How Envoy resolves the key server's address: `STRICT_DNS` (the default), `LOGICAL_DNS`, or `STATIC` for an IP address. With `EDS` or `ORIGINAL_DST`, the provider rejects all tokens.",
    optionalText,
  ),
  TLSCertificates: described(
    "How Envoy verifies the key server's certificate. If omitted, Envoy accepts any certificate.",
    optional("JWKSTLSCertificate", {
      CaCertificateProviderInstance: described(
        "Envoy doesn't implement this block, so a provider that sets it rejects all tokens. Use `TrustedCA` instead.",
        optional("JWKSTLSCertProviderInstance", {
          InstanceName: described(
            "Stored but unused, because Envoy does not implement certificate provider instances.",
            optionalText,
          ),
          CertificateName: described(
            "Stored but unused, because Envoy does not implement certificate provider instances.",
            optionalText,
          ),
        }),
      ),
      TrustedCA: described(
        "The CAs used to verify the key server's certificate. Set exactly one of the fields in this block.",
        optional("JWKSTLSCertTrustedCA", {
          Filename: described(
            "The path to a PEM file of CA certificates on each proxy's machine.",
            optionalText,
          ),
          EnvironmentVariable: described(
            "The name of a variable in Envoy's environment that contains PEM-encoded CA certificates.",
            optionalText,
          ),
          InlineString: described("The CA certificates in PEM format.", optionalText),
          InlineBytes: omitEmpty(
            bytes({
              description: "The CA certificates in PEM format, encoded as Base64.",
            }),
          ),
        }),
      ),
    }),
  ),
  ConnectTimeout: omitEmpty(
    duration({
      description: "The timeout for connecting to the key server. Default: 5 seconds.",
    }),
  ),
});

const KeySet = optional("JSONWebKeySet", {
  Local: described(
    "A key set provided inline or in a file. Set either this block or `Remote`.",
    optional("LocalJWKS", {
      JWKS: described(
        "The JSON Web Key Set, encoded in Base64. Set either this field or `Filename`.",
        optionalText,
      ),
      Filename: described(
        "The path to a JSON Web Key Set file on each proxy's machine.",
        optionalText,
      ),
    }),
  ),
  Remote: described(
    "A key set that each proxy fetches from a server.",
    optional("RemoteJWKS", {
      URI: described(
        "The URL of the JSON Web Key Set, which starts with `https://` or `http://`. Required.",
        optionalText,
      ),
      RequestTimeoutMs: omitEmpty(
        int({
          description: "The timeout for fetching the key set, in milliseconds. Default: 5000.",
        }),
      ),
      CacheDuration: omitEmpty(
        duration({
          description:
            "How long Envoy caches a key set before fetching it again. If unset, Envoy's default applies.",
        }),
      ),
      FetchAsynchronously: omitEmpty(
        bool({
          description:
            "If true, Envoy starts its listeners without waiting for the initial key set fetch. Default: false.",
        }),
      ),
      UseSNI: newest(
        bool({
          description:
            "If true, Envoy sends the host from `URI` as the server name in its TLS handshake, which many servers require. Default: false.",
        }),
      ),
      RetryPolicy: described(
        "How Envoy retries a failed key set fetch. By default, it doesn't retry.",
        optional("JWKSRetryPolicy", {
          NumRetries: omitEmpty(
            int({
              description: "How many times Envoy retries a failed key set fetch. Default: 0.",
            }),
          ),
          RetryPolicyBackOff: described(
            "The delay between retries, which increases with each failure.",
            optional("RetryPolicyBackOff", {
              BaseInterval: omitEmpty(
                duration({
                  description: "The initial delay between retries. Default: 1 second.",
                }),
              ),
              MaxInterval: omitEmpty(
                duration({
                  description:
                    "The maximum delay between retries. Default: ten times `BaseInterval` (set by Envoy).",
                }),
              ),
            }),
          ),
        }),
      ),
      JWKSCluster: described("How Envoy connects to the key server.", Cluster),
    }),
  ),
});

const Location = optional("JWTLocation", {
  Header: described(
    "Reads the token from a header. Each location sets exactly one of `Header`, `QueryParam` and `Cookie`.",
    optional("JWTLocationHeader", {
      Name: described("The name of the header that contains the token. Required.", optionalText),
      ValuePrefix: described(
        "The text that precedes the token in the header, such as `Bearer` and a space.",
        optionalText,
      ),
      Forward: omitEmpty(
        bool({
          description:
            "If true, forwards the token's header to the service. By default, Envoy removes it. The setting on the last header location applies to all of them.",
        }),
      ),
    }),
  ),
  QueryParam: described(
    "Reads the token from a query parameter.",
    optional("JWTLocationQueryParam", {
      Name: described(
        "The name of the query parameter that contains the token. Required.",
        optionalText,
      ),
    }),
  ),
  Cookie: described(
    "Reads the token from a cookie.",
    optional("JWTLocationCookie", {
      Name: described("The name of the cookie that contains the token. Required.", optionalText),
    }),
  ),
});

export const JwtProvider = struct("JWTProviderConfigEntry", {
  Kind: ENTRY_HEAD.Kind,
  Name: described(
    "The name that intentions use to reference this provider. Required.",
    optionalText,
  ),
  JSONWebKeySet: described(
    "The public keys that proxies use to verify token signatures. Required.",
    KeySet,
  ),
  Issuer: described(
    "The required value of the token's `iss` claim. Default: any issuer.",
    optionalText,
  ),
  Audiences: omitEmpty(
    list(text(), {
      description:
        "The token's `aud` claim must contain one of these values. Default: any audience.",
    }),
  ),
  Locations: omitEmpty(
    list(Location, {
      description:
        "Where proxies look for the token in a request. Default: the `Authorization: Bearer` header and the `access_token` query parameter.",
    }),
  ),
  Forwarding: described(
    "Forwards a verified token's payload to the service in a header.",
    optional("JWTForwardingConfig", {
      HeaderName: described(
        "The header that carries the Base64URL-encoded payload to the service. Required.",
        optionalText,
      ),
      PadForwardPayloadHeader: bool({
        description: "If true, the encoded payload includes Base64 padding (`=`). Default: false.",
      }),
    }),
  ),
  ClockSkewSeconds: omitEmpty(
    int({
      description:
        "The clock skew to tolerate when validating a token's timestamps, in seconds. Default: 30.",
    }),
  ),
  CacheConfig: described(
    "Makes Envoy cache verified tokens instead of verifying them on every request.",
    optional("JWTCacheConfig", {
      Size: omitEmpty(
        int({
          description:
            "The number of verified tokens to cache. Default: 0, which disables the cache.",
        }),
      ),
    }),
  ),
  ...ENTRY_TAIL,
});
export type JwtProvider = Static<typeof JwtProvider>;
export type RemoteKeySet = NonNullable<NonNullable<JwtProvider["JSONWebKeySet"]>["Remote"]>;
