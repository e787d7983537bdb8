/**
 * Simulates a datacenter with access control in which tokens are deleted and expire while servers
 * and clients fail. The checks:
 *
 * 1. Once a deletion is acknowledged, no request that reaches the leader succeeds with the token.
 * 2. Neither do stale reads, nor requests that a client agent answers without a server, once
 *    `acl.token_ttl` has passed since the deletion and the last fault. During a partition they may,
 *    as in Consul: the agent cannot know of the deletion.
 * 3. After its expiration time, no agent accepts a token, whatever the faults.
 */
import { parseTime, wallMsOf } from "../../../src/encoding/go/index.ts";
import { SimRandom } from "../../../src/platform/sim/index.ts";
import { Datacenter } from "../datacenter/datacenter.ts";
import { DatacenterNemesis } from "../datacenter/datacenter-nemesis.ts";
import { drawDatacenterSwarm, type DatacenterSwarm } from "../datacenter/datacenter-swarm.ts";
import { httpClient, type SendHttp } from "../harness/http-client.ts";
import { Violation } from "../checkers/invariants.ts";
import { pick } from "../harness/pick.ts";
import type { SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

const ROOT = "11111111-2222-4333-8444-555555555555";
const TTL_MS = 2000;
/** Time for connections and replication to recover after a fault. */
const RECOVERY_MS = 4000;
/** The shortest lifetime of a token that Consul allows. */
const LIFETIME_MIN_MS = 60_000;
/**
 * The settings enable ACLs and keep dead servers. Otherwise autopilot would remove a partitioned
 * server, which then knows of no deletion until it is a member again.
 */
const SETTINGS =
  `autopilot { cleanup_dead_servers = false } acl { enabled = true default_policy = "deny" token_ttl = "${TTL_MS}ms" policy_ttl = "${TTL_MS}ms" ` +
  `role_ttl = "${TTL_MS}ms" tokens { initial_management = "${ROOT}" agent = "${ROOT}" } }`;
const RULES = 'key_prefix "" { policy = "write" } agent_prefix "" { policy = "read" }';

const START_MS = 15_000;
const FAULTS_MS = 90_000;
const USER_COUNT = 6;
const TIMEOUT_MS = 9000;
/**
 * The average lifetime of a token until its deletion, and the average time for which it is used
 * afterwards.
 */
const PHASE_MS = 8000;

/** A deposed leader can answer others than consistent reads until its lease ends. */
const REQUESTS = [
  { decidedBy: "leader", method: "GET", path: "/v1/kv/a?consistent" },
  { decidedBy: "leader", method: "PUT", path: "/v1/kv/a" },
  { decidedBy: "any agent", method: "GET", path: "/v1/kv/a?stale" },
  { decidedBy: "any agent", method: "GET", path: "/v1/agent/self" },
] as const;

interface Token {
  readonly secret: string;
  readonly accessor: string;
  readonly expiresAtMs: number;
  /** When the deletion was acknowledged. */
  deletedAtMs: number;
}

export interface RevokedTokensResult {
  readonly violation: string | undefined;
  readonly timeline: readonly string[];
  readonly deleted: number;
  readonly expired: number;
  /** Requests with tokens that were valid, or may still have been. */
  readonly accepted: number;
  readonly refused: number;
  readonly traceHash: string;
}

export async function runRevokedTokens(seed: number | string): Promise<RevokedTokensResult> {
  const run = new RevokedTokensRun(String(seed));
  let violation: string | undefined;
  try {
    await run.run();
  } catch (error) {
    if (!(error instanceof Violation)) throw error;
    violation = error.message;
  }
  return run.end(violation);
}

class RevokedTokensRun {
  readonly #random: SimRandom;
  readonly #swarm: DatacenterSwarm;
  readonly #datacenter: Datacenter;
  readonly #counts = { deleted: 0, expired: 0, accepted: 0, refused: 0 };
  #nemesis: DatacenterNemesis | undefined;
  #violation: Violation | undefined;
  #isStopped = false;
  /** When the first tokens are created. Only tokens of the first seconds expire within the run. */
  #firstMs = 0;

  constructor(seed: string) {
    this.#random = new SimRandom(`${seed} revoked tokens`);
    this.#swarm = {
      ...drawDatacenterSwarm(this.#random.fork("swarm")),
      serverCount: 3,
      clientCount: 2,
      raftMultiplier: 1,
      // An agent with a fast clock rejects an expired token too early, one with a slow clock too
      // late.
      drift: 0,
      faults: ["partition", "partition", "client partition", "crash", "pause"],
      faultIntervalMs: 12_000,
      faultMaxMs: 12_000,
    };
    this.#datacenter = new Datacenter({
      seed,
      swarm: this.#swarm,
      rulesOf: () => ({}),
      settings: SETTINGS,
    });
  }

  async run(): Promise<void> {
    const { clock, world } = this.#datacenter;
    await this.#datacenter.startAll();
    await clock.run(START_MS);
    this.#firstMs = clock.now();
    const users = Array.from({ length: USER_COUNT }, (_, at) =>
      this.#useTokens(httpClient(world, `10.0.9.${at + 1}`), this.#random.fork(`user ${at}`)),
    );
    this.#nemesis = new DatacenterNemesis(
      this.#datacenter,
      this.#swarm,
      this.#random.fork("nemesis"),
    );
    await clock.run(FAULTS_MS);
    this.#nemesis.stop();
    await clock.run(RECOVERY_MS + 2 * PHASE_MS);
    this.#isStopped = true;
    await clock.until(Promise.all(users), FAULTS_MS);
    if (this.#violation !== undefined) throw this.#violation;
  }

  async end(violation: string | undefined): Promise<RevokedTokensResult> {
    const { traceHash } = this.#datacenter.links;
    this.#isStopped = true;
    await this.#datacenter.stop();
    const timeline = this.#nemesis?.timeline ?? [];
    return { violation, timeline, ...this.#counts, traceHash };
  }

  /**
   * Creates one token after the other, uses it, deletes it or lets it expire, and goes on using it.
   */
  async #useTokens(send: SendHttp, random: SimRandom): Promise<void> {
    while (!this.#isStopped) {
      const token = await this.#create(send, random);
      if (token === undefined) continue;
      const { expiresAtMs } = token;
      if (expiresAtMs < Infinity) await this.#use(send, random, token, expiresAtMs + PHASE_MS);
      else {
        await this.#use(send, random, token);
        await this.#delete(send, random, token);
        await this.#use(send, random, token);
      }
    }
  }

  async #create(send: SendHttp, random: SimRandom): Promise<Token | undefined> {
    const expires = this.#datacenter.clock.now() < this.#firstMs + PHASE_MS && random.chance(0.5);
    const lifetimeMs = expires ? LIFETIME_MIN_MS + PHASE_MS * (1 + random.float()) : 0;
    const body = JSON.stringify({
      Policies: [{ Name: await this.#policy(send, random) }],
      ...(lifetimeMs > 0 && { ExpirationTTL: `${Math.ceil(lifetimeMs)}ms` }),
    });
    const response = await this.#manage(send, random, {
      method: "PUT",
      path: "/v1/acl/token",
      body,
    });
    if (response?.status !== 200) return undefined;
    const { SecretID, AccessorID, ExpirationTime } = JSON.parse(response.body) as {
      readonly SecretID: string;
      readonly AccessorID: string;
      readonly ExpirationTime?: string;
    };
    const expiration = parseTime(ExpirationTime ?? "");
    const expiresAtMs = expiration === undefined ? Infinity : wallMsOf(expiration);
    if (expiresAtMs < Infinity) this.#counts.expired += 1;
    return { secret: SecretID, accessor: AccessorID, expiresAtMs, deletedAtMs: Infinity };
  }

  /** Creates a policy of its own for each token. */
  async #policy(send: SendHttp, random: SimRandom): Promise<string> {
    const Name = `p${random.between(0, 2 ** 40)}`;
    const body = JSON.stringify({ Name, Rules: RULES });
    await this.#manage(send, random, { method: "PUT", path: "/v1/acl/policy", body });
    return Name;
  }

  /** Repeats the deletion until a response says that the token is gone. */
  async #delete(send: SendHttp, random: SimRandom, token: Token): Promise<void> {
    const path = `/v1/acl/token/${token.accessor}`;
    while (!this.#isStopped) {
      const response = await this.#manage(send, random, { method: "DELETE", path });
      if (response?.status === 200) {
        token.deletedAtMs = this.#datacenter.clock.now();
        this.#counts.deleted += 1;
        return;
      }
    }
  }

  async #manage(
    send: SendHttp,
    random: SimRandom,
    request: { readonly method: string; readonly path: string; readonly body?: string },
  ) {
    await this.#datacenter.sleep(100 + 200 * random.float());
    const { host } = pick(random, this.#datacenter.agents);
    const headers = { "X-Consul-Token": ROOT, Connection: "keep-alive" };
    return send({ host, timeoutMs: TIMEOUT_MS, headers, ...request });
  }

  /**
   * Sends requests with a token until the given time.
   *
   * @param untilWallMs by default, after a random time
   */
  async #use(
    send: SendHttp,
    random: SimRandom,
    token: Token,
    untilWallMs = this.#datacenter.clock.wallMs() + PHASE_MS * 2 * random.float(),
  ): Promise<void> {
    const { clock, agents } = this.#datacenter;
    while (clock.wallMs() < untilWallMs && !this.#isStopped) {
      await this.#datacenter.sleep(500 * random.float());
      const agent = pick(random, agents);
      const { decidedBy, ...request } = pick(random, REQUESTS);
      const startedMs = clock.now();
      const startedWallMs = clock.wallMs();
      const headers = { "X-Consul-Token": token.secret, Connection: "keep-alive" };
      const call = { host: agent.host, timeoutMs: TIMEOUT_MS, headers, ...request };
      const response = await send(call);
      if (response?.status === 403) this.#counts.refused += 1;
      if (response === undefined || ![200, 404].includes(response.status)) continue;
      this.#counts.accepted += 1;
      const isExpired = startedWallMs > token.expiresAtMs;
      const validUntilMs =
        decidedBy === "leader" ? token.deletedAtMs : this.#knownToAll(token.deletedAtMs);
      if (!isExpired && startedMs <= validUntilMs) continue;
      const age = isExpired ? startedWallMs - token.expiresAtMs : startedMs - token.deletedAtMs;
      const end = isExpired ? "expiration" : "deletion";
      this.#report(
        agent,
        `${request.method} ${request.path} ${Math.round(age)} ms after the ${end}`,
      );
    }
  }

  /** Returns when every agent knows of a change. */
  #knownToAll(changedAtMs: number): number {
    const lastFaultMs = Math.max(...this.#datacenter.agents.map((agent) => agent.lastFaultMs));
    return Math.max(changedAtMs, lastFaultMs + RECOVERY_MS) + TTL_MS;
  }

  #report({ name }: SimAgent, what: string): void {
    const at = Math.round(this.#datacenter.clock.now() - 1_000_000);
    this.#violation ??= new Violation(`${at} ms: ${name} accepted a token: ${what}`);
    this.#isStopped = true;
  }
}
