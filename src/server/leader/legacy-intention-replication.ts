/**
 * Makes the intentions table of Consul 1.8 in this datacenter equal to the intentions of the
 * primary one.
 */
import { refused } from "../../errors/index.ts";
import {
  foldCase,
  foldedNamesOf,
  sameRecord,
  toLegacyIntention,
  toLegacyIntentions,
  type Intention,
} from "../../model/index.ts";
import { paced } from "../../platform/index.ts";
import { deleteMigratedEntries } from "../endpoints/index.ts";
import { legacyIntentionCommand } from "../state/index.ts";
import { isRefusal, type CopyContext } from "./copy-entries.ts";

type Write = readonly [op: "update" | "delete", intention: Intention];

/**
 * Writes and deletes intentions until the local table equals the listed ones.
 *
 * @throws {RollcallError} `request/refused` for the first intention that was refused; the others
 *   are written
 */
export async function copyIntentionTable(
  context: CopyContext,
  listed: readonly Intention[],
): Promise<void> {
  const { scheduler, store, apply } = context;
  await deleteMigratedEntries(context);
  let refusal: string | undefined;
  const writes = writesFor(store.view().intentions.legacyRecords(), listed);
  for await (const write of paced(writes, scheduler, "replication")) {
    if (write === undefined) continue;
    const [op, intention] = write;
    try {
      await apply(legacyIntentionCommand(op, intention));
    } catch (error) {
      if (!isRefusal(error)) throw error;
      refusal ??= `${intention.SourceName} => ${intention.DestinationName}: ${error.message}`;
    }
  }
  if (refusal !== undefined) throw refused(refusal);
}

const namesOf = ({ SourceNS, SourceName, DestinationNS, DestinationName }: Intention): string =>
  JSON.stringify(
    [SourceNS, SourceName, DestinationNS, DestinationName].map((name) => foldCase(name)),
  );

/**
 * Yields undefined for each step without a write, so that the caller can pause: there can be
 * hundreds of thousands of intentions.
 */
function* writesFor(
  known: readonly Intention[],
  listed: readonly Intention[],
): Generator<Write | undefined> {
  for (const one of listed) {
    // These two calls only fill caches, one intention in each step. `toLegacyIntentions` below
    // needs their results, and cannot pause.
    foldedNamesOf(one);
    toLegacyIntention(one);
    yield undefined;
  }
  const changed = new Map(toLegacyIntentions(listed).map((one) => [one.ID, one]));
  // Deletions come first, because the store refuses two intentions for the same pair of services,
  // and two intentions can have exchanged their services.
  for (const record of known) {
    const next = changed.get(record.ID);
    if (next !== undefined && sameRecord(record, next)) changed.delete(record.ID);
    else if (next === undefined || namesOf(next) !== namesOf(record)) yield ["delete", record];
    yield undefined;
  }
  for (const record of changed.values()) yield ["update", record];
}
