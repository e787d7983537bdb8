/** Sends lines of metrics over UDP (StatsD, DogStatsD) or TCP (statsite), in batches. */
import type { Duplex } from "node:stream";
import { messageOf } from "../../errors/index.ts";
import type { DatagramSocket, IpAddress, Logger, Platform } from "../../platform/index.ts";

/** Maximum time that a line waits to be sent together with others. */
const FLUSH_AFTER_MS = 100;
/** Delay before connecting again to an unreachable receiver. */
const RETRY_AFTER_MS = 10_000;

export interface MetricsSink extends AsyncDisposable {
  /** Queues a line. Drops it if it cannot be sent; never throws. */
  write(line: string): void;
}

export interface MetricsSinkOptions {
  readonly platform: Pick<Platform, "clock" | "network">;
  readonly logger: Logger;
  /** The address of the receiver. Its host can be a name. */
  readonly remote: IpAddress;
}

/** The maximum size of a packet's payload. With all headers, it fits into an Ethernet frame. */
const PACKET_MAX_BYTES = 1400;

export class DatagramSink implements MetricsSink {
  readonly #options: MetricsSinkOptions;
  #socket: DatagramSocket | undefined;
  #target: IpAddress | undefined;
  #packet = "";
  #flush: Disposable | undefined;
  #retry: Disposable | undefined;
  #isClosed = false;

  constructor(options: MetricsSinkOptions) {
    this.#options = options;
    void this.#open();
  }

  write(line: string): void {
    const packet = `${this.#packet}${line}\n`;
    if (this.#packet !== "" && Buffer.byteLength(packet) > PACKET_MAX_BYTES) {
      this.#send();
      this.#packet = `${line}\n`;
    } else {
      this.#packet = packet;
    }
    this.#flush ??= this.#options.platform.clock.after(FLUSH_AFTER_MS, () => this.#send());
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isClosed = true;
    this.#send();
    this.#retry?.[Symbol.dispose]();
    await this.#socket?.[Symbol.asyncDispose]();
  }

  #send(): void {
    this.#flush?.[Symbol.dispose]();
    this.#flush = undefined;
    if (this.#packet !== "" && this.#target !== undefined) {
      this.#socket?.send(Buffer.from(this.#packet), this.#target);
    }
    this.#packet = "";
  }

  async #open(): Promise<void> {
    const { network, clock } = this.#options.platform;
    try {
      const [host] = await network.resolve(this.#options.remote.host);
      const local = { host: localAddressFor(host), port: 0 };
      const socket = await network.bindDatagram(local, () => {});
      if (this.#isClosed) {
        await socket[Symbol.asyncDispose]();
        return;
      }
      this.#socket = socket;
      this.#target = { host, port: this.#options.remote.port };
    } catch (error) {
      this.#options.logger.warn("Cannot send metrics", { error: messageOf(error) });
      if (this.#isClosed) return;
      this.#retry = clock.after(RETRY_AFTER_MS, () => void this.#open());
    }
  }
}

/** Returns the local address to bind: loopback for a receiver on loopback, otherwise any. */
function localAddressFor(host: string): string {
  if (host.includes(":")) return host === "::1" ? "::1" : "::";
  return host.startsWith("127.") ? "127.0.0.1" : "0.0.0.0";
}

/** Maximum size of unsent lines. Further lines are dropped. */
const BACKLOG_MAX_BYTES = 1024 * 1024;

export class StreamSink implements MetricsSink {
  readonly #options: MetricsSinkOptions;
  readonly #closing = new AbortController();
  #stream: Duplex | undefined;
  #lines: string[] = [];
  #sizeBytes = 0;
  #flush: Disposable | undefined;
  #retry: Disposable | undefined;

  constructor(options: MetricsSinkOptions) {
    this.#options = options;
    void this.#open();
  }

  write(line: string): void {
    const backlogBytes = this.#sizeBytes + (this.#stream?.writableLength ?? 0);
    if (backlogBytes + line.length > BACKLOG_MAX_BYTES) return;
    this.#lines.push(`${line}\n`);
    this.#sizeBytes += line.length + 1;
    this.#flush ??= this.#options.platform.clock.after(FLUSH_AFTER_MS, () => this.#send());
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#send();
    this.#retry?.[Symbol.dispose]();
    this.#closing.abort();
    this.#stream?.destroy();
  }

  #send(): void {
    this.#flush?.[Symbol.dispose]();
    this.#flush = undefined;
    if (this.#stream === undefined) return;
    this.#stream.write(this.#lines.join(""));
    this.#lines = [];
    this.#sizeBytes = 0;
  }

  async #open(): Promise<void> {
    const { network } = this.#options.platform;
    try {
      const { signal } = this.#closing;
      const stream = await network.connect(this.#options.remote, { signal });
      // The receiver sends nothing, but only a stream that is read reports its end.
      stream.resume();
      stream.once("close", () => {
        this.#stream = undefined;
        this.#scheduleRetry();
      });
      this.#stream = stream;
      this.#send();
    } catch (error) {
      if (this.#closing.signal.aborted) return;
      this.#options.logger.warn("Cannot send metrics", { error: messageOf(error) });
      this.#scheduleRetry();
    }
  }

  #scheduleRetry(): void {
    if (this.#closing.signal.aborted) return;
    this.#retry = this.#options.platform.clock.after(RETRY_AFTER_MS, () => void this.#open());
  }
}
