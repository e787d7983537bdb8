/**
 * Tokens, policies, roles and auth methods: their editable fields as text, and their permissions
 * in sentences.
 */
import type {
  ACLAuthMethod,
  ACLExplanation,
  ACLNodeIdentity,
  ACLPolicy,
  ACLRole,
  ACLServiceIdentity,
  ACLToken,
  ACLTokenListStub,
} from "@rollcall/client";
import type { AccessKind } from "../navigation/routes.ts";
import { parseTimeMs, wallMs } from "../browser.ts";
import { duration } from "../components/time.ts";
import { formatConfig, parseConfig } from "./auth-config.ts";
import { GLOBAL_MANAGEMENT_ID } from "./built-in.ts";

export const ACCESS_KINDS = {
  tokens: "Tokens",
  policies: "Policies",
  roles: "Roles",
  "auth-methods": "Auth methods",
} as const;
export const SINGULAR: Readonly<Record<AccessKind, string>> = {
  tokens: "token",
  policies: "policy",
  roles: "role",
  "auth-methods": "auth method",
};

export const PURPOSES: Readonly<Record<AccessKind, string>> = {
  tokens: "A token is the credential that an app or a person sends with each request.",
  policies: "A policy is a set of rules that you attach to tokens and roles.",
  roles: "A role is a named set of permissions that several tokens share.",
  "auth-methods": "An auth method issues tokens to people and workloads that log in.",
};

/** Returns the time until a moment, such as `in 6 days`. */
export const untilText = (time: string): string =>
  `in ${duration(Math.max(0, parseTimeMs(time) - wallMs()))}`;

export const AUTH_TYPES: Readonly<Record<string, string>> = {
  oidc: "OpenID Connect",
  jwt: "JWT",
  kubernetes: "Kubernetes",
};

/** Fields of all kinds. Lists have one item per line. */
export interface AccessDraft {
  readonly name: string;
  readonly description: string;
  readonly policies: string;
  readonly roles: string;
  readonly services: string;
  readonly nodes: string;
  readonly datacenters: string;
  readonly rules: string;
  readonly type: string;
  readonly displayName: string;
  readonly lifetime: string;
  readonly locality: string;
  readonly config: string;
}
export interface AccessField {
  readonly label: string;
  readonly isMultiline?: boolean;
  /** The values to choose from, with their labels. */
  readonly options?: Readonly<Record<string, string>>;
  readonly hint?: string;
  /** Shown while the field is empty. */
  readonly example?: string;
}
export const ACCESS_FIELDS: Readonly<Record<keyof AccessDraft, AccessField>> = {
  name: { label: "Name" },
  description: { label: "Description" },
  rules: {
    label: "Rules",
    isMultiline: true,
    example: 'key_prefix "app/" { policy = "write" }\nservice "web" { policy = "write" }',
  },
  policies: { label: "Policies", isMultiline: true },
  roles: { label: "Roles", isMultiline: true },
  services: {
    label: "Service identities",
    isMultiline: true,
    hint: "One per line, such as web or web:dc1,dc2.",
  },
  nodes: { label: "Node identities", isMultiline: true, hint: "One per line, such as web-1:dc1." },
  datacenters: { label: "Datacenters", hint: "Comma-separated. Leave blank for all datacenters." },
  type: { label: "Type", options: AUTH_TYPES },
  displayName: { label: "Display name" },
  lifetime: { label: "Token lifetime", hint: "For example, 8h. If blank, tokens never expire." },
  locality: {
    label: "Token scope",
    options: { local: "This datacenter", global: "All datacenters" },
  },
  config: { label: "Configuration", isMultiline: true },
};
export const FIELDS_OF: Readonly<Record<AccessKind, readonly (keyof AccessDraft)[]>> = {
  tokens: ["description", "policies", "roles", "services", "nodes"],
  policies: ["name", "description", "rules", "datacenters"],
  roles: ["name", "description", "policies", "services", "nodes"],
  "auth-methods": ["name", "type", "displayName", "description", "lifetime", "locality", "config"],
};

export type AccessRecord = Partial<Omit<ACLToken, "Policies" | "Roles" | "Rules">> &
  Partial<Pick<ACLToken, "Policies" | "Roles">> &
  Partial<Pick<ACLPolicy, "ID" | "Name" | "Rules" | "Datacenters">> &
  Partial<ACLAuthMethod> &
  Partial<Pick<ACLRole, "ServiceIdentities" | "NodeIdentities">>;

export const nameOf = ({ Name, Description, AccessorID = "" }: AccessRecord): string =>
  Name || Description || AccessorID;
export const idOf = ({ AccessorID, ID, Name = "" }: AccessRecord): string =>
  AccessorID ?? ID ?? Name;

/**
 * Returns a text that changes with the record. A replica has other indexes than its original, but
 * the same hash. Auth methods have no hash, and no replicas.
 */
export const versionOf = (record: AccessRecord | undefined): string =>
  record?.Hash ?? String(record?.ModifyIndex ?? "");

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
    type: record.Type ?? "oidc",
    displayName: record.DisplayName ?? "",
    lifetime: record.MaxTokenTTL ?? "",
    locality: record.TokenLocality || "local",
    config: formatConfig(record.Config ?? {}),
  };
}

const linesOf = (text: string): readonly string[] =>
  text
    .split("\n")
    .map((item) => item.trim())
    .filter((item) => item !== "");
const linksOf = (text: string) => linesOf(text).map((Name) => ({ Name }));
/** Splits a list at commas and spaces, which no datacenter has in its name. */
const datacentersOf = (text: string): readonly string[] => text.match(/[^\s,]+/g) ?? [];

