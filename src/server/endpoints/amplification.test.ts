/** Small requests cannot cause large results, and requests without permissions cannot cause large log entries. */
import { expect, test } from "vitest";
import { decodeConfigEntry } from "../../connect/config-entries/index.ts";
import {
  AclAuthMethod,
  DEFAULT_SERVICE,
  Node as NodeSchema,
  PreparedQuery,
  ZERO_INTENTION,
  ZERO_KV_ENTRY,
  ZERO_POLICY,
  ZERO_SESSION,
  ZERO_TOKEN,
  type Command,
  type TxnOp,
} from "../../model/index.ts";
import { zeroValue } from "../../model/zero-value.ts";
import { startCpuTimer } from "../../platform/testkit.ts";
import { aclUnderTest } from "../access/testkit.ts";
import { pemOf } from "../login/testkit.ts";
import { encodeCommand } from "../state/index.ts";
import { endpointsUnderTest, query, registration } from "./testkit.ts";

const LONG = "x".repeat(1025);
const NO_OP: TxnOp = { KV: null, Node: null, Service: null, Check: null };

test.each([
  ["Node name", { Node: LONG }, {}],
  ["Node address", { Address: LONG }, {}],
  ["Node region", { Locality: { Region: LONG, Zone: "" } }, {}],
  ["Node zone", { Locality: { Region: "", Zone: LONG } }, {}],
  ["Service ID", {}, { ID: LONG }],
  ["Service name", {}, { Service: LONG }],
  [
    "Proxy.DestinationServiceName",
    {},
    {
      Kind: "connect-proxy" as const,
      Port: 1,
      Proxy: { ...DEFAULT_SERVICE.Proxy, DestinationServiceName: LONG },
    },
  ],
])("refuses a long text that other records would repeat: %s", async (name, ofNode, ofService) => {
  const { delegate } = endpointsUnderTest(1);
  const What = `${name} is longer than 1024 characters`;
  const service = { ID: "web", Service: "web", ...ofService };
  const request = { ...registration("n1", { service }), ...ofNode };
  await expect(delegate.call("Catalog.Register", request)).rejects.toThrow(What);

  const Node = { ...zeroValue(NodeSchema), Node: "n1", ...ofNode };
  const Ops = [
    { ...NO_OP, Node: { Verb: "set", Node } },
    { ...NO_OP, Service: { Verb: "set", Node: "n1", Service: { ...DEFAULT_SERVICE, ...service } } },
  ];
  const { Errors } = await delegate.call("Txn.Apply", { Datacenter: "dc1", Token: "", Ops });
  expect(Errors).toMatchObject([{ What }]);
});

test("returns a policy once, however often its ID is repeated", async () => {
  const { call, delegate } = await aclUnderTest();
  const policy = await call("ACL.PolicySet", { Policy: { ...ZERO_POLICY, Name: "p" } });
  const ACLToken = { ...ZERO_TOKEN, Policies: [policy] };
  const { SecretID: Token } = await call("ACL.TokenSet", { ACLToken, Create: true });
  const args = query({ PolicyIDs: Array.from({ length: 1000 }, () => policy.ID), Token });
  expect((await delegate.call("ACL.PolicyResolve", args)).value.Policies).toEqual([policy]);
});

test("refuses names that match the same intentions thousands of times", async () => {
  const { delegate } = endpointsUnderTest(1);
  for (let at = 0; at < 200; at += 1) {
    const Intention = {
      ...ZERO_INTENTION,
      SourceName: `s${at}`,
      DestinationName: "*",
      Action: "allow",
    } as const;
    await delegate.call("Intention.Apply", { Datacenter: "", Op: "create", Intention });
  }
  const match = (length: number) => {
    const Names = Array.from({ length }, (_, at) => `web${at}`);
    return delegate.call("Intention.Match", query({ By: "destination" as const, Names }));
  };
  expect((await match(50)).value.Matches.flat()).toHaveLength(10_000);
  await expect(match(100)).rejects.toThrow("ask for fewer names");
});

