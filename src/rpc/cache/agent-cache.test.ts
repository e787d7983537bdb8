import { describe, expect, test, vi } from "vitest";
import {
  AccessRecorder,
  ALLOW_ALL,
  createAuthorizer,
  DENY_ALL,
  type ResolvedToken,
} from "../../acl/index.ts";
import { loadConfig, type AclConfig } from "../../config/index.ts";
import { testConfig } from "../../config/testkit.ts";
import { RollcallError } from "../../errors/index.ts";
import { testMemory } from "../../limits/testkit.ts";
import { pause } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { noServers, unknownOutcome } from "../call-failure.ts";
import { AgentCache, ANY_AGE, type CacheControl, type SavedResults } from "./agent-cache.ts";
import { DEFAULT_QUERY, type QueryOptions } from "../methods/query.ts";
import type { Delegate } from "../methods/table.ts";

const HOUR_MS = 3_600_000;
const NEVER = new AbortController().signal;
const READER: ResolvedToken = { accessor: "a", authorizer: createAuthorizer([], "allow") };

/** A cache in front of servers whose only state is their index. */
function startCache(
  settings = testConfig.cache,
  createReply = (reply: object): object => reply,
  acl: Partial<AclConfig> = {},
) {
  const { clock, scheduler } = simPlatform({ seed: 1 });
  const servers = {
    index: 1,
    error: undefined as Error | undefined,
    ageMs: 0,
    /** Whether tokens are never resolved. */
    isSilent: false,
    callCount: 0,
    blockedCount: 0,
    /** Undefined if it was deleted. */
    token: READER as ResolvedToken | undefined,
  };
  let lastToken = READER;
  /** In an outage, a token keeps its last known permissions. */
  const resolve = async (): Promise<ResolvedToken> => {
    if (servers.isSilent) await new Promise(() => {});
    if (servers.error !== undefined) return lastToken;
    if (servers.token === undefined) throw new RollcallError("request/forbidden", "ACL not found");
    return (lastToken = servers.token);
  };
  let changed = new AbortController();
  const call = async (_method: string, args: QueryOptions, { signal = NEVER } = {}) => {
    servers.callCount += 1;
    if (args.MinQueryIndex === servers.index && servers.error === undefined) {
      servers.blockedCount += 1;
      await pause(clock, HOUR_MS, AbortSignal.any([signal, changed.signal]));
      servers.blockedCount -= 1;
    }
    if (servers.error !== undefined) throw servers.error;
    const meta = { Index: servers.index, KnownLeader: true, LastContactMs: servers.ageMs };
    return createReply({ value: {}, meta });
  };
  const memory = testMemory(25_000_000);
  const outdatedAges: number[] = [];
  const cache = new AgentCache({
    memory,
    clock,
    scheduler,
    config: () => ({ acl: { ...testConfig.acl, ...acl }, cache: settings }),
    onOutdated: (ageMs) => outdatedAges.push(ageMs),
    delegate: { call } as Delegate,
    permissions: { resolve, recorder: new AccessRecorder(() => clock.now()) },
  });
  const show = ({ reply, ageMs }: Awaited<ReturnType<typeof cache.read<"Catalog.NodeServices">>>) =>
    `${reply.meta.Index} ${ageMs === undefined ? "miss" : `age ${ageMs}`}`;
  const reader =
    (method: string) =>
    (Node: string, control: Partial<CacheControl> = {}) =>
      cache
        .read(
          method as "Catalog.NodeServices",
          { ...DEFAULT_QUERY, Node },
          { ...ANY_AGE, ...control },
        )
        .then(show);
  return {
    clock,
    servers,
    memory,
    inner: cache,
    outdatedAges,
    resultCount: () => [...cache.results()].length,
    execute: reader("PreparedQuery.Execute"),
    read: reader("Catalog.NodeServices"),
    readIntentions: reader("Intention.Match"),
    wait: (MinQueryIndex: number, signal = NEVER, MaxQueryTimeMs = 60_000) => {
      const args = { ...DEFAULT_QUERY, Node: "a", MinQueryIndex, MaxQueryTimeMs };
      return cache.wait("Catalog.NodeServices", args, ANY_AGE, signal).then(show);
    },
    change: async (to: Partial<typeof servers>): Promise<void> => {
      await clock.run(0);
      Object.assign(servers, to);
      changed.abort();
      changed = new AbortController();
      await clock.run(0);
    },
    [Symbol.dispose]: () => cache[Symbol.dispose](),
  };
}
const noLeader = new RollcallError("raft/no-leader");

