/**
 * After `history purge KEY`, no file of a server has a past value of the key, except for the
 * backups that the command has listed. Nothing else is lost.
 *
 * @module-tag ci
 */
import { gunzipSync } from "node:zlib";
import { expect, test } from "vitest";
import {
  startWorld,
  type SimAgent,
  type SimWorld,
} from "../../../src/agent/simulation/world.testkit.ts";
import { runCli } from "../../../src/cli/run-cli.ts";
import { createTestHost } from "../../../src/cli/testkit.ts";

const ROOT = "11111111-1111-4111-8111-111111111111";
const HCL = `performance { raft_multiplier = 1 } disable_coordinates = true
  acl { enabled = true, default_policy = "deny", tokens { initial_management = "${ROOT}" } }`;
const KEEPS_SERVERS = "autopilot { cleanup_dead_servers = false }";
const SNAPSHOTS_OFTEN = `raft_snapshot_interval = "5s" raft_snapshot_threshold = 1`;
const SECRET = "hunter2-marked";

async function start(names: string, hcl = "", seed = "purge"): Promise<SimWorld> {
  const world = await startWorld(names, { hcl: `${HCL} ${hcl}`, token: ROOT, seed });
  await world.leader();
  await world.clock.run(3000);
  return world;
}

async function run(at: SimAgent, line: string) {
  const { host, output } = createTestHost(at.platform);
  at.platform.host.setEnv("CONSUL_HTTP_ADDR", `${at.host}:8500`);
  at.platform.host.setEnv("CONSUL_HTTP_TOKEN", ROOT);
  const exitCode = await at.platform.clock.until(runCli(line.split(" "), host));
  return { exitCode, ...output };
}

async function write(at: SimAgent, key: string, ...values: readonly string[]): Promise<void> {
  for (const value of values) await at.json(`PUT /v1/kv/${key}`, value);
}

/** Returns the files that have a text, also compressed or under any mask of the log's records. */
function findFiles({ disk }: SimAgent, text = SECRET): string[] {
  const differences = (bytes: Uint8Array): Buffer =>
    Buffer.from(bytes.subarray(1).map((byte, at) => byte ^ (bytes[at] ?? 0)));
  const wanted = differences(Buffer.from(text));
  return [...disk.filesBelow("/").keys()].toSorted().filter((path) => {
    const bytes = disk.peek(path);
    const isCompressed = bytes[0] === 0x1f && bytes[1] === 0x8b;
    return differences(isCompressed ? gunzipSync(bytes) : bytes).includes(wanted);
  });
}

/** Returns each change of a key with its previous value, oldest first. */
async function readChanges(at: SimAgent): Promise<string[]> {
  type Change = { Name: string; Action: string; Previous?: { Value: string }; Withheld?: string };
  const path = "GET /v1/history?kind=key&values&limit=1000&stale";
  const { Changes } = await at.json<{ Changes: Change[] }>(path);
  return Changes.filter(({ Action }) => Action !== "created")
    .map(({ Name, Previous, Withheld }) => `${Name} ${Previous ? atob(Previous.Value) : Withheld}`)
    .toReversed();
}

const readKeys = (at: SimAgent): Promise<unknown> => at.json("GET /v1/kv/?recurse&stale");

