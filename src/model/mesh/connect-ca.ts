/**
 * Records of the certificate authority (CA) of the service mesh (Consul HTTP API, "Certificate
 * Authority - Connect").
 */
import { RAFT_INDEXES } from "../schema/common-meanings.ts";
import {
  any,
  bool,
  duration,
  extension,
  int,
  list,
  map,
  omitEmpty,
  pointer,
  struct,
  text,
  time,
  uint64,
  type Static,
} from "../schema/schema.ts";
import { REDACTED_SECRET } from "../acl/acl.ts";
import { zeroValue } from "../schema/zero-value.ts";

/** A root certificate that services trust. One of them is active: it signs new certificates. */
export const CaRoot = struct(
  "CARoot",
  {
    ID: text({
      description: "The SHA-1 fingerprint that identifies the root certificate.",
    }),
    Name: text({ description: "A human-readable name for the root certificate." }),
    SerialNumber: uint64({ description: "The root certificate's serial number." }),
    SigningKeyID: text({
      description:
        "The hexadecimal ID of the key that this datacenter uses to sign service certificates.",
    }),
    ExternalTrustDomain: text({
      description: "The cluster ID used to build the trust domain.",
    }),
    NotBefore: time({ description: "When the root certificate becomes valid." }),
    NotAfter: time({ description: "When the root certificate expires." }),
    RootCert: text({ description: "The PEM-encoded root certificate." }),
    IntermediateCerts: list(text(), {
      description:
        "The PEM-encoded certificates that chain service certificates to this root, or this root to the previous one.",
    }),
    Active: bool({
      description:
        "True for the root that new certificates are issued under. The others are still trusted during a rotation.",
    }),
    PrivateKeyType: text({ description: "The type of the root's key: `ec` or `rsa`." }),
    PrivateKeyBits: int({ description: "The length of the root's key, in bits." }),
    ...RAFT_INDEXES,
  },
  { SigningCert: text(), SigningKey: text(), RotatedOutAt: time() },
);
export type CaRoot = Static<typeof CaRoot>;
export const ZERO_CA_ROOT = zeroValue(CaRoot);

export const CaRoots = struct("IndexedCARoots", {
  ActiveRootID: text({
    description: "The `ID` of the root that new certificates are issued under.",
  }),
  TrustDomain: text({
    description:
      "The domain that identifies this cluster in the SPIFFE URI of each certificate, as `CLUSTER-ID.consul`.",
  }),
  Roots: list(CaRoot, {
    description:
      "All root certificates that services must trust. There are several during a rotation.",
  }),
});
export type CaRoots = Static<typeof CaRoots>;

export const CaConfiguration = struct(
  "CAConfiguration",
  {
    Provider: text({
      description:
        "The CA that holds the keys and signs certificates: `consul` for the built-in CA, or `vault` for Vault and OpenBao.",
    }),
    Config: map(any(), {
      description:
        "The provider's settings, such as `LeafCertTTL`. These match the `connect.ca_config` settings, with CamelCase names.",
    }),
    State: map(text(), {
      description: "The provider's internal state. Read-only.",
    }),
    ForceWithoutCrossSigning: bool({
      description:
        "If true, the root is replaced even if the old root can't cross-sign the new one. Connections can then fail until all services have new certificates. Default: false.",
    }),
    ...RAFT_INDEXES,
  },
  { ClusterID: text() },
);
export type CaConfiguration = Static<typeof CaConfiguration>;

/** Replaces the operator's private key. The placeholder keeps the key when it is written back. */
export function withoutPrivateKey(configuration: CaConfiguration): CaConfiguration {
  const { Config } = configuration;
  if (!Config?.["PrivateKey"]) return configuration;
  return { ...configuration, Config: { ...Config, PrivateKey: REDACTED_SECRET } };
}

/** The keys of an authority. They stay on the servers. */
export const CaProviderState = struct("CAConsulProviderState", {
  ID: text(),
  PrivateKey: text(),
  RootCert: text(),
  IntermediateCert: text(),
  ...RAFT_INDEXES,
});
export type CaProviderState = Static<typeof CaProviderState>;
export const ZERO_PROVIDER_STATE = zeroValue(CaProviderState);

export const CaRequest = struct("CARequest", {
  Op: text(),
  Datacenter: text(),
  Index: int(),
  Config: pointer(CaConfiguration),
  ProviderState: pointer(CaProviderState),
  Roots: list(CaRoot),
});
export type CaRequest = Static<typeof CaRequest>;

/** The certificate of a service, an agent or a mesh gateway. */
export const IssuedCertificate = struct("IssuedCert", {
  SerialNumber: text({ description: "The serial number of the certificate, in hexadecimal." }),
  CertPEM: text({
    description: "The PEM-encoded certificate, followed by its intermediates.",
  }),
  PrivateKeyPEM: omitEmpty(
    text({
      description:
        "The certificate's PEM-encoded private key. The agent generates the key and never sends it to the servers.",
    }),
  ),
  Service: omitEmpty(
    text({ description: "The name of the service that the certificate identifies." }),
  ),
  ServiceURI: omitEmpty(text({ description: "The SPIFFE URI that identifies the service." })),
  Agent: omitEmpty(text({ description: "The node name, if the certificate identifies an agent." })),
  AgentURI: omitEmpty(
    text({ description: "The SPIFFE URI in the certificate, if it identifies an agent." }),
  ),
  ServerURI: extension(
    omitEmpty(
      text({ description: "The SPIFFE URI in the certificate, if it identifies a server." }),
    ),
  ),
  Kind: extension(
    omitEmpty(
      text({ description: "`mesh-gateway` if the certificate identifies a mesh gateway." }),
    ),
  ),
  KindURI: extension(
    omitEmpty(
      text({ description: "The SPIFFE URI in the certificate, if it identifies a mesh gateway." }),
    ),
  ),
  ValidAfter: time({ description: "When the certificate becomes valid." }),
  ValidBefore: time({
    description: "When the certificate expires. The agent renews it before then.",
  }),
  ...RAFT_INDEXES,
});
export type IssuedCertificate = Static<typeof IssuedCertificate>;
export const ZERO_ISSUED_CERTIFICATE = zeroValue(IssuedCertificate);

/** The response to a client agent without a certificate (`auto_encrypt`). */
export const SignedResponse = struct("SignedResponse", {
  IssuedCert: IssuedCertificate,
  ConnectCARoots: struct("IndexedCARoots", {
    ...CaRoots.properties,
    ConsistencyLevel: text(),
    Index: int(),
    KnownLeader: bool(),
    LastContact: duration(),
  }),
  /** The authorities of the servers' own certificates: PEM. */
  ManualCARoots: list(text()),
  /** A field that is always empty, as in Consul. */
  GossipKey: text(),
  /** The setting of the server, which the client adopts. */
  VerifyServerHostname: bool(),
});
export type SignedResponse = Static<typeof SignedResponse>;
