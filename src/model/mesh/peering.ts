/**
 * The protobuf records of cluster peering and of Consul's resource storage, and their log commands.
 * Servers only store resources. Unknown fields are kept.
 */
import {
  integer,
  MapEntry,
  message,
  messages,
  messageType,
  text,
  texts,
  type MessageType,
} from "../schema/protobuf.ts";

type Of<M> = M extends MessageType<infer T> ? T : never;

/**
 * The states of a peering, with their protobuf values. "active" and "failing" describe the stream,
 * and are not stored.
 */
export const PEERING_STATE = {
  undefined: 0,
  pending: 1,
  establishing: 2,
  active: 3,
  failing: 4,
  deleting: 5,
  terminated: 6,
} as const;

/** Ends the name under which a peer sends its mesh gateways as the sidecars of a service. */
export const SIDECAR_SUFFIX = "-sidecar-proxy";

/** The name in the certificates with which the servers of a datacenter accept peers. */
export const peeringServerName = (datacenter: string, trustDomain: string): string =>
  `server.${datacenter}.peering.${trustDomain}`;

const Timestamp = messageType({ seconds: integer(1, "int64"), nanos: integer(2, "int32") });
export type Timestamp = Of<typeof Timestamp>;

export const Peering = messageType({
  ID: text(1),
  Name: text(2),
  DeletedAt: message(4, Timestamp),
  Meta: messages(5, MapEntry),
  State: integer(6, "int32"),
  /**
   * The ID of the peering in the cluster that is dialed. Only the dialer has it, like the name and
   * the addresses of the servers.
   */
  PeerID: text(7),
  PeerCAPems: texts(8),
  PeerServerName: text(9),
  PeerServerAddresses: texts(10),
  CreateIndex: integer(11, "int64"),
  ModifyIndex: integer(12, "int64"),
  /** The state of the stream to the peer. It is not stored: the leader adds it to its replies. */
  StreamStatus: message(
    13,
    messageType({
      ImportedServices: texts(1),
      ExportedServices: texts(2),
      LastHeartbeat: message(3, Timestamp),
      LastReceive: message(4, Timestamp),
      LastSend: message(5, Timestamp),
    }),
  ),
  Remote: message(
    17,
    messageType({
      Partition: text(1),
      Datacenter: text(2),
      Locality: message(3, messageType({ Region: text(1), Zone: text(2) })),
    }),
  ),
  ManualServerAddresses: texts(18),
});
export type Peering = Of<typeof Peering>;

export const addressesToDial = (peering: Peering): readonly string[] =>
  peering.ManualServerAddresses.length > 0
    ? peering.ManualServerAddresses
    : peering.PeerServerAddresses;

/** Whether this cluster has received the token. The other one accepts the stream. */
export const dialsPeer = (peering: Peering): boolean => addressesToDial(peering).length > 0;

export const isMarkedForDeletion = ({ DeletedAt }: Peering): boolean =>
  Boolean(DeletedAt?.seconds || DeletedAt?.nanos);

/** Whether neither cluster has deleted the peering. Its stream need not be connected. */
export const isActivePeering = (peering: Peering): boolean =>
  peering.State !== PEERING_STATE.terminated && !isMarkedForDeletion(peering);

/** The certificate authorities of a peer's service mesh. */
export const TrustBundle = messageType({
  TrustDomain: text(1),
  PeerName: text(2),
  RootPEMs: texts(4),
  /** The partition of the exported service, or "" for the default partition. */
  ExportedPartition: text(5),
  CreateIndex: integer(6, "int64"),
  ModifyIndex: integer(7, "int64"),
});
export type TrustBundle = Of<typeof TrustBundle>;

export const PeeringSecrets = messageType({
  PeerID: text(1),
  Establishment: message(2, messageType({ SecretID: text(1) })),
  Stream: message(3, messageType({ ActiveSecretID: text(1), PendingSecretID: text(2) })),
});
export type PeeringSecrets = Of<typeof PeeringSecrets>;

const Secret = messageType({ Secret: text(1) });

/** Body of log command 40. It has at most one of the four operations. */
export const SecretsWriteRequest = messageType({
  PeerID: text(1),
  GenerateToken: message(2, Secret),
  ExchangeSecret: message(3, messageType({ EstablishmentSecret: text(1), Secret: text(2) })),
  PromotePending: message(4, Secret),
  Establish: message(5, Secret),
});
export type SecretsWriteRequest = Of<typeof SecretsWriteRequest>;

/** Body of log command 35. */
export const PeeringWriteRequest = messageType({
  Peering: message(1, Peering),
  Secrets: message(2, SecretsWriteRequest),
});
export type PeeringWriteRequest = Of<typeof PeeringWriteRequest>;

/** Body of log commands 36 and 39, with the peer's name, and of 37, with the peering's ID. */
export const PeeringKey = messageType({ Key: text(1) });
export type PeeringKey = Of<typeof PeeringKey>;

/** Body of log command 38. */
export const TrustBundleWriteRequest = messageType({ Bundle: message(1, TrustBundle) });
export type TrustBundleWriteRequest = Of<typeof TrustBundleWriteRequest>;

const ResourceId = messageType({
  uid: text(1),
  name: text(2),
  type: message(3, messageType({ group: text(1), version: text(2), kind: text(3) })),
  tenancy: message(4, messageType({ partition: text(1), namespace: text(2), peer: text(3) })),
});

export const Resource = messageType({ id: message(1, ResourceId), version: text(3) });
export type Resource = Of<typeof Resource>;

/** Body of log command 42. It has one of the two operations. */
export const ResourceRequest = messageType({
  write: message(2, messageType({ resource: message(1, Resource) })),
  delete: message(3, messageType({ id: message(1, ResourceId), version: text(2) })),
});
export type ResourceRequest = Of<typeof ResourceRequest>;
