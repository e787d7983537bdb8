/**
 * Keeps a write from moving a check to another service, because the former service would count as
 * healthy without it. A node with an agent is exempt: the catalog must follow that agent's state.
 */
import { goQuote } from "../../encoding/go/index.ts";
import { foldCase, SERF_HEALTH, type HealthCheck } from "../../model/index.ts";
import type { ReadView } from "../state/index.ts";
import type { EndpointContext } from "./handler.ts";

const keyOf = (...names: readonly string[]): string => JSON.stringify(names.map(foldCase));

/**
 * The service of each check, as the steps of one request change it. The request must be proposed
 * without a pause after these steps, so that the next one finds it among the commands in flight.
 */
export class CheckOwners {
  readonly #view: ReadView;
  readonly #pending: EndpointContext["pendingChecks"];
  readonly #owners = new Map<string, string>();
  readonly #deleted = new Set<string>();

  constructor({ store, pendingChecks }: EndpointContext) {
    this.#view = store.view();
    this.#pending = pendingChecks;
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
    const owners = this.#ownersOf(Node, CheckID);
    this.#owners.set(keyOf(Node, CheckID), ServiceID);

    // A check of the node applies to all its services, so no service loses such a check.
    if (ServiceID === "" || this.#deleted.has(keyOf(Node))) return undefined;
    const owner = owners.find(
      (id) =>
        id !== "" && foldCase(id) !== foldCase(ServiceID) && !this.#deleted.has(keyOf(Node, id)),
    );
    if (owner === undefined || this.#view.check(Node, SERF_HEALTH) !== undefined) return undefined;
    return `Check ${goQuote(CheckID)} belongs to service ${goQuote(owner)} on node ${goQuote(Node)}. Choose another CheckID, or deregister that check first`;
  }

  /** Returns the services that can have a check when the current step is applied. */
  #ownersOf(node: string, id: string): readonly string[] {
    const own = this.#owners.get(keyOf(node, id));
    if (own !== undefined) return [own];
    const stored = this.#view.check(node, id)?.ServiceID ?? "";
    return [stored, ...this.#pending.serviceIdsOfCheck(node, id)];
  }
}
