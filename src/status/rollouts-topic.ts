/**
 * The `Rollouts` topic of `rollcall status`: the services whose new settings have failed, or are
 * rejected or blocked. It uses only the catalog, because a monitoring token can't read keys.
 * It also names leftover `.run/` keys. Without a problem, it is omitted.
 */
import type { ServiceState } from "@rollcall/client";
import type { Facts } from "./facts.ts";
import {
  gone,
  problem,
  resolved,
  unknown,
  UNKNOWN,
  type Findings,
  type Problem,
} from "./findings.ts";

const RUNBOOK = "docs/runbooks/rollouts.md";
const NAMES_MAX = 3;

export const rolloutProblemsOf = (services: readonly ServiceState[]): Problem[] =>
  services.flatMap(({ Name, RolloutProblem }) =>
    RolloutProblem ? problemOf(Name, RolloutProblem) : [],
  );

export function judgeRollouts({ catalog, leader, reports }: Facts): Findings {
  const services = catalog.value?.Services ?? [];
  const rollouts = rolloutProblemsOf(services);
  const Problems = [...rollouts, ...judgeLeftovers(reports)];
  // The `Services` topic already reports each of these causes.
  const isBlind = catalog.error !== undefined || catalog.isPartial || !leader.value;

  const { length } = rollouts;
  const count = length === 1 ? "1 rollout needs" : `${length} rollouts need`;
  return {
    Summary: length === 0 ? "" : `${count} attention`,
    Problems,
    isOmitted: Problems.length === 0,
    outcomeOf(name) {
      // The topics `Certificates` and `Disks` already show why there are no reports.
      if (name === "") return reports.error ? UNKNOWN : resolved("No .run/ keys are left");
      if (isBlind) return UNKNOWN;
      const service = services.find(({ Name }) => Name === name);
      if (service === undefined) return gone(`${name}: the rollout has no instances left`);

      // If all instances are critical, there may be no wrapper left to report the problem.
      if (!service.Passing && !service.Warning && !service.Unchecked) return UNKNOWN;
      return resolved(`${name}: the rollout is no longer blocked`);
    },
  };
}

/** Names the `.run/` folders of version 2.0, whose keys can hold old secrets. */
function judgeLeftovers(reports: Facts["reports"]): Problem[] {
  const servers = (reports.value?.Servers ?? []).filter(({ Error }) => Error === "");
  const folders = servers.flatMap(({ LeftoverFolders }) => LeftoverFolders ?? []);
  if (folders.length === 0) {
    // A server that is behind has not searched the current keys.
    const isScanning = servers.some(({ IsScanningKeys }) => IsScanningKeys);
    const hasScanned = servers.some(
      ({ IsScanningKeys, Condition }) => !IsScanningKeys && Condition === "current",
    );
    const text = "The servers haven't finished searching for leftover .run/ keys";
    return isScanning && !hasScanned ? [unknown("rollouts:unknown", text)] : [];
  }

  const names = [...new Set(folders)].filter((name) => name !== "").toSorted();
  const more = names.length > NAMES_MAX || folders.includes("") ? " and more" : "";
  const advice =
    names.length === 0
      ? "You need key:read to see where they are"
      : `Delete ${names.slice(0, NAMES_MAX).join(", ")}${more}`;
  const text = `Leftover .run/ keys may hold old secrets. ${advice}`;
  return [problem("rollouts:leftover-keys", "warning", text, `${RUNBOOK}#leftover-run-keys`)];
}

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
