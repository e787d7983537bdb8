/**
 * Compares the state of all servers, on request and daily, and tells a server that differs from a
 * majority of the voters to repair itself.
 *
 * Similar checks: etcd's corruption detection, CockroachDB's consistency checker.
 */
import { messageOf } from "../../errors/index.ts";
import {
  adviceFor,
  ReplicaRequest,
  zeroValue,
  type ReplicaResult,
  type Verdict,
  type Verification,
} from "../../model/index.ts";
import type { Logger, Random } from "../../platform/index.ts";
import type { ReplicaHooks } from "../../rpc/index.ts";
import {
  CALL_TIMEOUT,
  compareServers,
  type CompareOptions,
  type Comparison,
  type VerifiedServer,
} from "./compare-servers.ts";
import { outvotedIn, verificationOf } from "./majority.ts";
import { ReplicaSessions, unknownVerification } from "./replica-sessions.ts";

export interface VerifierOptions extends CompareOptions {
  readonly random: Random;
  readonly logger: Logger;
  readonly self: () => VerifiedServer;
  readonly otherServers: () => readonly VerifiedServer[];
  readonly markDamaged: (reason: string) => Promise<void>;
}

/**
 * The time from a leader's election to its first comparison of all servers' states. If it waited
 * the usual day, a cluster whose leader changes more often would never be verified.
 */
const FIRST_DELAY_MS = 600_000;
const INTERVAL_MS = 24 * 3_600_000;
/**
 * The reason that a server reports after a verification has found its state to be wrong. Callers
 * without ACL permissions can read it, so it does not name the key or record that differs.
 */
const DAMAGE_REASON = "its state differs from that of a majority of the voters";

/**
 * Returns the ID that confirms a repair. Before a server obeys a request to repair its state, it
 * asks the sender to confirm the request's ID with this prefix. Without the prefix, any server
 * could forge such a request with the ID of a running comparison, which all servers know.
 */
const repairId = (id: string): string => `repair ${id}`;

export class Verifier implements Disposable {
  readonly #options: VerifierOptions;
  readonly #sessions: ReplicaSessions;
  readonly #stopped = new AbortController();
  #running: Promise<Verification> | undefined;
  /**
   * The IDs of this server's running comparisons and repairs. Other servers ask it to confirm an ID
   * before they act on a request.
   */
  readonly #openIds = new Set<string>();
  /**
   * For each server whose state differed in its last comparison, what was done about it, such as
   * `repairing`. By server ID.
   */
  readonly #verdicts = new Map<string, string>();
  /**
   * The records, as table and name, whose difference has already made this server repair itself
   * since its start. A repair evidently does not help if the same record differs again, so it is
   * not repeated.
   */
  readonly #repairedRecords = new Set<string>();
  #unverifiedCount = 0;
  /**
   * The handlers of the RPC methods `Replica.*`, which other servers call during a verification.
   */
  readonly hooks: ReplicaHooks;

  constructor(options: VerifierOptions) {
    this.#options = options;
    const confirm = async (request: ReplicaRequest): Promise<void> => {
      const server = options.otherServers().find(({ id }) => id === request.Coordinator);
      if (server && (await options.call(server, "Replica.Confirm", request, CALL_TIMEOUT))) return;
      throw unknownVerification();
    };
    const sessions = new ReplicaSessions({ ...options, confirm });
    this.#sessions = sessions;
    this.hooks = {
      confirm: ({ ID }) => this.#openIds.has(ID),
      open: (request) => sessions.open(request),
      hashes: (request) => sessions.hashes(request),
      records: (request) => sessions.records(request),
      close: (request) => sessions.close(request),
      repair: async (request) => {
        await confirm({ ...request, ID: repairId(request.ID) });
        return this.#repair(request);
      },
    };
  }

  /**
   * Returns whether a server differed from a majority in its last comparison, and is not repairing
   * itself.
   */
  isWrong(id: string): boolean {
    return this.isDifferent(id) && this.#verdicts.get(id) !== "no-majority";
  }

