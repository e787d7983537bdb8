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
import {
  hasAgent,
  hasTag,
  isCritical,
  isPassing,
  isRuledOut,
  keyOf,
  toInstance,
  type Entry,
  type Instance,
} from "./instance.ts";
import type { UpstreamSettings } from "./upstream-settings.ts";

/** The longest wait of a blocking query. New permissions of a token do not end the wait. */
const WAIT_S = 30;
/** The wait while all instances are failing. Turning fail-open on or off does not end it either. */
const FAILING_WAIT_S = 5;
/** Covers the longer wait, its jitter, and the 7 s for which an agent waits for a leader. */
const REQUEST_TIMEOUT_MS = (WAIT_S + 15) * 1000;
/** How long an instance stays usable after its agent has left the cluster. */
const LEFT_MAX_MS = 600_000;
/** How long such an agent has after its return to register the instance again. */
const RETURNED_MAX_MS = 30_000;

/** The datacenter or the peer to ask, and whether any server may answer. */
type Scope = Pick<QueryOf<"GET /v1/health/service/:service">, "dc" | "peer" | "stale">;

export interface InstanceReaderOptions {
  readonly clock: Clock;
  readonly api: Api;
  readonly settings: UpstreamSettings;
  /** Whether the instances are the service's sidecars. Only passing sidecars are ever used. */
  readonly isMesh: boolean;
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

/** An instance of the latest list. */
interface Remembered {
  readonly instance: Instance;
  /** Whether this process has seen the instance on a node with an agent. */
  readonly hasAgent: boolean;
  /** When the instance stops being usable, if it has left the catalog together with its node. */
  readonly expiresAtMs?: number;
}

interface Lookup {
  readonly service: string;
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
  #latest: readonly Remembered[];
  /**
   * The instances in use because the service fails open, or undefined unless all are failing. They
   * stay out of `#latest`, so that they go when fail-open is turned off.
   */
  #failing: readonly Instance[] | undefined;

  /** @param saved the latest list of an earlier run */
  constructor(options: InstanceReaderOptions, saved: readonly Instance[]) {
    this.#options = options;
    this.#latest = saved.map((instance) => ({ instance, hasAgent: false }));
  }

