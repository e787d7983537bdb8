/** Makes the config entries of this datacenter equal to those of the primary one. */
import { conflictingSourceOf } from "../../mesh/intentions/index.ts";
import { refused, RollcallError } from "../../errors/index.ts";
import {
  foldCase,
  sameRecord,
  type Command,
  type ConfigEntry,
  type ServiceIntentions,
} from "../../model/index.ts";
import { paced, type Scheduler } from "../../platform/index.ts";
import { faultBesideConsul } from "../gates/entry-gates.ts";
import type { Gates } from "../gates/feature-gates.ts";
import { configEntryCommand, type Store } from "../state/index.ts";

export interface CopyContext {
  readonly scheduler: Scheduler;
  readonly store: Store;
  readonly gates: Gates;
  /**
   * Commits a command through Raft.
   *
   * @throws {RollcallError} the store's error
   */
  readonly apply: (command: Command) => Promise<void>;
}

/**
 * Whether an error is the refusal of one entry. An error of Raft is not: it has a cause, and
 * concerns all commands.
 */
export const isRefusal = (error: unknown): error is RollcallError =>
  error instanceof RollcallError &&
  error.cause === undefined &&
  (error.code === "request/refused" || error.code === "request/too-large");

type Write = readonly [op: "upsert" | "delete", entry: ConfigEntry];

/**
 * The order in which kinds of entries are written, because an entry can depend on those of earlier
 * kinds. All other kinds come after these.
 */
const KIND_ORDER = [
  "mesh",
  "proxy-defaults",
  "service-defaults",
  "service-resolver",
  "service-splitter",
  "service-router",
];
const rankOf = ({ Kind }: ConfigEntry): number => KIND_ORDER.indexOf(Kind) >>> 0;
const keyOf = ({ Kind, Name }: ConfigEntry): string => `${Kind}/${foldCase(Name)}`;

/**
 * Writes all entries that this datacenter accepts: the owner of one entry must not stop the
 * replication of the others.
 *
 * @throws {RollcallError} `request/refused`, which names an entry that was refused
 */
export async function copyEntries(
  context: CopyContext,
  known: readonly ConfigEntry[],
  listed: readonly ConfigEntry[],
): Promise<void> {
  const { scheduler, gates, apply } = context;
  let pending: Write[] = [];
  for await (const writes of paced(writesFor(known, listed), scheduler, "replication")) {
    pending.push(...writes);
  }
  const refusals = new Map<Write, string>();
  const attempt = async (write: Write): Promise<void> => {
    const [op, entry] = write;
    try {
      const fault = op === "upsert" ? faultBesideConsul(gates, entry) : undefined;
      if (fault !== undefined) throw refused(fault);
      // The primary datacenter has validated the entries as a whole, so the state machine need not
      // validate each write. But Consul's servers always do, and while there are any, all servers
      // must do the same.
      const isValidated = gates.isOpen("unvalidated config entries");
      await apply(configEntryCommand(op, entry, { isValidated }));
    } catch (error) {
      if (!isRefusal(error)) throw error;
      refusals.set(write, `${entry.Kind} "${entry.Name}": ${error.message}`);
    }
  };
  // A write can become valid through a later one, so repeat the refused ones as long as any
  // succeeds.
  for (let countBefore = Infinity; pending.length < countBefore; pending = [...refusals.keys()]) {
    countBefore = pending.length;
    refusals.clear();
    for await (const write of paced(pending, scheduler, "replication")) await attempt(write);
  }
  const [first] = refusals.values();
  if (first === undefined) return;
  throw refused(refusals.size === 1 ? first : `${first} (and ${refusals.size - 1} more)`);
}

/** Yields once for each entry, so that the caller can pause. */
function* writesFor(
  known: readonly ConfigEntry[],
  listed: readonly ConfigEntry[],
): Generator<readonly Write[]> {
  const [stored, wanted] = [new Map<string, ConfigEntry>(), new Set<string>()];
  for (const entry of listed) {
    wanted.add(keyOf(entry));
    yield [];
  }
  for (const entry of known.toSorted((a, b) => rankOf(b) - rankOf(a))) {
    stored.set(keyOf(entry), entry);
    yield wanted.has(keyOf(entry)) ? [] : [["delete", entry]];
  }
  for (const entry of listed.toSorted((a, b) => rankOf(a) - rankOf(b))) {
    const before = stored.get(keyOf(entry));
    if (before === undefined) yield [["upsert", entry]];
    else {
      yield isCopy(before, entry)
        ? []
        : [...withoutReplacedSources(before, entry), ["upsert", entry]];
    }
  }
}

/**
 * Whether a stored entry equals `entry`. It compares the content, because an entry can lack a hash.
 * It ignores the status, and the protocol of `proxy-defaults`, which the state store sets.
 */
function isCopy(stored: ConfigEntry, entry: ConfigEntry): boolean {
  const own = { Status: null, ...(entry.Kind === "proxy-defaults" && { Protocol: "" }) };
  return sameRecord({ ...stored, ...own }, { ...entry, ...own });
}

/**
 * Returns the write that removes each source of intentions whose ID has changed. The state store
 * does not give a source another ID. Such a source was deleted in the primary datacenter, so it is
 * deleted here too.
 */
function withoutReplacedSources(stored: ConfigEntry, entry: ConfigEntry): readonly Write[] {
  if (entry.Kind !== "service-intentions") return [];
  const conflictOf = conflictingSourceOf(stored as ServiceIntentions);
  const sources = (entry as ServiceIntentions).Sources ?? [];
  const Sources = sources.filter((source) => conflictOf(source) === undefined);
  if (Sources.length === sources.length) return [];
  return [
    [
      Sources.length === 0 ? "delete" : "upsert",
      { ...(entry as ServiceIntentions), Sources, Hash: 0n },
    ],
  ];
}
