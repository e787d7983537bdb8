import { expect, test } from "vitest";
import {
  any,
  codecOf,
  MsgpackReader,
  MsgpackWriter,
  type AnyValue,
} from "../../encoding/msgpack/index.ts";
import { decodeCall, serverCodecOf } from "./server-codecs.ts";
import { METHODS, type RpcHandlers } from "./table.ts";

const REQUEST_ELEMENTS = 262_144;

function encode(...values: readonly AnyValue[]): Uint8Array {
  const into = new MsgpackWriter();
  for (const value of values) codecOf(any).write(into, value);
  return into.finish();
}
/** The handlers have no methods, so a call that reaches them fails with another error. */
const call = async (method: string, args: AnyValue): Promise<unknown> =>
  decodeCall(serverCodecOf(method), new MsgpackReader(encode(args), 0, REQUEST_ELEMENTS))(
    {} as RpcHandlers,
    new AbortController().signal,
  );
const configEntry = (Entry: AnyValue): Uint8Array => encode("service-router", { Entry });

test("refuses long names before any handler uses them", async () => {
  const long = "x".repeat(17_000);
  await expect(call("Catalog.Register", { Service: { Tags: [long] } })).rejects.toThrow(
    "Service.Tags has a string with more than 8000 characters",
  );
  await expect(
    call("ConfigEntry.Apply", configEntry({ Kind: "service-router", Name: long })),
  ).rejects.toThrow("Entry.Name has a string");
});

test("counts the elements of a config entry, which is encoded as bytes", async () => {
  const Methods = Array.from({ length: REQUEST_ELEMENTS }, () => "");
  const entry = { Kind: "service-router", Routes: [{ Match: { HTTP: { Methods } } }] };
  await expect(call("ConfigEntry.Apply", configEntry(entry))).rejects.toThrow("too many elements");
});

test("counts the elements of proxy-defaults, which are encoded as bytes twice", async () => {
  const a = Array.from({ length: REQUEST_ELEMENTS }, () => ({}));
  const Entry = encode({ Kind: "proxy-defaults", Config: { a } });
  await expect(call("ConfigEntry.Apply", encode("proxy-defaults", { Entry }))).rejects.toThrow(
    "too many elements",
  );
});

test("counts a nil like the record that it stands for", async () => {
  const Checks = Array.from({ length: 100_000 }, () => null);
  await expect(call("Catalog.Register", { Checks })).rejects.toThrow("too many elements");
});

test("refuses large maps and lists before any handler uses them", async () => {
  const keys = Array.from({ length: 32_769 }, (_, at) => `key${at}`);
  const NodeMeta = Object.fromEntries(keys.slice(0, 2049).map((key) => [key, ""]));
  await expect(call("Catalog.Register", { NodeMeta })).rejects.toThrow(
    "NodeMeta has more than 2048 keys",
  );
  const router = configEntry({ Kind: "service-router", Routes: keys.map(() => ({})) });
  await expect(call("ConfigEntry.Apply", router)).rejects.toThrow(
    "Routes has more than 32768 elements",
  );
});

test("refuses a query of megabytes before it becomes a cache key", async () => {
  await expect(call("KVS.List", { Key: "\0".repeat(2_000_000) })).rejects.toThrow(
    "(limit: query_size)",
  );
});

test.each(["KVS.Apply", "Txn.Read"])(
  "refuses a request far above the size of a command: %s",
  async (method) => {
    await expect(call(method, { Token: "x".repeat(17_000_000) })).rejects.toThrow(
      "(limit: request_size)",
    );
  },
);

const NODE = { Node: "n", Address: "10.0.0.1" };

test.each<[string, AnyValue, string]>([
  ["Catalog.Register", { ...NODE, PeerName: "eu" }, "PeerName"],
  ["Catalog.Register", { ...NODE, Service: { PeerName: "eu" } }, "PeerName"],
  ["Catalog.Register", { ...NODE, Checks: [{ PeerName: "eu" }] }, "PeerName"],
  ["Catalog.Deregister", { Node: "n", PeerName: "eu" }, "PeerName"],
  ["Internal.NodeDump", { PeerName: "eu" }, "PeerName"],
  ["KVS.Get", { Key: "a", Partition: "eu" }, "Partition"],
  ["KVS.Get", { Key: "a", Namespace: "team" }, "Namespace"],
  ["Txn.Apply", { Ops: [{ Node: { Node: { PeerName: "eu" } } }] }, "PeerName"],
  ["Txn.Read", { Ops: [{ Service: { Service: { PeerName: "eu" } } }] }, "PeerName"],
  ["Intention.Check", { Check: { SourcePartition: "eu" } }, "SourcePartition"],
  ["Intention.Check", { Check: { SourceNS: "team" } }, "SourceNS"],
  ["Intention.Match", { Match: { Entries: [{ Name: "a", Namespace: "team" }] } }, "Namespace"],
  ["Intention.Get", { Exact: { SourceSamenessGroup: "g" } }, "SourceSamenessGroup"],
])("%s refuses a request that is not for local records: %#", async (method, args, field) => {
  await expect(call(method, args)).rejects.toThrow(new RegExp(`^Invalid ${field}\\b`));
});

test.each<[AnyValue, string]>([
  [{ Intention: { SourcePeer: "eu" } }, "SourcePeer field is not supported on this endpoint"],
  [{ Mutation: { ID: "a" } }, "Mutation field is internal only"],
])("Intention.Apply refuses %o", async (args, error) => {
  await expect(call("Intention.Apply", args)).rejects.toThrow(error);
});

test("accepts empty and default scopes, and metadata with the names of such fields", async () => {
  const args = { ...NODE, PeerName: "", Partition: "default", JWT: null, NodeMeta: { Peer: "eu" } };
  await expect(call("Catalog.Register", args)).rejects.toThrow("server.call is not a function");
});

test.each<[keyof typeof METHODS, AnyValue]>([
  ["Catalog.ListNodes", { Nodes: [NODE] }],
  ["Catalog.ServiceNodes", { ServiceNodes: [NODE] }],
  ["Catalog.NodeServices", { NodeServices: { Node: NODE } }],
  ["Catalog.NodeServiceList", { NodeServices: { Node: NODE } }],
  ["Health.NodeChecks", { HealthChecks: [{ Output: NODE.Address }] }],
  ["Internal.NodeInfo", { Dump: [NODE] }],
  ["Internal.ServiceDump", { Nodes: [{ Node: NODE }] }],
])(
  "%s drops the local records with which a server of Consul 1.8 replies for a peer",
  (method, local) => {
    const { reply } = METHODS[method];
    const replyTo = (args: object): string =>
      JSON.stringify(reply.fromWire?.(reply.codec.decode(encode(local)), args as never));
    expect(replyTo({})).toContain(NODE.Address);
    expect(replyTo({ PeerName: "eu" })).not.toContain(NODE.Address);
  },
);

test("a server that does not know peers returns no instances for one", () => {
  const { reply } = METHODS["Health.ServiceNodes"];
  const Nodes = ["", "eu"].map((PeerName) => ({ Service: { PeerName } }));
  const wire = reply.codec.decode(encode({ Nodes }));
  const found = reply.fromWire?.(wire, { PeerName: "eu", Status: "any" } as never);
  expect(found?.value.Nodes).toMatchObject([{ Service: { PeerName: "eu" } }]);
});
