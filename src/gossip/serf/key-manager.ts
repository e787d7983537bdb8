/** Changes or lists the keys of the whole pool, and counts the responses (serf: keymanager.go). */
import type { Logger } from "../../platform/index.ts";
import { decodeSerfMessage, encodeSerfMessage, type KeyResponse } from "./wire/index.ts";
import type { Queries } from "./queries.ts";
import { INTERNAL_QUERIES } from "./internal-queries.ts";

export interface KeyRequestOptions {
  /** Number of other members that also relay each response. */
  readonly relayFactor?: number | undefined;
}

export interface KeyOutcome {
  /** Number of queried members, this node included. */
  readonly nodeCount: number;
  readonly responseCount: number;
  readonly errorCount: number;
  /** The message that each member sent with its response, by member name. */
  readonly messages: ReadonlyMap<string, string>;
  /** The number of members that have each key, by the key in base64. Only `list` fills it. */
  readonly keys: ReadonlyMap<string, number>;
  /** Number of members with each key as the primary. */
  readonly primaryKeys: ReadonlyMap<string, number>;
  /** A summary of what went wrong. Undefined if all members succeeded. */
  readonly failure: string | undefined;
}

/**
 * Changes and lists the keys of all members. A change that fails on some members is not rolled back
 * on the others, so the caller has to repeat it.
 */
export class KeyManager {
  readonly #queries: Queries;
  readonly #logger: Logger;

  constructor(queries: Queries, logger: Logger) {
    this.#queries = queries;
    this.#logger = logger;
  }

  /**
   * Adds a key to the keyring of each member.
   *
   * @param key 16, 24 or 32 bytes
   */
  install(key: Uint8Array, options?: KeyRequestOptions): Promise<KeyOutcome> {
    return this.#query(INTERNAL_QUERIES.installKey, key, options);
  }

  use(key: Uint8Array, options?: KeyRequestOptions): Promise<KeyOutcome> {
    return this.#query(INTERNAL_QUERIES.useKey, key, options);
  }

  remove(key: Uint8Array, options?: KeyRequestOptions): Promise<KeyOutcome> {
    return this.#query(INTERNAL_QUERIES.removeKey, key, options);
  }

  list(options?: KeyRequestOptions): Promise<KeyOutcome> {
    return this.#query(INTERNAL_QUERIES.listKeys, new Uint8Array(0), options);
  }

  async #query(
    name: string,
    Key: Uint8Array,
    { relayFactor }: KeyRequestOptions = {},
  ): Promise<KeyOutcome> {
    const payload = encodeSerfMessage({ kind: "keyRequest", body: { Key } });
    using query = this.#queries.start(name, payload, { relayFactor });
    const messages = new Map<string, string>();
    const keys = new Map<string, number>();
    const primaryKeys = new Map<string, number>();
    let responseCount = 0;
    let errorCount = 0;
    for await (const reply of query) {
      if (reply.kind === "ack") continue;
      responseCount += 1;
      const { Result, Message, Keys, PrimaryKey } = keyResponseOf(reply.payload);
      if (!Result) errorCount += 1;
      if (!Result || Message !== "") messages.set(reply.from, Message);
      if (Result && Message !== "") this.#logger.warn(`serf: ${Message}`, { node: reply.from });
      for (const key of Keys ?? []) countOne(keys, key);
      if (PrimaryKey !== "") countOne(primaryKeys, PrimaryKey);
      if (responseCount === query.expectedResponses) break;
    }
    const nodeCount = query.expectedResponses;
    const failure =
      errorCount > 0
        ? `${errorCount}/${nodeCount} nodes reported failure`
        : responseCount < nodeCount
          ? `${responseCount}/${nodeCount} nodes reported success`
          : undefined;
    return { nodeCount, responseCount, errorCount, messages, keys, primaryKeys, failure };
  }
}

/** Decodes a member's response to a key query. An unreadable response counts as a failure. */
function keyResponseOf(payload: Uint8Array): KeyResponse {
  const failed = { Result: false, Keys: null, PrimaryKey: "" };
  try {
    const message = decodeSerfMessage(payload);
    if (message.kind === "keyResponse") return message.body;
    return { ...failed, Message: `Invalid key query response type: ${payload[0] ?? "none"}` };
  } catch {
    return { ...failed, Message: "Failed to decode key query response" };
  }
}

function countOne(counts: Map<string, number>, key: string): void {
  counts.set(key, (counts.get(key) ?? 0) + 1);
}
