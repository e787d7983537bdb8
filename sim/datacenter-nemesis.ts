/** The nemesis of a datacenter of complete agents. */
import type { SimRandom } from "../src/platform/sim/index.ts";
import type { Datacenter } from "./datacenter.ts";
import type { DatacenterSwarm, FaultKind } from "./datacenter-swarm.ts";
import { Nemesis } from "./nemesis.ts";
import { pick } from "./pick.ts";
import type { SimAgent } from "./simulated-agent.ts";

const SHORT_MS = 2000;
const RESTART_EVERY_MS = 5000;
/** Maximum latency of a slow host or disk. */
const SLOW_MS = 300;

export class DatacenterNemesis extends Nemesis<FaultKind, SimAgent> {
  readonly #datacenter: Datacenter;
  readonly #swarm: DatacenterSwarm;

  constructor(datacenter: Datacenter, swarm: DatacenterSwarm, random: SimRandom) {
    super(datacenter, random, swarm);
    this.#datacenter = datacenter;
    this.#swarm = swarm;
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
    }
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
    for (const target of up) {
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
