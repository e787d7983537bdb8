/**
 * Encrypted backups, from a server's settings to the commands that read them.
 *
 * @module-tag ci
 */
import { expect, test } from "vitest";
import { startWorld, type SimAgent } from "../../agent/simulation/world.testkit.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { COMMANDS } from "../registry.ts";
import { runCli } from "../run-cli.ts";
import { createTestHost, runScripted } from "../testkit.ts";
import {
  BACKUP_KEY_SETTINGS,
  createBackupKeyFiles,
  OPERATOR_BACKUP_KEY,
  RECOVERY_BACKUP_KEY,
} from "./backup-keys.ts";

// Commands load their code in real time, in which `clock.until` would let their timeouts pass.
for (const name of ["status", "backup verify", "backup restore"]) await COMMANDS[name]?.load();
const SNAPSHOT_COMMANDS = ["snapshot inspect", "snapshot decode", "snapshot restore"];
for (const name of SNAPSHOT_COMMANDS) await COMMANDS[name]?.load();

const KEY_FILES = await createBackupKeyFiles(simPlatform({ seed: 1 }));
const textOf = (path: string): string => KEY_FILES.get(path) ?? "";
const SETTINGS = textOf(BACKUP_KEY_SETTINGS);
const [SECRET_KEY = ""] = /AGE-SECRET-KEY-1\w+/.exec(SETTINGS) ?? [];
const S3 = 's3 = "s3://bucket?endpoint=http://127.0.0.1:1"';
const BUCKET = `backup { ${S3} }`;

async function runOn({ platform, host: address }: SimAgent, line: string): Promise<string> {
  platform.host.setEnv("CONSUL_HTTP_ADDR", `${address}:8500`);
  const { host, output } = createTestHost(platform);
  await platform.clock.until(runCli(line.split(" "), host));
  return output.stdout + output.stderr;
}

async function putFile({ disk }: SimAgent, path: string, content: string | Uint8Array) {
  await disk.makeDirectory(path.replace(/\/[^/]*$/, ""));
  await disk.replace(path, Buffer.from(content));
}

/** Returns a server with one backup, which has the key `a`, and the path of that backup. */
async function startWithBackup() {
  const hcl = SETTINGS.replace("}", 'path = "/b", interval = "1m" }');
  const cluster = await startWorld("s1", { hcl });
  const server = await cluster.leader();
  await server.call("PUT /v1/kv/a", "old");
  await cluster.clock.run(65_000);
  const names = ((await server.disk.list("/b")) ?? []).map(({ name }) => name);
  await server.call("PUT /v1/kv/a", "new");
  const path = `/b/${names.toSorted().at(-1)}`;
  return { server, path, [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose]() };
}

test("either key alone opens a server's backup, and a missing key is not called damage", async () => {
  await using running = await startWithBackup();
  const { server, path } = running;
  expect(path).toMatch(/\.snap\.age$/);
  expect(await runOn(server, "backup verify")).toMatch(/^\S+ is encrypted, and no key was found/);

  for (const file of [OPERATOR_BACKUP_KEY, RECOVERY_BACKUP_KEY]) {
    await putFile(server, "/keys/one", textOf(file));
    expect(await runOn(server, "backup verify -key-file=/keys/one")).toContain("1 keys");
  }

  const other = await createBackupKeyFiles(server.platform);
  await putFile(server, "/keys/one", other.get(OPERATOR_BACKUP_KEY) ?? "");
  expect(await runOn(server, "backup verify -key-file=/keys/one")).toContain(
    "no key in /keys/one opens it",
  );
  expect(await runOn(server, `backup verify -key-file=${SECRET_KEY}`)).not.toContain(SECRET_KEY);

  const rotated = await createBackupKeyFiles(server.platform, KEY_FILES);
  await putFile(server, "/keys/one", rotated.get(OPERATOR_BACKUP_KEY) ?? "");
  expect(await runOn(server, "backup verify -key-file=/keys/one")).toContain("1 keys");

  for (const route of ["GET /v1/agent/self", "GET /v1/operator/reports"] as const) {
    expect((await server.call(route)).body).not.toContain("AGE-SECRET");
  }
});

