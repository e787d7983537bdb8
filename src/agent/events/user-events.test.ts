import { describe, expect, test } from "vitest";
import { LAN_PROFILE } from "../../gossip/index.ts";
import { startSerf, type Serf } from "../../gossip/serf/index.ts";
import { regexMatcher } from "../../model/filter/index.ts";
import { DEFAULT_SERVICE, type UserEventRequest } from "../../model/index.ts";
import { noLogger } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { encodeConsulUserEvent, serfNameOfEvent } from "../../rpc/wire/index.ts";
import { UserEvents } from "./user-events.ts";

/** Creates the user events of an agent in a pool without other members. */
const HERE = { datacenter: "", token: "" };

async function underTest() {
  const platform = simPlatform({ seed: 1 });
  const service = { ...DEFAULT_SERVICE, ID: "web-1", Service: "web", Tags: ["v1", "eu"] };
  const pool: Serf = await startSerf({
    platform,
    logger: noLogger,
    name: "node-a",
    bind: { host: "127.0.0.1", port: 8301 },
    protocol: 4,
    tags: {},
    profile: LAN_PROFILE,
    compilePattern: regexMatcher,
    listener: (event) => {
      if (event.kind === "user") events.receive(event);
    },
  });
  const events = new UserEvents({
    ...platform,
    logger: noLogger,
    nodeName: "node-a",
    services: () => [service],
    send: async (name, payload) => {
      pool.fireEvent(serfNameOfEvent(name), payload);
      await platform.clock.settle();
    },
    startRemoteExec: undefined,
  });
  return { platform, events };
}

const request = (of: Partial<UserEventRequest>): UserEventRequest => ({
  Name: "abc",
  Payload: null,
  NodeFilter: "",
  ServiceFilter: "",
  TagFilter: "",
  ...of,
});

describe("stores an event only if its filters match", () => {
  test.each<readonly [Partial<UserEventRequest>, boolean]>([
    [{}, true],
    [{ NodeFilter: "^node-" }, true],
    [{ NodeFilter: "^other" }, false],
    [{ ServiceFilter: "we" }, true],
    [{ ServiceFilter: "web-1" }, true],
    [{ ServiceFilter: "db" }, false],
    [{ ServiceFilter: "web", TagFilter: "^v1$" }, true],
    [{ ServiceFilter: "web", TagFilter: "v2" }, false],
    [{ NodeFilter: "x", ServiceFilter: "web" }, false],
  ])("%j: %s", async (of, isStored) => {
    const { events } = await underTest();
    await events.fire(request(of), HERE);
    expect(events.events).toHaveLength(isStored ? 1 : 0);
  });
});

describe("rejects invalid filters with Consul's text", () => {
  test.each<readonly [Partial<UserEventRequest>, string]>([
    [{ TagFilter: "x" }, "Cannot provide tag filter without service filter"],
    [{ NodeFilter: "(" }, "Invalid node filter: error parsing regexp: missing closing ): `(`"],
    [
      { ServiceFilter: "(" },
      "Invalid service filter: error parsing regexp: missing closing ): `(`",
    ],
    [
      { ServiceFilter: "x", TagFilter: "(" },
      "Invalid tag filter: error parsing regexp: missing closing ): `(`",
    ],
  ])("%j", async (of, text) => {
    const { events } = await underTest();
    await expect(events.fire(request(of), HERE)).rejects.toThrow(text);
    expect(events.events).toEqual([]);
  });
});

// Measured with Consul 1.8.7: the largest payload that it sends.
describe("size limit", () => {
  const n = (count: number): string => "n".repeat(count);
  test.each<readonly [Partial<UserEventRequest>, number]>([
    [{}, 410],
    [{ Name: "abcdefghij" }, 396],
    [{ NodeFilter: "x" }, 405],
    [{ NodeFilter: "x", ServiceFilter: "yy", TagFilter: "z" }, 394],
    [{ Name: n(200) }, 14],
    [{ NodeFilter: n(200) }, 206],
    [{ NodeFilter: n(40) }, 365],
  ])("%j: at most %i bytes of payload", async (of, longest) => {
    const { events } = await underTest();
    const Payload = new Uint8Array(longest);
    expect(await events.fire(request({ ...of, Payload }), HERE)).toMatchObject({ LTime: 0 });
    const fired = events.fire(request({ ...of, Payload: new Uint8Array(longest + 1) }), HERE);
    await expect(fired).rejects.toThrow(
      "encoded user event exceeds configured limit of 512 bytes after encoding",
    );
  });

  test("rejects a payload above the limit before encoding it", async () => {
    const { events } = await underTest();
    const fired = events.fire(request({ Payload: new Uint8Array(600) }), HERE);
    await expect(fired).rejects.toThrow(
      '1 error occurred:\n\t* error broadcasting event to segment "": user event exceeds configured limit of 512 bytes before encoding\n\n',
    );
  });
});

test("keeps the latest 256 events, oldest first, with increasing Lamport times", async () => {
  const { events, platform } = await underTest();
  for (let i = 0; i < 300; i++) await events.fire(request({ Name: `e${i}` }), HERE);
  await platform.clock.run(1);
  expect(events.events).toHaveLength(256);
  expect(events.events[0]).toMatchObject({ Name: "e44", LTime: 45 });
  expect(events.events.at(-1)).toMatchObject({ Name: "e299", LTime: 300 });
  expect(new Set(events.events.map(({ ID }) => ID)).size).toBe(256);
});

test("waitForChange resolves at the next event, after the timeout, and when aborted", async () => {
  const { events, platform } = await underTest();
  const log: string[] = [];
  const wait = (name: string, signal = new AbortController().signal): Promise<void> =>
    events.waitForChange(events.events, 1000, signal).then(() => void log.push(name));
  const abort = new AbortController();
  const aborted = wait("abort", abort.signal);
  abort.abort();
  await aborted;
  const first = wait("event");
  await events.fire(request({}), HERE);
  await first;
  const second = wait("time");
  platform.clock.advance(1000);
  await second;
  expect(log).toEqual(["abort", "event", "time"]);
  await events.waitForChange([], 1000, abort.signal);
});

test("checks the filters of one expensive event in each iteration of the event loop, for a limited time", async () => {
  const platform = simPlatform({ seed: 1 });
  let serviceCount = 0;
  const events = new UserEvents({
    ...platform,
    // Each service takes a millisecond.
    clock: {
      now: () => platform.clock.now() + serviceCount,
      after: platform.clock.after.bind(platform.clock),
    } as never,
    logger: noLogger,
    nodeName: "node-a",
    *services() {
      for (;;) {
        platform.scheduler.spend(1);
        yield { ...DEFAULT_SERVICE, Service: `s${(serviceCount += 1)}` };
      }
    },
    send: async () => {},
    startRemoteExec: undefined,
  });
  for (const ServiceFilter of ["none", "none", ""]) {
    const event = {
      ...request({ ServiceFilter }),
      ID: "1",
      Version: 1,
      Payload: new Uint8Array(0),
    };
    const payload = encodeConsulUserEvent(event);
    events.receive({
      kind: "user",
      name: serfNameOfEvent("abc"),
      payload,
      ltime: 1,
      coalesce: false,
    });
  }
  await platform.clock.settle();
  expect(serviceCount).toBe(501);
  await platform.clock.run(1);
  expect(serviceCount).toBe(1002);
  expect(events.events).toMatchObject([{ ServiceFilter: "" }]);
});
