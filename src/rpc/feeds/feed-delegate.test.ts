// A client agent's feeds. The tests play the servers.
import { getEventListeners } from "node:events";
import { describe, expect, test } from "vitest";
import { sweepNow, testMemory } from "../../limits/testkit.ts";
import type { CheckServiceNode } from "../../model/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { errorOfText, unknownOutcome } from "../call-failure.ts";
import type { CallOptions } from "../connections/client-connection.ts";
import type { RemoteServer } from "../known-server.ts";
import type { HealthServiceQuery } from "../methods/health.ts";
import type { FeedArgs } from "../methods/server-hooks.ts";
import type { Delegate } from "../methods/table.ts";
import { rpcResponseReader } from "../wire/index.ts";
import { FeedDelegate, type FeedDelegateOptions } from "./feed-delegate.ts";
import { FeedEncoder } from "./feed-events.ts";
import { instanceOn, nodeNamesOf, WEB_QUERY } from "./testkit.ts";

const [A, B] = [instanceOn("a"), instanceOn("b", { http: "critical" })];
const [S1, S2] = [
  { name: "s1", address: "s1:8300" },
  { name: "s2", address: "s2:8300" },
];

/** The server's side of one call of `Health.Feed`. */
class Feed {
  reply = (): void => {};
  fail = (_error: Error): void => {};
  readonly ended = new Promise<void>(
    (resolve, reject) => ([this.reply, this.fail] = [resolve, reject]),
  );
  readonly args: FeedArgs;
  readonly #options: CallOptions;
  readonly #encoder = new FeedEncoder(() => {});
  #sentIndex: number | undefined;

  constructor(args: FeedArgs, options: CallOptions) {
    this.args = args;
    this.#options = options;
  }

  get isOpen(): boolean {
    return this.#options.signal?.aborted === false;
  }

  push(
    index: number,
    instances = [A],
    { knownIndex = this.args.Index, hasNote = false } = {},
  ): void {
    const state = { instances, index };
    const change = this.#encoder.changeTo(state, this.#sentIndex ?? -1);
    const reader = rpcResponseReader();
    reader.add(change ?? this.#encoder.resumptionOf(state, knownIndex, hasNote));
    this.#sentIndex = index;
    this.#options.onPush?.(reader.take()?.body ?? expect.fail("incomplete message"), {
      silenceMs: 0,
      delayMaxMs: 0,
      probe: () => {},
    });
  }
}

function startAgent(memory = testMemory()) {
  const { clock, scheduler, random } = simPlatform({ seed: 1 });
  // Timeouts are extended by 1/32.
  random.float = () => 0.5;
  const feeds: Feed[] = [];
  const demoted: string[] = [];
  const servers = {
    current: S1 as RemoteServer | undefined,
    serverIn: (name: string): RemoteServer | undefined =>
      name === "unknown" ? undefined : servers.current,
    markFailed: (_name: string, { name }: RemoteServer) => void demoted.push(name),
  };
  const subscribe = (
    _server: RemoteServer,
    _method: string,
    args: FeedArgs,
    options: CallOptions,
  ) => {
    const feed = new Feed(args, options);
    feeds.push(feed);
    return feed.ended;
  };
  const query = async (_method: string, { MaxQueryTimeMs }: HealthServiceQuery) =>
    `blocking query for ${MaxQueryTimeMs} ms`;
  const delegate = new FeedDelegate({
    clock,
    scheduler,
    random,
    memory,
    config: { datacenter: "dc1", defaultQueryTimeMs: 80_000, maxQueryTimeMs: 160_000 },
    servers,
    pool: { call: subscribe } as FeedDelegateOptions["pool"],
    next: { call: query } as Delegate,
  });

  const call = (args: Partial<HealthServiceQuery>, options = {}) =>
    delegate.call(
      "Health.ServiceNodes",
      { ...WEB_QUERY, MaxQueryTimeMs: 16_000, ...args },
      options,
    );
  /** Resolves to the index and nodes of the answer, or to a description of the forwarded query. */
  const watch = async (MinQueryIndex: number, args: Partial<HealthServiceQuery> = {}) => {
    const reply = await call({ MinQueryIndex, ...args });
    return typeof reply === "string"
      ? reply
      : `${reply.meta.Index}: ${nodeNamesOf(reply.value).join()}`;
  };
  const feed = (at = -1): Feed => feeds.at(at) ?? expect.fail("no subscription");
  /** Opens a subscription, and gives it the index 10. */
  const subscribeTo = (instances: CheckServiceNode[], args = {}, hasNote = false) => {
    const answer = call({ MinQueryIndex: 1, ...args });
    feed().push(10, instances, { hasNote });
    return clock.until(answer);
  };
  return { clock, delegate, servers, demoted, feeds, feed, call, watch, subscribeTo };
}

