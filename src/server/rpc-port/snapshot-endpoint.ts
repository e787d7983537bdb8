/**
 * Saves and restores snapshots of all state (Consul: agent/consul/snapshot_endpoint.go). An archive
 * is encoded while it is sent, from the tables as they were at the request. A restored archive is
 * read and decoded completely before any state changes. Nothing is written to disk after the first
 * invalid byte of its state.
 */
import { messageOf, refused, RollcallError } from "../../errors/index.ts";
import type { SkipsType } from "../../model/index.ts";
import {
  paced,
  pause,
  slicesOfFile,
  type Clock,
  type Disk,
  type Logger,
  type Scheduler,
  convertOnThreads,
} from "../../platform/index.ts";
import {
  notSent,
  requestRestore,
  requestSnapshot,
  type RemoteServer,
  type SavedSnapshot,
  type SnapshotOptions,
  type Snapshots,
} from "../../rpc/index.ts";
import { decodeArchive, writeArchive } from "../snapshot/index.ts";
import { decodeSnapshot, encodeSnapshot, type SnapshotContent } from "../state/index.ts";
import { encodePeers, type SnapshotMetaJson } from "../../raft/wire/index.ts";
import type { Consensus } from "../consensus/consensus.ts";
import { keepOwnPurges } from "../history/index.ts";
import { usesOwnState } from "../routing/condition-guard.ts";
import { dirname, join } from "node:path";
import type { Duplex } from "node:stream";

export interface ServerSnapshotsOptions {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  /**
   * Checks that a token may save and restore snapshots.
   *
   * @throws {RollcallError} `request/forbidden` if the token does not allow snapshots
   */
  readonly authorize: (token: string) => Promise<void>;
  /** Returns the token for a request to another datacenter. */
  readonly tokenForOtherDatacenter: (token: string) => Promise<string>;
  readonly logger: Logger;
  readonly datacenter: string;
  readonly consensus: Consensus;
  /** Returns the current state; later commands do not change it. */
  readonly content: () => SnapshotContent;
  /**
   * Checks that all other servers support the features that a snapshot uses.
   *
   * @throws {RollcallError} `request/refused` if another server could not restore the state
   */
  readonly requireRestorable: (content: SnapshotContent) => void;
  /**
   * Checks that the state of a snapshot fits into the storage quota.
   *
   * @throws {LimitError} `storage` if a state with this much memory exceeds the quota
   */
  readonly requireRoom: (sizeBytes: number) => void;
  readonly skipsType?: SkipsType;
  /** Replaces the state of the store with a decoded snapshot. */
  readonly install: (content: SnapshotContent) => void;
  readonly openSpool: () => Promise<StateSpool>;
  /** Returns the leader's RPC address; undefined if this server is the leader or knows none. */
  readonly leader: () => RemoteServer | undefined;
  /** Calls servers of another datacenter, one after the other, until one receives the request. */
  readonly forward: <R>(
    datacenter: string,
    call: (server: RemoteServer) => Promise<R>,
  ) => Promise<R>;
  readonly dial: (server: RemoteServer) => Promise<Duplex>;
  /**
   * Resolves once this server is the leader and has applied all writes acknowledged before its
   * election.
   */
  readonly waitUntilReady: () => Promise<void>;
  /** Called after the state was replaced. */
  readonly onRestored: () => Promise<void>;
}

const STALE_RESTORE = "stale not allowed for restore";
const META_VERSION = 1;
/**
 * The largest number of forwarded requests in progress whose tokens this server itself refuses. The
 * other server may know such a token, but it accepts only 100 connections from this one.
 */
const UNAUTHORIZED_MAX = 8;
/** Time for the other server to refuse an unauthorized token, before it receives the archive. */
const UNAUTHORIZED_DELAY_MS = 1000;

export class ServerSnapshots implements Snapshots {
  readonly #options: ServerSnapshotsOptions;
  #isRestoring = false;
  #unauthorizedCount = 0;

  constructor(options: ServerSnapshotsOptions) {
    this.#options = options;
  }