describe("a result that can block", () => {
  test("follows changes with one query for all callers", async () => {
    using cache = startCache();
    expect(await Promise.all([cache.read("a"), cache.read("a")])).toEqual(["1 miss", "1 miss"]);
    await cache.clock.run(5000);
    expect(await cache.read("a", { maxAgeMs: 0 })).toBe("1 age 0");
    expect(cache.servers.callCount).toBe(2);
    await cache.change({ index: 2 });
    expect(await cache.read("a")).toBe("2 age 0");
  });

  test("ages while the servers fail, and is current again after they are back", async () => {
    using cache = startCache();
    await cache.read("a");
    await cache.change({ error: noLeader });
    await cache.clock.run(60_000);
    expect(await cache.read("a")).toBe("1 age 60000");
    await expect(cache.read("a", { maxAgeMs: 59_000 })).rejects.toThrow("No cluster leader");
    expect(await cache.read("a", { maxAgeMs: 0, staleIfErrorMs: 61_000 })).toBe("1 age 60000");
    await cache.change({ error: undefined });
    await cache.clock.run(30_000);
    expect(await cache.read("a")).toBe("1 age 0");
  });

  test("counts the time in which a failure was not noticed", async () => {
    using cache = startCache();
    await cache.read("a");
    await cache.clock.run(100_000);
    await cache.change({ error: noLeader });
    expect(await cache.read("a")).toBe("1 age 30000");
  });

  test("has the age of a server that knows a leader and does not keep up", async () => {
    using cache = startCache();
    await cache.read("a");
    await cache.change({ ageMs: 9000 });
    expect(await cache.read("a")).toBe("1 age 9000");
  });

  test("is discarded when the servers refuse the token", async () => {
    using cache = startCache();
    await cache.read("a");
    const waiting = cache.wait(1).catch((error: Error) => error.message);
    await cache.change({ error: new RollcallError("request/forbidden", "ACL not found") });
    expect(await waiting).toBe("ACL not found");
    await expect(cache.read("a")).rejects.toThrow("ACL not found");
  });

  test("answers blocking queries after a change, a restore, or their timeout", async () => {
    using cache = startCache();
    const first = cache.wait(1);
    await cache.change({ index: 5 });
    expect(await first).toBe("5 miss");
    const restored = cache.wait(5);
    await cache.change({ index: 3 });
    expect(await restored).toBe("3 miss");
    const unchanged = cache.wait(3);
    await cache.change({ error: noLeader });
    expect(await cache.clock.until(unchanged)).toBe("3 age 60000");
  });

  test("is no longer followed after three idle days", async () => {
    using cache = startCache();
    await cache.read("a");
    await cache.clock.run(48 * HOUR_MS);
    await cache.read("a");
    await cache.clock.run(71 * HOUR_MS);
    expect(cache.servers.blockedCount).toBe(1);
    await cache.clock.run(2 * HOUR_MS);
    expect(cache.servers.blockedCount).toBe(0);
  });

  test("is no longer followed soon after a single request, and is then fetched again", async () => {
    using cache = startCache();
    await cache.read("a");
    await cache.clock.run(2 * HOUR_MS);
    expect([cache.servers.callCount, cache.servers.blockedCount]).toEqual([2, 0]);
    await cache.change({ index: 2 });
    expect(await Promise.all([cache.read("a"), cache.read("a")])).toEqual(["2 miss", "2 miss"]);
    // The requests were two hours apart.
    await cache.clock.run(4.5 * HOUR_MS);
    expect(cache.servers.blockedCount).toBe(1);
    await cache.clock.run(HOUR_MS);
    expect(cache.servers.blockedCount).toBe(0);
  });

  test("that is no longer followed is returned in an outage with its age, and is current afterward", async () => {
    using cache = startCache();
    await cache.read("a");
    await cache.clock.run(3 * HOUR_MS);
    await cache.change({ index: 2, error: noLeader });
    await expect(cache.read("a", { maxAgeMs: HOUR_MS })).rejects.toThrow("No cluster leader");
    expect(await cache.read("a")).toBe(`1 age ${2 * HOUR_MS}`);
    await cache.change({ error: undefined });
    await cache.clock.run(5000);
    expect(await cache.read("a")).toBe("2 age 0");
  });

  test("that is no longer followed is refused once the servers refuse its token", async () => {
    using cache = startCache();
    await cache.read("a");
    await cache.clock.run(3 * HOUR_MS);
    await cache.change({ error: new RollcallError("request/forbidden", "ACL not found") });
    await expect(cache.read("a")).rejects.toThrow("ACL not found");
    expect(cache.resultCount()).toBe(0);
  });

  test.each([
    ["stays valid", READER, "1 age"],
    ["was deleted", undefined, "No cluster leader"],
    ["has lost its permissions", { ...READER, authorizer: DENY_ALL }, "No cluster leader"],
  ])(
    "that is no longer followed needs a valid token in a later outage: the token %s",
    async (_name, token, expected) => {
      using cache = startCache();
      await cache.read("a");
      await cache.clock.run(3 * HOUR_MS);
      await cache.change({ token });
      await cache.clock.run(61_000);
      await cache.change({ error: noLeader });
      expect(await cache.read("a").catch(String)).toContain(expected);
    },
  );

  test("stays followed while a caller waits for it, and if it has intentions", async () => {
    using cache = startCache();
    await cache.readIntentions("a");
    const waiting = cache.wait(1, NEVER, 5 * HOUR_MS);
    await cache.clock.run(3.5 * HOUR_MS);
    expect(cache.servers.blockedCount).toBe(2);
    await cache.change({ index: 2 });
    expect(await waiting).toBe("2 miss");
  });

  test("cache.entry_fetch_rate and cache.entry_fetch_max_burst limit its refreshes", async () => {
    const argv = ["-dev", "-hcl=cache { entry_fetch_rate = 0.1, entry_fetch_max_burst = 3 }"];
    const { config } = await loadConfig({ argv, platform: simPlatform({ seed: 1 }) });
    using cache = startCache(config.cache);
    await cache.read("a");
    for (let index = 2; index < 10; index += 1) await cache.change({ index });
    expect(await cache.read("a")).toBe("4 age 0");
    await cache.clock.run(10_000);
    expect(await cache.read("a")).toBe("9 age 0");
  });

  test("waits with too high an index do not use up cache.entry_fetch_rate", async () => {
    using cache = startCache({ ...testConfig.cache, fetchRate: 0.1, fetchMaxBurst: 3 });
    await cache.read("a");
    const waiting = Array.from({ length: 20 }, () => cache.wait(100));
    await cache.clock.until(Promise.all(waiting));

    for (const index of [2, 3]) await cache.change({ index });
    expect(await cache.read("a")).toBe("3 age 0");
  });
});

