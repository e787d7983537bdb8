/** Symbolic links in the directory of `kv sync`. Only the real disk has them. */
import { mkdir, mkdtemp, realpath, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { nodeDisk } from "../../../platform/node/disk.ts";
import { simPlatform } from "../../../platform/sim/index.ts";
import { readFiles } from "./read-files.ts";

let home: string;
beforeEach(async () => {
  home = await realpath(await mkdtemp(join(tmpdir(), "rollcall-sync-")));
  for (const path of ["repo/config/.git", "repo/config/shop", "repo/config-2", "secrets/keys"]) {
    await mkdir(join(home, path), { recursive: true });
    await writeFile(join(home, path, "file"), path);
  }
});
afterEach(() => rm(home, { recursive: true }));

/** Reads a directory with `repo` as the working directory. */
async function read(directory: string): Promise<Record<string, string>> {
  const platform = simPlatform({ seed: 1 });
  vi.spyOn(platform.host, "workingDirectory").mockReturnValue(join(home, "repo"));
  const { files } = await readFiles({ ...platform, disk: nodeDisk }, directory);
  return Object.fromEntries([...files].map(([name, bytes]) => [name, bytes.toString()]));
}

test("follows a link to a file of the directory", async () => {
  await symlink("shop/file", join(home, "repo/config/link"));
  const content = "repo/config/shop";
  expect(await read("./config/")).toEqual({ link: content, "shop/file": content });
});

test.each([
  ["../../secrets/keys/file", "points outside the directory"],
  ["../../secrets", "points outside the directory"],
  ["../config-2/file", "points outside the directory"],
  [".git/file", "points to a name that begins with a dot"],
  [".", "points to a directory"],
  ["nowhere", "is a broken link"],
])("refuses a link to %s", async (target, text) => {
  await symlink(target, join(home, "repo/config/link"));
  await expect(read("config")).rejects.toThrow(`config/link ${text}`);
});

test.each(["link", "link/", "link/keys", "../link"])(
  "refuses the directory %s, whose path has a link",
  async (directory) => {
    await symlink("../secrets", join(home, "repo/link"));
    await symlink("secrets", join(home, "link"));
    await expect(read(directory)).rejects.toThrow("resolves through a symbolic link");
  },
);

test("accepts a link in the parents of a directory elsewhere, as /tmp is on macOS", async () => {
  await symlink("secrets", join(home, "link"));
  expect(await read(join(home, "link/keys"))).toEqual({ file: "secrets/keys" });
});
