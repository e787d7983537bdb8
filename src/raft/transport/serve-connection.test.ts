/** Incoming connections: snapshots that cannot be stored, and the memory that a host can use. */
import { expect, test } from "vitest";
import type { Clock } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import type { Handler } from "../api.ts";
import type { InstallSnapshotRequest } from "../core/messages.ts";
import { serveConnection } from "./serve-connection.ts";
import { toWireRequest, toWireResponse } from "./wire-messages.ts";
import { encodeRaftRequest, encodeRaftResponse } from "../wire/index.ts";

const REQUEST: InstallSnapshotRequest = {
  kind: "installSnapshot",
  term: 1,
  leader: "a",
  lastIndex: 5,
  lastTerm: 1,
  configuration: { servers: [] },
  configurationIndex: 1,
  sizeBytes: 2000,
};

test("a failure to store a snapshot closes the connection", async () => {
  const { clock, network } = simPlatform({ seed: 1 });
  const address = { host: "127.0.0.1", port: 8300 };
  let isEnded = false;
  await using _listener = await network.listen(address, (stream) => {
    const serving = serveConnection(stream, {
      clock,
      id: "b",
      onError: () => {},
      handle: async (_request, body) => {
        for await (const _bytes of body ?? []) throw new Error("no space left on device");
        throw new Error("no data received");
      },
    });
    const end = (): void => void (isEnded = true);
    serving.then(end, end);
  });
  const signal = new AbortController().signal;
  const stream = await clock.until(network.connect(address, { signal }));
  stream.on("error", () => {});
  stream.write(encodeRaftRequest(toWireRequest(REQUEST, { id: "a", address: "a:8300" })));
  for (const _ of [1, 2]) {
    stream.write(new Uint8Array(1000));
    await clock.run(1000);
  }
  expect(isEnded).toBe(true);
});

test("a sender that stops in the middle of a snapshot is disconnected", async () => {
  const { clock, network } = simPlatform({ seed: 1 });
  const address = { host: "127.0.0.1", port: 8300 };
  const outcomes: string[] = [];
  await using _listener = await network.listen(address, (stream) => {
    const end = (): void => void outcomes.push("closed");
    serveConnection(stream, {
      clock,
      id: "b",
      onError: () => {},
      handle: async (_request, body) => {
        try {
          for await (const _bytes of body ?? []);
        } finally {
          outcomes.push("aborted");
        }
        throw new Error("incomplete");
      },
    }).then(end, end);
  });
  const signal = new AbortController().signal;
  const stream = await clock.until(network.connect(address, { signal }));
  stream.on("error", () => {});
  stream.write(encodeRaftRequest(toWireRequest(REQUEST, { id: "a", address: "a:8300" })));
  stream.write(new Uint8Array(1000));
  await clock.run(9000);
  expect(outcomes).toEqual([]);
  await clock.run(2000);
  expect(outcomes.toSorted()).toEqual(["aborted", "closed"]);
  expect(clock.timerCount).toBe(0);
});

const MEBIBYTE = 2 ** 20;
const SENDER = { id: "a", address: "a:8300" };
const append = (bytes: number): Uint8Array =>
  encodeRaftRequest(
    toWireRequest(
      {
        kind: "appendEntries",
        term: 1,
        leader: "a",
        previousIndex: 0,
        previousTerm: 0,
        entries: [{ index: 1, term: 1, type: "command", data: new Uint8Array(bytes) }],
        commitIndex: 0,
      },
      SENDER,
    ),
  );

