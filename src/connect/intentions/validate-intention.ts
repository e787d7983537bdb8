/** Normalizes and validates an intention that is written by its ID (Consul: agent/structs/intention.go). */
import { formatErrorList, refused } from "../../errors/index.ts";
import type { Intention } from "../../model/index.ts";
import { validateServiceName } from "./intention-names.ts";
import { WILDCARD } from "./match-intentions.ts";
import { descriptionErrorOf, metaErrorsOf } from "./validate-intentions.ts";
import { isAction } from "./validate-permissions.ts";

/**
 * Returns the intention with the default namespaces and type.
 * @throws {RollcallError} `request/refused` with all errors
 */
export function normalizeIntention(given: Intention): Intention {
  const intention = {
    ...given,
    SourceNS: given.SourceNS || "default",
    DestinationNS: given.DestinationNS || "default",
    SourcePartition: "",
    DestinationPartition: "",
    SourceType: given.SourceType || "consul",
    Meta: given.Meta ?? {},
  };
  const errors = [
    validateName("Source", intention.SourceNS, intention.SourceName),
    validateName("Destination", intention.DestinationNS, intention.DestinationName),
    descriptionErrorOf(intention.Description),
    ...metaErrorsOf(intention.Meta),
    !isAction(intention.Action) && "Action must be set to 'allow' or 'deny'",
    Boolean(given.Permissions?.length) && "Permissions must not be set when using the legacy APIs",
    intention.SourceType !== "consul" && "SourceType must be set to 'consul'",
  ].filter((error) => typeof error === "string");
  if (errors.length > 0) throw refused(formatErrorList(errors));
  return intention;
}

/** Namespaces belong to Consul Enterprise: an intention in another one would never apply. */
function validateName(side: string, namespace: string, name: string): string | undefined {
  if (name === "") return `${side}Name must be set`;
  if (name !== WILDCARD && name.includes(WILDCARD)) {
    return `${side}Name: wildcard character '*' cannot be used with partial values`;
  }
  const error = validateServiceName(name);
  if (error !== undefined) return `${side}${error}`;
  return namespace === "default" || namespace === WILDCARD
    ? undefined
    : `${side}NS: Namespaces are a Consul Enterprise feature`;
}
