/** @module-tag ci */
import { expect, test } from "vitest";
import { ROUTES } from "../../http/routes/routes.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { startTestAgent } from "../testkit.ts";
import type { SimAgent } from "../simulation/world.testkit.ts";

const ROOT = "11111111-2222-4333-8444-555555555555";
const SECRET = "5e551011-0000-4000-8000-000000000002";
const HCL = `
  acl { enabled = true default_policy = "deny" tokens { initial_management = "${ROOT}" } }
  audit { enabled = true sink "all" { type = "file" path = "/audit/audit.json" rotate_bytes = 1 } }`;

interface Event {
  readonly payload: {
    readonly auth: { readonly accessor_id: string };
    readonly request: { readonly operation: string; readonly endpoint: string };
    readonly response: { readonly status: string };
    readonly decision: string;
    readonly missing_permission?: string;
    readonly datacenter?: string;
    readonly objects?: readonly Readonly<Record<string, string>>[];
    readonly omitted_objects?: number;
  };
}

test("audit.enabled: writes and denied requests go to the files of audit.sink, without secrets", async () => {
  const platform = simPlatform({ seed: "audit", hostname: "n1" });
  await using agent = await startTestAgent(HCL, { platform });
  const send = async (method: string, path: string, token: string, body?: unknown) => {
    const headers = { "X-Consul-Token": token, "User-Agent": "test" };
    const text = body === undefined ? {} : { body: JSON.stringify(body) };
    return (await agent.send({ method, path, headers, ...text })).status;
  };
  const token = { SecretID: SECRET, AccessorID: "5e551011-0000-4000-8000-000000000001" };
  await send("PUT", "/v1/acl/token", ROOT, token);
  await send("PUT", `/v1/kv/a?token=${ROOT}`, "", "value");
  await send("GET", "/v1/kv/a", ROOT);
  await send("GET", "/v1/kv/a", SECRET);
  await send("PUT", "/v1/txn", SECRET, [{ KV: { Verb: "set", Key: "b", Value: "" } }]);
  await send("DELETE", "/v1/kv/a", "unknown");
  await send("GET", `/v1/acl/info/${SECRET}`, SECRET);
  await send("PUT", `/v1/acl/destroy/${SECRET}`, ROOT);

  await platform.clock.settle();
  const names = ((await platform.disk.list("/audit")) ?? []).map(({ name }) => name);
  const files = await Promise.all(names.map((name) => platform.disk.read(`/audit/${name}`)));
  const lines = files.map((bytes) => new TextDecoder().decode(bytes));
  const events = lines.map((line) => (JSON.parse(line) as Event).payload);
  const shown = events.map(({ auth, request, response, decision, missing_permission = "" }) =>
    [
      auth.accessor_id === token.AccessorID ? "own" : auth.accessor_id === "" ? "none" : "root",
      request.operation,
      request.endpoint,
      response.status,
      decision,
      missing_permission,
    ]
      .join(" ")
      .trim(),
  );
  expect(shown).toEqual([
    "root PUT /v1/acl/token 200 allowed",
    "root PUT /v1/kv/a 200 allowed",
    'own GET /v1/kv/a 403 denied key:read on "a"',
    'own PUT /v1/txn 409 denied key:write on "b"',
    "none DELETE /v1/kv/a 403 denied",
  ]);
  for (const secret of [ROOT, SECRET, "value"]) expect(lines.join("")).not.toContain(secret);
  expect(events[0]?.request).toMatchObject({ user_agent: "test", host: "test" });
});

test("rotate_duration and rotate_max_files rotate the files of a sink, and delete old ones", async () => {
  const sink = 'path = "/audit/audit.json" rotate_duration = "1m" rotate_max_files = 1';
  await using agent = await startTestAgent(`audit { enabled = true sink "all" { ${sink} } }`);
  for (let i = 0; i < 4; i++) {
    await agent.put("/v1/kv/a", "1");
    await agent.platform.clock.run(61_000);
  }
  expect(await agent.platform.disk.list("/audit")).toHaveLength(2);
});

const ONE_FILE = HCL.replace("rotate_bytes = 1", "");
const HIDDEN = "hunter2";

/** Sends a request, and returns its record and the body of the response. */
async function audited(agent: SimAgent, request: string, body?: unknown, token = ROOT) {
  const { clock, disk } = agent.platform;
  const response = await agent.call(request, JSON.stringify(body) ?? "", token);
  await clock.settle();
  const lines = new TextDecoder().decode(await disk.read("/audit/audit.json"));
  const line = lines.trimEnd().split("\n").at(-1) ?? "";
  return { ...(JSON.parse(line) as Event).payload, line, answer: response.body };
}

