/**
 * Disaster recovery from the remaining data directories of a cluster.
 *
 * @module-tag ci
 */
import { beforeEach, describe, expect, test } from "vitest";
import { testConfig } from "../../config/testkit.ts";
import { kvs, query } from "../endpoints/testkit.ts";
import { noLogger } from "../../platform/index.ts";
import { simPlatform, type SimPlatform } from "../../platform/sim/index.ts";
import { bootstrap, type Entry } from "../../raft/index.ts";
import { toWalEntry } from "../../raft/core/entry.ts";
import { FILL } from "../../raft/wal/segment-format.ts";
import { encodeCommand } from "../state/index.ts";
import {
  compareDataDirs,
  describeEntry,
  inspectDataDir,
  recoverAsSingleServer,
  type DataDirInspection,
} from "./disaster-recovery.ts";
import { openRaftStorage } from "../consensus/raft-storage.ts";
import { startBareServer } from "../testkit.ts";

const IDS = ["a", "b", "c"].map((name) => `${name.repeat(8)}-1111-4111-8111-111111111111`);
const [A = "", B = "", C = ""] = IDS;
const ADDRESS = `${testConfig.advertiseAddr}:${testConfig.ports.server}`;
const addressOf = (id: string): string => (id === A ? ADDRESS : `10.0.0.${IDS.indexOf(id)}:8300`);
const CONFIGURATION = {
  servers: IDS.map((id) => ({ id, address: addressOf(id), suffrage: "voter" as const })),
};

let platform: SimPlatform;
const until = async <T>(work: Promise<T>): Promise<T> => platform.clock.until(work);
beforeEach(() => (platform = simPlatform({ seed: 1 })));

const set = (index: number, term: number, key: string): Entry => ({
  index,
  term,
  type: "command",
  data: encodeCommand(kvs("set", key, { Value: Buffer.from(`${term}`) })),
});
/** Creates entries from index 2 on, one for each term given. */
const keys = (...terms: readonly number[]): Entry[] =>
  terms.map((term, at) => set(at + 2, term, `k${at + 2}`));

/** Writes the data directory of a stopped server with this log. */
async function writeDataDir(id: string, log: readonly Entry[]): Promise<string> {
  const dataDir = `/${id.slice(0, 1)}`;
  await platform.disk.makeDirectory(dataDir);
  await platform.disk.replace(`${dataDir}/node-id`, Buffer.from(`${id}\n`));
  const { wal } = await until(openRaftStorage(platform, noLogger, dataDir));
  await until(bootstrap(wal, CONFIGURATION));
  if (log.length > 0) await until(wal.append(log.map(toWalEntry)));
  await until(wal.saveHardState({ term: log.at(-1)?.term ?? 1, vote: "" }));
  await until((async () => wal[Symbol.asyncDispose]())());
  return dataDir;
}
async function compare(...dataDirs: readonly string[]) {
  const inspections: DataDirInspection[] = [];
  for (const dataDir of dataDirs) inspections.push(await until(inspectDataDir(platform, dataDir)));
  return { inspections, ...(await until(compareDataDirs(inspections))) };
}
/** Returns the contents of all files below a directory. */
async function filesOf(path: string): Promise<Record<string, string>> {
  const files: Record<string, string> = {};
  for (const { name, kind } of (await platform.disk.list(path)) ?? []) {
    const child = `${path}/${name}`;
    if (kind === "directory") Object.assign(files, await filesOf(child));
    else files[child] = Buffer.from((await platform.disk.read(child)) ?? []).toString("hex");
  }
  return files;
}

describe("the safest server", () => {
  test.each([
    ["has the highest last term, regardless of its log's length", [2, 3], [2, 2, 2, 2], "/a"],
    ["has the longer log if the last terms are equal", [2, 2], [2, 2, 2], "/b"],
    ["is the first of equal ones", [2, 2], [2, 2], "/a"],
  ])("%s", async (_, a, b, expected) => {
    const { safest } = await compare(
      await writeDataDir(A, keys(...a)),
      await writeDataDir(B, keys(...b)),
    );
    expect(safest?.dataDir).toBe(expected);
  });

  test("is never an unusable one", async () => {
    await platform.disk.makeDirectory("/consul/raft");
    await platform.disk.replace("/consul/raft/raft.db", Buffer.from("x"));
    const { safest, inspections } = await compare("/consul", "/nowhere", await writeDataDir(B, []));
    expect(inspections.map(({ faults }) => faults[0])).toEqual([
      "written by Consul: start Rollcall on it once, which imports it without a quorum",
      "no Raft log found",
      undefined,
    ]);
    expect(safest?.dataDir).toBe("/b");
  });
});

