/**
 * Snapshots of a single server, with a data directory and in memory.
 *
 * @module-tag ci
 */
import { readFileSync } from "node:fs";
import { beforeEach, describe, expect, test } from "vitest";
import { concat, inSlices } from "../../collections/testkit.ts";
import { testConfig } from "../../config/testkit.ts";
import { messageOf } from "../../errors/index.ts";
import { kvs, query } from "../endpoints/testkit.ts";
import { ZERO_SESSION, type Session } from "../../model/index.ts";
import { yieldToEventLoop } from "../../platform/node/event-loop.ts";
import { simPlatform, type SimPlatform } from "../../platform/sim/index.ts";
import { readArchive, writeArchive } from "../snapshot/index.ts";
import type { Server } from "../server.ts";
import { ServerSnapshots, type ServerSnapshotsOptions } from "./snapshot-endpoint.ts";
import { NODE_ID, startBareServer } from "../testkit.ts";

const BACKUP = readFileSync(new URL("../snapshot/testdata/backup.snap", import.meta.url));
const HERE = { datacenter: "", consistency: "default", token: "" } as const;
/** Index of the snapshot in `backup.snap`. */
const BACKUP_INDEX = 51;

async function start(platform: SimPlatform, devMode: boolean): Promise<Server> {
  const server = await startBareServer({
    platform,
    config: { ...testConfig, devMode, bootstrap: true, dataDir: "/data" },
  });
  await platform.clock.run(5000);
  return server;
}

const SESSION: Session = { ...ZERO_SESSION, Behavior: "release" };

const dispose = async (server: Server): Promise<void> => server[Symbol.asyncDispose]();

async function put(server: Server, key: string, value: string): Promise<void> {
  const { body } = kvs("set", key, { Value: Buffer.from(value) });
  if (!("DirEnt" in body)) throw new Error("not a KVS command");
  await server.delegate.call("KVS.Apply", body);
}
async function keysOf(server: Server): Promise<readonly string[]> {
  const args = query({ Prefix: "", Seperator: "" });
  return (await server.delegate.call("KVS.ListKeys", args)).value.Keys;
}

/**
 * Archives are compressed in a thread, outside of virtual time: advances it only slightly
 * meanwhile.
 */
async function untilSettled<T>({ clock }: SimPlatform, work: Promise<T>): Promise<T> {
  const progress = { isOver: false };
  const over = (): void => void (progress.isOver = true);
  work.then(over, over);
  while (!progress.isOver) {
    await clock.run(0.01);
    await yieldToEventLoop();
  }
  return work;
}

