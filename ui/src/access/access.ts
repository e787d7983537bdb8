/**
 * Tokens, policies and roles: their common parts, their editable fields as text, and who may do
 * what in sentences.
 */
import type {
  ACLExplanation,
  ACLNodeIdentity,
  ACLPolicy,
  ACLRole,
  ACLServiceIdentity,
  ACLToken,
  ACLTokenListStub,
} from "@rollcall/client";

export const ACCESS_KINDS = { tokens: "Tokens", policies: "Policies", roles: "Roles" } as const;
export type AccessKind = keyof typeof ACCESS_KINDS;
export const SINGULAR: Readonly<Record<AccessKind, string>> = {
  tokens: "token",
  policies: "policy",
  roles: "role",
};

/** The ID of the built-in anonymous token. */
const ANONYMOUS_ID = "00000000-0000-0000-0000-000000000002";
const GLOBAL_MANAGEMENT_ID = "00000000-0000-0000-0000-000000000001";
/** A record that cannot be deleted, and a policy that cannot be edited. */
export const isBuiltIn = (id: string): boolean =>
  id === ANONYMOUS_ID || id === GLOBAL_MANAGEMENT_ID;

export const tokenName = ({
  Description,
  AccessorID,
}: Pick<ACLToken, "Description" | "AccessorID">): string => Description || AccessorID;

/** Fields of all three kinds. Lists have one item per line. */
export interface AccessDraft {
  readonly name: string;
  readonly description: string;
  readonly policies: string;
  readonly roles: string;
  readonly services: string;
  readonly nodes: string;
  readonly datacenters: string;
  readonly rules: string;
}
export interface AccessField {
  readonly label: string;
  /** The height of the input field in lines. Undefined for a field with a single line. */
  readonly rows?: number;
  readonly hint?: string;
  /** Shown while the field is empty. */
  readonly example?: string;
}
export const ACCESS_FIELDS: Readonly<Record<keyof AccessDraft, AccessField>> = {
  name: { label: "Name" },
  description: { label: "Description" },
  rules: {
    label: "Rules",
    rows: 14,
    example: 'key_prefix "app/" { policy = "write" }\nservice "web" { policy = "read" }',
  },
  policies: { label: "Policies", rows: 1 },
  roles: { label: "Roles", rows: 1 },
  services: { label: "Service identities", rows: 2, hint: "one per line: web, or web:dc1,dc2" },
  nodes: { label: "Node identities", rows: 2, hint: "one per line: web-1:dc1" },
  datacenters: { label: "Valid in the datacenters", hint: "with commas; empty: in all" },
};
export const FIELDS_OF: Readonly<Record<AccessKind, readonly (keyof AccessDraft)[]>> = {
  tokens: ["description", "policies", "roles", "services", "nodes"],
  policies: ["name", "description", "rules", "datacenters"],
  roles: ["name", "description", "policies", "services", "nodes"],
};

export type AccessRecord = Partial<Omit<ACLToken, "Policies" | "Roles" | "Rules">> &
  Partial<Pick<ACLToken, "Policies" | "Roles">> &
  Partial<Pick<ACLPolicy, "ID" | "Name" | "Rules" | "Datacenters">> &
  Partial<Pick<ACLRole, "ServiceIdentities" | "NodeIdentities">>;

type Named = readonly { readonly Name: string }[] | null | undefined;
const namesOf = (links: Named): string => (links ?? []).map(({ Name }) => Name).join("\n");
const serviceText = ({ ServiceName, Datacenters }: ACLServiceIdentity): string =>
  [ServiceName, ...(Datacenters?.length ? [Datacenters.join(",")] : [])].join(":");
const nodeText = ({ NodeName, Datacenter }: ACLNodeIdentity): string => `${NodeName}:${Datacenter}`;

export function draftOfRecord(record: AccessRecord): AccessDraft {
  return {
    name: record.Name ?? "",
    description: record.Description ?? "",
    policies: namesOf(record.Policies),
    roles: namesOf(record.Roles),
    services: (record.ServiceIdentities ?? []).map(serviceText).join("\n"),
    nodes: (record.NodeIdentities ?? []).map(nodeText).join("\n"),
    datacenters: (record.Datacenters ?? []).join(","),
    rules: record.Rules ?? "",
  };
}

const itemsOf = (text: string, separator: string): readonly string[] =>
  text
    .split(separator)
    .map((item) => item.trim())
    .filter((item) => item !== "");
