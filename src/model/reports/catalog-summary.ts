/**
 * The state of all services and nodes in a compact form, for the web UI: about 100 bytes for each.
 */
import { forEachInSteps, runSteps, type Steps } from "../../collections/index.ts";
import { CHECK_MEANINGS } from "../catalog/check-meanings.ts";
import { NODE_MEANINGS, SERVICE_MEANINGS } from "../catalog/catalog-meanings.ts";
import {
  CONSUL_SERVICE,
  isMaintenance,
  isNodeFailure,
  type HealthCheck,
  type NodeInfo,
  type NodeService,
} from "../catalog/catalog.ts";
import {
  bool,
  extension,
  int,
  list,
  nullableTime,
  omitEmpty,
  struct,
  text,
  type Static,
} from "../schema/schema.ts";
import { crashReportOf, rolloutProblems } from "./run-reports.ts";
import type { GoTime } from "../../encoding/msgpack/index.ts";

/**
 * The status of an instance, worst first. Maintenance mode hides other problems, because somebody
 * knows about them.
 */
const INSTANCE_STATUSES = ["Maintenance", "Critical", "Warning", "Passing", "Unchecked"] as const;
type InstanceStatus = (typeof INSTANCE_STATUSES)[number];

/**
 * The largest number of failing checks that the summary describes. Further ones are only counted.
 */
const FAILING_CHECKS_MAX = 1000;
/** The part of the output of a check that lists show. */
export const SHOWN_OUTPUT_MAX_CHARS = 200;
const SERVICES_PER_STEP = 1000;
const EXTERNAL_SOURCE = "external-source";

const instances = (description: string) => omitEmpty(int({ description }));
const ServiceState = struct("ServiceState", {
  Name: text({ description: SERVICE_MEANINGS.Service }),
  Kind: omitEmpty(text({ description: SERVICE_MEANINGS.Kind })),
  Tags: omitEmpty(
    list(text(), { description: "The combined tags of all the service's instances." }),
  ),
  ProxyFor: omitEmpty(
    list(text(), {
      description: "For a proxy, the names of the services that its instances represent.",
    }),
  ),
  ExternalSources: omitEmpty(
    list(text(), {
      description:
        "The instances' `external-source` metadata values, which identify the tools that registered them.",
    }),
  ),
  Critical: instances(
    "The number of instances with a critical check, including node and sidecar proxy checks.",
  ),
  Warning: instances(
    "The number of instances whose worst check status is warning, or whose app is healthy between repeated crashes.",
  ),
  ByNode: instances(
    "How many of the critical and warning instances fail only because of a node check.",
  ),
  Maintenance: instances("The number of instances in service or node maintenance mode."),
  Passing: instances("The number of instances whose checks all pass."),
  Unchecked: instances("The number of instances with no service or node checks."),
  RolloutProblem: extension(
    omitEmpty(
      text({
        description:
          "Why a settings rollout has failed, is rejected or is blocked, from the `run-problem` metadata of an instance whose wrapper and agent are running.",
      }),
    ),
  ),
  RecentChange: extension(
    omitEmpty(
      text({
        description:
          "The index of a recent change to the settings of a failing instance, or `several`, from its `run-change` metadata.",
      }),
    ),
  ),
  Unsaved: extension(
    omitEmpty(
      text({
        description: "Why an instance can't save its state file, from its `run-unsaved` metadata.",
      }),
    ),
  ),
  Crashes: extension(
    omitEmpty(
      text({
        description:
          "How an app that keeps crashing under `rollcall run` last ended, from an instance's `run-crashes` metadata. It is also set while the app is healthy between crashes.",
      }),
    ),
  ),
});
type ServiceState = Static<typeof ServiceState>;

