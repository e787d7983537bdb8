/**
 * Clients with blocking queries: each repeats one query at one agent. The checks:
 *
 * 1. The index of a server's own store does not decrease until the server restarts.
 * 2. A blocking query returns early only with a new index. Installing a snapshot wakes all blocking
 *    queries, as in Consul. A server that is behind forwards stale queries: those return early if
 *    the connection to the leader ends, or the leader restores. A change of the server's condition
 *    wakes them too.
 * 3. No change is lost: soon after the last change, every watcher has the current result.
 * 4. A server that has answered one stale query answers all later stale queries until it restarts,
 *    even when that server has no leader. Only a watcher with a newer state than the server's gets
 *    an error, or one whose server has lost its state.
 */
import { headerOf } from "../../../src/http/testkit.ts";
import type { SimRandom } from "../../../src/platform/sim/index.ts";
import type { Condition } from "../../../src/raft/index.ts";
import type { Datacenter } from "./datacenter.ts";
import { httpClient, type SendHttp } from "../harness/http-client.ts";
import { LOCK_KEY } from "./datacenter-locks.ts";
import type { DatacenterSwarm } from "./datacenter-swarm.ts";
import { KV_PREFIX } from "./datacenter-kv-clients.ts";
import { Violation } from "../checkers/invariants.ts";
import { pick } from "../harness/pick.ts";
import type { SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

const QUERIES = [
  `/v1/kv/${KV_PREFIX}?recurse`,
  `/v1/kv/${KV_PREFIX}?keys`,
  `/v1/kv/${KV_PREFIX}a?`,
  `/v1/kv/${KV_PREFIX}b?`,
  `/v1/kv/${LOCK_KEY}?`,
  "/v1/catalog/nodes?",
  "/v1/session/list?",
  "/v1/health/service/web?",
  "/v1/health/service/consul?",
] as const;
/**
 * The wait times from which a watcher draws. Only the short one ends without a change, and its
 * response shows whether the server's state has become older.
 */
const WAITS_S = [300, 300, 3] as const;
const REQUEST_TIMEOUT_MS = 400_000;
const RETRY_MS = 500;
const READ_TIMEOUT_MS = 5000;

export class Watcher {
  readonly #datacenter: Datacenter;
  readonly #send: SendHttp;
  readonly #lastIndexOf: (server: SimAgent) => number;
  readonly #onViolation: (text: string) => void;
  readonly agent: SimAgent;
  readonly query: string;
  readonly #isStale: boolean;
  readonly #waitS: number;
  #index = 0;
  #indexStartCount = 0;
  seen: string | undefined;
  /**
   * When the agent last installed a snapshot, or forwarded a stale query. Queries of that time may
   * return early.
   */
  interruptedMs = -Infinity;
  /** When the agent last lost its state. */
  lostStateMs = -Infinity;
  #isStopped = false;

  constructor(
    datacenter: Datacenter,
    send: SendHttp,
    random: SimRandom,
    lastIndexOf: (server: SimAgent) => number,
    onViolation: (text: string) => void,
  ) {
    this.#datacenter = datacenter;
    this.#lastIndexOf = lastIndexOf;
    this.#send = send;
    this.#onViolation = onViolation;
    const { agents, servers } = datacenter;
    this.#isStale = random.chance(0.7);
    this.agent = pick(random, this.#isStale ? servers : agents);
    this.query = `${pick(random, QUERIES)}${this.#isStale ? "&stale" : ""}`;
    this.#waitS = pick(random, WAITS_S);
    void this.#watch();
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** Whether the watcher's last result equals a consistent read. */
  async isUpToDate(host: string): Promise<boolean> {
    const path = this.query.replace("&stale", "");
    const fresh = await this.#send({
      host,
      path: `${path}&consistent`,
      timeoutMs: READ_TIMEOUT_MS,
    });
    return fresh !== undefined && `${fresh.status} ${fresh.body}` === this.seen;
  }

  async #watch(): Promise<void> {
    const { clock } = this.#datacenter;
    while (!this.#isStopped) {
      const { startCount, host } = this.agent;
      const startedMs = clock.now();
      const { kind = "current", hasState = true } = this.agent.condition ?? {};
      const isAnswerable =
        this.#isStale && hasState && this.#index <= this.#lastIndexOf(this.agent);
      const path = `${this.query}&index=${this.#index}&wait=${this.#waitS}s`;
      const response = await this.#send({ host, path, timeoutMs: REQUEST_TIMEOUT_MS });
      if (this.#isStopped) return;
      // A request that is sent while the agent restarts reaches the new process.
      const isSameStart =
        startCount === this.agent.startCount && startCount === this.#indexStartCount;
      if (response === undefined || (response.status !== 200 && response.status !== 404)) {
        const hasKeptState = isSameStart && this.lostStateMs < startedMs;
        if (isAnswerable && hasKeptState && response?.status === 500) {
          this.#onViolation(`${this.agent.name} refuses ${this.query}: ${response.body}`);
        }
        this.#index = 0;
        await this.#datacenter.sleep(RETRY_MS);
        continue;
      }
      const index = Number(headerOf(response, "X-Consul-Index"));
      if (this.#isStale && isSameStart && index < this.#index) {
        this.#onViolation(
          `${this.agent.name} shows ${this.query} at ${index}, after ${this.#index}`,
        );
      }
      const isEarly =
        clock.now() - startedMs < (this.#waitS * 1000) / 2 && this.interruptedMs < startedMs;
      const isSame = this.#index > 0 && index === this.#index && isSameStart;
      // After an election has begun, the server waits for a while before it wakes its queries.
      if (this.#isStale && isSame && isEarly && kind === "current") {
        this.#onViolation(`${this.agent.name} answers ${this.query} early with the same index`);
      }
      this.#index = index;
      this.#indexStartCount = startCount;
      this.seen = `${response.status} ${response.body}`;
    }
  }
}

export class Watchers {
  readonly #clock: Datacenter["clock"];
  readonly #watchers: readonly Watcher[];
  #violation: string | undefined;

  /** @param lastIndexOf returns the index up to which a server's store is current */
  constructor(
    datacenter: Datacenter,
    { watcherCount }: DatacenterSwarm,
    random: SimRandom,
    lastIndexOf: (server: SimAgent) => number,
  ) {
    this.#clock = datacenter.clock;
    this.#watchers = Array.from({ length: watcherCount }, (_, at) => {
      const send = httpClient(datacenter.world, `10.0.7.${at + 1}`);
      return new Watcher(
        datacenter,
        send,
        random,
        lastIndexOf,
        (text) => (this.#violation ??= text),
      );
    });
  }

  stop(): void {
    for (const watcher of this.#watchers) watcher.stop();
  }

  /** Notes that the current queries of a server may return early. */
  allowEarlyReturn(server: string): void {
    for (const watcher of this.#watchers) {
      if (watcher.agent.name === server) watcher.interruptedMs = this.#clock.now();
    }
  }

  noteCondition(server: SimAgent, { hasState }: Condition): void {
    this.allowEarlyReturn(server.name);
    for (const watcher of this.#watchers) {
      if (watcher.agent === server && !hasState) watcher.lostStateMs = this.#clock.now();
    }
  }

  /**
   * Fails if a watcher has found a violation.
   *
   * @throws {Violation}
   */
  assertNoViolation(): void {
    if (this.#violation !== undefined) throw new Violation(this.#violation);
  }

  /** Returns a watcher without the current result; undefined if there is none. */
  async findStale(host: string): Promise<string | undefined> {
    for (const watcher of this.#watchers) {
      if (await watcher.isUpToDate(host)) continue;
      return `the watcher of ${watcher.query} at ${watcher.agent.name} has ${watcher.seen}`;
    }
    return undefined;
  }
}
