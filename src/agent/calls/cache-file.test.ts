// The file of `cache.persist`, with an agent cache in front of fake servers.
// test/sim/agent/outage.test.ts restarts complete agents.
import process from "node:process";
import { describe, expect, test } from "vitest";
import { AccessRecorder, DENY_ALL, tokenNotFound, type ResolvedToken } from "../../acl/index.ts";
import { loadConfig } from "../../config/index.ts";
import { testConfig } from "../../config/testkit.ts";
import { RollcallError } from "../../errors/index.ts";
import { testMemory } from "../../limits/testkit.ts";
import { RandomBytes } from "../../encoding/msgpack/testkit.ts";
import { noLogger, pause, withChecksum, withDiskDeadlines } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import {
  AgentCache,
  ANY_AGE,
  DEFAULT_QUERY,
  noServers,
  type CacheControl,
  type Delegate,
  type QueryOptions,
} from "../../rpc/index.ts";
import { CacheFile } from "./cache-file.ts";

const PATH = "/data/agent-cache.json";
const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const NEVER = new AbortController().signal;
const METHOD = "Catalog.ListServices";

const configOf = async (hcl: string) => {
  const argv = ["-data-dir=/data", "-bind=10.0.0.1", `-hcl=${hcl}`];
  return (await loadConfig({ argv, platform: simPlatform({ seed: 1 }) })).config;
};
const CONFIG = await configOf('cache { persist = "24h" }');

/**
 * A machine, and servers whose only service has `tag`. They are silent while `error` is "silence".
 */
async function createMachine(memoryBytes = 25_000_000) {
  const platform = simPlatform({ seed: 1 });
  const { clock, disk } = platform;
  await disk.makeDirectory("/data");
  const token = (fingerprint: string, expiresAtMs = Infinity): ResolvedToken => ({
    accessor: "",
    authorizer: Object.create(DENY_ALL) as typeof DENY_ALL,
    fingerprint,
    expiresAtMs,
  });
  const servers = {
    index: 1,
    tag: "old",
    error: undefined as Error | "silence" | undefined,
    token: token("first") as ResolvedToken | undefined,
  };
  let changed = new AbortController();
  const call = async (_method: string, args: QueryOptions, { signal = NEVER } = {}) => {
    const isBlocked = args.MinQueryIndex === servers.index && servers.error === undefined;
    if (isBlocked) await pause(clock, 5 * MINUTE_MS, AbortSignal.any([signal, changed.signal]));
    if (servers.error === "silence") await pause(clock, 7000, signal);
    if (servers.error !== undefined) {
      throw servers.error === "silence" ? noServers() : servers.error;
    }
    const meta = { Index: servers.index, KnownLeader: true, LastContactMs: clock.now() % 47 };
    return { value: { Services: { db: [servers.tag] } }, meta };
  };
  const resolve = async (): Promise<ResolvedToken> => {
    if (servers.error !== undefined) return { accessor: "", authorizer: DENY_ALL };
    if (servers.token === undefined) throw tokenNotFound();
    return servers.token;
  };
  const warnings: string[] = [];
  const counts = { writes: 0, outdated: 0 };
  const replace = disk.replace.bind(disk);
  disk.replace = (...args) => ((counts.writes += 1), replace(...args));
  const start = async (config = CONFIG) => {
    const memory = testMemory(memoryBytes);
    const cache = new AgentCache({
      ...platform,
      memory,
      config: () => config,
      delegate: { call } as Delegate,
      permissions: { resolve, recorder: new AccessRecorder(() => clock.now()) },
      onOutdated: () => void (counts.outdated += 1),
    });
    const logger = { ...noLogger, warn: (text: string) => void warnings.push(text) };
    const options = { platform: withDiskDeadlines(platform), logger, config: () => config, cache };
    const file = await CacheFile.open(options);
    const argsOf = (Filter: string) =>
      ({ ...DEFAULT_QUERY, Token: "secret", NodeMetaFilters: {}, Filter }) as const;
    const show = (reading: ReturnType<typeof cache.read<typeof METHOD>>): Promise<string> =>
      reading.then(
        ({ reply, ageMs }) =>
          `${reply.value.Services["db"]?.[0]?.slice(0, 9)} ${ageMs === undefined ? "miss" : `${Math.round(ageMs / MINUTE_MS)} min`}`,
        (error: RollcallError) => error.code,
      );
    return {
      memory,
      /** Different names have different results in the cache. */
      read: (name = "a", control: Partial<CacheControl> = {}, more: Partial<QueryOptions> = {}) =>
        clock.until(
          show(cache.read(METHOD, { ...argsOf(name), ...more }, { ...ANY_AGE, ...control })),
        ),
      wait: (MinQueryIndex: number) => {
        const args = { ...argsOf("a"), MinQueryIndex, MaxQueryTimeMs: 5 * MINUTE_MS };
        return show(cache.wait(METHOD, args, ANY_AGE, NEVER));
      },
      async [Symbol.asyncDispose]() {
        await clock.until(file[Symbol.asyncDispose](), 2100);
        cache[Symbol.dispose]();
      },
    };
  };
  const change = async (to: Partial<typeof servers>): Promise<void> => {
    await clock.run(0);
    Object.assign(servers, to);
    changed.abort();
    changed = new AbortController();
    await clock.run(0);
  };
  return {
    clock,
    disk,
    warnings,
    counts,
    token,
    start,
    change,
    /** Runs an agent that reads these names, and then stops it and the servers. */
    async save(...names: readonly string[]): Promise<void> {
      {
        await using agent = await start();
        for (const name of names) await agent.read(name);
      }
      await change({ error: noServers() });
    },
    savedCount: (): number =>
      (JSON.parse(Buffer.from(disk.peek(PATH)).toString()) as { Results: unknown[] }).Results
        .length,
  };
}
const FAILED = "request/refused";

