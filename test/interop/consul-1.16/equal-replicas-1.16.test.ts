/**
 * Rollcall and Consul 1.16 have the same state after random writes, by `operator verify`, with each
 * of them as the leader. `SEED` selects the writes, and `SIZE` their least number. `RECORD=1`
 * rewrites the recordings that `src/server/consensus/mixed-log.test.ts` replays.
 *
 * @module-tag consul-1_16
 */
import { beforeAll, describe, expect, test } from "vitest";
import type { Verification } from "../../../src/model/index.ts";
import { SimRandom } from "../../../src/platform/sim/index.ts";
import { eventually, startCluster, type AgentProcess, type Cluster } from "../harness/index.ts";
import { MoveRecording, readLog } from "./move-recording.ts";
import { TOKEN } from "./move-workload.ts";
import { RandomWrites } from "./random-writes.ts";

const SEED = process.env["SEED"] ?? "1";
const SEQUENCES = Number(process.env["SIZE"] ?? 200);
const EXTRA_SEQUENCES_MAX = 1000;
const WRITES_PER_SEQUENCE = 10;
const SETTINGS = `-hcl=acl { enabled = true, default_policy = "deny", tokens { initial_management = "${TOKEN}", agent = "${TOKEN}" } }
  limits { kv_max_value_size = 1000000 } performance { raft_multiplier = 5 } autopilot { server_stabilization_time = "1s" }`;
const CONSUL = { name: "consul", implementation: "consul-1.16" } as const;
const ROLLCALL = { name: "rollcall" } as const;
const EQUAL = [
  { Name: "consul", Status: "equal", Table: "", Record: "", Error: "" },
  { Name: "rollcall", Status: "equal", Table: "", Record: "", Error: "" },
];

const send = (agent: AgentProcess, method: string, path: string, body?: object) =>
  agent.request(`/v1/${path}`, { method, ...(body && { body: JSON.stringify(body) }) });

async function verify(cluster: Cluster): Promise<Verification["Servers"]> {
  const response = await send(cluster.agent("rollcall"), "PUT", "operator/verify");
  return (response.json() as Verification).Servers;
}

async function startServers(leader: string): Promise<Cluster> {
  const servers = leader === "consul" ? [CONSUL, ROLLCALL] : [ROLLCALL, CONSUL];
  const cluster = await startCluster({
    servers,
    bootstrap: "first",
    flags: [SETTINGS],
    token: TOKEN,
  });
  await cluster.waitForVoters();
  // Consul takes no snapshot between a change of the Raft configuration and the next command.
  await send(cluster.agent(leader), "PUT", "kv/started");
  await eventually(
    "both servers have applied the log",
    () => verify(cluster),
    (found) => found?.filter(({ Error }) => Error === "").length === 2,
  );
  return cluster;
}

describe.each(["consul", "rollcall"])("with %s as the leader", (name) => {
  test("random writes of all kinds leave equal states", { timeout: 3_600_000 }, async () => {
    await using cluster = await startServers(name);
    const [leader, consul] = [cluster.agent(name), cluster.agent("consul")];
    const recording = process.env["RECORD"] === "1" ? new MoveRecording() : undefined;
    await recording?.addSnapshot(consul.address);
    const writes = new RandomWrites(new SimRandom(SEED), leader.address, TOKEN);
    const neverSucceeded = () => [...writes.counts].filter(([, { succeeded }]) => succeeded === 0);
    // Updates of records need many attempts, because most of the known IDs are deleted. So some
    // seeds need further sequences.
    const limit = () => SEQUENCES + (neverSucceeded().length > 0 ? EXTRA_SEQUENCES_MAX : 0);
    for (let sequence = 0; sequence < limit(); sequence += 1) {
      for (let count = 0; count < WRITES_PER_SEQUENCE; count += 1) await writes.next();
      const description = [`sequence ${sequence}`, ...writes.takeRequests()].join("\n");
      expect(await verify(cluster), description).toMatchObject(EQUAL);
    }
    expect(await cluster.waitForLeader()).toBe(leader);
    expect(neverSucceeded()).toEqual([]);
    if (recording === undefined) return;
    await recording.addSnapshot(consul.address);
    await send(leader, "PUT", "kv/ended");
    const rollcall = cluster.agent("rollcall");
    await rollcall.kill("SIGKILL");
    recording.save(`${name}-leader-log.json.gz`, await readLog(rollcall.dataDirectory));
  });

  test("a terminating gateway with an instance that drops a service leaves equal states", async () => {
    await using cluster = await startServers(name);
    const entry = { Kind: "terminating-gateway", Name: "exit" };
    const Service = { Kind: "terminating-gateway", Service: "exit", Port: 1 };
    for (const [path, body] of [
      ["config", { ...entry, Services: [{ Name: "a" }] }],
      ["catalog/register", { Node: "x", Address: "10.0.0.1", Service }],
      ["config", { ...entry, Services: [{ Name: "b" }] }],
    ] as const) {
      expect(await send(cluster.agent(name), "PUT", path, body)).toMatchObject({ status: 200 });
    }
    expect(await verify(cluster)).toMatchObject(EQUAL);
  });

  test("names and IDs in two spellings leave equal states", async () => {
    await using cluster = await startServers(name);
    /** Returns the status, after it has compared the servers. */
    const put = async (path: string, body?: object): Promise<number> => {
      const { status } = await send(cluster.agent(name), "PUT", path, body);
      expect(await verify(cluster), `${path} ${JSON.stringify(body)}`).toMatchObject(EQUAL);
      return status;
    };
    const putEntry = (kind: string, Name: string, fields: object) =>
      put("config", { Kind: `service-${kind}`, Name, ...fields });
    const Permissions = [{ Action: "deny", HTTP: { PathPrefix: "/admin" } }];
    const [http, deny] = [{ Protocol: "http" }, { Sources: [{ Name: "*", Permissions }] }];
    // Consul accepts the resolver, and then refuses entries of other services. Rollcall refuses the
    // resolver.
    const [early, late] = name === "consul" ? [200, 500] : [500, 200];
    expect([
      await putEntry("defaults", "api", http),
      await putEntry("defaults", "Web", http),
      await putEntry("intentions", "api", deny),
      await putEntry("splitter", "api", { Splits: [{ Weight: 100, Service: "web" }] }),
      await putEntry("resolver", "Web", { Redirect: { Service: "Web" } }),
      await putEntry("defaults", "pay", http),
      await putEntry("intentions", "pay", deny),
    ]).toEqual([200, 200, 200, 200, early, late, late]);

    // Consul cannot delete an instance whose check spells its ID in another way. Rollcall corrects
    // the check first.
    const node = { Node: "x", Address: "10.0.0.1" };
    const Check = { CheckID: "c", Name: "c", ServiceID: "db1", Status: "passing" };
    const register = async (): Promise<number[]> => [
      await put("catalog/register", { ...node, Service: { ID: "db1", Service: "db" }, Check }),
      await put("catalog/register", { ...node, Service: { ID: "Db1", Service: "db" } }),
    ];
    const deletion = { Verb: "delete", Node: "x", Service: { ID: "Db1", Service: "db" } };
    expect([
      ...(await register()),
      await put("catalog/deregister", { Node: "x", ServiceID: "Db1" }),
      ...(await register()),
      await put("txn", [{ Service: deletion }]),
    ]).toEqual([200, 200, late, 200, 200, name === "consul" ? 409 : 200]);

    const created = await send(cluster.agent(name), "PUT", "session/create", {
      Node: "x",
      Checks: [],
    });
    const id = (created.json() as { readonly ID: string }).ID.toUpperCase();
    expect([await put(`kv/lock?acquire=${id}`), await put(`session/destroy/${id}`)]).toEqual([
      200, 200,
    ]);
  });
});