describe.each([
  ["on disk", false],
  ["in memory", true],
])("a server with its state %s", (_, devMode) => {
  let platform: SimPlatform;
  let server: Server;
  const until = <T>(work: Promise<T>): Promise<T> => untilSettled(platform, work);
  const save = async (): Promise<Buffer> =>
    until(server.snapshots.save(HERE).then(({ archive }) => concat(archive)));
  const restore = (archive: Uint8Array): Promise<void> =>
    until(server.snapshots.restore(inSlices(archive, 1000), HERE));

  beforeEach(async () => {
    platform = simPlatform({ seed: 1 });
    server = await start(platform, devMode);
    return async () => until(dispose(server));
  });

  test("restores the saved state and drops later writes", async () => {
    await until(put(server, "kept", "1"));
    const archive = await save();
    await until(put(server, "later", "2"));
    await restore(archive);
    expect(await until(keysOf(server))).toEqual(["kept"]);
    await until(put(server, "after", "3"));
    expect(await until(keysOf(server))).toEqual(["after", "kept"]);
  });

  test("refuses a snapshot beyond its storage quota, and keeps its state", async () => {
    await until(put(server, "large", "x".repeat(200_000)));
    const archive = await save();
    await until(dispose(server));
    platform = simPlatform({ seed: 2 });
    platform.host.memoryLimitBytes = 400_000;
    server = await start(platform, devMode);
    await until(put(server, "kept", "1"));
    await expect(restore(archive)).rejects.toMatchObject({ status: 507, limit: "storage" });
    expect(await until(keysOf(server))).toEqual(["kept"]);
  });

  test("writes the index, term and configuration to the archive", async () => {
    await until(put(server, "a", "1"));
    const { index, archive } = await until(server.snapshots.save(HERE));
    const bytes = await until(concat(archive));
    const meta = await readArchive([bytes], { write: () => Promise.resolve() });
    const address = `${testConfig.advertiseAddr}:${testConfig.ports.server}`;
    expect(index).toBe(server.consensus.appliedIndex);
    expect(meta).toMatchObject({
      Version: 1,
      Index: index,
      Term: 2,
      Configuration: { Servers: [{ Suffrage: 0, ID: NODE_ID, Address: address }] },
    });
  });

  test("a snapshot contains the state at the time of the request, even if it is read later", async () => {
    await until(put(server, "a", "1"));
    const { archive } = await until(server.snapshots.save(HERE));
    await until(put(server, "b", "2"));
    const bytes = await until(concat(archive));
    await restore(bytes);
    expect(await until(keysOf(server))).toEqual(["a"]);
  });

  test("restores Consul's archive and raises the index beyond the archive's", async () => {
    await restore(BACKUP);
    expect(await until(keysOf(server))).toEqual(["app/lock", "app/one", "app/two"]);
    expect(server.consensus.commitIndex).toBeGreaterThan(BACKUP_INDEX);
  });

  test("stays the leader after a restore and registers itself again", async () => {
    await restore(BACKUP);
    await platform.clock.run(1000);
    const args = query({
      ServiceName: "consul",
      ServiceTags: [],
      NodeMetaFilters: {},
      Status: "any" as const,
    });
    const { value } = await until(server.delegate.call("Health.ServiceNodes", args));
    expect(value.Nodes?.map(({ Node }) => Node.ID)).toContain(NODE_ID);
    expect(server.consensus.isLeader).toBe(true);
  });

  test("restored sessions expire if they are not renewed", async () => {
    const sessions = async (): Promise<number> =>
      (await until(server.delegate.call("Session.List", query({})))).value.Sessions?.length ?? 0;
    const session = { ...SESSION, Node: testConfig.nodeName, TTL: "10s" };
    const args = { Datacenter: "", Op: "create", Session: session } as const;
    await until(server.delegate.call("Session.Apply", args));
    const archive = await save();
    await platform.clock.run(30_000);
    expect(await sessions()).toBe(0);
    await restore(archive);
    expect(await sessions()).toBe(1);
    await platform.clock.run(30_000);
    expect(await sessions()).toBe(0);
  });

  test.each([
    ["an invalid archive", () => Buffer.from("hello, world"), "gzip: invalid header"],
    ["a truncated archive", () => BACKUP.subarray(0, 4000), "unexpected EOF"],
  ])("rejects %s and keeps the state", async (_what, archive, text) => {
    await until(put(server, "kept", "1"));
    await expect(restore(archive())).rejects.toThrow(text);
    expect(await until(keysOf(server))).toEqual(["kept"]);
    await until(put(server, "after", "2"));
  });

  test("rejects an archive with valid checksums and an invalid state", async () => {
    const meta = await readArchive([BACKUP], { write: () => Promise.resolve() });
    const state = Buffer.from("this is not a valid state");
    const nonsense = writeArchive({
      meta: { ...meta, Size: state.length },
      state: [state],
      nowMs: 0,
    });
    const bytes = await until(concat(nonsense));
    await until(put(server, "kept", "1"));
    await expect(restore(bytes)).rejects.toThrow("failed to decode the snapshot's state");
    expect(await until(keysOf(server))).toEqual(["kept"]);
  });

  test("rejects a restore during another one", async () => {
    let open: () => void = () => {};
    const gate = new Promise<void>((resolve) => (open = resolve));
    const slow = async function* (): AsyncGenerator<Uint8Array, void> {
      await gate;
      yield BACKUP;
    };
    const first = server.snapshots.restore(slow(), HERE);
    await expect(restore(BACKUP)).rejects.toThrow("another snapshot is being restored");
    open();
    await until(first);
  });

  test("rejects unknown datacenters and stale restores", async () => {
    const unknownDatacenter = { ...HERE, datacenter: "zz" };
    await expect(until(server.snapshots.save(unknownDatacenter))).rejects.toThrow(
      "No path to datacenter",
    );
    const stale = { ...HERE, consistency: "stale" } as const;
    const restoring = server.snapshots.restore(inSlices(BACKUP, 1000), stale);
    await expect(until(restoring)).rejects.toThrow("stale not allowed for restore");
  });
});

