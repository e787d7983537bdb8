/**
 * Scheduled backups in virtual time, in a directory and in a stand-in of S3.
 *
 * @module-tag ci
 */
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { isDeepStrictEqual } from "node:util";
import { expect, test, vi } from "vitest";
import { agePublicKeyOf, createAgeSecretKey, noLogger } from "../../platform/index.ts";
import { yieldToEventLoop } from "../../platform/node/event-loop.ts";
import { simPlatform, type SimPlatform } from "../../platform/sim/index.ts";
import { BackupSchedule, type BackupScheduleOptions } from "./backup-schedule.ts";
import { decryptBackup } from "./decrypt-backup.ts";
import { scanBackup } from "./scan-backup.ts";
import { archiveOf, BUCKET, s3Error, standInForS3, type Fault } from "./testkit.ts";

const MINUTE_MS = 60_000;
const DIRECTORY = "/backups";
const [A, B] = ["aaaaaaaa-1", "bbbbbbbb-2"];

/**
 * Archives are compressed in a thread, outside of virtual time: waits for it without letting
 * virtual time pass.
 */
async function eventually(
  { clock }: SimPlatform,
  read: () => unknown,
  expected: unknown,
): Promise<void> {
  for (let turns = 0; turns < 20_000; turns += 1) {
    if (isDeepStrictEqual(await read(), expected)) return;
    await clock.run(0.1);
    await yieldToEventLoop();
  }
  expect(await read()).toEqual(expected);
}

function scheduleOn(platform: SimPlatform, options: Partial<BackupScheduleOptions> = {}) {
  let index = 100;
  return new BackupSchedule({
    platform,
    logger: noLogger,
    datacenter: "dc1",
    location: DIRECTORY,
    isBucketUnused: false,
    secretKey: "",
    publicKeys: [],
    shouldEncrypt: true,
    intervalMs: 60 * MINUTE_MS,
    retain: 2,
    dataDir: "/data",
    ownId: A,
    serverIds: () => [A, B],
    restoredIndex: () => 0,
    appliedIndex: () => 1000,
    capture: () => {
      index += 1;
      return { index, archive: archiveOf(index) };
    },
    ...options,
  });
}

const filesOn = async ({ disk }: SimPlatform): Promise<readonly string[]> =>
  ((await disk.list(DIRECTORY)) ?? []).map(({ name }) => name.replace(/^dc1-\d+T\d+Z-/, ""));

test("the first round of each term ends only when its backup exists", async () => {
  const platform = simPlatform({ seed: 1 });
  const schedule = scheduleOn(platform);
  for (const _term of [1, 2]) {
    const { firstRound } = schedule;
    using _leading = schedule.start();
    expect(firstRound.aborted).toBe(false);
    await eventually(platform, () => firstRound.aborted, true);
    expect(schedule.status.Healthy).toBe(true);
  }
});

test("a restart and a new leader continue the schedule", async () => {
  const platform = simPlatform({ seed: 1 });
  const first = scheduleOn(platform);
  {
    using _leading = first.start();
    await eventually(platform, () => first.status.Index, 101);
    await platform.clock.run(30 * MINUTE_MS);
  }
  expect(first.status).toMatchObject({ Healthy: true, LastError: "" });
  const second = scheduleOn(platform, { ownId: B });
  using _leading = second.start();
  await eventually(platform, () => second.status.Index, 101);
  await platform.clock.run(20 * MINUTE_MS);
  expect(second.status).toMatchObject({ Healthy: true, Index: 101 });
  expect(await filesOn(platform)).toEqual(["101-aaaaaaaa.snap"]);
  await platform.clock.run(11 * MINUTE_MS);
  const both = ["101-aaaaaaaa.snap", "101-bbbbbbbb.snap"];
  await eventually(platform, () => filesOn(platform), both);
});

test("a server that has lost its data but kept its ID does not count its backup of that data", async () => {
  const platform = simPlatform({ seed: 1 });
  const lost = scheduleOn(platform);
  {
    using _leading = lost.start();
    await eventually(platform, () => lost.status.Index, 101);
  }
  const capture = () => ({ index: 51, archive: archiveOf(51) });
  const restored = scheduleOn(platform, {
    restoredIndex: () => 50,
    appliedIndex: () => 51,
    capture,
  });
  using _leading = restored.start();
  await eventually(platform, () => restored.status.Index, 51);
});

