/** Each instance's status over time, found by undoing the recorded changes from the present. */
import type { HealthCheck, StateChange } from "@rollcall/client";
import {
  instanceKey,
  reportsFault,
  runCheckId,
  statusOfChecks,
  type Status,
} from "../../../../src/status/index.ts";
import type { InstanceKey } from "../../navigation/routes.ts";
import { parseTimeMs, wallMs } from "../../browser.ts";
import { plannedRestartsOf, type PlannedRestart } from "../../changes/planned-restarts.ts";
import type { PresentHealth } from "./health-steps.ts";

export interface PresentChecks extends Omit<PresentHealth, "critical"> {
  /** The checks of the instances, and the failing checks of all nodes. */
  readonly checks: readonly Check[];
}

type Check = Pick<HealthCheck, "Node" | "CheckID" | "ServiceID" | "Status"> &
  Partial<Pick<HealthCheck, "Output">>;

/** A time with one status. `toMs` is infinite if the status still holds. */
export type Period = Readonly<{ fromMs: number; toMs: number; status: Status }>;
export type Lane = InstanceKey & Readonly<{ periods: readonly Period[] }>;

export const LANES_MAX = 8;

/** The catalog ignores the case of names. */
const isSame = (a = "", b = ""): boolean => a.toLowerCase() === b.toLowerCase();

/**
 * Returns a lane for each instance that has existed since `fromMs`, or undefined if there are more
 * than `LANES_MAX`.
 *
 * @param recorded latest first, and complete since `fromMs`
 */
export function lanesOf(
  present: PresentChecks,
  recorded: readonly StateChange[],
  fromMs: number,
): readonly Lane[] | undefined {
  const changes = recorded.filter(
    ({ Index, Time }) => Index <= present.index && parseTimeMs(Time ?? "") > fromMs,
  );
  const former = changes
    .filter(({ Kind, Service }) => Kind === "service" && isSame(Service, present.service))
    .map(({ Node = "", ServiceID = "" }) => ({ node: Node, id: ServiceID }));
  const all = new Map(
    [...former, ...present.instances].map((one) => [
      instanceKey(one.node, one.id).toLowerCase(),
      one,
    ]),
  );
  if (all.size > LANES_MAX) return undefined;

  // The history doesn't show that a restart has gone wrong until it ends.
  const faulty = present.checks
    .filter(({ CheckID, ServiceID }) => CheckID === runCheckId(ServiceID))
    .filter(({ Status, Output = "" }) => Status === "critical" && reportsFault(Output))
    .map(({ Node, ServiceID }) => instanceKey(Node, ServiceID));
  const restarts = plannedRestartsOf(recorded, wallMs()).filter(
    ({ instance, toMs }) => toMs < Infinity || !faulty.includes(instance),
  );
  return [...all.values()]
    .toSorted((a, b) => a.id.localeCompare(b.id) || a.node.localeCompare(b.node))
    .map((instance) => {
      const own = restarts.filter(
        (one) => one.instance === instanceKey(instance.node, instance.id),
      );
      const periods = periodsOf(instance, present, changes, fromMs);
      return { ...instance, periods: periods.map((period) => markRestart(period, own)) };
    });
}

function markRestart(period: Period, restarts: readonly PlannedRestart[]): Period {
  const isPlanned = restarts.some(
    ({ fromMs, toMs }) => fromMs <= period.fromMs && period.toMs <= toMs,
  );
  return period.status === "critical" && isPlanned ? { ...period, status: "restarting" } : period;
}

function periodsOf(
  instance: InstanceKey,
  present: PresentChecks,
  changes: readonly StateChange[],
  startMs: number,
): readonly Period[] {
  const applies = ({ Node, ServiceID }: Pick<StateChange, "Node" | "ServiceID">): boolean =>
    isSame(Node, instance.node) && (!ServiceID || isSame(ServiceID, instance.id));
  let checks = present.checks.filter(applies);
  let isRegistered = present.instances.includes(instance);

  const periods: Period[] = [];
  let toMs = Infinity;
  const extendTo = (fromMs: number): void => {
    if (fromMs >= toMs) return;
    if (isRegistered) {
      // The history omits passing checks that come and go, so "no checks" counts as passing.
      const status = checks.length === 0 ? "passing" : statusOfChecks(checks);
      const later = periods.at(-1);
      if (later?.status === status && later.fromMs === toMs) {
        periods.splice(-1, 1, { ...later, fromMs });
      } else periods.push({ fromMs, toMs, status });
    }
    toMs = fromMs;
  };

  for (const {
    Time,
    Kind,
    Action,
    Node = "",
    ServiceID = "",
    CheckID = "",
    Before,
  } of changes.filter(applies)) {
    extendTo(parseTimeMs(Time ?? ""));
    if (Kind === "service") isRegistered = Action !== "created";
    if (Kind === "check") {
      checks = checks.filter((check) => !isSame(check.CheckID, CheckID));
      if (Before) checks.push({ Node, ServiceID, CheckID, Status: Before });
    } else if (Action === "created") {
      // The checks that are registered with an instance or a node have no changes of their own.
      checks = checks.filter((check) => !isSame(check.ServiceID, ServiceID));
    }
  }
  extendTo(startMs);
  return periods.toReversed();
}
