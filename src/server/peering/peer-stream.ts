/**
 * One stream between the leaders of two clusters (Consul: agent/grpc-external/services/peerstream).
 * After its first message, both sides are equal: each subscribes to the resources of the other,
 * imports and acknowledges them, and sends heartbeats.
 */
import { messageOf, refused } from "../../errors/index.ts";
import { decode, encode, GrpcError, type Encodable } from "../../grpc/index.ts";
import { LIMITS, type Account } from "../../limits/index.ts";
import { dialsPeer, isActivePeering, type Peering } from "../../model/index.ts";
import { every, runInBatches, SerialQueue, type LogFields } from "../../platform/index.ts";
import { Exporter, type Update } from "./exporter.ts";
import { importCommands } from "./import-commands.ts";
import {
  STREAM_RESOURCES,
  type Request,
  type Response,
  type StreamMessage,
} from "./peer-stream-proto.ts";
import type { PeeringServer } from "./peering-server.ts";
import { RESOURCE_TYPE, TEXT_LIST } from "./resources.ts";

const HEARTBEAT_MS = 15_000;
/** The stream ends after this many heartbeats of this side without any message of the peer. */
const SILENT_HEARTBEATS = 3;
/**
 * The number of heartbeats after a failed import at which the stream is ended. The next stream
 * receives all resources again.
 */
const RESYNC_HEARTBEATS = 4;
/** The time for which changes are collected, so that they are sent together. */
const EXPORT_DELAY_MS = 20;
/** The exporter waits while the peer has not acknowledged this much. */
const WINDOW_BYTES = 256 * 1024;
/** The memory of a message, besides its bytes. */
const MESSAGE_BYTES = 512;
/** The time that the peer gets to read the last message of a deleted peering. */
const TERMINATE_WITHIN_MS = 3000;
const UPSERT = 1;
/** The status code `INTERNAL` of gRPC. */
const INTERNAL = 13;
const TYPES: readonly string[] = Object.values(RESOURCE_TYPE);

export interface Transport {
  send(message: Uint8Array): void;
  /** Tells the peer that no further message follows, if the role allows it. */
  finish(): void;
  close(error: GrpcError | undefined): void;
}

/** The state of a peering's streams. Times are milliseconds since 1970. */
export interface StreamStatus {
  /** Whether the current stream has received a message. */
  isConnected: boolean;
  /** Whether the stream has failed to import or to export a resource. */
  hasFailure: boolean;
  imported: readonly string[];
  exported: readonly string[];
  lastHeartbeatMs?: number;
  lastReceiveMs?: number;
  lastSendMs?: number;
}

export class PeerStream {
  /**
   * Resolves after the end of the stream and of its last import, with its error; undefined if a
   * cluster has deleted the peering.
   */
  readonly ended: Promise<GrpcError | undefined>;
  /** Whether the peer has sent a message. */
  hasConnected = false;
  readonly #server: PeeringServer;
  readonly #peering: Peering;
  readonly #status: StreamStatus;
  readonly #transport: Transport;
  readonly #timers: Disposable[] = [];
  readonly #exporter: Exporter;
  readonly #memory: Account;
  /** The sizes of the responses that the peer has not acknowledged, by nonce. */
  readonly #unacknowledged = new Map<string, number>();
  #unacknowledgedBytes = 0;
  #nonce = 0;
  #exportTimer: Disposable | undefined;
  /** The latest response for each resource, in the order of arrival. */
  readonly #received = new Map<string, Response>();
  /** The writes of imported records. They start after the former stream has ended. */
  readonly #imports = new SerialQueue();
  #isImportScheduled = false;
  #silentHeartbeats = 0;
  #heartbeatsUntilResync = Infinity;
  #state: "open" | "terminating" | "ended" = "open";
  #resolve: (error: GrpcError | undefined) => void = () => {};