test.each(["-1s", "73h"])("cache.persist refuses %s", async (value) => {
  await expect(configOf(`cache { persist = "${value}" }`)).rejects.toThrow("between 0 and 72h");
  expect(testConfig.cache.persistMs).toBe(0);
});

describe("a saved result", () => {
  test("is used only while no server responds, and is counted", async () => {
    const { save, start, change, clock, counts } = await createMachine();
    await save("a", "b");
    await clock.run(HOUR_MS);
    await using agent = await start();
    expect([await agent.read(), await agent.read("other")]).toEqual(["old 60 min", FAILED]);
    await change({ error: undefined, tag: "new", index: 2 });
    await clock.run(5000);
    expect([await agent.read(), await agent.read("b")]).toEqual(["new 0 min", "new miss"]);
    expect(counts.outdated).toBe(1);
  });

  test("is used after 1.8 s of silence, and then at once", async () => {
    const { save, start, change, clock } = await createMachine();
    await save("a", "b");
    await change({ error: "silence" });
    await using agent = await start();
    const delays = [];
    for (const name of ["a", "a", "b", "a"]) {
      const since = clock.now();
      expect(await agent.read(name)).toMatch(/^old/);
      delays.push(clock.now() - since);
      await clock.run(10_000);
    }
    expect(delays).toEqual([1800, 0, 0, 0]);
  });

  test("does not replace an error of the servers", async () => {
    const { save, start, change } = await createMachine();
    await save("a");
    await change({ error: new RollcallError("dc/unknown") });
    await using agent = await start();
    expect(await agent.read()).toBe("dc/unknown");
  });

  test("obeys the limits of the caller", async () => {
    const { save, start, clock } = await createMachine();
    await save("a");
    await clock.run(2 * MINUTE_MS);
    await using agent = await start();
    expect([
      await agent.read("a", { maxAgeMs: HOUR_MS }),
      await agent.read("a", { maxAgeMs: MINUTE_MS }),
      await agent.read("a", { maxAgeMs: 0, staleIfErrorMs: HOUR_MS }),
      await agent.read("a", { staleIfErrorMs: HOUR_MS }, { MaxStaleMs: MINUTE_MS }),
    ]).toEqual(["old 2 min", FAILED, "old 2 min", FAILED]);
  });

  test("lets a blocking query wait for its timeout, or for the servers", async () => {
    const { save, start, change, clock } = await createMachine();
    await save("a");
    await using agent = await start();
    expect(await clock.until(agent.wait(1))).toBe("old 5 min");
    const waiting = agent.wait(1);
    await change({ error: undefined, tag: "new", index: 2 });
    expect(await clock.until(waiting, 6000)).toBe("new miss");
  });

  test("expires after cache.persist, however often the agent restarts in the outage", async () => {
    const { start, change, clock } = await createMachine();
    const found = [];
    for (let count = 0; count < 4; count += 1) {
      await using agent = await start();
      found.push(await agent.read());
      await change({ error: noServers() });
      await clock.run(count === 0 ? HOUR_MS : 0);
      clock.jumpWall(count === 0 ? 0 : 12 * HOUR_MS);
    }
    expect(found).toEqual(["old miss", "old 60 min", "old 780 min", FAILED]);
  });

  test("has expired if its time is in the future", async () => {
    const { save, start, clock } = await createMachine();
    await save("a");
    clock.jumpWall(-MINUTE_MS);
    await using agent = await start();
    expect(await agent.read()).toBe(FAILED);
  });
});

