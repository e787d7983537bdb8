import { execFileSync } from "node:child_process";
import { constants } from "node:fs";
import {
  chmod,
  copyFile,
  mkdtemp,
  readdir,
  readFile,
  readlink,
  realpath,
  rm,
  stat,
  symlink,
  writeFile,
} from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { nodeDisk } from "./disk.ts";

let directory: string;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), "rollcall-disk-"));
});
afterEach(() => rm(directory, { recursive: true, force: true }));

const modeOf = async (path: string): Promise<number> => (await stat(path)).mode & 0o777;

test.skipIf(process.platform === "win32")(
  "reads a pipe that was opened only for reading",
  async () => {
    const path = join(directory, "pipe");
    execFileSync("mkfifo", [path]);
    const writing = writeFile(path, "abcde");
    await using pipe = await nodeDisk.open(path, { isReadOnly: true });
    const read = async (offset: number) => Buffer.from(await pipe.read(offset, 3)).toString();
    expect([await read(0), await read(3), await read(5)]).toEqual(["abc", "de", ""]);
    await writing;
  },
);

test("the default mode is private, even if the replaced file had another one", async () => {
  const path = join(directory, "file");
  await writeFile(path, "x", { mode: 0o666 });
  await chmod(path, 0o666);
  await nodeDisk.replace(path, Buffer.from("x"));
  expect(await modeOf(path)).toBe(0o600);
  await nodeDisk.replace(path, Buffer.from("x"), { mode: 0o644 });
  expect(await modeOf(path)).toBe(0o644);
});

test.runIf(process.platform === "linux")("deviceOf tells file systems apart", async () => {
  const [proc, self, dev] = await Promise.all(
    ["/proc", "/proc/self", "/dev"].map((path) => nodeDisk.deviceOf(path)),
  );
  expect([proc === self, proc === dev]).toEqual([true, false]);
});

test("identityOf follows a file that moves, and tells it from a copy", async () => {
  const [first, moved] = [join(directory, "first"), join(directory, "moved")];
  await writeFile(first, "");
  const identity = await nodeDisk.identityOf(first);
  await nodeDisk.rename(first, moved);
  expect(await nodeDisk.identityOf(first)).toBeUndefined();

  await copyFile(moved, first);
  await chmod(moved, 0o400);
  expect(await nodeDisk.identityOf(moved)).toBe(identity);
  expect([identity, undefined]).not.toContain(await nodeDisk.identityOf(first));
});

test("isOpenToOthers tells whether a directory is private", async () => {
  const path = join(directory, "inner");
  await nodeDisk.makeDirectory(path, { mode: 0o700 });
  const found: boolean[] = [];
  for (const mode of [0o700, 0o750, 0o751, 0o704]) {
    await chmod(path, mode);
    found.push(await nodeDisk.isOpenToOthers(path));
  }
  expect(found).toEqual([false, false, true, true]);
  await expect(nodeDisk.isOpenToOthers(join(directory, "missing"))).rejects.toThrow("no such file");
});

test("a failed replacement leaves no temporary file", async () => {
  const path = join(directory, "taken");
  await nodeDisk.makeDirectory(path);
  await expect(nodeDisk.replace(path, Buffer.from("x"))).rejects.toThrow("is a directory");
  expect(await readdir(directory)).toEqual(["taken"]);
});

test('list follows symbolic links, and a broken one is "other"', async () => {
  await nodeDisk.makeDirectory(join(directory, "dir"));
  await nodeDisk.replace(join(directory, "file"), Buffer.from("x"));
  await symlink("dir", join(directory, "to-dir"));
  await symlink("file", join(directory, "to-file"));
  await symlink("nowhere", join(directory, "to-nowhere"));
  expect(await nodeDisk.list(directory)).toEqual([
    { name: "dir", kind: "directory" },
    { name: "file", kind: "file" },
    { name: "to-dir", kind: "directory" },
    { name: "to-file", kind: "file" },
    { name: "to-nowhere", kind: "other" },
  ]);
});

test("large reads and writes are complete", async () => {
  await using file = await nodeDisk.open(join(directory, "log"));
  const bytes = Buffer.alloc(5_000_000, "0123456789");
  await file.write(3, bytes);
  await file.sync();
  expect(Buffer.from(await file.read(3, bytes.length)).equals(bytes)).toBe(true);
});

test.runIf(process.platform === "linux")("opens a log with durable writes on Linux", async () => {
  const path = join(await realpath(directory), "log");
  await using _file = await nodeDisk.open(path, { syncsEachWrite: true });
  const flags: number[] = [];
  for (const fd of await readdir("/proc/self/fd")) {
    if ((await readlink(`/proc/self/fd/${fd}`).catch(() => "")) !== path) continue;
    const info = await readFile(`/proc/self/fdinfo/${fd}`, "latin1");
    flags.push(Number.parseInt(/^flags:\s*(\d+)/m.exec(info)?.[1] ?? "", 8) & constants.O_DSYNC);
  }
  expect(flags).toEqual([constants.O_DSYNC]);
});
