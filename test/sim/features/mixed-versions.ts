/**
 * One run of a datacenter whose servers change between the versions 1.8 and 1.16 under faults,
 * while a client writes intentions and registers services of the mesh. One server stays old until
 * the second half.
 *
 * 1. No record that Consul 1.8 lacks is committed before that server was upgraded.
 * 2. All servers have the same state at the same index.
 * 3. In the end the feature gates are open, each service has a virtual IP of its own, and every
 *    acknowledged intention exists.
 */
import { SYSTEM_METADATA, virtualIpOf } from "../../../src/model/index.ts";
import { SimRandom, type ProcessLifetime } from "../../../src/platform/sim/index.ts";
import { TAGS_OF_CONSUL_18 } from "../../../src/server/consul-1.8-testkit.ts";
import { indexRow, type ReadView, type Store } from "../../../src/server/state/index.ts";
import { Datacenter } from "../datacenter/datacenter.ts";
import { DatacenterNemesis } from "../datacenter/datacenter-nemesis.ts";
import { ObservedStore, StoreObserver } from "../datacenter/datacenter-stores.ts";
import { drawDatacenterSwarm, type DatacenterSwarm } from "../datacenter/datacenter-swarm.ts";
import { httpClient, type SendHttp } from "../harness/http-client.ts";
import { Violation } from "../checkers/invariants.ts";
import { pick } from "../harness/pick.ts";
import type { SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

export interface VersionsResult {
  readonly violation: string | undefined;
  readonly simulatedMs: number;
  readonly elections: number;
  /** The number of acknowledged writes. */
  readonly operations: number;
}

/**
 * The settings keep dead servers. Otherwise autopilot would remove the old server while it is down,
 * and the feature gates could then open.
 */
const SETTINGS = "autopilot { cleanup_dead_servers = false }";
const PHASE_MS = 4000;
const STEP_MS = 1000;
const RECOVERY_MS = 200_000;
const REQUEST_TIMEOUT_MS = 1500;
const THINK_TIME_MS = 1200;
const SERVICES = ["a", "b", "c"];

export async function runMixedVersions({
  seed,
}: {
  readonly seed: number | string;
}): Promise<VersionsResult> {
  const scenario = new VersionsScenario(String(seed));
  const { datacenter } = scenario;
  const startedMs = datacenter.clock.now();
  let violation: string | undefined;
  try {
    await scenario.run();
  } catch (error) {
    violation = error instanceof Violation ? error.message : `${(error as Error).stack}`;
  }
  const simulatedMs = datacenter.clock.now() - startedMs;
  await scenario.stop();
  return {
    violation,
    simulatedMs,
    elections: datacenter.elections,
    operations: scenario.operations,
  };
}

class VersionsScenario {
  readonly datacenter: Datacenter;
  operations = 0;
  readonly #random: SimRandom;
  readonly #swarm: DatacenterSwarm;
  readonly #observer: StoreObserver;
  readonly #stores = new Map<string, Store>();
  /** The sources of acknowledged intentions; each is used once. */
  readonly #sources = new Set<string>();
  #nemesis: DatacenterNemesis | undefined;
  /** The servers that advertise Consul 1.8 at their next start. */
  readonly #old = new Set<string>();
  #hasOldServer = true;
  readonly #writes = new AbortController();

  constructor(seed: string) {
    this.#random = new SimRandom(`${seed} versions`);
    const swarm: DatacenterSwarm = {
      ...drawDatacenterSwarm(this.#random.fork("swarm")),
      serverCount: 3,
      clientCount: 0,
      raftMultiplier: 1,
      faults: ["crash", "power cut", "pause", "partition"],
      faultIntervalMs: this.#random.between(2000, 6000),
      faultMaxMs: 5000,
    };
    this.#swarm = swarm;
    this.#observer = new StoreObserver({
      onFirst: () => {},
      onEach: ({ server }, { index }) => this.#requireOldState(server, index),
      onRestored: ({ server }, index) => this.#requireOldState(server, index),
    });
    const rulesOf = ({ name, startCount }: SimAgent, lifetime: ProcessLifetime) => ({
      ...(this.#old.has(name) && TAGS_OF_CONSUL_18),
      newStore: (): Store => {
        const store = new ObservedStore(this.#observer, { server: name, startCount, lifetime });
        this.#stores.set(name, store);
        return store;
      },
    });
    this.datacenter = new Datacenter({ seed, swarm, rulesOf, settings: SETTINGS });
  }

  async run(): Promise<void> {
    const { datacenter } = this;
    const { servers, clock } = datacenter;
    const last = pick(this.#random, servers);
    const others = servers.filter((server) => server !== last);
    for (const server of servers) {
      if (server === last || this.#random.chance(0.5)) this.#old.add(server.name);
    }
    await datacenter.startAll();
    const writing = this.#write(httpClient(datacenter.world, "10.0.5.1"));
    this.#nemesis = new DatacenterNemesis(datacenter, this.#swarm, this.#random.fork("nemesis"));
    for (const server of others) {
      await this.#advance(this.#random.float() * PHASE_MS);
      if (this.#random.chance(0.5)) this.#restartAs(server, pick(this.#random, ["old", "new"]));
    }
    for (const server of [...others, last].filter(({ name }) => this.#old.has(name))) {
      await this.#advance((this.#random.float() * PHASE_MS) / 2);
      if (server === last) this.#hasOldServer = false;
      this.#restartAs(server, "new");
    }
    await this.#advance(PHASE_MS);
    this.#nemesis.stop();
    this.#writes.abort();
    await clock.until(writing);
    const deadline = clock.now() + RECOVERY_MS;
    for (let reason = this.#unfinished(); reason !== undefined; reason = this.#unfinished()) {
      if (clock.now() > deadline) throw new Violation(`after the end of all faults, ${reason}`);
      await this.#advance(STEP_MS);
    }
    for (const [name, store] of this.#stores) this.#observer.compare(name, store);
    this.#observer.assertNoViolation();
  }

  async stop(): Promise<void> {
    this.#writes.abort();
    this.#nemesis?.stop();
    await this.datacenter.stop();
  }

  #requireOldState(server: string, index: number): void {
    const view = this.#stores.get(server)?.view();
    if (!this.#hasOldServer || view === undefined) return;
    const hasEntries = view.index(indexRow.configEntries) > 0;
    if (view.hasSystemMetadata() || hasEntries) {
      this.#observer.violation ??= `${server} has a record of Consul 1.16 at ${index}, beside a server of Consul 1.8`;
    }
  }

  /**
   * Restarts a server with the tags of another version. A server that is down, or is starting,
   * gets them at its next start.
   */
  #restartAs(server: SimAgent, version: "old" | "new"): void {
    const { datacenter } = this;
    if (version === "old") this.#old.add(server.name);
    else this.#old.delete(server.name);
    const restart = async (): Promise<void> => {
      while (!server.isUp) await datacenter.sleep(STEP_MS);
      datacenter.crash(server);
      await datacenter.restart(server);
    };
    void restart();
  }

  async #write(send: SendHttp): Promise<void> {
    const random = this.#random.fork("writes");
    for (let count = 0; !this.#writes.signal.aborted; count += 1) {
      const [source, name] = [`s${count}`, pick(random, SERVICES)];
      const Service = { Service: name, Connect: { Native: true } };
      const [method, path, body] = pick<readonly [string, string, object]>(random, [
        [
          "POST",
          "connect/intentions",
          { SourceName: source, DestinationName: "x", Action: "allow" },
        ],
        ["PUT", `connect/intentions/exact?source=${source}&destination=y`, { Action: "allow" }],
        ["PUT", "catalog/register", { Node: `n${count % 3}`, Address: "10.1.0.1", Service }],
      ]);
      const { host } = pick(random, this.datacenter.servers);
      const request = { host, method, path: `/v1/${path}`, body: JSON.stringify(body) };
      const response = await send({ ...request, timeoutMs: REQUEST_TIMEOUT_MS });
      if (response?.status === 200) {
        this.operations += 1;
        if (path.startsWith("connect")) this.#sources.add(source);
      }
      await this.datacenter.sleep(random.float() * THINK_TIME_MS);
    }
  }

  /** Returns what has not happened yet. */
  #unfinished(): string | undefined {
    const { leader, servers } = this.datacenter;
    const store = this.#stores.get(leader?.name ?? "");
    if (store === undefined) return "there is no leader";
    const isBehind = ({ name, isUp }: SimAgent): boolean =>
      !isUp || (this.#stores.get(name)?.lastIndex ?? 0) < this.#observer.highestIndex;
    const behind = servers.find(isBehind);
    if (behind !== undefined) return `${behind.name} does not catch up`;
    const view = store.view();
    const keys = [SYSTEM_METADATA.virtualIps, SYSTEM_METADATA.intentionFormat];
    const missing = keys.find((key) => view.systemMetadata(key) === undefined);
    if (missing !== undefined) return `${missing} is not set`;
    const stored = new Set(view.intentions.all().map(({ SourceName }) => SourceName));
    const lost = [...this.#sources].find((source) => !stored.has(source));
    return lost === undefined ? faultOfAddresses(view) : `the intention of ${lost} is lost`;
  }

  async #advance(durationMs: number): Promise<void> {
    await this.datacenter.clock.run(durationMs);
    this.#observer.assertNoViolation();
  }
}

function faultOfAddresses(view: ReadView): string | undefined {
  const owners = new Map<string, string>();
  for (const { Service: instance } of view.allMeshInstances()) {
    const { Service: name } = instance;
    const address = view.virtualIp(name)?.address;
    if (address === undefined || virtualIpOf(instance) !== address) {
      return `${name} lacks its virtual IP`;
    }
    if ((owners.get(address) ?? name) !== name) return `${name} shares its virtual IP`;
    owners.set(address, name);
  }
  return undefined;
}
