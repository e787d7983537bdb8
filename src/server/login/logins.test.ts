/**
 * Logins with available, slow and changed identity providers.
 * test/interop/security/acl-logins.test.ts compares their results with Consul.
 */
import { createPublicKey, generateKeyPairSync } from "node:crypto";
import { expect, test } from "vitest";
import { reasonOf } from "../../errors/index.ts";
import { AclAuthMethod } from "../../model/index.ts";
import { zeroValue } from "../../model/schema/zero-value.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { startCpuTimer } from "../../platform/testkit.ts";
import { Logins } from "./logins.ts";
import { NodeAuthorizer } from "./node-authorizer.ts";
import { pemOf, publicJwk, signJwt, startProvider, type JwtOptions } from "./testkit.ts";

const KEY_SET = { JWKSURL: "http://127.0.0.1/jwks" };
const SKIPPED = "failed to verify id token signature: skipped a key because";
const MINUTE_MS = 60_000;

async function loginsUnderTest(Config: Readonly<Record<string, unknown>> = KEY_SET) {
  const platform = simPlatform({ seed: 1 });
  const provider = await startProvider(platform);
  provider.documents["/jwks"] = { keys: [publicJwk("rsa", { kid: "one" })] };
  const logins = new Logins(platform);
  const method = { ...zeroValue(AclAuthMethod), Name: "m", Type: "jwt", Config };
  const login = async (options: JwtOptions = {}): Promise<string> => {
    const iat = Math.floor(platform.clock.wallMs() / 1000);
    return logins.authenticate(method, signJwt({ sub: "web", iat }, options)).then(
      () => "accepted",
      (error: unknown) => String(error),
    );
  };
  return { platform, provider, logins, method, login };
}

test("concurrent logins share a request for the keys", async () => {
  const { platform, provider, login } = await loginsUnderTest();
  const results = await platform.clock.until(Promise.all([login(), login(), login()]));
  expect(results).toEqual(["accepted", "accepted", "accepted"]);
  expect(provider.requests).toEqual(["GET /jwks"]);
});

const ROTATED = { key: "otherRsa", header: { kid: "two" } } as const;
const WRONG_SIGNATURE = "failed to verify id token signature";
const UNAVAILABLE = "The login could not be checked, try again later: ";

test("a key that was published just after a download is accepted at once", async () => {
  const { platform, provider, login } = await loginsUnderTest();
  await platform.clock.until(login());
  provider.documents["/jwks"] = { keys: [publicJwk("otherRsa", { kid: "two" })] };
  expect(await platform.clock.until(login(ROTATED), 1000)).toBe("accepted");
});

test("after a burst, unknown keys cause one download in ten seconds, and logins wait for it", async () => {
  const { platform, provider, login } = await loginsUnderTest();
  const { clock } = platform;
  const startedAt = clock.now();
  for (let count = 0; count < 11; count += 1) {
    expect(await clock.until(login(ROTATED))).toContain(WRONG_SIGNATURE);
  }
  expect(provider.requests).toHaveLength(11);
  expect(Math.round((clock.now() - startedAt) / 1000)).toBe(60);

  provider.documents["/jwks"] = { keys: [publicJwk("otherRsa", { kid: "two" })] };
  const both = Promise.all([login(ROTATED), login(ROTATED)]);
  expect(await clock.until(both, 10_100)).toEqual(["accepted", "accepted"]);
  expect(provider.requests).toHaveLength(12);
});

test("logins that wait for a download leave room for those with a known key", async () => {
  const { platform, login } = await loginsUnderTest();
  const { clock } = platform;
  for (let count = 0; count < 5; count += 1) await clock.until(login(ROTATED));
  const forged = Promise.all(Array.from({ length: 128 }, () => login(ROTATED)));
  await clock.run(1000);
  expect(await clock.until(login(), 100)).toBe("accepted");
  const refusals = await clock.until(forged);
  expect(refusals.filter((text) => text.includes(WRONG_SIGNATURE))).toHaveLength(64);
  expect(refusals.filter((text) => text.includes(UNAVAILABLE))).toHaveLength(64);
});

test.each([
  [500, "get keys failed: 500"],
  [undefined, "context deadline exceeded"],
  ["<html>", "the response is not a key set"],
])("an unknown key is not blamed if the key set responds with %s", async (response, cause) => {
  const { platform, provider, login } = await loginsUnderTest();
  await platform.clock.until(login());
  await platform.clock.run(MINUTE_MS);
  provider.documents["/jwks"] = response;
  const refusal = await platform.clock.until(login(ROTATED));
  expect(refusal).toContain(`${UNAVAILABLE}error verifying token: fetching keys oidc: `);
  expect(refusal).toContain(cause);
  expect(await platform.clock.until(login())).toBe("accepted");
});

