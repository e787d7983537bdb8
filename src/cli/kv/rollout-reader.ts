/** Reads the state of rollouts with Consul's HTTP API. No read counts as a use of its subject. */
import type { CheckServiceNode } from "@rollcall/client";
import { Api, type ApiResponse } from "../../api/index.ts";
import { isRedirectedKey, type DirEntry } from "../../model/index.ts";
import {
  readersFilter,
  settingsPrefixesOf,
  type Folder,
  type Prefixes,
} from "../../status/index.ts";
import type { ApiClient } from "../api/api-client.ts";

/** The subject of a rollout: the instances of one service that read the same prefixes. */
export type RolloutTarget = Readonly<{ service: string; prefixes: Prefixes }>;

/** Each method throws a `RollcallError` if its request fails. */
export class RolloutReader {
  readonly #api: Api;
  readonly #consistent: boolean;

  constructor(
    api: ApiClient,
    { signal, consistent }: Readonly<{ signal: AbortSignal; consistent: boolean }>,
  ) {
    this.#api = new Api((request) => api.send({ ...request, isVisit: true, signal }));
    this.#consistent = consistent;
  }

  /** Returns the visible services that read their settings from, above or below a prefix. */
  async findServices(prefix: string): Promise<readonly string[]> {
    return Object.keys((await this.#listServices(prefix)).value() ?? {}).toSorted();
  }

  /** Returns whether a service that `findServices` omits may read these keys too. */
  async hasHiddenReaders(prefix: string): Promise<boolean> {
    const query = { prefix, below: true, consistent: this.#consistent };
    const response = await this.#api.request("GET /v1/internal/hidden-readers", { query });
    const { Hidden = "unknown" } = response.valueIfFound() ?? {};
    // Consul marks a list as partial exactly if a hidden service matches its filter.
    return Hidden === "unknown" ? (await this.#listServices(prefix)).isPartial : Hidden === "yes";
  }

  #listServices(prefix: string) {
    const filter = readersFilter(prefix, { includesBelow: true });
    const query = { filter, consistent: this.#consistent };
    return this.#api.request("GET /v1/catalog/services", { query });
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
    const read = { path: service, query: { consistent: this.#consistent } };
    const response = await this.#api.request("GET /v1/health/service/:service", read);
    return isHidden(response) ? undefined : (response.json() ?? []);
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
    const consistent = this.#consistent;
    const read = (recurse: boolean) =>
      this.#api.request("GET /v1/kv/:key", { path: prefix, query: { recurse, consistent } });
    let response = await read(true);
    // An agent doesn't always report hidden keys, but it always refuses to read a single one.
    if (response.status === 404 && !isHidden(response)) response = await read(false);

    return isHidden(response) ? undefined : (response.valueIfFound() ?? []);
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

const isHidden = ({ reason, isPartial }: ApiResponse): boolean =>
  reason === "permission-denied" || isPartial;
