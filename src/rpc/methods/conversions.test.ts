/** Fields and traits of methods that the recorded calls have with only one value. */
import { describe, expect, test } from "vitest";
import { instanceOn, nodeNamesOf, WEB_QUERY } from "../feeds/testkit.ts";
import type { Instances } from "./health.ts";
import type { ArgsCodec, ReplyCodec } from "./method.ts";
import { OPERATOR_ALIASES } from "./operator.ts";
import {
  DEFAULT_QUERY,
  fromNear,
  NO_SOURCE,
  toNear,
  waitsForChange,
  WATCH_CHECK,
  type Answer,
} from "./query.ts";
import { consulNameOf, isRepeatable, METHODS, priorityOf, type MethodName } from "./table.ts";

test.each([
  ["n1", "dc1", { Near: "n1" }],
  ["n1", "dc2", {}],
  ["", "dc1", {}],
])("the source '%s' in dc1 sorts a query in %s by %j", (Near, Datacenter, expected) => {
  const Source = fromNear({ ...DEFAULT_QUERY, Near }, "dc1");
  expect(toNear({ Datacenter, Source })).toEqual(expected);
});

test.each<[fields: object | null, refusal: string]>([
  [{ SourceType: "external" }, 'unsupported SourceType: "external"'],
  [null, "Check must be specified"],
])("refuses the check of an intention with %j", (fields, refusal) => {
  const { args } = METHODS["Intention.Check"];
  const wire = args.toWire({ ...DEFAULT_QUERY, Source: "web", Destination: "db" }, "dc1") as {
    readonly Check: object;
  };
  expect(args.fromWire(wire)).toMatchObject({ Source: "web", Destination: "db" });
  expect(() => args.fromWire({ ...wire, Check: fields && { ...wire.Check, ...fields } })).toThrow(
    refusal,
  );
});

test("the state of autopilot names the role of each server", () => {
  const server = { Leader: false, Voter: true, Healthy: true, LastContactMs: 0, StableSinceMs: 0 };
  const states = [
    { ...server, ID: "a", Leader: true },
    { ...server, ID: "b" },
    { ...server, ID: "c", Voter: false },
  ];
  expect(
    OPERATOR_ALIASES["Operator.AutopilotState"]?.reply.toWire?.(states as never, {}),
  ).toMatchObject({
    Leader: "a",
    Voters: ["a", "b"],
    Servers: { a: { State: "leader" }, b: { State: "voter" }, c: { State: "non-voter" } },
  });
});

test.each<[MethodName, boolean]>([
  ["Session.Renew", true],
  ["Session.Apply", false],
  ["Catalog.Register", false],
  ["Catalog.Deregister", false],
  ["KVS.Apply", false],
  ["Txn.Apply", false],
  ["PreparedQuery.Apply", false],
])("%s is repeated after an unknown outcome: %s", (method, isRepeated) => {
  expect(isRepeatable(method)).toBe(isRepeated);
});

/** Returns the arguments that a server gets for those of a client, with changes on the wire. */
function received(method: MethodName, args: object, changed: object = {}): unknown {
  const codec: ArgsCodec<unknown> = METHODS[method].args;
  const wire = codec.toWire({ ...DEFAULT_QUERY, ...args }, "dc1") as object;
  return codec.fromWire(codec.codec.decode(codec.codec.encode({ ...wire, ...changed })));
}

/** Returns the reply that a client gets if a server sends only these fields. */
function replyWith(method: MethodName, fields: object, args: object = {}): unknown {
  const { codec, fromWire } = METHODS[method].reply as ReplyCodec<unknown>;
  return fromWire?.({ ...(codec.decode(Uint8Array.of(0x80)) as object), ...fields }, args);
}

