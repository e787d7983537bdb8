/**
 * Chooses an instance for each new connection, and connects to it.
 *
 * - The instance with the fewest connections for its weight comes first. Pending attempts count as
 *   connections, and ties are drawn by weight.
 * - After a refusal, the next attempt starts at once. After 300 ms of silence, it starts beside the
 *   pending one (RFC 8305 §5). The first attempt that succeeds ends the others.
 * - An instance that has refused or stayed silent is tried last for ten seconds, unless an attempt
 *   succeeds earlier. Silence doesn't count if the winner has taken even longer, as on a slow
 *   link.
 * - So is an instance that closes a new connection without a response, as a proxy does whose app is
 *   down. It never has an open connection, so it would otherwise get every new one.
 * - A draining instance comes after those too, because connections that it accepts may be reset. Of
 *   several, the latest to announce that comes last.
 * - These rules only order the instances of one rank. A backup gets a connection only after each
 *   preferred instance has refused that connection, or stayed silent for three seconds.
 */
import type { Duplex } from "node:stream";
import { messageOf } from "../errors/index.ts";
import {
  deadlineSignal,
  firstSuccess,
  hostPort,
  ioTimeout,
  STAGGER_MS,
  type Clock,
  type IpAddress,
  type Random,
} from "../platform/index.ts";

const AVOID_MS = 10_000;
/** How long a backup waits for a silent preferred instance. It covers a lost packet. */
const PREFERRED_TIMEOUT_MS = 3000;
/** An instance that closes a connection later than this may only have found it idle. */
const EARLY_CLOSE_MS = 1000;

export interface Target {
  readonly address: IpAddress;
  /** The target's share of the connections, relative to the other targets. At least 1. */
  readonly weight: number;
  /** Whether the target gets connections only if the others don't accept them. */
  readonly isBackup?: boolean;
}

export interface BalancerOptions<T extends Target> {
  readonly clock: Clock;
  readonly random: Random;
  /** How long callers wait for `connect`. The second attempt starts within half of this time. */
  readonly timeoutMs: number;
  /** Makes one attempt, including any TLS handshake. */
  readonly dial: (target: T, signal: AbortSignal) => Promise<Duplex>;
  /** Returns the time until which a target is draining, or 0 if it is not. */
  readonly drainEndOf?: (target: T) => number;
  /** Reports why a target is now tried last. */
  readonly onFailure: (target: T, reason: string) => void;
}

/** An open connection. It counts as load on its instance until it is released. */
export interface Connection {
  readonly stream: Duplex;
  /** Can be called more than once. */
  readonly release: () => void;
  /** Reports that the instance has closed the connection first, without sending anything. */
  readonly reportSilentClose: () => void;
}

/** The state of one address, which outlasts changes of the list. */
interface Backend<T> {
  target: T;
  /** Open connections and pending attempts. */
  connectionCount: number;
  /** The pending attempts that have taken so long that the next one was due. */
  silentCount: number;
  avoidUntilMs: number;
}

/** The state that the attempts for one connection share. */
interface Race<T> {
  /** When the attempt that has succeeded was started; Infinity until one has. */
  winnerStartedAtMs: number;
  readonly tried: Set<Backend<T>>;
  /** The pending attempts at preferred instances. */
  preferredCount: number;
}

export class Balancer<T extends Target> {
  readonly #options: BalancerOptions<T>;
  /** The listed backends, and earlier ones that had connections at the last change, by address. */
  readonly #known = new Map<string, Backend<T>>();
  #listed: ReadonlySet<Backend<T>> = new Set();
  #hasBackup = false;

  constructor(options: BalancerOptions<T>) {
    this.#options = options;
  }

  get isEmpty(): boolean {
    return this.#listed.size === 0;
  }