test("servers keep the backups of others, and delete their own old ones and partial files", async () => {
  const platform = simPlatform({ seed: 1 });
  await platform.disk.makeDirectory(DIRECTORY);
  const others = ["dc1-20010101T000000Z-7-cccccccc.snap", "notes.txt"];
  const partial = "dc1-20010101T000000Z-7-aaaaaaaa.snap.12-1.tmp";
  for (const name of [...others, partial]) {
    await platform.disk.replace(`${DIRECTORY}/${name}`, Buffer.from("x"));
  }
  const schedule = scheduleOn(platform);
  using _leading = schedule.start();
  for (const index of [101, 102, 103]) {
    await eventually(platform, () => schedule.status.Index, index);
    await platform.clock.run(60 * MINUTE_MS);
  }
  const left = ["7-cccccccc.snap", "103-aaaaaaaa.snap", "104-aaaaaaaa.snap", "notes.txt"];
  await eventually(platform, () => filesOn(platform), left);
});

test("a backup that is damaged while it is written is noticed, deleted and repeated", async () => {
  const platform = simPlatform({ seed: 1 });
  const { disk } = platform;
  const rename = disk.rename.bind(disk);
  let isDamaging = true;
  disk.rename = async (from, to) => {
    const offset = disk.peek(from).length >> 1;
    if (isDamaging) disk.damage(from, { kind: "flipped bit", offset, bit: 0 });
    return rename(from, to);
  };
  const schedule = scheduleOn(platform);
  using _leading = schedule.start();
  await eventually(platform, () => schedule.status.LastError !== "", true);
  expect(await filesOn(platform)).toEqual([]);
  expect(schedule.status).toMatchObject({ Healthy: false, Newest: "" });
  expect(schedule.status.LastError).toMatch(/^the new backup dc1-.* is damaged: failed to /);
  expect(schedule.gauges).toMatchObject([
    { name: "backup.interval" },
    { name: "backup.failed", value: 1 },
  ]);
  isDamaging = false;
  await platform.clock.run(5 * MINUTE_MS);
  await eventually(platform, () => schedule.status.Healthy, true);
  expect(await filesOn(platform)).toEqual(["102-aaaaaaaa.snap"]);
});

test("a backup that was stored although its write failed is kept, and counts once it is verified", async () => {
  const platform = simPlatform({ seed: 1 });
  const { disk } = platform;
  const rename = disk.rename.bind(disk);
  disk.rename = async (from, to) => {
    disk.rename = rename;
    await rename(from, to);
    throw new Error("the reply was lost");
  };
  const schedule = scheduleOn(platform);
  using _leading = schedule.start();
  await eventually(platform, () => schedule.status.LastError, "the reply was lost");
  expect(schedule.status).toMatchObject({ Healthy: false, Newest: "" });
  await platform.clock.run(5 * MINUTE_MS);
  await eventually(platform, () => schedule.status.Healthy, true);
  expect(await filesOn(platform)).toEqual(["101-aaaaaaaa.snap"]);
});

test("a new leader replaces a damaged backup that its predecessor could not verify", async () => {
  const platform = simPlatform({ seed: 1 });
  const { disk } = platform;
  const rename = disk.rename.bind(disk);
  const leading = scheduleOn(platform).start();
  disk.rename = (from, to) => {
    disk.rename = rename;
    disk.damage(from, { kind: "flipped bit", offset: disk.peek(from).length >> 1, bit: 0 });
    leading[Symbol.dispose]();
    return rename(from, to);
  };
  await eventually(platform, () => filesOn(platform), ["101-aaaaaaaa.snap"]);

  const next = scheduleOn(platform, { ownId: B });
  using _leading = next.start();
  await eventually(platform, () => next.status.Healthy, true);
  expect(next.status.Newest).toMatch(/-bbbbbbbb\.snap$/);
});

const LARGE_ARCHIVE = await buffer(archiveOf(101, { keyCount: 55 }));
const PAUSE_AT = 5_300_000;