// Consul keeps the earlier spelling in a table that its snapshots omit, so that its own servers
// differ after a restore. docs/migrate/differences.md lists this, and a Rollcall leader refuses the
// second write.
describe("a terminating gateway that a Consul leader renames only in case", () => {
  let servers: Verification["Servers"];
  // An error in a hook is no expected failure.
  beforeAll(async () => {
    await using cluster = await startServers("consul");
    for (const [Name, linked] of [
      ["exit", "a"],
      ["Exit", "a"],
      ["Exit", "b"],
    ]) {
      const entry = { Kind: "terminating-gateway", Name, Services: [{ Name: linked }] };
      const { status, body } = await send(cluster.agent("consul"), "PUT", "config", entry);
      expect(status, body).toBe(200);
    }
    servers = await verify(cluster);
    expect(servers).toMatchObject([{ Error: "" }, { Error: "" }]);
  });

  test.fails("leaves equal states", () => {
    expect(servers).toMatchObject(EQUAL);
  });
});

test.each(["accepts", "dials"])(
  "a peering that the Consul leader %s leaves equal states, and no imported instance in local results",
  async (role) => {
    await using cluster = await startServers("consul");
    await using peer = await startCluster({
      servers: [{ ...CONSUL, name: "other" }],
      flags: [SETTINGS],
      token: TOKEN,
    });
    const [consul, other] = [cluster.agent("consul"), peer.agent("other")];
    const accept = async (...request: Parameters<typeof send>): Promise<unknown> => {
      const response = await send(...request);
      expect(response).toMatchObject({ status: 200 });
      return response.body && response.json();
    };
    for (const server of [consul, other]) {
      await eventually(
        `${server.name} has the certificate for peers`,
        () => send(server, "POST", "peering/token", { PeerName: "probe" }),
        ({ status }) => status === 200,
      );
      await accept(server, "DELETE", "peering/probe");
    }
    const [acceptor, dialer] = role === "accepts" ? [consul, other] : [other, consul];
    const Meta = { a: "1", b: "2", c: "3" };
    const token = await accept(acceptor, "POST", "peering/token", { PeerName: "p", Meta });
    await accept(dialer, "POST", "peering/establish", { PeerName: "p", ...(token as object) });
    const Service = { Service: "db", Port: 1, Connect: { Native: true } };
    const Check = { CheckID: "c", Status: "passing", ServiceID: "db" };
    await accept(other, "PUT", "catalog/register", {
      Node: "n",
      Address: "10.0.0.1",
      Service,
      Check,
    });
    const Services = [{ Name: "db", Consumers: [{ Peer: "p" }] }];
    await accept(other, "PUT", "config", { Kind: "exported-services", Name: "default", Services });
    const waitFor = (path: string, length: number) =>
      eventually(
        `${path} has ${length} items`,
        async () => (await accept(consul, "GET", path)) as readonly unknown[],
        (items) => items.length === length,
      );
    await waitFor("health/service/db?peer=p", 1);
    expect(await verify(cluster)).toMatchObject(EQUAL);
    expect(await accept(cluster.agent("rollcall"), "GET", "health/service/db?stale")).toEqual([]);
    await accept(consul, "DELETE", "peering/p");
    await waitFor("peerings", 0);
    expect(await verify(cluster)).toMatchObject(EQUAL);
  },
);
