/**
 * The protobuf records of cluster peering and of Consul's resource storage, and their log commands. Servers store them and write them
 * back, but run no peering. Fields that the state machine does not read are kept as unknown fields.
 */
import {
  integer,
  message,
  messages,
  messageType,
  text,
  texts,
  type MessageType,
} from "./protobuf.ts";

type Of<M> = M extends MessageType<infer T> ? T : never;

export const PEERING_STATE = { undefined: 0, pending: 1, deleting: 5, terminated: 6 } as const;

export const Peering = messageType({
  ID: text(1),
  Name: text(2),
  DeletedAt: message(4, messageType({ seconds: integer(1, "int64"), nanos: integer(2, "int32") })),
  Meta: messages(5, messageType({ key: text(1), value: text(2) })),
  State: integer(6, "int32"),
  PeerCAPems: texts(8),
  PeerServerAddresses: texts(10),
  CreateIndex: integer(11, "int64"),
  ModifyIndex: integer(12, "int64"),
  StreamStatus: message(13, messageType({})),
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

export const TrustBundle = messageType({
  TrustDomain: text(1),
  PeerName: text(2),
  RootPEMs: texts(4),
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
