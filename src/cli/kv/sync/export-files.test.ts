/** `rollcall kv export -dir` against an agent in virtual time. */
import { expect, test, vi } from "vitest";
import { ANONYMOUS_ACCESSOR_ID } from "../../../model/index.ts";
import { ACLS, startSyncLab } from "./testkit.ts";

test("writes files whose sync changes nothing", async () => {
  const ignored = { "app/": "", "app/d/": "", "app/.git/config": "1", "apple/a": "1" };
  const keys = { ...ignored, "app/a/b": "\xff\0", "app/a/B": "", "app/a..b": "1" };
  await using lab = await startSyncLab({ keys, files: { ".gitignore": "" } });
  expect(await lab.run("kv export -dir=/repo app")).toEqual({
    exitCode: 0,
    output: "Success! Exported 3 keys to: /repo\nSkipped 1 key starting with a dot.\n",
  });
  expect(await lab.platform.disk.read("/repo/a/b")).toEqual(Uint8Array.of(0xff, 0));
  expect(await lab.run("kv sync -dry-run -prune /repo app")).toEqual({
    exitCode: 0,
    output:
      "0 to create, 0 to change, 0 to delete, 3 unchanged.\nSkipping 1 file or folder starting with a dot.\n",
  });
});

test.each([
  ["linux", ["app/../evil"], "app/../evil is not a valid path"],
  ["linux", ["app/x//y"], "app/x//y is not a valid path"],
  ["linux", ["app/x/"], "app/x/ is not a valid path"],
  ["linux", ["app/x\0"], String.raw`app/x\u0000 is not a valid path`],
  ["linux", [`app/${"x".repeat(256)}`], "x is not a valid path"],
  ["linux", ["app/x", "app/x/y/z"], "app/x and app/x/y/z map to the same path"],
  ["darwin", ["app/X", "app/x"], "app/X and app/x map to the same path"],
  ["darwin", ["app/X/a", "app/x/b"], "app/X/a and app/x/b map to the same path"],
  ["windows", [String.raw`app/x\..\..\evil`], "evil is not a valid path"],
  ["windows", ["app/nul.txt"], "app/nul.txt is not a valid path"],
  ["windows", ["app/GIT~1/config"], "app/GIT~1/config is not a valid path"],
])("on %s, names the keys %j and writes nothing", async (os, names, text) => {
  const keys = Object.fromEntries(["app/a", ...names].map((name) => [name, "1"]));
  await using lab = await startSyncLab({ keys });
  Object.defineProperty(lab.platform.host, "os", { value: os });
  const { exitCode, output } = await lab.run("kv export -dir=/new app");
  expect([exitCode, output]).toEqual([1, expect.stringContaining(text)]);
  expect(await lab.platform.disk.list("/new")).toBeUndefined();
});

test.each([
  ["-dir=/repo app", "Error! /repo is not empty"],
  ["-dir= app", "-dir requires a directory name"],
  ["-dir=/new ap", `your token can't see any keys under "ap/"`],
])("refuses %s", async (args, text) => {
  await using lab = await startSyncLab({ keys: { "app/a": "1" }, files: { b: "" } });
  const { exitCode, output } = await lab.run(`kv export ${args}`);
  expect([exitCode, output]).toEqual([1, expect.stringContaining(text)]);
});

test("says that the export is incomplete if the disk is full", async () => {
  await using lab = await startSyncLab({ keys: { "app/a": "1", "app/b": "2" } });
  lab.platform.disk.capacityBytes = 1;
  expect((await lab.run("kv export -dir=/new app")).output).toMatch(/is incomplete.*no space/);
});

const PARTLY_PUBLIC = { "app/public": "1", "app/secret": "2" };
const READ_PUBLIC = 'key "app/public" { policy = "read" }';

test("refuses the anonymous token, which does not learn of hidden keys", async () => {
  await using lab = await startSyncLab({ keys: PARTLY_PUBLIC, hcl: ACLS });
  await lab.call("PUT", "acl/policy", { Name: "public", Rules: READ_PUBLIC });
  await lab.call("PUT", `acl/token/${ANONYMOUS_ACCESSOR_ID}`, { Policies: [{ Name: "public" }] });
  for (const flags of ["-dir=/new", "-dir=/new -token=anonymous"]) {
    const { exitCode, output } = await lab.run(`kv export ${flags} app`);
    expect([exitCode, output]).toEqual([1, expect.stringContaining("Pass a token")]);
  }

  const token = await lab.createToken('key_prefix "app/" { policy = "read" }');
  expect((await lab.run(`kv export -dir=/new -token=${token} app`)).output).toContain("2 keys");
});

test.each([
  [["global-management"], 0],
  [["global-management", "hide"], 1],
])("if the anonymous token has the policies %j, exits with %i", async (names, exitCode) => {
  await using lab = await startSyncLab({ keys: PARTLY_PUBLIC, hcl: ACLS });
  await lab.call("PUT", "acl/policy", {
    Name: "hide",
    Rules: 'key "app/secret" { policy = "deny" }',
  });
  const Policies = names.map((Name) => ({ Name }));
  await lab.call("PUT", `acl/token/${ANONYMOUS_ACCESSOR_ID}`, { Policies });
  expect(await lab.run("kv export -dir=/new app")).toMatchObject({ exitCode });
});

test("writes files that only their owner can read", async () => {
  await using lab = await startSyncLab({ keys: { "app/password": "hunter2" } });
  const append = vi.spyOn(lab.platform.disk, "append");
  await lab.run("kv export -dir=/repo app");
  expect(append.mock.calls).toEqual([["/repo/password", expect.anything(), { mode: 0o600 }]]);
});
