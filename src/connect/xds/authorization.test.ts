import { expect, test } from "vitest";
import { startCpuTimer } from "../../platform/testkit.ts";
import { authorizationConfig, nextGeneration } from "./authorization.ts";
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

test("compares thousands of sources with long names in linear time", () => {
  const intentions = Array.from({ length: 2400 }, (_, at): SourceIntention => ({
    SourceName: `a${"Σ".repeat(at < 24 ? 7900 : 0)}${at}`,
    Action: "allow",
  }));
  const access = { intentions, isAllowedByDefault: false, trustDomain: "t" };
  const cpuSeconds = startCpuTimer();
  const first = nextGeneration(undefined, access);
  expect(nextGeneration(first, { ...access, isAllowedByDefault: true }).id).toBe(first.id);
  expect(nextGeneration(first, { ...access, intentions: intentions.slice(1) }).id).not.toBe(
    first.id,
  );
  expect(cpuSeconds()).toBeLessThan(2);
});

test("denies all further sources after megabytes of names, despite a wildcard", () => {
  const names = Array.from({ length: 300 }, (_, at) => String(at).padEnd(8000, "a"));
  const intentions = [...names, "*"].map((SourceName): SourceIntention => ({
    SourceName,
    Action: "allow",
  }));
  const config = authorizationConfig("tcp", {
    intentions,
    isAllowedByDefault: true,
    trustDomain: "t",
  });
  const { rules } = config["typed_config"] as { rules: { policies: Record<string, object> } };
  expect(Object.keys(rules.policies)).toHaveLength(65);
  expect(JSON.stringify(rules).includes("not_id")).toBe(false);
});

test("matches a part of a header, in any case", () => {
  const HTTP = { Header: [{ Name: "x", Contains: "bot", IgnoreCase: true }] };
  const intentions = [
    { SourceName: "a", Action: "", Permissions: [{ Action: "deny", HTTP }] },
  ] as const;
  const config = authorizationConfig("http", {
    intentions,
    isAllowedByDefault: true,
    trustDomain: "t",
  });
  expect(JSON.stringify(config)).toContain('"string_match":{"contains":"bot","ignore_case":true}');
});