  async save(options: SnapshotOptions): Promise<SavedSnapshot> {
    const { consensus, clock, waitUntilReady } = this.#options;
    if (!this.#isLocal(options)) {
      return this.#forward(options, (stream, sent) => requestSnapshot(stream, sent, clock));
    }
    await this.#options.authorize(options.token);
    if (!this.#mayBeStale(options)) {
      await waitUntilReady();
      await consensus.confirm();
    }
    const knownLeader = consensus.leader !== undefined;
    return { ...this.capture(), knownLeader, lastContactMs: consensus.stateAgeMs ?? 0 };
  }

  /** Returns the current state of this server, for the server itself. */
  capture(): Pick<SavedSnapshot, "index" | "archive"> {
    const { consensus, clock } = this.#options;
    const { appliedIndex: index, appliedTerm: term } = consensus;
    const content = this.#options.content();
    const meta = metaOf(consensus, { index, term, nowMs: clock.wallMs() });
    return { index, archive: this.#archive(meta, content) };
  }

  async restore(archive: AsyncIterable<Uint8Array>, options: SnapshotOptions): Promise<void> {
    const { clock, logger } = this.#options;
    if (!this.#isLocal(options)) {
      const ended = new AbortController();
      const waitForRefusal = () => pause(clock, UNAUTHORIZED_DELAY_MS, ended.signal);
      return this.#forward(options, (stream, sent, isAuthorized) =>
        requestRestore(stream, sent, archive, clock, isAuthorized ? undefined : waitForRefusal),
      ).finally(() => ended.abort());
    }
    const isStale = options.consistency === "stale";
    await this.#options.authorize(options.token);
    if (isStale) throw refused(STALE_RESTORE);
    if (this.#isRestoring) {
      throw refused("another snapshot is being restored");
    }
    this.#isRestoring = true;
    try {
      await this.#restoreHere(archive);
    } catch (error) {
      logger.error("failed to restore snapshot", { error: messageOf(error) });
      throw error;
    } finally {
      this.#isRestoring = false;
    }
  }

  async #restoreHere(archive: AsyncIterable<Uint8Array>): Promise<void> {
    const { consensus, scheduler, logger, openSpool, install, onRestored, skipsType } =
      this.#options;
    await using spool = await openSpool();
    const decode = (slices: AsyncIterable<Uint8Array>) =>
      decodeSnapshot(slices, { scheduler, skipsType, requireRoom: this.#options.requireRoom });
    const { meta, content } = await decodeArchive(archive, decode, spool, this.#options.clock);
    this.#options.requireRestorable(content);
    const { Index: index } = meta;
    const slices = keepOwnPurges(content.tables, this.#options.content().tables)
      ? paced(encodeSnapshot(content), scheduler, "snapshots")
      : spool.slices();
    await consensus.restore(slices, index, () => install(content));
    logger.info("restored user snapshot", { index });
    await consensus.barrier();
    await onRestored();
  }

  /**
   * Encodes the state twice: its length comes first in an archive, and buffering it would cost
   * more.
   */
  async *#archive(
    meta: Omit<SnapshotMetaJson, "Size">,
    content: SnapshotContent,
  ): AsyncGenerator<Uint8Array, void> {
    const { clock, scheduler } = this.#options;
    let Size = 0;
    for await (const slice of paced(encodeSnapshot(content), scheduler, "snapshots")) {
      Size += slice.byteLength;
    }
    const state = paced(encodeSnapshot(content), scheduler, "snapshots");
    const head = { meta: { ...meta, Size }, nowMs: clock.wallMs() };
    yield* convertOnThreads(clock, state, (slices) => writeArchive({ ...head, state: slices }));
  }

  #isRemote({ datacenter }: SnapshotOptions): boolean {
    return datacenter !== "" && datacenter !== this.#options.datacenter;
  }

  #isLocal(options: SnapshotOptions): boolean {
    if (this.#isRemote(options)) return false;
    return this.#options.consensus.isLeader || this.#mayBeStale(options);
  }

  #mayBeStale({ consistency }: SnapshotOptions): boolean {
    const { consensus } = this.#options;
    return consistency === "stale" && usesOwnState(consensus) && consensus.stateAgeMs !== undefined;
  }

