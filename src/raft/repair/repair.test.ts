/** Damaged and stalled servers, with the real log and snapshots on simulated disks. */
import { describe, expect, test } from "vitest";
import { RollcallError } from "../../errors/index.ts";
import { noLogger, type Logger } from "../../platform/index.ts";
import { simPlatform, type SimPlatform } from "../../platform/sim/index.ts";
import type { Handler, Raft, RaftOptions, StateMachine } from "../api.ts";
import { bootstrap, openSnapshotStore, startRaft, type Change } from "../index.ts";
import type { InstallSnapshotResponse, Request } from "../core/messages.ts";
import { writeSnapshot } from "../snapshots/snapshot-stream.ts";
import { openWal } from "../wal/index.ts";

type Settings = Partial<RaftOptions<void>>;
const OFTEN: Settings = { snapshotThreshold: 20, snapshotIntervalMs: 500, trailingLogs: 5 };

class TestServer {
  readonly id: string;
  readonly platform: SimPlatform;
  readonly errors: string[] = [];
  values: string[] = [];
  /** Whether `apply` throws for a value, after it has stored it. */
  throwsFor: (value: string) => boolean = () => false;
  handler: Handler | undefined;
  raft!: Raft<void>;
  restartCount = 0;
  readonly #cluster: TestCluster;
  #options!: RaftOptions<void>;

  constructor(id: string, cluster: TestCluster) {
    this.id = id;
    this.#cluster = cluster;
    this.platform = simPlatform({ seed: id, beside: cluster.world });
  }

  async start(): Promise<void> {
    const { disk, clock, scheduler, random } = this.platform;
    const logger: Logger = { ...noLogger, error: (text) => void this.errors.push(text) };
    const common = { disk, clock, logger, directory: "/raft" };
    const wal = await openWal({ ...common, directory: "/raft/wal", segmentMaxBytes: 8192 });
    const { servers, settings } = this.#cluster;
    if (this.#options === undefined) {
      const voters = servers.map(({ id }) => ({ id, address: id, suffrage: "voter" }) as const);
      await bootstrap(wal, { servers: voters });
    }
    this.values = [];
    const call = async (to: string, request: Request, body?: AsyncIterable<Uint8Array>) => {
      await new Promise<void>((resolve) => clock.after(1, resolve));
      const { handler } = servers.find(({ id }) => id === to) ?? {};
      if (handler === undefined) throw new Error("connection refused");
      if (this.#cluster.isCut(this.id, to)) throw new Error("no route to host");
      return handler(request, body);
    };
    this.#options = {
      ...common,
      id: this.id,
      scheduler,
      random,
      wal,
      snapshots: await openSnapshotStore(common),
      stateMachine: this.#stateMachine(),
      transport: {
        send: ({ id }, request) => call(id, request),
        sendSnapshot: ({ id }, request, body) =>
          call(id, request, body) as Promise<InstallSnapshotResponse>,
        serve: (handler) => {
          this.handler = handler;
          return { [Symbol.dispose]: () => (this.handler = undefined) };
        },
      },
      heartbeatTimeoutMs: 1000,
      electionTimeoutMs: 1000,
      leaseTimeoutMs: 500,
      commitTimeoutMs: 50,
      snapshotIntervalMs: 60_000,
      snapshotThreshold: 1000,
      batchEntriesMax: 16,
      batchBytesMax: 1_000_000,
      inflightMax: 8,
      recentBytesMax: 1000,
      uncommittedEntriesMax: 1000,
      trailingLogs: 1000,
      ...settings,
    };
    await this.#run();
  }

  async stop(): Promise<void> {
    await this.raft[Symbol.asyncDispose]();
    await this.#options.wal[Symbol.asyncDispose]();
  }

  /** Returns the last path with this end. */
  file(end: string): string {
    const paths = [...this.platform.disk.filesBelow("/raft").keys()];
    const stored = paths.filter((path) => path.endsWith(end) && !path.includes("damaged"));
    return stored.sort((a, b) => a.localeCompare(b, "en", { numeric: true })).at(-1) ?? "";
  }

  flipBitOf(end: string, text: string): void {
    const { disk } = this.platform;
    disk.flipBit(this.file(end), Buffer.from(disk.peek(this.file(end))).indexOf(text), 0);
  }

