import { expect, test } from "vitest";
import { authorizationConfig } from "./authorization.ts";
import type { SourceIntention } from "./proxy-snapshot.ts";

test("denies the sources whose permissions would make the rules too large", () => {
  const HTTP = { PathPrefix: `/${"x".repeat(100_000)}` };
  const Permissions = Array.from({ length: 13 }, () => ({ Action: "allow" as const, HTTP }));
  const intentions: readonly SourceIntention[] = [
    { SourceName: "a", Action: "deny", Permissions },
    { SourceName: "b", Action: "deny", Permissions },
    { SourceName: "c", Action: "allow" },
  ];
  const config = authorizationConfig("http", {
    intentions,
    isAllowedByDefault: true,
    trustDomain: "t",
  });
  const { rules } = config["typed_config"] as { rules: { policies: Record<string, object> } };
  expect(Object.keys(rules.policies)).toEqual(["intention-0", "intention-2", "intention-3"]);
  // The rule for all other sources does not apply to it either.
  expect(JSON.stringify(rules.policies["intention-3"])).toContain("(?i:b)");
});
