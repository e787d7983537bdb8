/**
 * Shares the event loop of a process among all work that can arrive in masses. Without it, a leader
 * would miss its heartbeats. Raft messages on the connections of known servers and gossip packets
 * do not use it, so they never wait.
 *
 * Each iteration of the event loop has one time slice. Work starts at once while the slice lasts;
 * afterward it waits as a job. Priorities share the time by weight. The kinds of jobs in a priority
 * share it equally, and so do the clients of a kind. A job is charged with the time of its promises
 * too, because they run before the next job. It is not charged for a garbage collection.
 *
 * The scheduler refuses no job: each belongs to a request or a connection, whose owner limits their
 * memory.
 *
 * Sources: API Priority and Fairness of Kubernetes; deficit round robin (Shreedhar and Varghese,
 * SIGCOMM 1995).
 */
import { LinkedQueue, type Linked } from "./linked-queue.ts";

/**
 * - `liveness`: work whose delay looks like a failure, such as applying the log, renewing sessions
 *   and running checks.
 * - `watch`: each step from a change to its watchers, and their next queries. Without a share of
 *   their own, load balancers would keep dead instances while an agent is overloaded. Any caller
 *   can claim it, so it weighs no more than `normal`.
 * - `normal`: other requests, and handshakes.
 * - `bulk`: large encodings, snapshots, replication, and rebuilds of proxies.
 */
export type Priority = "liveness" | "watch" | "normal" | "bulk";
export const PRIORITIES: readonly Priority[] = ["liveness", "watch", "normal", "bulk"];

export interface Job extends Linked<Job> {
  /** The priority of the job, by default `normal`. It must not change while the job waits. */
  readonly priority?: Priority;
  /**
   * The kind of work, from a finite set such as the routes. Kinds share the time, so a kind gets no
   * more because it has many clients. The default is "".
   */
  readonly kind?: string;
  /** The jobs of one kind and client run in order. Default: "". */
  readonly client?: string;
  /** When the job was queued. Only the scheduler writes this field. */
  addedAtMs?: number;
  run(): void;
}

interface EventLoop {
  /** Returns the monotonic time in milliseconds, as `Clock.now` does. */
  now(): number;
  /** Calls `run` in the next iteration, after its events. */
  afterEvents(run: () => void): void;
  /** Calls `run` in this iteration, after all pending promises and those that they trigger. */
  afterPromises(run: () => void): void;
  /**
   * Reports each pause for a garbage collection, as `Host.onCollection` does. The subscription
   * lasts as long as the event loop.
   */
  onCollection?(report: (pauseMs: number, startedAtMs: number) => void): void;
}

/** The part of `Meter` that the scheduler uses. */
interface Sampler {
  sample(name: string, value: number, labels: ReadonlyArray<readonly [string, string]>): void;
}

export const SLICE_MS = 10;
/**
 * The longest time for which new connections delay other work. An equal time without it follows.
 */
const ACCEPT_MS = 30;
/** Time of each kind or client in one round. */
const ROUND_MS = 1;
/**
 * The most that one job is charged. A job seems to take hours if its process is suspended, and
 * skipping the rounds of such a debt would itself block the event loop for seconds.
 */
const CHARGE_MAX_MS = 10_000;
/** The longest pause after a slice. A slice can also seem to take hours. */
const PAUSE_MAX_MS = 1000;
/**
 * The number of recent long jobs that are kept, to refund garbage collections. A collection is
 * reported up to three iterations after its job, and each slice has at most ten jobs that are
 * longer than a round.
 */
const LONG_JOBS_MAX = 64;
/**
 * Starts before their promises have run. One received chunk can contain hundreds of requests, which
 * do their work in promises. With 4, a follower forwards 7 % fewer reads.
 */
const TOGETHER_MAX = 16;
/** The duration below which an iteration of the event loop counts as having handled no events. */
const IDLE_ITERATION_MS = 0.05;
const TOKEN_MAX_CHARS = 64;

/**
 * Returns the client that a token stands for. Clients can send megabytes, and V8 hashes long texts
 * only by their length.
 */
export const clientOfToken = (token: string): string => token.slice(0, TOKEN_MAX_CHARS);

/**
 * A node in the tree of priorities, kinds and clients. Its children are served round robin. Only
 * clients have jobs.
 */