  /** Lets each read of the last file with this end fail, as a bad sector does. */
  failReadsOf(end: string, code = "EIO"): void {
    const { disk } = this.platform;
    const [failing, delay] = [this.file(end), disk.delay.bind(disk)];
    expect(failing).not.toBe("");
    const error = new RollcallError("disk/failed", `read ${failing}`, { cause: { code } });
    disk.delay = (operation, path) =>
      operation === "read" && path === failing ? Promise.reject(error) : delay(operation, path);
  }

  get damagedFiles(): readonly string[] {
    return [...this.platform.disk.filesBelow("/raft/damaged").keys()];
  }

  async #run(): Promise<void> {
    this.raft = await startRaft(this.#options);
    this.raft.subscribe((event) => {
      if (event.kind === "failed") throw event.error;
      if (event.kind !== "restart") return;
      this.restartCount += 1;
      void this.#run();
    });
  }

  #stateMachine(): StateMachine<void> {
    return {
      apply: ({ data }) => {
        const value = Buffer.from(data).toString().trim();
        this.values.push(value);
        if (this.throwsFor(value)) throw new RangeError("Array buffer allocation failed");
      },
      snapshot: () => [Buffer.from(JSON.stringify(this.values))],
      restore: async (slices) => {
        const parts: Uint8Array[] = [];
        for await (const slice of slices) parts.push(slice);
        this.values = JSON.parse(Buffer.concat(parts).toString()) as string[];
      },
      reset: () => void (this.values = []),
    };
  }
}

class TestCluster {
  readonly world = simPlatform({ seed: 1 });
  readonly servers: readonly TestServer[];
  readonly settings: Settings;
  readonly acknowledged: string[] = [];
  isCut: (from: string, to: string) => boolean = () => false;

  constructor(ids: string, settings: Settings) {
    this.settings = settings;
    this.servers = ids.split("").map((id) => new TestServer(id, this));
  }

  get leader(): TestServer | undefined {
    return this.servers.find(({ raft, handler }) => handler && raft.status.role === "leader");
  }

  run(ms: number): Promise<void> {
    return this.world.clock.run(ms);
  }

  until<T>(promise: Promise<T>): Promise<T> {
    return this.world.clock.until(promise);
  }

  async write(count: number): Promise<void> {
    for (let done = 0; done < count; done += 1) {
      const value = `value${this.acknowledged.length}`;
      await this.until((this.leader as TestServer).raft.apply(Buffer.from(value.padEnd(100))));
      this.acknowledged.push(value);
    }
  }

  async expectRepaired(): Promise<void> {
    await this.run(10_000);
    for (const server of this.servers) {
      expect(server.values, server.id).toEqual(this.acknowledged);
      expect(server.raft.condition.kind, server.id).toBe("current");
      expect(server.file("damage.json"), server.id).toBe("");
    }
  }
}

/** Returns the cluster, its leader and its followers. */
async function started(ids = "abc", settings: Settings = {}) {
  const cluster = new TestCluster(ids, settings);
  for (const server of cluster.servers) await cluster.until(server.start());
  await cluster.run(3000);
  const leader = cluster.leader as TestServer;
  const [f, g] = cluster.servers.filter((server) => server !== leader);
  return { cluster, leader, f: f as TestServer, g: g as TestServer };
}

test("a restarted server reports that it has a state as soon as it has caught up", async () => {
  const { cluster, f } = await started();
  await cluster.write(3);
  await cluster.until(f.stop());
  await cluster.until(f.start());
  let reported = f.raft.condition;
  f.raft.subscribe((event) => {
    if (event.kind === "condition") reported = event.condition;
  });
  expect(reported.hasState).toBe(false);

  for (let ms = 0; ms < 1000 && !f.raft.condition.hasState; ms += 1) await cluster.run(1);
  expect(reported).toMatchObject({ kind: "current", hasState: true });
});

