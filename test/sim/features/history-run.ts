/**
 * Three servers under writes, restarts and faults of their journals. At the end, each acknowledged
 * change must be in the history of each server once, or in a gap that it reports. Faults of
 * journals alone must not fail a write, nor change the condition of a server.
 */
import { exchangeBytes } from "../../../src/http/testkit.ts";
import { DAMAGE_KINDS, drawDamage, SimRandom } from "../../../src/platform/sim/index.ts";
import { Violation } from "../checkers/invariants.ts";
import type { SimAgent } from "../../../src/agent/simulation/world.testkit.ts";
import { faultWorld } from "../harness/fault-world.ts";

const SETTINGS =
  'ports { serf_wan = -1 dns = -1 } disable_coordinates = true retry_interval = "1s" bootstrap_expect = 3 ' +
  'performance { raft_multiplier = 1 } raft_snapshot_interval = "5s" raft_snapshot_threshold = 4 raft_trailing_logs = 2';
const DIRECTORY = "/data/history";
const CLIENT_HOST = "10.0.9.1";
const STEP_COUNT = 8;
const SETTLE_MAX_MS = 120_000;

const JOURNAL_FAULTS = ["full", "hung", "failing", "damaged", "purge"] as const;
const OTHER_FAULTS = [
  "power loss",
  "long outage",
  "power loss of all",
  "snapshot",
  "restore",
] as const;
type Fault = (typeof JOURNAL_FAULTS | typeof OTHER_FAULTS)[number];

interface Change {
  readonly Index: number;
  readonly Kind: string;
  readonly Name: string;
  readonly Previous?: { readonly Index: number; readonly Value: string };
}
interface Gap {
  readonly FromIndex: number;
  readonly ToIndex: number;
  readonly Kinds: readonly string[];
  readonly Reason: string;
}

/** How often each fault happened, and how many changes were `recorded` or in each kind of gap. */
export type HistoryCounts = Record<string, number>;

/**
 * Runs one seed, and adds its numbers to `counts`.
 *
 * @throws {Violation}
 */
export async function runHistory(seed: number, counts: HistoryCounts): Promise<void> {
  const run = new HistoryRun(`history ${seed}`, counts);
  try {
    await run.world.clock.until(run.run(), 3_600_000);
  } catch (error) {
    throw error instanceof Violation ? new Violation(`SEED=${seed}: ${error.message}`) : error;
  } finally {
    await run.world.end();
  }
}

class HistoryRun {
  readonly world;
  readonly servers: readonly SimAgent[];
  readonly #random: SimRandom;
  readonly #counts: HistoryCounts;
  readonly #acknowledged: Change[] = [];
  /** The value of the key, by the index of its write. */
  readonly #values = new Map<number, string>();
  /** For each server, the last index that was acknowledged before its history was last purged. */
  readonly #purged = new Map<string, number>();
  /** The functions that end the current faults, one for each fault. */
  readonly #repairs: (() => void | Promise<void>)[] = [];
  #writeCount = 0;
  #backup: string | undefined;

  constructor(seed: string, counts: HistoryCounts) {
    const world = faultWorld(seed, { latencyMs: 2, callerHost: CLIENT_HOST, hcl: SETTINGS });
    this.world = world;
    this.#random = new SimRandom(seed);
    this.#counts = counts;
    const hosts = ["10.0.0.1", "10.0.0.2", "10.0.0.3"];
    this.servers = ["s1", "s2", "s3"].map((name) => world.add(name, { peers: hosts }));
  }

