/**
 * The leader's work for one peering: it keeps a stream open, and deletes the imported records after
 * either cluster has ended the peering.
 */
import { messageOf } from "../../errors/index.ts";
import { GrpcError, type GrpcChannel } from "../../grpc/index.ts";
import {
  addressesToDial,
  dialsPeer,
  isActivePeering,
  isMarkedForDeletion,
  PEERING_STATE,
  type Command,
  type Peering,
} from "../../model/index.ts";
import { backoffMs, pause, RepeatLimit, runInBatches, type Gauge } from "../../platform/index.ts";
import { channelsToPeer, openStream } from "./dial-peer.ts";
import { keepOnly } from "./import-commands.ts";
import { PeerStream, type StreamStatus, type Transport } from "./peer-stream.ts";
import { gatewaysToDial, type PeeringServer } from "./peering-server.ts";
import { toTimestamp } from "./peering-writes.ts";

/**
 * The least number of attempts in one round of dialing. Only the peer's leader accepts the stream,
 * so a round tries all addresses, and a single address, such as that of a load balancer, this
 * often.
 */
const ROUND_MIN_ATTEMPTS = 3;
const BACKOFF = { firstMs: 250, maxMs: 8000 };
/** The time for which a stream must have lasted so that the backoff restarts. */
const STABLE_MS = 5000;