describe("a query goes to a server", () => {
  test.each<Partial<HealthServiceQuery>>([
    { MinQueryIndex: 0 },
    { MaxQueryTimeMs: 999 },
    { IsVisit: true },
    { Consistency: "consistent" },
    { Datacenter: "unknown" },
    { PeerName: "other" },
    { Near: "a" },
    { MergeCentralConfig: true },
  ])("with %j", async (args) => {
    const { watch, feeds } = startAgent();
    expect([await watch(5, args), feeds]).toEqual([expect.stringContaining("blocking query"), []]);
  });

  test.each([undefined, { ...S1, tags: { Features: {} } }])(
    "if the server is %j",
    async (server) => {
      const { watch, feeds, servers } = startAgent();
      servers.current = server;
      expect([await watch(5), feeds]).toEqual(["blocking query for 16000 ms", []]);
    },
  );

  test("if its filter is invalid", async () => {
    const { watch, subscribeTo } = startAgent();
    await subscribeTo([A]);
    expect(await watch(10, { Filter: "==" })).toBe("blocking query for 1 ms");
  });

  test("at its timeout, if the feed has sent nothing", async () => {
    const { clock, watch, feed } = startAgent();
    expect(await clock.until(watch(5))).toBe("blocking query for 1 ms");
    expect(feed().isOpen).toBe(false);
  });

  test("after a second, if the feed is still behind the client", async () => {
    const { clock, feed, watch, subscribeTo } = startAgent();
    await subscribeTo([A]);
    expect(await clock.until(watch(11))).toBe("blocking query for 15000 ms");

    const watching = watch(11);
    await clock.run(999);
    feed().push(11, [A, B]);
    expect(await clock.until(watching)).toBe("11: a,b");
  });

  test("at once, if the feed has not reached a lower index since its last event", async () => {
    const { clock, feed, watch, subscribeTo } = startAgent();
    await subscribeTo([A]);
    await clock.until(watch(11));
    expect(await clock.until(watch(12))).toBe("blocking query for 16000 ms");

    feed().push(13, [A, B]);
    expect(await clock.until(watch(14))).toBe("blocking query for 15000 ms");
  });
});

