/**
 * Every verb of a transaction has the same effect on all servers, whether they run Consul, this
 * version or the previous release.
 *
 * @module-tag ci
 */
import { expect, test } from "vitest";
import { buildPreviousRelease } from "../../cluster/previous-release.ts";
import { eventually, startCluster, type AgentProcess, type Cluster } from "../../harness/index.ts";
import { send } from "../move-workload.ts";
import { markerOf, sendEveryTransaction, TRANSACTIONS } from "./every-transaction.ts";
import { itemOfOperation, TRANSACTION_ITEMS } from "./log-items.ts";

const FLAGS = [
  '-hcl=performance { raft_multiplier = 5 } autopilot { server_stabilization_time = "1s" }',
];
const CONSUL = { name: "consul", implementation: "consul-1.16" } as const;

/** Sends all transactions, and returns the keys that show which of them the leader acknowledged. */
async function commitEveryTransaction(leader: AgentProcess): Promise<readonly string[]> {
  const statuses: Record<string, number> = {};
  for await (const [name, { status }] of sendEveryTransaction(leader.address)) {
    statuses[name] = status;
  }
  const committing = leader.implementation === "rollcall" ? /^commits$/ : /^commits/;
  const expected = TRANSACTIONS.map(([name, outcome]) => [
    name,
    committing.test(outcome) ? 200 : 409,
  ]);
  expect(statuses).toEqual(Object.fromEntries(expected));
  await send(leader.address, "PUT", "/v1/kv/ended");
  return Object.keys(statuses)
    .filter((name) => statuses[name] === 200)
    .map(markerOf)
    .toSorted();
}

async function fetchMarkers(server: AgentProcess, mode: "stale" | "consistent") {
  const read = () => server.request(`/v1/kv/ended?${mode}`);
  await eventually(`${server.name} has applied the log`, read, ({ status }) => status === 200);
  return await send(server.address, "GET", `/v1/kv/${markerOf("")}?keys&${mode}`);
}

async function expectEqualStates(cluster: Cluster): Promise<void> {
  expect(await send(cluster.agent("new").address, "PUT", "/v1/operator/verify")).toMatchObject({
    Servers: cluster.servers.map(() => ({ Status: "equal" })),
  });
}

test("a transaction commits with each verb", () => {
  const committed = TRANSACTIONS.filter(([, outcome]) => outcome === "commits");
  const items = new Set(committed.flatMap(([, , ...ops]) => ops.map(itemOfOperation)));
  expect(items).toEqual(new Set(TRANSACTION_ITEMS));
});

test(
  "a follower of Consul has every acknowledged transaction, also as the next leader",
  { tags: ["consul-1_16"] },
  async () => {
    const servers = [CONSUL, { name: "new" }];
    await using cluster = await startCluster({ servers, bootstrap: "first", flags: FLAGS });
    await cluster.waitForVoters();
    const [consul, rollcall] = [cluster.agent("consul"), cluster.agent("new")];
    const markers = await commitEveryTransaction(consul);
    expect.soft(await fetchMarkers(rollcall, "stale"), "as a follower").toEqual(markers);

    await send(consul.address, "POST", "/v1/operator/raft/transfer-leader");
    const fetchLeader = () => rollcall.fetchLeader();
    await eventually("Rollcall leads", fetchLeader, (leader) => leader === rollcall.address);
    expect.soft(await fetchMarkers(rollcall, "consistent"), "as the leader").toEqual(markers);
    await expectEqualStates(cluster);
  },
);

test(
  "an import of Consul's data directory has every acknowledged transaction",
  { tags: ["consul-1_16"] },
  async () => {
    await using cluster = await startCluster({ servers: [CONSUL] });
    const server = cluster.agent("consul");
    const markers = await commitEveryTransaction(server);
    await server.kill("SIGKILL");
    server.start({ implementation: "rollcall" });
    expect(await fetchMarkers(server, "consistent")).toEqual(markers);
  },
);

for (const [name, tag] of [
  ["the previous release", "previous-release"],
  ["Consul", "consul-1_16"],
] as const) {
  test(
    `a follower that runs ${name} has every transaction that this version acknowledges`,
    { tags: [tag] },
    async () => {
      const follower = name === "Consul" ? CONSUL : { command: [await buildPreviousRelease()] };
      const servers = [{ name: "new" }, follower];
      await using cluster = await startCluster({ servers, bootstrap: "first", flags: FLAGS });
      await cluster.waitForVoters();
      const markers = await commitEveryTransaction(cluster.agent("new"));
      expect(await fetchMarkers(cluster.servers[1]!, "stale")).toEqual(markers);
      await expectEqualStates(cluster);
    },
  );
}
