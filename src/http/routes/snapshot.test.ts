import type { Duplex } from "node:stream";
import { gzipSync } from "node:zlib";
import { afterEach, expect, test, vi } from "vitest";
import { concat, inSlices } from "../../collections/testkit.ts";
import { RollcallError } from "../../errors/index.ts";
import { simPlatform, type SimPlatform } from "../../platform/sim/index.ts";
import type { SavedSnapshot, SnapshotOptions, Snapshots } from "../../rpc/index.ts";
import { headerOf, startTestServer, type TestServer } from "../testkit.ts";

let server: TestServer | undefined;
afterEach(async () => server?.[Symbol.asyncDispose]());

interface Received {
  readonly options: SnapshotOptions[];
  readonly archives: Buffer[];
}
async function startServer(
  of: Partial<Snapshots> = {},
  platform = simPlatform({ seed: 1 }),
): Promise<Received & { platform: SimPlatform; server: TestServer }> {
  const received: Received = { options: [], archives: [] };
  const snapshots: Snapshots = {
    save: async (options) => {
      received.options.push(options);
      const archive = inSlices(COMPRESSED, 1000);
      return { index: 357, knownLeader: true, lastContactMs: 0, archive };
    },
    restore: async (archive, options) => {
      received.options.push(options);
      received.archives.push(await concat(archive));
    },
    ...of,
  };
  server = await startTestServer({ platform, snapshots });
  return { ...received, platform, server };
}
const ARCHIVE = Buffer.alloc(100_000, "archive");
const COMPRESSED = gzipSync(ARCHIVE, { level: 0 });

/**
 * Decodes the chunked transfer coding (RFC 9112 §7.1).
 *
 * @returns undefined if the last chunk is missing
 */
function decodeChunks(body: string): string | undefined {
  let text = "";
  for (let at = 0; ;) {
    const lineEnd = body.indexOf("\r\n", at);
    const length = Number.parseInt(body.slice(at, lineEnd), 16);
    if (lineEnd === -1 || Number.isNaN(length)) return undefined;
    if (length === 0) return text;
    text += body.slice(lineEnd + 2, lineEnd + 2 + length);
    at = lineEnd + 4 + length;
  }
}

// Requests with a TE header are handled by Node's server.
test.each([
  ["fast path", {}],
  ["Node's server", { TE: "trailers" }],
])("returns the archive in chunks, with Consul's headers (%s)", async (_, headers) => {
  const { server: running, options } = await startServer();
  const response = await running.send({ path: "/v1/snapshot?stale&dc=dc1", headers });
  expect(response.status).toBe(200);
  for (const [name, value] of [
    ["X-Consul-Index", "357"],
    ["X-Consul-Knownleader", "true"],
    ["X-Consul-Lastcontact", "0"],
    ["Content-Type", "application/x-gzip"],
    ["Transfer-Encoding", "chunked"],
    ["Vary", "Accept-Encoding"],
    ["Content-Length", undefined],
  ] as const) {
    expect([name, headerOf(response, name)]).toEqual([name, value]);
  }
  expect(decodeChunks(response.body)).toBe(COMPRESSED.toString("latin1"));
  expect(options).toEqual([{ datacenter: "dc1", consistency: "stale", token: "" }]);
});

test.each([
  ["fast path", {}],
  ["Node's server", { TE: "trailers" }],
])("omits the last chunk if the archive fails (%s)", async (_, headers) => {
  const failing = async function* (): AsyncGenerator<Uint8Array, void> {
    yield ARCHIVE;
    throw new RollcallError("disk/failed", "read error");
  };
  const { server: running } = await startServer({
    save: async () => ({ index: 1, knownLeader: true, lastContactMs: 0, archive: failing() }),
  });
  const response = await running.send({ path: "/v1/snapshot", headers });
  expect(decodeChunks(response.body)).toBeUndefined();
  expect(running.lines.some(({ fields }) => fields["error"] === "read error")).toBe(true);
});

test.each([
  ["fast path", ""],
  ["Node's server", "TE: trailers\r\n"],
])("frees the archive if the client has disconnected (%s)", async (_, header) => {
  const platform = simPlatform({ seed: 1 });
  const listen = platform.network.listen.bind(platform.network);
  let connection: Duplex | undefined;
  vi.spyOn(platform.network, "listen").mockImplementation((local, accept) =>
    listen(local, (stream, peer) => {
      connection = stream;
      accept(stream, peer);
    }),
  );
  const archive = inSlices(ARCHIVE, 1000);
  const onReturn = vi.spyOn(archive, "return");
  let finishSave: () => void = () => {};
  const save = async (): Promise<SavedSnapshot> => {
    await new Promise<void>((resolve) => (finishSave = resolve));
    return { index: 1, knownLeader: true, lastContactMs: 0, archive };
  };
  const { server: running } = await startServer({ save }, platform);
  const client = await platform.clock.until(running.connect());
  client.write(`GET /v1/snapshot HTTP/1.1\r\nHost: a\r\n${header}\r\n`);
  await platform.clock.settle();
  // Simulates a reset. A client that only closes its side would still receive the response.
  connection?.destroy();
  await platform.clock.settle();
  expect(onReturn).not.toHaveBeenCalled();
  finishSave();
  await platform.clock.settle();
  expect(onReturn).toHaveBeenCalled();
});

test("keeps the connection open after the archive", async () => {
  const { server: running, platform } = await startServer();
  const request = "GET /v1/snapshot HTTP/1.1\r\nHost: a\r\n\r\n";
  const isAll = (text: string): boolean => text.split("\r\n0\r\n\r\n").length > 2;
  let twice = "";
  void running.exchange(request + request, isAll).then((text) => (twice = text));
  // Another thread decompresses the archive, in real time.
  await expect.poll(() => platform.clock.run(1).then(() => twice)).not.toBe("");
  expect(twice.split("HTTP/1.1 200 OK")).toHaveLength(3);
});

test(
  "restores an archive of any size, with and without a declared length",
  { tags: "ci" },
  async () => {
    const large = "x".repeat(20 * 1024 * 1024);
    const { server: running, archives } = await startServer();
    expect(await running.send({ method: "PUT", path: "/v1/snapshot", body: large })).toMatchObject({
      status: 200,
      body: "",
    });
    const head = "PUT /v1/snapshot HTTP/1.1\r\nHost: a\r\nConnection: close\r\n";
    await running.exchange(`${head}Transfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n0\r\n\r\n`);
    await running.send({ method: "PUT", path: "/v1/snapshot", body: "short" });
    expect(archives.map((bytes) => bytes.length)).toEqual([large.length, 5, 5]);
  },
);

test("sends an error to a client that reads only after it has sent the whole body", async () => {
  const { server: running } = await startServer({
    restore: async (archive) => {
      for await (const _part of archive) break;
      throw new RollcallError(
        "request/refused",
        "failed to decompress snapshot: gzip: invalid header",
      );
    },
  });
  const body = "x".repeat(4 * 1024 * 1024);
  expect(await running.send({ method: "PUT", path: "/v1/snapshot", body })).toMatchObject({
    status: 500,
    body: "failed to decompress snapshot: gzip: invalid header",
  });
});

test("does not end the response normally if the archive of another server is incomplete", async () => {
  const archive = inSlices(COMPRESSED.subarray(0, 50_000), 1000);
  const save = async () => ({ index: 1, knownLeader: true, lastContactMs: 0, archive });
  const { server: running } = await startServer({ save });
  const { body } = await running.send({ path: "/v1/snapshot" });
  expect(body).toContain("archive");
  expect(body.endsWith("\r\n0\r\n\r\n")).toBe(false);
});
