/**
 * Replication of config entries and intentions: the leader of a secondary datacenter keeps them
 * equal to those of the primary one, where all of them are written (Consul:
 * agent/consul/config_replication.go, leader_intentions.go).
 */
import { messageOf, reasonOf, refused } from "../../errors/index.ts";
import { MILLISECOND } from "../../encoding/go/index.ts";
import {
  CONFIG_ENTRIES,
  type Command,
  type ConfigEntry,
  type KvReplicationState,
} from "../../model/index.ts";
import { type Gauge, paced, type Logger, type Platform } from "../../platform/index.ts";
import type { Answer, Delegate, QueryOptions } from "../../rpc/index.ts";
import type { Gates } from "../gates/feature-gates.ts";
import { finishMigrationCommand, migratedEntriesOf, type Store } from "../state/index.ts";
import { copyEntries, type CopyContext } from "./copy-entries.ts";
import {
  CONSISTENT_QUERY,
  repeatRounds,
  replicationGauges,
  type SourceWatch,
} from "./replication-rounds.ts";

const INTENTIONS = "service-intentions";
/**
 * The kinds of config entries that the main loop replicates. Intentions have their own rounds, only
 * the primary datacenter exports services, and each leader binds routes itself.
 */
const KINDS = Object.keys(CONFIG_ENTRIES).filter(
  (kind) => ![INTENTIONS, "exported-services", "bound-api-gateway"].includes(kind),
);
/** Selects no intention, so that the reply has only the index and the origin. */
const NO_INTENTIONS = 'SourceName == ""';

export interface MeshReplicatorOptions extends SourceWatch {
  readonly platform: Pick<Platform, "clock" | "scheduler" | "random">;
  readonly logger: Logger;
  readonly store: Store;
  readonly gates: Gates;
  readonly primaryDatacenter: string;
  /**
   * Returns the token for the primary datacenter. It needs to read all services, their intentions,
   * and the mesh.
   */
  readonly token: () => string;
  /** Whether replication needs a token, which it does if ACLs are enabled. */
  readonly needsToken: boolean;
  readonly isMeshEnabled: boolean;
  /** Handles calls for the primary datacenter. */
  readonly delegate: Delegate;
  /**
   * Commits a command through Raft.
   *
   * @throws {RollcallError} the store's error
   */
  readonly apply: (command: Command) => Promise<void>;
}

interface Round extends CopyContext {
  readonly call: Delegate["call"];
  /** The options of a query that does not block. */
  readonly query: QueryOptions;
  /** The options that make it wait for a change since the last round. */
  readonly blocking: Pick<QueryOptions, "MinQueryIndex" | "MaxQueryTimeMs">;
}

/**
 * Returns the answer unless ACLs have filtered it. Without this check, the records that the token
 * may not read would be deleted here.
 */
function requireComplete<V extends object>(answer: Answer<V>): Answer<V> {
  if (answer.meta.IsFilteredByAcls !== true) return answer;
  throw refused(
    "the replication token cannot read everything: it needs mesh:read, and service:read and intentions:read for all services",
  );
}

/**
 * Runs one round of the replication of config entries.
 *
 * @returns the index of the primary datacenter
 */
async function replicateEntries(round: Round): Promise<number> {
  const { call, query, blocking, store } = round;
  const args = { ...query, ...blocking, Kinds: KINDS };
  const { value, meta } = requireComplete(await call("ConfigEntry.ListAll", args));
  const isReplicated = ({ Kind }: ConfigEntry): boolean => KINDS.includes(Kind);
  await copyEntries(round, store.view().configEntries.stored().filter(isReplicated), value.Entries);
  return meta.Index;
}

/**
 * Runs one round of the replication of intentions. Its first success ends this datacenter's use of
 * the legacy table.
 *
 * @returns the index of the primary datacenter
 */
async function replicateIntentions(round: Round): Promise<number> {
  const { call, query, blocking, store, apply } = round;
  const change = { ...query, ...blocking, Filter: NO_INTENTIONS };
  const { value, meta } = await call("Intention.List", change);
  const entries =
    value.DataOrigin === "config"
      ? await readIntentionEntries(round, meta.Index)
      : await readLegacyIntentions(round);
  await copyEntries(round, store.view().intentions.entries(), entries);
  if (store.view().intentions.origin === "legacy") await apply(finishMigrationCommand());
  return meta.Index;
}

