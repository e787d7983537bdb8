/**
 * The flags of tokens and roles for their permissions: policies, roles, identities and templated
 * policies.
 */
import type { AclLink, AclNodeIdentity, AclServiceIdentity } from "../../model/index.ts";
import type { ApiClient } from "../api/api-client.ts";
import { Failure, prefixErrors, type CommandContext } from "../base/command.ts";
import { flag, type CommandFlag, type CommandFlags } from "../base/flags.ts";
import type { PermissionLinks } from "./permission-links.ts";
import { policyKind } from "./policy-kind.ts";
import { completeId, type RecordKind } from "./record-kind.ts";
import { roleKind } from "./role-kind.ts";
import {
  appendTemplatedPolicyFlags,
  readTemplatedPolicies,
  templatedPolicyFlags,
} from "./templated-policy-flags.ts";

/** Flags, without their prefix, and what they link to. */
const LINKS = [
  ["policy-id", "Policy to attach, by ID or unique ID prefix"],
  ["policy-name", "Policy to attach, by name"],
  ["service-identity", "Service identity to attach, as SERVICE or SERVICE:DATACENTER,DATACENTER"],
  ["node-identity", "Node identity to attach, as NODE:DATACENTER"],
] as const;
const ROLE_LINKS = [
  ["role-id", "Role to attach, by ID or unique ID prefix"],
  ["role-name", "Role to attach, by name"],
] as const;

const toFlags = (
  links: readonly (readonly [name: string, help: string])[],
  prefix: string,
  note: string,
): readonly CommandFlag[] =>
  links.map(([name, help]) => flag("list", `${prefix}${name}`, `${help}.${note} May be repeated.`));

export const permissionFlags: readonly CommandFlag[] = [
  ...toFlags(LINKS, "", ""),
  ...templatedPolicyFlags,
];
export const roleFlags: readonly CommandFlag[] = toFlags(ROLE_LINKS, "", "");

export const APPEND = "append-";
/** Flags that keep the existing links of a token. */
export const appendFlags: readonly CommandFlag[] = [
  ...toFlags([...LINKS, ...ROLE_LINKS], APPEND, " Existing ones are kept."),
  ...appendTemplatedPolicyFlags,
];

export const hasLinks = (flags: CommandFlags): boolean =>
  [...permissionFlags, ...roleFlags].some(({ name }) => flags.has(name));

/**
 * Returns the links in the flags. IDs can be prefixes: `completeLinks` looks them up.
 *
 * @throws {Failure} `Malformed -node-identity argument: "n1"`
 */
export async function readLinks(context: CommandContext, prefix = ""): Promise<PermissionLinks> {
  const { flags } = context;
  return {
    Policies: readIdsAndNames(flags, `${prefix}policy`),
    Roles: readIdsAndNames(flags, `${prefix}role`),
    ServiceIdentities: flags.list(`${prefix}service-identity`).map(parseServiceIdentity),
    NodeIdentities: flags.list(`${prefix}node-identity`).map(parseNodeIdentity),
    TemplatedPolicies: [
      ...(await readTemplatedPolicies(context, prefix)),
      ...(prefix === "" ? await readTemplatedPolicies(context, "replace-") : []),
    ],
  };
}

const readIdsAndNames = (flags: CommandFlags, name: string): readonly AclLink[] => [
  ...flags.list(`${name}-name`).map((Name) => ({ ID: "", Name })),
  ...flags.list(`${name}-id`).map((ID) => ({ ID, Name: "" })),
];

/**
 * Replaces prefixes of IDs by the IDs.
 *
 * @throws {Failure} `Error resolving policy ID : No such policy ID with prefix: x`
 */
export const completeLinks = async (
  api: ApiClient,
  links: PermissionLinks,
): Promise<PermissionLinks> => ({
  ...links,
  Policies: await completeIds(api, policyKind, links.Policies),
  Roles: await completeIds(api, roleKind, links.Roles),
});

async function completeIds(
  api: ApiClient,
  kind: RecordKind,
  links: readonly AclLink[] | null,
): Promise<readonly AclLink[]> {
  // Consul's message has a space instead of the ID.
  const prefix = `Error resolving ${kind.name} ID `;
  const complete: AclLink[] = [];
  for (const { ID, Name } of links ?? []) {
    const id = ID === "" ? "" : await prefixErrors(prefix, completeId(api, kind, ID));
    complete.push({ ID: id, Name });
  }
  return complete;
}

const IDENTITY_PART = /^[^:]+$/;

function parseServiceIdentity(text: string): AclServiceIdentity {
  const [ServiceName = "", datacenters, ...rest] = text.split(":");
  if (rest.length > 0) throw malformed("service-identity", text);
  return { ServiceName, Datacenters: datacenters === undefined ? null : datacenters.split(",") };
}

function parseNodeIdentity(text: string): AclNodeIdentity {
  const [NodeName = "", Datacenter = "", ...rest] = text.split(":");
  if (!IDENTITY_PART.test(Datacenter) || rest.length > 0) throw malformed("node-identity", text);
  return { NodeName, Datacenter };
}

const malformed = (name: string, text: string): Failure =>
  new Failure(`Malformed -${name} argument: ${JSON.stringify(text)}`);

/** Adds links to the existing ones. A service identity replaces that of the same service. */
export function addLinks(current: PermissionLinks, added: PermissionLinks): PermissionLinks {
  return {
    Policies: addIdsAndNames(current.Policies, added.Policies),
    Roles: addIdsAndNames(current.Roles, added.Roles),
    ServiceIdentities: replaceOrAdd(
      current.ServiceIdentities,
      added.ServiceIdentities,
      (a, b) => a.ServiceName === b.ServiceName,
    ),
    NodeIdentities: replaceOrAdd(
      current.NodeIdentities,
      added.NodeIdentities,
      (a, b) => a.NodeName === b.NodeName && a.Datacenter === b.Datacenter,
    ),
    TemplatedPolicies: replaceOrAdd(
      current.TemplatedPolicies,
      added.TemplatedPolicies,
      (a, b) =>
        a.TemplateName === b.TemplateName && a.TemplateVariables.Name === b.TemplateVariables.Name,
    ),
  };
}

const addIdsAndNames = (
  current: readonly AclLink[] | null,
  added: readonly AclLink[] | null,
): readonly AclLink[] => [
  ...(current ?? []),
  ...(added ?? []).filter(
    (link) =>
      !(current ?? []).some(({ ID, Name }) =>
        link.ID === "" ? Name === link.Name : ID === link.ID,
      ),
  ),
];

function replaceOrAdd<T>(
  current: readonly T[] | null,
  added: readonly T[] | null,
  isSame: (a: T, b: T) => boolean,
): readonly T[] {
  const result = [...(current ?? [])];
  for (const item of added ?? []) {
    const at = result.findIndex((other) => isSame(item, other));
    if (at < 0) result.push(item);
    else result[at] = item;
  }
  return result;
}
