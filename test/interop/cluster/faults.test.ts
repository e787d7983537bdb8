/**
 * Faults of machines and networks, simulated with network namespaces (`../harness/machines.ts`).
 * After each fault, the catalog must agree with every agent again, without lost registrations or
 * duplicate nodes.
 *
 * @module-tag root-namespaces
 * @module-tag extended
 */
import { beforeAll, describe, expect, test } from "vitest";
import {
  BackgroundWriters,
  Cluster,
  createDirectory,
  DEADLINE_MS,
  eventually,
  http,
} from "../harness/index.ts";
import { Machines } from "../harness/machines.ts";

const SERVERS = ["s1", "s2", "s3"];
const CLIENTS = ["c1", "c2"];
const ALL = [...SERVERS, ...CLIENTS];
/** An agent in a pool of this size runs a full sync at least every two minutes. */
const SYNC_DEADLINE_MS = 2 * 60_000 + DEADLINE_MS;

describe("a datacenter of five machines recovers", () => {
  let dataDirectories: Map<string, string>;
  /** IDs of the services that each client has acknowledged. */
  const registered = new Map(CLIENTS.map((name) => [name, new Set<string>()]));
  let machines: Machines;
  let cluster: Cluster;

  const at = (name: string): string => machines.address(name);
  /** Starts all agents with the current addresses of the machines. */
  function startAll(): void {
    const agentOf = (name: string) => ({ name, dataDirectory: dataDirectories.get(name)! });
    cluster = new Cluster({
      machines,
      servers: SERVERS.map(agentOf),
      clients: CLIENTS.map(agentOf),
    });
  }
  const start = (name: string): void => cluster.agent(name).start();
  const kill = async (names: readonly string[]): Promise<void> => {
    await Promise.all(names.map((name) => cluster.agent(name).kill("SIGKILL")));
  };
  async function register(client: string, id: string, status = "passing"): Promise<void> {
    const body = JSON.stringify({ Name: id, Port: 80, Check: { TTL: "1h", Status: status } });
    const answer = await http(at(client), "/v1/agent/service/register", { method: "PUT", body });
    expect(answer.status).toBe(200);
    registered.get(client)?.add(id);
  }
  const registerEverywhere = (id: string): Promise<unknown> =>
    Promise.all(CLIENTS.map((client) => register(client, `${id}-${client}`)));

  type Records = Readonly<Record<string, { readonly Status?: string }>>;
  /** Returns the node's name and address, services and checks according to its own agent. */
  async function readAgent(name: string): Promise<string> {
    const services = (await http(at(name), "/v1/agent/services")).json() as Records;
    const checks = (await http(at(name), "/v1/agent/checks")).json() as Records;
    const lost = [...(registered.get(name) ?? [])].filter((id) => !Object.hasOwn(services, id));
    if (lost.length > 0) throw new Error(`${name} lost ${lost.join()}`);
    const statuses = Object.entries(checks).map(([id, { Status }]) => `${id} ${Status}`);
    return [name, at(name), ...[...Object.keys(services), ...statuses].sort()].join("\n");
  }
  /** Returns the same data from the catalog, through the agent `from`. */
  async function readCatalog(name: string, from: string): Promise<string> {
    const node = (await http(at(from), `/v1/catalog/node/${name}`)).json() as {
      readonly Node: { readonly Address: string };
      readonly Services: Records;
    };
    const checks = (await http(at(from), `/v1/health/node/${name}`)).json() as readonly {
      readonly CheckID: string;
      readonly Status: string;
    }[];
    const health = checks.find(({ CheckID }) => CheckID === "serfHealth")?.Status;
    if (health !== "passing") return `${name} is ${health}`;
    const services = Object.keys(node.Services).filter((id) => id !== "consul");
    const statuses = checks
      .filter(({ CheckID }) => CheckID !== "serfHealth")
      .map(({ CheckID, Status }) => `${CheckID} ${Status}`);
    return [name, node.Node.Address, ...[...services, ...statuses].sort()].join("\n");
  }
  async function waitForAgreement(after: string): Promise<void> {
    const expected = (await Promise.all(ALL.map(readAgent))).join("\n\n");
    for (const from of ["s1", "c2"]) {
      const read = async () => ({
        catalog: (await Promise.all(ALL.map((name) => readCatalog(name, from)))).join("\n\n"),
        nodes: (await http(at(from), "/v1/catalog/nodes")).json() as { Node: string }[],
      });
      const { nodes } = await eventually(
        `the catalog agrees after ${after}`,
        read,
        ({ catalog }) => catalog === expected,
        SYNC_DEADLINE_MS,
      );
      expect(nodes.map(({ Node }) => Node).sort()).toEqual([...ALL].sort());
    }
  }

  beforeAll(async () => {
    machines = await Machines.create(ALL);
    return () => machines[Symbol.asyncDispose]();
  });
  beforeAll(async () => {
    dataDirectories = new Map(ALL.map((name) => [name, createDirectory()]));
    startAll();
    await cluster.waitForLeader();
    await registerEverywhere("first");
    await waitForAgreement("the start");
  });

  test("after all servers restart: clients sync the changes that they made without a server", async () => {
    await kill(SERVERS);
    await register("c1", "while-down", "critical");
    const path = "/v1/agent/check/fail/service:first-c2";
    expect((await http(at("c2"), path, { method: "PUT" })).status).toBe(200);
    expect(await readAgent("c2")).toContain("service:first-c2 critical");
    SERVERS.forEach(start);
    await cluster.waitForLeader();
    await waitForAgreement("all servers were down");
  });

  test("after every agent restarts with another address", async () => {
    await kill(ALL);
    for (const name of ALL) await machines.changeAddress(name);
    startAll();
    await cluster.waitForLeader();
    await waitForAgreement("every address changed");
  });

  test(
    "after a rolling restart of the servers, while clients write and register",
    { tags: ["nightly"] },
    async () => {
      const writers = new BackgroundWriters(() => CLIENTS.map(at), 4);
      for (const name of SERVERS) {
        await kill([name]);
        await registerEverywhere(`without-${name}`);
        start(name);
        await cluster.waitForLeader();
        await writers.waitForWrites(20);
      }
      await writers.stop();
      await waitForAgreement("each server was restarted");
      expect(await writers.findLostKeys(at("c1"))).toEqual([]);
    },
  );

  test(
    "after a partition in which half of the clients are marked as failed",
    { tags: ["nightly"] },
    async () => {
      const half = CLIENTS.slice(0, 1);
      await machines.isolate(half);
      await eventually(
        "the isolated clients are marked as failed",
        () => Promise.all(half.map((name) => readCatalog(name, "s1"))),
        (seen) => seen.every((text, i) => text === `${half[i]} is critical`),
      );
      await register("c2", "while-isolated");
      await machines.heal(half);
      await waitForAgreement("half of the clients were isolated");
    },
  );
});
