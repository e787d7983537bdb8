/**
 * Simulates client agents that watch a service, through feeds and blocking queries. Meanwhile
 * instances and permissions change, snapshots are restored, and agents fail. The checks:
 *
 * 1. Each response has exactly the instances that a server had at its index, as its query and its
 *    permissions select them. The token had these permissions at that index or later. So it
 *    receives no change that follows the end of a permission.
 * 2. The index of a watcher does not decrease, unless it allows stale reads, or a snapshot was
 *    restored.
 * 3. At most 15 s after the first write that follows the last fault, each watcher has the same
 *    response as a caller of the leader.
 * 4. The DNS answers of the client agents pass the checks of service-lookups.ts, and are current
 *    within the same 15 s.
 */
import { headerOf, type WireResponse } from "../../../src/http/testkit.ts";
import { SimRandom } from "../../../src/platform/sim/index.ts";
import type { ServerRules } from "../../../src/server/index.ts";
import { SERVER_RULES } from "../../../src/server/server-rules.ts";
import { Datacenter } from "../datacenter/datacenter.ts";
import { DatacenterNemesis } from "../datacenter/datacenter-nemesis.ts";
import { drawDatacenterSwarm, type DatacenterSwarm } from "../datacenter/datacenter-swarm.ts";
import { httpClient, type SendHttp } from "../harness/http-client.ts";
import { Violation } from "../checkers/invariants.ts";
import { pick } from "../harness/pick.ts";
import { drawLookupSettings, ServiceLookups, type LookupSettings } from "./service-lookups.ts";
import {
  callOf,
  describe,
  READER,
  RETRY_MS,
  ROOT,
  SELECTIONS,
  WatchedService,
  type Instance,
} from "./watched-service.ts";
import type { SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

/**
 * Returns settings that enable ACLs and keep dead servers. Otherwise autopilot would remove a
 * partitioned server.
 */
const settingsOf = ({ token, hcl }: LookupSettings): string =>
  'autopilot { cleanup_dead_servers = false } acl { enabled = true default_policy = "deny" token_ttl = "2s" policy_ttl = "2s" ' +
  `tokens { initial_management = "${ROOT}" agent = "${ROOT}" dns = "${token}" } } ${hcl}`;
const FAULTS = ["partition", "client partition", "crash", "pause", "port cut"] as const;
const RARE_FAULTS = ["power cut", "hung disk", "full heap", "exception", "slow host"] as const;

const WATCHER_COUNT = 4;
const FAULTS_MS = 12_000;
const CHANGE_INTERVAL_MS = 300;
/** The mean times between the lookups at an agent. With the longest, events outnumber lookups. */
const LOOKUP_INTERVALS_MS = [250, 250, 1500];
const SETTLE_MAX_MS = 120_000;
/** The time within which a watcher must see a change, as docs/internals/guarantees.md promises. */
const CURRENT_WITHIN_MS = 15_000;

/** A token that may read all nodes uses a feed, unless its query is consistent. */
const MODES = ["", "", "&consistent", "&stale", "&cached"];

interface Watcher {
  readonly agent: SimAgent;
  readonly token: string;
  readonly mode: string;
  readonly selection: (typeof SELECTIONS)[number];
  last?: WireResponse;
}

export interface WatchedInstancesResult {
  readonly violation: string | undefined;
  readonly timeline: readonly string[];
  readonly responses: number;
  readonly restores: number;
  readonly policyChanges: number;
}

export async function runWatchedInstances(seed: number): Promise<WatchedInstancesResult> {
  const run = new WatchedInstancesRun(String(seed));
  let violation: string | undefined;
  try {
    await run.run();
  } catch (error) {
    if (!(error instanceof Violation)) throw error;
    violation = error.message;
  }
  return run.end(violation);
}

class WatchedInstancesRun {
  readonly #random: SimRandom;
  readonly #swarm: DatacenterSwarm;
  readonly #datacenter: Datacenter;
  readonly #service: WatchedService;
  readonly #lookups: ServiceLookups;
  #responseCount = 0;
  #nemesis: DatacenterNemesis | undefined;
  #violation: Violation | undefined;
  #isStopped = false;

  constructor(seed: string) {
    const random = (this.#random = new SimRandom(`${seed} watched instances`));
    this.#swarm = {
      ...drawDatacenterSwarm(random.fork("swarm")),
      serverCount: 3,
      clientCount: 2,
      raftMultiplier: 1,
      faults: [...FAULTS, pick(random, RARE_FAULTS)],
      faultIntervalMs: 3000,
      faultMaxMs: 6000,
    };
    const newStore: ServerRules["newStore"] = (...options) =>
      this.#service.recorded(SERVER_RULES.newStore(...options));
    const dns = drawLookupSettings(random.fork("dns"));
    const settings = settingsOf(dns);
    const options = { seed, swarm: this.#swarm, rulesOf: () => ({ newStore }), settings };
    this.#datacenter = new Datacenter({ ...options, clientDnsPort: 8600 });
    this.#service = new WatchedService(this.#datacenter, random);
    this.#lookups = new ServiceLookups(this.#datacenter, this.#service, dns);
  }

  async run(): Promise<void> {
    const datacenter = this.#datacenter;
    const { clock } = datacenter;
    await datacenter.startAll();
    await clock.until(this.#service.prepare(), SETTLE_MAX_MS);
    const clients = datacenter.agents.filter(({ isServer }) => !isServer);
    const watchers = Array.from({ length: WATCHER_COUNT }, (_, at): Watcher => {
      const random = this.#random.fork("watcher");
      const [agent, token] = [pick(random, clients), pick(random, [ROOT, READER])];
      const watcher = {
        agent,
        token,
        mode: pick(random, MODES),
        selection: pick(random, SELECTIONS),
      };
      void this.#watch(watcher, httpClient(datacenter.world, `10.0.8.${at + 1}`), random);
      return watcher;
    });
    for (const agent of clients) void this.#lookUp(agent, this.#random.fork("lookups"));
    const untilMs = clock.now() + FAULTS_MS;
    const changing = this.#service.keepChanging(untilMs, CHANGE_INTERVAL_MS);
    this.#nemesis = new DatacenterNemesis(datacenter, this.#swarm, this.#random.fork("nemesis"));
    await clock.run(FAULTS_MS);
    this.#nemesis.stop();
    await clock.until(changing, SETTLE_MAX_MS);
    await clock.until(this.#settle(watchers, clients), 2 * SETTLE_MAX_MS);
    if (this.#violation !== undefined) throw this.#violation;
  }

  async end(violation: string | undefined): Promise<WatchedInstancesResult> {
    this.#isStopped = true;
    await this.#datacenter.stop();
    const timeline = this.#nemesis?.timeline ?? [];
    return { violation, timeline, responses: this.#responseCount, ...this.#service.counts };
  }

  async #watch(watcher: Watcher, send: SendHttp, random: SimRandom): Promise<void> {
    const { agent, token, mode, selection } = watcher;
    let index = 0;
    while (!this.#isStopped) {
      // A slow watcher misses versions.
      if (random.chance(0.2)) await this.#datacenter.sleep(1500 * random.float());
      const path = `/v1/health/service/web?wait=2s&index=${index}${mode}${selection[0]}`;
      const response = await send(callOf(agent, token, { path }));
      if (response?.status !== 200) {
        if (response?.status === 403) watcher.last = response;
        await this.#datacenter.sleep(RETRY_MS);
        continue;
      }
      const previous = index;
      index = Number(headerOf(response, "X-Consul-Index"));
      watcher.last = response;
      this.#responseCount += 1;
      const found = describe(JSON.parse(response.body) as readonly Instance[]);
      const possible = this.#service.possibleAt(index, token, selection[1]).map(describe);
      if (!possible.includes(found)) {
        this.#report(`${agent.name} shows ${path} at ${index} as ${found}, not ${possible[0]}`);
      }
      const mayDecrease = /stale|cached/.test(mode) || this.#service.restoredIndexes.has(index);
      if (index < previous && !mayDecrease) this.#report(`${agent.name} shows ${path} at ${index}`);
    }
  }

  async #lookUp(agent: SimAgent, random: SimRandom): Promise<void> {
    const intervalMs = pick(random, LOOKUP_INTERVALS_MS);
    while (!this.#isStopped) {
      const problem = await this.#lookups.validateAnswer(agent, pick(random, ["", "a"]));
      if (problem !== undefined) this.#report(problem);
      await this.#datacenter.sleep(2 * intervalMs * random.float());
    }
  }

  async #settle(watchers: readonly Watcher[], clients: readonly SimAgent[]): Promise<void> {
    const { clock } = this.#datacenter;
    await this.#service.changePort();
    const untilMs = clock.now() + CURRENT_WITHIN_MS;
    for (const watcher of watchers) {
      while (this.#violation === undefined && !(await this.#isCurrent(watcher))) {
        const { agent, mode, selection } = watcher;
        if (clock.now() > untilMs) {
          this.#report(`${agent.name} stays behind: ${mode}${selection[0]}`);
        }
        await this.#datacenter.sleep(RETRY_MS);
      }
    }
    for (const agent of clients) {
      while (this.#violation === undefined && !(await this.#lookups.isCurrent(agent))) {
        if (clock.now() > untilMs) this.#report(`${agent.name} stays behind in DNS`);
        await this.#datacenter.sleep(RETRY_MS);
      }
    }
  }

  #isCurrent({ token, mode, selection, last }: Watcher): Promise<boolean> {
    const path = `/v1/health/service/web?consistent${selection[0]}`;
    return this.#service.isCurrent(last, { path, token, isCached: mode === "&cached" });
  }

  #report(what: string): void {
    this.#violation ??= new Violation(what);
  }
}
