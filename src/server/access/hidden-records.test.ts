/** Answers do not depend on the content of records that the caller may not read. */
import { ALL_CHANGES } from "../endpoints/testkit.ts";
import { expect, test } from "vitest";
import { decodeConfigEntry } from "../../mesh/config-entries/index.ts";
import {
  DEFAULT_SERVICE,
  ZERO_CHECK,
  ZERO_KV_ENTRY,
  ZERO_POLICY,
  ZERO_SESSION,
  type TxnOp,
} from "../../model/index.ts";
import type { MethodName, QueryMeta } from "../../rpc/index.ts";
import { kvs, query, registration } from "../endpoints/testkit.ts";
import { aclUnderTest, tokenWith, type AclUnderTest } from "./testkit.ts";

async function setUp(Rules: string): Promise<AclUnderTest & { readonly token: string }> {
  const acl = await aclUnderTest();
  const check = { CheckID: "k", ServiceID: "p1", Status: "critical", Output: "s3cret" };
  const service = { ID: "p1", Service: "payroll", Tags: ["blue"], Meta: { dbpass: "tr0ub4dor" } };
  const web = { ID: "w1", Service: "web" };
  acl.apply({
    type: "Register",
    body: registration("vault", { meta: { rack: "r7" }, service, checks: [check] }),
  });
  acl.apply({
    type: "Register",
    body: registration("vault", { meta: { rack: "r7" }, service: web }),
  });
  return { ...acl, token: await tokenWith(acl, Rules) };
}

const SERVICE = { ServiceName: "payroll", ServiceTags: [], NodeMetaFilters: {} };
const HEALTH = { ...SERVICE, Status: "any" };
const KEYS = 'key_prefix "mine/" { policy = "write" }';
const NODE = 'node "vault" { policy = "read" }';
const WEB = 'service "web" { policy = "read" }';

/** The arguments select a hidden record in the first case, and none in the second. */
test.each<readonly [method: MethodName, rules: string, matching: object, other: object]>([
  [
    "Health.ChecksInState",
    KEYS,
    { State: "critical", NodeMetaFilters: {} },
    { State: "warning", NodeMetaFilters: {} },
  ],
  [
    "Health.ChecksInState",
    KEYS,
    { State: "any", NodeMetaFilters: {}, Filter: 'Output matches "^s"' },
    { State: "any", NodeMetaFilters: {}, Filter: 'Output matches "^x"' },
  ],
  [
    "Catalog.ServiceNodes",
    KEYS,
    { ...SERVICE, Filter: 'ServiceMeta.dbpass matches "^t"' },
    { ...SERVICE, Filter: 'ServiceMeta.dbpass matches "^x"' },
  ],
  [
    "Health.ServiceNodes",
    KEYS,
    { ...HEALTH, ServiceTags: ["blue"] },
    { ...HEALTH, ServiceTags: ["red"] },
  ],
  [
    "Health.ServiceNodes",
    KEYS,
    { ...HEALTH, Status: "any", Filter: 'Node.Meta.rack == "r7"' },
    { ...HEALTH, Filter: 'Node.Meta.rack == "x"' },
  ],
  [
    "Catalog.ListNodes",
    KEYS,
    { NodeMetaFilters: { rack: "r7" } },
    { NodeMetaFilters: { rack: "r8" } },
  ],
  [
    "Catalog.ListServices",
    WEB,
    { NodeMetaFilters: {}, Filter: 'NodeMeta.rack matches "^r"' },
    { NodeMetaFilters: {}, Filter: 'NodeMeta.rack matches "^x"' },
  ],
  [
    "Catalog.ListServices",
    'service_prefix "" { policy = "read" }',
    { NodeMetaFilters: { rack: "r7" } },
    { NodeMetaFilters: { rack: "r8" } },
  ],
  [
    "Internal.NodeDump",
    NODE,
    { Filter: 'Services.Meta.dbpass matches "^t"' },
    { Filter: 'Services.Meta.dbpass matches "^x"' },
  ],
])(
  "%s does not tell whether a hidden record matches: %s",
  async (method, rules, matching, other) => {
    const { delegate, token } = await setUp(rules);
    const answerTo = (args: object) => delegate.call(method, query({ ...args, Token: token }));
    expect(await answerTo(matching)).toEqual(await answerTo(other));
  },
);

