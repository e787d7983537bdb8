/**
 * Linearizable reads on followers and nonvoters (thesis §6.4): the server asks the leader for a
 * read index, and waits until it has applied that index.
 *
 * One request is in flight at a time, and serves all reads that arrived before it was sent. Later
 * reads wait for the next request: the response may lack a write that was acknowledged before they
 * arrived.
 */
import { RaftError, type Raft, type RaftOptions, type ReadIndexRequest } from "./api.ts";
import type { Applier } from "./applier.ts";
import type { Index, Term } from "./core/entry.ts";
import { RULES } from "./core/rules.ts";

type Safety = ReadIndexRequest["safety"];

/** Reads that wait for one request. */
const BATCH_MAX = 16_384;
/**
 * The number of concurrent reads from which requests for a read index are batched further, because
 * each costs the leader as much as several forwarded reads. The next request then waits until as
 * many reads have arrived again, at most for `COLLECT_MS`. Otherwise the clients would split into
 * small groups that take turns.
 */
const BUSY_READS = 8;
const COLLECT_MS = 2;
/**
 * Time limit of a request, in heartbeat timeouts. A failed leader is detected earlier, so that the
 * reads go to its successor.
 */
const REQUEST_TIMEOUTS = 2;
/** Time limit for applying the read index, in heartbeat timeouts. */
const APPLY_TIMEOUTS = 0.1;

class Batch {
  size = 0;
  safety: Safety = "lease";
  settle: (isCurrent: boolean) => void = () => {};
  readonly result = new Promise<boolean>((resolve) => (this.settle = resolve));
}

export class FollowerReads {
  readonly #options: RaftOptions<unknown>;
  readonly #server: Pick<Raft<unknown>, "status" | "leader" | "condition">;
  readonly #applier: Pick<Applier<unknown>, "applied" | "waitForIndex">;
  /** The batch that new reads join. */
  #next: Batch | undefined;
  #isRequesting = false;
  /** The number of reads that waited when the last response arrived. */
  #concurrentReads = 0;
  #collectTimer: Disposable | undefined;
  /** Ends the request in flight when the leader changes. */
  #aborting: AbortController | undefined;
  /** A read index that was not applied in time. Until it is applied, reads fail at once. */
  #lateIndex: Index = 0;

  constructor(
    options: RaftOptions<unknown>,
    server: Pick<Raft<unknown>, "status" | "leader" | "condition">,
    applier: Pick<Applier<unknown>, "applied" | "waitForIndex">,
  ) {
    this.#options = options;
    this.#server = server;
    this.#applier = applier;
  }

  /**
   * Waits until this server has applied the leader's read index. Resolves to false if the read must
   * go to the leader instead.
   */
  wait(safety: Safety): Promise<boolean> {
    if (this.#applier.applied.index < this.#lateIndex) return Promise.resolve(false);
    const batch = (this.#next ??= new Batch());
    if (batch.size === BATCH_MAX) return Promise.resolve(false);
    batch.size += 1;
    if (safety === "round") batch.safety = safety;
    this.#scheduleRequest();
    return batch.result;
  }

  /**
   * Aborts the request for a read index that is in flight. Called when the leader changes, and when
   * this server stops.
   */
  reset(): void {
    this.#aborting?.abort(new RaftError("notLeader"));
    this.#aborting = undefined;
    this.#lateIndex = 0;
  }

  #scheduleRequest(): void {
    const { clock } = this.#options;
    const batch = this.#next;
    if (this.#isRequesting || batch === undefined) return;
    if (this.#concurrentReads >= BUSY_READS && batch.size < this.#concurrentReads) {
      this.#collectTimer ??= clock.after(COLLECT_MS, () => {
        this.#concurrentReads = 0;
        this.#scheduleRequest();
      });
      return;
    }
    this.#collectTimer?.[Symbol.dispose]();
    this.#collectTimer = undefined;
    this.#isRequesting = true;
    // The other reads of this iteration of the event loop join the batch.
    clock.after(0, () => void this.#request(batch));
  }

  async #request(batch: Batch): Promise<void> {
    const { id: follower, heartbeatTimeoutMs, requestReadIndex, rules = RULES } = this.#options;
    const { role, term } = this.#server.status;
    const leader = role === "follower" ? this.#server.leader() : undefined;
    if (!rules.joinsSentRequest()) this.#next = undefined;
    try {
      if (leader === undefined || requestReadIndex === undefined) return batch.settle(false);
      const { signal } = (this.#aborting ??= new AbortController());
      const limits = { signal, timeoutMs: REQUEST_TIMEOUTS * heartbeatTimeoutMs };
      const index = await requestReadIndex(
        leader,
        { follower, term, safety: batch.safety },
        limits,
      );
      this.#settleWhenApplied(batch, index, term);
    } catch {
      // The error is ignored, because each read then goes to the leader, which reports its own
      // error.
      batch.settle(false);
    } finally {
      if (this.#next === batch) this.#next = undefined;
      this.#concurrentReads = batch.size + (this.#next?.size ?? 0);
      this.#isRequesting = false;
      this.#scheduleRequest();
    }
  }

  #settleWhenApplied(batch: Batch, index: Index, term: Term): void {
    const { clock, heartbeatTimeoutMs, rules = RULES } = this.#options;
    const isApplied = (): boolean =>
      rules.hasApplied(this.#applier.applied, { index, term }) &&
      this.#server.condition.kind !== "damaged";
    if (isApplied()) return batch.settle(true);
    const timer = clock.after(APPLY_TIMEOUTS * heartbeatTimeoutMs, () => {
      if (this.#server.status.term === term) this.#lateIndex = index;
      batch.settle(false);
    });
    const settle = (): void => {
      timer[Symbol.dispose]();
      batch.settle(isApplied());
    };
    this.#applier.waitForIndex(index).then(settle, settle);
  }
}
