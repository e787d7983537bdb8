/** Finds out whom the change or deletion of an ACL record affects, and words the warnings. */
import type { ACLBindingRule, Client } from "@rollcall/client";
import { reasonOf } from "../api/errors.ts";
import type { AccessKind } from "../navigation/routes.ts";
import { readDependents, type Dependent } from "./access-requests.ts";
import { isManager, SINGULAR, type AccessDraft } from "./access.ts";
import { ANONYMOUS_ID, GLOBAL_MANAGEMENT_ID } from "./built-in.ts";

/** A request to a datacenter that has just failed would hang until gossip notices the failure. */
const REMOTE_MAX_MS = 5000;

export interface RecordChange {
  readonly kind: AccessKind;
  readonly id: string;
  /** The accessor ID of the user's token, or "". */
  readonly ownId: string;
  readonly before: AccessDraft;
  /** Undefined for a deletion. */
  readonly after: AccessDraft | undefined;
}

export interface Impact {
  readonly dependents: readonly Dependent[];
  /** The binding rules that grant the record by the name that it loses. */
  readonly rules: readonly Readonly<{ dc: string; rule: ACLBindingRule }>[];
  readonly warnings: readonly string[];
}

export async function readImpact(api: Client, change: RecordChange): Promise<Impact> {
  const { kind, id, ownId, after } = change;
  // Only the deletion of an auth method affects the tokens that it has issued.
  const keepsTokens = kind === "auth-methods" && after !== undefined;
  const [dependents, { rules, unchecked }] = await Promise.all([
    keepsTokens ? [] : readDependents(api, kind, id),
    readBrokenRules(api, change),
  ]);
  const reaches = (token: string): boolean =>
    id === token || dependents.some((one) => one.id === token);

  const warnings: string[] = [];
  if (reaches(ANONYMOUS_ID) && (await grantsManagement(api, after))) {
    warnings.push(
      "Anyone who can reach an agent will be able to read and change everything without a token, including all other tokens.",
    );
  } else if (reaches(ANONYMOUS_ID)) {
    warnings.push("This affects the anonymous token, which requests without a token use.");
  }
  if (reaches(ownId)) warnings.push("This affects the token you're logged in with.");
  if (unchecked.length > 0) {
    warnings.push(
      `Couldn't check whether binding rules in ${unchecked.join(", ")} grant this ${SINGULAR[kind]}.`,
    );
  }
  return { dependents, rules, warnings };
}

/** Whether a token or a role has the management policy, which can have another name. */
async function grantsManagement({ acl }: Client, draft: AccessDraft | undefined): Promise<boolean> {
  if (draft === undefined) return false;
  const [policy, roles] = await Promise.all([
    acl.policy.get(GLOBAL_MANAGEMENT_ID),
    acl.role.list(),
  ]);
  const has = (links: string, name: string): boolean => links.split("\n").includes(name);
  return (
    has(draft.policies, policy.Name) ||
    roles.some((role) => isManager(role) && has(draft.roles, role.Name))
  );
}

/** Whether the name in a binding rule, such as `team-${value.team}`, can stand for a name. */
export function canBind(bindName: string, name: string): boolean {
  const parts = bindName.split(/\$\{[^}]*\}/).map((part) => part.replace(/\W/g, "\\$&"));
  return new RegExp(`^${parts.join(".*")}$`, "i").test(name);
}

/** Roles and policies are global, whereas each datacenter has its own binding rules. */
async function readBrokenRules(api: Client, { kind, before, after }: RecordChange) {
  const keepsName = after?.name.trim().toLowerCase() === before.name.toLowerCase();
  const isAtRisk = (kind === "roles" || kind === "policies") && !keepsName;
  const names = isAtRisk ? await api.catalog.datacenters() : [];
  const lists = await Promise.all(
    names.map((dc) =>
      api.acl.bindingRule
        .list({ dc, timeoutMs: REMOTE_MAX_MS })
        .catch((error: unknown) => (reasonOf(error) === "local-tokens-disabled" ? [] : undefined)),
    ),
  );
  const grantsRecord = ({ BindType, BindName }: ACLBindingRule): boolean =>
    BindType === SINGULAR[kind] && canBind(BindName, before.name);
  return {
    rules: names.flatMap((dc, at) =>
      (lists[at] ?? []).filter(grantsRecord).map((rule) => ({ dc, rule })),
    ),
    unchecked: names.filter((_, at) => lists[at] === undefined),
  };
}
