/** Lets a server confirm the cached roles and policies of a token without sending them again. */
import { createHash } from "node:crypto";
import { policyIdsOf, type PolicyRecords } from "../acl/index.ts";
import type { AclToken } from "../model/index.ts";

/**
 * Returns a digest of the versions of a token's roles and policies. It changes if one of them is
 * written or deleted, even if a later write undoes that change.
 */
export function digestOfLinks(records: PolicyRecords, token: AclToken): string {
  const roles = (token.Roles ?? []).flatMap(({ ID }) => records.role(ID) ?? []);
  const policies = policyIdsOf(token, roles).flatMap((id) => records.policy(id) ?? []);
  // After a restore, an index can be used again, so the hash of the content counts too.
  const versions = [...roles, ...policies].map(
    ({ ID, ModifyIndex, Hash }) => `${ID} ${ModifyIndex} ${Hash?.join()}`,
  );
  return createHash("sha256").update(versions.join("\n")).digest("base64");
}