/** Returns a `capture` whose archive stops before its end until `resume` is called. */
function pausingCapture() {
  let resume = (): void => {};
  const resumed = new Promise<void>((resolve) => (resume = resolve));
  async function* archive(): AsyncGenerator<Uint8Array, void> {
    yield LARGE_ARCHIVE.subarray(0, PAUSE_AT);
    await resumed;
    yield LARGE_ARCHIVE.subarray(PAUSE_AT);
  }
  return { capture: () => ({ index: 101, archive: archive() }), resume };
}

test("writes a backup while it is encoded, and leaves no file if the leadership ends before", async () => {
  const platform = simPlatform({ seed: 1 });
  const { capture, resume } = pausingCapture();
  {
    using _leading = scheduleOn(platform, { capture }).start();
    await platform.clock.run(MINUTE_MS);
    const name = (await platform.disk.list(DIRECTORY))?.[0]?.name ?? "";
    expect(name).toMatch(/\.tmp$/);
    expect(platform.disk.peek(`${DIRECTORY}/${name}`).length).toBe(PAUSE_AT);
  }
  resume();
  await platform.clock.run(MINUTE_MS);
  expect(await filesOn(platform)).toEqual([]);
});

test("writes nothing to a directory that all users can access", async () => {
  const platform = simPlatform({ seed: 1 });
  platform.disk.isOpenToOthers = () => Promise.resolve(true);
  const schedule = scheduleOn(platform);
  using _leading = schedule.start();
  await eventually(platform, () => schedule.status.LastError !== "", true);
  expect(schedule.status.LastError).toContain("Run: chmod o= /backups");
  expect(await filesOn(platform)).toEqual([]);
});

test("stores backups in a bucket, and deletes old ones there", async () => {
  const platform = simPlatform({ seed: 1 });
  const { objects } = await standInForS3(platform);
  const schedule = scheduleOn(platform, { location: BUCKET });
  using _leading = schedule.start();
  for (const index of [101, 102]) {
    await eventually(platform, () => schedule.status.Index, index);
    await platform.clock.run(60 * MINUTE_MS);
  }
  const keys = () => [...objects.keys()].map((key) => key.replace(/\d+T\d+Z/, "TIME"));
  await eventually(platform, keys, [
    "/bucket/prod/dc1-TIME-102-aaaaaaaa.snap",
    "/bucket/prod/dc1-TIME-103-aaaaaaaa.snap",
  ]);
  expect(schedule.status).toMatchObject({ Healthy: true, LastError: "", Location: BUCKET });
});

test.each([
  ["succeeds", 1, ""],
  ["fails with the status 200", 0, expect.stringContaining("InternalError") as string],
  ["outlasts the leadership", 0, ""],
])(
  "uploads a large backup while it is encoded, and leaves no parts if that %s",
  async (outcome, count, LastError) => {
    const platform = simPlatform({ seed: 1 });
    const bucket = await standInForS3(platform);
    bucket.failsToJoin = LastError !== "";
    const { capture, resume } = pausingCapture();
    const schedule = scheduleOn(platform, { location: BUCKET, capture });
    using leading = schedule.start();
    await platform.clock.run(MINUTE_MS);
    expect(bucket.parts.size, schedule.status.LastError).toBe(1);
    if (outcome === "outlasts the leadership") leading[Symbol.dispose]();
    resume();
    await platform.clock.run(MINUTE_MS);
    expect(schedule.status).toMatchObject({ Healthy: count === 1, LastError });
    expect([bucket.parts.size, bucket.objects.size]).toEqual([0, count]);
  },
);

test.each([
  ["503 SlowDown", s3Error(503, "SlowDown")],
  ["wrong bytes", ((response, stored) => response.end(stored?.toReversed())) satisfies Fault],
])("keeps a new backup if one read returns %s", async (_, fault) => {
  const platform = simPlatform({ seed: 1 });
  const bucket = await standInForS3(platform);
  const faults = [fault];
  bucket.faultFor = ({ headers }) => (headers.range === undefined ? undefined : faults.pop());
  const schedule = scheduleOn(platform, { location: BUCKET });
  using _leading = schedule.start();
  await eventually(platform, () => schedule.firstRound.aborted, true);
  expect(schedule.status).toMatchObject({ Healthy: true, Index: 101, LastError: "" });
  expect([faults.length, bucket.objects.size]).toEqual([0, 1]);
});

