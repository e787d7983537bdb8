/** Generated from subscribe.proto. */
import type { GrpcMethod } from "../../grpc/index.ts";

export interface Subscription {
  readonly Topic: number;
  readonly Token: string;
  readonly Index: number;
  readonly Datacenter: string;
  readonly NamedSubject: Subject | null;
  readonly Key: string;
  readonly Namespace: string;
  readonly Partition: string;
  readonly PeerName: string;
}
export interface Subject {
  readonly Key: string;
  readonly Namespace: string;
  readonly Partition: string;
  readonly PeerName: string;
}
export interface Event {
  readonly Index: number;
  readonly EndOfSnapshot?: boolean;
  readonly NewSnapshotToFollow?: boolean;
  readonly EventBatch?: EventBatch;
  readonly ServiceHealth?: InstanceChange;
}
export interface EventBatch {
  readonly Events: readonly Event[];
}
export interface InstanceChange {
  readonly Op: number;
  readonly Instance: Instance | null;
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
  readonly RaftIndex: RaftIndex | null;
  readonly PeerName: string;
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
  readonly LocallyRegisteredAsSidecar: boolean;
  readonly RaftIndex: RaftIndex | null;
  readonly TaggedAddresses: Readonly<Record<string, TaggedAddress>>;
  readonly Scope: Scope | null;
  readonly SocketPath: string;
  readonly PeerName: string;
  readonly Locality: Locality | null;
}
export interface RaftIndex {
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
}
export interface Scope {
}
export interface Locality {
  readonly Region: string;
  readonly Zone: string;
}
export interface Weights {
  readonly Passing: number;
  readonly Warning: number;
}
export interface TaggedAddress {
  readonly Address: string;
  readonly Port: number;
}
export interface Connect {
  readonly Native: boolean;
  readonly PeerMeta: PeerMeta | null;
}
export interface PeerMeta {
  readonly SNI: readonly string[];
  readonly SpiffeID: readonly string[];
  readonly Protocol: string;
}
export interface Proxy {
  readonly DestinationServiceName: string;
  readonly DestinationServiceID: string;
  readonly LocalServiceAddress: string;
  readonly LocalServicePort: number;
  readonly Config: Struct | null;
  readonly Upstreams: readonly Upstream[];
  readonly MeshGateway: MeshGateway | null;
  readonly Expose: Expose | null;
  readonly Mode: string;
  readonly TransparentProxy: TransparentProxy | null;
  readonly LocalServiceSocketPath: string;
  readonly EnvoyExtensions: readonly EnvoyExtension[];
  readonly AccessLogs: AccessLogs | null;
}
export interface Upstream {
  readonly DestinationType: string;
  readonly DestinationNamespace: string;
  readonly DestinationName: string;
  readonly Datacenter: string;
  readonly LocalBindAddress: string;
  readonly LocalBindPort: number;
  readonly Config: Struct | null;
  readonly MeshGateway: MeshGateway | null;
  readonly CentrallyConfigured: boolean;
  readonly LocalBindSocketPath: string;
  readonly LocalBindSocketMode: string;
  readonly DestinationPartition: string;
  readonly DestinationPeer: string;
}
export interface MeshGateway {
  readonly Mode: string;
}
export interface Expose {
  readonly Checks: boolean;
  readonly Paths: readonly ExposePath[];
}
export interface ExposePath {
  readonly ListenerPort: number;
  readonly Path: string;
  readonly LocalPathPort: number;
  readonly Protocol: string;
  readonly ParsedFromCheck: boolean;
}
export interface TransparentProxy {
  readonly OutboundListenerPort: number;
  readonly DialedDirectly: boolean;
}
export interface EnvoyExtension {
  readonly Name: string;
  readonly Required: boolean;
  readonly Arguments: Struct | null;
  readonly ConsulVersion: string;
  readonly EnvoyVersion: string;
}
export interface AccessLogs {
  readonly Enabled: boolean;
  readonly DisableListenerLogs: boolean;
  readonly Type: string;
  readonly Path: string;
  readonly JSONFormat: string;
  readonly TextFormat: string;
}
export interface Check {
  readonly Node: string;
  readonly CheckID: string;
  readonly Name: string;
  readonly Status: string;
  readonly Notes: string;
  readonly Output: string;
  readonly ServiceID: string;
  readonly ServiceName: string;
  readonly ServiceTags: readonly string[];
  readonly Definition: Definition | null;
  readonly RaftIndex: RaftIndex | null;
  readonly Type: string;
  readonly Scope: Scope | null;
  readonly ExposedPort: number;
  readonly Interval: string;
  readonly Timeout: string;
  readonly PeerName: string;
}
export interface Definition {
  readonly HTTP: string;
  readonly TLSSkipVerify: boolean;
  readonly Header: Readonly<Record<string, HeaderValues>>;
  readonly Method: string;
  readonly TCP: string;
  readonly Interval: Duration | null;
  readonly Timeout: Duration | null;
  readonly DeregisterCriticalServiceAfter: Duration | null;
  readonly OutputMaxSize: number;
  readonly ScriptArgs: readonly string[];
  readonly DockerContainerID: string;
  readonly Shell: string;
  readonly GRPC: string;
  readonly GRPCUseTLS: boolean;
  readonly AliasNode: string;
  readonly AliasService: string;
  readonly TTL: Duration | null;
  readonly Body: string;
  readonly TLSServerName: string;
  readonly H2PING: string;
  readonly H2PingUseTLS: boolean;
  readonly DisableRedirects: boolean;
  readonly UDP: string;
  readonly OSService: string;
  readonly TCPUseTLS: boolean;
}
export interface HeaderValues {
  readonly Values: readonly string[];
}
export interface Duration {
  readonly Seconds: number;
  readonly Nanos: number;
}
export interface Struct {
  readonly Fields: Readonly<Record<string, Value>>;
}
export interface Value {
  readonly Null?: number;
  readonly Number?: number;
  readonly Text?: string;
  readonly Flag?: boolean;
  readonly Struct?: Struct;
  readonly List?: List;
}
export interface List {
  readonly Values: readonly Value[];
}

