/**
 * The JSON that a watch passes to its handler: the fields and their order are those of Consul's Go
 * client, not of the HTTP API. Handlers that compare text rely on it.
 */
import {
  any,
  bool,
  bytes,
  duration,
  int,
  list,
  Locality,
  map,
  omitEmpty,
  pointer,
  struct,
  text,
  uint64,
} from "../../model/index.ts";

export const KeyValue = struct("KVPair", {
  Key: text(),
  CreateIndex: int(),
  ModifyIndex: int(),
  LockIndex: int(),
  Flags: uint64(),
  Value: bytes(),
  Session: text(),
});

export const WatchedNode = struct("Node", {
  ID: text(),
  Node: text(),
  Address: text(),
  Datacenter: text(),
  TaggedAddresses: map(text()),
  Meta: map(text()),
  CreateIndex: int(),
  ModifyIndex: int(),
  Locality: omitEmpty(pointer(Locality)),
});

const ServiceAddress = struct("ServiceAddress", { Address: text(), Port: int() });
const MeshGateway = struct("MeshGatewayConfig", { Mode: omitEmpty(text()) });
const Expose = struct("ExposeConfig", {
  Checks: omitEmpty(bool()),
  Paths: omitEmpty(
    list(
      struct("ExposePath", {
        ListenerPort: omitEmpty(int()),
        Path: omitEmpty(text()),
        LocalPathPort: omitEmpty(int()),
        Protocol: omitEmpty(text()),
        ParsedFromCheck: bool(),
      }),
    ),
  ),
});
const Upstream = struct("Upstream", {
  DestinationType: omitEmpty(text()),
  DestinationPartition: omitEmpty(text()),
  DestinationNamespace: omitEmpty(text()),
  DestinationPeer: omitEmpty(text()),
  DestinationName: text(),
  Datacenter: omitEmpty(text()),
  LocalBindAddress: omitEmpty(text()),
  LocalBindPort: omitEmpty(int()),
  LocalBindSocketPath: omitEmpty(text()),
  LocalBindSocketMode: omitEmpty(text()),
  Config: omitEmpty(map(any())),
  MeshGateway,
  CentrallyConfigured: omitEmpty(bool()),
});
const Proxy = struct("AgentServiceConnectProxyConfig", {
  DestinationServiceName: omitEmpty(text()),
  DestinationServiceID: omitEmpty(text()),
  LocalServiceAddress: omitEmpty(text()),
  LocalServicePort: omitEmpty(int()),
  LocalServiceSocketPath: omitEmpty(text()),
  Mode: omitEmpty(text()),
  TransparentProxy: omitEmpty(map(any())),
  Config: omitEmpty(map(any())),
  Upstreams: omitEmpty(list(Upstream)),
  MeshGateway,
  Expose,
});

export const AgentService = struct("AgentService", {
  Kind: omitEmpty(text()),
  ID: text(),
  Service: text(),
  Tags: list(text()),
  Meta: map(text()),
  Port: int(),
  Address: text(),
  SocketPath: omitEmpty(text()),
  TaggedAddresses: omitEmpty(map(ServiceAddress)),
  Weights: struct("AgentWeights", { Passing: int(), Warning: int() }),
  EnableTagOverride: bool(),
  CreateIndex: omitEmpty(int()),
  ModifyIndex: omitEmpty(int()),
  ContentHash: omitEmpty(text()),
  Proxy: omitEmpty(pointer(Proxy)),
  Connect: omitEmpty(pointer(struct("AgentServiceConnect", { Native: omitEmpty(bool()) }))),
  Datacenter: omitEmpty(text()),
  Locality: omitEmpty(pointer(Locality)),
});

export const WatchedCheck = struct("HealthCheck", {
  Node: text(),
  CheckID: text(),
  Name: text(),
  Status: text(),
  Notes: text(),
  Output: text(),
  ServiceID: text(),
  ServiceName: text(),
  ServiceTags: list(text()),
  Type: text(),
  ExposedPort: int(),
  Definition: struct("HealthCheckDefinition", {
    Interval: duration({ output: "string" }),
    Timeout: duration({ output: "string" }),
    DeregisterCriticalServiceAfter: duration({ output: "string" }),
    HTTP: text(),
    Header: map(list(text())),
    Method: text(),
    Body: text(),
    TLSServerName: text(),
    TLSSkipVerify: bool(),
    TCP: text(),
    TCPUseTLS: bool(),
    UDP: text(),
    GRPC: text(),
    OSService: text(),
    GRPCUseTLS: bool(),
  }),
  CreateIndex: int(),
  ModifyIndex: int(),
});

export const ServiceEntry = struct("ServiceEntry", {
  Node: pointer(WatchedNode),
  Service: pointer(AgentService),
  Checks: list(WatchedCheck),
});

export const UserEvent = struct("UserEvent", {
  ID: text(),
  Name: text(),
  Payload: bytes(),
  NodeFilter: text(),
  ServiceFilter: text(),
  TagFilter: text(),
  Version: int(),
  LTime: uint64(),
});
