/**
 * Keeps servers before Consul 1.16 out of the LAN pool. As in Consul, older client agents and the
 * servers of other datacenters are admitted.
 */
import { RollcallError } from "../../errors/index.ts";
import { isSupportedConsul, oldServerText } from "../../model/index.ts";
import { serverOf } from "../../rpc/wire/index.ts";
import type { JoiningMember } from "./pool-admission.ts";

/** The number of refused servers that an agent remembers. Forged gossip can name any number. */
const REFUSED_MAX = 64;

export class OldServerFilter {
  /** The error text for each refused server by its node ID, with the latest one last. */
  readonly #refusals = new Map<string, string>();

  /** Returns the error text if the server with this node ID was reported as alive and old. */
  refusalOf(nodeId: string): string | undefined {
    return this.#refusals.get(nodeId);
  }

  /**
   * Checks the member list of a join, or a single member that is reported as alive.
   *
   * Agents of Consul admit old servers, so their lists can have a stray one. Such a list must not
   * prevent a join, so it passes if it also has a supported server. Gossip then checks each of its
   * members alone, and drops the old one.
   *
   * @throws {RollcallError} `gossip/refused` if there are running servers, and all of them are old
   */
  admit(members: readonly JoiningMember[]): void {
    const servers = members.flatMap(({ name, tags, state }) => {
      const server = state === "dead" || state === "left" ? undefined : serverOf(tags);
      return server === undefined ? [] : [{ name, ...server }];
    });
    const [first] = servers;
    if (first === undefined || servers.some(({ Version }) => isSupportedConsul(Version))) return;

    for (const { NodeID, name, Version } of servers) {
      this.#remember(NodeID, oldServerText(name, Version));
    }
    throw new RollcallError("gossip/refused", oldServerText(first.name, first.Version));
  }

  #remember(nodeId: string, text: string): void {
    this.#refusals.delete(nodeId);
    this.#refusals.set(nodeId, text);
    const [oldest = ""] = this.#refusals.keys();
    if (this.#refusals.size > REFUSED_MAX) this.#refusals.delete(oldest);
  }
}
