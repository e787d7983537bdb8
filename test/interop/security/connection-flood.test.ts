/**
 * A leader that receives new connections as fast as it accepts them. The scheduler lets other work
 * wait for such connections, which must not cost the leader its lead.
 *
 * @module-tag linux
 * @module-tag extended
 */
import { readFileSync } from "node:fs";
import { connect } from "node:net";
import { expect, test } from "vitest";
import { IS_FULL_SIZE, nextAddress, startCluster, type AgentProcess } from "../harness/index.ts";

const CONNECTIONS = IS_FULL_SIZE ? 100_000 : 10_000;
/** The number of connections that are open, or wait to be accepted, at each moment. */
const CONCURRENCY = 400;
const SOURCES = Array.from({ length: 20 }, nextAddress);
/** The ports for HTTP, RPC, DNS and gossip. */
const PORTS = [8500, 8300, 8600, 8301];
/** The default memory budget of a machine with 1 GB. */
const BUDGET_BYTES = 190e6;

async function readTerm(server: AgentProcess): Promise<string> {
  const self = (await server.request("/v1/agent/self")).json();
  return (self as { Stats: { raft: { term: string } } }).Stats.raft.term;
}

function readPeakBytes({ program }: AgentProcess): number {
  const status = readFileSync(`/proc/${program.child.pid}/status`, "utf8");
  return 1024 * Number(/^VmHWM:\s+(\d+)/m.exec(status)?.[1]);
}

/** Opens and closes all connections, and returns the number of those that were established. */
async function flood(host: string): Promise<number> {
  let [startedCount, connectedCount] = [0, 0];
  const repeat = async (_: unknown, at: number): Promise<void> => {
    const port = PORTS[at % PORTS.length] ?? 0;
    while (startedCount < CONNECTIONS) {
      const localAddress = SOURCES[startedCount++ % SOURCES.length] ?? host;
      const socket = connect({ host, port, localAddress }, () => (connectedCount += 1));
      socket
        .on("error", () => {})
        .resume()
        .end();
      await new Promise((resolve) => socket.once("close", resolve));
    }
  };

  await Promise.all(Array.from({ length: CONCURRENCY }, repeat));
  return connectedCount;
}

test("a flood of connections causes no election, fails no write, and fits the memory budget", async () => {
  const flags = [`-hcl=limits { memory_max_bytes = ${BUDGET_BYTES} }`];
  await using cluster = await startCluster("s1 s2 s3", { flags });
  const leader = await cluster.waitForLeader();
  const [term, bytesBefore] = [await readTerm(leader), readPeakBytes(leader)];

  const ended = new AbortController();
  const flooding = flood(leader.address).finally(() => ended.abort());
  const statuses: number[] = [];
  while (!ended.signal.aborted) {
    for (const server of cluster.servers) {
      statuses.push((await server.request("/v1/kv/key", { method: "PUT", body: "" })).status);
    }
  }

  expect(await flooding).toBe(CONNECTIONS);
  expect(new Set(statuses)).toEqual(new Set([200]));
  // A second round of writes starts only if the first one has ended during the flood.
  expect(statuses.length).toBeGreaterThan(cluster.servers.length);
  expect(await Promise.all(cluster.servers.map(readTerm))).toEqual([term, term, term]);
  expect(readPeakBytes(leader) - bytesBefore).toBeLessThan(BUDGET_BYTES);
});