test.each<[method: MethodName, args: object]>([
  ["Health.ServiceNodes", { Consistency: "consistent", Datacenter: "dc2", IsVisit: true }],
  ["Catalog.ServiceNodes", { IsRefresh: true }],
  ["Health.ServiceNodes", { PeerName: "other", Status: "passing", MergeCentralConfig: true }],
  ["Health.ServiceNodes", { NodeMetaFilters: { rack: "1" }, ServiceTags: ["v1"] }],
  ["Catalog.ServiceNodes", { ServiceAddress: "10.0.0.1", MergeCentralConfig: false }],
])("a server gets the arguments of %s with %j", (method, args) => {
  expect(received(method, { ...WEB_QUERY, ...args })).toMatchObject(args);
});

test("a query without options gets none on its way, and a single tag counts only with its flag", () => {
  const plain = { ...WEB_QUERY, Datacenter: "dc1", ServiceAddress: "", MergeCentralConfig: false };
  expect(received("Health.ServiceNodes", WEB_QUERY, { Status: "", ServiceTag: "v1" })).toEqual(
    plain,
  );
  expect(
    received("Health.ServiceNodes", WEB_QUERY, { TagFilter: true, ServiceTag: "v1" }),
  ).toMatchObject({ ServiceTags: ["v1"] });
});

test.each([
  ["", "n1"],
  ["dc1", "n1"],
  ["dc2", ""],
])(
  "a prepared query in dc1 from a node in %j sorts by the distance from %j",
  (Datacenter, Node) => {
    const args = {
      QueryIDOrName: "q",
      Limit: 0,
      Connect: false,
      Source: { Node: "n1", Ip: "" },
      Agent: { Node: "" },
    };
    const Source = { ...NO_SOURCE, Datacenter, Node: "n1" };
    expect(received("PreparedQuery.Execute", args, { Source })).toMatchObject({ Source: { Node } });
  },
);

test.each([
  [{ Ingress: true }, "Health.IngressNodes"],
  [{ Ingress: true, TagFilter: true }, "Health.ServiceNodes"],
  [{ Ingress: true, Connect: true }, "Health.ConnectNodes"],
])("a query for instances with %j goes to %s", (wire, method) => {
  expect(METHODS["Health.ServiceNodes"].targetFor?.(wire)).toBe(method);
});

test.each([
  [{ StatusKept: 0 }, { Status: "any" }, "passing warning critical", ""],
  [{ StatusKept: 0 }, { Status: "not-critical" }, "passing warning", "critical"],
  [{ StatusKept: 0 }, { Status: "passing" }, "passing", "warning critical"],
  [{ StatusKept: 0 }, { Status: "any", PeerName: "other" }, "", ""],
  [
    { StatusKept: 1, Excluded: [{ Node: "a", Reasons: [] }] },
    { Status: "passing", PeerName: "other" },
    "passing warning critical",
    "a",
  ],
])(
  "a client filters the instances in a reply with %j for %j",
  (fields, args, returned, excluded) => {
    const Nodes = ["passing", "warning", "critical"].map((status) =>
      instanceOn(status, { http: status }),
    );
    const { value } = replyWith(
      "Health.ServiceNodes",
      { Nodes, ...fields },
      args,
    ) as Answer<Instances>;
    expect(nodeNamesOf(value).join(" ")).toBe(returned);
    expect(value.Excluded.map(({ Node }) => Node).join(" ")).toBe(excluded);
  },
);

test("a reply keeps the note that ACLs have filtered it, and its imported records", () => {
  const ImportedNodes = [instanceOn("a")];
  expect(
    replyWith("Internal.ServiceDump", { ImportedNodes, ResultsFilteredByACLs: true }),
  ).toMatchObject({
    value: { ImportedNodes },
    meta: { IsFilteredByAcls: true },
  });
  expect(replyWith("Internal.ServiceDump", {})).not.toHaveProperty("value.ImportedNodes");
  expect(replyWith("Internal.NodeDump", { ImportedDump: [{}] })).toHaveProperty(
    "value.ImportedDump",
  );
  expect(replyWith("Internal.NodeDump", {})).not.toHaveProperty("value.ImportedDump");
});

