/**
 * No log command and no task blocks a server with a large state, and the leader keeps its lead with
 * `raft_multiplier = 1`. `FULL_SIZE=1` selects 1,000,000 keys and 100,000 instances.
 *
 * @module-tag linux
 * @module-tag executable-node
 * @module-tag nightly
 */
import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import type { AnyValue } from "../../../src/encoding/msgpack/index.ts";
import {
  createDirectory,
  eventually,
  IS_FULL_SIZE,
  startCluster,
  type AgentProcess,
  type Cluster,
  type ClusterOptions,
} from "../harness/index.ts";
import {
  generateLargeState,
  keyAt,
  restoreLargeState,
  TYPE,
  type LargeState,
  type TypedRecord,
} from "../harness/large-state.ts";
import { longestOf, measureStalls, meteredCommand } from "../harness/stall-meter.ts";

const KEY_COUNT = IS_FULL_SIZE ? 1_000_000 : 100_000;
const LAST_KEY = `/v1/kv/${keyAt(KEY_COUNT - 1)}`;
const STALL_MAX_MS = 250;
const TIMEOUT_MS = 900_000;
const OPTIONS = { timeout: TIMEOUT_MS };
/** The history and the gauges process a command up to this long after it. */
const AFTERMATH_MS = 2500;
const SESSION = "10000000-0000-4000-8000-000000000000";
const SERVER = { command: meteredCommand() };
const SETTINGS = "-hcl=telemetry { service_health = true }";

type Fields = Readonly<Record<string, AnyValue>>;

/** Sends a request such as `PUT /v1/kv/a`, and expects a status. */
async function send(agent: AgentProcess, request: string, body?: unknown, status = 200) {
  const [method = "", path = ""] = request.split(" ");
  const response = await agent.request(path, { method, body: JSON.stringify(body) ?? "" });
  expect.soft(response.status, `${request}: ${response.body.slice(0, 200)}`).toBe(status);
  return response;
}

const waitFor = (description: string, isDone: () => Promise<boolean>): Promise<boolean> =>
  eventually(description, isDone, Boolean, TIMEOUT_MS);

const waitUntilGone = (agent: AgentProcess, path: string): Promise<boolean> =>
  waitFor(`${path} is gone`, async () => (await agent.request(path)).status === 404);

async function raftStatsOf(agent: AgentProcess): Promise<Readonly<Record<string, string>>> {
  const self = (await agent.request("/v1/agent/self")).json();
  return (self as { Stats: { raft: Record<string, string> } }).Stats.raft;
}

/** Measures an operation until all servers have applied its commands. */
async function measure(
  cluster: Cluster,
  name: string,
  operation: (leader: AgentProcess) => Promise<unknown>,
  electionCount = 0,
): Promise<void> {
  const leader = await cluster.waitForLeader();
  const { term } = await raftStatsOf(leader);
  const agents = cluster.servers.map(({ address, program }) => ({
    address,
    program,
    pid: program.child.pid ?? 0,
  }));
  const stalls = await measureStalls(agents, async () => {
    await operation(leader);
    const lastIndex = Number((await raftStatsOf(leader))["last_log_index"]);
    for (const server of cluster.servers) {
      await waitFor(
        name,
        async () => Number((await raftStatsOf(server))["applied_index"]) >= lastIndex,
      );
    }
    await sleep(AFTERMATH_MS);
  });

  const { workMs, collectionMs } = longestOf(stalls);
  process.stdout.write(`${name}: ${workMs} ms of work, ${collectionMs} ms of garbage collection\n`);
  expect.soft(workMs, name).toBeLessThanOrEqual(STALL_MAX_MS);
  const newTerm = Number((await raftStatsOf(leader))["term"]);
  expect.soft(newTerm - Number(term), `elections: ${name}`).toBe(electionCount);
}

/** Starts servers, and measures how they restore a state. */
async function startWith(
  serverCount: number,
  changes: Partial<LargeState> = {},
  options: ClusterOptions = {},
): Promise<Cluster> {
  const state = { keyCount: KEY_COUNT, ...changes };
  await generateLargeState(state);
  const servers = Array.from({ length: serverCount }, () => SERVER);
  const cluster = await startCluster({ servers, serverFlags: [SETTINGS], ...options });
  await measure(cluster, "restore and install a snapshot", ({ address }) =>
    restoreLargeState(address, state),
  );
  return cluster;
}

test("deletes large trees of keys", OPTIONS, async () => {
  await using cluster = await startWith(2);
  const ops = [{ KV: { Verb: "delete-tree", Key: "app" } }, { KV: { Verb: "get", Key: "none" } }];
  await measure(cluster, "roll back the deletion of all keys", (at) =>
    send(at, "PUT /v1/txn", ops, 409),
  );

  await measure(cluster, "delete all keys", async (leader) => {
    const deleting = send(leader, "DELETE /v1/kv/app?recurse");
    const body = JSON.stringify(
      [0, KEY_COUNT - 1].map((at) => ({ KV: { Verb: "get", Key: keyAt(at) } })),
    );
    await waitFor("the first and the last key are deleted together", async () => {
      const response = await leader.request("/v1/txn?stale", { method: "PUT", body });
      if (response.status !== 409) return false;
      expect.soft(response.json()).toMatchObject({ Errors: [{}, {}] });
      return true;
    });
    await deleting;
  });
});

