/**
 * Compares the replicated state of all servers once. Any Rollcall server can coordinate this, even
 * under a Consul leader.
 *
 * 1. All Rollcall servers start to record their changes, and report their indexes.
 * 2. Each server hashes its state as it was at the highest of these indexes.
 * 3. The coordinator compares each state with its own, and reads the records of differing pages.
 * 4. The coordinator compares a stale snapshot of each Consul server with the state that the
 *    coordinator had at the index of that snapshot.
 *
 * Consul servers cannot be read at a chosen index, so they cannot be compared with each other
 * directly. Two servers therefore count as equal if they differ from the coordinator in the same
 * way.
 */
import { messageOf, refused } from "../../errors/index.ts";
import type { ReplicaRequest, SkipsType, TableHashes } from "../../model/index.ts";
import { pause } from "../../platform/index.ts";
import type { RemoteServer, RpcPool, SavedSnapshot } from "../../rpc/index.ts";
import { decodeArchive } from "../snapshot/index.ts";
import { decodeSnapshot } from "../state/index.ts";
import { STATE_TTL_MS } from "./replica-sessions.ts";
import {
  firstDifference,
  hashDifferences,
  hashOf,
  hashState,
  NODE_INDEXES,
  type Difference,
  type HashedState,
} from "./state-hashes.ts";
import { StateRecording, type RecordingOptions } from "./state-recording.ts";

/** A server in the Raft configuration. */
export interface VerifiedServer extends RemoteServer {
  readonly id: string;
  readonly isVoter: boolean;
  readonly runsConsul: boolean;
}

export interface CompareOptions extends RecordingOptions {
  readonly call: RpcPool["call"];
  readonly staleSnapshotOf: (server: RemoteServer, token: string) => Promise<SavedSnapshot>;
  readonly skipsType?: SkipsType;
}

export interface CompareRequest {
  readonly self: VerifiedServer;
  readonly others: readonly VerifiedServer[];
  readonly request: ReplicaRequest;
  /** The ACL token with which the snapshots of Consul servers are requested. */
  readonly token: string;
  readonly signal: AbortSignal;
}

export interface ComparedServer {
  readonly server: VerifiedServer;
  readonly index: number;
  /**
   * The first record in which this server differs from the first compared server; undefined if
   * their states are equal.
   */
  readonly difference: Difference | undefined;
  /**
   * A text that is the same for servers with equal states. The state whose text a majority of the
   * voters shares counts as correct. Undefined for a Consul server whose difference cannot be
   * judged, for example because its snapshots leave out auth methods.
   */
  readonly group: string | undefined;
  /**
   * The hashes of the server's tables. Undefined for a Consul server, because it is compared at
   * another index.
   */
  readonly tables: readonly TableHashes[] | undefined;
}

export interface Comparison {
  /** The Raft index at which the Rollcall servers were compared. */
  readonly index: number;
  /**
   * The servers that could be compared. The server that runs the comparison is the first, unless it
   * has no usable state.
   */
  readonly compared: readonly ComparedServer[];
  readonly failures: readonly { readonly server: VerifiedServer; readonly error: string }[];
}

export const CALL_TIMEOUT = { timeoutMs: 10_000 } as const;
/**
 * How many times a snapshot is requested from a Consul server. This server can reconstruct its own
 * state only from the Raft index at which the comparison began. A snapshot of a lagging Consul
 * server can be older than that, so it is requested again.
 */
const SNAPSHOT_ATTEMPTS = 3;
const SNAPSHOT_DELAY_MS = 300;

/**
 * A Rollcall server that has started to record its changes, and so can hash its state at any index
 * from `firstIndex` on.
 */
interface Replica {
  readonly server: VerifiedServer;
  readonly firstIndex: number;
  readonly hash: (index: number) => Promise<HashedState>;
}