test("only the listed backups have the value, also on a server that was down", async () => {
  const backups = `backup { path = "/data/backups", interval = "1m" }`;
  await using world = await start("s1 s2 s3", `${KEEPS_SERVERS} ${SNAPSHOTS_OFTEN} ${backups}`);
  const leader = await world.leader();
  const [follower = leader, down = leader] = world.servers.filter((one) => one !== leader);
  await write(leader, "app/color", "red", "blue");
  await write(leader, "app/password", "old", SECRET);
  await world.clock.run(70_000);
  await leader.json("DELETE /v1/kv/app/password");
  await world.clock.run(2000);

  // Crashes and repairs leave these files.
  const leftovers = [
    "history/keys-0000000000000000-0-0.journal.1-1.tmp",
    "raft/damaged/2-9-1.state.bin",
    "raft/restoring.tmp",
    "raft/snapshots/2-9-1/state.bin",
    "raft/wal/0000000009-1.wal.1-1.tmp",
  ];
  down.crash();
  for (const path of [...leftovers, "raft/consul-backup/raft.db"].map((name) => `/data/${name}`)) {
    await down.disk.makeDirectory(path.replace(/\/[^/]*$/, ""));
    await down.disk.replace(path, Buffer.from(SECRET));
  }
  expect(findFiles(leader).join()).toMatch(/backups.*history.*snapshots.*wal/);

  const first = await run(follower, "history purge app/password");
  expect(first.exitCode).toBe(1);
  expect(first.stdout).not.toContain("Success");
  expect(first.stderr.match(/^ {2}s\d/gm)).toEqual([`  ${down.name}`]);
  await write(leader, "app/size", "small");

  // The server needs no further command.
  await world.clock.until(down.startOrThrow());
  await world.clock.run(15_000);
  expect(leader.lines.join()).toContain("sending snapshot");
  const found = world.servers.flatMap((at) => findFiles(at).map((path) => `${at.name}: ${path}`));
  expect(found.filter((line) => !line.includes("/backups/"))).toEqual([
    `${down.name}: /data/raft/consul-backup/raft.db`,
  ]);
  for (const { name } of world.servers) expect(found.join()).toContain(`${name}: /data/backups/`);

  const second = await run(down, "history purge app/password");
  expect(second.stdout).toContain("Success! Purged the past values of app/password on s1, s2, s3");
  expect(second.exitCode).toBe(0);
  for (const line of found) expect(second.stdout).toContain(`${line.replace("/raft.db", "")}\n`);

  const keys = await readKeys(leader);
  for (const server of world.servers) server.crash();
  for (const server of world.servers) await world.clock.until(server.startOrThrow());
  await world.leader();
  await world.clock.run(5000);
  for (const server of world.servers) {
    expect(await readKeys(server)).toEqual(keys);
    expect(findFiles(server).filter((path) => !path.includes("backup"))).toEqual([]);
    expect(await readChanges(server)).toEqual([
      "app/color red",
      "app/password not-kept",
      "app/password not-kept",
    ]);
  }
});

test("a key is no prefix, current and later values stay, and undo still works", async () => {
  await using world = await start("s1");
  const [server] = world.servers as [SimAgent];
  for (const key of ["a", "a/x", "ab", "A"]) await write(server, key, `1 ${key}`, `2 ${key}`);
  const { Changes } = await server.json<{ Changes: { Index: number }[] }>("GET /v1/history");

  expect((await run(server, "history purge a")).stdout).toContain("a still has a value");
  expect(await readChanges(server)).toEqual(["a not-kept", "a/x 1 a/x", "ab 1 ab", "A 1 A"]);
  expect((await run(server, "history purge -recurse a/")).stdout).toContain("1 of these keys");
  expect([findFiles(server, "1 a/x"), findFiles(server, "2 a/x").length]).toEqual([[], 1]);

  await write(server, "a", "3 a");
  await world.restart(server);
  await world.leader();
  await world.clock.run(3000);
  expect(server.lines.join()).not.toContain("purged past values");
  expect(await readChanges(server)).toEqual([
    "a not-kept",
    "a/x not-kept",
    "ab 1 ab",
    "A 1 A",
    "a 2 a",
  ]);
  expect(await run(server, `undo -yes ${Changes[0]?.Index}`)).toMatchObject({ exitCode: 0 });
  expect(await run(server, `undo -yes ${Changes[4]?.Index}`)).toMatchObject({ exitCode: 1 });
  expect((await run(server, "kv get A")).stdout).toBe("1 A\n");
  expect((await run(server, "kv get a/x")).stdout).toBe("2 a/x\n");
});

