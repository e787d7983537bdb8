/**
 * Calls of agents without a certificate. Their connections use TLS without a client certificate
 * (first byte 7), and servers accept only `AutoEncrypt.Sign` and `AutoConfig.InitialConfiguration`
 * there.
 */
import type { Duplex } from "node:stream";
import { messageOf, RollcallError } from "../../errors/index.ts";
import type { MemoryBudget } from "../../limits/index.ts";
import { MsgpackWriter } from "../../encoding/msgpack/index.ts";
import { deadlineSignal, ioTimeout, type Clock, type Scheduler } from "../../platform/index.ts";
import { ConnectionStream, type StreamEvents } from "../byte-stream.ts";
import { ClientStream } from "./client-stream.ts";
import { IncompleteReplies } from "./incomplete-replies.ts";
import { decodeReply, type Encoding } from "../methods/method.ts";
import type { NewClientMethod } from "../methods/new-client.ts";
import { METHODS, type RemoteMethods } from "../methods/table.ts";
import { writeRpcRequestHeader } from "../wire/index.ts";

/**
 * The time limit of a call. It includes connecting, and the time for which a server waits for its
 * leader.
 */
const TIMEOUT_MS = 30_000;

export interface NewClientCallOptions {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly memory: MemoryBudget;
  /** Opens a connection without client certificate, after its first byte. */
  readonly dial: (signal: AbortSignal) => Promise<Duplex>;
  readonly signal: AbortSignal;
}

/**
 * Calls a method on a connection of its own, without a client certificate.
 *
 * @throws {RollcallError} with Consul's texts, or the signal's reason
 */
export async function callAsNewClient<M extends NewClientMethod>(
  { clock, scheduler, memory, dial, signal }: NewClientCallOptions,
  method: M,
  args: RemoteMethods[M]["args"],
): Promise<RemoteMethods[M]["reply"]> {
  using deadline = deadlineSignal(clock, TIMEOUT_MS, { signal, timeoutError: ioTimeout });
  let connection: Duplex | undefined;
  try {
    connection = await dial(deadline.signal);
    const context = { clock, scheduler, memory, signal: deadline.signal };
    return await callOn(connection, context, method, args);
  } catch (error) {
    signal.throwIfAborted();
    if (!(error instanceof RollcallError)) throw error;
    throw new RollcallError(error.code, newClientErrorText(error), { cause: error });
  } finally {
    connection?.destroy();
  }
}

function callOn<M extends NewClientMethod>(
  connection: Duplex,
  { signal, ...parts }: Omit<NewClientCallOptions, "dial">,
  method: M,
  args: RemoteMethods[M]["args"],
): Promise<RemoteMethods[M]["reply"]> {
  const encoding = METHODS[method] as Encoding<typeof args, RemoteMethods[M]["reply"]>;
  const session = {
    open: (events: StreamEvents) => new ConnectionStream(connection, events),
  };
  const stream = new ClientStream(session, new IncompleteReplies(parts), () => {});
  const writer = new MsgpackWriter();
  writeRpcRequestHeader(writer, { Seq: 1n, ServiceMethod: method });
  encoding.args.codec.write(writer, encoding.args.toWire(args, ""));
  return stream.call(1n, writer.finish(), signal, (from) => decodeReply(encoding, from, args));
}

/**
 * Returns Consul's text for a failed call. As in Consul, the TLS handshake counts as a part of the
 * call, not of the connection.
 */
export function newClientErrorText(error: unknown): string {
  const text = messageOf(error).replace(/^rpc error making call: /, "");
  const isUnconnected = /^(?:dial|lookup) /.test(text);
  return `rpcinsecure: error ${isUnconnected ? "establishing connection" : "making call"}: ${text}`;
}