const linksOf = (text: string) => itemsOf(text, "\n").map((Name) => ({ Name }));
/** Splits a service identity such as `web:dc1,dc2` into its name and its datacenters. */
function identityOf(text: string): readonly [name: string, datacenters: readonly string[]] {
  const [name = "", datacenters = ""] = text.split(":");
  return [name, itemsOf(datacenters, ",")];
}

/** Returns the fields of the API that the kind has. */
export function fieldsOfDraft(kind: AccessKind, draft: AccessDraft) {
  const all = {
    name: { Name: draft.name.trim() },
    description: { Description: draft.description.trim() },
    policies: { Policies: linksOf(draft.policies) },
    roles: { Roles: linksOf(draft.roles) },
    services: {
      ServiceIdentities: itemsOf(draft.services, "\n").map((text) => {
        const [ServiceName, Datacenters] = identityOf(text);
        return { ServiceName, Datacenters };
      }),
    },
    nodes: {
      NodeIdentities: itemsOf(draft.nodes, "\n").map((text) => {
        const [NodeName, [Datacenter = ""]] = identityOf(text);
        return { NodeName, Datacenter };
      }),
    },
    datacenters: { Datacenters: itemsOf(draft.datacenters, ",") },
    rules: { Rules: draft.rules },
  };
  return Object.assign({}, ...FIELDS_OF[kind].map((field) => all[field])) as Partial<
    (typeof all)["name"] & (typeof all)["policies"]
  >;
}

/** Returns the edited record as text, for a diff. */
export function draftText(kind: AccessKind, draft: AccessDraft): string {
  return FIELDS_OF[kind]
    .filter((field) => draft[field].trim() !== "")
    .map((field) => {
      const { label, rows } = ACCESS_FIELDS[field];
      const value = draft[field].trim();
      return rows === undefined ? `${label}: ${value}` : `${label}:\n${value.replace(/^/gm, "  ")}`;
    })
    .join("\n");
}

/** Returns a summary of the permissions of a token or a role. */
export function grantsText(
  record: Pick<ACLTokenListStub, "Policies" | "ServiceIdentities" | "NodeIdentities"> & {
    readonly Roles?: Named;
  },
): string {
  return [
    ...(record.Policies ?? []).map(({ Name }) => Name),
    ...(record.Roles ?? []).map(({ Name }) => `role ${Name}`),
    ...(record.ServiceIdentities ?? []).map((identity) => `service ${serviceText(identity)}`),
    ...(record.NodeIdentities ?? []).map((identity) => `node ${nodeText(identity)}`),
  ].join(", ");
}

type Grants = { readonly Policies?: readonly { readonly ID: string }[] | null };
const isManager = ({ Policies }: Grants): boolean =>
  (Policies ?? []).some(({ ID }) => ID === GLOBAL_MANAGEMENT_ID);

/**
 * Returns the heading of the list: how many tokens have the management policy, by themselves or
 * through a role. Other policies can allow as much.
 */
export function managersTitle(
  tokens: readonly ACLTokenListStub[],
  roles: readonly ACLRole[],
): string {
  const managing = new Set(roles.filter(isManager).map(({ ID }) => ID));
  const count = tokens.filter(
    (token) => isManager(token) || (token.Roles ?? []).some(({ ID }) => managing.has(ID)),
  ).length;
  return `${count} of ${tokens.length} tokens have the policy global-management`;
}

/** Resources of ACL rules, and whether their rules have names. */
export const RESOURCES = {
  key: true,
  service: true,
  node: true,
  session: true,
  query: true,
  event: true,
  agent: true,
  operator: false,
  keyring: false,
  acl: false,
} as const;
export type Resource = keyof typeof RESOURCES;

export interface AccessQuestion {
  /** Accessor ID; "" for one's own token. */
  readonly accessor: string;
  readonly resource: Resource;
  readonly name: string;
  readonly access: string;
}

const objectOf = ({ resource, name }: AccessQuestion): string =>
  RESOURCES[resource] ? `the ${resource} ${name === "" ? "with any name" : name}` : resource;

/** Returns the answer to the question, for the heading. */
export function answerTitle(question: AccessQuestion, { Allowed }: ACLExplanation): string {
  const who = question.accessor === "" ? "you" : "this token";
  const may = Allowed ? `Yes, ${who} may` : `No, ${who} may not`;
  return `${may} ${question.access} ${objectOf(question)}`;
}

export function answerReason({ Policy, Rule, Allowed }: ACLExplanation): string {
  if (Policy === "") {
    return `No policy of the token has a rule for it, and the default policy ${Allowed ? "allows" : "denies"} it.`;
  }
  return `Policy ${Policy} decides, with \`${Rule}\`.`;
}
