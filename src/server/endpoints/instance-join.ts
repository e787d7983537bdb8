/**
 * Joins instances with their nodes and checks. All instances on a node share one list of the node's
 * checks, unless they have checks of their own.
 */
import { forEachInSteps, mapInSteps, type Steps } from "../../collections/index.ts";
import { requireReplyFits } from "../../limits/index.ts";
import { foldCase, type CheckServiceNode, type HealthCheck, type Node } from "../../model/index.ts";
import {
  indexRow,
  type ReadView,
  type RecordChange,
  type ServiceRecord,
  type Tables,
} from "../state/index.ts";

export class InstanceJoin {
  readonly #view: ReadView;
  readonly #checksOfNodes = new Map<string, readonly HealthCheck[]>();
  /**
   * The number of node checks in the reply so far. Each instance repeats the checks of its node.
   */
  #checkCount = 0;

  constructor(view: ReadView) {
    this.#view = view;
  }

  /**
   * Returns an instance with the checks of its node and its own, each sorted by ID; undefined
   * without a node.
   */
  get(record: ServiceRecord): (CheckServiceNode & { Checks: readonly HealthCheck[] }) | undefined {
    const Node = this.#view.nodeOf(record);
    if (Node === undefined) return undefined;
    const ofNode = this.#checksOfNode(record);
    requireReplyFits((this.#checkCount += ofNode.length));
    const own = this.#view.checksOf(record);
    const Checks = own.length === 0 ? ofNode : [...ofNode, ...own];
    return { Node, Service: record.Service, Checks };
  }

  #checksOfNode(record: ServiceRecord): readonly HealthCheck[] {
    let checks = this.#checksOfNodes.get(record.Node);
    if (checks === undefined) {
      checks = this.#view.checksOf(record, "node");
      this.#checksOfNodes.set(record.Node, checks);
    }
    return checks;
  }
}

/** Omits instances without a node. */
export function* joinInstances(
  view: ReadView,
  records: readonly ServiceRecord[],
): Steps<readonly CheckServiceNode[]> {
  const join = new InstanceJoin(view);
  const joined = yield* mapInSteps(records, (record) => join.get(record));
  return joined.filter((one) => one !== undefined);
}

/**
 * Records which nodes have changed, so that a change of one instance does not join a whole service
 * again.
 */
export class NodeChanges {
  /**
   * The Raft index of the last change of a node or its checks. A changed instance is another
   * record anyway.
   */
  readonly #changedAt = new WeakMap<Node, number>();

  add({ nodes, checks }: Tables, index: number, changes: readonly RecordChange[]): void {
    for (const { table, previous, next } of changes) {
      let node = table === nodes ? (previous as Node | undefined) : undefined;
      if (table === checks) node = nodes.get(foldCase(((next ?? previous) as HealthCheck).Node));
      if (node !== undefined) this.#changedAt.set(node, index);
    }
  }

  /**
   * Returns a `joinInstances` that reuses the unchanged instances of its previous call.
   *
   * @param signal must abort as soon as the store has a change that `add` does not get, such as a
   *   restore
   */
  newJoin(signal: AbortSignal): typeof joinInstances {
    let joined = new Map<ServiceRecord, CheckServiceNode>();
    let joinedAt = 0;
    const changedAt = this.#changedAt;
    return function* (view, records) {
      // A long read can outlast its feed, because other callers share it.
      if (signal.aborted) return yield* joinInstances(view, records);
      const join = new InstanceJoin(view);
      const next = new Map<ServiceRecord, CheckServiceNode>();
      let checkCount = 0;
      yield* forEachInSteps(records, (record) => {
        const known = joined.get(record);
        const isCurrent = known !== undefined && (changedAt.get(known.Node) ?? 0) <= joinedAt;
        const instance = isCurrent ? known : join.get(record);
        if (instance === undefined) return;
        requireReplyFits((checkCount += instance.Checks?.length ?? 0));
        next.set(record, instance);
      });
      // The view of a long read can be older than the last change.
      [joined, joinedAt] = [next, view.index(indexRow.nodes, indexRow.checks)];
      return [...next.values()];
    };
  }
}
