/** A read with a small answer joins only the records of that answer, however many others exist. */
import { afterEach, describe, expect, test, vi } from "vitest";
import { MsgpackReader, MsgpackWriter } from "../../encoding/msgpack/index.ts";
import { PreparedQuery, ZERO_POLICY, ZERO_TOKEN, zeroValue } from "../../model/index.ts";
import { decodeCall, serverCodecOf } from "../../rpc/methods/server-codecs.ts";
import { aclUnderTest } from "../access/testkit.ts";
import { ReadView } from "../state/read-view.ts";
import { endpointsUnderTest, query, register } from "./testkit.ts";

afterEach(() => void vi.restoreAllMocks());

/** Only the node n0 has the tag "t0" and the rack "r0", and only n1 has a failing check. */
function catalogOf(size: number) {
  const endpoints = endpointsUnderTest();
  for (let at = 0; at < size; at += 1) {
    const service = { ID: "web", Service: "web", Tags: ["all", `t${at}`] };
    const Status = at === 1 ? "critical" : "passing";
    const checks = [{ CheckID: "c", Name: "c", ServiceID: "web", Status }];
    endpoints.apply(register(`n${at}`, { meta: { rack: `r${at}` }, service, checks }));
  }
  return endpoints.delegate;
}
const WEB = { ServiceName: "web", ServiceTags: [], NodeMetaFilters: {}, Status: "any" as const };

describe.each([10, 100])("of %i records", (size) => {
  test.each([
    [{ ServiceTags: ["unknown"] }, 0],
    [{ ServiceTags: ["T0"] }, 1],
    [{ ServiceTags: ["t0", "all"] }, 1],
    [{ NodeMetaFilters: { rack: "r0" } }, 1],
  ])("a health query with %j reads the checks of %i instances", async (args, count) => {
    const delegate = catalogOf(size);
    const checksOf = vi.spyOn(ReadView.prototype, "checksOf");
    const { value } = await delegate.call("Health.ServiceNodes", query({ ...WEB, ...args }));
    expect([value.Nodes.length, value.Excluded]).toEqual([count, []]);
    expect(checksOf).toHaveBeenCalledTimes(2 * count);

    const explained = query({ ...WEB, ...args, IsExplained: true as const });
    const { Excluded } = (await delegate.call("Health.ServiceNodes", explained)).value;
    expect(Excluded).toHaveLength(size - count);
  });

  test.each([{ Tags: ["t0"] }, { NodeMeta: { rack: "r0" } }])(
    "a prepared query with %j reads the checks of one instance",
    async (wanted) => {
      const delegate = catalogOf(size);
      const checksOf = vi.spyOn(ReadView.prototype, "checksOf");
      const zero = zeroValue(PreparedQuery);
      const Query = { ...zero, Service: { ...zero.Service, Service: "web", ...wanted } };
      const args = query({ Query, Limit: 0, Connect: false });
      const { value } = await delegate.call("PreparedQuery.ExecuteRemote", args);
      expect(value.Nodes).toMatchObject([{ Node: { Node: "n0" } }]);
      expect(checksOf).toHaveBeenCalledTimes(2);
    },
  );

  test("the overview and the services of a rack don't list all instances", async () => {
    const delegate = catalogOf(size);
    const all = vi.spyOn(ReadView.prototype, "services");
    const ofNode = vi.spyOn(ReadView.prototype, "servicesOfNode");
    const counts = { Total: size, Passing: size - 1, Warning: 0, Critical: 1 };
    expect((await delegate.call("Internal.CatalogOverview", query({}))).value).toEqual({
      Nodes: [{ ...counts, Name: "", Passing: size, Critical: 0 }],
      Services: [{ ...counts, Name: "web" }],
      Checks: [{ ...counts, Name: "c" }],
    });
    const rack = query({ NodeMetaFilters: { rack: "r0" } });
    const { Services } = (await delegate.call("Catalog.ListServices", rack)).value;
    expect(Services).toEqual({ web: ["all", "t0"] });
    expect([all.mock.calls.length, ofNode.mock.calls.length]).toEqual([0, 1]);
  });

  test("the tokens of a policy look up only their own links, until it is deleted", async () => {
    const acl = await aclUnderTest();
    const create = (Name: string) =>
      acl.call("ACL.PolicySet", { Policy: { ...ZERO_POLICY, Name } });
    const [rare, usual] = [await create("rare"), await create("usual")];
    for (let at = 0; at < size; at += 1) {
      const ACLToken = { ...ZERO_TOKEN, Policies: [at === 0 ? rare : usual] };
      await acl.call("ACL.TokenSet", { ACLToken, Create: true });
    }
    const filter = { IncludeLocal: true, IncludeGlobal: true, Role: "", AuthMethod: "" };
    const list = async () =>
      (await acl.call("ACL.TokenList", query({ ...filter, Policy: rare.ID }))).value.Tokens;

    const get = vi.spyOn(acl.store.tables.aclPolicies, "get");
    const all = vi.spyOn(acl.store.tables.aclTokens.rows, "values");
    expect(await list()).toMatchObject([{ Policies: [{ Name: "rare" }] }]);
    expect(all).not.toHaveBeenCalled();
    expect(get).not.toHaveBeenCalledWith(usual.ID);
    await acl.call("ACL.PolicyDelete", { PolicyID: rare.ID });
    expect(await list()).toEqual([]);
  });
});

test.each([
  ["Consul", {}, 0],
  ["Rollcall 3.0.0", { Status: "any" }, 2],
  ["this version", { Status: "any", IsBrief: true }, 0],
])("an agent of %s (%j) gets %i instances that lack its tag", async (_, fields, count) => {
  const codec = serverCodecOf("Health.ServiceNodes");
  const args = { Datacenter: "dc1", ServiceName: "web", TagFilter: true, ServiceTags: ["t0"] };
  const wire = codec.args.encode({ ...(codec.args.zero as object), ...args, ...fields });
  const server = { call: catalogOf(3).call, hooks: {} as never };
  const respond = decodeCall(codec, new MsgpackReader(wire));
  const writer = new MsgpackWriter();
  (await respond(server, new AbortController().signal))(writer);
  const reply = codec.reply.decode(writer.finish()) as { Excluded: readonly unknown[] | null };
  expect(reply.Excluded ?? []).toHaveLength(count);
});
