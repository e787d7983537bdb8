/**
 * Subscriptions without a network: how much work they share, and how they end.
 *
 * @module-tag extended
 */
import protobuf from "protobufjs/light.js";
import { afterEach, expect, test, vi } from "vitest";
import { messageOf, RollcallError } from "../../errors/index.ts";
import { decode, type Call, type Frames } from "../../grpc/index.ts";
import { ZERO_TOKEN, type NodeService } from "../../model/index.ts";
import { pause } from "../../platform/index.ts";
import type { Delegate } from "../../rpc/index.ts";
import { aclUnderTest } from "../access/testkit.ts";
import {
  endpointsUnderTest,
  kvs,
  registration,
  type EndpointsUnderTest,
} from "../endpoints/testkit.ts";
import { ReadView } from "../state/index.ts";
import { SUBSCRIBE, type Subscription } from "./subscribe-proto.ts";
import { Subscriptions } from "./subscriptions.ts";
import { eventsIn, summaryOf } from "./testkit.ts";

afterEach(() => void vi.restoreAllMocks());

const NO_REQUEST = decode(SUBSCRIBE.request, new Uint8Array(0));

/** The server has no feeds until a test makes it current. */
function subscriptionsOf(server: EndpointsUnderTest, delegate: Delegate = server.delegate) {
  const { store, platform } = server;
  const feeds = server.createFeeds();
  const config = { datacenter: "dc1" };
  const subscriptions = new Subscriptions({ ...platform, store, delegate, feeds, config });
  store.observe(subscriptions);
  // An empty result has the index 1, which no command of a real log has.
  server.apply(kvs("set", "first"));
  return {
    feeds,
    run: (ms = 10) => platform.clock.run(ms),
    register: (node: string, service: Partial<NodeService> = {}) => {
      const body = registration(node, { service: { ID: "web", Service: "web", ...service } });
      server.apply({ type: "Register", body });
    },
    subscribe: (request: Partial<Subscription> = {}, sendMs = 0) => {
      const sent: Frames[] = [];
      const send = (frames: Frames): void => {
        platform.scheduler.spend(sendMs);
        sent.push(frames);
      };
      const call = { send } as Call;
      const leaving = new AbortController();
      const events = () => sent.flatMap(eventsIn);
      const subscriber = { sent, events, summary: () => summaryOf(events()), leaving, end: "" };
      subscriptions
        .subscribe({ ...NO_REQUEST, Topic: 1, Key: "web", ...request }, call, leaving.signal)
        .catch((error: unknown) => (subscriber.end = messageOf(error)));
      return subscriber;
    },
  };
}

const SOURCES = ["the feed", "blocking queries"];

test.each(SOURCES)(
  "10,000 subscribers with 100 tokens share one evaluation and one encoding of each change, from %s",
  async (source) => {
    const acl = await aclUnderTest();
    const { subscribe, register, run, feeds } = subscriptionsOf(acl);
    feeds.setCurrent(source === "the feed");
    const tokens: string[] = [];
    for (let at = 0; at < 100; at += 1) {
      const ServiceIdentities = [{ ServiceName: `client-${at}`, Datacenters: null }];
      const ACLToken = { ...ZERO_TOKEN, ServiceIdentities };
      tokens.push((await acl.call("ACL.TokenSet", { ACLToken, Create: true })).SecretID);
    }
    register("a");
    const evaluations = vi.spyOn(ReadView.prototype, "instances");
    // This function replaces itself at its first call.
    protobuf.Writer.create();
    const encodings = vi.spyOn(protobuf.Writer, "create");
    const subscribers = tokens.flatMap((Token) =>
      Array.from({ length: 100 }, () => subscribe({ Token })),
    );
    await run(300);
    // One instance, and the end of the snapshot.
    expect([evaluations.mock.calls.length, encodings.mock.calls.length]).toEqual([1, 2]);
    for (const node of ["b", "c", "d"]) {
      vi.clearAllMocks();
      register(node);
      await run(300);
      expect([evaluations.mock.calls.length, encodings.mock.calls.length]).toEqual([1, 1]);
    }
    const sent = subscribers.flatMap((one) => one.sent);
    expect([sent.length, new Set(sent).size]).toEqual([40_000, 4]);
    expect(subscribers.at(-1)?.summary()).toBe("+a . +b +c +d");
  },
);

