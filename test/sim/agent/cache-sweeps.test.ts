/**
 * The sweeps of a complete agent reach its caches.
 *
 * @module-tag ci
 */
import { expect, test, vi } from "vitest";
import { startTestAgent } from "../../../src/agent/testkit.ts";
import { QueryCache } from "../../../src/dns/query-cache.ts";
import { SWEEP_INTERVAL_MS } from "../../../src/limits/index.ts";
import { ResultCache } from "../../../src/server/state/result-cache.ts";

const WEB_QUERY = "\0\x01\0\0\0\x01\0\0\0\0\0\0\x03web\x07service\x06consul\0\0\x01\0\x01";

test("a DNS query and its result stay cached while they are repeated, and no longer", async () => {
  await using agent = await startTestAgent("");
  const { clock, network } = agent.platform;
  using parsed = vi.spyOn(QueryCache.prototype, "set");
  using evaluated = vi.spyOn(ResultCache.prototype, "add");
  await using socket = await network.bindDatagram({ host: "127.0.0.1", port: 5353 }, () => {});

  /** Returns how often the query was parsed and evaluated so far. */
  const lookUpAfter = async (sweepCount: number) => {
    await clock.run(sweepCount * SWEEP_INTERVAL_MS);
    socket.send(Buffer.from(WEB_QUERY, "latin1"), { host: "127.0.0.1", port: 8600 });
    await clock.run(200);
    const results = evaluated.mock.calls.filter(([key]) => key.includes("web"));
    return [parsed.mock.calls.length, results.length];
  };

  expect(await lookUpAfter(0)).toEqual([1, 1]);
  expect(await lookUpAfter(1)).toEqual([1, 1]);
  expect(await lookUpAfter(1)).toEqual([1, 1]);
  expect(await lookUpAfter(2)).toEqual([2, 2]);
});
