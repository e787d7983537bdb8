/**
 * Sends the same logins to a Consul server and to a Rollcall server, which use the same identity
 * providers: key sets, an OpenID Connect issuer, and a stand-in for the Kubernetes API. Both must
 * respond as in the recording of Consul.
 *
 * @module-tag ci
 */
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer, type RequestListener, type Server } from "node:http";
import { createServer as createTlsServer } from "node:https";
import type { AddressInfo } from "node:net";
import { beforeAll, describe, expect, test } from "vitest";
import { pemOf, publicJwk, signJwt, type JwtOptions } from "../../../src/server/login/testkit.ts";
import {
  nextAddress,
  startDevAgent,
  tagsOf,
  type AgentProcess,
  type HttpResponse,
  type Implementation,
} from "../harness/index.ts";
import { RECORDED_PROGRAMS, RecordedResults } from "../harness/recorded-results.ts";
import { MANAGEMENT, sendWithToken, waitForAcls } from "./send-with-token.ts";

const PROVIDER = nextAddress();
const ISSUER = `http://${PROVIDER}:8080`;

const certificate = (name: string): string =>
  readFileSync(new URL(`../../../src/platform/node/testdata/${name}`, import.meta.url), "utf8");
const listening: Server[] = [];
const documents: Record<string, unknown> = {
  "/jwks": {
    keys: [publicJwk("rsa", { kid: "one" }), publicJwk("ec", { kid: "two" })],
  },
  "/.well-known/openid-configuration": { issuer: ISSUER, jwks_uri: `${ISSUER}/jwks` },
};
/** The URL of the stand-in for the Kubernetes API. */
let kubernetes: string;
const recorded = new RecordedResults("logins-1.16.json");

beforeAll(async () => {
  const respond: RequestListener = ({ url = "" }, response) => {
    const document = documents[url];
    response.writeHead(document === undefined ? 404 : 200, { "content-type": "application/json" });
    response.end(JSON.stringify(document ?? {}));
  };
  const tls = { key: certificate("server.key"), cert: certificate("server.pem") };
  // The certificate is valid only for this address.
  const api = createTlsServer(tls, respond).listen(0, "127.0.0.1");
  listening.push(createServer(respond).listen(8080, PROVIDER), api);
  await Promise.all(listening.map((server) => once(server, "listening")));
  kubernetes = `https://127.0.0.1:${(api.address() as AddressInfo).port}`;
  return () => {
    for (const provider of listening) provider.close();
  };
});

interface Rule {
  readonly type?: "service" | "node" | "role";
  readonly name?: string;
  readonly selector?: string;
}

/** Stands for the time at which `signNow` signs a token, in seconds. */
const NOW = 1_000_000_000;

/** Signs a token, after moving the times around `NOW` to the present. */
function signNow(claims: object, options?: JwtOptions): string {
  const shiftS = Math.floor(Date.now() / 1000) - NOW;
  const shifted = Object.entries(claims).map(([name, value]: [string, unknown]) => {
    const isTime = typeof value === "number" && Math.abs(value - NOW) < 86_400;
    return [name, isTime ? value + shiftS : value] as const;
  });
  return signJwt(Object.fromEntries(shifted), options);
}

const TIMES = { exp: NOW + 600, iat: NOW };
const MAPPINGS = {
  ClaimMappings: { sub: "name", num: "num", "/a/b": "deep", "/l/0": "first", "/x~1y": "escaped" },
  ListClaimMappings: { groups: "groups" },
};
const STATIC = { JWTValidationPubKeys: [pemOf("rsa"), pemOf("ec")], ...MAPPINGS };
const KEY_SET = { JWKSURL: `${ISSUER}/jwks`, ...MAPPINGS };
const DISCOVERY = { OIDCDiscoveryURL: ISSUER, ...MAPPINGS };

