/**
 * Servers of Consul stop under writes, and Rollcall starts with the same arguments on the same data
 * directories. Then they go back as docs/migrate/back-to-consul.md says. All have ACLs, TLS and a
 * gossip key.
 *
 * @module-tag consul-1_16
 */
import { renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import { send, TOKEN } from "../consul-1.16/move-workload.ts";
import {
  Certificates,
  Cluster,
  createDirectory,
  eventually,
  PROGRAMS,
  TEST_TIMEOUT_MS,
  type AgentProcess,
} from "../harness/index.ts";
import { readEveryList, RECORD_SETTINGS, writeEveryRecord, type Lists } from "./every-record.ts";
import { deleteSecrets, expectNoSecrets } from "./history-after-move.ts";
import { findLostKeys, KeyLoad } from "./key-load.ts";
import { runOrThrow } from "./previous-release.ts";
import { expectLeafOf, readRoot, readWhenAvailable } from "./release-records.ts";
import { addressesOf, STABLE_FLAGS, waitUntilHealthy } from "./stable-cluster.ts";

const certificates = new Certificates();
beforeAll(async () => {
  await certificates.createCa();
  await certificates.create("server");
});

interface Source {
  readonly store: "boltdb" | "wal";
  readonly signal: "SIGTERM" | "SIGKILL";
  /** A server leaves on SIGTERM, as with later versions of the official Helm chart. */
  readonly leaves?: true;
}

/**
 * Consul computes the hashes of config entries again when it restores a snapshot, with other
 * results.
 */
const withoutEntryHashes = (lists: Lists): unknown =>
  JSON.parse(JSON.stringify(lists).replaceAll(/"Hash":\d+/g, '"Hash":0'));

class InPlaceCluster extends Cluster {
  readonly #source: Source;
  #lists: Lists = {};

  constructor(source: Source, serverCount: number) {
    const settings = `${RECORD_SETTINGS} raft_trailing_logs = 20
      ${source.store === "wal" ? 'raft_logstore { backend = "wal" }' : ""}
      leave_on_terminate = ${source.leaves === true}
      ${certificates.ca} ${certificates.files("server")}
      verify_incoming = true verify_outgoing = true verify_server_hostname = true
      encrypt = "pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s="
      acl { enabled = true default_policy = "deny" enable_token_persistence = true tokens { master = "${TOKEN}" } }`;
    super({
      servers: Array.from({ length: serverCount }, () => "consul-1.16" as const),
      flags: [...(serverCount > 1 ? STABLE_FLAGS : []), `-hcl=${settings}`],
    });
    this.#source = source;
  }

  /**
   * Only acl-tokens.json has the tokens of the servers, which all later requests of the harness
   * need.
   */
  async fill(): Promise<void> {
    for (const { address } of this.servers) {
      await readWhenAvailable(address, "/v1/acl/token/self");
      // The leader has answered that read. The agent's endpoints look for the token in the state of
      // this server, which can lag.
      await readWhenAvailable(address, "/v1/agent/self");
      for (const slot of ["default", "agent"]) {
        await send(address, "PUT", `/v1/agent/token/${slot}`, { Token: TOKEN });
      }
    }
    const leader = await waitUntilHealthy(this);
    await writeEveryRecord(leader);
    await deleteSecrets(leader);
    this.#lists = await readEveryList(leader);
  }

  async moveToRollcall(servers: readonly AgentProcess[]): Promise<void> {
    // A leader of Consul that has left can fail to exit. Kubernetes then kills it after this time.
    const timer = setTimeout(() => servers.forEach((one) => void one.kill("SIGKILL")), 30_000);
    await Promise.all(servers.map((server) => server.kill(this.#source.signal)));
    clearTimeout(timer);
    for (const server of servers) server.start({ implementation: "rollcall" });
    for (const server of servers) {
      await expect.poll(() => server.output).toContain("imported Consul's data");
    }
  }

  /**
   * Checks the lists, the acknowledged keys, the key of the mesh's CA, and that ACLs still deny.
   */
  async expectAllData(load: Pick<KeyLoad, "acknowledged">): Promise<void> {
    await waitUntilHealthy(this);
    for (const server of this.servers) {
      const { address } = server;
      const comparable = (lists: Lists): unknown =>
        server.implementation === "rollcall" ? lists : withoutEntryHashes(lists);
      await expect
        .poll(async () => comparable(await readEveryList(server)), {
          interval: 500,
        })
        .toEqual(comparable(this.#lists));
      expect(await findLostKeys(load.acknowledged, address)).toEqual([]);
      await expectLeafOf(await readRoot(address), address, "web");
      const headers = { "X-Consul-Token": "anonymous" };
      const readAnonymously = () => server.request("/v1/kv/every/long?stale", { headers });
      await expect.poll(readAnonymously).toMatchObject({ status: 403 });
    }
  }
}

const moveFolder = ({ dataDirectory }: AgentProcess, from: string, to: string): void =>
  renameSync(join(dataDirectory, from), join(dataDirectory, to));

const snapshot = ({ implementation, address }: AgentProcess, action: string, file: string) =>
  runOrThrow([PROGRAMS[implementation], "snapshot", action, `-http-addr=${address}:8500`, file]);

async function moveOneServer(source: Source): Promise<void> {
  await using cluster = new InPlaceCluster(source, 1);
  const server = cluster.agent("s1");
  await cluster.fill();
  await using load = new KeyLoad([server.address]);
  await load.waitForProgress();
  await cluster.moveToRollcall([server]);
  await load.waitForProgress();
  await load[Symbol.asyncDispose]();
  await cluster.expectAllData(load);
  await expectNoSecrets(server);

  const file = join(createDirectory(), "back.snap");
  await snapshot(server, "save", file);
  await server.kill(source.signal);
  server.start({ implementation: "consul-1.16" });
  await eventually("Consul refuses Rollcall's log", async () => !server.isRunning, Boolean);
  // The failed start can have emptied this file.
  rmSync(join(server.dataDirectory, "server_metadata.json"), { force: true });
  moveFolder(server, "raft", "raft.rollcall");
  moveFolder(server, "raft.rollcall/consul-backup", "raft");
  server.start();
  await waitUntilHealthy(cluster).catch((cause: unknown) => {
    throw new Error(`Consul does not start with its own files:\n${server.output}`, { cause });
  });
  await snapshot(server, "restore", file);
  await cluster.expectAllData(load);
}

async function moveThreeServers(source: Source): Promise<void> {
  await using cluster = new InPlaceCluster(source, 3);
  await cluster.fill();
  await using load = new KeyLoad(addressesOf(cluster.servers));
  await load.waitForProgress();
  // The guide moves the leader last. A StatefulSet moves it at any time.
  for (const server of cluster.servers) {
    await cluster.moveToRollcall([server]);
    await load.waitForProgress();
    await cluster.expectAllData(load);
  }
  for (const server of cluster.servers) {
    const others = cluster.servers.filter((one) => one !== server);
    await server.kill(source.signal);
    const { address } = await cluster.waitForLeader();
    if (!source.leaves) await send(address, "PUT", `/v1/agent/force-leave/${server.name}`);
    await cluster.waitForVoters(others);
    moveFolder(server, "raft", "raft.rollcall");
    server.start({ implementation: "consul-1.16" });
    await waitUntilHealthy(cluster);
    await load.waitForProgress();
  }
  await cluster.expectAllData(load);
}

async function moveAllAtOnce(source: Source): Promise<void> {
  await using cluster = new InPlaceCluster(source, 3);
  await cluster.fill();
  await using load = new KeyLoad(addressesOf(cluster.servers));
  await load.waitForProgress();
  await cluster.moveToRollcall(cluster.servers);
  await load.waitForProgress();
  await cluster.expectAllData(load);
}

const SOURCES: readonly Source[] = (["SIGKILL", "SIGTERM"] as const).flatMap((signal) => [
  { store: "boltdb", signal },
  { store: "wal", signal },
]);

/** Three servers move there and back, and each move waits until the cluster is healthy again. */
const MOVES_TIMEOUT_MS = TEST_TIMEOUT_MS + 6 * 30_000;

for (const source of SOURCES) {
  describe(`Consul with ${source.store}, after ${source.signal}`, () => {
    test("one server moves, and goes back", () => moveOneServer(source));
    test("three servers move one at a time, and go back", { timeout: MOVES_TIMEOUT_MS }, () =>
      moveThreeServers(source),
    );
    test("three servers move at once", { tags: ["nightly"] }, () => moveAllAtOnce(source));
  });
}

test("three servers that leave on SIGTERM move, and go back", { timeout: MOVES_TIMEOUT_MS }, () =>
  moveThreeServers({ store: "boltdb", signal: "SIGTERM", leaves: true }),
);
