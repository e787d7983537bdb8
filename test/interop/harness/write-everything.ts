/**
 * Writes every kind of Raft log entry that works without ACLs, through the HTTP API of one agent.
 */
import { http, type HttpResponse } from "./http.ts";

/**
 * A value that is too long for one log entry, so that it is split. Needs `limits {
 * kv_max_value_size }`.
 */
const LONG_VALUE = "0123456789abcdef".repeat(40_960);

export interface WriteTarget {
  readonly address: string;
  /** Makes the names of this round of writes unique: letters, digits and dashes. */
  readonly round: string;
}

type Method = "PUT" | "POST" | "DELETE";

async function write(
  { address }: WriteTarget,
  method: Method,
  path: string,
  body: unknown = "",
): Promise<HttpResponse> {
  const text = typeof body === "string" ? body : JSON.stringify(body);
  const response = await http(address, path, { method, body: text });
  if (response.status === 200) return response;
  throw new Error(`${address}: ${method} ${path}: ${response.status} ${response.body}`);
}

const put = (target: WriteTarget, path: string, body?: unknown): Promise<HttpResponse> =>
  write(target, "PUT", path, body);

/** @throws {Error} unless the response body is `expected` */
async function expectBoolean(response: Promise<HttpResponse>, expected: boolean): Promise<void> {
  const { body } = await response;
  if (body.trim() !== String(expected)) throw new Error(`expected ${expected}: ${body}`);
}

async function readId(response: Promise<HttpResponse>): Promise<string> {
  return ((await response).json() as { readonly ID: string }).ID;
}

async function fetchModifyIndex(target: WriteTarget, key: string): Promise<number> {
  const { body } = await http(target.address, `/v1/kv/${key}`);
  const [entry] = JSON.parse(body) as readonly { readonly ModifyIndex: number }[];
  if (entry === undefined) throw new Error(`${key} does not exist`);
  return entry.ModifyIndex;
}

async function writeKeys(target: WriteTarget): Promise<void> {
  const tree = `every/${target.round}`;
  await expectBoolean(
    put(target, `/v1/kv/${tree}/plain?flags=18446744073709551615`, "value"),
    true,
  );
  await expectBoolean(put(target, `/v1/kv/${tree}/empty`), true);
  await expectBoolean(put(target, `/v1/kv/${tree}/bytes`, "\u0000\u00ff\u20ac"), true);
  await expectBoolean(put(target, "/v1/kv/every/long", LONG_VALUE + target.round), true);
  await expectBoolean(put(target, `/v1/kv/${tree}/cas?cas=0`, "first"), true);
  await expectBoolean(put(target, `/v1/kv/${tree}/cas?cas=0`, "refused"), false);
  const index = await fetchModifyIndex(target, `${tree}/cas`);
  await expectBoolean(put(target, `/v1/kv/${tree}/cas?cas=${index}&flags=7`, "second"), true);
  await expectBoolean(put(target, `/v1/kv/${tree}/deleted`, "x"), true);
  await expectBoolean(write(target, "DELETE", `/v1/kv/${tree}/deleted`), true);
  await expectBoolean(put(target, `/v1/kv/${tree}/deleted-by-cas`, "x"), true);
  const deleted = await fetchModifyIndex(target, `${tree}/deleted-by-cas`);
  await expectBoolean(write(target, "DELETE", `/v1/kv/${tree}/deleted-by-cas?cas=1`), false);
  await expectBoolean(
    write(target, "DELETE", `/v1/kv/${tree}/deleted-by-cas?cas=${deleted}`),
    true,
  );
  for (const leaf of ["a", "b/c"]) {
    await expectBoolean(put(target, `/v1/kv/${tree}/tree/${leaf}`), true);
  }
  await expectBoolean(write(target, "DELETE", `/v1/kv/${tree}/tree/?recurse`), true);
}

