import { expect, test } from "vitest";
import { SavedFile } from "./saved-file.ts";
import { simPlatform } from "./sim/index.ts";

/** Returns a file that has the content "old", on a disk that is now full. */
async function setUp() {
  const platform = simPlatform({ seed: 1 });
  const { clock, disk } = platform;
  const problems: (string | undefined)[] = [];
  const file = new SavedFile(platform, "/state/file", (problem) => problems.push(problem));
  const save = (text: string, isMinor = false) =>
    clock.until(file.save(() => Buffer.from(text), { isMinor }));
  const read = () => clock.until(file.read()).then((it) => it && Buffer.from(it).toString());

  await save("old");
  disk.capacityBytes = 0;
  return { clock, disk, file, problems, save, read };
}

test("discards the outdated file after a failed save, and retries until there is space", async () => {
  const { clock, disk, problems, save, read } = await setUp();
  await save("new");
  await clock.run(60_000);
  expect([await read(), problems]).toEqual([undefined, [expect.stringContaining("no space")]]);

  disk.capacityBytes = Infinity;
  await clock.run(5000);
  expect([await read(), problems.slice(1)]).toEqual(["new", [undefined]]);
});

test("empties an outdated file that it can't remove", async () => {
  const { disk, save, read } = await setUp();
  disk.remove = () => Promise.reject(new Error("permission denied"));
  await save("new");
  expect([await read(), disk.paths()]).toEqual([undefined, ["/state", "/state/file"]]);
});

test("keeps the file while it lacks only minor changes", async () => {
  const { file, save, read } = await setUp();
  await save("minor", true);
  expect(await read()).toBe("old");

  void file.save(() => Buffer.from("major"));
  await save("minor again", true);
  expect(await read()).toBeUndefined();
});

test("tries once more when it is disposed", async () => {
  const { clock, disk, file, save, read } = await setUp();
  await save("new");
  disk.capacityBytes = Infinity;
  await clock.until(file[Symbol.asyncDispose]());
  expect(await read()).toBe("new");
});
