/**
 * One of three servers has a damaged file in `raft/`. No client gets a wrong answer, and the server
 * is repaired without a command.
 *
 * @module-tag extended
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { eventually, type AgentProcess, type Cluster } from "../harness/index.ts";
import { findLostKeys, KeyLoad } from "./key-load.ts";
import {
  ALL_DAMAGES,
  DAMAGES,
  editFile,
  expectRepaired,
  findInLog,
  FREQUENT_SNAPSHOTS,
  putKeys,
  RAFT_FILES,
  serversByRole,
  snapshotsOf,
  waitForSnapshot,
  type Damage,
  type RaftFile,
} from "./raft-damage.ts";
import { readWhenAvailable } from "./release-records.ts";
import { addressesOf, put, startStableCluster } from "./stable-cluster.ts";

const SHORT_LOG = [FREQUENT_SNAPSHOTS, "-hcl=raft_trailing_logs = 5"];
const FAST_ELECTIONS = { flags: ["-hcl=performance { raft_multiplier = 1 }"] };

async function expectKeys(server: AgentProcess, prefix: string, keys: string[]): Promise<void> {
  const found = await readWhenAvailable(server.address, `/v1/kv/${prefix}?keys&consistent`);
  expect(found).toEqual(keys.toSorted());
}

test("a follower with a truncated log does not elect a leader that lacks acknowledged writes", async () => {
  await using cluster = await startStableCluster("s1 s2 s3");
  const [leader, damaged, behind] = await serversByRole(cluster);
  await behind.kill("SIGKILL");
  const keys = await putKeys(leader, "key", 200);
  await Promise.all([damaged.kill("SIGKILL"), leader.kill("SIGKILL")]);
  DAMAGES["a truncation"](findInLog(damaged, "key50")[0] ?? expect.unreachable());
  for (const server of [damaged, behind]) server.start(FAST_ELECTIONS);
  for (const { address } of [damaged, behind]) await readWhenAvailable(address, "/v1/agent/self");
  // The write waits for a leader, for several election timeouts.
  expect(await put(behind, "/v1/kv/early")).toMatchObject({ status: 500 });

  leader.start(FAST_ELECTIONS);
  for (const server of cluster.servers) await expectKeys(server, "key", keys);
  await expectRepaired(cluster);
});

describe("with frequent snapshots and a short log", () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startStableCluster("s1 s2 s3", { flags: SHORT_LOG });
    await putKeys(await cluster.waitForLeader(), "first", 20);
    await Promise.all(cluster.servers.map(waitForSnapshot));
  });
  afterAll(() => cluster[Symbol.asyncDispose]());

  test("a follower does not install the damaged snapshot of the leader", async () => {
    const [leader, , behind] = await serversByRole(cluster);
    await behind.kill("SIGKILL");
    await put(leader, "/v1/kv/pay", "amount=1000");
    await putKeys(leader, "k", 60);
    await waitForSnapshot(leader);
    editFile(RAFT_FILES["state.bin"](leader).path, (bytes) =>
      bytes.write("amount=1100", bytes.indexOf("amount=1000")),
    );
    behind.start();
    const read = () => behind.request("/v1/kv/pay?raw&consistent");
    const { body } = await eventually("a response", read, ({ status }) => status < 500);
    expect(body).toBe("amount=1000");
    await expectRepaired(cluster);
  });

  test("a follower with a wrong index in meta.json skips no entries", async () => {
    const [leader, follower] = await serversByRole(cluster);
    const keys = await putKeys(leader, "index/a", 32);
    await waitForSnapshot(follower);
    keys.push(...(await putKeys(leader, "index/b", 10)));
    await expectKeys(follower, "index/", keys);
    await follower.kill("SIGKILL");
    const { path } = RAFT_FILES["meta.json"](follower);
    const raise = (index: string): string => String(Number(index) + 8);
    writeFileSync(path, readFileSync(path, "utf8").replace(/(?<="Index":)\d+/, raise));
    follower.start();
    await expectKeys(follower, "index/", keys);
    await expectRepaired(cluster);
  });

  type Role = "leader" | "follower";
  let loadCount = 0;

  /** Runs `damage` under load. It stops the server. */
  async function expectRepair(
    role: Role,
    damage: (server: AgentProcess, load: KeyLoad) => unknown,
  ) {
    await using load = new KeyLoad(addressesOf(cluster.servers), `${(loadCount += 1)}/`);
    await load.waitForProgress();
    const server = (await serversByRole(cluster))[role === "leader" ? 0 : 1];
    await damage(server, load);
    server.start();
    await load.waitForProgress();
    await load[Symbol.asyncDispose]();
    await expectRepaired(cluster);
    expect(load.violations).toEqual([]);
    expect(await findLostKeys(load.acknowledged, server.address)).toEqual([]);
  }

  const afterStop = ([damage, file, role]: readonly [Damage, RaftFile, Role]): Promise<void> =>
    expectRepair(role, async (server) => {
      // A server writes this file when it stops.
      await server.kill(file === "last-contact.json" ? "SIGTERM" : "SIGKILL");
      DAMAGES[damage](RAFT_FILES[file](server));
    });

  const matrix = ALL_DAMAGES.flatMap((row) =>
    (["leader", "follower"] as const).map((role) => [...row, role] as const),
  );
  const isSelected = (row: readonly string[]): boolean => row.join() === "the loss,segment,leader";
  const TITLE = "repairs %s of %s on the stopped %s, under writes";
  test.for(matrix.filter(isSelected))(TITLE, afterStop);
  test.for(matrix.filter((row) => !isSelected(row)))(TITLE, { tags: ["nightly"] }, afterStop);

  test.for(matrix.filter(([damage, file]) => file === "segment" && /trunc|loss/.test(damage)))(
    "repairs %s of %s on the running %s, at its next start",
    { tags: ["nightly"] },
    ([damage, file, role]) =>
      expectRepair(role, async (server, load) => {
        DAMAGES[damage](RAFT_FILES[file](server));
        await load.waitForProgress();
        await server.kill("SIGKILL");
      }),
  );
});

