/**
 * Operator: the Raft servers, their health, and autopilot.
 *
 * Consul has one method for the servers in the Raft configuration and one for their health.
 * `Operator.Servers` returns both; on a server that does not have it, the two are called instead.
 */
import { refused } from "../../errors/index.ts";
import { MEMBER_STATUSES } from "../../gossip/serf/wire/index.ts";
import { MILLISECOND, timeAt, wallMsOf } from "../../encoding/go/index.ts";
import {
  AcceptSourceRequest,
  AutopilotConfig,
  AutopilotRequest,
  BackupStatus,
  ReportsRequest,
  ServerReports,
  StorageUsage,
  failureTolerance,
  KvReplicationState,
  map as messageMap,
  msgpackCodec,
  proto,
  NotifyTest,
  NO_BACKUPS,
  struct as messageStruct,
  text as messageText,
  ServiceUsage,
  Top,
  TopRequest,
  usageOf,
  Verification,
  type RaftMembers,
  type ServerState,
  type ServerWithMeta,
  type Static,
} from "../../model/index.ts";
import {
  bool,
  codecOf,
  float64,
  int64,
  list,
  map,
  nullable,
  omitEmpty,
  struct,
  text,
  time,
  uint64,
  type ValueOf,
} from "../../encoding/msgpack/index.ts";
import { TRANSFER_LEADER } from "../operator-proto.ts";
import {
  answerCodec,
  conditionReply,
  DATACENTER_ARGS,
  type DatacenterArgs,
  listReply,
  method,
  NO_REPLY,
  PLAIN_QUERY_ARGS,
  query,
  requestArgs,
  unconvertedReply,
  type ArgsCodec,
  type MethodAlias,
  type ReplyCodec,
  type WireAnswer,
} from "./method.ts";
import { toMeta, type Answer, type QueryOptions } from "./query.ts";
import { ABOUT_CLUSTER, BLOCKING_READ, READ } from "./traits.ts";

export interface RaftPeer extends DatacenterArgs {
  readonly ID: string;
  readonly Address: string;
}

const RAFT_SERVER = struct({
  ID: text,
  Node: text,
  Address: text,
  Leader: bool,
  ProtocolVersion: text,
  Voter: bool,
  LastIndex: omitEmpty(uint64),
});
const raftConfiguration = codecOf(struct({ Servers: nullable(list(RAFT_SERVER)), Index: uint64 }));
type RaftConfiguration = typeof raftConfiguration.zero;

const SERVER_HEALTH = struct({
  ID: text,
  Name: text,
  Address: text,
  /** The server's gossip status, as an index into `MEMBER_STATUSES`. */
  SerfStatus: int64,
  Version: text,
  Leader: bool,
  LastContact: int64,
  LastTerm: uint64,
  LastIndex: uint64,
  Healthy: bool,
  Voter: bool,
  StableSince: time,
});
const operatorHealth = codecOf(
  struct({ Healthy: bool, FailureTolerance: int64, Servers: nullable(list(SERVER_HEALTH)) }),
);
type OperatorHealth = typeof operatorHealth.zero;
type ServerHealth = ValueOf<typeof SERVER_HEALTH>;

const autopilotState = codecOf(
  struct({
    Healthy: bool,
    FailureTolerance: int64,
    Leader: text,
    Voters: nullable(list(text)),
    Servers: nullable(
      map(
        struct({
          Server: struct({
            ID: text,
            Name: text,
            Address: text,
            NodeStatus: text,
            Version: text,
            Meta: nullable(map(text)),
            RaftVersion: int64,
            IsLeader: bool,
            NodeType: text,
          }),
          State: text,
          Stats: struct({ LastContact: int64, LastTerm: uint64, LastIndex: uint64 }),
          Health: struct({ Healthy: bool, StableSince: time }),
        }),
      ),
    ),
  }),
);
type AutopilotState = typeof autopilotState.zero;

const serverStates = codecOf(
  list(
    struct({
      ID: text,
      Name: text,
      Address: text,
      SerfStatus: text,
      Version: text,
      Leader: bool,
      Voter: bool,
      ReadReplica: bool,
      RaftProtocol: text,
      LastContactMs: float64,
      LastTerm: uint64,
      LastIndex: uint64,
      Healthy: bool,
      Condition: text,
      Reason: text,
      StableSinceMs: float64,
      Meta: map(text),
    }),
  ),
);