test("records a transaction from the web UI only if it writes or is denied", async () => {
  await using agent = await startTestAgent(ONE_FILE);
  for (const [Verb, token] of [
    ["set", ROOT],
    ["get", ROOT],
    ["get", "unknown"],
  ] as const) {
    const headers = { "X-Consul-Token": token, "X-Rollcall-Visit": "true" };
    const body = JSON.stringify([{ KV: { Verb, Key: "a" } }]);
    await agent.send({ method: "PUT", path: "/v1/txn", headers, body });
  }

  await agent.platform.clock.settle();
  const text = new TextDecoder().decode(await agent.platform.disk.read("/audit/audit.json"));
  const records = text
    .trimEnd()
    .split("\n")
    .map((line) => (JSON.parse(line) as Event).payload);
  expect(records).toMatchObject([{ objects: [{ verb: "set" }] }, { decision: "denied" }]);
});

test("the record of each writing route has an object", async () => {
  await using agent = await startTestAgent(ONE_FILE);
  const without: string[] = [];
  for (const { path, operations } of ROUTES) {
    for (const method of [...operations.keys()].filter((name) => name !== "GET")) {
      const body = path === "/v1/txn" ? [{ KV: { Verb: "get", Key: "a" } }] : undefined;
      const target = path.replace(":secret", SECRET).replace(/:.*/, "a");
      const record = await audited(agent, `${method} ${target}`, body, "");
      expect(record.request.operation).toBe(method);
      expect(record.line).not.toContain(SECRET);
      if (record.objects === undefined) without.push(`${method} ${path}`);
    }
  }
  expect(without, "give their routes the field `audit`").toEqual([]);
});

const ID = "5e551011-0000-4000-8000-000000000001";
const Value = Buffer.from(HIDDEN).toString("base64");
const Meta = { a: HIDDEN };

/** Each object is the values of its fields. `NEW` is an ID in the response. */
// oxfmt-ignore
const OBJECTS: readonly (readonly [request: string, body: unknown, objects: string])[] = [
  ["PUT /v1/kv/a", HIDDEN, "key a set"],
  ["PUT /v1/kv/a?cas=0", HIDDEN, "key a cas"],
  [`PUT /v1/kv/a?acquire=${ID}`, HIDDEN, "key a lock"],
  [`PUT /v1/kv/a?release=${ID}`, HIDDEN, "key a unlock"],
  ["DELETE /v1/kv/a", undefined, "key a delete"],
  ["DELETE /v1/kv/a?cas=1", undefined, "key a delete-cas"],
  ["DELETE /v1/kv/shop/?recurse", undefined, "key shop/ delete-tree"],
  ["DELETE /v1/kv/?recurse", undefined, "key  delete-tree"],
  ["PUT /v1/txn", [
    { KV: { Verb: "set", Key: "a", Value } },
    { KV: { Verb: "delete-tree", Key: "shop/" } },
    null,
    { Node: { Verb: "set", Node: { Node: "n2", Address: "10.0.0.2", Meta } } },
    { Service: { Verb: "set", Node: "n2", Service: { Service: "web", ID: "web1", Meta } } },
    { Check: { Verb: "delete", Check: { Node: "n2", CheckID: "c", Output: HIDDEN } } },
  ], "key a set, key shop/ delete-tree, node n2 set, service web web1 n2 set, check c n2 delete"],
  ["PUT /v1/catalog/register",
    { Node: "n2", Address: "10.0.0.2", Service: { Service: "db", Meta }, Checks: [{ CheckID: "c", Notes: HIDDEN }] },
    "node n2, service db, check c"],
  ["PUT /v1/catalog/deregister", { Node: "n2", ServiceID: "db", CheckID: "c" }, "service db n2"],
  ["PUT /v1/catalog/deregister", { Node: "n2", CheckID: "c" }, "check c n2"],
  ["PUT /v1/catalog/deregister", { Node: "n2" }, "node n2"],
  ["PUT /v1/agent/service/register", { Name: "web", ID: "web1", Token: ROOT, Meta, Connect: { SidecarService: {} } },
    "service web web1, sidecar"],
  ["PUT /v1/agent/check/register", { Name: "disk", ID: "d", ServiceID: "web1", TTL: "1m", Notes: HIDDEN },
    "check disk d, service web1"],
  [`PUT /v1/agent/check/fail/d?note=${HIDDEN}`, undefined, "check d"],
  [`PUT /v1/agent/service/maintenance/web1?enable=true&reason=${HIDDEN}`, undefined, "service web1 start-maintenance"],
  ["PUT /v1/agent/maintenance?enable=false", undefined, "agent end-maintenance"],
  ["PUT /v1/internal/ui/agent/n2", { Action: "start-maintenance", Reason: HIDDEN }, "node n2 start-maintenance"],
  ["PUT /v1/agent/token/replication", { Token: HIDDEN }, "agent-token replication"],
  ["PUT /v1/event/fire/deploy", HIDDEN, "event deploy"],
  ["PUT /v1/session/create", { Name: "job" }, "session NEW job"],
  ["POST /v1/query", { Name: "q", Token: ROOT, Service: { Service: "web" } }, "query q, service web"],
  ["PUT /v1/config", { Kind: "service-defaults", Name: "web", Meta }, "config-entry service-defaults/web"],
  ["DELETE /v1/config/service-defaults/web", undefined, "config-entry service-defaults/web"],
  ["POST /v1/connect/intentions", { SourceName: "a", DestinationName: "b", Action: "deny", Meta }, "intention NEW a => b"],
  ["DELETE /v1/connect/intentions/exact?source=a&destination=b", undefined, "intention a => b"],
  ["POST /v1/peering/establish", { PeerName: "eu", PeeringToken: HIDDEN }, "peering eu"],
  ["POST /v1/operator/keyring", { Key: HIDDEN }, "keyring"],
  ["DELETE /v1/operator/raft/peer?address=10.0.0.2:8300", undefined, "server 10.0.0.2:8300"],
  ["PUT /v1/acl/bootstrap", { BootstrapSecret: SECRET }, "token"],
  ["PUT /v1/acl/token", { AccessorID: ID, SecretID: SECRET }, "token NEW"],
  [`PUT /v1/acl/token/${ID}/clone`, {}, `token ${ID}, token NEW`],
  ["PUT /v1/acl/policy", { Name: "p", Rules: `key "${HIDDEN}" { policy = "read" }` }, "policy NEW p"],
  ["PUT /v1/acl/role", { Name: "r" }, "role NEW r"],
  ["PUT /v1/acl/restore", { Role: { ID, Name: "misleading" }, Delete: true }, `role ${ID} delete`],
  ["PUT /v1/acl/auth-method", { Name: "m", Type: "none", Config: Meta }, "auth-method m"],
  ["PUT /v1/acl/binding-rule", { AuthMethod: "m" }, "binding-rule, auth-method m"],
  ["POST /v1/acl/login", { AuthMethod: "m", BearerToken: HIDDEN }, "token, auth-method m"],
];