export async function compareServers(
  options: CompareOptions,
  { self, others, request, token, signal }: CompareRequest,
): Promise<Comparison> {
  const { scheduler } = options;
  const failures: Comparison["failures"][number][] = [];
  /**
   * Runs a step for all servers. Returns the results of those that succeed, and adds the others to
   * `failures`.
   */
  const forAll = async <T extends Pick<Replica, "server">, R>(
    all: readonly T[],
    run: (one: T) => Promise<R>,
  ): Promise<R[]> => {
    const attempt = (one: T): Promise<R[]> =>
      run(one).then(
        (result) => [result],
        (error: unknown) => (failures.push({ server: one.server, error: messageOf(error) }), []),
      );
    return (await Promise.all(all.map(attempt))).flat();
  };

  const consuls = others.filter(({ runsConsul }) => runsConsul);
  const rollcalls = others.filter(({ runsConsul }) => !runsConsul);
  let recording: StateRecording | undefined;
  const openOwn = async (): Promise<Replica> => {
    const own = (recording = new StateRecording(options));
    const hash = async (index: number) => hashState(await own.stateAt(index), scheduler);
    return { server: self, firstIndex: own.firstIndex, hash };
  };
  const replicas = await forAll(
    [self, ...rollcalls].map((server) => ({ server })),
    ({ server }) => (server === self ? openOwn() : openRemote(options, server, request)),
  );

  // All servers hash their states at the same Raft index, the earliest one that each of them can
  // provide.
  const index = Math.max(0, ...replicas.map(({ firstIndex }) => firstIndex));
  const hashed = await forAll(replicas, async ({ server, hash }) => ({
    server,
    state: await hash(index),
  }));
  recording?.[Symbol.dispose]();

  const compared = await forAll(hashed, async ({ server, state }): Promise<ComparedServer> => {
    const base = hashed[0]?.state ?? state;
    const { tables } = state;
    // Without Consul servers, all states were hashed at the same Raft index, so two states are
    // equal exactly if their hashes are equal. `group`, which must be the same for servers with
    // equal states, is then a hash of these hashes. With Consul servers, it describes how the
    // records differ from the first server's, which takes extra RPC calls.
    const group =
      consuls.length === 0
        ? hashOf(tables.map(({ Name, Pages }) => `${Name} ${(Pages ?? []).join()}`).join())
        : groupOf(await hashDifferences(base, state, scheduler));
    return { server, index, difference: await firstDifference(base, state), group, tables };
  });

  for (const server of rollcalls) {
    // A failure of this call is ignored, because the server also frees the data of the verification
    // after a timeout.
    options.call(server, "Replica.Close", request, CALL_TIMEOUT).catch(() => {});
  }

  // Consul servers are compared one at a time, because each comparison needs memory for a whole
  // state.
  for (const server of consuls) {
    const results = await forAll([{ server }], async () => {
      if (compared[0]?.server !== self) throw refused(`${self.name} has no state to compare with`);
      return compareSnapshot(options, server, token, signal);
    });
    compared.push(...results);
  }
  return { index, compared, failures };
}

const groupOf = (differences: ReadonlyMap<string, bigint>): string =>
  [...differences]
    .map(([table, hash]) => `${table} ${hash}`)
    .toSorted()
    .join();

async function openRemote(
  { call }: CompareOptions,
  server: VerifiedServer,
  request: ReplicaRequest,
): Promise<Replica> {
  return {
    server,
    firstIndex: await call(server, "Replica.Open", request, CALL_TIMEOUT),
    hash: async (Index) => ({
      tables: await call(
        server,
        "Replica.Hashes",
        { ...request, Index },
        { timeoutMs: STATE_TTL_MS },
      ),
      records: (Table, Page) =>
        call(server, "Replica.Records", { ...request, Table, Page }, CALL_TIMEOUT),
    }),
  };
}

async function compareSnapshot(
  options: CompareOptions,
  server: VerifiedServer,
  token: string,
  signal: AbortSignal,
): Promise<ComparedServer> {
  const { clock, scheduler, staleSnapshotOf, skipsType } = options;
  using recording = new StateRecording(options);
  for (let attempt = 1; ; attempt += 1) {
    await pause(clock, SNAPSHOT_DELAY_MS, signal);
    const { index, archive } = await staleSnapshotOf(server, token);
    try {
      if (index < recording.firstIndex) {
        if (attempt < SNAPSHOT_ATTEMPTS) continue;
        throw refused(`it has applied only index ${index}`);
      }
      const hashing = { hasNodeIndexes: true };
      const own = await hashState(await recording.stateAt(index), scheduler, hashing);
      const decode = (slices: AsyncIterable<Uint8Array>) =>
        decodeSnapshot(slices, { scheduler, skipsType });
      const { content } = await decodeArchive(archive, decode, undefined, clock);
      const state = await hashState(content.tables, scheduler, hashing);
      const difference = await firstDifference(own, state);
      const differences = await hashDifferences(own, state, scheduler);
      // A difference in the `CreateIndex` or `ModifyIndex` of nodes is visible only between this
      // server and a Consul snapshot, because the other Rollcall servers do not hash these fields.
      // They cannot confirm which side is right, so the difference is ignored when the servers with
      // equal states are counted.
      differences.delete(NODE_INDEXES);
      const isUnclear = difference !== undefined && differences.size === 0;
      const group = isUnclear ? undefined : groupOf(differences);
      return { server, index, difference, group, tables: undefined };
    } finally {
      await archive.return();
    }
  }
}
