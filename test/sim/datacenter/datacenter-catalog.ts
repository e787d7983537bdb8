/**
 * Checks the catalog while services are registered and deregistered at agents. In the end:
 *
 * 1. The catalog has one node per agent, with exactly the agent's services and checks.
 * 2. Every agent lists all others and the leader with their current addresses.
 * 3. No acknowledged registration is lost.
 *
 * At any time, only a leader that considers a node failed may mark its `serfHealth` as critical.
 */
import { SERF_HEALTH } from "../../../src/model/index.ts";
import type { SimRandom } from "../../../src/platform/sim/index.ts";
import { EXTERNAL_NODE } from "./datacenter-ages.ts";
import type { Datacenter } from "./datacenter.ts";
import { httpClient, type SendHttp } from "../harness/http-client.ts";
import type { Applied } from "./datacenter-stores.ts";
import { Violation } from "../checkers/invariants.ts";
import { pick } from "../harness/pick.ts";
import type { SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

const REQUEST_TIMEOUT_MS = 5000;
/** Maximum delay between a member event and its command. */
const EVENT_DELAY_MS = 10_000;
/** The time within which commands that waited for the same majority are applied. */
const BATCH_MS = 1000;
const LEADER_SETTLED_MS = 1000;
const APPLIED_MAX = 200;

export class CatalogChecker {
  /** Whether a file of an agent was damaged, whose path matches. */
  hasDamaged: (agent: SimAgent, path: RegExp) => boolean = () => false;
  readonly #datacenter: Datacenter;
  readonly #random: SimRandom;
  readonly #send: SendHttp;
  /** Times at which the latest commands were first applied. */
  readonly #appliedMs: number[] = [];
  #registrar: Registrar | undefined;
  #violation: string | undefined;

  constructor(datacenter: Datacenter, random: SimRandom) {
    this.#datacenter = datacenter;
    this.#random = random;
    this.#send = httpClient(datacenter.world, "10.0.6.1");
  }

  /** Starts to register and deregister services. */
  begin(): void {
    this.#registrar = new Registrar(this.#datacenter, this.#random);
  }

  stop(): void {
    this.#registrar?.stop();
  }

  /**
   * Fails if the checker has found a violation.
   *
   * @throws {Violation}
   */
  assertNoViolation(): void {
    if (this.#violation !== undefined) throw new Violation(this.#violation);
  }

  onFirstApplied({ command, result }: Applied): void {
    this.#appliedMs.push(this.#datacenter.clock.now());
    if (this.#appliedMs.length > APPLIED_MAX) this.#appliedMs.shift();
    if (command.type !== "Register" || result.kind === "refused") return;
    const { Check, Checks, Node } = command.body;
    const checks = [...(Check === null ? [] : [Check]), ...(Checks ?? [])];
    const isCritical = checks.some(({ CheckID, Status }) => {
      return CheckID === SERF_HEALTH && Status === "critical";
    });
    if (!isCritical) return;
    // An agent that has lost its ID returns with a new one, which can only replace a failed node.
    const agent = this.#datacenter.agents.find(({ name }) => name === Node);
    if (agent !== undefined && this.hasDamaged(agent, /node-id/)) return;
    const leader = this.#settledLeader();
    const nowMs = this.#datacenter.clock.now();
    // While nothing is committed, the command waits in the log.
    const progressMs = this.#appliedMs.findLast((ms) => ms < nowMs - BATCH_MS) ?? nowMs;
    const failedUntilMs = leader?.failedUntilMs.get(Node) ?? 0;
    if (leader === undefined || failedUntilMs > progressMs - EVENT_DELAY_MS) return;
    this.#violation ??= `${Node} is marked critical, but the leader ${leader.name} does not consider it failed`;
  }

  /** Returns the leader, once no command of its predecessor can still be applied. */
  #settledLeader(): SimAgent | undefined {
    const { clock, leaders } = this.#datacenter;
    const newest = leaders.at(-1);
    if (newest?.untilMs !== Infinity) return undefined;
    const sinceMs = newest.sinceMs + LEADER_SETTLED_MS;
    const hasApplied = this.#appliedMs.some(
      (ms) => ms > sinceMs && ms < clock.now() - LEADER_SETTLED_MS,
    );
    return hasApplied ? newest.agent : undefined;
  }

  /** Returns a description of the first difference; undefined if there is none. */
  async disagreement(leader: string): Promise<string | undefined> {
    const { agents } = this.#datacenter;
    const nodes = await this.#get<NodeJson[]>(leader, "/v1/catalog/nodes?consistent");
    const checks = await this.#get<CheckJson[]>(leader, "/v1/health/state/any?consistent");
    if (nodes === undefined || checks === undefined) return "there is no response";
    for (const { name, host } of agents) {
      const node = nodes.find(({ Node }) => Node === name);
      if (node?.Address !== host) return `the catalog has ${name} at ${node?.Address}`;
      const health = checks.find(({ Node, CheckID }) => Node === name && CheckID === SERF_HEALTH);
      if (health?.Status !== "passing") return `the catalog has ${name} as ${health?.Status}`;
    }
    const nodeCount = nodes.filter(({ Node }) => Node !== EXTERNAL_NODE).length;
    if (nodeCount !== agents.length) return `the catalog has ${nodeCount} nodes`;
    for (const agent of agents) {
      const unknown = await this.#findUnknown(agent, leader);
      if (unknown !== undefined) return `${agent.name} has ${unknown}`;
      const own = checks.filter(({ Node }) => Node === agent.name);
      const different = await this.#compareServices(agent, leader, own);
      if (different !== undefined) return different;
    }
    return undefined;
  }

  /**
   * Returns the first member or leader that an agent does not know at its current address;
   * undefined if there is none.
   */
  async #findUnknown({ host }: SimAgent, leader: string): Promise<string | undefined> {
    const reportedLeader = await this.#get<string>(host, "/v1/status/leader");
    if (reportedLeader !== `${leader}:${RPC_PORT}`) {
      return `${reportedLeader} as the leader, which is at ${leader}`;
    }
    const members = await this.#get<MemberJson[]>(host, "/v1/agent/members");
    for (const { name, host: address } of this.#datacenter.agents) {
      const member = members?.find(({ Name }) => Name === name);
      if (member?.Addr !== address) return `${name} at ${member?.Addr}`;
      if (member.Status !== ALIVE) return `${name} in status ${member.Status}`;
    }
    return undefined;
  }

  /** Compares the catalog with the agent's own services and checks, which are authoritative. */
  async #compareServices(
    agent: SimAgent,
    leader: string,
    catalogChecks: readonly CheckJson[],
  ): Promise<string | undefined> {
    const { name, host } = agent;
    const services = await this.#get<Record<string, ServiceJson>>(host, "/v1/agent/services");
    const checks = await this.#get<Record<string, CheckJson>>(host, "/v1/agent/checks");
    const registered = await this.#get<{ readonly Services: Record<string, ServiceJson> }>(
      leader,
      `/v1/catalog/node/${name}?consistent`,
    );
    if (services === undefined || checks === undefined || registered === undefined) {
      return "there is no response";
    }
    const ports = Object.values(services).map(({ ID, Port }) => [ID, Port] as const);
    const lost = this.#registrar?.findLost(agent, new Map(ports));
    if (lost !== undefined && !this.hasDamaged(agent, /\/services\//)) return lost;
    const own = describe(Object.values(services), Object.values(checks));
    const catalog = describe(Object.values(registered.Services), catalogChecks);
    return own === catalog ? undefined : `${name} has ${own}, the catalog ${catalog}`;
  }

  async #get<T>(host: string, path: string): Promise<T | undefined> {
    const response = await this.#send({ host, path, timeoutMs: REQUEST_TIMEOUT_MS });
    return response?.status === 200 ? (JSON.parse(response.body) as T) : undefined;
  }
}

