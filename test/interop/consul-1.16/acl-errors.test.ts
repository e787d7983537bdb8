/**
 * Sends invalid requests to the ACL endpoints, and compares the errors with those of Consul 1.16.4.
 * It also checks the responses against `/v1/openapi.json`.
 *
 * @module-tag ci
 */
import { readFileSync } from "node:fs";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { startAclServer } from "./acl-server.ts";
import { OpenApiConformance } from "./api-comparison/openapi-conformance.ts";
import { testConfig } from "../../../src/config/testkit.ts";
import { ACL_CONFIG, MANAGEMENT_SECRET } from "../../../src/server/access/testkit.ts";
import type { TestServer, WireRequest, WireResponse } from "../../../src/http/testkit.ts";

interface Step {
  readonly method: string;
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string | undefined;
  /** The names for fields of the response, each with a JSON pointer. */
  readonly capture?: Readonly<Record<string, string>>;
}

const AUTHORIZED = { "X-Consul-Token": MANAGEMENT_SECRET };

/** Sends requests in which `{{name}}` stands for a value from an earlier response. */
class AclClient {
  readonly server: TestServer;
  readonly exchanges: Array<readonly [method: string, path: string, WireResponse]> = [];
  readonly #variables: Map<string, string>;

  constructor(server: TestServer, variables: Readonly<Record<string, string>> = {}) {
    this.server = server;
    this.#variables = new Map(Object.entries(variables));
  }

