/** The heading of Overview, which names the worst problem. It is green only if all is known. */
import { NO_SERVER, type Status } from "../../../src/status/index.ts";
import type { ConnectionState } from "../api/connection.ts";
import { dayOf, duration, timeOfDay } from "../components/time.ts";
import type { FailoverAnswer } from "../map/failover.ts";
import { countOf } from "../components/count-of.ts";
import type { OpenProblem } from "./problems.ts";

export interface Verdict {
  readonly status: Status;
  readonly title: string;
  readonly detail: string;
}

export interface VerdictSources {
  readonly dc: string;
  readonly problems: readonly OpenProblem[];
  readonly failovers: ReadonlyMap<string, FailoverAnswer>;
  readonly connection: ConnectionState;
  /** The parts of the cluster whose state is unknown. Undefined until all have been read once. */
  readonly unknown: readonly string[] | undefined;
  /** Whether the token's permissions are a reason for that. */
  readonly isDenied: boolean;
  readonly counts: Readonly<Record<"services" | "maintenance" | "nodes" | "datacenters", number>>;
  readonly lastResolvedMs: number | undefined;
  readonly nowMs: number;
}

const sentences = (...all: readonly (string | false | undefined)[]): string =>
  all.flatMap((one) => (one ? `${one.replace(/\.$/, "")}.` : [])).join(" ");

const listOf = (all: readonly string[]): string => all.join(", ").replace(/, ([^,]*)$/, " and $1");

export function verdictOf(sources: VerdictSources): Verdict {
  const { problems, connection, unknown, isDenied, counts, lastResolvedMs, nowMs } = sources;
  if (connection === "no-agent") {
    const detail = "The agent is not responding. This page shows the last known state.";
    return { status: "none", title: "The current state is unknown", detail };
  }
  if (problems.some(({ title, detail }) => `${title} ${detail}`.includes(NO_SERVER))) {
    const detail = "Changes can't be saved. This page shows the last known state of the services.";
    return { status: "critical", title: NO_SERVER, detail };
  }
  if (connection === "no-leader") {
    const detail = "Writes are failing, and service health may be outdated.";
    return { status: "critical", title: "The cluster has no leader", detail };
  }

  const [worst] = problems;
  if (worst !== undefined) return problemVerdict(worst, sources);

  // The page does not judge the services of other datacenters.
  const place =
    counts.datacenters > 1 ? ` in ${sources.dc}, one of ${counts.datacenters} datacenters` : "";
  const size = `${countOf(counts.services, "service")} and ${countOf(counts.nodes, "node")}${place}`;
  if (unknown === undefined) {
    return { status: "none", title: "Checking the cluster", detail: sentences(size) };
  }
  if (unknown.length > 0) {
    const title = isDenied
      ? "Your token can only see part of the cluster"
      : "Part of the cluster's state is unknown";
    const detail = sentences(
      `No problems found in ${size}`,
      `Unknown: ${listOf(unknown).toLowerCase()}`,
    );
    return { status: "none", title, detail };
  }

  const { maintenance } = counts;
  const detail = sentences(
    size,
    maintenance > 0 && `Maintenance is underway for ${countOf(maintenance, "service")}`,
    lastResolvedMs !== undefined && `The last problem was resolved ${agoOf(lastResolvedMs, nowMs)}`,
  );
  const title = maintenance > 0 ? "Nothing needs attention" : "Everything is healthy";
  return { status: "passing", title, detail };
}

function problemVerdict(worst: OpenProblem, sources: VerdictSources): Verdict {
  const { status, service = "", state, sinceMs } = worst;
  const failover = sources.failovers.get(service);
  const target = failover?.state === "failed-over" && failover.answering;
  const since = state === "down" ? "Down since" : state === "degraded" ? "Degraded since" : "Since";
  const detail = sentences(
    sinceMs > 0 && `${since} ${clockOf(sinceMs, sources.nowMs)}`,
    (state === undefined || sinceMs === 0) && worst.detail,
    target && `Callers that use its prepared query now reach ${target}`,
    failover?.state === "exhausted" && "Its prepared query can't find a healthy instance anywhere",
    othersText(sources.problems.slice(1), state === undefined ? "" : "other "),
    sources.isDenied && "Your token can only see part of the cluster",
  );
  return {
    status,
    title: worst.title + (target && state ? ` and has failed over to ${target}` : ""),
    detail,
  };
}

function othersText(others: readonly OpenProblem[], other: string): string {
  const [first] = others;
  if (first === undefined) return "";
  const { state } = first;
  const isUniform = state && state !== "maintenance" && others.every((one) => one.state === state);
  const [noun, word] = isUniform ? [`${other}service`, state] : ["other problem", "open"];
  return others.length === 1
    ? `One ${noun} is ${word}`
    : `${countOf(others.length, noun)} are ${word}`;
}

/** Returns `10:37`, with the day if it is not today. */
export const clockOf = (atMs: number, nowMs: number): string =>
  dayOf(atMs) === dayOf(nowMs) ? timeOfDay(atMs) : `${dayOf(atMs)}, ${timeOfDay(atMs)}`;

export const agoOf = (atMs: number, nowMs: number): string =>
  nowMs - atMs < 60_000 ? "just now" : `${duration(nowMs - atMs)} ago`;
