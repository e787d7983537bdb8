/** Finds the prepared query through which a service fails over, and the places that it tries. */
import type { PreparedQuery } from "@rollcall/client";
import type { Instance } from "../../../src/status/index.ts";

export interface FailoverTarget {
  /** The name of a datacenter or a peer. */
  readonly name: string;
  readonly isPeer: boolean;
  /** The service's instances there. Undefined while they load, and if they cannot be read. */
  readonly instances?: readonly Instance[] | undefined;
}

export interface FailoverPlan {
  readonly service: string;
  /** The query as it is stored, which can be a template. */
  readonly query: PreparedQuery;
  /** The name under which callers run the query, or its ID if it has no name. */
  readonly name: string;
  /** The places that the query tries after this datacenter, in order. */
  readonly targets: readonly FailoverTarget[];
}

export interface FailoverAnswer {
  /** In `standby`, this datacenter answers. In `exhausted`, no place has a healthy instance. */
  readonly state: "standby" | "failed-over" | "exhausted" | "unknown";
  /** The datacenter or peer that answers now, or "". */
  readonly answering: string;
  /** The number of instances that the query returns. */
  readonly answerCount: number;
}

export type Failover = FailoverPlan & FailoverAnswer;

const fold = (name: string): string => name.toLowerCase();
const isTemplate = ({ Template }: PreparedQuery): boolean => Template.Type !== "";

/**
 * Returns a service's failover, or undefined if no query gives it one. Among several queries, the
 * one with the service's name wins, and then one that selects no tags.
 *
 * @param others the other datacenters, nearest first
 */
export function planFailover(
  service: string,
  queries: readonly PreparedQuery[],
  others: readonly string[],
): FailoverPlan | undefined {
  const rank = ({ name, query }: FailoverPlan): number =>
    fold(name) === fold(service) ? 0 : query.Service.Tags?.length ? 2 : 1;
  return queries
    .flatMap((query) => {
      const name = nameFor(service, query);
      if (name === undefined || (isTemplate(query) && resolveQuery(name, queries) !== query)) {
        return [];
      }
      const targets = targetsOf(query, others);
      return targets.length === 0 ? [] : { service, query, name, targets };
    })
    .toSorted((a, b) => rank(a) - rank(b))[0];
}

/**
 * Returns the name under which a query looks up a local service. For a template with a regular
 * expression, this is a guess, which the query's response confirms or refutes.
 */
function nameFor(service: string, query: PreparedQuery): string | undefined {
  const { ID, Name, Service } = query;
  if (Service.Peer) return undefined;
  if (fold(Service.Service) === fold(service)) return Name || (isTemplate(query) ? service : ID);
  if (!isTemplate(query) || !Service.Service.includes("${")) return undefined;
  return /name\.full|match\(0\)/.test(Service.Service) ? service : Name + service;
}

/** Returns the query with a name, or else the template with the longest matching prefix. */
export const resolveQuery = (
  name: string,
  queries: readonly PreparedQuery[],
): PreparedQuery | undefined =>
  queries
    .filter((one) =>
      isTemplate(one) ? fold(name).startsWith(fold(one.Name)) : fold(name) === fold(one.Name),
    )
    .toSorted((a, b) => b.Name.length - a.Name.length)[0];

function targetsOf({ Service }: PreparedQuery, others: readonly string[]): FailoverTarget[] {
  const { NearestN, Datacenters, Targets } = Service.Failover;
  const names = new Set([...others.slice(0, NearestN), ...(Datacenters ?? [])]);
  return [
    ...[...names].map((name) => ({ name, isPeer: false })),
    ...(Targets ?? []).map((one) => ({ name: one.Peer || one.Datacenter, isPeer: !!one.Peer })),
  ];
}

/** Returns the target that answers now, or else the first one. */
export const shownTarget = ({ state, answering, targets }: Failover): FailoverTarget =>
  targets.find(({ name }) => state !== "failed-over" || name === answering) ?? {
    name: answering,
    isPeer: false,
  };
