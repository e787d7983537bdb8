/**
 * Bounds the time for which a resumed leader (core/resume.ts) delays writes. It answers none until
 * it has applied its log again, and nothing tells beforehand how long that takes. Its followers
 * have applied the same entries already, so a leader that is not done soon hands over to one.
 */
import { messageOf } from "../errors/index.ts";
import type { Clock, Logger } from "../platform/index.ts";
import type { Raft } from "./api.ts";
import type { RaftStatus } from "./core/effects.ts";

/** The time for the replay, in heartbeat timeouts. An election takes at least one timeout. */
const REPLAY_TIMEOUTS = 0.1;

type ReplayOptions = Readonly<{ clock: Clock; logger: Logger; heartbeatTimeoutMs: number }>;
type Replaying = Pick<Raft<unknown>, "applied" | "transferLeadership">;

export class ReplayLimit implements Disposable {
  readonly #options: ReplayOptions;
  readonly #raft: Replaying;
  #isResuming = false;
  #timer: Disposable | undefined;

  constructor(options: ReplayOptions, raft: Replaying) {
    this.#options = options;
    this.#raft = raft;
  }

  onResuming(): void {
    this.#isResuming = true;
  }

  onStatus({ role, term, leader }: RaftStatus): void {
    this.#timer?.[Symbol.dispose]();
    if (!this.#isResuming || leader === undefined) return;
    this.#isResuming = false;
    if (role !== "leader") return;

    const { clock, heartbeatTimeoutMs } = this.#options;
    this.#timer = clock.after(REPLAY_TIMEOUTS * heartbeatTimeoutMs, () => {
      if (this.#raft.applied.term < term) void this.#handOver();
    });
  }

  [Symbol.dispose](): void {
    this.#timer?.[Symbol.dispose]();
  }

  async #handOver(): Promise<void> {
    const { logger } = this.#options;
    logger.warn("still applying the log after a restart, transferring leadership");
    try {
      await this.#raft.transferLeadership();
    } catch (error) {
      logger.warn("failed to transfer leadership", { error: messageOf(error) });
    }
  }
}
