/** The commands that copy, compare or revert a prefix leave the state of rollouts alone. */
import { expect, test, vi } from "vitest";
import { isRolloutKey } from "../../model/index.ts";
import { History } from "../../server/history/index.ts";
import { parseRunKey } from "../../status/index.ts";
import { startSyncLab } from "./sync/testkit.ts";
// Before the simulated clock starts: loading takes real time.
import "./copy.ts";
import "./diff.ts";
import "./import.ts";
import "./restore.ts";

const STATE = { "a/.run/web/good": "{}", "a/.run/web/turn": "{}" };
const keys = { ...STATE, "a/mode": "1" };

test.for([
  ["a/.run/web/turn", true],
  ["a/b/.run/web/good", true],
  ["a/.run/web/goods", false],
  ["a.run/web/turn", false],
  ["a/.run/turn", false],
] as const)("servers and wrappers agree on whether %s is a rollout key", ([key, expected]) => {
  expect([isRolloutKey(key), parseRunKey(key) !== undefined]).toEqual([expected, expected]);
});

test("cp, diff and mv cover only the settings", async () => {
  await using lab = await startSyncLab({ keys });
  await lab.run("kv cp -recurse a/ b/");
  expect(await lab.run("kv diff a/ b/")).toEqual({ exitCode: 0, output: "" });

  await lab.run("kv mv -recurse a/ c/");
  expect(await lab.readKeys()).toEqual({ ...STATE, "b/mode": "1", "c/mode": "1" });
});

test("import skips the exported state, and reports that", async () => {
  await using lab = await startSyncLab({ keys });
  const exported = Buffer.from((await lab.run("kv export a/")).output);
  const { output } = await lab.run("kv import -prefix=b -", { readStdin: async () => exported });

  expect(output).toContain("Skipped rollout state: b/a/.run/web/turn\n");
  expect(await lab.readKeys()).toEqual({ ...keys, "b/a/mode": "1" });
});

test("the history has only the settings", async () => {
  await using lab = await startSyncLab({ keys });
  expect((await lab.run("history a/")).output.match(/a\/\S+/g)).toEqual(["a/mode"]);
});

test("an undo restores only the settings, even if the server has recorded the state", async () => {
  using _olderServer = vi.spyOn(History.prototype, "isExcluded").mockReturnValue(false);
  await using lab = await startSyncLab({ keys });
  await lab.call("DELETE", "kv/a/?recurse");
  await lab.call("PUT", "kv/a/.run/web/good", 2);

  expect(await lab.run("kv restore -recurse -yes a/")).toMatchObject({ exitCode: 0 });
  expect(await lab.readKeys()).toEqual({ "a/mode": "1", "a/.run/web/good": "2" });
});

test.for([
  ["PUT", "a/.run/web/turn?cas=0", 200],
  ["DELETE", "a/.run/web/turn?cas=5", 200],
  ["DELETE", "a/.run/web/turn?recurse", 403],
  ["PUT", "a/.run/web/other", 403],
] as const)("a read-only copy answers %s %s with %d", async ([method, path, status]) => {
  await using lab = await startSyncLab({ hcl: 'replicate { prefix = "a/" from = "dc2" }' });
  expect(await lab.platform.clock.until(lab.send(method, `kv/${path}`))).toMatchObject({ status });
});
