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
    "How Envoy finds the address of the key server: `STRICT_DNS` (the default), `LOGICAL_DNS`, or `STATIC` for an IP address. With `EDS` or `ORIGINAL_DST`, the provider accepts no token.",
    optionalText,
  ),
  TLSCertificates: described(
    "Says how Envoy verifies the certificate of the key server. Without it, Envoy accepts any certificate.",
    optional("JWKSTLSCertificate", {
      CaCertificateProviderInstance: described(
        "Envoy does not implement this block, so a provider that has it accepts no token. Use `TrustedCA`.",
        optional("JWKSTLSCertProviderInstance", {
          InstanceName: described(
            "Only stored, because Envoy does not implement certificate provider instances.",
            optionalText,
          ),
          CertificateName: described(
            "Only stored, because Envoy does not implement certificate provider instances.",
            optionalText,
          ),
        }),
      ),
      TrustedCA: described(
        "The authorities that sign the certificate of the key server. Set exactly one of the fields in this block.",
        optional("JWKSTLSCertTrustedCA", {
          Filename: described(
            "The path of a PEM file with the authorities, on the machine of each proxy.",
            optionalText,
          ),
          EnvironmentVariable: described(
            "The name of an environment variable of Envoy that contains the authorities as PEM text.",
            optionalText,
          ),
          InlineString: described(
            "The certificates of the authorities, as PEM text.",
            optionalText,
          ),
          InlineBytes: omitEmpty(
            bytes({
              description:
                "The certificates of the authorities, as PEM text that is encoded in Base64.",
            }),
          ),
        }),
      ),
    }),
  ),
  ConnectTimeout: omitEmpty(
    duration({
      description: "The longest time for Envoy to connect to the key server. Default: 5 seconds.",
    }),
  ),
});

const KeySet = optional("JSONWebKeySet", {
  Local: described(
    "A key set that is given in the entry, or in a file. Set either this block or `Remote`.",
    optional("LocalJWKS", {
      JWKS: described(
        "The JSON Web Key Set, encoded in Base64. Set either this field or `Filename`.",
        optionalText,
      ),
      Filename: described(
        "The path of a file with the JSON Web Key Set, on the machine of each proxy.",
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
          description:
            "The longest time for a request for the key set, in milliseconds. Default: 5000.",
        }),
      ),
      CacheDuration: omitEmpty(
        duration({
          description:
            "How long Envoy uses a key set before it fetches the set again. Default: that of Envoy.",
        }),
      ),
      FetchAsynchronously: omitEmpty(
        bool({
          description:
            "If true, a listener of Envoy starts without waiting for the first fetch of the key set. Default: false.",
        }),
      ),
      UseSNI: newest(
        bool({
          description:
            "If true, Envoy sends the host of `URI` as the server name in its TLS handshake, which many servers need. Default: false.",
        }),
      ),
      RetryPolicy: described(
        "Says how Envoy repeats a fetch of the key set that failed. Default: it does not repeat it.",
        optional("JWKSRetryPolicy", {
          NumRetries: omitEmpty(
            int({
              description: "How often Envoy repeats a failed fetch of the key set. Default: 0.",
            }),
          ),
          RetryPolicyBackOff: described(
            "The pauses between the attempts, which grow with each failure.",
            optional("RetryPolicyBackOff", {
              BaseInterval: omitEmpty(
                duration({
                  description:
                    "The pause from which the growing pauses between attempts start. Default: 1 second.",
                }),
              ),
              MaxInterval: omitEmpty(
                duration({
                  description:
                    "The longest pause between two attempts. Default: Envoy's, ten times `BaseInterval`.",
                }),
              ),
            }),
          ),
        }),
      ),
      JWKSCluster: described("Says how Envoy connects to the server of the key set.", Cluster),
    }),
  ),
});

const Location = optional("JWTLocation", {
  Header: described(
    "Takes the token from a header. Each location sets exactly one of `Header`, `QueryParam` and `Cookie`.",
    optional("JWTLocationHeader", {
      Name: described("The name of the header that contains the token. Required.", optionalText),
      ValuePrefix: described(
        "The text that precedes the token in the header, such as `Bearer` and a space.",
        optionalText,
      ),
      Forward: omitEmpty(
        bool({
          description:
            "If true, the service gets the header with the token too. By default, Envoy removes it. The value of the last header location applies to all.",
        }),
      ),
    }),
  ),
  QueryParam: described(
    "Takes the token from a query parameter of the request.",
    optional("JWTLocationQueryParam", {
      Name: described(
        "The name of the query parameter that contains the token. Required.",
        optionalText,
      ),
    }),
  ),
  Cookie: described(
    "Takes the token from a cookie of the request.",
    optional("JWTLocationCookie", {
      Name: described("The name of the cookie that contains the token. Required.", optionalText),
    }),
  ),
});

export const JwtProvider = struct("JWTProviderConfigEntry", {
  Kind: ENTRY_HEAD.Kind,
  Name: described("The name by which intentions refer to this provider. Required.", optionalText),
  JSONWebKeySet: described(
    "The public keys with which proxies verify the signatures of tokens. Required.",
    KeySet,
  ),
  Issuer: described(
    "The value that the claim `iss` of a token must have. Default: any issuer.",
    optionalText,
  ),
  Audiences: omitEmpty(
    list(text(), {
      description:
        "The claim `aud` of a token must contain one of these values. Default: any audience.",
    }),
  ),
  Locations: omitEmpty(
    list(Location, {
      description:
        "The places in a request where proxies look for the token. Default: the header `Authorization: Bearer`, and the query parameter `access_token`.",
    }),
  ),
  Forwarding: described(
    "Passes the payload of a verified token to the service, in a header.",
    optional("JWTForwardingConfig", {
      HeaderName: described(
        "The name of the header in which the service gets the payload, encoded in Base64 for URLs. Required.",
        optionalText,
      ),
      PadForwardPayloadHeader: bool({
        description:
          "If true, the encoded payload ends with the padding of Base64 (`=`). Default: false.",
      }),
    }),
  ),
  ClockSkewSeconds: omitEmpty(
    int({
      description:
        "The difference between clocks that is tolerated when the times in a token are checked, in seconds. Default: 30.",
    }),
  ),
  CacheConfig: described(
    "Makes Envoy remember verified tokens, so that it does not verify them at each request.",
    optional("JWTCacheConfig", {
      Size: omitEmpty(
        int({
          description:
            "The number of verified tokens that Envoy remembers. Default: 0, which disables the cache.",
        }),
      ),
    }),
  ),
  ...ENTRY_TAIL,
});
export type JwtProvider = Static<typeof JwtProvider>;
export type RemoteKeySet = NonNullable<NonNullable<JwtProvider["JSONWebKeySet"]>["Remote"]>;
