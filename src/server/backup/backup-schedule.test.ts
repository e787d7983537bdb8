/** Scheduled backups in virtual time, in a directory and in a stand-in of S3. */
import { createHash } from "node:crypto";
import { createServer } from "node:http";
import { isDeepStrictEqual } from "node:util";
import { expect, test } from "vitest";
import { noLogger } from "../../platform/index.ts";
import { yieldToEventLoop } from "../../platform/node/event-loop.ts";
import { simPlatform, type SimPlatform } from "../../platform/sim/index.ts";
import { writeArchive } from "../snapshot/index.ts";
import { ChunkCollector, encodeSnapshot, Store } from "../state/index.ts";
import { BackupSchedule, type BackupScheduleOptions } from "./backup-schedule.ts";

const MINUTE_MS = 60_000;
const DIRECTORY = "/backups";
const [A, B] = ["aaaaaaaa-1", "bbbbbbbb-2"];

/** Archives are compressed in a thread, outside of virtual time: waits for it without letting virtual time pass. */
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
    intervalMs: 60 * MINUTE_MS,
    retain: 2,
    ownId: A,
    serverIds: () => [A, B],
    capture: () => {
      index += 1;
      return { index, archive: archiveOf(index) };
    },
    ...options,
  });
}

async function* archiveOf(index: number): AsyncGenerator<Uint8Array, void> {
  const content = { tables: new Store().snapshot(), lastIndex: index };
  const state = [...encodeSnapshot({ ...content, chunks: new ChunkCollector().state })];
  const Size = state.reduce((sum, { length }) => sum + length, 0);
  const meta = { Version: 1, ID: "x", Index: index, Term: 2, Peers: "", ConfigurationIndex: 1 };
  yield* writeArchive({
    meta: { ...meta, Configuration: { Servers: [] }, Size },
    state,
    nowMs: 0,
  });
}

const filesOn = async ({ disk }: SimPlatform): Promise<readonly string[]> =>
  ((await disk.list(DIRECTORY)) ?? []).map(({ name }) => name.replace(/^dc1-\d+T\d+Z-/, ""));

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
  await platform.clock.run(20 * MINUTE_MS);
  expect(second.status).toMatchObject({ Healthy: true, Index: 101 });
  expect(await filesOn(platform)).toEqual(["101-aaaaaaaa.snap"]);
  await platform.clock.run(11 * MINUTE_MS);
  const both = ["101-aaaaaaaa.snap", "101-bbbbbbbb.snap"];
  await eventually(platform, () => filesOn(platform), both);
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
  const replace = disk.replace.bind(disk);
  let isDamaging = true;
  disk.replace = async (path, bytes) => {
    const damaged = Uint8Array.from(bytes);
    if (isDamaging) damaged[bytes.length >> 1] = (damaged[bytes.length >> 1] ?? 0) ^ 1;
    return replace(path, damaged);
  };
  const schedule = scheduleOn(platform);
  using _leading = schedule.start();
  await eventually(platform, () => schedule.status.LastError !== "", true);
  expect(await filesOn(platform)).toEqual([]);
  expect(schedule.status).toMatchObject({ Healthy: false, Newest: "" });
  expect(schedule.status.LastError).toMatch(/^cannot verify the new backup dc1-.*: failed to /);
  expect(schedule.gauges).toMatchObject([
    { name: "backup.interval" },
    { name: "backup.failed", value: 1 },
  ]);
  isDamaging = false;
  await platform.clock.run(5 * MINUTE_MS);
  await eventually(platform, () => schedule.status.Healthy, true);
  expect(await filesOn(platform)).toEqual(["102-aaaaaaaa.snap"]);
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

/** Stores objects as S3 does. Refuses requests without a signature, and bodies with another digest. */
async function standInForS3(platform: SimPlatform): Promise<ReadonlyMap<string, Buffer>> {
  const objects = new Map<string, Buffer>();
  const server = createServer((request, response) => {
    const chunks: Buffer[] = [];
    request.on("data", (chunk: Buffer) => chunks.push(chunk));
    request.on("end", () => {
      const body = Buffer.concat(chunks);
      const { pathname, searchParams } = new URL(request.url ?? "", "http://s3");
      const { authorization = "", range = "" } = request.headers;
      const sha256 = createHash("sha256").update(body).digest("hex");
      const isSigned = /^AWS4-HMAC-SHA256 Credential=key\/\d+\/us-east-1\/s3\//.test(authorization);
      if (!isSigned || request.headers["x-amz-content-sha256"] !== sha256) {
        response.writeHead(403).end("<Error><Code>SignatureDoesNotMatch</Code></Error>");
        return;
      }
      if (request.method === "PUT") objects.set(pathname, body);
      if (request.method === "DELETE") objects.delete(pathname);
      if (request.method !== "GET") return void response.end();
      if (pathname !== "/bucket") {
        const [, from, to] = /^bytes=(\d+)-(\d+)$/.exec(range) ?? [];
        return void response
          .writeHead(206)
          .end(objects.get(pathname)?.subarray(Number(from), Number(to) + 1));
      }
      // Pages of one object.
      const prefix = `/bucket/${searchParams.get("prefix")}`;
      const found = [...objects].filter(([key]) => key.startsWith(prefix));
      const at = Number(searchParams.get("continuation-token") ?? "0");
      const contents = found.slice(at, at + 1).map(([key, { length }]) => {
        return `<Contents><Key>${key.slice("/bucket/".length)}</Key><Size>${length}</Size></Contents>`;
      });
      const next =
        at + 1 < found.length ? `<NextContinuationToken>${at + 1}</NextContinuationToken>` : "";
      response.end(
        `<?xml version="1.0"?><ListBucketResult>${contents.join("")}${next}</ListBucketResult>`,
      );
    });
  });
  await platform.network.listen({ host: "127.0.51.9", port: 9000 }, (stream) => {
    server.emit("connection", stream);
  });
  return objects;
}

test("stores backups in a bucket, and deletes old ones there", async () => {
  const platform = simPlatform({ seed: 1 });
  platform.host.setEnv("AWS_ACCESS_KEY_ID", "key");
  platform.host.setEnv("AWS_SECRET_ACCESS_KEY", "secret");
  const objects = await standInForS3(platform);
  const location = "s3://bucket/prod?endpoint=http://127.0.51.9:9000";
  const schedule = scheduleOn(platform, { location });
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
  expect(schedule.status).toMatchObject({ Healthy: true, LastError: "", Location: location });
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
