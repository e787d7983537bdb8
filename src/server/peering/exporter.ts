/**
 * Selects the next resource to send on one stream: one that the peer has subscribed to, and that
 * has changed since it was sent. It reads the state only then, so a slow peer skips versions, and a
 * service is never sent after the end of its export.
 */
import type { CachedResult, ResultWaiter, Store } from "../state/index.ts";
import { planExports, type Content, type ExportPlan, type Resource } from "./exported-resources.ts";

export interface Update {
  readonly type: string;
  readonly id: string;
  readonly bytes: Uint8Array;
}

interface Tracked extends ResultWaiter {
  readonly resource: Resource;
  result?: CachedResult<Content>;
  sentVersion?: string;
}

export class Exporter implements Disposable {
  /** The names of the services that are exported to the peer. */
  names: readonly string[] = [];
  readonly #store: Store;
  readonly #readPlan: () => CachedResult<ExportPlan>;
  readonly #waiter: ResultWaiter;
  readonly #types = new Set<string>();
  #plan: CachedResult<ExportPlan> | undefined;
  /** The resources that the exporter watches for changes, by their cache keys. */
  #tracked = new Map<string, Tracked>();
  /** The resources that may have changed, in the order in which they will be evaluated. */
  readonly #changed = new Set<Tracked>();

  /**
   * Creates the exporter for one stream to a peer.
   *
   * @param wake called while a command commits, if `next` may have a result now
   */
  constructor(
    store: Store,
    names: Readonly<Record<"peer" | "datacenter", string>>,
    wake: () => void,
  ) {
    const { peer, datacenter } = names;
    this.#store = store;
    this.#readPlan = () =>
      store.read(`exports\0${peer}`, (view) => planExports(view, peer, datacenter));
    this.#waiter = { wake };
  }

  subscribe(type: string): void {
    if (this.#types.has(type)) return;
    this.#types.add(type);
    this.#plan?.removeWaiter(this.#waiter);
    this.#plan = undefined;
  }

  /**
   * Evaluates the next resource that may have changed, and returns its update.
   *
   * @returns "unchanged" if the peer has it; undefined if no other one has changed
   */
  next(): Update | "unchanged" | undefined {
    if (this.#plan === undefined || this.#plan.isStale) this.#followPlan();
    const [tracked] = this.#changed;
    if (tracked === undefined) return undefined;
    this.#changed.delete(tracked);
    const { type, id, cacheKey, evaluate } = tracked.resource;
    tracked.result = this.#store.read(cacheKey, evaluate);
    const { bytes, version } = tracked.result.value;
    tracked.result.addWaiter(tracked);
    if (bytes === undefined || version === tracked.sentVersion) return "unchanged";
    tracked.sentVersion = version;
    return { type, id, bytes };
  }

  [Symbol.dispose](): void {
    this.#plan?.removeWaiter(this.#waiter);
    for (const tracked of this.#tracked.values()) this.#untrack(tracked);
  }

  #followPlan(): void {
    this.#plan = this.#readPlan();
    const { names, resources } = this.#plan.value;
    this.#plan.addWaiter(this.#waiter);
    this.names = names;
    const former = this.#tracked;
    this.#tracked = new Map();
    for (const resource of resources) {
      if (!this.#types.has(resource.type)) continue;
      this.#tracked.set(resource.cacheKey, former.get(resource.cacheKey) ?? this.#track(resource));
      former.delete(resource.cacheKey);
    }
    for (const tracked of former.values()) this.#untrack(tracked);
  }

  #track(resource: Resource): Tracked {
    const tracked: Tracked = {
      resource,
      wake: () => {
        this.#changed.add(tracked);
        this.#waiter.wake();
      },
    };
    this.#changed.add(tracked);
    return tracked;
  }

  #untrack(tracked: Tracked): void {
    tracked.result?.removeWaiter(tracked);
    this.#changed.delete(tracked);
  }
}
