import type { FailingCheck, ServiceState } from "@rollcall/client";
import { expect, test } from "vitest";
import { currentOverview } from "./current-overview.ts";
import { PLANNED_MAX_MS, PLANNED_OUTPUTS } from "./process-checks.ts";
import { overviewOf } from "./services-overview.ts";

const RESTART: FailingCheck = {
  Node: "n1",
  CheckID: "web-1:run",
  Name: "Process",
  Status: "critical",
  ServiceName: "web",
  ServiceID: "web-1",
  Output: PLANNED_OUTPUTS.restarting,
  Since: "1970-01-01T00:00:01Z",
};

const overviewWith = (web: Partial<ServiceState>, FailingChecks: FailingCheck[] = []) =>
  overviewOf({ Services: [{ Name: "web", ...web }], Nodes: [], FailingChecks });

test.each([
  ["beside a serving instance", { Passing: 1 }, PLANNED_MAX_MS - 1, "restarting", 0],
  ["that is stuck", { Passing: 1 }, PLANNED_MAX_MS, "critical", 1],
  ["of the only instance", {}, 0, "critical", 1],
  ["beside a failing instance", { Passing: 1, Critical: 2 }, 0, "critical", 1],
  ["beside maintenance", { Passing: 1, Maintenance: 1 }, 0, "maintenance", 0],
])("judges a restart %s", (_, counts, ageMs, status, affectedCount) => {
  const ofChecks = overviewWith({ Critical: 1, ...counts }, [RESTART]);
  const overview = currentOverview(ofChecks, { nowWallMs: 1000 + ageMs });
  expect(overview).toMatchObject({ affectedCount, total: 1 });
  expect(overview.all.get("web")?.status).toBe(status);
});

test("a service whose rollout has stopped needs attention, although it is serving", () => {
  const ofChecks = overviewWith({ Passing: 2, RolloutProblem: "rejected by web-1 on n1: oops" });
  expect(currentOverview(ofChecks, { nowWallMs: 0 })).toMatchObject({
    attention: [{ status: "passing", reason: "Rollout rejected by web-1 on n1: oops" }],
    healthy: [],
    affectedCount: 1,
  });
});

test("lists a lost service as critical, unless it has returned since the report", () => {
  const losses = new Map(["db", "web"].map((name) => [name, "lost its last instance"]));
  expect(currentOverview(overviewWith({ Passing: 1 }), { nowWallMs: 0, losses })).toMatchObject({
    attention: [{ name: "db", status: "critical", total: 0, reason: "Lost its last instance" }],
    healthy: [{ name: "web" }],
    total: 2,
  });
});
