/** Replica: the calls between servers that compare their states. Consul does not have these methods. */
import {
  bool,
  int,
  msgpackCodec,
  RecordHash,
  ReplicaRequest,
  TableHashes,
} from "../../model/index.ts";
import {
  listReply,
  NO_REPLY,
  serverMethod,
  unconvertedReply,
  type ArgsCodec,
  type ReplyCodec,
  type ServerMethod,
} from "./method.ts";
import type { ReplicaHooks } from "./server-hooks.ts";

const ARGS: ArgsCodec<ReplicaRequest, ReplicaRequest> = {
  codec: msgpackCodec(ReplicaRequest),
  toWire: (args) => args,
  fromWire: (wire) => wire,
};

const replicaMethod = <R>(
  reply: ReplyCodec<R, ReplicaRequest>,
  hookOf: (hooks: ReplicaHooks) => (request: ReplicaRequest) => Promise<R> | R,
): ServerMethod<ReplicaRequest, R> =>
  serverMethod({ args: ARGS, reply, handle: (hooks, request) => hookOf(hooks.replica())(request) });

export const REPLICA = {
  "Replica.Confirm": replicaMethod(unconvertedReply(msgpackCodec(bool())), (on) => on.confirm),
  "Replica.Open": replicaMethod(unconvertedReply(msgpackCodec(int())), (on) => on.open),
  "Replica.Hashes": replicaMethod(listReply(TableHashes), (on) => on.hashes),
  "Replica.Records": replicaMethod(listReply(RecordHash), (on) => on.records),
  "Replica.Close": replicaMethod(NO_REPLY, (on) => on.close),
};
