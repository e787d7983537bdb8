/**
 * Simulates programs that watch a service of another datacenter over slow links, at servers and at
 * a client agent, through feeds and deltas. Meanwhile instances and permissions change, snapshots
 * are restored, links are cut, and servers crash. The checks:
 *
 * 1. Each response has exactly the instances that the owner had at its index, as its query and its
 *    permissions select them. The token had these permissions at that index or later. So it
 *    receives no change that follows the end of a permission.
 * 2. A request that starts `CUT_NOTICED_MS` after the end of a permission does not get the earlier
 *    instances either, unless it asks for a cached result.
 * 3. After the faults, each watcher gets the same response as a caller of the owner's leader.
 */
import { headerOf, type WireResponse } from "../../../src/http/testkit.ts";
import type { ServiceNode } from "../../../src/model/index.ts";
import { SimRandom } from "../../../src/platform/sim/index.ts";
import type { ServerRules } from "../../../src/server/index.ts";
import { SERVER_RULES } from "../../../src/server/server-rules.ts";
import { Violation } from "../checkers/invariants.ts";
import {
  callOf,
  describe,
  READER,
  ROOT,
  SELECTIONS,
  WatchedService,
  type Instance,
  type Selection,
} from "../features/watched-service.ts";
import { httpClient } from "../harness/http-client.ts";
import { pick } from "../harness/pick.ts";
import { type FaultWorld, faultWorld } from "../harness/fault-world.ts";
import type { SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

/** The settings of all agents. Most of them omit background work, which makes a run cheaper. */
const SETTINGS = `primary_datacenter = "dc1" ports { dns = -1 } connect { enabled = false }
  disable_coordinates = true gossip_lan { gossip_interval = "1s" probe_interval = "5s" }
  retry_interval = "1s" retry_interval_wan = "1s" autopilot { cleanup_dead_servers = false }
  acl { enabled = true default_policy = "deny" enable_token_replication = true
    tokens { initial_management = "${ROOT}" agent = "${ROOT}" replication = "${ROOT}" } }`;

/** The rates of the links. The list of all instances has about 10 kB. */
const RATES_BYTES_PER_S = [20_000, 100_000];
/** Cuts that connections outlast, that end subscriptions, and that end all connections. */
const CUTS_MS = [2000, 8000, 8000, 14_000, 20_000, 45_000];
const FAULTS_MS = 20_000;
const CHANGE_INTERVAL_MS = 1000;
/**
 * The 10 s of docs/deploy/sizing.md#large-services, and the time that the last bytes before a cut
 * can need.
 */
const CUT_NOTICED_MS = 12_000;
/** Gossip needs up to a minute to find a server again that it has marked as failed. */
const CURRENT_WITHIN_MS = 90_000;
const START_MAX_MS = 120_000;
const REQUEST_TIMEOUT_MS = 120_000;
const RETRY_MS = 1000;

/** A kind of list that a program watches. */
interface Listing {
  readonly path: string;
  readonly selections: readonly Selection[];
  /** A token that may read all nodes uses a feed of the health, unless its query is consistent. */
  readonly modes: readonly string[];
  /** Returns the nodes of a response, and a text that identifies the versions of its records. */
  readonly read: (body: string) => Readonly<{ nodes: readonly string[]; text: string }>;
  /** Returns that text for the instances of a server. */
  readonly describe: (instances: readonly Instance[]) => string;
}

const HEALTH: Listing = {
  path: "/v1/health/service/web",
  selections: SELECTIONS,
  modes: ["", "", "", "&consistent", "&stale", "&cached"],
  read: (body) => {
    const instances = JSON.parse(body) as readonly Instance[];
    return { nodes: instances.map(({ Node }) => Node.Node), text: describe(instances) };
  },
  describe,
};
const CATALOG: Listing = {
  path: "/v1/catalog/service/web",
  selections: SELECTIONS.filter(([query]) => query === "" || query.startsWith("&tag")),
  modes: ["", "&stale"],
  read: (body) => {
    const records = JSON.parse(body) as readonly ServiceNode[];
    const text = records.map(({ Node, Address, ModifyIndex }) => [Node, Address, ModifyIndex]);
    return { nodes: records.map(({ Node }) => Node), text: text.join() };
  },
  describe: (instances) =>
    instances.map(({ Node, Service }) => [Node.Node, Node.Address, Service.ModifyIndex]).join(),
};

interface Site {
  readonly name: string;
  readonly agents: readonly SimAgent[];
}

interface Watcher {
  readonly agent: SimAgent;
  readonly token: string;
  readonly listing: Listing;
  readonly selection: Selection;
  readonly mode: string;
  /** The path with all parameters but the index. */
  readonly path: string;
  last?: WireResponse;
}

export interface RemoteWatchersResult {
  readonly violation: string | undefined;
  readonly timeline: readonly string[];
  readonly counts: Readonly<Record<"responses" | "cuts" | "restores" | "policyChanges", number>>;
}

/**
 * Runs one seed.
 *
 * @param datacenterCount at least 2. One datacenter owns the service, and all others watch it.
 */
export async function runRemoteWatchers(
  seed: number,
  datacenterCount = 2,
): Promise<RemoteWatchersResult> {
  const run = new RemoteWatchersRun(`remote watchers ${seed}`, datacenterCount);
  try {
    await run.run();
  } catch (error) {
    if (!(error instanceof Violation)) throw error;
    return await run.end(error.message);
  }
  return await run.end(undefined);
}

class RemoteWatchersRun {
  readonly #world: FaultWorld;
  readonly #random: SimRandom;
  readonly #owner: Site;
  readonly #others: readonly Site[];
  readonly #service: WatchedService;
  readonly #timeline: string[] = [];
  readonly #counts = { responses: 0, cuts: 0 };
  #violation: Violation | undefined;
  #isStopped = false;

  constructor(seed: string, datacenterCount: number) {
    const world = (this.#world = faultWorld(seed, { hcl: SETTINGS }));
    const random = (this.#random = new SimRandom(seed));

    // A secondary datacenter learns of the end of a permission by replication.
    const [ownerNumber, watchingNumber] = random.chance(0.75) ? [1, 2] : [2, 1];
    const owner = (this.#owner = this.#createSite(ownerNumber, random.chance(0.1) ? 3 : 1, 0));
    this.#others = Array.from({ length: datacenterCount - 1 }, (_, at) =>
      at === 0 ? this.#createSite(watchingNumber, 1, 1) : this.#createSite(at + 2, 1, 0),
    );
    this.#slowDownLinks();
    this.#log(`${owner.name} has the service, and ${owner.agents.length} servers`);

    const datacenter = {
      world,
      servers: owner.agents,
      primary: ownerNumber === 1 ? undefined : this.#others[0]?.agents[0],
      get leader() {
        return owner.agents.find(({ isLeader }) => isLeader);
      },
      sleep: world.sleep,
    };
    this.#service = new WatchedService(datacenter, random.fork("service"));
  }

  async run(): Promise<void> {
    const { clock } = this.#world;
    await clock.until(this.#world.startAll(), START_MAX_MS);
    await clock.until(this.#service.prepare(), START_MAX_MS);

    // One server has enough watchers that they share its subscriptions and calls.
    const watchers = this.#others.flatMap((site, at) =>
      Array.from({ length: at === 0 ? 4 : 1 }, () => this.#startWatcher(site)),
    );
    const untilMs = clock.now() + FAULTS_MS;
    await clock.until(
      Promise.all([
        this.#service.keepChanging(untilMs, CHANGE_INTERVAL_MS),
        this.#injectFaults(untilMs),
      ]),
    );

    await clock.until(this.#settle(watchers));
    if (this.#violation !== undefined) throw this.#violation;
  }

  async end(violation: string | undefined): Promise<RemoteWatchersResult> {
    this.#isStopped = true;
    await this.#world.end();
    const counts = { ...this.#counts, ...this.#service.counts };
    return { violation, timeline: this.#timeline, counts };
  }

  #createSite(number: number, serverCount: number, clientCount: number): Site {
    const name = `dc${number}`;
    const hostOf = (at: number): string => `10.${number}.0.${at + 1}`;
    const newStore: ServerRules["newStore"] = (...options) => {
      const store = SERVER_RULES.newStore(...options);
      return name === this.#owner.name ? this.#service.recorded(store) : store;
    };
    const ofServers = `bootstrap_expect = ${serverCount} performance { raft_multiplier = 3 }
      retry_join_wan = ["10.${number === 1 ? 2 : 1}.0.1"]`;

    const agents = Array.from({ length: serverCount + clientCount }, (_, at) => {
      const isServer = at < serverCount;
      return this.#world.add(`${isServer ? "s" : "c"}${at + 1}-${name}`, {
        host: hostOf(at),
        hcl: `datacenter = "${name}" ${isServer ? ofServers : ""}`,
        peers: at === 0 ? [] : [hostOf(0)],
        rulesOf: () => ({ newStore }),
      });
    });
    return { name, agents };
  }

  /** Gives the links between datacenters a round trip of about 200 ms, a low rate and 1 % loss. */
  #slowDownLinks(): void {
    const bytesPerS = pick(this.#random, RATES_BYTES_PER_S);
    const latency = { kind: "uniform", minMs: 90, maxMs: 110 } as const;
    for (const site of [this.#owner, ...this.#others]) {
      for (const from of hostsOf(site)) {
        for (const to of this.#hostsOutside(site)) {
          this.#world.network.links.between(from, to, { latency, bytesPerS, lossRatio: 0.01 });
        }
      }
    }
    this.#log(`the links have ${bytesPerS} bytes/s`);
  }

  #hostsOutside(site: Site): readonly string[] {
    return this.#world.agents
      .filter((agent) => !site.agents.includes(agent))
      .map(({ host }) => host);
  }

  async #injectFaults(untilMs: number): Promise<void> {
    const random = this.#random.fork("faults");
    const { clock, network } = this.#world;
    for (;;) {
      await this.#world.sleep(random.between(2000, 8000));
      if (clock.now() >= untilMs) return;
      const site = random.chance(0.5) ? this.#owner : pick(random, this.#others);

      if (random.chance(0.2)) {
        const server = pick(
          random,
          site.agents.filter(({ isServer }) => isServer),
        );
        this.#log(`${server.name} crashes`);
        server.crash();
        await this.#world.sleep(random.between(100, 3000));
        await server.start();
        continue;
      }

      const [durationMs, isOneWay] = [pick(random, CUTS_MS), random.chance(0.25)];
      const hosts = [hostsOf(site), this.#hostsOutside(site)] as const;
      this.#log(`${site.name} ${isOneWay ? "cannot send" : "is cut off"} for ${durationMs} ms`);
      this.#counts.cuts += 1;
      using _cut = isOneWay ? network.links.cut(...hosts) : network.links.partition(...hosts);
      await this.#world.sleep(durationMs);
    }
  }

  #startWatcher(site: Site): Watcher {
    const random = this.#random.fork("watcher");
    const listing = random.chance(0.8) ? HEALTH : CATALOG;
    const [selection, mode] = [pick(random, listing.selections), pick(random, listing.modes)];
    const wait = pick(random, ["3s", "10s", "30s"]);
    const path = `${listing.path}?dc=${this.#owner.name}&wait=${wait}${mode}${selection[0]}`;
    const [agent, token] = [pick(random, site.agents), random.chance(0.65) ? READER : ROOT];
    const watcher = { agent, token, listing, selection, mode, path };
    void this.#watch(watcher, random);
    return watcher;
  }

  async #watch(watcher: Watcher, random: SimRandom): Promise<void> {
    const { agent, token } = watcher;
    const send = httpClient(this.#world, "10.0.8.1");
    let index = 0;
    while (!this.#isStopped) {
      // A slow watcher misses versions. One that has restarted asks for any version of a feed.
      if (random.chance(0.2)) await this.#world.sleep(3000 * random.float());
      if (random.chance(0.1)) index = random.between(0, 1);
      const call = callOf(agent, token, { path: `${watcher.path}&index=${index}` });
      const sentAtMs = this.#world.clock.now();
      const response = await send({ ...call, timeoutMs: REQUEST_TIMEOUT_MS });

      if (response?.status === 200) {
        index = Number(headerOf(response, "X-Consul-Index"));
        this.#check(watcher, response.body, index, sentAtMs);
      }
      if (response?.status === 200 || response?.status === 403) watcher.last = response;
      if (response?.status !== 200) await this.#world.sleep(RETRY_MS);
    }
  }

  #check(watcher: Watcher, body: string, index: number, sentAtMs: number): void {
    const { token, listing, selection, mode } = watcher;
    this.#counts.responses += 1;
    const { nodes, text } = listing.read(body);
    const textsFor = (reader: string) =>
      this.#service.possibleAt(index, reader, selection[1]).map(listing.describe);

    const possible = textsFor(token);
    if (!possible.includes(text)) {
      const problem = textsFor(ROOT).includes(text) ? "without a permission" : "that never existed";
      this.#report(watcher, `gets a list ${problem}, at ${index}: ${text}, not ${possible[0]}`);
    }

    if (token === ROOT || mode === "&cached") return;
    const denied = this.#service.deniedSince(sentAtMs - CUT_NOTICED_MS);
    const leaked = nodes.find((node) => denied.every((prefix) => node.startsWith(prefix)));
    if (leaked !== undefined) {
      this.#report(watcher, `still gets ${leaked} long after its permission`);
    }
  }

  async #settle(watchers: readonly Watcher[]): Promise<void> {
    const { clock } = this.#world;
    const readPermissions = (): string => this.#service.deniedSince(Infinity).join();
    let permissions = readPermissions();
    await this.#service.changePort();

    const untilMs = clock.now() + CURRENT_WITHIN_MS;
    for (const watcher of watchers) {
      const { listing, selection, token, mode } = watcher;
      const path = `${listing.path}?consistent${selection[0]}`;
      const source = { path, token, isCached: mode === "&cached" };
      while (!this.#violation && !(await this.#service.isCurrent(watcher.last, source))) {
        if (clock.now() > untilMs) this.#report(watcher, "stays behind");
        // Replication can change the permissions after the last write. As in Consul, that ends no
        // blocking query, and the query of a cached result waits for minutes. So write again.
        if (permissions !== readPermissions()) {
          permissions = readPermissions();
          await this.#service.changePort();
        }
        await this.#world.sleep(RETRY_MS);
      }
    }
  }

  #report({ agent, token, path }: Watcher, problem: string): void {
    if (this.#violation !== undefined) return;
    const who = token === ROOT ? "the management token" : "the reader";
    this.#violation = new Violation(`${who} at ${agent.name} ${problem} (${path})`);
    this.#log("a check fails");
  }

  #log(event: string): void {
    this.#timeline.push(`${Math.round(this.#world.clock.now())} ${event}`);
  }
}

const hostsOf = ({ agents }: Site): readonly string[] => agents.map(({ host }) => host);