describe("the result of a prepared query", () => {
  test("ages from its fetch, and max-age replaces it", async () => {
    using cache = startCache();
    await cache.execute("a");
    await cache.change({ index: 2 });
    await cache.clock.run(2000);
    expect(await cache.execute("a", { maxAgeMs: 2000 })).toBe("1 age 2000");
    expect(await cache.execute("a", { maxAgeMs: 1000 })).toBe("2 miss");
    expect(await cache.execute("a")).toBe("2 age 0");
    expect(await cache.execute("a", { maxAgeMs: 0 })).toBe("2 miss");
  });

  test("can be older with stale-if-error", async () => {
    using cache = startCache();
    await cache.execute("a");
    await cache.change({ error: noLeader });
    await cache.clock.run(5000);
    const execute = (name: string, staleIfErrorMs: number) =>
      cache.execute(name, { maxAgeMs: 1000, staleIfErrorMs });
    expect(await execute("a", 6000)).toBe("1 age 5000");
    await expect(execute("a", 5000)).rejects.toThrow("No cluster leader");
    await expect(execute("new", 6000)).rejects.toThrow("No cluster leader");
  });

  test.each(["request/forbidden", "request/not-found"] as const)(
    "is discarded after %s, despite stale-if-error",
    async (code) => {
      using cache = startCache();
      await cache.execute("a");
      await cache.change({ error: new RollcallError(code, "gone") });
      const control = { maxAgeMs: 0, staleIfErrorMs: Infinity };
      await expect(cache.execute("a", control)).rejects.toThrow("gone");
      await expect(cache.execute("a")).rejects.toThrow("gone");
    },
  );
});

