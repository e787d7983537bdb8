/**
 * Decides for how long an instance stays usable after it has vanished from the catalog, while no
 * other one is passing. An instance that was deregistered or cut off on purpose goes at once.
 */
import type { Api } from "../api/index.ts";
import { goQuote } from "../encoding/go/index.ts";
import { foldCase } from "../model/index.ts";
import type { Clock } from "../platform/index.ts";
import { scopeOf, type Entry, type Instance } from "./instance.ts";

/** How long an instance stays usable after its agent has left the cluster. */
const LEFT_MAX_MS = 600_000;
/** How long such an agent has after its return to register the instance again. */
const RETURNED_MAX_MS = 30_000;
/** How long a running instance has to return, after its agent or the catalog has lost it. */
export const LOST_MAX_MS = 5000;

/** An instance of the latest list, as it was last seen. */
export interface Remembered extends Pick<Entry, "instance" | "key" | "agent" | "hasWrapper"> {
  /** When the instance stops being usable, if it is missing from the catalog. */
  readonly expiresAtMs?: number;
}

/** `left` means that the node is missing from the catalog, but that no operator has pruned it. */
type NodeState = "registered" | "left" | "pruned";

export class MissingInstances {
  readonly #clock: Clock;
  readonly #api: Api;
  #incompleteUntilMs = -Infinity;
  #agentLostAtMs = -Infinity;

  constructor(clock: Clock, api: Api) {
    this.#clock = clock;
    this.#api = api;
  }

  /** Notes that the catalog is back from an outage or a backup, and may lack instances. */
  noteIncompleteCatalog(): void {
    this.#incompleteUntilMs = this.#clock.now() + LOST_MAX_MS;
  }

  /** Notes that the local agent may have restarted, and so lacks the members that have left. */
  noteLostAgent(): void {
    this.#agentLostAtMs = this.#clock.now();
  }

  /** Returns those of the missing instances that are still usable. */
  async review(missing: readonly Remembered[], signal: AbortSignal): Promise<Remembered[]> {
    const nodes = new Map<string, NodeState>();
    const kept: Remembered[] = [];
    for (const one of missing) {
      const { instance } = one;
      let expiresAtMs = this.#incompleteUntilMs;
      if (one.agent !== "none") {
        const state = nodes.get(instance.node) ?? (await this.#readNode(instance, signal));
        nodes.set(instance.node, state);
        expiresAtMs = Math.max(expiresAtMs, this.#expiryOf(one, state));
      }
      if (expiresAtMs > this.#clock.now()) kept.push({ ...one, expiresAtMs });
    }
    return kept;
  }

  #expiryOf({ agent, hasWrapper, expiresAtMs }: Remembered, node: NodeState): number {
    const nowMs = this.#clock.now();
    if (node !== "registered") {
      // A client agent leaves the cluster when it is stopped, which removes its node from the
      // catalog. An agent that has failed cannot do that, so its node was removed on purpose.
      return node === "left" && agent === "alive"
        ? (expiresAtMs ?? nowMs + LEFT_MAX_MS)
        : -Infinity;
    }
    // A node that returns is in the catalog before its services are.
    if (expiresAtMs !== undefined) return Math.min(expiresAtMs, nowMs + RETURNED_MAX_MS);
    // A wrapper that stops fails its check first, so this instance is still running.
    return hasWrapper ? nowMs + LOST_MAX_MS : -Infinity;
  }

  async #readNode(instance: Instance, signal: AbortSignal): Promise<NodeState> {
    const { node, peer, datacenter } = instance;
    const request = { path: node, query: scopeOf(instance), isVisit: true, signal };
    const response = await this.#api.request("GET /v1/catalog/node/:node", request);
    if (response.value() !== null || response.isPartial) return "registered";
    if (peer !== "" || this.#clock.now() < this.#agentLostAtMs + LEFT_MAX_MS) return "left";

    // An agent can be pruned before its failure reaches the catalog. The servers in the result tell
    // whether these are the members of the instance's datacenter.
    const query = { filter: `Name == ${goQuote(node)} or Tags.role == "consul"` };
    const members = (await this.#api.call("GET /v1/agent/members", { query, signal })) ?? [];
    const isLocal = members.some(({ Tags }) => Tags?.["dc"] === datacenter);
    const isMember = members.some(({ Name }) => foldCase(Name) === foldCase(node));
    return isLocal && !isMember ? "pruned" : "left";
  }
}
