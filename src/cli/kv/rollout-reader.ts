/** Reads the state of rollouts with Consul's HTTP API. No read counts as a use of its subject. */
import type { CheckServiceNode } from "@rollcall/client";
import type { Query } from "../../encoding/go/index.ts";
import { DirEntry, isRedirectedKey, jsonDecoder, list } from "../../model/index.ts";
import {
  readersFilter,
  settingsPrefixesOf,
  type Folder,
  type Prefixes,
} from "../../status/index.ts";
import { unexpectedStatus, type ApiClient, type ApiResponse } from "../api/api-client.ts";

const decodeEntries = jsonDecoder(list(DirEntry), { unknown: "ignore" });

/** The subject of a rollout: the instances of one service that read the same prefixes. */
export type RolloutTarget = Readonly<{ service: string; prefixes: Prefixes }>;

/** Each method throws a `RollcallError` if its request fails. */
export class RolloutReader {
  readonly #api: ApiClient;
  readonly #signal: AbortSignal;
  readonly #query: Query;

  constructor(
    api: ApiClient,
    { signal, consistent }: Readonly<{ signal: AbortSignal; consistent: boolean }>,
  ) {
    this.#api = api;
    this.#signal = signal;
    this.#query = consistent ? [["consistent", ""]] : [];
  }

  /** Returns the visible services that read their settings from, above or below a prefix. */
  async findServices(prefix: string): Promise<readonly string[]> {
    const filter = readersFilter(prefix, { includesBelow: true });
    const { status, body } = await this.#get("catalog/services", [["filter", filter]]);
    if (status !== 200) throw unexpectedStatus(status, body);
    return Object.keys(JSON.parse(body) as object).toSorted();
  }

  /**
   * Returns a service's rollouts that read from, above or below a prefix; undefined if the token
   * may not read all of its instances.
   */
  async findTargets(service: string, prefix: string): Promise<RolloutTarget[] | undefined> {
    const records = await this.readInstances(service);
    if (records === undefined) return undefined;
    return validPrefixesOf(records)
      .filter((prefixes) => prefixes.some((one) => overlaps(one, prefix)))
      .map((prefixes) => ({ service, prefixes }));
  }

  /** Returns a service's instances; undefined if the token may not read all of them. */
  async readInstances(service: string): Promise<readonly CheckServiceNode[] | undefined> {
    const response = await this.#get(`health/service/${service}`);
    if (isHidden(response)) return undefined;
    if (response.status !== 200) throw unexpectedStatus(response.status, response.body);
    return JSON.parse(response.body) as readonly CheckServiceNode[];
  }

  /** Returns the entries under each prefix; undefined if the token may not read all of them. */
  async readFolders(prefixes: Prefixes): Promise<readonly Folder<DirEntry>[] | undefined> {
    const folders: Folder<DirEntry>[] = [];
    for (const prefix of prefixes) {
      const entries = await this.#readEntries(prefix);
      if (entries === undefined) return undefined;
      folders.push({ prefix, entries });
    }
    return folders;
  }

  async #readEntries(prefix: string): Promise<readonly DirEntry[] | undefined> {
    let response = await this.#get(`kv/${prefix}`, [["recurse", ""]]);
    // An agent doesn't always report hidden keys, but it always refuses to read a single one.
    if (response.status === 404 && !isHidden(response)) response = await this.#get(`kv/${prefix}`);

    if (isHidden(response)) return undefined;
    if (response.status === 404) return [];
    if (response.status !== 200) throw unexpectedStatus(response.status, response.body);
    return decodeEntries(response.body) ?? [];
  }

  #get(endpoint: string, query: Query = []): Promise<ApiResponse> {
    return this.#api.send({
      method: "GET",
      path: `/v1/${endpoint}`,
      query: [...query, ...this.#query],
      isVisit: true,
      signal: this.#signal,
    });
  }
}

/** Whether one of two prefixes contains the other. */
export const overlaps = (a: string, b: string): boolean => a.startsWith(b) || b.startsWith(a);

/** Returns the lists of prefixes that these instances read, sorted, without malformed ones. */
export const validPrefixesOf = (records: readonly CheckServiceNode[]): readonly Prefixes[] =>
  settingsPrefixesOf(records)
    .filter((prefixes) => prefixes.every(isSettingsPrefix))
    .toSorted((a, b) => (a.join() < b.join() ? -1 : 1));

/**
 * Whether `rollcall run` can have registered this prefix. Metadata can hold any text, and `../`
 * would redirect a read to another endpoint.
 */
const isSettingsPrefix = (prefix: string): boolean =>
  prefix.endsWith("/") && !isRedirectedKey(prefix) && !/\p{C}/u.test(prefix);

const isHidden = ({ reason, headers }: ApiResponse): boolean =>
  reason === "permission-denied" || headers.get("x-consul-results-filtered-by-acls") === "true";