test.each([
  [false, ["a", "b"]],
  [true, ["b"]],
])("a dump that selects a kind: %s has the instances on %j", (UseServiceKind, names) => {
  const Nodes = [instanceOn("a"), instanceOn("b", {}, { Kind: "mesh-gateway" })];
  const meta = { Index: 1, KnownLeader: true, LastContactMs: 0 };
  const wire = METHODS["Internal.ServiceDump"].reply.toWire?.(
    { value: { Nodes, ImportedNodes: Nodes }, meta },
    { UseServiceKind, ServiceKind: "mesh-gateway" },
  );
  const expected = names.map((Node) => ({ Node: { Node } }));
  expect(wire).toMatchObject({ Nodes: expected, ImportedNodes: expected });
});

test.each([
  ["list", true, "called"],
  ["use", false, "called"],
  ["use", true, "LocalOnly can only be used for List operations"],
  ["rotate", false, "unknown keyring operation"],
])("the keyring operation %s with LocalOnly = %s: %s", async (Operation, LocalOnly, outcome) => {
  const handle = async () =>
    METHODS["Internal.KeyringOperation"].handle(
      { keyring: () => "called" } as never,
      { Operation, LocalOnly } as never,
      AbortSignal.abort(),
      undefined,
    );
  expect(await handle().catch(String)).toContain(outcome);
});

test.each([
  ["", "Operator.RaftRemovePeerByAddress"],
  ["id", "Operator.RaftRemovePeerByID"],
])("removes the peer with the ID %j by %s", (ID, name) => {
  expect(consulNameOf("Operator.RaftRemovePeer", { ID } as never)).toBe(name);
});

test.each([
  [{}, "normal", false],
  [{ MinQueryIndex: 5 }, "watch", true],
  [WATCH_CHECK, "watch", false],
  [{ WaitMs: 1 }, "normal", true],
])("a call with %j has the priority %s, and waits for a change: %s", (args, priority, waits) => {
  expect([priorityOf("KVS.Get", args), waitsForChange(args)]).toEqual([priority, waits]);
});

describe("a method that Consul has only in gRPC", () => {
  /** Calls its fallback on a server in dc1, whose reply is empty and has this metadata. */
  async function callConsul(
    method: MethodName,
    args: object,
    metadata: Record<string, string> | Error = {},
  ) {
    const callGrpc = async () => {
      if (metadata instanceof Error) throw metadata;
      return { response: new Uint8Array(), metadata: new Map(Object.entries(metadata)) };
    };
    const other = () => expect.fail("no other method is needed");
    return METHODS[method].fallback?.(other, { ...DEFAULT_QUERY, ID: "", ...args } as never, {
      datacenter: "dc1",
      callGrpc,
    });
  }

  test.each(["Operator.RaftTransferLeader", "Peering.List"] as const)(
    "%s is refused for another datacenter",
    async (method) => {
      const unavailable = new Error("unavailable");
      for (const Datacenter of ["", "dc1"]) {
        await expect(callConsul(method, { Datacenter }, unavailable)).rejects.toBe(unavailable);
      }
      await expect(callConsul(method, { Datacenter: "dc2" })).rejects.toThrow(
        "Send it to an agent in dc2",
      );
    },
  );

  test.each([
    [
      "stale",
      { index: "7", knownleader: "true", lastcontact: "2s" },
      { Index: 7, KnownLeader: true, LastContactMs: 2000 },
    ],
    ["stale", {}, { Index: 1, KnownLeader: false, LastContactMs: 0 }],
    ["default", {}, { Index: 1, KnownLeader: true, LastContactMs: 0 }],
  ])("in the mode %s, the metadata %j means %j", async (Consistency, metadata, meta) => {
    expect(await callConsul("Peering.List", { Consistency }, metadata)).toHaveProperty(
      "meta",
      meta,
    );
  });
});

test.each([
  ["ACL.TokenSet", "ACLToken", { AccessorID: "id" }],
  ["ACL.RoleSet", "Role", { ID: "id" }],
] as const)("%s reports a server that has dropped the templated policies", (method, field, ids) => {
  const given = { [field]: { TemplatedPolicies: [{}] } };
  expect(() => replyWith(method, ids, given)).toThrow("stored id without them");
  expect(() => replyWith(method, { TemplatedPolicies: [{}] }, given)).not.toThrow();
});
