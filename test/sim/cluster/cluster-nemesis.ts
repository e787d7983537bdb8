/** Injects random faults into a Raft cluster. */
import type { SimRandom } from "../../../src/platform/sim/index.ts";
import type { Change } from "../../../src/raft/index.ts";
import type { Cluster } from "./cluster.ts";
import { DIRECTORY, type SimServer } from "./cluster-server.ts";
import type { FaultKind, Swarm } from "./cluster-swarm.ts";
import { DamagedServers } from "../harness/damaged-servers.ts";
import { Nemesis } from "../harness/nemesis.ts";
import { pick } from "../harness/pick.ts";

/** Durations of faults, in heartbeat timeouts. */
const SHORT = 1;
const LONG = 6;
/**
 * How much longer a hung disk lasts than other faults, so that many reach the deadline of a disk
 * call.
 */
const HANG_FACTOR = 2.5;

/**
 * Whether a server's Raft directory contains files. A server that has lost all of them looks like a
 * new one, so the operator must replace it (docs/internals/guarantees.md).
 */
const hasFiles = ({ disk }: SimServer): boolean => disk.filesBelow(DIRECTORY).size > 0;

export class ClusterNemesis extends Nemesis<FaultKind, SimServer> {
  readonly #cluster: Cluster;
  readonly #swarm: Swarm;
  readonly #damaged: DamagedServers<SimServer>;

  constructor(cluster: Cluster, swarm: Swarm, random: SimRandom) {
    super(cluster, random, swarm);
    this.#cluster = cluster;
    this.#swarm = swarm;
    const voters = cluster.servers.slice(0, swarm.serverCount);
    this.#damaged = new DamagedServers(voters, swarm.damageScope ?? "minority", random);
  }

  protected override inject(kind: FaultKind, target: SimServer): void {
    const { servers, leader } = this.#cluster;
    const { heartbeatTimeoutMs } = this.#swarm;
    switch (kind) {
      case "crash":
        if (target.isUp && this.mayFail()) this.crash(target);
        return;
      case "power cut":
        for (const server of servers.filter(({ isUp }) => isUp)) this.crash(server);
        return;
      case "partition":
        return this.partition(target, servers, ["sides", "alone", "pair"]);
      case "pause":
        return this.pause(target);
      case "slow host":
        return this.slowHost(target, heartbeatTimeoutMs);
      case "slow disk":
        return this.slowDisk(target, heartbeatTimeoutMs);
      case "failing disk":
        return this.failDisk(target);
      case "full disk":
        target.disk.capacityBytes = 0;
        return this.endLater([target], () => (target.disk.capacityBytes = Infinity));
      case "flipped bit":
        // Fails if the machine crashes meanwhile.
        this.#flipBit(target).catch(() => undefined);
        return;
      case "transfer":
        void leader?.raft?.transferLeadership().catch(() => undefined);
        return;
      case "purge":
        for (const { raft } of servers) {
          raft?.eraseThrough(raft.applied.index).catch(() => undefined);
        }
        return;
      case "change":
        return this.#change(target);
      case "damaged file":
        return this.#damageFile(target, this.random.chance(0.4) ? [target] : []);
      case "damaged file in an outage":
        return this.#damageFile(target, [target, ...this.#cluster.leaders]);
      case "damaged file while a follower lags":
        return this.#damageAfterLag();
      case "lost path":
        return this.#losePath(target, this.random.chance(0.4) ? [target] : []);
      case "lost path in an outage":
        return this.#losePath(target, [target, ...this.#cluster.leaders]);
      case "exception":
        return this.#failApply(target);
      case "verdict":
        return this.#markDamaged(target);
      case "hung disk":
        return this.hangDisk(target, HANG_FACTOR * this.drawDurationMs());
      case "full heap":
        target.setStall("the heap is full");
        return this.endLater([target], () => target.setStall(undefined));
      case "restore":
      case "interrupted restore":
      case "dead server":
      case "crash with damage":
        throw new Error(`only a RestoreNemesis injects the fault "${kind}"`);
    }
  }

  /**
   * Damages a file of a server, unless no good copy would remain.
   *
   * @param crashed servers that crash before. A target that keeps running usually restarts later,
   *   and only then reads its files
   */
  #damageFile(target: SimServer, crashed: readonly SimServer[]): void {
    if (!this.#damaged.mayDamage(target)) return;
    for (const server of crashed) if (server.isUp) this.crash(server);
    const hadFiles = hasFiles(target);
    this.log(`  ${this.#damaged.damageFile(target)}`);
    if (hadFiles && !hasFiles(target)) target.hasLostDirectory = true;
    if (!target.isUp || this.random.chance(0.2)) return;
    this.endLater([target], () => {
      if (target.isUp && !this.isStopped) this.#restart(target);
    });
  }

