/**
 * Transactions (Consul HTTP API, "Transactions"): operations in the format of the Raft log, their
 * results, and the body of `/v1/txn`, which has the format of Consul's client library. Exactly one
 * field of an operation is not null.
 */
import { SERVICE_MEANINGS } from "./catalog/catalog-meanings.ts";
import { COMMON_MEANINGS } from "./schema/common-meanings.ts";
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
} from "./catalog/catalog.ts";
import { DirEntry, Session, isKvWrite } from "./kv.ts";
import {
  alias,
  any,
  bool,
  bytes,
  described,
  duration,
  extension,
  int,
  list,
  map,
  meaningOf,
  omitEmpty,
  pointer,
  struct,
  text,
  uint64,
  type Static,
} from "./schema/schema.ts";

/** The fields that several operations have. */
const MEANINGS = {
  Verb: "The operation: `get` reads the record, `set` writes it, and `delete` removes it. `cas` and `delete-cas` write or remove it only if its `ModifyIndex` still matches.",
  Ignored: "Ignored. Accepted so that clients can write back a record they've read.",
};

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
  // The HTTP API has no such operations, but the log of a Consul leader can.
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
  KV: described(
    "The key that a KV operation read or wrote. Write results don't include the value.",
    omitEmpty(pointer(DirEntry)),
  ),
  Node: described("The node that a node operation read or wrote.", omitEmpty(pointer(Node))),
  Service: described(
    "The service instance that a service operation read or wrote.",
    omitEmpty(pointer(NodeService)),
  ),
  Check: described(
    "The check that a check operation read or wrote.",
    omitEmpty(pointer(HealthCheck)),
  ),
});
export type TxnResult = Static<typeof TxnResult>;

export const TxnError = struct("TxnError", {
  OpIndex: int({
    description: "The zero-based position of the failed operation in the request.",
  }),
  What: text({ description: "Why the operation failed." }),
});
export type TxnError = Static<typeof TxnError>;

/**
 * The outcome of a transaction: its results or its errors. Exactly one of the two fields is null.
 */
export const TxnResponse = struct("TxnResponse", {
  Results: list(TxnResult, {
    description:
      "The records returned by the operations, in order. Deletes return nothing, and `get-tree` returns one result for each key. Null if the transaction failed.",
  }),
  Errors: list(TxnError, {
    description:
      "The operations that failed. If there are any, nothing was changed. Null on success.",
  }),
});
export type TxnResponse = Static<typeof TxnResponse>;

/** The fields for a namespace and a partition, which must be empty or name the default ones. */
const SCOPE = {
  Namespace: omitEmpty(text({ description: COMMON_MEANINGS.Namespace })),
  Partition: omitEmpty(text({ description: COMMON_MEANINGS.Partition })),
};

const KvTxnOp = struct("KVTxnOp", {
  Verb: text({
    description:
      "The operation to perform. `set`, `cas`, `lock` and `unlock` write the key. `get`, `get-or-empty` and `get-tree` read keys. `delete`, `delete-cas` and `delete-tree` remove them. `check-index`, `check-session` and `check-not-exists` fail the transaction unless their condition holds. So does `check-not-expiring`, which works only in read-only transactions.",
  }),
  Key: text({
    description: `${COMMON_MEANINGS.Key} For \`get-tree\` and \`delete-tree\`, it is a prefix.`,
  }),
  Value: bytes({ description: COMMON_MEANINGS.Value }),
  Flags: uint64({ description: COMMON_MEANINGS.Flags }),
  Index: uint64({
    description:
      "The `ModifyIndex` that the key must have for `cas`, `delete-cas` and `check-index`. With `cas`, 0 means that the key must not exist.",
  }),
  Session: text({ description: "The ID of the session for `lock`, `unlock` and `check-session`." }),
  ExpiresAt: omitEmpty(
    int({
      description:
        "For `set` and `cas`, when the key expires, in milliseconds since 1970. By default, it doesn't expire. Not available in Consul.",
    }),
  ),
  ...SCOPE,
});

const NodeTxnOp = struct("NodeTxnOp", {
  Verb: text({ description: MEANINGS.Verb }),
  Node: described(
    "The node to write. To read or delete a node, you need only its name.",
    struct("Node", {
      ...Node.properties,
      Partition: SCOPE.Partition,
      PeerName: omitEmpty(text({ description: COMMON_MEANINGS.NoPeer })),
    }),
  ),
});

