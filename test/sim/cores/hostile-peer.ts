/**
 * A peer that sends well-formed but wrong Raft messages to one server, in the name of other
 * servers: every type, with terms, indexes and entries drawn from the seed. The server must never
 * fail, and never store an implausible term.
 *
 * Such a peer can replace uncommitted entries, as every leader can. This simulation does not check
 * the log's content.
 */
import { TestServer, LIMITS, TIMINGS, server } from "../../../src/raft/core/testkit.ts";
import { encodeConfiguration } from "../../../src/raft/core/configuration.ts";
import type { CoreOptions } from "../../../src/raft/core/core-state.ts";
import type { Effect, Input } from "../../../src/raft/core/effects.ts";
import type { Entry } from "../../../src/raft/core/entry.ts";
import type { Request, Response } from "../../../src/raft/core/messages.ts";
import { RULES } from "../../../src/raft/core/rules.ts";
import { SimRandom } from "../../../src/platform/sim/index.ts";
import type { Instant } from "../../../src/platform/index.ts";
import { pick } from "../harness/pick.ts";

const IDS = ["a", "b", "c"] as const;
const SERVERS = IDS.map((id) => server(id, "voter"));
const FIRST: Entry = {
  index: 1,
  term: 1,
  type: "configuration",
  data: encodeConfiguration({ servers: SERVERS }),
};
const NO_BYTES = new Uint8Array(0);
const ADVANCE_MAX_MS = 500;
/** A message may raise the term by that much. */
const TERM_DISTANCE_MAX = 2 ** 25;

export interface HostileRun {
  readonly violation: string | undefined;
  /** Numbers of messages that were refused and answered. */
  readonly refused: number;
  readonly answered: number;
}

export function runHostilePeer(seed: number, messages = 100): HostileRun {
  const peer = new HostilePeer(seed);
  let violation: string | undefined;
  try {
    for (let count = 0; count < messages; count += 1) peer.attack();
  } catch (error) {
    violation = `${(error as Error).stack}`;
  }
  return { violation, refused: peer.refused, answered: peer.answered };
}

class HostilePeer {
  refused = 0;
  answered = 0;
  readonly #random: SimRandom;
  readonly #target: TestServer;
  #now = 1_000_000 as Instant;
  #rpc = 1;

  constructor(seed: number) {
    this.#random = new SimRandom(seed);
    const options: CoreOptions = {
      ...TIMINGS,
      ...LIMITS,
      id: "a",
      random: this.#random.fork("core"),
      rules: RULES,
      supportsPreVote: () => this.#random.chance(0.5),
    };
    this.#target = new TestServer("a", [FIRST], options, this.#now);
  }

  attack(): void {
    const random = this.#random;
    const { core } = this.#target;
    const before = core.term;
    this.#now = (this.#now + random.between(0, ADVANCE_MAX_MS)) as Instant;
    if (this.#now >= core.nextDueAt) this.#step({ kind: "tick" });
    const call = this.#rpc++;
    if (random.chance(0.3)) {
      this.#step({ kind: "propose", proposals: [{ call, type: "command", data: NO_BYTES }] });
    }
    this.#step({ kind: "request", rpc: call, request: this.#request() });
    if (core.term > before + TERM_DISTANCE_MAX + 1) {
      throw new Error(`term ${before} was replaced by ${core.term}`);
    }
  }

  #step(input: Input): void {
    for (const effect of this.#target.core.step(input, this.#now)) this.#perform(effect);
  }

  #perform(effect: Effect): void {
    const random = this.#random;
    switch (effect.kind) {
      case "persist":
      case "restore":
        return this.#step({ kind: "persisted", ticket: effect.ticket });
      case "drop":
        this.refused += 1;
        return;
      case "reply":
        this.answered += 1;
        return;
      case "receiveSnapshot": {
        const outcome = pick(random, ["stored", "failed"] as const);
        return this.#step({ ...effect, kind: "snapshotReceived", outcome });
      }
      case "load":
        return this.#step({ kind: "loaded", to: effect.to, entries: [] });
      case "send":
      case "sendSnapshot": {
        const { to, sent } = effect;
        if (random.chance(0.3)) return this.#step({ kind: "failed", to, sent });
        return this.#step({
          kind: "response",
          from: to,
          sent,
          response: this.#response(sent.kind),
        });
      }
      case "abortPending":
      case "resuming":
      case "accepted":
      case "commit":
      case "compact":
      case "done":
      case "refused":
      case "role":
      case "storeSnapshot":
        return;
    }
  }

  #term(): number {
    const { term } = this.#target.core;
    const near = term + this.#random.between(-1, 2);
    return Math.max(0, pick(this.#random, [near, near, near, term, 0, 2 ** 26, 2 ** 53 - 1]));
  }

  #index(): number {
    const { lastIndex, commitIndex } = this.#target.core;
    const near = pick(this.#random, [lastIndex, commitIndex]) + this.#random.between(-2, 2);
    return Math.max(0, pick(this.#random, [near, near, near, near, 0, 1, 2 ** 53 - 1]));
  }

  #entries(after: number): readonly Entry[] {
    const random = this.#random;
    const term = this.#term();
    return Array.from({ length: random.between(0, 4) }, (_, place): Entry => {
      const index = random.chance(0.05) ? this.#index() : after + 1 + place;
      const entryTerm = random.chance(0.1) ? this.#term() : term;
      if (random.chance(0.1)) return { ...FIRST, index, term: entryTerm };
      return { index, term: entryTerm, type: "command", data: NO_BYTES };
    });
  }

  #request(): Request {
    const random = this.#random;
    const term = this.#term();
    const name = pick(random, IDS);
    const lastIndex = this.#index();
    const lastTerm = this.#term();
    const configuration = { servers: SERVERS.filter(() => random.chance(0.8)) };
    const { log } = this.#target.core.state;
    const previousTerm = random.chance(0.8) ? (log.termAt(lastIndex) ?? 0) : this.#term();
    const reason = pick(random, ["timeout", "transfer"] as const);
    return pick<Request>(random, [
      { kind: "requestVote", term, candidate: name, lastIndex, lastTerm, reason },
      { kind: "preVote", term, candidate: name, lastIndex, lastTerm, reason },
      { kind: "timeoutNow", term, leader: pick(random, [name, ""]) },
      {
        kind: "appendEntries",
        term,
        leader: name,
        previousIndex: lastIndex,
        previousTerm,
        entries: this.#entries(lastIndex),
        commitIndex: this.#index(),
      },
      {
        kind: "installSnapshot",
        term,
        leader: name,
        lastIndex,
        lastTerm,
        configuration,
        configurationIndex: this.#index(),
        sizeBytes: 0,
      },
    ]);
  }

  #response(to: string): Response {
    const random = this.#random;
    const term = this.#term();
    const [success, lastIndex] = [random.chance(0.5), this.#index()];
    if (to === "vote") return { kind: "requestVote", term, granted: success };
    if (to === "preVote") return { kind: "preVote", term, granted: success };
    if (to === "snapshot") return { kind: "installSnapshot", term, success };
    if (to === "timeoutNow") return { kind: "timeoutNow" };
    const conflict = random.chance(0.5) && { conflict: { term, firstIndex: this.#index() } };
    return { kind: "appendEntries", term, success, lastIndex, ...conflict };
  }
}