  /**
   * Removes a file or a folder of a server, unless no good copy would remain. A target that is
   * running or starting always restarts later, because it can stay stalled until then.
   *
   * @param crashed servers that crash before
   */
  #losePath(target: SimServer, crashed: readonly SimServer[]): void {
    if (!this.#damaged.mayDamage(target)) return;
    for (const server of crashed) if (server.isUp) this.crash(server);
    const path = this.#damaged.losePath(target);
    this.log(`  ${path ?? "no path"}`);
    if (path !== undefined && !hasFiles(target)) target.hasLostDirectory = true;
    if (target.isUp || target.isStarting) this.endLater([target], () => this.#restart(target));
  }

  #restart(target: SimServer): void {
    if (!target.isUp && !target.isStarting) return;
    this.log(`restart ${target.name}`);
    target.crash();
    void this.#cluster.restart(target);
  }

  /**
   * Crashes a follower. When it returns, it needs the files of the others, and one of them is
   * damaged just then.
   */
  #damageAfterLag(): void {
    const { servers, leader } = this.#cluster;
    const followers = servers.filter((server) => server.isUp && server !== leader);
    if (leader === undefined || followers.length === 0 || !this.mayFail()) return;
    const lagging = pick(this.random, followers);
    this.log(`  ${lagging.name} lags`);
    lagging.crash();
    this.#restartLater(lagging, () => {
      if (this.isStopped) return;
      const target = pick(
        this.random,
        servers.filter((server) => server !== lagging),
      );
      const { leaders } = this.#cluster;
      this.log(`${lagging.name} is back; damaged file ${target.name}`);
      this.#damageFile(target, leaders.includes(target) ? [] : [target, ...leaders]);
    });
  }

  #failApply(target: SimServer): void {
    if (!this.#damaged.mayDamage(target)) return;
    const how = pick(this.random, ["once", "always"] as const);
    const fault = target.applyFaults.add(how);
    this.log(`  ${how}`);
    this.#damaged.add(target, () => fault.isActive);
    this.endLater([target], () => fault[Symbol.dispose]());
  }

  #markDamaged(target: SimServer): void {
    const { raft } = target;
    if (raft === undefined || !this.#damaged.mayDamage(target)) return;
    this.log("  marked");
    this.#damaged.add(target, () => target.raft === raft);
    // Fails if the disk fails, or the machine crashes meanwhile.
    raft.markDamaged("a majority has another state").catch(() => undefined);
  }

  /** Picks a leader half of the time, because faults there have the most effect. */
  protected override pickTarget(): SimServer {
    const { leaders, servers } = this.#cluster;
    return pick(this.random, leaders.length > 0 && this.random.chance(0.5) ? leaders : servers);
  }

  protected override mayFail(): boolean {
    const { serverCount } = this.#swarm;
    return this.unavailable.size < Math.floor((serverCount - 1) / 2) || this.random.chance(0.1);
  }

  protected override drawDurationMs(): number {
    const timeouts = this.random.float() * (this.random.chance(0.3) ? SHORT : LONG);
    return timeouts * this.#swarm.heartbeatTimeoutMs;
  }

  protected crash(target: SimServer): void {
    target.crash();
    this.#restartLater(target);
  }

  #restartLater(target: SimServer, before = (): void => {}): void {
    this.unavailable.add(target);
    this.endLater([target], () => {
      before();
      this.unavailable.delete(target);
      void this.#cluster.restart(target);
    });
  }

  /**
   * Corrupts one bit of the log. The server detects it at its start and recovers from the others.
   * Only one server at a time may have something to recover: entries lost on a majority cannot be
   * recovered.
   */
  async #flipBit(target: SimServer): Promise<void> {
    const { servers } = this.#cluster;
    // Membership changes could make it the only voter.
    if (this.#swarm.serverCount < 3 || this.#swarm.faults.includes("change")) return;
    if (servers.some(({ isUp }) => !isUp)) return;
    for (const { disk } of servers) {
      if ((await disk.read("/raft/damage.json")) !== undefined) return;
    }
    if (!target.isUp || this.isStopped) return;
    target.crash();
    await this.#flipSomewhere(target);
    this.#restartLater(target);
  }

  async #flipSomewhere({ disk }: SimServer): Promise<void> {
    const files = (await disk.list("/raft/wal")) ?? [];
    const segments = files.filter(({ name }) => name.endsWith(".wal"));
    if (segments.length === 0) return;
    const path = `/raft/wal/${pick(this.random, segments).name}`;
    const size = (await disk.read(path))?.byteLength ?? 0;
    if (size > 0) disk.flipBit(path, this.random.between(0, size - 1), this.random.between(0, 7));
  }

  #change(target: SimServer): void {
    const { raft } = this.#cluster.leader ?? {};
    if (raft === undefined) return;
    const { id, address } = target.peer;
    const change = pick<Change>(this.random, [
      { kind: "addVoter", id, address },
      { kind: "addVoter", id, address },
      { kind: "addNonvoter", id, address },
      { kind: "demote", id },
      { kind: "remove", id },
    ]);
    void raft.change(change).catch(() => undefined);
  }
}