describe("a damaged snapshot", () => {
  test("of the leader is taken again, and never reaches a follower", async () => {
    const { cluster, leader, g } = await started("abc", OFTEN);
    await cluster.until(g.stop());
    await cluster.write(60);
    await cluster.run(2000);
    leader.flipBitOf("state.bin", "value0");
    await cluster.until(g.start());
    await cluster.expectRepaired();
    expect(leader.damagedFiles).toHaveLength(2);
  });

  test.for([
    ["state.bin", "value0"],
    ["meta.json", '2,"Peers'],
    ["meta.json", 'a"'],
  ] as const)("is replaced by the older one and the log: %s at %s", async ([name, text]) => {
    const { cluster, leader } = await started("a", { ...OFTEN, trailingLogs: 1000 });
    for (const count of [25, 25]) {
      await cluster.write(count);
      await cluster.run(2000);
    }
    await cluster.until(leader.stop());
    leader.flipBitOf(name, text);
    await cluster.until(leader.start());
    await cluster.expectRepaired();
    expect(leader.damagedFiles).toHaveLength(2);
  });

  test("without an older one is replaced by that of the leader", async () => {
    const { cluster, f } = await started("abc", OFTEN);
    await cluster.write(200);
    await cluster.run(2000);
    await cluster.until(f.stop());
    for (let path = f.file("meta.json"); path !== ""; path = f.file("meta.json")) {
      f.platform.disk.damage(path, { kind: "loss" });
    }
    await cluster.until(f.start());
    expect(f.raft.condition).toMatchObject({ kind: "damaged", hasState: false });
    await cluster.expectRepaired();
  });

  test("is found by the daily pass, as is a damaged log", async () => {
    const { cluster, leader } = await started("a", { ...OFTEN, verifyIntervalMs: 60_000 });
    await cluster.write(100);
    await cluster.run(2000);
    await cluster.write(5);
    leader.flipBitOf("state.bin", "value0");
    leader.flipBitOf(".wal", "value103");
    await cluster.run(60_000);
    expect(leader.damagedFiles).toHaveLength(2);
    await cluster.run(60_000);
    expect(leader.damagedFiles).toHaveLength(0);
    await cluster.until(leader.stop());
    await cluster.until(leader.start());
    await cluster.expectRepaired();
  });
});

test("a single voter starts after the daily pass has covered the loss of its last entries", async () => {
  const { cluster, leader } = await started("a", { verifyIntervalMs: 60_000 });
  await cluster.write(10);
  const block = { kind: "zeroed block", offset: 1024, sizeBytes: 1024 } as const;
  leader.platform.disk.damage(leader.file(".wal"), block);
  await cluster.run(60_000);
  await cluster.until(leader.stop());
  await cluster.until(leader.start());
  await cluster.expectRepaired();
});

test("a request from a foreign address does not change the condition of the leader", async () => {
  const { cluster, leader, f } = await started();
  const { term } = leader.raft.status;
  const heartbeat = { previousIndex: 0, previousTerm: 0, entries: [], commitIndex: 0 };
  const forged = { ...heartbeat, term, leader: f.id, readIndex: 1000, isForeign: true };
  for (let count = 0; count < 3; count += 1) {
    const responding = leader.handler?.({ kind: "appendEntries", ...forged }, undefined);
    await expect(responding).rejects.toThrow("not from the address");
    await cluster.run(2000);
  }
  expect(leader.raft.condition.kind).toBe("current");
});

describe.for([
  { kind: "truncation", sizeBytes: 4096 },
  { kind: "zeroed block", offset: 4096, sizeBytes: 4096 },
  { kind: "loss" },
] as const)("after the $kind of its log, a server", (damage) => {
  test("does not help to elect a leader that lacks entries", async () => {
    const { cluster, leader, f, g } = await started();
    await cluster.until(g.stop());
    await cluster.write(40);
    for (const server of [f, leader]) await cluster.until(server.stop());
    f.platform.disk.damage(f.file(".wal"), damage);
    for (const server of [f, g]) await cluster.until(server.start());
    await cluster.run(10_000);
    expect([cluster.leader, f.raft.condition.kind]).toEqual([undefined, "damaged"]);
    expect(f.errors.join()).toContain('run "rollcall recover"');
    await cluster.until(leader.start());
    await cluster.expectRepaired();
  });

  test("votes again once the leader of the same term has repaired it", async () => {
    const { cluster, leader, f } = await started();
    await cluster.write(40);
    await cluster.until(f.stop());
    f.platform.disk.damage(f.file(".wal"), damage);
    await cluster.until(f.start());
    await cluster.expectRepaired();
    await cluster.until(leader.stop());
    await cluster.run(3000);
    expect(cluster.leader?.values).toEqual(cluster.acknowledged);
  });

  test("refuses each start if it is the only voter", async () => {
    const { cluster, leader } = await started("a");
    await cluster.write(40);
    await cluster.until(leader.stop());
    leader.platform.disk.damage(leader.file(".wal"), damage);
    await expect(cluster.until(leader.start())).rejects.toThrow('Run "rollcall recover"');
    await expect(cluster.until(leader.start())).rejects.toThrow('Run "rollcall recover"');
  });
});

