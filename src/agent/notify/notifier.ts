/**
 * Runs the notifications of a server. Each server with a receiver announces that it is ready, and
 * server/reports/notifications.ts chooses one of them as the sender. Every five seconds, the
 * sender judges the cluster with the rules of `rollcall status`, and passes the verdict to each
 * receiver. All state is in memory, so a new sender begins with a summary of the open problems.
 *
 * A server that cannot read the cluster announces that it is blind, and calls no heartbeat URL.
 * While any server is blind, all of them read the cluster, to find one that can take over.
 */
import type { Duplex } from "node:stream";
import { isDeepStrictEqual } from "node:util";
import type { NotifyConfig } from "../../config/index.ts";
import { messageOf } from "../../errors/index.ts";
import { FactReader, judgeCluster } from "../../status/index.ts";
import type { Readiness, ReceiverState, TestDelivery } from "../../model/index.ts";
import { everyAligned } from "../../platform/index.ts";
import { Heartbeat } from "./heartbeat.ts";
import { findBlindReason } from "./open-problems.ts";
import { OwnApi } from "./own-api.ts";
import { Receiver, type ReceiverOptions } from "./receiver.ts";
import { SenderRole, type SenderChoice } from "./sender-role.ts";

const POLL_MS = 5000;
/** A reading ends before the next one is due. */
const READ_TIMEOUT_MS = 4500;
/** The time that a server which has become ready may need to become the sender. */
const FIRST_CHOICE_MS = 2 * POLL_MS;

export interface NotifierOptions extends ReceiverOptions {
  readonly server: SenderChoice & Readonly<{ isInRaft: boolean; catalogIndex: number | undefined }>;
  /** Opens a connection to the agent's HTTP API. */
  readonly connect: () => Duplex;
  /** Tells the other servers whether this one can send; undefined: it is no candidate. */
  readonly announce: (readiness: Readiness | undefined) => void;
  /** The time before this server is ready to send. */
  readonly delayMs: number;
}

export class Notifier implements Disposable {
  readonly #options: NotifierOptions;
  readonly #readyAtMs: number;
  readonly #timer: Disposable;
  readonly #role = new SenderRole();
  #receivers: readonly Receiver[] = [];
  #heartbeat: Heartbeat | undefined;
  #reading: Readonly<{ reader: FactReader; expect: NotifyConfig["expect"] }> | undefined;
  #isReading = false;

  constructor(options: NotifierOptions) {
    const { clock } = options.platform;
    this.#options = options;
    this.#readyAtMs = clock.now() + options.delayMs;
    this.#timer = everyAligned(clock, POLL_MS, () => void this.#poll());
  }

  /** Applies valid settings. A receiver whose block is unchanged keeps its state. */
  update({ receivers, token, expect, heartbeatUrl }: NotifyConfig): void {
    const { platform, server, connect } = this.#options;
    const previous = this.#receivers;
    this.#receivers = receivers.map(
      (config) =>
        previous.find((one) => isDeepStrictEqual(one.config, config)) ??
        new Receiver(config, this.#options),
    );
    for (const one of previous) if (!this.#receivers.includes(one)) one[Symbol.dispose]();

    if (heartbeatUrl !== this.#heartbeat?.urlText) {
      this.#heartbeat?.[Symbol.dispose]();
      this.#heartbeat = heartbeatUrl ? new Heartbeat(heartbeatUrl, this.#options) : undefined;
    }

    const { clock } = platform;
    const api = new OwnApi({ clock, connect, token, catalogIndex: () => server.catalogIndex });
    const get = api.get.bind(api);
    this.#reading = { reader: new FactReader({ get, clock, isAnonymous: token === "" }), expect };
    this.#announce();
  }

  get role() {
    const { isSender: IsSender, blindReason: BlindReason } = this.#role;
    const nowMs = this.#options.platform.clock.now();
    return { IsSender, BlindReason, IsNotifierStarting: nowMs < this.#readyAtMs + FIRST_CHOICE_MS };
  }

  states(): readonly ReceiverState[] {
    return [...this.#receivers, this.#heartbeat].flatMap((one) => one?.state ?? []);
  }

  test(): Promise<readonly TestDelivery[]> {
    return Promise.all(this.#receivers.map((receiver) => receiver.test()));
  }

  [Symbol.dispose](): void {
    this.#timer[Symbol.dispose]();
    for (const one of [...this.#receivers, this.#heartbeat]) one?.[Symbol.dispose]();
    this.#receivers = [];
    this.#heartbeat = undefined;
  }

  /**
   * Announces whether this server is ready. A server that does not find itself in the Raft
   * configuration would not choose itself, so the others must not choose it either.
   */
  #announce(): void {
    const { platform, server, announce } = this.#options;
    const hasWaited = platform.clock.now() >= this.#readyAtMs;
    const isCandidate = this.#receivers.length > 0 && hasWaited && server.isInRaft;
    announce(isCandidate ? this.#role.readiness : undefined);
  }

  async #poll(): Promise<void> {
    const { platform, logger, server } = this.#options;
    const role = this.#role;
    // A timer is never exact. With its true time, three intervals could be slightly less than 15
    // seconds, and a message would wait for a fourth one.
    const atMs = Math.round(platform.clock.now() / POLL_MS) * POLL_MS;
    this.#announce();
    if (role.follow(server, atMs)) {
      logger.info(`This server ${role.isSender ? "now" : "no longer"} sends notifications`);
      for (const one of [...this.#receivers, this.#heartbeat]) one?.reset();
    }
    const mustRead = role.isSender || role.readiness === "blind" || server.isAnyBlind;
    if (!mustRead || this.#isReading || this.#receivers.length === 0) return;

    this.#isReading = true;
    try {
      await this.#observe(atMs);
    } catch (error) {
      // This is a bug. It makes this server blind, so another one takes over.
      const stack = error instanceof Error ? error.stack : undefined;
      logger.error("Failed to check for problems", { error: messageOf(error), stack });
      this.#noteReading(messageOf(error), atMs);
    } finally {
      this.#isReading = false;
    }
  }

  async #observe(atMs: number): Promise<void> {
    if (this.#reading === undefined) return;
    const { reader, expect } = this.#reading;
    const facts = await reader.read({ timeoutMs: READ_TIMEOUT_MS }).complete;
    // A reload or a shutdown can have removed the receivers during the reading.
    if (this.#receivers.length === 0) return;

    const verdict = judgeCluster(facts, { expect });
    const { isSender } = this.#role;
    if (isSender) for (const receiver of this.#receivers) receiver.observe({ verdict, atMs });

    const selections = this.#receivers.map(({ config }) => config);
    this.#noteReading(findBlindReason(verdict, selections), atMs);

    const isDelivering = isSender && this.#receivers.every(({ isWorking }) => isWorking);
    if (isDelivering && this.#role.hasSteadySight) void this.#heartbeat?.beat(atMs);
  }

  #noteReading(reason: string, atMs: number): void {
    const { logger } = this.#options;
    const wasBlind = this.#role.blindReason !== "";
    if (reason !== "" && !wasBlind) {
      logger.warn("This server cannot check for problems", { reason });
    }
    if (reason === "" && wasBlind) logger.info("This server can check for problems again");
    this.#role.noteReading(reason, atMs);
    this.#announce();
  }
}
