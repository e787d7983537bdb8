/** The data that the parts of a service's page share, and the words for its health. */
import type { FailingCheck, HealthCheck } from "@rollcall/client";
import {
  byExplanation,
  isUnreachable,
  NO_FAULTS,
  outputLine,
  ownChecks,
  runMetadataOf,
  sinceMsOf,
  statusOfCheck,
  type Instance,
  type Prefixes,
  type Rollout,
} from "../../../src/status/index.ts";
import { wallMs } from "../browser.ts";
import { dayOf, timeOfDay } from "../components/time.ts";
import type { Failover } from "../map/failover.ts";
import { healthOfInstances } from "../map/service-state.ts";
import { reasonIn } from "./maintenance.ts";

export interface ServiceRollout extends Rollout {
  readonly prefixes: Prefixes;
  /** The current revision of the keys; absent if they cannot be read. */
  readonly revision?: string | undefined;
}

export interface ServiceView {
  readonly service: string;
  readonly dc: string;
  /** The instances in this datacenter, worst first, each with its sidecars. */
  readonly instances: readonly Instance[];
  readonly proxies: readonly Instance[];
  readonly failover: Readonly<{ value: Failover | undefined; isLoading: boolean; doubt: string }>;
  readonly rollouts: readonly ServiceRollout[];
}

/** Returns a text that changes whenever an instance comes, goes or changes its status. */
export const healthKeyOf = (instances: readonly Instance[]): string =>
  instances.map(({ key, status }) => `${key} ${status}`).join();

/** Reports whether lookups return the instance. By default, they do despite a warning. */
export const isServing = ({ status }: Instance): boolean =>
  !["critical", "maintenance", "restarting"].includes(status);

export const isDnsLabel = (name: string): boolean => /^[\w-]{1,63}$/.test(name);

export const capitalize = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1);

/**
 * Returns a text such as "1 of 2 healthy".
 *
 * @param faults the faults in the instances' datacenter, which can make the count outdated
 */
export function describeHealthy(
  instances: readonly Instance[] | undefined,
  faults = NO_FAULTS,
): string {
  if (instances === undefined) return "health unknown";
  const { passing, total } = healthOfInstances(instances);
  const isStale = instances.some(({ node }) => faults.unsynced.has(node));
  return total === 0
    ? "no instances"
    : `${passing} of ${total} ${isStale ? "last known " : ""}healthy`;
}

export interface InstanceHealth {
  /** The result, such as "Connection refused". */
  readonly result: string;
  /** Where the result comes from, such as "HTTP check". */
  readonly source: string;
  /** When the problem began; 0 if there is none, or if the time is unknown. */
  readonly sinceMs: number;
}

/** @param failing the failing checks in the catalog summary, which has their start times */
export function describeInstance(
  instance: Instance,
  failing: readonly FailingCheck[],
): InstanceHealth {
  const { status, record, sidecars = [] } = instance;
  const checks = [...(record.Checks ?? []), ...sidecars.flatMap(ownChecks)];
  const wanted = status === "restarting" ? "critical" : status;
  const causes = byExplanation(checks).filter((check) => statusOfCheck(check) === wanted);
  const cause = causes.find(isUnreachable) ?? causes[0];
  const { crashes } = runMetadataOf(record.Service.Meta);
  if (status === "warning" && crashes) {
    return { result: crashes, source: "Keeps crashing", sinceMs: 0 };
  }
  if (cause === undefined) return { result: "No checks", source: "Always returned", sinceMs: 0 };
  if (status === "passing") {
    const source = `${checks.length} ${checks.length === 1 ? "check" : "checks"} passing`;
    return { result: "Healthy", source, sinceMs: 0 };
  }

  const sinceMs = sinceMsOf(
    failing.find(({ Node, CheckID }) => Node === cause.Node && CheckID === cause.CheckID),
  );
  if (status === "maintenance") {
    const ofNode = reasonIn(checks, "");
    return ofNode === undefined
      ? { result: "In maintenance", source: cause.Notes, sinceMs }
      : { result: "Node in maintenance", source: ofNode, sinceMs };
  }
  if (isUnreachable(cause)) return { result: "Node unreachable", source: "Gossip", sinceMs };

  // The line ends with the check's target, which repeats the instance's address.
  const output = outputLine(cause.Output).replace(/ \((\w+ )?\S+:\S+\)$/, "");
  return { result: capitalize(output || status), source: nameCheck(cause, instance), sinceMs };
}

function nameCheck({ Name, Type, ServiceID, ServiceName }: HealthCheck, { id }: Instance): string {
  const isDefault = Name === `Service '${ServiceName}' check` && Type !== "";
  const name = isDefault ? `${Type.toUpperCase()} check` : Name;
  if (ServiceID === id) return name;
  return `${ServiceID === "" ? "Node" : "Sidecar"}: ${name}`;
}

/** Returns "since 10:37", or "since Dec 22" for an earlier day, or "" for 0. */
export function describeSince(atMs: number): string {
  if (atMs === 0) return "";
  return `since ${dayOf(atMs) === dayOf(wallMs()) ? timeOfDay(atMs) : dayOf(atMs)}`;
}

const CAUSE_MAX_CHARS = 60;

/** Returns "Connection refused since 10:37." if all failing instances report that, or else "". */
export function describeCause(
  instances: readonly Instance[],
  failing: readonly FailingCheck[],
): string {
  const causes = instances
    .filter(({ status }) => status === "critical")
    .map((instance) => describeInstance(instance, failing));
  const [result, ...others] = new Set(causes.map((cause) => cause.result));
  if (result === undefined || others.length > 0 || result.length > CAUSE_MAX_CHARS) return "";

  const since = describeSince(Math.max(...causes.map(({ sinceMs }) => sinceMs)));
  return `${result.replace(/\.$/, "")}${since && ` ${since}`}.`;
}

/**
 * Why a lookup excludes an instance, as src/rpc/methods/health.ts reports it. Instances with the
 * reason `registration` are not in the catalog.
 */
export type Reason =
  | Readonly<{ Kind: "check"; CheckID: string; Status: string; Output: string }>
  | Readonly<{ Kind: "maintenance"; CheckID: string; Notes: string }>
  | Readonly<{ Kind: "filter"; Filter: string }>
  | Readonly<{ Kind: "tag"; Tag: string }>
  | Readonly<{ Kind: "node-meta"; Key: string; Value: string }>
  | Readonly<{ Kind: "truncation"; Limit: string }>
  | Readonly<{ Kind: "dns-token"; Error: string }>;
