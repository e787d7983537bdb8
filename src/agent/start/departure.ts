/** The ways in which an agent prepares its stop: with a leave of its cluster, or without one. */
import { messageOf } from "../../errors/index.ts";
import type { Registrations } from "../local/registrations.ts";
import type { Base } from "./base.ts";
import type { Cluster } from "./cluster.ts";

export interface Departure {
  /**
   * Leaves the cluster. Concurrent calls share one leave, and a refused leave can be repeated.
   *
   * @throws {RollcallError} `request/refused` if the cluster would lose its quorum
   */
  readonly leave: () => Promise<void>;
  /** Leaves before a stop that cannot be refused, as after a signal. Logs a refusal. */
  readonly leaveIfSafe: () => Promise<void>;
  /** Transfers leadership and clients to other servers, and stays a member. */
  readonly handOver: () => Promise<void>;
}

export function createDeparture(
  { logger }: Base,
  { role, pools }: Cluster,
  registrations: Pick<Registrations, "endSync" | "reportLookups">,
): Departure {
  let leaving: Promise<void> | undefined;

  async function leaveCluster(): Promise<void> {
    if (role.kind === "server") await role.requireSafeLeave();
    await registrations.endSync();
    await registrations.reportLookups();
    await role.transferLeadership();
    await pools.leave();
    await role.waitForRemoval();
  }

  function leave(): Promise<void> {
    leaving ??= leaveCluster().catch((error: unknown) => {
      leaving = undefined;
      throw error;
    });
    return leaving;
  }

  async function handOver(): Promise<void> {
    await registrations.reportLookups();
    await role.transferLeadership();
    await role.drain();
  }

  async function leaveIfSafe(): Promise<void> {
    try {
      await leave();
    } catch (error) {
      const text = "This server is stopping even though its cluster needs its vote. Start it again";
      logger.error(text, { error: messageOf(error) });
      await handOver();
    }
  }

  return { leave, leaveIfSafe, handOver };
}
