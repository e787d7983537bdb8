import { expect, test } from "vitest";
import { nameMismatch } from "./certificate-names.ts";

test.each([
  ["DNS:*.internal", "db.internal", true],
  ["DNS:*.internal", "internal", false],
  ["DNS:*.internal", ".internal", false],
  ["DNS:*.internal", "a.db.internal", false],
  ["DNS:db*.a.test", "db1.a.test", false],
  ["DNS:db.*.test", "db.a.test", false],
  ["DNS:*", "db", false],
  ["DNS:a.test, DNS:DB_1.test", "db_1.TEST.", true],
  ["DNS:*.", "db..", false],
  ["DNS:*.a b", "db.a b", false],
  ["DNS:*.-a.test", "db.-a.test", false],
  ["DNS:a b", "a b.", false],
  ["DNS:a b", "A b", true],
  ["DNS:db.test.", "db.test.", true],
  ["DNS:db.test.", "db.test", false],
  ["IP Address:0:0:0:0:0:0:0:1", "::1]/db.test#", false],
  ["DNS:k.test", "\u212a.test", false],
  ['DNS:"a.test\\u002c DNS:db.test"', "db.test", false],
  ["URI:db.test, email:db.test", "db.test", false],
  ["DNS:10.0.0.1, DNS:*.0.0.1", "10.0.0.1", false],
  ["IP Address:10.0.0.1", "10.0.0.1", true],
  ["IP Address:2001:DB8:0:0:0:0:0:1", "2001:db8::1", true],
  ["IP Address:2001:DB8:0:0:0:0:0:1", "2001:db8::2", false],
  [undefined, "db.test", false],
  ["DNS:", "", false],
])("a certificate for %s is valid for %j: %s", (names, host, isValid) => {
  expect(nameMismatch(names, host) === undefined).toBe(isValid);
});
