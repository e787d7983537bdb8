/** Intentions: their config entries, validation, and the decision about a connection. */
export { intentionsOf, sourceOf } from "./intention-entries.ts";
export {
  parseServiceName,
  parseSourceName,
  toLocalIntention,
  validateServiceName,
} from "./intention-names.ts";
export {
  byPrecedence,
  decidingIntention,
  intentionMatcher,
  precedenceOf,
  WILDCARD,
} from "./match-intentions.ts";
export { conflictingSourceOf, mutateIntentions, withCreateTimes } from "./mutate-intentions.ts";
export { isOtherNamespace, NO_NAMESPACES, normalizeIntention } from "./validate-intention.ts";
export {
  metaErrorsOf,
  normalizeIntentions,
  quoteSource,
  validateEntry,
  validateIntentions,
} from "./validate-intentions.ts";
export {
  HTTP_METHODS,
  measurePermissions,
  requireFewPermissions,
  validateHttpMatch,
  validatePatterns,
  validatePermissionPatterns,
} from "./validate-permissions.ts";