test("runs the tasks of servers", OPTIONS, async () => {
  await using cluster = await startWith(2);
  await measure(cluster, "verify", (at) => send(at, "PUT /v1/operator/verify"));
  await measure(
    cluster,
    "become the leader",
    (at) => send(at, "POST /v1/operator/raft/transfer-leader"),
    1,
  );
  await measure(cluster, "read the gauges", (at) => send(at, "GET /v1/agent/metrics"));

  // The history has room for the names of this many keys, and would summarize more.
  const ops = [0, 1, 2, 3].map((at) => ({ KV: { Verb: "delete-tree", Key: `app/${at}` } }));
  await measure(cluster, "delete and record many keys", (at) => send(at, "PUT /v1/txn", ops));
  await measure(cluster, "read their history", (at) => send(at, "GET /v1/history"));
  await measure(cluster, "read their versions", (at) =>
    send(at, `GET /v1/kv/${keyAt(7)}?versions`),
  );
});

test("makes a backup", OPTIONS, async () => {
  const flags = [`-hcl=backup { interval = "1m", path = "${createDirectory()}" }`];
  await using cluster = await startWith(1, {}, { flags });
  await measure(cluster, "make a backup", (at) =>
    waitFor("a large backup", async () => /verified a backup.*bytes=\d{6}/.test(at.output)),
  );
});

/** Moves all instances to `node-0`, and lets one session of `node-1` hold all keys. */
function* concentrate(records: Iterable<TypedRecord>): Generator<TypedRecord> {
  let first: Fields | undefined;
  for (const [type, record] of records) {
    const { Service, Check } = record as Fields;
    first ??= record as Fields;
    if (type === TYPE.key) yield [type, { ...(record as Fields), Session: SESSION, LockIndex: 1n }];
    else if (Service === undefined) yield [type, record];
    else yield [type, { ...first, Service, Check: { ...(Check as Fields), Node: "node-0" } }];
  }
  yield [
    TYPE.session,
    { ID: SESSION, Node: "node-1", Behavior: "delete", LockDelay: 1_000_000_000n },
  ];
}

test(
  "changes a node that has all instances, and a session that has all keys",
  OPTIONS,
  async () => {
    await using cluster = await startWith(1, { edit: concentrate });
    const node = { Node: "node-0", Address: "10.9.9.9" };
    await measure(cluster, "change the node", (at) => send(at, "PUT /v1/catalog/register", node));
    await measure(cluster, "deregister the node", (at) =>
      send(at, "PUT /v1/catalog/deregister", node),
    );
    await measure(cluster, "end the session", (at) =>
      send(at, `PUT /v1/session/destroy/${SESSION}`),
    );
  },
);

/** Lets all keys expire, turns the instances into proxies, and adds a session for each. */
function* addDuties(records: Iterable<TypedRecord>): Generator<TypedRecord> {
  let count = 0;
  for (const [type, record] of records) {
    const fields = record as Fields;
    if (type === TYPE.key) yield [type, { ...fields, ExpiresAt: 1n }];
    else if (fields["Service"] === undefined) yield [type, record];
    else {
      const Proxy = { DestinationServiceName: `mesh-${count % 1000}` };
      yield [
        type,
        { ...fields, Service: { ...(fields["Service"] as Fields), Kind: "connect-proxy", Proxy } },
      ];
      const ID = SESSION.slice(0, -12) + String(count++).padStart(12, "0");
      yield [TYPE.session, { ID, Node: "node-1", Behavior: "release", TTL: "1h" }];
    }
  }
}

test("expires all keys, and ends many sessions", OPTIONS, async () => {
  await using cluster = await startWith(1, { edit: addDuties });
  await measure(cluster, "expire all keys", (at) => waitUntilGone(at, LAST_KEY));
  await measure(cluster, "write a config entry", (at) =>
    send(at, "PUT /v1/config", {
      Kind: "proxy-defaults",
      Name: "global",
      Config: { protocol: "http" },
    }),
  );
  await measure(cluster, "end all sessions", (at) =>
    send(at, "PUT /v1/catalog/deregister", { Node: "node-1" }),
  );
});

/** Turns the catalog into that of a peer. */
function* importCatalog(records: Iterable<TypedRecord>): Generator<TypedRecord> {
  const ofPeer = (record: AnyValue | undefined) =>
    record ? { ...(record as Fields), PeerName: "peer" } : null;
  for (const [type, record] of records) {
    const { Service, Check } = record as Fields;
    if (type === TYPE.key) yield [type, record];
    if (type === TYPE.registration) {
      yield [type, { ...ofPeer(record), Service: ofPeer(Service), Check: ofPeer(Check) }];
    }
  }
}

test("deletes a peering, takes a snapshot, and replicates keys", OPTIONS, async () => {
  const flags = [
    '-hcl=replicate { prefix = "app/", from = "dc2" }',
    '-hcl=raft_snapshot_threshold = 500, raft_snapshot_interval = "5s"',
  ];
  await using cluster = await startWith(1, { edit: importCatalog }, { flags });
  await measure(cluster, "delete a peering and take a snapshot", async (at) => {
    const snapshotIndex = async () => (await raftStatsOf(at))["last_snapshot_index"];
    const restoredIndex = await snapshotIndex();
    await send(at, "POST /v1/peering/token", { PeerName: "peer" });
    await send(at, "DELETE /v1/peering/peer");
    await waitUntilGone(at, "/v1/peering/peer");
    await waitFor("a snapshot", async () => (await snapshotIndex()) !== restoredIndex);
  });

  await using source = await startWith(
    1,
    { keyCount: KEY_COUNT - 100, instanceCount: 10 },
    { dc: "dc2" },
  );
  await measure(cluster, "compare all replicated keys", async (at) => {
    await send(at, `PUT /v1/agent/join/${source.servers[0]?.address}?wan=1`);
    await waitUntilGone(at, LAST_KEY);
  });
});