describe("a server that has lost its log together with its term", () => {
  const loseLog = ({ platform: { disk } }: TestServer): void => {
    for (const path of disk.filesBelow("/raft/wal").keys()) disk.damage(path, { kind: "loss" });
  };

  test.for([
    ["only a log", {}],
    ["a snapshot", OFTEN],
  ] as const)("refuses each start, if it had %s", async ([, settings]) => {
    const { cluster, f } = await started("abc", settings);
    await cluster.write(40);
    await cluster.run(2000);
    await cluster.until(f.stop());
    loseLog(f);
    await expect(cluster.until(f.start())).rejects.toThrow("replace this server");
    await expect(cluster.until(f.start())).rejects.toThrow("replace this server");
  });

  test("points to a backup if it is the only voter", async () => {
    const { cluster, leader } = await started("a");
    await cluster.until(leader.stop());
    loseLog(leader);
    await expect(cluster.until(leader.start())).rejects.toThrow("Restore a backup");
  });

  test("refuses to start although its first write of the voters has failed", async () => {
    const cluster = new TestCluster("abc", {});
    const server = cluster.servers[0] as TestServer;
    const { disk } = server.platform;
    disk.failSyncs = (path) => path.includes("voters.json");
    for (const one of cluster.servers) await cluster.until(one.start());
    await cluster.run(3000);
    disk.failSyncs = () => false;

    // A disk that fails is not tried at each step.
    await cluster.run(5000);
    expect(server.file("voters.json")).toBe("");
    await cluster.run(5000);
    await cluster.until(server.stop());
    loseLog(server);
    await expect(cluster.until(server.start())).rejects.toThrow("replace this server");
  });

  test("writes the voters again if only the sync of their directory has failed", async () => {
    const cluster = new TestCluster("abc", {});
    const { disk } = (cluster.servers[0] as TestServer).platform;
    const replace = disk.replace.bind(disk);
    let writeCount = 0;
    disk.replace = async (path, bytes) => {
      await replace(path, bytes);
      if (!path.endsWith("voters.json")) return;
      // The file has its new content and name, but a power loss could still undo the rename.
      if (++writeCount === 1) throw new Error("the sync of the directory has failed");
    };
    for (const one of cluster.servers) await cluster.until(one.start());

    await cluster.run(3000);
    expect(writeCount).toBe(1);
    await cluster.run(40_000);
    expect(writeCount).toBe(2);
  });

  test("refuses to start if only its damage mark shows that it has run", async () => {
    const { cluster, f } = await started();
    await cluster.until(f.raft.markDamaged("its state differs"));
    await cluster.until(f.stop());
    loseLog(f);
    f.platform.disk.damage(f.file("voters.json"), { kind: "loss" });
    await expect(cluster.until(f.start())).rejects.toThrow("replace this server");
  });
});

