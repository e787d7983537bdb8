/**
 * The creation of a cluster, and its tokens after a restore.
 *
 * @module-tag ci
 */
import { describe, expect, test, vi } from "vitest";
import type { SimAgent } from "../../agent/simulation/world.testkit.ts";
import { query, showMessage } from "../../dns/testkit.ts";
import { pause } from "../../platform/index.ts";
import type { Policy } from "../acl/policy-kind.ts";
import type { Token } from "../acl/token-kind.ts";
import { BACKUP_KEY_SETTINGS } from "../backup/backup-keys.ts";
import { BACKUP_NAME, initSecureWorld, type SecureWorld } from "./create-cluster.testkit.ts";
import { updateRecord, writeFile } from "./directory/index.ts";

const CREATE = "secure create-tokens -timeout=40s";
const RESTORE = "backup restore -new-cluster -from=saved -timeout=40s";
const DAY_MS = 86_400_000;
const SUCCESS = { exitCode: 0 };
const failure = (text: string) => ({ exitCode: 1, stderr: expect.stringContaining(text) });

async function bootAll(site: SecureWorld, count: number) {
  const servers: SimAgent[] = [];
  for (let n = 1; n <= count; n += 1) servers.push(await site.boot(`server-${n}`));
  return servers as [SimAgent, SimAgent, SimAgent];
}

async function startSite(count: number) {
  const site = await initSecureWorld(count);
  const servers = await bootAll(site, count);
  expect(await site.run(CREATE)).toMatchObject(SUCCESS);
  await servers[0].json("PUT /v1/kv/color", "1");
  return { ...site, servers };
}

const unmark = ({ platform }: SecureWorld) =>
  platform.clock.until(updateRecord(platform, "secure", () => ({ created: [] })));

const hasLog = async (agent: SimAgent): Promise<boolean> =>
  (await agent.json<string[] | null>("GET /v1/status/peers"))?.length !== 0;

