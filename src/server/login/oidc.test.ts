/**
 * Logins with the browser: the test reads the URL that the browser would open, and completes the
 * login.
 */
import type { IncomingHttpHeaders } from "node:http";
import { expect, test } from "vitest";
import { reasonOf } from "../../errors/index.ts";
import { AclAuthMethod, AclBindingRule, AclPolicy } from "../../model/index.ts";
import { zeroValue } from "../../model/schema/zero-value.ts";
import { aclUnderTest, type AclUnderTest } from "../access/testkit.ts";
import { publicJwk, signJwt, startProvider } from "./testkit.ts";

const ISSUER = "http://127.0.0.1";
const RedirectURI = "http://localhost:8550/oidc/callback";
const Config = {
  OIDCDiscoveryURL: ISSUER,
  OIDCClientID: "rollcall",
  OIDCClientSecret: "s3cret:/",
  AllowedRedirectURIs: [RedirectURI],
  OIDCScopes: ["groups"],
  ClaimMappings: { sub: "name" },
};

async function oidcUnderTest(metadata = {}) {
  const acl = await aclUnderTest();
  const provider = await startProvider(acl.platform);
  /** Claims of the ID token by authorization code. */
  const codes = new Map<string, object>();
  const exchanges: { readonly form: URLSearchParams; readonly headers: IncomingHttpHeaders }[] = [];
  Object.assign(provider.documents, {
    "/.well-known/openid-configuration": {
      issuer: ISSUER,
      authorization_endpoint: `${ISSUER}/authorize?tenant=1`,
      token_endpoint: `${ISSUER}/token`,
      jwks_uri: `${ISSUER}/jwks`,
      ...metadata,
    },
    "/jwks": { keys: [publicJwk("rsa")] },
    "/token": (body: string, headers: IncomingHttpHeaders) => {
      const form = new URLSearchParams(body);
      exchanges.push({ form, headers });
      const claims = codes.get(form.get("code") ?? "");
      return claims === undefined ? { error: "invalid_grant" } : { id_token: signJwt(claims) };
    },
  });
  for (const Name of ["people", "others"]) {
    const AuthMethod = { ...zeroValue(AclAuthMethod), Name, Type: "oidc", Config };
    await acl.platform.clock.until(acl.call("ACL.AuthMethodSet", { AuthMethod }));
    const rule = { ...zeroValue(AclBindingRule), BindType: "service", BindName: "${value.name}" };
    await acl.call("ACL.BindingRuleSet", { BindingRule: { ...rule, AuthMethod: Name } });
  }
  return { ...acl, exchanges, codes, provider };
}
type OidcUnderTest = Awaited<ReturnType<typeof oidcUnderTest>>;

/** Returns the query of the URL for the browser. */
async function start({ platform, delegate }: AclUnderTest, more = {}): Promise<URLSearchParams> {
  const usual = { AuthMethod: "people", RedirectURI, ClientNonce: "c", Meta: { from: "ui" } };
  const args = { Datacenter: "", Auth: { ...usual, ...more } };
  return new URL(await platform.clock.until(delegate.call("ACL.OIDCAuthURL", args))).searchParams;
}

/** @param claims of the ID token, besides the usual ones */
async function complete(
  { platform, delegate, codes }: OidcUnderTest,
  parameters: URLSearchParams,
  more = {},
  claims = {},
) {
  const exp = Math.floor(platform.clock.wallMs() / 1000) + 60;
  const usual = { iss: ISSUER, aud: "rollcall", sub: "ann", exp, nonce: parameters.get("nonce") };
  codes.set("code", { ...usual, ...claims });
  const State = parameters.get("state") ?? "";
  const callback = { AuthMethod: "people", State, Code: "code", ClientNonce: "c", Meta: null };
  const args = { Datacenter: "", Auth: { ...callback, ...more } };
  return platform.clock.until(delegate.call("ACL.OIDCCallback", args));
}

