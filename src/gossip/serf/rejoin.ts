/**
 * Rejoins the pool from the snapshot after a restart, and reconnects to failed members (serf:
 * serf.go).
 */
import { messageOf } from "../../errors/index.ts";
import type { Gossip } from "../index.ts";
import { firstSuccess, type Clock, type Logger, type Random } from "../../platform/index.ts";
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
  options: RejoiningOptions & { readonly clock: Clock },
): Promise<void> {
  const { self, gossip, random, logger, signal } = options;
  const others = members.filter(({ name }) => name !== self);
  function* inRandomOrder(): Generator<Recovered["members"][number]> {
    while (others.length > 0) yield* others.splice(Math.floor(random.float() * others.length), 1);
  }

  try {
    const joined = await firstSuccess(
      inRandomOrder(),
      async (member, attempt) => {
        const { name, address } = member;
        logger.info(`serf: Attempting re-join to previously known node: ${name}: ${address}`);
        await gossip.join([`${name}/${address}`], { signal: attempt }).catch((error: unknown) => {
          logger.debug(`serf: Failed to re-join ${name}: ${messageOf(error)}`);
          throw error;
        });
        return member;
      },
      options,
    );
    logger.info(`serf: Re-joined to previously known node: ${joined.name}: ${joined.address}`);
  } catch {
    if (!signal.aborted) logger.warn("serf: Failed to re-join any previously known node");
  }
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
