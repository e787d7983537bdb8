/**
 * Coordinates the verification of replicas. Any Rollcall server can do this, also under a Consul leader.
 *
 * 1. All Rollcall servers start to record their changes, and report their indexes.
 * 2. Each hashes its state at the highest of these. The state of the most servers counts as correct; in a tie, that of the coordinator.
 * 3. The coordinator reads the records of the first page that differs.
 * 4. It compares a stale snapshot of each Consul server with its own state at the index of that snapshot.
 *
 * Similar checks: etcd's corruption detection, CockroachDB's consistency checker.
 */
import { messageOf, refused } from "../../errors/index.ts";
import { zeroValue, ReplicaRequest, ReplicaResult, type Verification } from "../../model/index.ts";
import {
  pause,
  type Clock,
  type Logger,
  type Random,
  type Scheduler,
} from "../../platform/index.ts";
import type { RemoteServer, ReplicaHooks, RpcPool, SavedSnapshot } from "../../rpc/index.ts";
import { decodeArchive } from "../snapshot/index.ts";
import { decodeSnapshot, type Store } from "../state/index.ts";
import { ReplicaSessions, STATE_TTL_MS } from "./replica-sessions.ts";
import { firstDifference, hashOf, hashState, type HashedState } from "./state-hashes.ts";
import { StateRecording } from "./state-recording.ts";

/** A server in the Raft configuration. */
export interface VerifiedServer extends RemoteServer {
  readonly id: string;
  readonly runsConsul: boolean;
}

export interface VerifierOptions {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly random: Random;
  readonly logger: Logger;
  readonly store: Store;
  readonly appliedIndex: () => number;
  readonly self: VerifiedServer;
  readonly otherServers: () => readonly VerifiedServer[];
  readonly call: RpcPool["call"];
  readonly staleSnapshotOf: (server: RemoteServer, token: string) => Promise<SavedSnapshot>;
}

/** Leaders can change more often than daily. */
const FIRST_DELAY_MS = 600_000;
const INTERVAL_MS = 24 * 3_600_000;
const CALL_TIMEOUT_MS = 10_000;
/** A Consul server can be behind the start of the recording. */
const SNAPSHOT_ATTEMPTS = 3;
const SNAPSHOT_DELAY_MS = 300;

/** Calls a server during a verification. */
interface Replica {
  readonly server: VerifiedServer;
  readonly firstIndex: number;
  readonly hash: (index: number) => Promise<HashedState>;
}

export class Verifier implements Disposable {
  readonly #options: VerifierOptions;
  readonly #sessions: ReplicaSessions;
  readonly #stopped = new AbortController();
  #running: { readonly id: string; readonly result: Promise<Verification> } | undefined;
  readonly #differing = new Set<string>();
  #unverifiedCount = 0;
  /** Handles the calls of other servers. */
  readonly hooks: ReplicaHooks;

  constructor(options: VerifierOptions) {
    this.#options = options;
    const sessions = new ReplicaSessions({
      ...options,
      confirm: async (request) => {
        const server = options.otherServers().find(({ id }) => id === request.Coordinator);
        const timeout = { timeoutMs: CALL_TIMEOUT_MS };
        return server !== undefined && options.call(server, "Replica.Confirm", request, timeout);
      },
    });
    this.#sessions = sessions;
    this.hooks = {
      confirm: ({ ID }) => ID === this.#running?.id,
      open: (request) => sessions.open(request),
      hashes: (request) => sessions.hashes(request),
      records: (request) => sessions.records(request),
      close: (request) => sessions.close(request),
    };
  }

  /** Whether the server differed when it was last compared. */
  isDifferent(id: string): boolean {
    return this.#differing.has(id);
  }

  /** The number of servers that the last verification could not compare. */
  get unverifiedCount(): number {
    return this.#unverifiedCount;
  }

  /**
   * Compares all servers, and logs the result. Concurrent callers share one verification.
   * @param token for the snapshots of Consul servers
   */
  verify(token: string): Promise<Verification> {
    if (this.#running !== undefined) return this.#running.result;
    const id = Buffer.from(this.#options.random.bytes(16)).toString("hex");
    const result = this.#compareAll(id, token).finally(() => (this.#running = undefined));
    this.#running = { id, result };
    return result;
  }

  /** Verifies daily until the result is disposed. Discards earlier results, since servers may have been repaired under other leaders. */
  startDaily(token: () => string): Disposable {
    const { clock, logger, otherServers } = this.#options;
    this.#differing.clear();
    this.#unverifiedCount = 0;
    const run = (): void => {
      timer = clock.after(INTERVAL_MS, run);
      if (otherServers().length === 0) return;
      this.verify(token()).catch((error: unknown) =>
        logger.warn("Cannot verify the state of the servers", { error: messageOf(error) }),
      );
    };
    let timer = clock.after(FIRST_DELAY_MS, run);
    return { [Symbol.dispose]: () => timer[Symbol.dispose]() };
  }

  [Symbol.dispose](): void {
    this.#stopped.abort();
    this.#sessions[Symbol.dispose]();
  }

  async #compareAll(id: string, token: string): Promise<Verification> {
    const { self, otherServers } = this.#options;
    const others = otherServers();
    const request = { ...zeroValue(ReplicaRequest), ID: id, Coordinator: self.id };
    const rollcalls = others.filter(({ runsConsul }) => !runsConsul);
    const { Index, Tables, Servers } = await this.#compareHashes(rollcalls, request).finally(() => {
      for (const server of rollcalls) this.#close(server, request);
    });
    const results = [...Servers];
    for (const server of others.filter(({ runsConsul }) => runsConsul)) {
      results.push(await this.#compareSnapshot(server, token).catch(failureOf(server)));
    }
    this.#report(results);
    return { Index, Tables, Servers: results.sort((a, b) => (a.Name < b.Name ? -1 : 1)) };
  }