test("evicts the least recently used of too many results, and ends its query", async () => {
  using cache = startCache();
  await cache.read("old");
  await cache.read("used");
  for (let i = 0; i < 200; i += 1) {
    await cache.execute(`q${i}`);
    await cache.read("used");
  }
  await cache.clock.run(0);
  expect(cache.servers.blockedCount).toBe(1);
  expect(await cache.read("used")).toBe("1 age 0");
  expect(await cache.read("old")).toBe("1 miss");
});

test.each(["the heap is full", "it is closed"])(
  "drops all results and ends their queries when %s",
  async (cause) => {
    using cache = startCache();
    await Promise.all([cache.read("a"), cache.read("b"), cache.execute("q")]);
    await cache.clock.run(0);
    expect([cache.resultCount(), cache.servers.blockedCount]).toEqual([3, 2]);
    if (cause === "it is closed") cache[Symbol.dispose]();
    else cache.memory.clearCaches();
    await cache.clock.run(0);
    expect([cache.resultCount(), cache.servers.blockedCount]).toEqual([0, 0]);
    expect(cache.clock.timerCount).toBe(0);
  },
);

test("evicts a result that grows beyond the cache, and ends its query", async () => {
  let Notes = "";
  using cache = startCache(undefined, (reply) => ({ ...reply, Notes }));
  await cache.read("a");
  Notes = "x".repeat(25_000_000);
  await cache.change({ index: 2 });
  expect([cache.resultCount(), cache.servers.blockedCount]).toEqual([0, 0]);
});

test("keeps fewer results if they are large", async () => {
  const Notes = "x".repeat(50_000);
  using cache = startCache(undefined, (reply) => ({ ...reply, Notes }));
  for (let i = 0; i < 40; i += 1) await cache.execute(`k${i}`);
  expect([await cache.execute("k39"), await cache.execute("k0")]).toEqual(["1 age 0", "1 miss"]);
});

test("returns at once from a wait for an older index, or for a result that cannot block", async () => {
  using cache = startCache();
  const args = { ...DEFAULT_QUERY, MinQueryIndex: 1, MaxQueryTimeMs: 60_000 } as never;
  expect(await cache.wait(0)).toBe("1 miss");
  expect(
    (await cache.inner.wait("PreparedQuery.Execute", args, ANY_AGE, NEVER)).ageMs,
  ).toBeUndefined();
});

test("passes a wait on to the servers if the result is too large for the cache", async () => {
  const Notes = "x".repeat(2_000_000);
  using cache = startCache(undefined, (reply) => ({ ...reply, Notes }));
  const waiting = cache.wait(1);
  await cache.change({ index: 2 });
  expect(await waiting).toBe("2 miss");
});

