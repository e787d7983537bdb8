/** A kind of ACL record in Consul's HTTP API, and the requests that all kinds have. */
import type { Api, QueryOf } from "../../api/index.ts";
import { refused } from "../../errors/index.ts";
import { jsonEncoder, list, type Static, type TSchema } from "../../model/index.ts";
import type { ApiClient } from "../api/api-client.ts";
import { retryEdit, type Edit, type EditQuery } from "../api/retry-edit.ts";
import { Failure, prefixErrors, type CommandContext } from "../base/command.ts";
import type { CommandFlags } from "../base/flags.ts";

/** The filters of a list. Tokens have all that the other kinds have. */
export type ListQuery = QueryOf<"GET /v1/acl/tokens">;

export interface KindDescription<T extends TSchema, S extends TSchema> {
  /** Name of the kind in messages, such as `auth method`. */
  readonly name: string;
  /** Returns the message if no ID has a prefix. Default: `No such role ID with prefix: x`. */
  readonly describeUnknownId?: (prefix: string) => string;
  readonly list: (api: Api, query: ListQuery) => Promise<readonly Static<S>[] | null>;
  /** Reads the record with the ID or name `path`. Without a result, the command words the error. */
  readonly read: (api: Api, path: string, query: Edit["query"]) => Promise<Static<T> | undefined>;
  /** Reads a record by its name, if the API can. */
  readonly readByName?: KindDescription<T, S>["read"];
  readonly create: (api: Api, body: string) => Promise<Static<T>>;
  readonly update: (api: Api, path: string, body: string, query: EditQuery) => Promise<Static<T>>;
  readonly remove: (api: Api, path: string) => Promise<unknown>;
  readonly schema: T;
  /** Schema of the entries of a list. */
  readonly entry: S;
  /** IDs that have a name of their own, such as `anonymous`. */
  readonly aliases?: Readonly<Record<string, string>>;
  /** Flags that select a record. */
  readonly selectors: readonly string[];
  /** The message if no selector is given. */
  readonly missing: Readonly<Record<"read" | "update" | "delete", string>>;
  /** The warning if -id is given. */
  readonly deprecatedId?: KindDescription<T, S>["missing"];
  readonly idOf: (entry: Static<S>) => string;
  readonly nameOf?: (entry: Static<S>) => string;
  /** Returns the ID of the record with a name. Default: searches the list. */
  readonly findId?: (api: ApiClient, name: string) => Promise<string>;
  /** Returns the text to print. `withMetadata` adds the hash and the indexes. */
  readonly format: (record: Static<T>, withMetadata: boolean) => string;
  /** Formats a list of records for the terminal. Returns "" for an empty list. */
  readonly formatList: (entries: readonly Static<S>[], withMetadata: boolean) => string;
}

export interface RecordKind<
  T extends TSchema = TSchema,
  S extends TSchema = TSchema,
> extends KindDescription<T, S> {
  readonly encode: (record: Static<T>) => string;
  readonly toJson: (record: Static<T>) => string;
  readonly listToJson: (entries: readonly Static<S>[]) => string;
}

export function defineKind<T extends TSchema, S extends TSchema>(
  description: KindDescription<T, S>,
): RecordKind<T, S> {
  const { schema, entry } = description;
  return {
    ...description,
    encode: jsonEncoder(schema),
    toJson: jsonEncoder(schema, "pretty"),
    listToJson: jsonEncoder(list(entry), "pretty"),
  };
}

/**
 * Checks that the flags select a record to read, update or delete.
 *
 * @throws {Failure} if no flag selects a record
 */
export function requireSelector(
  kind: RecordKind,
  action: "read" | "update" | "delete",
  { flags, stderr }: CommandContext,
): void {
  const warning = kind.deprecatedId?.[action];
  if (warning !== undefined && flags.has("id")) stderr(`${warning}\n`);
  if (kind.selectors.every((name) => flags.text(name) === "")) {
    throw new Failure(kind.missing[action]);
  }
}

/**
 * Returns the ID of the record that the flags select.
 *
 * @throws {Failure} `Error determining role ID: …`
 */
export async function selectedId(
  api: ApiClient,
  kind: RecordKind,
  flags: CommandFlags,
  errorPrefix = `Error determining ${kind.name} ID`,
): Promise<string> {
  const given = kind.selectors.filter((name) => name !== "name").map((name) => flags.text(name));
  const id = given.find((text) => text !== "") ?? "";
  const name = flags.text("name");
  if ((kind.nameOf ?? kind.findId) === undefined && id === "") return name;
  const finding = id === "" ? findByName(api, kind, name) : completeId(api, kind, id);
  return await prefixErrors(errorPrefix, finding);
}

