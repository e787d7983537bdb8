/**
 * The records with which servers assign virtual IPs (Consul: agent/consul/state/catalog_schema.go).
 */
import { COMMON_MEANINGS } from "../schema/common-meanings.ts";
import { ServiceName } from "./gateway-service.ts";
import {
  bool,
  bytes,
  described,
  int,
  list,
  stored,
  struct,
  text,
  type Static,
} from "../schema/schema.ts";

export const PeeredServiceName = struct("PeeredServiceName", {
  Peer: text({
    description:
      "The name of the peer that exports the service. Empty for services in this cluster.",
  }),
  ServiceName: described("An object that contains the name of the service.", ServiceName),
});
export type PeeredServiceName = Static<typeof PeeredServiceName>;

/** Snapshot record 32, and the body of log command 43. */
export const ServiceVirtualIp = stored(
  struct("ServiceVirtualIP", {
    Service: PeeredServiceName,
    IP: bytes({ description: "An IPv4-mapped address: the offset from 240.0.0.0" }),
    ManualIPs: list(text()),
    CreateIndex: int(),
    ModifyIndex: int(),
  }),
);
export type ServiceVirtualIp = Static<typeof ServiceVirtualIp>;

/** Snapshot record 33: the highest assigned offset, or one that was freed. */
export const FreeVirtualIp = struct("FreeVirtualIP", { IP: bytes(), IsCounter: bool() });
export type FreeVirtualIp = Static<typeof FreeVirtualIp>;

export const ManualVirtualIps = struct(
  "AssignServiceManualVIPsRequest",
  {
    Datacenter: text({ description: COMMON_MEANINGS.Datacenter }),
    Service: text({ description: "The name of the service to assign the addresses to." }),
    ManualVIPs: list(text(), {
      description:
        "Up to 8 IPv4 addresses that transparent proxies can use to reach the service, in addition to its automatic virtual IP. They replace the previous list.",
    }),
  },
  { Token: text() },
);
export type ManualVirtualIps = Static<typeof ManualVirtualIps>;

/** The result of log command 43. */
export const ManualVirtualIpsResult = struct("AssignServiceManualVIPsResponse", {
  Found: bool({
    description: "True if the service has a virtual IP, meaning the addresses were assigned.",
  }),
  UnassignedFrom: list(PeeredServiceName, {
    description: "The services that previously held any of these addresses.",
  }),
});
export type ManualVirtualIpsResult = Static<typeof ManualVirtualIpsResult>;

/** Returns the offset in an `IP` field. */
export const offsetOf = (ip: Uint8Array | null): number =>
  (ip ?? new Uint8Array()).subarray(-4).reduce((sum, byte) => sum * 256 + byte, 0);

const bytesOf = (value: number): number[] => [24, 16, 8, 0].map((bits) => (value >>> bits) & 255);

/** Returns the `IP` field with an offset. */
export const ipOfOffset = (offset: number): Uint8Array =>
  Uint8Array.of(0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 255, 255, ...bytesOf(offset));

export const addressOfVirtualIp = ({ IP }: ServiceVirtualIp): string =>
  bytesOf(0xf000_0000 + offsetOf(IP)).join(".");