const RAFT_CONFIGURATION: ReplyCodec<RaftMembers, unknown, RaftConfiguration> = {
  codec: raftConfiguration,
  toWire: ({ Servers, Index }) => ({
    Servers: Servers.map(({ ID, Name: Node, Address, Leader, RaftProtocol, Voter, LastIndex }) => {
      return { ID, Node, Address, Leader, ProtocolVersion: RaftProtocol, Voter, LastIndex };
    }),
    Index,
  }),
  fromWire: ({ Servers, Index }) => ({
    Servers: (Servers ?? []).map(({ Node: Name, ProtocolVersion: RaftProtocol, ...rest }) => {
      return { ...rest, Name, RaftProtocol };
    }),
    Index,
  }),
};
const SERVER_HEALTH_REPLY: ReplyCodec<readonly ServerState[], unknown, OperatorHealth> = {
  codec: operatorHealth,
  toWire: (states) => ({
    Healthy: states.every(({ Healthy }) => Healthy),
    FailureTolerance: failureTolerance(states),
    Servers: states.map((state) => ({
      ...state,
      SerfStatus: Math.max(0, STATUS_NAMES.indexOf(state.SerfStatus)),
      LastContact: Math.round(state.LastContactMs * MILLISECOND),
      StableSince: timeAt(state.StableSinceMs),
    })),
  }),
};
const AUTOPILOT_STATE_REPLY: ReplyCodec<readonly ServerWithMeta[], unknown, AutopilotState> = {
  codec: autopilotState,
  toWire: (states) => ({
    Healthy: states.every(({ Healthy }) => Healthy),
    FailureTolerance: failureTolerance(states),
    Leader: states.find(({ Leader }) => Leader)?.ID ?? "",
    Voters: states.filter(({ Voter }) => Voter).map(({ ID }) => ID),
    Servers: Object.fromEntries(
      states.map((state) => [
        state.ID,
        {
          Server: {
            ...state,
            NodeStatus: state.SerfStatus,
            RaftVersion: Number(state.RaftProtocol) || 0,
            IsLeader: state.Leader,
            NodeType: state.ReadReplica ? "read-replica" : "voter",
          },
          State: state.Leader ? "leader" : state.Voter ? "voter" : "non-voter",
          Stats: { ...state, LastContact: Math.round(state.LastContactMs * MILLISECOND) },
          Health: { Healthy: state.Healthy, StableSince: timeAt(state.StableSinceMs) },
        },
      ]),
    ),
  }),
};
const STATUS_NAMES: readonly string[] = MEMBER_STATUSES;

const RemovePeerRequest = messageStruct(
  "RaftRemovePeerRequest",
  { Datacenter: messageText(), ID: messageText(), Address: messageText() },
  { Token: messageText() },
);
type RemovePeerRequest = Static<typeof RemovePeerRequest>;
const REMOVE_PEER_ARGS = requestArgs(RemovePeerRequest);
/**
 * Returns the codec for one of Consul's two methods that remove a peer. The method by ID ignores
 * the address, and the method by address ignores the ID.
 */
const removePeerArgs = (ignored: "ID" | "Address"): ArgsCodec<RaftPeer> => ({
  ...REMOVE_PEER_ARGS,
  fromWire: (wire) => ({ ...(wire as RemovePeerRequest), [ignored]: "" }),
});

const USAGE = { Usage: messageMap(ServiceUsage) };
/** The client's side of the reply to `Operator.Usage`. derived.ts has the side of the server. */
export const USAGE_REPLY: ReplyCodec<
  Answer<{ readonly Usage: ServiceUsage }>,
  unknown,
  WireAnswer<typeof USAGE>
> = {
  codec: answerCodec(USAGE),
  fromWire: (wire) => ({
    value: { Usage: Object.values(wire.Usage ?? {})[0] ?? usageOf(0, []) },
    meta: toMeta(wire),
  }),
};

const TRANSFER_REQUEST = proto.messageType({ ID: proto.text(1) });

