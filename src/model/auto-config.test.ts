// The bytes of Consul 1.16.4, and the file that a Consul client agent has stored.
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { MsgpackReader } from "../encoding/msgpack/index.ts";
import { recordedCalls } from "../rpc/testkit.ts";
import { AutoConfigRequest, AutoConfigResponse } from "./auto-config.ts";

const read = (path: string): Buffer => readFileSync(new URL(path, import.meta.url));
const call = recordedCalls((file) => read(`../rpc/testdata/${file}`)).find(
  ({ name }) => name === "AutoConfig-InitialConfiguration",
);
/** The bodies are protobuf messages in one msgpack value. */
const messageIn = (body: Uint8Array | undefined): Uint8Array =>
  new MsgpackReader(body ?? new Uint8Array()).raw();
const request = messageIn(call?.request.body);
const response = messageIn(call?.response.body);

test("encodes the request of a client as Consul does", () => {
  const decoded = AutoConfigRequest.decode(request);
  expect(decoded).toMatchObject({ Datacenter: "dc1", Node: "newnode", Segment: "" });
  expect(decoded.CSR).toContain("BEGIN CERTIFICATE REQUEST");
  expect(Buffer.from(AutoConfigRequest.encode(decoded))).toEqual(Buffer.from(request));
});

test("decodes the response of a server, and encodes it with the same content", () => {
  const decoded = AutoConfigResponse.decode(response);
  expect(decoded.Config).toMatchObject({
    NodeName: "newnode",
    ACL: { DefaultPolicy: "deny", Tokens: { Agent: "c7792da7-4f23-5510-a284-67e688b8a8ca" } },
    Gossip: {
      Encryption: { Key: "MDEyMzQ1Njc4OWFiY2RlZg==", VerifyIncoming: true },
      RetryJoinLAN: ["127.0.77.104:8301"],
    },
    TLS: { VerifyOutgoing: true, VerifyServerHostname: false, MinVersion: "tls12" },
  });
  expect(decoded.CARoots).toMatchObject({
    Roots: [{ SerialNumber: 12, NotBefore: 1799404151, Active: true, PrivateKeyBits: 256 }],
    QueryMeta: { Index: 14 },
  });
  expect(decoded.Certificate).toMatchObject({ Agent: "newnode", ValidAfter: 1799404094 });
  expect(decoded.ExtraCACertificates).toHaveLength(1);
  expect(AutoConfigResponse.decode(AutoConfigResponse.encode(decoded))).toEqual(decoded);
});

test("reads the file of Consul, and writes the same values", () => {
  const stored = JSON.parse(read("testdata/auto-config.json").toString()) as object;
  const decoded = AutoConfigResponse.fromJson(stored);
  expect(decoded.Certificate?.ValidBefore).toBe(1798145053);
  expect(stored).toMatchObject(AutoConfigResponse.toJson(decoded));
});

test.each([
  ["the end is missing", "0a0364"],
  ["the length is too large", "0affffffffffffffff7f"],
  ["a number in place of a text", "0801"],
  ["an endless number", "08ffffffffffffffffffffff01"],
  ["an unknown wire type", "0b"],
])("rejects a message: %s", (_, hex) => {
  expect(() => AutoConfigRequest.decode(Buffer.from(hex, "hex"))).toThrow(/^protobuf: /);
});

test("keeps unknown fields of all types", () => {
  const unknown = ["7801", "790102030405060708", "7a0161", "7d01020304"].join("");
  const bytes = Buffer.from(`${unknown}12026e31${unknown}`, "hex");
  const decoded = AutoConfigRequest.decode(bytes);
  expect(decoded).toMatchObject({ ...AutoConfigRequest.zero, Node: "n1" });
  const encoded = Buffer.from(AutoConfigRequest.encode(decoded)).toString("hex");
  expect(encoded).toBe(`12026e31${unknown}${unknown}`);
});
