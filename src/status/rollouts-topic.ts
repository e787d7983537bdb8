/**
 * The `Rollouts` topic of `rollcall status`: the services whose new settings have failed, or are
 * rejected or blocked. It uses only the catalog, because a monitoring token can't read keys.
 * Without a problem, it is omitted.
 */
import type { ServiceState } from "@rollcall/client";
import type { Facts } from "./facts.ts";
import { gone, problem, resolved, UNKNOWN, type Findings, type Problem } from "./findings.ts";
import { SEVERAL_CHANGES } from "./run-metadata.ts";

const RUNBOOK = "docs/runbooks/rollouts.md";

export const rolloutProblemsOf = (services: readonly ServiceState[]): Problem[] =>
  services.flatMap(({ Name, RolloutProblem }) =>
    RolloutProblem ? problemOf(Name, RolloutProblem) : [],
  );

export function judgeRollouts({ catalog, leader }: Facts): Findings {
  const services = catalog.value?.Services ?? [];
  const Problems = rolloutProblemsOf(services);
  // The `Services` topic already reports each of these causes.
  const isBlind = catalog.error !== undefined || catalog.isPartial || !leader.value;

  const { length } = Problems;
  const count = length === 1 ? "1 rollout needs" : `${length} rollouts need`;
  return {
    Summary: length === 0 ? "" : `${count} attention`,
    Problems,
    isOmitted: Problems.length === 0,
    outcomeOf(name) {
      if (isBlind) return UNKNOWN;
      const service = services.find(({ Name }) => Name === name);
      if (service === undefined) return gone(`${name}: the rollout has no instances left`);

      // If all instances are critical, there may be no wrapper left to report the problem.
      if (!service.Passing && !service.Warning && !service.Unchecked) return UNKNOWN;
      return resolved(`${name}: the rollout is no longer blocked`);
    },
  };
}

/**
 * Returns a function that adds a recent change of the settings to a failing service's problem. A
 * complete rollout stays, so only an operator can decide whether it is the cause.
 */
export function recentChanges(services: readonly ServiceState[]): (found: Problem) => Problem {
  const hints = new Map(services.map(({ Name, RecentChange }) => [Name, hintOf(RecentChange)]));

  return (found) => {
    const hint = hints.get(found.Service ?? "");
    if (hint === undefined || found.IsPlanned) return found;
    const extend = (text: string): string => `${text.replace(/\.$/, "")}. ${hint}`;
    const { Text, TextWithoutOutput: short } = found;
    return { ...found, Text: extend(Text), ...(short && { TextWithoutOutput: extend(short) }) };
  };
}

function hintOf(change = ""): string | undefined {
  if (change === SEVERAL_CHANGES) {
    return "Its settings changed recently, possibly in several writes. To find them: rollcall history -kind=key";
  }
  // Any instance can publish any text, and an operator may paste the command.
  if (!/^\d+$/.test(change)) return undefined;
  return `Its settings changed recently, at index ${change}. To revert: rollcall undo ${change}`;
}

/** Returns a warning for each service that might not start during an outage. */
export const unsavedProblemsOf = (services: readonly ServiceState[]): Problem[] =>
  services.flatMap(({ Name: Service, Unsaved }) => {
    if (!Unsaved) return [];
    const start = `${Service}: an instance cannot save its state`;
    const text = `${start}: ${Unsaved.replaceAll(/\s+/g, " ")}`;
    const runbook = `${RUNBOOK}#an-instance-cannot-save-its-state`;
    const found = problem(`services:unsaved/${Service}`, "warning", text, runbook);
    return { ...found, Service, TextWithoutOutput: start };
  });

/** @param reported such as "rejected by orders-8080 on web-1: exit status 3", or any other text */
function problemOf(Service: string, reported: string): Problem {
  const line = reported.replaceAll(/\s+/g, " ");
  const start = `${Service}: rollout`;
  // The reason can quote a check's output, or the name of a key.
  const [withoutReason = "blocked"] =
    /^(?:failed at|rejected by|blocked by) .*?(?=: )/.exec(line) ?? [];
  return {
    ...problem(`rollouts/${Service}`, "warning", `${start} ${line}`, RUNBOOK),
    Service,
    TextWithoutOutput: `${start} ${withoutReason}`,
  };
}
