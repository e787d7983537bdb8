/**
 * Replication of config entries and intentions: the leader of a secondary datacenter keeps them equal to those of the primary
 * one, where all of them are written (Consul: agent/consul/config_replication.go, intention_endpoint.go).
 */
import { messageOf, refused, RollcallError } from "../../errors/index.ts";
import {
  foldCase,
  CONFIG_ENTRIES,
  enforceableIntentions,
  sameRecord,
  type Command,
  type ConfigEntry,
  type Intention,
} from "../../model/index.ts";
import { runInPortions, type Logger, type Platform } from "../../platform/index.ts";
import type { Delegate, QueryMeta } from "../../rpc/index.ts";
import { configEntryCommand, intentionCommand, type Store } from "../state/index.ts";
import { CONSISTENT_QUERY, repeatRounds } from "./replication-rounds.ts";

/** Entries of the other kind, service-intentions, follow from the intentions. */
const Kinds = Object.keys(CONFIG_ENTRIES).filter((kind) => kind !== "service-intentions");

export interface MeshReplicatorOptions {
  readonly platform: Pick<Platform, "clock" | "random">;
  readonly logger: Logger;
  readonly store: Store;
  readonly primaryDatacenter: string;
  /** Returns the token for the primary datacenter. It needs to read all services and their intentions. */
  readonly token: () => string;
  /** Whether datacenters control access. */
  readonly needsToken: boolean;
  /** Handles calls for the primary datacenter. */
  readonly delegate: Delegate;
  /** @throws {RollcallError} the store's error */
  readonly apply: (command: Command) => Promise<void>;
}

type Commands = Generator<Command | undefined, void>;

/**
 * Yields the commands that make the records here equal to those of the primary datacenter. Yields undefined for each other step, so
 * that the caller can pause: there can be hundreds of thousands of intentions.
 */
function* commandsFor<T extends object>(
  known: readonly T[],
  listed: readonly T[],
  {
    keyOf,
    subjectOf,
    put,
    remove,
  }: {
    readonly keyOf: (record: T) => string;
    /** Identifies the services or the name that a record is for: only one record can have them. */
    readonly subjectOf: (record: T) => string;
    readonly put: (record: T) => Command;
    readonly remove: (record: T) => Command;
  },
): Commands {
  const changed = new Map<string, T>();
  for (const record of listed) {
    changed.set(keyOf(record), record);
    yield undefined;
  }
  // Removals are first, since two intentions for the same services are refused: each of two can have got the services of the other.
  for (const record of known) {
    const key = keyOf(record);
    const next = changed.get(key);
    if (next !== undefined && sameRecord(record, next)) changed.delete(key);
    else if (next === undefined || subjectOf(next) !== subjectOf(record)) yield remove(record);
    yield undefined;
  }
  for (const record of changed.values()) yield put(record);
}

const keyOfEntry = ({ Kind, Name }: ConfigEntry): string => `${Kind}/${foldCase(Name)}`;
const CONFIG_ENTRY = {
  keyOf: keyOfEntry,
  subjectOf: keyOfEntry,
  put: (entry: ConfigEntry): Command => configEntryCommand("upsert", entry),
  remove: (entry: ConfigEntry): Command => configEntryCommand("delete", entry),
};
const INTENTION = {
  keyOf: ({ ID }: Intention): string => ID,
  subjectOf: ({ SourceNS, SourceName, DestinationNS, DestinationName }: Intention): string =>
    JSON.stringify(
      [SourceNS, SourceName, DestinationNS, DestinationName].map((name) => foldCase(name)),
    ),
  put: (intention: Intention): Command => intentionCommand("update", intention),
  remove: (intention: Intention): Command => intentionCommand("delete", intention),
};

/** Errors of Raft have a cause, and concern all commands. */
const isRefusal = (error: unknown): error is RollcallError =>
  error instanceof RollcallError &&
  error.cause === undefined &&
  (error.code === "request/refused" || error.code === "request/too-large");

export class MeshReplicator implements Disposable {
  readonly #options: MeshReplicatorOptions;
  readonly #stopping = new AbortController();

  constructor(options: MeshReplicatorOptions) {
    this.#options = options;
    const { store } = options;
    this.#start("config entries", async (call, query) => {
      const { value, meta } = await call("ConfigEntry.ListAll", { ...query, Kinds });
      const known = store.view().configEntries.stored();
      return { commands: commandsFor(known, value.Entries, CONFIG_ENTRY), meta };
    });
    this.#start("intentions", async (call, query) => {
      const { value, meta } = await call("Intention.List", query);
      const known = store.view().intentions.all();
      return {
        commands: commandsFor(known, enforceableIntentions(value.Intentions), INTENTION),
        meta,
      };
    });
  }

  #start(
    name: string,
    read: (
      call: Delegate["call"],
      query: typeof CONSISTENT_QUERY,
    ) => Promise<{ readonly commands: Commands; readonly meta: QueryMeta }>,
  ): void {
    const { platform, logger, delegate, primaryDatacenter, token, needsToken, apply } =
      this.#options;
    let since = 0;
    const round = async (signal: AbortSignal, waitMs: number): Promise<void> => {
      // Without a token, the list can be empty because of missing permissions.
      if (needsToken && token() === "") throw refused("there is no replication token");
      const query = {
        ...CONSISTENT_QUERY,
        Datacenter: primaryDatacenter,
        Token: token(),
        MinQueryIndex: since,
        MaxQueryTimeMs: waitMs,
      };
      const call: Delegate["call"] = (method, args) => delegate.call(method, args, { signal });
      const { commands, meta } = await read(call, query);
      // Otherwise, what the token may not read would be deleted here.
      if (meta.IsFilteredByAcls === true) throw refused("the replication token may not read all");
      // The owner of one record must not stop the replication of the others.
      let refusal: RollcallError | undefined;
      await runInPortions(platform.clock, commands, (command) => {
        signal.throwIfAborted();
        if (command === undefined) return undefined;
        return apply(command).catch((error: unknown) => {
          if (!isRefusal(error)) throw error;
          refusal ??= error;
        });
      });
      if (refusal !== undefined) throw refusal;
      since = meta.Index;
    };
    const onFailure = (failure: unknown): void =>
      logger.warn(`failed to replicate ${name}`, {
        from: primaryDatacenter,
        error: messageOf(failure),
      });
    const { clock, random } = platform;
    void repeatRounds({ clock, random, round, onFailure }, this.#stopping.signal);
  }

  [Symbol.dispose](): void {
    this.#stopping.abort();
  }
}