describe("a subscription", () => {
  test("answers all queries of its token after a change, each with its own selection", async () => {
    const { clock, watch, feed, feeds, subscribeTo } = startAgent();
    await subscribeTo([A]);
    const answers = Promise.all([watch(10), watch(10, { Status: "passing" })]);
    await clock.run(1000);
    feed().push(11, [A, B]);
    expect(await clock.until(answers, 0)).toEqual(["11: a,b", "11: a"]);
    expect(feeds.map(({ args }) => args)).toEqual([
      {
        Datacenter: "dc1",
        ServiceName: "web",
        Connect: false,
        Token: "",
        Index: 0,
        Deflate: false,
      },
    ]);
  });

  test.each([
    [1000, 1031],
    [0, 82_500],
    [999_000, 165_000],
  ])("answers a query for %i ms without a change after %i ms", async (MaxQueryTimeMs, waitedMs) => {
    const { clock, watch, subscribeTo } = startAgent();
    await subscribeTo([A]);
    const startedAt = clock.now();
    expect(await clock.until(watch(10, { MaxQueryTimeMs }))).toBe("10: a");
    expect(clock.now() - startedAt).toBe(waitedMs);
  });

  test("notes that ACLs may have filtered an answer only if the query selects by content", async () => {
    const { call, feed, subscribeTo } = startAgent();
    const meta = { Index: 10, KnownLeader: true, LastContactMs: 0 };
    expect((await subscribeTo([A], { Token: "t", Status: "passing" })).meta).toEqual(meta);
    expect((await subscribeTo([A], {}, true)).meta).toEqual(meta);
    feed().push(11, [A, B]);
    expect((await call({ MinQueryIndex: 1, Status: "passing" })).meta.IsFilteredByAcls).toBe(true);
  });

  test("in another datacenter has a list of its own", async () => {
    const { watch, feed, subscribeTo } = startAgent();
    await subscribeTo([A]);
    await subscribeTo([B], { Datacenter: "dc2" });
    expect(feed().args).toMatchObject({ Datacenter: "dc2", Index: 0, Deflate: true });
    expect([await watch(1), await watch(1, { Datacenter: "dc2" })]).toEqual(["10: a", "10: b"]);
  });

  test("in another datacenter also answers the checks and short waits of its token", async () => {
    const { clock, watch, servers, feeds, subscribeTo } = startAgent();
    const check = { Datacenter: "dc2", MaxQueryTimeMs: 1 };
    const forwarded = "blocking query for 1 ms";
    expect([await watch(0, check), feeds]).toEqual([forwarded, []]);
    await subscribeTo([A]);
    await subscribeTo([A], { Datacenter: "dc2" });
    expect([await watch(0, check), await clock.until(watch(10, check))]).toEqual([
      "10: a",
      "10: a",
    ]);
    expect(await watch(0, { Datacenter: "dc2" })).toBe("blocking query for 16000 ms");
    expect(await watch(0, { ...check, Token: "other" })).toBe(forwarded);
    expect(await watch(0, { ...check, Datacenter: "" })).toBe(forwarded);
    servers.current = S2;
    expect([await watch(0, check), feeds.length]).toEqual([forwarded, 2]);
  });

  test("of another token resumes from the same list, and shares its results", async () => {
    const { feed, subscribeTo } = startAgent();
    const [first, second] = [await subscribeTo([A]), await subscribeTo([A], { Token: "t" })];
    expect(feed().args).toMatchObject({ Token: "t", Index: 10 });
    expect(second.value).toBe(first.value);
  });

  test.each([[[A]], [[A, instanceOn("c")]]])(
    "replaces a list of which a part stays",
    async (instances) => {
      const { watch, feed, subscribeTo } = startAgent();
      await subscribeTo([A, B]);
      feed().push(11, instances);
      expect(await watch(10)).toBe(`11: ${nodeNamesOf({ Nodes: instances }).join()}`);
    },
  );

  test("keeps the results of 16 selections, but not those of long ones", async () => {
    const { call, subscribeTo } = startAgent();
    const { value } = await subscribeTo([A]);
    const select = async (...ServiceTags: string[]) =>
      (await call({ MinQueryIndex: 1, ServiceTags })).value;
    expect(await select("x".repeat(512))).not.toBe(await select("x".repeat(512)));
    for (let count = 1; count < 16; count += 1) await select(`tag-${count}`);
    expect(await select()).toBe(value);
    await select("one more");
    expect(await select()).not.toBe(value);
  });

  test("ends 30 s after its last query, and the next one resumes", async () => {
    const { clock, watch, feed, subscribeTo } = startAgent();
    await subscribeTo([A]);
    await clock.until(watch(10, { MaxQueryTimeMs: 64_000 }));
    await clock.run(20_000);
    await watch(1);
    await clock.run(29_999);
    expect(feed().isOpen).toBe(true);
    await clock.run(1);
    expect([feed().isOpen, clock.timerCount]).toEqual([false, 0]);
    void watch(10);
    expect([feed().isOpen, feed().args.Index]).toEqual([true, 10]);
  });

  test("outlives an aborted query while another one waits", async () => {
    const { clock, call, watch, feed } = startAgent();
    const caller = new AbortController();
    const aborted = call({ MinQueryIndex: 5 }, { signal: caller.signal });
    const other = watch(5);
    caller.abort(new Error("canceled"));
    await expect(aborted).rejects.toThrow("canceled");
    expect([getEventListeners(caller.signal, "abort"), clock.timerCount]).toEqual([[], 1]);
    feed().push(10);
    expect(await clock.until(other)).toBe("10: a");
    await expect(call({ MinQueryIndex: 5 }, { signal: caller.signal })).rejects.toThrow("canceled");
  });

  test("moves to the server that the agent selects, and stays if there is none", async () => {
    const { clock, watch, servers, feed, feeds, subscribeTo } = startAgent();
    await subscribeTo([A]);
    const waiting = watch(10);
    servers.current = undefined;
    expect(await watch(1)).toBe("10: a");
    servers.current = S2;
    void watch(10);
    await clock.run(1);
    feed().push(11, [A]);
    expect(await clock.until(waiting)).toBe("11: a");
    expect(feeds.map(({ isOpen }) => isOpen)).toEqual([false, true]);
  });

  test.each([
    [11, "11: a"],
    [9, "blocking query for 1 ms"],
  ])("continues after a lost connection, with a server at the index %i", async (index, answer) => {
    const { clock, watch, demoted, feed, subscribeTo } = startAgent();
    await subscribeTo([A]);
    const waiting = watch(10);
    feed().fail(unknownOutcome("EOF"));
    await clock.run(1);
    feed().push(index);
    expect([await clock.until(waiting, 0), demoted]).toEqual([answer, ["s1"]]);
  });

  test("asks for all instances after an event that does not fit its list", async () => {
    const { clock, watch, feed, subscribeTo } = startAgent();
    await subscribeTo([A]);
    const waiting = watch(10, { Token: "t" });
    feed().push(11, [B]);
    await clock.run(1);
    expect(feed().args.Index).toBe(0);
    feed().push(11, [B]);
    expect(await clock.until(waiting)).toBe("11: b");
  });

  test("that the server ends makes its queries return at once", async () => {
    const { clock, watch, feed, subscribeTo } = startAgent();
    await subscribeTo([A]);
    const waiting = watch(10);
    feed().reply();
    expect(await clock.until(waiting, 0)).toBe("blocking query for 1 ms");
    void watch(10);
    expect(feed().isOpen).toBe(true);
  });

  test.each<[title: string, end: (feed: Feed) => void, isRefusal: boolean]>([
    ["a reply", (feed) => feed.reply(), true],
    ["an error", (feed) => feed.fail(errorOfText("rpc: can't find method")), true],
    ["an event that fits no list", (feed) => feed.push(10, [A], { knownIndex: 10 }), true],
    ["a lost connection", (feed) => feed.fail(unknownOutcome("EOF")), false],
  ])("that starts with %s leaves the remaining time to a query", async (_, end, isRefusal) => {
    const { clock, watch, feed } = startAgent();
    const waiting = watch(5);
    await clock.run(1000);
    end(feed());
    expect(await clock.until(waiting)).toBe("blocking query for 15000 ms");
    void watch(5);
    expect(feed().isOpen).toBe(!isRefusal);
  });

  test("that was refused is tried again after 30 s, or with another server", async () => {
    const { clock, watch, feed, servers } = startAgent();
    for (const server of [S1, S2]) {
      servers.current = server;
      void watch(5);
      expect(feed().isOpen).toBe(true);
      feed().reply();
      await clock.run(29_999);
    }
    void watch(5);
    expect(feed().isOpen).toBe(false);
    await clock.run(1);
    void watch(5);
    expect(feed().isOpen).toBe(true);
  });

  test.each(["the heap is full", "the agent stops"])("ends when %s", async (cause) => {
    const memory = testMemory();
    const { clock, delegate, feed, subscribeTo } = startAgent(memory);
    await subscribeTo([A]);
    if (cause === "the agent stops") delegate[Symbol.dispose]();
    else memory.clearCaches();
    expect([feed().isOpen, clock.timerCount]).toEqual([false, 0]);
  });

  test.each<[title: string, instances: CheckServiceNode[], Token: string]>([
    ["large instances", [instanceOn("x".repeat(100_000))], ""],
    ["long tokens", [A], "x".repeat(25_000)],
  ])(
    "of the least recently used service ends if %s fill the cache",
    async (_, instances, Token) => {
      const memory = testMemory();
      memory.cache = () => 250_000;
      const { feed, subscribeTo } = startAgent(memory);
      for (const ServiceName of ["a", "b", "c"]) {
        await subscribeTo(instances, { ServiceName, Token });
      }
      expect([feed(0).isOpen, feed(2).isOpen]).toEqual([false, true]);
    },
  );
});

test.each([
  ["keeps the instances of a service with a subscription", 0, 10],
  ["drops the instances of a service without one", 60_000, 0],
])("a sweep %s", async (_, idleMs, knownIndex) => {
  const memory = testMemory();
  const { clock, watch, feed, subscribeTo } = startAgent(memory);
  await subscribeTo([A]);
  await clock.run(idleMs);
  sweepNow(memory, 2);

  void watch(10, { Token: "another" });
  expect([feed(0).isOpen, feed(1).args.Index]).toEqual([idleMs === 0, knownIndex]);
});
