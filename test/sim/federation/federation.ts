/**
 * Simulates five datacenters of complete agents. Clients query every datacenter about every other
 * one while the WAN has partitions and packet loss and servers are restarted. The checks:
 *
 * 1. A query is answered by the datacenter that it names, or fails.
 * 2. Every query ends, even if its datacenter is unreachable.
 * 3. Each query causes a bounded number of requests between servers: no loops, no endless retries.
 * 4. After the end of all faults, all agents reach all datacenters.
 */
import { SimRandom } from "../../../src/platform/sim/index.ts";
import type { IncomingCall } from "../../../src/server/routing/answerer.ts";
import { SERVER_RULES } from "../../../src/server/server-rules.ts";
import type { WireResponse } from "../../../src/http/testkit.ts";
import { httpClient, type SendHttp } from "../harness/http-client.ts";
import { Violation } from "../checkers/invariants.ts";
import { type FaultWorld, faultWorld } from "../harness/fault-world.ts";
import type { SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

export const DATACENTER_COUNT = 5;
/** The least one-way latency between datacenters. Round trips take 20 to 300 ms. */
const WAN_MIN_MS = 10;
const WAN_MAX_MS = 150;
const LAN_MS = 0.5;

export interface Site {
  readonly name: string;
  readonly servers: readonly SimAgent[];
  readonly client: SimAgent;
}

export class Federation {
  readonly world: FaultWorld;
  readonly random: SimRandom;
  readonly sites: readonly Site[];
  /**
   * Number of requests for a key that servers received, from clients, other servers or themselves.
   */
  keyRequests = 0;

  constructor(seed: string) {
    const rulesOf = () => ({ answersLocally: (sent: IncomingCall) => this.#answersLocally(sent) });
    this.world = faultWorld(seed, { rulesOf });
    this.random = new SimRandom(`${seed} federation`);
    const names = Array.from({ length: DATACENTER_COUNT }, (_, i) => `dc${i + 1}`);
    this.sites = names.map((name, i) => this.#site(name, i + 1));
    this.#setLatencies();
  }

  /**
   * Creates a datacenter. Every second one has three servers. The others have one server, and can
   * fail as a whole.
   */
  #site(name: string, number: number): Site {
    const serverCount = number % 2 === 0 ? 3 : 1;
    const hosts = Array.from({ length: serverCount }, (_, i) => hostOf(number, i + 1));
    const clientHost = hostOf(number, 100);
    const others = Array.from({ length: DATACENTER_COUNT }, (_, i) => i + 1)
      .filter((other) => other !== number)
      .map((other) => `"${hostOf(other, 1)}"`);
    const settings =
      `datacenter = "${name}" ports { dns = -1 } performance { raft_multiplier = 1 leave_drain_time = "1s" } ` +
      'retry_interval = "1s" retry_interval_wan = "2s" ';
    const agentOf = (agentName: string, host: string, isServer: boolean): SimAgent => {
      const own = isServer
        ? `bootstrap_expect = ${serverCount} retry_join_wan = [${others.join()}]`
        : "";
      // After a graceful leave, an agent needs addresses to join, even a single server.
      const peers = [...hosts, clientHost].filter((other) => other !== host);
      return this.world.add(agentName, { host, hcl: settings + own, peers });
    };
    return {
      name,
      servers: hosts.map((host, i) => agentOf(`s${i + 1}-${name}`, host, true)),
      client: agentOf(`c-${name}`, clientHost, false),
    };
  }

  #answersLocally(sent: IncomingCall): boolean {
    if (sent.method === "KVS.Get") this.keyRequests += 1;
    return SERVER_RULES.answersLocally(sent);
  }

  #setLatencies(): void {
    const { links } = this.world.network;
    links.everywhere({ latency: { kind: "uniform", minMs: LAN_MS / 2, maxMs: LAN_MS } });
    for (const [i, one] of this.sites.entries()) {
      for (const other of this.sites.slice(i + 1)) {
        const minMs = WAN_MIN_MS + this.random.float() * (WAN_MAX_MS * 0.9 - WAN_MIN_MS);
        const latency = { kind: "uniform", minMs, maxMs: minMs * 1.1 } as const;
        for (const a of hostsOf(one)) {
          for (const b of hostsOf(other)) {
            links.between(a, b, { latency });
            links.between(b, a, { latency });
          }
        }
      }
    }
  }
}

const hostOf = (datacenter: number, machine: number): string => `10.0.${datacenter}.${machine}`;

export function hostsOf({ servers, client }: Site): readonly string[] {
  return [...servers, client].map(({ host }) => host);
}

const FAULTS_MS = 60_000;
const START_LIMIT_MS = 120_000;
const RECOVERY_MS = 300_000;
/** A dead connection is detected after 40 s; its requests may be retried once at another server. */
const ANSWER_MAX_MS = 90_000;
/**
 * Path of a query: a local server, a remote one, the remote leader. Without a leader, a server
 * retries up to 32 times, with pauses of up to 7/16 s.
 */
const REQUESTS_MAX = 40;

export interface FederationResult {
  readonly violation: string | undefined;
  readonly timeline: readonly string[];
  readonly sent: number;
  readonly answered: number;
  readonly keyRequests: number;
  readonly traceHash: string;
}

export async function runFederation(seed: number | string): Promise<FederationResult> {
  const federation = new Federation(`federation ${seed}`);
  const run = new FederationRun(federation);
  let violation: string | undefined;
  try {
    await run.run();
  } catch (error) {
    if (!(error instanceof Violation)) throw error;
    violation = error.message;
  }
  await federation.world.end();
  const { timeline, sent, answered } = run;
  const { keyRequests, world } = federation;
  return {
    violation,
    timeline,
    sent,
    answered,
    keyRequests,
    traceHash: world.network.links.traceHash,
  };
}

class FederationRun {
  readonly timeline: string[] = [];
  sent = 0;
  answered = 0;
  readonly #federation: Federation;
  readonly #random: SimRandom;
  readonly #send: SendHttp;
  #isStopped = false;
  #violation: Violation | undefined;

  constructor(federation: Federation) {
    this.#federation = federation;
    this.#random = federation.random.fork("run");
    // Clients run on their agents' hosts, so that no partition separates them.
    const clients = new Map(
      federation.world.agents.map(({ host }) => [host, httpClient(federation.world, host)]),
    );
    this.#send = async (send) => clients.get(send.host)?.(send);
  }

  async run(): Promise<void> {
    const { world, sites } = this.#federation;
    const { clock } = world;
    await clock.until(this.#federation.world.startAll(), START_LIMIT_MS);
    await this.#waitUntilConnected("at the start:", START_LIMIT_MS);
    await clock.until(Promise.all(sites.map((site) => this.#writeName(site))));
    const before = { requests: this.#federation.keyRequests, sent: this.sent };
    const clients = sites.flatMap((site) => [this.#runClient(site), this.#runClient(site)]);
    await clock.until(this.#injectFaults(), 2 * FAULTS_MS);
    this.#isStopped = true;
    await clock.until(Promise.all(clients), 2 * ANSWER_MAX_MS);
    if (this.#violation !== undefined) throw this.#violation;
    const requests = this.#federation.keyRequests - before.requests;
    const sent = this.sent - before.sent;
    if (requests > sent * REQUESTS_MAX) {
      throw new Violation(`${sent} queries caused ${requests} requests to servers`);
    }
    await this.#waitUntilConnected("after the end of all faults:", RECOVERY_MS);
  }

  async #writeName({ name, client }: Site): Promise<void> {
    const put = { method: "PUT", path: "/v1/kv/name", body: name };
    const response = await this.#send({ host: client.host, timeoutMs: ANSWER_MAX_MS, ...put });
    if (response?.body !== "true") throw new Violation(`${name} cannot write: ${response?.body}`);
  }

  /** Queries random datacenters, through random agents of this one. */
  async #runClient(site: Site): Promise<void> {
    const random = this.#random.fork("client");
    const { sites, world } = this.#federation;
    const agents = [...site.servers, site.client];
    while (!this.#isStopped) {
      const agent = agents[random.between(0, agents.length - 1)];
      const queried = sites[random.between(0, sites.length - 1)];
      if (agent === undefined || queried === undefined) return;
      const level = random.chance(0.3) ? "&stale" : random.chance(0.3) ? "&consistent" : "";
      const path = `/v1/kv/name?raw&dc=${queried.name}${level}`;
      const sentAt = world.clock.now();
      const response = await this.#send({ host: agent.host, path, timeoutMs: ANSWER_MAX_MS });
      this.sent += 1;
      // A stopped agent closes its connections at once.
      const isLate = world.clock.now() - sentAt >= ANSWER_MAX_MS;
      const query = `${agent.name} queries ${queried.name}${level}`;
      if (response !== undefined) this.#check(response, query, queried.name);
      else if (isLate) this.#report(`${query}: no response in time`);
      await this.#federation.world.sleep(random.between(50, 500));
    }
  }

  #check({ status, body }: WireResponse, query: string, expected: string): void {
    if (status === 200 && body !== expected) this.#report(`${query}: answered by ${body}`);
    // A restarted server may respond to a stale query before it has the key.
    if (status === 404 && !query.endsWith("&stale")) this.#report(`${query}: the key is missing`);
    if (status === 200) this.answered += 1;
  }

  /** Records the first violation and stops the clients. */
  #report(violation: string): void {
    this.#violation ??= new Violation(violation);
    this.#isStopped = true;
    this.#log(violation);
  }

  async #injectFaults(): Promise<void> {
    const { world } = this.#federation;
    const end = world.clock.now() + FAULTS_MS;
    const rolling = this.#restartServers(end);
    while (world.clock.now() < end && !this.#isStopped) {
      await this.#federation.world.sleep(this.#random.between(500, 5000));
      using _fault = this.#fault();
      await this.#federation.world.sleep(this.#random.between(1000, 20_000));
    }
    await rolling;
  }

  #fault(): Disposable {
    const { world, sites } = this.#federation;
    const { links } = world.network;
    const [one, other] = shuffled(sites, this.#random);
    if (one === undefined || other === undefined) throw new Error("no datacenters");
    const others = sites.filter((site) => site !== one).flatMap(hostsOf);
    switch (this.#random.between(0, 3)) {
      case 0:
        this.#log(`${one.name} is isolated`);
        return links.partition(hostsOf(one), others);
      case 1:
        this.#log(`${one.name} and ${other.name} are partitioned`);
        return links.partition(hostsOf(one), hostsOf(other));
      case 2:
        this.#log(`one-way partition from ${one.name} to ${other.name}`);
        return links.cut(hostsOf(one), hostsOf(other));
      default: {
        this.#log(`half of the packets from ${one.name} are lost`);
        const lost = this.#random.fork("loss");
        const own = new Set(hostsOf(one));
        return links.fault(({ from, to }) =>
          own.has(from) && !own.has(to) && lost.chance(0.5) ? "drop" : "pass",
        );
      }
    }
  }

  /** Restarts all servers, one after the other, after a crash or a graceful leave. */
  async #restartServers(end: number): Promise<void> {
    const random = this.#random.fork("rolling");
    const { world, sites } = this.#federation;
    const servers = shuffled(sites, random).flatMap((site) => site.servers);
    for (const server of servers) {
      if (world.clock.now() >= end) return;
      const isKilled = random.chance(0.5);
      this.#log(`${server.name} is ${isKilled ? "killed" : "stopped"}`);
      if (!isKilled) await Promise.race([server.leave(), this.#federation.world.sleep(10_000)]);
      server.crash();
      await this.#federation.world.sleep(random.between(500, 3000));
      await server.start();
      await this.#federation.world.sleep(random.between(1000, 4000));
    }
  }

  #log(event: string): void {
    this.timeline.push(`${Math.round(this.#federation.world.clock.now())} ${event}`);
  }

  async #waitUntilConnected(when: string, limitMs: number): Promise<void> {
    const { world, sites } = this.#federation;
    const { clock, agents } = world;
    const end = clock.now() + limitMs;
    const findProblem = async (): Promise<string | undefined> => {
      for (const agent of agents) {
        for (const { name } of sites) {
          const path = `/v1/status/leader?dc=${name}`;
          const response = await this.#send({ host: agent.host, path, timeoutMs: 10_000 });
          const isThere = response?.status === 200 && response.body !== '""';
          if (!isThere) return `${agent.name} does not reach ${name}: ${response?.body}`;
        }
      }
      return undefined;
    };
    for (;;) {
      const problem = await clock.until(findProblem());
      if (problem === undefined) return;
      if (clock.now() > end) throw new Violation(`${when} ${problem}`);
      await clock.run(1000);
    }
  }
}

function shuffled<T>(items: readonly T[], random: SimRandom): readonly T[] {
  return items
    .map((item) => ({ item, rank: random.float() }))
    .sort((a, b) => a.rank - b.rank)
    .map(({ item }) => item);
}