class Share implements Linked<Share> {
  queue: LinkedQueue<Share> | undefined;
  previous: Share | undefined;
  next: Share | undefined;
  readonly jobs = new LinkedQueue<Job>();
  /**
   * The children with jobs. A child without jobs stays until its turn, so that it pays for a long
   * job.
   */
  readonly round = new LinkedQueue<Share>();
  readonly #parent: Share | undefined;
  readonly #name: string;
  readonly #roundMs: number;
  #usedMs = 0;
  #children: Map<string, Share> | undefined;

  constructor(parent?: Share, name = "", roundMs = ROUND_MS) {
    this.#parent = parent;
    this.#name = name;
    this.#roundMs = roundMs;
  }

  /** Returns the child with this name, and lets it take part in the round. */
  activate(name = ""): Share {
    let child = (this.#children ??= new Map<string, Share>()).get(name);
    if (child === undefined) this.#children.set(name, (child = new Share(this, name)));
    this.round.push(child);
    return child;
  }

  /**
   * Returns the client whose job runs next. A child that has used the time of several rounds skips
   * them.
   */
  nextClient(): Share | undefined {
    if (this.jobs.first !== undefined) return this;
    for (let child; (child = this.round.first) !== undefined;) {
      const hasTime = child.#usedMs < child.#roundMs;
      const client = hasTime ? child.nextClient() : undefined;
      if (client !== undefined) return client;
      this.round.remove(child);
      if (!hasTime) {
        child.#usedMs -= child.#roundMs;
        this.round.push(child);
      } else if (child.#children === undefined) this.#children?.delete(child.#name);
    }
    return undefined;
  }

  /**
   * Charges time to this share and to those above it. A negative duration is a refund, which only
   * cancels rounds that are still to be skipped, so no share can save time for later.
   */
  charge(durationMs: number): void {
    if (this.#parent === undefined) return;
    this.#usedMs = Math.max(0, this.#usedMs + durationMs);
    this.#parent.charge(durationMs);
  }
}

/** The share of a priority. */
class Level extends Share {
  jobCount = 0;
  /** The longest wait of a job since the last sample, or -1 if no job has run. */
  longestWaitMs = -1;
}

/** A finished job that has taken longer than a round, perhaps because of a garbage collection. */
interface LongJob {
  readonly client: Share;
  readonly startedAtMs: number;
  readonly endedAtMs: number;
  refundedMs: number;
}

export class Scheduler {
  readonly #loop: EventLoop;
  readonly #root = new Share();
  readonly #liveness = new Level(this.#root, "liveness", 16 * ROUND_MS);
  readonly #watch = new Level(this.#root, "watch", 8 * ROUND_MS);
  readonly #normal = new Level(this.#root, "normal", 8 * ROUND_MS);
  readonly #bulk = new Level(this.#root, "bulk", ROUND_MS);
  readonly #meters = new Set<Sampler>();
  /** The last reading of the clock. */
  #nowMs = 0;
  #sliceStartedAtMs = -Infinity;
  /** When the event loop could last handle events, as far as the scheduler knows. */
  #busySinceMs = 0;
  /**
   * When the pause after the last slice of work ends. Undefined from the end of a full slice until
   * the next iteration of the event loop.
   */
  #pauseEndsAtMs: number | undefined = 0;
  /**
   * Whether a timer reports the next iteration. To save timers, short iterations share one slice.
   */
  #hasTimer = false;
  /** Whether `#runNext` is due after the pending promises. */
  #isRunning = false;
  #togetherCount = 0;
  /** When new connections stop delaying other work. */
  #acceptEndsAtMs = -Infinity;
  /** The number of iterations, including this one, in which only `liveness` work may start. */
  #acceptingIterations = 0;
  /** The client of the job whose promises are running. */
  #charged: Share | undefined;
  #jobStartedAtMs = 0;
  /**
   * The latest long jobs, oldest first. Undefined until the first job: most commands have none, and
   * need not observe collections.
   */
  #longJobs: LongJob[] | undefined;

  constructor(loop: EventLoop) {
    this.#loop = loop;
  }

  /** Reports whether work may start now. Otherwise the caller adds a job. */
  mayStart(priority: Priority): boolean {
    if (this.#acceptingIterations > 0 && priority !== "liveness") return false;

    let aheadCount = this.#liveness.jobCount;
    if (priority !== "liveness") aheadCount += this.#watch.jobCount + this.#normal.jobCount;
    if (priority === "bulk") aheadCount += this.#bulk.jobCount;
    if (aheadCount > 0 || this.#togetherCount === TOGETHER_MAX || !this.#hasTime()) return false;
    this.#togetherCount += 1;
    if (this.#togetherCount === TOGETHER_MAX) this.#runAfterPromises();
    return true;
  }

  /**
   * Runs a job after the pending promises, in this or a later iteration. A job that waits already
   * keeps its position.
   */
  add(job: Job): void {
    if (job.queue !== undefined) return;
    const level = this.#levelOf(job.priority);
    level.activate(job.kind).activate(job.client).jobs.push(job);
    level.jobCount += 1;
    this.#root.round.push(level);
    if (!this.#isRunning && this.#hasTime()) this.#runAfterPromises();
    job.addedAtMs = this.#nowMs;
  }

  /** Removes a job if it still waits. */
  delete(job: Job): void {
    if (job.queue?.remove(job) === true) this.#levelOf(job.priority).jobCount -= 1;
  }

  /**
   * Resolves in a job of its own. For work that continues together with much other work, such as
   * the calls that waited for a leader.
   *
   * @throws the signal's reason
   */
  wait(priority: Priority, client: string, signal?: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      const abort = (): void => {
        this.delete(job);
        reject(signal?.reason);
      };
      const run = (): void => {
        signal?.removeEventListener("abort", abort);
        resolve();
      };
      const job: Job = { priority, client, run };
      signal?.addEventListener("abort", abort);
      this.add(job);
    });
  }

  /**
   * Lets other work run during a long loop, which calls this in each round. Returns undefined if
   * the loop may continue at once, and otherwise a promise as `wait` does.
   */
  yield(priority: Priority, client: string, signal?: AbortSignal): Promise<void> | undefined {
    return this.mayStart(priority) ? undefined : this.wait(priority, client, signal);
  }

  /**
   * Returns for how long the event loop has handled no new events. Can return 0 for less than a
   * slice.
   */
  busyMs(): number {
    this.#hasTime();
    return this.#hasTimer ? this.#nowMs - this.#busySinceMs : 0;
  }

  /**
   * Records that a listener has accepted a connection. Node accepts only one in each iteration of
   * its event loop, so the last of 64 new connections would wait for 64 slices of work. Work other
   * than `liveness` therefore waits until an iteration accepts nothing, for at most half of the
   * time.
   */
  noteAccepted(): void {
    this.#nowMs = this.#loop.now();
    if (this.#nowMs >= this.#acceptEndsAtMs + ACCEPT_MS) {
      this.#acceptEndsAtMs = this.#nowMs + ACCEPT_MS;
    }
    if (this.#nowMs >= this.#acceptEndsAtMs) return;

    this.#acceptingIterations = 2;
    // An idle process starts a slice first, because a pending timer would keep the old one in
    // force.
    if (this.#hasTime() && !this.#hasTimer) this.#setTimer();
  }

  countWaiting(priority: Priority): number {
    return this.#levelOf(priority).jobCount;
  }

  /**
   * Samples `scheduler.wait` until disposed: the longest wait of each priority, once for each
   * slice.
   */
  reportTo(meter: Sampler): Disposable {
    this.#meters.add(meter);
    return { [Symbol.dispose]: () => void this.#meters.delete(meter) };
  }

  #levelOf(priority: Priority = "normal"): Level {
    if (priority === "normal") return this.#normal;
    if (priority === "watch") return this.#watch;
    return priority === "bulk" ? this.#bulk : this.#liveness;
  }

  #hasTime(): boolean {
    this.#nowMs = this.#loop.now();
    if (this.#nowMs - this.#sliceStartedAtMs < SLICE_MS) return true;
    if (this.#hasTimer) return false;
    this.#startSlice();
    return true;
  }

  #startSlice(): void {
    this.#sliceStartedAtMs = this.#nowMs;
    this.#pauseEndsAtMs = 0;
    this.#setTimer();
  }

  #setTimer(): void {
    this.#busySinceMs = this.#nowMs;
    if (!this.#hasTimer) this.#loop.afterEvents(this.#onIteration);
    this.#hasTimer = true;
  }

  readonly #onIteration = (): void => {
    this.#nowMs = this.#loop.now();
    this.#hasTimer = false;
    this.#sampleWaits();
    const hadEvents = this.#nowMs - this.#busySinceMs >= IDLE_ITERATION_MS;

    this.#acceptingIterations = Math.max(0, this.#acceptingIterations - 1);
    if (this.#acceptingIterations > 0) this.#setTimer();

    // A simulated clock can fire timers before promises run.
    if (this.#isRunning || this.#root.round.first === undefined) return;
    // Node accepts only one connection in each iteration. So after a full slice, iterations without
    // jobs follow while they have events, for as long as the slice took.
    const sliceMs = this.#nowMs - this.#sliceStartedAtMs;
    this.#pauseEndsAtMs ??= this.#nowMs + Math.min(sliceMs, PAUSE_MAX_MS);
    if (hadEvents && this.#nowMs < this.#pauseEndsAtMs) {
      this.#setTimer();
      return;
    }
    // The slice of waiting jobs starts here, because other work can take longer than a slice in
    // every iteration.
    this.#startSlice();
    this.#runAfterPromises();
  };

  #runAfterPromises(): void {
    if (this.#isRunning) return;
    this.#isRunning = true;
    this.#loop.afterPromises(this.#runNext);
  }

  readonly #runNext = (): void => {
    this.#isRunning = false;
    this.#togetherCount = 0;
    if (this.#root.round.first === undefined) return;
    const hasTime = this.#hasTime();
    const charged = this.#charged;
    this.#charged = undefined;
    if (charged !== undefined) this.#charge(charged);
    if (hasTime) this.#startJob();
    else if (charged !== undefined) {
      this.#busySinceMs = this.#nowMs;
      this.#pauseEndsAtMs = undefined;
    }
  };

  #charge(client: Share): void {
    const durationMs = this.#nowMs - this.#jobStartedAtMs;
    client.charge(Math.min(durationMs, CHARGE_MAX_MS));
    if (durationMs <= ROUND_MS) return;
    const job = {
      client,
      startedAtMs: this.#jobStartedAtMs,
      endedAtMs: this.#nowMs,
      refundedMs: 0,
    };
    if (this.#longJobs?.push(job) === LONG_JOBS_MAX + 1) this.#longJobs.shift();
  }

  /**
   * Gives back the time of a garbage collection to the clients whose jobs it interrupted. Such a
   * client would otherwise skip one round for each millisecond of the pause, and a round of a
   * thousand clients takes a second. A job with several collections has made their garbage itself:
   * it gets back only the longest pause, so that a caller cannot get unlimited time by allocating
   * memory.
   */
  readonly #refundCollection = (pauseMs: number, startedAtMs: number): void => {
    for (const job of this.#longJobs ?? []) {
      const overlapMs =
        Math.min(job.endedAtMs, startedAtMs + pauseMs) - Math.max(job.startedAtMs, startedAtMs);
      if (overlapMs <= job.refundedMs) continue;
      job.client.charge(job.refundedMs - overlapMs);
      job.refundedMs = overlapMs;
    }
  };

  #startJob(): void {
    if (this.#longJobs === undefined) this.#loop.onCollection?.(this.#refundCollection);
    this.#longJobs ??= [];
    this.#charged = (this.#acceptingIterations > 0 ? this.#liveness : this.#root).nextClient();
    const job = this.#charged?.jobs.first;
    if (job === undefined) return;
    this.delete(job);
    const level = this.#levelOf(job.priority);
    level.longestWaitMs = Math.max(level.longestWaitMs, this.#nowMs - (job.addedAtMs ?? 0));
    this.#jobStartedAtMs = this.#nowMs;
    this.#runAfterPromises();
    job.run();
  }

  #sampleWaits(): void {
    for (const priority of PRIORITIES) {
      const level = this.#levelOf(priority);
      if (level.longestWaitMs < 0) continue;
      for (const meter of this.#meters) {
        meter.sample("scheduler.wait", level.longestWaitMs, [["priority", priority]]);
      }
      level.longestWaitMs = -1;
    }
  }
}
