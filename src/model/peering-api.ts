/** Peerings, and the services that they exchange, in the format of Consul's HTTP API ("Cluster Peering", "Exported Services"). */
import { Locality } from "./catalog.ts";
import { PEERING_STATE, type Peering, type Timestamp } from "./peering.ts";
import {
  int,
  list,
  map,
  nullableTime,
  omitEmpty,
  pointer,
  struct,
  text,
  type Static,
} from "./schema.ts";

export const PeeringInfo = struct("Peering", {
  ID: text(),
  Name: text(),
  DeletedAt: omitEmpty(nullableTime()),
  Meta: omitEmpty(map(text())),
  State: text({ description: "PENDING, ESTABLISHING, ACTIVE, FAILING, DELETING or TERMINATED" }),
  PeerID: omitEmpty(text({ description: "ID of the peering in the cluster that is dialed" })),
  PeerCAPems: omitEmpty(list(text())),
  PeerServerName: omitEmpty(text()),
  PeerServerAddresses: omitEmpty(list(text())),
  StreamStatus: struct("PeeringStreamStatus", {
    ImportedServices: list(text()),
    ExportedServices: list(text()),
    LastHeartbeat: nullableTime(),
    LastReceive: nullableTime(),
    LastSend: nullableTime(),
  }),
  CreateIndex: int(),
  ModifyIndex: int(),
  Remote: struct("PeeringRemoteInfo", {
    Partition: text(),
    Datacenter: text(),
    Locality: omitEmpty(pointer(Locality)),
  }),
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
  PeeringToken: text({ description: "Contains a secret that the peer can use once" }),
});

export const ResolvedExportedService = struct("ResolvedExportedService", {
  Service: text(),
  Consumers: struct("ResolvedConsumers", { Peers: omitEmpty(list(text())) }),
});

export const ImportedService = struct("ImportedService", { Service: text(), SourcePeer: text() });
