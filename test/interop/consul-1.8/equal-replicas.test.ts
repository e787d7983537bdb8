/**
 * A Rollcall follower has the same state as its Consul leader after random writes, by `operator
 * verify`. `SEED` selects the writes, and `SIZE` the number of sequences. The follower runs in
 * this process, so that a test can damage its state.
 *
 * @module-tag consul-1_8
 */
import { afterAll, beforeAll, expect, test } from "vitest";
import { startAgent } from "../../../src/agent/index.ts";
import { loadConfig } from "../../../src/config/index.ts";
import type { Verification } from "../../../src/model/index.ts";
import { DisposableScope, noLogger } from "../../../src/platform/index.ts";
import { nodePlatform } from "../../../src/platform/node/index.ts";
import { SimRandom } from "../../../src/platform/sim/index.ts";
import { kvs } from "../../../src/server/endpoints/testkit.ts";
import { Store } from "../../../src/server/state/index.ts";
import { RandomWrites } from "../consul-1.16/random-writes.ts";
import {
  createDirectory,
  eventually,
  http,
  IS_FULL_SIZE,
  nextAddress,
  ROLLCALL,
  run,
  startCluster,
} from "../harness/index.ts";

const SEED = process.env["SEED"] ?? "1";
const ROUNDS = Number(process.env["SIZE"] ?? (IS_FULL_SIZE ? 100 : 20));
const WRITES_PER_ROUND = 100;
const [LEADER, FOLLOWER] = [nextAddress(), nextAddress()];
const ROOT = "11111111-1111-1111-1111-111111111111";
const headers = { "X-Consul-Token": ROOT };
/** The follower never becomes a voter, and so never the leader. */
const SETTINGS = `-hcl=acl { enabled = true, default_policy = "deny", tokens { master = "${ROOT}", agent = "${ROOT}" } }
  performance { raft_multiplier = 1 } autopilot { server_stabilization_time = "24h" } connect { enabled = true } limits { kv_max_value_size = 1000000 }`;

const scope = new DisposableScope();
const store = new Store();
const heap = { isFull: false };
const writes = new RandomWrites(new SimRandom(SEED), LEADER, ROOT, "1.8");

const verify = async (): Promise<Verification> =>
  (await http(FOLLOWER, "/v1/operator/verify", { method: "PUT", headers })).json() as Verification;
const EQUAL = [
  { Name: "consul", Status: "equal", Table: "", Record: "", Error: "" },
  { Name: "rollcall", Status: "equal" },
];

const waitUntilEqual = () =>
  eventually(
    "the follower has the state of the leader",
    verify,
    ({ Servers }) => Servers?.filter(({ Status }) => Status === "equal").length === 2,
  );

beforeAll(async () => {
  const consul = { name: "consul", address: LEADER, implementation: "consul-1.8" } as const;
  scope.use(await startCluster({ servers: [consul], flags: [SETTINGS] }));
  const argv = [
    "-server",
    "-node=rollcall",
    `-bind=${FOLLOWER}`,
    `-client=${FOLLOWER}`,
    SETTINGS,
    `-data-dir=${createDirectory()}`,
    // oxlint-disable-next-line clusters/use-the-starter -- the agent runs in this process
    `-retry-join=${LEADER}`,
    "-retry-interval=1s",
  ];
  const real = nodePlatform();
  const heapBytes = (): number =>
    heap.isFull ? real.host.memoryLimitBytes : real.host.heapBytes();
  const host = Object.assign(Object.create(real.host) as typeof real.host, { heapBytes });
  const platform = { ...real, host };
  const readConfig = () => loadConfig({ argv, platform });
  const hooks = { readConfig, onLeave: () => {}, onFailure: () => {} };
  const serverRules = { newStore: () => store };
  const loaded = await readConfig();
  scope.use(await startAgent({ platform, logger: noLogger, loaded, serverRules, ...hooks }));
  await waitUntilEqual();
});
afterAll(() => scope[Symbol.asyncDispose]());

