/**
 * Joins instances with their nodes and checks. All instances on a node share one list of the node's
 * checks, unless they have checks of their own.
 */
import { forEachInSteps, mapInSteps, type Steps } from "../../collections/index.ts";
import { requireReplyFits } from "../../limits/index.ts";
import {
  foldCase,
  oncePer,
  type CheckServiceNode,
  type HealthCheck,
  type Node,
} from "../../model/index.ts";
import { indexRow, type ReadView, type ServiceRecord, type Store } from "../state/index.ts";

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

/** The Raft index of the last change of a node or its checks. */
interface LastChange {
  index: number;
}

/**
 * Returns the last change of each node, from the first call on. A changed instance needs no such
 * index, because it is another record.
 */
const nodeChangesOf = oncePer((store: Store) => {
  const lastChangeOf = oncePer((_node: Node): LastChange => ({ index: 0 }));
  store.observe({
    applied({ nodes, checks }, index, changes) {
      for (const { table, previous, next } of changes) {
        let node = table === nodes ? (previous as Node | undefined) : undefined;
        if (table === checks) node = nodes.get(foldCase(((next ?? previous) as HealthCheck).Node));
        if (node !== undefined) lastChangeOf(node).index = index;
      }
      return false;
    },
    restored() {},
  });
  return lastChangeOf;
});

/** It has all that a reuse must test, because each other object is a slow read from memory. */
interface Joined {
  readonly instance: CheckServiceNode;
  /** The index of the nodes and checks at the time of the join. */
  readonly index: number;
  readonly lastChange: Readonly<LastChange>;
  readonly checkCount: number;
}

const noJoins = () => ({ joined: new WeakMap<ServiceRecord, Joined>() });

/**
 * Returns a `joinInstances` for one evaluation, which reuses the unchanged instances of earlier
 * ones. So a change of one instance does not join a whole service again. The instances must be
 * local, and the view must depend on their services.
 */
export function reusingJoin(store: Store): typeof joinInstances {
  const lastChangeOf = nodeChangesOf(store);
  // The store drops this result after a restore, and when no read has needed it for some time.
  const { joined } = store.read("joined instances", noJoins).value;
  return (view, records) => rejoin(view, records, joined, lastChangeOf);
}

function* rejoin(
  view: ReadView,
  records: readonly ServiceRecord[],
  joined: WeakMap<ServiceRecord, Joined>,
  lastChangeOf: (node: Node) => LastChange,
): Steps<readonly CheckServiceNode[]> {
  const index = view.index(indexRow.nodes, indexRow.checks);
  const join = new InstanceJoin(view);
  const instances: CheckServiceNode[] = [];
  let checkCount = 0;
  yield* forEachInSteps(records, (record) => {
    let known = joined.get(record);
    // The view of a long read can be older than the last join.
    if (known === undefined || known.index > index || known.index < known.lastChange.index) {
      const instance = join.get(record);
      if (instance === undefined) return;
      const lastChange = lastChangeOf(instance.Node);
      known = { instance, index, lastChange, checkCount: instance.Checks.length };
      joined.set(record, known);
    }
    requireReplyFits((checkCount += known.checkCount));
    instances.push(known.instance);
  });
  return instances;
}