describe("an exception in apply", () => {
  test.for(["a", "abc"])("is repaired from the local files (servers: %s)", async (ids) => {
    const { cluster, leader } = await started(ids, OFTEN);
    await cluster.write(30);
    const conditions: string[] = [];
    leader.raft.subscribe((event) => {
      if (event.kind === "condition") conditions.push(event.condition.kind);
    });
    let throwCount = 1;
    leader.throwsFor = () => throwCount-- > 0;
    await expect(cluster.write(1)).rejects.toThrow("while committing log");
    cluster.acknowledged.push("value30");
    await cluster.expectRepaired();
    expect([conditions[0], leader.restartCount]).toEqual(["damaged", 0]);
  });

  test("that repeats keeps a server from leading, until the leader's snapshot has the entry", async () => {
    const { cluster, leader, f } = await started("abc", OFTEN);
    f.throwsFor = (value) => value === "value3";
    await cluster.write(10);
    await cluster.run(1000);
    expect(f.raft.condition).toMatchObject({
      kind: "damaged",
      reason: "log entry 6 cannot be applied",
    });
    await expect(cluster.until(leader.raft.transferLeadership(f.id))).rejects.toThrow("damaged");
    await cluster.run(60_000);
    expect(f.restartCount).toBe(3);
    await cluster.write(30);
    await cluster.run(150_000);
    await cluster.expectRepaired();
  });

  test("on all servers leaves the state before the entry, until the operator skips it", async () => {
    const { cluster, leader } = await started();
    await cluster.write(3);
    const { term } = leader.raft.status;
    for (const server of cluster.servers) server.throwsFor = (value) => value === "value3";
    await expect(cluster.write(1)).rejects.toThrow("while committing log");
    await cluster.run(60_000);
    for (const server of cluster.servers) {
      expect([server.values, server.restartCount]).toEqual([cluster.acknowledged, 0]);
      expect(server.raft.condition).toMatchObject({ kind: "damaged", hasState: true });
      expect(server.raft.status.term).toBeLessThanOrEqual(term + 2);
      await cluster.until(server.stop());
      await server.platform.disk.replace("/raft/skipped-entries", Buffer.from("6\n"));
    }
    for (const server of cluster.servers) await cluster.until(server.start());
    await cluster.expectRepaired();
  });
});

test.for([false, true])(
  "a verdict replaces the state of a leader (restarted: %s)",
  async (restarts) => {
    const { cluster, leader } = await started("abc", OFTEN);
    leader.values.push("wrong");
    await cluster.write(50);
    await cluster.run(2000);
    await cluster.until(leader.raft.markDamaged("it differs"));
    if (restarts) await cluster.until(leader.stop().then(() => leader.start()));
    expect(leader.raft.status.role).toBe("follower");
    expect(leader.raft.condition).toEqual({
      kind: "damaged",
      reason: "it differs",
      hasState: false,
    });
    await cluster.expectRepaired();
  },
);

describe("a hung disk", () => {
  test("moves the lead to another server", async () => {
    const { cluster, leader } = await started();
    const hang = leader.platform.disk.hang();
    await cluster.write(1);
    await cluster.run(7000);
    expect(leader.raft.condition.kind).toBe("stalled");
    expect(cluster.leader?.id).not.toBe(leader.id);
    await cluster.write(1);
    hang[Symbol.dispose]();
    await cluster.expectRepaired();
  });

  test("leaves the lead where it is if the others are no majority", async () => {
    const { cluster, leader, g } = await started();
    await cluster.until(g.stop());
    leader.platform.disk.hang();
    leader.raft.apply(Buffer.from("waits")).catch(() => undefined);
    await cluster.run(20_000);
    expect([cluster.leader?.id, leader.raft.condition.kind]).toEqual([leader.id, "stalled"]);
  });

  test("of a follower shows in the age of its state", async () => {
    const { cluster, f } = await started();
    const hang = f.platform.disk.hang();
    await cluster.write(400);
    await cluster.run(3000);
    expect(f.raft.lastContactMs).toBeLessThan(250);
    expect(f.raft.stateAgeMs).toBeGreaterThan(3000);
    expect(f.raft.condition).toMatchObject({ kind: "behind", hasState: false });
    await cluster.run(3000);
    expect(f.raft.condition.kind).toBe("stalled");
    hang[Symbol.dispose]();
    await cluster.expectRepaired();
  });
});

test("a stall of all servers causes no election", async () => {
  const { cluster, leader, f, g } = await started();
  const { term } = leader.raft.status;
  for (const server of [f, g]) server.raft.setStall("its memory is nearly full");
  await cluster.run(500);
  leader.raft.setStall("its memory is nearly full");
  await cluster.run(60_000);
  await cluster.write(1);
  expect(leader.raft.status).toMatchObject({ role: "leader", term });
  f.raft.setStall(undefined);
  await cluster.run(11_000);
  expect(cluster.leader).toBe(f);
});