const NodeState = struct("NodeState", {
  Node: text({ description: NODE_MEANINGS.Node }),
  Address: text({ description: NODE_MEANINGS.Address }),
  Status: text<"unreachable" | "critical" | "warning" | "maintenance" | "passing">({
    description:
      "The node's state, based on its own checks: `unreachable` (its agent has failed), `critical`, `warning`, `maintenance` or `passing`.",
  }),
  Instances: omitEmpty(int({ description: "The number of service instances on the node." })),
  IsServer: omitEmpty(bool({ description: "True if the node is one of the cluster's servers." })),
  Services: omitEmpty(
    list(text(), {
      description: "The names of the services on the node. Listed only if the node isn't passing.",
    }),
  ),
});
type NodeState = Static<typeof NodeState>;

const FailingCheck = struct("FailingCheck", {
  Node: text({ description: CHECK_MEANINGS.Node }),
  CheckID: text({ description: CHECK_MEANINGS.CheckID }),
  Name: text({ description: CHECK_MEANINGS.Name }),
  Status: text({ description: "The result of the check: `warning` or `critical`." }),
  ServiceName: omitEmpty(
    text({
      description: "The name of the service being checked. Omitted for node checks.",
    }),
  ),
  ServiceID: omitEmpty(
    text({
      description: "The ID of the instance being checked. Omitted for node checks.",
    }),
  ),
  Output: omitEmpty(
    text({
      description:
        "The first 200 characters of the check's output, or of its notes if it has no output.",
    }),
  ),
  Since: omitEmpty(
    nullableTime({
      description:
        "When the check entered this status. Omitted if the history has no record of it.",
    }),
  ),
});
type FailingCheck = Static<typeof FailingCheck>;

export const CATALOG_SUMMARY = {
  Services: list(ServiceState, {
    description: "Each service with the number of its instances in each state, sorted by name.",
  }),
  Nodes: list(NodeState, { description: "Each node with its state, sorted by name." }),
  FailingChecks: list(FailingCheck, {
    description: "The first 1,000 critical or warning checks, with node checks listed first.",
  }),
};
export const CatalogSummary = struct("CatalogSummary", CATALOG_SUMMARY);
export type CatalogSummary = Static<typeof CatalogSummary>;

type CheckKey = Pick<HealthCheck, "Node" | "CheckID">;
/** Returns the time at which the status of a check changed; null if it is unknown. */
export type StatusTimes = (check: CheckKey) => GoTime | null;

const keyOfCheck = ({ Node, CheckID }: CheckKey): string => `${Node}\0${CheckID}`;

/**
 * Builds the lookup for the time since which each check has had its status.
 *
 * @param known the last one counts if there are several for a check
 */
export function statusTimes(
  known: readonly (CheckKey & { readonly Since: GoTime | null })[],
): StatusTimes {
  const times = new Map(known.map((check) => [keyOfCheck(check), check.Since]));
  return (check) => times.get(keyOfCheck(check)) ?? null;
}

export function summarizeCatalog(
  nodes: Iterable<NodeInfo>,
  timeOf: StatusTimes = () => null,
): CatalogSummary {
  const summary = new CatalogSummarizer();
  for (const node of nodes) summary.add(node);
  return summary.result(timeOf);
}

/** Summarizes one node after the other, so that a large catalog can be summarized in portions. */
export class CatalogSummarizer {
  readonly #services = new Map<string, MutableServiceState>();
  readonly #nodes: NodeState[] = [];
  readonly #failing: HealthCheck[] = [];

  add(node: NodeInfo): void {
    runSteps(this.addInSteps(node));
  }

