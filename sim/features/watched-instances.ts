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
 */
import { headerOf, readStream, requestText, type WireResponse } from "../../src/http/testkit.ts";
import type { CheckServiceNode } from "../../src/model/index.ts";
import { SimRandom } from "../../src/platform/sim/index.ts";
import { InstanceJoin } from "../../src/server/endpoints/instance-join.ts";
import type { ServerRules } from "../../src/server/index.ts";
import { SERVER_RULES } from "../../src/server/server-rules.ts";
import { indexRow, type ReadView, type Store } from "../../src/server/state/index.ts";
import { Datacenter } from "../datacenter/datacenter.ts";
import { DatacenterNemesis } from "../datacenter/datacenter-nemesis.ts";
import { drawDatacenterSwarm, type DatacenterSwarm } from "../datacenter/datacenter-swarm.ts";
import { httpClient, type HttpCall, type SendHttp } from "../harness/http-client.ts";
import { Violation } from "../checkers/invariants.ts";
import { pick } from "../harness/pick.ts";
import type { SimAgent } from "../harness/simulated-agent.ts";

const ROOT = "11111111-2222-4333-8444-555555555555";
const READER = "22222222-2222-4333-8444-555555555555";
const READER_ACCESSOR = "33333333-2222-4333-8444-555555555555";
/**
 * The settings enable ACLs and keep dead servers. Otherwise autopilot would remove a partitioned
 * server.
 */
const SETTINGS =
  'autopilot { cleanup_dead_servers = false } acl { enabled = true default_policy = "deny" token_ttl = "2s" policy_ttl = "2s" ' +
  `tokens { initial_management = "${ROOT}" agent = "${ROOT}" } }`;
const FAULTS = ["partition", "client partition", "crash", "pause", "port cut"] as const;
const RARE_FAULTS = ["power cut", "hung disk", "full heap", "exception", "slow host"] as const;

const NODE_COUNT = 24;
const WATCHER_COUNT = 4;
const FAULTS_MS = 12_000;
const SETTLE_MAX_MS = 120_000;
/** The time within which a watcher must see a change, as docs/internals/guarantees.md promises. */
const CURRENT_WITHIN_MS = 15_000;
const TIMEOUT_MS = 5000;
const RETRY_MS = 500;

const READER_IDS = { AccessorID: READER_ACCESSOR, SecretID: READER };
/** The prefixes of the nodes that a policy of the reader denies. */
const [NO_NODE, EVERY_NODE] = ["x", "n"];
const DENIED = ["n2", "n3", EVERY_NODE];
const rulesOf = (denied: string): string =>
  'service "web" { policy = "read" } node_prefix "" { policy = "read" }' +
  (denied === NO_NODE ? "" : ` node_prefix "${denied}" { policy = "deny" }`);

/** Returns the prefix of the nodes that the reader may not read. */
function deniedIn({ acl }: ReadView): string {
  const token = acl.tokenBySecret(READER);
  const holders = [token, ...(token?.Roles ?? []).map(({ ID }) => acl.role(ID))];
  const [link] = holders.flatMap((holder) => holder?.Policies ?? []);
  const rules = link && acl.policy(link.ID)?.Rules;
  return [NO_NODE, ...DENIED].find((denied) => rulesOf(denied) === rules) ?? EVERY_NODE;
}

/** The checks read only fields that are equal in the store and in JSON. */
type Instance = CheckServiceNode;

const SELECTIONS: readonly (readonly [query: string, selects: (one: Instance) => boolean])[] = [
  ["", () => true],
  ["&passing", ({ Checks }) => (Checks ?? []).every(({ Status }) => Status === "passing")],
  ["&tag=a", ({ Service }) => Service.Tags?.includes("a") === true],
  ["&filter=Service.Port!=1", ({ Service }) => Service.Port !== 1],
];
/** A token that may read all nodes uses a feed, unless its query is consistent. */
const MODES = ["", "", "&consistent", "&stale", "&cached"];

