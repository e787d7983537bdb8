/**
 * The open problems of a datacenter, worst first. Those of services and nodes come from the live
 * catalog summary, and all others from the rules of `rollcall status`, which are read less often.
 */
import type { FailingCheck, NodeState, ServiceState as ServiceSummary } from "@rollcall/client";
import {
  compareStatus,
  effectText,
  isMaintenanceCheck,
  reasonOf,
  rolloutProblemsOf,
  sinceMsOf,
  type NodeProblem,
  type Overview,
  type Problem,
  type ServiceHealth,
  type Topic,
} from "../../../src/status/index.ts";
import type { Page } from "../navigation/routes.ts";
import { SERVERS_SERVICE } from "../map/calls.ts";
import { stateOf, type ServiceState } from "../map/service-state.ts";

export interface OpenProblem {
  readonly id: string;
  readonly status: "critical" | "warning" | "maintenance";
  readonly title: string;
  readonly detail: string;
  /** The time at which it began, or 0 if that is unknown. */
  readonly sinceMs: number;
  readonly page: Page;
  /** The service that has the problem, and its state. Both are absent for other problems. */
  readonly service?: string;
  readonly state?: ServiceState;
  readonly runbook?: string;
}

export interface ProblemSources {
  readonly dc: string;
  readonly overview: Overview;
  /** The services that are not healthy, worst first. */
  readonly impaired: readonly ServiceHealth[];
  readonly nodes: readonly NodeState[];
  readonly services: readonly ServiceSummary[];
  readonly checks: readonly FailingCheck[];
  readonly topics: readonly Topic[];
}

/** Advice on the setup can stay open for months, so it must not hide a new failure. */
const ADVICE = new Set(["servers:too-few", "backups:none"]);

/** Among problems of the same level, causes come first: the cluster, then nodes, then services. */
export function problemsOf(sources: ProblemSources): readonly OpenProblem[] {
  const { dc, overview, impaired, topics } = sources;
  const nodes = overview.nodes.flatMap((node) => nodeProblem(node, dc));
  const explained = new Set(overview.onFailingNodes);
  const services = impaired
    .filter((health) => !explained.has(health) || stateOf(health) === "down")
    .flatMap((health) => serviceProblem(health, sources));

  const listed = new Set(["services:unsynced", ...nodes.map(({ id }) => id)]);
  const isListed = ({ ID, Text, Service = "" }: Problem): boolean =>
    listed.has(ID) ||
    ID.startsWith("rollouts/") ||
    ID.startsWith("services/") ||
    // A denied token is already the reason of a service that has no failing check.
    Text === `${Service}: ${overview.all.get(Service)?.reason}`;
  const cluster = topics.flatMap((topic) =>
    topic.Problems.filter((one) => !isListed(one)).flatMap((one) =>
      clusterProblem(one, dc, topic.Summary),
    ),
  );
  const rollouts = rolloutProblemsOf(sources.services).flatMap((one) => clusterProblem(one, dc));

  // The summary shows a lost server, or a lost node without services, before the rules run again.
  const known = new Set([...cluster, ...nodes].map(({ id }) => id));
  const lost = sources.nodes
    .filter(({ Status }) => Status === "unreachable")
    .map(({ Node: node, IsServer }): OpenProblem => ({
      id: `${IsServer && !known.has(`members/${node}`) ? "servers" : "members"}/${node}`,
      status: "warning",
      title: `${node} is unreachable`,
      detail: "",
      sinceMs: 0,
      page: { name: "node", dc, node },
    }))
    .filter(({ id }) => !known.has(id));

  const all = [...cluster, ...lost, ...nodes, ...rollouts, ...services];
  return all.toSorted(
    (a, b) =>
      Number(ADVICE.has(a.id)) - Number(ADVICE.has(b.id)) || compareStatus(a.status, b.status),
  );
}

