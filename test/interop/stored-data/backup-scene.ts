/** An encrypted backup, with the files of both its keys. */
import { mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import {
  BACKUP_KEY_SETTINGS,
  createBackupKeyFiles,
  OPERATOR_BACKUP_KEY,
  RECOVERY_BACKUP_KEY,
} from "../../../src/cli/backup/backup-keys.ts";
import { simPlatform } from "../../../src/platform/sim/index.ts";
import { eventually } from "../harness/index.ts";
import { HOSTS, type Recording } from "./recording.ts";

const [SERVER] = HOSTS;

export async function recordEncryptedBackup(recording: Recording): Promise<void> {
  for (const [name, text] of await createBackupKeyFiles(simPlatform({ seed: 1 }))) {
    mkdirSync(dirname(recording.path(name)), { recursive: true });
    writeFileSync(recording.path(name), text);
  }
  const start = (...flags: readonly string[]) =>
    recording.startAgent("s1", SERVER, "-server", "-bootstrap", ...flags);
  const backups = recording.path("backups");

  const first = start();
  await recording.waitFor(SERVER, "PUT kv/ready");
  await recording.send(SERVER, "PUT kv/password", "winter");
  await first.kill("SIGTERM");
  const keys = `-config-file=${recording.path(BACKUP_KEY_SETTINGS)}`;
  const second = start(keys, `-hcl=backup { path = "${backups}" }`);
  const isComplete = (names: readonly string[]) => names.some((name) => name.endsWith(".age"));
  await eventually("a backup", async () => readdirSync(backups), isComplete);
  await recording.waitFor(SERVER, "DELETE kv/?recurse");
  await second.kill("SIGTERM");

  await recording.freeze();
  start(keys);
  await recording.request(SERVER, "PUT kv/later");
  const using = (key: string) => [`-from=${backups}`, `-key-file=${recording.path(key)}`];
  await recording.command(["backup", "verify", ...using(RECOVERY_BACKUP_KEY)], { keep: /2 keys/ });
  const agent = `-http-addr=${SERVER}:8500`;
  await recording.command(["backup", "restore", "-yes", agent, ...using(OPERATOR_BACKUP_KEY)]);
  await recording.request(SERVER, "GET kv/?recurse&consistent");
}
