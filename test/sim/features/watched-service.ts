/**
 * The service `web` of the simulations with watchers. Its instances and the permissions of the
 * token `READER` change, and snapshots are restored. The states of all servers are recorded, so
 * that a check can tell which responses are possible.
 */
import { headerOf, readStream, requestText, type WireResponse } from "../../../src/http/testkit.ts";
import type { CheckServiceNode } from "../../../src/model/index.ts";
import type { SimPlatform, SimRandom } from "../../../src/platform/sim/index.ts";
import { InstanceJoin } from "../../../src/server/endpoints/instance-join.ts";
import { indexRow, type ReadView, type Store } from "../../../src/server/state/index.ts";
import { httpClient, type HttpCall, type SendHttp } from "../harness/http-client.ts";
import { pick } from "../harness/pick.ts";
import type { SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

/** The management token, which the settings of the agents must name. */
export const ROOT = "11111111-2222-4333-8444-555555555555";
export const READER = "22222222-2222-4333-8444-555555555555";
const READER_ACCESSOR = "33333333-2222-4333-8444-555555555555";

const NODE_COUNT = 24;
const TIMEOUT_MS = 5000;
export const RETRY_MS = 500;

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
export type Instance = CheckServiceNode;

/** The parameters of a health query, and the instances that they select. */
export type Selection = readonly [query: string, selects: (one: Instance) => boolean];
export const SELECTIONS: readonly Selection[] = [
  ["", () => true],
  ["&passing", ({ Checks }) => (Checks ?? []).every(({ Status }) => Status === "passing")],
  ["&tag=a", ({ Service }) => Service.Tags?.includes("a") === true],
  ["&filter=Service.Port!=1", ({ Service }) => Service.Port !== 1],
];

/** Describes instances by the `ModifyIndex` of their records, which changes with each write. */
export const describe = (instances: readonly Instance[]): string =>
  instances
    .map(({ Node, Service, Checks }) => {
      const checks = (Checks ?? []).map(({ CheckID, ModifyIndex }) => `${CheckID}@${ModifyIndex}`);
      return `${Node.Node}@${Node.ModifyIndex} ${Service.ModifyIndex} ${checks.join()}`;
    })
    .join("; ");

/** The datacenter that has the service. */
interface Owner {
  readonly world: SimPlatform;
  readonly servers: readonly SimAgent[];
  readonly leader: SimAgent | undefined;
  /** The server of the primary datacenter, if this is a secondary one. */
  readonly primary?: SimAgent | undefined;
  sleep(durationMs: number): Promise<void>;
}

export class WatchedService {
  readonly counts = { restores: 0, policyChanges: 0 };
  /** The indexes to which the service can return by a restore. */
  readonly restoredIndexes = new Set<number>();
  readonly #owner: Owner;
  readonly #clock: SimPlatform["clock"];
  readonly #random: SimRandom;
  readonly #send: SendHttp;
  /** The instances that servers had, by the index of the service. */
  readonly #states = new Map<number, readonly Instance[]>();
  /**
   * The last index at which a server had a given set of permissions for the reader, by the prefix
   * of the nodes that they deny.
   */
  readonly #permittedUntil = new Map<string, number>();
  /** The same for the primary datacenter's permissions, while a server had to ask for them. */
  readonly #permittedByPrimaryUntil = new Map<string, number>();
  /** The last time at which a server replaced such a set by another one. */
  readonly #endedAtMs = new Map<string, number>();
  /** The versions of the service and the permissions, and when the first server replaced each. */
  readonly #versions = [{ index: 0, denied: EVERY_NODE, untilMs: Infinity }];
  /** The highest Raft index that a server has applied. */
  #appliedIndex = 0;
  #isRestoring = false;
  /** The highest port that an instance has had. */
  #lastPort = 2;
  #policy = { ID: "" };
  #role = { ID: "" };

  constructor(owner: Owner, random: SimRandom) {
    this.#owner = owner;
    this.#clock = owner.world.clock;
    this.#random = random;
    this.#send = httpClient(owner.world, "10.0.9.1");
  }

  /** Records each state of the service in this store. */
  recorded(store: Store): Store {
    let previous = EVERY_NODE;
    const record = (): number => {
      // A stale read can find no instance yet. Its index is then that of the catalog, and no
      // response has an index below 1.
      const rows = [indexRow.nodes, indexRow.services, indexRow.checks];
      const index = Math.max(1, store.indexes.serviceIndex("web", rows));
      const view = store.view();
      const denied = deniedIn(view);
      if (denied !== previous) this.#endedAtMs.set(previous, this.#clock.now());
      previous = denied;
      const untilIndex = Math.max(store.lastIndex, this.#permittedUntil.get(denied) ?? 0);
      this.#permittedUntil.set(denied, untilIndex);
      // A restore can take a secondary datacenter back to before its first replicated token.
      const primary = this.#owner.primary?.store;
      if (primary !== undefined && store.indexes.index(indexRow.aclTokens) === 0) {
        const [until, theirs] = [this.#permittedByPrimaryUntil, deniedIn(primary.view())];
        until.set(theirs, Math.max(store.lastIndex, until.get(theirs) ?? 0));
      }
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
      if (!this.#isRestoring) return;
      this.restoredIndexes.add(index);
      this.#versions.push({ index, denied: previous, untilMs: Infinity });
    };
    const applied = (index: number): void => {
      const version = { index: record(), denied: previous, untilMs: Infinity };
      if (index > this.#appliedIndex) {
        this.#appliedIndex = index;
        for (const one of this.#versions) one.untilMs = Math.min(one.untilMs, this.#clock.now());
        this.#versions.push(version);
      }
    };
    store.observe({ applied: () => false, restored });
    const apply = store.applyInSteps.bind(store);
    store.applyInSteps = function* (index, command) {
      const result = yield* apply(index, command);
      applied(index);
      return result;
    };
    return store;
  }

  /** Creates the reader and the instances. */
  async prepare(): Promise<void> {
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

  /**
   * Changes instances until a time. Five times less often, it changes the permissions of the
   * reader, or saves or restores a snapshot.
   *
   * @param intervalMs the mean time between two changes of instances
   */
  async keepChanging(untilMs: number, intervalMs: number): Promise<void> {
    await Promise.all([
      this.#changeInstances(untilMs, intervalMs),
      this.#operate(untilMs, 5 * intervalMs),
    ]);
  }

  async #changeInstances(untilMs: number, intervalMs: number): Promise<void> {
    const random = this.#random.fork("instances");
    while (this.#clock.now() < untilMs) {
      await this.#owner.sleep(2 * intervalMs * random.float());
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
  async #operate(untilMs: number, intervalMs: number): Promise<void> {
    const random = this.#random.fork("operator");
    let snapshot = await this.#exchangeSnapshot("GET", "");
    while (this.#clock.now() < untilMs) {
      await this.#owner.sleep(2 * intervalMs * random.float());
      if (random.chance(0.7)) {
        if ((await this.#changePermissions(random))?.status === 200) {
          this.counts.policyChanges += 1;
        }
      } else if (snapshot === undefined) snapshot = await this.#exchangeSnapshot("GET", "");
      else {
        this.#isRestoring = true;
        if ((await this.#exchangeSnapshot("PUT", snapshot)) !== undefined) {
          this.counts.restores += 1;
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
    const agent = pick(random, this.#owner.servers);
    return pick(random, [
      () => setRules(pick(random, DENIED)),
      () => setRules(pick(random, DENIED)),
      () => setRole([]),
      () => this.#put(tokenPath, {}),
      () => this.#send(callOf(agent, ROOT, { method: "DELETE", path: tokenPath })),
    ])();
  }

  /** Gives an instance a new port. That changes the index, which ends all blocking queries. */
  async changePort(): Promise<void> {
    const Service = { Service: "web", Port: (this.#lastPort += 1) };
    const last = { ...drawRegistration(this.#random, 0), Service };
    await this.#putUntilDone("/v1/catalog/register", last);
  }

  /**
   * Returns the lists that a token may get with an index: the instances at that index, with each of
   * the permissions that the token had at that index or later.
   */
  possibleAt(
    index: number,
    token: string,
    selects: Selection[1],
  ): readonly (readonly Instance[])[] {
    const selected = this.#states.get(index)?.filter(selects);
    if (selected === undefined) return [];
    if (token === ROOT) return [selected];
    return [...this.#permittedUntil, ...this.#permittedByPrimaryUntil]
      .filter(([, untilIndex]) => untilIndex >= index)
      .map(([denied]) => selected.filter(({ Node }) => !Node.Node.startsWith(denied)));
  }

  /** Returns the lists for a token, from the states and permissions that held since a time. */
  latestSince(sinceMs: number, token: string): readonly (readonly Instance[])[] {
    const versions = this.#versions.filter(({ untilMs }) => untilMs >= sinceMs);
    const prefixes =
      token === ROOT ? [NO_NODE] : [...new Set(versions.map(({ denied }) => denied))];
    return [...new Set(versions.map(({ index }) => this.#states.get(index) ?? []))].flatMap((all) =>
      prefixes.map((denied) => all.filter(({ Node }) => !Node.Node.startsWith(denied))),
    );
  }

  /** Returns the prefix of the denied nodes, for each of the reader's permissions since a time. */
  deniedSince(sinceMs: number): readonly string[] {
    const current = this.#owner.servers.flatMap(({ store }) =>
      store ? deniedIn(store.view()) : [],
    );
    const earlier = [...this.#endedAtMs].flatMap(([denied, atMs]) =>
      atMs >= sinceMs ? denied : [],
    );
    return [...current, ...earlier];
  }

  /** Reports whether a watcher's last response is the one that the leader gives for `path` now. */
  async isCurrent(
    last: WireResponse | undefined,
    { path, token, isCached }: Readonly<{ path: string; token: string; isCached: boolean }>,
  ): Promise<boolean> {
    const { leader } = this.#owner;
    const expected = leader && (await this.#send(callOf(leader, token, { path })));
    if (expected?.status === 403) return last?.status === 403;
    if (expected?.status !== 200 || last?.body !== expected.body) return false;
    // The cache keeps all instances for `?passing`, and so has the header of that query.
    const names = ["X-Consul-Index", ...(isCached ? [] : ["X-Consul-Results-Filtered-By-ACLs"])];
    return names.every((name) => headerOf(last, name) === headerOf(expected, name));
  }

  #put(path: string, value: unknown): Promise<WireResponse | undefined> {
    const agent = pick(this.#random, this.#owner.servers);
    return this.#send(callOf(agent, ROOT, { method: "PUT", path, body: JSON.stringify(value) }));
  }

  /** Returns the body of the response. */
  async #putUntilDone(path: string, value: unknown): Promise<string> {
    for (;;) {
      const response = await this.#put(path, value);
      if (response?.status === 200) return response.body;
      await this.#owner.sleep(RETRY_MS);
    }
  }

  /** Sends and returns bytes, as Latin-1. Without chunks, the body is the rest of the response. */
  async #exchangeSnapshot(method: string, body: string): Promise<string | undefined> {
    const { world, leader } = this.#owner;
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

/** Returns a request to an agent, with a token. */
export function callOf(
  { host }: SimAgent,
  token: string,
  request: Pick<HttpCall, "method" | "path" | "body">,
): HttpCall {
  const headers = { "X-Consul-Token": token, Connection: "keep-alive" };
  return { host, timeoutMs: TIMEOUT_MS, headers, ...request };
}