/** Name of the external node (without an agent) that `writeCatalog` registers. */
const externalNode = ({ round }: WriteTarget): string => `outside-${round}`;

async function writeCatalog(target: WriteTarget): Promise<void> {
  const Node = externalNode(target);
  await expectBoolean(
    put(target, "/v1/catalog/register", {
      Node,
      Address: "10.9.8.7",
      TaggedAddresses: { lan: "10.9.8.7", wan: "192.0.2.7" },
      NodeMeta: { "external-node": "true", rack: target.round },
      Service: {
        ID: "db1",
        Service: "db",
        Tags: ["primary", "v1"],
        Port: 5432,
        Address: "10.9.8.8",
        Meta: { version: "4" },
        TaggedAddresses: { wan: { Address: "192.0.2.8", Port: 15_432 } },
        Weights: { Passing: 10, Warning: 2 },
        EnableTagOverride: true,
      },
      Checks: [
        { CheckID: "alive", Name: "alive", Status: "passing", Output: "ok", Notes: "of the node" },
        { CheckID: "db-ok", Name: "db ok", Status: "warning", ServiceID: "db1" },
        {
          CheckID: "described",
          Name: "described",
          Status: "critical",
          ServiceID: "db1",
          Definition: {
            // A Rollcall leader runs the checks of an external node, so the target is on loopback.
            HTTP: "http://127.0.0.1:9/health",
            Header: { "X-Of": ["a", "b"] },
            Method: "GET",
            Interval: "10s",
            Timeout: "1s",
            DeregisterCriticalServiceAfter: "90m",
          },
        },
      ],
    }),
    true,
  );
  await expectBoolean(put(target, "/v1/catalog/register", { Node, Address: "10.9.8.9" }), true);
  const Service = { ID: "deleted1", Service: "deleted", Port: 1 };
  await expectBoolean(
    put(target, "/v1/catalog/register", {
      Node,
      Address: "10.9.8.9",
      Service,
      SkipNodeUpdate: true,
    }),
    true,
  );
  const Check = { Node, CheckID: "deleted-check", Name: "deleted", Status: "passing" };
  await expectBoolean(
    put(target, "/v1/catalog/register", { Node, Address: "10.9.8.9", Check }),
    true,
  );
  await expectBoolean(
    put(target, "/v1/catalog/deregister", { Node, CheckID: "deleted-check" }),
    true,
  );
  await expectBoolean(put(target, "/v1/catalog/deregister", { Node, ServiceID: "deleted1" }), true);
  const Deleted = `deleted-${target.round}`;
  await expectBoolean(
    put(target, "/v1/catalog/register", { Node: Deleted, Address: "10.9.8.1" }),
    true,
  );
  await expectBoolean(put(target, "/v1/catalog/deregister", { Node: Deleted }), true);
}

async function writeSessions(target: WriteTarget): Promise<void> {
  const key = `/v1/kv/every/${target.round}/lock`;
  const Node = externalNode(target);
  const session = { Node, NodeChecks: ["alive"], LockDelay: "1s" };
  const holder = await readId(
    put(target, "/v1/session/create", { ...session, Name: "holder", TTL: "600s" }),
  );
  const other = await readId(
    put(target, "/v1/session/create", { ...session, Name: "other", Behavior: "delete" }),
  );
  await expectBoolean(put(target, `${key}?acquire=${holder}`, "held"), true);
  await expectBoolean(put(target, `${key}?acquire=${other}`, "refused"), false);
  await expectBoolean(put(target, `${key}?release=${other}`, "refused"), false);
  await expectBoolean(put(target, `${key}?release=${holder}`, "released"), true);
  await expectBoolean(put(target, `${key}?acquire=${other}`, "held again"), true);
  await put(target, `/v1/session/renew/${holder}`);
  await expectBoolean(put(target, `${key}-kept?acquire=${holder}`, "held for good"), true);
  // Deletes the key that it locks, because of its behavior.
  await expectBoolean(put(target, `/v1/session/destroy/${other}`), true);
  // Not renewed, so that the leader invalidates it after its TTL.
  await put(target, "/v1/session/create", { ...session, Name: "short", TTL: "10s" });
}