export const OPERATOR = {
  /** Returns the configured servers and their health. Consul does not have this method. */
  "Operator.Servers": method<DatacenterArgs, readonly ServerWithMeta[]>({
    ...ABOUT_CLUSTER,
    routing: "leader",
    isIdempotent: true,
    isRollcallOnly: true,
    args: DATACENTER_ARGS,
    reply: unconvertedReply(serverStates),
    fallback: async (call, args) => {
      const configuration = { args: DATACENTER_ARGS, reply: unconvertedReply(raftConfiguration) };
      const health = { args: DATACENTER_ARGS, reply: unconvertedReply(operatorHealth) };
      const raft = await call("Operator.RaftGetConfiguration", configuration, args);
      const states = serverStatesOf(raft, await call("Operator.ServerHealth", health, args));
      // The two replies above lack the node metadata of the servers.
      const autopilot = { args: DATACENTER_ARGS, reply: unconvertedReply(autopilotState) };
      const { Servers } = await call("Operator.AutopilotState", autopilot, args);
      return states.map((one) => ({ ...one, Meta: Servers?.[one.ID]?.Server.Meta ?? {} }));
    },
  }),
  /** Counts the nodes, services and instances. */
  "Operator.Usage": query<QueryOptions, { readonly Usage: ServiceUsage }>({
    ...BLOCKING_READ,
    priority: "liveness",
    args: PLAIN_QUERY_ARGS,
    reply: USAGE_REPLY,
  }),
  /** Returns the state of each KV replication. Consul does not have this method. */
  "Operator.Replications": method<DatacenterArgs, readonly KvReplicationState[]>({
    ...ABOUT_CLUSTER,
    routing: "leader",
    isIdempotent: true,
    isRollcallOnly: true,
    args: DATACENTER_ARGS,
    reply: listReply(KvReplicationState),
  }),
  /** Lets the replication follow another cluster. Consul does not have this method. */
  "Operator.AcceptSource": method<AcceptSourceRequest, void>({
    ...ABOUT_CLUSTER,
    routing: "leader",
    isRollcallOnly: true,
    args: requestArgs(AcceptSourceRequest),
    reply: NO_REPLY,
  }),
  /** Returns the status of the scheduled backups. Consul does not have this method. */
  "Operator.Backups": method<DatacenterArgs, BackupStatus>({
    ...ABOUT_CLUSTER,
    routing: "leader",
    isIdempotent: true,
    isRollcallOnly: true,
    args: DATACENTER_ARGS,
    reply: unconvertedReply(msgpackCodec(BackupStatus)),
    fallback: () => Promise.resolve(NO_BACKUPS),
  }),
  /** Returns the size of the state, and its quota. Consul does not have this method. */
  "Operator.Storage": method<DatacenterArgs, StorageUsage>({
    ...ABOUT_CLUSTER,
    routing: "leader",
    isIdempotent: true,
    isRollcallOnly: true,
    args: DATACENTER_ARGS,
    reply: unconvertedReply(msgpackCodec(StorageUsage)),
    fallback: () => Promise.resolve({ SizeBytes: 0, QuotaBytes: 0 }),
  }),
  /**
   * A leader that runs Rollcall handles it, otherwise any server. Consul does not have this method.
   */
  "Operator.Verify": method<DatacenterArgs, Verification>({
    ...ABOUT_CLUSTER,
    routing: "any-server",
    // The call is never moved to another server. A verification can end the leadership of the
    // server that runs it, and a second verification would not find that difference again.
    isPinned: true,
    isRollcallOnly: true,
    args: DATACENTER_ARGS,
    reply: unconvertedReply(msgpackCodec(Verification)),
    fallback: () =>
      Promise.reject(
        refused("The request reached a Consul server. Send it to a server that runs Rollcall"),
      ),
  }),
  /**
   * Records the calls of all servers; with `Forwarded`, returns all rows of one server. Consul does
   * not have this method.
   */
  "Operator.Top": method<TopRequest, Top>({
    ...ABOUT_CLUSTER,
    routing: "any-server",
    ignoresRpcRate: true,
    isRollcallOnly: true,
    args: requestArgs(TopRequest),
    reply: unconvertedReply(msgpackCodec(Top)),
    fallback: () => Promise.reject(refused("The server runs Consul. Use another")),
  }),
  /**
   * Returns the reports of all servers; with `Forwarded`, that of one server. Consul does not have
   * this method.
   */
  "Operator.Reports": method<ReportsRequest, ServerReports>({
    ...ABOUT_CLUSTER,
    routing: "any-server",
    isIdempotent: true,
    isRollcallOnly: true,
    args: requestArgs(ReportsRequest),
    reply: unconvertedReply(msgpackCodec(ServerReports)),
    fallback: () => Promise.reject(refused("The server runs Consul")),
  }),
  /**
   * Makes the sender of notifications deliver test messages; with `Forwarded`, the called server.
   * Consul does not have this method.
   */
  "Operator.NotifyTest": method<ReportsRequest, NotifyTest>({
    ...ABOUT_CLUSTER,
    routing: "any-server",
    // On another server, the call would send the messages a second time.
    isPinned: true,
    isRollcallOnly: true,
    args: requestArgs(ReportsRequest),
    reply: unconvertedReply(msgpackCodec(NotifyTest)),
    fallback: () =>
      Promise.reject(
        refused("The request reached a server without notifications. Send it to one that has them"),
      ),
  }),
  "Operator.RaftGetConfiguration": method<QueryOptions, RaftMembers>({
    ...READ,
    ...ABOUT_CLUSTER,
    reads: "leader",
    args: PLAIN_QUERY_ARGS,
    reply: RAFT_CONFIGURATION,
  }),
  /**
   * Transfers the leadership to the server with `ID`, or without an ID to the server with the most
   * complete log. Consul has had a gRPC method instead since version 1.15.
   */
  "Operator.RaftTransferLeader": method<DatacenterArgs & { readonly ID: string }, void>({
    ...ABOUT_CLUSTER,
    routing: "leader",
    args: requestArgs(
      messageStruct(
        "RaftTransferLeaderRequest",
        { Datacenter: messageText(), ID: messageText() },
        { Token: messageText() },
      ),
    ),
    reply: NO_REPLY,
    fallback: async (_, { Datacenter, ID, Token = "" }, server) => {
      // Consul's method has no argument for the datacenter, so it would make the leader of the
      // wrong datacenter step down.
      if (Datacenter !== "" && Datacenter !== server.datacenter) {
        throw refused(`The request reached a Consul server. Send it to an agent in ${Datacenter}`);
      }
      const message = TRANSFER_REQUEST.encode({ ID });
      await server.callGrpc({ path: TRANSFER_LEADER.path, message, token: Token });
    },
  }),
  /**
   * Removes a server from the Raft configuration, either by `ID` or by `Address`. The other field
   * is empty.
   */
  "Operator.RaftRemovePeer": method<RaftPeer, void>({
    ...ABOUT_CLUSTER,
    routing: "leader",
    wireName: ({ ID }) =>
      ID === "" ? "Operator.RaftRemovePeerByAddress" : "Operator.RaftRemovePeerByID",
    args: REMOVE_PEER_ARGS,
    reply: NO_REPLY,
  }),
  "Operator.AutopilotGetConfiguration": method<QueryOptions, AutopilotConfig>({
    ...READ,
    ...ABOUT_CLUSTER,
    args: PLAIN_QUERY_ARGS,
    reply: unconvertedReply(msgpackCodec(AutopilotConfig)),
  }),
  /**
   * Stores the configuration of autopilot. Returns false if `CAS` is set and the configuration has
   * changed.
   */
  "Operator.AutopilotSetConfiguration": method<AutopilotRequest, boolean>({
    ...ABOUT_CLUSTER,
    routing: "leader",
    args: requestArgs(AutopilotRequest),
    reply: conditionReply(({ CAS }: AutopilotRequest) => CAS),
  }),
};