/** Splits each line, such as `web:dc1,dc2`, into its name and its datacenters. */
const identitiesOf = (text: string) =>
  linesOf(text).map((line) => {
    const [name = "", ...rest] = line.split(":");
    return { name: name.trim(), datacenters: datacentersOf(rest.join(":")) };
  });
const servicesOf = (text: string): readonly ACLServiceIdentity[] =>
  identitiesOf(text).map(({ name, datacenters }) => ({
    ServiceName: name,
    Datacenters: datacenters,
  }));
/** A node identity has one datacenter, so a line with several stands for several identities. */
const nodesOf = (text: string): readonly ACLNodeIdentity[] =>
  identitiesOf(text).flatMap(({ name, datacenters }) =>
    datacenters.map((Datacenter) => ({ NodeName: name, Datacenter })),
  );

/** Returns why the lists of a draft cannot work, or "". The servers would store some of them. */
export function listFault({ datacenters, services, nodes }: AccessDraft): string {
  const alone = identitiesOf(nodes).find((node) => node.datacenters.length === 0);
  if (alone !== undefined) {
    return `the ${alone.name} node identity needs a datacenter, as in ${alone.name}:dc1.`;
  }
  const invalid = identitiesOf(`${services}\n${nodes}`)
    .flatMap((identity) => identity.datacenters)
    .concat(datacentersOf(datacenters))
    .find((name) => !/^[a-z\d_-]+$/.test(name));
  return invalid === undefined
    ? ""
    : `"${invalid}" can't be a datacenter. Use lowercase letters, digits, dashes and underscores.`;
}

/**
 * Returns the fields of the API that differ from `stored`. The others are left out, so that they
 * stay exactly as they are. Hidden secrets come from `stored`.
 *
 * @param stored undefined for a new record, which gets all fields of its kind
 */
export function fieldsOfDraft(kind: AccessKind, draft: AccessDraft, stored?: AccessRecord) {
  const all = {
    name: { Name: draft.name.trim() },
    description: { Description: draft.description.trim() },
    policies: { Policies: linksOf(draft.policies) },
    roles: { Roles: linksOf(draft.roles) },
    services: { ServiceIdentities: servicesOf(draft.services) },
    nodes: { NodeIdentities: nodesOf(draft.nodes) },
    datacenters: { Datacenters: datacentersOf(draft.datacenters) },
    rules: { Rules: draft.rules },
    type: { Type: draft.type },
    displayName: { DisplayName: draft.displayName.trim() },
    lifetime: { MaxTokenTTL: draft.lifetime.trim() || undefined },
    locality: { TokenLocality: draft.locality },
    config: { Config: parseConfig(draft.config, stored?.Config ?? {}) },
  };
  const before = stored && draftOfRecord(stored);
  const changed = FIELDS_OF[kind].filter((field) => draft[field] !== before?.[field]);
  return Object.assign({}, ...changed.map((field) => all[field])) as AccessRecord;
}

/** Returns the edited record as text, for a diff. Its lists appear as they will be stored. */
export function draftText(kind: AccessKind, typed: AccessDraft): string {
  const draft = {
    ...typed,
    services: servicesOf(typed.services).map(serviceText).join("\n"),
    nodes: nodesOf(typed.nodes).map(nodeText).join("\n"),
    datacenters: datacentersOf(typed.datacenters).join(","),
  };
  return FIELDS_OF[kind]
    .filter((field) => draft[field].trim() !== "")
    .map((field) => {
      const { label, isMultiline } = ACCESS_FIELDS[field];
      const value = draft[field].trim();
      return isMultiline ? `${label}:\n  ${value.replaceAll("\n", "\n  ")}` : `${label}: ${value}`;
    })
    .join("\n");
}

/** Returns a summary of the permissions of a token or a role. */
export function grantsText(
  record: Pick<
    ACLTokenListStub,
    "Policies" | "ServiceIdentities" | "NodeIdentities" | "TemplatedPolicies"
  > & {
    readonly Roles?: Named;
  },
): string {
  return [
    ...(record.Policies ?? []).map(({ Name }) => Name),
    ...(record.Roles ?? []).map(({ Name }) => `role ${Name}`),
    ...(record.ServiceIdentities ?? []).map((identity) => `service ${serviceText(identity)}`),
    ...(record.NodeIdentities ?? []).map((identity) => `node ${nodeText(identity)}`),
    ...(record.TemplatedPolicies ?? []).map(({ TemplateName, TemplateVariables }) =>
      `${TemplateName} ${TemplateVariables?.Name ?? ""}`.trim(),
    ),
  ].join(", ");
}

type Grants = { readonly Policies?: readonly { readonly ID: string }[] | null };
export const isManager = ({ Policies }: Grants): boolean =>
  (Policies ?? []).some(({ ID }) => ID === GLOBAL_MANAGEMENT_ID);

/**
 * Returns the summary of the list: how many tokens have the management policy, by themselves or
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
  return `${count} of ${tokens.length} tokens ${count === 1 ? "has" : "have"} the global-management policy`;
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
  RESOURCES[resource]
    ? name === ""
      ? `the ${resource} with an empty name`
      : `the ${name} ${resource}`
    : resource;

/** Returns the answer to the question, for the heading. */
export function answerTitle(question: AccessQuestion, { Allowed }: ACLExplanation): string {
  const who = question.accessor === "" ? "you" : "this token";
  const may = Allowed ? `Yes, ${who} can` : `No, ${who} cannot`;
  return `${may} ${question.access} ${objectOf(question)}`;
}

export function answerReason({ Policy, Rule, Allowed }: ACLExplanation): string {
  if (Policy === "") {
    return `None of the token's policies has a matching rule, and the default policy ${Allowed ? "allows" : "denies"} it.`;
  }
  return `The ${Policy} policy has the matching rule: \`${Rule}\`.`;
}
