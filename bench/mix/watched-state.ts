/**
 * A service, key or lock with its blocking queries. Compares each response with the state that the
 * load has written.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { messageOf } from "../harness/message-of.ts";
import { HttpConnection, type LoadResponse } from "./http-connection.ts";
import type { ChangeKind, Load } from "./load.ts";
import type { SecureAgent } from "./secure-agent.ts";

const RETRY_MS = 1000;
/**
 * The time after which a change is missed rather than late. An agent acknowledges a change to its
 * services even if it can't reach a leader, and retries at its next full sync, within two minutes.
 * After five minutes, the timeout of the blocking query would hide a missed change.
 */
const MISSED_AFTER_MS = 180_000;

/** An application that sends blocking queries to an agent. */
export interface Watcher {
  readonly agent: SecureAgent;
  readonly token: string;
}

interface Change {
  /** The state before the change; undefined for the first state. */
  readonly previous: string | undefined;
  readonly waiting: Set<Watcher>;
  /** Receives the time at which the last watcher had the change, or undefined after a timeout. */
  readonly end: (at: number | undefined) => void;
}

export class WatchedState {
  #load;
  #kind;
  #path;
  #stateOf;
  #state: string | undefined;
  #watchers = new Set<Watcher>();
  /** The change that some watchers have not seen yet. */
  #change: Change | undefined;
  #queue: Promise<unknown> = Promise.resolve();

  /**
   * @param stateOf returns the words that identify the state in the body of a response, as one text
   */
  constructor(load: Load, kind: ChangeKind, path: string, stateOf: (text: string) => string) {
    this.#load = load;
    this.#kind = kind;
    this.#path = path;
    this.#stateOf = stateOf;
  }

  /**
   * Starts the blocking queries, and waits until all have `state`.
   */
  start(state: string, watchers: readonly Watcher[]) {
    this.#watchers = new Set(watchers);
    const seen = this.#expect(state);
    for (const watcher of watchers) void this.#watch(watcher);
    return seen;
  }

  /**
   * Runs `action` after the earlier ones have ended, so that one change at a time is in progress.
   */
  enqueue(action: () => Promise<unknown>) {
    const ended = this.#queue.then(action);
    this.#queue = ended.catch(() => {});
    return ended;
  }

  /** Calls `write`, and records the time until the last watcher has `state`. */
  async change(state: string, write: () => Promise<unknown>) {
    const startedAt = performance.now();
    const [seenAt] = await Promise.all([this.#expect(state), write()]);
    if (seenAt === undefined) return;
    this.#load.latenciesMs.push(seenAt - startedAt);
    this.#load.onChange(this.#kind, seenAt - startedAt);
  }

  #expect(state: string) {
    const previous = this.#state;
    this.#state = state;
    if (this.#watchers.size === 0) return Promise.resolve(undefined);
    return new Promise<number | undefined>((resolve) => {
      const waiting = new Set(this.#watchers);
      const startedAt = performance.now();
      const timer = setTimeout(() => {
        this.#load.onWrong(`${this.#path}: ${waiting.size} watchers missed a change`);
        end(undefined);
      }, MISSED_AFTER_MS).unref();
      const end = (at: number | undefined) => {
        clearTimeout(timer);
        if (at !== undefined && at - startedAt > this.#load.limitMs) {
          const seconds = Math.round((at - startedAt) / 1000);
          this.#load.onWrong(`${this.#path}: a change took ${seconds} s. Is the machine too busy?`);
        }
        this.#change = undefined;
        resolve(at);
      };
      this.#change = { previous, waiting, end };
    });
  }

  async #watch(watcher: Watcher) {
    const load = this.#load;
    const { agent, token } = watcher;
    let connection: HttpConnection | undefined;
    load.onStop(() => connection?.close());
    for (let index = 0; !load.isStopped;) {
      if (connection?.isOpen !== true) connection = new HttpConnection(agent.address);
      try {
        const path = `${this.#path}${this.#path.includes("?") ? "&" : "?"}index=${index}`;
        const response = await connection.send({ path, token });
        if (response.status !== 200) throw new Error(`${response.status} ${response.text}`);
        index = response.index;
        this.#compare(watcher, response);
      } catch (error) {
        if (load.isStopped) return;
        load.onError(`${this.#path}: ${messageOf(error)}`);
        await sleep(RETRY_MS);
      }
    }
  }

  #compare(watcher: Watcher, { text, at }: LoadResponse) {
    const state = this.#stateOf(text);
    const change = this.#change;
    if (state === this.#state) {
      if (change?.waiting.delete(watcher) && change.waiting.size === 0) change.end(at);
      return;
    }
    const isWaiting = change?.waiting.has(watcher) === true;
    if (isWaiting && (change.previous ?? state) === state) return;
    const allowed = new Set(`${this.#state} ${isWaiting ? change.previous : ""} `.split(" "));
    const unexpected = state.split(" ").filter((word) => !allowed.has(word));
    if (unexpected.length === 0) this.#load.onIncomplete(`${this.#path}: the result is incomplete`);
    else this.#load.onWrong(`${this.#path}: the result contains ${unexpected.join(", ")}`);
  }
}
