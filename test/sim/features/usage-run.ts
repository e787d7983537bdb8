/**
 * Three servers and a client agent under lookups, restarts, replaced servers and floods, with hours
 * between the steps. A record that was used in a period must never be reported as unused. In a run
 * with only orderly restarts and replacements, each verdict must be exact.
 */
import type { UsageReport } from "../../../src/model/index.ts";
import { DAMAGE_KINDS, drawDamage, SimRandom } from "../../../src/platform/sim/index.ts";
import { Violation } from "../checkers/invariants.ts";
import type { SimAgent } from "../../../src/agent/simulation/world.testkit.ts";
import { faultWorld } from "../harness/fault-world.ts";

const ROOT = "11111111-2222-4333-8444-555555555555";
/**
 * The settings of the agents. Their memory budget is so small that one flood overflows the usage
 * table of a server.
 */
const SETTINGS = `ports { serf_wan = -1 dns = -1 } disable_coordinates = true retry_interval = "1s" limits { memory_max_bytes = 16777216 }
  acl { enabled = true default_policy = "allow" tokens { initial_management = "${ROOT}" } } gossip_lan { gossip_interval = "500ms" }
  performance { raft_multiplier = 1 leave_drain_time = "100ms" } autopilot { server_stabilization_time = "1ms" }`;
const FILE = "/data/usage.jsonl";
const HOUR_MS = 3_600_000;
/** Values of `Status` in the list of members. */
const [ALIVE, LEAVING, FAILED] = [1, 2, 4];
const STEP_COUNT = 3;
const NAMES = ["0", "1", "2", "3", "4", "5"] as const;
const accessorOf = (name: string): string => `aaaaaaaa-0000-4000-8000-00000000000${name}`;
const secretOf = (name: string): string => `bbbbbbbb-0000-4000-8000-00000000000${name}`;

const ORDERLY = ["restart", "replacement", "restart of all"] as const;
const FAULTS = ["power loss", "lost server", "damaged file", "flood"] as const;
type Event = (typeof ORDERLY | typeof FAULTS)[number];

/** How often each event happened, and each verdict was given. */
export type UsageCounts = Record<string, number>;

/**
 * Runs one seed, and adds its numbers to `counts`.
 *
 * @throws {Violation}
 */
export async function runUsage(seed: number, counts: UsageCounts): Promise<void> {
  const run = new UsageRun(`usage ${seed}`, counts);
  try {
    await run.world.clock.until(run.run(), HOUR_MS);
  } catch (error) {
    throw error instanceof Violation ? new Violation(`SEED=${seed}: ${error.message}`) : error;
  } finally {
    await run.world.end();
  }
}

class UsageRun {
  readonly world;
  #servers: SimAgent[] = [];
  readonly #random: SimRandom;
  readonly #counts: UsageCounts;
  /**
   * The last step in which a call that used a record was answered, by `Kind Name`. The next map has
   * the last step with any call.
   */
  readonly #usedIn = new Map<string, number>();
  readonly #triedIn = new Map<string, number>();
  readonly #stepStartsMs: number[] = [];
  readonly #events: Event[] = [];

  constructor(seed: string, counts: UsageCounts) {
    this.world = faultWorld(seed, { latencyMs: 2, hcl: SETTINGS });
    this.#random = new SimRandom(seed);
    this.#counts = counts;
  }

