/**
 * Writes of the intentions table of Consul 1.8: log command 12 without a mutation, and the
 * operations of transactions.
 */
import type { Steps } from "../../../collections/index.ts";
import { refused } from "../../../errors/index.ts";
import {
  SYSTEM_METADATA,
  type Intention,
  type IntentionOrigin,
  type OpaqueRecord,
} from "../../../model/index.ts";
import { foldCase } from "../keys.ts";
import { getRecord, getText } from "../opaque-record.ts";
import { decodeIntention } from "../record-decoder.ts";
import { putSystemMetadata } from "../system-metadata-write.ts";
import { indexRow } from "../tables.ts";
import type { WriteTx } from "../write-tx.ts";

const OPS: ReadonlySet<string> = new Set(["create", "update", "delete"]);

export function* applyLegacyIntention(
  tx: WriteTx,
  request: OpaqueRecord,
  origin: IntentionOrigin,
): Steps {
  const op = getText(request, "Op");
  if (op === "delete-all") {
    const table = tx.tables.intentions;
    yield* tx.removeAll(table, table.rows.values());
    tx.bump(indexRow.intentions, indexRow.configEntries);
    putSystemMetadata(tx, SYSTEM_METADATA.intentionFormat, "config-entry");
    return;
  }
  if (!OPS.has(op)) throw refused(`Invalid Intention operation '${op}'`);
  if (origin === "config") {
    throw refused("Legacy intention modifications are disabled after the config entry migration.");
  }
  applyIntentionOfTxn(tx, request);
}

/**
 * Applies a transaction's operation on an intention. As in Consul, it writes the old table even
 * after the migration, when nothing reads that table.
 */
export function applyIntentionOfTxn(tx: WriteTx, request: OpaqueRecord): void {
  const intention = getRecord(request, "Intention");
  const op = getText(request, "Op");
  if (op === "delete") tx.deleteOpaque("intentions", foldCase(getText(intention, "ID")));
  else putIntention(tx, intention);
}

function putIntention(tx: WriteTx, intention: OpaqueRecord): void {
  if (getText(intention, "ID") === "") throw refused("Missing Intention ID");
  const table = tx.tables.intentions;
  const key = table.keyOf(intention);
  const known = table.get(key);
  const [sourceAndDestination = ""] = table.indexKeysOf("secondary", intention);
  const duplicate = table.index("secondary").get(sourceAndDestination);
  if (duplicate !== undefined && table.keyOf(duplicate) !== key) {
    throw refused(`duplicate intention found: ${legacyIntentionText(decodeIntention(duplicate))}`);
  }
  tx.putOpaque("intentions", {
    ...intention,
    ...(known === undefined ? {} : { CreatedAt: known["CreatedAt"] ?? null }),
    Meta: intention["Meta"] ?? {},
    Precedence: BigInt(precedence(intention)),
  });
}

/** Names an intention in an error, as Consul does. */
const legacyIntentionText = (one: Intention): string =>
  `${(one.Action || "deny").toUpperCase()} ${one.SourceNS}/${one.SourceName} => ` +
  `${one.DestinationNS}/${one.DestinationName} (ID: ${one.ID}, Precedence: ${one.Precedence})`;

/**
 * Returns the precedence of an intention, from 1 to 9. Exact names rank above wildcards, in the
 * destination first, then in the source.
 */
function precedence(intention: OpaqueRecord): number {
  const destination = exactParts(intention, "DestinationNS", "DestinationName");
  const source = exactParts(intention, "SourceNS", "SourceName");
  return 3 + 3 * destination - (2 - source);
}

/**
 * Counts the exact parts in one side of an intention. Returns 0 for a wildcard namespace, 1 for a
 * wildcard name, 2 for an exact name.
 */
function exactParts(intention: OpaqueRecord, namespace: string, name: string): number {
  if (getText(intention, namespace) === "*") return 0;
  return getText(intention, name) === "*" ? 1 : 2;
}
