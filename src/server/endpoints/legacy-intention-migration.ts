/**
 * The migration of a primary datacenter from the legacy table of intentions to `service-intentions`
 * entries (Consul: agent/consul/leader_intentions.go). Intentions are read from the table until the
 * last command. Writes wait in the meantime. A new cluster needs only that last command.
 */
import type { Command, ServiceIntentions } from "../../model/index.ts";
import type { Logger } from "../../platform/index.ts";
import { configEntryCommand, finishMigrationCommand, migratedEntriesOf } from "../state/index.ts";
import { afterOtherWrites } from "./after-other-writes.ts";
import { valueOf, type EndpointContext } from "./handler.ts";

type Context = Pick<EndpointContext, "apply" | "platform" | "store">;

/** A new leader answers no calls before the migration, so it proposes this many entries at once. */
const CONCURRENT_WRITES = 64;

/**
 * Moves all intentions from the legacy table into config entries, and logs the result. Does nothing
 * after the migration.
 *
 * @throws {RollcallError} if the log does not accept a command; the next attempt starts again
 */
export const migrateIntentions = (context: Context & { readonly logger: Logger }): Promise<void> =>
  afterOtherWrites(context, "mesh", async () => {
    const { store, logger } = context;
    const storedCount = store.view().intentions.legacyRecords().length;
    const entries = await migrateIntentionsNow(context);
    if (entries === undefined || storedCount === 0) return;

    for (const { Name: destination, Sources } of entries) {
      if (Sources?.[0]?.LegacyID !== "") continue;
      const text =
        "Intentions lose their IDs, because one of them has permissions: use their names";
      logger.warn(text, { destination });
    }
    const migrated = entries.reduce((count, { Sources }) => count + (Sources?.length ?? 0), 0);
    // The dropped intentions never decided about a connection.
    const dropped = storedCount - migrated;
    logger.info("Migrated the intentions to config entries", { migrated, dropped });
  });

/**
 * Migrates for a caller that has its turn in the `mesh` queue. Each write of intentions calls this
 * first, because a leader skips the migration of an empty table while the service mesh is disabled.
 *
 * @returns the new entries; undefined if the migration was complete already
 * @throws {RollcallError} if the log does not accept a command
 */
export async function migrateIntentionsNow(
  context: Context,
): Promise<readonly ServiceIntentions[] | undefined> {
  const { intentions } = context.store.view();
  if (intentions.origin === "config") return undefined;

  // An earlier attempt can have left entries for intentions that were deleted since.
  const leftovers = intentions.entries().map((entry) => configEntryCommand("delete", entry));
  const entries = [...migratedEntriesOf(intentions.all())];
  await applyAll(context, leftovers);
  await applyAll(
    context,
    entries.map((entry) => configEntryCommand("upsert", entry)),
  );
  valueOf(await context.apply(finishMigrationCommand()));
  return entries;
}

async function applyAll({ apply }: Context, commands: readonly Command[]): Promise<void> {
  for (let start = 0; start < commands.length; start += CONCURRENT_WRITES) {
    const batch = commands.slice(start, start + CONCURRENT_WRITES);
    await Promise.all(batch.map(async (command) => valueOf(await apply(command))));
  }
}
