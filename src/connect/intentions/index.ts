/** Intentions: validation, and the decision about a connection. */
export {
  byPrecedence,
  decidingIntention,
  foldedNamesOf,
  intentionMatcher,
  precedenceOf,
  WILDCARD,
  type IntentionSide,
} from "./match-intentions.ts";
export { entriesOf, entryOf, intentionsOf } from "./intention-entries.ts";
export {
  IntentionBody,
  parseServiceName,
  toLocalIntention,
  validateServiceName,
} from "./intention-names.ts";
export { normalizeIntention } from "./validate-intention.ts";
export {
  isAction,
  normalizePermissions,
  validateHttpMatch,
  validatePermissions,
} from "./validate-permissions.ts";
