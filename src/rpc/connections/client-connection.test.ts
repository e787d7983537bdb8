// The life of a client's connection. The tests play the server, on a yamux session of their own.
import { getEventListeners } from "node:events";
import type { Duplex } from "node:stream";
import { describe, expect, test } from "vitest";
import { testMemory } from "../../limits/testkit.ts";
import { MsgpackWriter } from "../../encoding/msgpack/index.ts";
import { noLogger } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { outcomeOf } from "../call-failure.ts";
import { connectionPair } from "../testkit.ts";
import {
  PUSH_HEADER,
  rpcRequestReader,
  writeRpcResponseHeader,
  type RpcRequestHeader,
} from "../wire/index.ts";
import { YamuxSession } from "../yamux/yamux-session.ts";
import type { ByteStream, StreamEvents } from "../byte-stream.ts";
import { ClientConnection, type CallOptions } from "./client-connection.ts";
import { IncompleteReplies } from "./incomplete-replies.ts";

const DIAL_MS = 10;
/** Long enough for a call on the simulated connection. */
const ROUND_TRIP_MS = 100;

function messageWith(header: typeof PUSH_HEADER): Uint8Array {
  const writer = new MsgpackWriter();
  writeRpcResponseHeader(writer, header);
  writer.text("10.0.0.1:8300");
  return writer.finish();
}

/** A server that records the requests, and replies at once unless it `isHolding`. */
class Server {
  isHolding = false;
  readonly requests: { readonly header: RpcRequestHeader; readonly stream: ByteStream }[] = [];

  accept(stream: ByteStream): StreamEvents {
    const reader = rpcRequestReader();
    const data = (bytes: Uint8Array): void => {
      reader.add(bytes);
      const header = reader.take()?.header;
      if (header === undefined) return;
      this.requests.push({ header, stream });
      if (!this.isHolding) this.replyToLast();
    };
    return { data, ended: () => stream.end(), drained: () => {}, closed: () => {} };
  }

  replyToLast(): void {
    const { header, stream } = this.requests.at(-1) ?? expect.fail("no request");
    stream.write(messageWith({ Error: "", Seq: header.Seq, ServiceMethod: header.ServiceMethod }));
  }
}

function connect() {
  const { clock, scheduler, random } = simPlatform({ seed: 1 });
  const [clientEnd, serverEnd] = connectionPair(clock, random);
  const server = new Server();
  let session: YamuxSession | undefined;
  serverEnd.once("readable", () => {
    // The first byte is the type of the connection.
    serverEnd.read(1);
    session = new YamuxSession(serverEnd, {
      clock,
      role: "acceptor",
      accept: (stream) => server.accept(stream),
    });
  });

  const events: string[] = [];
  const connection = new ClientConnection({
    clock,
    logger: noLogger,
    datacenter: "dc1",
    serverDatacenter: "dc1",
    ownAddress: "10.0.0.2",
    incomplete: new IncompleteReplies({ clock, scheduler, memory: testMemory() }),
    dial: () => new Promise<Duplex>((resolve) => clock.after(DIAL_MS, () => resolve(clientEnd))),
    waitMaxMs: () => 1_000_000,
    idleSilenceMs: () => 8000,
    onContact: () => {},
    onGoAway: () => events.push("go away"),
    onClosed: () => events.push("closed"),
    onLost: () => events.push("lost"),
    onRefused: () => events.push("refused"),
  });
  /** Resolves to "reply", or to the outcome of the failure, or else to the error as text. */
  const call = (options: CallOptions = {}, isConsul = false): Promise<string> =>
    connection
      .call("Status.Leader", { Datacenter: "" }, options, {
        name: "s1",
        address: "",
        ...(isConsul && { tags: { Features: {} } }),
      })
      .then(
        () => "reply",
        (error: unknown) => outcomeOf(error) ?? String(error),
      );
  /** Sends a call that the server does not answer yet. */
  const startCall = async (options: CallOptions = {}) => {
    server.isHolding = true;
    const outcome = call(options);
    await clock.run(ROUND_TRIP_MS);
    return { outcome };
  };
  const serverSession = (): YamuxSession => session ?? expect.fail("no connection");
  return {
    clock,
    connection,
    clientEnd,
    serverEnd,
    server,
    serverSession,
    events,
    call,
    startCall,
  };
}

test("numbers its calls from 1, reuses their stream, and names the origin unless the server is Consul", async () => {
  const { clock, server, serverSession, call } = connect();
  await clock.until(call());
  await clock.until(call({ origin: "10.0.0.9" }));
  await clock.until(call({ origin: "10.0.0.9" }, true));
  const headers = server.requests.map(({ header }) => `${header.Seq} ${header.Origin ?? ""}`);
  expect(headers).toEqual(["1 10.0.0.2", "2 10.0.0.9", "3 "]);
  expect(serverSession().streamCount).toBe(1);
});

test("does not reuse a stream that the server has ended", async () => {
  const { clock, server, call } = connect();
  await clock.until(call());
  server.requests[0]?.stream.end();
  await clock.run(ROUND_TRIP_MS);
  expect(await clock.until(call())).toBe("reply");
});

