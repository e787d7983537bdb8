/**
 * Short runs of a datacenter with a hostile peer, which sends well-formed but wrong messages of
 * every type. It is outside of the gossip pool, or inside: a compromised client agent that knows
 * the gossip key.
 *
 * Always: no agent exits, acknowledged writes stay, and pending work is bounded. From outside,
 * nothing changes. From inside, only the `DAMAGES` occur, and the datacenter recovers by itself
 * once the peer is gone.
 *
 * Some permitted damage would leave nothing to check (SECURITY.md): the peer does not join as a
 * server, sends no Raft messages in the name of one, changes only its own records through RPC, and
 * does not remove the gossip key.
 */
import { gossipKey } from "../../../src/gossip/wire/index.ts";
import { SimRandom } from "../../../src/platform/sim/index.ts";
import { Store } from "../../../src/server/state/index.ts";
import { HostileHost } from "./hostile-host.ts";
import type { Target } from "./hostile-values.ts";
import { Violation } from "../checkers/invariants.ts";
import { pick } from "../harness/pick.ts";
import { type FaultWorld, faultWorld } from "../harness/fault-world.ts";
import type { SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

export type Position = "outside" | "inside";

export interface HostileResult {
  readonly violation: string | undefined;
  readonly position: Position;
  /** Number of sent packets and connections. */
  readonly operations: number;
  readonly damages: ReadonlySet<Damage>;
  readonly simulatedMs: number;
  readonly elections: number;
  /** Hash of all network traffic. */
  readonly traceHash: string;
}

/**
 * The kinds of damage that a peer inside the pool can do, as SECURITY.md lists them, each with the
 * log message by which agents report it.
 */
export const DAMAGES = {
  "add members that do not exist": /^serf: EventMemberJoin: (?![sc]\d )/,
  "mark members as failed or left": /^serf: EventMember(Failed|Leave|Reap): [sc]\d /,
  "change member tags": /^serf: EventMemberUpdate: [sc]\d /,
  "deregister nodes": /^deregistering member/,
  "add servers": /^adding raft peer/,
  "remove servers from the Raft configuration":
    /^(removing server by ID|removed server with duplicate address)/,
  "change the gossip keys": /^serf: Received \w+-key query/,
} as const;
export type Damage = keyof typeof DAMAGES;

/** The number of short runs that share a datacenter, whose start takes as long as ten of them. */
export const RUNS_PER_SEED = 100;

const KEY = Buffer.alloc(32, 9);
const SETTINGS =
  `datacenter = "dc1" encrypt = "${KEY.toString("base64")}" ports { serf_wan = -1 dns = -1 } ` +
  'performance { raft_multiplier = 1 leave_drain_time = "1s" } retry_interval = "1s" ';
const SERVICE = 'service { name = "web" port = 80 } ';
const SERVER_COUNT = 3;
const START_LIMIT_MS = 60_000;
/** Time in which all servers of a new cluster announce its ID, which changes their tags. */
const CLUSTER_ID_MS = 15_000;
const RECOVERY_MS = 180_000;
const STEP_MS = 100;
const ACTIONS_MAX = 5;
const SETTLING_MS = 50;
/** Time in which effects of the last messages show, such as an election. */
const LATE_EFFECTS_MS = 1000;
const WRITE_TIMEOUT_MS = 20_000;
/** A client agent may try a failed server that the peer has announced. */
const WRITE_LIMIT_MS = 60_000;
const FLOOD_RATIO = 0.01;
/**
 * The pause after a flood. It is longer than an agent waits for a ping, so that no two floods add
 * up.
 */
const FLOOD_PAUSE_MS = 1000;
/**
 * The largest number of pending timers. It is above what the agents need for themselves and for all
 * that one peer can keep pending.
 */
const TIMERS_MAX = 5000;

export interface HostileOptions {
  readonly seed: number;
  /**
   * Where the peer is. By default, it is outside the gossip pool for even seeds, and inside for odd
   * ones.
   */
  readonly position?: Position;
}

export async function runHostile({
  seed,
  position = seed % 2 === 0 ? "outside" : "inside",
}: HostileOptions): Promise<HostileResult> {
  const run = new HostileRun(seed, position);
  let violation: string | undefined;
  try {
    await run.run();
  } catch (error) {
    violation = error instanceof Violation ? error.message : `${(error as Error).stack}`;
  }
  return run.end(violation);
}

interface Leadership {
  readonly leader: SimAgent | undefined;
  readonly elections: number;
}

class HostileRun {
  readonly #position: Position;
  readonly #world: FaultWorld;
  readonly #random: SimRandom;
  readonly #agents: readonly SimAgent[];
  readonly #targets: readonly Target[];
  readonly #startedMs: number;
  readonly #damages = new Set<Damage>();
  /** The keys and values whose writes were acknowledged. */
  readonly #written = new Map<string, string>();
  /**
   * Servers that know no leader. The store of one that was removed from the Raft configuration can
   * look complete.
   */
  readonly #leaderless = new Set<string>();
  #leader: SimAgent | undefined;
  #elections = 0;
  #peer: HostileHost | undefined;

  constructor(seed: number, position: Position) {
    this.#position = position;
    this.#world = faultWorld(seed, { latencyMs: 1, callerHost: "10.0.5.1", hcl: SETTINGS });
    this.#random = new SimRandom(`${seed} hostile`);
    this.#startedMs = this.#world.clock.now();
    this.#targets = ["s1", "s2", "s3", "c1"].map((name, at) => ({
      name,
      host: `10.0.0.${at + 1}`,
      isServer: at < SERVER_COUNT,
      id: idOf(at + 1),
    }));
    this.#agents = this.#targets.map((target) => this.#agent(target));
  }

  async run(): Promise<void> {
    const { clock } = this.#world;
    await clock.until(this.#world.startAll(), START_LIMIT_MS);
    await this.#waitWhile("is not ready", START_LIMIT_MS, () => this.#faults());
    await this.#write("before");
    await this.#waitWhile("does not replicate", START_LIMIT_MS, () => this.#faults());
    await clock.run(CLUSTER_ID_MS);
    this.#damages.clear();
    const before = { leader: this.#leader, elections: this.#elections };
    const self = { name: "x0", host: "10.0.0.66", isServer: false, id: idOf(66) };
    this.#peer = new HostileHost({
      world: this.#world,
      random: this.#random.fork("peer"),
      self,
      targets: this.#targets,
      key: this.#position === "inside" ? gossipKey(KEY) : undefined,
      term: () => this.#elections,
      lastIndex: () => Math.max(...this.#world.servers.map(({ store }) => store?.lastIndex ?? 0)),
    });
    await this.#peer.start();
    for (let left = RUNS_PER_SEED; left > 0; left -= 1) {
      if (this.#random.chance(FLOOD_RATIO)) {
        await this.#peer.flood();
        this.#checkTimers();
        await clock.run(FLOOD_PAUSE_MS);
      }
      await this.#peer.attack(this.#random.between(1, ACTIONS_MAX));
      await clock.run(SETTLING_MS);
      this.#checkAgents();
      this.#checkTimers();
      if (this.#position === "outside") this.#checkUnchanged(before);
    }
    this.#peer.stop();
    await clock.run(LATE_EFFECTS_MS);
    if (this.#position === "outside") this.#checkUnchanged(before);
    await this.#waitWhile("does not recover", RECOVERY_MS, () => this.#faults());
    await this.#write("after");
    await this.#waitWhile("does not recover", RECOVERY_MS, () => this.#faults());
  }

  async end(violation: string | undefined): Promise<HostileResult> {
    const { clock } = this.#world;
    this.#peer?.stop();
    await this.#world.end();
    return {
      violation,
      position: this.#position,
      operations: this.#peer?.sent ?? 0,
      damages: this.#damages,
      simulatedMs: clock.now() - this.#startedMs,
      elections: this.#elections,
      traceHash: this.#world.network.links.traceHash,
    };
  }

  #agent({ name, host, isServer, id }: Target): SimAgent {
    const agent = this.#world.add(name, {
      hcl: `node_id = "${id}" ${isServer ? `bootstrap_expect = ${SERVER_COUNT}` : SERVICE}`,
      rulesOf: () => ({ newStore: () => new Store() }),
      onEvent: (one, event) => {
        if (event !== "is leader") return;
        this.#leader = one;
        this.#elections += 1;
      },
    });
    agent.peers = this.#targets.filter((other) => other.host !== host).map((other) => other.host);
    agent.log = (_level, message, fields) => {
      this.#noteDamage(message);
      if (!/^entering \w+ state$/.test(message)) return;
      const named = fields as Readonly<Record<string, string>>;
      if (!named["leader"] && !named["leader-id"]) this.#leaderless.add(name);
      else this.#leaderless.delete(name);
    };
    return agent;
  }

  #noteDamage(message: string): void {
    for (const [damage, pattern] of Object.entries(DAMAGES)) {
      if (pattern.test(message)) this.#damages.add(damage as Damage);
    }
  }

  async #write(value: string): Promise<void> {
    const key = `honest/${this.#written.size}`;
    const { host } = pick(this.#random, this.#agents);
    const call = { body: value, timeoutMs: WRITE_TIMEOUT_MS };
    const { clock } = this.#world;
    const end = clock.now() + WRITE_LIMIT_MS;
    for (;;) {
      const response = await clock.until(this.#world.http({ host }, `PUT /v1/kv/${key}`, call));
      if (response?.body === "true") break;
      if (clock.now() > end) throw new Violation(`${host} cannot write: ${response?.body}`);
      await clock.run(STEP_MS);
    }
    this.#written.set(key, value);
  }

  /**
   * Runs the simulation until `faults` returns none, for at most `limitMs`.
   *
   * @throws {Violation} "the datacenter `problem`: …", if `faults` still returns any after this
   *   time
   */
  async #waitWhile(
    problem: string,
    limitMs: number,
    faults: () => readonly string[],
  ): Promise<void> {
    const { clock } = this.#world;
    const end = clock.now() + limitMs;
    while (faults().length > 0) {
      this.#checkAgents();
      if (clock.now() > end) {
        throw new Violation(`the datacenter ${problem}: ${faults().join("; ")}`);
      }
      await clock.run(STEP_MS);
    }
  }

  /** Lists the differences to a healthy datacenter. */
  #faults(): readonly string[] {
    if (this.#leader === undefined || !this.#leader.isLeader) return ["no leader"];
    const faults = [...this.#leaderless].map((server) => `${server} has no leader`);
    for (const { name: server, store } of this.#world.servers) {
      if (store === undefined) continue;
      const view = store.view();
      for (const { name, host, id } of this.#targets) {
        const node = view.node(name);
        const isHere = node?.Address === host && node.ID === id;
        if (!isHere) faults.push(`${server} has no node ${name}`);
        const isPassing = view.checksOfNode(name).every(({ Status }) => Status === "passing");
        if (!isPassing) faults.push(`${name} is critical on ${server}`);
      }
      if (view.instances("web").length !== 1) faults.push(`${server} has no service web`);
      for (const [key, value] of this.#written) {
        const found = Buffer.from(view.key(key)?.Value ?? "").toString();
        if (found !== value) faults.push(`${server} lacks the acknowledged write to ${key}`);
      }
    }
    return faults;
  }

  #checkAgents(): void {
    for (const { name, isUp, exitMessage } of this.#agents) {
      if (!isUp) throw new Violation(`${name} exited: ${exitMessage}`);
    }
  }

  #checkUnchanged({ leader, elections }: Leadership): void {
    const isSame = leader === this.#leader && elections === this.#elections;
    if (!isSame) throw new Violation("from outside: the leader changed");
    const [damage] = [...this.#damages, ...this.#faults()];
    if (damage !== undefined) throw new Violation(`from outside: ${damage}`);
  }

  #checkTimers(): void {
    const { timerCount } = this.#world.clock;
    if (timerCount > TIMERS_MAX) throw new Violation(`${timerCount} timers are pending`);
  }
}

function idOf(number: number): string {
  return `00000000-0000-4000-8000-${String(number).padStart(12, "0")}`;
}