test("a restored state survives a restart and leaves no temporary files", async () => {
  const platform = simPlatform({ seed: 1 });
  const server = await start(platform, false);
  await platform.clock.until(server.snapshots.restore(inSlices(BACKUP, 1000), HERE));
  await platform.clock.until(put(server, "after", "1"));
  await platform.clock.until(dispose(server));
  const again = await start(platform, false);
  const keys = await platform.clock.until(keysOf(again));
  expect(keys).toEqual(["after", "app/lock", "app/one", "app/two"]);
  const names = (await platform.disk.list("/data/raft"))?.map(({ name }) => name);
  expect(names?.some((name) => name.endsWith(".tmp"))).toBe(false);
  await platform.clock.until(dispose(again));
});

describe("a small archive of a large state", () => {
  const STATE_BYTES = 16 * 1024 * 1024;
  const archive = async (): Promise<Buffer> => {
    const meta = await readArchive([BACKUP], { write: () => Promise.resolve() });
    const state = [new Uint8Array(STATE_BYTES)];
    return concat(writeArchive({ meta: { ...meta, Size: STATE_BYTES }, state, nowMs: 0 }));
  };
  /** Returns the error of the restore, and the size of the temporary file. */
  const restoreWith = async (freeBytes: number) => {
    const platform = simPlatform({ seed: 1 });
    const server = await start(platform, false);
    const { disk } = platform;
    let writtenBytes = 0;
    const open = disk.open.bind(disk);
    disk.open = async (path) => {
      const file = await open(path);
      const write = file.write.bind(file);
      file.write = (offset, bytes) => {
        if (path.endsWith("restoring.tmp")) writtenBytes += bytes.length;
        return write(offset, bytes);
      };
      return file;
    };
    disk.freeBytes = () => Promise.resolve(freeBytes);
    const restoring = server.snapshots.restore(inSlices(await archive(), 1000), HERE);
    const settled = restoring.catch((failure: Error) => failure.message);
    const error = await untilSettled(platform, settled);
    await platform.clock.until(dispose(server));
    return { error, writtenBytes };
  };

  test("is not written to disk after the first invalid byte", async () => {
    const { error, writtenBytes } = await restoreWith(Number.POSITIVE_INFINITY);
    expect(error).toContain("failed to decode the snapshot's state");
    expect(writtenBytes).toBeLessThan(1024 * 1024);
  });

  test("is refused before the first write if it does not fit on the disk", async () => {
    expect(await restoreWith(STATE_BYTES)).toEqual({
      error: expect.stringContaining(
        `needs ${2 * STATE_BYTES} bytes on the leader's disk`,
      ) as string,
      writtenBytes: 0,
    });
  });
});

test("a follower opens few connections for snapshot requests whose tokens it refuses", async () => {
  const refuseDials: Array<(error: Error) => void> = [];
  const follower: Partial<ServerSnapshotsOptions> = {
    datacenter: "dc1",
    consensus: { isLeader: false } as ServerSnapshotsOptions["consensus"],
    authorize: async (token) => {
      if (token !== "root") throw new Error("Permission denied");
    },
    leader: () => ({ name: "leader", address: "10.0.0.1:8300" }),
    dial: () => new Promise((_resolve, reject) => refuseDials.push(reject)),
  };
  const snapshots = new ServerSnapshots(follower as ServerSnapshotsOptions);
  const save = (token: string): Promise<unknown> =>
    snapshots.save({ ...HERE, token }).catch(messageOf);
  const replies = [...Array.from({ length: 100 }, () => save("")), save("root")];
  expect(await replies[99]).toBe("Permission denied");
  await yieldToEventLoop();
  expect(refuseDials).toHaveLength(8 + 1);
  for (const refuse of refuseDials.splice(0)) refuse(new Error("refused"));
  await Promise.all(replies);
  void save("");
  await yieldToEventLoop();
  expect(refuseDials).toHaveLength(1);
});
