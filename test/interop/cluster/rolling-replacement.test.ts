/**
 * Replaces the servers of a running Consul cluster by Rollcall servers, one after the other. Before
 * the last one, it goes back once. Clients write and read all the time: no acknowledged write is
 * lost, and no read fails that involves a Rollcall server.
 *
 * @module-tag consul-1_16
 * @module-tag nightly
 */
import { beforeAll, expect, test } from "vitest";
import { expectSameRecords, expectSameResponses } from "../harness/compare-servers.ts";
import {
  BackgroundWriters,
  http,
  type AgentOptions,
  type AgentProcess,
  type Cluster,
  type Implementation,
} from "../harness/index.ts";
import { writeEverything } from "../harness/write-everything.ts";
import { addressesOf, put, startStableCluster, waitUntilHealthy } from "./stable-cluster.ts";

let cluster: Cluster;
/** Addresses of the servers that clients use: those that are not being started or stopped. */
let available: readonly string[] = [];
/** The leader, while it is leaving the cluster. */
let leavingLeader: AgentProcess | undefined;

beforeAll(async () => {
  cluster = await startStableCluster({
    servers: ["consul-1.16", "consul-1.16", "consul-1.16"],
    // A read waits for a whole election.
    flags: ['-hcl=limits { kv_max_value_size = 4000000 } performance { rpc_hold_timeout = "30s" }'],
  });
  available = addressesOf(cluster.servers);
  const target = { address: cluster.agent("s1").address, round: "before" };
  await writeEverything(target, "withoutMesh");
  await writeEverything(target, "mesh");
});

async function stopServer(server: AgentProcess): Promise<void> {
  if ((await cluster.waitForLeader()) === server) leavingLeader = server;
  available = available.filter((address) => address !== server.address);
  await put(server, "/v1/agent/leave");
  await server.kill("SIGKILL");
  leavingLeader = undefined;
}

/**
 * Whether a request has failed between two Consul servers. A leader of Consul that leaves fails the
 * consistent reads that it is confirming and the writes that arrive as it steps down, and a
 * follower of Consul does not repeat them.
 */
function isFaultOfConsul(address: string, error: string, expected: string): boolean {
  const server = cluster.runningServers.find((one) => one.address === address);
  const areBothConsul = [server, leavingLeader].every(
    (one) => one?.implementation === "consul-1.16",
  );
  return areBothConsul && error === `rpc error making call: ${expected}`;
}

async function startServer(options: AgentOptions): Promise<void> {
  cluster.addServer(options);
  await cluster.waitForVoters();
  await waitUntilHealthy(cluster);
  available = addressesOf(cluster.runningServers);
}

/**
 * Replaces the first server by one with the same name and address, the second by one with a new
 * name, and the third, if there is one, by one with a new name and address.
 */
async function replace(
  servers: readonly AgentProcess[],
  implementation: Implementation,
): Promise<void> {
  const [first, second, third] = servers as [AgentProcess, AgentProcess, AgentProcess?];
  await stopServer(first);
  await startServer({ implementation, name: first.name, address: first.address });
  await stopServer(second);
  await startServer({ implementation, address: second.address });
  if (third === undefined) return;
  await startServer({ implementation });
  await stopServer(third);
  await cluster.waitForVoters();
}

const CONSISTENCIES = ["", "&consistent", "&stale"] as const;

/**
 * Concurrent clients that read one key from the servers in turn, one client for each consistency
 * mode.
 */
class BackgroundReaders {
  readonly failures: string[] = [];
  readonly #addresses: () => readonly string[];
  readonly #key: string;
  readonly #value: string;
  readonly #running: readonly Promise<void>[];
  #isStopped = false;

  /** @param value the key's value, which does not change */
  constructor(addresses: () => readonly string[], key: string, value: string) {
    this.#addresses = addresses;
    this.#key = key;
    this.#value = value;
    this.#running = CONSISTENCIES.map((consistency) => this.#read(consistency));
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#running);
  }

  async #read(consistency: (typeof CONSISTENCIES)[number]): Promise<void> {
    for (let number = 0; !this.#isStopped; number += 1) {
      const addresses = this.#addresses();
      const address = addresses[number % addresses.length] as string;
      const read = await http(address, `/v1/kv/${this.#key}?raw${consistency}`).catch(
        (error: unknown) => ({ status: 0, body: String(error) }),
      );
      if (read.status === 200 && read.body === this.#value) continue;
      // A read may fail if its server was stopped meanwhile.
      if (!this.#addresses().includes(address)) continue;
      const isExcused = isFaultOfConsul(address, read.body, "leadership lost while committing log");
      if (consistency === "&consistent" && isExcused) continue;
      this.failures.push(`${address} ${consistency}: ${read.status} ${read.body}`);
      await new Promise((resolve) => setTimeout(resolve, 5));
    }
  }
}

/** Errors of writes that were in progress when the leader stopped or transferred its leadership. */
const EXPECTED_ERRORS =
  /stream closed|session shutdown|EOF|reset|hang up|leadership (?:lost|transfer)/;

test.each([
  [2, "rollcall"],
  [2, "consul-1.16"],
  [3, "rollcall"],
] as const)(
  "replaces %i servers by %s without a failed read or a lost write",
  async (count, implementation) => {
    const round = `${count}-to-${implementation}`;
    const writers = new BackgroundWriters(() => available, 4, round);
    writers.isExcused = (to, error) => isFaultOfConsul(to, error, "node is not the leader");
    const readers = new BackgroundReaders(() => available, "every/before/cas", "second");
    const others = cluster.runningServers.filter((one) => one.implementation !== implementation);
    await replace(others.slice(0, count), implementation);
    await Promise.all([writers.stop(), readers.stop()]);
    const addresses = addressesOf(cluster.runningServers);
    for (const address of addresses) expect(await writers.findLostKeys(address)).toEqual([]);
    expect(writers.failures.filter((text) => !EXPECTED_ERRORS.test(text))).toEqual([]);
    expect(readers.failures).toEqual([]);
    const leader = await cluster.waitForLeader();
    const fetchHealthyServers = async (): Promise<readonly string[]> => {
      const response = await leader.request("/v1/health/service/consul?passing");
      const found = response.json() as readonly { readonly Node: { readonly Node: string } }[];
      return found.map(({ Node }) => Node.Node).toSorted();
    };
    await expect
      .poll(fetchHealthyServers)
      .toEqual(cluster.runningServers.map(({ name }) => name).toSorted());
    for (const address of addresses) {
      await writeEverything(
        { address, round: `${round}-${address}`.replaceAll(".", "-") },
        "withoutMesh",
      );
    }
    await expectSameRecords(addresses);
    await expectSameResponses(addresses);
  },
);
