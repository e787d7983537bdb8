import { Duplex, PassThrough } from "node:stream";
import { assert, asyncProperty, uint8Array } from "fast-check";
import { expect, test, vi } from "vitest";
import { concat, inSlices } from "../../collections/testkit.ts";
import { messageOf, RollcallError } from "../../errors/index.ts";
import { noLogger, pause } from "../../platform/index.ts";
import { simPlatform, type SimPlatform } from "../../platform/sim/index.ts";
import {
  requestRestore,
  requestSnapshot,
  serveSnapshot,
  type SavedSnapshot,
  type SnapshotOptions,
  type Snapshots,
} from "./snapshot-stream.ts";

const FUZZ_RUNS = Number(process.env["FUZZ_RUNS"] ?? 200);
const ADDRESS = { host: "10.0.0.1", port: 8300 };
const DEFAULT: SnapshotOptions = { datacenter: "dc1", consistency: "default", token: "" };

interface Transfer {
  readonly platform: SimPlatform;
  readonly requests: SnapshotOptions[];
  readonly restored: Buffer[];
  connect(): Promise<Duplex>;
}
/** Starts a server that saves `archive`, or refuses all requests. */
async function startTransfer(
  archive: Uint8Array,
  refusal?: string,
  meta: Partial<SavedSnapshot> = {},
): Promise<Transfer> {
  const platform = simPlatform({ seed: 1 });
  const requests: SnapshotOptions[] = [];
  const restored: Buffer[] = [];
  const handle = (options: SnapshotOptions): void => {
    requests.push(options);
    if (refusal !== undefined) throw new RollcallError("request/refused", refusal);
  };
  const snapshots: Snapshots = {
    save: async (options): Promise<SavedSnapshot> => {
      handle(options);
      const known = { index: 53, knownLeader: true, lastContactMs: 12, ...meta };
      return { ...known, archive: inSlices(archive, 7) };
    },
    restore: async (given, options) => {
      handle(options);
      restored.push(await concat(given));
    },
  };
  const { clock, network } = platform;
  await network.listen(ADDRESS, (stream) => {
    stream.once("readable", () => {
      expect((stream.read(1) as Uint8Array)[0]).toBe(5);
      void serveSnapshot(stream, { clock, logger: noLogger, snapshots });
    });
  });
  const signal = new AbortController().signal;
  return { platform, requests, restored, connect: () => network.connect(ADDRESS, { signal }) };
}

test("saves a snapshot with its metadata", async () => {
  const archive = Buffer.alloc(300_000, "state");
  const { platform, connect, requests } = await startTransfer(archive);
  const options: SnapshotOptions = { datacenter: "", consistency: "stale", token: "" };
  const saved = await platform.clock.until(
    requestSnapshot(await platform.clock.until(connect()), options, platform.clock),
  );
  expect(saved).toMatchObject({ index: 53, knownLeader: true, lastContactMs: 12 });
  expect((await platform.clock.until(concat(saved.archive))).equals(archive)).toBe(true);
  expect(requests).toEqual([options]);
});

test("closes the connection of an archive that was never read, after `return`", async () => {
  const { platform, connect } = await startTransfer(Buffer.alloc(300_000, "state"));
  const stream = await platform.clock.until(connect());
  const { archive } = await platform.clock.until(requestSnapshot(stream, DEFAULT, platform.clock));
  expect(stream.destroyed).toBe(false);
  await platform.clock.until(archive.return());
  expect(stream.destroyed).toBe(true);
});

test("frees the archive if the client has disconnected", async () => {
  const { clock, network } = simPlatform({ seed: 1 });
  const archive = inSlices(Buffer.alloc(300_000), 7);
  const returned = vi.spyOn(archive, "return");
  let serving: Promise<void> | undefined;
  await network.listen(ADDRESS, (stream) => {
    const save = async (): Promise<SavedSnapshot> => {
      stream.destroy();
      return { index: 1, knownLeader: true, lastContactMs: 0, archive };
    };
    const snapshots: Snapshots = { save, restore: () => Promise.reject(new Error("unexpected")) };
    serving = serveSnapshot(stream, { clock, logger: noLogger, snapshots });
  });
  const caller = await clock.until(
    network.connect(ADDRESS, { signal: new AbortController().signal }),
  );
  caller.write(Buffer.from(REQUEST, "hex").subarray(1));
  await clock.settle();
  await serving;
  expect(returned).toHaveBeenCalled();
});