describe("secure create-tokens", () => {
  test("creates the cluster only once all servers run, and all of them vote at its end", async () => {
    await using site = await initSecureWorld(3);
    const [first] = await bootAll(site, 2);
    expect(await site.run(CREATE)).toMatchObject(failure("server-3 has not joined server-1"));
    expect(await hasLog(first)).toBe(false);

    await site.boot("server-3");
    expect((await site.run(CREATE)).stdout).toMatch(/^Created the cluster of dc1\.\n/);
    expect(site.world.servers.map(({ isVoter }) => isVoter)).toEqual([true, true, true]);
    const audit = Buffer.from(first.disk.peek("/var/lib/rollcall/audit/audit.json")).toString();
    expect(audit).toMatch(/agent-recovery-token.*"kind":"cluster"/);
  });

  test("a wiped first server fails requests while it is cut off, and then rejoins", async () => {
    await using site = await startSite(3);
    const cut = site.world.links.partition(["10.0.0.1"], ["10.0.0.2", "10.0.0.3"]);
    const wiped = await site.boot("server-1");
    await unmark(site);
    expect(await site.run(CREATE)).toMatchObject(failure("server-2 has not joined server-1"));
    for (const request of ["GET /v1/kv/color", "GET /v1/kv/color?stale", "PUT /v1/kv/color"]) {
      expect([403, 500], request).toContain((await wiped.call(request)).status);
    }

    cut[Symbol.dispose]();
    expect(await site.run("secure create-tokens")).toMatchObject(SUCCESS);
    expect(wiped.isVoter).toBe(true);
    expect(await wiped.json("GET /v1/kv/color?raw")).toBe(1);
  });

  test("names the restore if the only server was wiped, and its client keeps its answers", async () => {
    await using site = await startSite(1);
    await site.run("secure add-client app-1");
    const client = await site.boot("app-1", { host: "10.0.1.1" });
    await site.clock.run(5000);
    const dig = async (): Promise<string> => {
      const { signal } = new AbortController();
      const [address, asked] = [
        { host: client.host, port: 8600 },
        query("consul.service.consul", "A"),
      ];
      const sent = client.platform.network.exchangeDatagram(address, asked, { signal });
      return showMessage(await site.clock.until(sent)).answer.join();
    };
    expect(await dig()).toContain("10.0.0.1");
    await site.saveBackup(site.servers[0]);
    await site.boot("server-1");

    expect(await site.run(CREATE)).toMatchObject(failure("backup restore -new-cluster"));
    for (let round = 0; round < 6; round += 1) {
      await site.clock.run(20_000);
      expect(await dig()).toContain("10.0.0.1");
    }
    expect((await client.call("GET /v1/kv/color")).status).not.toBe(404);
    expect(await site.run(RESTORE)).toMatchObject(SUCCESS);
    expect(await client.json("GET /v1/kv/color?raw")).toBe(1);
  });

  test("gives a new, empty cluster the old tokens only with -recreate", async () => {
    await using site = await startSite(1);
    await site.boot("server-1");
    await unmark(site);
    const empty = await site.run(`${CREATE} -new-cluster`);
    expect(empty).toMatchObject(failure("none of this directory's tokens"));
    expect(await site.run(`${CREATE} -recreate`)).toMatchObject(SUCCESS);
  });

  test("creates an empty cluster from files that are days old only with -new-cluster", async () => {
    await using site = await initSecureWorld(1);
    await site.clock.run(2 * DAY_MS);
    await site.run("secure add-datacenter dc2 10.2.0.1");
    const [server] = await bootAll(site, 1);
    for (const command of [CREATE, `${CREATE} -recreate`]) {
      expect(await site.run(command)).toMatchObject(failure("pass -new-cluster"));
    }
    expect(await hasLog(server)).toBe(false);

    await site.boot("dc2-server-1");
    expect(await site.run(`${CREATE} -new-cluster`)).toMatchObject(SUCCESS);
    await unmark(site);
    expect(await site.run(CREATE)).toMatchObject(SUCCESS);
  });

  test("creates an empty cluster from a copy of new files only with -new-cluster", async () => {
    await using site = await initSecureWorld(1);
    const { disk } = site.platform;
    await site.clock.until(disk.replace("secure/.new-dc1", new Uint8Array(0)));
    const [server] = await bootAll(site, 1);
    expect(await site.run(CREATE)).toMatchObject(failure("files of dc1 in secure are a copy"));
    expect(await hasLog(server)).toBe(false);
    expect(await site.run(`${CREATE} -new-cluster`)).toMatchObject(SUCCESS);
  });

  test.each(["a checkout", "a copy with hard links"])(
    "creates no second cluster from %s of the first day",
    async (kind) => {
      await using site = await initSecureWorld(1);
      const { disk } = site.platform;
      await site.clock.until(disk.link("secure/.new-dc1", "linked"));
      await bootAll(site, 1);
      expect(await site.run(CREATE)).toMatchObject(SUCCESS);
      await unmark(site);
      if (kind !== "a checkout") await site.clock.until(disk.rename("linked", "secure/.new-dc1"));

      const [wiped] = await bootAll(site, 1);
      expect(await site.run(CREATE)).toMatchObject(failure("pass -new-cluster"));
      expect(await hasLog(wiped)).toBe(false);
    },
  );

  test("new certificates don't make an old datacenter's files count as new", async () => {
    await using site = await initSecureWorld(1);
    await site.run("secure add-datacenter dc2 10.2.0.1");
    await site.clock.run(2 * DAY_MS);
    expect(await site.run("secure renew")).toMatchObject(SUCCESS);

    await bootAll(site, 1);
    expect((await site.run(`${CREATE} -new-cluster`)).stdout).toContain("the cluster of dc1.");
    await site.boot("dc2-server-1");
    expect(await site.run(CREATE)).toMatchObject(
      failure("files of dc2 in secure are more than a day old"),
    );
  });

  test("creates no empty cluster while the servers' backup location has a backup", async () => {
    await using site = await initSecureWorld(1);
    await site.write("secure/server-1/z.hcl", 'backup { path = "/backups" }');
    const server = await site.boot("server-1");
    const { disk } = server.platform;
    await site.clock.until(disk.makeDirectory("/backups"));
    for (const name of [BACKUP_NAME, BACKUP_NAME.replace("dc1", "dc2")]) {
      await site.clock.until(writeFile(disk, `/backups/${name}`, ""));
    }
    expect(await site.run(CREATE)).toMatchObject(failure(`/backups has its backup ${BACKUP_NAME}`));
    expect(await hasLog(server)).toBe(false);

    await site.clock.until(disk.remove(`/backups/${BACKUP_NAME}`));
    expect(await site.run(CREATE)).toMatchObject(SUCCESS);
  });

  test("waits for a slow backup location, but not for one that is down", async () => {
    await using site = await initSecureWorld(1);
    const { disk, clock } = (await site.boot("server-1")).platform;
    await site.clock.until(disk.makeDirectory("/var/lib/rollcall/backups"));
    await site.clock.until(writeFile(disk, `/var/lib/rollcall/backups/${BACKUP_NAME}`, ""));
    const list = disk.list.bind(disk);
    let delayMs = 8000;
    using _slow = vi.spyOn(disk, "list").mockImplementation(async (path) => {
      if (path.endsWith("/backups")) await pause(clock, delayMs, new AbortController().signal);
      return await list(path);
    });
    expect(await site.run(CREATE)).toMatchObject(failure("has its backup"));
    delayMs = 60_000;
    expect(await site.run(CREATE)).toMatchObject(SUCCESS);
  });

  test("names the directory with the backup if the bucket is unused", async () => {
    await using site = await initSecureWorld(1);
    const bucket = 'backup { path = "", s3 = "s3://bucket?endpoint=http://127.0.0.1:1" }';
    await site.write("secure/server-1/z.hcl", bucket);
    await site.write(`secure/${BACKUP_KEY_SETTINGS}`, "");
    const { disk } = (await site.boot("server-1")).platform;
    await site.clock.until(disk.makeDirectory("/var/lib/rollcall/backups"));
    await site.clock.until(writeFile(disk, `/var/lib/rollcall/backups/${BACKUP_NAME}`, ""));
    expect(await site.run(CREATE)).toMatchObject(failure("/var/lib/rollcall/backups has its"));
  });

  test("creates one cluster for two operators at once", async () => {
    await using site = await initSecureWorld(3);
    await bootAll(site, 3);
    const results = await site.clock.until(Promise.all([CREATE, CREATE].map(site.startCommand)));
    expect(results).toMatchObject([SUCCESS, SUCCESS]);
    expect(results.filter(({ stdout }) => stdout.includes("Created the cluster"))).toHaveLength(1);
  });

  test("creates and restores a secondary datacenter, and gives a read replica no vote", async () => {
    await using site = await startSite(1);
    await site.run("secure add-datacenter dc2 10.2.0.1 10.2.0.2");
    await site.write("secure/dc2-server-1/replica.hcl", "read_replica = true");
    const servers = [await site.boot("dc2-server-1"), await site.boot("dc2-server-2")];
    expect((await site.run(CREATE)).stdout).toContain("Created the cluster of dc2.");
    expect(servers.map(({ isVoter }) => isVoter)).toEqual([false, true]);

    await site.clock.run(30_000);
    await servers[1]?.json("PUT /v1/kv/color", "2");
    await site.saveBackup(servers[1]!, BACKUP_NAME.replace("dc1", "dc2"));
    const replica = await site.boot("dc2-server-1");
    await site.boot("dc2-server-2");
    expect(await site.run(CREATE)).toMatchObject(failure("The servers of dc2 have no data"));
    expect((await site.run(RESTORE)).stdout).toContain("Created the cluster of dc2 from dc2-");
    expect(await replica.json("GET /v1/kv/color?raw")).toBe(2);
  });
});

