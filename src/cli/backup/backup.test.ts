/** `rollcall backup`: which backup is used, the requests, and errors for damaged backups. */
import { readFileSync } from "node:fs";
import { buffer } from "node:stream/consumers";
import { expect, test } from "vitest";
import { archiveOf } from "../../server/backup/testkit.ts";
import { startPlanLab } from "../plan/testkit.ts";
import { runScripted, type ScriptedRun } from "../testkit.ts";

const BACKUP = readFileSync(new URL("../../server/snapshot/testdata/backup.snap", import.meta.url));
const body = BACKUP.toString("latin1");
const [OLD, LOST, NEW] = [
  "dc1-20261222T100000Z-40-aaaaaaaa.snap",
  "dc1-20261222T110000Z-51-aaaaaaaa.snap",
  "dc1-20261222T120000Z-5-bbbbbbbb.snap",
];
const files = { [`b/${OLD}`]: "damaged", [`b/${LOST}`]: body, [`b/${NEW}`]: "", "b/notes": "" };
const location = { status: 200, body: JSON.stringify({ Location: "b" }) };
const inDc1 = { status: 200, body: '["dc1","dc2"]' };
const run = (args: readonly string[], responses: ScriptedRun["responses"] = []) =>
  runScripted({ args: ["backup", ...args], files, responses });

test("list: asks the servers for the location, and prints the newest backup first", async () => {
  const { stdout, requests } = await run(["list"], [location]);
  expect(requests).toMatchObject([{ request: "GET /v1/operator/backup" }]);
  expect(stdout.match(/^dc1-\S+/gm)).toEqual([NEW, LOST, OLD]);
});

test("restore: sends the backup with the most recent state", async () => {
  const restored = await run(["restore"], [location, inDc1, { status: 200, body: "" }]);
  expect(restored).toMatchObject({
    exitCode: 0,
    stdout: `Restored ${LOST}, index 51\n`,
    requests: [{}, {}, { request: "PUT /v1/snapshot", body }],
  });
});

/** The response of a leader whose newest backup is only on its own disk. */
const leaderWith = (Index: number) => ({
  status: 200,
  body: JSON.stringify({
    Location: "b",
    Newest: `dc1-20261222T130000Z-${Index}-cccccccc.snap`,
    Index,
  }),
});

test.each([[["list"]], [["verify"]], [["restore", LOST]]])(
  "backup %j: warns if the leader has a newer backup than this machine",
  async (args) => {
    expect(await run(args, [leaderWith(52), { status: 200, body: "" }])).toMatchObject({
      exitCode: 0,
      stderr: expect.stringContaining("52-cccccccc.snap, which is not in b on this machine"),
    });
  },
);

test("restore: chooses a backup only if it is the leader's newest", async () => {
  const restore = (index: number) =>
    run(["restore"], [leaderWith(index), inDc1, { status: 200, body: "" }]);
  expect(await restore(52)).toMatchObject({
    exitCode: 1,
    requests: [{ request: "GET /v1/operator/backup" }],
    stderr: expect.stringContaining("Nothing was restored"),
  });
  // The backup with the highest index is that of another cluster with the same storage.
  expect(await restore(50)).toMatchObject({ exitCode: 1, requests: [{}] });
  expect(await restore(51)).toMatchObject({ exitCode: 0, stderr: "" });
});

test.each([
  ["has no backup yet", { Index: 51, RestoredIndex: 901 }],
  ["has a lower index than the lost cluster had", { Index: 43, RestoredIndex: 41 }],
])("restore: does not choose a backup if the restored data %s", async (_, status) => {
  const leader = { status: 200, body: JSON.stringify({ Location: "b", ...status }) };
  const restore = (...name: string[]) =>
    run(["restore", ...name], [leader, { status: 200, body: "" }]);
  expect(await restore()).toMatchObject({
    exitCode: 1,
    requests: [{ request: "GET /v1/operator/backup" }],
    stderr: expect.stringMatching(/^Warning: .*\nNothing was restored/),
  });
  expect(await restore(LOST)).toMatchObject({ exitCode: 0 });
});

test("restore: does not choose the backup of an empty cluster", async () => {
  const empty = (await buffer(archiveOf(5))).toString("latin1");
  const restore = (...name: string[]) =>
    runScripted({
      args: ["backup", "restore", "-from=b", ...name],
      files: { [`b/${NEW}`]: empty },
      responses: [{ status: 200, body: "" }],
    });
  expect(await restore()).toMatchObject({
    exitCode: 1,
    requests: [],
    stderr: expect.stringContaining(`${NEW} contains no keys, services or config entries`),
  });
  expect(await restore(NEW)).toMatchObject({ exitCode: 0 });
});

