/**
 * The problems that have ended. The servers record only the changes of checks, so those of a
 * service or node that is healthy now are undone one by one, until it is healthy again.
 */
import type { StateChange } from "@rollcall/client";
import { isMaintenanceCheck } from "../../../src/status/index.ts";
import { parseTimeMs } from "../browser.ts";
import { plannedRestartsOf, type PlannedRestart } from "../changes/planned-restarts.ts";

export interface Recovery {
  readonly kind: "service" | "node";
  readonly name: string;
  /** Whether all instances failed. The times are then those of that outage. */
  readonly wasDown: boolean;
  /** Undefined if the problem began before the loaded changes. */
  readonly fromMs: number | undefined;
  readonly toMs: number;
  /** The time at which the last check recovered. */
  readonly endMs: number;
}
type Subject = Pick<Recovery, "kind" | "name">;

/** A new check is critical until it first passes. Within this time, that is not a problem. */
const STARTUP_MS = 120_000;

/**
 * Returns the past problems of each service and node that is healthy now, latest first. Planned
 * restarts are no problems, unless they left no instance serving.
 *
 * @param changes those of checks and instances, latest first
 * @param sizeOf returns a healthy service's number of instances, 1 for a healthy node, and else 0
 */
export function recoveriesOf(
  changes: readonly StateChange[],
  nowMs: number,
  sizeOf: (subject: Subject) => number,
): readonly Recovery[] {
  const restarts = plannedRestartsOf(changes, nowMs);
  const without = (omitted: readonly PlannedRestart[]): readonly Recovery[] => {
    const planned = new Set(omitted.flatMap((one) => one.changes));
    return findProblems(
      changes.filter((change) => !planned.has(change)),
      sizeOf,
    );
  };

  // An instance that comes or goes changes the size of its service, and so can't take it down.
  const outages = without(restarts.filter(({ isInPlace }) => !isInPlace)).filter(
    ({ wasDown }) => wasDown,
  );
  const others = without(restarts).filter((one) => !outages.some((down) => overlap(one, down)));
  return [...outages, ...others].toSorted((a, b) => b.endMs - a.endMs);
}

const overlap = (a: Recovery, b: Recovery): boolean =>
  a.kind === b.kind &&
  a.name === b.name &&
  (a.fromMs ?? -Infinity) <= b.endMs &&
  (b.fromMs ?? -Infinity) <= a.endMs;

function findProblems(
  changes: readonly StateChange[],
  sizeOf: (subject: Subject) => number,
): readonly Recovery[] {
  const subjects = new Map<string, Subject & { own: StateChange[] }>();
  for (const change of changes) {
    const { Service, Node = "", CheckID = "", Time, Count } = change;
    if (Time === null || Count || isMaintenanceCheck({ CheckID })) continue;
    const [kind, name] = Service ? (["service", Service] as const) : (["node", Node] as const);
    const subject = subjects.get(kind + name) ?? { kind, name, own: [] };
    subjects.set(kind + name, subject);
    subject.own.push(change);
  }

  return [...subjects.values()].flatMap(({ own, ...subject }) => {
    const size = sizeOf(subject);
    return size > 0 ? [...pastProblems(own, size)].map((times) => ({ ...subject, ...times })) : [];
  });
}

function* pastProblems(changes: readonly StateChange[], size: number) {
  let total = size;
  let failing: readonly Readonly<{ instance: string; check: string; isCritical: boolean }>[] = [];
  let found: Omit<Recovery, keyof Subject> | undefined;
  let isStartup = false;

  for (const { Kind, Action, Node, ServiceID, CheckID: check = "", Before, Time } of changes) {
    const atMs = parseTimeMs(Time ?? "");
    const instance = `${Node}/${ServiceID}`;
    if (Kind === "check") {
      failing = failing.filter((one) => one.instance !== instance || one.check !== check);
      const isCritical = Before === "critical";
      if (isCritical || Before === "warning") {
        failing = [...failing, { instance, check, isCritical }];
      }
    } else if (Action === "created") {
      total -= 1;
      failing = failing.filter((one) => one.instance !== instance);
    } else if (Action === "deleted") total += 1;

    // From here on, the state is the one just before this change.
    const critical = new Set(failing.filter((one) => one.isCritical).map((one) => one.instance));
    const isDown = critical.size > 0 && critical.size >= total;
    if (failing.length > 0) {
      found ??= { wasDown: false, fromMs: undefined, toMs: atMs, endMs: atMs };
    }
    if (found === undefined) continue;
    if (isDown && !found.wasDown) found = { ...found, wasDown: true, toMs: atMs };
    if (found.fromMs === undefined && (found.wasDown ? !isDown : failing.length === 0)) {
      found = { ...found, fromMs: atMs };
      isStartup = Action === "created" && found.endMs - atMs <= STARTUP_MS;
    }
    // The degraded time before an outage belongs to the same problem.
    if (failing.length > 0) continue;

    if (!isStartup) yield found;
    found = undefined;
  }
  if (found !== undefined && !(isStartup && found.fromMs !== undefined)) yield found;
}

/** Selects the problems to show. A later, lesser one must not replace the latest outage. */
export function selectRecoveries(all: readonly Recovery[], count: number): readonly Recovery[] {
  const chosen = [...new Set([...all.filter(({ wasDown }) => wasDown).slice(0, 1), ...all])];
  return chosen.slice(0, Math.max(0, count)).toSorted((a, b) => b.endMs - a.endMs);
}