  /** Does the same as `add`, for a node that can have very many instances. */
  *addInSteps(node: NodeInfo): Steps {
    const checks = node.Checks ?? [];
    const failing = checks.filter(({ Status }) => Status !== "passing");
    for (const check of failing) this.#failing.push(check);
    const isUnreachable = failing.some(isNodeFailure);
    const repeated = repeatedFailures(node, failing);
    // The worst status of the checks of each service; those of the node itself have the key "".
    const statuses = new Map<string, InstanceStatus>();
    yield* forEachInSteps(checks, (check) => {
      const status = repeated.has(check) ? "Passing" : statusOf(check);
      statuses.set(check.ServiceID, worseOf(statuses.get(check.ServiceID) ?? "Unchecked", status));
    });
    const nodeStatus = statuses.get("") ?? "Unchecked";
    const ofSidecars = sidecarStatuses(node, statuses);
    const rolloutProblemOf = rolloutProblems(failing);
    yield* forEachInSteps(node.Services ?? [], (instance) => {
      const service = this.#stateOf(instance);
      service.RolloutProblem ||= rolloutProblemOf(instance);
      const crashes = crashReportOf(instance);
      const sidecars = ofSidecars.get(instance.Service);
      const own = [
        statuses.get(instance.ID),
        sidecars?.get(instance.ID),
        sidecars?.get(""),
        crashes === "" ? undefined : ("Warning" as const),
      ].reduce<InstanceStatus>((worst, one) => worseOf(worst, one ?? "Unchecked"), "Unchecked");
      const status = worseOf(nodeStatus, own);
      service[status] += 1;
      if (status !== "Maintenance") service.Crashes ||= crashes;
      if (isFailing(own)) service.RecentChange ||= instance.Meta?.["run-change"] ?? "";
      service.Unsaved ||= instance.Meta?.["run-unsaved"] ?? "";
      if (isFailing(status) && !isFailing(own)) service.ByNode += 1;
    });
    this.#nodes.push(nodeState(node, isUnreachable ? "unreachable" : NODE_STATUSES[nodeStatus]));
  }

  result(timeOf: StatusTimes): CatalogSummary {
    const steps = this.finish(timeOf);
    for (;;) {
      const { done, value } = steps.next();
      if (done === true) return value;
    }
  }

  /** Returns the result in steps of about a millisecond, between which the caller can pause. */
  *finish(timeOf: StatusTimes): Generator<undefined, CatalogSummary, undefined> {
    const Services: ServiceState[] = [];
    // V8 sorts texts several times as fast without a function that compares them.
    for (const name of [...this.#services.keys()].toSorted()) {
      const service = this.#services.get(name);
      if (service === undefined) continue;
      if (Services.length > 0 && Services.length % SERVICES_PER_STEP === 0) yield;
      Services.push({
        ...service,
        Tags: nonEmpty(service.Tags),
        ProxyFor: nonEmpty(service.ProxyFor),
        ExternalSources: nonEmpty(service.ExternalSources),
      });
    }
    const rank = ({ ServiceID, Status }: HealthCheck): number =>
      (ServiceID === "" ? 0 : 2) + (Status === "critical" ? 0 : 1);
    const ranked = [0, 1, 2, 3].flatMap((at) =>
      this.#failing.filter((check) => rank(check) === at),
    );
    return {
      Services,
      Nodes: this.#nodes,
      FailingChecks: ranked
        .slice(0, FAILING_CHECKS_MAX)
        .map((check) => failingCheck(check, timeOf(check))),
    };
  }

  #stateOf({ Service: name, Kind, Tags, Proxy, Meta }: NodeService): MutableServiceState {
    let service = this.#services.get(name);
    if (service === undefined) this.#services.set(name, (service = newService(name, Kind)));
    for (const tag of Tags ?? []) service.Tags.add(tag);
    service.ProxyFor.add(Proxy.DestinationServiceName);
    service.ExternalSources.add(Meta?.[EXTERNAL_SOURCE] ?? "");
    return service;
  }
}

/**
 * Returns the alias checks of sidecars whose instance or node fails. They are no further problem.
 */
