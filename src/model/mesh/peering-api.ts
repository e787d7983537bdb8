/**
 * Peerings, and the services that they exchange, in the format of Consul's HTTP API ("Cluster
 * Peering", "Exported Services").
 */
import { RAFT_INDEXES } from "../schema/common-meanings.ts";
import { Locality } from "../catalog/catalog.ts";
import { PEERING_STATE, type Peering, type Timestamp } from "./peering.ts";
import {
  described,
  list,
  map,
  nullableTime,
  omitEmpty,
  pointer,
  struct,
  text,
  type Static,
} from "../schema/schema.ts";

export const PeeringInfo = struct("Peering", {
  ID: text({ description: "The UUID of the peering in this cluster, which the servers choose." }),
  Name: text({
    description: "The name under which this cluster knows the other cluster, the peer.",
  }),
  DeletedAt: omitEmpty(
    nullableTime({
      description: "The time at which the peering was marked for deletion. It is absent otherwise.",
    }),
  ),
  Meta: omitEmpty(
    map(text(), {
      description: "Pairs of keys and values for your own use. They are only stored.",
    }),
  ),
  State: text({
    description:
      "The state of the connection: `PENDING` (the token was not used yet), `ESTABLISHING`, `ACTIVE`, `FAILING`, `DELETING`, or `TERMINATED` (the peer has deleted the peering).",
  }),
  PeerID: omitEmpty(
    text({
      description:
        "The ID of the peering in the other cluster. Only the cluster that dials has it.",
    }),
  ),
  PeerCAPems: omitEmpty(
    list(text(), {
      description:
        "The certificates of the authorities, as PEM texts, with which this cluster verifies the servers that it dials.",
    }),
  ),
  PeerServerName: omitEmpty(
    text({
      description:
        "The name that this cluster expects in the certificates of the servers that it dials.",
    }),
  ),
  PeerServerAddresses: omitEmpty(
    list(text(), {
      description:
        "The addresses at which this cluster dials the peer, as `host:port`. The cluster that created the token has none.",
    }),
  ),
  StreamStatus: described(
    "What the two clusters exchange, and when they last did so.",
    struct("PeeringStreamStatus", {
      ImportedServices: list(text(), {
        description: "The names of the services that this cluster receives from the peer.",
      }),
      ExportedServices: list(text(), {
        description: "The names of the services that this cluster sends to the peer.",
      }),
      LastHeartbeat: nullableTime({
        description:
          "The time at which the last heartbeat of the peer arrived, or null if none has.",
      }),
      LastReceive: nullableTime({
        description:
          "The time at which this cluster last received a record from the peer, or null if it has not.",
      }),
      LastSend: nullableTime({
        description:
          "The time at which this cluster last sent a message to the peer, or null if it has not.",
      }),
    }),
  ),
  ...RAFT_INDEXES,
  Remote: described(
    "Says where the peer is, as the peer itself has reported.",
    struct("PeeringRemoteInfo", {
      Partition: text({
        description:
          "The admin partition of the peer, which is `default` unless the peer runs Consul Enterprise.",
      }),
      Datacenter: text({ description: "The name that the peer has for its own datacenter." }),
      Locality: described(
        "The region and zone of the peer's servers, if they have them.",
        omitEmpty(pointer(Locality)),
      ),
    }),
  ),
});
export type PeeringInfo = Static<typeof PeeringInfo>;

export function toPeeringInfo(peering: Peering): PeeringInfo {
  const { ID, Name, PeerID, PeerCAPems, PeerServerName, PeerServerAddresses } = peering;
  const { StreamStatus: stream, Remote, CreateIndex, ModifyIndex } = peering;
  return {
    ID,
    Name,
    DeletedAt: timeOf(peering.DeletedAt),
    Meta: Object.fromEntries(peering.Meta.map(({ key, value }) => [key, value])),
    State: (Object.keys(PEERING_STATE)[peering.State] ?? "undefined").toUpperCase(),
    PeerID,
    PeerCAPems,
    PeerServerName,
    PeerServerAddresses,
    StreamStatus: {
      ImportedServices: orNull(stream?.ImportedServices),
      ExportedServices: orNull(stream?.ExportedServices),
      LastHeartbeat: timeOf(stream?.LastHeartbeat),
      LastReceive: timeOf(stream?.LastReceive),
      LastSend: timeOf(stream?.LastSend),
    },
    CreateIndex,
    ModifyIndex,
    Remote: { Partition: "", Datacenter: "", ...Remote, Locality: Remote?.Locality ?? null },
  };
}

const orNull = (names: readonly string[] = []) => (names.length === 0 ? null : names);

const timeOf = (time: Timestamp | undefined): PeeringInfo["DeletedAt"] =>
  time ? { unixSeconds: time.seconds, nanoseconds: time.nanos, zoneMinutes: undefined } : null;

export const PeeringTokenResponse = struct("PeeringGenerateTokenResponse", {
  PeeringToken: text({
    description:
      "The text to give to the other cluster, which establishes the peering with it. It contains the addresses of the servers, and a secret that works once.",
  }),
});

export const ResolvedExportedService = struct("ResolvedExportedService", {
  Service: text({ description: "The name of a service that this cluster exports." }),
  Consumers: described(
    "Says who may discover and call the service.",
    struct("ResolvedConsumers", {
      Peers: omitEmpty(
        list(text(), { description: "The names of the peers to which the service is exported." }),
      ),
    }),
  ),
});

export const ImportedService = struct("ImportedService", {
  Service: text({ description: "The name of a service that this cluster imports." }),
  SourcePeer: text({ description: "The name of the peer that exports the service." }),
});
