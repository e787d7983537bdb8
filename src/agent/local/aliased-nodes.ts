/**
 * The nodes in the catalog that alias checks with `AliasNode` watch.
 *
 * Thousands of aliases can watch a node with thousands of checks, each of which changes often.
 * Aliases with the same token therefore share each query and the selection of the checks that
 * decide.
 */
import { decisiveChecks, type AliasedChecks } from "../../checks/index.ts";
import { getOrCreate, groupBy } from "../../collections/index.ts";
import type { HealthCheck } from "../../model/index.ts";
import { DEFAULT_QUERY, type Delegate } from "../../rpc/index.ts";

const WAIT_MS = 60_000;
const STALE_MAX_MS = 15_000;

interface Target {
  readonly node: string;
  /** The token that reads the node, or "" for the agent's default token. */
  readonly token: string;
  /** The ID of the watched service, or "" for an alias of the node itself. */
  readonly serviceId: string;
}
type AliasedNode = AliasedChecks & { readonly index: number };

interface NodeChecks {
  readonly index: number;
  readonly hasChecksOf: (serviceId: string) => boolean;
  /** Returns the checks that decide the status of a service's aliases. */
  readonly decisiveChecksOf: (serviceId: string) => readonly HealthCheck[];
}

export class AliasedNodes {
  readonly #delegate: Delegate;
  readonly #checks = new SharedReads<NodeChecks>();
  readonly #serviceIds = new SharedReads<ReadonlySet<string>>();

  constructor(delegate: Delegate) {
    this.#delegate = delegate;
  }

  /**
   * Reads the checks of an aliased node with a blocking query. Resolves when the checks of the node
   * have changed after `lastIndex`, and at the latest after a minute.
   *
   * Keeps no reply in memory while it waits for another one: each of thousands of aliases could
   * have its own, with megabytes.
   */
  async read(target: Target, lastIndex: number, signal: AbortSignal): Promise<AliasedNode> {
    const { serviceId } = target;
    const { index, checks } = await this.#readChecks(target, lastIndex, signal).then((node) => {
      const isKnown = serviceId === "" || node.hasChecksOf(serviceId);
      return { index: node.index, checks: isKnown ? node.decisiveChecksOf(serviceId) : undefined };
    });
    // The server has removed the checks that the token may not read.
    const result = { index, isReadable: () => true };
    if (checks !== undefined) return { ...result, checks, hasService: () => true };
    // Only a service without checks has to be looked up.
    const isRegistered = await this.#isRegistered(target, index, signal);
    const node = await this.#readChecks(target, 0, signal);
    return { ...result, checks: node.decisiveChecksOf(serviceId), hasService: () => isRegistered };
  }

  #readChecks(target: Target, MinQueryIndex: number, caller: AbortSignal): Promise<NodeChecks> {
    return this.#checks.read(keyOf(target, MinQueryIndex), caller, async (signal) => {
      const query = { ...queryOf(target), MinQueryIndex, MaxQueryTimeMs: WAIT_MS };
      const { value, meta } = await this.#delegate.call("Health.NodeChecks", query, { signal });
      return groupChecks(value.HealthChecks, meta.Index);
    });
  }

  async #isRegistered(target: Target, index: number, caller: AbortSignal): Promise<boolean> {
    const ids = await this.#serviceIds.read(keyOf(target, index), caller, async (signal) => {
      const answer = await this.#delegate.call("Catalog.NodeServices", queryOf(target), { signal });
      return new Set(Object.keys(answer.value.NodeServices?.Services ?? {}));
    });
    return ids.has(target.serviceId);
  }
}

const keyOf = ({ node, token }: Target, index: number): string =>
  JSON.stringify([node, token, index]);

const queryOf = ({ node, token }: Target) => ({
  ...DEFAULT_QUERY,
  Token: token,
  Consistency: "stale" as const,
  MaxStaleMs: STALE_MAX_MS,
  Node: node,
});

function groupChecks(all: readonly HealthCheck[], index: number): NodeChecks {
  const byService = groupBy(all, ({ ServiceID }) => ServiceID);
  const ofNode = decisiveChecks(byService.get("") ?? []);
  const decisive = new Map<string, readonly HealthCheck[]>();
  return {
    index,
    hasChecksOf: (id) => byService.has(id),
    decisiveChecksOf: (id) =>
      getOrCreate(decisive, id, () => {
        const own = id === "" ? [] : (byService.get(id) ?? []);
        return decisiveChecks([...ofNode, ...own]);
      }),
  };
}

interface SharedRead<T> {
  readonly result: Promise<T>;
  readonly stopping: AbortController;
  waitingCount: number;
}

/**
 * Shares the reads that are in progress. Callers with the same key share one read, which is aborted
 * when its last caller aborts.
 */
class SharedReads<T> {
  readonly #reads = new Map<string, SharedRead<T>>();

  async read(
    key: string,
    signal: AbortSignal,
    send: (signal: AbortSignal) => Promise<T>,
  ): Promise<T> {
    signal.throwIfAborted();
    const read = this.#reads.get(key) ?? this.#start(key, send);
    read.waitingCount += 1;
    const leave = (): void => {
      read.waitingCount -= 1;
      if (read.waitingCount > 0) return;
      this.#remove(key, read);
      read.stopping.abort(signal.reason);
    };
    signal.addEventListener("abort", leave);
    try {
      return await read.result;
    } finally {
      signal.removeEventListener("abort", leave);
    }
  }

  #start(key: string, send: (signal: AbortSignal) => Promise<T>): SharedRead<T> {
    const stopping = new AbortController();
    const read = { result: send(stopping.signal), stopping, waitingCount: 0 };
    this.#reads.set(key, read);
    const remove = (): void => this.#remove(key, read);
    read.result.then(remove, remove);
    return read;
  }

  #remove(key: string, read: SharedRead<T>): void {
    if (this.#reads.get(key) === read) this.#reads.delete(key);
  }
}