  /**
   * Returns the current list, and the index for the next read. An index other than 0 makes the read
   * wait for a change.
   *
   * @throws {Error} if the list cannot be read
   */
  async read(
    { index, allowsStale }: { readonly index: number; readonly allowsStale: boolean },
    signal: AbortSignal,
  ): Promise<InstanceList & { readonly index: number }> {
    const { kind, datacenter } = this.#options.settings;
    const query = { dc: datacenter || undefined, stale: allowsStale };
    const lookup = await (kind === "service"
      ? this.#lookUpService(query, index, signal)
      : this.#executeQuery(query, signal));

    const { service, isWarning = false } = lookup;
    const healthy = lookup.healthy.map((entry) => remember(entry, service, isWarning));
    const isFinal = healthy.length > 0 || this.#options.isMesh;
    const hadInstances = this.#latest.length > 0;
    const keys = new Set(healthy.map(({ instance }) => keyOf(instance)));
    const candidates = this.#latest.filter(
      ({ instance }) => !isFinal || (isWarning && !instance.isBackup && !keys.has(keyOf(instance))),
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
    if (this.#failing !== undefined && this.#failing.length > 0) {
      return { state: "fail-open", instances: this.#failing, index: lookup.index };
    }

    const instances = this.#latest.map(({ instance }) => instance);
    const withoutAny = lookup.exists ? "unhealthy" : "unknown";
    const withHealthy = isWarning ? "warning" : "healthy";
    const withoutKept = healthy.length > 0 ? withHealthy : withoutAny;
    const state = kept.length > 0 ? "last-healthy" : withoutKept;
    return { state, instances, index: lookup.index };
  }

  async #lookUpService(scope: Scope, index: number, signal: AbortSignal): Promise<Lookup> {
    const { settings, isMesh } = this.#options;
    const { name, tag } = settings;
    const wait = `${this.#failing === undefined ? WAIT_S : FAILING_WAIT_S}s`;
    const query = index === 0 ? scope : { ...scope, index, wait };
    // The agent could select by tag and status. But the result would not tell why an instance is
    // missing, and whether the ACLs have really hidden one.
    const endpoint = `GET /v1/health/${isMesh ? "connect" : "service"}/:service` as const;
    const response = await this.#api.request(endpoint, { path: name, query, signal });
    const all = this.#requireVisible(response, response.value());

    const usable = all.filter((entry) => hasTag(entry, tag) && !isCritical(entry));
    const isWarning = !isMesh && !usable.some(isPassing);
    const healthy = isWarning ? usable : usable.filter(isPassing);
    const exists = all.length > 0;
    return { service: name, healthy, isWarning, all, exists, index: Number(response.index) };
  }

  /** Returns no instance unless the service fails open. A Consul agent ignores the parameter. */
  async #readFailingOpen(scope: Scope, signal: AbortSignal): Promise<readonly Instance[]> {
    const { name, tag } = this.#options.settings;
    const query = { ...scope, tag: tag || undefined, passing: true, "fail-open": true };
    try {
      const entries = await this.#api.call("GET /v1/health/service/:service", {
        path: name,
        query,
        signal,
      });
      return (entries ?? []).map((entry) => toInstance(entry, name));
    } catch {
      // An error would keep the earlier list in use, which can name an instance that has failed.
      return this.#failing ?? [];
    }
  }

  async #executeQuery(scope: Scope, signal: AbortSignal): Promise<Lookup> {
    const { settings, isMesh } = this.#options;
    const request = {
      path: settings.name,
      query: { ...scope, connect: isMesh && "true" },
      signal,
    } as const;
    const response = await this.#api.request("GET /v1/query/:query/execute", request);
    if (response.status === 404) {
      this.#latest = [];
      return { service: "", healthy: [], exists: false, index: 0 };
    }

    const { Service, Nodes } = response.value();
    const healthy = this.#requireVisible(response, Nodes);
    return { service: Service, healthy, exists: true, index: 0 };
  }

  /** @throws {RollcallError} if the ACLs have emptied the result, and there is a list to keep */
  #requireVisible({ isPartial }: ApiResponse, entries: readonly Entry[] | null): readonly Entry[] {
    const hasList = this.#latest.length > 0 || (this.#failing ?? []).length > 0;
    if (isPartial && (entries ?? []).length === 0 && hasList) {
      const text = "the token needs service:read on the service, and node:read on its nodes";
      throw new RollcallError("request/forbidden", text);
    }
    return entries ?? [];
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
    const { service } = first;
    const request = { path: service, query: scopeOf(first), signal };
    const all = known ?? (await this.#api.call("GET /v1/health/service/:service", request));
    const entries = new Map((all ?? []).map((one) => [keyOf(toInstance(one, service)), one]));

    const kept: Remembered[] = [];
    for (const previous of earlier) {
      const entry = entries.get(keyOf(previous.instance));
      if (entry === undefined) {
        const expiresAtMs = await this.#findExpiry(previous, signal);
        if (expiresAtMs > clock.now()) kept.push({ ...previous, expiresAtMs });
        continue;
      }

      // The conditions of a prepared query are unknown, so any change of tags counts. If no check
      // is critical, the query has left the instance out for another reason, such as its metadata.
      const current = remember(entry, service, previous.instance.isBackup === true);
      const isSelected =
        settings.kind === "service"
          ? hasTag(entry, settings.tag)
          : isCritical(entry) &&
            current.instance.tags.join("\n") === previous.instance.tags.join("\n");
      if (isSelected && !isRuledOut(entry)) kept.push(current);
    }
    return kept;
  }

  /**
   * Returns the time until which an instance that is missing from the catalog stays usable. A
   * client agent leaves the cluster when it is stopped, which removes its node from the catalog. If
   * the node is still there, the instance itself was deregistered.
   */
  async #findExpiry(missing: Remembered, signal: AbortSignal): Promise<number> {
    if (!missing.hasAgent) return -Infinity;
    const { instance, expiresAtMs } = missing;
    const request = { path: instance.node, query: scopeOf(instance), signal };
    const response = await this.#api.request("GET /v1/catalog/node/:node", request);
    const nowMs = this.#options.clock.now();
    const hasLeft = response.value() === null && !response.isPartial;
    if (hasLeft) return expiresAtMs ?? nowMs + LEFT_MAX_MS;
    // A node that returns is in the catalog before its services are.
    return Math.min(expiresAtMs ?? -Infinity, nowMs + RETURNED_MAX_MS);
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

const remember = (entry: Entry, service: string, isBackup: boolean): Remembered => ({
  instance: { ...toInstance(entry, service), isBackup },
  hasAgent: hasAgent(entry),
});

const scopeOf = ({ peer, datacenter }: Instance): Scope =>
  peer === "" ? { dc: datacenter } : { peer };
