/**
 * Quick restarts of simulated Raft cores: of leaders, which may then resume, and of their *rivals*,
 * the followers that have lost the election of the current term. The files of both look the same.
 */
import type { Instant } from "../../../src/platform/index.ts";
import type { SimRandom } from "../../../src/platform/sim/index.ts";
import { TIMEOUT_SPREAD } from "../../../src/raft/core/core-state.ts";
import type { TestCluster } from "../../../src/raft/core/testkit.ts";
import type { ServerId } from "../../../src/raft/index.ts";
import { pick } from "../harness/pick.ts";
import type { CoreClients } from "./core-clients.ts";
import type { CoreFaults } from "./core-nemesis.ts";
import type { CoreSwarm } from "./core-swarm.ts";

interface QuickRestartsOptions {
  readonly cluster: TestCluster;
  readonly swarm: CoreSwarm;
  readonly random: SimRandom;
  readonly faults: CoreFaults;
  readonly clients: CoreClients;
}

/** The longest time for which a leader stays down, in heartbeat timeouts. */
const DOWN_TIMEOUTS_MAX = 0.5;

export class QuickRestarts {
  /** The number of elections that a leader has won sooner after its restart than any timeout. */
  resumptions = 0;
  readonly #options: QuickRestartsOptions;
  /** When each restarted leader would have reached its election timeout, on its own clock. */
  readonly #timeoutsAt = new Map<ServerId, number>();

  constructor(options: QuickRestartsOptions) {
    this.#options = options;
  }

  onLeader(id: ServerId): void {
    const { cluster } = this.#options;
    if (cluster.clockOf(id) < (this.#timeoutsAt.get(id) ?? 0)) this.resumptions += 1;
    this.#timeoutsAt.delete(id);
  }

  /** Injects a fault now and then, between two events of the simulation. */
  run(): void {
    const { cluster, swarm, random, faults } = this.#options;
    const leaders = cluster.leaders.filter((id) => !faults.paused.has(id));
    if (swarm.restartLeader === 0) return;
    if (leaders.length === 0) {
      if (swarm.restartRival > 0) this.#splitElection();
      return;
    }

    const leader = pick(random, leaders);
    if (random.chance(swarm.restartLeader)) this.#restartLeader(leader);
    else if (random.chance(swarm.restartRival)) this.#restartRival(leader);
  }

  /** Restarts a leader, which can lose entries that its followers have. */
  #restartLeader(id: ServerId): void {
    const { cluster, swarm, random, faults } = this.#options;
    const server = cluster.at(id);
    cluster.crash(id, random.between(0, server.writes.length));
    const start = (): void => {
      if (server.isUp) return;
      cluster.start(id);
      this.#timeoutsAt.set(id, cluster.clockOf(id) + swarm.heartbeatTimeoutMs);
    };
    if (random.chance(0.5)) start();
    else faults.scheduleEnd(start, DOWN_TIMEOUTS_MAX * random.float());
  }

  /** Lets all timeouts end at the same moment, so that several servers become candidates. */
  #splitElection(): void {
    const { cluster, swarm } = this.#options;
    const roles = [...cluster.servers.values()].map(({ core }) => core.role);
    const isStarting = roles.filter((role) => role !== "follower").join() === "preCandidate";
    if (isStarting) this.#pass(TIMEOUT_SPREAD * swarm.heartbeatTimeoutMs);
  }

  /**
   * Cuts off so many followers that the lease depends on a rival, waits until they would vote for
   * it, and restarts it. If the rival then wins at once, it gets a write, and the old leader a
   * read, without any time passing.
   */
  #restartRival(leader: ServerId): void {
    const { cluster, swarm, random, faults, clients } = this.#options;
    const { voters, term } = cluster.at(leader).core.state;
    const followers = voters.map(({ id }) => id).filter((id) => id !== leader);
    const rival = followers.find((id) => {
      const { state } = cluster.at(id).core;
      return state.term === term && state.vote === id;
    });
    if (rival === undefined || faults.paused.size > 0 || !cluster.at(rival).isUp) return;

    const cut = followers.filter((id) => id !== rival).slice(0, followers.length >> 1);
    faults.blockLinks((from, to) => from === leader && cut.includes(to), 2);
    for (let tenths = 0; tenths < 11; tenths += 1) {
      this.#pass(swarm.heartbeatTimeoutMs / 10);
      cluster.settle();
    }

    faults.isolate(leader, random.float());
    faults.restart(rival);
    cluster.tick(rival);
    cluster.settle();
    if (!cluster.leaders.includes(rival)) return;
    clients.write(rival);
    cluster.settle();
    clients.read(leader);
    cluster.settle();
  }

  #pass(durationMs: number): void {
    const { cluster, faults } = this.#options;
    cluster.now = (cluster.now + durationMs) as Instant;
    for (const id of cluster.ids) if (!faults.paused.has(id)) cluster.tick(id);
  }
}
