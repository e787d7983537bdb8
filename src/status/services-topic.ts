/**
 * The `Services` topic of `rollcall status`. Each service has at most one problem with its health,
 * one with its token, and one with its state files.
 */
import type { CatalogSummary } from "@rollcall/client";
import { currentOverview, lossesOf } from "./current-overview.ts";
import { NEEDS_LEADER, type Facts } from "./facts.ts";
import {
  gone,
  problem,
  resolved,
  unknown,
  UNKNOWN,
  unread,
  type Findings,
  type Level,
  type Problem,
} from "./findings.ts";
import { deniedTexts, unsyncedTexts } from "./member-faults.ts";
import { FAULT_RUNBOOKS, faultsOf } from "./members-topic.ts";
import { recentChanges, unsavedProblemsOf } from "./rollouts-topic.ts";
import {
  isProblem,
  overviewOf,
  overviewTitle,
  worstFirst,
  type Overview,
  type ServiceHealth,
} from "./services-overview.ts";

/** The least number of healthy instances, by the name of the service. */
export type Expectations = Readonly<Record<string, number>>;

const CHECK_RUNBOOK = "docs/runbooks/bad-check.md#find-the-check";
const DENIED_RUNBOOK = "docs/runbooks/tokens.md#a-service-token-is-denied";
const MISSING_RUNBOOK = "docs/operate/troubleshooting.md#a-service-is-missing";

/** The reader returns the same summary while the catalog does not change. */
const overviews = new WeakMap<CatalogSummary, Overview>();

export function judgeServices(facts: Facts, expect: Expectations): Findings {
  const { catalog } = facts;
  if (catalog.error !== undefined) return unread("services", catalog);
  const ofChecks = overviews.get(catalog.value) ?? overviewOf(catalog.value);
  overviews.set(catalog.value, ofChecks);
  const overview = currentOverview(ofChecks, { nowWallMs: facts.nowWallMs });
  const healthOf = (name: string) => overview.all.get(name) ?? sidecarHealth(catalog.value, name);

  const { attention, onFailingNodes, maintenance } = overview;
  const impaired = [...attention, ...onFailingNodes, ...maintenance].toSorted(worstFirst);
  // A token that sees only some instances cannot count them.
  const missed = Object.entries(catalog.isPartial ? {} : expect).flatMap(([name, least]) =>
    judgeExpectation(name, healthOf(name), least),
  );
  const missedNames = new Set(missed.map(({ Service }) => Service));
  const withChange = recentChanges(catalog.value.Services ?? []);
  const problems = [
    ...missed.map(withChange),
    ...judgeLosses(facts).filter(
      ({ Service = "" }) => !missedNames.has(Service) && healthOf(Service) === undefined,
    ),
    ...impaired
      .filter(({ name }) => !missedNames.has(name))
      .flatMap(judgeService)
      .map(withChange),
    ...unsavedProblemsOf(catalog.value.Services ?? []),
    ...judgeDeniedTokens(facts),
  ];
  const affectedCount = new Set(problems.map(({ Service }) => Service)).size;

  const doubts = doubtsOf(facts);
  // A title such as "All 3 services are healthy" would contradict the doubts.
  const isMisleading = doubts.length > 0 && problems.length === 0;
  return {
    Summary: isMisleading
      ? ""
      : overviewTitle({ ...overview, affectedCount }) + absenceNote(overview),
    Problems: [...doubts, ...problems],
    outcomeOf(name, id) {
      if (id.startsWith("services:denied/")) {
        const isBlind = facts.members.error !== undefined || facts.members.isPartial;
        return isBlind ? UNKNOWN : resolved(`${name}: no agent reports a denied token`);
      }
      if (id.startsWith("services:unsaved/")) return resolved(`${name}: no state is unsaved`);
      if (!id.startsWith("services/")) return undefined;
      const health = healthOf(name);
      if (health?.counts.restarting) return UNKNOWN;
      return (health === undefined ? gone : resolved)(countText(name, health));
    },
  };
}

/**
 * Returns the end of the summary for the instances that get no traffic, but are no problem.
 * Maintenance is easy to forget, and a start may yet fail.
 */