test("random writes of all kinds leave equal states", async () => {
  for (let round = 0; round < ROUNDS; round += 1) {
    for (let count = 0; count < WRITES_PER_ROUND; count += 1) await writes.next();
    const description = [`round ${round}`, ...writes.takeRequests()].join("\n");
    expect((await verify()).Servers, description).toMatchObject(EQUAL);
  }
  const neverSucceeded = [...writes.counts].filter(([, { succeeded }]) => succeeded === 0);
  expect(neverSucceeded).toEqual([]);
  expect(writes.counts.get("PUT config")?.failed).toBeGreaterThan(0);
});

test(
  "a transaction that deletes 100,032 keys and then compares an index leaves equal states",
  { tags: ["nightly"] },
  async () => {
    const set = (at: number) => ({ KV: { Verb: "set", Key: `big/${at}` } });
    for (let first = 0; first < 100_032; first += 64) {
      await writes.send(
        "PUT",
        "txn",
        Array.from({ length: 64 }, (_, at) => set(first + at)),
      );
    }
    await verify();
    expect(store.view().keysUnder("big/").length).toBe(100_032);
    const ops = [
      { KV: { Verb: "delete-tree", Key: "big/" } },
      { KV: { Verb: "cas", Key: "done" } },
    ];
    await writes.send("PUT", "txn", ops);
    expect((await verify()).Servers).toMatchObject(EQUAL);
    expect(store.view().key("done")).toBeDefined();
  },
);

test("the autopilot of Consul reports a stalled Rollcall server as unhealthy", async () => {
  const isHealthy = async (): Promise<boolean | undefined> => {
    const response = await http(LEADER, "/v1/operator/autopilot/health", { headers });
    const { Servers } = response.json() as { Servers: { Name: string; Healthy: boolean }[] };
    return Servers.find(({ Name }) => Name === "rollcall")?.Healthy;
  };
  for (const isFull of [false, true, false]) {
    heap.isFull = isFull;
    await eventually(`healthy: ${!isFull}`, isHealthy, (found) => found === !isFull);
  }
});

// Later versions keep the node, and so does Rollcall: docs/migrate/differences.md.
test("the states differ after a node's name changes only in case, until the node is deleted", async () => {
  const node = { ID: "abcdef00-0000-4000-8000-0000000000aa", Address: "10.0.0.9" };
  expect((await verify()).Servers).toMatchObject(EQUAL);
  await writes.send("PUT", "catalog/register", { ...node, Node: "n9", Service: { Service: "a" } });
  await writes.send("PUT", "catalog/register", { ...node, Node: "N9" });
  const { Servers } = await verify();
  await writes.send("PUT", "catalog/deregister", { Node: "n9" });
  expect(Servers).toMatchObject([
    { Name: "consul", Status: "equal" },
    { Name: "rollcall", Status: "different", Verdict: "repairing" },
  ]);
  await waitUntilEqual();
});

// Later versions refuse the whole transaction, and so does Rollcall: docs/migrate/differences.md.
test.for(["cas", "delete"])(
  "the states differ after a transaction with a %s of a check without an ID, until its key is written and deleted",
  async (Verb) => {
    const Key = `beside-${Verb}`;
    expect((await verify()).Servers).toMatchObject(EQUAL);
    await writes.send("PUT", "txn", [
      { Check: { Verb, Check: { Node: "consul", CheckID: "" } } },
      { KV: { Verb: "set", Key } },
    ]);
    const { Servers } = await verify();
    // Only a server that has the key records its deletion, so the key is written first.
    for (const method of ["PUT", "DELETE"]) await writes.send(method, `kv/${Key}`);
    expect(Servers).toMatchObject([
      { Name: "consul", Status: "equal" },
      { Name: "rollcall", Status: "different", Record: Key, Difference: "missing" },
    ]);
    await waitUntilEqual();
  },
);

test("the command finds a planted difference, and the server repairs it from Consul", async () => {
  const command = [ROLLCALL, "operator", "verify", `-http-addr=${FOLLOWER}:8500`, `-token=${ROOT}`];
  expect(await run(command)).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/^consul +\d+ +equal$/m),
  });
  store.apply(store.lastIndex, kvs("set", "planted", {}));
  expect(await run(command)).toMatchObject({
    code: 2,
    stdout: expect.stringContaining('differs from consul: extra record "planted" in kv'),
  });
  await waitUntilEqual();
  expect(store.view().key("planted")).toBeUndefined();
});