  async #compareHashes(
    others: readonly VerifiedServer[],
    request: ReplicaRequest,
  ): Promise<Verification & { readonly Servers: readonly ReplicaResult[] }> {
    const { scheduler, self } = this.#options;
    const Servers: ReplicaResult[] = [];
    /** Returns the results of the servers that do not fail. */
    const forAll = async <T extends Pick<Replica, "server">, R>(
      all: readonly T[],
      run: (one: T) => Promise<R>,
    ): Promise<R[]> => {
      const attempt = (one: T): Promise<R[]> =>
        run(one).then(
          (result) => [result],
          (error: unknown) => (Servers.push(failureOf(one.server)(error)), []),
        );
      return (await Promise.all(all.map(attempt))).flat();
    };
    using recording = new StateRecording(this.#options);
    const own: Replica = {
      server: self,
      firstIndex: recording.firstIndex,
      hash: async (index) => hashState(await recording.stateAt(index), scheduler),
    };
    const opened = await forAll(
      others.map((server) => ({ server })),
      ({ server }) => this.#open(server, request),
    );
    const replicas = [own, ...opened];
    const Index = Math.max(...replicas.map(({ firstIndex }) => firstIndex));
    const hashed = await forAll(replicas, async ({ server, hash }) => {
      const state = await hash(Index);
      return {
        server,
        state,
        digest: hashOf(
          state.tables.map(({ Name, Pages }) => `${Name} ${(Pages ?? []).join()}`).join(),
        ),
      };
    });
    const votesOf = (wanted: string): number =>
      hashed.filter(({ digest }) => digest === wanted).length;
    const [correct] = hashed.toSorted((a, b) => votesOf(b.digest) - votesOf(a.digest));
    if (correct === undefined) return { Index, Tables: [], Servers };
    const compared = await forAll(hashed, ({ server, state }) =>
      compare(server, state, Index, correct),
    );
    const Tables = correct.state.tables.map(({ Name, Records, Pages }) => {
      return { Name, Records, Hash: hashOf((Pages ?? []).join()) };
    });
    return { Index, Tables, Servers: [...Servers, ...compared] };
  }

  async #open(server: VerifiedServer, request: ReplicaRequest): Promise<Replica> {
    const { call } = this.#options;
    const quickly = { timeoutMs: CALL_TIMEOUT_MS };
    return {
      server,
      firstIndex: await call(server, "Replica.Open", request, quickly),
      hash: async (Index) => ({
        tables: await call(
          server,
          "Replica.Hashes",
          { ...request, Index },
          { timeoutMs: STATE_TTL_MS },
        ),
        records: (Table, Page) =>
          call(server, "Replica.Records", { ...request, Table, Page }, quickly),
      }),
    };
  }

  #close(server: VerifiedServer, request: ReplicaRequest): void {
    // A session that stays open expires.
    this.#options
      .call(server, "Replica.Close", request, { timeoutMs: CALL_TIMEOUT_MS })
      .catch(() => {});
  }

  async #compareSnapshot(server: VerifiedServer, token: string): Promise<ReplicaResult> {
    const { clock, scheduler, self, staleSnapshotOf } = this.#options;
    using recording = new StateRecording(this.#options);
    for (let attempt = 1; ; attempt += 1) {
      await pause(clock, SNAPSHOT_DELAY_MS, this.#stopped.signal);
      const { index, archive } = await staleSnapshotOf(server, token);
      try {
        if (index < recording.firstIndex) {
          if (attempt < SNAPSHOT_ATTEMPTS) continue;
          throw refused(`it has applied only index ${index}`);
        }
        const options = { hasNodeIndexes: true };
        const state = await hashState(await recording.stateAt(index), scheduler, options);
        const { content } = await decodeArchive(archive, (slices) =>
          decodeSnapshot(slices, { scheduler }),
        );
        const actual = await hashState(content.tables, scheduler, options);
        return await compare(server, actual, index, { server: self, state });
      } finally {
        await archive.return();
      }
    }
  }

  #report(results: readonly ReplicaResult[]): void {
    const { logger } = this.#options;
    for (const { ID, Name: server, Status, Index: index, ...result } of results) {
      if (Status === "equal") this.#differing.delete(ID);
      else if (Status === "unknown") {
        logger.warn("Cannot verify the state of a server", { server, error: result.Error });
      } else {
        this.#differing.add(ID);
        const { Table: table, Record: record, Difference: difference, ComparedWith } = result;
        logger.error(
          'The state of a server differs. Start it with an empty data directory, then run "rollcall operator verify"',
          { server, compared_with: ComparedWith, index, table, record, difference },
        );
      }
    }
    this.#unverifiedCount = results.filter(({ Status }) => Status === "unknown").length;
    if (results.every(({ Status }) => Status === "equal")) {
      logger.info("All servers have the same state", { servers: results.length });
    }
  }
}

const resultOf = ({ id, name }: VerifiedServer): ReplicaResult => ({
  ...zeroValue(ReplicaResult),
  ID: id,
  Name: name,
});

const failureOf =
  (server: VerifiedServer) =>
  (error: unknown): ReplicaResult => ({
    ...resultOf(server),
    Status: "unknown",
    Error: messageOf(error),
  });

async function compare(
  server: VerifiedServer,
  state: HashedState,
  Index: number,
  correct: { readonly server: VerifiedServer; readonly state: HashedState },
): Promise<ReplicaResult> {
  const difference = await firstDifference(correct.state, state);
  const Status = difference === undefined ? "equal" : "different";
  return { ...resultOf(server), Status, Index, ComparedWith: correct.server.name, ...difference };
}
