import type { JWK } from "jose";
import { createLocalJWKSet } from "jose/jwks/local";
import { expect, test } from "vitest";
import { simPlatform } from "../../platform/sim/index.ts";
import { isSignedBy, parseJws } from "./jws.ts";
import { publicJwk, signJwt, type JwtOptions, type KeyName } from "./testkit.ts";

const keyOf = (name: KeyName, more: JWK = {}) => publicJwk(name, more) as JWK;
const ALL = [keyOf("rsa"), keyOf("ec"), keyOf("ed25519")];

function isAccepted(keys: readonly JWK[], token: string): Promise<boolean> {
  const { clock } = simPlatform({ seed: 1 });
  return clock.until(isSignedBy(clock, createLocalJWKSet({ keys: [...keys] }), parseJws(token)));
}

type Case = readonly [title: string, options: JwtOptions, keys: readonly JWK[], expected: boolean];
test.each([
  ["RS256", {}, ALL, true],
  ["PS512", { alg: "PS512" }, ALL, true],
  ["ES256", { alg: "ES256", key: "ec" }, ALL, true],
  ["EdDSA", { alg: "EdDSA", key: "ed25519" }, ALL, true],
  ["the second of two keys", {}, [keyOf("otherRsa"), keyOf("rsa")], true],
  ["neither of two keys", {}, [keyOf("otherRsa"), keyOf("otherRsa")], false],
  ["an unknown key", { key: "otherRsa" }, ALL, false],
  ["no signature", { alg: "none" }, ALL, false],
  ["a public key as the secret", { alg: "HS256" }, ALL, false],
  ["a curve of another algorithm", { alg: "ES384", key: "ec" }, ALL, false],
  ["the name of an inherited property", { header: { alg: "constructor" } }, ALL, false],
  ["a list as algorithm", { header: { alg: ["RS256"] } }, ALL, false],
  ["a critical extension", { header: { crit: ["b64"], b64: false } }, ALL, false],
  ["an unencoded payload", { header: { b64: false } }, ALL, false],
  ["the ID of the key", { header: { kid: "a" } }, [keyOf("rsa", { kid: "a" })], true],
  ["the ID of another key", { header: { kid: "b" } }, [keyOf("rsa", { kid: "a" })], false],
  ["no key ID", {}, [keyOf("rsa", { kid: "a" })], true],
  ["an algorithm that the key excludes", {}, [keyOf("rsa", { alg: "PS256" })], false],
] as readonly Case[])("verifies a token with %s", async (_, options, keys, expected) => {
  expect(await isAccepted(keys, signJwt({ sub: "a" }, options))).toBe(expected);
});

test("refuses a changed payload", async () => {
  const [header, , signature] = signJwt({ sub: "a" }).split(".");
  const payload = Buffer.from('{"sub":"b"}').toString("base64url");
  expect(await isAccepted(ALL, `${header}.${payload}.${signature}`)).toBe(false);
});

test("refuses a token that is too long", () => {
  expect(() => parseJws(signJwt({ sub: "a".repeat(64 * 1024) }))).toThrow("three parts");
});
