/** Finds the stored ACL policies whose rules are cut short, for `rollcall status`. */
import { findCutInRules } from "../../acl/index.ts";
import { oncePer, type AclPolicy } from "../../model/index.ts";
import type { Store } from "../state/index.ts";

const isCut = oncePer(({ Rules }: AclPolicy) => findCutInRules(Rules) !== undefined);

export const listCutPolicies = (store: Store): string[] =>
  store
    .view()
    .acl.policies()
    .filter((policy) => isCut(policy))
    .map(({ Name }) => Name);