/** @param summary the summary of the problem's topic */
function clusterProblem(problem: Problem, dc: string, summary = ""): OpenProblem[] {
  const { ID: id, Status: status, Text, Runbook: runbook, Service: service } = problem;
  if (status !== "critical" && status !== "warning") return [];
  const common = { id, status, runbook, sinceMs: 0 };

  if (service !== undefined) {
    const page = { name: "service", dc, service } as const;
    const detail = capitalize(Text.replace(`${service}: `, "").replace(/^rollout /, ""));
    const title = id.startsWith("rollouts/")
      ? `The ${service} rollout has stopped`
      : `${service} cannot update the catalog`;
    return [{ ...common, page, service, detail, title }];
  }

  const text = id === "servers:no-leader" ? `${summary}. ${Text}` : Text;
  // The title is the first clause that is more than a name.
  const [, title = text, rest = ""] = /^(\S+ .*?)[:.] (.*)$/s.exec(text) ?? [];
  const detail = capitalize(rest) || (text.includes(summary) ? "" : summary);
  return [{ ...common, title, detail, page: { name: "cluster", dc } }];
}

export const capitalize = (text: string): string =>
  text.replace(/^[a-z](?=[a-z]*(?: |$))/, (one) => one.toUpperCase());

function nodeProblem(problem: NodeProblem, dc: string): OpenProblem[] {
  const { node, title, reason, sinceMs } = problem;
  const [services = [], down = []] = [problem.services, problem.down].map((names) =>
    names.filter((name) => name !== SERVERS_SERVICE),
  );
  // The cluster's problems already have an unreachable server.
  if (services.length === 0 && reason === "") return [];

  // The IDs are those under which `rollcall status` lists the same problem.
  const kind = reason === "" ? "" : title.endsWith("the catalog") ? ":unsynced" : ":check";
  const status = down.length > 0 ? "critical" : "warning";
  const detail = effectText({ ...problem, services, down });
  const page = { name: "node", dc, node } as const;
  return [{ id: `members${kind}/${node}`, status, title, detail, sinceMs, page }];
}

function serviceProblem(health: ServiceHealth, { dc, checks }: ProblemSources): OpenProblem[] {
  const { name: service, counts, total, reason } = health;
  const state = stateOf(health);
  const page = { name: "service", dc, service } as const;
  const common = { id: `services/${service}`, service, state, page };
  if (state === "maintenance") {
    if (counts.maintenance < total) return [];
    const title = `${service} is in maintenance in ${dc}`;
    return [{ ...common, status: state, title, detail: reason, sinceMs: health.sinceMs }];
  }

  const failing = checks.filter(
    (one) =>
      one.ServiceName === service && one.Status === health.status && !isMaintenanceCheck(one),
  );
  const detail = capitalize(reasonText(health, failing));
  const starts = new Map<string, number>();
  for (const check of failing) {
    const instance = `${check.Node}/${check.ServiceID}`;
    starts.set(instance, Math.min(starts.get(instance) ?? Infinity, sinceMsOf(check)));
  }
  // A service is degraded since its first instance failed, and down since its last one did.
  const times = [...starts.values()];
  if (state === "degraded") {
    const sinceMs = Math.min(health.sinceMs, ...times);
    return [{ ...common, status: "warning", title: `${service} is degraded`, detail, sinceMs }];
  }
  const sinceMs = starts.size === total ? Math.max(0, ...times) : total === 1 ? health.sinceMs : 0;
  return [{ ...common, status: "critical", title: `${service} is down in ${dc}`, detail, sinceMs }];
}

/** Returns the worst check's result and where it occurs: `HTTP: timeout on both instances`. */
function reasonText({ reason, passing, total }: ServiceHealth, failing: readonly FailingCheck[]) {
  // The result of an HTTP or TCP check ends with the address of its instance.
  const shorten = (text: string): string => text.replace(/ \((\w+ )?\S*:\S+\)$|\.$/, "");
  const same = failing.filter((check) => shorten(reasonOf(check)) === shorten(reason));
  const count = new Set(same.map(({ Node, ServiceID }) => `${Node}/${ServiceID}`)).size;
  if (count === 0) return reason || `${passing} of ${total} instances are healthy`;

  const share = count < total ? `${count} of ${total}` : total === 2 ? "both" : `all ${total}`;
  const { ServiceID, ServiceName, Node } = same[0] ?? {};
  const only = ServiceID === ServiceName ? Node : ServiceID;
  return `${shorten(reason)} on ${count === 1 ? only : `${share} instances`}`;
}
