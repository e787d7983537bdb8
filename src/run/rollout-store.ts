/** Reads and writes the shared state of a rollout. Each method throws a `RunError` if it fails. */
import type { CheckServiceNode } from "@rollcall/client";
import type { Query } from "../encoding/go/index.ts";
import {
  parseTurn,
  runKeyOf,
  settingsOf,
  type RolloutTarget,
  type Settings,
  type Turn,
} from "../status/index.ts";
import { lacksPermission, parseResponse, REQUEST_TIMEOUT_MS, type AgentApi } from "./agent-api.ts";

/** The default size limit of a key's value, which the copy of the settings must fit. */
const COPY_BYTES = 512 * 1024;
const CONSISTENT = ["consistent", ""] as const;

/** Everything under the prefix, at one moment. */
export interface PrefixState {
  /** The index for the next blocking query. */
  readonly index: string;
  readonly current: Settings;
  /** The last healthy settings; undefined if the copy is missing or malformed. */
  readonly good: Settings | undefined;
  /** Undefined if the `turn` key is missing or malformed. */
  readonly turn: Turn | undefined;
  /** The `ModifyIndex` of the `turn` key; 0 if it is missing. */
  readonly turnIndex: number;
}

type JsonEntry = Readonly<{ Key: string; Value: string | null; ModifyIndex: number }>;

export class RolloutStore {
  readonly #api: AgentApi;
  readonly #target: RolloutTarget;
  readonly #signal: AbortSignal;

  /** @param signal aborts all requests of this store */
  constructor(api: AgentApi, target: RolloutTarget, signal: AbortSignal) {
    this.#api = api;
    this.#target = target;
    this.#signal = signal;
  }

  /** Reads the prefix consistently. With `after`, first waits up to `waitMs` for a change. */
  async read(after?: Readonly<{ index: string; waitMs: number }>): Promise<PrefixState> {
    const { prefix } = this.#target;
    const needs = `key:read on all keys under ${prefix}`;
    const call = { method: "GET", path: `/v1/kv/${prefix}`, needs, signal: this.#signal } as const;
    const waitMs = Math.ceil(after?.waitMs ?? 0);
    const blocking = after && waitMs > 0 ? { index: after.index, wait: `${waitMs}ms` } : {};
    const query: Query = [["recurse", ""], CONSISTENT, ...Object.entries<string>(blocking)];

    const timeoutMs = waitMs + REQUEST_TIMEOUT_MS;
    const response = await this.#api.call({ ...call, query, timeoutMs });
    const { status, headers } = response;
    if (headers.get("x-consul-results-filtered-by-acls") === "true") throw lacksPermission(needs);

    const listed = status === 404 ? [] : (parseResponse(response) as readonly JsonEntry[]);
    const entries = listed.map((entry) => ({ ...entry, Value: fromBase64(entry.Value ?? "") }));
    const current = settingsOf(prefix, entries);
    // An agent doesn't always report hidden keys, but it always refuses to read a single one.
    if (current.values.size === 0) await this.#api.call(call);

    const [turn, good] = (["turn", "good"] as const).map((name) =>
      entries.find(({ Key }) => Key === runKeyOf(this.#target, name)),
    );
    return {
      index: headers.get("x-consul-index") ?? "1",
      current,
      good: good && decodeCopy(good.Value),
      turn: turn && parseTurn(turn.Value),
      turnIndex: turn?.ModifyIndex ?? 0,
    };
  }

  /** Returns all instances of the service, consistently. */
  async readInstances(): Promise<readonly CheckServiceNode[]> {
    const { service } = this.#target;
    const response = await this.#api.call({
      method: "GET",
      path: `/v1/health/service/${service}`,
      query: [CONSISTENT],
      isVisit: true,
      needs: `service:read on ${service}`,
      signal: this.#signal,
    });
    return parseResponse(response) as readonly CheckServiceNode[];
  }

  /** Returns false if the key's `ModifyIndex` is not `index`. 0 requires a missing key. */
  writeTurn(turn: Turn, index: number): Promise<boolean> {
    return this.#write("PUT", "turn", [["cas", String(index)]], JSON.stringify(turn));
  }

  /** Has no effect if the key's `ModifyIndex` is not `index`. */
  async deleteTurn(index: number): Promise<void> {
    await this.#write("DELETE", "turn", [["cas", String(index)]]);
  }

  async writeGood(settings: Settings): Promise<void> {
    await this.#write("PUT", "good", [], encodeCopy(settings));
  }

  /**
   * Tests the token with a delete that has no effect, because no key has the Raft index 1. Unlike a
   * PUT, it also works when the storage is full.
   */
  async requireWriteAccess(): Promise<void> {
    await this.deleteTurn(1);
  }

  async #write(method: "PUT" | "DELETE", name: "turn" | "good", query: Query, body = "") {
    const key = runKeyOf(this.#target, name);
    const needs = `key:write on ${key.slice(0, -name.length)}`;
    const call = { method, path: `/v1/kv/${key}`, query, body, needs, signal: this.#signal };
    return parseResponse(await this.#api.call(call)) === true;
  }
}

/** Returns a problem if the settings could not be saved as the last healthy ones. */
export function validateCopySize(settings: Settings): string | undefined {
  if (Buffer.byteLength(encodeCopy(settings)) <= COPY_BYTES) return undefined;
  return `the settings are too large: their base64 copy must fit in ${COPY_BYTES / 1024} KiB`;
}

const fromBase64 = (text: string): Buffer => Buffer.from(text, "base64");

/** Encodes settings as a JSON object of names and base64 values. */
function encodeCopy({ values }: Settings): string {
  const pairs = [...values].map(([name, value]) => [name, Buffer.from(value).toString("base64")]);
  return JSON.stringify(Object.fromEntries(pairs));
}

function decodeCopy(bytes: Buffer): Settings | undefined {
  try {
    const copy: unknown = JSON.parse(bytes.toString("utf8"));
    if (typeof copy !== "object" || copy === null || Array.isArray(copy)) return undefined;

    const pairs = Object.entries(copy as Record<string, string>);
    if (pairs.some(([, text]) => typeof text !== "string")) return undefined;
    const entries = pairs.map(([Key, text]) => ({ Key, Value: fromBase64(text) }));
    return settingsOf("", entries);
  } catch {
    return undefined;
  }
}
