/**
 * `?cached`. The expected headers are from Consul 1.8.7, with its cache types "prepared-query" and
 * "catalog-datacenters".
 */
import { describe, expect, test } from "vitest";
import { simPlatform } from "../platform/sim/index.ts";
import { parseCacheControl } from "./cache-control.ts";
import { headerOf, META, startTestServer, TEST_CONFIG } from "./testkit.ts";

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