test("the index of a list of keys does not tell the names of hidden keys, or when they change", async () => {
  const { apply, delegate, platform, token } = await setUp('key "hr/public" { policy = "read" }');
  apply(kvs("set", "hr/salary"));
  apply(kvs("set", "other"));
  const list = async (Prefix: string, MinQueryIndex = 0): Promise<QueryMeta> => {
    const args = { Prefix, Seperator: "", Token: token, MinQueryIndex, MaxQueryTimeMs: 60_000 };
    return (await delegate.call("KVS.ListKeys", query(args))).meta;
  };
  const [hidden, absent] = [await list("hr/s"), await list("hr/x")];
  expect(hidden).toEqual(absent);
  let isAnswered = false;
  const blocked = list("hr/", hidden.Index).finally(() => (isAnswered = true));
  apply(kvs("set", "hr/salary", { Flags: 1n }));
  apply(kvs("delete", "hr/salary"));
  await platform.clock.run(1000);
  expect(isAnswered).toBe(false);
  apply(kvs("set", "hr/public"));
  await platform.clock.run(1000);
  expect((await blocked).Index).toBeGreaterThan(hidden.Index);
});

test("a list returns when readable keys are deleted with a tree that is not readable", async () => {
  const rules = 'key_prefix "a/b/mine/" { policy = "read" } key "a/kept" { policy = "read" }';
  const { apply, delegate, token: Token } = await setUp(rules);
  for (const key of ["a/b/mine/1", "a/c/1", "a/kept"]) apply(kvs("set", key));
  const indexOf = async () =>
    (await delegate.call("KVS.List", query({ Key: "a/", Token }))).meta.Index;
  const before = await indexOf();
  apply(kvs("delete-tree", "a/c/"));
  expect(await indexOf()).toBe(before);
  apply(kvs("delete-tree", "a/b/"));
  expect(await indexOf()).toBeGreaterThan(before);
});

test("the index of a hidden service differs from that of an unknown one", async () => {
  const { delegate, token } = await setUp(KEYS);
  const indexOf = async (ServiceName: string) => {
    const args = { ...SERVICE, ServiceName, Token: token };
    return (await delegate.call("Catalog.ServiceNodes", query(args))).meta.Index;
  };
  expect(await indexOf("payroll")).not.toBe(await indexOf("unknown"));
});

const tree = (Key: string): TxnOp => ({
  KV: { Verb: "get-tree", DirEnt: { ...ZERO_KV_ENTRY, Key }, HasEmptyResult: false },
  Node: null,
  Service: null,
  Check: null,
});

test("a transaction does not read the services and checks of a hidden node", async () => {
  const none = { KV: null, Node: null, Service: null, Check: null };
  const Ops: readonly TxnOp[] = [
    { ...none, Service: { Verb: "get", Node: "vault", Service: { ...DEFAULT_SERVICE, ID: "p1" } } },
    { ...none, Check: { Verb: "get", Check: { ...ZERO_CHECK, Node: "vault", CheckID: "k" } } },
  ];
  const readWith = async (rules: string) => {
    const { delegate, token: Token } = await setUp(
      `service "payroll" { policy = "read" } ${rules}`,
    );
    return (await delegate.call("Txn.Read", query({ Ops, Token }))).value;
  };
  expect((await readWith(NODE)).Results).toHaveLength(2);
  const What: unknown = expect.stringContaining("doesn't exist");
  expect(await readWith("")).toMatchObject({ Results: null, Errors: [{ What }, { What }] });
});

test.each(["Txn.Read", "Txn.Apply"] as const)(
  "%s refuses an operation with several parts",
  async (method) => {
    const { delegate, token: Token } = await setUp(`service "payroll" { policy = "read" } ${WEB}`);
    const Service = { Verb: "get", Node: "vault", Service: { ...DEFAULT_SERVICE, ID: "p1" } };
    const get = { KV: null, Node: null, Service, Check: null };
    const KV = { Verb: "get-tree", DirEnt: { ...ZERO_KV_ENTRY, Key: "x" }, HasEmptyResult: false };
    const reply = await delegate.call(method, query({ Ops: [{ ...get, KV }, get], Token }));
    expect("value" in reply ? reply.value : reply).toEqual({
      Results: null,
      Errors: [{ OpIndex: 0, What: "several operations specified as one" }],
    });
  },
);

