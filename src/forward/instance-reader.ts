/**
 * Reads the instances to which an upstream's connections go.
 *
 * These are the passing instances. While there is none, they are those that were healthy last,
 * because an agent that fails or restarts takes its healthy instances out of the lookups. That
 * excludes each instance that is in maintenance, has failed its own check, is no longer selected by
 * the tag or the prepared query, or was deregistered.
 *
 * The instances with a warning are their backups: a database's replica must not get the writes
 * while the primary's agent restarts. If all instances are critical and the service fails open, the
 * failing ones are used, as in DNS.
 */
import { Api, type ApiRequest, type ApiResponse, type QueryOf } from "../api/index.ts";
import { refused, RollcallError } from "../errors/index.ts";
import { deadlineSignal, type Clock } from "../platform/index.ts";
import { EntryDecoder } from "./entry-decoder.ts";
import { mapInPortions } from "./in-portions.ts";
import { hasTag, keyOf, scopeOf, type Entry, type Instance } from "./instance.ts";
import { LOST_MAX_MS, MissingInstances, type Remembered } from "./missing-instances.ts";
import type { UpstreamSettings } from "./upstream-settings.ts";

/** The longest wait of a blocking query. New permissions of a token do not end the wait. */
const WAIT_S = 30;
/**
 * The wait while instances are failing or missing. Neither turning fail-open on or off nor the
 * expiry of a missing instance ends it.
 */
const SHORT_WAIT_S = LOST_MAX_MS / 1000;
/** Covers the longer wait, its jitter, and the 7 s for which an agent waits for a leader. */
const REQUEST_TIMEOUT_MS = (WAIT_S + 15) * 1000;
const DEMOTION_TIMEOUT_MS = 1000;

/** The datacenter or the peer to ask, and whether any server may answer. */
type Scope = Pick<QueryOf<"GET /v1/health/service/:service">, "dc" | "peer" | "stale">;

export interface InstanceReaderOptions {
  readonly clock: Clock;
  readonly api: Api;
  readonly settings: UpstreamSettings;
  /** Whether the instances are the service's sidecars. Only passing sidecars are ever used. */
  readonly isMesh: boolean;
  /** Returns the instances with open or pending connections. */
  readonly connected: () => Iterable<Instance>;
}

export interface InstanceList {
  /**
   * - `healthy`: the instances are passing.
   * - `warning`: none is passing, and these have a warning.
   * - `fail-open`: all are critical, and the service is set to fail open.
   * - `last-healthy`: none is passing, and these were healthy last, or are their backups.
   * - `saved`: the agent has not answered yet, and these are from an earlier run.
   * - `unhealthy`: there are instances, but none can be tried.
   * - `unknown`: the name does not exist, or the token cannot see it.
   */
  readonly state:
    | "healthy"
    | "warning"
    | "fail-open"
    | "last-healthy"
    | "saved"
    | "unhealthy"
    | "unknown";
  readonly instances: readonly Instance[];
}

export interface Reading extends InstanceList {
  /** The index for the next read. */
  readonly index: number;
  /**
   * Returns those of the connected instances that are still registered, but have lost the selected
   * tag. Call it once the list is in use: until then, they can get new connections.
   */
  readonly findDemoted: () => Promise<ReadonlySet<Instance>>;
}

interface Lookup {
  /** The usable entries. */
  readonly healthy: readonly Entry[];
  /** Whether the usable entries have a warning, because none is passing. */
  readonly isWarning?: boolean;
  /** The entries in any state. Undefined for a prepared query, which returns only healthy ones. */
  readonly all?: readonly Entry[];
  readonly exists: boolean;
  readonly index: number;
}

export class InstanceReader {
  readonly #options: InstanceReaderOptions;
  readonly #api = new Api((request) => this.#send(request));
  readonly #decoder: EntryDecoder;
  readonly #missing: MissingInstances;
  #latest: readonly Remembered[];
  /**
   * The instances in use because the service fails open, or undefined unless all are failing. They
   * stay out of `#latest`, so that they go when fail-open is turned off.
   */
  #failing: readonly Instance[] | undefined;
  #hadOutage = false;