test("restores an archive up to the end of the stream", async () => {
  const archive = Buffer.alloc(300_000, "backup");
  const { platform, connect, restored } = await startTransfer(archive);
  const stream = await platform.clock.until(connect());
  await platform.clock.until(
    requestRestore(stream, DEFAULT, inSlices(archive, 1000), platform.clock),
  );
  expect(restored.map((bytes) => bytes.equals(archive))).toEqual([true]);
});

test("throws the error of the server", async () => {
  const { platform, connect } = await startTransfer(
    Buffer.alloc(0),
    "stale not allowed for restore",
  );
  const stream = await platform.clock.until(connect());
  const outcome = requestRestore(
    stream,
    DEFAULT,
    inSlices(Buffer.alloc(100_000), 7),
    platform.clock,
  ).catch(String);
  expect(await platform.clock.until(outcome)).toContain("stale not allowed for restore");
  const { platform: other, connect: connectToOther } = await startTransfer(
    Buffer.alloc(0),
    "No cluster leader",
  );
  const refused = requestSnapshot(
    await other.clock.until(connectToOther()),
    DEFAULT,
    other.clock,
  ).catch((e: unknown) => e);
  expect(await other.clock.until(refused)).toMatchObject({ code: "raft/no-leader" });
});

// Recorded from Consul 1.8.7.
const REQUEST = "0584aa416c6c6f775374616c65c2aa4461746163656e746572a3646331a24f7000a5546f6b656ea0";
const RESPONSE =
  "85b0436f6e73697374656e63794c6576656ca0a54572726f72a0a5496e64657820ab4b6e6f776e4c6561646572c3ab4c617374436f6e7461637400";

test("replies to Consul's request with the bytes of Consul's response", async () => {
  const { platform, connect, requests } = await startTransfer(Buffer.from("archive"), undefined, {
    index: 32,
    lastContactMs: 0,
  });
  const stream = await platform.clock.until(connect());
  const answer = concat(stream as AsyncIterable<Uint8Array>);
  stream.end(Buffer.from(REQUEST, "hex"));
  const bytes = await platform.clock.until(answer);
  expect(requests).toEqual([DEFAULT]);
  expect(bytes.toString("hex")).toBe(RESPONSE + Buffer.from("archive").toString("hex"));
});

test(
  "closes the connection after an invalid request, without restoring anything",
  { tags: "ci" },
  async () => {
    await assert(
      asyncProperty(uint8Array({ maxLength: 200 }), async (bytes) => {
        const { platform, connect, restored } = await startTransfer(Buffer.from("x"));
        const stream = await platform.clock.until(connect());
        const closed = new Promise((resolve) => stream.once("close", resolve));
        stream.on("error", () => {});
        stream.resume();
        stream.end(Buffer.concat([Buffer.of(5), bytes]));
        await platform.clock.until(closed);
        expect(restored.every((state) => state.length < bytes.length)).toBe(true);
      }),
      { numRuns: FUZZ_RUNS },
    );
  },
);

test("disconnects a client that does not complete its request", async () => {
  const { platform, connect } = await startTransfer(Buffer.alloc(0));
  const stream = await platform.clock.until(connect());
  const closed = new Promise((resolve) => stream.once("close", resolve));
  stream.resume();
  stream.write(Buffer.of(5, 0x84));
  await platform.clock.run(10_001);
  await platform.clock.until(closed);
});

test("a refused restore closes its connection without waiting for the archive", async () => {
  const { platform, connect } = await startTransfer(new Uint8Array(), "Permission denied");
  const stream = await platform.clock.until(connect());
  const failure = requestRestore(stream, DEFAULT, new PassThrough(), platform.clock).catch(String);
  await platform.clock.run(1000);
  expect(stream.destroyed).toBe(true);
  expect(await failure).toContain("Permission denied");
});

test("a server closes the connection a minute after a refusal", async () => {
  const { platform, connect } = await startTransfer(new Uint8Array(), "Permission denied");
  const stream = await platform.clock.until(connect());
  stream.on("error", () => {}).resume();
  stream.write(Uint8Array.of(5, 0x80));
  await platform.clock.run(59_000);
  expect(stream.readable).toBe(true);
  await platform.clock.run(2000);
  expect(stream.readable).toBe(false);
});