async function readIntentionEntries(
  { call, query }: Round,
  minIndex: number,
): Promise<readonly ConfigEntry[]> {
  const all = requireComplete(await call("ConfigEntry.ListAll", { ...query, Kinds: [INTENTIONS] }));
  // A lower index means an older state, which can still have its intentions in the legacy table.
  if (all.meta.Index < minIndex) throw refused("the primary datacenter has restored a snapshot");
  return all.value.Entries;
}

/** Returns the entries that the primary datacenter will have after it migrates its intentions. */
async function readLegacyIntentions(round: Round): Promise<readonly ConfigEntry[]> {
  const { call, query, store, gates, scheduler } = round;
  // After this datacenter's migration, a Consul leader would replicate only config entries. The
  // primary datacenter has none for its intentions, so that leader would delete all intentions.
  const consul = gates.blockerOf("unvalidated config entries");
  if (consul !== undefined && store.view().intentions.origin === "legacy") {
    throw refused(
      `the primary datacenter has not migrated its intentions to config entries, and server ${consul} may run Consul: upgrade all servers of the primary datacenter`,
    );
  }
  const { Intentions, DataOrigin } = requireComplete(await call("Intention.List", query)).value;
  if (DataOrigin === "config") {
    throw refused("the primary datacenter has just migrated its intentions");
  }
  const entries: ConfigEntry[] = [];
  for await (const entry of paced(migratedEntriesOf(Intentions), scheduler, "replication")) {
    entries.push(entry);
  }
  return entries;
}

export class MeshReplicator implements Disposable {
  readonly #options: MeshReplicatorOptions;
  readonly #stopping = new AbortController();
  readonly #states: (() => KvReplicationState)[] = [];

  constructor(options: MeshReplicatorOptions) {
    this.#options = options;
    this.#start("config entries", replicateEntries);
    this.#start("intentions", replicateIntentions);
  }

  get states(): readonly KvReplicationState[] {
    return this.#states.map((state) => state());
  }

  /**
   * The gauges of the replication. As in Consul, intentions count as config entries. Their failures
   * are ignored while the service mesh is disabled.
   */
  get gauges(): readonly Gauge[] {
    const states = this.states.filter(
      ({ Type }) => Type !== "intentions" || this.#options.isMeshEnabled,
    );
    const isWorking = states.every(({ Index, LastError }) => Index > 0 && LastError === "");
    return replicationGauges("config-entries", isWorking, states[0]?.Index ?? 0);
  }

  #start(
    Type: "config entries" | "intentions",
    replicate: (round: Round) => Promise<number>,
  ): void {
    const {
      platform,
      logger,
      delegate,
      primaryDatacenter: From,
      token,
      needsToken,
      onSourceAlive,
    } = this.#options;
    const { clock, scheduler, random } = platform;

    const state = { Index: 0, Written: 0, LastError: "" };
    /** When the copy became incomplete; undefined while it is complete. */
    let behindSince: number | undefined = clock.now();
    this.#states.push(() => {
      const lagMs = behindSince === undefined ? 0 : clock.now() - behindSince;
      const Lag = Math.round(lagMs * MILLISECOND);
      return { Type, Prefix: "", From, Writable: false, ...state, Lag };
    });

    const round = async (signal: AbortSignal, MaxQueryTimeMs: number): Promise<void> => {
      // Without a token, the list can be empty because of missing permissions.
      if (needsToken && token() === "") throw refused("there is no replication token");
      state.Index = await replicate({
        ...this.#options,
        scheduler,
        call: (method, args) => delegate.call(method, args, { signal }),
        query: { ...CONSISTENT_QUERY, Datacenter: From, Token: token() },
        blocking: { MinQueryIndex: state.LastError === "" ? state.Index : 0, MaxQueryTimeMs },
        apply: async (command) => {
          signal.throwIfAborted();
          await this.#options.apply(command);
          state.Written += 1;
        },
      });
      [state.LastError, behindSince] = ["", undefined];
    };

    const onFailure = (failure: unknown): void => {
      const error = messageOf(failure);
      [state.LastError, behindSince] = [error, behindSince ?? clock.now()];
      if (!this.#options.isMeshEnabled && reasonOf(failure) === "mesh-disabled") return;
      logger.warn(`failed to replicate ${Type}`, { from: From, error });
    };

    void repeatRounds({ clock, random, round, onFailure, onSourceAlive }, this.#stopping.signal);
  }

  [Symbol.dispose](): void {
    this.#stopping.abort();
  }
}
