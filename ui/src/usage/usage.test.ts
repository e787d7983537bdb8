import type { UsageVerdict } from "@rollcall/client";
import { expect, test } from "vitest";
import { keyVerdicts, lastUseText, stateOf } from "./usage.ts";

const verdict = (Name: string, Verdict: string, LastUse: string | null = null): UsageVerdict => ({
  Kind: "key",
  Name,
  Description: "",
  Verdict,
  Reason: "",
  LastUse,
  LastNode: "",
});

test.each([
  ["used", "2027-01-31T11:59:00Z", "used just now"],
  ["used", "2027-01-25T12:00:00Z", "used 6 days ago"],
  ["unused", null, "unused for 30 days"],
  ["unused", "2026-12-22T12:00:00Z", "unused, last used 40 days ago"],
  ["unknown", null, "usage unknown"],
  ["unknown", "2026-12-22T12:00:00Z", "usage unknown, last seen 40 days ago"],
  ["a verdict of a later version", null, "usage unknown"],
])("words the verdict %s with the last use %s", (state, lastUse, text) => {
  expect(lastUseText(verdict("a", state, lastUse), { Now: "2027-01-31T12:00:00Z" }, "30d")).toBe(
    text,
  );
});

test.each([
  ["old/", "unused", "unknown"],
  ["old/a/", "unused", "unused"],
  ["old/a/deep/key", "unused", "unused"],
  ["old/b", "unused", "unused"],
  ["old/new", "unknown", "unknown"],
  ["older/", "used", "used"],
  ["doubtful/", "unknown", "unknown"],
  ["missing/", "unknown", "unknown"],
  ["banner", "unused", "unused"],
])("calls the entry %s %s, and %s if keys may be hidden", (entry, ...expected) => {
  const verdicts = [
    ...["old/a/", "old/b", "older/a/", "doubtful/a", "banner"].map((name) =>
      verdict(name, "unused"),
    ),
    verdict("older/b/", "used"),
    verdict("older/c/", "unknown"),
    verdict("doubtful/b", "unknown"),
  ];
  expect(["", "Denied."].map((doubt) => stateOf(keyVerdicts(verdicts, doubt)(entry)))).toEqual(
    expected,
  );
});