/** Describes instances by the `ModifyIndex` of their records, which changes with each write. */
const describe = (instances: readonly Instance[]): string =>
  instances
    .map(({ Node, Service, Checks }) => {
      const checks = (Checks ?? []).map(({ CheckID, ModifyIndex }) => `${CheckID}@${ModifyIndex}`);
      return `${Node.Node}@${Node.ModifyIndex} ${Service.ModifyIndex} ${checks.join()}`;
    })
    .join("; ");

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
  readonly #send: SendHttp;
  readonly #counts = { responses: 0, restores: 0, policyChanges: 0 };
  /** The instances that servers had, by the index of the service. */
  readonly #states = new Map<number, readonly Instance[]>();
  /** The indexes to which the service can return by a restore. */
  readonly #restoredIndexes = new Set<number>();
  #isRestoring = false;
  #nemesis: DatacenterNemesis | undefined;
  #violation: Violation | undefined;
  /**
   * The last index at which a server had a given set of permissions for the reader, by the prefix
   * of the nodes that they deny.
   */
  readonly #permittedUntil = new Map<string, number>();
  #policy = { ID: "" };
  #role = { ID: "" };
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
      this.#recorded(SERVER_RULES.newStore(...options));
    const options = { seed, swarm: this.#swarm, rulesOf: () => ({ newStore }), settings: SETTINGS };
    this.#datacenter = new Datacenter(options);
    this.#send = httpClient(this.#datacenter.world, "10.0.9.1");
  }

  async run(): Promise<void> {
    const datacenter = this.#datacenter;
    const { clock } = datacenter;
    await datacenter.startAll();
    await clock.until(this.#prepare(), SETTLE_MAX_MS);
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
    const untilMs = clock.now() + FAULTS_MS;
    const changing = Promise.all([this.#changeInstances(untilMs), this.#operate(untilMs)]);
    this.#nemesis = new DatacenterNemesis(datacenter, this.#swarm, this.#random.fork("nemesis"));
    await clock.run(FAULTS_MS);
    this.#nemesis.stop();
    await clock.until(changing, SETTLE_MAX_MS);
    await clock.until(this.#settle(watchers), 2 * SETTLE_MAX_MS);
    if (this.#violation !== undefined) throw this.#violation;
  }

  async end(violation: string | undefined): Promise<WatchedInstancesResult> {
    this.#isStopped = true;
    await this.#datacenter.stop();
    return { violation, timeline: this.#nemesis?.timeline ?? [], ...this.#counts };
  }

  /** Records each state of the service in this store. */
  #recorded(store: Store): Store {
    const record = (): number => {
      // A stale read can find no instance yet. Its index is then that of the catalog, and no
      // response has an index below 1.
      const rows = [indexRow.nodes, indexRow.services, indexRow.checks];
      const index = Math.max(1, store.indexes.serviceIndex("web", rows));
      const view = store.view();
      const denied = deniedIn(view);
      const untilIndex = Math.max(store.lastIndex, this.#permittedUntil.get(denied) ?? 0);
      this.#permittedUntil.set(denied, untilIndex);
      if (this.#states.has(index)) return index;
      const join = new InstanceJoin(view);
      this.#states.set(
        index,
        view.instances("web").flatMap((one) => join.get(one) ?? []),
      );
      return index;
    };
    const restored = (): void => {
      const index = record();
      if (this.#isRestoring) this.#restoredIndexes.add(index);
    };
    store.observe({ applied: () => false, restored });
    const apply = store.apply.bind(store);
    store.apply = (index, command) => {
      const result = apply(index, command);
      record();
      return result;
    };
    return store;
  }

  async #prepare(): Promise<void> {
    const policy = { Name: "reader", Rules: rulesOf(NO_NODE) };
    // A write whose response is lost cannot be repeated, so the first one shows that a leader is
    // ready.
    await this.#putUntilDone("/v1/kv/ready", "");
    const create = async (kind: string, value: object) => {
      const { ID } = JSON.parse(await this.#putUntilDone(`/v1/acl/${kind}`, value)) as {
        ID: string;
      };
      return { ID };
    };
    this.#policy = await create("policy", policy);
    this.#role = await create("role", { Name: "reader", Policies: [this.#policy] });
    await create("token", { ...READER_IDS, Roles: [this.#role] });
    const registrations = Array.from({ length: NODE_COUNT }, (_, at) =>
      this.#putUntilDone("/v1/catalog/register", drawRegistration(this.#random, at)),
    );
    await Promise.all(registrations);
  }

  async #changeInstances(untilMs: number): Promise<void> {
    const random = this.#random.fork("instances");
    while (this.#datacenter.clock.now() < untilMs) {
      await this.#datacenter.sleep(600 * random.float());
      // Node 0 keeps its instance, so the service always has an index of its own.
      const at = random.between(1, NODE_COUNT + 3);
      const part = pick(random, [
        {},
        { ServiceID: "web" },
        { CheckID: "http" },
        { CheckID: "ping" },
      ]);
      void (random.chance(0.75)
        ? this.#put("/v1/catalog/register", drawRegistration(random, at))
        : this.#put("/v1/catalog/deregister", { Node: nodeName(at), ...part }));
    }
  }

  /** Changes the permissions of the reader, and saves and restores snapshots. */
  async #operate(untilMs: number): Promise<void> {
    const random = this.#random.fork("operator");
    let snapshot = await this.#exchangeSnapshot("GET", "");
    while (this.#datacenter.clock.now() < untilMs) {
      await this.#datacenter.sleep(3000 * random.float());
      if (random.chance(0.7)) {
        if ((await this.#changePermissions(random))?.status === 200) {
          this.#counts.policyChanges += 1;
        }
      } else if (snapshot === undefined) snapshot = await this.#exchangeSnapshot("GET", "");
      else {
        this.#isRestoring = true;
        if ((await this.#exchangeSnapshot("PUT", snapshot)) !== undefined) {
          this.#counts.restores += 1;
        }
        snapshot = undefined;
      }
    }
  }

  /** Mostly ends permissions that are complete, and grants them again if they are not. */
  async #changePermissions(random: SimRandom): Promise<WireResponse | undefined> {
    const [policy, role] = [this.#policy, this.#role];
    const setRules = (denied: string) =>
      this.#put(`/v1/acl/policy/${policy.ID}`, { Name: "reader", Rules: rulesOf(denied) });
    const setRole = (Policies: readonly object[]) =>
      this.#put(`/v1/acl/role/${role.ID}`, { Name: "reader", Policies });
    const tokenPath = `/v1/acl/token/${READER_ACCESSOR}`;
    const lastDenied = [...this.#permittedUntil].toSorted(([, a], [, b]) => b - a)[0]?.[0];
    if (lastDenied !== NO_NODE && random.chance(0.7)) {
      const links = pick(random, [{ Policies: [policy] }, { Roles: [role] }]);
      await Promise.all([setRules(NO_NODE), setRole([policy]), this.#put(tokenPath, links)]);
      return this.#put("/v1/acl/token", { ...READER_IDS, ...links });
    }
    const agent = pick(random, this.#datacenter.servers);
    return pick(random, [
      () => setRules(pick(random, DENIED)),
      () => setRules(pick(random, DENIED)),
      () => setRole([]),
      () => this.#put(tokenPath, {}),
      () => this.#send(callOf(agent, ROOT, { method: "DELETE", path: tokenPath })),
    ])();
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
      this.#counts.responses += 1;
      const found = describe(JSON.parse(response.body) as readonly Instance[]);
      const selected = this.#states.get(index)?.filter(selection[1]);
      const permitted = [...this.#permittedUntil].flatMap(([denied, untilIndex]) =>
        untilIndex >= index ? denied : [],
      );
      const possible = (token === ROOT ? [NO_NODE] : permitted).map(
        (denied) =>
          selected && describe(selected.filter(({ Node }) => !Node.Node.startsWith(denied))),
      );
      if (!possible.includes(found)) {
        this.#report(`${agent.name} shows ${path} at ${index} as ${found}, not ${possible[0]}`);
      }
      const mayDecrease = /stale|cached/.test(mode) || this.#restoredIndexes.has(index);
      if (index < previous && !mayDecrease) this.#report(`${agent.name} shows ${path} at ${index}`);
    }
  }

  async #settle(watchers: readonly Watcher[]): Promise<void> {
    const { clock } = this.#datacenter;
    // A new port changes the index, which ends all blocking queries.
    const last = { ...drawRegistration(this.#random, 0), Service: { Service: "web", Port: 3 } };
    await this.#putUntilDone("/v1/catalog/register", last);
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
  }

  async #isCurrent(watcher: Watcher): Promise<boolean> {
    const { leader } = this.#datacenter;
    const path = `/v1/health/service/web?consistent${watcher.selection[0]}`;
    const expected = leader && (await this.#send(callOf(leader, watcher.token, { path })));
    const { last } = watcher;
    if (expected?.status === 403) return last?.status === 403;
    if (expected?.status !== 200 || last?.body !== expected.body) return false;
    // The cache keeps all instances for `?passing`, and so has the header of that query.
    const names = [
      "X-Consul-Index",
      ...(watcher.mode === "&cached" ? [] : ["X-Consul-Results-Filtered-By-ACLs"]),
    ];
    return names.every((name) => headerOf(last, name) === headerOf(expected, name));
  }

  #put(path: string, value: unknown): Promise<WireResponse | undefined> {
    const agent = pick(this.#random, this.#datacenter.servers);
    return this.#send(callOf(agent, ROOT, { method: "PUT", path, body: JSON.stringify(value) }));
  }

  /** Returns the body of the response. */
  async #putUntilDone(path: string, value: unknown): Promise<string> {
    for (;;) {
      const response = await this.#put(path, value);
      if (response?.status === 200) return response.body;
      await this.#datacenter.sleep(RETRY_MS);
    }
  }

  /** Sends and returns bytes, as Latin-1. Without chunks, the body is the rest of the response. */
  async #exchangeSnapshot(method: string, body: string): Promise<string | undefined> {
    const { world, leader } = this.#datacenter;
    if (leader === undefined) return undefined;
    const { signal } = new AbortController();
    const connecting = world.network
      .at("10.0.9.2")
      .connect({ host: leader.host, port: 8500 }, { signal });
    const stream = await connecting.catch(() => undefined);
    if (stream === undefined) return undefined;
    const headers = { "Content-Length": String(body.length), "X-Consul-Token": ROOT };
    const head = requestText({ method, path: "/v1/snapshot", headers }).replace("1.1", "1.0");
    stream.write(Buffer.from(head + body, "latin1"));
    using _timeout = world.clock.after(TIMEOUT_MS, () => stream.destroy());
    return /^HTTP\S+ 200 .*?\r\n\r\n(.*)$/s.exec(await readStream(stream))?.[1];
  }

  #report(what: string): void {
    this.#violation ??= new Violation(what);
  }
}

/** Returns the name of a node: n10, n11, and so on. */
const nodeName = (at: number): string => `n${10 + at}`;

/**
 * Draws a random registration. It often changes only one of the node, the service and the checks.
 */
function drawRegistration(random: SimRandom, at: number): object {
  const usually = <T>(usual: T, other: T): T => (random.chance(0.75) ? usual : other);
  return {
    Node: nodeName(at),
    Address: usually("10.1.0.1", "10.1.0.2"),
    Service: {
      Service: "web",
      Port: usually(2, 1),
      Tags: usually(at % 3 === 0 ? null : ["a"], ["b"]),
    },
    Checks: [
      { CheckID: "http", Name: "http", ServiceID: "web", Status: usually("passing", "critical") },
      { CheckID: "ping", Name: "ping", Status: usually("passing", "warning") },
    ],
  };
}

function callOf(
  { host }: SimAgent,
  token: string,
  request: Pick<HttpCall, "method" | "path" | "body">,
): HttpCall {
  const headers = { "X-Consul-Token": token, Connection: "keep-alive" };
  return { host, timeoutMs: TIMEOUT_MS, headers, ...request };
}
