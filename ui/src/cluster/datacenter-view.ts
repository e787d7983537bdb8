/**
 * Combines what is known about a datacenter into the content of its card. The verdicts are those
 * of `rollcall status -datacenter`.
 */
import type { DatacenterMap } from "@rollcall/client";
import {
  datacenterVerdict,
  isMeshDisabledAtSource,
  judgeCluster,
  serversOf,
  UNREACHABLE_RUNBOOK,
  type DatacenterFacts,
  type Facts,
  type Level,
  type Problem,
  type Topic,
} from "../../../src/status/index.ts";
import { isKnownProblem, problemOfServer } from "../api/cluster-status.ts";
import { coordinatesOf, medianMs } from "../nodes/round-trip.ts";

export interface DatacenterSources {
  readonly name: string;
  /** The datacenter of the agent, from which round trips count. */
  readonly own: string;
  /** The leader and the replication. Undefined until the first response or timeout. */
  readonly link: DatacenterFacts | undefined;
  /** All other facts, which arrive later. */
  readonly facts: Facts | undefined;
  /** The names of the servers in the last facts, which may be from before a failure. */
  readonly formerServers: readonly string[];
  readonly coordinates: readonly DatacenterMap[];
}

export interface ServerView {
  readonly name: string;
  readonly isLeader: boolean;
  readonly level: Level;
}

export interface DatacenterView {
  readonly name: string;
  readonly state: "pending" | "unreachable" | "no-leader" | "available";
  /** A known problem counts more than an unknown topic here, because it tells more. */
  readonly level: Level;
  /** Undefined for the agent's own datacenter, and if there is no estimate. */
  readonly roundTripMs: number | undefined;
  readonly servers: readonly ServerView[];
  /** Whether the datacenter itself has listed `servers`. Otherwise some may be missing. */
  readonly hasAllServers: boolean;
  /** The address of the leader, if the token may not see which of the servers has it; else "". */
  readonly leaderAddress: string;
  /** The number of services, or of their problems, in words; "" if it is unknown. */
  readonly services: string;
  /** The data that the datacenter is set up to copy, in words; "" if there is none. */
  readonly replication: string;
  /** The known problems, worst first. */
  readonly problems: readonly Problem[];
  /** The names of the topics that may have further problems, in lower case. */
  readonly unknownTopics: readonly string[];
}

const LIST = new Intl.ListFormat("en");

export function datacenterViewOf(sources: DatacenterSources): DatacenterView {
  const { name, link, coordinates } = sources;
  const state = stateOf(link);
  // Facts from before a failure would show healthy servers in a dead datacenter.
  const isCurrent = sources.facts?.leader.value === link?.leader.value && state !== "unreachable";
  const facts = isCurrent ? sources.facts : undefined;
  const topics = facts === undefined || link === undefined ? [] : topicsOf(facts, link);

  const known = topics.flatMap(({ Problems }) => Problems.filter(isKnownProblem));
  const problems = [
    ...(link !== undefined && state !== "available" && facts === undefined ? [outageOf(link)] : []),
    ...known.filter(({ Status }) => Status === "critical"),
    ...known.filter(({ Status }) => Status === "warning"),
  ];
  const unknownTopics = topics.filter((one) => one.IsUnknown).map(({ Name }) => Name.toLowerCase());
  const isComplete = facts !== undefined && unknownTopics.length === 0;

  const servers = serverViewsOf({ ...sources, facts }, topics);
  const services = topics.find(({ Name }) => Name === "Services");
  return {
    name,
    state,
    level: problems[0]?.Status ?? (isComplete ? "ok" : "unknown"),
    roundTripMs: state === "unreachable" ? undefined : medianMs(coordinates, sources.own, name),
    servers,
    hasAllServers: facts !== undefined && serversOf(facts).length > 0,
    leaderAddress: servers.some(({ isLeader }) => isLeader) ? "" : (link?.leader.value ?? ""),
    services: services === undefined || services.Status === "unknown" ? "" : services.Summary,
    replication: link === undefined ? "" : replicationText(link),
    problems,
    unknownTopics,
  };
}

