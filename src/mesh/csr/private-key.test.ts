import { generateKeyPairSync, type KeyObject } from "node:crypto";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { toPem } from "./certificate-request.ts";
import { der, TAG } from "../../encoding/der/index.ts";
import { readPrivateKey } from "./private-key.ts";
import { keyWithLongExponent } from "./testkit.ts";

const RSA = generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey;
const EC = generateKeyPairSync("ec", { namedCurve: "P-384" }).privateKey;
const OWN_CURVE = generateKeyPairSync("ec", {
  namedCurve: "P-256",
  paramEncoding: "explicit",
}).privateKey;
const pemOf = (key: KeyObject, type: "pkcs1" | "sec1" | "pkcs8"): string =>
  key.export({ type, format: "pem" }).toString();

test.each([
  ["pkcs1", RSA],
  ["pkcs8", RSA],
  ["sec1", EC],
  ["pkcs8", EC],
] as const)("reads a key in the format %s", (type, key) => {
  expect(readPrivateKey(pemOf(key, type))?.equals(key)).toBe(true);
});

test("reads a key that follows its parameters, as `openssl ecparam -genkey` writes it", () => {
  const parameters = toPem("EC PARAMETERS", Buffer.from("06052b81040022", "hex"));
  const text = (parameters + pemOf(EC, "sec1")).replaceAll("\n", "\r\n");
  expect(readPrivateKey(text)?.equals(EC)).toBe(true);
});

const integer = (sizeBytes: number): Uint8Array => der(TAG.integer, Buffer.alloc(sizeBytes, 0x7f));
const VERSION = der(TAG.integer, Uint8Array.of(0));
const LONG_DSA = der(
  TAG.sequence,
  VERSION,
  der(
    TAG.sequence,
    Buffer.from("06072a8648ce380401", "hex"),
    der(TAG.sequence, integer(3200), integer(32), integer(3200)),
  ),
  der(TAG.octetString, integer(3200)),
);
const LONG_RSA = der(TAG.sequence, VERSION, ...[2000, 3, 2000, 9, 9, 9, 9, 9].map(integer));

test.each([
  ["a long DSA key", toPem("PRIVATE KEY", LONG_DSA)],
  ["a DSA key with the label of RSA", toPem("RSA PRIVATE KEY", LONG_DSA)],
  ["a DSA key with the label of EC", toPem("EC PRIVATE KEY", LONG_DSA)],
  ["a long RSA key", toPem("RSA PRIVATE KEY", LONG_RSA)],
  ["a long exponent", pemOf(keyWithLongExponent(), "pkcs1")],
  ["an own curve", pemOf(OWN_CURVE, "sec1")],
  ["an own curve in PKCS #8", pemOf(OWN_CURVE, "pkcs8")],
])("refuses an expensive private key: %s", (_name, pem) => {
  expect(readPrivateKey(pem)).toBeUndefined();
});

test("reads or refuses a damaged key without an exception", () => {
  const original = EC.export({ type: "pkcs8", format: "der" });
  const edit = fc.tuple(fc.nat({ max: original.length - 1 }), fc.nat({ max: 255 }));
  fc.assert(
    fc.property(fc.array(edit, { maxLength: 4 }), (edits) => {
      const bytes = Buffer.from(original);
      for (const [at, value] of edits) bytes[at] = value;
      expect(readPrivateKey(toPem("PRIVATE KEY", bytes))?.asymmetricKeyType ?? "ec").toBe("ec");
    }),
    { numRuns: 500 },
  );
});
