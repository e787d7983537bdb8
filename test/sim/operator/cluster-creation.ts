/**
 * Two operators create and restore a cluster of three servers with the real commands, while servers
 * are wiped, cut off and restarted, and old disks return. It checks that:
 *
 * 1. No command creates a cluster while another of the machines has a cluster's data.
 * 2. A directory that is marked as created never creates an empty cluster.
 * 3. No server drops a key that it has applied, unless it had bootstrapped alone.
 * 4. No server denies the first key, unless an empty cluster was created after that key.
 * 5. After the loss of all servers, one restore brings that key back.
 * 6. Old servers that boot after a restore keep their data, and affect no server or client.
 */
import { Violation } from "../../../src/agent/simulation/violation.testkit.ts";
import type { SimAgent } from "../../../src/agent/simulation/world.testkit.ts";
import {
  initSecureWorld,
  type SecureWorld,
} from "../../../src/cli/secure/create-cluster.testkit.ts";
import { simPlatform } from "../../../src/platform/sim/index.ts";
import type { Consensus } from "../../../src/server/consensus/consensus.ts";
import { RaftConsensus } from "../../../src/server/consensus/raft-consensus.ts";

const STEP_COUNT = 30;
const NAMES = ["server-1", "server-2", "server-3"] as const;
/** A disk that arrives after a server has answered can't prevent the creation. */
const ANSWER_AGE_MS = 5000;
/** The value of `bootstrap_expect` on each server. The last row is that of `secure add-server`. */
const EXPECTS = [
  [0, 0, 0],
  [0, 0, 0],
  [3, 3, 3],
  [0, 0, 0],
  [1, 0, 0],
] as const;

/** A server with its disk. */
interface Disk {
  agent?: SimAgent;
  consensus?: Consensus;
  insertedAtMs: number;
  hasBootstrappedAlone: boolean;
  readonly keys: Set<string>;
}

/**
 * Runs one seed.
 *
 * @throws {Violation}
 */
export async function simulateCreation(seed: number): Promise<void> {
  await using site = await initSecureWorld(NAMES.length, seed);
  await new CreationRun(site, seed).run();
}

class CreationRun {
  readonly #site: SecureWorld;
  readonly #random: ReturnType<typeof simPlatform>["random"];
  readonly #expects: readonly number[];
  /** The disk in each machine, and those that were taken out. */
  readonly #disks: Disk[] = [];
  readonly #oldDisks: { readonly at: number; readonly disk: Disk }[] = [];
  readonly #pending: Promise<unknown>[] = [];
  readonly #trace: string[] = [];
  readonly #violations: string[] = [];
  readonly #keys: string[] = [];
  #cut: Disposable | undefined;
  #hasBackup = false;
  #mayLackFirstKey = true;

  constructor(site: SecureWorld, seed: number) {
    this.#site = site;
    this.#random = simPlatform({ seed }).random;
    this.#expects = EXPECTS[seed % EXPECTS.length] ?? [];
  }