/** The format of Consul's client library. */
const ServiceTxnOp = struct("ServiceTxnOp", {
  Verb: text({ description: MEANINGS.Verb }),
  Node: text({ description: "The name of the node on which the instance is registered." }),
  Service: described(
    "The service instance to write. To read or delete an instance, you need only its `ID`.",
    struct("AgentService", {
      ID: text({ description: SERVICE_MEANINGS.ID }),
      Service: text({ description: SERVICE_MEANINGS.Service }),
      Tags: list(text(), { description: SERVICE_MEANINGS.Tags }),
      Meta: map(text(), { description: SERVICE_MEANINGS.Meta }),
      Port: int({ description: SERVICE_MEANINGS.Port }),
      Ports: list(ServicePort, { description: SERVICE_MEANINGS.Ports }),
      Address: text({ description: SERVICE_MEANINGS.Address }),
      EnableTagOverride: bool({ description: SERVICE_MEANINGS.EnableTagOverride }),
      Weights: described(
        SERVICE_MEANINGS.Weights,
        struct("AgentWeights", {
          Passing: int({ description: SERVICE_MEANINGS.Passing }),
          Warning: int({ description: SERVICE_MEANINGS.Warning }),
        }),
      ),
      CreateIndex: int({ description: MEANINGS.Ignored }),
      ModifyIndex: int({
        description:
          "The index that the stored instance must have for `cas` and `delete-cas`. With `cas`, 0 means that the instance must not exist.",
      }),
      Kind: text({ description: SERVICE_MEANINGS.Kind }),
      TaggedAddresses: map(ServiceAddress, { description: SERVICE_MEANINGS.TaggedAddresses }),
      ContentHash: text({ description: MEANINGS.Ignored }),
      Proxy: described(SERVICE_MEANINGS.Proxy, pointer(ConnectProxyConfig)),
      Connect: described(SERVICE_MEANINGS.Connect, pointer(ServiceConnect)),
      SocketPath: text({ description: SERVICE_MEANINGS.SocketPath }),
      PeerName: text({ description: COMMON_MEANINGS.NoPeer }),
      Datacenter: text({ description: MEANINGS.Ignored }),
      Locality: described(SERVICE_MEANINGS.Locality, pointer(Locality)),
      AI: ServiceAi,
      ...SCOPE,
    }),
  ),
});

const CheckTxnOp = struct("CheckTxnOp", {
  Verb: text({ description: MEANINGS.Verb }),
  Check: described(
    "The check to write. To read or delete a check, you need only its `Node` and `CheckID`.",
    struct("HealthCheck", {
      ...HealthCheck.properties,
      ...SCOPE,
      PeerName: omitEmpty(text({ description: COMMON_MEANINGS.NoPeer })),
      Definition: described(
        "How the servers run the check if it belongs to an external node.",
        struct("HealthCheckDefinition", {
          ...HealthCheckDefinition.properties,
          Interval: alias(
            duration(meaningOf(HealthCheckDefinition.properties.Interval)),
            "IntervalDuration",
          ),
          Timeout: alias(
            duration(meaningOf(HealthCheckDefinition.properties.Timeout)),
            "TimeoutDuration",
          ),
          DeregisterCriticalServiceAfter: alias(
            duration(meaningOf(HealthCheckDefinition.properties.DeregisterCriticalServiceAfter)),
            "DeregisterCriticalServiceAfterDuration",
          ),
        }),
      ),
    }),
  ),
});

export const ApiTxnOps = list(
  pointer(
    struct("ApiTxnOp", {
      KV: described(
        "An operation on a key. Each operation sets exactly one of `KV`, `Node`, `Service` and `Check`.",
        pointer(KvTxnOp),
      ),
      Node: described("An operation on a node in the catalog.", pointer(NodeTxnOp)),
      Service: described(
        "An operation on a service instance in the catalog.",
        pointer(ServiceTxnOp),
      ),
      Check: described("An operation on a health check in the catalog.", pointer(CheckTxnOp)),
    }),
  ),
);
export type ApiTxnOps = Static<typeof ApiTxnOps>;

export function isTxnWrite({ KV, Node, Service, Check }: TxnOp): boolean {
  if (KV !== null) return isKvWrite(KV.Verb);
  return (Node ?? Service ?? Check)?.Verb !== "get";
}

/** Returns an operation on a key, as a leader proposes it. */
export const kvTxnOp = (Verb: string, DirEnt: DirEntry): TxnOp => ({
  KV: { Verb, DirEnt, HasEmptyResult: false },
  Node: null,
  Service: null,
  Check: null,
});