test("keeps backups that it cannot read, and makes only one in each interval", async () => {
  const platform = simPlatform({ seed: 1 });
  const bucket = await standInForS3(platform);
  bucket.faultFor = ({ headers }) =>
    headers.range === undefined ? undefined : s3Error(403, "AccessDenied");
  const schedule = scheduleOn(platform, { location: BUCKET });
  using _leading = schedule.start();
  await eventually(platform, () => schedule.firstRound.aborted, true);
  expect(bucket.objects.size).toBe(1);
  await platform.clock.run(65 * MINUTE_MS);
  await eventually(platform, () => bucket.objects.size, 2);
  await platform.clock.run(25 * MINUTE_MS);
  expect(schedule.status).toMatchObject({ Healthy: false, Newest: "" });
  expect(schedule.status.LastError).toMatch(/^cannot read the new backup dc1-.*AccessDenied/);

  bucket.faultFor = () => undefined;
  await platform.clock.run(5 * MINUTE_MS);
  await eventually(platform, () => schedule.status.Healthy, true);
  expect([schedule.status.Index, bucket.objects.size]).toEqual([102, 2]);
});

test("keeps a new backup in a directory if the disk fails to read it", async () => {
  const platform = simPlatform({ seed: 1 });
  const { disk } = platform;
  const open = disk.open.bind(disk);
  disk.open = (path, options) =>
    options?.isReadOnly ? Promise.reject(new Error("stale file handle")) : open(path, options);
  const schedule = scheduleOn(platform);
  using _leading = schedule.start();
  await eventually(platform, () => schedule.firstRound.aborted, true);
  expect(await filesOn(platform)).toEqual(["101-aaaaaaaa.snap"]);
  expect(schedule.status.LastError).toMatch(/^cannot read the new backup .*: stale file handle$/);
});

test("makes a backup that became due while the machine was suspended", async () => {
  const platform = simPlatform({ seed: 1 });
  const schedule = scheduleOn(platform);
  using _leading = schedule.start();
  await eventually(platform, () => schedule.status.Index, 101);
  await platform.clock.run(MINUTE_MS);
  platform.clock.jumpWall(120 * MINUTE_MS);
  await platform.clock.run(MINUTE_MS);
  await eventually(platform, () => schedule.status.Index, 102);
});

test("continues to make backups after the clock was set back by a year", async () => {
  const platform = simPlatform({ seed: 1 });
  const schedule = scheduleOn(platform);
  using _leading = schedule.start();
  await eventually(platform, () => schedule.status.Index, 101);
  platform.clock.jumpWall(-365 * 24 * 60 * MINUTE_MS);
  for (const index of [102, 103]) {
    await platform.clock.run(61 * MINUTE_MS);
    await eventually(platform, () => schedule.status.Index, index);
  }
  const left = ["102-aaaaaaaa.snap", "103-aaaaaaaa.snap", "101-aaaaaaaa.snap"];
  expect((await filesOn(platform)).toSorted()).toEqual(left.toSorted());
});

const { clock: keyClock } = simPlatform({ seed: 1 });
const [KEY, OTHER_KEY] = [await createAgeSecretKey(keyClock), await createAgeSecretKey(keyClock)];
const OTHER_PUBLIC_KEY = (await agePublicKeyOf(keyClock, OTHER_KEY)) ?? "";

/** Runs a schedule until its first round has ended, and a minute longer. */
async function leadOnce(platform: SimPlatform, options: Partial<BackupScheduleOptions>) {
  const schedule = scheduleOn(platform, options);
  using _leading = schedule.start();
  await eventually(platform, () => schedule.firstRound.aborted, true);
  await platform.clock.run(MINUTE_MS);
  expect(schedule.status).toMatchObject({ Healthy: true, LastError: "" });
  return schedule.status;
}

const indexIn = (platform: SimPlatform, stored: Uint8Array, key: string): Promise<number> =>
  platform.clock.until(
    scanBackup(
      decryptBackup(platform, Readable.from([stored]), async () => [key]),
      platform,
    ),
  );

