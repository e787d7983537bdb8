/**
 * Raft's finite state machine over the state store: decodes and applies commands, saves and
 * restores snapshots.
 */
import { runSteps, type Steps } from "../../collections/index.ts";
import { messageOf, refused, RollcallError } from "../../errors/index.ts";
import type { Command, SkipsType, TxnResponse } from "../../model/index.ts";
import { noLogger, type Logger, type Random, type Scheduler } from "../../platform/index.ts";
import type { Entry, StateMachine } from "../../raft/index.ts";
import { isPurgeCommand } from "../history/index.ts";
import {
  ChunkCollector,
  decodeSnapshot,
  decodeStamped,
  encodeSnapshot,
  encodeStamped,
  faultOfChunk,
  faultOfCommand,
  INVALID_TEMPLATE,
  isChunk,
  splitCommand,
  Store,
  unknownOperationOf,
  type ApplyResult,
  type CommandChunk,
  type CommandStamp,
  type SnapshotContent,
} from "../state/index.ts";

interface FsmOptions {
  readonly rules?: Readonly<{ faultOfCommand: typeof faultOfCommand }>;
  readonly store: Store;
  readonly random: Random;
  /**
   * The scheduler through which the decoding of a snapshot yields to the event loop more often. A
   * server that answers requests needs it.
   */
  readonly scheduler?: Scheduler;
  readonly logger?: Logger;
  readonly skipsType?: SkipsType;
  /** Applies a command; `store.applyInSteps` if not given. */
  readonly apply?: Store["applyInSteps"];
}
export interface Fsm {
  readonly applyCommand: Store["applyInSteps"];
  /**
   * The state machine to which Raft applies committed entries. No server stores an entry that it
   * cannot decode: see `faultOf` and `entriesOf`. If decoding fails all the same, as for the chunks
   * of a hostile writer, all servers skip the entry. Any other exception of `apply` reaches Raft,
   * which treats this server as damaged.
   */
  readonly stateMachine: Required<StateMachine<ApplyResult>>;
  /** Returns the current state; later commands do not change it. */
  readonly content: () => SnapshotContent;
  /** Replaces the state of the store with a decoded snapshot. */
  readonly install: (content: SnapshotContent) => void;
  /**
   * Encodes a command as log entries: several if it is too large for one.
   *
   * @throws {RollcallError} `request/too-large`; `request/refused` for an unknown operation
   */
  readonly entriesOf: (command: Command, stamp?: CommandStamp) => readonly CommandChunk[];
}

/**
 * Result of an entry without an effect: a chunk of a large command, or an unknown command that may
 * be ignored.
 */
const NOTHING_DONE: ApplyResult = {
  kind: "done",
  value: null,
  effects: {
    lockDelays: new Map(),
    createdSessions: [],
    destroyedSessions: [],
    hasTombstone: false,
  },
};

/**
 * The largest number of skipped entries that are logged after each start, so that the messages
 * cannot fill the disk.
 */
const LOGGED_SKIPS_MAX = 100;

export function createFsm({
  store,
  random,
  scheduler,
  logger = noLogger,
  skipsType,
  rules = { faultOfCommand },
  apply = (index, command, stamp) => store.applyInSteps(index, command, stamp),
}: FsmOptions): Fsm {
  const chunks = new ChunkCollector();
  const operations = random.fork("chunks");
  const skips = new SkippedEntries(logger);

  /**
   * The chunks before the entry that is being applied, if that is a chunk. The last chunk of a
   * command removes the others, but a snapshot during a pause of the command still needs them.
   */
  let earlierChunks: SnapshotContent["chunks"] | undefined;
  const keepChunks = (): void => void (earlierChunks = chunks.state);

  function* applyInSteps(entry: Entry): Steps<ApplyResult> {
    const { index, term, data, extensions } = entry;
    try {
      const whole = isChunk(extensions) ? chunks.add({ term, data, extensions }, keepChunks) : data;
      const decoded = whole === undefined ? undefined : decodeStamped(whole, skipsType);
      if (decoded === undefined) return NOTHING_DONE;
      // Otherwise, the snapshot of a purge would keep a part of a value that was never stored.
      if (isPurgeCommand(decoded.command)) chunks.dropBefore(term);
      const result = yield* apply(index, decoded.command, decoded.stamp);
      if (hasFailed(result)) {
        skips.reportTemplate(index, decoded.command, result);
        skips.reportUnknownOperation(index, decoded.command);
      }
      return result;
    } catch (error) {
      if (error instanceof RollcallError) return skips.skip(entry, error);
      throw error;
    } finally {
      earlierChunks = undefined;
    }
  }

  const content = (): SnapshotContent => ({
    tables: store.snapshot(),
    lastIndex: store.lastIndex,
    chunks: earlierChunks ?? chunks.state,
  });

  const decode = (slices: AsyncIterable<Uint8Array>): Promise<SnapshotContent> =>
    decodeSnapshot(slices, { scheduler, skipsType });
  const install = (content: SnapshotContent): void => {
    store.restore(content);
    chunks.restore(content.chunks);
    earlierChunks = undefined;
  };

  return {
    applyCommand: apply,
    content,
    install,
    stateMachine: {
      apply: (entry) => runSteps(applyInSteps(entry)),
      applyInSteps,
      faultOf: ({ data, extensions }) =>
        isChunk(extensions) ? faultOfChunk(extensions) : rules.faultOfCommand(data, skipsType),
      snapshot: () => encodeSnapshot(content()),
      restore: async (slices) => install(await decode(slices)),
      reset: () => install(emptyContent()),
      decode: async (slices) => {
        const received = await decode(slices);
        return () => install(received);
      },
    },
    entriesOf: (command, stamp) => entriesOf(command, stamp, operations),
  };
}

