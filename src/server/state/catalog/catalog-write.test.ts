/** Registration in the catalog, one test per rule (Consul: agent/consul/state/catalog.go). */
import { expect, test, vi } from "vitest";
import { runSteps } from "../../../collections/index.ts";
import { kvs, registration, session } from "../../endpoints/testkit.ts";
import { ZERO_CHECK_DEFINITION, type Command, type RegisterRequest } from "../../../model/index.ts";
import { nodeInfos } from "./node-info.ts";
import { OrderedMap } from "../ordered-map.ts";
import { Store } from "../store.ts";
import { counted } from "../tables.ts";

const ID_1 = "11111111-1111-4111-8111-111111111111";
const ID_2 = "22222222-2222-4222-8222-222222222222";
const SESSION = "a0000000-0000-4000-8000-000000000000";

function storeWith(...requests: readonly RegisterRequest[]): Store {
  const store = new Store();
  for (const body of requests) expect(apply(store, { type: "Register", body })).toBe(null);
  return store;
}
function apply(store: Store, command: Command): unknown {
  const result = store.apply(store.lastIndex + 1, command);
  return result.kind === "done" ? result.value : result.error.message;
}
const register = (store: Store, body: RegisterRequest): unknown =>
  apply(store, { type: "Register", body });
const dump = (store: Store): string => {
  const { nodes, services, checks, sessions, kv, tombstones, indexes } = store.snapshot();
  const tables = [nodes, services, checks, sessions, kv, tombstones];
  const rows = [...tables.map((table) => table.rows.values()), indexes.values()];
  return JSON.stringify(rows, (_, value: unknown) =>
    typeof value === "bigint" ? String(value) : value,
  );
};

test("an identical registration changes only the index of the checks", () => {
  const request = registration("n", {
    id: ID_1,
    service: { ID: "w", Service: "web" },
    checks: [{ CheckID: "c", ServiceID: "w", Status: "passing" }],
  });
  const store = storeWith(request);
  const before = store.view();
  const checks = before.checksOfNode("n");
  register(store, request);
  expect(store.view().checksOfNode("n")).toEqual(checks);
  expect(store.indexes.index("nodes", "services", "service.web")).toBe(1);
  expect(store.indexes.index("checks")).toBe(2);
});

test("names of nodes and IDs of services ignore case", () => {
  const store = storeWith(
    registration("Web-1", { service: { ID: "W", Service: "web" } }),
    registration("WEB-1", { address: "10.0.0.2", service: { ID: "w", Service: "web" } }),
  );
  expect(store.view().nodes()).toHaveLength(1);
  expect(store.view().instances("WEB")).toHaveLength(1);
});

test("a changed spelling of a node's name applies to all of its records, with another change", () => {
  const checks = [{ CheckID: "alive", Status: "passing" as const }];
  const store = storeWith(
    registration("Web1", { service: { ID: "w", Service: "web" }, checks }),
    registration("WEB1"),
  );
  expect(store.view().node("web1")).toMatchObject({ Node: "Web1", ModifyIndex: 1 });
  store.apply(3, { type: "Register", body: registration("web1", { address: "10.0.0.2" }) });
  const view = store.view();
  expect(view.instances("web").map(({ Node }) => Node)).toEqual(["web1"]);
  expect(view.checksOfNode("web1")).toMatchObject([{ Node: "web1", ModifyIndex: 1 }]);
});

test("a node cannot take the name of another one, unless that one has failed", () => {
  const store = storeWith(
    registration("n", { id: ID_1, checks: [{ CheckID: "serfHealth", Status: "passing" }] }),
  );
  const claim = registration("n", { id: ID_2, address: "10.0.0.2" });
  const before = dump(store);
  expect(register(store, claim)).toBe(
    `failed inserting node: Error while renaming Node ID: "${ID_2}": ` +
      `Node name n is reserved by node ${ID_1} with name n (10.0.0.1)`,
  );
  expect(dump(store)).toBe(before);
  const failed = [{ CheckID: "serfHealth", Status: "critical" }];
  register(store, registration("n", { id: ID_1, checks: failed }));
  expect(register(store, claim)).toBe(null);
  expect(store.view().node("n")).toMatchObject({ ID: ID_2, Address: "10.0.0.2" });
});