const file = { nested: {
  Subscription: {"fields":{"Topic":{"type":"int32","id":1},"Token":{"type":"string","id":3},"Index":{"type":"uint64","id":4},"Datacenter":{"type":"string","id":5},"NamedSubject":{"type":"Subject","id":10},"Key":{"type":"string","id":2},"Namespace":{"type":"string","id":6},"Partition":{"type":"string","id":7},"PeerName":{"type":"string","id":8}}},
  Subject: {"fields":{"Key":{"type":"string","id":1},"Namespace":{"type":"string","id":2},"Partition":{"type":"string","id":3},"PeerName":{"type":"string","id":4}}},
  Event: {"oneofs":{"Payload":{"oneof":["EndOfSnapshot","NewSnapshotToFollow","EventBatch","ServiceHealth"]}},"fields":{"Index":{"type":"uint64","id":1},"EndOfSnapshot":{"type":"bool","id":2},"NewSnapshotToFollow":{"type":"bool","id":3},"EventBatch":{"type":"EventBatch","id":4},"ServiceHealth":{"type":"InstanceChange","id":10}}},
  EventBatch: {"fields":{"Events":{"rule":"repeated","type":"Event","id":1}}},
  InstanceChange: {"fields":{"Op":{"type":"int32","id":1},"Instance":{"type":"Instance","id":2}}},
  Instance: {"fields":{"Node":{"type":"Node","id":1},"Service":{"type":"Service","id":2},"Checks":{"rule":"repeated","type":"Check","id":3}}},
  Node: {"fields":{"ID":{"type":"string","id":1},"Node":{"type":"string","id":2},"Address":{"type":"string","id":3},"Datacenter":{"type":"string","id":4},"TaggedAddresses":{"keyType":"string","type":"string","id":5},"Meta":{"keyType":"string","type":"string","id":6},"RaftIndex":{"type":"RaftIndex","id":7},"PeerName":{"type":"string","id":9},"Locality":{"type":"Locality","id":10}}},
  Service: {"fields":{"Kind":{"type":"string","id":1},"ID":{"type":"string","id":2},"Service":{"type":"string","id":3},"Tags":{"rule":"repeated","type":"string","id":4},"Address":{"type":"string","id":5},"Meta":{"keyType":"string","type":"string","id":6},"Port":{"type":"int32","id":7},"Weights":{"type":"Weights","id":8},"EnableTagOverride":{"type":"bool","id":9},"Proxy":{"type":"Proxy","id":11},"Connect":{"type":"Connect","id":12},"LocallyRegisteredAsSidecar":{"type":"bool","id":13},"RaftIndex":{"type":"RaftIndex","id":14},"TaggedAddresses":{"keyType":"string","type":"TaggedAddress","id":15},"Scope":{"type":"Scope","id":16},"SocketPath":{"type":"string","id":17},"PeerName":{"type":"string","id":18},"Locality":{"type":"Locality","id":19}}},
  RaftIndex: {"fields":{"CreateIndex":{"type":"uint64","id":1},"ModifyIndex":{"type":"uint64","id":2}}},
  Scope: {"fields":{}},
  Locality: {"fields":{"Region":{"type":"string","id":1},"Zone":{"type":"string","id":2}}},
  Weights: {"fields":{"Passing":{"type":"int32","id":1},"Warning":{"type":"int32","id":2}}},
  TaggedAddress: {"fields":{"Address":{"type":"string","id":1},"Port":{"type":"int32","id":2}}},
  Connect: {"fields":{"Native":{"type":"bool","id":1},"PeerMeta":{"type":"PeerMeta","id":4}}},
  PeerMeta: {"fields":{"SNI":{"rule":"repeated","type":"string","id":1},"SpiffeID":{"rule":"repeated","type":"string","id":2},"Protocol":{"type":"string","id":3}}},
  Proxy: {"fields":{"DestinationServiceName":{"type":"string","id":1},"DestinationServiceID":{"type":"string","id":2},"LocalServiceAddress":{"type":"string","id":3},"LocalServicePort":{"type":"int32","id":4},"Config":{"type":"Struct","id":5},"Upstreams":{"rule":"repeated","type":"Upstream","id":6},"MeshGateway":{"type":"MeshGateway","id":7},"Expose":{"type":"Expose","id":8},"Mode":{"type":"string","id":9},"TransparentProxy":{"type":"TransparentProxy","id":10},"LocalServiceSocketPath":{"type":"string","id":11},"EnvoyExtensions":{"rule":"repeated","type":"EnvoyExtension","id":12},"AccessLogs":{"type":"AccessLogs","id":13}}},
  Upstream: {"fields":{"DestinationType":{"type":"string","id":1},"DestinationNamespace":{"type":"string","id":2},"DestinationName":{"type":"string","id":3},"Datacenter":{"type":"string","id":4},"LocalBindAddress":{"type":"string","id":5},"LocalBindPort":{"type":"int32","id":6},"Config":{"type":"Struct","id":7},"MeshGateway":{"type":"MeshGateway","id":8},"CentrallyConfigured":{"type":"bool","id":9},"LocalBindSocketPath":{"type":"string","id":10},"LocalBindSocketMode":{"type":"string","id":11},"DestinationPartition":{"type":"string","id":12},"DestinationPeer":{"type":"string","id":13}}},
  MeshGateway: {"fields":{"Mode":{"type":"string","id":1}}},
  Expose: {"fields":{"Checks":{"type":"bool","id":1},"Paths":{"rule":"repeated","type":"ExposePath","id":2}}},
  ExposePath: {"fields":{"ListenerPort":{"type":"int32","id":1},"Path":{"type":"string","id":2},"LocalPathPort":{"type":"int32","id":3},"Protocol":{"type":"string","id":4},"ParsedFromCheck":{"type":"bool","id":5}}},
  TransparentProxy: {"fields":{"OutboundListenerPort":{"type":"int32","id":1},"DialedDirectly":{"type":"bool","id":2}}},
  EnvoyExtension: {"fields":{"Name":{"type":"string","id":1},"Required":{"type":"bool","id":2},"Arguments":{"type":"Struct","id":3},"ConsulVersion":{"type":"string","id":4},"EnvoyVersion":{"type":"string","id":5}}},
  AccessLogs: {"fields":{"Enabled":{"type":"bool","id":1},"DisableListenerLogs":{"type":"bool","id":2},"Type":{"type":"string","id":3},"Path":{"type":"string","id":4},"JSONFormat":{"type":"string","id":5},"TextFormat":{"type":"string","id":6}}},
  Check: {"fields":{"Node":{"type":"string","id":1},"CheckID":{"type":"string","id":2},"Name":{"type":"string","id":3},"Status":{"type":"string","id":4},"Notes":{"type":"string","id":5},"Output":{"type":"string","id":6},"ServiceID":{"type":"string","id":7},"ServiceName":{"type":"string","id":8},"ServiceTags":{"rule":"repeated","type":"string","id":9},"Definition":{"type":"Definition","id":10},"RaftIndex":{"type":"RaftIndex","id":11},"Type":{"type":"string","id":12},"Scope":{"type":"Scope","id":13},"ExposedPort":{"type":"int32","id":14},"Interval":{"type":"string","id":15},"Timeout":{"type":"string","id":16},"PeerName":{"type":"string","id":17}}},
  Definition: {"fields":{"HTTP":{"type":"string","id":1},"TLSSkipVerify":{"type":"bool","id":2},"Header":{"keyType":"string","type":"HeaderValues","id":3},"Method":{"type":"string","id":4},"TCP":{"type":"string","id":5},"Interval":{"type":"Duration","id":6},"Timeout":{"type":"Duration","id":7},"DeregisterCriticalServiceAfter":{"type":"Duration","id":8},"OutputMaxSize":{"type":"uint32","id":9},"ScriptArgs":{"rule":"repeated","type":"string","id":10},"DockerContainerID":{"type":"string","id":11},"Shell":{"type":"string","id":12},"GRPC":{"type":"string","id":13},"GRPCUseTLS":{"type":"bool","id":14},"AliasNode":{"type":"string","id":15},"AliasService":{"type":"string","id":16},"TTL":{"type":"Duration","id":17},"Body":{"type":"string","id":18},"TLSServerName":{"type":"string","id":19},"H2PING":{"type":"string","id":20},"H2PingUseTLS":{"type":"bool","id":21},"DisableRedirects":{"type":"bool","id":22},"UDP":{"type":"string","id":23},"OSService":{"type":"string","id":24},"TCPUseTLS":{"type":"bool","id":25}}},
  HeaderValues: {"fields":{"Values":{"rule":"repeated","type":"string","id":1}}},
  Duration: {"fields":{"Seconds":{"type":"int64","id":1},"Nanos":{"type":"int32","id":2}}},
  Struct: {"fields":{"Fields":{"keyType":"string","type":"Value","id":1}}},
  Value: {"oneofs":{"Kind":{"oneof":["Null","Number","Text","Flag","Struct","List"]}},"fields":{"Null":{"type":"int32","id":1},"Number":{"type":"double","id":2},"Text":{"type":"string","id":3},"Flag":{"type":"bool","id":4},"Struct":{"type":"Struct","id":5},"List":{"type":"List","id":6}}},
  List: {"fields":{"Values":{"rule":"repeated","type":"Value","id":1}}},
} };

export const SUBSCRIBE: GrpcMethod<Subscription, Event> = {
  path: "/subscribe.StateChangeSubscription/Subscribe",
  request: { name: "Subscription", file },
  response: { name: "Event", file },
};
