import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import {
  AclPolicy,
  AclRole,
  AclToken,
  isExpired,
  jsonDecoder,
  list,
  struct,
  tokenHash,
} from "../model/index.ts";
import { expandToken } from "./expand-token.ts";

/** The response of Consul 1.16.4 to `?expanded`. */
const { ExpandedPolicies, ExpandedRoles, ...token } = jsonDecoder(
  struct("Expanded", {
    ...AclToken.properties,
    ExpandedPolicies: list(AclPolicy),
    ExpandedRoles: list(AclRole),
  }),
  { unknown: "ignore" },
)(readFileSync(new URL("testdata/expanded-token.json", import.meta.url)));

test("gives identities the policies that Consul gives them", () => {
  const records = { policy: () => ExpandedPolicies?.[0], role: () => ExpandedRoles?.[0] };
  expect(expandToken(records, token)).toEqual({ ExpandedPolicies, ExpandedRoles });
  expect(tokenHash(token)).toEqual(token.Hash);
});

test("a token with the zero time does not expire", () => {
  expect(token.ExpirationTime).not.toBeNull();
  expect(isExpired(token, 2e12)).toBe(false);
});
