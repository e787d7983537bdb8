/**
 * The part of a verification that runs on each server other than the coordinator.
 *
 * The replies contain the names of keys, but the daily verification has no ACL token that could
 * authorize them. So before it answers, a server calls the coordinator at its address in the Raft
 * configuration, and asks it to confirm the verification's random ID.
 */
import { refused } from "../../errors/index.ts";
import type { RecordHash, ReplicaRequest, TableHashes } from "../../model/index.ts";
import { hashState, type HashedState } from "./state-hashes.ts";
import { StateRecording, type RecordingOptions } from "./state-recording.ts";

interface ReplicaSessionsOptions extends RecordingOptions {
  /**
   * Asks a server whether it coordinates the verification.
   *
   * @throws {RollcallError} if it does not
   */
  readonly confirm: (request: ReplicaRequest) => Promise<void>;
}

/**
 * The data that this server keeps while another server compares the states of all servers: the
 * changes applied since that comparison began, and later the hashed copy of the state.
 */
interface Session {
  readonly recording: StateRecording;
  expiry: Disposable;
  state?: HashedState;
}

/**
 * The first step of a verification makes this server keep every change that it applies in memory.
 * If the server that runs the verification crashes, that list would grow forever. So it is
 * discarded unless that server asks for the hashes of the state within this time.
 */
const RECORDING_TTL_MS = 30_000;
/**
 * How long a server keeps the copy of its state after the server that runs a verification has asked
 * for its hashes, in case that server never ends the verification. Ten minutes are affordable,
 * because the copy needs memory only for the records that have been replaced in the live state
 * since.
 */
export const STATE_TTL_MS = 600_000;

export class ReplicaSessions implements Disposable {
  readonly #options: ReplicaSessionsOptions;
  /**
   * The data that this server keeps for each verification that another server is running, by the ID
   * of the verification.
   */
  readonly #sessions = new Map<string, Session>();

  constructor(options: ReplicaSessionsOptions) {
    this.#options = options;
  }

  /**
   * Starts to record this server's changes, so that `hashes` can later reconstruct the state at the
   * Raft index that the server that runs the verification chooses.
   *
   * @returns the lowest index that `hashes` accepts
   */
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
