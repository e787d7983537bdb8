/**
 * Writes need permission for every record that they create, replace, rename or remove, however the
 * request spells it.
 */
import { expect, test } from "vitest";
import {
  DEFAULT_SERVICE,
  HealthCheck,
  Node,
  ZERO_KV_ENTRY,
  ZERO_QUERY,
  ZERO_SESSION,
  type Command,
  type NodeService,
  type RegisterRequest,
  type TxnOp,
} from "../../model/index.ts";
import { zeroValue } from "../../model/schema/zero-value.ts";
import type { MethodName, Methods } from "../../rpc/index.ts";
import { kvs, query, registration, session } from "../endpoints/testkit.ts";
import { aclUnderTest, tokenWith, type AclUnderTest } from "./testkit.ts";

const [N1, N2] = ["11111111-0000-4000-8000-00000000000a", "22222222-0000-4000-8000-00000000000b"];
const SESSION = "5e551011-0000-4000-8000-000000000001";

/** Two nodes: n1 has the services db and web with a check each, n2 has a session. */
async function setUp(Rules: string): Promise<AclUnderTest & { readonly token: string }> {
  const acl = await aclUnderTest();
  const nodeCheck = { CheckID: "serfHealth", Name: "serfHealth", Status: "passing" };
  for (const name of ["db", "web"]) {
    const ofService = { CheckID: `${name}-check`, Status: "passing", ServiceID: `${name}-1` };
    const checks = [nodeCheck, { ...ofService, ServiceName: name, Output: `output of ${name}` }];
    const service = { ID: `${name}-1`, Service: name };
    acl.apply({ type: "Register", body: registration("n1", { id: N1, service, checks }) });
  }
  acl.apply({ type: "Register", body: registration("n2", { id: N2, checks: [nodeCheck] }) });
  acl.apply(session("create", { ID: SESSION, Node: "n2" }));
  acl.apply(kvs("set", "secret"));
  return { ...acl, token: await tokenWith(acl, Rules) };
}

type Call = readonly [method: MethodName, args: object];

const register = (node: string, fields: Partial<RegisterRequest> = {}): Call => [
  "Catalog.Register",
  { ...registration(node), SkipNodeUpdate: true, ...fields },
];
const deregister = (fields: object): Call => [
  "Catalog.Deregister",
  { Node: "n1", ServiceID: "", CheckID: "", ...fields },
];
const service = (fields: Partial<NodeService>): NodeService => ({ ...DEFAULT_SERVICE, ...fields });
const check = (fields: Partial<HealthCheck>): HealthCheck => ({
  ...zeroValue(HealthCheck),
  Node: "n1",
  ...fields,
});
const NO_OP: TxnOp = { KV: null, Node: null, Service: null, Check: null };
const txn = (...ops: readonly Partial<TxnOp>[]): Call => [
  "Txn.Apply",
  { Ops: ops.map((op) => ({ ...NO_OP, ...op })) },
];
const serviceOp = (Verb: string, fields: Partial<NodeService>): Partial<TxnOp> => ({
  Service: { Verb, Node: "n1", Service: service(fields) },
});
const checkOp = (Verb: string, fields: Partial<HealthCheck>): Partial<TxnOp> => ({
  Check: { Verb, Check: check(fields) },
});
const nodeOp = (Verb: string, fields: Partial<Node>): Partial<TxnOp> => ({
  Node: { Verb, Node: { ...zeroValue(Node), ...fields } },
});

async function outcomeOf(
  rules: string,
  [method, args]: Call,
  inFlight: readonly Command[] = [],
  result = new Promise<void>(() => {}),
): Promise<string> {
  const { delegate, store, token, context } = await setUp(rules);
  for (const command of inFlight) void context.pending.track(() => result)(command);
  await Promise.resolve();
  const before = store.lastIndex;
  try {
    const all = { Datacenter: "", ...args, Token: token } as Methods[MethodName]["args"];
    const reply = JSON.stringify([await delegate.call(method, all)]);
    if (reply.includes("Permission denied")) return "denied";
    return store.lastIndex > before ? "written" : reply;
  } catch (error) {
    const { message } = error as Error;
    return message.startsWith("Permission denied") ? "denied" : message;
  }
}