test("without a key, the purge also erases the values of other records from the log", async () => {
  await using world = await start("s1");
  const [server] = world.servers as [SimAgent];
  for (const a of [SECRET, "new"]) {
    await server.json("PUT /v1/config", { Kind: "service-defaults", Name: "web", Meta: { a } });
  }
  const { exitCode, stdout } = await run(server, "history purge");
  expect([exitCode, stdout.split("\n")[0]]).toEqual([0, "Purged the history on s1"]);
  expect(findFiles(server)).toEqual([]);
});

test("a server that has left fails the purge, and purges when it joins again", async () => {
  await using world = await start("s1 s2 s3");
  const leader = await world.leader();
  const [gone = leader] = world.servers.filter((one) => one !== leader);
  await write(leader, "password", SECRET, "new");
  await world.clock.run(2000);
  await world.clock.until(gone.leave());
  await world.clock.run(10_000);
  const { exitCode, stderr } = await run(leader, "history purge password");
  expect([exitCode, stderr]).toEqual([1, expect.stringContaining(`${gone.name}: it has left`)]);
  expect(findFiles(gone)).not.toEqual([]);

  await world.clock.until(gone.startOrThrow());
  await world.clock.run(20_000);
  expect(findFiles(gone)).toEqual([]);
});

test("a server that was removed fails the purge until it is pruned", async () => {
  await using world = await start("s1 s2 s3");
  const leader = await world.leader();
  const [gone = leader] = world.servers.filter((one) => one !== leader);
  await write(leader, "password", SECRET, "new");
  await world.clock.run(2000);
  gone.crash();
  await world.clock.run(15_000);
  await run(leader, `force-leave ${gone.name}`);
  await world.clock.run(5000);
  expect(await leader.json("GET /v1/status/peers")).toHaveLength(2);
  const { exitCode, stderr } = await run(leader, "history purge password");
  const advice = `force-leave -prune ${gone.name}`;
  expect([exitCode, stderr]).toEqual([1, expect.stringContaining(advice)]);

  await run(leader, advice);
  await world.clock.run(5000);
  expect(await run(leader, "history purge password")).toMatchObject({ exitCode: 0 });
});

test("a server that misses a purge and the restore of an older backup still purges", async () => {
  await using world = await start("s1 s2 s3", KEEPS_SERVERS);
  const leader = await world.leader();
  const [down = leader] = world.servers.filter((one) => one !== leader);
  await run(leader, "snapshot save /old.snap");
  await write(leader, "password", SECRET, "new");
  await world.clock.run(2000);
  down.crash();
  expect(await run(leader, "history purge password")).toMatchObject({ exitCode: 1 });
  expect(await run(leader, "snapshot restore /old.snap")).toMatchObject({ exitCode: 0 });
  expect(findFiles(down)).not.toEqual([]);

  await world.clock.until(down.startOrThrow());
  await world.clock.run(15_000);
  expect(world.servers.flatMap((server) => findFiles(server))).toEqual([]);
});

test("the purges in another cluster's backup erase nothing here", async () => {
  await using other = await start("s1", "", "other");
  const [source] = other.servers as [SimAgent];
  for (let count = 0; count < 20; count += 1) await write(source, "color", `${count}`);
  await run(source, "history purge color");
  await run(source, "snapshot save /other.snap");

  await using world = await start("s1");
  const [server] = world.servers as [SimAgent];
  await write(server, "color", "red", "blue");
  await server.disk.replace("/other.snap", source.disk.peek("/other.snap"));
  expect(await run(server, "snapshot restore /other.snap")).toMatchObject({ exitCode: 0 });
  await world.clock.run(2000);
  expect(await readChanges(server)).toEqual(["color red"]);

  await world.restart(server);
  await world.leader();
  await world.clock.run(3000);
  expect(await readChanges(server)).toEqual(["color red"]);
  expect((await run(server, "kv get color")).stdout).toBe("19\n");
});

