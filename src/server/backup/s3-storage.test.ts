/** @module-tag ci */
import { createServer } from "node:http";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { expect, test } from "vitest";
import { parseBackupLocation } from "../../config/index.ts";
import { RollcallError } from "../../errors/index.ts";
import { secondsTimestamp } from "../../platform/index.ts";
import { simPlatform, type SimPlatform } from "../../platform/sim/index.ts";
import { backupName } from "./backup-name.ts";
import { openBackupStorage } from "./open-storage.ts";
import { BUCKET, s3Error, standInForS3, type Fault } from "./testkit.ts";

const MINUTE_MS = 60_000;
const NAME = backupName({
  datacenter: "dc1",
  wallMs: 0,
  index: 1,
  server: "aaaaaaaa",
  isEncrypted: false,
});
const SMALL = Buffer.from("archive");
/** An archive of two parts. */
const LARGE = Buffer.alloc(5 * 1024 * 1024 + 1, "abc");

async function setUp() {
  const platform = simPlatform({ seed: 1 });
  return { platform, bucket: await standInForS3(platform) };
}

const open = (platform: SimPlatform, url = BUCKET) =>
  openBackupStorage(platform, parseBackupLocation(url), new AbortController().signal);

/** Loads the code, which takes real time. */
await open((await setUp()).platform);

/** Writes, lists, reads and deletes a backup. */
function useStorage(platform: SimPlatform, archive: Buffer, url = BUCKET): Promise<void> {
  const use = async (): Promise<void> => {
    const storage = await open(platform, url);
    await storage.write(NAME, Readable.from([archive]));
    expect(await storage.list()).toEqual([NAME]);
    expect((await buffer(storage.read(NAME))).equals(archive)).toBe(true);
    await storage.remove(NAME);
    expect(await storage.list()).toEqual([]);
  };
  return platform.clock.until(use());
}

const FAULTS: Readonly<Record<string, Fault>> = {
  "500 InternalError": s3Error(500, "InternalError"),
  "503 SlowDown": s3Error(503, "SlowDown"),
  "400 RequestTimeout": s3Error(400, "RequestTimeout"),
  "502 from a proxy": (response) => response.writeHead(502).end("<html>"),
  "no reply": () => {},
  "a lost reply": (response, _, apply) => {
    apply();
    response.destroy();
  },
};

test.each(Object.keys(FAULTS))("repeats each request after %s", async (name) => {
  const { platform, bucket } = await setUp();
  bucket.faultFor = () => (bucket.requests.length % 2 === 1 ? FAULTS[name] : undefined);
  await useStorage(platform, SMALL);
});

test.each([
  ["a lost reply", FAULTS["a lost reply"]],
  ["an error with the status 200", s3Error(200, "InternalError")],
])("completes a multipart upload after %s", async (_, fault) => {
  const { platform, bucket } = await setUp();
  const faults = [fault];
  bucket.faultFor = ({ method, url }) =>
    method === "POST" && url?.includes("uploadId") ? faults.pop() : undefined;
  await useStorage(platform, LARGE);
  expect(faults).toEqual([]);
});

test.each([
  [503, "SlowDown", "", 8],
  [503, "SlowDown", "2", 2],
  [403, "AccessDenied", "", 1],
])("gives up after %i %s with AWS_MAX_ATTEMPTS=%j", async (status, code, attempts, count) => {
  const { platform, bucket } = await setUp();
  platform.host.setEnv("AWS_MAX_ATTEMPTS", attempts);
  bucket.faultFor = () => s3Error(status, code);
  await expect(useStorage(platform, SMALL)).rejects.toThrow(code);
  expect(bucket.requests).toHaveLength(count);
});

test("a backup is deleted if the repeated request finds it gone, as in Google Cloud", async () => {
  const { platform, bucket } = await setUp();
  const faults = [s3Error(404, "NoSuchKey"), FAULTS["a lost reply"]];
  bucket.faultFor = ({ method }) => (method === "DELETE" ? faults.pop() : undefined);
  await useStorage(platform, SMALL);
  expect(faults).toEqual([]);
});

test("a command can tell the errors of settings, listings and reads from bugs", async () => {
  const { platform, bucket } = await setUp();
  const { clock, host } = platform;
  const storage = await clock.until(open(platform));
  await clock.until(storage.write(NAME, Readable.from([SMALL])));
  const denied = s3Error(403, "AccessDenied");
  bucket.faultFor = ({ headers }) => (headers.range === undefined ? undefined : denied);
  await expect(clock.until(buffer(storage.read(NAME)))).rejects.toThrow(RollcallError);
  bucket.faultFor = () => denied;
  await expect(clock.until(buffer(storage.read(NAME)))).rejects.toThrow(RollcallError);
  await expect(clock.until(storage.list())).rejects.toThrow(RollcallError);
  host.setEnv("AWS_MAX_ATTEMPTS", "0");
  await expect(clock.until(open(platform))).rejects.toThrow(RollcallError);
});