  fill(text: string): string {
    return text.replace(/\{\{(\w+)\}\}/g, (all, name: string) => this.#variables.get(name) ?? all);
  }

  async send({ method, path, headers = {}, body, capture = {} }: Step): Promise<WireResponse> {
    const request: WireRequest = {
      method,
      path: this.fill(path),
      headers: Object.fromEntries(
        Object.entries(headers).map(([name, value]) => [name, this.fill(value)]),
      ),
      ...(body === undefined ? {} : { body: this.fill(body) }),
    };
    const response = await this.server.send(request);
    this.exchanges.push([method, request.path, response]);
    for (const [name, pointer] of Object.entries(capture)) {
      const record = JSON.parse(response.body) as Readonly<Record<string, string>>;
      this.#variables.set(name, record[pointer.slice(1)] ?? "");
    }
    return response;
  }
}

/** The text is empty for a request that Consul accepts. It omits the details of Go's parsers. */
const ERRORS = JSON.parse(
  readFileSync(new URL("../testdata/acl-errors-1.16.json", import.meta.url), "utf8"),
) as {
  readonly setup: ReadonlyArray<[string, string, string, Readonly<Record<string, string>>]>;
  /** A public key, as it is in JSON. */
  readonly key: string;
  readonly cases: ReadonlyArray<[string, string, string, status: number, body: string]>;
};

describe("responds to invalid requests like Consul 1.16", () => {
  let client: AclClient;
  beforeAll(async () => {
    client = new AclClient(await startAclServer(ACL_CONFIG), { key: ERRORS.key });
    for (const [method, path, body, captured] of ERRORS.setup) {
      const capture = Object.fromEntries(
        Object.entries(captured).map(([name, field]) => [name, `/${field}`]),
      );
      expect(await client.send({ method, path, headers: AUTHORIZED, body, capture })).toMatchObject(
        {
          status: 200,
        },
      );
    }
  });
  afterAll(() => client.server[Symbol.asyncDispose]());

  test.each(ERRORS.cases)("%s %s %s", async (method, path, body, status, text) => {
    const request = { method, path, headers: AUTHORIZED, ...(body === "" ? {} : { body }) };
    const response = await client.send(request);
    expect({
      status: response.status,
      body: status === 200 && text === "" ? "" : response.body,
    }).toEqual({
      status,
      body: client.fill(text),
    });
  });

  test("/v1/openapi.json declares all responses", async () => {
    for (const [method, path, body] of EXTRA_REQUESTS) {
      const response = await client.send({ method, path, headers: AUTHORIZED, body });
      expect([method, path, response]).toMatchObject([method, path, { status: 200 }]);
    }
    const { body } = await client.server.send({ path: "/v1/openapi.json" });
    const openApi = new OpenApiConformance(JSON.parse(body));
    const violations = client.exchanges.flatMap(([method, path, response]) =>
      openApi.findViolations(method, path, response).map((text) => `${method} ${path}: ${text}`),
    );
    expect(violations).toEqual([]);
    const unchecked = openApi.jsonOperations.filter(
      (operation) => operation.includes("/acl/") && !openApi.checked.has(`${operation} 200`),
    );
    expect(unchecked).toEqual(UNCHECKED);
  });
});

/** Requests to the operations that the invalid requests do not call successfully. */
const EXTRA_REQUESTS: ReadonlyArray<readonly [method: string, path: string, body?: string]> = [
  ["GET", "/v1/acl/templated-policies"],
  ["GET", "/v1/acl/templated-policy/name/builtin/node"],
  ["POST", "/v1/acl/templated-policy/preview/builtin/service", '{"Name":"web"}'],
  ["GET", "/v1/acl/explain?resource=key&name=a&access=read"],
  ["GET", "/v1/acl/explain/tokens?resource=key&name=a&access=read"],
  ["PUT", "/v1/acl/record/{{t1}}"],
  ["PUT", "/v1/acl/restore", '{"Policy":{"ID":"{{p1}}","Name":"p1"},"DryRun":true}'],
  ["GET", "/v1/acl/policy/name/p1"],
  ["GET", "/v1/acl/replication"],
  ["GET", "/v1/acl/tokens"],
  ["GET", "/v1/acl/token/self"],
  ["GET", "/v1/acl/token/{{t1}}"],
  ["PUT", "/v1/acl/token/{{t1}}", '{"Policies":[{"Name":"p1"}]}'],
  ["GET", "/v1/acl/policies"],
  ["GET", "/v1/acl/policy/{{p1}}"],
  ["PUT", "/v1/acl/policy/{{p1}}", '{"Name":"p2","Datacenters":["dc1"]}'],
  ["GET", "/v1/acl/roles"],
  ["GET", "/v1/acl/role/{{r1}}"],
  ["GET", "/v1/acl/role/name/r1"],
  ["PUT", "/v1/acl/role/{{r1}}", '{"Name":"r2","Policies":[{"ID":"{{p1}}"}]}'],
  ["GET", "/v1/acl/auth-methods"],
  ["GET", "/v1/acl/oidc/methods"],
  ["GET", "/v1/acl/auth-method/m"],
  ["PUT", "/v1/acl/auth-method/m", '{"Type":"jwt","Config":{"JWTValidationPubKeys":["{{key}}"]}}'],
  ["GET", "/v1/acl/binding-rules"],
  ["GET", "/v1/acl/binding-rule/{{b1}}"],
  ["PUT", "/v1/acl/binding-rule/{{b1}}", '{"BindType":"service","BindName":"q"}'],
  ["POST", "/v1/internal/acl/authorize", '[{"Resource":"acl","Access":"read"}]'],
  ["DELETE", "/v1/acl/binding-rule/{{b1}}"],
  ["DELETE", "/v1/acl/auth-method/m"],
  ["DELETE", "/v1/acl/role/{{r1}}"],
  ["DELETE", "/v1/acl/policy/{{p1}}"],
  ["DELETE", "/v1/acl/token/{{t1}}"],
];
/**
 * Operations that need a new cluster or a login. api-comparison/single-requests.test.ts and the
 * tests of logins call them.
 */
const UNCHECKED = [
  "PUT /v1/acl/bootstrap",
  "POST /v1/acl/login",
  "POST /v1/acl/oidc/auth-url",
  "POST /v1/acl/oidc/callback",
  "POST /v1/acl/logout",
];

test("refuses every request while ACLs are disabled", async () => {
  await using server = await startAclServer(testConfig.acl);
  for (const [method, path] of [
    ["PUT", "/v1/acl/bootstrap"],
    ["GET", "/v1/acl/tokens"],
    ["POST", "/v1/acl/login"],
    ["POST", "/v1/internal/acl/authorize"],
  ] as const) {
    expect(await server.send({ method, path })).toMatchObject({
      status: 401,
      body: "ACL support disabled",
    });
  }
});
