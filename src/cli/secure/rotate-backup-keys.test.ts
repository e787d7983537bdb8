/** `rollcall secure rotate-backup-keys` with the files of `secure init`. */
import { expect, test } from "vitest";
import { agePublicKeyOf } from "../../platform/index.ts";
import { initCluster, interruptWrite } from "./testkit.ts";
import {
  BACKUP_KEY_SETTINGS,
  OPERATOR_BACKUP_KEY,
  RECOVERY_BACKUP_KEY,
} from "../backup/backup-keys.ts";

const keysIn = (text: string): readonly string[] => text.match(/AGE-SECRET-KEY-1\w+/g) ?? [];

test.each([1, 2, 3])(
  "keeps every key that the servers may have used, if write %d fails",
  async (number) => {
    const { platform, secure, read } = await initCluster("10.0.0.1");
    await platform.disk.rename("secure/authority", "usb");

    const used: string[] = [];
    const rotate = async (): Promise<number> => {
      const { exitCode } = await secure("rotate-backup-keys", "-authority=usb");
      used.push(await read(`secure/${BACKUP_KEY_SETTINGS}`));
      return exitCode;
    };
    expect(await rotate()).toBe(0);
    interruptWrite(platform, number);
    expect([await rotate(), await rotate()]).toEqual([1, 0]);

    const own = keysIn(await read(`secure/${OPERATOR_BACKUP_KEY}`));
    const recovery = keysIn(await read("usb/backup-key.txt"));
    const publicKeys = await Promise.all(
      recovery.map((key) => agePublicKeyOf(platform.clock, key)),
    );
    expect(new Set(used).size).toBe(2);
    for (const settings of used) {
      expect(own).toContain(keysIn(settings)[0]);
      expect(publicKeys).toContain(/age1\w+/.exec(settings)?.[0]);
    }
  },
);

test.each([
  ["an unmounted directory", "usb", "doesn't contain a CA"],
  ["the folder of the other key", "secure/operator", "doesn't contain a CA"],
  [
    "a CA that is kept apart from the earlier keys",
    "secure/authority",
    "backup-key.txt is missing",
  ],
])("changes nothing if -authority is %s", async (_, path, message) => {
  const { platform, secure, read } = await initCluster("10.0.0.1");
  await platform.disk.rename(`secure/${RECOVERY_BACKUP_KEY}`, "offline.txt");
  const settings = await read(`secure/${BACKUP_KEY_SETTINGS}`);
  expect((await secure("rotate-backup-keys", `-authority=${path}`)).stderr).toContain(message);
  expect(await read(`secure/${BACKUP_KEY_SETTINGS}`)).toBe(settings);
});