const emptyContent = (): SnapshotContent => ({
  tables: new Store().snapshot(),
  lastIndex: 0,
  chunks: new ChunkCollector().state,
});

function entriesOf(
  command: Command,
  stamp: CommandStamp | undefined,
  operations: Random,
): readonly CommandChunk[] {
  const unknown = unknownOperationOf(command);
  if (unknown !== undefined) throw refused(unknown);

  const { encoded, commandBytes } = encodeStamped(command, stamp);
  const entries = splitCommand(encoded, () => drawOperationId(operations), commandBytes);
  const fault = hasOnlyKeys(command) ? undefined : faultOfCommand(encoded);
  if (fault === undefined) return entries;
  throw new RollcallError("request/too-large", `The request does not fit the log: ${fault}`);
}

/** Returns whether a command was refused, or is a transaction that was rolled back. */
const hasFailed = (result: ApplyResult): boolean =>
  result.kind === "refused" || Boolean((result.value as Partial<TxnResponse> | null)?.Errors);

/** Logs the entries that a server does not apply, up to a limit. */
class SkippedEntries {
  readonly #logger: Logger;
  #skipCount = 0;
  /** Clients cause these two kinds. Each has its own count, so that it cannot hide other skips. */
  #templateCount = 0;
  #operationCount = 0;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /** Logs an entry that cannot be applied, and returns the refusal for its writer. */
  skip({ index, term, data }: Entry, error: RollcallError): ApplyResult {
    this.#skipCount += 1;
    if (this.#skipCount <= LOGGED_SKIPS_MAX) {
      this.#logger.error(
        "skipped a log entry that cannot be applied: its writer is hostile, faulty or newer",
        {
          index,
          term,
          type: data[0],
          error: messageOf(error),
        },
      );
    }
    const text = `log entry ${index} cannot be applied: ${messageOf(error)}`;
    return { kind: "refused", error: new RollcallError("request/refused", text, { cause: error }) };
  }

  /**
   * Logs a prepared query that the store has refused because of its template. Consul's leaders
   * validate a template only when they apply it. So the refusal is usually right, but an earlier
   * version has another template language, and may have stored the query.
   */
  reportTemplate(index: number, command: Command, result: ApplyResult): void {
    if (command.type !== "PreparedQuery" || result.kind !== "refused") return;
    const { message } = result.error;
    if (!message.startsWith(INVALID_TEMPLATE)) return;
    this.#templateCount += 1;
    if (this.#templateCount > LOGGED_SKIPS_MAX) return;
    this.#logger.warn(
      "did not store a prepared query with an invalid template; if the leader lists this query, correct its template",
      // The whole ID would be enough to run the query with its stored token.
      { index, id: command.body.Query.ID.slice(0, 8), error: message.slice(0, 500) },
    );
  }

  /**
   * Logs a command that has failed because of an unknown verb or operation. That is usually a typo,
   * which the leader has refused too. But a later version of Consul may have applied the command.
   */
  reportUnknownOperation(index: number, command: Command): void {
    const error = unknownOperationOf(command);
    if (error === undefined) return;
    this.#operationCount += 1;
    if (this.#operationCount > LOGGED_SKIPS_MAX) return;
    this.#logger.warn(
      'did not apply a write with an unknown verb; unless a client mistyped it, run "rollcall operator verify"',
      { index, error: error.slice(0, 500) },
    );
  }
}

/** Returns the rule of `skip_record_types`, which logs one warning for each type that it meets. */
export function skipTypes(types: readonly number[], logger: Logger): SkipsType {
  const unseen = new Set(types);
  return (type) => {
    if (unseen.delete(type)) {
      logger.warn("dropping records from a later version of Consul (skip_record_types)", { type });
    }
    return types.includes(type);
  };
}

/**
 * Returns whether a command only concerns keys. Commands on keys have no maps and no free-form
 * values, so they stay within the limits of the decoder.
 */
const hasOnlyKeys = ({ type, body }: Command): boolean =>
  type === "KVS" || (type === "Txn" && (body.Ops ?? []).every(({ KV }) => KV !== null));

function drawOperationId(random: Random): bigint {
  return Buffer.from(random.bytes(8)).readBigUInt64BE();
}
