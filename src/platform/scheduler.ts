/**
 * Shares the event loop of a process among all work that can arrive in masses. Without it, a leader would miss its heartbeats.
 * Raft messages of known servers and gossip probes do not use it, so they never wait.
 *
 * Each iteration of the event loop has one time slice. Work starts at once while the slice lasts; afterward it waits as a job.
 * Priorities share the time by weight, and the clients of a priority share it equally. A job is charged with the time of its
 * promises too, because they run before the next job.
 *
 * The scheduler refuses no job: each belongs to a request or a connection, whose owner limits their memory.
 *
 * Sources: API Priority and Fairness of Kubernetes; deficit round robin (Shreedhar and Varghese, SIGCOMM 1995).
 */
import { LinkedQueue, type Linked } from "./linked-queue.ts";

/**
 * - `liveness`: work whose delay looks like a failure, such as applying the log, renewing sessions and running checks.
 * - `normal`: other requests, handshakes, and blocking queries that were woken.
 * - `bulk`: large encodings, snapshots, replication, and rebuilds of proxies.
 */
export type Priority = "liveness" | "normal" | "bulk";
export const PRIORITIES: readonly Priority[] = ["liveness", "normal", "bulk"];

export interface Job extends Linked<Job> {
  /** Default: `normal`. It must not change while the job waits. */
  readonly priority?: Priority;
  /** The jobs of one client run in order. Default: "". */
  readonly client?: string;
  /** Only the scheduler writes this. */
  addedAtMs?: number;
  run(): void;
}

interface EventLoop {
  /** As in `Clock`. */
  now(): number;
  /** Calls `run` in the next iteration, after its events. */
  afterEvents(run: () => void): void;
  /** Calls `run` in this iteration, after all pending promises and those that they trigger. */
  afterPromises(run: () => void): void;
}

/** The part of `Meter` that the scheduler uses. */
interface Sampler {
  sample(name: string, value: number, labels: ReadonlyArray<readonly [string, string]>): void;
}

export const SLICE_MS = 10;
/** Time of each client in one round. */
const CLIENT_ROUND_MS = 1;
/** Time of each priority in one round. */
const PRIORITY_ROUND_MS = { liveness: 16, normal: 8, bulk: 1 } as const;
/**
 * Starts before their promises have run. One received chunk can contain hundreds of requests, which do their work in promises.
 * With 4, a follower forwards 7 % fewer reads.
 */
const TOGETHER_MAX = 16;
/**
 * Node accepts only one connection in each iteration. So iterations without jobs follow a full slice while they have events, for up
 * to this share of its duration.
 */
const PAUSE_FRACTION = 0.25;
/** An iteration that takes less has handled no events. */
const IDLE_ITERATION_MS = 0.05;
const TOKEN_MAX_CHARS = 64;

/** Returns the client that a token stands for. Clients can send megabytes, and V8 hashes long texts only by their length. */
export const clientOfToken = (token: string): string => token.slice(0, TOKEN_MAX_CHARS);

/** A participant of a round robin. */
interface Share<T extends Share<T>> extends Linked<T> {
  readonly roundMs: number;
  usedMs: number;
}

/** Returns the first participant with time left. One that has used the time of several rounds skips them. */
function firstWithTime<T extends Share<T>>(round: LinkedQueue<T>): T | undefined {
  let share = round.first;
  for (; share !== undefined && share.usedMs >= share.roundMs; share = round.first) {
    share.usedMs -= share.roundMs;
    round.remove(share);
    round.push(share);
  }
  return share;
}

interface Client extends Share<Client> {
  readonly name: string;
  readonly jobs: LinkedQueue<Job>;
}

/** The waiting jobs of one priority. */
class Level implements Share<Level> {
  queue: LinkedQueue<Level> | undefined;
  readonly roundMs: number;
  usedMs = 0;
  jobCount = 0;
  /** Since the last sample; -1 if no job has run. */
  longestWaitMs = -1;
  readonly #round = new LinkedQueue<Client>();
  readonly #clients = new Map<string, Client>();

  constructor(priority: Priority) {
    this.roundMs = PRIORITY_ROUND_MS[priority];
  }

  add(job: Job): void {
    const name = job.client ?? "";
    let client = this.#clients.get(name);
    if (client === undefined) {
      client = { name, jobs: new LinkedQueue(), roundMs: CLIENT_ROUND_MS, usedMs: 0 };
      this.#clients.set(name, client);
      this.#round.push(client);
    }
    client.jobs.push(job);
    this.jobCount += 1;
  }

