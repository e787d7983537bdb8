/**
 * Delivers the messages of one receiver. Each receiver has its own state and its own queue, so a
 * receiver that hangs delays no other.
 */
import { strict as assert } from "node:assert";
import type { ReceiverConfig } from "../../config/index.ts";
import type { HttpUrl } from "../../http-client/index.ts";
import { TOOL_LIMITS } from "../../limits/index.ts";
import type { ReceiverState, TestDelivery } from "../../model/index.ts";
import { backoffMs, pause, SerialQueue, type Logger } from "../../platform/index.ts";
import { FORMATS, type Format } from "./formats.ts";
import { NAMED_MAX } from "./message-text.ts";
import type { Origin } from "./ui-links.ts";
import { nextMessage, withUnsent, type Accepted, type Message } from "./next-message.ts";
import { advanceStreaks, NO_STREAKS, type Observation, type Streaks } from "./open-problems.ts";
import {
  callWebhook,
  parseWebhookUrl,
  type WebhookPlatform,
  type WebhookResult,
} from "./webhook.ts";

const GAP_MS = TOOL_LIMITS.notify_gap.value * 1000;
const RETRY = { firstMs: GAP_MS, maxMs: 60_000 };
/** An older observation is not reported, because the process was paused after it. */
const OBSERVATION_MAX_AGE_MS = 15_000;
/** The statuses with which receivers refuse a long message. Discord, for example, answers 400. */
const TOO_LONG: ReadonlySet<number> = new Set([400, 413]);

export interface ReceiverOptions {
  readonly platform: WebhookPlatform;
  readonly logger: Logger;
  /** Returns the current settings, which a reload can change. */
  readonly origin: () => Origin;
}

/** The state of a receiver for as long as this server is the sender. */
interface Progress {
  readonly startedAtMs: number;
  observation: Observation;
  streaks: Streaks;
  accepted: Accepted;
  lastDelivery: "none" | "accepted" | "failed";
  error: string;
  failureCount: number;
  /** The number of problems that the next message may name. */
  namedMax: number;
  retryAtMs: number;
  isDelivering: boolean;
}

export class Receiver implements Disposable {
  readonly config: ReceiverConfig;
  readonly #options: ReceiverOptions;
  readonly #url: HttpUrl;
  readonly #format: Format;
  readonly #requests = new SerialQueue();
  readonly #closed = new AbortController();
  #lastRequestEndedAtMs = -Infinity;
  #progress: Progress | undefined;
  #testing: Promise<TestDelivery> | undefined;

  /** @param config settings that `requireValidNotify` has accepted */
  constructor(config: ReceiverConfig, options: ReceiverOptions) {
    const [url, format] = [parseWebhookUrl(config.url), FORMATS.get(config.format)];
    assert(url !== undefined && format !== undefined);
    this.config = config;
    this.#options = options;
    this.#url = url;
    this.#format = format;
  }