async function writeQueries(target: WriteTarget): Promise<void> {
  const Service = { Service: "db", Tags: ["primary", "!old"], OnlyPassing: true, Near: "_agent" };
  const Name = `find-${target.round}`;
  const id = await readId(
    write(target, "POST", "/v1/query", {
      Name,
      Service: { ...Service, Failover: { NearestN: 2, Datacenters: ["dc2"] } },
      DNS: { TTL: "10s" },
    }),
  );
  await put(target, `/v1/query/${id}`, { Name, Service: { ...Service, NodeMeta: { rack: "1" } } });
  await write(target, "POST", "/v1/query", {
    Name: `${target.round}-`,
    Template: { Type: "name_prefix_match", Regexp: "^(.+)-(.+)$" },
    Service: { Service: "${match(2)}" },
  });
  const deleted = await readId(
    write(target, "POST", "/v1/query", {
      Name: `deleted-${target.round}`,
      Service: { Service: "db" },
    }),
  );
  await write(target, "DELETE", `/v1/query/${deleted}`);
}

async function writeTransactions(target: WriteTarget): Promise<void> {
  const tree = `every/${target.round}/txn`;
  const Value = Buffer.from("in one go").toString("base64");
  const Node = `txn-${target.round}`;
  const Check = { Node, CheckID: "txn-check", Name: "txn", Status: "passing" };
  await put(target, "/v1/txn", [
    { KV: { Verb: "set", Key: `${tree}/a`, Value, Flags: 42 } },
    { KV: { Verb: "set", Key: `${tree}/b`, Value } },
    { KV: { Verb: "get", Key: `${tree}/a` } },
    { KV: { Verb: "cas", Key: `${tree}/c`, Value, Index: 0 } },
    { KV: { Verb: "delete", Key: `${tree}/b` } },
    { KV: { Verb: "check-not-exists", Key: `${tree}/b` } },
    { Node: { Verb: "set", Node: { Node, Address: "10.9.7.1", Meta: { by: "txn" } } } },
    { Service: { Verb: "set", Node, Service: { ID: "t1", Service: "txn", Port: 9 } } },
    { Service: { Verb: "set", Node, Service: { ID: "t2", Service: "txn", Tags: ["x"] } } },
    { Check: { Verb: "set", Check } },
    { Service: { Verb: "delete", Node, Service: { ID: "t2", Service: "txn" } } },
  ]);
  const Set = { Verb: "set", Key: `${tree}/never`, Value };
  const Fails = { Verb: "check-index", Key: `${tree}/a`, Index: 1 };
  const body = JSON.stringify([{ KV: Set }, { KV: Fails }]);
  const refused = await http(target.address, "/v1/txn", { method: "PUT", body });
  if (refused.status !== 409) throw new Error(`expected 409: ${refused.status} ${refused.body}`);
}

async function writeCoordinates(target: WriteTarget): Promise<void> {
  const Coord = {
    Vec: [1, -2, 3.5, 0, 0, 0, 0, 1e-9],
    Error: 0.25,
    Adjustment: -0.1,
    Height: 1e-5,
  };
  await put(target, "/v1/coordinate/update", { Node: externalNode(target), Segment: "", Coord });
}

async function writeAutopilot(target: WriteTarget): Promise<void> {
  const path = "/v1/operator/autopilot/configuration";
  const { body } = await http(target.address, path);
  const { CreateIndex: _, ...config } = JSON.parse(body) as Record<string, unknown>;
  const MaxTrailingLogs = (config["MaxTrailingLogs"] as number) + 1;
  await expectBoolean(put(target, path, { ...config, MaxTrailingLogs }), true);
  const { ModifyIndex } = JSON.parse((await http(target.address, path)).body) as {
    readonly ModifyIndex: number;
  };
  await expectBoolean(put(target, `${path}?cas=${ModifyIndex + 1000}`, config), false);
  await expectBoolean(
    put(target, `${path}?cas=${ModifyIndex}`, { ...config, MaxTrailingLogs }),
    true,
  );
}

