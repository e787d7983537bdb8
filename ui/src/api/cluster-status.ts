/**
 * The verdict of `rollcall status`, for the header, the banners and the pages.
 * cluster/watch-status.ts computes it.
 */
import { signal } from "@preact/signals";
import type {
  DatacenterFacts,
  Facts,
  Level,
  Problem,
  Status,
  Topic,
} from "../../../src/status/index.ts";

export interface ClusterStatus {
  readonly level: Level;
  readonly topics: readonly Topic[];
  /** The names of the topics that do not count for `level`. */
  readonly ignored: readonly string[];
  /** Whether other datacenters have yet to respond for the first time. */
  readonly isPending: boolean;
}

/** The verdict on the datacenter of the open page. Undefined while there is no current one. */
export const clusterStatus = signal<ClusterStatus | undefined>(undefined);

/** The facts behind that verdict, without those of other datacenters. */
export const ownFacts = signal<Facts | undefined>(undefined);
/** The leader and the replication of each datacenter that has responded or timed out, by name. */
export const datacenterFacts = signal<ReadonlyMap<string, DatacenterFacts>>(new Map());

/** The icon of each level. */
export const ICONS: Readonly<Record<Level, Status>> = {
  critical: "critical",
  warning: "warning",
  unknown: "none",
  ok: "passing",
};

export const isKnownProblem = ({ Status: level }: { readonly Status: Level }): boolean =>
  level === "critical" || level === "warning";

/** Whether a problem is one of the cluster itself, and not of a service that runs on it. */
export const isClusterProblem = (problem: Problem): boolean =>
  isKnownProblem(problem) && problem.Service === undefined;

const SERVER_TOPICS = new Set(["Servers", "Disks", "Certificates"]);

/** Returns the worst known problem of one server, such as its full disk. */
export function problemOfServer(topics: readonly Topic[], name: string): Problem | undefined {
  const problems = topics
    .flatMap(({ Name, Problems }) => (SERVER_TOPICS.has(Name) ? Problems : []))
    .filter((one) => isKnownProblem(one) && one.ID.endsWith(`/${name}`));
  return problems.find(({ Status: level }) => level === "critical") ?? problems[0];
}
