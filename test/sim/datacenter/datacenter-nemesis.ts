/** The nemesis of a datacenter of complete agents. */
import type { SimRandom } from "../../../src/platform/sim/index.ts";
import type { Datacenter } from "./datacenter.ts";
import { hasLosses, type DatacenterSwarm, type FaultKind } from "./datacenter-swarm.ts";
import { DamagedServers } from "../harness/damaged-servers.ts";
import { followAdvice } from "./datacenter-operator.ts";
import { QuotaFiller } from "./datacenter-quota.ts";
import { Nemesis } from "../harness/nemesis.ts";
import { pick } from "../harness/pick.ts";
import type { SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

const SHORT_MS = 2000;
const RESTART_EVERY_MS = 5000;
/** Maximum latency of a slow host or disk. */
const SLOW_MS = 300;
/** The time after which an agent that is stopping gets killed. */
const STOP_MAX_MS = 2000;
const RPC_PORT = 8300;

export class DatacenterNemesis extends Nemesis<FaultKind, SimAgent> {
  readonly #datacenter: Datacenter;
  readonly #swarm: DatacenterSwarm;
  readonly #damaged: DamagedServers<SimAgent>;
  readonly quota: QuotaFiller;

  constructor(datacenter: Datacenter, swarm: DatacenterSwarm, random: SimRandom) {
    super(datacenter, random, swarm);
    this.#datacenter = datacenter;
    this.#swarm = swarm;
    const voters = datacenter.servers.slice(0, swarm.serverCount);
    this.#damaged = new DamagedServers(voters, "minority", random, hasLosses(swarm));
    this.quota = new QuotaFiller(datacenter);
    datacenter.onExit = (agent) => this.#attend(agent);
  }

  protected override inject(kind: FaultKind, target: SimAgent): void {
    const { agents, servers, up } = this.#datacenter;
    switch (kind) {
      case "crash":
        return this.#crash([target], "same address");
      case "power cut":
        return this.#crash(up, "same address");
      case "address change":
        return this.#crash([target], "new address");
      case "all addresses change":
        return this.#crash(up, "new address");
      case "servers down":
        return this.#crash(servers, "same address");
      case "rolling restart":
        return this.#rollingRestart();
      case "client partition":
        return this.#partitionClients(agents.filter(({ isServer }) => !isServer));
      case "pause":
        return this.pause(target);
      case "partition":
        return this.partition(target, agents, ["sides", "alone", "alone", "pair"]);
      case "slow host":
        return this.slowHost(target, SLOW_MS);
      case "slow disk":
        return this.slowDisk(target, SLOW_MS);
      case "failing disk":
        return this.failDisk(target);
      case "leave":
        return this.#leave(target);
      case "damaged file":
        return this.#damageFile(target, this.random.chance(0.4) ? [target] : []);
      case "damaged file in an outage":
        return this.#damageFile(target, [target, ...servers.filter(({ isLeader }) => isLeader)]);
      case "lost path":
        return this.#losePath(target, this.random.chance(0.4) ? [target] : []);
      case "lost path in an outage":
        return this.#losePath(target, [target, ...servers.filter(({ isLeader }) => isLeader)]);
      case "exception":
        return this.#failApply(target);
      case "hung disk":
        return this.hangDisk(target, this.drawDurationMs());
      case "full heap":
        return this.#disposeLater([target], target.fillHeap());
      case "full quota":
        return this.#disposeLater([], this.quota.fill());
      case "port cut":
        return this.#cutPort(target);
    }
  }

  /** Whether a file of this agent was damaged, whose path matches. */
  hasDamaged(agent: SimAgent, path: RegExp): boolean {
    return this.#damaged.history.some((one) => one.target === agent && path.test(one.path));
  }

  #disposeLater(targets: readonly SimAgent[], fault: Disposable): void {
    this.endLater(targets, () => fault[Symbol.dispose]());
  }

  /**
   * Damages a file of an agent, unless no good copy would remain.
   *
   * @param crashed agents that crash before. A target that keeps running usually restarts later,
   *   and only then reads its files
   */
  #damageFile(target: SimAgent, crashed: readonly SimAgent[]): void {
    if (!this.#damaged.mayDamage(target)) return;
    for (const agent of crashed) if (agent.isUp) this.#crashOne(agent, "same address");
    this.log(`  ${this.#damaged.damageFile(target)}`);
    if (!target.isUp || this.random.chance(0.2)) return;
    this.endLater([target], () => {
      if (!this.isStopped) this.#restart(target);
    });
  }

  /**
   * Removes a file or a folder of an agent, unless no good copy would remain. A target that keeps
   * running always restarts later, because it can stay stalled until then.
   *
   * @param crashed agents that crash before
   */
  #losePath(target: SimAgent, crashed: readonly SimAgent[]): void {
    // A start that has already read the node ID cannot notice the loss of the whole Raft data.
    if (target.isStarting || !this.#damaged.mayDamage(target)) return;
    for (const agent of crashed) if (agent.isUp) this.#crashOne(agent, "same address");
    this.log(`  ${this.#damaged.losePath(target) ?? "no path"}`);
    const isOrderly = this.random.chance(0.5);
    this.endLater([target], () => (isOrderly ? this.#stopAndStart(target) : this.#restart(target)));
  }

  /** Restarts an agent in order, so that it writes the files of a regular stop. */
  #stopAndStart(target: SimAgent): void {
    if (!target.isUp) return;
    const { startCount } = target;
    this.log(`stop and start ${target.name}`);
    // The stop can fail, or wait for a disk that hangs.
    const stopped = target.stop().catch(() => undefined);
    void Promise.race([stopped, this.#datacenter.sleep(STOP_MAX_MS)]).then(() => {
      if (target.startCount === startCount) this.#crashOne(target, "same address", 0);
    });
  }

  #restart(target: SimAgent): void {
    if (!target.isUp) return;
    this.log(`restart ${target.name}`);
    this.#crashOne(target, "same address", 0);
  }

  /** Lets the operator react to the error that has ended an agent. */
  #attend(agent: SimAgent): void {
    const files = [...agent.disk.filesBelow("/").keys()];
    const step = followAdvice(agent, this.#datacenter.leader !== undefined);
    if (step === undefined) return;

    this.log(`the operator of ${agent.name} ${step}, after: ${agent.exitMessage}`);
    const remaining = agent.disk.filesBelow("/");
    for (const path of files) {
      if (!remaining.has(path)) this.#damaged.history.push({ target: agent, path });
    }
  }

  #failApply(target: SimAgent): void {
    if (!target.isServer || !this.#damaged.mayDamage(target)) return;
    const how = pick(this.random, ["once", "always"] as const);
    const fault = target.failApply(how);
    this.log(`  ${how}`);
    this.#damaged.add(target, () => fault.isActive);
    this.#disposeLater([target], fault);
  }

  /**
   * Cuts Raft and RPC between the target and one or all servers, in one direction or both. Gossip
   * continues.
   */
  #cutPort(target: SimAgent): void {
    const others = this.#datacenter.servers.filter((server) => server !== target);
    if (others.length === 0) return;
    const cutOff = this.random.chance(0.7) ? others : [pick(this.random, others)];
    const [own, hosts] = [[target.host], cutOff.map(({ host }) => host)];
    const direction = pick(this.random, ["to", "from", "to and from", "to and from"]);
    this.log(`  ${direction} ${cutOff.map(({ name }) => name).join(", ")}`);
    const targets = [target, ...cutOff];
    if (direction !== "from") this.#disposeLater(targets, this.links.cut(own, hosts, RPC_PORT));
    if (direction !== "to") this.#disposeLater(targets, this.links.cut(hosts, own, RPC_PORT));
  }

  /** Picks the leader often, and servers more often than clients. */
  protected override pickTarget(): SimAgent {
    const { leader, servers, agents } = this.#datacenter;
    if (leader !== undefined && this.random.chance(0.4)) return leader;
    return pick(this.random, this.random.chance(0.6) ? servers : agents);
  }

  protected override mayFail(target: SimAgent): boolean {
    if (!target.isServer) return true;
    const unavailableCount = [...this.unavailable].filter(({ isServer }) => isServer).length;
    const { serverCount } = this.#swarm;
    return unavailableCount < Math.floor((serverCount - 1) / 2) || this.random.chance(0.15);
  }

  protected override drawDurationMs(): number {
    return this.random.float() * (this.random.chance(0.3) ? SHORT_MS : this.#swarm.faultMaxMs);
  }

  protected override noteFault(target: SimAgent): void {
    this.#datacenter.noteFault(target);
  }

  #crash(targets: readonly SimAgent[], how: "same address" | "new address", downMs?: number): void {
    const up = targets.filter(({ isUp }) => isUp);
    const [only] = up;
    if (only === undefined || (up.length === 1 && !this.mayFail(only))) return;
    for (const target of up) this.#crashOne(target, how, downMs);
  }

  #crashOne(target: SimAgent, how: "same address" | "new address", downMs?: number): void {
    this.#datacenter.crash(target);
    this.unavailable.add(target);
    if (how === "new address") this.#datacenter.move(target);
    this.endLater(
      [target],
      () => {
        this.unavailable.delete(target);
        this.log(`${target.name} is back`);
        void this.#datacenter.restart(target);
      },
      downMs,
    );
  }

  /** Restarts all servers, one after the other. */
  #rollingRestart(): void {
    this.#datacenter.servers.forEach((server, place) => {
      this.#datacenter.clock.after(place * RESTART_EVERY_MS, () => {
        if (!this.isStopped) this.#crash([server], "same address", RESTART_EVERY_MS / 4);
      });
    });
  }

  /** Separates every second client from all other agents. */
  #partitionClients(clients: readonly SimAgent[]): void {
    const isolated = clients.filter((_client, place) => place % 2 === 0);
    if (isolated.length === 0) return;
    const { agents, links } = this.#datacenter;
    const others = agents.filter((agent) => !isolated.includes(agent));
    const partition = links.partition(
      isolated.map(({ host }) => host),
      others.map(({ host }) => host),
    );
    this.endLater(isolated, () => partition[Symbol.dispose]());
  }

  /** Lets an agent leave gracefully, and restarts it later with the same disk. */
  #leave(target: SimAgent): void {
    if (!target.isUp || this.unavailable.has(target) || !this.mayFail(target)) return;
    if (target.isServer && this.#swarm.serverCount < 3) return;
    this.unavailable.add(target);
    const left = target.leave().catch(() => undefined);
    this.endLater([target], () => {
      void left.then(() => {
        this.unavailable.delete(target);
        this.log(`${target.name} is back`);
        return this.#datacenter.restart(target);
      });
    });
  }
}