/** Returns the parts of the response that do not differ between two runs of a test. */
function comparable({ status, body }: HttpResponse, method: string) {
  if (status !== 200) return `${status} ${body.replaceAll(PROVIDER, "PROVIDER")}`;
  const token = JSON.parse(body) as Partial<Record<string, string>> & {
    readonly ServiceIdentities?: readonly { readonly ServiceName: string }[];
    readonly Roles?: readonly { readonly Name: string }[];
  };
  const { Description, ServiceIdentities, NodeIdentities, Roles, Local, AuthMethod } = token;
  const { CreateTime = "", ExpirationTime } = token;
  return {
    fields: Object.keys(token),
    Description,
    // Consul returns them in a random order.
    ServiceIdentities: ServiceIdentities?.toSorted((a, b) =>
      a.ServiceName.localeCompare(b.ServiceName),
    ),
    NodeIdentities,
    Local,
    hasMethod: AuthMethod === method,
    Roles: Roles?.map(({ Name }) => Name),
    lifetimeMs: ExpirationTime && Date.parse(ExpirationTime) - Date.parse(CreateTime),
  };
}

type TokenCase = readonly [title: string, claims: object, options: JwtOptions];

const TOKENS: ReadonlyArray<TokenCase> = [
  ["valid", TIMES, {}],
  ["signed with another key", TIMES, { key: "otherRsa" }],
  ["RS512", TIMES, { alg: "RS512" }],
  ["PS256", TIMES, { alg: "PS256" }],
  ["ES256", TIMES, { alg: "ES256", key: "ec" }],
  ["ES512 with a key for ES256", TIMES, { alg: "ES512", key: "ec" }],
  ["none", TIMES, { alg: "none" }],
  ["a public key as shared secret", TIMES, { alg: "HS256" }],
  ["an unknown key ID", TIMES, { header: { kid: "zz" } }],
  ["a critical extension", TIMES, { header: { crit: ["x"], x: 1 } }],
  ["an unencoded payload", TIMES, { header: { b64: false } }],
  ["no times", {}, {}],
  ["expired within the leeway", { exp: NOW - 30, iat: NOW - 500 }, {}],
  ["expired", { exp: NOW - 90, iat: NOW - 500 }, {}],
  ["expires before 1970", { exp: -5, iat: NOW }, {}],
  ["not yet valid, within the leeway", { ...TIMES, nbf: NOW + 30 }, {}],
  ["not yet valid", { ...TIMES, nbf: NOW + 90 }, {}],
  ["issued in the future", { ...TIMES, iat: NOW + 90, nbf: NOW }, {}],
  ["only issued", { iat: NOW - 180 }, {}],
  ["only issued, long ago", { iat: NOW - 240 }, {}],
  ["only nbf", { nbf: NOW }, {}],
  ["only exp", { exp: NOW + 180 }, {}],
  ["only a distant exp", { exp: NOW + 240 }, {}],
  ["null and fractions as times", { exp: NOW + 60.5, nbf: null, iat: 0 }, {}],
  ["an audience", { ...TIMES, aud: "a" }, {}],
  ["no audience in a list", { ...TIMES, aud: [] }, {}],
];

for (const implementation of RECORDED_PROGRAMS) {
  describe(implementation, { tags: tagsOf(implementation) }, () => defineTests(implementation));
}