test("writes that need no permission append only small commands", async () => {
  const { delegate, store } = await aclUnderTest();
  const commands: Command[] = [];
  const apply = store.apply.bind(store);
  store.apply = (index, command) => {
    commands.push(command);
    return apply(index, command);
  };
  const large = "x".repeat(100_000);
  const Session = { ...ZERO_SESSION, ID: "11111111-1111-4111-8111-111111111111", Name: large };
  await delegate.call("Session.Apply", { Datacenter: "dc1", Op: "destroy", Session });
  const DirEnt = { ...ZERO_KV_ENTRY, Key: "a", Session: large };
  const Ops = [{ ...NO_OP, KV: { Verb: "get-tree", DirEnt, HasEmptyResult: false } }];
  await delegate.call("Txn.Apply", { Datacenter: "dc1", Token: "", Ops });
  const { Service, ...zero } = zeroValue(PreparedQuery);
  const Query = {
    ...zero,
    Session: Session.ID,
    Service: { ...Service, Service: "a", Tags: [large] },
  };
  await expect(
    delegate.call("PreparedQuery.Apply", { Datacenter: "dc1", Op: "create", Query }),
  ).rejects.toThrow("invalid session");
  expect(commands.map((command) => encodeCommand(command).length < 1000)).toEqual([true, true]);
});

test("a registration that only skips its node needs permission for it", async () => {
  const { apply, delegate } = await aclUnderTest();
  apply({ type: "Register", body: registration("n1") });
  const request = { ...registration("n1"), SkipNodeUpdate: true, NodeMeta: { a: "x".repeat(500) } };
  await expect(delegate.call("Catalog.Register", request)).rejects.toThrow("Permission denied");
});

test("the reasons of excluded instances repeat only the start of a long argument", async () => {
  const { delegate } = endpointsUnderTest(1);
  await delegate.call("Catalog.Register", registration("n1", { service: { Service: "web" } }));
  const long = "x".repeat(20_000);
  const { value } = await delegate.call(
    "Health.ServiceNodes",
    query({
      ServiceName: "web",
      Status: "any" as const,
      ServiceTags: [long],
      NodeMetaFilters: { [long]: long },
      Filter: `Service.ID == "${long}"`,
    }),
  );
  expect(value.Excluded[0]?.Reasons.map(({ Kind }) => Kind)).toEqual([
    "tag",
    "node-meta",
    "filter",
  ]);
  expect(JSON.stringify(value).length).toBeLessThan(3000);
});

test("compares megabytes of tags in one query", async () => {
  const { delegate } = endpointsUnderTest(1);
  for (let i = 0; i < 200; i++) {
    const service = { ID: `w${i}`, Service: "web", Tags: [`${"İ".repeat(7000)}${i}`] };
    await delegate.call("Catalog.Register", registration("n1", { service }));
  }
  const wanted = {
    ServiceName: "web",
    ServiceTags: [`${"İ".repeat(7000)}199`],
    NodeMetaFilters: {},
  };
  // The virtual clock does not run, so the query cannot pause.
  const { value } = await delegate.call(
    "Health.ServiceNodes",
    query({ ...wanted, Status: "any" as const }),
  );
  expect(value.Nodes.map(({ Service }) => Service.ID)).toEqual(["w199"]);
});

test("refuses a login with long metadata, which each list of tokens would contain", async () => {
  const { call } = await aclUnderTest();
  const Config = { JWTValidationPubKeys: [pemOf("rsa")] };
  const AuthMethod = { ...zeroValue(AclAuthMethod), Name: "jwt", Type: "jwt", Config };
  await call("ACL.AuthMethodSet", { AuthMethod });
  for (const pod of ["x".repeat(30_000_000), "<".repeat(400)]) {
    const Auth = { AuthMethod: "jwt", BearerToken: "", Meta: { pod } };
    await expect(call("ACL.Login", { Auth })).rejects.toThrow("Meta has more than 2048 characters");
  }
});

