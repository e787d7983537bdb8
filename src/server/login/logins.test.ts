/**
 * Logins with available, slow and changed identity providers.
 * test/interop/security/acl-logins.test.ts compares their results with Consul.
 */
import { createPublicKey, generateKeyPairSync } from "node:crypto";
import { expect, test } from "vitest";
import { AclAuthMethod } from "../../model/index.ts";
import { zeroValue } from "../../model/schema/zero-value.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { startCpuTimer } from "../../platform/testkit.ts";
import { Logins } from "./logins.ts";
import { pemOf, publicJwk, signJwt, startProvider, type JwtOptions } from "./testkit.ts";

const KEY_SET = { JWKSURL: "http://127.0.0.1/jwks" };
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

test("an unknown key loads the keys again, at most every ten seconds", async () => {
  const { platform, provider, login } = await loginsUnderTest();
  const { clock } = platform;
  const rotated = { key: "otherRsa", header: { kid: "two" } } as const;
  await clock.until(login());
  provider.documents["/jwks"] = { keys: [publicJwk("otherRsa", { kid: "two" })] };
  expect(await clock.until(login(rotated))).toContain("failed to verify id token signature");
  expect(provider.requests).toHaveLength(1);
  await clock.run(10_000);
  expect(await clock.until(login(rotated))).toBe("accepted");
  expect(provider.requests).toHaveLength(2);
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
