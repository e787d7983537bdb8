/** Recovery from `raft/peers.json` (Consul docs: "Outage Recovery"). */
import { beforeEach, expect, test } from "vitest";
import { testConfig } from "../../config/testkit.ts";
import { kvs, query } from "../endpoints/testkit.ts";
import { noLogger, type Logger } from "../../platform/index.ts";
import { simPlatform, type SimPlatform } from "../../platform/sim/index.ts";
import type { Server } from "../server.ts";
import { NODE_ID, startBareServer } from "../testkit.ts";

const PEERS = "/data/raft/peers.json";
const INFO = "/data/raft/peers.info";
const ADDRESS = `${testConfig.advertiseAddr}:${testConfig.ports.server}`;
const OTHER = { id: "22222222-2222-4222-8222-222222222222", address: "10.0.0.2:8300" };
const OWN = { id: NODE_ID, address: ADDRESS };

let platform: SimPlatform;
let lines: string[];
beforeEach(() => {
  platform = simPlatform({ seed: 1 });
  lines = [];
});

const logger: Logger = {
  ...noLogger,
  info: (message) => void lines.push(message),
  named: () => logger,
};
async function start(): Promise<Server> {
  const starting = startBareServer({
    platform,
    logger,
    config: { ...testConfig, devMode: false, bootstrap: true, dataDir: "/data" },
  });
  const server = await platform.clock.until(starting);
  await platform.clock.run(5000);
  return server;
}
const stop = async (server: Server): Promise<void> =>
  platform.clock.until((async () => server[Symbol.asyncDispose]())());
const write = (path: string, value: unknown): Promise<void> =>
  platform.disk.replace(path, Buffer.from(JSON.stringify(value)));

/** Runs a server that writes one key, and stops it. */
async function runAndStop(): Promise<void> {
  const server = await start();
  const { body } = kvs("set", "kept", { Value: Buffer.from("1") });
  if (!("DirEnt" in body)) throw new Error("not a KVS command");
  await platform.clock.until(server.delegate.call("KVS.Apply", body));
  await stop(server);
}
async function keysOf(server: Server): Promise<readonly string[]> {
  const args = { ...query({ Prefix: "", Seperator: "" }), Consistency: "stale" as const };
  return (await platform.clock.until(server.delegate.call("KVS.ListKeys", args))).value.Keys;
}

test("peers.json replaces the Raft configuration and is deleted", async () => {
  await runAndStop();
  await write(PEERS, [OWN, OTHER]);
  const server = await start();
  expect(server.consensus.members).toEqual([
    { ...OWN, isVoter: true },
    { ...OTHER, isVoter: true },
  ]);
  expect(await platform.disk.read(PEERS)).toBeUndefined();
  expect(lines).toContain("found peers.json file, recovering Raft configuration...");
  expect(lines).toContain("deleted peers.json file after successful recovery");
  await stop(server);
});

test("peers.json restores the quorum of a single remaining server", async () => {
  await runAndStop();
  await write(PEERS, [OWN, OTHER]);
  const alone = await start();
  expect(alone.consensus.isLeader).toBe(false);
  await stop(alone);
  await write(PEERS, [OWN]);
  const server = await start();
  expect(server.consensus.isLeader).toBe(true);
  expect(await keysOf(server)).toEqual(["kept"]);
  await stop(server);
});

test("a peers.json without peers.info is deleted and ignored", async () => {
  await runAndStop();
  await platform.disk.remove(INFO);
  await write(PEERS, [OTHER]);
  const server = await start();
  expect(server.consensus.members).toEqual([{ ...OWN, isVoter: true }]);
  expect(await platform.disk.read(PEERS)).toBeUndefined();
  expect(await platform.disk.read(INFO)).toBeDefined();
  expect(lines).toContain("deleted peers.json file (see peers.info for details)");
  await stop(server);
});

test.each([
  ["invalid JSON", "[{", "recovery failed to parse peers.json: "],
  ["a comma at the end", "[\n{},\n]", "line 3, column 1"],
  ["an empty list", "[]", "recovery failed to parse peers.json: "],
  ["a missing address", '[{"id":"a"}]', "recovery failed to parse peers.json: "],
  ["the format of raft protocol 2", `["${ADDRESS}"]`, "expected an object"],
])("a peers.json with %s is kept and prevents the start", async (_, text, fault) => {
  await runAndStop();
  await platform.disk.replace(PEERS, Buffer.from(text));
  await expect(start()).rejects.toThrow(
    new RegExp(`^Failed to start Consul server: Failed to start Raft: .*${fault}`),
  );
  expect(Buffer.from((await platform.disk.read(PEERS)) ?? []).toString()).toBe(text);
  await platform.disk.remove(PEERS);
  const server = await start();
  expect(await keysOf(server)).toEqual(["kept"]);
  await stop(server);
});
