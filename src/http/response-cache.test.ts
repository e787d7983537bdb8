/**
 * `?cached`. The expected headers are from Consul 1.8.7, with its cache types "prepared-query" and
 * "catalog-datacenters".
 */
import { describe, expect, test } from "vitest";
import { RollcallError } from "../errors/index.ts";
import { MsgpackReader } from "../msgpack/index.ts";
import { readWithSize } from "../rpc/decoded-size.ts";
import { simPlatform } from "../platform/sim/index.ts";
import { parseCacheControl, ResponseCache } from "./response-cache.ts";
import { headerOf, META, startTestServer, TEST_CONFIG } from "./testkit.ts";

const HOUR_MS = 3_600_000;
const NO_LIMITS = { maxAgeMs: Infinity, staleIfErrorMs: 0 };

function startCache() {
  const { clock } = simPlatform({ seed: 1 });
  const cache = new ResponseCache(clock);
  let fetchCount = 0;
  const get = async (
    key: string,
    control: Partial<typeof NO_LIMITS> = {},
    outcome: "succeeds" | "fails" | "is forbidden" = "succeeds",
  ) => {
    const fetch = async (): Promise<number> => {
      if (outcome === "is forbidden") throw new RollcallError("request/forbidden");
      if (outcome === "fails") throw new RollcallError("raft/no-leader");
      fetchCount += 1;
      return fetchCount;
    };
    const { result, headers } = await cache.fetch(key, { ...NO_LIMITS, ...control }, fetch);
    return [result, ...headers].join(" ");
  };
  /** Records a read that is not cached. Returns whether its headers report a hit. */
  const recordRead = (key: string): boolean => cache.currentResultHeaders(key).includes("HIT");
  return { clock, get, recordRead };
}

test("returns a cached result with its age", async () => {
  const { clock, get } = startCache();
  expect(await get("a")).toBe("1 X-Cache MISS");
  expect(await get("a")).toBe("1 X-Cache HIT Age 0");
  clock.advance(3900);
  expect(await get("a")).toBe("1 X-Cache HIT Age 3");
  expect(await get("b")).toBe("2 X-Cache MISS");
});

test("max-age replaces an older result", async () => {
  const { clock, get } = startCache();
  await get("a");
  clock.advance(2000);
  expect(await get("a", { maxAgeMs: 2000 })).toBe("1 X-Cache HIT Age 2");
  expect(await get("a", { maxAgeMs: 1000 })).toBe("2 X-Cache MISS");
  expect(await get("a")).toBe("2 X-Cache HIT Age 0");
  expect(await get("a", { maxAgeMs: 0 })).toBe("3 X-Cache MISS");
});

test("stale-if-error allows an older result if no new one can be fetched", async () => {
  const { clock, get } = startCache();
  await get("a");
  clock.advance(5000);
  const control = { maxAgeMs: 1000 };
  await expect(get("a", control, "fails")).rejects.toThrow("No cluster leader");
  expect(await get("a", { ...control, staleIfErrorMs: 6000 }, "fails")).toBe("1 X-Cache HIT Age 5");
  await expect(get("a", { ...control, staleIfErrorMs: 5000 }, "fails")).rejects.toThrow();
  await expect(get("new", { staleIfErrorMs: 6000 }, "fails")).rejects.toThrow();
  // The token may have been revoked.
  await expect(get("a", { ...control, staleIfErrorMs: 6000 }, "is forbidden")).rejects.toThrow();
});

test("evicts results after three idle days, and the least recently used of too many", async () => {
  const { clock, get } = startCache();
  await get("a");
  clock.advance(71 * HOUR_MS);
  expect(await get("a")).toBe(`1 X-Cache HIT Age ${71 * 3600}`);
  clock.advance(72 * HOUR_MS);
  expect(await get("a")).toBe("2 X-Cache MISS");
  for (let i = 0; i < 1023; i++) await get(`q${i}`);
  expect(await get("a")).toContain("HIT");
  await get("one more");
  expect(await get("a")).toContain("HIT");
  expect(await get("q0")).toContain("MISS");
});

describe("headers of catalog and health reads, which are not cached", () => {
  test("report a miss for the first request, and again after three idle days", () => {
    const { clock, recordRead } = startCache();
    expect(recordRead("a")).toBe(false);
    expect(recordRead("b")).toBe(false);
    clock.advance(71 * HOUR_MS);
    expect(recordRead("a")).toBe(true);
    clock.advance(71 * HOUR_MS);
    expect(recordRead("a")).toBe(true);
    expect(recordRead("b")).toBe(false);
  });

  test("report a miss after the entry was evicted as the least recently used", () => {
    const { recordRead } = startCache();
    recordRead("first");
    for (let i = 0; i < 8191; i++) recordRead(`q${i}`);
    expect(recordRead("first")).toBe(true);
    recordRead("one more");
    expect(recordRead("first")).toBe(true);
    expect(recordRead("q0")).toBe(false);
  });
});

