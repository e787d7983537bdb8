/**
 * Restores snapshots of Consul in Rollcall, by command and over HTTP, and compares all records.
 *
 * @module-tag consul-1_16
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, expect, test } from "vitest";
import { readArchive } from "../../../src/server/snapshot/index.ts";
import { decodeSnapshot } from "../../../src/server/state/index.ts";
import { createDirectory, PROGRAMS, ROLLCALL, run, type AgentProcess } from "../harness/index.ts";
import { startStableCluster } from "./stable-cluster.ts";

const CONSUL = PROGRAMS["consul-1.16"];
const BACKUP = new URL("../../../src/server/snapshot/testdata/backup.snap", import.meta.url);

let consul: AgentProcess;
let rollcall: AgentProcess;
let directory: string;
const fileOf = (name: string): string => join(directory, name);

beforeAll(async () => {
  directory = createDirectory();
  const flags = ['-hcl=telemetry { prometheus_retention_time = "1h" disable_hostname = true }'];
  const start = async (name: string, implementation: AgentProcess["implementation"]) =>
    (await startStableCluster({ servers: [{ name, implementation }], flags })).agent(name);
  [consul, rollcall] = await Promise.all([
    start("consul", "consul-1.16"),
    start("rollcall", "rollcall"),
  ]);
});

type Tables = Awaited<ReturnType<typeof decodeSnapshot>>["tables"];

async function tablesOf(file: string): Promise<Tables> {
  const parts: Uint8Array[] = [];
  const write = async (bytes: Uint8Array): Promise<void> => void parts.push(Uint8Array.from(bytes));
  await readArchive([readFileSync(file)], { write });
  return (await decodeSnapshot(parts)).tables;
}

const OPAQUE_TABLES = [
  "aclTokens",
  "aclPolicies",
  "aclRoles",
  "aclBindingRules",
  "aclAuthMethods",
  "intentions",
  "caRoots",
  "caProviderStates",
  "caConfig",
  "configEntries",
  "federationStates",
] as const;

/**
 * Returns the records of a snapshot, except for those that each leader writes about its own
 * cluster.
 */
function recordsOf(tables: Tables): Record<string, unknown[]> {
  const isExternal = (key: string): boolean => key.includes("external");
  const all = (rows: { entries(): Iterable<readonly [string, unknown]> }): unknown[] =>
    [...rows.entries()].map(([, record]) => record);
  const external = (rows: { entries(): Iterable<readonly [string, unknown]> }): unknown[] =>
    [...rows.entries()].filter(([key]) => isExternal(key)).map(([, record]) => record);
  return {
    nodes: external(tables.nodes.rows),
    services: external(tables.services.rows),
    checks: external(tables.checks.rows),
    keys: all(tables.kv.rows),
    tombstones: all(tables.tombstones.rows),
    sessions: all(tables.sessions.rows),
    queries: all(tables.preparedQueries.rows),
    autopilot: all(tables.autopilot.rows),
    ...Object.fromEntries(OPAQUE_TABLES.map((name) => [name, all(tables[name].rows)])),
  };
}

async function put(server: AgentProcess, path: string, body: unknown): Promise<unknown> {
  const text = typeof body === "string" ? body : JSON.stringify(body);
  const response = await server.request(path, { method: "PUT", body: text });
  expect([path, response.status, response.body]).toEqual([path, 200, response.body]);
  return response.json();
}

/** Writes records of every kind that is possible without ACLs. */
async function writeRecords(server: AgentProcess): Promise<void> {
  await put(server, "/v1/kv/text", "value");
  await put(server, "/v1/kv/flags?flags=18446744073709551615", "x");
  await put(server, "/v1/kv/empty", "");
  await put(server, "/v1/kv/deleted", "x");
  await server.request("/v1/kv/deleted", { method: "DELETE" });
  await put(server, "/v1/catalog/register", {
    Node: "external",
    Address: "10.9.8.7",
    TaggedAddresses: { lan: "10.9.8.7", wan: "1.2.3.4" },
    NodeMeta: { rack: "7" },
    Service: { Service: "db", ID: "db1", Tags: ["a", "b"], Port: 5432, Meta: { v: "1" } },
    Check: { Name: "alive", CheckID: "alive", Status: "passing", ServiceID: "db1" },
  });
  const { ID } = (await put(server, "/v1/session/create", {
    Name: "holder",
    Node: "external",
    NodeChecks: [],
    Behavior: "delete",
    LockDelay: "1s",
  })) as { ID: string };
  await put(server, `/v1/kv/lock?acquire=${ID}`, "locked");
  await server.request("/v1/query", {
    method: "POST",
    body: JSON.stringify({ Name: "find-db", Service: { Service: "db", Tags: ["a"] } }),
  });
}

