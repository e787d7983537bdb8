/**
 * Decides whether a table is complete. A run is the time from the start of a server to its stop.
 * Each server tells the others of its run when it starts, and passes on the runs that it knows. So
 * the cluster notices a run whose rows were lost, even if that server is gone.
 *
 * The rows of a run are complete if the run still answers, or if it has stopped in order and its
 * rows are in the table. Any other run is a gap. Each period ends now, so only the end of a gap
 * matters.
 *
 * A server that has stopped can start again and be lost before it has told anyone. So the time
 * after a saved run is a gap too, unless the server has left the cluster, or has announced a later
 * run that continues its file.
 */

/** The interval at which servers save their tables, and note which servers still exist. */
export const SAVE_INTERVAL_MS = 600_000;
/**
 * The largest number of runs that are kept. Beyond it, the oldest are dropped, and the record
 * begins after them.
 */
const RUNS_MAX = 2000;

export interface Run {
  /** The ID of the run. Only servers know it, and it permits the hand-over of rows. */
  readonly id: string;
  readonly serverId: string;
  readonly name: string;
  readonly startMs: number;
  /** The last time at which this run may have received calls, as far as it was noted. */
  readonly seenMs: number;
  /**
   * The state of the run, as far as this server knows it:
   *
   * - `open`: it has been announced, and may not have stopped.
   * - `saved`: it has stopped, and the table has all its rows.
   * - `silent`: it stands for a server that cannot record, such as Consul.
   * - `unannounced`: it stands for a server that was seen before any of its runs. It is no gap if
   *   such a run becomes known.
   */
  readonly state: "open" | "saved" | "silent" | "unannounced";
  /** Whether the run records listings and local lookups, which Rollcall 3.0 does not. */
  readonly hasListings?: boolean;
  /** Whether the run has started without a file, so that it knows no earlier run of its server. */
  readonly isFirst?: boolean;
  /** The time at which the run has stopped, if its server had left the cluster. */
  readonly leftMs?: number;
  /** The last time at which another server has seen this server return after a leave. */
  readonly joinedMs?: number;
}

export interface KnownRuns {
  readonly runs: readonly Run[];
  /** Runs before this time were dropped. */
  readonly floorMs: number;
}

const isReal = ({ state }: Run): boolean => state === "open" || state === "saved";

export class ServerRuns implements KnownRuns {
  readonly #runs = new Map<string, Run>();
  floorMs = 0;

  /** The known runs of all servers, sorted by their start. */
  get runs(): readonly Run[] {
    return [...this.#runs.values()].toSorted((a, b) => a.startMs - b.startMs);
  }

  /** The time at which the first server has begun to record. */
  get sinceMs(): number {
    return Math.max(this.floorMs, this.runs.find(isReal)?.startMs ?? 0);
  }

  /** The time from which all runs have recorded listings. */
  get listingsSinceMs(): number {
    const blind = this.runs.filter((run) => isReal(run) && run.hasListings !== true);
    return Math.max(0, ...blind.map((run) => this.#endOf(run)));
  }

  add(run: Run): void {
    const known = this.#runs.get(run.id) ?? run;
    const startMs = Math.max(run.startMs, known.startMs);
    const state = known.state === "saved" ? "saved" : run.state;
    const seenMs = Math.max(run.seenMs, known.seenMs);
    const joinedMs = Math.max(run.joinedMs ?? 0, known.joinedMs ?? 0);
    this.#runs.set(run.id, {
      ...known,
      ...run,
      startMs,
      seenMs,
      state,
      ...(joinedMs > 0 && { joinedMs }),
    });
  }

  /**
   * Adds the runs that another server knows.
   *
   * @param rows whether the table has also received the rows of the sender. Without them, its saved
   *   runs are not complete here.
   */
  merge({ runs, floorMs }: KnownRuns, rows: "with rows" | "without rows"): void {
    this.floorMs = Math.max(this.floorMs, floorMs);
    for (const run of runs) {
      this.add(run.state === "saved" && rows === "without rows" ? { ...run, state: "open" } : run);
    }
    for (const { id, startMs } of this.runs.slice(0, -RUNS_MAX)) {
      const run = this.#runs.get(id) as Run;
      this.floorMs = Math.max(this.floorMs, startMs, this.#endOf(run));
      this.#runs.delete(id);
    }
  }

  isOpen(id: string): boolean {
    return this.#runs.get(id)?.state === "open";
  }

  latestOf(serverId: string): Run | undefined {
    return this.runs.findLast((run) => run.serverId === serverId && isReal(run));
  }

  /** Notes that a server may still receive calls. */
  markSeen({ id: serverId, name }: Readonly<{ id: string; name: string }>, nowMs: number): void {
    const id = `unannounced ${serverId}`;
    const first = { id, serverId, name, startMs: nowMs, state: "unannounced" } as const;
    this.add({ ...(this.latestOf(serverId) ?? this.#runs.get(id) ?? first), seenMs: nowMs });
  }

  /** Notes that a server has joined the gossip pool, so that it may run again after its leave. */
  markJoined(serverId: string, joinedMs: number): void {
    const latest = this.latestOf(serverId);
    if (latest !== undefined) this.add({ ...latest, joinedMs });
  }

  /**
   * Returns the runs that may lack rows, each with the latest time of such a row.
   *
   * @param answering the IDs of the runs that have sent their rows
   */
  gaps(answering: ReadonlySet<string>): readonly (Run & { readonly endMs: number })[] {
    const { runs } = this;
    const isAnnounced = ({ serverId, startMs }: Run): boolean =>
      runs.some(
        (run) =>
          isReal(run) && run.serverId === serverId && run.startMs < startMs + SAVE_INTERVAL_MS,
      );
    const isAccountedFor = ({ serverId, startMs, leftMs = 0, joinedMs = 0 }: Run): boolean => {
      const next = runs.find(
        (run) => isReal(run) && run.serverId === serverId && run.startMs > startMs,
      );
      return next !== undefined && next.isFirst !== true ? true : leftMs > joinedMs;
    };
    const lost = runs.filter((run) => {
      if (run.state === "unannounced") return !isAnnounced(run);
      return !answering.has(run.id) && (run.state !== "saved" || !isAccountedFor(run));
    });
    return lost.map((run) => ({ ...run, endMs: this.#endOf(run) }));
  }

  #endOf({ serverId, startMs, seenMs }: Run): number {
    let nextMs = Infinity;
    for (const other of this.#runs.values()) {
      if (isReal(other) && other.serverId === serverId && other.startMs > startMs) {
        nextMs = Math.min(nextMs, other.startMs);
      }
    }
    return nextMs === Infinity ? seenMs + SAVE_INTERVAL_MS : nextMs;
  }
}