describe("PUT /v1/agent/cluster", () => {
  test("takes only the recovery token, a complete list and a named, intact backup", async () => {
    await using site = await initSecureWorld(2);
    const [server] = await bootAll(site, 2);
    await site.clock.run(2000);
    const { recoveryToken, token } = await site.findMachine("server-1");
    const both = "server=server-1&server=server-2";
    const put = async (query: string, body = "", secret = recoveryToken) => {
      const response = await server.call(`PUT /v1/agent/cluster?${query}`, body, secret);
      return `${response.status} ${response.body}`;
    };

    for (const secret of ["", token, site.token]) {
      expect(await put(both, "", secret)).toMatch(/^403/);
    }
    expect(await put("server=server-2")).toMatch(/^400/);
    expect(await put("server=server-1")).toMatch(/^409 .*server-2 is running, but is not listed/);
    expect(await put(both, "data")).toMatch(/^400/);
    expect(await put(`${both}&backup=a`, "data")).toMatch(/^500/);
    expect(await hasLog(server)).toBe(false);

    expect(await put(both)).toBe("200 ");
    expect(await put(both)).toMatch(/^409 .*server-1 already has the data/);
  });

  test("creates at most one cluster if two servers get the request at once", async () => {
    await using site = await initSecureWorld(3);
    const servers = (await bootAll(site, 3)).slice(0, 2);
    await site.clock.run(2000);
    using _ = site.world.links.everywhere({ latency: { kind: "uniform", minMs: 20, maxMs: 20 } });
    const request = "PUT /v1/agent/cluster?server=server-1&server=server-2&server=server-3";
    const requests = servers.map(async (server) =>
      server.request(request, "", (await site.findMachine(server.name)).recoveryToken),
    );
    const responses = await site.clock.until(Promise.all(requests));
    expect(responses.map(({ status }) => status)).toContain(409);
    expect(await site.run(CREATE)).toMatchObject(SUCCESS);
  });

  test("gives up an upload that stalls, so that the next request succeeds", async () => {
    await using site = await initSecureWorld(1);
    const [{ host }] = await bootAll(site, 1);
    const { recoveryToken } = await site.findMachine("server-1");
    const { signal } = new AbortController();
    const connecting = site.platform.network.connect({ host, port: 8500 }, { signal });
    const stream = await site.clock.until(connecting);
    stream.write(
      `PUT /v1/agent/cluster?server=server-1&backup=a HTTP/1.1\r\nHost: ${host}\r\n` +
        `X-Consul-Token: ${recoveryToken}\r\nContent-Length: 9000000\r\n\r\n`,
    );
    await site.clock.run(1000);
    expect(await site.run(CREATE)).toMatchObject({
      ...SUCCESS,
      stderr: expect.stringContaining("another request is creating it"),
    });
    stream.destroy();
  });
});