test("keeps all records when a Consul snapshot is restored in Rollcall, saved there, and restored again", async () => {
  await writeRecords(consul);
  const from = `-http-addr=${consul.address}:8500`;
  const saved = await run([ROLLCALL, "snapshot", "save", from, fileOf("consul.snap")]);
  expect(saved).toMatchObject({ code: 0, stderr: "" });
  expect(saved.stdout).toMatch(/^Saved and verified snapshot to index \d+\n$/);

  for (const [program, server, from, to] of [
    [ROLLCALL, rollcall, "consul.snap", "rollcall.snap"],
    [CONSUL, rollcall, "rollcall.snap", "rollcall-2.snap"],
  ] as const) {
    const at = `-http-addr=${server.address}:8500`;
    const restored = await run([program, "snapshot", "restore", at, fileOf(from)]);
    expect([to, restored.stdout, restored.stderr]).toEqual([to, "Restored snapshot\n", ""]);
    const again = await run([CONSUL, "snapshot", "save", at, fileOf(to)]);
    expect([to, again.code, again.stderr]).toEqual([to, 0, ""]);
    expect(recordsOf(await tablesOf(fileOf(to)))).toEqual(
      recordsOf(await tablesOf(fileOf("consul.snap"))),
    );
  }
});

test("Consul and Rollcall return the same HTTP responses after restoring the same snapshot", async () => {
  const body = readFileSync(fileOf("consul.snap"));
  const responses: unknown[] = [];
  for (const server of [consul, rollcall]) {
    const restored = await server.request("/v1/snapshot", { method: "PUT", body });
    expect([restored.status, restored.body]).toEqual([200, ""]);
    const paths = ["/v1/kv/?recurse", "/v1/kv/?keys", "/v1/query", "/v1/session/node/external"];
    const read = paths.map(async (path) => {
      const response = await server.request(path);
      return [path, response.status, response.headers["x-consul-index"], response.json()];
    });
    responses.push(await Promise.all(read));
  }
  expect(responses[1]).toEqual(responses[0]);
});

test("a blocking query returns after a restore", async () => {
  const { headers } = await rollcall.request("/v1/kv/app/one");
  const blockingQuery = rollcall.request(
    `/v1/kv/app/one?index=${String(headers["x-consul-index"])}&wait=10m`,
  );
  const readMetrics = async () =>
    (await rollcall.request("/v1/agent/metrics?format=prometheus")).body;
  await expect.poll(readMetrics).toMatch(/^consul_rpc_queries_blocking [1-9]/m);
  const restored = await rollcall.request("/v1/snapshot", {
    method: "PUT",
    body: readFileSync(BACKUP),
  });
  expect(restored.status).toBe(200);
  expect((await blockingQuery).status).toBe(200);
});

test.each([
  ["an empty body", Buffer.alloc(0)],
  ["invalid data", Buffer.from("garbage")],
  ["half an archive", readFileSync(BACKUP).subarray(0, 6200)],
  ["text", Buffer.from("hello, world")],
])("Consul and Rollcall reject %s with the same error", async (_, body) => {
  const responses = [];
  for (const server of [consul, rollcall]) {
    const response = await server.request("/v1/snapshot", { method: "PUT", body });
    responses.push([response.status, response.body, response.headers["content-type"]]);
  }
  expect(responses[1]).toEqual(responses[0]);
});

test("snapshot inspect prints the same as Consul's command, for valid, invalid and missing files", async () => {
  for (const name of ["consul.snap", "rollcall.snap", "missing.snap"]) {
    const [expected, actual] = await Promise.all(
      [CONSUL, ROLLCALL].map((program) => run([program, "snapshot", "inspect", fileOf(name)])),
    );
    expect(actual).toEqual(expected);
  }
});

test("snapshot inspect counts the same bytes as Consul's command", async () => {
  const [expected, actual] = await Promise.all(
    [CONSUL, ROLLCALL].map(async (program) => {
      const args = ["snapshot", "inspect", "-format=json", fileOf("consul.snap")];
      return JSON.parse((await run([program, ...args])).stdout) as { TotalSize: number };
    }),
  );
  expect(actual?.TotalSize).toBe(expected?.TotalSize);
});

test("a restored snapshot survives kill -9", async () => {
  await rollcall.kill("SIGKILL");
  rollcall.start({ implementation: "rollcall" });
  await expect.poll(async () => (await rollcall.request("/v1/kv/app/one?raw")).body).toBe("hi");
});
