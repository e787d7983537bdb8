/**
 * The leader's duty for peerings: it has a link for each stored one, and accepts the streams of the
 * peers that dial.
 */
import { messageOf } from "../../errors/index.ts";
import {
  decode,
  encode,
  GrpcError,
  toFrames,
  type Call,
  type CallHandler,
} from "../../grpc/index.ts";
import { LIMITS } from "../../limits/index.ts";
import { dialsPeer, isActivePeering, PEERING_STATE, type Peering } from "../../model/index.ts";
import type { Gauge } from "../../platform/index.ts";
import { PeerLink } from "./peer-link.ts";
import { STREAM_RESOURCES, type Open } from "./peer-stream-proto.ts";
import type { PeerStream } from "./peer-stream.ts";
import type { PeeringServer } from "./peering-server.ts";
import { isSecret, write } from "./peering-writes.ts";

export class PeeringDuty implements Disposable {
  readonly #server: PeeringServer;
  /** The link of each peering, by the ID of the peering. */
  readonly #links = new Map<string, PeerLink>();

  constructor(server: PeeringServer) {
    this.#server = server;
  }

  /**
   * Starts a link for each new peering, and ends those of deleted ones. Call it at the start, and
   * after each change of a peering.
   */
  update(): void {
    const { peerings } = this.#server.store.view();
    for (const [id, link] of this.#links) {
      if (peerings.byId(id) !== undefined) continue;
      link[Symbol.dispose]();
      this.#links.delete(id);
    }
    for (const peering of peerings.all()) this.#linkOf(peering);
  }

  withStatus(peering: Peering): Peering {
    return this.#links.get(peering.ID)?.withStatus(peering) ?? peering;
  }

  get gauges(): readonly Gauge[] {
    return [...this.#links.values()].flatMap((link) => link.gauges);
  }

  /**
   * Starts the stream of a call with this first message.
   *
   * @throws {GrpcError} if the caller is not a peer
   */
  accept(call: Call, { PeerID, StreamSecret: Secret, Remote }: Open): PeerStream {
    const { peerings } = this.#server.store.view();
    const peering = peerings.byId(PeerID);
    if (peering === undefined || dialsPeer(peering)) {
      throw new GrpcError("invalidArgument", `initial subscription for unknown PeerID: ${PeerID}`);
    }
    if (!isActivePeering(peering)) {
      const termination = encode(STREAM_RESOURCES.response, { Terminated: {} });
      if (peering.State !== PEERING_STATE.terminated) call.send(toFrames([termination]));
      throw new GrpcError("aborted", `peering is marked as deleted: ${PeerID}`);
    }
    const { ActiveSecretID, PendingSecretID } = peerings.secrets(PeerID)?.Stream ?? {};
    const isPending = isSecret(PendingSecretID, Secret);
    if (!isPending && !isSecret(ActiveSecretID, Secret)) {
      throw new GrpcError("permissionDenied", "invalid peering stream secret");
    }
    call.accept(LIMITS.peering_message_size.value);
    const stream = this.#linkOf(peering).start({
      send: (message) => call.send(toFrames([message])),
      finish: () => {},
      close: (error) => call.end(error?.status ?? "ok", error?.description ?? ""),
    });
    if (isPending) {
      const remote = Remote ? { ...Remote, Locality: Remote.Locality ?? undefined } : undefined;
      const next = { ...peering, State: PEERING_STATE.undefined, Remote: remote };
      write(this.#server, next, { PromotePending: { Secret } }).catch((error: unknown) =>
        stream.close("internal", `failed to persist peering: ${messageOf(error)}`),
      );
    }
    return stream;
  }

  [Symbol.dispose](): void {
    for (const link of this.#links.values()) link[Symbol.dispose]();
  }

  #linkOf(peering: Peering): PeerLink {
    const link = this.#links.get(peering.ID) ?? new PeerLink(this.#server, peering);
    this.#links.set(peering.ID, link);
    link.update(peering);
    return link;
  }
}

/**
 * Handles a call of `StreamResources`.
 *
 * @param dutyOf returns undefined unless this server leads, and has peerings
 */
export function handleStream(call: Call, dutyOf: () => PeeringDuty | undefined): CallHandler {
  let stream: PeerStream | undefined;
  const open = (bytes: Uint8Array): PeerStream => {
    const { Open } = decode(STREAM_RESOURCES.request, bytes);
    if (!Open) throw new GrpcError("invalidArgument", "the first message must open the stream");
    const duty = dutyOf();
    if (duty !== undefined) return duty.accept(call, Open);
    throw new GrpcError("failedPrecondition", "this server is not the leader, or has no peerings");
  };
  const end = (): void => {
    if (stream === undefined) call.end("invalidArgument", "no request");
    else stream.close("unavailable", "the peer has closed the stream");
  };
  return {
    receive: (bytes) => {
      if (stream !== undefined) return stream.receive(bytes);
      try {
        stream = open(bytes);
      } catch (error) {
        if (!(error instanceof GrpcError)) throw error;
        call.end(error.status, error.description);
      }
    },
    ended: end,
    closed: end,
  };
}