test("closes the idle streams beyond 32 that no call has needed for 5 s", async () => {
  const { clock, serverSession, call } = connect();
  const callTogether = (count: number) =>
    clock.until(Promise.all(Array.from({ length: count }, () => call())));
  await callTogether(40);
  await clock.run(5500);
  expect(serverSession().streamCount).toBe(32);

  await callTogether(40);
  await callTogether(36);
  await clock.run(5500);
  expect(serverSession().streamCount).toBe(36);
  await clock.run(5000);
  expect(serverSession().streamCount).toBe(32);
});

describe("a call", () => {
  test("leaves no timer and no listener", async () => {
    const { clock, connection, call } = connect();
    const { signal } = new AbortController();
    expect(await clock.until(call({ signal, timeoutMs: 60_000 }))).toBe("reply");
    connection[Symbol.dispose]();
    await clock.run(ROUND_TRIP_MS);
    expect([getEventListeners(signal, "abort"), connection.callCount, clock.timerCount]).toEqual([
      [],
      0,
      0,
    ]);
  });

  test("with a timeout also ends when its caller aborts", async () => {
    const { startCall } = connect();
    const caller = new AbortController();
    const { outcome } = await startCall({ signal: caller.signal, timeoutMs: 60_000 });
    caller.abort("canceled");
    expect(await outcome).toBe("canceled");
  });

  test("whose timeout passes before the connection is open was not sent", async () => {
    const { clock, call } = connect();
    expect(await clock.until(call({ timeoutMs: DIAL_MS - 1 }))).toBe("not sent");
  });

  test("was not sent if it is interrupted before the connection is open", async () => {
    const { clock, connection, clientEnd, call } = connect();
    const outcome = call();
    connection.interrupt("the server has left");
    expect([await clock.until(outcome), clientEnd.destroyed]).toEqual(["not sent", true]);
  });

  test("receives pushed messages, which show that the server accepts the connection", async () => {
    const { clock, server, serverEnd, events, startCall } = connect();
    const pushed: string[] = [];
    await startCall({ onPush: (from) => pushed.push(from.text()) });
    server.requests[0]?.stream.write(messageWith(PUSH_HEADER));
    await clock.run(ROUND_TRIP_MS);
    serverEnd.destroy();
    await clock.run(ROUND_TRIP_MS);
    expect([pushed, events]).toEqual([["10.0.0.1:8300"], ["lost", "closed"]]);
  });
});

describe("a connection", () => {
  test.each([
    [0, ["lost", "refused", "closed"]],
    [1, ["lost", "closed"]],
  ])("that is lost after %i replies reports %j", async (replyCount, expected) => {
    const { clock, connection, serverEnd, events, call, startCall } = connect();
    if (replyCount > 0) await clock.until(call());
    const { outcome } = await startCall();
    serverEnd.destroy();
    expect([await clock.until(outcome), events, connection.isUsable]).toEqual([
      "unknown",
      expected,
      false,
    ]);
  });

  test.each(["a call", "opening"])("closes 2 minutes after %s", async (use) => {
    const { clock, connection, events, call } = connect();
    expect([connection.isOpen, connection.isUsable]).toEqual([false, true]);
    await clock.until<unknown>(use === "a call" ? call() : connection.waitUntilOpen());
    await clock.run(119_999);
    expect(events).toEqual([]);
    await clock.run(1);
    expect(events).toEqual(["closed"]);
  });

  test("stays open during a long call", async () => {
    const { clock, connection, events, call, startCall } = connect();
    await clock.until(call());
    await startCall();
    await connection.waitUntilOpen();
    await clock.run(121_000);
    expect(events).toEqual([]);
  });

  test("that the server asks to reconnect closes after its last reply", async () => {
    const { clock, server, serverSession, events, startCall } = connect();
    const { outcome } = await startCall();
    serverSession().goAway();
    await clock.run(ROUND_TRIP_MS);
    expect(events).toEqual(["go away"]);
    server.replyToLast();
    expect([await clock.until(outcome), events]).toEqual(["reply", ["go away", "closed"]]);
  });

  test("that is retired takes no calls, and gives those in progress 30 s", async () => {
    const { clock, connection, startCall } = connect();
    const { outcome } = await startCall();
    const retiredAt = clock.now();
    connection.retire();
    expect(connection.isUsable).toBe(false);
    expect([await clock.until(outcome), clock.now() - retiredAt]).toEqual(["unknown", 30_000]);
  });

  test.each([
    [false, []],
    [true, ["lost", "closed"]],
  ])(
    "to a suspected server that is silent: %s reports %j after 2 s",
    async (isSilent, expected) => {
      const { clock, connection, serverEnd, events, call } = connect();
      await clock.until(call());
      serverEnd.dropsData = isSilent;
      // The second suspicion must not postpone the end.
      for (let count = 0; count < 2; count += 1) {
        connection.closeIfSilent("suspected");
        await clock.run(1000);
      }
      expect(events).toEqual(expected);
    },
  );

  test("without a call in progress allows the longer silence", async () => {
    const { clock, serverEnd, events, call } = connect();
    await clock.until(call());
    serverEnd.dropsData = true;
    await clock.run(8000 + 6000 - ROUND_TRIP_MS);
    expect(events).toEqual([]);
    await clock.run(2 * ROUND_TRIP_MS);
    expect(events).toEqual(["lost", "closed"]);
  });
});
