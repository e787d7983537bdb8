/**
 * Keeps a write from moving a check to another service, because the former service would count as
 * healthy without it. A node with an agent is exempt: the catalog must follow that agent's state.
 */
import { goQuote } from "../../encoding/go/index.ts";
import { foldCase, SERF_HEALTH, type HealthCheck } from "../../model/index.ts";
import type { ReadView } from "../state/index.ts";

const keyOf = (...names: readonly string[]): string => JSON.stringify(names.map(foldCase));

/** The service of each check, as the steps of one request change it. */
export class CheckOwners {
  readonly #view: ReadView;
  readonly #owners = new Map<string, string>();
  readonly #deleted = new Set<string>();

  constructor(view: ReadView) {
    this.#view = view;
  }

  /** Notes the deletion of a node, or of one of its services. */
  delete(...path: readonly [node: string] | readonly [node: string, serviceId: string]): void {
    this.#deleted.add(keyOf(...path));
  }

  deleteCheck({ Node, CheckID }: HealthCheck): void {
    this.#owners.set(keyOf(Node, CheckID), "");
  }

  /** Notes the write of a check. Returns an error text if another service would lose the check. */
  set({ Node, CheckID, ServiceID }: HealthCheck): string | undefined {
    const key = keyOf(Node, CheckID);
    const owner = this.#owners.get(key) ?? this.#view.check(Node, CheckID)?.ServiceID ?? "";
    this.#owners.set(key, ServiceID);

    // A check of the node applies to all its services, so no service loses such a check.
    if (owner === "" || ServiceID === "" || foldCase(owner) === foldCase(ServiceID)) {
      return undefined;
    }
    if (this.#deleted.has(keyOf(Node)) || this.#deleted.has(keyOf(Node, owner))) return undefined;
    if (this.#view.check(Node, SERF_HEALTH) !== undefined) return undefined;
    return `Check ${goQuote(CheckID)} belongs to service ${goQuote(owner)} on node ${goQuote(Node)}. Choose another CheckID, or deregister that check first`;
  }
}