interface NodeJson {
  readonly Node: string;
  readonly Address: string;
}
interface MemberJson {
  readonly Name: string;
  readonly Addr: string;
  readonly Status: number;
}
interface ServiceJson {
  readonly ID: string;
  readonly Service: string;
  readonly Port: number;
  readonly Tags: readonly string[];
}
interface CheckJson {
  readonly Node: string;
  readonly CheckID: string;
  readonly ServiceID: string;
  readonly Status: string;
}

/** The number of Serf's member status `alive`. */
const ALIVE = 1;
const RPC_PORT = 8300;

/** Formats services and checks, without `consul` and `serfHealth`, which the leader maintains. */
function describe(services: readonly ServiceJson[], checks: readonly CheckJson[]): string {
  const lines = [
    ...services
      .filter(({ ID }) => ID !== "consul")
      .map(({ ID, Service, Port, Tags }) => `${ID}:${Service}:${Port}:${Tags.join(",")}`),
    ...checks
      .filter(({ CheckID }) => CheckID !== SERF_HEALTH)
      .map(({ CheckID, ServiceID, Status }) => `${CheckID}:${ServiceID}:${Status}`),
  ];
  return `[${lines.sort().join(" ")}]`;
}

const PAUSE_MS = 4000;
const SERVICES = ["web", "db"] as const;
const STATUSES = ["passing", "warning", "critical"] as const;
/** The TTL of the checks. It is longer than any run, so that no check expires. */
const TTL = "1h";