/** Serves one connection whose requests are answered by `answer`. */
async function startBuffered({ isIdentified = true, answer = new Promise<never>(() => {}) } = {}) {
  const { clock, network } = simPlatform({ seed: 1 });
  const address = { host: "127.0.0.1", port: 8300 };
  const seen = { requests: 0, bufferedBytes: 0, errors: [] as unknown[] };
  await network.listen(address, (stream) => {
    serveConnection(stream, {
      clock,
      id: "b",
      isIdentified: () => isIdentified,
      onBuffered: (bytes) => (seen.bufferedBytes += bytes),
      onError: () => {},
      handle: () => {
        seen.requests += 1;
        return answer;
      },
    }).catch((error: unknown) => {
      seen.errors.push(error);
      stream.destroy();
    });
  });
  const signal = new AbortController().signal;
  const stream = await clock.until(network.connect(address, { signal }));
  stream.on("error", () => {});
  return { clock, stream, seen };
}

test("an unidentified host can only send small messages", async () => {
  const { clock, stream, seen } = await startBuffered({ isIdentified: false });
  stream.write(append(MEBIBYTE / 2));
  await clock.run(1000);
  expect(seen).toMatchObject({ requests: 1, errors: [] });
  stream.write(append(2 * MEBIBYTE).subarray(0, 1000));
  await clock.run(1000);
  expect(seen.errors).toMatchObject([{ message: "message too large" }]);
});

test(
  "the memory of incomplete and unanswered messages is reported and limited",
  { tags: "ci" },
  async () => {
    const { clock, stream, seen } = await startBuffered();
    stream.write(append(8 * MEBIBYTE).subarray(0, 4 * MEBIBYTE));
    await clock.run(1000);
    expect(seen.bufferedBytes).toBeGreaterThanOrEqual(4 * MEBIBYTE);
    stream.write(append(8 * MEBIBYTE).subarray(4 * MEBIBYTE));
    for (let count = 0; count < 10; count += 1) stream.write(append(8 * MEBIBYTE));
    await clock.run(10_000);
    expect(seen.requests).toBe(4);
    expect(seen.bufferedBytes).toBeLessThan(64 * MEBIBYTE);
  },
);

test(
  "a host that does not read its responses cannot send more requests",
  { tags: "ci" },
  async () => {
    const response = { kind: "requestVote", term: 1, granted: false } as const;
    const { clock, stream, seen } = await startBuffered({
      answer: Promise.resolve(response) as never,
    });
    const vote = { term: 1, candidate: "a", lastIndex: 0, lastTerm: 0, reason: "timeout" } as const;
    const request = encodeRaftRequest(toWireRequest({ kind: "requestVote", ...vote }, SENDER));
    for (let count = 0; count < 50_000; count += 1) stream.write(request);
    await clock.run(10_000);
    expect(seen.requests).toBeLessThan(20_000);
    stream.resume();
    await clock.run(10_000);
    expect(seen.requests).toBe(50_000);
  },
);

test.each([
  { bytesPerSecond: 32 * 1024, isDisconnected: false },
  { bytesPerSecond: 16 * 1024, isDisconnected: true },
])(
  "a snapshot needs 256 KiB in 10 seconds: a sender of $bytesPerSecond bytes per second is disconnected: $isDisconnected",
  async ({ bytesPerSecond, isDisconnected }) => {
    const { clock, network } = simPlatform({ seed: 1 });
    const address = { host: "127.0.0.1", port: 8300 };
    let isEnded = false;
    await using _listener = await network.listen(address, (stream) => {
      const end = (): void => void (isEnded = true);
      serveConnection(stream, {
        clock,
        id: "b",
        onError: () => {},
        handle: async (_request, body) => {
          for await (const _bytes of body ?? []);
          throw new Error("incomplete");
        },
      }).then(end, end);
    });
    const signal = new AbortController().signal;
    const stream = await clock.until(network.connect(address, { signal }));
    stream.on("error", () => {});
    const request = { ...REQUEST, sizeBytes: 2 ** 30 };
    stream.write(encodeRaftRequest(toWireRequest(request, { id: "a", address: "a:8300" })));
    for (let second = 0; second < 30 && !stream.destroyed; second += 1) {
      stream.write(new Uint8Array(bytesPerSecond));
      await clock.run(1000);
    }
    expect(isEnded).toBe(isDisconnected);
    stream.destroy();
  },
);