test("a known ID with another name renames the node and deletes its services", () => {
  const store = storeWith(registration("old", { id: ID_1, service: { ID: "w", Service: "web" } }));
  expect(register(store, registration("new", { id: ID_1 }))).toBe(null);
  expect(
    store
      .view()
      .nodes()
      .map(({ Node }) => Node),
  ).toEqual(["new"]);
  expect(store.view().instances("web")).toEqual([]);
});

test("a node without an ID can get one", () => {
  const store = storeWith(registration("n"));
  expect(register(store, registration("n", { id: ID_1 }))).toBe(null);
  expect(store.view().node("n")).toMatchObject({ ID: ID_1, CreateIndex: 1, ModifyIndex: 2 });
});

test("SkipNodeUpdate does not change a known node but creates an unknown one", () => {
  const store = storeWith(registration("n"));
  register(store, { ...registration("n", { address: "10.9.9.9" }), SkipNodeUpdate: true });
  expect(store.view().node("n")?.Address).toBe("10.0.0.1");
  register(store, { ...registration("m", { address: "10.9.9.9" }), SkipNodeUpdate: true });
  expect(store.view().node("m")?.Address).toBe("10.9.9.9");
});

test.each([
  [
    "a check of another node",
    registration("n", { checks: [{ CheckID: "c", Node: "m" }] }),
    'check node "m" does not match node "n"',
  ],
  [
    "a check of an unknown service",
    registration("n", { checks: [{ CheckID: "c", ServiceID: "ghost" }] }),
    'failed inserting check: Missing service registration on node "n"',
  ],
  [
    "reserved metadata",
    registration("n", { service: { ID: "w", Service: "web", Meta: { "consul-x": "1" } } }),
    "failed inserting service: Invalid Service Meta for node n and serviceID w: Couldn't load " +
      "metadata pair ('consul-x', '1'): Key prefix 'consul-' is reserved for internal use",
  ],
])("rejects %s and rolls back the request", (_, request, message) => {
  const store = storeWith(registration("other"));
  const before = dump(store);
  expect(register(store, request)).toBe(message);
  expect(dump(store)).toBe(before);
});

test("a check without a status is critical, and gets the name and tags of its service", () => {
  const store = storeWith(
    registration("n", {
      service: { ID: "w", Service: "web", Tags: ["v1"] },
      checks: [{ CheckID: "c", ServiceID: "w" }],
    }),
  );
  expect(store.view().checksOfNode("n")).toMatchObject([
    { Status: "critical", ServiceName: "web", ServiceTags: ["v1"] },
  ]);
});

test("a change of a service's instances, checks or nodes changes the index of this service only", () => {
  const store = storeWith(
    registration("n", { service: { ID: "w", Service: "web" } }),
    registration("m", { service: { ID: "d", Service: "db" } }),
  );
  const rowsAfter = (body: RegisterRequest): number[] => {
    register(store, body);
    return [store.indexes.index("service.web"), store.indexes.index("service.db")];
  };
  expect(rowsAfter(registration("n", { checks: [{ CheckID: "node check" }] }))).toEqual([3, 2]);
  expect(rowsAfter(registration("n", { checks: [{ CheckID: "c", ServiceID: "w" }] }))).toEqual([
    4, 2,
  ]);
  expect(rowsAfter(registration("n", { address: "10.0.0.9" }))).toEqual([5, 2]);
  expect(rowsAfter(registration("x"))).toEqual([5, 2]);
});

