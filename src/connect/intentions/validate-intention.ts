/** Normalizes and validates intentions (Consul: agent/structs/intention.go). */
import { formatErrorList, refused } from "../../errors/index.ts";
import type { Intention, IntentionPermission } from "../../model/index.ts";
import { validateServiceName } from "./intention-names.ts";
import { WILDCARD } from "./match-intentions.ts";
import { isAction, normalizePermissions, validatePermissions } from "./validate-permissions.ts";

const META_PAIRS_MAX = 64;
const DESCRIPTION_MAX = 512;

/**
 * Returns the intention with the default namespaces and type.
 * @throws {RollcallError} `request/refused` with all errors
 */
export function normalizeIntention(given: Intention): Intention {
  const permissions = normalizePermissions(given.Permissions) ?? [];
  const intention = {
    ...given,
    SourceNS: given.SourceNS || "default",
    DestinationNS: given.DestinationNS || "default",
    SourceType: given.SourceType || "consul",
    Meta: given.Meta ?? {},
    // For servers of Consul 1.8, which do not know permissions, and for connections without HTTP.
    Action: permissions.length > 0 ? ("deny" as const) : given.Action,
    Permissions: permissions.length > 0 ? permissions : null,
  };
  const errors = [
    ...validateName("Source", intention.SourceNS, intention.SourceName),
    ...validateName("Destination", intention.DestinationNS, intention.DestinationName),
    ...(intention.Description.length > DESCRIPTION_MAX
      ? [`Description exceeds maximum length ${DESCRIPTION_MAX}`]
      : []),
    ...(Object.keys(intention.Meta).length > META_PAIRS_MAX
      ? [`Meta exceeds maximum element count ${META_PAIRS_MAX}`]
      : []),
    ...(isAction(intention.Action) ? [] : ["Action must be set to 'allow' or 'deny'"]),
    ...(permissions.length > 0 ? permissionErrors(given, permissions) : []),
    ...(intention.SourceType === "consul" ? [] : ["SourceType must be set to 'consul'"]),
  ];
  if (errors.length > 0) throw refused(formatErrorList(errors));
  return intention;
}

function permissionErrors(
  { Action, DestinationName }: Intention,
  permissions: readonly IntentionPermission[],
): readonly string[] {
  if (Action.length > 0) return ["Action must be omitted if Permissions are specified"];
  if (DestinationName === WILDCARD) {
    return ["Permissions cannot be specified on intentions with wildcarded destinations"];
  }
  const error = validatePermissions(permissions);
  return error === undefined ? [] : [error];
}

/** Namespaces belong to Consul Enterprise: an intention in another one would never apply. */
function validateName(side: "Source" | "Destination", namespace: string, name: string): string[] {
  if (name === "") return [`${side}Name must be set`];
  if (name !== WILDCARD && name.includes(WILDCARD)) {
    return [`${side}Name: wildcard character '*' cannot be used with partial values`];
  }
  const error = validateServiceName(name);
  if (error !== undefined) return [`${side}${error}`];
  return namespace === "default" || namespace === WILDCARD
    ? []
    : [`${side}NS: Namespaces are a Consul Enterprise feature`];
}