test("the excluded instances of a service do not contain its hidden proxies", async () => {
  const excludedWith = async (rules: string) => {
    const { apply, delegate, token: Token } = await setUp(`${NODE} ${WEB} ${rules}`);
    const Proxy = { ...DEFAULT_SERVICE.Proxy, DestinationServiceName: "web" };
    const service = { ID: "x1", Service: "secret-proxy", Kind: "connect-proxy", Proxy };
    const checks = [{ CheckID: "x", ServiceID: "x1", Status: "critical", Output: "s3cret" }];
    apply({ type: "Register", body: registration("vault", { service, checks }) });
    const args = query({ ...SERVICE, ServiceName: "web", Status: "passing" as const, Token });
    return (await delegate.call("Health.ConnectNodes", args)).value.Excluded;
  };
  expect(await excludedWith("")).toEqual([]);
  expect(await excludedWith('service "secret-proxy" { policy = "read" }')).toMatchObject([
    { ServiceID: "x1" },
  ]);
});

test("the list of services contains the tags of a readable service on a hidden node", async () => {
  const { delegate, token: Token } = await setUp('service "payroll" { policy = "read" }');
  const { value } = await delegate.call(
    "Catalog.ListServices",
    query({ NodeMetaFilters: {}, Token }),
  );
  expect(value.Services).toEqual({ payroll: ["blue"] });
});

test("the settings of a readable service contain protocols and routes of hidden ones", async () => {
  const { call, delegate, token: Token } = await setUp('service "web" { policy = "write" }');
  const write = (entry: object) =>
    ({ Datacenter: "", Op: "upsert", Entry: decodeConfigEntry(JSON.stringify(entry)) }) as const;
  const defaults = { Kind: "service-defaults", Name: "web", Protocol: "http" };
  const Splits = [{ Weight: 100, Service: "web" }];
  await call("ConfigEntry.Apply", write(defaults));
  await call("ConfigEntry.Apply", write({ ...defaults, Name: "payroll" }));
  await call("ConfigEntry.Apply", write({ Kind: "service-splitter", Name: "payroll", Splits }));
  const upstreams = {
    UpstreamServiceNames: [{ Peer: "", ServiceName: { Name: "payroll" } }],
    Mode: "",
  };
  const request = query({ Name: "web", ...upstreams, MeshGateway: { Mode: "" }, Token });
  const { value } = await delegate.call("ConfigEntry.ResolveServiceConfig", request);
  expect(value.UpstreamConfigs).toMatchObject([{ Config: { protocol: "http" } }]);
  const conflicting = { ...write({ ...defaults, Protocol: "tcp" }), Token };
  await expect(delegate.call("ConfigEntry.Apply", conflicting)).rejects.toThrow('"payroll"');
  const hidden = { Kind: "service-resolver", Name: "vault", ConnectTimeout: "77s" };
  await call("ConfigEntry.Apply", write(hidden));
  const Routes = [{ Destination: { Service: "vault" } }];
  await call("ConfigEntry.Apply", write({ ...defaults, Name: "vault" }));
  await call("ConfigEntry.Apply", write({ Kind: "service-router", Name: "web", Routes }));
  const place = { EvaluateInDatacenter: "", EvaluateInNamespace: "", EvaluateInPartition: "" };
  const overrides = {
    OverrideProtocol: "",
    OverrideConnectTimeout: 0,
    OverrideMeshGateway: { Mode: "" },
  };
  const chain = await delegate.call(
    "DiscoveryChain.Get",
    query({ Name: "web", ...place, ...overrides, Token }),
  );
  expect(JSON.stringify(chain.value)).toContain('"ConnectTimeout":77000000000');
});