test("a record names the objects of its request, without values and secrets", async () => {
  await using agent = await startTestAgent(ONE_FILE);
  for (const [request, body, expected] of OBJECTS) {
    const { objects = [], line, answer } = await audited(agent, request, body);
    const created = /"(?:Accessor)?ID": "([^"]+)"/.exec(answer)?.[1] ?? "";
    const shown = objects.map((object) => Object.values(object).join(" ")).join(", ");
    expect.soft(shown, request).toBe(expected.replace("NEW", created));
    const newSecret = /"SecretID": "([^"]+)"/.exec(answer)?.[1] ?? ROOT;
    for (const secret of [HIDDEN, Value, ROOT, SECRET, newSecret]) {
      expect(line).not.toContain(secret);
    }
  }
});

test("a record names another datacenter, and says what it omits", async () => {
  await using agent = await startTestAgent(ONE_FILE);
  expect((await audited(agent, "PUT /v1/kv/a?dc=dc2")).datacenter).toBe("dc2");
  const Checks = Array.from({ length: 300 }, (_, at) => ({ CheckID: String(at) }));
  const body = { Node: "n".repeat(2000), Checks };
  const { objects, omitted_objects } = await audited(agent, "PUT /v1/catalog/register", body, "");
  expect([objects?.[0]?.["name"], objects?.length, omitted_objects]).toEqual([
    `${"n".repeat(1024)}…`,
    256,
    45,
  ]);
});

const readRecords = ({ platform }: SimAgent): string[] =>
  Buffer.from(platform.disk.peek("/audit/audit.json")).toString().trimEnd().split("\n");

test("a record has at most 16 KiB, and long names hide no other key of a transaction", async () => {
  await using agent = await startTestAgent(ONE_FILE);
  const keys = [...Array.from({ length: 127 }, (_, at) => `${at}`.padEnd(2000, "x")), "last"];
  const { objects, line } = await audited(
    agent,
    "PUT /v1/txn",
    keys.map((Key) => ({ KV: { Verb: "set", Key } })),
  );
  expect(objects?.at(-1)?.["name"]).toBe("last");
  const headers = { "User-Agent": "\\".repeat(500_000) };
  await agent.platform.clock.until(agent.send({ path: "/v1/agent/self", headers }));
  await agent.platform.clock.settle();
  for (const one of [line, readRecords(agent).at(-1) ?? ""]) {
    expect(one.length).toBeLessThanOrEqual(16_384);
  }
});

test.each([
  ["denied", { path: "/v1/agent/self" }],
  ["invalid", { method: "PUT", path: "/v1/txn", body: "{" }],
  ["empty", { method: "PUT", path: "/v1/txn", body: "[]" }],
])(
  "limits the records of %s requests without a token, and counts the others",
  async (_, request) => {
    await using agent = await startTestAgent(ONE_FILE);
    await audited(agent, "PUT /v1/acl/token", { SecretID: SECRET });
    const headers = { "User-Agent": "\\".repeat(1000), Host: "localhost" };
    for (let at = 0; at < 400; at += 1) {
      await agent.platform.clock.until(agent.send({ ...request, headers }));
    }
    const { line, decision } = await audited(agent, "GET /v1/kv/a", undefined, SECRET);
    const omittedCount = Number(/"omitted_records":(\d+)/.exec(line)?.[1]);
    expect([decision, readRecords(agent).length + omittedCount]).toEqual(["denied", 402]);
    expect((await audited(agent, "PUT /v1/kv/a", 1)).decision).toBe("allowed");
    expect(readRecords(agent).join().length).toBeLessThan(1024 * 1024);
  },
);
