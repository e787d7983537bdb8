/** Logs elections and unreachable peers with Consul's messages, which operators alert on. */
import { messageOf } from "../errors/index.ts";
import { RepeatLimit, type Clock, type Logger } from "../platform/index.ts";
import type { RaftStatus, SentRequest } from "./core/effects.ts";
import type { ServerId } from "./core/configuration.ts";

const SEND_FAILURES: Readonly<Record<SentRequest["kind"], string>> = {
  append: "failed to appendEntries to",
  heartbeat: "failed to heartbeat to",
  vote: "failed to make requestVote RPC",
  preVote: "failed to make requestVote RPC",
  snapshot: "failed to send snapshot to",
  timeoutNow: "failed to make TimeoutNow RPC",
};

interface EventLogOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly id: ServerId;
  readonly addressOf: (id: ServerId) => string | undefined;
}

export class EventLog {
  readonly #options: EventLogOptions;
  readonly #failures: RepeatLimit;
  #previous: Omit<RaftStatus, "term"> = { role: "follower", leader: undefined };

  constructor(options: EventLogOptions) {
    this.#options = options;
    this.#failures = new RepeatLimit(options.clock);
  }

  /** Logs that this server campaigns as a restarted leader, and so has reached no timeout. */
  resuming(): void {
    this.#options.logger.warn("resuming leadership after a restart, starting election");
    this.#previous = { role: "preCandidate", leader: undefined };
  }

  /** Logs a new role, term or leader. */
  statusChanged({ role, term, leader }: RaftStatus): void {
    const { logger, id } = this.#options;
    const previous = this.#previous;
    this.#previous = { role, leader };

    // A leadership transfer skips the pre-vote, so it causes no warning.
    if (role === "preCandidate" && previous.role === "follower") {
      logger.warn("heartbeat timeout reached, starting election", {
        "last-leader-addr": this.#describe(previous.leader),
        "last-leader-id": previous.leader ?? "",
      });
    }

    const node = `Node at ${this.#describe(id)}`;
    if (role === "leader") {
      logger.info("entering leader state", { leader: `${node} [Leader]`, term });
    } else if (role === "follower") {
      logger.info("entering follower state", {
        follower: `${node} [Follower]`,
        "leader-address": this.#describe(leader),
        "leader-id": leader ?? "",
        term,
      });
    } else {
      const fields = { node: `${node} [Candidate]`, term, pre_vote: role === "preCandidate" };
      logger.info("entering candidate state", fields);
    }
  }

  /** Logs an error once a minute for each peer and message, and its repeats at the debug level. */
  sendFailed(to: ServerId, kind: SentRequest["kind"], error: unknown): void {
    const { logger } = this.#options;
    const message = SEND_FAILURES[kind];
    const fields = { peer: this.#describe(to), error: messageOf(error) };
    const omitted = this.#failures.admit(to, message);
    if (omitted === undefined) logger.debug(message, fields);
    else logger.error(message, { ...fields, ...omitted });
  }

  /** Returns a server's address, or its ID if the address is unknown. */
  #describe(id: ServerId | undefined): string {
    return id === undefined ? "" : (this.#options.addressOf(id) ?? id);
  }
}