test.each([
  ["", Infinity, 0],
  ["max-age=5", 5000, 0],
  ["max-age=0", 0, 0],
  ["must-revalidate", 0, 0],
  ["Max-Age=9, must-revalidate", 0, 0],
  ["max-age=3,stale-if-error=60", 3000, 60_000],
  ["max-age", Infinity, 0],
  ["no-store", Infinity, 0],
])("parses Cache-Control: %s", (header, maxAgeMs, staleIfErrorMs) => {
  expect(parseCacheControl(header)).toEqual({ maxAgeMs, staleIfErrorMs });
});

describe("over HTTP", () => {
  const startServer = async (useCache: boolean, acl = TEST_CONFIG.acl) => {
    const platform = simPlatform({ seed: 1 });
    let count = 0;
    const started = await startTestServer({
      platform,
      config: { http: { ...TEST_CONFIG.http, useCache }, acl },
      handlers: {
        "PreparedQuery.Execute": () => ({
          value: {
            Service: `result ${++count}`,
            Nodes: [],
            DNS: { TTL: "" },
            Datacenter: "dc1",
            Failovers: 0,
          },
          meta: META,
        }),
        "Catalog.ListDatacenters": () => [`dc${++count}`],
      },
    });
    const get = async (path: string, control = "") => {
      const headers: Record<string, string> = control === "" ? {} : { "Cache-Control": control };
      const response = await started.send({ path, headers });
      const cache = [headerOf(response, "X-Cache"), headerOf(response, "Age")];
      return `${/(result \d|dc\d)/.exec(response.body)?.[0]} ${cache.join(" ")}`.trimEnd();
    };
    return {
      clock: platform.clock,
      get,
      [Symbol.asyncDispose]: () => started[Symbol.asyncDispose](),
    };
  };

  test("caches the result of a prepared query", async () => {
    await using agent = await startServer(true);
    const path = "/v1/query/q/execute?cached";
    expect(await agent.get(path)).toBe("result 1 MISS");
    agent.clock.advance(2500);
    expect(await agent.get(path)).toBe("result 1 HIT 2");
    expect(await agent.get(`${path}&limit=1`)).toBe("result 2 MISS");
    expect(await agent.get(path, "max-age=2")).toBe("result 3 MISS");
    expect(await agent.get("/v1/query/q/execute")).toBe("result 4");
  });

  test("with ACLs, fetches a result again after token_ttl: the token of the query may be deleted", async () => {
    const acl = { ...TEST_CONFIG.acl, enabled: true, tokenTtlMs: 30_000 };
    await using agent = await startServer(true, acl);
    const path = "/v1/query/q/execute?cached";
    expect(await agent.get(path)).toBe("result 1 MISS");
    agent.clock.advance(30_000);
    expect(await agent.get(path)).toBe("result 1 HIT 30");
    agent.clock.advance(1);
    expect(await agent.get(path, "max-age=3600")).toBe("result 2 MISS");
  });

  test("caches the list of datacenters", async () => {
    await using agent = await startServer(true);
    const path = "/v1/catalog/datacenters?cached";
    expect(await agent.get(path)).toBe("dc1 MISS");
    agent.clock.advance(1200);
    expect(await agent.get(path)).toBe("dc1 HIT 1");
    expect(await agent.get(path, "max-age=1")).toBe("dc2 MISS");
  });

  test("does not cache if use_cache is false", async () => {
    await using agent = await startServer(false);
    const path = "/v1/query/q/execute?cached&consistent";
    expect(await agent.get(path)).toBe("result 1");
    expect(await agent.get(path)).toBe("result 2");
    expect(await agent.get("/v1/catalog/datacenters?cached")).toBe("dc3");
  });
});

test("keeps fewer results if they are large", async () => {
  const cache = new ResponseCache(simPlatform({ seed: 1 }).clock);
  const fetch = async (): Promise<object> => {
    const from = new MsgpackReader(new Uint8Array());
    for (let i = 0; i < 250_000; i += 1) from.createMap();
    return readWithSize(from, () => ({}));
  };
  const get = async (key: number) => (await cache.fetch(`${key}`, NO_LIMITS, fetch)).headers[1];
  for (let key = 0; key < 6; key += 1) await get(key);
  expect([await get(1), await get(0)]).toEqual(["HIT", "MISS"]);
});

test("counts the size of results that were not decoded", async () => {
  const cache = new ResponseCache(simPlatform({ seed: 1 }).clock);
  const large = { Notes: "x".repeat(8_000_000) };
  const get = async (key: string) => (await cache.fetch(key, NO_LIMITS, async () => large)).headers;
  for (let i = 0; i < 40; i += 1) await get(`k${i}`);
  expect(await get("k39")).toContain("HIT");
  expect(await get("k0")).toContain("MISS");
});