  /**
   * Returns whether a server differed from any other server in its last comparison, and is not
   * repairing itself.
   */
  isDifferent(id: string): boolean {
    return (this.#verdicts.get(id) ?? "repairing") !== "repairing";
  }

  /** The number of servers that the last verification could not compare. */
  get unverifiedCount(): number {
    return this.#unverifiedCount;
  }

  /**
   * Compares all servers, starts repairs, and logs the result. Concurrent callers share one
   * verification.
   *
   * @param token the ACL token with which the snapshots of Consul servers are requested
   */
  verify(token: string): Promise<Verification> {
    this.#running ??= this.#verify(token).finally(() => {
      this.#running = undefined;
      this.#openIds.clear();
    });
    return this.#running;
  }

  /**
   * Compares the states of all servers daily until the returned value is disposed. Discards the
   * results of earlier verifications, because servers may have been replaced while another server
   * was the leader.
   */
  startDaily(token: () => string): Disposable {
    const { clock, logger, otherServers } = this.#options;
    this.#verdicts.clear();
    this.#unverifiedCount = 0;
    const run = (): void => {
      timer = clock.after(INTERVAL_MS, run);
      if (otherServers().length === 0) return;
      this.verify(token()).catch((error: unknown) =>
        logger.warn("Cannot verify the servers' state", { error: messageOf(error) }),
      );
    };
    let timer = clock.after(FIRST_DELAY_MS, run);
    return { [Symbol.dispose]: () => timer[Symbol.dispose]() };
  }

  [Symbol.dispose](): void {
    this.#stopped.abort();
    this.#sessions[Symbol.dispose]();
  }

  async #verify(token: string): Promise<Verification> {
    const [self, others] = [this.#options.self(), this.#options.otherServers()];
    const compare = (): Promise<Comparison> => {
      const request = this.#newRequest();
      this.#openIds.add(request.ID);
      const { signal } = this.#stopped;
      return compareServers(this.#options, { self, others, request, token, signal });
    };
    let comparison = await compare();
    let outvoted = outvotedIn(comparison);
    if (outvoted.length > 0 && others.some(({ runsConsul }) => runsConsul)) {
      // Consul servers are compared later than the Rollcall servers. If a write removes a
      // difference in between, the wrong side can appear to be the majority. So a server counts as
      // wrong only if a second comparison agrees.
      comparison = await compare();
      const again = outvotedIn(comparison);
      outvoted = outvoted.filter((id) => again.includes(id));
    }
    const verification = verificationOf(comparison);
    const named = [self, ...others].filter(({ id }) => outvoted.includes(id));
    const Servers = await Promise.all(
      (verification.Servers ?? []).map(async (result) => {
        const server = named.find(({ id }) => id === result.ID);
        if (server === undefined) return result;
        return { ...result, Verdict: await this.#requestRepair(server, result) };
      }),
    );
    this.#report(Servers);
    return { ...verification, Servers };
  }

  #newRequest(): ReplicaRequest {
    const { random, self } = this.#options;
    const ID = Buffer.from(random.bytes(16)).toString("hex");
    return { ...zeroValue(ReplicaRequest), ID, Coordinator: self().id };
  }

  async #requestRepair(server: VerifiedServer, { Table, Record }: ReplicaResult): Promise<Verdict> {
    const { call, logger, self } = this.#options;
    if (server.runsConsul) return "replace";
    // A server accepts a request to repair itself from anyone who knows the request's random ID. So
    // each repair gets a new ID, which only that server receives.
    const request = { ...this.#newRequest(), Table, Record };
    this.#openIds.add(repairId(request.ID));
    try {
      const isStarted =
        server.id === self().id
          ? this.#repair(request)
          : await call(server, "Replica.Repair", request, CALL_TIMEOUT);
      return isStarted ? "repairing" : "recurred";
    } catch (error) {
      logger.warn("Cannot start repairing a server", {
        server: server.name,
        error: messageOf(error),
      });
      return "unreachable";
    }
  }

  /**
   * Starts the repair of this server. Returns false, and does nothing, if the same record still
   * differs after an earlier repair.
   */
  #repair({ Table, Record }: ReplicaRequest): boolean {
    const { logger, markDamaged } = this.#options;
    const record = `${Table} ${Record}`;
    if (this.#repairedRecords.has(record)) return false;
    this.#repairedRecords.add(record);
    // Marking the server as damaged starts the repair. `markDamaged` is not awaited, because it
    // never resolves if the disk hangs.
    markDamaged(DAMAGE_REASON).catch((error: unknown) =>
      logger.error("Cannot mark this server as damaged", { error: messageOf(error) }),
    );
    return true;
  }

  #report(results: readonly ReplicaResult[]): void {
    const { logger } = this.#options;
    for (const { ID, Name: server, Status, Index: index, Verdict, ...result } of results) {
      if (Status === "equal") this.#verdicts.delete(ID);
      else if (Status === "unknown") {
        logger.warn("Cannot verify a server's state", { server, error: result.Error });
      } else {
        this.#verdicts.set(ID, Verdict);
        const { Table: table, Record: record, Difference: difference, ComparedWith } = result;
        const fields = { server, compared_with: ComparedWith, index, table, record, difference };
        logger.error(`A server's state differs. ${adviceFor(Verdict)}`, fields);
      }
    }
    this.#unverifiedCount = results.filter(({ Status }) => Status === "unknown").length;
    if (results.every(({ Status }) => Status === "equal")) {
      logger.info("All servers have the same state", { servers: results.length });
    }
  }
}
