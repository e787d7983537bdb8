/**
 * Rejoins the pool from the snapshot after a restart, and reconnects to failed members (serf:
 * serf.go).
 */
import { messageOf } from "../../errors/index.ts";
import type { Gossip } from "../index.ts";
import type { Logger, Random } from "../../platform/index.ts";
import type { SerfMember } from "./member.ts";
import type { SerfMemberTable } from "./member-table.ts";
import type { Recovered } from "./snapshot.ts";

interface RejoiningOptions {
  readonly self: string;
  readonly gossip: Gossip;
  readonly random: Random;
  readonly logger: Logger;
  readonly signal: AbortSignal;
}

/**
 * Joins the members of the snapshot in random order until one succeeds. Does not broadcast a join
 * intent.
 */
export async function rejoin(
  members: Recovered["members"],
  options: RejoiningOptions,
): Promise<void> {
  const { self, gossip, random, logger, signal } = options;
  const others = members.filter(({ name }) => name !== self);
  while (others.length > 0 && !signal.aborted) {
    const [candidate] = others.splice(Math.floor(random.float() * others.length), 1);
    if (candidate === undefined) break;
    logger.info(
      `serf: Attempting re-join to previously known node: ${candidate.name}: ${candidate.address}`,
    );
    try {
      await gossip.join([`${candidate.name}/${candidate.address}`], { signal });
      logger.info(
        `serf: Re-joined to previously known node: ${candidate.name}: ${candidate.address}`,
      );
      return;
    } catch (error) {
      logger.debug(`serf: Failed to re-join ${candidate.name}: ${messageOf(error)}`);
    }
  }
  if (!signal.aborted) logger.warn("serf: Failed to re-join any previously known node");
}

/** The largest number of failed members to which a node tries to reconnect at the same time. */
const RECONNECTS_MAX = 8;

/**
 * Tries to reconnect to random failed members, at their former addresses too. All alive members do
 * so, and together they try as many members as have failed. Unlike Serf, a node that has lost most
 * of the pool tries several.
 */
export async function reconnect(table: SerfMemberTable, options: RejoiningOptions): Promise<void> {
  const { random } = options;
  const failed = [...table.withStatus("failed")];
  const aliveCount = Math.max(1, table.size - failed.length - table.withStatus("left").length);
  const share = failed.length / aliveCount;
  const count = Math.min(RECONNECTS_MAX, Math.floor(share) + (random.float() < share % 1 ? 1 : 0));
  const chosen = Array.from({ length: count }, () =>
    failed.splice(Math.floor(random.float() * failed.length), 1),
  ).flat();
  await Promise.all(chosen.map((member) => reconnectTo(member, table, options)));
}

async function reconnectTo(
  { name }: SerfMember,
  table: SerfMemberTable,
  { gossip, logger, signal }: RejoiningOptions,
): Promise<void> {
  const addresses = table.addressesOf(name);
  logger.info(`serf: attempting reconnect to ${name} ${addresses[0]}`);
  try {
    await gossip.join(
      addresses.map((address) => `${name}/${address}`),
      { signal },
    );
  } catch (error) {
    logger.debug(`serf: reconnect to ${name} failed: ${messageOf(error)}`);
  }
}
