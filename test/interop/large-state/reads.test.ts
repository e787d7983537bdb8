/**
 * No read blocks a server for long, whatever the size of its result. Each read goes to the leader,
 * to a follower with a token that may not read everything, and through a client agent.
 *
 * @module-tag linux
 * @module-tag executable-node
 * @module-tag ci
 */
import { describe, expect, test } from "vitest";
import { eventually, startCluster, type AgentProcess, type Cluster } from "../harness/index.ts";
import { restoreLargeState, type LargeState } from "../harness/large-state.ts";
import { longestOf, measureStalls, meteredCommand, type Stall } from "../harness/stall-meter.ts";
import { READS, SUBSCRIPTION, type Read } from "./read-requests.ts";

const WORK_MAX_MS = 250;
/** The known stall takes about a second (docs/deploy/sizing.md#cores). It must not grow. */
const KNOWN_STALL_MAX_MS = 3000;
/** Shorter stalls are left out of the printed table. */
const PRINTED_MIN_MS = 50;
const ROOT = "root";
const CONFIG = `
  acl { enabled = true, default_policy = "allow", tokens { initial_management = "${ROOT}" } }
  telemetry { prometheus_retention_time = "1m" }`;
const RULES = `
  node "node-2" { policy = "deny" }
  service "service-2" { policy = "deny" }
  key_prefix "app/002" { policy = "deny" }`;
/** The reads of the generated records. The others may fail, for example for an unknown policy. */
const MUST_SUCCEED =
  /^\/v1\/(catalog|health|kv|txn|query|snapshot|watch\/(service|kv\/app\/1)|internal\/ui\/(nodes|services|summary|catalog))/;

async function create(agent: AgentProcess, path: string, record: object, method = "PUT") {
  const send = () => agent.request(path, { method, body: JSON.stringify(record) });
  return (await eventually(path, send, ({ status }) => status === 200)).json();
}

/** Loads a state into all servers, and returns the secret of a token with `RULES`. */
async function load(cluster: Cluster, state: LargeState): Promise<string> {
  const leader = await cluster.waitForLeader();
  await create(leader, "/v1/acl/policy", { Name: "ready" });
  await restoreLargeState(leader.address, state, ROOT);

  const query = { Name: "nearest", Service: { Service: "service-0", Near: "node-1" } };
  await create(leader, "/v1/query", query, "POST");
  await create(leader, "/v1/acl/policy", { Name: "most", Rules: RULES });
  const token = await create(leader, "/v1/acl/token", { Policies: [{ Name: "most" }] });
  for (const server of cluster.servers) {
    const read = () => server.request("/v1/acl/policy/name/most?stale");
    await eventually(`${server.name} has the state`, read, ({ status }) => status === 200);
  }
  return (token as { SecretID: string }).SecretID;
}

async function fetchTerm(server: AgentProcess): Promise<string> {
  const self = (await server.request("/v1/agent/self")).json();
  return (self as { Stats: { raft: { term: string } } }).Stats.raft.term;
}

/** Sends the reads, and returns a line for each stall above the bound and for each election. */
async function findStalls(state: LargeState, reads: readonly Read[]): Promise<string[]> {
  const server = { command: meteredCommand() };
  const flags = [`-hcl=${CONFIG}`];
  await using cluster = await startCluster({
    servers: [server, server],
    clients: ["rollcall"],
    flags,
    token: ROOT,
  });
  const restricted = await load(cluster, state);
  const leader = await cluster.waitForLeader();
  const metered = cluster.servers.map(({ address, program }) => ({
    address,
    program,
    pid: program.child.pid ?? 0,
  }));

  const found: string[] = [];
  for (const read of reads) {
    const term = await fetchTerm(leader);
    const stalls: Stall[] = [];
    for (const agent of read === SUBSCRIPTION ? cluster.servers : cluster.agents) {
      const token = agent.role === "server" && agent !== leader ? restricted : ROOT;
      const send = async (): Promise<void> => {
        const status = await read.send(agent.address, token);
        const isDenied = read.name === "/v1/snapshot" && token === restricted;
        if (MUST_SUCCEED.test(read.name)) expect.soft(status, read.name).toBe(isDenied ? 403 : 200);
      };
      stalls.push(...(await measureStalls(metered, send)));
    }

    const { workMs, collectionMs, cpuMs } = longestOf(stalls);
    if (cpuMs >= PRINTED_MIN_MS) {
      process.stdout.write(`${workMs} ms, and ${collectionMs} ms of collections: ${read.name}\n`);
    }
    if (workMs > WORK_MAX_MS) found.push(`${read.name}: ${workMs} ms`);
    if ((await fetchTerm(leader)) !== term) found.push(`${read.name}: an election`);
  }
  return found;
}

// This state is too small for a stall. The test checks the statuses, and keeps the harness working.
test("answers reads of 30,000 keys, which need portions", async () => {
  const reads = READS.filter(({ name }) => name.startsWith("/v1/kv/"));
  expect(await findStalls({ keyCount: 30_000 }, reads)).toEqual([]);
});

describe("1,000,000 keys and 100,000 instances", { tags: "nightly" }, () => {
  let found: readonly string[] = [];

  test("all reads succeed without an election", async () => {
    found = await findStalls({ keyCount: 1_000_000 }, [...READS, SUBSCRIPTION]);
    expect(found.filter((line) => line.endsWith("an election"))).toEqual([]);
  });

  test("none of these reads stalls a server", () => {
    expect(found).toEqual([]);
  });
});

describe("one service with 100,000 instances", { tags: "nightly" }, () => {
  let found: readonly string[] = [];

  test("all reads succeed without an election, and stall no longer than is known", async () => {
    const state = { keyCount: 0, instanceCount: 100_000, serviceCount: 1 };
    const reads = READS.filter(({ name }) => /^DNS|service-0($|\?index)|execute$/.test(name));
    found = await findStalls(state, [...reads, SUBSCRIPTION]);
    const isKnown = (line: string) => Number(/(\d+) ms$/.exec(line)?.[1]) <= KNOWN_STALL_MAX_MS;
    expect(found.filter((line) => !isKnown(line))).toEqual([]);
  });

  test("no DNS lookup stalls a server", () => {
    expect(found.filter((line) => line.startsWith("DNS"))).toEqual([]);
  });
});