describe("backup restore -new-cluster", () => {
  test("works with an old, early copy, but creates no empty secondary datacenter", async () => {
    await using site = await startSite(1);
    await site.run("secure add-datacenter dc2 10.2.0.1");
    await site.saveBackup(site.servers[0]);
    site.servers[0].crash();
    await unmark(site);
    await site.clock.run(2 * DAY_MS);
    const [server, secondary] = [await site.boot("server-1"), await site.boot("dc2-server-1")];
    expect(await site.run(RESTORE)).toMatchObject(
      failure("The files of dc2 in secure are more than a day old"),
    );
    expect(await server.json("GET /v1/kv/color?raw")).toBe(1);
    expect(await hasLog(secondary)).toBe(false);
  });

  test("never serves an empty store, can be repeated, and leaves other clusters alone", async () => {
    await using site = await startSite(3);
    await site.saveBackup(site.servers[0]);
    expect(await site.run(RESTORE)).toMatchObject(failure("dc1 already has a cluster"));
    await site.run("secure add-client app-1");
    for (const server of site.servers) server.crash();
    const servers = await bootAll(site, 3);

    const statuses = new Set<number>();
    const reads: Promise<unknown>[] = [];
    const results: unknown[] = [];
    void site.startCommand(RESTORE).then((result) => results.push(result));
    while (results.length === 0) {
      for (const server of servers) {
        reads.push(
          server.request("GET /v1/kv/color?stale").then(({ status }) => statuses.add(status)),
        );
      }
      await site.clock.run(1000);
    }
    await site.clock.until(Promise.all(reads));
    expect(statuses).not.toContain(404);
    expect(results[0]).toMatchObject({
      exitCode: 0,
      stdout: `Created the cluster of dc1 from ${BACKUP_NAME}.\nCreated the token for app-1.\n`,
    });

    expect(await servers[2].json("GET /v1/kv/color?raw")).toBe(1);
    await servers[2].json("PUT /v1/kv/color", "2");
    expect((await site.run(RESTORE)).stdout).toBe(`dc1 was already created from ${BACKUP_NAME}.\n`);
    expect(await servers[2].json("GET /v1/kv/color?raw")).toBe(2);
  });

  test("issues higher indexes, and so fencing numbers, than the lost cluster", async () => {
    await using site = await startSite(1);
    const write = async (server: SimAgent): Promise<number | undefined> => {
      await server.json("PUT /v1/kv/color", "2");
      return (await server.json<{ ModifyIndex: number }[]>("GET /v1/kv/color"))[0]?.ModifyIndex;
    };
    await site.saveBackup(site.servers[0]);
    for (let n = 0; n < 50; n += 1) await site.servers[0].json("PUT /v1/kv/color", `${n}`);
    const lost = await write(site.servers[0]);

    const server = await site.boot("server-1");
    expect(await site.run(RESTORE)).toMatchObject(SUCCESS);
    expect(await write(server)).toBeGreaterThan(lost ?? Infinity);
  });

  test("finishes an interrupted run although the new cluster has saved a later backup", async () => {
    await using site = await startSite(1);
    await site.saveBackup(site.servers[0]);
    const server = await site.boot("server-1");
    expect(await site.run(`${RESTORE} -timeout=0s`)).toMatchObject(failure("No cluster leader"));
    await site.clock.run(20_000);
    const later = BACKUP_NAME.replace("900", "999");
    await site.saveBackup(server, later);

    expect(await site.run(`${RESTORE} ${later}`)).toMatchObject(failure("Nothing was restored"));
    expect(await site.run(RESTORE)).toMatchObject(SUCCESS);
    expect(await site.run(RESTORE)).toMatchObject(failure("Nothing was restored"));
  });

  test("has all data or none after a power cut at any disk operation", async () => {
    await using site = await startSite(1);
    await site.saveBackup(site.servers[0]);
    const { recoveryToken } = await site.findMachine("server-1");
    const line = `${RESTORE} -servers=server-1 -http-addr=10.0.0.1:8500 -token=${recoveryToken}`;
    const outcomes = new Set<boolean>();
    for (let step = 1; !outcomes.has(true); step += 1) {
      const server = await site.boot("server-1");
      let count = 0;
      const hung = server.disk.hang((_, path) => path.includes("/raft") && (count += 1) >= step);
      const interrupted = site.startCommand(`${line} -timeout=0s`);
      await site.clock.run(500);
      server.crash();
      hung[Symbol.dispose]();
      await site.clock.until(interrupted);
      await site.clock.until(server.startOrThrow());

      outcomes.add(await hasLog(server));
      expect(await site.run(line)).toMatchObject(SUCCESS);
      expect(await server.json("GET /v1/kv/color?raw")).toBe(1);
    }
    expect(outcomes).toContain(false);
  });
});

