/** Log command 12 Intention (Consul: agent/consul/state/intention.go). */
import { refused } from "../../errors/index.ts";
import { intentionText, type OpaqueRecord } from "../../model/index.ts";
import { foldCase } from "./keys.ts";
import { getRecord, getText } from "./opaque-record.ts";
import { decodeIntention } from "./record-decoder.ts";
import type { WriteTx } from "./write-tx.ts";

export function applyIntention(tx: WriteTx, request: OpaqueRecord): null {
  const intention = getRecord(request, "Intention");
  const op = getText(request, "Op");
  if (op === "create" || op === "update") putIntention(tx, intention);
  else if (op === "delete") tx.deleteOpaque("intentions", foldCase(getText(intention, "ID")));
  else throw refused(`Invalid Intention operation '${op}'`);
  return null;
}

function putIntention(tx: WriteTx, intention: OpaqueRecord): void {
  if (getText(intention, "ID") === "") throw refused("Missing Intention ID");
  const table = tx.tables.opaque.intentions;
  const key = table.keyOf(intention);
  const known = table.get(key);
  const [sourceAndDestination = ""] = table.indexKeysOf("secondary", intention);
  const duplicate = table.index("secondary").get(sourceAndDestination);
  if (duplicate !== undefined && table.keyOf(duplicate) !== key) {
    throw refused(`duplicate intention found: ${intentionText(decodeIntention(duplicate))}`);
  }
  tx.putOpaque("intentions", {
    ...intention,
    ...(known === undefined ? {} : { CreatedAt: known["CreatedAt"] ?? null }),
    Meta: intention["Meta"] ?? {},
    Precedence: BigInt(precedence(intention)),
  });
}

/** Exact names take precedence over wildcards, in the destination first, then in the source. */
function precedence(intention: OpaqueRecord): number {
  const destination = exactParts(intention, "DestinationNS", "DestinationName");
  const source = exactParts(intention, "SourceNS", "SourceName");
  return 3 + 3 * destination - (2 - source);
}

/** Returns 0 for a wildcard namespace, 1 for a wildcard name, 2 for an exact name. */
function exactParts(intention: OpaqueRecord, namespace: string, name: string): number {
  if (getText(intention, namespace) === "*") return 0;
  return getText(intention, name) === "*" ? 1 : 2;
}