const REVIEWS = "/apis/authentication.k8s.io/v1/tokenreviews";
const ACCOUNT = "/api/v1/namespaces/shop/serviceaccounts/web";
test.each([
  [REVIEWS, 503, true],
  [REVIEWS, 401, true],
  [REVIEWS, undefined, true],
  [REVIEWS, { status: { authenticated: false } }, false],
  [ACCOUNT, 429, true],
  [ACCOUNT, 404, false],
])(
  "Kubernetes responds to %s with %j: the provider is at fault: %s",
  async (path, response, is) => {
    const { platform, provider, logins } = await loginsUnderTest();
    const user = { username: "system:serviceaccount:shop:web" };
    provider.documents[REVIEWS] = { status: { authenticated: true, user } };
    provider.documents[path] = response;
    const method = { Type: "kubernetes", Config: { Host: "http://127.0.0.1" } };
    const refusal = logins.authenticate(method, signJwt({})).then(() => expect.fail(), reasonOf);
    expect(await platform.clock.until(refusal)).toBe(is ? "login-unavailable" : undefined);
  },
);

test("auto_config does not deny a node because the key set is down", async () => {
  const { platform, provider, logins } = await loginsUnderTest();
  provider.documents["/jwks"] = 500;
  const authorizer = new NodeAuthorizer({ jwt: KEY_SET, claimAssertions: [] }, logins);
  const refusal = authorizer.authorize("n1", signJwt({})).catch(reasonOf);
  expect(await platform.clock.until(refusal)).toBe("login-unavailable");
});

test("ignores a key with a long exponent, and uses the others", { tags: "ci" }, async () => {
  const { platform, provider, login } = await loginsUnderTest();
  const e = Buffer.alloc(100_000, 0xff).toString("base64url");
  provider.documents["/jwks"] = { keys: [publicJwk("otherRsa", { e }), publicJwk("rsa")] };
  const cpuSeconds = startCpuTimer();
  expect(await platform.clock.until(login())).toBe("accepted");
  expect(cpuSeconds()).toBeLessThan(1);
});

test("uses a key set with 200 keys", async () => {
  const { platform, provider, login } = await loginsUnderTest();
  const others = Array.from({ length: 199 }, (_, at) => publicJwk("otherRsa", { kid: `k${at}` }));
  provider.documents["/jwks"] = { keys: [...others, publicJwk("rsa")] };
  expect(await platform.clock.until(login())).toBe("accepted");
});

test.each([5, 1000, 100_000])("refuses a fixed key with an exponent of %i bytes", async (size) => {
  const key = publicJwk("rsa", { e: Buffer.alloc(size, 0xff).toString("base64url") });
  const pem = createPublicKey({ key, format: "jwk" }).export({ type: "spki", format: "pem" });
  const { platform, logins, method } = await loginsUnderTest({ JWTValidationPubKeys: [pem] });
  expect(await platform.clock.until(logins.findFault(method))).toContain(
    "error parsing public key",
  );
});

test("refuses a fixed RSA key that is too short to verify signatures", async () => {
  const { publicKey } = generateKeyPairSync("rsa", { modulusLength: 1024 });
  const pem = publicKey.export({ type: "spki", format: "pem" });
  const { logins, method } = await loginsUnderTest({ JWTValidationPubKeys: [pem] });
  expect(await logins.findFault(method)).toContain("needs at least 2048 bits");
});

test("a removed key is refused after five minutes", async () => {
  const { platform, provider, login } = await loginsUnderTest();
  expect(await platform.clock.until(login())).toBe("accepted");
  provider.documents["/jwks"] = { keys: [] };
  await platform.clock.run(5 * MINUTE_MS);
  expect(await platform.clock.until(login())).toContain("failed to verify id token signature");
});

test("logins continue for an hour while the provider does not respond", async () => {
  const { platform, provider, login } = await loginsUnderTest();
  const { clock } = platform;
  expect(await clock.until(login())).toBe("accepted");
  provider.documents["/jwks"] = undefined;
  await clock.run(59 * MINUTE_MS);
  expect(await clock.until(login())).toBe("accepted");
  await clock.run(MINUTE_MS);
  expect(await clock.until(login())).toContain("context deadline exceeded");
});