describe.for([
  ["of this cluster", 3],
  ["with a higher index", 1000],
] as const)("the failed restore of a backup %s", ([, index]) => {
  async function* backup(): AsyncGenerator<Uint8Array, void> {
    yield Buffer.from('["from the backup"]');
  }

  /** Starts a restore that reaches only `f`, whose disk blocks one call for the backup. */
  async function startSlowRestore(operation: string, file: string) {
    const { cluster, leader, f, g } = await started();
    await cluster.write(5);
    await cluster.run(100);
    const hang = f.platform.disk.hang((one, path) => one === operation && path.endsWith(file));
    cluster.isCut = (...ids) => ids.includes(leader.id) && ids.includes(g.id);
    leader.raft.restore(backup(), index).catch(() => undefined);
    await cluster.run(300);
    expect(f.file("state.bin")).not.toBe("");
    cluster.isCut = (...ids) => ids.includes(leader.id);
    await cluster.run(5000);
    return { cluster, leader, f, g, hang };
  }

  test("deletes no later write if a follower is slow to store the backup", async () => {
    const { cluster, leader, f, g, hang } = await startSlowRestore("sync", "state.bin");
    expect(cluster.leader).toBe(g);
    await cluster.write(20);
    hang[Symbol.dispose]();
    await cluster.run(1000);
    expect([f.values, f.file("state.bin")]).toEqual([cluster.acknowledged, ""]);
    for (const server of [f, leader]) await cluster.until(server.stop());
    cluster.isCut = () => false;
    for (const server of [f, leader]) await cluster.until(server.start());
    await cluster.expectRepaired();
  });

  test("gets no vote from a follower while the backup can become its newest snapshot", async () => {
    const { cluster, f, hang } = await startSlowRestore("open", "meta.json");
    expect(cluster.leader).toBeUndefined();
    hang[Symbol.dispose]();
    await cluster.run(5000);
    await cluster.write(20);
    expect(f.file("state.bin")).toBe("");
    cluster.isCut = () => false;
    await cluster.expectRepaired();
  });

  test("gets no vote from the former leader while the backup can become its newest snapshot", async () => {
    const { cluster, leader, f, g } = await started();
    await cluster.write(5);
    await cluster.until(g.stop());
    const hang = leader.platform.disk.hang((_, path) => path.endsWith("meta.json"));
    leader.raft.restore(backup(), index).catch(() => undefined);
    await cluster.run(100);
    cluster.isCut = (from) => from === leader.id;
    await cluster.run(5000);
    expect(f.raft.status.role).not.toBe("leader");
    hang[Symbol.dispose]();
    cluster.isCut = () => false;
    await cluster.until(g.start());
    await cluster.expectRepaired();
  });

  test("is repaired on the former leader, which alone has the backup", async () => {
    const { cluster, leader } = await started();
    await cluster.write(5);
    cluster.isCut = (...ids) => ids.includes(leader.id);
    leader.raft.restore(backup(), index).catch(() => undefined);
    await cluster.run(5000);
    expect(leader.values).toEqual(["from the backup"]);
    await cluster.write(20);
    cluster.isCut = () => false;
    await cluster.expectRepaired();
    expect([leader.restartCount, leader.damagedFiles.length]).toEqual([1, 2]);
  });

  test("does not replace a log of a later term at the next start", async () => {
    const { cluster, leader, f, g } = await started();
    const { term } = leader.raft.status;
    const { configuration, configurationIndex } = leader.raft;
    await cluster.until(leader.stop());
    await cluster.run(3000);
    await cluster.write(20);
    for (const server of [f, g]) await cluster.until(server.stop());
    // A crash before the removal of an unwanted snapshot leaves such a snapshot behind.
    const snapshots = await openSnapshotStore({
      ...f.platform,
      logger: noLogger,
      directory: "/raft",
    });
    await writeSnapshot(snapshots, { index, term, configuration, configurationIndex }, backup());
    for (const server of [f, leader]) await cluster.until(server.start());
    await cluster.run(5000);
    expect([f.values, f.damagedFiles.length]).toEqual([cluster.acknowledged, 2]);
    await cluster.until(g.start());
    await cluster.expectRepaired();
  });
});

