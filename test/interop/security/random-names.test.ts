/**
 * Floods a client agent and the leader with DNS lookups for names that an attacker chooses.
 *
 * @module-tag linux
 * @module-tag extended
 */
import { randomUUID } from "node:crypto";
import { Resolver } from "node:dns/promises";
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { eventually, IS_FULL_SIZE, startCluster, type AgentProcess } from "../harness/index.ts";

const LOOKUPS_PER_AGENT = IS_FULL_SIZE ? 200_000 : 10_000;
const CONCURRENCY = 128;
/** More services than an agent subscribes to. */
const SERVICE_COUNT = 320;
const BUDGET_MB = 128;

function peakMemoryMb({ program }: AgentProcess): number {
  const status = readFileSync(`/proc/${program.child.pid}/status`, "utf8");
  return Number(/^VmHWM:\s+(\d+)/m.exec(status)?.[1]) / 1024;
}

async function readTerm(server: AgentProcess): Promise<string> {
  const { body } = await server.request("/v1/agent/self");
  return (JSON.parse(body) as { Stats: { raft: { term: string } } }).Stats.raft.term;
}

/** Returns a function that resolves a service to its addresses, or to the code of an error. */
function connect({ address }: AgentProcess) {
  const resolver = new Resolver();
  resolver.setServers([`${address}:8600`]);
  return (name: string) =>
    resolver.resolve4(`${name}.service.consul`).then(String, ({ code }: { code: string }) => code);
}

/** Asks twice for each random service, and for each random tag of a service that exists. */
async function flood(agent: AgentProcess): Promise<string[]> {
  const lookUp = connect(agent);
  const results = new Set<string>();
  let count = 0;
  const send = async (): Promise<void> => {
    while (2 * count < LOOKUPS_PER_AGENT) {
      count += 1;
      const name = randomUUID() + (count % 3 === 0 ? `.web-${count % SERVICE_COUNT}` : "");
      results.add(await lookUp(name)).add(await lookUp(name));
    }
  };
  await Promise.all(Array.from({ length: CONCURRENCY }, send));
  return [...results];
}

/** The growth of each agent's resident memory during the flood. */
let growthsMb: readonly number[] = [];

test("a flood of random names causes no election", async () => {
  const hcl = `performance { raft_multiplier = 1 } limits { memory_max_bytes = ${BUDGET_MB << 20} }`;
  await using cluster = await startCluster("s1 s2 s3 c1", { flags: [`-hcl=${hcl}`] });
  const [leader, client] = [await cluster.waitForLeader(), cluster.agent("c1")];
  await Promise.all(
    Array.from({ length: 8 }, async (_, first) => {
      for (let at = first; at < SERVICE_COUNT; at += 8) {
        const body = JSON.stringify({
          Node: "n",
          Address: "10.9.0.1",
          Service: { Service: `web-${at}` },
        });
        expect((await leader.request("/v1/catalog/register", { method: "PUT", body })).status).toBe(
          200,
        );
      }
    }),
  );
  const lookUp = connect(client);
  await eventually(
    "DNS works",
    () => lookUp("web-0"),
    (found) => found === "10.9.0.1",
  );
  const term = await readTerm(leader);
  const peaksMb = new Map(cluster.agents.map((agent) => [agent, peakMemoryMb(agent)]));

  expect(await Promise.all([flood(client), flood(leader)])).toEqual([["ENOTFOUND"], ["ENOTFOUND"]]);

  expect(await Promise.all(cluster.servers.map(readTerm))).toEqual([term, term, term]);
  growthsMb = [...peaksMb].map(([agent, beforeMb]) => peakMemoryMb(agent) - beforeMb);
  expect(await lookUp("web-0")).toBe("10.9.0.1");
});

test("the flood stays within the memory budget", () => {
  expect(growthsMb).toHaveLength(4);
  expect(Math.max(...growthsMb)).toBeLessThan(BUDGET_MB);
});
