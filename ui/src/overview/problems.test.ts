import type { ServiceState } from "@rollcall/client";
import { expect, test } from "vitest";
import {
  currentOverview,
  NO_FAULTS,
  overviewOf,
  type Level,
  type Problem,
} from "../../../src/status/index.ts";
import { problemsOf } from "./problems.ts";
import { verdictOf } from "./verdict.ts";

const problem = (ID: string, Status: Level, Text: string) => ({ ID, Status, Text, Runbook: "" });

test("lists each problem once, the worst first, and causes before their effects", () => {
  const nodes = [
    { Node: "n1", Address: "", Status: "unreachable", Services: ["api", "db"] },
    { Node: "s2", Address: "", Status: "unreachable", Services: ["consul"], IsServer: true },
  ];
  const ofChecks = overviewOf({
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
  const losses = new Map([["old", "lost its last instance"]]);
  const overview = currentOverview(ofChecks, { nowWallMs: 0, losses });
  const Problems = [
    problem("backups:failed", "warning", "The last backup failed. The disk is full"),
    problem("servers:too-few", "warning", "Losing one server would cause an outage"),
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

  const problems = problemsOf({
    dc: "dc1",
    overview,
    impaired,
    nodes,
    services: [],
    checks: [],
    topics,
  });
  expect(problems.map(({ title }) => title)).toEqual([
    "s1 is stalled",
    "Node n1 is unreachable",
    "db is down in dc1",
    "old is down in dc1",
    "The last backup failed",
    "s2 is unreachable",
    "web is degraded",
    "mail is in maintenance in dc1",
    "Losing one server would cause an outage",
  ]);
});

function listProblems(services: ServiceState[], Problems: Problem[], faults = NO_FAULTS) {
  const overview = overviewOf({ Services: services, Nodes: [], FailingChecks: [] }, faults);
  const impaired = [...overview.attention, ...overview.maintenance];
  const topics = [
    { Name: "", Status: "warning", IsUnknown: false, Summary: "", Problems } as const,
  ];
  return problemsOf({
    dc: "dc1",
    overview,
    impaired,
    nodes: [],
    services,
    checks: [],
    topics,
  });
}

test("names a denied token once, also for a service that fails or could not register", () => {
  const names = ["web", "db", "new"];
  const text = "Its token is denied on n1, so its changes do not reach the catalog";
  const problems = listProblems(
    [
      { Name: "web", Passing: 1 },
      { Name: "db", Critical: 1 },
    ],
    names.map((Service) => ({
      ...problem(`services:denied/${Service}`, "warning", `${Service}: ${text}`),
      Service,
    })),
    { ...NO_FAULTS, denied: new Map([["n1", names]]) },
  );
  expect(problems.map(({ title }) => title)).toEqual([
    "db is down in dc1",
    "db cannot update the catalog",
    "new cannot update the catalog",
    "web is degraded",
  ]);
});

test("lists a stopped rollout once, and does not say that it has failed over", () => {
  const RolloutProblem = "rejected by web-1 on n1: exit status 3";
  const judged = problem("rollouts/web", "warning", `web: rollout ${RolloutProblem}`);
  const problems = listProblems(
    [{ Name: "web", Maintenance: 1, RolloutProblem }],
    [{ ...judged, Service: "web" }],
  );
  expect(problems.map(({ id }) => id)).toEqual(["rollouts/web", "services/web"]);

  const { title } = verdictOf({
    dc: "dc1",
    problems,
    failovers: new Map([["web", { state: "failed-over", answering: "dc2", answerCount: 1 }]]),
    connection: "connected",
    unknown: [],
    isDenied: false,
    counts: { services: 1, maintenance: 1, nodes: 1, datacenters: 2 },
    lastResolvedMs: undefined,
    nowMs: 0,
  });
  expect(title).toBe("The web rollout has stopped");
});