test.each([
  ["KVS.List", { Key: "mine/" }],
  ["KVS.ListKeys", { Prefix: "mine/", Seperator: "" }],
] as const)(
  "a waiting %s does not return keys after its permission was withdrawn",
  async (method, args) => {
    const acl = await setUp(KEYS);
    acl.apply(kvs("set", "mine/old"));
    const read = (MinQueryIndex: number) =>
      acl.delegate.call(method, query({ ...args, MinQueryIndex, Token: acl.token }));
    const { meta } = await read(0);
    const waiting = read(meta.Index);
    await acl.platform.clock.run(10);
    const { value } = await acl.call("ACL.PolicyList", query({}));
    const policy = value.Policies?.find(({ Name }) => Name === "p");
    await acl.call("ACL.PolicySet", {
      Policy: { ...ZERO_POLICY, ID: policy?.ID ?? "", Name: "p" },
    });
    acl.apply(kvs("set", "mine/new"));
    expect(JSON.stringify((await acl.platform.clock.until(waiting)).value)).not.toContain("mine/");
  },
);

test("a new session tells that a hidden check of its node is critical", async () => {
  const { delegate, token: Token } = await setUp('session "vault" { policy = "write" }');
  const Session = { ...ZERO_SESSION, Node: "vault", NodeChecks: ["k"] };
  const request = { Datacenter: "dc1", Op: "create", Session, Token } as const;
  await expect(delegate.call("Session.Apply", request)).rejects.toThrow(
    "Check 'k' is in critical state",
  );
});

test("a transaction cannot read hidden trees many times, whether they exist or not", async () => {
  const { delegate, token: Token } = await setUp(KEYS);
  const errorsOf = async (...prefixes: string[]) =>
    (await delegate.call("Txn.Read", query({ Ops: prefixes.map(tree), Token }))).value.Errors;
  expect(await errorsOf("s", "sa", "sab", "sabc", "sb", "sc", "sd", "t")).toBeNull();
  await expect(errorsOf("sabcd", "s", "sb", "sa", "sab", "sabc")).rejects.toThrow(
    "more than 4 get-tree operations",
  );
});

test.each(["Catalog.NodeServices", "Catalog.NodeServiceList"] as const)(
  "%s does not apply a filter to the readable services of a hidden node",
  async (method) => {
    const { apply, delegate, token: Token } = await setUp(WEB);
    const service = { ID: "w2", Service: "web", Address: "a".repeat(7900) };
    apply({ type: "Register", body: registration("vault", { service }) });
    // It would exceed its budget, and the error would tell that its first operators match.
    const Filter = Array.from({ length: 3000 }, () => "x in Address").join(" or ");
    await expect(
      delegate.call(method, query({ Node: "vault", Filter, Token })),
    ).resolves.toBeDefined();
  },
);

test("a filter does not fail because it took too long for the records of another token", async () => {
  const { apply, call, delegate, token: Token } = await setUp('node "a" { policy = "read" }');
  const register = (node: string, length: number): void => {
    // The pattern needs a new state for nearly each of these digits.
    const Output = (3n ** BigInt(length)).toString(2).slice(0, length);
    const checks = [{ CheckID: "c", Status: "passing", Output }];
    apply({ type: "Register", body: registration(node, { checks }) });
  };
  register("a", 3000);
  register("vault", 200_000);
  const Filter = 'Output matches "1[01]{20}[^01]"';
  const args = query({ State: "passing" as const, NodeMetaFilters: {}, Filter });
  await expect(call("Health.ChecksInState", args)).rejects.toThrow("Filter takes too long");
  await expect(delegate.call("Health.ChecksInState", { ...args, Token })).resolves.toBeDefined();
});

test.each(["Catalog.ServiceNodes", "Health.ServiceNodes"] as const)(
  "%s does not merge the settings of a hidden service into its readable proxy",
  async (method) => {
    const { call, delegate, token: Token } = await setUp(`${NODE} ${WEB}`);
    const Expose = { Paths: [{ Path: "/s3cret", LocalPathPort: 1, ListenerPort: 2 }] };
    const Entry = decodeConfigEntry(
      JSON.stringify({ Kind: "service-defaults", Name: "payroll", Expose }),
    );
    await call("ConfigEntry.Apply", { Op: "upsert", Entry });
    const Proxy = { ...DEFAULT_SERVICE.Proxy, DestinationServiceName: "payroll" };
    const service = { Kind: "connect-proxy", ID: "proxy", Service: "web", Port: 1, Proxy } as const;
    await call("Catalog.Register", registration("vault", { service }));
    const args = query({
      ...SERVICE,
      ServiceName: "web",
      Status: "any" as const,
      MergeCentralConfig: true,
    });
    expect(JSON.stringify(await call(method, args))).toContain("/s3cret");
    const limited = JSON.stringify(await delegate.call(method, { ...args, Token }));
    expect(limited).toContain("connect-proxy");
    expect(limited).not.toContain("/s3cret");
  },
);