test("a restore finds the key by itself, and uses nothing of a truncated backup", async () => {
  await using running = await startWithBackup();
  const { server, path } = running;
  const read = async () => (await server.call("GET /v1/kv/a?raw")).body;
  await putFile(server, "/etc/rollcall.d/backup-key.hcl", SETTINGS);

  const whole = Buffer.from(server.disk.peek(path));
  await putFile(server, path, whole.subarray(0, -1));
  for (const line of ["backup restore", "backup restore -key=a -force"]) {
    expect(await runOn(server, line)).toContain("is damaged: failed to");
    expect(await read()).toBe("new");
  }

  await putFile(server, path, whole);
  expect(await runOn(server, "backup restore")).toContain("Restored dc1-");
  expect(await read()).toBe("old");
});

test("the snapshot commands read an encrypted backup, or say that they lack its key", async () => {
  await using running = await startWithBackup();
  const { server, path } = running;
  const read = async () => (await server.call("GET /v1/kv/a?raw")).body;
  const whole = Buffer.from(server.disk.peek(path));
  for (const command of SNAPSHOT_COMMANDS) {
    expect(await runOn(server, `${command} ${path}`)).toContain("is encrypted, and no key was");
  }
  const { body } = await server.call("PUT /v1/snapshot", whole.toString("latin1"));
  expect(body).toContain("it is an encrypted backup");

  server.platform.host.setEnv("CONSUL_CACERT", "/moved/operator/ca.pem");
  await putFile(server, "/moved/operator/backup-key.txt", textOf(OPERATOR_BACKUP_KEY));
  expect(await runOn(server, `snapshot inspect ${path}`)).toMatch(/^ KVS +1 /m);
  expect(await runOn(server, `snapshot decode ${path}`)).toContain('"Type":"KVS"');

  server.platform.host.setEnv("CONSUL_CACERT", "");
  await putFile(server, "/etc/rollcall.d/backup-key.hcl", SETTINGS);
  await putFile(server, "/b/short", whole.subarray(0, -1));
  expect(await runOn(server, "snapshot restore /b/short")).toContain("failed to decrypt");
  expect(await read()).toBe("new");
  expect(await runOn(server, `snapshot restore ${path}`)).toBe("Restored snapshot\n");
  expect(await read()).toBe("old");
});

test("history purge lists encrypted backups", async () => {
  await using running = await startWithBackup();
  const { server, path } = running;
  await server.call("PUT /v1/history/purge?key=a");
  expect((await server.call("GET /v1/history/purge?key=a")).body).toContain(path);
});

test("without a key, the servers keep their backups and upload none, which is critical", async () => {
  await using cluster = await startWorld("s1 s2", { hcl: BUCKET });
  const leader = await cluster.leader();
  await cluster.clock.run(5000);
  for (const { disk } of cluster.servers) expect(await disk.list("/data/backups")).toHaveLength(1);
  expect(await runOn(leader, "status")).toMatch(
    /^Backups +critical .*Nothing is uploaded.*\n.*backup.s3 has no encryption key/m,
  );
});

test.for([
  ["encrypt = false", "backup { encrypt = false }"],
  ["a public key", SETTINGS.replace(/secret_key.*/, "")],
] as const)("with %s, a server uses its bucket", async ([, settings]) => {
  await using cluster = await startWorld("s1", { hcl: settings.replace("}", `\n${S3} }`) });
  const { body } = await (await cluster.leader()).call("GET /v1/operator/backup");
  expect(JSON.parse(body)).toMatchObject({ Location: expect.stringMatching(/^s3:/) });
});

test.for([
  ["no key", "", 0, "backup.s3 has no encryption key"],
  ["both keys", SETTINGS, 0, ""],
  ["a typo", SETTINGS.replace(SECRET_KEY, `${SECRET_KEY}Q`), 1, "backup.secret_key is not"],
  ["a misplaced secret", `backup { public_keys = ["${SECRET_KEY}"] }`, 1, "public_keys[0] is not"],
] as const)("validate: a bucket with %s", async ([, settings, exitCode, text]) => {
  const server = `server = true\ndata_dir = "/data"\nbind_addr = "127.0.0.1"\n${BUCKET}`;
  const files = { "c/agent.hcl": server, "c/keys.hcl": settings };
  const { stderr, ...result } = await runScripted({
    args: ["validate", "c"],
    files,
    responses: [],
  });
  expect(result).toMatchObject({ exitCode });
  expect(stderr).toEqual(text === "" ? "" : expect.stringContaining(text));
  expect(stderr).not.toContain(SECRET_KEY.slice(16, 40));
});
