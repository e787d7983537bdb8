/** The legacy ACL tokens that Consul 1.8 still wrote: log command 4, and snapshot record 4. */
import { refused } from "../../../errors/index.ts";
import { AclToken, zeroValue, type OpaqueRecord } from "../../../model/index.ts";
import { bootstrap, hashText, putLegacyToken } from "../acl/acl-write.ts";
import { getRecord, getText } from "../opaque-record.ts";
import { indexRow } from "../tables.ts";
import type { WriteTx } from "../write-tx.ts";

/**
 * Applies log command 4, an operation of the legacy ACL system.
 *
 * @returns the secret for a set or a bootstrap; for `bootstrap-init` whether a bootstrap is allowed
 */
export function applyLegacyAcl(tx: WriteTx, request: OpaqueRecord): string | boolean | null {
  const acl = getRecord(request, "ACL");
  const op = getText(request, "Op");
  switch (op) {
    case "set":
    case "force-set":
      putLegacyToken(tx, tokenOfLegacy(acl));
      return getText(acl, "ID");
    case "delete":
      tx.deleteOpaque("aclTokens", getText(acl, "ID"));
      return null;
    case "bootstrap-init":
      return tx.tables.indexes.get(indexRow.aclBootstrap) === undefined;
    case "bootstrap-now":
      bootstrap(tx, tokenOfLegacy(acl), 0);
      return getText(acl, "ID");
    default:
      throw refused(`Invalid ACL operation '${op}'`);
  }
}

/** Converts a token of Consul before 1.4, which had no accessors and policies. */
export function tokenOfLegacy(acl: OpaqueRecord): OpaqueRecord {
  const Hash = hashText({
    ...zeroValue(AclToken),
    Description: getText(acl, "Name"),
    Type: getText(acl, "Type"),
    Rules: getText(acl, "Rules"),
  });
  return {
    AccessorID: "",
    AuthMethod: "",
    CreateIndex: acl["CreateIndex"] ?? 0n,
    CreateTime: ZERO_TIME_TEXT,
    Description: acl["Name"] ?? "",
    ExpirationTTL: 0n,
    ExpirationTime: null,
    Hash,
    Local: false,
    ModifyIndex: acl["ModifyIndex"] ?? 0n,
    NodeIdentities: null,
    Policies: null,
    Roles: null,
    Rules: acl["Rules"] ?? "",
    SecretID: acl["ID"] ?? "",
    ServiceIdentities: null,
    Type: acl["Type"] ?? "",
  };
}
/**
 * Go's encoding of the zero time.Time. The byte ff is not valid UTF-8 and is represented as U+DCFF.
 */
const ZERO_TIME_TEXT = `\x01${"\0".repeat(12)}\udcff\udcff`;
