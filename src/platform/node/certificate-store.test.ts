import { expect, test } from "vitest";
import { storedAuthorities } from "./certificate-store.ts";

test.each([
  ["win32", ["company", "public"]],
  ["darwin", ["company", "public"]],
  ["linux", undefined],
] as const)("the stored authorities on %s are %j", (os, expected) => {
  const tls = { rootCertificates: ["public"], getCACertificates: () => ["company"] };
  expect(storedAuthorities(os, tls)).toEqual(expected);
});