  async run(): Promise<void> {
    const random = this.#random;
    const isCalm = random.chance(0.25);
    const faults: readonly Fault[] = isCalm ? JOURNAL_FAULTS : [...JOURNAL_FAULTS, ...OTHER_FAULTS];
    await Promise.all(this.servers.map((server) => this.#start(server)));
    await this.#settle();
    for (let step = 0; step < STEP_COUNT; step += 1) {
      if (random.chance(0.6)) await this.#inject(this.#pick(faults), this.#pick(this.servers));
      const isWritten = await this.#write();
      const impaired = this.servers.find(({ isCurrent }) => !isCurrent);
      if (isCalm && (!isWritten || impaired)) {
        throw new Violation(`a fault of a journal has stopped ${impaired?.name ?? "a write"}`);
      }
      await this.world.sleep(random.between(0, 800));
      if (random.chance(0.3)) await this.#repairs.shift()?.();
    }
    for (const repair of this.#repairs) await repair();
    await this.#settle();
    for (const server of this.servers) await this.#check(server);
  }

  async #inject(fault: Fault, server: SimAgent): Promise<void> {
    const { disk } = server;
    const files = [...disk.filesBelow(DIRECTORY).keys()];
    this.#count(fault);
    switch (fault) {
      case "full":
        // Raft's log still has space.
        disk.capacityBytes = 60 * 1024 * 1024;
        return void this.#repairs.push(() => void (disk.capacityBytes = Infinity));
      case "hung": {
        const hang = disk.hang((_, path) => path.startsWith(DIRECTORY));
        return void this.#repairs.push(() => hang[Symbol.dispose]());
      }
      case "failing":
        disk.failSyncs = (path) => path.startsWith(DIRECTORY);
        return void this.#repairs.push(() => void (disk.failSyncs = () => false));
      case "damaged":
        for (const path of files.filter(() => this.#random.chance(0.5))) {
          disk.damage(path, drawDamage(this.#pick(DAMAGE_KINDS), disk.peek(path), this.#random));
        }
        return;
      case "purge":
        return this.#random.chance(0.4) ? this.#purge() : undefined;
      case "power loss":
      case "long outage":
        // With two servers down, each write would only wait.
        if (this.servers.some(({ isUp }) => !isUp)) return;
        server.crash();
        if (fault === "long outage") {
          // The others compact their logs, and so must send a snapshot.
          for (let count = 0; count < 4; count += 1) await this.#write();
          await this.#takeSnapshots();
        }
        return void this.#repairs.push(() => this.#start(server));
      case "power loss of all":
        for (const one of this.servers) one.crash();
        return void (await Promise.all(this.servers.map((one) => this.#start(one))));
      case "snapshot":
        await this.#takeSnapshots();
        return this.#random.chance(0.5) ? this.#inject("power loss", server) : undefined;
      case "restore":
        if (this.#backup === undefined) await this.#takeSnapshots();
        if (
          this.#backup &&
          (await this.#exchange(this.#pickUp(), "PUT /v1/snapshot", this.#backup)) !== undefined
        ) {
          this.#count("restored");
        }
    }
  }

  async #takeSnapshots(): Promise<void> {
    for (const server of this.servers.filter(({ isUp }) => isUp)) {
      this.#backup = (await this.#exchange(server, "GET /v1/snapshot?stale")) ?? this.#backup;
    }
  }

  async #purge(): Promise<void> {
    const lastIndex = this.#acknowledged.at(-1)?.Index ?? 0;
    const { Purged = [] } = JSON.parse((await this.#send("DELETE /v1/history")) ?? "{}") as {
      Purged?: string[];
    };
    for (const name of Purged) this.#purged.set(name, lastIndex);
    this.#count("purged", Purged.length);
  }

  /**
   * Changes a key and an instance in one request, or a config entry.
   *
   * @returns whether that was acknowledged
   */
  async #write(): Promise<boolean> {
    const Name = `n${(this.#writeCount += 1)}`;
    if (this.#random.chance(0.25)) {
      const entry = JSON.stringify({ Kind: "service-defaults", Name });
      if ((await this.#send("PUT /v1/config", entry)) === undefined) return false;
      const stored = await this.#send(`GET /v1/config/service-defaults/${Name}`);
      if (stored === undefined) return false;
      const Index = (JSON.parse(stored) as { ModifyIndex: number }).ModifyIndex;
      this.#acknowledged.push({ Index, Kind: "config-entry", Name: `service-defaults/${Name}` });
      return true;
    }
    const ops = [
      { KV: { Verb: "set", Key: "key", Value: btoa(Name) } },
      { Node: { Verb: "set", Node: { Node: Name, Address: "10.1.0.1" } } },
    ];
    const reply = await this.#send("PUT /v1/txn", JSON.stringify(ops));
    if (reply === undefined) return false;
    const Index = Number(/"ModifyIndex":(\d+)/.exec(reply)?.[1]);
    this.#acknowledged.push({ Index, Kind: "key", Name: "key" }, { Index, Kind: "node", Name });
    this.#values.set(Index, btoa(Name));
    return true;
  }

  async #check(server: SimAgent): Promise<void> {
    const changes: Change[] = [];
    const gaps: Gap[] = [];
    const limit = this.#random.between(3, 30);
    let cursor = "";
    do {
      const body = await this.#send(
        `GET /v1/history?stale&values&limit=${limit}&before=${cursor}`,
        "",
        server,
      );
      const page = JSON.parse(body ?? "{}") as {
        Server?: string;
        Changes: Change[];
        Gaps: Gap[];
        Next: string;
      };
      if (page.Server !== server.name) {
        throw new Violation(`${server.name} does not return its history`);
      }
      changes.push(...page.Changes);
      gaps.push(...page.Gaps);
      cursor = page.Next;
    } while (cursor !== "");
    for (const { Index, Kind, Name } of this.#acknowledged) {
      const count = changes.filter(
        (one) => one.Index === Index && one.Kind === Kind && one.Name === Name,
      ).length;
      const gap = gaps.find(
        (one) => one.FromIndex <= Index && Index <= one.ToIndex && one.Kinds.includes(Kind),
      );
      if (count !== (gap === undefined ? 1 : 0)) {
        throw new Violation(
          `${server.name} has the ${Kind} of index ${Index} ${count} times, and ${gap ? "a" : "no"} gap`,
        );
      }
      this.#count(gap?.Reason ?? "recorded");
    }
    for (const { Index, Previous } of changes) {
      if (Index <= (this.#purged.get(server.name) ?? 0)) {
        throw new Violation(`${server.name} has index ${Index} after a purge`);
      }
      if (Previous && Previous.Value !== (this.#values.get(Previous.Index) ?? Previous.Value)) {
        throw new Violation(`${server.name} has a wrong previous value at index ${Index}`);
      }
    }
  }

  async #start(server: SimAgent): Promise<void> {
    await server.start();
    if (!server.isUp) throw new Violation(`${server.name} does not start: ${server.exitMessage}`);
  }

  /** Waits until all servers have applied a new write. */
  async #settle(): Promise<void> {
    const endMs = this.world.clock.now() + SETTLE_MAX_MS;
    let isWritten = false;
    const hasAll = ({ isCurrent, store }: SimAgent): boolean =>
      isCurrent && (store?.lastIndex ?? 0) >= (this.#acknowledged.at(-1)?.Index ?? 0);
    while (!(isWritten && this.servers.every(hasAll))) {
      if (this.world.clock.now() > endMs) throw new Violation("the servers do not recover");
      await this.world.sleep(100);
      isWritten ||= this.servers.some(({ isLeader }) => isLeader) && (await this.#write());
    }
  }

  /** Returns the body of a response with status 200. */
  async #send(request: string, body = "", server = this.#pickUp()) {
    const response = await this.world.http(server, request, {
      timeoutMs: 30_000,
      ...(body && { body }),
    });
    return response?.status === 200 ? response.body : undefined;
  }

  /** Sends and returns bytes, as Latin-1. */
  async #exchange({ host }: SimAgent, request: string, body = ""): Promise<string | undefined> {
    const response = await exchangeBytes(this.world.network.at(CLIENT_HOST), host, request, body);
    return response.status === 200 ? response.body : undefined;
  }

  #pickUp(): SimAgent {
    return this.#pick(this.servers.filter(({ isUp }) => isUp));
  }

  #pick<T>(items: readonly T[]): T {
    return items[this.#random.between(0, items.length - 1)] as T;
  }

  #count(name: string, count = 1): void {
    this.#counts[name] = (this.#counts[name] ?? 0) + count;
  }
}