  /** Sends a request to the leader or another datacenter, on a connection of its own. */
  async #forward<R>(
    options: SnapshotOptions,
    request: (stream: Duplex, sent: SnapshotOptions, isAuthorized: boolean) => Promise<R>,
  ): Promise<R> {
    const { authorize, datacenter, tokenForOtherDatacenter } = this.#options;
    const send = async (isAuthorized: boolean): Promise<R> => {
      if (!this.#isRemote(options)) {
        return request(await this.#dialLeader(), { ...options, datacenter }, isAuthorized);
      }
      const token = await tokenForOtherDatacenter(options.token);
      const stream = await this.#dialDatacenter(options.datacenter);
      return request(stream, { ...options, token }, isAuthorized);
    };
    try {
      await authorize(options.token);
    } catch (error) {
      if (this.#unauthorizedCount >= UNAUTHORIZED_MAX) throw error;
      this.#unauthorizedCount += 1;
      return send(false).finally(() => (this.#unauthorizedCount -= 1));
    }
    return send(true);
  }

  /** Connects to any server of the datacenter. */
  #dialDatacenter(datacenter: string): Promise<Duplex> {
    const { forward, dial } = this.#options;
    return forward(datacenter, async (server) => {
      try {
        return await dial(server);
      } catch (error) {
        throw notSent(error);
      }
    });
  }

  async #dialLeader(): Promise<Duplex> {
    const leader = this.#options.leader();
    if (leader === undefined) throw new RollcallError("raft/no-leader");
    return this.#options.dial(leader);
  }
}

function metaOf(
  { members, membersIndex }: Consensus,
  { index, term, nowMs }: { readonly index: number; readonly term: number; readonly nowMs: number },
): Omit<SnapshotMetaJson, "Size"> {
  const voters = members.filter(({ isVoter }) => isVoter).map(({ address }) => address);
  return {
    Version: META_VERSION,
    ID: `${term}-${index}-${Math.floor(nowMs)}`,
    Index: index,
    Term: term,
    Peers: Buffer.from(encodePeers(voters)).toString("base64"),
    Configuration: {
      Servers: members.map(({ id: ID, address: Address, isVoter }) => {
        return { Suffrage: isVoter ? 0 : 1, ID, Address };
      }),
    },
    ConfigurationIndex: membersIndex,
  };
}

/**
 * The number of copies of the state that are on disk until it is restored: a temporary file (the
 * spool), and a Raft snapshot.
 */
const COPIES = 2;

export interface StateSpool extends AsyncDisposable {
  /**
   * Checks that there is space for the state before it is written.
   *
   * @throws {RollcallError} `request/refused` if a state of this size does not fit
   */
  reserve(sizeBytes: number): Promise<void>;
  write(bytes: Uint8Array): Promise<void>;
  /** Reads everything written, from the start. */
  slices(): AsyncIterable<Uint8Array>;
}

export const spoolPathOf = (dataDir: string): string => join(dataDir, "raft", "restoring.tmp");

/**
 * Returns a spool that keeps the state in a file while a restore is checked.
 *
 * @param path a file for this spool only; removed on disposal
 */
export async function diskSpool(disk: Disk, path: string): Promise<StateSpool> {
  const file = await disk.open(path);
  await file.truncate(0);
  let sizeBytes = 0;
  return {
    async reserve(stateBytes) {
      const freeBytes = await disk.freeBytes(dirname(path));
      if (COPIES * stateBytes <= freeBytes) return;
      const text = `the snapshot needs ${COPIES * stateBytes} bytes on the leader's disk, and ${freeBytes} are free`;
      throw refused(text);
    },
    async write(bytes) {
      await file.write(sizeBytes, bytes);
      sizeBytes += bytes.byteLength;
    },
    slices: () => slicesOfFile(file),
    async [Symbol.asyncDispose]() {
      await file[Symbol.asyncDispose]();
      await disk.remove(path);
    },
  };
}

/**
 * Returns a spool that keeps the state in memory, for development agents, which have no data
 * directory.
 */
export function memorySpool(): StateSpool {
  const slices: Uint8Array[] = [];
  return {
    reserve: () => Promise.resolve(),
    async write(bytes) {
      slices.push(Uint8Array.from(bytes));
    },
    async *slices() {
      yield* slices;
    },
    [Symbol.asyncDispose]: () => Promise.resolve(),
  };
}
