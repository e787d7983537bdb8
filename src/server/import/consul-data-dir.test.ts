/**
 * Whole agents on the data directories of Consul. import/ has the tests of the formats, the
 * refusals and the crashes.
 *
 * @module-tag ci
 */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { startTestAgent } from "../../agent/testkit.ts";
import type { SimPlatform } from "../../platform/sim/index.ts";
import type { Entry } from "../../raft/index.ts";
import { inspectDataDir } from "../voters/disaster-recovery.ts";
import { kvs } from "../endpoints/testkit.ts";
import {
  boltFiles,
  checksumsOf,
  entriesOf,
  entryAt,
  machineWith,
  readRecording,
  SERVER_ID,
  snapshotFiles,
} from "./testkit.ts";
import { encodeCommand, splitCommand } from "../state/index.ts";

const NODE_ID = { "node-id": Buffer.from(SERVER_ID) };

/** Starts a server, and runs it until it leads. */
async function startServer(platform: SimPlatform, hcl = "", host = "127.0.0.1") {
  const { clock } = platform;
  const argv = ["-server", "-node=s1", "-data-dir=/data", `-bind=${host}`];
  const agent = await clock.until(startTestAgent(hcl, { platform, argv }));
  await clock.run(10_000);
  return {
    lines: agent.lines,
    get: async (path: string): Promise<unknown> => {
      const { body } = await agent.call(`GET ${path}`);
      return JSON.parse(Buffer.from(body, "latin1").toString());
    },
    put: (path: string, body: string) => clock.until(agent.put(path, body)),
    [Symbol.asyncDispose]: () => clock.until(agent.stop()),
  };
}

const commandAt = (index: number, data: Uint8Array, extensions?: Uint8Array): Entry => ({
  ...entryAt(index),
  data,
  ...(extensions && { extensions }),
});

test("answers like Consul after a start on its BoltDB, and after a restart", async () => {
  const path = new URL("testdata/server-data-boltdb.json", import.meta.url);
  const recorded = JSON.parse(readFileSync(path, "utf8")) as Record<string, unknown>;
  const platform = await machineWith(readRecording("boltdb"));
  const hcl = `acl { enabled = true default_policy = "deny" tokens { default = "11111111-2222-3333-4444-555555555555" } }`;
  for (const importCount of [1, 0]) {
    await using server = await startServer(platform, hcl, "127.0.0.11");
    const imports = server.lines.filter((line) => line.includes("imported Consul's data"));
    expect(imports).toHaveLength(importCount);
    for (const [request, response] of Object.entries(recorded)) {
      // The server registers its own node again.
      if (request === "/v1/catalog/nodes") continue;
      expect.soft(await server.get(request), request).toEqual(response);
    }
  }
});

test("has the keys of Consul's write-ahead log", async () => {
  await using server = await startServer(await machineWith(readRecording("wal")), "", "127.0.0.11");
  const big = Buffer.alloc(400_000, "a").toString("base64");
  expect(await server.get("/v1/kv/big?recurse")).toMatchObject(
    [big, big, big].map((Value) => ({ Value })),
  );
  expect(await server.get("/v1/kv/after/?keys")).toEqual(["after/seal"]);
  expect(await server.get("/v1/kv/app/config/0")).toMatchObject([{ Value: "dmFsdWUtMA==" }]);
});

test("applies chunked commands, and passes checkpoints, barriers and no-ops", async () => {
  const Value = Buffer.alloc(600_000, "large");
  const chunks = splitCommand(encodeCommand(kvs("set", "large", { Value })), () => 7n);
  const checkpoint = Buffer.concat([Buffer.from("03a59203d6f9d1af", "hex")], 24);
  const entries: Entry[] = [
    entryAt(1),
    { index: 2, term: 2, type: "noop", data: new Uint8Array() },
    { index: 3, term: 2, type: "barrier", data: new Uint8Array() },
    commandAt(4, Uint8Array.of(0xa9, 0xc0), checkpoint),
    ...chunks.map(({ data, extensions }, at) => commandAt(5 + at, data, extensions)),
  ];
  await using server = await startServer(await machineWith({ ...NODE_ID, ...boltFiles(entries) }));
  expect(await server.get("/v1/kv/large")).toMatchObject([{ Value: Value.toString("base64") }]);
});

test("keeps no versions of the values that were replaced or deleted under Consul", async () => {
  const set = (key: string, value: string) => kvs("set", key, { Value: Buffer.from(value) });
  const commands = [set("a", "old"), set("a", "current"), set("b", "old"), kvs("delete", "b")];
  const entries = commands.map((command, at) => commandAt(at + 2, encodeCommand(command)));
  const platform = await machineWith({ ...NODE_ID, ...boltFiles([entryAt(1), ...entries]) });
  const versionsOf = (...values: string[]) => values.map((value) => ({ Value: btoa(value) }));
  {
    await using server = await startServer(platform);
    expect(await server.get("/v1/kv/a?versions")).toMatchObject(versionsOf("current"));
    expect(await server.get("/v1/kv/b?versions")).toEqual([]);
    await server.put("/v1/kv/a", "new");
  }
  await using restarted = await startServer(platform);
  expect(await restarted.get("/v1/kv/a?versions")).toMatchObject(versionsOf("new", "current"));
  expect(await restarted.get("/v1/kv/b?versions")).toEqual([]);
});

test("imports unknown records and commands only with skip_record_types", async () => {
  const platform = await machineWith({
    ...NODE_ID,
    ...(await snapshotFiles(2, 2, [50, 0x80])),
    ...boltFiles([commandAt(3, Uint8Array.of(51, 0x80)), entryAt(4)]),
  });
  await expect(startServer(platform, "skip_record_types = [51]")).rejects.toThrow("type 50");
  await expect(startServer(platform, "skip_record_types = [50]")).rejects.toThrow("type 51");
  await using server = await startServer(platform, "skip_record_types = [50, 51]");
  expect(await server.get("/v1/kv/k?keys")).toEqual(["k/4"]);
});

test("recovers a cluster with the peers.json that was written for Consul", async () => {
  const id = SERVER_ID.replace("1", "2");
  const platform = await machineWith({
    ...boltFiles(entriesOf(1, 5)),
    "node-id": Buffer.from(id),
    "raft/peers.info": Buffer.alloc(0),
    "raft/peers.json": Buffer.from(JSON.stringify([{ id, address: "127.0.0.1:8300" }])),
  });
  await using server = await startServer(platform);
  expect(await server.get("/v1/kv/k?keys")).toHaveLength(4);
});

test("`rollcall recover` can use the directory after the import", async () => {
  const platform = await machineWith({ ...NODE_ID, ...boltFiles(entriesOf(1, 5)) });
  await (await startServer(platform))[Symbol.asyncDispose]();
  await using inspection = await inspectDataDir(platform, "/data");
  expect(inspection).toMatchObject({ isUsable: true, faults: [], nodeId: SERVER_ID });
});

test.each([
  ["a damaged log", { "raft/raft.db": Buffer.from("x") }, "raft.db is damaged"],
  ["a long absence", { "server_metadata.json": Buffer.from('{"last_seen_unix":1}') }, "rejoin"],
])("a start that is refused for %s writes no file", async (_, files, text) => {
  const platform = await machineWith({ ...NODE_ID, ...boltFiles(entriesOf(1, 5)), ...files });
  const before = checksumsOf(platform);
  platform.disk.lock = () => Promise.reject(new Error("a lock leaves a directory"));
  await expect(startServer(platform)).rejects.toThrow(text);
  expect(checksumsOf(platform)).toEqual(before);
});
