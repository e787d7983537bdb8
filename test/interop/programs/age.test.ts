/**
 * The `age` program opens a real server's backup, and its keys work in the server's settings.
 *
 * @module-tag age
 * @module-tag ci
 */
import { mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, test } from "vitest";
import {
  BACKUP_KEY_SETTINGS,
  createBackupKeyFiles,
  OPERATOR_BACKUP_KEY,
  RECOVERY_BACKUP_KEY,
} from "../../../src/cli/backup/backup-keys.ts";
import { simPlatform } from "../../../src/platform/sim/index.ts";
import { createDirectory, eventually, ROLLCALL, run, startCluster } from "../harness/index.ts";

test("age turns a backup into a snapshot with either key alone", async () => {
  const root = createDirectory();
  const path = (name: string) => join(root, name);
  for (const [name, text] of await createBackupKeyFiles(simPlatform({ seed: 1 }))) {
    mkdirSync(dirname(path(name)), { recursive: true });
    writeFileSync(path(name), text);
  }
  await run(["age-keygen", "-o", path("own.txt")]);
  const own = (await run(["age-keygen", "-y", path("own.txt")])).stdout.trim();

  const flags = [
    `-config-file=${path(BACKUP_KEY_SETTINGS)}`,
    `-hcl=backup { path = "${path("backups")}", public_keys = ["${own}"] }`,
  ];
  await using _cluster = await startCluster("s1", { flags });
  const find = async () => readdirSync(path("backups")).find((name) => name.endsWith(".snap.age"));
  const backup = path(`backups/${await eventually("a backup", find, Boolean)}`);

  for (const key of [OPERATOR_BACKUP_KEY, RECOVERY_BACKUP_KEY, "own.txt"]) {
    const snapshot = path(`${key}.snap`);
    const decrypted = await run(["age", "-d", "-i", path(key), "-o", snapshot, backup]);
    expect(decrypted).toMatchObject({ code: 0, stderr: "" });
    expect(await run([ROLLCALL, "snapshot", "inspect", snapshot])).toMatchObject({ code: 0 });
  }
  const verify = ["backup", "verify", `-from=${path("backups")}`, `-key-file=${path("own.txt")}`];
  expect(await run([ROLLCALL, ...verify])).toMatchObject({ code: 0, stderr: "" });
});
