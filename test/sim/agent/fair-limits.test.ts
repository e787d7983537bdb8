/**
 * `limits.request_limits` during a flood, through complete client agents, followers and the leader.
 *
 * @module-tag ci
 */
import { expect, test } from "vitest";
import { testMemory } from "../../../src/limits/testkit.ts";
import { ZERO_KV_ENTRY } from "../../../src/model/index.ts";
import { noLogger } from "../../../src/platform/index.ts";
import { plaintextRpc, RpcPool } from "../../../src/rpc/index.ts";
import { startWorld, type SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

const secretOf = (number: number): string =>
  `11111111-2222-4333-8444-${String(number).padStart(12, "0")}`;
const [ROOT, NOISY, QUIET] = [secretOf(0), secretOf(1), secretOf(2)];
const WRITE_RATE = 2;
const FLOOD_INTERVAL_MS = 1000 / (100 * WRITE_RATE);
/**
 * The other caller uses a quarter of the rate. With a prime, its writes do not coincide with the
 * refills of the bucket.
 */
const FLOOD_PER_WRITE = 397;
const HCL = `
  acl { enabled = true default_policy = "allow" tokens { initial_management = "${ROOT}" } }
  performance { raft_multiplier = 1 }
  limits {
    http_max_conns_per_client = 10000
    request_limits { mode = "enforcing" write_rate = ${WRITE_RATE} }
  }`;

type Agents = Readonly<Record<"leader" | "follower" | "c1" | "c2" | "c3", SimAgent>>;
type Sender = readonly [agent: keyof Agents, token: string];
type Case = readonly [name: string, flood: (at: number) => Sender, other: Sender];

const SAME_AGENT: Case = ["its token differs", () => ["c1", NOISY], ["c1", QUIET]];
const SAME_TOKEN: Case = ["its client agent differs", () => ["c1", NOISY], ["c2", NOISY]];
const INVENTED: Case = [
  "the flood invents tokens",
  (at) => ["c1", secretOf(at + 9)],
  ["c1", QUIET],
];
const MORE_CASES: readonly Case[] = [
  ["both differ", () => ["c1", NOISY], ["c2", QUIET]],
  ["three agents flood with one token", (at) => [`c${(at % 3) + 1}` as "c1", NOISY], ["c1", QUIET]],
  ["both call a follower", () => ["follower", NOISY], ["follower", QUIET]],
  ["both call the leader", () => ["leader", NOISY], ["leader", QUIET]],
];

async function runFlood([, floodOf, other]: Case, writeCount: number): Promise<void> {
  await using cluster = await startWorld("s1 s2 s3", { hcl: HCL });
  const { clock } = cluster;
  const leader = await cluster.leader();
  const follower = cluster.servers.find((agent) => agent !== leader) ?? leader;
  const add = () => cluster.startClient(HCL);
  const agents: Agents = { leader, follower, c1: await add(), c2: await add(), c3: await add() };
  const put = async ([name, token]: Sender, path: string, body = ""): Promise<number> =>
    (await agents[name].request(`PUT ${path}`, body, token)).status;
  await clock.run(20_000);
  for (const SecretID of [NOISY, QUIET]) {
    const created = put(["leader", ROOT], "/v1/acl/token", JSON.stringify({ SecretID }));
    expect(await clock.until(created)).toBe(200);
  }

  const flood: Promise<number>[] = [];
  const writes: Promise<number>[] = [];
  const startedAt = clock.now();
  while (writes.length < writeCount) {
    flood.push(put(floodOf(flood.length), "/v1/kv/flood"));
    if (flood.length % FLOOD_PER_WRITE === 0) writes.push(put(other, "/v1/kv/other"));
    await clock.run(FLOOD_INTERVAL_MS);
  }
  const countOk = async (sent: Promise<number>[]): Promise<number> =>
    (await clock.until(Promise.all(sent))).filter((status) => status === 200).length;
  expect(await countOk(writes)).toBe(writeCount);
  const admitted = writeCount + (await countOk(flood));
  // Two bursts of 10 s.
  expect(admitted).toBeLessThanOrEqual(WRITE_RATE * ((clock.now() - startedAt) / 1000 + 20));
}

const TITLE = "while a caller sends 100 times the allowed writes, those of another succeed if %s";

test.for([SAME_AGENT])(TITLE, { tags: "ci" }, (one) => runFlood(one, 4));

test.for([SAME_TOKEN, INVENTED, ...MORE_CASES])(TITLE, { tags: "nightly" }, (one) =>
  runFlood(one, 8),
);

test.for([SAME_AGENT])(`${TITLE}: 100 of 100`, { tags: "nightly", timeout: 600_000 }, (one) =>
  runFlood(one, 100),
);

test("the leader tells the sources behind a follower apart", async () => {
  const hcl = `disable_coordinates = true performance { rpc_hold_timeout = "1ms" }
    limits { request_limits { mode = "enforcing" write_rate = 1 } }`;
  await using cluster = await startWorld("s1 s2", { hcl });
  const { clock, network, scheduler } = cluster;
  const leader = await cluster.leader();
  const { name, host } = cluster.servers.find((agent) => agent !== leader) ?? leader;
  await clock.run(20_000);
  const countWritten = async (source: string, length: number): Promise<number> => {
    const { connect: dial } = plaintextRpc(network.at(source));
    const parts = { clock, scheduler, dial, memory: testMemory(), logger: noLogger };
    await using pool = new RpcPool({ ...parts, datacenter: "dc1" });
    const args = { Datacenter: "", Op: "set", DirEnt: { ...ZERO_KV_ENTRY, Key: "a" } } as const;
    const write = () => pool.call({ name, address: `${host}:8300` }, "KVS.Apply", args);
    const results = await clock.until(Promise.allSettled(Array.from({ length }, write)));
    return results.filter(({ status }) => status === "fulfilled").length;
  };
  expect(await countWritten("10.0.1.1", 20)).toBe(10);
  expect(await countWritten("10.0.1.2", 3)).toBe(3);
});
