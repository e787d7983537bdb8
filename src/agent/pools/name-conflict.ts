/**
 * Another agent with the name of this one, for example on a machine from the same image. Both would
 * write the same node of the catalog, which ignores the case of names.
 *
 * The node belongs to the agent that the leader has registered there, as long as its `serfHealth`
 * passes. The leader takes that agent from the pool. So an agent that has moved, or replaces a dead
 * one, waits only until the former one has failed.
 */
import { ipText } from "../../encoding/go/index.ts";
import { addressOf } from "../../gossip/index.ts";
import type { Candidate, Serf } from "../../gossip/serf/index.ts";
import {
  foldCase,
  ROLLCALL_TAG,
  SERF_HEALTH,
  type HealthCheck,
  type Node,
} from "../../model/index.ts";
import { firstSuccess, hostPort, pause, type Clock, type Logger } from "../../platform/index.ts";
import type { NodeInfo } from "../identity/node-info.ts";
import { serverGossipAddresses } from "./members.ts";

type Claimant = Omit<Candidate, "state">;

const PING_INTERVAL_MS = 30_000;
/**
 * The time for which another agent's claim to our name counts. Push/pulls repeat a conflict, and
 * this is longer than their interval in the largest pools.
 */
const CLAIM_MS = 600_000;

export class NameConflict {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #name: string;
  #lan: Serf | undefined;
  /**
   * The member that was last reported with this agent's name, and when. It can be outdated, because
   * the pool also reports the former address of this agent.
   */
  #claim: { readonly member: Claimant; readonly atMs: number } | undefined;
  #isPinging = false;
  #liveAddress = "";
  #owner: Node | undefined;

  constructor(clock: Clock, logger: Logger, ownName: string) {
    this.#clock = clock;
    this.#logger = logger;
    this.#name = ownName;
  }

  /** The gossip address of another agent with this name that answers pings; "" if there is none. */
  get liveAddress(): string {
    return this.#liveAddress;
  }

  /** The record of the node if it belongs to another agent, as of the last call of `findOwner`. */
  get owner(): Node | undefined {
    return this.#owner;
  }

  /**
   * Reports whether this agent may announce its leave. Returns false, and logs why, if the pool
   * would apply the leave to the other agent that owns this name, whose node the leader would then
   * deregister.
   */
  allowsLeave(): boolean {
    if (this.#owner?.Node !== this.#name) return true;
    this.#logger.warn(
      'This agent is stopping without leaving, because leaving would remove another agent with the same name. If that agent is no longer running, remove the node with "rollcall force-leave".',
      { name: this.#name, address: this.#owner.Address },
    );
    return false;
  }

  /**
   * Whether the owner of the node can change at any time, so that each write needs a look at the
   * catalog first.
   */
  get isContested(): boolean {
    const isClaimed = this.#clock.now() - (this.#claim?.atMs ?? -Infinity) < CLAIM_MS;
    return isClaimed || this.#owner !== undefined || this.#liveAddress !== "";
  }

  /** Updates `owner` from the node with this agent's name in the catalog, and from its checks. */
  async findOwner(
    own: NodeInfo,
    node: Node | undefined,
    checks: readonly HealthCheck[],
  ): Promise<void> {
    const health = checks.find(({ CheckID }) => CheckID === SERF_HEALTH);
    const isAlive = node !== undefined && health?.Status === "passing";
    this.#owner = isAlive && (await this.#isOfOtherAgent(node, own)) ? node : undefined;
  }

  async #isOfOtherAgent(node: Node, own: NodeInfo): Promise<boolean> {
    if (node.ID !== "" && foldCase(node.ID) !== foldCase(own.id)) return true;
    if (node.Address === own.address) return false;

    // A clone has the same ID. Another address alone proves nothing, because any caller of the
    // catalog can write one, so the pool must have a member with this name there.
    const isClaimed = (): boolean =>
      this.#claim !== undefined && ipText(this.#claim.member.addr) === node.Address;
    if (isClaimed()) return true;

    // An agent can know a server before it knows all members, for example during its join. It would
    // then overwrite the node of the original, so it first gets the complete list.
    const knowsAllMembers = await this.#pullMembers();
    return !knowsAllMembers || isClaimed();
  }

  /** Merges the members that another server knows. Returns false if none of the servers answers. */
  async #pullMembers(): Promise<boolean> {
    const lan = this.#lan;
    if (lan === undefined) return true;
    const servers = serverGossipAddresses(lan.members().filter(({ name }) => name !== this.#name));
    const pull = (address: string, signal: AbortSignal) =>
      lan.join([address], { oldEvents: "ignore", signal });
    return firstSuccess(servers, pull, { clock: this.#clock, signal: lan.stopped }).then(
      () => true,
      () => servers.length === 0,
    );
  }

  /** Starts to examine claims, also one that arrived while the pool started. Ends with the pool. */
  start(lan: Serf): void {
    this.#lan = lan;
    void this.#watchClaimant();
  }

  /** Starts to ping another member if it has this agent's name, and ignores all other members. */
  report(member: Claimant): void {
    if (foldCase(member.name) !== foldCase(this.#name)) return;
    this.#claim = { member, atMs: this.#clock.now() };
    void this.#watchClaimant();
  }

  async #watchClaimant(): Promise<void> {
    const [lan, member] = [this.#lan, this.#claim?.member];
    if (lan === undefined || member === undefined || this.#isPinging) return;
    this.#isPinging = true;
    const address = hostPort(addressOf(member));
    while (!lan.stopped.aborted && (await lan.answersPing(member))) {
      this.#liveAddress = address;
      this.#logger.error(
        "Another running agent has the same node name, and only one of them can update the catalog. Stop the newer agent and give it a different node_name. If it is a clone, also delete node-id from its data directory.",
        { name: member.name, address },
      );
      // The pool does not forward the messages of the second agent, so the first one learns of it
      // only by this exchange. An agent of Consul is not told, because it would start a vote about
      // the name, which can end its membership.
      if (member.name === this.#name && member.tags[ROLLCALL_TAG] !== undefined) {
        await lan.join([address], { oldEvents: "ignore" }).catch(() => {});
      }
      await pause(this.#clock, PING_INTERVAL_MS, lan.stopped);
    }
    this.#liveAddress = "";
    this.#isPinging = false;
  }
}
