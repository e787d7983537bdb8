/**
 * Sends and collects the notices of instances that are about to stop
 * (model/reports/drain-notice.ts). They are Serf events, which Consul agents relay and ignore.
 */
import { messageOf, RollcallError } from "../../errors/index.ts";
import type { Serf } from "../../gossip/serf/index.ts";
import { FairBucket } from "../../limits/index.ts";
import { DRAIN_NOTICE_MS, DrainNotice, jsonDecoder, type NodeService } from "../../model/index.ts";
import { pause, type Clock, type Logger } from "../../platform/index.ts";

const EVENT_NAME = "rollcall:drain";
/** What remains of the 512 bytes of a Serf event, after its name and its other fields. */
const PAYLOAD_BYTES_MAX = 456;
/** Beyond this number of notices, the oldest one is dropped. */
const NOTICES_MAX = 1024;
/**
 * The notices that one agent may send. Each reaches all agents, and needs only `service:write`, so
 * any app could otherwise push the other events out of the gossip queues.
 */
const SEND_RATE = { perSecond: 10, burst: 64 } as const;

const decodeNotice = jsonDecoder(DrainNotice, { unknown: "ignore" });

interface DrainNoticesOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly nodeName: string;
  readonly pool: Pick<Serf, "fireEvent" | "subscribe">;
}

export class DrainNotices implements Disposable {
  readonly #options: DrainNoticesOptions;
  readonly #subscription: Disposable;
  readonly #sendLimit: FairBucket;
  /** The latest notice of each instance, oldest first. */
  readonly #received = new Map<string, { notice: DrainNotice; untilMs: number }>();
  #changed = new AbortController();
  #index = 1;

  constructor(options: DrainNoticesOptions) {
    this.#options = options;
    this.#sendLimit = new FairBucket(options.clock);
    this.#subscription = options.pool.subscribe((event) => {
      if (event.kind === "user" && event.name === EVENT_NAME) this.#receive(event.payload);
    });
  }

  /** A number that grows with each received notice. */
  get index(): number {
    return this.#index;
  }

  /** Returns the notices that still apply, including this agent's own. */
  list(): readonly DrainNotice[] {
    const nowMs = this.#options.clock.now();
    return [...this.#received.values()].flatMap(({ notice, untilMs }) =>
      untilMs > nowMs ? { ...notice, RemainingMs: Math.ceil(untilMs - nowMs) } : [],
    );
  }

  /**
   * Broadcasts the notice of a local instance.
   *
   * @throws {RollcallError} `request/rate-limited`, first for the service with the most notices, or
   *   `request/bad` if the names are too long for a gossip message
   */
  send({ ID, Service }: NodeService): void {
    if (!this.#sendLimit.take(SEND_RATE, { token: Service, source: ID })) {
      throw new RollcallError("request/rate-limited");
    }

    const { pool, nodeName } = this.#options;
    const notice = { Node: nodeName, ServiceID: ID, ServiceName: Service };
    const payload = Buffer.from(JSON.stringify(notice));
    if (payload.length > PAYLOAD_BYTES_MAX) {
      throw new RollcallError(
        "request/bad",
        `Cannot announce the drain of ${ID}: its ID, its service name and the node name exceed ${PAYLOAD_BYTES_MAX} bytes as JSON`,
      );
    }
    pool.fireEvent(EVENT_NAME, payload);
  }

  /** Resolves at the next notice, after `waitMs`, or when `signal` aborts. */
  waitForNotice(waitMs: number, signal: AbortSignal): Promise<void> {
    return pause(this.#options.clock, waitMs, AbortSignal.any([signal, this.#changed.signal]));
  }

  [Symbol.dispose](): void {
    this.#subscription[Symbol.dispose]();
  }

  #receive(payload: Uint8Array): void {
    const { clock, logger } = this.#options;
    let notice: DrainNotice;
    try {
      notice = decodeNotice(new TextDecoder().decode(payload));
    } catch (error) {
      logger.debug("Ignoring an invalid drain notice", { error: messageOf(error) });
      return;
    }

    const key = JSON.stringify([notice.Node, notice.ServiceID]);
    this.#received.delete(key);
    this.#received.set(key, { notice, untilMs: clock.now() + DRAIN_NOTICE_MS });
    for (const [oldest, { untilMs }] of this.#received) {
      if (untilMs > clock.now() && this.#received.size <= NOTICES_MAX) break;
      this.#received.delete(oldest);
    }

    this.#index += 1;
    this.#changed.abort();
    this.#changed = new AbortController();
  }
}
