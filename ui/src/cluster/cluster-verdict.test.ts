import { expect, test } from "vitest";
import type { Level } from "../../../src/status/index.ts";
import { clusterVerdict } from "./cluster-verdict.ts";

function verdictOf(levels: Readonly<Record<string, Level>>, isPending = false) {
  const topics = Object.entries(levels).map(([Name, Status]) => ({
    Name,
    Status,
    Summary: "",
    IsUnknown: Status === "unknown",
    Problems: Status === "ok" ? [] : [{ ID: Name, Status, Text: `${Name} failed`, Runbook: "" }],
  }));
  return clusterVerdict({ level: "unknown", topics, ignored: [], isPending }, "dc1");
}

test("names the worst problem, even while other facts are missing", () => {
  expect(verdictOf({ Servers: "unknown", Backups: "warning", Disks: "critical" }, true)).toEqual({
    level: "critical",
    title: "The dc1 cluster has 2 problems",
    detail: "Disks failed",
  });
});

test("is not healthy while a topic is unknown or pending", () => {
  expect(verdictOf({ Servers: "ok", Disks: "unknown" }).detail).toBe("Could not check disks.");
  expect(verdictOf({ Servers: "ok" }, true).level).toBe("unknown");
});

test("mentions failing services without blaming the cluster", () => {
  const { level, detail } = verdictOf({ Servers: "ok", Services: "critical" });
  expect(level).toBe("ok");
  expect(detail).toContain("some services need attention");
});
