import { Duplex } from "node:stream";
import { describe, expect, test } from "vitest";
import { messageOf } from "../../errors/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { encodeRaftResponse } from "../wire/index.ts";
import { PIPELINED_MAX, PipelinedConnection } from "./pipelined-connection.ts";
import { RequestEncoder } from "./request-encoder.ts";

const REQUEST = new RequestEncoder({ id: "a", address: "10.0.0.1:8300" }).encode({
  kind: "timeoutNow",
  term: 1,
  leader: "a",
});
const HEADER = { ProtocolVersion: 3, ID: new Uint8Array(0), Addr: new Uint8Array(0) };
const RESPONSE = encodeRaftResponse({ kind: "timeoutNow", error: "", body: HEADER });
const DIAL_MS = 10;
const TIMEOUT_MS = 1000;

/** Returns a connection whose peer accepts each dial after `DIAL_MS`, and responds on demand. */
function setUp({ ignoresAbort = false } = {}) {
  const { clock } = simPlatform({ seed: 1 });
  const streams: Duplex[] = [];
  const connection = new PipelinedConnection({
    clock,
    dial(signal) {
      const stream = new Duplex({ read() {}, write: (_bytes, _encoding, done) => done() });
      streams.push(stream);
      return new Promise((resolve, reject) => {
        const timer = clock.after(DIAL_MS, () => resolve(stream));
        if (ignoresAbort) return;
        signal.addEventListener("abort", () => {
          timer[Symbol.dispose]();
          stream.destroy();
          reject(signal.reason);
        });
      });
    },
  });
  /** "answered" or the error of each request that has ended, in order. */
  const outcomes: string[] = [];
  const record = (response: Promise<unknown>): void => {
    void response.then(() => "answered", messageOf).then((outcome) => outcomes.push(outcome));
  };
  return {
    clock,
    connection,
    streams,
    outcomes,
    record,
    send: () => record(connection.send(REQUEST, TIMEOUT_MS)),
    areOpen: () => streams.map(({ destroyed }) => !destroyed),
  };
}

describe("replacing a connection", () => {
  test("does nothing if none has been opened", () => {
    const { connection, streams } = setUp();
    connection.replace();
    expect(streams).toEqual([]);
  });

  test("does nothing if it has been closed", async () => {
    const { clock, connection, streams, send } = setUp();
    send();
    await clock.run(2 * TIMEOUT_MS);
    connection.replace();
    expect(streams).toHaveLength(1);
  });

  test("closes the previous one when its requests are answered", async () => {
    const { clock, connection, streams, outcomes, send, areOpen } = setUp();
    send();
    connection.replace();
    await clock.run(2 * DIAL_MS);
    expect(areOpen()).toEqual([true, true]);

    streams[0]?.push(RESPONSE);
    await clock.run(1);
    expect([outcomes, areOpen()]).toEqual([["answered"], [false, true]]);
  });

  test("twice keeps only the later replacement", async () => {
    const { clock, connection, send, areOpen } = setUp();
    send();
    connection.replace();
    connection.replace();
    await clock.run(2 * DIAL_MS);
    expect(areOpen()).toEqual([true, false, true]);
  });

  test("drops the replacement if a request has opened a new connection in the meantime", async () => {
    const { clock, connection, streams, send, areOpen } = setUp();
    send();
    await clock.run(DIAL_MS);
    connection.replace();
    streams[0]?.destroy();
    await clock.run(1);
    send();
    await clock.run(2 * DIAL_MS);
    expect(areOpen()).toEqual([false, false, true]);
  });
});

test("a series of requests shares one timer, and each request has its whole timeout", async () => {
  const { clock, streams, outcomes, send } = setUp();
  const timerCounts: number[] = [];
  for (const pauseMs of [0, 0, 100, 0]) {
    await clock.run(pauseMs);
    send();
    await clock.run(DIAL_MS);
    streams[0]?.push(RESPONSE);
    await clock.run(1);
    timerCounts.push(clock.timerCount);
  }
  expect(timerCounts).toEqual([0, 1, 0, 1]);

  send();
  await clock.run(TIMEOUT_MS - 1);
  expect(outcomes.slice(4)).toEqual([]);
  await clock.run(2);
  expect(outcomes.slice(4)).toEqual(["response timed out"]);
});

test("refuses a request beyond the limit of the pipeline, and keeps the others", async () => {
  const { clock, outcomes, send } = setUp();
  for (let count = 0; count <= PIPELINED_MAX; count += 1) send();
  await clock.run(DIAL_MS);
  expect(outcomes).toEqual(["too many pending requests"]);
});

test("gives each request its own timeout", async () => {
  const { clock, streams, outcomes, send } = setUp();
  send();
  await clock.run(300);
  send();
  streams[0]?.push(RESPONSE);
  await clock.run(TIMEOUT_MS - 1);
  expect(outcomes).toEqual(["answered"]);
  await clock.run(1);
  expect(outcomes).toEqual(["answered", "response timed out"]);
});

test("closes the connection after a response that it cannot decode", async () => {
  const { clock, streams, outcomes, send, areOpen } = setUp();
  send();
  await clock.run(DIAL_MS);
  streams[0]?.push(Uint8Array.of(0xc1));
  await clock.run(1);
  expect([outcomes.length, areOpen()]).toEqual([1, [false]]);
  expect(outcomes).not.toContain("answered");
});

test("rejects a request whose body cannot be read", async () => {
  const { clock, connection, outcomes, record, areOpen } = setUp();
  async function* body(): AsyncGenerator<Uint8Array> {
    yield Uint8Array.of(1);
    throw new Error("the snapshot is damaged");
  }
  record(connection.sendWith(REQUEST, body(), TIMEOUT_MS));
  await clock.run(2 * DIAL_MS);
  expect([outcomes, areOpen()]).toEqual([["the snapshot is damaged"], [false]]);
});

test("rejects its requests when it is disposed, and closes a stream that opens later", async () => {
  const { clock, connection, outcomes, send, areOpen } = setUp({ ignoresAbort: true });
  send();
  connection[Symbol.dispose]();
  await clock.run(2 * DIAL_MS);
  expect([outcomes, areOpen()]).toEqual([["the transport is closed"], [false]]);
});

test("stops reading a body when the peer closes the connection", async () => {
  const { clock, connection, streams, outcomes, record } = setUp();
  let count = 0;
  async function* body(): AsyncGenerator<Uint8Array> {
    for (; count < 100; count += 1) {
      await new Promise<void>((resolve) => clock.after(10, resolve));
      yield new Uint8Array(100_000);
    }
  }
  record(connection.sendWith(REQUEST, body(), TIMEOUT_MS));
  await clock.run(DIAL_MS + 25);
  streams[0]?.destroy();
  await clock.run(100);
  expect([outcomes, count]).toEqual([["the connection was closed"], 2]);
});