export class PeerLink implements Disposable {
  readonly #server: PeeringServer;
  readonly #status: StreamStatus = {
    isConnected: false,
    hasFailure: false,
    imported: [],
    exported: [],
  };
  readonly #log: RepeatLimit;
  #peering: Peering;
  #stream: PeerStream | undefined;
  #hasFailed = false;
  /** Describes the task that runs. */
  #task = "";
  #stopTask = new AbortController();

  constructor(server: PeeringServer, peering: Peering) {
    this.#server = server;
    this.#peering = peering;
    this.#log = new RepeatLimit(server.platform.clock);
  }

  /** Starts the task that the stored peering needs. */
  update(peering: Peering): void {
    this.#peering = peering;
    const isActive = isActivePeering(peering);
    const secret = this.#server.store.view().peerings.secrets(peering.ID)?.Stream?.ActiveSecretID;
    const dialed = dialsPeer(peering) && secret ? secret : undefined;
    const task = isActive ? `stream ${dialed}` : `delete ${peering.State}`;
    if (task === this.#task) return;
    this.#task = task;
    this.#stopTask.abort();
    this.#stopTask = new AbortController();
    const { signal } = this.#stopTask;
    if (!isActive) void this.#deleteImports(signal);
    else if (dialed !== undefined) void this.#dial(dialed, signal);
  }

  /** Starts a stream, and ends the former one. */
  start(transport: Transport): PeerStream {
    const former = this.#stream;
    former?.close("aborted", "another stream has replaced this one");
    const of = { peering: this.#peering, status: this.#status };
    const stream = new PeerStream(this.#server, of, transport, former);
    this.#stream = stream;
    if (!dialsPeer(this.#peering)) {
      void stream.ended.then((error) => error && stream === this.#stream && this.#report(error));
    }
    return stream;
  }

  withStatus(peering: Peering): Peering {
    const { isConnected, imported, exported, ...times } = this.#status;
    if (!isActivePeering(peering)) return peering;
    const failing = this.#hasFailed ? PEERING_STATE.failing : peering.State;
    const timeOf = (wallMs?: number) => (wallMs === undefined ? undefined : toTimestamp(wallMs));
    return {
      ...peering,
      State: isConnected ? PEERING_STATE.active : failing,
      StreamStatus: {
        ImportedServices: imported,
        ExportedServices: exported,
        LastHeartbeat: timeOf(times.lastHeartbeatMs),
        LastReceive: timeOf(times.lastReceiveMs),
        LastSend: timeOf(times.lastSendMs),
      },
    };
  }

  get gauges(): readonly Gauge[] {
    const { isConnected, hasFailure, exported } = this.#status;
    const labels = [
      ["peer_name", this.#peering.Name],
      ["peer_id", this.#peering.ID],
    ] as const;
    return [
      { name: "peering.healthy", value: isConnected && !hasFailure ? 1 : 0, labels },
      { name: "peering.exported_services", value: exported.length, labels },
    ];
  }

  [Symbol.dispose](): void {
    this.#stopTask.abort();
    // A Consul peer dials again at once after this status.
    this.#stream?.close("failedPrecondition", "this server is no longer the leader");
  }

  async #dial(StreamSecret: string, signal: AbortSignal): Promise<void> {
    const { platform, store } = this.#server;
    const { clock } = platform;
    this.#stream?.close("aborted", "the peering has a new secret");
    for (let failureCount = 1; !signal.aborted; failureCount += 1) {
      const known = [...gatewaysToDial(store.view()), ...addressesToDial(this.#peering)];
      const addresses = Array.from(
        { length: Math.max(known.length, ROUND_MIN_ATTEMPTS) },
        (_, at) => known[at % known.length] ?? "",
      );
      const { errors, connectedMs } = await this.#dialRound(addresses, StreamSecret, signal);
      if (signal.aborted) return;
      if (connectedMs >= STABLE_MS) failureCount = 1;
      const isOfFollower = (error: unknown): boolean =>
        error instanceof GrpcError && error.status === "failedPrecondition";
      const cause = errors.findLast((error) => !isOfFollower(error)) ?? errors.at(-1);
      if (cause !== undefined) this.#report(cause);
      await pause(clock, backoffMs(failureCount, BACKOFF), signal);
    }
  }

  /** Tries the addresses until one accepts the stream, and resolves when that stream has ended. */
  async #dialRound(
    addresses: readonly string[],
    StreamSecret: string,
    signal: AbortSignal,
  ): Promise<{ readonly errors: readonly unknown[]; readonly connectedMs: number }> {
    const { clock } = this.#server.platform;
    const errors: unknown[] = [];
    const onFailure = (_address: string, error: unknown): void => void errors.push(error);
    const channels = channelsToPeer(this.#server, this.#peering, addresses, { signal, onFailure });
    try {
      for await (const [, channel] of channels) {
        const startedAt = clock.now();
        const { error, hasConnected } = await this.#runStream(channel, StreamSecret, signal);
        errors.push(error);
        if (hasConnected) return { errors, connectedMs: clock.now() - startedAt };
      }
    } catch (error) {
      errors.push(error);
    }
    return { errors, connectedMs: 0 };
  }

  async #runStream(
    connected: GrpcChannel,
    StreamSecret: string,
    signal: AbortSignal,
  ): Promise<{ readonly error: unknown; readonly hasConnected: boolean }> {
    try {
      using channel = connected;
      signal.throwIfAborted();
      const open = { PeerID: this.#peering.PeerID, StreamSecret };
      const stream = openStream(this.#server, channel, open, (transport) => this.start(transport));
      const error = await stream.ended;
      return { error, hasConnected: stream.hasConnected || error === undefined };
    } catch (error) {
      return { error, hasConnected: false };
    }
  }

  #report(cause: unknown): void {
    this.#hasFailed = true;
    const repeats = this.#log.admit();
    const fields = { peer_name: this.#peering.Name, error: messageOf(cause), ...repeats };
    if (repeats !== undefined) this.#server.logger.warn("Peering is not connected", fields);
  }

  /**
   * Ends the stream, and deletes all records that were imported from the peer. A peering that the
   * peer has ended stays, so that operators see why its services have disappeared.
   */
  async #deleteImports(signal: AbortSignal): Promise<void> {
    const { platform, store, apply, logger } = this.#server;
    const { Name } = this.#peering;
    this.#stream?.terminate();
    await this.#stream?.ended;
    this.#hasFailed = false;
    Object.assign(this.#status, { imported: [], exported: [] });
    for (let failureCount = 1; !signal.aborted; failureCount += 1) {
      const view = store.view();
      const body = { Key: Name };
      const last: Command[] = [];
      if (view.peerings.trustBundle(Name)) last.push({ type: "TrustBundleDelete", body });
      if (isMarkedForDeletion(this.#peering)) last.push({ type: "PeeringDelete", body });
      try {
        for (const commands of [keepOnly(view, Name, []), ...last.map((command) => [command])]) {
          await runInBatches(platform.scheduler, commands, async (command) => {
            if (!signal.aborted) await apply(command);
          });
        }
        return;
      } catch (error) {
        const fields = { peer_name: Name, error: messageOf(error) };
        if (!signal.aborted) logger.warn("Cannot delete a peer's records; retrying", fields);
        await pause(platform.clock, backoffMs(failureCount), signal);
      }
    }
  }
}