async function writeConfigEntries(target: WriteTarget): Promise<void> {
  const { round } = target;
  const Name = `mesh-${round}`;
  const entries = [
    { Kind: "proxy-defaults", Name: "global", Config: { protocol: "http", depth: [1, 2.5] } },
    { Kind: "service-defaults", Name, Protocol: "http", MeshGateway: { Mode: "local" } },
    {
      Kind: "service-resolver",
      Name,
      DefaultSubset: "v1",
      Subsets: { v1: { Filter: "Service.Meta.version == v1" }, v2: { OnlyPassing: true } },
      ConnectTimeout: "15s",
      Failover: { "*": { Datacenters: ["dc2"] } },
    },
    {
      Kind: "service-splitter",
      Name,
      Splits: [
        { Weight: 90, ServiceSubset: "v1" },
        { Weight: 10, ServiceSubset: "v2" },
      ],
    },
    {
      Kind: "service-router",
      Name,
      Routes: [
        {
          Match: { HTTP: { PathPrefix: "/admin", Header: [{ Name: "x", Exact: "1" }] } },
          Destination: { Service: Name, RequestTimeout: "5s", NumRetries: 3 },
        },
      ],
    },
    {
      Kind: "ingress-gateway",
      Name: `in-${round}`,
      Listeners: [{ Port: 8080, Protocol: "http", Services: [{ Name: Name, Hosts: ["x.test"] }] }],
    },
    {
      Kind: "terminating-gateway",
      Name: `out-${round}`,
      Services: [{ Name: `external-${round}`, CAFile: "ca.pem", SNI: "external.test" }],
    },
    { Kind: "service-defaults", Name: `deleted-${round}`, Protocol: "tcp" },
  ];
  for (const entry of entries) await expectBoolean(put(target, "/v1/config", entry), true);
  await write(target, "DELETE", `/v1/config/service-defaults/deleted-${round}`);
}

async function writeIntentions(target: WriteTarget): Promise<void> {
  const { round } = target;
  const intention = { SourceName: "*", Action: "deny", Description: "written by a test" };
  await readId(
    write(target, "POST", "/v1/connect/intentions", {
      ...intention,
      DestinationName: `mesh-${round}`,
      Meta: { round },
    }),
  );
  const changed = await readId(
    write(target, "POST", "/v1/connect/intentions", {
      ...intention,
      DestinationName: `to-${round}`,
    }),
  );
  await put(target, `/v1/connect/intentions/${changed}`, {
    ...intention,
    Action: "allow",
    DestinationName: `to-${round}`,
  });
  const deleted = await readId(
    write(target, "POST", "/v1/connect/intentions", {
      ...intention,
      DestinationName: `deleted-${round}`,
    }),
  );
  await write(target, "DELETE", `/v1/connect/intentions/${deleted}`);
}

/** Ordered: later functions need the records of earlier ones. */
const WRITES = {
  withoutMesh: [
    writeKeys,
    writeCatalog,
    writeSessions,
    writeQueries,
    writeTransactions,
    writeCoordinates,
    writeAutopilot,
  ],
  /** Need Consul on the leader, and on the server that forwards the requests. */
  mesh: [writeConfigEntries, writeIntentions],
};

/** @throws {Error} for the first write with an unexpected response */
export async function writeEverything(
  target: WriteTarget,
  kind: keyof typeof WRITES,
): Promise<void> {
  for (const writeRecords of WRITES[kind]) {
    try {
      await writeRecords(target);
    } catch (error) {
      throw new Error(`${writeRecords.name} in round ${target.round}`, { cause: error });
    }
  }
}
