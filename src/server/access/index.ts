/**
 * Authorizes the calls of RPC methods, and removes the parts of replies that the caller may not
 * see.
 */
import type { MethodName } from "../../rpc/index.ts";
import type { AccessRule } from "./access-rule.ts";
import { aclAccess } from "./acl.ts";
import {
  agentTaskAccess,
  catalogAccess,
  coordinateAccess,
  healthAccess,
  internalAccess,
} from "./catalog.ts";
import { configEntryAccess } from "./config-entry.ts";
import { intentionAccess } from "./intention.ts";
import { kvAccess, sessionAccess } from "./kv.ts";
import {
  connectCaAccess,
  federationStateAccess,
  operatorAccess,
  peeringAccess,
  statusAccess,
} from "./operator.ts";
import { preparedQueryAccess } from "./prepared-query.ts";

export {
  withFilterNote,
  type AccessContext,
  type AccessRule,
  type ReplyFilter,
} from "./access-rule.ts";
export {
  canReadCatalog,
  canReadCheck,
  canReadInstance,
  canReadNode,
  canReadService,
  feedAccessOf,
  readableInstances,
  readablePart,
  type FeedAccess,
} from "./catalog.ts";
export { canReadEntry, canWriteEntry } from "./config-entry.ts";
export { canSeeAnyChange, canSeeChange, pastAccessOf, type PastAccess } from "./history.ts";
export { canReadIntention } from "./intention.ts";
export { PendingOwners } from "./pending-owners.ts";
export { hasName } from "./prepared-query.ts";
export { canReadKey, requireKeyWrite } from "./kv.ts";
export { summarizeInPortions } from "./catalog-summary.ts";
export { TokenResolver } from "./token-resolver.ts";
export { isIgnored, mayHideResults, readableResults, txnAccessFaults } from "./txn.ts";

export const ACCESS_RULES: { readonly [M in MethodName]: AccessRule<M> } = {
  ...statusAccess,
  ...agentTaskAccess,
  ...catalogAccess,
  ...healthAccess,
  ...kvAccess,
  ...sessionAccess,
  ...preparedQueryAccess,
  ...coordinateAccess,
  ...internalAccess,
  ...operatorAccess,
  ...aclAccess,
  ...configEntryAccess,
  ...intentionAccess,
  ...connectCaAccess,
  ...federationStateAccess,
  ...peeringAccess,
  /** A JWT in the request authorizes it. */
  "AutoConfig.InitialConfiguration": "public",
  "Txn.Apply": "by-handler",
  "Txn.Read": "by-handler",
};
export { FilteredValues } from "./filtered-values.ts";
export { unknownServiceOf } from "./affected-records.ts";
