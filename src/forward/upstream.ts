/**
 * The local port of one upstream. Apps connect to it, and it passes each connection on to an
 * instance. Nothing is retried after the first byte, and open connections stay when their instance
 * leaves the list, unless it has lost the selected tag.
 */
import type { Duplex } from "node:stream";
import type { Api } from "../api/index.ts";
import { messageOf } from "../errors/index.ts";
import {
  deadlineSignal,
  hostPort,
  RepeatLimit,
  resetConnection,
  waitAtMost,
  type Logger,
  type Platform,
  type StreamListener,
  type TlsOptions,
} from "../platform/index.ts";
import { Balancer, type Connection } from "./balancer.ts";
import type { ConnectionSlots } from "./connection-slots.ts";
import type { DrainingInstances } from "./draining-instances.ts";
import { FIRST_ANSWER_MS, followInstances } from "./follow-instances.ts";
import { InstanceConnections } from "./instance-connections.ts";
import type { InstanceList } from "./instance-reader.ts";
import type { Instance } from "./instance.ts";
import { relay } from "./relay.ts";
import type { StateFile } from "./saved-instances.ts";
import type { Traffic } from "./traffic.ts";
import { labelOf, type UpstreamSettings } from "./upstream-settings.ts";

/** How often a message is logged in a minute, for different instances or errors. */
const LINES_PER_MINUTE = 10;

export interface UpstreamOptions {
  readonly platform: Platform;
  readonly logger: Logger;
  readonly traffic: Traffic;
  readonly slots: ConnectionSlots;
  readonly api: Api;
  readonly settings: UpstreamSettings;
  readonly draining?: DrainingInstances;
  /** The file for the latest instances. Without it, nothing is saved. */
  readonly file?: StateFile | undefined;
  /**
   * Returns the TLS settings for an instance. With this option, the instances are the service's
   * sidecars in the mesh, and an attempt succeeds only with its TLS handshake.
   */
  readonly meshTls?: (instance: Instance) => TlsOptions;
}