test.each([
  { what: "a snapshot in two parts", parts: [1500, 500], isRead: true, readBytes: 2000 },
  { what: "an empty snapshot", parts: [], isRead: true, readBytes: 0 },
  { what: "a snapshot that is not needed", parts: [1500, 500], isRead: false, readBytes: 0 },
])("the connection serves the next request after $what", async ({ parts, isRead, readBytes }) => {
  const { clock, network } = simPlatform({ seed: 1 });
  const address = { host: "127.0.0.1", port: 8300 };
  const handled: { kind: string; bytes: number }[] = [];
  await using _listener = await network.listen(address, (stream) => {
    serveConnection(stream, {
      clock,
      id: "b",
      onError: () => {},
      async handle({ kind }, body) {
        let bytes = 0;
        if (isRead) for await (const slice of body ?? []) bytes += slice.byteLength;
        handled.push({ kind, bytes });
        return { kind: "installSnapshot", term: 1, success: true };
      },
    }).catch(() => {});
  });
  const { signal } = new AbortController();
  const stream = await clock.until(network.connect(address, { signal }));
  stream.on("error", () => {}).resume();

  const sender = { id: "a", address: "a:8300" };
  const sizeBytes = parts.reduce((sum, size) => sum + size, 0);
  const chunks = [
    encodeRaftRequest(toWireRequest({ ...REQUEST, sizeBytes }, sender)),
    ...parts.map((size) => new Uint8Array(size)),
    encodeRaftRequest(toWireRequest({ kind: "timeoutNow", term: 1, leader: "a" }, sender)),
  ];
  for (const chunk of chunks) {
    stream.write(chunk);
    await clock.run(10);
  }
  expect(handled).toEqual([
    { kind: "installSnapshot", bytes: readBytes },
    { kind: "timeoutNow", bytes: 0 },
  ]);
  stream.destroy();
});

/** Serves one connection with `handle`, and returns its other end. */
async function connectTo(handle: (clock: Clock) => Handler) {
  const { clock, network } = simPlatform({ seed: 1 });
  const address = { host: "127.0.0.1", port: 8300 };
  await network.listen(address, (stream) => {
    const options = { clock, id: "b", onError: () => {}, handle: handle(clock) };
    serveConnection(stream, options).catch(() => {});
  });
  const { signal } = new AbortController();
  return { clock, stream: await clock.until(network.connect(address, { signal })) };
}

// A leader matches responses to requests only by their order.
test("a response waits for the slower response to an earlier request", async () => {
  const responseOf = (term: number) => ({ kind: "requestVote", term, granted: false }) as const;
  const { clock, stream } = await connectTo((own) => {
    let count = 0;
    return () => {
      const term = (count += 1);
      return new Promise((resolve) => own.after(1000 / term, () => resolve(responseOf(term))));
    };
  });
  const received: Buffer[] = [];
  stream.on("data", (bytes: Buffer) => received.push(bytes));
  stream.write(Buffer.concat([append(1), append(1)]));
  await clock.run(2000);

  const expected = [1, 2].map((term) =>
    encodeRaftResponse(toWireResponse(responseOf(term), Buffer.from("b"))),
  );
  expect(Buffer.concat(received)).toEqual(Buffer.concat(expected));
});

test("a slow reader of a snapshot gets all its bytes in order", async () => {
  const received: number[] = [];
  const { clock, stream } = await connectTo((own) => async (_request, body) => {
    for await (const slice of body ?? []) {
      received.push(...slice);
      await new Promise<void>((resolve) => own.after(500, resolve));
    }
    return { kind: "installSnapshot", term: 1, success: true };
  });
  stream.write(encodeRaftRequest(toWireRequest({ ...REQUEST, sizeBytes: 4 }, SENDER)));
  for (const byte of [1, 2, 3, 4]) {
    await clock.run(50);
    stream.write(Uint8Array.of(byte));
  }
  await clock.run(3000);
  expect(received).toEqual([1, 2, 3, 4]);
});