const WEB = 'service "web" { policy = "write" }';
const NODE = 'node "n1" { policy = "write" }';
const EVIL = 'node_prefix "evil" { policy = "write" }';
const ALL_BUT_ONE = ["node", "service", "session", "query"]
  .map((kind) => `${kind}_prefix "" { policy = "write" }`)
  .concat('node "n2" { policy = "deny" } session "n2" { policy = "deny" }')
  .concat('service "db" { policy = "deny" } query "db" { policy = "deny" }')
  .join(" ");
const web = service({ ID: "web-1", Service: "web" });
const COORDINATE = { Vec: [0, 0, 0, 0, 0, 0, 0, 0], Error: 1.5, Adjustment: 0, Height: 1e-5 };

test.each<readonly [title: string, rules: string, call: Call]>([
  ["replace a service", WEB, register("n1", { Service: service({ ID: "DB-1", Service: "web" }) })],
  ["replace a service in a txn", WEB, txn(serviceOp("set", { ID: "DB-1", Service: "web" }))],
  ["delete a service in a txn", WEB, txn(serviceOp("delete", { ID: "DB-1", Service: "web" }))],
  ["deregister a service", WEB, deregister({ ServiceID: "DB-1" })],
  [
    "replace the check of a node",
    WEB,
    register("n1", { Service: web, Check: check({ CheckID: "serfHealth", ServiceID: "web-1" }) }),
  ],
  [
    "replace a check by its default ID",
    WEB,
    register("n1", { Check: check({ Name: "SerfHealth", ServiceID: "web-1" }) }),
  ],
  [
    "replace the check of a service",
    WEB,
    register("n1", { Service: web, Check: check({ CheckID: "DB-check", ServiceID: "web-1" }) }),
  ],
  [
    "replace the check of a service, with access to the node",
    NODE,
    register("n1", { Check: check({ CheckID: "db-check" }) }),
  ],
  [
    "enable maintenance mode of a node",
    WEB,
    register("n1", { Check: check({ CheckID: "_Node_maintenance", ServiceID: "web-1" }) }),
  ],
  [
    "enable maintenance mode of a service",
    WEB,
    register("n1", {
      Check: check({ CheckID: "_service_Maintenance:DB-1", ServiceID: "web-1" }),
    }),
  ],
  [
    "replace a check in a txn",
    WEB,
    txn(checkOp("set", { Name: "DB-check", ServiceID: "web-1", ServiceName: "web" })),
  ],
  [
    "replace a check in a txn, with access to the node",
    NODE,
    txn(checkOp("set", { CheckID: "DB-check" })),
  ],
  ["delete a check in a txn", WEB, txn(checkOp("delete", { CheckID: "DB-CHECK" }))],
  ["deregister a check", WEB, deregister({ CheckID: "DB-check" })],
  ["rename a node", EVIL, register("evil", { ID: N2 })],
  ["rename a node by its ID in capitals", EVIL, register("evil", { ID: N2.toUpperCase() })],
  ["rename a node in a txn", EVIL, txn(nodeOp("set", { Node: "evil", ID: N2 }))],
  ["remove the ID of a node", WEB, register("n1", { Service: web, SkipNodeUpdate: false })],
  ["write a node", ALL_BUT_ONE, register("N2", { SkipNodeUpdate: false, Address: "10.6.6.6" })],
  ["deregister a node", ALL_BUT_ONE, deregister({ Node: "N2" })],
  ["delete a node in a txn", ALL_BUT_ONE, txn(nodeOp("delete", { Node: "N2" }))],
  [
    "create a session",
    ALL_BUT_ONE,
    ["Session.Apply", { Op: "create", Session: { ...ZERO_SESSION, Node: "N2" } }],
  ],
  ["register a service", ALL_BUT_ONE, register("n1", { Service: service({ Service: "DB" }) })],
  [
    "create a query",
    ALL_BUT_ONE,
    [
      "PreparedQuery.Apply",
      {
        Op: "create",
        Query: { ...ZERO_QUERY, Name: "DB", Service: { ...ZERO_QUERY.Service, Service: "web" } },
      },
    ],
  ],
  [
    "write a coordinate",
    ALL_BUT_ONE,
    ["Coordinate.Update", { Node: "N2", Segment: "", Coord: COORDINATE }],
  ],
])("a token cannot %s without permission for it", async (_, rules, call) => {
  expect(await outcomeOf(rules, call)).toBe("denied");
});