  async run(): Promise<void> {
    const { world, clock } = this.#site;
    // The second operator's copy is from before the creation.
    for (const [path, text] of Object.entries(await this.#site.readAll())) {
      const copy = path.replace(/^secure/, "copy");
      await world.disk.makeDirectory(copy.replace(/\/[^/]+$/, ""));
      await this.#site.write(copy, text);
    }
    using _ = world.links.everywhere({ latency: { kind: "uniform", minMs: 1, maxMs: 40 } });
    for (const at of NAMES.keys()) await this.#wipe(at);
    for (const directory of ["secure", "copy"]) {
      if (directory === "secure" || this.#below(3) === 0) this.#command(directory, "create");
    }
    if (this.#below(4) > 0) await this.#saveFirstKey();

    for (let step = 0; step < STEP_COUNT; step += 1) {
      await this.#act();
      await clock.run([0, 100, 3000, 20_000][this.#below(4)] ?? 0);
      this.#check();
    }

    this.#cut?.[Symbol.dispose]();
    await clock.until(Promise.all(this.#pending));
    await clock.run(60_000);
    this.#check();
    if (this.#hasBackup && this.#expects[0] === 0) {
      await this.#restoreAtLast();
      if (this.#below(2) === 0) await this.#restoreElsewhere();
    }
  }

  async #act(): Promise<void> {
    const { clock } = this.#site;
    const at = this.#below(2) === 0 ? 0 : this.#below(NAMES.length);
    const directory = this.#below(2) === 0 ? "secure" : "copy";
    const actions: Record<string, () => unknown> = {
      create: () => this.#command(directory, "create"),
      restore: () => this.#command(directory, "restore"),
      both: () => ["secure", "copy"].map((one) => this.#command(one, "restore")),
      write: () => this.#write(at),
      wipe: () => this.#wipe(at),
      cut: () => this.#cutOff(at),
      heal: () => this.#cut?.[Symbol.dispose](),
      crash: () => this.#disks[at]?.agent?.crash(),
      start: () => clock.until(Promise.all(this.#disks.map(({ agent }) => agent!.start()))),
      "wipe behind a cut": async () => {
        this.#cutOff(at);
        await this.#wipe(at);
        this.#command(directory, this.#below(2) === 0 ? "create" : "restore");
      },
      disaster: async () => {
        for (const { agent } of this.#disks) agent?.crash();
        this.#cut?.[Symbol.dispose]();
        for (const one of NAMES.keys()) await this.#wipe(one);
        this.#command(directory, this.#below(4) === 0 ? "create" : "restore");
      },
      "boot an old disk": () => this.#bootOldDisk(),
    };
    const names = [...Object.keys(actions), "write", "write", "heal", "start"];
    const name = names[this.#below(names.length)] ?? "";
    this.#note(`${name} (${NAMES[at]}, ${directory})`);
    await actions[name]?.();
  }

  #command(directory: string, kind: "create" | "restore"): void {
    if (kind === "restore" && !this.#hasBackup) return;
    const name = kind === "create" ? "secure create-tokens" : "backup restore -new-cluster";
    const consent = kind === "create" && directory === "copy" ? " -new-cluster" : "";
    const line = `${name}${consent} -directory=${directory} -timeout=30s`;
    const running = async (): Promise<void> => {
      const { created } = JSON.parse(await this.#site.read(`${directory}/cluster.json`));
      const wasMarked: boolean = created?.includes("dc1") ?? false;
      const result = await this.#site.startCommand(
        kind === "create" ? line : `${line} -from=saved`,
      );
      this.#note(`${line}: ${result.exitCode} ${result.stdout.split("\n")[0]}`);
      if (wasMarked && result.stdout.includes("Created the cluster of dc1.")) {
        this.#violations.push(`${directory} has created a second empty cluster`);
      }
    };
    this.#pending.push(running());
  }

  async #saveFirstKey(): Promise<void> {
    const { clock } = this.#site;
    await clock.until(Promise.all(this.#pending));
    await clock.run(20_000);
    const agent = this.#disks[0]?.agent;
    await agent?.json("PUT /v1/kv/first", "1");
    await this.#site.saveBackup(agent!);
    await clock.run(1000);
    this.#keys.push("first");
    this.#hasBackup = true;
    this.#mayLackFirstKey = false;
  }

  #write(at: number): void {
    const agent = this.#disks[at]?.agent;
    const key = `key-${this.#keys.length}`;
    this.#keys.push(key);
    const reading = agent?.request("GET /v1/kv/first").then(({ status }) => {
      if (status !== 404 || this.#mayLackFirstKey) return;
      this.#violations.push(`${agent.name} serves an empty store`);
    });
    this.#pending.push(Promise.allSettled([reading, agent?.request(`PUT /v1/kv/${key}`, "1")]));
  }

  #cutOff(at: number): void {
    const hosts = NAMES.map((_, one) => `10.0.0.${one + 1}`);
    this.#cut?.[Symbol.dispose]();
    this.#cut = this.#site.world.links.partition(hosts.splice(at, 1), hosts);
  }

  /** Takes the disk out of a machine, and puts in another one. */
  #swap(at: number, disk: Disk): void {
    const previous = this.#disks[at];
    previous?.agent?.crash();
    if (previous?.consensus?.lastIndex) this.#oldDisks.push({ at, disk: previous });
    disk.insertedAtMs = this.#site.clock.now();
    this.#disks[at] = disk;
  }

  async #wipe(at: number): Promise<void> {
    const disk: Disk = { insertedAtMs: 0, hasBootstrappedAlone: false, keys: new Set() };
    this.#swap(at, disk);
    disk.agent = await this.#site.boot(NAMES[at] ?? "", {
      hcl: `bootstrap_expect = ${this.#expects[at]} retry_interval = "5s"`,
      checksOnlyAtEnd: true,
      rulesOf: () => ({ observe: (consensus) => this.#observe(disk, consensus) }),
    });
  }

  async #bootOldDisk(): Promise<void> {
    const [old] = this.#oldDisks.splice(this.#below(this.#oldDisks.length || 1), 1);
    if (old === undefined) return;
    this.#swap(old.at, old.disk);
    await this.#site.clock.until(old.disk.agent!.start());
  }

  /** Watches the two ways in which a server creates a cluster. */
  #observe(disk: Disk, consensus: Consensus): void {
    disk.consensus = consensus;
    if (!(consensus instanceof RaftConsensus)) return;
    const [create, bootstrap] = [
      consensus.create.bind(consensus),
      consensus.bootstrap.bind(consensus),
    ];
    consensus.bootstrap = (voters) => {
      disk.hasBootstrappedAlone = voters.length === 1;
      this.#mayLackFirstKey = true;
      this.#note("bootstrap");
      return bootstrap(voters);
    };
    consensus.create = (voters, snapshot, confirm) =>
      create(voters, snapshot, async () => {
        await confirm();
        this.#note(snapshot === undefined ? "empty" : "from a backup");
        this.#mayLackFirstKey ||= snapshot === undefined;
        const since = this.#site.clock.now() - ANSWER_AGE_MS;
        const other = this.#disks.find(
          (one) => one !== disk && one.consensus?.lastIndex && one.insertedAtMs < since,
        );
        if (other === undefined) return;
        this.#violations.push(`a second cluster was created beside that of ${other.agent?.name}`);
      });
  }

  #check(): void {
    for (const { agent, consensus, keys, hasBootstrappedAlone } of this.#disks) {
      const mayExit = hasBootstrappedAlone && agent?.exitMessage?.includes("sets its data aside");
      if (agent?.exitMessage && !mayExit) {
        this.#violations.push(`${agent.name} exited: ${agent.exitMessage}`);
      }
      // After a restart, a server applies its log once it has a leader.
      if (!agent?.isCurrent || consensus?.leader === undefined || hasBootstrappedAlone) continue;
      if (consensus.appliedTerm !== consensus.term) continue;
      for (const key of this.#keys) {
        if (agent.store?.view().key(key) !== undefined) keys.add(key);
        else if (keys.has(key)) this.#violations.push(`${agent.name} has lost ${key}`);
      }
    }
    const [violation] = this.#violations;
    if (violation !== undefined) throw new Violation([violation, ...this.#trace].join("\n"));
  }

  async #restoreAtLast(): Promise<void> {
    for (const { agent } of this.#disks) agent?.crash();
    for (const at of NAMES.keys()) await this.#wipe(at);
    const { exitCode, stderr } = await this.#site.run("backup restore -new-cluster -from=saved");
    const read = await this.#disks[2]?.agent?.call("GET /v1/kv/first");
    if (exitCode !== 0 || read?.status !== 200) this.#violations.push(`no restore: ${stderr}`);
    this.#check();
  }

  async #restoreElsewhere(): Promise<void> {
    const { clock, world } = this.#site;
    const run = async (line: string): Promise<void> => {
      const { exitCode, stderr } = await this.#site.run(line);
      if (exitCode !== 0) throw new Violation(`${line}: ${stderr}`);
    };
    // The client is the link between both clusters.
    await run("secure add-client app-1");
    const hcl = `retry_join = ["10.0.0.4"] retry_interval = "5s"`;
    const client = await this.#site.boot("app-1", { host: "10.0.1.1", hcl, checksOnlyAtEnd: true });
    this.#write(0);
    await clock.run(10_000);
    this.#check();

    for (const { agent } of this.#disks) agent?.crash();
    await run("secure add-server -offline 10.0.0.4 10.0.0.5 10.0.0.6");
    await run(`secure remove -offline ${NAMES.join(" ")}`);
    for (const n of [4, 5, 6]) await this.#site.boot(`server-${n}`, { checksOnlyAtEnd: true });
    const servers = world.agents.slice(-3);
    await clock.run(60_000);
    await client.call("PUT /v1/agent/join/10.0.0.4");
    await run("backup restore -new-cluster -from=saved");
    await servers[0]?.json("PUT /v1/kv/moved", "1");

    await clock.run([0, 3000, 60_000][this.#below(3)] ?? 0);
    for (const { agent } of this.#disks.slice(this.#below(NAMES.length))) {
      await clock.until(agent!.start());
    }
    await clock.run(120_000);
    for (const agent of [client, ...servers]) {
      for (const key of ["first", "moved"]) {
        const { status, body } = await agent.call(`GET /v1/kv/${key}`);
        if (status !== 200) this.#violations.push(`${agent.name}, ${key}: ${status} ${body}`);
      }
    }
    this.#check();
  }

  #note(text: string): void {
    this.#trace.push(`${Math.round(this.#site.clock.now())} ${text}`);
  }

  #below(count: number): number {
    return Math.floor(this.#random.float() * count);
  }
}
