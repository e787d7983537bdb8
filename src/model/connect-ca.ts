/** Records of the certificate authority (CA) of the service mesh (Consul HTTP API, "Certificate Authority - Connect"). */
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
} from "./schema.ts";
import { REDACTED_SECRET } from "./acl.ts";
import { zeroValue } from "./zero-value.ts";

const INDEXES = { CreateIndex: int(), ModifyIndex: int() };

/** A root certificate that services trust. One of them is active: it signs new certificates. */
export const CaRoot = struct(
  "CARoot",
  {
    ID: text({ description: "SHA-1 of the certificate" }),
    Name: text(),
    SerialNumber: uint64(),
    SigningKeyID: text({ description: "Key ID of the authority that signs in this datacenter" }),
    ExternalTrustDomain: text({ description: "The ID of the cluster" }),
    NotBefore: time(),
    NotAfter: time(),
    RootCert: text({ description: "PEM" }),
    IntermediateCerts: list(text(), {
      description: "Certificates that follow those of services: PEM",
    }),
    Active: bool(),
    PrivateKeyType: text(),
    PrivateKeyBits: int(),
    ...INDEXES,
  },
  { SigningCert: text(), SigningKey: text(), RotatedOutAt: time() },
);
export type CaRoot = Static<typeof CaRoot>;
export const ZERO_CA_ROOT = zeroValue(CaRoot);

export const CaRoots = struct("IndexedCARoots", {
  ActiveRootID: text(),
  TrustDomain: text({ description: "Part of the URI in every certificate" }),
  Roots: list(CaRoot),
});
export type CaRoots = Static<typeof CaRoots>;

export const CaConfiguration = struct(
  "CAConfiguration",
  {
    Provider: text({ description: '"consul" or "vault"' }),
    Config: map(any(), { description: "Settings, such as LeafCertTTL" }),
    State: map(text()),
    ForceWithoutCrossSigning: bool(),
    ...INDEXES,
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
  ...INDEXES,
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
  SerialNumber: text({ description: "Hexadecimal" }),
  CertPEM: text({ description: "The certificate and its intermediates" }),
  PrivateKeyPEM: omitEmpty(text()),
  Service: omitEmpty(text()),
  ServiceURI: omitEmpty(text()),
  Agent: omitEmpty(text()),
  AgentURI: omitEmpty(text()),
  ServerURI: extension(omitEmpty(text())),
  Kind: extension(omitEmpty(text())),
  KindURI: extension(omitEmpty(text())),
  ValidAfter: time(),
  ValidBefore: time(),
  ...INDEXES,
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
  /** Always empty, as in Consul. */
  GossipKey: text(),
  /** The setting of the server, which the client adopts. */
  VerifyServerHostname: bool(),
});
export type SignedResponse = Static<typeof SignedResponse>;