test("sends a change in portions, and combines it with the next one for the subscribers that wait", async () => {
  const server = endpointsUnderTest();
  const { subscribe, register, run } = subscriptionsOf(server);
  const subscribers = Array.from({ length: 100 }, () => subscribe({}, 1));
  await run();
  for (const node of ["a", "b"]) {
    register(node);
    await server.platform.clock.settle();
  }
  await run();
  const summaries = subscribers.map((one) => one.summary());
  expect([...new Set(summaries)]).toEqual([". +a +b", ". [+a +b]"]);
});

test("a subscriber of a feed needs no blocking query until the server stops being current", async () => {
  const server = endpointsUnderTest();
  let blockingCount = 0;
  const call: Delegate["call"] = (method, args, options) => {
    if ("MinQueryIndex" in args && args.MinQueryIndex > 0) blockingCount += 1;
    return server.delegate.call(method, args, options);
  };
  const { subscribe, register, run, feeds } = subscriptionsOf(server, { call });
  feeds.setCurrent(true);
  const subscriber = subscribe();
  await run();
  register("a");
  await run();
  expect([subscriber.summary(), blockingCount]).toEqual([". +a", 0]);
  feeds.setCurrent(false);
  register("b");
  await run();
  expect([subscriber.summary(), subscriber.end, blockingCount]).toEqual([". +a +b", "", 1]);
});

test.each(SOURCES)(
  "a subscription to the mesh gets no events for other services, from %s",
  async (source) => {
    const { subscribe, register, run, feeds } = subscriptionsOf(endpointsUnderTest());
    feeds.setCurrent(source === "the feed");
    const Connect = { Native: true } as NodeService["Connect"];
    const subscriber = subscribe({ Topic: 2 });
    for (const service of [{ Connect }, { ID: "db", Service: "db" }, {}]) {
      await run();
      register("a", service);
    }
    await run();
    expect(subscriber.summary()).toBe(". +a -a");
  },
);

test.each(SOURCES)(
  "resets subscriptions after a restore, and serves the next ones, from %s",
  async (source) => {
    const server = endpointsUnderTest();
    const { subscribe, register, run, feeds } = subscriptionsOf(server);
    feeds.setCurrent(source === "the feed");
    register("a");
    const before = subscribe();
    await run();
    server.store.restore({ tables: server.store.snapshot(), lastIndex: 9 });
    const after = subscribe();
    await run();
    register("b");
    await run();
    expect([before.summary(), after.summary()]).toEqual(["+a .", "+a . +b"]);
    expect(before.end).toContain("Aborted");
  },
);

test("resets a subscription instead of sending an event that Consul's agents would refuse", async () => {
  const { subscribe, register, run } = subscriptionsOf(endpointsUnderTest());
  const subscriber = subscribe();
  await run();
  register("a", { Tags: ["x".repeat(9_000_000)] });
  await run();
  expect([subscriber.summary(), subscriber.end]).toEqual([".", expect.stringContaining("Aborted")]);
});

test("resets a subscription if another server has other instances at the same index", async () => {
  const server = endpointsUnderTest();
  const call: Delegate["call"] = async (...call) => {
    const reply = (await server.delegate.call(...call)) as object;
    await pause(server.platform.clock, 1, new AbortController().signal);
    return { ...reply, meta: { Index: 2 } } as never;
  };
  const { subscribe, register, run } = subscriptionsOf(server, { call });
  register("a");
  const subscriber = subscribe();
  await run();
  register("b");
  await run();
  expect([subscriber.summary(), subscriber.end]).toEqual([
    "+a .",
    expect.stringContaining("Aborted"),
  ]);
});

