export { AccessRecorder } from "./access-recorder.ts";
export {
  createAuthorizer,
  readerOfImports,
  type Authorizer,
  type NamedPolicy,
  type ResolvedToken,
} from "./authorizer.ts";
export {
  ALLOW_ALL,
  DENY_ALL,
  globalRules,
  MANAGE_ALL,
  nodeIdentityPolicy,
  serviceIdentityPolicy,
  templatedPolicy,
  TEMPLATES,
} from "./built-in-policies.ts";
export { expandToken, templatedPolicyRecord } from "./expand-token.ts";
export {
  findCutInRules,
  parsePolicy,
  requireShortRules,
  requireUncutRules,
} from "./parse-policy.ts";
export {
  describeDenial,
  parseAccess,
  partlyDeniedError,
  requireAccess,
  requireReadOfAll,
  requireAccessToStored,
  tokenNotFound,
  unresolvedError,
  type PermissionSource,
} from "./permission.ts";
export {
  formatPolicy,
  formatRule,
  type AclAccess,
  type AclResource,
  type Rule,
} from "./policy-rules.ts";
export { policiesOfToken, policyIdsOf, type PolicyRecords } from "./token-policies.ts";
export {
  announcesGateways,
  mergedEntriesOf,
  privilegedSettingsOf,
  requireChoices,
} from "./trusted-choices.ts";
export { UsedPermissions } from "./used-permissions.ts";
