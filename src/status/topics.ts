/**
 * Turns the facts about a cluster into a verdict: the topics with their problems, which
 * `rollcall status`, the web UI and the notifications show.
 *
 *     const facts = await new FactReader({ get, clock, isAnonymous }).read({ timeoutMs }).complete;
 *     const { topics, outcomeOf } = judgeCluster(facts, { expect: { shop: 2 } });
 */
import type { Facts } from "./facts.ts";
import {
  gone,
  LEVELS,
  resolved,
  UNKNOWN,
  worstLevel,
  type Findings,
  type Level,
  type Outcome,
  type Problem,
} from "./findings.ts";
import { judgeDatacenters, judgePeers, judgeReplication } from "./link-topics.ts";
import { judgeMembers } from "./members-topic.ts";
import { judgeNotifications } from "./notifications-topic.ts";
import { judgePolicies } from "./policies-topic.ts";
import { judgeBackups, judgeCertificates, judgeDisks, judgeQuota } from "./resource-topics.ts";
import { judgeRollouts } from "./rollouts-topic.ts";
import { judgeServers } from "./servers-topic.ts";
import { judgeServices, type Expectations } from "./services-topic.ts";
import { judgeTokens } from "./tokens-topic.ts";

export interface Topic {
  readonly Name: string;
  /** The worst level of the problems, and at least `warning` if the summary counts a failure. */
  readonly Status: Level;
  /** Whether the topic may have more problems than the facts show, also if it is `critical`. */
  readonly IsUnknown: boolean;
  readonly Summary: string;
  /** The problems, worst first. */
  readonly Problems: readonly Problem[];
}

export interface ClusterVerdict {
  /** The topics that the cluster has, in the order of `TOPIC_NAMES`. */
  readonly topics: readonly Topic[];
  /**
   * Returns the state of the problem with this ID, which an earlier verdict had. A problem that is
   * missing from `topics` has not always ended: for example, the replication into an unreachable
   * datacenter is `unknown`, although its topic is not.
   */
  readonly outcomeOf: (id: string) => Outcome;
}

/** The function that judges each topic. It returns undefined if the cluster lacks the topic. */
const JUDGES: Readonly<
  Record<string, (facts: Facts, expect: Expectations) => Findings | undefined>
> = {
  Servers: judgeServers,
  Members: judgeMembers,
  Services: judgeServices,
  Rollouts: judgeRollouts,
  Backups: judgeBackups,
  Certificates: judgeCertificates,
  Tokens: judgeTokens,
  Policies: judgePolicies,
  Quota: judgeQuota,
  Disks: judgeDisks,
  Datacenters: judgeDatacenters,
  Peers: judgePeers,
  Replication: judgeReplication,
  Notifications: judgeNotifications,
};
export const TOPIC_NAMES: readonly string[] = Object.keys(JUDGES);

export function judgeCluster(
  facts: Facts,
  { expect = {} }: { readonly expect?: Expectations } = {},
): ClusterVerdict {
  const judged = Object.entries(JUDGES).flatMap(([name, judge]) => {
    const findings = judge(facts, expect);
    return findings === undefined ? [] : { findings, topic: topicOf(name, findings) };
  });
  const open = new Map(judged.flatMap(({ topic }) => topic.Problems).map((one) => [one.ID, one]));

  function outcomeOf(id: string): Outcome {
    const problem = open.get(id);
    if (problem !== undefined) return { kind: "open", problem };

    const [, topicName = "", name = ""] = /^(\w*)[^/]*\/?(.*)$/s.exec(id) ?? [];
    const found = judged.find(({ topic }) => topic.Name.toLowerCase() === topicName);
    if (found === undefined) return gone(`${name || topicName} is no longer listed`);
    const { topic, findings } = found;
    if (topic.IsUnknown) return UNKNOWN;
    // The summary of a topic with other problems describes those, and not the one that has ended.
    const text = topic.Status === "ok" ? `${topic.Name}: ${topic.Summary || "ok"}` : "";
    return findings.outcomeOf?.(name, id) ?? resolved(text);
  }

  const shown = judged.filter(({ findings }) => findings.isOmitted !== true);
  return { topics: shown.map(({ topic }) => topic), outcomeOf };
}

const topicOf = (Name: string, { Summary, Problems, isDegraded }: Findings): Topic => ({
  Name,
  Status: worstLevel([...Problems, { Status: isDegraded ? "warning" : "ok" }]),
  IsUnknown: Problems.some(({ Status }) => Status === "unknown"),
  Summary,
  Problems: LEVELS.flatMap((level) => Problems.filter(({ Status }) => Status === level)),
});
