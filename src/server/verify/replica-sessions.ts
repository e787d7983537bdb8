/**
 * The part of a verification that runs on each server other than the coordinator.
 *
 * The replies contain the names of keys, but the daily verification has no ACL token that could authorize them. So before it
 * answers, a server calls the coordinator at its address in the Raft configuration, and asks it to confirm the verification's
 * random ID.
 */
import { refused } from "../../errors/index.ts";
import type { RecordHash, ReplicaRequest, TableHashes } from "../../model/index.ts";
import { hashState, type HashedState } from "./state-hashes.ts";
import { StateRecording, type RecordingOptions } from "./state-recording.ts";

interface ReplicaSessionsOptions extends RecordingOptions {
  /** Asks a server whether it coordinates the verification. @throws {RollcallError} if it does not */
  readonly confirm: (request: ReplicaRequest) => Promise<void>;
}

interface Session {
  readonly recording: StateRecording;
  expiry: Disposable;
  state?: HashedState;
}

/**
 * Sessions expire, in case their coordinator fails. A recording expires sooner, because it keeps every change in memory, while a
 * hashed state keeps only the records that were replaced since it was hashed.
 */
const RECORDING_TTL_MS = 30_000;
export const STATE_TTL_MS = 600_000;

export class ReplicaSessions implements Disposable {
  readonly #options: ReplicaSessionsOptions;
  /** The open sessions, by the ID of their verification. */
  readonly #sessions = new Map<string, Session>();

  constructor(options: ReplicaSessionsOptions) {
    this.#options = options;
  }

  /** Starts to record this server's changes. @returns the lowest index that `hashes` accepts */
  async open(request: ReplicaRequest): Promise<number> {
    await this.#options.confirm(request);
    this.close(request);
    const recording = new StateRecording(this.#options);
    this.#sessions.set(request.ID, { recording, expiry: this.#expire(request, RECORDING_TTL_MS) });
    return recording.firstIndex;
  }

  async hashes(request: ReplicaRequest): Promise<readonly TableHashes[]> {
    const session = this.#sessions.get(request.ID);
    if (session === undefined) throw unknownVerification();
    session.expiry[Symbol.dispose]();
    session.expiry = this.#expire(request, STATE_TTL_MS);
    const tables = await session.recording.stateAt(request.Index);
    session.state = await hashState(tables, this.#options.scheduler);
    return session.state.tables;
  }

  async records({ ID, Table, Page }: ReplicaRequest): Promise<readonly RecordHash[]> {
    const state = this.#sessions.get(ID)?.state;
    if (state === undefined) throw unknownVerification();
    return state.records(Table, Page);
  }

  close({ ID }: Pick<ReplicaRequest, "ID">): void {
    const session = this.#sessions.get(ID);
    this.#sessions.delete(ID);
    session?.recording[Symbol.dispose]();
    session?.expiry[Symbol.dispose]();
  }

  [Symbol.dispose](): void {
    for (const ID of this.#sessions.keys()) this.close({ ID });
  }

  #expire(request: ReplicaRequest, afterMs: number): Disposable {
    return this.#options.clock.after(afterMs, () => this.close(request));
  }
}

export const unknownVerification = (): Error => refused("unknown verification");
