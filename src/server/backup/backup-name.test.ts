/** The schedule and the selection of backups, from their names. */
import { expect, test } from "vitest";
import {
  backupName,
  expiredBackups,
  mostCompleteBackup,
  newestBackup,
  parseBackupName,
  untilNextMs,
} from "./backup-name.ts";

const HOUR_MS = 3_600_000;
/** 2026-12-22T12:00:00Z */
const NOON = 1_797_940_800_000;
const [A, B] = ["aaaaaaaa", "bbbbbbbb"];
/** @param hour since noon */
const made = (server: string, hour: number, index: number) =>
  backupName({
    datacenter: "eu-1",
    wallMs: NOON + hour * HOUR_MS + 321,
    index,
    server,
    isEncrypted: false,
  });

test("a name contains everything that is known about a backup", () => {
  const name = made(A, 0, 12_345);
  expect(name.text).toBe("eu-1-20261222T120000Z-12345-aaaaaaaa.snap");
  expect(parseBackupName(name.text)).toEqual(name);
  const others = [
    "backup.snap",
    `${name.text}.123-1.tmp`,
    "dc1-20261322T120000Z-1-aaaaaaaa.snap",
    `../${name.text}`,
  ];
  expect(others.map(parseBackupName)).toEqual(others.map(() => undefined));
});

test.each([
  ["without a backup", undefined, 0],
  ["after a backup 20 minutes ago", -1 / 3, (HOUR_MS * 2) / 3],
  ["after a backup two hours ago", -2, 0],
  ["after the clock was set back by a day", 24, HOUR_MS],
])("%s, the next backup is due in time", (_, hour, expectedMs) => {
  const newest = hour === undefined ? undefined : made(A, hour, 1);
  const ms = untilNextMs(newest, { wallMs: NOON, intervalMs: HOUR_MS });
  expect(Math.round(ms)).toBe(expectedMs);
});

test("a server deletes only its own backups, the oldest first", () => {
  const all = [made(A, 1, 10), made(B, 0, 5), made(A, 3, 30), made(A, 2, 20), made(B, 4, 40)];
  const expired = (retain: number) =>
    expiredBackups(all, {
      server: A,
      isEncrypting: false,
      retain,
      intervalMs: HOUR_MS,
      wallMs: NOON + 3 * HOUR_MS,
    }).map(({ index }) => index);
  expect([expired(1), expired(2), expired(3), expired(0)]).toEqual([[20, 10], [10], [], []]);
});

test("a restore prefers the lost state to the empty state of new servers", () => {
  const all = [made(A, 0, 900), made(A, 1, 1000), made(B, 5, 12)];
  expect(newestBackup(all)?.index).toBe(12);
  expect(mostCompleteBackup(all)?.index).toBe(1000);
});
