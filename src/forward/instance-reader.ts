/**
 * Reads the instances to which an upstream's connections go.
 *
 * These are the passing instances. While there is none, they are the instances that passed last,
 * because an agent that fails or restarts takes its healthy instances out of the lookups. That
 * excludes each instance that is in maintenance, has failed its own check, has lost its tag, or was
 * deregistered.
 */
import type { Query } from "../encoding/go/index.ts";
import { classifyError, refused, RollcallError } from "../errors/index.ts";
import { deadlineSignal, type Clock } from "../platform/index.ts";
import {
  decodeEntries,
  decodeQueryResult,
  hasAgent,
  hasTag,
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
/** Covers that wait, its jitter, and the 7 s for which an agent waits for a leader. */
const REQUEST_TIMEOUT_MS = (WAIT_S + 15) * 1000;
/** How long an instance stays usable after its agent has left the cluster. */
const LEFT_MAX_MS = 600_000;

export interface AgentResponse {
  readonly status: number;
  readonly body: string;
  /** The value of the `X-Consul-Index` header, or 0 without it. */
  readonly index: bigint;
  /** The headers, by their names in lower case. */
  readonly headers: ReadonlyMap<string, string>;
}
/** Sends a GET request to the agent. It throws only if there is no response. */
export type SendGet = (path: string, query: Query, signal: AbortSignal) => Promise<AgentResponse>;

export interface InstanceReaderOptions {
  readonly clock: Clock;
  readonly get: SendGet;
  readonly settings: UpstreamSettings;
  /** Whether the instances are the service's sidecars. Only passing sidecars are ever used. */
  readonly isMesh: boolean;
}

export interface InstanceList {
  /**
   * - `healthy`: the instances are passing.
   * - `last-healthy`: none is passing, and these passed last.
   * - `saved`: the agent has not answered yet, and these are from an earlier run.
   * - `unhealthy`: there are instances, but none can be tried.
   * - `unknown`: the name does not exist, or the token cannot see it.
   */
  readonly state: "healthy" | "last-healthy" | "saved" | "unhealthy" | "unknown";
  readonly instances: readonly Instance[];
}

/** An instance of the latest list. */
interface Remembered {
  readonly instance: Instance;
  /** Whether this process has seen the instance on a node with an agent. */
  readonly hasAgent: boolean;
  /** When the instance's node was found to have left the catalog. */
  readonly leftAtMs?: number;
}

interface Lookup {
  readonly service: string;
  /** The usable entries. */
  readonly healthy: readonly Entry[];
  /** The entries in any state. Undefined for a prepared query, which returns only healthy ones. */
  readonly all?: readonly Entry[];
  readonly exists: boolean;
  readonly index: bigint;
}

export class InstanceReader {
  readonly #options: InstanceReaderOptions;
  #latest: readonly Remembered[];

  /** @param saved the latest list of an earlier run */
  constructor(options: InstanceReaderOptions, saved: readonly Instance[]) {
    this.#options = options;
    this.#latest = saved.map((instance) => ({ instance, hasAgent: false }));
  }

  /**
   * Returns the current list, and the index for the next read. An index other than 0 makes the read
   * wait for a change.
   *
   * @throws {Error} if the list cannot be read; `request/forbidden` if the token is at fault
   */
  async read(
    { index, allowsStale }: { readonly index: bigint; readonly allowsStale: boolean },
    signal: AbortSignal,
  ): Promise<InstanceList & { readonly index: bigint }> {
    const { kind, datacenter } = this.#options.settings;
    const query: Query = [
      ...(datacenter === "" ? [] : [["dc", datacenter] as const]),
      ...(allowsStale ? [["stale", ""] as const] : []),
    ];
    const lookup = await (kind === "service"
      ? this.#lookUpService(query, index, signal)
      : this.#executeQuery(query, signal));

    const healthy = lookup.healthy.map((entry) => remember(entry, lookup.service));
    const isFinal = healthy.length > 0 || this.#options.isMesh;
    this.#latest = isFinal ? healthy : await this.#reviewLatest(lookup.all, signal);

    const instances = this.#latest.map(({ instance }) => instance);
    const withoutAny = lookup.exists ? "unhealthy" : "unknown";
    const withoutHealthy = instances.length > 0 ? "last-healthy" : withoutAny;
    const state = healthy.length > 0 ? "healthy" : withoutHealthy;
    return { state, instances, index: lookup.index };
  }

  async #lookUpService(scope: Query, index: bigint, signal: AbortSignal): Promise<Lookup> {
    const { settings, isMesh } = this.#options;
    const { name, tag } = settings;
    const blocking: Query = [
      ["index", String(index)],
      ["wait", `${WAIT_S}s`],
    ];
    // The agent could select by tag and status. But the result would not tell why an instance is
    // missing, and whether the ACLs have really hidden one.
    const path = `/v1/health/${isMesh ? "connect" : "service"}/${name}`;
    const response = await this.#get(path, index === 0n ? scope : [...scope, ...blocking], signal);
    const all = this.#requireVisible(response, decodeEntries(bodyOf(response)));

    const healthy = all.filter((entry) => hasTag(entry, tag) && isPassing(entry));
    return { service: name, healthy, all, exists: all.length > 0, index: response.index };
  }

  async #executeQuery(scope: Query, signal: AbortSignal): Promise<Lookup> {
    const { settings, isMesh } = this.#options;
    const query: Query = isMesh ? [["connect", "true"], ...scope] : scope;
    const response = await this.#get(`/v1/query/${settings.name}/execute`, query, signal);
    if (response.status === 404) {
      this.#latest = [];
      return { service: "", healthy: [], exists: false, index: 0n };
    }

    const { Service, Nodes } = decodeQueryResult(bodyOf(response));
    const healthy = this.#requireVisible(response, Nodes);
    return { service: Service, healthy, exists: true, index: 0n };
  }

  /** @throws {RollcallError} if the ACLs have emptied the result, and there is a list to keep */
  #requireVisible({ headers }: AgentResponse, entries: readonly Entry[] | null): readonly Entry[] {
    const isFiltered = headers.get("x-consul-results-filtered-by-acls") === "true";
    if (isFiltered && (entries ?? []).length === 0 && this.#latest.length > 0) {
      const text = "the token needs service:read on the service, and node:read on its nodes";
      throw new RollcallError("request/forbidden", text);
    }
    return entries ?? [];
  }

  /** Returns the instances of the latest list that can still be tried. */
  async #reviewLatest(
    known: readonly Entry[] | undefined,
    signal: AbortSignal,
  ): Promise<readonly Remembered[]> {
    const { settings, clock } = this.#options;
    const first = this.#latest[0]?.instance;
    if (first === undefined) return [];
    const { service } = first;
    const path = `/v1/health/service/${service}`;
    const all = known ?? decodeEntries(bodyOf(await this.#get(path, scopeOf(first), signal)));
    const entries = new Map((all ?? []).map((one) => [keyOf(toInstance(one, service)), one]));

    const kept: Remembered[] = [];
    for (const previous of this.#latest) {
      const entry = entries.get(keyOf(previous.instance));
      if (entry === undefined) {
        const leftAtMs = previous.leftAtMs ?? (await this.#detectLeave(previous, signal));
        const isRecent = leftAtMs !== undefined && clock.now() - leftAtMs < LEFT_MAX_MS;
        if (isRecent) kept.push({ ...previous, leftAtMs });
        continue;
      }

      // The tags by which a prepared query selects are unknown, so any change of tags counts.
      const current = remember(entry, service);
      const isSelected =
        settings.kind === "service"
          ? hasTag(entry, settings.tag)
          : current.instance.tags.join("\n") === previous.instance.tags.join("\n");
      if (isSelected && !isRuledOut(entry)) kept.push(current);
    }
    return kept;
  }

  /**
   * Returns the current time if a missing instance has disappeared together with its node. A client
   * agent leaves the cluster when it is stopped, which removes its node from the catalog. If the
   * node is still there, the instance itself was deregistered.
   */
  async #detectLeave(missing: Remembered, signal: AbortSignal): Promise<number | undefined> {
    if (!missing.hasAgent) return undefined;
    const { instance } = missing;
    const response = await this.#get(
      `/v1/catalog/node/${instance.node}`,
      scopeOf(instance),
      signal,
    );
    return bodyOf(response).trim() === "null" ? this.#options.clock.now() : undefined;
  }

  async #get(path: string, query: Query, signal: AbortSignal): Promise<AgentResponse> {
    using deadline = deadlineSignal(this.#options.clock, REQUEST_TIMEOUT_MS, { signal });
    return await this.#options.get(path, query, deadline.signal).catch((error: unknown) => {
      throw deadline.signal.aborted ? refused("the agent did not respond in time") : error;
    });
  }
}

const remember = (entry: Entry, service: string): Remembered => ({
  instance: toInstance(entry, service),
  hasAgent: hasAgent(entry),
});

const scopeOf = ({ peer, datacenter }: Instance): Query =>
  peer === "" ? [["dc", datacenter]] : [["peer", peer]];

/** @throws {RollcallError} unless the status is 200 */
function bodyOf({ status, body }: AgentResponse): string {
  if (status === 200) return body;
  const text = `Unexpected response code: ${status} (${body.trim()})`;
  // An agent also answers 403 if no server can resolve the token, which may well be valid.
  const { reason } = classifyError(body);
  const isDenied = reason === "token-unknown" || reason === "permission-denied";
  throw isDenied ? new RollcallError("request/forbidden", text) : refused(text);
}