  get state(): ReceiverState {
    const { error = "", failureCount = 0 } = this.#progress ?? {};
    const { name } = this.config;
    return { Name: name, Host: this.#url.authority, Error: error, FailureCount: failureCount };
  }

  /** Whether the receiver has accepted the last message of this sender. */
  get isWorking(): boolean {
    return this.#progress?.lastDelivery === "accepted";
  }

  /** Takes the newest verdict, and starts a delivery if a message is due. */
  observe(observation: Observation): void {
    // While this process was paused, another server has sent messages that it knows nothing of.
    // It begins again with a summary, or the problems of those messages would never end.
    const lastAtMs = this.#progress?.observation.atMs ?? -Infinity;
    if (observation.atMs - lastAtMs > OBSERVATION_MAX_AGE_MS) this.reset();

    const progress = (this.#progress ??= startProgress(observation));
    const { streaks, accepted } = progress;
    progress.observation = observation;
    progress.streaks = advanceStreaks(streaks, observation, this.config, accepted);
    if (progress.lastDelivery === "failed") {
      progress.accepted = withUnsent({ ...progress, selection: this.config });
    }

    const isWaiting = this.#options.platform.clock.now() < progress.retryAtMs;
    if (progress.isDelivering || isWaiting || this.#dueMessage(progress) === undefined) return;
    progress.isDelivering = true;
    void this.#inTurn(() => this.#deliver(progress));
  }

  /** Deletes the state, because another server is the sender now. */
  reset(): void {
    this.#progress = undefined;
  }

  /**
   * Sends a test message. Callers share a test that has not ended, so that many tests can delay a
   * real message by only one turn.
   */
  test(): Promise<TestDelivery> {
    return (this.#testing ??= this.#inTurn(async () => {
      const { statusCode, error } = await this.#send({ kind: "test", lines: [], openCount: 0 });
      this.#testing = undefined;
      return { Name: this.config.name, StatusCode: statusCode, Error: error };
    }));
  }

  [Symbol.dispose](): void {
    this.reset();
    this.#closed.abort(new Error("the receiver was removed or changed"));
  }

  #dueMessage(progress: Progress): ReturnType<typeof nextMessage> {
    const ageMs = this.#options.platform.clock.now() - progress.observation.atMs;
    if (progress !== this.#progress || ageMs > OBSERVATION_MAX_AGE_MS) return undefined;
    return nextMessage({ ...progress, selection: this.config });
  }

  /** Runs `job` after the earlier requests, and after the gap that follows them. */
  #inTurn<T>(job: () => Promise<T>): Promise<T> {
    const { clock } = this.#options.platform;
    return this.#requests.run(async () => {
      const waitMs = this.#lastRequestEndedAtMs + GAP_MS - clock.now();
      if (waitMs > 0) await pause(clock, waitMs, this.#closed.signal);
      return await job();
    });
  }

  async #deliver(progress: Progress): Promise<void> {
    const { platform, logger } = this.#options;
    // The state can have changed during the wait for this turn.
    const due = this.#dueMessage(progress);
    const result = due && (await this.#send(due.message, progress.namedMax));
    progress.isDelivering = false;
    if (due === undefined || result === undefined || this.#closed.signal.aborted) return;

    const { statusCode, error } = result;
    const fields = { receiver: this.config.name, host: this.#url.authority };
    progress.error = error;
    if (error === "") {
      progress.accepted = due.accepted;
      progress.lastDelivery = "accepted";
      progress.failureCount = 0;
      progress.namedMax = NAMED_MAX;
      logger.info("Delivered a notification", { ...fields, open: due.message.openCount });
    } else {
      progress.lastDelivery = "failed";
      progress.failureCount += 1;
      if (TOO_LONG.has(statusCode)) {
        const namedCount = Math.min(progress.namedMax, due.message.lines.length);
        progress.namedMax = Math.max(1, Math.floor(namedCount / 2));
      }
      progress.retryAtMs = platform.clock.now() + backoffMs(progress.failureCount, RETRY);
      // Only the log keeps a problem that ends before another server takes over.
      const problems = due.message.lines
        .slice(0, NAMED_MAX)
        .map(({ id }) => id)
        .join(", ");
      logger.error("Failed to deliver a notification; will retry", { ...fields, error, problems });
    }
  }

  async #send(message: Message, namedMax = NAMED_MAX): Promise<WebhookResult> {
    const { platform, origin } = this.#options;
    const { wrap, errorOf } = this.#format;
    const { headers } = this.config;
    const request = { url: this.#url, headers, json: wrap(message, origin(), namedMax), errorOf };
    const result = await callWebhook(platform, request, this.#closed.signal);
    this.#lastRequestEndedAtMs = platform.clock.now();
    return result;
  }
}

const startProgress = (observation: Observation): Progress => ({
  startedAtMs: observation.atMs,
  observation,
  streaks: NO_STREAKS,
  accepted: new Map(),
  lastDelivery: "none",
  error: "",
  failureCount: 0,
  namedMax: NAMED_MAX,
  retryAtMs: -Infinity,
  isDelivering: false,
});
