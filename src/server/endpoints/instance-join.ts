/**
 * Joins instances with their nodes and checks. All instances on a node share one list of the node's checks, unless they
 * have checks of their own.
 */
import { requireReplyFits } from "../../limits/index.ts";
import { type CheckServiceNode, type HealthCheck } from "../../model/index.ts";
import type { ReadView, ServiceRecord } from "../state/index.ts";

export class InstanceJoin {
  readonly #view: ReadView;
  readonly #checksOfNodes = new Map<string, readonly HealthCheck[]>();
  /** Each instance repeats the checks of its node. */
  #checkCount = 0;

  /** @param view must have recorded the dependencies of the instances; the join records none */
  constructor(view: ReadView) {
    this.#view = view;
  }

  /** Returns an instance with the checks of its node and its own, each sorted by ID; undefined without a node. */
  get(record: ServiceRecord): (CheckServiceNode & { Checks: readonly HealthCheck[] }) | undefined {
    const Node = this.#view.nodeOf(record);
    if (Node === undefined) return undefined;
    const ofNode = this.#checksOfNode(record.Node);
    requireReplyFits((this.#checkCount += ofNode.length));
    const own = this.#view.checksOf(record.Node, record.Service.ID);
    const Checks = own.length === 0 ? ofNode : [...ofNode, ...own];
    return { Node, Service: record.Service, Checks };
  }

  #checksOfNode(name: string): readonly HealthCheck[] {
    let checks = this.#checksOfNodes.get(name);
    if (checks === undefined) {
      checks = this.#view.checksOf(name, "");
      this.#checksOfNodes.set(name, checks);
    }
    return checks;
  }
}