test("deregistering the last instance deletes the service's index row and bumps the extinction row", () => {
  const store = storeWith(registration("n", { service: { ID: "w", Service: "web" } }));
  apply(store, {
    type: "Deregister",
    body: { Datacenter: "dc1", Node: "n", ServiceID: "w", CheckID: "" },
  });
  expect(store.indexes.index("service.web")).toBe(0);
  expect(store.indexes.serviceIndex("web", [])).toBe(2);
});

test("an instance can move to another service", () => {
  const store = storeWith(
    registration("n", { service: { ID: "w", Service: "web" } }),
    registration("n", { service: { ID: "w", Service: "api" } }),
  );
  expect(store.view().instances("web")).toEqual([]);
  expect(store.view().instances("api")).toHaveLength(1);
  expect(store.indexes.serviceIndex("web", [])).toBe(2);
});

test("a critical or deregistered check invalidates its sessions", () => {
  for (const end of [
    registration("n", { checks: [{ CheckID: "c", Status: "critical" }] }),
    { Datacenter: "dc1", Node: "n", ServiceID: "", CheckID: "c" },
    { Datacenter: "dc1", Node: "n", ServiceID: "", CheckID: "" },
  ]) {
    const store = storeWith(registration("n", { checks: [{ CheckID: "c", Status: "passing" }] }));
    apply(store, session("create", { ID: SESSION, Node: "n", NodeChecks: ["c"] }));
    apply(store, kvs("lock", "k", { Session: SESSION }));
    apply(
      store,
      "CheckID" in end ? { type: "Deregister", body: end } : { type: "Register", body: end },
    );
    expect(store.view().sessions()).toEqual([]);
    expect(store.view().key("k")?.Session).toBe("");
  }
});

test("a check of type session passes while its node has the session that it names", () => {
  const checks = ["leader", "other"].map((SessionName) => ({
    CheckID: SessionName,
    Type: "session",
    Definition: { ...ZERO_CHECK_DEFINITION, SessionName },
  }));
  const store = storeWith(registration("n", { checks }));
  const status = () =>
    store
      .view()
      .checksOfNode("n")
      .map(({ Status, Output }) => [Status, Output]);
  apply(
    store,
    session("create", { ID: SESSION, Node: "n", Name: "leader", NodeChecks: ["leader"] }),
  );
  expect(status()).toEqual([
    ["passing", `Session '${SESSION.slice(0, 8)}...' in force`],
    ["critical", ""],
  ]);
  apply(store, session("destroy", { ID: SESSION }));
  expect(status()).toEqual([
    ["critical", `Session '${SESSION.slice(0, 8)}...' is invalid`],
    ["critical", ""],
  ]);
});

test("a command that ends many sessions with one name writes each of their checks once", () => {
  const Definition = { ...ZERO_CHECK_DEFINITION, SessionName: "s" };
  const checks = Array.from({ length: 50 }, (_, at) => ({
    CheckID: `c${at}`,
    Type: "session",
    Definition,
  }));
  const trigger = (Status: string) =>
    registration("n", { checks: [{ CheckID: "trigger", Status }] });
  const store = storeWith(registration("n", { checks }), trigger("passing"));
  for (let at = 10; at < 60; at += 1) {
    apply(
      store,
      session("create", {
        ID: SESSION.slice(0, -2) + at,
        Node: "n",
        Name: "s",
        NodeChecks: ["trigger"],
      }),
    );
  }
  let writeCount = 0;
  store.observe({
    applied: (tables, _index, changes) => {
      writeCount = changes.filter(({ table }) => table === tables.checks).length;
      return false;
    },
    restored: () => {},
  });
  apply(store, { type: "Register", body: trigger("critical") });
  expect(writeCount).toBe(51);
  expect(
    new Set(
      store
        .view()
        .checksOfNode("n")
        .map(({ Status }) => Status),
    ),
  ).toEqual(new Set(["critical"]));
});

