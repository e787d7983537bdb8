/**
 * Indirect changes that a cached result or a blocking query must not miss. Unlike the simulation in
 * `test/sim/reads/`, these tests do not depend on what a seed draws.
 */
import { expect, test } from "vitest";
import { decodeConfigEntry } from "../../mesh/config-entries/index.ts";
import { ZERO_POLICY, ZERO_PROXY, ZERO_TOKEN, type Command } from "../../model/index.ts";
import type { Answer, MethodName } from "../../rpc/index.ts";
import { aclUnderTest } from "../access/testkit.ts";
import { caCommand, configEntryCommand } from "../state/index.ts";
import { endpointsUnderTest, kvs, query, register, session } from "./testkit.ts";

const writeEntry = (entry: object): Command =>
  configEntryCommand("upsert", decodeConfigEntry(JSON.stringify(entry)));

const Proxy = { ...ZERO_PROXY, DestinationServiceName: "web" };
const service = { ID: "p", Service: "p", Kind: "connect-proxy", Address: "10.1.0.1", Proxy };
const PROXY = register("n1", { service, checks: [{ CheckID: "disk" }] });
const DEFAULTS = writeEntry({ Kind: "service-defaults", Name: "web", Protocol: "http" });
const GATEWAY_FOR_ALL = [
  register("n1", { service: { ID: "egress", Service: "egress", Kind: "terminating-gateway" } }),
  writeEntry({ Kind: "terminating-gateway", Name: "egress", Services: [{ Name: "*" }] }),
];
const AT_ADDRESS = {
  ServiceName: "",
  ServiceTags: [],
  NodeMetaFilters: {},
  ServiceAddress: "10.1.0.1",
};
const ID = "10000000-0000-4000-8000-000000000000";

interface Case {
  readonly title: string;
  readonly method: MethodName;
  readonly args: object;
  readonly before: readonly Command[];
  readonly change: Command;
}

test.each<Case>([
  {
    title: "the node of an instance that is found by its address",
    method: "Catalog.ServiceNodes",
    args: AT_ADDRESS,
    before: [PROXY],
    change: register("n1", { address: "10.0.0.2" }),
  },
  {
    title: "the settings of a proxy that is found by its address",
    method: "Catalog.ServiceNodes",
    args: { ...AT_ADDRESS, MergeCentralConfig: true },
    before: [PROXY],
    change: DEFAULTS,
  },
  {
    title: "the removal of a node after a change of a config entry",
    method: "Catalog.NodeServiceList",
    args: { Node: "n1", MergeCentralConfig: true },
    before: [PROXY, DEFAULTS],
    change: {
      type: "Deregister",
      body: { Datacenter: "", Node: "n1", ServiceID: "", CheckID: "" },
    },
  },
  {
    title: "another spelling of the name of a check's node",
    method: "Health.NodeChecks",
    args: { Node: "n1" },
    before: [PROXY],
    change: register("N1", { address: "10.0.0.2" }),
  },
  ...(["Health.ConnectNodes", "Catalog.ConnectNodes"] as const).map((method) => ({
    title: "a destination that the wildcard of a gateway begins to cover",
    method,
    args: { ServiceName: "db", ServiceTags: [], NodeMetaFilters: {}, Status: "" },
    before: GATEWAY_FOR_ALL,
    change: writeEntry({
      Kind: "service-defaults",
      Name: "db",
      Destination: { Addresses: ["db.example.com"], Port: 5432 },
    }),
  })),
  {
    title: "a session that replaces one of another node",
    method: "Session.NodeSessions",
    args: { Node: "n1" },
    before: [register("n1"), register("n2"), session("create", { ID, Node: "n1" })],
    change: session("create", { ID, Node: "n2" }),
  },
])("$method returns for $title", async ({ method, args, before, change }) => {
  const { delegate, apply, platform } = endpointsUnderTest();
  const read = (MinQueryIndex: number) =>
    delegate.call(method, query({ ...args, MinQueryIndex })) as Promise<Answer<object>>;
  for (const command of before) apply(command);
  const first = await read(0);
  const answers: Answer<object>[] = [];
  void read(first.meta.Index).then((answer) => answers.push(answer));

  apply(change);
  await platform.clock.run(100);
  expect(answers).toHaveLength(1);
  expect(answers[0]?.value).not.toEqual(first.value);
});

