import { expect, test } from "vitest";
import { RollcallError } from "../errors/index.ts";
import { testMemory } from "../limits/testkit.ts";
import { noLogger, noMeter } from "../platform/index.ts";
import { simPlatform } from "../platform/sim/index.ts";
import type { Delegate } from "../rpc/index.ts";
import { createHandler } from "./handler.ts";
import { KnownDatacenters } from "./known-datacenters.ts";
import { query, showMessage, testConfig, testRecursors } from "./testkit.ts";

/** Returns `list()` for each call of `Catalog.ListDatacenters`. */
function delegateWith(list: () => readonly string[] | Promise<readonly string[]>): Delegate {
  return { call: async () => await list() };
}

test.each([
  ["dc2.consul", "NOERROR"],
  ["service.dc2.consul", "NOERROR"],
  ["_tcp.service.dc2.consul", "NOERROR"],
  ["node.dc1.consul", "NOERROR"],
  ["printer.consul", "NXDOMAIN"],
  ["service.dc3.consul", "NXDOMAIN"],
])("responds to %s with %s and the SOA record", async (name, rcode) => {
  const platform = simPlatform({ seed: 1 });
  const config = testConfig();
  const handle = createHandler({
    memory: testMemory(),
    ...platform,
    meter: noMeter,
    logger: noLogger,
    config: () => config,
    delegate: delegateWith(() => ["dc1", "dc2"]),
    recursors: testRecursors(platform),
  });
  const reply = await handle(query(name, "A"), "udp");
  expect(showMessage(reply ?? new Uint8Array())).toMatchObject({
    rcode,
    answer: [],
    authority: ["consul. 0 IN SOA ns.consul. hostmaster.consul. 3600 600 86400 0"],
  });
});

test("reads the list again after 10 seconds, without waiting for it", async () => {
  const { clock } = simPlatform({ seed: 1 });
  const errors: unknown[] = [];
  let respond: (names: readonly string[]) => void = () => {};
  let readCount = 0;
  const delegate = delegateWith(() => {
    readCount++;
    return new Promise((resolve) => (respond = resolve));
  });
  const report = (error: unknown): void => void errors.push(error);
  const datacenters = new KnownDatacenters({ delegate, clock, report });
  const first = [datacenters.has("dc1"), datacenters.has("dc2")];
  respond(["dc1"]);
  expect(await Promise.all(first)).toEqual([true, false]);
  await clock.run(9999);
  expect(await datacenters.has("dc2")).toBe(false);
  expect(readCount).toBe(1);
  await clock.run(1);
  expect(await datacenters.has("dc2")).toBe(false);
  expect(readCount).toBe(2);
  respond(["dc1", "dc2"]);
  await clock.run(0);
  expect(await datacenters.has("dc2")).toBe(true);
  expect(errors).toEqual([]);
});

test("asks the servers at most every 10 seconds while none responds", async () => {
  const { clock } = simPlatform({ seed: 1 });
  const errors: unknown[] = [];
  const delegate = delegateWith(() => Promise.reject(new RollcallError("raft/no-leader")));
  const report = (error: unknown): void => void errors.push(error);
  const datacenters = new KnownDatacenters({ delegate, clock, report });
  for (let i = 0; i < 5; i++) expect(await datacenters.has("dc2")).toBe(false);
  expect(errors).toHaveLength(1);
  await clock.run(10_000);
  expect(await datacenters.has("dc2")).toBe(false);
  expect(errors).toHaveLength(2);
});
