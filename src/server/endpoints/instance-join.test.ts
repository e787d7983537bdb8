/** @module-tag ci */
import { expect, test } from "vitest";
import {
  CheckServiceNode,
  jsonEncoder,
  list,
  ZERO_CHECK,
  ZERO_QUERY,
  type NodeService,
} from "../../model/index.ts";
import { DEFAULT_QUERY, type Delegate } from "../../rpc/index.ts";
import { endpointsUnderTest, query, register, registration } from "./testkit.ts";

/** Registers a node with checks, and instances of the service `many` with a check each. */
function setUp(checkCount: number, instanceCount: number, service: Partial<NodeService> = {}) {
  const { apply, delegate } = endpointsUnderTest();
  const check = (CheckID: string, ServiceID = "") => ({
    ...ZERO_CHECK,
    Node: "n1",
    CheckID,
    Name: "c",
    Status: "passing",
    ServiceID,
  });
  const checks = Array.from({ length: checkCount }, (_, i) => check(`c${i}`));
  // Metadata is in the results that have no checks.
  const meta = { text: "x".repeat(checkCount * 100) };
  apply(register("n1", { meta, checks }));
  for (let i = 0; i < instanceCount; i++) {
    const ID = `s${i}`;
    const body = registration("n1", {
      meta,
      service: { ID, Service: "many", ...service },
      checks: [check(ID, ID)],
    });
    apply({ type: "Register", body });
  }
  const Service = { ...ZERO_QUERY.Service, Service: "many" };
  apply({
    type: "PreparedQuery",
    body: {
      Datacenter: "dc1",
      Op: "create",
      Query: { ...ZERO_QUERY, ID: "00000000-0000-0000-0000-000000000001", Name: "q", Service },
    },
  });
  return delegate;
}

const INSTANCES = {
  ServiceName: "many",
  ServiceTags: [],
  NodeMetaFilters: {},
  Status: "any",
} as const;
const READS: Readonly<Record<string, (delegate: Delegate) => Promise<unknown>>> = {
  "Health.ServiceNodes": (to) => to.call("Health.ServiceNodes", query(INSTANCES)),
  "Health.ConnectNodes": (to) => to.call("Health.ConnectNodes", query(INSTANCES)),
  "Catalog.ServiceNodes": (to) => to.call("Catalog.ServiceNodes", query(INSTANCES)),
  "Catalog.ConnectNodes": (to) => to.call("Catalog.ConnectNodes", query(INSTANCES)),
  "Internal.ServiceDump": (to) => to.call("Internal.ServiceDump", DEFAULT_QUERY),
  "PreparedQuery.Execute": (to) =>
    to.call("PreparedQuery.Execute", {
      ...DEFAULT_QUERY,
      QueryIDOrName: "q",
      Limit: 0,
      Connect: false,
      Source: { Node: "", Ip: "" },
      Agent: { Node: "" },
    }),
};
const native = { Connect: { Native: true, SidecarService: null, PeerMeta: null } } as never;

test("refuses a result that would repeat thousands of checks for thousands of instances", async () => {
  const delegate = setUp(1500, 1500, native);
  for (const [method, read] of Object.entries(READS)) {
    if (method.startsWith("Catalog.")) continue;
    await expect(read(delegate), method).rejects.toThrow("(limit: reply_size)");
  }
});

test("repeats thousands of checks and large metadata of a node for each instance", async () => {
  const delegate = setUp(5000, 50);
  const { value } = await delegate.call("Health.ServiceNodes", query(INSTANCES));
  const sizes = value.Nodes.map(
    ({ Node, Checks }) => `${Node.Meta?.["text"]?.length} ${Checks?.length}`,
  );
  expect(sizes).toEqual(Array.from({ length: 50 }, () => "500000 5001"));
});

test("returns thousands of instances on a node with some checks", async () => {
  const delegate = setUp(5, 3000, native);
  for (const [method, read] of Object.entries(READS)) {
    await expect(read(delegate), method).resolves.toBeDefined();
  }
  const { value } = await delegate.call("Health.ServiceNodes", query(INSTANCES));
  const encode = jsonEncoder(list(CheckServiceNode));
  const sent = JSON.parse(encode(value.Nodes)) as typeof value.Nodes;
  expect(sent).toHaveLength(3000);
  for (const { Service, Checks } of sent) {
    const ids = Checks?.map(({ CheckID }) => CheckID);
    expect(ids).toEqual(["c0", "c1", "c2", "c3", "c4", Service.ID]);
  }
});