test("a transaction can write a new service together with its check", async () => {
  const created = serviceOp("set", { ID: "web-2", Service: "web" });
  const ofService = (ServiceID: string) => checkOp("set", { CheckID: "new", ServiceID });
  expect(await outcomeOf(WEB, txn(created, ofService("WEB-2")))).toBe("written");
  expect(await outcomeOf(WEB, txn(created, ofService("db-1")))).toBe("denied");
  expect(await outcomeOf(WEB, txn(ofService("web-2"), created))).toContain("Unknown service");
});

test("a transaction of a client cannot delete sessions as one in the log can", async () => {
  const Session = { Verb: "delete", Session: { ...ZERO_SESSION, ID: SESSION } };
  expect(await outcomeOf("", txn({ Session }))).toContain("no operation specified");
});

test.each<readonly [title: string, rules: string, call: Call]>([
  [
    "its service with its check",
    WEB,
    register("n1", {
      ID: N1,
      SkipNodeUpdate: false,
      Service: { ...web, Port: 1 },
      Check: check({ CheckID: "web-check", ServiceID: "WEB-1" }),
    }),
  ],
  [
    "a service whose rule has another case",
    'service "WEB" { policy = "write" }',
    register("n1", { Service: { ...web, Port: 1 } }),
  ],
  [
    "a check that moves between its services",
    `${WEB} service "db" { policy = "write" }`,
    register("n1", { Check: check({ CheckID: "db-check", ServiceID: "web-1" }) }),
  ],
  [
    "a node with a new name",
    'node "n2" { policy = "write" } node "n3" { policy = "write" }',
    register("n3", { ID: N2, SkipNodeUpdate: false }),
  ],
  ["a node without its services", NODE, deregister({ ServiceID: "db-1" })],
  ["a node without the checks of its services", NODE, deregister({ CheckID: "db-check" })],
])("a token can write %s", async (_, rules, call) => {
  expect(await outcomeOf(rules, call)).toBe("written");
});

const commandOf = ([method, args]: Call): Command =>
  ({
    type: method === "Txn.Apply" ? "Txn" : method.replace("Catalog.", ""),
    body: args,
  }) as Command;
const N3 = "33333333-0000-4000-8000-00000000000c";
const newDb = register("n1", { Service: service({ ID: "New", Service: "db" }) });
const webToDb = txn(serviceOp("set", { ID: "web-1", Service: "db" }));
const newWeb = { ID: "new", Service: "web" };
const checkOf = (ServiceID: string): Call =>
  register("n1", { Check: check({ CheckID: "new", ServiceID }) });
const sameNode = register("n1", { ID: N1, SkipNodeUpdate: false, Service: web });

test.each<readonly [title: string, rules: string, other: Call, call: Call]>([
  ["replace a service", WEB, newDb, register("n1", { Service: service(newWeb) })],
  ["replace a service in a txn", WEB, newDb, txn(serviceOp("set", newWeb))],
  ["delete a service in a txn", WEB, newDb, txn(serviceOp("delete", newWeb))],
  ["deregister a service", WEB, webToDb, deregister({ ServiceID: "web-1" })],
  ["add a check to a service", WEB, webToDb, checkOf("web-1")],
  ["deregister the check of a service", WEB, webToDb, deregister({ CheckID: "web-check" })],
  ["replace the check of a service", WEB, checkOf("db-1"), checkOf("web-1")],
  ["replace the check of a node", WEB, checkOf(""), checkOf("web-1")],
  [
    "restore the data of a node",
    WEB,
    register("n1", { ID: N1, SkipNodeUpdate: false, Address: "10.9.9.9" }),
    sameNode,
  ],
  ["create a node again", WEB, deregister({}), register("n1", { Service: web })],
  ["rename a node", EVIL, register("n3", { ID: N3 }), register("evil", { ID: N3 })],
])("a token cannot %s that another one is writing", async (_, rules, other, call) => {
  const inFlight = [commandOf(other)];
  expect(await outcomeOf(rules, call, inFlight)).toBe("denied");
  // The command has ended without an effect.
  expect(await outcomeOf(rules, call, inFlight, Promise.resolve())).toBe("written");
});