/** The port of a service at one agent; undefined if it is not registered. */
interface Expected {
  certain: number | undefined;
  /** Results of requests without a response, which may have succeeded or still succeed. */
  readonly possible: Set<number | undefined>;
}

export class Registrar {
  readonly #datacenter: Datacenter;
  readonly #random: SimRandom;
  readonly #send: SendHttp;
  readonly #expected = new Map<string, Expected>();
  #portCount = 0;
  #isStopped = false;

  constructor(datacenter: Datacenter, random: SimRandom) {
    this.#datacenter = datacenter;
    this.#random = random;
    this.#send = httpClient(datacenter.world, "10.0.6.2");
    void this.#run();
  }

  stop(): void {
    this.#isStopped = true;
  }

  /**
   * Compares the services of an agent with the registrations that it has acknowledged.
   *
   * @returns the first service that differs from the acknowledged requests; undefined if there is
   *   none
   */
  findLost(agent: SimAgent, ports: ReadonlyMap<string, number>): string | undefined {
    for (const id of SERVICES) {
      const expected = this.#expectedAt(agent, id);
      const port = ports.get(id);
      if (port === expected.certain || expected.possible.has(port)) continue;
      return `${agent.name} has ${id} at port ${port}, not ${expected.certain}`;
    }
    return undefined;
  }

  async #run(): Promise<void> {
    while (!this.#isStopped) {
      await this.#datacenter.sleep(PAUSE_MS * this.#random.float());
      if (this.#isStopped) return;
      const agent = pick(this.#random, this.#datacenter.agents);
      const id = pick(this.#random, SERVICES);
      const chance = this.#random.float();
      if (chance < 0.5) await this.#register(agent, id);
      else if (chance < 0.7) await this.#deregister(agent, id);
      else await this.#report(agent, id);
    }
  }

  async #register(agent: SimAgent, id: string): Promise<void> {
    this.#portCount += 1;
    const Port = this.#portCount;
    const Check = { TTL, Status: pick(this.#random, STATUSES) };
    const body = JSON.stringify({ Name: id, Port, Tags: [`v${Port}`], Check });
    await this.#change(agent, id, Port, { path: "/v1/agent/service/register", body });
  }

  async #deregister(agent: SimAgent, id: string): Promise<void> {
    const path = `/v1/agent/service/deregister/${id}`;
    await this.#change(agent, id, undefined, { path, body: "" });
  }

  /** Reports a check result; rejected if the service is not registered. */
  async #report({ host }: SimAgent, id: string): Promise<void> {
    const path = `/v1/agent/check/update/service:${id}`;
    const body = JSON.stringify({ Status: pick(this.#random, STATUSES) });
    await this.#send({ host, method: "PUT", path, body, timeoutMs: REQUEST_TIMEOUT_MS });
  }

  async #change(
    agent: SimAgent,
    id: string,
    port: number | undefined,
    request: { readonly path: string; readonly body: string },
  ): Promise<void> {
    const { host } = agent;
    const response = await this.#send({
      host,
      method: "PUT",
      timeoutMs: REQUEST_TIMEOUT_MS,
      ...request,
    });
    const expected = this.#expectedAt(agent, id);
    if (response?.status === 200) expected.certain = port;
    else expected.possible.add(port);
  }

  #expectedAt({ name }: SimAgent, id: string): Expected {
    const key = `${name} ${id}`;
    const known = this.#expected.get(key) ?? { certain: undefined, possible: new Set() };
    this.#expected.set(key, known);
    return known;
  }
}