test("backups in the data directory are listed after the backups have moved", async () => {
  await using world = await start("s1", `backup { path = "/elsewhere" }`);
  const [server] = world.servers as [SimAgent];
  const path = "/data/backups/dc1-20200101T000000Z-1-3f2a9c1b.snap";
  await server.disk.makeDirectory("/data/backups");
  await server.disk.replace(path, Buffer.from(SECRET));
  expect((await run(server, "history purge password")).stdout).toContain(`s1: ${path}\n`);
});

test("a follower that lags keeps the writes that arrive during a purge", async () => {
  await using world = await start("s1 s2 s3");
  const leader = await world.leader();
  const [slow = leader] = world.servers.filter((one) => one !== leader);
  await write(leader, "password", SECRET, "new");
  for (const { disk } of world.servers) {
    const delayMs = disk === slow.disk ? 40 : 2;
    disk.pace = () => new Promise((resolve) => world.clock.after(delayMs, () => resolve()));
  }
  let count = 0;
  const purged = new AbortController();
  const writing = Promise.all(
    [1, 2, 3].map(async () => {
      while (!purged.signal.aborted) await leader.put(`/v1/kv/busy/${(count += 1)}`);
    }),
  );
  expect(await run(leader, "history purge password")).toMatchObject({ exitCode: 0 });
  purged.abort();
  expect(world.servers.flatMap((server) => findFiles(server))).toEqual([]);
  await world.clock.until(writing);

  for (const server of world.servers) server.crash();
  for (const server of world.servers) await world.clock.until(server.startOrThrow());
  await world.leader();
  await world.clock.run(5000);
  for (const server of world.servers) {
    expect(await server.json("GET /v1/kv/busy/?keys&stale")).toHaveLength(count);
  }
});

test(
  "a crash at any call of the disk loses nothing else, and the purge finishes",
  { tags: "extended" },
  async () => {
    let finishedCount = 0;
    for (let crashAt = 1, hasCrashed = true; hasCrashed; crashAt += 1) {
      await using world = await start("s1", SNAPSHOTS_OFTEN, `crash ${crashAt}`);
      const [server] = world.servers as [SimAgent];
      await write(server, "color", "red", "blue");
      await write(server, "password", SECRET);
      await world.clock.run(10_000);
      await write(server, "password", "new");
      await world.clock.run(1100);
      const keys = await readKeys(server);

      let callCount = 0;
      server.disk.pace = async () => void ((callCount += 1) === crashAt && server.crash());
      void server.request("PUT /v1/history/purge?key=password").catch(() => {});
      await world.clock.run(500);
      server.disk.pace = () => Promise.resolve();
      hasCrashed = !server.isUp;

      await world.clock.until(server.startOrThrow());
      await world.leader();
      await world.clock.run(1000);
      const when = `after a crash at call ${crashAt}`;
      expect(await readKeys(server), when).toEqual(keys);
      // After the first calls, the log may lack the record, and then the purge has not started.
      const { status, body } = await server.call("GET /v1/history/purge?key=password");
      if (status === 404 && crashAt <= 3) continue;
      expect(body, when).toContain('"purged"');
      expect(findFiles(server), when).toEqual([]);
      expect(await readChanges(server), when).toEqual(["color red", "password not-kept"]);
      finishedCount += 1;
    }
    expect(finishedCount).toBeGreaterThan(20);
  },
);

test.each(["history", "snapshots", "purges.json"])(
  "a server that cannot write %s is named, and finishes when it can",
  async (name) => {
    await using world = await start("s1");
    const [server] = world.servers as [SimAgent];
    await write(server, "password", SECRET, "new");
    await world.clock.run(2000);
    server.disk.failSyncs = (path) => path.includes(name);
    const { exitCode, stderr } = await run(server, "history purge password");
    expect([exitCode, stderr]).toEqual([1, expect.stringMatching(`s1: .*${name}`)]);

    server.disk.failSyncs = () => false;
    await world.clock.run(10_000);
    expect((await server.call("GET /v1/history/purge?key=password")).body).toContain('"purged"');
    expect(findFiles(server)).toEqual([]);
  },
);

