/** Generated from peering.proto. */
import type { GrpcMethod } from "../../grpc/index.ts";

export interface PeerQuery {
  readonly Name: string;
  readonly Partition: string;
}
export interface PartitionQuery {
  readonly Partition: string;
}
export interface ServiceQuery {
  readonly ServiceName: string;
  readonly Namespace: string;
  readonly Partition: string;
}
export interface NoPeering {
}
export interface NoPeerings {
  readonly Index: number;
}
export interface NoTrustBundles {
  readonly Index: number;
}

const file = { nested: {
  PeerQuery: {"fields":{"Name":{"type":"string","id":1},"Partition":{"type":"string","id":2}}},
  PartitionQuery: {"fields":{"Partition":{"type":"string","id":1}}},
  ServiceQuery: {"fields":{"ServiceName":{"type":"string","id":1},"Namespace":{"type":"string","id":2},"Partition":{"type":"string","id":3}}},
  NoPeering: {"fields":{}},
  NoPeerings: {"fields":{"Index":{"type":"uint64","id":2}}},
  NoTrustBundles: {"fields":{"Index":{"type":"uint64","id":1}}},
} };

export const PEERING_READ: GrpcMethod<PeerQuery, NoPeering> = {
  path: "/hashicorp.consul.internal.peering.PeeringService/PeeringRead",
  request: { name: "PeerQuery", file },
  response: { name: "NoPeering", file },
};
export const PEERING_LIST: GrpcMethod<PartitionQuery, NoPeerings> = {
  path: "/hashicorp.consul.internal.peering.PeeringService/PeeringList",
  request: { name: "PartitionQuery", file },
  response: { name: "NoPeerings", file },
};
export const TRUST_BUNDLE_LIST_BY_SERVICE: GrpcMethod<ServiceQuery, NoTrustBundles> = {
  path: "/hashicorp.consul.internal.peering.PeeringService/TrustBundleListByService",
  request: { name: "ServiceQuery", file },
  response: { name: "NoTrustBundles", file },
};