test("a token can write its service while others are written on the same node", async () => {
  const inFlight = [newDb, sameNode].map(commandOf);
  expect(await outcomeOf(WEB, sameNode, inFlight)).toBe("written");
});

test("a refused write tells that a record exists, but not its name", async () => {
  const { delegate, token } = await setUp(WEB);
  const target = { Datacenter: "", Node: "n1", ServiceID: "db-1", CheckID: "", Token: token };
  await expect(delegate.call("Catalog.Deregister", target)).rejects.toThrow(
    /lacks permission 'service:write' on "<hidden>"$/,
  );
});

const kvGet = (Key: string): Partial<TxnOp> => ({
  KV: { Verb: "get", DirEnt: { ...ZERO_KV_ENTRY, Key }, HasEmptyResult: false },
});
const READ_WEB = 'service "web" { policy = "read" } node "n1" { policy = "read" }';

/** The third element reads a record that does not exist. */
test.each<readonly [title: string, denied: Partial<TxnOp>, missing: Partial<TxnOp>]>([
  ["key", kvGet("secret"), kvGet("absent")],
  ["node", nodeOp("get", { Node: "n2" }), nodeOp("get", { Node: "absent" })],
  ["node with an ID", nodeOp("get", { ID: N2 }), nodeOp("get", { ID: SESSION })],
  ["service", serviceOp("get", { ID: "db-1" }), serviceOp("get", { ID: "absent" })],
  ["check", checkOp("get", { CheckID: "db-check" }), checkOp("get", { CheckID: "absent" })],
])("a transaction does not tell whether a denied %s exists", async (_, denied, missing) => {
  for (const rules of ["", READ_WEB]) {
    const { delegate, token } = await setUp(rules);
    const read = async (...ops: readonly Partial<TxnOp>[]): Promise<string> => {
      const Ops = ops.map((op) => ({ ...NO_OP, ...op }));
      const { value } = await delegate.call("Txn.Read", query({ Ops, Token: token }));
      return JSON.stringify(value).replaceAll(/n2|db-1|db-check|absent/g, "x");
    };
    expect(await read(denied)).toBe(await read(missing));
    // The errors of a transaction that fails anyway do not tell it either.
    const failing = serviceOp("get", { ID: "other" });
    expect(await read(denied, failing)).toBe(await read(missing, failing));
  }
});

test("a transaction reads what it has written, and errors have the indexes of the request", async () => {
  const { delegate, token } = await setUp(WEB);
  const apply = (...ops: readonly Partial<TxnOp>[]) => {
    const Ops = ops.map((op) => ({ ...NO_OP, ...op }));
    return delegate.call("Txn.Apply", { Datacenter: "", Ops, Token: token });
  };
  const added = { ID: "web-2", Service: "web" };
  const written = await apply(serviceOp("set", added), serviceOp("get", { ID: "web-2" }));
  expect(written).toMatchObject({
    Errors: null,
    Results: [{ Service: added }, { Service: added }],
  });
  const stale = serviceOp("cas", { ...added, ModifyIndex: 1 });
  expect(await apply(kvGet("secret"), stale)).toMatchObject({ Errors: [{ OpIndex: 1 }] });
});

test("a registration does not confirm the address of a hidden node", async () => {
  const send = async (rules: string, fields: Partial<RegisterRequest>): Promise<string> => {
    const { apply, delegate, token: Token } = await setUp(rules);
    const body = registration("external");
    apply({ type: "Register", body });
    return delegate
      .call("Catalog.Register", { ...body, ...fields, Token })
      .then(() => "written", String);
  };
  const denial = await send(WEB, { Address: "10.6.6.6" });
  expect(denial).toContain("Permission denied");
  expect(await send(WEB, {})).toBe(denial);
  expect(await send(WEB, { Service: web })).toBe(denial);
  expect(await send(WEB, { Service: web, SkipNodeUpdate: true })).toBe("written");
  expect(await send(`${WEB} node "external" { policy = "read" }`, { Service: web })).toBe(
    "written",
  );
});
