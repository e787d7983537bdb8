/**
 * A Rollcall follower of a Consul leader that stalls, or whose state is damaged. The follower runs
 * in this process, so that a test can cause both.
 *
 * @module-tag consul-1_16
 */
import { afterAll, beforeAll, expect, test } from "vitest";
import { startAgent } from "../../../src/agent/index.ts";
import { loadConfig } from "../../../src/config/index.ts";
import type { Verification } from "../../../src/model/index.ts";
import { DisposableScope, noLogger } from "../../../src/platform/index.ts";
import { nodePlatform } from "../../../src/platform/node/index.ts";
import { kvs } from "../../../src/server/endpoints/testkit.ts";
import { Store } from "../../../src/server/state/index.ts";
import {
  createDirectory,
  eventually,
  http,
  nextAddress,
  ROLLCALL,
  run,
  startCluster,
} from "../harness/index.ts";
import { send, TOKEN } from "./move-workload.ts";

const [LEADER, FOLLOWER] = [nextAddress(), nextAddress()];
const headers = { "X-Consul-Token": TOKEN };
/** The follower never becomes a voter, and so never the leader. */
const SETTINGS = `-hcl=acl { enabled = true, default_policy = "deny", tokens { initial_management = "${TOKEN}", agent = "${TOKEN}" } }
  performance { raft_multiplier = 1 } autopilot { server_stabilization_time = "24h" }`;

const scope = new DisposableScope();
const store = new Store();
const heap = { isFull: false };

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
  const consul = { name: "consul", address: LEADER, implementation: "consul-1.16" } as const;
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

test(
  "a transaction that deletes 100,032 keys and then compares an index leaves equal states",
  { tags: ["nightly"] },
  async () => {
    const set = (at: number) => ({ KV: { Verb: "set", Key: `big/${at}` } });
    for (let first = 0; first < 100_032; first += 64) {
      await send(
        LEADER,
        "PUT",
        "/v1/txn",
        Array.from({ length: 64 }, (_, at) => set(first + at)),
      );
    }
    await verify();
    expect(store.view().keysUnder("big/").length).toBe(100_032);
    const ops = [
      { KV: { Verb: "delete-tree", Key: "big/" } },
      { KV: { Verb: "cas", Key: "done" } },
    ];
    await send(LEADER, "PUT", "/v1/txn", ops);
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

test("the command finds a planted difference, and the server repairs it from Consul", async () => {
  const command = [
    ROLLCALL,
    "operator",
    "verify",
    `-http-addr=${FOLLOWER}:8500`,
    `-token=${TOKEN}`,
  ];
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