test("a server reads the rest of an archive whose beginning is invalid", async () => {
  const { clock } = simPlatform({ seed: 1 });
  const stream = new Duplex({ read: () => {}, write: (_chunk, _encoding, done) => done() });
  const restore: Snapshots["restore"] = async (archive) => {
    for await (const bytes of archive) {
      if (bytes[0] === 0) throw new RollcallError("request/refused", "invalid");
    }
  };
  void serveSnapshot(stream, { clock, logger: noLogger, snapshots: { restore, save: vi.fn() } });
  for (const part of [Buffer.from("\x81\xa2Op\x01", "latin1"), Buffer.of(0), Buffer.of(1), null]) {
    stream.push(part);
    await clock.run(10);
  }
  expect(stream.destroyed).toBe(true);
});

test.each([
  ["ends", (stream: Duplex) => stream.push(null)],
  ["is reset", (stream: Duplex) => stream.destroy(new Error("read ECONNRESET"))],
])("reports an unknown effect if the connection of a restore %s", async (_, interrupt) => {
  const stream = new Duplex({ read: () => {}, write: (_chunk, _encoding, done) => done() });
  stream.once("finish", () => interrupt(stream));
  await expect(
    requestRestore(stream, DEFAULT, inSlices(Buffer.alloc(100), 7), simPlatform({ seed: 1 }).clock),
  ).rejects.toMatchObject({
    status: 500,
    message: expect.stringContaining("may have taken effect") as string,
  });
});

test.each([
  ["omits a delayed archive after a refusal", "Permission denied", 0],
  ["sends a delayed archive without a refusal", undefined, 1],
])("%s", async (_, refusal, count) => {
  const { platform, connect, restored } = await startTransfer(new Uint8Array(), refusal);
  const { clock } = platform;
  const open = vi.fn(() => inSlices(Buffer.from("archive"), 7));
  const wait = () => new Promise<void>((resolve) => clock.after(1000, resolve));
  const stream = await clock.until(connect());
  const archive = { [Symbol.asyncIterator]: open };
  const outcome = requestRestore(stream, DEFAULT, archive, platform.clock, wait).catch(messageOf);
  await clock.run(2000);
  expect(await outcome).toBe(refusal);
  expect(open).toHaveBeenCalledTimes(count);
  expect(restored).toHaveLength(count);
});

test("closes a transfer after ten minutes of silence on either side, and not a slow one", async () => {
  const { platform, restored, connect } = await startTransfer(Buffer.alloc(0));
  const { clock, network } = platform;
  const { signal } = new AbortController();
  async function* pausing(pauseMs: number): AsyncGenerator<Uint8Array, void> {
    for (let count = 0; count < 3; count += 1) {
      yield Buffer.from("x");
      await pause(clock, pauseMs, signal);
    }
  }
  await clock.until(requestRestore(await connect(), DEFAULT, pausing(500_000), clock), 2_000_000);
  expect(restored).toHaveLength(1);
  const stoppedClock = simPlatform({ seed: 2 }).clock;
  const stalled = requestRestore(await connect(), DEFAULT, pausing(Infinity), stoppedClock);
  await expect(clock.until(stalled, 700_000)).rejects.toThrow("may have taken effect");
  const silent = { ...ADDRESS, port: 8301 };
  await network.listen(silent, (stream) => void (stream.allowHalfOpen = true));
  const saving = requestSnapshot(await network.connect(silent, { signal }), DEFAULT, clock);
  await expect(clock.until(saving, 700_000)).rejects.toThrow("rpc error making call");
});

test.each([
  ["ends early", "81", "EOF"],
  ["is no map", "05", "expected a map"],
  ["is longer than 64 KiB", `81db00100000${"00".repeat(65_530)}`, ""],
])(
  "the server logs a request that %s, and closes the connection at once",
  async (_, hex, error) => {
    using logError = vi.spyOn(noLogger, "error");
    const { platform, connect } = await startTransfer(new Uint8Array());
    const stream = await platform.clock.until(connect());
    stream
      .on("error", () => {})
      .resume()
      .write(Buffer.from(`05${hex}`, "hex"));
    if (error === "EOF") stream.end();
    await platform.clock.run(1000);
    expect(logError.mock.calls).toMatchObject([
      [expect.any(String), { error: expect.stringContaining(error) }],
    ]);
    expect(stream.readableEnded || stream.destroyed).toBe(true);
  },
);

test("the client closes the connection after an invalid response", async () => {
  const stream = new Duplex({ write: (_chunk, _encoding, done) => done(), read: () => {} });
  stream.push(Uint8Array.of(5));
  const { clock } = simPlatform({ seed: 1 });
  await expect(clock.until(requestSnapshot(stream, DEFAULT, clock), 0)).rejects.toThrow(
    "expected a map",
  );
  expect(stream.destroyed).toBe(true);
});