describe("a server that has lost its log, after a change to two voters,", () => {
  async function loseLog(cluster: TestCluster, server: TestServer): Promise<void> {
    await cluster.until(server.stop());
    server.platform.disk.damage(server.file(".wal"), { kind: "loss" });
  }

  test.for(["leader", "f"] as const)("votes for the other one (damaged: %s)", async (damaged) => {
    const { cluster, g, ...servers } = await started();
    await cluster.until(g.stop());
    await cluster.write(40);
    await cluster.until(servers.leader.raft.change({ kind: "remove", id: g.id }));
    await cluster.write(40);
    await loseLog(cluster, servers[damaged]);
    await cluster.run(3000);
    for (const server of [servers[damaged], g]) await cluster.until(server.start());
    await cluster.run(10_000);
    expect(cluster.leader).toBeDefined();
    await cluster.until((cluster.leader as TestServer).raft.change(addVoter(g)));
    await cluster.expectRepaired();
  });

  test("does not vote for the other one if the removal was not committed", async () => {
    const { cluster, leader, f, g } = await started();
    await cluster.until(f.stop());
    await cluster.write(40);
    leader.raft.change({ kind: "remove", id: g.id }).catch(() => undefined);
    await cluster.run(3000);
    await cluster.until(g.stop());
    await loseLog(cluster, leader);
    for (const server of [leader, f]) await cluster.until(server.start());
    await cluster.run(10_000);
    expect(cluster.leader).toBeUndefined();
    await cluster.until(g.start());
    await cluster.expectRepaired();
  });

  test("does not vote for the other one if it has acknowledged a third voter since", async () => {
    const { cluster, leader, f, g } = await started();
    await cluster.until(leader.raft.change({ kind: "remove", id: g.id }));
    await cluster.run(200);
    await cluster.until(f.stop());
    // `voters.json` is only a hint, and keeps naming two voters.
    leader.platform.disk.failSyncs = (path) => path.endsWith("voters.json");
    await cluster.until(leader.raft.change(addVoter(g)));
    await cluster.write(40);
    await cluster.until(g.stop());
    await loseLog(cluster, leader);
    for (const server of [leader, f]) await cluster.until(server.start());
    await cluster.run(10_000);
    expect(cluster.leader).toBeUndefined();
    await cluster.until(g.start());
    await cluster.expectRepaired();
  });

  test("has acknowledged no third voter before it has deleted its record of the two", async () => {
    const { cluster, leader, f, g } = await started();
    await cluster.until(leader.raft.change({ kind: "remove", id: g.id }));
    await cluster.run(200);
    await cluster.until(g.stop());
    const hang = f.platform.disk.hang((operation) => operation === "remove");
    const added = leader.raft.change(addVoter(g));
    await cluster.run(300);
    expect(leader.raft.commitIndex).toBeLessThan(leader.raft.configurationIndex);
    hang[Symbol.dispose]();
    await cluster.until(added);
  });
});

function addVoter({ id }: TestServer): Change {
  return { kind: "addVoter", id, address: id };
}

describe("a file with a bad sector", () => {
  async function stopFollower(ids = "abc") {
    const { cluster, f } = await started(ids, OFTEN);
    for (const count of [25, 25]) {
      await cluster.write(count);
      await cluster.run(2000);
    }
    await cluster.until(f.stop());
    return { cluster, f };
  }

  test.for([
    "state.bin",
    "meta.json",
    "voters.json",
    "partner.json",
    "last-contact.json",
    "hard-state",
    "manifest",
  ])("does not stop a start: %s", async (name) => {
    const { cluster, f } = await stopFollower(name === "partner.json" ? "ab" : "abc");
    f.failReadsOf(name);
    await cluster.until(f.start());
    await cluster.expectRepaired();
  });

  test("of the log stops the start with advice", async () => {
    const { cluster, f } = await stopFollower();
    f.failReadsOf(".wal");
    await expect(cluster.until(f.start())).rejects.toThrow("with an empty data directory");
  });

  test("is not assumed after another error, such as a missing permission", async () => {
    const { cluster, f } = await stopFollower();
    f.failReadsOf("state.bin", "EACCES");
    await expect(cluster.until(f.start())).rejects.toThrow("state.bin");
    expect(f.damagedFiles).toEqual([]);
  });
});
