/** Reads and writes tokens, policies, roles and auth methods, and finds who depends on them. */
import {
  ApiError,
  type ACLAuthMethodInput,
  type ACLPolicyInput,
  type ACLRoleInput,
  type ACLTokenInput,
  type Client,
} from "@rollcall/client";
import { classifyError } from "../../../src/errors/index.ts";
import { writeIfUnchanged } from "../api/write-if-unchanged.ts";
import type { AccessKind } from "../navigation/routes.ts";
import type { AccessRecord } from "./access.ts";
import { tokenName } from "./token-name.ts";

/** Selects another datacenter than that of the page. */
type Place = Readonly<{ dc?: string }>;

/** The requests of each kind. The records have different types, and nearly the same fields. */
interface Requests {
  readonly read: (api: Client, id: string, place?: Place) => Promise<AccessRecord | undefined>;
  readonly write: (
    api: Client,
    id: string,
    record: AccessRecord,
    options: Place & { readonly cas?: number },
  ) => Promise<AccessRecord>;
  readonly remove: (api: Client, id: string) => Promise<void>;
}
export const REQUESTS: Readonly<Record<AccessKind, Requests>> = {
  tokens: {
    read: ({ acl }, id, place) => acl.token.get(id, place),
    write: ({ acl }, id, record, options) =>
      id === ""
        ? acl.token.create(record as ACLTokenInput)
        : acl.token.update(id, record as ACLTokenInput, options),
    remove: ({ acl }, id) => acl.token.delete(id),
  },
  policies: {
    read: ({ acl }, id, place) => acl.policy.get(id, place),
    write: ({ acl }, id, record, options) =>
      id === ""
        ? acl.policy.create(record as ACLPolicyInput)
        : acl.policy.update(id, record as ACLPolicyInput, options),
    remove: ({ acl }, id) => acl.policy.delete(id),
  },
  roles: {
    read: ({ acl }, id, place) => acl.role.get(id, place),
    write: ({ acl }, id, record, options) =>
      id === ""
        ? acl.role.create(record as ACLRoleInput)
        : acl.role.update(id, record as ACLRoleInput, options),
    remove: ({ acl }, id) => acl.role.delete(id),
  },
  "auth-methods": {
    read: ({ acl }, name, place) => acl.authMethod.get(name, place),
    write: async ({ acl }, name, record, options) => {
      // The API would replace a method with the same name.
      if (
        name === "" &&
        (await acl.authMethod.list()).some(
          ({ Name }) => Name.toLowerCase() === record.Name?.toLowerCase(),
        )
      ) {
        throw new Error(`an auth method named ${record.Name} already exists.`);
      }
      return acl.authMethod.set(record as ACLAuthMethodInput, options);
    },
    remove: ({ acl }, name) => acl.authMethod.delete(name),
  },
};

interface Edit {
  readonly kind: AccessKind;
  /** Empty for a new record. */
  readonly id: string;
  /** The record as the form has loaded it. */
  readonly opened: AccessRecord;
  readonly change: (current: AccessRecord) => AccessRecord;
}

const CONFLICT = "someone else changed it. Reload the page.";

/** Writes a record, unless someone else has changed it since the form was opened. */
export async function saveRecord(
  api: Client,
  edit: Edit,
  place: Place = {},
): Promise<AccessRecord> {
  const { kind, id, opened, change } = edit;
  const { read, write } = REQUESTS[kind];
  const current = id === "" ? {} : await read(api, id, place);
  // A replica has other indexes than its original, but the same hash.
  const version = place.dc === undefined ? "ModifyIndex" : "Hash";
  if (current === undefined || current[version] !== opened[version]) throw new Error(CONFLICT);
  try {
    return await writeIfUnchanged(current.ModifyIndex ?? 0, CONFLICT, (options) =>
      write(api, id, change(current), { ...place, ...options }),
    );
  } catch (error) {
    const dc = error instanceof ApiError && classifyError(error.message).primaryDatacenter;
    if (!dc || place.dc !== undefined) throw error;
    return await saveRecord(api, edit, { dc });
  }
}

export interface Dependent {
  readonly kind: "tokens" | "roles";
  readonly id: string;
  readonly name: string;
  readonly note: string;
}

/** Returns the roles that have a record, and the tokens that have it directly or through a role. */
export async function readDependents(
  { acl }: Client,
  kind: AccessKind,
  id: string,
): Promise<readonly Dependent[]> {
  if (kind === "tokens") return [];

  const filter = {
    policies: { policy: id },
    roles: { role: id },
    "auth-methods": { authmethod: id },
  };
  const roles = kind === "policies" ? await acl.role.list({ policy: id }) : [];
  const lists = await Promise.all([
    ...roles.map(({ ID }) => acl.token.list({ role: ID })),
    acl.token.list(filter[kind]),
  ]);

  const tokens = new Map<string, Dependent>();
  for (const [at, list] of lists.entries()) {
    const note = at < roles.length ? `via ${roles[at]?.Name}` : "";
    for (const token of list) {
      tokens.set(token.AccessorID, {
        kind: "tokens",
        id: token.AccessorID,
        name: tokenName(token),
        note,
      });
    }
  }
  return [
    ...roles.map(({ ID, Name }): Dependent => ({
      kind: "roles",
      id: ID,
      name: Name,
      note: "role",
    })),
    ...[...tokens.values()].toSorted((a, b) => a.name.localeCompare(b.name)),
  ];
}
