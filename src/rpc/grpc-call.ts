/** Calls a gRPC method of a Consul server, on a connection of its own to port 8300. */
import type { Duplex } from "node:stream";
import { refused } from "../errors/index.ts";
import { encode, GrpcClient, GrpcError, type Encodable, type GrpcMethod } from "../grpc/index.ts";
import { readThrough, type Clock } from "../platform/index.ts";
import { errorOfText, notSent, unknownOutcome } from "./call-failure.ts";
import { CONNECTION_TYPE, prefaceOf, TOKEN_METADATA } from "./connection-dispatcher.ts";

export interface GrpcCallOptions {
  readonly clock: Clock;
  /** Connects to the server, within a timeout. */
  readonly dial: () => Promise<Duplex>;
  readonly signal: AbortSignal | undefined;
}

const responseMaxBytes = 64 * 1024;

/** @throws {RollcallError} the server's error; `CallFailure` if there is no reply; the signal's reason */
export async function callGrpc<Request>(
  { clock, dial, signal }: GrpcCallOptions,
  { path, request: type }: GrpcMethod<Request, unknown>,
  request: Encodable<Request>,
  token: string,
): Promise<void> {
  if (/[^ -~]/.test(token)) throw errorOfText("ACL not found");
  const stream = await dial().catch((error: unknown) => Promise.reject(notSent(error)));
  stream.write(prefaceOf(stream, CONNECTION_TYPE.grpc));
  using client = await GrpcClient.open(
    readThrough(stream, () => true),
    clock,
  );
  const call = { authority: "consul", path, message: encode(type, request), responseMaxBytes };
  try {
    await client.unary({ ...call, metadata: { [TOKEN_METADATA]: token }, signal });
  } catch (error) {
    if (!(error instanceof GrpcError)) throw error;
    if (error.description === "connection closed") {
      throw refused("The request reached a server that does not support it, such as Consul 1.8");
    }
    throw error.status === "unavailable" ? unknownOutcome(error) : errorOfText(error.description);
  }
}