test("the roots have the trust domain of the CA's current configuration", async () => {
  const { call, apply, store } = await aclUnderTest();
  await call("ConnectCA.Roots", query({}));
  const configuration = store.view().ca.configuration() ?? expect.fail("no configuration");
  apply(caCommand.setConfiguration({ ...configuration, ClusterID: ID }));
  expect((await call("ConnectCA.Roots", query({}))).value.TrustDomain).toBe(`${ID}.consul`);
});

test("a legacy token loses a permission that is removed from its rules", async () => {
  const { apply, context } = await aclUnderTest();
  const canReadWith = async (policy: string): Promise<boolean> => {
    const ACL = { ID: "secret", Type: "client", Rules: `key "a" { policy = "${policy}" }` };
    apply({ type: "ACL", body: { Op: "set", ACL } });
    return (await context.tokens.resolve("secret")).authorizer.allows("key", "a", "read");
  };
  expect([await canReadWith("read"), await canReadWith("deny")]).toEqual([true, false]);
});

/** Starts a blocking query of 60 s for all keys, with a token that may read only the key `a`. */
async function watchKeys() {
  const server = await aclUnderTest();
  const { call, delegate, platform } = server;
  const Rules = 'key "a" { policy = "read" }';
  const Policy = await call("ACL.PolicySet", { Policy: { ...ZERO_POLICY, Name: "p", Rules } });
  const ACLToken = { ...ZERO_TOKEN, Policies: [Policy] };
  const { SecretID: Token } = await call("ACL.TokenSet", { ACLToken, Create: true });
  server.apply(kvs("set", "a"));

  const args = query({ Prefix: "", Seperator: "", Token, MaxQueryTimeMs: 60_000 });
  const MinQueryIndex = (await delegate.call("KVS.ListKeys", args)).meta.Index;
  const answers: (readonly string[] | null)[] = [];
  void delegate
    .call("KVS.ListKeys", { ...args, MinQueryIndex })
    .then(({ value }) => answers.push(value.Keys));
  await platform.clock.run(30_000);
  const allowAll = () =>
    call("ACL.PolicySet", { Policy: { ...Policy, Rules: 'key_prefix "" { policy = "read" }' } });
  const allowB = () =>
    call("ACL.PolicySet", { Policy: { ...Policy, Rules: `${Rules} key "b" { policy = "read" }` } });
  const allowNone = () => call("ACL.PolicySet", { Policy: { ...Policy, Rules: "" } });
  return { ...server, answers, allowAll, allowB, allowNone };
}

test("a blocking query returns for a key that has become readable while it waited", async () => {
  const { apply, platform, answers, allowB } = await watchKeys();
  await allowB();
  await platform.clock.run(1000);
  expect(answers).toEqual([]);

  apply(kvs("set", "b"));
  await platform.clock.run(100);
  expect(answers).toEqual([["a", "b"]]);
});

test("a blocking query returns when its keys have become hidden", async () => {
  const { platform, answers, allowNone } = await watchKeys();
  await allowNone();
  await platform.clock.run(100);
  expect(answers.map((keys) => keys ?? [])).toEqual([[]]);
});

test("a change of permissions does not extend the wait time of a blocking query", async () => {
  const { platform, answers, allowAll } = await watchKeys();
  await allowAll();
  await platform.clock.run(29_000);
  expect(answers).toEqual([]);
  await platform.clock.run(5000);
  expect(answers).toEqual([["a"]]);
});

test("a restore that changes the permissions of a token ends its blocking query", async () => {
  const { store, platform, answers, allowB } = await watchKeys();
  const tables = store.snapshot();
  await allowB();
  await platform.clock.run(1000);
  store.restore({ tables, lastIndex: store.lastIndex + 1 });
  await platform.clock.run(100);
  expect(answers).toEqual([["a"]]);
});
