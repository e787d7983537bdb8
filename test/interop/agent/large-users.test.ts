/**
 * Large honest users get complete results without a refusal, from a server and through a client
 * agent. `FULL_SIZE=1` selects the full size, which takes minutes and several gigabytes of memory.
 *
 * @module-tag extended
 */
import { beforeAll, describe, expect, test } from "vitest";
import {
  eventually,
  http,
  IS_FULL_SIZE,
  nextAddress,
  startCluster,
  type Cluster,
} from "../harness/index.ts";

const SCALE = IS_FULL_SIZE ? 1 : 1 / 50;
const INSTANCES = 50_000 * SCALE;
/** These instances belong to the service `web`, and have the tags. Each other service has 10. */
const WEB_INSTANCES = 5000 * SCALE;
const TAGS = 200;
const KEYS = 500_000 * SCALE;
const INSTANCES_PER_NODE = 25;
const KEYS_PER_TXN = 125;

const SERVER = nextAddress();
const CLIENT = nextAddress();
let cluster: Cluster;

const listOf = <T>(length: number, create: (at: number) => T): T[] =>
  Array.from({ length }, (_, at) => create(at));
const tagOf = (instance: number, at: number): string =>
  `traefik.http.routers.web${instance}.rule${at}`;
const LAST_TAG = tagOf(WEB_INSTANCES - 1, TAGS - 1);
const keyOf = (at: number): string => `app/config/${String(at).padStart(6, "0")}`;

async function send<T>(address: string, path: string, ops?: readonly object[]): Promise<T> {
  const options = ops === undefined ? {} : { method: "PUT", body: JSON.stringify(ops) };
  const response = await http(address, path, options);
  if (response.status !== 200) throw new Error(`${response.status} ${response.body.slice(0, 500)}`);
  return response.json() as T;
}

/** Sends `count` transactions through the client agent, eight at a time. */
async function write(count: number, opsOf: (at: number) => readonly object[]): Promise<void> {
  let next = 0;
  const writeNext = async (): Promise<void> => {
    while (next < count) await send(CLIENT, "/v1/txn", opsOf(next++));
  };
  await Promise.all(listOf(8, writeNext));
}

/** Returns the operations that register a node with its instances, and a check for each. */
function nodeOps(node: number): readonly object[] {
  const Node = `node${node}`;
  const instances = listOf(INSTANCES_PER_NODE, (offset) => {
    const instance = node * INSTANCES_PER_NODE + offset;
    const isWeb = instance < WEB_INSTANCES;
    const ID = `i${instance}`;
    const Service = isWeb ? "web" : `service${Math.floor(instance / 10)}`;
    const Tags = isWeb ? listOf(TAGS, (at) => tagOf(instance, at)) : ["v1"];
    const Check = { Node, CheckID: ID, Name: "http", ServiceID: ID, Status: "passing" };
    return [
      { Service: { Verb: "set", Node, Service: { ID, Service, Tags, Port: 8000 + offset } } },
      { Check: { Verb: "set", Check } },
    ];
  });
  const Address = `10.1.${node >> 8}.${node & 255}`;
  return [{ Node: { Verb: "set", Node: { Node, Address } } }, ...instances.flat()];
}

const keyOps = (txn: number): readonly object[] =>
  listOf(KEYS_PER_TXN, (offset) => {
    const Key = keyOf(txn * KEYS_PER_TXN + offset);
    return { KV: { Verb: "set", Key, Value: btoa(Key.repeat(4)) } };
  });

beforeAll(async () => {
  cluster = await startCluster({ servers: [{ address: SERVER }], clients: [{ address: CLIENT }] });
  const nodes = () => send<readonly object[]>(CLIENT, "/v1/catalog/nodes");
  await eventually("both agents are in the catalog", nodes, ({ length }) => length === 2);
  await write(INSTANCES / INSTANCES_PER_NODE, nodeOps);
  await write(KEYS / KEYS_PER_TXN, keyOps);
});

type Tags = readonly string[];
type Checks = readonly { readonly ServiceID: string; readonly ServiceTags: Tags }[];
const sumOf = <T>(items: readonly T[], countOf: (item: T) => number): number =>
  items.reduce((sum, item) => sum + countOf(item), 0);

describe.each([
  ["a server", SERVER],
  ["a client agent", CLIENT],
])("%s", (_, address) => {
  const get = <T>(path: string): Promise<T> => send<T>(address, path);

  test("lists all services with all tags", async () => {
    const services = await get<Record<string, Tags>>("/v1/catalog/services");
    // With `web` and `consul`.
    expect(Object.keys(services).length).toBe((INSTANCES - WEB_INSTANCES) / 10 + 2);
    expect(services["web"]?.length).toBe(WEB_INSTANCES * TAGS);
  });

  test("lists all instances and all checks", async () => {
    const summaries = await get<{ InstanceCount: number }[]>("/v1/internal/ui/services");
    expect(sumOf(summaries, ({ InstanceCount }) => InstanceCount)).toBe(INSTANCES + 1);
    const checks = await get<Checks>("/v1/health/state/any");
    expect(checks.filter(({ ServiceID }) => ServiceID !== "").length).toBe(INSTANCES);
  });

  test("returns all instances of a large service, with all tags of their checks", async () => {
    const health = await get<{ Service: { Tags: Tags }; Checks: Checks }[]>(
      "/v1/health/service/web?passing",
    );
    expect(health.length).toBe(WEB_INSTANCES);
    expect(sumOf(health, ({ Service }) => Service.Tags.length)).toBe(WEB_INSTANCES * TAGS);
    const checks = health.flatMap(({ Checks }) => Checks);
    expect(sumOf(checks, ({ ServiceTags }) => ServiceTags.length)).toBe(WEB_INSTANCES * TAGS);
  });

  test("finds an instance and its check by the last tag", async () => {
    const found = [{ ServiceID: `i${WEB_INSTANCES - 1}` }];
    expect(await get(`/v1/catalog/service/web?tag=${LAST_TAG}`)).toMatchObject(found);
    const filter = encodeURIComponent(`"${LAST_TAG}" in ServiceTags`);
    expect(await get(`/v1/health/state/any?filter=${filter}`)).toMatchObject(found);
  });

  test("returns all keys at once with ?recurse", async () => {
    const entries = await get<{ Key: string }[]>("/v1/kv/app/?recurse");
    expect([entries.length, entries.at(-1)?.Key]).toEqual([KEYS, keyOf(KEYS - 1)]);
  });

  test("returns all keys at once with get-tree", async () => {
    const ops = [{ KV: { Verb: "get-tree", Key: "app/" } }];
    const { Results } = await send<{ Results: { KV: { Key: string } }[] }>(address, "/v1/txn", ops);
    expect([Results.length, Results.at(-1)?.KV.Key]).toEqual([KEYS, keyOf(KEYS - 1)]);
  });
});

test("no agent has reached a limit", () => {
  for (const { output } of cluster.agents) expect(output).not.toContain("Limit exceeded");
});