function repeatedFailures(
  { Services }: NodeInfo,
  failing: readonly HealthCheck[],
): ReadonlySet<HealthCheck> {
  const aliases = failing.filter(({ Type }) => Type === "alias");
  if (aliases.length === 0) return new Set();
  const failingIds = new Set(failing.map(({ ServiceID }) => ServiceID));
  const explained = new Set(
    (Services ?? [])
      .filter(({ Proxy }) => Proxy.DestinationServiceName !== "")
      .filter(({ Proxy }) => failingIds.has("") || failingIds.has(Proxy.DestinationServiceID))
      .map(({ ID }) => ID),
  );
  return new Set(aliases.filter(({ ServiceID }) => explained.has(ServiceID)));
}

/**
 * Returns the worst status of the sidecars on a node, by the name and the ID of their instance. The
 * ID "" stands for all.
 */
function sidecarStatuses(
  { Services }: NodeInfo,
  statuses: ReadonlyMap<string, InstanceStatus>,
): ReadonlyMap<string, ReadonlyMap<string, InstanceStatus>> {
  const found = new Map<string, Map<string, InstanceStatus>>();
  for (const { ID, Proxy } of Services ?? []) {
    const { DestinationServiceName: name, DestinationServiceID: id } = Proxy;
    if (name === "") continue;
    const byId = found.get(name) ?? new Map<string, InstanceStatus>();
    found.set(
      name,
      byId.set(id, worseOf(byId.get(id) ?? "Unchecked", statuses.get(ID) ?? "Unchecked")),
    );
  }
  return found;
}

const isFailing = (status: InstanceStatus): boolean =>
  status === "Critical" || status === "Warning";

type MutableServiceState = Record<InstanceStatus | "ByNode", number> & {
  readonly Name: string;
  readonly Kind: string;
  readonly Tags: Set<string>;
  readonly ProxyFor: Set<string>;
  readonly ExternalSources: Set<string>;
  RolloutProblem: string;
  RecentChange: string;
  Unsaved: string;
  Crashes: string;
};
const newService = (Name: string, Kind: string): MutableServiceState => ({
  Name,
  Kind,
  Tags: new Set(),
  ProxyFor: new Set(),
  ExternalSources: new Set(),
  Critical: 0,
  Warning: 0,
  ByNode: 0,
  Maintenance: 0,
  Passing: 0,
  Unchecked: 0,
  RolloutProblem: "",
  RecentChange: "",
  Unsaved: "",
  Crashes: "",
});

const nonEmpty = (texts: Iterable<string>): readonly string[] =>
  [...texts].filter((text) => text !== "");

function statusOf(check: HealthCheck): InstanceStatus {
  if (isMaintenance(check)) return "Maintenance";
  if (check.Status === "critical") return "Critical";
  return check.Status === "warning" ? "Warning" : "Passing";
}

const worseOf = (a: InstanceStatus, b: InstanceStatus): InstanceStatus =>
  a === b || INSTANCE_STATUSES.indexOf(a) < INSTANCE_STATUSES.indexOf(b) ? a : b;

const NODE_STATUSES: Readonly<Record<InstanceStatus, NodeState["Status"]>> = {
  Maintenance: "maintenance",
  Critical: "critical",
  Warning: "warning",
  Passing: "passing",
  Unchecked: "passing",
};

function nodeState({ Node, Address, Services }: NodeInfo, Status: NodeState["Status"]): NodeState {
  const names = (Services ?? []).map(({ Service }) => Service);
  return {
    Node,
    Address,
    Status,
    Instances: names.length,
    IsServer: names.includes(CONSUL_SERVICE),
    Services: Status === "passing" ? [] : [...new Set(names)],
  };
}

function failingCheck(check: HealthCheck, Since: GoTime | null): FailingCheck {
  const { Node, CheckID, Name, Status, ServiceName, ServiceID, Output, Notes } = check;
  const text = (isMaintenance(check) ? Notes : Output || Notes).trim();
  const Start = text.slice(0, SHOWN_OUTPUT_MAX_CHARS);
  return { Node, CheckID, Name, Status, ServiceName, ServiceID, Output: Start, Since };
}
