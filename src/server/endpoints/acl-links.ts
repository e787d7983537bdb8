/**
 * The parts that tokens and roles have in common: links to policies, identities and templated
 * policies.
 */
import { templatedPolicy } from "../../acl/index.ts";
import { refused } from "../../errors/index.ts";
import { goQuote } from "../../encoding/go/index.ts";
import {
  IDENTITY_NAME,
  type AclLink,
  type AclNodeIdentity,
  type AclPolicy,
  type AclRole,
  type AclServiceIdentity,
} from "../../model/index.ts";
import type { AclView } from "../state/index.ts";
import {
  requireLookupId,
  requireTemplateSupport,
  type NamedRecord,
  type RecordLookup,
} from "./acl-id.ts";
import type { EndpointContext } from "./handler.ts";

export const policyLookup = (acl: AclView): RecordLookup<AclPolicy> => ({
  byId: (id) => acl.policy(id),
  byName: (name) => acl.policyByName(name),
});
export const roleLookup = (acl: AclView): RecordLookup<AclRole> => ({
  byId: (id) => acl.role(id),
  byName: (name) => acl.roleByName(name),
});

export const hasLink = (links: readonly AclLink[] | null, id: string): boolean =>
  links?.some(({ ID }) => ID === id) === true;

/**
 * Replaces names by IDs, and omits duplicates.
 *
 * @param noun of the targets, for error texts
 * @returns null instead of an empty list
 * @throws {RollcallError} `request/refused` for an unknown name or ID
 */
export function resolveLinks(
  links: readonly AclLink[] | null,
  noun: "policy" | "role",
  find: RecordLookup<NamedRecord>,
): readonly AclLink[] | null {
  const resolved = new Map<string, AclLink>();
  for (const { ID, Name } of links ?? []) {
    if (ID !== "") requireLookupId(ID, noun, `Error looking up ${noun} for ID: ${goQuote(ID)}: `);
    const target = ID === "" ? find.byName(Name) : find.byId(ID);
    if (target === undefined) {
      throw refused(
        ID === ""
          ? `No such ACL ${noun} with name ${goQuote(Name)}`
          : `No such ACL ${noun} with ID ${goQuote(ID)}`,
      );
    }
    resolved.set(target.ID, { ID: target.ID, Name: target.Name });
  }
  return listOrNull([...resolved.values()]);
}

export type Identities = Pick<
  AclRole,
  "ServiceIdentities" | "NodeIdentities" | "TemplatedPolicies"
>;

/**
 * Checks identities and templated policies, and merges duplicates.
 *
 * @param owner what has the identities
 * @throws {RollcallError} `request/refused`
 */
export function checkedIdentities(
  context: EndpointContext,
  { ServiceIdentities, NodeIdentities, TemplatedPolicies }: Identities,
  owner: "token" | "local token" | "role",
): Identities {
  for (const identity of ServiceIdentities ?? []) checkServiceIdentity(identity, owner);
  for (const identity of NodeIdentities ?? []) checkNodeIdentity(identity, owner);
  for (const { TemplateName, TemplateVariables } of TemplatedPolicies ?? []) {
    requireTemplateSupport(context, "Templated policies");
    templatedPolicy(TemplateName, TemplateVariables.Name);
  }
  return {
    ServiceIdentities: mergeServiceIdentities(ServiceIdentities ?? []),
    NodeIdentities: distinct(NodeIdentities ?? [], ({ NodeName }) => NodeName),
    TemplatedPolicies: distinct(TemplatedPolicies ?? [], ({ TemplateName }) => TemplateName),
  };
}

const NAME_RULE = "Only lowercase alphanumeric characters, '-' and '_' are allowed";

function checkServiceIdentity(
  { ServiceName, Datacenters }: AclServiceIdentity,
  owner: Parameters<typeof checkedIdentities>[2],
): void {
  const on = owner === "role" ? "role" : "token";
  if (ServiceName === "") {
    throw refused(`Service identity is missing the service name field on this ${on}`);
  }
  if (owner === "local token" && (Datacenters ?? []).length > 0) {
    const name = goQuote(ServiceName);
    throw refused(`Service identity ${name} cannot specify a list of datacenters on a local token`);
  }
  if (!IDENTITY_NAME.test(ServiceName)) {
    throw refused(`Service identity ${goQuote(ServiceName)} has an invalid name. ${NAME_RULE}`);
  }
}

function checkNodeIdentity(
  { NodeName, Datacenter }: AclNodeIdentity,
  owner: Parameters<typeof checkedIdentities>[2],
): void {
  const on = owner === "role" ? "role" : "token";
  if (NodeName === "") throw refused(`Node identity is missing the node name field on this ${on}`);
  if (Datacenter === "") {
    throw refused(`Node identity is missing the datacenter field on this ${on}`);
  }
  if (!IDENTITY_NAME.test(NodeName)) {
    throw refused(`Node identity has an invalid name. ${NAME_RULE}`);
  }
}

/**
 * Merges the identities for the same service into one. An identity without datacenters applies to
 * all of them.
 */
function mergeServiceIdentities(
  identities: readonly AclServiceIdentity[],
): readonly AclServiceIdentity[] | null {
  const merged = new Map<string, AclServiceIdentity>();
  for (const { ServiceName, Datacenters } of identities) {
    const known = merged.get(ServiceName);
    const lists =
      known === undefined ? [Datacenters ?? []] : [Datacenters ?? [], known.Datacenters ?? []];
    const isEverywhere = lists.some((list) => list.length === 0);
    const all = isEverywhere ? null : [...new Set(lists.flat())].toSorted();
    merged.set(ServiceName, { ServiceName, Datacenters: all });
  }
  return sorted([...merged.values()], ({ ServiceName }) => ServiceName);
}

/**
 * Removes duplicate records. It compares their JSON, which works because all have their fields in
 * the order of the schema.
 */
function distinct<T extends object>(
  records: readonly T[],
  nameOf: (record: T) => string,
): readonly T[] | null {
  const byContent = new Map(records.map((record) => [JSON.stringify(record), record]));
  return sorted([...byContent.values()], nameOf);
}

const sorted = <T>(records: readonly T[], nameOf: (record: T) => string): readonly T[] | null =>
  listOrNull(records.toSorted((one, other) => (nameOf(one) < nameOf(other) ? -1 : 1)));

/** Returns the list, or null if it is empty, because Consul's servers store nil in that case. */
export const listOrNull = <T>(items: readonly T[]): readonly T[] | null =>
  items.length === 0 ? null : items;

/** Returns the records with these IDs, each once, without the unknown ones. */
export const findAll = <T>(
  ids: readonly string[] | null,
  find: (id: string) => T | undefined,
): readonly T[] => [...new Set(ids?.map(find))].filter((found) => found !== undefined);
