/**
 * Chooses an instance for each new connection, and connects to it.
 *
 * - The instance with the fewest connections for its weight comes first. Pending attempts count as
 *   connections, and ties are drawn by weight.
 * - After a refusal, the next attempt starts at once. After 300 ms of silence, it starts beside the
 *   pending one (RFC 8305 §5). The first attempt that succeeds ends the others.
 * - An instance that has refused or stayed silent is tried last for ten seconds, unless an attempt
 *   succeeds earlier.
 */
import type { Duplex } from "node:stream";
import { messageOf } from "../errors/index.ts";
import { hostPort, type Clock, type IpAddress, type Random } from "../platform/index.ts";

const NEXT_ATTEMPT_AFTER_MS = 300;
const AVOID_MS = 10_000;

export interface Target {
  readonly address: IpAddress;
  /** The target's share of the connections, relative to the other targets. At least 1. */
  readonly weight: number;
}

export interface BalancerOptions<T extends Target> {
  readonly clock: Clock;
  readonly random: Random;
  /** How long callers wait for `connect`. The second attempt starts within half of this time. */
  readonly timeoutMs: number;
  /** Makes one attempt, including any TLS handshake. */
  readonly dial: (target: T, signal: AbortSignal) => Promise<Duplex>;
  /** Reports an attempt that was refused, or that was given up after its silence. */
  readonly onFailure: (target: T, reason: string) => void;
}

/** An open connection. It counts as load on its instance until it is released. */
export interface Connection {
  readonly stream: Duplex;
  /** Can be called more than once. */
  readonly release: () => void;
}

/** The state of one address, which outlasts changes of the list. */
interface Backend<T> {
  target: T;
  /** Open connections and pending attempts. */
  connectionCount: number;
  avoidUntilMs: number;
}

interface Attempt<T> {
  readonly backend: Backend<T>;
  readonly canceler: AbortController;
  /** Whether the attempt has taken so long that the next one was due. */
  isSilent: boolean;
}

export class Balancer<T extends Target> {
  readonly #options: BalancerOptions<T>;
  /** The listed backends, and earlier ones that had connections at the last change, by address. */
  readonly #known = new Map<string, Backend<T>>();
  #listed: ReadonlySet<Backend<T>> = new Set();

  constructor(options: BalancerOptions<T>) {
    this.#options = options;
  }

  get isEmpty(): boolean {
    return this.#listed.size === 0;
  }

  /** Sets the targets of further attempts. Open connections stay. */
  replace(targets: readonly T[]): void {
    this.#listed = new Set(
      targets.map((target) => {
        const key = hostPort(target.address);
        const backend = this.#known.get(key) ?? { target, connectionCount: 0, avoidUntilMs: 0 };
        backend.target = target;
        this.#known.set(key, backend);
        return backend;
      }),
    );

    for (const [key, backend] of this.#known) {
      if (backend.connectionCount === 0 && !this.#listed.has(backend)) this.#known.delete(key);
    }
  }

  /**
   * Connects to one of the targets. Each target is tried at most once.
   *
   * @throws the error of the last attempt if all have failed, or the signal's reason
   */
  connect(signal: AbortSignal): Promise<Connection> {
    return new Promise((resolve, reject) => {
      signal.throwIfAborted();
      const pick = (tried: ReadonlySet<Backend<T>>) => this.#pick(tried);
      new Race(this.#options, { pick, signal, resolve, reject }).startNext();
    });
  }

  #pick(tried: ReadonlySet<Backend<T>>): Backend<T> | undefined {
    const { clock, random } = this.#options;
    const nowMs = clock.now();
    const order = (a: Backend<T>, b: Backend<T>): number =>
      Number(a.avoidUntilMs > nowMs) - Number(b.avoidUntilMs > nowMs) ||
      a.connectionCount * b.target.weight - b.connectionCount * a.target.weight;

    let best: Backend<T> | undefined;
    let tiedWeight = 0;
    for (const backend of this.#listed) {
      if (tried.has(backend)) continue;
      const difference = best === undefined ? -1 : order(backend, best);
      if (difference > 0) continue;

      // A weighted draw in one pass: each tied backend replaces the choice with the probability of
      // its share in the weights so far.
      const { weight } = backend.target;
      tiedWeight = difference < 0 ? weight : tiedWeight + weight;
      if (difference < 0 || random.float() * tiedWeight < weight) best = backend;
    }
    return best;
  }
}

