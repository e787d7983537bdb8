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
import { pause } from "../browser.ts";
import { isAclNotFound } from "../api/errors.ts";
import { writeIfUnchanged } from "../api/write-if-unchanged.ts";
import type { AccessKind } from "../navigation/routes.ts";
import { idOf, nameOf, versionOf, type AccessRecord } from "./access.ts";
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
const REQUESTS: Readonly<Record<AccessKind, Requests>> = {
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
        throw new Error(`an auth method named ${record.Name} already exists`);
      }
      return acl.authMethod.set(record as ACLAuthMethodInput, options);
    },
    remove: ({ acl }, name) => acl.authMethod.delete(name),
  },
};

/** A record on its page. */
export interface OpenedRecord {
  readonly dc: string;
  readonly kind: AccessKind;
  /** Empty for a new record. */
  readonly id: string;
  /** The version that the user sees. */
  readonly record: AccessRecord;
  /** Replaces that version, after the user's own write or after a conflict. */
  readonly show: (record: AccessRecord) => void;
}
type Address = Pick<OpenedRecord, "kind" | "id">;

/** Returns undefined for a missing record, which the API reports in two ways. */
export const readRecord = (api: Client, { kind, id }: Address, place: Place = {}) =>
  REQUESTS[kind].read(api, id, place).catch((error: unknown) => {
    if (isAclNotFound(error)) return undefined;
    throw error;
  });

const CONFLICT = "someone else changed it";

/** @throws {Error} if the record is no longer the version that the user sees */
async function readUnchanged(api: Client, opened: OpenedRecord, place?: Place) {
  const current = await readRecord(api, opened, place);
  if (current === undefined) throw new Error("it no longer exists");
  if (versionOf(current) === versionOf(opened.record)) return current;
  opened.show(current);
  throw new Error(CONFLICT);
}

const REPLICA_READS_MAX = 25;
const REPLICA_PAUSE_MS = 200;

/**
 * Waits until the page's datacenter has a write. A secondary one forwards it to the primary one,
 * and meanwhile would still list a deleted record, or deny that a new one exists.
 *
 * @returns the end of the write's message, which is "" unless the wait was in vain
 */
async function awaitReplica(
  api: Client,
  address: Address & { readonly dc: string },
  hasWrite: (replica: AccessRecord | undefined) => boolean,
): Promise<string> {
  for (let count = 0; count < REPLICA_READS_MAX; count += 1) {
    // The write is done, also if it has taken away the user's permission to read it.
    if (await readRecord(api, address).then(hasWrite, () => true)) return "";
    await pause(REPLICA_PAUSE_MS, new AbortController().signal);
  }
  return `, but ${address.dc} hasn't replicated the change yet`;
}

type Change = (current: AccessRecord) => AccessRecord;

async function writeRecord(
  api: Client,
  opened: OpenedRecord,
  change: Change,
  place: Place = {},
): Promise<AccessRecord> {
  const { kind, id } = opened;
  const current = id === "" ? {} : await readUnchanged(api, opened, place);
  try {
    return await writeIfUnchanged(current.ModifyIndex ?? 0, CONFLICT, (options) =>
      REQUESTS[kind].write(api, id, change(current), { ...place, ...options }),
    );
  } catch (error) {
    const dc = error instanceof ApiError && classifyError(error.message).primaryDatacenter;
    if (!dc || place.dc !== undefined) throw error;
    return await writeRecord(api, opened, change, { dc });
  }
}

/** Writes a record, unless someone else has changed it. `note` is the end of the message. */
export async function saveRecord(api: Client, opened: OpenedRecord, change: Change) {
  const written = await writeRecord(api, opened, change);
  const note = await awaitReplica(
    api,
    { ...opened, id: idOf(written) },
    (replica) =>
      versionOf(replica) === versionOf(written) || versionOf(replica) !== versionOf(opened.record),
  );
  return { written, note };
}

/** Copies a token, unless someone else has changed it. `note` is the end of the message. */
export async function cloneToken(api: Client, opened: OpenedRecord) {
  const original = await readUnchanged(api, opened);
  const written = await api.acl.token.clone(opened.id, `Copy of ${nameOf(original)}`);
  return { written, note: await awaitReplica(api, { ...opened, id: idOf(written) }, Boolean) };
}

/** Deletes a record, unless someone else has changed it. Returns the end of the message. */
export async function deleteRecord(api: Client, opened: OpenedRecord): Promise<string> {
  await readUnchanged(api, opened);
  await REQUESTS[opened.kind].remove(api, opened.id);
  return await awaitReplica(api, opened, (replica) => replica === undefined);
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

/** Returns the user's own token. Any failure means that the page cannot mark it. */
export const readOwnToken = async ({ acl }: Client, secret: string) =>
  secret === "" ? undefined : await acl.token.self().catch(() => undefined);