  async run(): Promise<void> {
    const isOrderly = this.#random.chance(0.4);
    this.#servers = [1, 2, 3].map(() => this.#newAgent(true, "bootstrap_expect = 3"));
    const client = this.#newAgent(false);
    await Promise.all(this.world.agents.map((agent) => this.#start(agent)));
    await this.#settle(isOrderly);
    await this.#fill();
    for (let step = 0; step < STEP_COUNT; step += 1) {
      // Each period starts in the middle of such a pause, so that no use is near its start.
      const pauseMs = this.#random.between(1, 30) * HOUR_MS;
      this.#stepStartsMs.push(this.world.clock.wallMs() + pauseMs / 2);
      this.world.clock.jumpWall(pauseMs);
      for (let count = 0; count < 3; count += 1) await this.#use(step, client);
      const event = this.#pick<Event>(isOrderly ? ORDERLY : [...ORDERLY, ...FAULTS, ...FAULTS]);
      await Promise.all([this.#inject(event, this.#pick(this.#servers)), this.#use(step, client)]);
      if (!isOrderly) await this.#check(step, false);
      await this.#settle(isOrderly);
    }
    for (let step = 0; step < STEP_COUNT; step += 1) await this.#check(step, isOrderly);
  }

  /** Adds to `world.agents`: all agents that have ever run, including the replaced ones. */
  #newAgent(isServer: boolean, hcl = ""): SimAgent {
    return this.world.add(`n${this.world.agents.length + 1}`, { isServer, hcl });
  }

  async #start(agent: SimAgent): Promise<void> {
    agent.peers = this.#servers.map(({ host }) => host);
    await agent.start();
    if (!agent.isUp) throw new Violation(`${agent.name} does not start: ${agent.exitMessage}`);
  }

  async #fill(): Promise<void> {
    const ops = NAMES.flatMap((name) => [
      { KV: { Verb: "set", Key: `app/${name}/port` } },
      { Service: { Verb: "set", Node: "x", Service: { ID: `s${name}`, Service: `s${name}` } } },
    ]);
    await this.#manage("PUT /v1/txn", [
      { Node: { Verb: "set", Node: { Node: "x", Address: "10.0.8.1" } } },
      ...ops,
    ]);
    // A token that may write a registered service or node is never reported as unused.
    const Rules = 'service_prefix "" { policy = "read" } node_prefix "" { policy = "read" }';
    await this.#manage("PUT /v1/acl/policy", { Name: "reader", Rules });
    for (const name of NAMES) {
      await this.#manage("PUT /v1/acl/token", {
        Policies: [{ Name: "reader" }],
        AccessorID: accessorOf(name),
        SecretID: secretOf(name),
      });
    }
  }

  async #use(step: number, client: SimAgent): Promise<void> {
    const [token, name] = [this.#pick(NAMES), this.#pick(NAMES)];
    const [request, subject] = this.#pick([
      [`GET /v1/health/service/s${name}`, `service s${name}`],
      [`GET /v1/catalog/service/s${name}?stale`, `service s${name}`],
      [`GET /v1/kv/app/${name}/port`, `key app/${name}/`],
      [`GET /v1/kv/app/${name}/?recurse&stale`, `key app/${name}/`],
      [`PUT /v1/kv/app/${name}/port`, `key app/${name}/`],
    ] as const);
    const agent = this.#pick([client, ...this.#servers]);
    const isAnswered = (await this.#send(agent, request, secretOf(token))) !== undefined;
    for (const record of [subject, `token ${accessorOf(token)}`]) {
      this.#triedIn.set(record, step);
      if (isAnswered) this.#usedIn.set(record, step);
    }
  }

  async #inject(event: Event, server: SimAgent): Promise<void> {
    this.#count(event);
    this.#events.push(event);
    switch (event) {
      case "restart":
      case "damaged file":
        await server.stop();
        if (event === "damaged file") {
          server.disk.damage(
            FILE,
            drawDamage(this.#pick(DAMAGE_KINDS), server.disk.peek(FILE), this.#random),
          );
        }
        return this.#start(server);
      case "restart of all":
        await Promise.all(this.#servers.map((one) => one.stop()));
        return void (await Promise.all(this.#servers.map((one) => this.#start(one))));
      case "power loss":
        server.crash();
        return this.#start(server);
      case "replacement":
      case "lost server":
        return this.#replace(server, event);
      case "flood":
        for (const batch of ["a", "b", "c"]) {
          const keys = Array.from({ length: 64 }, (_, at) =>
            `flood/${batch}${at}`.padEnd(2000, "x"),
          );
          const ops = keys.map((Key) => ({ KV: { Verb: "set", Key } }));
          await this.#send(server, "PUT /v1/txn", ROOT, ops);
        }
    }
  }

  async #replace(old: SimAgent, how: "replacement" | "lost server"): Promise<void> {
    const next = this.#newAgent(true);
    this.#servers = [...this.#servers.filter((one) => one !== old), next];
    const isAddedFirst = this.#random.chance(0.5);
    if (isAddedFirst) await this.#start(next);
    if (how === "replacement") await old.leave();
    else {
      old.crash();
      // The request has no effect until gossip has marked the server as failed.
      await this.#until(async () => {
        await this.#send(
          this.#servers[0] as SimAgent,
          `PUT /v1/agent/force-leave/${old.name}?prune`,
          ROOT,
        );
        const peers = await this.#send(this.#servers[0] as SimAgent, "GET /v1/status/peers", ROOT);
        return peers?.includes(`${old.host}:`) === false;
      });
    }
    if (!isAddedFirst) await this.#start(next);
  }

  /**
   * Waits until the three servers are voters, and each sees them alive. In an orderly run, none may
   * take a member for leaving or failed: a server can miss a leave or its end, and rightly reports
   * "unknown" until gossip has told it.
   */
  #settle(isOrderly: boolean): Promise<void> {
    return this.#until(async () => {
      for (const server of this.#servers) {
        const text = await this.#send(server, "GET /v1/operator/raft/configuration", ROOT);
        const { Servers = [] } = JSON.parse(text ?? "{}") as { Servers?: { Voter: boolean }[] };
        if (!server.isCurrent || Servers.map(({ Voter }) => Voter).join() !== "true,true,true") {
          return false;
        }
        const members = await this.#send(server, "GET /v1/agent/members", ROOT);
        const all = JSON.parse(members ?? "[]") as { Name: string; Status: number }[];
        const isServer = (name: string): boolean => this.#servers.some((one) => one.name === name);
        if (all.filter(({ Name, Status }) => isServer(Name) && Status === ALIVE).length !== 3) {
          return false;
        }
        const hasDoubts = all.some(({ Status }) => Status === LEAVING || Status === FAILED);
        if (isOrderly && hasDoubts) return false;
      }
      return true;
    });
  }

  async #check(firstStep: number, isExact: boolean): Promise<void> {
    const periodMs = Math.round(this.world.clock.wallMs() - (this.#stepStartsMs[firstStep] ?? 0));
    const request = `GET /v1/usage/list?prefix=app/&since=${periodMs}ms`;
    const text = await this.#send(this.#pick(this.#servers), request, ROOT);
    if (text === undefined && isExact) throw new Violation("a report has failed");
    const { Verdicts } = JSON.parse(text ?? "{}") as UsageReport;
    for (const { Kind, Name, Verdict, Reason } of Verdicts ?? []) {
      if (Kind === "token" && !Name.startsWith("aaaaaaaa")) continue;
      this.#count(Verdict);
      const isInPeriod = (steps: Map<string, number>) =>
        (steps.get(`${Kind} ${Name}`) ?? -1) >= firstStep;
      const fail = (text: string) =>
        new Violation(`${Kind} ${Name} ${text}, after: ${this.#events.join(", ")}`);
      if (Verdict === "unused" && isInPeriod(this.#usedIn)) {
        throw fail("was used, but is reported as unused");
      }
      if (Verdict === "used" && !isInPeriod(this.#triedIn)) {
        throw fail("was not used, but is reported as used");
      }
      if (Verdict === "unknown" && isExact) throw fail(`is unknown without a fault (${Reason})`);
    }
  }

  async #until(isDone: () => Promise<boolean>): Promise<void> {
    for (let count = 0; !(await isDone()); count += 1) {
      if (count > 400) {
        throw new Violation(`the cluster does not settle after: ${this.#events.join(", ")}`);
      }
      await this.world.sleep(300);
    }
  }

  #manage(request: string, body: unknown): Promise<void> {
    return this.#until(
      async () => (await this.#send(this.#pick(this.#servers), request, ROOT, body)) !== undefined,
    );
  }

  /** Sends an HTTP request to an agent. Returns undefined unless the status is 200. */
  async #send(agent: SimAgent, request: string, token: string, json?: unknown) {
    const headers = { Connection: "keep-alive", "X-Consul-Token": token };
    const body = JSON.stringify(json) ?? "";
    const response = await this.world.http(agent, request, { headers, body, timeoutMs: 10_000 });
    return response?.status === 200 ? response.body : undefined;
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[this.#random.between(0, choices.length - 1)] as T;
  }

  #count(name: string): void {
    this.#counts[name] = (this.#counts[name] ?? 0) + 1;
  }
}
