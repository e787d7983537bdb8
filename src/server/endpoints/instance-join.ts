/**
 * Joins instances with their nodes and checks. All instances on a node share one list of the node's checks, unless they
 * have checks of their own.
 */
import {
  RepeatedRecords,
  summarizeChecks,
  withoutMetadata,
  type CheckServiceNode,
  type HealthCheck,
} from "../../model/index.ts";
import type { ReadView, ServiceRecord } from "../state/index.ts";

interface ChecksOfNode {
  readonly all: readonly HealthCheck[];
  /** Instead of `all`, if the result would be too large. */
  summary?: readonly HealthCheck[];
}

export class InstanceJoin {
  readonly #view: ReadView;
  readonly #prepare: (check: HealthCheck) => HealthCheck;
  readonly #checksOfNodes = new Map<string, ChecksOfNode>();
  readonly #repeated = new RepeatedRecords();

  /**
   * @param view must have recorded the dependencies of the instances; the join records none
   * @param prepare changes each check for the result
   */
  constructor(view: ReadView, prepare: (check: HealthCheck) => HealthCheck = (check) => check) {
    this.#view = view;
    this.#prepare = prepare;
  }

  /** Returns an instance with the checks of its node and its own, each sorted by ID; undefined without a node. */
  get(record: ServiceRecord): (CheckServiceNode & { Checks: readonly HealthCheck[] }) | undefined {
    const node = this.#view.nodeOf(record);
    if (node === undefined) return undefined;
    const Node = this.#repeated.fits(node) ? node : withoutMetadata(node);
    const ofNode = this.#checksOfNode(record.Node);
    const own = this.#view.checksOf(record.Node, record.Service.ID);
    const Checks = own.length === 0 ? ofNode : [...ofNode, ...own.map(this.#prepare)];
    return { Node, Service: record.Service, Checks };
  }

  #checksOfNode(name: string): readonly HealthCheck[] {
    let checks = this.#checksOfNodes.get(name);
    if (checks === undefined) {
      checks = { all: this.#view.checksOf(name, "").map(this.#prepare) };
      this.#checksOfNodes.set(name, checks);
    }
    if (this.#repeated.fits(checks.all)) return checks.all;
    return (checks.summary ??= [summarizeChecks(name, checks.all)]);
  }
}