test("discards a result that is older than one that a client has seen", async () => {
  using cache = startCache();
  const discardOlder = (Index: number, value: object = { isChanged: true }): number => {
    const received = { value, meta: { Index, KnownLeader: true, LastContactMs: 0 } };
    cache.inner.discardOlder("Catalog.NodeServices", { ...DEFAULT_QUERY, Node: "a" }, received);
    return cache.resultCount();
  };
  await cache.read("a");
  // An equal result stays, because it must serve during an outage.
  expect(discardOlder(2, {})).toBe(1);
  expect([1, 2, 3].map((index) => discardOlder(index))).toEqual([1, 0, 0]);
});

test("stores no result that arrives after it was closed", async () => {
  const cache = startCache();
  const reading = cache.read("a");
  cache[Symbol.dispose]();
  expect([await reading, cache.resultCount(), cache.clock.timerCount]).toEqual(["1 miss", 0, 0]);
});

test("reports only the results that no blocking query keeps current as outdated", async () => {
  using cache = startCache();
  for (const read of [cache.read, cache.read, cache.execute, cache.execute]) await read("a");
  await cache.change({ error: noLeader });
  await cache.clock.run(1000);
  await cache.read("a");
  expect(cache.outdatedAges).toEqual([1000]);
});

test("does not return the result of a prepared query three days after its last request", async () => {
  using cache = startCache();
  await cache.execute("a");
  cache.clock.advance(72 * HOUR_MS);
  expect(await cache.execute("a")).toBe("1 miss");
});

test.each([
  ["other permissions", DENY_ALL, "1 miss"],
  ["all permissions of acl.down_policy", ALLOW_ALL, "1 age 0"],
])("a token that now has %s gets: %s", async (_, authorizer, expected) => {
  using cache = startCache();
  await cache.read("a");
  await cache.change({ token: { ...READER, authorizer } });
  expect(await cache.read("a")).toBe(expected);
});

test.each([
  ["extend-cache", "1 age 0"],
  ["deny", "pending"],
] as const)(
  "with the down policy %s, a token that no server resolves gets after 500 ms: %s",
  async (downPolicy, expected) => {
    using cache = startCache(undefined, undefined, { downPolicy });
    await cache.read("a");
    await cache.change({ isSilent: true });
    const read = (node: string) => cache.clock.until(cache.read(node), 500).catch(() => "pending");
    expect([await read("a"), await read("not cached")]).toEqual([expected, "pending"]);
  },
);

test.each([
  [true, 30_000, "1 age 30000"],
  [true, 30_001, "2 miss"],
  [false, 30_001, "1 age 30001"],
])(
  "with ACLs: %s, a prepared query with its own token gives after %i ms: %s",
  async (enabled, ageMs, expected) => {
    using cache = startCache(undefined, undefined, { enabled, tokenTtlMs: 30_000 });
    await cache.execute("a");
    await cache.change({ index: 2 });
    await cache.clock.run(ageMs);
    expect(await cache.execute("a")).toBe(expected);
  },
);

