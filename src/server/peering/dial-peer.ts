/** Connects to a server of a peer, and opens the stream of a peering as its dialer. */
import { spiffeUri } from "../../mesh/csr/index.ts";
import { RollcallError } from "../../errors/index.ts";
import { encode, GrpcChannel, GrpcError } from "../../grpc/index.ts";
import { LIMITS } from "../../limits/index.ts";
import type { Peering } from "../../model/index.ts";
import { connectInTurn, deadlineSignal, ioTimeout } from "../../platform/index.ts";
import { STREAM_RESOURCES } from "./peer-stream-proto.ts";
import type { PeerStream, Transport } from "./peer-stream.ts";
import { ownRemote, type PeeringServer } from "./peering-server.ts";
import { parseAddress } from "./peering-token.ts";

const CONNECT_TIMEOUT_MS = 3000;

/**
 * Yields a channel to one address of a peer after the other, with that address. The caller must
 * dispose each channel.
 *
 * @throws the signal's reason
 */
export function channelsToPeer(
  server: PeeringServer,
  peering: Peering,
  addresses: readonly string[],
  options: {
    readonly signal: AbortSignal;
    readonly onFailure: (address: string, error: unknown) => void;
  },
): AsyncIterable<readonly [string, GrpcChannel]> {
  return connectInTurn(
    addresses,
    (address, lost) => connectToPeer(server, peering, address, lost),
    {
      ...options,
      clock: server.platform.clock,
      discard: (channel) => channel[Symbol.dispose](),
    },
  );
}

/**
 * Accepts only a certificate of the peer's mesh with the identity of its servers.
 *
 * @throws {RollcallError} `net/dial`, or the signal's reason
 */
async function connectToPeer(
  { platform: { clock, network }, memory }: PeeringServer,
  { Name, PeerServerName: serverName, PeerCAPems }: Peering,
  address: string,
  signal: AbortSignal,
): Promise<GrpcChannel> {
  if (PeerCAPems.length === 0 || serverName === "") {
    throw new RollcallError("net/dial", "the peering has no TLS: establish it with a new token");
  }
  const [, datacenter = "", trustDomain = ""] =
    /^server\.([^.]+)\.peering\.(.+)$/.exec(serverName) ?? [];
  const uri = spiffeUri({ kind: "server", trustDomain, datacenter });
  const tls = { serverName, uri, context: { ca: PeerCAPems.join("\n") }, alpn: ["h2"] };
  using deadline = deadlineSignal(clock, CONNECT_TIMEOUT_MS, { signal, timeoutError: ioTimeout });
  const socket = await network.connect(parseAddress(address), { signal: deadline.signal, tls });
  const unsent = memory.open("replies", `peer ${Name}`, () => void socket.destroy());
  socket.once("close", () => unsent[Symbol.dispose]());
  return new GrpcChannel(socket, {
    clock,
    authority: serverName,
    messageMaxBytes: LIMITS.peering_message_size.value,
    countUnsent: (moreBytes) => {
      if (!socket.destroyed && !unsent.resize(unsent.sizeBytes + moreBytes)) socket.destroy();
    },
  });
}

/**
 * Takes ownership of the channel.
 *
 * @throws {GrpcError} if it is closed
 */
export function openStream(
  server: PeeringServer,
  channel: GrpcChannel,
  open: Readonly<Record<"PeerID" | "StreamSecret", string>>,
  createStream: (transport: Transport) => PeerStream,
): PeerStream {
  const call = channel.start(STREAM_RESOURCES, {
    receive: (message) => stream.receive(message),
    closed: (error) => stream.closed(error ?? new GrpcError("unavailable", "the stream has ended")),
  });
  call.send(encode(STREAM_RESOURCES.request, { Open: { ...open, Remote: ownRemote(server) } }));
  const stream = createStream({ ...call, close: () => channel[Symbol.dispose]() });
  return stream;
}