test("another service cannot have the ID of the servers' service", async () => {
  const { delegate, token: Token } = await setUp('service "web" { policy = "write" }');
  const register = (ID: string) =>
    delegate.call("Catalog.Register", {
      ...registration("vault", { service: { ID, Service: "web" } }),
      SkipNodeUpdate: true,
      Token,
    });
  await register("w2");
  await expect(register("consul")).rejects.toThrow("Permission denied");
});

test("recent changes omit a hidden node whose name is cut", async () => {
  const name = "x".repeat(600);
  const {
    apply,
    delegate,
    token: Token,
  } = await setUp(`node_prefix "" { policy = "read" } node "${name}" { policy = "deny" }`);
  apply({ type: "Register", body: registration(name) });
  const { value } = await delegate.call(
    "Internal.RecentChanges",
    query({ ...ALL_CHANGES, After: 0, Token }),
  );
  expect(value.Changes?.filter(({ Kind }) => Kind === "node")).toMatchObject([{ Node: "vault" }]);
});

test("a denied renewal does not name the node of a hidden session", async () => {
  const { call, delegate, token: Token } = await setUp(KEYS);
  const Session = { ...ZERO_SESSION, Node: "vault" };
  const SessionID = await call("Session.Apply", { Op: "create", Session });
  await expect(delegate.call("Session.Renew", query({ SessionID, Token }))).rejects.toThrow(
    `'session:write' on "<hidden>"`,
  );
});

test.each(["Catalog.NodeServices", "Catalog.NodeServiceList"] as const)(
  "%s ignores the IDs of hidden nodes",
  async (method) => {
    const { apply, call, delegate, token: Token } = await setUp('node "mine" { policy = "read" }');
    for (const [node, start] of [
      ["mine", "aa11"],
      ["other", "aa22"],
    ] as const) {
      const ID = `${start}0000-0000-4000-8000-000000000000`;
      apply({ type: "Register", body: { ...registration(node), ID } });
    }
    const find = (Node: string) => delegate.call(method, query({ Node, Token }));
    expect((await call(method, query({ Node: "aa22" }))).value.NodeServices?.Node?.Node).toBe(
      "other",
    );
    expect(await find("aa22")).toEqual(await find("aa33"));
    expect((await find("aa")).value.NodeServices?.Node?.Node).toBe("mine");
  },
);

const BY_META = { ...HEALTH, State: "any", NodeMetaFilters: { rack: "r7" } };
const BY_TAG = { ...HEALTH, ServiceTags: ["blue"] };

test.each<readonly [method: MethodName, rules: string, args: object]>([
  ["Catalog.ListNodes", WEB, BY_META],
  ["Catalog.ListServices", WEB, BY_META],
  ["Health.ChecksInState", WEB, BY_META],
  ["Catalog.ServiceNodes", WEB, { ...BY_META, ServiceName: "web" }],
  ["Health.ServiceNodes", WEB, { ...BY_META, ServiceName: "web" }],
  ["Catalog.ServiceNodes", NODE, BY_TAG],
  ["Health.ServiceNodes", NODE, BY_TAG],
])("%s does not compare hidden tags or metadata: %s", async (method, rules, args) => {
  const { call, delegate, store, token: Token } = await setUp(rules);
  const view = store.view();
  let readCount = 0;
  const counted = (value: string) => ({
    get: () => {
      readCount += 1;
      return value;
    },
  });
  Object.defineProperty(view.node("vault")?.Meta, "rack", counted("r7"));
  Object.defineProperty(view.service("vault", "p1")?.Service.Tags, 0, counted("blue"));
  await delegate.call(method, query({ ...args, Token }));
  expect(readCount).toBe(0);
  await call(method, query(args));
  expect(readCount).toBeGreaterThan(0);
});