describe("a result from before a restart", () => {
  const SAVED = "0 age 5000";

  function startWithSaved() {
    const cache = startCache();
    const reply = { value: {}, meta: { Index: 0 } };
    const saved = {
      find: vi.fn<SavedResults["find"]>(() => ({ reply, ageMs: 5000 })),
      discard: vi.fn<SavedResults["discard"]>(),
      discardToken: vi.fn<SavedResults["discardToken"]>(),
    };
    cache.inner.saved = saved;
    return Object.assign(cache, { saved });
  }

  test("is not used while the servers respond, also with an error", async () => {
    using cache = startWithSaved();
    expect(await cache.read("a")).toBe("1 miss");
    await cache.change({ error: new RollcallError("request/not-found", "gone") });
    await expect(cache.read("b")).rejects.toThrow("gone");
    expect(cache.saved.discard).toHaveBeenLastCalledWith(
      expect.objectContaining({ args: expect.objectContaining({ Node: "b" }) }),
    );
    expect(cache.saved.discardToken).not.toHaveBeenCalled();
  });

  test.each([noServers(), unknownOutcome("EOF")])(
    "is used without further calls after '%s', until a server responds",
    async (error) => {
      using cache = startWithSaved();
      await cache.change({ error });
      expect(await Promise.all([cache.read("a"), cache.read("a")])).toEqual([SAVED, SAVED]);
      await cache.clock.run(0);
      expect([await cache.read("b"), cache.servers.callCount]).toEqual([SAVED, 2]);
      // The pauses last 1, 2 and 4 s.
      await cache.clock.run(3000);
      expect([cache.servers.callCount, cache.outdatedAges]).toEqual([4, [5000, 5000, 5000]]);

      const waiting = cache.wait(0);
      await cache.change({ error: undefined });
      expect(await cache.clock.until(waiting, 4000)).toBe("1 miss");
      expect(await cache.read("b")).toBe("1 miss");
    },
  );

  test("is used after 1.8 s without a response", async () => {
    using cache = startWithSaved();
    await cache.change({ isSilent: true });
    expect(await cache.clock.until(cache.read("a"), 1800)).toBe(SAVED);
  });

  test("is no reason for further attempts once the cache is closed", async () => {
    const cache = startWithSaved();
    await cache.change({ error: noLeader });
    await cache.read("a");
    cache[Symbol.dispose]();
    await cache.clock.run(0);
    expect(cache.clock.timerCount).toBe(0);
  });

  test.each([
    [{ maxAgeMs: 5001 }, SAVED],
    [{ maxAgeMs: 5000 }, "No cluster leader"],
    [{ maxAgeMs: 0, staleIfErrorMs: 5001 }, SAVED],
  ])("that is 5 s old gives a caller with %j: %s", async (control, expected) => {
    using cache = startWithSaved();
    await cache.change({ error: noLeader });
    expect(await cache.read("a", control).catch(String)).toContain(expected);
  });

  test("is discarded with the other results of its token when the permissions change", async () => {
    using cache = startWithSaved();
    await cache.change({ token: { ...READER, fingerprint: "first" } });
    await cache.read("a");
    await cache.inner.read(
      "Catalog.NodeServices",
      { ...DEFAULT_QUERY, Node: "a", Token: "t" },
      ANY_AGE,
    );
    await cache.change({ token: { ...READER, fingerprint: "first" } });
    await cache.read("b");
    expect(cache.resultCount()).toBe(3);
    await cache.change({ token: { ...READER, fingerprint: "second" } });
    await cache.read("c");
    expect([...cache.inner.results()].map(({ args }) => args)).toMatchObject([
      { Token: "t" },
      { Node: "c" },
    ]);
    expect(cache.saved.discardToken.mock.calls).toEqual([
      ["", "first"],
      ["", "first"],
      ["", "second"],
    ]);
  });

  test.each<[by: string, change: object]>([
    ["the check every 30 s", { token: undefined }],
    ["a blocking query", { error: new RollcallError("request/forbidden", "ACL not found") }],
  ])("is discarded when %s finds that its token was deleted", async (_, change) => {
    using cache = startWithSaved();
    await Promise.all([cache.read("a"), cache.execute("q")]);
    await cache.change(change);
    await cache.clock.run(30_000);
    expect(cache.resultCount()).toBe(0);
    expect(cache.saved.discardToken).toHaveBeenCalledWith("", "revoked");
  });
});

test.each([
  ["forgets an unused result of a service without instances", [], 0],
  ["keeps an unused result with instances for an outage", [{}], 1],
])("%s", async (_, ServiceNodes, count) => {
  using cache = startCache(undefined, (reply) => ({ ...reply, value: { ServiceNodes } }));
  const args = { ...DEFAULT_QUERY, ServiceName: "job" };
  await cache.inner.read("Catalog.ServiceNodes", args as never, ANY_AGE);
  await cache.change({ index: 2 });
  expect(cache.resultCount()).toBe(1);

  await cache.clock.run(2 * HOUR_MS);
  expect(cache.resultCount()).toBe(count);
});
