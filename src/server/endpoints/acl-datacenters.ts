/**
 * Converts the datacenters in ACL records to lower case, as agents do with their own. This happens
 * at the write, so that a stored record grants the same on every version of a server.
 *
 * A stored name with uppercase letters grants nothing. It stays that way until a write changes that
 * part of the record, so that a new description, for example, gives no one more access.
 */
import { sameRecord, type AclPolicy } from "../../model/index.ts";
import type { Identities } from "./acl-links.ts";

const lowerList = <T extends Pick<AclPolicy, "Datacenters">>(record: T): T => ({
  ...record,
  Datacenters: record.Datacenters?.map((name) => name.toLowerCase()) ?? null,
});

export const withLowerCaseDatacenters = (given: AclPolicy, known?: AclPolicy): AclPolicy =>
  sameRecord(given.Datacenters ?? [], known?.Datacenters ?? []) ? given : lowerList(given);

export const withLowerCaseIdentities = (given: Identities, known?: Identities): Identities => ({
  ServiceIdentities: lowerNew(given.ServiceIdentities, known?.ServiceIdentities, lowerList),
  NodeIdentities: lowerNew(given.NodeIdentities, known?.NodeIdentities, (identity) => ({
    ...identity,
    Datacenter: identity.Datacenter.toLowerCase(),
  })),
  TemplatedPolicies: lowerNew(given.TemplatedPolicies, known?.TemplatedPolicies, lowerList),
});

function lowerNew<T extends object>(
  given: readonly T[] | null,
  known: readonly T[] | null | undefined,
  lower: (identity: T) => T,
): readonly T[] | null {
  // All identities have their fields in the order of the schema.
  const stored = new Set(known?.map((one) => JSON.stringify(one)));
  return given?.map((one) => (stored.has(JSON.stringify(one)) ? one : lower(one))) ?? null;
}
