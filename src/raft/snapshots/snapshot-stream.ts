/** Snapshots as streams of slices: stored, sent and received without blocking the event loop. */
import { RollcallError } from "../../errors/index.ts";
import { paced, type Disk, type Logger, type Scheduler } from "../../platform/index.ts";
import {
  RaftError,
  type Peer,
  type SnapshotStore,
  type StateMachine,
  type StoredSnapshot,
  type Transport,
} from "../api.ts";
import type { ServerId } from "../core/configuration.ts";
import type { Index, Term } from "../core/entry.ts";
import type { InstallSnapshotRequest, InstallSnapshotResponse } from "../core/messages.ts";
import type { SnapshotMeta } from "../core/raft-log.ts";
import type { SnapshotClaim, SnapshotGate } from "./snapshot-gate.ts";

/**
 * Length of the slices in which snapshots are stored, whatever their source. Each read or write
 * waits for the thread pool.
 */
export const SLICE_BYTES = 256 * 1024;

export class Slicer {
  #slice = new Uint8Array(0);
  #used = 0;

  /**
   * Adds bytes to the current slice.
   *
   * @returns the slices that are now complete. The caller can reuse `bytes`.
   */
  push(bytes: Uint8Array): readonly Uint8Array[] {
    const full: Uint8Array[] = [];
    for (let at = 0; at < bytes.byteLength;) {
      if (this.#used === this.#slice.byteLength) {
        this.#slice = new Uint8Array(SLICE_BYTES);
        this.#used = 0;
      }
      const part = bytes.subarray(at, at + this.#slice.byteLength - this.#used);
      this.#slice.set(part, this.#used);
      this.#used += part.byteLength;
      at += part.byteLength;
      if (this.#used === this.#slice.byteLength) full.push(this.#slice);
    }
    return full;
  }

  /** Returns the last, incomplete slice, if any. */
  flush(): readonly Uint8Array[] {
    const isFull = this.#used === this.#slice.byteLength;
    return isFull ? [] : [this.#slice.slice(0, this.#used)];
  }
}

/** Stores a snapshot completely or not at all. */
export async function writeSnapshot(
  snapshots: SnapshotStore,
  meta: SnapshotMeta,
  slices: AsyncIterable<Uint8Array>,
): Promise<StoredSnapshot> {
  const sink = await snapshots.create(meta);
  try {
    for await (const slice of slices) await sink.write(slice);
    return await sink.commit();
  } catch (error) {
    await sink.abort().catch(() => undefined);
    throw error;
  }
}

/**
 * Stores the backup of a restore as long as it is wanted, and installs it.
 *
 * @throws {RaftError} "leadershipLost" if the restore was aborted; nothing is stored then
 */
export async function writeBackup(
  { snapshots, gate }: Pick<SnapshotReceiverOptions, "snapshots" | "gate">,
  meta: SnapshotMeta,
  slices: AsyncIterable<Uint8Array>,
  claim: SnapshotClaim,
): Promise<void> {
  const sink = await snapshots.create(meta);
  try {
    for await (const slice of slices) {
      await sink.write(slice);
      if (!claim.isWanted()) throw new RaftError("leadershipLost");
    }
    await gate.commit(sink, claim);
  } catch (error) {
    await sink.abort().catch(() => undefined);
    throw error;
  }
}

export interface SnapshotSender {
  readonly id: ServerId;
  readonly snapshots: SnapshotStore;
  readonly transport: Transport;
  readonly logger: Logger;
}

/** Resolves with the response of `peer` and the last index of the snapshot. */
export async function sendNewestSnapshot(
  { id: leader, snapshots, transport, logger }: SnapshotSender,
  peer: Peer,
  term: Term,
): Promise<{ readonly response: InstallSnapshotResponse; readonly lastIndex: Index }> {
  const { newest } = snapshots;
  if (newest === undefined) throw new Error("no snapshot");
  const { index: lastIndex, term: lastTerm, configuration, configurationIndex, sizeBytes } = newest;
  const position = { term, leader, lastIndex, lastTerm };
  const members = { configuration, configurationIndex };
  const request = { kind: "installSnapshot", ...position, ...members, sizeBytes } as const;
  logger.info("sending snapshot", { peer: peer.id, id: newest.id });
  let isRead = false;
  const body = async function* (): AsyncGenerator<Uint8Array, void> {
    isRead = true;
    yield* snapshots.read(newest);
  };
  try {
    return { response: await transport.sendSnapshot(peer, request, body()), lastIndex };
  } catch (error) {
    // The peer can refuse damaged bytes before our read reaches the checksum, so verify the
    // snapshot now.
    if (isRead) await snapshots.verify(newest);
    throw error;
  }
}

/**
 * Restores the newest snapshot that is intact, and sets damaged ones aside.
 *
 * @returns undefined if there is none; the state machine is unchanged then
 */
export async function restoreNewestSnapshot({
  snapshots,
  stateMachine,
  scheduler,
}: Pick<SnapshotReceiverOptions, "snapshots" | "scheduler"> & {
  readonly stateMachine: Pick<StateMachine<unknown>, "restore">;
}): Promise<StoredSnapshot | undefined> {
  for (let stored = snapshots.newest; stored !== undefined; stored = snapshots.newest) {
    try {
      await stateMachine.restore(paced(snapshots.read(stored), scheduler, "snapshots"));
      return stored;
    } catch (error) {
      if (await snapshots.verify(stored)) throw error;
    }
  }
  return undefined;
}

interface ReceivedSnapshotClaim extends Pick<SnapshotClaim, "isWanted"> {
  /**
   * Makes the server use the snapshot, once it is stored.
   *
   * @param replaceState replaces the state by the snapshot; undefined if the state machine has not
   *   decoded it
   */
  readonly install: (stored: StoredSnapshot, replaceState: (() => void) | undefined) => void;
}

/**
 * The largest number of snapshots that are received at the same time. A new leader can send its own
 * while that of the previous leader still arrives.
 */
const RECEIVED_MAX = 2;

interface SnapshotReceiverOptions {
  readonly snapshots: SnapshotStore;
  readonly gate: SnapshotGate;
  readonly stateMachine: Pick<StateMachine<unknown>, "decode">;
  readonly scheduler: Scheduler;
  readonly disk: Disk;
  /** The directory of the snapshots. Its free space is checked before a snapshot is received. */
  readonly directory: string;
}

export class SnapshotReceiver {
  readonly #options: SnapshotReceiverOptions;
  #count = 0;
  /** Announced size of the snapshots that are being received. */
  #announcedBytes = 0;

  constructor(options: SnapshotReceiverOptions) {
    this.#options = options;
  }

  /**
   * Stores a snapshot and decodes it at the same time, and then installs it.
   *
   * @throws {RaftError} "leadershipLost" if it is no longer wanted; nothing is stored then
   * @throws {RollcallError} `wire/malformed` if it is invalid or its size differs from the
   *   announced one, `disk/failed` if it does not fit on the disk; nothing is stored then
   */
  async store(
    request: InstallSnapshotRequest,
    body: AsyncIterable<Uint8Array>,
    claim: ReceivedSnapshotClaim,
  ): Promise<void> {
    if (this.#count >= RECEIVED_MAX) {
      throw new RollcallError("disk/failed", "other snapshots are being received");
    }
    this.#count += 1;
    const neededBytes = (this.#announcedBytes += request.sizeBytes);
    try {
      const { disk, directory } = this.#options;
      const freeBytes = await disk.freeBytes(directory);
      if (neededBytes > freeBytes) {
        const text = `the snapshot needs ${neededBytes} bytes, and ${freeBytes} are free`;
        throw new RollcallError("disk/failed", text);
      }
      await storeReceived(this.#options, request, body, claim);
    } finally {
      this.#count -= 1;
      this.#announcedBytes -= request.sizeBytes;
    }
  }
}

async function storeReceived(
  { snapshots, gate, stateMachine, scheduler }: SnapshotReceiverOptions,
  request: InstallSnapshotRequest,
  body: AsyncIterable<Uint8Array>,
  { isWanted, install }: ReceivedSnapshotClaim,
): Promise<void> {
  const { lastIndex: index, lastTerm: term, configuration, configurationIndex } = request;
  const sink = await snapshots.create({ index, term, configuration, configurationIndex });
  async function* stored(): AsyncGenerator<Uint8Array, void> {
    for await (const bytes of checkSize(body, request.sizeBytes)) {
      await sink.write(bytes);
      yield bytes;
    }
  }
  try {
    const slices = paced(stored(), scheduler, "snapshots");
    const replaceState = await (stateMachine.decode?.(slices) ?? readToEnd(slices));
    await gate.commit(sink, { isWanted, install: (snapshot) => install(snapshot, replaceState) });
  } catch (error) {
    await sink.abort().catch(() => undefined);
    throw error;
  }
}

async function readToEnd(slices: AsyncIterable<Uint8Array>): Promise<undefined> {
  for await (const _ of slices);
  return undefined;
}

async function* checkSize(
  body: AsyncIterable<Uint8Array>,
  sizeBytes: number,
): AsyncGenerator<Uint8Array, void> {
  let left = sizeBytes;
  for await (const bytes of body) {
    left -= bytes.byteLength;
    yield bytes;
  }
  if (left !== 0) throw new RollcallError("wire/malformed", "short read");
}