test("a new leader verifies an encrypted backup, and keeps one whose key it lacks until it expires", async () => {
  const platform = simPlatform({ seed: 1 });
  await leadOnce(platform, { secretKey: KEY });
  await leadOnce(platform, { secretKey: KEY, ownId: B });
  expect(await filesOn(platform)).toEqual(["101-aaaaaaaa.snap.age"]);

  const rotated = scheduleOn(platform, { secretKey: OTHER_KEY });
  using _leading = rotated.start();
  for (const index of [101, 102]) {
    await eventually(platform, () => rotated.status.Index, index);
    await platform.clock.run(MINUTE_MS);
    expect((await filesOn(platform)).filter((name) => name.startsWith("101-"))).toHaveLength(2);
    await platform.clock.run(60 * MINUTE_MS);
  }
  const left = ["102-aaaaaaaa.snap.age", "103-aaaaaaaa.snap.age"];
  await eventually(platform, () => filesOn(platform), left);
});

test("a server with only a public key verifies its backup, and uploads no plaintext", async () => {
  const platform = simPlatform({ seed: 1 });
  const { objects } = await standInForS3(platform);
  await leadOnce(platform, { location: BUCKET, publicKeys: [OTHER_PUBLIC_KEY] });
  const [stored = Buffer.of()] = objects.values();
  expect(stored.toString("latin1")).toMatch(/^age-encryption.org\/v1\n/);
  expect(await indexIn(platform, stored, OTHER_KEY)).toBe(101);
});

test("a crash loop of a server with only a public key deletes no backup early", async () => {
  const platform = simPlatform({ seed: 1 });
  for (const _start of [1, 2, 3, 4]) await leadOnce(platform, { publicKeys: [OTHER_PUBLIC_KEY] });
  expect(await filesOn(platform)).toHaveLength(4);
});

test.for([
  ["a key", {}, ["7-cccccccc.snap"]],
  ["retain = 0", { retain: 0 }, ["101-bbbbbbbb.snap", "7-cccccccc.snap"]],
  ["encrypt = false", { shouldEncrypt: false }, ["101-bbbbbbbb.snap", "7-cccccccc.snap"]],
] as const)(
  "with %s, a former leader's unencrypted backup stays for a rollback, and then follows retain",
  async ([, options, left]) => {
    const platform = simPlatform({ seed: 1 });
    const readOthers = async () =>
      (await filesOn(platform)).filter((name) => !name.includes("aaaaaaaa")).toSorted();
    await platform.disk.makeDirectory(DIRECTORY);
    const foreign = `${DIRECTORY}/dc1-20010101T000000Z-7-cccccccc.snap`;
    await platform.disk.replace(foreign, await buffer(archiveOf(7)));
    await leadOnce(platform, { ownId: B });

    for (const _hour of [0, 1]) {
      await leadOnce(platform, { secretKey: KEY, ...options });
      expect(await readOthers()).toEqual(["101-bbbbbbbb.snap", "7-cccccccc.snap"]);
      await platform.clock.run(60 * MINUTE_MS);
    }
    await leadOnce(platform, { secretKey: KEY, ...options });
    expect(await readOthers()).toEqual(left);
  },
);

test("a server that has got a key saves an encrypted backup at once", async () => {
  const platform = simPlatform({ seed: 1 });
  await leadOnce(platform, {});
  await leadOnce(platform, { secretKey: KEY });
  expect(await filesOn(platform)).toEqual(["101-aaaaaaaa.snap", "101-aaaaaaaa.snap.age"]);
});

test("encrypts a backup while it is encoded, in short steps, and never writes plaintext", async () => {
  const platform = simPlatform({ seed: 1 });
  const yields = vi.spyOn(platform.scheduler, "yield");
  const { capture, resume } = pausingCapture();
  const schedule = scheduleOn(platform, { capture, secretKey: KEY });
  using _leading = schedule.start();
  const read = async () => {
    const name = (await platform.disk.list(DIRECTORY))?.[0]?.name;
    return Buffer.from(name === undefined ? [] : platform.disk.peek(`${DIRECTORY}/${name}`));
  };
  await eventually(platform, async () => (await read()).length > 5_000_000, true);
  expect((await read()).includes(LARGE_ARCHIVE.subarray(1000, 1032))).toBe(false);
  expect(yields.mock.calls.length).toBeGreaterThan(5_000_000 / 65_536);
  resume();
  await eventually(platform, () => schedule.status.Healthy, true);
});