describe("under a Consul leader", { tags: ["consul-1_16"] }, () => {
  let cluster: Cluster;
  beforeAll(async () => {
    const servers = ["consul-1.16", "consul-1.16", "rollcall"] as const;
    cluster = await startStableCluster({ servers, bootstrap: "first", flags: SHORT_LOG });
  });
  afterAll(() => cluster[Symbol.asyncDispose]());

  const damageSnapshots = (server: AgentProcess): void => {
    for (const directory of snapshotsOf(server)) {
      DAMAGES["a flipped bit"]({ path: join(directory, "state.bin"), offset: 100 });
    }
  };
  test.for([
    ["a truncated log", (server) => DAMAGES["a truncation"](RAFT_FILES.segment(server))],
    ["no usable snapshot", damageSnapshots],
  ] as [string, (server: AgentProcess) => void][])(
    "repairs a follower with %s",
    async ([name, damage]) => {
      const [consul, , follower] = cluster.servers as [AgentProcess, AgentProcess, AgentProcess];
      const prefix = `load/${name.length}/`;
      const keys = await putKeys(consul, `${prefix}a`, 60);
      await waitForSnapshot(follower);
      keys.push(...(await putKeys(consul, `${prefix}b`, 12)));
      await expectRepaired(cluster, ["kv"]);
      await follower.kill("SIGKILL");
      damage(follower);
      follower.start();
      await expectKeys(follower, prefix, keys);
      await expectRepaired(cluster, ["kv"]);
      expect(follower.output).toMatch(/damage/);
      expect((await cluster.waitForLeader()).implementation).toBe("consul-1.16");
    },
  );
});
