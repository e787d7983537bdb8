/**
 * Log command 12 Intention: changes one source of a `service-intentions` entry (Consul:
 * agent/consul/state/intention.go).
 */
import type { Steps } from "../../../collections/index.ts";
import { mutateIntentions } from "../../../mesh/intentions/index.ts";
import { refused } from "../../../errors/index.ts";
import {
  configEntryHash,
  IntentionMutation,
  withPairedSources,
  type OpaqueRecord,
} from "../../../model/index.ts";
import { configEntryCommand } from "./config-entry-commands.ts";
import { applyConfigEntry } from "./config-entry-write.ts";
import { applyLegacyIntention } from "../legacy/intention-write.ts";
import { getRecord, getText } from "../opaque-record.ts";
import { ReadView } from "../read-view.ts";
import { recordDecoder } from "../record-decoder.ts";
import type { WriteTx } from "../write-tx.ts";

const decodeMutation = recordDecoder(IntentionMutation);

export function* applyIntention(tx: WriteTx, request: OpaqueRecord): Steps<null> {
  const { intentions } = new ReadView(tx.tables);
  if ((request["Mutation"] ?? null) === null) {
    yield* applyLegacyIntention(tx, request, intentions.origin);
    return null;
  }
  if (intentions.origin === "legacy") {
    throw refused(
      "state: IntentionMutation() is not allowed when intentions are not stored in config entries",
    );
  }
  const mutation = decodeMutation(getRecord(request, "Mutation"));
  const entry = mutateIntentions(intentions, getText(request, "Op"), mutation);
  if (entry === undefined) return null;
  const op = entry.Sources?.length ? "upsert" : "delete";
  const { body } = configEntryCommand(
    op,
    { ...withPairedSources(entry), Hash: configEntryHash(entry) },
    { isValidated: false },
  );
  yield* applyConfigEntry(tx, body as OpaqueRecord);
  return null;
}