test("creates a token for a person", async () => {
  const oidc = await oidcUnderTest();
  const parameters = await start(oidc);
  expect(Object.fromEntries(parameters)).toEqual({
    tenant: "1",
    response_type: "code",
    client_id: "rollcall",
    redirect_uri: RedirectURI,
    scope: "openid groups",
    state: expect.stringMatching(/^[\w-]+$/),
    nonce: expect.stringMatching(/^[\w-]{22}$/),
  });
  expect(await complete(oidc, parameters, { Meta: { host: "a" } })).toMatchObject({
    Description: 'token created via OIDC login: {"from":"ui","host":"a"}',
    ServiceIdentities: [{ ServiceName: "ann" }],
    AuthMethod: "people",
    Local: true,
  });
  const [exchange] = oidc.exchanges;
  expect(Object.fromEntries(exchange?.form ?? [])).toEqual({
    grant_type: "authorization_code",
    code: "code",
    redirect_uri: RedirectURI,
  });
  const credentials = exchange?.headers.authorization?.replace("Basic ", "") ?? "";
  expect(Buffer.from(credentials, "base64").toString()).toBe("rollcall:s3cret%3A%2F");
});

test("gives policies and templated policies to logins", async () => {
  const oidc = await oidcUnderTest();
  await oidc.call("ACL.PolicySet", { Policy: { ...zeroValue(AclPolicy), Name: "readers" } });
  const bind = (rule: Partial<AclBindingRule>) => {
    const BindingRule = { ...zeroValue(AclBindingRule), AuthMethod: "people", ...rule };
    return oidc.call("ACL.BindingRuleSet", { BindingRule });
  };
  const templated = { BindType: "templated-policy", BindName: "builtin/node" };
  await bind({ BindType: "policy", BindName: "readers" });
  await bind({ ...templated, BindVars: { Name: "${value.name}-1" } });
  expect(await complete(oidc, await start(oidc))).toMatchObject({
    Policies: [{ Name: "readers" }],
    TemplatedPolicies: [{ TemplateName: "builtin/node", TemplateVariables: { Name: "ann-1" } }],
  });
  await expect(bind(templated)).rejects.toThrow("requires the Name variable");
  await expect(bind({ ...templated, BindName: "builtin/zz" })).rejects.toThrow("builtin/zz");
  await expect(bind({ ...templated, BindVars: { Name: "${value.zz}" } })).rejects.toThrow(
    "invalid BindVars: 1:3: unknown variable accessed: value.zz",
  );
});

test.each(["", "*", 'a" {}'])("refuses the name '%s' for a templated policy", async (email) => {
  const oidc = await oidcUnderTest();
  const method = {
    Name: "people",
    Type: "oidc",
    Config: { ...Config, ClaimMappings: { sub: "name", email: "email" } },
  };
  await oidc.platform.clock.until(
    oidc.call("ACL.AuthMethodSet", { AuthMethod: { ...zeroValue(AclAuthMethod), ...method } }),
  );
  const rule = {
    BindType: "templated-policy",
    BindName: "builtin/service",
    BindVars: { Name: "${value.email}" },
  };
  await oidc.call("ACL.BindingRuleSet", {
    BindingRule: { ...zeroValue(AclBindingRule), AuthMethod: "people", ...rule },
  });
  await expect(complete(oidc, await start(oidc), {}, { email })).rejects.toThrow(
    "bind name for bind target is invalid",
  );
});

test("sends the client secret in the body if the provider requires it", async () => {
  const oidc = await oidcUnderTest({
    token_endpoint_auth_methods_supported: ["client_secret_post"],
  });
  await complete(oidc, await start(oidc));
  const [exchange] = oidc.exchanges;
  expect(exchange?.form.get("client_secret")).toBe("s3cret:/");
  expect(exchange?.headers.authorization).toBeUndefined();
});

test.each([
  ["another client", { aud: "other" }, "expected audience is the client ID"],
  ["another party", { azp: "other" }, "expected audience is the client ID"],
  ["another login", { nonce: "other" }, "invalid ID token nonce"],
  ["another issuer", { iss: "http://other" }, "issued by a different provider"],
])("refuses an ID token of %s", async (_, claims, text) => {
  const oidc = await oidcUnderTest();
  await expect(complete(oidc, await start(oidc), {}, claims)).rejects.toThrow(text);
});

