import { expect, test } from "vitest";
import { refused } from "../../errors/index.ts";
import { isUnknownRecord } from "./refusals.ts";

test.each([
  ["Consul 1.8 and Rollcall 2.0", "service", "Unknown service 'web'"],
  ["Consul 1.16", "service", "Unknown service ID 'web'"],
  ["Consul 1.16", "check", "Unknown check ID 'web'"],
] as const)("recognizes how servers of %s refuse to deregister an unknown %s", (_, kind, text) => {
  expect(isUnknownRecord(refused(`rpc error making call: ${text}`), kind)).toBe(true);
});
