/** Generated from operator.proto. */
import type { GrpcMethod } from "../grpc/index.ts";

export interface Transfer {
  readonly ID: string;
}
export interface TransferResult {
  readonly Success: boolean;
}

const file = { nested: {
  Transfer: {"fields":{"ID":{"type":"string","id":1}}},
  TransferResult: {"fields":{"Success":{"type":"bool","id":1}}},
} };

export const TRANSFER_LEADER: GrpcMethod<Transfer, TransferResult> = {
  path: "/hashicorp.consul.internal.operator.OperatorService/TransferLeader",
  request: { name: "Transfer", file },
  response: { name: "TransferResult", file },
};