test.each([
  ["the client nonce of another client", { ClientNonce: "d" }, "invalid client nonce"],
  ["an invented state", { State: "zz" }, "Expired or unknown OIDC state"],
  ["a state for another auth method", { AuthMethod: "others" }, "Expired or unknown OIDC state"],
  ["an unknown auth method", { AuthMethod: "zz" }, "ACL not found"],
])("refuses %s without a request to the provider", async (_, changes, text) => {
  const oidc = await oidcUnderTest();
  await expect(complete(oidc, await start(oidc), changes)).rejects.toThrow(text);
  expect(oidc.exchanges).toEqual([]);
});

test("refuses a changed state, and an old one", async () => {
  const oidc = await oidcUnderTest();
  const parameters = await start(oidc);
  const state = parameters.get("state") ?? "";
  const State = state.slice(0, -5) + (state.at(-5) === "A" ? "B" : "A") + state.slice(-4);
  await expect(complete(oidc, parameters, { State })).rejects.toThrow("unknown OIDC state");
  await oidc.platform.clock.run(10 * 60_000);
  await expect(complete(oidc, parameters)).rejects.toThrow("Expired");
});

test("refuses long metadata before it is encoded", async () => {
  const oidc = await oidcUnderTest();
  // With its escapes, the text would be longer than a string can be.
  const started = start(oidc, { Meta: { a: "<".repeat(100_000_000) } });
  await expect(started).rejects.toThrow("Meta and ClientNonce are too long");
});

test("refuses metadata whose escapes make the state too long", async () => {
  const started = start(await oidcUnderTest(), { Meta: { a: "<".repeat(500) } });
  await expect(started).rejects.toThrow("Meta and ClientNonce are too long");
});

test("redirects only to the configured addresses", async () => {
  const oidc = await oidcUnderTest();
  const started = start(oidc, { RedirectURI: `${RedirectURI}/x` });
  await expect(started).rejects.toThrow("unauthorized redirect_uri");
});

const UI_URI = "https://ops.example/ui/oidc/callback";

test.each([
  [UI_URI, [{ Name: "staff", DisplayName: "Example" }]],
  ["https://other.example/ui/oidc/callback", []],
  ["https://ops.example/program", []],
  [RedirectURI, []],
  ["", []],
])("names to a caller without a token only the methods of a web UI: '%s'", async (uri, names) => {
  const { platform, call, delegate } = await oidcUnderTest();
  const AllowedRedirectURIs = [RedirectURI, UI_URI, "https://ops.example/program"];
  const AuthMethod = {
    ...zeroValue(AclAuthMethod),
    Name: "staff",
    DisplayName: "Example",
    Description: "Not for strangers",
    Type: "oidc",
    Config: { ...Config, AllowedRedirectURIs },
  };
  await platform.clock.until(call("ACL.AuthMethodSet", { AuthMethod }));
  const listed = delegate.call("ACL.OIDCMethods", { Datacenter: "", RedirectURI: uri });
  expect(await listed).toEqual(names);
});

test("reports why a provider refuses the code", async () => {
  const oidc = await oidcUnderTest();
  const completed = complete(oidc, await start(oidc), { Code: "other" });
  await expect(completed).rejects.toThrow("exchange the authorization code: 200 OK invalid_grant");
});

test("refuses a bearer token for an auth method that requires the browser", async () => {
  const { delegate } = await oidcUnderTest();
  const Auth = { AuthMethod: "people", BearerToken: "x", Meta: null };
  const login = delegate.call("ACL.Login", { Datacenter: "", Auth });
  await expect(login).rejects.toThrow("requires a browser login");
});

test("refuses a login whose auth method changes meanwhile", async () => {
  const oidc = await oidcUnderTest();
  const completed = complete(oidc, await start(oidc)).catch(String);
  await oidc.call("ACL.AuthMethodDelete", { AuthMethodName: "people" });
  expect(await completed).toContain("The auth method changed during login");
});

test.each([
  [503, "login-unavailable"],
  [429, "login-unavailable"],
  [400, undefined],
])("the status %i of the token endpoint has the reason %s", async (status, reason) => {
  const oidc = await oidcUnderTest();
  const query = await start(oidc);
  oidc.provider.documents["/token"] = status;
  const refusal = await complete(oidc, query).then(() => expect.fail(), reasonOf);
  expect(refusal).toBe(reason);
});