interface RaceRequest<T> {
  readonly pick: (tried: ReadonlySet<Backend<T>>) => Backend<T> | undefined;
  readonly signal: AbortSignal;
  readonly resolve: (connection: Connection) => void;
  readonly reject: (error: unknown) => void;
}

/** The attempts for one connection. */
class Race<T extends Target> {
  readonly #options: BalancerOptions<T>;
  readonly #request: RaceRequest<T>;
  readonly #tried = new Set<Backend<T>>();
  readonly #pending = new Set<Attempt<T>>();
  #timer: Disposable | undefined;
  #lastError: unknown;

  constructor(options: BalancerOptions<T>, request: RaceRequest<T>) {
    this.#options = options;
    this.#request = request;
    request.signal.addEventListener("abort", this.#onAbort);
  }

  startNext(): void {
    const { clock, timeoutMs } = this.#options;
    const backend = this.#request.pick(this.#tried);
    if (backend === undefined && this.#pending.size === 0) {
      this.#fail(this.#lastError ?? new Error("there is no instance"));
      return;
    }
    const attempt = backend === undefined ? undefined : this.#start(backend);

    // The timer also runs when all targets have been tried, because the list can get a new one.
    this.#timer?.[Symbol.dispose]();
    this.#timer = clock.after(Math.min(NEXT_ATTEMPT_AFTER_MS, timeoutMs / 2), () => {
      if (attempt !== undefined) {
        attempt.isSilent = true;
        attempt.backend.avoidUntilMs = clock.now() + AVOID_MS;
      }
      this.startNext();
    });
  }

  #start(backend: Backend<T>): Attempt<T> {
    const attempt = { backend, canceler: new AbortController(), isSilent: false };
    this.#tried.add(backend);
    this.#pending.add(attempt);
    backend.connectionCount += 1;
    this.#options.dial(backend.target, attempt.canceler.signal).then(
      (stream) => this.#onConnected(attempt, stream),
      (error: unknown) => this.#onRefused(attempt, error),
    );
    return attempt;
  }

  #onConnected(attempt: Attempt<T>, stream: Duplex): void {
    if (!this.#pending.delete(attempt)) {
      stream.destroy();
      return;
    }
    this.#finish();

    const { backend } = attempt;
    backend.avoidUntilMs = 0;
    let isReleased = false;
    const release = (): void => {
      if (!isReleased) backend.connectionCount -= 1;
      isReleased = true;
    };
    this.#request.resolve({ stream, release });
  }

  #onRefused(attempt: Attempt<T>, error: unknown): void {
    if (!this.#pending.delete(attempt)) return;
    attempt.backend.connectionCount -= 1;
    this.#lastError = error;
    this.#blame(attempt, messageOf(error));
    this.startNext();
  }

  readonly #onAbort = (): void => this.#fail(this.#request.signal.reason);

  #fail(error: unknown): void {
    this.#finish();
    this.#request.reject(error);
  }

  /** Cancels the pending attempts. One that has only just started says nothing of its instance. */
  #finish(): void {
    this.#timer?.[Symbol.dispose]();
    this.#request.signal.removeEventListener("abort", this.#onAbort);
    for (const attempt of this.#pending) {
      attempt.backend.connectionCount -= 1;
      attempt.canceler.abort();
      if (attempt.isSilent) this.#blame(attempt, "no response");
    }
    this.#pending.clear();
  }

  #blame({ backend }: Attempt<T>, reason: string): void {
    backend.avoidUntilMs = this.#options.clock.now() + AVOID_MS;
    this.#options.onFailure(backend.target, reason);
  }
}
