/** The config entry `jwt-provider`: an issuer of JSON Web Tokens, which intentions can require. */
import { ENTRY_TAIL, newest } from "./entry-fields.ts";
import {
  bool,
  bytes,
  duration,
  int,
  list,
  omitEmpty,
  pointer,
  struct,
  text,
  type Static,
  type TSchema,
} from "./schema.ts";

const optionalText = omitEmpty(text());
const optional = <F extends Record<string, TSchema>>(name: string, fields: F) =>
  omitEmpty(pointer(struct(name, fields)));

const Cluster = optional("JWKSCluster", {
  DiscoveryType: optionalText,
  TLSCertificates: optional("JWKSTLSCertificate", {
    CaCertificateProviderInstance: optional("JWKSTLSCertProviderInstance", {
      InstanceName: optionalText,
      CertificateName: optionalText,
    }),
    TrustedCA: optional("JWKSTLSCertTrustedCA", {
      Filename: optionalText,
      EnvironmentVariable: optionalText,
      InlineString: optionalText,
      InlineBytes: omitEmpty(bytes()),
    }),
  }),
  ConnectTimeout: omitEmpty(duration()),
});

const KeySet = optional("JSONWebKeySet", {
  Local: optional("LocalJWKS", { JWKS: optionalText, Filename: optionalText }),
  Remote: optional("RemoteJWKS", {
    URI: optionalText,
    RequestTimeoutMs: omitEmpty(int()),
    CacheDuration: omitEmpty(duration()),
    FetchAsynchronously: omitEmpty(bool()),
    UseSNI: newest(bool()),
    RetryPolicy: optional("JWKSRetryPolicy", {
      NumRetries: omitEmpty(int()),
      RetryPolicyBackOff: optional("RetryPolicyBackOff", {
        BaseInterval: omitEmpty(duration()),
        MaxInterval: omitEmpty(duration()),
      }),
    }),
    JWKSCluster: Cluster,
  }),
});

const Location = optional("JWTLocation", {
  Header: optional("JWTLocationHeader", {
    Name: optionalText,
    ValuePrefix: optionalText,
    Forward: omitEmpty(bool()),
  }),
  QueryParam: optional("JWTLocationQueryParam", { Name: optionalText }),
  Cookie: optional("JWTLocationCookie", { Name: optionalText }),
});

export const JwtProvider = struct("JWTProviderConfigEntry", {
  Kind: text(),
  Name: optionalText,
  JSONWebKeySet: KeySet,
  Issuer: optionalText,
  Audiences: omitEmpty(list(text())),
  Locations: omitEmpty(list(Location)),
  Forwarding: optional("JWTForwardingConfig", {
    HeaderName: optionalText,
    PadForwardPayloadHeader: bool(),
  }),
  ClockSkewSeconds: omitEmpty(int()),
  CacheConfig: optional("JWTCacheConfig", { Size: omitEmpty(int()) }),
  ...ENTRY_TAIL,
});
export type JwtProvider = Static<typeof JwtProvider>;
export type RemoteKeySet = NonNullable<NonNullable<JwtProvider["JSONWebKeySet"]>["Remote"]>;
