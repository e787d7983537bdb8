/**
 * Loads the files in `testdata/releases/VERSION`: the snapshot of each release, and the data
 * directories in today's format. Older directories are refused. The server of each
 * directory was killed: the records `early` are in its Raft snapshot, and the records `late` only
 * in its log.
 *
 * These tests start the real program on a real disk. `test/sim/stored-data` compares the whole
 * content of every kind of stored file.
 *
 * `RECORD=1` adds the files of the current and the previous release if they are missing. It never
 * replaces files.
 *
 * @module-tag ci
 */
import { X509Certificate } from "node:crypto";
import { cpSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { describe, expect, test } from "vitest";
import { isAtLeast, VERSION } from "../../../src/model/index.ts";
import { send, TOKEN } from "../consul-1.16/move-workload.ts";
import {
  AgentProcess,
  createDirectory,
  eventually,
  RECORDED_ADDRESSES,
  ROLLCALL,
  run,
  type AgentOptions,
} from "../harness/index.ts";
import { buildPreviousRelease, PREVIOUS_RELEASE, runOrThrow } from "./previous-release.ts";
import {
  expectLeafOf,
  readRoot,
  readWhenAvailable,
  ReleaseRecords,
  waitForRaftSnapshot,
} from "./release-records.ts";

const RELEASES = fileURLToPath(new URL("../testdata/releases", import.meta.url));
/** The stored Raft configurations have this address. */
const ADDRESS = RECORDED_ADDRESSES.storedReleases;
const GOSSIP_KEY = "pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s=";
const LOCAL = { Name: "local", Port: 80, Check: { TTL: "1h" } };
/** The secret of an initial management token that was deleted. */
const DELETED_SECRET = "dddddddd-0000-4000-8000-000000000000";
const YEAR_MS = 365 * 86_400_000;
const versions = readdirSync(RELEASES);

const FLAGS = [
  "-bootstrap",
  `-hcl=connect { enabled = true }
    acl { enabled = true default_policy = "deny" enable_token_persistence = true tokens { master = "${TOKEN}" } }`,
];

const startServer = (options: AgentOptions): AgentProcess =>
  new AgentProcess("server", { name: "s1", address: ADDRESS, ...options }, FLAGS);

const snapshot = (command: string, ...[action, file]: readonly [string, string]): Promise<string> =>
  runOrThrow([command, "snapshot", action, `-http-addr=${ADDRESS}:8500`, `-token=${TOKEN}`, file]);

async function expectRoot(version: string): Promise<void> {
  const root = readFileSync(join(RELEASES, version, "root.pem"), "utf8");
  const { Roots } = await readWhenAvailable<{ Roots: unknown }>(ADDRESS, "/v1/connect/ca/roots");
  expect(Roots).toContainEqual(expect.objectContaining({ RootCert: root }));
  // A root at the end of its ten years need not sign.
  if (Date.parse(new X509Certificate(root).validTo) > Date.now() + YEAR_MS) {
    await expectLeafOf(root, ADDRESS, "web");
  }
}

async function unpack(version: string): Promise<string> {
  const dataDirectory = createDirectory();
  await runOrThrow(["tar", "-xzf", join(RELEASES, version, "data-dir.tgz"), "-C", dataDirectory]);
  return dataDirectory;
}

async function expectStoredData(version: string): Promise<void> {
  for (const name of ["early", "late"]) await new ReleaseRecords(name, version).expectAt(ADDRESS);
  await expectRoot(version);
  expect(await send(ADDRESS, "GET", "/v1/agent/checks")).toHaveProperty(["service:local"]);
  expect(await send(ADDRESS, "GET", "/v1/operator/keyring")).toMatchObject([
    { Keys: { [GOSSIP_KEY]: 1 } },
    { Keys: { [GOSSIP_KEY]: 1 } },
  ]);
}

/** The first release that wrote today's data format. It must never be raised. */
const OLDEST_READABLE_VERSION = "1.2.0";
const isSupported = (version: string): boolean => isAtLeast(version, OLDEST_READABLE_VERSION);

test.each(versions.filter(isSupported))(
  "a server starts on the data directory of %s",
  async (version) => {
    await using _server = startServer({ dataDirectory: await unpack(version) });
    await expectStoredData(version);
  },
);

/**
 * Returns a flag that defines services whose sidecars get their ports in this order, unless the
 * agent has stored the ports.
 */
const sidecarsFlag = (...names: readonly string[]): string =>
  `-hcl=services = [${names.map((name) => `{ name = "${name}" connect { sidecar_service {} } }`).join()}]`;

const readClusterIdFile = (dataDirectory: string): string =>
  readFileSync(join(dataDirectory, "raft", "cluster-id"), "utf8");

test.each(versions.filter(isSupported))(
  "a server keeps the cluster ID, the ports of sidecars and the deletion of the initial token of %s",
  async (version) => {
    const dataDirectory = await unpack(version);
    const { id } = JSON.parse(readClusterIdFile(dataDirectory)) as { id: string };
    const initialToken = `-hcl=acl { tokens { master = "${DELETED_SECRET}" } }`;
    await using _server = startServer({
      dataDirectory,
      flags: [initialToken, sidecarsFlag("second", "first")],
    });
    await expectStoredData(version);
    const { Member } = await send<{ Member: { Tags: object } }>(ADDRESS, "GET", "/v1/agent/self");
    expect(Object.values(Member.Tags)).toContain(id);
    expect(await send(ADDRESS, "GET", "/v1/agent/services")).toMatchObject({
      "first-sidecar-proxy": { Port: 21_000 },
      "second-sidecar-proxy": { Port: 21_001 },
    });
    const tokens = await send<{ SecretID: string }[]>(ADDRESS, "GET", "/v1/acl/tokens");
    expect(tokens.map(({ SecretID }) => SecretID)).toContain(TOKEN);
    expect(tokens.map(({ SecretID }) => SecretID)).not.toContain(DELETED_SECRET);
  },
);

test.each(versions.filter((version) => !isSupported(version)))(
  "a server and a recovery refuse the data directory of %s, and change no byte",
  async (version) => {
    const [original, directory] = [await unpack(version), await unpack(version)];
    const commands = [
      ["agent", "-server", "-bootstrap", `-bind=${ADDRESS}`, `-data-dir=${directory}`],
      ["recover", directory],
    ];
    for (const command of commands) {
      const { code, stdout, stderr } = await run([ROLLCALL, ...command]);
      expect(stdout + stderr).toMatch(
        new RegExp(`is from Rollcall ${version}, .* Upgrade all agents`),
      );
      expect(code).toBe(1);
      await runOrThrow(["diff", "-r", original, directory]);
    }
  },
);

describe.each(versions)("release %s", (version) => {
  test("a new server restores its snapshot", async () => {
    await using _server = startServer({ name: "s2" });
    await readRoot(ADDRESS);
    await readWhenAvailable(ADDRESS, "/v1/acl/token/self");
    await snapshot(ROLLCALL, "restore", join(RELEASES, version, "snapshot.snap"));
    await new ReleaseRecords("early", version).expectAt(ADDRESS);
    await expectRoot(version);
  });
});

async function record(version: string, command: string): Promise<void> {
  const files = createDirectory();
  const snapshotsAtOnce = '-hcl=raft_snapshot_threshold = 1 raft_snapshot_interval = "1s"';
  await using server = startServer({
    command: [command],
    flags: [`-encrypt=${GOSSIP_KEY}`, snapshotsAtOnce],
  });
  writeFileSync(join(files, "root.pem"), await readRoot(ADDRESS));
  await readWhenAvailable(ADDRESS, "/v1/acl/token/self");
  await send(ADDRESS, "PUT", "/v1/agent/token/agent", { Token: TOKEN });
  await send(ADDRESS, "PUT", "/v1/agent/service/register", LOCAL);
  await new ReleaseRecords("early", version).write(ADDRESS);
  const initial = { SecretID: DELETED_SECRET, Description: "Initial Management Token" };
  const created = await send<{ AccessorID: string }>(ADDRESS, "PUT", "/v1/acl/token", initial);
  await send(ADDRESS, "DELETE", `/v1/acl/token/${created.AccessorID}`);
  await snapshot(command, "save", join(files, "snapshot.snap"));
  await waitForRaftSnapshot(ADDRESS);
  await server.kill("SIGTERM");
  server.start({ flags: [sidecarsFlag("first", "second")] });
  await readRoot(ADDRESS);
  await new ReleaseRecords("late", version).write(ADDRESS);
  await eventually("the cluster ID", async () => readClusterIdFile(server.dataDirectory), Boolean);
  await server.kill("SIGKILL");
  // With server_metadata.json, a server refuses to start after a week. The lock names this machine.
  const omitted = ["--exclude=server_metadata.json", "--exclude=*lock*"];
  const archive = join(files, "data-dir.tgz");
  await runOrThrow(["tar", "-czf", archive, ...omitted, "-C", server.dataDirectory, "."]);
  cpSync(files, join(RELEASES, version), { recursive: true });
}

test.for([
  [PREVIOUS_RELEASE.version, buildPreviousRelease],
  [VERSION, () => Promise.resolve(ROLLCALL)],
] as const)("the repository has the files of release %s", async ([version, build]) => {
  if (process.env["RECORD"] === "1" && !versions.includes(version)) {
    await record(version, await build());
  }
  expect(readdirSync(RELEASES), 'see "Make a release" in CONTRIBUTING.md').toContain(version);
});