describe("a token", () => {
  test("finds only its own results, until it expires", async () => {
    const { save, start, change, clock, token } = await createMachine();
    await change({ token: token("first", clock.wallMs() + HOUR_MS) });
    await save("a");
    await using agent = await start();
    expect(await agent.read("a", {}, { Token: "other" })).toBe(FAILED);
    expect(await agent.read()).toBe("old 0 min");
    clock.jumpWall(HOUR_MS);
    expect(await agent.read()).toBe(FAILED);
  });

  test.each([
    ["keeps its results if it is unchanged", "first", "old 0 min"],
    ["loses its results if it has other permissions", "second", FAILED],
    ["loses its results if it was deleted", undefined, FAILED],
  ])("%s after a restart", async (_, fingerprint, expected) => {
    const { save, start, change, clock, token, disk } = await createMachine();
    await save("a", "b");
    await change({
      error: undefined,
      token: fingerprint === undefined ? undefined : token(fingerprint),
    });
    await using agent = await start();
    await agent.read("other");
    await clock.run(1);
    expect(Buffer.from(disk.peek(PATH)).includes("first")).toBe(expected !== FAILED);
    await change({ error: noServers() });
    expect(await agent.read("b")).toBe(expected);
  });

  test.each([
    ["is unchanged", "first", "old"],
    ["gets other permissions", "second", FAILED],
    ["is deleted", undefined, FAILED],
  ])(
    "that %s while nobody requests its results is noticed by the running agent",
    async (_, fingerprint, expected) => {
      const { start, change, clock, token } = await createMachine();
      {
        await using agent = await start();
        await agent.read();
        await clock.run(5000);
        await change({ token: fingerprint === undefined ? undefined : token(fingerprint) });
        await clock.run(30_000);
        await change({ error: noServers() });
        await clock.run(5 * MINUTE_MS);
      }
      await using agent = await start();
      expect(await agent.read()).toContain(expected);
    },
  );

  test.each(["works", "is full"])(
    "that is deleted loses its results at once if the disk %s",
    async (state) => {
      const { save, start, change, clock, disk, savedCount } = await createMachine();
      await save("a", "b");
      await change({ error: undefined });
      await using agent = await start();
      await agent.read("c");
      await clock.run(5000);
      expect(savedCount()).toBe(3);
      if (state === "is full") disk.capacityBytes = 0;
      await change({ error: tokenNotFound() });
      await clock.run(1);
      expect(state === "works" ? savedCount() : disk.filesBelow("/data").size).toBe(0);
    },
  );
});

