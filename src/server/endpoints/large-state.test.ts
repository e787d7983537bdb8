/** Reads need little time, and their cached results little memory, although the state has many large records. */
import { expect, test } from "vitest";
import { decodeConfigEntry } from "../../connect/config-entries/index.ts";
import { DEFAULT_SERVICE, ZERO_INTENTION, type NodeService } from "../../model/index.ts";
import { startCpuTimer } from "../../platform/testkit.ts";
import { configEntryCommand, legacyIntentionCommand, Store } from "../state/index.ts";
import { endpointsUnderTest, query, registration } from "./testkit.ts";

const listOf = <T>(length: number, create: (at: number) => T): T[] =>
  Array.from({ length }, (_, at) => create(at));
const entryOf = (entry: object) => decodeConfigEntry(JSON.stringify(entry));
const WEB = { ID: "web", Service: "web" };
const OF_WEB = { ServiceName: "web", ServiceTags: [], NodeMetaFilters: {} };

test.each(["", "ServicePort == 0"])(
  "lists a limited number of tags, and all tags of ordinary services (filter: %j)",
  async (Filter) => {
    const { apply, delegate } = endpointsUnderTest();
    const register = (ID: string, Service: string, tagCount: number): void => {
      const service = { ID, Service, Tags: listOf(tagCount, (at) => `${ID}-${at}`) };
      apply({ type: "Register", body: registration("n", { service }) });
    };
    for (let at = 0; at < 80; at += 1) register(`i${at}`, `s${at >> 1}`, 10_000);
    register("web", "web", 100);
    const { value } = await delegate.call(
      "Catalog.ListServices",
      query({ NodeMetaFilters: {}, Filter }),
    );
    expect(value.Services["s0"]?.length).toBe(16_384);
    expect(value.Services["web"]?.length).toBe(100);
    expect(Object.values(value.Services).flat().length).toBeLessThan(520_000);
  },
);

test("decodes config entries and intentions when they are written, not in the first list", () => {
  const { apply, store } = endpointsUnderTest();
  const router = entryOf({ Kind: "service-router", Name: "", Routes: listOf(16_000, () => ({})) });
  const writeSeconds = startCpuTimer();
  for (let at = 0; at < 20; at += 1)
    apply(configEntryCommand("upsert", { ...router, Name: `s${at}` }));
  for (let at = 0; at < 200; at += 1) {
    const DestinationName = `${at}${"Σ".repeat(7900)}`;
    apply(legacyIntentionCommand("create", { ...ZERO_INTENTION, ID: `${at}`, DestinationName }));
  }
  const maxSeconds = writeSeconds() / 10;
  const readSeconds = startCpuTimer();
  const { configEntries } = store.view();
  expect(configEntries.list("service-router").length).toBe(20);
  expect(configEntries.list("service-intentions").length).toBe(200);
  expect(readSeconds()).toBeLessThan(maxSeconds);
});

test("refuses thousands of exposed paths, which each proxy would repeat", async () => {
  const Expose = { Paths: listOf(2000, () => ({})) };
  const Entry = entryOf({ Kind: "service-defaults", Name: "web", Expose });
  await expect(async () =>
    endpointsUnderTest().delegate.call("ConfigEntry.Apply", {
      Datacenter: "dc1",
      Op: "upsert",
      Entry,
    }),
  ).rejects.toThrow("Expose.Paths has more than 256 elements");
});

test("lists the instances of a node whose checks are too long for one string", async () => {
  const { apply, delegate } = endpointsUnderTest();
  const Notes = "x".repeat(8_000_000);
  const checks = listOf(80, (at) => ({ CheckID: `c${at}`, Notes }));
  apply({ type: "Register", body: registration("n", { service: WEB, checks }) });
  apply({ type: "Register", body: registration("n", { service: { ...WEB, ID: "web2" } }) });
  const { value } = await delegate.call("Internal.ServiceDump", query({}));
  expect(value.Nodes.map(({ Checks }) => Checks?.length)).toEqual([80, 1]);
});

test("a stale result does not keep replaced records in memory", () => {
  const { apply, store } = endpointsUnderTest();
  const result = store.read("web", (view) => view.instances("web"));
  apply({ type: "Register", body: registration("n", { service: WEB }) });
  expect(() => result.value).toThrow("released");
});

test.each([
  ["Health.ServiceNodes", (Near: string) => ({ ...OF_WEB, Status: "passing", Near })],
  ["Catalog.ServiceNodes", (Near: string) => ({ ...OF_WEB, MergeCentralConfig: true, Near })],
  ["Internal.NodeInfo", (Node: string) => ({ Node })],
] as const)("the cache counts the copies in the results of %s", async (method, argsOf) => {
  const { apply, delegate } = endpointsUnderTest(1, new Store(undefined, 64 * 1024));
  const Config = { list: listOf(10_000, () => "a") };
  const Proxy = { ...DEFAULT_SERVICE.Proxy, DestinationServiceName: "db", Config };
  const service: Partial<NodeService> = { ...WEB, Kind: "connect-proxy", Proxy };
  const checks = listOf(10_000, (at) => ({ CheckID: `c${at}` }));
  apply({ type: "Register", body: registration("node", { service, checks }) });
  // The cache key of a node has its spelling, and that of `Near` does not.
  const names =
    method === "Internal.NodeInfo" ? ["Node", "nOde", "noDe", "nodE"] : ["a", "b", "c", "d"];
  const read = async (name: string): Promise<object> =>
    (await delegate.call(method, query(argsOf(name)) as never)).value;
  const first = await read("node");
  expect((await read("node")) === first).toBe(true);
  for (const name of names) await read(name);
  expect((await read("node")) === first).toBe(false);
});

test("all changes during a summary of the catalog share the next summary", async () => {
  const { apply, delegate, platform } = endpointsUnderTest();
  const checks = listOf(2000, (at) => ({ CheckID: `c${at}` }));
  apply({ type: "Register", body: registration("n", { checks }) });
  const pending = listOf(10, (at) => {
    apply({ type: "Register", body: registration(`n${at}`) });
    return delegate.call("Internal.CatalogSummary", query({}));
  });
  const answers = await platform.clock.until(Promise.all(pending));
  expect(new Set(answers.map(({ value }) => value)).size).toBeLessThanOrEqual(2);
  expect(answers.at(-1)?.value.Nodes).toHaveLength(11);
});
