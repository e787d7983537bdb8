/**
 * Serf's internal queries, which are not delivered as events (serf: internal_query.go): name
 * conflicts, pings and keyring changes.
 */
import { messageOf, refused, RollcallError } from "../../errors/index.ts";
import { SerialQueue, withChecksum, type Disk, type Logger } from "../../platform/index.ts";
import type { Keyring } from "../index.ts";
import { decodeSerfMessage, encodeSerfMessage, type KeyResponse } from "./wire/index.ts";
import type { IncomingQuery } from "./incoming-query.ts";
import { wireMemberOf, type SerfMember } from "./member.ts";

const PREFIX = "_serf_";
export const INTERNAL_QUERIES = {
  /** The query that tests whether members are reachable. It needs no response besides the ack. */
  ping: "_serf_ping",
  conflict: "_serf_conflict",
  installKey: "_serf_install-key",
  useKey: "_serf_use-key",
  removeKey: "_serf_remove-key",
  listKeys: "_serf_list-keys",
} as const;

interface InternalQueriesOptions {
  readonly self: string;
  readonly memberNamed: (name: string) => SerfMember | undefined;
  readonly keyring: Keyring | undefined;
  readonly file: KeyringFile | undefined;
  readonly responseBytesMax: number;
  readonly logger: Logger;
}

type Handler = (query: IncomingQuery, options: InternalQueriesOptions) => void | Promise<void>;

const HANDLERS: ReadonlyMap<string, Handler> = new Map<string, Handler>([
  [INTERNAL_QUERIES.ping, () => {}],
  [INTERNAL_QUERIES.conflict, respondToConflict],
  [INTERNAL_QUERIES.installKey, (query, options) => changeKeyring(query, "install", options)],
  [INTERNAL_QUERIES.useKey, (query, options) => changeKeyring(query, "use", options)],
  [INTERNAL_QUERIES.removeKey, (query, options) => changeKeyring(query, "remove", options)],
  [INTERNAL_QUERIES.listKeys, listKeys],
]);

export function isInternalQuery(queryName: string): boolean {
  return queryName.startsWith(PREFIX);
}

export async function handleInternalQuery(
  query: IncomingQuery,
  options: InternalQueriesOptions,
): Promise<void> {
  const { logger } = options;
  const handler = HANDLERS.get(query.name);
  if (handler === undefined) {
    logger.warn(`serf: Unhandled internal query '${query.name}'`);
    return;
  }
  try {
    await handler(query, options);
  } catch (error) {
    logger.error(`serf: Failed to respond to ${query.name}: ${messageOf(error)}`);
  }
}

/**
 * Responds with the member known under the disputed name. A node does not respond about its own
 * name.
 */
function respondToConflict(
  query: IncomingQuery,
  { self, memberNamed, logger }: InternalQueriesOptions,
): void {
  const name = Buffer.from(query.payload).toString();
  if (name === self) return;
  logger.debug(`serf: Got conflict resolution query for '${name}'`);
  const member = memberNamed(name);
  const body = member === undefined ? null : wireMemberOf(member);
  query.respond(encodeSerfMessage({ kind: "conflictResponse", body }));
}

/** Minimum size of an encoded key in a response, which limits how many can fit. */
const KEY_TEXT_BYTES_MIN = 25;

type KeyChange = "install" | "use" | "remove";

/** Changes the keyring and writes its file. */
async function changeKeyring(
  query: IncomingQuery,
  change: KeyChange,
  { keyring, file, logger }: InternalQueriesOptions,
): Promise<void> {
  logger.info(`serf: Received ${change}-key query`);
  query.respond(encodeSerfMessage({ kind: "keyResponse", body: await outcome() }));

  async function outcome(): Promise<KeyResponse> {
    try {
      const ring = requireKeys(keyring, "No keyring to modify (encryption not enabled)");
      ring[change](keyOf(query.payload));
      await file?.write(ring);
      return { Result: true, Message: "", Keys: null, PrimaryKey: "" };
    } catch (error) {
      return failure(error);
    }
  }
}

/** Responds with as many keys as fit. */
function listKeys(
  query: IncomingQuery,
  { keyring, responseBytesMax, logger }: InternalQueriesOptions,
): void {
  const response = list();
  const keys = response.Keys ?? [];
  const countMax = Math.min(Math.floor(responseBytesMax / KEY_TEXT_BYTES_MIN), keys.length);
  for (let count = countMax; count >= 0; count -= 1) {
    const body = count === keys.length ? response : truncated(response, count);
    const payload = encodeSerfMessage({ kind: "keyResponse", body });
    if (!query.fits(payload)) continue;
    if (body.Message !== "") logger.warn(`serf: ${body.Message}`);
    query.respond(payload);
    return;
  }
  throw refused("response size limit is too small for a key list");

  function list(): KeyResponse {
    try {
      const ring = requireKeys(keyring, "Keyring is empty (encryption not enabled)");
      const Keys = ring.keys.map(({ bytes }) => keyText(bytes));
      return { Result: true, Message: "", Keys, PrimaryKey: Keys[0] ?? "" };
    } catch (error) {
      return failure(error);
    }
  }
}

function truncated(response: KeyResponse, count: number): KeyResponse {
  const keys = response.Keys ?? [];
  const Message = `truncated key list response, showing first ${count} of ${keys.length} keys`;
  return { ...response, Keys: keys.slice(0, count), Message };
}

function failure(error: unknown): KeyResponse {
  return { Result: false, Message: messageOf(error), Keys: null, PrimaryKey: "" };
}

function requireKeys(keyring: Keyring | undefined, errorText: string): Keyring {
  if (keyring !== undefined && keyring.keys.length > 0) return keyring;
  throw refused(errorText);
}

/**
 * Returns the key in the payload of a key request.
 *
 * @throws {RollcallError} `wire/malformed`
 */
function keyOf(payload: Uint8Array): Uint8Array {
  const message = decodeSerfMessage(payload);
  if (message.kind === "keyRequest") return message.body.Key;
  throw new RollcallError("wire/malformed", `expected a key request, got ${message.kind}`);
}

const PRIVATE_FILE = 0o600;
const INDENT = 2;

export function keyText(key: Uint8Array): string {
  return Buffer.from(key).toString("base64");
}

/**
 * The keyring file: a JSON array of base64 keys, the primary first. Writes are queued; each writes
 * the current keys.
 */
export class KeyringFile {
  readonly #disk: Disk;
  readonly #path: string;
  readonly #writes = new SerialQueue();

  constructor(disk: Disk, path: string) {
    this.#disk = disk;
    this.#path = path;
  }

  /**
   * Saves the keys, after all earlier writes have ended.
   *
   * @throws {RollcallError} `disk/failed`
   */
  write(keyring: Keyring): Promise<void> {
    return this.#writes.run(() => {
      const texts = keyring.keys.map(({ bytes }) => keyText(bytes));
      const content = withChecksum(JSON.stringify(texts, undefined, INDENT));
      return this.#disk.replace(this.#path, content, { mode: PRIVATE_FILE });
    });
  }
}