test.each([
  ["request/forbidden", "Aborted"],
  ["raft/no-leader", "No cluster leader"],
] as const)("the error %s of another datacenter ends a subscription with %s", async (code, end) => {
  const server = endpointsUnderTest();
  const error = new RollcallError(code);
  const remote = { isFailing: false };
  const call: Delegate["call"] = (method, args, options) =>
    remote.isFailing
      ? Promise.reject(error)
      : server.delegate.call(method, { ...args, Datacenter: "" }, options);
  const { subscribe, register, run } = subscriptionsOf(server, { call });
  const subscriber = subscribe({ Datacenter: "dc2" });
  await run();

  remote.isFailing = true;
  register("a");
  await run();
  expect(subscriber.end).toContain(end);

  // Another reset would make the agent subscribe again without a pause.
  const next = subscribe({ Datacenter: "dc2" });
  await run();
  expect(next.end).toBe(error.message);
});

test("a rate limit refuses new subscribers, and only delays the events of others", async () => {
  const server = endpointsUnderTest();
  const limit = { isReached: false };
  const call: Delegate["call"] = (...call) =>
    limit.isReached
      ? Promise.reject(new RollcallError("request/rate-limited"))
      : server.delegate.call(...call);
  const { subscribe, register, run } = subscriptionsOf(server, { call });
  const admitted = subscribe();
  await run();
  limit.isReached = true;
  const refused = subscribe();
  for (const node of ["a", "b"]) {
    register(node);
    await run(2000);
  }
  limit.isReached = false;
  await run(2000);
  expect([admitted.summary(), admitted.end]).toEqual([". +a +b", ""]);
  expect(refused.end).toContain("Rate limit");
});

test("all spellings of a name share one blocking query, which ends with the last subscriber", async () => {
  const server = endpointsUnderTest();
  const blocking = new Set<AbortSignal | undefined>();
  const call: Delegate["call"] = (method, args, options) => {
    if ("MinQueryIndex" in args && args.MinQueryIndex > 0) blocking.add(options?.signal);
    return server.delegate.call(method, args, options);
  };
  const { subscribe, register, run } = subscriptionsOf(server, { call });
  register("a");
  const subscribers = ["web", "WEB", "wEb"].map((Key) => subscribe({ Key }));
  await run();
  for (const { leaving } of subscribers) {
    expect([...blocking].map((signal) => signal?.aborted)).toEqual([false]);
    leaving.abort();
  }
  expect([...blocking].map((signal) => signal?.aborted)).toEqual([true]);
});

test("replaces text that is not UTF-8, which would make Consul's agents refuse all instances", async () => {
  const { subscribe, register, run } = subscriptionsOf(endpointsUnderTest());
  register("a", { Tags: ["\udc80"] });
  const { sent } = subscribe();
  await run();
  expect(Buffer.concat(sent).includes("\x03\ufffd")).toBe(true);
});

test("sends a change while jobs of many other kinds wait", async () => {
  const server = endpointsUnderTest();
  const { scheduler, clock } = server.platform;
  const { run, register, subscribe } = subscriptionsOf(server);
  const subscriber = subscribe();
  await run();
  for (let i = 0; i < 100; i += 1) {
    scheduler.add({ kind: String(i), run: () => scheduler.spend(1) });
  }
  register("n1");
  await clock.settle();
  expect(subscriber.sent).toHaveLength(2);
  expect(scheduler.countWaiting("normal")).toBeGreaterThan(50);
  await run();
});

test.each(SOURCES)(
  "sends a change during the encoding of a large snapshot, from %s",
  async (source) => {
    const server = endpointsUnderTest();
    const { subscribe, register, run, feeds } = subscriptionsOf(server);
    feeds.setCurrent(source === "the feed");
    for (let at = 0; at < 6000; at += 1) register(`n${at}`);
    const { scheduler } = server.platform;
    const wait = scheduler.wait.bind(scheduler);
    vi.spyOn(scheduler, "wait").mockImplementation((priority, client, signal) => {
      if (client === "large feeds") register("during");
      return wait(priority, client, signal);
    });

    const subscriber = subscribe();
    await run(300);
    register("n3000", { Port: 1 });
    await run(300);
    expect(subscriber.summary().split(" ").slice(6000)).toEqual([".", "+during", "+n3000"]);
  },
);