  /** Returns the client whose job runs next. A client without jobs stays until its turn, so that it pays for a long job. */
  nextClient(): Client | undefined {
    for (;;) {
      const client = firstWithTime(this.#round);
      if (client === undefined || client.jobs.first !== undefined) return client;
      this.#round.remove(client);
      this.#clients.delete(client.name);
    }
  }
}

export class Scheduler {
  readonly #loop: EventLoop;
  readonly #liveness = new Level("liveness");
  readonly #normal = new Level("normal");
  readonly #bulk = new Level("bulk");
  readonly #round = new LinkedQueue<Level>();
  readonly #meters = new Set<Sampler>();
  /** The last reading of the clock. */
  #nowMs = 0;
  #sliceStartedAtMs = -Infinity;
  /** When the event loop could last handle events, as far as the scheduler knows. */
  #busySinceMs = 0;
  #pauseEndsAtMs = 0;
  /** Whether a timer reports the next iteration. To save timers, short iterations share one slice. */
  #hasTimer = false;
  /** Whether `#runNext` is due after the pending promises. */
  #isRunning = false;
  #togetherCount = 0;
  /** Those of the job whose promises are running. */
  #chargedLevel: Level | undefined;
  #chargedClient: Client | undefined;
  #jobStartedAtMs = 0;

  constructor(loop: EventLoop) {
    this.#loop = loop;
  }

  /** Reports whether work may start now. Otherwise the caller adds a job. */
  mayStart(priority: Priority): boolean {
    let aheadCount = this.#liveness.jobCount;
    if (priority !== "liveness") aheadCount += this.#normal.jobCount;
    if (priority === "bulk") aheadCount += this.#bulk.jobCount;
    if (aheadCount > 0 || this.#togetherCount === TOGETHER_MAX || !this.#hasTime()) return false;
    this.#togetherCount += 1;
    if (this.#togetherCount === TOGETHER_MAX) this.#runAfterPromises();
    return true;
  }

  /** Runs a job after the pending promises, in this or a later iteration. A job that waits already keeps its position. */
  add(job: Job): void {
    if (job.queue !== undefined) return;
    const level = this.#levelOf(job.priority);
    level.add(job);
    this.#round.push(level);
    if (!this.#isRunning && this.#hasTime()) this.#runAfterPromises();
    job.addedAtMs = this.#nowMs;
  }

  /** Removes a job if it still waits. */
  delete(job: Job): void {
    if (job.queue?.remove(job) === true) this.#levelOf(job.priority).jobCount -= 1;
  }

  /**
   * Resolves in a job of its own. For work that continues together with much other work, such as the calls that waited for a leader.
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

  /** For each round of a long loop. Returns undefined if the loop may continue at once; otherwise as `wait`. */
  yield(priority: Priority, client: string, signal?: AbortSignal): Promise<void> | undefined {
    return this.mayStart(priority) ? undefined : this.wait(priority, client, signal);
  }

  /** Returns for how long the event loop has handled no new events. Can return 0 for less than a slice. */
  busyMs(): number {
    this.#hasTime();
    return this.#hasTimer ? this.#nowMs - this.#busySinceMs : 0;
  }

  countWaiting(priority: Priority): number {
    return this.#levelOf(priority).jobCount;
  }

  /** Samples `scheduler.wait` until disposed: the longest wait of each priority, once for each slice. */
  reportTo(meter: Sampler): Disposable {
    this.#meters.add(meter);
    return { [Symbol.dispose]: () => void this.#meters.delete(meter) };
  }

  #levelOf(priority: Priority = "normal"): Level {
    if (priority === "normal") return this.#normal;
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
    this.#hasTimer = true;
    this.#loop.afterEvents(this.#onIteration);
  }

  readonly #onIteration = (): void => {
    this.#nowMs = this.#loop.now();
    this.#hasTimer = false;
    this.#sampleWaits();
    if (this.#round.first === undefined) return;
    const hadEvents = this.#nowMs - this.#busySinceMs >= IDLE_ITERATION_MS;
    if (hadEvents && this.#nowMs < this.#pauseEndsAtMs) {
      this.#setTimer();
      return;
    }
    // The slice of waiting jobs starts here, because other work can take longer than a slice in every iteration.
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
    if (this.#round.first === undefined) return;
    const hasTime = this.#hasTime();
    const hasRunJob = this.#chargeJob();
    if (hasTime) this.#startJob();
    else if (hasRunJob) {
      this.#busySinceMs = this.#nowMs;
      this.#pauseEndsAtMs = this.#nowMs + PAUSE_FRACTION * (this.#nowMs - this.#sliceStartedAtMs);
    }
  };

  #startJob(): void {
    for (let level; (level = firstWithTime(this.#round)) !== undefined; this.#round.remove(level)) {
      const client = level.nextClient();
      const job = client?.jobs.first;
      if (job === undefined) continue;
      this.delete(job);
      level.longestWaitMs = Math.max(level.longestWaitMs, this.#nowMs - (job.addedAtMs ?? 0));
      this.#chargedLevel = level;
      this.#chargedClient = client;
      this.#jobStartedAtMs = this.#nowMs;
      this.#runAfterPromises();
      job.run();
      return;
    }
  }

  /** @returns false if no job has run since the last call */
  #chargeJob(): boolean {
    if (this.#chargedLevel === undefined || this.#chargedClient === undefined) return false;
    const durationMs = this.#nowMs - this.#jobStartedAtMs;
    this.#chargedLevel.usedMs += durationMs;
    this.#chargedClient.usedMs += durationMs;
    this.#chargedLevel = undefined;
    this.#chargedClient = undefined;
    return true;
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
