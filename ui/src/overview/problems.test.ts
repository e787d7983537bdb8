import { expect, test } from "vitest";
import { overviewOf, type Level } from "../../../src/status/index.ts";
import { problemsOf } from "./problems.ts";

const problem = (ID: string, Status: Level, Text: string) => ({ ID, Status, Text, Runbook: "" });

test("lists each problem once, the worst first, and causes before their effects", () => {
  const nodes = [
    { Node: "n1", Address: "", Status: "unreachable", Services: ["api", "db"] },
    { Node: "s2", Address: "", Status: "unreachable", Services: ["consul"], IsServer: true },
  ];
  const overview = overviewOf({
    Services: [
      { Name: "db", Critical: 1, ByNode: 1 },
      { Name: "api", Critical: 1, ByNode: 1, Passing: 1 },
      { Name: "web", Critical: 1, Passing: 1 },
      { Name: "mail", Maintenance: 1 },
      { Name: "cache", Maintenance: 1, Passing: 1 },
    ],
    Nodes: nodes,
    FailingChecks: [],
  });
  const Problems = [
    problem("backups:failed", "warning", "The last backup failed. The disk is full"),
    problem("servers:too-few", "warning", "The cluster stops if one server fails"),
    problem("members/n1", "warning", "n1 (10.0.0.1) is unreachable"),
    problem("servers/s1", "critical", "s1 is stalled: its disk is slow"),
    problem("disks:unknown", "unknown", "No response"),
    { ...problem("services/web", "warning", "web: 1 of 2 healthy"), Service: "web" },
    { ...problem("services/old", "critical", "old: lost its last instance"), Service: "old" },
  ];
  const topics = [
    { Name: "", Status: "critical", IsUnknown: true, Summary: "", Problems } as const,
  ];
  const impaired = [...overview.all.values()];

  const problems = problemsOf({ dc: "dc1", overview, impaired, nodes, checks: [], topics });
  expect(problems.map(({ title }) => title)).toEqual([
    "s1 is stalled",
    "old is down in dc1",
    "Node n1 is unreachable",
    "db is down in dc1",
    "The last backup failed",
    "s2 is unreachable",
    "web is degraded",
    "mail is in maintenance in dc1",
    "The cluster stops if one server fails",
  ]);
});
