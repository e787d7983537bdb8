/** The links from a token or role to its permissions, and their text. */
import type {
  AclLink,
  AclNodeIdentity,
  AclServiceIdentity,
  AclTemplatedPolicy,
} from "../../model/index.ts";
import { indent } from "./record-output.ts";

export interface PermissionLinks {
  readonly Policies: readonly AclLink[] | null;
  /** The links to roles, which only tokens have. */
  readonly Roles: readonly AclLink[] | null;
  readonly ServiceIdentities: readonly AclServiceIdentity[] | null;
  readonly NodeIdentities: readonly AclNodeIdentity[] | null;
  readonly TemplatedPolicies: readonly AclTemplatedPolicy[] | null;
}

const formatLink = ({ ID, Name }: AclLink): string => `${ID} - ${Name}`;

const formatDatacenters = (names: readonly string[] | null): string =>
  `Datacenters: ${(names ?? []).join(", ") || "all"}`;

export const formatServiceIdentity = ({ ServiceName, Datacenters }: AclServiceIdentity): string =>
  `${ServiceName} (${formatDatacenters(Datacenters)})`;

export const formatNodeIdentity = ({ NodeName, Datacenter }: AclNodeIdentity): string =>
  `${NodeName} (Datacenter: ${Datacenter})`;

export function formatTemplatedPolicy(policy: AclTemplatedPolicy): string {
  const { Name } = policy.TemplateVariables;
  const variable = Name === "" ? "" : `Name: ${Name}, `;
  return `${policy.TemplateName} (${variable}${formatDatacenters(policy.Datacenters)})`;
}

/** The links of a token or of a role. `Roles` is optional, because a role has no roles. */
type ShownLinks = Omit<PermissionLinks, "Roles"> & Partial<Pick<PermissionLinks, "Roles">>;

/** Returns the sections `Policies:`, `Roles:`, … without the empty ones. */
export function formatLinks(links: ShownLinks): readonly string[] {
  const sections: readonly [title: string, items: readonly string[]][] = [
    ["Policies", (links.Policies ?? []).map(formatLink)],
    ["Roles", (links.Roles ?? []).map(formatLink)],
    ["Service Identities", (links.ServiceIdentities ?? []).map(formatServiceIdentity)],
    ["Node Identities", (links.NodeIdentities ?? []).map(formatNodeIdentity)],
    ["Templated Policies", (links.TemplatedPolicies ?? []).map(formatTemplatedPolicy)],
  ];
  return sections
    .filter(([, items]) => items.length > 0)
    .flatMap(([title, items]) => [`${title}:`, ...indent(items)]);
}
