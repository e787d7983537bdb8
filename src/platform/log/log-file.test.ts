import { expect, test } from "vitest";
import { simPlatform } from "../sim/index.ts";
import { openLogFile, type LogFile } from "./log-file.ts";

const SETTINGS = { path: "/log/a.txt", rotateBytes: 0, rotateDurationMs: 0, rotateMaxFiles: 0 };

async function setup() {
  const platform = simPlatform({ seed: 1 });
  await platform.disk.makeDirectory("/log");
  const { disk, clock } = platform;
  return {
    ...platform,
    open: (settings: Partial<typeof SETTINGS>) =>
      openLogFile({ ...SETTINGS, ...settings }, platform),
    /** Contents in the order of the names. */
    async contents(): Promise<string[]> {
      await clock.settle();
      const entries = (await disk.list("/log")) ?? [];
      return Promise.all(
        entries.map(async ({ name }) =>
          Buffer.from((await disk.read(`/log/${name}`)) ?? []).toString(),
        ),
      );
    },
    names: async () => ((await disk.list("/log")) ?? []).map(({ name }) => name),
  };
}
async function write(log: LogFile, ...records: readonly string[]): Promise<void> {
  for (const record of records) log.write(record);
}

test.each([
  ["/log/a.txt", ["a-1767225600000000000.txt", "a.txt"]],
  ["/log/a", ["a", "a-1767225600000000000.log"]],
  ["/log/", ["consul-1767225600000000000.log", "consul.log"]],
  ["/log/a.b.log", ["a.b-1767225600000000000.log", "a.b.log"]],
])("log_file %s has the files %j after a rotation", async (path, expected) => {
  const { open, names, clock } = await setup();
  await using log = await open({ path, rotateBytes: 1 });
  await write(log, "1", "2");
  await clock.settle();
  expect(await names()).toEqual(expected);
});

test("appends after a restart, a truncation and a removal of the file", async () => {
  const { open, contents, disk } = await setup();
  await disk.replace("/log/a.txt", Buffer.from("earlier\n"));
  await using log = await open({});
  await write(log, "1");
  expect(await contents()).toEqual(["earlier\n1\n"]);
  await (await disk.open("/log/a.txt")).truncate(0);
  await write(log, "2");
  expect(await contents()).toEqual(["2\n"]);
  await disk.remove("/log/a.txt");
  await write(log, "3");
  expect(await contents()).toEqual(["3\n"]);
});

test("a restart does not reset the age of the file since its rotation", async () => {
  const { open, contents, disk, clock } = await setup();
  await disk.replace(`/log/a-${clock.wallMs() - 1000}000000.txt`, Buffer.from("1\n"));
  await disk.replace("/log/a.txt", Buffer.from("2\n"));
  await using log = await open({ rotateDurationMs: 1000 });
  await write(log, "3");
  expect(await contents()).toEqual(["1\n", "2\n", "3\n"]);
});

test("log_rotate_bytes: starts a new file after this size", async () => {
  const { open, contents } = await setup();
  await using log = await open({ rotateBytes: 8 });
  await write(log, "1234", "567", "89", "0");
  expect(await contents()).toEqual(["1234\n567\n", "89\n0\n"]);
});

test("log_rotate_duration: starts a new file for the first record after this time", async () => {
  const { open, contents, clock } = await setup();
  await using log = await open({ rotateDurationMs: 1000 });
  await write(log, "a");
  await clock.run(999);
  await write(log, "b");
  await clock.run(5000);
  expect(await contents()).toEqual(["a\nb\n"]);
  await write(log, "c");
  expect(await contents()).toEqual(["a\nb\n", "c\n"]);
});

test.each([
  [0, ["1\n", "2\n", "3\n", "4\n"]],
  [1, ["3\n", "4\n"]],
  [2, ["2\n", "3\n", "4\n"]],
  [-1, ["4\n"]],
])("log_rotate_max_files %d limits the old files", async (rotateMaxFiles, expected) => {
  const { open, contents, disk } = await setup();
  await using log = await open({ rotateBytes: 1, rotateMaxFiles });
  await write(log, "1", "2", "3", "4");
  expect(await contents()).toEqual(expected);
  await disk.replace("/log/a-notes.txt", Buffer.from("mine"));
  await write(log, "5");
  expect(await contents()).toContain("mine");
});

test("fails at the start if the directory does not exist", async () => {
  const { open } = await setup();
  await expect(open({ path: "/none/a.log" })).rejects.toThrow(
    "open /none/a.log: no such file or directory",
  );
});

test("limits the queue for a slow disk, and writes the queue before closing", async () => {
  const { open, contents } = await setup();
  const log = await open({});
  for (let i = 0; i < 30_000; i++) log.write(String(i));
  await log[Symbol.asyncDispose]();
  const [text = ""] = await contents();
  expect(text.startsWith("0\n1\n")).toBe(true);
  expect(text.split("\n").length).toBeLessThan(12_000);
});

test.each([
  ["windows", "logs\\consul.log"],
  ["darwin", "logs\\"],
])("on %s, a log_file that ends with a backslash writes to %s", async (os, expected) => {
  const { open, names, host } = await setup();
  host.os = os;
  await using _log = await open({ path: "/log/logs\\" });
  expect(await names()).toEqual([expected]);
});
