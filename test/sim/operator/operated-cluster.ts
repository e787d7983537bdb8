/**
 * A simulated cluster as an operator has it: machines whose agents can be started and stopped, and
 * their HTTP API. Nothing here reads the state inside an agent.
 */
import type { WireResponse } from "../../../src/http/testkit.ts";
import type { SimPlatform } from "../../../src/platform/sim/index.ts";
import { Violation } from "../checkers/invariants.ts";
import { type FaultWorld, faultWorld } from "../harness/fault-world.ts";
import type { SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

export type MachineRole = "voter" | "read replica" | "client";
/**
 * A way to stop an agent. After a power cut, the address of its machine does not even refuse
 * connections.
 */
export type StopMethod = "SIGTERM" | "SIGKILL" | "power cut";

/** The settings and the disk of a machine. The operator changes them while its agent is stopped. */
export interface OperatedMachine {
  name: string;
  host: string;
  role: MachineRole;
  /** The value of `bootstrap_expect` while the role is `voter`. */
  readonly bootstrapExpect: number;
  /** The platform that has the data directory. It is undefined while the disk is empty. */
  platform?: SimPlatform | undefined;
}

export interface OperatedClusterOptions {
  readonly seed: string;
  readonly latencyMs: number;
  /** The HCL configuration of all agents. */
  readonly settings: string;
  /** Whether the timeline also gets the logs of the agents. */
  readonly keepsLogs: boolean;
}

/** The addresses of all machines that a run can have. */
const HOSTS = Array.from({ length: 40 }, (_, at) => `10.0.0.${at + 1}`);
const REQUEST_TIMEOUT_MS = 60_000;
const POLL_MS = 400;
/** The time after which the operator stops waiting. It covers several attempts to join. */
const WAIT_LIMIT_MS = 180_000;

export class OperatedCluster {
  readonly world: FaultWorld;
  /** The machines that the operator still has, whether their agents run or not. */
  readonly machines = new Set<OperatedMachine>();
  /** The steps of the operator, each with its time. */
  readonly timeline: string[] = [];
  elections = 0;
  readonly #options: OperatedClusterOptions;
  readonly #agents = new Map<OperatedMachine, SimAgent>();
  /** The partitions that silence the machines without power, by address. */
  readonly #powerCuts = new Map<string, Disposable>();
  readonly #startedAtMs: number;
  readonly #counts = { names: 0, hosts: 0, starts: 0 };

  constructor(options: OperatedClusterOptions) {
    this.#options = options;
    this.world = faultWorld(options.seed, { latencyMs: options.latencyMs, hcl: options.settings });
    this.#startedAtMs = this.world.clock.now();
  }

  get elapsedMs(): number {
    return this.world.clock.now() - this.#startedAtMs;
  }
  get running(): readonly OperatedMachine[] {
    return [...this.machines].filter((machine) => this.#agents.get(machine)?.isUp);
  }
  /** The running servers that are meant to vote. */
  get voters(): readonly OperatedMachine[] {
    return this.running.filter(({ role }) => role === "voter");
  }

  nextName(): string {
    return `s${(this.#counts.names += 1)}`;
  }

  nextHost(): string {
    return HOSTS[this.#counts.hosts++] as string;
  }

  /** Adds the machine of a new server, and does not start it. */
  addMachine(bootstrapExpect: number): OperatedMachine {
    const [name, host] = [this.nextName(), this.nextHost()];
    const machine: OperatedMachine = { name, host, role: "voter", bootstrapExpect };
    this.machines.add(machine);
    return machine;
  }

  /** Starts the agent of a machine, with the addresses of all other machines in `retry_join`. */
  async start(machine: OperatedMachine): Promise<void> {
    const { name, host, role, bootstrapExpect, platform } = machine;
    const roleSettings = {
      voter: `bootstrap_expect = ${bootstrapExpect}`,
      "read replica": "read_replica = true",
      client: "server = false",
    }[role];
    this.note(`start ${name} at ${host}, ${roleSettings}, ${platform ? "old" : "empty"} disk`);
    this.#powerCuts.get(host)?.[Symbol.dispose]();
    this.#powerCuts.delete(host);

    const agent = this.world.add(name, {
      host,
      isServer: role !== "client",
      seed: `${this.#options.seed} ${(this.#counts.starts += 1)}`,
      ...(platform && { platform }),
      hcl: roleSettings,
      onEvent: (_, event) => {
        if (event === "is leader") this.elections += 1;
        this.note(`  (${name} ${event})`);
      },
    });
    agent.peers = [...this.machines].filter((other) => other !== machine).map((one) => one.host);
    agent.log = (level, message, fields) => {
      if (!this.#options.keepsLogs || this.#agents.get(machine) !== agent) return;
      this.note(`    ${name} [${level}] ${message} ${JSON.stringify(fields) ?? ""}`);
    };

    machine.platform = agent.platform;
    this.#agents.set(machine, agent);
    await agent.start();
  }

  async stop(machine: OperatedMachine, method: StopMethod): Promise<void> {
    const { name, host } = machine;
    this.note(`stop ${name} by ${method}`);
    if (method === "power cut") {
      this.#powerCuts.set(host, this.world.network.links.partition([host], HOSTS));
    }

    const agent = this.#agents.get(machine);
    if (method === "SIGTERM") await agent?.terminate();
    else agent?.crash();
    this.#agents.delete(machine);
  }

  /**
   * Sends a request such as `GET /v1/status/leader`.
   *
   * @returns the status 0 if there is no response
   */
  async call(
    machine: OperatedMachine,
    request: string,
    body = "",
  ): Promise<Pick<WireResponse, "status" | "body">> {
    const call = { timeoutMs: REQUEST_TIMEOUT_MS, ...(body && { body }) };
    return (await this.world.http(machine, request, call)) ?? { status: 0, body: "no response" };
  }

  /** Returns the JSON of a response; undefined if the request has failed. */
  async read<T>(machine: OperatedMachine, request: string): Promise<T | undefined> {
    const { status, body } = await this.call(machine, request);
    // Autopilot sends its report with the status 429 if a server is unhealthy.
    return status === 200 || status === 429 ? (JSON.parse(body) as T) : undefined;
  }

  /**
   * Polls until `findObstacle` returns undefined.
   *
   * @throws {Violation} with the last obstacle after `WAIT_LIMIT_MS`, or if an agent has exited
   */
  async waitUntil(goal: string, findObstacle: () => Promise<string | undefined>): Promise<void> {
    const deadlineMs = this.elapsedMs + WAIT_LIMIT_MS;
    for (;;) {
      for (const { name, exitMessage } of this.#agents.values()) {
        if (exitMessage !== undefined) throw new Violation(`${name} has exited: ${exitMessage}`);
      }

      const obstacle = await findObstacle();
      if (obstacle === undefined) return this.note(`  ${goal}`);
      if (this.elapsedMs > deadlineMs) throw new Violation(`expected that ${goal}: ${obstacle}`);
      await this.sleep(POLL_MS);
    }
  }

  sleep(durationMs: number): Promise<void> {
    return this.world.sleep(durationMs);
  }

  note(text: string): void {
    this.timeline.push(`${(this.elapsedMs / 1000).toFixed(2).padStart(7)} s  ${text}`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#agents.clear();
    await this.world.end();
  }
}
