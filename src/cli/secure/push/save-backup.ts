/** Saves the backup that precedes an upgrade. It is the only way back after the last server. */
import { requestOf } from "../../../api/index.ts";
import { replaceWithSlices } from "../../../platform/index.ts";
import { BackupCipher, backupName, serverTag } from "../../../server/backup/index.ts";
import { Failure, prefixErrors } from "../../base/command.ts";
import { verifySnapshot } from "../../snapshot/snapshot-file.ts";
import type { Push } from "./read-machines.ts";
import type { ServerGroup } from "./server-group.ts";

/**
 * Writes a backup to `backups` in the directory, encrypted like those of the servers.
 *
 * @throws {Failure} unless the file is complete and verified
 */
export async function saveBackup({ context, directory }: Push, group: ServerGroup): Promise<void> {
  const { platform, stdout } = context;
  const { datacenter } = group;
  const setting = (key: string): string =>
    directory.directories.find(({ name }) => name === "server")?.setting(`backup.${key}`) ?? "";
  const cipher = new BackupCipher(platform, {
    secretKey: setting("secret_key"),
    publicKeys: JSON.parse(setting("public_keys") || "[]") as string[],
    shouldEncrypt: true,
  });

  const { leader, answering, hasLeader } = await group.observe();
  const source = leader || answering[0];
  if (source === undefined) {
    if (context.flags.bool("force")) {
      return stdout(`Upgrading ${datacenter} without a backup, because no server answers.\n`);
    }
    throw new Failure(
      `An upgrade starts with a backup, but no server of ${datacenter} answers. To upgrade stopped servers without one, copy their data directories and pass -force.`,
    );
  }
  const folder = `${directory.root}/backups`;
  const unfinished = `${folder}/.unfinished`;
  const save = async (): Promise<string> => {
    const request = requestOf("GET /v1/snapshot", { query: { stale: !hasLeader } });
    const archive = await group.apiOf(source).stream(request);
    await platform.disk.makeDirectory(folder);
    let index = 0;
    await replaceWithSlices(platform, unfinished, cipher.encrypt(archive), async (written) => {
      index = (await verifySnapshot(platform.clock, cipher.decrypt(written))).Index;
    });
    const { Config } = await group.apiOf(source).call("GET /v1/agent/self");
    const [wallMs, server] = [platform.clock.wallMs(), serverTag(Config.NodeID)];
    const name = backupName({
      datacenter,
      wallMs,
      index,
      server,
      isEncrypted: cipher.isEncrypting,
    });
    await platform.disk.rename(unfinished, `${folder}/${name.text}`, { isDurable: true });
    return `${folder}/${name.text}`;
  };
  stdout(`Saved ${await prefixErrors(`Error saving a backup of ${datacenter}`, save())}.\n`);
}
