/**
 * Transactions (Consul HTTP API, "Transactions"): operations in the format of the Raft log, their results, and the body of
 * `/v1/txn`, which has the format of Consul's client library. Exactly one field of an operation is not null.
 */
import {
  ConnectProxyConfig,
  HealthCheck,
  HealthCheckDefinition,
  Locality,
  ServiceAi,
  Node,
  NodeService,
  ServiceAddress,
  ServiceConnect,
  ServicePort,
} from "./catalog.ts";
import { DirEntry, Session, isKvWrite } from "./kv.ts";
import {
  alias,
  any,
  bool,
  bytes,
  duration,
  extension,
  int,
  list,
  map,
  omitEmpty,
  pointer,
  struct,
  text,
  uint64,
  type Static,
} from "./schema.ts";

export const TxnOp = struct(
  "TxnOp",
  {
    KV: pointer(
      struct("TxnKVOp", {
        Verb: text(),
        DirEnt: DirEntry,
        // Set for the `check-not-exists` that stands for a `get-or-empty`.
        HasEmptyResult: extension(bool()),
      }),
    ),
    Node: pointer(struct("TxnNodeOp", { Verb: text(), Node })),
    Service: pointer(struct("TxnServiceOp", { Verb: text(), Node: text(), Service: NodeService })),
    Check: pointer(struct("TxnCheckOp", { Verb: text(), Check: HealthCheck })),
  },
  // Only servers before Consul 1.8 create these.
  {
    Intention: any(),
    Session: pointer(struct("TxnSessionOp", { Verb: text(), Session })),
  },
);
export type TxnOp = Static<typeof TxnOp>;

/** Body of log command 8. */
export const TxnRequest = struct(
  "TxnRequest",
  { Datacenter: text(), Ops: list(TxnOp) },
  { Token: text() },
);
export type TxnRequest = Static<typeof TxnRequest>;

export const TxnResult = struct("TxnResult", {
  KV: omitEmpty(pointer(DirEntry)),
  Node: omitEmpty(pointer(Node)),
  Service: omitEmpty(pointer(NodeService)),
  Check: omitEmpty(pointer(HealthCheck)),
});
export type TxnResult = Static<typeof TxnResult>;

export const TxnError = struct("TxnError", {
  OpIndex: int({ description: "Index of the operation, from 0" }),
  What: text(),
});
export type TxnError = Static<typeof TxnError>;

/** Exactly one field is null. */
export const TxnResponse = struct("TxnResponse", {
  Results: list(TxnResult),
  Errors: list(TxnError),
});
export type TxnResponse = Static<typeof TxnResponse>;

/** Must name the local cluster. */
const SCOPE = { Namespace: omitEmpty(text()), Partition: omitEmpty(text()) };

const KvTxnOp = struct("KVTxnOp", {
  Verb: text({
    description:
      "set, cas, lock, unlock, get, get-or-empty, get-tree, check-index, check-session, check-not-exists, delete, delete-tree or delete-cas",
  }),
  Key: text(),
  Value: bytes(),
  Flags: uint64(),
  Index: uint64({ description: "ModifyIndex that cas, delete-cas and check-index compare with" }),
  Session: text(),
  ...SCOPE,
});

const NodeTxnOp = struct("NodeTxnOp", {
  Verb: text({ description: "get, set, cas, delete or delete-cas" }),
  Node: struct("Node", {
    ...Node.properties,
    Partition: SCOPE.Partition,
    PeerName: omitEmpty(text()),
  }),
});

/** The format of Consul's client library. */
const ServiceTxnOp = struct("ServiceTxnOp", {
  Verb: text({ description: "get, set, cas, delete or delete-cas" }),
  Node: text(),
  Service: struct("AgentService", {
    ID: text(),
    Service: text(),
    Tags: list(text()),
    Meta: map(text()),
    Port: int(),
    Ports: list(ServicePort),
    Address: text(),
    EnableTagOverride: bool(),
    Weights: struct("AgentWeights", { Passing: int(), Warning: int() }),
    CreateIndex: int(),
    ModifyIndex: int(),
    Kind: text(),
    TaggedAddresses: map(ServiceAddress),
    ContentHash: text(),
    Proxy: pointer(ConnectProxyConfig),
    Connect: pointer(ServiceConnect),
    SocketPath: text(),
    PeerName: text(),
    Datacenter: text({ description: "Ignored" }),
    Locality: pointer(Locality),
    AI: ServiceAi,
    ...SCOPE,
  }),
});

const CheckTxnOp = struct("CheckTxnOp", {
  Verb: text({ description: "get, set, cas, delete or delete-cas" }),
  Check: struct("HealthCheck", {
    ...HealthCheck.properties,
    ...SCOPE,
    PeerName: omitEmpty(text()),
    Definition: struct("HealthCheckDefinition", {
      ...HealthCheckDefinition.properties,
      Interval: alias(duration(), "IntervalDuration"),
      Timeout: alias(duration(), "TimeoutDuration"),
      DeregisterCriticalServiceAfter: alias(duration(), "DeregisterCriticalServiceAfterDuration"),
    }),
  }),
});

export const ApiTxnOps = list(
  pointer(
    struct("ApiTxnOp", {
      KV: pointer(KvTxnOp),
      Node: pointer(NodeTxnOp),
      Service: pointer(ServiceTxnOp),
      Check: pointer(CheckTxnOp),
    }),
  ),
);
export type ApiTxnOps = Static<typeof ApiTxnOps>;

export function isTxnWrite({ KV, Node, Service, Check }: TxnOp): boolean {
  if (KV !== null) return isKvWrite(KV.Verb);
  return (Node ?? Service ?? Check)?.Verb !== "get";
}
