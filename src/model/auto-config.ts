/**
 * The messages of `AutoConfig.InitialConfiguration`. Client agents also store the reply, as JSON.
 * Names and field numbers are those of Consul (proto/pbautoconf, proto/pbconfig, proto/pbconnect).
 */
import type { CaRoots as Roots, IssuedCertificate as Issued } from "./mesh/connect-ca.ts";
import {
  flag,
  integer,
  message,
  messages,
  messageType,
  text,
  texts,
  time,
} from "./schema/protobuf.ts";

/** The type of the messages that a `MessageType` encodes. */
type Static<T extends { readonly zero: unknown }> = T["zero"];

export const AutoConfigRequest = messageType({
  /** The datacenter that the client asks for. Empty means that of the server. */
  Datacenter: text(1),
  Node: text(2),
  Segment: text(4),
  /** The token that proves the identity of the node. */
  JWT: text(5),
  /** A certificate signing request in PEM format. */
  CSR: text(7),
  Partition: text(8),
});
export type AutoConfigRequest = Static<typeof AutoConfigRequest>;

const RaftIndex = messageType({
  CreateIndex: integer(1, "int64"),
  ModifyIndex: integer(2, "int64"),
});

const Acl = messageType({
  Enabled: flag(1),
  PolicyTTL: text(2),
  RoleTTL: text(3),
  TokenTTL: text(4),
  DownPolicy: text(5),
  DefaultPolicy: text(6),
  EnableKeyListPolicy: flag(7),
  Tokens: message(8, messageType({ Agent: text(5) })),
});

const Gossip = messageType({
  Encryption: message(
    1,
    messageType({ Key: text(1), VerifyIncoming: flag(2), VerifyOutgoing: flag(3) }),
  ),
  RetryJoinLAN: texts(2),
});

const Tls = messageType({
  VerifyOutgoing: flag(1),
  VerifyServerHostname: flag(2),
  CipherSuites: text(3),
  MinVersion: text(4),
  PreferServerCipherSuites: flag(5),
});

const Config = messageType({
  Datacenter: text(1),
  PrimaryDatacenter: text(2),
  NodeName: text(3),
  SegmentName: text(4),
  ACL: message(5, Acl),
  Gossip: message(7, Gossip),
  TLS: message(8, Tls),
});
/** The settings that a client agent receives. */
export type ReceivedConfig = Static<typeof Config>;

const CaRoot = messageType({
  ID: text(1),
  Name: text(2),
  SerialNumber: integer(3, "int64"),
  SigningKeyID: text(4),
  ExternalTrustDomain: text(5),
  NotBefore: time(6),
  NotAfter: time(7),
  RootCert: text(8),
  IntermediateCerts: texts(9),
  Active: flag(12),
  RotatedOutAt: time(13),
  PrivateKeyType: text(14),
  PrivateKeyBits: integer(15, "int32"),
  RaftIndex: message(16, RaftIndex),
});

const CaRoots = messageType({
  ActiveRootID: text(1),
  TrustDomain: text(2),
  Roots: messages(3, CaRoot),
  QueryMeta: message(4, messageType({ Index: integer(1, "int64"), KnownLeader: flag(3) })),
});

const IssuedCertificate = messageType({
  SerialNumber: text(1),
  CertPEM: text(2),
  /**
   * The private key. Servers never send it: the client adds its own to the reply that it stores.
   */
  PrivateKeyPEM: text(3),
  Agent: text(6),
  AgentURI: text(7),
  ValidAfter: time(8),
  ValidBefore: time(9),
  RaftIndex: message(11, RaftIndex),
});

export const AutoConfigResponse = messageType({
  Config: message(1, Config),
  CARoots: message(2, CaRoots),
  Certificate: message(3, IssuedCertificate),
  /** The authorities of the servers' own certificates: PEM. */
  ExtraCACertificates: texts(4),
});
export type AutoConfigResponse = Static<typeof AutoConfigResponse>;

/**
 * Converts the CA roots into their form in a response of `auto_config`.
 *
 * @param Index of the last change
 */
export const toRootsMessage = (
  { ActiveRootID, TrustDomain, Roots }: Roots,
  Index: number,
): AutoConfigResponse["CARoots"] => ({
  ActiveRootID,
  TrustDomain,
  Roots: (Roots ?? []).map((root) => ({
    ...root,
    SerialNumber: Number(root.SerialNumber),
    IntermediateCerts: root.IntermediateCerts ?? [],
    NotBefore: root.NotBefore.unixSeconds,
    NotAfter: root.NotAfter.unixSeconds,
    // Go's zero time is before 1970, so its negative number of seconds becomes 0.
    RotatedOutAt: Math.max(0, root.RotatedOutAt?.unixSeconds ?? 0),
    RaftIndex: { CreateIndex: root.CreateIndex, ModifyIndex: root.ModifyIndex },
  })),
  QueryMeta: { Index, KnownLeader: true },
});

export const toCertificateMessage = (issued: Issued): AutoConfigResponse["Certificate"] => ({
  SerialNumber: issued.SerialNumber,
  CertPEM: issued.CertPEM,
  PrivateKeyPEM: "",
  Agent: issued.Agent ?? "",
  AgentURI: issued.AgentURI ?? "",
  ValidAfter: issued.ValidAfter.unixSeconds,
  ValidBefore: issued.ValidBefore.unixSeconds,
  RaftIndex: { CreateIndex: issued.CreateIndex, ModifyIndex: issued.ModifyIndex },
});