test("verify: counts the records", async () => {
  const verified = await run(["verify", "-from=b", LOST]);
  expect(verified.stdout).toMatch(
    /^Verified .*: index 51, \d+ nodes, \d+ services, [1-9]\d* keys\n$/,
  );
});

test("verify and restore -key find the keys in all parts of a large backup, and write none of a truncated one", async () => {
  const large = (await buffer(archiveOf(51, { keyCount: 12 }))).toString("latin1");
  const files = { [LOST]: large, [OLD]: large.slice(0, -100) };
  await using lab = await startPlanLab("", files);
  const runOn = (name: string, line: string) => lab.run(`backup ${line} -from=/repo ${name}`);
  expect((await runOn(LOST, "verify")).output).toContain("0 nodes, 0 services, 12 keys");
  expect([(await runOn(OLD, "restore -key=data/")).exitCode, await lab.read()]).toEqual([1, {}]);
  expect((await runOn(LOST, "restore -key=data/1")).output).toContain("Restored 1 key");
  expect((await runOn(LOST, "restore -key=")).output).toContain("Restored 11 keys");
});

test.each([
  [["restore", "-from=b", OLD], `${OLD} is damaged: failed to`],
  [["restore", "-from=b", "x.snap"], "There is no backup x.snap in b"],
  [["verify", "-from=empty"], "There is no backup in empty"],
  [["list", "-from=s3://"], 'invalid URL "s3://": expected s3://bucket/folder'],
  [["restore", "-from=b", "-key=no/such", LOST], `${LOST} has no key or folder named no/such`],
])("backup %j: %s", async (args, message) => {
  const { exitCode, stderr, requests } = await run(args);
  expect({ exitCode, requests }).toEqual({ exitCode: 1, requests: [] });
  expect(stderr).toContain(message);
});

test("explains what to do if the servers make no backups", async () => {
  const { stderr } = await run(["list"], [{ status: 200, body: '{"Location":""}' }]);
  expect(stderr).toBe(
    "Backups aren't configured on the servers. Pass -from=DIRECTORY or -from=s3://BUCKET\n",
  );
});

test("restore: does not choose between the backups of several datacenters", async () => {
  const shared = { ...files, "b/dc2-20261222T110000Z-99-cccccccc.snap": body };
  const restore = (...flags: readonly string[]) =>
    runScripted({
      args: ["backup", "restore", "-from=b", ...flags],
      files: shared,
      responses: [{ status: 200, body: "" }],
    });
  for (const refused of [await restore(), await restore("-datacenter=dc3")]) {
    expect(refused).toMatchObject({ exitCode: 1, requests: [] });
    expect(refused.stderr).toContain("several datacenters (dc1, dc2)");
  }
  expect((await restore("-datacenter=dc1")).stdout).toBe(`Restored ${LOST}, index 51\n`);
});

test("restore: does not choose a backup of another datacenter than that of -datacenter", async () => {
  const args = ["backup", "restore", "-from=b", "-datacenter=dc2"];
  expect(await runScripted({ args, files, responses: [{ status: 200, body: "" }] })).toMatchObject({
    exitCode: 1,
    requests: [],
    stderr: expect.stringContaining("only backups of dc1"),
  });
});

test.each([[[]], [["-key="]]])(
  "restore %j: does not choose a backup for an agent of another datacenter",
  async (flags) => {
    const inDc2 = { status: 200, body: '["dc2","dc1"]' };
    expect(await run(["restore", "-from=b", ...flags], [inDc2, inDc2])).toMatchObject({
      exitCode: 1,
      requests: [{ request: "GET /v1/catalog/datacenters" }],
      stderr: expect.stringContaining("is a backup of dc1, but the agent is in dc2"),
    });
  },
);

test.each([
  ["y", [], 1],
  ["yes", [], 0],
  ["", ["-yes"], 0],
])(
  "restore: in a terminal, with the answer %j and the flags %j, exits with %d",
  async (stdin, flags, exitCode) => {
    const args = ["backup", "restore", "-from=b", ...flags, LOST];
    const restored = await runScripted({
      args,
      files,
      stdin,
      hasTerminal: true,
      responses: [inDc1, inDc1],
    });
    expect(restored.exitCode).toBe(exitCode);
    expect(restored.requests.some(({ request }) => request.startsWith("PUT"))).toBe(exitCode === 0);
    expect(/datacenter dc1, through the agent at http/.test(restored.stdout)).toBe(stdin !== "");
  },
);
