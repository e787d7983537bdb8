/** Status and Replica: the servers of a datacenter, and how they probe and compare each other. */
import {
  bool,
  extension,
  int,
  msgpackCodec,
  RecordHash,
  ReplicaRequest,
  SourceIdentity,
  struct,
  TableHashes,
  text,
} from "../../model/index.ts";
import {
  DATACENTER_ARGS,
  listReply,
  method,
  NO_ARGS,
  NO_REPLY,
  serverMethod,
  TEXT_REPLY,
  unconvertedReply,
  type ArgsCodec,
  type DatacenterArgs,
  type ReplyCodec,
  type ServerMethod,
} from "./method.ts";
import type { RaftStats, ReadIndexArgs, ReplicaHooks } from "./server-hooks.ts";
import { ABOUT_CLUSTER } from "./traits.ts";

type NoArgs = Readonly<Record<string, never>>;

const READ_INDEX_ARGS: ArgsCodec<ReadIndexArgs, ReadIndexArgs> = {
  codec: msgpackCodec(struct("ReadIndexRequest", { Consistent: bool(), ID: text(), Term: int() })),
  toWire: (args) => args,
  fromWire: (wire) => wire,
};

export const STATUS = {
  /** The leader's RPC address; empty without a leader. */
  "Status.Leader": method<DatacenterArgs, string>({
    ...ABOUT_CLUSTER,
    routing: "any-server",
    args: DATACENTER_ARGS,
    reply: TEXT_REPLY,
  }),
  "Status.Peers": method<DatacenterArgs, readonly string[]>({
    ...ABOUT_CLUSTER,
    routing: "any-server",
    args: DATACENTER_ARGS,
    reply: listReply(text()),
  }),
  /** Identifies the datacenter's data for those that copy it. Consul does not have this method. */
  "Status.Identity": method<DatacenterArgs, SourceIdentity>({
    ...ABOUT_CLUSTER,
    routing: "leader",
    isIdempotent: true,
    isRollcallOnly: true,
    args: DATACENTER_ARGS,
    reply: unconvertedReply(msgpackCodec(SourceIdentity)),
  }),
  "Status.Ping": serverMethod<NoArgs, void>({
    ...ABOUT_CLUSTER,
    args: NO_ARGS,
    reply: NO_REPLY,
    handle: () => {},
  }),
  "Status.RaftStats": serverMethod<NoArgs, RaftStats>({
    ...ABOUT_CLUSTER,
    args: NO_ARGS,
    reply: unconvertedReply(
      msgpackCodec(
        struct("ServerStats", {
          LastContact: text(),
          LastTerm: int(),
          LastIndex: int(),
          Condition: extension(text()),
          Reason: extension(text()),
          WallMs: extension(int()),
          ID: extension(text()),
        }),
      ),
    ),
    handle: (hooks) => hooks.raftStats(),
  }),
  /**
   * Returns the leader's read index to a follower. Consul does not have this method. Like
   * `Status.RaftStats`, it needs no token, because the reply is only an index.
   */
  "Status.ReadIndex": serverMethod<ReadIndexArgs, number>({
    ...ABOUT_CLUSTER,
    args: READ_INDEX_ARGS,
    reply: unconvertedReply(msgpackCodec(int())),
    handle: (hooks, request) => hooks.readIndex(request),
  }),
};

const REPLICA_ARGS: ArgsCodec<ReplicaRequest, ReplicaRequest> = {
  codec: msgpackCodec(ReplicaRequest),
  toWire: (args) => args,
  fromWire: (wire) => wire,
};

const replicaMethod = <R>(
  reply: ReplyCodec<R, ReplicaRequest>,
  hookOf: (hooks: ReplicaHooks) => (request: ReplicaRequest) => Promise<R> | R,
): ServerMethod<ReplicaRequest, R> =>
  serverMethod({
    rate: "exempt",
    args: REPLICA_ARGS,
    reply,
    handle: (hooks, request) => hookOf(hooks.replica())(request),
  });

/** The calls between servers that compare their states. Consul does not have these methods. */
export const REPLICA = {
  "Replica.Confirm": replicaMethod(unconvertedReply(msgpackCodec(bool())), (on) => on.confirm),
  "Replica.Open": replicaMethod(unconvertedReply(msgpackCodec(int())), (on) => on.open),
  "Replica.Hashes": replicaMethod(listReply(TableHashes), (on) => on.hashes),
  "Replica.Records": replicaMethod(listReply(RecordHash), (on) => on.records),
  "Replica.Close": replicaMethod(NO_REPLY, (on) => on.close),
  "Replica.Repair": replicaMethod(unconvertedReply(msgpackCodec(bool())), (on) => on.repair),
};