/** Disposing an upstream closes its port and its connections. */
export class Upstream implements AsyncDisposable {
  readonly #options: UpstreamOptions;
  readonly #balancer: Balancer<Instance>;
  readonly #repeats: RepeatLimit;
  /** The number of lines with each message since `sinceMs`, which is at most a minute ago. */
  readonly #lineCounts = new Map<string, { readonly sinceMs: number; count: number }>();
  readonly #connections = new InstanceConnections((instance) =>
    this.#log("warn", "An instance has lost its tag; closing its connections", { instance }),
  );
  readonly #stopped = new AbortController();
  readonly #clients = new Set<Duplex>();
  /** Called at the first list. */
  readonly #waiting = new Set<() => void>();
  #list: InstanceList | undefined;
  #listener: StreamListener | undefined;
  #following: Promise<void> | undefined;
  #onIdle = (): void => {};

  private constructor(options: UpstreamOptions) {
    const { platform, settings, meshTls, draining } = options;
    const { clock, random, network } = platform;
    this.#options = options;
    this.#repeats = new RepeatLimit(clock);
    this.#balancer = new Balancer({
      clock,
      random,
      timeoutMs: settings.connectTimeoutMs,
      dial: async (instance, signal) => {
        const dialOptions = meshTls ? { signal, tls: meshTls(instance) } : { signal };
        return this.#connections.track(instance, network.connect(instance.address, dialOptions));
      },
      drainEndOf: (instance) => draining?.drainEndOf(instance) ?? 0,
      onFailure: ({ address }, error) =>
        this.#log("warn", "Cannot connect to an instance; preferring the others", {
          instance: hostPort(address),
          error,
        }),
    });
  }

  /**
   * Opens the local port. Its connections wait until `start` has found instances.
   *
   * @throws {RollcallError} `net/bind`
   */
  static async listen(options: UpstreamOptions): Promise<Upstream> {
    const upstream = new Upstream(options);
    const accept = (client: Duplex): void => void upstream.#serve(client);
    upstream.#listener = await options.platform.network.listen(options.settings.listen, accept);
    return upstream;
  }

  /** Starts to follow the instances. */
  start(): void {
    const { file, meshTls } = this.#options;
    const onList = (list: InstanceList): void => {
      this.#list = list;
      this.#balancer.replace(list.instances);
      for (const wake of this.#waiting) wake();
    };
    const own = { file, isMesh: meshTls !== undefined, onList, connections: this.#connections };
    this.#following = followInstances({ ...this.#options, ...own }, this.#stopped.signal);
  }

  /** Returns the first list, or undefined if neither the agent nor the file has one in time. */
  async readFirstList(signal: AbortSignal): Promise<InstanceList | undefined> {
    using deadline = deadlineSignal(this.#options.platform.clock, FIRST_ANSWER_MS + 500, {
      signal,
    });
    await this.#waitForList(deadline.signal);
    return this.#list;
  }

  /** Closes the port, and waits for the open connections to end, but not longer than `maxMs`. */
  async drain(maxMs: number): Promise<void> {
    this.#listener?.stopAccepting();
    if (this.#clients.size === 0) return;
    const idle = new Promise<void>((resolve) => (this.#onIdle = resolve));
    await waitAtMost(this.#options.platform.clock, maxMs, idle);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stopped.abort();
    for (const client of this.#clients) resetConnection(client);
    await this.#listener?.[Symbol.asyncDispose]();
    // The last list may still be on its way to the disk, which can hang.
    const { clock } = this.#options.platform;
    await waitAtMost(clock, FIRST_ANSWER_MS, this.#following ?? Promise.resolve());
  }

  async #serve(client: Duplex): Promise<void> {
    const { platform, slots, traffic, meshTls } = this.#options;
    if (!slots.take()) {
      resetConnection(client);
      return;
    }
    // A caller can end its side and still wait for the response. Sidecars close both directions.
    client.allowHalfOpen = meshTls === undefined;
    this.#clients.add(client);

    const connection = await this.#connect(client);
    if (connection === undefined) {
      resetConnection(client);
    } else {
      const { stream, release } = connection;
      if (client.allowHalfOpen) stream.allowHalfOpen = true;
      // The caller's next connection can arrive before this one is closed on both sides. If this
      // one still counted, short connections would alternate between instances of any weight.
      client.on("end", release);
      stream.on("end", release);
      watchForSilentClose(client, connection);
      await relay(client, stream, traffic, platform.clock);
      release();
    }

    slots.release();
    this.#clients.delete(client);
    if (this.#clients.size === 0) this.#onIdle();
  }

  /** Returns undefined if no instance accepts the connection, or if the caller has closed it. */
  async #connect(client: Duplex): Promise<Connection | undefined> {
    const { platform, settings } = this.#options;
    const timeoutMs = settings.connectTimeoutMs;
    using deadline = deadlineSignal(platform.clock, timeoutMs, {
      timeoutError: () => new Error(`no instance accepted the connection within ${timeoutMs} ms`),
    });
    const { signal } = deadline;
    const abort = (): void => deadline.abort();
    client.on("close", abort);

    try {
      if (this.#list === undefined) await this.#waitForList(signal);
      // The lack of instances is logged when it begins, not for each connection.
      return this.#balancer.isEmpty ? undefined : await this.#balancer.connect(signal);
    } catch (error) {
      if (!client.destroyed) {
        this.#log("error", "Cannot connect to any instance", { error: messageOf(error) });
      }
      return undefined;
    } finally {
      client.off("close", abort);
    }
  }

  /** Resolves at the first list, or when `signal` aborts. */
  #waitForList(signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      if (this.#list !== undefined || signal.aborted) return resolve();
      const wake = (): void => {
        this.#waiting.delete(wake);
        resolve();
      };
      this.#waiting.add(wake);
      signal.addEventListener("abort", wake);
    });
  }

  /** Logs a failure, and an equal one at most once a minute. */
  #log(level: "warn" | "error", message: string, fields: Readonly<Record<string, string>>): void {
    const { logger, settings, platform } = this.#options;
    const nowMs = platform.clock.now();
    let lines = this.#lineCounts.get(message);
    if (lines === undefined || nowMs - lines.sinceMs >= 60_000) {
      this.#lineCounts.set(message, (lines = { sinceMs: nowMs, count: 0 }));
    }
    if (lines.count === LINES_PER_MINUTE) return;

    const admitted = this.#repeats.admit(message, ...Object.values(fields));
    if (admitted === undefined) return;
    lines.count += 1;
    logger[level](message, { upstream: labelOf(settings), ...fields, ...admitted });
  }
}

/** Tells the balancer if the first event of a connection is that its instance closes it. */
function watchForSilentClose(client: Duplex, { stream, reportSilentClose }: Connection): void {
  const stop = (): void => void stream.off("end", report).off("close", report);
  const report = (): void => {
    stop();
    if (!client.readableEnded && !client.destroyed) reportSilentClose();
  };
  stream.once("data", stop).on("end", report).on("close", report);
}
