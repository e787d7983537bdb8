/** Reads the state of rollouts with Consul's HTTP API. No read counts as a use of its subject. */
import type { CheckServiceNode } from "@rollcall/client";
import type { Query } from "../../encoding/go/index.ts";
import { DirEntry, isRedirectedKey, jsonDecoder, list } from "../../model/index.ts";
import { RUN_META } from "../../status/index.ts";
import { unexpectedStatus, type ApiClient, type ApiResponse } from "../api/api-client.ts";

const decodeEntries = jsonDecoder(list(DirEntry), { unknown: "ignore" });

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
    // For `a/b/`, the pattern is `^a/($|b/($|))`.
    const folders = prefix.split("/").slice(0, -1);
    const pattern = folders.reduceRight((rest, name) => `${escapeName(name)}/($|${rest})`, "");
    const name = `"${RUN_META.prefix}"`;
    const filter = `${name} in ServiceMeta and ServiceMeta[${name}] matches \`^${pattern}\``;

    const { status, body } = await this.#get("catalog/services", [["filter", filter]]);
    if (status !== 200) throw unexpectedStatus(status, body);
    return Object.keys(JSON.parse(body) as object);
  }

  /** Returns a service's instances; undefined if the token may not read all of them. */
  async readInstances(service: string): Promise<readonly CheckServiceNode[] | undefined> {
    const response = await this.#get(`health/service/${service}`);
    if (isHidden(response)) return undefined;
    if (response.status !== 200) throw unexpectedStatus(response.status, response.body);
    return JSON.parse(response.body) as readonly CheckServiceNode[];
  }

  /** Returns the entries under a prefix; undefined if the token may not read all of them. */
  async readEntries(prefix: string): Promise<readonly DirEntry[] | undefined> {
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

/**
 * Whether `rollcall run` can have registered this prefix. Metadata can hold any text, and `../`
 * would redirect a read to another endpoint.
 */
export const isSettingsPrefix = (prefix: string): boolean =>
  prefix.endsWith("/") && !isRedirectedKey(prefix) && !/\p{C}/u.test(prefix);

const isHidden = ({ reason, headers }: ApiResponse): boolean =>
  reason === "permission-denied" || headers.get("x-consul-results-filtered-by-acls") === "true";

const escapeName = (name: string): string =>
  name.replaceAll(/\W/gu, (character) => `\\x{${character.codePointAt(0)?.toString(16)}}`);
