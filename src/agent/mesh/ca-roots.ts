/**
 * The roots that services of the mesh trust. From their first use on, the agent watches them, so
 * that it can return them while no server responds.
 */
import type { BlockingOptions } from "../../http/index.ts";
import type { CaRoots } from "../../model/index.ts";
import { pause, type Clock } from "../../platform/index.ts";
import { DEFAULT_QUERY, LastReply, type Answer, type Delegate } from "../../rpc/index.ts";

/**
 * The delay before the first read of the roots is retried. It is short because client agents cannot
 * connect to a server before it knows the roots.
 */
const FIRST_RETRY_MS = 1000;

export interface CaRootsOptions {
  readonly clock: Clock;
  readonly delegate: Delegate;
}
export type RootsAnswer = Answer<CaRoots> & { readonly ageMs: number };

export class CaRootsCache implements Disposable {
  readonly #options: CaRootsOptions;
  readonly #stopped = new AbortController();
  readonly #listeners = new Set<(roots: CaRoots) => void>();
  #last: LastReply<Answer<CaRoots>> | undefined;

  constructor(options: CaRootsOptions) {
    this.#options = options;
  }

  /**
   * Returns the roots, with an index greater than `minIndex` or after `waitMs`.
   *
   * @throws {RollcallError} the error of the servers, as long as they have never returned roots
   */
  async wait({ minIndex, waitMs }: BlockingOptions, signal: AbortSignal): Promise<RootsAnswer> {
    await (await this.#load()).waitForChange(minIndex, waitMs, signal);
    return this.get();
  }

  /**
   * Returns the current roots, with their age.
   *
   * @throws {RollcallError} the error of the servers, as long as they have never returned roots
   */
  async get(): Promise<RootsAnswer> {
    const { reply, ageMs } = await this.#load();
    return { ...reply, ageMs };
  }

  /** Whether the servers have stopped responding to the query for the roots. */
  get isQueryFailing(): boolean {
    return this.#last?.isCurrent === false;
  }

  /** Calls the listener with the roots once the servers return them, and after each change. */
  follow(listener: (roots: CaRoots) => void): Disposable {
    void this.#first().then((roots) => {
      if (roots !== undefined) listener(roots);
    });
    return this.subscribe(listener);
  }

  async #first(): Promise<CaRoots | undefined> {
    const { signal } = this.#stopped;
    while (!signal.aborted) {
      try {
        return (await this.get()).value;
      } catch {
        await pause(this.#options.clock, FIRST_RETRY_MS, signal);
      }
    }
    return undefined;
  }

  /** Calls the listener after each change. */
  subscribe(listener: (roots: CaRoots) => void): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) };
  }

  [Symbol.dispose](): void {
    this.#stopped.abort();
    this.#listeners.clear();
    this.#last?.[Symbol.dispose]();
  }

  async #load(): Promise<LastReply<Answer<CaRoots>>> {
    if (this.#last !== undefined) return this.#last;
    const { signal } = this.#stopped;
    const first = await this.#options.delegate.call("ConnectCA.Roots", DEFAULT_QUERY, { signal });
    signal.throwIfAborted();
    // A concurrent call may have started the watch already.
    return (this.#last ??= this.#watch(first));
  }

  #watch(first: Answer<CaRoots>): LastReply<Answer<CaRoots>> {
    const { clock, delegate } = this.#options;
    const last = new LastReply(clock, first);
    last.follow((wait, signal) =>
      delegate.call("ConnectCA.Roots", { ...DEFAULT_QUERY, ...wait }, { signal }),
    );
    last.subscribe(() => {
      for (const listener of this.#listeners) listener(last.reply.value);
    });
    return last;
  }
}