describe("the tokens after a restore", () => {
  async function revoke(site: SecureWorld, server: SimAgent, name: string): Promise<void> {
    const { token } = await site.findMachine(name);
    const { body } = await server.call("GET /v1/acl/token/self", undefined, token);
    await server.json(`DELETE /v1/acl/token/${(JSON.parse(body) as Token).AccessorID}`);
  }

  test("a revoked one stays deleted for a copy from before the cluster's creation", async () => {
    await using site = await initSecureWorld(1);
    await site.run("secure add-client app-1");
    const early = await site.readAll();
    const [server] = await bootAll(site, 1);
    expect(await site.run(CREATE)).toMatchObject(SUCCESS);
    await revoke(site, server, "app-1");

    for (const [path, text] of Object.entries(early)) await site.write(path, text);
    for (const _ of [1, 2]) {
      expect(await site.run(CREATE)).toMatchObject(failure("-recreate nodes/app-1"));
    }
  });

  test.each(["lost", "reverted"])("a revoked one stays deleted if the note is %s", async (fate) => {
    await using site = await startSite(1);
    const [server] = site.servers;
    const earlier = await server.json<Policy>("GET /v1/acl/policy/name/read-services");
    await site.clock.run(1000);
    await site.run("secure add-client app-1");
    await revoke(site, server, "app-1");
    const { ID, Name, Rules } = earlier;
    const Description = fate === "lost" ? "" : earlier.Description;
    await server.json(`PUT /v1/acl/policy/${ID}`, JSON.stringify({ Name, Rules, Description }));

    // Each run stands for an operator whose copy of the directory has not noticed the revocation.
    const record = await site.read("secure/operator/created-tokens");
    for (const _ of [1, 2]) {
      await site.write("secure/operator/created-tokens", record);
      expect(await site.run(CREATE)).toMatchObject(failure("-recreate nodes/app-1"));
    }
  });

  test("revoked and removed ones stay deleted, and newer ones return", async () => {
    await using site = await startSite(1);
    const [server] = site.servers;
    const secrets = new Map<string, string>();
    const add = async (name: string): Promise<void> => {
      expect(await site.run(`secure add-client ${name}`)).toMatchObject(SUCCESS);
      secrets.set(name, (await site.findMachine(name)).token);
    };
    const readSelf = (name: string) =>
      server.call("GET /v1/acl/token/self", undefined, secrets.get(name));
    const listValid = async (): Promise<string[]> => {
      const valid: string[] = [];
      for (const name of secrets.keys()) {
        if ((await readSelf(name)).status === 200) valid.push(name);
      }
      return valid;
    };

    await add("removed");
    await add("revoked");
    const { AccessorID } = JSON.parse((await readSelf("revoked")).body) as { AccessorID: string };
    await server.json(`DELETE /v1/acl/token/${AccessorID}`);
    const path = await site.saveBackup(server);
    await add("newer");
    const removed = {
      name: "nodes/removed",
      role: "client",
      node: "removed",
      datacenter: "dc1",
    } as const;
    const tokens = [secrets.get("removed") ?? ""];
    const entry = { ...removed, address: "", ssh: "", keys: [], tokens };
    await site.clock.until(updateRecord(site.platform, "secure", () => ({ removed: [entry] })));
    // The backup alone must show the revocation, which `add-client` has noticed and recorded.
    const record = "secure/operator/created-tokens";
    await site.write(record, (await site.read(record)).replace(/.* revoked\n/, ""));

    await site.run(`snapshot restore -http-addr=10.0.0.1:8500 -token=${site.token} ${path}`);
    expect(await listValid()).toEqual(["removed"]);
    expect(await site.run(`${CREATE} -recreate`)).toMatchObject(failure("-recreate nodes/revoked"));
    expect(await listValid()).toEqual(["newer"]);
    expect(await site.run(`${CREATE} -recreate revoked`)).toMatchObject(SUCCESS);
    expect(await listValid()).toEqual(["revoked", "newer"]);
  });
});
