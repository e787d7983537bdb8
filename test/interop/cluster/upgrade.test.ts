/**
 * A secure cluster of the previous release follows the steps of docs/deploy/upgrading.md under
 * load: the upgrade, and both ways back.
 *
 * @module-tag ci
 */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { VERSION } from "../../../src/model/index.ts";
import { request, send, TOKEN } from "../consul-1.16/move-workload.ts";
import { eventually, ROLLCALL, run } from "../harness/index.ts";
import { findLostKeys, KeyLoad } from "./key-load.ts";
import { buildPreviousRelease, PREVIOUS_RELEASE, runOrThrow } from "./previous-release.ts";
import {
  expectLeafOf,
  readRoot,
  readWhenAvailable,
  ReleaseRecords,
  waitForRaftSnapshot,
} from "./release-records.ts";
import { AGENTS, CLIENT, SERVERS, UpgradingCluster } from "./upgrading-cluster.ts";

const { version } = PREVIOUS_RELEASE;
const CONNECTION = [`-http-addr=${CLIENT}:8500`, `-token=${TOKEN}`];

async function acquireLock(): Promise<string> {
  const session = { Node: "database", NodeChecks: [], Checks: [], TTL: "1h" };
  const { ID } = await send<{ ID: string }>(CLIENT, "PUT", "/v1/session/create", session);
  await send(CLIENT, "PUT", `/v1/kv/lock?acquire=${ID}`);
  return ID;
}

async function waitForSidecars(name: string): Promise<void> {
  const read = () => send<unknown[]>(CLIENT, "GET", `/v1/catalog/connect/${name}-app`);
  await eventually(`the sidecars of ${name}`, read, ({ length }) => length === AGENTS.length);
}

let watchedPort = 50_000;

/**
 * The first query does not block. A client agent with feeds subscribes for the second one, and
 * answers the third from an event.
 */
async function expectWatchAtClient(step: string): Promise<void> {
  const path = "/v1/health/service/watched";
  let index = "0";
  for (let count = 0; count < 3; count += 1) {
    const Service = { Service: "watched", Port: (watchedPort += 1) };
    const watch = async (): Promise<string> => {
      const { status, headers, body } = await request(CLIENT, "GET", `${path}?index=${index}`);
      if (status === 200) index = String(headers["x-consul-index"]);
      return body;
    };
    await Promise.all([
      eventually(`a watch after: ${step}`, watch, (body) => body.includes(`:${Service.Port},`)),
      send(CLIENT, "PUT", "/v1/catalog/register", { Node: "watched", Address: "::1", Service }),
    ]);
  }
}

/** An agent of the previous release lists the history of new servers. */
async function expectChangesAtPreviousRelease(address: string): Promise<void> {
  for (const value of [1, 2]) await send(address, "PUT", "/v1/kv/changed", value);
  const Time = expect.stringMatching(/^2/) as unknown;
  expect(await send(address, "GET", "/v1/history?prefix=changed")).toMatchObject({
    Changes: [
      { Kind: "key", Action: "changed", Time },
      { Kind: "key", Action: "created", Time },
    ],
  });
  const versions = await send<unknown[]>(address, "GET", "/v1/kv/changed?versions");
  expect(versions).toMatchObject([{ Value: btoa("2") }, { Value: btoa("1") }]);
}