describe("the file", () => {
  test("is written once a minute with changes, every ten minutes without, and at shutdown", async () => {
    const { start, change, clock, counts } = await createMachine();
    {
      await using agent = await start();
      await agent.read();
      for (let index = 2; index < 180; index += 1) {
        await change({ index });
        await clock.run(1000);
      }
      expect(counts.writes).toBe(3);
      await clock.run(31 * MINUTE_MS);
      expect(counts.writes).toBe(7);
    }
    expect(counts.writes).toBe(8);
  });

  test("keeps results that nobody requests, or that a full heap has cleared", async () => {
    const { save, start, change, clock, savedCount } = await createMachine();
    await save("a");
    await change({ error: undefined });
    {
      await using agent = await start();
      await agent.read("b");
      await clock.run(5000);
      agent.memory.clearCaches();
    }
    expect(savedCount()).toBe(2);
  });

  test("keeps the results that were used last within the memory of the cache", async () => {
    const { start, change, clock, disk } = await createMachine();
    await change({ tag: "x".repeat(100_000) });
    {
      await using agent = await start();
      for (let count = 0; count < 12; count += 1) {
        for (const name of [`n${count}`, "often"]) await agent.read(name);
        await clock.run(MINUTE_MS);
      }
    }
    expect(disk.peek(PATH).length).toBeLessThan(1_000_000);
    await change({ error: noServers() });
    await using agent = await start();
    const found = [];
    for (const name of ["often", "n11", "n7", "n0"]) found.push(await agent.read(name));
    expect(found.map((text) => text !== FAILED)).toEqual([true, true, true, false]);
  });

  test.each(["hangs", "is full"])(
    "delays no answer and no shutdown if the disk %s",
    async (state) => {
      const { start, change, clock, disk, warnings, savedCount } = await createMachine();
      await using agent = await start();
      const other = await start();
      {
        using _hang = state === "hangs" ? disk.hang() : undefined;
        disk.capacityBytes = 0;
        await using _stopped = other;
        await agent.read();
        await clock.run(30_000);
        await change({ tag: "new", index: 2 });
        const since = clock.now();
        expect([await agent.read(), await other.read(), clock.now() - since]).toEqual([
          "new 0 min",
          "new miss",
          0,
        ]);
      }
      expect(warnings).toContain("Failed to save the agent cache");
      disk.capacityBytes = Infinity;
      await clock.run(2 * MINUTE_MS);
      expect(savedCount()).toBe(1);
    },
  );

  test.each(["a flipped bit", 'datacenter = "dc2"', "acl { enabled = true }"])(
    "is ignored with a warning after %s",
    async (cause) => {
      const { save, start, disk, warnings } = await createMachine();
      await save("a");
      const isFlip = cause === "a flipped bit";
      if (isFlip) disk.flipBit(PATH, Buffer.from(disk.peek(PATH)).indexOf("CurrentAt") + 23, 0);
      await using agent = await start(
        await configOf(`cache { persist = "24h" } ${isFlip ? "" : cause}`),
      );
      expect(await agent.read()).toBe(FAILED);
      expect(warnings).toEqual(["The saved agent cache cannot be used, and will be replaced"]);
    },
  );

  test("causes at most a warning if it is mutated", { tags: "fuzz" }, async () => {
    const { save, start, disk, warnings } = await createMachine();
    await save("a");
    const valid = JSON.parse(Buffer.from(disk.peek(PATH)).toString()) as {
      Results: [{ Reply: string }];
    };
    const [record] = valid.Results;
    const random = new RandomBytes("cache", Number(process.env["SEED"] ?? 1));
    const damage = (bytes: Uint8Array): Buffer =>
      Buffer.from(random.damaged(Uint8Array.from(bytes)));
    const outcomes = new Set<string>();
    // Each run starts a cache, which costs as much as several inputs of other parsers.
    for (let left = Number(process.env["FUZZ_RUNS"] ?? 2000) / 10; left > 0; left -= 1) {
      const Reply = damage(Buffer.from(record.Reply, "base64")).toString("base64");
      const text = random.chance()
        ? JSON.stringify({ ...valid, Results: [{ ...record, Reply }] })
        : damage(Buffer.from(JSON.stringify(valid))).toString();
      await disk.replace(PATH, withChecksum(text));
      await using agent = await start();
      const found = await agent.read();
      outcomes.add(found.endsWith(" min") ? "saved" : found);
    }
    expect(outcomes).toEqual(new Set(["saved", FAILED]));
    expect(new Set(warnings)).toEqual(
      new Set([
        "The saved agent cache cannot be used, and will be replaced",
        "A result in the saved agent cache is invalid",
      ]),
    );
  });
});
