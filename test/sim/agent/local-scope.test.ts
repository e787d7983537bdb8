/**
 * Requests that name a namespace, a partition or a peer never read or change local records by
 * mistake.
 */
import { readFileSync } from "node:fs";
import { afterAll, beforeAll, expect, test } from "vitest";
import { parseQuery } from "../../../src/http/query-string.ts";
import { refuseOtherScopes } from "../../../src/http/request-scope.ts";
import type { HttpRequest } from "../../../src/http/request.ts";
import { ROUTES } from "../../../src/http/routes/routes.ts";
import { startTestAgent } from "../../../src/agent/testkit.ts";
import type { SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

let agent: SimAgent;
beforeAll(async () => {
  agent = await startTestAgent(
    'acl { enabled = true tokens { master = "root" default = "root" } }',
  );
  await agent.platform.clock.run(1000);
  await send("PUT /v1/catalog/register", { ...NODE, Service: { Service: "db" } });
});
afterAll(() => agent[Symbol.asyncDispose]());

const NODE = { Node: "n", Address: "10.0.0.1" };
const INTENTIONS = "/v1/connect/intentions";

async function send(line: string, body?: unknown, headers = {}): Promise<string> {
  const [method = "", path = ""] = line.split(" ");
  const response = await agent.platform.clock.until(
    agent.send({ method, path, headers, body: body === undefined ? "" : JSON.stringify(body) }),
  );
  return `${response.status} ${response.body.trim()}`;
}

test.each(["default/", "default/default/", "Default/"])(
  "an intention for %sa denies connections of a",
  async (prefix) => {
    const [a, b] = [`${prefix}a`, `${prefix}b`];
    const exact = `${INTENTIONS}/exact?source=${a}&destination=${b}`;
    const check = `${INTENTIONS}/check?source=a&destination=b`;
    for (const create of [
      () => send(`PUT ${exact}`, { Action: "deny", SourcePartition: "default" }),
      () => send(`POST ${INTENTIONS}`, { SourceName: a, DestinationName: b, Action: "deny" }),
    ]) {
      expect(await agent.get(check)).toEqual({ Allowed: true });
      expect(await create()).toMatch(/^200/);
      expect(await agent.get(check)).toEqual({ Allowed: false });
      expect(await agent.get(`${INTENTIONS}/check?source=${a}&destination=${b}`)).toEqual({
        Allowed: false,
      });
      const stored = { SourceName: "a", DestinationName: "b" };
      expect(await agent.get(exact)).toMatchObject(stored);
      expect(await agent.get(`${INTENTIONS}/match?by=source&name=${a}`)).toMatchObject({
        [a]: [stored],
      });
      await send(`DELETE ${exact}`);
    }
    expect(await agent.get(INTENTIONS)).toEqual([]);
  },
);

test.each([
  ["team/a", "Namespaces are a Consul Enterprise feature"],
  ["eu/default/a", "Partitions are a Consul Enterprise feature"],
  ["default/default/default/a", "at most two '/'"],
])("refuses %s in intentions", async (name, reason) => {
  const pair = `source=${name}&destination=b`;
  for (const response of [
    await send(`PUT ${INTENTIONS}/exact?${pair}`, { Action: "allow" }),
    await send(`GET ${INTENTIONS}/exact?${pair}`),
    await send(`DELETE ${INTENTIONS}/exact?${pair}`),
    await send(`GET ${INTENTIONS}/check?${pair}`),
    await send(`GET ${INTENTIONS}/match?by=source&name=${name}`),
    await send(`POST ${INTENTIONS}`, { SourceName: "a", DestinationName: name, Action: "allow" }),
  ]) {
    expect(response).toMatch(new RegExp(`^400 .*${reason}`));
  }
});

test("refuses the source of a peer, except in the read of one intention", async () => {
  const pair = "source=peer:eu/a&destination=b";
  expect(await send(`GET ${INTENTIONS}/exact?${pair}`)).toBe("404 Intention not found");
  expect(await send(`GET ${INTENTIONS}/check?${pair}`)).toContain("cannot specify a peer here");
  for (const method of ["PUT", "DELETE"]) {
    expect(await send(`${method} ${INTENTIONS}/exact?${pair}`, {})).toContain(
      "cannot specify a peer here",
    );
  }
});

test.each(["SourceNS", "SourcePartition", "DestinationPartition", "SourcePeer"])(
  "refuses an intention with another %s",
  async (field) => {
    const body = { SourceName: "a", DestinationName: "b", Action: "allow", [field]: "eu" };
    expect(await send(`POST ${INTENTIONS}`, body)).toMatch(
      /^[45]00 .*(Enterprise|SourcePeer field is not supported)/s,
    );
  },
);

test("refuses an intention in another namespace with the texts of Consul", async () => {
  const body = { SourceName: "a", DestinationName: "b", Action: "allow" };
  const reason = "Namespaces is a Consul Enterprise feature";
  expect(await send(`POST ${INTENTIONS}`, { ...body, SourceNS: "x" })).toBe(
    `400 Invalid SourceNS(x): ${reason}`,
  );
  const created = await send(`POST ${INTENTIONS}`, { ...body, SourceNS: "Default" });
  const path = `${INTENTIONS}/${/"ID": "(.*)"/.exec(created)?.[1]}`;
  expect(await send(`PUT ${path}`, { ...body, DestinationNS: "x" })).toBe(
    `500 Invalid destination namespace "x": ${reason}`,
  );
  await send(`DELETE ${path}`);
});

const sources = (source: object) => ({
  Kind: "service-intentions",
  Name: "b",
  Sources: [{ Name: "a", Action: "deny", ...source }],
});
const resolver = (fields: object) => ({ Kind: "service-resolver", Name: "b", ...fields });
const OTHER = { Service: "db", Namespace: "team" };

test.each<[object, string]>([
  [sources({ Name: "default/a" }), "Sources[0].Name must be the name of a service"],
  [{ ...sources({}), Name: "default/b" }, "Name must be the name of a service"],
  [sources({ Partition: "eu" }), 'invalid config key "Sources[0].Partition"'],
  [sources({ SamenessGroup: "eu" }), "Sameness groups are"],
  [resolver({ Redirect: OTHER }), "Namespaces are"],
  [resolver({ Failover: { "*": OTHER } }), "Namespaces are"],
  [{ Kind: "service-router", Name: "b", Routes: [{ Destination: OTHER }] }, "Namespaces are"],
  [{ Kind: "service-splitter", Name: "b", Splits: [{ ...OTHER, Weight: 100 }] }, "Namespaces are"],
])("refuses the config entry %j", async (entry, reason) => {
  expect(await send("PUT /v1/config", entry)).toContain(reason);
});

test("lists only the tokens with a service identity", async () => {
  for (const ServiceName of ["web", "db"]) {
    await send("PUT /v1/acl/token", { ServiceIdentities: [{ ServiceName }] });
  }
  expect(await agent.get("/v1/acl/tokens?servicename=WEB")).toMatchObject([
    { ServiceIdentities: [{ ServiceName: "web" }] },
  ]);
  expect(await send("GET /v1/acl/tokens?servicename=web&authmethod=x")).toContain("only filter");
});

test("a peer has no instances of a local service", async () => {
  expect(await agent.get("/v1/health/service/db")).toHaveLength(1);
  expect(await agent.get("/v1/health/service/db?peer=other")).toEqual([]);
  expect(await agent.get("/v1/health/service/db?peer=other&explain")).toEqual({
    Instances: [],
    Excluded: [],
  });
});

/**
 * The parameters and headers that Consul 1.16.4 reads, by operation. It refuses each namespace and
 * partition that it reads.
 */
const CONSUL_READS = new Map(
  readFileSync(
    new URL(
      "../../../src/agent/api-parameters/testdata/consul-1.16-parameters.txt",
      import.meta.url,
    ),
    "utf8",
  )
    .split("\n")
    .map((line) => line.split(":") as [operation: string, names: string]),
);
const UUID = "00000000-0000-0000-0000-000000000009";

/**
 * The selectors that Consul ignores and Rollcall refuses: the answer or the write would concern
 * other records than they name.
 */
const KEPT = {
  namespace: /\/(txn|query|internal\/acl)/,
  partition: /\/(txn|query|internal\/acl|event|catalog-overview)/,
};

test("every operation of Consul refuses only the selectors that Consul refuses, or that name other records", () => {
  let count = 0;
  for (const { prefix, parameter, operations } of ROUTES) {
    for (const [method, operation] of operations) {
      const reads = CONSUL_READS.get(`${method} ${prefix}`)?.split(" ");
      if (reads === undefined) continue;
      const path = parameter === undefined ? prefix : prefix + UUID;
      const isRefused = (name: string, value: string): boolean => {
        const request = {
          path,
          query: parseQuery(`${name}=${value}`),
          header: (key: string) => (key === name.toLowerCase() ? value : ""),
        };
        try {
          refuseOtherScopes(request as HttpRequest, operation);
          return false;
        } catch {
          return true;
        }
      };
      for (const [name, kept] of [
        ["ns", KEPT.namespace],
        ["X-Consul-Namespace", KEPT.namespace],
        ["partition", KEPT.partition],
        ["X-Consul-Partition", KEPT.partition],
        ["authmethod-ns", /^$/],
      ] as const) {
        const title = `${method} ${path} ${name}`;
        expect(isRefused(name, "x"), title).toBe(reads.includes(name) || kept.test(path));
        if (reads.includes(name)) continue;
        expect([isRefused(name, "*"), isRefused(name, "default")], title).toEqual([false, false]);
      }
      const hasRecords = reads.includes("partition") || KEPT.partition.test(path);
      expect(isRefused("sameness-group", "x"), path).toBe(hasRecords);
      expect(isRefused("peer", "x"), path).toBe(hasRecords && !("peer" in operation.query));
      count++;
    }
  }
  expect(count).toBeGreaterThan(140);
});

test("lists nodes for all namespaces, as consul-k8s requests before it deregisters a pod", async () => {
  expect(await agent.get("/v1/catalog/nodes?ns=*")).toContainEqual(expect.objectContaining(NODE));
  expect(await send("GET /v1/status/leader?ns=*&partition=default")).toMatch(/^200/);
  expect(await send("GET /v1/kv/a?partition=default")).toBe(
    '400 Invalid query parameter: "partition" - Partitions are a Consul Enterprise feature',
  );
});

test("accepts an empty peer, an unknown override of a chain, and the list of all config entries", async () => {
  const Checks = [{ Name: "c", PeerName: "" }];
  expect(await send("PUT /v1/catalog/register", { ...NODE, PeerName: "", Checks })).toMatch(/^200/);
  expect(await send("POST /v1/discovery-chain/db", { None: 1 })).toMatch(/^200/);
  const entries = [{ Kind: "proxy-defaults" }, { Kind: "service-defaults", Name: "db" }];
  for (const entry of entries) await send("PUT /v1/config", entry);
  expect(await agent.get("/v1/config/")).toMatchObject(entries);
});

const IMPORTED = { ID: "db", Service: "db", PeerName: "eu" };
const failover = (target: object) => ({
  Name: "q",
  Service: { Service: "db", Failover: { Targets: [target] } },
});

test.each<[string, unknown]>([
  ["PUT /v1/catalog/register", { ...NODE, Service: IMPORTED }],
  ["PUT /v1/catalog/register", { ...NODE, PeerName: "eu" }],
  ["PUT /v1/catalog/register", { ...NODE, Partition: "eu" }],
  ["PUT /v1/catalog/deregister", { Node: "n", PeerName: "eu" }],
  ["PUT /v1/txn", [{ Service: { Verb: "get", Node: "n", Service: IMPORTED } }]],
  ["PUT /v1/txn", [{ Service: { Verb: "delete", Node: "n", Service: IMPORTED } }]],
  ["PUT /v1/txn", [{ Node: { Verb: "delete", Node: { Node: "n", PeerName: "eu" } } }]],
  ["PUT /v1/txn", [{ KV: { Verb: "get", Key: "a", Partition: "eu" } }]],
  ["PUT /v1/agent/service/register", { Name: "db", Partition: "eu" }],
  ["POST /v1/query", failover({ Partition: "eu" })],
])("%s refuses %j", async (line, body) => {
  expect(await send(line, body)).toMatch(/^[45]00 .*(Peer|Partition)/);
  expect(await agent.get("/v1/catalog/service/db")).toHaveLength(1);
});
