/** Generated from peer-stream.proto. */
import type { GrpcMethod } from "../../grpc/index.ts";

export interface StreamMessage {
  readonly Open?: Open;
  readonly Request?: Request;
  readonly Response?: Response;
  readonly Terminated?: Empty;
  readonly Heartbeat?: Empty;
}
export interface Empty {
}
export interface Open {
  readonly PeerID: string;
  readonly StreamSecret: string;
  readonly Remote: Remote | null;
}
export interface Remote {
  readonly Partition: string;
  readonly Datacenter: string;
  readonly Locality: Locality | null;
}
export interface Locality {
  readonly Region: string;
  readonly Zone: string;
}
export interface Request {
  readonly PeerID: string;
  readonly Nonce: string;
  readonly Type: string;
  readonly Error: Failure | null;
}
export interface Failure {
  readonly Code: number;
  readonly Message: string;
}
export interface Response {
  readonly Nonce: string;
  readonly Type: string;
  readonly ID: string;
  readonly Resource: Any | null;
  readonly Operation: number;
}
export interface Any {
  readonly Type: string;
  readonly Value: Uint8Array;
}
export interface TextList {
  readonly Items: readonly string[];
}
export interface Roots {
  readonly TrustDomain: string;
  readonly RootPEMs: readonly string[];
  readonly ExportedPartition: string;
}
export interface InstanceList {
  readonly Items: readonly Instance[];
}
export interface Instance {
  readonly Node: Node | null;
  readonly Service: Service | null;
  readonly Checks: readonly Check[];
}
export interface Node {
  readonly ID: string;
  readonly Node: string;
  readonly Address: string;
  readonly Datacenter: string;
  readonly TaggedAddresses: Readonly<Record<string, string>>;
  readonly Meta: Readonly<Record<string, string>>;
  readonly Locality: Locality | null;
}
export interface Service {
  readonly Kind: string;
  readonly ID: string;
  readonly Service: string;
  readonly Tags: readonly string[];
  readonly Address: string;
  readonly Meta: Readonly<Record<string, string>>;
  readonly Port: number;
  readonly Weights: Weights | null;
  readonly EnableTagOverride: boolean;
  readonly Proxy: Proxy | null;
  readonly Connect: Connect | null;
  readonly TaggedAddresses: Readonly<Record<string, TaggedAddress>>;
  readonly SocketPath: string;
  readonly Locality: Locality | null;
}
export interface Weights {
  readonly Passing: number;
  readonly Warning: number;
}
export interface TaggedAddress {
  readonly Address: string;
  readonly Port: number;
}
export interface Proxy {
  readonly DestinationServiceName: string;
  readonly DestinationServiceID: string;
}
export interface Connect {
  readonly PeerMeta: PeerMeta | null;
}
export interface PeerMeta {
  readonly SNI: readonly string[];
  readonly SpiffeID: readonly string[];
  readonly Protocol: string;
}
export interface Check {
  readonly Node: string;
  readonly CheckID: string;
  readonly Name: string;
  readonly Status: string;
  readonly ServiceID: string;
  readonly ServiceName: string;
}

const file = { nested: {
  StreamMessage: {"oneofs":{"Payload":{"oneof":["Open","Request","Response","Terminated","Heartbeat"]}},"fields":{"Open":{"type":"Open","id":1},"Request":{"type":"Request","id":2},"Response":{"type":"Response","id":3},"Terminated":{"type":"Empty","id":4},"Heartbeat":{"type":"Empty","id":5}}},
  Empty: {"fields":{}},
  Open: {"fields":{"PeerID":{"type":"string","id":1},"StreamSecret":{"type":"string","id":2},"Remote":{"type":"Remote","id":3}}},
  Remote: {"fields":{"Partition":{"type":"string","id":1},"Datacenter":{"type":"string","id":2},"Locality":{"type":"Locality","id":3}}},
  Locality: {"fields":{"Region":{"type":"string","id":1},"Zone":{"type":"string","id":2}}},
  Request: {"fields":{"PeerID":{"type":"string","id":1},"Nonce":{"type":"string","id":2},"Type":{"type":"string","id":3},"Error":{"type":"Failure","id":5}}},
  Failure: {"fields":{"Code":{"type":"int32","id":1},"Message":{"type":"string","id":2}}},
  Response: {"fields":{"Nonce":{"type":"string","id":1},"Type":{"type":"string","id":2},"ID":{"type":"string","id":3},"Resource":{"type":"Any","id":4},"Operation":{"type":"int32","id":5}}},
  Any: {"fields":{"Type":{"type":"string","id":1},"Value":{"type":"bytes","id":2}}},
  TextList: {"fields":{"Items":{"rule":"repeated","type":"string","id":1}}},
  Roots: {"fields":{"TrustDomain":{"type":"string","id":1},"RootPEMs":{"rule":"repeated","type":"string","id":4},"ExportedPartition":{"type":"string","id":5}}},
  InstanceList: {"fields":{"Items":{"rule":"repeated","type":"Instance","id":1}}},
  Instance: {"fields":{"Node":{"type":"Node","id":1},"Service":{"type":"Service","id":2},"Checks":{"rule":"repeated","type":"Check","id":3}}},
  Node: {"fields":{"ID":{"type":"string","id":1},"Node":{"type":"string","id":2},"Address":{"type":"string","id":3},"Datacenter":{"type":"string","id":4},"TaggedAddresses":{"keyType":"string","type":"string","id":5},"Meta":{"keyType":"string","type":"string","id":6},"Locality":{"type":"Locality","id":10}}},
  Service: {"fields":{"Kind":{"type":"string","id":1},"ID":{"type":"string","id":2},"Service":{"type":"string","id":3},"Tags":{"rule":"repeated","type":"string","id":4},"Address":{"type":"string","id":5},"Meta":{"keyType":"string","type":"string","id":6},"Port":{"type":"int32","id":7},"Weights":{"type":"Weights","id":8},"EnableTagOverride":{"type":"bool","id":9},"Proxy":{"type":"Proxy","id":11},"Connect":{"type":"Connect","id":12},"TaggedAddresses":{"keyType":"string","type":"TaggedAddress","id":15},"SocketPath":{"type":"string","id":17},"Locality":{"type":"Locality","id":19}}},
  Weights: {"fields":{"Passing":{"type":"int32","id":1},"Warning":{"type":"int32","id":2}}},
  TaggedAddress: {"fields":{"Address":{"type":"string","id":1},"Port":{"type":"int32","id":2}}},
  Proxy: {"fields":{"DestinationServiceName":{"type":"string","id":1},"DestinationServiceID":{"type":"string","id":2}}},
  Connect: {"fields":{"PeerMeta":{"type":"PeerMeta","id":4}}},
  PeerMeta: {"fields":{"SNI":{"rule":"repeated","type":"string","id":1},"SpiffeID":{"rule":"repeated","type":"string","id":2},"Protocol":{"type":"string","id":3}}},
  Check: {"fields":{"Node":{"type":"string","id":1},"CheckID":{"type":"string","id":2},"Name":{"type":"string","id":3},"Status":{"type":"string","id":4},"ServiceID":{"type":"string","id":7},"ServiceName":{"type":"string","id":8}}},
} };

export const STREAM_RESOURCES: GrpcMethod<StreamMessage, StreamMessage> = {
  path: "/hashicorp.consul.internal.peerstream.PeerStreamService/StreamResources",
  request: { name: "StreamMessage", file },
  response: { name: "StreamMessage", file },
};