const ID_LENGTH = 36;

/**
 * Returns the only ID that begins with `prefix`. Complete IDs are not looked up.
 *
 * @throws {RollcallError} `No such role ID with prefix: x`
 */
export async function completeId(
  api: ApiClient,
  kind: RecordKind,
  prefix: string,
): Promise<string> {
  const alias = kind.aliases?.[prefix];
  if (alias !== undefined) return alias;
  if (prefix.length === ID_LENGTH) return prefix;
  const ids = (await fetchList(api, kind)).map(kind.idOf);
  const [found, other] = ids.filter((id) => id.startsWith(prefix));
  if (found === undefined) {
    throw refused(
      kind.describeUnknownId?.(prefix) ?? `No such ${kind.name} ID with prefix: ${prefix}`,
    );
  }
  if (other !== undefined) throw refused(`Partial ${kind.name} ID is not unique`);
  return found;
}

async function findByName(api: ApiClient, kind: RecordKind, name: string): Promise<string> {
  if (kind.findId !== undefined) return kind.findId(api, name);
  const found = (await fetchList(api, kind)).find((entry) => kind.nameOf?.(entry) === name);
  if (found === undefined) throw refused(`No such ${kind.name} with name ${name}`);
  return kind.idOf(found);
}

/**
 * Reads all ACL records of a kind.
 *
 * @throws {RollcallError} as `Api.call` does
 */
export async function fetchList<S extends TSchema>(
  api: ApiClient,
  kind: RecordKind<TSchema, S>,
  query: ListQuery = {},
): Promise<readonly Static<S>[]> {
  return (await kind.list(api, query)) ?? [];
}

/**
 * Reads one ACL record by its ID or name.
 *
 * @throws {Failure} `Error reading role "x": …`, `Role not found with ID "x"`
 */
export async function readRecord<T extends TSchema>(
  api: ApiClient,
  kind: RecordKind<T>,
  key: string,
  by: "ID" | "name" = "ID",
  errorPrefix = `Error reading ${kind.name} "${key}"`,
): Promise<Static<T>> {
  const read = by === "name" ? (kind.readByName ?? kind.read) : kind.read;
  return requireFound(kind, { key, by }, await prefixErrors(errorPrefix, read(api, key, {})));
}

interface Selector {
  readonly key: string;
  readonly by?: "ID" | "name";
}

function requireFound<T>(kind: RecordKind, { key, by = "ID" }: Selector, found: T | undefined): T {
  if (found !== undefined) return found;
  throw new Failure(`${capitalize(kind.name)} not found with ${by} "${key}"`);
}

interface Update<R> extends Selector {
  readonly readError?: string;
  readonly writeError: string;
  /** Returns the record to write. It runs again if another client has changed the record. */
  readonly change: (current: R) => R | Promise<R>;
}

/**
 * Changes the record with the ID or name `key`, and keeps the edits that others make meanwhile.
 *
 * @returns the stored record
 */
export function updateRecord<T extends TSchema>(
  context: CommandContext,
  api: ApiClient,
  kind: RecordKind<T>,
  update: Update<Static<T>>,
): Promise<Static<T>> {
  const { key, readError = `Error reading ${kind.name} "${key}"`, writeError, change } = update;
  const failure = `${writeError}: other clients keep changing it. Try again.`;
  return retryEdit(context, failure, async (edit) => {
    const found = await prefixErrors(readError, kind.read(api, key, edit.query));
    const current = requireFound(kind, update, found);
    const body = `${kind.encode(await change(current))}\n`;
    const { ModifyIndex } = current as { readonly ModifyIndex: number };
    const writing = edit.write(ModifyIndex, (query) => kind.update(api, key, body, query));
    return await prefixErrors(writeError, writing);
  });
}

/**
 * Creates a record, or replaces the one with the ID or name `key` whatever it contains.
 *
 * @returns the stored record
 */
export async function writeRecord<T extends TSchema>(
  api: ApiClient,
  { create, update, encode }: RecordKind<T>,
  record: Static<T>,
  errorPrefix: string,
  key = "",
): Promise<Static<T>> {
  const body = `${encode(record)}\n`;
  return await prefixErrors(
    errorPrefix,
    key === "" ? create(api, body) : update(api, key, body, {}),
  );
}

export const capitalize = (text: string): string => text.slice(0, 1).toUpperCase() + text.slice(1);