test("expands thousands of wildcards of a gateway without comparing each with all services", async () => {
  const { delegate } = endpointsUnderTest(1);
  for (let at = 0; at < 2000; at += 1) {
    const service = { ID: `s${at}`, Service: `s${at}` };
    await delegate.call("Catalog.Register", registration("n1", { service }));
  }
  const Services = [{ Name: "*" }];
  const Listeners = Array.from({ length: 10_000 }, (_, at) => ({
    Port: 1 + at,
    Protocol: "http",
    Services,
  }));
  const Entry = decodeConfigEntry(
    JSON.stringify({ Kind: "ingress-gateway", Name: "g", Listeners }),
  );
  await delegate.call("ConfigEntry.Apply", { Datacenter: "dc1", Op: "upsert", Entry });
  const cpuSeconds = startCpuTimer();
  const { value } = await delegate.call("Catalog.GatewayServices", query({ ServiceName: "g" }));
  expect(value.Services).toBeNull();
  expect(cpuSeconds()).toBeLessThan(1);
});

test("refuses a session with thousands of checks", async () => {
  const { delegate } = endpointsUnderTest(1);
  const NodeChecks = Array.from({ length: 33 }, (_, at) => `c${at}`);
  const Session = { ...ZERO_SESSION, Node: "n1", NodeChecks };
  await expect(
    delegate.call("Session.Apply", { Datacenter: "dc1", Op: "create", Session }),
  ).rejects.toThrow("at most 32 checks");
});

// Comparing each segment with each other one took a minute.
test("sorts by the distance of nodes that have 50,000 segments", async () => {
  const { apply, delegate } = endpointsUnderTest(1);
  const Coord = { Vec: [0, 0, 0, 0, 0, 0, 0, 0], Error: 1, Adjustment: 0, Height: 1 };
  for (const Node of ["a", "b"]) {
    apply({ type: "Register", body: registration(Node) });
    const body = Array.from({ length: 50_000 }, (_, i) => ({
      Node,
      Segment: `${i}${Node}`,
      Coord,
    }));
    apply({ type: "CoordinateBatchUpdate", body });
  }
  const cpuSeconds = startCpuTimer();
  const args = query({ NodeMetaFilters: {}, Near: "b" });
  const { value } = await delegate.call("Catalog.ListNodes", args);
  expect(value.Nodes.map(({ Node }) => Node)).toEqual(["b", "a"]);
  expect(cpuSeconds()).toBeLessThan(2);
});

test.each([
  ["service", { service: { ID: "", Service: "" } }],
  ["check", { checks: [{ CheckID: "", Name: "" }] }],
])(
  "refuses a %s without an ID, whose deregistration would remove the node",
  async (kind, records) => {
    await expect(
      endpointsUnderTest().delegate.call("Catalog.Register", registration("n", records)),
    ).rejects.toThrow(`failed inserting ${kind}: object missing primary index`);
  },
);

test("refuses an intention that would be too large to delete", async () => {
  const names = { SourceName: "a", DestinationName: "b", Action: "allow" } as const;
  const Intention = { ...ZERO_INTENTION, ...names, DefaultAddr: "x".repeat(4_500_000) };
  await expect(
    endpointsUnderTest().delegate.call("Intention.Apply", {
      Datacenter: "",
      Op: "create",
      Intention,
    }),
  ).rejects.toThrow("The intention is larger than");
});

test("counts the keys that a transaction writes and then reads", async () => {
  const DirEnt = { ...ZERO_KV_ENTRY, Key: "a" };
  const Ops = [
    {
      ...NO_OP,
      KV: {
        Verb: "set",
        HasEmptyResult: false,
        DirEnt: { ...DirEnt, Value: new Uint8Array(500_000) },
      },
    },
    ...Array.from({ length: 100 }, () => ({
      ...NO_OP,
      KV: { Verb: "get", HasEmptyResult: false, DirEnt },
    })),
  ];
  const { Errors } = await endpointsUnderTest().delegate.call("Txn.Apply", {
    Datacenter: "dc1",
    Token: "",
    Ops,
  });
  expect(Errors?.[0]?.What).toContain("the records that the transaction reads are larger");
});
