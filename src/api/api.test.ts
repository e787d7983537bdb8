import { expect, expectTypeOf, test } from "vitest";
import { unexpectedStatus } from "./api-error.ts";
import { Api, requestOf } from "./api.ts";

const responding = (body: string, status = 200, headers: Record<string, string> = {}): Api =>
  new Api(async () => ({ status, body, headers: new Map(Object.entries(headers)) }));

test("fills in the path, and sends only the parameters that are set", () => {
  const query = { index: 2n ** 63n, separator: "", stale: true, consistent: false, dc: undefined };

  expect(requestOf("GET /v1/kv/:key?keys", { path: "a/$& b", query })).toEqual({
    method: "GET",
    path: "/v1/kv/a/$& b",
    query: [
      ["keys", ""],
      ["index", "9223372036854775808"],
      ["separator", ""],
      ["stale", ""],
    ],
  });
});

test("the compiler rejects a request that differs from its route", () => {
  // @ts-expect-error The route does not exist.
  expectTypeOf(() => requestOf("POST /v1/agent/self")).toBeFunction();
  // @ts-expect-error The path needs a key.
  expectTypeOf(() => requestOf("GET /v1/kv/:key")).toBeFunction();
  // @ts-expect-error The route has no such parameter.
  expectTypeOf(() => requestOf("GET /v1/agent/members", { query: { cas: 1 } })).toBeFunction();
  // @ts-expect-error The parameter is a number.
  expectTypeOf(() => requestOf("PUT /v1/config", { query: { cas: "x" } })).toBeFunction();
  // @ts-expect-error The route takes no body.
  expectTypeOf(() => requestOf("PUT /v1/agent/leave", { body: "" })).toBeFunction();
});

test("decodes a response with the schema of its route", async () => {
  const api = responding('[{"Key":"a","Flags":18446744073709551615,"Value":"aGk=","Later":1}]');

  const response = await api.request("GET /v1/kv/:key", { path: "a" });

  const [entry] = response.value() ?? [];
  expect(entry).toMatchObject({ Key: "a", Flags: 2n ** 64n - 1n, Session: "" });
  expect(Buffer.from(entry?.Value ?? []).toString()).toBe("hi");
  expect(response.json()).toMatchObject([{ Value: "aGk=", Later: 1 }]);
});

test("rejects a body that does not match the route", async () => {
  const response = await responding('{"Name":"a"}').request("GET /v1/agent/members");

  expect(() => response.value()).toThrow("json: cannot unmarshal object");
  expect(() => response.json()).toThrow("json: cannot unmarshal object");
});

test("tells whether ACLs have filtered a result", async () => {
  const isPartial = async (headers: Record<string, string>) =>
    (await responding("", 404, headers).request("GET /v1/kv/:key", { path: "" })).isPartial;

  expect(await isPartial({ "x-consul-results-filtered-by-acls": "true" })).toBe(true);
  expect(await isPartial({})).toBe(false);
});

test.each([
  [403, "Permission denied", "refused"],
  [413, "Request body too large", "refused"],
  [500, "No cluster leader", "refused"],
  [500, "rpc error making call: EOF", "unknown"],
  [500, "leadership lost while committing log", "unknown"],
  [504, "Gateway Timeout", "unknown"],
])("a write that gets %i (%s) counts as %s", (status, body, outcome) => {
  expect(unexpectedStatus(status, body).outcome).toBe(outcome);
});