test("an error omits the session token that S3 repeats in its response", async () => {
  const { platform, bucket } = await setUp();
  const body = "<Error><Code>InvalidToken</Code><Token-0>s3cret</Token-0></Error>";
  bucket.faultFor = () => (response) => response.writeHead(400).end(body);
  await expect(useStorage(platform, SMALL)).rejects.toThrow(/InvalidToken(?!.*s3cret)/);
});

test("sends the checksum that Object Lock requires with each object and part", async () => {
  const { platform, bucket } = await setUp();
  bucket.isLocked = true;
  await useStorage(platform, SMALL);
  await useStorage(platform, LARGE);
});

test.each([
  ["in the host name", "bucket.oss.example.com", true, ""],
  ["in the path, on a server with the same name", "bucket.oss.example.com", false, ""],
  [
    "in the host name, by its profile",
    "oss.example.com",
    true,
    "s3 =\n addressing_style = virtual",
  ],
  ["in the path of an IP address", "127.0.51.9", false, "s3 =\n addressing_style = virtual"],
])("uses a bucket that must be %s", async (_, host, isInHost, settings) => {
  const { platform, bucket } = await setUp();
  bucket.isInHost = isInHost;
  for (const name of ["bucket.oss", "oss"]) {
    platform.network.addName(`${name}.example.com`, "127.0.51.9");
  }
  platform.host.setEnv("AWS_CONFIG_FILE", "/config");
  await platform.disk.replace("/config", Buffer.from(`[default]\n${settings}`));
  await useStorage(platform, SMALL, `s3://bucket/prod?endpoint=http://${host}:9000`);
});

test.each([
  ["", "", "us-east-1"],
  ["eu-west-1", "", "eu-west-1"],
  ["eu-west-1", "&region=auto", "auto"],
])("with an endpoint, AWS_REGION=%j and %j, signs for %s", async (variable, query, region) => {
  const { platform, bucket } = await setUp();
  platform.host.setEnv("AWS_REGION", variable);
  await useStorage(platform, SMALL, BUCKET + query);
  expect(bucket.requests[0]?.headers.authorization).toContain(`/${region}/s3/`);
});

/** Replaces the keys in the environment with a task role, whose credentials last an hour. */
async function useRole({ host, network, clock }: SimPlatform) {
  const role = { fetchCount: 0, isAvailable: true };
  host.setEnv("AWS_ACCESS_KEY_ID", "");
  host.setEnv("AWS_SECRET_ACCESS_KEY", "");
  host.setEnv("AWS_CONTAINER_CREDENTIALS_FULL_URI", "http://127.0.51.10/role");
  const server = createServer((_, response) => {
    if (!role.isAvailable) return void response.writeHead(500).end();
    role.fetchCount += 1;
    const Expiration = secondsTimestamp(clock.wallMs() + 60 * MINUTE_MS);
    const Token = `token-${role.fetchCount}`;
    response.end(JSON.stringify({ AccessKeyId: "key", SecretAccessKey: "s", Token, Expiration }));
  });
  await network.listen({ host: "127.0.51.10", port: 80 }, (stream) => {
    server.emit("connection", stream);
  });
  return role;
}

test("keeps credentials until shortly before they expire, or longer if it gets no others", async () => {
  const { platform, bucket } = await setUp();
  const role = await useRole(platform);
  const { clock } = platform;
  const storage = await clock.until(open(platform));
  const tokenAfter = async (minutes: number) => {
    await clock.run(minutes * MINUTE_MS);
    await clock.until(storage.list());
    return bucket.requests.at(-1)?.headers["x-amz-security-token"];
  };
  expect([await tokenAfter(0), await tokenAfter(50)]).toEqual(["token-1", "token-1"]);
  expect(await tokenAfter(6)).toBe("token-2");
  role.isAvailable = false;
  expect(await tokenAfter(56)).toBe("token-2");
  await expect(tokenAfter(5)).rejects.toThrow("http://127.0.51.10/role: 500");
});

test("replaces credentials that the bucket reports as expired", async () => {
  const { platform, bucket } = await setUp();
  const role = await useRole(platform);
  bucket.faultFor = ({ headers }) =>
    headers["x-amz-security-token"] === "token-1" ? s3Error(400, "ExpiredToken") : undefined;
  await useStorage(platform, SMALL);
  expect(role.fetchCount).toBe(2);
});
