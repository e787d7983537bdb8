/** A simulated datacenter of complete agents. */
import {
  SimRandom,
  type ProcessLifetime,
  type SimPlatform,
} from "../../../src/platform/sim/index.ts";
import type { ServerRules } from "../../../src/server/index.ts";
import type { AgentEvent } from "../../../src/agent/simulation/agent.testkit.ts";
import type { DatacenterSwarm } from "./datacenter-swarm.ts";
import { Violation } from "../checkers/invariants.ts";
import { type FaultWorld, faultWorld } from "../harness/fault-world.ts";
import type { SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

export type RulesOf = (agent: SimAgent, lifetime: ProcessLifetime) => Partial<ServerRules>;

export interface DatacenterOptions {
  readonly seed: string;
  readonly swarm: DatacenterSwarm;
  readonly rulesOf: RulesOf;
  /** HCL configuration of all agents, in addition to that of the simulation. */
  readonly settings?: string;
  /** The DNS port of the client agents. Default: none. */
  readonly clientDnsPort?: number;
}

interface LeaderTerm {
  readonly agent: SimAgent;
  readonly startCount: number;
  readonly sinceMs: number;
  /** When the leadership ended, or Infinity while it lasts. */
  untilMs: number;
}

/** The delay before an agent that has exited is restarted. */
const RESTART_MS = 1500;
const START_LIMIT_MS = 60_000;

export class Datacenter {
  readonly world: FaultWorld;
  readonly agents: readonly SimAgent[];
  /** The voters, then the read replicas. */
  readonly servers: readonly SimAgent[];
  readonly random: SimRandom;
  elections = 0;
  /** All terms of leaders, the newest last. */
  readonly leaders: LeaderTerm[] = [];
  /** Called when an agent has stopped because of an error, before it is restarted. */
  onExit: (agent: SimAgent) => void = () => {};
  #addressCount = 0;
  #isStopped = false;

  constructor({ seed, swarm, rulesOf, settings = "", clientDnsPort = -1 }: DatacenterOptions) {
    this.world = faultWorld(seed, {
      rulesOf,
      onEvent: (agent, event) => this.#onAgentEvent(agent, event),
    });
    this.random = new SimRandom(`${seed} datacenter`);
    const { serverCount, replicaCount = 0, clientCount, latencyMs, lossRatio } = swarm;
    this.world.network.links.everywhere({
      latency: { kind: "uniform", minMs: 0.1, maxMs: latencyMs },
      lossRatio,
    });
    const agentOf = (name: string, isServer: boolean): SimAgent =>
      this.world.add(name, {
        host: this.#freshHost(),
        clockRate: 1 + swarm.drift * (2 * this.random.float() - 1),
        hcl: `${isServer ? serverSettings(swarm) : clientSettings(clientDnsPort)} ${settings}`,
      });
    const named = (count: number, letter: string): string[] =>
      Array.from({ length: count }, (_, at) => `${letter}${at + 1}`);
    const serverNames = [...named(serverCount, "s"), ...named(replicaCount, "r")];
    this.servers = serverNames.map((name) => agentOf(name, true));
    for (const replica of this.servers.slice(serverCount)) {
      replica.moreSettings = "read_replica = true bootstrap_expect = 0";
    }
    this.agents = [...this.servers, ...named(clientCount, "c").map((name) => agentOf(name, false))];
  }

  get clock(): SimPlatform["clock"] {
    return this.world.clock;
  }
  get links(): SimPlatform["network"]["links"] {
    return this.world.network.links;
  }
  get up(): readonly SimAgent[] {
    return this.agents.filter(({ isUp }) => isUp);
  }
  /** The agent that became leader last, among those that still lead. */
  get leader(): SimAgent | undefined {
    return this.leaders.findLast(({ agent, untilMs }) => agent.isLeader && untilMs === Infinity)
      ?.agent;
  }

  /** Resolves after this time in the simulation. */
  sleep(durationMs: number): Promise<void> {
    return this.world.sleep(durationMs);
  }

  async start(): Promise<void> {
    await Promise.all(this.agents.map((agent) => this.restart(agent)));
  }

  async restart(agent: SimAgent): Promise<void> {
    if (agent.isUp || this.#isStopped) return;
    agent.peers = this.agents.map(({ host }) => host);
    await agent.start();
    this.noteFault(agent);
  }

  /**
   * Restarts agents that know no current address of any other agent: all others changed their
   * addresses while these were isolated. With Consul, an operator has to restart them too.
   */
  async restartStranded(): Promise<void> {
    for (const agent of this.agents) {
      const others = this.agents.filter((other) => other !== agent);
      if (others.some(({ host }) => agent.peers.includes(host))) continue;
      this.crash(agent);
      await this.restart(agent);
    }
  }

  /** Changes the address of a crashed agent. */
  move(agent: SimAgent): void {
    agent.host = this.#freshHost();
  }

  noteFault(agent: SimAgent): void {
    agent.lastFaultMs = this.clock.now();
  }

  crash(agent: SimAgent): void {
    this.noteFault(agent);
    agent.crash();
    this.#endLeaderTerms(agent);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.world.end();
  }

  /** Restarts agents that exited. Only a disk error or damage may cause that. */
  #onAgentEvent(agent: SimAgent, event: AgentEvent): void {
    const nowMs = this.clock.now();
    switch (event) {
      case "is leader":
        this.elections += 1;
        this.leaders.push({
          agent,
          startCount: agent.startCount,
          sinceMs: nowMs,
          untilMs: Infinity,
        });
        return;
      case "lost leadership":
        this.#endLeaderTerms(agent);
        return;
      case "exited":
        this.noteFault(agent);
        this.#endLeaderTerms(agent);
        this.onExit(agent);
        this.clock.after(RESTART_MS, () => void this.restart(agent));
    }
  }

  #endLeaderTerms(agent: SimAgent): void {
    for (const term of this.leaders) {
      if (term.agent === agent && term.untilMs === Infinity) term.untilMs = this.clock.now();
    }
  }

  #freshHost(): string {
    this.#addressCount += 1;
    return `10.0.0.${this.#addressCount}`;
  }

  /**
   * Starts all agents.
   *
   * @throws {Violation} if one does not start
   */
  async startAll(): Promise<void> {
    await this.clock.until(this.start(), START_LIMIT_MS);
    const failed = this.agents.find(({ isUp }) => !isUp);
    if (failed !== undefined) throw new Violation(`${failed.name}: ${failed.exitMessage}`);
  }
}

/**
 * Returns the settings of client agents. Delays are short, so that their effects occur within a run
 * of about a minute.
 */
const clientSettings = (dnsPort: number): string =>
  `ports { serf_wan = -1 dns = ${dnsPort} } disable_coordinates = true session_ttl_min = "1s" ` +
  'performance { leave_drain_time = "1s" }';

function serverSettings(swarm: DatacenterSwarm): string {
  return (
    `bootstrap_expect = ${swarm.serverCount} raft_snapshot_threshold = ${swarm.snapshotThreshold} ` +
    `raft_snapshot_interval = "5s" raft_trailing_logs = ${swarm.trailingLogs} ` +
    'ports { serf_wan = -1 dns = -1 } disable_coordinates = true session_ttl_min = "1s" ' +
    `performance { leave_drain_time = "1s" raft_multiplier = ${swarm.raftMultiplier} }`
  );
}