test(
  `an upgrade from ${version} loses no acknowledged write`,
  { tags: ["previous-release", "nightly"] },
  async () => {
    const previous = await buildPreviousRelease();
    await using cluster = new UpgradingCluster();
    await cluster.create(previous);
    const root = await readRoot(CLIENT);
    const first = new ReleaseRecords("first", version);
    await first.write(CLIENT);
    const records = [first];
    const Session = await acquireLock();
    await using load = new KeyLoad(AGENTS);
    await load.waitForProgress();
    const backup = join(cluster.directory, "before.snap");
    const keysOfBackup = [...load.acknowledged];
    await runOrThrow([previous, "snapshot", "save", ...CONNECTION, backup]);

    let stepCount = 0;
    const expectNoLoss = async (step: string): Promise<void> => {
      await load.waitForProgress();
      expect(
        [...load.violations, ...(await findLostKeys(load.acknowledged, CLIENT))],
        step,
      ).toEqual([]);
      expect(await readWhenAvailable(CLIENT, "/v1/kv/lock"), step).toMatchObject([{ Session }]);
      await expectLeafOf(root, CLIENT, `step-${(stepCount += 1)}`);
      await expectWatchAtClient(step);
    };
    const replace = async (addresses: readonly string[], command: string): Promise<void> => {
      for (const address of addresses) {
        await cluster.replace(address, command);
        await expectNoLoss(`${address} runs ${command}`);
      }
    };
    const writeRecords = async (name: string, release: string = version): Promise<void> => {
      const written = new ReleaseRecords(name, release);
      await written.write(CLIENT);
      records.push(written);
      // Anti-entropy writes other fields than the catalog's API.
      const service = { Name: `${name}-app`, Port: 80, Connect: { SidecarService: {} } };
      for (const address of AGENTS) {
        await send(address, "PUT", "/v1/agent/service/register", service);
      }
      await waitForSidecars(name);
    };
    const expectRecords = async (): Promise<void> => {
      for (const written of records) await written.expectAt(CLIENT);
    };
    const leaderLast = async (): Promise<readonly string[]> => {
      const leader = await cluster.waitForLeader();
      return [...SERVERS.filter((address) => address !== leader), leader];
    };

    const lead = async (address: string): Promise<void> => {
      await cluster.transferLeadership(address);
      await expectNoLoss(`${address} leads`);
    };

    // Beside the previous release, a leader writes nothing that it does not know. So a server can
    // go back with its data directory.
    const [trial = ""] = await leaderLast();
    await replace([trial], ROLLCALL);
    await lead(trial);
    await writeRecords("trial");
    await waitForRaftSnapshot(trial);
    await cluster.replace(trial, previous);
    await expectNoLoss(`${trial} has gone back`);
    await expectRecords();

    const [one = "", two = "", last = ""] = await leaderLast();
    await replace([one, two], ROLLCALL);
    await writeRecords("old-leader");
    await lead(one);
    await writeRecords("new-leader");
    await replace([last], ROLLCALL);
    await expectRecords();
    await writeRecords("client");
    await expectChangesAtPreviousRelease(CLIENT);
    await replace([CLIENT], ROLLCALL);
    await waitForSidecars("trial");
    await writeRecords("final", VERSION);
    await expectRecords();
    // Exit code 1: a server could not be compared, which a repetition can change.
    const verify = () => run([ROLLCALL, "operator", "verify", ...CONNECTION]);
    const verified = await eventually("a comparison", verify, ({ code }) => code !== 1);
    expect(verified.code, verified.stdout).toBe(0);
    await load[Symbol.asyncDispose]();
    expect([...load.violations, ...(await findLostKeys(load.acknowledged, CLIENT))]).toEqual([]);

    // After the last server, the way back is the snapshot.
    await Promise.all(SERVERS.map((address) => cluster.stop(address, "SIGKILL")));
    for (const address of SERVERS) {
      rmSync(join(cluster.dataDir(address), "raft"), { recursive: true });
      cluster.start(address, previous);
    }
    await cluster.waitUntilHealthy();
    await runOrThrow([previous, "snapshot", "restore", ...CONNECTION, backup]);
    expect(await findLostKeys(keysOfBackup, CLIENT)).toEqual([]);
    await expectWatchAtClient("the servers have gone back");
    await cluster.replace(CLIENT, previous);
    await first.expectAt(CLIENT);
    expect(await send(CLIENT, "GET", "/v1/agent/services")).toHaveProperty(["final-app"]);
    await expectLeafOf(root, CLIENT, "restored");

    for (const { output } of cluster.programs) expect(output).not.toContain("skipped a log entry");
  },
);