function stateOf(link: DatacenterFacts | undefined): DatacenterView["state"] {
  if (link === undefined) return "pending";
  if (link.leader.error !== undefined) return "unreachable";
  return link.leader.value ? "available" : "no-leader";
}

function topicsOf(facts: Facts, link: DatacenterFacts): readonly Topic[] {
  const { topics } = judgeCluster({ ...facts, datacenters: { value: [link], isPartial: false } });
  return topics.filter(({ Name }) => Name !== "Members" || facts.remoteDatacenter === undefined);
}

const outageOf = ({ name, leader }: DatacenterFacts): Problem => ({
  ID: `datacenters/${name}`,
  Status: "critical",
  Text: datacenterVerdict(name, leader).text,
  Runbook: leader.error === undefined ? "docs/runbooks/loss-of-quorum.md" : UNREACHABLE_RUNBOOK,
});

function serverViewsOf(
  { name: dc, link, facts, formerServers, coordinates }: DatacenterSources,
  topics: readonly Topic[],
): readonly ServerView[] {
  const reported = facts === undefined ? [] : serversOf(facts);
  // Without `operator:read`, the catalog may still tell which node has the leader's address.
  const host = link?.leader.value?.replace(/:\d+$/, "").replaceAll(/[[\]]/g, "");
  const nodes = facts?.catalog.value?.Nodes?.filter(({ Address }) => Address === host) ?? [];
  // The coordinates need no permission, but lack the servers that gossip has not probed yet.
  const located = coordinatesOf(coordinates, dc).map(({ Node }) => Node);
  const guessed = [...new Set([...formerServers, ...located])].toSorted();
  const names = reported.length > 0 ? reported.map(({ Name }) => Name) : guessed;
  const atHost = names.filter((name) => nodes.some(({ Node }) => Node === name));
  const leader =
    reported.find(({ Role }) => Role === "leader")?.Name ?? (atHost.length === 1 ? atHost[0] : "");

  return names.map((name) => {
    const isCurrent = reported.some((one) => one.Name === name && one.Condition === "current");
    const level = problemOfServer(topics, name)?.Status ?? (isCurrent ? "ok" : "unknown");
    return { name, isLeader: name === leader, level };
  });
}

function replicationText({ acls, replications }: DatacenterFacts): string {
  const copies = [
    ...(acls.value?.Enabled ? [{ kind: "ACLs", From: acls.value.SourceDatacenter }] : []),
    ...(replications.value ?? [])
      .filter((state) => !isMeshDisabledAtSource(state))
      .map(({ Type, From }) => ({ kind: Type, From })),
  ];
  return [...new Set(copies.map(({ From }) => From))]
    .map((source) => {
      const kinds = copies.filter(({ From }) => From === source).map(({ kind }) => kind);
      return `${LIST.format(new Set(kinds))} from ${source}`;
    })
    .join("; ")
    .replace(/^./, (first) => first.toUpperCase());
}

export const isDown = ({ state }: DatacenterView): boolean =>
  state === "unreachable" || state === "no-leader";

/** Returns the heading of the page, which names the worst state among the datacenters. */
export function datacentersTitle(all: readonly DatacenterView[]): string {
  const some = (found: readonly DatacenterView[], one: string, many: string): string =>
    found.length === 1
      ? `${found[0]?.name} ${one}`
      : `${found.length} of ${all.length} datacenters ${many}`;

  const down = all.filter(isDown);
  if (down.length > 0) {
    const one = down[0]?.state === "unreachable" ? "is unreachable" : "has no leader";
    return some(down, one, "are unavailable");
  }
  const impaired = all.filter(({ problems }) => problems.length > 0);
  if (impaired.length > 0) return some(impaired, "needs attention", "need attention");
  if (all.some(({ state }) => state === "pending")) return "Datacenters";

  const adjective = all.every(({ level }) => level === "ok") ? "healthy" : "reachable";
  return all.length === 1
    ? `The only datacenter is ${adjective}`
    : `All ${all.length} datacenters are ${adjective}`;
}