  /** Sets the targets of further attempts. Open connections stay. */
  replace(targets: readonly T[]): void {
    this.#hasBackup = targets.some(({ isBackup }) => isBackup);
    this.#listed = new Set(
      targets.map((target) => {
        const key = hostPort(target.address);
        const backend = this.#known.get(key) ?? {
          target,
          connectionCount: 0,
          silentCount: 0,
          avoidUntilMs: 0,
        };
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
  async connect(signal: AbortSignal): Promise<Connection> {
    const race: Race<T> = { winnerStartedAtMs: Infinity, tried: new Set(), preferredCount: 0 };
    // Unlike a generator, this can continue after its end, when the list has got a new target.
    const next = (): IteratorResult<Backend<T>> => {
      const backend = this.#pick(race);
      if (backend === undefined) return { done: true, value: undefined };
      race.tried.add(backend);
      return { value: backend };
    };

    try {
      return await firstSuccess(
        { [Symbol.iterator]: () => ({ next }) },
        (backend, canceled) => this.#attempt(backend, race, canceled),
        { clock: this.#options.clock, signal, staggerMs: () => this.#staggerMs, discard },
      );
    } catch (error) {
      if (!(error instanceof AggregateError)) throw error;
      throw error.errors.at(-1) ?? new Error("there is no instance");
    }
  }

  get #staggerMs(): number {
    return Math.min(STAGGER_MS, this.#options.timeoutMs / 2);
  }

  async #attempt(backend: Backend<T>, race: Race<T>, signal: AbortSignal): Promise<Connection> {
    const { clock, dial, onFailure } = this.#options;
    let [isSilent, isReleased] = [false, false];
    const startedAtMs = clock.now();
    const release = (): void => {
      if (!isReleased) backend.connectionCount -= 1;
      isReleased = true;
    };
    const avoid = (reason: string): void => {
      backend.avoidUntilMs = clock.now() + AVOID_MS;
      onFailure(backend.target, reason);
    };

    const isPreferred = backend.target.isBackup !== true;
    using deadline =
      isPreferred && this.#hasBackup
        ? deadlineSignal(clock, PREFERRED_TIMEOUT_MS, { signal, timeoutError: ioTimeout })
        : undefined;

    if (isPreferred) race.preferredCount += 1;
    backend.connectionCount += 1;
    using _timer = clock.after(this.#staggerMs, () => {
      isSilent = true;
      backend.silentCount += 1;
    });
    try {
      const stream = await dial(backend.target, deadline?.signal ?? signal);
      backend.avoidUntilMs = 0;
      race.winnerStartedAtMs = startedAtMs;
      const earlyUntilMs = clock.now() + EARLY_CLOSE_MS;
      const reportSilentClose = (): void => {
        if (clock.now() < earlyUntilMs) avoid("closed without a response");
      };
      return { stream, release, reportSilentClose };
    } catch (error) {
      release();
      // An attempt that was canceled just after its start says nothing of its instance. Nor does
      // one that has had less time than the winner.
      if (!signal.aborted || (isSilent && startedAtMs < race.winnerStartedAtMs)) {
        avoid(signal.aborted ? "no response" : messageOf(error));
      }
      throw error;
    } finally {
      if (isSilent) backend.silentCount -= 1;
      if (isPreferred) race.preferredCount -= 1;
    }
  }

  #pick({ tried, preferredCount }: Race<T>): Backend<T> | undefined {
    const { clock, random, drainEndOf = () => 0 } = this.#options;
    const nowMs = clock.now();
    const isAvoided = (one: Backend<T>): boolean => one.silentCount > 0 || one.avoidUntilMs > nowMs;
    const order = (a: Backend<T>, b: Backend<T>): number =>
      Number(a.target.isBackup === true) - Number(b.target.isBackup === true) ||
      drainEndOf(a.target) - drainEndOf(b.target) ||
      Number(isAvoided(a)) - Number(isAvoided(b)) ||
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
    return best?.target.isBackup === true && preferredCount > 0 ? undefined : best;
  }
}

function discard({ stream, release }: Connection): void {
  stream.destroy();
  release();
}
