/** The heading of the Cluster page, and its text for a chat. */
import type { Level } from "../../../src/status/index.ts";
import { isClusterProblem, isKnownProblem, type ClusterStatus } from "../api/cluster-status.ts";

export interface ClusterVerdict {
  readonly level: Level;
  readonly title: string;
  readonly detail: string;
}

const LIST = new Intl.ListFormat("en");

/** Judges the cluster itself. A failing service is mentioned, but is not a fault of the cluster. */
export function clusterVerdict(status: ClusterStatus | undefined, dc: string): ClusterVerdict {
  const checking = { level: "unknown", title: `The ${dc} cluster`, detail: "Checking…" } as const;
  if (status === undefined) return checking;

  const topics = status.topics.filter(
    ({ Name }) => Name !== "Services" && !status.ignored.includes(Name),
  );
  const problems = topics.flatMap(({ Problems }) => Problems).filter(isClusterProblem);
  const worst = problems.find(({ Status }) => Status === "critical") ?? problems[0];
  if (worst !== undefined) {
    const count = problems.length === 1 ? "a problem" : `${problems.length} problems`;
    return { level: worst.Status, title: `The ${dc} cluster has ${count}`, detail: worst.Text };
  }
  if (status.isPending) return checking;

  const names = topics.filter(({ IsUnknown }) => IsUnknown).map(({ Name }) => Name.toLowerCase());
  if (names.length > 0) {
    return {
      level: "unknown",
      title: `The status of ${dc} is partly unknown`,
      detail: `Could not check ${LIST.format(names)}.`,
    };
  }

  const hasFailingServices = status.topics.some(
    (topic) => ["Services", "Rollouts"].includes(topic.Name) && isKnownProblem(topic),
  );
  const detail = hasFailingServices
    ? "Its servers and agents are working, but some services need attention."
    : "Its servers and agents are working.";
  return { level: "ok", title: `The ${dc} cluster is healthy`, detail };
}

export const reportOf = ({ level, topics }: ClusterStatus, dc: string): string =>
  [
    `Status of ${dc}: ${level}`,
    ...topics.flatMap(({ Name, Status, Summary, Problems }) => [
      `${Name}: ${Status}${Summary && `. ${Summary}`}`,
      ...Problems.map(({ Text }) => `  - ${Text}`),
    ]),
  ].join("\n");
