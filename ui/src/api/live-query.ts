/**
 * A live query: repeats a blocking query while the tab is active, and keeps the last result after
 * errors. It resumes with the last index, so that a tab that was hidden receives only changes.
 */
import type { Answer, CallOptions } from "@rollcall/client";
import { useEffect, useMemo, useState } from "preact/hooks";
import { batch, effect, signal, untracked, type ReadonlySignal } from "@preact/signals";
import { isTabActive, pause, random, wallMs } from "../browser.ts";
import { client, connection, consistency, isTemporary } from "./connection.ts";
import { token } from "./token.ts";

export type ReadOptions = CallOptions & { readonly index?: string; readonly wait?: string };
/** Runs the query once. An empty index in the answer means that the endpoint does not block. */
export type Read<T> = (
  options: ReadOptions,
) => Promise<Pick<Answer<T>, "value" | "index" | "text" | "isPartial">>;

/**
 * Returns the options without those of a blocking query, for the further requests of a query, which
 * must not wait for a change.
 */
export function withoutIndex(options: ReadOptions): CallOptions {
  const { index: _, wait: __, ...rest } = options;
  return rest;
}

/**
 * Returns a read that does not wait for a change, and so is repeated every few seconds. Browsers
 * allow six connections to an agent for all tabs, so a page has at most one blocking query besides
 * that of the frame.
 */
export const polled =
  <T>(read: Read<T>): Read<T> =>
  async (options) => ({ ...(await read(withoutIndex(options))), index: "" });

export interface Live<T> {
  readonly value: T | undefined;
  /** The last error; undefined after the next success. */
  readonly error: Error | undefined;
  /** Time of the last response. */
  readonly loadedMs: number;
  /** Whether the token may not read all of it. */
  readonly isPartial: boolean;
}

const WAIT = "55s";
/** Changes are shown at most four times a second. */
const PAUSE_MIN_MS = 250;
/**
 * The rate that sets the pause after a result. Large results are requested less often, so that a
 * busy catalog does not keep the browser and the agent busy.
 */
const BYTES_PER_MS = 500;
const POLL_MS = 5000;
const RETRY_MIN_MS = 1000;
const RETRY_MAX_MS = 30_000;
const NOTHING: Live<never> = {
  value: undefined,
  error: undefined,
  loadedMs: 0,
  isPartial: false,
};

const reloadCount = signal(0);
/** Repeats all live queries at once, so that polled ones show the user's own write. */
export const reloadQueries = (): void => void (reloadCount.value += 1);

export class LiveQuery<T> {
  readonly #state = signal<Live<T>>(NOTHING);
  readonly #read: Read<T>;
  readonly #pollMs: number;
  #index: string | undefined;

  /** @param pollMs the pause between reads that do not block */
  constructor(read: Read<T>, pollMs = POLL_MS) {
    this.#read = read;
    this.#pollMs = pollMs;
  }

  get state(): ReadonlySignal<Live<T>> {
    return this.#state;
  }

  /** Returns a function that stops the query. */
  start(): () => void {
    // Starts again when the token, the datacenter or the availability of a leader changes.
    return effect(() => {
      const usedClient = client.value;
      const mode = consistency.value;
      void reloadCount.value;
      if (!isTabActive.value || connection.value === "no-agent") return undefined;
      const stopped = new AbortController();
      untracked(() => void this.#run({ consistency: mode, signal: stopped.signal }, usedClient));
      return () => stopped.abort();
    });
  }

  #client: unknown;

  async #run(options: CallOptions & { signal: AbortSignal }, usedClient: unknown): Promise<void> {
    const { signal: stopped } = options;
    if (this.#client !== usedClient) {
      this.#client = usedClient;
      this.#index = undefined;
      // Data of another datacenter, or of a token that is no longer in use.
      this.#state.value = NOTHING;
    }
    const usedToken = token.peek();
    let failures = 0;
    while (!stopped.aborted) {
      const blocking = this.#index === undefined ? {} : { index: this.#index, wait: WAIT };
      try {
        const { value, index, text, isPartial } = await this.#read({ ...options, ...blocking });
        if (stopped.aborted) return;
        failures = 0;
        // A lower index means that the servers were restored from a snapshot.
        const isReset = Number(index) < Number(this.#index ?? 0);
        this.#index = index === "" || index === "0" || isReset ? undefined : index;
        batch(() => {
          this.#state.value = { value, error: undefined, loadedMs: wallMs(), isPartial };
        });
        const pauseMs =
          index === "" ? this.#pollMs : Math.max(PAUSE_MIN_MS, text.length / BYTES_PER_MS);
        await pause(this.#index === undefined ? Math.max(pauseMs, RETRY_MIN_MS) : pauseMs, stopped);
      } catch (error) {
        if (stopped.aborted) return;
        this.#state.value = { ...this.#state.value, error: error as Error };
        this.#index = undefined;
        if (!isTemporary(error, usedToken)) return;
        failures += 1;
        const longestMs = Math.min(RETRY_MAX_MS, RETRY_MIN_MS * 2 ** (failures - 1));
        await pause(longestMs * (0.5 + random() / 2), stopped);
      }
    }
  }
}

/**
 * Runs a live query while the component is shown. `key` names the query: another key starts another
 * one.
 */
export function useLive<T>(key: string, read: Read<T>): Live<T> {
  const query = useMemo(() => new LiveQuery(read), [key]);
  useEffect(() => query.start(), [query]);
  return query.state.value;
}

/** Runs a request once, and again when `key` changes. The last result stays meanwhile. */
export function useLoaded<T>(load: () => Promise<T>, key: string) {
  const [state, setState] = useState<{ value?: T; error?: Error }>({});
  useEffect(() => {
    let isCurrent = true;
    load().then(
      (value) => isCurrent && setState({ value }),
      (error: Error) => isCurrent && setState({ error }),
    );
    return () => void (isCurrent = false);
  }, [key]);
  return state;
}