function defineTests(implementation: Implementation): void {
  let server: AgentProcess;

  const call = (method: string, path: string, body?: unknown, token = MANAGEMENT) =>
    sendWithToken(server, path, token, { method, body });

  beforeAll(async () => {
    const acl = `enabled = true default_policy = "deny" tokens { master = "${MANAGEMENT}" }`;
    server = await startDevAgent({ implementation, flags: [`-hcl=acl { ${acl} }`] });
    await waitForAcls(server);
    await call("PUT", "/v1/acl/role", { Name: "Ops" });
    return () => server[Symbol.asyncDispose]();
  });

  let methodCount = 0;
  async function createMethod(
    Type: string,
    Config: object,
    rules: readonly Rule[],
    more = {},
  ): Promise<string> {
    const Name = `m${(methodCount += 1)}`;
    const method = { Name, Type, Config, ...more };
    expect(await call("PUT", "/v1/acl/auth-method", method)).toMatchObject({ status: 200 });
    for (const { type = "service", name = "x", selector = "" } of rules) {
      const rule = { AuthMethod: Name, BindType: type, BindName: name, Selector: selector };
      expect(await call("PUT", "/v1/acl/binding-rule", rule)).toMatchObject({ status: 200 });
    }
    return Name;
  }

  async function expectEqualLogins(AuthMethod: string, BearerToken: string, more = {}) {
    const response = await call("POST", "/v1/acl/login", { AuthMethod, BearerToken, ...more });
    const received = comparable(response, AuthMethod);
    recorded.expectNext(implementation, received);
    return received;
  }

  describe.each([
    ["fixed keys", STATIC],
    ["a key set", KEY_SET],
  ])("accepts and refuses the tokens that Consul does, with %s", (_, config) => {
    let method: string;
    beforeAll(async () => {
      method = await createMethod("jwt", config, [{}]);
    });
    test.each(TOKENS)("%s", async (_, claims, options) => {
      await expectEqualLogins(method, signNow({ sub: "web", ...claims }, options));
    });
    test.each(["", "x", "a.b", "a.b.c", "a.b.c.d", "!.e30.AA", "e30.!!.AA", "e30.e30.A="])(
      "%j",
      async (token) => {
        expect(await expectEqualLogins(method, token)).toMatch(/^500 /);
      },
    );
  });

  describe("uses a token of an issuer like Consul", () => {
    const ISSUED = { ...TIMES, iss: ISSUER };
    let method: string;
    beforeAll(async () => {
      method = await createMethod("jwt", DISCOVERY, [{}]);
    });
    test.each([
      ["valid", ISSUED, {}],
      ["of another issuer", { ...ISSUED, iss: "x" }, {}],
      ["for any audience", { ...ISSUED, aud: "a" }, {}],
      ["RS512", ISSUED, { alg: "RS512" }],
      ["ES256", ISSUED, { alg: "ES256", key: "ec" }],
      ["signed with another key", ISSUED, { key: "otherRsa" }],
    ] as readonly TokenCase[])("%s", async (_, claims, options) => {
      await expectEqualLogins(method, signNow({ sub: "web", ...claims }, options));
    });
    test.each([
      ["expired within the leeway", { ...ISSUED, exp: NOW - 1 }, {}],
      ["without expiration", { iat: NOW, iss: ISSUER }, {}],
    ] as readonly TokenCase[])("refuses %s, with a shorter text", async (_, claims) => {
      const BearerToken = signNow({ sub: "web", ...claims });
      const { status, body } = await call("POST", "/v1/acl/login", {
        AuthMethod: method,
        BearerToken,
      });
      expect([status, body]).toEqual([500, expect.stringContaining("oidc: token is expired")]);
    });
    test("checks the audiences", async () => {
      const bound = await createMethod("jwt", { ...DISCOVERY, BoundAudiences: ["a", "b"] }, [{}]);
      for (const aud of [undefined, "b", ["c", "a"], "c"]) {
        await expectEqualLogins(bound, signNow({ ...ISSUED, aud }));
      }
    });
  });

  test("checks issuer and audiences like Consul", async () => {
    const method = await createMethod(
      "jwt",
      { ...STATIC, BoundAudiences: ["a"], BoundIssuer: "me" },
      [{}],
    );
    for (const claims of [
      { iss: "me", aud: "a" },
      { iss: "me", aud: ["b", "a"] },
      { iss: "me" },
      { aud: "a" },
      { iss: "you", aud: "b" },
    ]) {
      await expectEqualLogins(method, signNow({ ...TIMES, ...claims }));
    }
  });

  test("uses the configured leeways like Consul", async () => {
    const [SECOND, none] = [1e9, -1];
    const without = { ExpirationLeeway: none, NotBeforeLeeway: none, ClockSkewLeeway: none };
    const strict = await createMethod("jwt", { ...STATIC, ...without }, [{}]);
    for (const claims of [{ iat: NOW - 9 }, { exp: NOW + 99 }, { exp: NOW - 3, iat: NOW - 9 }]) {
      await expectEqualLogins(strict, signNow(claims));
    }
    const long = { ExpirationLeeway: 1000 * SECOND, ClockSkewLeeway: 1 * SECOND };
    const lax = await createMethod("jwt", { ...STATIC, ...long }, [{}]);
    for (const iat of [NOW - 900, NOW - 1100]) await expectEqualLogins(lax, signNow({ iat }));
  });

  type BindingCase = readonly [rules: Rule | readonly Rule[], claims: object];
  test.each([
    [{ selector: 'value.name == ""' }, {}],
    [{ selector: "value.name != x" }, {}],
    [{ selector: "value.missing == 1" }, {}],
    [{ selector: "list.groups is empty" }, {}],
    [{ selector: "a not in list.groups" }, {}],
    [{ selector: "a in list.groups" }, { groups: ["a", "b"] }],
    [{ selector: '"1" in list.groups' }, { groups: [1.7, true] }],
    [{ selector: "list.groups contains a" }, { groups: "a" }],
    [{ selector: 'value.name matches "^w"' }, { sub: "web" }],
    [{ selector: 'value.num == "-1"' }, { num: -1.9 }],
    [{ selector: 'value.num == ""' }, { num: null }],
    [{ name: "n${value.num}" }, { num: true }],
    [{ name: "n${value.num}" }, { num: 123456789012 }],
    [{ name: "n${value.num}" }, { num: -0.5 }],
    [{ name: "n${value.num}" }, { num: null }],
    [{ name: "n${value.num}" }, { num: {} }],
    [{ name: "n${value.num}" }, { num: [1] }],
    [{ name: "x" }, { groups: {} }],
    [{ name: "${ value.name }-x" }, { sub: "Web" }],
    [{ name: "${value.name}" }, { sub: "a b" }],
    [{ name: "${value.name}" }, { sub: "${value.name}" }],
    [
      { name: "a${value.deep}${value.first}${value.escaped}" },
      { a: { b: "1" }, l: ["2"], "x/y": "3" },
    ],
    [{ name: "a${value.deep}${value.first}" }, { a: "text", l: { 0: "zero" } }],
    [{ type: "node", name: "${value.name}" }, { sub: "Web-N" }],
    [{ type: "node", name: "${value.name}" }, {}],
    [{ type: "role", name: "${value.name}" }, { sub: "ops" }],
    [{ type: "role", name: "${value.name}" }, { sub: "missing" }],
    [{ type: "role", name: "${value.name}" }, { sub: "a b" }],
    [{ type: "role", name: "${value.name}" }, { sub: "-a" }],
    [
      [
        { name: "b" },
        { name: "a" },
        { name: "a" },
        { type: "node", name: "n" },
        { type: "role", name: "Ops" },
      ],
      {},
    ],
    [[{ name: "ok" }, { name: "${value.name}" }], { sub: "a b" }],
  ] as readonly BindingCase[])(
    "binding rules work like in Consul: %j %j",
    async (rules, claims) => {
      const method = await createMethod("jwt", STATIC, [rules].flat());
      await expectEqualLogins(method, signNow({ ...TIMES, ...claims }));
    },
  );

  test("describes tokens like Consul, and sets their lifetime and locality", async () => {
    const method = await createMethod("jwt", STATIC, [{}], {
      MaxTokenTTL: "5m",
      TokenLocality: "global",
    });
    for (const Meta of [undefined, {}, { b: "<1>", a: 'é"' }]) {
      expect(await expectEqualLogins(method, signNow(TIMES), { Meta })).toMatchObject({
        ServiceIdentities: [{ ServiceName: "x" }],
        Local: false,
        lifetimeMs: 300_000,
      });
    }
    const { body } = await call("POST", "/v1/acl/login", {
      AuthMethod: method,
      BearerToken: signNow(TIMES),
    });
    const { SecretID } = JSON.parse(body) as { readonly SecretID: string };
    expect(await call("GET", "/v1/acl/token/self", undefined, SecretID)).toMatchObject({
      status: 200,
    });
    for (const status of [200, 403]) {
      const response = await call("POST", "/v1/acl/logout", undefined, SecretID);
      expect(response.status).toBe(status);
    }
  });

  describe("kubernetes", () => {
    const REVIEW = "/apis/authentication.k8s.io/v1/tokenreviews";
    const ACCOUNT = "/api/v1/namespaces/default/serviceaccounts/web";
    const token = signNow({ sub: "x" });
    const WEB = { username: "system:serviceaccount:default:web", uid: "u1" };
    const metadata = { name: "web", namespace: "default", uid: "u2" };
    let method: string;
    beforeAll(async () => {
      const Config = { Host: kubernetes, CACert: certificate("ca.pem"), ServiceAccountJWT: token };
      method = await createMethod("kubernetes", Config, [
        {
          name: "${serviceaccount.name}-${serviceaccount.namespace}-${serviceaccount.uid}",
          selector: "serviceaccount.namespace == default",
        },
      ]);
    });

    test.each([
      ["a service account", { authenticated: true, user: WEB }, {}],
      [
        "a service account with a service name",
        { authenticated: true, user: WEB },
        { annotations: { "consul.hashicorp.com/service-name": "other" } },
      ],
      ["an invalid token", { authenticated: false }, {}],
      ["an error", { authenticated: true, user: WEB, error: "boom" }, {}],
      ["a user", { authenticated: true, user: { username: "bob" } }, {}],
      [
        "a short name",
        { authenticated: true, user: { username: "system:serviceaccount:web" } },
        {},
      ],
    ])("a review returns %s", async (_, status, more) => {
      const version = { kind: "TokenReview", apiVersion: "authentication.k8s.io/v1" };
      documents[REVIEW] = { ...version, status };
      const account = { kind: "ServiceAccount", apiVersion: "v1" };
      documents[ACCOUNT] = { ...account, metadata: { ...metadata, ...more } };
      await expectEqualLogins(method, token);
    });
    if (implementation === "rollcall") {
      test("binds the node of the pod, and refuses a token without one", async () => {
        const Config = {
          Host: kubernetes,
          CACert: certificate("ca.pem"),
          ServiceAccountJWT: token,
        };
        await call("PUT", "/v1/acl/auth-method", { Name: "n", Type: "kubernetes", Config });
        const rule = { AuthMethod: "n", BindType: "node", BindName: "${node.name}" };
        await call("PUT", "/v1/acl/binding-rule", rule);
        documents[ACCOUNT] = { metadata };
        const logIn = async (extra: object): Promise<string> => {
          documents[REVIEW] = { status: { authenticated: true, user: { ...WEB, extra } } };
          const login = { AuthMethod: "n", BearerToken: token };
          return (await call("POST", "/v1/acl/login", login)).body;
        };
        const extra = { "authentication.kubernetes.io/node-name": ["ip-1.ec2.internal"] };
        expect(await logIn(extra)).toContain('"NodeName": "ip-1-ec2-internal"');
        expect(await logIn({})).toContain('bind name for bind target is invalid: ""');
      });
    }
    test("refuses what is not a token", async () => {
      expect(await expectEqualLogins(method, "zz")).toMatch(
        /^500 failed to parse and validate JWT/,
      );
    });
  });

  test("refuses the settings that Consul refuses", async () => {
    const json = { JWKSCACert: "zz" };
    for (const [Type, Config] of [
      ["jwt", { JWKSURL: `http://${PROVIDER}:1/x` }, {}],
      ["jwt", { JWKSURL: "file:///etc/passwd" }, {}],
      ["jwt", { JWKSURL: `${ISSUER}/jwks`, ...json }, {}],
      ["jwt", { ...STATIC, ...json }, {}],
      ["jwt", { ...STATIC, OIDCDiscoveryCACert: "zz" }, {}],
      ["jwt", { ...STATIC, JWTSupportedAlgs: ["EdDSA"] }, {}],
      ["jwt", { OIDCDiscoveryURL: `${ISSUER}/` }, {}],
      ["kubernetes", { Host: "h", CACert: "zz", ServiceAccountJWT: "a.b.c" }, {}],
      ["kubernetes", { Host: "h", CACert: certificate("ca.pem"), ServiceAccountJWT: "zz" }, {}],
    ] as const) {
      const method = { Name: "refused", Type, Config };
      const received = comparable(await call("PUT", "/v1/acl/auth-method", method), method.Name);
      recorded.expectNext(implementation, received);
      expect(received).toMatch(/^500 /);
    }
  });
}