  /**
   * Starts to exchange resources with a peer over a transport.
   *
   * @param former the stream that this one replaces, which must have been closed
   */
  constructor(
    server: PeeringServer,
    { peering, status }: { readonly peering: Peering; readonly status: StreamStatus },
    transport: Transport,
    former: PeerStream | undefined,
  ) {
    const { platform, store, config, memory } = server;
    this.#server = server;
    this.#peering = peering;
    this.#status = status;
    this.#transport = transport;
    const formerEnded = former?.ended;
    void this.#imports.run(() => formerEnded);
    this.ended = new Promise((resolve) => (this.#resolve = resolve));
    const names = { peer: peering.Name, datacenter: config.datacenter };
    this.#exporter = new Exporter(store, names, () => this.#scheduleExport(EXPORT_DELAY_MS));
    this.#memory = memory.open("requests", `peer ${peering.Name}`, ({ message }) =>
      this.close("resourceExhausted", message),
    );
    this.#timers.push(every(platform.clock, HEARTBEAT_MS, () => this.#heartbeat()));
    status.hasFailure = false;
    for (const Type of TYPES) {
      if (Type === RESOURCE_TYPE.addresses && !dialsPeer(peering)) continue;
      this.#send({ Request: { Type, PeerID: peering.PeerID } });
    }
  }

  receive(bytes: Uint8Array): void {
    if (this.#state !== "open") return;
    const { clock } = this.#server.platform;
    this.#silentHeartbeats = 0;
    let message: StreamMessage;
    try {
      message = decode(STREAM_RESOURCES.request, bytes);
    } catch (error) {
      return this.close("invalidArgument", messageOf(error));
    }
    if (message.Terminated) return this.#receiveTermination();
    if (!this.#status.isConnected) this.#server.logger.info("Peering connected", this.#fields());
    this.#status.isConnected = this.hasConnected = true;
    if (message.Request) return this.#receiveRequest(message.Request);
    this.#status.lastReceiveMs = clock.wallMs();
    if (message.Heartbeat) this.#status.lastHeartbeatMs = clock.wallMs();
    if (message.Response) this.#receiveResponse(message.Response);
  }

  /** Tells the peer that this cluster has deleted the peering. */
  terminate(): void {
    if (this.#state !== "open") return;
    this.#send({ Terminated: {} });
    this.#finish();
  }

  close(status: GrpcError["status"], description: string): void {
    this.closed(new GrpcError(status, description));
  }

  /** Ends the stream, also after the transport has ended. */
  closed(cause: GrpcError | undefined): void {
    if (this.#state === "ended") return;
    const error = this.#state === "open" ? cause : undefined;
    this.#state = "ended";
    this.#status.isConnected = false;
    this.#exportTimer?.[Symbol.dispose]();
    this.#exporter[Symbol.dispose]();
    this.#memory[Symbol.dispose]();
    for (const timer of this.#timers) timer[Symbol.dispose]();
    this.#transport.close(error);
    void this.#imports.idle.then(() => this.#resolve(error));
  }

  /**
   * Ends the sending side, and waits for the peer to end the stream. If the stream were closed at
   * once, a send of the peer could fail, and the peer would miss the last message.
   */
  #finish(): void {
    const { clock } = this.#server.platform;
    this.#state = "terminating";
    this.#transport.finish();
    this.#timers.push(clock.after(TERMINATE_WITHIN_MS, () => this.closed(undefined)));
  }

  #receiveTermination(): void {
    const { apply, logger } = this.#server;
    logger.info("The peer has deleted the peering", this.#fields());
    const body = { Key: this.#peering.ID };
    this.#imports
      .run(() => apply({ type: "PeeringTerminate", body }))
      .catch((error: unknown) => logger.error("Cannot terminate the peering", this.#fields(error)));
    this.#finish();
    if (!dialsPeer(this.#peering)) this.closed(undefined);
  }

  #heartbeat(): void {
    this.#silentHeartbeats += 1;
    this.#heartbeatsUntilResync -= 1;
    if (this.#silentHeartbeats > SILENT_HEARTBEATS) this.close("unavailable", "heartbeat timeout");
    else if (this.#heartbeatsUntilResync <= 0) this.close("aborted", "an import has failed");
    else this.#send({ Heartbeat: {} });
  }

  #receiveRequest({ Type, Nonce, Error: failure }: Request): void {
    if (!TYPES.includes(Type)) {
      return this.close("invalidArgument", `subscription request to unknown resource URL: ${Type}`);
    }
    if (Nonce === "") this.#exporter.subscribe(Type);
    const sizeBytes = this.#unacknowledged.get(Nonce);
    if (failure !== null && sizeBytes !== undefined) {
      this.#fail("The peer cannot import a resource", failure.Message);
    }
    this.#unacknowledged.delete(Nonce);
    this.#unacknowledgedBytes -= sizeBytes ?? 0;
    this.#scheduleExport(0);
  }

  #scheduleExport(delayMs: number): void {
    if (this.#state !== "open") return;
    this.#exportTimer ??= this.#server.platform.clock.after(delayMs, () => {
      this.#exportTimer = undefined;
      try {
        this.#export();
      } catch (error) {
        this.close("internal", `cannot compute the exported services: ${messageOf(error)}`);
      }
    });
  }

  #export(): void {
    const { scheduler } = this.#server.platform;
    while (this.#state === "open" && this.#unacknowledgedBytes < WINDOW_BYTES) {
      const update = this.#exporter.next();
      this.#status.exported = this.#exporter.names;
      if (update === undefined) return;
      if (update !== "unchanged") this.#sendUpdate(update);
      if (!scheduler.mayStart("normal")) return this.#scheduleExport(0);
    }
  }

  #sendUpdate({ type: Type, id: ID, bytes: Value }: Update): void {
    const sizeBytes = Value.length + ID.length + MESSAGE_BYTES;
    // The peer would end the stream, and so receive no other service either.
    if (sizeBytes > LIMITS.peering_message_size.value) {
      return this.#fail("A service has too many instances to export", ID);
    }
    this.#nonce += 1;
    const Nonce = this.#nonce.toString(16).padStart(8, "0");
    this.#unacknowledged.set(Nonce, sizeBytes);
    this.#unacknowledgedBytes += sizeBytes;
    this.#status.lastSendMs = this.#server.platform.clock.wallMs();
    this.#send({ Response: { Nonce, Type, ID, Resource: { Type, Value }, Operation: UPSERT } });
  }

  #receiveResponse(response: Response): void {
    const key = `${response.Type} ${response.ID}`;
    const replaced = this.#received.get(key);
    if (replaced !== undefined) this.#acknowledge(replaced, undefined);
    this.#received.delete(key);
    this.#received.set(key, response);
    if (!this.#memory.grow(sizeOf(response))) {
      return this.close("resourceExhausted", this.#memory.exceeded().message);
    }
    if (this.#isImportScheduled) return;
    this.#isImportScheduled = true;
    void this.#imports.run(() => this.#importAll());
  }

  async #importAll(): Promise<void> {
    const { scheduler } = this.#server.platform;
    // The loop also visits the responses that arrive meanwhile, because they are added to the same
    // map.
    for (const [key, response] of this.#received) {
      this.#received.delete(key);
      await scheduler.yield("bulk", "peering");
      let failure: string | undefined;
      try {
        await this.#import(response);
      } catch (error) {
        failure = messageOf(error);
      }
      if (this.#state !== "open") return;
      this.#acknowledge(response, failure);
      if (failure === undefined) continue;
      this.#fail("Cannot import a resource from the peer", `${response.ID}: ${failure}`);
      this.#heartbeatsUntilResync = Math.min(this.#heartbeatsUntilResync, RESYNC_HEARTBEATS);
    }
    this.#isImportScheduled = false;
  }

  async #import({ Type: type, ID: id, Resource, Operation }: Response): Promise<void> {
    const { store, apply, platform } = this.#server;
    const peering = store.view().peerings.byId(this.#peering.ID);
    if (this.#state !== "open" || peering === undefined || !isActivePeering(peering)) return;
    if (Operation !== UPSERT || Resource?.Type !== type) throw refused("unsupported operation");
    const bytes = Resource.Value;
    const commands = importCommands(store.view(), peering, { type, id, bytes });
    // One refused command must not prevent the others, which can report failed instances.
    const errors: unknown[] = [];
    await runInBatches(platform.scheduler, commands, async (command) => {
      if (this.#state === "open") await apply(command).catch((error) => void errors.push(error));
    });
    if (errors.length > 0) throw errors[0];
    if (type === RESOURCE_TYPE.names) this.#status.imported = TEXT_LIST.decode(bytes).Items;
  }

  #acknowledge(response: Response, failure: string | undefined): void {
    const { Type, Nonce } = response;
    this.#memory.shrink(sizeOf(response));
    const Error = failure === undefined ? null : { Code: INTERNAL, Message: failure };
    this.#send({ Request: { Type, Nonce, Error } });
  }

  #send(message: Encodable<StreamMessage>): void {
    if (this.#state === "open") this.#transport.send(encode(STREAM_RESOURCES.request, message));
  }

  /** Logs only the first failure of a stream. */
  #fail(message: string, error: string): void {
    if (!this.#status.hasFailure) this.#server.logger.error(message, this.#fields(error));
    this.#status.hasFailure = true;
  }

  #fields(error?: unknown): LogFields {
    const peer = { peer_name: this.#peering.Name };
    return error === undefined ? peer : { ...peer, error: messageOf(error) };
  }
}

const sizeOf = ({ Type, ID, Nonce, Resource }: Response): number =>
  MESSAGE_BYTES + Type.length + ID.length + Nonce.length + (Resource?.Value.length ?? 0);