test("limits the logins that wait for a provider", async () => {
  const { platform, provider, login } = await loginsUnderTest();
  provider.documents["/jwks"] = undefined;
  const waiting = Promise.all(Array.from({ length: 128 }, () => login()));
  expect(await login()).toContain(
    "128 other logins are waiting for the identity provider; try again later (limit: waiting_requests)",
  );
  const startedAt = platform.clock.now();
  expect(new Set(await platform.clock.until(waiting)).size).toBe(1);
  expect(platform.clock.now() - startedAt).toBeLessThan(11_000);
  expect(await platform.clock.until(login())).toContain("context deadline exceeded");
});

test("does not show what a URL responds", async () => {
  const { platform, provider, logins, method } = await loginsUnderTest();
  provider.documents["/jwks"] = { secret: "s3cret" };
  const fault = await platform.clock.until(logins.findFault(method));
  expect(fault).toMatch(/^error checking JWKSURL: .* the response is not a key set$/);
});

// Consul ignores the setting unless the keys are those of an issuer.
test.each([[KEY_SET], [{ JWTValidationPubKeys: [pemOf("rsa")] }]])(
  "JWTSupportedAlgs applies to %j",
  async (source) => {
    const { platform, login } = await loginsUnderTest({ ...source, JWTSupportedAlgs: ["RS256"] });
    expect(await platform.clock.until(login())).toBe("accepted");
    expect(await platform.clock.until(login({ alg: "RS512" }))).toContain("signature");
  },
);

test("refuses an algorithm that is not a text", async () => {
  const Config = { JWTValidationPubKeys: [pemOf("rsa")], JWTSupportedAlgs: ["RS256"] };
  const { logins, method } = await loginsUnderTest(Config);
  const header = Buffer.from('{"alg":{"toString":0}}').toString("base64url");
  await expect(logins.authenticate(method, `${header}.e30.`)).rejects.toThrow("signature");
});

test.each([
  [{ OIDCClientID: "", VerboseOIDCLogging: false, OIDCScopes: null }, undefined],
  [{ OIDCClientID: "a" }, "has invalid keys: OIDCClientID"],
  [{ boundissuer: "a", BOUNDISSUER: "b" }, "has invalid keys: BOUNDISSUER"],
  [{ boundissuer: "a", BoundIssuer: "b" }, "has invalid keys: boundissuer"],
])("refuses unknown and repeated settings that have a value: %j", async (others, fault) => {
  const { platform, logins, method } = await loginsUnderTest({ ...KEY_SET, ...others });
  const found = await platform.clock.until(logins.findFault(method));
  expect(found).toEqual(fault && expect.stringContaining(fault));
});

// Consul accepts such settings, and compares them as text.
test("an issuer can be given as a number", async () => {
  const Config = { JWTValidationPubKeys: pemOf("rsa"), BoundIssuer: 5 };
  const { login } = await loginsUnderTest(Config);
  expect(await login()).toContain("invalid issuer claim");
});

test("ignores the case of the names of settings", async () => {
  const Config = { JWTValidationPubkeys: [pemOf("rsa")], boundissuer: "other" };
  const { platform, logins, method, login } = await loginsUnderTest(Config);
  expect(await platform.clock.until(logins.findFault(method))).toBeUndefined();
  expect(await login()).toContain("invalid issuer claim");
});

test.each(["", "Okay"])("accepts a key set whose status 200 has the text %j", async (text) => {
  const { platform, provider, login } = await loginsUnderTest();
  provider.statusText = text;
  expect(await platform.clock.until(login())).toBe("accepted");
});

test.each([
  [{ key_ops: ["sign", "verify"] }, "accepted"],
  [{ key_ops: [] }, "accepted"],
  [{ use: "", alg: "", key_ops: null, ext: "yes", x5c: [1] }, "accepted"],
  [{ use: "enc" }, `${SKIPPED} its "use" is not "sig"`],
  [{ key_ops: ["encrypt"] }, `${SKIPPED} its "key_ops" lacks "verify"`],
  [{ alg: "PS256" }, `${SKIPPED} its "alg" is not the token's algorithm`],
  [{ d: "AQAB" }, `${SKIPPED} the provider has published its private part`],
  [{ n: "AQAB".repeat(43) }, `${SKIPPED} an RSA key needs 2048 to 16384 bits`],
  [{ n: undefined }, `${SKIPPED} it is not a valid public key`],
])("a key with %j gives the result: %s", async (members, expected) => {
  const { platform, provider, login } = await loginsUnderTest();
  const other = publicJwk("otherRsa", { kid: "two", use: "enc" });
  provider.documents["/jwks"] = { keys: [other, publicJwk("rsa", { kid: "one", ...members })] };
  expect(await platform.clock.until(login({ header: { kid: "one" } }))).toContain(expected);
});