test("lists the entries of other logs from the first difference on", async () => {
  const a = await writeDataDir(A, keys(2, 2, 3));
  const b = await writeDataDir(B, keys(2, 2, 2, 2));
  const { safest, divergent } = await compare(a, b);
  expect(safest?.dataDir).toBe("/a");
  expect(divergent).toMatchObject([
    { inspection: { dataDir: "/b" }, fromIndex: 4, throughIndex: 5, entries: [{ index: 4 }, {}] },
  ]);
  expect(divergent[0]?.entries.map(describeEntry)).toEqual(["KVS set k4", "KVS set k5"]);
});

test("lists voters without a data directory and detects a majority", async () => {
  const a = await writeDataDir(A, keys(2, 2));
  const alone = await compare(a);
  expect(alone.missingVoters.map(({ id }) => id)).toEqual([B, C]);
  expect(alone.hasMajority).toBe(false);
  const two = await compare(a, await writeDataDir(C, keys(2)));
  expect(two.missingVoters.map(({ id }) => id)).toEqual([B]);
  expect(two.hasMajority).toBe(true);
});

test("an inspection changes no files, even if a start would repair them", async () => {
  const a = await writeDataDir(A, keys(2, 2, 2));
  const segment = Object.keys(await filesOf("/a/raft/wal")).find((path) => path.endsWith(".wal"));
  await tear(segment ?? "");
  await platform.disk.makeDirectory("/a/raft/snapshots/2-3-4");
  await platform.disk.replace("/a/raft/snapshots/2-3-4/state.bin", Buffer.from("half"));
  const before = await filesOf("/a");
  const { inspections } = await compare(a);
  expect(inspections[0]?.faults.join()).toContain("removed a torn write");
  expect(inspections[0]?.content?.last.index).toBe(3);
  expect(await filesOf("/a")).toEqual(before);
});

/** Removes the end of the last record, as a torn write does. */
async function tear(path: string): Promise<void> {
  const bytes = Buffer.from((await platform.disk.read(path)) ?? []);
  await platform.disk.replace(path, bytes.fill(FILL, bytes.length - 10));
}

test("reports corrupt entries and recovers those before them", async () => {
  const a = await writeDataDir(A, keys(2, 2, 2, 2));
  for (const [path, hex] of Object.entries(await filesOf("/a/raft/wal"))) {
    const bytes = Buffer.from(hex, "hex");
    const at = bytes.indexOf("k3");
    if (at < 0) continue;
    bytes[at] = 0x7a;
    await platform.disk.replace(path, bytes);
  }
  const { inspections, safest } = await compare(a);
  expect(inspections[0]?.content?.last).toEqual({ index: 2, term: 2 });
  expect(inspections[0]?.faults[0]).toContain("entries 3 to 5 are unreadable");
  expect(safest?.dataDir).toBe("/a");
  await until(recoverAsSingleServer(platform, { dataDir: "/a", id: A, address: ADDRESS }));
  expect((await compare(a)).inspections[0]?.content?.last).toEqual({ index: 2, term: 2 });
});

test("a recovered server leads a cluster with all its entries", async () => {
  await writeDataDir(A, keys(2, 2, 3));
  await until(recoverAsSingleServer(platform, { dataDir: "/a", id: A, address: ADDRESS }));
  const { inspections } = await compare("/a");
  expect(inspections[0]?.content).toMatchObject({
    last: { index: 4, term: 3 },
    configuration: { servers: [{ id: A, address: ADDRESS, suffrage: "voter" }] },
  });
  const server = await until(
    startBareServer({
      platform,
      config: { ...testConfig, devMode: false, bootstrap: false, dataDir: "/a" },
      nodeId: A,
    }),
  );
  await platform.clock.run(10_000);
  expect(server.consensus.isLeader).toBe(true);
  const args = query({ Prefix: "", Seperator: "" });
  const { value } = await until(server.delegate.call("KVS.ListKeys", args));
  expect(value.Keys).toEqual(["k2", "k3", "k4"]);
  await until((async () => server[Symbol.asyncDispose]())());
});