/** Methods of Consul that another method handles. */
export const OPERATOR_ALIASES: Readonly<Record<string, MethodAlias<keyof typeof OPERATOR>>> = {
  "Operator.RaftRemovePeerByID": {
    target: "Operator.RaftRemovePeer",
    args: removePeerArgs("Address"),
    reply: NO_REPLY,
  },
  "Operator.RaftRemovePeerByAddress": {
    target: "Operator.RaftRemovePeer",
    args: removePeerArgs("ID"),
    reply: NO_REPLY,
  },
  "Operator.ServerHealth": {
    target: "Operator.Servers",
    args: DATACENTER_ARGS,
    reply: SERVER_HEALTH_REPLY,
  },
  "Operator.AutopilotState": {
    target: "Operator.Servers",
    args: DATACENTER_ARGS,
    reply: AUTOPILOT_STATE_REPLY,
  },
};

/** Combines the replies of Consul's two methods. A server without known health is unhealthy. */
function serverStatesOf({ Servers }: RaftConfiguration, health: OperatorHealth): ServerState[] {
  const known = new Map(health.Servers?.map((server) => [server.ID, server]));
  return (Servers ?? []).map(({ ID, Node, Address, Leader, ProtocolVersion, Voter }) => {
    const server = { ID, Name: Node, Address, Leader, Voter, RaftProtocol: ProtocolVersion };
    return { ...server, ...healthOf(known.get(ID)) };
  });
}

type Health = Omit<ServerState, "ID" | "Name" | "Address" | "Leader" | "Voter" | "RaftProtocol">;
function healthOf(server: ServerHealth | undefined): Health {
  if (server === undefined) return UNKNOWN_HEALTH;
  const { Version, LastTerm, LastIndex, Healthy } = server;
  return {
    SerfStatus: MEMBER_STATUSES[server.SerfStatus] ?? UNKNOWN_HEALTH.SerfStatus,
    Version,
    LastContactMs: server.LastContact / MILLISECOND,
    LastTerm,
    LastIndex,
    Healthy,
    Condition: "",
    Reason: "",
    // Consul's autopilot treats no server as a read replica.
    ReadReplica: false,
    StableSinceMs: wallMsOf(server.StableSince),
  };
}
export const UNKNOWN_HEALTH: Health = {
  SerfStatus: "none",
  Version: "",
  LastContactMs: 0,
  LastTerm: 0,
  LastIndex: 0,
  Healthy: false,
  Condition: "",
  Reason: "",
  ReadReplica: false,
  StableSinceMs: 0,
};