  /** @param saved the latest list of an earlier run */
  constructor(options: InstanceReaderOptions, saved: readonly Instance[]) {
    this.#options = options;
    this.#decoder = new EntryDecoder(options.clock);
    this.#missing = new MissingInstances(options.clock, this.#api);
    this.#latest = saved.map((instance) => ({
      instance,
      key: keyOf(instance),
      agent: "none",
      hasWrapper: false,
    }));
  }

  /** Notes that the last list has been in use without the cluster. */
  noteOutage({ hasAgentAnswered }: { readonly hasAgentAnswered: boolean }): void {
    this.#hadOutage = true;
    if (!hasAgentAnswered) this.#missing.noteLostAgent();
  }

  /**
   * Returns the current list. An index other than 0 makes the read wait for a change.
   *
   * @throws {Error} if the list cannot be read
   */
  async read(
    { index, allowsStale }: { readonly index: number; readonly allowsStale: boolean },
    signal: AbortSignal,
  ): Promise<Reading> {
    const { kind, datacenter } = this.#options.settings;
    const query = { dc: datacenter || undefined, stale: allowsStale };
    const lookup = await (kind === "service"
      ? this.#lookUpService(query, index, signal)
      : this.#executeQuery(query, signal));
    // A lower index means that the servers have restored a backup.
    if (this.#hadOutage || lookup.index < index) this.#missing.noteIncompleteCatalog();
    this.#hadOutage = false;

    const { isWarning = false } = lookup;
    const healthy = isWarning ? lookup.healthy.map(asBackup) : lookup.healthy;
    const isFinal = healthy.length > 0 || this.#options.isMesh;
    const hadInstances = this.#latest.length > 0;
    const keys = new Set(isWarning ? healthy.map(({ key }) => key) : []);
    const candidates = this.#latest.filter(
      ({ instance, key }) => !isFinal || (isWarning && !instance.isBackup && !keys.has(key)),
    );
    const kept = await this.#review(candidates, lookup.all, signal);
    this.#latest = [...kept, ...healthy];
    // An instance that has recovered between a prepared query and the review looks like one that
    // the query no longer selects. So the query runs once more before the list becomes empty.
    if (kind !== "service" && !isFinal && hadInstances && this.#latest.length === 0) {
      return await this.read({ index, allowsStale }, signal);
    }

    const isFailing = !isFinal && (lookup.all ?? []).length > 0;
    this.#failing = isFailing ? await this.#readFailingOpen(query, signal) : undefined;
    const common = { index: lookup.index, findDemoted: () => this.#findDemoted(lookup, signal) };
    if (this.#failing !== undefined && this.#failing.length > 0) {
      return { state: "fail-open", instances: this.#failing, ...common };
    }

    const instances = this.#latest.map(({ instance }) => instance);
    const withoutAny = lookup.exists ? "unhealthy" : "unknown";
    const withHealthy = isWarning ? "warning" : "healthy";
    const withoutKept = healthy.length > 0 ? withHealthy : withoutAny;
    return { state: kept.length > 0 ? "last-healthy" : withoutKept, instances, ...common };
  }

  async #lookUpService(scope: Scope, index: number, signal: AbortSignal): Promise<Lookup> {
    const { settings, isMesh } = this.#options;
    const { name, tag } = settings;
    const isSettled =
      this.#failing === undefined && this.#latest.every((one) => one.expiresAtMs === undefined);
    const wait = `${isSettled ? WAIT_S : SHORT_WAIT_S}s`;
    const query = index === 0 ? scope : { ...scope, index, wait };
    // The agent could select by tag and status. But the result would not tell why an instance is
    // missing, and whether the ACLs have really hidden one.
    const endpoint = `GET /v1/health/${isMesh ? "connect" : "service"}/:service` as const;
    const decoding = this.#decoder.start();
    const request = { path: name, query, signal, filterBody: decoding.filterBody };
    const response = await this.#api.request(endpoint, request);
    const all = await decoding.finish(name, response.value());
    this.#requireVisible(response, all);

    const usable = all.filter((one) => one.status !== "critical" && hasTag(one.instance, tag));
    const passing = usable.filter(({ status }) => status === "passing");
    const isWarning = !isMesh && passing.length === 0;
    const healthy = isWarning ? usable : passing;
    return { healthy, isWarning, all, exists: all.length > 0, index: Number(response.index) };
  }

  /** Returns no instance unless the service fails open. A Consul agent ignores the parameter. */
  async #readFailingOpen(scope: Scope, signal: AbortSignal): Promise<readonly Instance[]> {
    const { name, tag } = this.#options.settings;
    const query = { ...scope, tag: tag || undefined, passing: true, "fail-open": true };
    // An error would keep the earlier list in use, which can name an instance that has failed.
    const entries = await this.#readEntries(name, query, signal).catch(() => undefined);
    // If an instance has just recovered, the next lookup returns it at once.
    if (!entries?.every(({ status }) => status === "critical")) return this.#failing ?? [];
    return entries.map(({ instance }) => instance);
  }

  async #executeQuery(scope: Scope, signal: AbortSignal): Promise<Lookup> {
    const { settings, isMesh } = this.#options;
    const decoding = this.#decoder.start();
    const request = {
      filterBody: decoding.filterBody,
      path: settings.name,
      query: { ...scope, connect: isMesh && "true" },
      signal,
    } as const;
    const response = await this.#api.request("GET /v1/query/:query/execute", request);
    if (response.status === 404) {
      this.#latest = [];
      return { healthy: [], exists: false, index: 0 };
    }

    const { Service, Nodes } = response.value();
    const healthy = await decoding.finish(Service, Nodes);
    this.#requireVisible(response, healthy);
    return { healthy, exists: true, index: 0 };
  }

  /** @throws {RollcallError} if the ACLs have emptied the result, and there is a list to keep */
  #requireVisible({ isPartial }: ApiResponse, entries: readonly Entry[]): void {
    const hasList = this.#latest.length > 0 || (this.#failing ?? []).length > 0;
    if (isPartial && entries.length === 0 && hasList) {
      const text = "the token needs service:read on the service, and node:read on its nodes";
      throw new RollcallError("request/forbidden", text);
    }
  }

  /** Returns those of the earlier instances that can still be tried. */
  async #review(
    earlier: readonly Remembered[],
    known: readonly Entry[] | undefined,
    signal: AbortSignal,
  ): Promise<readonly Remembered[]> {
    const { settings, clock } = this.#options;
    const first = earlier[0]?.instance;
    if (first === undefined) return [];
    const entries = await this.#entriesBeside(first, known, signal);

    const kept: Remembered[] = [];
    const missing: Remembered[] = [];
    await mapInPortions(clock, earlier, (previous) => {
      const entry = entries.get(previous.key);
      if (entry === undefined) return missing.push(previous);

      // The conditions of a prepared query are unknown, so any change of tags counts. If no check
      // is critical, the query has left the instance out for another reason, such as its metadata.
      const { instance } = entry;
      const isSelected =
        settings.kind === "service"
          ? hasTag(instance, settings.tag)
          : entry.status === "critical" &&
            instance.tags.join("\n") === previous.instance.tags.join("\n");
      if (!isSelected || entry.isRuledOut) return undefined;
      return kept.push(previous.instance.isBackup === true ? asBackup(entry) : entry);
    });
    return [...kept, ...(await this.#missing.review(missing, signal))];
  }

  /**
   * Finds the connected instances that have lost the selected tag. For a prepared query, these are
   * the instances that have lost any tag, and that it leaves out although they are passing.
   */
  async #findDemoted(lookup: Lookup, signal: AbortSignal): Promise<ReadonlySet<Instance>> {
    const { settings, clock, isMesh, connected } = this.#options;
    const { kind, tag } = settings;
    const demoted = new Set<Instance>();
    if (isMesh || (kind === "service" && tag === "")) return demoted;

    const selected = new Set(lookup.healthy.map(({ key }) => key));
    // A prepared query that has failed over can have connections to several datacenters.
    const catalogs = new Map<string, Instance[]>();
    await mapInPortions(clock, [...connected()], (instance) => {
      if (instance.tags.length === 0 || selected.has(keyOf(instance))) return;
      const name = JSON.stringify([instance.service, scopeOf(instance)]);
      if (catalogs.get(name)?.push(instance) === undefined) catalogs.set(name, [instance]);
    });

    for (const instances of catalogs.values()) {
      // A datacenter that is down must not delay the next list of the one that has replaced it.
      using deadline = deadlineSignal(clock, DEMOTION_TIMEOUT_MS, { signal });
      const reading = this.#entriesBeside(instances[0]!, lookup.all, deadline.signal);
      const entries = await reading.catch(() => undefined);
      await mapInPortions(clock, instances, (instance) => {
        const entry = entries?.get(keyOf(instance));
        if (entry === undefined || (kind !== "service" && entry.status !== "passing")) return;
        const tags = kind === "service" ? [tag] : instance.tags;
        if (tags.some((one) => !hasTag(entry.instance, one))) demoted.add(instance);
      });
    }
    return demoted;
  }

  /** Returns the entries of an instance's service by key. Reads them unless they are known. */
  async #entriesBeside(
    instance: Instance,
    known: readonly Entry[] | undefined,
    signal: AbortSignal,
  ): Promise<ReadonlyMap<string, Entry>> {
    const all = known ?? (await this.#readEntries(instance.service, scopeOf(instance), signal));
    return new Map(all.map((entry) => [entry.key, entry]));
  }

  async #readEntries(path: string, query: Scope, signal: AbortSignal): Promise<readonly Entry[]> {
    const decoding = new EntryDecoder(this.#options.clock).start();
    const request = { path, query, signal, filterBody: decoding.filterBody };
    return decoding.finish(path, await this.#api.call("GET /v1/health/service/:service", request));
  }

  async #send({ signal, ...request }: ApiRequest): Promise<ApiResponse> {
    using deadline = deadlineSignal(this.#options.clock, REQUEST_TIMEOUT_MS, { signal });
    return await this.#options.api
      .send({ ...request, signal: deadline.signal })
      .catch((error: unknown) => {
        throw deadline.signal.aborted ? refused("the agent did not respond in time") : error;
      });
  }
}

const asBackup = (entry: Entry): Entry => ({
  ...entry,
  instance: { ...entry.instance, isBackup: true },
});
