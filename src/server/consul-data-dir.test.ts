import { dirname } from "node:path";
import { expect, test } from "vitest";
import { listFiles, startTestAgent } from "../agent/testkit.ts";
import { simPlatform } from "../platform/sim/index.ts";

test.each([
  ["BoltDB", ["raft/raft.db"]],
  ["BoltDB and a snapshot", ["raft/raft.db", "raft/snapshots/2-87-1/meta.json"]],
  ["its write-ahead log", ["raft/wal/wal-meta.db"]],
])("a server does not start on the data directory of Consul with %s", async (_, files) => {
  const platform = simPlatform({ seed: 1 });
  for (const file of files) {
    await platform.disk.makeDirectory(dirname(`/data/${file}`));
    await platform.disk.replace(`/data/${file}`, Buffer.from("x"));
  }
  const list = () =>
    Promise.all(["", "/raft", "/raft/wal"].map((path) => listFiles(platform, `/data${path}`)));
  const before = await list();
  const argv = ["-server", "-bootstrap", "-data-dir=/data", "-bind=127.0.0.1"];
  await expect(platform.clock.until(startTestAgent("", { platform, argv }))).rejects.toThrow(
    new RegExp(`^/data/${files[0]} is the Raft log of a Consul server.*consul snapshot save`),
  );
  expect(await list()).toEqual(before);
});
