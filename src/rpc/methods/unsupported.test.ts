/** Methods of Consul that Rollcall derives from others, or does not have. */
import { expect, test } from "vitest";
import { MsgpackReader, MsgpackWriter } from "../../encoding/msgpack/index.ts";
import { encodeAny, decodeToJson } from "../testkit.ts";
import { decodeCall, serverCodecOf } from "./server-codecs.ts";
import type { RpcHandlers } from "./table.ts";

const META = { ConsistencyLevel: "", Index: 1, KnownLeader: true, LastContact: 0 };
const SERVER = {
  call: async (method: string) => ({
    value: method === "Catalog.ListServices" ? { Services: { consul: [] } } : { Queries: [] },
    meta: { Index: 1, KnownLeader: true, LastContactMs: 0 },
  }),
  hooks: {},
} as unknown as RpcHandlers;

async function replyTo(name: string, args: object): Promise<Uint8Array> {
  const decoded = decodeCall(
    serverCodecOf(name),
    new MsgpackReader(encodeAny({ Datacenter: "dc1", ...args })),
  );
  const write = await decoded(SERVER, new AbortController().signal);
  const writer = new MsgpackWriter();
  write(writer);
  return writer.finish();
}

test.each([["Catalog.ServiceList", {}, { ...META, Services: [{ Name: "consul" }] }]])(
  "replies to %s of %o",
  async (name, args, expected) => {
    expect(decodeToJson(await replyTo(name, args))).toEqual(expected);
  },
);

test.each([
  ["KVS.Bar", "rpc: can't find method KVS.Bar"],
  // The API of legacy tokens is gone, as in Consul.
  ["ACL.Apply", "rpc: can't find method ACL.Apply"],
  ["Foo.Bar", "rpc: can't find service Foo.Bar"],
  ["KVS.Get.x", "rpc: can't find service KVS.Get.x"],
  ["Catalog.ConnectNodes", "rpc: can't find method Catalog.ConnectNodes"],
  // Only client agents without a certificate can call it, on connections of their own.
  ["AutoEncrypt.Sign", "rpc: can't find service AutoEncrypt.Sign"],
  ["Foo", "rpc: service/method request ill-formed: Foo"],
  ["", "rpc: service/method request ill-formed: "],
  ["__proto__.x", "rpc: can't find service __proto__.x"],
])("rejects the unknown method %o", (name, why) => {
  expect(() => serverCodecOf(name)).toThrow(why);
});

test("refuses a view of Consul's UI", async () => {
  await expect(replyTo("Internal.ServiceTopology", {})).rejects.toThrow(
    "use the UI of a Rollcall agent",
  );
});

test("a client agent without a certificate can request one, and nothing else", () => {
  expect(() => serverCodecOf("AutoEncrypt.Sign", "new-client")).not.toThrow();
  expect(() => serverCodecOf("KVS.Get", "new-client")).toThrow("rpc: can't find service KVS.Get");
});
