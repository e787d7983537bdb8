/** `rollcall snapshot`: requests, output, and errors for invalid files. */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { runScripted } from "../testkit.ts";

const BACKUP = readFileSync(new URL("../../server/snapshot/testdata/backup.snap", import.meta.url));
const body = BACKUP.toString("latin1");

test("save: verifies the snapshot before writing the file", async () => {
  const args = ["snapshot", "save", "-stale", "-datacenter=dc2", "new.snap"];
  const saved = await runScripted({ args, responses: [{ status: 200, body }] });
  expect(saved).toMatchObject({
    exitCode: 0,
    stdout: "Saved and verified snapshot to index 51\n",
    stderr: "",
    requests: [{ request: "GET /v1/snapshot?dc=dc2&stale=" }],
  });
  const half = await runScripted({ args, responses: [{ status: 200, body: body.slice(0, 20) }] });
  expect(half).toMatchObject({ exitCode: 1, stdout: "" });
  expect(half.stderr).toMatch(/^Error verifying snapshot file: failed to read snapshot file: /);
});

test("save: keeps the previous file if the new snapshot is damaged, and leaves no other file", async () => {
  const { exitCode, disk } = await runScripted({
    args: ["snapshot", "save", "d/a.snap"],
    files: { "d/a.snap": "previous" },
    responses: [{ status: 200, body: body.slice(0, -20) }],
  });
  expect(exitCode).toBe(1);
  expect(await disk.list("d")).toEqual([{ name: "a.snap", kind: "file" }]);
  expect(Buffer.from(disk.peek("d/a.snap")).toString()).toBe("previous");
});

test.each(["inspect", "decode"])("%s: prints nothing of a truncated file", async (command) => {
  const files = { "a.snap": body.slice(0, -20) };
  const { stdout, stderr } = await runScripted({ args: ["snapshot", command, "a.snap"], files });
  expect(stdout).toBe("");
  expect(stderr).toMatch(/^Error reading snapshot: .*unexpected EOF/);
});

test("restore: sends the file unchanged", async () => {
  const restored = await runScripted({
    args: ["snapshot", "restore", "backup.snap"],
    files: { "backup.snap": body },
    responses: [{ status: 200, body: "" }],
  });
  expect(restored).toMatchObject({
    exitCode: 0,
    stdout: "Restored snapshot\n",
    requests: [{ request: "PUT /v1/snapshot", body }],
    headers: [{ "transfer-encoding": "chunked" }],
  });
});

test("restore: fails at a redirect, whose target would only be read", async () => {
  const { exitCode, stderr } = await runScripted({
    args: ["snapshot", "restore", "backup.snap"],
    files: { "backup.snap": body },
    responses: [
      { status: 301, location: "/consul/v1/snapshot", body: "" },
      { status: 200, body },
    ],
  });
  expect(exitCode).toBe(1);
  expect(stderr).toMatch(/^Error restoring snapshot: Unexpected response code: 301/);
});

test("inspect: prints the metadata", async () => {
  const files = { "backup.snap": body };
  const { stdout } = await runScripted({ args: ["snapshot", "inspect", "backup.snap"], files });
  expect(stdout).toMatch(
    /^ ID +2-51-1795438476000\n Size +17767\n Index +51\n Term +2\n Version +1\n\n Type +Count +Size\n/,
  );
  // As in Consul, the total includes the header of the state.
  expect(stdout).toMatch(/\n Total +17\.4KB\n$/);
});

test("inspect: prints the space that keys use", async () => {
  const files = { "backup.snap": body };
  const flags = ["-format=json", "-kvdetails", "-kvdepth=1"];
  const args = ["snapshot", "inspect", ...flags, "backup.snap"];
  const { stdout } = await runScripted({ args, files });
  const { Stats, StatsKV, TotalSizeKV } = JSON.parse(stdout) as {
    readonly Stats: readonly { readonly Name: string; readonly Sum: number }[];
    readonly StatsKV: readonly { readonly Name: string; readonly Sum: number }[];
    readonly TotalSizeKV: number;
  };
  expect(Stats.find(({ Name }) => Name === "KVS")?.Sum).toBe(TotalSizeKV);
  expect(StatsKV.reduce((sum, { Sum }) => sum + Sum, 0)).toBe(TotalSizeKV);
  expect(StatsKV.every(({ Name }) => !Name.includes("/"))).toBe(true);
});

test("decode: prints each record as a line of JSON", async () => {
  const args = ["snapshot", "decode", "backup.snap"];
  const { stdout } = await runScripted({ args, files: { "backup.snap": body } });
  const records = stdout
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line) as { readonly Type: string; readonly Data: object });
  expect(records[0]).toMatchObject({ Type: "SnapshotHeader", Data: { Index: 51 } });
  expect(records).toContainEqual({
    Type: "Register",
    Data: expect.objectContaining({ Service: expect.objectContaining({ Service: "consul" }) }),
  });
});

test("save: adds the version of the leader and the datacenter to the name", async () => {
  const health = { Servers: [{ Version: "1.8.7", Leader: true }] };
  const self = { Config: { Datacenter: "dc1", NodeName: "n" } };
  const { disk, exitCode } = await runScripted({
    args: ["snapshot", "save", "-append-filename=version,dc", "a.b/new.snap"],
    files: { "a.b/x": "" },
    responses: [
      { status: 200, body: JSON.stringify(health) },
      { status: 200, body: JSON.stringify(self) },
      { status: 200, body },
    ],
  });
  expect(exitCode).toBe(0);
  expect(await disk.read("a.b/new-1.8.7-dc1.snap")).toBeDefined();
});

const NOT_FOUND = "open x: no such file or directory";
test.each([
  [["save"], "Missing FILE argument"],
  [["restore"], "Missing FILE argument"],
  [["inspect"], "Missing FILE argument"],
  [["save", "a", "b"], "Too many arguments (expected 1, got 2)"],
  [
    ["save", "x"],
    "Error saving snapshot: Unexpected response code: 500 (no response was scripted)",
  ],
  [["restore", "x"], `Error opening snapshot file: ${NOT_FOUND}`],
  [["inspect", "x"], `Error opening snapshot file: ${NOT_FOUND}`],
])("snapshot %j: %s", async (args, stderr) => {
  expect(await runScripted({ args: ["snapshot", ...args] })).toMatchObject({
    exitCode: 1,
    stdout: "",
    stderr: `${stderr}\n`,
  });
});
