/**
 * Replaces the servers of a running Consul cluster by Rollcall servers, one after the other, and then the other way round.
 * Clients write and read all the time: no acknowledged write is lost, and no read fails.
 */
import { afterAll, beforeAll, expect, test } from "vitest";
import {
  waitForLeader,
  ServerFleet,
  waitForVoters,
  BackgroundWriters,
  type ServerSpec,
} from "../harness/server-fleet.ts";
import { writeEverything } from "../harness/write-everything.ts";
import { expectSameResponses, expectSameRecords } from "../harness/compare-servers.ts";
import { eventually, http } from "../harness/testkit.ts";

const HOSTS = ["127.0.34.11", "127.0.34.12", "127.0.34.13"] as const;
const SPARE = "127.0.34.14";

const fleet = new ServerFleet([
  ...[...HOSTS, SPARE].map((address) => `-retry-join=${address}`),
  "-hcl=limits { kv_max_value_size = 4000000 }",
  // Shorter than the defaults, so that new servers become voters soon, and old ones stop soon.
  '-hcl=autopilot { server_stabilization_time = "500ms" }',
  '-hcl=performance { leave_drain_time = "500ms" }',
]);
afterAll(() => fleet[Symbol.asyncDispose]());

/** Addresses of the servers that clients use: those that are not being started or stopped. */
let available: readonly string[] = [];
const useAllExcept = (address: string): void => {
  available = fleet.specs.map((spec) => spec.address).filter((other) => other !== address);
};

const servers: ServerSpec[] = HOSTS.map((address, i) => {
  return { name: `s${i + 1}`, address, implementation: "consul" };
});

beforeAll(async () => {
  for (const server of servers) fleet.start(server, ["-bootstrap-expect=3"]);
  await waitForLeader(HOSTS);
  useAllExcept("");
  await waitForVoters(
    HOSTS[0],
    servers.map(({ name }) => name),
  );
  await writeEverything({ address: HOSTS[0], round: "before" }, "withoutMesh");
  await writeEverything({ address: HOSTS[0], round: "before" }, "mesh");
}, 60_000);

async function stopServer({ name, address }: ServerSpec): Promise<void> {
  useAllExcept(address);
  await http(address, "/v1/agent/leave", { method: "PUT" });
  await fleet.kill(name, "SIGKILL");
}

async function startServer(server: ServerSpec): Promise<void> {
  fleet.start(server);
  const [at = ""] = available;
  const names = fleet.specs.map(({ name }) => name);
  await waitForVoters(at, names);
  await waitForLeader(fleet.specs.map(({ address }) => address));
  useAllExcept("");
}

/**
 * Replaces the first server by one with the same name and address, the second by one with a new name, and the third by one
 * with a new name and address.
 */
async function replaceAll(implementation: ServerSpec["implementation"]): Promise<void> {
  const [first, second, third] = servers as [ServerSpec, ServerSpec, ServerSpec];
  await stopServer(first);
  servers[0] = { ...first, implementation };
  await startServer(servers[0]);

  await stopServer(second);
  servers[1] = {
    name: `${second.name}-${implementation}`,
    address: second.address,
    implementation,
  };
  await startServer(servers[1]);

  const used = third.address;
  servers[2] = {
    name: `${third.name}-${implementation}`,
    address: used === SPARE ? HOSTS[2] : SPARE,
    implementation,
  };
  await startServer(servers[2]);
  await stopServer(third);
  await waitForVoters(
    available[0] as string,
    servers.map(({ name }) => name),
  );
}

const CONSISTENCIES = ["", "&consistent", "&stale"] as const;

/** Concurrent clients that read one key from the servers in turn, one client for each consistency mode. */
class BackgroundReaders {
  count = 0;
  slowestMs = 0;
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
      const startedAt = performance.now();
      const read = await http(address, `/v1/kv/${this.#key}?raw${consistency}`).catch(
        (error: unknown) => ({ status: 0, body: String(error) }),
      );
      this.slowestMs = Math.max(this.slowestMs, performance.now() - startedAt);
      this.count += 1;
      if (read.status === 200 && read.body === this.#value) continue;
      // A read may fail if its server was stopped meanwhile.
      if (!this.#addresses().includes(address)) continue;
      this.failures.push(`${address} ${consistency}: ${read.status} ${read.body}`);
      await new Promise((resolve) => setTimeout(resolve, 5));
    }
  }
}

/** Errors of writes that were in progress when the leader stopped or transferred its leadership. */
const EXPECTED_ERRORS = {
  rollcall: /stream closed|session shutdown|EOF|reset|hang up|leadership (?:lost|transfer)/,
  consul: /stream closed|session shutdown|EOF|reset|hang up|leadership lost/,
};

/** Off by default, since Consul's servers need minutes to become voters: `ROLLING=1 npx vitest run interop/cluster/rolling-replacement.test.ts`. */
const isEnabled = process.env["ROLLING"] === "1";
if (!isEnabled) console.log("SKIPPED: rolling replacement takes minutes; set ROLLING=1 to run it");

test.skipIf(!isEnabled).each(["rollcall", "consul"] as const)(
  "replaces all servers by %s without a failed read or a lost write",
  async (implementation) => {
    const writers = new BackgroundWriters(() => available, 4, `to-${implementation}`);
    const readers = new BackgroundReaders(() => available, "every/before/cas", "second");
    const startedAt = performance.now();
    await replaceAll(implementation);
    await Promise.all([writers.stop(), readers.stop()]);
    const tookS = Math.round((performance.now() - startedAt) / 1000);
    console.log(
      `replaced in ${tookS} s; ${writers.acknowledged.size} writes, ${writers.failures.length} failed, ` +
        `longest pause ${Math.round(writers.longestPauseMs)} ms; ${readers.count} reads, ` +
        `slowest ${Math.round(readers.slowestMs)} ms`,
    );
    const addresses = servers.map(({ address }) => address);
    for (const address of addresses) expect(await writers.findLostKeys(address)).toEqual([]);
    expect(writers.failures.filter((text) => !EXPECTED_ERRORS[implementation].test(text))).toEqual(
      [],
    );
    expect(readers.failures).toEqual([]);
    await eventually(
      "the catalog has exactly these servers, all healthy",
      async () => {
        const { body } = await http(addresses[0] as string, "/v1/health/service/consul?passing");
        return (JSON.parse(body) as { readonly Node: { readonly Node: string } }[]).map(
          ({ Node }) => Node.Node,
        );
      },
      (found) =>
        found.sort().join() ===
        servers
          .map(({ name }) => name)
          .sort()
          .join(),
    );
    for (const address of addresses) {
      await writeEverything(
        { address, round: `${implementation}-${address.replaceAll(".", "-")}` },
        "withoutMesh",
      );
    }
    await expectSameRecords(addresses);
    await expectSameResponses(addresses);
  },
  120_000,
);