test("the log stays while the new snapshot is corrupt", async () => {
  await using world = await start("s1");
  const [server] = world.servers as [SimAgent];
  await write(server, "password", SECRET, "new");
  const keys = await readKeys(server);
  server.disk.pace = async () => {
    for (const [path, size] of server.disk.filesBelow("/data/raft/snapshots")) {
      if (!path.endsWith("state.bin") || size === 0) continue;
      server.disk.damage(path, { kind: "zeroed block", offset: 0, sizeBytes: 64 });
    }
  };
  expect((await run(server, "history purge password")).stderr).toContain("cannot verify snapshot");
  server.crash();
  server.disk.pace = () => Promise.resolve();

  await world.clock.until(server.startOrThrow());
  await world.leader();
  await world.clock.run(5000);
  expect([await readKeys(server), findFiles(server)]).toEqual([keys, []]);
});

test("the unreadable rest of a damaged history file is erased too", async () => {
  await using world = await start("s1");
  const [server] = world.servers as [SimAgent];
  await write(server, "password", SECRET, "new");
  await world.clock.until(server.stop());
  const [path = ""] = findFiles(server).filter((one) => one.includes("history"));
  server.disk.flipBit(path, Buffer.from(server.disk.peek(path)).lastIndexOf("password"), 0);
  await world.clock.until(server.startOrThrow());
  await world.leader();
  expect(await run(server, "history purge password")).toMatchObject({ exitCode: 0 });
  expect(findFiles(server)).toEqual([]);
});

test("a backup from after a purge restores, and the purge stays complete", async () => {
  await using world = await start("s1");
  const [server] = world.servers as [SimAgent];
  await write(server, "password", SECRET);
  await run(server, "snapshot save /before.snap");
  await write(server, "password", "new");
  await run(server, "history purge password");
  await run(server, "snapshot save /after.snap");
  expect(findFiles(server)).toEqual(["/before.snap"]);

  expect(await run(server, "snapshot restore /before.snap")).toMatchObject({ exitCode: 0 });
  expect((await server.call("GET /v1/history/purge?key=password")).body).toContain('"purged"');
  expect(await run(server, "snapshot restore /after.snap")).toMatchObject({ exitCode: 0 });
  expect(await run(server, "history purge password")).toMatchObject({ exitCode: 0 });
  expect(findFiles(server)).toEqual(["/before.snap"]);
});

test("a token that may write the key can't purge it, and a missing key is refused", async () => {
  await using world = await start("s1");
  const [server] = world.servers as [SimAgent];
  const Rules = 'key_prefix "" { policy = "write" } operator = "write" acl = "read"';
  await server.json("PUT /v1/acl/policy", { Name: "keys", Rules });
  const token = { Policies: [{ Name: "keys" }] };
  const { SecretID } = await server.json<{ SecretID: string }>("PUT /v1/acl/token", token);
  await write(server, "a", "1", "2");
  for (const method of ["PUT", "GET"]) {
    expect((await server.call(`${method} /v1/history/purge?key=a`, "", SecretID)).status).toBe(403);
  }
  for (const query of ["", "key=", "recurse", "key=a&recurse=false"]) {
    expect((await server.call(`PUT /v1/history/purge?${query}`)).status, query).toBe(400);
  }
  for (const words of ["", "/", "-recurse", "-recurse ", "-recurse /"]) {
    const line = `history purge ${words}`;
    expect((await run(server, line)).stderr, line).toContain("Missing KEY");
  }
  expect(await readChanges(server)).toEqual(["a 1"]);
});
