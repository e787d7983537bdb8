// What a server answers while it is damaged, stalled or cut off, also to queries that began before.
import { expect, test } from "vitest";
import { changeIn, startSteeredCluster, type SteeredCluster } from "./steered-cluster.ts";
import type { SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

const SLOW = { tags: "extended" };
const ROOT = "11111111-1111-1111-1111-111111111111";
const ACLS = {
  token: ROOT,
  settings: `acl { enabled = true, default_policy = "deny", tokens { initial_management = "${ROOT}", agent = "${ROOT}", dns = "${ROOT}" } }`,
};
const HEALTH = "GET /v1/health/service/db";

/** Starts a blocking query, and returns once it waits. */
async function startWatch({ clock, call, send }: SteeredCluster, agent: SimAgent, query: string) {
  const index = (await call(agent, HEALTH)).header("X-Consul-Index");
  const watch = { response: undefined as Awaited<ReturnType<typeof send>> | undefined };
  void send(agent, `${HEALTH}?index=${index}${query}`).then((one) => (watch.response = one));
  await clock.run(100);
  return watch;
}

function cutOff({ links, servers, used }: SteeredCluster): void {
  const others = servers.filter((server) => server !== used).map(({ host }) => host);
  links.partition([used.host], others, 8300);
}

test.each(["follower", "leader"] as const)(
  "a %s answers and authorizes nothing from its store while it repairs it",
  SLOW,
  async (role) => {
    await using cluster = await startSteeredCluster({ used: role, clientCount: 0, ...ACLS });
    const { clock, call, used, healthy } = cluster;
    await clock.run(3000);
    await call(healthy, "PUT /v1/kv/early", "1");
    const watches = [
      await startWatch(cluster, used, ""),
      await startWatch(cluster, used, "&stale"),
      await startWatch(cluster, used, "&consistent"),
    ];
    // The store stays empty while the server reads its files.
    used.disk.pace = () => new Promise((resolve) => clock.after(50, resolve));
    const fault = used.failApply("always", ({ type }) => type === "KVS");
    // The entry has failed twice by then, so the server discards its state.
    clock.after(1500, () => fault[Symbol.dispose]());
    await call(healthy, "PUT /v1/kv/skipped", "1");
    let emptyCount = 0;
    const [responses, lookups] = [[], []] as [
      Promise<{ status: number }>[],
      Promise<string | undefined>[],
    ];
    for (let count = 0; count < 100; count += 1) {
      if (used.store?.lastIndex === 0) emptyCount += 1;
      for (const path of ["kv/skipped?consistent", "kv/early?stale", "agent/self"]) {
        responses.push(cluster.send(used, `GET /v1/${path}`, "", { Connection: "close" }));
      }
      lookups.push(cluster.resolve(used));
      await clock.run(100);
    }
    expect(emptyCount).toBeGreaterThan(0);
    const statuses = (await clock.until(Promise.all(responses))).map(({ status }) => status);
    expect(new Set(statuses)).toEqual(new Set([200]));
    const answers = (await clock.until(Promise.all(lookups))).filter((one) => one !== undefined);
    expect(new Set(answers.map(changeIn))).toEqual(new Set([1]));
    expect(watches.map(({ response }) => changeIn(response?.body ?? ""))).toEqual([1, 1, 1]);
    const history = JSON.parse((await call(used, "GET /v1/history?stale")).body);
    expect(JSON.stringify(history).split('"early"').length - 1).toBeLessThan(2);
  },
);

test("a follower with a hung disk returns no old data, and no revoked access", SLOW, async () => {
  await using cluster = await startSteeredCluster({ used: "follower", clientCount: 0, ...ACLS });
  const { clock, call, used, healthy } = cluster;
  const policies = '{"Policies":[{"Name":"global-management"}]}';
  const created = await call(healthy, "PUT /v1/acl/token", policies);
  const { AccessorID, SecretID } = JSON.parse(created.body) as Record<string, string>;
  const self = async () =>
    (await call(used, "GET /v1/agent/self", "", { "X-Consul-Token": SecretID })).status;
  expect(await self()).toBe(200);
  used.disk.hang();
  for (let count = 0; count < 400; count += 1) void cluster.send(healthy, `PUT /v1/kv/${count}`);
  await clock.run(200);
  await call(healthy, `DELETE /v1/acl/token/${AccessorID}`);
  const number = await clock.until(cluster.change());
  const changedAt = clock.now();
  for (let count = 0; count < 20; count += 1) {
    await clock.run(400);
    const ageMs = clock.now() - changedAt;
    const { body, header } = await call(used, `${HEALTH}?stale`);
    if (changeIn(body) !== number) {
      expect(Number(header("X-Consul-LastContact"))).toBeGreaterThan(ageMs - 100);
    }
    if (ageMs > 1100) {
      expect(changeIn((await call(used, `${HEALTH}?max_stale=1s`)).body)).toBe(number);
    }
  }
  expect(changeIn((await clock.until(cluster.resolve(used))) ?? "")).toBe(number);
  expect(await self()).toBe(403);
});

test("an election wakes no blocking query", SLOW, async () => {
  await using cluster = await startSteeredCluster({ used: "follower", clientCount: 1 });
  const [client] = cluster.clients as [SimAgent];
  const watches = [
    await startWatch(cluster, client, ""),
    await startWatch(cluster, client, "&stale"),
  ];
  cluster.leader.crash();
  await cluster.clock.run(15_000);
  expect(watches).toEqual([{ response: undefined }, { response: undefined }]);
});

test("a leader that is cut off wakes each blocking query once", SLOW, async () => {
  await using cluster = await startSteeredCluster({ used: "leader", clientCount: 0 });
  const { clock, used, send } = cluster;
  const watch = await startWatch(cluster, used, "");
  const stale = await startWatch(cluster, used, "&stale");
  cutOff(cluster);
  await clock.run(5000);
  expect(stale.response?.header("X-Consul-KnownLeader")).toBe("false");
  expect(Number(stale.response?.header("X-Consul-LastContact"))).toBeGreaterThan(2000);
  let hasReturned = false;
  const index = stale.response?.header("X-Consul-Index");
  void send(used, `${HEALTH}?stale&index=${index}`).then(() => (hasReturned = true));
  await clock.run(8000);
  expect(watch.response?.body).toContain("No cluster leader");
  expect(hasReturned).toBe(false);
});

test.each([
  [true, 2],
  [false, 1],
])(
  "with wakesQueries = %s, the cache behind a replica that is cut off has change %i",
  SLOW,
  async (wakesQueries, expected) => {
    const rules = { wakesQueries };
    await using cluster = await startSteeredCluster({ used: "replica", clientCount: 1, rules });
    const { clock, call, clients } = cluster;
    const read = () => call(clients[0] as SimAgent, `${HEALTH}?cached&stale`);
    await read();
    cutOff(cluster);
    await clock.until(cluster.change());
    await clock.run(5000);
    if (wakesQueries) expect(Number((await read()).header("Age"))).toBeGreaterThanOrEqual(4);
    await clock.run(10_000);
    const { body, header } = await read();
    expect([changeIn(body), header("Age")]).toEqual([expected, "0"]);
  },
);

test("clients keep the only server that they reach for stale reads", SLOW, async () => {
  await using cluster = await startSteeredCluster({ used: "follower", clientCount: 1 });
  const { clock, links, servers, used } = cluster;
  const [client] = cluster.clients as [SimAgent];
  const others = servers.filter((server) => server !== used).map(({ host }) => host);
  links.partition([used.host, client.host], others, 8300);
  for (let second = 0; second < 40; second += 1) {
    expect(changeIn((await clock.until(cluster.resolve(client))) ?? "")).toBe(1);
    await clock.run(1000);
  }
});
