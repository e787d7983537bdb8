/**
 * A server keeps the blocking queries of many honest clients without a refusal. Its budget for each
 * client is that of 10,000 clients on a machine with 4 GB. `FULL_SIZE=1` runs that many, which
 * needs as many open files in both processes.
 *
 * @module-tag extended
 */
import { once } from "node:events";
import { afterEach, beforeEach, expect, test } from "vitest";
import { testMemory } from "../../../src/limits/testkit.ts";
import { noLogger } from "../../../src/platform/index.ts";
import { nodePlatform } from "../../../src/platform/node/index.ts";
import { DEFAULT_QUERY, RpcPool } from "../../../src/rpc/index.ts";
import {
  eventually,
  http,
  IS_FULL_SIZE,
  nextAddress,
  startDevAgent,
  type AgentProcess,
} from "../harness/index.ts";

const AGENT = nextAddress();
const CLIENTS = IS_FULL_SIZE ? 10_000 : 300;
/** The heap gets three quarters of the machine, and the budget a quarter of that. */
const BUDGET_BYTES = (CLIENTS * (4e9 * 0.75 * 0.25)) / 10_000;
const KEYS = ["a", "b"];
/** An address can have 100 connections to port 8300. */
const SOURCES = Array.from({ length: 200 }, nextAddress);

const platform = nodePlatform();
let agent: AgentProcess;
let MinQueryIndex: number;

const connect = (client: number, port: number) =>
  platform.network.connect(
    { host: AGENT, port },
    { signal: new AbortController().signal, fromHost: SOURCES[client % SOURCES.length] },
  );

/** In groups, so that the backlog of the listener does not overflow. */
async function startClients<T>(start: (client: number) => Promise<T>): Promise<readonly T[]> {
  const started: T[] = [];
  while (started.length < CLIENTS) {
    started.push(
      ...(await Promise.all(Array.from({ length: 100 }, (_, at) => start(started.length + at)))),
    );
  }
  return started;
}

async function readGauge(series: string): Promise<number> {
  const { body } = await http(AGENT, "/v1/agent/metrics?format=prometheus");
  const line = body.split("\n").find((text) => text.startsWith(`${series} `));
  return Number(line?.slice(series.length));
}

/** Waits until each client has this many blocked queries, and this much memory charged to it. */
async function waitForQueries(clientQueries: number, clientBytes: number): Promise<void> {
  await eventually(
    "all queries are blocked",
    () => readGauge("consul_rpc_queries_blocking"),
    (count) => count >= CLIENTS * clientQueries,
  );
  await eventually(
    "the budget counts all queries",
    () => readGauge('consul_memory_used_bytes{pool="requests"}'),
    (bytes) => bytes >= CLIENTS * clientBytes,
  );
}

/**
 * Ends all queries with one transaction. The gauges also count the agent's own work, so a few
 * queries may still be on their way. Between two writes, they would return at once without a key.
 */
async function writeKeys(): Promise<void> {
  const operations = KEYS.map((Key) => ({ KV: { Verb: "set", Key, Value: btoa("new") } }));
  await http(AGENT, "/v1/txn", { method: "PUT", body: JSON.stringify(operations) });
}

beforeEach(async () => {
  const hcl = `limits { memory_max_bytes = ${BUDGET_BYTES} } telemetry { prometheus_retention_time = "1h" disable_hostname = true }`;
  agent = await startDevAgent({ address: AGENT, flags: ["-log-level=warn", `-hcl=${hcl}`] });
  await http(AGENT, "/v1/kv/last", { method: "PUT", body: "" });
  const [last] = JSON.parse((await http(AGENT, "/v1/kv/last")).body) as [{ ModifyIndex: number }];
  MinQueryIndex = last.ModifyIndex;
});
afterEach(async () => {
  await agent[Symbol.asyncDispose]();
  expect(agent.output).not.toMatch(/Limit exceeded|too many connections/i);
});

test("answers the blocking queries of many connections to port 8300", async () => {
  const server = { name: "server", address: `${AGENT}:8300` };
  const options = { ...platform, memory: testMemory(), logger: noLogger, datacenter: "dc1" };
  const clients = await startClients(async (client) => {
    const pool = new RpcPool({ ...options, dial: () => connect(client, 8300) });
    await pool.call(server, "KVS.Get", { ...DEFAULT_QUERY, Key: "last" });
    const replies = KEYS.map((Key) =>
      pool.call(server, "KVS.Get", { ...DEFAULT_QUERY, Key, MinQueryIndex }),
    );
    return { pool, replies };
  });
  const replies = Promise.all(clients.flatMap((client) => client.replies));
  await waitForQueries(KEYS.length, 8192 + KEYS.length * 5120);
  await writeKeys();
  const found = (await replies).filter(({ value }) => value.Entries.length === 1);
  expect(found).toHaveLength(CLIENTS * KEYS.length);
  for (const { pool } of clients) await pool[Symbol.asyncDispose]();
});

test("answers the blocking queries of many connections to the HTTP port", async () => {
  const clients = await startClients(async (client) => {
    const stream = await connect(client, 8500);
    stream.write(`GET /v1/kv/a?raw&index=${MinQueryIndex} HTTP/1.1\r\nHost: ${AGENT}\r\n\r\n`);
    return { stream, response: once(stream, "data") };
  });
  await waitForQueries(1, 8192);
  await writeKeys();
  const responses = await Promise.all(clients.map(({ response }) => response));
  expect(responses.filter(([bytes]) => /^HTTP\/1.1 200 .*new$/s.test(String(bytes)))).toHaveLength(
    CLIENTS,
  );
  for (const { stream } of clients) stream.destroy();
});
