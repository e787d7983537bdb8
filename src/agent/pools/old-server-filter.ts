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
  /** The node IDs of the refused servers, with the latest one last. */
  readonly #refused = new Set<string>();

  /** Whether the server with this node ID was reported as alive, with an old version. */
  hasRefused(nodeId: string): boolean {
    return this.#refused.has(nodeId);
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

    for (const { NodeID } of servers) this.#remember(NodeID);
    throw new RollcallError("gossip/refused", oldServerText(first.name, first.Version));
  }

  #remember(nodeId: string): void {
    this.#refused.delete(nodeId);
    this.#refused.add(nodeId);
    const [oldest = ""] = this.#refused;
    if (this.#refused.size > REFUSED_MAX) this.#refused.delete(oldest);
  }
}