function absenceNote({ all }: Overview): string {
  const noteOf = (status: "maintenance" | "restarting", words: string): string[] => {
    let count = 0;
    for (const { counts } of all.values()) count += counts[status];
    return count === 0 ? [] : [`${count} ${count === 1 ? "instance" : "instances"} ${words}`];
  };
  const notes = [
    ...noteOf("maintenance", "in maintenance"),
    ...noteOf("restarting", "starting or stopping"),
  ];
  return notes.length === 0 ? "" : ` (${notes.join(", ")})`;
}

/** Returns the health of a sidecar proxy, which the overview has only as a part of its service. */
function sidecarHealth(catalog: CatalogSummary, name: string): ServiceHealth | undefined {
  const proxy = catalog.Services?.find(({ Name }) => Name === name);
  return proxy && overviewOf({ Services: [proxy], Nodes: [], FailingChecks: [] }).all.get(name);
}

const countText = (name: string, health: ServiceHealth | undefined): string =>
  health === undefined
    ? `${name}: no instances are registered`
    : `${name}: ${health.passing} of ${health.total} healthy`;

const serviceProblem = (Service: string, level: Level, text: string, runbook: string): Problem => ({
  ...problem(`services/${Service}`, level, text, runbook),
  Service,
});

/** Returns a problem whose text ends with the worst check of the service. */
function checkProblem(health: ServiceHealth, level: Level, start: string): Problem {
  const { name, reason, reasonWithoutOutput } = health;
  const found = serviceProblem(name, level, reason ? `${start}. ${reason}` : start, CHECK_RUNBOOK);
  if (reason === reasonWithoutOutput) return found;
  return { ...found, TextWithoutOutput: `${start}. ${reasonWithoutOutput}` };
}

function judgeService(health: ServiceHealth): Problem[] {
  const { name, status, counts, passing, total } = health;
  // This comes first, because the sidecar of an instance in maintenance mode may be stopped.
  if (counts.maintenance === total) {
    const text = `${name}: all instances are in maintenance mode, so lookups return nothing`;
    return [serviceProblem(name, "warning", text, MISSING_RUNBOOK)];
  }
  if (!isProblem(status)) return [];
  // An instance that keeps crashing counts as a warning, but callers can't rely on it.
  const isDown = passing === 0 && (counts.warning === 0 || health.isCrashing);
  const level = isDown ? "critical" : "warning";
  const found = checkProblem(health, level, countText(name, health));
  return [health.plannedSinceMs !== undefined ? { ...found, IsPlanned: true } : found];
}

function judgeExpectation(
  name: string,
  health: ServiceHealth | undefined,
  least: number,
): Problem[] {
  if ((health?.passing ?? 0) >= least) return [];
  const text = `${countText(name, health)}, ${least} expected`;
  if (health !== undefined && (isProblem(health.status) || health.counts.restarting > 0)) {
    return [checkProblem(health, "critical", text)];
  }
  const count = health?.counts.maintenance ?? 0;
  const note = count === 0 ? "" : `. ${count} in maintenance mode`;
  return [serviceProblem(name, "critical", text + note, MISSING_RUNBOOK)];
}

/** Returns a problem for each service that has lost its last instance, and is still looked up. */
function judgeLosses({ reports }: Facts): Problem[] {
  const runbook = "docs/runbooks/bad-check.md#no-instance-is-left";
  return [...lossesOf(reports)].map(([name, reason]) =>
    serviceProblem(name, "critical", `${name}: ${reason}`, runbook),
  );
}

/** Also reports the services that a denied token keeps out of the catalog. */
function judgeDeniedTokens({ members }: Facts): Problem[] {
  return [...deniedTexts(faultsOf(members))].map(([Service, text]) => ({
    ...problem(`services:denied/${Service}`, "warning", `${Service}: ${text}`, DENIED_RUNBOOK),
    Service,
  }));
}

/** Returns the reasons why the catalog may not show the true state of all services. */
function doubtsOf({ catalog, leader, members }: Facts): Problem[] {
  const hidden = `The token ${catalog.isAssumed ? "may not" : "cannot"} see all services: it needs service:read and node:read for all names`;
  const faults = faultsOf(members);
  const unsynced = unsyncedTexts(faults, [...faults.unsynced.keys()]).join(" ");
  return [
    ...(catalog.isPartial
      ? [unknown("services:hidden", hidden, ["service:read", "node:read"])]
      : []),
    ...(leader.value ? [] : [unknown("services:no-leader", NEEDS_LEADER)]),
    ...(unsynced
      ? [problem("services:unsynced", "warning", unsynced, FAULT_RUNBOOKS.unsynced)]
      : []),
  ];
}
