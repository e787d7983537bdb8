/**
 * Maps with integer keys, for which V8 can allocate arrays of many kilobytes, on their way through
 * a complete agent.
 */
import { expect, test } from "vitest";
import { startTestAgent } from "../../../src/agent/testkit.ts";
import { measureHeap } from "../../../src/platform/testkit.ts";

const SPARSE = JSON.parse('{"1023":"","2575":""}') as object;
const listOf = (count: number): object[] => Array.from({ length: count }, () => SPARSE);
const proxyOf = (Proxy: object) => ({
  Kind: "connect-proxy",
  Port: 1,
  Proxy: { DestinationServiceName: "web", ...Proxy },
});

/** The path and the body of a request with this number of maps. */
const REQUESTS: Readonly<Record<string, (count: number) => [path: string, body: object]>> = {
  "a proxy": (count) => [
    "/v1/agent/service/register",
    { Name: "p", ...proxyOf({ Config: { a: listOf(count) } }) },
  ],
  "the upstreams of a proxy": (count) => {
    const Upstreams = listOf(count).map((Config, i) => ({
      DestinationName: `db-${i}`,
      LocalBindPort: 1 + i,
      Config,
    }));
    return ["/v1/agent/service/register", { Name: "p", ...proxyOf({ Upstreams }) }];
  },
  "an external service": (count) => {
    const Service = { Service: "p", ...proxyOf({ Config: { a: listOf(count) } }) };
    return ["/v1/catalog/register", { Node: "n", Address: "10.0.0.1", Service }];
  },
  "a config entry": (count) => [
    "/v1/config",
    { Kind: "proxy-defaults", Name: "global", Config: { a: listOf(count) } },
  ],
};

test.each(Object.entries(REQUESTS))(
  "stores integer keys in little memory: %s",
  { tags: "extended" },
  async (_, of) => {
    await using agent = await startTestAgent("");
    const { clock } = agent.platform;
    await clock.until(agent.put(...of(1)));
    await clock.run(5000);
    const beforeBytes = measureHeap();
    await clock.until(agent.put(...of(1000)));
    await clock.run(5000);
    // One copy with arrays needs 31 MB.
    expect(measureHeap() - beforeBytes).toBeLessThan(15_000_000);
  },
);

test.each(Object.entries(REQUESTS))("refuses thousands of integer keys: %s", async (_, of) => {
  await using agent = await startTestAgent("");
  const request = agent.put(...of(1025));
  await expect(agent.platform.clock.until(request)).rejects.toThrow("2048 keys that are integers");
});
