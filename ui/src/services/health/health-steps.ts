/**
 * The number of a service's instances over time. The servers store no counts, so the recorded
 * changes are undone one by one, beginning at the present. An instance is healthy if neither it nor
 * its node has a critical check, as for DNS.
 */
import type { HealthCheck, StateChange } from "@rollcall/client";
import { parseTimeMs } from "../../browser.ts";
import type { RecordedChanges } from "../../changes/changes.ts";
import type { InstanceKey } from "../../navigation/routes.ts";

export interface PresentHealth {
  readonly service: string;
  /** Raft index of the last change of the instances or their checks. */
  readonly index: number;
  readonly instances: readonly InstanceKey[];
  /** The critical checks of the instances, and of all nodes: any node may have had an instance. */
  readonly critical: readonly Pick<HealthCheck, "Node" | "CheckID" | "ServiceID">[];
}

/** The counts from this time until the next step. */
export interface HealthStep {
  readonly atMs: number;
  /** The Raft index of the request that caused the step, or 0 for the start of what is known. */
  readonly index: number;
  readonly healthy: number;
  readonly total: number;
}

export const HEALTH_KINDS: readonly string[] = ["service", "check", "node"];

/**
 * Returns the steps, oldest first. The time before the first one is unknown.
 *
 * @param recorded must be read after `present`
 */
export function healthSteps(present: PresentHealth, recorded: RecordedChanges): HealthStep[] {
  const gap = recorded.gaps
    .filter(({ Kinds }) => !Kinds?.length || Kinds.some((kind) => HEALTH_KINDS.includes(kind)))
    .toSorted((a, b) => b.ToIndex - a.ToIndex)[0];
  const changes = recorded.changes.filter(({ Index }) => Index > (gap?.ToIndex ?? 0));
  const counter = new InstanceCounter(present);
  // The two reads of the present may include these or not: undoing a change twice does no harm.
  for (const change of changes) if (change.Index > present.index) counter.undo(change);
  const steps: HealthStep[] = [];
  const add = (atMs: number, index: number): void => {
    // The clock of a new leader can be behind.
    steps.push({ atMs: Math.min(atMs, steps.at(-1)?.atMs ?? atMs), index, ...counter.counts });
  };
  let isComplete = recorded.next === "" || changes.length < recorded.changes.length;
  for (const change of changes) {
    if (change.Time === null) {
      isComplete = false;
      break;
    }
    if (change.Index !== steps.at(-1)?.index) add(parseTimeMs(change.Time), change.Index);
    if (change.Index <= present.index) counter.undo(change);
  }
  if (isComplete && gap?.To !== null) {
    add(Math.max(recorded.sinceMs, gap === undefined ? 0 : parseTimeMs(gap.To)), 0);
  }
  return steps
    .toReversed()
    .filter(
      (step, at, all) => step.healthy !== all[at - 1]?.healthy || step.total !== all[at - 1]?.total,
    );
}

/**
 * The instances and critical checks of a node. `critical` maps the ID of each check to the ID of
 * its instance, or to "" for a check of the node.
 */
type NodeHealth = Readonly<{ ids: Set<string>; critical: Map<string, string> }>;

/** The catalog ignores the case of names. */
const fold = (name = ""): string => name.toLowerCase();

class InstanceCounter {
  readonly counts = { healthy: 0, total: 0 };
  readonly #service: string;
  readonly #nodes = new Map<string, NodeHealth>();

  constructor({ service, instances, critical }: PresentHealth) {
    this.#service = fold(service);
    for (const { node, id } of instances) this.#node(node).ids.add(fold(id));
    for (const { Node, CheckID, ServiceID } of critical) {
      this.#node(Node).critical.set(fold(CheckID), fold(ServiceID));
    }
    for (const node of this.#nodes.values()) this.#count(node, 1);
  }

  undo({ Kind, Action, Node = "", Service, ServiceID, CheckID, Before }: StateChange): void {
    if (!HEALTH_KINDS.includes(Kind) || ![this.#service, ""].includes(fold(Service))) return;
    const [node, id] = [this.#node(Node), fold(ServiceID)];
    this.#count(node, -1);
    if (Kind === "check") {
      if (Before === "critical") node.critical.set(fold(CheckID), id);
      else node.critical.delete(fold(CheckID));
    } else if (Action === "created") {
      // The checks that are registered with an instance or a node have no changes of their own.
      node.ids.delete(id);
      for (const [check, owner] of node.critical) if (owner === id) node.critical.delete(check);
    } else if (Kind === "service") node.ids.add(id);
    this.#count(node, 1);
  }

  #node(name: string): NodeHealth {
    const node = this.#nodes.get(fold(name)) ?? { ids: new Set(), critical: new Map() };
    this.#nodes.set(fold(name), node);
    return node;
  }

  #count({ ids, critical }: NodeHealth, sign: 1 | -1): void {
    const failing = new Set(critical.values());
    this.counts.total += sign * ids.size;
    if (failing.has("")) return;
    this.counts.healthy += sign * [...ids].filter((id) => !failing.has(id)).length;
  }
}

/** A loss of healthy instances. */
export interface Drop {
  readonly before: number;
  readonly first: HealthStep;
  readonly last: HealthStep;
}

/** The checks of instances with the same fault fail one after the other. */
const SAME_DROP_MS = 60_000;

/** Returns the drops, latest first. */
export function dropsOf(steps: readonly HealthStep[]): readonly Drop[] {
  const drops: Drop[] = [];
  for (const [at, step] of steps.entries()) {
    const [before = 0, open] = [steps[at - 1]?.healthy, drops.at(-1)];
    if (step.healthy >= before) continue;
    if (
      open !== undefined &&
      open.last === steps[at - 1] &&
      step.atMs - open.last.atMs < SAME_DROP_MS
    ) {
      drops[drops.length - 1] = { ...open, last: step };
    } else drops.push({ before, first: step, last: step });
  }
  return drops.toReversed();
}
