/** A kind of ACL record in Consul's HTTP API, and the requests that all kinds have. */
import { refused } from "../../errors/index.ts";
import type { Query } from "../../encoding/go/index.ts";
import { jsonDecoder, jsonEncoder, list, type Static, type TSchema } from "../../model/index.ts";
import type { ApiClient } from "../api/api-client.ts";
import { Failure, prefixErrors, type CommandContext } from "../base/command.ts";
import type { CommandFlags } from "../base/flags.ts";

export interface KindDescription<T extends TSchema, S extends TSchema> {
  /** Name of the kind in messages, such as `auth method`. */
  readonly name: string;
  /** Returns the message if no ID has a prefix. Default: `No such role ID with prefix: x`. */
  readonly describeUnknownId?: (prefix: string) => string;
  /** The path of the endpoint, such as `/v1/acl/role`. The ID or name of a record follows it. */
  readonly path: string;
  readonly listPath: string;
  /** Path of a record by its name, if the API has one. */
  readonly namePath?: string;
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
  /** Whether a status 404 for an ID is reported with the agent's text. */
  readonly showsNotFound?: boolean;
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
  readonly decode: (json: string) => Static<T>;
  readonly decodeList: (json: string) => readonly Static<S>[] | null;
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
    decode: jsonDecoder(schema, { unknown: "ignore" }),
    decodeList: jsonDecoder(list(entry), { unknown: "ignore" }),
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
 * @throws {RollcallError} as `ApiClient.fetch` does
 */
export async function fetchList<S extends TSchema>(
  api: ApiClient,
  { listPath, decodeList }: RecordKind<TSchema, S>,
  query: Query = [],
): Promise<readonly Static<S>[]> {
  return decodeList(await api.fetch("GET", listPath, { query })) ?? [];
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
  const path = `${by === "name" ? (kind.namePath ?? kind.path) : kind.path}/${key}`;
  const reading = kind.showsNotFound === true ? api.fetch("GET", path) : api.fetchIfFound(path);
  const found = await prefixErrors(errorPrefix, reading);
  if (found === undefined) {
    throw new Failure(`${capitalize(kind.name)} not found with ${by} "${key}"`);
  }
  return kind.decode(found);
}

/**
 * Creates a record, or replaces the one with the ID or name `key`.
 *
 * @returns the stored record
 */
export async function writeRecord<T extends TSchema>(
  api: ApiClient,
  { path, encode, decode }: RecordKind<T>,
  record: Static<T>,
  errorPrefix: string,
  key = "",
): Promise<Static<T>> {
  const target = key === "" ? path : `${path}/${key}`;
  const writing = api.fetch("PUT", target, { body: `${encode(record)}\n` });
  return await prefixErrors(errorPrefix, writing.then(decode));
}

export const capitalize = (text: string): string => text.slice(0, 1).toUpperCase() + text.slice(1);