test("counts a long list of tags as a whole, and lists each tag once", () => {
  const Tags = Array.from({ length: 1000 }, (_, at) => `t${at}`);
  const instance = (ID: string, tags: readonly string[]): RegisterRequest =>
    registration("n", { service: { ID, Service: "web", Tags: tags } });
  const store = storeWith(
    instance("a", Tags),
    instance("b", [...Tags, "b"]),
    instance("c", ["c", "t1"]),
  );
  expect(store.snapshot().services.propertiesOf(counted.tag)).toHaveLength(2);
  expect(store.view().tagsByService()).toEqual({ web: ["b", "c", ...Tags.toSorted()] });
  apply(store, {
    type: "Deregister",
    body: { Datacenter: "dc1", Node: "n", ServiceID: "b", CheckID: "" },
  });
  expect(store.view().tagsByService()).toEqual({ web: ["c", ...Tags.toSorted()] });
});

test("a result with all nodes has few dependencies, and becomes stale with each of them", () => {
  const store = storeWith(...Array.from({ length: 100 }, (_, at) => registration(`n${at}`)));
  const changes = [
    { address: "10.9.9.9" },
    { service: { ID: "w", Service: "web" } },
    { checks: [{ CheckID: "c" }] },
  ];
  for (const [at, change] of changes.entries()) {
    const result = store.read("all", (view) => runSteps(nodeInfos(view)));
    expect(result.dependencies).toHaveLength(3);
    register(store, registration(`n${at}`, change));
    expect(result.isStale).toBe(true);
  }
});

test("later writes do not change a snapshot", () => {
  const store = storeWith(registration("n", { service: { ID: "w", Service: "web" } }));
  apply(store, kvs("set", "k"));
  const snapshot = new Store(store.snapshot());
  const before = dump(snapshot);
  apply(store, kvs("set", "k", { Flags: 9n }));
  apply(store, {
    type: "Deregister",
    body: { Datacenter: "dc1", Node: "n", ServiceID: "", CheckID: "" },
  });
  expect(dump(snapshot)).toBe(before);
  expect(dump(store)).not.toBe(before);
});

test("finds a node by a unique prefix of its ID", () => {
  const store = storeWith(registration("n", { id: ID_1 }), registration("m", { id: ID_2 }));
  expect(store.view().nodeByNameOrId("11")?.Node).toBe("n");
  expect(store.view().nodeByNameOrId("2222-")).toBeUndefined();
  expect(store.view().nodeByNameOrId("1")).toBeUndefined();
});

test("deregistering a service deletes its checks only", () => {
  const store = storeWith(
    registration("n", {
      service: { ID: "w", Service: "web" },
      checks: [{ CheckID: "of w", ServiceID: "w", Status: "passing" }, { CheckID: "of n" }],
    }),
    registration("n", {
      service: { ID: "w2", Service: "web" },
      checks: [{ CheckID: "of w2", ServiceID: "w2", Status: "passing" }],
    }),
  );
  apply(store, {
    type: "Deregister",
    body: { Datacenter: "dc1", Node: "n", ServiceID: "w", CheckID: "" },
  });
  const left = store.view().checksOfNode("n");
  expect(left.map(({ CheckID }) => CheckID)).toEqual(["of n", "of w2"]);
});

test("a new session reads only the checks with its name", () => {
  const checks = Array.from({ length: 50 }, (_, at) => ({
    CheckID: `c${at}`,
    Type: "session",
    Definition: { ...ZERO_CHECK_DEFINITION, SessionName: `s${at}` },
  }));
  const store = storeWith(registration("n", { checks }));
  using reads = vi.spyOn(OrderedMap.prototype, "values");
  apply(store, session("create", { ID: SESSION, Node: "n", Name: "s1" }));
  expect(reads.mock.results.flatMap(({ value }) => value as unknown[])).toMatchObject([
    { CheckID: "c1" },
  ]);
});
